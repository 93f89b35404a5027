"""What the static site's web worker calls (static/worker.js). Every function returns JSON text."""

from __future__ import annotations

import json
import shlex
import time
from collections.abc import Callable
from contextlib import chdir
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from ..errors import SwarmsimError, said
from ..scenario.loader import Scenario, is_stack, load_stack_file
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
    from ..explore.failures import failures
    from ..explore.survive.findings import Surveyor
    from ..explore.survive.html import html
    from ..explore.survive.repair import repair
    from ..explore.survive.report import Report
    from ..explore.survive.text import lines
    from ..explore.survive.trial import Policy

    began = time.perf_counter()
    with TemporaryDirectory() as folder, chdir(folder):
        Path(STACK).write_text(text, encoding="utf-8", errors="replace")
        try:
            env, sizes = _variables(variables), {"managers": _size(managers), "workers": _size(workers)}
            if not is_stack(STACK):
                raise SwarmsimError("This is not a stack file. Paste a Compose file with a `services:` section.")
            load = partial(_load, sizes, env)
            surveyor = Surveyor([1], Policy(), failures, progress, jobs=1)
            survey = surveyor.survey(load, partial(_command, sizes, env))
            report = Report(survey, [1], Policy(), repair(survey, surveyor, load, thorough=False))
        except SwarmsimError as error:
            return json.dumps({"error": str(error)})
        return json.dumps({"lines": lines(report, time.perf_counter() - began), "html": html(report, {})})


def _load(sizes: dict[str, int | None], env: dict[str, str], override: str = "", labels: object = ()) -> Scenario:
    """An assumed cluster gets the labels that an override needs by itself."""
    over = [override] if override else []
    return load_stack_file(STACK, sizes["managers"], sizes["workers"], env=env, stand_in=True, over=over)


def _command(sizes: dict[str, int | None], env: dict[str, str], failure: str, seed: int) -> str:
    words = ["swarmsim", "run", STACK, "--stand-in"]
    words += [word for name, size in sizes.items() if size is not None for word in (f"--{name}", str(size))]
    words += [word for name, value in env.items() for word in ("--env", f"{name}={value}")]
    return shlex.join([*words, *(["--failure", failure] if failure else []), "--seed", str(seed)])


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
