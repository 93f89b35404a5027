"""Tests a user's deployment script against a simulated swarm (docs/scripts.md). Read `runs.py` first.

`runs.py` runs the script without faults and with them, and `command.py` performs one such run. It uses a copy of the
working folder (`working_copy.py`) and an `environment.py` that refuses other daemons (`guard.py`) and puts the script
on simulated time (`stand_ins.py`, `shims/`). `records.py` keeps what the run did.

`command_verdict.py` has the rule for the exit code. It asks `swarm_state.py` whether two runs left the same state, and
`deployments.py` whether the services were ready. `report.py` words the result. `testing.py` offers the same server as
a pytest fixture.

`safety_rules.py` and `comparisons.py` have the rules that hold for any program, whatever its purpose.

`controller.py` has the rules for a program that runs until the scenario ends, and `watchdog.py` stops one that spins.
`crash_points.py` and `read_points.py` interrupt a program for `test --crash-points`.
"""
