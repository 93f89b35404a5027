"""Reads the `now` section of a scenario into the state of each service (`api.present`), and writes it."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from swarmsim.api.docker_json.formats import omit_empty
from swarmsim.api.present import CURRENT, Activity, Failure, FailureKind, ServiceNow, TaskNow
from swarmsim.api.specs import (
    Global,
    GlobalJob,
    Replicated,
    ReplicatedJob,
    RestartCondition,
    RestartPolicy,
    ServiceSpec,
)
from swarmsim.api.states import UpdateState
from swarmsim.api.values import format_duration
from swarmsim.errors import ScenarioError
from swarmsim.text import describe_value, format_names, suggest
from ..language.now_schema import MAX_ATTEMPTS, FailureKeys, ServiceKeys, TaskKeys
from ..language.problems import Path, ProblemCollector
from ..language.selectors import KnownNames


def parse_now(
    section: Any, stack: Any, known: KnownNames, problems: ProblemCollector
) -> tuple[dict[str, ServiceNow], list[Any]]:
    """Return the states by the services' full names, and a `compose.Stack` for each earlier spec."""
    if not isinstance(section, Mapping | None):
        example = "now: {web: {tasks: [{slot: 1, state: given-up}]}}"
        problems.add(("now",), f"`now` must be a mapping of services, not {describe_value(section)}; write {example}")
        return {}, []
    services = {name: spec for spec in stack.services for name in (stack.short_name(spec.name), spec.name)}
    states, stacks = {}, []
    for name, data in (section or {}).items():
        path = ("now", name)
        spec = services.get(name)
        if spec is None:
            hint = suggest(str(name), services, f"the services are {format_names(list(services))}")
            problems.add(path, f"`now`: there is no service `{name}`; {hint}")
        elif keys := problems.validate(ServiceKeys, data, path, f"`{name}` in `now`"):
            reader = _ServiceReader(spec, path, known, problems)
            stacks += reader.read_specs(keys, stack)
            states[spec.name] = reader.read(keys)
    return states, stacks


class _ServiceReader:
    def __init__(self, spec: ServiceSpec, path: Path, known: KnownNames, problems: ProblemCollector) -> None:
        self._spec, self._path, self._known, self._problems = spec, path, known, problems
        self._specs: dict[str, ServiceSpec] = {}

    def _report(self, text: str, *path: Any) -> None:
        self._problems.add((*self._path, *path), f"`now`: {text}")

    def read_specs(self, keys: ServiceKeys, stack: Any) -> list[Any]:
        stacks = []
        for name, replacing in keys.specs.items():
            if name == CURRENT:
                self._report(f"`{CURRENT}` is the service's own spec; give this one another name", "specs", name)
                continue
            try:
                stacks.append(stack.with_keys(self._spec.name, replacing))
            except ScenarioError as error:
                self._report(error.problems[0].text, "specs", name)
                continue
            [self._specs[name]] = stacks[-1].services
            if type(self._specs[name].mode) is not type(self._spec.mode):
                self._report("a service cannot change its mode; repeat `mode` under `deploy`", "specs", name)
        return stacks

    def read(self, keys: ServiceKeys) -> ServiceNow:
        names = [CURRENT, *keys.specs]
        used: list[tuple[str, Path]] = [(name, ("fails", name)) for name in keys.fails]
        used += [(task.spec, ("tasks", i, "spec")) for i, task in enumerate(keys.tasks)]
        for name, path in (pair for pair in used if pair[0] not in names):
            self._report(f"there is no spec `{name}`; write {format_names(names)}, or add it to `specs`", *path)
        failures = {name: self._failure(name, failure) for name, failure in keys.fails.items()}
        tasks = [self._task(i, task) for i, task in enumerate(keys.tasks)]
        for i, task in enumerate(tasks):
            if task.activity is Activity.FAILING and task.spec not in failures:
                self._report(f"say how this task fails, for example: fails: {{{task.spec}: {{how: exit}}}}", "tasks", i)
        update = None if keys.update is None else UpdateState[keys.update.upper()]
        state = ServiceNow(with_running_slots(tasks, self._spec), self._specs, failures, update)
        return replace(state, completions=completions_of(self._spec, tasks), max_concurrent=keys.max_concurrent)

    def _node(self, name: str, *path: Any) -> str:
        if name:
            self._problems.check((*self._path, *path), self._known.node, name, key="now")
        return name

    def _failure(self, name: str, keys: FailureKeys) -> Failure:
        nodes = tuple(self._node(node, "fails", name, "nodes") for node in keys.nodes)
        return Failure(FailureKind(keys.how), keys.exit, keys.after, keys.gets_ready, nodes)

    def _task(self, index: int, keys: TaskKeys) -> TaskNow:
        path, activity = ("tasks", index), Activity(keys.state)
        if isinstance(self._spec.mode, Global | GlobalJob) and (keys.slot or not keys.node):
            self._report("a task of a global service has a `node`, and no `slot`", *path)
        elif isinstance(self._spec.mode, Replicated | ReplicatedJob) and not keys.slot:
            self._report("`slot` is missing; write the replica's number, such as slot: 1", *path)
        policy = self._specs.get(keys.spec, self._spec).task.restart or RestartPolicy()
        is_job = isinstance(self._spec.mode, ReplicatedJob | GlobalJob)
        if keys.dropped and (activity is not Activity.WAITING or keys.node):
            self._report("only a task with `state: waiting` and no `node` can be `dropped`", *path)
        if activity.has_ended and not is_job and is_restarted(policy, activity is Activity.FINISHED, MAX_ATTEMPTS):
            self._report(f"this task cannot be {activity}, because its restart_policy would restart it", *path)
        node, data_on = self._node(keys.node, *path, "node"), self._node(keys.data_on, *path, "data_on")
        return TaskNow(keys.slot or 0, node, activity, keys.spec, keys.attempts, data_on, keys.dropped)


