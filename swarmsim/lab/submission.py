"""Loads a student's file, and defines the results of running it."""

import pdb
import sys
import traceback
from bdb import BdbQuit
from codecs import BOM_UTF16_BE, BOM_UTF16_LE
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cache
from importlib.util import decode_source
from types import ModuleType
from typing import Any, NamedTuple

from swarmsim.api.values import Micros
from .calls import HandlerCall, LineTrace, Stack, frames_in
from .rules import ENDLESS, EXCEPTION, STOPPED, Rule, RuleGroup, Severity
from .sources import read_source

#: A scenario, in the form that `explore.shrink.minimize` takes.
LabScenario = dict[str, Any]

LOG_HEADING = "swarmsim lab check: every call of your code, with its time in seconds, what it printed and changed\n"


class LabFailure(NamedTuple):
    """A broken rule. `details` describes how it was broken."""

    rule: Rule
    details: str
    at: Micros = 0
    call: HandlerCall | None = None  # the call that made the mistake, if a single one did
    notes: tuple[str, ...] = ()  # the call and its stack, as text
    line: int = 0  # the line of the student's file to look at, or 0
    may_follow_from: Rule | None = None  # the rule that asks for work which the run had left undone before

    def lines(self) -> list[str]:
        return [str(self.rule), f"at {self.at / 1e6:.3f} s: {self.details}", *self.notes]

    @property
    def faulty_line(self) -> int:
        """`line`, or 0 if code is missing, so that `line` is only the start of the handler."""
        trace = self.call.trace if self.call else None
        return 0 if trace and self.line == trace.first_line else self.line

    def lines_as_cause(self) -> list[str]:
        return [f"a possible cause, {self.lines()[1]}", *self.notes[1:]]

    def explanation(self, broken: Sequence[LabFailure]) -> list[str]:
        """Return the notes, and the possible causes among the other failures of the same run."""
        causes = [other for other in broken if self.rule not in (other.rule, other.may_follow_from)]
        return [*self.notes, *(line for cause in causes for line in cause.lines_as_cause())]

    def viewer_causes(self, explanation: list[str]) -> list[tuple[Micros, str]]:
        """Return the rows under "Why?" in the animation: each line, joined with the indented lines below it."""
        at = self.call.at if self.call else self.at
        text = "\n".join(explanation).replace(":\n  ", ": ").replace("\n  ", " · ")
        return [(at, row) for row in text.splitlines()]


class LabOutcome(NamedTuple):
    """The result of a run. `actions` describes the steps and faults. Only a recorded run has a `page` and a `log`."""

    #: The failure that ended the run, or None if the run has reached its end.
    ending: LabFailure | None
    actions: list[str]
    page: str = ""
    log: str = ""
    #: Each rule that was broken, in order and with the warnings, unless it was the consequence of an earlier one.
    broken: Sequence[LabFailure] = ()

    @property
    def failure(self) -> LabFailure | None:
        """The first of the most severe failures, or None if the run passes."""
        failures = [failure for failure in self.broken if failure.rule.severity > Severity.WARNING]
        return max(failures, key=lambda failure: failure.rule.priority, default=None)


#: A file as reports name it -> the copy that is run in its place. Grading uses it to keep a file from its neighbours.
copies: dict[str, str] = {}


def code_name(file: str) -> str:
    """Return the name under which a file is compiled. An editor's breakpoints do not match it."""
    return f"<{file}>"


@cache
def _original_interface(base: type) -> list[tuple[Any, dict[str, Any]]]:
    """Return a lab's interface module and its classes, each with the attributes that it has at the first call."""
    module = sys.modules[base.__module__]
    classes = [cls for cls in vars(module).values() if isinstance(cls, type) and cls.__module__ == module.__name__]
    return [(owner, dict(vars(owner))) for owner in (module, *classes)]


def _reset_interface(base: type) -> None:
    """Undo what earlier instances have stored in the lab's interface, where it would survive a crash."""
    for owner, original in _original_interface(base):
        if vars(owner) != original:
            for name in vars(owner).keys() - original.keys():
                delattr(owner, name)
            for name, value in original.items():
                if name not in vars(owner) or vars(owner)[name] is not value:
                    setattr(owner, name, value)


