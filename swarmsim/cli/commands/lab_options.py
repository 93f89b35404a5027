"""Defines the options and reports that `lab check` and `lab grade` have in common."""

from typing import TYPE_CHECKING, Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.text import describe_value
from .lab_files import LabChoice
from .output import Outputs
from .seeds import seeds_option

if TYPE_CHECKING:
    from swarmsim.lab.check import StageResult

LabName = Annotated[LabChoice, typer.Argument(metavar="LAB", help=" or ".join(LabChoice) + ".")]
SolutionFile = Annotated[str | None, typer.Argument(metavar="[FILE]", help="Default: the lab's file in this folder.")]
Stage = Annotated[
    str | None,
    typer.Option(metavar="NAME", help="Only this stage, by its name or number. `all` adds the optional ones."),
]
Seeds = Annotated[str | None, seeds_option("The seeds of each stage's runs; default: all that a grade uses.")]
RubricFile = Annotated[
    str | None, typer.Option("--rubric", metavar="FILE", help="A YAML file that changes weights of the rubric.")
]


def write_reports(
    outputs: Outputs, name: str, grades: dict[str, list[StageResult]], notes: dict[str, list[str]] | None = None
) -> None:
    from swarmsim.lab.grades import as_csv, as_gradescope
    from swarmsim.lab.json_report import as_json
    from swarmsim.runner.batch.junit import junit

    notes = notes or {}
    records = [record for results in grades.values() for record in results]
    if "lab json" in outputs:
        outputs.write_json("lab json", as_json(name, grades, notes))
    if "grades" in outputs:
        outputs.write("grades", [as_csv(grades, notes)])
    if "gradescope" in outputs:
        outputs.write("gradescope", [as_gradescope(records, [note for lines in notes.values() for note in lines])])
    if "junit" in outputs:
        notes_by_file = {results[0].file: notes.get(submission, []) for submission, results in grades.items()}
        outputs.write("junit", [junit(records, notes_by_file)])


def select_stages(name: str, requested: str | None) -> list[str]:
    from swarmsim.lab.check import lab_named

    if requested is None:
        return list(lab_named(name).stages)
    stages = list(lab_named(name).all_stages)
    chosen = [stage for number, stage in enumerate(stages, 1) if requested in ("all", stage, str(number))]
    if not chosen:
        raise SwarmsimError(f"--stage: {describe_value(requested)} is not a stage; the stages are {', '.join(stages)}")
    return chosen
