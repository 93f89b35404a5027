"""Defines the objects in the cluster's replicated store (SwarmKit api/objects.proto).

All managers' stores share the same objects, so never change one in place; `evolve` returns a changed copy. The classes
are not frozen, because that is slower and a run creates hundreds of thousands of objects. (A test freezes them to check
that nothing modifies them.) An object's `version` is the Raft index at the start of the transaction that last wrote it.
`created_at` and `updated_at` are the leader's simulated time in microseconds.
"""

from collections.abc import Mapping
from dataclasses import field
from typing import Any, NamedTuple, Self

from .records import dataclass
from .specs import (
    ClusterSpec,
    ConfigSpec,
    Driver,
    EndpointSpec,
    GenericResource,
    NetworkSpec,
    NodeSpec,
    Platform,
    PortConfig,
    Resources,
    RootCertificate,
    SecretSpec,
    ServiceSpec,
    TaskSpec,
    Topology,
    VolumeSpec,
)
from .states import IssuanceState, NodeRole, NodeState, PublishState, TaskState, UpdateState
from .values import Micros


def _generate_evolve(cls: Any) -> Any:
    """Generate a fast `evolve` method for one class, with a parameter for each field."""
    parameters = "".join(f"{name}=_unchanged, " for name in cls.__slots__)
    lines = [
        f"def evolve(self, {parameters}**_unknown):",
        "_copy = _new(self.__class__)",
        *(f"_copy.{name} = self.{name} if {name} is _unchanged else {name}" for name in cls.__slots__),
        "if _unknown: raise AttributeError(f'{type(self).__name__} has no field {min(_unknown)!r}')",
        "return _copy",
    ]
    scope: dict[str, Any] = {"_unchanged": object(), "_new": object.__new__}
    exec("\n ".join(lines), scope)  # the space indents the function's body
    return scope["evolve"]


class Evolving:
    """A base class that provides `evolve`, which is faster than `dataclasses.replace` because it skips `__init__`."""

    __slots__ = ()

    def evolve(self, **changes: Any) -> Self:
        """Return a copy with these changes. Raises AttributeError for an unknown field."""
        # The first call replaces this method with one that is generated for the class.
        type(self).evolve = _generate_evolve(type(self))  # type: ignore[method-assign]
        return self.evolve(**changes)


@dataclass(slots=True)
class TaskStatus(Evolving):
    """A task's observed state. `timestamp` is by the agent's clock, and `applied_at` is when the leader stored it."""

    state: TaskState
    message: str = ""
    err: str = ""
    timestamp: Micros = 0
    exit_code: int | None = None
    applied_by: str = ""
    applied_at: Micros = 0  # 0 until an agent has reported


@dataclass(slots=True)
class NetworkAttachment(Evolving):
    """A network, and the addresses in CIDR notation that were allocated on it."""

    network_id: str
    addresses: tuple[str, ...] = ()
    aliases: tuple[str, ...] = ()


@dataclass(slots=True)
class Endpoint(Evolving):
    """A service's allocated ports, and its virtual IP on each network."""

    spec: EndpointSpec
    ports: tuple[PortConfig, ...] = ()
    virtual_ips: tuple[tuple[str, str], ...] = ()  # (network id, CIDR)


@dataclass(slots=True)
class VolumeAttachment(Evolving):
    """The cluster volume that the scheduler chose for one of a task's mounts."""

    id: str
    source: str
    target: str


@dataclass(slots=True)
class Task(Evolving):
    """One attempt to run a service's container. A task is never restarted, only replaced.

    `slot` numbers a replicated service's tasks from 1. A global service's tasks have slot 0, and differ in `node_id`.
    `spec_version` is the version of the service's spec from which the task was created.
    """

    id: str
    service_id: str
    spec: TaskSpec
    status: TaskStatus
    desired_state: TaskState
    slot: int = 0
    node_id: str = ""
    spec_version: int | None = None
    service_name: str = ""
    service_labels: Mapping[str, str] = field(default_factory=dict)
    endpoint_spec: EndpointSpec | None = None  # copied from the service, to detect when the task is outdated
    networks: tuple[NetworkAttachment, ...] = ()
    endpoint: Endpoint | None = None
    log_driver: Driver | None = None
    assigned_generic: tuple[GenericResource, ...] = ()
    job_iteration: int | None = None
    volumes: tuple[VolumeAttachment, ...] = ()
    version: int = 0
    created_at: Micros = 0
    updated_at: Micros = 0

    @property
    def state(self) -> TaskState:
        return self.status.state

    @property
    def name(self) -> str:
        """The display name: `web.3`, or `agent.w1` for a task in slot 0 (docker/cli task/print.go).

        A replicated job's slots start at 0, so its tasks are `job.w1` (`job.` until it is scheduled), `job.1`, `job.2`.
        """
        return f"{self.service_name}.{self.slot or self.node_id}"


