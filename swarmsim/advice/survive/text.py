"""Formats the terminal report of `survive`: the findings that matter, a table of services, and the assumptions.

`--all` adds the other findings, the roles, and a table of all failures.

A cell of the table says `crash loop` if a new version keeps crashing without a rollback, and `update paused` or
`update stuck` if the old tasks serve while the update is paused or waits for a task that cannot start. Where a service
keeps serving but its data is at risk, it says `empty volume`, `two writers` or `stale writer`.

After `--fix`, each finding that is left is marked `remains`, `trade-off`, `now visible` (another finding had hidden it)
or `new`. A change for a note, or for a finding that only the other changes bring out, is listed as `also written`.
"""

import math
import statistics
from collections.abc import Sequence

from swarmsim.advice.findings import text as findings_text
from swarmsim.advice.findings.finding import Finding
from swarmsim.analysis.report.page import node_assumptions
from swarmsim.analysis.report.summary import MAX_LISTED_NAMES
from swarmsim.api.findings import Cause, WorkloadRole
from swarmsim.api.grouping import group_by
from swarmsim.blocks import WIDTH, join_sections, paragraph
from swarmsim.scenario.compose.convert import external_warning
from swarmsim.scenario.workload.shapes import Shape
from swarmsim.scenario.workload.times import TimeSource
from swarmsim.text import align_table, count_of, format_length, join_and, join_commas, last_line, wrap
from .assumptions import assumptions
from .blocks import all_groups, findings, level, message, total_counts, verdict
from .report import Report, format_requests
from .sentences import table_notes
from .trial import FailureTrials, most_unreachable
from .unreachable import HEADING, lost_routes

#: Without `--all`: the rows in the table of services and in that of entry points, the warnings about the file, and the
#: names in each note.
MAX_ROWS, MAX_ENTRIES, MAX_WARNINGS, MAX_NAMES = 10, 3, 4, 3
MAX_ASSUMPTIONS = 3
#: In a longer report of a PASS, only the first warning is shown in full.
MAX_LINES = 60
_EXCUSING_ROLES = {
    WorkloadRole.MEMBER: "a cluster is judged as a whole, so it may lose one member",
    WorkloadRole.JOB: "a job is not judged",
}


def lines(report: Report, elapsed: float, *, everything: bool = False, table: bool = False) -> list[str]:
    """Return the report's lines. `table` adds the table of failures; `everything` also turns off all shortening."""
    if report.is_compared and not everything:
        return _differences(report, elapsed)
    whole = _lines(report, elapsed, everything, table, brief=False)
    if everything or table or len(whole) <= MAX_LINES or report.exit_code:
        return whole
    return _lines(report, elapsed, everything, table, brief=True)


def _lines(report: Report, elapsed: float, everything: bool, table: bool, brief: bool) -> list[str]:
    shown = findings(report, everything)
    start = report.survey.start
    shapes = report.all_shapes if everything else [report]
    sections = (
        _head(report, everything),
        findings_text.lines(shown, everything, brief),
        _folded(report, everything),
        *(section for own in shapes for section in _tables(own, everything, table)),
        paragraph(report.not_checked) if report.not_checked else [],
        _notes(report, everything, table),
        _not_judged(report),
        _override_summary(report),
        [
            *(start.spec.overrides.input_note(start.file) if shown or report.survey.ready_after is None else []),
            *report.closing,
            _last_line(report, elapsed),
        ],
    )
    return join_sections(sections)


def _differences(report: Report, elapsed: float) -> list[str]:
    changed = [each for each in findings(report) if _differs(each) or (each.level != "note" and not each.baseline)]
    folded = list(filter(_differs, findings(report, is_folded=True)))
    sections = (
        _head(report, everything=False),
        findings_text.lines(changed),
        findings_text.folded_lines(report.other_nodes, folded) if folded else [],
        paragraph(f"Gone since the baseline: {join_and(report.resolved, 8)}.") if report.resolved else [],
        _not_judged(report),
        _override_summary(report),
        [*report.why_unknown, _last_line(report, elapsed)],
    )
    return join_sections(sections)


def _differs(finding: Finding) -> bool:
    return finding.fails or finding.is_new_or_worse


