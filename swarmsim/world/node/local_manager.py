"""Starts and stops the machines of a node's manager: the Raft member, the proxy, the APIs and `Manager`.

A `cause` parameter is the sequence number of the trace event that led to the call.
"""

from collections.abc import Callable, Iterable
from typing import Any

from swarmsim.api.specs import ClusterSpec
from swarmsim.machine import Batch, Machine, Micros, Outbox, Update
from swarmsim.swarm.ablation import raft_differences, without
from swarmsim.swarm.manager.controlapi import ControlApi
from swarmsim.swarm.manager.manager import Manager
from swarmsim.swarm.manager.membership import Member
from swarmsim.swarm.manager.proxy import NoRaftNode, Proxy
from swarmsim.swarm.manager.raft_clock import ClockedRaftNode
from swarmsim.swarm.manager.raft_node import RaftNode
from swarmsim.swarm.manager.raft_node.storage import RaftStorage
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.swarm.store import MemoryStore
from swarmsim.swarm.store.memory_store import CommitObserver
from ..sim.driver import make_performer
from ..sim.host import Host
from .context import ClusterContext
from .identity import Identity, PreformedNode
from .leader_components import create_component, custom_orchestrators
from .manager_storage import ManagerStorage

FOREVER: Micros = 1 << 62
Members = Iterable[tuple[int, Member]]  # each member with its Raft ID


class LocalManager:
    """The manager of one node. The object also exists on a worker, where nothing in it runs."""

    def __init__(self, host: Host, context: ClusterContext) -> None:
        self.host = host
        self.context = context
        self.storage = ManagerStorage(host)
        # These three are None while the manager is not running.
        self.raft: RaftNode | None = None
        self.store: MemoryStore | None = None
        self.machine: Manager | None = None
        self.preformed: PreformedNode | None = None  # set only while a pre-formed cluster boots
        self.force_new_cluster = False  # set by `docker swarm init --force-new-cluster` until the manager starts
        # Called with the cause when forcing a new cluster succeeds. Returns the cause for the following events.
        self.on_new_cluster: Callable[[int], int] = lambda cause: cause
        self.on_commit: CommitObserver | None = None  # for `docker events`
        self._socket_until: Micros = 0  # the socket of a manager that is shutting down exists until this time

    def has_socket(self) -> bool:
        """Return whether the manager's local socket exists, so that the node's agent can try it."""
        return "controlapi" in self.host.drivers or self.host.env.now < self._socket_until

    @property
    def _proxy(self) -> Proxy:
        proxy = self.host.drivers["api"].machine
        assert isinstance(proxy, Proxy), "the proxy is at `api`"
        return proxy

    # -- starting --
    def reset(self) -> None:
        """Forget the manager that ran before the node restarted."""
        self.host.proxy = self.raft = self.machine = self.store = None
        self._socket_until = 0

    def listen(self, cause: int) -> None:
        """Open the manager's port and connect to the other managers. This can precede the Raft member's start."""
        self.host.proxy = "api"
        if self.host.network.guard is not None:
            self.host.network.guard.connect(self.host.name, cause)
        if "api" not in self.host.drivers:
            self.host.spawn("api", Proxy(self.host.name, NoRaftNode()), {}, cause)

    def start_withheld_orchestrators(self) -> None:
        """If this manager leads, start those of the user's orchestrators that do not run."""
        if self.machine is None or "dispatcher" not in self.host.drivers:
            return
        for name in self.machine.extra_components:
            if name not in self.machine.running and (component := self.machine.factory(name)):
                self.machine.running[name] = None
                self.host.spawn(name, component, {}, 0)

    def start(self, identity: Identity, members: Members, spec: ClusterSpec, cause: int) -> None:
        """Start all machines of the manager. Raise `LogRefused` if its log is unusable."""
        host, formed, differences = self.host, self.preformed, self.context.differences
        if identity.first:
            members = ((identity.raft_id, Member(identity.node_id, host.name)),)
        log = self.storage.open_log(identity.raft_id, self.force_new_cluster)
        if self.force_new_cluster:
            self.force_new_cluster = False  # later restarts are normal ones
            cause = self.on_new_cluster(cause)
        store = self.store = MemoryStore()
        store.observer = self.on_commit
        raft = self.raft = self.create_raft(identity, members, spec, log, formed.raft if formed else None)

        def create(name: str) -> Machine | None:
            return create_component(name, host, store, raft, self.context, self.preformed)

        manager_class = without(Manager, differences)
        extras = tuple(custom_orchestrators(differences))  # the names of the user's additional components
        manager = manager_class(host.name, identity.node_id, spec, create, identity.organisation, extras)
        self.machine = manager
        host.performers[Update] = make_performer(
            self._with_clock(raft, raft.proposer.update), lambda effect: effect.change
        )
        host.performers[Batch] = make_performer(
            self._with_clock(raft, raft.proposer.batch), lambda effect: effect.changes
        )
        host.spawn("raft", raft, {}, cause)
        self.listen(cause)
        self._proxy.raft = raft
        if formed:
            self._proxy.adopt_sessions(formed.sessions, formed.leader)
        control_api = ControlApi(host.name, store, raft.group.node_ids, raft.can_remove, raft.group.statuses)
        host.spawn("controlapi", control_api, {}, cause)
        host.spawn("manager", manager, {}, cause)

    def create_raft(
        self, identity: Identity, members: Members, spec: ClusterSpec, log: RaftStorage, core: RawNode | None
    ) -> RaftNode:
        """Create the Raft member that writes to `self.store`. `core` is its state in a pre-formed cluster."""
        assert self.store is not None, "a Raft member without a store"
        raft_class = ClockedRaftNode if spec.raft.by_clock else RaftNode
        name, recorder, differences = self.host.name, self.context.recorder, raft_differences(self.context.differences)
        return raft_class(
            name, identity.raft_id, members, self.store, recorder, spec, log, core, identity.first, differences
        )

    def _with_clock(self, raft: RaftNode, submit: Callable[..., None]) -> Callable[..., None]:
        """Wrap `submit` so that it first updates the Raft member's clock, which is stale after an idle period."""

        def submit_now(*args: Any) -> None:
            raft.now = self.host.env.now
            submit(*args)

        return submit_now

    # -- stopping --
    def halt(self, out: Outbox, keep_listening: bool = False) -> None:
        """Stop the manager and close all connections to it, but keep its data (manager/manager.go `Stop`).

        Connected agents then register elsewhere, and pending calls fail. With `keep_listening`, the servers stay open
        until `close_connections` is called.
        """
        if self.host.proxy is None:
            return  # no manager is running
        if self.machine is not None:
            self.machine.stop(out)
        for name in ("manager", "controlapi", "raft"):
            out.halt(name)
        self.raft = self.machine = self.store = None
        if keep_listening:
            self._proxy.raft = NoRaftNode()
            self._socket_until = FOREVER
        else:
            self.close_connections(out)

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
            has_waiting_call = any(call.src == driver.address for call in waiting)
            if not has_waiting_call:  # a machine whose call is still waiting gets a timeout instead of a reset
                driver.on_connection_reset(self.host.name, out.cause)
