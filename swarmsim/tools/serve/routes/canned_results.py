"""Routes for `docker run`, `docker exec` and `docker stats`.

No program really runs. The results come from `x-sim`, the user's description of how an image behaves: its `commands`
setting gives the output and exit code of each command, and `cpu` or `load` gives the CPU usage.

In a command line, `*` matches any text, and the first match counts. The command writes `[simulated]` to stderr. `docker
service update --label-add x-sim.cpu=0.9 web` changes the load of running containers.
"""

import asyncio
import re
import struct
from collections.abc import AsyncGenerator, Awaitable, Callable
from fnmatch import fnmatchcase
from typing import Any

from starlette.responses import Response
from starlette.types import Receive, Scope, Send

from swarmsim.api import docker_json as dj
from swarmsim.api.behaviour import CommandResult
from swarmsim.api.docker_json.shapes import STRINGS, read
from swarmsim.api.objects import Task, TaskStatus
from swarmsim.api.specs import ContainerSpec, Mount, TaskSpec
from swarmsim.api.states import TaskState
from swarmsim.errors import EngineError
from swarmsim.scenario.steps.daemon.api_filters import flag, invalid
from swarmsim.scenario.steps.daemon.local_images import find_image, image_name
from swarmsim.text import shell_quote
from swarmsim.world.sim.container import Container
from ..container_json import ZERO_TIME, Json, default_fields, name_of
from ..local_state import ContainerCommand
from ..protocol import DaemonRequest, Routes, StreamResponse, encode_json, json_response, not_simulated, read_body
from .containers import container_settings, find_container, has_statistics, image_settings, no_statistics_error

#: The number of exec instances that a host keeps. The oldest is dropped first.
MAX_EXECS = 1000
STDOUT, STDERR = 1, 2
_NETWORK_COUNTERS = {f"{side}_{name}": 0 for side in ("rx", "tx") for name in ("bytes", "packets", "errors", "dropped")}

_THROTTLING = default_fields(0, "periods throttled_periods throttled_time")
#: Stands for a sample that was not taken. It lacks `system_cpu_usage` and `online_cpus`.
_NO_SAMPLE = {
    "cpu_usage": default_fields(0, "total_usage usage_in_kernelmode usage_in_usermode"),
    "throttling_data": _THROTTLING,
}

_EXEC_SHAPE = {"Cmd": [str], "Tty": bool}
_CREATE_SHAPE = {
    **_EXEC_SHAPE,
    **{"Image": str, "Entrypoint": [str], "Env": [str], "Labels": STRINGS},
    "HostConfig": {"AutoRemove": bool, "Binds": [str], "Mounts": [{"Type": str, "Source": str, "Target": str}]},
}


async def _read_json_body(call: DaemonRequest, shape: Json, name: str) -> Json:
    body = dj.parse_body(await read_body(call.request))
    if isinstance(body, dict):  # a command may also be a single string
        body |= {key: [body[key]] for key in ("Cmd", "Entrypoint") if isinstance(body.get(key), str)}
    fields: Json = read(body, shape, name)
    return fields


def _find_result(settings: Json, command_line: str) -> CommandResult | None:
    commands: list[tuple[str, CommandResult]] = settings.get("commands", [])
    matches = (result for pattern, result in commands if pattern == command_line or fnmatchcase(command_line, pattern))
    return next(matches, None)


def _no_result_error(verb: str, image: str, text: str) -> EngineError:
    option = shell_quote(f'{image.partition("@")[0]}=commands: {{"*": {{exit: 0, output: ok}}}}')
    operation = f"`docker {verb}`" + (f" of `{text}`" if text else "")
    return not_simulated(operation, f"to set its result, start the server with --x-sim {option}")


def encode_frame(stream: int, text: str, framed: bool = True) -> bytes:
    """Encode text for Docker's multiplexed stream, with an 8-byte header unless `framed` is false."""
    data = text.encode(errors="replace")
    return struct.pack(">BxxxI", stream, len(data)) + data if framed and data else data


