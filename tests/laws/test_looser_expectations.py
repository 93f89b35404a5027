"""A looser expectation passes if a tighter one does: a longer limit, or a wider range."""

from __future__ import annotations

from itertools import pairwise
from random import Random

import pytest

from swarmsim.analysis.checks import BoundExpectation, History, ScenarioBinding, related
from swarmsim.analysis.checks.expectations.evaluation import _judge, evaluate
from swarmsim.analysis.checks.expectations.properties import judge_of
from swarmsim.analysis.checks.expectations.quantity import condition_spans
from swarmsim.trace.events import ContainerExited, ContainerStarted, NodeChanged
from tests.support import nightly
from . import runbooks
from .runbooks import Data

LIMITS = ("2s", "8s", "20s", "45s", "70s", "150s")


def longer_limits(data: Data, rng: Random) -> list[list[Data]]:
    """Return lists of expectations, each from the tightest to the loosest."""
    after = {"after": rng.choice(runbooks.anchors(data))}
    subjects = [{}, {"leader": "any"}, *({"service": name} for name in runbooks.SERVICES)]
    limited = [(subject | time, "restored_within") for subject in subjects for time in ({}, after)]
    limited.append(({"service": rng.choice(runbooks.SERVICES)} | after, "reachable_within"))
    limited += [
        (condition | after, key) for condition in runbooks.conditions(data) for key in ("within", "reached_within")
    ]
    return [[keys | {key: limit} for limit in LIMITS] for keys, key in limited]


def wider_ranges(data: Data, rng: Random) -> list[list[Data]]:
    """A range that is never left proves nothing about a recovery, so it needs `nothing_happens` to pass."""
    after = {"after": rng.choice(runbooks.anchors(data)), "nothing_happens": True}
    times = [{}, {"from": "first + 40s"}, after | {"within": "45s"}, after | {"reached_within": "45s"}]
    times.append({"at": rng.choice(["end", "80s", f"{after['after']} + 10s"])})
    counted = [(time, rng.choice(["running", "serving"])) for time in times] + [({"from": "first"}, "started")]
    subjects = [({"service": "web"} | time, key) for time, key in counted]
    subjects.append(({"event": "TaskPlaced", "service": "web", "from": "first"}, "count"))
    return [[keys | {key: count} for count in (3, "3..4", "2..4", "1..")] for keys, key in subjects]


def is_exception(e: BoundExpectation, history: History) -> bool:
    """Return whether the condition of a `within` already held, and ends while an earlier entry still has effects."""
    if e.within is None or not e.must_last:
        return False
    parts = [batch.expectation for batch in e.batches] or [e]
    for part in (part for part in parts if not evaluate(part, history, history.end).passed):
        if hidden_from := _judge(part, history, history.end).hidden_from:  # the effect shows without the later entries
            if (alone := history.without_entries_from(hidden_from)) and is_exception(part, alone):
                continue
        [quantity] = judge_of(part).quantities(part, history)
        held = condition_spans(quantity, part.after - 1, history.end)[0]
        if not held.is_met or held.until is None:
            return False
        if quantity.service and related.is_lost_to_earlier_entry(history, quantity.service, part.after, held.until):
            continue
        changes = history.trace.of(ContainerStarted, ContainerExited, NodeChanged)
        causes = [history.entry_behind(change.seq) for change in changes if change.at >= held.until]
        if not any(cause is not None and cause.at <= part.after for cause in causes):
            return False
    return True


@pytest.mark.parametrize("seed", nightly.first(8, runbooks.seeds(1000)))
def test_a_looser_expectation_passes_if_a_tighter_one_does(seed: int) -> None:
    rng = Random(seed)
    data = runbooks.scenario(rng)
    series = rng.sample(longer_limits(data, rng) + wider_ranges(data, rng), 10)
    uptime = runbooks.uptime(rng, **rng.choice([{}, {"until": "first + 2m"}]))
    series.append([uptime | {"uptime": limit} for limit in ("100%", "99%", "80%", "40%", "0%")])

    result = runbooks.run(data, expect=[item for items in series for item in items])

    judged = zip(result.verdicts, ScenarioBinding(result.scenario, result.history).expectations(), strict=False)
    for items in series:
        for (tight, _), (loose, expectation) in pairwise([next(judged) for _ in items]):
            if tight.passed and not loose.passed:
                assert is_exception(expectation, result.history), f"{tight}; {loose}"
            elif runbooks.passes_if_strict(tight):
                assert runbooks.passes_if_strict(loose), f"{tight}; {loose}"
