"""Predictions from a dump agree with real deploys and crashes of slow containers. No daemon is needed."""

import pickle
from collections.abc import Sequence
from contextlib import chdir, redirect_stderr, redirect_stdout
from io import StringIO
from pathlib import Path
from subprocess import CompletedProcess

import pytest

from swarmsim.advice.plan import planner
from swarmsim.advice.plan.rollout import Rollout, Setup, simulate
from swarmsim.cli import app
from tests.support.plan_tutorial import FENCED
from .times_agreement import load, score, write_files

PAGE = Path(__file__).parents[2] / "docs/times.md"


def in_this_process(folder: Path, arguments: Sequence[str]) -> CompletedProcess[str]:
    with chdir(folder), redirect_stdout(StringIO()) as out, redirect_stderr(StringIO()) as err:
        code = app.main(arguments)
    return CompletedProcess(arguments, code, out.getvalue(), err.getvalue())


@pytest.fixture
def shared_rollouts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Simulate a deploy only once, although it is planned with several limits."""
    known: dict[bytes, list[Rollout]] = {}

    def simulate_once(setup: Setup, seeds: Sequence[int], _jobs: int | None) -> list[Rollout]:
        key = pickle.dumps((setup, seeds))  # `==` ignores the behaviour of containers
        if key not in known:
            known[key] = simulate(setup, seeds, jobs=1)
        return known[key]

    monkeypatch.setattr(planner, "simulate", simulate_once)


@pytest.mark.nightly
@pytest.mark.usefixtures("shared_rollouts")
def test_nine_in_ten_times_agree_and_no_limit_passes_wrongly_in_silence() -> None:
    times, limits = score(load(), in_this_process)

    assert sum(time.agrees for time in times) >= 0.9 * len(times) > 30
    assert {limit.stack for limit in limits if limit.passed} <= {"wiki"}  # its only deploy shows no stop
    assert all("assumed" in limit.verdict for limit in limits if limit.passed)


def test_the_manual_shows_the_plan_of_a_real_swarm(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    write_files(load()["blog"], tmp_path)
    monkeypatch.chdir(tmp_path)
    shown = next(block for kind, block in FENCED.findall(PAGE.read_text(encoding="utf-8")) if kind == "text")

    code = app.main(["plan", "new.yml", "--from", "dump.json", "--stack", "lab", "--max-downtime", "10s", "-j1"])

    assert (code, set(shown.splitlines()) - set(capsys.readouterr().out.splitlines())) == (1, {"…"})
