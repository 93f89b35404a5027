"""Assembles the viewer's page from the HTML of its header and timeline, the run's data, and the browser's code.

Nothing in the page depends on when or where it was written. Its content security policy allows only this code and this
style, by their hashes, so no other script runs and nothing is loaded. The "picture" is the page's animated view of the
cluster.

Without JavaScript, a report shows the verdicts and the timeline. Each violated check links to its event (`#e=229`). A
scenario that expects a violation is headed VIOLATED or SAFE. A trace without verdicts still shows violations of Raft
safety and of task transitions, because its events prove them.
"""

from __future__ import annotations

import json
import re
from base64 import b64encode
from collections.abc import Mapping, Sequence
from functools import cache
from hashlib import sha256
from html import escape
from importlib.resources import files
from string import Template
from typing import Any, NamedTuple

from swarmsim.text import capitalize_first, format_run_time, format_timestamp, natural_key
from swarmsim.trace.recorder import Trace
from swarmsim.world.cluster import ClusterDescription
from ..checks.explanations import explain_all
from ..checks.impact import describe_impact
from ..checks.outcome import Finding
from ..checks.reservations import qualifiers
from ..checks.result import RunResult
from ..checks.rows import VerdictRow, verdict_rows
from ..checks.verdict import NOTHING_SEEN, Explanation, Verdict
from ..history import History
from ..history.long_runs import is_long
from ..report.columns import format_cell, short_names
from ..report.lost_data import find_missing_data
from ..report.page import facts, remarks
from ..report.requests import request_table
from ..report.saved import saved_application, saved_result
from ..report.summary import describe_worst_data_loss
from ..report.tested_causes import Statement, describe_cause
from .answer import sentence_html
from .data import Json, run_data
from .markup import with_code, with_units
from .pace import initial_pace
from .recording import Recording
from .uptime import answer_html, uptime_html
from .verdict_rows import rows_html

#: The JavaScript modules of every page. Each module comes after those that it imports.
SHARED_MODULES = (
    "dom.js", "model.js", "docker.js", "state.js", "health.js", "recording.js", "captions.js", "lanes.js", "ring.js",
    "raft_logs.js", "raft_clients.js", "view_raft.js", "view_cluster.js", "view_pipeline.js", "view_gossip.js",
    "picture.js", "inspector.js", "details.js", "page.js",
)  # fmt: skip
MODULES = (*SHARED_MODULES, "calls.js", "main.js")
LIVE_MODULES = (*SHARED_MODULES, "action_form.js", "action_text.js", "actions.js", "shortcuts.js", "live.js")
#: The maximum number of nodes that get a column in the timeline table.
MAX_COLUMNS = 8
#: The maximum number of verdicts on the first screen.
MAX_FAILURES = 3
#: The height of the page in a notebook, in pixels.
NOTEBOOK_HEIGHT = 760


class Extension(NamedTuple):
    """Code and style to add to a live page.

    `code` runs in the scope of the page's own modules, and must start the page with `openLive(transport)`. `policy`
    holds the content security policy directives that its transport needs.
    """

    code: str
    style: str = ""
    policy: str = "connect-src 'self'"


#: The page of `swarmsim play`, which sends its requests to the relative URL `api`.
LOCAL = Extension("openLocal();")


class Page(str):
    """The HTML of a page, as a string that a notebook displays in a frame."""

    __slots__ = ()

    def _repr_html_(self) -> str:
        return (
            f'<iframe srcdoc="{escape(self)}" sandbox="allow-scripts" title="swarmsim" '
            f'style="width: 100%; height: {NOTEBOOK_HEIGHT}px; border: 0"></iframe>'
        )

    def __repr__(self) -> str:
        return f"Page({len(self):,} characters)"


