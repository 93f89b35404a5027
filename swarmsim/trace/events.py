"""The catalogue of trace events: facts, in the past tense, with ids, numbers, enums and the store's own texts.

One class an event; its docstring says who emits it and where in the paper or in SwarmKit it happens. Checks,
figures, exports and reports read only these: if one of them needs to look inside the cluster, an event is
missing. `node` is always the host's name. Tasks are named as people do (`web.3`, `agent.w1` when bound to a node)
and told apart by `task` (the id) and `generation` (the how-manieth task of that slot or node, from 1).
"""

from __future__ import annotations

from typing import NamedTuple

from ..api.states import (
    Availability,
    Component,
    IssuanceState,
    NodeRole,
    NodeState,
    TaskState,
    UpdateState,
)
from ..api.values import Micros


# ---- the run ---------------------------------------------------------------------------------------------
class SwarmReady(NamedTuple):
    """The run starts at 0 s with a formed cluster (docs/scenarios.md#time). Emitted by cluster.py.

    `heartbeat_period` is the dispatcher's, `election_tick` Raft's: the check *convergence* needs them for its bound.
    """

    leader: str
    managers: tuple[str, ...]
    workers: tuple[str, ...]
    heartbeat_period: Micros = 5_000_000
    election_tick: int = 10


class HostsReady(NamedTuple):
    """The run starts at 0 s with hosts that are not in a swarm yet. The fields are as in `SwarmReady`."""

    hosts: tuple[str, ...]
    heartbeat_period: Micros
    election_tick: int


class SteadyReached(NamedTuple):
    """For the first time, all nodes are READY and all services have converged. Emitted by scenario/watch."""


class EndlessLoopFound(NamedTuple):
    """A task and all its replacements were replaced before any could run; the run ends. Emitted by runner/loops."""

    name: str
    times: int
    within: Micros


class RunEnded(NamedTuple):
    """The run ended; `why` gives the reason. Emitted by scenario/runner."""

    why: str


class DrawMade(NamedTuple):
    """A timeline entry chose a random value for its `at`, its targets or its `for`. Emitted by scenario/timeline."""

    entry: str
    what: str
    value: str


class EntryNotFired(NamedTuple):
    """A timeline entry could not start: it had no target, or its anchor never occurred."""

    entry: str
    reason: str


class StepSent(NamedTuple):
    """The client sent an operator's command to the manager `via`. Emitted by workload.

    `nodes`: its targets, if they are nodes. What it may lead to: `stops` containers; `updates` services task by task.
    """

    entry: str
    verb: str
    target: str
    detail: str
    via: str
    nodes: tuple[str, ...] = ()
    stops: bool = False
    updates: bool = False


class StepAnswered(NamedTuple):
    """The client received a response; `error` is empty, or the message that docker prints."""

    entry: str
    verb: str
    target: str
    error: str


class ClientSaid(NamedTuple):
    """The client printed a line while running a command. Emitted by workload.

    `kind` and `name`: the service, network, secret or config that it is about to make, change or remove, if any.
    """

    entry: str
    text: str
    kind: str
    name: str


class ClientStarted(NamedTuple):
    """A client starts sending `count` requests every `per` to a service. Emitted by workload/request.

    `source`: the service whose containers send them; "" for clients outside of the swarm, who ask these `nodes` by
    turns for the published `port`. `takes`: how long an answer takes. `encrypted`: so is the network.
    """

    entry: str
    service: str
    source: str
    nodes: tuple[str, ...]
    port: int
    host_mode: bool
    count: int  # type: ignore[assignment]
    per: Micros
    takes: Micros
    until: Micros | None
    encrypted: bool = False


class ProxyListsTasks(NamedTuple):
    """The client that has just started is a proxy that sends to tasks directly. Emitted by workload/request.

    Each of its containers asks the managers for the running tasks when it starts, and again every `refresh`.
    """

    entry: str
    proxy: str
    service: str
    refresh: Micros


class ConnectionsIdle(NamedTuple):
    """The client that has just started reuses connections without a keepalive. Emitted by workload/request.

    The load balancer forgets a connection that has been idle for `limit`, and tells neither end.
    """

    entry: str
    limit: Micros


