"""Computes a node's `role`, `term`, `gossip` and `caught_up` over time, also during a run.

Each value is a word of the scenario language, or else words that say why none of them applies. A node is *in the swarm*
while the managers store it, and it has neither left nor lost its swarm state. A frozen node is not *running*.
"""

from collections import defaultdict
from collections.abc import Collection
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from swarmsim.api.states import NodeRole, NodeState
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.recorder import Recorded
from .leaderless import stalls_by_node
from .nodes import Handler, NodeHistory, RaftRole
from .step_function import FOREVER, Period, StepFunction, joint_spans, period_at

if TYPE_CHECKING:
    from . import History

#: The time that a manager has to apply a committed entry.
MAX_LAG: Micros = 1_000_000
OUTSIDE, CAUGHT_UP, NOT_RUNNING, BEHIND = "not in the swarm", "caught up", "not running as a Raft member", "behind"
ALIVE, SUSPECT, DEAD, UNHEARD = "alive", "suspect", "dead", "unknown"
_freezes = partial(stalls_by_node, with_disks=False)


class Term(int):
    """A Raft term. Unlike a count, it has no worst value."""

    def __str__(self) -> str:
        return f"in term {int(self)}"


class Question(NamedTuple):
    """What a condition asks about a node in gossip."""

    seen_by: Collection[str] | None = None  # the observers, if not all count
    is_about_suspicion: bool = False  # otherwise, a suspected node is alive


_ANY_QUESTION = Question()


