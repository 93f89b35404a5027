"""The members of the Raft group, and those that are gone but still count because they left by force or lost a disk.

A manager that leaves with `--force` tells nobody. Its old self stays a member, and counts for the quorum, until it is
demoted or removed, also where its host has joined anew.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection
from typing import NamedTuple

from ..api.states import NodeRole
from ..trace.events import DiskWiped, MembershipChanged, NewClusterForced, NodeLeft, RoleTaken, SwarmReady
from ..trace.recorder import Recorded, Trace
from .step_function import StepFunction


class Membership(NamedTuple):
    """The Raft configuration. A host is listed twice if it joined again and its old identity still counts."""

    members: tuple[str, ...] = ()
    outgoing: tuple[str, ...] = ()  # the old members, while the configuration is a joint one

    def is_quorum(self, names: Collection[str]) -> bool:
        halves = [half for half in (self.members, self.outgoing) if half]
        return bool(halves) and all(2 * len({name for name in half if name in names}) > len(half) for half in halves)


#: The events that can change the configuration.
CHANGES = (SwarmReady, MembershipChanged, NewClusterForced)
Change = SwarmReady | MembershipChanged | NewClusterForced


class LatestMembership:
    """`now` is the latest configuration that any server has applied."""

    def __init__(self) -> None:
        self.now = Membership()
        self._index = 0  # of the log entry that made it

    def apply(self, e: Change) -> tuple[list[str], list[str]]:
        """Returns the members that were removed and those that were added. A new cluster replaces all of them."""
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
    """The latest configuration over time."""
    found, latest = StepFunction(Membership()), LatestMembership()
    for recorded in trace.of(*CHANGES):
        latest.apply(recorded.event)
        found.put(recorded.at, latest.now)
    return found


class Members:
    """Hears of members that come and go; `said` tells of those that are gone and still count."""

    def __init__(self) -> None:
        self._latest = LatestMembership()
        self._there: set[str] = set()  # hosts that are members under their present identity
        self.handlers: dict[type, Callable[[Recorded], None]] = {
            **dict.fromkeys(CHANGES, self._changed),
            NodeLeft: self._left,
            DiskWiped: self._wiped,
            RoleTaken: self._role,
        }

    def _changed(self, recorded: Recorded) -> None:
        _, added = self._latest.apply(recorded.event)
        self._there = self._there.intersection(self._latest.now.members).union(added)

    def _left(self, recorded: Recorded) -> None:
        self._there.discard(recorded.event.node)

    def _wiped(self, recorded: Recorded) -> None:
        if "node" in recorded.event.machines:
            self._left(recorded)

    def _role(self, recorded: Recorded) -> None:
        if recorded.event.role is NodeRole.WORKER:
            self._left(recorded)

    def said(self) -> str:
        """`m3 is gone and still counts: 2 of 3 managers must be up`; "" where none is."""
        names = self._latest.now.members
        gone = [
            f"the old {name}" if name in self._there else name
            for name in dict.fromkeys(names)
            if names.count(name) > (name in self._there)
        ]
        if not gone:
            return ""
        number = len(names)
        are, count = ("is", "counts") if len(gone) == 1 else ("are", "count")
        return f"{' and '.join(gone)} {are} gone and still {count}: {number // 2 + 1} of {number} managers must be up"


def gone_members(trace: Trace, seq: int) -> str:
    """What `Members` says after the event of that number."""
    members = Members()
    for recorded in trace.of(*members.handlers):
        if recorded.seq > seq:
            break
        members.handlers[type(recorded.event)](recorded)
    return members.said()
