"""Observes the messages of Raft or gossip in one period of a run, and what they change.

Like the recording for the HTML report, it listens to the network during a repetition of the run, and changes nothing.
It keeps only what a diagram may show. Routine messages, such as heartbeats, are shown only if they fail or bring news.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from swarmsim.analysis.plots.sequence_rows import Note
from swarmsim.api.messages import RaftEnvelope
from swarmsim.api.values import Micros
from swarmsim.swarm.gossip import messages as gossip
from swarmsim.swarm.raft import messages as raft
from swarmsim.swarm.raft.state import LEADER
from swarmsim.trace import events as ev
from swarmsim.world.cluster import Cluster
from swarmsim.world.sim.network import Packet
from . import labels
from .labels import ANY, COMMIT, TERM

#: The log listens this much before and after its period, to know the whole of each exchange. No probe takes longer.
MARGIN: Micros = 10_000_000
#: The log is pruned whenever it has grown by this many items, and ends when it has this many to show.
MAX_ITEMS = 1_000


@dataclass(eq=False)
class Message:
    """A message to one or several nodes."""

    time: Micros
    source: str
    label: str
    is_answer: bool = False
    matters: bool = False
    #: What it may teach its receivers, each with the words that the label gains if it does.
    news: dict[str, str] = field(default_factory=dict)
    index: int = 0  # the highest index that it can let its receiver commit
    is_planned: bool = False  # a rumour that goes from its origin straight to each node
    probe: Message | None = None  # the ping that began the probe to which it belongs
    taught: dict[str, None] = field(default_factory=dict)
    learners: set[str] = field(default_factory=set)
    targets: list[str] = field(default_factory=list)
    delivered: dict[str, bool] = field(default_factory=dict)  # by receiver, once that is known
    delay: Micros = 0  # the longest
    repeated_losses: int = 0  # the number of targets that the same message has already failed to reach

    def is_open(self, settled: Micros) -> bool:
        """Return whether it may still be answered or bring news, if messages that arrived before `settled` cannot."""
        return self.time + self.delay >= settled

    @property
    def is_shown(self) -> bool:
        if self.repeated_losses == len(self.targets):
            return False
        return self.matters or bool(self.taught) or (self.probe is not None and self.probe.matters)


class MessageLog(ABC):
    """The messages and notes of one protocol from `start` to `end`. If there are too many, it moves `end` back."""

    machine = ""

    def __init__(self, start: Micros, end: Micros) -> None:
        self.start, self.end = start, end
        self.items: list[Message | Note] = []
        self.news_sources: dict[tuple[Micros, str], str] = {}  # by time and node: from whom it learned something
        self.sent_count = 0
        self.nodes: dict[str, None] = {}  # those that take part in the protocol
        self._is_listening = False
        self._known_events = 0
        self._prune_at = MAX_ITEMS
        self._states: dict[str, Any] = {}
        self._unread: dict[str, list[Message]] = {}  # by receiver: what it may not have handled yet
        self._requests: dict[tuple[Any, ...], Message] = {}  # what an answer may refer to
        self._batch: dict[tuple[Any, ...], Message] = {}  # the messages of this microsecond

    def attach(self, cluster: Cluster) -> None:
        self._cluster = cluster
        cluster.env.after_each_microsecond(self._after_microsecond)
        self._after_microsecond()

    def _after_microsecond(self) -> None:
        cluster = self._cluster
        if not self._is_listening:
            if cluster.env.peek() < self.start - MARGIN:
                return
            self._is_listening, cluster.network.observer = True, self
            self._read_events()
            for node in cluster.hosts:
                self._poll(node)
            self.items = [item for item in self.items if item.time >= self.start]
        if cluster.env.now > self.end + MARGIN:
            cluster.network.observer = None
            return
        self._read_events()
        for node in list(self._unread):
            self._poll(node)
            driver = self._driver(node)
            if driver is None or not (driver.inbox or driver.busy):
                del self._unread[node]
        self._batch.clear()
        if len(self.items) >= self._prune_at:
            self._prune(cluster.env.now - MARGIN)

    def _prune(self, settled: Micros) -> None:
        """Forget the routine messages before `settled`, and end the log there if it is full."""
        self.items = [i for i in self.items if isinstance(i, Note) or i.is_shown or i.is_open(settled)]
        self._requests = {key: request for key, request in self._requests.items() if request.is_open(settled)}
        self.news_sources = {key: node for key, node in self.news_sources.items() if self.start <= key[0] <= self.end}
        self._prune_at = 2 * len(self.items) + MAX_ITEMS
        if sum(self.start <= item.time < settled for item in self.items) >= MAX_ITEMS:
            self.end = min(self.end, settled)

    def _driver(self, node: str) -> Any:
        return self._cluster.hosts[node].drivers.get(self.machine)

    def _read_events(self) -> None:
        events = self._cluster.trace.events
        for recorded in events[self._known_events :]:
            self.items += labels.fault_notes(recorded.at, recorded.event)
            self._on_event(recorded.at, recorded.event)
        self._known_events = len(events)

    def _poll(self, node: str) -> None:
        driver = self._driver(node)
        if driver is not None:
            self.nodes[node] = None
            self._on_state(self._cluster.env.now, node, driver.machine)

    def _learn(self, node: str, news: str, index: int = 0) -> Message | None:
        """Show the message from which a node has just learned something, if there is one."""
        for message in self._unread.get(node, ()):
            if (news in message.news or ANY in message.news) and message.index >= index:
                message.taught[message.news.get(news, news)] = None
                message.learners.add(node)
                self.news_sources[self._cluster.env.now, node] = message.source
                return message
        return None

    # -- the network's observer --
    def sent(self, packet: Packet, delay: Micros, arrives: bool) -> None:
        source, target = packet.src.node, packet.dst.node
        if not packet.src.machine == packet.dst.machine == self.machine or source == target:
            return
        self._read_events()  # what made the node send comes first
        self._poll(source)
        new = self._describe(packet)
        if new is None:
            return
        self.sent_count += self.start <= new.time <= self.end
        key = source, new.label, new.probe, *new.news.items()
        message = self._batch.get(key, new)
        if message is new or target in message.targets:
            message = self._batch[key] = new
            self.items.append(message)
        message.targets.append(target)
        message.delay = max(message.delay, delay if arrives else 0)
        self._on_sent(message, packet)
        if arrives:
            packet.callbacks = [partial(self._arrive, message), *(packet.callbacks or ())]
            self._requests["in flight", id(packet)] = message
        else:
            self._settle(message, target, is_delivered=False)

    def discarded(self, packet: Packet, due: Micros) -> None:
        if message := self._requests.pop(("in flight", id(packet)), None):
            self._settle(message, packet.dst.node, is_delivered=False)

    def _arrive(self, message: Message, packet: Any) -> None:
        node, network = packet.dst.node, self._cluster.network
        self._requests.pop(("in flight", id(packet)), None)
        is_refused = bool(network.refused_pairs) and (packet.src.node, node) in network.refused_pairs
        is_running = self._cluster.hosts[node].up and self._driver(node) is not None
        is_delivered = is_running and not (is_refused and self.machine == "raft")
        if is_delivered:
            self._unread.setdefault(node, []).append(message)
        self._settle(message, node, is_delivered)

    def _settle(self, message: Message, target: str, is_delivered: bool) -> None:
        message.delivered[target] = is_delivered

    # -- the protocol --
    @abstractmethod
    def _describe(self, packet: Packet) -> Message | None:
        """Return the packet as a message without targets, or None if it is not part of the protocol."""

    @abstractmethod
    def _on_sent(self, message: Message, packet: Packet) -> None:
        """Remember a message that an answer may refer to."""

    @abstractmethod
    def _on_event(self, at: Micros, event: Any) -> None:
        """Add the notes for an event of the trace."""

    @abstractmethod
    def _on_state(self, at: Micros, node: str, machine: Any) -> None:
        """Add the notes for changes in a node's state, which the trace lacks."""


