"""A pytest plugin that runs the collected tests once with probes, and then with each mistake in a forked process."""

import inspect
import multiprocessing
import os
import signal
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from itertools import pairwise
from typing import Any

import pytest

from .mistakes import Mistake, Probe, SourceFile

#: A test that needs this many more seconds of CPU time with a mistake has found an endless loop.
ENDLESS_SECONDS = 6


class MistakeSearch:
    def __init__(self, files: list[SourceFile], seconds: float) -> None:
        self.files, self.seconds = files, seconds
        self._tests: list[pytest.Item] = []  # elsewhere, a test is its position in this list
        self._durations: dict[int, float] = {}
        self._affected: dict[str, list[int]] = defaultdict(list)  # by the name of the mistake
        self._failed = False
        self._probe = Probe()
        self._by_fixture: dict[str, set[str]] = defaultdict(set)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._failed |= report.failed

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef[Any]) -> Any:
        """A fixture that is shared runs only once, but affects all the tests that use it."""
        value = yield
        if fixturedef.scope != "function":
            self._by_fixture[fixturedef.argname] |= self._probe.noted
        return value

    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        if session.testsfailed:
            raise session.Interrupted("some tests could not be collected")
        self._tests = [test for test in session.items if not _may_compare_digests(test)]
        for test, (duration, names) in _in_child(self._run_with_probes).items():
            self._durations[test] = duration
            for name in names:
                self._affected[name].append(test)
        for test in sorted(set(range(len(self._tests))) - set(self._durations)):
            print(f"left out, because it fails without a mistake: {self._tests[test].nodeid}")
        for file in self.files:
            finders = Counter[int | None]()
            for mistake in file.mistakes:
                self._try(file, mistake, finders)
            print(f"{file.path}: {finders.total()} of {len(file.mistakes)} found", flush=True)
        return True

    def _run_with_probes(self) -> dict[int, tuple[float, set[str]]]:
        for file in self.files:
            file.add_probes(self._probe)
        passed = {}
        for test, duration in self._run(list(range(len(self._tests)))):
            if not self._failed:
                shared = (self._by_fixture[name] for name in getattr(self._tests[test], "fixturenames", ()))
                passed[test] = duration, self._probe.noted.union(*shared)
            self._probe.noted.clear()
        return passed

    def _try(self, file: SourceFile, mistake: Mistake, finders: Counter[int | None]) -> None:
        """Count the test that finds the mistake, or print that none does."""
        tests = self._most_promising_first(self._affected[mistake.name], file, finders)
        try:
            tried, is_found = _in_child(lambda: self._run_until_failure(file, mistake, tests)) if tests else (0, False)
        except TimeoutError:
            finders[None] += 1
            return
        if is_found:
            finders[tests[tried - 1]] += 1
        else:
            print(f"{file.path}:{mistake.node.lineno}\t{mistake.name}\t{tried} of {len(tests)} tests tried", flush=True)

    def _most_promising_first(self, tests: list[int], file: SourceFile, finders: Counter[int | None]) -> list[int]:
        """Prefer tests that are quick, have found other mistakes, are near the source, and differ from each other."""
        costs, cases = {}, Counter[str]()
        for test in sorted(tests, key=self._durations.__getitem__):
            item = self._tests[test]
            function = item.nodeid.partition("[")[0]
            cases[function] += 1
            nearness = sum(part in function for part in file.path.with_suffix("").parts)
            costs[test] = self._durations[test] * cases[function] / 3**nearness / (1 + 20 * finders[test])
        return sorted(costs, key=costs.__getitem__)

    def _run_until_failure(self, file: SourceFile, mistake: Mistake, tests: list[int]) -> tuple[int, bool]:
        file.plant(mistake)
        for tried, _ in enumerate(self._run(tests), 1):
            if self._failed or time.process_time() > self.seconds:
                return tried, self._failed
        return len(tests), False

    def _run(self, tests: list[int]) -> Iterator[tuple[int, float]]:
        """Run the tests, and yield each with its CPU time."""
        items = [self._tests[test] for test in tests]
        for test, (item, following) in zip(tests, pairwise([*items, None]), strict=True):
            if test in self._durations:
                signal.setitimer(signal.ITIMER_PROF, self._durations[test] + ENDLESS_SECONDS)
            self._failed, started = False, time.process_time()
            item.ihook.pytest_runtest_protocol(item=item, nextitem=following)
            yield test, time.process_time() - started


def _may_compare_digests(test: pytest.Item) -> bool:
    """Such a test notices that something has changed, but not which rule is broken. Golden files contain digests."""
    if not isinstance(test, pytest.Function):
        return False
    code = inspect.unwrap(test.function).__code__
    return "golden" in test.fixturenames or any("digest" in name.lower() for name in (code.co_name, *code.co_names))


def _in_child[T](function: Callable[[], T]) -> T:
    """Call the function in a forked process without output. Raise `TimeoutError` if its timer ends that process."""
    reader, writer = multiprocessing.Pipe(duplex=False)

    def answer() -> None:
        os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
        writer.send(function())

    child = multiprocessing.get_context("fork").Process(target=answer)
    child.start()
    writer.close()
    try:
        return reader.recv()
    except EOFError:
        child.join()
        if child.exitcode == -signal.SIGPROF:
            raise TimeoutError from None
        raise
    finally:
        child.kill()
        child.join()
