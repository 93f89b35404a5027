"""Diagnoses one service of a real swarm: what it really runs, and its problems, worst first."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from swarmsim.advice.findings.finding import Fix
from swarmsim.api.grouping import group_pairs
from swarmsim.api.health import HealthProbes, health_check
from swarmsim.api.present import CURRENT, PREVIOUS, Activity, TaskNow
from swarmsim.api.specs import FailureAction, Replicated, ServiceSpec, UpdateConfig, UpdateOrder
from swarmsim.api.states import UPDATE_IN_PROGRESS, UPDATE_PAUSED, UpdateState
from swarmsim.api.values import Micros
from swarmsim.machine import SECOND
from swarmsim.scenario.docker_import.earlier_specs import with_shared_failures
from swarmsim.scenario.docker_import.present import PresentService
from swarmsim.scenario.docker_import.task_endings import SHORT_RUN, RealTask, slow_failures
from swarmsim.scenario.workload.storage import data_on_node
from swarmsim.text import count_of, format_range, join_and
from .addresses import unallocated
from .data import data_remarks, with_data
from .diagnosis import WINDOWS_LOG, Certainty, LiveFinding, docker, look_again
from .failures import crash_problem, error_of, failing, image_of, logs, not_restarted, with_full_error
from .jobs import abandoned, waits_for_node
from .pending import pending, without_nodes
from .swarm import ExaminedSwarm

#: The order of a service's problems.
_WORST_FIRST = (Activity.FAILING, Activity.GIVEN_UP, Activity.WAITING, Activity.RESTARTING, Activity.FINISHED)
#: A task that is still on its way after this time, besides its restart delay and its health check, has stalled.
_LONG_WAIT: Micros = 600 * SECOND
_UNITS = {"day": 86_400 * SECOND, "hour": 3600 * SECOND, "minute": 60 * SECOND, "second": SECOND}
_ROLLING_BACK = (UpdateState.ROLLBACK_STARTED, UpdateState.ROLLBACK_PAUSED)
_SPEC_TEXTS = {CURRENT: "", PREVIOUS: ", the previous spec"}
_DO_NOT_UPDATE = (
    "Do not deploy this spec again, and do not use --force. Any update goes on to the next old task, and replaces the "
    "spec to which a rollback returns."
)


@dataclass(frozen=True)
class Diagnosis:
    service: PresentService
    runs: tuple[str, ...]  # sentences on what really runs
    problems: tuple[LiveFinding, ...]  # empty if the managers see nothing wrong
    remarks: tuple[str, ...]  # sentences on its history


def diagnose(swarm: ExaminedSwarm, service: PresentService) -> Diagnosis:
    """Apply the rules. The steps that have a timeline entry have yet to be simulated (`remedies.py`)."""
    problems = list(_task_problems(swarm, service))
    if problems and service.now.is_mid_update:
        problems[0] = _in_update(service, problems[0])
    elif not problems and (problem := _other_problem(swarm, service)):
        is_failing_update = problem.code == "may-be-failing" and service.now.is_mid_update
        problems.append(_in_update(service, problem) if is_failing_update else problem)
    problems = [with_full_error(service, problem) for problem in problems]
    problems = [replace(each, limitation=each.limitation or _limitation(service, each)) for each in problems]
    problems = with_data(swarm, service, problems)
    problems = [replace(each, steps=tuple(_with_image(service, step) for step in each.steps)) for each in problems]
    runs = _what_runs(swarm, service) if swarm.present.has_tasks else ()
    return Diagnosis(service, tuple(runs), tuple(problems), tuple(_history(service)))


def _with_image(service: PresentService, step: Fix) -> Fix:
    """Name the image that runs after a step, if the service has more than one."""
    for verb, target in (("update", service.spec), ("rollback", service.previous)):
        if target is not None and verb in (step.entry or {}):
            if any(_image(spec) != _image(target) for spec in (service.spec, *service.now.specs.values())):
                return step._replace(text=f"{step.text} Every replica will run {_image(target)}.")
            return step
    if service.now.is_mid_update and service.previous is not None and not step.only_looks:
        old, new = _image(service.previous), _image(service.spec)
        if old != new:
            return step._replace(text=f"{step.text} New tasks run {new} instead of {old}.")
    return step


def _image(spec: ServiceSpec) -> str:
    return spec.task.container.image.partition("@")[0]


def _limitation(service: PresentService, problem: LiveFinding) -> str:
    """Return the SwarmKit limitation that keeps the service's update from ending, or ""."""
    if service.update in UPDATE_PAUSED:
        return "update-paused"
    if service.now.update not in UPDATE_IN_PROGRESS:
        return ""
    if problem.code in ("update-stuck", "pending", "no-address", "stalled"):
        return "update-waits-forever"
    config = service.spec.update or UpdateConfig()
    retries = (config.order, config.failure_action) == (UpdateOrder.START_FIRST, FailureAction.CONTINUE)
    return "start-first-retries-forever" if retries and CURRENT in service.now.failures else ""


