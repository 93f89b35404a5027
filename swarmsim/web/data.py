"""What the history knows of a run, as plain values for the browser: compact, and the same bytes for the same run.

A value over time is `[times, values]`; times are microseconds, each counted from the one before. Texts that come often
stand once, in `strings`, and are named by their number.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from enum import IntEnum
from functools import lru_cache
from operator import sub
from typing import Any, TypeVar

from ..api.states import NodeRole
from ..checks.verdict import Verdict
from ..errors import NO_DAEMON
from ..history import History, StepFunction
from ..history.entries import Act, asked
from ..history.gossip import Belief, Observers, read_beliefs
from ..history.nodes import Node, Nodes
from ..history.requests import Client
from ..history.services import Service
from ..history.stages import Action
from ..history.tasks import Task
from ..history.traffic import SERVED
from ..report.chain import partition_effects, timeout_text
from ..report.collect import broken, collect
from ..report.columns import urgent
from ..report.lines import gather
from ..report.partitions import explain_partitions
from ..report.requests import asked as asked_for
from ..report.sentences import fields, predicate
from ..report.tables import NO_LEADER, STALL
from ..report.wording import mark, words_of
from ..report.words_run import whom
from ..trace.events import (
    FaultStarted,
    HostCrashed,
    MembershipChanged,
    NewClusterForced,
    NodeChanged,
    StepSent,
    SwarmReady,
)
from ..trace.recorder import Trace

T = TypeVar("T")
Plain = dict[str, Any]


class Strings(dict[str, int]):
    """Each text once; `strings[text]` is its number."""

    def __missing__(self, text: str) -> int:
        number = self[text] = len(self)
        return number


@lru_cache(typed=True)  # enums of different classes are equal where their numbers are
def named(value: IntEnum) -> str:
    return value.name


def said(value: Any) -> str:
    """A field's value in words: `RUNNING`, `w1, w2`; nothing for None."""
    if value is None:
        return ""
    if isinstance(value, IntEnum):
        return named(value)
    if isinstance(value, tuple):
        return ", ".join(map(said, value))
    return str(value)


def run_data(history: History, verdicts: Sequence[Verdict] = (), scenario: Any = None) -> Plain:
    """All that the page shows beside its head."""
    strings = Strings()
    alone = history.only_raft
    order = {name: i for i, name in enumerate(urgent(history, scenario))}
    nodes = sorted(history.nodes.by_name.values(), key=lambda node: order[node.name])
    listed = {} if alone else store_nodes(history.trace)
    return {
        "end": history.end,
        "raft": alone,
        "leader": steps(history.nodes.leader),
        "nodes": [_node(history, node) for node in nodes],
        "listed": {
            name: steps(listed[name]) for name in dict.fromkeys([*history.nodes.by_name, *listed]) if name in listed
        },
        "refusals": {"daemon": NO_DAEMON, "leader": NO_LEADER},
        "marks": [{"server": m.server, "at": m.at, "index": m.first, "kind": m.kind} for m in history.logs.marks],
        "services": [_service(history, service) for service in history.services.by_name.values()],
        "clients": [_client(client) for client in history.clients],
        "tasks": [_task(history, task, strings) for task in history.tasks.by_id.values()],
        "acts": [_act(act, history) for act in history.entries.acts],
        "story": _story(history, verdicts),
        "verdicts": _verdicts(verdicts),
        "events": _events(history, strings),
        "via": {seq: seq - step for seq, step in history.pipeline.via.items()},
        "timeouts": {seq: strings[timeout_text(one)] for seq, one in history.election_timeouts.items()},
        "effects": {act.seq: texts for act in history.entries.acts if (texts := partition_effects(history, act.seq))},
        "network": _network(history),
        "stall": STALL,
        "gossip": {name: steps(beliefs, _belief) for name, beliefs in read_beliefs(history.trace).items()},
        "strings": list(strings),
    }


def steps(function: StepFunction[T], plain: Callable[[T], Any] | None = None) -> list[Any]:
    return [deltas(function.times), function.values if plain is None else list(map(plain, function.values))]


def deltas(numbers: Sequence[int]) -> list[int]:
    """Each as counted from the one before, the first from 0."""
    return [*numbers[:1], *map(sub, numbers[1:], numbers)]


