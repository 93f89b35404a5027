"""Runs the real `docker stack deploy` repeatedly and then `docker stack rm`, to produce `recorded/again.json`.

    python -m tests.scenario.compose.real_stack

Unlike the fake manager in `real_client.py`, this one has state: it lists a stack's objects by their label, refuses a
changed config with the daemon's error message, and deletes removed objects.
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
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from tests.scenario.compose.real_client import CLIENT, RECORDED

REDEPLOY_RECORDING = RECORDED / "again.json"

FIRST = """\
services:
  web: {image: "nginx:1.27", networks: [front], configs: [c], deploy: {replicas: 3}}
  db: {image: postgres, networks: [front], secrets: [s]}
  old: {image: "redis:7"}
networks: {front: {}}
secrets: {s: {file: f}}
configs: {c: {file: f, name: "c-1"}}
"""
SECOND = FIRST.replace("replicas: 3", "replicas: 5").replace(
    '  old: {image: "redis:7"}\n', "  new: {image: memcached}\n"
)
#: The client commands, in order: the arguments, and the text of the file to deploy.
COMMANDS: list[tuple[list[str], str]] = [
    (["deploy"], FIRST),
    (["deploy"], FIRST),
    (["deploy"], SECOND),
    (["deploy", "--prune", "--resolve-image", "changed"], SECOND),
    (["deploy"], SECOND.replace("configs: {c: {file: f,", "configs: {c: {file: other,")),
    (["deploy"], SECOND.replace("networks: {front: {}}", "networks: {front: {external: true, name: nowhere}}")),
    (["deploy"], SECOND.replace("secrets: {s: {file: f}}", "secrets: {s: {external: true, name: nowhere}}")),
    (["rm"], ""),
    (["rm"], ""),
]
FILES = {"f": "x", "other": "y"}
REFUSAL = "rpc error: code = InvalidArgument desc = only updates to Labels are allowed"


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: _Server

    def log_message(self, format: str, *args: Any) -> None:
        """Suppress the request log."""

    def do_HEAD(self) -> None:
        self._answer(200, None)

    def do_GET(self) -> None:
        path, query = self._path()
        kind, _, name = path.strip("/").partition("/")
        objects = self.server.objects.get(kind)
        if path == "/info":
            self._answer(200, {"Swarm": {"ControlAvailable": True, "LocalNodeState": "active"}})
        elif objects is None:
            self._answer(200 if path == "/_ping" else 404, {"message": "not found"})
        elif name:
            match = next((obj for obj in objects if urllib.parse.unquote(name) in (obj["ID"], _name(obj))), None)
            self._answer(200 if match else 404, match or {"message": f"{kind[:-1]} {name} not found"})
        else:
            names = json.loads(query.get("filters", ["{}"])[0]).get("name")
            self._answer(200, [obj for obj in objects if not names or _name(obj) in names])

    def do_POST(self) -> None:
        path, _ = self._path()
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or b"null")
        kind, _, rest = path.strip("/").partition("/")
        if rest == "create":
            self._answer(201, self.server.create(kind, body))
            return
        stored = next(obj for obj in self.server.objects[kind] if obj["ID"] == rest.removesuffix("/update"))
        if kind != "services" and stored["Spec"].get("Data") != body.get("Data"):
            self._answer(400, {"message": REFUSAL})
            return
        stored["Spec"] = body
        self._answer(200, {})

    def do_DELETE(self) -> None:
        path, _ = self._path()
        kind, _, id = path.strip("/").partition("/")
        self.server.objects[kind] = [obj for obj in self.server.objects[kind] if obj["ID"] != id]
        self._answer(200, {})

    def _path(self) -> tuple[str, dict[str, list[str]]]:
        url = urllib.parse.urlparse(self.path)
        return re.sub(r"^/v[\d.]+", "", url.path), urllib.parse.parse_qs(url.query)

    def _answer(self, code: int, data: Any) -> None:
        body = b"" if data is None else json.dumps(data).encode()
        self.send_response(code)
        for name, value in (("Api-Version", "1.50"), ("Ostype", "linux"), ("Content-Type", "application/json")):
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def _name(obj: Any) -> str:
    return str(obj.get("Name") or obj["Spec"]["Name"])


class _Server(socketserver.ThreadingMixIn, socketserver.UnixStreamServer):
    daemon_threads = True

    def __init__(self, path: str) -> None:
        super().__init__(path, _Handler)
        self.objects: dict[str, list[dict[str, Any]]] = {k: [] for k in ("networks", "secrets", "configs", "services")}
        self.created_count = 0

    def create(self, kind: str, body: dict[str, Any]) -> dict[str, str]:
        self.created_count += 1
        id = f"id-{self.created_count}"
        obj: dict[str, Any] = {"ID": id, "Version": {"Index": self.created_count}, "Spec": body}
        if kind == "networks":
            obj = {"ID": id, "Id": id, "Name": body["Name"], "Labels": body["Labels"], "Scope": "swarm"}
        self.objects[kind].append(obj)
        return {"ID": id, "Id": id}

    def get_request(self) -> tuple[Any, Any]:
        request, _ = super().get_request()
        return request, ("client", 0)


def _run(arguments: Sequence[str], socket: str, folder: Path) -> dict[str, Any]:
    docker_env = {"DOCKER_HOST": f"unix://{socket}", "DOCKER_CONFIG": str(folder)}
    process = subprocess.run(
        [CLIENT, "stack", *arguments],
        env={"PATH": os.environ["PATH"], **docker_env},
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    return {"code": process.returncode, "out": process.stdout.splitlines(), "err": process.stderr.splitlines()}


def record() -> list[dict[str, Any]]:
    """Return the client's output for each command."""
    folder = Path(tempfile.mkdtemp())
    try:
        for name, text in FILES.items():
            (folder / name).write_text(text)
        server = _Server(str(folder / "docker.sock"))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        outputs = []
        for arguments, text in COMMANDS:
            (folder / "st.yml").write_text(text)
            files = ["--detach", "-c", str(folder / "st.yml")] if text else []
            outputs.append(_run([*arguments, *files, "st"], str(folder / "docker.sock"), folder))
        server.shutdown()
        server.server_close()
        return outputs
    finally:
        shutil.rmtree(folder)


if __name__ == "__main__":
    REDEPLOY_RECORDING.write_text(json.dumps(record(), indent=1) + "\n")