def _what_runs(swarm: ExaminedSwarm, service: PresentService) -> Iterator[str]:
    by_spec = group_pairs((state.spec, task) for state, task in service.holders if state.activity is Activity.RUNNING)
    listed_image = _image(service.spec)
    for spec, tasks in by_spec.items():
        image, nodes = image_of(service, tasks[0]), join_and([task.node or "an unknown node" for task in tasks], 6)
        age = _SPEC_TEXTS.get(spec, ", a spec from before the previous one")
        differs = f" `docker service ls` shows {listed_image}." if image != listed_image and len(by_spec) == 1 else ""
        yield f"{count_of(len(tasks), 'task')} of {image} on {nodes}{age}.{differs}"
    looping = [task for state, task in service.holders if state.activity is Activity.FAILING and task.record.is_running]
    if looping:
        yield f"{count_of(len(looping), 'task')} at the moment, which will probably end like the earlier ones."
    elif not by_spec and service.is_job and service.holders and not service.now.is_wrong:
        yield f"No task. The job has completed {count_of(len(service.holders), 'task')}."
    elif service.is_between_runs:
        yield "The last run exited with 0, and the next one starts after the restart delay."
    elif not by_spec:
        yield "No task, because it is scaled to 0." if service.spec.mode == Replicated(0) else "No task."
    if stale := [task for task in service.tasks if task.state == "running" and swarm.present.is_down(task.record.node)]:
        nodes = join_and([task.node or "a node that joined again" for task in stale])
        yield f"`docker service ls` counts {service.listed}, with the last report from {nodes}, which is down."
        if not service.now.is_wrong:
            yield "Look at that node first."


def _task_problems(swarm: ExaminedSwarm, service: PresentService) -> Iterator[LiveFinding]:
    """Yield one problem for each kind of trouble that its slots have."""
    seen: set[object] = set()
    wrong = {state for state in service.now.tasks if state.activity in _WORST_FIRST}
    if service.is_job:
        wrong = {state for state in wrong if state.activity is not Activity.FINISHED}
    troubled = [pair for pair in service.holders if pair[0] in wrong and not service.waits_for_next_run(*pair)]
    for state, task in sorted(troubled, key=lambda pair: _WORST_FIRST.index(pair[0].activity)):
        kind = state.activity, task.spec, task.state if state.activity is Activity.WAITING else "", state.data_on
        if kind not in seen and len(seen) < len(_WORST_FIRST):
            seen.add(kind)
            problem = _task_problem(swarm, service, state, task)
            age = service.age_of(task)
            if state.activity is Activity.WAITING and age is not None:
                text = f"The task is {'' if swarm.present.has_clock else 'at least '}{_rounded(age)} old."
                problem = replace(problem, details=(*problem.details, text))
            yield problem


