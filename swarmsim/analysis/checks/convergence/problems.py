"""Describes why a service has not converged, with one `Violation` for each failing slot and for the service itself."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from swarmsim.api.grouping import group_pairs
from swarmsim.api.states import UPDATE_PAUSED, Availability, NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.text import join_and
from swarmsim.trace.events import NodeChanged, ServiceChanged, TaskChanged
from swarmsim.trace.recorder import Recorded
from ..violation import Violation, violation
from . import slots as kinds
from .slots import EXCUSED, FAILING, OK, TrackedService, TrackedSlot

#: The maximum number of slots of one service that a report lists.
MAX_REASONS = 8


_TEMPLATES = {
    kinds.NO_TASK: "no task",
    kinds.JOB_NOT_STARTED: "no task for the job's current run",
    kinds.TOO_MANY: "{count} tasks are desired{update}",
    kinds.NOT_RUNNING: "its task is {state}",
    kinds.OUTDATED: "its task is not up to date{update}",
    kinds.NODE_NOT_READY: "its task is on {node}, which is {node_state}",
    kinds.NODE_EXCLUDED: "its task is still desired on {node}, which is {node_state}",
    kinds.NO_CONTAINER: "its container is not running on {node}, though the managers report RUNNING",
    kinds.LEFT_EMPTY: "left empty: {refusal}",
}


class ProblemDescriber:
    """A builder of violations. `nodes` and `unplaced` belong to a `ConvergenceWatch`, which keeps them up to date."""

    def __init__(self, nodes: Mapping[str, NodeChanged], unplaced: Mapping[str, str]) -> None:
        self._nodes = nodes
        self._unplaced = unplaced

    def for_service(self, service: TrackedService, tolerated: bool) -> Iterator[Violation]:
        """Yield the service's problems. With `tolerated`, include the slots that their restart policy left empty."""
        event = service.event
        slots = sorted(service.slots.values(), key=lambda slot: (isinstance(slot.key, str), slot.key))
        if event is not None:
            update = self._stalled_update(service)
            reported_states = (FAILING, EXCUSED) if tolerated and not _has_enough(service, event) else (FAILING,)
            for slot in slots:
                if slot.state in reported_states:
                    yield self._for_slot(slot, event, update)
        with_surplus = [slot for slot in slots if slot.extra]
        if service.extra and not _only_start_first(with_surplus, self._nodes):
            yield _extra_containers(service, with_surplus)
        if event is not None and (tolerated or not service.counts[FAILING]):
            yield from _count_mismatch(service, event)
        if tolerated and not service.counts[FAILING] and (awaited := self.describe_update_wait(service)):
            values = {"service": service.name, "awaited": awaited, **_latest_change(service.changed)}
            yield violation(kinds.UPDATE_BLOCKED, "{service}: its update {awaited}", **values)

    def notes(self, services: Iterable[TrackedService]) -> list[str]:
        """Describe what the check tolerates in these services."""
        notes = []
        for service in services:
            if service.is_exempt:
                notes.append(f"{service.name} is not required to keep running: its containers exit by themselves")
            elif empty := [s for s in service.slots.values() if s.state == EXCUSED and not s.tasks]:
                names = ", ".join(f"{service.name}.{s.key}" for s in empty[:MAX_REASONS])
                if len(empty) > MAX_REASONS:
                    names += ", ..."
                notes.append(f"{names} left empty: {self.refusal(empty[0])}")
            if service.is_converged and (awaited := self.describe_update_wait(service)):
                notes.append(f"{service.name}: its update {awaited}")
        return notes

    @staticmethod
    def refusal(slot: TrackedSlot) -> str:
        if slot.refused:
            return slot.refused
        spec = slot.service.event
        if slot.state != EXCUSED or spec is None or spec.condition == "none":
            return "restart condition none"
        if slot.problem_kind == kinds.NO_TASK:
            return f"max attempts {spec.max_attempts} used up"
        return "it finished without failure"

    def _for_slot(self, slot: TrackedSlot, service: ServiceChanged, update: str) -> Violation:
        assert slot.problem_kind in _TEMPLATES, f"{service.service}.{slot.key} has the problem `{slot.problem_kind}`"
        current = [task for task in slot.tasks.values() if task.iteration == service.iteration]
        tasks = current or list(slot.tasks.values())
        values: dict[str, Any] = {"service": service.service, "slot": slot.key, "name": f"{service.service}.{slot.key}"}
        values |= {"count": len(slot.tasks), "update": f"; {update}" if update else "", "refusal": self.refusal(slot)}
        values |= _latest_change(slot.changed, slot.service.changed)
        if tasks and slot.problem_kind != kinds.JOB_NOT_STARTED:
            task = tasks[0]
            values |= {"task": task.task, "node": task.node, "node_state": self._node_state(task.node)}
            if slot.problem_kind == kinds.NOT_RUNNING:
                values |= {"state": self._task_state(slot, service, task), "variant": task.now.name}
        elif isinstance(slot.key, str):
            values["node"] = slot.key
        return violation(slot.problem_kind, "{name}: " + _TEMPLATES[slot.problem_kind], **values)

    def _task_state(self, slot: TrackedSlot, service: ServiceChanged, task: TaskChanged) -> str:
        state = task.now.name
        explanation = self._unplaced.get(task.task) or task.error
        if task.now is TaskState.PENDING and not task.node and (task.spec_version or 0) < service.spec_version:
            # scheduler.go `noSuitableNode`: such a task is not queued again, until another manager leads.
            state += " and will not be retried, because its service has changed since"
        elif task.now < TaskState.RUNNING and task.desired is TaskState.READY:
            state += ", to start later"
        elif task.node and not self._is_ready(task.node):
            state += f" on {task.node}, which is {self._node_state(task.node)}"
            if service.mode == "replicated-job":  # jobs/orchestrator.go `handleEvent` ignores node events
                state += ", and a job waits for its node"
        if task.now < TaskState.RUNNING and slot.failure:
            explanation = explanation or f"the previous task was {slot.failure}"
        return f"{state}: {explanation}" if explanation else state

    def _stalled_update(self, service: TrackedService) -> str:
        """Return the reason why tasks stay outdated if the update is paused or blocked, or else ""."""
        if service.event is not None and service.event.update in UPDATE_PAUSED:
            return f"the update is paused ({service.event.message})"
        awaited = self.describe_update_wait(service)
        return f"the update {awaited}" if awaited else ""

    def describe_update_wait(self, service: TrackedService) -> str:
        """Describe the task that blocks an update because it cannot start, or return "". updater.go has no timeout."""
        event = service.event
        if event is None or not service.updating:
            return ""
        tasks = [task for slot in service.slots.values() for task in slot.tasks.values()]
        for task in (*tasks, *service.unconfirmed_stops.values()):
            if task.template != event.template or task.now >= TaskState.RUNNING:
                continue
            where = ""
            if task.task in self._unplaced:
                where = f"which is {task.now.name}: {self._unplaced[task.task]}"
            elif task.node and not self._is_ready(task.node):
                where = f"assigned to {task.node}, which is {self._node_state(task.node)}"
            elif task.node and task.now is TaskState.PENDING and task.error:
                where = f"which is PENDING: {task.error}"
            if where:
                return f"waits indefinitely for {task.name}, {where}"
        return f"waits indefinitely for {service.deleted_task}, which was deleted" if service.deleted_task else ""

    def _is_ready(self, node: str) -> bool:
        stored = self._nodes.get(node)
        return stored is not None and stored.state is NodeState.READY

    def _node_state(self, node: str) -> str:
        """Describe why the node is unfit for a task. For a READY and active node, that can only be the constraints."""
        stored = self._nodes.get(node)
        if stored is None:
            return "gone"
        if stored.state is not NodeState.READY:
            return stored.state.name
        if stored.availability is Availability.ACTIVE:
            return "excluded by the constraints"
        return {Availability.DRAIN: "drained", Availability.PAUSE: "paused"}[stored.availability]


