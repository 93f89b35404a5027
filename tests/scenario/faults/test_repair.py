"""`recover` and `heal` end faults that have no `for`."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.leaderless import stalls_by_node
from swarmsim.errors import ScenarioError
from swarmsim.trace.events import FaultEnded

Keys = dict[str, Any]
SECOND = 1_000_000
SWARM = {"cluster": {"managers": 1, "workers": 3}, "services": {"web": {"image": "web:1", "deploy": {"replicas": 4}}}}


def run(*timeline: Keys, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(timeline=list(timeline), **SWARM | keys))


def ends(result: swarmsim.Result) -> list[tuple[Any, ...]]:
    return [(r.at // SECOND, r.event.entry, *r.event.nodes) for r in result.trace.of(FaultEnded)]


@pytest.mark.parametrize("verb", ["crash", "stop_engine", "freeze"])
def test_recover_releases_only_the_named_nodes(verb: str) -> None:
    expect = [{"node": node, "state": "ready", "within": "20s", "after": "recover"} for node in ("w1", "w2")]
    timeline = {"at": "10s", verb: ["w1", "w2"]}, {"at": "40s", "recover": "w1"}

    result = run(*timeline, expect=expect)

    assert [verdict.state for verdict in result.verdicts[:2]] == ["PASS", "FAIL"]
    assert verb not in result.history.entries.ended
    assert run(*timeline, checks="invariants", duration="3m").passed


@pytest.mark.parametrize(
    ("verb", "seconds", "node", "state"),
    [
        pytest.param("freeze", 60, "m1", "UNKNOWN", id="the released node stops its replaced container"),
        pytest.param("stop_engine", 2, "w1", "FAIL", id="the container of the other node stops later"),
    ],
)
def test_a_release_explains_a_loss_only_on_its_own_node(verb: str, seconds: int, node: str, state: str) -> None:
    deploy = {"placement": {"constraints": [f"node.hostname == {node}"]}, "restart_policy": {"delay": "2m"}}
    keys = {
        "cluster": {"managers": 3, "workers": 1},
        "services": {"web": {"image": "web:1", "deploy": deploy, "x-sim": {"stop": "8s"}}},
        "expect": [{"service": "web", "running": 1, "within": "1s", "after": "fault"}],
    }
    fault = {"at": "10s", "name": "fault"}

    released = run(fault | {verb: ["m1", "w1"]}, {"at": f"{10 + seconds}s", "recover": "m1"}, **keys)
    separate = run({"at": "10s", verb: "m1", "for": f"{seconds}s"}, fault | {verb: "w1"}, **keys)

    assert released.verdicts[0].state == separate.verdicts[0].state == state


@pytest.mark.parametrize("after", ["recover", "crash.end"])
@pytest.mark.parametrize(("node", "passes"), [("w1", True), ("w3", False)], ids=["with a replica", "without"])
def test_a_strict_run_counts_the_outage_of_the_fault_that_recover_ends(after: str, node: str, passes: bool) -> None:
    deploy = {"replicas": 3, "placement": {"constraints": ["node.hostname != w3"]}}

    result = run(
        {"at": "10s", "kill": "web"},  # its outage is over before the crash, and does not count
        {"at": "1m", "crash": node},
        {"at": "2m", "recover": node},
        services={"web": {"image": "web:1", "deploy": deploy}},
        expect=[{"service": "web", "restored_within": "10s", "after": after}],
        strict=True,
    )

    assert result.passed is passes


@pytest.mark.parametrize(
    "other",
    [
        pytest.param([{"at": "10s", "crash": "w1", "for": "110s"}], id="by itself"),
        pytest.param([{"at": "10s", "crash": "w1"}, {"at": "2m", "recover": "w1"}], id="by another repair"),
    ],
)
def test_a_repair_does_not_stand_for_another_fault_that_ends_at_the_same_time(other: list[Keys]) -> None:
    deploy = {"replicas": 3, "placement": {"constraints": ["node.hostname != w3"]}}

    result = run(
        *other,
        {"at": "1m", "crash": "w3"},
        {"at": "2m", "name": "back", "recover": "w3"},
        services={"web": {"image": "web:1", "deploy": deploy}},
        expect=[{"service": "web", "restored_within": "10s", "after": "back"}],
    )

    assert result.verdicts[0].undisturbed


def test_a_fault_ends_when_its_last_node_is_released() -> None:
    result = run(
        {"at": "10s", "freeze": ["w1", "w2"]},
        {"at": "20s", "recover": "w2"},
        {"at": "30s", "recover": "freeze.target"},
        {"at": "freeze.end + 5m", "drain": "w3"},
    )

    assert ends(result) == [(20, "freeze", "w2"), (30, "freeze", "w1")]
    assert result.history.entries.began["drain"] == 330 * SECOND
    stalls = stalls_by_node(result.history, with_disks=False)
    assert (stalls["w1"][0].until, stalls["w2"][0].until) == (30 * SECOND, 20 * SECOND)


@pytest.mark.parametrize(
    ("target", "ended"),
    [
        ("w1", ["partition"]),
        ("w3", ["delay"]),
        ("m1", ["delay"]),
        ("nodes", ["partition", "delay"]),
        ("all", ["partition", "delay", "unhealthy", "crash"]),
    ],
)
def test_heal_ends_whole_faults_that_name_the_node(target: str, ended: list[str]) -> None:
    result = run(
        {"at": "10s", "partition": ["w1", "w2"]},
        {"at": "10s", "delay": "m1", "peers": "w3", "by": "1ms"},
        {"at": "10s", "unhealthy": "web"},
        {"at": "10s", "crash": "w1"},
        {"at": "10s", "loss": "w1", "share": "1%", "for": "1m"},
        {"at": "15s", "heal": target},
        duration="20s",
    )

    assert list(result.history.entries.ended) == ["heal", *ended]


def test_a_repair_can_wait_for_a_condition() -> None:
    heal = {"when": {"node": "w1", "state": "down"}, "heal": "w1"}
    expect = [{"node": "w1", "state": "ready", "within": "30s", "after": after} for after in ("heal", "partition.end")]

    assert run({"at": "10s", "partition": "w1"}, heal, expect=expect, strict=True).passed


@pytest.mark.parametrize(
    ("fault", "repair", "reason"),
    [
        ({"crash": "w1"}, "heal", "to end `crash`, write recover: w1"),
        ({"partition": "w1"}, "recover", "to end `partition`, write heal: w1"),
        ({"crash": "w1", "for": "30s"}, "recover", "`crash` has a `for`"),
        ({"crash": "w1", "for": "30s"}, "heal", "`crash` has a `for`"),
        ({"slow": "w1", "by": "1ms"}, "heal", "to end `slow`, give it a `for`"),
        ({"crash": "w2"}, "recover", "no active fault names w1"),
        ({"drain": "w1"}, "recover", "no fault was active"),
    ],
)
def test_a_repair_that_ends_nothing_gets_a_warning(fault: Keys, repair: str, reason: str) -> None:
    result = run({"at": "10s", **fault}, {"at": "20s", repair: "w1"}, strict=True)

    assert any(f"`{repair}` hit nothing: {reason}" in warning.text for warning in result.unused)
    assert result.passed  # another fault hit, so even a strict run only warns


@pytest.mark.parametrize("start", [{"at": "20s"}, {"when": {"node": "w3", "state": "down"}}])
def test_what_waits_for_an_end_that_never_comes_is_unknown(start: Keys) -> None:
    times = [{"after": "crash.end", "within": "5s"}, {"from": "crash.end"}, {"at": "crash.end"}]

    result = run(
        {"at": "10s", "crash": ["w1", "w2"]},
        {**start, "recover": "w1"},
        {"at": "crash.end", "drain": "w3"},
        expect=[{"leader": "any", **time} for time in times],
    )

    assert result.history.entries.not_fired["drain"] == "`crash` never ended"
    assert {result.state, *(verdict.state for verdict in result.verdicts[:3])} == {"UNKNOWN"}


@pytest.mark.parametrize(
    "entry",
    [
        {"at": "crash.end", "heal": "w1"},
        {"at": "20s", "heal": True},
        {"at": "20s", "recover": "w1", "for": "5s"},
        {"recover": "w1", "mtbf": "1m"},
    ],
)
def test_an_impossible_repair_is_refused(entry: Keys) -> None:
    with pytest.raises(ScenarioError):
        run({"at": "10s", "crash": "w1"}, entry, duration="1h")


def test_a_repair_comes_before_the_faults_that_start_at_its_time() -> None:
    result = run({"at": "10s", "crash": "w1"}, {"at": "20s", "partition": "w2"}, {"at": "20s", "heal": "all"})

    assert ends(result) == [(20, "crash", "w1")]


def test_a_step_of_a_runbook_can_end_an_earlier_one() -> None:
    steps = [{"crash": "each"}, {"wait": "5s", "recover": "each"}]

    result = run({"at": "10s", "name": "roll", "for_each": "w1..w2", "do": steps}, {"at": "roll.end", "drain": "w3"})

    assert ends(result) == [(15, "crash", "w1"), (20, "crash-2", "w2")]
    assert result.history.entries.began["drain"] == 20 * SECOND


@pytest.mark.parametrize(("name", "target"), [("heal", "all"), ("recover", "recover")])
def test_entries_and_nodes_may_have_the_names_of_the_verbs(name: str, target: str) -> None:
    result = run(
        {"at": "5s", "join": name}, {"at": "10s", "name": name, "crash": name}, {"at": f"{name} + 5s", name: target}
    )

    assert ends(result) == [(15, name, name)]


def test_repairs_work_without_a_swarm() -> None:
    timeline = [{"at": "1s", "crash": "m1..m2"}, {"at": "5s", "recover": "m1..m2", "parallel": 1, "every": "1s"}]

    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 3, "only": "raft"}, timeline=timeline))

    assert ends(result) == [(5, "crash", "m1"), (6, "crash", "m2")]
    assert result.passed


@pytest.mark.parametrize(
    ("call", "off"),
    [
        (("heal",), []),
        (("heal", "w1"), ["w2", "w3"]),
        (("do", "heal", "all"), []),
        (("start", "w2"), ["w3"]),
        (("recover", "workers"), []),
    ],
)
def test_a_live_run_with_a_partial_recover_can_be_replayed(call: tuple[str, ...], off: list[str]) -> None:
    cluster = swarmsim.Cluster(managers=1, workers=3)
    cluster.crash("workers")
    cluster.simulation.advance(5 * SECOND)
    cluster.recover("w1")
    getattr(cluster, call[0])(*call[1:])
    cluster.partition("w1")
    cluster.simulation.advance(10 * SECOND)

    replayed = swarmsim.run(swarmsim.Scenario(**cluster.simulation.export().data))

    assert [name for name, host in cluster.hosts.items() if not host.up] == off
    assert replayed.digest == cluster.simulation.result().digest
