"""`swarmsim explore`: search for scenarios that a swarm does not recover from (docs/fuzzing.md#explore).

The report of `--json` has these keys:

- `outcomes`, `expected` and `reasons` count the runs, as in the report of `test`.
- `failures` has each failed run, with its `findings` (docs/reference/checks.md#violations-as-data).
- `situations` has, for each case that tests an invariant, the number of `runs` that reached it and the total `times`.
- `components` has, for each of your classes, the number of finished `runs` and the number in which it `acted`.
- `unused` lists the settings that had no effect in any run.
- With a command after `--`, `write_faults` has the `total` and the number `tried`, and each failure has its
  `write_fault`, or null.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.runner.batch.record import EXIT_FAILED, NamedRecord, exit_code, format_seeds, seeds_argument
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.text import count_of, last_line, shell_path
from .option_groups import FILE_OPTIONS, with_overrides
from .output import Force, Outputs, echo, ensure_writable, folder_for_failures, write_numbered
from .parallelism import Dask, Jobs, runs_on
from .parsing import reject_options
from .progress import progress_bar
from .report_options import Json, Junit, LogFile, Quiet, Strict
from .script import AllowDaemon, NoCopy, XSim, script_of, with_script_options
from .seeds import parse_seeds, seeds_option
from .termination import Terminated
from .times import parse_time
from .unused_options import echo_assumed_cluster, warn_of_unused

if TYPE_CHECKING:
    from swarmsim.runner.batch.log import RunLog
    from swarmsim.scenario.loader import Scenario
    from swarmsim.tools.explore.component_counts import ComponentCounts
    from swarmsim.tools.explore.matrix import MatrixRun
    from swarmsim.tools.explore.search import GeneratedRun

#: The maximum number of failed matrix cases that are saved, each with the command that repeats it.
MAX_MATRIX_FAILURES = 3
#: Without a file, these services are used for the matrix, and for a search with disabled rules or components.
DEFAULT_SERVICES = {
    "web": {"image": "nginx:1.27", "deploy": {"replicas": 4}},
    "db": {"image": "postgres:16", "deploy": {"replicas": 1}},
}
RECOVERY_QUESTION = "does the swarm recover from this?"
COMPARISON_QUESTION = "does the swarm recover, and end as it does with unmodified SwarmKit?"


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
    seeds: Annotated[str, seeds_option("Generate one scenario for each of these seeds.")] = "1..200",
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
) -> int:
    """Generate random scenarios, run them, and report those that the swarm does not recover from.

    With `-- COMMAND`, it runs a deploy script with a fault on each of its writes, and then under random faults. It
    reports when the exit code is misleading. A command cannot be combined with --matrix, --log, --dask, --compare or
    --strict, and --matrix cannot be combined with --json, --log, --strict, --first, --for or --compare.
    """
    from swarmsim.analysis.checks.outcome import OutcomeTally
    from swarmsim.analysis.checks.warnings import Unused, unused_in_all
    from swarmsim.analysis.report.outcomes import tally_lines
    from swarmsim.scenario.run_spec import script_suffix
    from swarmsim.tools.explore.component_counts import ComponentCounts
    from swarmsim.tools.explore.search import open_log, search, with_comparison
    from swarmsim.tools.explore.situations import SituationCounts, unrelated_to

    if quiet:
        reject_options({"--all": all_}, "--quiet")
    started = time.perf_counter()
    seed_list = parse_seeds(seeds)
    limit = parse_time("--for", for_)
    command = script_of(ctx)
    overrides = with_script_options(overrides, command, x_sim, allow_daemon, no_copy)
    switches = {"--strict": strict, "--compare": compare, "--no-compare": compare is False}
    if command:
        reject_options({"--matrix": matrix, "--log": log, "--dask": dask, **switches}, "a command")
    if matrix:
        reject_options({"--json": json_, "--log": log, "--for": for_, "--first": first, **switches}, "--matrix")
    base = _load_base(file, overrides, command)
    if base is not None and base.has_controller:
        raise SwarmsimError("`explore` takes no controller; use `swarmsim test` with --seeds or --crash-points")
    if base is not None:
        warn_of_unused(overrides, [base], has_clients=command is not None, has_report=True)
    outputs = Outputs({"log": log, "explore json": json_, "junit": junit}, force)
    out = folder_for_failures() if out is None else out
    ensure_writable(out)
    if not quiet:
        echo_assumed_cluster(base)
    seconds = None if limit is None else limit / 1e6
    again = " ".join([_command(file, overrides), *(flag for flag, is_set in switches.items() if is_set)])
    search_again = f"{again}{' --matrix' if matrix else ''} --seeds {seeds_argument(seed_list)}"
    search_again += script_suffix(command or ())
    counts = ComponentCounts(base, _advice_if_untested(file, overrides, base), search_again)
    if command and base is not None:
        from .explore_script import explore_script

        summary = explore_script(base, command, seed_list, jobs=jobs, limit=seconds, first=first, out=out, quiet=quiet)
        if not summary.results:
            raise SwarmsimError(f"--for: nothing ran within {for_}; allow more time")
        for result in summary.results:
            counts.add(result.record.components)
        untested = _report_components(counts, quiet, has_failed=bool(summary.exit_code))
        if json_ is not None:
            outputs.write_json("explore json", {**summary.to_json(), "components": counts.to_json()})
        if junit is not None:
            outputs.write_junit([*summary.test_cases(search_again), *untested])
        verdict = counts.verdict if untested else summary.verdict
        return _finish(verdict, summary.exit_code or exit_code(untested), len(summary.results), started)
    if file is not None and base is not None and not quiet:
        _report_ignored(file, base)
    if matrix:
        with runs_on(dask, jobs):
            return _run_matrix(
                base or _default_scenario(overrides),
                seed_list,
                jobs=jobs,
                out=out,
                started=started,
                outputs=outputs,
                quiet=quiet,
                counts=counts,
            )
    base = with_comparison(base, compare)
    run_log = None if log is None else open_log(log, base)
    if run_log is not None and run_log.outdated:
        _report_outdated(run_log)
    causes: dict[str, list[GeneratedRun]] = {}
    unused_inputs: tuple[Unused, ...] | None = None  # the inputs that had no effect in any run so far
    tally, situations = OutcomeTally(), SituationCounts()
    test_cases = []
    done = 0
    with _listing_failures_if_interrupted(causes, again), runs_on(dask, jobs), progress_bar() as progress:
        for record in search(base, seed_list, jobs, run_log, seconds):
            done += 1
            progress(done, len(seed_list))
            tally.add(record.judgement, record.seed)
            situations.add(record.situations)
            counts.add(record.components)
            if junit is not None:
                test_cases.append(_test_case(record, strict, again))
            if record.unused is not None:
                unused_inputs = unused_in_all([unused_inputs, record.unused])
            if record.fails(strict):
                causes.setdefault(record.cause, []).append(record)
                if len(causes[record.cause]) == 1 and not record.worker_died and not quiet:
                    echo(f"seed {record.seed} fails ({record.cause}); again: {again} --seeds {record.seed}")
                    sys.stdout.flush()
                if first:
                    break
    if not done:
        raise SwarmsimError(f"--for: nothing ran within {for_}; allow more time")
    for unused in unused_inputs or ():
        echo(unused.warning)
    coverage = situations.lines(counts.acted, unrelated_to(base)) if all_ and not (first and causes) else []
    for line in (
        () if quiet else (*coverage, *tally_lines(tally, _command(file, overrides) if all_ or not causes else ""))
    ):
        echo(line)
    untested = _report_components(counts, quiet, has_failed=bool(causes))
    if base is not None and base.compares and causes and not quiet:
        searched = f"{count_of(done, 'scenario')} compared with unmodified SwarmKit"
        echo(f"{searched}; minimizing what failed takes many more runs, which are not counted below")
    for records in sorted(causes.values(), key=len):  # the most frequent cause comes last
        if records[0].worker_died:  # minimizing this failure would kill the main process too
            for failure in records:
                echo("\n".join(failure.report(f"{again} --seeds {failure.seed}")))
        else:
            with _listing_failures_if_interrupted(causes, again):
                _report_cause(records, base, out)
    failures = [failure for records in causes.values() for failure in records]
    if json_ is not None:
        unused_json = [item.to_json() for item in (*(unused_inputs or ()), *(counts.untested if untested else ()))]
        listed = [failure.to_json() for failure in failures]
        report = {**tally.to_json(), "situations": situations.to_json(), "unused": unused_json, "failures": listed}
        outputs.write_json("explore json", {**report, "components": counts.to_json()})
    if junit is not None:
        outputs.write_junit([*test_cases, *untested])
    code = exit_code(failures) or (EXIT_FAILED if failures else 0)  # with --strict, a run that passed can be a failure
    scenarios = count_of(done, "generated scenario")
    verdict = f"FAIL: {len(failures)} of {scenarios} failed" if failures else f"PASS: no violation in {scenarios}"
    if untested:
        verdict, code = counts.verdict, exit_code(untested)
    if run_log is not None and run_log.reused:
        verdict += f" · {run_log.reused} taken from {log}"
        done -= run_log.reused
    return _finish(verdict, code, done, started)


def _report_components(counts: ComponentCounts, quiet: bool, has_failed: bool) -> list[NamedRecord]:
    """Print how often each component acted. If one that never did makes the search UNKNOWN, return that as a case."""
    for line in () if quiet else counts.lines():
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
    except (KeyboardInterrupt, Terminated):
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


def _run_matrix(
    base: Scenario,
    seeds: list[int],
    jobs: int | None,
    out: str,
    started: float,
    outputs: Outputs,
    quiet: bool,
    counts: ComponentCounts,
) -> int:
    """Run and print the crash matrix, with a row for each step, and then the cases that did not recover."""
    from swarmsim.scenario.files.writer import as_file, relocate_paths
    from swarmsim.tools.explore.matrix import matrix

    rows: dict[str, dict[str, MatrixRun]] = {}
    for cell in matrix(base, seeds, jobs, counts):
        rows.setdefault(cell.step, {})[cell.role] = cell
    roles = list(dict.fromkeys(role for row in rows.values() for role in row))
    table = [f"{'crash after':<20}" + "".join(f"{role:<12}" for role in roles)]
    for step, row in rows.items():
        shown = ["" if role not in row else _outcome(row[role]) for role in roles]
        table.append(f"{step:<20}" + "".join(f"{text:<12}" for text in shown))
    for line in () if quiet else table:
        echo(line.rstrip())
    cells = [cell for row in rows.values() for cell in row.values()]
    failed = [cell for cell in cells if cell.state != "PASS"]
    untested = _report_components(counts, quiet, has_failed=bool(failed))
    if "junit" in outputs:
        outputs.write_junit([*(replace(cell, reasons=cell.reasons or [_outcome(cell)]) for cell in cells), *untested])
    failed.sort(key=lambda cell: cell.rank, reverse=True)
    for cell in failed[:MAX_MATRIX_FAILURES]:
        path = str(Path(out) / f"explore-{cell.step.replace(' ', '-')}-{cell.role.replace(' ', '-')}.yaml")
        question = f"Question: does the swarm recover when {cell.role} crashes right after: {cell.step}?"
        keys = {**(cell.spec.keys or {}), "seed": cell.seed}
        path = write_numbered(path, as_file(relocate_paths(keys, base.file, path), [question]))
        command = f"swarmsim run {shell_path(path)}"
        for line in cell.report(command) if cell.worker_died else [f"{_outcome(cell)}; again: {command}"]:
            echo(line)
    cases = len(cells)
    verdict = f"FAIL: {len(failed)} of {count_of(cases, 'case')} did not recover" if failed else "PASS: all recovered"
    return _finish(
        counts.verdict if untested else verdict, exit_code([*failed, *untested]), cases * len(seeds), started
    )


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
    from swarmsim.tools.explore.smallest import smallest_failure

    failure, data = smallest_failure(base, failures)
    text = failure.judgement.findings[0].text
    echo(f"{count_of(len(failures), 'time')}: {text}")
    path = str(Path(out) / f"explore-{failure.seed}.yaml")
    question = COMPARISON_QUESTION if base is not None and base.compares else RECOVERY_QUESTION
    comments = [f"Question: {question}", f"Found:    {text}"]
    path = write_numbered(path, as_file(data if base is None else relocate_paths(data, base.file, path), comments))
    echo(f"  again: swarmsim run {shell_path(path)}" + ("" if failure.reasons else " --strict"))
