"""Spreads the timeouts of tasks that began to wait for their node's network attachments together.

A task takes its next step only after its status is in the agent's database, which commits one write at a time
(SwarmKit's agent/worker.go `newTaskManager` and agent/task.go `run`). Tasks that arrive together therefore begin their
30 s one write apart. On a full network, this decides whether the node ever gets an address, because the allocator
retries for a node only while it has a live task there (manager/allocator/network.go `doTaskAlloc`):

- If the dispatcher commits all rejections in one batch, other tasks take the freed addresses, and wait in turn.
- If they fall into two batches, the node gets an address. It keeps it if another task is assigned to it in time.
- If a write was slow, the address arrives while the remaining tasks are still waiting, and they start.

Difference: saving a status takes no time here, even on a slow disk. Only these timeouts are moved.
"""

from random import Random

from swarmsim.machine import MILLISECOND, Micros, Outbox

#: The time between two rejections, fitted to 36 full networks on Docker Engine 20.10.24, 16 of them with a busy disk.
WRITE_TIME: tuple[Micros, Micros] = (0, 10 * MILLISECOND)
SLOW_WRITE_TIME: tuple[Micros, Micros] = (100 * MILLISECOND, 400 * MILLISECOND)
SLOW_WRITE_PROBABILITY = 0.04


class WriteQueue:
    """The writes that preceded the waits of one node's tasks. Their durations are chosen only when a wait times out."""

    def __init__(self) -> None:
        self._rng: Random | None = None
        self._timed_out_at: Micros | None = None  # when the latest group of tasks reached its timeout
        self._lag: Micros = 0  # the lag of the latest task in that group

    def next_lag(self, out: Outbox) -> Micros:
        """Return how much later a task began its wait than the first of the tasks that reach their timeout now."""
        if out.now != self._timed_out_at:
            self._timed_out_at, self._lag = out.now, 0
        else:
            self._lag += self._write_time(out)
        return self._lag

    def _write_time(self, out: Outbox) -> Micros:
        if self._rng is None:
            self._rng = out.stream(f"task database/{out.address}")
        low, high = SLOW_WRITE_TIME if self._rng.random() < SLOW_WRITE_PROBABILITY else WRITE_TIME
        return low + int(self._rng.random() * (high - low))
