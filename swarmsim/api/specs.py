"""Specs: what the user wants (SwarmKit api/specs.proto, in the fields that the control plane acts on).

All are immutable and compare by value: "is this task dirty?" is a deep comparison of two task specs.
Durations are whole microseconds, CPUs are nano-CPUs, memory is bytes. None means "not given", which in
SwarmKit is often not the same as the default. `unsimulated` holds the parts of an Engine API request that have no
field here (see `docker_json.unsimulated`).
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from enum import IntEnum
from pathlib import PurePosixPath
from typing import Any, Self

from .states import Availability, Membership, NodeRole
from .values import Micros

#: api/defaults/service.go `Service.Task.Restart`.
DEFAULT_RESTART_DELAY: Micros = 5_000_000
#: api/defaults/service.go `Service.Update`, `Service.Rollback`.
DEFAULT_MONITOR: Micros = 5_000_000


class RestartCondition(IntEnum):
    NONE = 0
    ON_FAILURE = 1
    ANY = 2


class FailureAction(IntEnum):
    PAUSE = 0
    CONTINUE = 1
    ROLLBACK = 2


class UpdateOrder(IntEnum):
    STOP_FIRST = 0
    START_FIRST = 1


class PublishMode(IntEnum):
    INGRESS = 0
    HOST = 1


class ResolutionMode(IntEnum):
    VIP = 0
    DNSRR = 1


class VolumeScope(IntEnum):
    """On how many nodes at once a cluster volume may be used (api/types.proto `VolumeAccessMode.Scope`)."""

    SINGLE_NODE = 0
    MULTI_NODE = 1


class VolumeSharing(IntEnum):
    """By how many tasks at once, and how (api/types.proto `VolumeAccessMode.Sharing`)."""

    NONE = 0
    READ_ONLY = 1
    ONE_WRITER = 2
    ALL = 3


class Spec:
    """Specs never change. Like the objects of the store, they are copied with `evolve`."""

    __slots__ = ()

    def evolve(self, **changes: Any) -> Self:
        return replace(self, **changes)  # type: ignore[type-var]


@dataclass(frozen=True, slots=True)
class RestartPolicy(Spec):
    """`condition` ANY is the default of a service without a policy; `delay` None means 5 s (api/defaults)."""

    condition: RestartCondition = RestartCondition.ANY
    delay: Micros | None = None
    max_attempts: int = 0  # 0: unlimited
    window: Micros | None = None  # None or 0: unbounded


@dataclass(frozen=True, slots=True)
class UpdateConfig(Spec):
    """A rolling update's (or rollback's) pace. `parallelism` 0: all at once; `monitor` None means 5 s."""

    parallelism: int = 1
    delay: Micros = 0
    failure_action: FailureAction = FailureAction.PAUSE
    monitor: Micros | None = None
    max_failure_ratio: float = 0.0
    order: UpdateOrder = UpdateOrder.STOP_FIRST


def monitor_period(config: UpdateConfig | None) -> Micros:
    """How long an update or rollback watches a new task for failure: the configured period, or SwarmKit's default."""
    return DEFAULT_MONITOR if config is None or config.monitor is None else config.monitor


@dataclass(frozen=True, slots=True)
class GenericResource(Spec):
    """One kind of user-defined resource: a count, or named values (`names`); never both."""

    kind: str
    count: int = 0
    names: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Resources(Spec):
    nano_cpus: int = 0
    memory_bytes: int = 0
    generic: tuple[GenericResource, ...] = ()
    pids: int = 0


NO_RESOURCES = Resources()


@dataclass(frozen=True, slots=True)
class ResourceRequirements(Spec):
    limits: Resources = NO_RESOURCES
    reservations: Resources = NO_RESOURCES


@dataclass(frozen=True, slots=True)
class Platform(Spec):
    os: str = ""
    architecture: str = ""

    def __str__(self) -> str:
        return f"{self.os}/{self.architecture}"


def read_platform(value: Any) -> Platform:
    os, _, architecture = value.partition("/") if isinstance(value, str) else ("", "", "")
    if not os or not architecture or "/" in architecture:
        raise ValueError(f"`{value}` is not a valid platform; write linux/aarch64 or windows/x86_64")
    return Platform(os, architecture)


