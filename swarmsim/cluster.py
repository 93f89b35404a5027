"""A cluster: hosts with their nodes, one network, one trace. Who leads now, what really runs.

`Cluster(description, seed)` is handed over formed, at 0 s: all managers are members, the first leads, every node is
READY with its agent connected. (`tests/cluster` compares it with one that joined node by node.)
`swarmsim.Cluster`, in `interactive.py`, wraps one and adds faults and Docker's commands as methods.
"""

from __future__ import annotations

from collections.abc import Generator, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Self

import simpy

from .ablation import Difference, must_be_exact, of_raft
from .api.ids import new_id
from .api.objects import (
    BUILT_IN,
    LINUX,
    Certificate,
    Network,
    NetworkAttachment,
    Node,
    NodeCsiInfo,
    NodeDescription,
    NodeStatus,
)
from .api.specs import ClusterSpec, GenericResource, IpamConfig, NetworkSpec, NodeSpec, Platform, Resources
from .api.states import Availability, NodeRole, NodeState
from .ca.renewal import BACKDATE
from .components.invariant import Invariant
from .errors import EXPIRED, LOCKED, NO_DAEMON, ApiError, ClientError, EngineError
from .gossip import Common
from .machine import SECOND, Address, Machine, Micros, RecordingOutbox, Request
from .manager.allocator.network import AddressPool, free_subnet
from .manager.allocator.ports import AllocationError
from .manager.key_manager import first_keys
from .manager.manager import new_cluster, predefined_spec
from .manager.membership import Member
from .manager.raft_node import form
from .node import SWARM_STATE, Formed, Guard, Identity, Join, Keyrings, Lock, RaftServer, SwarmNode
from .raft.raft import RawNode
from .sim import rng
from .sim.clock import Clock
from .sim.container import Container
from .sim.dependencies import Dependencies
from .sim.driver import Driver, Failure
from .sim.engine import Engine
from .sim.external_ca import ExternalCas
from .sim.host import Host
from .sim.links import Latency, Way
from .sim.network import Network as Wires
from .sim.registry import Images, Registry
from .sim.storage import Storage
from .store import MemoryStore
from .store.actions import CREATE, Action
from .store.chronicle import Chronicle
from .trace.events import DiskWiped, HostsReady, NewClusterForced, NodeLeft, SwarmReady
from .trace.recorder import Trace

#: An fsync on the disks of the recorded cluster: fitted to its proposals, which take 5 to 7 ms.
FSYNC: tuple[Micros, Micros] = (1_000, 3_000)
#: From the launch of dockerd until it starts its node: containerd, storage, old containers, networks and firewall
#: rules. Engine 28.2.2 took about 1 s on an idle machine and up to 6 s on an overloaded one.
ENGINE_START: tuple[Micros, Micros] = (1 * SECOND, 6 * SECOND)
POLL: Micros = 10_000  # how often `await_ready` looks
LEAVING: Micros = 20_000  # until agent and manager of a node that leaves have ended, as recorded
FORMED_AT = 1  # the Raft index at which the objects of a cluster that is handed over were written
CLIENT_TIMEOUT: Micros = 20_000_000  # daemon/cluster `swarmRequestTimeout`

#: What an engine says to a command for managers (daemon/cluster/errors.go).
NOT_A_MANAGER = "This node is not a swarm manager. "
NO_SWARM = NOT_A_MANAGER + (
    'Use "docker swarm init" or "docker swarm join" to connect this node to swarm and try again.'
)
PREPARING = NOT_A_MANAGER + "Manager is being prepared or has trouble connecting to the cluster."
A_WORKER = NOT_A_MANAGER + (
    "Worker nodes can't be used to view or modify cluster state. "
    "Please run this command on a manager node or promote the current node to a manager."
)


