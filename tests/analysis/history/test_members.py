"""A manager that left by force still counts toward the quorum, and the report says so."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.members import gone_members

LEFT = {"at": "10s", "leave": "m3", "force": True}


def run(*timeline: dict[str, Any]) -> Any:
    return swarmsim.run(swarmsim.Scenario(cluster={"managers": 3}, timeline=list(timeline), duration="100s"), seed=1)


@pytest.mark.parametrize(
    ("more", "text"),
    [
        ([], "m3 is gone and still counts: 2 of 3 managers must be up"),
        (
            [{"at": "30s", "join": "m3", "as": "manager"}],
            "the old m3 is gone and still counts: 3 of 4 managers must be up",
        ),
        ([{"at": "30s", "demote": "m3"}], ""),
        ([{"at": "30s", "demote": "m3"}, {"at": "50s", "join": "m3", "as": "manager"}], ""),
    ],
    ids=["left", "joined anew", "demoted", "demoted, and joined anew"],
)
def test_a_manager_that_left_by_force_counts_until_it_is_demoted(more: list[dict[str, Any]], text: str) -> None:
    trace = run(LEFT, *more).trace

    assert gone_members(trace, len(trace)) == text


def test_report_names_the_departed_manager_when_there_is_no_leader() -> None:
    result = run(LEFT, {"at": "40s", "crash": "m2", "name": "second"})

    text = "m3 is gone and still counts: 2 of 3 managers must be up"
    assert f"no manager leads; {text}" in result.verdicts[0].seen
    assert str(swarmsim.story(result)).count(text) == 2  # at the leave, and when the leader steps down


def test_the_managers_of_an_earlier_swarm_do_not_count_in_a_new_one() -> None:
    timeline = [
        {"at": "1s", "init_swarm": "m1"},
        {"at": "5s", "join": "w1", "as": "manager"},
        {"at": "30s", "leave": ["m1", "w1"], "force": True},
        {"at": "40s", "init_swarm": "m1"},
    ]
    cluster = {"managers": 1, "workers": 1, "swarm": "none"}

    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=timeline, duration="60s"), seed=1)

    assert result.history.nodes.leader.now == "m1"
    assert gone_members(result.trace, len(result.trace)) == ""
