"""`swarmsim run`: run a scenario or a stack file once (docs/running.md)."""

import sys
from typing import TYPE_CHECKING, Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.options.overrides import Overrides
from .figure import usual_figure
from .option_groups import with_overrides
from .output import Force, Outputs, echo, figure_path, is_file_name, output_option, safe_file_name, write_figure
from .parsing import reject_options
from .progress import progress_line, run_progress
from .report_options import FigureFile, FigureFolder, Json, Junit, Quiet, Strict
from .script import AllowDaemon, Controller, NoCopy, XSim, script_of, with_script_options
from .seeds import Seed
from .unused_options import warn_of_unused

if TYPE_CHECKING:
    from swarmsim.runner.result import Result
    from swarmsim.scenario.loader import Scenario
    from .logs_option import LogsOption
    from .messages_option import MessagesOption
    from .tasks_option import TasksOption


@with_overrides()
def run(
    ctx: typer.Context,
    file: Annotated[str, typer.Argument(metavar="FILE", help="A scenario or a stack file.")],
    overrides: Overrides,
    seed: Seed = None,
    out: FigureFolder = None,
    figure: FigureFile = None,
    record: Annotated[
        str | None, output_option(help="Write the store's changes in the format used for recordings of real clusters.")
    ] = None,
    trace: Annotated[str | None, output_option(help="Write the trace: one JSON line per event.")] = None,
    html: Annotated[str | None, output_option(help="Write an interactive HTML report.")] = None,
    json_: Json = None,
    junit: Junit = None,
    force: Force = False,
    strict: Strict = False,
    quiet: Quiet = False,
    all_: Annotated[
        bool, typer.Option("--all", help="Also show the checks that passed, Docker's tables, and the whole timeline.")
    ] = False,
    why: Annotated[
        list[str] | None,
        typer.Option(
            metavar="WHAT",
            help="Also explain a task (web.3, or its ID), a node, a service, a check or `leader`, as `why` does.",
        ),
    ] = None,
    pipeline: Annotated[
        list[str] | None,
        typer.Option(
            metavar="SERVICE",
            help="Also print how the tasks of a service, or one task (web.3), passed through the stages.",
        ),
    ] = None,
    messages: Annotated[
        str | None,
        typer.Option(
            metavar="WHAT[@AT[+FOR]]",
            help="Draw a sequence diagram of raft, gossip or a task (web.1) as the figure, such as raft@10s+5s.",
        ),
    ] = None,
    logs: Annotated[
        str | None,
        typer.Option(
            metavar="MOMENTS", help="Draw the Raft logs at up to six moments as the figure, such as 0s,crash,end."
        ),
    ] = None,
    tasks: Annotated[
        str | None,
        typer.Option(
            metavar="SERVICE[@AT[+FOR]]",
            help="Draw a service's tasks, and what the managers believe, as the figure, such as web@10s+30s.",
        ),
    ] = None,
    x_sim: XSim = None,
    allow_daemon: AllowDaemon = None,
    no_copy: NoCopy = False,
    controller: Controller = False,
) -> int:
    """Run a scenario or a stack file, and report what happened.

    With `-- COMMAND`, it runs a deploy script against the swarm, on simulated time, and judges its exit code.
    """
    if quiet:
        reject_options({"--all": all_}, "--quiet")
    script = script_of(ctx)
    drawings = {"--messages": messages is not None, "--logs": logs is not None, "--tasks": tasks is not None}
    if first := next(filter(drawings.get, drawings), None):
        reject_options(drawings | {first: False}, first)
    wants_figure = not quiet or out is not None or figure is not None or any(drawings.values())
    has_no_figure = "" in (out, figure)
    reject_options(drawings if has_no_figure else {}, "an empty --out or --output")
    from swarmsim.scenario.run_spec import RunSpec

    spec = RunSpec(
        file, with_script_options(overrides, script, x_sim, allow_daemon, no_copy, controller), script=script
    )
    spec, scenario = spec.load_for_run(strict)
    warn_of_unused(overrides, [scenario], has_clients=script is not None, has_report=True)
    seed = scenario.seed if seed is None else seed
    drawing = _read_drawing(messages, logs, tasks, scenario)
    if wants_figure:
        figure = figure_path(figure, out, f"{safe_file_name(scenario.name)}-{seed}.svg", force)
    paths = {"trace": trace, "recording": record, "html": html, "run json": json_, "junit": junit, "figure": figure}
    outputs = Outputs(paths, force)
    from swarmsim.tools import judged_run

    if script:
        from swarmsim.tools.scripts.runs import run_command

        script_run = run_command(scenario, seed, script, capture=quiet)
        result = judged_run.judged(script_run.result, strict)
        _print_notes(script_run.notes, result)
    else:
        with run_progress(scenario.duration) as on_event:
            result = judged_run.run(scenario, seed, on_event=on_event, strict=strict)
        with progress_line():
            _test_causes(result, of_all=all_ or any(path is not None for path in (trace, html, json_, junit)))
    if trace is not None:
        from swarmsim.analysis.report.saved import trace_lines
        from swarmsim.files import gzipped

        lines = trace_lines(result)
        outputs.write("trace", gzipped(lines) if outputs.paths["trace"].lower().endswith(".gz") else lines)
    if record is not None:
        from swarmsim.analysis.report import recording

        outputs.write("recording", (line + "\n" for line in recording.lines(result.trace, scenario.name)))
    if html is not None:
        outputs.write("html", [result.html()])
    if json_ is not None:
        from swarmsim.analysis.report.json_causes import report_to_json
        from swarmsim.runner.batch.record import RunRecord

        report = RunRecord.of(spec, result).to_json() | report_to_json(result)
        outputs.write_json("run json", report)
    if junit is not None:
        from swarmsim.runner.batch.record import RunRecord

        warnings = {spec.file: [unused.warning for unused in result.unused]}
        outputs.write_junit([RunRecord.of(spec, result, for_json=False, with_blocks=True)], warnings)
    if why:
        _print_explanations(result, why)
    if pipeline:
        _print_pipelines(result, pipeline)
    from swarmsim.analysis.report.page import print_run

    files = {"html": html, "json": json_, "junit": junit, "trace": trace, "recording": record}
    written = [f"{kind} {path}" for kind, path in files.items() if path is not None and is_file_name(path)]
    figure_notes = drawing.prepare(result) if drawing else []
    try:  # the report comes first, because drawing takes longer than the run
        print_run(result, quiet=quiet, everything=all_, figure=figure, written=written, figure_notes=figure_notes)
        sys.stdout.flush()
    finally:  # also if the output pipe is closed early
        if figure is not None:
            task = pipeline[0] if pipeline else ""
            write_figure(outputs, drawing.figure() if drawing else usual_figure(result, task))
    return result.exit_code


