"""Clock skew, and its effect on issuing and validating certificates (`clock`, `rotate_ca`)."""

import pytest

import swarmsim
from swarmsim.api.specs import ClusterSpec
from swarmsim.api.states import NodeState
from swarmsim.errors import EXPIRED, ScenarioError, SwarmsimError

HOUR = 3_600_000_000
DAY = 24 * HOUR
NOT_VALID = "x509: certificate has expired or is not yet valid"


def test_a_certificate_is_dated_by_the_leaders_clock() -> None:
    """A certificate that is not valid yet is refused. Certificates are backdated, so an hour of skew is tolerated."""
    for ahead, joins in (("50m", True), ("70m", False)):
        swarm = swarmsim.Cluster(1, 0)
        swarm.clock("m1", ahead=ahead)
        if joins:
            swarm.do("join", "w9")
        else:
            with pytest.raises(SwarmsimError, match=NOT_VALID):
                swarm.do("join", "w9")
        swarm.run_for("5s")

        assert (swarm.nodes["w9"].identity is not None) is joins


def test_host_with_a_clock_far_ahead_sees_all_certificates_as_expired() -> None:
    """Its session lasts until it is interrupted. After that, neither side accepts the other's certificate."""
    swarm = swarmsim.Cluster(3, 2)
    swarm.clock("w1", ahead="100d", for_="10m")
    swarm.run_for("1m")
    assert swarm.store().nodes["w1"].status.state is NodeState.READY

    swarm.crash("w1", how="process", for_="1s")
    swarm.run_for("1m")
    error = swarm.nodes["w1"].error
    assert error is not None
    assert error.text == EXPIRED

    swarm.run_for("10m")
    swarm.crash("w1", how="process", for_="1s")
    swarm.run_for("1m")
    assert swarm.store().nodes["w1"].status.state is NodeState.READY, "its clock is right again"


def test_clock_skew_does_not_affect_timers() -> None:
    """Elections, heartbeats and restarts use elapsed time, not the wall clock."""

    def story(**clock: str) -> list[tuple[int, str]]:
        swarm = swarmsim.Cluster(3, 2)
        if clock:
            swarm.clock("m2", **clock)
        swarm.create("web", image="nginx", replicas=4)
        swarm.crash("m1", for_="40s")
        swarm.run_for("2m")
        return [(r.at, type(r.event).__name__) for r in swarm.trace if "Fault" not in type(r.event).__name__]

    assert story(ahead="3h") == story(behind="50m") == story()


def test_overlapping_clock_offsets_add_up() -> None:
    swarm = swarmsim.Cluster(1, 0)
    swarm.clock("m1", ahead="2h", for_="10s")
    swarm.clock("m1", behind="30m", for_="20s")

    assert swarm.nodes["m1"].wall_clock - swarm.env.now == HOUR * 3 // 2
    swarm.run_for("30s")
    assert swarm.nodes["m1"].wall_clock == swarm.env.now


def test_clock_drift_grows_until_the_fault_ends() -> None:
    swarm = swarmsim.Cluster(1, 1)
    swarm.clock("w1", behind="6m", per="1d", for_="11d")

    swarm.run_for("5d")
    assert swarm.nodes["w1"].wall_clock - swarm.env.now == -HOUR // 2
    swarm.run_for("5d")
    assert swarm.nodes["w1"].wall_clock - swarm.env.now == -HOUR
    swarm.run_for("1d")
    assert swarm.nodes["w1"].wall_clock == swarm.env.now


@pytest.mark.parametrize("offsets", [{}, {"ahead": "1h", "behind": "1h"}])
def test_clock_fault_needs_exactly_one_direction(offsets: dict[str, str]) -> None:
    with pytest.raises(ScenarioError, match="write ahead: 2h or behind: 2h"):
        swarmsim.Scenario(cluster={"managers": 1}, timeline=[{"at": "1s", "clock": "m1", **offsets}])


def test_a_rotation_ends_with_new_tokens_once_all_nodes_have_renewed() -> None:
    """Thirty nodes are marked for rotation every three seconds. A node that is down blocks the rotation."""
    swarm = swarmsim.Cluster(3, 3)
    before = swarm.token_for("worker")
    swarm.crash("w3", for_="60s")
    swarm.rotate_ca("default")
    swarm.run_for("50s")
    assert swarm.token_for("worker") == before

    swarm.run_for("30s")

    cluster = swarm.store().cluster
    assert cluster is not None
    assert swarm.token_for("worker") != before
    assert {node.certificate.issuer for node in swarm.store().nodes.values()} == {cluster.root.ca_cert.name}


@pytest.mark.slow
def test_swarm_with_short_lived_certificates_stays_healthy() -> None:
    """Each node renews about ninety times, and no connection is refused."""
    swarm = swarmsim.Cluster(3, 2, swarm=ClusterSpec(node_cert_expiry=HOUR))
    swarm.run_for("60h")

    assert all(node.status.state is NodeState.READY for node in swarm.store().nodes.values())
    assert min(node.certificate.serial for node in swarm.store().nodes.values()) > 70
    assert swarm.network.refused_pairs == {}
