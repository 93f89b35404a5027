"""Routes that list, inspect, stop and remove a host's containers (moby daemon/list.go, kill.go, delete.go).

A container without a service was created by `docker run`. Such containers are kept outside the simulation.
"""

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from starlette.responses import Response

from swarmsim.api import docker_json as dj
from swarmsim.api.behaviour import merged_settings
from swarmsim.api.container_checks import signal_number
from swarmsim.api.objects import Service
from swarmsim.errors import EngineError
from swarmsim.scenario.steps.daemon.api_filters import Filters, flag, invalid
from swarmsim.scenario.steps.daemon.api_local import SIGINT, SIGKILL, SIGQUIT, SIGTERM
from swarmsim.scenario.steps.daemon.local_images import find_image, image_of
from swarmsim.world.sim.container import Container
from ..container_json import Json, container_details, container_summary, health_of, health_summary, labels_of, name_of
from ..protocol import DaemonRequest, Routes, not_simulated
from .writes import created_before, perform_write

_FILTERS = ("id", "name", "label", "status", "ancestor", "exited", "is-task", "health", "before", "since", "isolation")
_MORE_FILTERS = ("volume", "network", "publish", "expose")
_FILTER_PATTERNS = {
    "status": "created|running|paused|restarting|removing|exited|dead",
    "health": "starting|healthy|unhealthy|none",
    "exited": "-?[0-9]{1,18}",
    **dict.fromkeys(("publish", "expose"), "[0-9]{1,5}(-[0-9]{1,5})?(/[a-z]+)?"),
}


def no_statistics_error() -> EngineError:
    return not_simulated("`docker stats`", "to set what it shows, start the server with --x-sim 'IMAGE=cpu: 0.5'")


def image_settings(call: DaemonRequest, image: str, *labels: Mapping[str, str]) -> Json:
    """Return the `x-sim` settings (simulated behavior) of an image with these labels, including canned results."""
    try:
        return merged_settings(image, call.server.images, *labels)
    except ValueError as error:
        raise invalid(str(error)) from None


def container_settings(call: DaemonRequest, container: Container) -> Json:
    """Return a container's `x-sim` settings. They use the service's current labels, so a test can change them."""
    service = call.daemon.cluster.store_recorder.last_recorded(Service, container.spec.service_id)
    spec = container.spec.spec.container
    return image_settings(call, spec.image, service.spec.labels if service else {}, spec.labels)


def has_statistics(call: DaemonRequest, container: Container) -> bool:
    return not container_settings(call, container).keys().isdisjoint(("cpu", "load"))


def summary_of(call: DaemonRequest, container: Container) -> Json:
    data = container_summary(call.daemon.cluster, call.clock, call.clock(call.server.simulation.now), container)
    return data if call.version < (1, 52) else data | {"Health": health_summary(container)}


def _has_port(filters: Filters, key: str, field: str, ports: list[Json]) -> bool:
    """Return whether the `field` of some port is in a range that the filter `key` lists."""
    for text in filters[key]:
        numbers, _, protocol = text.partition("/")
        low, high = int(numbers.partition("-")[0]), int(numbers.rpartition("-")[2])  # `80` or `8000-8080`
        if any(low <= port[field] <= high and port["Type"] == (protocol or "tcp") for port in ports):
            return True
    return False


def _matches(filters: Filters, container: Container, data: Json) -> bool:
    networks, ports = data["NetworkSettings"]["Networks"], data["Ports"]
    mounts = [text for mount in data["Mounts"] for text in (mount.get("Name", mount["Source"]), mount["Destination"])]
    network_ids = [endpoint["NetworkID"] for endpoint in networks.values()]
    has_port_filter = filters["publish"] or filters["expose"]
    has_port = _has_port(filters, "publish", "PublicPort", ports) or _has_port(filters, "expose", "PrivatePort", ports)
    return (
        filters.pattern("id", data["Id"])
        and filters.pattern("name", name_of(container), f"/{name_of(container)}")
        and filters.has_labels(data["Labels"])
        and filters.exact("status", data["State"])
        and filters.exact("exited", str(container.exit_code))
        and filters.exact("health", health_of(container))
        and filters.boolean("is-task") in (None, bool(container.service))
        and filters.exact("volume", *mounts)
        and (filters.exact("network", *networks) or filters.prefix("network", *network_ids))
        and (has_port or not has_port_filter)
    )


def _has_ancestor(call: DaemonRequest, container: Container, ancestor: str) -> bool:
    """Match by the image that the host stores under the name `ancestor`, or else by the name in the spec."""
    with suppress(EngineError):
        return find_image(call.local.engine, ancestor).digest == image_of(container).digest
    image = container.spec.spec.container.image
    return ancestor in (image.partition("@")[0], image.partition("@")[0].rpartition(":")[0])


