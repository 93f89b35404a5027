"""A scenario can ask about Raft and gossip. tests/witness compares the values with the simulated machines."""

import re
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.page import report_lines
from swarmsim.errors import ScenarioError

Data = dict[str, Any]

PAPER = {"rules": "paper", "tick": "clock", "election": "150ms..300ms", "heartbeat": "50ms", "check_quorum": False}
SPLIT_BRAIN = [
    {"at": "1s", "partition": ["m1", "m2"], "for": "2s"},
    {"at": "2s", "propose": "m1", "value": "x=1"},
    {"at": "2.5s", "propose": "leader", "value": "x=2"},
]
SWARM = {"managers": 1, "workers": 3}


def raft(timeline: list[Data], *expect: Data, **settings: Any) -> swarmsim.Result:
    cluster = {"managers": 5, "only": "raft", "raft": PAPER | settings}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=timeline, expect=list(expect), duration="5s"))


def swarm(timeline: list[Data], *expect: Data, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**{"cluster": SWARM} | keys, timeline=timeline, expect=list(expect)))


def report(result: swarmsim.Result) -> str:
    return " ".join(" ".join(line.text for line in report_lines(result)).split())


@pytest.mark.parametrize(
    ("holds", "fails"),
    [
        ({"node": "m1", "role": "leader", "at": "2.8s"}, {"at": "end"}),
        ({"node": "m1", "role": "follower", "within": "1s", "after": "partition.end"}, {"after": "partition"}),
        ({"node": "m1", "term": 2, "from": "0s", "until": "3s"}, {"until": "4s"}),
        ({"node": "managers", "term": "3..", "at": "end"}, {"at": "2.8s"}),
        ({"node": ["m1", "m2"], "log": ["x=1"], "at": "2.8s"}, {"at": "end"}),
        ({"node": "m1", "committed": [], "from": "0s", "until": "3s"}, {"committed": ["x=1"]}),
        ({"node": "managers", "committed": ["x=2"]}, {"committed": ["x=1", "x=2"]}),
    ],
)
def test_each_condition_can_pass_and_fail(holds: Data, fails: Data) -> None:
    assert [verdict.state for verdict in raft(SPLIT_BRAIN, holds, holds | fails).verdicts[:2]] == ["PASS", "FAIL"]


def test_a_failure_says_what_the_server_had_and_since_when() -> None:
    seen = raft(SPLIT_BRAIN, {"node": "m1", "log": ["x=1"]}).verdicts[0].seen

    assert "m1 had had [x=2] since 3." in seen


@pytest.mark.parametrize("condition", [{"role": "follower"}, {"term": "3.."}, {"log": ["x=2"]}, {"committed": ["x=2"]}])
def test_an_entry_can_wait_for_a_condition(condition: Data) -> None:
    result = raft([*SPLIT_BRAIN, {"when": {"node": "m1", **condition}, "crash": "m1"}])

    assert 3e6 < result.history.entries.began["crash"] < 3.5e6


def test_a_server_that_asks_for_pre_votes_in_vain_stays_a_follower_and_gets_a_row() -> None:
    expect = [{"node": "m3", **condition, "from": "0s"} for condition in ({"role": "follower"}, {"term": 2})]

    result = raft([{"at": "1s", "partition": "m3", "for": "2s"}], *expect, pre_vote=True)

    assert [verdict.state for verdict in result.verdicts[:2]] == ["PASS", "PASS"]
    assert "m3 asks for pre-votes" in report(result)


def test_a_pre_vote_that_succeeds_gets_no_row() -> None:
    result = raft([{"at": "1s", "crash": "m1"}], pre_vote=True)

    assert f"{result.history.nodes.leader.now} becomes leader" in report(result)
    assert f"{result.history.nodes.leader.now} asks for pre-votes" not in report(result)


@pytest.mark.parametrize(("expect", "state"), [([{"leader": "none"}], "PASS"), ([], "FAIL")])
def test_a_run_may_end_without_a_leader_only_if_the_file_expects_that(expect: list[Data], state: str) -> None:
    assert swarm([{"at": "5s", "crash": "m1"}], *expect).state == state


def test_a_suspicion_ends_and_so_needs_reached_within() -> None:
    suspect = {"node": "w2", "gossip": "suspect", "after": "crash"}

    result = swarm([{"at": "10s", "crash": "w2"}], suspect | {"reached_within": "15s"}, suspect | {"within": "15s"})

    assert [verdict.state for verdict in result.verdicts[:2]] == ["PASS", "FAIL"]
    assert "`reached_within`" in result.verdicts[1].seen


