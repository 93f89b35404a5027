"""Finds containers of one service that could write to the same volume concurrently, which can corrupt a database.

A local volume or a host path is the same storage only on the same node. A shared volume (NFS, a volume plugin) is the
same everywhere, but is checked only if the service should have a single writer on it. Replicas that all mount one
shared volume are assumed to be designed for that.
"""

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.api.mounts import shared_data
from swarmsim.api.specs import Replicated, ServiceSpec
from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerExited, ContainerStarted, DataMounted

if TYPE_CHECKING:
    from . import History


class TwoWriters(NamedTuple):
    """A period in which the containers of two tasks both had `source` mounted for writing."""

    service: str
    source: str
    names: tuple[str, str]  # the older and the newer task; equal if both belong to one slot
    nodes: tuple[str, str]
    since: Micros
    until: Micros
    seq: int  # the event with which the newer container started

    @property
    def length(self) -> Micros:
        return self.until - self.since


def two_writers(history: History, specs: Mapping[str, ServiceSpec]) -> list[TwoWriters]:
    """Return all overlaps in order. Shared volumes are read from `specs`, and local ones from the trace."""
    # Task -> its node-local sources, until it starts.
    local: dict[str, tuple[str, ...]] = {}
    writing: dict[tuple[str, ...], dict[str, ContainerStarted]] = {}  # storage -> the running containers, by task
    # Task -> the keys that `_storages` yields for it.
    storages: dict[str, list[tuple[str, ...]]] = {}
    overlaps: list[TwoWriters] = []
    still_open: dict[str, list[int]] = {}  # task -> indexes of its overlaps
    for recorded in history.trace.of(DataMounted, ContainerStarted, ContainerExited):
        e = recorded.event
        if type(e) is DataMounted:
            local[e.task] = e.sources
        elif type(e) is ContainerStarted:
            storages[e.task] = list(dict.fromkeys(_storages(e, local.pop(e.task, ()), specs.get(e.service))))
            for storage in storages[e.task]:
                others = writing.setdefault(storage, {})
                if others:
                    # Pair it with the writer in its own slot if there is one, or else with the oldest writer.
                    in_same_slot = (writer for writer in others.values() if writer.name == e.name)
                    other = next(in_same_slot, next(iter(others.values())))
                    for task in (other.task, e.task):
                        still_open.setdefault(task, []).append(len(overlaps))
                    _, source, _, _ = storage
                    names, nodes = (other.name, e.name), (other.node, e.node)
                    overlaps.append(
                        TwoWriters(
                            service=e.service,
                            source=source,
                            names=names,
                            nodes=nodes,
                            since=recorded.at,
                            until=history.end,
                            seq=recorded.seq,
                        )
                    )
                others[e.task] = e
        else:
            for storage in storages.pop(e.task, ()):
                del writing[storage][e.task]
            for i in still_open.pop(e.task, ()):
                overlaps[i] = overlaps[i]._replace(until=min(overlaps[i].until, recorded.at))
    return [overlap for overlap in overlaps if overlap.length]


def _storages(e: ContainerStarted, local: tuple[str, ...], spec: ServiceSpec | None) -> Iterator[tuple[str, ...]]:
    """Yield a key (service, source, node, slot) for each volume or path that the container writes to."""
    # A source can be a template. With `{{.Task.ID}}` each task has its own storage, and with any other, each slot.
    for source in dict.fromkeys(local):
        if "{{.Task.ID}}" not in source.replace(" ", ""):
            yield e.service, source, e.node, e.name if "{{" in source else ""
    if spec is None:
        return
    for source in shared_data(spec.task.container):
        if spec.mode == Replicated(1) or ".Task.Slot" in source:
            yield e.service, source, "", e.name
