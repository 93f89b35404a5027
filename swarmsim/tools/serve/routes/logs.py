"""Routes for the logs of services, tasks and containers.

No program really runs, so a log has one line for each start, health change and exit of a container.
"""

from collections.abc import AsyncGenerator, Callable, Iterable
from datetime import UTC, datetime
from urllib.parse import quote_plus

from swarmsim.api import docker_json as dj
from swarmsim.api.grouping import group_pairs
from swarmsim.api.messages import GetService
from swarmsim.api.objects import Task
from swarmsim.api.specs import TaskSpec
from swarmsim.api.states import NodeState, TaskState
from swarmsim.errors import EngineError
from swarmsim.scenario.steps.daemon.api_filters import flag
from swarmsim.scenario.steps.daemon.rules import LeaderView
from swarmsim.trace.events import ContainerExited, ContainerHealthChanged, ContainerStarted
from swarmsim.trace.recorder import Recorded
from swarmsim.world.sim.container import Container
from ..container_json import command_of
from ..local_state import ContainerCommand
from ..pacer import never
from ..protocol import DaemonRequest, Routes, StreamResponse, parse_unix_time
from .canned_results import STDOUT, await_exit, encode_frame, encode_output
from .containers import find_container
from .reads import find_task

_LOGGED_EVENTS = (ContainerStarted, ContainerHealthChanged, ContainerExited)
_SYSTEM_ERROR_STREAM = 3  # clients treat anything on this stream as a failure
_INCOMPLETE_MESSAGE = (
    "Error grabbing logs: rpc error: code = Unknown desc = warning: incomplete log stream. "
    "some logs could not be retrieved for the following reasons: "
)


async def service_logs(call: DaemonRequest) -> StreamResponse:
    view = await call.view()
    service = view.read(GetService(call.id))
    started = [task for task in view.all("task", services=(service.id,)) if task.state >= TaskState.RUNNING]
    return _collect_from_nodes(call, view, started, lambda task: task.service_id == service.id, service.spec.task)


async def task_logs(call: DaemonRequest) -> StreamResponse:
    view = await call.view()
    target = find_task(view, call.id)
    return _collect_from_nodes(call, view, [target], lambda task: task.id == target.id, target.spec)


def _collect_from_nodes(
    call: DaemonRequest, view: LeaderView, tasks: list[Task], selects: Callable[[Task], bool], spec: TaskSpec
) -> StreamResponse:
    """Stream the tasks' logs. Without `follow`, end with an error if a node is down (SwarmKit manager/logbroker)."""
    if flag(call.query, "follow"):
        return _stream_logs(call, selects, spec)
    hosts = call.daemon.cluster.hosts
    ready = {node.id for node in view.all("node") if node.status.state is NodeState.READY and hosts[node.hostname].up}
    unavailable = dict.fromkeys(task.node_id for task in tasks if task.node_id and task.node_id not in ready)
    reasons = [f"node {dj.docker_id(id)} is not available" for id in unavailable]
    reasons += [f"task {task.id} has not been scheduled" for task in tasks if not task.node_id]
    error = f"{_INCOMPLETE_MESSAGE}{', '.join(reasons)}\n" if reasons else ""
    return _stream_logs(call, lambda task: selects(task) and task.node_id in ready, spec, error=error)


async def container_logs(call: DaemonRequest) -> StreamResponse:
    container = find_container(call)
    if not container.service:
        return _command_log(call, call.local.runs[container.task])
    task_id, spec = container.task, container.spec.spec
    return _stream_logs(call, lambda task: task.id == task_id, spec, lambda: container.exit_code is not None)


def _command_log(call: DaemonRequest, command: ContainerCommand) -> StreamResponse:
    async def frames() -> AsyncGenerator[bytes]:
        yield b""
        if flag(call.query, "follow") and command.process.running:
            await await_exit(call, command.process)
        if command.process.exit_code is not None:
            yield encode_output(command, flag(call.query, "stdout"), flag(call.query, "stderr"))

    return _stream(call, frames(), not command.tty)


