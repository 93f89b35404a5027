"""Formats the terminal report of `survive`: findings, one line per service, and with `--all` every failure.

Each *finding* is a cause, with a *symptom* for each affected service. The default report is shortened to fit a screen.
"""

from __future__ import annotations

import math
import statistics
from collections.abc import Sequence

from swarmsim.analysis.report.columns import WIDTH
from swarmsim.analysis.report.page import node_assumptions
from swarmsim.analysis.report.summary import MAX_LISTED_NAMES
from swarmsim.scenario.compose.findings import Cause
from swarmsim.text import align_table, count_of, join_and, join_commas, wrap
from .findings import SurveyFinding, Symptom
from .repair import Remedy
from .report import Report, format_change, format_counts, format_effect, format_requests, remedy_kind, trade_off
from .trial import FailureTrials

#: The default report must fit into `SMALL_SCREEN` lines for up to ten services, and `SCREEN` lines for more.
SMALL_SCREEN, SCREEN = 40, 50
#: The table of services is shortened first to `SOME_ROWS` rows, then to `FEW_ROWS`.
SOME_ROWS, FEW_ROWS = 10, 3
MAX_WARNINGS = 1
MAX_NAMES = 16
#: A shortened report lists `MAX_ENTRIES` entry points, and `MAX_ASSUMED` names in each note.
MAX_ENTRIES = MAX_ASSUMED = 3
#: Levels of detail for a finding. `EVERYTHING` shows all services, `FULL` the worst service's fixes, `BRIEF` its first
#: fix, and `HEADLINE` no fix.
EVERYTHING, FULL, BRIEF, HEADLINE = 3, 2, 1, 0


def lines(report: Report, elapsed: float, *, everything: bool = False, table: bool = False) -> list[str]:
    """Return the report's lines. `table` adds the table of failures; `everything` also turns off all shortening."""
    head = _head(report, everything)
    first = min(report.survey.findings, key=lambda finding: not finding.fails, default=None)
    worst = report.survey.start if first is None else first.symptoms[0].trial
    repeat_hint = []
    if report.survey.findings or report.survey.ready_after is None:
        repeat_hint = [f"see the worst run: {worst.command}", *worst.spec.overrides.input_note(worst.file)]
    runs = len(report.survey.trials) + report.repair.runs
    last = f"{report.verdict} · {count_of(runs, 'run')} in {elapsed:.1f} s · exit {report.exit_code}"
    screen = SMALL_SCREEN if len(report.services) <= 10 else SCREEN
    room = screen - len(head) - len(repeat_hint) - 3  # two blank lines and the last line
    finding_lines, tail = _fit_to_screen(report, None if everything else room)
    out = [*head, "", *finding_lines] if finding_lines else head
    if (everything or table) and report.survey.rows:
        out += _failures(report)
    return [*out, *tail, *_not_judged(report), *_override_summary(report), "", *repeat_hint, last]


def _head(report: Report, everything: bool) -> list[str]:
    scenario = report.survey.scenario
    warnings = [wrap(f"warning: {text}", WIDTH, then="  ") for text in scenario.warnings]
    if everything or report.survey.ready_after is None:
        out = [report.title, *node_assumptions(scenario), *(line for warning in warnings for line in warning)]
    else:
        out = [report.title, *_assumed(scenario.assumed), *(line for text in warnings[:MAX_WARNINGS] for line in text)]
        if len(warnings) > MAX_WARNINGS:
            out.append(f"  and {len(warnings) - MAX_WARNINGS} more; --all shows them")
    if report.survey.ready_after is None:
        first, *reasons = report.why_not_up
        out += wrap(f"FAIL: {first}", WIDTH, then="  ")
        out += [line for text in reasons for line in wrap(text, WIDTH, "  ", "    ")]
    return out


