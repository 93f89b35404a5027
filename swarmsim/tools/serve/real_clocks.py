"""Finds the processes of a command that read the real clock while their waits take simulated time.

A deadline in such a process does not pass when it should, so a failure of the command may not be its own fault.

Such a failure is UNKNOWN. This applies to the clock of zsh, ksh, an old bash or one that ignores BASH_ENV, and to a
command that hangs in a Go, Node, Perl or similar program that starts other programs. It also applies to a shell script
that names one of the real times in `_REAL_TIMES`, whether or not that line runs.
"""

import functools
import itertools
import os
import re
import subprocess
from contextlib import suppress
from pathlib import Path

from swarmsim.files import read_start
from .processes import ProcessSnapshot


class Doubt(str):
    """A problem with a clock that need not affect the run. A failure is UNKNOWN, but even a controller can pass."""


WITHOUT_PROC = Doubt(
    "Without Linux's /proc, swarmsim cannot see whether the command is working or waiting, so its sleeps and time "
    "limits can end too early. Run swarmsim on Linux, for example in a container."
)
REAL_TIMER = (
    "{} waits for a timer on the real clock, which swarmsim cannot simulate. To run in real time, use "
    "`--set command.real_time=true`, or in the pytest fixture `speed=1` without `step`."
)
#: The clocks that each shell has built in, by the start of its program's name.
_SHELL_CLOCKS = {
    "bash": r"\b(?:EPOCH)?SECONDS\b|\bEPOCHREALTIME\b|%\([^)]*\)T",
    "zsh": r"\b(?:EPOCH)?SECONDS\b|\bEPOCHREALTIME\b",
    "ksh": r"\bSECONDS\b|%\([^)]*\)T",
    "mksh": r"\bSECONDS\b|\bEPOCHREALTIME\b",
    "busybox": r"\bEPOCH(?:SECONDS|REALTIME)\b",
}
#: The real times that a script for any shell can read without a stand-in noticing.
_REAL_TIMES = {
    "/proc/uptime": r"/proc/uptime",
    "awk's `systime()`": r"\bsystime\(",
    "A file's time in `-nt` or `-ot`": r"(\[|\btest) [^]\n;]* -[no]t ",
    "A file's time in the output of `ls` or `stat`": r"--full-time|--time-style|\bstat .*\|.*\b(Modify|Change)\b",
}
_SQLITE_NOW = r"(?i)'now'|\bcurrent_(time|date|timestamp)\b|\b(date|time|datetime|julianday|unixepoch)\(\)"
#: Go, Node and Java are recognized by their threads. These interpreters have only one.
INTERPRETERS = ("perl", "ruby", "php", "lua", "tclsh", "expect")
#: These have threads, but their clock is simulated, or they set no deadline for their children.
_HARMLESS = ("python", "docker", "npm")
_MAX_SCRIPT_BYTES = 1 << 20


def shell_problem(pid: int) -> str | None:
    """Return a sentence if the process is a shell whose script uses a clock that is not simulated."""
    doubt = None
    with suppress(OSError, IndexError):  # the process has ended
        process, program = Path(f"/proc/{pid}"), program_of(pid)
        shell = next((name for name in (*_SHELL_CLOCKS, "dash") if program.startswith(name)), None)
        if shell is None:
            return None
        arguments = _read(process / "cmdline").split("\0")
        # A shell keeps its script open, on a descriptor above those that scripts use.
        scripts = [link.resolve() for link in (process / "fd").iterdir() if int(link.name) >= 10]
        text = _with_sourced_files("\n".join(arguments), scripts, process / "cwd")
        for name, pattern in _REAL_TIMES.items():
            if re.search(pattern, text):
                return f"{name} follows the real clock. Use `date +%s` instead."
        if re.search(r"\bsqlite3 ", text) and re.search(_SQLITE_NOW, text):
            doubt = Doubt("SQLite follows the real clock. Pass it the output of `date +%s` instead.")
        is_prepared = shell == "bash" and _has_read_startup_file(arguments, _read(process / "environ").split("\0"))
        if shell not in _SHELL_CLOCKS or (is_prepared and not _is_old_bash(os.readlink(process / "exe"))):
            return doubt
        if is_prepared:
            # An old bash gets a DEBUG trap for SECONDS, if its main script has that word.
            main = "".join([*arguments, *(_read(script) for script in scripts if script.is_file())])
            if "SECONDS" in main and not re.search(r"\btrap\b.*DEBUG|\bset +(\+\w*T|\+o functrace)", text):
                text = text.replace("SECONDS", "")
            place = "bash before version 5.1"
        else:
            place = "bash that is in POSIX mode or lacks swarmsim's BASH_ENV" if shell == "bash" else shell
        if clock := re.search(_SHELL_CLOCKS[shell], text):
            return f"{clock[0]} follows the real clock in {place}. Use `date +%s` instead."
    return doubt


