"""The leader's certificate authority in isolation (SwarmKit ca/server.go)."""

from dataclasses import replace
from typing import Any

import pytest

from swarmsim.api.messages import (
    CertificateStatus,
    GetRootCaCertificate,
    GetUnlockKey,
    IssueCertificate,
    RenewCertificate,
    RootCaAnswer,
    UnlockKey,
)
from swarmsim.api.objects import DEFAULT_ROOT, Certificate, Cluster, Node, RootCa, RootRotation
from swarmsim.api.specs import ClusterSpec, ExternalCa, NodeSpec, RootCertificate
from swarmsim.api.states import Availability, IssuanceState, Membership, NodeRole
from swarmsim.errors import ApiError
from swarmsim.machine import RecordingOutbox
from swarmsim.swarm.ca import Authority
from swarmsim.swarm.manager.manager import new_cluster
from tests.support.fake_manager import FakeManager

SECOND = 1_000_000
HOUR = 3_600 * SECOND
DAY = 24 * HOUR
MANAGER, WORKER = NodeRole.MANAGER, NodeRole.WORKER
I = IssuanceState  # noqa: E741
BAD_TOKEN = ("InvalidArgument", "A valid join token is necessary to join this cluster")


def node(id: str, status: IssuanceState = I.ISSUED, role: NodeRole = WORKER, **spec: Any) -> Node:
    return Node(id, NodeSpec(desired_role=role, **spec), role, certificate=Certificate(role, status))


class World:
    def __init__(self, *nodes: Node, **spec: Any) -> None:
        self.manager = FakeManager(commit_latency=1_000)
        self.store = self.manager.store
        cluster = Cluster("c", ClusterSpec(**spec), join_token_worker="worker", join_token_manager="manager")
        self.manager.create(cluster, *nodes)
        self.manager.add_machine(Authority("m1", self.store), "ca")

    def ask(self, request: Any) -> Any:
        """Send a request and return the answer, None if there is none yet, or the code and text of the error."""
        id = self.manager.request("ca", request)
        self.manager.run_for(SECOND)
        answer = self.manager.answers.get(id)
        return (answer.code, answer.text) if isinstance(answer, ApiError) else answer

    def issued(self, id: str) -> Certificate:
        return self.store.nodes[id].certificate

    def change(self, **fields: Any) -> None:
        self.manager.write(self.store.clusters["c"].evolve(**fields))


@pytest.mark.parametrize(("token", "role"), [("worker", WORKER), ("manager", MANAGER)])
def test_token_decides_the_role_and_issuance_takes_two_proposals(token: str, role: NodeRole) -> None:
    """The certificate of a new node is first PENDING, then ISSUED (SwarmKit TestIssueNodeCertificate)."""
    world = World()
    before = len(world.manager.commits)

    id = world.ask(IssueCertificate("w1", token, Availability.DRAIN))

    new_node = world.store.nodes[id]
    assert (new_node.role, new_node.spec.desired_role, new_node.spec.membership) == (role, role, Membership.ACCEPTED)
    assert new_node.spec.availability is Availability.DRAIN
    states = [changes[0].new.certificate.status for _, changes in world.manager.commits[before:]]
    assert states == [I.PENDING, I.ISSUED]
    assert world.ask(CertificateStatus(id)).role is role


def test_new_node_needs_a_valid_token() -> None:
    """After the tokens are rotated, only the new ones are valid (SwarmKit TestNewNodeCertificateRequiresToken)."""
    world = World()
    assert world.ask(IssueCertificate("w1", "")) == BAD_TOKEN
    assert world.ask(IssueCertificate("w1", "wrong")) == BAD_TOKEN

    world.change(join_token_worker="new worker", join_token_manager="new manager")

    assert world.ask(IssueCertificate("w1", "worker")) == BAD_TOKEN
    assert world.ask(IssueCertificate("w1", "manager")) == BAD_TOKEN
    assert world.ask(IssueCertificate("w1", "new worker")) == "w1"
    assert world.ask(IssueCertificate("m2", "new manager")) == "m2"


def test_renewal_gets_the_observed_role_from_the_store() -> None:
    """The desired role is not used, because promotion and demotion wait for the role manager."""
    world = World(node("w1"))
    promoted = world.store.nodes["w1"].evolve(spec=NodeSpec(desired_role=MANAGER))
    world.manager.write(promoted)

    world.ask(RenewCertificate("w1"))
    assert (world.issued("w1").role, world.issued("w1").status) == (WORKER, I.ISSUED)

    world.manager.write(world.store.nodes["w1"].evolve(role=MANAGER))
    world.ask(RenewCertificate("w1"))
    assert world.issued("w1").role is MANAGER


