"""Sums up for `test` and pytest what the components from the options mean for all files together."""

from collections.abc import Sequence

from swarmsim.analysis.checks.warnings import COMPONENT, Unused, is_idle_component, unused_in_all
from swarmsim.api.grouping import group_by
from swarmsim.runner.batch.record import NamedRecord
from swarmsim.text import count_of
from .results import FileReport, SuiteRun


def describe_pinned(reports: Sequence[FileReport]) -> list[str]:
    """Count the files that were skipped because of their `pins`, in one line for those that ran and one for others."""
    pinned = (report for report in reports if report.is_pinned)
    lines = []
    for same in group_by(pinned, lambda report: report.runs[0].ended_at > 0).values():
        lines.append(f"skipped {count_of(len(same), 'file')}, such as {same[0].file}: {same[0].runs[0].reasons[0]}")
    return lines


def take_idle(run: SuiteRun, shared: Sequence[str | type]) -> None:
    """Move what a run says about these components and their methods to `run.idle`, as another file may call them."""
    if run.idle is not None:
        run.idle = tuple(item for item in (*run.idle, *(run.unused or ())) if is_idle_component(item, shared))
        run.unused = run.unused and tuple(item for item in run.unused if item not in run.idle)
        for item in run.idle:
            run.untested.pop(item.subject, None)


def sum_up_idle(runs: Sequence[SuiteRun]) -> tuple[tuple[Unused, ...], list[NamedRecord]]:
    """Return what was idle in all runs, and a result for each such component. The runs get the warnings back."""
    idle = unused_in_all(run.idle for run in runs)
    for run in runs:
        if run.unused is not None:
            run.unused += tuple(item for item in idle if item.kind != COMPONENT)
    components = (item for item in idle if item.kind == COMPONENT)
    return idle, [NamedRecord(runs[0].spec, -1, "UNKNOWN", [c.text], label=c.subject, again="") for c in components]


def describe_idle(item: Unused) -> str:
    """Return the line on a component or a method that no run of the command called."""
    return f"UNKNOWN: {item.text}; add a scenario in which it acts" if item.kind == COMPONENT else item.warning
