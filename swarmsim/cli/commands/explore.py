"""`swarmsim explore`: search for scenarios that a swarm does not recover from (docs/fuzzing.md#explore).

The report of `--json` has these keys:

- `outcomes`, `expected` and `reasons` count the runs, as in the report of `test`.
- `failures` has each failed run, with its `findings` (docs/reference/checks.md#violations-as-data).
- `situations` has, for each case that tests an invariant, the number of `runs` that reached it and the total `times`.
- `components` has, for each of your classes, the number of finished `runs` and the number in which it `acted`.
- `unused` lists the settings that had no effect in any run.
- With a command after `--`, `write_faults` has the `total` and the number `tried`, and each failure has its
  `write_fault` and the situation or fault `when` it happens, or null.
"""

import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.runner.batch.record import NamedRecord, exit_code, format_seeds, seeds_argument
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.scenario.options.seeds import parse_seeds
from swarmsim.text import count_of, last_line, shell_path
from .option_groups import FILE_OPTIONS, with_overrides
from .output import Force, Outputs, echo, ensure_writable, folder_for_failures, write_numbered
from .parallelism import Dask, Jobs, runs_on
from .parsing import reject_options
from .progress import progress_bar
from .report_options import Json, Junit, LogFile, Quiet, Strict
from .script import AllowDaemon, Controller, NoCopy, XSim, script_of, with_script_options
from .seeds import seeds_option
from .termination import Terminated
from .times import parse_time
from .unused_options import echo_assumed_cluster, warn_of_unused

if TYPE_CHECKING:
    from swarmsim.runner.batch.log import RunLog
    from swarmsim.scenario.loader import Scenario
    from swarmsim.tools.explore.component_counts import ComponentCounts
    from swarmsim.tools.explore.matrix import MatrixRun
    from swarmsim.tools.explore.search import GeneratedRun
    from .explore_results import SearchResults

#: The maximum number of failed matrix cases that are saved, each with the command that repeats it.
MAX_MATRIX_FAILURES = 3
#: Without a file, these services are used for the matrix, and for a search with disabled rules or components.
DEFAULT_SERVICES = {
    "web": {"image": "nginx:1.27", "deploy": {"replicas": 4}},
    "db": {"image": "postgres:16", "deploy": {"replicas": 1}, "x-sim": {"accept": "empty-volume"}},
}
RECOVERY_QUESTION = "does the swarm recover from this?"
COMPARISON_QUESTION = "does the swarm recover, and end as it does with unmodified SwarmKit?"


@dataclass(frozen=True)
class _Options:
    """The checked options, for all three modes: a script, the matrix and the search."""

    seeds: list[int]
    #: The value of `--for` as typed, and in seconds.
    limit_text: str | None
    limit_seconds: float | None
    stops_at_first: bool
    quiet: bool
    shows_all: bool
    jobs: int | None
    dask: str | None
    log: str | None
    #: The folder for the scenarios that failed.
    out: str
    outputs: Outputs
    #: The command that generates the same scenarios, without its seeds.
    generating_command: str
    #: That command with the options that change how a run is judged.
    again: str
    #: The value of `time.perf_counter` when the command began.
    started: float


