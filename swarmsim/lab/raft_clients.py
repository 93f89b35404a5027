"""The clients of the Raft lab's key-value stage, and the check that what they see is linearizable.

Every append adds a letter of its own and returns the new value, so a result names the order of all appends before it.
That makes a search over orders unnecessary: the results of a key must be prefixes of each other, and each must include
all that had been returned when its request began.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from typing import Any

from ..machine import DATAGRAM, MILLISECOND, Address, Machine, Outbox
from .raft import Command

RETRY = 100 * MILLISECOND
LINEARIZABLE = "Linearizability: an operation appears to execute once, between its call and its response (section 8)"


class Results:
    """What the clients have asked for and seen."""

    def __init__(self) -> None:
        self._longest: dict[str, str] = {}  # by key
        self._known: dict[Command, str] = {}  # the longest result of its key when the command began

    def began(self, command: Command) -> None:
        self._known[command] = self._longest.get(command.key, "")

    def problem(self, command: Command, result: str) -> str:
        """Note a result, and return why it is impossible; "" if it is possible."""
        longest, known = self._longest.get(command.key, ""), self._known[command]
        self._longest[command.key] = max(longest, result, key=len)
        sent = {one.value for one in self._known if one.key == command.key}
        for letter in result:
            if letter not in sent:
                return f"nobody has appended {letter!r} to {command.key}"
            if result.count(letter) > 1:
                return f"{letter!r} was appended once and applied more than once"
        if not result.endswith(command.value):
            return f"an append returns the new value, which ends with {command.value!r}"
        if not result.startswith(known):
            return f"a client had already seen {known!r} before this request began"
        if not (result.startswith(longest) or longest.startswith(result)):
            return f"a client has seen {longest!r}, and no order of the appends gives both"
        return ""


class Client(Machine):
    """Sends one command at a time to all servers, again and again until one answers."""

    def __init__(self, servers: Sequence[str], results: Results, answered: Callable[[str, Command, str], None]) -> None:
        self.servers = servers
        self.results = results
        self.answered = answered
        self.waiting: deque[Command] = deque()
        self.attempts = 0  # of the first waiting command

    def submit(self, command: Command, out: Outbox) -> None:
        self.waiting.append(command)
        if len(self.waiting) == 1:
            self._begin(out)

    def _begin(self, out: Outbox) -> None:
        if self.waiting:
            self.results.began(self.waiting[0])
            self.attempts = 0
            self.on_timer("retry", out)

    def on_timer(self, name: Any, out: Outbox) -> None:
        if self.waiting:
            self.attempts += 1
            for server in self.servers:
                out.send(Address(server, "raft"), self.waiting[0], DATAGRAM)
            out.set_timer("retry", RETRY)

    def on_message(self, src: Address, message: Any, out: Outbox) -> None:
        command, result = message
        if self.waiting and self.waiting[0] == command:
            self.answered(src.node, self.waiting.popleft(), result)
            self._begin(out)
