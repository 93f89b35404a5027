"""One entry that stands for several, and parts of a group (docs/scenarios.md#repeated-entries, #selectors)."""

from __future__ import annotations

from typing import Any

import pytest

import swarmsim
from swarmsim.scenario.selectors import RelativeCount
from swarmsim.trace.events import FaultEnded, FaultStarted, StepSent

SECOND = 1_000_000


def scenario(*timeline: dict[str, Any], managers: int = 1, workers: int = 4, **words: Any) -> swarmsim.Scenario:
    cluster = {"managers": managers, "workers": workers}
    return swarmsim.Scenario(cluster=cluster, timeline=list(timeline), **words)


def began(result: swarmsim.Result) -> list[tuple[str, int, tuple[str, ...]]]:
    """(entry, second, nodes) of each entry that began."""
    found = [*result.trace.of(FaultStarted), *result.trace.of(StepSent)]
    return [(r.event.entry, r.at // SECOND, r.event.nodes) for r in sorted(found, key=lambda r: r.seq)]


# -- times and every --
def test_an_entry_is_repeated() -> None:
    flap = {"at": "10s", "partition": "w1", "for": "2s", "every": "5s", "times": 3, "name": "flap"}

    result = swarmsim.run(scenario(flap, {"at": "flap-3.end + 1s", "drain": "w2"}))

    assert result.passed
    assert began(result) == [
        ("flap", 10, ("w1",)),
        ("flap-2", 15, ("w1",)),
        ("flap-3", 20, ("w1",)),
        ("drain", 23, ("w2",)),
    ]


def test_no_entry_is_called_as_a_repetition_is() -> None:
    flap = {"at": "10s", "drain": "w1", "every": "5s", "times": 3, "name": "flap"}

    with pytest.raises(swarmsim.errors.ScenarioError, match="`flap-2` is also the name of a repetition"):
        scenario(flap, {"at": "1m", "drain": "w2", "name": "flap-2"})


def test_each_repetition_draws_for_itself() -> None:
    crash = {"at": "10s", "crash": "one of workers", "for": "1s..4s", "every": "10s", "times": 6}

    result = swarmsim.run(scenario(crash))

    hit = [nodes for _, _, nodes in began(result)]
    lasted = {ended.at - (10 + 10 * n) * SECOND for n, ended in enumerate(result.trace.of(FaultEnded))}
    assert len(hit) == 6
    assert len(set(hit)) > 1
    assert len(lasted) == 6


def test_a_repetition_moves_no_draw_of_another_entry() -> None:
    first, second = {"at": "1s", "crash": "w1", "for": "1s"}, {"at": "20s..60s", "crash": "one of workers", "for": "1s"}

    once = swarmsim.run(scenario(first, second))
    often = swarmsim.run(scenario({**first, "every": "2s", "times": 3}, second))

    assert began(once)[-1][1:] == began(often)[-1][1:]


def test_what_began_at_a_drawn_moment_is_repeated_from_there() -> None:
    result = swarmsim.run(scenario({"at": "10s..40s", "drain": "w1", "every": "7s", "times": 3}))

    moments = [recorded.at for recorded in result.trace.of(StepSent)]
    assert [later - moments[0] for later in moments] == [0, 7 * SECOND, 14 * SECOND]


def test_a_condition_counts_for_the_first_one() -> None:
    when = {"node": "w1", "state": "down"}

    result = swarmsim.run(
        scenario({"at": "5s", "crash": "w1"}, {"when": when, "drain": "w2", "every": "3s", "times": 2})
    )

    moments = [recorded.at for recorded in result.trace.of(StepSent)]
    assert moments[0] > 13 * SECOND
    assert moments[1] - moments[0] == 3 * SECOND


# -- parallel --
def test_nodes_are_taken_in_turns() -> None:
    result = swarmsim.run(scenario({"at": "10s", "crash": "workers", "for": "5s", "parallel": 3}))

    assert result.passed
    assert began(result) == [("crash", 10, ("w1", "w2", "w3")), ("crash-2", 15, ("w4",))]


def test_turns_may_begin_by_the_clock() -> None:
    result = swarmsim.run(scenario({"at": "10s", "drain": "w1..w3", "parallel": 1, "every": "20s"}))

    assert began(result) == [("drain", 10, ("w1",)), ("drain-2", 30, ("w2",)), ("drain-3", 50, ("w3",))]


# -- parts of a group --
@pytest.mark.parametrize(
    ("word", "counts"), [("minority", [1, 1, 3]), ("majority", [2, 3, 4]), ("30%", [1, 1, 2]), ("100%", [3, 4, 7])]
)
def test_how_many_a_part_is(word: str, counts: list[int]) -> None:
    assert [RelativeCount(word).of(n) for n in (3, 4, 7)] == counts


@pytest.mark.parametrize(
    ("selector", "count"), [("minority of managers", 2), ("majority of managers", 3), ("50% of workers", 2)]
)
def test_a_part_of_a_group_is_hit(selector: str, count: int) -> None:
    result = swarmsim.run(scenario({"at": "10s", "crash": selector, "for": "5s"}, managers=5))

    ((_, _, nodes),) = began(result)
    assert len(nodes) == count


def test_managers_that_join_count_when_they_are_there() -> None:
    crash = {"at": "5s", "crash": "minority of managers", "for": "5s"}
    joins = [{"at": f"{n}0s", "join": f"m{n}", "as": "manager"} for n in (4, 5)]

    result = swarmsim.run(scenario(crash, *joins, {**crash, "at": "80s"}, managers=3))

    hit = [len(started.event.nodes) for started in result.trace.of(FaultStarted)]
    assert hit == [1, 2]


def test_a_part_of_the_containers_is_hit() -> None:
    services = {"web": {"image": "nginx:1.27", "deploy": {"replicas": 10}}}

    result = swarmsim.run(scenario({"at": "10s", "kill": "40% of web"}, services=services))

    (started,) = result.trace.of(FaultStarted)
    assert len(started.event.tasks) == 4


def test_so_many_with_a_label_are_hit() -> None:
    cluster = {"managers": 1, "workers": 4, "nodes": {"w1..w3": {"labels": {"zone": "a"}}}}
    timeline = [{"at": "5s", "crash": "2 of zone=a", "for": "1s"}]

    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=timeline))

    ((_, _, nodes),) = began(result)
    assert len(nodes) == 2
    assert set(nodes) < {"w1", "w2", "w3"}


def test_nobody_is_a_minority_of_two() -> None:
    with pytest.raises(swarmsim.errors.ScenarioError, match="`minority of managers` can never match"):
        scenario({"at": "5s", "crash": "minority of managers"}, managers=2)
