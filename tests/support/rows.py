"""Reads the rows of a printed timeline."""

from swarmsim.analysis.data.lost_data import find_missing_data
from swarmsim.analysis.report.timeline.table import timeline_lines
from swarmsim.runner.result import Result


def rows(result: Result, everything: bool = True) -> list[str]:
    """Return each row as `who: what happened`, and each line below one with an indent. Wrapped lines are joined."""
    lines = timeline_lines(result, find_missing_data(result), None if everything else 1000)
    start = next(line.text.index("what happened") for line in lines if line.text.endswith("what happened"))
    texts: list[str] = []
    for line in lines:
        if not line.text_start:
            continue
        who, text = line.text[line.text_start : start].strip(), line.text[start:]
        if text.startswith("    "):
            texts[-1] += " " + text.strip()
        else:
            texts.append(f"{who}: {text}" if who else text)
    return texts
