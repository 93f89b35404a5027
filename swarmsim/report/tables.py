"""What docker would print: `docker node ls`, `docker service ls`, `docker service ps`, in its columns and its words.

Read from the trace alone, as the managers' store has it after the last event. Forms as in docker/cli
(cli/command/formatter, node/formatter.go, task/print.go, service/formatter.go). Where they differ: ids are the
simulator's, and a task's age counts from the commit that wrote its status, up to 100 ms after the agent's own stamp.
Ports of single tasks (published in host mode) are not in the trace.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from ..api.states import TaskState
from ..api.values import Micros
from ..errors import NO_DAEMON
from ..history import History
from ..history.nodes import Node, Role
from ..history.services import Service
from ..history.tasks import Task
from ..trace.events import ConnectionDelayed, NodeChanged, TaskChanged
from ..trace.recorder import Trace
from .columns import aligned

Row = tuple[str, ...]

NODE_COLUMNS = ("ID", "HOSTNAME", "STATUS", "AVAILABILITY", "MANAGER STATUS", "ENGINE VERSION")
SERVICE_COLUMNS = ("ID", "NAME", "MODE", "REPLICAS", "IMAGE", "PORTS")
TASK_COLUMNS = ("ID", "NAME", "IMAGE", "NODE", "DESIRED STATE", "CURRENT STATE", "ERROR", "PORTS")

#: What docker says when the swarm has no leader (daemon/cluster/errors).
NO_LEADER = (
    "Error response from daemon: rpc error: code = Unknown desc = The swarm does not have a leader. It's possible that "
    "too few managers are online. Make sure more than half of the managers are online."
)
#: Docker cuts errors and ids (docker/cli task/print.go `maxErrLength`; stringid.TruncateID).
ERROR_LENGTH, ID_LENGTH = 30, 12
#: After a way is cut, the stream to the peer is given up and the peer counts as unreachable (raft/transport/peer.go).
STALL: Micros = 2_000_000


def node_ls(trace: Trace) -> str:
    """`docker node ls`, asked of the first manager that is up."""
    history = History(trace)
    return refusal(history) or "\n".join(columns(NODE_COLUMNS, node_rows(history)))


def service_ls(trace: Trace) -> str:
    """`docker service ls`. It counts a dead node's tasks, too."""
    history = History(trace)
    return refusal(history) or "\n".join(columns(SERVICE_COLUMNS, service_rows(history)))


def service_ps(trace: Trace, service: str, now: Micros | None = None) -> str:
    """`docker service ps SERVICE` at `now` (default: the time of the last event)."""
    history = History(trace)
    said = refusal(history)
    if said:
        return said
    known = history.services.by_name.get(service)
    if known is None or known.event is None or known.removed:
        return f"no such service: {service}"
    return "\n".join(columns(TASK_COLUMNS, task_rows(history, tasks_of(history, service), now)))


def refusal(history: History) -> str:
    """Why docker has no answer now; "" where it has one."""
    if not any(manager.on.now for manager in history.nodes.managers()):
        return NO_DAEMON
    return "" if history.nodes.leader.now else NO_LEADER


# ---- rows -------------------------------------------------------------------------------------------------


def node_rows(history: History, nodes: Iterable[Node] | None = None) -> list[Row]:
    """`nodes` (default: all) in docker's order, by hostname.

    Exactly the members of the Raft group have a manager status, whatever their role (controlapi/node.go `ListNodes`).
    """
    group = history.nodes.group
    asked = next((m.name for m in history.nodes.managers() if m.on.now and m.event and m.event.id in group), "")
    known = [n for n in (history.nodes.by_name.values() if nodes is None else nodes) if n.event is not None]
    rows = []
    for node in sorted(known, key=lambda n: natural(n.name)):
        event = node.event
        assert event is not None, f"{node.name} is not in the store"
        status = manager_status(history, node.name) if event.id in group else ""
        rows.append(_node_row(event, status, node.name == asked))
        former = [e for e in history.nodes.former.values() if e.node == node.name]
        rows += [_node_row(e, "Unreachable" if e.id in group else "", False) for e in former]
    return rows


def _node_row(event: NodeChanged, status: str, asked: bool) -> Row:
    return (
        f"{event.id} {'*' if asked else ' '}",
        event.hostname,
        event.state.name.capitalize(),
        event.availability.name.capitalize(),
        status,
        event.engine,
    )


