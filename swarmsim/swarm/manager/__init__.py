"""The control plane that runs on a manager node. Follows SwarmKit's manager/.

Every manager runs a Raft member, a store, a proxy and the control API. The leader also runs the *components*. Each of
them is a machine (a state machine without I/O) with its own SimPy process.

    raft_node/       runs the Raft core: persists its log, sends its messages and applies its entries
    raft_clock       a variant of `raft_node` with microsecond timeouts
    membership       adds managers to the Raft group and removes them
    proposer         sends the store's transactions through Raft, one at a time
    proxy            forwards requests from a follower to the leader
    controlapi/      serves operators' requests, which `validation` and `templates` check
    manager          starts and stops the components when leadership changes, in the order given by `component`
    orchestrator/    decides which tasks should exist
    allocator/       assigns addresses and ports
    scheduler/       assigns tasks to nodes
    dispatcher/      sends assignments to agents, and receives their statuses and heartbeats
    role_manager     promotes and demotes nodes
    key_manager      rotates the network encryption keys
    csi              creates and publishes cluster volumes
    secret_drivers   gets the values of secrets from plugins

After the API has stored a service, its tasks pass through these stages, which communicate only through the store:

    orchestrator  creates the task                  NEW
    allocator     gives it addresses                NEW -> PENDING
    scheduler     gives it a node                   PENDING -> ASSIGNED
    dispatcher    sends it to that node's agent
    agent         runs it and reports its state     ACCEPTED ... RUNNING, then a final state

A component receives each commit as a `Committed` message, and responds by proposing changes. It keeps no state that it
cannot rebuild from the store, because leadership can move at any time. Read `component` first, then `manager`.

These behaviours span several modules, and are the same in Docker:

- A demoted follower usually asks for its new certificate before its role has changed, and asks again up to 10 s later.
- A manager cannot answer a leader that joined while the manager was off. It falls behind until a manager that it knows
  becomes leader, or until it leaves and joins again. Its node may be READY meanwhile, and it counts as Reachable
  because it accepts Raft messages.
- A request that arrives while a removed manager shuts down prolongs the shutdown by up to 8 s, and delays the node's
  next session.
- With autolock, a restarted manager stays locked until it gets the unlock key. Enabling autolock changes the key of the
  Raft log, and a snapshot under the new key replaces the earlier data.
- `--force-new-cluster` keeps the services, nodes and tokens. The engine accepts it only on a running manager. Old
  managers that return discover that they were removed. A manager that was killed or lost power may have forgotten that
  its last entry was committed, and then drops that entry. After a graceful stop it keeps the entry.
- The store lists objects by their random IDs, not by age. When a node's tasks reserve more than it has after a change,
  a running task can therefore be evicted in favour of one that was waiting.
- A secret is sent only to nodes with a task that mounts it, and is deleted there when the last such task ends.

Left out, because Docker never uses them: custom object types (extensions and resources), and the check for whether a
manager's state is still that of a new swarm. Left out, because no simulated command uses them: the watch API, the
resource API (which attaches standalone containers to networks), and `RemoveTask`.
"""
