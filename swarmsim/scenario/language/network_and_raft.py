"""Defines the models for `cluster.network` and `cluster.raft` in a scenario (docs/scenarios.md#cluster).

`network:` sets latency and packet loss, for all links or for some. `raft:` is for experiments with Raft itself. It
selects the Raft variant, the timers, the disk latency, and the logs at 0s. Its defaults are SwarmKit's.
"""

import re
from collections.abc import Iterable, Mapping
from typing import Annotated, Any, Literal, Self

from pydantic import BeforeValidator, Field, StrictBool, WithJsonSchema, model_validator

from swarmsim.api.specs import RaftSpec
from swarmsim.api.values import Micros, format_duration, format_times, is_integer, parse_duration, parse_duration_range
from swarmsim.text import quoted_number_error
from swarmsim.world.sim.links import Latency, LinkOverride, Normal
from ..faults.base import Direction, Times
from ..faults.loss import Percentage
from . import selectors
from .given_logs import MAX_ENTRIES, MAX_TERM, parse_logs
from .schema import DURATION_SCHEMA, ScenarioModel
from .selectors import KnownNames

NO_TICKS: Micros = 0  # the value of `tick: clock`, which makes timers use exact times instead of ticks
MAX_BEHIND = 1_000
_NORMAL = re.compile(r"normal\s+(\S+(?: [a-z]+)?)\s+(\S+(?: [a-z]+)?)")


# ---- network ---------------------------------------------------------------------------------------------


def parse_latency(value: Any) -> Latency:
    """Parse a duration, a range of durations, or `normal MEAN DEVIATION`."""
    if isinstance(value, tuple):  # a default value, already parsed
        return value
    if not isinstance(value, str) or not value.startswith("normal"):
        return parse_duration_range(value)
    match = _NORMAL.fullmatch(value)
    if match is None:
        raise ValueError(f"`{value}` is not a valid latency; write normal MEAN DEVIATION, such as normal 5ms 3ms")
    mean, deviation = parse_duration(match[1]), parse_duration(match[2])
    if deviation > 2 * mean:
        # Negative samples are discarded. A wider distribution would lose so much that its mean would be far off.
        raise ValueError(f"`{value}` would often be negative; the deviation must be at most twice the mean")
    return Normal(mean, deviation)


_LATENCY = {"type": "string", "description": "TIMES, or `normal MEAN DEVIATION`", "examples": ["200us..1ms"]}
_NODES = {"anyOf": [{"type": "string"}, {"type": "array"}], "description": "names, ranges, groups"}
LatencyField = Annotated[Any, BeforeValidator(parse_latency), WithJsonSchema(_LATENCY)]
StaticNodes = Annotated[Any, WithJsonSchema(_NODES)]


class LinkConfig(ScenarioModel):
    """Overrides for the links between some nodes and their peers (by default, all other nodes)."""

    nodes: StaticNodes = Field(description="One end of the links, as names, ranges or groups.")
    peers: StaticNodes = Field(default=None, description="The other end. The default is all other nodes.")
    direction: Direction = Field(
        default="both", description="`in` covers only the packets to `nodes`, and `out` only those from them."
    )
    latency: LatencyField = Field(default=None, description="Replaces the network's `latency`.")
    loss: Percentage | None = Field(default=None, description="Replaces the network's `loss`.")

    @model_validator(mode="after")
    def _check_not_empty(self) -> Self:
        if self.latency is None and self.loss is None:
            raise ValueError("this link overrides nothing; write latency: 20ms..60ms, or loss: 1%")
        return self


class NetworkConfig(ScenarioModel):
    latency: LatencyField = Field(
        default=(200, 1_000),
        description="The one-way delay of a packet. `normal 5ms 3ms` is a normal distribution with this mean and "
        "standard deviation. The deviation may be at most twice the mean, and negative samples are "
        "discarded.",
    )
    loss: Percentage = Field(default=0.0, description="The share of packets that are lost.")
    links: tuple[LinkConfig, ...] = Field(
        default=(), description="Other values for some links. Later items override earlier ones."
    )


