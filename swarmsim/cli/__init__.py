"""The `swarmsim` command. Read `app.py` first: it registers the commands and turns errors into exit codes.

`commands/` has one module for each command. These modules only parse options and print results.
"""

from typing import Any

from swarmsim._compat import moved_name


def __getattr__(name: str) -> Any:
    return moved_name(__name__, name)
