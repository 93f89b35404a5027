"""Tests a user's deployment script against a simulated swarm (docs/scripts.md). Read `command.py` first.

`command.py` runs the script, with `shims/` putting it on simulated time. `command_verdict.py` and `deployments.py`
compare its exit code with what happened in the swarm. `testing.py` offers the same server as a pytest fixture.
"""
