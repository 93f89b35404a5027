"""Formats diagnostics for the terminal, in the style of cargo and ruff: one block for each finding."""

from __future__ import annotations

from collections.abc import Sequence

from swarmsim.blocks import block_lines, margin_of, one_line, paragraph
from swarmsim.scenario.workload.shapes import Shape
from swarmsim.text import join_and
from .diagnostic import Diagnostic, counts
from .folding import HEADINGS, folded_line

#: Without `--all`, further errors get one line each, and further warnings are only counted.
MAX_ERRORS, MAX_WARNINGS = 5, 3
MAX_WARNING_LINES = 3


def in_full(diagnostics: Sequence[Diagnostic]) -> list[bool]:
    """Return for each diagnostic whether it gets a block without `--all`."""
    room = {"error": MAX_ERRORS, "warning": MAX_WARNINGS, "note": 0}
    fits = []
    for diagnostic in diagnostics:
        fits.append(room[diagnostic.level] > 0)
        room[diagnostic.level] -= 1
    return fits


def lines(diagnostics: Sequence[Diagnostic], everything: bool = False) -> list[str]:
    """Return the blocks in the given order, with a blank line between them. `everything` is the option `--all`."""
    blocks: list[list[str]] = []
    headlines: list[str] = []
    omitted = []
    for diagnostic, is_in_full in zip(diagnostics, in_full(diagnostics), strict=True):
        if everything or is_in_full:
            blocks.append(block(diagnostic))
        elif diagnostic.level == "error":
            if not headlines:
                blocks.append(headlines)  # the later ones are added to this block
            location = "".join(f" ({excerpt.location})" for excerpt in diagnostic.excerpts[:1])
            headlines += paragraph(_headline(diagnostic) + location)
        else:
            omitted.append(diagnostic)
    additions = ["the details of every error"] if headlines else []
    if omitted:
        additions.append(f"{counts(omitted)}: {join_and([diagnostic.code for diagnostic in omitted], 8)}")
    if additions:
        blocks.append(paragraph(f"--all adds {', and '.join(additions)}"))
    return [line for lines in blocks for line in ("", *lines)][1:]


def folded_lines(shape: Shape, folded: Sequence[Diagnostic], everything: bool = False) -> list[str]:
    """Return the findings of the less likely shape: as one sentence or, with `everything`, in full."""
    if everything and folded:
        return [f"{HEADINGS[shape]}:", "", *lines(folded, everything)]
    return paragraph(folded_line(shape, folded))


def block(diagnostic: Diagnostic) -> list[str]:
    margin = margin_of(diagnostic.excerpts)
    out = block_lines(_headline(diagnostic), diagnostic.excerpts, diagnostic.explanation)
    for suggestion in diagnostic.suggestions:
        out += paragraph(f"{suggestion.label}: {suggestion.text}", f"{margin} ", f"{margin}   ")
        out += [f"{margin}   {one_line(line)}" for line in suggestion.diff]
        for caveat in suggestion.caveats:
            out += paragraph(caveat, f"{margin}   ", f"{margin}     ")
    if diagnostic.command:
        out.append(f"{margin} repeat: {one_line(diagnostic.command)}")  # not wrapped, so that it can be copied
    return out


def file_warning(text: str, everything: bool) -> list[str]:
    """Format a warning about the input. Without `--all`, a long one, such as a list of variables, is cut short."""
    out = paragraph(f"warning: {text}")
    if everything or len(out) <= MAX_WARNING_LINES:
        return out
    return [*out[: MAX_WARNING_LINES - 1], "  … --all shows the rest"]


def _headline(diagnostic: Diagnostic) -> str:
    return f"{diagnostic.level}[{diagnostic.code}]: {diagnostic.message}"
