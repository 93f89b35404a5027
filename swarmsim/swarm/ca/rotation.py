"""Rotates the root CA: makes every node get a certificate from the new root, and then switches to that root.

Follows SwarmKit's ca/reconciler.go `rootRotationReconciler`. Every three seconds, up to thirty nodes get the
certificate status ROTATE, which makes them renew. A node has *converged* when the TLS info in its description reports
the new root as the issuer. A node that is down or does not report therefore blocks the rotation until it returns or is
removed. When all nodes have converged, a single write installs the new root and new join tokens.
"""

from collections.abc import Generator, Iterable
from typing import Any, Protocol

from swarmsim.api.ids import new_id
from swarmsim.api.objects import Cluster, Node, RootCa
from swarmsim.api.states import IssuanceState, Membership
from swarmsim.machine import SECOND, Micros, Outbox

TIMER = "rotation"
INTERVAL: Micros = 3 * SECOND
#: The number of nodes that are asked to renew in one round (`IssuanceStateRotateMaxBatchSize`).
MAX_BATCH_SIZE = 30
#: The states of a node that is already getting a certificate, or has been asked to.
IN_PROGRESS_STATES = (IssuanceState.RENEW, IssuanceState.PENDING, IssuanceState.ROTATE)


class CaStore(Protocol):
    """The parts of the manager's store that the CA reads."""

    nodes: dict[str, Node]

    @property
    def cluster(self) -> Cluster | None: ...


class RootRotations:
    """The root rotation reconciler. The `Authority` owns it, and passes on changes to the cluster and its nodes."""

    def __init__(self, store: CaStore) -> None:
        self.store = store
        self._root: RootCa | None = None  # the last root that was seen
        self._unconverged: dict[str, None] = {}  # node ids
        self._epoch = 0  # incremented when the target root changes, which ends the previous loop

    # -- store changes --
    def root_changed(self, cluster: Cluster | None, out: Outbox) -> None:
        """Recheck all nodes and restart the loop if the issuer has changed (`UpdateRootCA`)."""
        if cluster is None:
            return
        previous, self._root = self._root, cluster.root
        if previous is not None and _issuer(previous) == _issuer(cluster.root):
            return
        self._epoch += 1
        out.cancel_timer(TIMER)
        self._unconverged = {}
        if cluster.root.rotation is None:
            return
        nodes = self.store.nodes.values()
        accepted = (n for n in nodes if n.spec.membership is Membership.ACCEPTED)
        self._unconverged = {n.id: None for n in accepted if not self._has_converged(n)}
        out.start(self._reconcile(self._epoch, out))

    def node_changed(self, node: Node, removed: bool) -> None:
        if self._root is None or self._root.rotation is None:
            return
        if removed or self._has_converged(node):
            self._unconverged.pop(node.id, None)
        else:
            self._unconverged[node.id] = None

    def _has_converged(self, node: Node) -> bool:
        assert self._root is not None, "no root has been seen"
        return node.description is not None and node.description.tls_issuer == _issuer(self._root)

    # -- the loop --
    def tick(self, out: Outbox) -> None:
        if self._root is not None and self._root.rotation is not None:
            out.start(self._reconcile(self._epoch, out))

    def _reconcile(self, epoch: int, out: Outbox) -> Generator[Any, Any]:
        """Run one iteration of `runReconcilerLoop`."""
        root = self._root
        assert root is not None, "a rotation without a root"
        if self._unconverged:
            yield out.batch([_request_rotation(id) for id in self._next_batch()])
        else:
            ids = tuple(new_id(out.rng) for _ in range(4))  # random text for the new digest and join tokens
            finished = yield out.update(lambda tx: _finish_rotation(root, ids, tx))
            if finished:
                return
        if epoch == self._epoch:
            out.set_timer(TIMER, INTERVAL)

    def _next_batch(self) -> list[str]:
        nodes = (self.store.nodes.get(id) for id in self._unconverged)
        idle = [n.id for n in nodes if n is not None and n.certificate.status not in IN_PROGRESS_STATES]
        return idle[:MAX_BATCH_SIZE]


def _issuer(root: RootCa) -> str:
    return root.signer.name


def _request_rotation(node_id: str) -> Any:
    """Return a change that asks the node to renew its certificate, unless that is in progress (`batchUpdateNodes`)."""

    def change(tx: Any) -> None:
        node: Node | None = tx.get(Node, node_id)
        if node is not None and node.certificate.status not in IN_PROGRESS_STATES:
            tx.update(node.evolve(certificate=node.certificate.evolve(status=IssuanceState.ROTATE)))

    return change


def _finish_rotation(expected: RootCa, ids: Iterable[str], tx: Any) -> bool:
    """Install the new root, unless the root has changed since the loop last saw it (`finishRootRotation`)."""
    cluster: Cluster | None = next(iter(tx.all(Cluster)), None)
    if cluster is None or cluster.root != expected or expected.rotation is None:
        return False
    rotation = expected.rotation
    digest_start, digest_end, worker_secret, manager_secret = ids
    digest = (digest_start + digest_end)[:50]
    rotated = cluster.evolve(
        root=RootCa(rotation.ca_cert, rotation.ca_key, None, expected.last_forced_rotation),
        ca_digest=digest,
        join_token_worker=f"SWMTKN-1-{digest}-{worker_secret}",
        join_token_manager=f"SWMTKN-1-{digest}-{manager_secret}",
    )
    tx.update(rotated)
    return True
