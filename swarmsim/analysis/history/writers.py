"""Finds containers of one service that could write to the same volume concurrently, which can corrupt a database.

A local volume or a host path is the same storage only on the same node. A shared volume (NFS, a volume plugin) is the
same everywhere, but is checked only if the service should have a single writer on it. Replicas that all mount one
shared volume are assumed to be designed for that.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.api.mounts import shared_data
from swarmsim.api.specs import ContainerSpec
from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerExited, ContainerStarted, DataMounted
from swarmsim.trace.recorder import Recorded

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


#: A volume or path, the node that has it or "" if it is shared, and whatever else tells its copies apart.
Storage = tuple[str, ...]


def two_writers(history: History, containers: Mapping[str, ContainerSpec]) -> list[TwoWriters]:
    """Return the overlaps within each service. Shared volumes are read from the specs of the tasks' containers."""
    local = {recorded.event.task: recorded.event.sources for recorded in history.trace.of(DataMounted)}

    def storages(start: Recorded[ContainerStarted]) -> Iterator[Storage]:
        e = start.event
        # A source can be a template. With `{{.Task.ID}}` each task has its own storage, and with any other, each slot.
        for source in local.get(e.task, ()):
            if "{{.Task.ID}}" not in source.replace(" ", ""):
                yield source, e.node, e.service, e.name if "{{" in source else ""
        for source in shared_data(containers[e.task]) if e.task in containers else ():
            service = history.services.by_name[e.service]
            if (service.mode, service.desired.at(start.at)) == ("replicated", 1) or ".Task.Slot" in source:
                yield source, "", e.service, e.name

    return overlaps_on(history, storages)


def overlaps_on(
    history: History, storages_of: Callable[[Recorded[ContainerStarted]], Iterable[Storage]]
) -> list[TwoWriters]:
    """Return the periods in which two containers had the same storage, in order."""
    writing: dict[Storage, dict[str, ContainerStarted]] = {}  # the running containers, by task
    storages: dict[str, list[Storage]] = {}  # by task
    overlaps: list[TwoWriters] = []
    still_open: dict[str, list[int]] = {}  # task -> indexes of its overlaps
    for recorded in history.trace.of(ContainerStarted, ContainerExited):
        e = recorded.event
        if type(e) is ContainerExited:
            for storage in storages.pop(e.task, ()):
                del writing[storage][e.task]
            for i in still_open.pop(e.task, ()):
                overlaps[i] = overlaps[i]._replace(until=min(overlaps[i].until, recorded.at))
            continue
        storages[e.task] = list(dict.fromkeys(storages_of(recorded)))
        for storage in storages[e.task]:
            if others := writing.setdefault(storage, {}):
                # Pair it with the writer in its own slot if there is one, or else with the oldest writer.
                in_same_slot = (writer for writer in others.values() if writer.name == e.name)
                other = next(in_same_slot, next(iter(others.values())))
                for task in (other.task, e.task):
                    still_open.setdefault(task, []).append(len(overlaps))
                names, nodes = (other.name, e.name), (other.node, e.node)
                overlaps.append(TwoWriters(e.service, storage[0], names, nodes, recorded.at, history.end, recorded.seq))
            others[e.task] = e
    return [overlap for overlap in overlaps if overlap.length]
