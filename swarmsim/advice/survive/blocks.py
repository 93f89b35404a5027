"""Turns the symptoms that `survive` has seen into findings, which all formats of the report share.

A *symptom* is the effect of one cause on one service. Symptoms that one sentence can describe share a finding.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import compress, count, takewhile
from typing import NamedTuple

from swarmsim.advice.findings.excerpts import as_mapping, diff, excerpt, written
from swarmsim.advice.findings.finding import LEVELS, Finding, Fix, Level, Rank, counts
from swarmsim.advice.findings.folding import folded_errors
from swarmsim.advice.findings.grouping import MAX_NAMES
from swarmsim.advice.findings.kinds import KINDS, Trait, has_trait, is_timed
from swarmsim.advice.findings.text import in_full
from swarmsim.api.findings import LOSSES, PROTECTIVE_KEYS, Cause, WorkloadRole
from swarmsim.api.grouping import group_by
from swarmsim.blocks import Excerpt
from swarmsim.scenario.compose import origin
from swarmsim.scenario.compose.reader import KeyPath
from swarmsim.scenario.survival.failure_cases import kind_of
from swarmsim.scenario.workload.shapes import Shape
from swarmsim.text import count_of, format_length, join_and, natural_key
from .findings import Symptom
from .fixes import Candidate
from .remedies import Remedy
from .report import Report, confirmation, remedy_kind, trade_off
from .safety import with_costs
from .sentences import action, outcome, predicate, reasons, sentence, what_stays_down
from .unreachable import finding_details, fix_caveats

#: Without `--all`, a finding has the reasons and the fixes for at most this many services.
MAX_FIXED = 2
#: Matches the images of dashboards and other tools for operators, whose users can wait for a restart.
_TOOL_IMAGE = re.compile(
    "adminer|alertmanager|cadvisor|cerebro|dozzle|exporter|flower|grafana|jaeger|all-in-one|kibana|mailhog"
    "|mongo-express|otel|opentelemetry|pgadmin|phpmyadmin|portainer|prometheus|swarmpit|visualizer|zipkin"
)


class Group(NamedTuple):
    """Symptoms that share a sentence, worst first, and the report on their shape."""

    report: Report
    symptoms: list[Symptom]

    @property
    def is_folded(self) -> bool:
        return self.report.is_folded and not self.symptoms[0].fails


def all_groups(report: Report) -> list[Group]:
    """Return the groups of the likely shape, and those that the other shapes add. The folded ones come last."""
    groups = [Group(own, symptoms) for own in report.all_shapes for symptoms in symptom_groups(own)]

    def rank(group: Group) -> tuple[bool, int, bool, int]:
        worst = group.symptoms[0]
        is_only_worse = worst.baseline == "worse"  # that often follows from a new finding
        harm = worst.rank_in(group.report.survey.scenario)
        return group.is_folded, LEVELS.index(level(group.report, worst)), is_only_worse, harm

    return sorted(groups, key=rank)


def findings(report: Report, everything: bool = False, is_folded: bool = False) -> list[Finding]:
    """Return the findings, or the folded ones, worst first. With `everything`, each covers all its services."""
    return [as_finding(*group, everything) for group in all_groups(report) if group.is_folded is is_folded]


def symptoms_with_fixes(report: Report) -> list[list[Symptom]]:
    """Return the symptoms of each finding for which the shortened report prints fixes."""
    groups = [group for group in all_groups(report) if not group.is_folded]
    return [group.symptoms for group in compress(groups, in_full([as_finding(*group) for group in groups]))]


def total_counts(report: Report) -> str:
    """Count the findings on all shapes."""
    return counts(as_finding(*group) for group in all_groups(report)) or "no findings"


def verdict(report: Report) -> str:
    """Return the summary line, such as `FAIL: 2 errors, 4 warnings`."""
    survey = report.survey
    groups = [group for group in all_groups(report) if not group.is_folded]
    shown = [group.symptoms for group in groups]
    known = sum(all(symptom.baseline == "unchanged" for symptom in symptoms) for symptoms in shown)
    remarks = (
        (known, f"{known} in the baseline"),
        (report.accepted, f"{len(report.accepted)} accepted"),
        (report.not_judged, f"{count_of(len(report.not_judged), 'run')} not judged"),
        (report.jobs and survey.rows, f"{count_of(len(report.jobs), 'job')} not judged"),
    )
    remark = ", ".join(text for applies, text in remarks if applies)
    summary = counts(findings(report)) or (
        "the stack does not come up" if survey.ready_after is None else "no findings"
    )
    if remark:
        summary += f" ({remark})"
    down = [symptom for symptoms in shown for symptom in symptoms if symptom.stays_down]
    down = [symptom for symptom in down if symptom.baseline != "unchanged"]
    regressions = [group for group in groups if group.symptoms[0].fails and group.symptoms[0].baseline]
    if regressions:
        first = min(regressions, key=lambda group: group.symptoms[0].problem.cause not in LOSSES)
        summary = f"{_regression(*first)}; {summary}"
        down = [symptom for symptom in down if symptom not in first.symptoms]
    parts = (
        summary,
        what_stays_down(report, down),
        folded_errors(report.other_nodes, findings(report, is_folded=True)),
        report.state_and_remark[1] or report.caveat,
    )
    return f"{report.state}: {'; '.join(filter(None, parts))}"


def _regression(report: Report, symptoms: Sequence[Symptom]) -> str:
    """Say what fails against the baseline. The message on a single lost protection lacks the setting, so add it."""
    problem = symptoms[0].problem
    lost = [key for key in PROTECTIVE_KEYS if f"{key}: " in problem.detail]
    is_single = problem.cause is Cause.PROTECTION_LOST and len(lost) == 1
    return message(report, symptoms) + (f" ({lost[0].removeprefix('deploy.')})" if is_single else "")


def level(report: Report, symptom: Symptom) -> Level:
    """Return `error` if the symptom fails the command, `note` if it is known or nearly every stack has it."""
    if symptom.is_error:
        return "error"
    if symptom.baseline == "unchanged":
        return "note"
    if report.policy.all_kinds_decide or report.survey.ready_after is None:  # the user asked about this very failure
        return "warning"
    return "note" if _is_minor(report, symptom) else "warning"


def _is_minor(report: Report, symptom: Symptom) -> bool:
    """Return whether few operators would act on a finding that does not fail the command."""
    assert not symptom.is_error, f"{symptom.key} is an error"
    (cause, service), problem = symptom.key, symptom.problem
    if has_trait(cause, Trait.DOCKER_DEFAULT, Trait.UNAVOIDABLE, Trait.CHOSEN):
        return True
    if symptom.follows_a_release:
        return True
    if cause is Cause.TWO_WRITERS and symptom.rank_in(report.survey.scenario) is Rank.REPLACEABLE_DATA:
        return True
    if problem.doubt and kind_of(symptom.trial.failure).affects_exit_code:
        risk = problem.risk
        return risk is not None and (risk.is_minor or (risk.seems_shared and cause is Cause.EMPTY_VOLUME))
    if cause is Cause.QUORUM_LOST:
        return len(report.survey.scenario.hosts) == 1
    if cause is Cause.ONE_REPLICA and not report.role(service).declared and _states_its_replicas(report, service):
        return True  # the user may know that two cannot run at once
    if has_trait(cause, Trait.BRIEF):
        is_reached = any(service in step.services for entry in report.paths.entry_points for step in entry.steps)
        is_tool = _TOOL_IMAGE.search(report.facts(service).image)
        return not is_reached or bool(is_tool) or report.role(service).role is WorkloadRole.SINGLETON
    if cause is Cause.STALE_WRITER:
        is_isolated = kind_of(symptom.trial.failure).isolates_node
        return (not problem.subject and is_isolated) or report.role(service).store != "database"
    # The first item of the weight says whether the files that stay behind are data.
    return cause is Cause.EMPTY_VOLUME and not problem.subject and bool(problem.weight) and not problem.weight[0]


def _states_its_replicas(report: Report, service: str) -> bool:
    stack = report.survey.scenario.stack.part_defining(service)
    return written(stack, ("services", stack.short_name(service), "deploy", "replicas")) is not None


def is_repeated(report: Report, symptom: Symptom) -> bool:
    """Return whether a symptom is no worse, and no newer, than the same one on a more likely shape.

    One that fails only on the other main shape is reported there.
    """
    own = level(report, symptom)
    there = report.other.survey.symptoms.get(symptom.key) if report.other else None
    if there is not None and there.fails and own != "error":
        return True
    if report.linked and report.shape is Shape.ONE_MANAGER and own == "note":
        return True  # only what matters is worth a line on a third shape
    for other in takewhile(lambda other: other.shape is not report.shape, report.linked):
        same = other.survey.symptoms.get(symptom.key)
        if same is None or (same.baseline == "unchanged" and symptom.baseline in ("new", "worse")):
            continue
        if LEVELS.index(own) >= LEVELS.index(level(other, same)):
            return True
    return False


def tried_on(report: Report, symptom: Symptom) -> tuple[tuple[str, Level | None], ...]:
    """Return the value of `Finding.tried_on`. It omits a shape that neither shows the symptom nor rules it out."""
    levels: dict[str, Level | None] = {}
    for other in report.linked:
        if same := other.survey.symptoms.get(symptom.key):
            levels[other.where] = level(other, same)
        elif symptom.trial is not report.survey.comparison and other.survey.rules_out(symptom):
            levels[other.where] = None
    return tuple(levels.items())


def symptom_groups(report: Report) -> list[list[Symptom]]:
    """Group the symptoms that have the same level and the same sentence, apart from the measured time."""
    by_level: dict[Level, list[list[Symptom]]] = {name: [] for name in LEVELS}
    for finding in report.survey.findings:
        for symptom in report.distinct([each for each in finding.symptoms if not is_repeated(report, each)]):
            groups = by_level[level(report, symptom)]
            group = next((group for group in groups if _share_a_sentence(report, group[0], symptom)), None)
            if group is None:
                groups.append([symptom])
            else:
                group.append(symptom)
    return [group for groups in by_level.values() for group in groups]


def _share_a_sentence(report: Report, worst: Symptom, other: Symptom) -> bool:
    """Return whether the sentence and the reason for the worse symptom are also true of the other one."""
    cause = worst.problem.cause
    if cause is not other.problem.cause or worst.problem.basis is not other.problem.basis:
        return False
    if worst.baseline != other.baseline:
        return False
    if cause in (Cause.CLUSTER_DOWN, Cause.ALREADY_BROKEN):  # each has reasons of its own
        return False
    if (worst.fails, tried_on(report, worst)) != (other.fails, tried_on(report, other)):
        return False
    if cause is Cause.DEPENDENCY and worst.problem.subject != other.problem.subject:
        return False
    first, second = (predicate(report, symptom, time=lambda _: "") for symptom in (worst, other))
    return first == second


def as_finding(report: Report, symptoms: Sequence[Symptom], everything: bool = False) -> Finding:
    """Describe symptoms that share a sentence. The first is the worst."""
    worst, cause = symptoms[0], symptoms[0].problem.cause
    names = [report.short_name(symptom.problem.service) for symptom in symptoms]
    details = _details(report, symptoms, everything)
    fixes, omitted = _fixes(report, symptoms, everything)
    if omitted:
        fixes.append(Fix(f"--all shows the fixes for {_listed(omitted)}.", label="more", costs=()))
    hide = report.hide_variables
    fixes = [each._replace(text=hide(each.text), caveats=tuple(map(hide, each.caveats))) for each in fixes]
    quoted = symptoms if everything else symptoms[:MAX_NAMES]
    return Finding(
        level(report, worst),
        str(cause),
        message(report, symptoms, everything),
        services=tuple(names),
        excerpts=tuple(sorted({e for symptom in quoted for e in _excerpts(report, symptom, len(symptoms) > 1)})),
        details=tuple(map(hide, details)),
        fixes=tuple(fixes),
        command=worst.trial.command,
        title=cause.summary,
        tags=(str(cause.category),),
        baseline=worst.baseline,
        rank=worst.rank_in(report.survey.scenario),
        shapes=report.shapes_of(worst),
        tried_on=tried_on(report, worst),
        is_folded=report.is_folded and not worst.fails,
        stays_down=any(symptom.stays_down for symptom in symptoms),
        subject=hide(worst.problem.risk.place if worst.problem.risk else report.short_name(worst.problem.subject)),
        basis=worst.problem.basis,
    )


def message(report: Report, symptoms: Sequence[Symptom], everything: bool = False) -> str:
    """Say what happens to the services and when, such as `db does not come back if its node is lost`."""
    cause, service = symptoms[0].key
    up_to = "up to " if len({predicate(report, symptom) for symptom in symptoms}) > 1 else ""
    what = predicate(report, symptoms[0], time=lambda time: up_to + format_length(time))
    services = report.role(service).group if cause is Cause.CLUSTER_DOWN else [s.problem.service for s in symptoms]
    names = [report.short_name(name) for name in services]
    return f"{_listed(names, len(names) if everything else MAX_NAMES) or 'the swarm'} {what.form(len(names))}"


def _listed(names: Sequence[str], limit: int = MAX_NAMES) -> str:
    """List names in alphabetical order, or else the first few, which are the worst affected."""
    return join_and(sorted(names, key=natural_key) if len(names) <= limit else names, limit)


def _details(report: Report, symptoms: Sequence[Symptom], everything: bool) -> list[str]:
    """Return the reasons. One that is not true of all the services starts with the names of those that it is for."""
    names_by_reason: dict[str, list[str]] = {}
    for symptom in symptoms:
        for reason in (*reasons(report, symptom, everything), *finding_details(report, symptom)):
            names_by_reason.setdefault(reason, []).append(report.subject(symptom))
    common = [reason for reason, names in names_by_reason.items() if len(names) == len(symptoms)]
    own = [f"{_listed(names)}: {text}" for text, names in names_by_reason.items() if text not in common]
    state = {"new": "is not in", "worse": "is worse than in", "unchanged": "is already in"}.get(symptoms[0].baseline)
    if symptoms[0].trial is report.survey.comparison:  # its reason already says what the baseline has
        state = None
    remarks = [f"This {state} the baseline."] if state else []
    if symptoms[0].is_unknown_to_baseline:
        remarks = ["This was not compared, because the baseline is older than this check."]
    return [*common, *(own if everything else own[:MAX_FIXED]), *remarks]


def _excerpts(report: Report, symptom: Symptom, with_name: bool) -> Iterator[Excerpt]:
    """Quote the key that is to blame, or else the service's name. `with_name` quotes the name in any case."""
    cause, service = symptom.key
    if not service:
        return
    stack = report.survey.scenario.stack.part_defining(service)
    path = ("services", stack.short_name(service))
    names = symptom.problem.keys or KINDS[cause].keys_by_subject.get(symptom.problem.subject, KINDS[cause].keys)
    keys = [(*path, *key.split(".")) for key in names.split()]
    blamed = [_quote(report, symptom, key) for key in keys if written(stack, key) is not None][:1]
    name = excerpt(stack, path)
    if not blamed or (with_name and (name.file, name.line) != (blamed[0].file, blamed[0].line)):
        yield name
    yield from blamed


