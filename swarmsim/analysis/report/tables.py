"""Reproduces the output of `docker node ls`, `docker service ls` and `docker service ps` from a trace.

The tables show the managers' store after the last event. The formats follow docker/cli (cli/command/formatter,
node/formatter.go, task/print.go, service/formatter.go), with three differences. IDs are the simulator's. A task's age
counts from the commit that wrote its status, up to 100 ms after the agent's own timestamp. Ports that a task publishes
in host mode are not shown, because they are not in the trace.
"""

import re
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.errors import NO_DAEMON
from swarmsim.text import align_table, natural_key
from swarmsim.trace.events import NodeChanged, TaskChanged
from swarmsim.trace.recorder import Trace
from ..history import History
from ..history.manager_status import why_unreachable
from ..history.nodes import NodeHistory
from ..history.services import ServiceHistory
from ..history.tasks import TaskHistory

Row = tuple[str, ...]

NODE_COLUMNS = ("ID", "HOSTNAME", "STATUS", "AVAILABILITY", "MANAGER STATUS", "ENGINE VERSION")
SERVICE_COLUMNS = ("ID", "NAME", "MODE", "REPLICAS", "IMAGE", "PORTS")
TASK_COLUMNS = ("ID", "NAME", "IMAGE", "NODE", "DESIRED STATE", "CURRENT STATE", "ERROR", "PORTS")

#: Docker's error when the swarm has no leader (daemon/cluster/errors).
NO_LEADER = (
    "Error response from daemon: rpc error: code = Unknown desc = The swarm does not have a leader. It's possible that "
    "too few managers are online. Make sure more than half of the managers are online."
)
#: Docker truncates errors to `ERROR_LENGTH` (docker/cli task/print.go `maxErrLength`), and IDs to `ID_LENGTH`
#: (stringid.TruncateID).
ERROR_LENGTH, ID_LENGTH = 30, 12


def node_ls(trace: Trace) -> str:
    """Return the output of `docker node ls` on the first manager that is up."""
    history = History(trace)
    return daemon_error(history) or "\n".join(format_table(NODE_COLUMNS, node_rows(history)))


def service_ls(trace: Trace) -> str:
    """Return the output of `docker service ls`. Like Docker, it also counts the tasks of a dead node."""
    history = History(trace)
    return daemon_error(history) or "\n".join(format_table(SERVICE_COLUMNS, service_rows(history)))


def service_ps(trace: Trace, service: str, now: Micros | None = None) -> str:
    """Return the output of `docker service ps SERVICE` at `now` (default: the time of the last event)."""
    history = History(trace)
    error = daemon_error(history)
    if error:
        return error
    service_history = history.services.by_name.get(service)
    if service_history is None or service_history.event is None or service_history.removed:
        return f"no such service: {service}"
    return "\n".join(format_table(TASK_COLUMNS, task_rows(history, tasks_of(history, service), now)))


def daemon_error(history: History) -> str:
    """Return the error that Docker would print instead of a table, or "" if it can answer."""
    if not any(manager.on.now for manager in history.nodes.managers()):
        return NO_DAEMON
    return "" if history.nodes.leader.now else NO_LEADER


# ---- rows -------------------------------------------------------------------------------------------------


def node_rows(history: History, nodes: Iterable[NodeHistory] | None = None) -> list[Row]:
    """Return the rows for `nodes` (default: all), sorted by hostname as Docker does.

    A node has a manager status exactly if it is a Raft member, whatever its role (controlapi/node.go `ListNodes`).
    """
    members = history.nodes.group
    # Docker marks the node that answers, which is the first member that is up.
    local = next((m.name for m in history.nodes.managers() if m.on.now and m.event and m.event.id in members), "")
    if nodes is None:
        nodes = history.nodes.by_name.values()
    known = [node for node in nodes if node.event is not None]
    rows = []
    for node in sorted(known, key=lambda n: natural_key(n.name)):
        event = node.event
        assert event is not None, f"{node.name} is not in the store"
        status = manager_status(history, node.name) if event.id in members else ""
        rows.append(_node_row(event, status, node.name == local))
        former = [e for e in history.nodes.former.values() if e.node == node.name]
        rows += [_node_row(e, "Unreachable" if e.id in members else "", False) for e in former]
    return rows


