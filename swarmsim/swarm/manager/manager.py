"""Starts the leader-only components when a manager gains leadership, and stops them when it loses leadership.

Follows SwarmKit's manager/manager.go. Before a new leader starts the components, it commits one transaction that
creates the default cluster object, its own node and the predefined networks, if they are missing.
"""

from collections.abc import Callable, Generator
from contextlib import suppress
from typing import Any, ClassVar

from swarmsim.api.ids import new_id
from swarmsim.api.messages import LeadershipChanged
from swarmsim.api.objects import Certificate, Cluster, Network, Node
from swarmsim.api.specs import ClusterSpec, NetworkSpec, NodeSpec
from swarmsim.api.states import NodeRole
from swarmsim.machine import Address, Handler, Machine, Outbox
from swarmsim.trace.events import LeadershipEnded, LeadershipGained
from ..ca.root import first_root
from ..store.transaction import NameConflictError
from .component import START_ORDER, STOP_ORDER
from .validation import PREDEFINED

#: Creates the component with the given name, or returns None if there is no such component.
ComponentFactory = Callable[[str], Machine | None]


class Manager(Machine):
    stop_order: ClassVar[tuple[str, ...]] = STOP_ORDER

    def __init__(
        self,
        node: str,
        node_id: str,
        spec: ClusterSpec,
        factory: ComponentFactory,
        organisation: str = "",
        extra_components: tuple[str, ...] = (),
    ) -> None:
        self.node = node
        self.node_id = node_id
        self.spec = spec
        self.factory = factory
        # From the node's certificate. It becomes the cluster ID if this manager founds the swarm.
        self.organisation = organisation
        self.extra_components = extra_components  # the names of the user's orchestrators
        self.running: dict[str, None] = {}

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        assert isinstance(message, LeadershipChanged), f"a manager got {message!r}"
        if message.leader:
            return self._become_leader(message.term, out)
        self._become_follower(message.term, out)
        return None

    def _become_leader(self, term: int, out: Outbox) -> Generator[Any, Any]:
        yield out.update(lambda tx: self._bootstrap(tx, out))
        out.emit(LeadershipGained(self.node, term))
        self.start_components(out)

    def start_components(self, out: Outbox) -> None:
        for name in (*START_ORDER, *self.extra_components):
            if name in self.running:  # it was not stopped after an earlier leadership, so start another instance
                name = self._next_instance_name(name)
            machine = self.factory(name)
            if machine is not None:
                self.running[name] = None
                out.spawn(name, machine, {})

    def _next_instance_name(self, name: str) -> str:
        """Return the name for another instance of a running component, such as `jobs_orchestrator.2`."""
        instances = [other for other in self.running if other.partition(".")[0] == name]
        return f"{name}.{len(instances) + 1}"

    def _become_follower(self, term: int, out: Outbox) -> None:
        stopping = [name for name in (*self.extra_components, *self.stop_order) if name in self.running]
        if stopping:
            out.emit(LeadershipEnded(self.node, term))
        for name in stopping:
            del self.running[name]
            out.halt(name)

    def stop(self, out: Outbox) -> None:
        """Stop all components when the manager shuts down, including those that outlive a leadership."""
        for name in list(self.running):
            out.halt(name)
        self.running.clear()

    def _bootstrap(self, tx: Any, out: Outbox) -> None:
        """Create the objects that must exist, if no earlier leader has done so (manager.go `becomeLeader`)."""
        if not tx.all(Cluster):
            cluster = new_cluster(self.spec, out, self.node_id)
            tx.create(cluster.evolve(id=self.organisation or cluster.id))
        if tx.get(Node, self.node_id) is None:
            spec = NodeSpec(desired_role=NodeRole.MANAGER)
            tx.create(Node(self.node_id, spec, certificate=_founder_certificate(self.node_id, self.organisation)))
            with suppress(NameConflictError):  # a removed node that is still a Raft member has become the leader
                tx.create(Network(new_id(out.rng), NetworkSpec("ingress", ingress=True)))
        for name in ("bridge", "host"):
            network = Network(new_id(out.rng), predefined_spec(name), predefined=True)
            try:
                tx.create(network)
            except NameConflictError:
                continue  # the first leader created it


def _founder_certificate(host: str, organisation: str) -> Certificate:
    """Return the certificate that the first manager issues to itself."""
    return Certificate(role=NodeRole.MANAGER, issuer=first_root(host).signer.name, organisation=organisation)


def predefined_spec(name: str) -> NetworkSpec:
    return NetworkSpec(name, {PREDEFINED: "true"}, driver=name)


def new_cluster(spec: ClusterSpec, out: Outbox, host: str = "m1") -> Cluster:
    """Create the default cluster object with new join tokens (`SWMTKN-1-<digest of the root CA>-<secret>`).

    With autolock, it also gets an unlock key. `host` is the founder of the swarm, whose root CA the cluster uses.
    """
    digest = (new_id(out.rng) + new_id(out.rng))[:50]
    worker, manager = (f"SWMTKN-1-{digest}-{new_id(out.rng)}" for _ in range(2))
    cluster = Cluster(new_id(out.rng), spec, digest, worker, manager, root=first_root(host))
    return cluster.evolve(unlock_key=new_id(out.rng)) if spec.autolock else cluster
