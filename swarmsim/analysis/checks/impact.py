"""Says what happened to the services in a run, whether or not its file asked (docs/running.md#the-last-line).

From the worst to the least, the kinds are: a start without data that matters, replicas or a job's completions that are
missing at the end, time that clients could not reach a service, time with no replica serving, lost requests, and time
with fewer replicas. A service's outage is told once, as the longer of its times unreachable and down.

No leader, a paused update and a job that keeps failing are listed apart, because they need an operator.
"""

from collections.abc import Container, Iterable, Iterator
from enum import IntEnum, auto
from typing import NamedTuple

from swarmsim.api.grouping import group_by
from swarmsim.api.states import UPDATE_PAUSED, TaskState
from swarmsim.api.values import Micros
from swarmsim.text import count_of, format_length, format_rough, join_and
from ..history import History
from ..history.downtime import time_at_lowest
from ..history.endings import Ending, work_at_end
from ..history.long_runs import is_long
from ..history.requests import losses_by_service
from ..history.step_function import FOREVER, Period, clip_periods, period_at

MAX_KINDS = 2
_JOB_ENDINGS = (TaskState.COMPLETE, TaskState.FAILED, TaskState.REJECTED)


class Kind(IntEnum):
    """The kinds of impact, from the worst to the least."""

    LEADERLESS = auto()
    PAUSED = auto()
    DATA = auto()
    MISSING = auto()
    UNREACHABLE = auto()
    DOWN = auto()
    REQUESTS = auto()
    FEWER = auto()


class Impact(NamedTuple):
    kind: Kind
    size: int  # compares impacts of one kind: a count, or microseconds
    service: str
    fact: str  # completes the service's name, as in `ends with 1 of 2 replicas`
    others: str = ""  # a clause that names the other services with this kind of impact

    def __str__(self) -> str:
        return f"{self.service} {self.fact}{self.others}"


_OF_OTHERS = {
    Kind.DATA: "started without data",
    Kind.MISSING: "fell short",
    Kind.UNREACHABLE: "{were} unreachable",
    Kind.DOWN: "{were} down",
    Kind.REQUESTS: "lost some",
    Kind.FEWER: "lacked replicas",
}


def _losses(history: History) -> Iterator[Impact]:
    """Yield the missing replicas, starts without data and lost requests."""
    for name, service in history.services.by_name.items():
        if (work := work_at_end(history, name)).is_short:
            needed = count_of(work.needed, "completion" if service.is_job else "replica")
            yield Impact(Kind.MISSING, work.needed - work.done, name, f"ends with {work.done} of {needed}")
    for name, times in history.application.starts_without_data.items():
        fact = "started without its data" + (f" {len(times)} times" if len(times) > 1 else "")
        yield Impact(Kind.DATA, len(times), name, fact)
    for name, (lost, sent) in losses_by_service(history.clients).items():
        yield Impact(Kind.REQUESTS, lost, name, f"lost {lost} of {count_of(sent, 'request')}")


def _outages(history: History) -> Iterator[Impact]:
    format_time = format_rough if is_long(history) else format_length
    measured = Period(0, history.entries.failures_ended_at or FOREVER)  # as for the uptime, without the last repairs
    for name, downtime in history.downtime.items():
        work = work_at_end(history, name)
        if work.ending is Ending.FINISHED:
            continue
        kind, periods = Kind.DOWN, list(downtime.down_periods)
        if history.is_longer_unreachable(name):
            seen = history.unreachable[name]
            if format_time(seen.total_down) != format_time(downtime.total_down):
                kind, periods = Kind.UNREACHABLE, list(seen.down_periods)
        if periods := list(clip_periods(periods, measured)):
            total = sum(period.length for period in periods)
            length = format_time(total)
            time = f"{len(periods)} times, for {length} in all" if len(periods) > 1 else f"for {length}"
            yield Impact(kind, total, name, f"was {kind.name.lower()} {time}")
        elif downtime.outages and not work.is_short:
            worst = min(downtime.outages, key=lambda outage: (outage.lowest, -outage.length))
            count, total = f"{worst.lowest}/{worst.desired}", downtime.total_degraded
            fact = f"was at {count} for {format_time(total)}"
            if time_at_lowest(history, name, worst) < total:
                fact = f"lacked replicas for {format_time(total)}, at worst {count}"
            yield Impact(Kind.FEWER, total, name, fact)


def describe_impact(history: History, stated: Container[tuple[Kind, str]] = ()) -> list[Impact]:
    """Return the worst impact of each of the worst two kinds. It also names the other services of that kind.

    `stated` has the kinds that are left out, each with its service.
    """
    every = (*_losses(history), *_outages(history))
    impacts = [impact for impact in every if (impact.kind, impact.service) not in stated]
    impacts.sort(key=lambda impact: (impact.kind, -impact.size))
    described = []
    for worst, *others in list(group_by(impacts, lambda impact: impact.kind).values())[:MAX_KINDS]:
        verb = _OF_OTHERS[worst.kind].format(were="were" if len(others) > 1 else "was")
        rest = f", and {join_and([other.service for other in others], 2)} {verb} too" if others else ""
        described.append(worst._replace(others=rest))
    return described


def lasting_states(history: History) -> dict[tuple[Kind, str], Micros]:
    """Return since when the swarm has had no leader, and each update has been paused, if that lasts to the end."""
    period = period_at(history.without_leader, history.end)
    states = {(Kind.LEADERLESS, ""): period.since} if period else {}
    for name, service in history.services.by_name.items():
        if service.update.now in UPDATE_PAUSED and not service.removed:
            states[Kind.PAUSED, name] = service.update.times[-1]
    return states


def began_to_last(history: History, services: Iterable[str]) -> Micros | None:
    """Return when the first of the outages and paused updates began with which these services end. "" is the swarm."""
    names = set(services)
    times = [since for (_, name), since in lasting_states(history).items() if name in names]
    for name in names & history.downtime.keys():
        times += [loop.since for loop in history.crash_loops.of(name) if loop.until == FOREVER]
        times += [outage.since for outage in history.downtime[name].outages if not outage.is_over]
    return min(times, default=None)


def describe_needs(history: History, stated: Container[tuple[Kind, str]] = ()) -> Iterator[str]:
    """Yield the states at the end that need an operator, except those that are `stated`."""
    states = [state for state in lasting_states(history) if state not in stated]
    if (Kind.LEADERLESS, "") in states:
        yield "no leader at the end"
    if paused := [name for kind, name in states if kind is Kind.PAUSED]:
        yield f"the update of {join_and(paused, 2)} is paused"
    for name, job in history.services.by_name.items():
        if job.is_job and job.event and not job.removed and work_at_end(history, name).ending is Ending.RUNS:
            tasks = [t for id in job.tasks if (t := history.tasks.by_id[id].last).iteration == job.event.iteration]
            failed = [task.now is not TaskState.COMPLETE for task in tasks if task.now in _JOB_ENDINGS]
            if failed[-2:] == [True, True]:
                needed = len({task.name for task in tasks}) if job.mode == "global-job" else job.event.completions
                yield f"{name} keeps failing, with {job.completed.now} of {count_of(needed, 'completion')}"