def hang_problems(tree: dict[int, ProcessSnapshot]) -> list[str]:
    """Return a sentence for each program in a hung command that may be waiting for a deadline on its own clock."""
    problems = []
    for pid, process in tree.items():
        with suppress(OSError):
            program = program_of(pid)
            has_clock = len(process.states) > 1 or program.startswith(INTERPRETERS)
            is_harmless = program.startswith(_HARMLESS) or process.name.startswith(_HARMLESS)
            if process.children and has_clock and not is_harmless:
                problems.append(
                    f"{program} reads the real clock while its children wait in simulated time, so a deadline in it "
                    "cannot pass. Count the attempts instead, or take the time from `date +%s`."
                )
    return problems


def program_of(pid: int) -> str:
    return os.path.basename(os.readlink(f"/proc/{pid}/exe"))


def _read(path: Path) -> str:
    return read_start(path, _MAX_SCRIPT_BYTES).decode(errors="replace")


@functools.cache
def _is_old_bash(path: str) -> bool:
    output = subprocess.run([path, "--version"], env={}, capture_output=True, check=False).stdout
    return re.search(rb"version ([0-4]\.|5\.0)", output) is not None


def _has_read_startup_file(arguments: list[str], environ: list[str]) -> bool:
    options = itertools.takewhile(lambda word: word.startswith("-") or word == "posix", arguments[1:])
    return (
        os.path.basename(arguments[0]) != "sh"
        and not any(re.fullmatch(r"(--)?posix|-[a-z]*p[a-z]*", option) for option in options)
        and not any(entry.startswith("POSIXLY_CORRECT=") for entry in environ)
        and any(entry.startswith("BASH_ENV=") and entry.endswith("/seconds.bash") for entry in environ)
    )


def _with_sourced_files(text: str, scripts: list[Path], cwd: Path) -> str:
    """Return `text`, the scripts and the files that they source, without comments.

    A name such as `"$HERE/lib.sh"` is looked up in the working folder and next to the scripts.
    """
    folders, seen, texts = [cwd, *(script.parent for script in scripts)], set[Path](), [text]
    pending = scripts + _sourced_files(text, folders)
    while pending:
        with suppress(OSError):
            path = pending.pop().resolve()
            if path not in seen and path.is_file():
                seen.add(path)
                texts.append(re.sub(r"(?m)(^|\s)#.*", "", _read(path)))
                pending += _sourced_files(texts[-1], folders)
    return "\n".join(texts)


def _sourced_files(text: str, folders: list[Path]) -> list[Path]:
    text = re.sub(r"""\$\([^)]*\)|\$\{[^}]*\}|\$\w+|["']""", "", text)
    names = re.findall(r"(?:^|[\s;&(])(?:source|\.)[ \t]+([^\s;&|)]+)", text)
    return [folder / name.lstrip("/") for name in names for folder in [Path("/"), *folders]]
