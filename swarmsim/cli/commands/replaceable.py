"""Decides whether an output may replace an existing file: only an empty file, or an output of the same kind.

The kind is recognized by the content. Different commands' reports in one format are of one kind, and another tool's
JUnit report counts as a JUnit report. A report to which the user has added a top-level key or a column is kept, and so
is a CSV file with the column of a `--measure` function that the new sweep lacks.
"""

import csv
import json
import os
import re
from collections.abc import Collection
from contextlib import suppress

from swarmsim.files import (
    OUTPUT_KINDS,
    decode_text,
    decompressed_start,
    encoding_of,
    is_yaml,
    limited_lines,
    output_kind,
    read_start,
)
from swarmsim.text import describe_value

#: The name of each kind of output in messages. Scenarios are never recognized as outputs, because people edit them.
NAMES = {
    **{kind: OUTPUT_KINDS[kind] for kind in ("trace", "recording", "log", "baseline")},
    "html": "the HTML report of a run",
    "junit": "a JUnit report",
    "figure": "a figure of swarmsim",
    "csv": "a CSV file of sweep",
    "grades": "a CSV file of lab grade",
    "gradebook": "a gradebook of lab grade",
    "gradescope": "a Gradescope report of lab grade",
    "lab log": "a log of lab check",
    "markdown": "a Markdown report of survive",
    "survive html": "an HTML report of survive",
    "sarif": "a SARIF report of survive",
    "plan markdown": "a Markdown report of plan",
    "plan sarif": "a SARIF report of plan",
    "plan json": "a JSON report of plan",
    "why json": "a JSON report of why",
    "lab json": "a JSON report of lab",
    "survive baseline": "a baseline of survive",
    "times": "a file of container times",
    "override": "an override that changes nothing",
    **{f"{command} json": f"a JSON report of {command}" for command in ("run", "test", "explore", "survive", "sweep")},
    "validate json": "a JSON report of validate",
    "diff json": "a JSON report of diff",
}
#: Reports in one of these formats replace each other, whichever commands write them.
_SHARED_FORMATS = ("json", "html", "markdown", "sarif")
#: Patterns for the start of each kind of report, in all releases. `output_kind` recognizes traces, recordings, logs and
#: baselines.
_SIGNATURES = {
    "html": r'<!DOCTYPE html>.{0,20000}?<title>[^<]*· swarmsim</title>.*?<script type="application/json" id="data">',
    "survive html": r"<!doctype html>.{0,20000}?<title>[^<]*swarmsim survive</title>",
    "junit": r"(<\?xml[^>]*>\s*)?<testsuites?\b",
    "figure": r"<\?xml.{0,20000}?<dc:title>swarmsim</dc:title>"
    r"|.PNG\r\n.{0,1000}?Software\0swarmsim|%PDF.*/Creator \(swarmsim\)",
    "markdown": r"## (PASS|FAIL)\\?: (\d+ outage, \d+ data, |[^\n]*\n\n[^\n]*: \d+ services? on (one node|\d+ man))",
    "plan markdown": r"## (PASS|FAIL): [^\n]*\n\nPlan for the stack ",
    "csv": r"[^\n]{0,65536}\bseed,state,recovered\b",
    "grades": r"submission,stage,state,passed,runs,failure,again(,score(,points(,notes)?)?)?\r?\n",
    "gradebook": r"student,[^\n]*,total,deductions,notes\b",
    "lab log": r"swarmsim lab check: every call",
    "times": r"# Container times, written by `swarmsim times`\.[^\n]*\n# Saved by swarmsim [^\n]*\n(version:[^\n]*\n)?"
    r"x-sim-times:\r?\n(  [^\n#]*\}\r?\n)*\Z",
    "override": r"# Written by `swarmsim survive --fix`\.\n# Deploy with[^\n]*\n(# Saved by swarmsim [^\n]*\n)?"
    r"(version:[^\n]*\n)?services: \{\}\s*\Z",
}
#: For a Markdown report: patterns for the start of the line that closes it, and of any that swarmsim may write after
#: that. The earliest reports of `survive` have no closing line.
_LAST_LINES = {"plan markdown": ("(again:|Repeat with) `",), "markdown": ("</details>", "With `")}
#: A JSON report has all these keys, in any order, because it may have been reformatted.
_JSON_KEYS = {
    "run json": {"file", "seed", "state", "lines", "digest"},
    "test json": {"outcomes", "expected", "reasons", "runs"},
    "explore json": {"outcomes", "expected", "reasons", "failures"},
    "survive json": {"file", "seeds", "assumed", "failures"},
    "sarif": {"version", "$schema", "runs"},
    "plan json": {"file", "stack", "services", "refused"},
    "why json": {"now", "swarm", "services", "nodes", "remarks", "file_kind", "swarmsim"},
    "sweep json": {"name", "runs_per_variant", "variants"},
    "lab json": {"lab", "submissions", "file_kind", "swarmsim"},
    "validate json": {"files", "file_kind", "swarmsim"},
    "diff json": {"runs", "identical", "outcomes", "file_kind", "swarmsim"},
    "gradescope": {"score", "output", "output_format", "tests"},
}
#: The other top-level keys that any release has written. A key beyond these was added by the user.
_OTHER_JSON_KEYS = {
    "run json": {"outcome", "findings", "disabled", "unused", "downtime", "error", "again", "caveats", "causes"}
    | {"failures", "outages", "entry_points", "causes_by_entry"},
    "test json": {"broken_rules", "disabled", "unused", "untested_components"},
    "explore json": {"disabled", "situations", "unused", "write_faults", "excused", "components"},
    "survive json": {"nodes", "state", "comes_up", "warnings", "counts", "findings", "accepted", "fixed", "data_places"}
    | {"roles", "dependencies", "entry_points", "assumptions", "update_alternatives", "file_kind", "swarmsim"}
    | {"times", "failure_kinds", "causes", "shape", "one_node", "one_manager", "not_checked", "now", "ranking"}
    | {"fail_on", "protections", "addresses", "rare_outages"},
    "plan json": {"from", "nodes", "seeds", "state", "duration", "entry_points", "findings", "assumptions", "warnings"}
    | {"again", "file_kind", "swarmsim", "requests", "undo", "docker_exit_code", "shape", "one_node", "not_checked"}
    | {"now", "one_manager", "docker_client"},
    "sweep json": {"runs"},
}
#: Top-level keys that identify a scenario, a stack file or a file for `--nodes`, whatever the file is called.
_YAML_KEYS = r"""\n["']?(cluster|services|managers)["']?:"""
#: Placeholder contents that scripts write before the run, as in `echo {} > result.json`.
_EMPTY = r"(\{\}|\[\]|<\w+ ?/>)?\s*"
_MAX_BYTES = 1 << 22


