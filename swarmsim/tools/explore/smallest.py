"""Reduces a failure found by `search` to a scenario as short as a hand-written one.

`shrink` keeps the seed, so it may keep an entry only because that shifts later events by a millisecond. This module
also tries other seeds, and replaces event triggers and selectors with fixed times and node names.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import islice
from math import ceil

from swarmsim.analysis.invariants.last_pause import PROBE
from swarmsim.api.values import format_duration
from swarmsim.runner.batch.time_limit import limit_cpu_time
from swarmsim.runner.comparison import WORSE, provisionally
from swarmsim.runner.run import run
from swarmsim.scenario.loader import Scenario
from swarmsim.trace.events import FaultStarted, StepSent
from .generators.generate import base_file
from .generators.setup import YamlDict
from .search import (
    REFUSED,
    REPORT_EVERY,
    TIMED_OUT,
    GeneratedRun,
    judge_scenario,
    run_with_invariants,
    scenario_for_seed,
)
from .shrink import minimize

#: Up to `MAX_ATTEMPTS` failures with the same cause are shrunk, until one has at most `TARGET_ENTRIES` entries.
MAX_ATTEMPTS, TARGET_ENTRIES = 10, 3
#: The number of seeds with which the removal of each entry is tried.
SEEDS_PER_REMOVAL = 12


def shrink_failure(base: Scenario | None, failure: GeneratedRun) -> tuple[GeneratedRun, YamlDict]:
    """Minimize the scenario of a failure. Return its record and the minimized scenario."""
    file = base_file(base)
    with limit_cpu_time():
        data = scenario_for_seed(failure.seed, base)
    if failure.cause == TIMED_OUT:
        return failure, _with_checks(data)

    is_refused = failure.judgement.name == REFUSED

    def fails(candidate: YamlDict) -> bool:
        if is_refused and {**candidate, "timeline": data["timeline"]} != data:
            return False  # the rejection would hide any error caused by removing other parts
        return judge_scenario(candidate, file).cause == failure.cause

    candidate: YamlDict | None = data
    if failure.judgement.name == WORSE:  # confirming every step would take twenty runs each
        with provisionally():
            small, _ = minimize(data, fails)
        candidate = small if fails(small) else data
    while candidate is not None:
        small, _ = minimize(candidate, fails)
        record, final = _without_probe(small, file, failure)
        if len(final["timeline"]) <= TARGET_ENTRIES:
            break
        candidate = next(filter(fails, _without_one_entry(small, file)), None)
    return record, final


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
            if entry.action.selector_fields[entry.verb] == "nodes" and len(recorded.event.nodes) == 1:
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


def _without_probe(data: YamlDict, file: str, failure: GeneratedRun) -> tuple[GeneratedRun, YamlDict]:
    """Remove the final `probe` service if possible. Most failures show without it, if the run lasts as long."""
    services = {name: service for name, service in (data.get("services") or {}).items() if name != PROBE}
    timeline = [entry for entry in data["timeline"] if PROBE not in (entry.get("create"), entry.get("name"))]
    shorter = {**data, "services": services, "timeline": timeline}
    if timeline != data["timeline"]:
        # Errors are expected: another entry may refer to the probe, or the failure may be a crash.
        with suppress(Exception), limit_cpu_time():
            ended_at = run_with_invariants(Scenario.from_data(data, file), data["seed"]).ended_at
            seconds = (ended_at // 10_000_000 + 1) * 10  # the next multiple of ten
            for variant in (shorter, {**shorter, "duration": f"{seconds}s"}):
                for candidate in (_with_checks(variant), variant):  # the standard checks may decide sooner
                    judgement = run(Scenario.from_data(candidate, file), data["seed"]).judgement
                    if judgement.signature == failure.cause:
                        return GeneratedRun.of_judgement(file, failure.seed, judgement), candidate
    record = judge_scenario(data, file)
    return record if record.cause else failure, _with_checks(data)


def _with_checks(data: YamlDict) -> YamlDict:
    """Add `checks` to the scenario, so that `run` and `test` judge it as `explore` did."""
    return {**data, "checks": data.get("checks", "invariants")}