@with_overrides(*FILE_OPTIONS, "missing", "without", "with_", "with_component")
def explore(
    ctx: typer.Context,
    overrides: Overrides,
    file: Annotated[
        str | None,
        typer.Argument(
            metavar="[FILE]", help="Take the cluster, services and rules from this file. Default: generate them."
        ),
    ] = None,
    seeds: Annotated[
        str | None, seeds_option("Generate one scenario for each seed; default: 1..200, or 1..10 with a command.")
    ] = None,
    for_: Annotated[
        str | None, typer.Option("--for", metavar="TIME", help="Stop starting new runs after this time, such as 10m.")
    ] = None,
    first: Annotated[bool, typer.Option("--first", help="Stop at the first failure.")] = False,
    strict: Strict = False,
    compare: Annotated[
        bool | None,
        typer.Option(help="Also report differences from unmodified SwarmKit. Default: if a quirk is disabled."),
    ] = None,
    out: Annotated[
        str | None,
        typer.Option(metavar="DIR", help="Write a minimal scenario for each cause to this folder; default: out."),
    ] = None,
    matrix: Annotated[
        bool, typer.Option("--matrix", help="Crash a node of each role at each step of a service's creation instead.")
    ] = False,
    log: LogFile = None,
    json_: Json = None,
    junit: Junit = None,
    force: Force = False,
    quiet: Quiet = False,
    all_: Annotated[
        bool, typer.Option("--all", help="Also list the situations that no run reached, and every outcome's reasons.")
    ] = False,
    jobs: Jobs = None,
    dask: Dask = None,
    x_sim: XSim = None,
    allow_daemon: AllowDaemon = None,
    no_copy: NoCopy = False,
    controller: Controller = False,
) -> int:
    """Generate random scenarios, run them, and report those that the swarm does not recover from.

    With `-- COMMAND`, it finds the bugs of a deploy script or controller: in situations that it derives from the
    program's writes, with a fault on each write, and under random faults.

    A command cannot be combined with --matrix, --log, --dask, --compare or --strict, and --matrix cannot be combined
    with --json, --log, --strict, --first, --for or --compare.
    """
    from swarmsim.scenario.run_spec import script_suffix
    from swarmsim.tools.explore.component_counts import ComponentCounts
    from swarmsim.tools.explore.search import with_comparison
    from .explore_results import SearchResults

    if quiet:
        reject_options({"--all": all_}, "--quiet")
    started = time.perf_counter()
    seed_list = parse_seeds(seeds if seeds is not None else "1..10" if ctx.meta.get("command") else "1..200")
    limit = parse_time("--for", for_)
    command = script_of(ctx)
    overrides = with_script_options(overrides, command, x_sim, allow_daemon, no_copy, controller)
    switches = {"--strict": strict, "--compare": compare, "--no-compare": compare is False}
    if command:
        reject_options({"--matrix": matrix, "--log": log, "--dask": dask, **switches}, "a command")
    if matrix:
        reject_options({"--json": json_, "--log": log, "--for": for_, "--first": first, **switches}, "--matrix")

    base = _load_base(file, overrides, command)
    if base is not None and base.has_controller and not command:
        raise SwarmsimError("the scenario has a controller; add -- COMMAND")
    if base is not None:
        warn_of_unused(overrides, [base], has_clients=command is not None, has_report=True)
    outputs = Outputs({"log": log, "explore json": json_, "junit": junit}, force)
    out = folder_for_failures() if out is None else out
    ensure_writable(out)
    if not quiet:
        echo_assumed_cluster(base)

    generating_command = _command(file, overrides)
    again = " ".join([generating_command, *(flag for flag, is_set in switches.items() if is_set)])
    search_again = f"{again}{' --matrix' if matrix else ''} --seeds {seeds_argument(seed_list)}"
    search_again += script_suffix(command or ())
    counts = ComponentCounts(base, _advice_if_untested(file, overrides, base), search_again)
    options = _Options(
        seeds=seed_list,
        limit_text=for_,
        limit_seconds=None if limit is None else limit / 1e6,
        stops_at_first=first,
        quiet=quiet,
        shows_all=all_,
        jobs=jobs,
        dask=dask,
        log=log,
        out=out,
        outputs=outputs,
        generating_command=generating_command,
        again=again,
        started=started,
    )
    if command and base is not None:
        return _run_script(base, command, options, counts, search_again)
    if file is not None and base is not None and not quiet:
        _report_ignored(file, base)
    if matrix:
        with runs_on(dask, jobs):
            return _run_matrix(base or _default_scenario(overrides), options, counts)
    return _run_search(with_comparison(base, compare), options, SearchResults(counts, strict))


def _run_script(
    base: Scenario, command: tuple[str, ...], options: _Options, counts: ComponentCounts, search_again: str
) -> int:
    """Run a deploy script under faults, write the reports, and return the exit code."""
    from .explore_script import explore_script

    summary = explore_script(
        base,
        command,
        options.seeds,
        jobs=options.jobs,
        limit=options.limit_seconds,
        first=options.stops_at_first,
        out=options.out,
        quiet=options.quiet,
    )
    _check_something_ran(len(summary.results), options)
    for result in summary.results:
        counts.add(result.record.components)
    untested = _report_components(counts, options.quiet, has_failed=bool(summary.exit_code))
    if "explore json" in options.outputs:
        options.outputs.write_json("explore json", {**summary.to_json(), "components": counts.to_json()})
    if "junit" in options.outputs:
        options.outputs.write_junit([*summary.test_cases(search_again), *untested])
    verdict = counts.verdict if untested else summary.verdict
    return _finish(verdict, summary.exit_code or exit_code(untested), len(summary.results), options.started)


