"""`swarmsim test`: run scenarios and stack files with many seeds, for CI (docs/ci.md#what-test-prints)."""

import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from itertools import groupby, takewhile
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from swarmsim.errors import InputError, SwarmsimError
from swarmsim.files import note_input
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.scenario.options.seeds import parse_seeds
from swarmsim.text import join_and
from .option_groups import with_overrides
from .output import Force, Outputs, echo, ensure_writable, is_file_name, output_option
from .parallelism import Dask, Jobs, runs_on
from .parsing import reject_options
from .progress import progress_bar
from .report_options import Json, Junit, Quiet, Strict, UpdateBaseline, missing_baseline
from .script import AllowDaemon, Controller, NoCopy, XSim, script_of, with_script_options
from .seeds import seeds_option
from .unused_options import warn_of_unused_in_files

if TYPE_CHECKING:
    from swarmsim.tools.suite.baseline import Baseline, RunSeeds
    from swarmsim.tools.suite.results import FileReport, SuiteRun

#: The details of these files follow the list of all files, so that the output ends on them.
_SHOWN_AT_THE_END = ("FAIL", "UNKNOWN")
#: With more files, each folder gets one line, with a character for each file. Any other state is an `E`.
_MAX_LISTED = 30
_CHARACTERS = {"PASS": ".", "FAIL": "F", "UNKNOWN": "?", "SKIPPED": "s"}


