"""A slow command says that it is still working, also if its output is not a terminal."""

import multiprocessing
from pathlib import Path
from typing import Any

import pytest

from swarmsim.cli.commands import progress
from swarmsim.runner.live import Simulation
from tests.support.command import Command

STACK = "services: {web: {image: 'web:1'}}\n"


@pytest.mark.parametrize(
    "line",
    [
        "run a.yaml --quiet",
        "test a.yaml --jobs 1",
        "why a.yaml web",
        "diff a.yaml a.yaml",
        "plan b.yml --from c.yml --jobs 1",
    ],
)
def test_a_slow_run_writes_lines_to_the_log(command: Command, monkeypatch: pytest.MonkeyPatch, line: str) -> None:
    Path("a.yaml").write_text("cluster: {managers: 1}\n" + STACK)
    Path("b.yml").write_text(STACK)
    Path("c.yml").write_text(STACK.replace("web:1", "web:0"))
    printed, run_to_end = multiprocessing.Event(), Simulation.run_to_end  # `test` forks a worker

    def print_and_tell(*arguments: Any, **options: Any) -> None:
        print(*arguments, **options)
        printed.set()

    def run_until_printed(*arguments: Any, **options: Any) -> Any:
        assert printed.wait(20)
        return run_to_end(*arguments, **options)

    monkeypatch.setattr(progress, "LOG_INTERVAL", 0.01)
    monkeypatch.setattr(progress, "print", print_and_tell, raising=False)
    monkeypatch.setattr(Simulation, "run_to_end", run_until_printed)
    code, out, err = command(line)

    assert code == 0
    assert "still running" in err and "still running" not in out and "\r" not in err


def test_run_states_the_cost_before_it_starts(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt(*arguments: Any) -> None:
        raise KeyboardInterrupt

    Path("a.yaml").write_text("cluster: {managers: 3, raft: textbook}\nduration: 1y\n")
    monkeypatch.setattr(Simulation, "run_to_end", interrupt)

    assert "min or more" in command("run a.yaml --quiet").err
