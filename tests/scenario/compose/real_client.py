"""Runs the real `docker stack deploy` against a fake manager, to produce the files in `recorded/`.

    python -m tests.scenario.compose.real_client            # record all stacks and fragments of this folder again

The client is Docker's own (28.2.2 when this was recorded). The fake manager is a socket in this process that answers
the client's queries and stores the bodies of its create requests. No Docker engine is needed.
"""

import http.server
import json
import os
import re
import shutil
import socketserver
import subprocess
import tempfile
import threading
import urllib.parse
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

HERE = Path(__file__).parent
STACKS = HERE / "stacks"
RECORDED = HERE / "recorded"
INSTALLED_BY_CI = Path(__file__).parents[3] / "build/docker-28/bin/docker"
CLIENT = str(INSTALLED_BY_CI) if INSTALLED_BY_CI.exists() else "docker"

#: Short files that each contain one valid, invalid or unusual construct, with the client's error message.
FRAGMENTS = RECORDED / "fragments.json"
#: The variables, side files and existing objects that the fragments may need.
FRAGMENT_ENV = {"X": "x", "N": "3", "HOME": "/root", "EMPTY": "", "T": "true"}
FRAGMENT_FILES = {"f": "x", "e.env": "A=1\nB='q'\nX\nNOPE\n#c\n C=2 \n", "none.env": "A=1\n"}
FRAGMENT_EXISTING = ["ext", "c", "n"]

#: For each stack: its files, its variables, and the external objects that must already exist.
DEPLOYS: dict[str, tuple[list[str], dict[str, str], list[str]]] = {
    "polls": (["polls.yml"], {}, []),
    "monitoring": (["monitoring.yml"], {}, ["traefik-public", "charts_password"]),
    "edge": (
        ["edge.yml"],
        {"USERNAME": "admin", "HASHED_PASSWORD": "x$1y", "DOMAIN": "example.com", "EMAIL": "a@example.com"},
        ["edge-public"],
    ),
    "blog": (["blog.yml"], {"UPLOAD_LIMIT": "64M"}, []),
    "logs": (["logs.yml"], {"ELASTIC_VERSION": "8.14.1"}, []),
    "events": (["events.yml"], {}, ["corporate"]),
    "ci": (["ci.yml"], {"FORGE_TAG": "1.22", "SECRET_KEY": "from the environment"}, []),
    "batch": (["batch.yml"], {}, []),
    "legacy": (["legacy.yml"], {}, []),
    "relay": (["relay.yml"], {}, []),
    "watch": (["watch.yml"], {"BOARD_VERSION": "10", "HOST": "example.com"}, ["store_token"]),
    "shop": (["shop.yml"], {}, []),
    "shop-test": (["shop.yml", "shop.override.yml"], {"SHOP_TAG": "43"}, []),
}


@dataclass
class Deploy:
    """The result of one deploy."""

    code: int
    stderr: str
    created: dict[str, list[dict[str, Any]]] = field(default_factory=dict)  # networks, secrets, configs, services


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: _Server

    def log_message(self, format: str, *args: Any) -> None:
        """Suppress the request log."""

    def do_HEAD(self) -> None:
        self._answer(200, None)

    def do_GET(self) -> None:
        url = urllib.parse.urlparse(self.path)
        path = re.sub(r"^/v[\d.]+", "", url.path)
        existing = self.server.existing
        if path == "/info":
            self._answer(200, {"Swarm": {"ControlAvailable": True, "LocalNodeState": "active"}})
        elif path.startswith("/networks/"):
            name = urllib.parse.unquote(path.removeprefix("/networks/"))
            network = {"Name": name, "Id": name, "Scope": "swarm"}
            self._answer(200, network) if name in existing else self._answer(
                404, {"message": f"network {name} not found"}
            )
        elif path in ("/secrets", "/configs"):
            filters = json.loads(urllib.parse.parse_qs(url.query).get("filters", ["{}"])[0])
            names = [name for name in filters.get("name", {}) if name in existing]
            self._answer(200, [{"ID": name, "Spec": {"Name": name}} for name in names])
        elif path in ("/networks", "/services"):
            self._answer(200, [])
        else:
            self._answer(200 if path == "/_ping" else 404, {"message": "not found"})

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or b"null")
        kind = re.sub(r"^/v[\d.]+", "", self.path).split("/")[1]
        self.server.created[kind].append(body)
        self.server.existing.append(body["Name"])
        self._answer(201, {"ID": "1", "Id": "1"})

    def _answer(self, code: int, data: Any) -> None:
        body = b"" if data is None else json.dumps(data).encode()
        self.send_response(code)
        self.send_header("Api-Version", "1.50")
        self.send_header("Ostype", "linux")
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


