"""Describes one call of a student's handler, and finds the lines of her file at which it had each effect."""

import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from copy import copy
from types import FrameType
from typing import Any

from swarmsim.api.values import Micros

#: The line number and function of each frame in the student's file, outermost first.
Stack = list[tuple[int, str]]
#: A report can name the line that changed one of these attributes.
_ATTRIBUTES = (
    "role",
    "current_term",
    "voted_for",
    "log",
    "commit_index",
    "snapshot_index",
    "snapshot_term",
    "next_index",
    "match_index",
)


class HandlerCall:
    """A call of a handler. Tracing is slow, so only the call that a report describes has a `trace`."""

    __slots__ = ("arguments", "at", "handler", "node", "trace")

    def __init__(self, node: str, at: Micros, handler: str, arguments: tuple[Any, ...]) -> None:
        self.node, self.at, self.handler, self.arguments = node, at, handler, arguments
        self.trace: LineTrace | None = None

    def __str__(self) -> str:
        arguments = ", ".join(map(_abbreviate, self.arguments))
        return f"{self.node}.{self.handler}({arguments})"

    def is_repeat_of(self, other: HandlerCall) -> bool:
        return (self.at, self.node, self.handler) == (other.at, other.node, other.handler)

    def mark(self, effect: object) -> None:
        """Note that the current line has this effect, such as sending a message."""
        if self.trace:
            self.trace.stacks[effect] = self.trace.current


def _abbreviate(value: Any) -> str:
    """Format a value like `repr`, but show only the length of a list."""
    if isinstance(value, list) and value:
        return f"<list of {len(value)}>"
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key!r}: {_abbreviate(item)}" for key, item in value.items()) + "}"
    if hasattr(value, "_asdict"):
        fields = ", ".join(f"{key}={_abbreviate(item)}" for key, item in value._asdict().items())
        return f"{type(value).__name__}({fields})"
    return repr(value)[:100]


class LineTrace:
    """The lines that one call executed, and the stack at each effect. An attribute's name stands for changing it."""

    def __init__(self, file: str, instance: object) -> None:
        self.file, self.instance = file, instance
        self.stacks: dict[object, Stack] = {}
        self.current: Stack = []
        self.last_lines: dict[str, int] = {}  # the last line of each function that ran, in the order of their calls
        self.first_line = 0  # of the handler's definition
        self._values = self._copy_attributes()

    def _copy_attributes(self) -> dict[str, Any]:
        values = dict.fromkeys(_ATTRIBUTES)
        for name in values:
            with suppress(Exception):  # it may be missing, or a property that fails in the middle of a call
                values[name] = copy(getattr(self.instance, name))
        return values

    def format_attributes(self) -> str:
        return ", ".join(f"{name}={_abbreviate(value)}" for name, value in self._values.items() if value is not None)

    @contextmanager
    def recording(self) -> Iterator[None]:
        previous = sys.gettrace()
        sys.settrace(self._on_event)
        try:
            yield
        finally:
            sys.settrace(previous)

    def _on_event(self, frame: FrameType, event: str, argument: Any) -> Callable[..., Any] | None:
        if frame.f_code.co_filename != self.file or frame.f_code.co_name.startswith("<"):
            return None
        values = self._copy_attributes()
        self.stacks |= {name: self.current for name in values if values[name] != self._values[name]}
        self._values = values
        self.first_line = self.first_line or frame.f_code.co_firstlineno
        self.last_lines[frame.f_code.co_name] = frame.f_lineno
        frames = traceback.walk_stack(frame.f_back if event == "return" else frame)
        self.current = frames_in(self.file, frames)[::-1]
        return self._on_event


def frames_in(file: str, frames: Iterator[tuple[FrameType, int]]) -> Stack:
    return [(line, frame.f_code.co_name) for frame, line in frames if line and frame.f_code.co_filename == file]
