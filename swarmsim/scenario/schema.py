"""Defines the structure of a scenario file: pydantic models for `cluster`, `expect` and the other sections.

`scenario.problems` turns validation errors into messages (docs/running.md#errors). Checks that span sections, such as
those of names and selectors, are done by `scenario.loader`, which builds the `TimelineEntry` and `Expectation` objects
defined here. The models of faults and steps are in `swarmsim.scenario.faults` and `swarmsim.scenario.steps`.
`json_schema` describes the whole format for editors.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from ipaddress import IPv4Network
from typing import Annotated, Any, ClassVar, Literal, Self, TypeVar

from pydantic import (
    BaseModel,
    BeforeValidator,
    ConfigDict,
    Field,
    StrictBool,
    StrictInt,
    StrictStr,
    WithJsonSchema,
    create_model,
    field_validator,
    model_validator,
)

from swarmsim._compat import renamed_in
from swarmsim.api import behaviour
from swarmsim.api.image_names import normalize_reference
from swarmsim.api.objects import LINUX
from swarmsim.api.specs import GenericResource, Platform, read_platform, read_platforms
from swarmsim.api.states import TaskState, UpdateState
from swarmsim.api.values import Micros, format_duration, parse_duration, parse_size
from swarmsim.text import describe_value, did_you_mean, format_names, quoted_number_error
from . import time_refs
from .faults.base import Fault, Times
from .faults.loss import parse_percentage
from .network_and_raft import NETWORKS, NetworkField, RaftSettings, timer_ticks
from .properties import PROPERTIES, PropertyKind
from .selectors import RelativeCount
from .steps.base import Step, Text
from .steps.update_swarm import History
from .time_refs import TimeRef
from .vocabulary import VERBS, check_host

Counts = tuple[int, int | None]
V = TypeVar("V", bound=type[Fault] | type[Step])

COMPOSE_KEYS = ("services", "networks", "volumes", "secrets", "configs")
TEN_YEARS: Micros = 3653 * 86_400_000_000
MAX_NODES, MAX_MANAGERS = 20_000, 99
MAX_SEED = 2**63 - 1


# ---- values ----------------------------------------------------------------------------------------------


def parse_counts(value: Any) -> Counts:
    """Parse `12`, `10..12`, `6..` (at least) or `..6` (at most) into inclusive bounds."""
    if isinstance(value, int) and not isinstance(value, bool) and value >= 0:
        return value, value
    match = re.fullmatch(r"(\d*)\.\.(\d*)", value) if isinstance(value, str) else None
    if match is None or not (match[1] or match[2]):
        raise ValueError(_invalid_counts_message(value))
    low, high = int(match[1] or 0), int(match[2]) if match[2] else None
    if high is not None and high < low:
        raise ValueError(f"`{value}` is in descending order; write {high}..{low}")
    return low, high


def _invalid_counts_message(value: Any) -> str:
    match = re.fullmatch(r"([<>]=?)\s*(\d+)", value) if isinstance(value, str) else None
    if match is None:
        return quoted_number_error(value) or f"`{value}` is not a valid count; write 12, 10..12, 6.. or ..6"
    return f"`{value}` is not a valid count; {comparison_hint(match[1], int(match[2]))}"


def comparison_hint(sign: str, n: int) -> str:
    """Explain how to write a comparison such as `>=6`, which is a common mistake, as a range."""
    from swarmsim.text import number_word

    if sign.startswith(">"):
        low = n + 1 if sign == ">" else n
        return f"at least {number_word(low)} is written {low}.."
    high = max(n - 1, 0) if sign == "<" else n
    return f"at most {number_word(high)} is written ..{high}"


def format_counts(counts: Counts) -> str:
    low, high = counts
    if high is None:
        return f"{low}.."
    return str(low) if low == high else f"{low or ''}..{high}"


def _parse_cpus(value: Any) -> float:
    if isinstance(value, bool) or not isinstance(value, int | float) or not 0 < value <= 100_000:
        raise ValueError(
            quoted_number_error(value) or f"`{value}` is not a valid number of CPUs; for example, write 4 or 0.5"
        )
    return float(value)


def _parse_labels(value: Any) -> dict[str, str]:
    if not isinstance(value, dict):
        raise ValueError(f"labels must be a mapping, not `{value}`; write {{zone: a}}")
    for key, item in value.items():
        if isinstance(item, dict | list) or item is None:
            raise ValueError(f"label `{key}` must have a string value; write {{{key}: a}}")
    return {str(k): str(v).lower() if isinstance(v, bool) else str(v) for k, v in value.items()}


def _image_names(value: Any) -> list[str]:
    names = list(value) if isinstance(value, list | tuple) else [value]
    for name in names:
        if not isinstance(name, str) or not name:
            raise ValueError(f'{describe_value(name)} is not an image; write a list such as ["shop/web:1"]')
    return names


def _parse_cached_images(value: Any) -> tuple[str, ...]:
    return tuple(map(normalize_reference, _image_names(value)))


def _parse_private_images(value: Any) -> tuple[str, ...]:
    """Parse image names or prefixes, and strip `docker.io/` and `library/` as Docker's client does."""
    return tuple(name.rstrip("/").removeprefix("docker.io/").removeprefix("library/") for name in _image_names(value))


