"""Formats the report of `survive` as one HTML page without scripts: findings, and a failure-by-service matrix.

Each cell of the matrix links to the details of its failure, which link to the viewer pages of the worst runs.

The pages of the 20 worst runs go into the folder `FILE-runs`, where FILE is the report's name without its extension.
"""

from collections.abc import Iterable, Iterator, Mapping
from html import escape
from urllib.parse import quote

from swarmsim.advice.findings.finding import Finding
from swarmsim.advice.findings.folding import sections
from swarmsim.advice.impact.services import Impact
from swarmsim.analysis.web.html import bundle_script, live_page
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.survival.failure_cases import FailureGroup, kind_of
from swarmsim.scenario.workload.shapes import describe_nodes
from swarmsim.scenario.workload.variable_mask import VariableMask
from swarmsim.text import printable
from .blocks import all_groups, as_finding, findings, total_counts, verdict
from .report import Report, format_requests
from .runs import run_until_settled
from .trial import FailureTrials, Trial, most_unreachable
from .unreachable import HEADING, lost_routes

#: The maximum number of runs that get a viewer page.
MAX_PAGES = 20

#: The relative URL of each run's viewer page, keyed by failure name and seed.
Pages = Mapping[tuple[str, int], str]

_STYLE = """
:root { color-scheme: light dark; --paper: #fff; --panel: #f5f6f8; --text: #1b1f24; --soft: #59626d; --line: #d5dae0;
  --never: #8f2400; --on-never: #fff; --down: #f7c3a0; --degraded: #fff3c4; --bad: #a83c00; --good: #00664a; }
@media (prefers-color-scheme: dark) { :root { --paper: #14171b; --panel: #1d2127; --text: #e8ebee; --soft: #a3adb8;
  --line: #3a424c; --never: #ffa366; --on-never: #14171b; --down: #6b3a18; --degraded: #3d370f; --bad: #ffa366;
  --good: #6fd6b0; } }
body { margin: 0 auto; padding: 12px 16px; background: var(--paper); color: var(--text);
  font: 14px/1.45 system-ui, sans-serif; }
h1 { font-size: 20px; margin: 0; } h2 { font-size: 16px; margin: 20px 0 6px; } h3 { font-size: 14px; margin: 0; }
p, ul { margin: 4px 0; } a { color: inherit; } .soft { color: var(--soft); font-weight: 400; }
code { font: 12px/1.4 ui-monospace, "DejaVu Sans Mono", monospace; overflow-wrap: anywhere; }
pre { font: 12px/1.4 ui-monospace, "DejaVu Sans Mono", monospace; margin: 4px 0; padding: 4px 8px; overflow-x: auto;
  background: var(--panel); } details p { max-width: 60em; }
.FAIL, .UNKNOWN, .error, del { color: var(--bad); }
.PASS, ins { color: var(--good); } del, ins { text-decoration: none; }
details, section { padding: 5px 8px; border-top: 1px solid var(--line); } summary { cursor: pointer; }
section:target { background: var(--panel); outline: 2px solid var(--soft); }
.scroll { overflow-x: auto; } table { border-collapse: collapse; font-variant-numeric: tabular-nums; }
th, td { border: 1px solid var(--line); padding: 2px 5px; text-align: left; white-space: nowrap; font-size: 12px; }
th { background: var(--panel); } tbody th[scope=row] { position: sticky; left: 0; background: var(--paper); }
td a { display: block; text-decoration: none; } td a:hover, td a.run { text-decoration: underline; }
.never { background: var(--never); color: var(--on-never); font-weight: 600; } .down { background: var(--down); }
.degraded { background: var(--degraded); } .key span { padding: 1px 6px; }
"""


def page_of_run(spec: RunSpec, seed: int) -> str:
    """Repeat a run, and return its page with the names of variables in place of their values."""
    scenario = spec.load()
    origin = scenario.origin._replace(overrides=spec.overrides.printable())
    page = run_until_settled(scenario.copy_with(origin=origin), seed).html()
    return VariableMask.of(scenario).apply_to_page(page, code=live_page() + bundle_script())


def worst_runs(report: Report) -> list[Trial]:
    """Return the runs that get a viewer page: the worst for each finding, then the worst for each service."""
    trials = [finding.symptoms[0].trial for finding in report.survey.findings]
    trials += [route.trial for route in lost_routes(report)]
    cells = filter(None, (report.worst(name, group) for name in report.services for group in FailureGroup))
    trials += [trial for impact, trial in sorted(cells, key=lambda cell: cell[0].rank, reverse=True) if impact]
    return list({(trial.failure, trial.seed): trial for trial in trials}.values())[:MAX_PAGES]


