"""Injects bugs for tests to find, by replacing a piece of a named function.

The piece is looked for in the function's syntax tree, so comments, the docstring, line breaks, redundant parentheses
and the style of quotes do not matter. Local variables may be renamed, if the piece still fits in only one place.
tests/project/test_slips.py checks that every bug still applies.
"""

import ast
import inspect
import re
import sys
import textwrap
from keyword import iskeyword
from types import ModuleType
from typing import NamedTuple

import pytest

TOKEN = re.compile(r"\w+|\S")
#: A name that is no attribute, and no text in quotes.
VARIABLE = re.compile(r"""(?<![\w.'"])[a-z_]\w*""")


class Place(NamedTuple):
    """A part of a function's source that matches a piece of code."""

    start: int
    end: int
    #: The present names of the local variables that have other names in the piece.
    renamed: dict[str, str]


class Slip(NamedTuple):
    """A bug in a method or function of `owner`, made by replacing the code `right` with `wrong`."""

    owner: type | ModuleType
    method: str
    right: str
    wrong: str

    def source(self) -> str:
        """Return the source of the function with the bug."""
        original = inspect.getsource(getattr(self.owner, self.method))
        return replace_code(textwrap.dedent(original), self.right, self.wrong)

    def plant(self, monkeypatch: pytest.MonkeyPatch) -> None:
        method = getattr(self.owner, self.method)
        names: dict[str, object] = {}
        exec(self.source(), vars(sys.modules[method.__module__]), names)
        planted = names[self.method]
        if isinstance(self.owner, ModuleType) and inspect.isfunction(planted):  # others may have imported it
            monkeypatch.setattr(method, "__code__", planted.__code__)
        else:
            monkeypatch.setattr(self.owner, self.method, planted)


def replace_code(function_source: str, right: str, wrong: str) -> str:
    """Return the function in the layout of `ast.unparse`, with `wrong` in the only place that matches `right`."""
    function = ast.parse(function_source).body[0]
    assert isinstance(function, ast.FunctionDef)
    if ast.get_docstring(function) is not None:
        del function.body[0]
    source = ast.unparse(function)

    local_variables = _local_variables(function)
    places = _find(source, right, local_variables) or _find(source, _normalized(right), local_variables)
    assert len(places) == 1, f"`{right}` matches {len(places)} places in\n{source}"
    start, end, renamed = places[0]
    replacement = VARIABLE.sub(lambda name: renamed.get(name[0], name[0]), wrong)
    return f"{source[:start]}{replacement}{source[end:]}"


def _local_variables(function: ast.FunctionDef) -> set[str]:
    names = set()
    for node in ast.walk(function):
        if isinstance(node, ast.arg):
            names.add(node.arg)
        elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            names.add(node.id)
    return names


def _find(source: str, piece: str, local_variables: set[str]) -> list[Place]:
    """Return the places with the tokens of `piece`. A variable that `source` lacks matches any local variable."""
    piece = piece.replace('"', "'")
    wanted = TOKEN.findall(piece)
    tokens = list(TOKEN.finditer(source.replace('"', "'")))
    present = set(VARIABLE.findall(source))
    missing = {name for name in VARIABLE.findall(piece) if name not in present and not iskeyword(name)}
    candidates = local_variables - set(VARIABLE.findall(piece))

    places = []
    for first in range(len(tokens) - len(wanted) + 1):
        window = tokens[first : first + len(wanted)]
        renamed: dict[str, str] = {}
        for word, token in zip(wanted, window, strict=True):
            if word in missing and token[0] in candidates:
                renamed.setdefault(word, token[0])
            if token[0] not in (word, renamed.get(word)):
                break
        else:
            places.append(Place(window[0].start(), window[-1].end(), renamed))
    return places


def _normalized(piece: str) -> str:
    """Give whole statements the layout of `ast.unparse`. A piece that is only a part of one must already have it."""
    try:
        return ast.unparse(ast.parse(piece))
    except SyntaxError:
        return piece
