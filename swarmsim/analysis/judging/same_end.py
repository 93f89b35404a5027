"""The check *same end*: a run with a crash point ends in the same state as without it (docs/crash-points.md)."""

from collections import Counter
from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

from swarmsim.api.grouping import group_pairs
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.text import join_and
from swarmsim.trace.events import FaultStarted, NodeChanged, ServiceChanged, StepSent, TaskChanged
from swarmsim.trace.recorder import Recorded
from ..checks import FAIL, PASS, UNKNOWN, Verdict
from ..checks.outcome import Finding
from ..checks.verdict import SAME_END, Explanation
from ..checks.violation import violation
from ..invariants.result import FinishedRun
from ..invariants.scope import Scope
from .commits import CHANGES, OWN, TASK, Commit, commits_of
from .decisions import describe_decision
from .effects import REMOVED, STOPPED_TASK, SideEffect, differing_effects, effects_of
from .end_state import PROGRAM, RUNS, UPDATE, EndState, Fact, Program, Write, object_of
from .rhythm import Rhythm

#: The kind of violation. Its variant is the `Fact.kind`.
DIFFERENT_END = "different-end"
UNSETTLED = "still-changing"
FOLLOWS_NO_WRITE = "follows-no-write"
MAX_DIFFERENCES = 3
#: A program has given up its periodic work if it has left out this many writes of one fact.
MIN_LOST_ROUNDS = 3
MAX_SETTLING: Micros = 12 * 3_600_000_000
ANY_NODE = ""
_WRITERS = {"controlapi": "the operator's command", "ca": "the CA", "": "the leader"}
_PROGRAM_INTERRUPTIONS = {
    "kill": "The program was killed at {time}, just after {commit}.",
    "freeze": "The program was suspended at {time}, just before {commit}.",
    "lose_answer": "At {time}, {commit}, but the answer was lost.",
    "conflict": "At {time}, the request with which {commit} was refused, because the object's version had changed.",
}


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
    effects: Counter[SideEffect]
    placement: Counter[tuple[str, str]]
    commits: dict[str, Commit]  # by name
    descriptions: dict[str, str]  # of the commits at which a program can be interrupted
    rhythm: Rhythm | None = None  # of the unsettled facts, if a controller changes them all periodically

    @classmethod
    def of(cls, run: FinishedRun) -> Undisturbed:
        state, effects = run.end_state, effects_of(run)
        since = max(run.ended_at // 2, run.ended_at - MAX_SETTLING)
        unsettled = {write.fact for write in state.writes if write.at > since}
        unsettled |= {effect.fact for at, effect in effects if at > since}
        commits = {commit.name: commit for commit in commits_of(run)}
        described = [commit for commit in commits.values() if run.program and commit.rank != TASK]
        writes = group_pairs((write.at, write) for write in state.main_writes())
        rhythm = Rhythm(run, unsettled) if run.program and run.program.stopped_at else None
        return cls(
            state,
            frozenset(unsettled),
            entry_results(run),
            run.judgement.findings,
            written_by_components(run),
            Counter(effect for _, effect in effects),
            placement_of(run),
            commits,
            {c.name: _describe_commit(run, run.trace[c.seq], writes.get(c.at, [])) for c in described},
            rhythm if rhythm and rhythm.is_periodic() else None,
        )


def placement_of(run: FinishedRun) -> Counter[tuple[str, str]]:
    """Count the tasks that each service has had on each node."""
    events = (recorded.event for recorded in run.trace.of(TaskChanged))
    return Counter({event.task: (event.service, event.node) for event in events if event.node}.values())


def written_by_components(run: FinishedRun) -> frozenset[str]:
    """Return the services whose spec or tasks the user's logic has written, and `ANY_NODE` for a node."""
    state, writes = run.end_state, run.trace.of(ServiceChanged, NodeChanged, TaskChanged)
    own = (recorded.event for recorded in writes if state.writer_of(recorded) in state.logic)
    return frozenset(getattr(event, "service", ANY_NODE) for event in own)


def entry_results(run: FinishedRun) -> dict[str, EntryResult]:
    """Return how each fault and command of the timeline went, by label. A program's requests do not count."""
    results = {}
    requests = {run.trace[seq].event.entry for seq in run.program.requests} if run.program else set()
    for action in run.history.entries.actions:
        if isinstance(event := action.event, FaultStarted | StepSent) and event.entry and event.entry not in requests:
            target = event.target if isinstance(event, StepSent) else ", ".join(event.tasks or event.nodes)
            results[event.entry] = EntryResult(action.at, target, bool(action.error))
    return results


def same_end_verdict(run: FinishedRun) -> Verdict:
    point, undisturbed = run.scenario.crash_point_settings, run.undisturbed
    assert point is not None, "the scenario has no crash point"
    if point.after_write and not _follows_its_write(run):
        seen = f"the write of this crash point no longer occurs: `{point.after_write}`; run `test --crash-points` again"
        return Verdict(SAME_END, UNKNOWN, seen)
    if point.away_until:
        return _passed_if_in_rhythm(run, f"not compared, because the logic was away until `{point.away_until}`")
    if (of_program := run.scenario.program_crash_point) and of_program.effect == "kill_task":
        return _passed_if_in_rhythm(run, "not compared, because a container was killed")
    texts = _differences(run)
    if not texts:
        return _passed(run)
    problems = []
    for fact, text in texts.items():
        place = {fact.subject: fact.name} if fact.subject in ("service", "node") else {}
        fields = {**place, "at": run.ended_at, "variant": fact.kind}
        problems.append(violation(DIFFERENT_END, "{text}", text=text, fact=fact, **fields))
    first, *others = texts.values()
    writes = _describe_writes(run, run.end_state, undisturbed.state, list(texts))
    telling = [text for fact, text in texts.items() if fact.is_telling] or [first, *others]
    headline = "the run ends differently than without the interruption"
    comparison = f"At the end, {join_and(telling, MAX_DIFFERENCES)}."
    explanation = Explanation(headline, (describe_interruption(run), *writes), remarks=(comparison,))
    return Verdict(SAME_END, FAIL, first, details=tuple(others), violations=tuple(problems), explanation=explanation)


def _differences(run: FinishedRun) -> dict[Fact, str]:
    """Describe the facts that differ. If there are none, describe the effects, which a lost write would only repeat."""
    ours, undisturbed, waived = run.end_state, run.undisturbed, Scope.of(run.scenario).waived

    def counts(fact: Fact) -> bool:
        if fact in _repeated_jobs(run):
            return False
        return fact not in undisturbed.unsettled and waived.isdisjoint((DIFFERENT_END, f"{DIFFERENT_END}/{fact.kind}"))

    if facts := list(filter(counts, ours.differences(undisturbed.state))):
        return {fact: ours.describe_difference(fact, undisturbed.state) for fact in facts}
    effects = differing_effects(Counter(effect for _, effect in effects_of(run)), undisturbed.effects)
    return {effect.fact: text for effect, text in effects if counts(effect.fact)} or _abandoned_work(run)


def _repeated_jobs(run: FinishedRun) -> list[Fact]:
    """Return the jobs that a script has run more often than undisturbed. It is rerun from its first line."""
    if run.program is None or run.program.stopped_at:
        return []
    ours, theirs = run.end_state.facts, run.undisturbed.state.facts
    return [fact for fact in theirs if fact.path == RUNS and theirs[fact] and (ours.get(fact) or 0) > theirs[fact]]


def _abandoned_work(run: FinishedRun) -> dict[Fact, str]:
    """Describe what the undisturbed program keeps changing, if the interrupted one has stopped writing."""
    last = max((write.at for write in run.end_state.writes if write.writer == PROGRAM), default=0)
    if not run.program or last > run.ended_at // 2:
        return {}
    lost = Counter(write.fact for write in by_components(run.undisturbed.state.own_writes(run.end_state), run))
    abandoned = (fact for fact, count in lost.items() if fact in run.undisturbed.unsettled and count >= MIN_LOST_ROUNDS)
    return {fact: f"the program no longer changes {fact.noun}" for fact in abandoned}


def _passed(run: FinishedRun) -> Verdict:
    seen = "as without the interruption"
    removals = [e for _, e in effects_of(run) if e.template == REMOVED and e not in run.undisturbed.effects]
    if removals:
        kind = "removed-and-created-again"
        caveat = f"{removals[0].writer} {removals[0].text} in between, which it never does undisturbed"
    elif jobs := _repeated_jobs(run):
        kind, caveat = "job-runs-again", f"the job {jobs[0].name} runs again when the script is repeated"
    elif run.scenario.stamp is not None and not _follows_its_write(run):
        kind = FOLLOWS_NO_WRITE
        caveat = "the time of the crash point no longer follows a write; save it again with `test --crash-points`"
    elif run.undisturbed.unsettled and not run.undisturbed.rhythm:
        nouns = join_and(sorted({fact.noun for fact in run.undisturbed.unsettled}), MAX_DIFFERENCES)
        kind, caveat = UNSETTLED, f"the comparison leaves out {nouns}, which the undisturbed run still changes late"
    else:
        return _passed_if_in_rhythm(run, seen)
    return Verdict(SAME_END, PASS, f"{seen}, but {caveat}", caveat=caveat, caveat_kind=kind)


def _passed_if_in_rhythm(run: FinishedRun, seen: str) -> Verdict:
    """Return a PASS, which has a caveat if a periodic controller does not get its rounds done."""
    undisturbed = run.undisturbed
    if undisturbed.rhythm is None:
        return Verdict(SAME_END, PASS, seen)
    rhythm = Rhythm(run, undisturbed.unsettled)
    if jobs := rhythm.jobs_stopped_late or undisturbed.rhythm.jobs_stopped_late:
        caveat = f"the job {jobs[0]} is stopped before its end, even late in the run"
    elif not rhythm.follows(undisturbed.rhythm):
        caveat = "the program does not return to the rhythm of the undisturbed run"
    else:
        return Verdict(SAME_END, PASS, seen)
    return Verdict(SAME_END, PASS, f"{seen}, but {caveat}", caveat=caveat, caveat_kind=UNSETTLED)


def _follows_its_write(run: FinishedRun) -> bool:
    """Return whether the interruption follows the write that it names. Without a name, any write will do."""
    point, at = run.scenario.crash_point_settings, interrupted_after(run)
    name = point.after_write if point else ""
    return any(commit.at == at and name in ("", commit.name) for commit in run.undisturbed.commits.values())


def interrupted_after(run: FinishedRun) -> Micros | None:
    """Return the last microsecond before the interruption, or None if that did not take place."""
    if run.scenario.crash_point is None:
        program: Program = run.program
        return program.interrupted_after
    fault = interruption_of(run)
    return None if fault is None else fault.at - 1


def interruption_of(run: FinishedRun) -> Recorded | None:
    assert run.scenario.crash_point is not None, "the scenario has no crash point"
    return next((r for r in run.trace.of(FaultStarted) if r.event.entry == run.scenario.crash_point.label), None)


def describe_interruption(run: FinishedRun) -> str:
    """Say when the node or the program was interrupted, and at which write."""
    point, at = run.scenario.crash_point_settings, interrupted_after(run)
    if point is None or at is None:
        return "The interruption did not take place."
    time = f"{(at + 1) / 1e6:.3f} s"
    away = f" The logic was away until `{point.away_until}` had happened." if point.away_until else ""
    if (point := run.scenario.program_crash_point) is not None:
        if run.program.disturbed_read:
            return str(run.program.disturbed_read)
        commit = run.undisturbed.descriptions[point.after_write]
        if point.effect == "kill" and run.undisturbed.commits[point.after_write].rank != OWN:
            return f"The program was killed at {time}, and did not see that {commit}.{away}"
        return _PROGRAM_INTERRUPTIONS[point.effect].format(time=time, commit=commit) + away
    fault = interruption_of(run)
    assert fault is not None, "an interruption has a time, but no event"
    nodes = fault.event.nodes
    who = "The leader" if nodes == (run.history.nodes.leader.at(at),) else join_and(nodes)
    how = "crashed" if fault.event.kind == "crash" else "was frozen"
    return f"{who} {how} at {time}, just after {_describe_last_commit(run, fault.seq)}.{away}"


def _describe_last_commit(run: FinishedRun, before: int) -> str:
    earlier = [r for r in run.trace.of(*CHANGES) if r.seq < before]
    if not earlier:
        return "the start"
    first = next(r for r in earlier if r.event.index == earlier[-1].event.index)
    return _describe_commit(run, first, [write for write in run.end_state.main_writes() if write.at == first.at])


def _describe_commit(run: FinishedRun, first: Recorded, writes: list[Write]) -> str:
    state, writer = run.end_state, run.end_state.writer_of(first)
    telling = [write for write in writes if write.fact.is_telling] or writes
    phrases = [state.describe_write(write) for write in telling[:2]] or [_describe_status(first, run)]
    subject = writer if writer in state.logic else _WRITERS.get(writer, f"the {writer.replace('_', ' ')}")
    return f"{subject} {join_and(phrases)}"


def _describe_status(write: Recorded, run: FinishedRun) -> str:
    """Describe a write that changes no fact of the end state."""
    event = write.event
    if isinstance(event, TaskChanged) and event.now is TaskState.ASSIGNED and event.was is not event.now:
        return f"assigned {event.name} to {event.node}"
    kind, name = object_of(event)
    if kind not in ("service", "node"):
        return f"updated the {kind} {name}"
    return describe_decision(write, object, run.trace) or f"wrote {name} without changing its spec"


def by_components(writes: list[Write], run: FinishedRun) -> list[Write]:
    """Return the writes of the user's logic, without the status of an update that it clears in passing."""
    logic = run.end_state.logic | run.undisturbed.state.logic
    return [w for w in writes if w.writer in logic and w.fact.path != UPDATE]


def _describe_writes(run: FinishedRun, ours: EndState, theirs: EndState, differing: list[Fact]) -> Iterator[str]:
    """Name a write of a component that only one of the runs has, preferably one that shows at the end."""

    def most_telling(state: EndState, other: EndState) -> Write | None:
        own = [w for w in by_components(state.own_writes(other), run) if w.fact not in run.undisturbed.unsettled]
        return min(own, key=lambda write: (write.fact not in differing, not write.fact.is_telling), default=None)

    at = interrupted_after(run)
    if at is not None and (lost := most_telling(theirs, ours)):
        times = sorted({write.at for write in theirs.writes if write.writer == lost.writer})
        if lost.at == at and not (run.program and run.program.disturbed_read):
            yield "It did not repeat that request successfully."
        else:
            subject = "its next write" if (at, lost.at) in pairwise(times) else f"a later write of {lost.writer}"
            yield f"Undisturbed, {subject} {theirs.describe_write(lost)}. That write never came."
    elif differing[0].path == ("effect", STOPPED_TASK):
        yield f"Undisturbed, a later write {STOPPED_TASK.format(differing[0].name)}. That write never came."
    if extra := most_telling(ours, theirs):
        is_repeated = any(write[1:] == extra[1:] for write in theirs.writes)
        remark = "once more than it does" if is_repeated else "which it never does"
        yield f"At {extra.at / 1e6:.3f} s, {extra.writer} {ours.describe_write(extra)}, {remark} undisturbed."