def reason_to_keep(path: str, kind: str, measures: Collection[str] = ()) -> str | None:
    """Return the reason why an output of this kind must not replace the existing file, or None if it may.

    `measures` are the columns that a CSV file is about to get, which may include the user's own functions.
    """
    kind = "survive json" if kind == "survive baseline" else kind
    data = read_start(path, _MAX_BYTES)
    if kind == "trace" and path.lower().endswith(".gz"):
        data = decompressed_start(data, _MAX_BYTES)
    encoding = encoding_of(data)
    text = decode_text(data, "replace").lstrip()
    is_complete = len(data) < _MAX_BYTES
    existing = _detect_kind(text, is_complete)
    if existing == kind == "log" and encoding == "utf-16":
        return "is UTF-16 and cannot be appended to; save it as UTF-8"
    # Release 0.2.0 wrote the same bytes for a report and a baseline, so a file without a mark may be a baseline.
    if existing == "survive json" != kind and not re.search(r'"file_kind":\s*"survive report"', text):
        existing = "survive baseline"
    if existing and any(existing.endswith(name) and kind.endswith(name) for name in _SHARED_FORMATS):
        kind = existing
    try:
        if existing == kind and (added := _find_user_addition(path, kind, encoding, measures)):
            return f"has {added}, which this command does not write, and is not overwritten"
    except MemoryError:
        return "is too large to be checked for your own changes, and is not overwritten"
    if existing == kind or (is_complete and re.fullmatch(_EMPTY, text)):
        return None
    if kind not in NAMES or kind == "override":
        return "already exists and is not overwritten"
    if existing is not None:
        return f"is {NAMES[existing]} and is not overwritten by {NAMES[kind]}"
    lines = "\n" + text.removeprefix("{").lstrip()  # a search for a newline is much faster than one for `^`
    if is_yaml(path) or is_yaml(os.path.realpath(path)) or re.search(_YAML_KEYS, lines):
        return "is a YAML file and is not overwritten; is the name of the output file missing?"
    if kind in ("log", "baseline"):  # the code that reads these files reports more precise errors
        return None
    return f"is not {NAMES[kind]} and is not overwritten"