def _test_causes(result: Result, of_all: bool) -> None:
    """Test the causes of all failures, or only of those that the report without `--all` explains."""
    if names := result.testable_failures:
        from swarmsim.analysis.report.failures import find_failures
        from swarmsim.analysis.report.verdict_list import MAX_EXPLAINED
        from swarmsim.runner.causes import CauseSearch

        explained = names if of_all else [f.verdict.name for f in find_failures(result, is_brief=True)[:MAX_EXPLAINED]]
        result.tested_causes = CauseSearch(result).causes_of([name for name in names if name in explained], {})


def _read_drawing(
    messages: str | None, logs: str | None, tasks: str | None, scenario: Scenario
) -> MessagesOption | LogsOption | TasksOption | None:
    """Return the option that replaces the usual figure, if there is one."""
    if messages is not None:
        from .messages_option import MessagesOption

        return MessagesOption(messages, scenario)
    if logs is not None:
        from .logs_option import LogsOption

        return LogsOption(logs, scenario)
    if tasks is not None:
        from .tasks_option import TasksOption

        return TasksOption(tasks, scenario)
    return None


def _print_notes(notes: list[str], result: Result) -> None:
    """Print the notes about a user's program, except for the warnings, which are in the report."""
    in_report = {unused.warning for unused in result.unused}
    for note in notes:
        if note not in in_report:
            echo(note, sys.stderr)


def _print_explanations(result: Result, subjects: list[str]) -> None:
    from .explanations import explain_subject

    for subject in subjects:
        try:
            echo(explain_subject(result.history, result.verdicts, result.scenario.stack.name, subject) + "\n")
        except SwarmsimError as error:
            raise SwarmsimError(f"--why: {error}") from None


def _print_pipelines(result: Result, subjects: list[str]) -> None:
    from swarmsim.analysis.report.pipeline import pipeline
    from swarmsim.analysis.report.why import full_name

    for subject in subjects:
        name = full_name(result.history, result.scenario.stack.name, subject)
        echo("\n".join((*pipeline(result.history, name), "")))
