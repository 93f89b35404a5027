"""The check *same end*: a run with a crash point ends in the same state as without it (docs/crash-points.md)."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.text import join_and
from swarmsim.trace.events import FaultStarted, NodeChanged, ServiceChanged, StepSent, TaskChanged
from swarmsim.trace.recorder import Recorded
from ..checks import FAIL, PASS, Verdict
from ..checks.outcome import Finding
from ..checks.verdict import SAME_END, Explanation
from ..checks.violation import violation
from ..invariants.result import FinishedRun
from ..invariants.scope import Scope
from .decisions import describe_decision
from .end_state import UPDATE, EndState, Fact, Write

#: The kind of violation. Its variant is the `Fact.kind`.
DIFFERENT_END = "different-end"
UNSETTLED = "still-changing"
MAX_DIFFERENCES = 3
MAX_SETTLING: Micros = 12 * 3_600_000_000
ANY_NODE = ""
_WRITERS = {"controlapi": "the operator's command", "ca": "the CA", "": "the leader"}


class EntryResult(NamedTuple):
    at: Micros
    target: str
    is_refused: bool


class Undisturbed(NamedTuple):
    """What the comparison needs of the run without the interruption. It is small enough to send between processes."""

    state: EndState
    #: The facts that changed late: in the second half of the run, and in its last 12 hours.
    #: The interrupted run may not have had time for that.
    unsettled: frozenset[Fact]
    entries: dict[str, EntryResult]
    findings: tuple[Finding, ...]
    written: frozenset[str]  # see `written_by_components`

    @classmethod
    def of(cls, run: FinishedRun) -> Undisturbed:
        state = EndState(run.cluster)
        since = max(run.ended_at // 2, run.ended_at - MAX_SETTLING)
        unsettled = frozenset(write.fact for write in state.writes if write.at > since)
        return cls(state, unsettled, entry_results(run), run.judgement.findings, written_by_components(run))


def written_by_components(run: FinishedRun) -> frozenset[str]:
    """Return the services whose spec or tasks the user's orchestrators have written, and `ANY_NODE` for a node."""
    recorder = run.cluster.store_recorder
    writes = (recorded.event for recorded in run.trace.of(ServiceChanged, NodeChanged, TaskChanged))
    own = (event for event in writes if recorder.writers[event.index] in recorder.orchestrators)
    return frozenset(getattr(event, "service", ANY_NODE) for event in own)


def entry_results(run: FinishedRun) -> dict[str, EntryResult]:
    """Return how each fault and command of the timeline went, by label."""
    results = {}
    for action in run.history.entries.actions:
        if isinstance(event := action.event, FaultStarted | StepSent) and event.entry:
            target = event.target if isinstance(event, StepSent) else ", ".join(event.tasks or event.nodes)
            results[event.entry] = EntryResult(action.at, target, bool(action.error))
    return results


def same_end_verdict(run: FinishedRun) -> Verdict:
    ours, undisturbed, waived = EndState(run.cluster), run.undisturbed, Scope.of(run.scenario).waived
    facts = [fact for fact in ours.differences(undisturbed.state) if fact not in undisturbed.unsettled]
    facts = [fact for fact in facts if waived.isdisjoint((DIFFERENT_END, f"{DIFFERENT_END}/{fact.kind}"))]
    if not facts:
        seen = "as without the interruption"
        if not undisturbed.unsettled:
            return Verdict(SAME_END, PASS, seen)
        nouns = join_and(sorted({fact.noun for fact in undisturbed.unsettled}), MAX_DIFFERENCES)
        caveat = f"the comparison leaves out {nouns}, which the undisturbed run still changes late"
        return Verdict(SAME_END, PASS, f"{seen}, but {caveat}", caveat=caveat, caveat_kind=UNSETTLED)
    texts = [ours.describe_difference(fact, undisturbed.state) for fact in facts]
    problems = []
    for fact, text in zip(facts, texts, strict=True):
        fields = {fact.subject: fact.name, "at": run.ended_at, "variant": fact.kind}
        problems.append(violation(DIFFERENT_END, "{text}", text=text, fact=fact, **fields))
    writes = _describe_writes(run, ours, undisturbed.state, facts)
    sentences = (describe_interruption(run), *writes, f"At the end, {join_and(texts, MAX_DIFFERENCES)}.")
    explanation = Explanation("the run ends differently than without the interruption", sentences)
    details, violations = tuple(texts[1:]), tuple(problems)
    return Verdict(SAME_END, FAIL, texts[0], details=details, violations=violations, explanation=explanation)