def _run_search(base: Scenario | None, options: _Options, results: SearchResults) -> int:
    """Run the generated scenarios, report on them, and return the exit code."""
    from swarmsim.tools.explore.search import open_log

    run_log = None if options.log is None else open_log(options.log, base)
    if run_log is not None and run_log.outdated:
        _report_outdated(run_log)
    _run_seeds(base, options, run_log, results)
    _check_something_ran(results.run_count, options)

    _report_totals(base, options, results)
    untested = _report_components(results.components, options.quiet, has_failed=bool(results.causes))
    _report_failures(base, options, results)
    if "explore json" in options.outputs:
        options.outputs.write_json("explore json", results.to_json())
    if "junit" in options.outputs:
        options.outputs.write_junit([*results.test_cases, *untested])

    if untested:
        verdict, code = results.components.verdict, exit_code(untested)
    else:
        verdict, code = results.verdict()
    new_runs = results.run_count
    if run_log is not None and run_log.reused:
        verdict += f" · {run_log.reused} taken from {options.log}"
        new_runs -= run_log.reused
    return _finish(verdict, code, new_runs, options.started)


def _run_seeds(
    base: Scenario | None, options: _Options, run_log: RunLog[GeneratedRun] | None, results: SearchResults
) -> None:
    """Add each seed's run to `results`, and announce the first failure of each cause at once."""
    from swarmsim.tools.explore.search import search

    with (
        _listing_failures_if_interrupted(results.causes, options.again),
        runs_on(options.dask, options.jobs),
        progress_bar() as progress,
    ):
        for record in search(base, options.seeds, options.jobs, run_log, options.limit_seconds):
            progress(results.run_count + 1, len(options.seeds))
            results.add(record)
            if "junit" in options.outputs:
                results.test_cases.append(_test_case(record, results.strict, options.again))
            if not record.fails(results.strict):
                continue
            is_new_cause = len(results.causes[record.cause]) == 1
            if is_new_cause and not record.worker_died and not options.quiet:
                again = f"{options.again} --seeds {record.seed}"
                echo(f"seed {record.seed} is the first to fail with `{record.cause}`; again: {again}")
                sys.stdout.flush()
            if options.stops_at_first:
                break


def _check_something_ran(run_count: int, options: _Options) -> None:
    if not run_count:
        raise SwarmsimError(f"--for: nothing ran within {options.limit_text}; allow more time")


def _report_totals(base: Scenario | None, options: _Options, results: SearchResults) -> None:
    """Print the inputs that had no effect, the situations that no run reached, and how the runs ended."""
    from swarmsim.analysis.report.outcomes import tally_lines
    from swarmsim.tools.explore.situations import unrelated_to

    for unused in results.unused_inputs or ():
        echo(unused.warning)
    if options.quiet:
        return
    has_stopped_early = options.stops_at_first and results.causes
    if options.shows_all and not has_stopped_early:
        for line in results.situations.lines(results.components.acted, unrelated_to(base)):
            echo(line)
    shows_reasons = options.shows_all or not results.causes
    command = options.generating_command if shows_reasons else ""
    for line in tally_lines(results.tally, command):
        echo(line)


def _report_failures(base: Scenario | None, options: _Options, results: SearchResults) -> None:
    """Minimize and print one failure of each cause. The most frequent cause comes last."""
    if base is not None and base.compares and results.causes and not options.quiet:
        searched = f"{count_of(results.run_count, 'scenario')} compared with unmodified SwarmKit"
        echo(f"{searched}; minimizing what failed takes many more runs, which are not counted below")
    for records in sorted(results.causes.values(), key=len):
        if records[0].worker_died:  # minimizing this failure would kill the main process too
            for failure in records:
                echo("\n".join(failure.report(f"{options.again} --seeds {failure.seed}")))
        else:
            with _listing_failures_if_interrupted(results.causes, options.again):
                _report_cause(records, base, options.out)