class NodeViews:
    """What each node itself knows: its certificate, its gossip peers, and how much of the Raft log it has applied."""

    def __init__(self, history: History) -> None:
        self._history = history
        self.applied: dict[str, StepFunction[int]] = defaultdict(lambda: StepFunction(0))
        self.committed = StepFunction(0)  # the highest index that any manager has applied
        self._own_role: dict[str, StepFunction[NodeRole | None]] = defaultdict(lambda: StepFunction(None))
        #: The seq with which each node's gossip started, or None while it is off. It is 0 in a pre-formed cluster.
        self._gossip_start: dict[str, StepFunction[int | None]] = defaultdict(lambda: StepFunction(None))
        #: By peer and then by observer: the last `PeersListed` that named the peer.
        self._listings: dict[str, dict[str, StepFunction[Recorded | None]]] = defaultdict(dict)
        self._suspicions: dict[str, dict[str, StepFunction[Recorded | None]]] = defaultdict(dict)  # likewise
        self._preformed: set[str] = set()  # the nodes that know each other at 0 s
        self.handlers: dict[type, Handler] = {
            events.SwarmReady: self._on_swarm_ready,
            events.RoleTaken: lambda r: self._own_role[r.event.node].put(r.at, r.event.role),
            events.NodeLeft: lambda r: self._own_role[r.event.node].put(r.at, None),
            events.DiskWiped: self._on_disk_wiped,
            events.HostCrashed: lambda r: self._gossip_start[r.event.node].put(r.at, None),
            events.GossipStarted: lambda r: self._gossip_start[r.event.node].put(r.at, r.seq),
            events.PeersListed: self._on_peers_listed,
            events.SuspicionListed: self._on_suspicion_listed,
            events.RaftRestarted: self._on_raft_restarted,
            events.SnapshotInstalled: lambda r: self._apply(r, r.event.index),
            events.EntriesApplied: lambda r: self._apply(r, r.event.first + len(r.event.terms) - 1),
            events.NewClusterForced: lambda r: self.committed.put(r.at, 0),  # its log may be shorter
        }

    def _on_swarm_ready(self, recorded: Recorded) -> None:
        for role, names in ((NodeRole.MANAGER, recorded.event.managers), (NodeRole.WORKER, recorded.event.workers)):
            self._preformed.update(names)
            for name in names:
                self._own_role[name].put(0, role)
                self._gossip_start[name].put(0, 0)

    def _on_disk_wiped(self, recorded: Recorded) -> None:
        if "node" in recorded.event.machines:
            self._own_role[recorded.event.node].put(recorded.at, None)

    def _on_peers_listed(self, recorded: Recorded) -> None:
        for peer in recorded.event.peers:
            self._listings[peer].setdefault(recorded.event.node, StepFunction(None)).put(recorded.at, recorded)

    def _on_suspicion_listed(self, recorded: Recorded) -> None:
        by_observer = self._suspicions[recorded.event.peer]
        by_observer.setdefault(recorded.event.node, StepFunction(None)).put(recorded.at, recorded)

    def _on_raft_restarted(self, recorded: Recorded) -> None:
        self._own_role[recorded.event.node].put(recorded.at, NodeRole.MANAGER)  # a founder has no `RoleTaken`
        self._apply(recorded, recorded.event.commit)

    def _apply(self, recorded: Recorded, index: int) -> None:
        self.applied[recorded.event.node].put(recorded.at, index)
        self.committed.put(recorded.at, max(index, self.committed.now))

    def _is_in_swarm(self, node: NodeHistory, at: Micros) -> bool:
        return node.state.at(at) is not None and self._own_role[node.name].at(at) is not None

    def _is_frozen(self, node: NodeHistory, at: Micros) -> bool:
        return period_at(self._history.derived(_freezes).get(node.name, []), at) is not None

    def _times(self, *inputs: StepFunction[Any], lag: Micros = 0) -> list[Micros]:
        """Return when an input changes or a freeze begins or ends, and the times `lag` later."""
        times = {at for periods in self._history.derived(_freezes).values() for period in periods for at in period}
        times.update(*(each.times for each in inputs))
        return sorted(at for at in times | {at + lag for at in times} if at <= self._history.end)

    def role(self, node: NodeHistory) -> StepFunction[str]:
        """Return the role that has taken effect.

        A promotion has taken effect once the node takes part in Raft. A demotion has once the node is out of the Raft
        group and has a worker's certificate. A node that is off or DOWN cannot fetch one, and need not.
        """
        own, stored = self._own_role[node.name], StepFunction(NodeRole.WORKER)
        for write in node.events:
            stored.put(write.at, write.event.role)
        steps = StepFunction(OUTSIDE)
        for at in self._times(own, stored, node.state, node.on, node.member, node.has_manager_status):
            is_away = not node.on.at(at) or node.state.at(at) is NodeState.DOWN
            if not self._is_in_swarm(node, at):
                steps.put(at, OUTSIDE)
            elif node.has_manager_status.at(at) and (node.member.at(at) or steps.now == "manager"):
                steps.put(at, "manager")
            elif stored.at(at) is NodeRole.WORKER and (own.at(at) is NodeRole.WORKER or is_away):
                steps.put(at, "worker")
            elif steps.now != "worker":
                steps.put(at, "between roles")
        return steps

    def raft_role(self, node: NodeHistory) -> StepFunction[str]:
        steps = StepFunction(str(node.role.at(-1)) or NOT_RUNNING)
        for at, _, role in node.role.spans(0, FOREVER):
            steps.put(at, str(role) or NOT_RUNNING)
        return steps

    def term(self, node: NodeHistory) -> StepFunction[Term | str]:
        steps: StepFunction[Term | str] = StepFunction(Term(node.term.at(0)) if node.role.at(-1) else NOT_RUNNING)
        for at, _, (role, term) in joint_spans(0, FOREVER, node.role, node.term):
            steps.put(at, Term(term) if role else NOT_RUNNING)
        return steps

    def beliefs(self, name: str, at: Micros, question: Question = _ANY_QUESTION) -> dict[str, str]:
        """Return what each other running node of the swarm believes."""
        beliefs = {}
        for observer, node in self._history.nodes.by_name.items():
            if question.seen_by is not None and observer not in question.seen_by:
                continue
            start = self._gossip_start[observer].at(at)
            if observer == name or start is None or not self._is_in_swarm(node, at) or self._is_frozen(node, at):
                continue
            listings = self._listings[name].get(observer)
            last = listings.at(at) if listings else None
            suspicions = self._suspicions[name].get(observer) if question.is_about_suspicion else None
            if suspicions and (doubt := suspicions.at(at)) and doubt.seq > start and doubt.event.is_suspected:
                beliefs[observer] = SUSPECT
            elif last is not None and last.seq > start:
                beliefs[observer] = ALIVE if last.event.is_alive else DEAD
            else:
                beliefs[observer] = ALIVE if start == 0 and name in self._preformed else UNHEARD
        return beliefs

    def gossip_at(self, node: NodeHistory, at: Micros, question: Question = _ANY_QUESTION) -> str:
        """Return the common belief. A restarted node never hears of a dead one, so it agrees that that one is dead."""
        if not self._is_in_swarm(node, at):
            return OUTSIDE
        beliefs = set(self.beliefs(node.name, at, question).values())
        if SUSPECT in beliefs:
            return SUSPECT
        if not beliefs or (beliefs == {UNHEARD} and node.on.at(at)):
            return f"not known to any other running {'node' if question.seen_by is None else 'observer'}"
        if ALIVE not in beliefs:
            return DEAD
        return ALIVE if beliefs == {ALIVE} else "alive for only some nodes"

    def gossip(self, node: NodeHistory, question: Question = _ANY_QUESTION) -> StepFunction[str]:
        steps = StepFunction(OUTSIDE)
        for at in self._gossip_times(node):
            steps.put(at, self.gossip_at(node, at, question))
        return steps

    def observers(self, node: NodeHistory, period: Period, question: Question) -> set[str]:
        """Return the nodes whose beliefs decided `gossip` in the period. While some suspect the node, only those do."""
        observers: set[str] = set()
        for at in (period.since, *(at for at in self._gossip_times(node) if period.since < at < period.until)):
            beliefs = self.beliefs(node.name, at, question)
            observers.update([name for name, belief in beliefs.items() if belief == SUSPECT] or beliefs)
        return observers

    def _gossip_times(self, node: NodeHistory) -> list[Micros]:
        inputs: list[StepFunction[Any]] = [node.on, *self._listings[node.name].values()]
        inputs += self._suspicions[node.name].values()
        for name, other in self._history.nodes.by_name.items():
            inputs += [other.state, self._own_role[name], self._gossip_start[name]]
        return self._times(*inputs)

    def due_index(self, at: Micros) -> int:
        """Return the index that a manager must have applied. The entries from before the run are due at once."""
        return min(self.committed.at(at - MAX_LAG), self.committed.at(at))

    def progress_at(self, node: NodeHistory, at: Micros) -> str:
        if not node.has_manager_status.at(at) and not self._history.is_raft_only:
            return "not listed as a manager"
        if node.role.at(at) is RaftRole.NONE or self._is_frozen(node, at):
            return NOT_RUNNING
        return CAUGHT_UP if self.applied[node.name].at(at) >= self.due_index(at) else BEHIND

    def progress(self, node: NodeHistory) -> StepFunction[str]:
        steps = StepFunction(NOT_RUNNING)
        for at in self._times(node.has_manager_status, node.role, self.applied[node.name], self.committed, lag=MAX_LAG):
            steps.put(at, self.progress_at(node, at))
        return steps
