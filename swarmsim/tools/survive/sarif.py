"""Formats the findings of `survive` as SARIF 2.1.0, which code review tools show on the lines of the stack file."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any
from urllib.parse import quote

from swarmsim.scenario.compose import origin
from swarmsim.version import __version__
from .findings import Symptom
from .report import Report, format_effect, remedy_kind, trade_off

_BASELINE_STATES = {"new": "new", "worse": "updated", "unchanged": "unchanged"}


def sarif(report: Report) -> dict[str, Any]:
    findings = report.survey.findings
    rules = [
        {
            "id": str(finding.cause),
            "shortDescription": {"text": finding.cause.summary},
            "properties": {"tags": [finding.cause.category]},
        }
        for finding in findings
    ]
    problems = [*report.why_not_up, *(trial.headline for trial in report.not_judged)]
    notifications = [{"level": "error", "message": {"text": _escape(text)}} for text in problems]
    run = {
        "tool": {"driver": {"name": "swarmsim survive", "version": __version__, "rules": rules}},
        "invocations": [{"executionSuccessful": not problems, "toolExecutionNotifications": notifications}],
        "results": [_result(report, symptom) for finding in findings for symptom in report.distinct(finding.symptoms)],
    }
    return {"version": "2.1.0", "$schema": "https://json.schemastore.org/sarif-2.1.0.json", "runs": [run]}


def _result(report: Report, symptom: Symptom) -> dict[str, Any]:
    cause, service = symptom.key
    lines = [f"{cause.summary}: {report.describe(symptom)}"]
    for remedy in report.remedies(symptom):
        changes = ", ".join(fix.change for fix in remedy.fixes)
        cost = f" (trade-off: {trade_off(remedy)})" if trade_off(remedy) else ""
        lines.append(f"{remedy_kind(remedy)}: {changes}: {format_effect(remedy)}{cost}")
    result = {
        "ruleId": str(cause),
        "level": "error" if symptom.fails else "warning",
        "message": {"text": _escape("\n".join([*lines, f"repeat with: {symptom.trial.command}"]))},
        "locations": [{"physicalLocation": _location(report, symptom)}],
        "partialFingerprints": {"causeAndService/v1": f"{cause}:{report.short_name(service)}"},
    }
    return result | ({"baselineState": _BASELINE_STATES[symptom.baseline]} if symptom.baseline else {})


def _location(report: Report, symptom: Symptom) -> dict[str, Any]:
    """Return the line that a fix changes, or else the line of the service."""
    service = symptom.problem.service
    stack = report.survey.scenario.stack.part_defining(service)
    fixes = (fix for remedy in report.remedies(symptom) for fix in remedy.fixes)
    where = next((fix.where for fix in fixes if fix.where and fix.service == service), None)
    where = where or origin.locate(stack, ("services", stack.short_name(service)))
    path = Path(os.path.abspath(where.file))
    is_inside = path.is_relative_to(Path.cwd())
    uri = quote(os.fsencode(path.relative_to(Path.cwd()).as_posix())) if is_inside else path.as_uri()
    return {"artifactLocation": {"uri": uri}, "region": {"startLine": max(1, where.line)}}


def _escape(text: str) -> str:
    """Escape `[text](target)`, which would become a link."""
    return text.replace("](", "\\](")