@with_overrides()
def test(
    ctx: typer.Context,
    paths: Annotated[
        list[str], typer.Argument(metavar="PATHS", help="Scenarios, stack files, or folders that contain them.")
    ],
    overrides: Overrides,
    seeds: Annotated[
        str | None, seeds_option("Seeds such as 1..5, or a single seed; default: the seed in each file.")
    ] = None,
    twice: Annotated[
        bool, typer.Option("--twice", help="Check determinism: run each file's first seed again in another process.")
    ] = False,
    mutate: Annotated[
        bool,
        typer.Option(
            "--mutate", help="Also run each scenario on broken swarms, and fail if an expectation never fails."
        ),
    ] = False,
    crash_points: Annotated[
        bool,
        typer.Option(
            "--crash-points",
            help="Also interrupt the leader, or the command after --, at each write, and fail if the run then ends "
            "differently.",
        ),
    ] = False,
    max_points: Annotated[
        int | None,
        typer.Option(min=1, help="The most crash points for each file and seed; default: 200."),
    ] = None,
    out: Annotated[
        str | None, typer.Option(metavar="DIR", help="The folder for the scenarios of crash points; default: out.")
    ] = None,
    junit: Junit = None,
    json_: Json = None,
    force: Force = False,
    strict: Strict = False,
    quiet: Quiet = False,
    all_: Annotated[
        bool, typer.Option("--all", help=f"List every file, even if there are more than {_MAX_LISTED}.")
    ] = False,
    jobs: Jobs = None,
    dask: Dask = None,
    baseline: Annotated[
        str | None,
        output_option(help="Fail if a service is under-replicated for longer than this file records."),
    ] = None,
    tolerance: Annotated[
        str | None, typer.Option(metavar="PERCENT", help="Allowed increase over the baseline; default: 20%.")
    ] = None,
    update_baseline: UpdateBaseline = False,
    x_sim: XSim = None,
    allow_daemon: AllowDaemon = None,
    no_copy: NoCopy = False,
    controller: Controller = False,
) -> int:
    """Run scenarios and stack files with many seeds, in parallel.

    With `-- COMMAND`, each run executes a deploy script against the swarm, as `run` does.
    """
    from swarmsim.analysis.report.outcomes import tally_lines
    from swarmsim.runner.batch.record import exit_code
    from swarmsim.scenario.files.discovery import is_stack_file, select_files
    from swarmsim.scenario.run_spec import names_by_path
    from swarmsim.tools.suite.components import describe_idle, describe_pinned, sum_up_idle
    from swarmsim.tools.suite.reports import as_json, summary, tally
    from swarmsim.tools.suite.runs import add_causes, add_rules, run_all

    reject_options({"--all": all_ and quiet}, "--quiet")
    script = script_of(ctx)
    overrides = with_script_options(overrides, script, x_sim, allow_daemon, no_copy, controller)
    if script:
        reject_options({"--mutate": mutate, "--dask": dask}, "a command")
    _check_crash_point_options(crash_points, max_points, out)
    seed_list = parse_seeds(seeds) if seeds is not None else None
    baseline_check = _BaselineCheck.from_options(baseline, seed_list, tolerance, update_baseline)
    baseline_to_write = baseline if baseline_check.writes else None

    names = names_by_path(paths, overrides)
    chosen = select_files(list(names))
    if not chosen.files:
        from swarmsim.scenario.docker_import.inspect_output import reject_dump

        reject_dump(paths)
        raise InputError(f"nothing to run: no scenario and no stack file in {', '.join(paths)}")
    if not any(map(is_stack_file, chosen.files)):
        overrides.check_no_stack_options()
    warn_of_unused_in_files(overrides, chosen.files, has_clients=script is not None)

    started = time.perf_counter()
    _note_inputs(chosen.files, overrides, outputs=[junit, json_, baseline_to_write])
    outputs = Outputs({"baseline": baseline_to_write, "junit": junit, "test json": json_}, force)
    files = [names.get(file, file) for file in chosen.files]
    width = max(map(len, files)) + 2
    reports = []

    held: list[FileReport] = []
    by_folder = len(files) > _MAX_LISTED and not (all_ or quiet)
    list_file = partial(_list_file, width=width, quiet=quiet, by_folder=by_folder, with_cluster=bool(overrides.mtbf))

    def run_seeds(file: str, seeds: list[int]) -> list[SuiteRun]:
        [report] = run_all([file], seeds, False, lambda *_: None, overrides, jobs=1, script=script)
        return report.runs

    with runs_on(dask, jobs), _listing_runs_if_interrupted() as finished, progress_bar() as progress:
        runs = run_all(
            files,
            seed_list,
            twice=twice,
            progress=progress,
            overrides=overrides,
            jobs=jobs,
            parts=chosen.parts,
            strict=strict,
            use_mutants=mutate,
            script=script,
            for_json=json_ is not None,
            on_run=finished.append,
        )
        if crash_points:
            from .crash_points import with_crash_points

            runs = with_crash_points(runs, max_points, out, jobs, progress)
        for file, report in zip(files, runs, strict=True):
            baseline_check.judge(report, partial(run_seeds, file))
            reports.append(report)
            if by_folder:
                _list_folder_if_done(reports, files)
            if held or by_folder or report.state == "FAIL":  # whether it gets a line depends on the rule that it broke
                held.append(report)
            else:
                list_file(report)
        add_rules(reports, jobs)
        for report in held:
            list_file(report)
        add_causes(reports, jobs)

    records = [record for report in reports for record in report.runs]
    if not quiet:
        _print_notes([] if overrides.mtbf else records, deployed=[names.get(file, file) for file in chosen.deployed])
    baseline_check.finish(reports, outputs)
    idle, untested = sum_up_idle(records)
    code = 1 if all(report.is_pinned for report in reports) else exit_code([*records, *untested])
    for line in [*describe_pinned(reports), *map(describe_idle, idle), *([] if quiet else tally_lines(tally(records)))]:
        echo(line)
    _print_failures(reports)
    echo(summary(reports, time.perf_counter() - started, code, [case.name for case in untested]))
    if junit is not None:
        warnings = {report.file: [item.warning for item in report.unused] for report in reports}
        outputs.write_junit([*records, *untested], warnings)
    if json_ is not None:
        outputs.write("test json", [as_json(records, [case.name for case in untested])])
    return code


def _check_crash_point_options(crash_points: bool, max_points: int | None, out: str | None) -> None:
    if not crash_points and (max_points is not None or out is not None):
        raise SwarmsimError(f"{'--max-points' if max_points else '--out'} needs --crash-points")
    if out is not None:
        ensure_writable(out)


