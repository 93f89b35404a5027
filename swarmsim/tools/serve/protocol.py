"""The HTTP layer shared by all routes: API versions, headers, errors, size limits and streams (moby api/server)."""

import asyncio
import json
import re
from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from contextlib import aclosing
from typing import Any

from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.routing import Route, Router
from starlette.types import Message, Receive, Scope, Send

from swarmsim.api.objects import DOCKER_VERSION
from swarmsim.api.values import Micros
from swarmsim.errors import ApiError, EngineError, SwarmsimError
from swarmsim.loopback import is_same_origin
from swarmsim.scenario.steps.base import CLIENT_TIMEOUT
from swarmsim.scenario.steps.daemon.api_filters import invalid
from swarmsim.scenario.steps.daemon.rules import Daemon, LeaderView, deadline_exceeded
from .connection import Connection
from .local_state import LocalState
from .state import ServerState

API_VERSION, MIN_API_VERSION = "1.55", "1.24"
#: Docker refuses older clients unless its `min-api-version` is lowered. We serve them, with a warning.
DOCKER_MIN_API_VERSION = "1.40"
#: The largest valid body is a config of 1,000 KiB in base64.
MAX_BODY = 4 << 20

HTTP_STATUS_BY_CODE = {
    "InvalidArgument": 400,
    "FailedPrecondition": 400,
    "OutOfRange": 400,
    "Unauthenticated": 401,
    "PermissionDenied": 403,
    "NotFound": 404,
    "AlreadyExists": 409,
    "TooLarge": 413,
    "Unimplemented": 501,
    "Unavailable": 503,
}
RESPONSE_HEADERS = [
    (b"api-version", API_VERSION.encode()),
    (b"docker-experimental", b"false"),
    (b"ostype", b"linux"),
    (b"server", f"Docker/{DOCKER_VERSION} (linux)".encode()),
]
#: The CLI prints the timestamps in these lists as ages on its own clock, such as `Running 5 minutes ago`.
_LISTS_WITH_AGES = ("/tasks", "/containers/json", "/secrets", "/configs")
_VERSIONED_PATH = re.compile(r"/v([0-9.]{1,20})(/.*)", re.DOTALL)


class DaemonRequest:
    """A request to the Docker daemon of one host, with everything that a route's handler needs."""

    def __init__(self, server: ServerState, request: Request) -> None:
        self.server = server
        self.request = request
        self.pacer = server.pacer
        self.daemon = Daemon(server.simulation.cluster, request.state.host)
        self.version: tuple[int, ...] = request.state.version
        self.id: str = request.path_params.get("id", "")
        self.query = dict(reversed(request.query_params.multi_items()))  # if a key is repeated, its first value is used
        self.connection: Connection = request.state.connection
        shows_ages = self.from_cli and request.scope["path"] in _LISTS_WITH_AGES
        # `clock` converts a simulated time to a timestamp for the response.
        self.clock = server.pacer.timestamp_by_age if shows_ages else server.pacer.timestamp

    @property
    def local(self) -> LocalState:
        return self.server.hosts[self.daemon.name]

    @property
    def from_cli(self) -> bool:
        return self.request.headers.get("user-agent", "").startswith("Docker-Client/")

    @property
    def has_credentials(self) -> bool:
        """True if the request has registry credentials. A client that has none sends `e30`, which is `{}` in base64."""
        return self.request.headers.get("x-registry-auth", "").rstrip("=") not in ("", "e30")

    async def view(self, within: Micros = CLIENT_TIMEOUT) -> LeaderView:
        """Wait for the leader's view of the swarm and return it. The view is valid only until the next `await`."""
        limit = self.server.simulation.now + within
        while (view := self.daemon.view()) is None:
            if self.server.simulation.now >= limit:
                raise deadline_exceeded()
            await self.pacer.wait_until(self._has_view_or_error, limit - self.server.simulation.now)
        return view

    def _has_view_or_error(self) -> bool:
        try:
            return self.daemon.view() is not None
        except ApiError:
            return True


Handler = Callable[[DaemonRequest], Awaitable[Any]]
#: Handlers by method and path, such as `GET /nodes/{id}`. Each returns a `Response`, or data to send as JSON.
Routes = Mapping[str, Handler]


