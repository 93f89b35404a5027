"""Adds a hint to an error if the offending line shows a common cause of invalid YAML.

The causes are typographic characters from word processors and web pages, Markdown fences, unfilled templates, merge
conflicts, and a missing space after a colon.
"""

import re
import unicodedata

from swarmsim.errors import Problem

_CURLY_QUOTE = re.compile("[\u201c\u201d\u201e\u2018\u2019\u00ab\u00bb]")
#: Spaces that YAML does not treat as whitespace, and invisible characters.
_INVISIBLE = re.compile("[\u00a0\u00ad\u2000-\u200f\u202f\u205f\u2060\u3000\ufeff]")
_DASH = re.compile("\\s*([\u2010-\u2015\u2212\u2022])\\s")  # a typographic dash or a bullet that starts a list item
_TEMPLATE = re.compile(r"\{\{-?\s*\$?\w|\{%")  # `{{ name }}` or `{% ... %}`
#: Matches `image:nginx`, but not a URL, which has a slash after the colon.
_MISSING_SPACE = re.compile(r"\s*(?:- )?[\w.-]+:[^\s/]\S*\s*")


def with_yaml_hint(problem: Problem, text: str) -> Problem:
    """Return the problem with a better hint and line if the file's `text` shows its cause, or else unchanged."""
    lines = text.splitlines()
    if not 0 < problem.line <= len(lines):
        return problem
    conflict = next((n for n, line in enumerate(lines, 1) if re.match(r"<{7}(\s|$)", line)), 0)
    if conflict:
        hint = "unresolved merge conflict; keep one side, and remove the lines with <<<<<<<, ======= and >>>>>>>"
        return _replace_hint(problem, hint, conflict)
    previous_number = next((n for n in range(problem.line - 1, 0, -1) if lines[n - 1].strip()), 0)
    previous_line = lines[previous_number - 1] if previous_number else ""
    if "mapping values" in problem.text and _MISSING_SPACE.fullmatch(previous_line):
        return _replace_hint(problem, "a space is missing after the colon", previous_number)
    if "mapping values" in problem.text and _INVISIBLE.search(previous_line):
        return _replace_hint(problem, _hint_for_line(previous_line), previous_number)
    dash_below = _DASH.match(lines[problem.line]) if problem.line < len(lines) else None  # on the next line
    hint = _hint_for_line(lines[problem.line - 1]) or (_dash_hint(dash_below[1]) if dash_below else "")
    return _replace_hint(problem, hint, problem.line) if hint else problem


def _hint_for_line(line: str) -> str:
    if line.lstrip().startswith("```"):
        return "remove the lines with ```, which are Markdown"
    if curly := _CURLY_QUOTE.search(line):
        return f'{curly[0]} is not a YAML quotation mark, so replace it with "'
    if dash := _DASH.match(line):
        return _dash_hint(dash[1])
    if invisible := _INVISIBLE.search(line):
        name = unicodedata.name(invisible[0], "a character").lower()
        return f"there is a {name} in column {invisible.start() + 1}, so retype that part"
    if _TEMPLATE.search(line):
        return "this is a template; fill it in first, or write ${TAG} and --env TAG=…"
    return ""


def _dash_hint(dash: str) -> str:
    return f"{dash} does not start a list item, so replace it with -"


def _replace_hint(problem: Problem, hint: str, line: int) -> Problem:
    return Problem(problem.file, line, f"{problem.text.rpartition('; ')[0] or problem.text}; {hint}", problem.path)
