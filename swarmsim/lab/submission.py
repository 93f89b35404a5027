"""Loads a student's file, and defines the results of running it."""

from __future__ import annotations

import sys
import traceback
from collections.abc import Callable, Mapping
from pathlib import Path
from types import ModuleType
from typing import Any, NamedTuple

from swarmsim.api.values import Micros

#: A scenario, in the form that `explore.shrink.minimize` takes.
LabScenario = dict[str, Any]

EXCEPTION = "Your code raised an exception"
ENDLESS = "Your code does not return"
INTERFACE = "Your code does not follow the handout's interface"
LOG_HEADING = "swarmsim lab check: every call of your code, with its time in seconds, and what it printed\n"


class LabFailure(NamedTuple):
    """A failed run. `rule` is the same for all failures of one kind, and `details` describes this one."""

    rule: str
    details: str
    at: Micros = 0


class LabOutcome(NamedTuple):
    """The result of a run. `actions` describes the steps and faults. Only a recorded run has a `page` and a `log`."""

    failure: LabFailure | None
    actions: list[str]
    page: str = ""
    log: str = ""


class Submission:
    """A student's file. It is executed again for each instance, so instances share no global or class variables."""

    def __init__(self, file: str) -> None:
        self.file = file
        self._code = compile(Path(file).read_bytes(), file, "exec", dont_inherit=True)

    def create(self, name: str, base: type, **attributes: Any) -> Any:
        """Instantiate the file's class `name`, setting `attributes` before its `__init__` runs."""
        module = sys.modules["submission"] = ModuleType("submission")  # dataclasses look their module up
        module.__file__ = self.file
        exec(self._code, module.__dict__)
        cls: Any = getattr(module, name, None)
        if not (isinstance(cls, type) and issubclass(cls, base)):
            raise TypeError(f"the file needs a `class {name}({base.__name__})`")
        instance: Any = object.__new__(cls)
        vars(instance).update(attributes)
        instance.__init__()
        return instance

    def failure(self, error: BaseException, where: str, at: Micros) -> LabFailure:
        """Convert an exception to a failure that names the innermost line of the student's file in the traceback."""
        frames = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.filename == self.file]
        line = f", at {self.file}:{frames[-1].lineno} in {frames[-1].name}: {frames[-1].line}" if frames else ""
        if isinstance(error, TimeoutError):
            return LabFailure(ENDLESS, f"{where} was interrupted{line}", at)
        message = traceback.format_exception_only(error)[-1].strip()[:300]
        return LabFailure(EXCEPTION, f"{message} on {where}{line}", at)


class Lab(NamedTuple):
    """A lab. `scenario(stage, seed)` generates a scenario, and `run(submission, stage, data, seed, record)` runs it."""

    stages: Mapping[str, int]  # stage -> its default number of runs
    scenario: Callable[[str, int], LabScenario]
    run: Callable[[Submission, str, LabScenario, int, bool], LabOutcome]