def _parse_registry_images(value: Any) -> dict[str, tuple[Platform, ...] | None]:
    """Parse `{"web:2": missing, "redis:7": linux/x86_64}` into platforms by normalized name; None means missing."""
    if not isinstance(value, dict):
        raise ValueError(f'{describe_value(value)} is not valid; write images: {{"web:2": missing}}')
    images: dict[str, tuple[Platform, ...] | None] = {}
    for image, platforms in value.items():
        images[normalize_reference(str(image))] = None if platforms == "missing" else read_platforms(platforms)
    return images


def _parse_generic_resources(value: Any) -> tuple[GenericResource, ...]:
    """Parse `[gpu=2]` or `[gpu=a, gpu=b]`, the syntax of the engine's `node-generic-resources`."""
    from swarmsim.swarm.manager.scheduler import generic_resources

    items = value if isinstance(value, list | tuple) else [value]
    try:
        return generic_resources.parse(",".join(map(str, items)))
    except generic_resources.ParseError:
        raise ValueError(f"{describe_value(value)} is not valid; write [gpu=2] or [gpu=a, gpu=b]") from None


#: The kind of plugin that cluster volumes need.
CSI = "Csi"


def _parse_plugins(value: Any) -> tuple[tuple[str, str], ...]:
    """Parse the plugins that were added with `docker plugin install` into (kind, name) pairs."""
    plugins = []
    for text in value if isinstance(value, list | tuple) else [value]:
        kind, colon, name = text.partition(":") if isinstance(text, str) else ("", "", "")
        if kind.lower() not in ("volume", "network", "log", "csi") or not colon or not name.strip():
            raise ValueError(
                f"{describe_value(text)} is not a valid plugin; write volume:NAME, network:NAME, log:NAME or csi:NAME"
            )
        plugins.append((kind.capitalize(), name.strip()))
    if sum(kind == CSI for kind, _ in plugins) > 1:
        raise ValueError("a node can have only one CSI plugin; remove the others")
    return tuple(plugins)