def encode_output(command: ContainerCommand, stdout: bool, stderr: bool) -> bytes:
    """Encode a command's output. The `[simulated]` marker goes to stderr, so that scripts can parse stdout."""
    marker = f"[simulated] {command.text}".rstrip() + "\n" if stderr else ""
    text = command.result.output if stdout else ""
    return encode_frame(STDERR, marker, not command.tty) + encode_frame(STDOUT, text, not command.tty)


class HijackedResponse(Response):
    """A response that takes over the raw connection, sends what `produce` returns, and closes. Input is discarded."""

    def __init__(self, call: DaemonRequest, tty: bool, produce: Callable[[], Awaitable[bytes]]) -> None:
        self.call = call
        self.kind = "raw" if tty or call.version < (1, 42) else "multiplexed"
        self.produce = produce

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        connection = self.call.connection
        connection.hijacked = True
        transport = connection.transport
        upgraded = "101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp"
        status = upgraded if "upgrade" in self.call.request.headers else "200 OK"
        head = f"HTTP/1.1 {status}\r\nContent-Type: application/vnd.docker.{self.kind}-stream\r\n\r\n"
        try:
            transport.write(head.encode())
            transport.resume_reading()
            data = await self.produce()
            if not self.call.from_cli:
                await asyncio.sleep(0.05)  # docker-py loses data that arrives together with the headers
            transport.write(data)
            transport.write_eof()
            await connection.input_ended.wait()  # closing with unread input would reset the connection
        finally:
            transport.close()
        while (await receive())["type"] != "http.disconnect":
            pass


def _parse_mounts(config: Json) -> tuple[Mount, ...]:
    mounts = []
    for source, target, *options in (bind.split(":") for bind in config.get("Binds", ()) if ":" in bind):
        mounts.append(Mount("bind" if source.startswith("/") else "volume", target, source, "ro" in options))
    for mount in config.get("Mounts", ()):
        mounts.append(Mount(mount.get("Type", "bind"), mount.get("Target", ""), mount.get("Source", "")))
    return tuple(mounts)


async def create_container(call: DaemonRequest) -> Response:
    body = await _read_json_body(call, _CREATE_SHAPE, "CreateRequest")
    local = call.local
    if "Image" not in body:
        raise invalid("config cannot be empty in order to create a container")
    image, labels, config = image_name(body["Image"]), body.get("Labels", {}), body.get("HostConfig", {})
    settings = image_settings(call, image, labels)
    command, args, tty = tuple(body.get("Entrypoint", ())), tuple(body.get("Cmd", ())), body.get("Tty", False)
    text = " ".join((*command, *args)).strip()
    result = _find_result(settings, text)
    if result is None:
        raise _no_result_error("run", image, text)
    digest = find_image(local.engine, body["Image"]).digest  # if the image is missing, the client pulls it and retries
    key = local.new_id()
    name = call.query.get("name", "").removeprefix("/") or f"simulated_{key[:8]}"
    if not re.fullmatch("[a-zA-Z0-9][a-zA-Z0-9_.-]+", name):
        raise invalid(f"Invalid container name ({name}), only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed")
    if other := next((container for container in local.containers() if name_of(container) == name), None):
        conflict = f'The container name "/{name}" is already in use by container "{dj.container_id(other.task)}"'
        advice = "You have to remove (or rename) that container to be able to reuse that name."
        raise EngineError(f"Conflict. {conflict}. {advice}", "AlreadyExists")
    env, mounts = tuple(body.get("Env", ())), _parse_mounts(config)
    spec = ContainerSpec(image, command, args, env=env, labels=labels, mounts=mounts, options={"tty": tty})
    task = Task(key, "", TaskSpec(spec), TaskStatus(TaskState.NEW), TaskState.RUNNING)
    container = Container(key, name, "", 0, call.daemon.name, task, version=f"@{digest}", created_at=local.now)
    local.runs[key] = ContainerCommand(text, result, container, tty, container, config.get("AutoRemove", False))
    local.on_container_event("create", container)
    return json_response({"Id": dj.container_id(key), "Warnings": []}, 201)


def _find_run(call: DaemonRequest, operation: str) -> ContainerCommand:
    """Return the `docker run` command of the requested container. `operation` goes into the error message."""
    container = find_container(call)
    if container.service:
        raise not_simulated(f"{operation} the container of a task")
    return call.local.runs[container.task]


