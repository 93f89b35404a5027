"""The report of `swarmsim survive --json`, which also serves as a baseline.

Times are in seconds, and `null` means never.

- `file`, `nodes`, `assumed`, `seeds`: the input. `assumed` has the options that describe the assumed nodes.
- `now`: for an imported swarm, the sentence on the state in which each run begins.
- `state`, `comes_up`: `PASS`, `FAIL` or `UNKNOWN`, and whether the stack starts without any failure.
- `findings`, `accepted`: each has a `category`, `cause`, `title`, `fails` and `services`. Each service has its
  `effect`, the worst `failure` and `seed`, the command that repeats that run (`again`), and its `fixes`, with their
  `costs`. These and its `basis` are as in the report of `plan`.
  `doubt` says why it only warns although the harm would be serious. If both shapes were judged, `holds_on` lists
  `one node`, `several nodes` or both, and `folded` says that the report has it only in its line on the other shape.
  `tried_on` gives its level, or `null`, on the nodes of each shape on which its failure was tried.
- `shape`: unless the nodes were given, the shape that was `assumed`, `why`, and those that were `judged`.
- `one_node`: if both shapes were judged, the other keys describe several nodes, and `findings` adds what happens only
  on one. This key then has `nodes`, `assumed`, `comes_up`, `failures`, `findings`, `counts` and `entry_points`.
- `one_manager`: the same keys for one manager with workers, if a service is tied to managers.
- `ranking`: with `--mtbf`, its `seeds`, the `uptime` of each entry point as in the report of `sweep`, and the sorted
  `changes`. Each `change` has what it `saves` for each entry point (`down_per_year` and `outages_per_year`), the
  services for which it `keeps_data`, its `costs` and `caveats`, and a `result`: `saves`, `keeps data`, `costs`,
  `harmful`, `uncertain`, `no difference` or `not measured`. `only_for_updates` lists the other fixes.
- `counts`: the number of findings in each category.
- `failures`: each failure case with its `name`, `state`, `median` and `worst` recovery time, `requests`, whether it
  `loses_leader`, and the affected `services`.
  A service has `down`, `degraded`, `back_after`, `longest_unreachable` and `total_unreachable`. The last
  two include the time down, each for its worst seed. If it was unreachable for longer than down, it also has
  `why_unreachable` and `unreachable_seed`. If it lacked one of its `needs`, `own` has its times without that.
- `fail_on`: the categories that `--fail-on` named.
- `failure_kinds`, `causes`: the kinds of failure case and the causes that this version knows. A service of a finding
  has no `baseline` key if the baseline does not list its cause or the kind of its `failure`, or if it is
  taken for chance.
- `rare_outages`: only in a baseline, the outages that four further seeds add. Each has its `cause`, `service`, `seed`,
  `kind` of failure, `down` and `back_after`, and says whether it is `severe`, happens `in_updates` and `loses_leader`.
- `entry_points`: each has a `name` and the services that it goes `through`. Its `down`, `longest_unreachable`,
  `total_unreachable` and `why_unreachable` are given by failure case.
- `roles`, `dependencies`, `data_places`: what each service is, what it needs, and where its data is.
- `protections`: for each service, the settings that a baseline compares, or `null` for a job. Here, times are in
  microseconds.
- `addresses`: the ports and routes that a baseline compares, each with its `service` and its `name`.
- `times`: each service's `start` and `stop`, as in the report of `plan`.
- `update_alternatives`: a service's time down in an update as `assumed`, when `ignoring_sigterm`, and when
  `starting_slowly`. The last two are also `null` if they make no difference.
- `assumptions`, `warnings`: sentences. `not_checked`: phrases.
- `fixed`: after `--fix`, the override's `file`, what its `deploy` restarts, and the remaining `findings` and `counts`.
"""

from collections.abc import Sequence
from typing import Any