def _hosts_parser(minimum: int, maximum: int, noun: str, prefix: str) -> Any:
    """Return a parser for a number of hosts, named `prefix` plus 1, 2 and so on, or for a list of their names."""

    def parse(value: Any) -> tuple[str, ...]:
        if isinstance(value, int) and not isinstance(value, bool):
            if not minimum <= value <= maximum:
                raise ValueError(
                    f"cannot have {value} {noun}; the allowed range is {minimum} to {maximum:,}".replace(",", " ")
                )
            return tuple(f"{prefix}{i}" for i in range(1, value + 1))
        if isinstance(value, str) and value.isdecimal():
            raise ValueError(quoted_number_error(value))
        if not isinstance(value, list | tuple):
            raise ValueError(
                f"`{value}` is not a valid number of {noun}; write 3, or their names: [{prefix}1, {prefix}2]"
            )
        names = tuple(check_host(name) for name in value)
        if not minimum <= len(names) <= maximum:
            raise ValueError(
                f"cannot have {len(names)} {noun}; the allowed range is {minimum} to {maximum:,}".replace(",", " ")
            )
        return names

    return parse


def _integer_parser(minimum: int, maximum: int) -> Any:
    def parse(value: Any) -> int:
        if isinstance(value, bool) or not isinstance(value, int) or not minimum <= value <= maximum:
            raise ValueError(
                quoted_number_error(value)
                or f"`{value}` is not valid here; expected an integer from {minimum} to {maximum}"
            )
        return value

    return parse


def _parse_time_ref(value: Any) -> TimeRef:
    return time_refs.parse(value)


_DURATION = {"type": "string", "description": "DURATION: 250ms, 16.5s, 1m30s, 90d", "examples": ["30s", "1m30s"]}
_COUNTS = {"type": ["integer", "string"], "description": "COUNTS: 12, 10..12, 6.. (at least), ..6 (at most)"}
_STRING = {"type": "string"}

DurationField = Annotated[int, BeforeValidator(parse_duration), WithJsonSchema(_DURATION)]
CountsField = Annotated[Any, BeforeValidator(parse_counts), WithJsonSchema(_COUNTS)]
TimeRefField = Annotated[
    TimeRef,
    BeforeValidator(_parse_time_ref),
    WithJsonSchema({"type": "string", "description": "a time: 10s, steady, crash, crash.end, crash + 5s"}),
]
SizeField = Annotated[int, BeforeValidator(parse_size), WithJsonSchema({"type": "string", "examples": ["8GiB"]})]
CpusField = Annotated[float, BeforeValidator(_parse_cpus), WithJsonSchema({"type": "number", "exclusiveMinimum": 0})]
LabelsField = Annotated[dict[str, str], BeforeValidator(_parse_labels), WithJsonSchema({"type": "object"})]
ImagesField = Annotated[
    dict[str, tuple[Platform, ...] | None],
    BeforeValidator(_parse_registry_images),
    WithJsonSchema({"type": "object", "description": "for each image: `missing`, or the platforms that it supports"}),
]
PlatformField = Annotated[Platform, BeforeValidator(read_platform), WithJsonSchema({"type": "string", "pattern": "/"})]
GenericResourcesField = Annotated[
    tuple[Any, ...],
    BeforeValidator(_parse_generic_resources),
    WithJsonSchema({"type": "array", "items": {"type": "string"}}),
]
PluginsField = Annotated[
    tuple[Any, ...], BeforeValidator(_parse_plugins), WithJsonSchema({"type": "array", "items": {"type": "string"}})
]
_STRINGS = {"type": ["string", "array"], "items": {"type": "string"}}
CachedImagesField = Annotated[tuple[str, ...], BeforeValidator(_parse_cached_images), WithJsonSchema(_STRINGS)]
PrivateImagesField = Annotated[tuple[str, ...], BeforeValidator(_parse_private_images), WithJsonSchema(_STRINGS)]
ServiceField = Annotated[Any, WithJsonSchema({"type": "string", "description": "a service's name"})]
NodesField = Annotated[Any, WithJsonSchema({"anyOf": [{"type": "string"}, {"type": "array"}]})]
_POOLS = {"type": ["string", "array"], "items": {"type": "string"}, "examples": ["10.0.0.0/8"]}
_HOSTS = {"anyOf": [{"type": "integer"}, {"type": "array", "items": {"type": "string"}}]}


# ---- cluster ---------------------------------------------------------------------------------------------