def is_restarted(policy: RestartPolicy, is_complete: bool, attempts: int) -> bool:
    """Return whether the policy replaces a task that has ended, in a slot that has had this many restarts."""
    if policy.condition is RestartCondition.NONE or (policy.condition is RestartCondition.ON_FAILURE and is_complete):
        return False
    return not policy.max_attempts or attempts < policy.max_attempts


def completions_of(spec: ServiceSpec, tasks: Sequence[TaskNow]) -> int:
    """Return the number of tasks that a job has to finish, or 0 for any other service."""
    if isinstance(spec.mode, GlobalJob):
        return len({task.place for task in tasks})
    return spec.mode.total_completions if isinstance(spec.mode, ReplicatedJob) else 0


def with_running_slots(tasks: list[TaskNow], spec: ServiceSpec) -> tuple[TaskNow, ...]:
    """Add a running task for each replica that has none, in the lowest free slots."""
    taken = {task.slot for task in tasks}
    replicas = spec.mode.replicas if isinstance(spec.mode, Replicated) else 0
    free = [slot for slot in range(1, replicas + 1) if slot not in taken][: max(0, replicas - len(taken))]
    return tuple(sorted([*tasks, *map(TaskNow, free)], key=lambda task: task.slot))


def now_keys(state: ServiceNow, specs: Mapping[str, Any]) -> dict[str, Any]:
    """Return a service's item of the section. `specs` has the Compose keys of its earlier specs."""
    return omit_empty(
        update=state.update and state.update.name.lower(),
        specs=dict(specs),
        fails={name: _failure_keys(failure) for name, failure in state.failures.items()},
        tasks=[_task_keys(task) for task in state.tasks if state.completions or task != TaskNow(task.slot)],
    )


def _failure_keys(failure: Failure) -> dict[str, Any]:
    keys: dict[str, Any] = {"how": str(failure.kind)}
    if failure.kind.is_in_program:
        keys |= {"exit": failure.exit, "after": format_duration(failure.after)}
    return keys | omit_empty(gets_ready=failure.gets_ready, nodes=list(failure.nodes))


def _task_keys(task: TaskNow) -> dict[str, Any]:
    spec = "" if task.spec == CURRENT else task.spec
    keys = {"slot": task.slot, "node": task.node, "state": str(task.activity), "spec": spec}
    return omit_empty(**keys, attempts=task.attempts, data_on=task.data_on, dropped=task.is_dropped)
