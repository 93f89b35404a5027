"""Determines from a run's faults which nodes can exchange messages, now and since a given time."""

from __future__ import annotations

from ..api.values import Micros
from ..faults import BY_VERB
from ..trace.events import FaultStarted
from ..trace.recorder import Recorded

CUT = "partition"


class Contact:
    """A record of all faults of a run. The caller must report the start and the end of each one."""

    def __init__(self) -> None:
        self._open: dict[str, FaultStarted] = {}
        self._over: list[tuple[Micros, FaultStarted]] = []

    def begins(self, recorded: Recorded) -> None:
        if not recorded.event.at_once:
            self._open[recorded.event.entry] = recorded.event

    def ends(self, recorded: Recorded) -> None:
        fault = self._open.pop(recorded.event.entry, None)
        if fault is not None:
            self._over.append((recorded.at, fault))

    def since(self, since: Micros) -> list[FaultStarted]:
        """Return the faults that were active at `since` or later."""
        return [*self._open.values(), *(fault for ended, fault in self._over if ended > since)]

    def is_calm(self, node: str, other: str, since: Micros) -> bool:
        """Return whether no fault has affected either node, or the link between them, since that time."""
        return not any(_lies_between(fault, node, other) for fault in self.since(since))

    def is_clean(self, node: str, since: Micros) -> bool:
        """Return whether the node has at most been partitioned since that time. Other faults can delay messages."""
        faults = [fault for fault in self.since(since) if node in (*fault.nodes, *fault.peers)]
        return all(fault.kind == CUT or (fault.off and node not in fault.nodes) for fault in faults)

    def has_delayed(self, since: Micros) -> bool:
        """Return whether work that a fault has delayed since that time may still be in flight."""
        return any(BY_VERB[fault.kind].delays_work for fault in self.since(since))

    def hears(self, node: str, peer: str) -> bool:
        """Return whether messages from `peer` reach `node`."""
        return not any(_silences(fault, node, peer) for fault in self._open.values())


def _lies_between(fault: FaultStarted, node: str, other: str) -> bool:
    if not fault.peers:
        return node in fault.nodes or other in fault.nodes
    affected = (*fault.nodes, *fault.peers)
    return node in affected and other in affected


def _silences(fault: FaultStarted, node: str, peer: str) -> bool:
    if fault.kind != CUT:
        return bool(fault.off) and peer in fault.nodes
    inwards = node in fault.nodes and peer in fault.peers and fault.detail in ("", "in only")
    outwards = peer in fault.nodes and node in fault.peers and fault.detail in ("", "out only")
    return inwards or outwards  # a partition with a port in its `detail` lets other traffic pass


__all__ = ["Contact"]
