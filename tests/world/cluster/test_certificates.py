"""Certificates and the root that nodes trust (SwarmKit ca/, node/), and whole swarms (integration/)."""

from dataclasses import replace
from random import Random
from types import SimpleNamespace
from typing import Any

import pytest

from swarmsim.api.messages import UnlockKey, UpdateCluster
from swarmsim.api.objects import Certificate
from swarmsim.api.objects import Cluster as ClusterObject
from swarmsim.api.specs import ClusterSpec
from swarmsim.api.states import IssuanceState, NodeRole, NodeState
from swarmsim.errors import ApiError
from swarmsim.machine import RecordingOutbox, SendRequest
from swarmsim.swarm.agent.session import Remotes
from swarmsim.swarm.ca.renewal import BACKDATE, MINUTE, check_validity, renewal_at
from swarmsim.swarm.ca.tokens import check_fingerprint, parse_join_token
from swarmsim.trace.events import NodeRegistered, SessionFailed
from swarmsim.world.cluster import Cluster, describe
from swarmsim.world.node import JoinOptions, Supervisor
from .test_joining import ask, desire, members, run_for

SECOND = 1_000_000
HOUR = 3_600 * SECOND
DAY = 24 * HOUR
MANAGER, WORKER = NodeRole.MANAGER, NodeRole.WORKER
DIGEST, SECRET = "d" * 50, "s" * 25


def stored(swarm: Cluster) -> ClusterObject:
    cluster = swarm.store().cluster
    assert cluster is not None
    return cluster


def roles(swarm: Cluster) -> tuple[int, int]:
    """Return (managers, workers), after asserting that the store and the Raft group match the desired roles."""
    nodes = list(swarm.store().nodes.values())
    leader = swarm.leader()
    assert leader is not None
    assert all(n.role is n.spec.desired_role for n in nodes)
    assert all(n.status.state is NodeState.READY for n in nodes)
    managers = sorted(n.hostname for n in nodes if n.role is MANAGER)
    assert members(swarm, leader) == tuple(managers)
    return len(managers), len(nodes) - len(managers)


# -- join tokens --
@pytest.mark.parametrize(
    "token",
    [
        "invalidtoken",
        f"SWMTKN-1-{DIGEST}-{SECRET[1:]}",
        f"SWMTKN-1-{DIGEST[1:]}-{SECRET}",
        f"SWMTKN-2-{DIGEST}-{SECRET}",
        f"SWMTKN-2-2-{DIGEST}-{SECRET}",
        f"SWMTKN-0-{DIGEST}-{SECRET}",
        f"SWMTKN-1-1-{DIGEST}-{SECRET}",
        f"swmtkn-1-{DIGEST}-{SECRET}",
        "",
    ],
)
def test_malformed_token_is_refused_immediately(token: str) -> None:
    """A malformed token is refused before any manager is asked (SwarmKit TestDownloadRootCAWrongCAHash)."""
    swarm = Cluster(describe(1, 0))
    swarm.add_host("w9")

    swarm.nodes["w9"].join(JoinOptions(token, "m1"), 0)

    error = swarm.nodes["w9"].error
    assert error is not None
    assert error.text == "invalid join token"


@pytest.mark.parametrize("form", ["SWMTKN-1-{}-{}", "SWMTKN-2-0-{}-{}"])
def test_token_for_another_root_is_refused(form: str) -> None:
    """A token with another root's digest is refused after five tries, two seconds apart."""
    swarm = Cluster(describe(1, 0))
    swarm.add_host("w9")
    secret = stored(swarm).join_token_worker.rpartition("-")[2]

    swarm.nodes["w9"].join(JoinOptions(form.format(DIGEST, secret), "m1"), 0)
    run_for(swarm, 9.5)
    early = swarm.nodes["w9"].error
    run_for(swarm, 2)

    assert early is None
    error = swarm.nodes["w9"].error
    assert error is not None
    assert error.text.startswith("remote CA does not match fingerprint. Expected: ")
    assert list(swarm.store().nodes) == ["m1"]


def test_both_token_versions_have_the_same_digest_and_secret() -> None:
    """Tokens with `SWMTKN-2` also say whether FIPS is mandatory."""
    first, second = parse_join_token(f"SWMTKN-1-{DIGEST}-{SECRET}"), parse_join_token(f"SWMTKN-2-1-{DIGEST}-{SECRET}")

    assert (first.digest, first.secret, first.fips) == (DIGEST, SECRET, False)
    assert second == first._replace(fips=True)
    check_fingerprint(first, DIGEST)


# -- renewal --
@pytest.mark.parametrize(("lifetime", "least", "most"), [(90 * DAY + HOUR, 45, 72), (2 * HOUR, 1 / 24, 1.6 / 24)])
def test_certificate_is_renewed_between_half_and_four_fifths_of_its_lifetime(
    lifetime: int, least: float, most: float
) -> None:
    """The time is a random whole minute: for a certificate of 90 days between day 45 and day 72."""
    days = [renewal_at(7, 7 + lifetime, Random(seed)) - 7 for seed in range(300)]

    assert all(at % MINUTE == 0 for at in days)
    assert least <= min(days) / DAY < max(days) / DAY < most + 0.05
    assert max(days) - min(days) > (most - least) * DAY * 0.9
    assert renewal_at(0, MINUTE, Random(1)) == 0


