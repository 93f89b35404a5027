"""From a failure of `search` to the file that a person would have written.

`shrink` keeps the seed, so an entry may stay only because it shifts what follows by a millisecond. A failure is free to
get another seed, and to say with times and names what it said with events and selectors.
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

#: So many failures of a cause are shrunk at most, to get one with so few entries.
SHRUNK, FEW = 10, 3
#: Under so many other seeds it is tried whether an entry is needed.
SEEDS = 12


def smaller(base: Scenario | None, failure: GeneratedRun) -> tuple[GeneratedRun, Words]:
    """The scenario of a failure without what its fault does not need, and what is wrong with that one."""
    file = file_of(base)
    with limited():
        words = drawn(failure.seed, base)
    if failure.cause == TIMED_OUT:
        return failure, _judged_alike(words)

    is_refused = failure.judgement.name == REFUSED

    def fails(less: Words) -> bool:
        if is_refused and {**less, "timeline": words["timeline"]} != words:
            return False  # the refusal would hide that something is missing
        return judged(less, file).cause == failure.cause

    less: Words | None = words
    if failure.judgement.name == WORSE:  # confirming every step would take twenty runs each
        with provisionally():
            small, _ = minimal(words, fails)
        less = small if fails(small) else words
    while less is not None:
        small, _ = minimal(less, fails)
        seen, written = _without_probe(small, file, failure)
        less = next(filter(fails, _shorter(small, file)), None) if len(written["timeline"]) > FEW else None
    return seen, written


def _shorter(words: Words, file: str) -> Iterator[Words]:
    """With one entry less, under its own seed and others of which a report is made just as well."""
    timelines = [words["timeline"]]
    with suppress(Exception), limited():  # the failure is a crash
        timelines.insert(0, _as_it_happened(words, file))
    for turn in range(SEEDS):
        for timeline in timelines:
            for i in range(len(timeline)):
                yield {**words, "timeline": timeline[:i] + timeline[i + 1 :], "seed": words["seed"] + turn * REPORTED}


def _as_it_happened(words: Words, file: str) -> list[Words]:
    """Each entry with the time at which it began and the nodes that it hit, so that none waits for another."""
    result = observed(Scenario.of_words(words, file), words["seed"])
    begun = {r.event.entry: r for r in result.trace.of(FaultStarted, StepSent)}
    timeline = []
    for said, entry in zip(words["timeline"], result.scenario.timeline, strict=True):
        plain = dict(said)
        if (recorded := begun.get(entry.label)) is not None:
            plain.pop("when", None)
            plain["at"] = format_duration(-(-recorded.at // 1000) * 1000)
            if entry.what.aims[entry.verb] == "nodes" and len(recorded.event.nodes) == 1:
                plain[entry.verb] = recorded.event.nodes[0]
        timeline.append(plain)
    return timeline


def smallest(base: Scenario | None, failures: Iterable[GeneratedRun]) -> tuple[GeneratedRun, Words]:
    """Of failures with one cause the first that shrinks to a few entries, or else the shortest."""
    shrunk = []
    for failure in islice(failures, SHRUNK):
        shrunk.append(smaller(base, failure))
        if len(shrunk[-1][1]["timeline"]) <= FEW:
            break
    return min(shrunk, key=lambda one: len(one[1]["timeline"]))


def _without_probe(words: Words, file: str, failure: GeneratedRun) -> tuple[GeneratedRun, Words]:
    """Most faults show without the last entry, too, if the run lasts as long."""
    services = {name: what for name, what in (words.get("services") or {}).items() if name != PROBE}
    timeline = [entry for entry in words["timeline"] if PROBE not in (entry.get("create"), entry.get("name"))]
    shorter = {**words, "services": services, "timeline": timeline}
    if timeline != words["timeline"]:
        with suppress(Exception), limited():  # another entry names the probe, or the failure is a crash
            ended_at = observed(Scenario.of_words(words, file), words["seed"]).ended_at
            for tried in (shorter, {**shorter, "duration": f"{ended_at // 10_000_000 + 1}0s"}):
                for written in (_judged_alike(tried), tried):  # the standard checks may be sure sooner
                    judgement = run(Scenario.of_words(written, file), words["seed"]).judgement
                    if judgement.signature == failure.cause:
                        return GeneratedRun.of_judgement(file, failure.seed, judgement), written
    again = judged(words, file)
    return again if again.cause else failure, _judged_alike(words)


def _judged_alike(words: Words) -> Words:
    """With `checks` in its file, `run` and `test` judge a failure as `explore` did."""
    return {**words, "checks": words.get("checks", "invariants")}


__all__ = ["smallest"]
