"""Reports a Python program that asks SQLite for the time, which SQLite takes from the real clock.

The text of a statement would not show a column's default, a view or a trigger. So each connection gets date functions
that look at their arguments, and then call SQLite's own.
"""

from __future__ import annotations

import _sqlite3
from contextlib import closing
from functools import cache, partial

TYPE_CHECKING = False  # avoids importing `typing` at every startup
if TYPE_CHECKING:
    from typing import Any

_FUNCTIONS = "date time datetime julianday unixepoch strftime timediff current_date current_time current_timestamp"


def watch(clock: Any) -> None:
    real_connect, report_once = _sqlite3.connect, cache(clock.report)

    def call(name: str, *arguments: Any) -> Any:
        times = [str(value).lower() for value in (arguments[1:] if name == "strftime" else arguments)]
        if not times or "now" in times or times[0] in ("subsec", "subsecond"):
            report_once("SQLite follows the real clock. Pass it `time.time()` instead.", "doubt")
        with closing(real_connect(":memory:")) as plain:
            return plain.execute(f"select [{name}]({','.join('?' * len(arguments))})", arguments).fetchone()[0]

    def connect(*arguments: Any, **options: Any) -> Any:
        connection = real_connect(*arguments, **options)
        for name in _FUNCTIONS.split():
            connection.create_function(name, -1, partial(call, name), deterministic=True)  # or no index could use it
        return connection

    _sqlite3.connect = connect
