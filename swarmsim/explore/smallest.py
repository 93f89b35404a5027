"""Reduces a failure found by `search` to a scenario as short as a hand-written one.

`shrink` keeps the seed, so it may keep an entry only because that shifts later events by a millisecond. This module
also tries other seeds, and replaces event triggers and selectors with fixed times and node names.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import islice

from ..api.values import format_duration
from ..batch.time_limit import limited
from ..invariants import PROBE
from ..runner.comparison import WORSE, provisionally
from ..runner.run import run
from ..scenario.loader import Scenario
from ..trace.events import FaultStarted, StepSent
from .begin import Words
from .draw import file_of
from .search import REFUSED, REPORTED, TIMED_OUT, GeneratedRun, drawn, judged, observed
from .shrink import minimal

#: Up to `MAX_ATTEMPTS` failures with the same cause are shrunk, until one has at most `TARGET_ENTRIES` entries.
SHRUNK, FEW = 10, 3
#: The number of seeds with which the removal of each entry is tried.
SEEDS = 12


def smaller(base: Scenario | None, failure: GeneratedRun) -> tuple[GeneratedRun, Words]:
    """Minimize the scenario of a failure. Return its record and the minimized scenario."""
    file = file_of(base)
    with limited():
        data = drawn(failure.seed, base)
    if failure.cause == TIMED_OUT:
        return failure, _judged_alike(data)

    is_refused = failure.judgement.name == REFUSED

    def fails(candidate: Words) -> bool:
        if is_refused and {**candidate, "timeline": data["timeline"]} != data:
            return False  # the rejection would hide any error caused by removing other parts
        return judged(candidate, file).cause == failure.cause

    candidate: Words | None = data
    if failure.judgement.name == WORSE:  # confirming every step would take twenty runs each
        with provisionally():
            small, _ = minimal(data, fails)
        candidate = small if fails(small) else data
    while candidate is not None:
        small, _ = minimal(candidate, fails)
        record, final = _without_probe(small, file, failure)
        candidate = next(filter(fails, _shorter(small, file)), None) if len(final["timeline"]) > FEW else None
    return record, final


def _shorter(data: Words, file: str) -> Iterator[Words]:
    """Yield the scenario without each entry, with several seeds. The seeds agree on whether a report is built."""
    timelines = [data["timeline"]]
    with suppress(Exception), limited():  # the failure may be a crash
        timelines.insert(0, _as_it_happened(data, file))
    for turn in range(SEEDS):
        for timeline in timelines:
            for i in range(len(timeline)):
                yield {**data, "timeline": timeline[:i] + timeline[i + 1 :], "seed": data["seed"] + turn * REPORTED}


def _as_it_happened(data: Words, file: str) -> list[Words]:
    """Return the timeline with the actual start time and target of each entry, so that none depends on another."""
    result = observed(Scenario.from_data(data, file), data["seed"])
    started = {r.event.entry: r for r in result.trace.of(FaultStarted, StepSent)}
    timeline = []
    for original, entry in zip(data["timeline"], result.scenario.timeline, strict=True):
        resolved = dict(original)
        if (recorded := started.get(entry.label)) is not None:
            resolved.pop("when", None)
            resolved["at"] = format_duration(-(-recorded.at // 1000) * 1000)
            if entry.action.selector_fields[entry.verb] == "nodes" and len(recorded.event.nodes) == 1:
                resolved[entry.verb] = recorded.event.nodes[0]
        timeline.append(resolved)
    return timeline


def smallest(base: Scenario | None, failures: Iterable[GeneratedRun]) -> tuple[GeneratedRun, Words]:
    """Shrink failures with the same cause. Return the first that ends up with few entries, or else the shortest."""
    shrunk = []
    for failure in islice(failures, SHRUNK):
        shrunk.append(smaller(base, failure))
        if len(shrunk[-1][1]["timeline"]) <= FEW:
            break
    return min(shrunk, key=lambda item: len(item[1]["timeline"]))


def _without_probe(data: Words, file: str, failure: GeneratedRun) -> tuple[GeneratedRun, Words]:
    """Remove the final `probe` service if possible. Most failures show without it, if the run lasts as long."""
    services = {name: service for name, service in (data.get("services") or {}).items() if name != PROBE}
    timeline = [entry for entry in data["timeline"] if PROBE not in (entry.get("create"), entry.get("name"))]
    shorter = {**data, "services": services, "timeline": timeline}
    if timeline != data["timeline"]:
        with suppress(Exception), limited():  # another entry may refer to the probe, or the failure may be a crash
            ended_at = observed(Scenario.from_data(data, file), data["seed"]).ended_at
            for variant in (shorter, {**shorter, "duration": f"{ended_at // 10_000_000 + 1}0s"}):
                for candidate in (_judged_alike(variant), variant):  # the standard checks may decide sooner
                    judgement = run(Scenario.from_data(candidate, file), data["seed"]).judgement
                    if judgement.signature == failure.cause:
                        return GeneratedRun.of_judgement(file, failure.seed, judgement), candidate
    record = judged(data, file)
    return record if record.cause else failure, _judged_alike(data)


def _judged_alike(data: Words) -> Words:
    """Add `checks` to the scenario, so that `run` and `test` judge it as `explore` did."""
    return {**data, "checks": data.get("checks", "invariants")}


__all__ = ["smallest"]
