"""Runs a student's `Server` as a machine of the simulator, and has the checker judge each of its handler calls."""

from collections.abc import Mapping
from contextlib import redirect_stdout, suppress
from copy import deepcopy
from io import StringIO
from operator import attrgetter, itemgetter
from random import Random
from typing import Any

from swarmsim.api.values import Micros
from swarmsim.machine import DATAGRAM, SECOND, Address, Machine, Outbox
from swarmsim.world.sim import rng
from .calls import HandlerCall
from .raft import (
    AppendEntries,
    AppendEntriesReply,
    Command,
    Entry,
    InstallSnapshot,
    RaftServer,
    RequestVote,
    RequestVoteReply,
)
from .raft_cluster import COMPACT_NOW, LabCluster
from .raft_progress import RUN_BUDGET
from .raft_rules import FLOOD, PERSISTENT, SAVE_SNAPSHOT, Sent, ServerState, Step, index_for
from .raft_snapshots import is_installed
from .raft_state import ATTRIBUTES, SNAPSHOT_ATTRIBUTES, MalformedState, read_state, with_snapshot
from .raft_timing import TimingChecks

_INTEGER_FIELDS = {
    RequestVote: ("term", "last_log_index", "last_log_term"),
    RequestVoteReply: ("term",),
    AppendEntries: ("term", "prev_log_index", "prev_log_term", "leader_commit"),
    AppendEntriesReply: ("term",),
    InstallSnapshot: ("term", "last_included_index", "last_included_term"),
}
_recipient = itemgetter(0)


def _copy(value: Any) -> Any:
    """Copy a value. Entries are immutable, so a log needs no deep copy."""
    if value is None or type(value) in (int, str):
        return value
    return list(value) if type(value) is list and set(map(type, value)) <= {Entry} else deepcopy(value)


def _read_disk(disk: dict[str, Any]) -> dict[str, Any]:
    return {key: _copy(value) for key, value in disk.items()}


def _with_entries(message: AppendEntries, entries: Any) -> AppendEntries:
    term, leader, prev, prev_term, _, commit = message
    return tuple.__new__(AppendEntries, (term, leader, prev, prev_term, entries, commit))  # twice as fast as a call


class _NoEffects:
    """The host of a copy of a server that is started only to see what it restores from the disk."""

    def __init__(self, out: Outbox) -> None:
        self.out = out

    def __getattr__(self, name: str) -> Any:
        return lambda *arguments: None


