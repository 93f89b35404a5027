"""Runs a scenario to its end with a given seed, and returns the `Result`.

The file and the seed determine the whole run. It ends at the scenario's `duration`, or when all verdicts are decided
(docs/scenarios.md#time).
"""

import os
from collections.abc import Callable, Sequence
from dataclasses import replace

from swarmsim.analysis.judging.missed import has_removed_a_route
from swarmsim.components.loader import attribute_errors_to
from swarmsim.scenario.faults.base import LinkRule
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.language.time_refs import TimeRef
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import read_scenario
from swarmsim.trace.recorder import Recorded
from .description import needs_gossip
from .gc_tuning import infrequent_gc
from .live import Simulation
from .result import Result


def run(
    scenario: Scenario | str | os.PathLike[str],
    seed: int | None = None,
    *,
    verbose: bool = False,
    until: Callable[[Recorded], bool] | None = None,
    on_event: Callable[[Recorded], None] | None = None,
    components: Sequence[type | str] | type = (),
    gossip: bool = True,
) -> Result:
    """Run a scenario, and judge it by its own keys. `tools.judged_run.run` adds the options, and explains the rest."""
    scenario = read_scenario(scenario)
    if components:
        scenario = scenario.using(components)
    with infrequent_gc(), attribute_errors_to(scenario.components):
        gossip = gossip or needs_gossip(scenario)
        if scenario.crash_point and (point := scenario.crash_point_settings) and point.after_write:
            scenario = _with_point_at_its_write(scenario, scenario.crash_point, point.after_write, seed)
        if scenario.is_session:
            from .replay import replay

            result = replay(scenario, lambda variant: _run_to_end(Simulation(variant, seed, live=False, gossip=gossip)))
            if not (verbose or until or on_event):
                return result
            # The final scenario runs once more, with the caller's callbacks and `verbose`.
            scenario = result.scenario
        simulation = Simulation(scenario, seed, live=False, verbose=verbose, on_event=on_event, gossip=gossip)
        return _run_to_end(simulation, until)


def _with_point_at_its_write(scenario: Scenario, point: TimelineEntry, write: str, seed: int | None) -> Scenario:
    """Move a saved crash point to the time at which its write now happens, if it still does."""
    from swarmsim.analysis.judging.commits import commits_of

    others = [entry for entry in scenario.timeline if entry is not point]
    for commit in commits_of(run(scenario.copy_with(timeline=others, compares=False), seed, gossip=False)):
        if commit.name == write:
            moved = replace(point, at=TimeRef(None, low=commit.at + 1, high=commit.at + 1))
            return scenario.copy_with(timeline=[moved if entry is point else entry for entry in scenario.timeline])
    return scenario


def _run_to_end(simulation: Simulation, until: Callable[[Recorded], bool] | None = None) -> Result:
    result = simulation.run_to_end(until)
    for label, state in simulation.timeline.states.items():
        rule = state.injection.state if state.injection else None
        if isinstance(rule, LinkRule) and rule.may_affect_skipped_gossip and not rule.effect_count:
            result.assumes_hit |= not has_removed_a_route(label, result.history)
    return result
