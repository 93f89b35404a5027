"""Implements `test --crash-points`: interrupts the leader or a program at each commit (docs/crash-points.md).

Each point becomes an ordinary scenario: the user's, with a `crash_point` in one entry or in `command`, with more time,
and without the expectations that the interruption itself would break. `analysis/judging/same_end.py` judges its run.
"""

import os
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import SupportsIndex

from swarmsim.analysis.checks import UNKNOWN, Convergence
from swarmsim.analysis.checks.explanations import explain_all
from swarmsim.analysis.checks.outcome import Outcome
from swarmsim.analysis.checks.verdict import SAME_END, Verdict
from swarmsim.analysis.judging.commits import OWN, Commit
from swarmsim.analysis.judging.end_state import PROGRAM, UPDATE
from swarmsim.analysis.judging.program_expectations import lasting_conditions
from swarmsim.analysis.judging.rhythm import describe_stopped_jobs
from swarmsim.analysis.judging.same_end import MAX_SETTLING, Undisturbed, describe_interruption
from swarmsim.api.values import TEN_YEARS, Micros, format_duration
from swarmsim.bugs import describe_bug
from swarmsim.errors import ComponentError, SwarmsimError
from swarmsim.runner.batch.interruptions import Interruption, run_interrupted
from swarmsim.runner.result import Result
from swarmsim.scenario.language.resolved import Expectation
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.arguments import read_count
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from swarmsim.text import capitalize_first, count_of, join_and
from ..judged_run import run
from .crash_point_report import CrashPoints, Effect
from .crash_point_targets import Leader, Target

MAX_POINTS = 200
MAX_DETAILS = 3  # sentences on a failed check
_UNFINISHED = ("new", "pending", "assigned", "accepted", "preparing", "ready", "starting", "running")


def crash_points(
    scenario: Scenario | str | os.PathLike[str],
    seed: SupportsIndex | None = None,
    *,
    components: Sequence[type | str] | type = (),
    strict: bool = False,
    max_points: int = MAX_POINTS,
    jobs: int | None = None,
) -> CrashPoints:
    """Interrupt the leader after each commit of a run, like `swarmsim test --crash-points`. Write no files.

    The result is true if the undisturbed run and all interrupted runs pass, so `assert` works on it.
    """
    max_points = read_count(max_points, "max_points", least=1)
    jobs = None if jobs is None else read_count(jobs, "jobs")
    result = run(scenario, seed, components=components, gossip=False, strict=strict)
    result = result.as_if_tested()  # the crash points will test its expectations
    report = CrashPoints(result.scenario.file, result.seed, result.is_strict)
    if result.scenario.crash_point is not None:
        raise SwarmsimError("the scenario has a crash point already; use swarmsim.run for it")
    if result.passed:
        try_points(report, Leader(), result.scenario, result.ended_at, max_points, jobs)
    else:
        report.give_up(result.state, f"the undisturbed run does not pass: {_main_failure(result)}")
    return report


def _main_failure(result: Result) -> str:
    [(_, explanation), *_] = explain_all(result.verdicts, result.history)
    return explanation.headline


def try_points(
    report: CrashPoints,
    target: Target,
    scenario: Scenario,
    ended_at: Micros,
    max_points: int,
    jobs: int | None,
    progress: Callable[[int, int], None] = lambda done, total: None,
) -> None:
    """Try the points of a run that has passed and ended at that time. Each result is added to the report at once."""
    reference = _longer_run(report, target, scenario, ended_at)
    undisturbed = Undisturbed.of(reference)
    commits = list(undisturbed.commits.values())
    if reference.program:
        commits = list(_without_idle_repetitions(commits))
        report.job_notes = [f"note: in a longer undisturbed run, {text}" for text in describe_stopped_jobs(reference)]
    points = {c.at: c for c in find_points(commits, reference, ended_at) if target.interruptions(c)}
    if not points:
        report.give_up("UNKNOWN", f"there is no crash point, because {target.why_no_point(reference)}")
        return
    # A component that never rests leaves convergence undecided at any end. The points then have a caveat.
    if any(not v.passed and (v.name, v.state) != (Convergence.name, UNKNOWN) for v in reference.decided):
        report.give_up("UNKNOWN", f"the undisturbed run does not pass if it lasts longer: {_main_failure(reference)}")
        return
    logic = _names_of_logic(reference)
    commits = _without_later_rounds(commits, undisturbed, ended_at)
    if reference.program and not scenario.has_controller:  # a script writes later only if it is run again
        commits = [commit for commit in commits if commit.at <= ended_at]
    report.total, report.untried = len(points), list(_untried_writes(logic, commits, ended_at))
    chosen = [points[at] for at in choose_points({at: point.rank for at, point in points.items()}, max_points)]
    cases = [(point, how, point.at) for point in chosen for how in target.interruptions(point)]
    cases += target.read_cases(chosen)
    if logic:
        for point, label in _entries_to_miss(chosen, reference, undisturbed):
            cases.append((point, {**target.interruptions(point)[0], "away_until": label}, point.at))
            if reference.program and point.rank != OWN:  # a restart would also clear a stale cache
                cases.append((point, {"effect": "freeze", "away_until": label}, point.at))
    interruptions, written = [], {e.text: scenario.data["expect"][e.index] for e in scenario.expect}
    for point, how, at in cases:
        disturbs_only_program = reference.program and "away_until" not in how and how["effect"] != "kill_task"
        lasting = list(lasting_conditions(scenario, reference, at)) if disturbs_only_program else []
        report.not_judged = [text for text in report.not_judged if text not in lasting]
        interruptions.append(Interruption(how, report.seed, point.name, tuple(written[text] for text in lasting)))
    base, judge = RunSpec(scenario.file, keys=report.keys), partial(_judge, target, undisturbed)
    for done, effect in enumerate(run_interrupted(base, interruptions, judge, jobs)):
        report.add(cases[done][0].at, interruptions[done], effect)
        progress(done + 1, len(interruptions))
    report.is_complete = True
    if report.passed and logic and not any(point.writer in logic for point in chosen):
        report.give_up("UNKNOWN", f"no write of {join_and(logic)} was tried")
    elif report.passed and report.strict and (report.untried or report.tried < report.total):
        report.give_up("FAIL", "a strict run must try every crash point")


