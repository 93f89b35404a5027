"""ASGI middleware that adapts Engine API requests and responses to simulated time.

While a user's command runs, each of its requests is delayed in simulated time. The docker CLI's polls for a service's
progress are delayed by a `CliWait` instead.
"""

from __future__ import annotations

import asyncio
import re
import weakref
from collections.abc import Callable
from contextlib import suppress
from urllib.parse import parse_qsl, urlencode

from starlette.datastructures import Headers, MutableHeaders
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.steps.daemon.rules import Daemon
from .cli_wait import CliWait
from .command_clock import CommandClock
from .state import ServerState

_VERSION_PREFIX = re.compile(r"^/v[0-9.]+(?=/)")


class TimeMiddleware:
    """A wrapper around the Engine API. `before_request` is called just before each request of a command is handled."""

    def __init__(self, app: ASGIApp, server: ServerState) -> None:
        self.app, self.server, self.pacer = app, server, server.pacer
        self.clock: CommandClock | None = None
        self._waits: dict[int, dict[str, CliWait | None]] = {}
        self.before_request: Callable[[], None] = lambda: None

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        clock, path = self.clock, _VERSION_PREFIX.sub("", scope["path"])
        query = dict(parse_qsl(scope["query_string"].decode("latin-1")))
        from_cli = Headers(scope=scope).get("user-agent", "").startswith("Docker-Client/")
        if from_cli and path == "/events" and self.pacer.epoch:
            query = {
                key: self._convert_cli_timestamp(text) if key in ("since", "until") else text
                for key, text in query.items()
            }
            scope["query_string"] = urlencode(query).encode()
        if clock is None:
            return await self.app(scope, receive, send)
        waits = self._waits_of(scope["state"]["connection"])
        reads_service = scope["method"] == "GET" and re.fullmatch("/services/[^/]+", path)
        wait = waits.get(path) if reads_service else None
        if reads_service:
            waits[path] = waits.pop(path, None)
        clock.open_requests += 1
        try:
            with suppress(SwarmsimError):  # raised if the simulation has stopped, which the route will report
                delay = clock.next_request_delay(writes=scope["method"] not in ("GET", "HEAD"))
                if wait is not None:
                    await _await_poll(wait, receive)
                    clock.record_sleep()
                    send = _rewriting_monitor(wait, send)
                elif delay and not (any(waits.values()) and path in ("/tasks", "/nodes")):
                    await self.pacer.wait_until(bool, delay)
            self.before_request()
            if from_cli and path == "/tasks" and "_up-to-date" in query.get("filters", "") and waits:
                daemon, last_path = (
                    Daemon(self.server.simulation.cluster, scope["state"]["host"]),
                    next(reversed(waits)),
                )
                waits[last_path] = waits[last_path] or CliWait(self.pacer, daemon, last_path.removeprefix("/services/"))
            await self.app(scope, receive, send)
        finally:
            clock.open_requests -= 1

    def _waits_of(self, connection: object) -> dict[str, CliWait | None]:
        """Return the CLI's wait, or None, for each service path that a connection has read. The latest path is last."""
        if id(connection) not in self._waits:
            weakref.finalize(connection, self._waits.pop, id(connection))
        return self._waits.setdefault(id(connection), {})

    def _convert_cli_timestamp(self, text: str) -> str:
        if (at := self.pacer.parse_cli_timestamp(text)) is None:
            return text
        seconds, nanos = divmod(max(self.pacer.timestamp(at), 0), 10**9)
        return f"{seconds}.{nanos:09d}"


async def _await_poll(wait: CliWait, receive: Receive) -> None:
    """Wait for the CLI's next poll, or until the CLI disconnects."""

    async def await_disconnect() -> None:
        while (await receive())["type"] != "http.disconnect":
            pass

    tasks = [asyncio.ensure_future(wait.await_next_poll()), asyncio.ensure_future(await_disconnect())]
    try:
        for task in (await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED))[0]:
            task.result()
    finally:
        for task in tasks:
            task.cancel()


def _rewriting_monitor(wait: CliWait, send: Send) -> Send:
    """Wrap `send` so that it replaces the `monitor` period in the service's JSON."""
    pending_headers: list[Message] = []

    async def send_rewritten(message: Message) -> None:
        if message["type"] == "http.response.start" and message["status"] == 200:
            return pending_headers.append(message)
        for start in pending_headers:
            message = {**message, "body": wait.rewrite_monitor(message["body"])}
            MutableHeaders(scope=start)["content-length"] = str(len(message["body"]))
            await send(start)
        await send(message)

    return send_rewritten
