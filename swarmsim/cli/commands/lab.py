"""`swarmsim lab`: start, check and grade the programming labs for a course (docs/labs.md)."""

import os
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.options.seeds import parse_seeds
from swarmsim.text import shell_quote
from .lab_files import find_solution, lab_of
from .lab_grade import grade
from .lab_options import LabName, RubricFile, Seeds, SolutionFile, Stage, select_stages, write_reports
from .lab_play import play
from .output import DEFAULT_FOLDER, Force, Outputs, checked_folder, echo, finish, safe_file_name, write_new
from .parallelism import Jobs
from .parsing import CliCommand, reject_options
from .report_options import Json, Junit, Quiet

if TYPE_CHECKING:
    from swarmsim.lab.check import StageResult

lab = typer.Typer(no_args_is_help=True, rich_markup_mode=None)


@lab.command(cls=CliCommand)
def start(name: LabName, folder: Annotated[str, typer.Argument(metavar="[DIR]", help="Where to write.")] = ".") -> int:
    """Write a lab's skeleton and handout. Existing files are kept."""
    handouts = Path(__file__).parents[2] / "lab" / "handouts"
    code, handout = (os.path.normpath(os.path.join(checked_folder(folder), f"{name}{end}")) for end in (".py", ".md"))
    for path, source in ((code, f"{name}.py.txt"), (handout, f"{name}.md")):
        if os.path.lexists(path):
            echo(f"kept your {path}")
        else:
            write_new(path, (handouts / source).read_text(encoding="utf-8"))
            echo(f"wrote {path}")
    echo(f"read {handout}, edit {code}, and run: swarmsim lab check {shell_quote(code)}")
    return 0


@lab.command(cls=CliCommand)
def check(
    file: SolutionFile = None,
    stage: Stage = None,
    seeds: Seeds = None,
    out: Annotated[
        str | None, typer.Option(metavar="DIR", help="The folder for the animations and logs; default: out.")
    ] = None,
    watch: Annotated[
        bool, typer.Option("--watch", help="If a stage passes, write the animation and log of its first run.")
    ] = False,
    debug: Annotated[
        bool, typer.Option("--debug", help="Repeat one run in a debugger, and stop before the call that fails.")
    ] = False,
    rubric_file: RubricFile = None,
    json_: Json = None,
    junit: Junit = None,
    jobs: Jobs = None,
    force: Force = False,
    quiet: Quiet = False,
) -> int:
    """Score each stage of your solution, and explain what fails. This executes the file."""
    from swarmsim.lab.check import check as check_file
    from swarmsim.lab.check import explain_costliest
    from swarmsim.lab.grades import format_deductions, format_points, score
    from swarmsim.lab.rubric import award_points, load_rubric

    file = file or find_solution()
    name = lab_of(file)
    stages = select_stages(name, stage)
    seed_list = None if seeds is None else parse_seeds(seeds)
    if debug:
        reject_options({"--rubric": rubric_file, "--json": json_, "--junit": junit}, "--debug")
        reject_options({"--out": out, "--watch": watch, "--quiet": quiet}, "--debug")
        return _debug(name, file, stages, seed_list)
    rubric = load_rubric(name, rubric_file)
    outputs = Outputs({"lab json": json_, "junit": junit}, force)
    if out is not None:
        for stage_name in stages:
            Outputs(outputs.paths | _stage_files(out, file, stage_name), force)  # raises before anything runs
    results: list[StageResult] = []
    printer = _StagePrinter(file, DEFAULT_FOLDER if out is None else out, force)
    for result in check_file(name, file, stages, seed_list, jobs, watch):
        award_points([*results, result], rubric)
        results.append(explain_costliest(name, result))
        if not quiet or result.state != "PASS" or watch:
            printer.print_stage(results[-1])
    award_points(results, rubric)
    if any(result.skipped_breakpoint for result in results):
        echo("Your breakpoints were skipped. Add --debug to stop at them.")
    elif not quiet and any(result.state == "FAIL" for result in results):
        echo("To step through a mistake in a debugger, add --debug to its command.")
    write_reports(outputs, name, {file: results})
    if partial := next((result.partial for result in results if result.partial), ""):
        echo("Only the whole check passes a stage or gives a score. To run it, leave out --seeds.")
        return finish(f"{partial} in {score(results)} of {len(stages)} stages", score(results) == len(stages))
    if score(results) < len(stages):
        echo(f"with partial credit: {format_points(results)}")
        for line in format_deductions(results):
            echo(f"      {line}")
    echo(f"score: {score(results)} of {len(stages)} stages")  # graders' scripts look for this line
    return finish(f"{score(results)} of {len(stages)} stages passed", score(results) == len(stages))


