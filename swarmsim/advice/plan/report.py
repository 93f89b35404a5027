"""Formats a plan for the terminal and as Markdown: the changes, the findings, the assumptions and the verdict."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple

from swarmsim.advice.findings import excerpts, markdown, text
from swarmsim.advice.findings.excerpts import HIDDEN
from swarmsim.advice.findings.finding import Finding, counts
from swarmsim.advice.findings.folding import folded_errors, verdict_of, why_unknown
from swarmsim.advice.findings.grouping import groups, joined
from swarmsim.advice.impact.services import Impact
from swarmsim.api.findings import Cause, WorkloadRole
from swarmsim.api.grouping import group_pairs
from swarmsim.blocks import Excerpt, join_sections, one_line, paragraph
from swarmsim.machine import SECOND
from swarmsim.scenario.run_spec import describe_assumed_cluster
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.shapes import Shape, ShapeGuess, describe_nodes
from swarmsim.scenario.workload.times import describe_margins
from swarmsim.scenario.workload.unchecked import not_checked, unchecked, unchecked_upgrades
from swarmsim.text import align_table, capitalize_first, count_of, format_range, join_and, last_line
from .assumptions import Assumption, assumptions, decisive, notes_on_times
from .changes import Action
from .client import describe_client
from .findings import all_findings, on_all_shapes, unable_to_start
from .fix_check import FixCheck
from .locations import key_path, quote
from .losses import failing_on
from .planner import Plan
from .requests import describe_count, describe_requests, worst_requests
from .sick_start import replaced_slots
from .spec_diff import Difference
from .times import discarded_times, margins
from .versions import version_rows

#: The mark of each action, in the order in which they are listed.
_MARKS = {Action.REMOVED: "-", Action.REPLACED: "!", Action.CREATED: "+", Action.UPDATED: "~", Action.ORPHANED: "?"}
#: Without `--all`: the services that are listed with their keys, and the keys of each.
MAX_SERVICES, MAX_KEYS = 12, 5
#: A pull request comment has a size limit, so Markdown lists no more services than this.
MAX_MARKDOWN_SERVICES = 60
#: Beside an error of these rules, the verdict does not say that `--max-downtime` is met.
_BREAK_THE_LIMIT = ("downtime", Cause.ASSUMED_TIMES, Cause.ENTRY_POINT_LOST)


class KeyChange(NamedTuple):
    """A difference as it is shown. A value that comes from a variable is shown as written, such as `app:${TAG}`."""

    key: str
    where: Excerpt
    old: str | None
    new: str | None
    restarts: bool
    is_manual: bool

    def __str__(self) -> str:
        value = self.old or self.new
        if self.old == self.new:
            change = f"{self.key} changes"
            if self.new not in (HIDDEN, None):
                change += f" ({self.new})"
        elif self.old is None or self.new is None:
            change = f"{self.key} is {'removed' if self.new is None else 'added'}"
            if value != HIDDEN:
                change += f": {value}"
        else:
            change = f"{self.key}: {self.old} → {self.new}"
        return change + (" (undoes a manual change)" if self.is_manual else "")


@dataclass
class Report:
    """The report of `plan`, which is on the likely shape. `others` has the plans on the other shapes."""

    plan: Plan
    command: str  # repeats the plan
    guess: ShapeGuess | None = None
    others: Sequence[Plan] = ()

    @classmethod
    def of(cls, plan: Plan, command: str, guess: ShapeGuess | None) -> Report:
        """Return the report for a plan on the given nodes, or else on the default cluster and the smaller shapes."""
        if guess is None:
            return cls(plan, command)
        smaller = [Plan(plan.running, each, plan.options) for each in (guess.one_node, guess.one_manager) if each]
        likely, *others = sorted([plan, *smaller], key=lambda each: Shape.of(each.scenario) is not guess.likely)
        return cls(likely, command, guess, others)

    @property
    def plans(self) -> list[Plan]:
        return [self.plan, *self.others]

    def by_shape(self) -> dict[Shape, Report]:
        """Return a report on each shape alone. It reuses the findings, as some of them take further simulations."""
        reports = {Shape.of(plan.scenario): Report(plan, self.command) for plan in self.plans}
        for report, findings in zip(reports.values(), self._untested, strict=True):
            report._untested = [findings]
        return reports

    @cached_property
    def _untested(self) -> list[list[Finding]]:
        return [failing_on(plan.options.fail_on, all_findings(plan)) for plan in self.plans]

    @cached_property
    def findings(self) -> list[Finding]:
        """The findings on all shapes, one for each service. Pass those whose fixes are shown through `tested`."""
        return (
            on_all_shapes(self.plans, self._untested, self.guess) if self.guess and self.others else self._untested[0]
        )

    @cached_property
    def _fix_check(self) -> FixCheck:
        return FixCheck(self.plans, self._untested)

    def tested(self, findings: Sequence[Finding]) -> list[Finding]:
        return self._fix_check.tested(findings)

    def grouped(self, is_folded: bool) -> list[Finding]:
        """Return the findings of the shortened report, in which only those that get a block have their fixes."""
        by_cause = groups([finding for finding in self.findings if finding.is_folded is is_folded])
        for group, is_in_full in zip(by_cause, text.in_full([group[0] for group in by_cause]), strict=True):
            if is_in_full and not is_folded:
                [group[0]] = self.tested(group[:1])
            else:
                group[0] = replace(group[0], fixes=())
        return list(map(joined, by_cause))

    def listed(self, everything: bool, is_folded: bool = False) -> list[Finding]:
        if not everything:
            return self.grouped(is_folded)
        return self.tested([finding for finding in self.findings if finding.is_folded is is_folded])

    @property
    def other_nodes(self) -> list[str]:
        return [describe_nodes(plan.scenario, "with") for plan in self.others]

    @property
    def folded_nodes(self) -> list[str]:
        """The `other_nodes` for the lines on folded findings. Beside UNKNOWN, `no further findings` would mislead."""
        return [] if self.why_unknown and not any(each.is_folded for each in self.findings) else self.other_nodes

    @cached_property
    def assumptions(self) -> list[Assumption]:
        return assumptions(self.plan, has_guess=self.guess is not None)

    def assumed(self, everything: bool) -> tuple[list[str], str]:
        """Return the assumptions to list, by default only the decisive ones, and a line that counts the others."""
        if everything:
            return [assumption.text for assumption in self.assumptions], ""
        shown = decisive(self.assumptions, {each.code for each in self.findings if each.fails})
        hidden = len(self.assumptions) - len(shown)
        others = f"--all adds {count_of(hidden, 'assumption')}" if hidden else ""
        return list(dict.fromkeys(each.brief or each.text for each in shown)), others

    @cached_property
    def unchecked(self) -> list[str]:
        """What was not checked about the services that the deploy starts, as phrases."""
        names = self.plan.with_action(Action.CREATED, Action.REPLACED)
        reported = {name for each in self._untested[0] if each.code == "no-start" for name in each.services}
        others = (name for name in names if self.plan.short_name(name) not in reported)
        upgrades = unchecked_upgrades(self.plan.before, self.plan.after, others)
        return [*unchecked(self.plan.after, names), *upgrades, *discarded_times(self.plan)]

    def time_notes(self, everything: bool) -> list[str]:
        """Return the notes on the times. They are left out where no time is known or limited."""
        matter = self.time_rows() or self.plan.running.times is not None or self.plan.options.max_downtime is not None
        return notes_on_times(self.plan) if everything or matter else []

    def request_rows(self) -> list[list[str]]:
        worst = worst_requests(self.for_clients)
        return [[describe_requests(self.plan, each), describe_count(self.plan, each)] for each in worst]

    @property
    def exit_code(self) -> int:
        return int(any(finding.fails for finding in self.findings))

    @cached_property
    def why_unknown(self) -> list[str]:
        """The sentences that say that the verdict depends on the nodes, if it does."""
        by_result = group_pairs(
            (any(finding.fails for finding in own), plan.scenario)
            for plan, own in zip(self.plans, self._untested, strict=True)
            if self.guess and self.guess.counts(Shape.of(plan.scenario))
        )
        return why_unknown(by_result.get(True, ()), by_result.get(False, ()))

    @property
    def state_and_remark(self) -> tuple[str, str]:
        doubts = [finding.is_doubt for finding in self.findings if finding.fails]
        return verdict_of(self.exit_code, bool(self.why_unknown), doubts)

    @property
    def state(self) -> str:
        return self.state_and_remark[0]

    @property
    def title(self) -> str:
        scenario = self.plan.scenario
        nodes = describe_nodes(scenario)
        return f"Plan for the stack {scenario.stack.name}, starting from {self.plan.running.description}, on {nodes}"

    @property
    def assumed_cluster(self) -> str:
        return describe_assumed_cluster(self.plan.scenario, self.guess.reason if self.guess else "")

    @property
    def verdict(self) -> str:
        """The last line, such as `PASS: 1 replaced, 3 unchanged; done after 12.1 s; 1 warning`."""
        plan = self.plan
        is_blocked = {name: change.action is not plan.requested[name].action for name, change in plan.changes.items()}
        states = ["not deployed" if is_blocked[name] else change.action for name, change in plan.changes.items()]
        order = (*_MARKS, "not deployed", Action.UNCHANGED)
        parts = [", ".join(f"{states.count(state)} {state}" for state in order if state in states) or "no services"]
        if self.duration:
            parts.append(f"done after {format_range([rollout.duration for rollout in plan.rollouts])}")
        heads = [group[0] for group in groups(self.findings)]
        parts.append(counts(each for each in heads if each.level != "note" and not each.is_folded))
        parts.append(folded_errors(self.other_nodes, [each for each in heads if each.is_folded]))
        if not any(each.code in _BREAK_THE_LIMIT and each.level == "error" for each in heads):
            parts.append(self.caveat)
        parts.append(self.state_and_remark[1])
        return f"{self.state}: {'; '.join(filter(None, parts))}"

    @property
    def caveat(self) -> str:
        """Says which services meet `--max-downtime` with assumed times, and how narrowly, or is ""."""
        return describe_margins("--max-downtime", margins(self.for_clients))

    @property
    def duration(self) -> int | None:
        """The time until the deploy is complete. It is None if that never happens, and 0 if no task starts."""
        plan = self.plan
        if plan.refusals or self._unable_to_start or any(map(plan.why_blocked, plan.sent)):
            return None
        return plan.duration if plan.duration > 100_000 else 0

    @property
    def warnings(self) -> list[str]:
        return self.plan.scenario.warnings

    # -- services --
    def changed_services(self) -> list[str]:
        """Return the services that the deploy changes or tries to change, those that it hurts most first."""
        plan = self.plan
        names = [name for name, change in plan.requested.items() if change.action is not Action.UNCHANGED]
        names.sort(key=lambda name: _coarse_rank(plan.impact(name)), reverse=True)
        return sorted(names, key=lambda name: list(_MARKS).index(plan.requested[name].action))

    def outcome(self, name: str) -> str:
        """Describe what happens to a service, such as `replaced: 3 containers restart; degraded for 3.2 s`."""
        plan, action = self.plan, self.plan.changes[name].action
        if plan.is_held_back(name):
            return f"not {plan.requested[name].action}, because Docker refuses the deploy"
        if action is Action.REMOVED:
            return "removed: it stops"
        if action is Action.ORPHANED:
            state = plan.running.services[name].state
            if state and state.is_down:
                return "orphaned: it stays as it is, without a running task"
            return "orphaned: it keeps running"
        summary, effect = self._summary(name), self._effect(name)
        return f"{action}: {summary}; {effect}" if effect else f"{action}: {summary}"

    def _summary(self, name: str) -> str:
        """Say what Docker does with the containers of a service that it deploys."""
        plan, change = self.plan, self.plan.changes[name]
        if all(name in rollout.rolled_back for rollout in plan.rollouts):
            has_failed = any(name in rollout.failed for rollout in plan.rollouts)
            return f"the new tasks {'fail' if has_failed else 'end'}, and it is rolled back"
        new = ServiceFacts(plan.after, name)
        count = replaced_slots(plan, name) or new.size
        if change.action is Action.CREATED:
            return count_of(count, "container")
        if change.action is Action.UPDATED:
            return "no container restarts" if count else "it has no containers afterwards"
        assert change.action is Action.REPLACED, f"{name} is {change.action}, so it is not deployed"
        if change.reason:
            return change.reason
        if any(difference.restarts for difference in change.differences):
            return _describe_restarts(count, ServiceFacts(plan.before, name).size, new.size)
        if not plan.running.services[name].nodes:
            return "it moves if its node does not meet the new constraints"
        if plan.excluded_nodes(name) == [""]:
            return "its waiting task is placed again"
        return "it must leave its node"

    def _effect(self, name: str) -> str:
        """Say what the clients of a service notice, or return "" if there is nothing to say."""
        plan, impact = self.for_clients, self.for_clients.impact(name)
        if name in self._unable_to_start:
            return "the new container does not start"
        if plan.why_blocked(name):
            return "never finishes"
        if lost := plan.lost_by(name):
            ends = f"it loses {count_of(len(lost), 'entry point')}"
            return "; ".join(filter(None, [ends, describe(impact, plan.impacts_by_seed(name))]))
        if measured := describe(impact, plan.impacts_by_seed(name)):
            return measured
        if plan.changes[name].action is not Action.REPLACED or roles(plan.after)[name].role is WorkloadRole.JOB:
            return "the update ends paused" if all(name in rollout.paused for rollout in plan.rollouts) else ""
        if plan.is_locked_out(name) and not plan.fails_on_its_lock(name):
            return "the first new container fails, so it is down until its restart"
        if not plan.is_simulated(name):
            return "the downtime is not known"
        return "it is down already" if name in plan.rollouts[0].down_before else "no downtime"

    @cached_property
    def _unable_to_start(self) -> list[str]:
        return unable_to_start(self.plan, self._untested[0])

    @cached_property
    def for_clients(self) -> Plan:
        """The plan that gives the times down and the lost requests. Containers that cannot start also fail in it."""
        return self.plan.with_crashing(self._unable_to_start) if self._unable_to_start else self.plan

    def key_changes(self, name: str) -> list[KeyChange]:
        """Return the changed keys of a service, those that restart it first."""
        change = self.plan.requested[name]
        differences = sorted(change.differences, key=lambda difference: not difference.restarts)
        return [self._key_change(name, d, d.key in change.manual_keys) for d in differences]

    def _key_change(self, name: str, difference: Difference, is_manual: bool) -> KeyChange:
        plan, (key, old, new, restarts) = self.plan, difference
        path = key_path(plan, name, key)
        texts = []
        for stack, value in ((plan.running.files, old), (plan.stack, new)):
            written = excerpts.written(stack, path) if stack else None
            # A default value is not in the spec, but the file may have it.
            is_scalar = written is not None and not written.startswith(("[", "{")) and path[-1] == key[-1]
            prefers_file = is_scalar and (value is None or "$" in str(written))
            texts.append(written if prefers_file else value and plan.hide_variables(value))
        if texts[0] == HIDDEN and texts[1] is not None:
            texts[0] = texts[1]
        return KeyChange(".".join(key), quote(plan, name, key), texts[0], texts[1], restarts, is_manual)

    def entry_rows(self) -> list[list[str]]:
        """Return a row for each entry point that the deploy takes down: its name, the time and the reason."""
        plan, rows = self.for_clients, []
        by_seed = {entry.name: impacts for entry, impacts in plan.entry_points_by_seed}
        for entry, impact in sorted(plan.entry_points, key=lambda pair: pair[1].rank, reverse=True):
            down = [plan.short_name(name) for name in plan.down_behind(entry)]
            if impact.ends_down and entry.routed_service in plan.without_route:
                reason = f"because {plan.short_name(entry.routed_service)} gets no route"
                rows.append([plan.hide_variables(entry.name), describe(impact), reason])
            elif impact and down:  # a job is meant to end, so it never counts as down
                reason = f"because {join_and(down)} {'is' if len(set(down)) == 1 else 'are'} down"
                if guessed := [plan.short_name(name) for name in plan.guessed_behind(entry)]:
                    reason += f" (assuming that it needs {join_and(guessed)})"
                rows.append([plan.hide_variables(entry.name), describe(impact, by_seed[entry.name]), reason])
        return rows

    def time_rows(self) -> list[list[str]]:
        """Return the name, the start and the stop of each starting service. The assumptions name the others."""
        times = {name: self.plan.times[name] for name in self.plan.starting_services}
        return [[self.plan.short_name(name), *own.describe()] for name, own in times.items() if not own.is_all_assumed]


def _describe_restarts(outdated: int, before: int, after: int) -> str:
    """Count the containers that restart, and those that a new number of replicas adds or removes."""
    count, difference = min(outdated, before, after), abs(after - before)
    text = f"{count_of(count, 'container')} {'restarts' if count == 1 else 'restart'}"
    if difference:
        verb = "added" if after > before else "removed"
        text += f", and {difference} {'is' if difference == 1 else 'are'} {verb}"
    return text


def _coarse_rank(impact: Impact) -> tuple[bool, int, int]:
    """Return a sort key in whole seconds, so that services with about the same times keep the order of the file."""
    return not impact.recovers, math.ceil(impact.down / SECOND), math.ceil(impact.degraded / SECOND)


def describe(impact: Impact, by_seed: Sequence[Impact] = ()) -> str:
    """Describe the worst impact, with the range of its times over the seeds."""
    if not impact.recovers:
        return "stays down" if impact.ends_down else "stays degraded"
    seeds = [each for each in (impact, *by_seed) if each.recovers]
    down = [(each.down, each.total_down) for each in seeds if each.down]
    degraded = [(each.degraded, each.total_degraded) for each in seeds if each.degraded]
    times = {"down": down, "degraded": degraded}
    return "; ".join(f"{state} for {_describe_times(own)}" for state, own in times.items() if own)


def _describe_times(by_seed: Sequence[tuple[int, int]]) -> str:
    """Describe the longest and the total time of each seed. The two differ if there are several outages."""
    longest, total = map(format_range, zip(*by_seed, strict=True))
    return total if total == longest else f"{total} in total, {longest} at a time"


# ---- the terminal -------------------------------------------------------------------------------------------


def lines(report: Report, everything: bool = False) -> list[str]:
    limit = None if everything else MAX_SERVICES
    assumed, others = report.assumed(everything)
    sections = (
        _head(report, everything),
        list(_service_lines(report, everything)),
        paragraph(describe_client(report.for_clients)),
        _section("Entry points", report.entry_rows()[:limit]),
        _section("Requests", report.request_rows()),
        _section("Versions at the end", version_rows(report.plan)),
        text.lines(report.listed(everything), everything),
        _folded(report, everything),
        paragraph(not_checked(report.unchecked)) if report.unchecked else [],
        _section("Container times", report.time_rows()[:limit], report.time_notes(everything)),
        _section("Assumed", [], assumed),
        [others] if others else [],
        _footer(report),
    )
    return join_sections(sections)


def quiet_lines(report: Report) -> list[str]:
    """Return only the errors, what was not checked, and the verdict."""
    errors = [finding for finding in report.listed(everything=False) if finding.fails]
    has_folded_error = any(finding.is_folded and finding.level == "error" for finding in report.findings)
    folded = _folded(report, False) if has_folded_error else []
    unknown = paragraph(not_checked(report.unchecked)) if report.unchecked else []
    return join_sections([paragraph(report.plan.running.now), text.lines(errors), folded, unknown, _footer(report)])


def _head(report: Report, everything: bool) -> list[str]:
    warnings = [line for warning in report.warnings for line in text.file_warning(warning, everything)]
    return [*paragraph(report.plan.running.now), one_line(report.title), *paragraph(report.assumed_cluster), *warnings]


def _folded(report: Report, everything: bool) -> list[str]:
    return text.folded_lines(report.folded_nodes, report.listed(everything, is_folded=True), everything)


def _footer(report: Report) -> list[str]:
    again = [f"again: {one_line(report.command)}"] if report.exit_code else []
    return [*report.why_unknown, *again, last_line(report.verdict, code=report.exit_code)]


def _section(heading: str, rows: Sequence[Sequence[str]], sentences: Sequence[str] = ()) -> list[str]:
    body = [f"  {one_line(line)}" for line in align_table(rows)]
    body += [line for sentence in sentences for line in paragraph(sentence, "  - ", "    ")]
    return [f"{heading}:", *body] if body else []


def _service_lines(report: Report, everything: bool) -> Iterator[str]:
    plan, names = report.plan, report.changed_services()
    shown = names if everything else names[:MAX_SERVICES]
    width = max((len(plan.short_name(name)) for name in shown), default=0)
    for name in shown:
        mark = " " if plan.is_held_back(name) else _MARKS[plan.changes[name].action]
        yield one_line(f"{mark} {plan.short_name(name):{width}}  {report.outcome(name)}")
        changes = report.key_changes(name)
        listed = changes if everything or len(changes) <= MAX_KEYS + 1 else changes[:MAX_KEYS]
        yield from (f"    {one_line(line)}" for line in align_table([[c.where.location, str(c)] for c in listed]))
        if len(listed) < len(changes):
            yield f"    and {len(changes) - len(listed)} more keys; --all shows them"
    if len(shown) < len(names):
        yield f"  and {len(names) - len(shown)} more services; --all shows them"
    if unchanged := [plan.short_name(name) for name in plan.changes if name not in names]:
        yield from paragraph(f"unchanged: {join_and(unchanged, 999 if everything else MAX_SERVICES)}", "  ", "    ")


# ---- Markdown -----------------------------------------------------------------------------------------------


def as_markdown(report: Report, everything: bool = False) -> str:
    return "\n".join(_markdown_lines(report, everything)) + "\n"


def _markdown_lines(report: Report, everything: bool) -> Iterator[str]:
    yield from _markdown_head(report)
    yield from _markdown_services(report)
    yield from _markdown_effects(report)
    yield from markdown.lines(report.listed(everything=True))
    yield from markdown.folded_lines(report.folded_nodes, report.listed(everything=True, is_folded=True))
    yield from _markdown_assumptions(report, everything)
    yield f"again: {markdown.code(report.command)}"


def _markdown_head(report: Report) -> Iterator[str]:
    plan, escape = report.plan, markdown.escape
    yield from (f"## {escape(report.verdict)}", "", escape(report.title), "")
    if report.why_unknown:
        yield from (escape(" ".join(report.why_unknown)), "")
    if plan.running.now:
        yield from (escape(plan.running.now), "")
    if report.assumed_cluster:
        yield from (escape(capitalize_first(report.assumed_cluster)), "")
    for warning in report.warnings:
        yield from (f"> Warning: {escape(warning)}", "")


def _markdown_services(report: Report) -> Iterator[str]:
    plan, names, escape = report.plan, report.changed_services(), markdown.escape
    for name in names[:MAX_MARKDOWN_SERVICES]:
        yield f"- **{escape(plan.short_name(name))}** {escape(report.outcome(name))}"
        changes = report.key_changes(name)
        yield from (f"  - {markdown.code(c.where.location)} {markdown.code(str(c))}" for c in changes[:MAX_KEYS])
        if len(changes) > MAX_KEYS:
            yield f"  - and {count_of(len(changes) - MAX_KEYS, 'more key')}"
    if len(names) > MAX_MARKDOWN_SERVICES:
        yield f"- and {count_of(len(names) - MAX_MARKDOWN_SERVICES, 'more service')}"
    if unchanged := [plan.short_name(name) for name in plan.changes if name not in names]:
        yield f"- unchanged: {escape(join_and(unchanged, MAX_MARKDOWN_SERVICES))}"
    yield ""


def _markdown_effects(report: Report) -> Iterator[str]:
    yield from (markdown.escape(describe_client(report.for_clients)), "")
    if rows := report.entry_rows()[:MAX_MARKDOWN_SERVICES]:
        yield from (*markdown.table([["entry point", "effect", "reason"], *rows]), "")
    if rows := report.request_rows():
        yield from (*markdown.table([["requests", "result"], *rows]), "")
    if rows := version_rows(report.plan)[:MAX_MARKDOWN_SERVICES]:
        yield from (*markdown.table([["service", "version at the end", "image", "reason"], *rows]), "")


def _markdown_assumptions(report: Report, everything: bool) -> Iterator[str]:
    escape = markdown.escape
    if report.unchecked:
        yield from (escape(not_checked(report.unchecked)), "")
    if rows := report.time_rows()[:MAX_MARKDOWN_SERVICES]:
        yield from ("### Container times", "", *markdown.table([["service", "start", "stop"], *rows]), "")
    if notes := report.time_notes(everything):
        yield from (*(f"- {escape(sentence)}" for sentence in notes), "")
    assumed, others = report.assumed(everything)
    if assumed:
        yield from ("### Assumed", "", *(f"- {escape(sentence)}" for sentence in assumed), "")
    if others:
        yield from (escape(others), "")
