"""What only looks like YAML, and what to write for it: characters of word processors and web pages, Markdown,
templates, merge conflicts, a space that is missing. Looked for only where something is wrong already.
"""

from __future__ import annotations

import re
import unicodedata

from ..errors import Problem

_CURLY = re.compile("[\u201c\u201d\u201e\u2018\u2019\u00ab\u00bb]")
#: Spaces that are none to YAML, and characters that nobody sees.
_ODD = re.compile("[\u00a0\u00ad\u2000-\u200f\u202f\u205f\u2060\u3000\ufeff]")
_DASH = re.compile("\\s*([\u2010-\u2015\u2212\u2022])\\s")
_TEMPLATE = re.compile(r"\{\{-?\s*\$?\w|\{%")
#: `image:nginx`; what begins with a slash is an address.
_GLUED = re.compile(r"\s*(?:- )?[\w.-]+:[^\s/]\S*\s*")


def explained(problem: Problem, text: str) -> Problem:
    """The same with what to write, where the file's text shows what is behind it."""
    lines = text.splitlines()
    if not 0 < problem.line <= len(lines):
        return problem
    conflict = next((n for n, line in enumerate(lines, 1) if re.match(r"<{7}(\s|$)", line)), 0)
    if conflict:
        instead = "unresolved merge conflict; keep one side, and remove the lines with <<<<<<<, ======= and >>>>>>>"
        return _with(problem, instead, conflict)
    above = next((n for n in range(problem.line - 1, 0, -1) if lines[n - 1].strip()), 0)
    before = lines[above - 1] if above else ""
    if "mapping values" in problem.text and _GLUED.fullmatch(before):
        return _with(problem, "a space is missing after the colon", above)
    if "mapping values" in problem.text and _ODD.search(before):
        return _with(problem, _of_line(before), above)
    below = _DASH.match(lines[problem.line]) if problem.line < len(lines) else None
    instead = _of_line(lines[problem.line - 1]) or (_no_item(below[1]) if below else "")
    return _with(problem, instead, problem.line) if instead else problem


def _of_line(line: str) -> str:
    if line.lstrip().startswith("```"):
        return "remove the lines with ```, which are Markdown"
    curly, odd, dash = _CURLY.search(line), _ODD.search(line), _DASH.match(line)
    if curly:
        return f'{curly[0]} is not a YAML quotation mark, so replace it with "'
    if dash:
        return _no_item(dash[1])
    if odd:
        name = unicodedata.name(odd[0], "a character").lower()
        return f"there is a {name} in column {odd.start() + 1}, so retype that part"
    if _TEMPLATE.search(line):
        return "this is a template; fill it in first, or write ${TAG} and --env TAG=…"
    return ""


def _no_item(dash: str) -> str:
    return f"{dash} does not start a list item, so replace it with -"


def _with(problem: Problem, instead: str, line: int) -> Problem:
    return Problem(problem.file, line, f"{problem.text.rpartition('; ')[0] or problem.text}; {instead}")


__all__ = ["explained"]
