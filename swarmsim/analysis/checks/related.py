"""Decides which timeline entries are related to the subject of an expectation (docs/scenarios.md#related-entries).

A `within` expectation requires its condition to stay true. After a related entry the condition may become false,
because the scenario's author asked for that change. Any other entry must not affect the verdict. Each function whose
name starts with "to_" is the `Relation` for one kind of subject.

The answer to a command, a refused command, a `request`, and a `scale`, `update`, `deploy` or node update that changes
nothing are never related. A link fault *names* its smaller side, or both sides if they are equal.

An entry *affects a manager* if it names one; a link fault needs a manager on both sides.
`TASK_ONLY_VERBS` and `NEUTRAL_VERBS` affect neither a manager nor a node's state. An entry is related to:

- the leader, if it affects a manager;
- a node's `state`, if it affects a manager, names the node, or is a link fault between the node and a manager;
- a node's `running`, if it is related to a service whose container starts or stops there when the condition ends;
- a service, in the cases that `to_service` lists.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Any, NamedTuple

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.trace import events
from ..history import History, StepFunction
from ..history.crash_loops import has_reached_run_time
from ..history.entries import TimelineAction
from ..history.tasks import TaskHistory

#: Steps that change only where tasks may run, and faults that affect only containers.
TASK_ONLY_VERBS = frozenset(
    {"label", "drain", "pause", "activate"}
    | {"kill", "exit", "unhealthy", "unkillable", "oom", "memory", "storage", "registry", "fail_tasks"}
)
#: Steps that matter to a service's placement only if one of its constraints names this attribute.
CONSTRAINT_ATTRIBUTES = {"label": "node.labels", "promote": "node.role", "demote": "node.role"}
#: Steps that are a `docker service update`, or several.
SERVICE_UPDATES = frozenset({"scale", "update", "deploy"})
#: Steps that are a `docker node update`.
NODE_UPDATES = frozenset({*CONSTRAINT_ATTRIBUTES, "drain", "pause", "activate"})
#: Entries that change nothing about a node, although they name one.
NEUTRAL_VERBS = events.HARMLESS_FAULTS | {"pause", "read"}
#: Entries that cannot help a pending task to get a node.
NO_CAPACITY_VERBS = NEUTRAL_VERBS | {"join_token", "unlock_key", "push", "request"}


class Disturbance(NamedTuple):
    """The beginning of an entry, or the end of a fault."""

    at: Micros
    action: TimelineAction
    is_end: bool = False

    @property
    def ended_at(self) -> Micros:
        """The time at which a command was answered. For anything else, the same as `at`."""
        return (self.action.ended_at if isinstance(self.action.event, events.StepSent) else None) or self.at

    def __str__(self) -> str:
        event = self.action.event
        if isinstance(event, events.HostCrashed):
            return f"{event.node} {'came back' if self.is_end else 'crashed'}"
        if self.is_end and isinstance(event, events.FaultStarted) and event.off:
            nodes = event.nodes[0] if len(event.nodes) == 1 else f"{len(event.nodes)} nodes"
            return f"{nodes} came back"
        return f"`{event.entry}` {'ended' if self.is_end else 'began'}"


#: A function that returns whether a disturbance is related to a change of the subject at the given time.
Relation = Callable[[History, Disturbance, Micros], bool]


def last_related(history: History, related: Relation, after: Micros, change: Micros) -> Disturbance | None:
    """Return the last related disturbance in (after, change], or None. With `after` = -1, the search starts at 0 s."""
    disturbances = []
    for action in history.entries.actions:
        if not action.error:  # a refused command changes nothing
            disturbances.append(Disturbance(action.at, action))
        if action.ended_at is not None and not isinstance(action.event, events.StepSent):
            disturbances.append(Disturbance(action.ended_at, action, is_end=True))
    between = sorted((item for item in disturbances if after < item.at <= change), key=lambda item: item.at)
    matching = (item for item in reversed(between) if related(history, item, change) and _had_effect(history, item))
    return next(matching, None)


def root_of(history: History, seq: int) -> Disturbance | None:
    """Return the entry, or the end of a fault, to which the recorded causes of an event lead."""
    root = history.root(seq)
    while isinstance(root.event, events.ComponentCommand) and root.cause:  # it may be a reaction to an entry
        root = history.root(root.cause)
    is_end = isinstance(root.event, events.FaultEnded)
    action = next((a for a in history.entries.actions if a.seq == (root.cause if is_end else root.seq)), None)
    return None if action is None else Disturbance(root.at, action, is_end)


def _had_effect(history: History, disturbance: Disturbance) -> bool:
    """Return False for a command that updates a node or service without changing any value, and otherwise True."""
    verb = _verb(disturbance)
    if verb not in NODE_UPDATES and verb not in SERVICE_UPDATES:
        return True
    before: dict[str, object] = {}
    for write in history.trace.of(events.ServiceChanged if verb in SERVICE_UPDATES else events.NodeChanged):
        e = write.event
        value: tuple[object, ...]
        if verb in SERVICE_UPDATES:
            update = None if verb == "scale" else e.update  # scaling clears the update's status, which changes no task
            key = e.service
            value = (e.action == "REMOVE", e.replicas, e.completions, e.iteration, e.template, e.ports, update)
        else:
            key = e.id
            value = (e.availability, e.labels, e.desired_role)
        if history.roots[write.seq] == disturbance.action.seq and before.get(key) != value:
            return True
        before[key] = value
    return False


def to_leader(history: History, disturbance: Disturbance, change: Micros) -> bool:
    return _affects_a_manager(history, disturbance, change)


def to_node_state(name: str, history: History, disturbance: Disturbance, change: Micros) -> bool:
    if _verb(disturbance) in TASK_ONLY_VERBS:
        return False
    if name in _nodes(disturbance) or name in _peers_of_a_manager(history, disturbance, change):
        return True
    return _affects_a_manager(history, disturbance, change)


def to_node_containers(name: str, history: History, disturbance: Disturbance, change: Micros) -> bool:
    """Return whether the disturbance is related to a service whose container starts or stops there at `change`."""
    services = {
        task.last.service
        for task in history.tasks.by_id.values()
        if (task.container.at(change - 1) == name) != (task.container.at(change) == name)
    }
    return any(to_service(service, history, disturbance, change) for service in sorted(services))


def to_service(name: str, history: History, disturbance: Disturbance, change: Micros) -> bool:
    """Return whether the entry is related to a condition on the service that ends at `change`.

    If a container of the service reaches the end of its `run` time just then, only a command that changed the service
    is related. Otherwise, an entry is related if it:

    - changes or removes the service, or hits one of its tasks;
    - names a node that has an unfinished task or a container of the service at some time until `change`.
      `NEUTRAL_VERBS` and faults of other tasks, except `oom`, do not count. `label` counts only if the service has a
      constraint on node labels, and `promote` and `demote` only if it has one on the role. `registry` counts only if a
      task pulls its image there meanwhile, `storage` only if a task hangs or cannot mount, and `fail_tasks` only if
      it has failed a task;
    - affects a manager, and the leader or the state of such a node changes by `change`;
    - is a link fault between such a node and a manager, and the node's state changes by `change`;
    - comes while a task is PENDING with an error or has been NEW for a second, and the task stops waiting by `change`.
      `NO_CAPACITY_VERBS` do not count, and constraints are needed as above;
    - is related to a service that this one needs and has failed without.
    """
    if reaches_run_time(name, history, change):
        return _changes_service(name, history, disturbance)
    return any(_to_one_service(service, history, disturbance, change) for service in _with_dependencies(name, history))


def reaches_run_time(name: str, history: History, at: Micros) -> bool:
    """Return whether a container of the service reaches the end of its `run` time at `at`. No fault explains that."""
    exits = (r for r in history.trace.of(events.ContainerExited) if r.at == at and r.event.service == name)
    return any(has_reached_run_time(recorded, history.trace) for recorded in exits)


def _changes_service(name: str, history: History, disturbance: Disturbance) -> bool:
    action = disturbance.action
    writes = history.services.by_name[name].events
    return isinstance(action.event, events.StepSent) and any(history.roots[write.seq] == action.seq for write in writes)


def _to_one_service(name: str, history: History, disturbance: Disturbance, change: Micros) -> bool:
    """Return whether the disturbance changes the service, hits its tasks or their nodes, or gives a task a node."""
    service = history.services.by_name.get(name)
    event = disturbance.action.event
    if service is None:
        return False
    if _changes_service(name, history, disturbance):
        return True
    tasks = [task for task in history.tasks.by_id.values() if task.last.service == name]
    if isinstance(event, events.FaultStarted) and event.tasks and event.kind != "oom":
        return any(task.last.name in event.tasks or task.last.task in event.tasks for task in tasks)
    if _verb(disturbance) == "registry":
        return any(_pulls_during(task, disturbance.action, change) for task in tasks)
    if _verb(disturbance) == "fail_tasks":
        failures = (r for r in history.trace.of(events.NodeFailedTask) if r.cause == disturbance.action.seq)
        return any(r.event.service == name and r.at <= change for r in failures)
    if _verb(disturbance) == "storage":
        hung = {r.event.task for r in history.trace.of(events.ContainerFailing) if r.cause == disturbance.action.seq}
        ended = (task.last for task in tasks if task.last.node in _nodes(disturbance))
        return any(task.last.task in hung for task in tasks) or any("mount" in e.error for e in ended)
    attribute = CONSTRAINT_ATTRIBUTES.get(_verb(disturbance))
    constraints = (constraint.lower() for write in service.events for constraint in write.event.constraints)
    can_matter = attribute is None or any(attribute in constraint for constraint in constraints)
    if can_matter and _verb(disturbance) not in NO_CAPACITY_VERBS:
        if any(_gets_a_node(task, disturbance.at, change) for task in tasks):
            return True
    nodes = {task.last.node for task in tasks if _occupies_its_node(task, disturbance.at, change)}
    if can_matter and not nodes.isdisjoint(_nodes(disturbance)):
        return True
    # An indirect effect counts only if the leader, or the state of a node with one of the tasks, has really changed.
    watched: list[StepFunction[Any]] = []
    if _affects_a_manager(history, disturbance, change):
        watched.append(history.nodes.leader)
    else:
        nodes.intersection_update(_peers_of_a_manager(history, disturbance, change))
    watched += [node.state for node in history.nodes.by_name.values() if node.name in nodes]
    return any(_changes_between(steps, disturbance.at, change) for steps in watched)


def _with_dependencies(name: str, history: History) -> list[str]:
    """Return the service and all services whose absence made its containers fail, directly or indirectly."""
    dependencies = dict.fromkeys((r.event.service, r.event.needs) for r in history.trace.of(events.ContainerFailing))
    names = [name]
    # The list grows during the loop.
    for dependent in names:
        names += [needs for service, needs in dependencies if service == dependent and needs and needs not in names]
    return names


def _gets_a_node(task: TaskHistory, start: Micros, end: Micros) -> bool:
    """Return whether the task was waiting for a node before `start`, and stopped waiting by `end`.

    Entries of many kinds can free capacity. Every task is briefly NEW and PENDING, so a task only counts as waiting if
    the scheduler has found no node for it or it gets no address.
    """
    before, after = task.at(start - 1), task.at(end)
    if before is None or before.now > TaskState.PENDING:
        return False
    lacks_address = before.now is TaskState.NEW and start - task.created_at >= 1_000_000
    was_waiting = bool(before.error) or lacks_address
    return was_waiting and (after is None or after.now > TaskState.PENDING)


def _pulls_during(task: TaskHistory, fault: TimelineAction, end: Micros) -> bool:
    """Return whether the task pulled its image during the fault.

    A task is reported PREPARING soon after its pull starts, or REJECTED if the pull fails immediately.
    """
    assert isinstance(fault.event, events.FaultStarted)
    until = end if fault.ended_at is None else min(end, fault.ended_at + 1_000_000)
    states = {write.event.now for write in task.events if fault.at <= write.at <= until}
    return task.last.node in fault.event.nodes and not states.isdisjoint((TaskState.PREPARING, TaskState.REJECTED))


def _occupies_its_node(task: TaskHistory, start: Micros, end: Micros) -> bool:
    """Return whether the task was unfinished, or had a container, at some time from `start` to `end`."""
    if task.created_at > end:
        return False
    if (last := task.at(end)) is not None and not last.node:
        return False  # it gets its node only later
    before = task.at(start - 1)
    is_unfinished = task.created_at >= start or (before is not None and before.now <= TaskState.RUNNING)
    return is_unfinished or bool(task.container.at(start - 1))


def _affects_a_manager(history: History, disturbance: Disturbance, change: Micros) -> bool:
    if _verb(disturbance) in TASK_ONLY_VERBS:
        return False
    event = disturbance.action.event
    is_link_fault = isinstance(event, events.FaultStarted) and event.peers
    # A link fault counts only if it has managers on both sides.
    names = _peers_of_a_manager(history, disturbance, change) if is_link_fault else _nodes(disturbance)
    return _has_manager(names, history, disturbance, change)


def _peers_of_a_manager(history: History, disturbance: Disturbance, change: Micros) -> tuple[str, ...]:
    """Return the nodes of a link fault that have a manager on the other side."""
    event = disturbance.action.event
    if not isinstance(event, events.FaultStarted) or _verb(disturbance) in NEUTRAL_VERBS:
        return ()
    sides = (event.nodes, event.peers), (event.peers, event.nodes)
    return tuple(name for side, other in sides if _has_manager(other, history, disturbance, change) for name in side)


def _has_manager(names: Collection[str], history: History, disturbance: Disturbance, change: Micros) -> bool:
    nodes = (node for node in history.nodes.by_name.values() if node.name in names)
    return any(member for node in nodes for _, _, member in node.member.spans(disturbance.at - 1, change + 1))


def _changes_between(steps: StepFunction[Any], start: Micros, end: Micros) -> bool:
    return any(start <= at <= end for at in steps.times[1:])


def _verb(disturbance: Disturbance) -> str:
    event = disturbance.action.event
    if isinstance(event, events.HostCrashed):
        return "crash"
    return event.verb if isinstance(event, events.StepSent) else event.kind


def _nodes(disturbance: Disturbance) -> tuple[str, ...]:
    event = disturbance.action.event
    if _verb(disturbance) in NEUTRAL_VERBS:
        return ()
    if isinstance(event, events.FaultStarted):
        return event.hit_nodes
    return (event.node,) if isinstance(event, events.HostCrashed) else event.nodes
