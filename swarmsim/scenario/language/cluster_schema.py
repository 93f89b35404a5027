"""Defines the pydantic models of a scenario's `cluster` section (docs/scenarios.md#cluster).

The models of `cluster.network` and `cluster.raft` are in `network_and_raft.py`.

Unless the cluster has `swarm: none`, it is ready at 0s: all managers are Raft members, the first is the leader, and
every node is READY with its agent connected. The seed determines when each node's next heartbeat is due.
"""

from dataclasses import field
from ipaddress import IPv4Network
from typing import Annotated, Any, Literal, Self

from pydantic import BeforeValidator, Field, StrictBool, WithJsonSchema, model_validator

from swarmsim.api.image_names import normalize_reference
from swarmsim.api.objects import LINUX
from swarmsim.api.records import dataclass
from swarmsim.api.specs import GenericResource, Platform, read_platform, read_platforms
from swarmsim.api.values import format_duration, is_integer, is_number, parse_any_duration, parse_size
from swarmsim.text import describe_value, quoted_number_error
from ..faults.base import Times
from ..steps.base import HistoryLimit
from .network_and_raft import NETWORKS, NetworkField, RaftSettings, reject_unknown_preset, timer_ticks
from .schema import DURATION_SCHEMA, ScenarioModel, as_list
from .vocabulary import check_host

MAX_NODES, MAX_MANAGERS = 20_000, 99
#: The kind of plugin that cluster volumes need.
CSI = "Csi"
#: The platforms of images, by normalized name. None means that the image is missing from the registry.
_ImagePlatforms = dict[str, tuple[Platform, ...] | None]


def _parse_cpus(value: Any) -> float:
    if not is_number(value) or not 0 < value <= 100_000:
        text = f"`{value}` is not a valid number of CPUs; for example, write 4 or 0.5"
        raise ValueError(quoted_number_error(value) or text)
    return float(value)


def _parse_labels(value: Any) -> dict[str, str]:
    if not isinstance(value, dict):
        raise ValueError(f"labels must be a mapping, not `{value}`; write {{zone: a}}")
    for key, item in value.items():
        if isinstance(item, dict | list) or item is None:
            raise ValueError(f"label `{key}` must have a string value; write {{{key}: a}}")
    return {str(k): str(v).lower() if isinstance(v, bool) else str(v) for k, v in value.items()}


def _image_names(value: Any) -> list[str]:
    names = as_list(value)
    for name in names:
        if not isinstance(name, str) or not name:
            raise ValueError(f'{describe_value(name)} is not an image; write a list such as ["shop/web:1"]')
    return names


def _parse_cached_images(value: Any) -> tuple[str, ...]:
    return tuple(map(normalize_reference, _image_names(value)))


def _parse_private_images(value: Any) -> tuple[str, ...]:
    """Parse image names or prefixes, and strip `docker.io/` and `library/` as Docker's client does."""
    return tuple(name.rstrip("/").removeprefix("docker.io/").removeprefix("library/") for name in _image_names(value))


def _parse_registry_images(value: Any) -> _ImagePlatforms:
    """Parse `{"web:2": missing, "redis:7": linux/x86_64}`."""
    if not isinstance(value, dict):
        raise ValueError(f'{describe_value(value)} is not valid; write images: {{"web:2": missing}}')
    images: _ImagePlatforms = {}
    for image, platforms in value.items():
        images[normalize_reference(str(image))] = None if platforms == "missing" else read_platforms(platforms)
    return images


def _parse_generic_resources(value: Any) -> tuple[GenericResource, ...]:
    """Parse `[gpu=2]` or `[gpu=a, gpu=b]`, the syntax of the engine's `node-generic-resources`."""
    from swarmsim.swarm.manager.scheduler import generic_resources

    try:
        return generic_resources.parse(",".join(map(str, as_list(value)))) if value != [] else ()
    except generic_resources.ParseError:
        raise ValueError(f"{describe_value(value)} is not valid; write [gpu=2] or [gpu=a, gpu=b]") from None