def _find_user_addition(path: str, kind: str, encoding: str, measures: Collection[str]) -> str | None:
    """Describe the first column, top-level key or last line that a user added to a report, or return None."""
    with open(path, encoding=encoding, errors="replace", newline="") as stream:
        if kind == "csv":
            with suppress(csv.Error):
                rows = csv.reader(limited_lines(stream))
                header = next(filter(None, rows), [])
                if added := _added_columns(header, measures):
                    return f"the column {describe_value(added[0])}" if added[0] else "a column without a name"
                if any(any(row[len(header) :]) for row in rows):
                    return "a column without a name"
        elif kind == "gradebook":
            from swarmsim.lab.check import lab_named
            from swarmsim.lab.sources import LABS

            stages = (stage for lab in LABS for stage in lab_named(lab).all_stages)
            known = {"student", *stages, "total", "deductions", "notes"}
            header = stream.readline(_MAX_BYTES).strip().split(",")
            return next((f"the column {describe_value(name)}" for name in header if name not in known), None)
        elif kind in _LAST_LINES:
            is_closed, last = False, ""
            for last in (
                line for line in limited_lines(stream) if line.strip() and not line.startswith("<!-- swarmsim")
            ):
                is_closed = is_closed or bool(re.match(_LAST_LINES[kind][0], last))
            if is_closed and not re.match("|".join(_LAST_LINES[kind]), last):
                return "text at its end"
        elif kind in _JSON_KEYS:
            with suppress(ValueError, RecursionError):
                keys = json.load(stream, object_hook=_keys_of)
                known = _JSON_KEYS[kind] | _OTHER_JSON_KEYS.get(kind, set()) | {"checksum"}
                return next((f"the key {describe_value(key)}" for key in keys if key not in known), None)
    return None


def _keys_of(data: dict[str, object]) -> tuple[str, ...]:
    """Keep no values, because a report can be large. Leave out SARIF's `properties` if they are only our checksum."""
    return tuple(key for key, value in data.items() if value != ("checksum",))


def _added_columns(header: list[str], measures: Collection[str]) -> list[str]:
    """Return the columns that a sweep does not write: all but its settings, `seed,state,recovered` and its measures."""
    from swarmsim.analysis.history.metrics import METRICS
    from swarmsim.scenario.files.file_kinds import TOP_KEYS

    state_index = header.index("state") if "state" in header else 0
    before, after = header[:state_index], header[state_index + 2 :]  # around `state,recovered`
    not_settings = [name for name in before if re.split(r"[.\[]", name)[0] not in TOP_KEYS]
    return not_settings + [name for name in after if name not in (*METRICS, *measures)]


def _detect_kind(text: str, is_complete: bool) -> str | None:
    if (kind := output_kind(text)) in NAMES:
        return kind
    if not text.startswith("{"):
        return next((kind for kind, pattern in _SIGNATURES.items() if re.match(pattern, text, re.DOTALL)), None)
    # A large file was read only in part and cannot be parsed, so its keys are found with a pattern.
    keys = set() if is_complete else set(re.findall(r'"(\w+)" ?:', text))
    with suppress(ValueError, RecursionError):
        keys = set(json.loads(text))
    json_kind = next((kind for kind, needed in _JSON_KEYS.items() if needed <= keys), None)
    if json_kind == "sarif" and '"swarmsim survive"' not in text:
        return "plan sarif" if '"swarmsim plan"' in text else None
    return json_kind
