"""The time and memory that runs take."""

import json
from collections.abc import Iterator

from ..figures import TESTS, measured_table, other_figures
from ..markdown import table

FOLDER = TESTS / "benchmarks"
TERMS = {
    "SimPy events": "the number of events in the run, which is the same on every machine",
    "bare timeouts": "the CPU time divided by that of one bare SimPy timeout; use it to compare machines",
    "relative cost": "the cost per task, node, entry or seed, relative to the first row of the same kind",
    "Go seconds": "the time of SwarmKit's own `BenchmarkScheduler` on a similar machine",
    "ratio to Go": "CPU seconds divided by Go seconds; only its order of magnitude is meaningful",
    "batch": "tasks of one service, which the scheduler places together",
    "one by one": "tasks without a spec version, which are placed separately, as in SwarmKit's benchmark",
}

SKIPPED = """\
## Skipped elections

A long run [skips the time](../performance.md#what-makes-a-run-slow) in which managers are off or nodes are cut off,
once the swarm has settled. Settling takes two simulated minutes without a quorum, and about one after a partition.
The terms still grow at the right rate, so a manager that was cut off deposes the leader when it returns. The skipped
elections are not in the trace or the timeline. None are skipped if the file asks for a term or a Raft role, so such
a condition can change the digest."""

MANY_FAILURES = """\
## Many failures

If an expectation's `after` names an entry with `mtbf`, swarmsim compares each failure with each outage, which is
slow beyond a few hundred failures. A single manager that keeps crashing is slow too, because each restart replays
its log."""


def page() -> Iterator[str]:
    yield "# Benchmarks"
    yield (
        "These are the figures behind [Performance](../performance.md). `make bench`\n"
        "measures the sections from Runs to Sweeps, and the others state their own methods."
    )
    yield (
        "Times were measured on two cores of an AMD EPYC, with conda-forge's Python 3.15. A section that names\n"
        "another processor is not comparable with the rest. The hosts are shared, so seconds can vary by a factor\n"
        "of two."
    )
    yield table(("term", "meaning"), TERMS.items())
    previous = ""
    for title, section in json.loads((FOLDER / "figures.json").read_text(encoding="utf-8")).items():
        method = section.pop("method")
        yield from measured_table(title, "" if method == previous else method, **section)
        previous = method
    yield from other_figures(FOLDER)
    yield SKIPPED
    yield MANY_FAILURES
