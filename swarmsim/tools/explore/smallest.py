"""Reduces a failure found by `search` to a scenario as short as a hand-written one.

`shrink` keeps the seed, so it may keep an entry only because that shifts later events by a millisecond. This module
also tries other seeds, and replaces event triggers and selectors with fixed times and node names.

It takes shortcuts, and confirms the result with a full run. It first keeps only the service that the violation names
and the entries before it, and stops each candidate at its first violation, or when that is overdue. `shrink` can
therefore sometimes remove more. Every candidate starts from the beginning, because forking at the point where it
differs costs as much as it saves.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from math import ceil

from swarmsim.analysis.checks.violation import Violation
from swarmsim.analysis.invariants.last_pause import PROBE
from swarmsim.api.values import Micros, format_duration
from swarmsim.errors import ScenarioError
from swarmsim.runner.batch.time_limit import limit_cpu_time
from swarmsim.runner.comparison import provisionally
from swarmsim.runner.gc_tuning import infrequent_gc
from swarmsim.runner.run import run
from swarmsim.scenario.language import time_refs
from swarmsim.scenario.loader import Scenario
from swarmsim.trace.events import FaultStarted, StepSent
from .candidates import CandidateRunner, deadline_for
from .generators.generate import base_file
from .generators.setup import YamlDict
from .reductions import FEWER_ENTRIES, FEWER_NODES, mentions, with_single_node, without_services, without_unused_objects
from .search import (
    REFUSED,
    REPORT_EVERY,
    TIMED_OUT,
    GeneratedRun,
    explore_seed,
    judge_scenario,
    run_with_invariants,
    scenario_for_seed,
)
from .shrink import minimize

#: Up to `MAX_ATTEMPTS` failures with the same cause are shrunk, until one has at most `TARGET_ENTRIES` entries.
MAX_ATTEMPTS, TARGET_ENTRIES = 3, 3
#: The number of seeds with which the removal of each entry is tried, and the most runs that this may take.
SEEDS_PER_REMOVAL, MAX_RESEEDED_RUNS = 12, 48
#: A longer run does not get a fixed end, because most of its candidates can end much sooner.
MAX_FIXED_RUN: Micros = 3_600_000_000


def shrink_failure(base: Scenario | None, failure: GeneratedRun) -> tuple[GeneratedRun, YamlDict]:
    """Minimize the scenario of a failure. Return its record and the minimized scenario."""
    file = base_file(base)
    data = failure.scenario or _scenario_of(failure, base)
    if failure.cause == TIMED_OUT:
        return failure, _with_checks(data)

    if failure.judgement.name == REFUSED:  # the rejection would hide any error caused by removing other parts
        small, _ = minimize(data, CandidateRunner(failure, file).fails, reductions=FEWER_ENTRIES)
        return failure, _with_checks(small)
    with infrequent_gc():
        with provisionally():
            small = _minimized(data, failure, file, CandidateRunner(failure, file).fails)
        if shrunk := _confirmed(small, file, failure):
            return shrunk
        # The shortcuts have led to a different failure, so judge every candidate in full.
        small = _minimized(data, failure, file, lambda smaller: judge_scenario(smaller, file).cause == failure.cause)
        return _confirmed(small, file, failure) or (failure, _with_checks(data))


def _scenario_of(failure: GeneratedRun, base: Scenario | None) -> YamlDict:
    """Generate the scenario of a record from a log again. Its repairs are known only after a run."""
    if failure.cause != TIMED_OUT:
        again = explore_seed(None if base is None else base.data, base_file(base), failure.seed)
        if again.scenario is not None:
            return again.scenario
    with limit_cpu_time():
        return scenario_for_seed(failure.seed, base, failure.reads_load)


def _minimized(data: YamlDict, failure: GeneratedRun, file: str, fails: Callable[[YamlDict], bool]) -> YamlDict:
    problem = failure.judgement.findings[0].problem
    needed = {problem.service} & (data.get("services") or {}).keys()
    # A probe after the violation only keeps the run going. It is set aside, and `_final_forms` tries to do without it.
    probes = [entry for entry in data["timeline"] if _is_probe(entry)]
    is_probe_late = failure.was_stopped and bool(probes) and problem.at < min(_start(probes[0]), MAX_FIXED_RUN)
    end: YamlDict = {}
    if is_probe_late:
        data, end = _without_probe(data), {"stop_at": format_duration(deadline_for(problem.at))}
    results: dict[str, bool] = {}

    def still_fails(smaller: YamlDict) -> bool:
        key = repr(smaller)
        if key not in results:
            results[key] = needed <= (smaller.get("services") or {}).keys() and fails({**smaller, **end})
        return results[key]

    data = next(filter(still_fails, (guess for guess in _guesses(data, problem) if guess != data)), data)
    repeated = (FEWER_ENTRIES[-1], *FEWER_NODES)
    data, _ = minimize(data, still_fails, repeated=repeated)
    while len(_without_probe(data)["timeline"]) > TARGET_ENTRIES:
        shorter = next(filter(still_fails, islice(_without_one_entry(data, file), MAX_RESEEDED_RUNS)), None)
        if shorter is None:
            break
        data, _ = minimize(shorter, still_fails, repeated=repeated)
    return _with_probe(data, probes[0]) if is_probe_late else data


def _with_probe(data: YamlDict, probe: YamlDict) -> YamlDict:
    data = {**data, "timeline": [*data["timeline"], probe]}
    return {**data, "services": {**data["services"], PROBE: {"image": f"{PROBE}:1"}}} if "create" in probe else data


def _guesses(data: YamlDict, problem: Violation) -> Iterator[YamlDict]:
    """Yield scenarios that keep only what the problem points to, smallest first.

    Most failures need only their own service, and no entry that starts after them.
    """
    earlier = [entry for entry in data["timeline"] if not problem.at or _start(entry) <= problem.at or _is_probe(entry)]
    data = {**data, "timeline": earlier}
    if "services" in data:
        focused = without_services(data, data["services"].keys() - {problem.service, PROBE})
        if problem.service:
            own_entries = [entry for entry in focused["timeline"] if mentions(entry, (problem.service, PROBE))]
            alone = without_unused_objects({**focused, "timeline": own_entries})
            yield from with_single_node(alone)
            yield alone
        yield without_unused_objects(focused)
        yield focused
    yield data


def _start(entry: YamlDict) -> Micros:
    """Return the earliest time at which an entry can start."""
    return time_refs.parse(entry.get("at", "0s"), allow_range=True).low


def _is_probe(entry: YamlDict) -> bool:
    return PROBE in (entry.get("create"), entry.get("name"))


def _without_one_entry(data: YamlDict, file: str) -> Iterator[YamlDict]:
    """Yield the scenario without each entry, with several seeds.

    The seeds differ by multiples of `REPORT_EVERY`, so that a crash in the text report still occurs with each of them.
    """
    timelines = [data["timeline"]]
    with suppress(Exception), limit_cpu_time():  # the failure may be a crash
        timelines.insert(0, _resolved_timeline(data, file))
    for turn in range(SEEDS_PER_REMOVAL):
        for timeline in timelines:
            for i in range(len(timeline)):
                yield {**data, "timeline": timeline[:i] + timeline[i + 1 :], "seed": data["seed"] + turn * REPORT_EVERY}


def _resolved_timeline(data: YamlDict, file: str) -> list[YamlDict]:
    """Return the timeline with the actual start time and target of each entry, so that none depends on another."""
    result = run_with_invariants(Scenario.from_data(data, file), data["seed"])
    started = {r.event.entry: r for r in result.trace.of(FaultStarted, StepSent)}
    timeline = []
    for original, entry in zip(data["timeline"], result.scenario.timeline, strict=True):
        resolved = dict(original)
        if (recorded := started.get(entry.label)) is not None:
            resolved.pop("when", None)
            resolved["at"] = format_duration(ceil(recorded.at / 1000) * 1000)  # rounded up to a millisecond
            selects_nodes = entry.action.selector_fields[entry.verb] == "nodes" and not entry.action.has_groups
            if selects_nodes and len(recorded.event.nodes) == 1:
                resolved[entry.verb] = recorded.event.nodes[0]
        timeline.append(resolved)
    return timeline


def smallest_failure(base: Scenario | None, failures: Iterable[GeneratedRun]) -> tuple[GeneratedRun, YamlDict]:
    """Shrink failures with the same cause. Return the first that ends up with few entries, or else the shortest."""
    shrunk = []
    for failure in islice(failures, MAX_ATTEMPTS):
        record, data = shrink_failure(base, failure)
        shrunk.append((record, data))
        if len(data["timeline"]) <= TARGET_ENTRIES:
            break
    return min(shrunk, key=lambda item: len(item[1]["timeline"]))


def _without_probe(data: YamlDict) -> YamlDict:
    data = without_services(data, [PROBE]) if "services" in data else data
    return {**data, "timeline": [entry for entry in data["timeline"] if not _is_probe(entry)]}


def _confirmed(data: YamlDict, file: str, failure: GeneratedRun) -> tuple[GeneratedRun, YamlDict] | None:
    """Run the file that the user will get, as `swarmsim run` does. Return None if it does not have the failure."""
    # Errors are expected: another entry may refer to the probe, or the failure may be a crash.
    with suppress(Exception):
        for candidate in _final_forms(data, file):
            with suppress(ScenarioError), limit_cpu_time():
                result = run(Scenario.from_data(candidate, file))
                if result.judgement.signature == failure.cause:
                    return GeneratedRun.of_judgement(file, failure.seed, result.judgement), candidate
    record = judge_scenario(data, file)
    return (replace(record, seed=failure.seed), _with_checks(data)) if record.cause == failure.cause else None


def _final_forms(data: YamlDict, file: str) -> Iterator[YamlDict]:
    """Yield the scenario without its `probe` first. Most failures show without it, if the run lasts as long."""
    shorter = _without_probe(data)
    if shorter["timeline"] != data["timeline"]:
        yield _with_checks(shorter)
        yield shorter  # the standard checks may decide sooner
        ended_at = run_with_invariants(Scenario.from_data(data, file), data["seed"]).ended_at
        seconds = (ended_at // 10_000_000 + 1) * 10  # the next multiple of ten
        yield _with_checks({**shorter, "duration": f"{seconds}s"})
    yield _with_checks(data)


def _with_checks(data: YamlDict) -> YamlDict:
    """Add `checks` to the scenario, so that `run` and `test` judge it as `explore` did. Drop empty sections."""
    return {**{key: value for key, value in data.items() if value != {}}, "checks": data.get("checks", "invariants")}
