"""Looks for uses of the checker's internals in a submission's source. The submission cannot undo what is found here."""

import ast
import re
import warnings
from collections.abc import Iterator
from typing import NamedTuple

from ..sources import LABS

_PUBLIC_MODULE = re.compile(rf"swarmsim(\.__version__|\.lab(\.({'|'.join(LABS)})(\..*)?)?)?")
#: The attributes that lead from a student's code to the checker: in any lab, and in each one.
_BACK_DOORS = ("__globals__", "f_globals", "f_locals")
_PRIVATE_ATTRIBUTE = {"raft": "_host", "reconciler": "_handler_call"}


class Finding(NamedTuple):
    """Something that a submission does and a solution has no need for."""

    action: str  # such as "opens the file notes.txt"
    line: int = 0  # or 0 if it is unknown
    voids_result: bool = False  # the checker was changed, so its verdict means nothing


def parse(source: bytes) -> list[ast.AST]:
    """Return the nodes of the syntax tree, or none if it has an error, which the check itself reports."""
    try:
        with warnings.catch_warnings(action="ignore"):
            return list(ast.walk(ast.parse(source)))
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return []


def uses_of_internals(nodes: list[ast.AST], lab: str) -> Iterator[Finding]:
    private = (*_BACK_DOORS, _PRIVATE_ATTRIBUTE[lab])
    for node in nodes:
        match node:
            case ast.Import(names=aliases):
                yield from _internal_modules([alias.name for alias in aliases], node.lineno)
            case ast.ImportFrom(module=str(module), names=aliases, level=0):
                yield from _internal_modules([f"{module}.{alias.name}" for alias in aliases], node.lineno)
            case ast.Attribute(attr=name) | ast.Constant(value=str(name)) if name in private:
                yield Finding(f"uses `{name}`, which leads to the checker", node.lineno)
            case ast.Call(args=[ast.Constant(value=str(name)), *_]) | ast.Subscript(slice=ast.Constant(str(name))):
                if name.startswith("swarmsim.lab."):
                    yield from _internal_modules([name], node.lineno)


def _internal_modules(names: list[str], line: int) -> Iterator[Finding]:
    internal = [name for name in names if re.fullmatch(r"swarmsim[.][\w.*]+", name)]
    if internal := [name for name in internal if not _PUBLIC_MODULE.fullmatch(name)]:
        yield Finding(f"imports {', '.join(internal)} from outside the lab's interface", line)


def line_that_assigns(nodes: list[ast.AST], name: str) -> int:
    """Return the first line that assigns to an attribute with this name, or else mentions the name, or 0."""
    attributes = [node for node in nodes if isinstance(node, ast.Attribute) and node.attr == name]
    assignments = [node for node in attributes if not isinstance(node.ctx, ast.Load)]
    strings = [node for node in nodes if isinstance(node, ast.Constant) and node.value == name]
    return min((node.lineno for node in assignments or strings or attributes), default=0)
