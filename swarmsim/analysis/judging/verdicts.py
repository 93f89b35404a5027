"""Derives the final verdicts of a run from the verdicts of its checks and from its `Judgement`."""

from collections.abc import Iterator
from dataclasses import replace

from ..checks import FAIL, PASS, UNKNOWN, Convergence, TimelineCheck, Verdict
from ..checks.convergence.problems import first_reasons
from ..checks.expectations.caveats import UNDECIDED, UNREACHABLE
from ..checks.outcome import EXPECTED, Outcome
from ..checks.verdict import INVARIANTS, PINS, STRICT, Broken
from ..checks.violation import Violation, violation
from ..invariants.interference import is_own_disturbance
from ..invariants.pins import is_excused_by_pin
from ..invariants.result import FinishedRun
from ..invariants.snapshot import RunSnapshot
from .collect import STOPPED_EARLY
from .explain import is_excused
from .harm import harm_verdicts


def final_verdicts(result: FinishedRun) -> list[Verdict]:
    """Return the verdicts that decide whether the run passes. *harm* and *strict* appear only if they do not pass."""
    verdicts = _checks_and_expectations(result)
    if result.further_judge is not None and all(v.passed or is_excused(v, result) for v in verdicts):
        verdicts += result.further_judge(result)
    verdicts += harm_verdicts(result, verdicts)
    verdicts = [verdict for verdict in verdicts if not is_excused(verdict, result)]
    if result.is_strict and (problems := tuple(_strict_problems(result, verdicts))):
        first, *others = (text for text, _ in problems)
        violations = tuple(problem for _, problem in problems if problem.kind != UNDECIDED)
        state = FAIL if violations else UNKNOWN
        verdicts.append(Verdict(STRICT, state, first, details=tuple(others), at=result.ended_at, violations=violations))
    return verdicts


def _checks_and_expectations(result: FinishedRun) -> list[Verdict]:
    """Return the standard verdicts. With `checks: invariants`, one for all invariants replaces two of them."""
    scenario = result.scenario
    verdicts = list(result.standard_verdicts)
    if scenario.by_invariants and not scenario.keeps_standard_checks:
        verdicts = [verdict for verdict in verdicts if verdict.name not in (TimelineCheck.name, Convergence.name)]
    elif scenario.by_invariants and scenario.components:
        verdicts = [_unless_only_moved(verdict, result) for verdict in verdicts]
    if scenario.by_invariants or scenario.components:
        verdicts += _invariants_verdict(result, verdicts)
    if result.has_crash_point:
        from .crash_point import with_caveats

        verdicts = with_caveats(verdicts, result)
    return verdicts


def _unless_only_moved(verdict: Verdict, result: FinishedRun) -> Verdict:
    """Pass *convergence* if it was late only for an orchestrator's own moves, whose limits the invariants check."""
    if verdict.name != Convergence.name or verdict.state is not FAIL or not verdict.violations:
        return verdict
    final = RunSnapshot(result)
    if not all(is_own_disturbance(problem, final) for problem in verdict.violations):
        return verdict
    return Verdict(verdict.name, PASS, "converged again after a component had moved tasks", always=True)


def pinned_verdicts(result: FinishedRun) -> list[Verdict]:
    """Return the failures that a pin does not excuse, or else the one verdict of a skipped run."""
    scenario = result.scenario
    failed = [v for v in _checks_and_expectations(result) if v.state is FAIL and not is_excused_by_pin(v, scenario)]
    return failed or [Verdict(PINS, UNKNOWN, f"skipped, because {result.why_skipped}", scenario.line(("pins",)))]


def unless_still_open(verdict: Verdict, result: FinishedRun) -> Verdict:
    """Return the verdict of a run that a violation ended early, but UNKNOWN for an expectation that was still open."""
    e = next((e for e in result.scenario.expect if (e.text, e.line) == (verdict.name, verdict.line)), None)
    if e is None or verdict.violates:
        return replace(verdict, is_cut_short=verdict.state is UNKNOWN)
    has_failed = verdict.certain_at is not None and verdict.certain_at < result.ended_at
    has_passed = verdict.passed and (e.until is not None or e.within is not None)
    if has_failed or has_passed:
        return verdict
    return Verdict(verdict.name, UNKNOWN, "a violation ended the run first", verdict.line, is_cut_short=True)


def _strict_problems(result: FinishedRun, verdicts: list[Verdict]) -> Iterator[tuple[str, Violation]]:
    judgement = result.judgement
    if judgement.outcome.is_caveat:
        yield judgement.summary, replace(judgement.findings[0].problem, kind=judgement.name, variant="")
    about_availability = {e.text for e in result.scenario.expect if e.property == "restored_within"}
    for verdict in (verdict for verdict in verdicts if verdict.caveat):
        reason = verdict.caveat
        if verdict.caveat_kind == UNREACHABLE and verdict.name in about_availability:
            reason = "clients got no answer for longer; `reachable_within` would fail"
        text = f"`{verdict.name}` passed, but {reason}"
        yield text, violation(verdict.caveat_kind, "{text}", text=text, at=result.ended_at)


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
