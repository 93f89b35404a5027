"""Defines the events of a trace. Each is a fact in the past tense, and contains only ids, numbers, enums and text.

An event's docstring names the code that emits it, and its source in the Raft paper or SwarmKit. Checks, figures,
exports and reports read only events; if one of them needs to look inside the cluster, an event is missing.

`node` is always the name of a host, and `entry` the label of a timeline entry. A task's `name` is as Docker shows it
(`web.3`, or `agent.w1` for a global service). Tasks with the same name differ in `task` (the id) and in `generation`,
which counts the tasks of that slot or node from 1.
"""

from typing import NamedTuple

from swarmsim.api.states import Availability, Component, IssuanceState, NodeRole, NodeState, TaskState, UpdateState
from swarmsim.api.values import Micros
from .disturbs import Disturbs, Effect


# ---- the run ---------------------------------------------------------------------------------------------
class SwarmReady(NamedTuple):
    """The run starts at 0 s with a formed cluster (docs/scenarios.md#time). Emitted by cluster.py.

    The dispatcher's `heartbeat_period` and Raft's `election_tick` are needed to compute the convergence bound.
    """

    leader: str
    managers: tuple[str, ...]
    workers: tuple[str, ...]
    heartbeat_period: Micros = 5_000_000
    election_tick: int = 10
    has_gossip: bool = False  # the run simulates gossip
    topics: tuple[str, ...] = ()  # `gossip`, `caught_up` and `term`, if an expectation or a `when` uses them


class HostsReady(NamedTuple):
    """The run starts at 0 s with hosts that are not in a swarm yet. The fields are as in `SwarmReady`."""

    hosts: tuple[str, ...]
    heartbeat_period: Micros
    election_tick: int
    topics: tuple[str, ...] = ()


class SteadyReached(NamedTuple):
    """For the first time, all nodes are READY and all services have converged. Emitted by runner/watch."""


class FailuresEnded(NamedTuple):
    """The `duration` is over, so no further fault with `mtbf` begins. Uptime ends here. Emitted by runner/live."""

    saved: Micros  # how much longer the last repair takes, or 0 if none is under way


class StateRestored(NamedTuple):
    """The swarm is in the state of the scenario's `now` section, and its orchestrators start. Emitted by the runner.

    `data` has the task name, the node and the sources (as in `DataMounted`) of each slot that is not with its data.
    """

    data: tuple[tuple[str, str, tuple[str, ...]], ...]


class EndlessLoopFound(NamedTuple):
    """A task and all its replacements were replaced before any could run; the run ends. Emitted by runner/loops."""

    name: str
    times: int
    within: Micros


#: The `why` of a run that has ended by itself. It is part of the digest, so reports have their own words for it.
ALL_DECIDED = "all entries are over and all is decided"


class RunEnded(NamedTuple):
    """The run ended; `why` gives the reason. Emitted by runner/live."""

    why: str


class DrawMade(NamedTuple):
    """A timeline entry chose a random value for its `at`, its targets or its `for`. Emitted by runner/timeline."""

    entry: str
    what: str
    value: str


class EntryNotFired(NamedTuple):
    """A timeline entry could not start: it had no target, or its anchor never occurred."""

    entry: str
    reason: str


class MomentReached(NamedTuple):
    """The `when` of a timeline entry without a verb has come true. Nothing changes. Emitted by runner/timeline."""

    entry: str


class StepSent(NamedTuple):
    """The client sent an operator's command to the manager `via`. Emitted by workload."""

    entry: str
    verb: str
    target: str
    detail: str
    via: str
    nodes: tuple[str, ...] = ()  # its targets, if they are nodes
    stops: bool = False  # whether it may stop containers
    updates: bool = False  # whether it may start a rolling update
    declared: str = "engine"  # what its verb `disturbs`
    #: The form of the verb: `network`, `secret` or `config` for `create`; `force` for `leave`, `init_swarm`, and an
    #: `update` that changes nothing else; `remove` for a `label` whose first change is a removal; and otherwise "".
    variant: str = ""
    replicas: int | None = None  # for `scale`: the new number of replicas
    timer: Micros = 0  # for `set_timer`: the time until the last of its timers expires

    @property
    def disturbs(self) -> Disturbs:
        return Disturbs(self.declared)