def _quote(report: Report, symptom: Symptom, path: KeyPath) -> Excerpt:
    """Quote a key. Of a section that several files share, take the file that has or lacks the deciding key."""
    cause, service = symptom.key
    stack = report.survey.scenario.stack.part_defining(service)
    whole = excerpt(stack, _item(report, service, path))
    part = excerpt(stack, (*path, KINDS[cause].deciding_key)) if KINDS[cause].deciding_key else whole
    return whole if part.file == whole.file else part


def _item(report: Report, service: str, path: KeyPath) -> KeyPath:
    """Narrow the path of a list of several volumes or ports to the first with data, or the first in host mode."""
    stack, facts = report.survey.scenario.stack.part_defining(service), report.facts(service)
    targets = [mount.target for mount in facts.container.mounts if mount.local_data in facts.data_sources]
    marks = {"volumes": [rf": ?{re.escape(target)}/?([:,}}]|$)" for target in targets], "ports": ["mode: host"]}.get(
        str(path[-1]), []
    )
    items = list(takewhile(bool, (written(stack, (*path, index)) or "" for index in count())))
    matches = [index for index, item in enumerate(items) if any(re.search(mark, item) for mark in marks)]
    return (*path, matches[0]) if matches and len(items) > 1 else path


# ---- fixes -----------------------------------------------------------------------------------------------


