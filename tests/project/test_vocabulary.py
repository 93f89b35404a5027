"""Names in the source use ordinary technical terms."""

import ast
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]

#: Words that may not be part of a name, and what to write instead.
REPLACEMENTS = {
    "aim aims": "selector",
    "anew": "again",
    "asking": "call, request",
    "befall befalls": "affect",
    "begun": "started",
    "chronicle": "recorder",
    "conduct misconduct": "the name of the invariant",
    "dice": "rng",
    "doze dozing rouse": "skip heartbeats, wake",
    "fate fates": "state, result",
    "hear hears heard heeds": "on_event, received, event_types",
    "owes owed shall": "must, desired",
    "physics": "timing",
    "restless": "churn",
    "said say says": "text, message, format",
    "suited suiting wish wishes": "requirement, fit",
    "tell tells told": "notify, record, report",
    "trouble troubles unwell": "fault, disturbed",
    "unfit": "not applicable",
    "words": "data, keys, text",
}
#: These are also rejected, but only as a whole name.
VAGUE_NAMES = {"one": "the noun, such as task", "found": "the noun, such as violations"}
#: Names that are part of a trace or of a protocol, and so cannot change.
FIXED_NAMES = {("swarmsim/trace/events.py", "ClientSaid"), ("swarmsim/tools/serve/control.py", "words")}

_REPLACEMENT = {word: better for words, better in REPLACEMENTS.items() for word in words.split()}


def defined_names(tree: ast.AST) -> Iterator[tuple[int, str]]:
    for node in ast.walk(tree):
        match node:
            case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
                yield node.lineno, node.name
            case ast.arg(arg=name) | ast.Name(id=name, ctx=ast.Store()) | ast.Attribute(attr=name, ctx=ast.Store()):
                yield node.lineno, name


@cache
def better_name(name: str) -> str:
    """Return what to write instead of the name, or "" if it is acceptable."""
    words = [word.lower() for word in re.findall(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])", name)]
    return VAGUE_NAMES.get(name) or next((_REPLACEMENT[word] for word in words if word in _REPLACEMENT), "")


def parsed(*folders: str) -> Iterator[tuple[str, ast.AST]]:
    for folder in folders:
        for path in sorted((ROOT / folder).rglob("*.py")):
            yield path.relative_to(ROOT).as_posix(), ast.parse(path.read_text(encoding="utf-8"))


def test_names_use_ordinary_terms() -> None:
    problems = [
        f"{file}:{line}: instead of `{name}`, use {better}"
        for file, tree in parsed("swarmsim")
        for line, name in [(1, Path(file).stem), *defined_names(tree)]
        if (better := better_name(name)) and (file, name) not in FIXED_NAMES
    ]

    assert not problems, "\n".join(problems)


@pytest.mark.parametrize("name", ["dice", "ClusterWords", "_told_at", "MAX_TROUBLES", "one"])
def test_an_odd_name_is_rejected(name: str) -> None:
    assert better_name(name)


@pytest.mark.parametrize("name", ["indices", "keywords", "claim", "heartbeat", "run_one", "not_found"])
def test_an_ordinary_name_is_accepted(name: str) -> None:
    assert not better_name(name)
