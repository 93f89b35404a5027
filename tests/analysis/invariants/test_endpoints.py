"""A missing endpoint is a violation, unless gossip is still repairing the effects of a fault."""

import pytest

import swarmsim
from swarmsim.analysis.invariants.endpoints import MISSING, STALE, check_endpoints
from swarmsim.swarm.gossip import network_db, repair
from swarmsim.swarm.gossip.remote_state import RemoteState
from swarmsim.trace.events import EndpointLearned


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


def after_a_lost_join(duration: int) -> swarmsim.Result:
    """m3 joins the network during a partition. Syncs pass that on from node to node, and m1 is the last."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 5, "workers": 3, "network": {"latency": "100ms"}},
        networks={"net": {}},
        services={"web": {"image": "img0:1", "networks": ["net"], "deploy": {"replicas": 5}}},
        timeline=[{"at": "2s", "scale": "web", "replicas": 6}, {"at": "2.74s", "partition": "m3", "for": "1683ms"}],
        duration=f"{duration}s",
    )
    return swarmsim.run(scenario, 700676)


def nodes_without_endpoint(result: swarmsim.Result) -> set[str]:
    return {problem.node for problem in check_endpoints(result)}


@pytest.mark.parametrize("duration", [110, 140, 155])
def test_an_endpoint_may_be_missing_while_syncs_pass_on_a_lost_join(duration: int) -> None:
    result = after_a_lost_join(duration)

    learned = [r.at for r in result.trace.of(EndpointLearned) if (r.event.node, r.event.name) == ("m1", "web.2")]
    assert bool(learned) is (duration > 150)
    assert not nodes_without_endpoint(result)


def test_a_lost_join_that_stops_spreading_is_a_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    """Bug: a push/pull leaves out the joins of third nodes."""
    events = RemoteState.network_events
    monkeypatch.setattr(
        RemoteState, "network_events", lambda self, known: (e for e in events(self, known) if e.node == self.node)
    )

    assert "m1" in nodes_without_endpoint(after_a_lost_join(170))


def test_a_spreading_join_does_not_excuse_a_node_that_has_long_known_it(monkeypatch: pytest.MonkeyPatch) -> None:
    """Bug: a bulk sync carries no rows."""
    monkeypatch.setattr(network_db, "rows_to_sync", lambda state, network, now: [])

    nodes = nodes_without_endpoint(after_a_lost_join(170))

    assert "m2" in nodes and "m1" not in nodes


def with_large_rows(duration: str) -> swarmsim.Result:
    """Only syncs carry the endpoints of `web`. The kill replaces one of them."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 29},
        services={"web": {"image": "web:1", "ports": ["1001-1200:1001-1200"], "deploy": {"mode": "global"}}},
        timeline=[{"at": "230s", "kill": "web.w1"}],
        duration=duration,
    )
    return swarmsim.run(scenario)


@pytest.mark.slow
def test_an_endpoint_that_fits_no_packet_may_be_missing_or_stale_while_it_spreads() -> None:
    result = with_large_rows("327s")

    assert not list(check_endpoints(result))
    for host in result.cluster.hosts.values():
        host.drivers["gossip"].machine.state.db.large_rows.clear()
    assert {problem.kind for problem in check_endpoints(result)} == {MISSING, STALE}


@pytest.mark.slow
def test_an_endpoint_that_fits_no_packet_and_stops_spreading_is_a_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(repair, "ensure_sync", lambda state, out: None)

    assert MISSING in {problem.kind for problem in check_endpoints(with_large_rows("400s"))}
