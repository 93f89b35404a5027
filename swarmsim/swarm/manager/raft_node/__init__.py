"""A manager's Raft member: connects the Raft core (`raft`) to the disk, the network and the store.

Follows SwarmKit's manager/state/raft/raft.go, including the order of its Ready loop. Read `ready` first. The class
`RaftNode` is built in layers, each of which subclasses the previous one:

    state         the fields and queries, and how the core is restored from disk
    ticks         the ticker, and the skipping of heartbeats while the cluster is healthy
    role_events   records changes of role, term and leader in the trace
    applying      applies committed entries and snapshots, and creates snapshots
    experiments   serves the requests of Raft-only scenarios (`only: raft`)
    ready         the main loop (persist, send, apply, advance), and changes of leadership
    node          `RaftNode`, which handles messages, calls, timers and proposals

`storage` is the write-ahead log, `formation` builds a pre-formed group, and `force_new_cluster` reduces a group to one
member. See also `manager.membership` and `manager.raft_clock`. Not modeled: chunked snapshots and automatic address
changes. The differences from SwarmKit are:

- A peer that is silent for 2 s is reported as unreachable only if its connection was reset. Otherwise the core finds
  out later, from a rejection.
- SwarmKit sends no datagrams. Here a snapshot sent as a datagram is not acknowledged, and counts as lost after 2 s.
- A snapshot is rebuilt before it is sent if the log has a joint configuration.
- During a leadership transfer, SwarmKit rejects all writes. Here the components' writes wait for the outcome.
- A leader counts a peer as active if its last call succeeded, as in SwarmKit. For any other member, a message must
  also have arrived from the peer in the last 3 s.
"""

from .formation import FIRST_TERM, form_group
from .node import RaftNode

__all__ = ["FIRST_TERM", "RaftNode", "form_group"]