def manager_status(history: History, name: str) -> str:
    """As the leader sees it (manager/state/raft `GetMemberlist`): reachable while its stream to that member works."""
    leader = history.nodes.leader.now
    if name == leader:
        return "Leader"
    node = history.nodes.by_name[name]
    listens = node.role.now is not Role.NONE or node.has_empty_log.now
    if not node.on.now or not listens or cut_off(history, leader, name):
        return "Unreachable"
    return "Reachable"


def cut_off(history: History, leader: str, member: str) -> bool:
    """Is the leader's connection to the member still backing off, or blocked for longer than a stream is kept?"""
    delays = history.trace.of(ConnectionDelayed)
    if any((r.event.node, r.event.peer) == (leader, member) and r.at + r.event.wait > history.end for r in delays):
        return True
    reachability, since = history.reachability, history.end - STALL
    times = [since, *(at for at in reachability.blocks.times if at > since)]
    return since >= 0 and all(reachability.is_blocked(leader, member, at) for at in times)


def service_rows(history: History) -> list[Row]:
    kept = [s for s in history.services.by_name.values() if s.event is not None and not s.removed]
    return [_service_row(history, s) for s in sorted(kept, key=lambda s: natural(s.name))]


def _service_row(history: History, service: Service) -> Row:
    event = service.event
    assert event is not None, f"{service.name} is not in the store"
    mode = event.mode.replace("-", " ")
    image, ports = image_shown(event.image), ports_shown(event.ports)
    return (event.id[:ID_LENGTH], event.service, mode, replicas(history, service), image, ports)


def image_shown(image: str) -> str:
    """Without the digest, where there is a tag (cli/command/service/formatter.go, task/formatter.go)."""
    name, at, _ = image.partition("@")
    return name if at and ":" in name.rpartition("/")[2] else image


class Range(NamedTuple):
    """Published ports that follow each other, with their targets."""

    protocol: str
    first: int
    last: int
    target: int
    last_target: int

    def __str__(self) -> str:
        published = str(self.first) if self.first == self.last else f"{self.first}-{self.last}"
        targets = str(self.target) if self.target == self.last_target else f"{self.target}-{self.last_target}"
        return f"*:{published}->{targets}/{self.protocol}"


def ports_shown(ports: Sequence[str]) -> str:
    """Neighbours are joined: `*:8000-8002->80/tcp` (cli/command/service/formatter.go `Ports`)."""
    found: list[Range] = []
    for protocol, published, target in sorted(_port(text) for text in ports):
        if found and _follows(found[-1], protocol, published, target):
            found[-1] = found[-1]._replace(last=published, last_target=target)
        else:
            found.append(Range(protocol, published, published, target, target))
    return ", ".join(map(str, found))


def _port(text: str) -> tuple[str, int, int]:
    published, target, protocol = re.findall(r"\w+", text)
    return protocol, int(published), int(target)


def _follows(before: Range, protocol: str, published: int, target: int) -> bool:
    if protocol != before.protocol or published > before.last + 1:
        return False
    if not 0 <= target - before.last_target <= 1:
        return False
    return before.target == before.last_target or target > before.last_target


def replicas(history: History, service: Service) -> str:
    """`12/12`; of jobs `2/2 (3/5 completed)` (controlapi/service.go `ListServiceStatuses`)."""
    event = service.event
    assert event is not None, f"{service.name} is not in the store"
    if not service.is_job:
        wanted = event.replicas if event.mode == "replicated" else _count_wanted(history, service)
        limit = f" (max {event.max_per_node} per node)" if event.mode == "replicated" and event.max_per_node else ""
        return f"{service.listed.now}/{wanted}{limit}"
    tasks = [task.last for task in tasks_of(history, service.name) if task.last.iteration == event.iteration]
    done = sum(t.now is TaskState.COMPLETE for t in tasks)
    running = sum(t.now is TaskState.RUNNING for t in tasks)
    open_ = sum(t.desired is TaskState.COMPLETE and t.now is not TaskState.COMPLETE for t in tasks)
    wanted, total = (event.replicas, event.completions) if event.mode == "replicated-job" else (open_, done + open_)
    return f"{running}/{wanted} ({done}/{total} completed)"


def _count_wanted(history: History, service: Service) -> int:
    return sum(life.last.desired is TaskState.RUNNING for life in tasks_of(history, service.name))


