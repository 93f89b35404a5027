"""Every command reports a run whose process always dies as BUG, with a command to repeat it and exit code 3."""

import csv
import json
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest

from swarmsim import run_grid
from swarmsim.cli import app
from swarmsim.components.modules import unload_user_modules
from swarmsim.runner.live import Simulation
from swarmsim.tools.explore import matrix

pytestmark = pytest.mark.slow

#: Ends the worker process in each run with seed 2, for as long as the file `deadly` exists.
DEADLY = """\
import multiprocessing, os
from swarmsim.components import BinPack
from swarmsim.runner.live import Simulation

class Deadly(BinPack):
    pass

def init(self, scenario, seed=None, *given, original=Simulation.__init__, **named):
    if seed == 2 and multiprocessing.parent_process() and os.path.exists("deadly"):
        os._exit(1)
    original(self, scenario, seed, *given, **named)

Simulation.__init__ = init
"""
COMMON = [
    "shop.yml",
    "--managers",
    "1",
    "--workers",
    "2",
    "--with-component",
    "deadly:Deadly",
    "--seeds",
    "1..3",
    "-j1",
]


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(Simulation, "__init__", Simulation.__init__)  # undoes what DEADLY does
    Path("deadly.py").write_text(DEADLY)
    Path("deadly").touch()
    Path("shop.yml").write_text("services: {web: {image: nginx, deploy: {replicas: 2}}}")
    yield
    unload_user_modules()


@pytest.mark.parametrize("command", ["test", "survive --failure gone:w1", "explore", "explore --matrix", "sweep"])
def test_every_command_reports_the_dead_run_and_finishes_the_other_runs(
    command: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(matrix, "STEPS", {"spec stored": matrix.STEPS["spec stored"]})

    assert app.main([*command.split(), *COMMON]) == 3

    lines = capsys.readouterr().out.splitlines()
    at = next(n for n, line in enumerate(lines) if line.endswith("a bug in swarmsim: its process died"))
    assert "BUG" in lines[at - 1] + lines[at]
    assert "seed 2" in lines[at - 1] + lines[at]
    assert lines[at + 1].startswith("  again: swarmsim ")
    Path("deadly").unlink()
    assert app.main(shlex.split(lines[at + 1])[2:]) in (0, 1)


def test_sweep_does_not_measure_a_dead_run_and_retries_it_on_resume(capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["sweep", *COMMON, "--measure", "recovery", "--csv", "runs.csv", "--log", "log"]

    assert app.main(arguments) == 3
    rows = [(row["state"], row["recovery"]) for row in csv.DictReader(Path("runs.csv").read_text().splitlines())]
    assert rows == [("PASS", "0"), ("BUG", ""), ("PASS", "0")]

    Path("deadly").unlink()
    assert app.main(arguments) == 0
    assert "2 taken from log" in capsys.readouterr().out


def test_explore_counts_a_dead_run_as_not_judged() -> None:
    assert app.main(["explore", *COMMON, "--seeds", "2", "--json", "found.json"]) == 3

    report = json.loads(Path("found.json").read_text())
    assert {outcome: runs for outcome, runs in report["outcomes"].items() if runs} == {"not-judged": 1}
    assert [(failure["seed"], failure["state"]) for failure in report["failures"]] == [(2, "BUG")]


def test_run_grid_raises_because_it_has_no_exit_code() -> None:
    with pytest.raises(RuntimeError, match=r"BUG seed 2: a bug in swarmsim: its process died\n  again: swarmsim run"):
        run_grid("shop.yml", {"components": ["deadly:Deadly"]}, [1, 2], jobs=2)
