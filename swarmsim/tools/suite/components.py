"""Sums up for `swarmsim test` what the components from its options mean for all files together."""

from __future__ import annotations

from collections.abc import Sequence

from swarmsim.analysis.checks.warnings import Unused, is_idle_component, unused_in_all
from swarmsim.text import count_of
from .results import FileReport, SuiteRun


def describe_pinned(reports: Sequence[FileReport]) -> list[str]:
    """Return one line for all files that were skipped because of their `pins`, or no line."""
    pinned = [report for report in reports if report.is_pinned]
    if not pinned:
        return []
    return [f"skipped {count_of(len(pinned), 'file')}, such as {pinned[0].file}: {pinned[0].runs[0].reasons[0]}"]


class IdleComponents:
    """Holds back the warnings that a component or a method never acted, until all files have shown that."""

    def __init__(self, components: Sequence[str | type]) -> None:
        self._components = components
        self._held: list[tuple[SuiteRun, list[Unused]]] = []

    def hold_back(self, report: FileReport) -> None:
        for run in report.runs:
            if run.unused is not None:
                idle = [item for item in run.unused if is_idle_component(item, self._components)]
                run.unused = tuple(item for item in run.unused if item not in idle)
                self._held.append((run, idle))

    def warn(self) -> list[str]:
        """Give the runs back the warnings that all of them had, and return those."""
        in_all = unused_in_all(idle for _, idle in self._held)
        for run, _ in self._held:
            run.unused = (*(run.unused or ()), *in_all)
        return [item.warning for item in in_all]
