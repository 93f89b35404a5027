"""The keys of gossip: who misses two rotations understands nobody, and nobody it, until a session brings new ones."""

from __future__ import annotations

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
    """The ring of a node that has heard of so many rotations."""
    keys = [EncryptionKey(subsystem, n, f"{subsystem} {n}") for n in range(3) for subsystem in (GOSSIP, "ipsec")]
    return gossip_keyring(
        tuple(key.__class__(key.subsystem, key.lamport + rotations, f"{key.lamport + rotations}") for key in keys)
    )


@pytest.mark.parametrize(("missed", "understood"), [(0, True), (1, True), (2, False), (3, False)])
def test_who_missed_one_rotation_is_understood_and_who_missed_two_is_not(missed: int, understood: bool) -> None:
    """Both have a key in common after two rotations, but neither sends with it (agent.go `getPrimaryKeyTag`)."""
    assert after(0).is_compatible(after(missed)) is understood
    assert after(missed).is_compatible(after(0)) is understood
    assert not NO_KEYS.is_compatible(after(missed))


def test_a_node_that_missed_two_rotations_is_cut_off_from_gossip_until_its_next_session() -> None:
    result = run({"at": "1h", **FIREWALL, "for": "29h"}, hours=31)

    (cut,), (back,) = result.trace.of(GossipKeysOutdated), result.trace.of(GossipKeysRenewed)
    assert (cut.event.node, cut.at // HOUR, back.event.node, back.at // HOUR) == ("w1", 24, "w1", 30)
    assert type(result.history.root(cut.seq).event) is FaultStarted, "who has no session hears of no keys"
    dead = {(r.event.node, r.event.peer) for r in result.trace.of(PeerDeclaredDead)}
    assert dead == {("w1", "m1"), ("w1", "w2"), ("m1", "w1"), ("w2", "w1")}
    assert {(r.event.node, r.event.peer) for r in result.trace.of(PeerRecovered)} == dead
    dropped = [r for r in result.trace.of(EndpointDropped) if cut.at < r.at < back.at]
    assert {r.event.node for r in dropped} == {"m1", "w1", "w2"}, "load balancers know their own side only"
    assert all(cut in result.trace.chain(r.seq) for r in dropped)


def test_those_who_missed_the_same_rotations_understand_one_another() -> None:
    """A rack that is cut off from the managers."""
    result = run({"at": "1h", **FIREWALL, "partition": "w1..w2", "peers": ["m1", "w3"]}, hours=26, workers=3)

    assert [r.event.node for r in result.trace.of(GossipKeysOutdated)] == ["w1", "w2"]
    dead = {(r.event.node, r.event.peer) for r in result.trace.of(PeerDeclaredDead)}
    assert dead == {(a, b) for a in ("w1", "w2") for b in ("m1", "w3")} | {
        (b, a) for a in ("w1", "w2") for b in ("m1", "w3")
    }


def test_while_all_hear_of_new_keys_nobody_is_in_doubt() -> None:
    result = run(hours=100)

    assert result.cluster.network.ciphers is None
    assert not list(result.trace.of(GossipKeysOutdated, PeerDeclaredDead))


def test_an_engine_that_starts_is_silent_until_a_manager_gives_it_the_keys() -> None:
    """They are in memory only."""
    timeline = [{"at": "60s", **FIREWALL, "for": "1h"}, {"at": "70s", "crash": "w1", "how": "process", "for": "10s"}]

    result = run(*timeline, hours=2)

    (crash,) = result.trace.of(HostCrashed)
    back = [r.at for r in result.trace.of(PeerRecovered) if r.event.peer == "w1"]
    assert len(back) == 2
    assert min(back) > 60_000_000 + HOUR > crash.at


def test_who_is_cut_off_is_told_alike_without_gossip() -> None:
    firewall = {"at": "1h", **FIREWALL, "for": "29h"}

    with_it, without = (run(firewall, hours=31, gossip=gossip) for gossip in (True, False))

    assert without.digest == with_it.digest
    assert len(list(without.trace.of(GossipKeysOutdated))) == 1
