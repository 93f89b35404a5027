"""A missing endpoint is a violation, unless gossip is still repairing the effects of a fault."""

from __future__ import annotations

import pytest

import swarmsim
from swarmsim.analysis.invariants.endpoints import MISSING, check_endpoints
from swarmsim.swarm.gossip import repair


@pytest.mark.parametrize(("duration", "kinds"), [("111s", set()), ("200s", {MISSING})])
def test_a_returned_node_may_lack_endpoints_only_during_the_repair_time(
    monkeypatch: pytest.MonkeyPatch, duration: str, kinds: set[str]
) -> None:
    monkeypatch.setattr(repair, "ensure_sync", lambda state, out: None)
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 5},
        services={"web": {"image": "web:1", "ports": ["80:80"], "deploy": {"mode": "global"}}},
        timeline=[{"at": "8s", "partition": "w1", "for": "9s"}],
        duration=duration,
    )

    assert {problem.kind for seed in (1, 2, 3) for problem in check_endpoints(swarmsim.run(scenario, seed))} == kinds
