"""Converts the history of a run to compact JSON values for the viewer. The same run gives the same bytes.

A value that changes over time is encoded as `[times, values]`, where each time is the number of microseconds since the
previous one. Frequent texts are stored once, in `strings`, and referred to by index. The "picture" is the viewer's
animated view of the cluster.
"""

import json
from bisect import bisect_left
from collections.abc import Callable, Iterable, Mapping, Sequence
from enum import IntEnum
from functools import lru_cache
from operator import sub
from typing import Any

from swarmsim.api.states import NodeRole
from swarmsim.errors import NO_DAEMON
from swarmsim.trace import events as ev
from swarmsim.trace.partitions import FaultyLinks
from swarmsim.trace.recorder import Recorded, Trace
from ..checks.verdict import Verdict
from ..data.lost_data import MissingData
from ..history import History, ServiceOutage, StepFunction
from ..history.entries import TimelineAction, describe_command, format_step
from ..history.long_runs import is_long
from ..history.manager_status import STREAM_TIMEOUT
from ..history.nodes import NodeHistories, NodeHistory
from ..history.reachability import Reachability
from ..history.requests import ClientRequests
from ..history.services import ServiceHistory
from ..history.stages import StageAction
from ..history.tasks import TaskHistory
from ..history.traffic import SERVED
from ..report.chain import partition_effects, timeout_text
from ..report.columns import nodes_by_relevance
from ..report.partitions import explain_partitions
from ..report.requests import describe_client
from ..report.sentences import fields, predicate
from ..report.tables import NO_LEADER
from ..report.timeline.text_run import fault_targets
from ..report.timeline.wording import format_group, group_actor, timeline_rows

Json = dict[str, Any]

#: The maximum number of violations of one check that the picture can show.
MAX_VIOLATIONS = 20

#: Fields that the picture needs in addition to those in an event's sentence.
_EXTRA_FIELDS: Mapping[type, tuple[str, ...]] = {
    ev.TaskChanged: ("template",),
    ev.ServiceChanged: ("template", "image", "service"),
    ev.TaskPlaced: ("task", "refusals", "tied"),
    ev.TaskNotPlaced: ("task", "refusals"),
    ev.TaskNotAllocated: ("task",),
    ev.TaskAccepted: ("task",),
    ev.ContainerStarted: ("task",),
    ev.ContainerExited: ("task",),
    ev.EndpointLearned: ("task",),
    ev.EndpointDropped: ("task",),
    ev.ClientStarted: ("nodes", "port", "host_mode", "until"),
}


class StringTable(dict[str, int]):
    """A table of interned strings. `strings[text]` returns the index of a text, and adds the text if it is new."""

    def __missing__(self, text: str) -> int:
        number = self[text] = len(self)
        return number


@lru_cache(typed=True)  # enums of different classes compare equal if their numbers do
def enum_name(value: IntEnum) -> str:
    return value.name


def format_value(value: Any) -> str:
    """Format an event's field as `RUNNING` or `w1, w2`. None becomes "", and a tuple of tuples becomes JSON."""
    if value is None:
        return ""
    if isinstance(value, IntEnum):
        return enum_name(value)
    if isinstance(value, tuple):
        return json.dumps(value) if value and isinstance(value[0], tuple) else ", ".join(map(format_value, value))
    return str(value)