def _parse_plugins(value: Any) -> tuple[tuple[str, str], ...]:
    """Parse the plugins that were added with `docker plugin install` into (kind, name) pairs."""
    plugins = []
    for text in as_list(value):
        kind, colon, name = text.partition(":") if isinstance(text, str) else ("", "", "")
        if kind.lower() not in ("volume", "network", "log", "csi") or not colon or not name.strip():
            raise ValueError(
                f"{describe_value(text)} is not a valid plugin; write volume:NAME, network:NAME, log:NAME or csi:NAME"
            )
        plugins.append((kind.capitalize(), name.strip()))
    if sum(kind == CSI for kind, _ in plugins) > 1:
        raise ValueError("a node can have only one CSI plugin; remove the others")
    return tuple(plugins)


def _hosts_validator(minimum: int, maximum: int, noun: str, prefix: str) -> BeforeValidator:
    """Return a validator for a number of hosts, named `prefix` plus 1, 2 and so on, or for a list of their names."""

    def check_count(count: int) -> None:
        if not minimum <= count <= maximum:
            text = f"cannot have {count} {noun}; the allowed range is {minimum} to {maximum:,}"
            raise ValueError(text.replace(",", " "))

    def parse(value: Any) -> tuple[str, ...]:
        if is_integer(value):
            check_count(value)
            return tuple(f"{prefix}{i}" for i in range(1, value + 1))
        if isinstance(value, str) and value.isdecimal():
            raise ValueError(quoted_number_error(value))
        if not isinstance(value, list | tuple):
            hint = f"write 3, or their names: [{prefix}1, {prefix}2]"
            raise ValueError(f"`{value}` is not a valid number of {noun}; {hint}")
        names = tuple(check_host(name) for name in value)
        check_count(len(names))
        return names

    return BeforeValidator(parse)


def _integer_between(minimum: int, maximum: int) -> BeforeValidator:
    def parse(value: Any) -> int:
        if not is_integer(value) or not minimum <= value <= maximum:
            text = f"`{value}` is not valid here; expected an integer from {minimum} to {maximum}"
            raise ValueError(quoted_number_error(value) or text)
        return value

    return BeforeValidator(parse)


_ARRAY = {"type": "array", "items": {"type": "string"}}
_STRINGS = {"type": ["string", "array"], "items": {"type": "string"}}
_POOLS = {**_STRINGS, "examples": ["10.0.0.0/8"]}
_HOSTS = {"anyOf": [{"type": "integer"}, _ARRAY]}
_IMAGES = {"type": "object", "description": "for each image: `missing`, or the platforms that it supports"}

SizeField = Annotated[int, BeforeValidator(parse_size), WithJsonSchema({"type": "string", "examples": ["8GiB"]})]
CpusField = Annotated[float, BeforeValidator(_parse_cpus), WithJsonSchema({"type": "number", "exclusiveMinimum": 0})]
LabelsField = Annotated[dict[str, str], BeforeValidator(_parse_labels), WithJsonSchema({"type": "object"})]
ImagesField = Annotated[_ImagePlatforms, BeforeValidator(_parse_registry_images), WithJsonSchema(_IMAGES)]
PlatformField = Annotated[Platform, BeforeValidator(read_platform), WithJsonSchema({"type": "string", "pattern": "/"})]
GenericResourcesField = Annotated[tuple[Any, ...], BeforeValidator(_parse_generic_resources), WithJsonSchema(_STRINGS)]
PluginsField = Annotated[tuple[Any, ...], BeforeValidator(_parse_plugins), WithJsonSchema(_STRINGS)]
CachedImagesField = Annotated[tuple[str, ...], BeforeValidator(_parse_cached_images), WithJsonSchema(_STRINGS)]
PrivateImagesField = Annotated[tuple[str, ...], BeforeValidator(_parse_private_images), WithJsonSchema(_STRINGS)]