@contextmanager
def _listing_runs_if_interrupted() -> Iterator[list[SuiteRun]]:
    """Yield a list for the finished runs. Ctrl-C writes no report file, because CI would take it for a complete one."""
    from swarmsim.tools.suite.results import FileReport

    finished: list[SuiteRun] = []
    try:
        yield finished
    except KeyboardInterrupt:
        with suppress(OSError):  # Ctrl-C also ends the reader of a pipe
            for file, runs in groupby(finished, lambda record: record.file):
                report = FileReport(file, list(runs))
                if report.state in _SHOWN_AT_THE_END or file == finished[-1].file:
                    state = "no failure" if report.state == "PASS" else report.state
                    echo(f"\n{file}, {state} so far: {report.head()}")
                    for line in report.details():
                        echo(f"  {line}".rstrip())
        raise


class _BaselineCheck:
    """The work of `--baseline`: compare the outage times with those in the file, or write them to it."""

    def __init__(
        self, baseline: Baseline | None, tolerance: float, writes: bool, replaced: Baseline | None = None
    ) -> None:
        self.baseline = baseline
        self.replaced = replaced  # the file's content, if it has other seeds, so that none of its times can be kept
        self.tolerance = tolerance
        self.writes = writes
        self.not_in_baseline: list[str] = []
        self.warnings: list[str] = []

    @classmethod
    def from_options(
        cls, path: str | None, seeds: list[int] | None, tolerance: str | None, update: bool
    ) -> _BaselineCheck:
        from swarmsim.runner.batch.record import seeds_argument
        from swarmsim.scenario.faults.loss import parse_percentage

        try:
            fraction = parse_percentage("20%" if tolerance is None else tolerance)
        except ValueError as error:
            raise SwarmsimError(f"--tolerance: {error}") from None
        if path is None:
            if update or tolerance is not None:
                flag = "--update-baseline" if update else "--tolerance"
                raise SwarmsimError(f"{flag} needs --baseline; for example, write --baseline baseline.json")
            return cls(None, fraction, False)
        from swarmsim.tools.suite.baseline import Baseline, read_baseline

        seeds_text = seeds_argument(seeds or ())
        existing = read_baseline(path) if is_file_name(path) and Path(path).exists() else None
        if existing is None and not update:
            raise missing_baseline(path)
        if existing is None or (update and existing.seeds != seeds_text):
            return cls(Baseline(path, seeds_text), fraction, True, replaced=existing)
        if existing.seeds != seeds_text:
            instead = f"write --seeds {existing.seeds}" if existing.seeds else "omit --seeds"
            raise InputError(f"{path}: was recorded with different seeds; {instead}, or use --update-baseline")
        if not update:
            note_input(path)  # as an input, the baseline cannot be replaced by an output
        return cls(existing, fraction, update)

    def judge(self, report: FileReport, run_seeds: RunSeeds) -> None:
        if self.baseline is None or self.writes:
            return
        if warnings := self.baseline.judge(report, self.tolerance, run_seeds):
            self.warnings += [f"{report.file}: {text}" for text in warnings]
            report.has_baseline_warning = True
        for service in self.baseline.new_services(report):
            self.not_in_baseline.append(f"the service {service} of {report.file}")
        self.warnings += [
            f"{report.file}: {service} never recovered, and {self.baseline.path} is too old to say whether it did "
            "before; if that is expected, use --update-baseline"
            for service in self.baseline.undecided(report)
        ]

    def finish(self, reports: list[FileReport], outputs: Outputs) -> None:
        if self.baseline is None:
            return
        if self.replaced is not None and (failed := self.replaced.not_measured_again(reports)):
            why = f"it has other seeds, and would lose the times of {join_and(failed, 3)}, which did not pass"
            self.warnings.append(f"{self.baseline.path} was not updated: {why}")
        elif self.writes:
            self.baseline.record(reports)
            if self.replaced is not None and (dropped := sorted(self.replaced.by_file.keys() - self.baseline.by_file)):
                self.warnings.append(f"the times of {join_and(dropped, 3)} were dropped, because they had other seeds")
            outputs.write("baseline", [self.baseline.text()])
            echo(f"{self.baseline.path} written")
        for name in self.not_in_baseline:
            echo(f"not in {self.baseline.path}: {name}; --update-baseline adds it")
        for text in self.warnings:
            echo(f"warning: {text}")