async def start_container(call: DaemonRequest) -> Response:
    if find_container(call).running:
        return Response(status_code=304)
    call.local.start(_find_run(call, "starting"))
    call.pacer.wake()
    return Response(status_code=204)


async def await_exit(call: DaemonRequest, process: Container, drives: bool = True) -> None:
    """Wait for the process to start and then exit. Only the wait for the exit can advance a paused simulation."""
    await call.pacer.wait_until(lambda: process.started_at is not None or process.deleted, drives=False)
    await call.pacer.wait_until(lambda: not process.running, drives=drives)


async def attach_container(call: DaemonRequest) -> Response:
    command = _find_run(call, "attaching to")

    async def produce() -> bytes:
        await await_exit(call, command.process)
        return encode_output(command, flag(call.query, "stdout"), flag(call.query, "stderr"))

    return HijackedResponse(call, command.tty, produce)


async def wait_container(call: DaemonRequest) -> StreamResponse:
    container, condition = find_container(call), call.query.get("condition") or "not-running"

    async def chunks() -> AsyncGenerator[bytes]:
        yield b""
        if container.running or condition != "not-running":
            # Only a wait for `not-running` advances a paused simulation. `docker run --detach` also sends a wait
            # request, for `next-exit`, but exits without reading the response.
            will_exit = not container.service or container.spec.spec.container.behaviour.run is not None
            await await_exit(call, container, drives=will_exit and condition == "not-running")
        if condition == "removed":
            await call.pacer.wait_until(lambda: container not in call.local.containers(), drives=False)
        yield encode_json({"StatusCode": container.exit_code or 0})

    return StreamResponse(chunks(), "application/json")


async def create_exec(call: DaemonRequest) -> Response:
    body = await _read_json_body(call, _EXEC_SHAPE, "ExecOptions")
    local = call.local
    if "Cmd" not in body:
        raise invalid("No exec command specified")
    container = _require_running(find_container(call))
    text = " ".join(body["Cmd"])
    result = _find_result(container_settings(call, container), text)
    if result is None:
        raise _no_result_error("exec", container.spec.spec.container.image, text)
    id = local.new_id()
    process = Container(id, "", "", 0, container.node, container.spec)
    local.execs[id] = ContainerCommand(text, result, process, "Tty" in body, container)
    if len(local.execs) > MAX_EXECS:
        del local.execs[next(iter(local.execs))]
    local.publish(f"exec_create: {text}", container, execID=id)
    return json_response({"Id": id}, 201)


def _require_running(container: Container) -> Container:
    if not container.running:
        raise EngineError(f"container {dj.container_id(container.task)} is not running", "AlreadyExists")
    return container


def _find_exec(call: DaemonRequest) -> ContainerCommand:
    if call.id not in call.local.execs:
        raise EngineError(f"No such exec instance: {call.id}", "NotFound")
    return call.local.execs[call.id]


async def start_exec(call: DaemonRequest) -> Response:
    body = await _read_json_body(call, {"Detach": bool}, "ExecStartOptions")
    command = _find_exec(call)
    if command.process.started_at is not None:
        raise EngineError(f"exec command {call.id} has already run", "AlreadyExists")
    _require_running(command.container)
    call.local.start(command)
    call.pacer.wake()

    async def produce() -> bytes:
        await await_exit(call, command.process)
        return encode_output(command, True, True)

    return Response() if "Detach" in body else HijackedResponse(call, command.tty, produce)


async def inspect_exec(call: DaemonRequest) -> Any:
    command = _find_exec(call)
    state = {"Running": command.process.running, "ExitCode": command.process.exit_code, "Pid": 0}
    return {"ID": call.id, "ContainerID": dj.container_id(command.container.task), **state}


async def resize_tty(call: DaemonRequest) -> Response:
    return Response()


def _cpus_needed(call: DaemonRequest, container: Container, settings: Json) -> float:
    """Return a running container's `cpu`, or its share of `load`. A container of `docker run` has all of the load."""
    if "load" not in settings:
        return float(settings.get("cpu", 0))
    running = (other for engine in call.local.cluster.engines.values() for other in engine.running())
    return float(settings["load"]) / max(
        1, sum(other.spec.service_id == container.spec.service_id for other in running)
    )