def with_same_fixes(report: Report, symptoms: Iterable[Symptom]) -> list[list[Symptom]]:
    """Group the symptoms that can share one diff."""

    def wording(remedy: Remedy) -> tuple[str, ...]:
        return remedy_kind(remedy), confirmation(remedy), trade_off(remedy), *(fix.change for fix in remedy.fixes)

    return list(group_by(symptoms, lambda symptom: tuple(map(wording, report.remedies(symptom)))).values())


def _fixes(report: Report, symptoms: Sequence[Symptom], everything: bool) -> tuple[list[Fix], list[str]]:
    """Return the fixes, and the services whose fixes were left out."""
    groups = [[symptom] for symptom in symptoms] if everything else with_same_fixes(report, symptoms)
    shown = groups if everything else groups[:MAX_FIXED]
    fixes = []
    for group in shown:
        names = _listed([report.subject(symptom) for symptom in group])
        for alike in zip(*map(report.remedies, group), strict=True):
            fix = _fix(report, group[0], alike[0], symptoms[0].trial.seed)
            fix = with_costs(fix, alike, report.survey.scenario, report.hide_variables)
            label = f"{fix.label} for {names}" if len(symptoms) > 1 else fix.label
            fixes.append(fix._replace(label=label))
    return fixes, [report.subject(symptom) for group in groups[len(shown) :] for symptom in group]


