"""The scheduler's state machine: follows the store's commits, and assigns pending tasks to nodes.

Follows SwarmKit's manager/scheduler/scheduler.go. A scheduling *pass* runs after 50 ms without a commit, or at the next
commit once it has been postponed for more than 1 s. The pass first checks *preassigned* tasks, which are already bound
to a node (global services). If anything relevant has changed, it then groups the unassigned tasks by service and spec
version, and places each group (`spread`, `tree`). Decisions are applied to the scheduler's own view immediately, and
undone if the store rejects them.
"""

from collections.abc import Callable, Generator, Iterator, Mapping
from functools import partial
from random import Random
from typing import Any, ClassVar, NamedTuple

from swarmsim.api.ids import by_id
from swarmsim.api.messages import Committed
from swarmsim.api.objects import Node, Task, TaskStatus, Volume
from swarmsim.api.states import Availability, TaskState
from swarmsim.api.values import Micros
from swarmsim.errors import ApiError
from swarmsim.machine import Address, Handler, Machine, Outbox
from swarmsim.swarm.store import MemoryStore, Transaction
from swarmsim.swarm.store.actions import CREATE, REMOVE, UPDATE, Change
from swarmsim.trace.events import TaskNotPlaced, TaskPlaced
from . import generic_resources as generic
from .blocking_task import blocked_on_node
from .filters import FILTERS, TaskRequirements, requirements_of
from .node_info import NodeInfo, reservations
from .node_set import NodeSet
from .pipeline import PASSED, FilterPipeline
from .placement import CustomPlacer, Placement
from .shortages import never_suitable, shortages
from .spread import Choice, Spread, map_order
from .starts_on import first_node
from .tree import DecisionTree, Refusals, TreeCache
from .volumes import MissingVolumeError, cluster_mounts, publish_on

COMMIT_DEBOUNCE_GAP: Micros = 50_000  # scheduler.go `commitDebounceGap`
MAX_LATENCY: Micros = 1_000_000  # scheduler.go `maxLatency`

ASSIGNED_MESSAGE = "scheduler assigned task to node"
CONFIRMED_MESSAGE = "scheduler confirmed task can run on preassigned node"

Work = Generator[Any, Any]


class Decision(NamedTuple):
    """A task before and after a scheduling decision, with the trace event to emit and the event that caused it."""

    old: Task
    new: Task
    event: Any
    cause: int


DecisionResults = tuple[list[Decision], list[Decision]]  # applied, failed


