"""What becomes of a task's status that is reported while its node is cut off."""

from __future__ import annotations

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
