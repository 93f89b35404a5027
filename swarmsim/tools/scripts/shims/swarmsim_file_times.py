"""Reports a Python program that reads a file's time or /proc/uptime. The kernel takes both from the real clock.

A time counts if the file changed during the run, or if it lies in the simulated future. For installed packages only
the first case counts, because they key their caches by the times of templates and modules. The standard library's own
reads never count: it imports, copies and archives files, whatever their age.

A controller's own code gets the times of an unchanged file on the simulated clock, so that the file has its real age
when the controller first starts. Changing the files instead would confuse git and make, and could not be done in the
real folder. A time before the simulated start stays as it is, so that a test can give a file a fixed age.
"""

from __future__ import annotations

import os
import sys

TYPE_CHECKING = False  # avoids importing `typing` at every startup
if TYPE_CHECKING:
    from types import FrameType
    from typing import Any

_STANDARD_LIBRARY = ("<frozen ", os.path.dirname(os.__file__) + os.sep)
#: The positions of the times in the result of `os.stat`.
_TIME_INDEXES = (7, 8, 9, -3, -2, -1)


def watch(clock: Any) -> None:
    """Watch the fields of `os.stat_result`, through which `os.path`, `pathlib` and `os.scandir` all get a time."""
    result_type: Any = os.stat_result
    started_at = os.stat(clock.SOCKET).st_mtime
    reported: set[str] = set()
    real_start, simulated_start = map(int, os.environ.get("SWARMSIM_CONTROLLER_START", "0 0").split())
    changed_at = result_type.st_ctime_ns.__get__

    def time_for(reader: FrameType, result: os.stat_result, value: Any, units_per_second: int) -> Any:
        if reader.f_globals.get("__name__") == "genericpath":  # `os.path.getmtime` reads for its caller
            reader = reader.f_back or reader
        elif reader.f_code.co_filename.startswith(_STANDARD_LIBRARY) and not _is_installed(reader):
            return value
        is_unchanged = (changed_at(result) or real_start) < real_start
        if is_unchanged and value / units_per_second > simulated_start / 1e9 and not _is_installed(reader):
            return value + (simulated_start - real_start) // 10**9 * units_per_second
        check(value if units_per_second == 1 else value / units_per_second, reader)
        return value

    def check(seconds: float, reader: FrameType) -> None:
        place = f"{os.path.basename(reader.f_code.co_filename)}:{reader.f_lineno}"
        if place in reported:
            return
        is_new = seconds >= (int(started_at) if isinstance(seconds, int) else started_at)
        if is_new or (not _is_installed(reader) and seconds > clock.now() / 1e9):
            reported.add(place)
            clock.report(
                f"{place} read the time of a file, which follows the real clock. "
                "Write `time.time()` into the file instead."
            )

    def watched(field: Any, units_per_second: int) -> property:
        def read(result: os.stat_result) -> Any:
            return time_for(sys._getframe(1), result, field.__get__(result), units_per_second)

        return property(read)

    def read_item(result: Any, index: Any) -> Any:
        value = tuple.__getitem__(result, index)
        if index in _TIME_INDEXES:
            return time_for(sys._getframe(1), result, value, 1)
        return value

    for name in ("st_atime", "st_mtime", "st_ctime"):
        for field, units_per_second in ((name, 1), (f"{name}_ns", 10**9)):
            setattr(result_type, field, watched(getattr(result_type, field), units_per_second))
    result_type.__getitem__ = read_item
    _watch_uptime(clock)


def _watch_uptime(clock: Any) -> None:
    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event == "open" and str(arguments[0]) == "/proc/uptime":
            clock.report("/proc/uptime follows the real clock. Use `time.monotonic()` instead.")

    sys.addaudithook(audit)


def _is_installed(frame: FrameType) -> bool:
    return f"-packages{os.sep}" in frame.f_code.co_filename
