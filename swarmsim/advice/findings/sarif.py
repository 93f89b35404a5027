"""Formats findings as SARIF 2.1.0, which code review tools show on the lines of the stack file."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any
from urllib.parse import quote

from swarmsim.blocks import Excerpt
from swarmsim.version import __version__
from .finding import Finding

_BASELINE_STATES = {"new": "new", "worse": "updated", "unchanged": "unchanged"}


def log(
    tool: str, findings: Sequence[Finding], default: Excerpt, problems: Sequence[str] = (), caveat: str = ""
) -> dict[str, Any]:
    """Return the log of one run of `tool`, such as `swarmsim plan`.

    `default` is the location of a finding without excerpts. `problems` say why the results are incomplete.
    `caveat` says on which assumption the verdict rests.
    """
    rules = {
        finding.code: {
            "id": finding.code,
            "shortDescription": {"text": finding.title or finding.code.replace("-", " ")},
            "properties": {"tags": list(finding.tags)},
        }
        for finding in findings
    }
    notifications = [{"level": "error", "message": {"text": _escape(text)}} for text in problems]
    if caveat:
        notifications.append({"level": "warning", "message": {"text": _escape(caveat)}})
    run = {
        "tool": {"driver": {"name": tool, "version": __version__, "rules": list(rules.values())}},
        "invocations": [{"executionSuccessful": not problems, "toolExecutionNotifications": notifications}],
        "results": [_result(finding, default) for finding in findings],
    }
    return {"version": "2.1.0", "$schema": "https://json.schemastore.org/sarif-2.1.0.json", "runs": [run]}


def _result(finding: Finding, default: Excerpt) -> dict[str, Any]:
    lines = [f"{finding.message}.", *finding.explanation]
    for fix in finding.fixes:
        lines += [f"{fix.label}: {fix.wording}", *fix.diff, *fix.caveats]
    lines += [f"again: {finding.command}"] if finding.command else []
    result = {
        "ruleId": finding.code,
        "level": "warning" if finding.level == "error" and not finding.fails else finding.level,
        "message": {"text": _escape("\n".join(lines))},
        "locations": [{"physicalLocation": _location(next(iter(finding.excerpts), default))}],
        "partialFingerprints": {"causeAndService/v1": f"{finding.code}:{','.join(finding.services)}"},
    }
    return result | ({"baselineState": _BASELINE_STATES[finding.baseline]} if finding.baseline else {})


def _location(excerpt: Excerpt) -> dict[str, Any]:
    path = Path(os.path.abspath(excerpt.file))
    is_inside = path.is_relative_to(Path.cwd())
    uri = quote(os.fsencode(path.relative_to(Path.cwd()).as_posix())) if is_inside else path.as_uri()
    return {"artifactLocation": {"uri": uri}, "region": {"startLine": max(1, excerpt.line)}}


def _escape(text: str) -> str:
    """Escape `[text](target)`, which would become a link, and braces, which would be placeholders."""
    return text.replace("](", "\\](").replace("{", "{{").replace("}", "}}")
