"""Measures the effect of one run on each service, using the times of `History.downtime`, as `swarmsim run` does."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache

from swarmsim.analysis.checks import ConvergenceWatch
from swarmsim.analysis.checks.convergence import UPDATE_IN_PROGRESS
from swarmsim.analysis.checks.verdict import format_seconds
from swarmsim.analysis.history import History
from swarmsim.analysis.history.downtime import MIN_UPTIME
from swarmsim.analysis.history.services import ServiceHistory, should_run
from swarmsim.analysis.report.outages import why_under_replicated
from swarmsim.analysis.report.phrases import with_short_digests
from swarmsim.api.states import TaskState, UpdateState
from swarmsim.api.values import Micros, format_duration
from swarmsim.runner.result import Result
from swarmsim.scenario.workload.facts import LONG_DELAY
from swarmsim.trace.events import ContainerExited, ContainerFailing, StepAnswered, TaskChanged

PAUSED = (UpdateState.PAUSED, UpdateState.ROLLBACK_PAUSED)


@dataclass(frozen=True)
class Impact:
    """The effect of a run on one service. An `Impact` is falsy if the service was unaffected."""

    down: Micros = 0  # `down`, `degraded` and `longest` are the longest continuous times, as in `Downtime`
    degraded: Micros = 0
    longest: Micros = 0
    lowest: int = 0  # the fewest replicas during an outage
    desired: int = 0
    recovered: bool = True  # also True if the service is only waiting for its restart delay
    ends_down: bool = False
    crashing: bool = False  # the final version keeps crashing
    paused: bool = False  # the update is paused
    stuck: str = ""  # the condition that the update waits for forever, if any
    why: str = ""  # the reason why the service has not recovered
    down_periods: tuple[tuple[Micros, Micros], ...] = field(default=(), compare=False)
    no_route: str = ""  # the reason why clients had no route; if set, the times down are the times unreachable

    @property
    def total_down(self) -> Micros:
        return max(self.down, sum(until - since for since, until in self.down_periods))

    def outlasts(self, other: Impact, by: Micros = MIN_UPTIME) -> bool:
        """Return whether this impact's longest time down exceeds the other's by at least `by`."""
        return not other.ends_down and (self.ends_down or self.down - other.down >= by)

    @property
    def rank(self) -> tuple[bool, bool, bool, bool, Micros, bool, Micros]:
        """A sort key; greater is worse."""
        never = not self.recovered
        return never and self.ends_down, never, self.crashing, bool(self.stuck), self.down, self.paused, self.degraded

    def __bool__(self) -> bool:
        return any(self.rank)

    def __str__(self) -> str:
        """Describe the worst effect briefly, such as `down 20.1 s`."""
        if self.no_route:
            return f"unreachable {'until the end' if self.ends_down else format_seconds(self.down)}"
        if not self.recovered:
            return "down forever" if self.ends_down else "degraded forever"
        if self.crashing:
            return "crash loop"
        if self.stuck:
            return "update stuck"
        if self.down:
            return f"down {format_seconds(self.down)}"
        if self.paused:
            return "update paused"
        return f"degraded {format_seconds(self.degraded)}" if self.degraded else "unaffected"

    @property
    def reason(self) -> str:
        """The reason why the service has not recovered, or why its update is stuck."""
        return self.why or (f"the update {self.stuck}" if self.stuck else "")

    @property
    def in_full(self) -> str:
        """A description of all effects, not only the worst."""
        parts = [str(self)]
        if self.recovered and not self.crashing:
            parts += [f"down {format_seconds(self.down)}"] if self.down else []
            parts += [f"degraded {format_seconds(self.degraded)}"] if self.degraded else []
        if self.paused and self.recovered:  # if the service has not recovered, `why` mentions the pause
            parts.append("update paused")
        if parts[0] == "update paused":  # it then appears at both ends, and the duplicate is dropped below
            parts[0] = parts[-1] = "old tasks keep serving, update paused until somebody acts"
        return ", ".join(dict.fromkeys(parts))


def impacts(history: History) -> dict[str, Impact]:
    """Return the impact on each affected service, keyed by its full name."""

    @cache
    def watch() -> ConvergenceWatch:
        return _replay_convergence(history)

    crashing = _crashing_services(history)
    by_service = {}
    for name, service in history.services.by_name.items():
        if service.is_job or service.removed:
            continue
        downtime = history.downtime[name]
        worst = min(downtime.outages, key=lambda outage: outage.lowest, default=None)
        delay = 0 if downtime.recovered or name in crashing else _pending_delay(history, service)
        keeps_restarting = name in crashing and not _is_hopeless(history, service)
        recovered = downtime.recovered or bool(delay) or keeps_restarting
        impact = Impact(
            down=max(downtime.down, delay if downtime.ends_down else 0),
            degraded=max(downtime.degraded, 0 if downtime.ends_down else delay),
            longest=max(downtime.longest, delay),
            lowest=worst.lowest if worst else 0,
            desired=worst.desired if worst else 0,
            recovered=recovered,
            ends_down=downtime.ends_down and not recovered,
            crashing=name in crashing,
            paused=service.update.now in PAUSED,
            stuck=watch().describe_update_wait(name) if service.update.now in UPDATE_IN_PROGRESS else "",
            why="" if recovered else why_not_recovered(history, service),
            down_periods=downtime.down_periods,
        )
        if impact:
            by_service[name] = impact
    return by_service


def unreachable_impacts(history: History, own_impacts: Mapping[str, Impact]) -> dict[str, Impact]:
    """Return the time unreachable of each service for which a missing route added to the time down."""
    view, by_service = history.client_view, {}
    for name, service in history.services.by_name.items():
        if service.is_job or service.removed or (cause := view.cause(name)) is None:
            continue
        seen, own = view.downtime[name], own_impacts.get(name, Impact())
        # `own` knows whether a service that is down at the end only waits for its restart delay.
        ends_down = own.ends_down if history.downtime[name].ends_down else seen.ends_down
        by_service[name] = Impact(
            down=max(seen.down, own.down),
            recovered=not ends_down,
            ends_down=ends_down,
            down_periods=seen.down_periods,
            no_route=cause.reason,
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


def _crashing_services(history: History) -> set[str]:
    """Return the services in which a container of the final version exited on its own with an error."""
    services = set()
    for recorded in history.trace.of(ContainerExited):
        e: ContainerExited = recorded.event
        spec = history.services.by_name[e.service].event
        if e.why == "exited" and e.code and spec is not None and spec.ends_alone:
            task = history.tasks.by_id.get(e.task)
            if task is not None and task.last.template == spec.template:
                services.add(e.service)
    return services


def _is_hopeless(history: History, service: ServiceHistory) -> bool:
    """Return whether a crashing service's containers last less than a second, or a slot is no longer restarted."""
    spec = service.event
    if spec is None or spec.run_time < 1_000_000:
        return True
    tasks = desired_tasks(history, service)
    return len(tasks) < service.desired.now or any(e.now < TaskState.ASSIGNED for e in tasks)