def quiet_lines(report: Report, elapsed: float, *, table: bool = False) -> list[str]:
    """Return the errors, what is new or worse, and the verdict, or all lines if no error explains the exit code."""
    shown = [finding for finding in findings(report) if _differs(finding)]
    if report.survey.ready_after is None or report.exit_code != int(any(finding.fails for finding in shown)):
        return lines(report, elapsed, table=table)
    shows_folded = any(each.level == "error" or each.is_new_or_worse for each in findings(report, is_folded=True))
    folded = _folded(report, everything=False) if shows_folded else []
    now = paragraph(report.survey.scenario.describe_now())
    return join_sections([now, findings_text.lines(shown), folded, [*report.why_unknown, _last_line(report, elapsed)]])


def _folded(report: Report, everything: bool) -> list[str]:
    if all(own.survey.ready_after is None and not own.survey.findings for own in report.linked[1:]):
        return []  # Docker refuses the stack on any nodes
    folded = findings(report, everything, is_folded=True)
    return findings_text.folded_lines(report.other_nodes if folded else report.fully_tried_nodes, folded, everything)


def _tables(report: Report, everything: bool, has_failures: bool) -> list[list[str]]:
    return [
        [f"Results on {report.where}:"] if everything and report.linked and report.survey.rows else [],
        _failures(report) if (everything or has_failures) and report.survey.rows else [],
        _services(report, everything),
        _entry_points(report, everything),
        _unreachable(report, everything),
    ]


def _last_line(report: Report, elapsed: float) -> str:
    runs = len(report.trials) + report.repair.runs
    cost = f"{count_of(runs, 'run')} in {elapsed:.1f} s"
    return last_line(verdict(report), new_or_worse(report), cost, code=report.exit_code)


def new_or_worse(report: Report) -> str:
    """Count the findings on all shapes that are new or worse than in the baseline. Return "" if there are none."""
    changed = [each for each in (*findings(report), *findings(report, is_folded=True)) if each.is_new_or_worse]
    how = "new or worse" if report.exit_code else "changed, without failing"
    return f"{len(changed)} {how}" if changed else ""


def _head(report: Report, everything: bool) -> list[str]:
    scenario = report.survey.scenario
    if everything or report.survey.ready_after is None:
        nodes = list(map(report.hide_variables, node_assumptions(scenario)))
        shown = warnings = scenario.warnings
    else:
        nodes, warnings = _assumed(report.assumed_nodes), _without_externals(report)
        shown = warnings[:MAX_WARNINGS]
    out = [line for text in report.opening for line in paragraph(text)]
    if report.guess is None or everything or len(report.nodes) > 1:
        out += nodes
    for text in shown:
        out += findings_text.file_warning(text, everything)
    if len(shown) < len(warnings):
        out.append(f"  and {len(warnings) - len(shown)} more; --all shows them")
    if report.survey.ready_after is None:
        first, *reasons = report.why_not_up
        out += ["", *paragraph(f"error: {first}")]
        for text in reasons:
            out += paragraph(text, "   = ", "     ")
        if not report.survey.findings:
            out.append(f"   again: {report.survey.start.command}")
    return out


def _without_externals(report: Report) -> list[str]:
    """Return the warnings about the file, except that external objects are assumed to exist, as they do if it runs."""
    scenario = report.survey.scenario
    external = ((kind, name) for kind, names in scenario.stack.external.items() for name in names)
    usual = {report.hide_variables(external_warning(kind, name)) for kind, name in external}
    return [text for text in scenario.warnings if text not in usual]


def _assumed(options: Sequence[str]) -> list[str]:
    """List the assumed nodes, shortened to one line. `--all` shows all of them."""
    for count in range(len(options), 0, -1):
        shown = " ".join(options[:count]) + (" …" if count < len(options) else "")
        line = f"assumed nodes (--nodes FILE gives the real ones): {shown}"
        if len(line) <= WIDTH or count == 1:
            return [line]
    return []


