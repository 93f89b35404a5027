"""Observes Raft's messages, and notes each server's changes of role, log and commit index."""

from collections.abc import Collection
from functools import partial
from typing import Any, NamedTuple

from swarmsim.analysis.plots.sequence_rows import Note
from swarmsim.api.messages import KeepAlive, RaftEnvelope
from swarmsim.api.values import Micros
from swarmsim.swarm.raft import messages as raft
from swarmsim.swarm.raft.progress import Progress
from swarmsim.swarm.raft.state import LEADER
from swarmsim.trace import events as ev
from swarmsim.world.sim.network import ANSWER, CALL, Packet
from . import labels
from .log import MessageLog
from .message import COMMIT, LAST_ENTRY, TERM, Content, Kind, Message, Outcome

Link = tuple[str, str]  # the sender and the receiver


class _State(NamedTuple):
    """A server when it was last polled. It goes on updating `progress` and `votes` until it replaces them."""

    is_leader: bool
    commit: int
    first_index: int
    conf: raft.ConfState
    progress: dict[int, Progress]
    votes: dict[int, bool]


class RaftLog(MessageLog):
    machine = "raft"

    def __init__(self, start: Micros, end: Micros) -> None:
        super().__init__(start, end)
        self._candidates: dict[str, int] = {}  # the term in which each asks for votes, or 0 for pre-votes
        self._terms: dict[str, int] = {}  # the term in which each follows
        self._states: dict[str, _State] = {}
        self._last_index: dict[str, int] = {}
        self._refusals: dict[Link, str] = {}  # the rule by which a vote was last refused
        self._lost: dict[Link, set[str]] = {}  # the labels lost since the last delivery
        self._latest: dict[Link, Message] = {}  # a leader's latest message
        self._ending_at: dict[tuple[Link, int], Message] = {}  # unanswered requests, by their last index
        self._following: dict[tuple[Link, int], tuple[Message, str]] = {}  # and by the entry that they follow
        self._repairs: set[Link] = set()  # where the follower's last answer was that the logs do not match
        self._checks: dict[tuple[str, int], Outcome] = {}  # by a voter and its call: the request that waits for it

    def sent(self, packet: Packet, delay: Micros, arrives: bool) -> None:
        """SwarmKit's Raft sees a RequestVote only once its sender has passed a health check, so it arrives then."""
        super().sent(packet, delay, arrives)
        if not packet.src.machine == packet.dst.machine == self.machine:
            return
        if packet.kind == CALL and type(packet.body.request) is KeepAlive:
            self._hold_request(packet.src.node, packet.dst.node, packet.body.id)
        elif packet.kind == ANSWER and arrives and (held := self._checks.pop((packet.dst.node, packet.body[0]), None)):
            packet.callbacks = [partial(self._release_request, held), *(packet.callbacks or ())]

    def _hold_request(self, voter: str, candidate: str, call: int) -> None:
        """Count the request that has just arrived as lost, which it is unless the check succeeds."""
        unread = (m for m in self._unread.get(voter, ()) if m.source == candidate)
        requests = [message for message in unread if message.content.kind is Kind.VOTE_REQUEST]
        for i, item in enumerate(self.items):
            if isinstance(item, Outcome) and item.is_delivered and item.target == voter and item.message in requests:
                self.items[i] = self._checks[voter, call] = item._replace(is_delivered=False)
                return

    def _release_request(self, held: Outcome, answer: Any) -> None:
        if (driver := self._driver(held.target)) and driver.is_awaiting(answer.body[0]):
            self.items = [item for item in self.items if item is not held]
            self._arrive(held.message, answer)

    def _prune(self, settled: Micros) -> None:
        super()._prune(settled)
        self._ending_at = {key: request for key, request in self._ending_at.items() if request.is_open(settled)}
        self._following = {key: pair for key, pair in self._following.items() if pair[0].is_open(settled)}

    def _describe(self, packet: Packet) -> Content | None:
        if (rpc := _rpc_of(packet)) is None:
            return None
        kind, label = labels.name_raft(rpc, packet.dst.node, self._refusals.get((packet.src.node, packet.dst.node), ""))
        is_routine = kind in (Kind.HEARTBEAT, Kind.REPLY)
        news = {TERM: f"term {rpc.term}" if is_routine else ""}
        if commit := getattr(rpc, "leader_commit", 0):
            news[COMMIT] = f"commit {commit}" if is_routine else ""
        if kind is Kind.VOTE_REQUEST:
            news[LAST_ENTRY] = f"log up to {rpc.last_log_index} (term {rpc.last_log_term})"
        if type(rpc) is raft.AppendEntriesResponse:
            news[COMMIT], commit = "", rpc.index if rpc.success else 0
            if self._outdated_term(packet) is not None:
                kind, label = Kind.REFUSAL, f"refused: term is {rpc.term}"
        return Content(kind, label, news, commit)

    def _outdated_term(self, answer: Packet) -> int | None:
        """Return the term of an answer's receiver, if it is lower than that of the answer."""
        raw = getattr(getattr(self._driver(answer.dst.node), "machine", None), "raw", None)
        return raw.current_term if raw is not None and raw.current_term < _rpc_of(answer).term else None

    def _on_sent(self, message: Message, packet: Packet) -> None:
        rpc, link = _rpc_of(packet), (packet.src.node, packet.dst.node)
        if type(rpc) is raft.AppendEntriesResponse:
            self._on_answer(message, packet)
        elif message.content.kind not in (Kind.HEARTBEAT, Kind.REPLY):
            message.matters = True
        if type(rpc) in (raft.AppendEntries, raft.Heartbeat):
            self._latest[link] = message
        if type(rpc) is raft.InstallSnapshot:
            self._ending_at[link, rpc.snapshot.index] = message
        elif type(rpc) is raft.AppendEntries:
            previous = labels.previous_entry(rpc)
            self._following[link, rpc.prev_log_index] = message, previous
            if rpc.entries:
                self._ending_at[link, rpc.entries[-1].index] = message
                if link in self._repairs:
                    message.taught[previous] = None

    def _on_answer(self, answer: Message, packet: Packet) -> None:
        """Show the answer to AppendEntries if it stores entries or refuses, and then also show the request."""
        rpc, link = _rpc_of(packet), (packet.dst.node, packet.src.node)
        answer.matters = True
        self._repairs.discard(link)
        if (term := self._outdated_term(packet)) is not None:
            if stale := self._latest.get(link):
                stale.taught[f"term {term}"] = None
        elif rpc.success:
            answer.matters = self._ending_at.pop((link, rpc.index), None) is not None
        elif refused := self._following.pop((link, rpc.index), None):
            request, previous = refused
            request.taught[previous] = None
            self._repairs.add(link)

    def _settle(self, message: Message, target: str, is_delivered: bool) -> None:
        """Show the first loss on a link, but not the heartbeats and the repetitions that are lost after it."""
        super()._settle(message, target, is_delivered)
        if is_delivered or message.time < self.start:
            self._lost.pop((message.source, target), None)
            return
        lost = self._lost.setdefault((message.source, target), set())
        if not lost:
            message.matters = True
        message.repeated_losses += message.content.label in lost
        lost.add(message.content.label)

    def _on_event(self, at: Micros, event: Any) -> None:
        note = labels.raft_note(at, event)
        match event:
            case ev.BecameCandidate() | ev.BecamePreCandidate():
                self._on_campaign(at, event)
            case ev.BecameLeader():
                note = self._on_elected(at, event)
            case ev.HostCrashed():
                self._candidates.pop(event.node, None)
            case ev.SteppedDown():
                self._learn(event.node, TERM)
                self._terms[event.node] = max(event.term, event.peer_term)
            case ev.BecameFollower():
                note = self._on_follower(at, event)
            case ev.VoteRefused():
                self._refusals[event.node, event.candidate] = event.rule
                if event.rule == "older log":
                    self._learn(event.node, LAST_ENTRY)
            case ev.RaftRestarted():
                self._last_index[event.node] = event.last_index
                self._states.pop(event.node, None)
                note = Note(at, event.node, f"follower, term {event.term}") if at and event.term else None
                self._terms[event.node] = event.term
            case ev.SnapshotInstalled():
                self._last_index[event.node] = event.index
            case ev.EntriesAppended():
                if event.first <= (last := self._last_index.get(event.node, 0)):
                    note = Note(at, event.node, f"overwrites {labels.indexes(event.first, last)}", "bad")
                self._last_index[event.node] = event.first + len(event.terms) - 1
        if note is not None:
            self._add_note(note, event)
        if isinstance(event, ev.EntriesAppended | ev.EntriesApplied):
            self._poll(event.node)

    def _on_elected(self, at: Micros, event: ev.BecameLeader) -> Note:
        self._candidates.pop(event.node, None)
        return Note(at, event.node, f"leader, term {event.term}{self._votes(event.node, has_won=True)}", "good")

    def _votes(self, node: str, has_won: bool) -> str:
        old = self._states.get(node)
        return _tally(old.conf, [id for id, is_for in old.votes.items() if is_for], "votes", has_won) if old else ""

    def _on_follower(self, at: Micros, event: ev.BecameFollower) -> Note | None:
        """Note a new role or term. The answer to a candidate has the voter's new term, so it needs no note."""
        cause = self._learn(event.node, TERM)
        has_campaigned = self._candidates.pop(event.node, None) is not None
        is_new_term = self._terms.get(event.node) != event.term
        self._terms[event.node] = event.term
        if has_campaigned or (is_new_term and cause is not None and cause.content.kind is not Kind.VOTE_REQUEST):
            return Note(at, event.node, f"follower, term {event.term}")
        return None

    def _on_campaign(self, at: Micros, event: ev.BecameCandidate | ev.BecamePreCandidate) -> None:
        if term := self._candidates.get(event.node):
            self._add(
                Note(at, event.node, f"no majority in term {term}{self._votes(event.node, has_won=False)}", "bad")
            )
        self._candidates[event.node] = event.term if type(event) is ev.BecameCandidate else 0

    def _add_note(self, note: Note, event: Any) -> None:
        """A snapshot is stored before its answer is sent, although its event comes later in the same microsecond."""
        answers = self._batches.get(note.line)
        if answers and answers[-1].time == note.time and isinstance(event, ev.SnapshotInstalled):
            self.items.insert(self.items.index(answers[-1]), note)
        else:
            self._add(note)

    def _on_state(self, at: Micros, node: str, machine: Any) -> None:
        if (raw := machine.raw) is None:
            return
        new = _State(raw.role is LEADER, raw.log.commit_index, raw.log.first_index, raw.conf, raw.progress, raw.votes)
        old, self._states[node] = self._states.get(node, new), new
        commit, first = new.commit, new.first_index
        if first > old.commit + 1 and first > old.first_index and raw.role is not LEADER:
            return  # it received a snapshot, which has its own note
        if commit > old.commit:
            self._learn(node, COMMIT, commit)
            text = f"commits {labels.indexes(old.commit + 1, commit)}"
            # The entry may have changed the members since it was committed, or have removed the leader.
            tally = _confirmations(old, commit) or _confirmations(new, commit)
            self._add(Note(at, node, text + tally, "good" if tally else "plain"))
        if first > old.first_index and raw.role is LEADER:
            self._add(Note(at, node, f"snapshot replaces 1–{first - 1}"))


def _confirmations(state: _State, index: int) -> str:
    copies = [id for id, record in state.progress.items() if record.match_index >= index]
    return _tally(state.conf, copies, "confirmed") if state.is_leader else ""


def _tally(conf: raft.ConfState, supporters: Collection[int], word: str, is_majority: bool = True) -> str:
    """Return a text such as `: 2 of 3 votes`, or "" if it would contradict `is_majority` in this configuration."""
    halves = {"": conf.voters}
    if conf.voters_outgoing:
        halves = {" old": conf.voters_outgoing, " new": conf.voters}
    counts = {name: sum(id in supporters for id in voters) for name, voters in halves.items()}
    if all(2 * counts[name] > len(voters) for name, voters in halves.items()) != is_majority:
        return ""
    return f": {' and '.join(f'{counts[name]} of {len(voters)}{name}' for name, voters in halves.items())} {word}"


def _rpc_of(packet: Packet) -> Any:
    envelope = getattr(packet.body, "request", packet.body)  # a snapshot is sent as a call
    return envelope.message if type(envelope) is RaftEnvelope else None
