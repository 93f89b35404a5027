"""Determines from a run's faults which nodes can exchange messages, now and since a given time."""

from __future__ import annotations

from swarmsim.api.values import Micros
from swarmsim.trace.events import ALL_PACKETS, FaultStarted
from swarmsim.trace.partitions import CONTROL, Partitions
from swarmsim.trace.recorder import Recorded


class FaultConnectivity:
    """A record of all faults of a run. The caller must report the start, the port and the end of each one."""

    def __init__(self) -> None:
        self._active: dict[str, FaultStarted] = {}
        self._ended: list[tuple[Micros, FaultStarted]] = []
        self.partitions = Partitions()

    def on_fault_started(self, recorded: Recorded) -> None:
        self.partitions.on_event(recorded)
        if not recorded.event.at_once:
            self._active[recorded.event.entry] = recorded.event

    def on_fault_ended(self, recorded: Recorded) -> None:
        self.partitions.on_event(recorded)
        fault = self._active.pop(recorded.event.entry, None)
        if fault is not None:
            self._ended.append((recorded.at, fault))

    def active_since(self, since: Micros) -> list[FaultStarted]:
        """Return the faults that were active at `since` or later."""
        return [*self._active.values(), *(fault for ended, fault in self._ended if ended > since)]

    def is_undisturbed(self, node: str, other: str, since: Micros) -> bool:
        """Return whether no fault has affected either node, or the link between them, since that time."""
        return not any(_affects_link(fault, node, other) for fault in self.active_since(since))

    def was_only_partitioned(self, node: str, since: Micros) -> bool:
        """Return whether the node has at most been partitioned since that time. Other faults can delay messages."""
        faults = [fault for fault in self.active_since(since) if node in (*fault.nodes, *fault.peers)]
        return all(fault.share_ppm == ALL_PACKETS or (fault.off and node not in fault.nodes) for fault in faults)

    def can_receive(self, node: str, peer: str) -> bool:
        """Return whether messages from `peer` reach `node`."""
        is_off = any(fault.off and peer in fault.nodes for fault in self._active.values())
        return not is_off and not self.partitions.now.drops(peer, node, CONTROL)


def _affects_link(fault: FaultStarted, node: str, other: str) -> bool:
    if fault.kind == "duplicate":
        return False  # every message still arrives on time
    if not fault.peers:
        return node in fault.nodes or other in fault.nodes
    affected = (*fault.nodes, *fault.peers)
    return node in affected and other in affected
