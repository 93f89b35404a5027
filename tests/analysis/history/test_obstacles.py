"""Each period of an outage is charged to the obstacle whose end let the recovery go on."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.missing import outage_phases
from swarmsim.analysis.history.outage_causes import outage_causes
from swarmsim.analysis.history.step_function import Period
from swarmsim.analysis.report.settings import settings_of_wait
from swarmsim.analysis.report.time_spent import round_phases

Data = dict[str, Any]


def run(timeline: list[Data], managers: int = 1, on: str = "w1", **keys: Any) -> swarmsim.Result:
    web = {"image": "web:1", **keys, "x-sim": {"starts_on": [on], "pull": "1s", "start": "500ms"} | keys.get("sim", {})}
    web.pop("sim", None)
    cluster = {"managers": managers, "workers": 2}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, services={"web": web}, timeline=timeline), gossip=False)


def parts(result: swarmsim.Result) -> list[str]:
    """Return the names of the parts of over two seconds."""
    phases = outage_phases(result.history, "web", result.history.downtime["web"].outages[0])
    return [phase.name for phase in phases if phase.length > 2_000_000]


def waits_for_detection(result: swarmsim.Result) -> bool:
    outage = result.history.downtime["web"].outages[0]
    causes = outage_causes(result.history, "web", Period(outage.since, outage.until))
    return any(phase.unnoticed for phase in causes.phases)


def pinned(node: str) -> Data:
    return {"placement": {"constraints": [f"node.hostname == {node}"]}}


@pytest.mark.parametrize(
    ("node", "length", "is_moved"), [("m1", "50s", False), ("w1", "6s", False), ("w1", "50s", True)]
)
def test_a_partition_is_being_noticed_only_if_the_replica_then_moves(node: str, length: str, is_moved: bool) -> None:
    result = run([{"at": "10s", "partition": node, "for": length}], on=node)

    assert parts(result)[0] == "partition"
    assert waits_for_detection(result) == is_moved


@pytest.mark.parametrize(("managers", "node"), [(1, "m1"), (3, "m1"), (3, "w1")])
def test_a_pinned_replica_waits_for_its_node_and_not_for_the_managers(managers: int, node: str) -> None:
    names = parts(run([{"at": "10s", "crash": node, "for": "90s"}], managers, node, deploy=pinned(node)))

    assert names[0] == "node off"
    assert "no leader" not in names


def test_a_pinned_replica_waits_for_a_leader_that_returns_after_its_node() -> None:
    timeline = [{"at": "9s", "crash": "m1", "for": "90s"}, {"at": "10s", "crash": "w1", "for": "20s"}]

    assert parts(run(timeline, deploy=pinned("w1")))[0] == "no leader"


@pytest.mark.parametrize("step", [{"drain": "w1"}, {"update": "web", "force": True}])
@pytest.mark.parametrize(("verb", "part"), [("crash", "detection"), ("partition", "partition")])
def test_a_container_on_a_lost_node_is_not_being_stopped(verb: str, part: str, step: Data) -> None:
    result = run([{"at": "10s", verb: "w1", "for": "50s"}, {"at": "12s", **step}])

    assert parts(result) == [part]
    assert waits_for_detection(result)


def test_a_replacement_makes_no_difference_if_the_partition_ends_first() -> None:
    slow = {"restart_policy": {"delay": "1m"}}

    assert parts(run([{"at": "10s", "partition": "w1", "for": "30s"}], deploy=slow)) == ["partition"]


@pytest.mark.parametrize(("pull", "expected"), [("3s", ["detection", "restart delay"]), ("9s", ["detection", "pull"])])
def test_the_longer_of_the_pull_and_the_restart_delay_gets_the_time(pull: str, expected: list[str]) -> None:
    assert parts(run([{"at": "20s", "crash": "w1"}], sim={"pull": pull})) == expected


def test_the_parts_after_a_second_loss_follow_those_of_the_first() -> None:
    timeline = [{"at": "40s", "crash": "w1"}, {"at": "70s", "crash": "w2"}]
    workers = {"placement": {"constraints": ["node.role == worker"]}}

    result = run([*timeline, {"at": "72s", "recover": "w1"}], deploy=workers, sim={"listen": "20s"})

    assert parts(result) == ["detection", "restart delay", "startup"] * 2


def test_parts_with_the_same_phrase_are_rounded_separately() -> None:
    phases = [("a", 1_040_000), ("b", 1_000_000), ("a", 2_060_000)]

    assert round_phases(phases, 4_100_000) == [("a", 1_000_000), ("b", 1_000_000), ("a", 2_100_000)]


@pytest.mark.parametrize(("listen", "setting"), [("0s", "start_interval: 15s"), ("35s", "interval: 50s")])
def test_the_interval_that_timed_the_successful_probe_is_named(listen: str, setting: str) -> None:
    check = {"test": "true", "interval": "50s", "start_period": "30s", "start_interval": "15s"}

    result = run([{"at": "steady + 5s", "kill": "web"}], healthcheck=check, sim={"listen": listen})

    assert settings_of_wait(result, *result.history.worst_outage, "health check") == [f"healthcheck.{setting}"]