class StepAnswered(NamedTuple):
    """The client received a response; `error` is empty, or the message that docker prints."""

    entry: str
    verb: str
    target: str
    error: str
    changes: tuple[str, ...] = ()  # for `update`: a line about the items of each list or mapping that it changed
    not_tried: tuple[str, ...] = ()  # the nodes that the command did not get to, because of the error


class ComponentCommand(NamedTuple):
    """A user's orchestrator changed a service or a node, as an operator's command does. Emitted by store/recorder.

    It is the cause of the `ServiceChanged` or `NodeChanged` that follows it, at the same Raft `index`. `component` is
    the name of the class, and the other fields are as in `StepSent`. A write that changes nothing has no such event.
    """

    index: int  # type: ignore[assignment]
    component: str
    verb: str  # scale, update, rollback, create, remove, drain, pause, activate, label, promote or demote
    target: str
    detail: str
    nodes: tuple[str, ...] = ()
    stops: bool = False
    updates: bool = False
    added_replicas: int = 0  # for `scale`; negative if it scales down


#: The values of `ClientSaid.action`, each with the word that Docker's client prints.
CLIENT_ACTIONS = {"CREATE": "Creating", "UPDATE": "Updating", "REMOVE": "Removing"}


class ClientSaid(NamedTuple):
    """The client printed a line while running a command. Emitted by workload.

    `kind` and `name` identify the service, network, secret or config that it is about to create, change or remove.
    """

    entry: str
    text: str
    kind: str
    name: str
    action: str = ""  # CREATE, UPDATE or REMOVE, if the line announces a change of that object


class ClientStarted(NamedTuple):
    """A client starts sending `count` requests every `per` to a service. Emitted by workload/request.

    `source` is the service whose containers send them. It is empty for an external client, which sends to the published
    `port` of each of `nodes` in turn. `takes` is the response time, and `encrypted` refers to the network.
    `is_route_assumed` is set if the source is a Traefik of unknown version, and the route depends on the version.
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
    reuses_connections: bool = False
    is_route_assumed: bool = False


class ProxyListsTasks(NamedTuple):
    """The client that has just started is a proxy that sends to tasks directly. Emitted by workload/request.

    Each of its containers asks the managers for the running tasks when it starts, and again every `refresh`.
    `virtual_ip_label` is the label that would make it use the virtual IP instead, if adding one is known to be safe.
    """

    entry: str
    proxy: str
    service: str
    refresh: Micros
    virtual_ip_label: str = ""


class ProxySkipsService(NamedTuple):
    """A proxy's client has no route to the service. Traces of 0.13.0 and earlier have this for `CallChanged`."""

    entry: str
    proxy: str
    service: str
    why: str


class CallChanged(NamedTuple):
    """The specs now decide otherwise whether, or how, one service reaches another. Emitted by runner/calls.

    `why` is the reason why its requests get no answer, or "" if they can. That holds from the time of its cause.
    """

    caller: str
    callee: str
    why: str = ""
    uses_virtual_ip: bool = True


class NameResolved(NamedTuple):
    """A container keeps the addresses of `tasks`, or else the virtual IP. Emitted by sim/lookups."""

    node: str
    task: str
    name: str
    service: str
    callee: str
    tasks: tuple[str, ...]


class AddressStale(NamedTuple):
    """An address that a container has kept no longer leads to its service. Emitted by sim/lookups."""

    node: str
    task: str
    name: str
    service: str
    callee: str
    kept: str  # such as `the address 10.0.1.7 of web.2`


class ConnectionsIdle(NamedTuple):
    """The client that has just started reuses connections without a keepalive. Emitted by workload/request.

    The load balancer drops a connection that has been idle for `limit`, without notifying either end.
    """

    entry: str
    limit: Micros


class NodeLeft(NamedTuple):
    """A node left the swarm without notifying the managers. Emitted by cluster."""

    node: str


class NodeStopped(NamedTuple):
    """A running node's swarm component stopped with an error, as `docker info` shows.

    If the reason is that its manager cannot start, `ManagerStopped` is recorded instead.
    """

    node: str
    why: str