def _node_row(event: NodeChanged, status: str, is_local: bool) -> Row:
    state, availability = event.state.name.capitalize(), event.availability.name.capitalize()
    return (f"{event.id} {'*' if is_local else ' '}", event.hostname, state, availability, status, event.engine)


def manager_status(history: History, name: str) -> str:
    """Return the leader's view of a member: reachable while its stream works (manager/state/raft `GetMemberlist`)."""
    if name == history.nodes.leader.now:
        return "Leader"
    return "Unreachable" if why_unreachable(history, history.nodes.by_name[name], history.end) else "Reachable"


def service_rows(history: History) -> list[Row]:
    services = [s for s in history.services.by_name.values() if s.event is not None and not s.removed]
    return [_service_row(history, s) for s in sorted(services, key=lambda s: natural_key(s.name))]


def _service_row(history: History, service: ServiceHistory) -> Row:
    event = service.event
    assert event is not None, f"{service.name} is not in the store"
    mode = event.mode.replace("-", " ")
    image, ports = format_image(event.image), format_ports(event.ports)
    return (event.id[:ID_LENGTH], event.service, mode, format_replicas(history, service), image, ports)


def format_image(image: str) -> str:
    """Drop the digest if the image has a tag (cli/command/service/formatter.go, task/formatter.go)."""
    name, has_digest, _ = image.partition("@")
    has_tag = ":" in name.rpartition("/")[2]  # a colon before the last slash belongs to the registry's port
    return name if has_digest and has_tag else image


class PublishedRange(NamedTuple):
    """A range of consecutive published ports, with their target ports."""

    protocol: str
    first: int
    last: int
    target: int
    last_target: int

    def __str__(self) -> str:
        published = str(self.first) if self.first == self.last else f"{self.first}-{self.last}"
        targets = str(self.target) if self.target == self.last_target else f"{self.target}-{self.last_target}"
        return f"*:{published}->{targets}/{self.protocol}"


def format_ports(ports: Sequence[str]) -> str:
    """Merge consecutive ports into ranges: `*:8000-8002->80/tcp` (cli/command/service/formatter.go `Ports`)."""
    ranges: list[PublishedRange] = []
    for protocol, published, target in sorted(_parse_port(text) for text in ports):
        if ranges and _extends_range(ranges[-1], protocol, published, target):
            ranges[-1] = ranges[-1]._replace(last=published, last_target=target)
        else:
            ranges.append(PublishedRange(protocol, published, published, target, target))
    return ", ".join(map(str, ranges))


def _parse_port(text: str) -> tuple[str, int, int]:
    published, target, protocol = re.findall(r"\w+", text)
    return protocol, int(published), int(target)


def _extends_range(previous: PublishedRange, protocol: str, published: int, target: int) -> bool:
    """Return whether a port continues the range, either with the range's only target or with the next target."""
    if protocol != previous.protocol or published > previous.last + 1:
        return False
    if not 0 <= target - previous.last_target <= 1:
        return False
    return previous.target == previous.last_target or target > previous.last_target


def format_replicas(history: History, service: ServiceHistory) -> str:
    """Return `12/12`, or for a job `2/2 (3/5 completed)` (controlapi/service.go `ListServiceStatuses`)."""
    event = service.event
    assert event is not None, f"{service.name} is not in the store"
    if not service.is_job:
        desired = event.replicas if event.mode == "replicated" else _count_desired(history, service)
        limit = f" (max {event.max_per_node} per node)" if event.mode == "replicated" and event.max_per_node else ""
        return f"{service.listed.now}/{desired}{limit}"
    tasks = [task.last for task in tasks_of(history, service.name) if task.last.iteration == event.iteration]
    done = sum(t.now is TaskState.COMPLETE for t in tasks)
    running = sum(t.now is TaskState.RUNNING for t in tasks)
    active = sum(t.desired is TaskState.COMPLETE and t.now is not TaskState.COMPLETE for t in tasks)
    desired, total = (event.replicas, event.completions) if event.mode == "replicated-job" else (active, done + active)
    return f"{running}/{desired} ({done}/{total} completed)"


def _count_desired(history: History, service: ServiceHistory) -> int:
    return sum(task.last.desired is TaskState.RUNNING for task in tasks_of(history, service.name))