class ScenarioModel(BaseModel):
    """The base class of the scenario's models, which reject unknown keys."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)


class NodeConfig(ScenarioModel):
    """The properties of a node, under `defaults` or as overrides for some nodes. All are optional."""

    cpus: CpusField | None = None
    memory: SizeField | None = None
    labels: LabelsField | None = None
    availability: Literal["active", "pause", "drain"] | None = None
    platform: PlatformField | None = None
    generic_resources: GenericResourcesField | None = None
    engine_labels: LabelsField | None = None
    plugins: PluginsField | None = None
    images: CachedImagesField | None = None


def _parse_cert_expiry(value: Any) -> int:
    """Parse a certificate lifetime, and enforce SwarmKit's minimum (manager/controlapi/cluster.go)."""
    from swarmsim.swarm.manager.controlapi.clusters import MIN_CERT_EXPIRY

    micros: int = parse_duration(value)
    if micros < MIN_CERT_EXPIRY:
        raise ValueError("minimum certificate expiry time is: 1h0m0s; write 1h or more")
    return micros


def _parse_pools(value: Any) -> tuple[str, ...]:
    """Parse one subnet, or several that do not overlap, like `docker swarm init --default-addr-pool`."""
    pools = []
    for text in value if isinstance(value, list | tuple) else [value]:
        try:
            pools.append(IPv4Network(text, strict=False))
        except (ValueError, TypeError):
            raise ValueError(f"`{text}` is not a valid address pool; write a subnet such as 10.0.0.0/8") from None
    for i, pool in enumerate(pools):
        other = next((other for other in pools[:i] if pool.overlaps(other)), None)
        if other is not None:
            raise ValueError(f"the pools {other} and {pool} overlap")
    if not pools:
        raise ValueError("at least one address pool is required; write a subnet such as 10.0.0.0/8")
    return tuple(map(str, pools))


class SwarmConfig(ScenarioModel):
    """The options of `docker swarm init` and `docker swarm update`. With `ready: false`, no swarm exists at 0s."""

    ready: bool = True
    dispatcher_heartbeat: DurationField = 5_000_000
    cert_expiry: Annotated[int, BeforeValidator(_parse_cert_expiry), WithJsonSchema(_DURATION)] = 90 * 86_400_000_000
    default_addr_pool: Annotated[tuple[str, ...], BeforeValidator(_parse_pools), WithJsonSchema(_POOLS)] = (
        "10.0.0.0/8",
    )
    default_addr_pool_mask_length: Annotated[int, BeforeValidator(_integer_parser(1, 32))] = 24
    task_history_limit: History = 5
    heartbeat_tick: Annotated[int, BeforeValidator(_integer_parser(1, 1_000))] = 1
    election_tick: Annotated[int, BeforeValidator(_integer_parser(2, 10_000))] = 10
    autolock: StrictBool = False
    snapshot_interval: Annotated[int, BeforeValidator(_integer_parser(0, 1_000_000_000))] = 10_000
    keep_old_snapshots: Annotated[int, BeforeValidator(_integer_parser(0, 1_000_000))] = 0
    log_entries_for_slow_followers: Annotated[int, BeforeValidator(_integer_parser(0, 1_000_000_000))] = 500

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