class RoleTaken(NamedTuple):
    """A node received its first certificate, or one for another role, and started or stopped its manager."""

    node: str
    id: str
    role: NodeRole


#: The `share_ppm` of a fault that drops every packet.
ALL_PACKETS = 1_000_000


class FaultStarted(NamedTuple):
    """A fault started. Without a `duration` it lasts until the run ends, unless it is `at_once`. Emitted by faults."""

    entry: str
    kind: str
    nodes: tuple[str, ...]
    peers: tuple[str, ...]  # for a network fault, the nodes at the other end of the links
    duration: Micros | None
    detail: str
    at_once: bool = False
    tasks: tuple[str, ...] = ()  # the affected tasks, for a fault that targets containers instead of nodes
    stops: bool = False  # whether it may cause containers to be stopped gracefully
    off: str = ""  # how it stops the nodes' engines (see `HostCrashed.how`), if it does
    direction: str = ""  # for a network fault: both, in or out
    share_ppm: int = 0  # for a network fault: how many of a million packets it drops
    declared: str = "engine"  # what its verb `disturbs`
    is_: str = ""  # the value of its key `is`, such as `full` for a disk
    pull_delay: Micros = 0  # the longest time that it adds to a pull on its nodes. 0 in traces of 0.4.0 and earlier
    #: The services whose tasks it has kept from mounting, added as that happens. None in traces of 0.4.0 and earlier.
    unmountable: tuple[str, ...] | None = None
    #: The groups of a partition that is written with groups. `nodes` then lacks the last one, and `peers` the first.
    groups: tuple[tuple[str, ...], ...] = ()
    declared_effect: str = ""  # the `effect` of its verb
    spares_log: bool = False  # it fills disks, but a manager's log file still has room

    @property
    def targets(self) -> tuple[str, ...]:
        """The nodes after the entry's verb."""
        return sum(self.groups, ()) or self.nodes

    @property
    def sides(self) -> list[tuple[tuple[str, ...], tuple[str, ...]]]:
        """Pairs of nodes and peers. A network fault affects exactly the links between the two halves of a pair."""
        pairs = [(group, sum(self.groups[n + 1 :], ())) for n, group in enumerate(self.groups[:-1])]
        return pairs or [(self.nodes, self.peers)]

    @property
    def disturbs(self) -> Disturbs:
        return Disturbs(self.declared)

    @property
    def effect(self) -> Effect:
        return Effect(self.declared_effect)

    @property
    def disturbs_links(self) -> bool:
        return bool(self.peers) and self.disturbs is Disturbs.LINKS

    @property
    def disk_state(self) -> str:
        """`stalled` or `full` if the fault keeps its nodes from writing a log, and otherwise ""."""
        is_blocking = self.effect is Effect.IMPAIRS_DISK and self.is_ in ("stalled", "full")
        return self.is_ if is_blocking and not self.spares_log else ""

    @property
    def stops_manager(self) -> bool:
        """True if a manager on its nodes cannot work, because it is off, frozen or unable to write."""
        return bool(self.off or self.disk_state) or self.effect is Effect.FREEZES_ENGINE

    @property
    def hit_nodes(self) -> tuple[str, ...]:
        """Its nodes. A network fault hits its smaller side, or both if they are equal, whichever the entry names."""
        if len(self.groups) > 2:
            *_, second, largest = sorted(self.groups, key=len)
            return tuple(name for name in self.targets if name not in largest or len(second) == len(largest))
        if not self.peers or len(self.nodes) < len(self.peers):
            return self.nodes
        return self.peers if len(self.peers) < len(self.nodes) else (*self.nodes, *self.peers)


class PortBlocked(NamedTuple):
    """The fault that has just started drops only packets to this port, or ESP packets. Emitted by faults/partition.

    Examples of `port` are `4789`, `7946/udp` and `esp`.
    """

    entry: str
    port: str


class AddressChanged(NamedTuple):
    """A host got a new IP address. Emitted by faults/change_address."""

    node: str
    old: str
    new: str


