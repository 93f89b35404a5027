"""Benchmarks of five Raft servers, alone and inside a simulated swarm.

Raft alone has no clock, network or disk: messages are delivered and each Ready is processed immediately. The simulated
swarm has five managers, a network without latency and disks without fsync time.
"""

from collections import deque
from typing import Any

from swarmsim.api.objects import Config
from swarmsim.api.specs import ConfigSpec
from swarmsim.machine import SECOND, Batch
from swarmsim.swarm.raft import RawNode
from swarmsim.swarm.raft.messages import NONE, Entry, Propose
from swarmsim.world.cluster import Cluster, describe
from tests.benchmarks.measuring import Table, cells, measure, table
from tests.swarm.raft.network import run_ready, server

SERVERS = (1, 2, 3, 4, 5)
PROPOSALS, BATCH = 20_000, 10
Servers = dict[int, RawNode]


# -- the core alone --
def exchange(servers: Servers) -> int:
    """Process each Ready and deliver all messages until none is left. Return the number of messages."""
    messages, sent = deque[Any](), 0
    while True:
        for raft in servers.values():
            while raft.has_ready():
                messages.extend(run_ready(raft).messages)
        if not messages:
            return sent
        sent += len(messages)
        while messages:
            message = messages.popleft()
            servers[message.dst].step(message)


def new_followers() -> Servers:
    """Create five followers with election timeouts of 10, 12, 14... ticks, so that the first one campaigns."""
    return {id: server(id, SERVERS, random_value=2 * (id - 1)) for id in SERVERS}


def election() -> int:
    """Run from the first tick until all have committed the leader's first entry. Return the number of messages."""
    servers, sent = new_followers(), 0
    while not (1 == servers[1].commit_index == min(raft.last_applied for raft in servers.values())):
        for raft in servers.values():
            raft.tick()
        sent += exchange(servers)
    return sent


def replication() -> int:
    """Replicate and apply `PROPOSALS` entries in batches. Return the number of messages."""
    servers = new_followers()
    servers[1].campaign()
    sent = exchange(servers)
    batch = tuple(Entry(data=b"x", size=1) for _ in range(BATCH))
    for _ in range(PROPOSALS // BATCH):
        servers[1].step(Propose(1, NONE, 0, batch))
        sent += exchange(servers)
    assert all(raft.last_applied == PROPOSALS + 1 for raft in servers.values())
    return sent


# -- in a simulated swarm --
def swarm() -> Cluster:
    return Cluster(describe(5, 0, latency=(0, 0), fsync=(0, 0)), 1)


def simulated_election() -> int:
    """Restart all five managers together and run until one is the leader. Return the number of SimPy events."""
    cluster = swarm()
    for host in cluster.hosts.values():
        host.crash("power", 0)
    for host in cluster.hosts.values():
        host.start(0)
    while cluster.leader() is None:
        cluster.run(cluster.env.now + SECOND)
    return cluster.env.count_scheduled()


def transactions() -> int:
    """Create `PROPOSALS` objects in the store, `BATCH` per transaction. Return the number of SimPy events."""
    cluster = swarm()
    cluster.run(SECOND)
    leader = cluster.hosts["m1"].drivers["manager"]

    def create_batch(first: int) -> Batch:
        names = [f"config{i}" for i in range(first, first + BATCH)]
        return Batch([lambda tx, n=n: tx.create(Config(n, ConfigSpec(n))) for n in names])

    def all_batches() -> Any:
        for first in range(0, PROPOSALS, BATCH):
            yield create_batch(first)

    leader.start_concurrently(all_batches())
    cluster.run(cluster.env.now + 60 * SECOND)
    assert all(len(cluster.store(name).configs) == PROPOSALS for name in cluster.names)
    return cluster.env.count_scheduled()


#: Each row has a function, its title, the unit of its count and the maximum number of repeats.
ROWS = (
    (election, "Raft alone: an election from cold, five servers", "messages", 9),
    (replication, f"Raft alone: {PROPOSALS:,} proposals in batches of {BATCH}, applied on all five", "messages", 3),
    (simulated_election, "five managers: an election from cold", "SimPy events", 9),
    (transactions, f"five managers: {PROPOSALS:,} objects, {BATCH} a transaction", "SimPy events", 3),
)


def rows(repeats: int) -> Table:
    lines = []
    for run, name, counted, max_repeats in ROWS:
        row = measure(name, run, min(repeats, max_repeats))
        lines.append([name, f"{row.events:,} {counted}", *cells(row)[2:]])
    return table(("run", "counted", "bare timeouts", "CPU seconds"), lines)
