"""Which existing files an output may replace: an empty file, or an earlier output of its own kind."""

from __future__ import annotations

import json
import os
import re
from contextlib import suppress

from ..files import KINDS, encoding_of, is_yaml, output_kind

#: Each kind of output, as messages name it. A scenario is never recognised, because people edit theirs.
NAMES = {
    **{kind: KINDS[kind] for kind in ("trace", "recording", "log", "baseline")},
    "html": "the HTML report of a run",
    "junit": "a JUnit report",
    "figure": "a figure of swarmsim",
    "csv": "a CSV file of sweep",
    "markdown": "a Markdown report of survive",
    "survive html": "an HTML report of survive",
    "override": "an override that changes nothing",
    **{f"{command} json": f"a JSON report of {command}" for command in ("run", "test", "explore", "survive", "sweep")},
}
#: How the reports of all releases begin. Traces, recordings, logs and baselines are recognised by `output_kind`.
_BEGINNINGS = {
    "html": r'<!DOCTYPE html>.{0,20000}?<title>[^<]*· swarmsim</title>.*?<script type="application/json" id="data">',
    "survive html": r"<!doctype html>.{0,20000}?<title>[^<]*swarmsim survive</title>",
    "junit": r"(<\?xml[^>]*>\s*)?<testsuites?\b",
    "figure": r"<\?xml.{0,20000}?<dc:title>swarmsim</dc:title>"
    r"|.PNG\r\n.{0,1000}?Software\0swarmsim|%PDF.*/Creator \(swarmsim\)",
    "markdown": r"## (PASS|FAIL)\\?: \d+ outage, \d+ data, ",
    "csv": r"[^\n]*\bseed,state,recovered\b",
    "override": r"# Written by `swarmsim survive --fix`\.\n# Deploy with[^\n]*\n(version:[^\n]*\n)?services: \{\}\s*\Z",
}
#: A JSON report has all these keys, in any order, because it may have been reformatted.
_JSON_KEYS = {
    "run json": {"file", "seed", "state", "lines", "digest"},
    "test json": {"outcomes", "expected", "reasons", "runs"},
    "explore json": {"outcomes", "expected", "reasons", "failures"},
    "survive json": {"file", "seeds", "assumed", "failures"},
    "sweep json": {"name", "runs_per_variant", "variants"},
}
#: Top-level keys that identify a scenario, a stack file or a file for `--nodes`, whatever the file is called.
_YAML_KEYS = r"""(^|\A\{\s*)["']?(cluster|services|managers)["']?:"""
#: Scripts create such files before the run, as in `echo {} > result.json`.
_EMPTY = r"(\{\}|\[\]|<\w+ ?/>)?\s*"
_MAX_BYTES = 1 << 22


def reason_to_keep(path: str, kind: str) -> str | None:
    """Why an output of this kind must not replace this existing file, if it must not."""
    with open(path, "rb") as stream:
        data = stream.read(_MAX_BYTES)
    text, is_whole = data.decode(encoding_of(data), "replace").lstrip(), len(data) < _MAX_BYTES
    found = _kind_of(text, is_whole)
    if found == kind == "log" and encoding_of(data) == "utf-16":
        return "is UTF-16 and cannot be appended to; save it as UTF-8"
    if found == kind or (is_whole and re.fullmatch(_EMPTY, text)):
        return None
    if kind not in NAMES or kind == "override":
        return "already exists and is not overwritten"
    if found is not None:
        return f"is {NAMES[found]} and is not overwritten by {NAMES[kind]}"
    if is_yaml(path) or is_yaml(os.path.realpath(path)) or re.search(_YAML_KEYS, text, re.MULTILINE):
        return "is a YAML file and is not overwritten; is the name of the output file missing?"
    if kind in ("log", "baseline"):  # their readers have more exact errors
        return None
    return f"is not {NAMES[kind]} and is not overwritten"


def _kind_of(text: str, is_whole: bool) -> str | None:
    if (kind := output_kind(text)) in NAMES:
        return kind
    if not text.startswith("{"):
        return next((kind for kind, pattern in _BEGINNINGS.items() if re.match(pattern, text, re.DOTALL)), None)
    keys = set() if is_whole else set(re.findall(r'"(\w+)" ?:', text))
    with suppress(ValueError, RecursionError):
        keys = set(json.loads(text))
    return next((kind for kind, needed in _JSON_KEYS.items() if needed <= keys), None)


__all__ = ["reason_to_keep"]
