"""The routes that list and inspect the objects of the swarm (moby daemon/cluster/filters.go)."""

from __future__ import annotations

from enum import IntEnum
from functools import partial
from typing import Any

from starlette.responses import Response

from ..api import docker_json as dj
from ..api import messages as m
from ..api.objects import Task
from ..api.specs import Global, GlobalJob, Replicated, ReplicatedJob
from ..api.states import Membership, NodeRole, TaskState
from ..errors import EngineError
from ..manager.orchestrator.task import is_task_dirty
from ..workload.api_filters import Filters, boolean
from ..workload.daemon import View
from .container_json import task_name
from .protocol import Call, Routes, encode, json_response

MAX_CACHED = 16
_MODES = {Replicated: "replicated", Global: "global", ReplicatedJob: "replicated-job", GlobalJob: "global-job"}


def _members(filters: Filters, key: str, kind: type[IntEnum]) -> tuple[Any, ...]:
    values = [value for value in filters[key] if value]
    for value in values:
        if value.upper() not in kind.__members__:
            raise EngineError(f"Invalid {key} filter: '{value}'", "Unknown")
    return tuple(kind[value.upper()] for value in values)


async def swarm(call: Call) -> Any:
    return dj.swarm_to_json((await call.view()).swarm, call.clock)


async def unlock_key(call: Call) -> Any:
    return {"UnlockKey": dj.unlock_key_to_json((await call.view()).unlock_key)}


# ---- nodes -----------------------------------------------------------------------------------------------


async def nodes(call: Call) -> Any:
    call.daemon.check_manager()
    filters = Filters(call.query, ("id", "name", "label", "node.label", "role", "membership"))
    roles, memberships = _members(filters, "role", NodeRole), _members(filters, "membership", Membership)
    view = await call.view()
    found = view.all(
        "node",
        name_prefixes=filters["name"],
        labels=filters.labels(),
        node_labels=filters.labels("node.label"),
        roles=roles,
        memberships=memberships,
    )
    listed = [dj.node_to_json(node, call.clock, view.managers.get(node.id)) for node in found]
    return sorted((node for node in listed if filters.prefix("id", node["ID"])), key=lambda node: node["ID"])


async def node(call: Call) -> Any:
    view = await call.view()
    found = view.node(call.id)
    return dj.node_to_json(found, call.clock, view.managers.get(found.id))


# ---- services and tasks ----------------------------------------------------------------------------------


async def services(call: Call) -> Any:
    call.daemon.check_manager()
    filters = Filters(call.query, ("id", "name", "label", "mode", "runtime"))
    with_status = call.version >= (1, 41) and boolean(call.query, "status")
    view = await call.view()
    # Dashboards and controllers poll this route, and nearly always get the same answer.
    key, recent = (view.version, call.query.get("filters"), with_status), call.server.service_lists
    if key not in recent:
        if len(recent) >= MAX_CACHED:
            del recent[next(iter(recent))]
        recent[key] = encode(_list_services(call, view, filters, with_status))
    return Response(recent[key], media_type="application/json")


def _list_services(call: Call, view: View, filters: Filters, with_status: bool) -> Any:
    found = view.all("service", name_prefixes=filters["name"], id_prefixes=filters["id"], labels=filters.labels())
    found = tuple(
        one
        for one in found
        if filters.exact("mode", _MODES[type(one.spec.mode)]) and _has_runtime(filters, one.spec.task)
    )
    statuses = view.ask(m.ListServiceStatuses(tuple(one.id for one in found))) if with_status else [None] * len(found)
    return [
        dj.service_to_json(one, call.clock, view.directory, status=status)
        for one, status in zip(found, statuses, strict=True)
    ]


def _has_runtime(filters: Filters, spec: Any) -> bool:
    runtime = "container" if spec.runtime is None else getattr(spec.runtime, "kind", "attachment")
    return runtime in (filters["runtime"] or ("container",))


