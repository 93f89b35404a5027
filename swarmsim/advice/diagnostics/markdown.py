"""Formats diagnostics as GitHub-flavored Markdown, for a comment on a pull request or the summary of a CI job."""

from __future__ import annotations

import re
from collections.abc import Sequence

from swarmsim.blocks import one_line
from swarmsim.scenario.workload.shapes import Shape
from swarmsim.text import capitalize_first, printable
from .diagnostic import Diagnostic, counts
from .folding import HEADINGS, folded_line
from .text import MAX_WARNINGS

#: GitHub limits a comment to 65,536 characters. The rest is left for the caller's headings and tables.
MAX_CHARACTERS, MAX_FOLDED_CHARACTERS = 40_000, 8_000


def lines(diagnostics: Sequence[Diagnostic], room: int = MAX_CHARACTERS) -> list[str]:
    """Return a section for each diagnostic. Those that the terminal shows only with `--all` are folded."""
    shown: list[str] = []
    folded: list[str] = []
    folded_diagnostics, omitted = [], []
    size = warnings = 0
    for diagnostic in diagnostics:
        section = _section(diagnostic)
        size += sum(len(line) + 1 for line in section)
        warnings += diagnostic.level == "warning"
        if size > room:
            omitted.append(diagnostic)
        elif diagnostic.level == "error" or (diagnostic.level == "warning" and warnings <= MAX_WARNINGS):
            shown += section
        else:
            folded += section
            folded_diagnostics.append(diagnostic)
    if folded:
        shown += [f"<details><summary>More: {counts(folded_diagnostics)}</summary>", "", *folded, "</details>", ""]
    if omitted:
        shown += [f"This report has no room for {counts(omitted)}. Run the command with `--all` to see them.", ""]
    return shown


def folded_lines(shape: Shape, folded: Sequence[Diagnostic]) -> list[str]:
    """Return the sentence on the less likely shape, and as many of its findings as the remaining room allows."""
    sections = lines(folded, MAX_FOLDED_CHARACTERS)
    details = [f"<details><summary>{HEADINGS[shape]}</summary>", "", *sections, "</details>", ""] if folded else []
    return [escape(folded_line(shape, folded)), "", *details]


def _section(diagnostic: Diagnostic) -> list[str]:
    out = [f"### {diagnostic.level.capitalize()}: {escape(diagnostic.message)} ({code(diagnostic.code)})", ""]
    for excerpt in dict.fromkeys(diagnostic.excerpts):
        out.append(f"- {code(excerpt.location)}" + (f": {code(excerpt.text)}" if excerpt.text else ""))
    out += [""] if diagnostic.excerpts else []
    if diagnostic.explanation:
        out += [escape(" ".join(diagnostic.explanation)), ""]
    for suggestion in diagnostic.suggestions:
        out += [f"**{capitalize_first(suggestion.label)}:** {escape(suggestion.text)}", ""]
        if suggestion.diff:
            fence = "`" * max(3, 1 + _longest_backticks("\n".join(suggestion.diff)))
            out += [f"{fence}diff", *map(one_line, suggestion.diff), fence, ""]
        out += [escape(" ".join(suggestion.caveats)), ""] if suggestion.caveats else []
    if diagnostic.command:
        out += [f"Repeat with {code(diagnostic.command)}", ""]
    return out


def table(rows: Sequence[Sequence[str]]) -> list[str]:
    head, *body = (f"| {' | '.join(map(escape, cells))} |" for cells in rows)
    return [head, "|" + "---|" * len(rows[0]), *body]


def escape(text: str) -> str:
    """Escape text so that no character is read as markup."""
    return re.sub(r"([\\`*_\[\]<>|&~$@#!])", r"\\\1", " ".join(printable(text).split()))


def code(text: str) -> str:
    """Format inline code, with a fence that is longer than any run of backticks in the text."""
    text = " ".join(printable(text).splitlines())
    fence = "`" * (1 + _longest_backticks(text))
    return f"{fence} {text} {fence}" if len(fence) > 1 else f"`{text}`"


def _longest_backticks(text: str) -> int:
    return max(map(len, re.findall("`+", text)), default=0)
