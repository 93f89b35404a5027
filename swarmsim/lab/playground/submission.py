"""Runs a student's code in the playground: collects what each call prints, and interrupts an endless loop."""

import ast
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from io import StringIO
from types import FrameType
from typing import Any

from swarmsim.errors import SwarmsimError
from ..calls import HandlerCall
from ..sources import cause_of
from ..submission import Submission

#: A call is endless after this many lines and function calls. Unlike a clock, a count ends every replay at one place.
MAX_STEPS = 1_000_000
#: The number of characters that are kept of what one call prints.
MAX_PRINTED = 5_000


class _Interrupted(BaseException):
    """Ends a call. An `except Exception` in the student's loop does not catch it."""


class _Printed(StringIO):
    def write(self, text: str) -> int:
        if (room := MAX_PRINTED - self.tell()) >= 0:
            super().write(text if len(text) <= room else text[:room] + "…")
        return len(text)


class LiveSubmission(Submission):
    #: Receives the node and the text after each call that has printed something.
    on_print: Callable[[str, str], None]

    def __init__(self, file: str, on_call: Callable[[], None]) -> None:
        try:
            super().__init__(file)
        except SyntaxError as error:
            raise SwarmsimError(f"{type(error).__name__} at {file}:{error.lineno or 1}: {error.msg}") from None
        except (OSError, ValueError, RecursionError, MemoryError) as error:
            raise SwarmsimError(f"{file} cannot be read: {cause_of(error)}") from None
        self._on_call = on_call
        self._steps = 0
        nodes = ast.walk(ast.parse("\n".join(self._lines)))
        #: The attributes that the file uses. `save` and `reply` show which stages the student has begun.
        self.attributes = {node.attr for node in nodes if isinstance(node, ast.Attribute)}

    def create(self, name: str, base: type, **attributes: Any) -> Any:
        with self._watching(attributes.get("me", name)):
            return super().create(name, base, **attributes)

    def perform(self, call: HandlerCall, instance: object) -> None:
        with self._watching(call.node):
            super().perform(call, instance)

    @contextmanager
    def _watching(self, node: str) -> Iterator[None]:
        self._on_call()
        self._steps, printed, previous = 0, _Printed(), sys.gettrace()
        with redirect_stdout(printed), redirect_stderr(printed), self.skipping_breakpoints():
            sys.settrace(self._count_step)
            try:
                yield
            except _Interrupted as error:
                raise TimeoutError().with_traceback(error.__traceback__) from None
            finally:
                sys.settrace(previous)
                if text := printed.getvalue().rstrip():
                    self.on_print(node, text)

    def _count_step(self, frame: FrameType, event: str, argument: Any) -> Callable[..., Any] | None:
        self._steps += 1
        if frame.f_code.co_filename != self._code.co_filename:
            return None
        if self._steps > MAX_STEPS:
            raise _Interrupted
        return self._count_step
