"""Who may connect to whom, and call what (SwarmKit ca/auth.go, manager/manager.go)."""

from __future__ import annotations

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


def shown(role: NodeRole = WORKER, **differs: Any) -> Credentials:
    usual = Credentials("w1", role, "cluster", "root", "", (0, HOUR), "root")
    return usual._replace(**differs)


def answer(request: Any, service: str, certificate: Credentials | None, *removed: str) -> str:
    """What a caller with that certificate is told; "": it may."""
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
        ("watchapi", ListObjects("node"), False),
        ("ca", GetUnlockKey("w1"), False),
        ("ca", RenewCertificate("w1"), True),
    ],
)
def test_a_service_is_for_certain_roles(service: str, request_: Any, workers_may: bool) -> None:
    """A worker's certificate opens the dispatcher and the authority; a manager's opens all."""
    refused = answer(request_, service, shown(WORKER))

    assert refused == ("" if workers_may else "remote certificate not part of OUs: [swarm-manager]")
    assert answer(request_, service, shown(MANAGER)) == ""


def test_only_who_wants_to_join_needs_no_certificate() -> None:
    """SwarmKit TestManager: calls without a certificate to other services give the exact error."""
    nothing = "unauthorized peer role: rpc error: code = PermissionDenied desc = no client certificates in request"

    assert answer(GetRootCaCertificate(), "ca", None) == answer(IssueCertificate("w1", "token"), "ca", None) == ""
    for service in ("dispatcher", "controlapi", "membership"):
        assert answer(JoinRequest("w1", "w1"), service, None) == nothing


def test_another_swarms_certificate_and_a_removed_nodes_are_refused() -> None:
    beat = HeartbeatRequest("w1", "s")

    foreign = answer(beat, "dispatcher", shown(organisation="other"))

    assert foreign == "remote certificate not part of organization: cluster"
    assert answer(beat, "dispatcher", shown(), "w1") == "node w1 was removed from swarm"
    assert answer(beat, "dispatcher", shown(), "w2") == ""


def test_a_manager_that_passes_a_request_on_does_not_lend_its_own_role() -> None:
    """The certificate that counts is that of the first caller (SwarmKit `AuthorizeForwardedRoleAndOrg`)."""
    passed_on = Forwarded(JoinRequest("w1", "w1"), "w1", shown(WORKER))

    assert answer(passed_on, "raft", shown(MANAGER)) == "remote certificate not part of OUs: [swarm-manager]"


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
def test_both_ends_of_a_connection_look_at_the_others_certificate(
    client: dict[str, Any], server: dict[str, Any], whose: str | None, text: str
) -> None:
    """The client looks first, so where both are wrong it is the server's that is named."""
    found = handshake(shown(**client), shown(MANAGER, node_id="m1")._replace(**server), 10, 10)

    assert (found.node_id if found is not None else None) == whose
    assert found is None or text in found.error.text


def test_each_end_goes_by_its_own_clock() -> None:
    early, late = HOUR // 2, 2 * HOUR

    at_client = handshake(shown(), shown(MANAGER, node_id="m1"), late, early)
    at_server = handshake(shown(), shown(MANAGER, node_id="m1"), early, late)

    assert at_client is not None
    assert at_server is not None
    assert (at_client.node_id, at_server.node_id) == ("m1", "w1")


# -- whole swarms --
def cut_off(name: str, minutes: int) -> Cluster:
    """With certificates of one hour, `name` is cut off for so long; then it has two minutes."""
    swarm = swarmsim.Cluster(3, 1, swarm=ClusterSpec(node_cert_expiry=HOUR))
    swarm.run_for("10s")
    swarm.partition(name, for_=f"{minutes}m")
    swarm.run_for(f"{minutes + 2}m")
    return swarm


