"""Times runs in units of a bare SimPy timeout, which is measured before and after each run in the same process.

The results are therefore comparable between machines, and on a machine whose speed drifts.
"""

import gc
import os
import resource
import subprocess
import sys
import time
from collections.abc import Callable, Container, Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from statistics import median

import simpy

ROOT = Path(__file__).parents[2]
UNIT_TIMEOUTS = 100_000


@dataclass
class Row:
    """One measurement. `events` is the count that the run returned, and `units` its time in bare SimPy timeouts."""

    name: str
    events: int
    units: float
    seconds: float
    note: str = ""


@dataclass
class Table:
    """The figures of one section. The first row is the header, and the note is printed below the last."""

    rows: list[list[str]]
    note: str


def unit() -> float:
    """Return the CPU seconds of one bare SimPy timeout."""
    env = simpy.Environment()

    def clock() -> object:
        for _ in range(UNIT_TIMEOUTS):
            yield env.timeout(1)

    env.process(clock())
    started = time.process_time()
    env.run()
    return (time.process_time() - started) / UNIT_TIMEOUTS


def measure(name: str, run: Callable[[], int], repeats: int, note: str = "") -> Row:
    """Return the median of `repeats` runs. The unit is measured just before and after each run."""
    units, seconds, events = [], [], 0
    for _ in range(repeats):
        gc.collect()
        before = unit()
        started = time.process_time()
        events = run()
        took = time.process_time() - started
        units.append(took / ((before + unit()) / 2))
        seconds.append(took)
    return Row(name, events, median(units), median(seconds), note)


def process_seconds(arguments: Sequence[str], codes: Container[int], folder: Path = ROOT) -> float:
    """Return the CPU seconds of `python ARGUMENTS`, including its startup and all child processes.

    It must end with one of the exit codes, and not by an exception, which also gives 1. Compiled modules are cached, as
    they are in an installation.
    """
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "PYTHONDONTWRITEBYTECODE": ""}
    run = [sys.executable, *arguments]
    done = subprocess.run(run, check=False, capture_output=True, text=True, env=environment, cwd=folder)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    if done.returncode not in codes or "Traceback" in done.stderr:
        raise RuntimeError(f"{arguments} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def peak(script: str, *arguments: str) -> int:
    """Return the peak MiB of `script --peak ARGUMENTS`, which must report it with `print_peak`."""
    command = [sys.executable, script, "--peak", *arguments]
    return int(subprocess.run(command, check=True, capture_output=True, text=True).stdout)


def print_peak() -> None:
    print(own_peak())


def own_peak() -> int:
    """Return this process's peak MiB. `ru_maxrss` is only a fallback: it includes the parent's memory at the fork."""
    status = Path("/proc/self/status")
    if status.exists():
        line = next(line for line in status.read_text().splitlines() if line.startswith("VmHWM"))
        return int(line.split()[1]) // 1024
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss // 1024


def table(head: Iterable[str], rows: Iterable[Iterable[str]], note: str = "") -> Table:
    return Table([list(head), *map(list, rows)], note)


def cells(row: Row) -> list[str]:
    return [row.name, f"{row.events:,}", f"{row.units:,.0f}", f"{row.seconds:.3f}"]