async def service(call: Call) -> Any:
    insert_defaults = boolean(call.query, "insertDefaults")
    view = await call.view()
    return dj.service_to_json(view.ask(m.GetService(call.id)), call.clock, view.directory, insert_defaults)


async def tasks(call: Call) -> Any:
    call.daemon.check_manager()
    known = ("id", "name", "label", "service", "node", "desired-state", "runtime", "_up-to-date")
    filters = Filters(call.query, known)
    desired = _members(filters, "desired-state", TaskState)
    if repeated := call.connection.task_lists.get(call.query.get("filters", "")):
        return repeated.pop()
    view = await call.view()
    found = view.all(
        "task",
        id_prefixes=filters["id"],
        labels=filters.labels(),
        services=tuple(view.ask(m.GetService(name)).id for name in filters["service"]),
        nodes=tuple(view.node(name).id for name in filters["node"]),
        desired_states=desired,
    )
    if filters["_up-to-date"]:
        found = _up_to_date(view, found)
    found = tuple(
        one
        for one in found
        if _has_runtime(filters, one.spec) and (not filters["name"] or filters.prefix("name", task_name(one)))
    )
    answer = json_response([dj.task_to_json(one, call.clock, view.directory) for one in found])
    is_stack_rm = call.from_cli and call.connection.removed_a_service and filters["label"]  # see `connection`
    if is_stack_rm and any(TaskState.RUNNING < one.state <= TaskState.REJECTED for one in found):
        call.connection.task_lists[call.query["filters"]] = [answer] * (len(found) - 1)
    return answer


def _up_to_date(view: View, found: tuple[Task, ...]) -> tuple[Task, ...]:
    """The tasks that an update of their service has no need to replace."""
    services = {one.id: one for one in view.all("service")}
    nodes = {one.id: one for one in view.all("node")}
    return tuple(
        one
        for one in found
        if one.service_id in services and not is_task_dirty(services[one.service_id], one, nodes.get(one.node_id))
    )


async def task(call: Call) -> Any:
    view = await call.view()
    return dj.task_to_json(find_task(view, call.id), call.clock, view.directory)


def find_task(view: View, wanted: str) -> Task:
    """By its full name, else by its ID or a prefix of that."""
    named = view.all("task", id_prefixes=(wanted.rpartition(".")[2],)) if "." in wanted else ()
    found: Task = next((one for one in named if task_name(one) == wanted), None) or view.ask(m.GetTask(wanted))
    return found


# ---- secrets and configs ---------------------------------------------------------------------------------

_FILES = {"secret": (m.GetSecret, dj.secret_to_json), "config": (m.GetConfig, dj.config_to_json)}


async def files(kind: str, call: Call) -> Any:
    """An object is listed if any of its IDs and names matches."""
    call.daemon.check_manager()
    filters = Filters(call.query, ("id", "name", "label", *(("names",) if kind == "secret" else ())))
    found = (await call.view()).all(kind, labels=filters.labels())
    ids, prefixes, names = filters["id"], filters["name"], filters["names"]
    if ids or prefixes or names:
        found = tuple(
            one for one in found if one.id.startswith(ids) or one.name.startswith(prefixes) or one.name in names
        )
    to_json: Any = _FILES[kind][1]
    return [to_json(one, call.clock) for one in found]


async def file(kind: str, call: Call) -> Any:
    get, to_json = _FILES[kind]
    return to_json((await call.view()).ask(get(call.id)), call.clock)  # type: ignore[operator]


ROUTES: Routes = {
    "GET /swarm": swarm,
    "GET /swarm/unlockkey": unlock_key,
    "GET /nodes": nodes,
    "GET /nodes/{id}": node,
    "GET /services": services,
    "GET /services/{id}": service,
    "GET /tasks": tasks,
    "GET /tasks/{id}": task,
    "GET /secrets": partial(files, "secret"),
    "GET /secrets/{id}": partial(file, "secret"),
    "GET /configs": partial(files, "config"),
    "GET /configs/{id}": partial(file, "config"),
}
