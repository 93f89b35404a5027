"""A node's `role`, `gossip` and `caught_up`. tests/witness compares their exact times with the simulated machines."""

from typing import Any

import pytest
import yaml

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.tools.suite.mutate import mutate

VALUES = {"role": ("manager", "worker"), "gossip": ("alive", "dead"), "caught_up": (True, False)}
LAG = "{at: 5s, partition: m3, for: 30s}, {at: 10s, pause: w1}"
NEW_CLUSTER = "{at: 5s, crash: [m1, m2]}, {at: 30s, init_swarm: m3, force_new_cluster: true}"


def scenario(timeline: str, *expect: dict[str, Any], **cluster: Any) -> swarmsim.Scenario:
    entries = yaml.safe_load(f"[{timeline}]")
    return swarmsim.Scenario(cluster=cluster or {"managers": 3, "workers": 2}, timeline=entries, expect=list(expect))


def value_of(key: str, node: str, timeline: str, at: str = "end", **cluster: Any) -> Any:
    """Return the one value that passes, or None. All others must fail."""
    expect = [{"node": node, key: value, "at": at} for value in VALUES[key]]
    first, second, *_ = swarmsim.run(scenario(timeline, *expect, **cluster), gossip=False).verdicts
    outcomes = {("PASS", "FAIL"): VALUES[key][0], ("FAIL", "PASS"): VALUES[key][1], ("FAIL", "FAIL"): None}
    return outcomes[first.state, second.state]


@pytest.mark.parametrize(
    ("node", "timeline", "role"),
    [
        ("w1", "{at: 5s, promote: w1}", "manager"),
        ("w1", "{at: 1s, crash: w1}, {at: 5s, promote: w1}", "worker"),
        ("w1", "{at: 1s, crash: w1, for: 1m}, {at: 5s, promote: w1}", "manager"),
        ("m1", "{at: 5s, demote: m1}", "worker"),
        ("m2", "{at: 1s, crash: m2}", "manager"),
        ("m2", "{at: 1s, crash: m2}, {at: 5s, demote: m2}", "worker"),
        ("w1", "{at: 5s, leave: w1}", None),
        ("w1", "{at: 5s, leave: w1}, {at: 1m, join: w1, as: manager}", "manager"),
        ("w3", "{at: 5s, join: w3}", "worker"),
        ("m3", NEW_CLUSTER, "manager"),
    ],
)
def test_the_role_is_the_one_that_has_taken_effect(node: str, timeline: str, role: str | None) -> None:
    assert value_of("role", node, timeline) == role


@pytest.mark.parametrize(
    "timeline",
    [
        "{at: 5s, demote: m1}, {when: {node: m1, role: worker}, leave: m1}",
        "{at: 5s, promote: w1}, {when: {node: w1, role: manager}, pause: w2, via: w1}",
    ],
)
def test_a_node_can_act_in_its_role_at_once(timeline: str) -> None:
    assert swarmsim.run(scenario(timeline)).state == "PASS"


@pytest.mark.parametrize(
    ("timeline", "at", "belief"),
    [
        ("", "30d", "alive"),
        ("{at: 5s, crash: w1}", "6s", "alive"),
        ("{at: 3d, crash: w1}", "crash + 30s", "dead"),
        ("{at: 5s, stop_engine: w1}", "end", "dead"),
        ("{at: 5s, partition: w1, for: 2m}", "end", "alive"),
        ("{at: 5s, partition: w1, port: 2377}", "1m", "alive"),
        ("{at: 5s, partition: [w1, w2]}", "1m", None),
        ("{at: 5s, crash: w1}, {at: 2m, crash: w2, for: 5s}", "end", "dead"),
        ("{at: 5s, freeze: [w1, w2]}", "1m", "dead"),
        ("{at: 5s, crash: [managers, w2]}", "1m", None),
        ("{at: 5s, leave: w1}", "end", None),
        ("{at: 5s, leave: w1}, {at: 1m, join: w1}", "end", "alive"),
    ],
)
def test_gossip_is_what_all_other_running_nodes_believe(timeline: str, at: str, belief: str | None) -> None:
    assert value_of("gossip", "w1", timeline, at) == belief


def test_a_simulation_never_skips_the_gossip_that_is_expected() -> None:
    crashed = scenario("{at: 5s, crash: w1}", {"node": "w1", "gossip": "alive"})

    assert swarmsim.Simulation(crashed, live=False, gossip=False).run_to_end().verdicts[0].state == "FAIL"


def test_recording_the_beliefs_keeps_the_digest() -> None:
    plain = scenario("{at: 5s, crash: w1, for: 30s}").but(duration="1m")

    assert swarmsim.run(plain).digest == swarmsim.run(plain.but(expect=[{"node": "w1", "gossip": "alive"}])).digest


