"""Compares the cost of `sweep` with `test`, and with a tenth of the runs. The worker process is included."""

import subprocess
import sys
from statistics import median

from tests.benchmarks.measuring import Table, table

COMMANDS = (("test", 300), ("sweep", 300), ("sweep", 30))


def cost(command: str, runs: int) -> tuple[float, float]:
    """Return the CPU seconds, and the peak MiB of the largest process."""
    options = ["--seeds", f"1..{runs}", "--jobs", "1", *(["-o", ""] if command == "sweep" else [])]
    # Use a small intermediate parent, because a child's peak includes its parent's memory at the fork.
    measured = "import resource, subprocess, sys; subprocess.run(sys.argv[1:], check=True, stdout=subprocess.DEVNULL)"
    measured += "; used = resource.getrusage(resource.RUSAGE_CHILDREN); print(used[0] + used[1], used.ru_maxrss)"
    line = [sys.executable, "-c", measured, sys.executable, "-m", "swarmsim", command, "worker-crash", *options]
    seconds, peak = map(float, subprocess.run(line, check=True, capture_output=True).stdout.split())
    return seconds, peak / (2**20 if sys.platform == "darwin" else 2**10)


def rows(repeats: int) -> Table:
    rounds = [[cost(*arguments) for arguments in COMMANDS] for _ in range(min(repeats, 3))]
    cells = []
    for n, (command, runs) in enumerate(COMMANDS):
        seconds, peak = (median(costs[n][part] for costs in rounds) for part in (0, 1))
        ratio = f"{median(costs[n][0] / costs[0][0] for costs in rounds):.2f}" if runs == COMMANDS[0][1] else ""
        cells.append([f"`{command}` of worker-crash, {runs} seeds", f"{seconds:.1f}", ratio, f"{peak:.0f}"])
    return table(["command", "CPU seconds", "relative cost", "peak MiB"], cells)
