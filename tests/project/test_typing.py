"""Strict mypy finds the mistakes in a user's program, and none in the manual's."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
CORRECT = """\
from datetime import timedelta
import swarmsim
swarm = swarmsim.Cluster()
result = swarm.result()
swarm.crash(swarm.leader(), for_=timedelta(seconds=5))
swarm.partition([["m1"], ["m2", "m3"]], for_="30s")
swarm.update("web", image="web:2")
swarmsim.run("shop", components=[swarmsim.components.BinPack])
"""
MISTAKES = [
    "swarm.crash(1)",
    'swarm.drian("w1")',
    "swarm.run_for(30)",
    'swarm.crash("w1", duration="3s")',
    'swarm.disk("w1", is_="ful")',
    'swarm.delay("w1")',
    'swarm.scale("web", "two")',
    'print(swarm.leader != "m1")',
    "swarm.store().taks",
    "result.digets",
    'swarmsim.laod("shop")',
    'swarmsim.run("shop", components=[swarmsim.components.BinPack()])',
]


@pytest.mark.slow
def test_mypy_flags_each_mistake_and_nothing_in_the_manual(tmp_path: Path) -> None:
    pytest.importorskip("mypy")
    (tmp_path / "mistakes.py").write_text(CORRECT + "\n".join(MISTAKES), encoding="utf-8")
    blocks = re.findall(r"(?ms)^```python\n(.*?)^```$", (ROOT / "docs/python.md").read_text(encoding="utf-8"))
    for number, block in enumerate(blocks):
        options = "# mypy: allow-untyped-defs, allow-incomplete-defs, allow-untyped-calls\n"
        (tmp_path / f"manual_{number}.py").write_text(options + block, encoding="utf-8")

    command = [sys.executable, "-m", "mypy", "--strict", str(tmp_path)]
    checked = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)

    flagged = set(re.findall(r"(mistakes|manual_\d+)\.py:(\d+): error", checked.stdout))
    expected = {("mistakes", str(line)) for line, _ in enumerate(MISTAKES, CORRECT.count("\n") + 1)}
    assert blocks
    assert flagged == expected, checked.stdout + checked.stderr
