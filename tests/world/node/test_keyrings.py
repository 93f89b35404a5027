"""Gossip keys: a node that misses two rotations cannot gossip until the rotation after its return, or a restart."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.api.objects import EncryptionKey
from swarmsim.swarm.manager.key_manager import GOSSIP
from swarmsim.trace.events import (
    EndpointDropped,
    FaultStarted,
    GossipKeysOutdated,
    GossipKeysRenewed,
    HostCrashed,
    PeerDeclaredDead,
    PeerRecovered,
)
from swarmsim.world.node.keyrings import NO_KEYS, Keyring, gossip_keyring

HOUR = 3_600_000_000
FIREWALL = {"partition": "w1", "port": 2377}


def run(*timeline: dict[str, Any], hours: int, workers: int = 2, gossip: bool = True) -> Any:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": workers},
        services={"web": {"image": "web:1", "ports": ["80:80"], "deploy": {"mode": "global"}}},
        timeline=list(timeline),
        duration=f"{hours}h",
    )
    return swarmsim.run(scenario, seed=1, gossip=gossip)


def after(rotations: int) -> Keyring:
    """Return the keyring of a node that has received this number of rotations."""
    keys = [EncryptionKey(subsystem, n, f"{subsystem} {n}") for n in range(3) for subsystem in (GOSSIP, "ipsec")]
    return gossip_keyring(
        tuple(key.__class__(key.subsystem, key.lamport + rotations, f"{key.lamport + rotations}") for key in keys)
    )


@pytest.mark.parametrize(("missed", "understood"), [(0, True), (1, True), (2, False), (3, False)])
def test_keyrings_are_compatible_after_one_missed_rotation_but_not_after_two(missed: int, understood: bool) -> None:
    """Both have a key in common after two rotations, but neither sends with it (agent.go `getPrimaryKeyTag`)."""
    assert after(0).is_compatible(after(missed)) is understood
    assert after(missed).is_compatible(after(0)) is understood
    assert not NO_KEYS.is_compatible(after(missed))


@pytest.mark.slow
def test_a_node_that_missed_two_rotations_is_cut_off_from_gossip_until_the_rotation_after_its_return() -> None:
    result = run({"at": "1h", **FIREWALL, "for": "29h"}, hours=37)

    (cut,), (back,) = result.trace.of(GossipKeysOutdated), result.trace.of(GossipKeysRenewed)
    assert (cut.event.node, cut.at // HOUR, back.event.node, back.at // HOUR) == ("w1", 24, "w1", 36)
    assert type(result.history.root(cut.seq).event) is FaultStarted, "who has no session hears of no keys"
    dead = {(r.event.node, r.event.peer) for r in result.trace.of(PeerDeclaredDead)}
    assert dead == {("w1", "m1"), ("w1", "w2"), ("m1", "w1"), ("w2", "w1")}
    assert {(r.event.node, r.event.peer) for r in result.trace.of(PeerRecovered)} == dead
    dropped = [r for r in result.trace.of(EndpointDropped) if cut.at < r.at < 30 * HOUR]  # then web.w1 is replaced
    assert {r.event.node for r in dropped} == {"m1", "w1", "w2"}, "load balancers know their own side only"
    assert all(cut in result.trace.chain(r.seq) for r in dropped)


@pytest.mark.slow
def test_nodes_that_missed_the_same_rotations_can_gossip_with_each_other() -> None:
    """The case of a rack that is cut off from the managers."""
    result = run({"at": "1h", **FIREWALL, "partition": "w1..w2", "peers": ["m1", "w3"]}, hours=26, workers=3)

    assert [r.event.node for r in result.trace.of(GossipKeysOutdated)] == ["w1", "w2"]
    dead = {(r.event.node, r.event.peer) for r in result.trace.of(PeerDeclaredDead)}
    assert dead == {(a, b) for a in ("w1", "w2") for b in ("m1", "w3")} | {
        (b, a) for a in ("w1", "w2") for b in ("m1", "w3")
    }


def test_key_rotation_has_no_effect_if_all_nodes_receive_the_keys() -> None:
    result = run(hours=100)

    assert result.cluster.network.ciphers is None
    assert not list(result.trace.of(GossipKeysOutdated, PeerDeclaredDead))


def test_restarted_engine_cannot_gossip_until_a_manager_sends_the_keys() -> None:
    """The keys are kept only in memory."""
    timeline = [{"at": "60s", **FIREWALL, "for": "1h"}, {"at": "70s", "crash": "w1", "how": "process", "for": "10s"}]

    result = run(*timeline, hours=2)

    (crash,) = result.trace.of(HostCrashed)
    back = [r.at for r in result.trace.of(PeerRecovered) if r.event.peer == "w1"]
    assert len(back) == 2
    assert min(back) > 60_000_000 + HOUR > crash.at


@pytest.mark.slow
def test_outdated_keys_are_recorded_even_without_gossip() -> None:
    firewall = {"at": "1h", **FIREWALL, "for": "29h"}

    with_it, without = (run(firewall, hours=31, gossip=gossip) for gossip in (True, False))

    assert without.digest == with_it.digest
    assert len(list(without.trace.of(GossipKeysOutdated))) == 1


@pytest.mark.parametrize("missed", [1, 2, 3, 7])
def test_a_session_adds_only_the_newest_key(missed: int) -> None:
    """agent.go `handleKeyChange`."""
    ring = after(0).updated(after(missed))

    assert ring.is_compatible(after(missed)) is (missed == 1)
    assert ring.is_compatible(after(0))
    assert ring.updated(after(missed)) == ring
    assert ring.updated(after(missed + 1)).is_compatible(after(missed + 1))
    assert ring.updated(after(missed + 1)).updated(after(missed + 2)) == after(missed + 2)


def test_a_node_that_returns_to_gossip_first_does_not_outdate_the_others() -> None:
    assert not after(2).is_behind(after(0).updated(after(2)).updated(after(3)))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("more", "duration"), [([{"at": "25h30m", "stop_engine": "w1", "for": "5s"}], "26h"), ([], "37h")]
)
def test_a_restart_or_the_next_rotation_ends_the_limitation(more: list[dict[str, str]], duration: str) -> None:
    scenario = swarmsim.load(Path(__file__).parents[3] / "scenarios/limitations/gossip-key-skipped.yaml")

    result = swarmsim.run(scenario.but(timeline=[*scenario.data["timeline"], *more], duration=duration))

    assert result.judgement.summary == "recovered"