def run_data(
    history: History, verdicts: Sequence[Verdict] = (), scenario: Any = None, missing_data: Sequence[MissingData] = ()
) -> Json:
    """Return all data that the page shows, apart from its header."""
    strings = StringTable()
    raft_only = history.is_raft_only
    order = {name: i for i, name in enumerate(nodes_by_relevance(history, scenario))}
    nodes = sorted(history.nodes.by_name.values(), key=lambda node: order[node.name])
    stored = {} if raft_only else store_nodes(history.trace)
    stored_names = [name for name in dict.fromkeys([*history.nodes.by_name, *stored]) if name in stored]
    actions = history.entries.actions
    return {
        "end": history.end,
        "raft": raft_only,
        "leader": encode_steps(history.nodes.leader),
        "nodes": [node_data(node) | {"log": _log_data(history, node)} for node in nodes],
        "listed": {name: encode_steps(stored[name]) for name in stored_names},
        "refusals": {"daemon": NO_DAEMON, "leader": NO_LEADER},
        "marks": [{"server": m.server, "at": m.at, "index": m.first, "kind": m.kind} for m in history.logs.anomalies],
        "services": [
            service_data(service, history.downtime[name].outages, history.without_route(name))
            | ({"down": history.downtime[name].down_periods} if is_long(history) else {})
            for name, service in history.services.by_name.items()
        ],
        "clients": [_client_data(client) for client in history.clients],
        "tasks": [task_data(task, strings, history.pipeline.steps[id]) for id, task in history.tasks.by_id.items()],
        "acts": [*(action_data(action, history) for action in actions), *component_acts(history.trace)],
        "story": _timeline_lines(history, verdicts, missing_data),
        "verdicts": _verdicts_data(verdicts),
        "events": events_data(history.trace.events, history.actions, strings),
        "via": {seq: seq - step for seq, step in history.pipeline.via.items()},
        "timeouts": {seq: strings[timeout_text(timeout)] for seq, timeout in history.election_timeouts.items()},
        "effects": {action.seq: texts for action in actions if (texts := partition_effects(history, action.seq))},
        "network": _partition_texts(history),
        **links_data(history.reachability),
        "stall": STREAM_TIMEOUT,
        "strings": list(strings),
    }


def encode_steps[T](function: StepFunction[T], convert: Callable[[T], Any] | None = None, since: int = 0) -> list[Any]:
    """Encode a value over time as `[times, values]`, starting with the last value before the time `since`."""
    first = max(0, bisect_left(function.times, since) - 1)
    values = function.values[first:]
    return [deltas(function.times[first:]), values if convert is None else list(map(convert, values))]


def deltas(numbers: Sequence[int]) -> list[int]:
    """Return the first number, followed by the difference between each number and the previous one."""
    return [*numbers[:1], *map(sub, numbers[1:], numbers, strict=False)]


# ---- nodes ------------------------------------------------------------------------------------------------


def node_data(node: NodeHistory, since: int = 0) -> Json:
    return {
        "name": node.name,
        "since": node.since,
        "manager": node.is_manager or any(node.member.values),
        "on": encode_steps(node.on, int, since),
        "role": encode_steps(node.role, lambda role: role[:1].upper(), since),
        "term": encode_steps(node.term, None, since),
        "state": encode_steps(node.state, format_value, since),
        "availability": encode_steps(node.availability, format_value, since),
        "running": encode_steps(node.running, None, since),
        "empty_log": encode_steps(node.has_empty_log, int, since),
    }


def _log_data(history: History, node: NodeHistory) -> list[list[Any]]:
    log = history.logs.logs.get(node.name)
    spans = [] if log is None else sorted(log.spans)
    return [[s.first, s.last, s.term, s.start, s.until, s.applied, int(s.snapshot)] for s in spans]


def store_nodes(trace: Trace) -> dict[str, StepFunction[Any]]:
    """Map each host to its node objects in the store over time: the current object first, then any former ones."""
    nodes = NodeHistories()
    by_host: dict[str, StepFunction[Any]] = {}
    for recorded in trace.of(*nodes.handlers):
        e = recorded.event
        nodes.handlers[type(e)](recorded)
        hosts = [e.node, e.id] if type(e) is ev.NodeChanged else []
        if type(e) in (ev.SwarmReady, ev.MembershipChanged, ev.NewClusterForced):
            hosts = list(by_host)
        for name in hosts:
            rows = _node_objects(nodes, name)
            if rows or name in by_host:
                by_host.setdefault(name, StepFunction([])).put(recorded.at, rows)
    return by_host