def test_certificates_are_renewed_before_expiry_with_the_same_role() -> None:
    """A renewal ends no session (SwarmKit TestRenewTLSConfigWorker, TestRenewTLSConfigManager)."""
    swarm = Cluster(describe(3, 2, swarm=ClusterSpec(node_cert_expiry=HOUR)))
    before = {n.id: n for n in swarm.store().nodes.values()}
    run_for(swarm, 3600)

    for node in swarm.store().nodes.values():
        was = before[node.id]
        assert node.certificate.serial > was.certificate.serial
        assert (node.certificate.role, node.role) == (was.certificate.role, was.role)
        assert node.certificate.status is IssuanceState.ISSUED
        assert node.certificate.issuer == stored(swarm).root.ca_cert.name
        assert node.certificate.not_after > 3600 * SECOND
        assert swarm.nodes[node.id].identity is not None
    facts = [type(r.event) for r in swarm.trace]
    assert SessionFailed not in facts
    assert NodeRegistered not in facts


def test_ninety_day_certificate_is_not_renewed_in_the_first_hour() -> None:
    """Certificates of 90 days cause no write in the first hour."""
    swarm = Cluster(describe(3, 2))
    index = swarm.store().index
    run_for(swarm, 3600)

    assert swarm.store().index == index
    identity = swarm.nodes["w1"].identity
    assert identity is not None
    assert identity.valid == (-BACKDATE, 90 * DAY)


@pytest.mark.parametrize(
    ("now", "allow_expired", "refused"),
    [
        (-HOUR, False, True),
        (-HOUR, True, True),
        (0, False, False),
        (DAY, False, False),
        (DAY + MINUTE, False, True),
        (DAY + MINUTE, True, False),
    ],
)
def test_certificate_is_accepted_only_within_its_validity_period(now: int, allow_expired: bool, refused: bool) -> None:
    """An expired certificate can be allowed, one not valid yet cannot (SwarmKit TestLoadSecurityConfigExpiredCert)."""
    if refused:
        with pytest.raises(ApiError, match="x509: certificate has expired or is not yet valid"):
            check_validity(0, DAY, now, allow_expired)
    else:
        check_validity(0, DAY, now, allow_expired)


@pytest.mark.parametrize("away", [30, 90])
def test_node_does_not_start_if_its_certificate_expired_while_it_was_off(away: int) -> None:
    """With certificates of one hour, a worker returns after 30 minutes without power, but not after 90."""
    swarm = Cluster(describe(3, 1, swarm=ClusterSpec(node_cert_expiry=HOUR)))
    run_for(swarm, 10)
    swarm.hosts["w1"].crash("power", 0)
    run_for(swarm, away * 60)

    swarm.hosts["w1"].start(0)
    run_for(swarm, 60)

    back = swarm.store().nodes["w1"].status.state is NodeState.READY
    error = swarm.nodes["w1"].error
    assert (back, error is None) == ((True, True) if away == 30 else (False, False))


def test_certificate_polling_fails_over_to_another_manager() -> None:
    """If the second manager fails too, the attempt ends (SwarmKit TestGetRemoteSignedCertificateConnectionErrors)."""

    def calls(managers: tuple[str, ...], broken: dict[str, int]) -> tuple[list[str], Any]:
        """Return the managers polled and the error. Each manager in `broken` fails after that many calls."""
        asked: list[str] = []
        swarm_node: Any = SimpleNamespace(remotes=Remotes(managers), runs_raft=False)
        handler = Supervisor(swarm_node, None)._poll_certificate("w1", managers[0], RecordingOutbox())
        answer: Any = None
        try:
            while len(asked) < 12:
                effect = handler.throw(answer) if isinstance(answer, Exception) else handler.send(answer)
                answer = None
                if isinstance(effect, SendRequest):
                    manager = effect.dst.node
                    asked.append(manager)
                    refuses = asked.count(manager) > broken.get(manager, 99)
                    pending = Certificate(WORKER, IssuanceState.PENDING)
                    answer = ApiError("Unavailable", "connection error: refused") if refuses else pending
        except ApiError as error:
            return asked, error
        return asked, None

    asked, error = calls(("m1", "m2"), {"m1": 2})
    assert (asked[:3], set(asked[3:]), error) == (["m1", "m1", "m1"], {"m2"}, None)

    asked, error = calls(("m1", "m2"), {"m1": 2, "m2": 0})
    assert asked == ["m1", "m1", "m1", "m2"]
    assert error.code == "Unavailable"


