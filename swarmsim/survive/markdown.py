"""Formats the report of `survive` as GitHub-flavored Markdown, for the summary of a CI job."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from ..errors import printable
from .report import Report, change, counts, effect, trade_off, verb

#: The maximum number of services listed for one finding, because CI summaries have a size limit.
MAX_SERVICES = 10


def markdown(report: Report) -> str:
    return "\n".join(_lines(report)) + "\n"


def _lines(report: Report) -> Iterator[str]:
    survey = report.survey
    yield from (f"## {_text(report.verdict)}", "", _text(report.title), "")
    if survey.scenario.assumed:
        yield from (f"Assumed nodes: {_code(' '.join(survey.scenario.assumed))}", "")
    problems = [trial.headline for trial in report.not_judged]
    for text in [*report.why_not_up, *problems, *(f"Warning: {text}" for text in survey.scenario.warnings)]:
        yield from (f"> {_text(text)}", "")
    for finding in survey.findings:
        state = "FAIL" if finding.fails else "Warning"
        yield from (
            f"### {state}, {finding.cause.category}: {_text(finding.cause.summary)} ({_code(finding.cause)})",
            "",
        )
        if finding.is_generic and len(finding.hits) > 1:
            yield from (f"{_text(report.names(finding, MAX_SERVICES))}: {_text(report.common_fix(finding))}", "")
            continue
        for symptom in finding.hits[:MAX_SERVICES]:
            yield f"- {_text(report.what(symptom))}"
            for remedy in report.remedies(symptom):
                cost = f". Trade-off: {_text(trade_off(remedy))}" if trade_off(remedy) else ""
                yield f"  - {verb(remedy).capitalize()}: {_code(change(remedy))}: {_text(effect(remedy))}{cost}"
        if len(finding.hits) > MAX_SERVICES:
            yield f"- and {len(finding.hits) - MAX_SERVICES} more services"
        yield from ("", f"Worst run: {_code(finding.hits[0].trial.command)}", "")
    if table := report.service_table():
        yield from ("### Services", "", "Longest time down or degraded, over all seeds:", "")
        yield from (_row(table[0]), "|" + "---|" * len(table[0]), *map(_row, table[1:]), "")
    if table := report.entry_table():
        yield from ("### Entry points", "", _row(table[0]), "|" + "---|" * len(table[0]), *map(_row, table[1:]), "")
    yield from (f"- Role {_text(line)}" for line in report.role_lines())
    yield from (f"- {_text(note)}" for note in report.notes())
    if report.repair.after is not None:
        yield from ("", f"With {_code(report.override)}: {counts(report.repair.after)}")


def _row(cells: Sequence[str]) -> str:
    return f"| {' | '.join(map(_text, cells))} |"


def _text(text: str) -> str:
    """Escape text so that no character is read as markup."""
    return re.sub(r"([\\`*_\[\]<>|&~$@#!])", r"\\\1", " ".join(printable(text).split()))


def _code(text: str) -> str:
    text = " ".join(printable(text).splitlines())
    fence = "`" * (1 + max(map(len, re.findall("`+", text)), default=0))
    return f"{fence} {text} {fence}" if len(fence) > 1 else f"`{text}`"
