"""Routes that list and inspect the swarm's objects (moby daemon/cluster/filters.go)."""

from enum import IntEnum
from functools import partial
from typing import Any

from starlette.responses import Response

from swarmsim.api import docker_json as dj
from swarmsim.api import messages as m
from swarmsim.api.objects import Task
from swarmsim.api.specs import Global, GlobalJob, Replicated, ReplicatedJob
from swarmsim.api.states import Membership, NodeRole, TaskState
from swarmsim.errors import EngineError
from swarmsim.scenario.steps.daemon.api_filters import Filters, boolean
from swarmsim.scenario.steps.daemon.rules import LeaderView
from swarmsim.swarm.manager.orchestrator.task import is_task_dirty
from ..container_json import task_name
from ..protocol import DaemonRequest, Routes, encode_json, json_response

MAX_CACHED_SERVICE_LISTS = 16
_MODES = {Replicated: "replicated", Global: "global", ReplicatedJob: "replicated-job", GlobalJob: "global-job"}


def _parse_enum_filter(filters: Filters, key: str, kind: type[IntEnum]) -> tuple[Any, ...]:
    values = [value for value in filters[key] if value]
    for value in values:
        if value.upper() not in kind.__members__:
            raise EngineError(f"Invalid {key} filter: '{value}'", "Unknown")
    return tuple(kind[value.upper()] for value in values)


async def inspect_swarm(call: DaemonRequest) -> Any:
    return dj.swarm_to_json((await call.view()).swarm, call.clock)


async def get_unlock_key(call: DaemonRequest) -> Any:
    return {"UnlockKey": dj.unlock_key_to_json((await call.view()).unlock_key)}


# ---- nodes -----------------------------------------------------------------------------------------------


async def list_nodes(call: DaemonRequest) -> Any:
    call.daemon.check_manager()
    filters = Filters(call.query, ("id", "name", "label", "node.label", "role", "membership"))
    roles = _parse_enum_filter(filters, "role", NodeRole)
    memberships = _parse_enum_filter(filters, "membership", Membership)
    view = await call.view()
    matches = view.all(
        "node",
        name_prefixes=filters["name"],
        labels=filters.labels(),
        node_labels=filters.labels("node.label"),
        roles=roles,
        memberships=memberships,
    )
    node_list = [dj.node_to_json(node, call.clock, view.managers.get(node.id)) for node in matches]
    return sorted((node for node in node_list if filters.prefix("id", node["ID"])), key=lambda node: node["ID"])


async def inspect_node(call: DaemonRequest) -> Any:
    view = await call.view()
    match = view.node(call.id)
    return dj.node_to_json(match, call.clock, view.managers.get(match.id))


# ---- services and tasks ----------------------------------------------------------------------------------


async def list_services(call: DaemonRequest) -> Any:
    call.daemon.check_manager()
    filters = Filters(call.query, ("id", "name", "label", "mode", "runtime"))
    with_status = call.version >= (1, 41) and boolean(call.query, "status")
    view = await call.view()
    # Dashboards and controllers poll this route, and nearly always get the same response.
    key, cache = (view.version, call.query.get("filters"), with_status), call.server.service_list_cache
    if key not in cache:
        if len(cache) >= MAX_CACHED_SERVICE_LISTS:
            del cache[next(iter(cache))]
        cache[key] = encode_json(_services_json(call, view, filters, with_status))
    return Response(cache[key], media_type="application/json")


def _services_json(call: DaemonRequest, view: LeaderView, filters: Filters, with_status: bool) -> Any:
    matches = view.all("service", name_prefixes=filters["name"], id_prefixes=filters["id"], labels=filters.labels())
    matches = tuple(match for match in matches if filters.exact("mode", _MODES[type(match.spec.mode)]))
    matches = tuple(match for match in matches if _has_runtime(filters, match.spec.task))
    ids = tuple(match.id for match in matches)
    statuses = view.read(m.ListServiceStatuses(ids)) if with_status else [None] * len(matches)
    return [
        dj.service_to_json(match, call.clock, view.directory, status=status)
        for match, status in zip(matches, statuses, strict=True)
    ]


def _has_runtime(filters: Filters, spec: Any) -> bool:
    runtime = "container" if spec.runtime is None else spec.runtime.kind
    return runtime in (filters["runtime"] or ("container",))


async def inspect_service(call: DaemonRequest) -> Any:
    insert_defaults = boolean(call.query, "insertDefaults")
    view = await call.view()
    return dj.service_to_json(view.read(m.GetService(call.id)), call.clock, view.directory, insert_defaults)


