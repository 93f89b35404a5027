"""Assembles the viewer's page from the HTML of its header and timeline, the run's data, and the browser's code.

Nothing in the page depends on when or where it was written. Its content security policy allows only this code and this
style, by their hashes, so no other script runs and nothing is loaded. The "picture" is the page's animated view of the
cluster.

The result is the printed report's, word for word (`report.answer`). Without JavaScript, a report shows the result and
the timeline. A trace without verdicts still shows violations of Raft safety and of task transitions, because its events
prove them.
"""

import json
import re
from base64 import b64encode
from collections.abc import Sequence
from dataclasses import replace
from functools import cache
from hashlib import sha256
from html import escape
from importlib.resources import files
from string import Template
from typing import Any, NamedTuple

from swarmsim.text import capitalize_first, format_run_time, format_timestamp, natural_key
from swarmsim.trace.recorder import Trace
from swarmsim.world.cluster import ClusterDescription
from ..checks.impact import describe_impact
from ..checks.result import RunResult
from ..data.lost_data import find_missing_data
from ..history import History
from ..history.long_runs import is_long
from ..report.answer import answer_from_verdicts
from ..report.columns import format_cell, short_names, unwrapped
from ..report.requests import request_lines
from ..report.saved import SavedResult, result_to_save, saved_application, saved_result
from ..report.summary import service_lines
from .data import Json, run_data
from .markup import lines_html, with_code
from .pace import initial_pace
from .recording import Recording
from .uptime import uptime_html
from .verdict_rows import rows_html
from .verdicts import first_screen_html, opening_link, verdicts_html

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
    data = run_data(result.history, result.verdicts, scenario, find_missing_data(result))
    data["picture"] = _picture_settings(result.history, cluster, recording)
    saved = result_to_save(result)
    # The second command reruns the scenario with its first disabled rule enabled.
    disabled_rules = scenario.data.get("without") if scenario.without else None
    if disabled_rules and "--with" not in result.again and result.again.endswith(f"--seed {result.seed}"):
        command = f"With the rule enabled: `{result.again} --with {disabled_rules[0]}`"
        saved = replace(saved, remarks=(*saved.remarks, command))
    return render_report(data, result.history, saved, scenario.name)


def _picture_settings(history: History, cluster: ClusterDescription | None, recording: Recording | None) -> Json:
    """Return the initial settings of the picture. A run without services opens in the Raft view."""
    whole_run_in_a_minute = {"speed": history.end / 60e6 if history.end else 1}
    return {
        "recording": None if recording is None else recording.rows_since(),
        "pace": whole_run_in_a_minute if cluster is None else initial_pace(cluster),
        "view": "cluster" if history.services.by_name else "raft",
        "heartbeats": cluster is not None and cluster.probes == "exact",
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
    if saved.answer is None:
        with unwrapped():  # an outage may outlast a truncated trace
            harm = [*([] if saved.is_truncated else service_lines(history, is_brief=True)), *request_lines(history)]
        answer = answer_from_verdicts(saved.verdicts, history)._replace(harm=tuple(line.text for line in harm))
        impact = "" if saved.is_truncated else " · ".join(map(str, describe_impact(history)))
        saved = replace(saved, answer=answer._replace(last_line=impact))
    saved = replace(saved, facts=(*(saved.facts or [format_run_time(history.end)]), f"replayed from {name}"))
    data = run_data(history, saved.verdicts) | {"picture": _picture_settings(history, None, None)}
    return render_report(data, history, saved, name)


def render_report(data: Json, history: History, saved: SavedResult, name: str) -> Page:
    """Return the page of a result. `name` is its heading if it has no question."""
    answer = saved.answer or answer_from_verdicts(saved.verdicts, history)
    question = capitalize_first(saved.question) or name
    names = sorted((node["name"] for node in data["nodes"][:MAX_COLUMNS]), key=natural_key)
    facts = [saved.state, *saved.facts, *([f"digest {saved.digest[:12]}"] if saved.digest else [])]
    result = [
        f'<h2>Result</h2><p class="facts">{escape(" · ".join(facts))}</p>',
        lines_html([*(() if is_long(history) else answer.assumed), *answer.harm, *saved.remarks]),
        verdicts_html(saved, answer, history),
        rows_html(history, saved.rows),
        f"<p>again: <code>{escape(saved.again)}</code></p>" if saved.again else "",
    ]
    return _fill_template(
        bundle_script(),
        title=escape(f"{question} · swarmsim"),
        kind="raft" if data["raft"] else "",
        question=escape(question),
        outcome="".join(f'<a class="badge {kind}" href="#details">{escape(text)}</a>' for kind, text in _badges(saved)),
        warnings="".join(f'<p class="bad remark">Warning: {with_code(text)}.</p>' for text in saved.warnings),
        answer=first_screen_html(saved, answer, history),
        uptime=uptime_html(history, answer.assumed) if is_long(history) else "",
        to_uptime='<a class="to-uptime outcome" href="#top">Uptime ↑</a>' if is_long(history) else "",
        result="\n".join(result),
        heads="".join(f"<th>{escape(heading)}</th>" for heading in ["seconds", *short_names(names), "event"]),
        story="".join(_timeline_row(history, names, *line) for line in data["story"]),
        legend=escape(_legend(data["raft"])),
        data=embed_json(data | {"picture": data["picture"] | {"failure": opening_link(saved, answer, history)}}),
    )


def _badges(saved: SavedResult) -> list[tuple[str, str]]:
    """Return the badges next to the question, as (the state that sets the color, text). They are the figure's."""
    expected = [("FAIL", f"VIOLATED: {v.violates}, as expected") for v in saved.verdicts if v.violates and v.passed]
    notes = [("QUALIFIED", "; ".join(saved.qualifiers))] if saved.qualifiers else []
    is_qualified = saved.state == "PASS" and (expected or notes)
    return [("QUALIFIED" if is_qualified else saved.state, saved.state), *expected, *notes]


def _legend(raft: bool) -> str:
    roles = "L leader, F follower, C candidate"
    if raft:
        return f"{roles}; T2 in term 2; × off"
    return f"{roles}; ▪2 two running containers; × off; D marked DOWN; ? UNKNOWN"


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
