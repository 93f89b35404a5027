"""Formats findings for the terminal, in the style of cargo and ruff: one block for each finding."""

from collections.abc import Sequence

from swarmsim.blocks import block_lines, join_sections, margin_of, one_line, paragraph
from swarmsim.text import join_and
from .finding import Finding, counts
from .folding import folded_line, sections

#: Without `--all`, further errors get one line each, and further warnings are only counted, unless they are new or
#: worse than in a baseline. A finding in which a service stays down gets at least one line.
MAX_ERRORS, MAX_WARNINGS = 5, 3
MAX_WARNING_LINES = 3


def in_full(findings: Sequence[Finding]) -> list[bool]:
    """Return for each finding whether it gets a block without `--all`."""
    room = {"error": MAX_ERRORS, "warning": MAX_WARNINGS, "note": 0}
    fits = []
    for finding in findings:
        fits.append(room[finding.level] > 0 or (finding.is_new_or_worse and finding.level != "error"))
        room[finding.level] -= 1
    return fits


def lines(findings: Sequence[Finding], everything: bool = False, brief: bool = False) -> list[str]:
    """Return the blocks in the given order, with a blank line between them. `everything` is the option `--all`.

    With `brief`, a warning or a note gets only its headline, unless it is the first finding.
    """
    blocks: list[list[str]] = []
    headlines: list[str] = []
    omitted = []
    for finding, is_in_full in zip(findings, in_full(findings), strict=True):
        is_shortened = brief and is_in_full and finding.level != "error" and bool(blocks)
        if everything or (is_in_full and not is_shortened):
            blocks.append(block(finding))
        elif finding.level == "error" or finding.stays_down or is_shortened:
            if not headlines:
                blocks.append(headlines)  # the later ones are added to this block
            location = "".join(f" ({excerpt.location})" for excerpt in finding.excerpts[:1])
            headlines += paragraph(_headline(finding) + location)
        else:
            omitted.append(finding)
    has_others = brief or any(finding.stays_down and finding.level != "error" for finding in findings)
    additions = ["the details of these" if has_others else "the details of every error"] if headlines else []
    if omitted:
        additions.append(f"{counts(omitted)}: {join_and([finding.code for finding in omitted], 8)}")
    if additions:
        blocks.append(paragraph(f"--all adds {', and '.join(additions)}"))
    return join_sections(blocks)


def folded_lines(others: Sequence[str], folded: Sequence[Finding], everything: bool = False) -> list[str]:
    """Return the findings of the less likely shapes: in a sentence for each shape, or else as blocks.

    They are blocks with `everything`, and if one of them is new or worse.
    """
    by_heading = sections(others, folded).items()
    if any(everything or finding.is_new_or_worse for finding in folded):
        return [line for heading, own in by_heading for line in ("", f"{heading}:", "", *lines(own, everything))][1:]
    return [line for heading, own in by_heading for line in paragraph(folded_line(heading, others, own))]


def block(finding: Finding) -> list[str]:
    margin = margin_of(finding.excerpts)
    out = block_lines(_headline(finding), finding.excerpts, finding.explanation)
    for fix in finding.fixes:
        out += paragraph(f"{fix.label}: {fix.wording}", f"{margin} ", f"{margin}   ")
        out += [f"{margin}   {one_line(line)}" for line in fix.diff]
        for caveat in fix.caveats:
            out += paragraph(caveat, f"{margin}   ", f"{margin}     ")
    if finding.command:
        out.append(f"{margin} again: {one_line(finding.command)}")  # not wrapped, so that it can be copied
    return out


def file_warning(text: str, everything: bool) -> list[str]:
    """Format a warning about the input. Without `--all`, a long one, such as a list of variables, is cut short."""
    out = paragraph(f"warning: {text}")
    if everything or len(out) <= MAX_WARNING_LINES:
        return out
    return [*out[: MAX_WARNING_LINES - 1], "  … --all shows the rest"]


def _headline(finding: Finding) -> str:
    return f"{finding.level}[{finding.code}]: {finding.message}"