def tasks_of(history: History, service: str) -> list[Task]:
    """The service's tasks in the store, as docker sorts them: by name, the newest first (task/print.go)."""
    found = [t for t in history.tasks.by_id.values() if t.last.service == service and t.last.action != "REMOVE"]
    found.sort(key=lambda t: (t.created_at, t.last.generation), reverse=True)
    return sorted(found, key=lambda t: natural(t.last.name))


def task_rows(history: History, tasks: Sequence[Task], now: Micros | None = None) -> list[Row]:
    """A slot's history stands below its newest task, with `\\_` before the name."""
    now = history.end if now is None else now
    rows: list[Row] = []
    before = ""
    for life in tasks:
        e = life.last
        name = f" \\_ {e.name}" if e.name == before else e.name
        before = e.name
        rows.append(
            (
                e.task[:ID_LENGTH],
                name,
                image_shown(e.image),
                e.node,
                e.desired.name.capitalize(),
                f"{e.now.name.capitalize()} {human_duration(now - life.since).lower()} ago",
                error_said(e),
                "",
            )
        )
    return rows


def error_said(e: TaskChanged) -> str:
    text = e.error if len(e.error) <= ERROR_LENGTH else e.error[: ERROR_LENGTH - 1] + "…"
    return f'"{text}"' if text else ""


# ---- forms ------------------------------------------------------------------------------------------------


def columns(heads: Row, rows: Sequence[Row], width: int | None = None) -> list[str]:
    """Docker's table: cells at least 10 wide, three blanks apart, the last one open (cli/command/formatter).

    With `width`: what would be longer gets two blanks, then loses empty columns, ids and images, then the nodes'
    domains; in the end the last column is cut.
    """
    lines = _lines(heads, rows, 10, 3)
    if width is None or max(map(len, lines)) <= width:
        return lines
    keep = list(range(len(heads)))
    lines = _lines(heads, rows, 0, 2)
    for drop in _dispensable(heads, rows):
        if max(map(len, lines)) <= width:
            break
        keep.remove(drop)
        lines = _lines(*(_chosen(heads, rows, keep)), 0, 2)
    if max(map(len, lines)) > width:
        lines = _lines(*(_chosen(heads, [_without_domain(heads, row) for row in rows], keep)), 0, 2)
    return [line if len(line) <= width else line[: width - 1] + "…" for line in lines]


def _without_domain(heads: Row, row: Row) -> Row:
    return tuple(
        cell.split(".")[0] if head in ("NODE", "HOSTNAME") else cell for head, cell in zip(heads, row, strict=True)
    )


def _dispensable(heads: Row, rows: Sequence[Row]) -> list[int]:
    empty = [i for i in range(len(heads)) if i and not any(row[i].strip() for row in rows)]
    return empty + [i for i, head in enumerate(heads) if head in ("ID", "IMAGE", "ENGINE VERSION")]


def _chosen(heads: Row, rows: Sequence[Row], keep: list[int]) -> tuple[Row, list[Row]]:
    return tuple(heads[i] for i in keep), [tuple(row[i] for i in keep) for row in rows]


def _lines(heads: Row, rows: Sequence[Row], least: int, gap: int) -> list[str]:
    return aligned([heads, *rows], gap, least=least)


def human_duration(us: Micros) -> str:
    """github.com/docker/go-units `HumanDuration`."""
    seconds, minutes = us // 1_000_000, us // 60_000_000
    hours = (us + 1_800_000_000) // 3_600_000_000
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
    return _long_duration(hours, us // 3_600_000_000)


def _long_duration(hours: int, whole_hours: int) -> str:
    if hours < 48:
        return f"{hours} hours"
    if hours < 24 * 7 * 2:
        return f"{hours // 24} days"
    if hours < 24 * 30 * 2:
        return f"{hours // 24 // 7} weeks"
    if hours < 24 * 365 * 2:
        return f"{hours // 24 // 30} months"
    return f"{whole_hours // 24 // 365} years"


def natural(name: str) -> tuple[tuple[int, int, str], ...]:
    """Sorts `web.2` before `web.10`, as docker does (github.com/fvbommel/sortorder)."""
    parts = re.findall(r"\d+|\D+", name)
    return tuple((0, int(p), "") if p.isdigit() else (1, 0, p) for p in parts)
