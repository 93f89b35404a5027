"""Who can hear whom in a run, as far as its faults tell."""

from __future__ import annotations

from ..api.values import Micros
from ..faults import BY_VERB
from ..trace.events import FaultStarted
from ..trace.recorder import Recorded

CUT = "partition"


class Contact:
    """Told of all faults as they begin and end."""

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

    def since(self, moment: Micros) -> list[FaultStarted]:
        """All that were under way then or later."""
        return [*self._open.values(), *(fault for ended, fault in self._over if ended > moment)]

    def is_calm(self, one: str, other: str, moment: Micros) -> bool:
        """Has nothing befallen either since then, nor what lies between them?"""
        return not any(_lies_between(fault, one, other) for fault in self.since(moment))

    def is_clean(self, node: str, moment: Micros) -> bool:
        """Has it only been cut off since then? What else holds messages up may let them arrive much later."""
        faults = [fault for fault in self.since(moment) if node in (*fault.nodes, *fault.peers)]
        return all(fault.kind == CUT or (fault.off and node not in fault.nodes) for fault in faults)

    def has_delayed(self, moment: Micros) -> bool:
        """May something that was held up since then still be on its way?"""
        return any(BY_VERB[fault.kind].delays_work for fault in self.since(moment))

    def hears(self, node: str, peer: str) -> bool:
        """Does what `peer` sends arrive?"""
        return not any(_silences(fault, node, peer) for fault in self._open.values())


def _lies_between(fault: FaultStarted, one: str, other: str) -> bool:
    if not fault.peers:
        return one in fault.nodes or other in fault.nodes
    concerned = (*fault.nodes, *fault.peers)
    return one in concerned and other in concerned


def _silences(fault: FaultStarted, node: str, peer: str) -> bool:
    if fault.kind != CUT:
        return bool(fault.off) and peer in fault.nodes
    inwards = node in fault.nodes and peer in fault.peers and fault.detail in ("", "in only")
    outwards = peer in fault.nodes and node in fault.peers and fault.detail in ("", "out only")
    return inwards or outwards  # with a port in its detail it lets all else pass


__all__ = ["Contact"]