@dataclass(frozen=True)
class HostSpec:
    """One computer of the cluster. `cpus` in cores, `memory` in bytes; `csi`: what its storage plugins say of it.

    The storage itself is `engine.storage` of its node.
    """

    name: str
    role: str  # manager or worker
    cpus: float = 4.0
    memory: int = 8 << 30
    labels: Mapping[str, str] = field(default_factory=dict)
    availability: Availability = Availability.ACTIVE
    csi: tuple[NodeCsiInfo, ...] = ()
    platform: Platform = LINUX
    generic: tuple[GenericResource, ...] = ()
    engine_labels: Mapping[str, str] = field(default_factory=dict)
    plugins: tuple[tuple[str, str], ...] = ()  # (type, name), besides those that every engine brings
    images: tuple[str, ...] = ()  # that it has at 0s


@dataclass(frozen=True)
class ClusterDescription:
    """What a scenario's `cluster:` says. `latency` of one packet one way, `fsync` of one sync, in microseconds."""

    hosts: tuple[HostSpec, ...]
    latency: Latency = (200, 1_000)
    loss: float = 0.0
    swarm: ClusterSpec = field(default_factory=ClusterSpec)
    fsync: tuple[Micros, Micros] = FSYNC
    probes: str = "lazy"
    gossip: bool = True  # do nodes tell one another who is alive, and which endpoints they have?
    newcomer: HostSpec = HostSpec("", "worker")  # what a host is like that joins later
    ways: tuple[Way, ...] = ()  # between which hosts latency or loss differ
    without: tuple[str, ...] = ()  # rules that are off, by the names of `ablation.RULES`
    components: tuple[type, ...] = ()  # what is put in the place of SwarmKit's, or beside it (`swarmsim.components`)
    only: str = ""  # raft: the managers are a Raft group and nothing else, no swarm
    bare: bool = False  # no host is in a swarm yet
    images: Images = field(default_factory=dict)
    private_images: tuple[str, ...] = ()  # images, repositories or registries that need credentials
    digests: bool = True  # does the registry say them? Where an image can neither change nor fail, they say nothing
    engine_start: tuple[Micros, Micros] = (0, 0)  # scenarios default to ENGINE_START

    @property
    def differences(self) -> tuple[Difference, ...]:
        """All in which the software differs from SwarmKit; where two say otherwise, the first one counts."""
        return (*(kind for kind in self.components if not issubclass(kind, Invariant)), *self.without)


def describe(managers: int = 3, workers: int = 3, **settings: Any) -> ClusterDescription:
    """`m1..mN` and `w1..wN`, all alike."""
    hosts = [HostSpec(f"m{i + 1}", "manager") for i in range(managers)]
    hosts += [HostSpec(f"w{i + 1}", "worker") for i in range(workers)]
    return ClusterDescription(tuple(hosts), **settings)


