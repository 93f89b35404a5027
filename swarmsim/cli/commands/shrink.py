"""`swarmsim shrink`: minimize a failing scenario (docs/fuzzing.md)."""

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from swarmsim.errors import ComponentMisuse, SwarmsimError
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.text import last_line
from .option_groups import with_overrides
from .output import Force, Outputs, echo, is_file_name, output_option
from .progress import progress_line
from .report_options import Strict
from .script import AllowDaemon, NoCopy, XSim, script_of, with_script_options
from .seeds import seed_option
from .unused_options import echo_assumed_cluster

if TYPE_CHECKING:
    from swarmsim.analysis.checks import Verdict
    from swarmsim.scenario.loader import Scenario

#: The folder for scenarios that are kept as regression tests.
REGRESSIONS_FOLDER = "scenarios/regressions"


@with_overrides()
def shrink(
    ctx: typer.Context,
    file: Annotated[str, typer.Argument(metavar="FILE", help="A failing scenario or stack file.")],
    overrides: Overrides,
    seed: Annotated[int | None, seed_option("A seed that fails; default: the seed in the file.")] = None,
    output: Annotated[
        str | None, output_option("-o", "--output", help="Output file; default: NAME.small.yaml next to the input.")
    ] = None,
    save: Annotated[
        bool,
        typer.Option("--regression", help=f"Save the result in {REGRESSIONS_FOLDER} as a regression test."),
    ] = False,
    force: Force = False,
    strict: Strict = False,
    x_sim: XSim = None,
    allow_daemon: AllowDaemon = None,
    no_copy: NoCopy = False,
) -> int:
    """Minimize a failing scenario by removing everything that the failure does not need.

    With `-- COMMAND`, it minimizes the timeline under which a deploy script fails.
    """
    from swarmsim.components.loader import is_error_of_component
    from swarmsim.scenario.files.writer import as_file, relocate_paths, with_recorded_command
    from swarmsim.scenario.run_spec import RunSpec, script_suffix
    from swarmsim.tools.explore.shrink import Shrunk, ShrunkError, describe_reduction, needed_failure, shrink_error
    from swarmsim.tools.explore.shrink import shrink as shrink_scenario

    script = script_of(ctx)
    scenario = RunSpec(file, with_script_options(overrides, script, x_sim, allow_daemon, no_copy), script=script).load()
    if scenario.has_controller:
        raise SwarmsimError("`shrink` takes no controller: without the entries that it reacts to, a correct one fails")
    if not script and scenario.command is not None and scenario.command.run:
        raise SwarmsimError(f"{file}: fails with a command; to run it, add{script_suffix(scenario.command.run)}")
    if save and output:
        raise SwarmsimError("--regression and --output cannot be used together")
    path = _regression_path(Path(file)) if save else output or str(Path(file).with_suffix(".small.yaml"))
    outputs = Outputs({"scenario": path}, force)
    # Paths in a scenario written to a stream are relative to the current folder.
    path = path if is_file_name(path) else "-"
    # Load the scenario as if from the output's folder, to fail early if a component cannot be found from there.
    scenario.from_data(relocate_paths(scenario.data, scenario.file, path), path)
    seed = scenario.seed if seed is None else seed
    minimal: Shrunk | ShrunkError | None
    with progress_line() as show:

        def progress(runs: int, entries: int) -> None:
            show(f"{runs} runs, {entries} entries left")

        try:
            minimal = shrink_scenario(scenario, seed, progress, strict, script or ())
        except SwarmsimError as error:
            # A misuse needs no scenario, and an endless loop would use up the time limit in each run.
            is_pointless = isinstance(error, ComponentMisuse) or isinstance(error.__cause__, TimeoutError)
            if script or is_pointless or not is_error_of_component(error, scenario.components):
                raise
            minimal = shrink_error(scenario, seed, error, progress, strict)
    if minimal is None:
        raise SwarmsimError(f"{file}: does not fail with seed {seed}; use --seed to give a seed that fails")
    again, with_failure = RunSpec(path), minimal.data
    if isinstance(minimal, ShrunkError):
        state, failures = "error", [str(minimal.error)]
    else:
        state = minimal.result.state
        failures = [_one_line(verdict) for verdict in minimal.result.verdicts if not verdict.passed]
        if needed := needed_failure(minimal.result):
            _check_failure_repeats(scenario.from_data(minimal.data, scenario.file), overrides.failure[0], save)
            again, with_failure = again.adding(failure=needed), minimal.result.scenario.data
    summary = describe_reduction(scenario.data, with_failure)
    question = [f"Question: {scenario.question}"] if scenario.question else []
    failure = next(iter(failures), "")
    source = " ".join([file, *RunSpec(file, overrides).arguments()])
    comments = [*question, f"Source:   {source} with seed {seed}, {summary}", f"Failed:   {' '.join(failure.split())}"]
    data = relocate_paths(with_recorded_command(minimal.data, script), scenario.file, path)
    outputs.write("scenario", [as_file(data, comments)])
    echo_assumed_cluster(scenario)
    for line in failures:
        echo(line)
    echo(f"{path} written after {minimal.runs} runs: {summary}")
    if {**minimal.data, "seed": seed} == {**scenario.data, "seed": seed}:
        echo(f"nothing was removed, because {file} is already minimal")
    echo(f"again: {again.command(seed)}{' --strict' if strict else ''}{script_suffix(script or ())}")
    echo(last_line(f"saved {path}, which repeats the {state} above", code=0))
    return 0


def _one_line(verdict: Verdict) -> str:
    """Format a verdict without the causes that a failed expectation lists."""
    if verdict.explanation is None or verdict.always:
        return str(verdict)
    return str(replace(verdict, seen=verdict.explanation.headline))


def _check_failure_repeats(minimal: Scenario, failure: str, is_regression: bool) -> None:
    """Refuse to write a file that fails only with `--failure`, if it will not or cannot be run with that option."""
    from swarmsim.scenario.survival.failure_cases import check_starting_state

    problem = f"{minimal.file}: only the check `survives {failure}` fails, which needs --failure"
    if is_regression:
        raise SwarmsimError(f"{problem}, so a regression test would pass; use -o instead of --regression")
    try:
        check_starting_state(minimal)
    except SwarmsimError:
        advice = "leave out the options that add timeline entries, expectations or a duration"
        raise SwarmsimError(f"{problem}, and the minimized scenario could not take that option; {advice}") from None


def _regression_path(file: Path) -> str:
    return str(Path(REGRESSIONS_FOLDER) / (file.name if file.suffix else f"{file.name}.yaml"))
