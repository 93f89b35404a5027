"""Two containers of one service that could write to the same volume at the same time, which can destroy a database.

A local volume or a host path is the same storage only on the same node. A shared volume (NFS, a volume plugin) is the
same everywhere; it counts only for a service that is meant to have one writer on it, because replicas that all mount
it are written for that.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from ..api.mounts import shared_data
from ..api.specs import Replicated, ServiceSpec
from ..api.values import Micros
from ..trace.events import ContainerExited, ContainerStarted, DataMounted

if TYPE_CHECKING:
    from . import History


class TwoWriters(NamedTuple):
    """From `since` until `until`, the containers of two tasks had `source` mounted for writing."""

    service: str
    source: str
    names: tuple[str, str]  # of the older and the newer task; equal if both belong to one slot
    nodes: tuple[str, str]
    since: Micros
    until: Micros
    seq: int  # of the start of the newer container

    @property
    def length(self) -> Micros:
        return self.until - self.since


def two_writers(history: History, specs: Mapping[str, ServiceSpec]) -> list[TwoWriters]:
    """All such overlaps, in order. `specs` has the shared volumes of the services; the trace has the local ones."""
    local: dict[str, tuple[str, ...]] = {}
    writing: dict[tuple[str, ...], dict[str, ContainerStarted]] = {}  # storage -> the running containers, by task
    storages: dict[str, list[tuple[str, ...]]] = {}
    found: list[TwoWriters] = []
    still_open: dict[str, list[int]] = {}  # task -> indexes of its overlaps
    for recorded in history.trace.of(DataMounted, ContainerStarted, ContainerExited):
        e = recorded.event
        if type(e) is DataMounted:
            local[e.task] = e.sources
        elif type(e) is ContainerStarted:
            storages[e.task] = list(_storages(e, local.pop(e.task, ()), specs.get(e.service)))
            for storage in storages[e.task]:
                others = writing.setdefault(storage, {})
                if others:
                    other = next((one for one in others.values() if one.name == e.name), next(iter(others.values())))
                    for task in (other.task, e.task):
                        still_open.setdefault(task, []).append(len(found))
                    pair = (other.name, e.name), (other.node, e.node)
                    found.append(TwoWriters(e.service, storage[1], *pair, recorded.at, history.end, recorded.seq))
                others[e.task] = e
        else:
            for storage in storages.pop(e.task, ()):
                del writing[storage][e.task]
            for i in still_open.pop(e.task, ()):
                found[i] = found[i]._replace(until=min(found[i].until, recorded.at))
    return [one for one in found if one.length]


def _storages(e: ContainerStarted, local: tuple[str, ...], spec: ServiceSpec | None) -> Iterator[tuple[str, ...]]:
    """What identifies each piece of storage that the container writes to: service, source, node and slot."""
    for source in dict.fromkeys(local):
        if "{{.Task.ID}}" not in source.replace(" ", ""):
            yield e.service, source, e.node, e.name if "{{" in source else ""
    for source in shared_data(spec.task.container) if spec is not None else ():
        if (spec is not None and spec.mode == Replicated(1)) or ".Task.Slot" in source:
            yield e.service, source, "", e.name