class RaftLog(MessageLog):
    machine = "raft"

    def __init__(self, start: Micros, end: Micros) -> None:
        super().__init__(start, end)
        self._candidates: dict[str, int] = {}  # the term in which each asks for votes, or 0 for pre-votes
        self._last_index: dict[str, int] = {}
        self._refusals: dict[tuple[str, str], str] = {}
        self._lost: dict[tuple[str, str], set[str]] = {}  # by link: the labels lost since its last delivery

    def _describe(self, packet: Packet) -> Message | None:
        if (rpc := _rpc_of(packet)) is None:
            return None
        source, target = packet.src.node, packet.dst.node
        label = labels.raft_label(rpc, self._refusals.get((source, target), ""))
        message = Message(self._cluster.env.now, source, label, type(rpc) in raft.RESPONSES)
        message.matters = label not in (labels.HEARTBEAT, "reply")
        message.news = {TERM: "" if message.matters else f"term {rpc.term}"}
        if commit := getattr(rpc, "leader_commit", 0):
            message.news[COMMIT], message.index = "" if message.matters else f"commit {commit}", commit
        if type(rpc) is raft.AppendEntriesResponse:
            self._describe_answer(message, rpc, target)
        return message

    def _describe_answer(self, message: Message, rpc: raft.AppendEntriesResponse, leader: str) -> None:
        """Show the answer to AppendEntries if it stores entries or refuses, and then also show the request."""
        request = self._requests.pop((leader, message.source, rpc.success, rpc.index), None)
        state = getattr(getattr(self._driver(leader), "machine", None), "raw", None)
        message.news[COMMIT], message.index = "", rpc.index if rpc.success else 0
        if state is not None and rpc.term > state.current_term:
            message.label = f"refused: term is {rpc.term}"
            if stale := self._requests.get((leader, message.source, "latest")):
                stale.taught[f"term {state.current_term}"] = None
        elif rpc.success:
            message.matters = request is not None
        elif request is not None:
            request.taught[f"after {rpc.index}" if request.label == labels.HEARTBEAT else ""] = None

    def _on_sent(self, message: Message, packet: Packet) -> None:
        rpc, link = _rpc_of(packet), (packet.src.node, packet.dst.node)
        if type(rpc) in (raft.AppendEntries, raft.Heartbeat):
            self._requests[*link, "latest"] = message
        if type(rpc) is raft.InstallSnapshot:
            self._requests[*link, True, rpc.snapshot.index] = message
        elif type(rpc) is raft.AppendEntries:
            self._requests[*link, False, rpc.prev_log_index] = message
            if rpc.entries:
                self._requests[*link, True, rpc.entries[-1].index] = message

    def _settle(self, message: Message, target: str, is_delivered: bool) -> None:
        """Show the first loss on a link, but not the heartbeats and the repetitions that are lost after it."""
        message.delivered[target] = is_delivered
        if is_delivered or message.time < self.start:
            self._lost.pop((message.source, target), None)
            return
        lost = self._lost.setdefault((message.source, target), set())
        if not lost:
            message.matters = True
        message.repeated_losses += message.label in lost
        lost.add(message.label)

    def _on_event(self, at: Micros, event: Any) -> None:
        note = labels.raft_note(at, event)
        match event:
            case ev.BecameCandidate() | ev.BecamePreCandidate():
                self._on_campaign(at, event)
            case ev.BecameLeader() | ev.HostCrashed():
                self._candidates.pop(event.node, None)
            case ev.SteppedDown():
                self._learn(event.node, TERM)
            case ev.BecameFollower():
                cause = self._learn(event.node, TERM)
                if event.node in self._candidates or (cause is not None and cause.label == labels.HEARTBEAT):
                    note = Note(at, event.node, f"follower, term {event.term}")
                self._candidates.pop(event.node, None)
            case ev.VoteRefused():
                self._refusals[event.node, event.candidate] = event.rule
            case ev.RaftRestarted():
                self._last_index[event.node] = event.last_index
                self._states.pop(event.node, None)
            case ev.SnapshotInstalled():
                self._last_index[event.node] = event.index
            case ev.EntriesAppended():
                if event.first <= (last := self._last_index.get(event.node, 0)):
                    note = Note(at, event.node, f"overwrites {labels.indexes(event.first, last)}", "bad")
                self._last_index[event.node] = event.first + len(event.terms) - 1
            case ev.StepSent() if event.via:
                subject = event.detail if event.target == event.via else f"{event.target} {event.detail}".strip()
                note = Note(at, event.via, f"client: {event.verb} {labels.shorten(subject)}".strip())
        if note is not None:
            self._add_note(note, event)
        if isinstance(event, ev.EntriesAppended | ev.EntriesApplied):
            self._poll(event.node)

    def _on_campaign(self, at: Micros, event: ev.BecameCandidate | ev.BecamePreCandidate) -> None:
        if term := self._candidates.get(event.node):
            self.items.append(Note(at, event.node, f"no majority in term {term}", "bad"))
        self._candidates[event.node] = event.term if type(event) is ev.BecameCandidate else 0

    def _add_note(self, note: Note, event: Any) -> None:
        """A snapshot is stored before its answer is sent, although its event comes later in the same microsecond."""
        last = self.items[-1] if self.items else None
        has_answered = isinstance(last, Message) and (last.source, last.time) == (note.line, note.time)
        if has_answered and isinstance(event, ev.SnapshotInstalled):
            self.items.insert(-1, note)
        else:
            self.items.append(note)

    def _on_state(self, at: Micros, node: str, machine: Any) -> None:
        if (raw := machine.raw) is None:
            return
        commit, first = state = raw.log.commit_index, raw.log.first_index
        old_commit, old_first = self._states.get(node, state)
        self._states[node] = state
        if first > old_commit + 1 and first > old_first and raw.role is not LEADER:
            return  # it received a snapshot, which has its own note
        if commit > old_commit:
            self._learn(node, COMMIT, commit)
            text = f"commits {labels.indexes(old_commit + 1, commit)}"
            if raw.role is LEADER and not raw.conf.voters_outgoing:
                copies = sum(raw.progress[id].match_index >= commit for id in raw.conf.voters)
                text += f": {copies} of {len(raw.conf.voters)} confirmed"
            self.items.append(Note(at, node, text, "good" if raw.role is LEADER else "plain"))
        if first > old_first and raw.role is LEADER:
            self.items.append(Note(at, node, f"snapshot replaces 1–{first - 1}"))


