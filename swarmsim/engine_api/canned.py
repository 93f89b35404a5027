"""`docker run`, `exec` and `stats`. No program runs: the answers are the `x-sim` settings `commands` and `cpu`."""

from __future__ import annotations

import asyncio
import re
import shlex
import struct
from collections.abc import AsyncGenerator, Awaitable, Callable
from dataclasses import replace
from fnmatch import fnmatchcase
from typing import Any

from starlette.responses import Response
from starlette.types import Receive, Scope, Send

from ..api import docker_json as dj
from ..api.behaviour import CommandResult
from ..api.docker_json.shapes import STRINGS, read
from ..api.objects import Task, TaskStatus
from ..api.specs import ContainerSpec, Mount, TaskSpec
from ..api.states import TaskState
from ..errors import EngineError
from ..sim.container import Container
from ..workload.api_filters import flag, invalid
from ..workload.local_images import find_image, image_name
from .container_json import Json, name_of, unset
from .containers import find_container, no_statistics, settings_of, x_sim
from .local_state import Command
from .protocol import Call, Routes, Stream, encode, json_response, not_simulated, read_body

#: A host remembers this many `docker exec`.
MAX_EXECS = 1000
STDOUT, STDERR = 1, 2

_EXEC = {"Cmd": [str], "Tty": bool}
_CREATE = {
    **_EXEC,
    **{"Image": str, "Entrypoint": [str], "Env": [str], "Labels": STRINGS},
    "HostConfig": {"AutoRemove": bool, "Binds": [str], "Mounts": [{"Type": str, "Source": str, "Target": str}]},
}


async def _body(call: Call, shape: Json, name: str) -> Json:
    body = dj.parse_body(await read_body(call.request))
    if isinstance(body, dict):  # a command may also be a single string
        body |= {key: [body[key]] for key in ("Cmd", "Entrypoint") if isinstance(body.get(key), str)}
    found: Json = read(body, shape, name)
    return found


def _result(settings: Json, text: str) -> CommandResult | None:
    results = settings.get("commands", ())
    return next((result for pattern, result in results if pattern == text or fnmatchcase(text, pattern)), None)


def _unanswered(verb: str, image: str, text: str) -> EngineError:
    option = shlex.quote(f'{image.partition("@")[0]}=commands: {{"*": {{exit: 0, output: ok}}}}')
    what = f"`docker {verb}`" + (f" of `{text}`" if text else "")
    return not_simulated(what, f"to set its result, start the server with --x-sim {option}")


def frame(stream: int, text: str, framed: bool = True) -> bytes:
    data = text.encode(errors="replace")
    return struct.pack(">BxxxI", stream, len(data)) + data if framed and data else data


def output(command: Command, stdout: bool, stderr: bool) -> bytes:
    """The mark is on stderr, so that a script can read the output."""
    mark, text = f"[simulated] {command.text}".rstrip() + "\n", command.result.output
    return frame(STDERR, mark * stderr, not command.tty) + frame(STDOUT, text * stdout, not command.tty)


class Hijacked(Response):
    """Takes the connection away from HTTP, sends what `produce` returns, and hangs up. Input is discarded."""

    def __init__(self, call: Call, tty: bool, produce: Callable[[], Awaitable[bytes]]) -> None:
        self.call = call
        self.kind = "raw" if tty or call.version < (1, 42) else "multiplexed"
        self.produce = produce

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        connection = self.call.connection
        transport, connection.hijacked = connection.transport, True
        upgraded = "101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp"
        status = upgraded if "upgrade" in self.call.request.headers else "200 OK"
        try:
            transport.write(
                f"HTTP/1.1 {status}\r\nContent-Type: application/vnd.docker.{self.kind}-stream\r\n\r\n".encode()
            )
            transport.resume_reading()
            data = await self.produce()
            if not self.call.from_cli:
                await asyncio.sleep(0.05)  # docker-py loses what arrives together with the headers
            transport.write(data)
            transport.write_eof()
            await connection.input_ended.wait()  # closing with unread input would reset the connection
        finally:
            transport.close()
        while (await receive())["type"] != "http.disconnect":
            pass


def _mounts(config: Json) -> tuple[Mount, ...]:
    binds = [text.split(":") for text in config.get("Binds", ()) if ":" in text]
    return (
        *(Mount("bind" if one[0].startswith("/") else "volume", one[1], one[0], "ro" in one[2:]) for one in binds),
        *(
            Mount(one.get("Type", "bind"), one.get("Target", ""), one.get("Source", ""))
            for one in config.get("Mounts", ())
        ),
    )


