"""Implements `checks: compare`: finds where a run differs from unmodified SwarmKit (docs/checks.md#compare).

Both runs have the same seed and length. The variants of `worse-than-swarmkit` are the `MEASURES`. Those of
`differs-from-swarmkit` are `starts` and `spread`, which compares the counts per node but not which node has which
count. `explore` and `shrink` reduce a scenario for as long as the same measure is worse. `explore` tries each step with
two seeds, and confirms the result with ten.
"""

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, NamedTuple

from swarmsim.analysis.checks.outcome import DIFFERS, WORSE
from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.trace.events import ContainerStarted
from swarmsim.world.cluster import Cluster

if TYPE_CHECKING:
    from swarmsim.analysis.history import History
    from swarmsim.analysis.invariants.result import FinishedRun

#: A run is worse if it exceeds SwarmKit's figure by this fraction, plus the harm of one second of outage.
TOLERANCE = 0.1
#: A change shifts timing and tie-breaks, so a single seed can be worse by chance. A finding is confirmed only if the
#: run is worse with `WORSE_SEEDS` seeds and better with none, which happens by chance at most once in 512 times. A
#: finding is dropped after `MAX_TIES` seeds in a row on which neither run is worse.
WORSE_SEEDS, MAX_TIES = 10, 6
_seeds_needed = ContextVar("seeds_needed", default=WORSE_SEEDS)

#: The measures in the order in which they are reported, and their messages.
MEASURES = {
    "down": "{service} was down for {ours:.1f} s, and for {theirs:.1f} s with unmodified SwarmKit",
    "lost": "{service} lost {ours:.0f} requests, and {theirs:.0f} with unmodified SwarmKit",
    "degraded": "{service} was down or degraded for {ours:.1f} s, and for {theirs:.1f} s with unmodified SwarmKit",
}

Key = tuple[str, str]  # measure and service


class ServiceHarm(NamedTuple):
    """The value of a measure for one service, such as its downtime or its lost requests."""

    amount: float = 0
    per_second: float = 1  # how much one second of outage adds

    def exceeds(self, other: ServiceHarm) -> bool:
        return self.amount > other.amount * (1 + TOLERANCE) + max(self.per_second, 1)


Harms = dict[Key, ServiceHarm]


def compare_with_swarmkit(result: FinishedRun, run: Callable[..., FinishedRun]) -> list[Violation]:
    """Compare a run with an equally long run that has all rules and no components. List harm before differences."""
    changed = result.scenario.copy_with(by_invariants=False, compares=False, duration=result.ended_at)
    original = changed.copy_with(without=(), components=())
    same_seed = run(original, result.seed, gossip=False)

    def measure_both(seed: int) -> tuple[Harms, Harms]:
        modified = _measure_harm(run(changed, seed, gossip=False).history)
        return modified, _measure_harm(run(original, seed, gossip=False).history)

    modified, baseline = _measure_harm(result.history), _measure_harm(same_seed.history)
    suspected = [key for key in modified if modified[key].exceeds(baseline.get(key, ServiceHarm()))]
    worse = []
    for key in _confirmed(suspected, measure_both, result.seed):
        measure, service = key
        facts: dict[str, Any] = {"ours": modified[key].amount, "theirs": baseline.get(key, ServiceHarm()).amount}
        worse.append(violation(WORSE, MEASURES[measure], service=service, variant=measure, at=result.ended_at, **facts))
    return [*worse, *differences(result.cluster, same_seed.cluster)]


@contextmanager
def provisionally() -> Iterator[None]:
    """Confirm a worse run with only two seeds. The caller must confirm its findings again outside the block."""
    token = _seeds_needed.set(2)
    try:
        yield
    finally:
        _seeds_needed.reset(token)


def _measure_harm(history: History) -> Harms:
    from swarmsim.analysis.history.metrics import METRICS

    def read(metric: str, service: str) -> float:
        # No orchestrator can restore the replica of a node that is away.
        return METRICS[metric].read(history.as_desired, [service]).value

    rates: dict[str, float] = {}  # service -> requests per second
    for e in (client.event for client in history.clients):
        rates[e.service] = rates.get(e.service, 0) + e.count * 1e6 / e.per
    return {
        **{("down", name): ServiceHarm(read("down", name)) for name in history.downtime},
        **{("lost", name): ServiceHarm(read("lost", name), rate) for name, rate in rates.items()},
        **{("degraded", name): ServiceHarm(read("down", name) + read("degraded", name)) for name in history.downtime},
    }


def _confirmed(suspected: list[Key], harms: Callable[[int], tuple[Harms, Harms]], seed: int) -> list[Key]:
    """Return the suspected keys that are also worse with the following seeds. `harms` runs both variants."""
    worse_counts, ties = dict.fromkeys(suspected, 1), dict.fromkeys(suspected, 0)
    while undecided := [key for key, count in worse_counts.items() if count < _seeds_needed.get()]:
        seed += 1
        both = harms(seed)
        for key in undecided:
            modified, baseline = (harm.get(key, ServiceHarm()) for harm in both)
            if modified.exceeds(baseline):
                worse_counts[key] += 1
                ties[key] = 0
            else:
                ties[key] += 1
            if baseline.exceeds(modified) or ties[key] == MAX_TIES:
                del worse_counts[key]
    return list(worse_counts)


def differences(changed: Cluster, original: Cluster) -> Iterator[Violation]:
    """Yield the differences in placement and container starts between two clusters that ran equally long."""
    modified, baseline = _count_placements(changed), _count_placements(original)
    for key in sorted({*modified, *baseline}, key=lambda key: (key[1] > 0, key)):  # container starts come first
        service, load = key
        if modified[key] != baseline[key]:
            subject = "nodes that run {load} × {service}" if load else "containers of {service} that started"
            variant = "spread" if load else "starts"
            facts = {"load": load, "ours": modified[key], "theirs": baseline[key], "variant": variant}
            template = subject + ": {ours}, and {theirs} with unmodified SwarmKit"
            yield violation(DIFFERS, template, service=service, at=changed.env.now, **facts)


def _count_placements(cluster: Cluster) -> Counter[tuple[str, int]]:
    """Count nodes by (service, number of its containers on the node). (service, 0) counts all container starts."""
    started = Counter((r.event.service, 0) for r in cluster.trace.of(ContainerStarted))
    loads = Counter((container.service, container.node) for container in cluster.containers())
    return started + Counter((service, load) for (service, _), load in loads.items())
