"""Runs a student's `Server` as a machine of the simulator, and has the checker judge each of its handler calls."""

from __future__ import annotations

from collections.abc import Mapping
from copy import deepcopy
from typing import Any

from swarmsim.machine import DATAGRAM, Address, Machine, Outbox
from .raft import AppendEntries, AppendEntriesReply, Command, Entry, Message, RaftServer
from .raft_cluster import LabCluster
from .raft_progress import BUDGET, RUN_BUDGET
from .raft_rules import STALE_REPLY, Sent, ServerState
from .submission import INTERFACE


def _copy(value: Any) -> Any:
    """Copy a value. Entries are immutable, so a log needs no deep copy."""
    return list(value) if type(value) is list and set(map(type, value)) <= {Entry} else deepcopy(value)


def _is_invalid_entry(entry: Any) -> bool:
    return type(entry.term) is not int or entry.term < 1 or not isinstance(entry.command, Command | None)


class ServerMachine(Machine):
    """An adapter that calls the handlers of a student's server, performs its effects, and checks the result."""

    server: Any
    out: Outbox

    def __init__(self, cluster: LabCluster, name: str) -> None:
        self.cluster, self.name = cluster, name
        self.peers = {peer: Address(peer, "raft") for peer in cluster.names if peer != name}
        # The messages that the current handler call has sent, and the indexes that it has applied.
        self._sent: Sent = []
        self._applied: list[int] = []

    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> None:
        self.out = out
        attributes = {"me": self.name, "peers": list(self.peers), "random": out.rng, "_host": self}
        try:
            self.server = self.cluster.submission.create("Server", RaftServer, **attributes)
        except BaseException as error:
            self.cluster.record_exception(error, self.name)
            return
        self._call(out, "on_start", {key: _copy(value) for key, (value,) in saved.items()})

    def on_timer(self, name: Any, out: Outbox) -> None:
        self._call(out, "on_timer", *name)

    def on_message(self, src: Address, message: Any, out: Outbox) -> None:
        if type(message) is Command:
            self._call(out, "on_request", message)
        elif type(message) is AppendEntries:
            self._call(out, "on_message", src.node, message._replace(entries=list(message.entries)))
        else:
            self._call(out, "on_message", src.node, message)

    def _call(self, out: Outbox, handler: str, *arguments: Any) -> None:
        if not self.cluster.failure:
            self._handle(out, handler, arguments)
            self.cluster.blame(self.name)

    def _handle(self, out: Outbox, handler: str, arguments: tuple[Any, ...]) -> None:
        cluster, name, checker = self.cluster, self.name, self.cluster.checker
        if cluster.animation:
            cluster.animation.log_call(name, handler, arguments)
        self._sent, self._applied = [], []
        sender, received = arguments if handler == "on_message" else ("", None)
        try:
            is_stale = type(received) is AppendEntriesReply and received.term < checker.states[name].current_term
            progress_before = self.progress(sender) if is_stale else None
            getattr(self.server, handler)(*arguments)
            state = self._state()
        except BaseException as error:
            cluster.record_exception(error, name)
            return
        if state is None:
            return
        if cluster.animation:
            cluster.animation.on_handled(self, state, arguments, self._sent, self._applied)
        if handler == "on_start":
            checker.on_start(name, state, out.now)
        # A reply from an older term must not raise the leader's match index.
        if progress_before and (progress_after := self.progress(sender)):
            (old_match, _), (new_match, _) = progress_before, progress_after
            if new_match > old_match:
                details = f"{name}, in term {state.current_term}, raised match_index[{sender!r}] to {new_match}"
                cluster.fail(STALE_REPLY, f"{details} for a reply of term {received.term}")
        old_log = checker.states[name].log
        if cluster.on_overwrite and state.log[: len(old_log)] != old_log:
            cluster.on_overwrite(name)
        checker.on_handled(name, state, sender, received, self._sent, out.now)
        for index in self._applied:
            checker.on_applied(name, index)

    def progress(self, peer: str) -> list[int] | None:
        """Return a leader's match index and next index for a peer, if it stores them as the handout suggests."""
        try:
            server = self.server
            return [int(server.match_index[peer]), int(server.next_index[peer])] if server.role == "leader" else None
        except (AttributeError, LookupError, TypeError, ValueError):
            return None

    def _state(self) -> ServerState | None:
        """Return a copy of the server's state, or report a failure and return None if the state is malformed."""
        old_log = self.cluster.checker.states[self.name].log
        role, term, vote, log, commit = (getattr(self.server, field, ...) for field in ServerState._fields)
        if role not in ("follower", "candidate", "leader"):
            problem = 'self.role must be "follower", "candidate" or "leader"'
        elif type(term) is not int or type(commit) is not int or commit < 0:
            problem = "self.current_term and self.commit_index must be integers from 0"
        elif vote is not None and vote not in self.cluster.names:
            problem = "self.voted_for must be the name of a server, or None"
        elif type(log) is not list or set(map(type, log)) - {Entry}:
            problem = "self.log must be a list of Entry"
        elif tuple(log) != old_log and (invalid := next(filter(_is_invalid_entry, log), None)):
            problem = f"self.log has {invalid!r}; it starts empty, and an entry has a term from 1 and a Command or None"
        else:
            return ServerState(role, term, vote, tuple(log), commit)
        self.cluster.fail(INTERFACE, f"on {self.name}, {problem}")
        return None

    # -- the methods behind `RaftServer`; an exception here is reported with the student's line --
    def send(self, to: str, message: Any) -> None:
        if to not in self.peers:
            raise ValueError(f"{to!r} is not one of self.peers")
        if not isinstance(message, Message) or type(message.term) is not int:
            raise TypeError(f"{message!r} is not one of the four messages with an integer term")
        if type(message) is AppendEntries:
            message = message._replace(entries=tuple(message.entries))
            if set(map(type, message.entries)) - {Entry}:
                raise TypeError("entries must be a list of Entry")
            if self.cluster.trim_rng and self.cluster.trim_rng.random() < 0.5:
                message = message._replace(entries=())
        self.cluster.message_count += 1
        if self.cluster.message_count > RUN_BUDGET:
            self.cluster.fail(BUDGET, f"the servers have sent more than {RUN_BUDGET:,} messages")
            return
        self._sent.append((to, message))
        self.out.send(self.peers[to], message, DATAGRAM)

    def save(self, values: dict[str, Any]) -> None:
        self.out.save({key: (_copy(value),) for key, value in values.items()})  # a bare None would delete the key

    def applied(self, index: int) -> None:
        if type(index) is not int:
            raise TypeError(f"applied() takes an index, not {index!r}")
        self._applied.append(index)

    def reply(self, command: Any, result: Any) -> None:
        if type(command) is not Command or type(result) is not str:
            raise TypeError("reply() takes the client's Command and a string")
        if command.client in self.cluster.clients:
            self.out.send(Address(command.client, "client"), (command, result), DATAGRAM)