class ClusterConfig(ScenarioModel):
    """The `cluster:` section of a scenario (docs/scenarios.md#cluster)."""

    managers: Annotated[
        tuple[str, ...], BeforeValidator(_hosts_parser(1, MAX_MANAGERS, "managers", "m")), WithJsonSchema(_HOSTS)
    ]
    workers: Annotated[
        tuple[str, ...], BeforeValidator(_hosts_parser(0, MAX_NODES, "workers", "w")), WithJsonSchema(_HOSTS)
    ] = ()
    defaults: NodeConfig = NodeConfig()
    nodes: dict[str, NodeConfig] = Field(default_factory=dict)
    network: NetworkField = NETWORKS["lan"]
    swarm: Annotated[SwarmConfig, BeforeValidator(_expand_swarm_none)] = SwarmConfig()
    engine_start: Times | None = None  # how long an engine takes to start; the default is cluster.ENGINE_START
    raft: RaftSettings = RaftSettings()
    only: Literal["raft"] | None = None  # the managers run Raft without a swarm
    images: ImagesField = Field(default_factory=dict)  # missing or platform-specific images; all others exist
    private_images: PrivateImagesField = ()  # images, repositories or registries that need credentials
    digests: StrictBool = False  # resolve image tags to digests even if no entry of the timeline needs that
    probes: Literal["lazy", "exact"] = "lazy"  # whether gossip sends probes that cannot fail

    @model_validator(mode="after")
    def _check_raft_settings(self) -> Self:
        """Check that each timer is set only once, in `swarm` (ticks) or in `raft` (time), and that the two fit."""
        explicit_keys = self.swarm.model_fields_set
        for tick, time in (("election_tick", "election"), ("heartbeat_tick", "heartbeat")):
            if tick in explicit_keys and getattr(self.raft, time) is not None:
                raise ValueError(f"`swarm.{tick}` and `raft.{time}` set the same value; keep only one")
        if not (self.raft.elected or self.only):
            raise ValueError("`elected: false` requires a Raft-only cluster; write only: raft")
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
            self.name,
            self.role,
            self.cpus if config.cpus is None else config.cpus,
            self.memory if config.memory is None else config.memory,
            {**self.labels, **(config.labels or {})},
            config.availability or self.availability,
            config.platform or self.platform,
            self.generic_resources if config.generic_resources is None else config.generic_resources,
            {**self.engine_labels, **(config.engine_labels or {})},
            self.plugins if config.plugins is None else config.plugins,
            self.images if config.images is None else config.images,
        )


# ---- expectations ----------------------------------------------------------------------------------------


def _one_of(values: tuple[str, ...], noun: str) -> Any:
    """Return a validator that accepts only `values`, for lists that are derived from an enum of states."""

    def check(value: Any) -> str:
        if value not in values:
            raise ValueError(f"`{value}` is not a valid {noun}; write {format_names(values, 20)}")
        return str(value)

    return BeforeValidator(check)


UPDATE_STATES = ("none", *(state.name.lower() for state in UpdateState if state))
TASK_STATES = tuple(state.name.lower() for state in TaskState if state is not TaskState.REMOVE)
UpdateStateField = Annotated[
    str, _one_of(UPDATE_STATES, "state of an update"), WithJsonSchema({"enum": list(UPDATE_STATES)})
]
TaskStateField = Annotated[str, _one_of(TASK_STATES, "state of a task"), WithJsonSchema({"enum": list(TASK_STATES)})]


class PeriodKeys(ScenarioModel):
    """The optional `from` and `until` keys of an expectation (docs/scenarios.md#expectations)."""

    from_: TimeRefField | None = Field(None, alias="from")
    until: TimeRefField | None = None
    nothing_happens: StrictBool = False


class TimingKeys(PeriodKeys):
    """The timing keys of an expectation: `within` or `reached_within` with `after`, or `from` and `until`."""

    within: Times | None = None
    reached_within: Times | None = None
    after: TimeRefField | None = None


class _ServiceKeys(TimingKeys):
    """The keys of an expectation about a service, except for the properties that take COUNTS."""

    subject: ClassVar[str] = "service"
    service: ServiceField
    restored_within: DurationField | None = None
    update: UpdateStateField | None = None
    state: TaskStateField | None = None
    error: Text | None = None


_COUNT_FIELDS: dict[str, Any] = {
    key: (CountsField, None) for key in PROPERTIES["service"] if key not in _ServiceKeys.model_fields
}
ServiceExpectation = create_model("ServiceExpectation", __base__=_ServiceKeys, **_COUNT_FIELDS)


class AllServices(PeriodKeys):
    """An expectation with `restored_within` and no subject, which covers all services."""

    restored_within: DurationField