def page(result: RunResult, cluster: ClusterDescription | None = None, recording: Recording | None = None) -> Page:
    """Return the page of a run. Without a `recording` of the run, the picture shows no messages and no timers."""
    scenario = result.scenario
    missing_data = find_missing_data(result)
    data = run_data(result.history, result.verdicts, scenario, missing_data)
    data["picture"] = _picture_settings(result.history, result.state, cluster, recording)
    disabled_rules = scenario.data.get("without") if scenario.without else None
    commands = {"Again": result.again}
    # The second command reruns the scenario with its first disabled rule enabled.
    if disabled_rules and "--with" not in result.again and result.again.endswith(f"--seed {result.seed}"):
        commands["With the rule enabled"] = f"{result.again} --with {disabled_rules[0]}"
    question = capitalize_first(scenario.question) or scenario.name
    summary = [result.state, *map(str, describe_impact(result.history)), *facts(result), f"digest {result.digest[:12]}"]
    return render_report(
        data=data,
        history=result.history,
        question=question,
        summary=summary,
        verdicts=result.verdicts,
        remarks=remarks(result),
        notes=qualifiers(result),
        findings=result.judgement.findings,
        data_loss=describe_worst_data_loss(result.history, missing_data),
        tested={name: describe_cause(result, name, cause) for name, cause in result.tested_causes.items()},
        commands=commands,
        rows=verdict_rows(result),
    )


def _picture_settings(
    history: History, state: str, cluster: ClusterDescription | None, recording: Recording | None
) -> Json:
    """Return the initial settings of the picture. A run without services opens in the Raft view."""
    whole_run_in_a_minute = {"speed": history.end / 60e6 if history.end else 1}
    return {
        "recording": None if recording is None else recording.rows_since(),
        "pace": whole_run_in_a_minute if cluster is None else initial_pace(cluster),
        "view": "cluster" if history.services.by_name else "raft",
        "heartbeats": cluster is not None and cluster.probes == "exact",
        "failed": state != "PASS",
    }


def live_page(extension: Extension = LOCAL) -> Page:
    """Return the page for a live simulation, whose data comes from a session."""
    return _fill_template(
        bundle_script(LIVE_MODULES, extension.code),
        extension,
        kind="live",
        title="swarmsim",
        result="<p>This page needs JavaScript.</p>",
        heads="<th>seconds</th><th>event</th>",
    )


def _fill_template(code: str, extension: Extension | None = None, **parts: str) -> Page:
    style = read_static("style.css") + read_static("picture.css") + (extension.style if extension else "")
    policy = f"default-src 'none'; script-src {csp_hash(code)}; style-src {csp_hash(style)}; base-uri 'none'; "
    policy += "form-action 'none'" + (f"; {extension.policy}" if extension else "")
    template = Template(read_static("page.html"))
    empty = dict.fromkeys(template.get_identifiers(), "")
    return Page(template.substitute(empty | parts, policy=policy, style=style, script=code))


def page_of_trace(trace: Trace, name: str) -> Page:
    """Return the page of a saved trace, with the verdicts that it records, or a warning if it has none."""
    history, saved = History(trace), saved_result(trace)
    history.application = saved_application(trace)
    worst = [] if saved.is_truncated else map(str, describe_impact(history))  # an outage may outlast the trace
    summary = [saved.state, *worst, *(saved.facts or [format_run_time(history.end)])]
    summary += [f"digest {saved.digest[:12]}"] if saved.digest else []
    summary.append(f"replayed from {name}")
    question = capitalize_first(saved.question) or name
    commands = {"Again": saved.again} if saved.again else {}
    data = run_data(history, saved.verdicts) | {"picture": _picture_settings(history, saved.state, None, None)}
    return render_report(
        data=data,
        history=history,
        question=question,
        summary=summary,
        verdicts=saved.verdicts,
        remarks=saved.remarks,
        notes=saved.qualifiers,
        findings=saved.findings,
        data_loss=saved.data_loss or describe_worst_data_loss(history, ()),
        commands=commands,
        warnings=saved.warnings,
        rows=saved.rows,
    )


