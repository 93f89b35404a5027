"""Benchmarks of everyday work with small swarms: the command line, many seeds and a long timeline.

They measure CPU time, which is least affected by other programs on the machine.
"""

import tempfile
import time
from collections.abc import Callable
from statistics import median

import swarmsim
from swarmsim.runner.run import infrequent_gc
from tests.benchmarks.measuring import Table, process_seconds, table, unit

SEEDS = 20
BASE_RUNS = 10
RUNS = 40  # the cost of a thousand runs is extrapolated from this many

#: Three faults overlap, and the swarm has the rest of the minute to recover.
FAULTS = [
    {"at": "4s", "crash": "w1", "for": "10s"},
    {"at": "5s", "partition": "w2", "for": "5s"},
    {"at": "6s", "crash": "leader", "for": "5s"},
]


def timed(run: Callable[[], object]) -> float:
    started = time.process_time()
    run()
    return time.process_time() - started


def command(*arguments: str) -> float:
    return process_seconds(["-m", "swarmsim", *arguments], codes=(0, 1))  # 1 means that a check failed


def thousand_runs(*arguments: str) -> float:
    """Return the seconds for a thousand seeds of a command, without its one-time costs.

    Those are the startup and, for `survive`, the search for fixes, which needs a few seeds to have a finding.
    """
    few, more = (command(*arguments, "--seeds", f"1..{last}") for last in (BASE_RUNS, BASE_RUNS + RUNS))
    return (more - few) / RUNS * 1_000


def two_jobs(out: str) -> float:
    """Return the speedup of a search with two processes over a search with one."""
    seconds = []
    for jobs in ("1", "2"):
        started = time.perf_counter()
        command("explore", "--seeds", "1..200", "--jobs", jobs, "--out", out)
        seconds.append(time.perf_counter() - started)
    return seconds[0] / seconds[1]


def many_seeds() -> float:
    """Return the seconds per run, including its verdicts and its digest."""
    services = {"web": {"image": "nginx:1.27", "deploy": {"replicas": 10}}}
    cluster = {"managers": 3, "workers": 5}
    scenario = swarmsim.Scenario(cluster=cluster, services=services, timeline=FAULTS, duration="60s")

    def runs() -> None:
        for seed in range(1, SEEDS + 1):
            result = swarmsim.run(scenario, seed, gossip=False)  # as `test` does
            assert result.verdicts and result.digest

    with infrequent_gc():
        return timed(runs) / SEEDS


def entry(entries: int) -> float:
    """Return the seconds per entry in a timeline with this many entries."""
    timeline = [{"at": f"{i * 100}ms", "activate" if i % 2 else "drain": "w1"} for i in range(10, entries + 10)]
    scenario = swarmsim.Scenario(cluster={"managers": 1, "workers": 1}, timeline=timeline)
    return timed(lambda: swarmsim.run(scenario)) / entries


def page() -> Callable[[], float]:
    """Return a function that times the HTML page of a large run, excluding the run and its figure."""
    services = {"web": {"image": "nginx", "deploy": {"replicas": 2_000, "update_config": {"parallelism": 100}}}}
    timeline = [
        {"at": "60s", "crash": "w1", "for": "60s"},
        {"at": "150s", "crash": "leader", "for": "30s"},
        {"at": "200s", "update": "web", "image": "nginx:2"},
    ]
    cluster = {"managers": 3, "workers": 100}
    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, services=services, timeline=timeline, duration="400s"))

    def time_page() -> float:
        result.__dict__.pop("history", None)  # keep only what the figure computes cached
        result.plot()
        return timed(result.html)

    return time_page


def rows(repeats: int) -> Table:
    """Return the table. The relative cost compares the cost per entry with a timeline of 1,000 entries."""
    file = "scenarios/worker-crash.yaml"
    survive = ("survive", "scenarios/shop.yml", "--failure", "gone:w2")
    with tempfile.TemporaryDirectory() as out:
        measured: dict[str, Callable[[], float]] = {
            "`swarmsim validate` of one file, whole command": lambda: command("validate", file),
            "`swarmsim run` with its figure, whole command": lambda: command("run", file, "--out", out),
            "the same with `--messages gossip`": lambda: command("run", file, "--out", out, "--messages", "gossip"),
            "one seed: 3 managers + 5 workers, a minute with three faults, all checks": many_seeds,
            "1,000 runs of `swarmsim test scenarios/worker-crash.yaml`": lambda: thousand_runs("test", file),
            "1,000 runs of `swarmsim survive scenarios/shop.yml`": lambda: thousand_runs(*survive),
            "1,000 runs of `swarmsim explore`": lambda: thousand_runs("explore", "--out", out),
            "the page of a run: 100 workers, 2,000 tasks, two crashes and an update": page(),
            "an entry of the timeline, of 1,000": lambda: entry(1_000),
            "an entry of the timeline, of 5,000": lambda: entry(5_000),
        }
        lines, first = [], 0.0
        for name, run in measured.items():
            both = [(seconds := run(), seconds / unit()) for _ in range(min(repeats, 3))]
            seconds, units = (median(values) for values in zip(*both, strict=True))
            first = first or (seconds if "of 1,000" in name else 0.0)
            ratio = f"{seconds / first:.2f}" if first else ""
            per_second = f"{1 / seconds:,.1f}" if name.startswith("one seed") else ""
            lines.append([name, f"{seconds:.4f}", f"{units:,.0f}", per_second, ratio])
        jobs = f"By the clock, 200 runs of `explore` are {two_jobs(out):.2f} times as fast with two jobs as with one."
    return table(("what", "CPU seconds", "bare timeouts", "runs per second and core", "relative cost"), lines, jobs)
