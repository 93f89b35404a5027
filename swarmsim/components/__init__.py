"""Base classes for components: user classes that replace or extend SwarmKit's logic (docs/components.md).

    from swarmsim.components import Placement

    class BinPack(Placement):
        def choose(self, task, nodes):
            return min(nodes, key=lambda node: node.memory_bytes)

    swarmsim run shop.yaml --with-component mypackage:BinPack

| subclass            | and override               | to decide                                                |
|---------------------|----------------------------|----------------------------------------------------------|
| `Placement`         | `choose`                   | which node a task gets                                   |
| `RestartSupervisor` | `delay_of`, `refusal`      | when, and whether, a task that ended is replaced         |
| `Orchestrator`      | `begin`, `handle`          | what else the leader does when something changes         |
| `Updater`           | `order`, `delay_after`     | in which order, and how fast, slots are updated          |
| `Dispatcher`        | `grace`                    | when a silent node is marked DOWN                        |
| `Invariant`         | `check`, `at_end`          | whether a run violated a rule; it changes nothing        |
| `RawNode`           | any of its methods         | a rule of Raft, each of which is a method                |

Start with the examples, `bin_pack`, `rebalancer` and `autoscaler`. `loader` finds and validates the classes that a
user names, `modules` imports their files, `call_counts` finds methods that were never called, and `answers` the hook
behind an exception. A component is substituted for the original class by the mechanism that also disables rules
(`swarmsim.swarm.ablation`).
"""

from swarmsim.api.objects import Node, Service, Task
from swarmsim.api.specs import Replicated, ServiceSpec
from swarmsim.api.states import Availability, NodeRole, NodeState, TaskState, UpdateState
from swarmsim.errors import ApiError
from swarmsim.machine import Outbox
from swarmsim.swarm.manager.dispatcher import Dispatcher
from swarmsim.swarm.manager.orchestrator.component_api import ComponentApi
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from swarmsim.swarm.manager.orchestrator.restart import RestartSupervisor
from swarmsim.swarm.manager.orchestrator.update import Updater
from swarmsim.swarm.manager.scheduler.node_info import NodeInfo
from swarmsim.swarm.manager.scheduler.placement import Placement
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.swarm.store import Transaction
from swarmsim.swarm.store.actions import Change
from .autoscaler import Autoscaler
from .bin_pack import BinPack
from .invariant import Invariant, Swarm
from .rebalancer import Rebalancer

__all__ = [
    "ApiError",
    "Autoscaler",
    "Availability",
    "BinPack",
    "Change",
    "ComponentApi",
    "Dispatcher",
    "Invariant",
    "Node",
    "NodeInfo",
    "NodeRole",
    "NodeState",
    "Orchestrator",
    "Outbox",
    "Placement",
    "RawNode",
    "Rebalancer",
    "Replicated",
    "RestartSupervisor",
    "Service",
    "ServiceSpec",
    "Swarm",
    "Task",
    "TaskState",
    "Transaction",
    "UpdateState",
    "Updater",
]
