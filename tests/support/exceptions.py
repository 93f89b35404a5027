"""Counts how often each exception of a law applies, and fails the nightly gate if that is too often.

A law calls `count` where it lets a case pass only because of an exception. An exception that excuses many cases hides
faults, so it must be narrowed, or the generator must avoid those cases.
"""

from collections import Counter, defaultdict
from collections.abc import Generator
from functools import cache
from pathlib import Path

import pytest

from . import nightly

PAGE = Path(__file__).parents[2] / "docs/reference/laws.md"
MAX_SHARE = 0.05
#: With fewer cases, as when one is repeated, a single use would be too many.
MIN_CASES = 20

_used: set[str] = set()  # by the running test


def count(name: str) -> None:
    """Record that the running case needs this exception. The page of laws must state it under that name."""
    assert f"`{name}`" in _page(), f"{PAGE.name} states no exception `{name}`"
    _used.add(name)


@cache
def _page() -> str:
    return PAGE.read_text(encoding="utf-8")


class ExceptionCounter:
    """A pytest plugin that adds up the exceptions of each test function, whose parameters are the law's cases."""

    def __init__(self) -> None:
        self._cases = Counter[str]()
        self._uses = defaultdict[str, Counter[str]](Counter)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.when == "call":
            report.user_properties += [("exception", name) for name in sorted(_used)]  # xdist sends these
            _used.clear()
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.when == "call":
            law = report.nodeid.partition("[")[0]
            self._cases[law] += 1
            self._uses[law].update(str(name) for key, name in report.user_properties if key == "exception")

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        is_gate = nightly.first_case() == 0 and not hasattr(session.config, "workerinput")
        if is_gate and any(self._is_too_often(law, uses) for law, _, uses in self._rows()):
            session.exitstatus = session.exitstatus or pytest.ExitCode.TESTS_FAILED

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if self._rows():
            terminalreporter.section("exceptions of laws")
        for law, name, uses in self._rows():
            remark = f", which is more than {MAX_SHARE:.0%}" if self._is_too_often(law, uses) else ""
            terminalreporter.line(f"{law}: {name} in {uses} of {self._cases[law]} cases{remark}")

    def _rows(self) -> list[tuple[str, str, int]]:
        return sorted((law, name, uses) for law, counts in self._uses.items() for name, uses in counts.items())

    def _is_too_often(self, law: str, uses: int) -> bool:
        return self._cases[law] >= MIN_CASES and uses > MAX_SHARE * self._cases[law]
