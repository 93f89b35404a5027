"""Repeated entries, and selectors for a fraction of a group (docs/scenarios.md#repeated-entries, #selectors)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.scenario.language.selectors import RelativeCount
from swarmsim.trace.events import FaultEnded, FaultStarted, StepSent

SECOND = 1_000_000


def scenario(*timeline: dict[str, Any], managers: int = 1, workers: int = 4, **keys: Any) -> swarmsim.Scenario:
    cluster = {"managers": managers, "workers": workers}
    return swarmsim.Scenario(cluster=cluster, timeline=list(timeline), **keys)


def started_entries(result: swarmsim.Result) -> list[tuple[str, int, tuple[str, ...]]]:
    """Return (entry, second, nodes) for each entry that started."""
    events = [*result.trace.of(FaultStarted), *result.trace.of(StepSent)]
    return [
        (r.event.entry, r.at // SECOND, r.event.nodes) for r in sorted(events, key=lambda r: r.seq) if r.event.entry
    ]


# -- times and every --
def test_an_entry_is_repeated() -> None:
    flap = {"at": "10s", "partition": "w1", "for": "2s", "every": "5s", "times": 3, "name": "flap"}

    result = swarmsim.run(scenario(flap, {"at": "flap-3.end + 1s", "drain": "w2"}))

    assert result.passed
    assert started_entries(result) == [
        ("flap", 10, ("w1",)),
        ("flap-2", 15, ("w1",)),
        ("flap-3", 20, ("w1",)),
        ("drain", 23, ("w2",)),
    ]


def test_an_entry_cannot_have_the_name_of_a_repetition() -> None:
    flap = {"at": "10s", "drain": "w1", "every": "5s", "times": 3, "name": "flap"}

    with pytest.raises(swarmsim.errors.ScenarioError, match="`flap-2` is also the name of a repetition"):
        scenario(flap, {"at": "1m", "drain": "w2", "name": "flap-2"})


def test_each_repetition_makes_its_own_random_choices() -> None:
    crash = {"at": "10s", "crash": "one of workers", "for": "1s..4s", "every": "10s", "times": 6}

    result = swarmsim.run(scenario(crash))

    targets = [nodes for _, _, nodes in started_entries(result)]
    lasted = {ended.at - (10 + 10 * n) * SECOND for n, ended in enumerate(result.trace.of(FaultEnded))}
    assert len(targets) == 6
    assert len(set(targets)) > 1
    assert len(lasted) == 6


def test_a_repetition_does_not_change_the_random_choices_of_another_entry() -> None:
    first, second = {"at": "1s", "crash": "w1", "for": "1s"}, {"at": "20s..60s", "crash": "one of workers", "for": "1s"}

    once = swarmsim.run(scenario(first, second))
    often = swarmsim.run(scenario({**first, "every": "2s", "times": 3}, second))

    assert started_entries(once)[-1][1:] == started_entries(often)[-1][1:]


def test_repetitions_are_timed_from_a_random_start_time() -> None:
    result = swarmsim.run(scenario({"at": "10s..40s", "drain": "w1", "every": "7s", "times": 3}))

    times = [recorded.at for recorded in result.trace.of(StepSent)]
    assert [later - times[0] for later in times] == [0, 7 * SECOND, 14 * SECOND]


def test_a_condition_applies_to_the_first_repetition_only() -> None:
    when = {"node": "w1", "state": "down"}

    result = swarmsim.run(
        scenario({"at": "5s", "crash": "w1"}, {"when": when, "drain": "w2", "every": "3s", "times": 2})
    )

    times = [recorded.at for recorded in result.trace.of(StepSent)]
    assert times[0] > 13 * SECOND
    assert times[1] - times[0] == 3 * SECOND


# -- parallel --
def test_parallel_handles_nodes_in_batches() -> None:
    result = swarmsim.run(scenario({"at": "10s", "crash": "workers", "for": "5s", "parallel": 3}))

    assert result.passed
    assert started_entries(result) == [("crash", 10, ("w1", "w2", "w3")), ("crash-2", 15, ("w4",))]


def test_every_sets_the_interval_between_batches() -> None:
    result = swarmsim.run(scenario({"at": "10s", "drain": "w1..w3", "parallel": 1, "every": "20s"}))

    assert started_entries(result) == [("drain", 10, ("w1",)), ("drain-2", 30, ("w2",)), ("drain-3", 50, ("w3",))]


# -- fractions of a group --
@pytest.mark.parametrize(
    ("word", "counts"), [("minority", [1, 1, 3]), ("majority", [2, 3, 4]), ("30%", [1, 1, 2]), ("100%", [3, 4, 7])]
)
def test_a_relative_count_depends_on_the_group_size(word: str, counts: list[int]) -> None:
    assert [RelativeCount(word).of(n) for n in (3, 4, 7)] == counts


@pytest.mark.parametrize(
    ("selector", "count"), [("minority of managers", 2), ("majority of managers", 3), ("50% of workers", 2)]
)
def test_a_fault_applies_to_a_fraction_of_a_group(selector: str, count: int) -> None:
    result = swarmsim.run(scenario({"at": "10s", "crash": selector, "for": "5s"}, managers=5))

    ((_, _, nodes),) = started_entries(result)
    assert len(nodes) == count


def test_a_relative_count_includes_managers_that_have_joined() -> None:
    crash = {"at": "5s", "crash": "minority of managers", "for": "5s"}
    joins = [{"at": f"{n}0s", "join": f"m{n}", "as": "manager"} for n in (4, 5)]

    result = swarmsim.run(scenario(crash, *joins, {**crash, "at": "80s"}, managers=3))

    counts = [len(started.event.nodes) for started in result.trace.of(FaultStarted)]
    assert counts == [1, 2]


def test_kill_applies_to_a_percentage_of_the_containers() -> None:
    services = {"web": {"image": "nginx:1.27", "deploy": {"replicas": 10}}}

    result = swarmsim.run(scenario({"at": "10s", "kill": "40% of web"}, services=services))

    (started,) = result.trace.of(FaultStarted)
    assert len(started.event.tasks) == 4


def test_a_count_selects_among_the_nodes_with_a_label() -> None:
    cluster = {"managers": 1, "workers": 4, "nodes": {"w1..w3": {"labels": {"zone": "a"}}}}
    timeline = [{"at": "5s", "crash": "2 of zone=a", "for": "1s"}]

    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=timeline))

    ((_, _, nodes),) = started_entries(result)
    assert len(nodes) == 2
    assert set(nodes) < {"w1", "w2", "w3"}


def test_a_minority_of_two_managers_is_rejected() -> None:
    with pytest.raises(swarmsim.errors.ScenarioError, match="`minority of managers` can never match"):
        scenario({"at": "5s", "crash": "minority of managers"}, managers=2)


# -- the bare name --
ROLLING = {"at": "10s", "crash": "w1..w2", "for": "20s", "parallel": 1}
FLAPPING = {"at": "10s", "crash": "w1", "for": "20s", "times": 2, "every": "1m"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("repeated", "use", "state"),
    [
        (ROLLING, {"at": "1m", "drain": "crash.target"}, "UNKNOWN"),
        (ROLLING, {"at": "1s", "when": {"node": "crash.target", "state": "down"}, "drain": "w3"}, "UNKNOWN"),
        (FLAPPING, {"node": "crash.target", "state": "ready"}, "warning"),
        (ROLLING, {"node": ["crash.target", "crash-2.target"], "state": "ready"}, "warning"),
        (ROLLING, {"at": "crash.end", "drain": "w3"}, "UNKNOWN"),
        (ROLLING, {"node": "w3", "state": "ready", "until": "crash"}, "UNKNOWN"),
        (ROLLING, {"at": "crash-1.end", "drain": "crash-1.target"}, "PASS"),
        (ROLLING, {"node": "crash.target", "state": "ready", "within": "15s", "after": "crash.end"}, "PASS"),
    ],
)
def test_a_bare_name_is_unknown_if_it_leaves_out_a_repetition_that_matters(
    repeated: dict[str, Any], use: dict[str, Any], state: str
) -> None:
    entries, expect = ([use], []) if "at" in use else ([], [use])

    result = swarmsim.run(scenario(repeated, *entries, expect=expect, strict=True))

    remarks = [*(warning.text for warning in result.unused), *(verdict.seen for verdict in result.untested)]
    assert ("warning" if result.passed and result.unused else result.state) == state
    assert all("crash-1" in text and "for_each" in text for text in remarks)


def test_an_expectation_whose_bare_name_leaves_out_nodes_is_untested() -> None:
    result = swarmsim.run(scenario(ROLLING, expect=[{"node": "crash.target", "state": "ready"}]))

    [verdict] = result.untested
    assert "crash-1" in verdict.seen
    assert "for_each" in verdict.seen
    assert (result.state, result.unused) == ("UNKNOWN", ())


def test_an_entry_cannot_have_the_name_of_a_batch() -> None:
    with pytest.raises(swarmsim.errors.ScenarioError, match="`crash-2` is also the name of a repetition"):
        scenario(ROLLING, {"at": "1m", "drain": "w2", "name": "crash-2"})
