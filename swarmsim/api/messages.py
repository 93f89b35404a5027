"""Defines the messages that machines send to each other. Most follow SwarmKit's api/*.proto.

A request gets a response (`machine.Call`); all other messages are one-way. Raft's messages are defined in
`raft.messages` and travel inside a `RaftEnvelope`. Gossip's messages are in `gossip.messages`.
"""

from typing import Any, NamedTuple

from .csi import VolumeAssignment
from .objects import Config, EncryptionKey, Node, NodeDescription, Secret, Task, TaskStatus
from .specs import ClusterSpec, ConfigSpec, NetworkSpec, NodeSpec, SecretSpec, ServiceSpec, VolumeSpec
from .states import Availability, Membership, NodeRole, TaskState
from .values import Micros

# ---- between managers ------------------------------------------------------------------------------------


class RaftEnvelope(NamedTuple):
    """A wrapper for one message of the Raft core, which includes the sender's id (Raft.StreamRaftMessage)."""

    message: Any


class SkipHeartbeats(NamedTuple):
    """The simulator's notice that the leader skips healthy heartbeats in this term. It is not a Raft message.

    A follower responds with `ResumeHeartbeats` if it disagrees, for example if it does not know that the index `commit`
    is committed. It also does so if a fault affected it after time `at`, because the leader may have restarted since.
    """

    term: int
    commit: int = 0
    at: int = 0


class ResumeHeartbeats(NamedTuple):
    """The simulator's notice that the leader must no longer skip heartbeats."""


class JoinRequest(NamedTuple):
    """A request to become a Raft member (RaftMembership.Join). Returns a `JoinResponse`."""

    node_id: str
    addr: str


class ResolveAddress(NamedTuple):
    """A request for the host of the member with this Raft id (Raft.ResolveAddress)."""

    raft_id: int


class JoinResponse(NamedTuple):
    """The new member's Raft id, and all members as (Raft id, `manager.membership.Member`)."""

    raft_id: int
    members: tuple[tuple[int, Any], ...]


class LeaveRequest(NamedTuple):
    """A request to remove a Raft member (RaftMembership.Leave)."""

    node_id: str


class TransferLeadership(NamedTuple):
    """The role manager's request that its own Raft member give up leadership. Returns when another member leads."""


class StartElection(NamedTuple):
    """An experiment's request that the member start an election now (etcd raft/node.go, `Campaign`)."""


class SetElectionTimer(NamedTuple):
    """An experiment's request that the member's election timer expire after `remaining` microseconds."""

    remaining: int


class ProposeEntries(NamedTuple):
    """An experiment's request to append this number of entries. Returns when they are appended, not committed."""

    entries: int
    value: str = "entry"


class ChangeMembers(NamedTuple):
    """An experiment's request for a membership change. Returns when the change is appended, not committed.

    `add` has (Raft id, `manager.membership.Member`), and `remove` Raft ids. Several changes use joint consensus.
    """

    add: tuple[tuple[int, Any], ...]
    remove: tuple[int, ...]


class AskToRead(NamedTuple):
    """An experiment's request for a linearizable read. Returns the index at which the member may read."""


class Received(NamedTuple):
    """The transport's acknowledgment of a Raft message. It is sent only if Raft itself will not respond."""


class MemberRemoved(NamedTuple):
    """The response to a Raft message from a removed member: `raft: member was removed from the cluster`."""


class Forwarded(NamedTuple):
    """A request that a follower forwards to the leader, with at most one hop (protobuf/plugin/raftproxy)."""

    request: Any
    origin: str  # the original caller's host
    certificate: Any = None  # the original caller's credentials


class IssueCertificate(NamedTuple):
    """A request for a first certificate (NodeCA.IssueNodeCertificate). Returns the new node's id."""

    host: str
    token: str
    availability: Availability = Availability.ACTIVE


class RenewCertificate(NamedTuple):
    """A request for a new certificate with the stored role (NodeCA.IssueNodeCertificate). Returns the node's id."""

    node_id: str


class GetRootCaCertificate(NamedTuple):
    """A request for the root, which needs no certificate (CA.GetRootCACertificate). Returns a `RootCaAnswer`."""


class RootCaAnswer(NamedTuple):
    """The name of the current root, and its digest as it appears in join tokens."""

    name: str
    digest: str


class CertificateStatus(NamedTuple):
    """A request that returns the node's `Certificate` once it is issued (NodeCA.NodeCertificateStatus)."""

    node_id: str


class GetUnlockKey(NamedTuple):
    """A manager's request for the unlock key (CA.GetUnlockKey). Returns an `UnlockKey`."""

    node_id: str


class UnlockKey(NamedTuple):
    """The unlock key, which is empty if autolock is off. A newer key has a higher `version` of the cluster object."""

    key: str
    version: int

    @property
    def human_readable(self) -> str:
        """The key as the raw API formats it (manager/encryption `HumanReadableKey`)."""
        return f"SWMKEY-1-{self.key}"


# ---- Dispatcher (manager/dispatcher) ------------------------------------------------------------------------