def tasks_of(history: History, service: str) -> list[TaskHistory]:
    """Return the service's stored tasks in Docker's order: by name, then newest first (task/print.go)."""
    tasks = [t for t in history.tasks.by_id.values() if t.last.service == service and t.last.action != "REMOVE"]
    tasks.sort(key=lambda t: (t.created_at, t.last.generation), reverse=True)
    return sorted(tasks, key=lambda t: natural_key(t.last.name))


def task_rows(history: History, tasks: Sequence[TaskHistory], now: Micros | None = None) -> list[Row]:
    r"""Return a row for each task. The older tasks of a slot are indented with `\_` below the newest one."""
    now = history.end if now is None else now
    rows: list[Row] = []
    previous_name = ""
    for task in tasks:
        event = task.last
        name = f" \\_ {event.name}" if event.name == previous_name else event.name
        previous_name = event.name
        desired = event.desired.name.capitalize()
        current = f"{event.now.name.capitalize()} {human_duration(now - task.status_since).lower()} ago"
        image, error = format_image(event.image), format_error(event)
        rows.append((event.task[:ID_LENGTH], name, image, event.node, desired, current, error, ""))
    return rows


def format_error(event: TaskChanged) -> str:
    text = event.error if len(event.error) <= ERROR_LENGTH else event.error[: ERROR_LENGTH - 1] + "…"
    return f'"{text}"' if text else ""


# ---- formatting -------------------------------------------------------------------------------------------


def format_table(headings: Row, rows: Sequence[Row], width: int | None = None) -> list[str]:
    """Lay out a table as Docker does: cells at least 10 wide and three spaces apart (cli/command/formatter).

    A table wider than `width` is narrowed step by step: gaps shrink to two spaces, then empty columns, IDs and images
    are dropped, then the domains of node names. Finally, the lines are truncated.
    """
    lines = align_table([headings, *rows], gap=3, min_width=10)
    if width is None or max(map(len, lines)) <= width:
        return lines
    columns = list(range(len(headings)))
    lines = _narrow_table(headings, rows, columns)
    for column in _droppable_columns(headings, rows):
        if max(map(len, lines)) <= width:
            break
        columns.remove(column)
        lines = _narrow_table(headings, rows, columns)
    if max(map(len, lines)) > width:
        lines = _narrow_table(headings, [_without_domain(headings, row) for row in rows], columns)
    return [line if len(line) <= width else line[: width - 1] + "…" for line in lines]


def _without_domain(headings: Row, row: Row) -> Row:
    cells = zip(headings, row, strict=True)
    return tuple(cell.split(".")[0] if heading in ("NODE", "HOSTNAME") else cell for heading, cell in cells)


def _droppable_columns(headings: Row, rows: Sequence[Row]) -> list[int]:
    empty = [i for i in range(len(headings)) if i and not any(row[i].strip() for row in rows)]
    return empty + [i for i, heading in enumerate(headings) if heading in ("ID", "IMAGE", "ENGINE VERSION")]


def _narrow_table(headings: Row, rows: Sequence[Row], columns: list[int]) -> list[str]:
    return align_table([[row[i] for i in columns] for row in (headings, *rows)], gap=2)


def human_duration(us: Micros) -> str:
    """Format a duration like `HumanDuration` in github.com/docker/go-units."""
    seconds, minutes = us // 1_000_000, us // 60_000_000
    hours = (us + 1_800_000_000) // 3_600_000_000  # rounded to the nearest hour
    if seconds < 1:
        return "Less than a second"
    if seconds == 1:
        return "1 second"
    if seconds < 60:
        return f"{seconds} seconds"
    if minutes == 1:
        return "About a minute"
    if minutes < 60:
        return f"{minutes} minutes"
    if hours == 1:
        return "About an hour"
    if hours < 48:
        return f"{hours} hours"
    if hours < 24 * 7 * 2:
        return f"{hours // 24} days"
    if hours < 24 * 30 * 2:
        return f"{hours // 24 // 7} weeks"
    if hours < 24 * 365 * 2:
        return f"{hours // 24 // 30} months"
    return f"{us // 3_600_000_000 // 24 // 365} years"  # from whole hours, without rounding
