"""Creates the machines that run only on the leader: the dispatcher, the scheduler, the orchestrators and so on."""

from collections.abc import Callable

from swarmsim.machine import Machine
from swarmsim.swarm.ablation import Difference, without
from swarmsim.swarm.ca import Authority
from swarmsim.swarm.manager.allocator import Allocator
from swarmsim.swarm.manager.component import WATCHES
from swarmsim.swarm.manager.controlapi import ControlApi
from swarmsim.swarm.manager.csi import CsiManager
from swarmsim.swarm.manager.dispatcher import Dispatcher
from swarmsim.swarm.manager.key_manager import KeyManager
from swarmsim.swarm.manager.orchestrator import ORCHESTRATORS
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator, connect
from swarmsim.swarm.manager.raft_node import RaftNode
from swarmsim.swarm.manager.role_manager import RoleManager
from swarmsim.swarm.manager.scheduler import Scheduler
from swarmsim.swarm.manager.secret_drivers import AllDrivers
from swarmsim.swarm.store import MemoryStore
from swarmsim.trace.load import current_load
from ..sim.host import Host
from .context import ClusterContext
from .identity import PreformedNode


def custom_orchestrators(differences: tuple[Difference, ...]) -> dict[str, type[Orchestrator]]:
    """Return the user's additional orchestrators by name."""
    return {cls.__name__: cls for cls in differences if not isinstance(cls, str) and issubclass(cls, Orchestrator)}


def create_component(
    name: str, host: Host, store: MemoryStore, raft: RaftNode, context: ClusterContext, formed: PreformedNode | None
) -> Machine | None:
    """Create the named machine for a new leadership. A name such as `scheduler.2` means a second instance."""
    node, differences = host.name, context.differences
    sessions = formed.sessions if formed else None
    custom = custom_orchestrators(differences)
    kind, _, instance_number = name.partition(".")
    if instance_number or kind in custom:
        raft.watches[name] = WATCHES.get(kind, WATCHES["orchestrator"])

    def scheduler() -> Machine:
        machine: Scheduler = without(Scheduler, differences)(node, store)
        machine.lists_nodes_by_id = formed is None
        return machine

    factories: dict[str, Callable[[], Machine]] = {
        "dispatcher": lambda: without(Dispatcher, differences)(node, store, raft.members, sessions, AllDrivers()),
        "ca": lambda: Authority(
            node, store, lambda external, root: context.external_cas.response_time(node), lambda: host.wall_clock
        ),
        "allocator": lambda: Allocator(node, store),
        "scheduler": scheduler,
        "role_manager": lambda: RoleManager(node, store, raft.group.current_members, raft.can_remove),
        "key_manager": lambda: KeyManager(node, store),
        "csi": lambda: CsiManager(node, store),
    }
    if kind in factories:
        return factories[kind]()
    if kind in context.withheld_orchestrators:
        return None
    if kind in custom and kind not in ORCHESTRATORS:
        component = without(custom[kind], differences)(node, store)
        control_api = ControlApi(node, store, raft.group.node_ids, raft.can_remove)

        def load(service: str) -> float:
            context.load_readers.add(kind)
            return current_load(host.trace, service, host.env.now)

        connect(component, kind, control_api, load, context.requires_spec_versions)
        return component
    orchestrator = ORCHESTRATORS.get(kind)
    return without(orchestrator, differences)(node, store) if orchestrator else None
