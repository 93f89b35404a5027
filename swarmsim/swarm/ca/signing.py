"""Decides whether a certificate is signed with the swarm's own key or by an external CA.

Follows SwarmKit's ca/external.go and server.go `signNodeCert`. If the signing root has external CAs, the swarm's own
key is not used. During a rotation, the signing root is the new one, and the old root's external CAs are ignored.
"""

from collections.abc import Callable
from typing import NamedTuple

from swarmsim.api.objects import Cluster
from swarmsim.api.specs import ExternalCa, RootCertificate
from swarmsim.machine import SECOND, Micros

#: The time until a failed signing is retried (server.go `reconciliationRetryInterval`).
SIGNING_RETRY_INTERVAL: Micros = 10 * SECOND
#: An external CA that takes longer than this has failed, and the next one is tried (external.go).
EXTERNAL_CA_TIMEOUT: Micros = 5 * SECOND

#: Returns whether the external CA responds with a certificate from the given root.
IsCaReachable = Callable[[ExternalCa, RootCertificate], bool]
#: Returns how long the external CA takes to sign with the given root, or None if it fails immediately.
AskCa = Callable[[ExternalCa, RootCertificate], Micros | None]


def never_reachable(external: ExternalCa, root: RootCertificate) -> bool:
    """Report an external CA as unreachable.

    A CA's reachability is checked only if the swarm lacks its root's key, and no simulated command causes that.
    """
    return False


class SigningAttempt(NamedTuple):
    duration: Micros
    succeeded: bool  # a failure is not final: the caller tries again later


def try_to_sign(cluster: Cluster, ask_ca: AskCa) -> SigningAttempt:
    """Try the root's external CAs in order, or the swarm's own key if there are none."""
    root = cluster.root
    signer = root.signer
    key = root.ca_key if root.rotation is None else root.rotation.ca_key
    external_cas = [ca for ca in cluster.spec.external_cas if (ca.certificate or root.ca_cert) == signer]
    if not external_cas:
        return SigningAttempt(0, bool(key))
    elapsed = 0
    for external_ca in external_cas:
        latency = ask_ca(external_ca, signer) if external_ca.protocol == "cfssl" else None
        if latency is None:
            continue
        if latency <= EXTERNAL_CA_TIMEOUT:
            return SigningAttempt(elapsed + latency, True)
        elapsed += EXTERNAL_CA_TIMEOUT
    return SigningAttempt(elapsed, False)
