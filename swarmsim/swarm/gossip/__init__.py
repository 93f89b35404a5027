"""Gossip: tracks which nodes are alive for the data plane, and where each task's endpoint is.

SWIM (as in memberlist) maintains the membership. On top of it, NetworkDB replicates each endpoint, as a table *row*, to
the load balancers of the nodes on its network. Gossip never marks a node DOWN; the dispatcher's heartbeat does that
(manager/dispatcher). Read `swim` first.

    swim         the machine and its dispatch tables    membership   merge rules for alive, suspect and dead
    probe        the failure detector                   suspicion    the time a suspected member has to refute
    awareness    the node's own health score            network_db   networks, rows and load balancer updates
    broadcast    the transmit-limited queue             spread       the gossip tick, and planned rumours
    push_pull    joining and reconnecting               bulk_sync    the exchange of rows
    repair       the periodic syncs                     addresses    whose overlay addresses are known
    state        all data of one node                   layered      shared tables with per-node differences
    messages     the messages and statements            config       the constants

SWIM includes the Lifeguard extensions: a node that misses replies assumes that it may be the slow one, and gives others
more time. A node joins gossip when its first session brings the keys, and retries once a minute if that fails. The
leader replaces one of the three keys every 12 hours. A node that misses two replacements cannot gossip until a manager
sends it the new keys.

**An undisturbed cluster costs nothing to simulate.** Each timer runs only while its work can change something:

    probe       for the turns of live members that are suspected, or that a fault may keep from answering
    gossip      while a statement is queued and has a recipient
    sync        every 30 s after a change, until the node and its neighbour find no difference
    reconnect   while a failed peer might answer
    rumour      while planned deliveries are pending (spread.py)

A `Disturbed` message restarts the timers. With `exact`, all probes are sent and no rumours are planned.

Differences from memberlist 0.6 and the networkdb of Docker 29.7.2:

- Probe ticks that pass while a bad health score lengthens a probe are skipped. A nack that would arrive after the end
  of the probe is not sent.
- Members have no addresses, metadata or protocol versions. memberlist rejects a known name at a new address, but that
  never happens in Docker, which generates a new NodeID at each start.
- A restarted node keeps its name, and its start time replaces Docker's new NodeID. In a pre-formed cluster, all members
  started at 0.
- A dead member's record is reaped after exactly 30 s, not at the end of the following probe cycle.
- Unless a member or a row that fits no packet has recently appeared, periodic syncs go to the neighbour in a ring
  instead of a random peer, and run only while something may differ. Rows are not sent if the digests are equal. A lost
  join of a network therefore reaches about one more node per round, while in Docker the number of nodes that know of
  it about doubles.
- A joining node contacts all managers concurrently, and a node that joins a network syncs with up to three peers
  concurrently. Docker goes through all of them in turn. Neither blocks other work here: the time for which a task waits
  for a member that does not answer is decided in node/overlays, because it must also pass in runs that skip gossip.
- All tables of a node share the tick of memberlist's queue, while Docker has a ticker per network. There are no inbound
  queues (alive messages first, LIFO, 1024 deep), and memberlist's events replace node events (JOIN, LEAVE).
- In a stable cluster, the origin of a rumour plans its delivery, once, however many nodes observe the same fact
  (spread.py). A row that arrives before its owner is known on the network is kept until then, and so is a network
  event that arrives before its node is known. Docker rejects such items and accepts a later repetition.
- A new node adopts the state that its first peer shares with the pre-formed cluster (layered.py), and passes on only
  the rest. memberlist rebroadcasts everything that it learns.
- A failed peer that is off is not retried every second, because the simulator announces its return. A node without
  live peers slows down to one attempt per minute.
- Push/pull keeps reporting that a node has left a network; Docker stops after half an hour.
- Packets are not encrypted. The network drops those for which the receiver has no key (node/keyrings).
- The waits of a graceful exit are not simulated. Tombstones are swept when tables are sent.
- There are no on-demand pings, which Docker does not use. A node does not wait until others have heard of its join or
  leave, because nothing in the swarm depends on that.
- A table has no watch filters or concurrent writes: the load balancer is its only watcher, and the agent its only
  writer.
- A key set is not checked for having three keys, because the leader always sends three.
- Overlay addresses have no single rows. They are lost and synced together, so a node has all of a peer's or none.
"""

from .config import GossipConfig
from .messages import (
    AddEndpoint,
    DisableEndpoint,
    EndpointRecord,
    JoinCluster,
    JoinNetwork,
    LeaveNetwork,
    RemoveEndpoint,
)
from .state import SharedGossipState
from .swim import Gossip, OwnEndpoints

__all__ = [
    "AddEndpoint",
    "SharedGossipState",
    "DisableEndpoint",
    "EndpointRecord",
    "Gossip",
    "GossipConfig",
    "JoinCluster",
    "JoinNetwork",
    "LeaveNetwork",
    "OwnEndpoints",
    "RemoveEndpoint",
]