class NodeExpectation(TimingKeys):
    subject: ClassVar[str] = "node"
    node: NodesField
    state: Literal["ready", "down", "unknown", "disconnected"] | None = None
    running: CountsField = None


class LeaderExpectation(TimingKeys):
    subject: ClassVar[str] = "leader"
    leader: NodesField
    restored_within: DurationField | None = None


class LeaderChangesExpectation(PeriodKeys):
    subject: ClassVar[str] = "leader_changes"
    leader_changes: CountsField


def _parse_bound(value: Any) -> Any:
    if value == "waived":
        return value
    try:
        return parse_duration(value)
    except ValueError as error:
        raise ValueError(f"{error}; or waived") from None


class ConvergenceExpectation(ScenarioModel):
    subject: ClassVar[str] = "convergence"
    convergence: Annotated[int | Literal["waived"], BeforeValidator(_parse_bound), WithJsonSchema(_STRING)]


class ViolatesExpectation(ScenarioModel):
    subject: ClassVar[str] = "violates"
    violates: Annotated[str, WithJsonSchema({"type": "string", "description": "a check that must FAIL"})]


SUBJECTS: dict[str, type[ScenarioModel]] = {
    model.subject: model
    for model in (
        ServiceExpectation,
        NodeExpectation,
        LeaderExpectation,
        LeaderChangesExpectation,
        ConvergenceExpectation,
        ViolatesExpectation,
    )
}


@dataclass(frozen=True)
class Expectation:
    """An item of `expect` with its names resolved (docs/scenarios.md#expectations). `analysis.checks` judges it."""

    index: int
    line: int
    text: str  # `web running 12 within 25s after crash`
    subject: str  # service, node, leader, leader_changes, convergence, violates
    target: Any = None  # a service's full name; a node selector; for `leader` a selector, "any" or "none"
    aspect: str = ""  # the property to check, a key of `PROPERTIES[subject]`; "" if the subject needs none
    counts: Counts | None = None
    state: str = ""
    error: str = ""
    within: tuple[Micros, Micros] | None = None
    after: TimeRef | None = None
    from_: TimeRef | None = None
    until: TimeRef | None = None
    bound: Micros | None = None  # for `convergence`: replaces the default bound
    waived: bool = False
    check: str = ""  # for `violates`: the check that must fail
    nothing_happens: bool = False  # the author confirms that the condition is never disturbed
    must_last: bool = True  # False for `reached_within`, whose time is in `within`
    restored_within: Micros | None = None  # `target` is None if it covers all services
    batches: tuple[TimeRef, ...] = ()  # if `after` names a repeated entry: `after` for each batch or repetition

    @property
    def kind(self) -> PropertyKind | None:
        """The kind of its property; None for `convergence` and `violates`, which modify a check."""
        return PROPERTIES.get(self.subject, {}).get(self.aspect)


# ---- timeline --------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class EventCondition:
    """A condition such as `when: {event: TaskPlaced, count: 3}`, which waits for the third match after `at`."""

    event: str
    fields: tuple[tuple[str, str], ...]  # field names and their required values, formatted as in the trace
    count: int

    @property
    def text(self) -> str:
        fields = "".join(f" {key} {value}" for key, value in self.fields)
        return f"event {self.event}{fields}" + (f", {self.count} times" if self.count > 1 else "")


