"""Serves updates of the cluster object: its settings, join tokens and unlock key.

Follows SwarmKit's manager/controlapi/cluster.go. Changes to the root CA are decided in `ca_rotation`.
"""

from dataclasses import replace
from typing import Any

from swarmsim.api import messages as m
from swarmsim.api.ids import new_id
from swarmsim.api.objects import Cluster
from swarmsim.api.specs import ROOT_CERT_VALIDITY, ClusterSpec, RootCertificate
from swarmsim.errors import ApiError
from swarmsim.machine import SECOND, Micros, Outbox
from swarmsim.swarm.ca.signing import IsCaReachable, never_reachable
from .ca_rotation import CaConfigUpdate
from .lookup import PendingResponse, RequestHandlers, invalid_argument

HOUR: Micros = 3_600 * SECOND
MIN_CERT_EXPIRY: Micros = HOUR
#: How long a removed node stays blacklisted after its certificate expires (`expiredCertGrace`).
EXPIRED_CERT_GRACE: Micros = 7 * 24 * HOUR


class ClustersApi:
    """The handler for cluster updates. `reachable` returns whether an external CA responds."""

    def __init__(self, reachable: IsCaReachable = never_reachable) -> None:
        self.reachable = reachable
        self.serve: RequestHandlers = {m.UpdateCluster: self.update}

    def update(self, request: m.UpdateCluster, out: Outbox) -> PendingResponse:
        spec, version = request.spec, request.version
        if version is None or spec is None:
            raise invalid_argument()
        check_cluster_spec(spec)
        worker_secret, manager_secret, new_unlock_key, root_id = (new_id(out.rng) for _ in range(4))
        generated_root = RootCertificate(f"root-{root_id}", f"key-{root_id}", out.now + ROOT_CERT_VALIDITY, out.now)

        def change(tx: Any) -> Cluster:
            existing = next(iter(tx.all(Cluster)), None)
            if existing is None:
                raise ApiError("NotFound", "cluster default not found")
            cluster: Cluster = without_expired(existing, tx.now)
            root = CaConfigUpdate(cluster, spec, generated_root, self.reachable, tx.now).desired_root()
            if request.rotate_worker_token:
                cluster = cluster.evolve(join_token_worker=_rotate_token(cluster.join_token_worker, worker_secret))
            if request.rotate_manager_token:
                cluster = cluster.evolve(join_token_manager=_rotate_token(cluster.join_token_manager, manager_secret))
            unlock_key = _unlock_key(cluster, spec, request.rotate_unlock_key, new_unlock_key)
            return redacted(tx.update(cluster.evolve(spec=spec, root=root, unlock_key=unlock_key, version=version)))

        return (yield out.update(change))


def check_cluster_spec(spec: ClusterSpec) -> None:
    if spec.node_cert_expiry < MIN_CERT_EXPIRY:
        raise invalid_argument("minimum certificate expiry time is: 1h0m0s")
    if spec.heartbeat_period < 0:
        raise invalid_argument("heartbeat time period cannot be a negative duration")
    if spec.name != "default":
        raise invalid_argument("modification of cluster name is not allowed")


def _rotate_token(token: str, secret: str) -> str:
    """Return the join token with a new secret and the same root CA digest."""
    return f"{token.rpartition('-')[0]}-{secret}"


def _unlock_key(cluster: Cluster, spec: ClusterSpec, rotate: bool, new_key: str) -> str:
    """Return the unlock key: "" without autolock, `new_key` if rotating or there is no key yet, or else the old key."""
    if not spec.autolock:
        return ""
    return new_key if rotate or not cluster.unlock_key else cluster.unlock_key


def redacted(cluster: Cluster) -> Cluster:
    """Return the cluster as clients see it, without any keys.

    The spec's signing certificate is removed too. Sending it back without its key would request an external CA.
    """
    spec = replace(cluster.spec, signing_ca_cert=None, signing_ca_key="")
    rotation = cluster.root.rotation
    root = cluster.root.evolve(ca_key="", rotation=rotation and rotation.evolve(ca_key=""))
    return cluster.evolve(spec=spec, root=root, unlock_key="", network_keys=())


def without_expired(cluster: Cluster, now: Micros) -> Cluster:
    """Drop blacklisted nodes whose certificates expired more than a week ago (`expireBlacklistedCerts`).

    An entry without an expiry time is kept forever.
    """
    kept = tuple((id, expiry) for id, expiry in cluster.blacklisted if not expiry or expiry + EXPIRED_CERT_GRACE >= now)
    return cluster.evolve(blacklisted=kept)
