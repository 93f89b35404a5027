"""An operator's command that stops a manager is no violation."""

import swarmsim
from swarmsim.trace.events import StoreTurnedBack

SERVICES = {
    "web": {"image": "w:1", "ports": ["80:80"], "deploy": {"replicas": 3}},
    "g": {"image": "g:1", "deploy": {"mode": "global"}},
}


def test_sessions_may_end_when_the_leader_leaves() -> None:
    timeline = [{"at": "20s", "leave": "m1", "force": True}]
    cluster = {"managers": 3, "workers": 2}

    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, services=SERVICES, timeline=timeline, checks="invariants"))

    assert "session-lost" not in {finding.name for finding in result.judgement.findings}


def test_a_fault_may_end_after_the_store_has_gone_back() -> None:
    timeline = [
        {"at": "6s", "partition": "m5", "for": "20s"},
        {"at": "21s", "init_swarm": "m5", "force_new_cluster": True},
    ]
    settings = {"cluster": {"managers": 5, "workers": 2}, "checks": "invariants", "duration": "174s", "seed": 302}

    result = swarmsim.run(swarmsim.Scenario(services=SERVICES, timeline=timeline, **settings))

    assert list(result.trace.of(StoreTurnedBack))
    assert result.ended_at == 174_000_000
