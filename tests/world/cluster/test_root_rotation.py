"""Root CA rotation (SwarmKit ca/reconciler.go), with the reconciler in isolation and in a full swarm."""

from dataclasses import replace
from typing import Any

import pytest

from swarmsim.api.messages import RemoveNode, UpdateCluster
from swarmsim.api.objects import Certificate, Cluster, Node, NodeDescription, RootCa, RootRotation
from swarmsim.api.specs import ClusterSpec, NodeSpec, RootCertificate
from swarmsim.api.states import IssuanceState, Membership, NodeRole, NodeState
from swarmsim.machine import Handler, Machine, Outbox
from swarmsim.swarm.ca import Authority
from swarmsim.swarm.ca.rotation import RootRotations
from swarmsim.swarm.store import MemoryStore
from swarmsim.world.cluster import Cluster as Swarm
from swarmsim.world.cluster import describe
from tests.support.fake_manager import FakeManager
from .test_joining import ask, run_for

SECOND = 1_000_000
I = IssuanceState  # noqa: E741
OLD, NEW, NEWER = (RootCertificate(name, f"{name}-key") for name in ("old", "new", "newer"))
PLAIN = RootCa(OLD, OLD.key)


def rotating(to: RootCertificate = NEW) -> RootCa:
    return PLAIN.evolve(rotation=RootRotation(to, to.key, replace(to, signed_by=OLD.name)), last_forced_rotation=7)


def node(id: str, status: IssuanceState = I.ISSUED, issuer: str = "old", accepted: bool = True) -> Node:
    membership = Membership.ACCEPTED if accepted else Membership.PENDING
    certificate = Certificate(NodeRole.WORKER, status, issuer=issuer)
    return Node(
        id, NodeSpec(membership=membership), description=NodeDescription(id, tls_issuer=issuer), certificate=certificate
    )


