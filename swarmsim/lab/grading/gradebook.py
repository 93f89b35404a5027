"""Formats the gradebook: a CSV file with a row for each `student`.

The other columns are her points in each stage, their `total`, the `deductions` that explain it, and `notes`.
"""

from collections.abc import Sequence
from pathlib import Path

from ..grades import format_csv, format_deductions, total_points
from .grader import Grade

_DOCUMENT_SUFFIXES = (".pdf", ".doc", ".docx", ".rtf")


def as_gradebook(grades: Sequence[Grade], skipped: Sequence[Path]) -> str:
    """A skipped document may be all that a student has handed in, so it gets a row without points."""
    stages = [result.stage for result in grades[0].results]
    rows = [["student", *stages, "total", "deductions", "notes"]]
    for entry, results, notes in grades:
        earned = [f"{value:g}" for value in (*(result.points for result in results), total_points(results))]
        errors = dict.fromkeys(result.reasons[0] for result in results if result.state == "ERROR")
        rows.append([entry.student, *earned, " | ".join(format_deductions(results)), " | ".join([*errors, *notes])])
    students = {grade.entry.student for grade in grades}
    for path in skipped:
        if path.suffix.lower() in _DOCUMENT_SUFFIXES and path.stem not in students:
            rows.append([path.stem, *["0"] * len(stages), "0", "", f"{path} is not graded: it is not a Python file"])
    return format_csv(rows)