def _statistics(call: DaemonRequest, container: Container, has_previous: bool = True) -> Json:
    """Return a container's statistics. The previous CPU sample, if there is one, is a second older."""
    settings, now = container_settings(call, container), call.local.now
    resources, host = container.spec.spec.resources, call.daemon.node.description.resources
    cpus, cpu_limit = call.local.engine.cpus, resources.limits.nano_cpus if resources else 0
    needed = _cpus_needed(call, container, settings) if container.running else 0
    nano_cpus = min(round(needed * 1e9), cpu_limit or cpus * 10**9)
    memory_usage = settings.get("memory", container.spec.spec.container.behaviour.memory)
    memory_usage = memory_usage or (resources.assumed_memory if resources else 0)

    def cpu_stats(seconds: int) -> Json:
        if not container.running:
            return _NO_SAMPLE
        total = used + nano_cpus * (seconds - sampled_at)
        usage = {"total_usage": total, "usage_in_usermode": total, "usage_in_kernelmode": 0}
        system = {"system_cpu_usage": cpus * 10**9 * seconds, "online_cpus": cpus}
        return {"cpu_usage": usage, **system, "throttling_data": _THROTTLING}

    seconds = (now - (container.started_at or 0)) // 10**6 + 1
    # The counter never falls: the current use applies only to the time since the previous sample.
    sampled_at, used = call.local.cpu_samples.get(container.task, (0, 0))
    call.local.cpu_samples[container.task] = seconds + 1, used + nano_cpus * (seconds + 1 - sampled_at)
    return {
        "id": dj.container_id(container.task),
        "name": f"/{name_of(container)}",
        **({"os_type": call.local.engine.os} if call.version >= (1, 52) else {}),
        "simulated": True,
        "read": dj.format_time(call.clock(now)),
        "preread": dj.format_time(call.clock(now) - 10**9) if has_previous else ZERO_TIME,
        "pids_stats": {"current": int(container.running)},
        "blkio_stats": {"io_service_bytes_recursive": None},
        "num_procs": 0,
        "storage_stats": {},
        "cpu_stats": cpu_stats(seconds + 1),
        "precpu_stats": cpu_stats(seconds) if has_previous else _NO_SAMPLE,
        "memory_stats": {
            "usage": memory_usage if container.running else 0,
            "limit": (resources.limits.memory_bytes if resources else 0) or host.memory_bytes,
            "stats": {"inactive_file": 0},
        },
        "networks": {"eth0": _NETWORK_COUNTERS},
    }


async def container_stats(call: DaemonRequest) -> Any:
    """Follows moby's daemon/stats.go: `one-shot` and the first item of a stream have no previous sample."""
    container = find_container(call)
    single_sample = "stream" in call.query and not flag(call.query, "stream")
    one_shot = call.version >= (1, 41) and flag(call.query, "one-shot")
    if one_shot and not single_sample:
        raise invalid("cannot have stream=true and one-shot=true")
    if single_sample and call.from_cli:
        call.local.events.end_stats_stream()  # `connection.py` explains this workaround
    if not has_statistics(call, container):
        raise no_statistics_error()
    if single_sample:
        return _statistics(call, container, has_previous=container.running and not one_shot)

    async def samples() -> AsyncGenerator[bytes]:
        yield b""
        yield encode_json(_statistics(call, container, has_previous=False))
        while container.running:
            await call.pacer.sleep(1_000_000, drives=False)
            yield encode_json(_statistics(call, container))

    return StreamResponse(samples(), "application/json")


ROUTES: Routes = {
    "POST /containers/create": create_container,
    "POST /containers/{id}/start": start_container,
    "POST /containers/{id}/attach": attach_container,
    "POST /containers/{id}/wait": wait_container,
    "POST /containers/{id}/resize": resize_tty,
    "POST /containers/{id}/exec": create_exec,
    "GET /containers/{id}/stats": container_stats,
    "POST /exec/{id}/start": start_exec,
    "POST /exec/{id}/resize": resize_tty,
    "GET /exec/{id}/json": inspect_exec,
}