def read_platforms(value: Any) -> tuple[Platform, ...]:
    """Of an image: one, or a list of them. A swarm looks at no variant (`linux/arm64/v8`)."""
    words = value if isinstance(value, list | tuple) else [value]
    return tuple(read_platform(re.sub(r"/v\d+$", "", one) if isinstance(one, str) else one) for one in words)


@dataclass(frozen=True, slots=True)
class Placement(Spec):
    """`constraints` as text (`node.role==manager`), `preferences` as spread descriptors (`node.labels.zone`)."""

    constraints: tuple[str, ...] = ()
    preferences: tuple[str, ...] = ()
    max_replicas: int = 0  # per node; 0: no limit
    platforms: tuple[Platform, ...] = ()


@dataclass(frozen=True, slots=True)
class PortConfig(Spec):
    name: str = ""
    protocol: str = "tcp"  # tcp, udp, sctp
    target_port: int = 0
    published_port: int = 0  # 0: the allocator picks one (ingress mode)
    publish_mode: PublishMode = PublishMode.INGRESS


@dataclass(frozen=True, slots=True)
class EndpointSpec(Spec):
    mode: ResolutionMode = ResolutionMode.VIP
    ports: tuple[PortConfig, ...] = ()


@dataclass(frozen=True, slots=True)
class NetworkAttachmentConfig(Spec):
    """`target` is the network's name as the user wrote it, or its id."""

    target: str
    aliases: tuple[str, ...] = ()
    driver_opts: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class HealthConfig(Spec):
    """None: not given (inherit from the image). `test` ('NONE',) switches the image's check off."""

    test: tuple[str, ...] = ()
    interval: Micros | None = None
    timeout: Micros | None = None
    start_period: Micros | None = None
    start_interval: Micros | None = None
    retries: int = 0


@dataclass(frozen=True, slots=True)
class Mount(Spec):
    type: str  # bind, volume, tmpfs, npipe, cluster
    target: str
    source: str = ""
    read_only: bool = False
    consistency: str = ""
    volume_driver: str = ""
    options: Mapping[str, Any] = field(default_factory=dict)

    @property
    def local_data(self) -> str:
        """What a container may write here and only this node has: `volume data`, `/srv/db`; "" if nothing."""
        if self.read_only or not self.source or self.is_in_memory:
            return ""
        if self.type == "bind":
            return "" if _is_of_the_host(self.source) else self.source
        remote = self._file_system in _REMOTE or self._file_system.startswith("fuse.")
        return f"volume {self.source}" if self.type == "volume" and self.volume_driver in _LOCAL and not remote else ""

    @property
    def is_in_memory(self) -> bool:
        """Is it a tmpfs, or a volume that is one?"""
        return "tmpfs" in (self.type, self._file_system)

    @property
    def _file_system(self) -> str:
        return str(dict(self.options.get("driver_opts") or {}).get("type", ""))


def _is_of_the_host(path: str) -> bool:
    path = path.rstrip("/") + "/"
    return path in _WHOLE_HOST or path.startswith(_OF_THE_HOST) or path.endswith(".sock/")


#: Paths that belong to the host itself, with all that is below them: sockets, devices, its settings and logs.
_OF_THE_HOST = (
    "/var/run/", "/run/", "/dev/", "/proc/", "/sys/", "/etc/", "/lib/", "/var/log/",
    "/usr/bin/", "/usr/sbin/", "/usr/lib/", "/usr/src/", "/usr/local/bin/", "/usr/share/zoneinfo/",
)  # fmt: skip
#: Folders that agents mount to watch the host. A folder below one of them can hold an application's data.
_WHOLE_HOST = ("/", "/usr/", "/tmp/", "/var/lib/docker/", "/var/lib/docker/volumes/", "/var/lib/docker/containers/")
_LOCAL = ("", "local", "local-persist")
#: File systems that the local driver mounts over the network.
_REMOTE = ("nfs", "nfs4", "cifs", "smb3", "ceph", "glusterfs")