from swarmsim.advice.findings.finding import Fix
from swarmsim.advice.findings.protections import Settings
from swarmsim.advice.impact.entry_points import path_impact
from swarmsim.advice.impact.services import Impact, unreachable_as_json
from swarmsim.api.findings import Category, Cause
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.survival.failure_cases import KINDS
from swarmsim.scenario.workload.shapes import Shape
from swarmsim.scenario.workload.unchecked import unchecked
from swarmsim.scenario.workload.variable_mask import VariableMask
from swarmsim.trace.application import RequestPath
from swarmsim.trace.saved import KIND_KEY, VERSION_KEY
from swarmsim.version import __version__
from .assumptions import assumptions
from .blocks import is_repeated, tried_on
from .data_places import data_places
from .findings import Survey, SurveyFinding, Symptom
from .remedies import Remedy
from .report import Report, confirmation, trade_off
from .runs import is_unjudged_job
from .safety import with_costs
from .trial import FailureTrials, most_unreachable

_ONE_NODE_KEYS = ("nodes", "assumed", "comes_up", "failures", "findings", "counts", "entry_points")


def as_json(scenario: Scenario, seeds: Sequence[int], rows: Sequence[FailureTrials]) -> dict[str, Any]:
    """Return the part of `report_as_json` that describes the cluster and the failures.

    `rows` has one item per failure.
    """
    return {
        "file": scenario.file,
        "now": scenario.describe_now() or None,
        "nodes": scenario.nodes,
        "assumed": list(map(VariableMask.of(scenario).apply, scenario.assumed)),
        "seeds": list(seeds),
        "failures": [_failure(scenario, row) for row in rows],
    }


def report_as_json(report: Report) -> dict[str, Any]:
    """Return the whole report, including the findings that remain with the override."""
    main = report.largest
    data = _on_its_shape(main)
    data |= {"state": report.state, "warnings": list(report.survey.scenario.warnings)}
    data |= {"shape": report.guess.as_json() if report.guess else None, "one_node": None, "one_manager": None}
    data["fail_on"] = sorted(map(str, report.policy.fail_on or ()))
    data["not_checked"] += [own.untried for own in report.linked if own.untried]
    if report.linked and report.linked[-1].shape is Shape.ONE_MANAGER:
        one_manager = _on_its_shape(report.linked[-1])
        data["one_manager"] = {key: one_manager[key] for key in _ONE_NODE_KEYS}
    if main.other is not None:
        one_node = _on_its_shape(main.other)
        data["one_node"] = {key: one_node[key] for key in _ONE_NODE_KEYS}
        data |= _with_findings_of(one_node["findings"], data["findings"])
        if "fixed" in data:
            data["fixed"] |= _with_findings_of(one_node["fixed"]["findings"], data["fixed"]["findings"])
    return data | {KIND_KEY: "survive report", VERSION_KEY: __version__}


def _with_findings_of(one_node: list[dict[str, Any]], several: list[dict[str, Any]]) -> dict[str, Any]:
    """Return `findings` and `counts`, with the services that are affected only on one node added to the others."""
    by_cause = {finding["cause"]: finding for finding in several}
    for finding in one_node:
        merged = by_cause.setdefault(finding["cause"], {**finding, "services": []})
        merged["fails"] = merged["fails"] or finding["fails"]
        known = {item["service"]: item for item in merged["services"]}
        for item in finding["services"]:
            if item["service"] in known:
                known[item["service"]]["fails"] |= item["fails"]
            else:
                merged["services"].append(item)
    findings = sorted(by_cause.values(), key=lambda finding: not finding["fails"])
    counts = {str(category): sum(finding["category"] == category for finding in findings) for category in Category}
    return {"findings": findings, "counts": counts}


def failures_and_findings(report: Report) -> dict[str, Any]:
    survey = report.survey
    return as_json(survey.scenario, report.seeds, survey.rows) | _findings(report, survey, with_override=False)