def html(report: Report, pages: Pages) -> str:
    return "\n".join(_page(report, pages)) + "\n"


def _page(report: Report, pages: Pages) -> Iterator[str]:
    survey = report.survey
    yield '<!doctype html><html lang="en"><meta charset="utf-8">'
    yield '<meta name="viewport" content="width=device-width, initial-scale=1">'
    yield """<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">"""
    name = survey.scenario.stack.name or survey.scenario.name
    yield f"<title>{_escape(name)}: swarmsim survive</title><style>{_STYLE}</style>"
    yield f'<h1 class="{report.state}">{_escape(verdict(report))}</h1>'
    if shown := findings(report):
        yield f'<p id="sentence"><b>The most serious finding:</b> {_escape(shown[0].message)}.</p>'
    yield from (f"<p>{_escape(text)}</p>" for text in report.opening)
    if report.assumed_nodes:
        yield f'<p class="soft">Assumed nodes: <code>{_escape(" ".join(report.assumed_nodes))}</code></p>'
    yield from (f'<p class="soft">Warning: {_escape(text)}</p>' for text in survey.scenario.warnings)
    yield from (f"<p>{_escape(text)}</p>" for text in report.why_not_up)
    if report.with_override is not None:
        yield f"<p>With <code>{_escape(report.override)}</code>: {total_counts(report.with_override)}</p>"
    yield from (f'<p class="soft">Role {_escape(line)}</p>' for line in report.role_lines())
    if report.ranking:
        yield from ("<h2>Uptime</h2><pre>", *map(_escape, report.ranking), "</pre>")
    previous = ""
    for own, symptoms in all_groups(report):
        finding = as_finding(own, symptoms, everything=True)
        [heading] = sections(report.other_nodes, [finding]) if finding.is_folded else ["Findings"]
        if heading != previous:
            yield f"<h2>{heading}</h2>"
        yield from _finding(finding, _link(symptoms[0].trial, pages) if own is report else "")
        previous = heading
    yield f"<p>{_escape(report.not_checked)}</p>" if report.not_checked else ""
    yield from _tables(report, pages)
    yield from (f"<p>{_escape(text)}</p>" for text in report.closing)
    yield "</html>"


def _tables(report: Report, pages: Pages) -> Iterator[str]:
    survey = report.survey
    if routes := lost_routes(report):
        yield f"<h2>{HEADING}</h2>"
        for text, trial in routes:
            yield f"<p>{_escape(text)}<br><code>{_escape(trial.command)}</code> {_link(trial, pages)}</p>"
    if survey.rows:
        yield from _matrix(report, pages)
        yield from _entry_points(report.entry_table())
        yield from (f'<p class="soft">{_escape(note)}</p>' for note in report.notes())
        yield "<h2>Failure cases</h2>"
        for i, row in enumerate(survey.rows):
            yield from _details(report, i, row, pages)


def _finding(finding: Finding, link: str) -> Iterator[str]:
    level = finding.level
    yield f'<details{" open" if level == "error" else ""}><summary><b class="{level}">{level}</b>'
    yield f'{_escape(finding.message)} <code class="soft">{finding.code}</code></summary>'
    if finding.excerpts:
        yield _preformatted(_escape(f"{excerpt.location}  {excerpt.text}") for excerpt in finding.excerpts)
    yield from (f"<p>{_escape(detail)}</p>" for detail in finding.explanation)
    for fix in finding.fixes:
        yield f"<p><b>{_escape(fix.label)}:</b> {_escape(fix.wording)}</p>"
        tagged = (({"+": "ins", "-": "del"}.get(line[0], "span"), _escape(line)) for line in fix.diff)
        yield _preformatted(f"<{tag}>{line}</{tag}>" for tag, line in tagged) if fix.diff else ""
        yield from (f"<p>{_escape(caveat)}</p>" for caveat in fix.caveats)
    yield f"<p><code>{_escape(finding.command)}</code> {link}</p></details>"


def _preformatted(lines: Iterable[str]) -> str:
    return "<pre>" + "\n".join(lines) + "</pre>"


def _entry_points(table: list[list[str]]) -> Iterator[str]:
    if table:
        yield "<h2>Entry points</h2><table>"
        for i, row in enumerate(table):
            tag = "th" if i == 0 else "td"
            yield f"<tr>{''.join(f'<{tag}>{_escape(cell)}</{tag}>' for cell in row)}</tr>"
        yield "</table>"


