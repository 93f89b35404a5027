"""A scenario that fails, made smaller as long as it fails in the same way under the same seed.

Delta debugging by hand's own method (Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002,
without its complements): leave something out, run again, keep that if it still fails; many things at a time first, then
one by one, until nothing more can be left out. What is left need not be the smallest, but nothing of it is idle.

Then what is left is made plain: times are rounded, settings dropped.

"In the same way" is: the verdict that failed first fails again, with a violation of the same kind, and
the run has the same outcome, so that a violation does not turn into a service that cannot be satisfied. An entry
without a `name` draws by its verb and ordinal (docs/scenarios.md#time), so the draws of those after one that is left
out may move; whether it fails is seen from the run and never assumed.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Any, NamedTuple

from ..api.values import format_duration, parse_duration
from ..errors import SwarmsimError
from ..scenario.writer import as_file

if TYPE_CHECKING:
    from ..runner.run import Result
    from ..scenario.loader import Scenario

Words = dict[str, Any]
Failure = tuple[str, str, str]  # state, verdict, and the signature of its first violation

#: A time alone, or after a moment: `steady + 1.234s`.
_TIME = re.compile(r"(.*\+ )?([\d.]+[\d.a-z]*)")

#: Runs at most: what is smaller by then is given.
MAX_RUNS = 1_000


class Shrunk(NamedTuple):
    words: Words
    result: Result  # of the smaller scenario
    runs: int


def failure(result: Result) -> Failure | None:
    """The first verdict that is FAIL, or else UNKNOWN."""
    for state in ("FAIL", "UNKNOWN"):
        for verdict in result.verdicts:
            if verdict.state == state:
                return state, verdict.name, verdict.violations[0].signature if verdict.violations else ""
    return None


def shrink(
    scenario: Scenario,
    seed: int,
    told: Callable[[int, int], None] | None = None,
    strict: bool = False,
    script: Sequence[str] = (),
) -> Shrunk | None:
    """The scenario without what its failure does not need; None if it passes.

    `told`: runs, entries that are left. `strict`: limitations and unjudged runs count as failures.
    `script`: the user's command, which is run each time. Only the timeline is minimized then.
    """
    from ..runner.run import run as run_alone
    from ..scenario.loader import Scenario

    def run(scenario: Scenario, seed: int) -> Result:
        if not script:
            return run_alone(scenario, seed)
        from ..engine_api.command import run_command

        return run_command(scenario, seed, script).result

    result = replace(run(scenario, seed), strict=strict)
    wanted, outcome = failure(result), result.outcome
    if wanted is None:
        return None

    def fails(words: Words) -> bool:
        nonlocal result
        try:
            again = replace(run(Scenario.of_words(words, scenario.file), seed), strict=strict)
        except SwarmsimError:  # what was left out is referred to
            return False
        if failure(again) == wanted and again.outcome is outcome:
            result = again
        return result is again

    start = scenario if script else result.scenario  # a replay may have adjusted it
    words, runs = minimal({**start.words, "seed": seed}, fails, told, timeline_cuts if script else None)
    return Shrunk(words, result, runs)


def minimal(
    words: Words,
    fails: Callable[[Words], bool],
    told: Callable[[int, int], None] | None = None,
    candidates: Callable[[Words], Iterator[Words]] | None = None,
) -> tuple[Words, int]:
    """Words that fail and of which nothing can be left out, and how many runs it took."""
    runs, before = 1, None
    while before is not words:
        before, needed = words, 0  # what was needed just now is tried again in the next round only
        while (less := next(islice((candidates or cuts)(words), needed, None), None)) is not None and runs < MAX_RUNS:
            runs += 1
            if fails(less):
                needed = 0 if _entries(less) < _entries(words) else needed
                words = less
            else:
                needed += 1
            if told is not None:
                told(runs, _entries(words))
    return words, runs


def _entries(words: Words) -> int:
    return len(words.get("timeline") or [])


# ---- what may be left out --------------------------------------------------------------------------------


def cuts(words: Words) -> Iterator[Words]:
    """Scenarios that are a little smaller than this, the boldest first."""
    for key in ("timeline", "expect"):
        for shorter in _fewer(words.get(key) or []):
            yield {**words, key: shorter}
    for key in ("services", "networks", "volumes", "secrets", "configs"):
        for less in _less(words.get(key) or {}):
            yield {**words, key: less}
    for cluster in _smaller_clusters(words["cluster"]):
        yield {**words, "cluster": cluster}
    yield from _plainer(words)


def timeline_cuts(words: Words, rounds: bool = True) -> Iterator[Words]:
    """With fewer entries, or rounder times. A user's command needs the rest of the scenario as it is."""
    timeline = words.get("timeline") or []
    for shorter in _fewer(timeline):
        yield {**words, "timeline": shorter}
    for i, entry in enumerate(timeline if rounds else ()):
        for one in _rounder(entry):
            yield {**words, "timeline": [*timeline[:i], one, *timeline[i + 1 :]]}


