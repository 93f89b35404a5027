"""Observes the messages of Raft or gossip in one period of a run, and what they change.

Like the recording for the HTML report, it listens to the network during a repetition of the run, and changes nothing.
It keeps only what a diagram may show. Routine messages, such as heartbeats, are shown only if they fail or bring news.
"""

from abc import ABC, abstractmethod
from functools import partial
from typing import Any

from swarmsim.analysis.plots.sequence_rows import MAX_ROWS, Note
from swarmsim.api.values import Micros
from swarmsim.trace.recorder import Trace
from swarmsim.world.cluster import Cluster
from swarmsim.world.sim.network import Packet
from . import labels
from .message import ANY, Content, Message, Outcome

#: The log listens this much before and after its period, to know the whole of each exchange. No probe takes longer.
MARGIN: Micros = 10_000_000
#: The log is pruned whenever it has grown by this many items. It ends when it has enough to fill a page.
MAX_ITEMS = 2_000
MAX_LINES = 8  # a diagram leaves out the other nodes


class Finished(BaseException):
    """Ends the repetition. It is not an `Exception`, which could be blamed on a user's component."""

    def __init__(self, trace: Trace) -> None:
        self.trace = trace


class MessageLog(ABC):
    """The messages and notes of one protocol from `start` to `end`. If there are too many, it moves `end` back."""

    machine = ""

    def __init__(self, start: Micros, end: Micros) -> None:
        self.start, self.end = start, end
        self.items: list[Message | Outcome | Note] = []  # in the order in which they happened
        self.violations: dict[tuple[Micros, type, str], list[str]] = {}  # by an event's time, type and node
        self.news_sources: dict[tuple[Micros, str], str] = {}  # by time and node: from whom it learned something
        self.sent_count = 0
        self.nodes: dict[str, None] = {}  # those that take part in the protocol
        self._is_listening = False
        self._known_events = 0
        self._prune_at = MAX_ITEMS
        self._unread: dict[str, list[Message]] = {}  # by receiver: what it may not have handled yet
        self._in_flight: dict[int, Message] = {}  # by the packet's id
        #: By sender: the messages of this microsecond, since the last other thing that happened on its line.
        self._batches: dict[str, list[Message]] = {}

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
            raise Finished(cluster.trace)
        self._read_events()
        for node in list(self._unread):
            self._poll(node)
            driver = self._driver(node)
            if driver is None or not (driver.inbox or driver.busy):
                del self._unread[node]
        self._batches.clear()
        if len(self.items) >= self._prune_at:
            self._prune(cluster.env.now - MARGIN)

    def _prune(self, settled: Micros) -> None:
        """Forget the routine messages before `settled`, and end the log there if it is full."""
        kept = {i for i in self.items if isinstance(i, Message) and (i.is_shown or i.is_open(settled))}
        self.items = [
            i for i in self.items if isinstance(i, Note) or (i.message if isinstance(i, Outcome) else i) in kept
        ]
        self.news_sources = {key: node for key, node in self.news_sources.items() if self.start <= key[0] <= self.end}
        self._prune_at = 2 * len(self.items) + MAX_ITEMS
        rows = (i for i in self.items if isinstance(i, Note) or (isinstance(i, Message) and i.is_shown))
        enough = MAX_ROWS if len(self.nodes) <= MAX_LINES else MAX_ITEMS // 2
        if sum(self.start <= row.time < settled for row in rows) > enough:
            self.end = min(self.end, settled)

    def _driver(self, node: str) -> Any:
        return self._cluster.hosts[node].drivers.get(self.machine)

    def _read_events(self) -> None:
        events = self._cluster.trace.events
        for recorded in events[self._known_events :]:
            at, event = recorded.at, recorded.event
            for note in labels.fault_notes(at, event):
                self._add(note)
            self._on_event(at, event)
            node = getattr(event, "node", "")
            for name in self.violations.pop((at, type(event), node), ()):
                self._add(Note(at, node, f"VIOLATION: {name}", "violation"))
        self._known_events = len(events)

    def _add(self, note: Note) -> None:
        self._batches.pop(note.line, None)
        self.items.append(note)

    def _poll(self, node: str) -> None:
        driver = self._driver(node)
        if driver is not None:
            self.nodes[node] = None
            self._on_state(self._cluster.env.now, node, driver.machine)

    def _learn(self, node: str, news: str, index: int = 0) -> Message | None:
        """Show the message from which a node has just learned something, if there is one."""
        for message in self._unread.get(node, ()):
            content = message.content
            if (news in content.news or ANY in content.news) and content.commit >= index:
                message.taught[content.news.get(news, news)] = None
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
        now, content = self._cluster.env.now, self._describe(packet)
        if content is None:
            return
        self.sent_count += self.start <= now <= self.end
        batch = self._batches.setdefault(source, [])
        message = next((m for m in batch if m.content == content and target not in m.targets), None)
        if message is None:
            message = Message(now, source, content)
            batch.append(message)
            self.items.append(message)
        message.targets.append(target)
        message.delay = max(message.delay, delay if arrives else 0)
        self._on_sent(message, packet)
        if arrives:
            packet.callbacks = [partial(self._arrive, message), *(packet.callbacks or ())]
            self._in_flight[id(packet)] = message
        else:
            self._settle(message, target, is_delivered=False)

    def discarded(self, packet: Packet, due: Micros) -> None:
        if message := self._in_flight.pop(id(packet), None):
            self._settle(message, packet.dst.node, is_delivered=False)

    def _arrive(self, message: Message, packet: Any) -> None:
        node, network = packet.dst.node, self._cluster.network
        self._in_flight.pop(id(packet), None)
        self._read_events()  # what the node did earlier in this microsecond comes first
        self._poll(node)
        is_refused = bool(network.refused_pairs) and (packet.src.node, node) in network.refused_pairs
        is_running = self._cluster.hosts[node].up and self._driver(node) is not None
        is_delivered = is_running and not (is_refused and self.machine == "raft")
        if is_delivered:
            self._unread.setdefault(node, []).append(message)
            self._batches.pop(node, None)
        self._settle(message, node, is_delivered)

    def _settle(self, message: Message, target: str, is_delivered: bool) -> None:
        self.items.append(Outcome(self._cluster.env.now, message, target, is_delivered))

    # -- the protocol --
    @abstractmethod
    def _describe(self, packet: Packet) -> Content | None:
        """Return what the packet says, or None if it is not part of the protocol."""

    @abstractmethod
    def _on_sent(self, message: Message, packet: Packet) -> None:
        """Decide whether the message matters, and remember it if an answer may refer to it."""

    @abstractmethod
    def _on_event(self, at: Micros, event: Any) -> None:
        """Add the notes for an event of the trace."""

    @abstractmethod
    def _on_state(self, at: Micros, node: str, machine: Any) -> None:
        """Add the notes for changes in a node's state, which the trace lacks."""