async def list_tasks(call: DaemonRequest) -> Any:
    call.daemon.check_manager()
    supported = ("id", "name", "label", "service", "node", "desired-state", "runtime", "_up-to-date")
    filters = Filters(call.query, supported)
    desired = _parse_enum_filter(filters, "desired-state", TaskState)
    # If an earlier poll of `docker stack rm` saved copies of its response (see below), answer with one of them.
    if repeated := call.connection.task_lists.get(call.query.get("filters", "")):
        return repeated.pop()
    view = await call.view()
    matches = view.all(
        "task",
        id_prefixes=filters["id"],
        labels=filters.labels(),
        services=tuple(view.read(m.GetService(name)).id for name in filters["service"]),
        nodes=tuple(view.node(name).id for name in filters["node"]),
        desired_states=desired,
    )
    if filters["_up-to-date"]:
        matches = _up_to_date(view, matches)
    matches = tuple(match for match in matches if _has_runtime(filters, match.spec))
    if filters["name"]:
        matches = tuple(match for match in matches if filters.prefix("name", task_name(match)))
    response = json_response([dj.task_to_json(candidate, call.clock, view.directory) for candidate in matches])
    # `docker stack rm` exits only after it has seen a finished task in as many polls as there are tasks. Save this
    # response for the remaining polls, because the tasks may be deleted before then (see `connection.py`).
    is_stack_rm = call.from_cli and call.connection.removed_a_service and filters["label"]
    if is_stack_rm and any(TaskState.RUNNING < candidate.state <= TaskState.REJECTED for candidate in matches):
        call.connection.task_lists[call.query["filters"]] = [response] * (len(matches) - 1)
    return response


def _up_to_date(view: LeaderView, tasks: tuple[Task, ...]) -> tuple[Task, ...]:
    """Return the tasks that already match their service's spec, so that an update would not replace them."""
    services = {service.id: service for service in view.all("service")}
    nodes = {node.id: node for node in view.all("node")}
    owned = (task for task in tasks if task.service_id in services)
    return tuple(task for task in owned if not is_task_dirty(services[task.service_id], task, nodes.get(task.node_id)))


async def inspect_task(call: DaemonRequest) -> Any:
    view = await call.view()
    return dj.task_to_json(find_task(view, call.id), call.clock, view.directory)


def find_task(view: LeaderView, reference: str) -> Task:
    """Find a task by its full name, or else by its ID or an ID prefix."""
    candidates = view.all("task", id_prefixes=(reference.rpartition(".")[2],)) if "." in reference else ()
    named = next((candidate for candidate in candidates if task_name(candidate) == reference), None)
    match: Task = named or view.read(m.GetTask(reference))
    return match


# ---- secrets and configs ---------------------------------------------------------------------------------

_GETTERS_AND_ENCODERS = {"secret": (m.GetSecret, dj.secret_to_json), "config": (m.GetConfig, dj.config_to_json)}


async def list_secrets_or_configs(kind: str, call: DaemonRequest) -> Any:
    """List secrets or configs. Here, unlike in other lists, matching any one ID or name filter is enough."""
    call.daemon.check_manager()
    filters = Filters(call.query, ("id", "name", "label", *(("names",) if kind == "secret" else ())))
    matches = (await call.view()).all(kind, labels=filters.labels())
    ids, prefixes, names = filters["id"], filters["name"], filters["names"]
    if ids or prefixes or names:
        matches = tuple(
            obj for obj in matches if obj.id.startswith(ids) or obj.name.startswith(prefixes) or obj.name in names
        )
    to_json: Any = _GETTERS_AND_ENCODERS[kind][1]
    return [to_json(candidate, call.clock) for candidate in matches]


async def inspect_secret_or_config(kind: str, call: DaemonRequest) -> Any:
    get, to_json = _GETTERS_AND_ENCODERS[kind]
    return to_json((await call.view()).read(get(call.id)), call.clock)  # type: ignore[operator]


ROUTES: Routes = {
    "GET /swarm": inspect_swarm,
    "GET /swarm/unlockkey": get_unlock_key,
    "GET /nodes": list_nodes,
    "GET /nodes/{id}": inspect_node,
    "GET /services": list_services,
    "GET /services/{id}": inspect_service,
    "GET /tasks": list_tasks,
    "GET /tasks/{id}": inspect_task,
    "GET /secrets": partial(list_secrets_or_configs, "secret"),
    "GET /secrets/{id}": partial(inspect_secret_or_config, "secret"),
    "GET /configs": partial(list_secrets_or_configs, "config"),
    "GET /configs/{id}": partial(inspect_secret_or_config, "config"),
}
