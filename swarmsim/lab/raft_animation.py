"""Records a run of the Raft lab for the viewer: trace events, rows as in `web.recording`, and a text log."""

from collections.abc import Sequence
from typing import Any

from swarmsim.analysis.web.failure_page import page_of_failure, page_of_pass
from swarmsim.analysis.web.recording import MAX_PARTS, RecordedServer
from swarmsim.api.values import Micros
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded
from swarmsim.world.sim.network import Network, Packet
from .call_log import CallLog
from .calls import HandlerCall
from .raft import (
    AppendEntries,
    AppendEntriesReply,
    Command,
    Entry,
    InstallSnapshot,
    Message,
    RequestVote,
    RequestVoteReply,
)
from .raft_rules import LINEARIZABLE, Sent, ServerState, common_prefix_length
from .raft_story import CommandStory
from .submission import LabFailure
from .variables import MAX_TEXT, VariableFormatter, join

#: Simulated seconds per second at which the page starts to play.
SPEED = 0.05
#: Students choose their own timer names, so any timer at least this long is shown as the election timer.
SHORTEST_TIMEOUT: Micros = 100_000
#: The travel time with which a vote is drawn that was never transmitted.
LOST_VOTE_DELAY: Micros = 12_000
#: The arrow from a server to the client that it has answered is removed after this time.
ARROW_TIME: Micros = 100_000


def _cells(entries: Sequence[Entry]) -> list[list[Any]]:
    """Return the entries as the viewer's [term, text] pairs."""
    return [[entry.term, str(entry.command or "")] for entry in entries]


def _kind(message: Message) -> str:
    """Return the viewer's name for the type of a message."""
    return type(message).__name__.replace("Reply", "Response")


