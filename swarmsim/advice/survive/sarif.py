"""Formats the findings of `survive` as SARIF 2.1.0, which code review tools show on the lines of the stack file."""

from dataclasses import replace
from typing import Any

from swarmsim.advice.findings.excerpts import excerpt
from swarmsim.advice.findings.finding import Finding
from swarmsim.advice.findings.kinds import KINDS
from swarmsim.advice.findings.sarif import log
from swarmsim.blocks import Excerpt
from swarmsim.scenario.compose import origin
from .blocks import all_groups, as_finding
from .findings import Symptom
from .report import Report
from .trial import SymptomKey


def sarif(report: Report) -> dict[str, Any]:
    # A symptom that both shapes have is one result, that of the shape on which it is worse.
    by_key: dict[SymptomKey, Finding] = {}
    for own, symptoms in all_groups(report):
        for symptom in symptoms:
            if own.is_folded or symptom.key not in by_key:
                by_key[symptom.key] = _result(own, symptom)
    problems = [*report.why_not_up, *(trial.headline for trial in report.not_judged)]
    default = excerpt(report.survey.scenario.stack, ("services",))
    return log(
        "swarmsim survive",
        list(by_key.values()),
        default,
        problems,
        " ".join([*report.why_unknown, report.caveat]).strip(),
    )


def _result(report: Report, symptom: Symptom) -> Finding:
    """Describe one service, on the line that a fix changes or else on that of the service."""
    service = symptom.problem.service
    stack = report.survey.scenario.stack.part_defining(service)
    fixes = (fix for remedy in report.remedies(symptom) for fix in remedy.fixes)
    where = next((fix.where for fix in fixes if fix.where and fix.service == service), None)
    where = where or origin.locate(stack, ("services", stack.short_name(service)))
    finding = as_finding(report, [symptom], everything=True)
    return replace(finding, help=KINDS[symptom.problem.cause].help, excerpts=(Excerpt(where.file, where.line, ""),))
