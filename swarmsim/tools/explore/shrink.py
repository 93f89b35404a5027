"""Minimizes a failing scenario, as long as it keeps failing in the same way with the same seed.

This is delta debugging without complements (Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input",
2002): remove something, run again, and keep the change if the run still fails. Large parts are removed first, then
single items. Finally, settings are dropped and times are rounded. The result may not be the smallest possible, but no
single part of it can be removed.

"The same way" means that the first failing verdict fails again with the same kind of violation, and that the run has
the same outcome. So a violation cannot turn into an unsatisfiable service. The random stream of an entry without a
`name` depends on its verb and position (docs/scenarios.md#time), so removing one entry can change later ones. Every
candidate is therefore run.

A failure also stays a component's own: if the input passes without all components, or without one of them, so must each
candidate. An exception in a component is the same failure if it has the same class, and comes from the same line.

No key of a scenario asks for the verdict *survives*. If that one fails, the scenario is minimized without the entries
of `--failure`, and the option is applied to each candidate.
"""

import os
import traceback
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Any, NamedTuple, SupportsIndex

from swarmsim.api.values import format_duration
from swarmsim.errors import ComponentError, SwarmsimError
from swarmsim.scenario.language.rates import RATE_KEYS
from swarmsim.scenario.options.arguments import check_callbacks
from swarmsim.scenario.options.seeds import read_seed
from swarmsim.trace.events import FaultStarted
from .reductions import ALL_REDUCTIONS, FEWER_ENTRIES, Reduction, YamlDict, with_rounded_times

if TYPE_CHECKING:
    from swarmsim.runner.result import Result
    from swarmsim.scenario.loader import Scenario

FailureSignature = tuple[str, str, str]  # state, verdict, and the signature of its first violation

#: After this many runs, the smallest scenario so far is returned.
MAX_RUNS = 1_000


class Shrunk(NamedTuple):
    data: YamlDict
    result: Result  # of the smaller scenario
    runs: int


class ShrunkError(NamedTuple):
    data: YamlDict
    error: SwarmsimError  # of the smaller scenario
    runs: int


def failure_signature(result: Result) -> FailureSignature | None:
    """Identify the first verdict that is FAIL, or else the first that is UNKNOWN. Return None if all passed.

    Any removal can leave something untested, so such a verdict comes last, and must keep its reason.
    """
    for state in ("FAIL", "UNKNOWN"):
        for verdict in result.decided:
            if verdict.state == state:
                return state, verdict.name, verdict.violations[0].signature if verdict.violations else ""
    return next((("UNKNOWN", verdict.name, verdict.seen) for verdict in result.untested), None)


def shrink(
    scenario: Scenario | str | os.PathLike[str],
    seed: SupportsIndex | None,
    progress: Callable[[int, int], None] | None = None,
    strict: bool = False,
    script: Sequence[str] = (),
) -> Shrunk | None:
    """Remove everything from a `Scenario` or a file that its failure does not need. Return None if it passes.

    `progress(runs, entries_left)` is called after each run. With `strict`, SwarmKit limitations and unjudged runs count
    as failures. `script` is a user's command to run each time; only the timeline is minimized then.
    """
    from swarmsim.scenario.run_spec import read_scenario
    from ..judged_run import judged, run

    scenario = read_scenario(scenario)
    seed = scenario.seed if seed is None else read_seed(seed)
    check_callbacks(progress=progress)
    if not script:
        return _shrink(scenario, seed, progress, lambda variant: run(variant, seed, strict=strict), False)
    from ..scripts.runs import NOT_REPEATED, CommandRunner, SearchEnded

    runner = CommandRunner(tuple(script))
    try:
        return _shrink(scenario, seed, progress, lambda variant: judged(runner.run(variant, seed).result, strict), True)
    except SearchEnded as ended:
        raise SwarmsimError(f"{scenario.file}: the command {ended}\n{NOT_REPEATED}") from None


