"""Implements `date` on simulated time, and reports a `stat` or `find` that reads a file's real time.

The original does all parsing and formatting. It takes whatever its `-d` leaves open from the real clock, so the
stand-in completes that text: `tomorrow 02:00` becomes `tomorrow 02:00 2025-01-01`.

It never sets the computer's clock. A failure of the command becomes UNKNOWN if it tries to, if `date -r` reads a file
that the command wrote, or if a date cannot be completed, such as `Jan 5 +1 day`, which needs a year.
"""

from __future__ import annotations

import os
import sys
import time

from . import swarmsim_clock as clock
from .swarmsim_original import Arguments, Original

_LONG_OPTIONS = {"date": "d", "file": "f", "reference": "r", "set": "s", "rfc-3339": "3", "resolution": "N"}
_LONG_OPTIONS |= {"utc": "u", "uct": "u", "universal": "u"}


def date(original: Original, args: list[str]) -> int:
    """Run the original on the simulated time, and never let it set the computer's clock."""
    nanos, is_gnu = clock.now(), original.is_gnu()
    if not is_gnu and sys.platform != "linux":  # BSD's `date` does not set the clock with -j, and the last -r counts
        original.run("-j", "-r", str(nanos // 10**9), *args)
    parsed = Arguments(args, "dfrs3" if is_gnu else "dDfrs3", _LONG_OPTIONS)
    options = parsed.options
    if not parsed.is_complete:
        original.run("-d", "@0", *args)
    if "j" in options:  # a script is trying BSD's syntax, which this `date` refuses
        original.run(*args)
    if "s" in options or ("d" not in options and any(not operand.startswith("+") for operand in parsed.operands)):
        clock.report("The command tried to set the clock with `date`, which swarmsim refuses. Skip that step in tests.")
        sys.exit("date: cannot set date: Operation not permitted")
    if "r" in options:
        _check_file_time(options["r"], as_number="%s" in "".join(parsed.operands))
    if "r" in options or "N" in options:
        original.run(*args)
    if "u" in options:
        os.environ["TZ"] = "UTC0"
    if "f" in options and is_gnu:
        added = ["-f", _complete_file(original, options["f"], nanos)]
    elif is_gnu:
        added = ["-d", _complete_for_gnu(original, options["d"], nanos) if "d" in options else _at(nanos)]
    else:
        added = _complete_for_busybox(options, nanos // 10**9)
    # The last of several equal options counts.
    end = max((parsed.ends.get(letter, 0) for letter in "dDf"), default=0)
    original.run(*args[:end], *added, *args[end:])


def _at(nanos: int) -> str:
    return f"@{nanos // 10**9}.{nanos % 10**9:09d}"


def _local_time(seconds: int, zone: str | None = None) -> time.struct_time:
    if zone is not None:
        os.environ["TZ"] = zone
    time.tzset()
    return time.localtime(seconds)


def _complete_for_gnu(original: Original, text: str, nanos: int) -> str:
    """Add the parts of the simulated time that `text` lacks. `date --debug` tells which parts those are."""
    if text.startswith("@"):
        return text
    import re

    def explain(text: str) -> str:
        return original.output("--debug", "-d", text, "+")[1]

    outer_zone = os.environ.get("TZ")
    inner_zone = re.match(r'\s*TZ="([^"]*)"', text)
    now = _local_time(nanos // 10**9, inner_zone[1] if inner_zone else None)
    os.environ.pop("TZ", None)
    os.environ.update({} if outer_zone is None else {"TZ": outer_zone})
    if not text[inner_zone.end() if inner_zone else 0 :].strip():
        text += " 00:00"
    debug, real_year = explain(text), time.localtime().tm_year
    if "parsed " not in debug:  # the text is invalid, or this `date` has no such option
        if original.output("-d", text)[0] and not re.search(r"\d{4}", text):
            _report_text(text)
        return text
    if f"date part: (Y-M-D) {real_year}" in debug and "part: year" not in debug and str(real_year) not in text:
        if f"part: year: {now.tm_year}" in explain(f"{text} {now.tm_year}"):
            return f"{text} {now.tm_year}"
        if not re.search(rf"\d+([-/])\w+\1\d+|{real_year % 100}\d{{4}}", text):  # a year of two digits
            _report_text(text)
        return text
    if weekday := "new start date" in debug and re.search(r"day ordinal=(-?\d+) number=(\d+)", debug):
        ordinal, days = int(weekday[1]), (int(weekday[2]) - now.tm_wday - 1) % 7  # Sunday is 0 there, and 6 in Python
        days += 7 * (ordinal - (ordinal > 0 and days > 0))
        return text + time.strftime(" %Y-%m-%d", time.gmtime(nanos // 10**9 + now.tm_gmtoff + days * 86_400))
    if "using current date" in debug:
        text += time.strftime(" %Y-%m-%d", now)
    if "using current time" in debug:
        # With the offset, `1 day ago` is 24 hours ago even if summer time has begun since, as in the original.
        offset = "" if "zone part" in debug else time.strftime(" %z", now)
        text += f"{time.strftime(' %H:%M:%S', now)}.{nanos % 10**9:09d}{offset}"
    return text


def _report_text(text: str) -> None:
    clock.report(f"`date -d '{text}'` used the real date. Write the date in full, with its year.")


def _complete_file(original: Original, path: str, nanos: int) -> str:
    """Return the name of a file with the completed lines of `date -f PATH`."""
    import tempfile

    try:
        with open(0 if path == "-" else path, errors="surrogateescape") as file:
            lines = [_complete_for_gnu(original, line.rstrip("\n"), nanos) for line in file]
    except OSError:
        return path
    with tempfile.TemporaryFile() as completed:
        completed.write(os.fsencode("".join(f"{line}\n" for line in lines)))
        completed.seek(0)
        os.dup2(completed.fileno(), 0)
    os.set_inheritable(0, True)
    return "-"


def _complete_for_busybox(options: dict[str, str], seconds: int) -> list[str]:
    """Return the options that replace `-d` and `-D`. BusyBox has no relative times, but leading fields are optional."""
    if "d" not in options:
        return ["-D", "%s", "-d", str(seconds)] if "D" in options else ["-d", f"@{seconds}"]
    import re

    text, now = options["d"], _local_time(seconds)
    if "D" in options:
        return ["-D", f"%Y-%m-%d|{options['D']}", "-d", time.strftime("%Y-%m-%d|", now) + text]
    missing = ""
    if re.fullmatch(r"\d+:\d+(:\d+)?", text):
        missing = time.strftime("%Y-%m-%d ", now)
    elif re.fullmatch(r"\d+\.\d+-\d+:\d+(:\d+)?", text):
        missing = time.strftime("%Y.", now)
    elif digits := re.fullmatch(r"((?:\d\d){1,4})(\.\d+)?", text):
        missing = time.strftime("%Y%m%d0000", now)[: -len(digits[1])]
    return ["-d", missing + text]


def _check_file_time(path: str, as_number: bool) -> None:
    """Report the time of a new file. That of an older file counts only as a number, from which an age may follow."""
    if _is_new(path) or (as_number and os.path.exists(path)):
        _report_file_time(f"date -r {path}", _is_new(path))


def _is_new(path: str) -> bool:
    try:
        return os.stat(path).st_mtime_ns >= os.stat(clock.SOCKET).st_mtime_ns
    except OSError:
        return False


def stat(original: Original, args: list[str]) -> int:
    if "-f" in args:  # this asks about a file system, or is BSD's syntax, in which %z is the size
        original.run(*args)
    return _run_and_report(original, args, r"%[-#.\d]*[WXYZwxyz]")


def find(original: Original, args: list[str]) -> int:
    return _run_and_report(original, args, r"^-([aBcm](min|time)|[ac]?newer\w*|used)$|%[-.\d]*[ABCT][@+a-zA-Z]")


def _run_and_report(original: Original, args: list[str], time_pattern: str) -> int:
    """Run the original, and report each argument that asks for a time."""
    import re

    for arg in args:
        if match := re.search(time_pattern, arg):
            _report_file_time(f"{original.name} {match[0]}", original.name == "find" or any(map(_is_new, args)))
    original.run(*args)


def _report_file_time(command: str, may_be_new: bool) -> None:
    text = f"`{command}` read the real time of a file. Write the output of `date +%s` into the file instead."
    clock.report(text, "problem" if may_be_new else "doubt")