def _node_objects(nodes: NodeHistories, name: str) -> list[list[Any]]:
    node = nodes.by_name.get(name)
    if node is None or node.event is None:
        return []
    rows = []
    for e in (node.event, *(former for former in nodes.former.values() if former.node == name)):
        state, availability = format_value(e.state), format_value(e.availability)
        is_manager, is_member = e.role is NodeRole.MANAGER, e.id in nodes.group
        rows.append([e.id, e.hostname, state, availability, int(is_manager), e.engine, int(is_member)])
    return rows


def _partition_texts(history: History) -> list[Any]:
    """Return the sentences that describe the partitions over time."""
    texts = StepFunction[Any]([])
    for at in history.reachability.changes():
        texts.put(at, explain_partitions(history, at))
    return encode_steps(texts)


def links_data(reachability: Reachability, since: int = 0) -> Json:
    """Return the active partitions and the Raft members over time."""

    def block_data(block: FaultyLinks) -> Json:
        sides = {"nodes": sorted(block.nodes), "peers": sorted(block.peers)}
        return {"seq": block.seq, **sides, "inward": block.inward, "outward": block.outward, "port": block.port}

    return {
        "blocks": encode_steps(reachability.blocks, lambda blocks: list(map(block_data, blocks)), since),
        "members": encode_steps(reachability.membership, lambda raft: sorted({*raft.members, *raft.outgoing}), since),
    }


# ---- services and tasks -----------------------------------------------------------------------------------


def service_data(
    service: ServiceHistory, outages: Iterable[ServiceOutage], unreachable: StepFunction[int], since: int = 0
) -> Json:
    stored = StepFunction[Any](None)
    for recorded in service.events:
        e = recorded.event
        ports, update = ", ".join(e.ports), format_value(e.update)
        row = [e.id, e.mode, e.replicas, e.completions, e.iteration, e.image, ports, update]
        stored.put(recorded.at, None if e.action == "REMOVE" else row)
    return {
        "name": service.name,
        "held": encode_steps(stored, None, since),
        "serving": encode_steps(service.serving, None, since),
        "wanted": encode_steps(service.desired, None, since),
        "listed": encode_steps(service.listed, None, since),
        "unreachable": encode_steps(unreachable, None, since),
        "short": [[outage.since, outage.until] for outage in outages],
    }


def _client_data(client: ClientRequests) -> Json:
    return {
        "name": client.event.service,
        "asked": describe_client(client.event),
        "since": client.since,
        "until": client.until,
        "sent": client.sent,
        "served": client.counts[SERVED],
        "lost": [[span.since, span.until] for span in client.lost],
        "losses": [[span.since, span.until, count] for span, count in client.losses],
    }


def task_data(task: TaskHistory, strings: StringTable, pipeline: Iterable[int] = ()) -> list[Any]:
    """Return a task's constant fields, the `seq` of each event that changed it, and its container over time.

    The `seq` of a removal is negated. The last item lists the task's other steps in the pipeline, which are not writes
    to the task.
    """
    last = task.last
    changes = [-recorded.seq if recorded.event.action == "REMOVE" else recorded.seq for recorded in task.events]
    fixed = [strings[last.task], strings[last.service], last.generation, last.iteration, strings[last.image]]
    writes = {recorded.seq for recorded in task.events}
    others = [seq for seq in pipeline if seq not in writes]
    return [*fixed, changes, encode_steps(task.container, strings.__getitem__), deltas(others)]


# ---- timeline entries, timeline lines and verdicts ------------------------------------------------------------


def action_data(action: TimelineAction, history: History) -> Json:
    e = action.event
    common = {"at": action.at, "until": action.ended_at, "seq": action.seq, "error": action.error}
    if isinstance(e, ev.StepSent):
        return common | {"step": 1, "kind": e.verb, "text": format_step(e), "nodes": list(e.nodes)}
    if isinstance(e, ev.HostCrashed):
        return common | {"step": 0, "text": f"crash {e.node}", "nodes": [e.node]}
    text = f"{e.kind} {fault_targets(e, history)}{f': {e.detail}' if e.detail else ''}"
    return common | {"step": 0, "text": text, "nodes": list(e.nodes), "once": int(e.at_once)} | _fault_data(e)


