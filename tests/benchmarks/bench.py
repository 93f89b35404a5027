"""Measures the cost of runs, in SimPy events and in units of a bare SimPy timeout in the same process.

    make bench        (or: python tests/benchmarks/bench.py [--quick] [--only SECTION])

The tables are written to docs/performance.md, for comparing before and after a change. Nothing here passes or fails.
"""

from __future__ import annotations

import argparse
import os
import platform
import sys
import sysconfig
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import simpy

sys.path.insert(0, str(Path(__file__).parents[2]))  # so that it runs as a script

from tests.benchmarks import cluster_bench, large_bench, raft_bench, scheduler_bench, small_bench, sweep_bench

PAGE = Path(__file__).parents[2] / "docs" / "performance.md"
BEGIN, END = "<!-- begin: make bench -->\n", "<!-- end: make bench -->\n"

SECTIONS: dict[str, Callable[[int], list[str]]] = {
    "Runs": cluster_bench.short_runs,
    "A service from create to all RUNNING": cluster_bench.services,
    "Large swarms": large_bench.rows,
    "Raft": raft_bench.rows,
    "The scheduler": scheduler_bench.passes,
    "Small swarms": small_bench.rows,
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
    if options.only:
        part = ["", f"### {options.only}", "", *SECTIONS[options.only](repeats)]
        print("\n".join(part))
        write_only(options.only, part)
        return
    lines = [
        f"Processor time on {processor()}, {os.cpu_count()} cores.",
        f"Median of {repeats} runs, of 3 if they are long, of 1 if they are very long.",
        f"Python {platform.python_version()}, built {how_built()}, SimPy {simpy.__version__}.",
    ]
    print("\n".join(lines))
    for title, section in SECTIONS.items():
        part = ["", f"### {title}", "", *section(repeats)]
        print("\n".join(part), flush=True)
        lines += part
    write(lines)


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


def write(lines: list[str]) -> None:
    """Replace the tables of the page."""
    before, _, rest = PAGE.read_text(encoding="utf-8").partition(BEGIN)
    _, _, after = rest.partition(END)
    PAGE.write_text(before + BEGIN + "\n".join(lines) + "\n" + END + after, encoding="utf-8")


def write_only(title: str, part: list[str]) -> None:
    """Replace one table of the page, or append it if it is new."""
    before, _, rest = PAGE.read_text(encoding="utf-8").partition(BEGIN)
    tables, _, after = rest.partition(END)
    head, *sections = tables.rstrip("\n").split("\n\n### ")
    parts = {text.partition("\n")[0]: text for text in sections}
    parts[title] = "\n".join(part)[len("\n### ") :]
    PAGE.write_text(before + BEGIN + "\n\n### ".join([head, *parts.values()]) + "\n" + END + after, encoding="utf-8")


if __name__ == "__main__":
    main()
