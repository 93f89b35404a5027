"""`swarmsim test --mutate`: finds the expectations that no broken swarm makes fail (docs/ci.md)."""

from __future__ import annotations

from collections.abc import Generator
from typing import Any

from ..checks import FAIL
from ..errors import SwarmsimError
from ..report.unused import EXPECTATION, Unused
from ..runner.description import needs_gossip
from ..runner.live import Simulation
from ..runner.result import Result
from ..trace.events import RunEnded
from .mutants import MUTANTS, Mutant

#: A broken swarm may restart tasks or retry a request without end. Its run stops after this many times the SimPy
#: events of the original run, plus the minimum, and is judged as far as it got.
EVENT_FACTOR, MIN_EVENTS = 2, 30_000
#: The longest simulated time between two looks at that number: an hour.
MAX_PAUSE = 3_600_000_000


def mutate(original: Result) -> tuple[dict[str, str], list[Unused]]:
    """The first mutant with which each expectation fails, and the expectations that fail with none.

    An expectation that held throughout is not tried, because `original.unused` reports it already.
    """
    undisturbed = {verdict.name for verdict in original.verdicts if verdict.undisturbed}
    left = [e for e in original.scenario.expect if not (e.waived or e.nothing_happens or e.text in undisturbed)]
    fails_with: dict[str, str] = {}
    for name, mutant in MUTANTS.items():
        failed = _failed(mutant, original) if left else set()
        fails_with |= {e.text: name for e in left if e.text in failed}
        left = [e for e in left if e.text not in failed]
    return fails_with, [Unused(EXPECTATION, e.text, "no broken swarm made it fail", e.line) for e in left]


def _failed(mutant: Mutant, original: Result) -> set[str]:
    """Only FAIL counts: a verdict that is UNKNOWN, because the swarm never becomes steady, was not tested."""
    try:
        broken = mutant(original.scenario)
    except SwarmsimError:  # the change contradicts the file, as an update setting does for a job
        return set()
    if broken is None:
        return set()
    simulation = Simulation(broken, original.seed, live=False, gossip=needs_gossip(broken))
    simulation.cluster.env.process(_end_after(MIN_EVENTS + EVENT_FACTOR * original.sim_events, simulation))
    result = simulation.run_to_end(until=lambda recorded: isinstance(recorded.event, RunEnded))
    return {verdict.name for verdict in result.standard_verdicts if verdict.state is FAIL}


def _end_after(events: int, simulation: Simulation) -> Generator[Any, Any, None]:
    """Looks less often while little happens, so that a run of many days stays cheap."""
    env = simulation.cluster.env
    pause, before = 1_000_000, 0
    while (count := env.scheduled()) <= events:
        pause = min(2 * pause, MAX_PAUSE) if count - before < events // 100 else 1_000_000
        before = count
        yield env.timeout(pause)
    simulation.trace.record(RunEnded("too many events"), int(env.now), 0)