def _fix(report: Report, symptom: Symptom, remedy: Remedy, seed: int) -> Fix:
    actions = [_action(report, symptom, fix) for fix in remedy.fixes]
    effect = outcome(report.subject(symptom), symptom, remedy, seed)
    text = f"{sentence(join_and(actions, len(actions)))} {effect}".strip()
    caveats = [*_effect_elsewhere(report, symptom, remedy, seed), *fix_caveats(report, symptom, remedy)]
    if confirmation(remedy):
        caveats.append(f"First confirm that {confirmation(remedy)}.")
    for fix in remedy.fixes:
        if fix.label is not None:
            command = f"docker node update --label-add {fix.label[1]}=true NODE"
            caveats.append(f"First label the node that has the data: {command}")
    if remedy.assumes:
        caveats.append(sentence(remedy.assumes))
    if trade_off(remedy):
        caveats.append(f"Trade-off: {trade_off(remedy)}.")
    # Only a change that has passed its tests is shown as a diff.
    return Fix(text, _diff(report, remedy) if remedy.after else (), remedy_kind(remedy), tuple(caveats))


def _effect_elsewhere(report: Report, symptom: Symptom, remedy: Remedy, seed: int) -> list[str]:
    """State the effect on the other shape, if it is of another kind there."""
    other, there = report.other, remedy.elsewhere
    if other is None or there is None:
        return []
    if there.leaves_finding:
        return [f"On {other.where}, this alone does not remove the finding."]
    states = [each.impact and (each.impact.recovers, each.impact.down > 0) for each in (remedy, there)]
    if states[0] == states[1] or not is_timed(symptom.problem.cause):
        return []
    text = outcome(report.subject(symptom), other.survey.symptoms[symptom.key], there, seed).removeprefix("Then ")
    return [f"On {other.where}, {text}"]


def _action(report: Report, symptom: Symptom, fix: Candidate) -> str:
    if not fix.settings:
        return action(fix)
    stack = report.survey.scenario.stack.part_defining(fix.service)
    version = origin.required_version(stack, as_mapping(fix.settings))
    other = f" (in {report.short_name(fix.service)})" if fix.service != symptom.problem.service else ""
    return action(fix) + other + (f', which needs version: "{version}"' if version else "")


def _diff(report: Report, remedy: Remedy) -> tuple[str, ...]:
    stack = report.survey.scenario.stack.part_defining(remedy.fixes[0].service)
    settings = []
    for fix in remedy.fixes:
        for path, value in fix.diff_settings:
            # An override cannot remove `max_failure_ratio`, so the fix was tested with a tiny value.
            settings.append((path, None if path[-1] == "max_failure_ratio" else value))
    return diff(stack, settings, appends=True)
