"""Provides the functions that the static site's web worker calls by name (static/worker.js). All return JSON text."""

import json
import time
from collections.abc import Callable
from contextlib import chdir
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.files.file_kinds import is_stack
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.text import describe_value
from .classroom import Classroom

if TYPE_CHECKING:
    from swarmsim.advice.survive.report import Report

#: The directory into which the worker unpacks the lessons.
LESSONS = Path("/site/lessons")
#: The name of a pasted stack file in the report.
STACK = "stack.yml"

_classrooms: list[Classroom] = []  # holds the only classroom, once `start` has been called


def start(first: str) -> str:
    _classrooms[:] = [Classroom({file.stem: str(file) for file in sorted(LESSONS.iterdir())}, first)]
    return "null"


def handle(request: str) -> str:
    return _classrooms[0].handle_json(request)


def survive(text: str, variables: str, managers: str, workers: str, progress: Callable[[int, int], None]) -> str:
    """Run `swarmsim survive stack.yml --stand-in --seeds 1`.

    The result has either the key `error`, or `summary`, `lines`, `html` and `run` (the worst run's page, if any).
    """
    from swarmsim.advice.survive.examination import Examination, fold
    from swarmsim.advice.survive.findings import Surveyor
    from swarmsim.advice.survive.html import html, worst_runs
    from swarmsim.advice.survive.runs import run_until_settled
    from swarmsim.advice.survive.text import lines
    from swarmsim.advice.survive.trial import Policy
    from swarmsim.scenario.survival.failure_cases import default_cases

    started = time.perf_counter()
    with TemporaryDirectory() as folder, chdir(folder):
        Path(STACK).write_text(text, encoding="utf-8", errors="replace")
        try:
            env = _parse_variables(variables)
            sizes = {"managers": _parse_node_count(managers), "workers": _parse_node_count(workers)}
            if not is_stack(STACK):
                raise SwarmsimError("This is not a stack file. Paste a Compose file with a `services:` section.")
            spec = RunSpec(STACK).adding(**sizes, env=env, stand_in=True)
            surveyor = Surveyor([1], Policy(), default_cases, lambda done, total, phase: progress(done, total), jobs=1)
            examination = Examination(spec, spec, surveyor)
            report = examination.survey(spec.load())
            fold(report)
            examination.find_remedies(report, everything=True)
            run = None
            for trial in worst_runs(report)[:1]:
                result = run_until_settled(spec.adding(failure=trial.failure or None).load(), trial.seed)
                run = {"failure": trial.failure or "the first deployment", "html": result.html()}
        except SwarmsimError as error:
            return json.dumps({"error": str(error)})
        printed = lines(report, time.perf_counter() - started)
        return json.dumps({"summary": _summary(report), "run": run, "lines": printed, "html": html(report, {})})


def _summary(report: Report) -> dict[str, Any]:
    """Return the verdict, remarks and tables. The first row of each table is its header."""
    from swarmsim.advice.findings.folding import folded_line, sections
    from swarmsim.advice.survive.blocks import findings, verdict

    rows = [["result", "what happens", "where", "what to change"]]
    for finding in findings(report):
        fixes = "".join(" ".join([f"{fix.label}:", fix.wording, *fix.caveats]) for fix in finding.fixes[:1])
        where = "".join(excerpt.location for excerpt in finding.excerpts[:1])
        rows.append([report.state if finding.level == "error" else finding.level, finding.message, where, fixes])
    tables = [rows, report.service_table(), report.entry_table()]
    remarks = [
        report.title,
        *report.why_unknown,
        *report.why_not_up,
        *(f"Warning: {text}" for text in report.survey.scenario.warnings),
    ]
    if report.guess is not None:
        remarks.append(f"Assumed: {report.guess.likely}, as {report.guess.reason}.")
    for heading, folded in sections(report.other_nodes, findings(report, is_folded=True)).items():
        remarks.append(folded_line(heading, report.other_nodes, folded))
    if report.not_judged:
        remarks.append(f"Runs that could not be judged: {len(report.not_judged)}")
    shown = [table for table in tables if len(table) > 1]
    return {"verdict": verdict(report), "fails": bool(report.exit_code), "remarks": remarks, "tables": shown}


def _parse_node_count(text: str) -> int | None:
    if text and not (text.isdecimal() and len(text) < 3):
        raise SwarmsimError(f"{describe_value(text)} is not a valid number of nodes; write a whole number below 100")
    return int(text) if text else None


def _parse_variables(text: str) -> dict[str, str]:
    variables = {}
    for number, line in enumerate(map(str.strip, text.splitlines()), 1):
        name, equals, value = line.partition("=")
        if line and not line.startswith("#"):
            if not (name and equals):
                raise SwarmsimError(f"variables, line {number}: {describe_value(line)} is not NAME=value")
            variables[name.strip()] = value.strip()
    return variables
