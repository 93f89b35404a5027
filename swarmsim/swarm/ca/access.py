"""Decides which nodes may connect to each other (mutual TLS), and which roles may call each service.

Follows SwarmKit's ca/auth.go and manager/manager.go `authorize`. Handshake errors have the texts of crypto/tls and
grpc-go. Certificates are verified only when a connection is opened, so it stays open after they expire.
"""

from typing import Any, NamedTuple

from swarmsim.api.messages import (
    CertificateStatus,
    Forwarded,
    GetRootCaCertificate,
    GetUnlockKey,
    IssueCertificate,
    JoinRequest,
    KeepAlive,
    RenewCertificate,
    SessionRequest,
)
from swarmsim.api.objects import Cluster
from swarmsim.api.states import NodeRole
from swarmsim.errors import ApiError
from swarmsim.machine import Call, Micros
from .renewal import OUT_OF_DATE

UNKNOWN_AUTHORITY = "x509: certificate signed by unknown authority"
#: The client's error text for each TLS alert from the server (crypto/tls alert.go).
ALERTS = {OUT_OF_DATE: "expired certificate", UNKNOWN_AUTHORITY: "unknown certificate authority"}

NO_CERTIFICATE = (
    "Permission denied: unauthorized peer role: rpc error: code = PermissionDenied desc = "
    "no client certificates in request"
)

MANAGER_ROLES = (NodeRole.MANAGER,)
ALL_ROLES = (NodeRole.WORKER, NodeRole.MANAGER)
#: The roles that may call each service. A service is listed twice if its machine on the leader has another name.
ALLOWED_ROLES = {
    "dispatcher": ALL_ROLES,
    "control": MANAGER_ROLES,
    "controlapi": MANAGER_ROLES,
    "membership": MANAGER_ROLES,
    "raft": MANAGER_ROLES,
    "api": MANAGER_ROLES,
}
#: Requests to the CA that need no certificate. The CA itself decides whose certificate it renews.
UNAUTHENTICATED_REQUESTS = (GetRootCaCertificate, IssueCertificate, RenewCertificate, CertificateStatus)
#: Requests that open a new connection. All others use an existing connection.
NEW_CONNECTION_REQUESTS = (SessionRequest, IssueCertificate, RenewCertificate, GetUnlockKey, JoinRequest, KeepAlive)


class Credentials(NamedTuple):
    """The certificate that a node presents to its peers, and the root against which it verifies theirs."""

    node_id: str
    role: NodeRole
    organisation: str  # the id of the cluster
    issuer: str
    vouched_by: str  # the previous root, if it cross-signed the issuer during a rotation
    valid: tuple[Micros, Micros]  # the first and last time at which the certificate is valid
    root: str


def verification_error(credentials: Credentials, root: str, now: Micros) -> str:
    """Return the x509 error for a certificate that is verified against `root` at time `now`, or "" if it is valid."""
    not_before, not_after = credentials.valid
    if not not_before <= now <= not_after:
        return OUT_OF_DATE
    return "" if root in (credentials.issuer, credentials.vouched_by) else UNKNOWN_AUTHORITY


class HandshakeFailure(NamedTuple):
    """A failed TLS handshake: the node whose certificate was rejected, and the error that the client gets."""

    node_id: str
    error: ApiError


def handshake(
    client: Credentials | None, server: Credentials, client_now: Micros, server_now: Micros
) -> HandshakeFailure | None:
    """Return the failure of a TLS handshake, or None if it succeeds. A client without a certificate may connect.

    The client verifies first, then the server, each with its own clock. The server reports a failure as an alert.
    """
    if client is None:
        return None
    error = verification_error(server, client.root, client_now)
    if error:
        text = f"transport: authentication handshake failed: tls: failed to verify certificate: {error}"
        return HandshakeFailure(server.node_id, ApiError("Unavailable", f'connection error: desc = "{text}"'))
    error = verification_error(client, server.root, server_now)
    if error:
        text = f"error reading server preface: remote error: tls: {ALERTS[error]}"
        return HandshakeFailure(client.node_id, ApiError("Unavailable", f'connection error: desc = "{text}"'))
    return None


def caller_credentials(call: Call) -> Credentials | None:
    """Return the caller's credentials. For a call that a manager forwarded, these are the original caller's."""
    credentials: Credentials | None = call.request.certificate if type(call.request) is Forwarded else call.certificate
    return credentials


def authorize(call: Call, organisation: str, cluster: Cluster | None) -> None:
    """Raise `ApiError` unless the caller may send this request. `cluster` is the callee's view of the cluster."""
    request: Any = call.request.request if type(call.request) is Forwarded else call.request
    roles = ALLOWED_ROLES.get(call.service)
    if roles is None:  # the call is for the CA
        if type(request) in UNAUTHENTICATED_REQUESTS:
            return
        roles = MANAGER_ROLES  # the only other request to the CA is `GetUnlockKey`
    credentials = caller_credentials(call)
    if credentials is None:
        raise ApiError("PermissionDenied", NO_CERTIFICATE)
    if credentials.organisation != organisation:
        text = f"Permission denied: remote certificate not part of organization: {organisation}"
        raise ApiError("PermissionDenied", text)
    if credentials.role not in roles:
        names = " ".join(f"swarm-{role.name.lower()}" for role in roles)
        raise ApiError("PermissionDenied", f"Permission denied: remote certificate not part of OUs: [{names}]")
    refuse_removed(cluster, credentials.node_id)


def is_removed(cluster: Cluster | None, node_id: str) -> bool:
    """Return whether the node was removed from the swarm, which blacklists its certificate."""
    return cluster is not None and any(id == node_id for id, _ in cluster.blacklisted)


def refuse_removed(cluster: Cluster | None, node_id: str) -> None:
    """Raise `ApiError` if the node was removed from the swarm."""
    if is_removed(cluster, node_id):
        raise ApiError("PermissionDenied", f"Permission denied: node {node_id} was removed from swarm")