@dataclass(frozen=True, slots=True)
class FileReference(Spec):
    """A secret or a config that a container mounts: `name` in the cluster, `target` file, owner and mode.

    `id` empty: the one that has the name when the service is created; a file in use cannot be removed.
    """

    name: str
    target: str
    uid: str = "0"
    gid: str = "0"
    mode: int = 0o444
    id: str = ""


Times = tuple[Micros, Micros]  # both ends included; equal ends: always that


@dataclass(frozen=True, slots=True)
class ContainerBehaviour(Spec):
    """How the simulated container of a task behaves (`x-sim`). Assumed, not measured.

    `run` None: until it is told to stop. `stop_exit`: its exit code then. `listen`: how long after its start it accepts
    connections. `health`: how long after its start the probes of its health check succeed; None: the image has no check
    of its own. `fail`: what fails, after its time. `on_stop` "complete": as SwarmKit's own executor of containers
    that do nothing, which no engine keeps.

    For bind mounts: only these nodes have `paths`, these nodes lack `missing`, and `shared` is one folder on all nodes.
    """

    pull: Times = (2_000_000, 2_000_000)
    start: Times = (500_000, 500_000)
    stop: Times = (500_000, 500_000)
    run: Times | None = None
    exit: int = 0
    on_stop: str = "shutdown"  # or "complete"
    stop_exit: int = 143  # 128 + SIGTERM
    health: Times | None = None
    listen: Times = (0, 0)
    fail: str = "none"  # or "pull", "start"
    paths: tuple[tuple[str, tuple[str, ...]], ...] = ()  # (node, paths)
    missing: tuple[tuple[str, tuple[str, ...]], ...] = ()
    shared: tuple[str, ...] = ()
    needs: tuple[tuple[str, str], ...] = ()  # (full name of a service, reaction: exit, unhealthy or fail)
    needs_timeout: Times = (1_000_000, 1_000_000)  # until it exits
    memory: int = 0  # bytes that it really uses; 0: its reservation
    proxy_refresh: Micros | None = None  # of its own list of tasks; 0: it has none; None: decided by its image
    starts_on: tuple[str, ...] = ()  # the node of the first task of each slot

    def lacks(self, node: str, source: str) -> bool:
        """Is there no such path on that node? What nobody says of a path is assumed: every node has it."""
        if is_within(source, dict(self.missing).get(node, ())):
            return True
        known = [path for _, paths in self.paths for path in paths]
        return is_within(source, known) and not is_within(source, dict(self.paths).get(node, ()))

    def shares(self, source: str) -> bool:
        return is_within(source, self.shared)


def is_within(source: str, paths: Iterable[str]) -> bool:
    """Is it one of the paths, or below one?"""
    return any(PurePosixPath(source).is_relative_to(path) for path in paths)


DEFAULT_BEHAVIOUR = ContainerBehaviour()