def _report_components(counts: ComponentCounts, quiet: bool, has_failed: bool) -> list[NamedRecord]:
    """Print how often each component acted. If one that never did makes the search UNKNOWN, return that as a case."""
    if not quiet:
        for line in counts.lines():
            echo(line)
    if has_failed or not counts.untested:
        return []
    case = counts.unknown_case()
    for line in case.reasons:
        echo(line)
    return [case]


def _advice_if_untested(file: str | None, overrides: Overrides, base: Scenario | None) -> str:
    if file is None:
        return f"try more seeds, or a file with your own services and nodes: {_command('FILE', overrides)}"
    advice = f"try more seeds, or add the services, nodes and labels that are needed to {file}"
    if base is None or not base.timeline:
        return advice
    command = _command(file, overrides).replace("explore", "test", 1)
    return (
        f"{advice}\nto use the file's own timeline, and interrupt the leader after each write: {command} --crash-points"
    )


def _test_case(record: GeneratedRun, strict: bool, again: str) -> NamedRecord:
    case = NamedRecord.like(record, record.name, f"{again} --seeds {record.seed}")
    if record.state == "PASS" and record.fails(strict):
        case.state, case.reasons = "FAIL", [finding.text for finding in record.judgement.findings]
    return case


@contextmanager
def _listing_failures_if_interrupted(causes: dict[str, list[GeneratedRun]], command: str) -> Iterator[None]:
    try:
        yield
    except KeyboardInterrupt, Terminated:
        with suppress(OSError):  # the terminal may be gone
            for records in causes.values():
                seeds = [record.seed for record in records]
                echo(f"{format_seeds(seeds)}: {records[0].judgement.findings[0].text}")
                echo(f"  again: {command} --seeds {seeds[0]}")
        raise


def _report_ignored(file: str, base: Scenario) -> None:
    """Name the keys of the file that are ignored, because the search generates its own timelines."""
    ignored = [key for key in ("timeline", "expect", "duration", "stop_at", "seed") if base.data.get(key)]
    if ignored:
        keys = ", ".join(f"`{key}`" for key in ignored)
        echo(f"{file}: ignoring {keys}, because `explore` generates its own timelines")
    if "expect" in ignored:
        echo("  to check a rule of your own in every run, write an Invariant: swarmsim docs components")


def _command(file: str | None, overrides: Overrides) -> str:
    """Return the command that generates the same scenarios, without its seeds."""
    from swarmsim.scenario.run_spec import RunSpec

    arguments = [shell_path(file), *RunSpec(file, overrides).arguments()] if file else overrides.arguments()
    return " ".join(["swarmsim explore", *arguments])


def _report_outdated(log: RunLog[GeneratedRun]) -> None:
    """Mention the results that another version of swarmsim wrote to the log. They are not counted."""
    failed = list(dict.fromkeys(line["seed"] for line in log.outdated if line.get("wrong") and "seed" in line))
    results = f"{count_of(len(log.outdated), 'result')} from another version of swarmsim"
    failures = f"failed: {format_seeds(failed)}" if failed else "none failed"
    echo(f"{log.path}: {results} ({failures}); they stay in the file but are not used")


