"""Inspects a user's command before it runs: which files it names, and whether the system can start it."""

import codecs
import os
import re
import shlex
import shutil
from collections.abc import Iterator, Sequence
from contextlib import suppress

from swarmsim.errors import SwarmsimError
from swarmsim.files import read_start
from swarmsim.text import printable, shell_quote

#: The command's PATH has these programs even if the user's PATH does not.
_STAND_INS = ("sleep", "timeout", "date")
_SHELLS = ("sh", "bash", "dash", "ash", "ksh", "zsh")
_CRLF = "it has Windows line ends (CRLF); convert it with: dos2unix {file}"


def named_files(command: Sequence[str]) -> Iterator[str]:
    """Yield every existing file that the command names, also in `--file=NAME`, in `sh -c TEXT` or through PATH."""
    for argument in command:
        names = [argument, argument.partition("=")[2], *re.split(r"""[\s"'`=,:;&|<>()@]+""", argument)]
        with suppress(ValueError):
            names += shlex.split(argument)
        names += [name[2:] for name in names if re.match(r"-\w.", name)]  # as in `-cstack.yml`
        for name in filter(None, names):
            for path in (name, shutil.which(name)):
                if path and os.path.isfile(path):
                    yield os.path.join(os.curdir, path) if path == "-" else path


def check_can_start(command: Sequence[str]) -> None:
    """Raise an error that names the cause if the command certainly cannot start."""
    program = command[0]
    path = program if "/" in program else shutil.which(program)
    if path is None or not os.path.exists(path):
        problem = None if program in _STAND_INS else _why_not_found(command)
    else:
        problem = _problem_of_file(path)
        if problem is None and os.path.basename(program) in _SHELLS and command[1:] and command[1][:1] not in "-+":
            program, problem = command[1], _problem_of_shell_script(command[1])
    if problem is not None:
        raise SwarmsimError(f"{printable(program) or 'an empty name'}: cannot be run: {problem}")


def _why_not_found(command: Sequence[str]) -> str:
    program, quoted = command[0], " ".join(map(shell_quote, command))
    if os.path.isdir(program):
        return "it is a folder"
    if os.path.isfile(program):
        local = " ".join(map(shell_quote, [f"./{program}", *command[1:]]))
        return f"it is not on PATH; for the file in this folder, write -- {local}"
    if os.path.islink(program):
        return f"it is a link to {os.readlink(program)}, which does not exist"
    if re.match(r"\w+=", program) and len(command) > 1:
        return f"it sets a variable, which needs `env`; write -- env {quoted}"
    if len(command) == 1 and len(program.split()) > 1:
        if re.search(r"[;&|<>$`*\n]|^\w+=", program):
            return f"no shell reads the command; write -- sh -c {quoted}"
        return f"no program has this name; if these are several words, leave out the quotes: -- {program}"
    if program.startswith("-"):
        return "everything after -- is the command; put swarmsim's options before --"
    return "there is no such file" if "/" in program else "there is no such program on PATH"


def _problem_of_file(path: str) -> str | None:
    file, start = shell_quote(path), _read_start(path)
    if os.path.isdir(path):
        return "it is a folder"
    if not os.access(path, os.X_OK):
        if os.stat(path).st_mode & 0o111:
            return "its permissions or its file system (noexec) do not let you execute it"
        return f"it is not executable; run: chmod +x {file}"
    if start is None:
        return None
    if start.startswith((codecs.BOM_UTF8, codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return "it starts with a byte order mark (BOM), which hides its #! line; save it as UTF-8 without a BOM"
    if start.startswith(b"#!"):
        return _problem_of_shebang(os.fsdecode(start[2:].partition(b"\n")[0]), file)
    if b"\0" in start:  # a binary, which only the system can judge
        return None
    return f"its first line is not a shebang such as #!/bin/sh; add one, or write -- sh {file}"


def _problem_of_shebang(line: str, file: str) -> str | None:
    if not line.split():
        return "its #! line names no interpreter; write for instance #!/bin/sh"
    interpreter, *arguments = line.split()
    program = interpreter
    # With an option or a variable, `env` may search elsewhere.
    if os.path.basename(interpreter) == "env" and arguments and not re.match(r"-|\w+=", arguments[0]):
        program = arguments[0]
    # The system takes the CR as part of the last word. Some interpreters, such as Perl, accept it after an option.
    if line.endswith("\r") and ([interpreter, *arguments][-1] == program or os.path.basename(program) in _SHELLS):
        return _CRLF.format(file=file)
    if not os.path.isfile(interpreter):
        return f"the interpreter in its #! line, {printable(interpreter)}, does not exist"
    if program != interpreter and program not in _STAND_INS and not shutil.which(program):
        return f"the interpreter in its #! line, {printable(program)}, is not on PATH"
    return None


def _problem_of_shell_script(path: str) -> str | None:
    """Check the file in `sh FILE`. The shell would start, but its errors would be blamed on the script's logic."""
    if os.path.isdir(path):
        return "it is a folder"
    if not os.path.exists(path):
        return None if shutil.which(path, os.R_OK) else "there is no such file"  # bash also searches PATH
    start = _read_start(path) or b""
    return _CRLF.format(file=shell_quote(path)) if 0 < start.count(b"\n") == start.count(b"\r\n") else None


def _read_start(path: str) -> bytes | None:
    """Return the first bytes of a regular file, or None if it cannot be read. Reading a pipe would consume it."""
    if os.path.isfile(path):
        with suppress(OSError):
            return read_start(path, 4096)
    return None
