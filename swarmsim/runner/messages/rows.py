"""Makes one page of the sequence diagram of Raft or gossip, as plain data."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from typing import Protocol

from swarmsim.analysis.checks.result import RunResult
from swarmsim.analysis.history import History
from swarmsim.analysis.plots.sequence_rows import MAX_ROWS, Arrow, Diagram, Note, Row
from swarmsim.api.values import Micros
from swarmsim.text import count_of, format_length, format_timestamp, join_commas
from swarmsim.trace import events as ev
from swarmsim.world.cluster import Cluster
from .labels import fault_label
from .log import GossipLog, Message, MessageLog, RaftLog

MAX_LINES = 8
#: An arrow is level, so the label of a message that takes longer than this says so.
LONG_DELAY: Micros = 200_000
SKIPPED = "Messages in idle time are skipped, unless the scenario has `probes: exact`."
LEFT_OUT = {
    "raft": "Left out: heartbeats that change nothing, and repeats of a lost message.",
    "gossip": "Left out: probes that succeed or only confirm a suspicion, and gossip that is no news.",
}


class RepeatableRun(RunResult, Protocol):
    cluster: Cluster

    def repeat_observed(self, observe: Callable[[Cluster], None], gossip: bool = False) -> bool: ...


def protocol_diagram(result: RepeatableRun, protocol: str, start: Micros, end: Micros) -> Diagram:
    """Repeat the run, and return the first page of its messages from `start` to `end`, inclusive."""
    name = "Raft" if protocol == "raft" else "Gossip"
    title = f"{name} messages from {format_timestamp(start, ' s')}"
    if protocol == "gossip" and result.history.is_raft_only:
        return Diagram(title, [], [], "Nothing was sent: this cluster runs only Raft.")
    log = RaftLog(start, end) if protocol == "raft" else GossipLog(start, end)
    if not result.repeat_observed(log.attach, gossip=protocol == "gossip"):
        return Diagram(title, [], [], "The messages are not known, because this run cannot be repeated exactly.")
    nodes = [node for node in result.cluster.hosts if node in log.nodes]
    lines = _busiest(nodes, _rows(log, nodes)[:MAX_ROWS])
    rows, next_start = _first_page(_rows(log, lines))
    rows, excess = rows[:MAX_ROWS], len(rows) - MAX_ROWS  # a single moment can have too many
    if next_start is None and log.end < end:
        next_start = log.end + 1
    off, leader = _state_before(result.history, start)
    caption = _caption(result, log, rows, len(nodes) - len(lines))
    caption += f" {count_of(excess, 'more row')} of this moment did not fit." if excess > 0 else ""
    title += f", when {leader} is the leader" if leader and protocol == "raft" else ""
    return Diagram(title, lines, rows, caption, next_start, tuple(node for node in lines if node in off))


def _rows(log: MessageLog, lines: list[str]) -> list[Row]:
    """Return the rows of the period that concern these lines."""
    shown, rows = set(lines), list[Row]()
    for item in log.items:
        if not log.start <= item.time <= log.end:
            continue
        if isinstance(item, Message):
            is_news_to_others = item.learners and not (item.learners & shown or item.matters or item.probe)
            if item.is_shown and item.source in shown and not is_news_to_others:
                rows += _arrows(item, shown)
        elif item.line in shown:
            source = log.news_sources.get((item.time, item.line), item.line)
            rows.append(item if source in shown else item._replace(label=f"{item.label} (from {source})"))
    return rows


def _arrows(message: Message, shown: set[str]) -> list[Arrow]:
    """Return the message's arrow, if it has one. It lacks the targets that it is still on its way to at the end."""
    label = message.label
    if news := [text for text in message.taught if text]:
        label += f": {join_commas(news, 2)}"
    if message.delay > LONG_DELAY:
        label += f" (takes {format_length(message.delay)})"
    targets = tuple(node for node in message.targets if node in message.delivered and node in shown)
    lost = tuple(node for node in targets if not message.delivered[node])
    return [Arrow(message.time, message.source, targets, label, lost, message.is_answer)] if targets else []


def _busiest(nodes: list[str], rows: list[Row]) -> list[str]:
    parts = Counter(n for row in rows for n in ([row.line] if isinstance(row, Note) else [row.source, *row.targets]))
    chosen = sorted(nodes, key=lambda node: -parts[node])[:MAX_LINES]
    return [node for node in nodes if node in chosen]


def _first_page(rows: list[Row]) -> tuple[list[Row], Micros | None]:
    """Return the rows that fit, and the start of the next page. A page ends between two moments."""
    if len(rows) <= MAX_ROWS:
        return rows, None
    page = [row for row in rows if row.time < rows[MAX_ROWS].time] or [r for r in rows if r.time == rows[0].time]
    if len(page) == len(rows):
        return rows, None
    following = rows[len(page)].time
    rounded = following - following % 1_000
    return page, rounded if rounded > page[-1].time else following


def _state_before(history: History, start: Micros) -> tuple[set[str], str]:
    """Return the hosts that are off just before `start`, and the latest leader if it still leads."""
    off, leader = set(), getattr(history.ready, "leader", "")
    for recorded in history.trace.events:
        event = recorded.event
        if recorded.at >= start:
            break
        if isinstance(event, ev.HostCrashed):
            off.add(event.node)
        elif isinstance(event, ev.HostStarted):
            off.discard(event.node)
        elif isinstance(event, ev.BecameLeader):
            leader = event.node
        if isinstance(event, ev.HostCrashed | ev.SteppedDown) and event.node == leader:
            leader = ""
    return off, leader


def _caption(result: RepeatableRun, log: MessageLog, rows: list[Row], hidden_nodes: int) -> str:
    faults = [
        f"{join_commas(action.nodes)}: {fault_label(action.event)}"
        for action in result.history.entries.actions
        if isinstance(action.event, ev.FaultStarted) and not (action.event.off or action.event.at_once)
        if action.at < log.start and (action.ended_at is None or action.ended_at > log.start)
    ]
    texts = [f"In effect at the start: {join_commas(faults, 2)}."] if faults else []
    end = rows[-1].time if len(rows) >= MAX_ROWS else log.end
    arrows = [row for row in rows if isinstance(row, Arrow)]
    if any(arrow.lost for arrow in arrows):
        texts.append("A cross: not delivered.")
    if log.sent_count:
        texts.append(LEFT_OUT[log.machine])
    is_planned = (i.is_planned and i.taught for i in log.items if isinstance(i, Message) and log.start <= i.time <= end)
    if not arrows:
        until = format_timestamp(end, " s")
        texts.insert(0, f"{'Only routine messages were' if log.sent_count else 'Nothing was'} sent until {until}.")
    if not (result.cluster.network.exact or result.cluster.network.lossy):
        texts.append("Messages in idle time are skipped." if arrows else SKIPPED)
    if any(is_planned):
        texts.append("Some rumours are drawn straight from their origin.")
    if hidden_nodes:
        texts.append(f"Not shown: {count_of(hidden_nodes, 'other node')}.")
    return " ".join(texts)
