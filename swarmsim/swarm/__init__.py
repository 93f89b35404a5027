"""Docker Swarm's own logic, as state machines without I/O. Read `swarmsim/machine.py` first, and then `manager/`.

manager/      the control API, orchestrators, allocator, scheduler and dispatcher
agent/        runs the tasks that are assigned to a node; talks to managers only through messages
raft/         the consensus algorithm
store/        the replicated object store
gossip/       cluster membership and service endpoints, spread between all nodes
ca/           certificates and join tokens
ablation.py   rules of the above that an experiment can disable
"""