class ServerMachine(Machine):
    """An adapter that calls the handlers of a student's server, performs its effects, and checks the result."""

    server: Any
    out: Outbox
    _timing: TimingChecks
    _call: HandlerCall

    def __init__(self, cluster: LabCluster, name: str) -> None:
        self.cluster, self.name = cluster, name
        self.peers = {peer: Address(peer, "raft") for peer in cluster.names if peer != name}
        self._has_snapshots = cluster.stage == "snapshots"
        self._attributes = attrgetter(*ATTRIBUTES, *(SNAPSHOT_ATTRIBUTES if self._has_snapshots else ()))
        self._disk: dict[str, Any] = {}
        self._earlier_restart: tuple[dict[str, Any], ServerState] | None = None  # a disk, and what it restored
        self._last_saved: HandlerCall | None = None
        self._last_announced = ServerState()  # the state when the server last sent a message
        self._values: tuple[Any, ...] = ()  # the attributes from which the current `ServerState` was made
        # What the current handler call has sent, applied and answered.
        self._sent: Sent = []
        self._applied: list[int] = []
        self._answered: list[Command] = []

    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> None:
        cluster, self.out = self.cluster, out
        self._disk = {key: value for key, (value,) in saved.items()}
        self._call = HandlerCall(self.name, out.now, "on_start", (_read_disk(self._disk),))
        if out.now and cluster.clients:
            restart = (
                f"{self.name} had restarted at {out.now / SECOND:.3f} s with {self._call}, and applied its log again"
            )
            cluster.origins[self.name] = [restart]
        self._timing = cluster.checker.timing[self.name] = TimingChecks(self._call, list(self.peers), cluster.fail)
        if cluster.failure:  # an endless loop outside the class is interrupted only once
            return
        try:
            self.server = self._create(out.rng, self)
        except BaseException as error:
            cluster.report(cluster.submission.failure(error, self.name, out.now))
        self._handle(self._call)

    def on_timer(self, name: Any, out: Outbox) -> None:
        self._timing.on_timer_ended(name[0], has_fired=True)
        self._handle(HandlerCall(self.name, out.now, "on_timer", name))

    def on_message(self, src: Address, message: Any, out: Outbox) -> None:
        kind, own_copy = type(message), message
        if kind is AppendEntries:
            own_copy = _with_entries(message, list(message.entries))
        elif kind is InstallSnapshot:
            own_copy = deepcopy(message)
        elif kind is Command:
            return self._handle(HandlerCall(self.name, out.now, "on_request", (message,)))
        elif message is COMPACT_NOW:
            return self._compact(1)
        return self._handle(HandlerCall(self.name, out.now, "on_message", (src.node, own_copy)), src.node, message)

    def _create(self, random: Random, host: object) -> Any:
        attributes = {"me": self.name, "peers": list(self.peers), "random": random, "_host": host}
        return self.cluster.submission.create("Server", RaftServer, **attributes)

    def _handle(self, call: HandlerCall, sender: str = "", received: Any = None) -> None:
        cluster, name, checker = self.cluster, self.name, self.cluster.checker
        if cluster.failure:
            return
        if cluster.animation:
            cluster.animation.log_call(call, self.server)
        self._call, self._sent, self._applied, self._answered = call, [], [], []
        old = checker.states[name]
        step = Step(
            name,
            call,
            old=old,
            new=old,
            sender=sender,
            received=received,
            sent=self._sent,
            server=self.server,
            report=cluster.fail,
        )
        try:
            cluster.submission.perform(call, self.server)
            step.new = self._state(old)
        except MalformedState as error:
            cluster.fail(error.rule, f"on {name}, {error.problem}", call, error.attribute)
            return
        except BaseException as error:
            with suppress(Exception):  # the call may have left any state behind
                step.new = self._state(old)
                checker.on_exception(step)
            failure = cluster.submission.failure(error, name, call.at, call, cluster.failure)
            cluster.report(failure)
            cluster.failure = failure  # it may be the rule that this call broke, with the exception added
            return
        if cluster.animation:
            cluster.animation.on_handled(self, step.new, call.arguments, self._sent, self._applied)
        if self._sent:
            self._transmit()
        if call.handler == "on_start":
            checker.on_start(call, step.new)
            step.old = self._last_announced = step.new
        if cluster.on_overwrite and step.new.log[: len(step.old.log)] != step.old.log:
            cluster.on_overwrite(name)
        checker.on_handled(step, self._applied)
        for command in self._answered:
            checker.check_answer(step, command)
        if cluster.checks_disk and self._sent and step.new is not self._last_announced:
            self._check_disk(step)
        if self._has_snapshots:
            self._follow_snapshots(step)

    def _follow_snapshots(self, step: Step) -> None:
        """Note an installed snapshot, check that a compaction was saved, and compact the log if it is long enough."""
        cluster, name, call = self.cluster, self.name, step.call
        if is_installed(step):
            origin = f"{name} had installed a snapshot at {call.at / SECOND:.3f} s: {step.received}"
            hint = (
                f"check that this is the whole state of {step.sender} at that index, and that {name} adopts all of it"
            )
            cluster.origins[name] = [origin[:500], f"  {hint}"]
        if call.handler == "on_compact":
            if self._last_saved is not call:
                step.fail(SAVE_SNAPSHOT, f"{name} has compacted its log without calling save()", "log")
        elif cluster.log_limit:
            self._compact(cluster.log_limit)

    def _compact(self, limit: int) -> None:
        """Call `on_compact` if the log has at least this many applied entries."""
        checker = self.cluster.checker
        if checker.last_applied[self.name] - checker.states[self.name].snapshot_index >= limit:
            self._handle(HandlerCall(self.name, self.out.now, "on_compact", ()))

    def _transmit(self) -> None:
        """Send the call's messages by recipient, so that a loop over a set gives the same run in every process."""
        cluster = self.cluster
        self._sent.sort(key=_recipient)
        for to, message in self._sent:
            if cluster.trims and type(message) is AppendEntries and cluster.trims():
                self.out.send(self.peers[to], _with_entries(message, ()), DATAGRAM)
            elif cluster.loses_snapshot and type(message) is InstallSnapshot:
                cluster.loses_snapshot = False
            elif not (cluster.favorite and type(message) is RequestVoteReply and to != cluster.favorite):
                self.out.send(self.peers[to], message, DATAGRAM)

    def _check_disk(self, step: Step) -> None:
        """Start a copy of the server from its disk. This is slow, so a run does it once for each kind of change."""
        old, new, self._last_announced = self._last_announced, step.new, step.new
        has_compacted = new.snapshot_index != old.snapshot_index
        if new[1:4] == old[1:4] and not has_compacted:
            return
        if self._earlier_restart and not self.cluster.has_checked_memory:
            self._check_memory(step, *self._earlier_restart)
        has_saved = self._last_saved is step.call
        log_change = new.log[: len(old.log)] == old.log, len(new.log) > len(old.log), has_compacted
        kind = type(step.received), has_saved, new[1] == old[1], new[2] == old[2], log_change
        if kind in self.cluster.checked_saves:
            return
        self.cluster.checked_saves.add(kind)
        call = HandlerCall(self.name, step.call.at, "on_start", (_read_disk(self._disk),))
        if state := self._restart_copy(call, new.log):
            self._earlier_restart = dict(self._disk), state
            self.cluster.checker.check_saved(step, call, state, has_saved)

    def _check_memory(self, step: Step, disk: dict[str, Any], state: ServerState) -> None:
        """Check that an earlier disk restores what it restored then. Otherwise the server keeps state elsewhere."""
        self.cluster.has_checked_memory = True
        call = HandlerCall(self.name, step.call.at, "on_start", (_read_disk(disk),))
        again = self._restart_copy(call, state.log)
        if again and again[1:4] != state[1:4]:
            details = f"two restarts of {self.name} from the same disk gave different states"
            self.cluster.fail(
                PERSISTENT, f"{details}, so it keeps state somewhere else, which a crash would lose", call
            )

    def _restart_copy(self, call: HandlerCall, log: tuple[Entry, ...]) -> ServerState | None:
        """Return the state with which another instance starts. If that fails, end the run and return None."""
        cluster = self.cluster
        try:
            with redirect_stdout(StringIO()), cluster.submission.skipping_breakpoints():
                restarted = self._create(rng.stream(cluster.seed, "lab", "restart"), _NoEffects(self.out))
                cluster.submission.perform(call, restarted)
            return self._read(restarted, log)
        except MalformedState as error:
            cluster.fail(error.rule, f"after a restart of {self.name}, {error.problem}", call, error.attribute)
        except BaseException as error:
            cluster.report(cluster.submission.failure(error, f"a restart of {self.name}", call.at, call))
        return None

    def progress(self, peer: str) -> list[int] | None:
        """Return a leader's match index and next index for a peer, if it stores them as the handout suggests."""
        match, following = (index_for(self.server, key, peer) for key in ("match_index", "next_index"))
        return None if self._values[0] != "leader" or match is None or following is None else [match, following]

    def _state(self, old: ServerState) -> ServerState:
        """Return a copy of the server's state, or `old` itself if nothing has changed."""
        try:
            values = self._attributes(self.server)
        except AttributeError:
            return self._read(self.server, old.log)  # names the missing one
        if values == self._values:
            return old
        state = self._read(self.server, old.log)
        self._values = (*values[:3], list(values[3]), *values[4:])  # with a copy of the log
        return state

    def _read(self, server: Any, old_log: tuple[Entry, ...]) -> ServerState:
        state = read_state(server, self.cluster.names, old_log)
        if not self._has_snapshots:
            return state
        return with_snapshot(state, server, old_log, (entry for entry, _ in self.cluster.checker.committed))

    # -- the methods behind `RaftServer`; an exception here is reported with the student's line --
    def send(self, to: str, message: Any) -> None:
        if to not in self.peers:
            raise ValueError(f"{to!r} is not one of self.peers")
        kind = type(message)
        if kind not in _INTEGER_FIELDS or (kind is InstallSnapshot and not self._has_snapshots):
            raise TypeError(f"{message!r} is not one of this stage's messages")
        for field in _INTEGER_FIELDS[kind]:
            if type(getattr(message, field)) is not int:
                raise TypeError(f"{field} must be an integer, not {getattr(message, field)!r}")
        if kind is AppendEntries:
            message = _with_entries(message, tuple(message.entries))
            if message.entries and set(map(type, message.entries)) - {Entry}:
                raise TypeError("entries must be a list of Entry")
        elif kind is AppendEntriesReply and message.success and type(message.match_index) is not int:
            raise TypeError(f"match_index must be an integer, not {message.match_index!r}")
        elif kind is InstallSnapshot:
            message = deepcopy(message)
            self.cluster.sent_snapshots[self.name, message.last_included_index] = message
        self._call.mark(id(message))
        self.cluster.message_count += 1
        if self.cluster.message_count > RUN_BUDGET:
            details = f"the servers have sent more than {RUN_BUDGET:,} messages"
            self.cluster.fail(FLOOD, details, self._call, id(message))
            return
        self.cluster.first_messages.setdefault((self.name, to, kind, message.term), message)
        self._sent.append((to, message))

    def set_timer(self, name: object, length: Micros) -> None:
        self.out.set_timer((name,), length)
        self._timing.on_timer_set(name, length, self._call)

    def cancel_timer(self, name: object) -> None:
        self.out.cancel_timer((name,))
        self._timing.on_timer_ended(name, has_fired=False)

    def save(self, values: dict[str, Any]) -> None:
        self._last_saved = self._call
        for key, value in values.items():
            if value is not self._disk.get(key, ...):  # only an immutable value can be the saved copy itself
                self._disk[key] = _copy(value)
                self.out.save({key: (self._disk[key],)})  # a bare None would delete the key

    def applied(self, index: int) -> None:
        if type(index) is not int:
            raise TypeError(f"applied() takes an index, not {index!r}")
        self._applied.append(index)
        self._call.mark("applied")

    def reply(self, command: Any, result: Any) -> None:
        if type(command) is not Command or type(result) is not str:
            raise TypeError("reply() takes the client's Command and a string")
        if command.client in self.cluster.clients:
            self._answered.append(command)
            self._call.mark(command)
            self.cluster.replies.setdefault((self.name, command, result), self._call)
            if not self.cluster.loses_answers:
                self.out.send(Address(command.client, "client"), (command, result), DATAGRAM)