def test_only_the_observers_of_seen_by_count() -> None:
    dead = {"node": "w1", "gossip": "dead", "at": "45s"}
    partition = {"at": "10s", "partition": [["m1", "w1"], ["w2", "w3"]], "for": "40s"}

    result = swarm([partition], dead | {"seen_by": ["w2", "w3"]}, dead | {"seen_by": "m1"}, dead)

    assert [verdict.state for verdict in result.verdicts[:3]] == ["PASS", "FAIL", "FAIL"]


def named_observers(text: str) -> set[str]:
    return set(re.findall(r"\b[mw]\d\b", text.partition("as seen by")[2].partition(", but")[0]))


def test_a_suspicion_is_reported_with_the_observers_that_had_it() -> None:
    partition = {"at": "10s", "partition": [["w1", "w2"], ["m1", "w3", "w4"]], "for": "40s"}
    suspect = {"gossip": "suspect", "seen_by": ["w2", "w3"], "reached_within": "10s", "after": "partition"}

    result = swarm([partition], suspect | {"node": "w1"}, cluster={"managers": 1, "workers": 4})

    assert result.verdicts[0].state == "PASS"
    assert named_observers(result.verdicts[0].sentence) == {"w3"}


@pytest.mark.parametrize("timing", [{"within": "20s", "after": "crash"}, {"at": "29s"}, {"from": "29s"}, {}])
def test_a_verdict_names_neither_the_node_itself_nor_an_observer_that_is_off(timing: Data) -> None:
    dead = {"node": "w1", "gossip": "dead", "seen_by": "nodes", **timing}

    result = swarm([{"at": "10s", "crash": ["w1", "w2"]}], dead, dead | {"gossip": "alive"}, duration="40s")

    passed, failed = result.verdicts[:2]
    assert (passed.state, failed.state) == ("PASS", "FAIL")
    assert named_observers(passed.sentence) == named_observers(failed.explanation.headline) == {"m1", "w3"}


@pytest.mark.parametrize(
    ("node", "seen_by", "state"),
    [
        ("nodes", "m1", "PASS"),
        ("nodes", ["m1", "w2"], "PASS"),
        ("m1", "m1", "FAIL"),
        ("nodes", "w1", "FAIL"),
        ("m1", ["m1", "w1"], "FAIL"),
    ],
)
def test_a_node_needs_a_running_observer_other_than_itself(node: str, seen_by: Any, state: str) -> None:
    alive = {"node": node, "gossip": "alive", "seen_by": seen_by, "at": "10s"}

    assert swarm([{"at": "10s", "crash": "w1"}], alive).verdicts[0].state == state


def test_a_node_that_joins_gets_a_row_only_if_the_file_asks_about_gossip() -> None:
    join, known = {"at": "10s", "join": "w4"}, {"node": "w4", "gossip": "alive", "within": "3s", "after": "join"}

    assert "every other running node knows w4" in report(swarm([join], known))
    assert "knows w4" not in report(swarm([join]))


@pytest.mark.parametrize("ports", [(4789, "4789/udp"), (2377, "2377/tcp")])
def test_a_port_can_be_written_with_its_protocol(ports: tuple[int, str]) -> None:
    digests = {swarm([{"at": "5s", "partition": "w1", "port": port, "for": "5s"}]).digest for port in ports}

    assert len(digests) == 1


@pytest.mark.parametrize(
    ("entry", "expect", "hint"),
    [
        (None, {"node": "m1", "log": ["x=1"]}, "caught_up"),
        ({"when": {"node": "m1", "committed": []}, "crash": "w1"}, None, "caught_up"),
        (None, {"node": "m1", "log": "m2"}, "caught_up"),
        (None, {"node": "m1", "state": "down", "seen_by": "w1"}, "only to `gossip`"),
        (None, {"leader": ["m1", "none"]}, "must stand alone"),
        (None, {"service": "web", "at_least": 7}, "running, serving"),
        ({"at": "5s", "crash": "zone a"}, None, "crash: zone=a"),
        ({"at": "5s", "registry": "down"}, None, "registry: nodes, is: unreachable"),
        ({"at": "5s", "disk": "full"}, None, "disk: nodes, is: full"),
        ({"at": "5s", "create": "api", "image": "api:1", "replicas": 3}, None, "deploy: {replicas: 3}"),
    ],
)
def test_a_mistake_gets_one_message_with_its_correction(entry: Data | None, expect: Data | None, hint: str) -> None:
    cluster = SWARM | {"nodes": {"w1": {"labels": {"zone": "a"}}}}

    with pytest.raises(ScenarioError) as error:
        swarm([entry] if entry else [], *filter(None, [expect]), cluster=cluster, services={"web": {"image": "web:1"}})

    assert len(error.value.problems) == 1
    assert hint in str(error.value).replace('"', "")
