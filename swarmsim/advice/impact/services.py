"""Measures the effect of one run on each service, using the times of `History.downtime`, as `swarmsim run` does.

`Downtime.recovered` is a measurement: all replicas were available when the run ended. `Impact.recovers` is a forecast
for a swarm that goes on: they were, or Docker will start the missing ones without anybody's help. The two differ if the
run ends during a long restart delay, or between two containers of a crash loop.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache, partial

from swarmsim.analysis.checks import ConvergenceWatch
from swarmsim.analysis.history import History
from swarmsim.analysis.history.constraints import explain_for_service
from swarmsim.analysis.history.downtime import MIN_UPTIME
from swarmsim.analysis.history.missing import describe_missing, main_obstacle, shortfall
from swarmsim.analysis.history.reasons import Reason
from swarmsim.analysis.history.services import ServiceHistory, should_run
from swarmsim.api.states import UPDATE_IN_PROGRESS, UPDATE_PAUSED, TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.runner.result import Result
from swarmsim.scenario.docker_import.error_text import safe_simulated_error
from swarmsim.scenario.workload.facts import LONG_DELAY
from swarmsim.text import format_length, format_range, with_short_digests
from swarmsim.trace.events import StepAnswered, TaskChanged


@dataclass(frozen=True)
class Impact:
    """The effect of a run on one service. An `Impact` is falsy if the service was unaffected."""

    down: Micros = 0  # `down`, `degraded` and `longest` are the longest continuous times, as in `Downtime`
    degraded: Micros = 0
    longest: Micros = 0
    lowest: int = 0  # the fewest replicas during an outage
    desired: int = 0
    recovers: bool = True  # the service has recovered, or will by itself; see the module's docstring
    ends_down: bool = False
    crashing: bool = False  # the final version keeps crashing
    paused: bool = False  # the update is paused
    stuck: str = ""  # the condition that the update waits for forever, if any
    why: str = ""  # the reason why the service has not recovered
    down_periods: tuple[tuple[Micros, Micros], ...] = field(default=(), compare=False)
    total_degraded: Micros = field(default=0, compare=False)  # the sum of all times degraded
    no_route: str = ""  # the reason why clients had no route; if set, the times down are the times unreachable

    @property
    def total_down(self) -> Micros:
        return max(self.down, sum(until - since for since, until in self.down_periods))

    @property
    def is_permanent(self) -> bool:
        """Whether the service or its update never returns to normal. A crash loop `recovers` again and again."""
        return not self.recovers or self.crashing or bool(self.stuck)

    def outlasts(self, other: Impact, by: Micros = MIN_UPTIME) -> bool:
        """Return whether this impact's longest time down exceeds the other's by at least `by`."""
        return not other.ends_down and (self.ends_down or self.down - other.down >= by)

    @property
    def rank(self) -> tuple[bool, bool, bool, bool, Micros, bool, Micros]:
        """A sort key; greater is worse."""
        never = not self.recovers
        return never and self.ends_down, never, self.crashing, bool(self.stuck), self.down, self.paused, self.degraded

    def times_among(self, by_seed: Iterable[Impact]) -> list[Micros]:
        """Return this impact's time down, or else degraded, and the same time of each seed that has that effect."""
        recovered = [impact for impact in (self, *by_seed) if impact.recovers]
        if self.down:
            return [impact.down for impact in recovered if impact.down]
        return [impact.degraded for impact in recovered if impact.degraded]

    def __bool__(self) -> bool:
        return any(self.rank)

    def __str__(self) -> str:
        return self.describe()

    def describe(self, by_seed: Iterable[Impact] = ()) -> str:
        """Describe the worst effect briefly, such as `down 20.1 s`, or with other seeds `down 14–20 s`."""
        if self.no_route:
            return f"unreachable {'until the end' if self.ends_down else format_length(self.down)}"
        if not self.recovers:
            return "down forever" if self.ends_down else "degraded forever"
        if self.crashing:
            return "crash loop"
        if self.stuck:
            return "update stuck"
        if self.down:
            return f"down {format_range(self.times_among(by_seed), is_short=True)}"
        if self.paused:
            return "update paused"
        return f"degraded {format_range(self.times_among(by_seed), is_short=True)}" if self.degraded else "unaffected"

    @property
    def reason(self) -> str:
        """The reason why the service has not recovered, or why its update is stuck."""
        return self.why or (f"the update {self.stuck}" if self.stuck else "")

    @property
    def in_full(self) -> str:
        """A description of all effects, not only the worst."""
        parts = [str(self)]
        if self.recovers and not self.crashing:
            parts += [f"down {format_length(self.down)}"] if self.down else []
            parts += [f"degraded {format_length(self.degraded)}"] if self.degraded else []
        if self.paused and self.recovers:  # if the service has not recovered, `why` mentions the pause
            parts.append("update paused")
        if parts[0] == "update paused":  # it then appears at both ends, and the duplicate is dropped below
            parts[0] = parts[-1] = "old tasks keep serving, update paused until somebody acts"
        return ", ".join(dict.fromkeys(parts))


