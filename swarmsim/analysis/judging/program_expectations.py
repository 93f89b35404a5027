"""Decides which expectations judge a program at a crash point (docs/reference/crash-point-rules.md).

An interruption delays a program and shifts its cycle. Neither may fail an expectation, but what it writes can.
"""

from collections.abc import Collection, Iterator
from dataclasses import replace

from swarmsim.api.values import Micros
from ..checks import FAIL, Applications, Verdict
from ..checks.expectations.binding import ScenarioBinding, ScenarioLike
from ..checks.expectations.evaluation import evaluate
from ..checks.verdict import BoundExpectation
from ..invariants.result import FinishedRun
from .crash_point import passed_with_caveat
from .end_state import PROGRAM, Fact
from .same_end import UNSETTLED


def _conditions(scenario: ScenarioLike, run: FinishedRun) -> dict[str, BoundExpectation]:
    """Return the scenario's expectations on a state that have no deadline, by their text."""
    texts = {e.text for e in scenario.expect if e.kind is not None and e.kind.is_state and not e.within}
    return {e.text: e for e in ScenarioBinding(scenario, run.history).expectations() if e.text in texts}


def lasting_conditions(scenario: ScenarioLike, undisturbed: FinishedRun, at: Micros) -> Iterator[str]:
    """Yield the text of each expectation with `from` or `until` that already holds from this time on."""
    for text, e in _conditions(scenario, undisturbed).items():
        from_then_on = replace(e, from_=min(e.from_, at))
        if not e.at_end and evaluate(from_then_on, undisturbed.history, undisturbed.ended_at).passed:
            yield text


def has_broken_lasting_condition(run: FinishedRun) -> bool:
    lasting = {text for text, e in _conditions(run.scenario, run).items() if not e.at_end}
    return any(verdict.state is FAIL and verdict.name in lasting for verdict in run.standard_verdicts)


def excused_expectations(run: FinishedRun, unsettled: Collection[Fact], since: Micros | None) -> Iterator[Verdict]:
    """Yield a PASS with a caveat for each failure that only timing explains. `since` is the interruption's time."""
    conditions, half = _conditions(run.scenario, run), run.ended_at // 2
    writes = [write.at for write in run.end_state.writes if write.writer == PROGRAM]
    for verdict in run.standard_verdicts:
        if verdict.state is not FAIL or (e := conditions.get(verdict.name)) is None:
            continue
        excused = replace(verdict, violations=())
        if e.at_end and unsettled and any(at > half for at in writes):
            at_times = replace(e, at_end=False, after=half, within=(0, half), must_last=False, nothing_happens=True)
            if evaluate(at_times, run.history, run.ended_at).passed:
                yield passed_with_caveat(excused, UNSETTLED, f"`{e.text}` holds only in a part of the program's cycle")
        elif not e.at_end and since is not None and not any(since <= at <= (verdict.at or 0) for at in writes):
            yield passed_with_caveat(excused, "program-is-late", f"`{e.text}` broke before the program wrote again")


def excused_by_killed_task(run: FinishedRun) -> Iterator[Verdict]:
    """If all specs end as they do undisturbed, the failures come from the killed container and not from the program."""
    if not run.end_state.differences(run.undisturbed.state):
        for verdict in run.standard_verdicts:
            if verdict.state is FAIL and (verdict.expectation or verdict.name == Applications.name):
                caveat = f"the death of the container breaks `{verdict.name}`, but the program's work ends the same"
                yield passed_with_caveat(replace(verdict, violations=()), "killed-task", caveat)
