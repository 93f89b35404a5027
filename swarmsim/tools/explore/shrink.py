"""Minimizes a failing scenario, as long as it keeps failing in the same way with the same seed.

This is delta debugging without complements (Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input",
2002): remove something, run again, and keep the change if the run still fails. Large parts are removed first, then
single items. Finally, settings are dropped and times are rounded. The result may not be the smallest possible, but no
single part of it can be removed.

"The same way" means that the first failing verdict fails again with the same kind of violation, and that the run has
the same outcome. So a violation cannot turn into an unsatisfiable service. The random stream of an entry without a
`name` depends on its verb and position (docs/scenarios.md#time), so removing one entry can change later ones. Every
candidate is therefore run.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Any, NamedTuple

from swarmsim._compat import accepts_old_names
from swarmsim.api.values import format_duration, parse_duration
from swarmsim.errors import SwarmsimError

if TYPE_CHECKING:
    from swarmsim.runner.result import Result
    from swarmsim.scenario.loader import Scenario

YamlDict = dict[str, Any]
FailureSignature = tuple[str, str, str]  # state, verdict, and the signature of its first violation

#: A duration, optionally after an anchor: `steady + 1.234s`.
_TIME = re.compile(r"(.*\+ )?([\d.]+[\d.a-z]*)")

#: After this many runs, the smallest scenario so far is returned.
MAX_RUNS = 1_000


@accepts_old_names
class Shrunk(NamedTuple):
    data: YamlDict
    result: Result  # of the smaller scenario
    runs: int


def failure_signature(result: Result) -> FailureSignature | None:
    """Identify the first verdict that is FAIL, or else the first that is UNKNOWN. Return None if all passed."""
    for state in ("FAIL", "UNKNOWN"):
        for verdict in result.verdicts:
            if verdict.state == state:
                return state, verdict.name, verdict.violations[0].signature if verdict.violations else ""
    return None


@accepts_old_names
def shrink(
    scenario: Scenario,
    seed: int,
    progress: Callable[[int, int], None] | None = None,
    strict: bool = False,
    script: Sequence[str] = (),
) -> Shrunk | None:
    """Remove everything that the scenario's failure does not need. Return None if the scenario passes.

    `progress(runs, entries_left)` is called after each run. With `strict`, SwarmKit limitations and unjudged runs count
    as failures. `script` is a user's command to run each time; only the timeline is minimized then.
    """
    from swarmsim.runner.run import run

    if not script:
        return _shrink(scenario, seed, progress, lambda variant: replace(run(variant, seed), strict=strict), False)
    from ..scripts.runs import NOT_REPEATED, CommandRunner, SearchEnded

    runner = CommandRunner(tuple(script))
    try:
        return _shrink(
            scenario, seed, progress, lambda variant: replace(runner.run(variant, seed).result, strict=strict), True
        )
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

    result = run_once(scenario)
    expected, outcome = failure_signature(result), result.outcome
    if expected is None:
        return None

    def fails(data: YamlDict) -> bool:
        nonlocal result
        try:
            rerun = run_once(Scenario.from_data(data, scenario.file))
        except SwarmsimError:  # the scenario refers to something that was removed
            return False
        is_same_failure = failure_signature(rerun) == expected and rerun.outcome is outcome
        if is_same_failure:
            result = rerun
        return is_same_failure

    start = scenario if has_script else result.scenario  # a replay may have adjusted it
    data, runs = minimize({**start.data, "seed": seed}, fails, progress, smaller_timelines if has_script else None)
    return Shrunk(data, result, runs)


def minimize(
    data: YamlDict,
    fails: Callable[[YamlDict], bool],
    progress: Callable[[int, int], None] | None = None,
    candidates: Callable[[YamlDict], Iterator[YamlDict]] | None = None,
) -> tuple[YamlDict, int]:
    """Return a failing scenario from which nothing more can be removed, and the number of runs that it took."""
    candidates = candidates or smaller_scenarios
    runs, has_shrunk = 1, True
    while has_shrunk:
        has_shrunk = False
        skip_count = 0  # the leading candidates that did not fail; skip them until the next pass
        while runs < MAX_RUNS:
            smaller = next(islice(candidates(data), skip_count, None), None)
            if smaller is None:
                break
            runs += 1
            if fails(smaller):
                if _entry_count(smaller) < _entry_count(data):
                    skip_count = 0  # a shorter timeline has different candidates
                data, has_shrunk = smaller, True
            else:
                skip_count += 1
            if progress is not None:
                progress(runs, _entry_count(data))
    return data, runs


def _entry_count(data: YamlDict) -> int:
    return len(data.get("timeline") or [])


# ---- candidates ------------------------------------------------------------------------------------------


def smaller_scenarios(data: YamlDict) -> Iterator[YamlDict]:
    """Yield smaller versions of a scenario, starting with the largest reductions."""
    for key in ("timeline", "expect"):
        for shorter in _without_chunks(data.get(key) or []):
            yield {**data, key: shorter}
    for key in ("services", "networks", "volumes", "secrets", "configs"):
        for smaller in _without_each_key(data.get(key) or {}):
            yield {**data, key: smaller}
    for cluster in _smaller_clusters(data["cluster"]):
        yield {**data, "cluster": cluster}
    yield from _simplified(data)


def smaller_timelines(data: YamlDict, round_times: bool = True) -> Iterator[YamlDict]:
    """Yield versions with fewer entries or rounded times. A user's command needs the rest to stay unchanged."""
    timeline = data.get("timeline") or []
    for shorter in _without_chunks(timeline):
        yield {**data, "timeline": shorter}
    for i, entry in enumerate(timeline if round_times else ()):
        for rounded in _with_rounded_time(entry):
            yield {**data, "timeline": [*timeline[:i], rounded, *timeline[i + 1 :]]}


