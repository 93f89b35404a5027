"""`run` draws its figure in a second process, which changes nothing but the time that it takes."""

from __future__ import annotations

import io
import subprocess
import sys
from typing import Any

import pytest

import swarmsim
from swarmsim.cli.commands import figure_process


@pytest.fixture
def processes(monkeypatch: pytest.MonkeyPatch) -> list[subprocess.Popen[bytes]]:
    """Act as a command that has not imported matplotlib and has two cores. Return the processes that it starts."""
    started: list[Any] = []
    start = figure_process._start
    monkeypatch.setattr(figure_process, "_is_worth_a_process", lambda: True)
    monkeypatch.setattr(figure_process, "_start", lambda: started.append(start()) or started[-1])
    return started


def drawn_here(result: swarmsim.Result) -> bytes:
    picture = io.BytesIO()
    result.plot().savefig(picture, format="svg")
    return picture.getvalue()


def test_the_second_process_draws_the_same_bytes(processes: list[Any]) -> None:
    result = swarmsim.run("worker-crash")

    with figure_process.figure_drawer(in_parallel=True) as draw:
        assert draw(result, "svg") == drawn_here(result)

    assert [process.returncode for process in processes] == [0]


def test_the_figure_is_drawn_even_if_the_second_process_fails(
    processes: list[Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(figure_process, "_PROGRAM", "raise SystemExit(1)")
    result = swarmsim.run("worker-crash")

    with figure_process.figure_drawer(in_parallel=True) as draw:
        assert draw(result, "svg") == drawn_here(result)

    assert [process.returncode for process in processes] == [1]


def test_the_second_process_ends_if_the_run_fails(processes: list[Any]) -> None:
    with pytest.raises(KeyboardInterrupt), figure_process.figure_drawer(in_parallel=True):
        raise KeyboardInterrupt

    assert processes[0].returncode is not None


@pytest.mark.slow
def test_a_file_in_the_working_folder_is_not_imported_by_the_second_process(tmp_path: Any) -> None:
    (tmp_path / "numpy.py").write_text("open('imported', 'w')\n")
    code = "from swarmsim.cli.app import main; main(['run', 'worker-crash'])"

    subprocess.run([sys.executable, "-P", "-c", code], cwd=tmp_path, check=True, capture_output=True)

    assert (tmp_path / "out/worker-crash-1.svg").exists()
    assert not (tmp_path / "imported").exists()
