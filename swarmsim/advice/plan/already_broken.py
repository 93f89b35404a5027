"""Reports the services that are not well before the deploy, and what the deploy makes of them.

A service that is down already passes a limit only if Docker's rules repair it. One that is meant to end, such as a
migration, is not down.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from swarmsim.advice.findings.finding import Basis, Finding, Fix, Level
from swarmsim.advice.harm import judged
from swarmsim.advice.why.diagnosis import Certainty, LiveFinding
from swarmsim.api.findings import WorkloadRole
from swarmsim.api.present import CURRENT, Activity, ServiceNow
from swarmsim.api.specs import Global, Placement, Replicated, RestartCondition
from swarmsim.api.values import format_duration
from swarmsim.scenario.workload.facts import LONG_DELAY, ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.text import Predicate, format_range, join_and, shell_quote
from .changes import Action, changes_endpoint
from .locations import about
from .planner import Plan
from .rollout import Rollout, simulate
from .setup import setup_of
from .sick_start import assumes_cure, failed_before, is_outdated

#: The problems that end by themselves, and those that concern only the service's history.
_PASSING = ("starting", "restarting", "updating", "rolled-back")
#: The problems that the simulation does not reproduce, because the dump does not show their cause.
_DOUBTS = {
    "may-be-failing": "the tasks of {} may be in a crash loop",
    "stalled": "a task of {} has stalled on its node, and a new one may stall too",
    "new": "a task of {} has no address, and a new one may get none either",
    "pending": "a task of {} has no node for a reason that is not known, and a new one may get none either",
}
_NEEDS_FORCE = "The scheduler can drop a waiting task when its service changes. The task then needs --force."
_REPAIR_FIRST = "Repair it in a deploy of its own, and plan that one without --max-downtime."


def present_findings(plan: Plan) -> Iterator[Finding]:
    names = [name for name in plan.sent if name in plan.running.services and plan.running.services[name].state]
    uncured: list[Rollout] = []
    if any(assumes_cure(plan, name) for name in names):
        uncured = simulate(setup_of(plan, is_cured=False), plan.options.seeds, 1)
    for name in names:
        problem = plan.running.services[name].problem
        if problem is not None and not _is_meant_to_end(plan, name) and plan.sent[name].mode != Replicated(0):
            yield from _findings_of(plan, name, problem, uncured)
    for name in (name for name in plan.sent if name in plan.running.services):
        running = plan.running.services[name]
        if running.problem is not None and running.state is None:
            message, again = f"the job {plan.short_name(name)} has not completed", "The deploy runs it from its start."
            yield _finding(plan, "warning", "already-broken", message, name, running.problem, details=[again])
        yield from _not_in_dump(plan, name)
        yield from _kept_on_paused_nodes(plan, name)


def _kept_on_paused_nodes(plan: Plan, name: str) -> Iterator[Finding]:
    if plan.changes[name].action is not Action.REPLACED or not isinstance(plan.sent[name].mode, Global):
        return
    paused = (host.name for host in plan.before.hosts if host.availability == "pause")
    if nodes := join_and([node for node in paused if node in plan.running.services[name].nodes]):
        message = f"the old task of {plan.short_name(name)} stays on {nodes}"
        why = "Docker does not update a global service on a paused node until that is active again."
        yield about(plan, name, "warning", "update-stuck", message, why, subject="paused")


def _not_in_dump(plan: Plan, name: str) -> Iterator[Finding]:
    """Report what the plan cannot judge, because the dump lacks a task or the node of the data."""
    running, short_name = plan.running.services[name], plan.short_name(name)
    report = partial(about, plan, name, subject="dump", basis=Basis.NOT_KNOWN)
    if running.may_hide_a_fault:
        message = f"the state of {short_name} is not known, because the dump lacks some of its tasks"
        why = "Its update is unfinished, or a task has just ended, so it may be down or go down."
        level: Level = "warning" if plan.options.max_downtime is None else "error"
        rule = "already-broken" if level == "warning" else "downtime"
        yield report(level, rule, message, why, fix="Read the swarm again.")
    is_freed = not ServiceFacts(plan.before, name).matching and ServiceFacts(plan.after, name).matching
    if running.has_unlocated_data and is_freed:
        why = "No node meets its old constraints. If it has run before, its data stayed on a node that is not listed."
        fix = "Bring that node back, or restore the data on the new one first."
        predicate = Predicate("may start without its data", "may start without their data")
        yield report("warning", "empty-volume", predicate, why, fix=fix)


def _findings_of(plan: Plan, name: str, problem: LiveFinding, uncured: Sequence[Rollout]) -> Iterator[Finding]:
    is_reported = problem.code in _PASSING or _is_reported(plan, name)
    end, state = _worst_end(plan, name), _state(plan, name)
    is_understood = problem.certainty is Certainty.CERTAIN and CURRENT not in state.failures
    is_repaired = end is None and is_understood and problem.code in ("pending", "given-up")
    if state.is_down and plan.options.max_downtime is not None and not is_repaired:
        yield _limit_is_broken(plan, name, problem)
    elif end is not None and not is_reported and not assumes_cure(plan, name):
        yield _stays_broken(plan, name, problem, *end)
    if assumes_cure(plan, name):
        yield _assumed_cure(plan, name, problem, uncured)
    elif problem.code in _DOUBTS and problem.certainty is not Certainty.CERTAIN:
        message = _DOUBTS[problem.code].format(plan.short_name(name))
        yield _finding(plan, "warning", "already-broken", message, name, problem, subject="doubt")
    elif problem.code in ("update-stuck", "pending") and end is None and not is_reported:
        if _keeps_waiting_task(plan, name):
            yield _may_stay_pending(plan, name, problem)


def _keeps_waiting_task(plan: Plan, name: str) -> bool:
    """Return whether a task has no node, and the deploy does not replace it."""
    waiting = [task for task in _state(plan, name).tasks if task.activity is Activity.WAITING and not task.node]
    running, sent = plan.running.services[name], plan.sent[name]
    is_replaced = (running.spec.task.placement or Placement()) != sent.task.placement or changes_endpoint(running, sent)
    return not is_replaced and any(not is_outdated(plan, name, task.spec) for task in waiting)


def _finding(
    plan: Plan,
    level: Level,
    rule: str,
    message: str,
    name: str,
    problem: LiveFinding,
    *,
    details: Sequence[str] = (),
    subject: str = "present",
    basis: Basis = Basis.NOT_KNOWN,
) -> Finding:
    """Return a finding with the problem's cause. It is never joined with another."""
    details = [plan.hide_variables(problem.cause), problem.limitation_text, *details]
    return about(plan, name, level, rule, message, *details, fix=_ask(plan, name), subject=subject, basis=basis)


