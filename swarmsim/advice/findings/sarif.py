"""Formats findings as SARIF 2.1.0, which code review tools show on the lines of the stack file."""

import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any
from urllib.parse import quote

from swarmsim.api.grouping import group_pairs
from swarmsim.blocks import Excerpt
from swarmsim.version import __version__
from .finding import LEVELS, Finding, Level

_BASELINE_STATES = {"new": "new", "worse": "updated", "unchanged": "unchanged"}


def log(
    tool: str, findings: Sequence[Finding], default: Excerpt, problems: Sequence[str] = (), caveat: str = ""
) -> dict[str, Any]:
    """Return the log of one run of `tool`, such as `swarmsim plan`.

    `default` is the location of a finding without excerpts. `problems` say why the results are incomplete.
    `caveat` says on which assumption the verdict rests.
    """
    rules = {finding.code: _rule(finding) for finding in findings}
    # GitHub identifies an alert by its rule and its line, so the findings that share both are one result.
    places = (next(iter(finding.excerpts), default) for finding in findings)
    by_line = group_pairs(((f.code, p.file, max(1, p.line)), f) for f, p in zip(findings, places, strict=True))
    notifications = [{"level": "error", "message": {"text": _escape(text)}} for text in problems]
    if caveat:
        notifications.append({"level": "warning", "message": {"text": _escape(caveat)}})
    run = {
        "tool": {"driver": {"name": tool, "version": __version__, "rules": list(rules.values())}},
        "invocations": [{"executionSuccessful": not problems, "toolExecutionNotifications": notifications}],
        "columnKind": "unicodeCodePoints",
        "results": [_result(own, file, line) for (_, file, line), own in by_line.items()],
    }
    return {"version": "2.1.0", "$schema": "https://json.schemastore.org/sarif-2.1.0.json", "runs": [run]}


def _rule(finding: Finding) -> dict[str, Any]:
    title = finding.title or finding.code.replace("-", " ")
    return {
        "id": finding.code,
        "shortDescription": {"text": title},
        "fullDescription": {"text": f"{finding.code}: {title}."},
        "help": {"text": _escape(finding.help or title)},
        "properties": {"tags": list(finding.tags)},
    }


def _result(findings: Sequence[Finding], file: str, line: int) -> dict[str, Any]:
    code, services = findings[0].code, dict.fromkeys(name for each in findings for name in each.services)
    levels: list[Level] = ["warning" if each.level == "error" and not each.fails else each.level for each in findings]
    result = {
        "ruleId": code,
        "level": min(levels, key=LEVELS.index),
        "message": {"text": _escape("\n\n".join(map(_text, findings)))},
        "locations": [{"physicalLocation": _location(Path(os.path.abspath(file)), line)}],
        "partialFingerprints": {"causeAndService/v1": f"{code}:{','.join(services)}"},
    }
    states = [state for name, state in _BASELINE_STATES.items() if any(each.baseline == name for each in findings)]
    return result | ({"baselineState": states[0]} if states else {})


def _text(finding: Finding) -> str:
    lines = [f"{finding.message}.", *finding.explanation]
    for fix in finding.fixes:
        lines += [f"{fix.label}: {fix.wording}", *fix.diff, *fix.caveats]
    lines += [f"again: {finding.command}"] if finding.command else []
    return "\n".join(lines)


def _location(path: Path, line: int) -> dict[str, Any]:
    """Mark the start of a line. The path starts at the root of the git repository, or else in the current folder."""
    here = Path.cwd()
    repositories = (folder for folder in (here, *here.parents, *path.parents) if os.path.exists(folder / ".git"))
    root = next((folder for folder in (*repositories, here) if path.is_relative_to(folder)), None)
    uri = quote(os.fsencode(path.relative_to(root).as_posix())) if root else path.as_uri()
    region = {"startLine": line, "startColumn": 1, "endLine": line, "endColumn": 2}  # its length may reveal a secret's
    return {"artifactLocation": {"uri": uri}, "region": region}


def _escape(text: str) -> str:
    """Escape `[text](target)`, which would become a link, and braces, which would be placeholders."""
    return text.replace("](", "\\](").replace("{", "{{").replace("}", "}}")