def _on_its_shape(report: Report) -> dict[str, Any]:
    survey, after = report.survey, report.repair.after
    data = failures_and_findings(report) | {"comes_up": survey.ready_after is not None}
    data["accepted"] = [_finding(report, finding, with_override=False) for finding in report.accepted]
    data["failure_kinds"] = [kind.prefix for kind in KINDS]
    data["causes"] = list(map(str, Cause))
    data["roles"] = {report.short_name(name): _role(report, name) for name in report.services}
    data["times"] = {name: times.as_json() for name, times in report.times.items()}
    data["data_places"] = data_places(survey.scenario).as_json()
    settings = {report.short_name(name): Settings.of(report.facts(name)) for name in report.services}
    data["protections"] = {name: own and own._asdict() for name, own in settings.items()}
    data["addresses"] = [each.as_json(report.hide_every_variable) for each in report.entry_points.addresses]
    data["dependencies"] = [
        {
            "service": report.short_name(name),
            "needs": [*map(report.short_name, dependency.services)],
            "assumed_from": dependency.evidence or None,
        }
        for name, dependencies in report.paths.dependencies.items()
        for dependency in dependencies
    ]
    data["entry_points"] = [_entry_point(report, entry) for entry in report.paths.entry_points]
    # 99 items per line is practically no limit.
    data["assumptions"] = assumptions(report.paths, 99, for_json=True)
    data["not_checked"] = unchecked(survey.scenario, report.services)
    data["update_alternatives"] = {
        report.short_name(name): {
            key: None if impact is None else _impact(impact)["down"] for key, impact in times.impacts.items()
        }
        | ({"two_writers": _number(times.two_writers / 1e6)} if times.two_writers else {})
        for name, times in report.alternatives.items()
    }
    if after is not None:
        data["fixed"] = {
            "file": report.override,
            "deploy": report.repair.deploy,
            **_findings(report, after, with_override=True),
        }
    return data


def _entry_point(report: Report, entry: RequestPath) -> dict[str, Any]:
    keys = "down", "longest_unreachable", "total_unreachable", "why_unreachable"
    by_failure: dict[str, dict[str, Any]] = {key: {} for key in keys}
    for row in report.survey.rows:
        impacts = (path_impact(entry.steps, trial.impacts | trial.quorums) for trial in row.trials if trial.is_judged)
        if (worst := max(impacts, key=lambda impact: impact.rank, default=None)) is not None:
            seen = [trial.seen_on(entry.steps, entry.over_routes) for trial in row.trials if trial.is_judged]
            values = {"down": _impact(worst)["down"], **unreachable_as_json(seen)}
            if why := max(seen, key=lambda impact: impact.rank).no_route:
                values["why_unreachable"] = why
            for key, value in values.items():
                by_failure[key][row.failure.name] = value
    return {"name": entry.name, "through": report.path_names(entry), **by_failure}


def _role(report: Report, service: str) -> dict[str, Any]:
    role = report.role(service)
    group = [report.short_name(name) for name in role.group]
    return {"role": str(role.role), "reason": role.reason, "probable": role.probable, "group": group}


def _findings(report: Report, survey: Survey, with_override: bool) -> dict[str, Any]:
    return {
        "counts": {str(category): count for category, count in survey.counts.items()},
        "findings": [_finding(report, finding, with_override) for finding in survey.findings],
    }


def _finding(report: Report, finding: SurveyFinding, with_override: bool) -> dict[str, Any]:
    def service(symptom: Symptom) -> dict[str, Any]:
        data = {
            "service": report.short_name(symptom.problem.service),
            "effect": symptom.problem.effect,
            "why": symptom.problem.detail,
            "basis": str(symptom.problem.basis),
            "fails": symptom.fails,
            "severe": symptom.problem.is_error,
            "doubt": symptom.problem.doubt,
            **({"baseline": symptom.baseline} if symptom.baseline else {}),
            "failure": symptom.trial.failure,
            "seed": symptom.trial.seed,
            "failures": list(symptom.failures),
        }
        if with_override:
            return data | {"status": report.status_after(symptom)}
        return data | {
            "holds_on": list(map(str, report.shapes_of(symptom))),
            "tried_on": dict(tried_on(report, symptom)),
            "folded": report.is_folded and not symptom.fails and not is_repeated(report, symptom),
            "again": symptom.trial.command,
            "fixes": [_remedy(report, each) for each in report.remedies(symptom)],
        }

    heading = {"category": str(finding.cause.category), "cause": str(finding.cause), "title": finding.cause.summary}
    return heading | {"fails": finding.fails, "services": [service(symptom) for symptom in finding.symptoms]}