class NodeConfig(ScenarioModel):
    """The properties of a node, under `defaults` or as overrides for some nodes. All are optional."""

    cpus: CpusField | None = Field(default=None, description="The CPUs that tasks can reserve.")
    memory: SizeField | None = Field(default=None, description="The memory that tasks can reserve and use.")
    labels: LabelsField | None = Field(default=None, description="The node's labels, such as `{zone: a}`.")
    availability: Literal["active", "pause", "drain"] | None = Field(
        default=None,
        description="Whether the node takes tasks. As in Docker, managers run tasks unless they are drained.",
    )
    platform: PlatformField | None = Field(
        default=None, description="The operating system and architecture, such as `linux/aarch64`."
    )
    generic_resources: GenericResourcesField | None = Field(
        default=None, description="Resources such as GPUs, as a count (`[gpu=2]`) or by name (`[gpu=a, gpu=b]`)."
    )
    engine_labels: LabelsField | None = Field(default=None, description="The labels of the Docker engine.")
    plugins: PluginsField | None = Field(
        default=None,
        description="Plugins besides Docker's own drivers, such as `[volume:rexray/ebs, log:loki]`. At most one may "
        "be a `csi:NAME` plugin for cluster volumes.",
    )
    images: CachedImagesField | None = Field(default=None, description="The images that the node has already pulled.")


def _parse_cert_expiry(value: Any) -> int:
    """Parse a certificate lifetime, and enforce SwarmKit's minimum (manager/controlapi/cluster.go)."""
    from swarmsim.swarm.manager.controlapi.clusters import MIN_CERT_EXPIRY

    micros: int = parse_any_duration(value)
    if micros < MIN_CERT_EXPIRY:
        raise ValueError("minimum certificate expiry time is: 1h0m0s; write 1h or more")
    return micros


def _parse_pools(value: Any) -> tuple[str, ...]:
    """Parse one subnet, or several that do not overlap, like `docker swarm init --default-addr-pool`."""
    pools = []
    for text in as_list(value):
        try:
            pools.append(IPv4Network(text, strict=False))
        except ValueError, TypeError:
            raise ValueError(f"`{text}` is not a valid address pool; write a subnet such as 10.0.0.0/8") from None
    for i, pool in enumerate(pools):
        other = next((other for other in pools[:i] if pool.overlaps(other)), None)
        if other is not None:
            raise ValueError(f"the pools {other} and {pool} overlap")
    if not pools:
        raise ValueError("at least one address pool is required; write a subnet such as 10.0.0.0/8")
    return tuple(map(str, pools))


CertExpiryField = Annotated[int, BeforeValidator(_parse_cert_expiry), WithJsonSchema(DURATION_SCHEMA)]
PoolsField = Annotated[tuple[str, ...], BeforeValidator(_parse_pools), WithJsonSchema(_POOLS)]


