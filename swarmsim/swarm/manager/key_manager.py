"""The key manager: keeps three keys each for gossip and the data plane, and replaces the oldest every 12 hours.

Follows SwarmKit's manager/keymanager/keymanager.go. The timer restarts with each new leader. Keys are only identifiers
here, and nothing is really encrypted. Agents receive the keys in their session messages. A key's *Lamport time* is a
counter that orders the keys from oldest to newest.
"""

from collections.abc import Generator, Mapping
from functools import partial
from typing import Any

from swarmsim.api.ids import new_id
from swarmsim.api.messages import Committed
from swarmsim.api.objects import Cluster, EncryptionKey
from swarmsim.machine import SECOND, Address, Handler, Machine, Micros, Outbox
from ..store.memory_store import MemoryStore

GOSSIP = "networking:gossip"
SUBSYSTEMS = (GOSSIP, "networking:ipsec")
KEYS_PER_SUBSYSTEM = 3
ROTATION_INTERVAL: Micros = 12 * 3600 * SECOND
MAX_LAMPORT_START = 65_535


class KeyManager(Machine):
    """A leader-only machine. It creates keys for `subsystems` if the cluster has no keys yet."""

    def __init__(self, node: str, store: MemoryStore, subsystems: tuple[str, ...] = SUBSYSTEMS) -> None:
        for subsystem in subsystems:
            if subsystem not in SUBSYSTEMS:
                raise ValueError(f"no keys for {subsystem}; there are {', '.join(SUBSYSTEMS)}")
        self.node = node
        self.store = store
        self.subsystems = subsystems

    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        out.set_timer("rotate", ROTATION_INTERVAL)
        cluster = self.store.cluster
        if cluster is not None and not cluster.network_keys:
            return self._write(partial(with_initial_keys, subsystems=self.subsystems), out)
        return None

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        assert type(message) is Committed, f"a key manager got {message!r}"
        return None

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        out.set_timer("rotate", ROTATION_INTERVAL)
        return self._write(with_rotated_keys, out)

    def _write(self, transform: Any, out: Outbox) -> Generator[Any, Any]:
        def change(tx: Any) -> None:
            for cluster in tx.all(Cluster):
                tx.update(transform(cluster, out))

        yield out.update(change)


def with_initial_keys(cluster: Cluster, out: Outbox, subsystems: tuple[str, ...] = SUBSYSTEMS) -> Cluster:
    """Return the cluster with three keys per subsystem, oldest first, starting at a random Lamport time."""
    lamport = out.rng.randint(0, MAX_LAMPORT_START)
    keys = []
    for subsystem in subsystems:
        for _ in range(KEYS_PER_SUBSYSTEM):
            lamport += 1
            keys.append(EncryptionKey(subsystem, lamport, new_id(out.rng)))
    return cluster.evolve(network_keys=tuple(keys), lamport=lamport)


def with_rotated_keys(cluster: Cluster, out: Outbox) -> Cluster:
    """Return the cluster with the oldest key of each subsystem replaced by a new one."""
    lamport = cluster.lamport
    keys = []
    for subsystem in dict.fromkeys(key.subsystem for key in cluster.network_keys):
        lamport += 1
        oldest_first = sorted((k for k in cluster.network_keys if k.subsystem == subsystem), key=lambda k: k.lamport)
        kept = oldest_first[-(KEYS_PER_SUBSYSTEM - 1) :]  # the newest two; with fewer than three keys, none is dropped
        keys += [*kept, EncryptionKey(subsystem, lamport, new_id(out.rng))]
    return cluster.evolve(network_keys=tuple(keys), lamport=lamport)