class NodeLeft(NamedTuple):
    """A node left the swarm without notifying the managers. Emitted by cluster."""

    node: str


class NodeStopped(NamedTuple):
    """A running node's swarm component stopped with an error, as `docker info` shows.

    If a manager that cannot start is the reason, `ManagerStopped` tells it instead.
    """

    node: str
    why: str


class RoleTaken(NamedTuple):
    """A node received its first certificate, or one for another role, and started or stopped its manager."""

    node: str
    id: str
    role: NodeRole


#: Faults that leave the swarm as it is.
HARMLESS = frozenset({"eavesdrop"})


class FaultStarted(NamedTuple):
    """A fault started. Without a `duration` it lasts until the run ends, unless it is `at_once`. Emitted by faults.

    `peers`: those on the other side, if it is a fault of links. `tasks`: those whose containers it hits, if it hits
    containers and not their nodes. `stops`: orderly stops of containers may follow from it. `off`: how it ends the
    engines of its nodes (`HostCrashed.how`), if it does.
    """

    entry: str
    kind: str
    nodes: tuple[str, ...]
    peers: tuple[str, ...]
    duration: Micros | None
    detail: str
    at_once: bool = False
    tasks: tuple[str, ...] = ()
    stops: bool = False
    off: str = ""

    @property
    def disturbs_links(self) -> bool:
        return bool(self.peers) and self.kind not in HARMLESS

    @property
    def is_partition(self) -> bool:
        """A loss of 100% is one, too. The percentage is only in `detail`, whose text is part of the trace format."""
        return self.kind == "partition" or (self.kind == "loss" and self.detail.startswith("100%"))


class PortBlocked(NamedTuple):
    """The fault that has just started drops only packets to this port, or ESP packets. Emitted by faults/partition.

    `port`: `4789`, `7946/udp`, `esp`.
    """

    entry: str
    port: str


class FaultEnded(NamedTuple):
    """A fault ended. The engines in `off` (see `FaultStarted`) start again. Emitted by faults. `off` as in
    `FaultStarted`: now these engines start."""

    entry: str
    kind: str
    nodes: tuple[str, ...]
    off: str = ""


# ---- hosts, network, disk --------------------------------------------------------------------------------
class HostCrashed(NamedTuple):
    """A host went off. `how`: `power` (silent, unsynced writes lost, containers dead), `process` or `engine` (the
    engine died, its containers run on), or `stopped` (it stopped gracefully, its containers are stopped)."""

    node: str
    how: str


class EngineStarting(NamedTuple):
    """A host is on and its engine was launched. It refuses connections from other nodes until `HostStarted`."""

    node: str
    takes: Micros


class HostStarted(NamedTuple):
    """A host's engine restarted after a crash."""

    node: str


class WriteTorn(NamedTuple):
    """The power failed during a write, so only part of the last write reached the disk."""

    node: str
    machines: tuple[str, ...]


class DiskWiped(NamedTuple):
    """The data that these components of a host had on its disk was erased. Emitted by faults/wipe."""

    node: str
    machines: tuple[str, ...]


class ProcessPanicked(NamedTuple):
    """A process reached an impossible state and panicked. With `again`, systemd restarts it.

    Emitted by sim/host, for the Raft core's panics (etcd log.go `commitTo`, `maybeAppend`; raft.go `loadState`).
    """

    node: str
    why: str
    again: bool


class MessageDropped(NamedTuple):
    """The first packet from `src` to `dst` was dropped since the link was last open. `why` names the rule."""

    src: str
    dst: str
    why: str


class NewClusterForced(NamedTuple):
    """A manager formed a new cluster from its own state; the `former` managers are no longer members.

    What these do until they join anew is the old swarm's, and not followed. Emitted by cluster (SwarmKit storage.go).
    """

    node: str
    former: tuple[str, ...]


class ConnectionDelayed(NamedTuple):
    """The manager `peer` can be reached again, but the connection from `node` is not tried for another `wait`.

    `how` is `retransmits` (TCP) or `dials again` (gRPC). Emitted by sim/peers.
    """

    node: str
    peer: str
    wait: Micros
    how: str


