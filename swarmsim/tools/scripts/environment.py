"""Builds the environment of a user's command: its variables, its Docker configuration and the programs on its PATH.

The configuration is logged in, with placeholders, to the registries of `--private-image`.
"""

import base64
import json
import os
import re
from contextlib import suppress
from pathlib import Path
from typing import Any

from ruamel.yaml import YAML
from ruamel.yaml.error import YAMLError

from ..serve.command_clock import CLOCK_SOCKET
from ..serve.discovery import CONFLICTING_VARIABLES, SOCKET_DIR_VARIABLE
from ..serve.server import Server
from .guard import Guard
from .shims.swarmsim_guard import FOLDER_VARIABLE
from .stand_ins import write_stand_ins

_SHIMS_FOLDER = Path(__file__).with_name("shims")


class CommandEnvironment:
    """The files in `folder` and the variables that point a command at the server."""

    def __init__(self, server: Server, folder: Path) -> None:
        self.server, self.folder = server, folder
        (folder / "bin").mkdir()
        (folder / "bin" / ".swarmsim").touch()  # tells the shims to skip this folder when they need the real program
        assert server.folder is not None, "the server is not open"
        write_stand_ins(folder / "bin", server.folder / CLOCK_SOCKET)
        self.guard = Guard(server, folder)
        # If `auths` were empty, the CLI would look for credentials in the user's keychain.
        auths: dict[str, Any] = {"swarmsim.invalid": {}}
        for prefix in server.simulation.scenario.cluster.private_images:
            host = prefix.partition("/")[0]
            # As in Docker, a name's first part is a registry only if it has a dot or a port, or is `localhost`.
            registry = host if re.search(r"[.:]|^localhost$", host) else "https://index.docker.io/v1/"
            auths[registry] = {"auth": base64.b64encode(b"simulated:simulated").decode()}
        (folder / "docker").mkdir()
        (folder / "docker" / "config.json").write_text(json.dumps({"auths": auths}))

    def take_dropped_settings(self) -> list[str]:
        """Return the services with `x-sim` settings in the stack files that `docker.sh` has copied since last time."""
        names = []
        for path in self.folder.glob("stack.*"):
            with suppress(YAMLError, AttributeError, LookupError, TypeError):  # Docker has refused the file too
                services = YAML(typ="safe").load(path.read_bytes())["services"]
                names += [str(name) for name, keys in services.items() if keys.get("x-sim")]
            path.unlink()
        return sorted(names)

    def environ(self, docker_host: str) -> dict[str, str]:
        excluded = (*CONFLICTING_VARIABLES, "DOCKER_AUTH_CONFIG")
        inherited = {name: value for name, value in os.environ.items() if name not in excluded}
        for name, prepended in (("PATH", self.folder / "bin"), ("PYTHONPATH", _SHIMS_FOLDER)):
            rest = inherited.get(name, os.defpath if name == "PATH" else "").split(os.pathsep)
            inherited[name] = os.pathsep.join(dict.fromkeys(filter(None, [str(prepended), *rest])))
        bash = str(_SHIMS_FOLDER / "seconds.bash")
        if inherited.get("BASH_ENV", bash) != bash:
            inherited["SWARMSIM_BASH_ENV"] = inherited["BASH_ENV"]
        overrides = {"DOCKER_HOST": docker_host, "DOCKER_CONFIG": str(self.folder / "docker"), "BASH_ENV": bash}
        overrides[FOLDER_VARIABLE] = str(self.folder)
        return {**inherited, **overrides, SOCKET_DIR_VARIABLE: str(self.server.folder)}