def _assumed(options: Sequence[str]) -> list[str]:
    """List the assumed nodes, shortened to one line. `--all` shows all of them."""
    for count in range(len(options), 0, -1):
        shown = " ".join(options[:count]) + (" …" if count < len(options) else "")
        line = f"assumed nodes (--nodes FILE gives the real ones): {shown}"
        if len(line) <= WIDTH or count == 1:
            return [line]
    return []


# ---- findings --------------------------------------------------------------------------------------------


def _fit_to_screen(report: Report, room: int | None) -> tuple[list[str], list[str]]:
    """Return the lines of the findings, and those of the roles and tables.

    Until they fit into `room` lines, detail is dropped from the least important parts first.
    """
    findings = report.survey.findings
    if room is None:
        finding_lines = [line for finding in findings for line in _finding(report, finding, EVERYTHING)]
        return finding_lines, [*_roles(report, everything=True), *_services(report, everything=True)]
    blocks = [_finding(report, finding, FULL) for finding in findings]
    roles, tail = _roles(report, everything=False), _services(report, everything=False)
    order = sorted(range(len(findings)), key=lambda i: (findings[i].fails, -i))  # the least important finding first
    # A fix that was tested and can be written is worth more than one that is left to the user.
    unwritten = [i for i in order if not findings[i].fails and not _has_written_fix(report, findings[i])]
    # A step is either (level of detail, index of a finding) or (rows in the table of services, None).
    steps: list[tuple[int, int | None]] = [(BRIEF, i) for i in order]
    steps += [(SOME_ROWS, None), *((HEADLINE, i) for i in unwritten), (FEW_ROWS, None)]
    steps += [(HEADLINE, i) for i in order if i or not findings[i].fails]  # a failing first finding keeps its fix
    for level, i in steps:
        if sum(map(len, blocks)) + 1 + len(roles) + len(tail) <= room:
            break
        if i is None:
            tail = _services(report, everything=False, limit=level)
        else:
            blocks[i] = _finding(report, findings[i], level)
    hint = "--all shows every service and trade-off"
    if report.repair.written:
        writes = "--fix FILE writes them, " if report.survey.scenario.stack.name and not report.override else ""
        hint = f"the fixes were tested together; {writes}{hint}"
    finding_lines = [line for block in blocks for line in block]
    return [*finding_lines, hint] if findings else [], [*roles, *tail]


def _has_written_fix(report: Report, finding: SurveyFinding) -> bool:
    return any(remedy.is_written for remedy in report.remedies(finding.symptoms[0]))


def _finding(report: Report, finding: SurveyFinding, level: int) -> list[str]:
    worst = finding.symptoms[0]
    start = f"{'FAIL' if finding.fails else 'warn'} {finding.cause.category}: {finding.cause.summary}"
    if level == EVERYTHING:
        out = [f"{start} [{finding.cause}]"]
        for symptom in report.distinct(finding.symptoms):
            why = f": {symptom.problem.detail}" if symptom.problem.detail else ""
            out += wrap(report.describe(symptom) + why, WIDTH, "  ", "      ")
            for remedy in report.remedies(symptom):
                out += _remedy(remedy, "    ", with_trade_off=True)
            out.append(f"    again: {symptom.trial.command}")
        return out
    if finding.is_generic and len(finding.symptoms) > 1:
        return [_generic(report, finding, start)]
    out = _headline(report, finding, start, may_wrap=level == FULL)
    if level == FULL and _needs_detail(report, worst):
        out += wrap(worst.problem.detail, WIDTH, "  why: ", "    ")
    max_remedies = {FULL: None, BRIEF: 1, HEADLINE: 0}[level]
    for remedy in report.remedies(worst)[:max_remedies]:
        # Pinning gives up availability, so its trade-off is always shown.
        out += _remedy(remedy, "  ", with_trade_off=level == FULL or any(fix.pins for fix in remedy.fixes))
    return out