def test_unknown_node_cannot_renew_its_certificate() -> None:
    """A node that is not in the store cannot renew its certificate (SwarmKit TestRenewTLSConfigWithNoNode)."""
    assert World().ask(RenewCertificate("w1")) == ("NotFound", "node w1 not found when attempting to renew certificate")


def test_removed_node_cannot_renew_its_certificate() -> None:
    """A removed node is treated as a new one, so it needs a token (server.go)."""
    world = World(node("w1"))
    world.change(blacklisted=(("w1", 0),))

    assert world.ask(RenewCertificate("w1")) == BAD_TOKEN


def test_new_leader_signs_pending_certificates_on_start() -> None:
    """A new leader signs certificates that are PENDING or RENEW, if the node is accepted as a member."""
    stranger = node("stranger", I.PENDING, membership=Membership.PENDING)
    others = [node(s.name, s) for s in (I.UNKNOWN, I.ISSUED, I.FAILED, I.ROTATE)]
    world = World(node("a", I.PENDING), node("b", I.RENEW), stranger, *others)

    world.manager.run(SECOND)

    assert (world.issued("a").status, world.issued("b").status) == (I.ISSUED, I.ISSUED)
    assert world.issued("stranger").status is I.PENDING
    assert [world.issued(n.id).status.name for n in others] == [n.id for n in others]
    world.manager.write(world.store.nodes["stranger"].evolve(spec=NodeSpec()))
    world.manager.run(2 * SECOND)
    assert world.issued("stranger").status is I.ISSUED


@pytest.mark.parametrize("status", list(I))
def test_status_request_waits_for_a_final_state(status: IssuanceState) -> None:
    """The final states are ISSUED, FAILED and ROTATE (server.go `NodeCertificateStatus`)."""
    world = World(node("w1", status, membership=Membership.PENDING))
    final = status in (I.ISSUED, I.FAILED, I.ROTATE, I.RENEW)  # a renewal is signed meanwhile

    assert (world.ask(CertificateStatus("w1")) is not None) is final


def test_waiting_status_request_is_answered_when_the_state_is_written() -> None:
    world = World(node("w1", I.UNKNOWN))
    id = world.manager.request("ca", CertificateStatus("w1"))
    world.manager.run(SECOND)
    assert id not in world.manager.answers

    known = world.store.nodes["w1"]
    world.manager.write(known.evolve(certificate=Certificate(WORKER, I.FAILED, "no")))

    assert world.manager.answers[id].err == "no"


@pytest.mark.parametrize(("expiry", "given"), [(HOUR, HOUR), (2 * DAY, 2 * DAY), (HOUR - 1, 90 * DAY), (0, 90 * DAY)])
def test_certificate_is_valid_for_at_least_an_hour(expiry: int, given: int) -> None:
    """Less than an hour is replaced by the default of 90 days (SwarmKit TestNewRootCANonDefaultExpiry)."""
    world = World(node_cert_expiry=expiry)

    world.ask(IssueCertificate("w1", "worker"))

    assert world.issued("w1").not_after - given in range(SECOND)


def test_managers_are_given_the_unlock_key() -> None:
    """The key is empty without autolock and has the cluster object's version (SwarmKit TestGetUnlockKey)."""
    world = World(node("m1", role=MANAGER), node("w1"), node("m2", role=MANAGER))
    cluster = world.store.clusters["c"]
    assert world.ask(GetUnlockKey("m1")) == UnlockKey("", cluster.version)

    world.change(unlock_key="secret", blacklisted=(("m2", 0),))
    changed = world.store.clusters["c"]

    assert world.ask(GetUnlockKey("m1")) == UnlockKey("secret", changed.version)
    assert changed.version > cluster.version
    not_a_manager = "Permission denied: remote certificate not part of OUs: [swarm-manager]"
    assert world.ask(GetUnlockKey("w1")) == ("PermissionDenied", not_a_manager)
    assert world.ask(GetUnlockKey("m2")) == ("PermissionDenied", "Permission denied: node m2 was removed from swarm")


def test_a_locked_cluster_has_a_key_from_the_start() -> None:
    """manager.go `becomeLeader`: `--autolock` at `swarm init`."""
    keys = [new_cluster(ClusterSpec(autolock=lock), RecordingOutbox()).unlock_key for lock in (False, True)]

    assert keys[0] == ""
    assert keys[1]


def test_status_of_an_unknown_node_is_not_found() -> None:
    """server.go `NodeCertificateStatus`."""
    assert World().ask(CertificateStatus("w1")) == ("NotFound", "NotFound")