async def list_containers(call: DaemonRequest) -> Any:
    newest_first = call.local.containers()[::-1]
    # Detect `docker stats`; `connection.py` explains why.
    if call.from_cli and not call.connection.pinged and call.local.events.stats_candidates:
        call.local.events.stats_subscriber = call.local.events.stats_candidates[-1]
        if not any(has_statistics(call, container) for container in newest_first if container.running):
            raise no_statistics_error()
    filters = Filters(call.query, (*_FILTERS, *_MORE_FILTERS))
    filters.boolean("is-task")  # rejects an invalid value even if there are no containers
    for key, pattern in _FILTER_PATTERNS.items():
        for value in filters[key]:
            if not re.fullmatch(pattern, value):
                raise invalid(f"invalid filter '{key}={value}'")
    text = call.query.get("limit") or "0"
    if not text.removeprefix("-").isdecimal() or len(text) > 18:
        raise invalid(f'strconv.Atoi: parsing "{text}": invalid syntax')
    limit = max(int(text), 0)
    first = max((newest_first.index(find_container(call, name)) + 1 for name in filters["before"]), default=0)
    last = min((newest_first.index(find_container(call, name)) for name in filters["since"]), default=None)
    include_stopped = flag(call.query, "all") or limit or filters["status"]
    ancestors, matches = filters["ancestor"], []
    for container in newest_first[first:last]:
        if include_stopped or container.running:
            data = summary_of(call, container)
            if not _matches(filters, container, data):
                continue
            if not ancestors or any(_has_ancestor(call, container, name) for name in ancestors):
                matches.append(data)
    return matches[: limit or None]


def find_container(call: DaemonRequest, reference: str = "") -> Container:
    """Find a container by name, or else by ID prefix. `reference` defaults to the ID in the request's path."""
    candidates, reference = call.local.containers(), reference or call.id
    matches = [container for container in candidates if name_of(container) == reference.removeprefix("/")]
    if not matches:
        matches = [container for container in candidates if dj.container_id(container.task).startswith(reference)]
    if not matches:
        raise EngineError(f"No such container: {reference}", "NotFound")
    if len(matches) > 1:
        raise invalid(f"multiple IDs found with provided prefix: {reference}")
    return matches[0]


async def inspect_container(call: DaemonRequest) -> Any:
    return container_details(call.daemon.cluster, call.clock, find_container(call))


async def kill_container(call: DaemonRequest) -> Response:
    text = call.query.get("signal") or "KILL"
    signal = signal_number(text)
    if not 0 < signal <= 64:
        raise invalid(f"invalid signal: {text}")
    container = find_container(call)
    id = dj.container_id(container.task)
    if not container.running:
        raise EngineError(f"cannot kill container: {call.id}: container {id} is not running", "AlreadyExists")
    if container.service:
        await perform_write(call, "POST /containers/{id}/kill", id, {"signal": str(signal)})
    else:
        _send_signal(call, container, signal)
    return Response(status_code=204)


def _send_signal(call: DaemonRequest, container: Container, signal: int) -> None:
    """Send a signal to a container that was created by `docker run`."""
    call.local.on_container_event(f"kill {signal}", container)
    if signal in (SIGINT, SIGQUIT, SIGKILL, SIGTERM):
        call.local.end(call.local.runs[container.task], 128 + signal)
        call.pacer.wake()


async def stop_container(call: DaemonRequest) -> Response:
    container = find_container(call)
    if not container.running:
        return Response(status_code=304)
    if container.service:
        await perform_write(call, "POST /containers/{id}/stop", dj.container_id(container.task))
    else:
        container.stopping = True
        _send_signal(call, container, SIGTERM)
    return Response(status_code=204)


async def _remove(call: DaemonRequest, container: Container) -> None:
    if container.service:
        await perform_write(call, "DELETE /containers/{id}", dj.container_id(container.task))
        return
    if container.running:
        _send_signal(call, container, SIGKILL)
    call.local.remove(container)
    call.pacer.wake()


async def remove_container(call: DaemonRequest) -> Response:
    container = find_container(call)
    if container.running and not flag(call.query, "force"):
        reason = "container is running: stop the container before removing or force remove"
        raise EngineError(f'cannot remove container "{call.id}": {reason}', "AlreadyExists")
    await _remove(call, container)
    return Response(status_code=204)


async def prune_containers(call: DaemonRequest) -> Any:
    """Remove the containers that are not running. As in Docker, that includes a task's container before it starts."""
    filters = Filters(call.query, ("label", "label!", "until"))
    cutoff, removed = created_before(call, filters), []
    for container in call.local.containers():
        if not container.running and container.created_at < cutoff and filters.allows_prune(labels_of(container)):
            with suppress(EngineError):  # the agent removed it first
                await _remove(call, container)
                removed.append(dj.container_id(container.task))
    call.local.events.publish("container", "prune", "", {"reclaimed": "0"})
    return {"ContainersDeleted": removed or None, "SpaceReclaimed": 0}


ROUTES: Routes = {
    "GET /containers/json": list_containers,
    "GET /containers/{id}/json": inspect_container,
    "POST /containers/{id}/kill": kill_container,
    "POST /containers/{id}/stop": stop_container,
    "DELETE /containers/{id}": remove_container,
    "POST /containers/prune": prune_containers,
}
