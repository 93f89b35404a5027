"""The routes that list and inspect the objects of the swarm, and networks (moby daemon/cluster/filters.go)."""

from __future__ import annotations

from enum import IntEnum
from functools import partial
from typing import Any

from starlette.responses import Response

from ..api import docker_json as dj
from ..api import messages as m
from ..api.objects import Network, Task
from ..api.specs import Global, GlobalJob, Replicated, ReplicatedJob
from ..api.states import Membership, NodeRole, TaskState
from ..errors import ApiError, EngineError
from ..manager.orchestrator.task import is_task_dirty
from ..workload import local_networks as local
from ..workload.api_filters import Filters, boolean, invalid
from ..workload.daemon import STATS_TIMEOUT, View
from .container_json import task_name
from .protocol import Call, Routes, encode, json_response

MAX_CACHED = 16
_MODES = {Replicated: "replicated", Global: "global", ReplicatedJob: "replicated-job", GlobalJob: "global-job"}


def _members(filters: Filters, key: str, kind: type[IntEnum]) -> tuple[Any, ...]:
    for value in filters[key]:
        if value.upper() not in kind.__members__:
            raise EngineError(f"Invalid {key} filter: '{value}'", "Unknown")
    return tuple(kind[value.upper()] for value in filters[key])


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
    return dj.task_to_json(view.ask(m.GetTask(call.id)), call.clock, view.directory)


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


# ---- networks --------------------------------------------------------------------------------------------


async def _view_if_possible(call: Call) -> View | None:
    """Local networks are listed even when the swarm's cannot be."""
    try:
        return await call.view(STATS_TIMEOUT)
    except ApiError:
        return None


async def networks(call: Call) -> Any:
    filters = Filters(call.query, ("dangling", "driver", "id", "label", "name", "scope", "type"))
    for value in filters["type"]:
        if value not in ("builtin", "custom"):
            raise invalid(f"invalid filter: 'type'='{value}'")
    dangling = filters["dangling"]
    if len(dangling) > 1:
        raise invalid('got more than one value for filter key "dangling"')
    if dangling and dangling[0] not in ("", "0", "false", "1", "true"):
        raise invalid('invalid value for filter \'dangling\', must be "true" (or "1") or "false" (or "0")')
    view = await _view_if_possible(call)
    used = {one.target for found in view.all("service") for one in found.spec.task.networks} if view else set()
    listed = []
    for one in (*local.swarm_networks(call.daemon, view), *local.local_networks(call.daemon)):
        data = _network_to_json(call, one)
        built_in = one.name in local.PREDEFINED
        in_use = built_in or one.spec.ingress or one.name in (*used, local.GATEWAY_BRIDGE)
        if (
            filters.exact("driver", data["Driver"])
            and filters.exact("scope", data["Scope"])
            and filters.exact("type", "builtin" if built_in else "custom")
            and filters.exact("dangling", *(("0", "false") if in_use else ("", "1", "true")))
            and filters.pattern("id", one.id)
            and filters.pattern("name", one.name)
            and filters.has_labels(one.spec.labels)
        ):
            listed.append(data)
    return listed


async def network(call: Call) -> Any:
    if not call.id:
        return await networks(call)
    verbose, scope = boolean(call.query, "verbose"), call.query.get("scope", "")
    found = local.local_networks(call.daemon) if scope in ("", "local") else []
    view = None
    if scope in ("", "swarm") and not any(call.id in (one.id, one.name) for one in found):
        view = await _view_if_possible(call)
        # With the scope, `bridge` and `host` are the swarm's objects that services refer to.
        found += view.all("network") if view and scope else local.swarm_networks(call.daemon, view)
    one = local.find_network(found, call.id)
    data = _network_to_json(call, one)
    if verbose and view is not None:
        data["Services"] = _services_on(view, one)
    return data


def _network_to_json(call: Call, network: Network) -> dict[str, Any]:
    data = dj.network_to_json(network, call.clock)
    if local.is_local(network):
        data |= {"Scope": "local", "Containers": {}, "Options": data["Options"] or {}, "Labels": data["Labels"] or {}}
    return data


def _services_on(view: View, network: Network) -> dict[str, Any]:
    found = {}
    for one in view.all("service"):
        vip = dict(one.endpoint.virtual_ips if one.endpoint else ()).get(network.id, "")
        endpoints = [
            {"Name": task_name(task), "EndpointID": dj.hex_id(task.id + network.id), "EndpointIP": at.partition("/")[0]}
            for task in view.all("task", services=(one.id,))
            for attachment in task.networks
            if attachment.network_id == network.id and task.state is TaskState.RUNNING
            for at in attachment.addresses
        ]
        if vip or endpoints:
            found[one.name] = {"VIP": vip.partition("/")[0], "Ports": [], "LocalLBIndex": 0, "Tasks": endpoints}
    return found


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
    "GET /networks": networks,
    "GET /networks/{id:path}": network,
}
