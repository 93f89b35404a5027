"""Says what `docker stack deploy --detach=false` does for a plan, and warns if it can wait forever."""

from collections.abc import Iterator, Sequence

from swarmsim.advice.findings.finding import Finding
from swarmsim.advice.findings.kinds import Trait, has_trait
from swarmsim.api.findings import WorkloadRole
from swarmsim.api.specs import FailureAction, Global, Placement
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.text import join_and, shell_quote
from .changes import Action, compare
from .client_exit import WAITS, Endings, is_always_restarted
from .locations import about
from .planner import Plan
from .running import RunningService

COMMAND = "docker stack deploy --detach=false"
#: The ending if a one-off task ends within `monitor`. A rollback runs the old task again, which also ends.
_AFTER_EARLY_END = {FailureAction.CONTINUE: 0, FailureAction.PAUSE: 1, FailureAction.ROLLBACK: WAITS}


def client_exit_code(plan: Plan) -> int | None:
    """Return the exit code, or None if it is not certain. The client goes on to the next service after an error."""
    by_service = _endings(plan).values()
    if any(WAITS in own for own in by_service):
        return None
    if plan.refusals or {1} in by_service:
        return 1
    return None if any(1 in own for own in by_service) else 0


def describe_client(plan: Plan) -> str:
    endings = _endings(plan)
    certain = [plan.short_name(name) for name, own in endings.items() if own == {WAITS}]
    if names := certain or [plan.short_name(name) for name, own in endings.items() if WAITS in own]:
        return f"{COMMAND} {'waits' if certain else 'may wait'} forever for {join_and(names, 6)}."
    if (code := client_exit_code(plan)) is not None:
        return f"{COMMAND} exits with {code}."
    names = [plan.short_name(name) for name, own in endings.items() if 1 in own]
    return f"{COMMAND} exits with 1 if it sees the update of {join_and(names, 6)} pause, and otherwise with 0."


def client_findings(plan: Plan, others: Sequence[Finding]) -> Iterator[Finding]:
    causes = (each for each in others if has_trait(each.code, Trait.EXPLAINS_WAIT) and each.level != "note")
    explained = {name for each in causes for name in each.services}
    for name, own in _endings(plan).items():
        if WAITS not in own or plan.short_name(name) in explained:
            continue
        message = f"{COMMAND} {'waits' if own == {WAITS} else 'may wait'} forever for {plan.short_name(name)}"
        new = ServiceFacts(plan.after, name)
        why = "It waits until every job has completed, and all tasks of the other services run, changed or not."
        fix = "Put `timeout 10m` before the command, so that the pipeline fails instead."
        if _is_one_off(plan, new):
            why = "It waits for a running task, and does not count one that has finished."
            mode = "global-job" if new.replicas is None else "replicated-job"
            text = f"If it may run at every deploy, give it `mode: {mode}` and no update_config"
            if name in plan.running.services:
                text += f", after `docker service rm {shell_quote(name)}`"
            if new.replicas is not None:
                text += ". Otherwise deploy it with `replicas: 0` once it has finished"
            fix = f"{text}."
        elif nodes := _idle_nodes(plan, new):
            why = (
                "It waits for a running task on every node that keeps an up-to-date task of a global service, even a "
                f"stopped one. None will run on {join_and(sorted(nodes), 6)}."
            )
            fix += f" `docker service update --force {shell_quote(name)}` ends the wait, but restarts all its tasks."
        yield about(plan, name, "warning", "client-waits", message, why, fix=fix)


def _is_one_off(plan: Plan, new: ServiceFacts) -> bool:
    return roles(plan.after)[new.name].role is WorkloadRole.JOB and not new.is_job and new.size > 0


def _idle_nodes(plan: Plan, new: ServiceFacts) -> dict[str, bool]:
    """Return the nodes on which the client may expect a task that will not run, each with whether that is certain.

    `globalProgressUpdater` counts each node that has an up-to-date task, even if the node is drained, is down or has
    lost a label. Only a completed update ends that wait. If the tasks are not known, any inactive node may have one.
    """
    running = plan.running.services.get(new.name)
    if running is None or not isinstance(new.spec.mode, Global) or plan.changes[new.name].action is Action.REPLACED:
        return {}
    sent, matching = plan.sent[new.name], [host.name for host in new.matching]
    nodes = dict.fromkeys(matching if plan.running.files or not running.task_specs else (), False)
    for task in running.stopped_tasks:
        is_placed = task.node in matching or (task.spec.placement or Placement()) == (
            sent.task.placement or Placement()
        )
        if task.node and is_placed and compare(RunningService(running.spec, (task.spec,)), sent, ()).outdated is None:
            nodes[task.node] = not task.may_have_old_ports
    eligible = {host.name for host in new.eligible}
    return {node: is_certain for node, is_certain in nodes.items() if node not in eligible}


def _endings(plan: Plan) -> dict[str, Endings]:
    """After a refusal, the client waits for nothing."""
    return {} if plan.refusals else {name: _endings_of(plan, name) for name in plan.sent}


def _endings_of(plan: Plan, name: str) -> Endings:
    """Return the endings with all seeds, and those that the simulation is too hopeful to show."""
    endings = {ending for rollout in plan.rollouts for ending in rollout.endings.get(name, {0})}
    new, running = ServiceFacts(plan.after, name), plan.running.services.get(name)
    ends_unseen = _is_one_off(plan, new) and new.container.behaviour.run is None  # its simulated task keeps running
    if plan.changes[name].action is Action.REPLACED:
        if ends_unseen and new.update.max_failure_ratio < 1:
            endings.add(_AFTER_EARLY_END[new.update.failure_action])
        return endings
    if nodes := _idle_nodes(plan, new):
        endings = {WAITS} if any(nodes.values()) else endings | {WAITS}
    state = running.state if running else None
    has_finished = plan.running.files or (state and state.is_finished)  # between two files, it has had the time
    if _is_one_off(plan, new) and has_finished and not plan.is_simulated(name) and not is_always_restarted(new.spec):
        return {WAITS}
    lacks_tasks = state and state.running < min(state.desired, new.size)
    return endings | {WAITS} if ends_unseen or (lacks_tasks and not new.is_job) else endings
