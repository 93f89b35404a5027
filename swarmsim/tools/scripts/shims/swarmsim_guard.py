"""Decides which daemon a Docker client would use, and refuses it unless it is on the list that `guard.py` keeps.

`docker.sh` calls `main` if it cannot decide by itself, and `sitecustomize.py` calls `guard_sdk`. Every Python program
of the command imports this module, so imports are minimal.
"""

from __future__ import annotations

import os
import sys

TYPE_CHECKING = False  # avoids importing `typing` at every startup
if TYPE_CHECKING:
    from typing import Any

#: The variable that names the guard's folder, and the variable that `sudo.sh` sets to its own name.
FOLDER_VARIABLE, SUDO_VARIABLE = "SWARMSIM_GUARD", "SWARMSIM_SUDO"
#: In the guard's folder: the file with one usable daemon on each line, and the named pipe that takes the refusals.
DAEMONS_FILE, REFUSALS_PIPE = "daemons", "refusals"
DEFAULT_DAEMON = "unix:///var/run/docker.sock"
#: The real time for which a refused program waits to be stopped, so that the script does not get any further.
STOP_SECONDS = 2

_TLS = "tls tlsverify tlscacert= tlscert= tlskey="
#: The short and the long options that can come before each program's subcommand, in the notation of `getopt`.
_GLOBAL_OPTIONS = {
    "docker": ("c:H:l:Dhv", f"config= context= host= log-level= debug help version {_TLS}"),
    "docker-compose": (
        "c:H:f:p:Dhv",
        "config= context= host= log-level= debug help version file= project-name= project-directory= env-file= "
        "profile= ansi= progress= parallel= no-ansi verbose compatibility dry-run all-resources skip-hostname-check "
        + _TLS,
    ),
}
#: The subcommands that use no daemon. Help is not among them, because it asks the daemon for its features.
_LOCAL_SUBCOMMANDS = {"docker": ("context",), "docker-compose": ("config", "version")}


def public_url(url: str) -> str:
    """Return a daemon's address with its scheme, and without the parts that can hold credentials."""
    scheme, separator, rest = (url.strip() or DEFAULT_DAEMON).partition("://")
    if not separator:
        scheme, rest = "tcp", scheme
    if scheme in ("unix", "http+unix"):
        return f"unix://{rest}" if rest else DEFAULT_DAEMON
    address = rest.rpartition("@")[2].partition("?")[0].partition("#")[0].rstrip("/")
    # After an SSH host, a path selects the socket on that host.
    return f"{scheme}://{address if scheme == 'ssh' else address.partition('/')[0]}"


def _identity(url: str) -> str:
    """Return a text that is equal for the different spellings of one address."""
    scheme, _, address = public_url(url).partition("://")
    if scheme == "unix":
        return os.path.realpath(address)
    if scheme in ("tcp", "http", "https"):
        host, _, port = address.rpartition(":")
        return f"tcp://{'127.0.0.1' if host in ('', 'localhost') else host}:{port}"
    return f"{scheme}://{address}"


def _daemon_refusal(folder: str, url: str, source: str) -> str | None:
    """Return why the command must not use the daemon at `url`, or None if it may. `source` says who chose it."""
    try:
        with open(os.path.join(folder, DAEMONS_FILE), "rb") as file:
            if _identity(url) in (_identity(os.fsdecode(line)) for line in file):
                return None
    except OSError:  # the server has stopped
        pass
    shown = public_url(url)
    return (
        f"tried to use the Docker daemon at {shown}, {source}; keep the DOCKER_HOST that swarmsim sets, "
        f"or add --allow-daemon {shown} if every run may really use that daemon"
    )


def _sudo_refusal() -> str | None:
    sudo = os.environ.get(SUDO_VARIABLE)
    text = f"tried to use Docker through {sudo}, which leads to this computer's own daemon; run it without {sudo}"
    return text if sudo else None


def _refuse(folder: str, refusal: str) -> None:
    """Print and record a refusal. If swarmsim is judging the command, it stops this process in the meantime."""
    import select
    from contextlib import suppress

    line = os.fsencode(" ".join(refusal.split()))
    with suppress(OSError):  # standard error may be closed
        os.write(2, b"swarmsim: refused: the command " + line + b"\n")
    with suppress(OSError):  # the pipe has a reader only while a command is judged
        pipe = os.open(os.path.join(folder, REFUSALS_PIPE), os.O_WRONLY | os.O_NONBLOCK)
        os.write(pipe, line + b"\n")
        os.close(pipe)
        select.select([], [], [], STOP_SECONDS)  # unlike `time.sleep`, this is never simulated


# -- the docker CLI --
def _read_json(path: str, *keys: str) -> str | None:
    """Return the text under these keys of a JSON file, or None if there is none."""
    import json

    try:
        with open(path, "rb") as file:
            value = json.load(file)
        for key in keys:
            value = value[key]
    except (OSError, ValueError, LookupError, TypeError):
        return None
    return value if isinstance(value, str) else None


