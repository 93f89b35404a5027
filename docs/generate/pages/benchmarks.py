"""The time and memory that runs take."""

from __future__ import annotations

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


def page() -> Iterator[str]:
    yield "# Benchmarks"
    yield (
        "These are the figures behind [Performance](../performance.md). `make bench`\n"
        "measures the sections from Runs to Sweeps, and the others state their own methods."
    )
    yield (
        "All were measured on two cores of an AMD EPYC, with conda-forge's Python 3.11. Nothing else ran on the\n"
        "virtual machine, but its host is shared."
    )
    yield table(("term", "meaning"), TERMS.items())
    previous = ""
    for title, section in json.loads((FOLDER / "figures.json").read_text(encoding="utf-8")).items():
        method = section.pop("method")
        yield from measured_table(title, "" if method == previous else method, **section)
        previous = method
    yield from other_figures(FOLDER)
