"""Which existing files an output may replace: earlier reports, and files with nothing in them to lose."""

from __future__ import annotations

import os
import re

from ..files import KINDS, encoding_of, output_kind

#: How the reports of all releases begin. Traces and recordings are recognised by `output_kind`.
_REPORTS = {
    "HTML": r"<!(?i:doctype) html>.{0,20000}?<title>[^<]*(· swarmsim|swarmsim survive)</title>",
    "JUnit, of any tool": r"(<\?xml[^>]*>\s*)?<testsuites?\b",
    "SVG": r"<\?xml.{0,20000}?<dc:title>swarmsim</dc:title>",
    "PNG": r".PNG\r\n.{0,1000}?Software\0swarmsim",
    "PDF": r"%PDF.*/Creator \(swarmsim\)",
    "Markdown": r"## (PASS|FAIL)\\?: \d+ \w+, \d+ ",
    "CSV": r"[^\n]*\bseed,state,recovered,",
}
#: A JSON report has all the keys of one of these groups, in any order, because it may have been reformatted.
_JSON_REPORTS = (("seeds", "assumed", "failures"), ("outcomes", "reasons"), ("runs_per_variant",))
#: Top-level keys that identify a scenario, a stack file or a file for `--nodes`, whatever the file is called.
_YAML_KEYS = r"""(^|\A\{\s*)["']?(cluster|services|managers)["']?:"""


def reason_to_keep(path: str, is_updated: bool) -> str | None:
    """The error to show if this existing file must not be replaced.

    `is_updated`: it should be a log or a baseline, and their readers have more exact errors for other content.
    """
    with open(path, "rb") as stream:
        data = stream.read(1 << 22)
    text = data.decode(encoding_of(data), "replace").lstrip()
    kind = output_kind(text)
    if kind in ("log", "baseline") and not is_updated:
        return f"is {KINDS[kind]} and is not overwritten; choose another name for the output"
    if not text or kind not in (None, "markup") or _is_report(text):
        return None
    names = [name.lower() for name in (path, os.path.realpath(path))]
    if any(name.endswith((".yaml", ".yml")) for name in names) or re.search(_YAML_KEYS, text, re.MULTILINE):
        return "is a YAML file and is not overwritten; is the name of the output file missing?"
    if names[1].endswith(".py"):
        return "is a Python file and is not overwritten; choose another name for the output"
    if is_updated or _is_placeholder(names[1], text):
        return None
    return "is not a report of swarmsim and is not overwritten; choose another name for the output, or delete the file"


def _is_report(text: str) -> bool:
    if text.startswith("{"):
        return any(all(f'"{key}":' in text for key in keys) for keys in _JSON_REPORTS)
    return any(re.match(pattern, text, re.DOTALL) for pattern in _REPORTS.values())


def _is_placeholder(name: str, text: str) -> bool:
    """Scripts create such files before the run: `echo {} > result.json`, or `echo pending > report.html`."""
    is_named_report = name.endswith((".html", ".xml", ".svg", ".json", ".jsonl"))
    return is_named_report and re.fullmatch(r"(\{\}|\[\]|<\w+ ?/>|[\w .,-]{1,80})\s*", text) is not None


__all__ = ["reason_to_keep"]
