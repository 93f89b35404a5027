"""What becomes of a task's status that is reported while its node is cut off."""

import pytest

import swarmsim
from swarmsim.trace.events import SessionFailed


@pytest.mark.parametrize(("heartbeat", "session_fails"), [("2m", False), ("5s", True)])
def test_a_report_has_no_deadline_but_a_heartbeat_has(heartbeat: str, session_fails: bool) -> None:
    nodes = {"m1": {"availability": "drain"}}
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1, "nodes": nodes, "swarm": {"dispatcher_heartbeat": heartbeat}},
        services={"www": {"image": "app:1"}},
        timeline=[{"at": "steady + 1s", "partition": "w1", "for": "12s"}, {"at": "partition + 1s", "kill": "www.1"}],
        expect=[{"service": "www", "state": "failed", "tasks": 1, "within": "8s", "after": "partition.end"}],
    )

    result = swarmsim.run(scenario)

    assert any(result.trace.of(SessionFailed)) == session_fails
    assert result.state == "PASS"


@pytest.mark.parametrize(("node", "length"), [("w1", "7s"), ("m1", "3s"), ("w1", "150s")])
@pytest.mark.parametrize("offset", range(-50, 400, 100))
def test_reports_go_on_wherever_a_partition_holds_up_a_report_or_its_answer(
    node: str, length: str, offset: int
) -> None:
    """Each hop takes 100 ms. The seeds connect w1 to the leader m1, or to a follower that forwards the report."""
    nodes = {name: {"availability": "drain"} for name in ("m1", "m2", "m3")}
    scenario = swarmsim.Scenario(
        cluster={
            "managers": 3,
            "workers": 1,
            "nodes": nodes,
            "network": {"latency": "100ms"},
            "swarm": {"dispatcher_heartbeat": "10m"},
        },
        services={"www": {"image": "app:1", "deploy": {"replicas": 2}}},
        timeline=[
            {"at": "30s", "kill": "www.1"},
            {"at": f"{30_000 + offset}ms", "partition": node, "for": length},
            {"at": "32s", "kill": "www.2"},
        ],
        expect=[{"service": "www", "state": "failed", "tasks": 2, "within": "70s", "after": "partition.end"}],
    )

    assert [swarmsim.run(scenario, seed).state for seed in (1, 2, 3)] == ["PASS"] * 3