class Animation:
    def __init__(self, network: Network, names: list[str]) -> None:
        self.env, self.trace = network.env, network.trace
        self.names = names
        self.log = CallLog(lambda: self.env.now)
        self.rows: list[list[Any]] = []
        self._states: dict[str, ServerState] = {}
        self._logs: dict[str, tuple[Entry, ...]] = {}  # as the rows show them, also while a server is down
        self._shown: dict[tuple[str, str], Any] = {}  # (kind of row, server) -> the values in its last such row
        self._votes: dict[tuple[str, int], dict[str, bool]] = {}  # by candidate and term
        self._leaders: dict[tuple[str, int], str] = {}  # by follower and term
        self._answered_by: dict[Command, str] = {}
        self._arrows: list[tuple[Micros, Command]] = []  # with the time at which each is removed
        self._story = CommandStory()
        self._wrong_answer: tuple[Command, str, Command | None] | None = None  # with its server and its conflict
        # `_handled_at` is the time of the latest handler call, and `_cause` is the last trace event of that call.
        self._cause = self._handled_at = 0
        network.observer = self
        self.trace.listeners.append(self._on_event)

    def note(self, text: str) -> None:
        self.log.note(text)

    def log_call(self, call: HandlerCall, server: object) -> None:
        self.log.begin_call(call, server)

    def _show(self, kind: str, name: str, *values: Any) -> None:
        """Add a row, unless the server's last row of this kind has the same values."""
        if self._shown.get((kind, name)) != values:
            self._shown[kind, name] = values
            self.rows.append([kind, self.env.now, name, *values])

    def _on_event(self, recorded: Recorded) -> None:
        if type(recorded.event) is ev.HostCrashed:
            self._states.pop(recorded.event.node, None)
            self._show("server", recorded.event.node, None)

    def sent(self, packet: Packet, delay: Micros, arrives: bool) -> None:
        if isinstance(packet.body, Message):
            self._show_message(packet.src.node, packet.dst.node, packet.body, delay, arrives)
        elif type(packet.body) is Command:
            self._story.on_sent(self.env.now, packet.body)

    def _show_message(self, src: str, dst: str, message: Message, delay: Micros, arrives: bool) -> None:
        fields: dict[str, Any] = {
            key: value if type(value) in (int, bool, str) else join(VariableFormatter().pieces(value), MAX_TEXT)
            for key, value in message._asdict().items()
            if key != "entries"
        }
        if type(message) is AppendEntries:
            fields |= {"count": len(message.entries), "entries": _cells(message.entries[:MAX_PARTS])}
        elif type(message) is AppendEntriesReply:
            fields["index"] = fields.pop("match_index")
        row = [src, dst, "raft", _kind(message), delay, int(arrives), fields]
        self.rows.append(["message", self.env.now, *row])

    def discarded(self, packet: Packet, due: Micros) -> None:
        self.rows.append(["discarded", self.env.now, packet.src.node, packet.dst.node, "raft", due, _kind(packet.body)])

    def show_request(self, command: Command) -> None:
        self._show_operation(command, client=command.client, request=str(command))

    def show_answer(self, command: Command, server: str, result: str, is_wrong: bool, conflict: Command | None) -> None:
        self._answered_by[command] = server
        self._story.on_answer(self.env.now, command, server, result)
        if is_wrong:
            self._wrong_answer = command, server, conflict
        self._arrows.append((self.env.now + ARROW_TIME, command))
        self._show_operation(command, server=server, answer=repr(result), mark="wrong" if is_wrong else "")
        if conflict:
            self._show_operation(conflict, server=self._answered_by.get(conflict, ""), mark="conflict")

    def _show_operation(self, command: Command, **fields: str) -> None:
        self.rows.append(["operation", self.env.now, f"{command.client} #{command.number}", fields])

    def on_handled(
        self, machine: Any, new: ServerState, arguments: tuple[Any, ...], sent: Sent, applied: list[int]
    ) -> None:
        """Record the trace events and rows that result from one handler call of a `ServerMachine`."""
        self.log.end_call()
        name, term = machine.name, new.current_term
        # Of all handlers, only `on_message` has two arguments.
        sender, received = arguments if len(arguments) == 2 else ("", None)
        votes = self._votes.setdefault((name, term), {name: True})
        if type(received) is RequestVoteReply and received.term == term:
            votes[sender] = bool(received.vote_granted or votes.get(sender))
        elif isinstance(received, AppendEntries | InstallSnapshot) and received.term == term:
            self._leaders[name, term] = sender
        leader = name if new.role == "leader" else self._leaders.get((name, term), "")
        for event in self._events(name, self._states.get(name), new, leader, sent, applied):
            machine.out.emit(event)
        self._story.on_handled(self.env.now, name, self._states.get(name), new, applied)
        self._states[name] = new
        self._cause, self._handled_at = machine.out.cause, self.env.now
        if (kept := common_prefix_length(self._logs.get(name, ()), new.log)) < len(new.log):
            self.rows.append(["log", self.env.now, name, kept + 1, _cells(new.log[kept:])])
        self._logs[name] = new.log
        progress = {peer: pair for peer in machine.peers if (pair := machine.progress(peer))}
        server = RecordedServer(
            role=new.role,
            term=term,
            voted_for=new.voted_for or "",
            leader=leader,
            first=new.snapshot_index + 1,
            last=len(new.log),
            commit=new.commit_index,
            voters=self.names,
            votes=dict(votes),
            progress=progress,
            skips_heartbeats=False,
        )
        if 0 < new.snapshot_index <= len(new.log):
            server = server._replace(snapshot=(new.snapshot_index, new.log[new.snapshot_index - 1].term))
        self._show("server", name, list(server))
        timers = [] if new.role == "leader" else machine.out.driver.timers()
        timers = [(deadline, duration) for deadline, duration in timers if duration >= SHORTEST_TIMEOUT]
        self._show("timer", name, *max(timers, default=(None, 0)))
        while self._arrows and self._arrows[0][0] <= self.env.now:
            self._show_operation(self._arrows.pop(0)[1], server="")
        for to, message in sent:  # the votes that a directed schedule loses never reach the network
            if type(message) is RequestVoteReply and machine.cluster.favorite not in ("", to):
                self._show_message(name, to, message, LOST_VOTE_DELAY, False)

    def _events(
        self, name: str, old: ServerState | None, new: ServerState, leader: str, sent: Sent, applied: list[int]
    ) -> list[Any]:
        """Return the trace events that describe a handler call. `old` is None if the server has just started."""
        term = new.current_term
        terms = tuple(entry.term for entry in new.log)
        events: list[Any] = []
        if old is None:
            # The 0 is the commit index.
            events.append(ev.RaftRestarted(name, term, new.voted_for or "", 0, len(terms), terms[-1] if terms else 0))
        elif (old.role, old.current_term) != (new.role, term):
            event_class = {"leader": ev.BecameLeader, "candidate": ev.BecameCandidate}.get(new.role)
            events.append(event_class(name, term) if event_class else ev.BecameFollower(name, term, leader))
        if old is not None:
            kept = common_prefix_length(old.log, new.log)
            if kept < new.snapshot_index <= len(terms):  # the snapshot has entries that its log did not have
                kept = new.snapshot_index
                events.append(ev.SnapshotInstalled(name, kept, terms[kept - 1]))
            if kept < len(terms):
                events.append(ev.EntriesAppended(name, term, kept + 1, terms[kept:]))
        if any(type(message) is RequestVote for _, message in sent):
            events.append(ev.VoteGranted(name, term, name))
        for to, message in sent:
            if type(message) is RequestVoteReply and message.vote_granted:
                events.append(ev.VoteGranted(name, term, to))
        if applied and 1 <= applied[0] <= applied[-1] <= len(terms):
            events.append(ev.EntriesApplied(name, term, applied[0], terms[applied[0] - 1 : applied[-1]]))
        return events

    def page(self, failure: LabFailure | None, broken: Sequence[LabFailure], actions: list[str]) -> str:
        viewer_data = {"recording": {"rows": self.rows, "until": None}, "pace": {"speed": SPEED}, "heartbeats": True}
        viewer_data |= {"view": "raft", "calls": self.log.viewer_data(failure.call if failure else None)}
        if failure is None:
            return page_of_pass(self.trace, self.env.now, actions, viewer_data)
        explanation = failure.explanation(broken)
        self.log.note_failure(failure, explanation)
        last = self.trace.events[-1]
        last_seq = last.seq if last.at == failure.at else 0
        cause = self._cause if self._handled_at == failure.at else last_seq
        self.trace.record(ev.RunEnded("a rule is broken"), failure.at, cause)
        viewer_data |= {"highlight": [{"node": failure.call.node}] if failure.call else []}
        if failure.rule is LINEARIZABLE and self._wrong_answer:
            viewer_data["causes"] = self._story.explain(*self._wrong_answer)
        elif not cause:
            viewer_data["causes"] = failure.viewer_causes(explanation)
        remarks = [*explanation, *actions]
        return page_of_failure(self.trace, failure.rule, failure.details, remarks, viewer_data, failure.faulty_line)
