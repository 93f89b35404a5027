"""Starts and stops one swarm node as the Docker engine does: boot, `init`, `join`, `unlock` and `leave`.

A machine is a part of Docker written as a state machine without I/O (`swarmsim.machine`). `Supervisor` decides which of
them should run. This file creates the agent and gossip, and `local_manager` creates the manager's machines. A `cause`
parameter is the sequence number of the trace event that led to the call.
"""

import math
import re

from swarmsim.api.ids import new_id
from swarmsim.api.messages import LeaveSwarm, UnlockKey
from swarmsim.api.objects import EncryptionKey, NodeDescription, Task
from swarmsim.api.specs import ClusterSpec
from swarmsim.api.states import NodeRole
from swarmsim.errors import EXPIRED, LOCKED, ApiError, EngineError
from swarmsim.machine import Address, Micros, Outbox
from swarmsim.swarm.agent.agent import Agent, PreformedSession
from swarmsim.swarm.agent.session import FirstSessionTracker, Remotes
from swarmsim.swarm.ca.renewal import BACKDATE
from swarmsim.swarm.ca.root import first_root
from swarmsim.swarm.gossip import Gossip, JoinCluster, OwnEndpoints
from swarmsim.swarm.manager.raft_node import RaftNode
from swarmsim.swarm.store import MemoryStore
from swarmsim.trace.recorder import NullTrace, Trace
from ..sim.engine import Engine
from ..sim.host import Host
from .context import ClusterContext
from .identity import Identity, JoinOptions, PreformedNode
from .keyrings import gossip_keyring
from .local_manager import LocalManager
from .noderunner import DelayedNodeRestart, NodeRunner
from .overlays import HostOverlays
from .supervisor import Supervisor

#: The machines whose data is in /var/lib/docker/swarm.
SWARM_STATE = ("raft", "node", "agent")
#: The syntax of an unlock key: base64 without padding (SwarmKit manager/encryption).
UNLOCK_KEY = re.compile(r"SWMKEY-1-[A-Za-z0-9+/]*")
#: The machines that run on workers as well as on managers.
COMMON_MACHINES = ("node", "noderunner", "agent", "gossip", "client")