async def create(call: Call) -> Response:
    asked, local = await _body(call, _CREATE, "CreateRequest"), call.local
    if "Image" not in asked:
        raise invalid("config cannot be empty in order to create a container")
    image, labels, config = image_name(asked["Image"]), asked.get("Labels", {}), asked.get("HostConfig", {})
    settings = x_sim(call, image, labels)
    command, args, tty = tuple(asked.get("Entrypoint", ())), tuple(asked.get("Cmd", ())), asked.get("Tty", False)
    text = " ".join((*command, *args)).strip()
    result = _result(settings, text)
    if result is None:
        raise _unanswered("run", image, text)
    digest = find_image(local.engine, asked["Image"]).digest  # the client pulls it after this error
    key = local.new_id()
    name = call.query.get("name", "").removeprefix("/") or f"simulated_{key[:8]}"
    if not re.fullmatch("[a-zA-Z0-9][a-zA-Z0-9_.-]+", name):
        raise invalid(f"Invalid container name ({name}), only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed")
    for other in (one for one in local.containers() if name_of(one) == name):
        used = f'The container name "/{name}" is already in use by container "{dj.container_id(other.task)}"'
        advice = "You have to remove (or rename) that container to be able to reuse that name."
        raise EngineError(f"Conflict. {used}. {advice}", "AlreadyExists")
    spec = ContainerSpec(image, command, args, env=tuple(asked.get("Env", ())), labels=labels, mounts=_mounts(config))
    spec = replace(spec, options={"tty": tty})
    task = Task(key, "", TaskSpec(spec), TaskStatus(TaskState.NEW), TaskState.RUNNING)
    made = Container(key, name, "", 0, call.daemon.name, task, version=f"@{digest}", created_at=local.now)
    local.runs[key] = Command(text, result, made, tty, made, config.get("AutoRemove", False))
    local.notice("create", made)
    return json_response({"Id": dj.container_id(key), "Warnings": []}, 201)


def _run_of(call: Call, what: str) -> Command:
    found = find_container(call)
    if found.service:
        raise not_simulated(f"{what} the container of a task")
    return call.local.runs[found.task]


async def start(call: Call) -> Response:
    if find_container(call).running:
        return Response(status_code=304)
    call.local.start(_run_of(call, "starting"))
    call.pacer.wake()
    return Response(status_code=204)


async def await_exit(call: Call, process: Container, drives: bool = True) -> None:
    """Time passes for it only once it has started."""
    await call.pacer.until(lambda: process.started_at is not None or process.deleted, drives=False)
    await call.pacer.until(lambda: not process.running, drives=drives)


async def attach(call: Call) -> Response:
    command = _run_of(call, "attaching to")

    async def produce() -> bytes:
        await await_exit(call, command.process)
        return output(command, flag(call.query, "stdout"), flag(call.query, "stderr"))

    return Hijacked(call, command.tty, produce)


async def wait(call: Call) -> Stream:
    found, condition = find_container(call), call.query.get("condition") or "not-running"

    async def answer() -> AsyncGenerator[bytes, None]:
        yield b""
        if found.running or condition != "not-running":
            # `docker run --detach` also waits, for `next-exit`, but does not stay for the answer.
            ends = not found.service or found.spec.spec.container.behaviour.run is not None
            await await_exit(call, found, drives=ends and condition == "not-running")
        if condition == "removed":
            await call.pacer.until(lambda: found not in call.local.containers(), drives=False)
        yield encode({"StatusCode": found.exit_code or 0})

    return Stream(answer(), "application/json")


async def create_exec(call: Call) -> Response:
    asked, local = await _body(call, _EXEC, "ExecOptions"), call.local
    if "Cmd" not in asked:
        raise invalid("No exec command specified")
    found, text = _running(find_container(call)), " ".join(asked["Cmd"])
    result = _result(settings_of(call, found), text)
    if result is None:
        raise _unanswered("exec", found.spec.spec.container.image, text)
    id = local.new_id()
    local.execs[id] = Command(text, result, Container(id, "", "", 0, found.node, found.spec), "Tty" in asked, found)
    if len(local.execs) > MAX_EXECS:
        del local.execs[next(iter(local.execs))]
    local.publish(f"exec_create: {text}", found, execID=id)
    return json_response({"Id": id}, 201)