def no_leader(gone: str, at: Micros, cause: int) -> Violation:
    """Report that no manager leads. `gone` describes the members that are gone, if any."""
    template = "no manager leads; {gone}" if gone else "no manager leads"
    return violation(kinds.NO_LEADER, template, gone=gone, at=at, cause=cause)


def _only_start_first(slots: Sequence[TrackedSlot], nodes: Mapping[str, NodeChanged]) -> bool:
    """Return whether all surplus containers are old ones in a start-first update. Their slots already report them."""
    ready = {node.node for node in nodes.values() if node.state is NodeState.READY}  # only these count as surplus
    if any(slot.problem_kind != kinds.TOO_MANY for slot in slots):
        return False
    return all(task in slot.tasks for slot in slots for task, host in slot.containers if host in ready)


def _has_enough(service: TrackedService, event: ServiceChanged) -> bool:
    """Return whether enough slots are filled. An empty slot does not matter once the service is scaled down."""
    desired = {"replicated": event.replicas, "replicated-job": event.completions}.get(event.mode)
    return desired is not None and service.counts[OK] >= desired


def _latest_change(*events: Recorded | None) -> dict[str, int]:
    at, seq = max(((r.at, r.seq) for r in events if r is not None), default=(0, 0))
    return {"at": at, "cause": seq}