def _without_idle_repetitions(commits: list[Commit]) -> Iterator[Commit]:
    """Keep only the first of the equal commits that change nothing, which a program may make at every poll."""
    seen = set()
    for commit in commits:
        if not commit.changes_nothing or (commit.writer, commit.target) not in seen:
            yield commit
        if commit.changes_nothing:
            seen.add((commit.writer, commit.target))


def _without_later_rounds(commits: list[Commit], undisturbed: Undisturbed, until: Micros) -> list[Commit]:
    """Leave out the commits after `until` with which a periodic controller only repeats earlier changes."""
    if undisturbed.rhythm is None:
        return commits
    repeated = set[Micros]()
    new = {w.at for w in undisturbed.state.writes if w.fact not in undisturbed.unsettled and w.fact.path != UPDATE}
    for times in undisturbed.rhythm.times.values():
        if times[0] <= until and times[-1] > undisturbed.rhythm.end // 2:
            repeated.update(times)
        else:
            new.update(times)
    return [commit for commit in commits if commit.at <= until or commit.at in new or commit.at not in repeated]


def _names_of_logic(reference: Result) -> list[str]:
    if reference.program:
        return [PROGRAM]
    return [kind.__name__ for kind in reference.scenario.components if issubclass(kind, Orchestrator)]


def _entries_to_miss(points: list[Commit], reference: Result, undisturbed: Undisturbed) -> Iterator[tuple[Commit, str]]:
    """Yield points with the entry that follows. Of those between which the logic does nothing, the first is enough."""
    steady_at = reference.history.entries.steady_at
    # An entry with a condition may wait for the logic itself, and so may `steady`.
    labels = {entry.label for entry in reference.scenario.timeline if entry.when is None and not entry.is_drawn}
    previous = ""
    for point in sorted(point for point in points if steady_at is not None and point.at > steady_at):
        label = next((label for label, entry in undisturbed.entries.items() if entry.at > point.at), "")
        if label in labels and (point.rank == OWN or label != previous):
            yield point, label
        previous = label


def _longer_run(report: CrashPoints, target: Target, scenario: Scenario, ended_at: Micros) -> Result:
    """Run the scenario to which each interruption is added, and put its keys into the report.

    It lasts twice as long as the user's, so that all the work can be done again. Doubling adds at most a day.
    """
    duration = min(ended_at + min(ended_at, 2 * MAX_SETTLING) + target.extra_time, TEN_YEARS)
    keys = {key: value for key, value in scenario.data.items() if key not in ("stop_at", "strict", "expect")}
    keys["duration"] = format_duration(duration - duration % 1_000_000)
    if scenario.compares:
        keys["checks"] = "invariants"
    kept = [e for e in scenario.expect if is_about_the_end(e)]
    while True:
        report.keys = {**keys, "expect": [scenario.data["expect"][e.index] for e in kept]}
        report.not_judged = [e.text for e in scenario.expect if e not in kept]
        result = target.run_undisturbed(RunSpec(scenario.file, keys=report.keys).load(), report.seed).as_if_tested()
        # An expectation may describe a state that lasts only until the end of the user's run.
        failed = {verdict.name for verdict in result.verdicts if not verdict.passed}
        if failed.isdisjoint(e.text for e in kept):
            return result
        kept = [e for e in kept if e.text not in failed]


def is_about_the_end(e: Expectation) -> bool:
    """Return False for an expectation with a time, one that counts what happened, or one that names the leader."""
    if e.kind is None:
        return e.bound is None
    is_timed = (
        e.after or e.from_ or e.until or not e.kind.is_state or (e.property == "tasks" and e.state not in _UNFINISHED)
    )
    return not is_timed and (e.subject != "leader" or isinstance(e.target, str))