def render_report(
    data: Json,
    history: History,
    question: str,
    summary: Sequence[str],
    verdicts: Sequence[Verdict],
    remarks: Sequence[str],
    commands: Mapping[str, str],
    warnings: Sequence[str] = (),
    notes: Sequence[str] = (),
    findings: Sequence[Finding] = (),
    data_loss: str = "",
    tested: Mapping[str, Sequence[Statement]] | None = None,
    rows: Sequence[VerdictRow] = (),
) -> Page:
    names = sorted((node["name"] for node in data["nodes"][:MAX_COLUMNS]), key=natural_key)
    headings = ["seconds", *short_names(names), "event"]
    badges = _badges(summary[0], verdicts, notes)
    verdict_items = "".join(map(_verdict_html, _merge_passed(data["verdicts"])))
    result = [
        f'<h2>Result</h2><p class="facts">{escape(" · ".join(summary))}</p>',
        *(f'<p class="remark">{with_code(text)}</p>' for text in remarks),
        rows_html(history, rows),
        f'<ul class="verdicts" aria-label="Verdicts">{verdict_items}</ul>',
        *(f"<p>{label}: <code>{escape(command)}</code></p>" for label, command in commands.items()),
    ]
    return _fill_template(
        bundle_script(),
        title=escape(f"{question} · swarmsim"),
        kind="raft" if data["raft"] else "",
        question=escape(question),
        outcome="".join(f'<a class="badge {escape(kind)}" href="#details">{escape(text)}</a>' for kind, text in badges),
        warnings="".join(f'<p class="bad remark">Warning: {with_code(text)}.</p>' for text in warnings),
        failures=_failures_html(verdicts, data["verdicts"], history, tested or {}),
        answer=answer_html(history) if is_long(history) else sentence_html(history, verdicts, findings, data_loss),
        uptime=uptime_html(history) if is_long(history) else "",
        to_uptime='<a class="to-uptime outcome" href="#top">Uptime ↑</a>' if is_long(history) else "",
        result="\n".join(result),
        heads="".join(f"<th>{escape(heading)}</th>" for heading in headings),
        story="".join(_timeline_row(history, names, *line) for line in data["story"]),
        requests=_table(request_table(history)),
        legend=escape(_legend(data["raft"])),
        data=embed_json(data),
    )


def _badges(state: str, verdicts: Sequence[Verdict], notes: Sequence[str]) -> list[tuple[str, str]]:
    """Return the badges next to the question, as (the state that sets the color, text).

    A scenario that expects a violation passes when a check is violated. Its badge says what happened to that check, and
    the run's own state is added only if something else did not pass. A PASS with `notes` is not green.
    """
    expected = [verdict for verdict in verdicts if verdict.violates and verdict.state != "UNKNOWN"]
    badges = []
    for verdict in expected:
        if verdict.state == "PASS":
            badges.append(("FAIL", f"VIOLATED: {verdict.violates}, as expected"))
        else:
            badges.append(("PASS", f"SAFE: {verdict.violates} is not violated"))
    other_states = {str(verdict.state) for verdict in verdicts if verdict not in expected} - {"PASS"}
    if other_states or not expected:
        badges.append(("QUALIFIED" if notes and state == "PASS" else state, state))
    return badges + ([("QUALIFIED", "; ".join(notes))] if notes else [])


def _table(rows: Sequence[Sequence[str]]) -> str:
    """Return an HTML table whose first row has the headings, or "" if there are no rows."""
    if not rows:
        return ""
    headings = "".join(f"<th>{escape(text)}</th>" for text in rows[0])
    body = "".join("<tr>" + "".join(f"<td>{escape(text)}</td>" for text in row) + "</tr>" for row in rows[1:])
    return f'<table class="requests"><thead><tr>{headings}</tr></thead><tbody>{body}</tbody></table>'


def _legend(raft: bool) -> str:
    roles = "L leader, F follower, C candidate"
    if raft:
        return f"{roles}; T2 in term 2; × off"
    return f"{roles}; ▪2 two running containers; × off; D marked DOWN; ? UNKNOWN"


def _merge_passed(verdicts: Sequence[Json]) -> list[Json]:
    """Combine the standard checks that passed into one line."""
    passed = [v for v in verdicts if v["quiet"]]
    names = ", ".join(v["name"] for v in passed)
    combined = {"state": "PASS", "name": names, "seen": NOTHING_SEEN, "more": [], "link": ""}
    return [v for v in verdicts if v not in passed] + ([combined] if passed else [])


