"""Simulates a stack's deployment once per seed, then runs each failure in a forked copy of the process.

On a large cluster, the deployment is most of the work of a run. A forked run produces the same trace as a run from the
start. If the process cannot be forked safely, every run starts from the beginning. Workers that are forked themselves
inherit the first six deployments from the main process, and simulate any further ones themselves. A deployment with
gossip and one without are separate. Runs with `--request`, a registry failure or a single `--failure` are not forked.
"""

import gc
import os
import pickle
import sys
import threading
from collections import Counter
from collections.abc import Callable, Iterable
from typing import NamedTuple

from swarmsim.runner.description import may_lose_routes, observes_gossip
from swarmsim.runner.gc_tuning import infrequent_gc
from swarmsim.runner.live import Simulation
from swarmsim.runner.result import Result
from swarmsim.runner.threads import own_repeaters, without_repeaters
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.survival.failure_cases import FailureCase
from .early_stop import EarlyStop

#: The most deployments that the workers share, which limits memory: the three default seeds, with and without gossip.
MAX_SHARED = 6


class _Start(NamedTuple):
    """Identifies a simulation of the deployment."""

    seed: int
    gossip: bool  # whether gossip is simulated


class CachedDeployment:
    """A stack, and its simulations up to `steady`: the shared ones, and those with the most recent seed.

    Set `reuse` only if several failures are tried with each seed. Otherwise forking just costs time.
    """

    def __init__(self, scenario: Scenario, reuse: bool = True) -> None:
        self.scenario = scenario
        self._reuse = reuse
        self._failing: dict[str, Scenario] = {}  # by the text of the failure's entries
        # A simulation is None if the stack does not become steady.
        self._shared: dict[_Start, Simulation | None] = {}
        self._recent: dict[_Start, Simulation | None] = {}

    def with_failure(self, failure: FailureCase) -> Scenario:
        """Return the stack plus a failure. It is built once for all seeds."""
        key = repr(failure.entries)
        if key not in self._failing:
            self._failing[key] = self.scenario.then(failure.entries)
        return self._failing[key]

    def share(self, runs: Iterable[tuple[FailureCase, int]], workers: int) -> None:
        """Before the workers are forked, simulate the deployments that each of them would otherwise repeat."""
        uses = Counter(self._start_of(self.with_failure(failure), seed) for failure, seed in runs)
        common = [start for start, count in uses.items() if start is not None and count >= workers]
        for start in common[:MAX_SHARED]:
            self._shared[start] = self._simulate(start)

    def run_forked[T](self, failing: Scenario, seed: int, judge: Callable[[Result], T]) -> T | None:
        """Run `failing`, the stack plus a failure, in a fork. Return `judge(result)`, or None if no fork worked."""
        start = self._start_of(failing, seed)
        deployed = None if start is None else self._deployed(start)
        if deployed is None:
            return None

        def finish() -> T:
            deployed.continue_as(failing)
            return judge(deployed.run_to_end(EarlyStop(failing).is_over))

        return _call_in_fork(finish)

    def _start_of(self, failing: Scenario, seed: int) -> _Start | None:
        """Return the deployment from which a run can be forked, or None if it must start from the beginning."""
        if self._reuse and _can_fork() and self._has_same_start(failing):
            return _Start(seed, may_lose_routes(failing))
        return None

    def _deployed(self, start: _Start) -> Simulation | None:
        if start in self._shared:
            return self._shared[start]
        if any(other.seed != start.seed for other in self._recent):
            self._recent.clear()
            gc.collect(1)  # free the previous deployment; a full collection takes longer than a small run
        if start not in self._recent:
            self._recent[start] = self._simulate(start)
        return self._recent[start]

    def _simulate(self, start: _Start) -> Simulation | None:
        with infrequent_gc():
            simulation = Simulation(self.scenario, start.seed, live=False, gossip=start.gossip)
            return simulation if simulation.run_until_steady() else None

    def _has_same_start(self, failing: Scenario) -> bool:
        """Return whether `failing` runs exactly like the plain deployment until the stack is steady."""
        base = self.scenario
        if base.timeline or base.duration is not None or observes_gossip(failing):
            return False
        return not any(entry.action.uses_digests for entry in failing.timeline)


def _can_fork() -> bool:
    """Return whether forking is safe: on Linux, with no other threads than those that stop for a fork."""
    return sys.platform == "linux" and hasattr(os, "fork") and threading.active_count() <= 1 + len(own_repeaters())


def _call_in_fork[T](work: Callable[[], T]) -> T | None:
    """Call `work` in a forked child. Return None on any failure, so that the caller repeats the work unforked."""
    read_fd, write_fd = os.pipe()
    with open(read_fd, "rb") as reader, open(write_fd, "wb") as writer:
        with without_repeaters():
            try:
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
