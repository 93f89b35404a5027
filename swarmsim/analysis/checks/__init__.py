"""Judges a run from its trace alone. Each check and expectation gets a verdict: PASS, FAIL or UNKNOWN.

    verdicts = judge(scenario, trace)             # all checks and expectations of a scenario's run
    verdicts = verdicts_of(trace, expectations)   # the same without a scenario, for `BoundExpectation` objects

An *expectation* is an item of a scenario's `expect`. Take `{service: web, running: 8, within: 60s, after: crash.end}`:

1. `scenario/sections/expectations.py` parses it into an `Expectation`, in which `crash.end` is still a name.
2. After the run, `binding` looks up such names in the run's `History`, and returns a `BoundExpectation`.
3. `evaluation.evaluate` finds the judge of `running` in the table `properties.JUDGES`.
4. The judge reads the `History`, and returns an `Answer`: a state and a text. There are three families of judges:
   `levels` for a value at every instant, such as `running`; `restored` for the length of outages, as in
   `restored_within`; and `counters` for numbers of events. The first two ask `related` which entries explain a change.
5. `evaluate` makes the answer a `Verdict`, by adding the expectation's text and line, and a `Violation` if it failed.
6. `runner.result.Result.verdicts` lists the verdicts, and `analysis/report/failures.py` prints them. In between,
   `analysis/judging` adds those on harm, invariants and `--strict`, and removes those that a failed command excuses.

A *check* is a built-in property that runs must have. It is a listener whose `handlers` map event classes to methods, so
one pass over the trace serves all checks. Then `verdict(end)` returns its `Verdict`.

    expectations/                 steps 2 to 5
    safety/                       the checks of Raft, of task transitions and of secrets
    convergence/, timeline        the checks that the swarm recovers, and that every entry took place
    applications                  a check for runs in which a container fails, runs out of memory or crashes
    related                       which timeline entries concern a service, a node or the leader
    explanations, heading         a verdict that did not pass in whole sentences, and the text above the figure
    rows, story                   each verdict as a row on a time axis, and the panels that the figure needs
    verdict, violation, outcome   the results, as plain data
    harms, consent                the kinds of lasting harm, and the expectations that accept them
    warnings                      input that had no effect
    conclusion, impact            the answer of a run, and what happened to its services
    reservations                  what the last line of a PASS must mention as well

Two kinds of expectation are about a check, and skip steps 3 to 5. `violates: CHECK` passes if that check fails, and
turns the check's FAIL into PASS. `convergence: 90s` and `convergence: waived` configure that check, and add no verdict.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import Any, Protocol

from swarmsim.api.values import Micros
from swarmsim.scenario.language.properties import CHECK_NAMES, check_of
from swarmsim.text import milliseconds
from swarmsim.trace.recorder import Recorded, Trace
from ..history import History
from .applications import Applications, FailingContainers
from .convergence.bound import ConvergenceBound
from .convergence.check import Convergence
from .convergence.expected import expects_ending
from .convergence.limits import SWARMKIT_LIMITS, TimeLimits
from .convergence.releases import broken_releases, expected_pauses, new_tasks
from .convergence.watch import ConvergenceWatch
from .expectations.binding import ScenarioBinding, ScenarioLike
from .expectations.evaluation import evaluate, holds_now
from .impact import began_to_last
from .safety.nothing_in_clear import NothingInClear
from .safety.raft_safety import RaftSafety
from .safety.secrets_stay import SecretsStay
from .safety.task_transitions import TaskTransitions
from .timeline import TimelineCheck
from .verdict import (
    FAIL,
    NOTHING_SEEN,
    PASS,
    UNKNOWN,
    BoundExpectation,
    EntryToCheck,
    Explanation,
    Handlers,
    State,
    Verdict,
    merge_handlers,
    verdict_from_violations,
)
from .violation import Violation, violation


class Check(Protocol):
    """A check of every scenario. It sees the events that it has `handlers` for, and then gives its verdict."""

    name: str
    handlers: Handlers

    def verdict(self, end: Micros) -> Verdict: ...


#: All checks, in the order in which reports list them.
CHECKS: tuple[type[Check], ...] = (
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
    finished: Sequence[Check] = (),
) -> list[Verdict]:
    """Return the verdicts on a scenario's run: its expectations in file order, then the checks.

    `finished` has checks that have already seen the whole trace, and need not be repeated.
    """
    if history is None:
        history = History(trace)
    binding = ScenarioBinding(scenario, history)
    with milliseconds(history.is_raft_only):
        verdicts = _verdicts(binding.expectations(), binding.entries(), history, limits, finished)
    if scenario.by_invariants and not scenario.keeps_standard_checks:  # an application's failure is not the swarm's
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
    finished: Sequence[Check] = (),
) -> list[Verdict]:
    """Run the checks, and then judge each expectation."""
    checks = _make_checks(entries, history, limits, finished)
    convergence = checks[Convergence.name]
    assert isinstance(convergence, Convergence)
    convergence.expectation = next((e for e in expectations if e.subject == "convergence"), None)
    if paused := expected_pauses(history, expectations):
        _excuse_pauses(paused, checks, expectations, history)
    unfinished = [check for check in checks.values() if check not in finished]
    end = dispatch_events(history.trace, unfinished)
    broken = broken_releases(history, convergence.bound.last_disturbance)
    convergence.broken_releases = [release for release in broken if release.service not in paused]
    if convergence.own_bound is not None:
        convergence.time_each_service(history)
    check_verdicts = {name: check.verdict(end) for name, check in checks.items()}
    check_verdicts[Convergence.name] = replace(check_verdicts[Convergence.name], expectation=convergence.expectation)

    verdicts = []
    expected_to_fail = set()
    waived_for = convergence.expectation.waived_for if convergence.expectation else None
    for e in expectations:
        if e.subject == "violates" and e.expected == Applications.name and waived_for:
            if all(problem.service in waived_for for problem in check_verdicts[Applications.name].violations):
                expected_to_fail.add(e.expected)
        elif e.subject == "violates":
            check = check_of(str(e.expected))
            assert check in check_verdicts, f"`{e.text}` names the unknown check {e.expected}"
            verdicts.append(replace(_judge_violates(e, check_verdicts[check]), violates=str(e.expected), expectation=e))
            if verdicts[-1].passed:
                expected_to_fail.add(check)
        elif e.subject != "convergence":
            verdicts.append(evaluate(e, history, end))

    if Convergence.name not in expected_to_fail:
        check_verdicts[Convergence.name] = _at_its_ending(check_verdicts[Convergence.name], verdicts, history)
    for name, verdict in check_verdicts.items():
        if getattr(checks[name], "applies", True):
            verdicts.append(_mark_expected(verdict) if name in expected_to_fail else verdict)
    return verdicts


def _at_its_ending(convergence: Verdict, others: Sequence[Verdict], history: History) -> Verdict:
    """Pass *convergence* if the file expects the state in which the swarm ends. Otherwise say when that began."""
    if convergence.passed:
        return convergence
    met = [verdict.expectation for verdict in others if verdict.passed and verdict.expectation]
    has_own_bound = convergence.expectation is not None and convergence.expectation.bound is not None
    if not has_own_bound and expects_ending(met, convergence.violations, history):
        return replace(convergence, state=PASS, seen="the swarm ends as the file expects", details=(), explanation=None)
    return replace(convergence, at=began_to_last(history, (problem.service for problem in convergence.violations)))


def _excuse_pauses(
    services: set[str], checks: dict[str, Check], expectations: Sequence[BoundExpectation], history: History
) -> None:
    """Tell the checks which services are expected to end with a paused update, except for checks that must fail."""
    must_fail = {e.expected for e in expectations if e.subject == "violates"}
    for check in (check for check in checks.values() if check.name not in must_fail):
        if isinstance(check, Convergence):
            bound = ConvergenceBound(check.bound.limits)
            dispatch_events(history.trace, [bound])
            broken = {release.service for release in broken_releases(history, bound.last_disturbance)}
            check.watch.expected_pauses = {name: name in broken for name in services}
        elif isinstance(check, Applications):
            check.excused_tasks = {task.id for name in services for task in new_tasks(history, name)}


def _make_checks(
    entries: Sequence[EntryToCheck], history: History, limits: TimeLimits, finished: Sequence[Check]
) -> dict[str, Check]:
    """Return an instance of every check, by name and in the order of `CHECKS`. Those in `finished` are reused."""
    arguments: dict[type[Check], tuple[Any, ...]] = {  # for the constructors that take any
        Convergence: (None, limits),
        TimelineCheck: (entries,),
        NothingInClear: (history,),
        Applications: (entries,),
    }
    reused = {type(check): check for check in finished}
    return {kind.name: reused[kind] if kind in reused else kind(*arguments.get(kind, ())) for kind in CHECKS}


def _judge_violates(e: BoundExpectation, verdict: Verdict) -> Verdict:
    """Judge a `violates` expectation, which passes if the check failed, and in the named property if there is one."""
    kind = "check" if e.expected == verdict.name else "property"
    if kind == "property":
        verdict = verdict_from_violations(str(e.expected), [v for v in verdict.violations if v.variant == e.expected])
    if verdict.state is FAIL:
        sentence = f"the {kind} `{verdict.name}` was violated, as expected"
        return Verdict(e.text, PASS, verdict.seen, e.line, sentence=sentence)
    if verdict.state is PASS:
        message = "it was not violated" if verdict.seen == NOTHING_SEEN else f"it passed: {verdict.seen}"
        problem = violation("expected-violation-missing", "{wanted}: {seen}", wanted=e.text, seen=message)
        explanation = Explanation(f"expected the {kind} `{verdict.name}` to fail, but it passed")
        return Verdict(e.text, FAIL, message, e.line, violations=(problem,), explanation=explanation)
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