def _failures_html(
    verdicts: Sequence[Verdict], encoded: Sequence[Json], history: History, tested: Mapping[str, Sequence[Statement]]
) -> str:
    """Return the verdicts for the first screen: those that did not pass, and those that have a caveat."""
    links = {id(verdict): data["link"] for verdict, data in zip(verdicts, encoded, strict=True)}
    shown = explain_all(verdicts, history)
    shown += [(v, Explanation(v.name, (v.seen,))) for v in verdicts if v.caveat]
    lines = []
    for verdict, explanation in shown[:MAX_FAILURES]:
        title = _linked(explanation.headline, links[id(verdict)])
        sentences = [with_units(" ".join(explanation.sentences)), *map(_statement_html, tested.get(verdict.name, ()))]
        lines.append(f'<b class="bad">{verdict.state}</b> <b>{title}</b>. {"<br>".join(sentences)}')
    if len(shown) > MAX_FAILURES:
        lines.append(_linked(f"and {len(shown) - MAX_FAILURES} more that did not pass", "#details"))
    return "".join(f'<p class="failure outcome scripts">{line}</p>' for line in lines)


def _statement_html(statement: Statement) -> str:
    quoted = filter(None, [*(entry.text.removeprefix("- ") for entry in statement.entries), statement.command])
    return " ".join([with_code(statement.text), *(f"<code>{escape(text)}</code>" for text in quoted)])


def _verdict_html(verdict: Json) -> str:
    text = _linked(f"{verdict['name']}: {verdict['seen']}", verdict["link"])
    details = "".join(f'<div class="more">{_linked(*detail)}</div>' for detail in verdict["more"])
    has_link = verdict["link"] or any(link for _, link in verdict["more"])
    is_expected = verdict["state"] == "PASS" and has_link and verdict["of_violation"]
    label = "EXPECTED" if is_expected else verdict["state"]
    return f'<li class="{verdict["state"]}"><b>{label}</b>{text}{details}</li>'


def _linked(text: str, link: str) -> str:
    return f'<a href="{link}">{with_code(text)}</a>' if link else with_code(text)


def _timeline_row(history: History, names: Sequence[str], at: int, seq: int, who: str, texts: Sequence[str]) -> str:
    headline, *details = texts
    text = f'<a href="#e={seq}">{escape(f"{who}: {headline}" if who else headline)}</a>'
    text += "".join(f'<div class="more">{escape(line)}</div>' for line in details)
    cells = "".join(f'<td class="cell">{escape(_cell(history, name, at))}</td>' for name in names)
    return f'<tr data-at="{at}" data-seq="{seq}"><td>{format_timestamp(at)}</td>{cells}<td>{text}</td></tr>'


def _cell(history: History, name: str, at: int) -> str:
    """Return a node's cell, with `T` before a term (in a Raft-only cluster) or `▪` before a container count."""
    prefix = " T" if history.is_raft_only else " ▪"
    return re.sub(r"(?=\d)", prefix, format_cell(history, name, at), count=1).strip()


def embed_json(data: Any) -> str:
    """Serialize data as JSON that is safe to embed in HTML."""
    text = json.dumps(data, ensure_ascii=False, check_circular=False, separators=(",", ":"))
    return text.replace("<", "\\u003c").replace("\u2028", "\\u2028").replace("\u2029", "\\u2029")


def csp_hash(text: str) -> str:
    return f"'sha256-{b64encode(sha256(text.encode()).digest()).decode()}'"


@cache
def read_static(name: str) -> str:
    return files(__package__).joinpath("static", name).read_text(encoding="utf-8")


@cache
def bundle_script(modules: Sequence[str] = MODULES, extra_code: str = "") -> str:
    """Join the modules into one script. Their top-level names are unique, so imports and exports can be dropped."""
    joined = "\n".join([*map(read_static, modules), extra_code, ""])
    joined = re.sub(r"^import [^;]*;\n", "", joined, flags=re.MULTILINE)
    return '"use strict";\n{\n' + re.sub(r"^export ", "", joined, flags=re.MULTILINE) + "}\n"
