"""Finds the problems that follow from how long a plan's containers take, or from not knowing that."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any

from swarmsim.advice.findings.finding import Basis, Finding, Level
from swarmsim.advice.impact.services import Impact
from swarmsim.api.behaviour import NEVER
from swarmsim.api.findings import Cause
from swarmsim.api.health import first_verdict, health_check
from swarmsim.api.specs import ContainerBehaviour, ServiceSpec
from swarmsim.api.values import Micros, format_duration
from swarmsim.machine import SECOND
from swarmsim.scenario.compose.measured import TOO_LONG
from swarmsim.scenario.workload.times import ContainerTimes, TimeSource, describe_periods
from swarmsim.text import Predicate, count_of, format_range
from .changes import Action
from .locations import about
from .planner import Plan
from .rollout import simulate, with_behaviours

_OLD_GRACE = "A running container keeps its old stop_grace_period. The new one counts from the next update on."


def time_findings(plan: Plan) -> Iterator[Finding]:
    yield from _killed(plan)
    yield from _stricter_checks(plan)
    yield from _discarded_starts(plan)
    yield from _slow_hints(plan)


def how_to_know_times(plan: Plan, keys: Collection[str] = ("listen", "stop")) -> str:
    if plan.running.times is None:
        return "Measure the times with --from-docker or `swarmsim times`, or give them in x-sim."
    example = ", ".join({"listen": "listen: 20s", "stop": "stop: 10s"}[key] for key in keys)
    return f"The swarm does not show these times, so give them with x-sim: {{{example}}}."


def discarded_times(plan: Plan) -> list[str]:
    """Return a phrase for each service that the deploy starts, and whose measured start is not simulated."""
    starts = {name: plan.times[name].discarded_start for name in plan.starting_services}
    return [start.describe(plan.short_name(name)) for name, start in starts.items() if start]


def passing_on_assumptions(plan: Plan) -> list[str]:
    """Return the restarted services that meet `--max-downtime`, but not all of whose times are known."""
    return [name for name in _passing(plan) if not plan.times[name].is_known]


def margins(plan: Plan) -> dict[str, Micros]:
    """Return how much slower each service of `passing_on_assumptions` may be, by its name in the file."""
    limit, by_name = plan.options.max_downtime or 0, {}
    for name in passing_on_assumptions(plan):
        behind = (impact.down for entry, impact in plan.entry_points if name in entry.services)
        by_name[plan.short_name(name)] = plan.times[name].margin(limit - max([plan.impact(name).down, *behind]))
    return by_name


def _passing(plan: Plan) -> list[str]:
    limit = plan.options.max_downtime
    if limit is None:
        return []
    impacts = {name: plan.impact(name) for name in plan.with_action(Action.REPLACED) if plan.impacts_by_seed(name)}
    down = {name for name, service in plan.running.services.items() if service.state and service.state.is_down}
    return [name for name, each in impacts.items() if each.down <= limit and not each.ends_down and name not in down]


def _killed(plan: Plan) -> Iterator[Finding]:
    for name in (name for name in plan.sent if name in plan.running.services):
        times, is_replaced = plan.times[name], plan.changes[name].action is Action.REPLACED
        is_raised = is_replaced and plan.sent[name].task.container.stop_grace > times.container.stop_grace
        if not times.never_stops:
            if is_raised and times.may_be_killed:
                yield _killed_once_more(plan, name)
            continue
        message = Predicate(
            "is always killed at the end of its", "are always killed at the end of their", "grace period"
        )
        details = [f"Docker waits for {format_range(times.stop)} whenever it stops one of the running containers."]
        if is_raised:
            details.append(_OLD_GRACE)
        if times.stop_source is TimeSource.MEASURED:
            details.append(f"This happened to the {count_of(times.measured_tasks('stop'), 'task')} that stopped last.")
        fix = (
            "Make the program exit on its stop signal; a shell script has to start it with `exec`. "
            "If it only needs more time, raise stop_grace_period."
        )
        level: Level = "warning" if is_replaced else "note"
        yield about(plan, name, level, "killed", message, *details, key="stop_grace_period", fix=fix)


def _killed_once_more(plan: Plan, name: str) -> Finding:
    grace = format_duration(plan.times[name].container.stop_grace)
    message = Predicate("can still be", "can still be", f"killed after {grace} in this deploy")
    fix = "Deploy while it has no work to finish."
    return about(plan, name, "warning", "killed", message, _OLD_GRACE, key="stop_grace_period", fix=fix)


def _stricter_checks(plan: Plan) -> Iterator[Finding]:
    """Warn about a health check that gives up within the range in which the measured containers became ready."""
    for name in plan.with_action(Action.CREATED, Action.REPLACED):
        if ready := plan.times[name].may_miss_its_check:
            message = f"the health check of {plan.short_name(name)} may give up before the container is ready"
            why = (
                f"The measured containers were ready after {format_range(ready)}. The plan assumes that it is in time."
            )
            fix = f"Set start_period to at least {format_duration(max(ready))}."
            yield about(plan, name, "warning", "no-start", message, why, key="healthcheck", fix=fix, subject="health")


def _discarded_starts(plan: Plan) -> Iterator[Finding]:
    """Simulate the deploy again, with the starts that were discarded.

    A start that is discarded only for its length is an error, because a shorter one would have been simulated.
    """
    starts = {name: start for name in _passing(plan) if (start := plan.times[name].discarded_start)}
    limit = plan.options.max_downtime
    if not starts or limit is None:
        return
    # Any start above the limit has the same verdict, and one of several days would outlast the simulation.
    slow = {name: _starting_in(plan.times[name], min(start.time, limit + SECOND)) for name, start in starts.items()}
    for name, down in _downtimes_with(plan, slow).items():
        if down > limit:
            level: Level = "error" if starts[name].key == TOO_LONG else "warning"
            why = f"The swarm had {starts[name].describe(plan.short_name(name))}."
            fix = "If you know how long a start takes without a pull or a wait, give that with x-sim: {start: 20s}."
            yield _may_break(plan, level, "downtime", name, "", why, fix)


def _starting_in(times: ContainerTimes, time: Micros) -> dict[str, Any]:
    """Return the `x-sim` value with which a task runs after this time, including the wait for its first probe."""
    check = health_check(times.container)
    start = max(0, time - first_verdict(check, 0).after) if check else time
    return {"start": (start, start)}


def _slow_hints(plan: Plan) -> Iterator[Finding]:
    """Simulate the deploy again, with the periods that the file allows in place of the assumed times."""
    hints = {name: keys for name in passing_on_assumptions(plan) if (keys := _hinted_times(plan.times[name]))}
    limit = plan.options.max_downtime
    if not hints or limit is None:
        return
    for name, down in _downtimes_with(plan, hints).items():
        if down > limit:
            keys = hints[name]
            why = f"If it needs its whole {describe_periods(keys)}, the time down is {format_range([down])}."
            key = "healthcheck.start_period" if "listen" in keys else "stop_grace_period"
            level: Level = "error" if plan.times[name].allowed else "warning"
            yield _may_break(plan, level, Cause.ASSUMED_TIMES, name, key, why, how_to_know_times(plan, keys))


def _may_break(plan: Plan, level: Level, rule: str, name: str, key: str, why: str, fix: str) -> Finding:
    assert plan.options.max_downtime is not None
    message = Predicate("may break", "may break", f"the {format_duration(plan.options.max_downtime)} of --max-downtime")
    is_doubt = (level, rule) == ("error", Cause.ASSUMED_TIMES)
    keys = {"subject": key or "start", "basis": Basis.NOT_KNOWN, "is_doubt": is_doubt}
    return about(plan, name, level, rule, message, why, key=key, fix=fix, **keys)


def _downtimes_with(plan: Plan, times: Mapping[str, Mapping[str, Any]]) -> dict[str, Micros]:
    """Return how long each of these services, or an entry point that needs it, is down with other `x-sim` times."""

    def slowed(keys: Collection[str], spec: ServiceSpec) -> ContainerBehaviour:
        own = times.get(spec.name, {})
        return replace(spec.task.container.behaviour, **{key: own[key] for key in keys if key in own})

    setup = with_behaviours(plan.setup, running=partial(slowed, ["stop"]), new=partial(slowed, ["start", "listen"]))
    [rollout] = simulate(setup, plan.options.seeds[:1], 1)
    down = {name: rollout.impacts.get(name, Impact()).down for name in times}
    behind = {name: impact.down for entry, impact in plan.entry_impacts(rollout) for name in plan.down_behind(entry)}
    return {name: max(own, behind.get(name, 0)) if own else 0 for name, own in down.items()}


def _hinted_times(times: ContainerTimes) -> dict[str, Any]:
    """The default grace period is no hint of a slow stop, so it counts only if the stop is the one missing time."""
    return times.allowed or ({"stop": NEVER} if times.is_stop_unknown and times.is_ready_time_known else {})