def _rounded(age: Micros) -> str:
    unit = next((unit for unit, length in _UNITS.items() if age >= 2 * length), "second")
    return count_of(max(0, age) // _UNITS[unit], unit)


def _task_problem(swarm: ExaminedSwarm, service: PresentService, state: TaskNow, task: RealTask) -> LiveFinding:
    if state.activity is Activity.FAILING:
        return failing(service, task)
    if service.is_abandoned(task):
        return abandoned(service, task)
    if state.activity.has_ended:
        is_used_up = state.activity is Activity.GIVEN_UP and 0 < service.policy_of(task).max_attempts <= state.attempts
        return replace(
            not_restarted(service, task, state.activity), limitation="attempts-used-up" if is_used_up else ""
        )
    if service.is_job and swarm.present.is_down(task.record.node):
        return waits_for_node(swarm.present, service, task)
    if task.state == "new":
        return unallocated(swarm, service)
    if task.state == "pending":
        problem = pending(swarm, service, state, task)
        if task.node in (*swarm.present.paused, *swarm.present.drained):
            return replace(problem, limitation=f"{'job' if service.is_job else 'global-task'}-waits-for-node")
        return problem
    if task in service.unexplained:
        return _without_history(swarm, service)
    again = look_again(service.name)
    check = health_check(task.record.settings.container)
    probing = 0 if check is None else HealthProbes(check).max_detection_time(hangs=True)
    expected = task.record.settings.restart_delay + probing + _LONG_WAIT
    is_late = (service.age_of(task) or 0) > expected
    if state.activity is Activity.RESTARTING and not is_late:
        delay = format_range([task.record.settings.restart_delay])
        cause = f"A task has ended, and its successor waits for the restart delay of {delay}."
        problem = LiveFinding("restarting", Certainty.CERTAIN, cause, "It starts after that delay.")
        slot = service.slot_of(task)
        failed = slow_failures(slot) or [each for each in slot[-2:] if each.state == "failed"][-1:]
        if failed:
            crash = crash_problem(service, failed, "")
            repeats = [f"Its last {len(failed)} tasks have failed."] if len(failed) > 1 else []
            problem = replace(problem, details=(*repeats, crash.cause, *crash.details), docker_error=crash.docker_error)
        return replace(problem, steps=(again, logs(service)))
    if swarm.present.is_down(task.record.node):
        cause = f"Its task is still listed on {task.node}, which is down."
        return LiveFinding("starting", Certainty.LIKELY, cause, "The managers are about to replace it.", steps=(again,))
    reasons = {
        "preparing": " The node may be pulling the image.",
        "starting": " It may be waiting for its health check.",
    }
    cause = f"A task is {task.state} on {task.node or 'a node that the dump lacks'}.{reasons.get(task.state, '')}"
    if is_late:
        node = task.node or "its node"
        cause = f"A task has been {task.state} on {node} for much longer than usual, so look at that node."
        command = WINDOWS_LOG if service.is_on_windows(task) else "journalctl -u docker"
        look = Fix.run(command, f"Run it on {node}. A pull, a volume or the engine itself may hang.")
        outlook = "It may never start. Docker has no timeout for this, and does not try another node."
        return LiveFinding("stalled", Certainty.UNKNOWN, cause, outlook, steps=(look,))
    outlook = "It may yet start. The managers do not see how far it has come."
    return LiveFinding("starting", Certainty.UNKNOWN, cause, outlook, steps=(again,))


def _keep_history(afterwards: str) -> Fix:
    text = f"It keeps the next failures, and their containers. {afterwards}"
    entry = {"update_swarm": "default", "task_history_limit": 5}
    return Fix.run(docker("swarm update --task-history-limit 5"), text, entry)._replace(is_conditional=True)


def _without_history(swarm: ExaminedSwarm, service: PresentService) -> LiveFinding:
    limit = swarm.present.history_limit
    why = "the dump lacks them" if limit is None else f"the task history limit is {limit}, so they are not kept"
    cause = f"A task has just replaced another. Earlier failures are not known, because {why}."
    keep = _keep_history("Ask again after a minute.")
    outlook = "This is how a crash loop looks without its history, but also a single restart."
    return LiveFinding("may-be-failing", Certainty.UNKNOWN, cause, outlook, steps=(logs(service), keep))


# ---- updates ---------------------------------------------------------------------------------------------


def _in_update(service: PresentService, problem: LiveFinding) -> LiveFinding:
    """Add what an unfinished update means for a problem of the service's tasks."""
    now = service.now
    if problem.code in ("starting", "restarting"):
        if now.update in UPDATE_PAUSED:
            paused = _paused(service)
            error = paused.docker_error or problem.docker_error
            return replace(paused, details=(problem.cause, *problem.details), docker_error=error)
        return replace(problem, outlook=f"{problem.outlook} The update goes on when it runs.")
    outlook, cautions, steps = [problem.outlook], [problem.caution], problem.steps
    if now.update in UPDATE_PAUSED:
        outlook.append("The update stays paused.")
    has_old_tasks = bool(now.running_specs - {CURRENT})
    if has_old_tasks and problem.code != "update-stuck":
        spec = "the spec of the rollback" if service.update in _ROLLING_BACK else "the new spec"
        outlook.append(f"If an old task ends, as in a drain or a reboot, its replacement gets {spec}.")
        cautions.append(_DO_NOT_UPDATE)
    elif CURRENT in now.failures and now.running and not has_old_tasks:
        cautions.append("Any update that restarts its tasks may also take down those that still work.")
    failures = with_shared_failures(now, service.spec).failures
    old, new = (service.previous or service.spec).task, service.spec.task
    is_same = service.previous is not None and service.gives_same_tasks(service.previous)
    # The same container can fail on one node, and work on another.
    may_move = PREVIOUS not in now.failures and (old.placement, old.resources) != (new.placement, new.resources)
    if is_same or (PREVIOUS in failures and not may_move):
        cautions.append("A rollback does not help, because the previous spec is no better. Deploy one that has worked.")
    elif service.previous is not None and service.update in _ROLLING_BACK:
        cautions.append(_no_second_rollback(service.previous))
    elif service.previous is not None and not _is_rollback_safe(service):
        cautions.append("Do not roll back: the previous spec is not known to work. Deploy a file that has worked.")
    elif PREVIOUS in failures:
        step = _rollback(service)
        text = f"{step.text} The previous spec helps only if the node causes the failure."
        steps = (*steps, step._replace(text=text, is_conditional=True))
    elif service.previous is not None and CURRENT in failures:
        steps = (_rollback(service), *steps)
    elif service.previous is not None:
        steps = (*steps, _rollback(service))
    return replace(problem, outlook=" ".join(outlook), steps=steps, caution=" ".join(filter(None, cautions)))


def _no_second_rollback(previous: ServiceSpec) -> str:
    return f"Do not roll back again, unless you want every replica on the withdrawn spec ({_image(previous)})."


def _is_rollback_safe(service: PresentService) -> bool:
    """Return whether the previous spec runs, or no older one does."""
    running = service.now.running_specs
    return PREVIOUS in running or not running - {CURRENT}


def _rollback(service: PresentService) -> Fix:
    assert service.previous is not None
    has_data = data_on_node(service.spec.task.container)
    if has_data and (service.has_unlocated_data or service.has_data_copies) and service.may_move_with(service.previous):
        text = "Run it on each node, to find the data. Then deploy the version that worked with a constraint for that "
        text += "node. A rollback could start it on a node without its data."
        return Fix.run(docker("system df --verbose"), text)
    text = "It returns to the previous spec. Correct the stack file before the next deploy."
    if PREVIOUS not in service.now.running_specs:
        text += " No task runs that spec now, so this helps only if it has worked before."
    has_run = any(task.spec == CURRENT and task.had_container for task in service.tasks)
    if has_run and has_data:
        text += " It does not undo what the new version has written to its volumes."
    return Fix.run(docker("service rollback", service.name), text, {"rollback": service.name})


def _paused(service: PresentService) -> LiveFinding:
    """Diagnose a paused update whose new spec does not keep failing."""
    message = str(service.data["UpdateStatus"].get("Message", ""))
    failed = next((task for task in service.tasks if task.record.data["ID"] in message.split()), None)
    what = "rollback" if service.update is UpdateState.ROLLBACK_PAUSED else "update"
    cause = f"The {what} was paused because a new task ended, by a failure or because its node was drained."
    steps, caution = [logs(service, "It may show why that task ended.")], ""
    running = (task for state, task in service.holders if state.spec == CURRENT and state.activity is Activity.RUNNING)
    fails_slowly = any(slow_failures(slot) for slot in service.slots.values() if slot[-1].spec == CURRENT)
    is_proven = not fails_slowly and any((service.age_of(task) or 0) > SHORT_RUN for task in running)
    entry = {"update": service.name, "deploy": {"labels": {"resumed": "true"}}}  # an entry must change something
    outlook = f"The other tasks keep their old spec. The {what} does not go on by itself."
    if all(task.spec == CURRENT for task in service.now.tasks) and not service.now.unknown_slots:
        outlook = f"The {what} has reached all tasks" + ("." if fails_slowly else ", so only the status remains.")
    elif service.update is UpdateState.ROLLBACK_PAUSED:
        outlook = "The other tasks keep the spec that is being withdrawn. The rollback does not go on by itself."
        step = Fix.run(docker("service update", service.name), "It finishes the rollback.", entry)
        if not is_proven and (CURRENT not in service.now.running_specs or (failed and failed.has_crashed)):
            text = "It finishes the rollback. Wait until a task of that spec keeps running, or all replicas may fail."
            step = step._replace(text=text, is_conditional=True)
        steps.append(step)
        caution = _no_second_rollback(service.previous) if service.previous else ""
    elif is_proven:
        text = "A new task has been running for minutes, so this resumes the update. A rollback then has no effect."
        steps.append(Fix.run(docker("service update", service.name), text, entry))
    else:
        caution = "The dump does not show that the new spec works. Any update goes on to the next old task."
        if service.previous is not None and not service.now.unknown_slots and _is_rollback_safe(service):
            steps.append(_rollback(service))
    problem = LiveFinding("update-paused", Certainty.CERTAIN, cause, outlook, steps=tuple(steps), caution=caution)
    return replace(problem, docker_error=error_of(service, failed)) if failed else problem


def _other_problem(swarm: ExaminedSwarm, service: PresentService) -> LiveFinding | None:
    """Diagnose a service all of whose tasks run."""
    if service.doubtful:
        problem = crash_problem(service, service.doubtful, "If the present task ends like them, this is a crash loop.")
        cause = f"Its last {len(service.doubtful)} tasks failed, and the dump does not show how long this one has run."
        if swarm.present.has_clock:
            cause = f"Its last {len(service.doubtful)} tasks failed, and this one has not outlived them by much."
        else:
            hint = "With `docker info` in the dump, its age would be known."
            problem = replace(problem, details=(*problem.details, hint))
        return problem.leading_to("may-be-failing", Certainty.UNKNOWN, cause)
    if service.unexplained:
        return _without_history(swarm, service)
    if service.update in UPDATE_PAUSED:
        return _paused(service)
    if service.update is UpdateState.ROLLBACK_COMPLETED:
        return _rolled_back(service)
    if service.now.is_mid_update:
        step = Fix.run(docker("service ps", service.name), "It shows how far the update has come.")
        is_updating = service.now.update in UPDATE_IN_PROGRESS
        cause = "An update is in progress." if is_updating else "Some tasks have an old spec."
        outlook = "The managers replace the old tasks, except those of a global service on a paused node."
        if all(task.spec == CURRENT for task in service.now.tasks):
            outlook = "All tasks run with the new spec. If the status does not change soon, the next deploy clears it."
        return LiveFinding("updating", Certainty.CERTAIN, cause, outlook, steps=(step,))
    if service.has_no_node:
        return without_nodes(swarm, service)
    if service.now.unknown_slots and service.forgets_last_task and swarm.present.has_tasks:
        cause = "A task has probably ended. How it ended is not known, because the task history limit is 0."
        outlook = "Its restart condition does not replace such a task."
        keep = _keep_history("It does not bring back this task or its logs.")
        return LiveFinding("may-be-failing", Certainty.UNKNOWN, cause, outlook, steps=(keep,))
    return None


def _rolled_back(service: PresentService) -> LiveFinding:
    outlook = "It keeps the spec from before that update, so the change is not deployed."
    failed = [crashes for name, crashes in service.crashes.items() if name != CURRENT]
    if not failed:
        cause = "Its last update was rolled back, by hand or after a failure that is no longer listed."
        return LiveFinding("rolled-back", Certainty.CERTAIN, cause, outlook, steps=(logs(service, "It may show why."),))
    crashes = max(failed, key=lambda tasks: tasks[-1].record.created_at or 0)
    cause = f"Its update to {image_of(service, crashes[-1])} failed, and was rolled back."
    caution = "Do not deploy the same spec again before you have found the cause."
    problem = crash_problem(service, crashes, outlook).leading_to("rolled-back", Certainty.CERTAIN, cause)
    return replace(problem, steps=problem.steps[:1], caution=caution)


# ---- history ---------------------------------------------------------------------------------------------


def _history(service: PresentService) -> Iterator[str]:
    """Yield remarks on the ended tasks that are no present problem, but which `docker service ps` shows."""
    running = [slot for slot in service.slots.values() if slot[-1].record.is_running]
    shown = {*service.doubtful, *(task for crashes in service.crashes.values() for task in crashes)}
    old = [task for slot in running for task in slot if task.has_ended_by_itself and task not in shown]
    if rejected := [task for task in old if not task.kind.is_in_program and task.spec == CURRENT]:
        yield f"Earlier tasks with this spec failed, and others may too: {crash_problem(service, rejected, '').cause}"
    if ended := [task for task in set(old).difference(rejected) if task.state != "complete"]:
        yield f"`docker service ps` shows {count_of(len(ended), 'earlier failure')}. That is history."
    running_tasks = (pair for pair in service.holders if pair[0].activity is Activity.RUNNING)
    if any(0 < service.policy_of(task).max_attempts <= state.attempts for state, task in running_tasks):
        yield "A task seems to have used up its max_attempts, so its next failure may be final."
    yield from data_remarks(service)