class SessionRequest(NamedTuple):
    """A request to open a session or resume `session_id` (Dispatcher.Session). Returns a `SessionMessage`."""

    node_id: str
    description: NodeDescription | None
    session_id: str
    addr: str = ""  # the connection's source address, which the transport would provide
    stream: int = 0  # a number that distinguishes one agent's streams, as the transport would


class SessionMessage(NamedTuple):
    """The response to a session request. It is sent again whenever one of its fields changes."""

    session_id: str
    node: Node | None
    managers: tuple[str, ...]  # host names of all Raft members
    network_keys: tuple[EncryptionKey, ...]
    ca_digest: str
    root: str = ""  # the name of the current root


class SessionEnded(NamedTuple):
    """A notice that the dispatcher or a proxy ended the stream, for example with `node must disconnect`."""

    session_id: str
    why: str


class WakeAgent(NamedTuple):
    """The simulator's request that an agent resume its skipped heartbeats, because the next response would differ."""

    session_id: str


class HeartbeatRequest(NamedTuple):
    """An agent's heartbeat (Dispatcher.Heartbeat). Returns a `heartbeat.Pulse`.

    If `skipping` is true, the sender saw no network faults at time `at`, and will skip heartbeats until a fault occurs.
    The dispatcher ignores the flag if a fault has occurred since `at`, because the sender may be gone.
    """

    node_id: str
    session_id: str
    skipping: bool = False
    at: Micros = 0


class UpdateTaskStatusRequest(NamedTuple):
    """An agent's report of (task id, status, cause) updates (Dispatcher.UpdateTaskStatus). Returns None."""

    node_id: str
    session_id: str
    updates: tuple[tuple[str, TaskStatus | None, int], ...]


class UpdateVolumeStatusRequest(NamedTuple):
    """An agent's report of the ids of unpublished volumes (Dispatcher.UpdateVolumeStatus). Returns None."""

    node_id: str
    session_id: str
    unpublished: tuple[str, ...]


class AssignmentsRequest(NamedTuple):
    """A request to open the assignments stream (Dispatcher.Assignments). Returns a complete `AssignmentsMessage`."""

    node_id: str
    session_id: str
    stream: int = 0


class AssignmentsMessage(NamedTuple):
    """A node's assignments. A complete message replaces them all; an incremental one changes version `applies_to`."""

    complete: bool
    applies_to: str
    results_in: str
    tasks: tuple[tuple[Task, int], ...]  # (task, cause)
    secrets: tuple[Secret, ...] = ()
    configs: tuple[Config, ...] = ()
    removed_tasks: tuple[str, ...] = ()
    removed_secrets: tuple[str, ...] = ()
    removed_configs: tuple[str, ...] = ()
    volumes: tuple[VolumeAssignment, ...] = ()
    removed_volumes: tuple[VolumeAssignment, ...] = ()
    session_id: str = ""  # stands for the gRPC stream, which ends with its session


class ToAgent(NamedTuple):
    """A message from the dispatcher to an agent, relayed by the manager that the agent is connected to."""

    node: str  # the agent's host
    message: Any


# ---- Control API (manager/controlapi) ------------------------------------------------------------------------


class CreateService(NamedTuple):
    spec: ServiceSpec


class UpdateService(NamedTuple):
    """A request to update a service that the caller read at `version`. `rollback` swaps in the previous spec."""

    service_id: str
    version: int | None
    spec: ServiceSpec | None
    rollback: bool = False


class RemoveService(NamedTuple):
    service_id: str


class GetService(NamedTuple):
    """A request for a service object, by id or name."""

    service: str


class ListServiceStatuses(NamedTuple):
    """A request for the task counts of services. Returns a `ServiceStatus` for each id."""

    services: tuple[str, ...]


class ServiceStatus(NamedTuple):
    """A service's task counts. `running` ignores the desired state, and `completed` is for a job's current run."""

    service_id: str
    desired: int = 0
    running: int = 0
    completed: int = 0


class UpdateNode(NamedTuple):
    node_id: str
    version: int | None
    spec: NodeSpec | None


#: The label that a `Touch` can add.
OTHER_CLIENT_LABEL = "swarmsim.other-client"


class Touch(NamedTuple):
    """Give an object a new version, and perhaps a label. It stands for another client, and is not in SwarmKit."""

    kind: str
    reference: str
    adds_label: bool = False


class RemoveNode(NamedTuple):
    node_id: str
    force: bool = False


class GetNode(NamedTuple):
    """A request for a node object, by id or hostname."""

    node: str


class ListManagers(NamedTuple):
    """A request for (node id, reachable from the leader) of each Raft member, like `ManagerStatus` in ListNodes."""


class GetTask(NamedTuple):
    task_id: str


class CreateNetwork(NamedTuple):
    spec: NetworkSpec


class RemoveNetwork(NamedTuple):
    network_id: str


class CreateSecret(NamedTuple):
    spec: SecretSpec


class UpdateSecret(NamedTuple):
    """A request to update a secret. Only its labels may change."""

    secret_id: str
    version: int | None
    spec: SecretSpec


