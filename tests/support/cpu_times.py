"""Chooses the tests of `make test` from their recorded CPU times, so that it is the same selection on every machine.

A test that is not marked `slow` in its source is in `make test` if any of these holds:

- Its file has changed since its times were recorded, so a case that was just written always runs.
- It is listed in `ALWAYS`.
- Its average case fits the budget. A handwritten table then runs whole; only a list of seeds is sampled.

The other tests are marked `slow` here, so CI still runs them.

`make test-times` measures all tests again, and writes those that exceed their budget to cpu_times.json. With files or
folders in `PYTEST_ARGS`, it measures only those. The same times divide the tests among the jobs of CI.
"""

from __future__ import annotations

import gc
import hashlib
import json
import os
import time
from collections import Counter, defaultdict
from collections.abc import Generator, Sequence
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
FILE = Path(__file__).with_suffix(".json")
#: The tests of the code that changes most often.
CHANGING = ("tests/advice/", "tests/analysis/report/", "tests/tools/play/")
#: These have a case for each command, each rule of the advice and each verdict, and the witness.
MAIN_PATHS = (
    "tests/advice/plan/test_each_rule.py",
    "tests/advice/survive/test_each_rule.py",
    "tests/advice/why/test_each_rule.py",
    "tests/analysis/test_each_verdict.py",
    "tests/analysis/checks/",
    "tests/world/node/test_secrets.py::test_a_node_loses_a_secret_with_its_last_task",
    "tests/cli/commands/test_every_command.py::test_the_main_path_of_a_command_works",
    "tests/cli/commands/test_whole_outputs.py",
    "tests/cli/commands/test_import.py::test_tasks_start_where_they_really_run",
    "tests/cli/commands/test_save_times.py::test_the_file_has_only_names_and_times",
    "tests/tools/play/test_server.py::test_action_changes_the_run_and_appears_on_the_page",
    "tests/tools/serve/test_routes.py",
    "tests/witness/test_comparison.py::test_both_judges_agree_on_the_first_scenarios",
)
#: These check rules that any change can break.
GUARDS = (
    "tests/project/test_architecture.py",
    "tests/project/test_determinism.py",
    "tests/project/test_imports.py",
    "tests/project/test_public_api.py",
    "tests/project/test_slips.py",
    "tests/project/test_vocabulary.py",
    "tests/releases/test_interface.py",
    "tests/scenario/test_action_reference.py",
    "tests/tools/explore/test_both_ways.py::test_generators_cover_every_verb_except_the_listed_ones",
    "tests/trace/test_disturbs.py",
    "tests/witness/test_coverage.py",
)
ALWAYS = MAIN_PATHS + GUARDS
#: The budget in CPU seconds of one case, or of all seeds of a function, by the start of its ID. The first match counts.
BUDGETS = {("tests/tools/suite/",): 0.5, CHANGING: 0.15, ("tests/",): 0.04}
#: The assumed time of a function that is within its budget, or new.
UNRECORDED_TIME = 0.02


def function_of(test_id: str) -> str:
    return test_id.partition("[")[0]


def budget_of(function: str) -> float:
    return next(seconds for prefixes, seconds in BUDGETS.items() if function.startswith(prefixes))


def hash_of(file: str) -> str:
    return hashlib.sha256((ROOT / file).read_text(encoding="utf-8").encode()).hexdigest()[:12]


def read() -> dict[str, float]:
    """Return the recorded time of each function whose file has not changed since."""
    seconds = {}
    for file, record in json.loads(FILE.read_text(encoding="utf-8")).items():
        if (ROOT / file).exists() and hash_of(file) == record["hash"]:
            seconds |= {f"{file}::{name}": cost for name, cost in record["seconds"].items()}
    return seconds


def in_shard(items: Sequence[pytest.Item], number: int, count: int) -> list[pytest.Item]:
    """Return one of `count` parts that take about equally long. A file stays whole, because its tests share work."""
    seconds, by_file = read(), Counter[str]()
    for function in dict.fromkeys(function_of(item.nodeid) for item in items):
        by_file[function.partition("::")[0]] += seconds.get(function, UNRECORDED_TIME)
    loads, shards = [0.0] * count, {}
    for file, cost in by_file.most_common():
        shards[file] = loads.index(min(loads))
        loads[shards[file]] += cost
    return [item for item in items if shards[item.nodeid.partition("::")[0]] == number - 1]


def mark_slow_cases(items: Sequence[pytest.Item]) -> None:
    seconds = read()
    cases = defaultdict(list)
    for item in items:
        if not item.get_closest_marker("slow"):
            cases[function_of(item.nodeid)].append(item)
    for function, own in cases.items():
        if function not in seconds or function.startswith(ALWAYS):
            continue
        count = int(len(own) * budget_of(function) / seconds[function])
        if count > 0 and not _varies_only_the_seed(own[0]):
            continue
        kept = {position * len(own) // count for position in range(count)}
        for position, item in enumerate(own):
            if position not in kept:
                item.add_marker(pytest.mark.slow)


def _varies_only_the_seed(item: pytest.Item) -> bool:
    return hasattr(item, "callspec") and list(item.callspec.params) == ["seed"]


def write(seconds: dict[str, float]) -> None:
    by_file: dict[str, dict[str, float]] = defaultdict(dict)
    for function, cost in sorted(seconds.items()):
        if round(cost, 2) > budget_of(function):
            file, _, name = function.partition("::")
            by_file[file][name] = round(cost, 2)
    records = {file: {"hash": hash_of(file), "seconds": costs} for file, costs in by_file.items()}
    FILE.write_text(json.dumps(records, indent=1) + "\n", encoding="utf-8")


class Recorder:
    """The plugin of `--record-times`. Each worker measures, and its reports carry the times to the main process.

    A fixture that several cases share is set up in each worker, but counts only once for a function. Its end, when a
    browser's time becomes known, does not count. Nor does garbage collection, which mostly frees what other
    tests left.
    """

    def __init__(self) -> None:
        self.own: Counter[str] = Counter()  # by function: the sum over its cases
        self.shared: Counter[str] = Counter()
        self._started = self._in_shared_fixtures = self._in_collector = 0.0
        gc.callbacks.append(self._on_collection)

    def _on_collection(self, phase: str, _: dict[str, int]) -> None:
        self._in_collector += time.process_time() if phase == "stop" else -time.process_time()

    def _cpu_seconds(self) -> float:
        times = os.times()
        return time.process_time() + times.children_user + times.children_system - self._in_collector

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self) -> None:
        self._started, self._in_shared_fixtures = self._cpu_seconds(), 0.0

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef[object]) -> Generator[None, object, object]:
        started = self._cpu_seconds()
        value = yield
        if fixturedef.scope != "function":
            self._in_shared_fixtures += self._cpu_seconds() - started
        return value

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.when == "call":
            own = self._cpu_seconds() - self._started - self._in_shared_fixtures
            report.user_properties.append(("cpu", (own, self._in_shared_fixtures)))
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        function = function_of(report.nodeid)
        for own, shared in (value for key, value in report.user_properties if key == "cpu"):
            self.own[function] += own
            self.shared[function] = max(self.shared[function], shared)

    def pytest_sessionfinish(self, session: pytest.Session, exitstatus: int) -> None:
        has_run_all = exitstatus in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED)
        if has_run_all and not hasattr(session.config, "workerinput"):
            is_partial = session.config.args_source is pytest.Config.ArgsSource.ARGS
            measured = {function: own + self.shared[function] for function, own in self.own.items()}
            write(read() | measured if is_partial else measured)
