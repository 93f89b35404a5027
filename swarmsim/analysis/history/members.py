"""Tracks the members of the Raft group, including those that are gone but still count for the quorum.

A manager that leaves with `--force`, or loses its disk, does not notify the others. Its old identity stays a member
until it is demoted or removed, even if its host has joined again.
"""

from collections import Counter
from collections.abc import Callable, Collection
from typing import NamedTuple

from swarmsim.api.states import NodeRole
from swarmsim.trace.events import DiskWiped, MembershipChanged, NewClusterForced, NodeLeft, RoleTaken, SwarmReady
from swarmsim.trace.recorder import Recorded, Trace
from .step_function import StepFunction


def quorum_size(member_count: int) -> int:
    """Return the smallest majority of that many members."""
    return member_count // 2 + 1


class Membership(NamedTuple):
    """The Raft configuration. A host is listed twice if it joined again and its old identity still counts."""

    members: tuple[str, ...] = ()
    outgoing: tuple[str, ...] = ()  # the old members, while the configuration is a joint one

    def is_quorum(self, names: Collection[str]) -> bool:
        halves = [half for half in (self.members, self.outgoing) if half]
        return bool(halves) and all(len(set(half).intersection(names)) >= quorum_size(len(half)) for half in halves)


#: The events that can change the configuration.
CONFIGURATION_EVENTS = (SwarmReady, MembershipChanged, NewClusterForced)
ConfigurationEvent = SwarmReady | MembershipChanged | NewClusterForced


class LatestMembership:
    """A tracker of the latest configuration that any server has applied, which is available as `now`."""

    def __init__(self) -> None:
        self.now = Membership()
        self._index = 0  # the index of the log entry that holds this configuration

    def apply(self, e: ConfigurationEvent) -> tuple[list[str], list[str]]:
        """Apply a change, and return the removed and the added members. A new cluster replaces all members."""
        before = self.now.members
        if not isinstance(e, MembershipChanged):
            self._index = 0  # the new cluster may start from a shorter log
            self.now = Membership(e.managers if isinstance(e, SwarmReady) else (e.node,))
            return list(before), list(self.now.members)
        if e.index <= self._index:
            return [], []  # another server has applied this change already
        self._index, self.now = e.index, Membership(e.members, e.outgoing)
        old, new = Counter(before), Counter(e.members)
        return list((old - new).elements()), list((new - old).elements())


def read_membership(trace: Trace) -> StepFunction[Membership]:
    """Return the latest applied configuration over time."""
    membership = StepFunction(Membership())
    latest = LatestMembership()
    for recorded in trace.of(*CONFIGURATION_EVENTS):
        latest.apply(recorded.event)
        membership.put(recorded.at, latest.now)
    return membership


class GoneMembers:
    """A tracker of the members that are gone but still count for the quorum. `describe` reports them."""

    def __init__(self) -> None:
        self._latest = LatestMembership()
        self._present: set[str] = set()  # hosts that are members under their present identity
        self.handlers: dict[type, Callable[[Recorded], None]] = {
            **dict.fromkeys(CONFIGURATION_EVENTS, self._on_configuration_changed),
            NodeLeft: self._on_node_left,
            DiskWiped: self._on_disk_wiped,
            RoleTaken: self._on_role_taken,
        }

    def _on_configuration_changed(self, recorded: Recorded) -> None:
        _, added = self._latest.apply(recorded.event)
        self._present = self._present.intersection(self._latest.now.members).union(added)

    def _on_node_left(self, recorded: Recorded) -> None:
        self._present.discard(recorded.event.node)

    def _on_disk_wiped(self, recorded: Recorded) -> None:
        if "node" in recorded.event.machines:
            self._on_node_left(recorded)

    def _on_role_taken(self, recorded: Recorded) -> None:
        if recorded.event.role is NodeRole.WORKER:
            self._on_node_left(recorded)

    def describe(self) -> str:
        """Return a text such as `m3 is gone and still counts: 2 of 3 managers must be up`, or "" if none is gone."""
        names = self._latest.now.members
        gone = []
        for name in dict.fromkeys(names):
            if name not in self._present:
                gone.append(name)
            elif names.count(name) > 1:  # the host has joined again
                gone.append(f"the old {name}")
        if not gone:
            return ""
        number = len(names)
        # The verbs of the sentence.
        are, count = ("is", "counts") if len(gone) == 1 else ("are", "count")
        needed = f"{quorum_size(number)} of {number} managers must be up"
        return f"{' and '.join(gone)} {are} gone and still {count}: {needed}"


def gone_members(trace: Trace, seq: int) -> str:
    """Describe the members that are gone but still count for the quorum, as of the event `seq`."""
    members = GoneMembers()
    for recorded in trace.of(*members.handlers):
        if recorded.seq > seq:
            break
        members.handlers[type(recorded.event)](recorded)
    return members.describe()
