"""What a run has left: services that fell short and of what that time consists, and docker's tables at the end.

Docker's tables are those of `tables`, cut to what has news: a page of thousands of equal rows says nothing.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping

from ..api.specs import ServiceSpec
from ..api.states import Availability, NodeState, TaskState
from ..checks.verdict import seconds
from ..history import Downtime, History
from ..history.nodes import Node
from ..history.services import Service
from ..history.tasks import Task
from ..history.traffic import service_of
from ..history.writers import TwoWriters, two_writers
from ..scenario.words import count_of
from ..trace.events import TaskChanged
from . import tables
from .columns import WIDTH, Line, with_remarks, wrap
from .end_states import end_states
from .images import mixed
from .outages import parts, why_still
from .phrases import both, comma

#: Services that are told of one by one.
MAX_SHORT = 12
#: Tasks whose data is told of.
MAX_DATA = 6
#: Rows of `docker service ps`; nodes that `docker node ls` shows all of; rows of all tables of tasks together.
MAX_TASKS, MAX_NODES, MAX_ROWS = 20, 12, 30

# ---- services that fell short -------------------------------------------------------------------------------


def services(history: History, specs: Mapping[str, ServiceSpec] | None = None) -> list[Line]:
    """How long each service was down or degraded, and of what that time consists; the others in one line."""
    short = {name: downtime for name, downtime in history.downtime.items() if downtime.outages}
    others = [s.name for s in history.services.by_name.values() if s.event is not None and s.name not in short]
    at_end = end_states(history)
    uncounted = [name for name in others if history.outages[name]]
    well = [name for name in others if not history.outages[name] and name not in at_end]
    shown = sorted(short, key=lambda name: -short[name].longest)[:MAX_SHORT]
    rows = [_short_row(history, name, downtime) for name, downtime in short.items() if name in shown]
    heads = [("", "", "", *["longest"] * 3, ""), ("service", "desired", "lowest", "down", "degraded", "recovery", "")]
    out = with_remarks([*heads, *rows]) if rows else []
    if len(short) > len(shown):
        low, high = (seconds(pick(short[name].longest for name in short if name not in shown)) for pick in (min, max))
        out.append(f"and {count_of(len(short) - len(shown), 'more service')}, recovered after {low} to {high}")
    if uncounted:
        names = comma(uncounted, MAX_DATA)
        out += wrap(f"under-replicated only during the first start or after exiting with code 0: {names}", WIDTH)
    for name in list(at_end)[:MAX_SHORT]:
        out += wrap(f"{name} at the end: {at_end[name]}", WIDTH, then="    ")
    if len(at_end) > MAX_SHORT:
        out.append(f"and {count_of(len(at_end) - MAX_SHORT, 'more service')} in such a state")
    if history.why_not_measured and (well or not history.services.by_name) and not history.only_raft:
        who = f" for {comma(well, MAX_DATA)}" if well else ""
        out += wrap(f"outages not measured{who}: {history.why_not_measured}", WIDTH, then="    ")
    elif well:
        named = f": {', '.join(well)}" if short and len(well) <= 3 else ""
        out.append(f"{count_of(len(well), 'service')} unaffected{named}")
    return [Line(text) for text in [*out, *_data(history, specs or {})]]


def writers_said(overlap: TwoWriters) -> str:
    """`the old and the new db.1 on w1 for 3.1 s (volume data)`."""
    older, newer = overlap.names
    who = f"the old and the new {newer}" if older == newer else f"{older} and {newer}"
    return f"{who} on {both(list(dict.fromkeys(overlap.nodes)))} for {seconds(overlap.length)} ({overlap.source})"


def left_behind(history: History) -> list[str]:
    """`db.1 on w1 (volume data)`: what tasks that moved would need."""
    return list(dict.fromkeys(f"{one.name} on {one.old} ({both(one.sources)})" for one in history.data.left))


def _data(history: History, specs: Mapping[str, ServiceSpec]) -> list[str]:
    """`data left behind: db.1 on w1 (volume data)`: it has to be fetched there. What has not moved yet may do so."""
    moved = {one.name for one in history.data.left}
    there: dict[tuple[str, str], list[str]] = {}
    for (name, source), node in history.data.places.items():
        if name not in moved and history.services.by_name[service_of(name)].mode == "replicated":
            there.setdefault((name, node), []).append(source)
    only = [f"{name} on {node} ({both(sources)})" for (name, node), sources in there.items()]
    said = {
        "data left behind": left_behind(history),
        "two writers on one volume": [writers_said(overlap) for overlap in two_writers(history, specs)],
        "data on one node only": only,
        "different versions of one image": mixed(history),
    }
    return [
        line
        for text, found in said.items()
        if found
        for line in wrap(f"{text}: {comma(found, MAX_DATA)}", WIDTH, then="    ")
    ]


def _short_row(history: History, name: str, downtime: Downtime) -> tuple[str, ...]:
    """Its cells, and last what the longest outage consisted of, how many there were, and why the last is not over."""
    found = downtime.outages
    longest, worst, last = max(found, key=lambda o: o.length), min(found, key=lambda o: o.lowest), found[-1]
    consists = rounded(parts(history, longest), longest.length) if longest.is_over else []
    total = seconds(downtime.total_down + downtime.total_degraded)
    times = f"{len(found)} outages, {total} in total" if len(found) > 1 else ""
    why = "" if last.is_over else why_still(history, history.services.by_name[name])
    still = "at the end: " * longest.is_over + why if why else ""
    return (
        name,
        str(worst.wanted),
        str(worst.lowest),
        seconds(downtime.down) if downtime.down else "-",
        seconds(downtime.degraded) if downtime.degraded else "-",
        seconds(longest.length) if last.is_over else "never",
        "; ".join(filter(None, (", ".join(f"{tenths} {part}" for part, tenths in consists), times, still))),
    )


def rounded(parts: list[tuple[str, int]], total: int) -> list[tuple[str, str]]:
    """Each part in tenths of a second, so that they add up to the total as it is printed; the smallest are left out."""
    whole = round(total / 1e5)
    shares = {name: us // 100_000 for name, us in parts}
    by_rest = sorted(parts, key=lambda part: -(part[1] % 100_000))
    for name, _ in by_rest[: max(0, whole - sum(shares.values()))]:
        shares[name] += 1
    return [(name, f"{tenths / 10:.1f}") for name, tenths in shares.items() if tenths]


# ---- docker's tables at the end -----------------------------------------------------------------------------


def docker(history: History) -> list[Line]:
    """`docker node ls`, and `docker service ps` of services that were disturbed or are not as wanted."""
    if all(node.event is None for node in history.nodes.by_name.values()):
        return []  # `only: raft`: there is no swarm
    out = ["$ docker node ls"]
    said = tables.refusal(history)
    if said:
        out += [*wrap(said, WIDTH), "last state in the store:"]
    out += _node_table(history)
    rows, left = 0, []
    for service in _most_disturbed(history):
        table = _task_table(history, service)
        if table and rows + len(table) > MAX_ROWS and rows:
            left.append(service.name)
        elif table:
            rows += len(table)
            out += ["", f"$ docker service ps {service.name}", *table]
    if left:
        out += ["", f"and {count_of(len(left), 'more service')} with task changes: {comma(left, 8)}"]
    return [Line(text) for text in out]


def _most_disturbed(history: History) -> list[Service]:
    """Services in the store, those that are not as wanted first."""
    kept = [s for s in history.services.by_name.values() if s.event is not None and not s.removed]
    return sorted(kept, key=lambda s: s.serving.now == s.wanted.now)


def _node_table(history: History) -> list[str]:
    nodes = [n for n in history.nodes.by_name.values() if n.event is not None]
    shown = nodes
    if len(nodes) > MAX_NODES:
        shown = [n for n in nodes if n.is_manager or _is_odd(n) or len(n.on.values) > 1 or len(n.state.values) > 1]
        shown = shown[:MAX_TASKS]
    rest = [n for n in nodes if n not in shown]
    out = tables.columns(tables.NODE_COLUMNS, tables.node_rows(history, shown), WIDTH)
    if rest:
        odd = sum(_is_odd(n) for n in rest)
        said = f"{odd} not Ready and Active" if odd else "Ready and Active"
        out.append(f"and {count_of(len(rest), 'more node')}, {said}")
    return out


def _is_odd(node: Node) -> bool:
    assert node.event is not None, f"{node.name} is not in the store"
    return node.event.state is not NodeState.READY or node.event.availability is not Availability.ACTIVE


def _task_table(history: History, service: Service) -> list[str]:
    """Slots with news, their history with them; the others are counted. Nothing where there is no news."""
    tasks = tables.tasks_of(history, service.name)
    often = Counter(life.last.name for life in tasks)
    slots = {name for name, n in often.items() if n > 1} | {t.last.name for t in tasks if _is_news(t, history)}
    shown = [life for life in tasks if life.last.name in slots][:MAX_TASKS]
    if not shown:
        return []
    out = tables.columns(tables.TASK_COLUMNS, tables.task_rows(history, shown), WIDTH)
    states = Counter(life.last.now.name.capitalize() for life in tasks if life not in shown)
    if states:
        counts = ", ".join(f"{n} {state}" for state, n in states.items())
        said = counts if len(states) > 1 else f"all {next(iter(states))}"
        out.append(f"and {count_of(states.total(), 'more task')}, {said}")
    return [*out, *_untrue(history, shown)]


def _is_news(life: Task, history: History) -> bool:
    """Is it not as wanted, or not as the store says?"""
    e = life.last
    finished = e.now is TaskState.COMPLETE and e.iteration is not None
    return not (finished or e.now is e.desired) or bool(e.error) or _is_untrue(e, history)


def _is_untrue(e: TaskChanged, history: History) -> bool:
    return e.now is TaskState.RUNNING and e.task not in history.tasks.containers


def _untrue(history: History, shown: list[Task]) -> list[str]:
    """Tasks that run by the store alone: what docker cannot know."""
    names = [f"{life.last.name} on {life.last.node}" for life in shown if _is_untrue(life.last, history)]
    return (
        wrap(f"listed as Running, but the container has exited: {comma(names, 4)}", WIDTH, then="  ") if names else []
    )
