"""Keeps a user's command away from every Docker daemon but the simulated hosts and those that the user allows.

It writes the list of these daemons and the stand-ins that consult it, and receives their refusals. The decision itself
is made inside the command, by `shims/swarmsim_guard.py`. This prevents accidents; it is not a sandbox.

A call is also refused if its daemon cannot be determined. `docker context` and `docker --version` work, but as in
Docker, `docker context use` has no effect while DOCKER_HOST is set. `sudo` refuses Docker even with `-E`. `env` keeps
our entries in PATH and PYTHONPATH even with `-i`, so a client that has lost DOCKER_HOST is refused. A refusal stops the
command; in a pytest test outside `ServedSwarm.run`, only the call fails.

The guard cannot see these clients, which still use the simulation unless DOCKER_HOST is changed, overridden or lost:

- a `docker` called by its absolute path, or after the script replaces PATH or puts another folder first;
- the Python SDK under `python -I` or `-E`, with a replaced PYTHONPATH, or in the pytest process itself;
- clients whose environment was cleared by `/usr/bin/env`, or by `env` with an unusual option such as `-S`.

`su` is not replaced. While its manager is down, `docker login` is kept from contacting the registry itself, unless the
registry is on `localhost` or `docker` is not found through PATH.
"""

import asyncio
import os
import re
import shlex
import shutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from swarmsim.errors import SwarmsimError
from ..serve.server import Server
from .shims.swarmsim_guard import DAEMONS_FILE, REFUSALS_PIPE, public_url

_SHIMS_FOLDER = Path(__file__).with_name("shims")
#: The file in `shims/` that stands in for each program.
_STAND_INS = {
    "docker": "docker.sh",
    "docker-compose": "docker.sh",
    "env": "env.sh",
    "sudo": "sudo.sh",
    "doas": "sudo.sh",
}


class Guard:
    """The guard of one server. Its stand-ins are in `folder/bin`, and depend on no variable of the command."""

    def __init__(self, server: Server, folder: Path) -> None:
        self.server, self.folder = server, folder
        config = server.simulation.scenario.command
        allowed_daemons = config.allowed_daemons if config else ()
        self._allowed = [absolute_url(url) for url in allowed_daemons]
        self._listed_host_count = 0
        self._list_daemons()
        server.pacer.after_advance.append(self._list_daemons)
        os.mkfifo(folder / REFUSALS_PIPE)
        for name in _STAND_INS:
            if real := _find_real_program(name):
                (folder / "bin" / name).write_bytes(os.fsencode(self._stand_in(name, real)))
                (folder / "bin" / name).chmod(0o755)

    def _list_daemons(self) -> None:
        """Write the list of usable daemons, and again whenever the server has new hosts."""
        listeners = self.server.listeners
        if len(listeners) != self._listed_host_count:
            self._listed_host_count = len(listeners)
            urls = [*(listener.url for listener in listeners.values()), *self._allowed]
            new_file = self.folder / f"{DAEMONS_FILE}.new"
            with suppress(FileNotFoundError):  # the server can outlive the folder
                new_file.write_bytes(os.fsencode("".join(f"{url}\n" for url in urls)))
                new_file.replace(self.folder / DAEMONS_FILE)

    def _stand_in(self, name: str, real: str) -> str:
        addresses = [url.partition("://")[2] for url in self._allowed if not url.startswith(("unix:", "ssh:"))]
        variables = {
            "_name": name,
            "_real": real,
            "_folder": self.folder,
            "_shims": _SHIMS_FOLDER,
            "_sockets": self.server.folder,
            "_allowed_addresses": ",".join(addresses),
            "_is_unprivileged": "yes" if os.geteuid() else "",
        }
        code = "import sys; sys.path[:0] = [sys.argv.pop(1)]; import swarmsim_guard; swarmsim_guard.main()"
        check = shlex.join([sys.executable, "-IS", "-c", code, str(_SHIMS_FOLDER)])
        # dash would drop bash's exported functions. With -p, bash passes them on, and reads no startup file.
        keeps_functions = name == "env" and os.path.exists("/bin/bash")
        lines = [
            "#!/bin/bash -p" if keeps_functions else "#!/bin/sh",
            *(f"{variable}={shlex.quote(str(value))}" for variable, value in variables.items()),
            f'check() {{ {check} "$@"; }}',
            (_SHIMS_FOLDER / _STAND_INS[name]).read_text(encoding="utf-8"),
        ]
        return "\n".join(lines)

    @contextmanager
    def watch(self) -> Iterator[asyncio.Future[list[str]]]:
        """Yield a future for the first refusals in this block. If there are none, its result is [] afterwards."""
        loop = asyncio.get_running_loop()
        refusals: asyncio.Future[list[str]] = loop.create_future()
        # Opening the pipe for writing too keeps it from reporting the end of the file when a writer closes it.
        pipe = os.open(self.folder / REFUSALS_PIPE, os.O_RDWR | os.O_NONBLOCK)

        def read() -> None:
            loop.remove_reader(pipe)
            lines = []
            with suppress(BlockingIOError):
                lines = os.read(pipe, 1 << 16).decode(errors="replace").splitlines()
            refusals.set_result(sorted(set(lines)))

        loop.add_reader(pipe, read)
        try:
            yield refusals
        finally:
            if not refusals.done():
                read()
            os.close(pipe)


def absolute_url(url: str) -> str:
    """Check an allowed daemon's address. Return it without credentials, and independent of the working folder."""
    if not re.fullmatch(r"(unix|tcp|ssh|https?)://.+", url.strip()):
        raise SwarmsimError(
            "an allowed daemon needs an address as in DOCKER_HOST, such as unix:///var/run/docker.sock, "
            "tcp://builder:2375 or ssh://builder"
        )
    url = public_url(url)
    return f"unix://{os.path.abspath(url.removeprefix('unix://'))}" if url.startswith("unix://") else url


def _find_real_program(name: str) -> str | None:
    """Search PATH without the stand-ins of other servers, which a test that uses the fixture has on its PATH."""
    folders = [folder for folder in os.get_exec_path() if not os.path.exists(os.path.join(folder, ".swarmsim"))]
    program = shutil.which(name, path=os.pathsep.join(folders))
    return program and os.path.abspath(program)
