"""Derives the final verdicts of a run from the verdicts of its checks and from its `Judgement`."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise

from swarmsim.text import format_seconds
from ..checks import FAIL, PASS, UNKNOWN, Convergence, ScenarioBinding, TimelineCheck, Verdict
from ..checks.consent import LastState, services_accepted
from ..checks.convergence.problems import first_reasons
from ..checks.expectations.cause_texts import because_of
from ..checks.expectations.caveats import UNDECIDED, UNREACHABLE
from ..checks.outcome import EXPECTED, Outcome
from ..checks.verdict import INVARIANTS, PINS, STRICT, Broken
from ..checks.violation import Violation, violation
from ..checks.warnings import MISSED, NORMAL_IF_GENERATED
from ..history import History, View
from ..history.endings import Ending, work_at_end
from ..history.entries import TimelineAction
from ..history.missing import describe_missing
from ..history.outage_causes import entry_of_loss
from ..history.replicas import Loss
from ..invariants.interference import is_own_disturbance
from ..invariants.pins import is_excused_by_pin
from ..invariants.result import FinishedRun
from ..invariants.snapshot import RunSnapshot
from .collect import STOPPED_EARLY
from .explain import is_excused

LEFT_DOWN = "service-left-down"


def final_verdicts(result: FinishedRun, strict: bool = False) -> list[Verdict]:
    """Return the verdicts that decide whether the run passes.

    These are the standard verdicts that are not excused. With `checks: invariants`, one verdict for all invariants
    replaces *timeline* and *convergence*. `strict` adds a FAIL for what otherwise only gets a warning.
    """
    scenario = result.scenario
    verdicts = list(result.standard_verdicts)
    if scenario.by_invariants and not scenario.keeps_standard_checks:
        verdicts = [verdict for verdict in verdicts if verdict.name not in (TimelineCheck.name, Convergence.name)]
    elif scenario.by_invariants and scenario.components:
        verdicts = [_unless_only_moved(verdict, result) for verdict in verdicts]
    if scenario.by_invariants or scenario.components or strict:
        verdicts += _invariants_verdict(result, verdicts)
    if result.has_crash_point:
        from .crash_point import with_caveats

        verdicts = with_caveats(verdicts, result)
    if strict and (problems := tuple(_strict_problems(result, verdicts))):
        first, *others = (text for text, _ in problems)
        violations = tuple(problem for _, problem in problems if problem.kind != UNDECIDED)
        state = FAIL if violations else UNKNOWN
        verdicts.append(Verdict(STRICT, state, first, details=tuple(others), at=result.ended_at, violations=violations))
    return [verdict for verdict in verdicts if not is_excused(verdict, result)]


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
    failed = [v for v in final_verdicts(result) if v.state is FAIL and not is_excused_by_pin(v, scenario)]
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
    if judgement.outcome.fails_if_strict:
        yield judgement.summary, replace(judgement.findings[0].problem, kind=judgement.name, variant="")
    # Invariants allow a service that cannot be satisfied, because generated scenarios have many.
    if not result.scenario.by_invariants:
        yield from ((problem.text, problem) for problem in _services_left_down(result))
    about_availability = {e.text for e in result.scenario.expect if e.property == "restored_within"}
    judged = verdicts if result.has_crash_point else result.standard_verdicts
    for verdict in (verdict for verdict in judged if verdict.caveat):
        reason = verdict.caveat
        if verdict.caveat_kind == UNREACHABLE and verdict.name in about_availability:
            reason = "clients got no answer for longer; `reachable_within` would fail"
        text = f"`{verdict.name}` passed, but {reason}"
        yield text, violation(verdict.caveat_kind, "{text}", text=text, at=result.ended_at)
    for warning in result.input_warnings:
        if warning.kind in MISSED and not (warning.kind in NORMAL_IF_GENERATED and result.scenario.by_invariants):
            yield warning.text, violation("experiment-missed", "{text}", text=warning.text, at=result.ended_at)


def _services_left_down(result: FinishedRun) -> Iterator[Violation]:
    """Yield the services that a fault or command left without any replica, unless the scenario allows that."""
    history = result.history
    allowed = services_accepted(history, ScenarioBinding(result.scenario, history).expectations(), LastState.SHORT)
    for name, downtime in history.downtime.items():
        if name in allowed:
            continue
        work, is_job = work_at_end(history, name), history.services.by_name[name].is_job
        if work.ending is Ending.ENDED and not work.done and downtime.recovered and not is_job:
            text = f"{name} used to keep running, but all containers of its last version have exited with code 0"
            yield violation(LEFT_DOWN, "{text}", text=text, service=name, at=result.ended_at)
        if not downtime.ends_down:
            continue
        outage, down = downtime.outages[-1], downtime.down_periods[-1]
        losses = history.replicas.of(name).losses[View.AVAILABLE] + history.interruptions(View.AVAILABLE).get(name, [])
        # A task that has just been created has its deadline after the end, and might still have met it.
        losses = sorted(loss for loss in losses if outage.since <= loss.at <= history.end)
        entries = (entry_of_loss(history, loss) or _entry_of_release(history, name, loss) for loss in reversed(losses))
        if entry := next(filter(None, entries), None):
            text = f"{name} has no replica from {format_seconds(down.since)} to the end{because_of([entry])}"
            text += f": {describe_missing(history, name, history.end)}"
            yield violation(LEFT_DOWN, "{text}", text=text, service=name, at=result.ended_at)


def _entry_of_release(history: History, name: str, loss: Loss) -> TimelineAction | None:
    """Return the entry that deployed the version of a container which has exited by itself, unless it is the first."""
    task = history.tasks.by_id.get(getattr(loss.event.event, "task", ""))
    for old, new in pairwise(history.services.by_name[name].events):
        if task and old.event.template != new.event.template == task.last.template:
            return history.entry_behind(new.seq)
    return None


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
