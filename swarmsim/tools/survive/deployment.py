"""Simulates a stack's deployment once per seed, then runs each failure in a forked copy of the process.

On a large cluster, the deployment is most of the work of a run. A forked run produces the same trace as a run from the
start. If the process cannot be forked safely, every run starts from the beginning.
"""

from __future__ import annotations

import gc
import os
import pickle
import sys
import threading
import warnings
from collections.abc import Callable
from typing import TypeVar

from swarmsim.runner.description import may_lose_routes, needs_gossip
from swarmsim.runner.gc_tuning import infrequent_gc
from swarmsim.runner.live import Simulation
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario
from .early_stop import EarlyStop

T = TypeVar("T")


class CachedDeployment:
    """A stack, and its simulations up to `steady` with the most recent seed: one with gossip, and one without.

    Set `reuse` only if several failures are tried with each seed. Otherwise forking just costs time.
    """

    def __init__(self, scenario: Scenario, reuse: bool = True) -> None:
        self.scenario = scenario
        self._reuse = reuse
        self._seed = -1
        self._simulations: dict[bool, Simulation | None] = {}  # by whether gossip is simulated

    def run_forked(self, failing: Scenario, seed: int, judge: Callable[[Result], T]) -> T | None:
        """Run `failing`, the stack plus a failure, in a fork. Return `judge(result)`, or None if no fork worked."""
        if not (self._reuse and _can_fork() and self._has_same_start(failing)):
            return None
        if seed != self._seed:
            self._seed, self._simulations = seed, {}
            gc.collect(1)  # free the previous deployment; a full collection takes longer than a small run
        gossip = may_lose_routes(failing)
        if gossip not in self._simulations:
            with infrequent_gc():
                simulation = Simulation(self.scenario, seed, live=False, gossip=gossip)
                self._simulations[gossip] = simulation if simulation.run_until_steady() else None
        deployed = self._simulations[gossip]
        if deployed is None:
            return None

        def finish() -> T:
            deployed.continue_as(failing)
            return judge(deployed.run_to_end(EarlyStop(failing).is_over))

        return _call_in_fork(finish)

    def _has_same_start(self, failing: Scenario) -> bool:
        """Return whether `failing` runs exactly like the plain deployment until the stack is steady."""
        base = self.scenario
        if base.timeline or base.duration is not None or needs_gossip(failing):
            return False
        return not any(entry.action.uses_digests for entry in failing.timeline)


def _can_fork() -> bool:
    """Return whether forking is safe: on Linux, with no extra thread but the one that watches a worker's parent."""
    return sys.platform == "linux" and hasattr(os, "fork") and threading.active_count() <= 2


def _call_in_fork(work: Callable[[], T]) -> T | None:
    """Call `work` in a forked child. Return None on any failure, so that the caller repeats the work unforked."""
    read_fd, write_fd = os.pipe()
    with open(read_fd, "rb") as reader, open(write_fd, "wb") as writer:
        try:
            with warnings.catch_warnings(action="ignore", category=DeprecationWarning):  # the watcher thread is safe
                child = os.fork()
        except OSError:
            return None
        if not child:
            code = 1
            try:
                gc.freeze()  # otherwise the collector touches every page, which forces a copy
                reader.close()
                writer.write(pickle.dumps(work()))
                writer.flush()
                code = 0
            finally:
                os._exit(code)
        writer.close()
        data = reader.read()
    result: T | None = pickle.loads(data) if os.waitpid(child, 0)[1] == 0 else None
    return result
