"""Formats findings as GitHub-flavored Markdown, for a comment on a pull request or the summary of a CI job."""

import re
from collections.abc import Iterator, Sequence

from swarmsim.blocks import one_line
from swarmsim.text import capitalize_first, printable
from .finding import Finding, counts
from .folding import folded_line, sections
from .text import in_full

#: GitHub limits a comment to 65,536 characters. The rest is left for the caller's headings and tables.
MAX_CHARACTERS, MAX_FOLDED_CHARACTERS = 40_000, 8_000


def lines(findings: Sequence[Finding], room: int = MAX_CHARACTERS) -> list[str]:
    """Return a section for each finding. Those that the terminal shows only with `--all` are folded."""
    shown: list[str] = []
    folded: list[str] = []
    folded_findings, omitted = [], []
    size = 0
    for finding, is_in_full in zip(findings, in_full(findings), strict=True):
        section = _section(finding)
        size += sum(len(line) + 1 for line in section)
        if size > room:
            omitted.append(finding)
        elif finding.level == "error" or finding.stays_down or is_in_full:
            shown += section
        else:
            folded += section
            folded_findings.append(finding)
    if folded:
        shown += [f"<details><summary>More: {counts(folded_findings)}</summary>", "", *folded, "</details>", ""]
    if omitted:
        shown += [f"This report has no room for {counts(omitted)}. Run the command with `--all` to see them.", ""]
    return shown


def folded_lines(others: Sequence[str], folded: Sequence[Finding]) -> Iterator[str]:
    """Yield the sentences on the less likely shapes, and as many of their findings as the remaining room allows."""
    by_heading = sections(others, folded)
    for heading, own in by_heading.items():
        yield from (escape(folded_line(heading, others, own)), "")
        if own:
            details = lines(own, MAX_FOLDED_CHARACTERS // len(by_heading))
            tag = "<details open>" if any(finding.is_new_or_worse for finding in own) else "<details>"
            yield from (f"{tag}<summary>{heading}</summary>", "", *details, "</details>", "")


def _section(finding: Finding) -> list[str]:
    out = [f"### {finding.level.capitalize()}: {escape(finding.message)} ({code(finding.code)})", ""]
    for excerpt in dict.fromkeys(finding.excerpts):
        out.append(f"- {code(excerpt.location)}" + (f": {code(excerpt.text)}" if excerpt.text else ""))
    out += [""] if finding.excerpts else []
    if finding.explanation:
        out += [escape(" ".join(finding.explanation)), ""]
    for fix in finding.fixes:
        out += [f"**{capitalize_first(fix.label)}:** {escape(fix.wording)}", ""]
        if fix.diff:
            fence = "`" * max(3, 1 + _longest_backticks("\n".join(fix.diff)))
            out += [f"{fence}diff", *map(one_line, fix.diff), fence, ""]
        out += [escape(" ".join(fix.caveats)), ""] if fix.caveats else []
    if finding.command:
        out += [f"again: {code(finding.command)}", ""]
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
