"""The dispatcher's timing constants and registration limit (SwarmKit manager/dispatcher/nodes.go, dispatcher.go)."""

from swarmsim.api.records import dataclass
from swarmsim.machine import Micros

GRACE_MULTIPLIER = 3  # a node is DOWN after this many heartbeat periods of silence
#: A node that was marked UNKNOWN when the leader changed gets twice the time.
UNKNOWN_MULTIPLIER = 2
RATE_LIMIT_PERIOD: Micros = 8_000_000
RATE_LIMIT_COUNT = 3
BATCH_INTERVAL: Micros = 100_000
MAX_BATCH_ITEMS = 10_000
ORPHAN_AFTER: Micros = 24 * 3_600_000_000


@dataclass(slots=True, eq=False)
class RateLimit:
    """A limit of 3 registrations in 8 s for a node that the dispatcher already tracks (nodes.go)."""

    attempts: int = 0
    registered_at: Micros | None = None

    def allows(self, now: Micros) -> bool:
        if self.registered_at is None or now - self.registered_at > RATE_LIMIT_PERIOD:
            self.attempts = 0
        self.attempts += 1
        if self.attempts > RATE_LIMIT_COUNT:
            return False
        self.registered_at = now
        return True