def _fewer(items: list[Any]) -> Iterator[list[Any]]:
    """Without one half and the other, then quarters, down to one."""
    size = (len(items) + 1) // 2
    while size:
        for start in range(0, len(items), size):
            yield items[:start] + items[start + size :]
        size //= 2


def _less(items: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    for name in items:
        yield {key: value for key, value in items.items() if key != name}


def _smaller_clusters(cluster: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    for key, least in (("workers", 0), ("managers", 1)):
        for count in _lower(cluster.get(key), least):
            yield {**cluster, key: count}
    for nodes in _less(cluster.get("nodes") or {}):
        yield {**cluster, "nodes": nodes}
    for key in ("network", "swarm", "defaults"):
        if key in cluster:
            yield {k: v for k, v in cluster.items() if k != key}


def _lower(count: Any, least: int) -> list[int]:
    if not isinstance(count, int) or count <= least:
        return []
    return list(dict.fromkeys([least, (count + least) // 2, count - 1]))


def _plainer(words: Words) -> Iterator[Words]:
    """With fewer settings of services and entries, and rounder times."""
    for name, service in (words.get("services") or {}).items():
        for less in _without_settings(service, ("image",)):
            yield {**words, "services": {**words["services"], name: less}}
    timeline = words.get("timeline") or []
    for i, entry in enumerate(timeline):
        verb = next(key for key in entry if key != "at")
        for one in (*_without_settings(entry, ("at", verb, "for", "name")), *_rounder(entry)):
            yield {**words, "timeline": [*timeline[:i], one, *timeline[i + 1 :]]}


def _without_settings(words: Any, needed: tuple[str, ...]) -> Iterator[dict[str, Any]]:
    """Without one key each, also within mappings."""
    if not isinstance(words, Mapping):
        return
    for key, value in words.items():
        if key not in needed:
            yield {k: v for k, v in words.items() if k != key}
            for less in _without_settings(value, ()):
                if less:
                    yield {**words, key: less}


def _rounder(entry: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    """With one of its times rounded to one digit, or two."""
    for key in ("at", "for"):
        found = _TIME.fullmatch(str(entry.get(key, "")))
        if found is None:
            continue
        time = parse_duration(found[2])
        places = len(str(time))
        if places > 2 and time % 10 ** (places - 2):
            for digits in (1, 2):
                yield {**entry, key: (found[1] or "") + format_duration(round(time, digits - places))}


def left(words: Words, smaller: Words) -> str:
    """`2 of 6 entries, 1 of 3 expectations, 1 of 3 services, 2 of 11 nodes are left`."""
    counts = {"entries": "timeline", "expectations": "expect", "services": "services"}
    pairs = [(what, len(words.get(key) or ()), len(smaller.get(key) or ())) for what, key in counts.items()]
    pairs.append(("nodes", _nodes(words["cluster"]), _nodes(smaller["cluster"])))
    return ", ".join(f"{now} of {was} {what}" for what, was, now in pairs if was) + " are left"


def _nodes(cluster: Mapping[str, Any]) -> int:
    counts = [cluster.get("managers", 0), cluster.get("workers", 0)]
    return sum(count if isinstance(count, int) else len(count) for count in counts)


__all__ = ["Shrunk", "as_file", "cuts", "failure", "left", "minimal", "shrink"]
