"""Serves the live page over local HTTP, and passes its JSON requests to a session.

The server listens only on the loopback address, and its URL contains a secret. It rejects requests from other sites'
pages by checking the `Host` and `Origin` headers.

Scripts can use these routes below that URL:

    POST api              the page's own JSON requests (see `viewer`)
    POST act              the form fields `at` (microseconds), `verb`, `target` and `more` (such as `for: 30s`)
    POST end, POST undo   the `index` of an action; `end` also takes `at`
    GET scenario.yaml     the scenario, which lasts at least a minute beyond the last action
    POST go-on            adds another minute
"""

from __future__ import annotations

import asyncio
import secrets
from collections.abc import Awaitable, Callable, Sequence
from typing import Any, NamedTuple
from urllib.parse import parse_qsl

from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import HTMLResponse, PlainTextResponse, RedirectResponse, Response
from starlette.routing import Route

from swarmsim.analysis.web.html import LOCAL, Extension, live_page
from swarmsim.errors import SwarmsimError
from swarmsim.loopback import HOST, bind, is_same_origin
from swarmsim.scenario.files.writer import as_flow
from .forms import read_settings, read_value
from .session import DOWNLOAD_NAME, Session
from .viewer import Viewer, error_text

MAX_FORM, MAX_REQUEST = 10_000, 1_000_000  # bytes
_HEADERS = {"Cache-Control": "no-store", "Referrer-Policy": "same-origin"}

#: Runs a function in a context where it may safely use the simulation, and returns its result.
Call = Callable[[Callable[[], Any]], Awaitable[Any]]
Endpoint = Callable[[bytes], Response]


class ExtraRoute(NamedTuple):
    """A route that does not use the simulation. Its requests run in threads, and do not wait for each other."""

    method: str
    name: str
    endpoint: Endpoint


def app(
    session: Viewer, port: int, secret: str, extension: Extension = LOCAL, extra: Sequence[ExtraRoute] = ()
) -> Starlette:
    """Create the app for a server that listens on `port`."""
    added = [
        _guarded_route(method, f"/{secret}/{name}", endpoint, port, run_in_threadpool, MAX_REQUEST)
        for method, name, endpoint in extra
    ]
    return Starlette(routes=routes(session, f"/{secret}", port, extension=extension) + added)


def _guarded_route(method: str, path: str, endpoint: Endpoint, port: int, call: Call, limit: int) -> Route:
    async def answer(request: Request) -> Response:
        if not is_same_origin(request.headers, port):
            return PlainTextResponse("this page belongs to whoever started swarmsim", 403)
        body = b""
        async for part in request.stream():
            body += part
            if len(body) > limit:
                return PlainTextResponse("too long", 413)
        response: Response = await call(lambda: endpoint(body))
        response.headers.update(_HEADERS)
        return response

    return Route(path, answer, methods=[method])


def routes(
    viewer: Viewer, prefix: str, port: int, call: Call | None = None, extension: Extension = LOCAL
) -> list[Route]:
    """Return the routes for the page, `prefix/`, and its requests, `prefix/api`.

    Requests are run through `call`. By default, they run in a thread, one at a time.
    """
    lock = asyncio.Lock()
    forms = Forms(viewer) if isinstance(viewer, Session) else None

    async def in_thread(function: Callable[[], Any]) -> Any:
        async with lock:
            return await asyncio.to_thread(function)

    def route(method: str, name: str, endpoint: Endpoint, limit: int = MAX_FORM) -> Route:
        return _guarded_route(method, f"{prefix}/{name}", endpoint, port, call or in_thread, limit)

    all_routes = [
        route("GET", "", lambda _: HTMLResponse(live_page(extension, *(forms.outcome() if forms else ())))),
        route("POST", "api", lambda body: Response(viewer.handle_json(body), 200, {}, "application/json"), MAX_REQUEST),
    ]
    if forms is not None:
        all_routes.append(route("GET", DOWNLOAD_NAME, forms.save))
        all_routes += [route("POST", name, forms.endpoint(name)) for name in ("act", "end", "undo", "go-on")]
    return all_routes


class Forms:
    """The routes for scripts that post form fields. Each redirects to the page, which shows any error once."""

    def __init__(self, session: Session) -> None:
        self.session = session
        self._error = ""

    def outcome(self) -> tuple[str, list[str]]:
        """Return the pending error message, which is then cleared, and the user's actions as text."""
        error, self._error = self._error, ""
        return error, [
            as_flow({key: taken.entry[key] for key in taken.entry if key != "content"})
            for taken in self.session.user_actions
        ]

    def save(self, body: bytes) -> Response:
        return PlainTextResponse(self.session.as_file(), media_type="application/yaml")

    def endpoint(self, name: str) -> Endpoint:
        def post(body: bytes) -> Response:
            fields = dict(parse_qsl(body.decode("utf-8", "replace")))
            at = _number(fields.get("at", ""), 0)
            try:
                self._perform(name, at, fields)
            except SwarmsimError as error:
                self._error = error_text(error)
            return RedirectResponse(f"./#t={at / 1e6}", 303)

        return post

    def _perform(self, name: str, at: int, fields: dict[str, str]) -> None:
        session, index = self.session, _number(fields.get("index", ""), -1)
        if name == "act":
            target = read_value("target", fields.get("target", ""))
            session.act(at, {fields.get("verb", ""): target, **read_settings(fields.get("more", ""))})
        elif name == "end":
            session.end(index, at)
        elif name == "undo":
            session.undo(index)
        else:
            session.extend()


def _number(text: str, default: int) -> int:
    return int(text) if text.isdecimal() and len(text) < 20 else default


def serve(
    session: Viewer,
    port: int,
    on_ready: Callable[[str], None],
    extension: Extension = LOCAL,
    extra: Sequence[ExtraRoute] = (),
    on_stop: Callable[[], None] = lambda: None,
) -> None:
    """Serve until Ctrl-C. Call `on_ready` with the URL once the page can be opened."""
    import uvicorn

    class Server(uvicorn.Server):
        async def shutdown(self, sockets: Any = None) -> None:
            on_stop()  # first, because the server waits for the requests that are in progress
            await super().shutdown(sockets)

    try:
        listener = bind(port)
    except OSError as error:
        reason = (error.strerror or str(error)).lower()
        raise SwarmsimError(
            f"cannot listen on port {port}: {reason}; name another with --port, or leave --port out for a free one"
        ) from None
    with listener:
        listener.listen()
        port = listener.getsockname()[1]
        secret = secrets.token_urlsafe(16)
        on_ready(f"http://{HOST}:{port}/{secret}/")
        config = uvicorn.Config(app(session, port, secret, extension, extra), log_level="error", lifespan="off")
        Server(config).run(sockets=[listener])