class SwarmConfig(ScenarioModel):
    """The options of `docker swarm init` and `docker swarm update`. With `ready: false`, no swarm exists at 0s."""

    ready: bool = Field(
        default=True,
        description="With `false`, no host is in a swarm at `0s`. Use the steps `init_swarm` and `join`. The services "
        "are created once `init_swarm` has succeeded. It can start a new swarm after all managers have "
        "left the old one.",
    )
    dispatcher_heartbeat: Annotated[int, BeforeValidator(parse_any_duration), WithJsonSchema(DURATION_SCHEMA)] = Field(
        default=5_000_000, description="How often a node reports to its manager."
    )
    cert_expiry: CertExpiryField = Field(
        default=90 * 86_400_000_000, description="How long a node's certificate is valid, at least `1h`."
    )
    default_addr_pool: PoolsField = Field(
        default=("10.0.0.0/8",), description="The pools from which networks without a subnet get one."
    )
    default_addr_pool_mask_length: Annotated[int, _integer_between(1, 32)] = Field(
        default=24, description="The mask length of the subnets from these pools."
    )
    task_history_limit: HistoryLimit = Field(
        default=5, description="The tasks kept for each slot, including the current one. `-1` keeps all."
    )
    heartbeat_tick: Annotated[int, _integer_between(1, 1_000)] = Field(
        default=1, description="The interval of Raft's heartbeats, in ticks (`raft.tick`)."
    )
    election_tick: Annotated[int, _integer_between(2, 10_000)] = Field(
        default=10, description="Raft's shortest election timeout, in ticks."
    )
    autolock: StrictBool = Field(
        default=False, description="Whether a manager needs the unlock key when its engine starts."
    )
    snapshot_interval: Annotated[int, _integer_between(0, 1_000_000_000)] = Field(
        default=10_000, description="The log entries between two snapshots. `0` turns snapshots off."
    )
    keep_old_snapshots: Annotated[int, _integer_between(0, 1_000_000)] = Field(
        default=0, description="The snapshots that are kept besides the newest."
    )
    log_entries_for_slow_followers: Annotated[int, _integer_between(0, 1_000_000_000)] = Field(
        default=500, description="The log entries that are kept after a snapshot has included them."
    )

    @model_validator(mode="after")
    def _check_subnet_size(self) -> Self:
        """Apply the same checks, with the same messages, as moby's daemon/cluster/swarm.go."""
        size = self.default_addr_pool_mask_length
        if size > 29:
            raise ValueError(f"subnet size is out of range: {size}; write 29 or less")
        for pool in self.default_addr_pool:
            if size < IPv4Network(pool).prefixlen:
                raise ValueError(f'invalid CIDR: "{pool}". Subnet size is too small for pool: {size}')
        return self


def _expand_swarm_none(value: Any) -> Any:
    """Expand the shorthand `swarm: none`."""
    return {"ready": False} if value == "none" else value


ManagersField = Annotated[tuple[str, ...], _hosts_validator(1, MAX_MANAGERS, "managers", "m"), WithJsonSchema(_HOSTS)]
WorkersField = Annotated[tuple[str, ...], _hosts_validator(0, MAX_NODES, "workers", "w"), WithJsonSchema(_HOSTS)]