class _Server(socketserver.ThreadingMixIn, socketserver.UnixStreamServer):
    daemon_threads = True
    existing: list[str]
    created: dict[str, list[dict[str, Any]]]

    def get_request(self) -> tuple[Any, Any]:
        request, _ = super().get_request()
        return request, ("client", 0)


class Manager:
    """A fake manager that listens on a temporary socket while the context is open."""

    def __enter__(self) -> Manager:
        self.folder = tempfile.mkdtemp()
        self.server = _Server(f"{self.folder}/docker.sock", _Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *error: object) -> None:
        self.server.shutdown()
        self.server.server_close()
        shutil.rmtree(self.folder)

    def deploy(self, files: Sequence[Path], name: str, env: Mapping[str, str], existing: Sequence[str] = ()) -> Deploy:
        """Run `docker stack deploy -c … NAME` with only `env` in the environment."""
        self.server.existing = list(existing)
        self.server.created = {kind: [] for kind in ("networks", "secrets", "configs", "services")}
        command = [CLIENT, "stack", "deploy", "--detach", "--resolve-image", "never"]
        command += [word for file in files for word in ("-c", str(file))]
        # As in the simulator, HOME is unset unless `env` has it.
        docker_env = {"DOCKER_HOST": f"unix://{self.folder}/docker.sock", "DOCKER_CONFIG": self.folder}
        result = subprocess.run(
            [*command, name],
            env={"PATH": os.environ["PATH"], **docker_env, **env},
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        created = {kind: sorted(bodies, key=lambda body: body["Name"]) for kind, bodies in self.server.created.items()}
        return Deploy(result.returncode, result.stderr, created)


def fragments() -> list[dict[str, str]]:
    """Return the recorded fragments: `text` is the file, and `said` is the client's error, or "" if accepted."""
    recorded: list[dict[str, str]] = json.loads(FRAGMENTS.read_text())
    return recorded


def side_files(folder: Path) -> Path:
    """Write the files that the fragments refer to into `folder`, and return it."""
    folder.mkdir(parents=True, exist_ok=True)
    for name, text in FRAGMENT_FILES.items():
        (folder / name).write_text(text)
    return folder


def has_client_28() -> bool:
    """Return whether `CLIENT` has the version that the reader follows. conda-forge's build does not report its own."""
    if INSTALLED_BY_CI.exists():
        return True
    if shutil.which(CLIENT) is None:
        return False
    output = subprocess.run([CLIENT, "--version"], capture_output=True, text=True, timeout=60, check=False).stdout
    return "version 28." in output


def record() -> None:
    """Write `recorded/`, replacing local folders in paths and messages with /stacks."""
    with Manager() as manager:
        for name, (files, env, existing) in DEPLOYS.items():
            result = manager.deploy([STACKS / file for file in files], name, env, existing)
            assert result.code == 0, f"{name}: {result.stderr}"
            messages = [
                re.sub(r'^time="[^"]*" level=warning msg="(.*)"$', r"\1", line) for line in result.stderr.splitlines()
            ]
            data = {"said": [line for line in messages if line], **result.created}
            text = json.dumps(data, indent=1, sort_keys=True).replace(str(STACKS), "/stacks")
            (RECORDED / f"{name}.json").write_text(text + "\n")
        _record_fragments(manager)


def _record_fragments(manager: Manager) -> None:
    recorded = []
    with tempfile.TemporaryDirectory() as name:
        folder = side_files(Path(name) / "stacks")
        file = folder / "f.yml"
        for fragment in fragments():
            file.write_text(fragment["text"])
            result = manager.deploy([file], "st", FRAGMENT_ENV, FRAGMENT_EXISTING)
            error = result.stderr.strip().replace(str(folder), "/stacks") if result.code else ""
            recorded.append({"text": fragment["text"], "said": error})
    FRAGMENTS.write_text(json.dumps(recorded, indent=1) + "\n")


if __name__ == "__main__":
    record()