def _remedy(report: Report, remedy: Remedy) -> dict[str, Any]:
    hide = report.hide_variables
    changes = [
        {"file": fix.where and fix.where.file, "line": fix.where and fix.where.line, "change": hide(fix.change)}
        for fix in remedy.fixes
    ]
    harms = [cost.text for fix in remedy.fixes for cost in fix.costs]
    return {
        "changes": changes,
        "costs": with_costs(Fix(""), [remedy], report.survey.scenario, hide).costs_as_json(),
        "written": report.repair.writes(remedy),
        "before": remedy.before,
        "after": remedy.after or None,
        "removes": remedy.removes,
        "trade_off": trade_off(remedy),
        "confirm": hide(". If you deploy it as it is, ".join([confirmation(remedy), *harms[:1]])),
        "assumes": remedy.assumes,
        "nodes_needed": max(fix.nodes_needed for fix in remedy.fixes) or None,
    }


def _failure(scenario: Scenario, row: FailureTrials) -> dict[str, Any]:
    worst, lossy = row.worst, row.lossiest
    services = {}
    for name in scenario.services:
        impact, trial = row.worst_for(name)
        effect = {"effect": "not judged"} if is_unjudged_job(scenario, name) else {}
        if impact or effect or most_unreachable(name, row.trials):
            times = _impact(impact) | effect | {"seed": trial.seed}
            times |= {"own": _impact(row.worst_own(name)[0])} if any(name in each.own for each in row.trials) else {}
            services[scenario.stack.short_name(name)] = times | _unreachable(name, row)
    return {
        "name": row.failure.name,
        "what": row.failure.description,
        "state": "PASS" if row.passed else "FAIL",
        "loses_leader": any(trial.loses_leader for trial in row.trials),
        "median": _number(row.median),
        "worst": _number((worst.longest_outage or 0.0) if worst.recovered else float("inf")),
        "service": worst.service,
        "lowest": worst.lowest,
        "wanted": worst.desired,
        "why": worst.why or worst.stuck,
        "left_behind": row.left_behind,
        "requests": {
            "sent": lossy.sent,
            "lost": lossy.lost,
            "to_failed_nodes": lossy.misdirected,
            "assumed_needs": list(lossy.assumed_needs),
        },
        "again": worst.command,
        "services": services,
    }


def _unreachable(service: str, row: FailureTrials) -> dict[str, Any]:
    seen = [trial.unreachable.get(service) or trial.impacts.get(service, Impact()) for trial in row.trials]
    data: dict[str, Any] = unreachable_as_json(seen)
    trial = most_unreachable(service, row.trials)
    if trial is not None and trial.unreachable[service].outlasts(row.worst_for(service)[0]):
        data |= {"why_unreachable": trial.unreachable[service].no_route, "unreachable_seed": trial.seed}
    return data


def _impact(impact: Impact) -> dict[str, Any]:
    degraded_forever = not impact.recovers and not impact.ends_down
    paused = "paused" if impact.paused else None
    return {
        "effect": str(impact),
        "down": None if impact.ends_down else _number(impact.down / 1e6),
        "degraded": None if degraded_forever else _number(impact.degraded / 1e6),
        "back_after": _number(impact.longest / 1e6) if impact.recovers else None,
        "update": "stuck" if impact.stuck else paused,
        "why": impact.why or impact.stuck,
    }


def _number(seconds: float) -> float | None:
    return None if seconds == float("inf") else round(seconds, 3)
