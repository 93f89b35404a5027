"""The clients of the Raft lab's key-value stage, and the check that their results are linearizable.

Each append adds a unique letter and returns the new value, so a result shows the order of all earlier appends. No
search over orders is needed: the results for a key must be prefixes of each other, and each must include every result
that was returned before its request began.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from typing import Any

from swarmsim.machine import DATAGRAM, MILLISECOND, Address, Machine, Outbox
from .raft import Command

RETRY_INTERVAL = 100 * MILLISECOND
LINEARIZABLE = "Linearizability: an operation appears to execute once, between its call and its response (section 8)"


class Results:
    """The commands that the clients have sent, and the results that they have received."""

    def __init__(self) -> None:
        self._longest: dict[str, str] = {}  # key -> its longest result so far
        self._longest_before: dict[Command, str] = {}  # command -> the longest result of its key when it began

    def on_request(self, command: Command) -> None:
        self._longest_before[command] = self._longest.get(command.key, "")

    def check_result(self, command: Command, result: str) -> str:
        """Record a result. Return the reason why it is not linearizable, or ""."""
        longest = self._longest.get(command.key, "")
        longest_before = self._longest_before[command]
        self._longest[command.key] = max(longest, result, key=len)
        appended_letters = {other.value for other in self._longest_before if other.key == command.key}
        for letter in result:
            if letter not in appended_letters:
                return f"nobody has appended {letter!r} to {command.key}"
            if result.count(letter) > 1:
                return f"{letter!r} was appended once and applied more than once"
        if not result.endswith(command.value):
            return f"an append returns the new value, which ends with {command.value!r}"
        if not result.startswith(longest_before):
            return f"a client had already seen {longest_before!r} before this request began"
        if not (result.startswith(longest) or longest.startswith(result)):
            return f"a client has seen {longest!r}, and no order of the appends gives both"
        return ""


class KeyValueClient(Machine):
    """A client that sends one command at a time to all servers, and retries until one answers."""

    def __init__(
        self, servers: Sequence[str], results: Results, on_answer: Callable[[str, Command, str], None]
    ) -> None:
        self.servers = servers
        self.results = results
        self.on_answer = on_answer
        self.waiting: deque[Command] = deque()
        self.attempts = 0  # how often the first waiting command has been sent

    def submit(self, command: Command, out: Outbox) -> None:
        self.waiting.append(command)
        if len(self.waiting) == 1:
            self._begin(out)

    def _begin(self, out: Outbox) -> None:
        if self.waiting:
            self.results.on_request(self.waiting[0])
            self.attempts = 0
            # Sends the first attempt.
            self.on_timer("retry", out)

    def on_timer(self, name: Any, out: Outbox) -> None:
        if self.waiting:
            self.attempts += 1
            for server in self.servers:
                out.send(Address(server, "raft"), self.waiting[0], DATAGRAM)
            out.set_timer("retry", RETRY_INTERVAL)

    def on_message(self, src: Address, message: Any, out: Outbox) -> None:
        command, result = message
        if self.waiting and self.waiting[0] == command:
            self.on_answer(src.node, self.waiting.popleft(), result)
            self._begin(out)
