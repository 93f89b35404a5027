"""Lays out the nodes' columns of the printed timeline, for as many as fit (docs/running.md#what-run-prints).

A cell shows a node's state only when that state changes. Otherwise the column has a vertical line, or a gap while the
node is off. Lines are at most 100 characters wide. The module also wraps text and aligns tables for other reports.

If there are too many nodes, the managers come first, then the nodes that the file names. `+N` counts the others.
"""

import re
import shutil
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any

from swarmsim.api.states import NodeState
from swarmsim.api.values import Micros
from swarmsim.scenario.language.selectors import NodeNames, SelectorList
from swarmsim.text import align_table, wrap
from swarmsim.trace.events import FaultStarted
from ..history import History
from ..history.nodes import RaftRole

if TYPE_CHECKING:
    from swarmsim.scenario.loader import Scenario


WIDTH = 100
STATE_WIDTH = 9  # of the column with PASS, FAIL or UNKNOWN
#: Headings are abbreviated if a name is longer than `SHORT_NAME_WIDTH`, and then cut to `MAX_NAME_WIDTH`.
SHORT_NAME_WIDTH, MAX_NAME_WIDTH = 8, 12
#: Drawn in a column whose state is unchanged: `SOLID_LINE` normally, `DOTTED_LINE` during a network fault, and `GAP`
#: while the node is off.
SOLID_LINE, DOTTED_LINE, GAP = "│", "┊", " "
OFF, DOWN, UNKNOWN = "×", "D", "?"
_MARKS = {NodeState.DOWN: DOWN, NodeState.UNKNOWN: UNKNOWN}
_IS_WRAPPED = ContextVar("is_wrapped", default=True)


@contextmanager
def unwrapped() -> Iterator[None]:
    """Keep each paragraph on one line, whatever the terminal, for a browser to wrap."""
    token = _IS_WRAPPED.set(False)
    try:
        yield
    finally:
        _IS_WRAPPED.reset(token)


def page_width() -> int:
    """Return the width at which text is wrapped: `WIDTH`, or down to 80 in a narrower terminal."""
    if not _IS_WRAPPED.get():
        return sys.maxsize
    return max(80, min(WIDTH, shutil.get_terminal_size((WIDTH, 0)).columns)) if sys.stdout.isatty() else WIDTH


def wrap_each(texts: Iterable[str], indent: str = "  ") -> list[str]:
    """Wrap each text to the width of the report. `indent` goes before the continuation lines."""
    return [line for text in texts for line in wrap(text, page_width(), then=indent)]


def fill_lines(items: Sequence[str], separator: str, indent: str = "") -> list[str]:
    """Join the items into full lines, without splitting an item. `indent` goes before all lines but the first."""
    lines = [items[0]]
    for item in items[1:]:
        if len(lines[-1] + separator + item) <= page_width():
            lines[-1] += separator + item
        else:
            lines.append(indent + item)
    return lines


def align_with_remarks(
    rows: Sequence[Sequence[str]], gap: int = 2, below: Mapping[int, list[str]] | None = None
) -> list[str]:
    """Return the lines of a table of numbers. Its last column is free text, and moves below the row if too long.

    `below` has further lines for some rows, by their position.
    """
    out = []
    for position, text in enumerate(align_table([row[:-1] for row in rows], gap, right=True)):
        remark = rows[position][-1]
        fits = len(text) + 3 + len(remark) <= WIDTH
        out += [f"{text}   {remark}".rstrip()] if fits else [text, *wrap(remark, WIDTH, "    ", "    ")]
        out += (below or {}).get(position, [])
    return out


class NodeGrid:
    """The nodes' columns. Rows must be added in order of time, because cells show only changes."""

    def __init__(self, history: History, scenario: Scenario | None, available_width: int) -> None:
        self.history = history
        names = list(history.nodes.by_name)
        headings = dict(zip(names, short_names(names), strict=True))
        numbers = [n.term if history.is_raft_only else n.running for n in history.nodes.by_name.values()]
        self._digits = max((len(str(max(number.values))) for number in numbers), default=1)
        priority = nodes_by_relevance(history, scenario)
        self.shown = choose_columns(names, priority, lambda name: self._width(headings[name]), available_width)
        self.hidden = [n for n in names if n not in self.shown]
        self.headings = [headings[n] for n in self.shown] + ([f"+{len(self.hidden)}"] if self.hidden else [])
        self.widths = [self._width(heading) for heading in self.headings]
        self._last_cells: dict[str, str] = {}  # by node; "" is the column for the hidden nodes
        self._at: Micros = 0  # the time whose state the cells show
        self.used_marks: dict[str, None] = {}  # which of `UNKNOWN` and `DOTTED_LINE` have appeared, for the legend

    def _width(self, heading: str) -> int:
        """Return a column's width: its heading plus two spaces, or a cell such as `DL2` plus one."""
        return max(4, len(heading) + 2, 3 + self._digits)

    def row(self, at: Micros, show_all: bool = False) -> str:
        """Return the cells that have changed since the previous row."""
        self._at = at
        cells = [self._cell(name, show_all) for name in self.shown]
        if self.hidden:
            cells.append(self._hidden_cell(show_all))
        return self.align(cells)

    def align(self, cells: list[str]) -> str:
        return "".join(cell.ljust(width) for cell, width in zip(cells, self.widths, strict=True))

    def _filler(self, name: str) -> str:
        node = self.history.nodes.by_name[name]
        if self._at < node.since or not node.on.at(self._at):
            return GAP
        if node.link_fault_count.at(self._at):
            self.used_marks[DOTTED_LINE] = None
            return DOTTED_LINE
        return SOLID_LINE

    def _cell(self, name: str, show_all: bool) -> str:
        text = format_cell(self.history, name, self._at)
        if self._last_cells.get(name) == text and not show_all:
            return self._filler(name)
        self._last_cells[name] = text
        if UNKNOWN in text:
            self.used_marks[UNKNOWN] = None
        return text

    def _hidden_cell(self, show_all: bool) -> str:
        """Return the cell of the last column: the number of containers on all nodes that have no column."""
        text = f" {sum(self.history.nodes.by_name[n].running.at(self._at) for n in self.hidden)}"
        if self._last_cells.get("") == text and not show_all:
            return SOLID_LINE
        self._last_cells[""] = text
        return text