def _services(report: Report, everything: bool) -> list[str]:
    limit = None if everything else MAX_ROWS
    table = align_table(rows := report.service_table(limit=limit))
    if any(len(line) > WIDTH for line in table):
        table = align_table(rows := report.service_table(name_kinds=False, limit=limit))
    if not table:
        return []
    scope = "over all seeds"
    if limit and limit < len(report.services):
        scope = f"the worst {limit} of {len(report.services)} services"
    out = [f"Longest own time down (no replica serves) or degraded (only some do), {scope}:", *table]
    return [*out, *(line for note in table_notes(report, rows) for line in paragraph(note))]


def _entry_points(report: Report, everything: bool) -> list[str]:
    table = report.entry_table()
    shown = table if everything else table[: MAX_ENTRIES + 1]
    if not everything and any(len(line) > WIDTH for line in align_table(shown)):
        shown = [row[:-1] for row in shown]  # without `through`
    out = align_table(shown)
    out += [f"and {len(table) - len(shown)} more; --all shows them"] if len(shown) < len(table) else []
    return out + ["* rests on a guess of what a service needs"] * any("*)" in cell for row in shown for cell in row[1:])


def _unreachable(report: Report, everything: bool) -> list[str]:
    routes = lost_routes(report, 99 if everything else MAX_NAMES)
    if not routes:
        return []
    shown = routes if everything else routes[:MAX_ENTRIES]
    out = [f"{HEADING}:"]
    for text, trial in shown:
        out += [*paragraph(text, "- "), f"  again: {trial.command}"]
    if len(shown) < len(routes):
        out.append(f"and {len(routes) - len(shown)} more; --all shows them")
    return out


def _notes(report: Report, everything: bool, has_failures: bool) -> list[str]:
    """List what was assumed or not judged."""
    if everything:
        notes = report.notes()
        notes.append(f"roles (to correct one, use --role or x-sim): {'. '.join(report.role_lines())}")
    else:
        notes = _decisive_assumptions(report) if report.survey.rows else []
        notes += report.notes(MAX_NAMES, with_figures=has_failures, with_assumptions=False)
    if report.other is not None and report.shape is Shape.ONE_NODE and not has_failures and report.survey.rows:
        notes.append("while the only node is off, every service is down")
    has_written_fix = any(
        remedy.after and remedy.is_written for own in report.repair.remedies.values() for remedy in own
    )
    if everything and has_written_fix and report.survey.scenario.stack.name and not report.override:
        notes.append("--fix FILE writes the fixes that are not manual, and tests them together")
    return ["Assumptions and limits:", *(line for note in notes for line in paragraph(note, "- "))] if notes else []


def _decisive_assumptions(report: Report) -> list[str]:
    """Return the assumptions that are most likely to change the verdict. The last one points to the others."""
    excuses = [
        f"treated as a {line}; {effect}"
        for role, effect in _EXCUSING_ROLES.items()
        for line in report.role_lines(MAX_NAMES, [role])
    ]
    lines = assumptions(report.paths, MAX_NAMES, excuses=excuses)
    shown = lines[: MAX_ASSUMPTIONS - 1]
    more = f" and {count_of(len(lines) - len(shown), 'more assumption')}" if len(lines) > len(shown) else ""
    return [*shown, f"roles such as stateless are guessed, and {_time_sources(report)}; --all shows them{more}"]


def _time_sources(report: Report) -> str:
    sources = [source for times in report.times.values() for source in (times.start_source, times.stop_source)]
    present = [source for source in TimeSource if source in sources] or [TimeSource.ASSUMED]
    text = f"start and stop times are {present[0]}"
    if len(present) > 1:
        text = f"start and stop times are {join_and([f'{source} ({sources.count(source)})' for source in present])}"
    unknown = [name for name, times in report.times.items() if times.needs_health_check]
    if unknown and TimeSource.MEASURED in present:
        text += f", but no health check shows when {join_and(unknown, MAX_NAMES)} can answer"
    return text


def _failures(report: Report) -> list[str]:
    """Return a line for each failure with its longest outage, followed by the services that it affects."""
    rows = report.survey.rows
    table = [[row.failure.name, row.failure.description, *_times(row)] for row in rows]
    head, *body = align_table([["--failure", "what happens", "median", "worst"], *table])
    out = ["Time until all services have recovered, as the median and the worst of the seeds:", head]
    for row, line in zip(rows, body, strict=True):
        out.append(line)
        for text in (*_affected_services(report, row), *_other_effects(row)):
            out += wrap(text, WIDTH, "    ", "      ")
    return out