class OldAddressUsed(NamedTuple):
    """The links that fail from now on because they use a node's old address. Emitted by faults/change_address."""

    node: str
    address: str
    peers: tuple[str, ...]  # the hosts that can exchange no gossip or overlay traffic with the node
    callers: tuple[str, ...]  # the nodes that cannot connect to its manager port
    managers: tuple[str, ...]  # the managers to which its own connections are dead
    is_listed: bool  # the Raft member list has the old address
    is_stored: bool  # the node advertises the old address even after a restart


class FaultEnded(NamedTuple):
    """A fault ended. If it had stopped its nodes' engines (`off`), they now start again. Emitted by faults."""

    entry: str
    kind: str
    nodes: tuple[str, ...]
    off: str = ""
    remaining: tuple[str, ...] = ()  # the nodes for which it goes on, because a `recover` named only the others
    declared_effect: str = ""  # the `effect` of its verb

    @property
    def effect(self) -> Effect:
        return Effect(self.declared_effect)


class RepairMade(NamedTuple):
    """A `recover` or `heal` entry fired. A `FaultEnded` follows for each fault that it ends. Emitted by the runner."""

    entry: str
    kind: str
    nodes: tuple[str, ...]
    faults: tuple[str, ...] = ()  # the entries that it ends, for all their nodes or for some


# ---- hosts, network, disk --------------------------------------------------------------------------------
class HostCrashed(NamedTuple):
    """A host or its engine went down. `how` is `power` (no warning; containers and unsynced writes are lost),
    `process` or `engine` (the engine died, but its containers keep running), or `stopped` (a graceful shutdown).

    A host whose engine is already down gets a second event if it then loses power.
    """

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
    """A blocked link dropped its first packet from `src` to `dst`, other than gossip. `why` names the rule."""

    src: str
    dst: str
    why: str


