"""Records each call of a student's code in a recorded run: its output, and the attributes that it changed.

The result is a text log, and the data for the viewer's calls.js. In the text, the lines of a call are indented below
it, and results.js in the labs' page recognizes her output by its prefix.
"""

import logging
from collections.abc import Callable, Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from io import StringIO
from types import FrameType
from typing import Any, NamedTuple

from swarmsim.analysis.web.data import StringTable
from swarmsim.api.values import Micros
from .calls import HandlerCall
from .submission import LabFailure
from .variables import MAX_TEXT, Pieces, VariableFormatter, join, shorten

#: The characters that are kept of one call's prints in the text, and of its prints or arguments in the page.
MAX_PRINTED, MAX_SHOWN = 100_000, 2_000
#: Once the page has this many characters of text, later calls get only `MAX_TEXT` for their prints.
MAX_PAGE_TEXT = 1_000_000
#: Attributes are recorded for this many calls. Only a flood of messages causes more.
MAX_CALLS = 5_000
#: The number of breakpoints that are recorded in one call.
MAX_BREAKPOINTS = 5
#: The attributes that the labs set for their own use.
_HIDDEN = ("_host", "random", "me", "peers", "_created", "_stopped", "_handler_call")
#: Late in a very long run, the attributes before a call are unknown. Only a mistake has those after it.
_PREVIOUS_CALL, _NEW_INSTANCE, _UNKNOWN = range(3)


class _Call(NamedTuple):
    """A call, as calls.js reads it. Texts are indexes into a table of strings."""

    at: Micros
    node: str
    text: int
    basis: int  # what `changes` are relative to: `_PREVIOUS_CALL`, `_NEW_INSTANCE` or `_UNKNOWN`
    changes: list[list[int]]  # name, the position in its pieces, the number of pieces that are removed, the new pieces
    output: list[list[int]]  # a print's text, or a breakpoint's place and the text of its variables