def _stream(call: DaemonRequest, frames: AsyncGenerator[bytes], framed: bool) -> StreamResponse:
    kind = "multiplexed" if framed and call.version >= (1, 42) else "raw"
    return StreamResponse(frames, f"application/vnd.docker.{kind}-stream")


def _stream_logs(
    call: DaemonRequest,
    selects: Callable[[Task], bool],
    spec: TaskSpec,
    has_ended: Callable[[], bool] = never,
    error: str = "",
) -> StreamResponse:
    """Stream the logs of the tasks that `selects` accepts. With `follow`, continue until `has_ended` returns true."""
    if not flag(call.query, "stdout") and not flag(call.query, "stderr"):
        raise EngineError("Bad parameters: you must choose at least one stream", "Unknown")
    tail = _parse_tail(call.query.get("tail") or "all")
    since = parse_unix_time(call.query, "since") or 0
    cluster, trace = call.daemon.cluster, call.server.simulation.trace
    framed = not spec.container.options.get("tty")
    earliest = call.pacer.parse_cli_timestamp(call.query.get("since", "")) if call.from_cli else None

    def is_recent(at: int) -> bool:
        return call.clock(at) >= since if earliest is None else at >= earliest

    def select(events: Iterable[Recorded]) -> list[tuple[Recorded, Container]]:
        """Return the events to log. A log is unavailable while its host is down, and is deleted with its container."""
        if not flag(call.query, "stdout"):
            return []
        selected = []
        for recorded in events:
            event = recorded.event
            if type(event) in _LOGGED_EVENTS and cluster.hosts[event.node].up and is_recent(recorded.at):
                container = cluster.engines[event.node].containers.get(event.task)
                # `start_event` excludes the initial health state, which is recorded earlier and is not a change.
                if container is not None and selects(container.spec) and recorded.seq >= container.start_event:
                    selected.append((recorded, container))
        return selected

    async def frames() -> AsyncGenerator[bytes]:
        lines = select(trace.of(*_LOGGED_EVENTS))
        position, is_last = len(trace), has_ended()
        yield b""
        if tail is not None:
            by_task = group_pairs((container.task, (recorded, container)) for recorded, container in lines)
            lines = [line for task_lines in by_task.values() for line in task_lines[max(len(task_lines) - tail, 0) :]]
        while True:
            for recorded, container in lines:
                yield encode_frame(STDOUT, _format_line(call, recorded, container), framed)
            if is_last or not flag(call.query, "follow"):
                if error:
                    yield encode_frame(_SYSTEM_ERROR_STREAM, error, framed)
                return
            await call.pacer.wait_until(lambda size=position: len(trace) > size, drives=False)  # type: ignore[misc]
            lines = select(trace.events[position:])
            position, is_last = len(trace), has_ended()

    return _stream(call, frames(), framed)


def _parse_tail(text: str) -> int | None:
    if text == "all":
        return None
    if not text.removeprefix("-").isdecimal() or len(text) > 18:
        raise EngineError('tail value must be a positive integer or "all"', "Unknown")
    if int(text) < 0:
        raise EngineError("negative tail values not supported", "Unknown")
    return int(text)


def _format_line(call: DaemonRequest, recorded: Recorded, container: Container) -> str:
    event, task, parts = recorded.event, container.spec, []
    if flag(call.query, "timestamps"):
        seconds, nanos = divmod(call.clock(recorded.at), 10**9)
        parts.append(f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%dT%H:%M:%S}.{nanos:09d}Z")
    if flag(call.query, "details"):
        ids = {"node": dj.docker_id(task.node_id), "service": task.service_id, "task": task.id}
        parts.append(",".join(f"com.docker.swarm.{kind}.id={quote_plus(id)}" for kind, id in ids.items()))
    if type(event) is ContainerStarted:
        text = f"started: {task.spec.container.image.partition('@')[0]} {command_of(container)}"
    elif type(event) is ContainerExited:
        text = f"exited with code {event.code}"
    else:
        text = f"health: {event.health}"
    return " ".join([*parts, "[simulated] container", *text.split()]) + "\n"


ROUTES: Routes = {
    "GET /services/{id}/logs": service_logs,
    "GET /tasks/{id}/logs": task_logs,
    "GET /containers/{id}/logs": container_logs,
}
