"""Formats diagnostics as SARIF 2.1.0, which code review tools show on the lines of the stack file."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any
from urllib.parse import quote

from swarmsim.blocks import Excerpt
from swarmsim.version import __version__
from .diagnostic import Diagnostic

_BASELINE_STATES = {"new": "new", "worse": "updated", "unchanged": "unchanged"}


def log(
    tool: str, diagnostics: Sequence[Diagnostic], default: Excerpt, problems: Sequence[str] = (), caveat: str = ""
) -> dict[str, Any]:
    """Return the log of one run of `tool`, such as `swarmsim plan`.

    `default` is the location of a diagnostic without excerpts. `problems` say why the results are incomplete.
    `caveat` says on which assumption the verdict rests.
    """
    rules = {
        diagnostic.code: {
            "id": diagnostic.code,
            "shortDescription": {"text": diagnostic.title or diagnostic.code.replace("-", " ")},
            "properties": {"tags": list(diagnostic.tags)},
        }
        for diagnostic in diagnostics
    }
    notifications = [{"level": "error", "message": {"text": _escape(text)}} for text in problems]
    if caveat:
        notifications.append({"level": "warning", "message": {"text": _escape(caveat)}})
    run = {
        "tool": {"driver": {"name": tool, "version": __version__, "rules": list(rules.values())}},
        "invocations": [{"executionSuccessful": not problems, "toolExecutionNotifications": notifications}],
        "results": [_result(diagnostic, default) for diagnostic in diagnostics],
    }
    return {"version": "2.1.0", "$schema": "https://json.schemastore.org/sarif-2.1.0.json", "runs": [run]}


def _result(diagnostic: Diagnostic, default: Excerpt) -> dict[str, Any]:
    lines = [f"{diagnostic.message}.", *diagnostic.explanation]
    for suggestion in diagnostic.suggestions:
        lines += [f"{suggestion.label}: {suggestion.text}", *suggestion.diff, *suggestion.caveats]
    lines += [f"repeat with: {diagnostic.command}"] if diagnostic.command else []
    result = {
        "ruleId": diagnostic.code,
        "level": "warning" if diagnostic.level == "error" and not diagnostic.fails else diagnostic.level,
        "message": {"text": _escape("\n".join(lines))},
        "locations": [{"physicalLocation": _location(next(iter(diagnostic.excerpts), default))}],
        "partialFingerprints": {"causeAndService/v1": f"{diagnostic.code}:{','.join(diagnostic.services)}"},
    }
    return result | ({"baselineState": _BASELINE_STATES[diagnostic.baseline]} if diagnostic.baseline else {})


def _location(excerpt: Excerpt) -> dict[str, Any]:
    path = Path(os.path.abspath(excerpt.file))
    is_inside = path.is_relative_to(Path.cwd())
    uri = quote(os.fsencode(path.relative_to(Path.cwd()).as_posix())) if is_inside else path.as_uri()
    return {"artifactLocation": {"uri": uri}, "region": {"startLine": max(1, excerpt.line)}}


def _escape(text: str) -> str:
    """Escape `[text](target)`, which would become a link."""
    return text.replace("](", "\\](")