NETWORKS = {"lan": NetworkConfig(), "wan": NetworkConfig(latency="20ms..60ms", loss="0.1%")}


def parse_network(value: Any) -> Any:
    if isinstance(value, str):
        if value not in NETWORKS:
            raise ValueError(f"`{value}` is not a valid network; write lan, wan or {{latency: 200us..1ms, loss: 0%}}")
        return NETWORKS[value]
    return value


NetworkField = Annotated[NetworkConfig, BeforeValidator(parse_network)]


def resolve_link(link: LinkConfig, known: KnownNames) -> LinkOverride:
    """Resolve the nodes of a link override. Raise `ValueError` for selectors that depend on the run."""
    peers = None if link.peers is None else frozenset(_static_names(link.peers, known))
    nodes = frozenset(_static_names(link.nodes, known))
    if peers == nodes and len(nodes) == 1:
        raise ValueError(f"`{link.nodes}` has no link to itself; write peers: nodes")
    return LinkOverride(nodes, peers, link.direction, link.latency, link.loss)


def resolve_spares(value: Any, known: KnownNames) -> tuple[str, ...]:
    """Resolve the managers that are not Raft members at 0s. Raise `ValueError` if they include the first leader."""
    names = tuple(dict.fromkeys(_static_names(value, known, "`spare` takes")))
    leader = known.managers[0]
    if leader in names:
        raise ValueError(f"`spare`: `{leader}` is the leader at 0s and cannot be a spare; choose another manager")
    return names


def _static_names(value: Any, known: KnownNames, error_prefix: str = "links take") -> Iterable[str]:
    selector = selectors.parse_nodes(value, known)
    parts = selector.parts if isinstance(selector, selectors.SelectorList) else (selector,)
    for part in parts:
        if not selectors.is_static(part):
            raise ValueError(f"`{value}` depends on the run; {error_prefix} names, ranges and groups")
        yield from part.names


# ---- raft ------------------------------------------------------------------------------------------------


def parse_tick(value: Any) -> Micros:
    """Parse a positive duration, or `clock`."""
    if value == "clock":
        return NO_TICKS
    micros: Micros = parse_duration(value)
    if micros <= 0:
        raise ValueError(
            f"`{value}` is not a valid tick; write a duration such as 1s, or clock for timers without ticks"
        )
    return micros


def _parse_behind(value: Any) -> dict[str, int]:
    if not isinstance(value, Mapping):
        raise ValueError(f"`{value}` must map managers to their number of missing entries; write {{m2: 1}}")
    for name, count in value.items():
        if not is_integer(count) or not 0 <= count <= MAX_BEHIND:
            text = f"`{name}: {count}` is not a valid number of entries; write 0 to {MAX_BEHIND}"
            raise ValueError(quoted_number_error(count) or text)
    return {str(name): count for name, count in value.items()}


_TICK = {"type": "string", "description": "DURATION, or `clock`", "examples": ["1s", "clock"]}
_DURATION = {**DURATION_SCHEMA, "examples": ["75ms"]}
_BEHIND = {"type": "object", "description": "manager: entries"}
BehindField = Annotated[dict[str, int], BeforeValidator(_parse_behind), WithJsonSchema(_BEHIND)]
_LOGS = {"type": "object", "description": "server: [terms]"}
LogsField = Annotated[dict[str, tuple[int, ...]], BeforeValidator(parse_logs), WithJsonSchema(_LOGS)]


#: The keys of `cluster` that `raft: textbook` stands for.
TEXTBOOK: Mapping[str, Any] = {
    "only": "raft",
    "probes": "exact",  # with timeouts this short, latency alone can make a heartbeat late
    "network": {"latency": "10ms..15ms"},
    "raft": {
        "rules": "paper",
        "tick": "clock",
        "election": "150ms..300ms",
        "heartbeat": "50ms",
        "check_quorum": False,
        "transport": "datagrams",
        "fsync": "0s",
        "start": "empty",
        "membership": "appended",
    },
}


