"""`nodes` and `per` count a service's containers by place. tests/witness compares them with a witness."""

from typing import Any

import pytest

import swarmsim
from swarmsim import Scenario, ScenarioError
from swarmsim.components import BinPack

Keys = dict[str, Any]

CLUSTER = {
    "managers": 1,
    "workers": 3,
    "nodes": {"m1": {"availability": "drain"}, "w1..w2": {"labels": {"zone": "a"}}, "w3": {"labels": {"zone": "b"}}},
}
CRASH = {"at": "10s", "crash": "w3"}
RACK = {"at": "10s", "label": "w1", "labels": {"rack": "1"}}
REMOVAL = {"at": "40s", "remove_node": "w3"}
DRAIN = {"at": "10s", "drain": "w1"}


def scenario(expect: Keys, *timeline: Keys) -> Scenario:
    """Return a scenario in which each worker starts with one container."""
    services = {"web": {"image": "web:1", "deploy": {"replicas": 3}}}
    return Scenario(cluster=CLUSTER, services=services, timeline=list(timeline), expect=[{"service": "web", **expect}])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("expect", "timeline", "state"),
    [
        ({"running": "1..", "per": "zone", "from": "steady"}, [DRAIN], "PASS"),
        ({"running": "1..", "per": "zone", "from": "steady"}, [CRASH], "FAIL"),
        ({"serving": "1..", "per": "zone"}, [{"at": "10s", "partition": "w3"}], "FAIL"),
        ({"running": "1..", "per": "zone"}, [{"at": "10s", "partition": "w3"}], "PASS"),
        ({"running": "..1", "per": "node"}, [], "PASS"),
        ({"running": "..1", "per": "node"}, [DRAIN], "FAIL"),
        ({"running": 1, "per": "node"}, [], "FAIL"),
        ({"running": 1, "per": "node", "nodes": "workers"}, [], "PASS"),
        ({"running": 2, "nodes": "zone=a"}, [], "PASS"),
        ({"running": 0, "nodes": "w1", "within": "20s", "after": "drain"}, [DRAIN], "PASS"),
        ({"running": 0, "nodes": "drain.target", "reached_within": "1ms", "after": "drain"}, [DRAIN], "FAIL"),
        # A node counts for the value that its label has at the time, and from its join until its removal.
        ({"running": 3, "per": "zone"}, [{"at": "10s", "label": "w3", "labels": {"zone": "a"}}], "PASS"),
        ({"running": "1..", "per": "zone"}, [{"at": "10s", "label": "m1", "labels": {"zone": "c"}}], "FAIL"),
        (
            {"running": 1, "per": "node", "nodes": "workers", "until": "9s", "from": "steady"},
            [{"at": "10s", "join": "w4"}],
            "PASS",
        ),
        ({"running": 1, "per": "node", "nodes": "workers"}, [{"at": "10s", "join": "w4"}], "FAIL"),
        ({"running": "1..", "per": "zone"}, [CRASH, REMOVAL], "PASS"),
        # While no node has the label, the count is 0.
        ({"running": 9, "per": "rack", "within": "5s", "after": "1s"}, [RACK], "FAIL"),
        ({"running": 1, "per": "rack", "reached_within": "5s", "after": "label"}, [RACK], "PASS"),
        ({"running": "..1", "per": "rack", "from": "steady"}, [RACK], "PASS"),
        # The old node of a host that has joined again keeps its zone.
        ({"running": "1..", "per": "zone"}, [{"at": "10s", "leave": "w3"}, {"at": "20s", "join": "w3"}], "FAIL"),
        # A container counts for as long as it runs, even on a node that was removed.
        ({"running": 0, "per": "node", "nodes": ["m1", "w3"]}, [{"at": "10s", "partition": "w3"}, REMOVAL], "FAIL"),
    ],
)
def test_the_condition_must_hold_in_every_place(expect: Keys, timeline: list[Keys], state: str) -> None:
    assert swarmsim.run(scenario(expect, *timeline), gossip=False).verdicts[0].state == state


def test_when_waits_until_every_place_has_its_count() -> None:
    entry = {"when": {"service": "web", "running": "1..", "per": "node", "nodes": "workers"}, "drain": "w1"}

    history = swarmsim.run(scenario({"running": 3}, entry), gossip=False).history

    assert history.entries.began["drain"] == history.services.by_name["web"].started[2] + 1


@pytest.mark.parametrize(
    ("expect", "headline", "cause"),
    [
        ({"running": "..1", "per": "node", "from": "steady"}, "on each node", "The scheduler placed web."),
        ({"running": "1..", "per": "zone"}, "but it had 0 in zone b", " instead at "),
    ],
)
def test_a_failure_names_the_place_and_the_decision(expect: Keys, headline: str, cause: str) -> None:
    verdict = swarmsim.run(scenario(expect, CRASH), gossip=False).verdicts[0]

    assert headline in verdict.explanation.headline
    assert any(cause in sentence for sentence in verdict.explanation.sentences)


@pytest.mark.parametrize(
    ("expect", "timeline", "cause"),
    [
        ({"running": "1..", "per": "node", "nodes": "workers"}, [{"at": "10s", "join": "w4"}], "began only at 10.0 s"),
        ({"running": "1..", "per": "zone", "from": "1s", "until": "2s"}, [], "was pulling its image"),
    ],
)
def test_no_decision_is_named_that_could_not_have_filled_the_place(
    expect: Keys, timeline: list[Keys], cause: str
) -> None:
    explanation = swarmsim.run(scenario(expect, *timeline), gossip=False).verdicts[0].explanation

    assert cause in explanation.text
    assert "The scheduler placed" not in explanation.text


@pytest.mark.slow
def test_a_placement_is_blamed_with_its_decision() -> None:
    (problem,) = swarmsim.run(scenario({"running": "..1", "per": "node"}), components=[BinPack]).violations

    assert problem.component.endswith("BinPack")
    assert f"on {problem.node}" in problem.decision


@pytest.mark.parametrize(
    ("expect", "message"),
    [
        ({"running": 1, "per": "zoen"}, "no node has the label `zoen`; did you mean `zone`"),
        ({"running": 1, "per": "node.labels.zone"}, "did you mean `zone`"),
        ({"running": 1, "per": "zone", "nodes": "m1"}, "none of the nodes in `nodes` has the label"),
        ({"running": 1, "nodes": "zone=c"}, "no node has the label `zone=c`"),
        ({"running": 1, "nodes": "leader"}, "can change during a run"),
        ({"running": 1, "per": None}, "the value is missing"),
        ({"pending": 1, "per": "zone"}, "applies only to `running` and `serving`"),
        ({"restored_within": "1m", "nodes": "w1"}, "applies only to `running` and `serving`"),
        ({"running": 1, "node": "w1"}, "write `nodes` instead of `node`"),
    ],
)
def test_a_place_that_cannot_be_counted_is_an_error(expect: Keys, message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        scenario(expect)
