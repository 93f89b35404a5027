"""Benchmarks of whole clusters: short runs, and starting a service on many nodes."""

import sys
from collections.abc import Callable
from pathlib import Path

if __name__ == "__main__":
    sys.path.insert(0, str(Path(__file__).parents[2]))  # so that it runs as a script

import swarmsim
from swarmsim.world.cluster import Cluster, describe
from tests.benchmarks.measuring import Row, Table, cells, measure, peak, print_peak, table

ROOT = Path(__file__).parents[2]

#: An overlay network with room for all tasks. A /24, such as the ingress network, is full at about 250 tasks.
WIDE_NETWORK = "networks: {wide: {ipam: {config: [{subnet: 10.20.0.0/16}]}}}"

#: `SIZES` lists (workers, tasks, kind). The first row of each kind is the baseline for the others.
PLAIN, OVERLAY, NO_GOSSIP = "no network", "on an overlay network", "on an overlay network, without gossip"
SIZES = (
    *((100, 3_000, PLAIN), (1_000, 30_000, PLAIN)),
    *((10, 200, OVERLAY), (100, 2_000, OVERLAY)),
    *((10, 200, NO_GOSSIP), (100, 2_000, NO_GOSSIP)),
)


def idle_hour(probes: str) -> Callable[[], int]:
    def run() -> int:
        cluster = Cluster(describe(3, 5, probes=probes), 1)
        cluster.run(3_600_000_000)
        return cluster.env.count_scheduled()

    return run


def scenario(name: str) -> Callable[[], int]:
    loaded = swarmsim.load(ROOT / "scenarios" / f"{name}.yaml")

    def run() -> int:
        result = swarmsim.run(loaded, seed=1)
        assert result.digest
        return result.sim_events

    return run


def service_up(workers: int, tasks: int, kind: str = PLAIN) -> Callable[[], int]:
    """Return a run that lasts from creating a service until all its tasks run. The 3 managers are drained."""
    overlay = kind != PLAIN
    text = f"""
cluster:
  managers: 3
  workers: {workers}
  nodes: {{m1..m3: {{availability: drain}}}}
  defaults: {{cpus: 64, memory: 256GiB}}
services:
  web:
    image: nginx:1.27
    deploy: {{replicas: {tasks}}}
    x-sim: {{pull: 1s, start: 200ms}}
    {"networks: [wide]" if overlay else ""}
{WIDE_NETWORK if overlay else ""}
expect:
  - {{service: web, running: {tasks}}}
"""
    path = ROOT / "out" / f"bench-{workers}-{tasks}-{overlay}.yaml"
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    loaded = swarmsim.load(path)

    def run() -> int:
        result = swarmsim.run(loaded, seed=1, gossip=kind != NO_GOSSIP)
        assert result.passed, result.verdicts
        return result.sim_events

    return run


def short_runs(repeats: int) -> Table:
    few = min(repeats, 3)
    rows = [
        measure("worker-crash, loaded scenario to verdicts and digest", scenario("worker-crash"), repeats),
        measure("idle hour, 3 managers + 5 workers", idle_hour("lazy"), repeats),
        measure("the same, every heartbeat and probe sent", idle_hour("exact"), few),
    ]
    return table(("run", "SimPy events", "bare timeouts", "CPU seconds"), map(cells, rows))


def services(repeats: int) -> Table:
    """Return the table. The relative cost compares the cost per task with the smaller cluster of the same kind."""
    first: dict[str, Row] = {}
    lines = []
    for workers, tasks, kind in SIZES:
        name = f"3 managers + {workers:,} workers, {tasks:,} tasks, {kind}"
        row = measure(name, service_up(workers, tasks, kind), 1 if tasks > 10_000 else min(repeats, 3))
        row.units /= tasks
        base = first.setdefault(kind, row)
        peak_mib = peak(__file__, str(workers), str(tasks), kind)
        rate = f"{row.events / row.seconds:,.0f}"
        lines.append([*cells(row), rate, f"{row.units / base.units:.2f}", f"{peak_mib:,}"])
    head = (
        "run",
        "SimPy events",
        "bare timeouts per task",
        "CPU seconds",
        "events per second",
        "relative cost",
        "peak MiB",
    )
    return table(head, lines)


if __name__ == "__main__":
    _, _, workers_arg, tasks_arg, kind_arg = sys.argv
    service_up(int(workers_arg), int(tasks_arg), kind_arg)()
    print_peak()
