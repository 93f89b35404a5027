"""Queues the latest status of each task until the dispatcher has received it.

Follows SwarmKit's agent/reporter.go. A queued status is never replaced by an earlier state. Only one request is in
flight at a time, and later changes go into the next one. Difference (2026-11-24): SwarmKit sends one request per task,
while we send all pending statuses together. The dispatcher batches them for 100 ms either way.
"""

from swarmsim.api.objects import TaskStatus

StatusUpdates = tuple[tuple[str, TaskStatus, int], ...]  # (task id, status, cause)


class Reporter:
    def __init__(self) -> None:
        self._pending: dict[str, tuple[TaskStatus, int]] = {}  # task id -> (status, cause)
        self._in_flight: StatusUpdates = ()

    def queue(self, task_id: str, status: TaskStatus, cause: int) -> None:
        queued = self._pending.get(task_id)
        if queued is None or status.state >= queued[0].state:
            self._pending[task_id] = (status, cause)

    @property
    def ready(self) -> bool:
        """True if there are statuses to send and no request is in flight."""
        return bool(self._pending) and not self._in_flight

    def take(self) -> StatusUpdates:
        """Return all pending statuses. They are in flight until `done` or `requeue` is called."""
        assert not self._in_flight, "two requests at a time"
        pending, self._pending = self._pending, {}
        self._in_flight = tuple((id, status, cause) for id, (status, cause) in pending.items())
        return self._in_flight

    def done(self) -> None:
        self._in_flight = ()

    def requeue(self) -> None:
        """Queue the statuses of a failed request or session again, except where a newer status has arrived."""
        newer = self._pending
        self._pending = {id: (status, cause) for id, status, cause in self._in_flight}
        self._in_flight = ()
        for id, (status, cause) in newer.items():
            self.queue(id, status, cause)

    def forget(self, task_id: str) -> None:
        self._pending.pop(task_id, None)
