"""Writes corrected parts as YAML, and turns them into replacements for a file's lines."""

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from swarmsim.errors import LineFix, ScenarioError
from swarmsim.text import secrets_in
from ..compose.reader import KeyPath, parse_yaml
from ..compose.scalars import SpelledFloat
from ..files.writer import as_flow

#: What replaces each part: one value, several for an expectation that is split, or none for a key that is moved.
Changes = Mapping[KeyPath, list[Any]]

HIDDEN = "…"
#: The keys whose values may be secret, unless they only name a variable.
_SECRET_KEYS = ("env", "environment", "content", "body", "command", "entrypoint", "test", "options")
_VARIABLE = re.compile(r"(\w+=)?\$\{?\w+\}?")
_RANGE_OR_SHARE = re.compile(r"\d+\.\.\d*|\.\.\d+|[\d.]+%")
_COMMENT = re.compile(r"""(?:[^"'#]|"[^"]*"|'[^']*'|(?<=\S)[#'"])*+(#.*)""")


def part_lines(part: KeyPath, values: list[Any]) -> list[str]:
    start = "-" if isinstance(part[-1], int) else f"{as_flow(part[-1])}:"
    return [f"{start} {_flow(value)}" for value in values]


def _flow(value: Any, is_secret: bool = False, key: Any = "") -> str:
    """Format a value as people write it, and leave out what may be secret."""
    if isinstance(value, dict):
        pairs = (f"{as_flow(k)}: {_flow(item, is_secret or k in _SECRET_KEYS, k)}" for k, item in value.items())
        return "{" + ", ".join(pairs) + "}"
    if isinstance(value, list | tuple):
        return "[" + ", ".join(_flow(item, is_secret) for item in value) + "]"
    if (is_secret or any(secrets_in(value, key))) and not _VARIABLE.fullmatch(str(value)):
        return HIDDEN
    if isinstance(value, SpelledFloat):
        return value.written
    if _RANGE_OR_SHARE.fullmatch(str(value)) or not isinstance(value, str | int | float | None):
        return str(value)
    return as_flow(value)


def with_changes(value: Any, changes: Changes, path: KeyPath = ()) -> Any:
    """Return a copy of a scenario's data in which the parts are replaced."""
    if len(path) == 2 or not isinstance(value, dict | list):
        return value
    pairs = []
    for key, item in value.items() if isinstance(value, dict) else enumerate(value):
        part = (*path, key)
        pairs += [(key, new) for new in changes.get(part, [with_changes(item, changes, part)])]
    return dict(pairs) if isinstance(value, dict) else [item for _, item in pairs]


def line_fixes(text: str, file: str, data: Any, changes: Changes) -> tuple[LineFix, ...]:
    """Return the fixes, or () unless they change exactly these parts, which an alias or `--set` can prevent."""
    written, starts = parse_yaml(text, file=file)
    for section in {part[0] for part in changes}:
        if written.get(section) != data[section]:
            return ()
    lines, expected = re.split(r"\r\n|\r|\n", text), with_changes(written, changes)
    fixes = set()
    for part, values in changes.items():
        if len(part) == 2 and re.match(r"[^#]*[\[{]", lines[starts[part[:1]] - 1]):  # as in `expect: [{…}, {…}]`
            fixes.add(_fix(lines, starts[part[:1]], part_lines(part[:1], [expected[part[0]]])))
        else:
            fixes.add(_fix(lines, starts[part], part_lines(part, values)))
    if any(secrets_in([fix.text for fix in fixes])):  # in a comment or in a neighbour on the same line
        return ()
    for fix in sorted(fixes, reverse=True):
        lines[fix.line - 1 : fix.end_line] = [fix.text]
    with suppress(ScenarioError):
        if parse_yaml("\n".join(lines), file=file)[0] == expected:
            return tuple(sorted(fixes))
    return ()


def _fix(lines: list[str], start: int, new: list[str]) -> LineFix:
    """Replace the line `start` and the lines that continue it. Keep their comments."""
    first, end = lines[start - 1], start
    indent = first[: len(first) - len(first.lstrip())]
    for number in range(start + 1, len(lines) + 1):
        line = lines[number - 1]
        if not line.strip() or line.lstrip().startswith("#"):
            continue
        if not line.startswith((f"{indent} ", f"{indent}}}", f"{indent}]")):
            break
        end = number
    comments = [match[1] for line in lines[start - 1 : end] if (match := _COMMENT.match(line))]
    return LineFix(start, end, "".join(f"{indent}{line}\n" for line in (*comments, *new)))