class CallLog(StringIO):
    """Stands in for the standard output and error. What is written to it belongs to the current call."""

    def __init__(self, now: Callable[[], Micros]) -> None:
        super().__init__()
        self._now = now
        self._lines: list[str] = []
        self._notes: list[str] = []
        self._calls: list[_Call] = []
        self._strings = StringTable()
        self._page_size = self._printed_size = self._breakpoint_count = 0
        self._formatter = VariableFormatter()
        self._instances: dict[str, object] = {}  # by node
        self._attributes: dict[str, dict[str, Pieces]] = {}  # by node, after its latest call
        self._output: list[str | tuple[str, dict[str, Pieces]]] = []  # prints and breakpoints that no call has yet
        self._current: HandlerCall | None = None

    @contextmanager
    def capturing(self) -> Iterator[None]:
        # The handler that `logging.basicConfig` has made in an earlier run writes to that run's stream.
        handlers, logging.root.handlers = logging.root.handlers, []
        try:
            with redirect_stdout(self), redirect_stderr(self):
                yield
        finally:
            logging.root.handlers = handlers

    def write(self, text: str) -> int:
        if (room := MAX_PRINTED - self._printed_size) >= 0:
            self._printed_size += super().write(text if len(text) <= room else text[:room] + "…")
        return len(text)

    def on_breakpoint(self, frame: FrameType) -> None:
        self._breakpoint_count += 1
        if self._breakpoint_count <= MAX_BREAKPOINTS and not self._formatter.is_exhausted:
            self._take_printed()
            servers = tuple(map(id, self._instances.values()))
            variables = {name: value for name, value in frame.f_locals.items() if id(value) not in servers}
            variables = {name: value for name, value in variables.items() if not name.startswith("__")}
            place = f"line {frame.f_lineno} in {frame.f_code.co_name}"
            self._output.append((place, self._formatter.variables(variables, servers)))

    def note(self, text: str, *details: object) -> None:
        """Add a line to the text. During a call, it waits until the lines of that call are complete."""
        lines = self._notes if self._current else self._lines
        lines += [f"{self._now() / 1e6:.3f}  {text}", *(f"    {detail}" for detail in details)]

    def note_failure(self, failure: LabFailure, explanation: list[str]) -> None:
        """End the text with the report's explanation and the broken rule."""
        if explanation:
            self.note("what led to the mistake:", *explanation)
        self.note(f"{failure.rule}: {failure.details}")

    def begin_call(self, call: HandlerCall, instance: object, *details: object) -> None:
        """Start a call. The text log lists the `details`, if there are any, instead of the arguments."""
        self.end_call()
        is_first = self._instances.get(call.node) is not instance
        self._instances[call.node] = instance
        if not is_first:  # the checker may have read a property that prints; a new instance keeps its own output
            self._record_output()
        basis = _NEW_INSTANCE if is_first else _PREVIOUS_CALL
        if self._formatter.is_exhausted or len(self._calls) >= MAX_CALLS:
            basis = _UNKNOWN
            if self._calls and self._calls[-1].basis != _UNKNOWN:
                self.note("the run is too long to record the attributes after each further call")
        if basis != _PREVIOUS_CALL:
            self._attributes[call.node] = {}
        arguments = ", ".join(join(self._formatter.pieces(value), MAX_SHOWN) for value in call.arguments)
        text = f"{call.node}.{call.handler}({arguments})"
        self.note(f"{call.node}: {call.handler}" if details else text, *details)
        self._calls.append(_Call(call.at, call.node, self._intern(text), basis, [], []))
        self._current = call

    def end_call(self) -> None:
        if self._current is None:
            return
        self._record_output()
        if self._calls[-1].basis != _UNKNOWN or self._current.trace:
            self._record_changes(self._calls[-1])
        self._current = None
        self._lines += self._notes
        self._notes.clear()

    def _record_changes(self, call: _Call) -> None:
        before = self._attributes[call.node]
        after = self._attributes[call.node] = self._formatter.attributes(self._instances[call.node], _HIDDEN)
        for name in before | after:
            if (old := before.get(name, [])) != (new := after.get(name, [])):
                start, removed, added = _difference(old, new)
                call.changes.append([self._intern(name), start, len(removed), *map(self._intern, added)])
                self._lines.append(f"    self.{name}: {_describe_change(old, new)}")

    def _take_printed(self) -> None:
        if text := self.getvalue():
            self._output.append(text.removesuffix("\n").encode(errors="backslashreplace").decode())
            self.seek(0)
            self.truncate()

    def _record_output(self) -> None:
        self._take_printed()
        limit = MAX_SHOWN if self._page_size < MAX_PAGE_TEXT else MAX_TEXT
        for item in self._output:
            if isinstance(item, str):
                self._lines += [f"    print: {line}" for line in item.splitlines() or [""]]
                texts = [shorten(item, limit)]
            else:
                place, variables = item
                values = {name: join(pieces, limit) for name, pieces in variables.items()}
                self._lines.append(f"    breakpoint: {place}")
                self._lines += [f"    breakpoint:   {name} = {value}" for name, value in values.items()]
                texts = [place, "\n".join(f"{name} = {value}" for name, value in values.items())]
            if self._calls:
                self._calls[-1].output.append(list(map(self._intern, texts)))
        self._output.clear()
        self._printed_size = self._breakpoint_count = 0

    def _intern(self, text: str) -> int:
        if text not in self._strings:
            self._page_size += len(text)
        return self._strings[text]

    def text(self) -> str:
        self.end_call()
        self._record_output()
        return "".join(f"{line}\n" for line in self._lines)

    def viewer_data(self, failed: HandlerCall | None = None) -> dict[str, Any]:
        """Return the calls, and the position of the one that made the mistake, or -1."""
        self.end_call()
        key = failed and (failed.at, failed.node)
        position = max((i for i, call in enumerate(self._calls) if (call.at, call.node) == key), default=-1)
        return {"rows": self._calls, "strings": list(self._strings), "failed": position}


def _difference(old: Pieces, new: Pieces) -> tuple[int, Pieces, Pieces]:
    """Return the length of the common beginning, and the rest of both lists without their common end."""
    shorter = min(len(old), len(new))
    start = next((i for i in range(shorter) if old[i] != new[i]), shorter)
    end = next((i for i in range(shorter - start) if old[-1 - i] != new[-1 - i]), shorter - start)
    return start, old[start : len(old) - end], new[start : len(new) - end]


def _describe_change(old: Pieces, new: Pieces) -> str:
    """Return both values, or only the items that differ if a long container has changed."""
    if not new:
        return "deleted"
    if not old:
        return join(new, MAX_SHOWN)
    start, removed, added = _difference(old, new)
    if start == 0 or sum(map(len, old + new)) < 100:
        return f"{join(old, MAX_SHOWN)} -> {join(new, MAX_SHOWN)}"
    changes = {"removed": removed, "added": added}
    return "; ".join(f"{verb} {shorten(', '.join(items), MAX_SHOWN)}" for verb, items in changes.items() if items)