# ---- nodes ------------------------------------------------------------------------------------------------


def _node(history: History, node: Node) -> Plain:
    doing = history.tasks_by_node.get(node.name)
    log = history.logs.logs.get(node.name)
    return {
        "name": node.name,
        "since": node.since,
        "manager": node.is_manager or any(node.member.values),
        "on": steps(node.on, int),
        "role": steps(node.role, lambda role: role[:1].upper()),
        "term": steps(node.term),
        "state": steps(node.state, said),
        "availability": steps(node.availability, said),
        "disturbed": steps(node.disturbed),
        "running": steps(node.running),
        "doing": steps(doing.counts, list) if doing is not None else None,
        "log": [
            [life.first, life.last, life.term, life.start, life.until, life.applied, int(life.snapshot)]
            for life in sorted(log.lives)
        ]
        if log is not None
        else [],
    }


def store_nodes(trace: Trace) -> dict[str, StepFunction[Any]]:
    """By host: the node objects that the store has of it, the present one first, then what it was before."""
    nodes = Nodes()
    found: dict[str, StepFunction[Any]] = {}
    for recorded in trace.of(*nodes.handlers):
        e = recorded.event
        nodes.handlers[type(e)](recorded)
        everyone = type(e) in (SwarmReady, MembershipChanged, NewClusterForced)
        for name in list(found) if everyone else (e.node, e.id) if type(e) is NodeChanged else ():
            rows = _objects(nodes, name)
            if rows or name in found:
                found.setdefault(name, StepFunction([])).put(recorded.at, rows)
    return found


def _objects(nodes: Nodes, name: str) -> list[list[Any]]:
    node = nodes.by_name.get(name)
    if node is None or node.event is None:
        return []
    former = [e for e in nodes.former.values() if e.node == name]
    return [
        [
            e.id,
            e.hostname,
            said(e.state),
            said(e.availability),
            int(e.role is NodeRole.MANAGER),
            e.engine,
            int(e.id in nodes.group),
        ]
        for e in (node.event, *former)
    ]


def _network(history: History) -> list[Any]:
    """Over time: what the partitions mean, and the pairs [from, to] of managers that cannot connect on port 2377."""
    reachability = history.reachability
    managers = [node.name for node in history.nodes.by_name.values() if node.is_manager or any(node.member.values)]
    found = StepFunction[Any]([[], []])
    for at in reachability.changes():
        blocked = [[a, b] for a in managers for b in managers if a != b and reachability.is_blocked(a, b, at)]
        found.put(at, [explain_partitions(history, at), blocked])
    return steps(found)


def _belief(belief: Belief) -> str:
    """`declared dead by m1, m2, w1 and 3 more`; empty if no node has doubts."""
    parts = {"declared dead by": belief.dead, "suspected by": belief.suspected}
    return "; ".join(f"{verb} {_observers(who)}" for verb, who in parts.items() if who.number)


def _observers(who: Observers) -> str:
    more = who.number - len(who.names)
    return ", ".join(who.names) + (f" and {more} more" if more else "")


# ---- services and tasks -----------------------------------------------------------------------------------


def _service(history: History, service: Service) -> Plain:
    held = StepFunction[Any](None)
    for recorded in service.events:
        e = recorded.event
        row = [e.id, e.mode, e.replicas, e.completions, e.iteration, e.image, ", ".join(e.ports), said(e.update)]
        held.put(recorded.at, None if e.action == "REMOVE" else row)
    return {
        "name": service.name,
        "held": steps(held),
        "serving": steps(service.serving),
        "wanted": steps(service.wanted),
        "listed": steps(service.listed),
        "short": [[outage.since, outage.until] for outage in history.outages[service.name]],
    }


def _client(client: Client) -> Plain:
    return {
        "name": client.event.service,
        "asked": asked_for(client.event),
        "since": client.since,
        "until": client.until,
        "sent": client.sent,
        "served": client.counts[SERVED],
        "lost": [[span.since, span.until] for span in client.lost],
    }


