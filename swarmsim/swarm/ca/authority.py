"""Implements the leader's certificate authority, which gives a joining node its id, role and certificate.

Follows SwarmKit's ca/server.go. A new node's role comes from its join token. A renewed certificate always gets the
role in the store. Issuing a certificate takes two proposals: the request writes the state PENDING (or RENEW), and that
commit triggers the signing, which writes ISSUED. Keys and bytes are not modelled, but `signing` decides who can sign.
"""

from collections.abc import Callable, Generator, Mapping
from typing import Any

from swarmsim.api.messages import (
    CertificateStatus,
    Committed,
    Forwarded,
    GetRootCaCertificate,
    GetUnlockKey,
    IssueCertificate,
    RenewCertificate,
    RootCaAnswer,
    UnlockKey,
)
from swarmsim.api.objects import Certificate, Cluster, Node
from swarmsim.api.specs import NodeSpec
from swarmsim.api.states import IssuanceState, Membership, NodeRole
from swarmsim.errors import NOT_A_MANAGER, ApiError
from swarmsim.machine import SECOND, Address, Call, Handler, Machine, Micros, Outbox
from .access import Credentials, caller_credentials, is_removed, refuse_removed
from .renewal import BACKDATE
from .rotation import TIMER, CaStore, RootRotations
from .signing import SIGNING_RETRY_INTERVAL, AskCa, try_to_sign

BAD_TOKEN = "A valid join token is necessary to join this cluster"
MIN_EXPIRY: Micros = 3_600 * SECOND
DEFAULT_EXPIRY: Micros = 90 * 86_400 * SECOND
#: A `CertificateStatus` request waits until the certificate is in one of these states (server.go `isFinalState`).
FINAL_STATES = (IssuanceState.ISSUED, IssuanceState.FAILED, IssuanceState.ROTATE)


