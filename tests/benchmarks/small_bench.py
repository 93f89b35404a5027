"""What a user waits for who works with small swarms: the command line, many seeds, a long timeline.

All in process time, which other programs on the machine disturb least.
"""

from __future__ import annotations

import os
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from statistics import median

import swarmsim
from swarmsim.runner.run import infrequent_gc
from tests.benchmarks.measuring import table, unit

ROOT = Path(__file__).parents[2]
SEEDS = 20
FEW = 10
RUNS = 40  # of which the cost of a thousand is reckoned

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
    """Seconds of processor time of the whole command, with Python's own start and all processes that it starts.

    Compiled modules are kept, as they are where swarmsim is installed.
    """
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "PYTHONDONTWRITEBYTECODE": ""}
    run = [sys.executable, "-m", "swarmsim", *arguments]
    done = subprocess.run(run, check=False, capture_output=True, env=environment, cwd=ROOT)
    assert done.returncode in (0, 1), done.stderr.decode()  # 1: what was tried did not pass
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def thousand(*arguments: str) -> float:
    """Seconds of a thousand runs of a command that takes seeds, without what it does only once.

    That is its start and, for `survive`, the search for fixes, which needs a few seeds to have a finding.
    """
    few, more = (command(*arguments, "--seeds", f"1..{last}") for last in (FEW, FEW + RUNS))
    return (more - few) / RUNS * 1_000


def two_jobs(out: str) -> float:
    """How many times as fast a search is with two processes as with one."""
    seconds = []
    for jobs in ("1", "2"):
        started = time.perf_counter()
        command("explore", "--seeds", "1..400", "--jobs", jobs, "--out", out)
        seconds.append(time.perf_counter() - started)
    return seconds[0] / seconds[1]


def many_seeds() -> float:
    """Seconds of a run with its verdicts and its digest."""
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
    """Seconds of one entry among so many."""
    timeline = [{"at": f"{i * 100}ms", "activate" if i % 2 else "drain": "w1"} for i in range(10, entries + 10)]
    scenario = swarmsim.Scenario(cluster={"managers": 1, "workers": 1}, timeline=timeline)
    return timed(lambda: swarmsim.run(scenario)) / entries


def page() -> Callable[[], float]:
    """Seconds that the page of a large run takes, beside the run and its figure."""
    services = {"web": {"image": "nginx", "deploy": {"replicas": 2_000, "update_config": {"parallelism": 100}}}}
    timeline = [
        {"at": "60s", "crash": "w1", "for": "60s"},
        {"at": "150s", "crash": "leader", "for": "30s"},
        {"at": "200s", "update": "web", "image": "nginx:2"},
    ]
    cluster = {"managers": 3, "workers": 100}
    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, services=services, timeline=timeline, duration="400s"))

    def written() -> float:
        result.__dict__.pop("history", None)  # the page reads what the figure has read already, and no more
        result.plot()
        return timed(result.html)

    return written


def rows(repeats: int) -> list[str]:
    """`times`: what an entry costs, against one of 1,000."""
    file = "scenarios/worker-crash.yaml"
    survive = ("survive", "scenarios/shop.yml", "--failure", "gone:w2")
    with tempfile.TemporaryDirectory() as out:
        measured: dict[str, Callable[[], float]] = {
            "`swarmsim validate` of one file, whole command": lambda: command("validate", file),
            "`swarmsim run` with its figure, whole command": lambda: command("run", file, "--out", out),
            "one seed: 3 managers + 5 workers, a minute with three faults, all checks": many_seeds,
            "1,000 runs of `swarmsim test scenarios/worker-crash.yaml`": lambda: thousand("test", file),
            "1,000 runs of `swarmsim survive scenarios/shop.yml`": lambda: thousand(*survive),
            "1,000 runs of `swarmsim explore`": lambda: thousand("explore", "--out", out),
            "the page of a run: 100 workers, 2,000 tasks, two crashes and an update": page(),
            "an entry of the timeline, of 1,000": lambda: entry(1_000),
            "an entry of the timeline, of 5,000": lambda: entry(5_000),
        }
        lines, first = [], 0.0
        for name, run in measured.items():
            run()  # compiles what is not compiled yet
            both = [(seconds := run(), seconds / unit()) for _ in range(min(repeats, 5))]
            seconds, units = (median(values) for values in zip(*both, strict=True))
            first = first or (seconds if "of 1,000" in name else 0.0)
            times = f"{seconds / first:.2f}" if first else ""
            a_second = f"{1 / seconds:,.1f}" if name.startswith("one seed") else ""
            lines.append([name, f"{seconds:.4f}", f"{units:,.0f}", a_second, times])
        jobs = f"By the clock, 400 runs of `explore` are {two_jobs(out):.2f} times as fast with two jobs as with one."
    return [
        *table(("what", "CPU seconds", "bare timeouts", "runs per second and core", "relative cost"), lines),
        "",
        jobs,
    ]