class SwarmNode:
    """The Docker software on one host."""

    def __init__(
        self, host: Host, description: NodeDescription, addr: str, spec: ClusterSpec, context: ClusterContext
    ) -> None:
        self.host = host
        self.description = description
        self.host_addr = addr
        self.addr = addr  # the address that the node advertises, which `--advertise-addr` can change
        self.has_stored_address = False  # `docker swarm init` stores the address; otherwise each start detects it
        self.port = 2377
        self.swarm_number = 1  # 1 for the cluster's first swarm, and one more for each later swarm
        self.spec = spec
        self.context = context
        self.recorder = recorder = context.recorder
        self.manager = LocalManager(host, context)
        self.engine = Engine(host)
        self.engine.cpus = math.ceil(description.resources.nano_cpus / 10**9)
        self.engine.os = description.platform.os
        self.engine.is_followed = lambda task: self.swarm_number == 1 or recorder.last_recorded(Task, task) is not None
        self._identity: Identity | None = None
        self.was_member = False  # whether the host has ever been in a swarm
        self.error: ApiError | None = None  # why the node stopped; `docker info` shows it under `Swarm: error`
        self.shown_error = ""  # after a full disk, Docker 29.7.2 keeps showing the error until the engine restarts
        self.remotes = Remotes(())  # the known managers, used by the agent, certificate renewal and Raft joins
        self.unlocked_with = ""  # the unlock key in memory; lost when the engine restarts
        self._join: JoinOptions | None = None
        self._awaits_keys = False  # gossip has not tried to join yet, because it has no keys
        self._runner = NodeRunner()
        host.boot = self.boot
        host.on_crash.append(self._on_engine_end)
        host.trace_for = self._trace_for
        sleepers = ["raft", "agent", "dispatcher"]  # the machines that skip heartbeats while nothing can fail
        if context.gossip_peers:
            sleepers.append("gossip")
        for name in sleepers:
            host.network.sleepers[Address(host.name, name)] = None

    def _on_engine_end(self, crash_kind: str, cause: int) -> None:
        self.context.keyrings.forget(self.host.name)
        if crash_kind == "stopped":
            self.context.overlays.forget(self.host.name)
        else:
            self.context.overlays.lose(self.host.name, cause)

    def _trace_for(self, machine: str) -> Trace | NullTrace:
        """Return where a machine's events go. Manager events of an abandoned swarm are discarded."""
        abandoned = self.host.name in self.recorder.former_managers and machine not in COMMON_MACHINES
        return NullTrace() if abandoned else self.host.trace

    def set_traced(self, traced: bool) -> None:
        """Turn the tracing of this node's manager on or off. It is off after another manager forced a new cluster."""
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

    @property
    def raft(self) -> RaftNode | None:
        return self.manager.raft

    @property
    def store(self) -> MemoryStore | None:
        return self.manager.store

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
        agent = self.agent
        if self.identity is None or agent is None or not agent.manager:
            return False
        return self.identity.role is NodeRole.WORKER or "controlapi" in self.host.drivers

    @property
    def runs_raft(self) -> bool:
        """True if the manager's Raft member is running."""
        return "raft" in self.host.drivers

    @property
    def runs_manager(self) -> bool:
        """True if a manager is listening, even if it has not joined the Raft group yet."""
        return self.host.proxy is not None

    @property
    def registered(self) -> bool:
        """True if the agent has had a session."""
        agent = self.agent
        return agent is not None and agent.registered

    @property
    def agent(self) -> Agent | None:
        driver = self.host.drivers.get("agent")
        return driver.machine if driver is not None and isinstance(driver.machine, Agent) else None

    @property
    def is_locked(self) -> bool:
        """True if the manager is waiting for the unlock key."""
        return self.error is not None and self.error.text == LOCKED

    @property
    def has_given_up(self) -> bool:
        """True if the node stopped with an error and the engine will not restart it."""
        return self.error is not None and not self.host.drivers.keys() & {"node", "noderunner"}

    def has_expired(self, now: Micros) -> bool:
        """Return whether the node's certificate has expired, so that it refused to start or the managers refuse it."""
        was_refused = self.has_given_up and self.error is not None and self.error.text == EXPIRED
        return self.identity is not None and (was_refused or 0 < self.identity.valid[1] < now)

    def unlock(self, key: str, cause: int) -> None:
        """Run `docker swarm unlock` (daemon/cluster/swarm.go `UnlockSwarm`). Raise `EngineError` if it fails."""
        if not self.is_locked:
            raise EngineError("swarm is not locked", "FailedPrecondition")
        if not UNLOCK_KEY.fullmatch(key):
            raise EngineError("invalid key string", "InvalidArgument")
        correct_key = self.manager.storage.unlock_key.key
        if key != UnlockKey(correct_key, 0).human_readable:
            raise EngineError("swarm could not be unlocked: invalid key provided", "Unauthenticated")
        self.unlocked_with = correct_key
        self.error = None
        self._restart_node(cause)

    def change_address(self, addr: str, cause: int) -> None:
        """Give the host a new IP address. A worker's session breaks, and the next one reports that address."""
        self.addr = self.host_addr = addr
        if (agent := self.agent) is not None:
            agent.addr = addr
            if agent.manager and not self.runs_manager:
                self.host.drivers["agent"].on_connection_reset(agent.manager, cause)

    # -- leaving --
    def restart_as_new_cluster(self, cause: int) -> None:
        """Run `docker swarm init --force-new-cluster`: stop the node and restart it as the only manager."""
        for name in ("node", "noderunner", "agent"):
            self.host.halt(name, cause)
        self.engine.clear(cause)
        self.host.disk.wipe("agent")
        self.error = None
        self.manager.force_new_cluster = self.has_stored_address = True
        self._restart_node(cause)

    def begin_leaving(self, cause: int) -> None:
        """Stop the manager without notifying its peers, and make the agent drop its tasks without waiting."""
        supervisor = self.host.drivers.get("node")
        if supervisor is not None:
            supervisor.out.now, supervisor.out.cause = self.host.env.now, cause
            self.manager.halt(supervisor.out)
        self.host.halt("node", cause)
        self.host.halt("noderunner", cause)
        self.host.wake("agent", LeaveSwarm(), cause)

    def end_leaving(self, cause: int) -> None:
        """Kill the remaining containers and clear the state directory. The engine keeps running, outside any swarm."""
        for name in ("node", "noderunner", "agent", "gossip"):
            self.host.halt(name, cause)
        self.context.keyrings.forget(self.host.name)
        self.context.overlays.forget(self.host.name)
        self.engine.clear(cause)
        for machine in SWARM_STATE:
            self.host.disk.wipe(machine)
        self.identity = self._join = self.error = None
        self.shown_error = ""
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
        self.context.overlays.forget(self.host.name)
        self.error, self.shown_error = None, ""
        self.unlocked_with = self.manager.storage.unlock_key.key if self.manager.preformed else ""
        self.manager.force_new_cluster = False
        self._start_node(cause)

    def _start_node(self, cause: int) -> None:
        self.manager.reset()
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
        self.manager.halt(out)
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
        self.manager.preformed = formed
        self.has_stored_address = identity.raft_id == 1
        self._store_identity(identity)
        self.boot(0)
        if formed.leader == self.host.name:
            assert self.manager.machine is not None
            self.manager.machine.start_components(self.host.drivers["manager"].out)
        self.manager.preformed = None

    @property
    def requested_id(self) -> str:
        """The node ID to request. It is different in each swarm, so that old and new nodes are not confused."""
        return self.host.name if self.swarm_number == 1 else f"{self.host.name}~s{self.swarm_number}"

    def init(self, cause: int) -> None:
        """Run `docker swarm init`: issue a certificate from a new root CA, and start a one-member Raft group."""
        id, now = self.requested_id, self.wall_clock
        self.has_stored_address = True
        issuer = first_root(id).signer.name
        valid = (now - BACKDATE, now + self.spec.node_cert_expiry)
        organisation = new_id(self.host.stream("swarm init"))
        founder = Identity(id, NodeRole.MANAGER, (self.host.name,), raft_id=1, first=True, organisation=organisation)
        self._store_identity(founder._replace(issuer=issuer, root=issuer, valid=valid))
        self.host.halt("node", cause)  # a supervisor runs if the engine was restarted outside a swarm
        self.boot(cause)

    def join(self, options: JoinOptions, cause: int) -> None:
        """Run `docker swarm join`."""
        self._join, self.has_stored_address = options, False
        self.host.halt("node", cause)  # a supervisor runs if the engine was restarted outside a swarm
        self.boot(cause)

    def _store_identity(self, identity: Identity) -> None:
        self.identity = identity
        self.host.disk.store("node", {"identity": identity})

    # -- called by the supervisor --
    def start_gossip(self, identity: Identity, cause: int) -> None:
        if "gossip" in self.host.drivers:
            return  # gossip belongs to the engine, and has outlived the node
        formed, context = self.manager.preformed, self.context
        self.set_gossip_keys(formed.keys if formed else (), cause)
        if not context.gossip_peers:
            self.host.spawn("gossip", OwnEndpoints(self.host.name, ()), None, cause)
            return
        self._awaits_keys = not formed
        peers, managers = (context.gossip_peers, tuple(identity.managers)) if formed else ((), ())
        name, exact = self.host.name, context.exact_probes
        gossip = Gossip(name, peers, context.gossip_config, exact, shared=context.gossip_state, bootstrap=managers)
        self.host.spawn("gossip", gossip, None, cause)

    def set_gossip_keys(self, keys: tuple[EncryptionKey, ...], cause: int) -> None:
        """Set gossip's encryption keys. When the first keys arrive, gossip joins the managers known so far.

        Those managers may not have keys yet themselves (moby libnetwork/controller.go `clusterAgentInit`).
        """
        self.context.keyrings.set_keyring(self.host.name, gossip_keyring(keys), cause)
        if keys:
            self.context.overlays.start(self.host.name, is_preformed=self.manager.preformed is not None)
        if keys and self._awaits_keys:
            self._awaits_keys = False
            self.host.wake("gossip", JoinCluster(tuple(self.remotes.weights)), cause)

    def start_agent(self, identity: Identity, cause: int) -> None:
        session = None
        if formed := self.manager.preformed:
            session = PreformedSession(*formed.sessions[self.host.name], formed.node, formed.on_ingress, formed.keys)
        agent = Agent(
            node_id=identity.node_id,
            host=self.host.name,
            description=self.description.evolve(tls_issuer=identity.issuer),
            managers=identity.managers,
            local_manager=self.manager.has_socket,
            formed=session,
            addr=self.addr,
            heartbeat_period=self.spec.heartbeat_period,
            tracker=FirstSessionTracker(had_session=self._join is None),
            remotes=self.remotes,
            set_keys=self.set_gossip_keys,
            starts_remote=self.spec.raft.rules == "swarmkit",
            overlays=HostOverlays(self.context.overlays, self.host.name),
            why_not_saved=self.engine.why_tasks_are_not_saved,
        )
        self.host.spawn("agent", agent, None, cause)
