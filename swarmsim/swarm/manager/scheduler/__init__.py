"""The scheduler: assigns PENDING tasks to nodes, or explains why no node fits (SwarmKit manager/scheduler).

It runs on the leader, after the orchestrator and the allocator and before the dispatcher. In reading order:

    scheduler          follows commits, waits for a pause in them, and then runs a scheduling *pass*
    spread             chooses nodes for a group of identical tasks
    tree               ranks the nodes for one service's next task
    shared_tree        tracks which nodes pass the filters that do not depend on the service
    filters, pipeline  the filters, their order, and the messages for rejected nodes
    node_set           all nodes in a fixed order, and which of them have changed
    node_info          one node's tasks, free resources and recent failures
    generic_resources  user-defined resources
    volumes            which cluster (CSI) volumes a task can use on a node
    placement          lets a user's class choose the nodes
    obstacles          explains a pending task with all filters, for `why`
    shortages          the resources that a pending task lacks, for reports
    starts_on          pins a service's first tasks to given nodes
    blocking_task      diagnoses a start-first update that is blocked by its own old task

Checking every node for every task is slow. Both trees are therefore kept between passes, and updated only for nodes
that changed. Handling an event or placing one more task costs the same in a cluster of any size.

Choices that depend on Go's map order in SwarmKit are drawn from the machine's random stream, with the same
probabilities (`spread.map_order`). Runs are reproducible, and equal nodes still take turns. The differences from
SwarmKit are:

* The first usable volume of a group is chosen. Preassigned tasks also reserve their volumes, and a change to a
  volume's availability is seen immediately (`volumes`).
* At startup, tasks keep the named generic resources that they recorded. SwarmKit claims the first free names again, so
  after a change of leader it may reserve different names than the task holds.
* A leaf of the tree keeps a limited list of its best nodes. When the list is full, the earliest of the worst nodes is
  dropped, instead of an arbitrary one from a heap. Equal nodes are ordered by `map_order`.
* The commit step does not check the node's version. That check affects only tasks that are already ASSIGNED or later
  in the store, whose update fails anyway because of their own version.
* Only commits that change tasks, services, nodes or volumes reach the scheduler (`manager.component.WATCHES`) and
  postpone a pass. In SwarmKit, every commit does.
"""

from .scheduler import Scheduler

__all__ = ["Scheduler"]
