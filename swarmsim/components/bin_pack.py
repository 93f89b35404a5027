"""An example placement: fills nodes one at a time, so that an empty node is left for a large task."""

from collections.abc import Sequence

from swarmsim.api.objects import Task
from swarmsim.swarm.manager.scheduler.node_info import NodeInfo
from swarmsim.swarm.manager.scheduler.placement import Placement


class BinPack(Placement):
    """Each task goes to the fullest node that has room for it.

    In the example `bin-pack`, a large task runs with all of the seeds 1 to 100. With SwarmKit it always stays pending.
    """

    def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
        return min(nodes, key=lambda node: (node.memory_bytes, node.nano_cpus, -node.active))
