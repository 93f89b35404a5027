"""Tracks each node's gossip encryption keys, and so which nodes can decrypt each other's gossip.

Follows moby daemon/libnetwork/agent.go `getPrimaryKeyTag` and memberlist keyring.go. The leader rotates the keys. A
node has three keys, encrypts with the middle one and decrypts with any of them, so that the newest key is known
everywhere before it is used. A node that missed one rotation can still gossip with the others. After two missed
rotations it cannot: both datagrams and streams are lost.

`Network.ciphers` is set only while some node cannot decrypt another node's packets.
"""

from __future__ import annotations

from itertools import product
from typing import NamedTuple

from ..api.objects import EncryptionKey
from ..machine import Address, Disturbed, Micros
from ..manager.key_manager import GOSSIP
from ..sim.links import PORT_GOSSIP
from ..sim.network import Network
from ..trace.events import GossipKeysOutdated, GossipKeysRenewed


class Ring(NamedTuple):
    """The keys of a node, oldest first, and the Lamport time of the newest."""

    newest: int = -1
    keys: tuple[str, ...] = ()

    def reads(self, other: Ring) -> bool:
        """Return whether this keyring has the key that `other` encrypts with, which is its middle key."""
        return bool(other.keys) and other.keys[len(other.keys) // 2] in self.keys

    def understands(self, other: Ring) -> bool:
        """Return whether the two nodes can decrypt each other's packets."""
        return self.reads(other) and other.reads(self)


#: The keyring of an engine that has not yet received keys from a manager.
NO_KEYS = Ring()


def ring_of(keys: tuple[EncryptionKey, ...]) -> Ring:
    """Return a keyring with the gossip keys among the keys of a session message."""
    gossip_keys = sorted((key.lamport, key.key) for key in keys if key.subsystem == GOSSIP)
    return Ring(gossip_keys[-1][0], tuple(key for _, key in gossip_keys)) if gossip_keys else NO_KEYS


class Keyrings:
    """The keyrings of all hosts in the cluster that take part in gossip."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self._of: dict[str, Ring] = {}
        self._having: dict[Ring, dict[str, None]] = {}  # the hosts that have each keyring
        self._apart: dict[Ring, list[Ring]] = {}  # for each keyring, those that it cannot gossip with
        self._since: dict[str, Micros] = {}  # when each host received its keys
        self._outdated: dict[str, None] = {}

    def take(self, name: str, ring: Ring, cause: int) -> None:
        """Set a host's keyring: `NO_KEYS` when its gossip starts, and new keys when its session delivers them."""
        if self._of.get(name) == ring:
            return
        before = self.strangers(name)
        self._drop(name)
        self._of[name], self._since[name] = ring, self.network.env.now
        self._having.setdefault(ring, {})[name] = None
        self._compare()
        if ring.keys and (self._apart or before):  # a node without keys is treated as still starting
            self._tell(cause)
            self._wake(name, before, cause)

    def forget(self, name: str) -> None:
        """Drop a host's keys when its engine stops, because they are kept only in memory."""
        if name in self._of:
            self._drop(name)
            self._outdated.pop(name, None)
            self._compare()

    def _drop(self, name: str) -> None:
        ring = self._of.pop(name, None)
        if ring is not None:
            hosts = self._having[ring]
            del hosts[name]
            if not hosts:
                del self._having[ring]

    def _compare(self) -> None:
        """Compare all keyrings in use. Normally there is only one, or two while a new key is being distributed."""
        incompatible: dict[Ring, list[Ring]] = {}
        for ring, other in product(self._having, repeat=2):
            if not ring.understands(other):
                incompatible.setdefault(ring, []).append(other)
        self._apart = incompatible
        self.network.ciphers = self if incompatible else None

    # -- called by the network while some keyrings are incompatible --
    def reads(self, src: str, dst: str) -> bool:
        """Return whether `dst` can decrypt the packets that `src` sends."""
        return self._of.get(dst, NO_KEYS).reads(self._of.get(src, NO_KEYS))

    def strangers(self, name: str) -> dict[str, None]:
        """Return the hosts with which this host cannot gossip."""
        incompatible = self._apart.get(self._of[name], ()) if name in self._of else ()
        return {other: None for ring in incompatible for other in self._having.get(ring, ()) if other != name}

    # -- notifications --
    def _tell(self, cause: int) -> None:
        """Record an event for each host whose keys have become too old to gossip, or are up to date again."""
        old = [ring for ring, others in self._apart.items() if ring.keys and ring.newest < max(others).newest]
        outdated = {name: None for ring in old for name in self._having[ring]}
        trace, now = self.network.trace, self.network.env.now
        for name in [name for name in self._outdated if name not in outdated]:
            trace.record(GossipKeysRenewed(name), now, cause)
        for name in [name for name in outdated if name not in self._outdated]:
            since = self._since[name]
            outdated_by = next((seq for peer in self._of if (seq := self.network.silenced(name, peer, since))), cause)
            seq = trace.record(GossipKeysOutdated(name, now - since), now, outdated_by)
            self.network.silence(name, seq, None, PORT_GOSSIP)
            for other in self._of:
                if other not in outdated:
                    self.network.silence(other, seq, name, PORT_GOSSIP)
        self._outdated = outdated

    def _wake(self, name: str, before: dict[str, None], cause: int) -> None:
        """Wake the gossip of this host and of all hosts that gained or lost contact, as they may be skipping probes."""
        after = self.strangers(name)
        for other in (name, *(other for other in {**before, **after} if (other in before) != (other in after))):
            if Address(other, "gossip") in self.network.sleepers:
                self.network.hosts[other].wake("gossip", Disturbed(name), cause)
