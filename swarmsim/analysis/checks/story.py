"""Decides what the figure of a run shows: which panels and services, and where its time axis breaks.

A panel appears if it changes after the deploy, or if it has data and a row is about it. The *deploy* lasts until
`steady` or the first timeline entry. If nothing changes after it, the deploy is the story.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from swarmsim.api.states import NodeState
from swarmsim.api.values import Micros
from swarmsim.trace import events as ev
from ..history import History, View
from ..history.beliefs import read_beliefs
from ..history.elections import failed_pre_votes
from .rows import VerdictRow

MANAGERS, LOGS, SERVICES, NODES, GOSSIP = "managers", "logs", "services", "nodes", "gossip"
#: The panel for each property of a node that is not in the panel of the nodes.
_PANELS = dict.fromkeys(("role", "term", "reachability"), MANAGERS) | {"gossip": GOSSIP}
_PANELS |= dict.fromkeys(("caught_up", "log", "committed"), LOGS)
#: The share of the time axis that lies after its break.
TAIL = 0.12


class Story(NamedTuple):
    panels: set[str]
    services: list[str]
    #: The time at which the axis breaks. It equals `end` if there is no break.
    cut: Micros
    end: Micros

    def share(self, at: Micros) -> float:
        """Return the position of a time on the axis, from 0 to 1."""
        if self.cut == self.end:
            return min(at, self.end) / self.end
        if at <= self.cut:
            return (1 - TAIL) * at / self.cut
        return 1 - TAIL + TAIL * (min(at, self.end) - self.cut) / (self.end - self.cut)


def find_story(history: History, rows: Sequence[VerdictRow], end: Micros) -> Story:
    by_service = {name: list(_service_changes(history, name)) for name in history.services.by_name}
    changes = {
        MANAGERS: list(_manager_changes(history)),
        LOGS: _log_changes(history),
        SERVICES: [at for times in by_service.values() for at in times],
        NODES: [] if history.is_raft_only else list(_node_changes(history)),
        GOSSIP: _gossip_changes(history),
    }
    deployed = min([history.entries.steady_at or 0, *(action.at - 1 for action in history.entries.actions[:1])])
    if not any(deployed < at <= end for times in changes.values() for at in times):
        deployed = 0

    def has_changed(times: list[Micros]) -> bool:
        return any(max(0, deployed) < at <= end for at in times)

    asked = {_panel_of(row) for row in rows if row.subject not in ("", "event")}
    panels = {panel for panel, times in changes.items() if has_changed(times) or (times and panel in asked)}
    named = {name for row in rows if row.subject in ("service", "event", "") for name in row.names}
    services = [name for name, times in by_service.items() if has_changed(times) or name in named]
    services += [name for name in by_service if name not in services and not history.downtime[name].recovered]
    if SERVICES in asked:
        services = services or list(by_service)
    panels = panels | {SERVICES} if services else panels - {SERVICES}
    if panels <= {LOGS}:
        panels.add(MANAGERS)

    times = [at for panel in panels - {LOGS} for at in changes[panel]]  # the logs are not on the time axis
    times += _other_changes(history, rows, NODES in panels)
    last = max((at for at in times if at < end), default=0)
    has_break = 0 < last < 2 / 3 * end and end not in times
    return Story(panels, services, last + last // 5 if has_break else end, end)


def _panel_of(row: VerdictRow) -> str:
    if row.subject == "node":
        return _PANELS.get(row.property, NODES)
    return SERVICES if row.subject == "service" else MANAGERS


def _manager_changes(history: History) -> Iterator[Micros]:
    for node in history.nodes.by_name.values():
        if any(node.role.values):
            yield from (*node.role.times, *node.term.times, *node.on.times)
    yield from (recorded.at for recorded in failed_pre_votes(history.trace))


def _log_changes(history: History) -> list[Micros]:
    """A swarm's logs change all the time, so they count only if the run asks about them or has lost a write."""
    if not (history.is_raft_only or history.asks_about("caught_up") or _has_lost_write(history)):
        return []
    spans = [span for log in history.logs.logs.values() for span in log.spans]
    times = [at for span in spans for at in (span.start, span.applied, span.until) if at and at < history.end]
    return times if history.logs.lowest_index is not None else []


def _has_lost_write(history: History) -> bool:
    """Return whether a manager stored an entry, and another entry was committed at its index."""
    if not any(history.trace.of(ev.BecameLeader)):
        return False
    terms = {entry.index: entry.term for entry in history.logs.committed}
    spans = (span for log in history.logs.logs.values() for span in log.spans if span.term and not span.snapshot)
    return any(terms.get(span.first, span.term) != span.term for span in spans)


def _service_changes(history: History, name: str) -> Iterator[Micros]:
    service, counts = history.services.by_name[name], history.replicas.of(name).counts
    for steps in (service.serving, service.desired, service.update, *map(counts.get, View)):
        yield from steps.times if steps else ()
    for client in history.clients:
        if client.event.service == name:
            yield from (at for period in client.lost for at in period if at < history.end)


def _node_changes(history: History) -> Iterator[Micros]:
    """Leave out that the nodes are UNKNOWN after each election, until they have registered again."""
    for tasks in history.tasks_by_node.values():
        yield from (*tasks.counts.times[1:], *tasks.failed, *tasks.completed)
    for node in history.nodes.by_name.values():
        is_in_other_panel = any(node.role.values) and not history.tasks_by_node
        yield from (*node.availability.times[1:], *([] if is_in_other_panel else node.on.times[1:]))
        for at, before, state in zip(node.state.times[1:], node.state.values, node.state.values[1:], strict=False):
            if state is NodeState.DOWN or (state is NodeState.READY and before is NodeState.DOWN):
                yield at


def _gossip_changes(history: History) -> list[Micros]:
    if not history.asks_about("gossip"):
        return []
    return [tally.recorded.at for tallies in history.derived(read_beliefs).values() for tally in tallies]


def _other_changes(history: History, rows: Sequence[VerdictRow], has_nodes: bool) -> Iterator[Micros]:
    """Yield the times at which an entry, a client, a row or a node's status changes."""
    yield from (action.at for action in history.entries.actions)
    marked = ev.SteadyReached, ev.EntryNotFired, ev.MomentReached, ev.ComponentCommand, ev.ClientStarted
    yield from (recorded.at for recorded in history.trace.of(*marked))
    ends = [action.ended_at for action in history.entries.actions if type(action.event) is not ev.StepSent]
    ends += [client.until for client in history.clients]
    for row in rows:  # nothing changes where a gap is only cut off by the judged period
        ends += {at for gap in row.gaps for at in (gap.since, gap.until)}.difference(*row.judged)
    yield from (at for at in ends if at is not None and at < history.end)
    if has_nodes:
        yield from (node.state.times[-1] for node in history.nodes.by_name.values())
