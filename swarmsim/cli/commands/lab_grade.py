"""`swarmsim lab grade`: grades a folder of submissions (docs/labs.md#grade-a-class)."""

from contextlib import closing
from typing import Annotated

import typer

from swarmsim.scenario.options.seeds import parse_seeds
from swarmsim.text import count_of
from .lab_options import LabName, RubricFile, Seeds, Stage, select_stages, write_reports
from .output import Force, Outputs, echo, finish, output_option
from .parallelism import Jobs
from .progress import progress_bar
from .report_options import Json, Junit, Quiet
from .termination import raising_on_termination


def grade(
    name: LabName,
    folder: Annotated[str, typer.Argument(metavar="DIR", help="Has a NAME.py, folder or archive for each student.")],
    stage: Stage = None,
    seeds: Seeds = None,
    rubric_file: RubricFile = None,
    csv: Annotated[str | None, output_option(help="Write a row for each submission and stage.")] = None,
    gradebook: Annotated[str | None, output_option(help="Write a CSV row for each student, with the total.")] = None,
    json_: Json = None,
    junit: Junit = None,
    gradescope: Annotated[
        str | None, output_option(help="Write Gradescope's results.json. DIR is then one student's submission.")
    ] = None,
    jobs: Jobs = None,
    force: Force = False,
    quiet: Quiet = False,
) -> int:
    """Grade a folder of submissions. This executes the students' code with your permissions: use a container or VM."""
    from swarmsim.lab.check import lab_named
    from swarmsim.lab.grades import summary
    from swarmsim.lab.grading.entries import find_entries
    from swarmsim.lab.grading.gradebook import as_gradebook
    from swarmsim.lab.grading.grader import grade_entries
    from swarmsim.lab.rubric import award_points, load_rubric

    is_single = gradescope is not None
    entries, skipped = find_entries(folder, name, is_single)
    seed_list = None if seeds is None else parse_seeds(seeds)
    default_seeds = lab_named(name).default_seeds
    seeds_by_stage = {stage: seed_list or default_seeds(stage) for stage in select_stages(name, stage)}
    rubric = load_rubric(name, rubric_file)
    paths = {"grades": csv, "gradebook": gradebook, "lab json": json_, "junit": junit, "gradescope": gradescope}
    outputs = Outputs(paths, force)
    if not quiet:
        echo("Grading executes the students' code with your permissions. It is not a sandbox.")
    for path in skipped:
        echo(f"warning: {path} is not graded, because it does not look like a submission")
    grades = []
    correct = 0
    with (
        raising_on_termination(),
        progress_bar() as on_progress,
        closing(grade_entries(name, entries, seeds_by_stage, is_single, jobs, on_progress)) as graded,
    ):
        for grade in graded:
            award_points(grade.results, rubric)
            grades.append(grade)
            is_correct = all(result.state == "PASS" for result in grade.results)
            correct += is_correct
            if not quiet or not is_correct or grade.notes:  # a suspected cheat can have full points
                echo("\n".join(summary(grade.entry.name, grade.results, grade.notes)))
    results = {grade.entry.name: grade.results for grade in grades}
    write_reports(outputs, name, results, {grade.entry.name: grade.notes for grade in grades})
    if "gradebook" in outputs:
        outputs.write("gradebook", [as_gradebook(grades, skipped)])
    return finish(f"{correct} of {count_of(len(grades), 'submission')} passed every stage", correct == len(grades))
