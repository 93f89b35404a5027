"""Chooses the tests of `make test` from their recorded CPU times, so that it is the same selection on every machine.

Each test function has a budget. If it costs more, only an evenly spaced sample of its cases stays in `make test`, which
may be empty. The others are marked `slow`, so CI still runs them. A test without a recorded time stays.

`make test-times` measures the tests again, and writes those that exceed their budget to cpu_times.json.
"""

from __future__ import annotations

import json
import os
import time
from collections import defaultdict
from collections.abc import Generator, Sequence
from pathlib import Path
from statistics import mean

import pytest

FILE = Path(__file__).with_suffix(".json")
MODEL = ("tests/swarm/", "tests/world/", "tests/api/", "tests/trace/")
MAIN_PATHS = (
    "tests/cli/commands/test_every_command.py::test_the_main_path_of_a_command_works",
    "tests/cli/commands/test_import.py::test_tasks_start_where_they_really_run",
    "tests/cli/commands/test_save_times.py::test_the_file_has_only_names_and_times",
    "tests/tools/play/test_server.py::test_action_changes_the_run_and_appears_on_the_page",
    "tests/tools/serve/test_routes.py",
)
#: The budget of a test function in CPU seconds, by the start of its ID. The first match counts.
BUDGETS = {MAIN_PATHS: 15.0, MODEL: 1.5, ("tests/",): 0.08}
#: A recording measures at most this many cases of each function.
MEASURED_CASES = 10


def function_of(test_id: str) -> str:
    return test_id.partition("[")[0]


def budget_of(function: str) -> float:
    return next(seconds for prefixes, seconds in BUDGETS.items() if function.startswith(prefixes))


def mark_slow_cases(items: Sequence[pytest.Item], is_recording: bool) -> None:
    by_file = json.loads(FILE.read_text(encoding="utf-8"))
    seconds = {f"{file}::{name}": cost for file, costs in by_file.items() for name, cost in costs.items()}
    cases = defaultdict(list)
    for item in items:
        if not item.get_closest_marker("slow"):
            cases[function_of(item.nodeid)].append(item)
    for function, own in cases.items():
        count = len(own)
        if is_recording:
            count = MEASURED_CASES
        elif function in seconds:
            count = int(len(own) * budget_of(function) / seconds[function])
        kept = {position * len(own) // count for position in range(count)}
        for position, item in enumerate(own):
            item.stash[_CASE_COUNT] = len(own)
            if position not in kept:
                item.add_marker(pytest.mark.slow)


def write(seconds: dict[str, float]) -> None:
    by_file: dict[str, dict[str, float]] = defaultdict(dict)
    for function, cost in sorted(seconds.items()):
        if round(cost, 2) > budget_of(function):
            file, _, name = function.partition("::")
            by_file[file][name] = round(cost, 2)
    FILE.write_text(json.dumps(by_file, indent=1) + "\n", encoding="utf-8")


_CASE_COUNT, _STARTED = pytest.StashKey[int](), pytest.StashKey[float]()


def _cpu_seconds() -> float:
    times = os.times()
    return time.process_time() + times.children_user + times.children_system


class Recorder:
    """The plugin of `--record-times`. Each worker measures, and its reports carry the times to the main process."""

    def __init__(self) -> None:
        #: For each case that ran, what its whole function would cost at that rate.
        self.estimates: dict[str, list[float]] = defaultdict(list)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        item.stash[_STARTED] = _cpu_seconds()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.when == "teardown" and _STARTED in item.stash:
            report.user_properties.append(("cpu", (_cpu_seconds() - item.stash[_STARTED]) * item.stash[_CASE_COUNT]))
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self.estimates[function_of(report.nodeid)] += [value for key, value in report.user_properties if key == "cpu"]

    def pytest_sessionfinish(self, session: pytest.Session, exitstatus: int) -> None:
        if exitstatus == pytest.ExitCode.OK and not hasattr(session.config, "workerinput"):
            write({function: mean(values) for function, values in self.estimates.items() if values})
