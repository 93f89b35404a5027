"""Services that end a run in a state that nobody asked for, whether or not they had an outage."""

from __future__ import annotations

from collections.abc import Iterator

from ..api.states import UpdateState
from ..history import History
from ..history.services import Service
from .phrases import both, with_short_digests

PAUSED = {UpdateState.PAUSED: "its update is paused", UpdateState.ROLLBACK_PAUSED: "its rollback is paused"}


def end_states(history: History) -> dict[str, str]:
    """By service: `2 tasks run instead of 1; its update is paused`."""
    images: dict[str, set[str]] = {}
    for task in history.tasks.containers.keys() & history.tasks.by_id.keys():
        last = history.tasks.by_id[task].last
        images.setdefault(last.service, set()).add(last.image.partition("@")[0])
    services = [one for one in history.services.by_name.values() if not one.removed and not one.is_job]
    updated: dict[int, list[str]] = {}
    for one in services:
        if one.update.now is UpdateState.COMPLETED:
            updated.setdefault(_last_update(history, one), []).append(one.name)
    found = {one.name: "; ".join(_facts(history, one, images.get(one.name, set()), updated)) for one in services}
    return {name: with_short_digests(text) for name, text in found.items() if text}


def _facts(history: History, service: Service, images: set[str], updated: dict[int, list[str]]) -> Iterator[str]:
    """`updated`: the services whose last update was completed, by the command that began it."""
    if service.serving.now > service.wanted.now:
        yield f"more tasks run than desired ({service.serving.now}/{service.wanted.now})"
    if len(images) > 1:
        yield f"it runs {both(sorted(images))}"
    if service.update.now in PAUSED:
        yield PAUSED[service.update.now]
    if service.update.now is UpdateState.ROLLBACK_COMPLETED:
        others = updated.get(_last_update(history, service))
        mixed = f" while the same command updated {both(others, 3)}, so the stack runs two releases" if others else ""
        yield f"it was rolled back{mixed}"


def _last_update(history: History, service: Service) -> int:
    """The command that began its last update."""
    began = (one.seq for one in reversed(service.events) if one.event.update is UpdateState.UPDATING)
    return history.roots[next(began, 0)]