def _note_inputs(files: list[str], overrides: Overrides, outputs: list[str | None]) -> None:
    """Register the inputs by loading the files here too, because normally only the worker processes read them."""
    from swarmsim.scenario.run_spec import RunSpec

    # An output that exists might be one of the inputs, which `Outputs` can refuse only if they are registered.
    if not any(path is not None and Path(path).is_file() for path in outputs):
        return
    for path in overrides.files():
        note_input(path)
    for file in files:
        with suppress(Exception):  # the worker reports it as the result of that file
            RunSpec.for_one_of_many_files(file, overrides).load()


def _list_folder_if_done(reports: list[FileReport], files: list[str]) -> None:
    """Print the line of the last report's folder, unless the next file is in that folder too."""
    folder = Path(files[len(reports) - 1]).parent
    if len(reports) == len(files) or Path(files[len(reports)]).parent != folder:
        own = list(takewhile(lambda report: Path(report.file).parent == folder, reversed(reports)))
        echo(f"{folder.as_posix()}/ {''.join(_CHARACTERS.get(report.state, 'E') for report in reversed(own))}")


def _list_file(report: FileReport, width: int, quiet: bool, by_folder: bool, with_cluster: bool) -> None:
    """Print the line of a file, unless it is counted as skipped, or listed under the rules that it broke."""
    if report.is_pinned or _has_only_broken_rules(report):
        return
    has_warning = report.unused or (by_folder and any(run.caveats for run in report.runs))
    if (quiet or by_folder) and not has_warning and report.state in ("PASS", "SKIPPED"):
        return
    if with_cluster:  # each file has its own shape, which decides its uptime
        _print_notes(report.runs, deployed=[])
    echo(f"{report.file:<{width}}{report.state:<9}{report.head()}".rstrip())
    if report.state not in _SHOWN_AT_THE_END:
        for line in report.details():
            echo(f"  {line}".rstrip())
    for line in report.warnings:
        echo(f"  {line}".rstrip())


def _has_only_broken_rules(report: FileReport) -> bool:
    return report.state == "FAIL" and all(runs[0].rule is not None for runs in report.failure_groups())


def _print_notes(records: list[SuiteRun], deployed: list[str]) -> None:
    """Print each cluster that was assumed, and the stack files that got no runs of their own."""
    for sentence in dict.fromkeys(record.assumed_cluster for record in records):
        if sentence:
            echo(sentence)
    for file in deployed:
        echo(f"skipped because a scenario deploys it: {file}")


def _print_failures(reports: list[FileReport]) -> None:
    """Print the broken rules, then the smallest failure of each, and then the failures that broke no rule."""
    from swarmsim.tools.suite.rule_groups import broken_rules

    rules = broken_rules(reports)
    if rules:
        echo("\n".join(["", *(line for group in rules for line in group.summary_lines())]))
    for group in rules:
        report, runs = group.smallest
        _print_failure(report, [runs], f": {group.rule.kind}")
        for file in group.files:
            if file != report.file:
                echo(f"  also in {file}")
    for report in filter(_has_only_broken_rules, reports):
        for line in report.warnings:
            echo(f"{report.file}: {line}")
    failed = [report for report in reports if report.state in _SHOWN_AT_THE_END]
    for report in failed:
        if groups := [runs for runs in report.failure_groups() if runs[0].rule is None]:
            _print_failure(report, groups)
    if failed:
        echo("")


def _print_failure(report: FileReport, groups: list[list[SuiteRun]], suffix: str = "") -> None:
    details = [f"  {line}".rstrip() for line in report.details(groups)]
    echo("\n".join(["", f"{report.file}, {report.head(groups)}{suffix}", *details]))
