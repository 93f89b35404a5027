"""`swarmsim lab grade`: grades a folder of submissions (docs/labs.md#grade-a-class)."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from swarmsim.files import note_input
from .lab_options import LabName, Seeds, Stage, select_stages, write_reports
from .output import Force, Outputs, echo, output_option
from .parallelism import Jobs
from .report_options import Json, Junit
from .seeds import parse_seeds

if TYPE_CHECKING:
    pass


def grade(
    name: LabName,
    folder: Annotated[str, typer.Argument(metavar="DIR", help="Has a NAME.py or NAME/LAB.py for each student.")],
    stage: Stage = None,
    seeds: Seeds = None,
    csv: Annotated[str | None, output_option(help="Write a row for each submission and stage.")] = None,
    json_: Json = None,
    junit: Junit = None,
    gradescope: Annotated[
        str | None, output_option(help="Write Gradescope's results.json. DIR is then one student's submission.")
    ] = None,
    jobs: Jobs = None,
    force: Force = False,
) -> int:
    """Grade a folder of submissions. This executes the students' code with your permissions: use a container or VM."""
    from swarmsim.lab.check import check as check_file
    from swarmsim.lab.grades import submissions, summary
    from swarmsim.lab.rubric import award_points, load_rubric

    files = submissions(folder, name, is_single=gradescope is not None)
    stages = select_stages(name, stage)
    seed_list = parse_seeds(seeds) if seeds else None
    for file in files.values():
        note_input(file)
    outputs = Outputs({"grades": csv, "lab json": json_, "junit": junit, "gradescope": gradescope}, force)
    echo("Grading executes the students' code with your permissions. It is not a sandbox.")
    for path in () if gradescope else sorted(Path(folder).glob("[!._]*.py.*")):
        if path.name not in files:
            echo(f"warning: {path} is not graded, because its name does not end in .py")
    grades = {}
    for student, file in files.items():
        grades[student] = list(check_file(name, file, stages, seed_list, jobs, explain=gradescope is not None))
        award_points(grades[student], load_rubric(name))
        for line in summary(student, grades[student]):
            echo(line)
    write_reports(outputs, name, grades)
    return 0 if all(result.state == "PASS" for results in grades.values() for result in results) else 1
