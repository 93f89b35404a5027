"""Experiment V5: tests which variants of Raft stay live under partial connectivity (six topologies, five variants).

See Howard and Abraham, "Raft does not guarantee liveness in the face of network faults" (2020); Cloudflare, "A
Byzantine failure in the real world" (2020); and Omni-Paxos (EuroSys 2023). After one second, most links are cut
permanently. Sixty seconds later, the state of the cluster is classified. Timeouts are 150 to 300 ms, the heartbeat
interval is 50 ms, and the one-way latency is 5 ms.

The published analyses omit the empty entry that a leader appends at the start of its term, so the matrix runs without
that rule (`without: [empty-entry]`). The extra column `SwarmKit` runs etcd's Raft as a swarm does, with the entry.
"""

from collections import Counter
from collections.abc import Sequence
from functools import partial
from typing import Any, NamedTuple

from swarmsim.api.values import Micros
from swarmsim.scenario.loader import Scenario
from swarmsim.trace.events import (
    BecameCandidate,
    BecameFollower,
    BecameLeader,
    BecamePreCandidate,
    HostCrashed,
    SteppedDown,
    SwarmReady,
)
from swarmsim.trace.recorder import Recorded
from .base import ComparisonTable, Criterion, Curve, Experiment, Samples, template

END: Micros = 61_000_000
LIVELOCK_WINDOW: Micros = 30_000_000  # this much of the end of the run is checked for a livelock
LIVELOCK_ELECTIONS = 10  # this many elections in that window are a livelock

STABLE, RECOVERS, LIVELOCK, DEADLOCK, NO_LEADER = "stable", "recovers", "livelock", "deadlock", "no leader"

TOPOLOGIES = {
    "HA-1": "partial-ha-1",
    "HA-2": "partial-ha-2",
    "Cloudflare": "partial-cloudflare",
    "chained": "partial-chained",
    "quorum-loss": "partial-quorum-loss",
    "constrained": "partial-constrained",
}

_PLAIN = {"rules": "paper", "pre_vote": False, "check_quorum": False}
#: The `raft:` settings and the disabled rules of each variant. CheckQuorum includes the lease unless that is disabled.
VARIANTS: dict[str, tuple[dict[str, Any], list[str]]] = {
    "vanilla": (_PLAIN, ["empty-entry"]),
    "PreVote": ({**_PLAIN, "pre_vote": True}, ["empty-entry"]),
    "CheckQuorum": ({**_PLAIN, "check_quorum": True}, ["empty-entry", "lease"]),
    "with lease": ({**_PLAIN, "check_quorum": True}, ["empty-entry"]),
    "both": ({**_PLAIN, "pre_vote": True, "check_quorum": True}, ["empty-entry"]),
    "SwarmKit": ({"rules": "swarmkit", "pre_vote": False, "check_quorum": True}, []),
}

#: Not published: the same as vanilla, but a leader's term begins with an empty entry (Raft section 8).
WITH_ENTRY: tuple[dict[str, Any], list[str]] = (_PLAIN, [])

#: By topology, in the order of `VARIANTS`.
EXPECTED: dict[str, tuple[str, ...]] = {
    "HA-1": (LIVELOCK, STABLE, LIVELOCK, STABLE, STABLE, STABLE),
    "HA-2": (RECOVERS, DEADLOCK, RECOVERS, RECOVERS, RECOVERS, RECOVERS),
    "Cloudflare": (LIVELOCK, STABLE, LIVELOCK, STABLE, STABLE, STABLE),
    "chained": (LIVELOCK, STABLE, LIVELOCK, STABLE, STABLE, STABLE),
    "quorum-loss": (RECOVERS, DEADLOCK, RECOVERS, RECOVERS, RECOVERS, RECOVERS),
    "constrained": (NO_LEADER,) * 6,
}
#: The published number of leaders elected within the minute, for the cases that livelock.
ELECTIONS = {("HA-1", "vanilla"): 103, ("Cloudflare", "vanilla"): 232, ("chained", "vanilla"): 231}
ELECTIONS_TOLERANCE = 0.1


class LivenessResult(NamedTuple):
    """The final state of a cluster, and the number of leaders that it elected after the links were cut."""

    verdict: str
    elected: int