def _extra_containers(service: TrackedService, slots: Sequence[TrackedSlot]) -> Violation:
    nodes = sorted({node for slot in slots for _, node in slot.containers})
    return violation(
        kinds.EXTRA_CONTAINERS,
        "{service}: {count} more containers are running than desired, on {nodes}",
        service=service.name,
        count=service.extra,
        nodes=", ".join(nodes),
        node=nodes[0] if len(nodes) == 1 else "",
        **_latest_change(*(slot.changed for slot in slots)),
    )


def _count_mismatch(service: TrackedService, event: ServiceChanged) -> Iterator[Violation]:
    """Yield a violation if the number of slots is incorrect. Failing slots count as filled, to avoid duplicates."""
    filled = service.counts[OK] + service.counts[FAILING]
    excused = service.counts[EXCUSED]
    values = {"service": service.name, "count": filled, "left_empty": excused}
    values |= _latest_change(service.changed, *(slot.changed for slot in service.slots.values()))
    if event.mode == "replicated" and not filled <= event.replicas <= filled + excused:
        template = "{service}: {count} of {desired} slots are filled"
        variant = "too-many" if filled > event.replicas else "too-few"
        yield violation(kinds.REPLICA_COUNT, template, desired=event.replicas, variant=variant, **values)
    has_slot_problem = excused or service.counts[FAILING]
    if event.mode == "replicated-job" and filled < event.completions and not has_slot_problem:
        template = "{service}: {count} of {desired} completed"
        if not event.replicas:
            template += ", because its max-concurrent is 0"
        yield violation(kinds.JOB_INCOMPLETE, template, desired=event.completions, **values)


def shared_reasons(problems: Sequence[Violation]) -> list[str]:
    """Return the reasons for the problems. Replicas that have the same reason, or wait for one update, share it."""
    pairs = []
    for problem in problems:
        if problem.kind in (kinds.TOO_MANY, kinds.OUTDATED) and problem.facts["update"]:
            pairs.append((problem.facts["update"].replace("; the update", f"the update of {problem.service}", 1), ""))
        else:
            name = problem.facts["name"] if problem.kind in _TEMPLATES else ""
            pairs.append((problem.text.removeprefix(f"{name}: "), name))
    return [_with_names(reason, names) if any(names) else reason for reason, names in group_pairs(pairs).items()]


def _with_names(reason: str, names: list[str]) -> str:
    if reason.startswith("its task is "):
        return f"{join_and(names)} {'are' if len(names) > 1 else 'is'} {reason.removeprefix('its task is ')}"
    return f"{join_and(names)}: {reason}"


def first_reasons(problems: Sequence[Violation]) -> list[str]:
    """Return the text of each problem, for at most `MAX_REASONS` slots of each service."""
    totals = Counter(problem.service for problem in problems if problem.slot is not None)
    listed: Counter[str] = Counter()
    reasons = []
    for problem in problems:
        if problem.slot is not None:
            listed[problem.service] += 1
        if problem.slot is None or listed[problem.service] <= MAX_REASONS:
            reasons.append(problem.text)
        elif listed[problem.service] == MAX_REASONS + 1:
            reasons.append(f"{problem.service}: {totals[problem.service] - MAX_REASONS} more slots have problems")
    return reasons
