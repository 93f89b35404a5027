"""The findings of `survive` as SARIF 2.1.0, which code review tools show on the lines of the stack file."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any
from urllib.parse import quote

from ..compose import origin
from ..version import __version__
from .findings import Hit
from .report import Report, effect, trade_off, verb

_BASELINE_STATES = {"new": "new", "worse": "updated", "unchanged": "unchanged"}


def sarif(report: Report) -> dict[str, Any]:
    findings = report.survey.findings
    rules = [
        {
            "id": str(one.cause),
            "shortDescription": {"text": one.cause.summary},
            "properties": {"tags": [one.cause.category]},
        }
        for one in findings
    ]
    problems = [*report.why_not_up, *(trial.headline for trial in report.not_judged)]
    notifications = [{"level": "error", "message": {"text": _text(text)}} for text in problems]
    run = {
        "tool": {"driver": {"name": "swarmsim survive", "version": __version__, "rules": rules}},
        "invocations": [{"executionSuccessful": not problems, "toolExecutionNotifications": notifications}],
        "results": [_result(report, hit) for finding in findings for hit in report.distinct(finding.hits)],
    }
    return {"version": "2.1.0", "$schema": "https://json.schemastore.org/sarif-2.1.0.json", "runs": [run]}


def _result(report: Report, hit: Hit) -> dict[str, Any]:
    cause, service = hit.key
    lines = [f"{cause.summary}: {report.what(hit)}"]
    for remedy in report.remedies(hit):
        changes = ", ".join(fix.change for fix in remedy.fixes)
        cost = trade_off(remedy) and f" (trade-off: {trade_off(remedy)})"
        lines.append(f"{verb(remedy)}: {changes}: {effect(remedy)}{cost}")
    result = {
        "ruleId": str(cause),
        "level": "error" if hit.fails else "warning",
        "message": {"text": _text("\n".join([*lines, f"repeat with: {hit.trial.command}"]))},
        "locations": [{"physicalLocation": _location(report, hit)}],
        "partialFingerprints": {"causeAndService/v1": f"{cause}:{report.short_name(service)}"},
    }
    return result | ({"baselineState": _BASELINE_STATES[hit.baseline]} if hit.baseline else {})


def _location(report: Report, hit: Hit) -> dict[str, Any]:
    """The line to change, or else that of the service."""
    service = hit.problem.service
    stack = report.survey.scenario.stack.of(service)
    fixes = (fix for remedy in report.remedies(hit) for fix in remedy.fixes)
    where = next((fix.where for fix in fixes if fix.where and fix.service == service), None)
    where = where or origin.locate(stack, ("services", stack.short(service)))
    path = Path(os.path.abspath(where.file))
    is_inside = path.is_relative_to(Path.cwd())
    uri = quote(os.fsencode(path.relative_to(Path.cwd()).as_posix())) if is_inside else path.as_uri()
    return {"artifactLocation": {"uri": uri}, "region": {"startLine": max(1, where.line)}}


def _text(text: str) -> str:
    """`[text](target)` would be a link."""
    return text.replace("](", "\\](")
