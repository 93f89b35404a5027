"""Diagnoses a task for which the scheduler has found no node, and looks for the smallest change that gives it one."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from swarmsim.advice.findings.finding import Fix
from swarmsim.api.constraints import node_properties
from swarmsim.api.objects import Node, Service
from swarmsim.api.present import CURRENT, Activity, TaskNow
from swarmsim.api.specs import Global, GlobalJob, Replicated, UpdateConfig, UpdateOrder
from swarmsim.api.states import Availability, NodeState
from swarmsim.api.unmet_constraints import describe_unmet, label_of
from swarmsim.scenario.docker_import.present import PresentService
from swarmsim.scenario.docker_import.task_endings import RealTask
from swarmsim.swarm.manager.orchestrator.task import new_task
from swarmsim.swarm.manager.scheduler.obstacles import NodeVerdict, describe_verdicts, judge_nodes
from swarmsim.text import capitalize_first, count_of, join_and
from .diagnosis import Certainty, LiveFinding, docker, force, look_again
from .failures import error_of
from .restarts import ANY_NODE
from .swarm import ExaminedSwarm, as_task

_WAITS = "The task waits until a node can take it. There is no timeout."
_DROPS = "The service has changed while the task was waiting, and the scheduler then drops such a task."
NOT_RETRIED = "pending-task-not-retried"


def pending(swarm: ExaminedSwarm, service: PresentService, state: TaskNow, task: RealTask) -> LiveFinding:
    verdicts = judge_nodes(as_task(service, task), swarm.store)
    error = error_of(service, task)
    if any(not verdict.obstacles for verdict in verdicts):
        return replace(_without_obstacle(service, task, error, describe_verdicts(verdicts)), docker_error=error)
    problem = replace(_with_obstacle(swarm, service, state, task, verdicts), docker_error=error)
    if not state.is_dropped or problem.code == "update-stuck":  # whose step has --force already
        return problem
    # Neither step helps alone, so neither can be simulated.
    steps = (*problem.steps, force(service.name, "Once a node can take the task, this replaces it."))
    return replace(
        problem,
        outlook="The task probably stays pending even when a node can take it.",
        details=(*problem.details, _DROPS),
        steps=tuple(step._replace(is_conditional=True) for step in steps),
        limitation=NOT_RETRIED,
    )


def _with_obstacle(
    swarm: ExaminedSwarm, service: PresentService, state: TaskNow, task: RealTask, verdicts: Sequence[NodeVerdict]
) -> LiveFinding:
    details = describe_verdicts(verdicts)
    order = (service.spec.update or UpdateConfig()).order
    has_old_task = any(other.place == state.place and other.activity is Activity.RUNNING for other in service.now.tasks)
    if any(verdict.fits_without_old_task for verdict in verdicts) and order is UpdateOrder.START_FIRST and has_old_task:
        cause = "The start-first update is stuck: the new task needs the place that the old one keeps until then."
        # Without --force, real Docker left the waiting task pending in 3 of 9 tries, after it had stopped the old one.
        command = docker("service update --update-order stop-first --force", service.name)
        entry = {"update": service.name, "force": True, "deploy": {"update_config": {"order": "stop-first"}}}
        text = "It stops each old task before its successor starts. Make the same change in the stack file."
        outlook = "The old task keeps running, and the update never ends. There is no timeout."
        step = Fix.run(command, text, entry)
        return LiveFinding("update-stuck", Certainty.CERTAIN, cause, outlook, tuple(details), steps=(step,))
    if any(verdict.fits_without_old_task for verdict in verdicts):
        cause = "The new task waits for the place of the old one, which has yet to stop."
        outlook = "It should start then. After a change of the update's settings, it may need --force."
        steps: tuple[Fix, ...] = (look_again(service.name),)
        return LiveFinding("starting", Certainty.LIKELY, cause, outlook, tuple(details), steps=steps)
    copies = service.stored.copies_of(service.slot_of(task))
    with_data = [each for each in verdicts if swarm.present.names.get(each.node.id) in copies]
    steps = tuple(_steps(swarm, service, with_data or verdicts, has_data=len(with_data) == 1))
    cause = _outdated_id(swarm, verdicts) or _cause(verdicts)
    return LiveFinding("pending", Certainty.CERTAIN, cause, _WAITS, tuple(details), steps=steps)


def _outdated_id(swarm: ExaminedSwarm, verdicts: Sequence[NodeVerdict]) -> str:
    """Return the cause if a constraint asks for the old entry of a host that has joined again, or else ""."""
    for constraint in (obstacle.constraint for verdict in verdicts for obstacle in verdict.obstacles):
        if constraint and (node := swarm.present.rejoined.get(constraint.value)):
            return f"The constraint `{constraint.text}` has the id that {node} had before it joined the swarm again."
    return ""


def without_nodes(swarm: ExaminedSwarm, service: PresentService) -> LiveFinding:
    """Diagnose a global service that has no task, because no available node meets its constraints."""
    assert isinstance(service.spec.mode, Global | GlobalJob)
    verdicts = judge_nodes(new_task(None, Service(service.data["ID"], service.spec), 0, "", 0, ""), swarm.store)
    steps = tuple(_steps(swarm, service, verdicts, has_data=False))
    outlook = "It gets a task as soon as a node qualifies."
    if service.is_job:
        outlook, steps = "A job gets no task on a node that qualifies later, until it is deployed again.", ()
    cause = "No available node meets its constraints, so it has no task."
    return LiveFinding("no-node", Certainty.CERTAIN, cause, outlook, tuple(describe_verdicts(verdicts)), steps=steps)


def _without_obstacle(service: PresentService, task: RealTask, error: str, details: Sequence[str]) -> LiveFinding:
    again = Fix.run(docker("service ps --no-trunc", service.name), "It shows whether the task still waits.")
    is_dropped = service.is_dropped(task)
    if (is_dropped or (error and service.now.update)) and "volume" not in error and "plugin" not in error:
        replacement = force(service.name, "It replaces the waiting task, and restarts any others.")
        return LiveFinding(
            "pending",
            Certainty.CERTAIN if is_dropped else Certainty.LIKELY,
            cause="A node could take the task, but the scheduler no longer tries to place it.",
            outlook="The task waits until it is replaced, or until another manager becomes the leader.",
            details=(*details, _DROPS),
            steps=(replacement,) if is_dropped else (again, replacement),
            limitation=NOT_RETRIED,
        )
    cause = "The task has no node, although the dump shows one that could take it."
    why = "The swarm may have changed meanwhile. Cluster volumes and network plugins are not checked here."
    return LiveFinding("pending", Certainty.UNKNOWN, cause, _WAITS, (*details, why), steps=(again,))


def _filters(verdict: NodeVerdict) -> set[str]:
    return {obstacle.filter for obstacle in verdict.obstacles}


def _closest(verdicts: Sequence[NodeVerdict]) -> list[NodeVerdict]:
    """Return the nodes that meet the constraints, or else those with a near miss, or else all."""
    allowed = [each for each in verdicts if "constraints" not in _filters(each)]
    near = [each for each in verdicts if any(obstacle.is_near_miss for obstacle in each.obstacles)]
    return sorted(allowed or near or verdicts, key=lambda each: (len(each.obstacles), each.node.hostname))


def _cause(verdicts: Sequence[NodeVerdict]) -> str:
    """Return a sentence on what stands between the task and the nodes that come closest."""
    closest = _closest(verdicts)
    if len(verdicts) > 1 and "constraints" in _filters(closest[0]):
        unmet = (obstacle.constraint for each in verdicts for obstacle in each.obstacles)
        nodes = [(each.node.hostname, node_properties(each.node)) for each in verdicts]
        return f"{capitalize_first(describe_unmet(tuple(dict.fromkeys(each.text for each in unmet if each)), nodes))}."
    same = [each for each in closest if each.obstacles == closest[0].obstacles]
    return f"No node can take the task. {describe_verdicts(same)[0]}"


def _steps(
    swarm: ExaminedSwarm, service: PresentService, verdicts: Sequence[NodeVerdict], has_data: bool
) -> Iterator[Fix]:
    """Yield the remedies for the nodes that come closest. With `has_data`, the only node is the one with the data."""
    closest = _closest(verdicts)
    best = closest[0]
    unavailable = [each for each in closest if _filters(each) == {"ready"}]
    if unavailable:
        yield make_available(swarm, min(unavailable, key=lambda each: each.node.status.state is NodeState.DOWN).node)
    elif _filters(best) == {"constraints"}:
        is_certain = has_data or len(verdicts) == 1 or any(obstacle.is_near_miss for obstacle in best.obstacles)
        yield _label(swarm, service, best, is_certain)
    elif "constraints" not in _filters(best):
        yield from _make_room(service, best)
    else:
        yield _show_placement(service, "No node comes close, so correct the stack file or add a suitable node.")


def make_available(swarm: ExaminedSwarm, node: Node) -> Fix:
    if node.status.state is not NodeState.READY:
        text = f"Bring {node.hostname} back: check its power, its Docker engine, and port 2377/tcp to the managers."
        is_active = node.spec.availability is Availability.ACTIVE
        then = "A node can then take the task." if is_active else "Then make it active."
        return Fix(f"{text} {then}")
    state = "paused" if node.spec.availability is Availability.PAUSE else "drained"
    text = f"Unless {node.hostname} was {state} for work that is still going on. It then accepts all services again."
    command = docker("node update --availability active", swarm.reference(node))
    return Fix.run(command, text, {"activate": swarm.present.names.get(node.id, node.hostname)})


def _show_placement(service: PresentService, text: str) -> Fix:
    return Fix.run(docker("service inspect --format", "{{json .Spec.TaskTemplate.Placement}}", service.name), text)


def _label(swarm: ExaminedSwarm, service: PresentService, verdict: NodeVerdict, is_certain: bool) -> Fix:
    """Return the step that gives a node the missing labels. Unless `is_certain`, the user has to choose the node."""
    constraints = [obstacle.constraint for obstacle in verdict.obstacles if obstacle.constraint]
    labels = {label_of(each)[1]: each.value for each in constraints if each.equal and label_of(each)[0] == "node"}
    if len(labels) < len(constraints):
        return _show_placement(
            service, "No label of a node can meet this, so correct the constraint in the stack file."
        )
    flags = [word for name, value in labels.items() for word in ("--label-add", f"{name}={value}")]
    node = verdict.node
    if not is_certain:
        text = (
            "Put in the node on which it is meant to run. If the constraint is the mistake, correct the file instead."
        )
        step = Fix.run(docker("node update", *flags, "NODE"), text, {"label": ANY_NODE, "labels": labels})
        return step._replace(is_conditional=True)
    replaced = [name for name in labels if name in node.spec.labels]
    text = f"It replaces the present value of {join_and(replaced)}." if replaced else "It only adds a label."
    entry = {"label": swarm.present.names.get(node.id, node.hostname), "labels": labels}
    return Fix.run(docker("node update", *flags, swarm.reference(node)), text, entry)


def _make_room(service: PresentService, verdict: NodeVerdict) -> Iterator[Fix]:
    name, filters = service.name, _filters(verdict)
    holders = {holder for obstacle in verdict.obstacles for holder in obstacle.holders}
    placed = {task.slot for task in service.now.tasks if task.node and task.spec == CURRENT}
    if name in holders and placed and isinstance(service.spec.mode, Replicated) and not service.now.is_mid_update:
        text = f"The nodes have room for {count_of(len(placed), 'replica')}. To keep them all, add a suitable node."
        yield Fix.run(docker("service scale", f"{name}={len(placed)}"), text, {"scale": name, "replicas": len(placed)})
    elif "host_port" in filters:
        others = join_and(sorted(holders - {name})) or "its other tasks"
        text = (
            f"It shows the ports. Give {name} another one in the stack file, as it cannot share a node with {others}."
        )
        yield Fix.run(docker("service inspect --format", "{{json .Spec.EndpointSpec.Ports}}", name), text)
    elif "resources" in filters:
        text = "It shows the reservations. If the program needs less, lower them in the stack file. Otherwise "
        text += "move another service away, or add a node." if holders else "it needs a larger node."
        yield Fix.run(docker("service inspect --format", "{{json .Spec.TaskTemplate.Resources}}", name), text)
    elif "plugins" in filters:
        yield Fix.run(
            docker("plugin ls"), f"Run it on {verdict.node.hostname}. Then install or enable the plugin there."
        )
    elif "platforms" in filters:
        image = service.spec.task.container.image.partition("@")[0]
        yield Fix.run(
            docker("manifest inspect", image), "It lists the image's platforms. Build it for that of the node."
        )
