"""The root CA that a cluster update asks for (SwarmKit manager/controlapi/ca_rotation.go)."""

from dataclasses import replace
from typing import Any

import pytest

from swarmsim.api.messages import ListObjects, UpdateCluster
from swarmsim.api.objects import DEFAULT_ROOT, Cluster, RootCa, RootRotation
from swarmsim.api.specs import YEAR, ClusterSpec, ExternalCa, RootCertificate
from swarmsim.errors import ApiError
from swarmsim.swarm.manager.controlapi.ca_rotation import CaConfigUpdate
from .world import World

NOW = YEAR
CURRENT = DEFAULT_ROOT.ca_cert
INTERNAL = RootCa(CURRENT, CURRENT.key)
EXTERNAL = RootCa(CURRENT, "")
OTHER = RootCertificate("other", "other-key")
NEXT = RootCertificate("next", "next-key")
GENERATED = RootCertificate("generated", "generated-key")
FOR_CURRENT = ExternalCa("https://ca.example/ours")
FOR_OTHER = ExternalCa("https://ca.example/other", OTHER)
FOR_NEXT = ExternalCa("https://ca.example/next", NEXT)
DEAD = ExternalCa("https://dead.example")


def rotating(to: RootCertificate = NEXT, key: str = "next-key", root: RootCa = INTERNAL) -> RootCa:
    return root.evolve(rotation=RootRotation(to, key, replace(to, signed_by=CURRENT.name)))


def root_after(root: RootCa, *external: ExternalCa, **spec: Any) -> RootCa:
    """Return the root that results from applying the spec to `root`. All external CAs except `DEAD` are reachable."""
    if "cert" in spec:
        spec["signing_ca_cert"] = spec.pop("cert")
    if "key" in spec:
        spec["signing_ca_key"] = spec.pop("key")
    cluster_spec = ClusterSpec(external_cas=external, **spec)
    return CaConfigUpdate(
        Cluster("c", cluster_spec, root=root), cluster_spec, GENERATED, lambda e, _: e is not DEAD, NOW
    ).desired_root()


def refusal(root: RootCa, *external: ExternalCa, **spec: Any) -> str:
    with pytest.raises(ApiError) as refused:
        root_after(root, *external, **spec)
    assert refused.value.code == "InvalidArgument"
    return refused.value.text


def missing(which: str) -> str:
    return f"there must be at least one valid, reachable external CA corresponding to the {which} CA certificate"


# -- invalid --
def test_a_signing_key_requires_its_certificate() -> None:
    """A signing key without its certificate is refused (SwarmKit TestValidateCAConfigInvalidValues)."""
    text = "if a signing CA key is provided, the signing CA cert must also be provided"
    assert refusal(INTERNAL, key="k") == refusal(EXTERNAL, FOR_CURRENT, key="k") == text


def test_a_root_without_its_key_needs_an_external_signer() -> None:
    """A swarm without its root's key needs an external CA for that root, whatever root the spec asks for."""
    for external in ((), (DEAD,), (FOR_OTHER,), (replace(FOR_CURRENT, protocol="other"),)):
        assert refusal(EXTERNAL, *external) == missing("current")
    assert refusal(EXTERNAL, FOR_OTHER, cert=OTHER, key="other-key") == missing("current")
    assert root_after(EXTERNAL, FOR_CURRENT) == root_after(EXTERNAL, DEAD, FOR_CURRENT) == EXTERNAL


def test_a_new_root_without_its_key_needs_an_external_signer() -> None:
    """A new root that is given without its key needs an external CA of its own: the error calls it "desired"."""
    assert refusal(INTERNAL, cert=OTHER) == missing("desired")
    assert refusal(INTERNAL, FOR_CURRENT, FOR_NEXT, cert=OTHER) == missing("desired")
    assert root_after(INTERNAL, FOR_OTHER, cert=OTHER).rotation == RootRotation(
        OTHER, "", replace(OTHER, signed_by="root")
    )


def test_a_rotation_in_progress_needs_its_external_signer_to_stay() -> None:
    """During a rotation to a root without a key, its external CA must stay in the spec: the error calls it "next"."""
    in_progress = rotating(key="")

    assert refusal(in_progress) == refusal(in_progress, FOR_OTHER) == missing("next")
    assert root_after(in_progress, FOR_NEXT) == in_progress


def test_rotation_from_one_external_root_to_another_is_refused() -> None:
    """A swarm that has neither root's key cannot cross-sign the new certificate."""
    text = "rotating from one external CA to a different external CA is not supported"
    assert refusal(EXTERNAL, FOR_CURRENT, FOR_OTHER, cert=OTHER) == text
    assert root_after(EXTERNAL, FOR_CURRENT, cert=OTHER, key="other-key").signer == OTHER


@pytest.mark.parametrize(
    ("certificate", "key", "text"),
    [
        (replace(OTHER, count=2), "other-key", "the desired CA certificate cannot contain multiple certificates"),
        (replace(OTHER, not_after=NOW + YEAR - 1), "other-key", "CA certificate expires too soon"),
        (OTHER, "another-key", "certificate key mismatch"),
        (replace(OTHER, not_after=NOW - 1), "other-key", "x509: certificate has expired or is not yet valid"),
        (replace(OTHER, not_before=NOW + 1), "other-key", "x509: certificate has expired or is not yet valid"),
        (replace(OTHER, key=CURRENT.key), CURRENT.key, "Cannot update to a cert with an identical key"),
    ],
)
def test_an_invalid_root_certificate_is_refused(certificate: RootCertificate, key: str, text: str) -> None:
    """The error says what is wrong with the certificate or its key (SwarmKit TestValidateCAConfigInvalidValues)."""
    assert refusal(INTERNAL, cert=certificate, key=key) == text


