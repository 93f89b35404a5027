"""Sums up the downtime of one run for `mean_uptime`, and tells planned downtime from that by chance."""

from bisect import bisect_right
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from swarmsim.analysis.history import History
from swarmsim.analysis.history.down_causes import Part, causes_in, time_by_cause, time_by_entry
from swarmsim.analysis.history.leaderless import working_managers
from swarmsim.analysis.history.step_function import Period, StepFunction, merge_periods
from swarmsim.analysis.history.uptime import (
    LEADER,
    Subject,
    Uptime,
    count_all_starts_without_data,
    count_starts_without_data,
    uptime_of,
)
from swarmsim.runner.result import Result
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.language.selectors import CountOf, flatten

#: The keys of entry points begin with this, which the name of a service cannot.
ENTRY_POINT = "entry point "


class RunDowntime(NamedTuple):
    """Sums up the periods in which a subject was down in one run. Times are in seconds."""

    measured: float
    is_complete: bool  # whether the run was measured to its end
    ends_down: bool
    outages: int
    longest: float  # without planned downtime
    squares: float  # the sum of the squared lengths, also without it
    causes: dict[str, float]  # the time down for each cause
    planned: float = 0  # the time down through entries that `is_planned`
    causes_by_entry: Mapping[str, float] = {}
    starts_without_data: int = 0  # those whose data matters
    planned_outages: int = 0
    all_starts_without_data: int = 0

    @property
    def total(self) -> float:
        return sum(self.causes.values())


NOT_MEASURED = RunDowntime(0, is_complete=False, ends_down=False, outages=0, longest=0, squares=0, causes={})


def subject_name(key: str) -> str:
    return key.removeprefix(ENTRY_POINT) or "the managers"


def ended_early(result: Result) -> bool:
    return result.ended_at < (result.scenario.duration or 0)


def subjects_of(result: Result, services: Sequence[str]) -> dict[str, Subject]:
    """Return the entry points of these services, the services and the `LEADER`, by their keys."""
    paths = (path for path in result.history.application.entry_points if path.service in services)
    subjects: dict[str, Subject] = {ENTRY_POINT + path.name: path for path in paths}
    return subjects | {result.scenario.stack.short_name(name): name for name in (*services, LEADER)}


def guessed_needs(result: Result, services: Sequence[str]) -> list[str]:
    paths = (path for path in result.history.application.entry_points if path.service in services)
    names = dict.fromkeys(name for path in paths for step in path.guessed for name in step.services)
    return [result.scenario.stack.short_name(name) for name in names]


def read_downtimes(result: Result, services: Sequence[str]) -> dict[str, RunDowntime]:
    """Measure the subjects of these services. Those without an uptime are left out."""
    subjects = subjects_of(result, services)
    uptimes = {key: uptime_of(result.history, subject) for key, subject in subjects.items()}
    return {key: _read_downtime(result, subjects[key], uptime) for key, uptime in uptimes.items() if uptime}


def _read_downtime(result: Result, subject: Subject, uptime: Uptime) -> RunDowntime:
    history = result.history
    parts = causes_in(history, subject, uptime.down_periods)
    if subject == LEADER:
        measured, causes = uptime.period.length, _leader_causes(history, uptime)
    else:
        service = history.services.by_name[subject if isinstance(subject, str) else subject.service]
        desired = [Period(since, until) for since, until, count in service.desired.spans(*uptime.period) if count]
        measured = sum(period.length for period in merge_periods([*desired, *uptime.down_periods]))
        causes = time_by_cause(parts)
    by_chance = chance_outages(result, subject, uptime.down_periods)
    lengths = [length_of(outage) for outage in by_chance]
    return RunDowntime(
        measured=measured / 1e6,
        is_complete=not (ended_early(result) or history.why_not_measured),
        ends_down=uptime.ends_down,
        outages=len(uptime.down_periods),
        longest=max(lengths, default=0),
        squares=sum(length**2 for length in lengths),
        causes={cause: time / 1e6 for cause, time in causes.items()},
        planned=round(uptime.down / 1e6 - sum(lengths), 6),
        planned_outages=len(uptime.down_periods) - len(by_chance),
        causes_by_entry={name: time / 1e6 for name, time in time_by_entry(history, parts).items()},
        starts_without_data=count_starts_without_data(history, subject),
        all_starts_without_data=count_all_starts_without_data(history, subject),
    )


def is_planned(entry: TimelineEntry) -> bool:
    """Return whether an entry does the same in every run: it has no rate, condition, random length or random target."""
    low, high = entry.duration_range or (0, 0)
    targets = flatten(entry.targets.get(entry.verb))
    waits_for_chance = entry.when is not None and entry.step is None
    return not (entry.rate or waits_for_chance or low < high or any(isinstance(part, CountOf) for part in targets))


def chance_outages(result: Result, subject: Subject, periods: Iterable[Period]) -> list[list[Part]]:
    """Return the parts of each outage that were not planned. If it follows a random failure, that is all of it."""
    labels = {entry.label for entry in result.scenario.timeline if is_planned(entry)}
    actions = result.history.entries.actions
    outages = []
    for period in periods:
        parts = causes_in(result.history, subject, [period])
        earlier = bisect_right(actions, period.since, key=lambda action: action.at)
        if earlier and actions[earlier - 1].label in labels:
            parts = [(part, cause) for part, cause in parts if cause.entry is None or cause.entry.label not in labels]
        if parts:
            outages.append(parts)
    return outages


def length_of(parts: Sequence[Part]) -> float:
    return sum(period.length for period, _ in parts) / 1e6


def _leader_causes(history: History, uptime: Uptime) -> Counter[str]:
    times: Counter[str] = Counter()
    for down in uptime.down_periods:
        spans = history.derived(_has_quorum).spans(*down)
        times["election" if all(has_quorum for _, _, has_quorum in spans) else "no quorum"] += down.length
    return times


def _has_quorum(history: History) -> StepFunction[bool]:
    has_quorum = StepFunction(True)
    for part in working_managers(history, Period(0, history.end)):
        has_quorum.put(part.period.since, 2 * part.connected > part.members)
    return has_quorum