class ConnectionRefused(NamedTuple):
    """A certificate was rejected: `node` cannot connect to `peer`, or its call is refused. `why` is the error.

    Told once for each reason. Emitted by node/guard (SwarmKit ca/auth.go, and crypto/tls).
    """

    node: str
    peer: str
    why: str
    holder: str  # whose certificate it is


# ---- Raft ------------------------------------------------------------------------------------------------
class BecameCandidate(NamedTuple):
    """An election timeout expired and the node requests votes (Raft section 5.2). Emitted by manager/raft_node."""

    node: str
    term: int


class BecamePreCandidate(NamedTuple):
    """An election timeout expired and the node starts a pre-vote in its current term (Raft thesis 9.6)."""

    node: str
    term: int


class BecameLeader(NamedTuple):
    """A majority voted for the node in `term` (Raft section 5.2)."""

    node: str
    term: int


class BecameFollower(NamedTuple):
    """The node follows `leader` (empty if it knows no leader) in `term`."""

    node: str
    term: int
    leader: str


class SteppedDown(NamedTuple):
    """A leader stepped down: it saw a higher term, or reached no quorum for an election timeout (etcd CheckQuorum)."""

    node: str
    term: int
    why: str


class VoteGranted(NamedTuple):
    """A vote was given, and is durable (Raft Figure 2, RequestVote). Emitted by manager/raft_node."""

    node: str
    term: int
    candidate: str


class VoteRefused(NamedTuple):
    """A vote request was rejected (Raft Figure 2, RequestVote). Emitted by manager/raft_node.

    `why`: whom the node voted for in that term, or where its own log ends, which is further than the candidate's. A
    server that hears its leader does not answer at all (CheckQuorum's lease).
    """

    node: str
    term: int
    candidate: str
    why: str


class EntriesAppended(NamedTuple):
    """Log entries became durable on a node, overwriting any at the same indexes; `terms[i]` is for `first + i`."""

    node: str
    term: int
    first: int
    terms: tuple[int, ...]


class EntriesApplied(NamedTuple):
    """Committed entries were applied to the node's store; `terms[i]` is the term of index `first + i`."""

    node: str
    term: int
    first: int
    terms: tuple[int, ...]


class SnapshotInstalled(NamedTuple):
    """The node's store was replaced by a snapshot up to `index` (Raft section 7)."""

    node: str
    index: int  # type: ignore[assignment]
    term: int


class RaftRestarted(NamedTuple):
    """A Raft member restarted with the state that it had on disk."""

    node: str
    term: int
    voted_for: str
    commit: int
    last_index: int
    last_term: int = 0  # of the entry at `last_index`; 0: not told


class LogRepaired(NamedTuple):
    """At startup, a torn record was truncated from the write-ahead log (SwarmKit storage `ReadRepairWAL`)."""

    node: str
    lost: str  # the record that was half there: `entry 57`, `state`


class SnapshotBroken(NamedTuple):
    """At startup, an unreadable snapshot was set aside in favor of an older one (etcd snap `loadSnap`)."""

    node: str
    index: int  # type: ignore[assignment]


class MembershipChanged(NamedTuple):
    """A configuration change was applied on a node (Raft section 6). `members` are host names, sorted.

    `outgoing`: those of C_old, while the configuration is a joint one.
    """

    node: str
    index: int  # type: ignore[assignment]
    members: tuple[str, ...]
    outgoing: tuple[str, ...] = ()


class ReadAsked(NamedTuple):
    """A member of the Raft group was asked for a linearizable read (Raft section 8); `request` numbers its reads."""

    node: str
    request: int


class ReadAnswered(NamedTuple):
    """The member may answer that read from its state as of `index` (etcd: `ReadState`)."""

    node: str
    request: int
    index: int  # type: ignore[assignment]


class ManagerStopped(NamedTuple):
    """A manager ended with an error (SwarmKit node.go, `manager stopped: …`).

    `with_node`: it could not start, so all of its node has ended, its agent too; else the manager is started again.
    """

    node: str
    why: str
    with_node: bool = False


