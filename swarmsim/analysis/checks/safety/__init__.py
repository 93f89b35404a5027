"""The checks of rules that must hold at every event. Read `task_transitions.py` first.

Every run gets `raft_safety` and `task_transitions`. `secrets_stay` applies to runs with a secret, and
`nothing_in_clear` to runs with an eavesdropper.
"""