@dataclass(slots=True)
class UpdateStatus(Evolving):
    state: UpdateState
    message: str = ""
    started_at: Micros = 0
    completed_at: Micros | None = None


@dataclass(slots=True)
class Service(Evolving):
    id: str
    spec: ServiceSpec
    spec_version: int = 0
    previous_spec: ServiceSpec | None = None
    previous_spec_version: int | None = None
    endpoint: Endpoint | None = None
    update_status: UpdateStatus | None = None
    job_iteration: int | None = None
    job_last_execution: Micros = 0
    version: int = 0
    created_at: Micros = 0
    updated_at: Micros = 0

    @property
    def name(self) -> str:
        return self.spec.name


LINUX = Platform("linux", "x86_64")
DEFAULT_NODE_RESOURCES = Resources(4_000_000_000, 8 << 30)
#: The drivers that an engine has without any installed plugins (`docker info`, Plugins).
LOG_DRIVERS = ("awslogs", "fluentd", "gcplogs", "gelf", "journald", "json-file", "local", "splunk", "syslog")
NETWORK_DRIVERS = ("bridge", "host", "ipvlan", "macvlan", "null", "overlay")
BUILT_IN_PLUGINS = (
    *(("Log", name) for name in LOG_DRIVERS),
    *(("Network", name) for name in NETWORK_DRIVERS),
    ("Volume", "local"),
)


@dataclass(slots=True)
class NodeCsiInfo(Evolving):
    """A CSI driver's description of a node: the driver's own id for the node, and the node's location."""

    plugin: str
    node_id: str = ""
    topology: Topology | None = None
    max_volumes: int = 0


#: The Docker version whose engine and client are simulated. docs/fidelity.md lists the parts that follow another one.
DOCKER_VERSION = "29.7.2"


@dataclass(slots=True)
class NodeDescription(Evolving):
    """The description that a node sends when it registers."""

    hostname: str
    platform: Platform = LINUX
    resources: Resources = DEFAULT_NODE_RESOURCES
    engine_labels: Mapping[str, str] = field(default_factory=dict)
    engine_version: str = DOCKER_VERSION
    plugins: tuple[tuple[str, str], ...] = BUILT_IN_PLUGINS
    tls_issuer: str = ""
    csi: tuple[NodeCsiInfo, ...] = ()


@dataclass(slots=True)
class NodeStatus(Evolving):
    state: NodeState = NodeState.UNKNOWN
    message: str = ""
    addr: str = ""


@dataclass(slots=True)
class Certificate(Evolving):
    """The state of a node's certificate in the store. Keys and bytes are not modelled."""

    role: NodeRole = NodeRole.WORKER
    status: IssuanceState = IssuanceState.ISSUED
    err: str = ""
    serial: int = 0
    issuer: str = ""
    not_after: Micros = 0
    vouched_by: str = ""  # the previous root, if it cross-signed the issuer during a rotation
    organisation: str = ""  # the id of the cluster
    not_before: Micros = 0


@dataclass(slots=True)
class Node(Evolving):
    """A member of the swarm. `role` is its observed role, and `spec.desired_role` is the requested one."""

    id: str
    spec: NodeSpec
    role: NodeRole = NodeRole.WORKER
    status: NodeStatus = field(default_factory=NodeStatus)
    description: NodeDescription | None = None
    certificate: Certificate = field(default_factory=Certificate)
    attachments: tuple[NetworkAttachment, ...] = ()
    version: int = 0
    created_at: Micros = 0
    updated_at: Micros = 0

    @property
    def hostname(self) -> str:
        return self.description.hostname if self.description else self.id


