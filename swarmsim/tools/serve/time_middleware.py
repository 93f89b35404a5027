"""ASGI middleware that adapts Engine API requests and responses to simulated time.

While a user's command runs, each of its requests is delayed in simulated time. The docker CLI's polls for a service's
progress are delayed by a `CliWait` instead.

Without a command, the API's timestamps are wall-clock times, but the CLI's lists and `logs --since 10m` use simulated
ages. Without `--detach`, the CLI then watches a new service for five real seconds.
"""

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
from .protocol import run_until_disconnect
from .state import ServerState

_VERSION_PREFIX = re.compile(r"^/v[0-9.]+(?=/)")


class TimeMiddleware:
    """A wrapper around the Engine API. `before_request` is called just before each request of a command is handled."""

    def __init__(self, app: ASGIApp, server: ServerState) -> None:
        self.app, self.server, self.pacer = app, server, server.pacer
        self.clock: CommandClock | None = None
        self._waits: dict[int, dict[str, CliWait | None]] = {}
        self.awaited: list[str] = []  # the ID or name of each service for which a CLI is waiting now
        self.before_request: Callable[[], None] = lambda: None

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        clock, path = self.clock, _VERSION_PREFIX.sub("", scope["path"])
        query = dict(parse_qsl(scope["query_string"].decode("latin-1")))
        from_cli = Headers(scope=scope).get("user-agent", "").startswith("Docker-Client/")
        if from_cli and path == "/events" and self.pacer.epoch:
            query |= {key: self._convert_cli_timestamp(query[key]) for key in ("since", "until") if key in query}
            scope["query_string"] = urlencode(query).encode()
        if clock is None:
            return await self.app(scope, receive, send)
        connection = scope["state"]["connection"]
        if connection.is_of_test is None and clock.has_controller:
            connection.is_of_test = clock.is_client_of_test(connection.transport)
        waits = self._waits_of(connection)
        reads_service = scope["method"] == "GET" and re.fullmatch("/services/[^/]+", path)
        wait = waits.get(path) if reads_service else None
        if reads_service:
            waits[path] = waits.pop(path, None)  # moves this path to the end
        clock.open_requests += 1
        try:
            with suppress(SwarmsimError):  # raised if the simulation has stopped, which the route will report
                writes, reads = scope["method"] not in ("GET", "HEAD"), self.server.read_log
                delay = clock.next_request_delay(writes)
                if reads is not None and reads.early_reads_left and not writes:
                    delay = 0
                is_part_of_poll = path in ("/tasks", "/nodes") and any(waits.values())
                if wait is not None:
                    self.awaited.append(wait.service)
                    try:
                        await run_until_disconnect(wait.await_next_poll(), receive)
                    finally:
                        self.awaited.remove(wait.service)
                    clock.record_sleep()
                    send = _rewriting_monitor(wait, send)
                elif delay and not is_part_of_poll:
                    await self.pacer.sleep(delay)
            if not connection.is_of_test:
                self.before_request()
            # A request for up-to-date tasks shows that the CLI is waiting for the service that it read last.
            if from_cli and path == "/tasks" and "_up-to-date" in query.get("filters", "") and waits:
                daemon = Daemon(self.server.simulation.cluster, scope["state"]["host"])
                last_path = next(reversed(waits))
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
        """Convert a timestamp that the CLI derived from an age, such as `--since 1m`, to the simulated clock."""
        if (at := self.pacer.parse_cli_timestamp(text)) is None:
            return text
        seconds, nanos = divmod(max(self.pacer.timestamp(at), 0), 10**9)
        return f"{seconds}.{nanos:09d}"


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
