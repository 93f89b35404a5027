"""Simulates the deployment once per seed, and each failure in a forked copy of the process from there on.

The deployment is most of the work of a run on a large cluster. A copy produces the same trace as a run from the start.
Where the process cannot be forked safely, every run starts from the beginning.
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

from ..runner.collector import collecting_seldom
from ..runner.description import USE_DIGESTS, needs_gossip
from ..runner.live import Simulation
from ..runner.run import Result
from ..scenario.loader import Scenario
from .patience import Patience

T = TypeVar("T")


class Deployment:
    """A stack, and its simulation up to `steady` under the seed that was used last.

    `shared`: is more than one failure tried with a seed? Otherwise a fork would only cost time.
    """

    def __init__(self, scenario: Scenario, shared: bool = True) -> None:
        self.scenario = scenario
        self._shared = shared
        self._seed = -1
        self._simulation: Simulation | None = None

    def branch(self, failing: Scenario, seed: int, judge: Callable[[Result], T]) -> T | None:
        """What `judge` returns for a run of `failing`, which is the stack with a failure; None if it cannot branch."""
        if not (self._shared and _can_fork() and self._begins_alike(failing)):
            return None
        if seed != self._seed:
            self._seed, self._simulation = seed, None
            gc.collect(1)  # the previous deployment; a full collection would take longer than a small run
            with collecting_seldom():
                simulation = Simulation(self.scenario, seed, live=False, gossip=False)
                self._simulation = simulation if simulation.run_until_steady() else None
        deployed = self._simulation
        if deployed is None:
            return None

        def finish() -> T:
            deployed.continue_as(failing)
            return judge(deployed.run_to_end(Patience(failing).is_over))

        return _in_a_copy(finish)

    def _begins_alike(self, failing: Scenario) -> bool:
        own = self.scenario
        if own.timeline or own.duration is not None or needs_gossip(failing):
            return False
        return not any(entry.verb in USE_DIGESTS for entry in failing.timeline)


def _can_fork() -> bool:
    """Only on Linux, and in a worker whose only other thread waits for the end of its parent."""
    return sys.platform == "linux" and hasattr(os, "fork") and threading.active_count() <= 2


def _in_a_copy(work: Callable[[], T]) -> T | None:
    """None if the copy has failed in any way: the caller then does the work itself, and sees why."""
    reading, writing = os.pipe()
    with open(reading, "rb") as answers, open(writing, "wb") as answer:
        try:
            with warnings.catch_warnings(action="ignore", category=DeprecationWarning):  # about that one thread
                child = os.fork()
        except OSError:
            return None
        if not child:
            code = 1
            try:
                gc.freeze()  # or the collector would write to, and so copy, all memory
                answers.close()
                answer.write(pickle.dumps(work()))
                answer.flush()
                code = 0
            finally:
                os._exit(code)
        answer.close()
        data = answers.read()
    result: T | None = pickle.loads(data) if os.waitpid(child, 0)[1] == 0 else None
    return result
