"""Keeps a later entry from excusing what an earlier one was about to do (law 4 in docs/checks.md#laws).

A drained container takes time to stop, and a dead node takes time to be marked DOWN. If a related later entry begins
meanwhile, the run does not show what the earlier one would have done alone. So the run is repeated without that entry
and those after it. If the expectation then fails, its verdict is UNKNOWN instead of PASS.

Entries that begin before the condition is met are kept, because they may have been the cure.
"""

from collections.abc import Sequence

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.downtime import outage_periods
from swarmsim.analysis.history.uptime import LEADER
from .. import related
from ..verdict import FAIL, PASS, UNKNOWN, BoundExpectation
from .answer import Answer, Property
from .later_entries import LaterEntries
from .quantity import ConditionSpan, Quantity
from .recoveries import RecoveryPeriod, services_of, view_of


def confirmed(answer: Answer, judge: Property, e: BoundExpectation, history: History) -> Answer:
    """Return UNKNOWN if the expectation passes only because of the answer's `later_entries`, and else the answer."""
    if answer.state is not PASS:
        return answer
    for entry in answer.later_entries:
        alone = history.without_entries_from(entry.at)
        if alone is None:
            return answer._replace(seen=f"{answer.seen}; not checked: whether it passes only because {entry}")
        if judge.judge(e, alone, alone.end).state is FAIL:
            seen = f"{entry} before an earlier entry had its full effect, and hides the answer; move it to a later time"
            return Answer(UNKNOWN, seen, hidden_from=entry.at)
    return answer


def entries_hiding_span(
    e: BoundExpectation, q: Quantity, span: ConditionSpan, history: History
) -> tuple[related.Disturbance, ...]:
    """Return the first later entry that may have ended the span of a `within`, or stalled what would have ended it."""
    until = span.until or history.end
    for entry in related.beginnings(history, max(LaterEntries(e, history).since, span.since + 1), until):
        if span.until is None and not entry.disturbs.affects_nodes:
            continue  # it cannot stall any work, so the condition has really lasted
        if q.relation(history, entry, until) or related.to_node_state(q.node, history, entry, until):
            return (entry,)
    return ()


def entries_hiding_outages(
    e: BoundExpectation, covered: Sequence[RecoveryPeriod], history: History
) -> tuple[related.Disturbance, ...]:
    """For each service, return the later entry behind the first outage that the expectation leaves out.

    The leader always counts too, because its outage stalls the work that would take a replica.
    """
    if e.after is None:
        return ()
    later, entries = LaterEntries(e, history), []
    for name in [LEADER] if e.subject == "leader" else [LEADER, *services_of(e, history)]:
        view = view_of(e) if name != LEADER else View.AVAILABLE
        outages = outage_periods(history, name, view) if name != LEADER else history.without_leader
        since = max([later.since, *(recovery.until for recovery in covered if name in (LEADER, recovery.service))])
        first = next((outage for outage in outages if outage.since >= since), None)
        if first and (entry := later.behind_outage(name, first.since, view)) and entry.action.at >= since:
            entries.append(related.Disturbance(entry.action.at, entry.action))
    return tuple(entries)
