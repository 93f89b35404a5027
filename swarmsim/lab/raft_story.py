"""Collects what happens to each client's command in a recorded run, to explain a wrong answer under "Why?"."""

from collections import Counter
from typing import NamedTuple

from swarmsim.api.values import Micros
from .raft import Command
from .raft_rules import ServerState, common_prefix_length


class _Event(NamedTuple):
    at: Micros
    node: str
    verb: str
    command: Command | None = None
    details: str = ""

    def describe(self, shows_number: bool) -> str:
        command = self.command
        number = f"({command.client} #{command.number})" if command and shows_number else ""
        return " ".join(filter(None, (self.node, self.verb, str(command or ""), number, self.details)))


class CommandStory:
    def __init__(self) -> None:
        self._events: list[_Event] = []
        self._attempts: Counter[Command] = Counter()
        self._last_sent: dict[Command, Micros] = {}
        self._repeated: dict[str, list[Command]] = {}  # server -> the commands of which it has applied a second copy

    def on_sent(self, at: Micros, command: Command) -> None:
        if self._last_sent.get(command) == at:
            return  # an attempt goes to all servers
        self._last_sent[command] = at
        self._attempts[command] += 1
        if self._attempts[command] == 1:
            self._events.append(_Event(at, command.client, "sends", command))
        else:
            self._events.append(_Event(at, command.client, "retries", command, f"(attempt {self._attempts[command]})"))

    def on_answer(self, at: Micros, command: Command, server: str, result: str) -> None:
        self._events.append(_Event(at, server, "answers", command, f"with {result!r}"))

    def on_handled(self, at: Micros, name: str, old: ServerState | None, new: ServerState, applied: list[int]) -> None:
        """Note a handler call. `old` is None if the server has just started."""

        def add(verb: str, command: Command | None = None, details: str = "") -> None:
            self._events.append(_Event(at, name, verb, command, details))

        if old is None:
            if name in self._repeated:
                source = f"from its snapshot up to index {new.snapshot_index}" if new.snapshot_index else ""
                add("restarts", None, source)
            self._repeated.setdefault(name, [])
        elif new.role == "leader":
            if old.role != "leader":
                add("leads", None, f"term {new.current_term}")
            kept = common_prefix_length(old.log, new.log)
            for index, entry in enumerate(new.log[kept:], kept + 1):
                if entry.command:
                    add("appends", entry.command, f"at index {index}")
        if old and new.snapshot_index > old.snapshot_index:
            verb = "installs" if new.snapshot_index > old.commit_index and not applied else "takes"
            add(verb, None, f"a snapshot up to index {new.snapshot_index}")
        for index in applied:
            if 1 <= index <= len(new.log) and (command := new.log[index - 1].command):
                is_repeated = any(entry.command == command for entry in new.log[: index - 1])
                if is_repeated:
                    self._repeated[name].append(command)
                add("applies", command, f"again at index {index}" if is_repeated else f"at index {index}")

    def explain(self, wrong: Command, server: str, conflict: Command | None) -> list[tuple[Micros, str]]:
        """Return the events that led to a server's wrong answer, latest first."""
        commands = self._involved(wrong, server, conflict)
        own = [event for event in self._events if event.command in commands]
        answerers = {(event.node, event.command) for event in own if event.verb == "answers"}

        def is_relevant(event: _Event) -> bool:
            if event.command is None:
                return event.at >= own[0].at and (event.verb == "leads" or event.node == server)
            if event.command not in commands:
                return False
            if event.verb == "applies":
                return event.node == server or (event.node, event.command) in answerers
            return event.verb != "retries" or _is_appended(event, own)

        is_ambiguous = len(set(map(str, commands))) < len(commands)
        return [(event.at, event.describe(is_ambiguous)) for event in reversed(self._events) if is_relevant(event)]

    def _involved(self, wrong: Command, server: str, conflict: Command | None) -> set[Command]:
        """Return the wrong command, the one that it contradicts, and an equal append that may have run twice."""
        answered = [event.command for event in self._events if event.verb == "answers" and event.command != wrong]
        appends = [other for other in answered if other and other.value and other.key == wrong.key]
        suspect = conflict or wrong
        repeated = [other for other in self._repeated[server] if other.value and str(other) == str(suspect)]
        if conflict or repeated:
            return {wrong, suspect, *repeated[-1:]}
        return {wrong, *appends[-1:]}  # the latest append gives the value that the answer should continue


def _is_appended(attempt: _Event, events: list[_Event]) -> bool:
    """Return whether a leader appended the command after this attempt and before the next one."""
    later = (event for event in events if event.command == attempt.command and event.at > attempt.at)
    return next((event.verb for event in later if event.verb in ("retries", "appends")), "") == "appends"
