"""Gives the impact of a run on an entry point. It applies `history.paths` to the forecasts in `services`."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial

from swarmsim.analysis.history.paths import overlaps, path_down
from swarmsim.analysis.history.step_function import FOREVER, Period
from swarmsim.trace.application import PathStep
from .services import Impact


def path_impact(path: Sequence[PathStep], impacts: Mapping[str, Impact]) -> Impact:
    """Return the longest continuous time during which any step of the path was down."""
    longest, crashing = 0, False
    for step in path:
        step_impacts = [impacts.get(name, Impact()) for name in step.services]
        min_down = len(step_impacts) - step.needed + 1
        crashing = crashing or sum(impact.crashing for impact in step_impacts) >= min_down
        if len(step_impacts) == 1:  # `down`, unlike the periods, includes a restart delay that outlasted the run
            longest = max(longest, step_impacts[0].down)
    merged = path_down(path, partial(_down_periods, impacts))
    if merged and merged[-1][1] == FOREVER:
        return Impact(down=longest, recovers=False, ends_down=True)
    longest = max([longest, *(until - since for since, until in merged)])
    return Impact(down=longest, crashing=crashing, down_periods=tuple(merged))


def path_unreachable(
    path: Sequence[PathStep], impacts: Mapping[str, Impact], unreachable: Mapping[str, Impact]
) -> Impact:
    """Return the time during which any step was down or unreachable. `no_route` is set if that is the longer time."""
    down, seen = path_impact(path, impacts), _down_or_unreachable(path, impacts, unreachable)
    if not seen:
        return down
    impact, worst = path_impact(path, {**impacts, **seen}), max(seen.values(), key=lambda impact: impact.rank)
    return replace(impact, no_route=worst.no_route) if impact.outlasts(down) else impact


def step_outages(step: PathStep, impacts: Mapping[str, Impact], unreachable: Mapping[str, Impact]) -> list[Period]:
    """Return the periods in which too few of the step's services were up and reachable."""
    seen = {**impacts, **_down_or_unreachable([step], impacts, unreachable)}
    return path_down([step], partial(_down_periods, seen))


def _down_or_unreachable(
    path: Sequence[PathStep], impacts: Mapping[str, Impact], unreachable: Mapping[str, Impact]
) -> dict[str, Impact]:
    """Return the combined impact on each service of the path that was unreachable."""
    seen = {}
    for name in (name for step in path for name in step.services if name in unreachable):
        # A cluster is also down without its quorum, although some members are still reachable.
        own = impacts.get(name, Impact())
        periods = overlaps([*_down_periods(impacts, name), *_down_periods(unreachable, name)], 1)
        seen[name] = replace(unreachable[name], crashing=own.crashing, down_periods=tuple(periods))
    return seen


def _down_periods(impacts: Mapping[str, Impact], name: str) -> list[Period]:
    impact = impacts.get(name, Impact())
    periods = [Period(*period) for period in impact.down_periods]
    return [*periods[:-1], Period(periods[-1].since, FOREVER)] if impact.ends_down else periods
