"""A looser expectation passes if a tighter one does: a longer limit, or a wider range."""

from collections.abc import Iterator
from itertools import pairwise
from random import Random

import pytest

import swarmsim
from swarmsim.analysis.checks import BoundExpectation, History, ScenarioBinding, Verdict
from swarmsim.analysis.checks.expectations.evaluation import evaluate
from swarmsim.analysis.checks.expectations.properties import judge_of
from swarmsim.analysis.checks.expectations.quantity import condition_spans
from swarmsim.api.states import TaskState
from swarmsim.trace.events import ContainerExited, ContainerStarted, HostStarted, NodeChanged, TaskChanged
from tests.support import exceptions, nightly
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


def has_late_effect(e: BoundExpectation, history: History) -> bool:
    """Return whether the condition already held, ends by the deadline, and an earlier entry still hits its subject."""
    [quantity] = judge_of(e).quantities(e, history)
    held = condition_spans(quantity, e.after - 1, history.end)[0]
    if not held.is_met or held.until is None or not e.after < held.until <= e.after + e.within[1]:
        return False
    kinds = (HostStarted,) if e.property == "gossip" else ()  # without a manager, no stored node shows its return
    recorded = history.trace.of(ContainerStarted, ContainerExited, NodeChanged, *kinds)
    changes = [change for change in recorded if change.at >= held.until]
    if e.subject == "service":
        changes = [change for change in changes if getattr(change.event, "service", "") in e.names]
    # The recorded cause of an exit can be a later fault, although an earlier entry had ordered the task to stop.
    exited = {change.event.task for change in changes if isinstance(change.event, ContainerExited)}
    writes = (write for write in history.trace.of(TaskChanged) if write.event.task in exited)
    changes += [write for write in writes if write.event.desired is TaskState.SHUTDOWN]
    causes = (history.entry_behind(change.seq) for change in changes)
    return any(cause is not None and cause.at <= e.after for cause in causes)


def is_due_to_late_effect(e: BoundExpectation, verdict: Verdict, result: swarmsim.Result) -> bool:
    """Return whether each repetition of a `within` that does not pass has such an effect.

    A later entry may hide the effect from an UNKNOWN, so the run is then repeated up to each later entry.
    """
    if e.within is None or not e.must_last:
        return False
    history = result.history

    def histories(after: int) -> Iterator[History]:
        yield history
        if verdict.state == "UNKNOWN":
            for at in sorted({action.at for action in history.entries.actions if action.at >= after}):
                yield swarmsim.run(result.scenario.copy_with(no_entries_from=at), gossip=False).history

    parts = [part for part in e.parts() if not evaluate(part, history, history.end).passed]
    return bool(parts) and all(any(has_late_effect(part, each) for each in histories(part.after)) for part in parts)


#: A node that an earlier entry had crashed returns, and has not heard of the expectation's node.
LATE_RETURN = pytest.param(20826017, marks=pytest.mark.nightly)


@pytest.mark.parametrize("seed", [*nightly.first(5, runbooks.seeds(1000)), LATE_RETURN])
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
            if loose.is_untested:
                if tight.passed:
                    exceptions.count("untested")
            elif (tight.passed or tight.is_untested) and not loose.passed:
                assert is_due_to_late_effect(expectation, loose, result), f"{tight}; {loose}"
                exceptions.count("late-effect")
            elif runbooks.passes_if_strict(tight):
                assert runbooks.passes_if_strict(loose), f"{tight}; {loose}"


@pytest.mark.parametrize(
    ("first", "is_excused"),
    [({"freeze": "m1", "for": "30s"}, True), ({"crash": "w1"}, False), ({"pause": "w1"}, False)],
)
def test_the_exception_needs_a_condition_that_held_and_an_effect_of_the_first_entry(
    first: Data, is_excused: bool
) -> None:
    timeline = [{"at": "20s", "name": "first", **first}, {"at": "first + 32s", "kill": "web.1"}]
    data = {
        "cluster": {"managers": 1, "workers": 2},
        "services": {"web": {"image": "web:1", "deploy": {"replicas": 3}}},
    }

    result = runbooks.run(
        data, timeline=timeline, expect=[{"service": "web", "running": 3, "after": "first", "within": "35s"}]
    )

    [expectation] = ScenarioBinding(result.scenario, result.history).expectations()
    assert has_late_effect(expectation, result.history) == is_excused
