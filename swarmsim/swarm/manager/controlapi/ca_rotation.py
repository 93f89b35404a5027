"""Decides which root CA a cluster has after a spec update (SwarmKit manager/controlapi/ca_rotation.go).

A spec can name a root certificate, with or without its key, or request a generated one by changing `force_rotate`. The
result is the current root, the current root with a different key, or a root with a rotation in progress, which
`ca.rotation` then carries out. A root without its key can sign only through an external CA, which must be reachable.
"""

from swarmsim.api.objects import Cluster, RootCa, RootRotation
from swarmsim.api.specs import YEAR, ClusterSpec, ExternalCa, RootCertificate
from swarmsim.api.values import Micros
from swarmsim.swarm.ca.renewal import OUT_OF_DATE
from swarmsim.swarm.ca.signing import IsCaReachable
from .lookup import invalid_argument

MIN_ROOT_EXPIRATION: Micros = YEAR


class CaConfigUpdate:
    """The CA settings of a new spec, applied to a cluster. `generated` is the root to use for a forced rotation."""

    def __init__(
        self, cluster: Cluster, spec: ClusterSpec, generated: RootCertificate, reachable: IsCaReachable, now: Micros
    ) -> None:
        self.root = cluster.root
        self.spec = spec
        self.generated = generated
        self.reachable = reachable
        self.now = now

    def desired_root(self) -> RootCa:
        """Return the cluster's new root, or raise `ApiError` if the settings are invalid (`validateCAConfig`)."""
        spec, root = self.spec, self.root
        certificate, key = spec.signing_ca_cert, spec.signing_ca_key
        if key and certificate is None:
            raise invalid_argument("if a signing CA key is provided, the signing CA cert must also be provided")
        signers: list[ExternalCa] = []  # the external CAs that sign for the current root, if the swarm lacks its key
        if not root.ca_key:
            if certificate == root.ca_cert and key:
                self._check_certificate(certificate, key)
                return self._with_key(key)
            signers = self._require_external_cas(root.ca_cert, "current")
        if certificate is None:
            return self._root_if_unspecified(signers)
        self._check_certificate(certificate, key)
        if not key:
            self._require_external_cas(certificate, "desired")
        if certificate == root.ca_cert:
            return self._with_key(key)
        if root.rotation is not None and certificate == root.rotation.ca_cert:
            return root.evolve(rotation=root.rotation.evolve(ca_key=key), last_forced_rotation=spec.force_rotate)
        return self._rotate_to(certificate, key, signers)

    def _root_if_unspecified(self, signers: list[ExternalCa]) -> RootCa:
        """Return the new root if the spec names no certificate: the current root, unless a rotation is forced."""
        root, rotation = self.root, self.root.rotation
        if root.last_forced_rotation != self.spec.force_rotate:
            return self._rotate_to(self.generated, self.generated.key, signers)
        if rotation is not None and not rotation.ca_key:
            self._require_external_cas(rotation.ca_cert, "next")
        return root

    def _with_key(self, key: str) -> RootCa:
        """Return the current root with this key, which may be empty. The same certificate needs no rotation."""
        return self.root.evolve(ca_key=key, rotation=None, last_forced_rotation=self.spec.force_rotate)

    def _rotate_to(self, cert: RootCertificate, key: str, signers: list[ExternalCa]) -> RootCa:
        """Start a rotation to `cert`, replacing any rotation in progress (`newRootRotationObject`)."""
        root = self.root
        if cert.key == root.ca_cert.key:
            raise invalid_argument("Cannot update to a cert with an identical key")
        if not root.ca_key and not key:
            raise invalid_argument("rotating from one external CA to a different external CA is not supported")
        if not root.ca_key and not any(external.protocol == "cfssl" for external in signers):
            raise invalid_argument(
                "must provide an external CA for the current external root CA to generate a cross-signed certificate"
            )
        issuer = root.ca_cert.name
        cross_signed = RootCertificate(cert.name, cert.key, cert.not_after, cert.not_before, signed_by=issuer)
        rotation = RootRotation(cert, key, cross_signed)
        return root.evolve(rotation=rotation, last_forced_rotation=self.spec.force_rotate)

    # -- validation --
    def _check_certificate(self, certificate: RootCertificate, key: str) -> None:
        if not certificate.not_before <= self.now <= certificate.not_after:
            raise invalid_argument(OUT_OF_DATE)
        if key and key != certificate.key:
            raise invalid_argument("certificate key mismatch")
        if certificate.count != 1:
            raise invalid_argument("the desired CA certificate cannot contain multiple certificates")
        if certificate.not_after < self.now + MIN_ROOT_EXPIRATION:
            raise invalid_argument("CA certificate expires too soon")

    def _require_external_cas(self, root: RootCertificate, label: str) -> list[ExternalCa]:
        """Return the root's external CAs, of which one must be reachable (`validateHasAtLeastOneExternalCA`)."""
        # An external CA that names no certificate belongs to the current root.
        external_cas = [ca for ca in self.spec.external_cas if (ca.certificate or self.root.ca_cert) == root]
        if any(ca.protocol == "cfssl" and self.reachable(ca, root) for ca in external_cas):
            return external_cas
        text = f"there must be at least one valid, reachable external CA corresponding to the {label} CA certificate"
        raise invalid_argument(text)
