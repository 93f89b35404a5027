"""Authentication of connections and authorization of calls (SwarmKit ca/auth.go, manager/manager.go)."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.api.messages import (
    Forwarded,
    GetRootCaCertificate,
    GetUnlockKey,
    HeartbeatRequest,
    IssueCertificate,
    JoinRequest,
    ListObjects,
    RenewCertificate,
)
from swarmsim.api.objects import Cluster as ClusterObject
from swarmsim.api.specs import ClusterSpec
from swarmsim.api.states import NodeRole, NodeState
from swarmsim.errors import ApiError
from swarmsim.machine import Address, Call
from swarmsim.scenario.faults import FAULTS
from swarmsim.swarm.ca.access import Credentials, authorize, handshake
from swarmsim.trace.events import BecameLeader, ConnectionRefused, NodeStopped
from swarmsim.world.cluster import Cluster, describe

SECOND = 1_000_000
HOUR = 3_600 * SECOND
MANAGER, WORKER = NodeRole.MANAGER, NodeRole.WORKER
IDENTITY = Path(__file__).parents[3] / "scenarios" / "identity"


def credentials(role: NodeRole = WORKER, **overrides: Any) -> Credentials:
    usual = Credentials("w1", role, "cluster", "root", "", (0, HOUR), "root")
    return usual._replace(**overrides)


def answer(request: Any, service: str, certificate: Credentials | None, *removed: str) -> str:
    """Return the error for a caller with this certificate, or "" if the call is allowed."""
    cluster = ClusterObject("cluster", ClusterSpec(), blacklisted=tuple((id, 0) for id in removed))
    try:
        authorize(Call(Address("w1", "agent"), 1, request, 0, service, certificate), "cluster", cluster)
    except ApiError as error:
        assert error.code == "PermissionDenied"
        return error.text.removeprefix("Permission denied: ")
    return ""


@pytest.mark.parametrize(
    ("service", "request_", "workers_may"),
    [
        ("dispatcher", HeartbeatRequest("w1", "s"), True),
        ("controlapi", ListObjects("node"), False),
        ("membership", JoinRequest("w1", "w1"), False),
        ("raft", JoinRequest("w1", "w1"), False),
        ("ca", GetUnlockKey("w1"), False),
        ("ca", RenewCertificate("w1"), True),
    ],
)
def test_each_service_allows_only_certain_roles(service: str, request_: Any, workers_may: bool) -> None:
    """A worker's certificate gives access to the dispatcher and the CA, and a manager's to every service."""
    refused = answer(request_, service, credentials(WORKER))

    assert refused == ("" if workers_may else "remote certificate not part of OUs: [swarm-manager]")
    assert answer(request_, service, credentials(MANAGER)) == ""


def test_only_the_ca_calls_for_joining_need_no_certificate() -> None:
    """SwarmKit TestManager: calls without a certificate to other services give the exact error."""
    nothing = "unauthorized peer role: rpc error: code = PermissionDenied desc = no client certificates in request"

    assert answer(GetRootCaCertificate(), "ca", None) == answer(IssueCertificate("w1", "token"), "ca", None) == ""
    for service in ("dispatcher", "controlapi", "membership"):
        assert answer(JoinRequest("w1", "w1"), service, None) == nothing


def test_certificates_of_other_swarms_and_removed_nodes_are_refused() -> None:
    beat = HeartbeatRequest("w1", "s")

    foreign = answer(beat, "dispatcher", credentials(organisation="other"))

    assert foreign == "remote certificate not part of organization: cluster"
    assert answer(beat, "dispatcher", credentials(), "w1") == "node w1 was removed from swarm"
    assert answer(beat, "dispatcher", credentials(), "w2") == ""


def test_forwarded_request_is_authorized_with_the_role_of_the_original_caller() -> None:
    """Follows SwarmKit's `AuthorizeForwardedRoleAndOrg`."""
    passed_on = Forwarded(JoinRequest("w1", "w1"), "w1", credentials(WORKER))

    assert answer(passed_on, "raft", credentials(MANAGER)) == "remote certificate not part of OUs: [swarm-manager]"


@pytest.mark.parametrize(
    ("client", "server", "whose", "text"),
    [
        ({}, {}, None, ""),
        ({"root": "new"}, {"vouched_by": "new"}, None, ""),
        ({}, {"valid": (0, 5)}, "m1", "failed to verify certificate: x509: certificate has expired or is not yet"),
        ({}, {"valid": (20, HOUR)}, "m1", "x509: certificate has expired or is not yet valid"),
        ({"valid": (0, 5)}, {}, "w1", "remote error: tls: expired certificate"),
        ({"root": "new"}, {}, "m1", "x509: certificate signed by unknown authority"),
        ({"issuer": "other", "root": "root"}, {}, "w1", "remote error: tls: unknown certificate authority"),
    ],
)
def test_both_ends_of_a_connection_verify_the_peer_certificate(
    client: dict[str, Any], server: dict[str, Any], whose: str | None, text: str
) -> None:
    """The client verifies first, so the error names the server's certificate if both are invalid."""
    failure = handshake(credentials(**client), credentials(MANAGER, node_id="m1")._replace(**server), 10, 10)

    assert (failure.node_id if failure is not None else None) == whose
    assert failure is None or text in failure.error.text