def _run_matrix(base: Scenario, options: _Options, counts: ComponentCounts) -> int:
    """Run and print the crash matrix, with a row for each step, and then the cases that did not recover."""
    from swarmsim.scenario.files.writer import as_file, relocate_paths
    from swarmsim.scenario.saved_failures import without_variables
    from swarmsim.tools.explore.matrix import matrix

    rows: dict[str, dict[str, MatrixRun]] = {}
    for cell in matrix(base, options.seeds, options.jobs, counts):
        rows.setdefault(cell.step, {})[cell.role] = cell
    if not options.quiet:
        for line in _matrix_table(rows):
            echo(line.rstrip())
    cells = [cell for row in rows.values() for cell in row.values()]
    failed = [cell for cell in cells if cell.state != "PASS"]
    untested = _report_components(counts, options.quiet, has_failed=bool(failed))
    if "junit" in options.outputs:
        test_cases = [replace(cell, reasons=cell.reasons or [_outcome(cell)]) for cell in cells]
        options.outputs.write_junit([*test_cases, *untested])
    failed.sort(key=lambda cell: cell.rank, reverse=True)
    for cell in failed[:MAX_MATRIX_FAILURES]:
        path = str(Path(options.out) / f"explore-{cell.step.replace(' ', '-')}-{cell.role.replace(' ', '-')}.yaml")
        question = f"Question: does the swarm recover when {cell.role} crashes right after: {cell.step}?"
        keys = without_variables({**(cell.spec.keys or {}), "seed": cell.seed}, base.file)
        path = write_numbered(path, as_file(relocate_paths(keys, base.file, path), [question]))
        command = f"swarmsim run {shell_path(path)}"
        if cell.worker_died:
            for line in cell.report(command):
                echo(line)
        else:
            echo(f"{_outcome(cell)}; again: {command}")
    if untested:
        verdict = counts.verdict
    elif failed:
        verdict = f"FAIL: {len(failed)} of {count_of(len(cells), 'case')} did not recover"
    else:
        verdict = "PASS: all recovered"
    return _finish(verdict, exit_code([*failed, *untested]), len(cells) * len(options.seeds), options.started)


def _matrix_table(rows: dict[str, dict[str, MatrixRun]]) -> list[str]:
    roles = list(dict.fromkeys(role for row in rows.values() for role in row))
    table = [f"{'crash after':<20}" + "".join(f"{role:<12}" for role in roles)]
    for step, row in rows.items():
        shown = ["" if role not in row else _outcome(row[role]) for role in roles]
        table.append(f"{step:<20}" + "".join(f"{text:<12}" for text in shown))
    return table


def _finish(verdict: str, code: int, runs: int, started: float) -> int:
    """Print the final line, and return the exit code."""
    echo(last_line(verdict, f"{count_of(runs, 'run')} in {time.perf_counter() - started:.1f} s", code=code))
    return code


def _outcome(cell: MatrixRun) -> str:
    if cell.worker_died:
        return cell.state
    return "-" if cell.recovery is None else cell.recovery.name.lower()


def _load_base(file: str | None, overrides: Overrides, command: tuple[str, ...] | None) -> Scenario | None:
    """Return the scenario that the search starts from, or None if the cluster and services are generated too."""
    from swarmsim.scenario.run_spec import RunSpec

    if command:
        from swarmsim.tools.serve.initial_scenario import starting_scenario

        return starting_scenario(file, overrides, command)
    if file is None and (unused := overrides.dropping("without", "with_component").arguments()):
        raise SwarmsimError(f"{' '.join(unused)}: these options need a stack file, but no file is named")
    if overrides.deploy:
        raise SwarmsimError("--deploy cannot be used here, because `explore` generates its own timeline")
    if file is None:
        return _default_scenario(overrides) if overrides.given() else None
    return RunSpec(file, overrides).load()


def _default_scenario(overrides: Overrides) -> Scenario:
    from swarmsim.scenario.run_spec import RunSpec

    return RunSpec("drawn", overrides, {"cluster": {"managers": 3, "workers": 3}, "services": DEFAULT_SERVICES}).load()


def _report_cause(failures: list[GeneratedRun], base: Scenario | None, out: str) -> None:
    """Report the failures with one cause: their number, their description, and the smallest scenario for them."""
    from swarmsim.scenario.files.writer import as_file, relocate_paths
    from swarmsim.scenario.saved_failures import without_variables
    from swarmsim.tools.explore.smallest import smallest_failure

    failure, data = smallest_failure(base, failures)
    text = failure.judgement.findings[0].text
    echo(f"{count_of(len(failures), 'time')}: {text}")
    path = str(Path(out) / f"explore-{failure.seed}.yaml")
    question = COMPARISON_QUESTION if base is not None and base.compares else RECOVERY_QUESTION
    comments = [f"Question: {question}", f"Found:    {text}"]
    if base is not None:
        data = relocate_paths(without_variables(data, base.file), base.file, path)
    path = write_numbered(path, as_file(data, comments))
    echo(f"  again: swarmsim run {shell_path(path)}" + ("" if failure.reasons else " --strict"))