class _StagePrinter:
    """Prints the results of the stages. Each broken rule and each warning is explained only once."""

    def __init__(self, file: str, folder: str, force: bool) -> None:
        self._file, self._folder, self._force = file, folder, force
        self._warned: set[str] = set()  # the rules whose warnings have been printed
        self._first_stages: dict[str, str] = {}  # rule -> the first stage that broke it

    def print_stage(self, result: StageResult) -> None:
        from swarmsim.lab.check import format_warning

        echo(_headline(result))
        self._explain(result)
        for line in result.again_lines():
            echo(f"      {line}")
        for broken in result.broken:
            if broken.is_warning and broken.rule not in self._warned:
                self._warned.add(broken.rule)
                echo("\n".join(f"      {line}" for line in format_warning(broken)))

    def _explain(self, result: StageResult) -> None:
        """Print the reasons and write the stage's files, unless an earlier stage broke the same rule."""
        if result.reasons:
            rule = result.reasons[0]
            if rule in self._first_stages:
                echo(f"      as in {self._first_stages[rule]}: {rule}")
                return
            self._first_stages[rule] = result.stage
        for line in result.reasons:
            echo(f"      {line}")
        paths = _stage_files(self._folder, self._file, result.stage)
        if result.page:
            _write_stage_file("html", paths, result.page, "animation", self._force)
        if result.log:
            _write_stage_file("lab log", paths, result.log, "every call, and what you printed", self._force)


def _stage_files(folder: str, file: str, stage: str) -> dict[str, str]:
    path = os.path.join(checked_folder(folder), safe_file_name(f"{Path(file).stem}-{stage}"))
    return {"html": f"{path}.html", "lab log": f"{path}.txt"}


def _write_stage_file(kind: str, paths: dict[str, str], text: str, label: str, force: bool) -> None:
    """Write an animation or a log. As with the default figure of `run`, a file in the way causes only a warning."""
    try:
        Outputs({kind: paths[kind]}, force).write(kind, [text])
        echo(f"      {label}: {paths[kind]}")
    except SwarmsimError as error:
        echo(f"warning: {error}", file=sys.stderr)


def _debug(name: str, file: str, stages: list[str], seeds: Sequence[int] | None) -> int:
    """Repeat the run that the check would report. If all runs pass, repeat the first one."""
    from swarmsim.lab.check import check_stage, debug, student_job

    results = []
    for stage in stages:
        job = student_job(name, file, stage, seeds)
        result = check_stage(job)
        results.append((job, result))
        echo(_headline(result))
        for line in (*result.reasons, *result.again_lines()):
            echo(f"      {line}")
        if result.state != "PASS":
            break
    else:
        job, result = results[0]
    if result.scenario is None:
        return finish("no run can be repeated", has_passed=False)
    echo(f"repeating seed {result.seed} of {result.stage}, with your breakpoints and prints")
    failure = debug(job, result)
    echo(f"The run has ended. {failure.rule if failure else 'It broke no rule'}")
    return finish(f"seed {result.seed} of {result.stage}", result.state == "PASS" and not failure)


def _headline(result: StageResult) -> str:
    tally = (result.state == "PASS" and result.partial) or f"{result.passed} of {result.runs} runs pass"
    return f"{result.state:<5} {result.stage:<14} {tally}"


lab.command(cls=CliCommand)(play)
lab.command(cls=CliCommand)(grade)