def _rpc_of(packet: Packet) -> Any:
    envelope = getattr(packet.body, "request", packet.body)  # a snapshot is sent as a call
    return envelope.message if type(envelope) is RaftEnvelope else None


class GossipLog(MessageLog):
    """A probe is shown if its ping got no answer, and it ends in a new suspicion or is rescued."""

    machine = "gossip"

    def _describe(self, packet: Packet) -> Message | None:
        body, source = packet.body, packet.src.node
        is_answer = isinstance(body, gossip.Ack | gossip.Nack | gossip.StreamAck)
        message = Message(self._cluster.env.now, source, labels.gossip_label(body), is_answer)
        message.news = {news: news for news in labels.gossip_news(body)}
        message.is_planned = not getattr(body, "relay", True)
        if hasattr(body, "seq"):
            message.probe = self._requests.get((packet.dst.node if is_answer else source, body.seq))
            driver = self._driver(source)
            if type(body) is gossip.Ping and driver and (asked := driver.machine.state.prober.helping.get(body.seq)):
                message.label += f" for {asked.requester}"
                message.probe = self._requests.get((asked.requester, asked.seq))
            elif type(body) is gossip.Ack and message.probe and packet.dst.node == message.probe.source:
                message.label += "".join(f" from {peer}" for peer in message.probe.targets if peer != source)
        return message

    def _on_sent(self, message: Message, packet: Packet) -> None:
        if type(packet.body) is gossip.Ping:
            self._requests[message.source, packet.body.seq] = message.probe or message
            if message.label == "ping":
                self._requests["latest probe", message.source, packet.dst.node] = message

    def _show_probe(self, node: str, peer: str) -> None:
        if ping := self._requests.get(("latest probe", node, peer)):
            ping.matters = True

    def _on_event(self, at: Micros, event: Any) -> None:
        match event:
            case ev.AccusationRefuted():
                self._learn(event.node, labels.member_news(event.node, event.claim.removesuffix("ed")))
                self.items.append(Note(at, event.node, f"refutes: incarnation {event.incarnation}", "good"))
            case ev.ProbeRescued():
                self._show_probe(event.node, event.peer)
                self._poll(event.node)
                # An ack does not end a suspicion. Only the peer's refutation does.
                is_doubted = event.peer in self._states.get(event.node, {})
                text = f"still waits for {event.peer} to refute" if is_doubted else f"does not suspect {event.peer}"
                self.items.append(Note(at, event.node, text, "doubt" if is_doubted else "good"))
            case ev.EndpointLearned() | ev.EndpointDropped():
                self._learn(event.node, labels.route_news(event.name, type(event) is ev.EndpointLearned))
            case ev.PeerSuspected() | ev.PeerDeclaredDead():
                self._poll(event.node)
            case ev.HostCrashed():
                self._states.pop(event.node, None)

    def _on_state(self, at: Micros, node: str, machine: Any) -> None:
        beliefs = {peer: machine.state.members[peer].state.name.lower() for peer in machine.state.not_alive}
        old, self._states[node] = self._states.get(node, {}), beliefs
        for peer in old | beliefs:
            state = beliefs.get(peer, "alive")
            if state == old.get(peer, "alive") or peer not in machine.state.members:
                continue
            news = labels.member_news(peer, state)
            is_reported = self._learn(node, news) is not None
            if state == "suspect":
                if not is_reported:
                    self._show_probe(node, peer)
                self.items.append(Note(at, node, f"{'' if is_reported else 'no ack: '}suspects {peer}", "doubt"))
            elif state == "dead":
                self.items.append(Note(at, node, news if is_reported else f"not refuted: {news}", "bad"))
            else:
                self.items.append(Note(at, node, news, "good" if state == "alive" else "plain"))