@dataclass(frozen=True)
class TimelineEntry:
    """An entry of the timeline: a fault or a step, its start time, and its parsed selectors."""

    index: int
    line: int
    verb: str
    ordinal: int  # its position, from 1, among the entries with the same verb
    label: str  # its name; otherwise its verb, followed by the ordinal if the verb occurs more than once
    name: str | None
    at: TimeRef
    action: Fault | Step
    targets: dict[str, Any]  # field name -> parsed selector, or a service's full name
    via: str | None = None
    when: Expectation | EventCondition | None = None  # a condition to wait for, starting at `at`
    wait: tuple[Micros, Micros] = (0, 0)  # the range of the delay after `when` becomes true
    live: bool = False  # recorded in a live simulation
    stack: Any = None  # the compose.Stack that a live `deploy` or `create` introduces
    repeats: str = ""  # for a later batch or repetition of an entry, the label of the first one

    @property
    def stream(self) -> str:
        """The name of the entry's random stream. Each entry has its own, so editing others does not affect it."""
        return self.name or f"{self.verb} {self.ordinal}"

    @property
    def is_fault(self) -> bool:
        return isinstance(self.action, Fault)

    @property
    def duration_range(self) -> tuple[Micros, Micros] | None:
        return self.action.duration_range if isinstance(self.action, Fault) else None

    @property
    def has_end(self) -> bool:
        return not isinstance(self.action, Fault) or self.action.duration_range is not None


# ---- for `explore` ---------------------------------------------------------------------------------------


def _parse_node_limit(value: Any) -> int | RelativeCount:
    """Parse a limit on the number of nodes that may be affected at the same time."""
    if isinstance(value, int) and not isinstance(value, bool) and value >= 0:
        return value
    if value in ("minority", "majority"):
        return RelativeCount(value)
    try:
        parse_percentage(value)
    except ValueError:
        raise ValueError(f"{describe_value(value)} is not valid; write minority, majority, 30% or a number") from None
    return RelativeCount(value)


def _parse_verbs(value: Any) -> tuple[str, ...]:
    verbs = [value] if isinstance(value, str) else value
    if not isinstance(verbs, list | tuple) or not verbs:
        raise ValueError(f"{describe_value(value)} is not a list of faults and steps; write [crash, partition]")
    for verb in verbs:
        if verb not in VERBS:
            close = did_you_mean(str(verb), VERBS)
            hint = f"did you mean `{close}`?" if close else "`swarmsim list faults` and `list steps` show them all"
            raise ValueError(f"unknown verb {describe_value(verb)}; {hint}")
    return tuple(verbs)


_NODE_LIMIT = {"type": ["integer", "string"], "examples": ["minority", "30%", 1]}
NodeLimitField = Annotated[int | RelativeCount, BeforeValidator(_parse_node_limit), WithJsonSchema(_NODE_LIMIT)]


#: The values of `checks:` (docs/checks.md#invariants).
CHECK_SETS = ("standard", "invariants", "compare")


class BudgetConfig(ScenarioModel):
    """Limits on the faults that `explore` generates (docs/fuzzing.md#explore). An unset key is no limit."""

    managers: NodeLimitField | None = None
    workers: NodeLimitField | None = None
    for_: DurationField | None = Field(default=None, alias="for")
    only: Annotated[
        tuple[str, ...],
        BeforeValidator(_parse_verbs),
        WithJsonSchema({"type": "array", "items": {"enum": list(VERBS)}}),
    ] = ()

    def allowed(self, verbs: Iterable[V]) -> tuple[V, ...]:
        """Return the fault and step classes that `only` allows."""
        return tuple(verb for verb in verbs if not self.only or verb.verb in self.only)


class CommandConfig(ScenarioModel):
    """The settings for testing a user's command (docs/scripts.md). `run` is only a record, and is never executed."""

    time_limit: DurationField | None = None
    images: dict[str, dict[str, Any]] = Field(default_factory=dict)  # `x-sim` settings by image
    deploys: dict[str, StrictStr] = Field(default_factory=dict)  # the image that each service runs after exit code 0
    run: tuple[StrictStr, ...] = ()
    exit: StrictInt | None = None  # if set, the timeline's live entries are the recorded actions of `run`
    # The command's effect without faults: how often it changes each service, and the nodes it leaves unavailable.
    changes: dict[str, StrictInt] | None = None
    drains: tuple[StrictStr, ...] = ()

    @field_validator("deploys")
    @classmethod
    def _normalize_images(cls, deploys: dict[str, str]) -> dict[str, str]:
        return {name: normalize_reference(image) for name, image in deploys.items()}

    @field_validator("images")
    @classmethod
    def _check_settings(cls, images: dict[str, dict[str, Any]]) -> dict[str, dict[str, Any]]:
        for settings in images.values():
            behaviour.settings_for_image("any", {"*": settings})
        return images


