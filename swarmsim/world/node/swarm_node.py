"""Creates, starts and stops the machines of one swarm node, and connects them to the simulated host.

A machine is a part of Docker written as a state machine without I/O (`swarmsim.machine`). `Supervisor` decides which of
them should run. A `cause` parameter is the sequence number of the trace event that led to the call.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from typing import Any

from swarmsim.api.ids import new_id
from swarmsim.api.messages import LeaveSwarm, UnlockKey
from swarmsim.api.objects import EncryptionKey, NodeDescription, Task
from swarmsim.api.specs import ClusterSpec
from swarmsim.api.states import NodeRole
from swarmsim.errors import LOCKED, ApiError, EngineError
from swarmsim.machine import Address, Batch, DiskFull, Machine, Micros, Outbox, Update
from swarmsim.swarm.ablation import Difference, raft_differences, without
from swarmsim.swarm.agent.agent import Agent, PreformedSession
from swarmsim.swarm.agent.session import FirstSessionTracker, Remotes
from swarmsim.swarm.ca import Authority
from swarmsim.swarm.ca.renewal import BACKDATE
from swarmsim.swarm.ca.root import first_root
from swarmsim.swarm.gossip import Gossip, JoinCluster, OwnEndpoints, SharedGossipState
from swarmsim.swarm.manager.allocator import Allocator
from swarmsim.swarm.manager.component import WATCHES
from swarmsim.swarm.manager.controlapi import ControlApi
from swarmsim.swarm.manager.csi import CsiManager
from swarmsim.swarm.manager.dispatcher import Dispatcher
from swarmsim.swarm.manager.key_manager import KeyManager
from swarmsim.swarm.manager.manager import Manager
from swarmsim.swarm.manager.membership import Member
from swarmsim.swarm.manager.orchestrator import ORCHESTRATORS
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from swarmsim.swarm.manager.proxy import NoRaftNode, Proxy
from swarmsim.swarm.manager.raft_clock import ClockedRaftNode
from swarmsim.swarm.manager.raft_node import RaftNode
from swarmsim.swarm.manager.raft_node.force_new_cluster import remove_other_members
from swarmsim.swarm.manager.raft_node.storage import Keys, LogRefused, RaftStorage
from swarmsim.swarm.manager.role_manager import RoleManager
from swarmsim.swarm.manager.scheduler import Scheduler
from swarmsim.swarm.manager.secret_drivers import AllDrivers
from swarmsim.swarm.manager.watchapi import WatchApi
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.swarm.store import MemoryStore
from swarmsim.swarm.store.memory_store import CommitObserver
from swarmsim.swarm.store.recorder import StoreRecorder
from swarmsim.trace.events import ManagerStopped
from swarmsim.trace.recorder import NullTrace, Trace
from ..sim.driver import make_performer
from ..sim.engine import Engine
from ..sim.external_ca import ExternalCas
from ..sim.host import Host
from .identity import Identity, JoinOptions, KeyEncryptionKey, PreformedNode
from .keyrings import Keyrings, gossip_keyring
from .noderunner import DelayedNodeRestart, NodeRunner
from .raft_restarter import RaftRestarter
from .supervisor import Supervisor

#: The machines whose data is in /var/lib/docker/swarm.
SWARM_STATE = ("raft", "node", "agent")
#: The syntax of an unlock key: base64 without padding (SwarmKit manager/encryption).
UNLOCK_KEY = re.compile(r"SWMKEY-1-[A-Za-z0-9+/]*")
FOREVER: Micros = 1 << 62
COMMON_MACHINES = ("node", "noderunner", "agent", "gossip", "client")
MANAGER_MACHINES = ("manager", "controlapi", "watchapi", "raft")


class SwarmNode:
    """The Docker software on one host. `peers` lists all hosts for gossip, and is empty if gossip is skipped."""

    def __init__(
        self,
        host: Host,
        description: NodeDescription,
        addr: str,
        spec: ClusterSpec,
        peers: tuple[str, ...],
        recorder: StoreRecorder,
        exact_probes: bool,
        differences: tuple[Difference, ...] = (),
        common: SharedGossipState | None = None,
        keyrings: Keyrings | None = None,
    ) -> None:
        self.host = host
        self.description = description
        self.addr = self.own_addr = addr  # `addr` is the advertised address
        self.port = 2377
        self.swarm_number = 1  # how many swarms the cluster has had
        self.spec = spec
        self.peers = peers
        self.recorder = recorder
        self.exact_probes = exact_probes
        self.common = common or SharedGossipState()  # shared by the gossip of all nodes
        self.keyrings = keyrings or Keyrings(host.network)  # shared by all nodes
        self.engine = Engine(host)
        self.engine.cpus = -(-description.resources.nano_cpus // 10**9)
        self.engine.os = description.platform.os
        self.engine.is_followed = lambda task: self.swarm_number == 1 or recorder.last_recorded(Task, task) is not None
        self.external_cas = ExternalCas()
        self._identity: Identity | None = None
        self.was_member = False  # whether the host has ever been in a swarm
        self.error: ApiError | None = None  # why the node stopped; `docker info` shows it under `Swarm: error`
        self.remotes = Remotes(())  # the known managers, used by the agent, certificate renewal and Raft joins
        self.raft: RaftNode | None = None
        self.manager: Manager | None = None
        self.store: MemoryStore | None = None
        self.differences = differences  # from SwarmKit: disabled rules and the user's components
        self.custom_orchestrators = {
            cls.__name__: cls for cls in differences if not isinstance(cls, str) and issubclass(cls, Orchestrator)
        }
        self.unlocked_with = ""  # the unlock key in memory; lost when the engine restarts
        self.force_new_cluster = False  # set by `docker swarm init --force-new-cluster` until the manager starts
        self.on_new_cluster: Callable[[int], int] = lambda cause: cause  # called when forcing a new cluster succeeds
        self.on_commit: CommitObserver | None = None  # for `docker events`
        self._preformed: PreformedNode | None = None
        self._join: JoinOptions | None = None
        self._log_key_count = 0
        self._socket_until: Micros = 0  # until this time, the agent uses the socket of a manager that is shutting down
        self._awaits_keys = False  # gossip has not tried to join yet, because it has no keys
        self._runner = NodeRunner()
        host.boot = self.boot
        host.on_crash.append(lambda kind, cause: self.keyrings.forget(host.name))
        host.listener = self._trace_for
        for name in ("raft", "agent", "dispatcher", *(("gossip",) if peers else ())):
            host.network.sleepers[Address(host.name, name)] = None

    def _trace_for(self, machine: str) -> Trace | NullTrace:
        """Return where a machine's events go. Manager events of an abandoned swarm are discarded."""
        abandoned = self.host.name in self.recorder.former_managers and machine not in COMMON_MACHINES
        return NullTrace() if abandoned else self.host.trace

    def set_traced(self, traced: bool) -> None:
        """Set whether this node's manager is traced. It is not once another manager forces a new cluster."""
        if traced:
            self.recorder.former_managers.pop(self.host.name, None)
        else:
            self.recorder.former_managers[self.host.name] = None
        for name, driver in self.host.drivers.items():
            driver.out.trace = self._trace_for(name)

    def joined_through(self, manager: str) -> None:
        """Record that this node joined the swarm of `manager`, and is traced only if that manager is."""
        self.set_traced(manager not in self.recorder.former_managers)

    @property
    def identity(self) -> Identity | None:
        """The identity stored on the node's disk. Other nodes see only the part that is in the certificate."""
        return self._identity

    @identity.setter
    def identity(self, identity: Identity | None) -> None:
        self._identity = identity
        self.was_member = self.was_member or identity is not None
        self.host.credentials = identity.credentials if identity is not None else None

    @property
    def wall_clock(self) -> Micros:
        """The time of day according to this host's clock."""
        return self.host.wall_clock

    def dial_peers(self, cause: int) -> None:
        """Connect this node's manager to the other managers."""
        if self.host.network.guard is not None:
            self.host.network.guard.connect(self.host.name, cause)

    @property
    def is_manager(self) -> bool:
        """True if the node is a member of the Raft group, according to its disk."""
        return self.identity is not None and self.identity.role is NodeRole.MANAGER and self.identity.raft_id != 0

    @property
    def in_swarm(self) -> bool:
        """True if the engine considers itself part of a swarm, even if it is still joining or has stopped."""
        return self.identity is not None or self._join is not None

    @property
    def is_joining(self) -> bool:
        """True if a `docker swarm join` is unfinished, so that the engine resumes it after a restart."""
        return self._join is not None

    @property
    def has_joined(self) -> bool:
        """True if the agent is registered and, on a manager, the control API is running."""
        agent = self.host.drivers.get("agent")
        if self.identity is None or agent is None or not isinstance(agent.machine, Agent) or not agent.machine.manager:
            return False
        return self.identity.role is NodeRole.WORKER or "controlapi" in self.host.drivers

    @property
    def runs_raft(self) -> bool:
        """True if the manager's Raft member is running."""
        return "raft" in self.host.drivers

    @property
    def has_log(self) -> bool:
        """True if the disk has a write-ahead log (etcd wal `Exist`)."""
        return bool(self.host.disk.peek("raft"))

    @property
    def lock(self) -> KeyEncryptionKey:
        kek: KeyEncryptionKey = self.host.disk.peek("node").get("kek", KeyEncryptionKey())
        return kek

    @property
    def is_locked(self) -> bool:
        """True if the manager is waiting for the unlock key."""
        return self.error is not None and self.error.text == LOCKED

    @property
    def has_given_up(self) -> bool:
        """True if the node stopped with an error and the engine will not restart it."""
        return self.error is not None and not self.host.drivers.keys() & {"node", "noderunner"}

    def unlock(self, key: str, cause: int) -> None:
        """Run `docker swarm unlock` (daemon/cluster/swarm.go `UnlockSwarm`). Raise `EngineError` if it fails."""
        if not self.is_locked:
            raise EngineError("swarm is not locked", "FailedPrecondition")
        if not UNLOCK_KEY.fullmatch(key):
            raise EngineError("invalid key string", "InvalidArgument")
        if key != UnlockKey(self.lock.key, 0).human_readable:
            raise EngineError("swarm could not be unlocked: invalid key provided", "Unauthenticated")
        self.unlocked_with, self.error = self.lock.key, None
        self._restart_node(cause)

    def new_log_key(self) -> str:
        self._log_key_count += 1
        return f"{self.host.name}/dek-{self._log_key_count}"

    def keys(self) -> Keys:
        """Return the keys that encrypt the Raft log, creating one if needed (manager/deks.go `NewRaftDEKManager`)."""
        keys: Keys | None = self.host.disk.peek("node").get("raft-dek")
        if keys is None:
            keys = Keys(self.new_log_key())
            self.host.disk.store("node", {"raft-dek": keys})
        return keys

    # -- leaving --
    @property
    def runs_manager(self) -> bool:
        """True if a manager is listening, even if it has not joined the Raft group yet."""
        return self.host.proxy is not None

    def restart_as_new_cluster(self, cause: int) -> None:
        """Run `docker swarm init --force-new-cluster`: stop the node and restart it as the only manager."""
        for name in ("node", "noderunner", "agent"):
            self.host.halt(name, cause)
        self.engine.clear(cause)
        self.host.disk.wipe("agent")
        self.error = None
        self.force_new_cluster = True
        self._restart_node(cause)

    def begin_leaving(self, cause: int) -> None:
        """Stop the manager without notifying its peers, and make the agent drop its tasks without waiting."""
        supervisor = self.host.drivers.get("node")
        if supervisor is not None:
            supervisor.out.now, supervisor.out.cause = self.host.env.now, cause
            self.halt_manager(supervisor.out)
        self.host.halt("node", cause)
        self.host.halt("noderunner", cause)
        self.host.wake("agent", LeaveSwarm(), cause)

    def end_leaving(self, cause: int) -> None:
        """Kill the remaining containers and clear the state directory. The engine keeps running, outside any swarm."""
        for name in ("node", "noderunner", "agent", "gossip"):
            self.host.halt(name, cause)
        self.keyrings.forget(self.host.name)
        self.engine.clear(cause)
        for machine in SWARM_STATE:
            self.host.disk.wipe(machine)
        self.identity = self._join = self.error = None
        self.recorder.former_managers.pop(self.host.name, None)

    def mark_ready(self) -> None:
        """Record that the node is ready, so that a restarted engine does not resume `docker swarm join`.

        This also clears the error of an earlier attempt (noderunner.go `handleReadyEvent`).
        """
        self._join = self.error = None

    def forget_join(self) -> None:
        """Forget an unfinished join after the disk was wiped, so that the node does not rejoin automatically."""
        self._join = None

    # -- starting --
    def boot(self, cause: int) -> None:
        """Start the engine and its node from the state on disk."""
        self._runner = NodeRunner()
        self.error = None
        self.unlocked_with = self.lock.key if self._preformed else ""
        self.force_new_cluster = False
        self._start_node(cause)

    def _start_node(self, cause: int) -> None:
        self.host.proxy = self.raft = self.manager = self.store = None
        self._socket_until = 0
        has_identity = self.host.disk.peek("node").get("identity") is not None
        self.host.serves = has_identity or self._join is not None
        self.host.spawn("node", Supervisor(self, self._join), None, cause)

    def _restart_node(self, cause: int) -> None:
        self._start_node(cause)
        self.host.network.wake_sleepers(self.host.name, cause)

    def stop_with_error(self, error: ApiError, ready: bool, out: Outbox) -> None:
        """Stop the manager and the agent, and schedule a restart if one is due. Containers keep running.

        `ready` is whether the node was ready before it failed.
        """
        host = self.host
        self.error = error
        self.halt_manager(out)
        out.halt("agent")
        host.serves = False
        host.network.record_silence(host.name, out.cause)
        host.network.wake_sleepers(host.name, out.cause)
        delay = self._runner.on_node_exit(ready)
        if delay is not None:
            out.spawn("noderunner", DelayedNodeRestart(delay, self._restart_node), {})
        out.halt("node")

    def boot_preformed(self, identity: Identity, formed: PreformedNode) -> None:
        """Start as part of a pre-formed cluster, which is ready without simulating `init` and `join`."""
        self._preformed = formed
        self._store_identity(identity)
        self.boot(0)
        if formed.leader == self.host.name:
            assert self.manager is not None
            self.manager.start_components(self.host.drivers["manager"].out)
        self._preformed = None

    @property
    def new_id(self) -> str:
        """The node ID to request. It is different in each swarm, so that old and new nodes are not confused."""
        return self.host.name if self.swarm_number == 1 else f"{self.host.name}~s{self.swarm_number}"

    def init(self, cause: int) -> None:
        """Run `docker swarm init`: issue a certificate from a new root CA, and start a one-member Raft group."""
        issuer = first_root(self.new_id).signer.name
        managers = (self.host.name,)
        valid = (self.wall_clock - BACKDATE, self.wall_clock + self.spec.node_cert_expiry)
        organisation = new_id(self.host.stream("swarm init"))
        founder = Identity(self.new_id, NodeRole.MANAGER, managers, raft_id=1, first=True, organisation=organisation)
        self._store_identity(founder._replace(issuer=issuer, root=issuer, valid=valid))
        self.host.halt("node", cause)  # a supervisor runs if the engine was restarted outside a swarm
        self.boot(cause)

    def join(self, options: JoinOptions, cause: int) -> None:
        """Run `docker swarm join`."""
        self._join = options
        self.host.halt("node", cause)  # a supervisor runs if the engine was restarted outside a swarm
        self.boot(cause)

    def _store_identity(self, identity: Identity) -> None:
        self.identity = identity
        self.host.disk.store("node", {"identity": identity})

    # -- called by the supervisor --
    def start_gossip(self, identity: Identity, cause: int) -> None:
        if "gossip" in self.host.drivers:
            return  # gossip belongs to the engine, and has outlived the node
        self.set_gossip_keys(self._preformed.keys if self._preformed else (), cause)
        if not self.peers:
            self.host.spawn("gossip", OwnEndpoints(self.host.name, ()), None, cause)
            return
        self._awaits_keys = not self._preformed
        peers, managers = (self.peers, tuple(identity.managers)) if self._preformed else ((), ())
        gossip = Gossip(self.host.name, peers, exact=self.exact_probes, common=self.common, bootstrap=managers)
        self.host.spawn("gossip", gossip, None, cause)

    def set_gossip_keys(self, keys: tuple[EncryptionKey, ...], cause: int) -> None:
        """Set gossip's encryption keys. When the first keys arrive, gossip joins the managers known so far.

        Those managers may not have keys yet themselves (moby libnetwork/controller.go `clusterAgentInit`).
        """
        self.keyrings.set_keyring(self.host.name, gossip_keyring(keys), cause)
        if keys and self._awaits_keys:
            self._awaits_keys = False
            self.host.wake("gossip", JoinCluster(tuple(self.remotes.weights)), cause)

    def start_agent(self, identity: Identity, cause: int) -> None:
        formed = self._preformed
        agent = Agent(
            identity.node_id,
            self.host.name,
            self.description.evolve(tls_issuer=identity.issuer),
            identity.managers,
            lambda: "controlapi" in self.host.drivers or self.host.env.now < self._socket_until,
            PreformedSession(*formed.sessions[self.host.name], formed.node, formed.on_ingress, formed.keys)
            if formed
            else None,
            self.addr,
            self.spec.heartbeat_period,
            tracker=FirstSessionTracker(had_session=self._join is None),
            remotes=self.remotes,
            set_keys=self.set_gossip_keys,
            starts_remote=self.spec.raft.rules == "swarmkit",
        )
        self.host.spawn("agent", agent, None, cause)

    @property
    def registered(self) -> bool:
        """True if the agent has had a session."""
        agent = self.host.drivers.get("agent")
        return agent is not None and isinstance(agent.machine, Agent) and agent.machine.registered

    def listen(self, cause: int) -> None:
        """Open the manager's port, which happens before its Raft member exists."""
        self.host.proxy = "api"
        self.dial_peers(cause)
        if "api" not in self.host.drivers:
            self.host.spawn("api", Proxy(self.host.name, NoRaftNode()), {}, cause)

    def start_manager(self, identity: Identity, members: Iterable[tuple[int, Member]], cause: int) -> None:
        host, node_id = self.host, identity.node_id
        if identity.first:
            members = ((identity.raft_id, Member(node_id, host.name)),)
        storage = self._open_log()
        if self.force_new_cluster:
            self.force_new_cluster = False  # later restarts are normal ones
            cause = self.on_new_cluster(cause)
        store = self.store = MemoryStore()
        store.observer = self.on_commit
        raft = self.raft = self._create_raft_node(
            identity, members, store, storage, self._preformed.raft if self._preformed else None
        )
        manager_class = without(Manager, self.differences)
        manager = self.manager = manager_class(
            host.name,
            node_id,
            store,
            self.spec,
            self._create_component,
            identity.organisation,
            tuple(self.custom_orchestrators),
        )
        host.performers[Update] = make_performer(
            self._with_current_time(raft.proposer.update), lambda effect: effect.change
        )
        host.performers[Batch] = make_performer(
            self._with_current_time(raft.proposer.batch), lambda effect: effect.changes
        )
        host.spawn("raft", raft, {}, cause)
        self.listen(cause)
        proxy = self._proxy
        proxy.raft = raft
        if self._preformed:
            proxy.adopt_sessions(self._preformed.sessions, self._preformed.leader)
        group = raft.group
        host.spawn(
            "controlapi", ControlApi(host.name, store, group.node_ids, raft.can_remove, group.statuses), {}, cause
        )
        host.spawn("watchapi", WatchApi(store, lambda: store.index, raft.changes_between), {}, cause)
        host.spawn("manager", manager, {}, cause)

    def _open_log(self) -> RaftStorage:
        """Read the Raft log from disk and repair a torn final write. Raise `LogRefused` if it is unusable."""
        if not self.has_log and self.host.disk.full:
            raise LogRefused(f"failed to create WAL: {DiskFull()}")
        storage, repair = RaftStorage.open(self.host.disk.read("raft"), self.keys())
        if self.force_new_cluster and self.host.disk.full:
            raise LogRefused(f"failed to save entries to storage: {DiskFull()}")
        if self.force_new_cluster:
            assert self.identity is not None, "a manager without a certificate"
            repair |= remove_other_members(storage, self.identity.raft_id)
        if repair:
            self.host.disk.store("raft", repair)
        return storage

    def _with_current_time(self, submit: Callable[..., None]) -> Callable[..., None]:
        """Wrap `submit` so that it first updates the Raft member's clock, which is stale after an idle period."""
        raft = self.raft
        assert raft is not None, "a proposer without a Raft member"

        def submit_now(*args: Any) -> None:
            raft.now = self.host.env.now
            submit(*args)

        return submit_now

    def _create_raft_node(
        self,
        identity: Identity,
        members: Iterable[tuple[int, Member]],
        store: MemoryStore,
        storage: RaftStorage,
        formed: RawNode | None,
    ) -> RaftNode:
        raft_class = ClockedRaftNode if self.spec.raft.by_clock else RaftNode
        return raft_class(
            self.host.name,
            identity.raft_id,
            members,
            store,
            self.recorder,
            self.spec,
            storage,
            formed,
            identity.first,
            raft_differences(self.differences),
        )

    def remove_manager(self, out: Outbox, keep_listening: bool = False) -> None:
        """Stop the manager, and delete its Raft data and the keys that encrypt the data (`clearData`)."""
        self.halt_manager(out, keep_listening)
        self.host.disk.wipe("raft")
        self.host.disk.store("node", {"raft-dek": None, "kek": None})

    def halt_manager(self, out: Outbox, keep_listening: bool = False) -> None:
        """Stop the manager and close all connections to it, but keep its data (manager/manager.go `Stop`).

        Connected agents then register elsewhere, and pending calls fail. With `keep_listening`, the servers stay open
        until `close_connections` is called.
        """
        if not self.runs_manager:
            return
        if self.manager is not None:
            self.manager.stop(out)
        for name in MANAGER_MACHINES:
            out.halt(name)
        self.raft = self.manager = self.store = None
        if keep_listening:
            self._proxy.raft = NoRaftNode()
            self._socket_until = FOREVER
        else:
            self.close_connections(out)

    @property
    def _proxy(self) -> Proxy:
        proxy = self.host.drivers["api"].machine
        assert isinstance(proxy, Proxy), "the proxy is at `api`"
        return proxy

    def close_connections(self, out: Outbox, limit: Micros = 0) -> None:
        """Close the manager's servers. Requests that wait for a leader delay the shutdown by at most `limit`.

        Until the shutdown is over, the agent keeps trying the local socket, and backs off (node.go `runManager`).
        """
        waiting = list(self._proxy.waiting.values()) if limit else []
        self._socket_until = min(max((call.deadline for call in waiting), default=0), out.now + limit)
        out.halt("api")
        self.host.proxy = None
        if self.host.network.guard is not None:
            self.host.network.guard.forget(self.host.name)
        self.host.network.reset_connections(self.host.name, out.cause)
        for driver in list(self.host.drivers.values()):
            if all(call.src != driver.address for call in waiting):  # the others wait until their requests time out
                driver.on_connection_reset(self.host.name, out.cause)

    def _create_component(self, name: str) -> Machine | None:
        """Create the named leader-only machine for a new leadership. `NAME.2` is a second instance of `NAME`."""
        assert self.store is not None
        assert self.raft is not None
        node, store, raft = self.host.name, self.store, self.raft
        formed = self._preformed.sessions if self._preformed else None
        differences = self.differences
        kind, _, nth = name.partition(".")
        if nth or kind in self.custom_orchestrators:
            raft.watches[name] = WATCHES.get(kind, WATCHES["orchestrator"])
        factories: dict[str, Callable[[], Machine]] = {
            "dispatcher": lambda: without(Dispatcher, differences)(node, store, raft.members, formed, AllDrivers()),
            "ca": lambda: Authority(
                node, store, lambda external, root: self.external_cas.response_time(node), lambda: self.wall_clock
            ),
            "allocator": lambda: Allocator(node, store),
            "scheduler": lambda: without(Scheduler, differences)(node, store),
            "role_manager": lambda: RoleManager(node, store, raft.group.current_members, raft.can_remove),
            "key_manager": lambda: KeyManager(node, store),
            "csi": lambda: CsiManager(node, store),
        }
        if kind in factories:
            return factories[kind]()
        orchestrator = ORCHESTRATORS.get(kind) or self.custom_orchestrators.get(kind)
        return without(orchestrator, differences)(node, store) if orchestrator else None


