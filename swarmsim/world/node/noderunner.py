"""Decides whether and when the engine restarts its swarm node after the node has stopped with an error.

Follows moby daemon/cluster/noderunner.go `handleNodeExit`. A node that was never ready stays down until the engine is
restarted. Any other node is restarted after 200 ms, then 400 ms, and so on up to 30 s. The delay doubles before each
wait, and is reset only when the engine restarts.
"""

from collections.abc import Callable, Generator, Mapping
from typing import Any

from swarmsim.machine import MILLISECOND, SECOND, Handler, Machine, Micros, Outbox

INITIAL_DELAY: Micros = 100 * MILLISECOND
MAX_DELAY: Micros = 30 * SECOND


class NodeRunner:
    """The restart backoff. Each start of the engine creates a new instance."""

    def __init__(self) -> None:
        self._delay = INITIAL_DELAY
        self._was_ready = False

    def on_node_exit(self, ready: bool) -> Micros | None:
        """Return the delay before the stopped node is restarted, or None if it is not restarted."""
        self._was_ready = self._was_ready or ready
        if not self._was_ready:
            return None
        self._delay = min(2 * self._delay, MAX_DELAY)
        return self._delay


class DelayedNodeRestart(Machine):
    """A machine that waits and then calls `start(cause)`. A host crash or `swarm leave` cancels it."""

    def __init__(self, delay: Micros, start: Callable[[int], None]) -> None:
        self.delay = delay
        self.start = start

    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        return self._wait(out)

    def _wait(self, out: Outbox) -> Generator[Any, Any]:
        yield out.sleep(self.delay)
        out.halt(out.address.machine)
        self.start(out.cause)