def expand_textbook(data: Mapping[str, Any]) -> dict[str, Any]:
    """Return a scenario's keys with `raft: textbook` written out. The cluster's own keys take precedence."""
    raft: dict[Any, Any]
    match data.get("cluster"):
        case {"raft": "textbook", **cluster}:
            raft = {}
        case {"raft": {"rules": "textbook", **raft}, **cluster}:
            pass
        case _:
            return dict(data)
    network = cluster.get("network", {})
    if isinstance(network, Mapping):
        network = {**TEXTBOOK["network"], **network}
    return {**data, "cluster": {**TEXTBOOK, **cluster, "network": network, "raft": TEXTBOOK["raft"] | raft}}


class RaftSettings(ScenarioModel):
    """Raft settings; the defaults are SwarmKit's."""

    rules: Literal["swarmkit", "paper", "refloated", "textbook"] = Field(
        default="swarmkit",
        description="What to follow where Raft leaves a choice. `swarmkit` follows etcd, and considers a vote request "
        "only after the candidate has answered a health check. `paper` takes elections and timers from "
        "Figure 2 of the Raft paper and Ongaro's thesis, but replicates as etcd does. Unlike Figure 2, "
        "a server refuses its vote in a term whose leader it already knows, as in etcd; nobody else can win that term. "
        "`refloated` follows "
        "the simulator of the paper Raft Refloated. `textbook` is `paper` with other defaults; see "
        "docs/raft.md#settings.",
    )
    tick: Annotated[Micros, BeforeValidator(parse_tick), WithJsonSchema(_TICK)] = Field(
        default=1_000_000,
        description="The period of the ticker. With `clock`, which requires `election` and `heartbeat`, timeouts are "
        "exact to the microsecond, even while the disk is busy.",
    )
    election: Times | None = Field(
        default=None,
        description="The range of the election timeout, in whole ticks. The default is N to 2N-1 ticks, where N is "
        "`swarm.election_tick`. Set only one of the two keys.",
    )
    heartbeat: Annotated[Micros, BeforeValidator(parse_duration), WithJsonSchema(_DURATION)] | None = Field(
        default=None, description="How often a leader sends heartbeats. Set either this or `swarm.heartbeat_tick`."
    )
    candidate: Times | None = Field(
        default=None, description="With `refloated`, the timeout of a candidate. The default is `election`."
    )
    backoff: StrictBool = Field(
        default=False, description="With `refloated`, a candidate's timeout doubles each time a majority rejects it."
    )
    pre_vote: StrictBool = Field(
        default=False, description="A server asks whether it could win before it starts an election, as in etcd."
    )
    check_quorum: StrictBool = Field(
        default=True,
        description="A leader steps down if it does not hear from a majority, as in etcd. This includes the leader's "
        "lease, unless the rule `lease` is disabled.",
    )
    batch: StrictBool = Field(
        default=True,
        description="A message carries up to 64 KB of entries. With `false` it carries one, like etcd's "
        "`MaxSizePerMsg: 0`.",
    )
    empty_probes: StrictBool = Field(
        default=False,
        description="A leader sends a follower no entries until it knows where their logs agree (thesis 3.5).",
    )
    fsync: Times | None = Field(default=None, description="How long a write to the log takes.")
    transport: Literal["streams", "datagrams"] = Field(
        default="streams",
        description="With `datagrams`, messages can be lost and overtake each other, as in the paper.",
    )
    behind: BehindField = Field(
        default_factory=dict,
        description=f"The entries, up to {MAX_BEHIND}, that a manager's log lacks at `0s`: `{{m2: 5}}`.",
    )
    logs: LogsField | None = Field(
        default=None,
        description="With `only: raft`, the terms of the entries in each server's log at `0s`: `{m1: [1, 1, 4], m2: "
        f"[1]}}`. A log has up to {MAX_ENTRIES} entries, with terms up to {MAX_TERM}. This implies `elected: false` "
        "and `start: empty`; see docs/raft.md#start-from-given-logs.",
    )
    spare: StaticNodes = Field(
        default=None, description="With `only: raft`, the servers that run but are not members at `0s`."
    )
    elected: StrictBool = Field(
        default=True, description="With `only: raft`, `false` starts the cluster without a leader."
    )
    start: Literal["snapshot", "empty"] = Field(
        default="snapshot",
        description="`snapshot` starts in term 1 with a snapshot at index 1. With `only: raft`, `empty` starts in "
        "term 0 with empty logs, as the paper does. The leader of term 1 then adds no empty entry, so its "
        "first command gets index 1.",
    )
    membership: Literal["applied", "appended"] = Field(
        default="applied",
        description="A server uses a configuration once it is `applied`, as in etcd, or, with `only: raft`, once it "
        "is `appended` to its log, as in the paper. A removed server then campaigns until it knows that its removal is "
        "committed, but does not count its own vote.",
    )

    @model_validator(mode="before")
    @classmethod
    def _add_what_logs_imply(cls, keys: Any) -> Any:
        if isinstance(keys, Mapping) and keys.get("logs") is not None:
            return {"elected": False, "start": "empty", **keys}
        return keys

    @model_validator(mode="after")
    def _check_consistency(self) -> Self:
        if self.logs is not None and (self.elected or self.start != "empty" or self.behind):
            key = "behind" if self.behind else "elected" if self.elected else "start"
            raise ValueError(f"with `logs`, the servers start without a leader or a snapshot; remove `{key}`")
        if self.tick == NO_TICKS and (self.election is None or self.heartbeat is None):
            raise ValueError(
                "`tick: clock` requires explicit timeouts; write election: 150ms..300ms and heartbeat: 50ms"
            )
        if self.rules != "refloated" and (self.candidate is not None or self.backoff):
            key = "backoff" if self.candidate is None else "candidate"
            raise ValueError(f"`{key}` requires `rules: refloated`; add that, or remove `{key}`")
        if self.behind and not self.elected:
            raise ValueError("`behind` needs a leader at 0s; remove it, or remove `elected: false`")
        for key in ("election", "heartbeat", "candidate"):
            self._check_whole_ticks(key)
        return self

    def _check_whole_ticks(self, key: str) -> None:
        value = getattr(self, key)
        if value is None:
            return
        times = value if isinstance(value, tuple) else (value, value)
        if any(not time or time % self.unit for time in times):
            tick = format_duration(self.unit)
            raise ValueError(f"`{key}`: {format_times(times)} is not a multiple of the tick, {tick}; write tick: clock")

    @property
    def unit(self) -> Micros:
        """The length of a tick, which is one microsecond with `tick: clock`."""
        return self.tick or 1

    def ticks(self, times: tuple[Micros, Micros] | None) -> tuple[int, int] | None:
        return None if times is None else (times[0] // self.unit, times[1] // self.unit)

    def spec(self, behind: Mapping[str, int], spare: tuple[str, ...], logs: Mapping[str, tuple[int, ...]]) -> RaftSpec:
        assert self.rules != "textbook", "`expand_textbook` was not applied"
        election = self.ticks(self.election)
        return RaftSpec(
            rules=self.rules,
            tick=self.unit,
            by_clock=self.tick == NO_TICKS,
            election_tick_most=election[1] if election else 0,
            candidate_ticks=self.ticks(self.candidate),
            backoff=self.backoff,
            pre_vote=self.pre_vote,
            check_quorum=self.check_quorum,
            batch=self.batch,
            empty_probes=self.empty_probes,
            behind=behind,
            spare=spare,
            logs=logs,
            elected=self.elected,
            starts_empty=self.start == "empty",
            latest_configuration=self.membership == "appended",
            datagrams=self.transport == "datagrams",
        )


def reject_unknown_preset(value: Any) -> Any:
    if isinstance(value, str):
        raise ValueError(f"`{value}` is not valid here; write textbook, or a mapping such as {{rules: paper}}")
    return value


def timer_ticks(raft: RaftSettings, heartbeat_tick: int, election_tick: int) -> tuple[int, int]:
    """Return the heartbeat interval and the minimum election timeout in ticks. Values in `raft` take precedence."""
    heartbeat = heartbeat_tick if raft.heartbeat is None else raft.heartbeat // raft.unit
    election = raft.ticks(raft.election)
    return heartbeat, election[0] if election else election_tick
