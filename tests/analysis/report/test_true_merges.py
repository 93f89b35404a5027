"""A row of the timeline is true of every event that it merges, and names what a fault or a stop really did."""

import re
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.timeline.gossip_notes import SUSPECTED, GossipNote
from swarmsim.analysis.report.timeline.notes import MissedDeadline
from swarmsim.analysis.report.timeline.wording import format_group, group_actor, timeline_rows
from swarmsim.text import format_seconds
from swarmsim.trace import events as ev
from tests.support.rows import rows

RAFT = {"only": "raft", "managers": 5}


def run(cluster: dict[str, Any], *timeline: dict[str, Any], **sections: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=list(timeline), **sections), 1)


def merged(result: swarmsim.Result, kind: type) -> list[tuple[Any, str]]:
    """Return the rows of one kind, each with its text."""
    groups = timeline_rows(result.history, result.verdicts, ())
    return [(group, " ".join(format_group(group, result.history))) for group in groups if group.kind is kind]


def test_merged_deaths_give_the_later_time() -> None:
    result = run(
        {"managers": 1, "workers": 3},
        {"at": "10s", "partition": "w1"},
        {"at": "70s", "heal": "all"},
        services={"web": {"image": "nginx:1.27", "deploy": {"replicas": 4}}},
    )

    spread = [(row, text) for row, text in merged(result, ev.PeerDeclaredDead) if row.until > row.at]

    assert spread
    assert all(format_seconds(row.until) in text for row, text in spread)


def test_an_observer_is_not_named_for_the_deaths_that_another_declared() -> None:
    result = run({"managers": 1, "workers": 7}, {"at": "10s", "crash": ["w1", "w2", "w3"]}, duration="40s")

    shared = [(row, text) for row, text in merged(result, ev.PeerDeclaredDead) if len({e.node for e in row.facts}) > 1]

    assert shared
    assert all(set(re.findall(r"[mw]\d", text)) == {e.peer for e in row.facts} for row, text in shared)


@pytest.mark.parametrize(
    "timeline",
    [
        [{"at": "5s", "crash": ["m4", "m5"]}, {"at": "15s", "crash": "m3"}],
        [{"at": "10s", "partition": [["m1", "m2"], ["m3", "m4", "m5"]], "for": "50s"}],
    ],
    ids=["no quorum", "partition"],
)
def test_a_candidate_is_named_only_with_the_terms_in_which_it_stood(timeline: list[dict[str, Any]]) -> None:
    candidacies = merged(run(RAFT, *timeline), ev.BecameCandidate)

    assert candidacies
    for row, text in candidacies:
        node, terms = re.findall(r"^(.*) asks? for votes in terms? (.*?) but", text)[0]
        named = [int(term) for term in re.findall(r"\d+\b(?! more)", terms)]
        named = list(range(named[0], named[1] + 1)) if " to " in terms else named
        assert [(node, term) for term in named] == [(e.node, e.term) for e in row.facts][: len(named)]


def test_a_repeated_suspicion_names_the_other_observer() -> None:
    result = run(
        {"managers": 1, "workers": 7},
        {"at": "10s", "loss": "workers", "share": "30%", "for": "2m"},
        expect=[{"node": "workers", "gossip": "alive", "from": "steady"}],
    )

    suspicions = [(row.first.steps, text) for row, text in merged(result, GossipNote)]
    observers = [
        ({s.recorded.event.node for s in steps}, text) for steps, text in suspicions if steps[0].kind == SUSPECTED
    ]

    assert any(len(nodes) > 1 for nodes, _ in observers)
    assert all(node in text for nodes, text in observers for node in nodes)


def test_a_proposal_is_not_said_to_be_answered() -> None:
    result = run(
        RAFT,
        {"at": "10s", "partition": [["m1", "m2"], ["m3", "m4", "m5"]], "for": "50s"},
        {"at": "11s", "propose": "m1", "value": "x=1"},
    )

    assert "  m1 has it at index 3" in rows(result)
    assert not [text for text in rows(result) if "m1 answers" in text]


@pytest.mark.parametrize("fault", ["crash", "partition"])
def test_a_fault_names_the_tasks_on_its_nodes_before_their_dependents(fault: str) -> None:
    services = {
        "db": {"image": "db:2", "deploy": {"placement": {"constraints": ["node.hostname == w1"]}}},
        "app": {
            "image": "app:1",
            "x-sim": {"needs": {"db": "fail"}},
            "deploy": {"replicas": 3, "placement": {"constraints": ["node.hostname != w1"]}},
        },
    }
    result = run({"managers": 3, "workers": 2}, {"at": "30s", fault: "w1", "for": "5s"}, services=services)

    own, _, others = next(text for text in rows(result) if text.startswith("FAULT")).partition("as a result")

    assert re.findall(r"\w+\.\d", own) == ["db.1"]
    assert re.findall(r"\w+\.\d", others) == ["app.1", "app.2", "app.3"]


@pytest.mark.parametrize(("stop", "is_killed"), [("60s", True), ("10s", False), ("5s", False)])
def test_only_a_killed_container_names_its_grace_period(stop: str, is_killed: bool) -> None:
    worker = {"image": "worker:1", "x-sim": {"stop": stop}, "deploy": {"replicas": 3}}
    result = run({"managers": 1, "workers": 2}, {"at": "30s", "drain": "w1"}, services={"worker": worker})

    (text,) = [text for text in rows(result, everything=False) if text.startswith("agent on w1")]

    assert ("kills" in text, "stop_grace_period" in text) == (is_killed, is_killed)


@pytest.mark.parametrize(("limit", "row"), [("5s", ("VIOLATION", "17.3 s")), ("1s", ("DEADLINE", "11.0 s"))])
def test_a_condition_that_was_met_in_time_misses_no_deadline(limit: str, row: tuple[str, str]) -> None:
    expectation = {"node": "w1", "gossip": "suspect", "seen_by": "m1", "within": limit, "after": "crash"}
    result = run({"managers": 1, "workers": 5}, {"at": "10s", "crash": "w1"}, expect=[expectation])

    ((group, _),) = merged(result, MissedDeadline)

    assert (group_actor(group, result.history), format_seconds(group.at)) == row
