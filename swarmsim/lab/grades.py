"""Formats grades as text, as CSV and for Gradescope.

The CSV file has a row for each `submission` and `stage`. Its other columns are the `state`, the number of runs that
`passed`, the number of `runs`, the first `failure`, the command that explains it (`again`), the submission's `score` in
stages, the stage's `points`, and the submission's `notes`, such as what looks like a cheat. A missing file earns 0
points.
"""

import csv
import io
import json
from collections.abc import Mapping, Sequence

from swarmsim.text import printable, spreadsheet_text
from .check import StageResult


def score(results: Sequence[StageResult]) -> int:
    return sum(result.state == "PASS" for result in results)


def total_points(results: Sequence[StageResult]) -> float:
    return round(sum(result.points for result in results), 6)


def format_points(results: Sequence[StageResult]) -> str:
    return f"{total_points(results):g} of {sum(result.max_points for result in results):g} points"


def format_deductions(results: Sequence[StageResult]) -> list[str]:
    return [f"{result.stage}: {line}" for result in results for line in result.deductions]


def _format_stage(result: StageResult) -> str:
    return f"{result.stage} ERROR" if result.state == "ERROR" else f"{result.stage} {result.passed}/{result.runs}"


def _severity(result: StageResult) -> int:
    return max((broken.group.severity for broken in result.broken), default=0)


def summary(name: str, results: Sequence[StageResult], notes: Sequence[str]) -> list[str]:
    """Format a submission's score, its worst failure, any further errors, its deductions, and the notes about it."""
    stages = ", ".join(map(_format_stage, results))
    failed = [result for result in results if result.state != "PASS"]
    shown = sorted(failed, key=_severity, reverse=True)[:1] + [result for result in failed if result.state == "ERROR"]
    reasons = dict.fromkeys(f"    {line}" for result in shown for line in result.reasons)
    headline = f"{name}: {score(results)} of {len(results)} stages ({stages}), {format_points(results)}"
    warnings = dict.fromkeys(
        f"warning: {broken.rule}" for result in results for broken in result.broken if broken.is_warning
    )
    return [headline, *reasons, *(f"    {line}" for line in (*format_deductions(results), *warnings, *notes))]


def as_csv(grades: Mapping[str, Sequence[StageResult]], notes: Mapping[str, Sequence[str]]) -> str:
    """Format the grades with one row for each submission and stage."""
    header = ["submission", "stage", "state", "passed", "runs", "failure", "again", "score", "points", "notes"]
    rows = []
    for name, results in grades.items():
        remarks = " | ".join(notes.get(name, ()))
        for result in results:
            command = result.command if result.reasons else ""
            failure = "; ".join(result.reasons)
            row = [name, result.stage, result.state, result.passed, result.runs, failure, command, score(results)]
            rows.append([*row, result.points, remarks])
    return format_csv([header, *rows])


def format_csv(rows: Sequence[Sequence[object]]) -> str:
    """Format the rows so that a student's text is safe in a spreadsheet."""
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerows([spreadsheet_text(printable(str(cell))) for cell in row] for row in rows)
    return text.getvalue()


def as_gradescope(results: Sequence[StageResult], notes: Sequence[str]) -> str:
    """Format one submission's results as the `results.json` of a Gradescope autograder, with a test for each stage."""
    tests = []
    for result in results:
        lines = [f"{result.passed} of {result.runs} runs pass", *result.reasons, *result.again_lines()]
        lines += [*result.deductions, *result.warnings]
        status = "passed" if result.state == "PASS" else "failed"
        test = {"name": result.stage, "score": result.points, "max_score": result.max_points, "status": status}
        tests.append(test | {"output": "\n".join(map(printable, lines)), "output_format": "text"})
    output = "\n".join([f"swarmsim: {format_points(results)}", *map(printable, notes)])
    report = {"score": total_points(results), "output": output, "output_format": "text", "tests": tests}
    return json.dumps(report, indent=1) + "\n"