class RemoveSecret(NamedTuple):
    secret_id: str


class CreateConfig(NamedTuple):
    spec: ConfigSpec


class UpdateConfig(NamedTuple):
    """A request to update a config. Only its labels may change."""

    config_id: str
    version: int | None
    spec: ConfigSpec


class RemoveConfig(NamedTuple):
    config_id: str


class CreateVolume(NamedTuple):
    """A request for a cluster (CSI) volume: `docker volume create --driver` with any cluster volume flag."""

    spec: VolumeSpec | None


class UpdateVolume(NamedTuple):
    """A request to update a volume. Only its labels and its availability may change."""

    volume_id: str
    version: int | None
    spec: VolumeSpec | None


class RemoveVolume(NamedTuple):
    """A request to remove a volume. Without `force`, the object stays until the driver has deleted the volume."""

    volume_id: str
    force: bool = False


class GetVolume(NamedTuple):
    """A request for a volume object, by id or name."""

    volume: str


class UpdateCluster(NamedTuple):
    """A request from `docker swarm update`, `swarm join-token --rotate` or `swarm unlock-key --rotate`."""

    version: int | None
    spec: ClusterSpec | None
    rotate_worker_token: bool = False
    rotate_manager_token: bool = False
    rotate_unlock_key: bool = False


class ListObjects(NamedTuple):
    """A request for the objects in the store's table `kind`, as in Docker's `ls`. Returns a tuple sorted by id.

    An object must match at least one value of every non-empty filter, but all values of `labels` and `node_labels`.
    A label with an empty value matches any value. Names are compared exactly.
    """

    kind: str
    names: tuple[str, ...] = ()
    name_prefixes: tuple[str, ...] = ()
    id_prefixes: tuple[str, ...] = ()
    labels: tuple[tuple[str, str], ...] = ()  # for a node, the engine's labels; for a task, the service's
    # For nodes only (`node_labels` are those in the node's spec):
    node_labels: tuple[tuple[str, str], ...] = ()
    roles: tuple[NodeRole, ...] = ()
    memberships: tuple[Membership, ...] = ()
    # For tasks only:
    services: tuple[str, ...] = ()
    nodes: tuple[str, ...] = ()
    desired_states: tuple[TaskState, ...] = ()


class GetNetwork(NamedTuple):
    """A request for a network object, by id or name."""

    network: str


class GetSecret(NamedTuple):
    """A request for a secret object without its data, by id or name."""

    secret: str


class GetConfig(NamedTuple):
    config: str


class GetCluster(NamedTuple):
    """A request for the cluster object without its keys, by id or name."""

    cluster: str = "default"


# ---- within one manager --------------------------------------------------------------------------------------


class Committed(NamedTuple):
    """The changes of one commit, sent to each subscribed machine of the manager (store/watch).

    `index` is the Raft index, and `changes` are `store.actions.Change` tuples.
    """

    index: int  # type: ignore[assignment]
    changes: tuple[Any, ...]


class LeadershipChanged(NamedTuple):
    """A notice from raft_node to start or stop the leader-only components (raft.go `IsLeader`, `IsFollower`)."""

    leader: bool
    term: int


class MembersChanged(NamedTuple):
    """A notice that the list of Raft members changed. The dispatcher sends the list to every session."""

    hosts: tuple[str, ...]


class RemovedFromRaft(NamedTuple):
    """A notice from raft_node that this member was removed, so its manager must stop (raft.go `RemovedFromRaft`)."""


class UnlockKeyChanged(NamedTuple):
    """A notice that the store has a new unlock key, with which the node must encrypt its own key ("" for none)."""

    key: str
    version: int  # the version of the cluster object


class RotateLogKey(NamedTuple):
    """A node's request that its Raft member encrypt the log with a new key from now on. Returns immediately."""

    pending: str


class LogRewritten(NamedTuple):
    """A notice that no data on disk is encrypted with the old key anymore."""

    key: str


class ManagerFailed(NamedTuple):
    """A notice from raft_node that its loop failed, so its manager must stop (manager.go `Run`)."""

    why: str
    disk_problem: str  # as in `ManagerStopped`


class LeaveSwarm(NamedTuple):
    """A command to the local agent to remove all tasks without notifying a manager (agent/agent.go `Leave`)."""


class NodeInfoUpdated(NamedTuple):
    """The node object, managers and root from a session message, which the agent passes to its node (node.go)."""

    node: Node
    managers: tuple[str, ...]
    root: str = ""


class CertificateReplaced(NamedTuple):
    """A notice to the agent that its node has a new certificate.

    If the issuer has changed, the agent opens a new session with the new TLSInfo. A new role keeps the session open.
    """

    issuer: str = ""


class AgentFailed(NamedTuple):
    """A notice to the node that its agent has stopped and will not reconnect (agent.go `a.err`)."""

    error: Exception


class KeepAlive(NamedTuple):
    """A request to the gRPC health service. Returns True, which means that "Raft" is SERVING."""

    service: str = "Raft"