# -- the root that a node trusts --
def test_a_node_trusts_a_new_root_that_vouches_for_its_certificate() -> None:
    """A new root must validate the node's own certificate (SwarmKit TestAgentRespectsDispatcherRootCAUpdate)."""
    swarm = Cluster(describe(3, 2))
    first = stored(swarm).root.ca_cert.name

    def trusted() -> dict[str, str]:
        return {name: node.identity.root for name, node in swarm.nodes.items() if node.identity is not None}

    assert set(trusted().values()) == {first}
    foreign = stored(swarm).root.evolve(ca_cert=replace(stored(swarm).root.ca_cert, name="foreign"))
    write(swarm, foreign)
    run_for(swarm, 5)
    assert set(trusted().values()) == {first}, "nobody's certificate holds against it"

    write(swarm, stored(swarm).root.evolve(ca_cert=replace(foreign.ca_cert, name=first)))
    ask(swarm, UpdateCluster(stored(swarm).version, replace(stored(swarm).spec, force_rotate=1)))
    run_for(swarm, 15)

    new = stored(swarm).root.ca_cert.name
    assert new not in (first, "foreign")
    assert set(trusted().values()) == {new}
    assert all(swarm.hosts[name].disk.peek("node")["identity"].root == new for name in swarm.names)


def write(swarm: Cluster, root: Any) -> None:
    """Write a root directly into the store, bypassing root rotation."""
    leader = swarm.leader()
    assert leader is not None
    raft = swarm.nodes[leader].raft
    assert raft is not None
    raft.now = swarm.env.now
    raft.proposer.update("test", lambda tx: tx.update(tx.all(ClusterObject)[0].evolve(root=root)), 0, lambda *_: None)
    run_for(swarm, 1)


# -- whole swarms --
@pytest.mark.parametrize("joined", [False, True])
def test_new_swarm_has_ready_nodes_and_one_leader(joined: bool) -> None:
    """All nodes are READY, have certificates and the desired role; one leads (SwarmKit TestClusterCreate)."""
    swarm = Cluster.joined(describe(2, 0)) if joined else Cluster(describe(2, 0))
    run_for(swarm, 3)

    assert roles(swarm) == (2, 0)
    for node in swarm.store().nodes.values():
        assert node.certificate.status is IssuanceState.ISSUED
        assert node.description is not None
        assert node.description.tls_issuer == stored(swarm).root.ca_cert.name
        assert node.status.addr
    leading = [name for name, n in swarm.nodes.items() if n.raft is not None and n.raft.is_leader]
    assert leading == [swarm.leader()]


@pytest.mark.parametrize("first", ["promote", "demote", "demote the leader"])
def test_promotion_and_demotion_converge(first: str) -> None:
    """A node's role can be changed and changed back (SwarmKit TestDemotePromote, TestPromoteDemote)."""
    swarm = Cluster(describe(3, 1))
    node, steps = {
        "promote": ("w1", ((MANAGER, (4, 0)), (WORKER, (3, 1)))),
        "demote": ("m3", ((WORKER, (2, 2)), (MANAGER, (3, 1)))),
        "demote the leader": ("m1", ((WORKER, (2, 2)), (MANAGER, (3, 1)))),
    }[first]

    for role, settled in steps:
        desire(swarm, node, role)
        run_for(swarm, 60)
        assert roles(swarm) == settled


def test_a_swarm_can_shrink_to_one_manager() -> None:
    """The leader is demoted, then the next leader (SwarmKit TestDemoteToSingleManager)."""
    swarm = Cluster(describe(3, 1))
    for _ in range(2):
        leader = swarm.leader()
        assert leader is not None
        desire(swarm, leader, WORKER)
        run_for(swarm, 60)

    assert roles(swarm) == (1, 3)


@pytest.mark.parametrize("how", ["process", "power"])
def test_restarted_worker_keeps_its_identity(how: str) -> None:
    """A restarted worker uses the certificate on its disk and asks for no other (SwarmKit TestNodeRejoins)."""
    swarm = Cluster(describe(3, 1))
    serial = swarm.store().nodes["w1"].certificate.serial
    swarm.hosts["w1"].crash(how, 0)
    run_for(swarm, 30)
    assert swarm.store().nodes["w1"].status.state is NodeState.DOWN

    swarm.hosts["w1"].start(0)
    run_for(swarm, 10)

    assert roles(swarm) == (3, 1)
    assert swarm.store().nodes["w1"].certificate.serial == serial


def test_unlock_key_is_created_rotated_and_removed() -> None:
    """Without autolock the unlock key is shown as `SWMKEY-1-` (SwarmKit TestAutolockManagers)."""
    swarm = Cluster(describe(2, 0))

    def key() -> str:
        return UnlockKey(stored(swarm).unlock_key, stored(swarm).version).human_readable

    def set_autolock(on: bool, rotate: bool = False) -> None:
        cluster = stored(swarm)
        ask(swarm, UpdateCluster(cluster.version, replace(cluster.spec, autolock=on), rotate_unlock_key=rotate))

    assert key() == "SWMKEY-1-"
    set_autolock(True)
    first = key()
    assert first != "SWMKEY-1-"
    set_autolock(True, rotate=True)
    assert key() not in ("SWMKEY-1-", first)
    set_autolock(False)
    assert key() == "SWMKEY-1-"