class ClusterConfig(ScenarioModel):
    """The `cluster:` section of a scenario (docs/scenarios.md#cluster)."""

    managers: ManagersField = Field(
        description=f"A list of hostnames, or a number: `3` means m1, m2 and m3. The limit is {MAX_MANAGERS}."
    )
    workers: WorkersField = Field(
        default=(),
        description=f"Hostnames, or a number: `2` means w1 and w2. A cluster has at most {MAX_NODES:,} nodes.",
    )
    defaults: NodeConfig = Field(default=NodeConfig(), description="The properties of all nodes.")
    nodes: dict[str, NodeConfig] = Field(
        default_factory=dict,
        description="The properties of a node or a range: `{w1..w3: {cpus: 8}}`. Later lines override earlier ones, "
        "and labels are merged.",
    )
    network: NetworkField = Field(
        default=NETWORKS["lan"], description="The latency and loss of packets, or the preset `lan` or `wan`."
    )
    swarm: Annotated[SwarmConfig, BeforeValidator(_expand_swarm_none)] = Field(
        default=SwarmConfig(), description="The settings of `docker swarm init`. `none` is short for `{ready: false}`."
    )
    engine_start: Times | None = Field(
        default=None,
        description="How long an engine takes to start after a crash or a stop. For the default, see "
        "docs/fidelity.md#assumed-times.",
    )
    raft: Annotated[RaftSettings, BeforeValidator(reject_unknown_preset)] = Field(
        default=RaftSettings(),
        description="Settings for experiments with Raft itself. `textbook` is short for `{rules: textbook}`.",
    )
    only: Literal["raft"] | None = Field(
        default=None, description="The managers run Raft without a swarm. See docs/raft.md."
    )
    images: ImagesField = Field(
        default_factory=dict,
        description='Images that the registry lacks, or has only for some platforms: `{"web:2": missing, "db:1": '
        "[linux/amd64]}`. Tasks of a missing image are REJECTED, except on nodes that have it. All other "
        "images exist for all platforms.",
    )
    private_images: PrivateImagesField = Field(
        default=(),
        description="The images, repositories or registries that need credentials. See "
        "docs/failures.md#registries-and-credentials.",
    )
    digests: StrictBool = Field(
        default=False,
        description="Resolve tags to digests even if the file has no `images`, `push` or `registry`. A live cluster "
        "needs this to use `push` or `registry` later.",
    )
    probes: Literal["lazy", "exact"] = Field(
        default="lazy",
        description="`lazy` skips the Raft ticks, heartbeats and gossip probes that are certain to succeed. After the "
        "first hour, it also skips those that are certain to fail while managers are off. `exact` sends them all.",
    )
    failed_node_entries: Literal["delete", "keep"] = Field(
        default="delete",
        description="Docker up to 29.7.2 deletes the routes to a node that gossip declares failed, so its tasks can "
        "stay unreachable after a short partition. `keep` restores them at once, as moby#53142 does.",
    )

    @model_validator(mode="after")
    def _check_raft_settings(self) -> Self:
        """Reject a timer that is set in both `swarm` and `raft`, and a heartbeat that is too slow for elections."""
        for tick, time in (("election_tick", "election"), ("heartbeat_tick", "heartbeat")):
            if tick in self.swarm.model_fields_set and getattr(self.raft, time) is not None:
                raise ValueError(f"`swarm.{tick}` and `raft.{time}` set the same value; keep only one")
        if self.raft.logs is not None and not self.only:
            raise ValueError("`logs` requires a Raft-only cluster; write only: raft")
        if not (self.raft.elected or self.only):
            raise ValueError("`elected: false` requires a Raft-only cluster; write only: raft")
        for key, value in (("start", "empty"), ("membership", "appended")):
            if getattr(self.raft, key) == value and not self.only:
                raise ValueError(f"`{key}: {value}` requires a Raft-only cluster; write only: raft")
        heartbeat, election = timer_ticks(self.raft, self.swarm.heartbeat_tick, self.swarm.election_tick)
        if heartbeat >= election:
            times = [format_duration(ticks * self.raft.unit) for ticks in (heartbeat, election)]
            raise ValueError(f"a heartbeat interval of {times[0]} is too long for an election timeout of {times[1]}")
        return self


@dataclass(frozen=True)
class HostConfig:
    """The final properties of a node, after the defaults and all overrides are applied."""

    name: str
    role: Literal["manager", "worker"]
    cpus: float = 4.0
    memory: int = 8 << 30
    labels: dict[str, str] = field(default_factory=dict)
    availability: str = "active"
    platform: Platform = LINUX
    generic_resources: tuple[GenericResource, ...] = ()
    engine_labels: dict[str, str] = field(default_factory=dict)
    plugins: tuple[tuple[str, str], ...] = ()  # in addition to the built-in plugins
    images: tuple[str, ...] = ()  # images that are already on the node at 0s

    def merged_with(self, config: NodeConfig) -> HostConfig:
        """Return a copy with the properties that `config` sets. Labels are merged, and other values replaced."""
        return HostConfig(
            name=self.name,
            role=self.role,
            cpus=self.cpus if config.cpus is None else config.cpus,
            memory=self.memory if config.memory is None else config.memory,
            labels={**self.labels, **(config.labels or {})},
            availability=config.availability or self.availability,
            platform=config.platform or self.platform,
            generic_resources=self.generic_resources if config.generic_resources is None else config.generic_resources,
            engine_labels={**self.engine_labels, **(config.engine_labels or {})},
            plugins=self.plugins if config.plugins is None else config.plugins,
            images=self.images if config.images is None else config.images,
        )
