"""Routes for a host's local volumes and disk usage (moby volume/service, daemon/disk_usage.go)."""

import re
from typing import Any

from starlette.responses import Response

from swarmsim.api import docker_json as dj
from swarmsim.api.docker_json.formats import omit_empty
from swarmsim.api.docker_json.shapes import STRINGS, read
from swarmsim.api.grouping import group_pairs
from swarmsim.errors import EngineError
from swarmsim.scenario.steps.daemon.api_filters import Filters, flag, invalid
from swarmsim.scenario.steps.daemon.local_images import images_of
from ..container_json import Json, volumes_of
from ..local_state import ANONYMOUS_LABEL
from ..protocol import DaemonRequest, Routes, json_response, not_simulated, read_body
from .containers import summary_of
from .images import container_count, image_summary

_CREATE_SHAPE = {"Name": str, "Driver": str, "DriverOpts": STRINGS, "Labels": STRINGS, "ClusterVolumeSpec": {}}
_NAME_PATTERN = "[a-zA-Z0-9][a-zA-Z0-9_.-]"


def _containers_by_volume(call: DaemonRequest) -> dict[str, list[str]]:
    """Return the IDs of the containers that mount each volume."""
    mounted = ((name, container) for container in call.local.containers() for name, _ in volumes_of(container))
    return group_pairs((name, dj.container_id(container.task)) for name, container in mounted)


async def list_volumes(call: DaemonRequest) -> Any:
    filters, users = Filters(call.query, ("dangling", "name", "driver", "label")), _containers_by_volume(call)
    dangling = filters.boolean("dangling")
    matches = [
        data
        for name, data in call.local.volumes.items()
        if dangling in (None, name not in users)
        and filters.pattern("name", name)
        and filters.exact("driver", data["Driver"])
        and filters.has_labels(data["Labels"] or {})
    ]
    return {"Volumes": matches, "Warnings": None}


async def inspect_volume(call: DaemonRequest) -> Json:
    if call.id not in call.local.volumes:
        raise EngineError(f"get {call.id}: no such volume", "NotFound")
    return call.local.volumes[call.id]


async def create_volume(call: DaemonRequest) -> Response:
    body = read(dj.parse_body(await read_body(call.request)), _CREATE_SHAPE, "CreateOptions")
    if "ClusterVolumeSpec" in body:
        raise not_simulated("creating a cluster volume through the API")
    name = body.get("Name") or call.local.new_id()
    driver, options = body.get("Driver", "local"), body.get("DriverOpts", {})
    labels = body.get("Labels", {}) | ({} if "Name" in body else {ANONYMOUS_LABEL: ""})
    plugins = call.daemon.node.description.plugins
    if ("Volume", driver) not in plugins and ("Volume", f"{driver}:latest") not in plugins:
        text = f'create {name}: error looking up volume plugin {driver}: plugin "{driver}" not found'
        raise EngineError(text, "NotFound")
    if driver == "local":
        if len(name) > 1 and not re.fullmatch(f"{_NAME_PATTERN}+", name):
            reason = f'"{name}" includes invalid characters for a local volume name, only "{_NAME_PATTERN}" are allowed'
            raise invalid(f"create {name}: {reason}. If you intended to pass a host directory, use absolute path")
        if unknown := options.keys() - {"type", "o", "device", "size"}:
            raise invalid(f'create {name}: invalid option: "{min(unknown)}"')
    return json_response(call.local.add_volume(name, driver, labels, options), 201)


async def remove_volume(call: DaemonRequest) -> Response:
    if not flag(call.query, "force"):
        await inspect_volume(call)  # raises if the volume does not exist
    if users := _containers_by_volume(call).get(call.id):
        raise EngineError(f"remove {call.id}: volume is in use - [{', '.join(users)}]", "AlreadyExists")
    call.local.remove_volume(call.id)
    return Response(status_code=204)


async def prune_volumes(call: DaemonRequest) -> Any:
    filters, users = Filters(call.query, ("label", "label!", "all")), _containers_by_volume(call)
    include_named = call.version < (1, 42) or filters.boolean("all")
    unused = {
        name: data["Labels"] or {}
        for name, data in call.local.volumes.items()
        if name not in users and data["Driver"] == "local" and not data["Options"]
    }
    names = [
        name
        for name, labels in unused.items()
        if (include_named or ANONYMOUS_LABEL in labels) and filters.allows_prune(labels)
    ]
    for name in names:
        call.local.remove_volume(name)
    call.local.events.publish("volume", "prune", "", {"reclaimed": "0"})
    return {"VolumesDeleted": names, "SpaceReclaimed": 0}


async def prune_build_cache(call: DaemonRequest) -> Any:
    return {"CachesDeleted": None, "SpaceReclaimed": 0}


async def disk_usage(call: DaemonRequest) -> Any:
    containers, users = call.local.containers(), _containers_by_volume(call)
    lists: Json = {
        "LayersSize": 0,
        "Images": [
            image_summary(call, image) | {"Containers": container_count(call, image), "SharedSize": 0}
            for image in images_of(call.local.engine)
        ],
        "Containers": [summary_of(call, container) for container in containers],
        "Volumes": [
            data | {"UsageData": {"RefCount": len(users.get(name, ())), "Size": 0}}
            for name, data in call.local.volumes.items()
        ],
        "BuildCache": [],
    }
    if call.version < (1, 52):
        return lists
    active_counts = {
        "Images": sum(image["Containers"] > 0 for image in lists["Images"]),
        "Containers": sum(container.running for container in containers),
        "Volumes": sum(name in users for name in call.local.volumes),
        "BuildCache": 0,
    }
    usage = {
        f"{key.removesuffix('s')}Usage": omit_empty(ActiveCount=count, TotalCount=len(lists[key]), Items=lists[key])
        for key, count in active_counts.items()
    }
    # The API's changelog ends the older fields at 1.53, but the daemon still sends them (`getDiskUsage`).
    return usage if flag(call.query, "verbose") else lists | usage


ROUTES: Routes = {
    "GET /volumes": list_volumes,
    "GET /volumes/{id}": inspect_volume,
    "POST /volumes/create": create_volume,
    "POST /volumes/prune": prune_volumes,
    "DELETE /volumes/{id}": remove_volume,
    "POST /build/prune": prune_build_cache,
    "GET /system/df": disk_usage,
}
