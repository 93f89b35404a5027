"""The routes that list, inspect, stop and remove the containers of a host (moby daemon/list.go, kill.go, delete.go)."""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from starlette.responses import Response

from ..api import docker_json as dj
from ..api.behaviour import ANSWERS, of_image, of_labels
from ..api.container_checks import signal_number
from ..api.objects import Service
from ..errors import EngineError
from ..sim.container import Container
from ..workload.api_filters import Filters, flag, invalid
from ..workload.api_local import SIGINT, SIGKILL, SIGQUIT, SIGTERM
from ..workload.local_images import find_image, image_of
from .container_json import Json, details, health_of, labels_of, name_of, summary
from .protocol import Call, Routes, not_simulated
from .writes import created_before, perform

_FILTERS = ("id", "name", "label", "status", "ancestor", "exited", "is-task", "health", "before", "since", "isolation")
_MORE_FILTERS = ("volume", "network", "publish", "expose")
_VALUES = {
    "status": "created|running|paused|restarting|removing|exited|dead",
    "health": "starting|healthy|unhealthy|none",
    "exited": "-?[0-9]{1,18}",
    **dict.fromkeys(("publish", "expose"), "[0-9]{1,5}(-[0-9]{1,5})?(/[a-z]+)?"),
}


def no_statistics() -> EngineError:
    return not_simulated("`docker stats`", "to set what it shows, start the server with --x-sim 'IMAGE=cpu: 0.5'")


def x_sim(call: Call, image: str, *labels: Mapping[str, str]) -> Json:
    """The settings for an image with those labels, including the answers to `run`, `exec` and `stats`."""
    try:
        found = of_image(image, call.server.images, answers=True)
        for some in labels:
            found |= of_labels(some, **ANSWERS)
    except ValueError as error:
        raise invalid(str(error)) from None
    return found


def settings_of(call: Call, container: Container) -> Json:
    """With the labels that its service has now, so that a test can change the answers of a running container."""
    service, spec = (
        call.daemon.cluster.chronicle.told(Service, container.spec.service_id),
        container.spec.spec.container,
    )
    return x_sim(call, spec.image, service.spec.labels if service else {}, spec.labels)


def summary_of(call: Call, container: Container) -> Json:
    return summary(call.daemon.cluster, call.clock, call.clock(call.server.simulation.now), container)


def _has_port(filters: Filters, key: str, field: str, ports: list[Json]) -> bool:
    for text in filters[key]:
        numbers, _, protocol = text.partition("/")
        low, high = int(numbers.partition("-")[0]), int(numbers.rpartition("-")[2])
        if any(low <= one[field] <= high and one["Type"] == (protocol or "tcp") for one in ports):
            return True
    return False


def _matches(filters: Filters, one: Container, data: Json) -> bool:
    networks, ports = data["NetworkSettings"]["Networks"], data["Ports"]
    mounts = [text for mount in data["Mounts"] for text in (mount.get("Name", mount["Source"]), mount["Destination"])]
    return (
        filters.pattern("id", data["Id"])
        and filters.pattern("name", name_of(one), f"/{name_of(one)}")
        and filters.has_labels(data["Labels"])
        and filters.exact("status", data["State"])
        and filters.exact("exited", str(one.exit_code))
        and filters.exact("health", health_of(one))
        and filters.boolean("is-task") in (None, bool(one.service))
        and filters.exact("volume", *mounts)
        and (
            filters.exact("network", *networks)
            or filters.prefix("network", *(n["NetworkID"] for n in networks.values()))
        )
        and (
            not (filters["publish"] or filters["expose"])
            or _has_port(filters, "publish", "PublicPort", ports)
            or _has_port(filters, "expose", "PrivatePort", ports)
        )
    )


def _descends(call: Call, container: Container, ancestor: str) -> bool:
    """By the image that the host has under that name, or by the name in the container's spec."""
    with suppress(EngineError):
        return find_image(call.local.engine, ancestor).digest == image_of(container).digest
    image = container.spec.spec.container.image
    return ancestor in (image.partition("@")[0], image.partition("@")[0].rpartition(":")[0])


