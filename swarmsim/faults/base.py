"""What all faults share: the words `at`, `for` and `name` around them, whom they hit, and how they begin and end.

A fault is a pydantic model picked by its verb (docs/scenarios.md#faults). `runner.timeline` waits for its moment,
finds its targets, and then does only this:

    with fault.active(cluster, hit):
        yield env.timeout(hit.duration)

Nothing in raft, manager or agent knows that faults exist.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal, Self

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, WithJsonSchema, model_validator

from ..api.values import Micros, format_duration, parse_times
from ..sim import rng
from ..sim.links import PORT_GOSSIP
from ..trace.events import FaultEnded, FaultStarted

if TYPE_CHECKING:
    from ..cluster import Cluster
    from ..sim.host import Host


Times = Annotated[
    tuple[Micros, Micros],
    BeforeValidator(parse_times),
    WithJsonSchema({"type": "string", "description": "TIMES: 30s, or a range 1s..3s", "examples": ["30s", "1s..3s"]}),
]
Aim = Annotated[
    Any,  # the words of a selector (docs/scenarios.md#selectors); scenario.selectors reads them
    WithJsonSchema(
        {"anyOf": [{"type": "string"}, {"type": "array"}], "description": "a selector, docs/scenarios.md#selectors"}
    ),
]
Direction = Literal["both", "in", "out"]


def format_times(times: tuple[Micros, Micros]) -> str:
    """`30s`, or `1s..3s`."""
    low, high = times
    return format_duration(low) if low == high else f"{format_duration(low)}..{format_duration(high)}"


@dataclass
class Hit:
    """Where and how long one fault of one run strikes: all draws are made."""

    entry: str
    seed: int
    nodes: tuple[str, ...] = ()
    peers: tuple[str, ...] = ()
    tasks: tuple[tuple[str, str, str], ...] = ()  # (node, task id, name)
    duration: Micros | None = None  # None: to the end of the run
    cause: int = 0
    #: How many crashes hold each node off; shared by all faults of a run, for faults overlap freely.
    holds: dict[str, int] = field(default_factory=dict)
    started: int = 0  # seq of FaultStarted, once it has begun
    done: Any = None  # what `Fault.begin` returned


class Fault(BaseModel):
    """Base of all faults. `verb` is its key in the file; `aims` names the fields that hold selectors."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)

    verb: ClassVar[str]
    aims: ClassVar[dict[str, str]]
    stops: ClassVar[bool] = False  # may containers be stopped in an orderly way because of it?
    among: ClassVar[bool] = False  # does it befall the links among its nodes, too?
    #: Gossip changes nothing else under this fault, so `test` need not simulate it. That is not so for a fault that
    #: takes a random number for each packet, or that puts all packets of a host into one queue.
    independent_of_gossip: ClassVar[bool] = False
    delays_work: ClassVar[bool] = False  # do messages or writes take longer while it lasts?
    holds_messages: ClassVar[bool] = False  # may messages still arrive late after it has ended?
    needs_swarm: ClassVar[bool] = False  # is it without effect on a Raft-only cluster?
    generated: ClassVar[bool] = True  # does `explore` use it?
    in_raft_viewer: ClassVar[bool] = False  # does `play` offer it for a Raft-only cluster?
    #: What the report says when it ends, after the name of one node and after the names of several.
    recovery: ClassVar[tuple[str, str]] = ("is back to normal", "are back to normal")

    @property
    def lasts(self) -> tuple[Micros, Micros] | None:
        """Its `for`; None where it lasts to the end of the run, or for no time at all."""
        times: tuple[Micros, Micros] | None = getattr(self, "for_", None)
        return times

    @property
    def instant(self) -> bool:
        """Is it over as soon as it has begun?"""
        return "for_" not in type(self).model_fields

    @property
    def off(self) -> str:
        """How it ends the engines of its nodes (`HostCrashed.how`); "" if it does not."""
        return ""

    def detail(self) -> str:
        """Its settings, for reports."""
        return ""

    def unfit(self, cluster: Cluster, hit: Hit) -> str:
        """Why it cannot befall these nodes now; "" if it can. What is unfit does not fire."""
        return ""

    def missed(self, cluster: Cluster, hit: Hit) -> str:
        """At the end of a run in which it began: why it hit nothing; "" if it hit something."""
        return ""

    @property
    def stops_traffic(self) -> bool:
        """Can it affect the traffic between containers, which is not simulated packet by packet?"""
        return False

    def begin(self, cluster: Cluster, hit: Hit) -> Any:
        """Do it; what this returns is handed to `undo`."""
        raise NotImplementedError

    def undo(self, cluster: Cluster, hit: Hit, done: Any, cause: int) -> None:
        """Put things right again."""

    def active(self, cluster: Cluster, hit: Hit) -> AbstractContextManager[None]:
        """The fault, while the `with` block lasts. A run that ends inside it ends with the fault in force."""
        return _active(self, cluster, hit)


@contextmanager
def _active(fault: Fault, cluster: Cluster, hit: Hit) -> Iterator[None]:
    trace, env = cluster.trace, cluster.env
    nodes = hit.nodes or tuple(dict.fromkeys(node for node, _, _ in hit.tasks))
    tasks = tuple(name for _, _, name in hit.tasks)
    about = fault.detail(), fault.instant, tasks, fault.stops, fault.off
    started = FaultStarted(hit.entry, fault.verb, nodes, hit.peers, hit.duration, *about)
    hit.started = trace.record(started, int(env.now), hit.cause)
    done = hit.done = fault.begin(cluster, hit)
    yield  # not in a `try`: a run that is over closes its processes, and undoes nothing
    if fault.instant:
        return
    seq = trace.record(FaultEnded(hit.entry, fault.verb, nodes, fault.off), int(env.now), hit.started)
    fault.undo(cluster, hit, done, seq)


