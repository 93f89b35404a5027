"""Checks the invariants that must hold whatever happens to a swarm, and decides a run's outcome (docs/checks.md).

`explore` judges generated scenarios by these invariants, and a scenario file selects them with `checks: invariants`.
The standard checks are too strict for such scenarios, because a random command may be refused or ask for the
impossible. Unlike the standard checks, invariants also inspect the simulated cluster and not only the trace.

Read `observer` first for what happens during a run, and then `judge` for what happens after it.

    observer              passes each event to the monitors, and ends the run at the first violation
    monitors/             one invariant, or a group of them, per file; `base` has their base class
    store_view            the store's objects as of the current event, for the monitors
    active_faults         the faults in progress, for the monitors; `connectivity` has their effect on each link
    user_invariants       runs the invariants that users write
    judge                 classifies each problem that remains as unsatisfiable, a limitation or a violation
    snapshot              the state that `judge` inspects, at the end of the run or before its last command
    end_conditions        the problems at the end of a run, with `leaks`, `endpoints` and `log_replay`
    last_pause            the problems just before the last command, which that command might hide
    unsatisfiable         problems that no orchestrator could fix
    limitations/          problems from which a real swarm does not recover either
    scope, attribution    the invariants that apply with a user's component, and the violations that it caused
"""

from __future__ import annotations

from dataclasses import replace

from ..checks import FAIL, PASS, UNKNOWN, Convergence, TimelineCheck, Verdict
from ..checks.outcome import EXPECTED, Outcome
from ..checks.problems import first_reasons
from ..checks.verdict import Broken
from .judge import STOPPED_EARLY, judge
from .last_pause import PROBE
from .observer import InvariantObserver
from .result import FinishedRun

NAME, STRICT = "invariants", "strict"


def violation_texts(result: FinishedRun) -> tuple[str, ...]:
    """Return the text of each violation."""
    return tuple(problem.text for problem in result.judgement.violations)


def verdicts_of(result: FinishedRun, strict: bool) -> list[Verdict]:
    """Return the standard verdicts, plus an `invariants` verdict for the violations that none of them reports.

    With `checks: invariants`, that verdict is always present and replaces *timeline* and *convergence*. `strict` adds a
    failing verdict if the run ended in a limitation or was not judged.
    """
    by_invariants, judgement = result.scenario.by_invariants, result.judgement
    verdicts = [
        v for v in result.standard_verdicts if not (by_invariants and v.name in (TimelineCheck.name, Convergence.name))
    ]
    reported = {(p.kind, p.at) for verdict in verdicts for p in verdict.violations}
    violations = (f for f in judgement.findings if f.outcome is Outcome.VIOLATION and f.name != EXPECTED)
    unreported = tuple(f.problem for f in violations if (f.problem.kind, f.problem.at) not in reported)
    if unreported:
        first, details = unreported[0], tuple(first_reasons(unreported)[1:])
        broken = (Broken(first.at, first.cause, NAME, first.message),) if first.cause else ()
        verdicts.append(
            Verdict(NAME, FAIL, first.text, 0, details, broken=broken, at=result.ended_at, violations=unreported)
        )
    elif skipped := [f.problem.text for f in judgement.findings if f.name == STOPPED_EARLY]:
        verdicts.append(Verdict(NAME, UNKNOWN, skipped[0], 0, tuple(skipped[1:])))
    elif by_invariants:
        seen = "no invariant was violated" if all(v.passed for v in verdicts) else "no other violation"
        verdicts.append(Verdict(NAME, PASS, seen))
    if strict and judgement.outcome.fails_if_strict:
        problem = replace(judgement.findings[0].problem, kind=judgement.name, variant="")
        verdicts.append(Verdict(STRICT, FAIL, judgement.summary, at=result.ended_at, violations=(problem,)))
    return verdicts


def verdicts_by_invariants(result: FinishedRun) -> list[Verdict]:
    """Call `verdicts_of` under the name that it had in earlier releases."""
    return verdicts_of(result, strict=False)


__all__ = ["PROBE", "InvariantObserver", "Outcome", "judge", "verdicts_by_invariants", "verdicts_of", "violation_texts"]
