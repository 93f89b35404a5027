"""Collects what happens to each client's command in a recorded run, to explain a wrong answer under "Why?"."""

from __future__ import annotations

from collections import Counter
from typing import NamedTuple

from swarmsim.api.values import Micros
from .raft import Command
from .raft_rules import ServerState, common_prefix_length


class _Event(NamedTuple):
    at: Micros
    kind: str  # send, append, apply, answer, restart or elect
    node: str
    command: Command | None
    verb: str
    details: str = ""


class CommandStory:
    def __init__(self) -> None:
        self._events: list[_Event] = []
        self._attempts: Counter[Command] = Counter()
        self._last_sent: dict[Command, Micros] = {}
        self._applied: dict[str, Counter[Command]] = {}  # by server, since its latest start
        self._applied_twice: dict[str, list[Command]] = {}  # by server, since its latest start

    def on_sent(self, at: Micros, command: Command) -> None:
        if self._last_sent.get(command) != at:  # an attempt goes to all servers
            self._last_sent[command] = at
            self._attempts[command] += 1
            count = self._attempts[command]
            words = ("sends", "") if count == 1 else ("retries", f"(attempt {count})")
            self._events.append(_Event(at, "send", command.client, command, *words))

    def on_answer(self, at: Micros, command: Command, server: str, result: str) -> None:
        self._events.append(_Event(at, "answer", server, command, "answers", f"with {result!r}"))

    def on_handled(self, at: Micros, name: str, old: ServerState | None, new: ServerState, applied: list[int]) -> None:
        def add(kind: str, command: Command | None, verb: str, details: str = "") -> None:
            self._events.append(_Event(at, kind, name, command, verb, details))

        if old is None:
            if name in self._applied:
                add("restart", None, f"restarts with a log of length {len(new.log)}")
            self._applied[name], self._applied_twice[name] = Counter(), []
        elif new.role == "leader":
            if old.role != "leader":
                add("elect", None, f"becomes leader in term {new.current_term}")
            kept = common_prefix_length(old.log, new.log)
            for index, entry in enumerate(new.log[kept:], kept + 1):
                if entry.command:
                    add("append", entry.command, "appends", f"at index {index}")
        for index in applied:
            if 1 <= index <= len(new.log) and (command := new.log[index - 1].command):
                self._applied[name][command] += 1
                is_again = self._applied[name][command] > 1
                if is_again:
                    self._applied_twice[name].append(command)
                add("apply", command, "applies", f"{'again, ' if is_again else ''}at index {index}")

    def explain(self, wrong: Command, server: str, conflict: Command | None) -> list[tuple[Micros, str]]:
        """Return the events that led to a server's wrong answer, latest first.

        They concern the wrong command and the one that it contradicts. Without that, the suspect is the latest append
        to the same key that the server has applied twice, or else the latest one that was answered.
        """
        answered = [event.command for event in self._events if event.kind == "answer"]
        suspects = [other for other in (*answered, *self._applied_twice.get(server, [])) if other and other != wrong]
        appends = [other for other in suspects if (other.op, other.key) == ("append", wrong.key)]
        commands = {wrong, conflict} if conflict else {wrong, *appends[-1:]}
        events = [event for event in self._events if event.command in commands]
        answerers = {(event.node, event.command) for event in events if event.kind == "answer"}
        began_at = events[0].at
        relevant = []
        for event in self._events:
            if event.command is None:
                is_relevant = event.at >= began_at and (event.kind == "elect" or event.node == server)
            elif event.kind == "apply":
                is_relevant = event.node == server or (event.node, event.command) in answerers
            else:
                is_relevant = event.kind != "send" or _has_effect(event, events)
            if is_relevant and (event.command is None or event.command in commands):
                relevant.append(event)
        is_ambiguous = len(set(map(str, commands))) < len(commands)
        return [(event.at, _describe(event, is_ambiguous)) for event in reversed(relevant)]


def _describe(event: _Event, shows_number: bool) -> str:
    command = event.command
    number = f"({command.client} #{command.number})" if command and shows_number else ""
    return " ".join(filter(None, (event.node, event.verb, str(command or ""), number, event.details)))


def _has_effect(attempt: _Event, events: list[_Event]) -> bool:
    """Return whether an attempt is a command's first, or the last one before a leader appended the command."""
    own = [event for event in events if event.command == attempt.command and event.kind in ("send", "append")]
    position = own.index(attempt)
    return position == 0 or any(event.kind == "append" for event in own[position + 1 : position + 2])
