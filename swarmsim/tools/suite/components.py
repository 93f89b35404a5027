"""Sums up for `swarmsim test` what the components from its options mean for all files together."""

from __future__ import annotations

from collections.abc import Sequence

from swarmsim.analysis.checks.warnings import Unused, is_idle_component, unused_in_all
from swarmsim.api.grouping import group_by
from swarmsim.text import count_of
from .results import FileReport, SuiteRun


def describe_pinned(reports: Sequence[FileReport]) -> list[str]:
    """Count the files that were skipped because of their `pins`, in one line for those that ran and one for others."""
    pinned = (report for report in reports if report.is_pinned)
    lines = []
    for same in group_by(pinned, lambda report: report.runs[0].ended_at > 0).values():
        lines.append(f"skipped {count_of(len(same), 'file')}, such as {same[0].file}: {same[0].runs[0].reasons[0]}")
    return lines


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