class Scheduler(Machine):
    """A leader-only machine. It rebuilds its state from the store, so a new leader forgets past task failures."""

    # The classes of the parts. `swarmsim.swarm.ablation` can substitute others.
    node_set: ClassVar[type[NodeSet]] = NodeSet
    spread: ClassVar[type[Spread]] = Spread
    placement: ClassVar[type[Placement]] = Placement

    #: True for a new leader, which finds the nodes in the store. The first leader saw them in the order of joining.
    lists_nodes_by_id = False

    def __init__(self, node: str, store: MemoryStore) -> None:
        self.node = node
        self.store = store
        self.nodes = self.node_set()
        self.volumes = self.nodes.volumes
        self.tasks: dict[str, Task] = {}  # tasks from PENDING to RUNNING, including uncommitted decisions
        self.unassigned: dict[str, Task] = {}
        #: The IDs of tasks that `_no_suitable_node` had dropped before the simulation began. This is not SwarmKit's.
        self.dropped: set[str] = set()
        self.preassigned: dict[str, None] = {}
        self.pending_preassigned: dict[str, Task] = {}
        self._causes: dict[str, int] = {}  # pending task ID -> the event that made it pending
        self._trigger = 0  # the event behind the latest change that may have freed resources
        self._trees = TreeCache(self.nodes, store)
        self._placement = self.placement()  # a user's subclass, or the base class if there is none
        self._tick_required = False  # whether the next pass should try the unassigned tasks
        self._debouncing_since: Micros | None = None  # since when commits have postponed the next pass

    # -- incoming events --
    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        """Load the state from the store, then place the pending tasks, preassigned ones first."""
        self._load(out)
        return self._first_pass(out)

    def _first_pass(self, out: Outbox) -> Work:
        yield from self._process_preassigned(out)
        yield from self._tick(out)

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        assert isinstance(message, Committed), f"the scheduler got {message!r}"
        for change in message.changes:
            self._follow(change, out)
        return self._debounce(out)

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        self._debouncing_since = None
        return self._schedule(out)

    def _debounce(self, out: Outbox) -> Handler:
        """Postpone the next pass by 50 ms, or run it now if it has been postponed for more than 1 s."""
        if self._debouncing_since is None:
            self._debouncing_since = out.now
        elif out.now - self._debouncing_since > MAX_LATENCY:
            self._debouncing_since = None
            out.cancel_timer("debounce")
            return self._schedule(out)
        out.set_timer("debounce", COMMIT_DEBOUNCE_GAP)
        return None

    def _schedule(self, out: Outbox) -> Handler:
        if self.pending_preassigned or self._tick_required:
            return self._pass(out)
        return None

    def _pass(self, out: Outbox) -> Work:
        if self.pending_preassigned:
            yield from self._process_preassigned(out)
        if self._tick_required:
            self._tick_required = False
            yield from self._tick(out)

    # -- following the store --
    def _load(self, out: Outbox) -> None:
        """Load the volumes, the nodes, and all tasks that have or need a node (scheduler.go `setupTasksList`)."""
        for volume in self.store.volumes.values():
            self.volumes.add_or_update(volume)
        by_node: dict[str, list[Task]] = {}
        for task in by_id(self.store.tasks.values()):  # IDs are random, so older tasks get no priority
            if not TaskState.PENDING <= task.status.state <= TaskState.RUNNING:
                continue
            pending = task.status.state == TaskState.PENDING
            if pending and task.desired_state > TaskState.COMPLETE:
                continue
            self.tasks[task.id] = task
            self._causes[task.id] = out.cause
            self.volumes.reserve_for_task(task)
            if not task.node_id:
                self.unassigned[task.id] = task
            elif pending:
                self._queue_preassigned(task)
            else:
                by_node.setdefault(task.node_id, []).append(task)
        nodes = list(self.store.nodes.values())
        if self.lists_nodes_by_id:
            # Simulated IDs are host names, so draw the order of the real ones. It is the same for every leader.
            nodes.sort(key=lambda node: out.stream(f"node order/{node.id}").random())
        for node in nodes:
            self.nodes.add(NodeInfo(node, by_node.get(node.id, ())), out.rng)

    def _queue_preassigned(self, task: Task) -> None:
        self.preassigned[task.id] = None
        self.pending_preassigned[task.id] = task

    def _follow(self, change: Change, out: Outbox) -> None:
        obj = change.new
        if type(obj) is Task:
            relevant = self._follow_task(change, out)
        elif type(obj) is Node:
            relevant = self._follow_node(change, out)
        elif type(obj) is Volume:
            relevant = self._follow_volume(change)
        else:
            return
        if relevant:
            self._tick_required = True
            if type(obj) is not Task or obj.node_id:  # a task without a node frees no resources
                self._trigger = change.cause

    def _follow_node(self, change: Change, out: Outbox) -> bool:
        if change.kind is REMOVE:
            self.nodes.remove(change.new.id)
            return False
        self.nodes.create_or_update(change.new, out.rng)
        return True

    def _follow_volume(self, change: Change) -> bool:
        """Track a volume change. A new volume is ignored, because its driver has not created it yet."""
        if change.kind is REMOVE:
            self.volumes.remove(change.new)
        return change.kind is UPDATE and self.volumes.add_or_update(change.new)

    def _follow_task(self, change: Change, out: Outbox) -> bool:
        """Track a task change, and return whether unassigned tasks should be tried again."""
        task: Task = change.new
        if change.kind is REMOVE:
            return self._forget(self.tasks.get(task.id, task))
        state = task.status.state
        if state < TaskState.PENDING:
            return False
        if state > TaskState.RUNNING:
            return change.kind is not CREATE and self._task_ended(task, out)
        if task.node_id and state > TaskState.PENDING:
            self.tasks[task.id] = task
            self.nodes.add_task(task)
            return False
        tracked = self.tasks.get(task.id)
        if tracked is not None:
            self._forget(tracked)
        self.tasks[task.id] = task
        self._causes[task.id] = change.cause
        if task.id in self.dropped:
            self.dropped.remove(task.id)  # a later write to the task queues it again
            return False
        if not task.node_id:
            self.unassigned[task.id] = task
            return True
        self._queue_preassigned(task)
        return False

    def _task_ended(self, task: Task, out: Outbox) -> bool:
        """Release the task's resources. If it failed on a node that the scheduler chose, penalize that node."""
        tracked = self.tasks.get(task.id)
        if tracked is None:
            return False
        failed = task.status.state in (TaskState.FAILED, TaskState.REJECTED)
        if failed and task.status.state != tracked.status.state and task.id not in self.preassigned:
            self.nodes.task_failed(task, out.now)
        self._forget(tracked)
        return True

    def _forget(self, task: Task) -> bool:
        """Stop tracking a task, and return whether that freed any resources (scheduler.go `deleteTask`).

        As in SwarmKit, a deleted task stays in the queue, and the next pass drops its decision.
        """
        self.tasks.pop(task.id, None)
        self.preassigned.pop(task.id, None)
        self.pending_preassigned.pop(task.id, None)
        self._causes.pop(task.id, None)
        self.volumes.release_for_task(task)
        return self.nodes.remove_task(task)

    # -- preassigned tasks --
    def _process_preassigned(self, out: Outbox) -> Work:
        """Confirm each preassigned task on its node, or record why it does not fit (`processPreassignedTasks`)."""
        pipelines: dict[TaskRequirements, FilterPipeline] = {}
        decisions = []
        for task in map_order(list(self.pending_preassigned.values()), out.rng):
            info = self.nodes.infos.get(task.node_id)
            if info is not None:
                requirements = requirements_of(task, self.store)
                pipeline = pipelines.get(requirements)
                if pipeline is None:
                    pipeline = pipelines[requirements] = FilterPipeline(requirements)
                decisions.append(self._decide_preassigned(task, info, pipeline.process(info), out.now))
        applied, failed = yield from self._apply(decisions, out)
        for decision in applied:
            if decision.new.status.state == TaskState.ASSIGNED:
                self.pending_preassigned.pop(decision.old.id, None)
        for decision in failed:
            self._undo(decision)

    def _decide_preassigned(self, task: Task, info: NodeInfo, verdict: int, now: Micros) -> Decision:
        """Confirm or refuse a preassigned task, given the filters' verdict (scheduler.go `taskFitNode`)."""
        name, host = _task_name(task, info), info.node.hostname
        if verdict != PASSED:
            failed_filter = FILTERS[verdict]
            reason = failed_filter.explain(1)
            new = task.evolve(status=task.status.evolve(timestamp=now, err=reason))
            self.tasks[task.id] = new
            lacks = shortages(task, [info], self.store)
            event = TaskNotPlaced(task.id, name, reason, ((failed_filter.name, 1, (host,)),), lacks=lacks)
            return Decision(task, new, event, self._cause_of(task))
        service_tasks = info.active_by_service.get(task.service_id, 0)
        try:
            new = self._assign(CONFIRMED_MESSAGE, now, task, info)
        except MissingVolumeError as error:
            return self._decide_missing_volume(task, error.text, now)
        # The 1 is the number of tied nodes, and "" means that no node was rejected.
        placed = TaskPlaced(task.id, name, host, 1, service_tasks, "", "bound to this node")
        return Decision(task, new, placed, self._cause_of(task))

    def _decide_missing_volume(self, task: Task, text: str, now: Micros) -> Decision:
        """Keep a preassigned task pending. The filter passed because it found one volume, but another is missing."""
        new = task.evolve(status=task.status.evolve(timestamp=now, err=text))
        self.tasks[task.id] = new
        return Decision(task, new, TaskNotPlaced(task.id, task.name, text, ()), self._cause_of(task))

    def _assign(self, message: str, now: Micros, task: Task, info: NodeInfo) -> Task:
        """Assign the task to the node in the scheduler's own view, and return the updated task.

        If a volume is missing, raise `MissingVolumeError` for a preassigned task. Any other task is assigned anyway,
        without any volumes. This quirk was confirmed by testing SwarmKit.
        """
        assert info.ready, f"{task.id} was placed on {info.node.hostname}, which takes no tasks"
        assert task.node_id in ("", info.node.id), f"{task.id} was moved from {task.node_id} to {info.node.id}"
        status = TaskStatus(TaskState.ASSIGNED, message, "", now)
        if cluster_mounts(task):
            try:
                task = task.evolve(node_id=info.node.id, volumes=self.volumes.choose(task, info.node))
            except MissingVolumeError:
                if task.node_id:
                    raise
                task = task.evolve(volumes=())
            self.volumes.reserve_for_task(task)
        requested = reservations(task).generic
        if requested:
            held = generic.select(info.generic, requested)
            new = task.evolve(node_id=info.node.id, status=status, assigned_generic=held)
        else:
            new = task.evolve(node_id=info.node.id, status=status)
        self.tasks[task.id] = new
        self.nodes.add_task(new)
        return new

    # -- unassigned tasks --
    def _tick(self, out: Outbox) -> Work:
        """Place all unassigned tasks (scheduler.go `tick`)."""
        queue, self.unassigned = self.unassigned, {}
        decisions = self._place_pinned_tasks(queue, out.now)
        for group in _group_tasks(queue, out.rng):
            decisions += self._place_group(map_order(group, out.rng), out)
        _, failed = yield from self._apply(decisions, out)
        for decision in failed:
            self._undo(decision)
            self.unassigned[decision.old.id] = decision.old

    def _place_pinned_tasks(self, queue: dict[str, Task], now: Micros) -> list[Decision]:
        """Assign the tasks that fit the node given by their `starts_on` setting, and remove them from the queue."""
        decisions = []
        for task in [task for task in queue.values() if task.spec.container.behaviour.starts_on]:
            info = self.nodes.infos.get(first_node(task, self.store) or "")
            if info is not None and FilterPipeline(requirements_of(task, self.store)).process(info) == PASSED:
                del queue[task.id]
                service_tasks = info.active_by_service.get(task.service_id, 0)
                new = self._assign(ASSIGNED_MESSAGE, now, task, info)
                name, host = _task_name(new, info), info.node.hostname
                event = TaskPlaced(task.id, name, host, 1, service_tasks, "", "set by starts_on")
                decisions.append(Decision(task, new, event, self._cause_of(task)))
        return decisions

    def _place_group(self, group: list[Task], out: Outbox) -> list[Decision]:
        """Place a group of tasks with the same spec, using one decision tree (`scheduleTaskGroup`)."""
        self.nodes.follow_volumes()
        tree = self._trees.tree(group[0], out.now)
        refusal_text, refusals = tree.refusals()
        placer = self._placer(group, tree, out.rng)
        unplaced = placer.place(partial(self._assign, ASSIGNED_MESSAGE, out.now))
        decisions = [self._decision_for(choice, refusal_text, refusals) for choice in placer.choices]
        if unplaced:
            reason = placer.explain()
            last_checked = placer.asked_last() if isinstance(placer, Spread) else ""
            self.nodes.follow_volumes()
            tree.refresh(out.now)
            _, final_refusals = tree.refusals()
            refused = self._no_suitable_node(unplaced, reason, final_refusals, last_checked, out.now)
            decisions += self._with_causes(refused, placer.declined if isinstance(placer, CustomPlacer) else {})
        return decisions

    def _with_causes(self, refused: list[Decision], declined: dict[str, tuple[str, ...]]) -> Iterator[Decision]:
        """Add to the events of one group what the reports need, and Docker's error does not say."""
        changed = next((decision.old for decision in refused if decision.new is not decision.old), None)
        lacks = () if changed is None else shortages(changed, self.nodes.infos.values(), self.store)
        never = () if changed is None else tuple(never_suitable(changed, self.nodes.infos.values(), self.store))
        for decision in refused:
            event = decision.event
            if isinstance(event, TaskNotPlaced) and event.task in declined:
                event = event._replace(declined_by=type(self._placement).__name__, declined=declined[event.task])
            elif isinstance(event, TaskNotPlaced) and (lacks or never):
                event = event._replace(lacks=lacks, never_suitable=never)
            yield decision._replace(event=event)

    def _placer(self, group: list[Task], tree: DecisionTree, rng: Random) -> Spread | CustomPlacer:
        if type(self._placement) is Placement:
            return self.spread(group, tree, rng)
        return CustomPlacer(self._placement, group, tree, rng)

    def _decision_for(self, choice: Choice, refusal_text: str, refusals: Refusals) -> Decision:
        old, new, info, tied, service_tasks, reason, ranks = choice
        name, host = _task_name(new, info), info.node.hostname
        event = TaskPlaced(new.id, name, host, tied, service_tasks, refusal_text, reason, ranks, refusals)
        return Decision(old, new, event, self._cause_of(old))

    def _no_suitable_node(
        self, unplaced: list[Task], reason: str, refusals: Refusals, last_checked: str, now: Micros
    ) -> list[Decision]:
        """Record why tasks are unplaced, and requeue those that have their service's latest spec (`noSuitableNode`)."""
        text = f"no suitable node ({reason})" if reason else "no suitable node"
        decisions = []
        for task in unplaced:
            service = self.store.services.get(task.service_id)
            if service is None:
                continue
            event = None
            if task.spec_version is not None and service.spec_version > task.spec_version:
                new = _settle_outdated(task, now)
            else:
                # An unchanged error is not written to the store, so the timestamp must not change either.
                unchanged = task.status.err == text
                new = task if unchanged else task.evolve(status=task.status.evolve(timestamp=now, err=text))
                event = TaskNotPlaced(task.id, task.name, text, refusals, asked_last=last_checked)
                self.unassigned[task.id] = new
            self.tasks[task.id] = new
            decisions.append(Decision(task, new, event, self._cause_of(task)))
        return decisions

    # -- committing decisions --
    def _cause_of(self, task: Task) -> int:
        """Return the event that made the task pending or, if it was refused before, any later `_trigger`."""
        task_cause = self._causes.get(task.id, 0)
        return max(task_cause, self._trigger) if task.status.err else task_cause

    def _apply(self, decisions: list[Decision], out: Outbox) -> Generator[Any, Any, DecisionResults]:
        """Commit the decisions, and return the applied ones and the failed ones (`applySchedulingDecisions`)."""
        applied: list[Decision] = []
        failed: list[Decision] = []
        written: dict[str, bool] = {}  # task ID -> whether the store changed
        changes: list[Callable[[Any], Any]] = [partial(self._write, d, written) for d in decisions]
        changes += [partial(self._unpublish_unused, id) for id in self.volumes.ids() if self._needs_unpublish(id)]
        if not changes:
            return applied, failed
        results = yield out.batch(changes)
        for decision, error in zip(decisions, results[: len(decisions)], strict=True):
            if error is not None:
                failed.append(decision)
            elif written[decision.old.id]:
                applied.append(decision)
                self._emit_decision(decision, out)
        return applied, failed

    def _emit_decision(self, decision: Decision, out: Outbox) -> None:
        if decision.new.status.state == TaskState.ASSIGNED:
            self._causes.pop(decision.old.id, None)
        event = decision.event
        if event is not None:
            if type(event) is TaskNotPlaced:
                event = event._replace(holder=blocked_on_node(decision.new, self.nodes.infos, self.store))
            out.cause = decision.cause
            out.emit(event)

    def _write(self, decision: Decision, written: dict[str, bool], tx: Transaction) -> None:
        """Write one decision. Skip a deleted or unchanged task, and raise if the task was modified in the meantime."""
        id = decision.old.id
        current = tx.get(Task, id)
        if current is None:
            self._forget(decision.new)
            written[id] = False
            return
        old, new = current.status, decision.new.status
        changed = (old.state, old.message, old.err) != (new.state, new.message, new.err)
        if changed:
            volumes = [self._volume_to_publish(volume.id, decision.new.node_id, tx) for volume in decision.new.volumes]
            tx.update(decision.new, decision.cause)
            for volume in filter(None, volumes):
                tx.update(volume, decision.cause)
        written[id] = changed

    def _volume_to_publish(self, id: str, node_id: str, tx: Transaction) -> Volume | None:
        """Return the volume with a new publish request, or None if none is needed. Raise if it is unavailable."""
        volume: Volume | None = tx.get(Volume, id)
        if volume is None or volume.spec.availability is not Availability.ACTIVE:
            raise ApiError("FailedPrecondition", f"volume {id} is gone, or not for new tasks any more")
        return publish_on(volume, node_id)

    def _needs_unpublish(self, id: str) -> bool:
        volume: Volume | None = self.store.volumes.get(id)
        return volume is not None and self.volumes.unpublish_unused(volume) is not None

    def _unpublish_unused(self, id: str, tx: Transaction) -> None:
        """Start unpublishing a volume from the nodes that no longer use it (volumes.go `freeVolumes`)."""
        volume: Volume | None = tx.get(Volume, id)
        freed = self.volumes.unpublish_unused(volume) if volume is not None else None
        if freed is not None:
            tx.update(freed)

    def _undo(self, decision: Decision) -> None:
        """Release the resources of a decision that the store rejected."""
        self.tasks[decision.old.id] = decision.old
        self.volumes.release_for_task(decision.new)
        self.nodes.remove_task(decision.new)


def _settle_outdated(task: Task, now: Micros) -> Task:
    """Handle an unplaced task with an old spec. If it should stop, mark it SHUTDOWN so it cannot block an update."""
    status = task.status.evolve(timestamp=now)
    if status.state == TaskState.PENDING and task.desired_state >= TaskState.SHUTDOWN:
        status = status.evolve(state=TaskState.SHUTDOWN, err="")
    return task.evolve(status=status)


def _group_tasks(queue: Mapping[str, Task], rng: Random) -> list[list[Task]]:
    """Group tasks by service and spec version. Tasks without a spec version come last, each in its own group."""
    groups: dict[tuple[str, int], list[Task]] = {}
    singles = []
    for task in queue.values():
        if task.spec_version is None:
            singles.append([task])
        else:
            groups.setdefault((task.service_id, task.spec_version), []).append(task)
    return map_order(list(groups.values()), rng) + map_order(singles, rng)


def _task_name(task: Task, info: NodeInfo) -> str:
    return f"{task.service_name}.{task.slot or info.node.hostname}"
