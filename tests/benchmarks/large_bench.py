"""Benchmarks of large swarms: idle, with one crash, and with many tasks on many nodes.

With 1,000 nodes, the dispatcher sends each node its ten tasks in one message. With 5,000 nodes, the tasks are committed
too far apart for that, so each task needs its own messages: about 19 events instead of 4.
"""

import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path

if __name__ == "__main__":
    sys.path.insert(0, str(Path(__file__).parents[2]))  # so that it runs as a script

import swarmsim
from swarmsim.runner.run import infrequent_gc
from swarmsim.world.cluster import Cluster, describe
from tests.benchmarks.cluster_bench import service_up
from tests.benchmarks.measuring import Table, cells, measure, own_peak, peak, print_peak, table

TEN_MINUTES = 600_000_000


def idle(nodes: int) -> int:
    with infrequent_gc():  # as in a run
        cluster = Cluster(describe(3, nodes - 3), 1)
        cluster.run(TEN_MINUTES)
    return cluster.env.count_scheduled()


def one_crash(nodes: int) -> int:
    """Simulate a minute in which one worker is off for 20 s."""
    result = swarmsim.run(
        swarmsim.Scenario(
            cluster={"managers": 3, "workers": nodes - 3},
            services={"web": {"image": "nginx:1.27", "deploy": {"replicas": 10}}},
            timeline=[{"at": "steady + 5s", "crash": "w1", "for": "20s"}],
            duration="60s",
        )
    )
    assert result.passed, result.verdicts
    return result.sim_events


def ten_tasks_each(nodes: int) -> int:
    """Simulate from creating the service until all its tasks run."""
    return service_up(nodes, 10 * nodes)()


KINDS: dict[str, Callable[[int], int]] = {
    "one crash, 60 s simulated": one_crash,
    "idle, 10 minutes simulated": idle,
    "ten tasks a node, from create to all RUNNING": ten_tasks_each,
}

#: The cost per node is compared with the first row of the same kind.
SIZES = (
    *(("one crash, 60 s simulated", nodes) for nodes in (100, 250, 500, 1_000)),
    *(("idle, 10 minutes simulated", nodes) for nodes in (1_000, 10_000)),
    *(("ten tasks a node, from create to all RUNNING", nodes) for nodes in (1_000, 5_000)),
)


def rows(repeats: int) -> Table:
    first: dict[str, float] = {}
    lines = []
    for kind, nodes in SIZES if repeats > 3 else SIZES[:-1]:
        row = measure(f"{nodes:,} nodes: {kind}", partial(KINDS[kind], nodes), 3 if nodes <= 1_000 else 1)
        per_node = row.units / nodes
        ratio = per_node / first.setdefault(kind, per_node)
        lines.append([*cells(row), f"{ratio:.2f}", f"{peak(__file__, kind, str(nodes)):,}"])
    return table(("run", "SimPy events", "bare timeouts", "CPU seconds", "relative cost", "peak MiB"), lines)


def largest(repeats: int) -> Table:
    """Measure 100,000 tasks on 10,000 nodes, once. The peak is that of this process, so nothing else may run in it."""
    row = measure("10,000 nodes: 100,000 tasks, from create to all RUNNING", partial(ten_tasks_each, 10_000), 1)
    head = ("run", "SimPy events", "bare timeouts", "CPU seconds", "peak MiB")
    return table(head, [[*cells(row), f"{own_peak():,}"]], "`make bench-largest` measures this section.")


if __name__ == "__main__":
    KINDS[sys.argv[2]](int(sys.argv[3]))
    print_peak()
