"""Loads the stacks that a scenario deploys. The package `compose` reads the stack files themselves.

Read `stacks.py` first. It loads the stacks that are deployed at 0s, and `deploys.py` loads those that are deployed
later. `placement_check.py` works out before the run which nodes fit a service.
"""
