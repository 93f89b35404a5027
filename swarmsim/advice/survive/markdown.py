"""Formats the report of `survive` as GitHub-flavored Markdown, for the summary of a CI job."""

from collections.abc import Iterator

from swarmsim.advice.findings import markdown as findings_markdown
from swarmsim.advice.findings.markdown import code, escape, table
from .blocks import findings, total_counts, verdict
from .report import Report
from .sentences import table_notes
from .text import new_or_worse
from .unreachable import HEADING, lost_routes


def markdown(report: Report) -> str:
    return "\n".join(_lines(report)) + "\n"


def _lines(report: Report) -> Iterator[str]:
    survey = report.survey
    yield from (f"## {escape(verdict(report))}", "")
    for text in filter(None, (new_or_worse(report), *report.opening)):
        yield from (escape(text), "")
    if report.assumed_nodes:
        yield from (f"Assumed nodes: {code(' '.join(report.assumed_nodes))}", "")
    problems = [trial.headline for trial in report.not_judged]
    for text in [*report.why_not_up, *problems, *(f"Warning: {text}" for text in survey.scenario.warnings)]:
        yield from (f"> {escape(text)}", "")
    if report.ranking:
        yield from ("### Uptime", "", *(f"    {line}" for line in report.ranking), "")
    yield from findings_markdown.lines(findings(report))
    folded = findings(report, is_folded=True)
    yield from findings_markdown.folded_lines(report.other_nodes if folded else report.fully_tried_nodes, folded)
    if report.not_checked:
        yield from (escape(report.not_checked), "")
    if rows := report.service_table():
        yield from ("### Services", "", "Longest own time down or degraded, over all seeds:", "", *table(rows), "")
        yield from (line for note in table_notes(report, rows) for line in (escape(note), ""))
    if rows := report.entry_table():
        yield from ("### Entry points", "", *table(rows), "")
    if routes := lost_routes(report):
        items = (f"- {escape(text)} again: {code(trial.command)}" for text, trial in routes)
        yield from (f"### {HEADING}", "", *items, "")
    for text in report.closing:
        yield from (escape(text), "")
    yield from ("<details><summary>Roles and assumptions</summary>", "")
    yield from (f"- Role {escape(line)}" for line in report.role_lines())
    yield from (f"- {escape(note)}" for note in report.notes())
    yield from ("", "</details>")
    if report.with_override is not None:
        yield from ("", f"With {code(report.override)}: {total_counts(report.with_override)}")
