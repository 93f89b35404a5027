"""Says which replicas of a service are up, from the containers on the simulated hosts.

A *replica* is a slot of a replicated service, or a node of a global one. The witness follows each replica by name and
never compares totals, so a start cannot hide a loss, and a second container of one replica cannot stand in for another.
The managers' store is read only to learn what the operator wants: the number of replicas, and the nodes that no
command has taken from a global service.
"""

from collections.abc import Iterator
from functools import lru_cache
from typing import NamedTuple

from .samples import Container, Exit, Observed, Reach, Sample, Service, Store, Task

SECOND = 1_000_000
MEANT_TO_RUN = ("ready", "running")

Replica = int | str  # the slot, or the node of a global service


class Census(NamedTuple):
    """The replicas of a service from `time` until the next census."""

    time: int
    desired: int
    up: frozenset[Replica]  # the desired replicas that have a working container
    working: frozenset[str]  # the tasks whose containers work on their own node, or have finished their work
    answers: bool  # some client gets an answer, even if only from a replica that is no longer desired
    nodes: frozenset[str]  # the nodes on which a global service needs a task

    @property
    def is_complete(self) -> bool:
        return len(self.up) >= self.desired


def longest_absence(service: str, seen: Observed, routed: bool = False) -> int:
    """Return the longest time for which a replica that had been up was gone, while the service was incomplete.

    This is the promise of `restored_within` without any of its rules. It holds from the first fault or command on.
    """
    first_entry = min((entry.began for entry in seen.actions()), default=seen.end)
    longest, gone_since, before = 0, {}, frozenset()
    history = censuses(service, seen, routed)
    for census, until in zip(history, [*(later.time for later in history[1:]), seen.end], strict=True):
        gone_since |= dict.fromkeys(before - census.up, census.time)
        gone_since = {name: since for name, since in gone_since.items() if name not in census.up}
        if census.is_complete:
            gone_since = {}
        if gone_since and until > first_entry:
            longest = max(longest, until - min(gone_since.values()))
        before = census.up
    return longest


@lru_cache(maxsize=16)
def censuses(service: str, seen: Observed, routed: bool = False) -> list[Census]:
    """Return a census for each time at which anything changed. With `routed`, a replica needs a route to be up."""
    results = []
    finished: dict[Replica, Exit] = {}
    newest: dict[Replica, Task] = {}
    known: set[str] = set()
    nodes: frozenset[str] = frozenset()
    ever: frozenset[str] = frozenset()
    overdue = {exit.overdue_at for exit in seen.exits if exit.finished and exit.overdue_at}
    for time in sorted(time for time in {0, *seen.times, *overdue, *seen.answered_anyway} if time <= seen.end):
        sample = seen.at(time)
        for task in _tasks(service, sample):
            if task.id not in known or newest[replica_of(task)].id == task.id:
                newest[replica_of(task)] = task
            known.add(task.id)
        finished = _finished(service, seen, time, finished)
        containers = [container for container in sample.containers if container.service == service and works(container)]
        reached = [container for container in containers if not routed or container.reach is Reach.ALL]
        up = {container.slot or container.node for container in reached} | finished.keys()
        desired = 0
        stored = sample.store.services.get(service)
        if stored is not None and stored.replicas is not None:
            desired, nodes = stored.replicas, frozenset()
            up -= {slot for slot, task in newest.items() if task.desired == "remove"}
        elif stored is not None:
            nodes = _needed_nodes(service, stored, sample, nodes, ever)
            ever |= nodes
            # A global service that has lost its last node is down, unless a container still works somewhere.
            desired = max(len(nodes), int(bool(known)))
            up = up & nodes if nodes else up
        working = {container.task for container in containers} | {exit.task for exit in finished.values()}
        answering = [container for container in containers if container.reach is not Reach.NO_ROUTE]
        answered_anyway = seen.answered_anyway[max(since for since in seen.answered_anyway if since <= time)]
        answers = bool(up or answering) or service in answered_anyway
        results.append(Census(time, desired, frozenset(up), frozenset(working), answers, nodes))
    return results


def works(container: Container) -> bool:
    """Return whether the container runs, listens and is healthy, on a node that is not cut off."""
    return container.serving and container.reach is not Reach.CUT_OFF


def replica_of(task: Task) -> Replica:
    return task.slot or task.node


def _tasks(service: str, sample: Sample) -> list[Task]:
    return [task for task in sample.store.tasks if task.service == service]


def _needed_nodes(
    service: str, stored: Service, sample: Sample, before: frozenset[str], ever: frozenset[str]
) -> frozenset[str]:
    """Return the nodes that can get a task or have one, and those that lost theirs without a command."""
    keeping = {task.node for task in _tasks(service, sample) if task.desired in MEANT_TO_RUN}
    store = sample.store
    wanted = set(_wanted_nodes(stored, store))
    active = {node for node in wanted if store.settings[node].availability.name == "ACTIVE"}
    return frozenset(
        keeping | (wanted & before) | (active & ever) | {node for node in active if store.nodes[node] != "down"}
    )


def _wanted_nodes(service: Service, store: Store) -> Iterator[str]:
    placement = service.spec.task.placement
    for node in store.nodes:
        settings = store.settings[node]
        values = {"node.hostname": node} | {f"node.labels.{key}": value for key, value in settings.labels.items()}
        constraints = [constraint.split() for constraint in placement.constraints] if placement else []
        matches = all((values.get(key) == value) == (operator == "==") for key, operator, value in constraints)
        if matches and settings.availability.name != "DRAIN":
            yield node


def _finished(service: str, seen: Observed, time: int, before: dict[Replica, Exit]) -> dict[Replica, Exit]:
    """Return the finished containers that count as working. `before` has those that counted until `time`."""
    sample, finished = seen.at(time), dict(before)
    for exit in seen.exits:
        if (exit.service, exit.time) == (service, time) and exit.finished:
            finished[replica_of(seen.tasks[exit.task])] = exit
    running = {container.task for container in sample.containers}
    ended = {container.task for container in seen.at(time - 1).containers} - running
    answering = {container.task for container in sample.containers if container.serving}
    for replica, exit in list(finished.items()):
        tasks = [task for task in _tasks(service, sample) if replica_of(task) == replica]
        others = [seen.tasks[task] for task in (answering | ended) - {exit.task}]
        took_over = any((task.service, replica_of(task)) == (service, replica) for task in others)
        has_started = any(task.id in running and task.desired in MEANT_TO_RUN for task in tasks)
        scaled_down = all(task.desired == "remove" for task in tasks)
        if took_over or scaled_down or (time == exit.overdue_at and not has_started):
            del finished[replica]
    return finished
