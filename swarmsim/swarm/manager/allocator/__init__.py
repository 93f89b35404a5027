"""The allocator: assigns subnets, addresses and ports, and moves tasks from NEW to PENDING.

Follows SwarmKit's manager/allocator. It runs on the leader, after the orchestrator and before the scheduler. Read
`allocator` first: it is the loop over commits, and retries objects that could not be allocated. `network` assigns
subnets and addresses (Docker's libnetwork/cnmallocator and its default IPAM), and `ports` assigns the routing mesh's
published ports. `explanation` says why a task is still waiting. All state is rebuilt from the store at startup, so the
serial counters restart when leadership moves.

The differences from SwarmKit are:

* An address or port can be freed only by its owner. SwarmKit frees an address when its task ends, and again when the
  task is deleted, even if another task has the address by then.
* A service whose new ports or addresses are unavailable keeps its old ones. SwarmKit frees them first.
* Addresses reserved for a task that is deleted before the commit are freed. SwarmKit leaks them until the next leader.
* A service that needs the ingress network waits in the unallocated list while there is no such network.
* Node-local networks are never updated in the store.
* Within a commit, ended tasks are processed before other changes.
"""

from .allocator import Allocator

__all__ = ["Allocator"]
