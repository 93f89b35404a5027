"""The control plane that runs on a manager node. Follows SwarmKit's manager/.

Every manager runs a Raft member, a store, a proxy and the control API. The leader also runs the *components*. Each of
them is a machine (a state machine without I/O) with its own SimPy process.

    raft_node/       runs the Raft core: persists its log, sends its messages and applies its entries
    raft_clock       a variant of `raft_node` with microsecond timeouts
    membership       adds managers to the Raft group and removes them
    proposer         sends the store's transactions through Raft, one at a time
    proxy            forwards requests from a follower to the leader
    controlapi/      serves operators' requests, which `validation` and `templates` check
    resourceapi      attaches standalone containers to networks
    watchapi         streams the store's changes to clients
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
"""
