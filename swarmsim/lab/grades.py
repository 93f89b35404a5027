"""A folder of submissions, and their grades as text and CSV."""

from __future__ import annotations

import csv
import io
from collections.abc import Mapping, Sequence
from pathlib import Path

from ..errors import SwarmsimError, printable, spreadsheet_text
from .check import StageResult


def submissions(folder: str, lab: str) -> dict[str, str]:
    """Files by name: each `NAME.py`, and the lab's file in each subfolder. A missing file is graded as an error."""
    if not Path(folder).is_dir():
        raise SwarmsimError(f"{folder}: is not a folder")
    found = {}
    for path in sorted(Path(folder).iterdir()):
        if path.name.startswith((".", "__")):
            continue
        if path.is_dir():
            files = sorted(path.rglob(f"{lab}.py"), key=lambda file: (len(file.parts), file))
            found[path.name] = str(files[0] if files else path / f"{lab}.py")
        elif path.suffix.lower() == ".py":
            found[path.name] = str(path)
    if not found:
        raise SwarmsimError(f"{folder}: has no submissions; each is a file NAME.py or NAME/{lab}.py")
    return found


def score(results: Sequence[StageResult]) -> int:
    return sum(one.state == "PASS" for one in results)


def summary(name: str, results: Sequence[StageResult]) -> list[str]:
    """A submission's score, its first failure, and each further error."""
    runs = ", ".join(
        f"{one.stage} {'ERROR' if one.state == 'ERROR' else f'{one.passed}/{one.runs}'}" for one in results
    )
    failed = [one for one in results if one.state != "PASS"]
    shown = failed[:1] + [one for one in failed if one.state == "ERROR"]
    reasons = dict.fromkeys(f"    {line}" for one in shown for line in one.lines)
    return [f"{name}: {score(results)} of {len(results)} stages ({runs})", *reasons]


def as_csv(grades: Mapping[str, Sequence[StageResult]]) -> str:
    """One row for each submission and stage."""
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(["submission", "stage", "state", "passed", "runs", "failure", "again", "score"])
    for name, results in grades.items():
        for one in results:
            again = one.command if one.lines else ""
            row = [name, one.stage, one.state, one.passed, one.runs, "; ".join(one.lines), again, score(results)]
            writer.writerow(spreadsheet_text(printable(str(cell))) for cell in row)
    return text.getvalue()
