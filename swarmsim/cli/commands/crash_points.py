"""Adds the crash points of `test --crash-points` to the records of passed runs, and saves a scenario for each group."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from swarmsim.tools.suite.crash_point_report import CrashPoints
from swarmsim.tools.suite.crash_point_targets import Leader, Target
from swarmsim.tools.suite.crash_points import MAX_POINTS, try_points
from swarmsim.tools.suite.results import FileReport, SuiteRun
from .output import echo, folder_for_failures, safe_file_name, write_numbered
from .termination import Terminated


def with_crash_points(
    reports: Iterable[FileReport],
    max_points: int | None,
    out: str | None,
    jobs: int | None,
    progress: Callable[[int, int], None],
) -> Iterator[FileReport]:
    """Yield each report once its points are tried. After Ctrl-C, print the failures that no report has shown yet."""
    started: list[SuiteRun] = []
    try:
        finished = list(reports)  # the processes of the plain runs end before those of the points start
        may_run = not any(record.ends_search for report in finished for record in report.runs)
        for report in finished:
            if report.state != "PASS":
                yield report
                continue
            # A seed whose fault missed may have no point at all.
            for record in [record for record in report.runs if not record.untested] or report.runs:
                if may_run:
                    started.append(record)
                    add_crash_points(record, max_points, out, jobs, progress)
                    may_run = not record.ends_search
                else:
                    record.state, record.reasons = (
                        "UNKNOWN",
                        ["no crash point was tried, because of another run's failure"],
                    )
            yield report
    except KeyboardInterrupt, Terminated:
        with suppress(OSError):  # the terminal may be gone
            for record in started:
                if (points := record.crash_points) is not None and (record is started[-1] or not points.passed):
                    echo(f"{record.file}, {record.name}: {points.tried} of {points.total} crash points tried")
                    echo("".join(f"  {line}".rstrip() + "\n" for line in points.lines()))
        raise


def add_crash_points(
    record: SuiteRun,
    max_points: int | None = None,
    out: str | None = None,
    jobs: int | None = None,
    progress: Callable[[int, int], None] = lambda done, total: None,
) -> None:
    """Try the points of a run that has passed. A saved crash point is a test by itself, and gets no second one."""
    scenario = record.spec.load()
    if scenario.crash_point_settings is not None:
        return
    points = record.crash_points = CrashPoints(scenario.file, record.seed, record.is_strict)
    if record.spec.script:
        scenario = scenario.but(command={"run": list(record.spec.script)})
    try:
        with _target_of(record) as target:
            try_points(points, target, scenario, record.ended_at, max_points or MAX_POINTS, jobs, progress)
    finally:
        for group in points.groups:
            name = f"{safe_file_name(scenario.name)}-crash-point.yaml"
            path = str(Path(folder_for_failures() if out is None else out) / name)
            group.saved_as = write_numbered(path, group.as_file(path))
    record.take_crash_points()


@contextmanager
def _target_of(record: SuiteRun) -> Iterator[Target]:
    if not record.spec.script:
        yield Leader()
        return
    from swarmsim.tools.scripts.crash_points import ProgramPoints
    from swarmsim.tools.scripts.runs import CommandRunner, stop_file

    with stop_file() as stop:
        yield ProgramPoints(CommandRunner(record.spec.script, stop=stop).run_for_crash_point)
        record.ends_search = stop.exists()
