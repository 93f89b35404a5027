"""Ways for tests to talk to a server that they have started."""

import http.client
import json
import os
import re
import shutil
import socket
import sys
from contextlib import closing
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import quote

import pytest

from swarmsim.tools.scripts.testing import ServedSwarm

ROOT = Path(__file__).parents[3]
#: Seconds after which a test gives up waiting for a server. A passing test never waits this long.
TIMEOUT = 120
needs_cli = pytest.mark.skipif(
    not shutil.which("docker") and os.environ.get("CI") != "true", reason="the docker CLI is not installed"
)


class Answer(NamedTuple):
    status: int
    data: Any
    headers: Any


def connect(url: str) -> socket.socket:
    kind, _, where = url.partition("://")
    if kind == "tcp":
        host, _, port = where.partition(":")
        return socket.create_connection((host, int(port)), TIMEOUT)
    sock = socket.socket(socket.AF_UNIX)
    sock.settimeout(TIMEOUT)
    try:
        sock.connect(where)
    except OSError:
        sock.close()
        raise
    return sock


def client(swarm: ServedSwarm, on: str | None = None) -> http.client.HTTPConnection:
    """Open one connection to a host, for any number of requests."""
    url = swarm.docker_host(on)
    connection = http.client.HTTPConnection(url.removeprefix("tcp://") if "tcp:" in url else "docker")
    connection.auto_open = 0  # it would open the name `docker` if the server hung up
    connection.sock = connect(url)
    return connection


def send(swarm: ServedSwarm, line: str, body: Any = None, on: str | None = None, **headers: str) -> Answer:
    """Send a request. `line` is `METHOD PATH`, and `body` is sent as JSON unless it is bytes."""
    with closing(client(swarm, on)) as connection:
        sent = {} if body is None else {"Content-Type": "application/json"}
        sent |= {name.replace("_", "-"): value for name, value in headers.items()}
        raw = body if body is None or isinstance(body, bytes) else json.dumps(body)
        connection.request(*line.split(), body=raw, headers=sent)
        response = connection.getresponse()
        data = response.read()
    is_json = response.getheader("Content-Type") == "application/json" and data.count(b"\n") == 1
    return Answer(response.status, json.loads(data) if is_json else data, response.headers)


def service(name: str = "web", replicas: int = 2, image: str = "nginx:1.27", **more: Any) -> dict[str, Any]:
    mode = {"Replicated": {"Replicas": replicas}}
    return {"Name": name, "TaskTemplate": {"ContainerSpec": {"Image": image}}, "Mode": mode, **more}


def filters(**values: Any) -> str:
    return "?filters=" + quote(json.dumps({re.sub("(?<=.)_", "-", key): value for key, value in values.items()}))


def update(swarm: ServedSwarm, path: str, body: Any, query: str = "") -> Any:
    version = send(swarm, f"GET {path}").data["Version"]["Index"]
    return send(swarm, f"POST {path}/update?version={version}{query}", body)


def with_swarmsim(folder: Path) -> dict[str, str]:
    """Return an environment in which the command `swarmsim` runs this checkout."""
    (folder / "bin").mkdir()
    command = folder / "bin" / "swarmsim"
    command.write_text(f'#!/bin/sh\nPYTHONPATH="{ROOT}" exec "{sys.executable}" -m swarmsim "$@"\n')
    command.chmod(0o755)
    return {**os.environ, "PATH": f"{command.parent}{os.pathsep}{os.environ['PATH']}"}
