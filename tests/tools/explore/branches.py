"""Measures which branches of the orchestration code a search reaches (docs/fuzzing.md#branch-coverage).

`python -m tests.tools.explore.branches [RUNS]` prints the branches that no run took, as `line>next line`, and the
share of those that some run took. A negative next line means that the function returns.
"""

from __future__ import annotations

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