class NewClusterForced(NamedTuple):
    """A manager formed a new cluster from its own state; the `former` managers are no longer members.

    Until they rejoin, they belong to the old swarm and are not traced. Emitted by cluster (SwarmKit storage.go).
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


class ManagersListed(NamedTuple):
    """The leader `node` now lists the managers `peers` as unreachable, and the others as reachable.

    Recorded at the end of a run, and at each change if the scenario reads `reachability` or a link between managers is
    slow. Emitted by runner.
    """

    node: str
    peers: tuple[str, ...]


class ConnectionRefused(NamedTuple):
    """A certificate was rejected: `node` cannot connect to `peer`, or its call is refused. `why` is the error.

    Recorded once per reason. Emitted by node/guard (SwarmKit ca/auth.go, and crypto/tls).
    """

    node: str
    peer: str
    why: str
    holder: str  # the owner of the rejected certificate


# ---- Raft ------------------------------------------------------------------------------------------------
class BecameCandidate(NamedTuple):
    """An election timeout expired and the node requests votes (Raft section 5.2). Emitted by manager/raft_node."""

    node: str
    term: int
    asked_by: str = ""  # the leader that hands over to it, in which case no timeout expired (Raft thesis 3.10)
    check_quorum: bool = False  # whether servers that have a leader ignore the request (Raft thesis 4.2.3)
    #: The candidate and term of each request that it dropped since its last election, as the health check failed.
    dropped_requests: tuple[tuple[str, int], ...] = ()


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
    peer: str = ""  # the server whose message had a higher term
    peer_term: int = 0


class VoteGranted(NamedTuple):
    """A vote was given, and is durable (Raft Figure 2, RequestVote). Emitted by manager/raft_node."""

    node: str
    term: int
    candidate: str


class VoteRefused(NamedTuple):
    """A vote request was rejected (Raft Figure 2, RequestVote). Emitted by manager/raft_node.

    `rule` is `voted`, `older log`, `has leader`, `old term` or `deposed`, or "" if it is not known. `why` says the same
    in words, with the candidate that the node voted for, or the end of the node's log. `term` is the node's own. A
    server with an active leader does not respond at all to a request of a later term (CheckQuorum's lease).
    """

    node: str
    term: int
    candidate: str
    why: str
    rule: str = ""


class EntriesAppended(NamedTuple):
    """Log entries became durable on a node, overwriting any at the same indexes; `terms[i]` is for `first + i`."""

    node: str
    term: int
    first: int
    terms: tuple[int, ...]
    values: tuple[tuple[int, str], ...] = ()  # the index and the text of each entry that a `propose` step added
    kinds: tuple[tuple[int, str], ...] = ()  # the index of each entry without a command, with `empty` or `members`


class EntriesApplied(NamedTuple):
    """Committed entries were applied to the node's store; `terms[i]` is the term of index `first + i`."""

    node: str
    term: int
    first: int
    terms: tuple[int, ...]
    values: tuple[tuple[int, str], ...] = ()  # the index and the text of each entry that a `propose` step added


class SnapshotInstalled(NamedTuple):
    """The node's store was replaced by a snapshot up to `index` (Raft section 7)."""

    node: str
    index: int  # type: ignore[assignment]
    term: int


class LogCompacted(NamedTuple):
    """The node discarded its entries up to `index`, which its own snapshot replaces (Raft section 7)."""

    node: str
    index: int  # type: ignore[assignment]


class RaftRestarted(NamedTuple):
    """A Raft member restarted with the state that it had on disk."""

    node: str
    term: int
    voted_for: str
    commit: int
    last_index: int
    last_term: int = 0  # the term of the entry at `last_index`, or 0 if it was not recorded
    first_index: int = 0  # a snapshot replaces the entries before this one
    values: tuple[tuple[int, str], ...] = ()  # the index and the text of each entry that a `propose` step added
    given_terms: tuple[int, ...] = ()  # at 0 s, the term of each entry of the log that `raft.logs` gives
    kinds: tuple[tuple[int, str], ...] = ()  # the index of each entry without a command, with `empty` or `members`
    term_ends: tuple[tuple[int, int], ...] = ()  # each term of its entries, with the last index in that term


class LogRepaired(NamedTuple):
    """At startup, a torn record was truncated from the write-ahead log (SwarmKit storage `ReadRepairWAL`)."""

    node: str
    lost: str  # the partly written record, such as `entry 57` or `state`


class SnapshotBroken(NamedTuple):
    """At startup, an unreadable snapshot was set aside in favor of an older one (etcd snap `loadSnap`)."""

    node: str
    index: int  # type: ignore[assignment]


class MembershipChanged(NamedTuple):
    """A configuration change was applied on a node (Raft section 6). `members` are host names, sorted.

    While the configuration is joint, `outgoing` lists the members of C_old.
    """

    node: str
    index: int  # type: ignore[assignment]
    members: tuple[str, ...]
    outgoing: tuple[str, ...] = ()


class ConfigurationAdopted(NamedTuple):
    """With `membership: appended`, a server began to use the latest configuration in its log, committed or not."""

    node: str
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

    If `with_node` is true, it failed to start, and the whole node stopped, including its agent. Otherwise it restarts.
    """

    node: str
    why: str
    with_node: bool = False
    disk_problem: str = ""  # `full` if its disk is full, or `corrupt` if a record of its log is damaged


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
    """A manager started with its own Raft ticks, which differ from those in the cluster object (manager.go `Run`)."""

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
    """A task object was written. `was` is None for CREATE; a change of `template` makes a task outdated."""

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
    """A service object was written. `mode` is replicated, global, replicated-job or global-job.

    The durations are upper limits in microseconds, from which the convergence bound is computed.
    """

    index: int  # type: ignore[assignment]
    service: str
    action: str
    mode: str
    replicas: int  # the desired tasks; for a job, the maximum running at a time; 0 for a global service
    completions: int  # a job's total completions; otherwise 0
    spec_version: int
    template: str
    constraints: tuple[str, ...]
    condition: str  # restart policy: any, on-failure, none
    max_attempts: int
    update: UpdateState | None
    message: str
    iteration: int | None
    ends_alone: bool  # whether its containers exit without being stopped (x-sim `run`)
    restart_delay: Micros = 5_000_000
    start_time: Micros = 2_500_000  # the longest pull plus the longest start (x-sim); the default suits old traces
    stop_grace: Micros = 10_000_000
    parallelism: int = 1  # for a rolling update; 0 means no limit
    update_delay: Micros = 0
    monitor: Micros = 5_000_000
    id: str = ""
    image: str = ""
    ports: tuple[str, ...] = ()  # the published ports, in Docker's format: `*:8080->80/tcp`
    run_time: Micros = 0  # the longest time until a container exits without being stopped (x-sim)
    max_per_node: int = 0  # the most replicas on one node; 0 means no limit
    has_host_port: bool = False  # it publishes a port with `mode: host`, which is not in `ports`
    rollback_pace: tuple[int, ...] = ()  # during a rollback: its own parallelism, delay and monitor period
    #: Only the labels that the scenario names in `expect` or `when`, as others may be secret. None means absent.
    labels: tuple[tuple[str, str | None], ...] = ()
    exit_code: int = 0  # with which its containers exit after `run_time`. Always 0 in traces of 0.10.0 and earlier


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
    engine: str = ""  # the engine's version
    engine_labels: tuple[tuple[str, str], ...] = ()


class ClusterChanged(NamedTuple):
    """The cluster object was written. The dispatcher's `heartbeat_period` affects the convergence bound."""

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
    encrypted: bool = False  # for a network: whether its traffic is sent as ESP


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

    `ranks` groups the nodes just before the choice, best first: (penalized failures, tasks of this service, all tasks,
    number of nodes). `refusals` has (filter, number of rejected nodes, names of the first few).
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
    """No node is suitable; includes the explanation that `docker service ps` shows (SwarmKit scheduler/pipeline.go)."""

    task: str
    name: str
    explanation: str
    #: As in `TaskPlaced`. It covers all nodes, while `explanation` omits those that were checked before one passed.
    refusals: tuple[tuple[str, int, tuple[str, ...]], ...] = ()
    #: The node that would be suitable without the slot's old task, which a start-first update keeps running.
    holder: str = ""
    #: If other tasks of the batch were placed, the last node that the first pass over all nodes checked.
    asked_last: str = ""
    #: Each resource that keeps it from nodes that otherwise suit: the name (`cpus`, `memory` or a generic kind), the
    #: reserved amount, and the most that one of these nodes has free. The units are nano-CPUs, bytes and items.
    lacks: tuple[tuple[str, int, int], ...] = ()
    declined_by: str = ""  # the user's placement, if it chose none of the suitable nodes
    declined: tuple[str, ...] = ()  # these nodes
    never_suitable: tuple[str, ...] = ()  # the IDs of unavailable nodes that would refuse it even if available

    @property
    def holder_explanation(self) -> str:
        """A sentence saying that the slot's old task holds the needed resources, or "" if it does not."""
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


class RestartOverruled(NamedTuple):
    """A user's restart supervisor decided about the restart of `task` differently than its restart policy would."""

    task: str
    name: str


class DelayChosen(NamedTuple):
    """A user's component chose to wait for `delay` from now on. Emitted by orchestrator/restart and update.

    A restart supervisor holds back the replacement `task`, and a new leader asks it again. An updater waits between two
    slots of `service`, and `task` is then empty.
    """

    service: str
    task: str
    delay: Micros


class NodeRegistered(NamedTuple):
    """A node's agent opened a new session with the dispatcher (dispatcher.go `register`)."""

    node: str
    session: str
    leader: str


class GraceChosen(NamedTuple):
    """A user's dispatcher waits longer for a heartbeat than SwarmKit's would, and than it has done before.

    `is_unknown` is true if the node has not registered with this leader yet.
    """

    node: str
    grace: Micros
    is_unknown: bool


class HeartbeatExpired(NamedTuple):
    """The dispatcher got no heartbeat from a node for the grace period (dispatcher.go `nodeDown`)."""

    node: str
    silent: Micros
    grace: Micros


class SessionFailed(NamedTuple):
    """An agent's session ended; it will try another manager (agent/agent.go)."""

    node: str
    manager: str
    why: str


class StatusOverwritten(NamedTuple):
    """A late report of a task's `older` state replaced a `newer` one that the dispatcher had not written yet."""

    node: str
    task: str
    name: str
    newer: TaskState
    older: TaskState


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


class NetworkSyncAwaited(NamedTuple):
    """A task waits while its node joins an overlay network, because the member `peer` does not answer the sync.

    `why` describes the member, as in `is off`. The node gives up on it after `timeout`. Emitted by agent/overlays.
    """

    node: str
    task: str
    name: str
    peer: str
    why: str
    timeout: Micros


class NetworkSyncEnded(NamedTuple):
    """A task that had to wait for its node to join its overlay networks goes on. Emitted by agent/overlays."""

    node: str
    task: str
    name: str


class ImagePulled(NamedTuple):
    """A node pulled an image that it did not have. Emitted by sim/engine."""

    node: str
    image: str


class TagFollowed(NamedTuple):
    """A container's image has only a tag; `image` is what the tag resolves to on the node. Emitted by sim/engine."""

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

    `health` is `starting` just before a container with a health check starts, and later `healthy` or `unhealthy`.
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

    `sources` has items such as `volume data` for a local volume, and `/srv/db` for a host path.
    """

    node: str
    task: str
    name: str
    sources: tuple[str, ...]


class ContainerExited(NamedTuple):
    """A running container stopped. `why` is exited, killed, stopped or crash."""

    node: str
    task: str
    name: str
    service: str
    code: int
    why: str
    signalled_at: Micros | None = None  # when the engine sent it SIGTERM, if it did


class ContainerNotKilled(NamedTuple):
    """The engine gave up stopping a container that survives SIGKILL. Emitted by sim/shutdown."""

    node: str
    task: str
    name: str
    service: str


class NodeFailedTask(NamedTuple):
    """A task cannot start because of its node. Emitted by sim/engine.

    Either the node `is_broken` for all tasks, or another host has what this one lacks, such as a path or the image.
    """

    node: str
    task: str
    name: str
    service: str
    error: str
    is_broken: bool
    can_start_elsewhere: bool


class TaskNotSaved(NamedTuple):
    """An agent has accepted a task, but cannot save it on its full disk, so it goes no further. Emitted by agent."""

    node: str
    task: str
    name: str


class ContainerFailing(NamedTuple):
    """A container runs, or is about to, and fails its requests. Emitted by sim/program.

    `needs` is the unavailable service that it depends on, or "" if it hangs or its spec is known to fail. `reaction` is
    `exit` or `unhealthy`, which happens after at most `within` unless it recovers; or `fail`, which the swarm never
    notices. `why` is set if the needed service runs but cannot be found, or if the container's disk is full.
    """

    node: str
    task: str
    name: str
    service: str
    needs: str
    reaction: str
    within: Micros
    why: str = ""

    @property
    def reason(self) -> str:
        if self.needs:
            return f"it gets no answer from {self.needs}" + (f" ({self.why})" if self.why else "")
        if self.why:
            return self.why
        return "its spec is known to fail" if self.reaction == "exit" else "it hangs"


class ContainerRecovered(NamedTuple):
    """A failing container works again. `needs` is the service that came back, if any. Emitted by sim/program."""

    node: str
    task: str
    name: str
    service: str
    needs: str


class OutOfMemory(NamedTuple):
    """The kernel is about to kill a container. Emitted by sim/memory.

    `scope` is `limit` if it exceeded its own limit, or `node` if its node is full. `size` is that limit in bytes.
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
    """Gossip: a node begins to suspect a peer, after its own probes or by hearsay (SWIM section 4.2)."""

    node: str
    peer: str
    is_hearsay: bool = False  # another node told it. Traces up to 0.12 lack these suspicions


class PeerDeclaredDead(NamedTuple):
    """Gossip: a suspicion was not refuted in time, or the node heard so (memberlist suspicion.go)."""

    node: str
    peer: str


class PeerRecovered(NamedTuple):
    """Gossip: a suspected or dead peer is alive again."""

    node: str
    peer: str


class AccusationRefuted(NamedTuple):
    """Gossip: a node heard that it is `suspected` or `dead`, and raised its incarnation (SWIM section 4.2)."""

    node: str
    claim: str
    incarnation: int


class ProbeRescued(NamedTuple):
    """Gossip: a ping got no ack, but the peer answered a `helper`, or else over the `fallback` TCP."""

    node: str
    peer: str
    helper: str
    fallback: str


class GossipKeysOutdated(NamedTuple):
    """A node's gossip keys are so old that it and the other nodes can no longer decrypt each other's gossip.

    Emitted by node/keyrings. One of three keys is replaced every 12 hours; a node that misses two is cut off.
    """

    node: str
    silent: Micros  # the age of its keys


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


class GossipStarted(NamedTuple):
    """A node's gossip started after a join or a restart. It and its peers have none of each other's addresses."""

    node: str


class IngressAwaited(NamedTuple):
    """A node routes no published port until it has joined ingress, and the member `peer` does not answer the sync."""

    node: str
    peer: str
    why: str


class IngressJoined(NamedTuple):
    """A node that had to wait for a sync has joined ingress, and creates its load balancer."""

    node: str


class SuspicionListed(NamedTuple):
    """A node's gossip began or ceased to suspect a peer, for whatever reason. Recorded only if a condition needs it."""

    node: str
    peer: str
    is_suspected: bool


class PeersListed(NamedTuple):
    """A node's gossip began or ceased to count these peers as alive. Recorded only if a condition needs it."""

    node: str
    peers: tuple[str, ...]
    is_alive: bool


class AddressesLearned(NamedTuple):
    """A node can now send overlay traffic to a peer's containers. Emitted by gossip/addresses."""

    node: str
    peer: str


class AddressesDropped(NamedTuple):
    """A node can no longer send overlay traffic to a peer that has failed, left or restarted."""

    node: str
    peer: str


class RouteExpected(NamedTuple):
    """Clients reach this node's tasks again only `after` the end of the run. Emitted by runner/route_forecast."""

    node: str
    after: Micros


class RouteAssumed(NamedTuple):
    """A need counts as met without a common network, although gossip may have lost the needed task's announcement."""

    node: str
    service: str
    needs: str
    affected: tuple[str, ...]  # the service, and those that need it directly or indirectly


Event = NamedTuple

#: The events that gossip produces. The digest leaves them out, because some runs do not simulate gossip.
GOSSIP_EVENTS: frozenset[type] = frozenset(
    {PeerSuspected, PeerDeclaredDead, PeerRecovered, AccusationRefuted, ProbeRescued, EndpointLearned, EndpointDropped}
    | {GossipStarted, PeersListed, SuspicionListed, AddressesLearned, AddressesDropped, RouteExpected, RouteAssumed}
    | {IngressAwaited, IngressJoined}
)
#: The events that the digest leaves out: those that a run records only if it needs them, and those that others imply.
UNHASHED_EVENTS = GOSSIP_EVENTS | {ManagersListed, LogCompacted, StatusOverwritten, CallChanged}

#: Fields that the digest leaves out, so that adding them changed no digest. The scenario and the other fields
#: determine them, except for `has_gossip` and `labels`, on which the digest must not depend.
UNHASHED_FIELDS: dict[type, tuple[str, ...]] = {
    SwarmReady: ("has_gossip", "topics"),
    HostsReady: ("topics",),
    ContainerExited: ("signalled_at",),
    ContainerFailing: ("why",),
    ClientStarted: ("reuses_connections", "is_route_assumed"),
    ProxyListsTasks: ("virtual_ip_label",),
    StepSent: ("declared", "variant", "replicas", "timer"),
    StepAnswered: ("changes", "not_tried"),
    ClientSaid: ("action",),
    BecameCandidate: ("asked_by", "check_quorum", "dropped_requests"),
    VoteRefused: ("rule",),
    EntriesAppended: ("values", "kinds"),
    EntriesApplied: ("values",),
    RaftRestarted: ("first_index", "values", "given_terms", "kinds", "term_ends"),
    SteppedDown: ("peer", "peer_term"),
    ManagerStopped: ("disk_problem",),
    FaultStarted: (
        "direction",
        "share_ppm",
        "declared",
        "is_",
        "pull_delay",
        "unmountable",
        "groups",
        "declared_effect",
        "spares_log",
    ),
    FaultEnded: ("remaining", "declared_effect"),
    RepairMade: ("faults",),
    ObjectChanged: ("encrypted",),
    ServiceChanged: ("has_host_port", "rollback_pace", "labels", "exit_code"),
    TaskNotPlaced: ("lacks", "declined_by", "declined", "never_suitable"),
}

#: All event classes, in the order of this file.
EVENTS: tuple[type, ...] = tuple(
    value
    for value in list(globals().values())
    if isinstance(value, type) and issubclass(value, tuple) and hasattr(value, "_fields")
)
