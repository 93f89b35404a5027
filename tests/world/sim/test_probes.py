"""`probes: exact` sends all heartbeats and probes, and the default skips healthy ones. Both give the same outcome.

A skipped heartbeat draws no random numbers, so the timing of single runs differs. The tests compare final states, and
the distribution of times over seeds.
"""

from collections import Counter
from functools import cache
from statistics import mean, quantiles
from typing import Any

import pytest

import swarmsim
from swarmsim.api.states import NodeState, TaskState
from swarmsim.trace.events import (
    BecameLeader,
    ContainerStarted,
    NodeChanged,
    ObjectChanged,
    ServiceChanged,
    TaskChanged,
)
from swarmsim.trace.recorder import Trace

SECOND = 1_000_000
AT = 10 * SECOND
SEEDS = range(1, 17)

#: The timeline entries at 10 s, and the duration of each run.
RUNS: dict[str, tuple[list[dict[str, Any]], str]] = {
    "nothing": ([], "30s"),
    "nothing for long": ([], "90s"),
    "worker": ([{"crash": "w1", "how": "power"}], "70s"),
    "leader": ([{"crash": "m1", "how": "power"}], "70s"),
    "drain": ([{"drain": "w1"}], "30s"),
    "kill": ([{"kill": "web.1"}], "30s"),
    "scale": ([{"scale": "web", "replicas": 9}], "30s"),
    "worker cut off": ([{"partition": "w1", "for": "30s"}], "60s"),
    "leader cut off": ([{"partition": "m1", "for": "40s"}], "150s"),
}


@cache
def result(name: str, probes: str, seed: int) -> Any:
    entries, duration = RUNS[name]
    scenario = swarmsim.Scenario(
        cluster={"managers": 3, "workers": 2, "probes": probes},
        services={"web": {"image": "nginx", "deploy": {"replicas": 6}, "x-sim": {"pull": "1s", "start": "200ms"}}},
        timeline=[{"at": "10s", **entry} for entry in entries],
        duration=duration,
    )
    return swarmsim.run(scenario, seed)


def store_history(trace: Trace) -> Counter[tuple[Any, ...]]:
    """Count the changes to the store, ignoring IDs, times and randomly chosen nodes."""
    changes: Counter[tuple[Any, ...]] = Counter()
    for recorded in trace.of(TaskChanged, ServiceChanged, NodeChanged, ObjectChanged):
        e = recorded.event
        if isinstance(e, TaskChanged):
            if e.now in (TaskState.ACCEPTED, TaskState.PREPARING, TaskState.STARTING):
                continue  # the dispatcher's batches may skip these states
            changes[e.service, e.action, e.component.name, e.now.name, e.desired.name] += 1
        elif isinstance(e, NodeChanged):
            changes["node", e.node, e.action, e.state.name, e.availability.name] += 1
        elif isinstance(e, ServiceChanged):
            changes["service", e.service, e.action, e.replicas] += 1
        else:
            changes[e.kind, e.action] += 1
    return changes


def verdicts(name: str, probes: str, seed: int) -> list[tuple[str, str]]:
    return [(v.name, str(v.state)) for v in result(name, probes, seed).verdicts]


@pytest.mark.slow
@pytest.mark.parametrize("seed", [1, 2, 3])
@pytest.mark.parametrize("name", ["nothing", "scale"])
def test_both_modes_make_the_same_store_changes_without_a_fault(name: str, seed: int) -> None:
    lazy, exact = (result(name, probes, seed) for probes in ("lazy", "exact"))

    assert store_history(lazy.trace) == store_history(exact.trace)
    assert verdicts(name, "lazy", seed) == verdicts(name, "exact", seed)


@pytest.mark.slow
@pytest.mark.parametrize("seed", [1, 2, 3])
@pytest.mark.parametrize("name", RUNS)
def test_both_modes_reach_the_same_final_state(name: str, seed: int) -> None:
    """Compares the verdicts, node and task states, and the numbers of containers and elections."""

    def end(probes: str) -> tuple[Any, ...]:
        run = result(name, probes, seed)
        store = run.cluster.store()
        states = {node.hostname: node.status.state.name for node in store.nodes.values()}
        task_states = Counter((t.status.state.name, t.desired_state.name) for t in store.tasks.values())
        elected = sum(1 for _ in run.trace.of(BecameLeader))
        return verdicts(name, probes, seed), states, len(run.cluster.containers()), task_states, elected

    assert end("lazy") == end("exact")


def detection(name: str, probes: str, seed: int) -> int:
    """Return the time from the crash until the first node is marked DOWN."""
    trace = result(name, probes, seed).trace
    return next(r.at for r in trace.of(NodeChanged) if r.event.state is NodeState.DOWN) - AT


def failover(name: str, probes: str, seed: int) -> int:
    return next(r.at for r in result(name, probes, seed).trace.of(BecameLeader)) - AT


def repair(name: str, probes: str, seed: int) -> int:
    """Return the time from the crash until the replacement container starts."""
    return next(r.at for r in result(name, probes, seed).trace.of(ContainerStarted) if r.at > AT) - AT


@pytest.mark.parametrize(
    ("name", "time", "low", "high"),
    [
        # Between three periods less one, and three periods: 4.5 to 5.5 s each (dispatcher/period.go).
        ("worker", detection, 8.9, 16.6),
        ("worker", repair, 13.9, 22.5),
        # An election timeout of 10 to 19 ticks, the shorter of two; a split vote costs another.
        ("leader", failover, 8.9, 40.0),
    ],
    ids=["a worker is found dead", "its tasks are restored", "another leads"],
)
@pytest.mark.slow
def test_both_modes_have_the_same_distribution_of_times(name: str, time: Any, low: float, high: float) -> None:
    """Both samples are in the expected range, and their means and quartiles are close."""
    samples = {probes: [time(name, probes, seed) / SECOND for seed in SEEDS] for probes in ("lazy", "exact")}
    lazy, exact = samples["lazy"], samples["exact"]

    assert all(low < t < high for t in (*lazy, *exact)), samples
    spread = (max(exact) - min(exact)) or 1.0
    assert abs(mean(lazy) - mean(exact)) < 0.25 * spread
    for a, b in zip(quantiles(lazy, n=4), quantiles(exact, n=4), strict=True):
        assert abs(a - b) < 0.35 * spread


def test_skipped_heartbeats_cost_almost_no_events() -> None:
    """Counts the SimPy events of one idle minute."""

    def minute(probes: str) -> int:
        return result("nothing for long", probes, 1).sim_events - result("nothing", probes, 1).sim_events

    assert minute("lazy") < 20
    assert minute("exact") > 1_000


@pytest.mark.parametrize("probes", ["lazy", "exact"])
@pytest.mark.parametrize(("workers", "slow"), [(0, "m1"), (1, "m1"), (1, "nodes")])
def test_slow_nodes_miss_heartbeats_even_among_themselves(probes: str, workers: int, slow: str) -> None:
    cluster = {"managers": 1, "workers": workers, "probes": probes}
    timeline = [{"at": "10s", "slow": slow, "by": "8s"}]

    run = swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=timeline, duration="70s"), seed=1)

    assert "m1" in {r.event.node for r in run.trace.of(NodeChanged) if r.event.state is NodeState.DOWN}
    assert not run.unused
