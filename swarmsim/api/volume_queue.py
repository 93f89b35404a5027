"""Decides which cluster volume is processed next, and when a failed operation is retried.

Follows SwarmKit's volumequeue/queue.go, and is used by both managers and agents. Adding a volume that is already in the
queue reschedules it.
"""

from collections.abc import Callable, Generator
from typing import Any, Protocol

from .csi import CsiError
from .values import Micros

TIMER = "volumes"
BASE_RETRY: Micros = 100_000
MAX_RETRY: Micros = 600_000_000


def retry_after(attempt: int) -> Micros:
    """Return 0 for the first attempt, then 200 ms, 400 ms and so on, up to 10 min (`baseRetryInterval << attempt`)."""
    return min(BASE_RETRY << attempt, MAX_RETRY) if attempt else 0


class VolumeQueue:
    def __init__(self) -> None:
        self._waiting: dict[str, tuple[Micros, int]] = {}  # id -> (due time, attempt)

    def enqueue(self, id: str, attempt: int, now: Micros) -> None:
        """Schedule a volume. `attempt` is the number of attempts that have failed."""
        self._waiting.pop(id, None)
        self._waiting[id] = (now + retry_after(attempt), attempt)

    def pop(self, now: Micros) -> tuple[str, int] | None:
        """Remove the most overdue volume, and return its id and attempt. Ties go to the one that was added first."""
        due_times = {id: at for id, (at, _) in self._waiting.items() if at <= now}
        if not due_times:
            return None
        id = min(due_times, key=due_times.__getitem__)
        _, attempt = self._waiting.pop(id)
        return id, attempt

    def next_due(self) -> Micros | None:
        return min((at for at, _ in self._waiting.values()), default=None)


class VolumeOutbox(Protocol):
    """The part of an `Outbox` that `VolumeWork` needs."""

    now: Micros

    def start(self, handler: Generator[Any, Any, Any] | None) -> None: ...

    def set_timer(self, name: Any, delay: Micros) -> None: ...


class VolumeWork(VolumeQueue):
    """A queue that processes its volumes one at a time, for as long as any are due.

    `handle` processes one volume, and raises `CsiError` if it must be retried. Call `process_due` after adding a
    volume, and when the timer `TIMER` fires.
    """

    def __init__(self, handle: Callable[[str, Any], Generator[Any, Any]]) -> None:
        super().__init__()
        self._handle = handle
        self._working = False

    def process_due(self, out: VolumeOutbox) -> None:
        due = self.next_due()
        if due is not None and due <= out.now and not self._working:
            out.start(self._work(out))

    def _work(self, out: VolumeOutbox) -> Generator[Any, Any]:
        self._working = True
        while (due := self.pop(out.now)) is not None:
            id, attempt = due
            try:
                yield from self._handle(id, out)
            except CsiError:
                self.enqueue(id, attempt + 1, out.now)
        self._working = False
        at = self.next_due()
        if at is not None:
            out.set_timer(TIMER, at - out.now)
