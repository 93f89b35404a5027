"""`swarmsim why`: say what is wrong with a real swarm, or print the chain of causes behind a state in a run."""

import sys
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.text import shell_path
from .docker_cli import FromDocker, inspect_engine, swarm_documents
from .option_groups import with_overrides
from .output import Force, Outputs, echo
from .progress import progress_line, run_progress
from .report_options import Json
from .seeds import Seed
from .times import parse_time
from .traces import open_trace
from .unused_options import echo_assumed_cluster, warn_of_unused

if TYPE_CHECKING:
    from swarmsim.runner.result import Result

#: Reports round the end of a run to a tenth of a second, so `--at` may be this many microseconds past it.
END_TOLERANCE = 50_000


@with_overrides()
def why(
    file: Annotated[
        str | None,
        typer.Argument(metavar="FILE", help="A dump's folder or files, a scenario, a stack file, or a saved trace."),
    ] = None,
    further: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="WHAT",
            help="A service or node. In a run, also a task, a check, a failed expectation, or `leader`.",
        ),
    ] = None,
    *,
    overrides: Overrides,
    from_docker: FromDocker = False,
    json_: Json = None,
    at: Annotated[
        str | None, typer.Option(metavar="TIME", help="Explain the state at this time; default: the end of the run.")
    ] = None,
    seed: Seed = None,
    force: Force = False,
) -> None:
    """Say what is wrong with a real swarm and what to do next, or explain a state in a run as a chain of causes."""
    from swarmsim.scenario.compose.reader import read_pipe
    from swarmsim.scenario.docker_import.inspect_output import JSON_SUFFIXES, MAX_JSON_BYTES, is_dump

    files = list(further or ())  # the other files of a dump
    ends_in_file = bool(files) and files[-1].lower().endswith(JSON_SUFFIXES) and Path(files[-1]).is_file()
    subject = files.pop() if files and not ends_in_file else None
    if from_docker and further:
        raise SwarmsimError("--from-docker takes no file; write swarmsim why --from-docker SERVICE")
    if file is None and not from_docker:
        raise SwarmsimError("name a dump, a scenario or a trace, or use --from-docker; see swarmsim docs why")
    if file is not None and not from_docker:
        read_pipe(file, MAX_JSON_BYTES, Path())
        if not any(map(is_dump, [file, *files])):
            if files:
                raise SwarmsimError("only a dump can have several files; name one file and one thing to explain")
            if json_ is not None:
                Outputs({"why json": json_}, force)  # every command reports a bad path first
                raise SwarmsimError("--json is for a real swarm; for the causes in a run, use swarmsim run --json")
            return _explain_run(file, subject, overrides, at, seed)
    if at is not None or seed is not None or overrides.given():
        raise SwarmsimError("a real swarm is explained as it is now; the only option that applies to it is --json")
    dump, subject = ([], file) if file is None or from_docker else ([file, *files], subject)
    return _explain_swarm(dump, subject, json_, force)


def _explain_swarm(dump: list[str], subject: str | None, json_: str | None, force: bool) -> None:
    from swarmsim.advice.why.quorum import manager_problem
    from swarmsim.advice.why.report import answer, as_json, lines
    from swarmsim.scenario.docker_import.inspect_output import InspectedObjects

    try:
        inspected = InspectedObjects.of(swarm_documents(dump, not dump, "why"))
    except SwarmsimError:
        if dump:
            raise
        inspected = InspectedObjects.of([inspect_engine()])  # without a quorum, nothing else can be listed
        if manager_problem(inspected.infos) is None:
            raise
    outputs = Outputs({"why json": json_}, force)
    result = answer(inspected, subject)
    echo("\n".join(lines(result, f"swarmsim why {' '.join(map(shell_path, dump)) or '--from-docker'}")))
    if json_ is not None:
        outputs.write_json("why json", as_json(result))


def _explain_run(file: str, subject: str | None, overrides: Overrides, at: str | None, seed: int | None) -> None:
    from swarmsim.analysis.history import History
    from swarmsim.analysis.report.columns import wrap_each
    from swarmsim.analysis.report.why import full_name
    from swarmsim.scenario.run_spec import RunSpec
    from swarmsim.swarm.manager.scheduler.obstacles import explain_pending
    from swarmsim.text import format_seconds
    from swarmsim.tools.judged_run import run
    from swarmsim.trace.reader import is_trace_file
    from .explanations import explain_subject

    time = parse_time("--at", at)
    ending, now, obstacles, cause = "the run ends", "", [], []
    scenario = None if is_trace_file(file) else RunSpec(file, overrides).load()
    if subject is None:
        raise SwarmsimError(f"name what to explain; for example, write swarmsim why {shell_path(file)} leader")
    if scenario is None:
        if seed is not None or overrides.given():
            raise SwarmsimError(f"{file}: a trace records a finished run; the only option that applies to it is --at")
        trace, saved = open_trace(file)
        history, verdicts, stack = History(trace), list(saved.verdicts), saved.stack
        ending = "the trace is truncated" if saved.is_truncated else ending
    else:
        warn_of_unused(overrides, [scenario])
        with run_progress(scenario.duration) as on_event:
            result = run(scenario, seed, on_event=on_event)
        history, verdicts, stack = result.history, result.verdicts, scenario.stack.name
        now = scenario.describe_now()
        if subject in result.testable_failures:
            cause = _test_cause(result, subject)
        if time is None:
            obstacles = explain_pending(result.cluster.store(), full_name(history, stack, subject))
    if time is not None and time > history.end + END_TOLERANCE:
        end = format_seconds(history.end)
        echo(f"warning: {ending} at {end}, before --at {at}; this is the state then", file=sys.stderr)
        time = None
    text = explain_subject(history, verdicts, stack, subject, time)
    echo_assumed_cluster(scenario)
    echo("\n".join([*wrap_each([now]), text, *wrap_each(obstacles, "    "), *cause]))


def _test_cause(result: Result, name: str) -> list[str]:
    from swarmsim.analysis.report.tested_causes import describe_cause, statement_lines
    from swarmsim.blocks import margin_of
    from swarmsim.runner.causes import MAX_EVENTS_OF_WHY, CauseSearch

    with progress_line() as show:
        search = CauseSearch(result, MAX_EVENTS_OF_WHY, lambda runs: show(f"testing the cause: {runs} runs so far"))
        statements = describe_cause(result, name, search.cause_of(name), offers_why=False)
    return statement_lines(statements, margin_of([entry for each in statements for entry in each.entries]))
