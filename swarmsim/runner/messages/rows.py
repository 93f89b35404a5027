"""Makes one page of the sequence diagram of Raft or gossip, as plain data."""

from collections import Counter
from collections.abc import Callable
from typing import Protocol

from swarmsim.analysis.checks.result import RunResult
from swarmsim.analysis.history import History
from swarmsim.analysis.history.nodes import NodeHistory
from swarmsim.analysis.plots.sequence_rows import (
    MAX_HEIGHT,
    MAX_ROWS,
    Arrow,
    Diagram,
    End,
    Note,
    Phase,
    Row,
    Tone,
    stack,
)
from swarmsim.api.values import Micros
from swarmsim.text import count_of, format_length, format_timestamp, join_commas
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Trace
from swarmsim.world.cluster import Cluster
from .gossip_log import GossipLog
from .labels import fault_label
from .log import MARGIN, MAX_LINES, Finished, MessageLog
from .message import Kind, Message, Outcome
from .raft_log import RaftLog

#: Time is not to scale, so the label of a message that takes longer than this says so.
LONG_DELAY: Micros = 200_000
_TONES: dict[Kind, Tone] = {Kind.CONSENT: "good", Kind.REFUSAL: "bad", Kind.HEARTBEAT: "off", Kind.REPLY: "off"}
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
    violations = sorted({broken for verdict in result.verdicts for broken in verdict.broken if broken.seq})
    for broken in violations:
        event = result.trace[broken.seq].event
        names = log.violations.setdefault((broken.at, type(event), getattr(event, "node", "")), [])
        names += [broken.property] if broken.property not in names else []
    if not observe(result, log):
        return Diagram(title, [], [], "The messages are not known, because this run cannot be repeated exactly.")
    nodes = [node for node in result.cluster.hosts if node in log.nodes]
    lines = _busiest(nodes, _rows(log, nodes)[:MAX_ROWS])
    rows, next_start = _first_page(_rows(log, lines), start)
    rows, excess = rows[:MAX_ROWS], len(rows) - MAX_ROWS  # a single moment can have too many
    if next_start is None and log.end < end:
        next_start = log.end + 1
    last = log.end if next_start is None else next_start - 1
    rows = [_until(last, row) for row in rows]
    caption = _caption(result, log, rows, last, len(nodes) - len(lines))
    caption += f" {count_of(excess, 'more row')} of this moment did not fit." if excess > 0 else ""
    marked = {row.time for row in rows if row.tone == "violation"}
    if first := next((broken for broken in violations if broken.at in marked), None):
        caption = f"Violation: {first.text.removesuffix('.')}. {caption}"
    phases = {node: _phases(result.history, node, start, last, protocol == "raft") for node in lines}
    return Diagram(title, lines, rows, caption, next_start, phases)


def observe(result: RepeatableRun, log: MessageLog) -> bool:
    """Repeat the run for as long as the log needs it. Return whether the repetition was the same that far."""
    try:
        return result.repeat_observed(log.attach, gossip=log.machine == "gossip")
    except Finished as finished:
        return _outline(finished.trace, log.end + MARGIN) == _outline(result.trace, log.end + MARGIN)


def _outline(trace: Trace, end: Micros) -> list[tuple[Micros, type]]:
    """Return the time and type of the events in the digest. Their details may be amended after `end`."""
    return [(r.at, type(r.event)) for r in trace.events if r.at <= end and type(r.event) not in ev.UNHASHED_EVENTS]