class Liveness:
    """A measure that follows the whole run, and tracks leaders and followers from the trace alone."""

    def __init__(self, cut: Micros) -> None:
        # The time at which the links are cut.
        self.cut = cut
        self.servers = 0
        self.leaders: dict[str, None] = {}
        self.follows: dict[str, str] = {}  # server -> the leader that it follows
        self.elected: list[Micros] = []

    def on_event(self, recorded: Recorded) -> bool:
        event = recorded.event
        kind = type(event)
        if kind is SwarmReady:
            self.servers = len(event.managers)
            self.leaders = {event.leader: None}
            self.follows = {name: event.leader for name in event.managers if name != event.leader}
        elif kind in (BecameCandidate, BecamePreCandidate, BecameFollower, SteppedDown, HostCrashed):
            self.leaders.pop(event.node, None)
            self.follows.pop(event.node, None)
            if kind is BecameFollower and event.leader:
                self.follows[event.node] = event.leader
        elif kind is BecameLeader:
            self.follows.pop(event.node, None)
            self.leaders[event.node] = None
            if recorded.at > self.cut:
                self.elected.append(recorded.at)
        return False

    def value(self) -> LivenessResult:
        return LivenessResult(self._verdict(), len(self.elected))

    def _verdict(self) -> str:
        """Classify the final state. In a deadlock, a leader without a quorum keeps its followers from campaigning."""
        if sum(at > END - LIVELOCK_WINDOW for at in self.elected) >= LIVELOCK_ELECTIONS:
            return LIVELOCK
        followers = Counter(self.follows.values())
        if any(1 + followers[leader] > self.servers // 2 for leader in self.leaders):
            return RECOVERS if self.elected else STABLE
        return DEADLOCK if self.follows else NO_LEADER


class PartialConnectivity(Experiment):
    id = "V5"
    title = "Partial connectivity: the state of a group after a minute (number of leaders elected)"
    source = "Howard and Abraham (2020); Cloudflare (2020); Omni-Paxos (EuroSys 2023)"
    runs = 20

    def _curves(self) -> list[Curve]:
        variants = {**VARIANTS, "with entry": WITH_ENTRY}
        return [
            self._curve(topology, name, *settings) for topology in TOPOLOGIES for name, settings in variants.items()
        ]

    def _curve(self, topology: str, variant: str, raft: dict[str, Any], without: list[str]) -> Curve:
        base = template(TOPOLOGIES[topology])
        scenario = base.but(cluster={"raft": raft}, without=without or None, expect=None)
        return Curve(f"{topology}, {variant}", scenario, partial(Liveness, _cut_time(base)))

    def table(self, samples: Samples) -> ComparisonTable:
        rows, mismatches = [], []
        for topology, expected in EXPECTED.items():
            cells = []
            for variant, verdict in zip(VARIANTS, expected, strict=True):
                results: Sequence[LivenessResult] = samples[f"{topology}, {variant}"]
                cells.append(_cell(results, verdict))
                if any(result.verdict != verdict for result in results):
                    mismatches.append(f"{topology}, {variant}")
            rows.append((topology, *cells))
        counts_match = all(_is_close(samples, *key, published) for key, published in ELECTIONS.items())
        criteria = (
            Criterion(f"all {len(rows) * len(VARIANTS)} verdicts as published, with every seed", not mismatches),
            Criterion(f"livelocks elect as often as published, within {ELECTIONS_TOLERANCE:.0%}", counts_match),
        )
        notes = (
            "published: analyses and a simulation of the same set-up; verdicts that differ are marked with !",
            f"vanilla, but terms begin with an empty entry: {_with_entry(samples)}",
            "CheckQuorum omits the lease that etcd adds to it; all variants except SwarmKit follow "
            "Figure 2 and the thesis",
        )
        return ComparisonTable(self.title, ("topology", *VARIANTS), tuple(rows), criteria, notes)


def _cut_time(scenario: Scenario) -> Micros:
    """Return the time of the timeline entry named `cut`."""
    entry = next(e for e in scenario.timeline if e.name == "cut")
    return entry.at.low


def links_left(scenario: Scenario) -> list[tuple[str, str]]:
    """Return the pairs of running servers that no timeline entry separates."""
    faults: list[tuple[str, Any]] = [(entry.verb, entry.action) for entry in scenario.timeline]
    crashed = {fault.crash for verb, fault in faults if verb == "crash"}
    cut = {pair for verb, fault in faults if verb == "partition" for pair in _pairs(fault, scenario.managers)}
    names = sorted(name for name in scenario.managers if name not in crashed)
    return [(a, b) for a in names for b in names if a < b and frozenset((a, b)) not in cut]


def _pairs(partition: Any, names: Sequence[str]) -> list[frozenset[str]]:
    peers = names if partition.peers == "nodes" else partition.peers
    if isinstance(peers, str):
        peers = [peers]
    return [frozenset((partition.partition, peer)) for peer in peers]


def _cell(results: Sequence[LivenessResult], expected: str) -> str:
    """Format the verdicts of all seeds and the median number of elections, such as `livelock (103)`."""
    verdicts = list(Counter(result.verdict for result in results))
    median = sorted(result.elected for result in results)[len(results) // 2]
    marked = "/".join(v if v == expected else f"!{v}" for v in verdicts)
    return f"{marked} ({median})" if median else marked


def _with_entry(samples: Samples) -> str:
    """Summarize the unpublished variant `WITH_ENTRY`. No verdict is expected for it, so none is marked."""
    return ", ".join(f"{t} {_cell(samples[f'{t}, with entry'], '').replace('!', '')}" for t in TOPOLOGIES)


def _is_close(samples: Samples, topology: str, variant: str, published: int) -> bool:
    results: Sequence[LivenessResult] = samples[f"{topology}, {variant}"]
    return abs(sum(result.elected for result in results) / len(results) / published - 1) <= ELECTIONS_TOLERANCE
