"""Reads the present state of a real swarm from its objects. `plan`, `import` and `why` all start from this.

The state of each service is an `api.present.ServiceNow`, together with the tasks that show it. Docker does not export
spec versions, so a task belongs to the spec that it equals. `task_endings` decides which specs fail, and
`stored_data` where the data is.

A dump is taken over several seconds, so its parts can disagree. A slot for which it lacks a task is left out of the
state, and gets a remark.
"""

import json
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

from swarmsim.api import docker_json
from swarmsim.api.constraints import node_matches
from swarmsim.api.docker_json.shapes import Json
from swarmsim.api.grouping import group_by
from swarmsim.api.mounts import local_data
from swarmsim.api.objects import Node
from swarmsim.api.present import CURRENT, PREVIOUS, Activity, Failure, FailureKind, ServiceNow, TaskNow, describe_now
from swarmsim.api.specs import Global, GlobalJob, Replicated, ReplicatedJob, RestartPolicy, ServiceSpec, monitor_period
from swarmsim.api.states import UPDATE_IN_PROGRESS, UPDATE_PAUSED, Availability, NodeState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.errors import ApiError, InputError
from swarmsim.machine import SECOND
from swarmsim.swarm.manager.orchestrator.task import constraints_of
from swarmsim.text import count_of, join_and
from ..language.now_schema import MAX_ATTEMPTS
from ..sections.now import completions_of, is_restarted
from .inspect_output import SAVE_COMMANDS, InspectedObjects, stack_of
from .nodes import ImportedNodes, as_node
from .stored_data import StoredData
from .task_endings import (
    LOOP_LENGTH,
    MIN_RUN,
    SHORT_RUN,
    RealTask,
    crashes_without_success,
    is_series,
    last_crashes,
    measure_lifetimes,
    slow_failures,
)
from .task_records import SAME_TIME, TaskRecord, TaskRecords, parse_timestamp

_UPDATE_STATES = {state.name.lower(): state for state in UpdateState if state}
_NO_HISTORY = "the task history limit is 0, so tasks that have ended are not kept"
_ROLLBACKS = (UpdateState.ROLLBACK_STARTED, UpdateState.ROLLBACK_PAUSED, UpdateState.ROLLBACK_COMPLETED)
_NO_TIME = -1
#: The managers react to a change within this time, even if they first have to elect a leader.
_REACTION_TIME: Micros = 30 * SECOND


def read_present(inspected: InspectedObjects) -> PresentSwarm:
    """Read the state, or raise `SwarmsimError` if the objects are not those of a whole swarm."""
    if not inspected.objects["node"]:
        raise InputError(f"there are no nodes to import; save them on a manager with: {SAVE_COMMANDS['node']}")
    return PresentSwarm(inspected)