def _rows(log: MessageLog, lines: list[str]) -> list[Row]:
    """Return the rows of the period that concern these lines. First come the earlier messages that arrive in it."""
    shown, rows = set(lines), list[Row]()
    outcomes: dict[Message, dict[str, tuple[int, Outcome]]] = {}
    for order, item in enumerate(log.items):
        if isinstance(item, Outcome):
            outcomes.setdefault(item.message, {})[item.target] = order, item
    for order, item in enumerate(log.items):
        if isinstance(item, Message) and item.time <= log.end:
            is_news_to_others = item.learners and not (item.learners & shown or item.matters or item.content.probe)
            if item.is_shown and item.source in shown and not is_news_to_others:
                rows += _arrows(item, order, outcomes.get(item, {}), shown, log)
        elif isinstance(item, Note) and item.line in shown and log.start <= item.time <= log.end:
            source = log.news_sources.get((item.time, item.line), item.line)
            rows.append(item._replace(label=item.label + ("" if source in shown else f" (from {source})"), order=order))
    earlier = sum(row.time < log.start for row in rows)
    return rows[max(0, earlier - MAX_ROWS // 2) :]  # the page must have room to get further


def _arrows(
    message: Message, order: int, outcomes: dict[str, tuple[int, Outcome]], shown: set[str], log: MessageLog
) -> list[Arrow]:
    """Return the message's arrow, if it has one."""
    label, kind = message.content.label, message.content.kind
    if news := [text for text in message.taught if text]:
        label += f": {join_commas(news, 2)}"
    if message.delay > LONG_DELAY:
        label += f" (takes {format_length(message.delay)})"
    targets = tuple(node for node in message.targets if node in shown)
    ends = {node: End(outcome.time, place) for node, (place, outcome) in outcomes.items() if node in shown}
    lost = tuple(node for node in targets if node in outcomes and not outcomes[node][1].is_delivered)
    if message.time < log.start:
        targets = tuple(node for node, end in ends.items() if log.start <= end.time <= log.end and node not in lost)
        label, lost, ends = f"earlier: {label}", (), {node: ends[node] for node in targets}
    is_answer = kind in (Kind.CONSENT, Kind.REFUSAL, Kind.REPLY)
    arrow = Arrow(message.time, message.source, targets, label, lost, is_answer, _TONES.get(kind, "plain"), order, ends)
    return [arrow] if targets else []


def _until(last: Micros, row: Row) -> Row:
    """Remove the ends that come after the page."""
    if isinstance(row, Note) or row.ends is None:
        return row
    ends = {node: end for node, end in row.ends.items() if end.time <= last}
    return row._replace(ends=ends, lost=tuple(node for node in row.lost if node in ends))


def _busiest(nodes: list[str], rows: list[Row]) -> list[str]:
    parts = Counter(n for row in rows for n in ([row.line] if isinstance(row, Note) else [row.source, *row.targets]))
    chosen = sorted(nodes, key=lambda node: -parts[node])[:MAX_LINES]
    return [node for node in nodes if node in chosen]


def _first_page(rows: list[Row], start: Micros) -> tuple[list[Row], Micros | None]:
    """Return the rows that fit, and the start of the next page. A page ends between two moments."""
    count = min(len(rows), MAX_ROWS)
    while stack(rows[:count])[2] > MAX_HEIGHT:
        count -= 1
    if count == len(rows):
        return rows, None
    first_moment = next((row.time for row in rows if row.time >= start), start)
    page = [row for row in rows if row.time < rows[count].time or row.time <= first_moment]
    if len(page) == len(rows):
        return rows, None
    following = rows[len(page)].time
    rounded = following - following % 1_000
    return page, rounded if rounded > page[-1].time else following


def _phases(history: History, name: str, start: Micros, end: Micros, has_roles: bool) -> list[Phase]:
    """Return a node's state just before `start`, and each change of it until `end`."""
    node, partitions = history.nodes.by_name.get(name, NodeHistory(name)), history.reachability.partitions
    changes = {*node.on.times, *node.role.times, *node.term.times, *(at for at, _ in partitions.changes)}
    phases: list[Phase] = []
    for at in [max(0, start - 1), *sorted(at for at in changes if start <= at <= end)]:
        role, term = (node.role.at(at).value or "not a member", node.term.at(at)) if has_roles else ("", 0)
        if role == "candidate" and start == 0 and not phases:  # it campaigns at 0 s, which the first rows show
            role, term = "follower", term - 1
        phases.append(Phase(at, role if node.on.at(at) else "off", term, name in partitions.at(at).cut_off))
    return phases


def _caption(result: RepeatableRun, log: MessageLog, rows: list[Row], end: Micros, hidden_nodes: int) -> str:
    faults = [
        f"{join_commas(action.nodes)}: {fault_label(action.event)}"
        for action in result.history.entries.actions
        if isinstance(action.event, ev.FaultStarted) and not (action.event.off or action.event.at_once)
        if action.at < log.start and (action.ended_at is None or action.ended_at > log.start)
    ]
    texts = [f"In effect at the start: {join_commas(faults, 2)}."] if faults else []
    arrows = [row for row in rows if isinstance(row, Arrow)]
    if arrows:
        texts.append("Time is not to scale.")
    if any(arrow.lost for arrow in arrows):
        texts.append("A cross: not delivered.")
    if any(len(arrow.ends or ()) < len(arrow.targets) for arrow in arrows):
        texts.append("No arrowhead: still on its way.")
    if log.sent_count:
        texts.append(LEFT_OUT[log.machine])
    messages = (item for item in log.items if isinstance(item, Message) and log.start <= item.time <= end)
    if not arrows:
        until = format_timestamp(end, " s")
        texts.insert(0, f"{'Only routine messages were' if log.sent_count else 'Nothing was'} sent until {until}.")
    if not (result.cluster.network.exact or result.cluster.network.lossy):
        texts.append("Messages in idle time are skipped." if arrows else SKIPPED)
    if any(message.content.is_planned and message.taught for message in messages):
        texts.append("Some rumours are drawn straight from their origin.")
    if hidden_nodes:
        texts.append(f"Not shown: {count_of(hidden_nodes, 'other node')}.")
    return " ".join(texts)
