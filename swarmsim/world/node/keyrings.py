"""Tracks each node's gossip encryption keys, and so which nodes can decrypt each other's gossip.

Follows moby daemon/libnetwork/agent.go `getPrimaryKeyTag` and memberlist keyring.go. The leader rotates the keys. A
node has three keys, encrypts with the middle one and decrypts with any of them, so that the newest key is known
everywhere before it is used. A node that missed one rotation can still gossip with the others. After two missed
rotations it cannot: both datagrams and streams are lost.

A new session does not end that. `handleKeyChange` passes only the newest of the new keys to gossip, and `SetPrimaryKey`
in networkdb/cluster.go ignores a key that was never added. So the node lacks the key that the others encrypt with,
until the next rotation or a restart of its engine. This was read in the source, not recorded. Docker also keeps some
retired keys, and may switch to one of them. That is left out, because it gives the node no current key.

`Network.ciphers` is set only while some node cannot decrypt another node's packets.
"""

from itertools import product
from typing import NamedTuple

from swarmsim.api.objects import EncryptionKey
from swarmsim.machine import Address, Disturbed, Micros
from swarmsim.swarm.manager.key_manager import GOSSIP
from swarmsim.trace.events import GossipKeysOutdated, GossipKeysRenewed
from ..sim.links import PORT_GOSSIP
from ..sim.network import Network