class EngineApi:
    """The ASGI application that serves all hosts. A connection's state names its host and, for TCP, its port."""

    def __init__(self, server: ServerState, routes: Routes) -> None:
        self.server = server
        self._warned_of_old_client = False
        endpoints = []
        for line, handler in routes.items():
            methods, path = line.split()
            endpoints.append(Route(path, self._endpoint(handler), methods=methods.split(",")))
        not_found = error_response(404, "page not found")
        endpoints.append(Route("/{rest:path}", not_found))  # also matches an unsupported method
        self.router = Router(endpoints, redirect_slashes=False, default=not_found)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async def with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                message = {**message, "headers": [*message["headers"], *RESPONSE_HEADERS]}
            await send(message)

        versioned = _VERSIONED_PATH.fullmatch(scope["path"])
        version, scope["path"] = versioned.groups() if versioned else (API_VERSION, scope["path"])
        scope["state"]["version"] = _parse_version(version)
        rejection = _rejection(scope, version)
        if rejection is None:
            self._warn_of_old_client(version)
        await (rejection or self.router)(scope, receive, with_headers)

    def _warn_of_old_client(self, version: str) -> None:
        if not self._warned_of_old_client and _parse_version(version) < _parse_version(DOCKER_MIN_API_VERSION):
            self._warned_of_old_client = True
            self.server.warn(
                f"a client uses API version {version}, which Docker {DOCKER_VERSION} refuses by default; "
                f"upgrade the client to API version {DOCKER_MIN_API_VERSION} or later"
            )

    def _endpoint(self, handler: Handler) -> Callable[[Request], Awaitable[Response]]:
        async def endpoint(request: Request) -> Response:
            try:
                self.server.pacer.sync()
                call = DaemonRequest(self.server, request)
                # A frozen daemon does not answer until it is running again.
                await call.pacer.wait_until(lambda: not call.daemon.frozen, drives=False)
                if self.server.read_log is not None and request.method == "GET":
                    await self.server.read_log.add(call.daemon, request.scope["path"], call.query)
                result = await handler(call)
                return result if isinstance(result, Response) else json_response(result)
            except ApiError as error:
                return error_response(HTTP_STATUS_BY_CODE.get(error.code, 500), str(error))
            except SwarmsimError as error:
                return error_response(500, f"swarmsim: {error}")
            except ClientDisconnect:
                return error_response(400, "unexpected EOF")
            except Exception as error:
                route = f"{request.method} {request.scope['path']}"
                return error_response(500, self.server.report_bug(error, route))

        return endpoint


def _parse_version(version: str) -> tuple[int, ...]:
    return tuple(int(part or 0) for part in version.split("."))


def _rejection(scope: Scope, version: str) -> Response | None:
    """Return an error response for a request from a web page or with an unsupported API version, or None."""
    headers, port = Request(scope).headers, scope["state"].get("port")
    from_page = "origin" in headers or headers.get("sec-fetch-site", "none") != "none"
    if from_page or (port is not None and not is_same_origin(headers, port)):
        return error_response(403, "swarmsim refuses requests from web pages, and requests for another host name")
    if _parse_version(version) > _parse_version(API_VERSION):
        text = f"client version {version} is too new. Maximum supported API version is {API_VERSION}"
        return error_response(400, text)
    if _parse_version(version) < _parse_version(MIN_API_VERSION):
        text = f"client version {version} is too old. Minimum supported API version is {MIN_API_VERSION}"
        return Response(f"{text}, please upgrade your client to a newer version\n", 400, media_type="text/plain")
    return None


def encode_json(data: Any) -> bytes:
    return json.dumps(data, ensure_ascii=False, separators=(",", ":")).encode(errors="replace") + b"\n"


def json_response(data: Any, status: int = 200) -> Response:
    """Return a JSON response. Its content type has no charset, because the CLI compares it as a string."""
    return Response(encode_json(data), status, media_type="application/json")


def error_response(status: int, message: str) -> Response:
    return json_response({"message": message}, status)


def not_simulated(operation: str, advice: str = "") -> EngineError:
    text = f"{operation} is not simulated: swarmsim runs no containers, only a swarm's control plane"
    return EngineError(f"{text}; {advice}" if advice else text, "Unimplemented")


async def read_body(request: Request) -> bytes:
    too_large = EngineError(f"the request body is larger than {MAX_BODY >> 20} MiB", "TooLarge")
    if int(request.headers.get("content-length") or 0) > MAX_BODY:
        raise too_large
    body = bytearray()
    async for part in request.stream():
        body += part
        if len(body) > MAX_BODY:
            raise too_large
    return bytes(body)


def check_content_type(request: Request, body: bytes) -> None:
    content_type = request.headers.get("content-type", "")
    if (body or content_type) and content_type.partition(";")[0].strip().lower() != "application/json":
        if not content_type:
            raise invalid("malformed Content-Type header (): mime: no media type")
        raise invalid(f"unsupported Content-Type header ({content_type}): must be 'application/json'")


def parse_unix_time(query: Mapping[str, str], key: str) -> int | None:
    """Parse the query parameter `since` or `until` as nanoseconds since 1970. Return None if it is absent."""
    text = query.get(key, "")
    match = re.fullmatch(r"(-?[0-9]{1,19})(?:\.([0-9]+))?", text)
    if text and not match:
        raise invalid(f'invalid value for {key}: strconv.ParseInt: parsing "{text}": invalid syntax')
    return int(match[1]) * 10**9 + int((match[2] or "").ljust(9, "0")[:9]) if match else None


class StreamResponse(Response):
    """A chunked response that sends its headers immediately and ends as soon as the client disconnects."""

    def __init__(self, chunks: AsyncGenerator[bytes], media_type: str) -> None:
        self.chunks = chunks
        self.raw_headers = [(b"content-type", media_type.encode())]

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async def write() -> None:
            async with aclosing(self.chunks):
                # Each generator yields b"" once it is set up. Only then may the client see the headers and act on them.
                await anext(self.chunks)
                await send({"type": "http.response.start", "status": 200, "headers": self.raw_headers})
                async for chunk in self.chunks:
                    await send({"type": "http.response.body", "body": chunk, "more_body": True})
            await send({"type": "http.response.body"})

        await run_until_disconnect(write(), receive)


async def await_disconnect(receive: Receive) -> None:
    while (await receive())["type"] != "http.disconnect":
        pass


async def run_until_disconnect(work: Awaitable[None], receive: Receive) -> None:
    """Await `work`, but cancel it if the client disconnects first."""
    tasks = [asyncio.ensure_future(work), asyncio.ensure_future(await_disconnect(receive))]
    try:
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        for task in done:
            task.result()
    finally:
        for task in tasks:
            task.cancel()
