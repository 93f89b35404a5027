"""Proposes the store's transactions to Raft, one at a time and in the order in which they were submitted.

A write holds the store's update lock until Raft commits it (SwarmKit manager/state/store/memory.go `Update`, `Batch`).
Writes are therefore strictly serial, and a slow quorum blocks all writers. The lock is implemented as a queue. When
leadership is lost, all waiting writes fail with `LeadershipLost`, although one that was proposed may still commit.

A batch is committed in transactions of up to 200 changes.
"""

from collections import deque
from collections.abc import Callable
from dataclasses import field
from typing import Any

from swarmsim.api.records import dataclass
from swarmsim.api.states import Component
from swarmsim.errors import ApiError, LeadershipLost
from swarmsim.machine import SECOND, Micros
from ..store.actions import Proposal
from ..store.memory_store import COMPONENT_BY_MACHINE, MemoryStore
from ..store.transaction import Transaction

#: memory.go `MaxChangesPerTransaction`.
MAX_CHANGES_PER_TRANSACTION = 200
#: A proposal may not exceed `MAX_TRANSACTION_BYTES` (memory.go `MaxTransactionBytes`). A batch splits at `BATCH_BYTES`.
MAX_TRANSACTION_BYTES = 1536 * 1024
BATCH_BYTES = MAX_TRANSACTION_BYTES * 3 // 4
TOO_LARGE = "raft: raft message is too large and can't be sent"
#: A leader transfers leadership if one write holds the lock for longer (memory.go `WedgeTimeout`, raft.go `Run`).
WEDGE_TIMEOUT: Micros = 30 * SECOND

WriteCallback = Callable[[Any, Exception | None, int], None]  # result, error, cause
Propose = Callable[[Proposal, int, Callable[[int], None]], None]  # proposal, cause, on_commit(cause)


@dataclass(slots=True, eq=False)
class PendingWrite:
    """An `Update` or a `Batch` that is waiting for the lock or holding it."""

    changes: list[Callable[[Any], Any]]
    single: bool  # true for an `Update`, which has one change
    machine: str
    cause: int  # the trace event that led to the write
    done: WriteCallback
    position: int = 0  # the index of the next change to run
    results: list[Any] = field(default_factory=list)  # an update's return value, or a batch's error or None per change


class Proposer:
    """The update lock. `propose` passes a proposal to Raft, and `clock` returns the time for object timestamps."""

    def __init__(self, store: MemoryStore, propose: Propose, clock: Callable[[], int]) -> None:
        self.store = store
        self.propose = propose
        self.clock = clock
        self.leading = False
        self._queue: deque[PendingWrite] = deque()
        self._holder: PendingWrite | None = None
        self._held_since: Micros = 0
        self._granting = False

    # -- acquiring the lock --
    def update(self, machine: str, change: Callable[[Any], Any], cause: int, done: WriteCallback) -> None:
        self._submit(PendingWrite([change], True, machine, cause, done))

    def batch(self, machine: str, changes: list[Callable[[Any], Any]], cause: int, done: WriteCallback) -> None:
        self._submit(PendingWrite(changes, False, machine, cause, done))

    def _submit(self, write: PendingWrite) -> None:
        self._queue.append(write)
        if self._holder is None:
            self._grant_lock()

    def _grant_lock(self) -> None:
        """Give the lock to the oldest write. This loops because many writes in a row may have nothing to propose."""
        if self._granting:
            return
        self._granting = True
        try:
            while self._holder is None and self._queue:
                self._holder = self._queue.popleft()
                self._held_since = self.clock()
                self._run(self._holder)
        finally:
            self._granting = False

    @property
    def is_locked(self) -> bool:
        return self._holder is not None

    def is_wedged(self, now: Micros) -> bool:
        """Return whether one transaction has held the lock for more than 30 s (memory.go `Wedged`)."""
        return self._holder is not None and now - self._held_since > WEDGE_TIMEOUT

    # -- holding the lock --
    def _run(self, write: PendingWrite) -> None:
        """Run the write's changes until the transaction is full or none are left, then propose the transaction."""
        tx = Transaction(self.store, self.clock(), write.cause)
        while write.position < len(write.changes) and not _is_full(tx):
            change = write.changes[write.position]
            write.position += 1
            try:
                result = change(tx)
            except ApiError as error:
                if write.single:
                    return self._finish(write, None, error, write.cause)
                result = error
            write.results.append(result if write.single or isinstance(result, Exception) else None)
        if not tx.actions:
            return self._finish(write, write.results[0] if write.single else write.results, None, write.cause)
        if not self.leading:
            return self._finish(write, None, LeadershipLost(), write.cause)
        if tx.size > MAX_TRANSACTION_BYTES:
            return self._finish(write, None, ApiError("Unknown", TOO_LARGE), write.cause)
        proposal = Proposal(tuple(tx.actions), component_of(write.machine), write.machine)
        try:
            # This can fail, because the Raft core may have stepped down without reporting it yet.
            self.propose(proposal, write.cause, self._on_committed)
        except ApiError as error:
            self._finish(write, None, error, write.cause)
        return None

    def _on_committed(self, cause: int) -> None:
        """Continue or finish the lock holder's write, whose proposal has been applied to the store."""
        write = self._holder
        assert write is not None, "a commit without a proposal that waits"
        if write.position < len(write.changes):
            # A batch releases the lock between its transactions, so that other writers can interleave.
            self._queue.append(write)
            self._holder = None
            self._grant_lock()
        else:
            self._finish(write, write.results[0] if write.single else write.results, None, cause)

    def _finish(self, write: PendingWrite, result: Any, error: Exception | None, cause: int) -> None:
        self._holder = None
        write.done(result, error, cause)
        self._grant_lock()

    # -- leadership --
    def on_leadership_gained(self) -> None:
        self.leading = True

    def on_leadership_lost(self) -> None:
        """Fail every waiting write. As in raft.go, this must happen before any further entry is applied."""
        self.leading = False
        waiting = [write for write in (self._holder, *self._queue) if write is not None]
        self._queue.clear()
        self._holder = None
        for write in waiting:
            write.done(None, LeadershipLost(), write.cause)


def _is_full(tx: Transaction) -> bool:
    return len(tx.actions) >= MAX_CHANGES_PER_TRANSACTION or tx.size >= BATCH_BYTES


def component_of(machine: str) -> Component:
    """Return the component for a machine name, ignoring an instance suffix as in `jobs_orchestrator.2`."""
    return COMPONENT_BY_MACHINE.get(machine.partition(".")[0], Component.ORCHESTRATOR)