async def containers(call: Call) -> Any:
    everything = call.local.containers()[::-1]
    if call.from_cli and not call.connection.pinged and call.local.events.may_be_stats:  # see `connection`
        call.local.events.stats = call.local.events.may_be_stats[-1]
        if not any("cpu" in settings_of(call, one) for one in everything if one.running):
            raise no_statistics()
    filters = Filters(call.query, (*_FILTERS, *_MORE_FILTERS))
    filters.boolean("is-task")
    for key, pattern in _VALUES.items():
        for value in filters[key]:
            if not re.fullmatch(pattern, value):
                raise invalid(f"invalid filter '{key}={value}'")
    text = call.query.get("limit") or "0"
    if not text.removeprefix("-").isdecimal() or len(text) > 18:
        raise invalid(f'strconv.Atoi: parsing "{text}": invalid syntax')
    limit = max(int(text), 0)
    first = max((everything.index(find_container(call, name)) + 1 for name in filters["before"]), default=0)
    last = min((everything.index(find_container(call, name)) for name in filters["since"]), default=None)
    stopped_too = flag(call.query, "all") or limit or filters["status"]
    listed = [(one, summary_of(call, one)) for one in everything[first:last] if stopped_too or one.running]
    ancestors = filters["ancestor"]
    found = [
        data
        for one, data in listed
        if _matches(filters, one, data) and (not ancestors or any(_descends(call, one, name) for name in ancestors))
    ]
    return found[: limit or None]


def find_container(call: Call, wanted: str = "") -> Container:
    """By name, else by a prefix of its ID. By default, the one in the request's path."""
    everything, wanted = call.local.containers(), wanted or call.id
    found = [one for one in everything if name_of(one) == wanted.removeprefix("/")]
    found = found or [one for one in everything if dj.container_id(one.task).startswith(wanted)]
    if not found:
        raise EngineError(f"No such container: {wanted}", "NotFound")
    if len(found) > 1:
        raise invalid(f"multiple IDs found with provided prefix: {wanted}")
    return found[0]


async def container(call: Call) -> Any:
    return details(call.daemon.cluster, call.clock, find_container(call))


async def kill(call: Call) -> Response:
    text = call.query.get("signal") or "KILL"
    signal = signal_number(text)
    if not 0 < signal <= 64:
        raise invalid(f"invalid signal: {text}")
    one = find_container(call)
    id = dj.container_id(one.task)
    if not one.running:
        raise EngineError(f"cannot kill container: {call.id}: container {id} is not running", "AlreadyExists")
    if one.service:
        await perform(call, "POST /containers/{id}/kill", id, {"signal": str(signal)})
    else:
        _signal(call, one, signal)
    return Response(status_code=204)


def _signal(call: Call, container: Container, signal: int) -> None:
    """For a container of `docker run`."""
    call.local.notice(f"kill {signal}", container)
    if signal in (SIGINT, SIGQUIT, SIGKILL, SIGTERM):
        call.local.end(call.local.runs[container.task], 128 + signal)
        call.pacer.wake()


async def stop(call: Call) -> Response:
    one = find_container(call)
    if not one.running:
        return Response(status_code=304)
    if one.service:
        await perform(call, "POST /containers/{id}/stop", dj.container_id(one.task))
    else:
        one.stopping = True
        _signal(call, one, SIGTERM)
    return Response(status_code=204)


async def _remove(call: Call, container: Container) -> None:
    if container.service:
        await perform(call, "DELETE /containers/{id}", dj.container_id(container.task))
        return
    if container.running:
        _signal(call, container, SIGKILL)
    call.local.remove(container)
    call.pacer.wake()


async def remove(call: Call) -> Response:
    one = find_container(call)
    if one.running and not flag(call.query, "force"):
        why = "container is running: stop the container before removing or force remove"
        raise EngineError(f'cannot remove container "{call.id}": {why}', "AlreadyExists")
    await _remove(call, one)
    return Response(status_code=204)


async def prune(call: Call) -> Any:
    """As in a real engine, this includes the container of a task that is about to start."""
    filters = Filters(call.query, ("label", "label!", "until"))
    limit, removed = created_before(call, filters), []
    for one in call.local.containers():
        if not one.running and one.created_at < limit and filters.prunes(labels_of(one)):
            with suppress(EngineError):  # the agent was faster
                await _remove(call, one)
                removed.append(dj.container_id(one.task))
    call.local.events.publish("container", "prune", "", {"reclaimed": "0"})
    return {"ContainersDeleted": removed or None, "SpaceReclaimed": 0}


ROUTES: Routes = {
    "GET /containers/json": containers,
    "GET /containers/{id}/json": container,
    "POST /containers/{id}/kill": kill,
    "POST /containers/{id}/stop": stop,
    "DELETE /containers/{id}": remove,
    "POST /containers/prune": prune,
}