def test_node_without_a_token_or_a_certificate_of_this_swarm_is_refused() -> None:
    """A node with a certificate of another swarm gets none from this one.

    Nodes show no certificates here, so it is a node that this swarm does not know (SwarmKit
    TestIssueNodeCertificateWorkerFromDifferentOrgRenewal).
    """
    world = World(node("w1"))

    assert world.ask(IssueCertificate("stranger", "")) == BAD_TOKEN
    code, text = world.ask(RenewCertificate("stranger"))

    assert code == "NotFound"
    assert text == "node stranger not found when attempting to renew certificate"
    assert list(world.store.nodes) == ["w1"]


def test_any_node_can_get_the_root_certificate() -> None:
    """The answer includes the digest that join tokens contain."""
    world = World()
    world.change(ca_digest="d")

    assert world.ask(GetRootCaCertificate()) == RootCaAnswer("root", "d")


# -- external CAs --
EXTERNAL_CA = ExternalCa("https://ca.example")


class External:
    """Fake external CAs. Only those in `answering` respond, and `asked` records the URL and root of each call."""

    def __init__(self, *answering: ExternalCa) -> None:
        self.answering = answering
        self.takes = 0
        self.asked: list[tuple[str, str]] = []

    def __call__(self, external: ExternalCa, root: RootCertificate) -> int | None:
        self.asked.append((external.url, root.name))
        return self.takes if external in self.answering else None


def signing(external: External, root: RootCa, *cas: ExternalCa) -> World:
    world = World(node("old"), external_cas=cas)
    world.manager.stop("ca")
    world.change(root=root)
    world.manager.add_machine(Authority("m1", world.store, external), "ca")
    return world


def test_failed_signing_is_retried() -> None:
    """An external CA that failed is asked again every ten seconds (SwarmKit TestIssueNodeCertificateBrokenCA)."""
    external = External()
    world = signing(external, DEFAULT_ROOT.evolve(ca_key=""), EXTERNAL_CA)
    world.ask(IssueCertificate("w1", "worker"))
    world.manager.run_for(25 * SECOND)
    assert world.issued("w1").status is I.PENDING
    assert len(external.asked) == 3

    external.answering = (EXTERNAL_CA,)
    world.manager.run_for(10 * SECOND)

    assert (world.issued("w1").status, world.issued("w1").issuer) == (I.ISSUED, "root")


def test_slow_external_ca_delays_all_waiting_nodes() -> None:
    """Certificates are signed sequentially. After five seconds the authority gives up and tries the next one."""
    for takes, issued in ((3, [I.ISSUED, I.PENDING]), (6, [I.PENDING, I.PENDING])):
        external = External(EXTERNAL_CA)
        external.takes = takes * SECOND
        world = signing(external, DEFAULT_ROOT, EXTERNAL_CA)
        for name in ("w1", "w2"):
            world.ask(IssueCertificate(name, "worker"))
        world.manager.run_for(3 * SECOND)

        assert [world.issued(name).status for name in ("w1", "w2")] == issued
        external.takes = 0
        world.manager.run_for(20 * SECOND)
        assert {world.issued(name).status for name in ("w1", "w2")} == {I.ISSUED}


def test_external_ca_signs_if_one_is_configured() -> None:
    """An external CA signs even if the swarm has the key of its root (SwarmKit TestCAServerUpdateRootCA)."""
    for key in ("", DEFAULT_ROOT.ca_key):
        external = External(EXTERNAL_CA)
        world = signing(external, DEFAULT_ROOT.evolve(ca_key=key), EXTERNAL_CA)

        world.ask(IssueCertificate("w1", "worker"))

        assert world.issued("w1").status is I.ISSUED
        assert external.asked == [("https://ca.example", "root")]


def test_new_root_selects_the_signer_during_a_rotation() -> None:
    """External CAs of the old root are not asked; if the new root's key is missing, only its own external CA signs."""
    new = RootCertificate("new", "new-key")
    for_new = ExternalCa("https://new.example", new)

    def rotating(key: str) -> RootCa:
        return DEFAULT_ROOT.evolve(rotation=RootRotation(new, key, replace(new, signed_by="root")))

    external = External(EXTERNAL_CA)
    world = signing(external, rotating("new-key"), EXTERNAL_CA)
    world.ask(IssueCertificate("w1", "worker"))
    assert (world.issued("w1").issuer, world.issued("w1").vouched_by) == ("new", "root")
    assert external.asked == []

    external = External(EXTERNAL_CA, for_new)
    world = signing(external, rotating(""), EXTERNAL_CA, for_new)
    world.ask(IssueCertificate("w1", "worker"))
    assert world.issued("w1").issuer == "new"
    assert external.asked == [("https://new.example", "new")]

    world = signing(External(EXTERNAL_CA), rotating(""), EXTERNAL_CA)
    world.ask(IssueCertificate("w1", "worker"))
    assert world.issued("w1").status is I.PENDING
