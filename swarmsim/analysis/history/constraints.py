"""Explains which placement constraint leaves a task without a node, because Docker's error does not name it.

The constraints are compared with the node objects in the store. There is no explanation while a node that is Ready and
Active meets them all, since the task then waits for something else, such as memory or a port.
"""

from collections.abc import Sequence

from swarmsim.api.constraints import ConstraintError
from swarmsim.api.states import TaskState
from swarmsim.api.unmet_constraints import describe_unmet, smallest_unmet
from swarmsim.api.values import Micros
from swarmsim.text import join_and
from swarmsim.trace.events import NewClusterForced, NodeChanged, StepSent
from . import History, View
from .needed_nodes import meets, properties_of
from .services import should_run
from .unsuitable import why_unavailable


def explain_unplaced_services(history: History) -> dict[str, str]:
    """Return a sentence for each service that its constraints leave without a node at the end of the run."""
    reasons = {name: explain_for_service(history, name, history.end) for name in history.services.by_name}
    return {name: f"{name} cannot be placed: {reason}" for name, reason in reasons.items() if reason}


def explain_for_service(history: History, name: str, at: Micros) -> str:
    """Explain a service's pending tasks, or a global service without any replica. Return "" if there is no reason."""
    service = history.services.by_name[name]
    if not service.stored.at(at) or not any(write.event.constraints for write in service.events):
        return ""
    versions = (history.tasks.by_id[task.id].at(at) for task in history.replicas.of(name).tasks if task.stored)
    pending = {e.spec_version: e.task for e in versions if e and should_run(e) and e.now is TaskState.PENDING}
    texts = [explain_for_task(history, task, at) for task in pending.values()]
    spec = service.spec_at_time(at)
    if spec.mode == "global" and not history.replicas.of(name).counts[View.AVAILABLE].at(at):
        texts.append(_explain(history, spec.constraints, at))
    return next(filter(None, texts), "")


def explain_for_task(history: History, task: str, at: Micros) -> str:
    """Explain why no node can take the task with this ID, whose constraints are those of its version of the service."""
    if task not in history.tasks.by_id:
        return ""
    stored = history.tasks.by_id[task].last
    specs = [write.event for write in history.services.by_name[stored.service].events if write.at <= at]
    spec = next((spec for spec in reversed(specs) if spec.spec_version == stored.spec_version), None)
    return _explain(history, spec.constraints, at) if spec else ""


def _explain(history: History, constraints: tuple[str, ...], at: Micros) -> str:
    if not constraints:
        return ""
    known = {write.event.id: write.event for write in history.trace.of(NodeChanged) if write.at <= at}
    nodes = [node for node in known.values() if node.action != "REMOVE"]
    try:
        matching = [node for node in nodes if meets(node, constraints)]
    except ConstraintError:
        return ""  # the scheduler ignores constraints that it cannot parse
    if not all(map(why_unavailable, matching)):
        return ""
    newest = {node.node: node for node in known.values()}
    if matching:
        text = _describe_unavailable(constraints, matching, newest)
    else:
        named = [(node.node, properties_of(node)) for node in nodes]
        text, constraints = describe_unmet(constraints, named), smallest_unmet(constraints, named)
    for old in known.values():
        new = newest[old.node]
        if new.action != "REMOVE" and meets(old, constraints) and not meets(new, constraints):
            return f"{text}; {_describe_new_node(history, constraints, old, new)}"
    return text


def _describe_unavailable(
    constraints: tuple[str, ...], matching: Sequence[NodeChanged], newest: dict[str, NodeChanged]
) -> str:
    names_by_state: dict[str, list[str]] = {}
    for node in matching:
        name = node.node if newest[node.node] is node else f"the old {node.node}"
        names_by_state.setdefault(str(why_unavailable(node)), []).append(name)
    parts = (
        f"{join_and(names)}, which {'is' if len(names) == 1 else 'are'} {state}"
        for state, names in names_by_state.items()
    )
    quoted = join_and([f"`{text}`" for text in constraints], len(constraints))
    subject = f"the constraint {quoted} matches" if len(constraints) == 1 else f"the constraints {quoted} match"
    return f"{subject} only {', and '.join(parts)}"


def _describe_new_node(history: History, constraints: tuple[str, ...], old: NodeChanged, new: NodeChanged) -> str:
    """Say when a host stopped being the node `old`, which met the constraints, and became the node `new`."""
    created = [next(w.at for w in history.trace.of(NodeChanged) if w.event.id == node.id) for node in (old, new)]
    commands = (
        history.root(r.seq).event for r in history.trace.of(NewClusterForced) if created[0] < r.at <= created[1]
    )
    # With `force_new_cluster`, the swarm keeps its nodes.
    is_new_swarm = any(type(e) is StepSent and e.verb == "init_swarm" and e.variant != "force" for e in commands)
    if not meets(old._replace(id=new.id), constraints):
        change = "got a new id"
    elif meets(new._replace(labels=old.labels), constraints):
        change = "lost its labels"
    else:
        change = "became a new node"
    return f"the host {new.node} {change} when {'the swarm was created anew' if is_new_swarm else 'it joined again'}"
