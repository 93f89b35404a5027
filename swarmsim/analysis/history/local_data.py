"""Finds the data that was left behind on a node when its task moved to another node.

A local volume or a host path exists on one node only. When the slot's next task runs elsewhere, the engine creates an
empty volume, or mounts a different directory at the same path. Tasks of a global service do not move.

Read-only mounts, tmpfs volumes and the host's own files, such as sockets, /etc, /var/log and /var/lib/docker, are not
data. NFS, CIFS, Ceph and FUSE volumes, and those with a driver other than `local` or `local-persist`, count as shared.
"""

from typing import NamedTuple

from swarmsim.api.values import Micros
from swarmsim.text import join_and
from swarmsim.trace.events import DataMounted, StateRestored
from swarmsim.trace.recorder import Recorded, Trace
from .traffic import service_of


class LeftBehind(NamedTuple):
    """A task named `name` that started on `node`, while its predecessor's data in `sources` is on `old_node`."""

    recorded: Recorded
    name: str
    node: str
    old_node: str
    sources: tuple[str, ...]


class LocalData(NamedTuple):
    """The data that tasks left behind during a run, and the current location of all node-local data."""

    left_behind: list[LeftBehind]
    locations: dict[tuple[str, str], str]  # (task's name, source) -> the node that has it

    def describe_at(self, service: str, at: Micros) -> str:
        """Return a text such as `volume data stayed on w1` if a task that started then left data behind, or ""."""
        own = (data for data in self.left_behind if data.recorded.at == at and service_of(data.name) == service)
        return next((f"{join_and(data.sources)} stayed on {data.old_node}" for data in own), "")


def read_data(trace: Trace) -> LocalData:
    locations: dict[tuple[str, str], str] = {}
    left_behind = []
    for restored in trace.of(StateRestored):
        locations.update(((name, source), node) for name, node, sources in restored.event.data for source in sources)
    for recorded in trace.of(DataMounted):
        e = recorded.event
        previous_nodes = {source: locations.get((e.name, source), e.node) for source in e.sources}
        for node in dict.fromkeys(previous_nodes.values()):
            if node != e.node:
                sources = tuple(source for source, place in previous_nodes.items() if place == node)
                left_behind.append(LeftBehind(recorded, e.name, e.node, node, sources))
        locations.update(((e.name, source), e.node) for source in e.sources)
    return LocalData(left_behind, locations)