def impacts(history: History) -> dict[str, Impact]:
    """Return the impact on each affected service, keyed by its full name."""
    watch = cache(partial(_replay_convergence, history))
    by_service = {}
    for name, service in history.services.by_name.items():
        if service.is_job or service.removed:
            continue
        downtime = history.downtime[name]
        worst = min(downtime.outages, key=lambda outage: outage.lowest, default=None)
        reasons = set() if downtime.recovered else missing_reasons(history, name)
        crashing = history.crash_loops.final_version_crashes(name)
        delay = 0 if crashing else _pending_delay(service, reasons)
        keeps_restarting = crashing and not _is_hopeless(service, reasons)
        recovers = downtime.recovered or bool(delay) or keeps_restarting
        degraded = max(downtime.degraded, 0 if downtime.ends_down else delay)
        impact = Impact(
            down=max(downtime.down, delay if downtime.ends_down else 0),
            degraded=degraded,
            longest=max(downtime.longest, delay),
            lowest=worst.lowest if worst else 0,
            desired=worst.desired if worst else 0,
            recovers=recovers,
            ends_down=downtime.ends_down and not recovers,
            crashing=crashing,
            paused=service.update.now in UPDATE_PAUSED,
            stuck=watch().describe_update_wait(name) if service.update.now in UPDATE_IN_PROGRESS else "",
            why="" if recovers else _why_not_recovered(history, service, reasons),
            down_periods=downtime.down_periods,
            total_degraded=max(downtime.total_degraded, degraded),
        )
        if impact:
            by_service[name] = impact
    return by_service


def unreachable_impacts(history: History, own_impacts: Mapping[str, Impact]) -> dict[str, Impact]:
    """Return the time unreachable of each service for which a missing route added to the time down."""
    by_service = {}
    for name, service in history.services.by_name.items():
        seen, own = history.unreachable[name], own_impacts.get(name, Impact())
        if service.is_job or service.removed or not (cause := main_obstacle(history, name, seen.down_periods)):
            continue
        # `own` knows whether a service that is down at the end only waits for its restart delay.
        ends_down = own.ends_down if history.downtime[name].ends_down else seen.ends_down
        by_service[name] = Impact(
            down=max(seen.down, own.down),
            recovers=not ends_down,
            ends_down=ends_down,
            down_periods=seen.down_periods,
            no_route=cause,
        )
    return by_service


def unreachable_as_json(by_seed: Sequence[Impact]) -> dict[str, float | None]:
    """Return the longest and the total time without an answer, each in seconds and for its worst seed."""
    times = {
        "longest_unreachable": max((impact.down for impact in by_seed), default=0),
        "total_unreachable": max((impact.total_down for impact in by_seed), default=0),
    }
    never = any(impact.ends_down for impact in by_seed)
    return {key: None if never else round(time / 1e6, 3) for key, time in times.items()}


def desired_tasks(history: History, service: ServiceHistory) -> list[TaskChanged]:
    """Return the tasks that should be running at the end, sorted by name."""
    tasks = (history.tasks.by_id[task].last for task in service.tasks)
    return sorted((e for e in tasks if should_run(e)), key=lambda e: (e.slot, e.name, e.task))


def missing_reasons(history: History, name: str) -> set[Reason]:
    """Return the reasons why the service lacks replicas at the end of the run."""
    missing = shortfall(history, name, history.end)
    return {group.status.reason for group in missing.groups} if missing else set()


def _is_hopeless(service: ServiceHistory, reasons: set[Reason]) -> bool:
    """Return whether a crashing service's containers last less than a second, or a replica gets no further one."""
    if service.event is None or service.event.run_time < MIN_UPTIME:
        return True
    return not reasons.isdisjoint((Reason.NOT_RESTARTED, Reason.NO_NODE, Reason.NO_ADDRESS, Reason.PENDING))


def _pending_delay(service: ServiceHistory, reasons: set[Reason]) -> Micros:
    """Return a long restart delay if it is the only thing that the missing replicas wait for, or else 0."""
    delay = service.event.restart_delay if service.event else 0
    only_waits = reasons and reasons <= {Reason.RESTART_DELAY, Reason.FAILED_START}
    return delay if only_waits and delay >= LONG_DELAY else 0


def _why_not_recovered(history: History, service: ServiceHistory, reasons: set[Reason]) -> str:
    """Return the reasons that every command gives for the missing replicas, and what in the file explains them."""
    event = service.event
    assert event is not None, f"{service.name} has outages, but is not in the store"
    # The run may end in the very microsecond in which the replicas are back.
    missing = describe_missing(history, service.name, history.end)
    parts = [with_short_digests(missing or describe_missing(history, service.name, history.end - 1))]
    if service.update.now in UPDATE_PAUSED:
        paused = "update" if service.update.now is UpdateState.PAUSED else "rollback"
        parts.append(f"{paused} paused until somebody acts")
    if service.update.now is UpdateState.PAUSED:
        parts.append("with deploy: {update_config: {failure_action: rollback}} it goes back by itself")
    if (error := rejection_error(history, service)) and error not in parts[0]:
        parts.append(f"its tasks are rejected: {error}")
    if unmet := explain_for_service(history, service.name, history.end):
        parts.append(unmet)
    elif event.constraints and Reason.PENDING in reasons:
        parts.append(f"the file ties {service.name} to nodes with {' and '.join(event.constraints)}")
    return "; ".join(parts)


def rejection_error(history: History, service: ServiceHistory) -> str:
    """Return the error with which nodes reject the service's tasks, if none of them has ever started."""
    tasks = () if service.started else (history.tasks.by_id[task].last for task in sorted(service.tasks))
    errors = (with_short_digests(e.error) for e in tasks if e.now is TaskState.REJECTED)
    return safe_simulated_error(next(errors, ""))


def deploy_error(result: Result) -> str:
    """Return the error from deploying the stack at 0s, or "" if the deployment succeeded."""
    errors = (r.event.error for r in result.trace.of(StepAnswered) if not r.event.entry and r.event.error)
    return safe_simulated_error(next(errors, ""))


def _replay_convergence(history: History) -> ConvergenceWatch:
    watch = ConvergenceWatch()
    for recorded in history.trace:
        watch.on_event(recorded)
    return watch