def _shrink(
    scenario: Scenario,
    seed: int,
    progress: Callable[[int, int], None] | None,
    run_once: Callable[[Scenario], Result],
    has_script: bool,
) -> Shrunk | None:
    from swarmsim.scenario.loader import Scenario
    from swarmsim.scenario.run_spec import RunSpec

    result = replace(run_once(scenario), counts_similar_runs=False)
    expected, outcome = failure_signature(result), result.outcome
    if expected is None:
        return None
    failure = needed_failure(result)
    is_own_failure = _own_failure_check(scenario, run_once)

    def load(data: YamlDict) -> Scenario:
        if failure:
            return RunSpec(scenario.file, keys=data).adding(failure=failure).load()
        return Scenario.from_data(data, scenario.file)

    def fails(data: YamlDict) -> bool:
        nonlocal result
        try:
            candidate = load(data)
            rerun = replace(run_once(candidate), counts_similar_runs=False)
        except SwarmsimError:  # the scenario refers to something that was removed
            return False
        if failure_signature(rerun) != expected or rerun.outcome is not outcome or not is_own_failure(candidate):
            return False
        result = rerun
        return True

    start = scenario if has_script else result.scenario  # a replay may have adjusted it
    reductions = (*FEWER_ENTRIES, with_rounded_times) if has_script else ALL_REDUCTIONS
    keys = _without_failure(start, failure) if failure else start.data
    if start.has_rates and not failure and fails(written := with_failures_written_out(result)):
        keys = written
    data, runs = minimize({**keys, "seed": seed}, fails, progress, reductions)
    return Shrunk(data, replace(result, counts_similar_runs=True), runs)


def shrink_error(
    scenario: Scenario, seed: int, error: SwarmsimError, progress: Callable[[int, int], None], strict: bool
) -> ShrunkError:
    """Remove everything from a scenario that a component does not need to raise `error`."""
    from swarmsim.scenario.loader import Scenario
    from ..judged_run import run

    def run_once(variant: Scenario) -> Result:
        return replace(run(variant, seed, strict=strict), counts_similar_runs=False)

    is_own_failure = _own_failure_check(scenario, run_once)

    def fails(data: YamlDict) -> bool:
        nonlocal error
        try:
            candidate = Scenario.from_data(data, scenario.file)
        except SwarmsimError:  # the scenario refers to something that was removed
            return False
        try:
            run_once(candidate)
        except SwarmsimError as raised:
            if _origin(raised) == _origin(error) and is_own_failure(candidate):
                error = raised
                return True
        return False

    data, runs = minimize({**scenario.data, "seed": seed}, fails, progress)
    return ShrunkError(data, error, runs)


def _origin(error: SwarmsimError) -> tuple[type, str, int | None]:
    """Return the class of the original exception, and its file and line, preferably in the user's code."""
    raised = error.__cause__ or error
    if isinstance(error, ComponentError):
        return type(raised), error.problem.file, error.problem.line
    frame = traceback.extract_tb(raised.__traceback__)[-1]
    return type(raised), frame.filename, frame.lineno


def _own_failure_check(scenario: Scenario, run_once: Callable[[Scenario], Result]) -> Callable[[Scenario], bool]:
    """Return a function that says whether a candidate passes without the components that `scenario` passes without."""

    def passes_without(variant: Scenario, removed: Sequence[str]) -> bool:
        kept = tuple(kind for kind in variant.components if kind.__name__ not in removed)
        try:
            result = run_once(variant.copy_with(components=kept, compares=variant.compares and bool(kept)))
            return not replace(result, counts_similar_runs=False).objections
        except SwarmsimError:
            return False

    names = tuple(kind.__name__ for kind in scenario.components)
    removals = dict.fromkeys([names, *((name,) for name in names)])
    helpful = [removed for removed in removals if removed and passes_without(scenario, removed)]
    return lambda candidate: all(passes_without(candidate, removed) for removed in helpful)


