"""A client for the Engine API on one Unix socket. It has no default address and reads no environment variable."""

import http.client
import json
import socket
from dataclasses import dataclass
from pathlib import Path
from typing import Any


class LabError(Exception):
    """The lab cannot start or continue."""


class RequestFailed(LabError):
    """An engine refused a request, or did not answer it."""


@dataclass(frozen=True)
class Engine:
    path: Path

    def get(self, route: str, timeout: float = 30) -> Any:
        return self.request("GET", route, None, timeout)

    def post(self, route: str, body: Any = None) -> Any:
        return self.request("POST", route, body)

    def request(self, method: str, route: str, body: Any = None, timeout: float = 30) -> Any:
        """Return the response, decoded if it is JSON. A bytes body is sent as a tar archive, any other as JSON."""
        is_archive = isinstance(body, bytes)
        data = body if is_archive or body is None else json.dumps(body)
        connection = http.client.HTTPConnection("engine")
        try:
            with socket.socket(socket.AF_UNIX) as stream:
                stream.settimeout(timeout)
                stream.connect(str(self.path))
                connection.sock = stream
                kind = "application/x-tar" if is_archive else "application/json"
                connection.request(method, route, data, {"Content-Type": kind})
                with connection.getresponse() as response:
                    content = response.read()
        except (OSError, http.client.HTTPException) as error:
            raise RequestFailed(f"the engine did not answer: {error}") from None
        try:
            answer = json.loads(content)
        except ValueError:
            answer = content
        if response.status >= 400:
            raise RequestFailed(answer["message"] if isinstance(answer, dict) else content.decode(errors="replace"))
        return answer
