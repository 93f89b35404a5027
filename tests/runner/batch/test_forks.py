"""No process forks while it has a second thread."""

import os
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from swarmsim.cli.commands.progress import progress_bar
from swarmsim.runner.batch.parallel_map import ParallelMap
from swarmsim.runner.threads import repeating, without_repeaters
from tests.lab import bugs

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux forks")

#: Runs a command, and notes the number of threads at each fork, also in workers and if the warning is suppressed.
COUNTING = """
import os, sys, threading
from swarmsim.cli.app import main
log = os.open("forks", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
os.register_at_fork(before=lambda: os.write(log, b"%d " % threading.active_count()))
sys.exit(main(sys.argv[1:]))
"""


@pytest.fixture
def new_threads(monkeypatch: pytest.MonkeyPatch) -> list[set[threading.Thread]]:
    """For each fork, the running threads that the test has started."""
    seen: list[set[threading.Thread]] = []
    before, fork = set(threading.enumerate()), os.fork

    def note_and_fork() -> int:
        seen.append(set(threading.enumerate()) - before)
        return fork()

    monkeypatch.setattr(os, "fork", note_and_fork)
    return seen


@pytest.mark.parametrize("is_terminal", [False, True])
def test_progress_has_no_thread_during_a_fork(
    new_threads: list[set[threading.Thread]], monkeypatch: pytest.MonkeyPatch, is_terminal: bool
) -> None:
    monkeypatch.setattr(sys.stderr, "isatty", lambda: is_terminal)

    with progress_bar():
        assert list(ParallelMap(abs, [-1, -2], abs, 2)) == [1, 2]

    assert new_threads == [set(), set()]


def test_a_pool_stops_for_another_one_and_loses_no_work(new_threads: list[set[threading.Thread]]) -> None:
    results = []
    for number in ParallelMap(abs, range(0, -6, -1), abs, 1):
        results += ParallelMap(abs, [number], abs, 1) if number == 0 else [number]

    assert results == list(range(6))
    assert new_threads and not any(new_threads)


def test_an_action_is_repeated_again_after_a_fork() -> None:
    called = threading.Event()

    with repeating(0.001, lambda _: called.set()):
        with without_repeaters():
            called.clear()
        assert called.wait(20)


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    [
        "test a.yml --seeds 1..2 -j 2",
        "survive a.yml --managers 1 --workers 2 --failure gone --seeds 1 -j 2",
        "plan a.yml --from a.yml --env TAG=2 --managers 1 --seeds 1..2 -j 2",
        "lab grade raft class --seeds 1 -j 2",
    ],
)
def test_a_command_forks_with_one_thread_and_without_a_warning(line: str, tmp_path: Path) -> None:
    (tmp_path / "a.yml").write_text("services: {web: {image: 'web:${TAG:-1}', deploy: {replicas: 2}}}")
    (tmp_path / "class").mkdir()
    (tmp_path / "class/kim.py").write_text(bugs.source("raft"))

    command = [sys.executable, "-W", "error", "-c", COUNTING, *line.split()]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    assert (done.returncode, "Warning" in done.stderr) == (0, False), done.stdout + done.stderr
    assert set((tmp_path / "forks").read_text().split()) == {"1"}
