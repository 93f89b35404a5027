"""Finds the submissions in a folder, and formats their grades as text, as CSV and for Gradescope.

The CSV file has a row for each `submission` and `stage`. Its other columns are the `state`, the number of runs that
`passed`, the number of `runs`, the first `failure`, the command that explains it (`again`), the submission's `score` in
stages, and the stage's `points`. A missing file earns 0 points.
"""

from __future__ import annotations

import csv
import io
import json
from collections.abc import Mapping, Sequence
from pathlib import Path

from swarmsim.errors import SwarmsimError
from swarmsim.text import printable, spreadsheet_text
from .check import StageResult


def submissions(folder: str, lab: str, is_single: bool = False) -> dict[str, str]:
    """Return name -> file for each `NAME.py` and for the lab's file in each subfolder, even if it is missing.

    With `is_single`, the folder itself is the only submission.
    """
    if not Path(folder).is_dir():
        raise SwarmsimError(f"{folder}: is not a folder")
    if is_single:
        return {folder: _solution_in(Path(folder), lab)}
    files_by_name = {}
    for path in sorted(Path(folder).iterdir()):
        if path.name.startswith((".", "__")):
            continue
        if path.is_dir():
            files_by_name[path.name] = _solution_in(path, lab)
        elif path.suffix.lower() == ".py":
            files_by_name[path.name] = str(path)
    if not files_by_name:
        raise SwarmsimError(f"{folder}: has no submissions; each is a file NAME.py or NAME/{lab}.py")
    return files_by_name


def _solution_in(folder: Path, lab: str) -> str:
    """Return the outermost file with the lab's name. Other capitals are accepted if there is no exact match."""
    files = list(folder.rglob(f"{lab}.py")) or [file for file in folder.rglob("*") if file.name.lower() == f"{lab}.py"]
    return str(min(files, key=lambda file: (len(file.parts), file), default=folder / f"{lab}.py"))


def score(results: Sequence[StageResult]) -> int:
    return sum(result.state == "PASS" for result in results)


def points(result: StageResult) -> float:
    return result.points


def format_points(results: Sequence[StageResult]) -> str:
    return f"{sum(map(points, results)):g} of {sum(result.max_points for result in results):g} points"


def format_deductions(results: Sequence[StageResult]) -> list[str]:
    return [f"{result.stage}: {line}" for result in results for line in result.deductions]


def _format_stage(result: StageResult) -> str:
    return f"{result.stage} ERROR" if result.state == "ERROR" else f"{result.stage} {result.passed}/{result.runs}"


def summary(name: str, results: Sequence[StageResult]) -> list[str]:
    """Format a submission's score, its first failure, and any further errors."""
    stages = ", ".join(map(_format_stage, results))
    failed = [result for result in results if result.state != "PASS"]
    shown = failed[:1] + [result for result in failed if result.state == "ERROR"]
    reasons = dict.fromkeys(f"    {line}" for result in shown for line in result.reasons)
    return [f"{name}: {score(results)} of {len(results)} stages ({stages}), {format_points(results)}", *reasons]


def as_csv(grades: Mapping[str, Sequence[StageResult]]) -> str:
    """Format the grades with one row for each submission and stage."""
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(["submission", "stage", "state", "passed", "runs", "failure", "again", "score", "points"])
    for name, results in grades.items():
        for result in results:
            command = result.command if result.reasons else ""
            failure = "; ".join(result.reasons)
            row = [name, result.stage, result.state, result.passed, result.runs, failure, command, score(results)]
            writer.writerow(spreadsheet_text(printable(str(cell))) for cell in (*row, points(result)))
    return text.getvalue()


def as_gradescope(results: Sequence[StageResult]) -> str:
    """Format one submission's results as the `results.json` of a Gradescope autograder, with a test for each stage."""
    tests = []
    for result in results:
        lines = [f"{result.passed} of {result.runs} runs pass", *result.reasons, *result.again_lines()]
        status = "passed" if result.state == "PASS" else "failed"
        test = {"name": result.stage, "score": points(result), "max_score": result.max_points, "status": status}
        tests.append(test | {"output": "\n".join(map(printable, lines)), "output_format": "text"})
    total = round(sum(map(points, results)), 1)
    report = {"score": total, "output": f"swarmsim: {format_points(results)}", "output_format": "text", "tests": tests}
    return json.dumps(report, indent=1) + "\n"