class StoreWedged(NamedTuple):
    """One transaction locked a leader's store for over 30 s; leadership moves to `to` (empty if no peer is active).

    SwarmKit manager/state/store/memory.go `Wedged`, raft.go `Run`. Emitted by manager/raft_node.
    """

    node: str
    term: int
    to: str


class LeaderUnknown(NamedTuple):
    """A manager cannot contact the leader of `term`: its log ends before that leader joined, and it has no peer to ask.

    SwarmKit manager/state/raft/transport (`sendUnknownMessage`). Emitted by manager/raft_node.
    """

    node: str
    term: int


class TicksDiffer(NamedTuple):
    """A manager started with ticks that differ from the stored cluster object's, and uses its own (manager.go
    `Run`)."""

    node: str
    heartbeat_tick: int
    election_tick: int


class LeadershipGained(NamedTuple):
    """The leader has applied its whole log and starts its components (SwarmKit raft.go, `IsLeader`)."""

    node: str
    term: int


class LeadershipEnded(NamedTuple):
    """A manager stops its leader-only components (SwarmKit manager.go, `becomeFollower`)."""

    node: str
    term: int


# ---- the store, once per Raft index, when the first manager applies it --------------------------------------
class TaskChanged(NamedTuple):
    """A task object was written. `was` is None for CREATE; `template` fingerprints what would make it dirty."""

    index: int  # type: ignore[assignment]
    task: str
    name: str
    service: str
    slot: int
    generation: int
    action: str  # CREATE, UPDATE, REMOVE
    component: Component
    was: TaskState | None
    now: TaskState
    desired: TaskState
    node: str
    message: str
    error: str
    spec_version: int | None
    template: str
    iteration: int | None
    exit_code: int | None
    image: str = ""


class ServiceChanged(NamedTuple):
    """A service object was written. `mode`: replicated, global, replicated-job, global-job.

    From `restart_delay` on: how long things may take at most, in microseconds, for the bound of *convergence*.
    """

    index: int  # type: ignore[assignment]
    service: str
    action: str
    mode: str
    replicas: int  # wanted tasks at once (jobs: max concurrent); 0 for global
    completions: int  # jobs: total wanted; else 0
    spec_version: int
    template: str
    constraints: tuple[str, ...]
    condition: str  # restart policy: any, on-failure, none
    max_attempts: int
    update: UpdateState | None
    message: str
    iteration: int | None
    ends_alone: bool  # its containers exit by themselves (x-sim run)
    restart_delay: Micros = 5_000_000
    start_time: Micros = 2_500_000  # x-sim: the longest pull and the longest start
    stop_grace: Micros = 10_000_000
    parallelism: int = 1  # of a rolling update; 0: all at once
    update_delay: Micros = 0
    monitor: Micros = 5_000_000
    id: str = ""
    image: str = ""
    ports: tuple[str, ...] = ()  # published, as docker shows them: `*:8080->80/tcp`
    run_time: Micros = 0  # x-sim: the longest run of a container that exits by itself
    max_per_node: int = 0  # replicas on one node; 0: no limit


class NodeChanged(NamedTuple):
    """A node object was written."""

    index: int  # type: ignore[assignment]
    node: str
    id: str
    action: str
    state: NodeState
    message: str
    availability: Availability
    role: NodeRole
    desired_role: NodeRole
    certificate: IssuanceState
    labels: tuple[tuple[str, str], ...]
    hostname: str
    os: str
    arch: str
    addr: str
    engine: str = ""  # its version
    engine_labels: tuple[tuple[str, str], ...] = ()


class ClusterChanged(NamedTuple):
    """The cluster object was written. `heartbeat_period` is the dispatcher's, for the bound of *convergence*."""

    index: int  # type: ignore[assignment]
    id: str
    action: str
    heartbeat_period: Micros


class SecretsUsed(NamedTuple):
    """A task that mounts secrets was created. Events contain the names of secrets, never their contents."""

    task: str
    secrets: tuple[str, ...]


class ObjectChanged(NamedTuple):
    """Another object was written: `kind` is network, secret, config or volume."""

    index: int  # type: ignore[assignment]
    kind: str
    id: str
    name: str
    action: str