def _generic(report: Report, finding: SurveyFinding, start: str) -> str:
    """Format a finding about a Docker default as one line with its fix. If only some services fail, name those."""
    names = [report.short_name(s.problem.service) for s in finding.symptoms if s.fails == finding.fails]
    worst, fix = finding.symptoms[0], report.common_fix(finding)
    subjects = [join_and(names, limit) for limit in (6, 4, 2)] + [count_of(len(names), "service")]
    cases = (f", at worst {worst.problem.effect}", "")
    choices = [f"{start}: {subject}{case}; {fix}" for case in cases for subject in subjects]
    return next((text for text in choices if len(text) <= WIDTH), choices[-1])


def _headline(report: Report, finding: SurveyFinding, start: str, may_wrap: bool) -> list[str]:
    """Format a finding's first line, naming as many of the other services as fit."""
    named = report.subject(finding.symptoms[0])
    others = [report.short_name(s.problem.service) for s in finding.symptoms if report.subject(s) != named]
    endings = [f"; also {join_and(others, limit)}" for limit in (9, 6, 4, 3, 2)] if others else [""]
    long, short = (f"{start}: {report.describe(finding.symptoms[0], count_cases)}" for count_cases in (True, False))
    choices = [text + ending for ending in endings for text in (long, short)]
    fitting = next((text for text in choices if len(text) <= WIDTH), "")
    if fitting or may_wrap:
        return wrap(fitting or choices[0], WIDTH, then="    ")
    return [f"{short}; {len(others)} more" if others else short]


def _needs_detail(report: Report, symptom: Symptom) -> bool:
    """Return whether to print the `why:` line. It is redundant if a tested fix removes the symptom."""
    explained = any(remedy.removes for remedy in report.remedies(symptom)) and bool(symptom.trial.failure)
    is_serious = symptom.problem.severe or symptom.problem.cause is Cause.CLUSTER_DOWN
    return bool(symptom.problem.detail) and is_serious and not explained


def _remedy(remedy: Remedy, indent: str, with_trade_off: bool) -> list[str]:
    text = f"{remedy_kind(remedy)} {format_change(remedy)}" + (f": {format_effect(remedy)}" if remedy.after else "")
    if with_trade_off and trade_off(remedy):
        text += f" (trade-off: {trade_off(remedy)})"
    return wrap(text, WIDTH, indent, indent + "  ")


# ---- tables ----------------------------------------------------------------------------------------------


def _roles(report: Report, everything: bool) -> list[str]:
    text = ". ".join(report.role_lines() if everything else report.role_lines(MAX_NAMES))
    return ["", *wrap(f"roles (to correct one, use --role or x-sim): {text}", WIDTH, then="  ")]


def _services(report: Report, everything: bool, limit: int | None = None) -> list[str]:
    table = align_table(report.service_table(limit=limit))
    if any(len(line) > WIDTH for line in table):
        table = align_table(report.service_table(name_kinds=False, limit=limit))
    scope = f"; the worst {limit} of {len(report.services)} services" if limit and limit < len(report.services) else ""
    head = [f"longest time down or degraded, over all seeds{scope}:"] if table else []
    table += _entry_points(report, everything)
    notes = [line for note in report.notes(99 if everything else MAX_ASSUMED) for line in wrap(note, WIDTH, then="  ")]
    return ["", *head, *table, *notes] if table or notes else []


def _entry_points(report: Report, everything: bool) -> list[str]:
    table = report.entry_table()
    if everything:
        return align_table(table)
    lines = [line if len(line) <= WIDTH else f"{line[: WIDTH - 1]}…" for line in align_table(table[: MAX_ENTRIES + 1])]
    omitted = len(table) - len(lines)
    return [*lines, f"and {omitted} more; --all shows them"] if omitted else lines