class Keyring(NamedTuple):
    """The keys of a node, oldest first, and the Lamport time of the newest."""

    newest: int = -1
    keys: tuple[str, ...] = ()
    #: Those of `keys` that the engine has received, but has never passed to gossip.
    skipped: tuple[str, ...] = ()
    #: The key that it still encrypts with because the middle key was skipped, or "".
    old_primary: str = ""

    def updated(self, received: Keyring) -> Keyring:
        """Return the keyring after a session has delivered keys. Gossip takes all of them only when it starts."""
        if not self.keys or not received.keys:
            return received
        new = [key for key in received.keys if key not in self.keys]
        skipped = tuple(key for key in received.keys if key in self.skipped or key in new[:-1])
        if not skipped:
            return received
        return received._replace(skipped=skipped, old_primary=self.primary if received.primary in skipped else "")

    @property
    def primary(self) -> str:
        """The key that it encrypts with."""
        return self.old_primary or self.keys[len(self.keys) // 2]

    def can_decrypt(self, other: Keyring) -> bool:
        """Return whether this keyring has the key that `other` encrypts with."""
        if not other.keys:
            return False
        key = other.primary
        return key == self.old_primary or (key in self.keys and key not in self.skipped)

    def is_behind(self, other: Keyring) -> bool:
        """Return whether this is the outdated one of two incompatible keyrings.

        A node that has just returned to gossip lacks the previous key. The nodes that still use it are not outdated.
        """
        if not self.keys:
            return False
        return bool(self.old_primary) or (self.newest < other.newest and self.primary not in other.keys)

    def is_compatible(self, other: Keyring) -> bool:
        """Return whether the two nodes can decrypt each other's packets."""
        return self.can_decrypt(other) and other.can_decrypt(self)


#: The keyring of an engine that has not yet received keys from a manager.
NO_KEYS = Keyring()


def gossip_keyring(keys: tuple[EncryptionKey, ...]) -> Keyring:
    """Return a keyring with the gossip keys among the keys of a session message."""
    gossip_keys = sorted((key.lamport, key.key) for key in keys if key.subsystem == GOSSIP)
    return Keyring(gossip_keys[-1][0], tuple(key for _, key in gossip_keys)) if gossip_keys else NO_KEYS


class Keyrings:
    """The keyrings of all hosts in the cluster that take part in gossip."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self._ring_of: dict[str, Keyring] = {}
        self._hosts_with: dict[Keyring, dict[str, None]] = {}  # the hosts that have each keyring
        self._incompatible: dict[Keyring, list[Keyring]] = {}  # for each keyring, those that it cannot gossip with
        self._received_at: dict[str, Micros] = {}  # when each host received its keys
        self._outdated: dict[str, None] = {}  # the hosts whose keys are too old to gossip with the others

    def set_keyring(self, name: str, ring: Keyring, cause: int) -> None:
        """Set a host's keyring: `NO_KEYS` when its gossip starts, and new keys when its session delivers them."""
        current = self._ring_of.get(name)
        if current is not None:
            ring = current.updated(ring)
        if current == ring:
            return
        incompatible_before = self.incompatible_hosts(name)
        self._drop(name)
        self._ring_of[name] = ring
        self._received_at[name] = self.network.env.now
        self._hosts_with.setdefault(ring, {})[name] = None
        self._find_incompatible()
        if ring.keys and (
            self._incompatible or incompatible_before
        ):  # a node without keys is treated as still starting
            self._record_outdated(cause)
            self._wake(name, incompatible_before, cause)

    def forget(self, name: str) -> None:
        """Drop a host's keys when its engine stops, because they are kept only in memory."""
        if name in self._ring_of:
            self._drop(name)
            self._outdated.pop(name, None)
            self._find_incompatible()

    def _drop(self, name: str) -> None:
        ring = self._ring_of.pop(name, None)
        if ring is not None:
            hosts = self._hosts_with[ring]
            del hosts[name]
            if not hosts:
                del self._hosts_with[ring]

    def _find_incompatible(self) -> None:
        """Compare all keyrings in use. Normally there is only one, or two while a new key is being distributed."""
        incompatible: dict[Keyring, list[Keyring]] = {}
        for ring, other in product(self._hosts_with, repeat=2):
            if not ring.is_compatible(other):
                incompatible.setdefault(ring, []).append(other)
        self._incompatible = incompatible
        self.network.ciphers = self if incompatible else None

    # -- called by the network while some keyrings are incompatible --
    def can_decrypt(self, src: str, dst: str) -> bool:
        """Return whether `dst` can decrypt the packets that `src` sends."""
        return self._ring_of.get(dst, NO_KEYS).can_decrypt(self._ring_of.get(src, NO_KEYS))

    def incompatible_hosts(self, name: str) -> dict[str, None]:
        """Return the hosts with which this host cannot gossip."""
        incompatible = self._incompatible.get(self._ring_of[name], ()) if name in self._ring_of else ()
        return {other: None for ring in incompatible for other in self._hosts_with.get(ring, ()) if other != name}

    def is_split_by_skipped_key(self, name: str, other: str) -> bool:
        """Return whether two hosts cannot gossip because one of them has skipped the swarm's current key."""
        rings = [self._ring_of.get(host, NO_KEYS) for host in (name, other)]
        return other in self.incompatible_hosts(name) and any(ring.old_primary for ring in rings)

    # -- notifications --
    def _record_outdated(self, cause: int) -> None:
        """Record an event for each host whose keys have become too old to gossip, or are up to date again."""
        old = [ring for ring, others in self._incompatible.items() if any(map(ring.is_behind, others))]
        outdated = {name: None for ring in old for name in self._hosts_with[ring]}
        trace, now = self.network.trace, self.network.env.now
        for name in [name for name in self._outdated if name not in outdated]:
            trace.record(GossipKeysRenewed(name), now, cause)
        for name in [name for name in outdated if name not in self._outdated]:
            since = self._received_at[name]
            causes = (self.network.silence_cause(name, peer, since) for peer in self._ring_of)
            outdated_by = next(filter(None, causes), cause)  # the fault that cut the host off, if there is one
            seq = trace.record(GossipKeysOutdated(name, now - since), now, outdated_by)
            self.network.record_silence(name, seq, None, PORT_GOSSIP)
            for other in self._ring_of:
                if other not in outdated:
                    self.network.record_silence(other, seq, name, PORT_GOSSIP)
        self._outdated = outdated

    def _wake(self, name: str, before: dict[str, None], cause: int) -> None:
        """Wake the gossip of this host and of all hosts that gained or lost contact, as they may be skipping probes."""
        after = self.incompatible_hosts(name)
        changed = [other for other in {**before, **after} if (other in before) != (other in after)]
        for other in (name, *changed):
            if Address(other, "gossip") in self.network.sleepers:
                self.network.hosts[other].wake("gossip", Disturbed(name), cause)