def _without_chunks(items: list[Any]) -> Iterator[list[Any]]:
    """Yield the list without each half, then without each quarter, and so on down to single items."""
    size = (len(items) + 1) // 2
    while size:
        for start in range(0, len(items), size):
            yield items[:start] + items[start + size :]
        size //= 2


def _without_each_key(items: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    for name in items:
        yield {key: value for key, value in items.items() if key != name}


def _smaller_clusters(cluster: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    for key, minimum in (("workers", 0), ("managers", 1)):
        for count in _lower_counts(cluster.get(key), minimum):
            yield {**cluster, key: count}
    for nodes in _without_each_key(cluster.get("nodes") or {}):
        yield {**cluster, "nodes": nodes}
    for key in ("network", "swarm", "defaults"):
        if key in cluster:
            yield {k: v for k, v in cluster.items() if k != key}


def _lower_counts(count: Any, minimum: int) -> list[int]:
    if not isinstance(count, int) or count <= minimum:
        return []
    return list(dict.fromkeys([minimum, (count + minimum) // 2, count - 1]))


def _simplified(data: YamlDict) -> Iterator[YamlDict]:
    """Yield versions with fewer settings in services and entries, or with rounded times."""
    for name, service in (data.get("services") or {}).items():
        for smaller in _without_settings(service, ("image",)):
            yield {**data, "services": {**data["services"], name: smaller}}
    timeline = data.get("timeline") or []
    for i, entry in enumerate(timeline):
        verb = next(key for key in entry if key != "at")
        for simpler in (*_without_settings(entry, ("at", verb, "for", "name")), *_with_rounded_time(entry)):
            yield {**data, "timeline": [*timeline[:i], simpler, *timeline[i + 1 :]]}


def _without_settings(data: Any, needed: tuple[str, ...]) -> Iterator[dict[str, Any]]:
    """Yield copies that each lack one key, including keys of nested mappings."""
    if not isinstance(data, Mapping):
        return
    for key, value in data.items():
        if key not in needed:
            yield {k: v for k, v in data.items() if k != key}
            for smaller in _without_settings(value, ()):
                if smaller:
                    yield {**data, key: smaller}


def _with_rounded_time(entry: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield copies of an entry with one time rounded to one or two significant digits."""
    for key in ("at", "for"):
        match = _TIME.fullmatch(str(entry.get(key, "")))
        if match is None:
            continue
        anchor, time = match[1] or "", parse_duration(match[2])
        places = len(str(time))
        if len(str(time).rstrip("0")) > 2:  # it has more than two significant digits
            for digits in (1, 2):
                yield {**entry, key: anchor + format_duration(round(time, digits - places))}


def describe_reduction(data: YamlDict, smaller: YamlDict) -> str:
    """Return a text such as `2 of 6 entries, 1 of 3 expectations, 1 of 3 services, 2 of 11 nodes are left`."""
    counts = {"entries": "timeline", "expectations": "expect", "services": "services"}
    pairs = [(label, len(data.get(key) or ()), len(smaller.get(key) or ())) for label, key in counts.items()]
    pairs.append(("nodes", _node_count(data["cluster"]), _node_count(smaller["cluster"])))
    return ", ".join(f"{after} of {before} {label}" for label, before, after in pairs if before) + " are left"


def _node_count(cluster: Mapping[str, Any]) -> int:
    counts = [cluster.get("managers", 0), cluster.get("workers", 0)]
    return sum(count if isinstance(count, int) else len(count) for count in counts)