def _matrix(report: Report, pages: Pages) -> Iterator[str]:
    where = f", on {describe_nodes(report.survey.scenario)}" if report.linked else ""
    yield f"<h2>What each failure does to each service{where}</h2>"
    yield '<p class="key"><span class="never">does not recover, or risks data</span>'
    yield '<span class="down">down: nothing serves; unreachable: other nodes get no answer</span>'
    yield '<span class="degraded">degraded: fewer replicas serve</span> Each cell shows the longest time of the'
    yield "worst seed. An underlined cell opens that run; the others lead to its command.</p>"
    yield '<div class="scroll"><table><thead><tr><th scope="col">failure</th>'
    yield from (f'<th scope="col">{_escape(report.label(name))}</th>' for name in report.services)
    yield "</tr></thead>"
    for group in FailureGroup:
        rows = [(i, row) for i, row in enumerate(report.survey.rows) if kind_of(row.failure.name).group is group]
        yield f'<tbody><tr><th scope="rowgroup" colspan="{len(report.services) + 1}">{group}</th></tr>' if rows else ""
        for i, row in rows:
            marks = {f"{p.cause}" for p in row.problems if not p.service}
            marks |= {trial.state for trial in row.trials if not trial.is_judged}
            mark = "".join(f' <span class="FAIL">{text}</span>' for text in sorted(marks))
            link = f'<a href="#case-{i}">{_escape(row.failure.name)}</a>'
            yield f'<tr><th scope="row">{link} <span class="soft">{_escape(row.failure.description)}</span>{mark}</th>'
            yield from (_cell(report, i, row, name, pages) for name in report.services)
            yield "</tr>"
        yield "</tbody>" if rows else ""
    yield "</table></div>"


def _cell(report: Report, i: int, row: FailureTrials, service: str, pages: Pages) -> str:
    impact, trial = row.worst_for(service)
    risks = row.data_risks(service)
    texts = [str(impact), *risks] if impact else risks
    if unreachable := most_unreachable(service, row.trials):
        seen = unreachable.unreachable[service]
        if seen.outlasts(impact):
            texts.insert(1 if impact else 0, str(seen))
            impact, trial = max(impact, seen, key=lambda impact: impact.rank), unreachable
    if not texts:
        judged = not report.is_job(service) and all(run.is_judged for run in row.trials)
        return f'<td class="soft">{"ok" if judged else "not judged"}</td>'
    page = pages.get((trial.failure, trial.seed))
    target = f'class="run" href="{quote(page)}"' if page else f'href="#case-{i}"'
    return f'<td class="{_css_class(impact, bool(risks))}"><a {target}>{"<br>".join(map(_escape, texts))}</a></td>'


def _css_class(impact: Impact, loses_data: bool) -> str:
    if impact.is_permanent or loses_data:
        return "never"
    return "down" if impact.down else "degraded"


def _details(report: Report, i: int, row: FailureTrials, pages: Pages) -> Iterator[str]:
    yield f'<section id="case-{i}"><h3>{_escape(row.failure.name)}'
    yield f'<span class="soft">{_escape(row.failure.description)}</span></h3><ul>'
    shown = {trial.seed: trial for trial in row.trials if not trial.is_judged}
    yield from (f"<li>{trial.state}: {_escape(' '.join(trial.reasons))}</li>" for trial in shown.values())
    for name in report.services:
        impact, trial = row.worst_for(name)
        if impact:
            shown[trial.seed] = trial
            why = f' <span class="soft">{_escape(impact.reason)}</span>'
            yield f"<li>{_escape(report.short_name(name))}: {_escape(impact.in_full)} (seed {trial.seed}){why}</li>"
        if worst := most_unreachable(name, row.trials):
            shown[worst.seed], seen = worst, worst.unreachable[name]
            why = f' <span class="soft">{_escape(seen.no_route)}</span>'
            yield f"<li>{_escape(report.short_name(name))}: {seen} (seed {worst.seed}){why}</li>"
    yield from (f"<li>{_escape(report.short_name(name))}: not judged</li>" for name in report.jobs)
    for problem in (p for p in row.problems if p.cause.category in ("data", "quorum")):
        yield f"<li>{_escape(problem.cause.summary)}: {_escape(problem.detail or problem.effect)}</li>"
    yield f"<li>{_escape(format_requests(row.lossiest))}</li></ul>" if row.lossiest.sent else "</ul>"
    for trial in [shown[seed] for seed in sorted(shown)] or [row.worst]:
        yield f"<p><code>{_escape(trial.command)}</code> {_link(trial, pages)}</p>"
    yield "</section>"


def _link(trial: Trial, pages: Pages) -> str:
    page = pages.get((trial.failure, trial.seed))
    return f'<a href="{quote(page)}">open the run</a>' if page else ""


def _escape(text: str) -> str:
    return escape(printable(text))
