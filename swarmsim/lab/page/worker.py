"""Provides the functions that the page calls by name. They run in a temporary folder, and return JSON text."""

import json
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from swarmsim.errors import SwarmsimError
from ..check import StageProgress, StageResult, check_in_steps, lab_named, student_job
from ..playground import open_playground

#: The seconds after which a check reports its progress.
PROGRESS_INTERVAL = 0.2

_checks: dict[str, Iterator[StageProgress | StageResult]] = {}  # by stage
_playground: list[Callable[[str], str]] = []  # holds the handler of the open playground


def prepare(lab: str) -> str:
    """Import the lab while the student is still reading."""
    lab_named(lab)
    return "null"


def _write(lab: str, code: str) -> str:
    file = f"{lab}.py"
    Path(file).write_text(code, encoding="utf-8", errors="replace")
    return file


def start_check(lab: str, code: str, first_seed: str, last_seed: str) -> str:
    """Prepare the check of every stage. Without seeds, use those of `swarmsim lab check`."""
    file, seeds = _write(lab, code), range(int(first_seed), int(last_seed) + 1) if first_seed else None
    for stage in lab_named(lab).all_stages:
        _checks[stage] = check_in_steps(student_job(lab, file, stage, seeds), previews=True)
    return "null"


def continue_check(stage: str, runs: int) -> str:
    """Do a few more of the stage's `runs`. Only the last answer has a `state`, and counts failed directed cases."""
    deadline = time.monotonic() + PROGRESS_INTERVAL
    while isinstance(step := next(_checks[stage]), StageProgress):
        if step.preview or step.done == runs or time.monotonic() > deadline:
            preview = {"report": _report(step.preview) | {"isPreview": True}} if step.preview else {}
            return json.dumps({"done": step.done, "passed": step.passed, **preview})
    return json.dumps({"state": step.state, "passed": step.passed, "runs": step.runs, "report": _report(step)})


def _report(result: StageResult) -> dict[str, Any]:
    fields = {name: getattr(result, name) for name in ("stage", "state", "reasons", "warnings", "line", "page", "log")}
    fields["partialPass"] = result.partial.capitalize() if result.state == "PASS" else ""
    return fields | {"seed": str(result.seed), "skippedBreakpoint": result.skipped_breakpoint}


def start_playground(lab: str, code: str) -> str:
    try:
        _playground[:] = [open_playground(lab, _write(lab, code)).handle_json]
    except SwarmsimError as error:
        line = getattr(error.__context__, "lineno", 0)  # of a syntax error
        return json.dumps({"failure": {"lines": [str(error)], "line": line}})
    return "{}"


def play(request: str, lab: str = "", code: str = "") -> str:
    """Answer the playground. `reset` reads the file again, so that request comes with the lab and the latest code."""
    if lab:
        _write(lab, code)
    return _playground[0](request)


FUNCTIONS: dict[str, Callable[..., str]] = {
    function.__name__: function for function in (prepare, start_check, continue_check, start_playground, play)
}
