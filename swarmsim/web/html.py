"""Puts the page together: the head and the table of what happened as HTML, the data, and the browser's code.

Nothing in the page depends on when or where it was written. The policy allows this code and this style by their hashes,
and nothing else: no other script runs, and nothing is loaded.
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

from ..checks.verdict import NOTHING_SEEN, Verdict
from ..history import History
from ..report.columns import cell as cell_of
from ..report.columns import short_names
from ..report.page import Result, facts, rules_off, simulated, worst_said
from ..report.requests import table
from ..report.saved import saved_result
from ..trace.recorder import Trace
from .data import Plain, run_data

#: The browser's code, each module after those that it imports.
MODULES = ("model.js", "docker.js", "state.js", "lanes.js", "main.js")
#: Nodes with a column in the table of what happened.
MAX_COLUMNS = 8
#: As high as a notebook shows it, in pixels.
HEIGHT = 900


class Panel(NamedTuple):
    """More for the page, above the lanes, with its own code: for who lets a run be played."""

    body: str
    code: str


class Page(str):
    """The page as text; a notebook shows it as a page."""

    __slots__ = ()

    def _repr_html_(self) -> str:
        return (
            f'<iframe srcdoc="{escape(self)}" sandbox="allow-scripts" title="swarmsim" '
            f'style="width: 100%; height: {HEIGHT}px; border: 0"></iframe>'
        )

    def __repr__(self) -> str:
        return f"Page({len(self):,} characters)"


def page(result: Result, panel: Panel | None = None) -> Page:
    """The page of a run."""
    scenario = result.scenario
    data = run_data(result.history, result.verdicts, scenario)
    off = scenario.words.get("without") if scenario.without else None
    again = {"Again": result.again}
    if off and "--with" not in result.again and result.again.endswith(f"--seed {result.seed}"):
        again["With the rule enabled"] = f"{result.again} --with {off[0]}"
    question = scenario.question[:1].upper() + scenario.question[1:]
    said = [result.state, *worst_said(result.history), *facts(result), f"digest {result.digest[:12]}"]
    return _written(
        data, result.history, question or scenario.name, said, result.verdicts, rules_off(result), again, panel
    )


def page_of_trace(trace: Trace, name: str) -> Page:
    """The page of a saved trace, with the verdicts that it records and a warning if it has none."""
    history, saved = History(trace), saved_result(trace)
    worst = [] if saved.is_truncated else worst_said(history)  # an outage may last longer than the trace
    said = [saved.state, *worst, *(saved.facts or [simulated(history.end)])]
    said += [f"digest {saved.digest[:12]}"] if saved.digest else []
    said.append(f"replayed from {name}")
    remarks = [*(f"Warning: {text}." for text in saved.warnings), *saved.remarks]
    question = saved.question[:1].upper() + saved.question[1:]
    again = {"Again": saved.again} if saved.again else {}
    return _written(run_data(history, saved.verdicts), history, question or name, said, saved.verdicts, remarks, again)


def _written(
    data: Plain,
    history: History,
    question: str,
    said: Sequence[str],
    verdicts: Sequence[Verdict],
    remarks: Sequence[str],
    commands: Mapping[str, str],
    panel: Panel | None = None,
) -> Page:
    style, code = source("style.css"), script()
    names = [node["name"] for node in data["nodes"]][:MAX_COLUMNS]
    heads = ["seconds", *short_names(names), "event"]
    sent = "'self'" if panel else "'none'"
    codes = [hashed(code), *([hashed(panel.code)] if panel else [])]
    policy = (
        f"default-src 'none'; script-src {' '.join(codes)}; style-src {hashed(style)}; base-uri 'none'; "
        f"form-action {sent}"
    )
    return Page(
        Template(source("page.html")).substitute(
            policy=policy,
            title=escape(f"{question} · swarmsim"),
            style=style,
            kind="raft" if data["raft"] else "",
            question=escape(question),
            facts=escape(" · ".join(said)),
            remarks="".join(f'<p class="remark">{escape(text)}</p>' for text in remarks),
            verdicts="".join(map(_verdict, _gathered(data["verdicts"]))),
            commands="".join(f"<p>{what}: <code>{escape(command)}</code></p>" for what, command in commands.items()),
            heads="".join(f"<th>{escape(head)}</th>" for head in heads),
            story="".join(_line(history, names, *line) for line in data["story"]),
            requests=_table(table(history)),
            legend=escape(_legend(data["raft"])),
            data=embedded(data),
            script=code,
            panel=panel.body if panel else "",
            more=f"<script>{panel.code}</script>\n" if panel else "",
        )
    )


def _table(rows: Sequence[Sequence[str]]) -> str:
    """Nothing where there are no rows; the first has the heads."""
    if not rows:
        return ""
    heads, *cells = (
        "".join(f"<{tag}>{escape(text)}</{tag}>" for text in row)
        for tag, row in zip(["th", *["td"] * (len(rows) - 1)], rows, strict=True)
    )
    body = "".join(f"<tr>{row}</tr>" for row in cells)
    return f'<table class="requests"><thead><tr>{heads}</tr></thead><tbody>{body}</tbody></table>'


def _legend(raft: bool) -> str:
    marks = "! a fault, > a command, ✗ a violated property"
    roles = "L leader, F follower, C candidate"
    if raft:
        return f"{roles}, each with its term; × off; {marks}"
    return f"L·2: the leader, with 2 containers; {roles}; × off; D marked DOWN; ? UNKNOWN; {marks}"


def _gathered(verdicts: Sequence[Plain]) -> list[Plain]:
    """What is always checked, and holds, shares one line."""
    quiet = [v for v in verdicts if v["state"] == "PASS" and v["seen"] == NOTHING_SEEN]
    named = {"state": "PASS", "name": ", ".join(v["name"] for v in quiet), "seen": NOTHING_SEEN, "more": [], "link": ""}
    return [v for v in verdicts if v not in quiet] + ([named] if quiet else [])


def _verdict(verdict: Plain) -> str:
    text = _linked(f"{verdict['name']}: {verdict['seen']}", verdict["link"])
    more = "".join(f'<div class="more">{_linked(*one)}</div>' for one in verdict["more"])
    broken = verdict["link"] or any(link for _, link in verdict["more"])
    is_wanted = verdict["state"] == "PASS" and verdict["name"].startswith(("violates ", "raft safety")) and broken
    return f'<li class="{verdict["state"]}"><b>{"EXPECTED" if is_wanted else verdict["state"]}</b>{text}{more}</li>'


def _linked(text: str, link: str) -> str:
    return f'<a href="{link}">{escape(text)}</a>' if link else escape(text)


def _line(history: History, names: Sequence[str], at: int, seq: int, mark: str, words: Sequence[str]) -> str:
    first, *more = words
    text = f'<a href="#e={seq}">{escape(f"{mark} {first}" if mark else first)}</a>'
    text += "".join(f'<div class="more">{escape(one)}</div>' for one in more)
    cells = "".join(f'<td class="cell">{escape(_cell(history, name, at))}</td>' for name in names)
    return f'<tr data-at="{at}" data-seq="{seq}"><td>{at / 1e6:.3f}</td>{cells}<td>{text}</td></tr>'


def _cell(history: History, name: str, at: int) -> str:
    """A dot before the number of containers: in the lanes a role is followed by its term."""
    text = cell_of(history, name, at)
    return text if history.only_raft else re.sub(r"(?<=[LFC])(?=\d)", "·", text)


def embedded(data: Any) -> str:
    """JSON that no browser takes for HTML."""
    text = json.dumps(data, ensure_ascii=False, check_circular=False, separators=(",", ":"))
    return text.replace("<", "\\u003c").replace("\u2028", "\\u2028").replace("\u2029", "\\u2029")


def hashed(text: str) -> str:
    return f"'sha256-{b64encode(sha256(text.encode()).digest()).decode()}'"


@cache
def source(name: str) -> str:
    return files(__package__).joinpath("static", name).read_text(encoding="utf-8")


@cache
def script(modules: Sequence[str] = MODULES) -> str:
    """The modules as one: their names are different, so what they import from each other is there."""
    joined = "\n".join(map(source, modules))
    joined = re.sub(r"^import .*\n", "", joined, flags=re.MULTILINE)
    return '"use strict";\n{\n' + re.sub(r"^export ", "", joined, flags=re.MULTILINE) + "}\n"