def _affected_services(report: Report, row: FailureTrials) -> list[str]:
    """Return a line for each impact of a failure, with the services that have it, worst first."""
    by_impact: dict[str, list[str]] = {}
    worst = {name: row.worst_for(name)[0] for name in report.services}
    for name, impact in sorted(worst.items(), key=lambda item: item[1].rank, reverse=True):
        if impact:
            text = f"{impact.in_full}: {impact.reason}" if impact.reason else impact.in_full
            by_impact.setdefault(text, []).append(report.short_name(name))
    for name in report.services:
        if trial := most_unreachable(name, row.trials):
            seen = trial.unreachable[name]
            by_impact.setdefault(f"{seen} (seed {trial.seed}): {seen.no_route}", []).append(report.short_name(name))
    if report.jobs:
        by_impact["not judged"] = list(map(report.short_name, report.jobs))
    return [f"{', '.join(names)}: {text}" for text, names in by_impact.items()]


def _other_effects(row: FailureTrials) -> list[str]:
    problems = row.problems
    out = [f"{p.cause.summary}: {p.detail or p.effect}" for p in problems if p.cause.category == "quorum"]
    out += [f"two writers: {p.detail}" for p in problems if p.cause in (Cause.TWO_WRITERS, Cause.STALE_WRITER)]
    if row.left_behind:
        out.append(f"data left behind: {join_commas(row.left_behind, MAX_LISTED_NAMES)}")
    if row.lossiest.lost or row.lossiest.misdirected:
        out.append(format_requests(row.lossiest))
    return out


def _times(row: FailureTrials) -> list[str]:
    """Format the median and the maximum, over all seeds, of the time until all services recovered."""
    state = next((trial.state for trial in row.trials if not trial.is_judged), "")
    times = [max(trial.outages.values(), default=0.0) if trial.recovered else math.inf for trial in row.trials]
    pair = statistics.median_high(times), max(times)
    special = {math.inf: "never", 0.0: "-"}
    return [state or special.get(time) or format_length(round(time * 1e6)) for time in pair]


def _not_judged(report: Report) -> list[str]:
    """List the runs that could not be judged, one for each distinct reason."""
    # Go backwards, so that the earliest run with each reason is the one that stays in the dict.
    first = {(trial.state, *trial.reasons): trial for trial in reversed(report.not_judged)}
    return [line for trial in reversed(first.values()) for line in trial.report()]


def _override_summary(report: Report) -> list[str]:
    """Describe how the override file changes the findings."""
    after, fixed = report.largest.repair.after, report.with_override
    if after is None or fixed is None:
        reason = f"did not write {report.override}: no override was found with which the stack comes up"
        return [reason] if report.override else []
    if not report.repair.written:
        return [f"wrote {report.override}, which changes nothing: there is no fix that an override can make"]
    fixes = count_of(len(report.repair.written), "change")
    out = [f"wrote {report.override} with {fixes}, and ran {count_of(len(after.rows), 'failure case')} with it"]
    out += [line for text in (report.repair.deploy, *report.nodes_needed) for line in wrap(text, WIDTH, "  ", "    ")]
    out += [f"  before: {total_counts(report)}", f"  after:  {total_counts(fixed)}"]
    minor = (g for g in all_groups(report) if g.is_folded or level(g.report, g.symptoms[0]) == "note")
    notes = [symptom.key for group in minor for symptom in group.symptoms]
    for text in report.further_changes(notes):
        out += wrap(f"also written: {text}", WIDTH, "  ", "    ")
    for own, group in all_groups(fixed):
        original = next(each for each in report.all_shapes if each.shape is own.shape)
        where = f", on {own.where}" if own.is_folded else ""
        for status, symptoms in group_by(group, original.status_after).items():
            out += paragraph(f"{status}: {message(own, symptoms)}{where} [{group[0].problem.cause}]", "  ", "    ")
    out += [f"  {trial.headline}" for trial in fixed.not_judged]
    if any(fix.label for fix in report.repair.written):
        out.append(f"label the nodes that have the data before you deploy; {report.override} has the commands")
    return out