class Submission:
    """A student's file. It is executed again for each instance, so instances share no global or class variables."""

    def __init__(self, file: str, debugs: bool = False) -> None:
        """Without `debugs`, no breakpoint stops the code: neither one in the file nor one that an editor has set."""
        self.file, self.debugs = file, debugs
        #: Selects the calls whose lines are traced. With `debugs`, the debugger stops before them instead.
        self.is_selected: Callable[[HandlerCall], bool] | None = None
        self.skipped_breakpoint = False
        self._path = copies.get(file, file)
        source = read_source(self._path)
        if source.startswith((BOM_UTF16_LE, BOM_UTF16_BE)):
            raise ValueError("it is UTF-16; save it as UTF-8")
        self._code = compile(source, file if debugs else code_name(file), "exec", dont_inherit=True)
        self._lines = decode_source(source).split("\n")

    @contextmanager
    def skipping_breakpoints(self) -> Iterator[None]:
        def skip(*arguments: Any, **options: Any) -> None:
            self.skipped_breakpoint = True
            if hasattr(sys.stdout, "on_breakpoint"):  # a `CallLog` is recording the call
                sys.stdout.on_breakpoint(sys._getframe(1))

        hooks = sys.breakpointhook, pdb.set_trace
        sys.breakpointhook = pdb.set_trace = skip
        try:
            yield
        finally:
            sys.breakpointhook, pdb.set_trace = hooks

    def create(self, name: str, base: type, **attributes: Any) -> Any:
        """Instantiate the file's class `name`, setting `attributes` before its `__init__` runs."""
        _reset_interface(base)
        module = sys.modules["submission"] = ModuleType("submission")  # dataclasses look their module up
        module.__file__ = self._path
        exec(self._code, module.__dict__)
        cls: Any = getattr(module, name, None)
        if not (isinstance(cls, type) and issubclass(cls, base)):
            raise TypeError(f"the file needs a `class {name}({base.__name__})`")
        cls._submission_module = module  # type: ignore[attr-defined]
        instance: Any = object.__new__(cls)
        vars(instance).update(attributes)
        instance.__init__()
        return instance

    def perform(self, call: HandlerCall, instance: Any) -> None:
        sys.modules["submission"] = instance._submission_module  # pickle looks its classes up
        your_handler = getattr(instance, call.handler)
        if self.is_selected is None or not self.is_selected(call):
            your_handler(*call.arguments)
        elif self.debugs:
            print(f"The next call makes the mistake. Step into it (`s` in pdb): {call}")
            breakpoint()
            your_handler(*call.arguments)
        else:
            call.trace = LineTrace(self._code.co_filename, instance)
            with call.trace.recording():
                your_handler(*call.arguments)

    def violation(self, rule: Rule, details: str, at: Micros, call: HandlerCall | None, *effects: object) -> LabFailure:
        """Return a failure that names the line at which the call had the first of these effects that it did have."""
        if call is None:
            return LabFailure(rule, details, at)
        notes = [f"in the call {call}" + ("" if call.at == at else f", at {call.at / 1e6:.3f} s")]
        line = 0
        if (trace := call.trace) and trace.last_lines:
            stack = next((trace.stacks[effect] for effect in effects if effect in trace.stacks), [])
            ends = ", ".join(f"{function} at line {last}" for function, last in trace.last_lines.items())
            notes += self._format_stack(stack) or [f"  which returned from {ends}"]
            line = stack[-1][0] if stack else trace.first_line  # missing code has no line of its own
        return LabFailure(rule, details, at, call, tuple(notes), line)

    def failure(
        self,
        error: BaseException,
        where: str,
        at: Micros,
        call: HandlerCall | None = None,
        earlier: LabFailure | None = None,
    ) -> LabFailure:
        """Convert an exception to a failure, or add it to the rule that the same call has broken `earlier`."""
        if self.debugs and isinstance(error, BdbQuit | KeyboardInterrupt):
            return LabFailure(STOPPED, "the run was not finished", at)
        stack = frames_in(self._code.co_filename, traceback.walk_tb(error.__traceback__))
        frames = self._format_stack(stack)
        place = f", at {frames[-1].strip()}" if frames else ""
        if isinstance(error, TimeoutError):
            rule, details = ENDLESS, f"{where} was interrupted{place}"
        else:
            message = traceback.format_exception_only(error)[-1].strip()[:300]
            rule, details = EXCEPTION, f"{message} on {where}{place}"
            if earlier:
                return earlier._replace(notes=(*earlier.notes, f"then your code raised {message}", *frames))
            if call and call.trace and (attributes := call.trace.format_attributes()):
                frames.append(f"with {attributes}")
        failure = self.violation(rule, details, at, call)
        return failure._replace(notes=(*failure.notes[:1], *frames), line=stack[-1][0] if stack else 0)

    def _format_stack(self, stack: Stack) -> list[str]:
        # A recursion repeats its frames. Each is shown once, at its last position.
        frames = reversed(dict.fromkeys(reversed(stack)))
        return [f"  {self.file}:{line} in {function}: {self._lines[line - 1].strip()}" for line, function in frames]


class Lab(NamedTuple):
    """The stages of a lab, and the functions that run them."""

    #: Each stage with its default number of runs.
    stages: Mapping[str, int]
    #: `scenario(stage, seed)` generates a scenario.
    scenario: Callable[[str, int], LabScenario]
    #: `run(submission, stage, scenario, seed, record, until)` runs it, and stops early at the rules in `until`.
    run: Callable[[Submission, str, LabScenario, int, bool, Container[str]], LabOutcome]
    #: The rows of the rubric.
    groups: Sequence[RuleGroup]
    #: Further stages, which are checked only on request.
    optional_stages: Mapping[str, int] = {}

    @property
    def all_stages(self) -> dict[str, int]:
        return {**self.stages, **self.optional_stages}

    def missing_schedules(self, stage: str, seeds: Sequence[int]) -> list[int]:
        """Return a seed for each directed case that these seeds do not play."""
        if list(seeds) == list(self.default_seeds(stage)):
            return []
        missing = {self.scenario(stage, seed).get("schedule"): seed for seed in reversed(self.default_seeds(stage))}
        played = {self.scenario(stage, seed).get("schedule") for seed in seeds[: self.all_stages[stage]]}
        return sorted(seed for name, seed in missing.items() if name and name not in played and seed not in seeds)

    def default_seeds(self, stage: str) -> range:
        return range(1, self.all_stages[stage] + 1)