class Authority(Machine):
    """The CA server. `ask_ca` simulates a signing request to an external CA."""

    def __init__(
        self,
        node: str,
        store: CaStore,
        ask_ca: AskCa = lambda external, root: None,
        clock: Callable[[], Micros] | None = None,
    ) -> None:
        self.node = node
        self.store = store
        self.ask_ca = ask_ca
        self.clock = clock  # the host's possibly skewed clock, for dating certificates; None for the true time
        self._status_calls: dict[str, list[Call]] = {}  # node id -> calls that wait for its certificate
        self.rotations = RootRotations(store)
        self._retry_scheduled = False
        self._external_queue: dict[str, None] = {}  # ids of the nodes that wait for an external CA, in order

    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        """Sign the certificates that the previous leader left unsigned."""
        for node in self.store.nodes.values():
            self._process_node(node, out)
        self.rotations.root_changed(self.store.cluster, out)
        return None

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        assert type(message) is Committed, f"the authority got {message!r}"
        cause = out.cause
        for change in message.changes:
            out.cause = change.cause or cause
            if type(change.new) is Node:
                removed = change.kind.name == "REMOVE"
                self.rotations.node_changed(change.new, removed)
                if not removed:
                    self._process_node(change.new, out)
            elif type(change.new) is Cluster:
                self.rotations.root_changed(change.new, out)
        return None

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        if name == TIMER:
            self.rotations.tick(out)
            return None
        assert name == "sign", f"the authority has no timer {name!r}"
        self._retry_scheduled = False
        for node in self.store.nodes.values():
            self._process_node(node, out)
        return None

    def _process_node(self, node: Node, out: Outbox) -> None:
        """Start signing the node's certificate if that is due, or answer the waiting calls if it is final."""
        if _needs_signing(node):
            cluster = self.store.cluster
            if cluster is None or not cluster.spec.external_cas:
                self._sign_or_retry(node.id, cluster is None or try_to_sign(cluster, self.ask_ca).succeeded, out)
                return
            was_idle = not self._external_queue
            self._external_queue[node.id] = None
            if was_idle:
                out.start(self._ask_external_cas(out))
        elif node.id in self._status_calls and node.certificate.status in FINAL_STATES:
            for call in self._status_calls.pop(node.id):
                out.reply(call, node.certificate)

    def _sign_or_retry(self, id: str, can_sign: bool, out: Outbox) -> None:
        if can_sign:
            out.start(self._sign(id, out))
        elif not self._retry_scheduled:  # the certificate stays pending for now (the ticker in server.go `Run`)
            self._retry_scheduled = True
            out.set_timer("sign", SIGNING_RETRY_INTERVAL)

    def _ask_external_cas(self, out: Outbox) -> Generator[Any, Any]:
        """Send the queued certificates to external CAs one at a time, so a slow CA delays all (server.go `Run`)."""
        while self._external_queue:
            id = next(iter(self._external_queue))
            cluster = self.store.cluster
            assert cluster is not None, "an external CA without a cluster"
            delay, can_sign = try_to_sign(cluster, self.ask_ca)
            if delay:
                yield out.sleep(delay)
            del self._external_queue[id]
            self._sign_or_retry(id, can_sign, out)

    def _sign(self, id: str, out: Outbox) -> Generator[Any, Any]:
        def change(tx: Any) -> None:
            node: Node | None = tx.get(Node, id)
            if node is None or not _needs_signing(node):
                return
            now = tx.now if self.clock is None else self.clock()
            certificate = node.certificate.evolve(
                status=IssuanceState.ISSUED,
                serial=node.certificate.serial + 1,
                not_before=now - BACKDATE,
                not_after=now + _certificate_lifetime(tx),
                **_issuer_fields(tx),
            )
            tx.update(node.evolve(certificate=certificate))

        yield out.update(change)

    # -- requests --
    def on_call(self, call: Call, out: Outbox) -> Handler:
        out.start(self._answer(call, out))
        return None

    def _answer(self, call: Call, out: Outbox) -> Generator[Any, Any]:
        request = call.request.request if type(call.request) is Forwarded else call.request
        try:
            if type(request) is CertificateStatus:
                self._reply_with_status(call, request, out)
                return
            if type(request) is GetRootCaCertificate:
                out.reply(call, self._root_response())
                return
            if type(request) is GetUnlockKey:
                out.reply(call, self._unlock_key(request.node_id))
                return
            if type(request) is RenewCertificate:
                id = yield out.update(self._renew_change(request, caller_credentials(call)))
            else:
                assert type(request) is IssueCertificate, f"the authority got {request!r}"
                id = yield out.update(self._issue_change(request))
        except ApiError as error:
            out.fail(call, error)
            return
        out.reply(call, id)

    def _reply_with_status(self, call: Call, request: CertificateStatus, out: Outbox) -> None:
        node = self.store.nodes.get(request.node_id)
        if node is None:
            raise ApiError("NotFound", "NotFound")  # SwarmKit's message is just the name of the code
        if node.certificate.status in FINAL_STATES:
            out.reply(call, node.certificate)
        else:
            self._status_calls.setdefault(node.id, []).append(call)

    def _issue_change(self, request: IssueCertificate) -> Callable[[Any], str]:
        """Return the store change that creates a joining node with a pending certificate."""
        role = self._role_for_token(request.token)

        def change(tx: Any) -> str:
            id = _unused_node_id(request.host, tx)
            certificate = Certificate(role=role, status=IssuanceState.PENDING)
            spec = NodeSpec(desired_role=role, availability=request.availability)
            tx.create(Node(id, spec, role, certificate=certificate))
            return id

        return change

    def _root_response(self) -> RootCaAnswer:
        """Return the root certificate. During a rotation, this is the old root until every node has rotated."""
        cluster = self.store.cluster
        assert cluster is not None, "an authority without a cluster"
        return RootCaAnswer(cluster.root.ca_cert.name, cluster.ca_digest)

    def _unlock_key(self, node_id: str) -> UnlockKey:
        """Return the unlock key, always read from the store and never cached (ca/server.go `GetUnlockKey`)."""
        node, cluster = self.store.nodes.get(node_id), self.store.cluster
        refuse_removed(cluster, node_id)
        if node is None or node.certificate.role is not NodeRole.MANAGER:
            raise ApiError("PermissionDenied", NOT_A_MANAGER)
        assert cluster is not None, "an authority without a cluster"
        return UnlockKey(cluster.unlock_key, cluster.version)

    def _renew_change(self, request: RenewCertificate, credentials: Credentials | None) -> Callable[[Any], str]:
        """Return the store change that requests a renewal.

        A removed node, or a node from another swarm, is treated like a new node without a join token.
        """
        cluster = self.store.cluster
        is_foreign = cluster is not None and credentials is not None and credentials.organisation != cluster.id
        if is_foreign or is_removed(cluster, request.node_id):
            raise ApiError("InvalidArgument", BAD_TOKEN)

        def change(tx: Any) -> str:
            node: Node | None = tx.get(Node, request.node_id)
            if node is None:
                text = f"node {request.node_id} not found when attempting to renew certificate"
                raise ApiError("NotFound", text)
            renewed = node.certificate.evolve(status=IssuanceState.RENEW, role=node.role)
            tx.update(node.evolve(certificate=renewed))
            return node.id

        return change

    def _role_for_token(self, token: str) -> NodeRole:
        """Return the role that a join token grants. Each role has its own secret: `SWMTKN-1-<root digest>-<secret>`."""
        cluster = self.store.cluster
        if cluster is not None and token == cluster.join_token_manager:
            return NodeRole.MANAGER
        if cluster is not None and token == cluster.join_token_worker:
            return NodeRole.WORKER
        raise ApiError("InvalidArgument", BAD_TOKEN)


def _issuer_fields(tx: Any) -> dict[str, str]:
    """Return a certificate's issuer fields. During a rotation, the new root signs and the old one cross-signs it."""
    cluster: Cluster | None = next(iter(tx.all(Cluster)), None)
    if cluster is None:
        return {}
    rotation = cluster.root.rotation
    return {
        "issuer": cluster.root.signer.name,
        "organisation": cluster.id,
        "vouched_by": "" if rotation is None else rotation.cross_signed.signed_by,
    }


def _needs_signing(node: Node) -> bool:
    """Return whether the node awaits a certificate that may be signed (server.go `evaluateAndSignNodeCert`)."""
    status = node.certificate.status
    accepted = node.spec.membership is Membership.ACCEPTED
    return status is IssuanceState.RENEW or (status is IssuanceState.PENDING and accepted)


def _certificate_lifetime(tx: Any) -> Micros:
    """Return the configured lifetime, or the default if that is below the minimum (certificates.go `NewRootCA`)."""
    cluster = tx.store.cluster
    configured: Micros = cluster.spec.node_cert_expiry if cluster is not None else 0
    return configured if configured >= MIN_EXPIRY else DEFAULT_EXPIRY


def _unused_node_id(host: str, tx: Any) -> str:
    """Return a readable id for a new node: the host's name, with a number if that host has joined before.

    The id of a removed node is never reused, because its certificates are blacklisted.
    """
    removed = [id for cluster in tx.all(Cluster) for id, _ in cluster.blacklisted]
    id, n = host, 1
    while tx.get(Node, id) is not None or id in removed:
        n += 1
        id = f"{host}~{n}"
    return id