def test_a_key_mismatch_is_reported_before_external_signers_are_contacted() -> None:
    """ca_rotation.go compares the certificate with its key before it asks any external CA."""
    assert refusal(EXTERNAL, cert=CURRENT, key="other-key") == "certificate key mismatch"


# -- valid --
def test_a_spec_without_a_certificate_changes_nothing() -> None:
    """A spec without a certificate keeps the root and a running rotation (SwarmKit TestValidateCAConfigValidValues)."""
    assert root_after(INTERNAL) == INTERNAL
    assert root_after(rotating()) == rotating()


def test_requesting_the_current_root_aborts_a_rotation_and_starts_none() -> None:
    """The same update may add or remove the root's key."""
    assert root_after(INTERNAL, cert=CURRENT, key=CURRENT.key) == INTERNAL
    assert root_after(rotating(), cert=CURRENT, key=CURRENT.key) == INTERNAL
    assert root_after(INTERNAL, FOR_CURRENT, cert=CURRENT) == EXTERNAL
    assert root_after(EXTERNAL, cert=CURRENT, key=CURRENT.key) == INTERNAL
    assert root_after(rotating(root=EXTERNAL), cert=CURRENT, key=CURRENT.key) == INTERNAL


def test_requesting_the_next_root_continues_the_rotation() -> None:
    """A spec with the next root's certificate continues the rotation, whether it has the key or not."""
    assert root_after(rotating(), cert=NEXT, key=NEXT.key) == rotating()
    assert root_after(rotating(), FOR_NEXT, cert=NEXT) == rotating(key="")
    assert root_after(rotating(key=""), cert=NEXT, key=NEXT.key) == rotating()


def test_any_other_root_starts_a_rotation_or_replaces_the_running_one() -> None:
    """The current root cross-signs the new one; the root of an abandoned rotation never does."""
    for root in (INTERNAL, rotating()):
        new_root = root_after(root, cert=OTHER, key=OTHER.key, force_rotate=3)
        assert (new_root.ca_cert, new_root.ca_key) == (CURRENT, CURRENT.key)
        assert new_root.rotation == RootRotation(OTHER, OTHER.key, replace(OTHER, signed_by=CURRENT.name))
        assert new_root.last_forced_rotation == 3


def test_changing_force_rotate_generates_a_new_root() -> None:
    """A changed count starts a rotation or replaces the running one; the same count does nothing."""
    for root in (INTERNAL, rotating()):
        new_root = root_after(root, force_rotate=1)
        assert new_root.signer == GENERATED
        assert root_after(new_root, force_rotate=1) == new_root
    assert root_after(EXTERNAL, FOR_CURRENT, force_rotate=1).signer == GENERATED


# -- over the API --
def test_a_rotation_is_stored_and_responses_omit_its_keys() -> None:
    """No answer shows a CA key, and a later update keeps the rotation (SwarmKit TestUpdateClusterRootRotation)."""
    world = World()
    cluster = world.store.cluster
    assert cluster is not None
    spec = ClusterSpec(signing_ca_cert=OTHER, signing_ca_key=OTHER.key, force_rotate=5)

    answer = world.send(UpdateCluster(cluster.version, spec))

    stored = world.store.cluster
    assert stored is not None
    assert stored.root == INTERNAL.evolve(
        rotation=RootRotation(OTHER, OTHER.key, replace(OTHER, signed_by=CURRENT.name)), last_forced_rotation=5
    )
    assert stored.spec == spec
    for shown in (answer, *world.send(ListObjects("cluster"))):
        assert shown.root.rotation.ca_cert == OTHER
        assert (shown.root.ca_key, shown.root.rotation.ca_key) == ("", "")
        assert (shown.spec.signing_ca_cert, shown.spec.signing_ca_key) == (None, "")

    world.send(UpdateCluster(answer.version, replace(answer.spec, node_cert_expiry=3_600_000_000)))

    later = world.store.cluster
    assert later is not None
    assert later.root == stored.root
    assert later.spec.node_cert_expiry == 3_600_000_000


def test_a_refused_root_leaves_everything_as_it_was() -> None:
    """In the simulated world no external CA answers, so a new root without its key is refused."""
    world = World()
    cluster = world.store.cluster
    assert cluster is not None

    spec = ClusterSpec(external_cas=(FOR_OTHER,), signing_ca_cert=OTHER)
    assert world.refused(UpdateCluster(cluster.version, spec)) == ("InvalidArgument", missing("desired"))


def test_generated_roots_differ_from_each_other() -> None:
    """Each change of `force_rotate` makes a new root certificate."""
    world = World()
    names = []
    for count in (1, 2):
        cluster = world.store.cluster
        assert cluster is not None
        answer = world.send(UpdateCluster(cluster.version, ClusterSpec(force_rotate=count)))
        names.append(answer.root.rotation.ca_cert.name)

    assert len({CURRENT.name, *names}) == 3
