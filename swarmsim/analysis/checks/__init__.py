"""Judges a run from its trace alone. Each check and expectation gets a verdict: PASS, FAIL or UNKNOWN.

    verdicts = judge(scenario, trace)             # all checks and expectations of a scenario's run
    verdicts = verdicts_of(trace, expectations)   # the same without a scenario, for `BoundExpectation` objects

    watch = ConvergenceWatch()                    # follows a live run
    watch.on_event(recorded); watch.converged; watch.problems()

A *check* is a built-in property that runs must have. It is a listener whose `handlers` map event classes to methods, so
one pass over the trace serves all checks. After the last event, `verdict(end)` returns its result. An *expectation* is
a property that a scenario adds. It is evaluated on the run's `History`.

Read `verdict` first, then `task_transitions`, which is a small check.

    verdict, violation, outcome       the results, as plain data
    raft_safety, task_transitions     checks that always run (docs/checks.md)
    timeline, convergence             two more checks that always run
    secrets_stay, nothing_in_clear    checks for runs with a secret, and with an eavesdropper
    applications                      a check for runs in which a container fails, runs out of memory or crashes
    slots, roles, leadership          the state that *convergence* tracks; `problems` turns it into violations
    bound, limits, network_syncs      the time allowed for convergence
    binding, expectations             resolving a scenario's expectations, and evaluating them
    properties                        a judge for each kind of property, built on `levels`, `counters` and `restored`
    related                           the timeline entries that may end an expectation's period

`violates: CHECK` turns that check's FAIL into PASS. `convergence: 90s` and `convergence: waived` configure the
convergence check instead of adding a verdict.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import Any

from swarmsim.scenario.language.properties import CHECK_NAMES
from swarmsim.trace.recorder import Recorded, Trace
from ..history import History
from .applications import Applications, FailingContainers
from .binding import ScenarioBinding, ScenarioLike
from .bound import ConvergenceBound
from .convergence import Convergence, ConvergenceWatch
from .expectations import evaluate, holds_now
from .limits import SWARMKIT_LIMITS, TimeLimits
from .nothing_in_clear import NothingInClear
from .raft_safety import RaftSafety
from .secrets_stay import SecretsStay
from .task_transitions import TaskTransitions
from .timeline import TimelineCheck
from .verdict import (
    FAIL,
    NOTHING_SEEN,
    PASS,
    UNKNOWN,
    BoundExpectation,
    EntryToCheck,
    State,
    Verdict,
    merge_handlers,
)
from .violation import Violation, violation

#: All checks, in the order in which reports list them.
CHECKS: tuple[type[Any], ...] = (
    Convergence,
    RaftSafety,
    TaskTransitions,
    TimelineCheck,
    SecretsStay,
    NothingInClear,
    Applications,
)
assert tuple(check.name for check in CHECKS) == CHECK_NAMES, "scenario/language/properties.py must list the same checks"


def judge(
    scenario: ScenarioLike,
    trace: Trace,
    history: History | None = None,
    limits: TimeLimits = SWARMKIT_LIMITS,
    finished: Sequence[Any] = (),
) -> list[Verdict]:
    """Return the verdicts on a scenario's run: its expectations in file order, then the checks.

    `finished` has checks that have already seen the whole trace, and need not be repeated.
    """
    history = History(trace) if history is None else history
    binding = ScenarioBinding(scenario, history)
    verdicts = _verdicts(binding.expectations(), binding.entries(), history, limits, finished)
    if getattr(scenario, "by_invariants", False):  # an application's failure is not the swarm's fault
        return [verdict for verdict in verdicts if verdict.name != Applications.name]
    return verdicts


def verdicts_of(
    trace: Trace, expectations: Sequence[BoundExpectation] = (), entries: Sequence[EntryToCheck] = ()
) -> list[Verdict]:
    """Return the verdicts on a trace, given expectations whose times and names are already resolved."""
    return _verdicts(expectations, entries, History(trace))


def dispatch_events(trace: Iterable[Recorded], listeners: list[Any]) -> int:
    """Pass every event to the listeners in order, and return the time of the last event."""
    handlers = merge_handlers(listeners)
    no_handlers: tuple[Callable[[Recorded], None], ...] = ()
    end = 0
    for recorded in trace:
        for handler in handlers.get(type(recorded.event), no_handlers):
            handler(recorded)
        end = recorded.at
    return end


def _verdicts(
    expectations: Sequence[BoundExpectation],
    entries: Sequence[EntryToCheck],
    history: History,
    limits: TimeLimits = SWARMKIT_LIMITS,
    finished: Sequence[Any] = (),
) -> list[Verdict]:
    arguments = {  # for the constructors that take any
        Convergence: (None, limits),
        TimelineCheck: (entries,),
        NothingInClear: (history,),
        Applications: (entries,),
    }
    reused = {type(check): check for check in finished}
    checks = [reused.get(check) or check(*arguments.get(check, ())) for check in CHECKS]
    convergence = next(check for check in checks if isinstance(check, Convergence))
    convergence.expectation = next((e for e in expectations if e.subject == "convergence"), None)
    end = dispatch_events(history.trace, [check for check in checks if check not in finished])
    if convergence.expectation is not None and convergence.expectation.bound is not None:
        convergence.time_each_service(history)
    results = [check.verdict(end) for check in checks]
    by_name = dict(zip((check.name for check in checks), results, strict=True))
    verdicts = []
    for e in expectations:
        if e.subject == "violates":
            verdict = by_name[str(e.expected)]
            verdicts.append(replace(_judge_violates(e, verdict), violates=verdict.name))
            results = [_mark_expected(v) if v is verdict else v for v in results]
        elif e.subject != "convergence":
            verdicts.append(evaluate(e, history, end))
    applicable = [result for result, check in zip(results, checks, strict=True) if getattr(check, "applies", True)]
    return [*verdicts, *applicable]


def _judge_violates(e: BoundExpectation, verdict: Verdict) -> Verdict:
    """Judge a `violates` expectation, which passes if the named check failed."""
    if verdict.state is FAIL:
        return Verdict(e.text, PASS, verdict.seen, e.line)
    if verdict.state is PASS:
        message = "it was not violated" if verdict.seen == NOTHING_SEEN else f"it passed: {verdict.seen}"
        problem = violation("expected-violation-missing", "{wanted}: {seen}", wanted=e.text, seen=message)
        return Verdict(e.text, FAIL, message, e.line, violations=(problem,))
    return Verdict(e.text, UNKNOWN, verdict.seen, e.line)


def _mark_expected(verdict: Verdict) -> Verdict:
    """Turn an expected FAIL into PASS. Its first violation is reported by the `violates` verdict instead."""
    if verdict.state is not FAIL:
        return verdict
    suffix = "; further violations:" if verdict.broken and verdict.details else ""
    return replace(verdict, state=PASS, seen=f"violated, as the scenario expects{suffix}")


__all__ = [
    "CHECKS",
    "FAIL",
    "PASS",
    "UNKNOWN",
    "Applications",
    "ScenarioBinding",
    "ConvergenceBound",
    "Convergence",
    "ConvergenceWatch",
    "EntryToCheck",
    "BoundExpectation",
    "FailingContainers",
    "History",
    "NothingInClear",
    "RaftSafety",
    "SecretsStay",
    "State",
    "TaskTransitions",
    "TimelineCheck",
    "Verdict",
    "Violation",
    "holds_now",
    "judge",
    "verdicts_of",
    "dispatch_events",
]