def interruption_of(run: FinishedRun) -> Recorded | None:
    assert run.scenario.crash_point is not None, "the scenario has no crash point"
    return next((r for r in run.trace.of(FaultStarted) if r.event.entry == run.scenario.crash_point.label), None)


def describe_interruption(run: FinishedRun) -> str:
    """Say when the node was interrupted, and what the last write before that was."""
    fault = interruption_of(run)
    if fault is None:
        return "The interruption did not take place."
    nodes = fault.event.nodes
    who = "The leader" if nodes == (run.history.nodes.leader.at(fault.at - 1),) else join_and(nodes)
    how = "crashed" if fault.event.kind == "crash" else "was frozen"
    return f"{who} {how} at {fault.at / 1e6:.3f} s, just after {_describe_commit(run, fault.seq)}."


def _describe_commit(run: FinishedRun, before: int) -> str:
    """Describe the last commit before that event which changed a service, a node or a task."""
    earlier = [r for r in run.trace.of(ServiceChanged, NodeChanged, TaskChanged) if r.seq < before]
    if not earlier:
        return "the start"
    first = next(r for r in earlier if r.event.index == earlier[-1].event.index)
    state, recorder = EndState(run.cluster), run.cluster.store_recorder
    phrases = [state.describe_write(write) for write in state.main_writes() if write.at == first.at][:2]
    phrases = phrases or [_describe_status(first, run)]
    writer = recorder.writers[first.event.index]
    subject = writer if writer in recorder.orchestrators else _WRITERS.get(writer, f"the {writer.replace('_', ' ')}")
    return f"{subject} {join_and(phrases)}"


def _describe_status(write: Recorded, run: FinishedRun) -> str:
    """Describe a write that changes no fact of the end state."""
    event = write.event
    if isinstance(event, TaskChanged) and event.now is TaskState.ASSIGNED and event.was is not event.now:
        return f"assigned {event.name} to {event.node}"
    name = event.node if isinstance(event, NodeChanged) else event.service
    return describe_decision(write, object, run.trace) or f"wrote {name} without changing its spec"


def by_components(writes: list[Write], run: FinishedRun) -> list[Write]:
    """Return the writes of the user's orchestrators, without the status of an update that they clear in passing."""
    return [w for w in writes if w.writer in run.cluster.store_recorder.orchestrators and w.fact.path != UPDATE]


def _describe_writes(run: FinishedRun, ours: EndState, theirs: EndState, differing: list[Fact]) -> Iterator[str]:
    """Name a write of a component that only one of the runs has, preferably one that shows at the end."""

    def most_telling(state: EndState, other: EndState) -> Write | None:
        own = [w for w in by_components(state.own_writes(other), run) if w.fact not in run.undisturbed.unsettled]
        return min(own, key=lambda write: write.fact not in differing, default=None)

    fault = interruption_of(run)
    if fault is not None and (lost := most_telling(theirs, ours)):
        times = sorted({write.at for write in theirs.writes if write.writer == lost.writer})
        is_next = (fault.at - 1, lost.at) in pairwise(times)
        subject = "its next write" if is_next else f"a later write of {lost.writer}"
        yield f"Undisturbed, {subject} {theirs.describe_write(lost)}. That write never came."
    if extra := most_telling(ours, theirs):
        is_repeated = any(write[1:] == extra[1:] for write in theirs.writes)
        remark = "once more than it does" if is_repeated else "which it never does"
        yield f"At {extra.at / 1e6:.3f} s, {extra.writer} {ours.describe_write(extra)}, {remark} undisturbed."
