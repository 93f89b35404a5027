"""Describes the services that end a run in an unintended state, whether or not they had an outage.

For example, a service may end rolled back, paused, in two versions or with too many tasks.
"""

from collections.abc import Iterator

from swarmsim.api.grouping import group_pairs
from swarmsim.api.states import UpdateState
from swarmsim.text import join_and, with_short_digests
from ..history import History
from ..history.services import ServiceHistory

PAUSED = {UpdateState.PAUSED: "its update is paused", UpdateState.ROLLBACK_PAUSED: "its rollback is paused"}


def end_states(history: History) -> dict[str, str]:
    """Describe each service in an unintended state, by name: `it runs web:1 and web:2; its update is paused`."""
    images: dict[str, set[str]] = {}
    for task in history.tasks.containers.keys() & history.tasks.by_id.keys():
        last = history.tasks.by_id[task].last
        images.setdefault(last.service, set()).add(last.image.partition("@")[0])
    services = [service for service in history.services.by_name.values() if not service.removed and not service.is_job]
    completed = [service for service in services if service.update.now is UpdateState.COMPLETED]
    updated = group_pairs((_last_update(history, service), service.name) for service in completed)
    problems = {s.name: "; ".join(_problems(history, s, images.get(s.name, set()), updated)) for s in services}
    return {name: with_short_digests(text) for name, text in problems.items() if text}


def _problems(
    history: History, service: ServiceHistory, images: set[str], updated: dict[int, list[str]]
) -> Iterator[str]:
    """Yield each problem of a service. `updated` maps a command to the services whose update it completed."""
    if service.serving.now > service.desired.now:
        yield f"more tasks run than desired ({service.serving.now}/{service.desired.now})"
    if len(images) > 1:
        yield f"it runs {join_and(sorted(images))}"
    if service.update.now in PAUSED:
        yield PAUSED[service.update.now]
    if service.update.now is UpdateState.ROLLBACK_COMPLETED:
        if others := updated.get(_last_update(history, service)):
            mixed = f"the same command updated {join_and(others, 3)}, so the stack runs two releases"
            yield f"it was rolled back while {mixed}"
        else:
            yield "it was rolled back"


def _last_update(history: History, service: ServiceHistory) -> int:
    """Return the sequence number of the command that started the service's last update."""
    starts = (change.seq for change in reversed(service.events) if change.event.update is UpdateState.UPDATING)
    return history.roots[next(starts, 0)]