def disk_reads(cluster: Cluster, hit: Hit) -> int:
    return sum(cluster.hosts[name].disk.reads for name in hit.nodes)


@dataclass
class Outage:
    """`hits` counts the nodes that a fault took away, or was the last to keep away."""

    hits: int = 0
    is_over: bool = False


class HostFault(Fault):
    """Base of what takes engines away; after `for` they start. A node is off while any such fault holds it."""

    for_: Times | None = Field(None, alias="for")

    def take_away(self, host: Host, hit: Hit) -> None:
        """From a host whose engine runs."""
        raise NotImplementedError

    def hold(self, host: Host, hit: Hit) -> None:
        """A host whose engine does not run."""
        host.stay_off()

    def begin(self, cluster: Cluster, hit: Hit) -> Outage:
        outage = Outage()
        for name in hit.nodes:
            hit.holds[name] = hit.holds.get(name, 0) + 1
            host = cluster.hosts[name]
            outage.hits += host.up or hit.holds[name] == 1 or (self.off == "power" and host.refuses)
            if host.up:
                self.take_away(host, hit)
            else:
                self.hold(host, hit)
        return outage

    def missed(self, cluster: Cluster, hit: Hit) -> str:
        """A node that was off already is hit if this fault keeps it off for longer."""
        if hit.done.hits or (not hit.done.is_over and any(hit.holds[name] == 1 for name in hit.nodes)):
            return ""
        return f"{', '.join(hit.nodes)} {'was' if len(hit.nodes) == 1 else 'were'} already off"

    def undo(self, cluster: Cluster, hit: Hit, done: Outage, cause: int) -> None:
        done.is_over = True
        for name in hit.nodes:
            hit.holds[name] -= 1
            if not hit.holds[name] and not cluster.hosts[name].up:
                done.hits += 1
                cluster.hosts[name].start(cause)


class SlowFault(Fault):
    """Base of what becomes slow, or fails in another way: `is`, and with `is: slow` also `by`."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True, populate_by_name=True)

    slowed: ClassVar[str]  # what takes longer
    is_: str = Field(alias="is")
    by: Times | None = None
    for_: Times | None = Field(None, alias="for")

    @model_validator(mode="after")
    def _by_goes_with_slow(self) -> Self:
        if self.is_ == "slow" and self.by is None:
            raise ValueError(
                f"`by` is missing in `{self.verb}`; write by: 50ms..200ms, the extra time that {self.slowed} takes"
            )
        if self.is_ != "slow" and self.by is not None:
            raise ValueError(f"`by` sets how slow a {self.verb} is and has no effect with is: {self.is_}; remove it")
        return self

    def detail(self) -> str:
        return f"slow by {format_times(self.by)}" if self.by is not None else self.is_


class LinkFault(Fault):
    """Base of what befalls the packets between `nodes` and `peers` (all others)."""

    for_: Times | None = Field(None, alias="for")
    peers: Aim = None
    direction: Direction = "both"

    def rule(self, cluster: Cluster, hit: Hit) -> LinkRule:
        raise NotImplementedError

    def begin(self, cluster: Cluster, hit: Hit) -> LinkRule:
        rule = self.rule(cluster, hit)
        if not cluster.spec.gossip and rule.port in (0, PORT_GOSSIP) and getattr(self, "share", 1) != 0:
            rule.may_hit_skipped_gossip = rule.touches([name for name, host in cluster.hosts.items() if host.up])
        cluster.network.install(rule)
        return rule

    def undo(self, cluster: Cluster, hit: Hit, done: LinkRule, cause: int) -> None:
        cluster.network.remove(done, cause)

    @property
    def stops_traffic(self) -> bool:
        return True

    def missed(self, cluster: Cluster, hit: Hit) -> str:
        rule: LinkRule = hit.done
        return "" if rule.hits or rule.may_hit_skipped_gossip else "it affected no packet"

    def way(self) -> str:
        return {"both": "", "in": "in only", "out": "out only"}[self.direction]


class LinkRule:
    """A rule for `sim.network`: which ways it concerns. With `in`, the nodes hear no peer."""

    def __init__(self, hit: Hit, names: list[str], direction: str, port: int = 0, protocol: str = "") -> None:
        self.hits = 0
        self.may_hit_skipped_gossip = False  # in a run without gossip, its packets cannot be counted
        self.port = port
        self.protocol = protocol
        self.entry = hit.entry
        self.cause = hit.started
        self.seed = hit.seed
        self.nodes = frozenset(hit.nodes)
        self.peers = frozenset(hit.peers or (n for n in names if n not in self.nodes))
        self.inward = direction in ("both", "in")
        self.outward = direction in ("both", "out")
        self._dice: dict[tuple[str, str], Random] = {}

    def dice(self, what: str, src: str, dst: str) -> Random:
        """Every way has dice of its own."""
        dice = self._dice.get((src, dst))
        if dice is None:
            dice = self._dice[src, dst] = rng.stream(self.seed, what, self.entry, src, dst)
        return dice

    def concerns(self, src: str, dst: str) -> bool:
        return bool(
            (self.inward and dst in self.nodes and src in self.peers)
            or (self.outward and src in self.nodes and dst in self.peers)
        )

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, Any] | None:
        raise NotImplementedError

    def blocks(self, src: str, dst: str) -> bool:
        return False

    def touches(self, nodes: Collection[str]) -> bool:
        return not (self.nodes.isdisjoint(nodes) or self.peers.isdisjoint(nodes))


__all__ = ["Aim", "Direction", "Fault", "Hit", "HostFault", "LinkFault", "LinkRule", "Times", "format_times"]
