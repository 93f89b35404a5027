"""`docker ps`, `docker images` and `docker system df`: the containers of a host's tasks, and its images."""

from __future__ import annotations

from fnmatch import fnmatchcase
from typing import Any

from ..api import docker_json as dj
from ..api.health import health_check
from ..errors import EngineError
from ..report.tables import human_duration
from ..sim.container import Container
from ..sim.registry import kept_as, repository
from ..workload.api_filters import Filters, flag, invalid
from .protocol import Call, Routes, not_simulated
from .reads import task_name
from .system import go_arch, image_name

_FILTERS = ("id", "name", "label", "status", "ancestor", "exited", "is-task", "health")
_OTHER_FILTERS = ("before", "since", "isolation", "volume", "network", "publish", "expose")


def command_of(container: Container) -> str:
    spec = container.spec.spec.container
    return " ".join((*spec.command, *spec.args))


def _state(container: Container) -> str:
    return "running" if container.running else "created" if container.exit_code is None else "exited"


def _health(container: Container) -> str:
    checked = container.running and health_check(container.spec.spec.container)
    return container.health.name.lower() if checked else "none"


def _labels(container: Container) -> dict[str, str]:
    task = container.spec
    own = {
        "node.id": dj.docker_id(task.node_id),
        "service.id": task.service_id,
        "service.name": task.service_name,
        "task": "",
        "task.id": task.id,
        "task.name": task_name(task),
    }
    return {**task.spec.container.labels, **{f"com.docker.swarm.{key}": value for key, value in own.items()}}


def _summary(call: Call, container: Container) -> dict[str, Any]:
    task, status = container.spec, "Created"
    if container.running:
        health = {"none": "", "starting": " (health: starting)"}.get(_health(container), f" ({_health(container)})")
        age = call.pacer.wall() - call.clock(container.started_at or 0)
        status = f"Up {human_duration(age // 1000)}{health}"
    elif container.exit_code is not None:
        status = f"Exited ({container.exit_code})"
    return {
        "Id": dj.container_id(task.id),
        "Names": [f"/{task_name(task)}"],
        "Image": task.spec.container.image,
        "ImageID": _image_id(task.spec.container.image),
        "Command": command_of(container),
        "Created": call.clock(task.created_at) // 10**9,
        "Ports": [],
        "Labels": _labels(container),
        "State": _state(container),
        "Status": status,
        "HostConfig": {"NetworkMode": "default"},
        "NetworkSettings": {"Networks": {}},
        "Mounts": [],
    }


def no_statistics() -> EngineError:
    return not_simulated("watching containers with `docker stats` or `docker events`")


async def containers(call: Call) -> Any:
    if call.connection.wants_statistics:  # see `connection`
        raise no_statistics()
    filters = Filters(call.query, (*_FILTERS, *_OTHER_FILTERS))
    for key in _OTHER_FILTERS:
        if filters[key]:
            raise not_simulated(f"the container filter '{key}'")
    text = call.query.get("limit") or "0"
    if not text.removeprefix("-").isdecimal() or len(text) > 18:
        raise invalid(f'strconv.Atoi: parsing "{text}": invalid syntax')
    limit = max(int(text), 0)
    everything = flag(call.query, "all") or limit or filters["status"]
    found = []
    for one in reversed(call.daemon.node.engine.containers.values()):
        image = one.spec.spec.container.image
        if (
            (everything or one.running)
            and filters.prefix("id", dj.container_id(one.task))
            and filters.pattern("name", task_name(one.spec), f"/{task_name(one.spec)}")
            and filters.has_labels(_labels(one))
            and filters.exact("status", _state(one))
            and filters.exact("exited", str(one.exit_code))
            and filters.exact("health", _health(one))
            and filters.exact("is-task", "true", "1")
            and filters.exact("ancestor", image, image.partition("@")[0], repository(image))
        ):
            found.append(_summary(call, one))
    return found[: limit or None]


def find_container(call: Call) -> Container:
    everything = call.daemon.node.engine.containers.values()
    found = [
        one for one in everything if task_name(one.spec) == call.id or dj.container_id(one.task).startswith(call.id)
    ]
    if not found:
        raise EngineError(
            f"No such container: {call.id} (`docker run` and `docker exec` are not simulated)", "NotFound"
        )
    if len(found) > 1:
        raise invalid(f"multiple IDs found with provided prefix: {call.id}")
    return found[0]


async def container(call: Call) -> Any:
    one = find_container(call)
    summary, spec = _summary(call, one), one.spec.spec.container
    tty = bool(spec.options.get("tty"))
    started = "0001-01-01T00:00:00Z" if one.started_at is None else dj.format_time(call.clock(one.started_at))
    state = {"Status": _state(one), "Running": one.running, "ExitCode": one.exit_code or 0, "StartedAt": started}
    return {
        **{key: summary[key] for key in ("Id", "HostConfig", "NetworkSettings", "Mounts")},
        "Name": summary["Names"][0],
        "Created": dj.format_time(call.clock(one.spec.created_at)),
        "Image": summary["ImageID"],
        "State": state | ({} if _health(one) == "none" else {"Health": {"Status": _health(one), "Log": []}}),
        "Config": {"Image": spec.image, "Env": spec.env, "Cmd": spec.args, "Labels": summary["Labels"], "Tty": tty},
    }


def _image_id(image: str) -> str:
    return f"sha256:{dj.hex_id(f'image {kept_as(image)}')}"


def _image(call: Call, name: str) -> dict[str, Any]:
    tags, digests = ([], [name]) if "@" in name else ([name], [])
    sizes = {"Size": 0, "SharedSize": -1, "Containers": -1, "Created": call.clock(0) // 10**9}
    return {"Id": _image_id(name), "ParentId": "", "RepoTags": tags, "RepoDigests": digests, "Labels": None, **sizes}


async def images(call: Call) -> Any:
    patterns = Filters(call.query, None)["reference"] or ("*",)
    names = sorted(call.daemon.node.engine.images)
    wanted = [
        name for name in names if any(fnmatchcase(text, p) for p in patterns for text in (name, repository(name)))
    ]
    return [_image(call, name) for name in wanted]


async def image(call: Call) -> Any:
    """Every image of the registry counts as present, because `docker pull` is not simulated."""
    engine, platform = call.daemon.node.engine, call.daemon.node.description.platform
    name = next((name for name in engine.images if _image_id(name) == call.id), None) or image_name(call.id)
    # `docker inspect NAME` tries images before the objects of the swarm, so a bare name must not be found.
    if kept_as(name) not in engine.images and not (":" in call.id and engine.registry.has(name)):
        raise EngineError(f"No such image: {name}", "NotFound")
    return {
        **_image(call, name),
        "Created": dj.format_time(call.clock(0)),
        "Architecture": go_arch(platform.architecture),
        "Os": platform.os,
        "Config": {},
        "RootFS": {"Type": "layers"},
    }


async def disk_usage(call: Call) -> Any:
    everything = [_summary(call, one) for one in call.daemon.node.engine.containers.values()]
    return {"LayersSize": 0, "Images": await images(call), "Containers": everything, "Volumes": [], "BuildCache": []}


ROUTES: Routes = {
    "GET /containers/json": containers,
    "GET /containers/{id}/json": container,
    "GET /images/json": images,
    "GET /images/{id:path}/json": image,
    "GET /system/df": disk_usage,
}