def _context_daemon(config: str, name: str) -> str | None:
    from hashlib import sha256

    path = os.path.join(config, "contexts", "meta", sha256(os.fsencode(name)).hexdigest(), "meta.json")
    return _read_json(path, "Endpoints", "docker", "Host")


def _cli_refusal(folder: str, program: str, arguments: list[str]) -> str | None:
    """Return why this call is refused, or None. Follows `resolveContextName` in docker/cli's cli/command/cli.go."""
    import getopt

    short_options, long_options = _GLOBAL_OPTIONS[program]
    try:
        pairs, command = getopt.getopt(_without_switch_values(arguments), short_options, long_options.split())
    except getopt.GetoptError as error:
        return f"called {program} with the option `{error.opt}`, so that swarmsim cannot tell which daemon it would use"
    options = [({"-H": "--host", "-c": "--context", "-v": "--version"}.get(name, name), value) for name, value in pairs]
    last = dict(options)
    is_local = command[0] in _LOCAL_SUBCOMMANDS[program] if command else "--version" in last
    if is_local:
        return None

    variable = os.environ.get("DOCKER_HOST", "")
    # For -H=URL and -c=NAME, `getopt` leaves the "=" in the value.
    daemons = [(value.lstrip("="), "which -H names") for name, value in options if name == "--host"]
    config = last.get("--config") or os.environ.get("DOCKER_CONFIG") or os.path.expanduser("~/.docker")
    context = last.get("--context", "").lstrip("=")
    if not (context or daemons):
        context = os.environ.get("DOCKER_CONTEXT", "")
        if variable:
            # DOCKER_HOST wins in the CLI's code, and DOCKER_CONTEXT in its manual, so both must be usable.
            daemons.append((variable, "which DOCKER_HOST names"))
            context = context if _context_daemon(config, context) is not None else ""
        elif not context:
            context = _read_json(os.path.join(config, "config.json"), "currentContext") or "default"
    if context == "default":
        daemons.append((variable, "which DOCKER_HOST names" if variable else "because DOCKER_HOST is not set"))
    elif context:
        url = _context_daemon(config, context)
        if url is None:
            return f"tried to use the Docker context `{context}`, which it did not create; use DOCKER_HOST instead"
        daemons.append((url, f"which the context `{context}` names"))
    return next(filter(None, (_daemon_refusal(folder, url, source) for url, source in daemons)), None)


def _without_switch_values(arguments: list[str]) -> list[str]:
    """Drop the value from switches such as `--tls=false`, which Go accepts and `getopt` does not."""
    switches = ("--debug=", "-D=", "--tls=", "--tlsverify=")
    return [word.partition("=")[0] if word.startswith(switches) else word for word in arguments]


def main() -> None:
    """Exit with 0 if the call `FOLDER PROGRAM ARGUMENT...` may go ahead."""
    folder, program, *arguments = sys.argv[1:]
    if refusal := _sudo_refusal() or _cli_refusal(folder, program, arguments):
        _refuse(folder, refusal)
        sys.exit(1)


# -- the Python SDK --
def _patch_client(module: Any, initial_folder: str) -> None:
    """Make `APIClient`, through which every client of the SDK connects, refuse other daemons."""
    from functools import wraps

    real_init = module.APIClient.__init__

    @wraps(real_init)
    def init(self: Any, base_url: str | None = None, *arguments: Any, **keywords: Any) -> None:
        # The pytest fixture changes the variable while the program runs, and a script may delete it.
        folder = os.environ.get(FOLDER_VARIABLE, initial_folder)
        url = public_url(base_url or "")
        if url.startswith("unix://"):  # unlike the CLI, the SDK takes every path as absolute
            url = "unix:///" + url[len("unix://") :].lstrip("/")
        source = "which it gave to the Python SDK" if base_url else "which is the Python SDK's default"
        if refusal := _sudo_refusal() or _daemon_refusal(folder, url, source):
            _refuse(folder, refusal)
            raise module.DockerException(f"swarmsim: refused: the command {refusal}")
        real_init(self, base_url, *arguments, **keywords)

    module.APIClient.__init__ = init


class _SdkFinder:
    """An import hook that patches the SDK when a program imports it."""

    def __init__(self, folder: str) -> None:
        self.folder = folder

    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Any:
        if name != "docker.api.client":
            return None
        from importlib.machinery import PathFinder

        spec: Any = PathFinder.find_spec(name, path)
        if spec is not None:
            execute = spec.loader.exec_module

            def execute_and_patch(module: Any) -> None:
                execute(module)
                if module.__name__ == name and hasattr(module, "APIClient"):  # a zip file's modules share one loader
                    _patch_client(module, self.folder)

            spec.loader.exec_module = execute_and_patch
        return spec


def guard_sdk() -> None:
    if FOLDER_VARIABLE in os.environ:
        sys.meta_path.insert(0, _SdkFinder(os.environ[FOLDER_VARIABLE]))