def component_acts(trace: Trace, since: int = 0) -> Iterable[Json]:
    """Yield the commands of users' components, in the form of the operator's."""
    for recorded in trace.of(ev.ComponentCommand):
        e: ev.ComponentCommand = recorded.event
        if recorded.at >= since:
            common = {"at": recorded.at, "until": recorded.at, "seq": recorded.seq, "error": ""}
            yield common | {"step": 1, "kind": e.verb, "text": describe_command(e), "nodes": list(e.nodes)}


def _fault_data(e: ev.FaultStarted) -> Json:
    """Return a fault's details. Only a lasting link fault has `peers`; `blocks` has the links that are blocked."""
    peers = {"peers": list(e.peers)} if e.disturbs_links and not e.at_once else {}
    groups = {"groups": [list(group) for group in e.groups]} if e.groups else {}
    return {"entry": e.entry, "kind": e.kind, "off": bool(e.off), **peers, **groups}


def _timeline_lines(
    history: History, verdicts: Sequence[Verdict], missing_data: Sequence[MissingData]
) -> list[list[Any]]:
    """Return the time, event number, actor and texts of each line of the printed timeline."""
    if history.ready is None:
        return []
    groups = timeline_rows(history, verdicts, missing_data)
    return [[group.at, group.seq, group_actor(group, history), format_group(group, history)] for group in groups]


def _verdicts_data(verdicts: Sequence[Verdict]) -> list[Json]:
    """Encode the verdicts. `link` points to the violating event, matched by its text, or else to the verdict's time."""
    links = {broken.describe(v.name): f"#e={broken.seq}" for v in verdicts for broken in v.broken}
    return [
        {
            "state": str(v.state),
            "name": v.name,
            "seen": v.seen,
            "deadline": v.deadline,
            "deadline_label": v.deadline_label,
            "broken": [[violation.at, violation.text] for violation in v.broken[:MAX_VIOLATIONS]],
            "link": links.get(v.seen, "" if v.at is None else f"#t={v.at / 1e6:.6f}"),
            "more": [[text, links.get(text, "")] for text in v.details],
        }
        for v in verdicts
    ]


# ---- events -----------------------------------------------------------------------------------------------


def _intern(values: Sequence[Any], strings: StringTable) -> list[int]:
    """Return the index in the string table of each value of a field. Each distinct value is formatted only once."""
    indexes = {value: strings[format_value(value)] for value in dict.fromkeys(values)}
    return list(map(indexes.__getitem__, values))


def _fields(kind: Any) -> list[tuple[int, bool]]:
    extra = [(kind._fields.index(name), False) for name in _EXTRA_FIELDS.get(kind, ())]
    return list(dict.fromkeys([*fields(kind), *extra]))


def events_data(trace: Sequence[Recorded], actions: Mapping[int, StageAction], strings: StringTable) -> Json:
    """Encode the events as columns. `cause` is the distance back to the cause, and `values` has each kind's fields.

    A kind is a class of events together with the stage's action, because each action has its own sentence.
    """
    keys = [(type(recorded.event), actions.get(recorded.seq)) for recorded in trace]
    kinds: dict[tuple[Any, StageAction | None], list[Any]] = {}
    for key, recorded in zip(keys, trace, strict=True):
        kinds.setdefault(key, []).append(recorded.event)
    kind_numbers = {kind: i for i, kind in enumerate(kinds)}
    values, descriptions = [], []
    for (kind, action), events in kinds.items():
        columns = list(zip(*events, strict=True))  # one for each field
        shown = _fields(kind)
        values.append([columns[i] if is_number else _intern(columns[i], strings) for i, is_number in shown])
        field_names = ([kind._fields[i], int(is_number)] for i, is_number in shown)
        descriptions.append([kind.__name__, predicate(kind, action), *field_names])
    return {
        "at": deltas([recorded.at for recorded in trace]),
        "kind": [kind_numbers[key] for key in keys],
        "cause": [recorded.seq - recorded.cause if recorded.cause else 0 for recorded in trace],
        "values": values,
        "kinds": descriptions,
        "stages": [action.stage if action else "" for _, action in kinds],
    }