# ---- for editors -----------------------------------------------------------------------------------------


def json_schema() -> dict[str, Any]:
    """Return the JSON Schema of a scenario file, for editors. `swarmsim validate` checks more than it can express."""
    from swarmsim.swarm.ablation import RULES

    defs: dict[str, Any] = {}

    def schema_of(model: type[BaseModel]) -> dict[str, Any]:
        text = json.dumps(model.model_json_schema(by_alias=True, ref_template="#/$defs/{model}"))
        for published, current in renamed_in("schema").items():
            text = re.sub(rf'(?<=["/]){current}(?=")', published, text)
        schema: dict[str, Any] = json.loads(text)
        defs.update(schema.pop("$defs", {}))
        return schema

    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "swarmsim scenario, version 1",
        "type": "object",
        "required": ["cluster"],
        "additionalProperties": False,
        "patternProperties": {"^x-": {}},
        "properties": {
            "cluster": schema_of(ClusterConfig),
            "stack": {"type": ["string", "object"], "description": "a stack file, deployed at 0s"},
            "stacks": {"type": "array", "items": {"type": ["string", "object"]}, "description": "more stack files"},
            "depends_on": {"enum": ["ignored", "needs"], "description": "needs: treat depends_on as x-sim needs"},
            "env": {"type": "object", "description": "variables for the stack file"},
            **{key: {"type": "object", "description": "Compose"} for key in COMPOSE_KEYS},
            "timeline": {"type": "array", "items": {"oneOf": [_entry_schema(schema_of, verb) for verb in VERBS]}},
            "expect": {
                "type": "array",
                "items": {"oneOf": [*map(schema_of, SUBJECTS.values()), schema_of(AllServices)]},
            },
            "without": {"type": "array", "items": {"enum": list(RULES)}, "description": "rules to disable"},
            "components": {
                "type": "array",
                "items": {"type": "string"},
                "description": "your own components, as module:Class",
            },
            "checks": {
                "enum": list(CHECK_SETS),
                "description": "invariants: also check the invariants that swarmsim explore checks",
            },
            "budget": schema_of(BudgetConfig),
            "command": schema_of(CommandConfig),
            "duration": _DURATION,
            "stop_at": _DURATION,
            "seed": {"type": "integer", "minimum": 0, "maximum": MAX_SEED},
            "name": {"type": "string"},
        },
        "$defs": defs,
    }


def _entry_schema(schema_of: Any, verb: str) -> dict[str, Any]:
    schema: dict[str, Any] = schema_of(VERBS[verb])
    schema["properties"] = {
        "at": {"type": "string", "description": "when: 10s, steady + 5s, crash.end + 1s..3s"},
        "when": {"type": "object", "description": "a condition, in the syntax of `expect`"},
        "wait": {"type": "string", "description": "delay after `when` becomes true: 1s, 1s..3s"},
        "name": {"type": "string", "pattern": "^[A-Za-z][A-Za-z0-9_-]*$"},
        "times": {"type": "integer", "minimum": 2, "description": "total number of repetitions; requires `every`"},
        "every": {"type": "string", "description": "interval between the starts of repetitions: 10s"},
        "parallel": {"type": "integer", "minimum": 1, "description": "number of nodes to act on at a time"},
        "live": {"const": True, "description": "recorded in a live simulation"},
        **schema["properties"],
    }
    if verb == "create":
        schema["properties"]["service"] = {"type": "object", "description": "with live: true, a Compose service"}
    schema["anyOf"] = [{"required": ["at"]}, {"required": ["when"]}]
    return schema