def find_points(commits: list[Commit], result: Result, until: Micros) -> list[Commit]:
    """Return the commits up to that time: all of the user's own, and the others from `steady` on."""
    steady_at = result.history.entries.steady_at
    since = until if steady_at is None else steady_at
    return [commit for commit in commits if commit.at <= until and (commit.rank == OWN or commit.at > since)]


def _untried_writes(logic: list[str], commits: list[Commit], until: Micros) -> Iterator[str]:
    """Name the logic that writes nothing, and count its commits after `until`."""
    for name in logic:
        times = [commit.at for commit in commits if commit.writer == name]
        if not times:
            yield f"{name} wrote nothing, so no crash point tests it"
        if late := sum(at > until for at in times):
            yield f"not tried: {count_of(late, 'write')} of {name} after the end of your run; set a longer `duration`"


def choose_points(points: dict[Micros, int], limit: int) -> list[Micros]:
    """Return at most `limit` points, by rank. Of a rank that does not fit, take points that are spread over the run."""
    chosen: list[Micros] = []
    for rank in sorted(set(points.values())):
        times = [at for at in points if points[at] == rank]
        count = min(len(times), limit - len(chosen))
        chosen += [times[n * len(times) // count] for n in range(count)]
    return chosen


def _judge(target: Target, undisturbed: Undisturbed, scenario: Scenario, seed: int) -> Effect:
    """Run one point. An exception in a component is a failure of that point, because the undisturbed run has none."""
    try:
        result, notes = target.run_point(scenario, seed, undisturbed)
        effect = _effect(result)
        return effect if result.passed else effect._replace(sentences=(*effect.sentences, *notes))
    except Exception as error:
        how = target.describe(scenario)
        if isinstance(error, SwarmsimError):
            place = (error.problem.file, str(error.problem.line)) if isinstance(error, ComponentError) else ()
            return Effect("FAIL", ("error", *place), "ends with an error", (how, f"Then it stopped at {error}"))
        return Effect("BUG", ("bug", type(error).__name__), "ends with a bug in swarmsim", (how, describe_bug(error)))


def _effect(result: Result) -> Effect:
    if failed := [verdict for verdict in result.verdicts if not verdict.passed]:
        return _effect_of_failure(result, failed)
    caveats = [verdict for verdict in result.verdicts if verdict.caveat]
    # The undisturbed run has already reported this one.
    caveats = [verdict for verdict in caveats if verdict.caveat_kind != "uncertain-clock"]
    if not caveats:
        return Effect("PASS")
    verdict = next((verdict for verdict in caveats if verdict.name == SAME_END), caveats[0])
    interruption = describe_interruption(result)
    reason = next((finding for finding in result.judgement.findings if finding.name == verdict.caveat_kind), None)
    if reason is None:
        sentences = (interruption, f"{capitalize_first(verdict.caveat)}.")
        return Effect("PASS", (verdict.caveat_kind,), "is not fully judged", sentences, result.judgement)
    seen = (
        f"At the end, {verdict.violations[0].message}." if verdict.name == SAME_END else f"It fails `{verdict.name}`."
    )
    summary, why = "is not fully judged", f"That may be because {reason.reason}."
    if reason.outcome is Outcome.LIMITATION:
        summary, why = "ends differently by SwarmKit's design", f"SwarmKit limitation `{reason.name}`: {reason.reason}."
    return Effect("PASS", (reason.name,), summary, (interruption, seen, why), result.judgement)


def _effect_of_failure(result: Result, failed: list[Verdict]) -> Effect:
    key = tuple(sorted(part for verdict in failed for part in _signature(verdict)))
    explained = {verdict.name: explanation for verdict, explanation in explain_all(failed, result.history)}
    if any(verdict.name == SAME_END and verdict.violations for verdict in failed):
        same_end = explained.pop(SAME_END)
        # An expectation on the end only repeats the difference.
        checks = [name for name in explained if any(v.name == name and not v.expectation for v in failed)]
        also = [f"Another check fails too: {explained[name].headline}." for name in checks[:1]]
        return Effect(result.state, key, "ends differently", (*same_end.sentences, *also), result.judgement)
    first = next(iter(explained.values()))
    details = [f"{text.rstrip('.')}." for text in first.sentences[:MAX_DETAILS]]
    sentences = (describe_interruption(result), f"Then: {first.headline}.", *details)
    return Effect(result.state, key, "fails" if result.state == "FAIL" else "is undecided", sentences, result.judgement)


def _signature(verdict: Verdict) -> set[str]:
    """Return what failures have in common if they have the same effect: the fields that differ, or the broken rule."""
    if verdict.name == SAME_END:
        return {repr(problem.facts["fact"]) for problem in verdict.violations}
    return {f"{verdict.name}/{problem.kind}" for problem in verdict.violations} or {verdict.name}
