"""Shared test setup: a way to run a command, golden files, and Hypothesis examples that are the same in every run.

Only in `make search` do the tests that `nightly.size` enlarges try new examples.

`pytest --rewrite` writes the current output into the golden files. Review the diff carefully afterwards.
"""

import gc
import os
import re
import shlex
import signal
import time
from collections.abc import Callable, Generator, Iterator
from functools import cache
from pathlib import Path

import pytest
from hypothesis import HealthCheck, is_hypothesis_test, seed, settings

from swarmsim.cli import app
from swarmsim.cli.commands import progress
from tests.support import exceptions, heavy, nightly, skips
from tests.support.command import Command, Ran
from tests.support.repeatable import hide_literals

settings.register_profile("repeatable", deadline=None, derandomize=True, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("repeatable")

# Without cached bytecode, each subprocess of a test spends a quarter of its time compiling swarmsim.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
# With the default thresholds, the garbage collector takes a quarter of the time in which the tests are collected.
gc.set_threshold(100_000, 10, 10)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--rewrite", action="store_true", help="write golden files instead of comparing with them")
    parser.addoption("--record-times", action="store_true", help="measure the tests, to find those that are heavy")


def pytest_configure(config: pytest.Config) -> None:
    nightly.is_deselected = "not nightly" in config.option.markexpr.split(" and ")
    config.pluginmanager.register(exceptions.ExceptionCounter())
    if config.getoption("--record-times"):
        config.pluginmanager.register(heavy.TimeRecorder())


@pytest.hookimpl(tryfirst=True)  # before `-m` selects tests, and before the plugin of Hypothesis reads the modules
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    heavy.mark(items)
    for item in items:
        if uses_nightly_size(item.path):
            item.add_marker("enlarged")
        if draws_new_examples(item):
            item.add_marker("search")
    if any(uses_hypothesis(item.path) for item in items):
        hide_literals()


def pytest_collection_finish() -> None:
    """Exempt the collected tests from garbage collection, which would otherwise visit them all after every few runs."""
    gc.freeze()


@pytest.hookimpl(tryfirst=True)  # before the test is called
def pytest_runtest_call(item: pytest.Item) -> None:
    if uses_hypothesis(item.path):
        hide_literals()
        if (first_case := nightly.first_case()) and draws_new_examples(item):
            seed(first_case)(item.function)  # this overrides `derandomize`


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if os.environ.get("CI") == "true":
        skips.fail_unless_listed(report)
    if report.failed and nightly.first_case() is not None:
        report.sections.append(("repeat", nightly.repeat_command(item.nodeid)))
    return report


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """List the failures of a search, each as the command that repeats it."""
    failures = [*terminalreporter.getreports("failed"), *terminalreporter.getreports("error")]
    if failures and nightly.first_case():
        terminalreporter.section("found by the search")
        for test in sorted({report.nodeid for report in failures}):
            terminalreporter.line(nightly.repeat_command(test))


def draws_new_examples(item: pytest.Item) -> bool:
    return uses_nightly_size(item.path) and is_hypothesis_test(getattr(item, "function", None))


@cache
def uses_nightly_size(file: Path) -> bool:
    return bool(re.search(r"nightly(\.| import )size\b", file.read_text(encoding="utf-8")))


@cache
def uses_hypothesis(file: Path) -> bool:
    return "hypothesis" in file.read_text(encoding="utf-8")


@pytest.fixture
def command(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]) -> Command:
    """Provide `command("run a.yaml")`, which runs that `swarmsim` command. The test starts in an empty folder."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(progress, "LOG_INTERVAL", 3600.0)  # the output must not depend on the machine's speed

    def run(line: str) -> Ran:
        code = app.main(shlex.split(line))
        return Ran(code, *capfd.readouterr())

    return run


@pytest.fixture
def stopped_clock(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make every report say that its command took no time, so that it can be compared with a golden file."""
    monkeypatch.setattr(time, "perf_counter", lambda: 0.0)


@pytest.fixture
def default_signal_handlers() -> Iterator[None]:
    """Restore the signals that a shell's background jobs and `nohup` ignore, because our children inherit that."""
    interrupt = signal.signal(signal.SIGINT, signal.default_int_handler)
    hangup = signal.signal(signal.SIGHUP, signal.SIG_DFL)
    yield
    signal.signal(signal.SIGINT, interrupt)
    signal.signal(signal.SIGHUP, hangup)


@pytest.fixture
def golden(request: pytest.FixtureRequest) -> Callable[[str, str], None]:
    """Provide `golden("name.txt", text)`, which compares the text with that file in the test's `golden` folder."""
    folder = Path(str(request.path)).parent / "golden"

    def compare(name: str, text: str) -> None:
        path = folder / name
        if request.config.getoption("--rewrite"):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
        assert path.exists(), f"{path} is missing; write it with pytest --rewrite"
        assert text == path.read_text(encoding="utf-8")

    return compare