def _state(plan: Plan, name: str) -> ServiceNow:
    state = plan.running.services[name].state
    assert state is not None, f"{name} has no state"
    return state


def _is_meant_to_end(plan: Plan, name: str) -> bool:
    state, restart = _state(plan, name), ServiceFacts(plan.before, name).restart
    if state.failures:
        return False
    is_periodic = (restart.delay or 0) >= LONG_DELAY and plan.running.services[name].last_exit_is_clean
    if is_periodic and all(task.activity is Activity.RESTARTING for task in state.tasks):
        return True
    is_one_off = roles(plan.after)[name].role is WorkloadRole.JOB or restart.condition is RestartCondition.NONE
    return state.is_finished and is_one_off


def _is_reported(plan: Plan, name: str) -> bool:
    """Return whether the deploy changes the service, and another rule says that its new tasks wait or fail."""
    has_failed = plan.is_update_stopped(name) or any(name in rollout.failed for rollout in plan.rollouts)
    return bool(plan.why_blocked(name)) or (plan.changes[name].action is Action.REPLACED and has_failed)


def _worst_end(plan: Plan, name: str) -> tuple[int, int] | None:
    """Return the available and the desired replicas with the worst seed, or None if the service ends well."""
    state = _state(plan, name)
    if state.is_finished and plan.changes[name].action is not Action.REPLACED:
        return 0, state.desired  # a run counts it as available, because it might be meant to end
    ends = [rollout.lacking[name] for rollout in plan.rollouts if name in rollout.lacking]
    return min(ends, default=None)


def _ask(plan: Plan, name: str) -> Fix:
    return Fix(f"For the next step, run `{plan.running.why_command} {shell_quote(name)}`.", label="advice")


def _stays_broken(plan: Plan, name: str, problem: LiveFinding, available: int, desired: int) -> Finding:
    state, short_name = _state(plan, name), plan.short_name(name)
    level: Level = "warning"
    if available >= desired:
        outcome = "its update does not finish"
    elif available:
        outcome = f"it is left at {available}/{desired}"
    elif state.running:
        level, outcome = "error", "it goes down for good"
    else:
        outcome = "it stays down"
    message = f"the service {short_name} is at {state.running}/{state.desired} now, and {outcome} after this deploy"
    hints = ["If it is meant to end, write x-sim: {role: job}."] if problem.code == "finished" else []
    if _keeps_waiting_task(plan, name):
        hints.append(_NEEDS_FORCE)
    if level == "error" and (count := sum(name in rollout.lacking for rollout in plan.rollouts)):
        hints.append(plan.describe_seeds(count))
    rule = "no-start" if state.failures else "already-broken"
    return _finding(plan, level, rule, message, name, problem, details=hints, basis=Basis.SIMULATED)


