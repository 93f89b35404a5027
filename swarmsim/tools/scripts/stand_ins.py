"""Writes the programs that put a command on simulated time: `sleep`, `timeout`, `date`, and `sh` where that is bash.

Bash's `SECONDS`, `EPOCHSECONDS`, `EPOCHREALTIME` and `printf '%(%s)T'` are set up through BASH_ENV, and cannot be
exported. Before bash 5.1, only the first two are simulated, and only if the main script names one. `time` is real.

Bash's `read -t` is simulated if the main script uses it. These stay real: `/bin/sleep`, file times, alarms, socket
timeouts, and the clocks of other shells and of languages other than Python. The stand-ins for `stat` and `find` only
report that a file's time was read.
"""

import os
import shlex
import shutil
import sys
from collections.abc import Iterable
from pathlib import Path

_MODULES = dict.fromkeys(["date", "stat", "find"], "swarmsim_date")
_MODULES |= dict.fromkeys(["sleep", "timeout", "swarmsim_no_input"], "swarmsim_wait")
#: No shell comes between the command and Python, because dash would drop exported functions from the environment.
_LAUNCHER = """#!{python} -IS
import sys
sys.path.append({package_folder!a})
from shims.swarmsim_original import start
from shims.{module} import {name}
start({name}, {socket!a})
"""
#: Under the name `sh`, bash reads no startup file. So it starts as `bash`, and `seconds.bash` turns on POSIX mode.
_AS_SH = 'SWARMSIM_AS_SH=1 exec -a bash {shell} "$@"'
#: Older Linux kernels read this many bytes of a `#!` line.
_MAX_SHEBANG = 127


def write_stand_ins(folder: Path, clock_socket: Path) -> None:
    python = sys.executable
    if len(python.split()) > 1 or len(os.fsencode(f"#!{python} -IS")) > _MAX_SHEBANG:
        (folder / ".python").symlink_to(python)
        python = str(folder / ".python")
    places = {"python": python, "package_folder": str(Path(__file__).parent), "socket": str(clock_socket)}
    scripts = {name: _LAUNCHER.format(name=name, module=module, **places) for name, module in _MODULES.items()}
    if (shell := shutil.which("sh")) and _is_bash(shell):
        shell = os.path.abspath(shell)
        scripts["sh"] = f"#!{shell}\n{_AS_SH.format(shell=shlex.quote(shell))}\n"
    for name, script in scripts.items():
        (folder / name).write_bytes(os.fsencode(script))
        (folder / name).chmod(0o755)


def with_startup_file(command: Iterable[str]) -> list[str]:
    """Return the command, changed to read `seconds.bash` if it would start bash in POSIX mode."""
    command = list(command)
    path = shutil.which(command[0])
    if path is None:
        return command
    full_command = [*_interpreter(path), path, *command[1:]]
    shell, options = full_command[0], full_command[1:]
    is_posix = os.path.basename(shell) == "sh" or options[:1] == ["--posix"]
    if not (is_posix and _is_bash(shell)):
        return command
    return [shell, "-c", _AS_SH.format(shell='"$0"'), shell, *options[options[:1] == ["--posix"] :]]


def _interpreter(path: str) -> list[str]:
    """Return the program in the file's `#!` line and its argument, or nothing if there is no such line."""
    try:
        with open(path, "rb") as file:
            line = os.fsdecode(file.readline(256))
    except OSError:
        return []
    return line[2:].strip().split(maxsplit=1) if line.startswith("#!") else []


def _is_bash(path: str) -> bool:
    return os.path.basename(os.path.realpath(path)) == "bash"