def _task(history: History, task: Task, strings: Strings) -> list[Any]:
    """What does not change, and the events that changed the rest: the number of a removal is negative.

    The last item lists the task's other steps in the pipeline, those that are not its own writes.
    """
    last = task.last
    changes = [-recorded.seq if recorded.event.action == "REMOVE" else recorded.seq for recorded in task.events]
    fixed = [strings[last.task], strings[last.service], last.generation, last.iteration, strings[last.image]]
    writes = {recorded.seq for recorded in task.events}
    others = [seq for seq in history.pipeline.steps[last.task] if seq not in writes]
    return [*fixed, changes, steps(task.container, strings.__getitem__), deltas(others)]


# ---- entries, what is worth a line, verdicts ------------------------------------------------------------------


def _act(act: Act, history: History) -> Plain:
    e = act.event
    plain = {"at": act.at, "until": act.over_at, "seq": act.seq, "error": act.error}
    if isinstance(e, StepSent):
        return plain | {"step": 1, "text": asked(e), "nodes": list(e.nodes)}
    if isinstance(e, HostCrashed):
        return plain | {"step": 0, "text": f"crash {e.node}", "nodes": [e.node]}
    text = f"{e.kind} {whom(e, history)}{f': {e.detail}' if e.detail else ''}"
    return plain | {"step": 0, "text": text, "nodes": list(e.nodes), "once": int(e.at_once)} | _wall(e)


def _wall(e: FaultStarted) -> Plain:
    """A fault of links. Which links a partition blocks is in `network`."""
    if not e.disturbs_links:
        return {}
    return {"peers": list(e.peers), "detail": e.detail, "partition": int(e.kind == "partition")}


def _story(history: History, verdicts: Sequence[Verdict]) -> list[list[Any]]:
    """The lines of the printed timeline: when, the event, the mark, the words."""
    if history.ready is None:
        return []
    wrong = [one for verdict in verdicts for one in verdict.broken]
    groups = gather([*collect(history), *broken(wrong)])
    return [[g.at, g.notes[0].seq, mark(g), words_of(g, history)] for g in groups]


def _verdicts(verdicts: Sequence[Verdict]) -> list[Plain]:
    """`link`: to the event that was wrong, or to the moment. What is excused is found by its words."""
    wrong = {one.said(verdict.name): f"#e={one.seq}" for verdict in verdicts for one in verdict.broken}
    return [
        {
            "state": str(v.state),
            "name": v.name,
            "seen": v.seen,
            "link": wrong.get(v.seen, "" if v.at is None else f"#t={v.at / 1e6:.6f}"),
            "more": [[text, wrong.get(text, "")] for text in v.details],
        }
        for v in verdicts
    ]


# ---- events -----------------------------------------------------------------------------------------------


class _Numbers(dict[Any, int]):
    """The number of the text that says a value of one field: each value is put into words once."""

    def __init__(self, strings: Strings) -> None:
        self._strings = strings

    def __missing__(self, value: Any) -> int:
        number = self[value] = self._strings[said(value)]
        return number


def _events(history: History, strings: Strings) -> Plain:
    """Columns. `cause` counts back from the event; `values` has, for each kind, its fields over all events of it.

    A kind is a class of events together with the stage's action, because each action has its own sentence.
    """
    trace, actions = history.trace, history.actions
    keys = [(type(recorded.event), actions.get(recorded.seq)) for recorded in trace]
    kinds: dict[tuple[Any, Action | None], list[Any]] = {}
    for key, recorded in zip(keys, trace, strict=True):
        kinds.setdefault(key, []).append(recorded.event)
    number = {kind: i for i, kind in enumerate(kinds)}
    values: list[list[Sequence[Any]]] = []
    for (kind, _), events in kinds.items():
        columns = list(zip(*events, strict=True))
        shown = ((columns[place], is_number) for place, is_number in fields(kind))
        values.append(
            [column if is_number else [*map(_Numbers(strings).__getitem__, column)] for column, is_number in shown]
        )
    names = [
        [kind.__name__, predicate(kind, action), *([kind._fields[i], int(is_number)] for i, is_number in fields(kind))]
        for kind, action in kinds
    ]
    return {
        "at": deltas([recorded.at for recorded in trace]),
        "kind": [number[key] for key in keys],
        "cause": [recorded.seq - recorded.cause if recorded.cause else 0 for recorded in trace],
        "values": values,
        "kinds": names,
        "stages": [action.stage if action else "" for _, action in kinds],
    }