def _failures(report: Report) -> list[str]:
    """Return a line for each failure with its longest outage, followed by the services that it affects."""
    rows = report.survey.rows
    table = [[row.failure.name, row.failure.description, *_times(row)] for row in rows]
    head, *body = align_table([["--failure", "longest recovery time:", "median", "worst"], *table])
    out = ["", head]
    for row, line in zip(rows, body, strict=True):
        by_impact: dict[str, list[str]] = {}
        worst = {name: row.worst_for(name)[0] for name in report.services}
        for name, impact in sorted(worst.items(), key=lambda item: item[1].rank, reverse=True):
            if impact:
                text = f"{impact.in_full}: {impact.reason}" if impact.reason else impact.in_full
                by_impact.setdefault(text, []).append(report.short_name(name))
        below = [f"{', '.join(names)}: {text}" for text, names in by_impact.items()]
        problems = row.problems
        below += [f"{p.cause.summary}: {p.detail or p.effect}" for p in problems if p.cause.category == "quorum"]
        below += [f"two writers: {p.detail}" for p in problems if p.cause in (Cause.TWO_WRITERS, Cause.STALE_WRITER)]
        below += [f"data left behind: {join_commas(row.left_behind, MAX_LISTED_NAMES)}"] if row.left_behind else []
        below += [format_requests(row.lossiest)] if row.lossiest.lost or row.lossiest.misdirected else []
        out += [line, *(part for text in below for part in wrap(text, WIDTH, "    ", "      "))]
    return out


def _times(row: FailureTrials) -> list[str]:
    """Format the median and the maximum, over all seeds, of the time until all services recovered."""
    state = next((trial.state for trial in row.trials if not trial.is_judged), "")
    times = [max(trial.outages.values(), default=0.0) if trial.recovered else math.inf for trial in row.trials]
    pair = statistics.median_high(times), max(times)
    special = {math.inf: "never", 0.0: "-"}
    return [state or special.get(time, f"{time:.1f} s") for time in pair]


def _not_judged(report: Report) -> list[str]:
    """List the runs that could not be judged, one for each distinct reason."""
    # Go backwards, so that the earliest run with each reason is the one that stays in the dict.
    first = {(trial.state, *trial.reasons): trial for trial in reversed(report.not_judged)}
    return [line for trial in reversed(first.values()) for line in trial.report()]


def _override_summary(report: Report) -> list[str]:
    """Describe how the override file changes the findings."""
    after = report.repair.after
    if after is None:
        reason = f"did not write {report.override}: no override was found with which the stack comes up"
        return ["", reason] if report.override else []
    if not report.repair.written:
        return ["", f"wrote {report.override}, which changes nothing: there is no fix that an override can make"]
    fixes = count_of(len(report.repair.written), "change")
    out = ["", f"wrote {report.override} with {fixes}, and ran {count_of(len(after.rows), 'failure case')} with it"]
    for label, survey in (("before", report.survey), ("after ", after)):
        failing = sum(finding.fails for finding in survey.findings)
        counts = f"{format_counts(survey)}; {failing} failing; {len(survey.symptoms)} if counted for each service"
        out.append(f"  {label}  {counts}")
    out += [line for text in report.further_changes() for line in wrap(f"also written: {text}", WIDTH, "  ", "    ")]
    for finding in after.findings:
        by_status: dict[str, list[Symptom]] = {}
        for symptom in report.distinct(finding.symptoms):
            by_status.setdefault(report.status_after(symptom), []).append(symptom)
        for status, symptoms in by_status.items():
            others = [report.short_name(symptom.problem.service) for symptom in symptoms[1:]]
            also = f"; also {join_and(others)}" if others else ""
            text = f"{status}: {finding.cause.category}: {finding.cause.summary}: {report.describe(symptoms[0])}{also}"
            out += wrap(text, WIDTH, "  ", "    ")
    out += [f"  {trial.headline}" for trial in after.trials if not trial.is_judged]
    if any(fix.label for fix in report.repair.written):
        out.append(f"label the nodes that have the data before you deploy; {report.override} has the commands")
    return out