class RaftOnlyNode(SwarmNode):
    """A node that runs only a Raft member, for experiments with Raft. It has no agent, gossip or manager.

    The member, its disk and its network are the same as in a swarm, but its store is empty.
    """

    #: The initial membership, used when the disk is empty.
    group: tuple[tuple[int, Member], ...] = ()

    def boot(self, cause: int) -> None:
        self._start_supervised(None, cause)

    def boot_with(self, identity: Identity, group: tuple[tuple[int, Member], ...], core: RawNode | None) -> None:
        """Start as a member of a pre-formed group or, if `core` is None, as a server outside the group."""
        self.group = group
        self._store_identity(identity)
        self._start_supervised(core, 0)

    def _start_supervised(self, core: RawNode | None, cause: int) -> None:
        self.host.spawn("node", RaftRestarter(lambda cause: self._start(None, cause)), {}, cause)
        self._start(core, cause)

    def _start(self, core: RawNode | None, cause: int) -> bool:
        assert self.identity is not None, "a Raft server that is a member of nothing"
        try:
            storage = self._open_log()
        except LogRefused as error:
            stopped = ManagerStopped(self.host.name, f"manager stopped: can't initialize raft node: {error}")
            self.host.trace.record(stopped, self.host.env.now, cause)
            return False
        self.store = MemoryStore()
        self.raft = self._create_raft_node(self.identity, self.group, self.store, storage, core)
        self.host.spawn("raft", self.raft, {}, cause)
        return True