def format_cell(history: History, name: str, at: Micros) -> str:
    """Return a node's cell, such as `L2`, ` 4`, `×` or `D`.

    The number counts running containers. In a Raft-only cluster it is the term.
    """
    node = history.nodes.by_name[name]
    if at < node.since:
        return GAP  # the node joins later
    role = node.role.at(at)
    letter = role[0].upper() if role is not RaftRole.NONE else ""
    if history.is_raft_only:
        if not node.on.at(at):
            return OFF
        return f"{letter}{node.term.at(at)}" if letter else GAP
    state = node.state.at(at)
    mark = "" if state is None else _MARKS.get(state, "")
    number = node.running.at(at)
    if not node.on.at(at):
        return (DOWN if mark == DOWN else OFF) + (str(number) if number else "")  # containers outlive a stopped engine
    return f"{mark}{letter}{number}" if letter else f"{mark or ' '}{number}"


# ---- choice of nodes and headings -------------------------------------------------------------------------


def choose_columns(names: list[str], priority: list[str], width: Callable[[str], int], available: int) -> list[str]:
    """Return as many nodes as fit, chosen by `priority` and listed in cluster order."""
    if sum(width(n) for n in names) <= available:
        return names
    # Reserve a column for the sum of the remaining nodes.
    available -= max(5, len(f"+{len(names)}") + 2)
    selected = []
    for name in priority:
        needed = width(name)
        if needed > available:
            break
        selected.append(name)
        available -= needed
    return [n for n in names if n in selected]


def nodes_by_relevance(history: History, scenario: Scenario | None) -> list[str]:
    """Return all nodes, starting with managers, then nodes that the scenario names, then targets of faults."""
    managers = [m.name for m in history.nodes.managers()]
    named = named_nodes(scenario) if scenario is not None else []
    faulted = [n for r in history.trace.of(FaultStarted) if not r.event.tasks for n in r.event.nodes]
    order = dict.fromkeys([*managers, *named, *faulted, *history.nodes.by_name])
    return [n for n in order if n in history.nodes.by_name]


def named_nodes(scenario: Scenario) -> list[str]:
    """Return the nodes that the scenario's timeline entries and expectations mention by name."""
    selectors = [selector for entry in scenario.timeline for selector in entry.targets.values()]
    selectors += [expectation.target for expectation in scenario.expect]
    return [name for selector in selectors for name in _selected_names(selector)]


def _selected_names(selector: Any) -> list[str]:
    if isinstance(selector, SelectorList):
        return [name for part in selector.parts for name in _selected_names(part)]
    return list(selector.names) if isinstance(selector, NodeNames) else []


def short_names(names: list[str]) -> list[str]:
    """Abbreviate long host names for headings: drop the domain and the common prefix, then keep only the end."""
    if max(map(len, names), default=0) <= SHORT_NAME_WIDTH:
        return names
    short = [n.split(".")[0] for n in names]
    if len(set(short)) < len(names):
        short = names
    # A name is split after each hyphen and dot: `eu-web-1` gives `eu-`, `web-` and `1`.
    prefix_length = len(_common_prefix([re.findall(r"[^-.]*[-.]?", n) for n in short]))
    short = ["…" + n[prefix_length:] if prefix_length > 1 else n for n in short]
    truncated = [n if len(n) <= MAX_NAME_WIDTH else "…" + n[1 - MAX_NAME_WIDTH :] for n in short]
    return truncated if len(set(truncated)) == len(names) else [f"node{i + 1}" for i in range(len(names))]


def _common_prefix(split_names: list[list[str]]) -> str:
    """Return the leading parts that all names have in common. A name's last part is never included."""
    prefix = ""
    for parts in zip(*split_names, strict=False):
        if len(set(parts)) > 1 or not parts[0].endswith(("-", ".")):
            break
        prefix += parts[0]
    return prefix
