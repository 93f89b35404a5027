"""The agent, which runs the assigned tasks on each node (SwarmKit agent/). Read `agent` first.

`agent` keeps a session with a manager, which `session` chooses. `worker` holds the node's tasks, `controller` advances
one task by one state, and `reporter` queues the resulting statuses. `mounts`, `volumes` and `runtimes` cover invalid
mounts, cluster volumes and tasks without a container. `service_binding` announces tasks to the routing mesh,
`overlays` makes them wait for their networks, and `task_database` spreads their timeouts. The agent communicates with
managers only through messages.
"""
