"""What must hold whatever happens to a swarm, and the outcome of a run (docs/checks.md#invariants).

`explore` judges generated scenarios by these invariants, and a file asks for them with `checks: invariants`. The
standard checks do not suit such scenarios: a random command may be refused, or ask for something impossible.

    observer        runs the monitors at every event: `conduct`, `roles`, `timers`, `recovery`, `elections`, `updates`,
                    `restarts`, `attempts`, `reasons`, `restless`, `placement`, `allocation`, `stability`, `volumes`,
                    `refusals`, and `backlog` with `records`
    ends, rest      problems at the end of a run and before its last command, with `leaks`, `endpoints` and `logs`
    judge           explains each problem by `unsatisfiable` or the `limitations`; the rest are violations
    scope, blame    what a user's component changes about the above, and what it is held responsible for
    own             runs the invariants that users write
"""

from __future__ import annotations

from dataclasses import replace

from ..checks import FAIL, PASS, UNKNOWN, Convergence, Timeline, Verdict
from ..checks.outcome import EXPECTED, Outcome
from ..checks.problems import first_reasons
from ..checks.verdict import Broken
from .judge import STOPPED_EARLY, judge
from .observer import Observer
from .rest import PROBE
from .result import Result

NAME, STRICT = "invariants", "strict"


def wrong_in(result: Result) -> tuple[str, ...]:
    """The text of each violation."""
    return tuple(problem.text for problem in result.judgement.violations)


def verdicts_of(result: Result, strict: bool) -> list[Verdict]:
    """The standard verdicts, and one for the violations that none of them reports.

    With `checks: invariants` that one is always there, in the place of *timeline* and *convergence*. `strict` adds a
    failing verdict if the run ended in a limitation or was not judged.
    """
    by_invariants, judgement = result.scenario.by_invariants, result.judgement
    kept = [v for v in result.standard_verdicts if not (by_invariants and v.name in (Timeline.name, Convergence.name))]
    reported = {(p.kind, p.at) for verdict in kept for p in verdict.violations}
    violations = (f for f in judgement.findings if f.outcome is Outcome.VIOLATION and f.name != EXPECTED)
    found = tuple(f.problem for f in violations if (f.problem.kind, f.problem.at) not in reported)
    if found:
        first, details = found[0], tuple(first_reasons(found)[1:])
        broken = (Broken(first.at, first.cause, NAME, first.message),) if first.cause else ()
        kept.append(Verdict(NAME, FAIL, first.text, 0, details, broken=broken, at=result.ended_at, violations=found))
    elif skipped := [f.problem.text for f in judgement.findings if f.name == STOPPED_EARLY]:
        kept.append(Verdict(NAME, UNKNOWN, skipped[0], 0, tuple(skipped[1:])))
    elif by_invariants:
        kept.append(
            Verdict(NAME, PASS, "no invariant was violated" if all(v.passed for v in kept) else "no other violation")
        )
    if strict and judgement.outcome.fails_if_strict:
        problem = replace(judgement.findings[0].problem, kind=judgement.name, variant="")
        kept.append(Verdict(STRICT, FAIL, judgement.summary, at=result.ended_at, violations=(problem,)))
    return kept


def verdicts_by_invariants(result: Result) -> list[Verdict]:
    """The name of `verdicts_of` in earlier releases."""
    return verdicts_of(result, strict=False)


__all__ = ["PROBE", "Observer", "Outcome", "judge", "verdicts_by_invariants", "verdicts_of", "wrong_in"]
