"""The route for `docker events`, which filters and streams the events that `event_log.py` records."""

import asyncio
import re
from collections.abc import AsyncGenerator
from contextlib import suppress

from swarmsim.scenario.steps.daemon.api_filters import Filters, invalid
from swarmsim.world.sim.registry import repository
from ..event_log import OBJECT_TYPES, DaemonEvent
from ..protocol import DaemonRequest, Routes, StreamResponse, encode_json, parse_unix_time
from ..sockets import EVENT_STREAM_TASK

#: A client that falls this many events behind is disconnected.
MAX_BACKLOG = 10_000
_ACTOR_FILTERS = (*OBJECT_TYPES.values(), "daemon", "container", "volume", "plugin")
#: The formats that a client can ask for, in the daemon's order of preference, and what precedes each event in them.
_RECORD_PREFIXES = {"application/jsonl": b"", "application/x-ndjson": b"", "application/json-seq": b"\x1e"}


def _matches(filters: Filters, event: DaemonEvent) -> bool:
    actor = event["Actor"]
    image = actor["Attributes"].get("name" if event["Type"] == "image" else "image", "")
    # These actions are followed by a colon and details, so they are matched by prefix.
    by_prefix = {"health_status", "exec_create", "exec_start"}.intersection(filters["event"])
    return (
        filters.exact("type", event["Type"])
        and (filters.prefix if by_prefix else filters.exact)("event", event["Action"])
        and filters.exact("image", actor["ID"], image, repository(actor["ID"]), repository(image))
        and filters.exact("scope", event["scope"])
        and filters.has_labels(actor["Attributes"])
        and all(filters.prefix(key, actor["ID"], actor["Attributes"].get("name", "")) for key in _ACTOR_FILTERS)
    )


def _media_type(call: DaemonRequest) -> str:
    """Return the format with the highest weight in the `Accept` header. Wildcards do not count."""
    accepted = re.findall(r"([\w/*+-]+)(?:\s*;\s*q=([01](?:\.[0-9]*)?))?", call.request.headers.get("accept", ""))
    weights = {name: float(weight or 1) for name, weight in accepted}
    default = "application/json" if call.version < (1, 52) else "application/jsonl"
    return max((name for name in _RECORD_PREFIXES if weights.get(name)), key=lambda n: weights[n], default=default)


async def stream_events(call: DaemonRequest) -> StreamResponse:
    since, until = parse_unix_time(call.query, "since"), parse_unix_time(call.query, "until")
    filters = Filters(call.query, None)
    if since is not None and until is not None and until < since:
        raise invalid(f"`since` time ({call.query['since']}) cannot be after `until` time ({call.query['until']})")
    # `connection.py` explains why `docker stats` has to be recognized.
    may_be_stats = call.from_cli and call.query == {"filters": '{"type":{"container":true}}'}
    log, media_type = call.local.events, _media_type(call)
    call.request.scope["state"][EVENT_STREAM_TASK] = asyncio.current_task()

    def encode(event: DaemonEvent) -> bytes:
        return _RECORD_PREFIXES.get(media_type, b"") + encode_json(event)

    def is_selected(event: DaemonEvent) -> bool:
        return (until is None or event["timeNano"] <= until) and _matches(filters, event)

    async def end_at_until(queue: asyncio.Queue[DaemonEvent]) -> None:
        if until is not None:
            await call.pacer.wait_for_timestamp(until)
            await queue.put({})  # an empty event ends the stream

    async def lines() -> AsyncGenerator[bytes]:
        queue: asyncio.Queue[DaemonEvent] = asyncio.Queue(MAX_BACKLOG)
        past = [] if since is None and until is None else log.past_since(since or 0)
        log.subscribers.append(queue)
        if may_be_stats:
            log.stats_candidates.append(queue)
        end_task = asyncio.ensure_future(end_at_until(queue))
        try:
            yield b""
            for event in filter(is_selected, past):
                yield encode(event)
            while queue in log.subscribers or not queue.empty():
                event = await queue.get()
                if not event:
                    break
                if is_selected(event):
                    yield encode(event)
        finally:
            end_task.cancel()
            if may_be_stats:
                log.stats_candidates.remove(queue)
            with suppress(ValueError):
                log.subscribers.remove(queue)

    return StreamResponse(lines(), media_type)


ROUTES: Routes = {"GET /events": stream_events}
