"""Checks: was it right? One file for each, judged from the trace alone; PASS, FAIL or UNKNOWN, with what was seen.

    verdicts = judge(scenario, trace)             # all checks and all expectations of a scenario that was run
    verdicts = verdicts_of(trace, expectations)   # the same for `Expectation`s made by hand
    for v in verdicts: print(v.state, v.name, v.seen, v.line, v.details)

    watch = ConvergenceWatch()                    # as a run goes on
    watch.feed(recorded); watch.converged; watch.problems()
    bound = Bound()                               # likewise: `handlers`, then .total, .parts(), .quiet, .last

A check is a *listener*: `handlers` maps a class of events to a method, so the trace is walked once for all of them and
each event costs a dictionary look-up; `verdict(end)` says in the end what it came to. Expectations are evaluated over
the run's `History`, where everything that they can be about is a value over time.

    verdict           the words: Verdict, State, Expectation, Entry
    violation         what is wrong, as data; `slots` and `problems`: what *convergence* tracks and reports
    raft_safety task_transitions timeline convergence   the checks that always run (docs/checks.md)
    secrets_stay nothing_in_clear   those that run where there is a secret, or somebody who listens
    applications      runs where a container fails its requests, runs out of memory, or crashes after an update
    bound leadership  the bound of convergence, part by part; who leads, as *convergence* reads it
    expectations binding    evaluating expectations; from a scenario's words to them
    properties        the table of what an expectation can ask; `levels`, `counters` and `restored` judge its kinds
    related           which timeline entries may end the period of an expectation

`violates: CHECK` turns that check's FAIL into PASS. `convergence: 90s` and `convergence: waived` change that check's
demand instead of adding a verdict of their own.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import Any

from ..history import History
from ..trace.recorder import Recorded, Trace
from .applications import Applications, FailingContainers
from .binding import Binding, ScenarioLike
from .bound import Bound
from .convergence import Convergence, ConvergenceWatch
from .expectations import evaluate, holds_now
from .limits import SWARMKIT, Limits
from .nothing_in_clear import NothingInClear
from .raft_safety import RaftSafety
from .secrets_stay import SecretsStay
from .task_transitions import TaskTransitions
from .timeline import Timeline
from .verdict import FAIL, NOTHING_SEEN, PASS, UNKNOWN, Entry, Expectation, State, Verdict, listen
from .violation import Violation, violation

#: The checks that always run, in the order in which reports name them.
CHECKS: tuple[type[Any], ...] = (
    Convergence,
    RaftSafety,
    TaskTransitions,
    Timeline,
    SecretsStay,
    NothingInClear,
    Applications,
)


def judge(
    scenario: ScenarioLike, trace: Trace, history: History | None = None, limits: Limits = SWARMKIT
) -> list[Verdict]:
    """Everything that a scenario's run must satisfy: its expectations in file order, then the checks."""
    history = History(trace) if history is None else history
    binding = Binding(scenario, history)
    found = _verdicts(binding.expectations(), binding.entries(), history, limits)
    if getattr(scenario, "by_invariants", False):  # these judge the swarm, which is not to blame for an application
        return [verdict for verdict in found if verdict.name != Applications.name]
    return found


def verdicts_of(trace: Trace, expectations: Sequence[Expectation] = (), entries: Sequence[Entry] = ()) -> list[Verdict]:
    """The same, of expectations whose moments and names are resolved."""
    return _verdicts(expectations, entries, History(trace))


def walk(trace: Iterable[Recorded], listeners: list[Any]) -> int:
    """Tell all listeners of all events, in order; returns the time of the last event, the end of the run."""
    hears = listen(listeners)
    nobody: tuple[Callable[[Recorded], None], ...] = ()
    end = 0
    for recorded in trace:
        for handler in hears.get(type(recorded.event), nobody):
            handler(recorded)
        end = recorded.at
    return end


def _verdicts(
    expectations: Sequence[Expectation], entries: Sequence[Entry], history: History, limits: Limits = SWARMKIT
) -> list[Verdict]:
    needs = {Convergence: (None, limits), Timeline: (entries,), NothingInClear: (history,), Applications: (entries,)}
    checks = [check(*needs.get(check, ())) for check in CHECKS]
    convergence = next(check for check in checks if isinstance(check, Convergence))
    convergence.wanted = next((e for e in expectations if e.subject == "convergence"), None)
    end = walk(history.trace, checks)
    if convergence.wanted is not None and convergence.wanted.bound is not None:
        convergence.time_each_service(history)
    found = [check.verdict(end) for check in checks]
    by_name = dict(zip((check.name for check in checks), found, strict=True))
    out = []
    for e in expectations:
        if e.subject == "violates":
            verdict = by_name[str(e.wanted)]
            out.append(replace(_violates(e, verdict), violates=verdict.name))
            found = [_excused(v) if v is verdict else v for v in found]
        elif e.subject != "convergence":
            out.append(evaluate(e, history, end))
    return [*out, *(v for v, check in zip(found, checks, strict=True) if getattr(check, "concerned", True))]


def _violates(e: Expectation, verdict: Verdict) -> Verdict:
    """A check that must FAIL, which then counts as PASS."""
    if verdict.state is FAIL:
        return Verdict(e.text, PASS, verdict.seen, e.line)
    if verdict.state is PASS:
        held = "it was not violated" if verdict.seen == NOTHING_SEEN else f"it passed: {verdict.seen}"
        found = violation("expected-violation-missing", "{wanted}: {seen}", wanted=e.text, seen=held)
        return Verdict(e.text, FAIL, held, e.line, violations=(found,))
    return Verdict(e.text, UNKNOWN, verdict.seen, e.line)


def _excused(verdict: Verdict) -> Verdict:
    """What was seen first stands in the verdict of `violates`."""
    if verdict.state is not FAIL:
        return verdict
    more = "; further violations:" if verdict.broken and verdict.details else ""
    return replace(verdict, state=PASS, seen=f"violated, as the scenario expects{more}")


__all__ = [
    "CHECKS",
    "FAIL",
    "PASS",
    "UNKNOWN",
    "Applications",
    "Binding",
    "Bound",
    "Convergence",
    "ConvergenceWatch",
    "Entry",
    "Expectation",
    "FailingContainers",
    "History",
    "NothingInClear",
    "RaftSafety",
    "SecretsStay",
    "State",
    "TaskTransitions",
    "Timeline",
    "Verdict",
    "Violation",
    "holds_now",
    "judge",
    "verdicts_of",
    "walk",
]