class World:
    """A leader's certificate authority. Nodes renew their certificates only when a test calls `report`."""

    def __init__(self, root: RootCa, *nodes: Node, start: bool = True) -> None:
        self.manager = FakeManager()
        self.store = self.manager.store
        tokens = {"join_token_worker": "w", "join_token_manager": "m", "ca_digest": "d"}
        self.manager.create(Cluster("c", ClusterSpec(), root=root, **tokens), *nodes)
        if start:
            self.start()

    def start(self) -> None:
        self.manager.add_machine(Authority("m1", self.store), "ca")
        self.manager.run_for(SECOND // 2)

    @property
    def cluster(self) -> Cluster:
        return self.store.clusters["c"]

    def rotate(self, root: RootCa) -> None:
        self.manager.write(self.cluster.evolve(root=root))
        self.manager.run_for(SECOND // 2)

    def states(self) -> dict[str, str]:
        return {n.id: n.certificate.status.name for n in self.store.nodes.values()}

    def report(self, id: str, issuer: str) -> None:
        """Record that the node has renewed its certificate and reported the new issuer."""
        known = self.store.nodes[id]
        assert known.description is not None
        renewed = known.certificate.evolve(status=I.ISSUED, issuer=issuer)
        self.manager.write(known.evolve(certificate=renewed, description=known.description.evolve(tls_issuer=issuer)))
        self.manager.run_for(0)


MIXED = [
    node("issued"),
    node("failed", I.FAILED),
    node("unknown", I.UNKNOWN),
    node("on-target", issuer="new"),
    node("renew", I.RENEW),
    node("pending", I.PENDING),
    node("stranger", I.PENDING, accepted=False),
    node("rotate", I.ROTATE),
]
AFTER = {
    "issued": "ROTATE",
    "failed": "ROTATE",
    "unknown": "ROTATE",
    "on-target": "ISSUED",
    "stranger": "PENDING",
    "rotate": "ROTATE",
}


@pytest.mark.parametrize("down", [False, True])
def test_nodes_with_another_issuer_are_marked_for_rotation(down: bool) -> None:
    """Nodes renew even if the rotation began while no CA ran (SwarmKit TestRootRotationReconciliationWithChanges)."""
    world = World(rotating() if down else PLAIN, *MIXED)
    if not down:
        world.rotate(rotating())
    world.manager.run_for(10 * SECOND)

    states = world.states()
    assert {id: states[id] for id in AFTER} == AFTER
    assert (states["renew"], states["pending"]) == ("ROTATE", "ROTATE"), "signed first, then told like the others"


def test_new_target_rotates_nodes_that_have_the_previous_target() -> None:
    """A node that already has a certificate of the former target must renew it again."""
    world = World(rotating(), node("a", issuer="new"), node("b"))
    world.rotate(rotating(NEWER))
    world.manager.run_for(4 * SECOND)

    assert world.states() == {"a": "ROTATE", "b": "ROTATE"}


def test_new_issuer_becomes_the_root_when_all_nodes_report_it() -> None:
    """When the last node has renewed its certificate, the root, its digest and both join tokens change."""
    world = World(rotating(), node("a"), node("b"))
    world.report("a", "new")
    world.manager.run_for(4 * SECOND)
    assert world.cluster.root == rotating()

    world.report("b", "new")
    world.manager.run_for(4 * SECOND)

    cluster = world.cluster
    assert cluster.root == RootCa(NEW, NEW.key, None, 7)
    assert cluster.ca_digest != "d"
    assert cluster.join_token_worker.startswith(f"SWMTKN-1-{cluster.ca_digest}-")
    assert cluster.join_token_manager.startswith(f"SWMTKN-1-{cluster.ca_digest}-")
    assert cluster.join_token_manager != cluster.join_token_worker


def test_removed_node_does_not_block_the_rotation() -> None:
    """The rotation finishes when the last node without a new certificate is deleted."""
    world = World(rotating(), node("a", issuer="new"), node("gone"))
    world.manager.run_for(60 * SECOND)
    assert world.cluster.root.rotation is not None

    world.manager.delete(node("gone"))
    world.manager.run_for(4 * SECOND)

    assert world.cluster.root.rotation is None


class Reconciler(Machine):
    """The reconciler without the signer, so that pending certificates stay pending."""

    def __init__(self, store: MemoryStore) -> None:
        self.rotations = RootRotations(store)
        self.cluster = store.cluster

    def on_start(self, saved: Any, out: Outbox) -> Handler:
        self.rotations.root_changed(self.cluster, out)
        return None

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        self.rotations.tick(out)
        return None


@pytest.mark.parametrize(
    ("status", "marked"),
    [(I.ROTATE, False), (I.RENEW, False), (I.PENDING, False), (I.ISSUED, True), (I.FAILED, True), (I.UNKNOWN, True)],
)
def test_node_that_is_already_renewing_is_not_marked_again(status: IssuanceState, marked: bool) -> None:
    """Nothing is written for a node that is renewing already (SwarmKit TestRootRotationReconciliationNoChanges)."""
    world = World(rotating(), node("on-target", issuer="new"), node("other", status), start=False)
    commits = len(world.manager.commits)

    world.manager.add_machine(Reconciler(world.store))
    world.manager.run_for(60 * SECOND)

    assert len(world.manager.commits) - commits == marked
    assert world.states()["other"] == ("ROTATE" if marked else status.name)


def test_aborted_rotation_leaves_marked_nodes_unchanged() -> None:
    """After an abort, certificates in the state ROTATE keep it, and nothing more is written."""
    world = World(rotating(), *[node(f"n{i}") for i in range(3)])
    assert set(world.states().values()) == {"ROTATE"}

    world.rotate(PLAIN)
    commits = len(world.manager.commits)
    world.manager.run_for(60 * SECOND)

    assert set(world.states().values()) == {"ROTATE"}
    assert len(world.manager.commits) == commits
    assert world.cluster.root == PLAIN


def test_changing_only_the_key_starts_no_renewals() -> None:
    """Only the issuer of a node's certificate decides whether the node must renew it."""
    world = World(rotating(), node("a"), node("fresh", I.RENEW))
    assert world.store.nodes["fresh"].certificate.issuer == "new"
    commits = len(world.manager.commits)

    rotation = world.cluster.root.rotation
    assert rotation is not None
    world.rotate(world.cluster.root.evolve(rotation=rotation.evolve(ca_key="")))

    assert len(world.manager.commits) == commits + 1, "the test's own"


def test_thirty_nodes_are_marked_every_three_seconds() -> None:
    """The limit of 30 is SwarmKit's `IssuanceStateRotateMaxBatchSize`."""
    world = World(rotating(), *[node(f"n{i}") for i in range(70)], start=False)
    world.manager.run(0)
    world.start()

    marked = []
    for _ in range(4):
        marked.append(list(world.states().values()).count("ROTATE"))
        world.manager.run_for(3 * SECOND)

    assert marked == [30, 60, 70, 70]


# -- a whole swarm --
def rotate(swarm: Swarm, count: int) -> None:
    cluster = swarm.store().cluster
    assert cluster is not None
    ask(swarm, UpdateCluster(cluster.version, replace(cluster.spec, force_rotate=count)))


def root(swarm: Swarm) -> RootCa:
    cluster = swarm.store().cluster
    assert cluster is not None
    return cluster.root


def issuers(swarm: Swarm) -> set[str]:
    return {n.description.tls_issuer for n in swarm.store().nodes.values() if n.description is not None}


def test_all_nodes_of_a_swarm_get_a_certificate_of_the_new_root() -> None:
    """A rotation takes less than ten seconds here; all nodes stay READY, and the leader stays the same."""
    swarm = Swarm(describe(3, 3))
    first, token = root(swarm), swarm.store().cluster
    rotate(swarm, 1)
    run_for(swarm, 1)
    target = root(swarm).signer
    assert root(swarm).rotation is not None

    run_for(swarm, 9)

    assert root(swarm) == RootCa(target, target.key, None, 1)
    assert target != first.ca_cert
    assert issuers(swarm) == {target.name}
    assert {n.status.state for n in swarm.store().nodes.values()} == {NodeState.READY}
    assert token is not None
    assert swarm.store().cluster.join_token_worker != token.join_token_worker  # type: ignore[union-attr]
    assert swarm.leader() == "m1"


def test_node_that_is_down_blocks_the_rotation() -> None:
    """The rotation finishes only when the node comes back or is removed."""
    swarm = Swarm(describe(3, 2))
    swarm.hosts["w2"].crash("power", 0)
    run_for(swarm, 30)
    rotate(swarm, 1)
    run_for(swarm, 120)
    assert root(swarm).rotation is not None
    assert swarm.store().nodes["w2"].certificate.status is I.ROTATE

    ask(swarm, RemoveNode("w2", force=True))
    run_for(swarm, 10)

    assert root(swarm).rotation is None


def test_a_node_that_returns_lets_the_rotation_finish() -> None:
    """A node that was down renews its certificate when it is back, and the rotation finishes."""
    swarm = Swarm(describe(3, 2))
    swarm.hosts["w2"].crash("power", 0)
    run_for(swarm, 30)
    rotate(swarm, 1)
    run_for(swarm, 60)

    swarm.hosts["w2"].start(0)
    run_for(swarm, 60)

    assert root(swarm).rotation is None
    assert len(issuers(swarm)) == 1


@pytest.mark.slow
def test_new_leader_continues_the_rotation() -> None:
    """A new leader finds all that it needs for the rotation in the store."""
    swarm = Swarm(describe(3, 2))
    rotate(swarm, 1)
    swarm.hosts["m1"].crash("process", 0)
    run_for(swarm, 60)
    assert root(swarm).rotation is not None, "m1 has not come back"

    swarm.hosts["m1"].start(0)
    run_for(swarm, 60)

    assert root(swarm).rotation is None
    assert len(issuers(swarm)) == 1


def test_last_of_three_rotations_wins() -> None:
    """Three rotations begin one second apart, and the last one wins (SwarmKit TestRepeatedRootRotation)."""
    swarm = Swarm(describe(3, 3))
    for count in (1, 2, 3):
        rotate(swarm, count)
        run_for(swarm, 1)
    target = root(swarm).signer

    run_for(swarm, 60)

    assert root(swarm) == RootCa(target, target.key, None, 3)
    assert issuers(swarm) == {target.name}
