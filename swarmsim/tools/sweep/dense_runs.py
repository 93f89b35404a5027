"""Finds rare outages with *dense runs*, in which a scenario's failures come close together (docs/sweeps.md#uptime).

There is a run for each entry with a rate, because another entry may end its outages, and one with all of them. The
longest planned faults also get one each. Repairs keep their length, so the outages have about their real length.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from math import ceil, sqrt
from statistics import fmean
from typing import Any, NamedTuple

from swarmsim.analysis.history.down_causes import main_cause
from swarmsim.analysis.history.uptime import Subject, count_starts_without_data, down_periods, services_of
from swarmsim.api.values import UNITS, Micros, format_duration
from swarmsim.runner.result import Result
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.settings import Setting
from swarmsim.trace.events import ContainerFailing, FaultEnded, FaultStarted
from swarmsim.trace.recorder import Recorded
from .run_downtime import chance_outages, ended_early, is_planned, length_of

#: Dense runs have a seed of their own, so that their result does not depend on `--seeds`.
SEED = 0
#: The time from one failure of a node or container to its next, in repair times and at least.
GAP_IN_REPAIRS, MIN_GAP = 6, 6 * UNITS["h"]
#: The mean number of failures of each node or container lies in this range.
MIN_FAILURES, MAX_FAILURES = 12, 50
#: The number of planned faults that get a dense run.
MAX_PLANNED = 3
#: The seconds that an unseen outage is taken to last if nothing touched the subject: an election and a moved task.
MIN_UNSEEN = 60
MAX_RESTARTS = 200


class RareOutage(NamedTuple):
    """The worst that a dense run did to one subject. Times are in seconds."""

    unseen: float  # the length of the outages that the interval must allow for
    length: float  # of the longest outage, or 0
    is_endless: bool  # it outlasted all repairs
    cause: str
    settings: Sequence[str]  # the values of `--set` that give this run
    loses_data: bool

    def worse(self, other: RareOutage) -> RareOutage:
        worst = max(self, other, key=lambda outage: (outage.is_endless, outage.length))
        return worst._replace(unseen=max(self.unseen, other.unseen), loses_data=self.loses_data or other.loses_data)


def dense_settings(scenario: Scenario) -> Iterator[list[Setting]]:
    """Yield the settings of each dense run. Expectations are dropped, because they may name later times."""
    rated = [entry for entry in scenario.timeline if entry.rate]
    if not rated:
        return
    groups = [[entry] for entry in rated] + ([rated] if len(rated) > 1 else [])
    runs = [_close_together(scenario, group) for group in groups]
    runs += [_during(fault, rated, scenario.duration or 0) for fault in _long_planned_faults(scenario)]
    for times in runs:
        values: dict[str, Any] = {path: format_duration(time) for path, time in times.items()}
        if scenario.expect:
            values["expect"] = None
        yield [Setting.of(path, value) for path, value in values.items()]


def _close_together(scenario: Scenario, group: Sequence[TimelineEntry]) -> dict[str, Micros]:
    whole = length = scenario.duration or 0
    counts = {entry.index: _failures(whole / entry.rate.mtbf) for entry in group if entry.rate}
    # An entry at a later time changes the swarm, so the run must reach it.
    if not any(entry.at.high or entry.when for entry in scenario.timeline):
        lengths = (counts[entry.index] * max(MIN_GAP, GAP_IN_REPAIRS * _mean_repair(entry)) for entry in group)
        length = min(whole, max(lengths))
    times = {"duration": length}
    for entry in scenario.timeline:
        if entry.rate and entry.index in counts:
            gap = _whole_seconds((length - entry.at.high) / counts[entry.index])
            times[f"timeline.{entry.index}.mtbf"] = min(entry.rate.mtbf, gap)
        elif entry.rate:
            times[f"timeline.{entry.index}.mtbf"] = 36_500 * UNITS["d"]  # it stays, because others may refer to it
    return times


def _failures(expected: float) -> int:
    """Return as many failures as an unlucky run has, so that a limit on restarts is reached if it can be."""
    return min(MAX_FAILURES, max(MIN_FAILURES, ceil(expected + 2 * sqrt(expected))))


def _during(fault: TimelineEntry, rated: Sequence[TimelineEntry], duration: Micros) -> dict[str, Micros]:
    times = {"stop_at": min(duration - 1, fault.at.high + _mean_repair(fault))}
    for entry in rated:
        times[f"timeline.{entry.index}.at"] = fault.at.high
        times[f"timeline.{entry.index}.mtbf"] = _whole_seconds(_mean_repair(fault) / MIN_FAILURES)
    return times


def _long_planned_faults(scenario: Scenario) -> list[TimelineEntry]:
    """Return the planned faults at known times that last longer than any repair, without their repetitions."""
    limit = max((_mean_repair(entry) for entry in scenario.timeline if entry.rate), default=0)
    planned = (entry for entry in scenario.timeline if is_planned(entry) and not (entry.repeats or entry.step))
    known = (entry for entry in planned if entry.at.high == entry.at.low and not (entry.at.entry or entry.when))
    faults = (entry for entry in known if _mean_repair(entry) > max(limit, MIN_UNSEEN * UNITS["s"]))
    return sorted(faults, key=_mean_repair, reverse=True)[:MAX_PLANNED]


def longest_repair(scenario: Scenario) -> float:
    """Return the longest mean repair time in seconds. Even a dense run can miss an overlap of that length."""
    simulated = {entry.index for entry in _long_planned_faults(scenario)}
    return max((_mean_repair(entry) for entry in scenario.timeline if entry.index not in simulated), default=0) / 1e6


def _mean_repair(entry: TimelineEntry) -> Micros:
    return sum(entry.duration_range or ()) // 2


def _whole_seconds(time: float) -> Micros:
    return max(1, round(time / UNITS["s"])) * UNITS["s"]


class EndlessRestarts:
    """Ends a dense run once a service keeps failing for lack of another, although all is repaired.

    Days of such restarts would take many minutes to simulate, and would show nothing new.
    """

    def __init__(self) -> None:
        self._repairs: set[str] = set()
        self._failures: Counter[str] = Counter()

    def __call__(self, recorded: Recorded) -> bool:
        event = recorded.event
        if type(event) is FaultStarted and event.duration:
            self._repairs.add(event.entry)
        elif type(event) is FaultEnded:
            self._repairs.discard(event.entry)
            self._failures.clear()
        elif type(event) is ContainerFailing and event.needs and not self._repairs:
            self._failures[event.name] += 1
            return self._failures[event.name] > MAX_RESTARTS
        return False


def read_rare_outage(result: Result, subject: Subject, settings: Sequence[Setting], duration: Micros) -> RareOutage:
    """Measure a dense run. An endless outage would on average last for half of the original `duration`."""
    history = result.history
    steady = history.entries.steady_at or 0
    periods = [period for period in down_periods(history, subject) if period.since >= steady]
    outages = chance_outages(result, subject, periods)
    is_endless = bool(outages) and outages[-1][-1][0].until >= history.end and not result.scenario.stops_early
    worst = outages[-1] if is_endless else max(outages, key=length_of, default=[])
    if is_endless or ended_early(result):
        unseen = duration / 2e6
    elif lengths := [length_of(outage) for outage in outages]:
        unseen = fmean(lengths, weights=lengths)  # many short outages must not hide a long one
    else:
        unseen = max(_replacement_times(result, subject), default=MIN_UNSEEN)
    cause, texts = main_cause(worst).text if worst else "", ["=".join(setting) for setting in settings]
    return RareOutage(
        unseen, length_of(worst), is_endless, cause, texts, count_starts_without_data(history, subject) > 0
    )


def _replacement_times(result: Result, subject: Subject) -> Iterator[float]:
    """Yield the mean time for which each service lacked a replica. It would be down that long if it lost all."""
    downtime = result.history.downtime
    for name in services_of(subject):
        if name in downtime and downtime[name].outages and not result.scenario.stops_early:
            yield fmean(outage.until - outage.since for outage in downtime[name].outages) / 1e6
