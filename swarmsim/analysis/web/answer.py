"""Writes the sentence that stands beside the verdict of a short run that passed.

Other reports already begin with their result: a long run with its uptime, a run that did not pass with its failures,
and a lab's run, which has no verdicts if it passed, with its heading.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from swarmsim.text import count_of, format_seconds, join_and
from ..checks.impact import describe_impact
from ..checks.outcome import Finding
from ..checks.verdict import Verdict
from ..history import History
from ..report.end_states import end_states
from ..report.unreachable import describe_unreachable, time_unreachable, unreachable_services
from .markup import with_units


def sentence_html(history: History, verdicts: Sequence[Verdict], findings: Sequence[Finding], data_loss: str) -> str:
    """State the expected violation, or else what happened to the services and the leader, and what is still wrong."""
    if not verdicts or not all(verdict.passed for verdict in verdicts):
        return ""
    clauses = [verdict.seen for verdict in verdicts if verdict.violates][:1]
    if not clauses:
        clauses = [_describe_replicas(history), _describe_leader(history), data_loss, *_other_facts(history, findings)]
    text = "; ".join(filter(None, clauses)).removesuffix(".")
    return f'<p id="sentence" class="outcome">{with_units(text)}.</p>'


def _describe_replicas(history: History) -> str:
    """State the impact, or else that there was none. Jobs have no outages."""
    if impact := describe_impact(history):
        return "; ".join(map(str, impact))
    if history.why_not_measured:
        return f"outages were not measured, because {history.why_not_measured}"
    names = [name for name, service in history.services.by_name.items() if not service.is_job]
    return f"{join_and(names, 3)} had no outage" if names and not describe_unreachable(history) else ""


def _other_facts(history: History, findings: Sequence[Finding]) -> Iterator[str]:
    """Yield what the number of replicas hides, with one example of each kind."""
    if names := unreachable_services(history):
        yield f"{names[0]} was {time_unreachable(history, names[0])}"
    elif names := list(describe_unreachable(history)):
        yield f"{names[0]} was partly unreachable"
    for job in [service for service in history.services.by_name.values() if service.is_job][:1]:
        yield f"the job {job.name} completed {count_of(job.completed.now, 'task')}"
    states = [f"{name} at the end: {state}" for name, state in end_states(history).items()]
    yield from (states or [finding.problem.text for finding in findings])[:1]


def _describe_leader(history: History) -> str:
    periods = history.without_leader
    if not periods:
        return "" if history.services.by_name else f"{history.nodes.leader.now} was the leader at the end"
    if periods[-1].until > history.end:
        return f"there was no working leader from {format_seconds(periods[-1].since)} until the end"
    total = format_seconds(sum(period.length for period in periods)) + (" in total" if len(periods) > 1 else "")
    return f"{history.nodes.leader.now} was the leader at the end, after {total} without a working leader"