def _limit_is_broken(plan: Plan, name: str, problem: LiveFinding) -> Finding:
    assert plan.options.max_downtime is not None
    limit, short_name = format_duration(plan.options.max_downtime), plan.short_name(name)
    message = f"the {limit} of --max-downtime cannot be met, because {short_name} is down already"
    available, desired = _worst_end(plan, name) or (1, 1)
    details = ["This downtime began before the deploy, but it counts against the limit."]
    if available >= desired:
        details.append("That this deploy repairs it is only assumed. To accept that, leave out --max-downtime.")
    elif available:
        details += [f"It is left at {available}/{desired} after this deploy.", _REPAIR_FIRST]
    else:
        details += ["It stays down after this deploy.", _REPAIR_FIRST]
    if problem.code == "finished":
        details.append("If it is meant to end, write x-sim: {role: job}.")
    basis = Basis.SIMULATED if available < desired else Basis.NOT_KNOWN
    return _finding(plan, "error", "downtime", message, name, problem, details=details, basis=basis)


def _assumed_cure(plan: Plan, name: str, problem: LiveFinding, uncured: Sequence[Rollout]) -> Finding:
    """Say what happens if the cure fails. No limit is passed on the hope that the failing image works this time."""
    state, short_name, limit = _state(plan, name), plan.short_name(name), plan.options.max_downtime
    assert uncured, f"the deploy was not simulated without the cure of {name}"
    available, desired = min(rollout.lacking.get(name, (state.desired, state.desired)) for rollout in uncured)
    goes_down = state.running and not available
    outcome = "it goes down for good" if goes_down else f"it ends at {available}/{desired}"
    otherwise = f"If the new spec fails too, {outcome}."
    images = {spec.task.container.image for spec in (plan.running.services[name].spec, plan.sent[name])}
    if goes_down and limit is not None and len(images) == 1:
        message = f"the {format_duration(limit)} of --max-downtime is met only if the new settings cure {short_name}"
        return _finding(plan, "error", "downtime", message, name, problem, details=[otherwise], subject="cure")
    message = f"the tasks of {short_name} are failing now, and the plan assumes that the deploy cures that"
    return _finding(plan, "warning", "no-start", message, name, problem, details=[otherwise], subject="cure")


def _may_stay_pending(plan: Plan, name: str, problem: LiveFinding) -> Finding:
    """Report a deploy that frees the place of a waiting task. Real Docker left the task pending in 3 of 9 tries.

    The scheduler drops a task with an older spec version if any other event makes it run before the old task stops.
    """
    message = f"the waiting task of {plan.short_name(name)} may stay pending, although the deploy frees its place"
    level: Level = "error" if problem.code == "update-stuck" else "warning"  # it stops a task that serves
    return _finding(plan, level, "update-stuck", message, name, problem, details=[_NEEDS_FORCE], basis=Basis.DOCKER)


def as_dropped_task(plan: Plan, name: str, finding: Finding) -> Finding:
    """Say in the finding about a blocked update that its task was waiting already, and that only --force starts it."""
    running = plan.running.services.get(name)
    if running is None or running.state is None or running.problem is None or not _keeps_waiting_task(plan, name):
        return finding
    state, message, cause = running.state, finding.message, plan.hide_variables(running.problem.cause)
    available, desired = _worst_end(plan, name) or (state.running, state.desired)
    is_dropped = any(task.is_dropped for task in state.tasks)
    if available < state.running and running.problem.code == "update-stuck":
        counts = f"from {state.running}/{state.desired} to {available}/{desired}"
        message = f"the deploy {'takes' if is_dropped else 'can take'} {plan.short_name(name)} {counts}"
        cause = "Docker stops the old task and calls the update completed, but the new task stays pending."
    elif not is_dropped:
        return finding
    fixes = (judged(_ask(plan, name), restarts=()),)
    return replace(finding, message=message, predicate=None, details=(cause, _NEEDS_FORCE), fixes=fixes)


def as_repeated_failure(plan: Plan, name: str, finding: Finding) -> Finding:
    """Say in the finding about a service's failing new tasks that their spec has failed on this swarm before."""
    failed = failed_before(plan, name)
    if not failed:
        return finding
    state, image = _state(plan, name), plan.hide_variables(plan.sent[name].task.container.image.partition("@")[0])
    message = Predicate("gets", "get", f"a spec with {image} that has already failed here")
    details = [plan.hide_variables(plan.running.services[name].causes[failed])]
    available, desired = _worst_end(plan, name) or (state.desired, state.desired)
    if name in plan.rollouts[0].rolled_back:
        details.append("Docker rolls the update back.")
    if available < state.running:
        details.append(f"The deploy takes it from {state.running}/{state.desired} to {available}/{desired}, for good.")
    elif available and plan.impact(name).down:
        details.append(f"It is down for {format_range([plan.impact(name).down])} meanwhile.")
    fix = (
        "Deploy a spec that has worked. If the cause was outside the spec and is gone, write x-sim: {accept: no-start}."
    )
    finding = replace(finding, message=message.about(finding.services), predicate=message, basis=Basis.SIMULATED)
    fixes = (judged(Fix(fix), restarts=()), judged(_ask(plan, name), restarts=()))
    return replace(finding, details=tuple(details), fixes=fixes)
