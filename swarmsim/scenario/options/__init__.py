"""The command-line options that change a run. `run_spec.py` applies them.

Read `overrides.py` first, which declares them. `settings.py` implements `--set`, and `variables.py` decides which
variables of a stack file are hidden or missing. `typed_command.py` writes the command that supplies the missing ones.
"""