class Cluster:
    """Everything that is simulated. `env.now` is in whole microseconds since the swarm was ready."""

    def __init__(
        self, spec: ClusterDescription, seed: int = 1, trace: Trace | None = None, formed: bool = True
    ) -> None:
        self.spec = spec
        self.seed = seed
        self.env = Clock(0)
        self.trace = trace if trace is not None else Trace()
        self.network = Wires(self.env, self.trace, seed, spec.latency, spec.loss, spec.ways)
        self.network.trusted = not spec.differences
        self.network.exact = spec.probes == "exact" or must_be_exact(spec.differences)
        self.image_registry = Registry(spec.images, spec.digests, spec.private_images)
        self.dependencies = Dependencies(self.env, self.trace)
        self.external_cas = ExternalCas()
        self.storages: dict[str, Storage] = {}  # by the name of their CSI plugin
        self.names = [h.name for h in spec.hosts]
        self.all_names = tuple(self.names)  # one for all nodes
        self.common = Common()
        self.keyrings = Keyrings(self.network)
        self._endings: dict[str, simpy.Event] = {}
        self.chronicle = Chronicle()
        self.hosts: dict[str, Host] = {
            name: Host(self.env, self.trace, self.network, name, seed, spec.fsync) for name in self.names
        }
        self.nodes: dict[str, SwarmNode] = {h.name: self._make_node(i, h) for i, h in enumerate(spec.hosts)}
        if not spec.only:
            self.network.guard = Guard(self.network, self.nodes)
        self.network.acknowledged = not spec.only
        self.engines: dict[str, Engine] = {name: node.engine for name, node in self.nodes.items()}
        self.founder = ""  # the host that began the swarm
        self.begun = simpy.Event(self.env)  # `docker swarm init` was answered
        if spec.bare:
            swarm = spec.swarm
            self.trace.record(HostsReady(tuple(self.names), swarm.heartbeat_period, self._election_seconds), 0, 0)
        elif formed:
            self._hand_over()

    @property
    def managers(self) -> list[str]:
        """The nodes that are members of the Raft group now, as far as each knows itself."""
        former = self.chronicle.former
        return [name for name in self.names if self.nodes[name].is_manager and name not in former]

    @property
    def workers(self) -> list[str]:
        managers = dict.fromkeys(self.managers)
        return [name for name in self.names if name not in managers]

    @property
    def _election_seconds(self) -> int:
        return -(-self.spec.swarm.election_tick * self.spec.swarm.raft.tick // SECOND)

    def _make_node(self, index: int, h: HostSpec) -> SwarmNode:
        make = RaftServer if self.spec.only == "raft" else SwarmNode
        node = make(
            self.hosts[h.name],
            _description(h),
            _address(index),
            self.spec.swarm,
            self.all_names if self.spec.gossip else (),
            self.chronicle,
            self.spec.probes == "exact",
            self.spec.differences,
            self.common,
            self.keyrings,
        )
        node.host.start_time = self.spec.engine_start
        node.engine.registry = self.image_registry
        node.engine.dependencies = self.dependencies
        node.engine.memory.total = h.memory
        for image in h.images:
            node.engine.cache(image)
        if h.csi:
            node.engine.storage = self.storages.setdefault(h.csi[0].plugin, Storage(h.csi[0].plugin))
        node.external_cas = self.external_cas
        return node

    def _hand_over(self) -> None:
        """Form the cluster outside of time: its store, its Raft group, its sessions."""
        spare = self.spec.swarm.raft.spare
        managers = tuple(h.name for h in self.spec.hosts if h.role == "manager" and h.name not in spare)
        self.founder = managers[0]
        workers = tuple(h.name for h in self.spec.hosts if h.role != "manager")
        stream = rng.stream(self.seed, "form")
        out = RecordingOutbox(Address("", "form"))
        out.rng = stream
        store = MemoryStore()
        actions = [Action(CREATE, obj, 0) for obj in self._objects(out)] if not self.spec.only else []
        differences = of_raft(self.spec.differences)
        keys = {name: self.nodes[name].keys() for name in managers}
        group = form({name: self.hosts[name] for name in managers}, store, actions, self.spec.swarm, keys, differences)
        leader = managers[0] if self.spec.swarm.raft.elected else ""
        if leader and not self.spec.only:  # it has led for a long time, so its next quorum check can be due at any tick
            raw = group[leader]
            raw.election_elapsed = rng.stream(self.seed, "quorum check").randrange(raw.config.election_tick)
        recorder = RecordingOutbox(Address("", "form"))
        recorder.emit = lambda event: self.trace.record(event, 0, recorder.cause)  # type: ignore[method-assign]
        recorder.emit(
            SwarmReady(
                leader,
                managers,
                workers,
                self.spec.swarm.heartbeat_period,
                self._election_seconds,
            )
        )
        if self.spec.only:
            self._hand_over_raft(managers, group)
            return
        self.chronicle.hand_over(recorder, store)
        swarm = store.cluster
        assert swarm is not None, "a store without a cluster object"
        ids = {name: new_id(stream) for name in self.names}
        # A manager's agent started before its manager, so it has its session with the manager through which it joined.
        sessions = {name: (ids[name], leader if name in managers else stream.choice(managers)) for name in self.names}
        on_ingress = tuple(name for name in self.names if store.nodes[name].attachments)
        for name, node in self.nodes.items():
            formed = Formed(store.nodes[name], sessions, leader, group.get(name), on_ingress, swarm.network_keys)
            role = NodeRole.MANAGER if name in managers else NodeRole.WORKER
            raft_id = managers.index(name) + 1 if name in managers else 0
            certificate = store.nodes[name].certificate
            identity = Identity(name, role, managers, raft_id, root=certificate.issuer).certified(certificate)
            if role is NodeRole.MANAGER and swarm.unlock_key:
                node.host.disk.store("node", {"kek": Lock(swarm.unlock_key, swarm.version)})
            node.boot_formed(identity, formed)

    def _hand_over_raft(self, managers: tuple[str, ...], group: Mapping[str, RawNode]) -> None:
        members = tuple((i, Member(name, name)) for i, name in enumerate(managers, 1))
        for i, name in enumerate((*managers, *self.spec.swarm.raft.spare), 1):
            node = self.nodes[name]
            assert isinstance(node, RaftServer), f"{name} runs more than Raft"
            node.boot_with(Identity(name, NodeRole.MANAGER, managers, i), members, group.get(name))

    # -- the long way: node by node --
    @classmethod
    def joined(cls, spec: ClusterDescription, seed: int = 1) -> Self:
        """A cluster of which every node came by `docker swarm init` or `join`, one after the other, and is READY."""
        cluster = cls(spec, seed, formed=False)
        first = next(h.name for h in spec.hosts if h.role == "manager")
        cluster.nodes[first].init(0)
        cluster.await_ready(first)
        for h in spec.hosts:
            if h.name != first:
                cluster.join(h.name, h.role)
                cluster.await_ready(h.name)
        return cluster

    def add_host(self, name: str, like: HostSpec | None = None) -> None:
        """One more computer, switched on, in no swarm yet."""
        assert name not in self.hosts, f"there is a host {name} already"
        h = replace(like, name=name) if like is not None else HostSpec(name, "worker")
        self.spec = replace(self.spec, hosts=(*self.spec.hosts, h))
        self.names.append(name)
        self.hosts[name] = Host(self.env, self.trace, self.network, name, self.seed, self.spec.fsync)
        node = self.nodes[name] = self._make_node(len(self.names) - 1, h)
        self.engines[name] = node.engine

    def token_for(self, role: str) -> str:
        """The join token in force, as an operator has it written down: also while no manager is up."""
        swarm = self.chronicle.swarm
        assert swarm is not None, "no manager has written the cluster object yet"
        return swarm.join_token_manager if role == "manager" else swarm.join_token_worker

    def join(
        self,
        name: str,
        role: str = "worker",
        via: str | None = None,
        cause: int = 0,
        token: str = "",
        availability: Availability | None = None,
    ) -> None:
        """`docker swarm join` on a host that is in no swarm, with the token for that role unless another is given.

        Availability belongs to the node object and not to the host, so a host that joins again is active by default.
        """
        token = token or self.token_for(role)
        remote = via or self.leader() or self.first_manager()
        node = self.nodes[name]
        if availability is None:
            availability = Availability.ACTIVE if node.was_member else self._host(name).availability
        node.join(Join(token, remote, availability), cause)

    def take_out(self, name: str, cause: int = 0) -> Generator[simpy.Event, Any, None]:
        """The engine of `name` leaves the swarm: a SimPy generator, over when it has (daemon/cluster/swarm.go `Leave`).

        Its connections are reset, and that is all that others see of it. Agent and manager end in some milliseconds;
        then the engine kills every container that is left, without a grace period.
        """
        node = self.nodes[name]
        node.begin_leaving(cause)
        seq = self.trace.record(NodeLeft(name), self.env.now, cause)
        yield from self._hang_up(name, seq)
        node.end_leaving(seq)
        self.trace.record(DiskWiped(name, SWARM_STATE), self.env.now, seq)

    def await_engine(self, name: str) -> Generator[simpy.Event, Any, None]:
        """While one command ends its node, the next one waits (daemon/cluster `controlMutex`)."""
        yield from self.await_start(name)
        while name in self._endings and not self._endings[name].processed:
            yield self._endings[name]

    def await_start(self, name: str) -> Generator[simpy.Event, Any, None]:
        """An engine opens its socket before anything else, so a command waits while the engine starts."""
        if name and (starting := self.hosts[name].starting) is not None:
            yield starting

    def _hang_up(self, name: str, cause: int) -> Generator[simpy.Event, Any, None]:
        """Its node ends, and all that others see of it is that their connections are reset."""
        self.hosts[name].serves = False
        self.network.silence(name, cause)
        self.network.reset_connections(name, cause)
        self.network.disturb(name, cause)
        ending = self._endings[name] = simpy.Timeout(self.env, LEAVING)
        yield ending
        if not self.hosts[name].up:  # what it knows of the swarm is on its disk still
            raise ApiError("Unavailable", "error during connect: the engine went away")

    def force_new_cluster(self, name: str, cause: int = 0) -> Generator[simpy.Event, Any, None]:
        """The manager `name` goes on alone (`docker swarm init --force-new-cluster`)."""
        node = self.nodes[name]
        node.on_new_cluster = partial(self.follow_alone, name)
        node.begin_leaving(cause)
        yield from self._hang_up(name, cause)
        node.begin_anew(cause)

    def follow_alone(self, name: str, cause: int) -> int:
        """It has its key, and can write its log. Its old companions count no more, until they join anew."""
        former = tuple(other for other in self.managers if other != name)
        seq = self.trace.record(NewClusterForced(name, former), self.env.now, cause)
        for other in (*former, name):
            self.nodes[other].follow(other == name)
        self.chronicle.awaited = name
        return seq

    def await_ready(self, name: str, within: Micros = 60_000_000) -> None:
        """Let time pass until the node is READY, a manager also a member of the Raft group."""
        limit = self.env.now + within
        while not self._is_ready(name):
            if self.env.now >= limit:
                raise TimeoutError(f"{name} is not READY after {within / 1e6:g} s")
            self.run(self.env.now + POLL)

    def _is_ready(self, name: str) -> bool:
        leader = self.leader()
        if leader is None:
            return False
        node = self.store(leader).nodes.get(name)
        if node is None or node.status.state is not NodeState.READY or not node.attachments:
            return False
        raft = self.nodes[leader].raft
        assert raft is not None, f"{leader} leads without a Raft member"
        return node.role is NodeRole.WORKER or name in raft.members()

    def _host(self, name: str) -> HostSpec:
        return next(h for h in self.spec.hosts if h.name == name)

    def _objects(self, out: RecordingOutbox) -> list[Any]:
        """What `swarm init` and the joins have left in the store."""
        pool = AddressPool(IpamConfig(free_subnet(self.spec.swarm)))
        subnet, gateway = str(pool.subnet), pool.gateway.partition("/")[0]
        ingress = Network(new_id(out.rng), NetworkSpec("ingress", ingress=True), subnet, gateway, vni=4096)
        first = next(h.name for h in self.spec.hosts if h.role == "manager")
        cluster = new_cluster(self.spec.swarm, out, first)
        objects: list[Any] = [first_keys(cluster, out), ingress]
        objects += [Network(new_id(out.rng), predefined_spec(n), predefined=True) for n in ("bridge", "host")]
        certificate = Certificate(
            serial=1,
            issuer=cluster.root.signer.name,
            not_before=-BACKDATE,
            not_after=self.spec.swarm.node_cert_expiry,
            organisation=cluster.id,
        )
        for i, h in enumerate(self.spec.hosts):
            attachments = _attachments(ingress.id, pool)
            objects.append(_node(h, i, attachments, certificate))
        return [obj.evolve(version=FORMED_AT) for obj in objects]

    # -- the world's truth --
    def leader(self) -> str | None:
        """The manager that is up and leads in the highest term; None while there is none."""
        best: tuple[int, str] | None = None
        for name in self.managers:
            raft = self.nodes[name].raft
            if self.hosts[name].up and raft is not None and raft.is_raft_leader and (not best or raft.term > best[0]):
                best = (raft.term, name)
        return best[1] if best else None

    def containers(self, service: str | None = None) -> list[Container]:
        """All containers that really run (of a service), oldest first."""
        found = [c for e in self.engines.values() for c in e.running() if service in (None, c.service)]
        return sorted(found, key=lambda c: (c.started_at or 0, c.task))

    def store(self, manager: str | None = None) -> MemoryStore:
        """The store of `manager`; by default the leader's, else that of the manager that is furthest, if any is up."""
        name = manager or self.leader()
        if name is not None:
            store = self.nodes[name].store
            assert store is not None, f"{name} is no manager"
            return store
        stores = [s for n in self.managers if (s := self.nodes[n].store) is not None]
        return max(stores, key=lambda s: s.index, default=MemoryStore())

    # -- operators --
    def first_manager(self) -> str:
        """The manager that a client asks by default: the first in order whose engine is up and has a node.

        Failing that, it is the first whose engine is starting. Before there is a swarm, it is the first host.
        """
        among = self.managers if self.founder else self.names
        serving = next((name for name in among if self.hosts[name].up and self.hosts[name].serves), "")
        return serving or next((name for name in among if self.hosts[name].starting is not None), "")

    def refusal(self, name: str) -> str:
        """Why its engine does not pass a command on to the managers; "" where it does."""
        node, drivers = self.nodes[name], self.hosts[name].drivers
        if node.error is not None and node.error.text in (LOCKED, EXPIRED):
            return node.error.text
        if "controlapi" in drivers:
            return ""
        if node.runs_manager:
            return PREPARING
        return A_WORKER if "agent" in drivers else NO_SWARM

    def ask(
        self,
        via: str | None,
        request: Any,
        timeout: Micros = CLIENT_TIMEOUT,
        cause: int = 0,
        machine: str = "control",
    ) -> Generator[simpy.Event, Any, Any]:
        """Send a request to the control API of manager `via` (default: the first that is up) and wait.

        A SimPy generator: `answer = yield from cluster.ask("m2", CreateService(spec))`. Raises `ApiError`. `machine` is
        who is asked there, if not the control API.
        """
        via = via or self.first_manager()
        yield from self.await_start(via)
        if not via or not self.hosts[via].up:
            raise ClientError(NO_DAEMON)
        refusal = self.refusal(via) if machine == "control" else ""
        if refusal:
            raise EngineError(refusal)
        host = self.hosts[via]
        client = host.drivers.get("client") or host.spawn("client", Machine(), {}, cause)
        client.out.cause = cause
        client.out.now = self.env.now
        event = client.request(Request(Address(via, machine), request, timeout))
        gone = simpy.Timeout(self.env, timeout + 1)
        yield event | gone
        if not event.triggered:
            raise ClientError("error during connect: the engine went away")
        if type(event.value) is Failure:
            raise event.value.error
        return event.value

    def run(self, until: Micros) -> None:
        """Simulate up to that moment."""
        self.env.run(until=until)


def _description(h: HostSpec) -> NodeDescription:
    resources = Resources(round(h.cpus * 1e9), h.memory, h.generic)
    csi = tuple(about.evolve(node_id=about.node_id or h.name) for about in h.csi)
    plugins = (*BUILT_IN, *h.plugins)
    return NodeDescription(h.name, h.platform, resources, h.engine_labels, plugins=plugins, csi=csi)


def _address(index: int) -> str:
    """A host's address; up to 20,000 hosts."""
    return f"192.168.{index // 250}.{index % 250 + 1}"


def _attachments(ingress: str, pool: AddressPool) -> tuple[NetworkAttachment, ...]:
    """A node's address on the ingress network. Those that come when it is full have none, as in Docker."""
    try:
        return (NetworkAttachment(ingress, (pool.take_any(None),)),)
    except AllocationError:
        return ()


def _node(h: HostSpec, index: int, attachments: tuple[NetworkAttachment, ...], certificate: Certificate) -> Node:
    role = NodeRole.MANAGER if h.role == "manager" else NodeRole.WORKER
    return Node(
        h.name,
        NodeSpec(dict(h.labels), role, availability=h.availability),
        role,
        NodeStatus(NodeState.READY, "", _address(index)),
        _description(h).evolve(tls_issuer=certificate.issuer),
        certificate.evolve(role=role),
        attachments,
    )


__all__ = ["Cluster", "ClusterDescription", "Driver", "HostSpec", "describe"]
