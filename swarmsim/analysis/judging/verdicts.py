"""Derives the final verdicts of a run from the verdicts of its checks and from its `Judgement`."""

from __future__ import annotations

from dataclasses import replace

from ..checks import FAIL, PASS, UNKNOWN, Convergence, TimelineCheck, Verdict
from ..checks.outcome import EXPECTED, Outcome
from ..checks.problems import first_reasons
from ..checks.verdict import Broken
from ..invariants.result import FinishedRun
from .collect import STOPPED_EARLY
from .explain import is_excused

INVARIANTS, STRICT = "invariants", "strict"


def final_verdicts(result: FinishedRun, strict: bool = False) -> list[Verdict]:
    """Return the verdicts that decide whether the run passes.

    These are the standard verdicts that are not excused. With `checks: invariants`, one verdict for all invariants
    replaces *timeline* and *convergence*. `strict` adds a FAIL for a limitation, or for a run that was not judged.
    """
    scenario = result.scenario
    verdicts = list(result.standard_verdicts)
    if scenario.by_invariants:
        verdicts = [verdict for verdict in verdicts if verdict.name not in (TimelineCheck.name, Convergence.name)]
    if scenario.by_invariants or scenario.components or strict:
        verdicts += _invariants_verdict(result, verdicts)
    if strict and result.judgement.outcome.fails_if_strict:
        judgement = result.judgement
        problem = replace(judgement.findings[0].problem, kind=judgement.name, variant="")
        verdicts.append(Verdict(STRICT, FAIL, judgement.summary, at=result.ended_at, violations=(problem,)))
    return [verdict for verdict in verdicts if not is_excused(verdict, result)]


def _invariants_verdict(result: FinishedRun, others: list[Verdict]) -> list[Verdict]:
    """Return a verdict for the violations that no other verdict reports, or nothing if none is needed."""
    findings = result.judgement.findings
    reported = {(problem.kind, problem.at) for verdict in others for problem in verdict.violations}
    violations = [f.problem for f in findings if f.outcome is Outcome.VIOLATION and f.name != EXPECTED]
    unreported = tuple(problem for problem in violations if (problem.kind, problem.at) not in reported)
    if unreported:
        first = unreported[0]
        details = tuple(first_reasons(unreported)[1:])
        broken = (Broken(first.at, first.cause, INVARIANTS, first.message),) if first.cause else ()
        at = result.ended_at
        return [Verdict(INVARIANTS, FAIL, first.text, details=details, broken=broken, at=at, violations=unreported)]
    if skipped := [finding.problem.text for finding in findings if finding.name == STOPPED_EARLY]:
        return [Verdict(INVARIANTS, UNKNOWN, skipped[0], details=tuple(skipped[1:]))]
    if result.scenario.by_invariants:
        all_passed = all(verdict.passed for verdict in others)
        return [Verdict(INVARIANTS, PASS, "no invariant was violated" if all_passed else "no other violation")]
    return []