def with_failures_written_out(result: Result) -> YamlDict:
    """Return the scenario's keys with one entry for each failure that the run drew, instead of the rates."""
    data = result.scenario.data
    entries = {entry.label: entry for entry in result.scenario.timeline if entry.rate is not None}
    timeline = [entry for entry in data["timeline"] if "mtbf" not in entry]
    for recorded in result.trace.of(FaultStarted):
        fault: FaultStarted = recorded.event
        if fault.entry not in entries:
            continue
        keys = data["timeline"][entries[fault.entry].index]
        settings = {key: keys[key] for key in keys if key not in ("at", "when", "wait", "name", *RATE_KEYS)}
        targets = fault.tasks or fault.nodes
        settings[fault.kind] = targets[0] if len(targets) == 1 else list(targets)
        if fault.groups:
            settings[fault.kind] = [list(group) for group in fault.groups]
        if fault.duration is not None:
            settings["for"] = format_duration(fault.duration)
        timeline.append({"at": format_duration(recorded.at), **settings})
    return {**data, "timeline": timeline, "duration": format_duration(result.ended_at)}


def needed_failure(result: Result) -> tuple[str, ...]:
    """Return the value of `--failure` if a failed run would pass without the judge of that option."""
    failure = result.scenario.origin.overrides.failure
    return failure if failure and not replace(result, further_judge=None).objections else ()


def _without_failure(scenario: Scenario, failure: Sequence[str]) -> YamlDict:
    from swarmsim.scenario.survival.failure_cases import cases_by_name

    added = [entry for case in cases_by_name(scenario, failure) for entry in case.entries]
    return {**scenario.data, "timeline": [entry for entry in scenario.data["timeline"] if entry not in added]}


def minimize(
    data: YamlDict,
    fails: Callable[[YamlDict], bool],
    progress: Callable[[int, int], None] | None = None,
    reductions: Sequence[Reduction] = ALL_REDUCTIONS,
    repeated: Sequence[Reduction] | None = None,
) -> tuple[YamlDict, int]:
    """Return a failing scenario from which nothing more can be removed, and the number of runs that it took.

    After one round of `reductions`, those in `repeated` are tried until none succeeds. By default, that is all of them.
    """
    tried = {repr(data)}
    previous = None
    while data is not previous:
        previous = data
        for reduction in reductions:
            position = 0  # after a success, the next candidate of the smaller scenario is at the same position
            while len(tried) < MAX_RUNS and (smaller := next(islice(reduction(data), position, None), None)):
                is_new = repr(smaller) not in tried
                tried.add(repr(smaller))
                if is_new and fails(smaller):
                    data = smaller
                else:
                    position += 1
                if is_new and progress is not None:
                    progress(len(tried), _entry_count(data))
        reductions = reductions if repeated is None else repeated
    return data, len(tried)


def _entry_count(data: YamlDict) -> int:
    return len(data.get("timeline") or [])


def describe_reduction(data: YamlDict, smaller: YamlDict) -> str:
    """Return a text such as `2 of 6 entries, 1 of 3 expectations, 1 of 3 services, 2 of 11 nodes are left`."""
    counts = {"entries": "timeline", "expectations": "expect", "services": "services"}
    pairs = [(label, len(data.get(key) or ()), len(smaller.get(key) or ())) for label, key in counts.items()]
    pairs.append(("nodes", _node_count(data["cluster"]), _node_count(smaller["cluster"])))
    parts = [f"{after} of {before} {label}" for label, before, after in pairs if before]
    if any("mtbf" in entry for entry in data.get("timeline") or ()):  # its failures may have become entries
        parts[0] = f"{_entry_count(smaller)} of the entries and failures"
    return ", ".join(parts) + " are left"


def _node_count(cluster: Mapping[str, Any]) -> int:
    counts = [cluster.get("managers", 0), cluster.get("workers", 0)]
    return sum(count if isinstance(count, int) else len(count) for count in counts)