def _running(container: Container) -> Container:
    if not container.running:
        raise EngineError(f"container {dj.container_id(container.task)} is not running", "AlreadyExists")
    return container


def _exec_of(call: Call) -> Command:
    if call.id not in call.local.execs:
        raise EngineError(f"No such exec instance: {call.id}", "NotFound")
    return call.local.execs[call.id]


async def start_exec(call: Call) -> Response:
    asked, command = await _body(call, {"Detach": bool}, "ExecStartOptions"), _exec_of(call)
    if command.process.started_at is not None:
        raise EngineError(f"exec command {call.id} has already run", "AlreadyExists")
    _running(command.container)
    call.local.start(command)
    call.pacer.wake()

    async def produce() -> bytes:
        await await_exit(call, command.process)
        return output(command, True, True)

    return Response() if "Detach" in asked else Hijacked(call, command.tty, produce)


async def inspect_exec(call: Call) -> Any:
    command = _exec_of(call)
    state = {"Running": command.process.running, "ExitCode": command.process.exit_code, "Pid": 0}
    return {"ID": call.id, "ContainerID": dj.container_id(command.container.task), **state}


async def resize(call: Call) -> Response:
    return Response()


def _statistics(call: Call, container: Container) -> Json:
    """Two readings, one second apart."""
    settings, now = settings_of(call, container), call.local.now
    resources, host = container.spec.spec.resources, call.daemon.node.description.resources
    cpus, limit = call.local.engine.cpus, resources.limits.nano_cpus if resources else 0
    rate = min(round(settings.get("cpu", 0) * 1e9), limit or cpus * 10**9) * container.running
    used = settings.get("memory", container.spec.spec.container.behaviour.memory)
    used = used or (resources.reservations.memory_bytes if resources else 0)

    def cpu(seconds: int) -> Json:
        usage = {"total_usage": rate * seconds, "usage_in_usermode": rate * seconds, "usage_in_kernelmode": 0}
        throttling = unset(0, "periods throttled_periods throttled_time")
        system = {"system_cpu_usage": cpus * 10**9 * seconds, "online_cpus": cpus}
        return {"cpu_usage": usage, **system, "throttling_data": throttling}

    seconds = (now - (container.started_at or 0)) // 10**6 + 1
    return {
        "id": dj.container_id(container.task),
        "name": f"/{name_of(container)}",
        "simulated": True,
        "read": dj.format_time(call.clock(now)),
        "preread": dj.format_time(call.clock(now) - 10**9),
        "pids_stats": {"current": int(container.running)},
        "blkio_stats": {"io_service_bytes_recursive": None},
        "num_procs": 0,
        "storage_stats": {},
        "cpu_stats": cpu(seconds + 1),
        "precpu_stats": cpu(seconds),
        "memory_stats": {
            "usage": used * container.running,
            "limit": (resources.limits.memory_bytes if resources else 0) or host.memory_bytes,
            "stats": {"inactive_file": 0},
        },
        "networks": {"eth0": {f"{way}_{what}": 0 for way in ("rx", "tx") for what in _COUNTERS}},
    }


_COUNTERS = ("bytes", "packets", "errors", "dropped")


async def stats(call: Call) -> Any:
    found, once = find_container(call), "stream" in call.query and not flag(call.query, "stream")
    if once and call.from_cli:
        call.local.events.end_stats()  # see `connection`
    if "cpu" not in settings_of(call, found):
        raise no_statistics()
    if once:
        return _statistics(call, found)

    async def readings() -> AsyncGenerator[bytes, None]:
        yield b""
        yield encode(_statistics(call, found))
        while found.running:
            await call.pacer.until(bool, 1_000_000, drives=False)
            yield encode(_statistics(call, found))

    return Stream(readings(), "application/json")


ROUTES: Routes = {
    "POST /containers/create": create,
    "POST /containers/{id}/start": start,
    "POST /containers/{id}/attach": attach,
    "POST /containers/{id}/wait": wait,
    "POST /containers/{id}/resize": resize,
    "POST /containers/{id}/exec": create_exec,
    "GET /containers/{id}/stats": stats,
    "POST /exec/{id}/start": start_exec,
    "POST /exec/{id}/resize": resize,
    "GET /exec/{id}/json": inspect_exec,
}
