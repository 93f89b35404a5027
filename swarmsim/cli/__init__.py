"""The `swarmsim` command. Read `app.py` first: it registers the commands and turns errors into exit codes.

`commands/` has one module for each command. These modules only parse options and print results.
"""
