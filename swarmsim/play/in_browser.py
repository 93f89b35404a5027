"""What the static site's web worker calls (static/worker.js). Every function returns JSON text."""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from contextlib import chdir
from pathlib import Path
from tempfile import TemporaryDirectory

from ..errors import SwarmsimError, said
from ..scenario.loader import is_stack
from ..scenario.run_spec import RunSpec
from .classroom import Classroom

#: Where the worker unpacks the lessons.
LESSONS = Path("/site/lessons")
#: The name of a pasted stack file in the report.
STACK = "stack.yml"

_rooms: list[Classroom] = []


def start(first: str) -> str:
    _rooms[:] = [Classroom({file.stem: str(file) for file in sorted(LESSONS.iterdir())}, first)]
    return "null"


def handle(request: str) -> str:
    return _rooms[0].handle_json(request)


def survive(text: str, variables: str, managers: str, workers: str, progress: Callable[[int, int], None]) -> str:
    """`swarmsim survive stack.yml --stand-in --seeds 1` as `lines` and `html`, or an `error`."""
    from ..scenario.failure_cases import failures
    from ..survive.findings import Surveyor
    from ..survive.html import html
    from ..survive.repair import repair
    from ..survive.report import Report
    from ..survive.text import lines
    from ..survive.trial import Policy

    began = time.perf_counter()
    with TemporaryDirectory() as folder, chdir(folder):
        Path(STACK).write_text(text, encoding="utf-8", errors="replace")
        try:
            env, sizes = _variables(variables), {"managers": _size(managers), "workers": _size(workers)}
            if not is_stack(STACK):
                raise SwarmsimError("This is not a stack file. Paste a Compose file with a `services:` section.")
            spec = RunSpec(STACK).adding(**sizes, env=env, stand_in=True)
            surveyor = Surveyor([1], Policy(), failures, progress, jobs=1)
            survey = surveyor.survey(spec.load, lambda name: spec.adding(failure=name or None))
            # An assumed cluster gets the labels that an override needs by itself.
            repaired = repair(survey, surveyor, lambda path, labels: spec.adding(over=path).load(), thorough=False)
            report = Report(survey, [1], Policy(), repaired)
        except SwarmsimError as error:
            return json.dumps({"error": str(error)})
        return json.dumps({"lines": lines(report, time.perf_counter() - began), "html": html(report, {})})


def _size(text: str) -> int | None:
    if text and not (text.isdecimal() and len(text) < 3):
        raise SwarmsimError(f"{said(text)} is not a valid number of nodes; write a whole number below 100")
    return int(text) if text else None


def _variables(text: str) -> dict[str, str]:
    found = {}
    for number, line in enumerate(map(str.strip, text.splitlines()), 1):
        name, equals, value = line.partition("=")
        if line and not line.startswith("#"):
            if not (name and equals):
                raise SwarmsimError(f"variables, line {number}: {said(line)} is not NAME=value")
            found[name.strip()] = value.strip()
    return found