@dataclass(frozen=True, slots=True)
class ContainerSpec(Spec):
    """What runs in a task. Fields the control plane never reads live in `options` under Compose's own keys."""

    image: str
    command: tuple[str, ...] = ()
    args: tuple[str, ...] = ()
    hostname: str = ""
    env: tuple[str, ...] = ()
    dir: str = ""
    user: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)
    mounts: tuple[Mount, ...] = ()
    secrets: tuple[FileReference, ...] = ()
    configs: tuple[FileReference, ...] = ()
    healthcheck: HealthConfig | None = None
    stop_grace_period: Micros | None = None  # None: 10 s (api/defaults)
    stop_signal: str = ""
    init: bool | None = None
    isolation: str = ""
    options: Mapping[str, Any] = field(default_factory=dict)
    # Physics, not software: a change of it does not make a task dirty.
    behaviour: ContainerBehaviour = field(default=DEFAULT_BEHAVIOUR, compare=False, repr=False)
    # When registry credentials were sent with it (`PullOptions`). New credentials replace no running task.
    credentials: Micros | None = field(default=None, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Driver(Spec):
    name: str
    options: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class NetworkAttachmentSpec(Spec):
    """No container of the swarm's: a node's own container, `container_id`, is attached to a network (`docker run`)."""

    container_id: str


@dataclass(frozen=True, slots=True)
class GenericRuntimeSpec(Spec):
    """Something else than a container; `payload` is (type, content), None where it is missing."""

    kind: str
    payload: tuple[str, bytes] | None = None


#: What stands in `TaskSpec.container` of a task that runs no container: see `TaskSpec.runtime`.
NO_CONTAINER = ContainerSpec("")


@dataclass(frozen=True, slots=True)
class TaskSpec(Spec):
    """`runtime`: what runs in place of a container, if not None; `container` is then `NO_CONTAINER`."""

    container: ContainerSpec
    resources: ResourceRequirements | None = None
    restart: RestartPolicy | None = None
    placement: Placement | None = None
    log_driver: Driver | None = None
    networks: tuple[NetworkAttachmentConfig, ...] = ()
    force_update: int = 0
    runtime: NetworkAttachmentSpec | GenericRuntimeSpec | None = None
    unsimulated: str = field(default="", repr=False)


@dataclass(frozen=True, slots=True)
class Replicated(Spec):
    replicas: int = 1


@dataclass(frozen=True, slots=True)
class Global(Spec):
    pass


@dataclass(frozen=True, slots=True)
class ReplicatedJob(Spec):
    max_concurrent: int = 1
    total_completions: int = 1


@dataclass(frozen=True, slots=True)
class GlobalJob(Spec):
    pass


ServiceMode = Replicated | Global | ReplicatedJob | GlobalJob


@dataclass(frozen=True, slots=True)
class ServiceSpec(Spec):
    name: str
    task: TaskSpec
    mode: ServiceMode = Replicated()
    labels: Mapping[str, str] = field(default_factory=dict)
    update: UpdateConfig | None = None
    rollback: UpdateConfig | None = None
    endpoint: EndpointSpec | None = None
    unsimulated: str = field(default="", repr=False)


@dataclass(frozen=True, slots=True)
class NodeSpec(Spec):
    labels: Mapping[str, str] = field(default_factory=dict)
    desired_role: NodeRole = NodeRole.WORKER
    membership: Membership = Membership.ACCEPTED
    availability: Availability = Availability.ACTIVE
    unsimulated: str = field(default="", repr=False)


@dataclass(frozen=True, slots=True)
class IpamConfig(Spec):
    subnet: str = ""
    range: str = ""
    gateway: str = ""


@dataclass(frozen=True, slots=True)
class NetworkSpec(Spec):
    name: str
    labels: Mapping[str, str] = field(default_factory=dict)
    driver: str = "overlay"
    driver_opts: Mapping[str, str] = field(default_factory=dict)
    internal: bool = False
    attachable: bool = False
    ingress: bool = False
    ipam: tuple[IpamConfig, ...] = ()
    enable_ipv6: bool = False
    ipam_driver: str = ""  # "": the default one, as `default`
    unsimulated: str = field(default="", repr=False)


@dataclass(frozen=True, slots=True)
class SecretSpec(Spec):
    """`templating`: a node expands the data for each task before it is mounted; no manager looks into it."""

    name: str
    labels: Mapping[str, str] = field(default_factory=dict)
    data: bytes = field(default=b"", repr=False)
    driver: Driver | None = None
    templating: Driver | None = None


@dataclass(frozen=True, slots=True)
class ConfigSpec(Spec):
    """`templating`: as in `SecretSpec`."""

    name: str
    labels: Mapping[str, str] = field(default_factory=dict)
    data: bytes = field(default=b"", repr=False)
    templating: Driver | None = None


Topology = Mapping[str, str]  # of a node or a volume, as a driver tells it: `region` -> `R1`, `zone` -> `Z1`


@dataclass(frozen=True, slots=True)
class VolumeAccessMode(Spec):
    """`access`: `mount` (a file system) or `block` (a device); empty where the user said neither."""

    scope: VolumeScope = VolumeScope.SINGLE_NODE
    sharing: VolumeSharing = VolumeSharing.NONE
    access: str = "mount"


@dataclass(frozen=True, slots=True)
class VolumeSecret(Spec):
    """The secret with id `secret`, which the driver knows as `key`."""

    key: str
    secret: str


@dataclass(frozen=True, slots=True)
class TopologyRequirement(Spec):
    requisite: tuple[Topology, ...] = ()
    preferred: tuple[Topology, ...] = ()


@dataclass(frozen=True, slots=True)
class CapacityRange(Spec):
    required_bytes: int = 0
    limit_bytes: int = 0


@dataclass(frozen=True, slots=True)
class VolumeSpec(Spec):
    """A cluster (CSI) volume (api/specs.proto). Only its labels and its availability may change."""

    name: str
    driver: Driver | None = None
    access_mode: VolumeAccessMode | None = None
    labels: Mapping[str, str] = field(default_factory=dict)
    group: str = ""
    secrets: tuple[VolumeSecret, ...] = ()
    accessibility: TopologyRequirement | None = None
    capacity_range: CapacityRange | None = None
    availability: Availability = Availability.ACTIVE


@dataclass(frozen=True, slots=True)
class RaftSpec(Spec):
    """`raft:` of a scenario: whose rules the group follows, how its clocks run, and how it is handed over.

    `by_clock`: no ticks; timeouts are measured by the clock, in units of `tick`, which is then a microsecond.
    """

    rules: str = "swarmkit"  # a name of raft.dialects
    tick: Micros = 1_000_000
    by_clock: bool = False
    election_tick_most: int = 0  # of a timeout's draw; 0: etcd's range, election_tick to twice that less one
    candidate_ticks: tuple[int, int] | None = None
    backoff: bool = False
    pre_vote: bool = False
    check_quorum: bool = True
    behind: Mapping[str, int] = field(default_factory=dict)  # how many of the last entries a member's log lacks
    spare: tuple[str, ...] = ()  # servers that are on and no members yet
    elected: bool = True  # False: the group starts without a leader
    datagrams: bool = False  # each message of Raft's travels by itself, may be lost and overtake others
    batch: bool = True  # False: one entry in each message
    empty_probes: bool = False  # no entries for a peer until it is known where its log agrees


YEAR: Micros = 365 * 86_400_000_000
ROOT_LIFE: Micros = 20 * YEAR  # ca/certificates.go `RootCAExpiration`


@dataclass(frozen=True, slots=True)
class RootCertificate(Spec):
    """A root certificate as state: which it is (`name`), whose key pair it certifies (`key`), and for how long.

    Keys are named, too: a signing key fits the certificate of the same `key`. `signed_by` is another root's name in a
    certificate that is cross-signed; `count` is how many certificates the user's text holds.
    """

    name: str
    key: str
    not_after: Micros = ROOT_LIFE
    not_before: Micros = 0
    signed_by: str = ""
    count: int = 1


@dataclass(frozen=True, slots=True)
class ExternalCa(Spec):
    """A signer outside of the swarm. `certificate` None: for the swarm's present root."""

    url: str
    certificate: RootCertificate | None = None
    protocol: str = "cfssl"


@dataclass(frozen=True, slots=True)
class ClusterSpec(Spec):
    """`swarm:` of a scenario; SwarmKit's defaults (manager/manager.go, manager/state/raft/raft.go)."""

    name: str = "default"
    task_history_limit: int = 5
    heartbeat_period: Micros = 5_000_000
    heartbeat_tick: int = 1
    election_tick: int = 10
    snapshot_interval: int = 10_000
    log_entries_for_slow_followers: int = 500
    keep_old_snapshots: int = 0
    node_cert_expiry: Micros = 90 * 86_400_000_000
    default_addr_pool: tuple[str, ...] = ("10.0.0.0/8",)  # networks that ask for no subnet get theirs from here,
    subnet_size: int = 24  # of this mask length (api/objects.proto `Cluster`)
    external_cas: tuple[ExternalCa, ...] = ()
    signing_ca_cert: RootCertificate | None = None  # the root that is wanted; None: any
    signing_ca_key: str = ""
    force_rotate: int = 0  # another number than at the last rotation asks for a new root
    autolock: bool = False
    log_driver: Driver | None = None  # of tasks that name none (api/types.proto `TaskDefaults`)
    raft: RaftSpec = RaftSpec()
    unsimulated: str = field(default="", repr=False)
