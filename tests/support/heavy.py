"""Marks the tests that CI leaves to `make nightly` because they are slow, and records which tests those are.

A test is `heavy` if `TIMES` lists it, unless it is in `KEPT_IN_CI`. So a new or renamed test runs in CI until
`pytest --record-times` has measured it. That option needs Linux, where a process can see its children's CPU time.
"""

import os
import time
from collections.abc import Generator, Iterator
from contextlib import suppress
from pathlib import Path

import pytest

#: The CPU seconds and the ID of each test that took more than `MAX_SECONDS`.
TIMES = Path(__file__).parents[1] / "cpu_times.tsv"
MAX_SECONDS = 0.5
_SCRIPTS, _WEB = "tests/tools/scripts", "tests/analysis/web"
#: The start of the ID of each test that CI runs however long it takes, with the reason.
KEPT_IN_CI = {
    "tests/smoke/": "the main path of every command",
    "tests/project/": "the guards of the project, and the wheel",
    "tests/laws/": "a sample of each law",
    "tests/tools/explore/test_planted.py": "the checks find the bugs that are planted in the model",
    "tests/tools/play/test_link_markers.py": "no link has a secret",
    "tests/cli/commands/test_earlier_reports.py": "stored files open",
    "tests/analysis/report/test_documentation.py": "the manual's examples work",
    f"{_SCRIPTS}/test_end_state.py::test_a_reported_failure_that_leaves_a_node_drained_fails": "the docker CLI",
    f"{_SCRIPTS}/test_controllers.py::test_expectations_judge_a_controller_whatever_its_exit_code": "a controller",
    f"{_SCRIPTS}/test_program_crash_points.py::test_a_script_is_interrupted_in_each_way_and_run_again": "crash points",
    "tests/lab/test_grading.py::test_gradescope_gets_a_score_and_an_explanation_for_any_submission": "grading",
    "tests/runner/batch/test_dask_pool.py::test_a_report_matches_a_local_run[plan ": "Dask",
    f"{_WEB}/test_use.py::test_page_can_be_used_with_only_the_keyboard": "the report in a browser",
    f"{_WEB}/test_playground.py::test_share_shows_the_text_of_the_link_first_and_it_has_no_values[learn]": "a link",
    f"{_WEB}/test_learn.py::test_a_lesson_can_be_played_and_only_a_solution_passes[01-": "a lesson",
}


def read_times() -> dict[str, float]:
    rows = (line.split("\t", 1) for line in TIMES.read_text(encoding="utf-8").splitlines())
    return {test: float(seconds) for seconds, test in rows}


def mark(items: list[pytest.Item]) -> None:
    times, kept = read_times(), tuple(KEPT_IN_CI)
    for item in items:
        if item.nodeid in times and not item.nodeid.startswith(kept):
            item.add_marker(pytest.mark.heavy)


class TimeRecorder:
    """A pytest plugin that updates `TIMES` for the tests that ran, and drops the rows of tests that are gone."""

    def __init__(self) -> None:
        self._started = 0.0
        self._measured: dict[str, float] = {}

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self) -> None:
        self._started = _cpu_seconds()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        # Not after the teardown, because a browser that is closed there takes its CPU time with it.
        if report.when == "call" and not item.get_closest_marker("nightly"):
            report.user_properties.append(("cpu_seconds", _cpu_seconds() - self._started))  # xdist sends these
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if isinstance(seconds := dict(report.user_properties).get("cpu_seconds"), float):
            self._measured[report.nodeid] = seconds

    def pytest_terminal_summary(self, config: pytest.Config) -> None:
        times = {test: seconds for test, seconds in read_times().items() if exists(test)} | self._measured
        rows = (f"{seconds:.1f}\t{test}\n" for test, seconds in sorted(times.items()) if seconds > MAX_SECONDS)
        if not hasattr(config, "workerinput"):
            TIMES.write_text("".join(rows), encoding="utf-8")


def exists(test: str) -> bool:
    """Return whether the file that an ID or its start names is there, and still has that function."""
    name, _, function = test.partition("[")[0].partition("::")
    path = Path(__file__).parents[2] / name
    return path.exists() and (not function or f"def {function.split('::')[-1]}(" in path.read_text(encoding="utf-8"))


def _cpu_seconds() -> float:
    """Return the CPU time of this process and its descendants. A shared browser outlives the test that uses it."""
    ended = os.times()
    ticks = sum(_ticks_of_descendants(Path("/proc/self")))
    return time.process_time() + ended.children_user + ended.children_system + ticks / os.sysconf("SC_CLK_TCK")


def _ticks_of_descendants(process: Path) -> Iterator[int]:
    for children in process.glob("task/*/children"):
        with suppress(OSError):  # a process may end at any time
            for child in (Path("/proc", number) for number in children.read_text().split()):
                fields = (child / "stat").read_text().rpartition(")")[2].split()
                yield sum(map(int, fields[11:15]))  # utime, stime, cutime and cstime
                yield from _ticks_of_descendants(child)
