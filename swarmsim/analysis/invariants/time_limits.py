"""The times that several invariants allow before they report a violation."""

from swarmsim.api.values import Micros

#: After a disturbance, a healthy node may still be marked DOWN for this long.
SETTLE_TIME: Micros = 60_000_000
#: Messages may arrive this long after the end of a fault that `holds_messages`.
MAX_MESSAGE_DELAY: Micros = 100_000_000
#: A write may be based on state that changed up to this long before it.
TIME_MARGIN: Micros = 1_000_000
#: A heartbeat period may differ by this much from the configured one (dispatcher/nodes.go).
HEARTBEAT_JITTER: Micros = 500_000
#: After a fault, a write may be queued this long behind earlier ones.
MAX_WRITE_DELAY: Micros = 5_000_000
#: The longest time that a replacement waits for the old task to stop (orchestrator/restart/restart.go).
OLD_TASK_TIMEOUT: Micros = 60_000_000