class PresentSwarm:
    """The nodes and services of a real swarm. Services that cannot be read have only a remark."""

    def __init__(self, inspected: InspectedObjects) -> None:
        objects = inspected.objects
        self.records = records = TaskRecords(objects["task"], objects["node"])
        names = ImportedNodes(objects["node"], lambda note: None)
        self.names = names.names  # by node ID
        self.nodes = {node.id: node for node in map(as_node, objects["node"])}
        self.down = names.down
        up = {node.hostname: self.names[id] for id, node in self.nodes.items() if not self.is_down(id)}
        #: The old entries of the hosts that have joined again, each with the name of its present one.
        self.rejoined = {id: up[n.hostname] for id, n in self.nodes.items() if self.is_down(id) and n.hostname in up}
        self.has_tasks = bool(objects["task"])
        clocks = [parse_timestamp(info.get("SystemTime")) for info in inspected.infos]
        self.has_clock = any(clocks)
        settings = (data["Spec"].get("Orchestration", {}) for data in objects["swarm"])
        #: The number of tasks that Docker keeps in a slot, if the dump shows it.
        self.history_limit: int | None = next((each.get("TaskHistoryRetentionLimit") for each in settings), None)
        stamps = [parse_timestamp(item.get("UpdatedAt")) for item in (*objects["node"], *objects["service"])]
        #: When the dump was taken. Without `docker info`, it may have been any time after this.
        self.time = max(filter(None, (*clocks, *stamps, *(task.updated_at for task in records.tasks))), default=0)
        tasks = group_by(records.tasks, lambda task: task.data["ServiceID"])
        unsaved = tasks.keys() - {data["ID"] for data in objects["service"]}
        self._has_unsaved_service = any(id and tasks[id][-1].data["DesiredState"] != "remove" for id in unsaved)
        self.services: dict[str, PresentService] = {}
        self._unreadable: list[str] = []
        for data in objects["service"]:
            try:
                service = PresentService(data, tasks.get(data["ID"], []), self)
            except ApiError:
                self._unreadable.append(str(data["Spec"].get("Name", data["ID"])))
            else:
                self.services[service.name] = service

    def _with_availability(self, availability: Availability) -> list[str]:
        nodes = (node for node in self.nodes.values() if node.spec.availability is availability)
        return [name for node in nodes if (name := self.names.get(node.id)) and name not in self.down]

    @property
    def paused(self) -> list[str]:
        return self._with_availability(Availability.PAUSE)

    @property
    def drained(self) -> list[str]:
        return self._with_availability(Availability.DRAIN)

    def is_down(self, node_id: str) -> bool:
        return node_id in self.nodes and self.nodes[node_id].status.state is NodeState.DOWN

    def is_windows(self, node_id: str) -> bool:
        description = self.nodes[node_id].description if node_id in self.nodes else None
        return description is not None and description.platform.os == "windows"

    def describe(self, stack: str = "", with_data_at_risk: Sequence[str] = ()) -> str:
        """Return the sentence with which a report begins. The services of `stack` lose its name."""
        lacking = "" if self.services or self._unreadable else "services"
        if not self.has_tasks and any(service.desired for service in self.services.values()):
            lacking = "tasks"
        if lacking:
            nodes = describe_now({}, {"down": self.down}).removeprefix("Now: ") if self.down else ""
            return f"Now: not known, because the dump has no {lacking}{f'; {nodes}' if nodes else '.'}"
        services = {name.removeprefix(f"{stack}_"): service.now for name, service in self.services.items()}
        others = {
            name: each for name, each in zip(services, self.services.values(), strict=True) if not each.now.is_wrong
        }
        states = {
            "possibly failing": [name for name, each in others.items() if each.doubtful or each.unexplained],
            "without a node": [name for name, each in others.items() if each.has_no_node],
            "running with data at risk": [name for name, each in others.items() if each.name in with_data_at_risk],
            "not fully known": [name for name, each in others.items() if each.remarks] + self._unreadable,
            "not known": ["a service that the dump lacks"] if self._has_unsaved_service else [],
        }
        resting = {each.name.removeprefix(f"{stack}_") for each in self.services.values() if each.is_between_runs}
        services = {name: now for name, now in services.items() if name not in resting}
        return describe_now(services, {**states, "down": self.down, "paused": self.paused})

    @property
    def remarks(self) -> list[str]:
        """Phrases on what the dump does not show, or shows in two ways."""
        remarks = [f"the spec of {name} cannot be read, so its state is not known" for name in self._unreadable]
        if self._has_unsaved_service:
            remarks.append(f"some tasks belong to a service that the dump lacks; run: {SAVE_COMMANDS['service']}")
        if self.has_tasks:
            remarks += [remark for service in self.services.values() for remark in service.remarks]
        elif not self.services:
            remarks.append(f"no services were found; to add them: {SAVE_COMMANDS['service']}")
        elif any(service.desired for service in self.services.values()):
            remarks.append(f"no tasks were found; to add them: {SAVE_COMMANDS['task']}")
            if all(service.forgets_last_task for service in self.services.values() if service.desired):
                remarks.append(f"there may be none; {_NO_HISTORY}")
        return remarks


