"""Formats the report of `survive` as GitHub-flavored Markdown, for the summary of a CI job."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from swarmsim.text import printable
from .report import Report, format_change, format_counts, format_effect, remedy_kind, trade_off

#: The maximum number of services listed for one finding, because CI summaries have a size limit.
MAX_SERVICES = 10


def markdown(report: Report) -> str:
    return "\n".join(_lines(report)) + "\n"


def _lines(report: Report) -> Iterator[str]:
    survey = report.survey
    yield from (f"## {_escape(report.verdict)}", "", _escape(report.title), "")
    if survey.scenario.assumed:
        yield from (f"Assumed nodes: {_code(' '.join(survey.scenario.assumed))}", "")
    problems = [trial.headline for trial in report.not_judged]
    for text in [*report.why_not_up, *problems, *(f"Warning: {text}" for text in survey.scenario.warnings)]:
        yield from (f"> {_escape(text)}", "")
    for finding in survey.findings:
        state = "FAIL" if finding.fails else "Warning"
        yield f"### {state}, {finding.cause.category}: {_escape(finding.cause.summary)} ({_code(finding.cause)})"
        yield ""
        if finding.is_generic and len(finding.symptoms) > 1:
            yield from (f"{_escape(report.names(finding, MAX_SERVICES))}: {_escape(report.common_fix(finding))}", "")
            continue
        for symptom in finding.symptoms[:MAX_SERVICES]:
            yield f"- {_escape(report.describe(symptom))}"
            for remedy in report.remedies(symptom):
                cost = f". Trade-off: {_escape(trade_off(remedy))}" if trade_off(remedy) else ""
                change, effect = _code(format_change(remedy)), _escape(format_effect(remedy))
                yield f"  - {remedy_kind(remedy).capitalize()}: {change}: {effect}{cost}"
        if len(finding.symptoms) > MAX_SERVICES:
            yield f"- and {len(finding.symptoms) - MAX_SERVICES} more services"
        yield from ("", f"Worst run: {_code(finding.symptoms[0].trial.command)}", "")
    if table := report.service_table():
        yield from ("### Services", "", "Longest time down or degraded, over all seeds:", "", *_table(table), "")
    if table := report.entry_table():
        yield from ("### Entry points", "", *_table(table), "")
    yield from (f"- Role {_escape(line)}" for line in report.role_lines())
    yield from (f"- {_escape(note)}" for note in report.notes())
    if report.repair.after is not None:
        yield from ("", f"With {_code(report.override)}: {format_counts(report.repair.after)}")


def _table(rows: Sequence[Sequence[str]]) -> list[str]:
    head, *body = (f"| {' | '.join(map(_escape, cells))} |" for cells in rows)
    return [head, "|" + "---|" * len(rows[0]), *body]


def _escape(text: str) -> str:
    """Escape text so that no character is read as markup."""
    return re.sub(r"([\\`*_\[\]<>|&~$@#!])", r"\\\1", " ".join(printable(text).split()))


def _code(text: str) -> str:
    """Format inline code, with a fence that is longer than any run of backticks in the text."""
    text = " ".join(printable(text).splitlines())
    fence = "`" * (1 + max(map(len, re.findall("`+", text)), default=0))
    return f"{fence} {text} {fence}" if len(fence) > 1 else f"`{text}`"