@pytest.mark.parametrize(
    ("node", "timeline", "at", "is_caught_up"),
    [
        ("m3", LAG, "11s", True),
        ("m3", LAG, "11.1s", False),
        ("m3", LAG, "end", True),
        ("m3", "{at: 5s, crash: m3}", "crash", False),
        ("m3", "{at: 5s, freeze: m3}", "freeze", False),
        ("m3", "{at: 5s, demote: m3}", "end", None),
        ("m3", f"{{at: 1s, partition: m3, for: 9s}}, {{at: 2s, pause: nodes}}, {NEW_CLUSTER}", "end", True),
        ("w1", "{at: 5s, promote: w1}", "end", True),
        ("managers", "", "30d", True),
    ],
)
def test_a_running_manager_has_a_second_to_apply_an_entry(node: str, timeline: str, at: str, is_caught_up: Any) -> None:
    assert value_of("caught_up", node, timeline, at) is is_caught_up


@pytest.mark.parametrize(("at", "is_caught_up"), [("9s", True), ("12s", False), ("end", True)])
def test_a_raft_only_server_catches_up(at: str, is_caught_up: bool) -> None:
    timeline = "{at: 5s, partition: m3, for: 30s}, {at: 10s, propose: leader}"

    assert value_of("caught_up", "m3", timeline, at, managers=3, only="raft") is is_caught_up


@pytest.mark.parametrize("key", VALUES)
def test_the_founder_of_a_swarm_has_all_three_properties(key: str) -> None:
    timeline = "{at: 0s, init_swarm: m1}, {at: 5s, join: w1}"

    assert value_of(key, "m1", timeline, managers=1, workers=1, swarm="none") == VALUES[key][0]


def test_a_trigger_fires_when_a_commit_becomes_a_second_old() -> None:
    result = swarmsim.run(scenario(LAG + ", {when: {node: m3, caught_up: false}, pause: w2, name: late}"))

    assert 11_000_000 < result.history.entries.began["late"] < 11_100_000


@pytest.mark.parametrize(
    ("timeline", "condition"),
    [
        ("{at: 5s, promote: w1}, {at: 1m, demote: w1}", {"node": "w1", "role": "manager"}),
        ("{at: 5s, crash: w1, for: 1m}", {"node": "w1", "gossip": "dead"}),
        (LAG, {"node": "m3", "caught_up": False}),
    ],
)
def test_a_related_entry_may_end_a_within(timeline: str, condition: dict[str, Any]) -> None:
    expect = [condition | {"within": limit, "after": "5s"} for limit in ("20s", "1ms")]

    assert [v.state for v in swarmsim.run(scenario(timeline, *expect)).verdicts[:2]] == ["PASS", "FAIL"]


@pytest.mark.parametrize(
    ("timeline", "expect", "fact"),
    [
        ("{at: 5s, partition: [w1, w2]}", {"node": "w1", "gossip": "dead"}, "w2 believed that w1 was alive"),
        (LAG, {"node": "m3", "caught_up": True, "from": "0s"}, "m3 had applied the log up to index"),
        ("{at: 1s, crash: w1}, {at: 5s, promote: w1}", {"node": "w1", "role": "manager"}, "w1 was not running"),
    ],
)
def test_a_failure_says_what_the_nodes_knew(timeline: str, expect: dict[str, Any], fact: str) -> None:
    assert fact in swarmsim.run(scenario(timeline, expect)).verdicts[0].seen


@pytest.mark.parametrize("condition", ["reachability: reachable", "caught_up: true"])
def test_only_managers_are_asked_for_the_properties_of_managers(condition: str) -> None:
    runbook = f"{{at: 1m, for_each: nodes, do: [{{when: {{node: each, {condition}}}, pause: each}}]}}"

    with pytest.raises(ScenarioError, match=r"only managers have .* write state: ready"):
        scenario(runbook)
    assert "state: ready" in scenario("", {"node": "nodes", **yaml.safe_load(condition)}).warnings[0]
    assert not scenario(runbook.replace("nodes", "managers")).warnings
    assert not scenario(runbook + ", {at: 5s, promote: workers}").warnings


@pytest.mark.parametrize("fault", ["partition: m3, for: 20s", "crash: m3, for: 20s", "crash: m3"])
def test_a_mutant_breaks_the_return_of_a_node(fault: str) -> None:
    timeline = f"{{at: 5s, {fault}}}, {{at: 10s, pause: w1}}, {{at: 25s, heal: all}}"
    expect = [{"node": "m3", "gossip": "alive", "at": "90s"}, {"node": "m3", "caught_up": True, "at": "90s"}]

    fails_with, _ = mutate(swarmsim.run(scenario(timeline, *expect)))

    assert list(fails_with.values()) == ["nodes never rejoin"] * 2


def test_the_return_of_a_node_does_not_excuse_the_death_that_its_crash_caused() -> None:
    alive = {"node": "w1", "gossip": "alive", "within": "1s", "after": "crash"}

    assert swarmsim.run(scenario("{at: 10s, crash: w1, for: 6s}", alive)).verdicts[0].state == "FAIL"