class Subnet(NamedTuple):
    """A subnet that was allocated to a network: its CIDR, gateway and VXLAN id."""

    subnet: str
    gateway: str
    vni: int


@dataclass(slots=True)
class Network(Evolving):
    """A network. Once it is allocated, `subnet`, `gateway` and `vni` describe its first subnet."""

    id: str
    spec: NetworkSpec
    subnet: str = ""
    gateway: str = ""
    vni: int = 0
    predefined: bool = False
    more_subnets: tuple[Subnet, ...] = ()
    version: int = 0
    created_at: Micros = 0
    updated_at: Micros = 0

    @property
    def name(self) -> str:
        return self.spec.name


@dataclass(slots=True)
class Secret(Evolving):
    """A secret. An `internal` one is a driver's value for a single task, and is sent only to that task's node."""

    id: str
    spec: SecretSpec
    internal: bool = False
    version: int = 0
    created_at: Micros = 0
    updated_at: Micros = 0

    @property
    def name(self) -> str:
        return self.spec.name


@dataclass(slots=True)
class Config(Evolving):
    id: str
    spec: ConfigSpec
    version: int = 0
    created_at: Micros = 0
    updated_at: Micros = 0

    @property
    def name(self) -> str:
        return self.spec.name


@dataclass(slots=True)
class VolumeInfo(Evolving):
    """The driver's description of a volume that it has created. `volume_id` is the driver's own id for it."""

    volume_id: str
    capacity_bytes: int = 0
    context: Mapping[str, str] = field(default_factory=dict)
    topologies: tuple[Topology, ...] = ()  # where it is accessible; empty means everywhere


@dataclass(slots=True)
class VolumePublishStatus(Evolving):
    """A volume's state on one node. `context` is returned by the driver's controller when it publishes the volume."""

    node_id: str
    state: PublishState = PublishState.PENDING_PUBLISH
    message: str = ""
    context: Mapping[str, str] = field(default_factory=dict)


@dataclass(slots=True)
class Volume(Evolving):
    """A cluster (CSI) volume. `info` is None until the driver has created it, and no task can use it before then."""

    id: str
    spec: VolumeSpec
    publish_status: tuple[VolumePublishStatus, ...] = ()
    info: VolumeInfo | None = None
    pending_delete: bool = False
    version: int = 0
    created_at: Micros = 0
    updated_at: Micros = 0

    @property
    def name(self) -> str:
        return self.spec.name


@dataclass(slots=True)
class RootRotation(Evolving):
    """The new root during a rotation. `cross_signed` is its certificate, signed by the current root."""

    ca_cert: RootCertificate
    ca_key: str
    cross_signed: RootCertificate


@dataclass(slots=True)
class RootCa(Evolving):
    """The cluster's root of trust. If `ca_key` is empty, only an external CA can sign."""

    ca_cert: RootCertificate
    ca_key: str = ""
    rotation: RootRotation | None = None
    last_forced_rotation: int = 0

    @property
    def signer(self) -> RootCertificate:
        """The root that issues certificates: the new one during a rotation (ca/reconciler.go `IssuerFromAPIRootCA`)."""
        return self.ca_cert if self.rotation is None else self.rotation.ca_cert


#: The root of a cluster object that is created without one.
DEFAULT_ROOT = RootCa(RootCertificate("root", "root-key"), "root-key")


@dataclass(slots=True)
class EncryptionKey(Evolving):
    """A gossip or IPsec key. Only its identity is modelled, not its bytes."""

    subsystem: str
    lamport: int
    key: str


@dataclass(slots=True)
class Cluster(Evolving):
    """The single cluster object, named "default", with the swarm's settings, root CA, join tokens and keys."""

    id: str
    spec: ClusterSpec
    ca_digest: str = ""
    join_token_worker: str = ""
    join_token_manager: str = ""
    network_keys: tuple[EncryptionKey, ...] = ()
    lamport: int = 0
    unlock_key: str = ""
    blacklisted: tuple[tuple[str, Micros], ...] = ()  # (node id, certificate's expiry)
    root: RootCa = field(default_factory=lambda: DEFAULT_ROOT)
    version: int = 0
    created_at: Micros = 0
    updated_at: Micros = 0

    @property
    def name(self) -> str:
        return self.spec.name
