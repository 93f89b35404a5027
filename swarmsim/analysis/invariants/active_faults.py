"""Answers whether the swarm was undisturbed. Each invariant states only what disturbs it, and how long it waits."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from enum import IntFlag, auto
from typing import NamedTuple

from swarmsim.api.states import NodeRole
from swarmsim.api.values import Micros
from swarmsim.scenario.faults import BY_VERB as FAULTS_BY_VERB
from swarmsim.scenario.steps import BY_VERB as STEPS_BY_VERB
from swarmsim.trace import events
from swarmsim.trace.disturbs import Effect
from swarmsim.trace.partitions import CONTROL, Partitions
from swarmsim.trace.recorder import Recorded
from ..checks.verdict import Handlers
from .time_limits import MAX_MESSAGE_DELAY

#: The time of a disturbance that has not happened.
NEVER: Micros = -(10**15)
#: Stands for the nodes of a disturbance that affects the whole swarm.
_ALL = "*"


class Disturbance(IntFlag):
    """The kinds of disturbance. Those that begin with "while" last for some time."""

    FAULT = auto()  # while a fault is active, unless it turns nodes off
    NODE_OFF = auto()  # while a fault keeps a node off
    SLOW_WORK = auto()  # while a fault makes messages or writes take longer
    HELD_MESSAGES = auto()  # while a fault holds messages back, and until the last of them can have arrived
    WRONG_CLOCK = auto()  # while a node's clock is wrong
    NODE_FAULT = auto()  # a fault of nodes or links starts, or any fault ends
    TASK_FAULT = auto()  # a fault of containers starts
    STEP = auto()  # an operator sends a command
    ANSWER = auto()  # the operator gets the answer
    COMPONENT_COMMAND = auto()  # a user's orchestrator changes a service or a node
    CAMPAIGN = auto()  # a manager asks for votes
    LEADER_CHANGE = auto()  # a manager wins an election, or stops leading
    NEW_LEADER = auto()  # the winner starts its orchestrators
    MEMBER_CHANGE = auto()  # a node stops or changes its role, which may cost the leader its quorum
    FORCED_CLUSTER = auto()  # a manager forces a new cluster
    RECONNECTION = auto()  # a node starts its engine or backs off; this counts until the wait is over
    REGISTRATION = auto()  # a host starts, or its agent opens a session
    NODE_STATE = auto()  # a node joins, or becomes READY, UNKNOWN or DOWN

    ANY_FAULT = FAULT | NODE_FAULT | TASK_FAULT
    COMMAND = STEP | ANSWER | COMPONENT_COMMAND
    #: After any of these the leader may be unable to write.
    ELECTION = CAMPAIGN | LEADER_CHANGE | NEW_LEADER | MEMBER_CHANGE | FORCED_CLUSTER
    #: After any of these the leader's timing is unreliable for the rest of the run.
    UNTIMED = SLOW_WORK | HELD_MESSAGES | FORCED_CLUSTER


#: The events that disturb the whole swarm for a moment.
_KINDS_BY_EVENT = {
    events.StepAnswered: Disturbance.ANSWER,
    events.ComponentCommand: Disturbance.COMPONENT_COMMAND,
    events.BecameCandidate: Disturbance.CAMPAIGN,
    events.BecameLeader: Disturbance.LEADER_CHANGE,
    events.LeadershipEnded: Disturbance.LEADER_CHANGE,
    events.LeadershipGained: Disturbance.NEW_LEADER,
    events.MembershipChanged: Disturbance.MEMBER_CHANGE,
    events.NodeStopped: Disturbance.MEMBER_CHANGE,
    events.NewClusterForced: Disturbance.FORCED_CLUSTER,
    events.NodeRegistered: Disturbance.REGISTRATION,
}


class LastingFault(NamedTuple):
    event: events.FaultStarted
    kinds: int


class ActiveFaults:
    """The disturbances so far. The monitors get each event first, so they see the state before that event."""

    def __init__(self) -> None:
        self.off_nodes: dict[str, Micros] = {}  # node that is off or has left the swarm -> since when
        #: Functions that are called with the time after a fault has started, changed or ended.
        self.after_fault: list[Callable[[Micros], None]] = []
        self._partitions = Partitions()
        self._left_swarm: set[str] = set()
        self._nodes: dict[str, events.NodeChanged] = {}
        # Kinds are stored as plain integers, because operations on flags are slow.
        self._lasting: dict[str, LastingFault] = {}  # the active faults, by entry
        self._ended: list[tuple[Micros, events.FaultStarted]] = []  # the former ones, each with the time of its end
        self._latest: defaultdict[str, dict[int, Micros]] = defaultdict(dict)  # by node ("" for any) and kinds
        self._answers: dict[tuple[int, str], Micros] = {}  # the results of `last` since the latest disturbance
        self.handlers: Handlers = {
            **dict.fromkeys(_KINDS_BY_EVENT, lambda r: self._note(_KINDS_BY_EVENT[type(r.event)], r.at)),
            events.FaultStarted: self._on_fault_started,
            events.FaultEnded: self._on_fault_ended,
            events.PortBlocked: self._on_fault_changed,
            events.OldAddressUsed: self._on_fault_changed,
            events.StepSent: self._on_step_sent,
            events.NodeChanged: self._on_node_changed,
            events.HostCrashed: self._on_host_crashed,
            events.HostStarted: self._on_host_started,
            events.NodeLeft: self._on_node_left,
            events.RoleTaken: self._on_role_taken,
            events.ManagerStopped: self._on_manager_stopped,
            events.EngineStarting: lambda r: self._note(Disturbance.RECONNECTION, r.at + r.event.takes, [r.event.node]),
            events.ConnectionDelayed: self._on_connection_delayed,
        }

    @property
    def has_active_fault(self) -> bool:
        """Whether a fault is active, other than nodes being off."""
        return self.quiet_since(Disturbance.FAULT) is None

    def last(self, kinds: Disturbance, node: str = "") -> Micros:
        """Return the latest start or end of such a disturbance of the node, or of any node. The default is `NEVER`."""
        if (kinds, node) not in self._answers:
            noted = (*self._latest[node].items(), *self._latest[_ALL].items())
            self._answers[kinds, node] = max((at for kind, at in noted if kind & int(kinds)), default=NEVER)
        return self._answers[kinds, node]

    def quiet_since(self, kinds: Disturbance, node: str = "") -> Micros | None:
        """Like `last`, but return None while such a disturbance lasts on any node."""
        if self._lasting and any(fault.kinds & int(kinds) for fault in self._lasting.values()):
            return None
        return self.last(kinds, node)

    def is_quiet(self, kinds: Disturbance, since: Micros = NEVER, node: str = "") -> bool:
        """Return whether there has been no such disturbance after that time, which by default means none at all."""
        quiet_since = self.quiet_since(kinds, node)
        return quiet_since is not None and quiet_since <= since

    def is_link_undisturbed(self, node: str, other: str, since: Micros) -> bool:
        """Return whether no fault has affected either node, or the link between them, since that time."""
        return not any(_affects_link(fault, node, other) for fault in self._active_since(since))

    def was_only_partitioned(self, node: str, since: Micros) -> bool:
        """Return whether the node has at most been partitioned since that time. Other faults can delay messages."""
        faults = [fault for fault in self._active_since(since) if node in (*fault.nodes, *fault.peers)]
        return all(fault.share_ppm == events.ALL_PACKETS or (fault.off and node not in fault.nodes) for fault in faults)

    def can_receive(self, node: str, peer: str) -> bool:
        """Return whether the active faults let messages from `peer` reach `node`."""
        is_off = any(fault.event.off and peer in fault.event.nodes for fault in self._lasting.values())
        return not is_off and not self._partitions.now.drops(peer, node, CONTROL)

    def _active_since(self, since: Micros) -> list[events.FaultStarted]:
        active = [fault.event for fault in self._lasting.values()]
        return active + [fault for ended_at, fault in self._ended if ended_at > since]

    def _note(self, kinds: int, at: Micros, nodes: Sequence[str] = (_ALL,)) -> None:
        self._answers.clear()
        for node in ("", *nodes):
            self._latest[node][int(kinds)] = max(at, self._latest[node].get(kinds, NEVER))

    def _on_fault_started(self, recorded: Recorded) -> None:
        e: events.FaultStarted = recorded.event
        fault = FAULTS_BY_VERB[e.kind]
        kinds = Disturbance(0)
        if fault.delays_work:
            kinds |= Disturbance.SLOW_WORK
        if fault.holds_messages:
            kinds |= Disturbance.HELD_MESSAGES
        if e.effect is Effect.SKEWS_CLOCK:
            kinds |= Disturbance.WRONG_CLOCK
        if not e.at_once:
            kinds |= Disturbance.NODE_OFF if e.off else Disturbance.FAULT
            self._lasting[e.entry] = LastingFault(e, int(kinds))
        kinds |= Disturbance.TASK_FAULT if e.tasks else Disturbance.NODE_FAULT
        # If a manager goes off, any worker may have been connected through it.
        stops_manager = e.off and any(n.role is NodeRole.MANAGER and n.node in e.nodes for n in self._nodes.values())
        self._note(kinds, recorded.at, [_ALL] if stops_manager else [*e.nodes, *e.peers])
        self._on_fault_changed(recorded)

    def _on_fault_ended(self, recorded: Recorded) -> None:
        e: events.FaultEnded = recorded.event
        kinds = 0
        if fault := self._lasting.pop(e.entry, None):
            kinds = fault.kinds
            self._ended.append((recorded.at, fault.event))
            if e.remaining:
                self._lasting[e.entry] = LastingFault(fault.event._replace(nodes=e.remaining), kinds)
        self._note(kinds | Disturbance.NODE_FAULT, recorded.at, e.nodes if e.off else [_ALL])
        if kinds & Disturbance.HELD_MESSAGES:
            self._note(Disturbance.HELD_MESSAGES, recorded.at + MAX_MESSAGE_DELAY)
        self._on_fault_changed(recorded)

    def _on_fault_changed(self, recorded: Recorded) -> None:
        self._partitions.on_event(recorded)
        for listener in self.after_fault:
            listener(recorded.at)

    def _on_step_sent(self, recorded: Recorded) -> None:
        e: events.StepSent = recorded.event
        affects_all = STEPS_BY_VERB[e.verb].selector_fields[e.verb] == "cluster"
        self._note(Disturbance.STEP, recorded.at, [_ALL] if affects_all else e.nodes)

    def _on_node_changed(self, recorded: Recorded) -> None:
        e: events.NodeChanged = recorded.event
        if e.id not in self._nodes or self._nodes[e.id].state is not e.state:
            self._note(Disturbance.NODE_STATE, recorded.at, [e.id])
        self._nodes[e.id] = e

    def _on_host_crashed(self, recorded: Recorded) -> None:
        self._note(Disturbance.MEMBER_CHANGE, recorded.at)
        self.off_nodes.setdefault(recorded.event.node, recorded.at)

    def _on_host_started(self, recorded: Recorded) -> None:
        self._note(Disturbance.REGISTRATION, recorded.at)
        if recorded.event.node not in self._left_swarm:
            self.off_nodes.pop(recorded.event.node, None)

    def _on_node_left(self, recorded: Recorded) -> None:
        self._on_host_crashed(recorded)
        self._left_swarm.add(recorded.event.node)

    def _on_role_taken(self, recorded: Recorded) -> None:
        self._note(Disturbance.MEMBER_CHANGE, recorded.at)
        self._left_swarm.discard(recorded.event.node)
        self.off_nodes.pop(recorded.event.node, None)

    def _on_manager_stopped(self, recorded: Recorded) -> None:
        self._note(Disturbance.MEMBER_CHANGE, recorded.at)
        if recorded.event.with_node:  # its agent stops too, which happens when a manager cannot start
            self._note(Disturbance.RECONNECTION, recorded.at, [recorded.event.node])

    def _on_connection_delayed(self, recorded: Recorded) -> None:
        e: events.ConnectionDelayed = recorded.event
        self._note(Disturbance.RECONNECTION, recorded.at + e.wait, [e.node, e.peer])


def _affects_link(fault: events.FaultStarted, node: str, other: str) -> bool:
    if fault.effect is Effect.DUPLICATES_PACKETS:
        return False  # every message still arrives on time
    if not fault.peers:
        return node in fault.nodes or other in fault.nodes
    affected = (*fault.nodes, *fault.peers)
    return node in affected and other in affected