@pytest.mark.parametrize("name", ["m3", "w1"])
@pytest.mark.parametrize("minutes", [20, 70])
@pytest.mark.mostly_slow(keep_every=6)
def test_nothing_passes_between_a_swarm_and_an_expired_certificate(name: str, minutes: int) -> None:
    """A node that was cut off until its certificate was over stays apart, though all packets pass again."""
    swarm = cut_off(name, minutes)
    refused = [r.event for r in swarm.trace.of(ConnectionRefused)]
    back = minutes == 20

    assert (swarm.store().nodes[name].status.state is NodeState.READY) is back
    assert {e.holder for e in refused} == (set() if back else {name})
    assert all("certificate" in e.why for e in refused)


@pytest.mark.slow
def test_a_manager_with_an_expired_certificate_gets_no_votes() -> None:
    """It asks for them again and again, and disturbs nobody's leader."""
    swarm = cut_off("m3", 70)
    leader, elections = swarm.leader(), len(list(swarm.trace.of(BecameLeader)))

    swarm.run_for("3m")

    assert (swarm.leader(), len(list(swarm.trace.of(BecameLeader)))) == (leader, elections)
    assert leader != "m3"


def test_managers_that_could_not_connect_do_as_soon_as_their_clocks_allow_it() -> None:
    """They try again all the time, and not only when a way opens that was closed."""
    swarm = swarmsim.Cluster(3, 0)
    swarm.clock("m3", ahead="100d", for_="2m")
    swarm.partition("m3", for_="10s")
    swarm.run_for("1m")
    assert ("m3", "m1") in swarm.network.refused_pairs

    swarm.run_for("2m")

    assert swarm.network.refused_pairs == {}
    assert swarm.store("m3").index == swarm.store().index


def test_a_connection_outlives_the_certificates_that_it_was_made_with() -> None:
    """The leader gives itself one that begins in an hour, for its clock is wrong; its followers go on with it."""
    swarm = swarmsim.Cluster(2, 0)
    swarm.clock("m1", ahead="2h", for_="30s")
    swarm.rotate_ca("default")
    swarm.run_for("2m")
    assert swarm.nodes["m1"].identity is not None
    assert swarm.nodes["m1"].identity.valid[0] > swarm.env.now

    swarm.update_swarm("default", task_history_limit=3)

    assert swarm.network.refused_pairs == {}


def test_a_node_with_an_expired_certificate_says_so() -> None:
    """Its engine is up, its node is not, and the text says what to do."""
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


def test_in_the_good_case_nobody_is_looked_at_twice() -> None:
    """No connection is refused, and so no message is looked at, in a run with every kind of cut and crash."""
    assert {"crash", "partition"} <= {fault.verb for fault in FAULTS}
    swarm = swarmsim.Cluster(3, 2)
    for verb, node in (("crash", "m1"), ("partition", "m2"), ("crash", "w1"), ("partition", "w2")):
        swarm.do(verb, node, for_="30s")
        swarm.run_for("60s")

    assert swarm.network.refused_pairs == {}
    assert list(swarm.trace.of(ConnectionRefused)) == []


@pytest.mark.parametrize("path", sorted(IDENTITY.glob("*.yaml")), ids=lambda path: path.stem)
@pytest.mark.mostly_slow(keep_every=4)
def test_an_identity_scenario_goes_as_its_file_says(path: Path) -> None:
    result = swarmsim.run(str(path))

    assert [(v.name, v.seen) for v in result.verdicts if str(v.state) != "PASS"] == []


def test_a_leader_notices_that_the_manager_of_a_node_which_is_well_has_ended() -> None:
    """Two members are no quorum when one of them is a worker by now: its agent and its engine run on."""
    swarm = swarmsim.Cluster(2, 0)
    swarm.run_for("30s")
    supervisor = swarm.hosts["m2"].drivers["node"].out
    supervisor.now = swarm.env.now
    swarm.nodes["m2"].halt_manager(supervisor)

    swarm.run_for("30s")

    assert swarm.leader() is None
