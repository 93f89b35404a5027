"""Explains a time without a leader in whole sentences: its faults, and whether the managers had a quorum."""

from collections.abc import Iterator, Sequence
from itertools import islice

from swarmsim.analysis.history import History
from swarmsim.analysis.history.leaderless import faults_behind, working_managers
from swarmsim.analysis.history.members import quorum_size
from swarmsim.analysis.history.nodes import RaftRole
from swarmsim.analysis.history.step_function import FOREVER, Period, period_at
from swarmsim.api.values import Micros
from swarmsim.text import capitalize_first, format_length, format_seconds, join_and, natural_key
from swarmsim.trace.events import ConnectionDelayed, NodeLeft, NodeStopped
from .cause_texts import describe_entries

#: The time from the return of a quorum to a leader is mentioned if it is longer than this.
SLOW_ELECTION: Micros = 15_000_000


def explain_leaderless(history: History, period: Period, failed_at: Micros = FOREVER) -> list[str]:
    """Explain one of the periods in which no leader could commit."""
    length = min(period.until, history.end) - period.since
    time = f"From {format_seconds(period.since)}, the swarm had no working leader for {format_length(length)}"
    faults = faults_behind(history, [period])
    first = [fault for fault in faults if fault.at <= max(failed_at, period.since)]
    cause = f", {'' if first == faults else 'at first '}because of {describe_entries(first)}" if first else ""
    return [f"{time}{cause}.", f"{capitalize_first('; '.join(islice(explain_quorum(history, [period]), 2)))}."]


def explain_quorum(history: History, periods: Sequence[Period]) -> Iterator[str]:
    """Yield clauses on whether there were enough managers for a leader, in periods in which none could commit."""
    spans = [span for period in periods for span in working_managers(history, period)]
    lacking = [span for span in spans if span.connected < quorum_size(span.members)]
    total, length = (sum(span.period.length for span in some) for some in (lacking, spans))
    if total <= length / 10:
        yield "the managers had a quorum, but had not elected a leader yet"
        return
    longest = max(lacking, key=lambda span: span.period.length)
    is_partial = total < 0.9 * length
    text = _describe_lack(longest.working, longest.members)
    if (same := sum(span.period.length for span in lacking if span.working == longest.working)) < 0.9 * total:
        text = f"there was no quorum (for {format_length(same)}, {text})"
    yield f"for {format_length(total)} of that time, {text}" if is_partial else text
    yield from _explain_inactive(history, longest.period.since)
    rest = period_at(history.without_leader, lacking[-1].period.until)
    rest = rest and Period(lacking[-1].period.until, rest.until)
    if rest and rest.length > SLOW_ELECTION and rest.until <= spans[-1].period.until:
        delays = history.trace.of(ConnectionDelayed)
        backs_off = any(r.at < rest.until and rest.since < r.at + r.event.wait for r in delays)
        step = "reconnecting and electing" if backs_off else "electing"
        yield f"when a quorum was back, {step} a leader took {format_length(rest.length)}"


def _describe_lack(working: int, members: int) -> str:
    if members == 1:
        return "the only manager was not working"
    if working >= quorum_size(members):
        return f"no manager could reach a majority of the {members}, so there was no quorum"
    if not working:
        return f"none of the {members} managers was working"
    return f"only {working} of {members} managers {'was' if working == 1 else 'were'} working, which is no quorum"


def _explain_inactive(history: History, at: Micros) -> Iterator[str]:
    """Say why members whose hosts are on do not act as managers."""
    nodes = history.nodes.by_name
    members = [name for name in history.reachability.membership.at(at).members if name in nodes]
    inactive = {name for name in members if nodes[name].on.at(at) and nodes[name].role.at(at) is RaftRole.NONE}
    # A manager stops a moment after its host has started.
    events = [r for r in history.trace.of(NodeStopped, NodeLeft) if r.event.node in inactive]
    last = {r.event.node: r.event for r in events if r.at <= at + SLOW_ELECTION}
    if left := sorted((name for name, event in last.items() if isinstance(event, NodeLeft)), key=natural_key):
        yield f"{join_and(left)} had left the swarm, but still counted for the quorum"
    if errors := [event for event in last.values() if isinstance(event, NodeStopped)]:
        yield f'{errors[0].node} says "{errors[0].why.partition(". ")[0]}"'
