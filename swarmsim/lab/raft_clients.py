"""The clients of the Raft lab's key-value stage, and the check that their results are linearizable.

Each append adds one letter and returns the new value, so the length of its result is its position among the appends.
No search over orders is needed: the results for a key must be prefixes of each other, each must include every result
that was returned before its request began, and every position needs an append of its own.
"""

from collections import deque
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from swarmsim.api.values import Micros
from swarmsim.machine import DATAGRAM, MILLISECOND, SECOND, Address, Machine, Outbox
from .raft import Command

RETRY_INTERVAL = 100 * MILLISECOND


class ClientOperation(NamedTuple):
    """A command that has been answered."""

    command: Command
    result: str
    began_at: Micros
    ended_at: Micros

    def __str__(self) -> str:
        times = f"sent at {self.began_at / SECOND:.3f} s, answered at {self.ended_at / SECOND:.3f} s"
        return f"{self.command.client}'s {self.command} ({times})"


class Results:
    """The commands that the clients have sent, and the results that they have received."""

    def __init__(self) -> None:
        self.answered: dict[Command, ClientOperation] = {}
        self.conflict: Command | None = None  # the other command that a wrong result contradicts, if there is one
        self._longest: dict[str, ClientOperation] = {}  # key -> the first operation with its longest result so far
        # command -> when it began, and the `_longest` of its key at that time
        self._requests: dict[Command, tuple[Micros, ClientOperation | None]] = {}

    def on_request(self, command: Command, now: Micros = 0) -> None:
        self._requests[command] = now, self._longest.get(command.key)

    def check_result(self, command: Command, result: str, now: Micros = 0) -> str:
        """Record a result. Return the reason why it is not linearizable, or ""."""
        longest = self._longest.get(command.key)
        began_at, earlier = self._requests[command]
        operation = self.answered[command] = ClientOperation(command, result, began_at, now)
        if longest is None or len(result) > len(longest.result):
            self._longest[command.key] = operation
        if problem := self._count_problem(command, result):
            return problem
        if not result.endswith(command.value):
            return f"an append returns the new value, which ends with {command.value!r}"
        if earlier and not result.startswith(earlier.result):
            problem = f"a client had already seen {earlier.result!r} before this request began"
            return problem + self._cite(earlier.command, command)
        if longest and not (result.startswith(longest.result) or longest.result.startswith(result)):
            problem = f"a client has seen {longest.result!r}, and no order of the appends gives both"
            return problem + self._cite(longest.command, command)
        return self._position_problem(command)

    def _appends(self, key: str, letter: str) -> list[Command]:
        return [other for other in self._requests if other.value == letter and other.key == key]

    def _length_before(self, command: Command) -> int:
        """Return the length that the key's value was known to have when the command began."""
        _, earlier = self._requests[command]
        return len(earlier.result) if earlier else 0

    def _count_problem(self, command: Command, result: str) -> str:
        for letter in dict.fromkeys(result):
            appends = self._appends(command.key, letter)
            if not appends:
                return f"nobody has appended {letter!r} to {command.key}"
            if result.count(letter) > len(appends):
                times = "once" if len(appends) == 1 else f"{len(appends)} times"
                problem = f"{letter!r} was appended {times} and applied more than {times}"
                return problem + self._cite(appends[-1], command)
        return ""

    def _position_problem(self, command: Command) -> str:
        """Check that each letter of the longest result has an append of its own, which matters for equal letters."""
        value = self._longest[command.key].result
        for letter in dict.fromkeys(value):
            appends = self._appends(command.key, letter)
            if len(appends) == 1 and command.value != letter:
                continue
            free = [position for position, other in enumerate(value, 1) if other == letter]
            for append in filter(self.answered.__contains__, appends):
                result = self.answered[append].result
                if len(result) not in free or len(result) <= self._length_before(append):
                    problem = f"{append.client}'s append has added no letter of its own to {result!r}"
                    same = [other for other in appends if other != command and other in self.answered]
                    return problem + self._cite(same[-1] if same else command, command)
                free.remove(len(result))
            # The unanswered appends are in the order of their requests, so each takes the earliest position it can.
            waiting = [append for append in appends if append not in self.answered]
            for number, position in enumerate(free):
                if number == len(waiting) or position <= self._length_before(waiting[number]):
                    return f"no append accounts for the {letter!r} at position {position} of {value!r}"
        return ""

    def _cite(self, other: Command, wrong: Command) -> str:
        """Record the command with which the wrong one conflicts, and return the words that name it."""
        if other == wrong:
            return ""
        self.conflict = other
        waiting = f"{other.client}'s {other} (sent at {self._requests[other][0] / SECOND:.3f} s, not answered yet)"
        return f": see {self.answered.get(other, waiting)}"


class KeyValueClient(Machine):
    """A client that sends one command at a time to all servers, and retries until one answers."""

    def __init__(
        self,
        servers: Sequence[str],
        on_request: Callable[[Command], int],
        on_answer: Callable[[str, Command, str], None],
    ) -> None:
        self.servers = servers
        self.on_request = on_request  # returns the seq of the trace event
        self.on_answer = on_answer
        self.waiting: deque[Command] = deque()
        self.attempts = 0  # how often the first waiting command has been sent

    def submit(self, command: Command, out: Outbox) -> None:
        self.waiting.append(command)
        if len(self.waiting) == 1:
            self._begin(out)

    def _begin(self, out: Outbox) -> None:
        if self.waiting:
            out.cause = self.on_request(self.waiting[0])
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
