"""Explains a verdict that did not pass in whole sentences: what was expected, what happened instead, and why.

A verdict's `seen` states the observation on one line, for programs. Reports for people print the `Explanation`.
For a failed expectation, the two have the same words.

An explanation describes the first time that the condition broke, but the longest period for `uptime` and for a `lost`
limit above 0. Its "For 5.0 s" is a phase's share of the outage, which can be less than the time that the state lasted.
"""

import re
from collections.abc import Mapping, Sequence

from swarmsim.text import count_of, milliseconds
from ..history import History, View
from ..history.downtime import MIN_UPTIME
from .convergence.problems import shared_reasons
from .expectations.state_texts import explain_leader, explain_shortfall
from .timeline import TimelineCheck
from .verdict import (
    STRICT,
    UNKNOWN,
    Explanation,
    Verdict,
)
from .violation import Violation


def explain_all(verdicts: Sequence[Verdict], history: History) -> list[tuple[Verdict, Explanation]]:
    """Explain the verdicts that did not pass, FAIL before UNKNOWN. One refers to another that has its causes.

    The check *strict* comes last, because it also fails for each of the others that is UNKNOWN. A verdict
    that was cut short is left out, because the violation that ended the run explains it.
    """
    results: list[tuple[Verdict, Explanation]] = []
    by_service: dict[str, Verdict] = {}  # the first verdict that is about each service
    by_origin: dict[str, tuple[Verdict, Explanation]] = {}  # by their first cause
    unexplained = (verdict for verdict in verdicts if not verdict.passed and not verdict.is_cut_short)
    for verdict in sorted(unexplained, key=lambda v: (v.name == STRICT, v.state is UNKNOWN)):
        with milliseconds(history.is_raft_only):
            explanation = _explain(verdict, history, by_service)
        if explanation.causes:
            first, earlier = by_origin.setdefault(explanation.causes[0], (verdict, explanation))
            own = [cause for cause in explanation.causes if cause not in earlier.causes]
            if first is not verdict and (not own or len(explanation.causes) - len(own) > 1):
                points_to = first.name if verdict.always and not (own or explanation.facts) else ""
                explanation = explanation._replace(causes=(_refer_to(first), *own), points_to=points_to)
        results.append((verdict, explanation))
        for problem in () if explanation.points_to else verdict.violations:
            by_service.setdefault(problem.service, verdict)
    return results


def _refer_to(verdict: Verdict) -> str:
    return f"The cause is the same as for {f'line {verdict.line}' if verdict.line else f'`{verdict.name}`'}."


def _explain(verdict: Verdict, history: History, explained: Mapping[str, Verdict]) -> Explanation:
    """Explain one verdict. A check leaves out its problems with the services that other verdicts have `explained`."""
    if verdict.explanation is None and verdict.state is UNKNOWN:
        brief = f"`{verdict.name}` could not be decided"
        return Explanation(f"{brief}: {verdict.seen}", verdict.details, brief=brief)
    if verdict.explanation is not None and not verdict.always:
        return verdict.explanation
    new = [problem for problem in verdict.violations if not problem.service or problem.service not in explained]
    if verdict.explanation is None:
        headline, facts = f"{verdict.name}: {verdict.seen}", list(verdict.details)
        why = verdict.violations[0].facts.get("why") if verdict.violations else None
        brief = verdict.seen.removesuffix(f": {why}") if why else verdict.seen
    else:
        reasons = shared_reasons(new)
        headline, facts = ": ".join([verdict.explanation.headline, *reasons[:1]]), reasons[1:]
        brief = verdict.explanation.headline
        if reasons and verdict.state is not UNKNOWN:
            # What was seen, without its explanation or advice. Docker's errors have semicolons within parentheses.
            brief = re.split(r"; (?![^(]*\))", reasons[0], maxsplit=1)[0]
    if verdict.violations and not new:
        other = explained[verdict.violations[0].service]
        return Explanation(headline, (_refer_to(other),), points_to=other.name)
    shown = Explanation(headline, tuple(facts), tuple(_causes(verdict, new, history)), brief=brief).shortened()
    if more := len(facts) - len(shown.facts):
        return shown._replace(remarks=(f"`--all` lists {count_of(more, 'more problem')}.",))
    return shown


def _causes(verdict: Verdict, problems: Sequence[Violation], history: History) -> list[str]:
    """Explain the replicas or the leader that were missing when a check failed."""
    at = verdict.broken[0].at if verdict.broken else history.end
    service = next((problem.service for problem in problems if problem.service in history.services.by_name), "")
    causes = explain_shortfall(history, service, at, View.AVAILABLE) or explain_leader(history, at)
    if problems and not causes:
        # Look again, just before the first problem.
        if problems[0].at or verdict.name == TimelineCheck.name:
            at = problems[0].at
        # The managers learn of a recovery a moment after it.
        causes = explain_shortfall(history, service, at - MIN_UPTIME, View.AVAILABLE) or explain_leader(history, at - 1)
    return causes
