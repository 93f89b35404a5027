"""Monitors: classes that receive each event of a run as it happens and report broken invariants. Read `base.py` first.

Each other module checks one topic, such as elections or rolling updates. `../observer.py` lists and runs them.
"""
