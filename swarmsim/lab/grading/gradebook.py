"""Formats the gradebook: a CSV file with the `student`, her points in each stage, their `total`, and `notes`."""

from __future__ import annotations

import csv
import io
from collections.abc import Sequence

from swarmsim.text import printable, spreadsheet_text
from ..grades import format_deductions, total_points
from .grader import Grade


def as_gradebook(grades: Sequence[Grade]) -> str:
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(["student", *(result.stage for result in grades[0].results), "total", "notes"])
    for entry, results, notes in grades:
        earned = [*(result.points for result in results), total_points(results)]
        errors = dict.fromkeys(result.reasons[0] for result in results if result.state == "ERROR")
        row = [
            entry.student,
            *(f"{value:g}" for value in earned),
            " | ".join([*errors, *notes, *format_deductions(results)]),
        ]
        writer.writerow(spreadsheet_text(printable(cell)) for cell in row)
    return text.getvalue()
