"""Measures the cost of runs, in SimPy events and in units of a bare SimPy timeout in the same process.

    make bench        (or: python tests/benchmarks/bench.py [--quick] [--only SECTION])

The figures are stored in `figures.json`, from which `make docs` generates docs/reference/benchmarks.md. A full run
takes about twenty minutes and needs the docker CLI, and no figure passes or fails. `make clean bench PYTHON=python3.16`
uses another interpreter. To compare two versions of swarmsim on a machine whose speed varies, alternate between them.
"""

import argparse
import json
import os
import platform
import re
import sys
import sysconfig
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import simpy

sys.path.insert(0, str(Path(__file__).parents[2]))  # so that it runs as a script

from docs.generate.figures import measured_table
from tests.benchmarks import (
    cluster_bench,
    command_bench,
    large_bench,
    raft_bench,
    scheduler_bench,
    small_bench,
    sweep_bench,
)
from tests.benchmarks.measuring import Table

FIGURES = Path(__file__).with_name("figures.json")

#: This section needs minutes and gigabytes, so it is measured only with `--only`, as `make bench-largest` does.
LARGEST = "The largest swarm"

SECTIONS: dict[str, Callable[[int], Table]] = {
    "Runs": cluster_bench.short_runs,
    "A service from create to all RUNNING": cluster_bench.services,
    "Large swarms": large_bench.rows,
    LARGEST: large_bench.largest,
    "Raft": raft_bench.rows,
    "The scheduler": scheduler_bench.passes,
    "Small swarms": small_bench.rows,
    "Commands": command_bench.rows,
    "Sweeps": sweep_bench.rows,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--quick", action="store_true", help="three repeats, no scheduler pass over 100,000 tasks")
    parser.add_argument(
        "--only", choices=SECTIONS, metavar="SECTION", help="measure this section, and leave the others"
    )
    options = parser.parse_args()
    repeats = 3 if options.quick else 9
    method = (
        f"Processor time on {processor()}, {os.cpu_count()} cores. "
        f"Median of {repeats} runs, of 3 if they are long, of 1 if they are very long. "
        f"Python {platform.python_version()}, built {how_built()}, SimPy {simpy.__version__}."
    )
    titles = [options.only] if options.only else [title for title in SECTIONS if title != LARGEST]
    figures = json.loads(FIGURES.read_text(encoding="utf-8"))
    for title in titles:
        measured = SECTIONS[title](repeats)
        figures[title] = {"method": method, "rows": measured.rows, "note": measured.note}
        print(*measured_table(title, **figures[title]), sep="\n\n", flush=True)
    write({title: figures[title] for title in SECTIONS if title in figures})


def processor() -> str:
    """Return the processor's model name on Linux, and a generic name elsewhere."""
    with suppress(OSError):
        for line in Path("/proc/cpuinfo").read_text(encoding="utf-8").splitlines():
            if line.startswith("model name"):
                return line.partition(":")[2].strip()
    return platform.processor() or platform.machine()


def how_built() -> str:
    """Describe the Python build. Optimizations make Python about a third faster."""
    optimized = "--enable-optimizations" in (sysconfig.get_config_var("CONFIG_ARGS") or "")
    return "with optimizations" if optimized else "without optimizations"


def write(figures: dict[str, Any]) -> None:
    """Store the figures with one line for each row, so that a diff is easy to read."""
    text = re.sub(r"\n {8}|\n {6}(?=\])", " ", json.dumps(figures, indent=2))
    FIGURES.write_text(text + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
