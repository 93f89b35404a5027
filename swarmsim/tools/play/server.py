"""Serves the live page over local HTTP, and passes its JSON requests to a session.

The server listens only on the loopback address, and its URL contains a secret. It rejects requests from other sites'
pages by checking the `Host` and `Origin` headers.

Scripts can post the page's own JSON requests to `api` below that URL. They use a default run, which no tab shows. Each
tab names its own run in the key `run`.

    {"op": "act", "at": 5000000, "action": {"crash": "w1"}}   take an action, which is a timeline entry without `at`
    {"op": "end", "at": 9000000, "entry": "crash"}            end the fault with this `entry` in `actions`
    {"op": "undo", "index": 0}                                remove one of the `actions`
    {"op": "advance", "to": 60000000}                         simulate further; it stops early if a lot happens
    {"op": "save"}                                            return the scenario as `file`; it ends at `now`

An answer has `ok` or an `error`, the run's time `now`, and its `actions`. Times are in microseconds. `at` defaults to
`now`, and can be up to ten minutes later. Repeat `advance` until `now` reaches `to`, or `stopped` gives a reason.
"""

import asyncio
import secrets
from collections.abc import Awaitable, Callable, Sequence
from typing import Any, NamedTuple

from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import HTMLResponse, PlainTextResponse, Response
from starlette.routing import Route

from swarmsim.analysis.web.html import LOCAL, Extension, live_page
from swarmsim.errors import SwarmsimError
from swarmsim.loopback import HOST, bind, is_same_origin
from .runs import Runs
from .viewer import Viewer, answer_json

MAX_REQUEST = 1_000_000  # bytes
_HEADERS = {"Cache-Control": "no-store", "Referrer-Policy": "same-origin"}

#: Runs a function in a context where it may safely use the simulation, and returns its result.
Call = Callable[[Callable[[], Any]], Awaitable[Any]]
Endpoint = Callable[[bytes], Response]
NewSession = Callable[[], Viewer] | None


class ExtraRoute(NamedTuple):
    """A route that does not use the simulation. Its requests run in threads, and do not wait for each other."""

    method: str
    name: str
    endpoint: Endpoint


def app(
    session: Viewer,
    port: int,
    secret: str,
    extension: Extension = LOCAL,
    new_session: NewSession = None,
    extra: Sequence[ExtraRoute] = (),
) -> Starlette:
    """Create the app for a server that listens on `port`."""
    added = [
        _guarded_route(method, f"/{secret}/{name}", endpoint, port, run_in_threadpool)
        for method, name, endpoint in extra
    ]
    return Starlette(routes=routes(session, f"/{secret}", port, None, extension, new_session) + added)


def _guarded_route(method: str, path: str, endpoint: Endpoint, port: int, call: Call) -> Route:
    async def answer(request: Request) -> Response:
        if not is_same_origin(request.headers, port):
            return PlainTextResponse("this page belongs to whoever started swarmsim", 403)
        body = b""
        async for part in request.stream():
            body += part
            if len(body) > MAX_REQUEST:
                return PlainTextResponse("too long", 413)
        response: Response = await call(lambda: endpoint(body))
        response.headers.update(_HEADERS)
        return response

    return Route(path, answer, methods=[method])


def routes(
    viewer: Viewer,
    prefix: str,
    port: int,
    call: Call | None = None,
    extension: Extension = LOCAL,
    new_session: NewSession = None,
) -> list[Route]:
    """Return the routes for the page, `prefix/`, and its requests, `prefix/api`.

    Requests are run through `call`. By default, they run in a thread, one at a time. With `new_session`, each tab
    gets its own run from that function. Otherwise, all tabs show `viewer`.
    """
    lock, runs = asyncio.Lock(), Runs(viewer, new_session)

    async def in_thread(function: Callable[[], Any]) -> Any:
        async with lock:
            return await asyncio.to_thread(function)

    def route(method: str, name: str, endpoint: Endpoint) -> Route:
        return _guarded_route(method, f"{prefix}/{name}", endpoint, port, call or in_thread)

    return [
        route("GET", "", lambda _: HTMLResponse(live_page(extension))),
        route("POST", "api", lambda body: Response(answer_json(runs.handle, body), 200, {}, "application/json")),
    ]


def serve(
    session: Viewer,
    port: int,
    on_ready: Callable[[str], None],
    extension: Extension = LOCAL,
    new_session: NewSession = None,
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
        application = app(session, port, secret, extension, new_session, extra)
        Server(uvicorn.Config(application, log_level="error", lifespan="off")).run(sockets=[listener])
