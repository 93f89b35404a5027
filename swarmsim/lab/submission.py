"""A student's file, and what can go wrong in a run of it."""

from __future__ import annotations

import sys
import traceback
from collections.abc import Callable, Mapping
from pathlib import Path
from types import ModuleType
from typing import Any, NamedTuple

from ..api.values import Micros

#: A scenario, in the form that `explore.shrink.minimal` takes.
Words = dict[str, Any]

EXCEPTION = "Your code raised an exception"
ENDLESS = "Your code does not return"
INTERFACE = "Your code does not follow the handout's interface"
LOG_HEADING = "swarmsim lab check: every call of your code, with its time in seconds, and what it printed\n"


class Failure(NamedTuple):
    """`rule` is the same for all failures of one kind, and `seen` says what happened in this run."""

    rule: str
    seen: str
    at: Micros = 0


class Outcome(NamedTuple):
    """`actions`: what was done to the cluster, in words. Only a recorded run has a `page` and a `log`."""

    failure: Failure | None
    actions: list[str]
    page: str = ""
    log: str = ""


class Submission:
    """Compiled once, and executed anew for each instance, so that instances share no global or class variables."""

    def __init__(self, file: str) -> None:
        self.file = file
        self._code = compile(Path(file).read_bytes(), file, "exec", dont_inherit=True)

    def create(self, name: str, base: type, **attributes: Any) -> Any:
        """An instance of the file's class of that name, which has the attributes even in its `__init__`."""
        module = sys.modules["submission"] = ModuleType("submission")  # dataclasses look their module up
        module.__file__ = self.file
        exec(self._code, module.__dict__)
        found: Any = getattr(module, name, None)
        if not (isinstance(found, type) and issubclass(found, base)):
            raise TypeError(f"the file needs a `class {name}({base.__name__})`")
        instance: Any = object.__new__(found)
        vars(instance).update(attributes)
        instance.__init__()
        return instance

    def failure(self, error: BaseException, where: str, at: Micros) -> Failure:
        """An exception as a failure, with the innermost line of the student's that it passed."""
        own = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.filename == self.file]
        line = f", at {self.file}:{own[-1].lineno} in {own[-1].name}: {own[-1].line}" if own else ""
        if isinstance(error, TimeoutError):
            return Failure(ENDLESS, f"{where} was interrupted{line}", at)
        said = traceback.format_exception_only(error)[-1].strip()[:300]
        return Failure(EXCEPTION, f"{said} on {where}{line}", at)


class Lab(NamedTuple):
    """`scenario(stage, seed)` draws the faults of a run. `run(submission, stage, words, seed, record)` makes it."""

    stages: Mapping[str, int]  # with the number of runs that each gets by default
    scenario: Callable[[str, int], Words]
    run: Callable[[Submission, str, Words, int, bool], Outcome]
