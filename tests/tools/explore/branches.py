"""Measures which branches of the orchestration code a search reaches.

`python -m tests.tools.explore.branches [RUNS]` prints the branches that no run took, as `line>next line`, and the
share of those that some run took. A negative next line means that the function returns.

It uses coverage.py and takes about two minutes. Seeds 1 to 100 of neutral.yaml, on which the generators were tuned,
take 1,758 of 1,950 branches (90.2%). The others are:

- hooks for components, because the file loads none;
- what only unit tests can cause, such as tasks without a container, changing resources or a failing plugin;
- invalid input, which the loader or the control API refuses first;
- large numbers, such as running out of ports, subnets or VXLAN ids, and full batches and caches;
- narrow races, such as a reply to a replaced session, some of which other seeds reach;
- rare failures of an agent that no generator aims at, such as a rejected first certificate;
- guards against states that a running swarm never has.
"""

import json
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from coverage import Coverage

import swarmsim
from swarmsim.tools.explore.search import judge_scenario, scenario_for_seed

SWARM = Path(swarmsim.__file__).with_name("swarm")
PACKAGES = ("manager/orchestrator", "manager/scheduler", "manager/allocator", "manager/dispatcher", "agent")


def main(runs: int = 100) -> None:
    base = swarmsim.load(Path(__file__).with_name("neutral.yaml"))
    scenarios = [scenario_for_seed(seed, base) for seed in range(1, runs + 1)]  # previews are not judged, so come first
    coverage = Coverage(data_file=None, branch=True, config_file=False, source=[str(SWARM / name) for name in PACKAGES])
    with coverage.collect():
        for scenario in scenarios:
            for reason in judge_scenario(scenario, base.file).reasons:
                print(f"seed {scenario['seed']} failed: {reason}")
    with TemporaryDirectory() as folder:
        file = Path(folder, "coverage.json")
        coverage.json_report(outfile=str(file))
        report = json.loads(file.read_text(encoding="utf-8"))
    for name, measured in report["files"].items():
        if missing := measured["missing_branches"]:
            print(f"{name}:", *(f"{line}>{next_line}" for line, next_line in missing))
    reached, total = report["totals"]["covered_branches"], report["totals"]["num_branches"]
    print(f"{reached:,} of {total:,} branches ({reached / total:.1%}) in {runs:,} runs")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
