"""Implements `swarmsim test --mutate`, which finds expectations that cannot fail (docs/ci.md).

It repeats a run with each mutant, a deliberately broken swarm. An expectation that always passes tests nothing.

Each mutant costs up to one more run per file and seed. A file fails only if an expectation is untested with every seed.
"""

from collections.abc import Generator
from dataclasses import replace
from typing import Any

from swarmsim.analysis.checks import FAIL
from swarmsim.analysis.checks.warnings import EXPECTATION, Unused
from swarmsim.errors import SwarmsimError
from swarmsim.runner.description import needs_gossip
from swarmsim.runner.live import Simulation
from swarmsim.runner.result import Result
from swarmsim.scenario.language.expectation import Expectation
from swarmsim.scenario.loader import Scenario
from swarmsim.trace.events import RunEnded
from .mutants import MUTANTS, Mutant

#: A broken swarm may restart tasks or retry a request forever. So its run is stopped and judged after `MIN_EVENTS`
#: SimPy events plus `EVENT_FACTOR` times the events of the original run.
EVENT_FACTOR, MIN_EVENTS = 2, 30_000
#: The event count is checked at least once per simulated hour.
MAX_POLL_INTERVAL = 3_600_000_000


def mutate(original: Result) -> tuple[dict[str, str], list[Unused]]:
    """Return the first mutant that breaks each expectation, and the expectations that no mutant breaks.

    An expectation that the run did not test counts as unbroken, and is left to the other seeds.
    """
    untested = {verdict.name for verdict in original.untested}
    judged = [e for e in original.scenario.expect if not (e.waived or e.nothing_happens)]
    remaining = [e for e in judged if e.text not in untested]
    fails_with: dict[str, str] = {}
    for name, mutant in MUTANTS.items():
        failed = _failed_checks(mutant, original) if remaining else set()
        fails_with |= {e.text: name for e in remaining if e.text in failed}
        remaining = [e for e in remaining if e.text not in failed]
    unbroken = (e for e in judged if e.text not in fails_with and not _accepts_harm(e, original))
    return fails_with, [Unused(EXPECTATION, e.text, "no broken swarm made it fail", e.line) for e in unbroken]


def _accepts_harm(e: Expectation, original: Result) -> bool:
    """Return whether the run passes only with this expectation, such as `running: 0..`, which need never fail."""
    others = [other for other in original.scenario.expect if other is not e]
    return bool(replace(original, scenario=original.scenario.copy_with(expect=others)).objections)


def _failed_checks(mutant: Mutant, original: Result) -> set[str]:
    """Return the checks that FAIL with the mutant. UNKNOWN is ignored: a swarm that is never steady tests nothing."""
    try:
        broken = mutant(original.scenario)
    except SwarmsimError:  # the mutant does not fit the file, such as an update setting on a job
        return set()
    if broken is None:
        return set()
    broken = broken.copy_with(expect=[_without_moment(e, broken) for e in broken.expect])
    simulation = Simulation(broken, original.seed, live=False, gossip=needs_gossip(broken))
    simulation.cluster.env.process(_end_after(MIN_EVENTS + EVENT_FACTOR * original.sim_events, simulation))
    result = simulation.run_to_end(until=lambda recorded: isinstance(recorded.event, RunEnded))
    return {verdict.name for verdict in result.standard_verdicts if verdict.state is FAIL}


def _without_moment(e: Expectation, scenario: Scenario) -> Expectation:
    """A count `until` a moment states an order, which no mutant changes. So it is tested if the events can happen."""
    moments = {entry.label for entry in scenario.timeline if entry.when is not None}
    return replace(e, until=None) if e.kind and e.kind.is_counter and e.until and e.until.entry in moments else e


def _end_after(events: int, simulation: Simulation) -> Generator[Any, Any]:
    """End the run after this many events. Poll less often while little happens, to keep very long runs cheap."""
    env = simulation.cluster.env
    interval, previous_count = 1_000_000, 0
    while (count := env.count_scheduled()) <= events:
        interval = min(2 * interval, MAX_POLL_INTERVAL) if count - previous_count < events // 100 else 1_000_000
        previous_count = count
        yield env.timeout(interval)
    simulation.trace.record(RunEnded("too many events"), int(env.now), 0)