class StoreTurnedBack(NamedTuple):
    """A forced new cluster has an older state of the store; the following events, at `index`, are the differences."""

    node: str
    index: int  # type: ignore[assignment]


# ---- the pipeline ----------------------------------------------------------------------------------------
class RequestRefused(NamedTuple):
    """The control API refused a request, with SwarmKit's error message (manager/controlapi)."""

    node: str
    request: str
    error: str


class TaskPlaced(NamedTuple):
    """The scheduler chose a node; records how many nodes tied for best and how many each filter rejected.

    `ranks`: how the nodes stood just before, best first: (failures that count, tasks of the service, all tasks, nodes).
    `refusals`: by filter, how many nodes it refused, and the names of the first.
    """

    task: str
    name: str
    node: str
    tied: int
    service_tasks: int
    refused: str
    why: str
    ranks: tuple[tuple[int, int, int, int], ...] = ()
    refusals: tuple[tuple[str, int, tuple[str, ...]], ...] = ()


class TaskNotPlaced(NamedTuple):
    """No node is suitable; includes the explanation that `docker service ps` shows (SwarmKit scheduler/pipeline.go).

    `refusals` as in `TaskPlaced`; they cover all nodes, where the explanation leaves out those asked before one passed.
    `holder`: the node that would do if the old task of the slot were gone, which a start-first update keeps.
    `asked_last`: where others of its batch were placed, the node at which the first look at all nodes ended.
    """

    task: str
    name: str
    explanation: str
    refusals: tuple[tuple[str, int, tuple[str, ...]], ...] = ()
    holder: str = ""
    asked_last: str = ""

    @property
    def held(self) -> str:
        """Who holds what the task needs, in words; "" where that is not the old task of its slot."""
        if not self.holder:
            return ""
        return f"the old {self.name} on {self.holder} holds what it needs, and with start-first stays until it runs"


class TaskNotAllocated(NamedTuple):
    """The allocator leaves a task NEW, for example because no address is free (SwarmKit only logs this)."""

    task: str
    name: str
    explanation: str


class NodeNotAllocated(NamedTuple):
    """A node gets no address for its load balancer on a network, so its tasks on that network stay PREPARING."""

    node: str
    network: str
    explanation: str


class RestartScheduled(NamedTuple):
    """The restart supervisor replaced `task` by `replacement`, to start after `delay` (restart/restart.go)."""

    task: str
    replacement: str
    name: str
    delay: Micros
    reason: str


class RestartRefused(NamedTuple):
    """The restart policy leaves the slot empty (restart.go `shouldRestart`)."""

    task: str
    name: str
    reason: str


class NodeRegistered(NamedTuple):
    """A node's agent opened a new session with the dispatcher (dispatcher.go `register`)."""

    node: str
    session: str
    leader: str


class HeartbeatExpired(NamedTuple):
    """The dispatcher heard nothing from a node for the grace period (dispatcher.go `nodeDown`)."""

    node: str
    silent: Micros
    grace: Micros


class SessionFailed(NamedTuple):
    """An agent's session ended; it will try another manager (agent/agent.go)."""

    node: str
    manager: str
    why: str


class AssignmentsSent(NamedTuple):
    """The dispatcher sent a node its assignments: complete or incremental (dispatcher.go `Assignments`)."""

    node: str
    complete: bool
    tasks: int
    removed: int


class SecretsHeld(NamedTuple):
    """The set of secrets in an agent's memory changed; lists all their names (agent/secrets)."""

    node: str
    secrets: tuple[str, ...]


# ---- agents, containers, gossip --------------------------------------------------------------------------
class TaskAccepted(NamedTuple):
    """An agent accepted a task (agent/exec `Do`, ASSIGNED to ACCEPTED)."""

    node: str
    task: str
    name: str


class ImagePulled(NamedTuple):
    """A node pulled an image that it did not have. Emitted by sim/engine."""

    node: str
    image: str


class TagFollowed(NamedTuple):
    """A container's image is given only by tag; `image` is what the tag resolves to on the node.
    Emitted by sim/engine."""

    node: str
    task: str
    name: str
    image: str


