"""Members of the Raft group that are gone for good and still count: whoever left by force, or lost its disk.

A manager that leaves with `--force` tells nobody. Its old self stays a member, and counts for the quorum, until it is
demoted or removed, also where its host has joined anew.
"""

from __future__ import annotations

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


def read_membership(trace: Trace) -> StepFunction[Membership]:
    """The latest configuration that any server has applied, over time."""
    found, index = StepFunction(Membership()), 0
    for recorded in trace.of(SwarmReady, MembershipChanged, NewClusterForced):
        e = recorded.event
        if type(e) is SwarmReady:
            found.put(recorded.at, Membership(e.managers))
        elif type(e) is NewClusterForced:
            index = 0  # the new cluster may start from a shorter log
            found.put(recorded.at, Membership((e.node,)))
        elif e.index > index:
            index = e.index
            found.put(recorded.at, Membership(e.members, e.outgoing))
    return found


class Members:
    """Hears of members that come and go; `said` tells of those that are gone and still count."""

    def __init__(self) -> None:
        self._names: tuple[str, ...] = ()  # a host's more than once, where its old selves still count
        self._index = 0  # of the latest change of members
        self._there: dict[str, None] = {}  # hosts that are, as they are now, members
        self.handlers: dict[type, Callable[[Recorded], None]] = {
            SwarmReady: self._ready,
            MembershipChanged: self._changed,
            NodeLeft: self._left,
            DiskWiped: self._wiped,
            RoleTaken: self._role,
        }

    def _ready(self, recorded: Recorded) -> None:
        self._names = recorded.event.managers
        self._there = dict.fromkeys(self._names)

    def _changed(self, recorded: Recorded) -> None:
        e: MembershipChanged = recorded.event
        if e.index <= self._index:
            return  # another member applies what is known
        self._index, before, self._names = e.index, self._names, e.members
        for name in dict.fromkeys((*before, *e.members)):
            if e.members.count(name) > before.count(name):
                self._there[name] = None
            elif name not in e.members:
                self._there.pop(name, None)

    def _left(self, recorded: Recorded) -> None:
        self._there.pop(recorded.event.node, None)

    def _wiped(self, recorded: Recorded) -> None:
        if "node" in recorded.event.machines:
            self._left(recorded)

    def _role(self, recorded: Recorded) -> None:
        if recorded.event.role is NodeRole.WORKER:
            self._left(recorded)

    def said(self) -> str:
        """`m3 is gone and still counts: 2 of 3 managers must be up`; "" where none is."""
        gone = [
            f"the old {name}" if name in self._there else name
            for name in dict.fromkeys(self._names)
            if self._names.count(name) > (name in self._there)
        ]
        if not gone:
            return ""
        number = len(self._names)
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