class PresentService:
    """One service of a real swarm. Raises `ApiError` if its spec cannot be read."""

    def __init__(self, data: Json, records: Sequence[TaskRecord], swarm: PresentSwarm) -> None:
        self.data, self._swarm = data, swarm
        self.spec = docker_json.service_spec_from_json(data["Spec"])
        self.name = self.spec.name
        self.short_name = self.name.removeprefix(f"{stack_of(data)}_")
        self.is_job = isinstance(self.spec.mode, ReplicatedJob | GlobalJob)
        self.update = _UPDATE_STATES.get(data["UpdateStatus"].get("State", ""))
        self.remarks: list[str] = []
        self.specs = {CURRENT: self.spec}  # by name
        self._content = _content(self.spec)
        self._names_by_content = {self._content: CURRENT}
        self._names_by_json: dict[str, str] = {}
        self.listed = sum(record.state == "running" for record in records)  # as `docker service ls` counts
        #: The tasks of each slot, oldest first. The slots of a global service are the IDs of its nodes.
        self.slots = self._read_slots(records)
        self.tasks = [task for slot in self.slots.values() for task in slot]
        #: The crashes that show each failing spec, oldest first.
        self.crashes: dict[str, list[RealTask]] = {}
        #: The failures before a running task that may be the next to fail. They are too few or too slow for a crash
        #: loop, or the dump does not show how long that task has run.
        self.doubtful: list[RealTask] = []
        self._looping: set[RealTask] = set()  # the tasks that run, but are part of a crash loop
        self._find_crashes()
        #: The tasks that hold a slot, each with its state.
        self.holders = [pair for key, slot in self.slots.items() for pair in self._holders(key, slot)]
        #: The young tasks whose predecessors Docker has not kept. That is all that a crash loop leaves of them.
        self.unexplained = [task for _, task in self.holders if self._may_follow_crashes(task)]
        self.now = self._state()

    # -- specs --
    @cached_property
    def previous(self) -> ServiceSpec | None:
        """The spec to which a rollback returns."""
        return _parse(self.data["PreviousSpec"]) if self.data.get("PreviousSpec") else None

    def _spec_name(self, template: Any) -> str:
        """Return the name of the spec that a task has. One that cannot be read is taken for the current one."""
        text = json.dumps(template, sort_keys=True, default=str)
        if text not in self._names_by_json:
            spec = _parse({"Name": self.name, "TaskTemplate": template}) if template else None
            self._names_by_json[text] = CURRENT if spec is None else self._name_of(replace(self.spec, task=spec.task))
        return self._names_by_json[text]

    def _name_of(self, spec: ServiceSpec) -> str:
        names, content = self._names_by_content, _content(spec)
        if content not in names:
            if self.previous is not None and content == _content(self.previous):
                name, spec = PREVIOUS, self.previous
            else:
                name = f"earlier-{len(self.specs.keys() - {PREVIOUS})}"
            names[content], self.specs[name] = name, spec
        return names[content]

    def gives_same_tasks(self, spec: ServiceSpec) -> bool:
        return _content(spec) == self._content and spec.ports == self.spec.ports

    # -- slots --
    def _read_slots(self, records: Sequence[TaskRecord]) -> dict[int | str, list[RealTask]]:
        is_per_node = isinstance(self.spec.mode, Global | GlobalJob)
        if self.is_job:
            latest = max(map(_iteration, records), default=0)
            records = [record for record in records if _iteration(record) == latest]
        slots: dict[Any, list[RealTask]] = {}
        for record in sorted(records, key=_age_order):
            has_slot = record.node if is_per_node else record.data["Slot"] or self.is_job
            if has_slot and record.data["DesiredState"] != "remove":
                task = RealTask(
                    record, self._swarm.names.get(record.node, ""), self._spec_name(record.data.get("Spec"))
                )
                slots.setdefault(record.node if is_per_node else record.data["Slot"], []).append(task)
        for slot in slots.values():
            measure_lifetimes(slot)
        return dict(sorted(slots.items()))

    def slot_of(self, task: RealTask) -> list[RealTask]:
        return next(slot for slot in self.slots.values() if task in slot)

    def _find_crashes(self) -> None:
        slots = [slot for slot in self.slots.values() if not (self.is_job and slot[-1].state == "complete")]
        by_spec = group_by((task for slot in slots for task in slot), lambda task: task.spec)
        for slot in slots:
            newest = slot[-1]
            crashes = last_crashes(slot, newest.spec)
            if newest.state == "running" and not self._is_in_loop(newest, crashes):
                failures = slow_failures(slot) or (crashes if self._swarm.has_clock and is_series(crashes) else [])
                if failures and failures[-1].kind.is_in_program and self._is_young(newest, failures):
                    self.doubtful = failures
                continue
            if is_series(crashes):
                self.crashes.setdefault(newest.spec, []).extend(crashes)
        for name, tasks in by_spec.items():
            if name not in self.crashes and (crashes := crashes_without_success(tasks)):
                self.crashes[name] = crashes
        for name, crashes in list(self.crashes.items()):
            crashes.sort(key=lambda task: _age_order(task.record))
            if crashes[-1].state == "complete" and not self._is_restarted(crashes[-1], attempts=0):
                del self.crashes[name]  # it has finished

    def _is_in_loop(self, running: RealTask, crashes: list[RealTask]) -> bool:
        """Return whether a running task is no older than its predecessors became. Without a clock, that is a doubt."""
        if len(crashes) < LOOP_LENGTH or not crashes[-1].kind.is_in_program or not self._is_young(running, crashes):
            return False
        # A negative lifetime contradicts the restart delay, as in a served swarm that runs faster than real time.
        if self._swarm.has_clock and all((task.lifetime or 0) >= 0 for task in crashes):
            self._looping.add(running)
            return True
        self.doubtful = crashes
        return False

    def _may_follow_crashes(self, task: RealTask) -> bool:
        """Return whether the task is young, came without an update, and has too short a history to show why."""
        limit, age = self._swarm.history_limit, self.age_of(task)
        if limit is None:  # then only the wait for a restart delay shows that there was a predecessor
            limit = 1 if task.record.data["DesiredState"] == "ready" else -1
        is_young = age is not None and age <= SHORT_RUN + task.record.settings.restart_delay
        if not 0 <= limit < LOOP_LENGTH or not is_young or task.has_ended or self.update in UPDATE_IN_PROGRESS:
            return False
        slot = self.slot_of(task)
        is_cut = len(slot) >= limit and all(each.has_ended_by_itself for each in slot[:-1]) and not self.is_job
        updated_at = parse_timestamp(self.data.get("UpdatedAt")) or 0
        return is_cut and (slot[0].record.created_at or 0) > updated_at + SAME_TIME

    def is_dropped(self, task: RealTask) -> bool:
        """Return whether the service has changed while the task had no node.

        The scheduler drops such a task at its next attempt that finds no node. A dump does not show the attempts, but
        any change of a node or a task causes one. A rollback restores an older version, so it does not count.
        """
        if task.state != "pending" or task.record.node or not task.error or self.update in _ROLLBACKS:
            return False
        # An update writes its status later on, and any other change clears that status.
        changed_at = parse_timestamp(self.data["UpdateStatus"].get("StartedAt") or self.data.get("UpdatedAt")) or 0
        return (task.record.created_at or changed_at) + SAME_TIME < changed_at

    def age_of(self, task: RealTask) -> Micros | None:
        """Return the time since the task was created. Without a clock, it may be older."""
        return None if task.record.created_at is None else self._swarm.time - task.record.created_at

    def _is_young(self, running: RealTask, earlier: list[RealTask]) -> bool:
        age, longest = self.age_of(running), max(task.lifetime or 0 for task in earlier)
        return age is not None and age <= 2 * (longest + running.record.settings.restart_delay)

    def is_on_windows(self, task: RealTask) -> bool:
        return self._swarm.is_windows(task.record.node)

    def policy_of(self, task: RealTask) -> RestartPolicy:
        return self.specs[task.spec].task.restart or RestartPolicy()

    def _is_restarted(self, task: RealTask, attempts: int) -> bool:
        is_complete = task.state == "complete"
        return is_restarted(self.policy_of(task), is_complete, attempts) and not (self.is_job and is_complete)

    def _attempts(self, slot: list[RealTask], task: RealTask) -> int:
        """Count the restarts that led to the task, as a new leader does (taskinit/init.go)."""
        policy = self.policy_of(task)
        if not policy.max_attempts:
            return 0
        restarts = [other for other in slot[: slot.index(task) + 1] if other.spec == task.spec][1:]
        if self.is_job and task.has_ended and self._swarm.time - (task.record.updated_at or 0) > SHORT_RUN:
            return policy.max_attempts  # its successor would have been created at once
        if not task.is_desired and len(slot) > policy.max_attempts == len(restarts) + 1:
            return policy.max_attempts  # Docker keeps max_attempts + 1 tasks, one of which can have an older spec
        if policy.window and task.is_desired:
            restarts = [each for each in restarts if (each.record.created_at or 0) > self._swarm.time - policy.window]
        return min(len(restarts), policy.max_attempts, MAX_ATTEMPTS)

    def _holders(self, key: int | str, slot: list[RealTask]) -> Iterator[tuple[TaskNow, RealTask]]:
        holders = [task for task in slot if task.is_desired]
        # A job keeps its tasks, whatever becomes of their nodes.
        is_kept = self.is_job and holders and key in self._swarm.names
        if isinstance(key, str) and not is_kept and not self._has_slot_on(key, slot):
            return
        if not holders:
            if self._activity(slot, slot[-1]).has_ended or self._lacks_next_attempt(slot):
                holders = [slot[-1]]
        elif slot[-1].spec == CURRENT and holders[-1].spec != CURRENT and self._lacks_next_attempt(slot):
            holders.append(slot[-1])  # with start-first, the new tasks fail beside the old one
        if self.update is UpdateState.ROLLBACK_STARTED and not any(task.is_desired for task in holders):
            return  # a rollback fills the slot again
        for task in holders:
            activity = self._activity(slot, task)
            keeps_node = activity in (Activity.RUNNING, Activity.WAITING) or activity.has_ended or isinstance(key, str)
            is_usable = activity.has_ended or self.is_job or not self._swarm.is_down(task.record.node)
            node = task.node if keeps_node and is_usable else ""
            is_away = activity is not Activity.RUNNING and isinstance(key, int)
            data_on = self.stored.node_of(slot) if is_away and local_data(self.spec.task.container) else ""
            number = key + self.is_job if isinstance(key, int) else 0  # the slots of a job begin with 0
            spec, attempts = self._stated_spec(task), self._attempts(slot, task)
            yield TaskNow(number, node, activity, spec, attempts, data_on, self.is_dropped(task)), task

    def _lacks_next_attempt(self, slot: list[RealTask]) -> bool:
        """Return whether a slot whose last task has ended is in a crash loop.

        Such a task is often replaced between the commands that list the tasks and that inspect them.
        """
        return self._activity(slot, slot[-1]) is Activity.FAILING and is_series(last_crashes(slot, slot[-1].spec))

    def _has_slot_on(self, node_id: str, slot: list[RealTask]) -> bool:
        """Return whether a global service is meant to have a task on this node."""
        node = self._swarm.nodes.get(node_id)
        if node is None or node_id not in self._swarm.names or not _takes_tasks(node):
            return False
        is_desired = any(task.is_desired for task in slot)
        return is_desired or (node.spec.availability is Availability.ACTIVE and self.matches(node))

    def matches(self, node: Node) -> bool:
        return node_matches(constraints_of(self.spec.task.placement), node)

    @property
    def may_move(self) -> bool:
        """Whether the scheduler has more than one node for a task."""
        return self.may_move_with(self.spec)

    def may_move_with(self, spec: ServiceSpec) -> bool:
        constraints = constraints_of(spec.task.placement)
        count = sum(node_matches(constraints, node) for node in self._swarm.nodes.values())
        return isinstance(spec.mode, Replicated) and count > 1

    def _activity(self, slot: list[RealTask], task: RealTask) -> Activity:
        has_ended = task.has_ended_by_itself or not task.is_desired
        if has_ended and not self._is_restarted(task, self._attempts(slot, task)):
            is_clean = task.state == "complete" and (self.is_job or task.kind is FailureKind.EXIT)
            return Activity.FINISHED if is_clean else Activity.GIVEN_UP
        if self.is_abandoned(task):
            return Activity.GIVEN_UP
        if self.is_job and not has_ended and self._swarm.is_down(task.record.node):
            return Activity.WAITING
        if task.record.is_running or (self.is_job and task.state == "running" and task.is_desired):
            if not self._swarm.is_down(task.record.node):
                return Activity.FAILING if task in self._looping else Activity.RUNNING
        has_no_place = task.state in ("new", "pending") and (task.error or not task.record.node)
        is_delayed = has_ended or task.record.data["DesiredState"] == "ready"
        if task.spec in self.crashes and last_crashes(slot, task.spec) and (is_delayed or not has_no_place):
            return Activity.FAILING
        follows_an_exit = has_ended or (slot[0] is not task and slot[slot.index(task) - 1].has_ended_by_itself)
        is_unplaced = task.error.startswith("no suitable node")
        return Activity.RESTARTING if is_delayed and follows_an_exit and not is_unplaced else Activity.WAITING

    def waits_for_next_run(self, state: TaskNow, task: RealTask) -> bool:
        """Return whether the task follows a periodic run, and is not overdue. As in a simulation, that is no outage."""
        if state.activity is not Activity.RESTARTING or self.spec.ports:
            return False
        last = [each for each in self.slot_of(task) if each.has_ended_by_itself][-1:]
        is_overdue = (self.age_of(task) or 0) > task.record.settings.restart_delay + _REACTION_TIME
        return not is_overdue and any(each.is_periodic_run and each.kind is FailureKind.EXIT for each in last)

    @property
    def is_between_runs(self) -> bool:
        """Whether some tasks wait for their next periodic run, and nothing else is wrong."""
        others = tuple(state for state, task in self.holders if not self.waits_for_next_run(state, task))
        return len(others) < len(self.holders) and not replace(self.now, tasks=others).is_wrong

    def is_abandoned(self, task: RealTask) -> bool:
        """Return whether a job's task failed a while ago, and the managers have neither replaced it nor given up."""
        has_failed = self.is_job and task.is_desired and task.state in ("failed", "rejected")
        return has_failed and (self.runs_twice or self._swarm.time - (task.record.updated_at or 0) > _REACTION_TIME)

    @cached_property
    def runs_twice(self) -> bool:
        """Whether a job has more unfinished tasks than it may. The orchestrator then gives up (`count_new_tasks`)."""
        unfinished = sum(task.is_desired and task.state != "complete" for task in self.tasks)
        return isinstance(self.spec.mode, ReplicatedJob) and unfinished > self.spec.mode.max_concurrent

    def _stated_spec(self, task: RealTask) -> str:
        """Return the spec by which the managers judge the task (`IsTaskDirty`), as far as a dump shows that."""
        if task.spec == CURRENT:
            return PREVIOUS if self._has_old_ports(task) else CURRENT
        own, node = self.specs[task.spec].task, self._swarm.nodes.get(task.record.node)
        if task.spec in self._specs_with_other_placement and node is not None and self.matches(node):
            return CURRENT
        # A finished update has left no old task. The difference is then one between two versions of Docker's JSON.
        is_settled = (
            self.update not in (*UPDATE_IN_PROGRESS, *UPDATE_PAUSED) and CURRENT not in self._names_by_json.values()
        )
        has_same_image = own.container.image == self.spec.task.container.image
        is_newest = task.spec == self._newest_spec != PREVIOUS
        return CURRENT if is_settled and has_same_image and is_newest else task.spec

    @cached_property
    def _specs_with_other_placement(self) -> set[str]:
        """The names of the specs whose tasks differ from the current ones in nothing but their placement."""
        placement = self.spec.task.placement
        tasks = {name: replace(spec.task, placement=placement) for name, spec in self.specs.items()}
        return {name for name, task in tasks.items() if _content(replace(self.spec, task=task)) == self._content}

    @cached_property
    def _newest_spec(self) -> str:
        return max((slot[-1] for slot in self.slots.values()), key=lambda task: _age_order(task.record)).spec

    def _has_old_ports(self, task: RealTask) -> bool:
        """Return whether the task is from before an unfinished update of the ports, which a task does not show."""
        if self.update not in (UpdateState.UPDATING, UpdateState.PAUSED) or self.previous is None:
            return False
        started_at = parse_timestamp(self.data["UpdateStatus"].get("StartedAt")) or 0
        is_older = (task.record.created_at or started_at) < started_at
        return is_older and self.previous.ports != self.spec.ports

    # -- its data --
    @cached_property
    def stored(self) -> StoredData:
        return StoredData(
            spec=self.spec,
            created_at=parse_timestamp(self.data.get("CreatedAt")),
            update_started_at=parse_timestamp(self.data["UpdateStatus"].get("StartedAt")),
            may_move=self.may_move or self._had_other_nodes(),
            failing_specs=self.crashes,
            looping=self._looping,
            rejoined=self._swarm.rejoined,
        )

    def _had_other_nodes(self) -> bool:
        """Return whether the previous spec allowed a node that the present one excludes."""
        if self.previous is None or not isinstance(self.spec.mode, Replicated):
            return False
        constraints = constraints_of(self.previous.task.placement)
        return any(node_matches(constraints, node) and not self.matches(node) for node in self._swarm.nodes.values())

    @cached_property
    def _present_slots(self) -> list[list[RealTask]]:
        """Its present slots or, if it has none, its former ones."""
        holders = {task for _, task in self.holders}
        return [slot for slot in self.slots.values() if not holders or not holders.isdisjoint(slot)]

    def data_nodes(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(filter(None, map(self.stored.node_of, self._present_slots))))

    @property
    def has_data_copies(self) -> bool:
        return any(len(self.stored.copies_of(slot)) > 1 for slot in self._present_slots)

    @property
    def has_unlocated_data(self) -> bool:
        return any(map(self.stored.is_unlocated, self._present_slots))

    # -- the whole service --
    @cached_property
    def desired(self) -> int:
        """The number of slots that its spec asks for."""
        mode = self.spec.mode
        if isinstance(mode, Replicated):
            return mode.replicas
        if isinstance(mode, ReplicatedJob):
            return min(mode.max_concurrent, mode.total_completions)
        nodes = (node for node in self._swarm.nodes.values() if node.id in self._swarm.names and _takes_tasks(node))
        return sum(node.spec.availability is Availability.ACTIVE and self.matches(node) for node in nodes)

    @property
    def has_no_node(self) -> bool:
        """Whether it is global, and no available node meets its constraints."""
        return isinstance(self.spec.mode, Global | GlobalJob) and not self.desired and not self.holders

    @property
    def may_hide_a_fault(self) -> bool:
        """Whether the dump lacks a task, although an unfinished update or the end of a task points to a problem."""
        has_ending = any(slot[-1].has_ended_by_itself for slot in self.slots.values())
        return self.now.unknown_slots > 0 and not self.is_job and (self.now.is_mid_update or has_ending)

    @property
    def forgets_last_task(self) -> bool:
        """Whether a task can end without a successor, and then be deleted. `max_attempts` overrides the limit."""
        policy = self.spec.task.restart or RestartPolicy()
        is_deleted = self._swarm.history_limit == 0 and not policy.max_attempts and not self.is_job
        return is_deleted and not is_restarted(policy, True, 0)

    def _state(self) -> ServiceNow:
        tasks = tuple(task for task, _ in self.holders)
        unknown_slots = max(0, self.desired - len({task.place for task in tasks}))
        completions = completions_of(self.spec, tasks)
        if self.is_job:  # it gets its tasks by and by, and none on a node that has joined since
            is_over = all(task.activity is Activity.FINISHED for task in tasks)
            unknown_slots = max(0, (completions or self.desired) - len(tasks)) if is_over else 0
        if unknown_slots and self.forgets_last_task:
            self.remarks.append(f"{self.name} has no task for {count_of(unknown_slots, 'replica')}; {_NO_HISTORY}")
        elif unknown_slots:
            self.remarks.append(
                f"the dump shows no present task for {count_of(unknown_slots, 'replica')} of {self.name}, "
                "probably because the swarm changed meanwhile; take it again"
            )
        if any(task.record.node and task.record.node not in self._swarm.nodes for _, task in self.holders):
            self.remarks.append(f"{self.name} has tasks on a node that the dump lacks; run: {SAVE_COMMANDS['node']}")
        lost = [task.node for _, task in self.holders if task.is_desired and self._swarm.is_down(task.record.node)]
        if lost and not self.is_job:
            self.remarks.append(
                f"{self.name} still has a task on {join_and(lost)}, which is down; it counts as waiting"
            )
        if self.is_job and all(task.activity in (Activity.FINISHED, Activity.RUNNING) for task in tasks):
            return ServiceNow(unknown_slots=unknown_slots)  # nothing is wrong, so a simulation runs it from its start
        update = self.update
        has_old_task = any(task.spec != CURRENT for task in tasks)
        has_waiting_task = any(task.spec == CURRENT and task.activity is Activity.WAITING for task in tasks)
        if update is None and has_old_task and has_waiting_task:
            update = UpdateState.UPDATING  # a deploy that changes nothing clears the status, but the update goes on
        failures = self._failures(tasks)
        specs = {name: self.specs[name] for name in (*(task.spec for task in tasks), *failures) if name in self.specs}
        specs.pop(CURRENT, None)
        state = ServiceNow(tasks, specs, failures, None if self.is_job else update, unknown_slots, completions)
        if not state.is_ordinary and self.previous is not None:
            specs[PREVIOUS] = self.previous
        return state

    def _failures(self, tasks: Sequence[TaskNow]) -> dict[str, Failure]:
        """Return how each failing spec fails, and where. Nodes on which it runs are known to accept it."""
        failures = {}
        for name, crashes in self.crashes.items():
            failure = self._failure(crashes)
            running_on = {task.node for task in tasks if task.activity is Activity.RUNNING and task.spec == name}
            nodes: list[str] = []
            if running_on and isinstance(self.spec.mode, Global):
                nodes = [task.node for task in crashes if task.node]
            elif running_on and not failure.kind.is_in_program:
                failed_on = {task.node for task in crashes}
                nodes = [node for node in self._swarm.names.values() if node in failed_on or node not in running_on]
            failures[name] = replace(failure, nodes=tuple(dict.fromkeys(nodes)))
        return failures

    def _failure(self, crashes: Sequence[RealTask]) -> Failure:
        """Return how the last task failed, with the shortest run. The others may include a pull, or a wait."""
        failure = crashes[-1].as_failure()
        after = min(task.as_failure().after for task in crashes if task.kind is failure.kind)
        has_stopped_update = self.update in (*UPDATE_PAUSED, *_ROLLBACKS)
        if has_stopped_update and failure.kind is FailureKind.EXIT:  # so it ended while the update monitored it
            after = min(after, max(MIN_RUN, monitor_period(self.spec.update) // 2))
        return replace(failure, after=after)


def _parse(data: Any) -> ServiceSpec | None:
    try:
        return docker_json.service_spec_from_json(data)
    except ApiError:
        return None


def _content(spec: ServiceSpec) -> str:
    """Return the task template as text. `docker service inspect` fills in defaults that a task's own spec lacks."""
    return json.dumps(docker_json.service_spec_to_json(spec, insert_defaults=True)["TaskTemplate"], sort_keys=True)


def container_content(spec: ServiceSpec) -> str:
    """Return the container's settings and the counter of `--force` as text."""
    template = json.loads(_content(spec))
    return json.dumps([template.get("ContainerSpec"), template.get("ForceUpdate")])


def _takes_tasks(node: Node) -> bool:
    return node.status.state is not NodeState.DOWN and node.spec.availability is not Availability.DRAIN


def _age_order(record: TaskRecord) -> tuple[Micros, int]:
    return record.created_at or _NO_TIME, record.data["Version"]["Index"]


def _iteration(record: TaskRecord) -> int:
    return int(record.data["JobIteration"]["Index"])