class ContainerStarted(NamedTuple):
    """A container started running. Emitted by sim/engine."""

    node: str
    task: str
    name: str
    service: str


class ContainerHealthChanged(NamedTuple):
    """A container's health status changed (moby daemon/health.go). Emitted by sim/engine.

    `health`: starting, just before a container starts that has a health check; then healthy or unhealthy.
    """

    node: str
    task: str
    name: str
    service: str
    health: str


class ContainerBoots(NamedTuple):
    """A container is about to start and will accept no connections for `takes`. Emitted by sim/engine."""

    node: str
    task: str
    name: str
    takes: Micros


class DataMounted(NamedTuple):
    """A container is about to start with writable storage that is local to its node. Emitted by sim/engine.

    `sources`: `volume data` for a local volume, `/srv/db` for a path of the host.
    """

    node: str
    task: str
    name: str
    sources: tuple[str, ...]


class ContainerExited(NamedTuple):
    """A running container stopped. `why`: exited, killed, stopped, crash."""

    node: str
    task: str
    name: str
    service: str
    code: int
    why: str


class ContainerFailing(NamedTuple):
    """A container runs, or is about to, and fails its requests. Emitted by sim/program.

    `needs`: the service that it misses; "" if it hangs. `reaction`: `exit` or `unhealthy`, which happens after at most
    `within` unless it recovers; or `fail`, which the swarm never notices.
    """

    node: str
    task: str
    name: str
    service: str
    needs: str
    reaction: str
    within: Micros


class ContainerRecovered(NamedTuple):
    """A container that was failing works again. `needs`: the service that is back, if any. Emitted by sim/program."""

    node: str
    task: str
    name: str
    service: str
    needs: str


class OutOfMemory(NamedTuple):
    """The kernel is about to kill a container. Emitted by sim/memory.

    `scope`: `limit` if it exceeded its own limit, `node` if its node is full. `size`: how many bytes that is.
    """

    node: str
    task: str
    name: str
    service: str
    scope: str
    size: int


class PullDenied(NamedTuple):
    """The registry refuses a node an image, for `no credentials` or `expired credentials`. Emitted by sim/engine."""

    node: str
    image: str
    why: str


class PeerSuspected(NamedTuple):
    """Gossip: a probe and its indirect probes got no answer (SWIM section 4.1). Emitted by gossip/probe."""

    node: str
    peer: str


class PeerDeclaredDead(NamedTuple):
    """Gossip: a suspicion was not refuted in time (memberlist suspicion.go)."""

    node: str
    peer: str


class PeerRecovered(NamedTuple):
    """Gossip: a suspected or dead peer is alive again."""

    node: str
    peer: str


class GossipKeysOutdated(NamedTuple):
    """A node's gossip keys are so old that it and the other nodes can no longer decrypt each other's gossip.

    Emitted by node/keyrings. The leader replaces one of three keys every 12 hours; who misses that twice is cut off.
    """

    node: str
    silent: Micros  # how old its keys are


class GossipKeysRenewed(NamedTuple):
    """A node with outdated gossip keys received the current ones. Emitted by node/keyrings."""

    node: str


class EndpointLearned(NamedTuple):
    """A node's load balancer now sends traffic to a task's endpoint (NetworkDB endpoint table)."""

    node: str
    task: str
    name: str
    network: str


class EndpointDropped(NamedTuple):
    """A node's load balancer no longer sends traffic to a task's endpoint."""

    node: str
    task: str
    name: str
    network: str


Event = NamedTuple

#: What nodes hear of one another by gossip. Runs without gossip lack it, so the digest leaves it out.
BY_GOSSIP: frozenset[type] = frozenset(
    (PeerSuspected, PeerDeclaredDead, PeerRecovered, EndpointLearned, EndpointDropped)
)

#: The catalogue, in the order of this page.
EVENTS: tuple[type, ...] = tuple(
    thing
    for thing in list(globals().values())
    if isinstance(thing, type) and issubclass(thing, tuple) and hasattr(thing, "_fields")
)