def _pending_delay(history: History, service: ServiceHistory) -> Micros:
    """Return the restart delay if it is the only thing that the missing tasks still wait for at the end, or else 0."""
    spec, tasks = service.event, desired_tasks(history, service)
    waiting = [e for e in tasks if e.task not in history.tasks.containers]
    if spec is None or spec.restart_delay < LONG_DELAY or not history.nodes.leader.now:
        return 0
    ready = all(e.now is TaskState.READY and e.desired is TaskState.READY for e in waiting)
    return spec.restart_delay if waiting and ready and len(tasks) >= service.desired.now else 0


def why_not_recovered(history: History, service: ServiceHistory) -> str:
    """Explain why a service is still under-replicated at the end."""
    event = service.event
    if event is not None and service.update.now in PAUSED:
        text = f"{event.message.partition(' due to ')[0]} until somebody acts"
        if service.update.now is UpdateState.ROLLBACK_PAUSED:
            return text
        return f"{text}; with deploy: {{update_config: {{failure_action: rollback}}}} it goes back by itself"
    if delay := _pending_delay(history, service):
        return f"it starts again after its restart delay of {format_duration(delay)}"
    why = why_under_replicated(history, service) or _why_failing(history, service)
    if (error := rejection_error(history, service)) and error not in why:
        why += f"; its tasks are rejected: {error}"
    has_pending = any(e.now is TaskState.PENDING for e in desired_tasks(history, service))
    if event is not None and event.constraints and has_pending:
        why += f"; the file ties {service.name} to nodes with {' and '.join(event.constraints)}"
    return why


def _why_failing(history: History, service: ServiceHistory) -> str:
    failing = (r.event for r in history.trace.of(ContainerFailing) if r.event.service == service.name)
    needs = [e.needs for e in failing if e.needs and e.task in history.tasks.containers]
    return "its containers run but do not serve" + (f", because they need {needs[-1]}" if needs else "")


def rejection_error(history: History, service: ServiceHistory) -> str:
    """Return the error with which nodes reject the service's tasks, if none of them has ever started."""
    tasks = () if service.started else (history.tasks.by_id[task].last for task in sorted(service.tasks))
    return next((with_short_digests(e.error) for e in tasks if e.now is TaskState.REJECTED), "")


def deploy_error(result: Result) -> str:
    """Return the error from deploying the stack at 0s, or "" if the deployment succeeded."""
    return next((r.event.error for r in result.trace.of(StepAnswered) if not r.event.entry and r.event.error), "")


def _replay_convergence(history: History) -> ConvergenceWatch:
    watch = ConvergenceWatch()
    for recorded in history.trace:
        watch.on_event(recorded)
    return watch
