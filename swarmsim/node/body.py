"""The body around a node's software: which machines it has, how they are made, who performs their effects."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from typing import Any

from ..ablation import Difference, of_raft, without
from ..agent.agent import Agent, HandedOver
from ..agent.session import FirstSessionTracker, Remotes
from ..api.ids import new_id
from ..api.messages import LeaveSwarm, UnlockKey
from ..api.objects import EncryptionKey, NodeDescription, Task
from ..api.specs import ClusterSpec
from ..api.states import NodeRole
from ..ca import Authority
from ..ca.renewal import BACKDATE
from ..ca.root import first_root
from ..errors import LOCKED, ApiError, EngineError
from ..gossip import Common, Gossip, JoinCluster, OwnEndpoints
from ..machine import Address, Batch, DiskFull, Machine, Micros, Outbox, Update
from ..manager.allocator import Allocator
from ..manager.component import WATCHES
from ..manager.controlapi import ControlApi
from ..manager.csi import CsiManager
from ..manager.dispatcher import Dispatcher
from ..manager.drivers import AllDrivers
from ..manager.key_manager import KeyManager
from ..manager.manager import Manager
from ..manager.membership import Member
from ..manager.orchestrator import ORCHESTRATORS
from ..manager.orchestrator.beside import Orchestrator
from ..manager.proxy import NotYet, Proxy
from ..manager.raft_clock import ClockedRaftNode
from ..manager.raft_node import RaftNode
from ..manager.raft_node.alone import left_alone
from ..manager.raft_node.storage import Keys, LogRefused, Storage
from ..manager.role_manager import RoleManager
from ..manager.scheduler import Scheduler
from ..manager.watchapi import WatchApi
from ..raft.raft import RawNode
from ..sim.driver import performer
from ..sim.engine import Engine
from ..sim.external_ca import ExternalCas
from ..sim.host import Host
from ..store import MemoryStore
from ..store.chronicle import Chronicle
from ..store.memory_store import Observer
from ..trace.events import ManagerStopped
from ..trace.recorder import Trace, Unheard
from .identity import Formed, Identity, Join, Lock
from .keeper import Keeper
from .keyrings import Keyrings, ring_of
from .noderunner import NodeRunner, Restart
from .supervisor import Supervisor

#: Whose data is in /var/lib/docker/swarm.
SWARM_STATE = ("raft", "node", "agent")
#: What is a key at all, right or wrong: base64 without padding (SwarmKit manager/encryption).
UNLOCK_KEY = re.compile(r"SWMKEY-1-[A-Za-z0-9+/]*")
FOREVER: Micros = 1 << 62
OF_EVERY_NODE = ("node", "noderunner", "agent", "gossip", "client")
MANAGER_MACHINES = ("manager", "controlapi", "watchapi", "raft")


class SwarmNode:
    """The body of a node's software. `peers` are all hosts, for gossip; none where it is left out."""

    def __init__(
        self,
        host: Host,
        description: NodeDescription,
        addr: str,
        spec: ClusterSpec,
        peers: tuple[str, ...],
        chronicle: Chronicle,
        exact_probes: bool,
        differences: tuple[Difference, ...] = (),
        common: Common | None = None,
        keyrings: Keyrings | None = None,
    ) -> None:
        self.host = host
        self.description = description
        self.addr = self.own_addr = addr  # `addr` is the one that it advertises
        self.port = 2377
        self.swarm_number = 1  # how many swarms the cluster has had
        self.spec = spec
        self.peers = peers
        self.chronicle = chronicle
        self.exact_probes = exact_probes
        self.common = common or Common()  # of all nodes' gossip
        self.keyrings = keyrings or Keyrings(host.network)  # likewise
        self.engine = Engine(host)
        self.engine.cpus = -(-description.resources.nano_cpus // 10**9)
        self.engine.os = description.platform.os
        self.engine.follows = lambda task: self.swarm_number == 1 or chronicle.told(Task, task) is not None
        self.external_cas = ExternalCas()
        self._identity: Identity | None = None
        self.was_member = False  # of any swarm, at any time
        self.error: ApiError | None = None  # that the node ended with: what `docker info` says under `Swarm: error`
        self.remotes = Remotes(())  # the managers that it knows, for its agent, its certificate and its Raft member
        self.raft: RaftNode | None = None
        self.manager: Manager | None = None
        self.store: MemoryStore | None = None
        self.differences = differences  # from SwarmKit: rules that are off, components of the user's
        self.own = {
            one.__name__: one for one in differences if not isinstance(one, str) and issubclass(one, Orchestrator)
        }
        self.unlocked_with = ""  # since the engine started
        self.forced = False  # it begins a new cluster with what it has
        self.on_new_cluster: Callable[[int], int] = lambda cause: cause  # it can, and does
        self.on_commit: Observer | None = None  # for `docker events`
        self._formed: Formed | None = None
        self._join: Join | None = None
        self._keys_made = 0
        self._socket_until: Micros = 0  # its agent uses the local socket of a manager that is shutting down
        self._awaits_keys = False  # its gossip has not tried to join yet
        self._runner = NodeRunner()
        host.boot = self.boot
        host.on_crash.append(lambda how, cause: self.keyrings.forget(host.name))
        host.listener = self._listener
        for name in ("raft", "agent", "dispatcher", *(("gossip",) if peers else ())):
            host.network.sleepers[Address(host.name, name)] = None

    def _listener(self, machine: str) -> Trace | Unheard:
        """A manager of a swarm that was given up is not followed; its agent, its engine and its host are."""
        old = self.host.name in self.chronicle.former and machine not in OF_EVERY_NODE
        return Unheard() if old else self.host.trace

    def follow(self, followed: bool) -> None:
        """Is its manager one of the swarm that is told of? Not if another has begun a new cluster without it."""
        if followed:
            self.chronicle.former.pop(self.host.name, None)
        else:
            self.chronicle.former[self.host.name] = None
        for name, driver in self.host.drivers.items():
            driver.out.trace = self._listener(name)

    def let_in_by(self, manager: str) -> None:
        """It belongs to the swarm of that manager now, which may have been given up."""
        self.follow(manager not in self.chronicle.former)

    @property
    def identity(self) -> Identity | None:
        """What its disk says of it. Others see as much of it as its certificate holds."""
        return self._identity

    @identity.setter
    def identity(self, identity: Identity | None) -> None:
        self._identity = identity
        self.was_member = self.was_member or identity is not None
        self.host.credentials = identity.credentials if identity is not None else None

    @property
    def wall_clock(self) -> Micros:
        """What this host takes for the time of day."""
        return self.host.wall_clock

    def dial_peers(self, cause: int) -> None:
        """Its manager connects with the others."""
        if self.host.network.guard is not None:
            self.host.network.guard.connect(self.host.name, cause)

    @property
    def is_manager(self) -> bool:
        """Is it a member of the Raft group, as far as its disk knows?"""
        return self.identity is not None and self.identity.role is NodeRole.MANAGER and self.identity.raft_id != 0

    @property
    def in_swarm(self) -> bool:
        """Does its engine take itself for part of a swarm, though it may be joining still, or its node have ended?"""
        return self.identity is not None or self._join is not None

    @property
    def is_joining(self) -> bool:
        """Will its engine go on with `docker swarm join` if it starts again?"""
        return self._join is not None

    @property
    def is_in(self) -> bool:
        """Has it joined: its agent is registered, and a manager serves the control API?"""
        agent = self.host.drivers.get("agent")
        if self.identity is None or agent is None or not isinstance(agent.machine, Agent) or not agent.machine.manager:
            return False
        return self.identity.role is NodeRole.WORKER or "controlapi" in self.host.drivers

    @property
    def has_manager(self) -> bool:
        """Does its manager run?"""
        return "raft" in self.host.drivers

    @property
    def has_log(self) -> bool:
        """Is there a write-ahead log on its disk? (etcd wal `Exist`)"""
        return bool(self.host.disk.peek("raft"))

    @property
    def lock(self) -> Lock:
        found: Lock = self.host.disk.peek("node").get("kek", Lock())
        return found

    @property
    def is_locked(self) -> bool:
        """Does its manager wait for somebody who knows the unlock key?"""
        return self.error is not None and self.error.text == LOCKED

    @property
    def has_given_up(self) -> bool:
        """Has its node ended with an error, and will its engine not start it again?"""
        return self.error is not None and not self.host.drivers.keys() & {"node", "noderunner"}

    def unlock(self, key: str, cause: int) -> None:
        """`docker swarm unlock` with what was typed (daemon/cluster/swarm.go `UnlockSwarm`). Raises `EngineError`."""
        if not self.is_locked:
            raise EngineError("swarm is not locked", "FailedPrecondition")
        if not UNLOCK_KEY.fullmatch(key):
            raise EngineError("invalid key string", "InvalidArgument")
        if key != UnlockKey(self.lock.key, 0).shown:
            raise EngineError("swarm could not be unlocked: invalid key provided", "Unauthenticated")
        self.unlocked_with, self.error = self.lock.key, None
        self._start_again(cause)

    def new_log_key(self) -> str:
        self._keys_made += 1
        return f"{self.host.name}/dek-{self._keys_made}"

    def keys(self) -> Keys:
        """What its log is encrypted with; a node that has no key makes one (manager/deks.go `NewRaftDEKManager`)."""
        found: Keys | None = self.host.disk.peek("node").get("raft-dek")
        if found is None:
            found = Keys(self.new_log_key())
            self.host.disk.store("node", {"raft-dek": found})
        return found

    # -- leaving --
    @property
    def runs_manager(self) -> bool:
        """Is there a manager, be it one that has not got into its group yet?"""
        return self.host.proxy is not None

    def begin_anew(self, cause: int) -> None:
        """`docker swarm init --force-new-cluster`: the node has ended in good order, and starts as the only manager."""
        for name in ("node", "noderunner", "agent"):
            self.host.halt(name, cause)
        self.engine.clear(cause)
        self.host.disk.wipe("agent")
        self.error = None
        self.forced = True
        self._start_again(cause)

    def begin_leaving(self, cause: int) -> None:
        """The manager ends, and tells no one; the agent gives up all tasks, and waits for none of them to stop."""
        supervisor = self.host.drivers.get("node")
        if supervisor is not None:
            supervisor.out.now, supervisor.out.cause = self.host.env.now, cause
            self.halt_manager(supervisor.out)
        self.host.halt("node", cause)
        self.host.halt("noderunner", cause)
        self.host.wake("agent", LeaveSwarm(), cause)

    def end_leaving(self, cause: int) -> None:
        """The engine kills what containers are left and clears the state directory. It runs on, in no swarm."""
        for name in ("node", "noderunner", "agent", "gossip"):
            self.host.halt(name, cause)
        self.keyrings.forget(self.host.name)
        self.engine.clear(cause)
        for machine in SWARM_STATE:
            self.host.disk.wipe(machine)
        self.identity = self._join = self.error = None
        self.chronicle.former.pop(self.host.name, None)

    def joined(self) -> None:
        """The node is ready: an engine that starts again need not go on with `docker swarm join`.

        The error of an earlier attempt is cleared (noderunner.go `handleReadyEvent`).
        """
        self._join = self.error = None

    def forget(self) -> None:
        """Its disk was wiped: nothing is left that would bring it back into the swarm by itself."""
        self._join = None

    # -- starting --
    def boot(self, cause: int) -> None:
        """The engine starts, and with it the node, from what the disk holds."""
        self._runner = NodeRunner()
        self.error = None
        self.unlocked_with = self.lock.key if self._formed else ""
        self.forced = False
        self._start_node(cause)

    def _start_node(self, cause: int) -> None:
        self.host.proxy = self.raft = self.manager = self.store = None
        self._socket_until = 0
        known = self.host.disk.peek("node").get("identity") is not None
        self.host.serves = known or self._join is not None
        self.host.spawn("node", Supervisor(self, self._join), None, cause)

    def _start_again(self, cause: int) -> None:
        self._start_node(cause)
        self.host.network.disturb(self.host.name, cause)

    def ended(self, error: ApiError, ready: bool, out: Outbox) -> None:
        """The node has ended, manager and agent; containers run on, unwatched. Its engine may start it again.

        `ready`: was it ready before?
        """
        host = self.host
        self.error = error
        self.halt_manager(out)
        out.halt("agent")
        host.serves = False
        host.network.silence(host.name, out.cause)
        host.network.disturb(host.name, out.cause)
        delay = self._runner.ended(ready)
        if delay is not None:
            out.spawn("noderunner", Restart(delay, self._start_again), {})
        out.halt("node")

    def boot_formed(self, identity: Identity, formed: Formed) -> None:
        """Start as part of a cluster that is ready: nothing of how it came about is simulated."""
        self._formed = formed
        self._remember(identity)
        self.boot(0)
        if formed.leader == self.host.name:
            assert self.manager is not None
            self.manager.start_components(self.host.drivers["manager"].out)
        self._formed = None

    @property
    def new_id(self) -> str:
        """The node ID that it asks for. Nodes of a later swarm must not be taken for those of an earlier one."""
        return self.host.name if self.swarm_number == 1 else f"{self.host.name}~s{self.swarm_number}"

    def init(self, cause: int) -> None:
        """`docker swarm init`: a certificate of its own making, and a Raft group of one."""
        issuer = first_root(self.new_id).signer.name
        managers = (self.host.name,)
        valid = (self.wall_clock - BACKDATE, self.wall_clock + self.spec.node_cert_expiry)
        organisation = new_id(self.host.stream("swarm init"))
        first = Identity(self.new_id, NodeRole.MANAGER, managers, raft_id=1, first=True, organisation=organisation)
        self._remember(first._replace(issuer=issuer, root=issuer, valid=valid))
        self.host.halt("node", cause)  # the engine's, if it has restarted outside any swarm
        self.boot(cause)

    def join(self, order: Join, cause: int) -> None:
        """`docker swarm join`."""
        self._join = order
        self.host.halt("node", cause)  # the engine's, if it runs and is in no swarm
        self.boot(cause)

    def _remember(self, identity: Identity) -> None:
        self.identity = identity
        self.host.disk.store("node", {"identity": identity})

    # -- what the supervisor starts and stops --
    def start_gossip(self, identity: Identity, cause: int) -> None:
        if "gossip" in self.host.drivers:
            return  # it is the engine's, and has outlived the node
        self.take_keys(self._formed.keys if self._formed else (), cause)
        if not self.peers:
            self.host.spawn("gossip", OwnEndpoints(self.host.name, ()), None, cause)
            return
        self._awaits_keys = not self._formed
        peers, managers = (self.peers, tuple(identity.managers)) if self._formed else ((), ())
        gossip = Gossip(self.host.name, peers, exact=self.exact_probes, common=self.common, bootstrap=managers)
        self.host.spawn("gossip", gossip, None, cause)

    def take_keys(self, keys: tuple[EncryptionKey, ...], cause: int) -> None:
        """What gossip is encrypted with; it starts with the first keys, and joins the managers known by then.

        Those may have no keys yet themselves (moby libnetwork/controller.go `clusterAgentInit`).
        """
        self.keyrings.take(self.host.name, ring_of(keys), cause)
        if keys and self._awaits_keys:
            self._awaits_keys = False
            self.host.wake("gossip", JoinCluster(tuple(self.remotes.weights)), cause)

    def start_agent(self, identity: Identity, cause: int) -> None:
        formed = self._formed
        agent = Agent(
            identity.node_id,
            self.host.name,
            self.description.evolve(tls_issuer=identity.issuer),
            identity.managers,
            lambda: "controlapi" in self.host.drivers or self.host.env.now < self._socket_until,
            HandedOver(*formed.sessions[self.host.name], formed.node, formed.on_ingress, formed.keys)
            if formed
            else None,
            self.addr,
            self.spec.heartbeat_period,
            tracker=FirstSessionTracker(past=self._join is None),
            remotes=self.remotes,
            set_keys=self.take_keys,
            starts_remote=self.spec.raft.rules == "swarmkit",
        )
        self.host.spawn("agent", agent, None, cause)

    @property
    def registered(self) -> bool:
        """Has its agent had a session?"""
        agent = self.host.drivers.get("agent")
        return agent is not None and isinstance(agent.machine, Agent) and agent.machine.registered

    def listen(self, cause: int) -> None:
        """The port is open before there is a Raft member behind it."""
        self.host.proxy = "api"
        self.dial_peers(cause)
        if "api" not in self.host.drivers:
            self.host.spawn("api", Proxy(self.host.name, NotYet()), {}, cause)

    def start_manager(self, identity: Identity, members: Iterable[tuple[int, Member]], cause: int) -> None:
        host, node_id = self.host, identity.node_id
        if identity.first:
            members = ((identity.raft_id, Member(node_id, host.name)),)
        storage = self._open_log()
        if self.forced:
            self.forced = False  # once
            cause = self.on_new_cluster(cause)
        store = self.store = MemoryStore()
        store.observer = self.on_commit
        raft = self.raft = self._member(identity, members, store, storage, self._formed.raft if self._formed else None)
        make = without(Manager, self.differences)
        manager = self.manager = make(
            host.name, node_id, store, self.spec, self._component, identity.organisation, tuple(self.own)
        )
        host.performers[Update] = performer(self._timely(raft.proposer.update), lambda effect: effect.change)
        host.performers[Batch] = performer(self._timely(raft.proposer.batch), lambda effect: effect.changes)
        host.spawn("raft", raft, {}, cause)
        self.listen(cause)
        proxy = self._proxy
        proxy.raft = raft
        if self._formed:
            proxy.take_over(self._formed.sessions, self._formed.leader)
        group = raft.group
        host.spawn(
            "controlapi", ControlApi(host.name, store, group.node_ids, raft.can_remove, group.statuses), {}, cause
        )
        host.spawn("watchapi", WatchApi(store, lambda: store.index, raft.changes_between), {}, cause)
        host.spawn("manager", manager, {}, cause)

    def _open_log(self) -> Storage:
        """Read the disk, mend a torn end; raises `LogRefused`."""
        if not self.has_log and self.host.disk.full:
            raise LogRefused(f"failed to create WAL: {DiskFull()}")
        storage, repair = Storage.open(self.host.disk.read("raft"), self.keys())
        if self.forced and self.host.disk.full:
            raise LogRefused(f"failed to save entries to storage: {DiskFull()}")
        if self.forced:
            assert self.identity is not None, "a manager without a certificate"
            repair |= left_alone(storage, self.identity.raft_id)
        if repair:
            self.host.disk.store("raft", repair)
        return storage

    def _timely(self, submit: Callable[..., None]) -> Callable[..., None]:
        """Whoever writes wakes no clock of the Raft member, which may have slept through all that was quiet."""
        raft = self.raft
        assert raft is not None, "a proposer without a Raft member"

        def at_this_moment(*args: Any) -> None:
            raft.now = self.host.env.now
            submit(*args)

        return at_this_moment

    def _member(
        self,
        identity: Identity,
        members: Iterable[tuple[int, Member]],
        store: MemoryStore,
        storage: Storage,
        formed: RawNode | None,
    ) -> RaftNode:
        """This node's member of the Raft group."""
        make = ClockedRaftNode if self.spec.raft.by_clock else RaftNode
        return make(
            self.host.name,
            identity.raft_id,
            members,
            store,
            self.chronicle,
            self.spec,
            storage,
            formed,
            identity.first,
            of_raft(self.differences),
        )

    def stop_manager(self, out: Outbox, listens: bool = False) -> None:
        """All of it ends, and its Raft data is wiped, with the key that it was encrypted with (`clearData`)."""
        self.halt_manager(out, listens)
        self.host.disk.wipe("raft")
        self.host.disk.store("node", {"raft-dek": None, "kek": None})

    def halt_manager(self, out: Outbox, listens: bool = False) -> None:
        """All of it ends, and with its servers every connection to them; what its disk holds stays.

        manager/manager.go `Stop`. So agents that were connected here register elsewhere, and who waits for an answer
        hears that none will come. If it `listens`, its servers stay open until `close_connections`.
        """
        if not self.runs_manager:
            return
        if self.manager is not None:
            self.manager.stop(out)
        for name in MANAGER_MACHINES:
            out.halt(name)
        self.raft = self.manager = self.store = None
        if listens:
            self._proxy.raft = NotYet()
            self._socket_until = FOREVER
        else:
            self.close_connections(out)

    @property
    def _proxy(self) -> Proxy:
        proxy = self.host.drivers["api"].machine
        assert isinstance(proxy, Proxy), "the proxy is at `api`"
        return proxy

    def close_connections(self, out: Outbox, limit: Micros = 0) -> None:
        """Close the manager's servers. Requests that wait for a leader prolong its shutdown, by `limit` at most.

        Until that is over the agent keeps trying the local socket, and backs off (node.go `runManager`).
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
                driver.lost(self.host.name, out.cause)

    def _component(self, name: str) -> Machine | None:
        """The leader-only machine of that name, made anew for each leadership; `NAME.2` is a second one beside it."""
        assert self.store is not None
        assert self.raft is not None
        node, store, raft = self.host.name, self.store, self.raft
        formed = self._formed.sessions if self._formed else None
        differences = self.differences
        kind, _, nth = name.partition(".")
        if nth or kind in self.own:
            raft.watches[name] = WATCHES.get(kind, WATCHES["orchestrator"])
        makers: dict[str, Callable[[], Machine]] = {
            "dispatcher": lambda: without(Dispatcher, differences)(node, store, raft.members, formed, AllDrivers()),
            "ca": lambda: Authority(
                node, store, lambda external, root: self.external_cas.takes(node), lambda: self.wall_clock
            ),
            "allocator": lambda: Allocator(node, store),
            "scheduler": lambda: without(Scheduler, differences)(node, store),
            "role_manager": lambda: RoleManager(node, store, raft.group.in_force, raft.can_remove),
            "key_manager": lambda: KeyManager(node, store),
            "csi": lambda: CsiManager(node, store),
        }
        if kind in makers:
            return makers[kind]()
        make = ORCHESTRATORS.get(kind) or self.own.get(kind)
        return without(make, differences)(node, store) if make else None


class RaftServer(SwarmNode):
    """The body of a node that runs its Raft member and nothing else: no agent, no gossip, no manager.

    For experiments with Raft itself. The member is the swarm's, with its driver, disk and network; its store is empty.
    `group` is what a server is told of whose disk is empty.
    """

    group: tuple[tuple[int, Member], ...] = ()

    def boot(self, cause: int) -> None:
        self._begin(None, cause)

    def boot_with(self, identity: Identity, group: tuple[tuple[int, Member], ...], core: RawNode | None) -> None:
        """Start as part of a group that is ready, or (without a core) beside it."""
        self.group = group
        self._remember(identity)
        self._begin(core, 0)

    def _begin(self, core: RawNode | None, cause: int) -> None:
        self.host.spawn("node", Keeper(lambda cause: self._start(None, cause)), {}, cause)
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
        self.raft = self._member(self.identity, self.group, self.store, storage, core)
        self.host.spawn("raft", self.raft, {}, cause)
        return True


__all__ = ["SWARM_STATE", "RaftServer", "SwarmNode"]