def test_each_end_verifies_with_its_own_clock() -> None:
    early, late = HOUR // 2, 2 * HOUR

    at_client = handshake(credentials(), credentials(MANAGER, node_id="m1"), late, early)
    at_server = handshake(credentials(), credentials(MANAGER, node_id="m1"), early, late)

    assert at_client is not None
    assert at_server is not None
    assert (at_client.node_id, at_server.node_id) == ("m1", "w1")


# -- whole swarms --
def cut_off(name: str, minutes: int) -> Cluster:
    """Partition `name` for `minutes` in a swarm with one-hour certificates, then run two more minutes."""
    swarm = swarmsim.Cluster(3, 1, swarm=ClusterSpec(node_cert_expiry=HOUR))
    swarm.run_for("10s")
    swarm.partition(name, for_=f"{minutes}m")
    swarm.run_for(f"{minutes + 2}m")
    return swarm


@pytest.mark.slow
@pytest.mark.parametrize("name", ["m3", "w1"])
@pytest.mark.parametrize("minutes", [20, 70])
def test_node_with_an_expired_certificate_cannot_reconnect(name: str, minutes: int) -> None:
    """A node whose certificate expired during a partition stays disconnected after the partition ends."""
    swarm = cut_off(name, minutes)
    refused = [r.event for r in swarm.trace.of(ConnectionRefused)]
    back = minutes == 20

    assert (swarm.store().nodes[name].status.state is NodeState.READY) is back
    assert {e.holder for e in refused} == (set() if back else {name})
    assert all("certificate" in e.why for e in refused)


@pytest.mark.slow
def test_a_manager_with_an_expired_certificate_gets_no_votes() -> None:
    """The manager keeps requesting votes, but does not disturb the leader."""
    swarm = cut_off("m3", 70)
    leader, elections = swarm.leader(), len(list(swarm.trace.of(BecameLeader)))

    swarm.run_for("3m")

    assert (swarm.leader(), len(list(swarm.trace.of(BecameLeader)))) == (leader, elections)
    assert leader != "m3"


def test_managers_reconnect_as_soon_as_their_clocks_are_correct() -> None:
    """They retry continuously, not only when a partition ends."""
    swarm = swarmsim.Cluster(3, 0)
    swarm.clock("m3", ahead="100d", for_="2m")
    swarm.partition("m3", for_="10s")
    swarm.run_for("1m")
    assert ("m3", "m1") in swarm.network.refused_pairs

    swarm.run_for("2m")

    assert swarm.network.refused_pairs == {}
    assert swarm.store("m3").index == swarm.store().index


def test_existing_connection_survives_an_invalid_new_certificate() -> None:
    """The leader's skewed clock gives it a certificate that is valid only in an hour. Its followers stay connected."""
    swarm = swarmsim.Cluster(2, 0)
    swarm.clock("m1", ahead="2h", for_="30s")
    swarm.rotate_ca("default")
    swarm.run_for("2m")
    assert swarm.nodes["m1"].identity is not None
    assert swarm.nodes["m1"].identity.valid[0] > swarm.env.now

    swarm.update_swarm("default", task_history_limit=3)

    assert swarm.network.refused_pairs == {}


def test_node_reports_its_expired_certificate() -> None:
    """The engine runs but the node does not, and the error says what to do."""
    text = "Swarm certificates have expired. To replace them, leave the swarm and join again."
    swarm = Cluster(describe(1, 1, swarm=ClusterSpec(node_cert_expiry=HOUR)))
    swarm.hosts["w1"].crash("power", 0)
    swarm.run(2 * HOUR)

    swarm.hosts["w1"].start(0)
    swarm.run(2 * HOUR + SECOND)

    error = swarm.nodes["w1"].error
    assert error is not None
    assert str(error) == text
    assert [r.event for r in swarm.trace.of(NodeStopped)] == [NodeStopped("w1", text)]


def test_crashes_and_partitions_cause_no_refused_connections() -> None:
    """Without refused connections, the network does not have to check individual messages."""
    assert {"crash", "partition"} <= {fault.verb for fault in FAULTS}
    swarm = swarmsim.Cluster(3, 2)
    for verb, node in (("crash", "m1"), ("partition", "m2"), ("crash", "w1"), ("partition", "w2")):
        swarm.do(verb, node, for_="30s")
        swarm.run_for("60s")

    assert swarm.network.refused_pairs == {}
    assert list(swarm.trace.of(ConnectionRefused)) == []


@pytest.mark.slow
@pytest.mark.parametrize("path", sorted(IDENTITY.glob("*.yaml")), ids=lambda path: path.stem)
def test_identity_scenario_passes(path: Path) -> None:
    result = swarmsim.run(str(path))

    assert [(v.name, v.seen) for v in result.verdicts if str(v.state) != "PASS"] == []


def test_leader_notices_a_stopped_manager_on_a_healthy_node() -> None:
    """Two members lose quorum when one stops its manager, even though its agent and engine keep running."""
    swarm = swarmsim.Cluster(2, 0)
    swarm.run_for("30s")
    supervisor = swarm.hosts["m2"].drivers["node"].out
    supervisor.now = swarm.env.now
    swarm.nodes["m2"].manager.halt(supervisor)

    swarm.run_for("30s")

    assert swarm.leader() is None
