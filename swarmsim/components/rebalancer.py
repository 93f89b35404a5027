"""An example orchestrator: rebalances tasks, which users have requested since 2016 (github:moby/moby#24103)."""

from collections import Counter

from swarmsim.api.objects import Node, Service
from swarmsim.api.states import NodeState, TaskState, UpdateState
from swarmsim.machine import Outbox
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from swarmsim.swarm.manager.orchestrator.signals import Work
from swarmsim.swarm.store.actions import Change

_FINISHED = (UpdateState.COMPLETED, UpdateState.ROLLBACK_COMPLETED)


class Rebalancer(Orchestrator):
    """When a node joins or returns, tasks of each service move there, one after the other, until it has its share.

    In the example `rebalancer`, a third worker gets 3 of 9 tasks with all of the seeds 1 to 100, and one replica is
    missing for at most 1.7 s at a time. With SwarmKit the worker gets none.
    """

    def handle(self, changes: tuple[Change, ...], out: Outbox) -> Work:
        for old, new in ((change.old, change.new) for change in changes if type(change.new) is Node):
            if new.status.state is NodeState.READY and (old is None or old.status.state is not NodeState.READY):
                for service in list(self.store.services.values()):
                    yield from self.fill(new, service, out)

    def fill(self, node: Node, service: Service, out: Outbox) -> Work:
        """Move tasks off the busiest node for as long as it has at least two more of them than `node`."""
        while current := self.store.services.get(service.id):
            if current.update_status is not None and current.update_status.state not in _FINISHED:
                return  # a replacement would get the new spec, which may be broken
            tasks = [t for t in self.store.tasks_of_service(service.id) if t.status.state is TaskState.RUNNING]
            tasks_per_node = Counter(task.node_id for task in tasks if task.desired_state is TaskState.RUNNING)
            busiest = max(tasks_per_node, key=lambda name: tasks_per_node[name], default=node.id)
            if tasks_per_node[busiest] < tasks_per_node[node.id] + 2:
                return
            replacement = yield from self.move(next(task for task in tasks if task.node_id == busiest), out)
            if replacement is None or tasks_per_node[replacement.node_id] + 2 > tasks_per_node[busiest]:
                return  # the scheduler found no better node
