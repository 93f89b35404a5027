"""Implements `survive --baseline`: only findings that are new, or worse than in an earlier JSON report, can fail.

Without `--fail-on`, each of them fails for a service that the baseline has, and so does a lost protection. A baseline
from before 0.13.0 has no protections, and against it only errors fail by default. Any outage that is no error must also
show with further seeds. Recording tries those seeds too, so that the baseline knows the outages that only some show.

The report also says where the data was. A service that now looks for it in another place is a new finding, and
so is a version that cannot open that data.

A baseline lists the kinds of failure that its version knew. Any other kind is not compared, so its findings only warn.
A new case of a known kind, such as the loss of a node that was added since, is compared as usual. The same
goes for a cause that the baseline's version did not know, and for one node if it judged only several.

A baseline can have an outage but lack its finding: `--fail-on` brings out findings that are otherwise left to the table
of services, and an earlier version may have blamed another cause. Against a baseline with another `--fail-on`, or with
none recorded, an outage that is no error is therefore unchanged if the baseline's failure cases already have it. That
also holds without `--fail-on`, where a fix brings out the findings that a worse one had hidden.
"""

import json
import math
import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import Any, NamedTuple

from swarmsim.advice.findings.entry_points import Address
from swarmsim.advice.findings.kinds import Trait, has_trait, is_timed
from swarmsim.advice.findings.protections import ORDER, Settings, lost_protections
from swarmsim.api.findings import Cause
from swarmsim.api.grouping import group_pairs
from swarmsim.api.json_input import parse_json
from swarmsim.errors import InputError
from swarmsim.files import UndecodableText, decode_text, read_bytes
from swarmsim.machine import SECOND
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.survival.failure_cases import FailureCase, FailureGroup, Placement, kind_of
from swarmsim.scenario.workload.data_layout import data_layout
from swarmsim.scenario.workload.shapes import Shape
from swarmsim.text import format_length, join_and
from swarmsim.trace.saved import KIND_KEY
from .data_places import DataPlaces, changed_stores, data_places, moved_data
from .findings import Survey, Surveyor, Symptom, collect_symptoms
from .json_report import failures_and_findings, report_as_json
from .losses import entry_point_problems, protection_problem
from .report import Report
from .trial import ServiceProblem, SymptomKey, Trial

#: A time is worse if it has grown by more than this fraction plus one second.
TOLERANCE = 0.2
#: One kind of failure case varies more than the worst of them, so it has a larger fraction and more seconds.
CASE_TOLERANCE, CASE_MARGIN = 0.5, 5
#: A new or longer outage is taken for chance unless it shows with this many of so many further seeds.
_NEEDED_SEEDS, _FURTHER_SEEDS = 3, 4
#: The kinds of failure that were known before baselines listed them. The last two came with the key `entry_points`.
_FIRST_KINDS = (
    "off", "gone", "zone", "leader", "majority", "cut", "reboots", "update", "missing-image", "broken-image", "deploy",
    "late-crash", "drain", "isolate", "registry", "credentials", "memory", "oom", "unhealthy", "power",
    "clean-exit", "storage",
)  # fmt: skip
#: The causes that were known before baselines listed them.
_LATER_CAUSES = (Cause.NO_ROUTE, Cause.SPLIT_DATA, Cause.ALREADY_BROKEN, Cause.ROLLED_BACK, Cause.JOB_REPEATS)
_FIRST_CAUSES = tuple(cause for cause in Cause if cause not in _LATER_CAUSES)


class Damage(NamedTuple):
    """The severity of a finding for one service. Times are in seconds, and infinite if it never recovers."""

    severe: bool
    in_updates: bool  # a normal update causes it, without any failure
    #: The longest time down.
    down: float
    #: The longest time until the service is back (`back_after` in the JSON report).
    longest: float
    kind: str = ""  # the prefix of the failure case that has these times
    loses_leader: bool = False  # in that failure case
    cases: tuple[Damage, ...] = ()  # all the failure cases that show the finding
    own: Damage | None = None  # without what the service inherits through `needs`, if that makes a difference

    @property
    def worst_cases(self) -> list[Damage]:
        """The worst failure case, and the cases that differ from it in whether they take away the leader."""
        return [self, *(case for case in self.cases if case.loses_leader != self.loses_leader)]

    def is_worse_than(self, old: Damage) -> bool:
        is_longer = any(case.is_longer_than(old, case is self) for case in self.worst_cases)
        return is_longer or (self.severe and not old.severe) or (self.in_updates and not old.in_updates)

    def is_longer_than(self, old: Damage, is_worst: bool) -> bool:
        """Compare like with like, as chance decides which kind of failure is the worst, and what runs on the leader.

        A lost leader takes longer to notice, so those outages neither hide the others nor are measured by them.
        """
        same_kind = [case for case in (old, *old.cases) if case.kind == self.kind]
        alike = [case for case in same_kind if case.loses_leader == self.loses_leader]
        keep_leader = [case for case in (old, *old.cases) if not case.loses_leader]
        if is_worst and (not keep_leader or math.isinf(self.longest)):
            alike = [old, *same_kind]
        elif is_worst and not self.loses_leader:
            decisive = [case for case in keep_leader if kind_of(case.kind).affects_exit_code]
            alike += (decisive or keep_leader) if old.loses_leader else [old]
        times = ((self.down, [case.down for case in alike]), (self.longest, [case.longest for case in alike]))
        return any(new > max(previous, default=math.inf) * (1 + TOLERANCE) + 1 for new, previous in times)

    def is_like(self, old: Damage) -> bool:
        """Return whether it is no worse. Even the shortest time down is worse than none."""
        return not self.is_worse_than(old) and (old.down > 0 or not self.down)

    def as_json(self) -> dict[str, Any]:
        down, longest = (None if math.isinf(time) else time for time in (self.down, self.longest))
        times = {"down": down, "back_after": longest, "loses_leader": self.loses_leader}
        return {"kind": self.kind, **times, "severe": self.severe, "in_updates": self.in_updates}

    @classmethod
    def from_json(cls, keys: Mapping[str, Any]) -> Damage:
        outage = _outage(keys["kind"], keys, bool(keys.get("loses_leader")))
        return outage._replace(severe=bool(keys["severe"]), in_updates=bool(keys["in_updates"]))


#: Keyed by the cause and the service's short name, as in the JSON report.
Damages = Mapping[tuple[str, str], Damage]
#: What the failure cases of one kind did to a service, keyed by their prefix and its short name.
Outages = Mapping[tuple[str, str], list[Damage]]
#: What only the further seeds showed, with the keys of `Damages`.
RareDamages = Mapping[tuple[str, str], list[Damage]]


class Baseline(NamedTuple):
    damages: Damages
    places: DataPlaces | None  # None in a file of an earlier version
    kinds: Collection[str]  # the prefixes of the failure cases that its version knew
    causes: Collection[str]  # those that its version knew
    one_node: Damages | None  # None unless it judged both shapes
    failures: Collection[str]  # the names of the failure cases that it tried
    fail_on: Collection[str] | None  # empty without `--fail-on`; None in an earlier version's file
    all_seeds: bool  # it tried more than the first seed for the failure cases that only warn
    outages: Outages
    one_node_outages: Outages
    protections: Mapping[str, Settings | None] | None  # by short name; None in a file of an earlier version
    rare: RareDamages
    one_node_rare: RareDamages
    addresses: list[Address]

    def not_tried_in(self, report: Report) -> list[str]:
        """Return the failure cases that the baseline loses if it is replaced by the report."""
        tried = {name for row in report.largest.survey.rows for name in (row.failure.name, row.failure.prefix)}
        return [name for name in self.failures if name not in tried]


def baseline_as_json(report: Report, surveyor: Surveyor) -> dict[str, Any]:
    """Return the JSON report, and what further seeds add to it. That runs every kind of failure again."""
    data, main = report_as_json(report), report.largest
    data["rare_outages"] = list(_rare_outages(main, surveyor))
    if main.other is not None:
        data["one_node"]["rare_outages"] = list(_rare_outages(main.other, surveyor))
    return data | {KIND_KEY: "survive baseline"}


def _rare_outages(report: Report, surveyor: Surveyor) -> Iterator[dict[str, Any]]:
    """Yield the outages that are new or worse with one of the seeds that `_due_to_chance` uses."""
    if not report.survey.rows:
        return
    known = _damages(failures_and_findings(report))
    kinds = {row.failure.prefix for row in report.survey.rows}
    for seed in _further_seeds(report):
        again = _repeat(report, surveyor, kinds, seed)
        for (cause, service), damage in _damages(failures_and_findings(again)).items():
            previous = known.get((cause, service))
            if damage.cases and (previous is None or damage.is_worse_than(previous)):
                for case in damage.worst_cases:
                    yield {"cause": cause, "service": service, "seed": seed, **case.as_json()}


def _further_seeds(report: Report) -> range:
    first = max(report.seeds) + 1
    return range(first, first + _FURTHER_SEEDS)


def _repeat(report: Report, surveyor: Surveyor, kinds: Collection[str], seed: int) -> Report:
    """Try some kinds of failure with another seed."""

    def choose(scenario: Scenario, placement: Placement) -> list[FailureCase]:
        return [case for case in surveyor.choose(scenario, placement) if case.prefix in kinds]

    again = replace(surveyor, seeds=[seed], choose=choose, phase="further seeds").survey(report.survey.start.spec.load)
    return Report(again, report.seeds, report.policy)


def read_baseline(path: str) -> Baseline | None:
    """Read a baseline, or return None if the file is missing or empty."""
    try:
        text = decode_text(read_bytes(path)).lstrip("\ufeff")
        if not text.strip():
            return None
        report = parse_json(text)
        places = DataPlaces.from_json(report["data_places"]) if "data_places" in report else None
        kinds = report.get("failure_kinds", list(_FIRST_KINDS if "entry_points" in report else _FIRST_KINDS[:-2]))
        if not isinstance(kinds, list) or not kinds:
            raise ValueError("`failure_kinds` is not a list of names")
        failures = [row["name"] for row in report["failures"]]
        tried = (kind_of(name).prefix for name in failures)
        one_node = _damages(report["one_node"]) if report.get("one_node") else None
        damages = _damages(report, without=[Shape.ONE_NODE])
        causes = set(report.get("causes", _FIRST_CAUSES))
        fail_on = set(report["fail_on"]) if "fail_on" in report else None
        only_warn = (row for row in report["failures"] if not kind_of(row["name"]).affects_exit_code)
        seeds = (impact["seed"] for row in only_warn for impact in row["services"].values())
        all_seeds = bool(fail_on) or any(seed != report["seeds"][0] for seed in seeds)
        outages = _outages(report), _outages(report["one_node"]) if one_node is not None else {}
        settings = None
        if "protections" in report:
            settings = {name: None if k is None else Settings.from_json(k) for name, k in report["protections"].items()}
        known = {*kinds, *tried}
        rare = _rare_damages(report), _rare_damages(report.get("one_node") or {})
        return Baseline(
            damages,
            places,
            known,
            causes,
            one_node,
            failures,
            fail_on,
            all_seeds,
            *outages,
            settings,
            *rare,
            _addresses(report),
        )
    except FileNotFoundError:
        return None
    except OSError as error:
        raise InputError(f"{path}: cannot be read: {error.strerror}") from None
    except UndecodableText as error:
        raise InputError(f"{path}:{error.line}: {error}, or name another file") from None
    except json.JSONDecodeError as error:
        problem = f"{path}:{error.lineno}: invalid JSON: {error.msg}"
    except ValueError, LookupError, TypeError, AttributeError, RecursionError:
        problem = f"{path}: is not a baseline of survive"
    raise InputError(f"{problem}; name a file that `survive --baseline` or `survive --json` wrote, or a new one")


def _damages(report: Mapping[str, Any], without: list[Shape] | None = None) -> Damages:
    """Read the findings of a JSON report, except those that hold only on the shapes in `without`."""
    rows = {row["name"]: row["services"] for row in report["failures"]}
    leaderless = {row["name"] for row in report["failures"] if row.get("loses_leader")}
    damages = {}
    for finding in report["findings"]:
        for symptom in (each for each in finding["services"] if each.get("holds_on", []) != without):
            is_timed = finding["category"] in ("outage", "release")
            impacts = {name: rows.get(name, {}).get(symptom["service"], {}) for name in symptom["failures"] if is_timed}
            cases = {name: _outage(name, impact, name in leaderless) for name, impact in impacts.items()}
            worst = cases.get(symptom["failure"]) or _outage(symptom["failure"], {})
            damages[finding["cause"], symptom["service"]] = worst._replace(
                severe=bool(symptom.get("severe", symptom["fails"])),
                in_updates=any(kind_of(name).group is FailureGroup.UPDATE for name in symptom["failures"]),
                cases=tuple(cases.values()),
            )
    return damages


def _addresses(report: Mapping[str, Any]) -> list[Address]:
    """Before 0.14.0, a baseline has only the first route of a service, and two port numbers without their protocol."""
    if "addresses" in report:
        return list(map(Address.from_json, report["addresses"]))
    addresses = []
    for entry in report.get("entry_points", ()):
        name, through = entry["name"].partition(" (")[0], entry["through"]
        if name.startswith("port "):
            addresses += [Address(through[0], f"port {port}", port) for port in re.findall(r"\d+", name)]
        elif service := next(iter(through[1:]), ""):
            host, slash, path = ("" if name == service else name).partition("/")
            addresses.append(Address(service, f"route {host}{slash}{path}".strip(), host, slash + path, "any"))
    return addresses


def _rare_damages(report: Mapping[str, Any]) -> RareDamages:
    rows = report.get("rare_outages", ())
    return group_pairs(((row["cause"], row["service"]), Damage.from_json(row)) for row in rows)


def _outage(failure: str, impact: Mapping[str, Any], loses_leader: bool = False) -> Damage:
    """It is severe if it holds up an update. A crash loop never ends, and only `effect` records one."""
    times = (impact.get(key, 0) for key in ("down", "back_after"))
    down, longest = (math.inf if time is None else float(time) for time in times)
    is_endless = impact.get("effect") == "crash loop" or impact.get("update") == "stuck"
    longest = math.inf if is_endless else longest
    own = _outage(failure, impact["own"], loses_leader) if "own" in impact else None
    return Damage(bool(impact.get("update")), False, down, longest, kind_of(failure).prefix, loses_leader, own=own)


def _outages(report: Mapping[str, Any]) -> Outages:
    """Read the failure cases of a JSON report."""
    return group_pairs(
        ((kind_of(row["name"]).prefix, service), _outage(row["name"], impact, bool(row.get("loses_leader"))))
        for row in report["failures"]
        for service, impact in row["services"].items()
    )


def _is_known_outage(symptom: Symptom, service: str, now: Outages, before: Outages) -> bool:
    """Return whether each kind of failure that shows it already did as much harm to the service."""
    keys = {(kind_of(name).prefix, service) for name in symptom.failures}
    return is_timed(symptom.problem.cause) and all(
        key in now and all(any(new.is_like(old) for old in before.get(key, ())) for new in now[key]) for key in keys
    )


def accept_all(report: Report) -> None:
    """Let no finding fail a run that records it, if the stack comes up."""
    if report.survey.ready_after is not None:
        for survey in (own.survey for own in report.all_shapes):
            for symptom in survey.symptoms.values():
                symptom.fails = symptom.would_fail = False
            survey.pass_unless_failing()


def compare(report: Report, baseline: Baseline, surveyor: Surveyor) -> None:
    """Mark each finding as new, worse or unchanged. A stack that does not come up still fails."""
    main, one_node = report.largest, report.largest.other
    if main.survey.ready_after is None:
        return
    if len(main.survey.scenario.hosts) == 1 and not baseline.fail_on and not main.policy.all_kinds_decide:
        _excuse_loss_of_only_node(main.survey)
    _judge(main, baseline, surveyor)
    missing = list(_not_compared(main, baseline))
    if one_node is not None and baseline.one_node is None:
        _follow(one_node.survey, main.survey)
        missing.append("the swarm of one node")
    elif one_node is not None and baseline.one_node is not None and one_node.survey.ready_after is not None:
        own = baseline._replace(damages=baseline.one_node, outages=baseline.one_node_outages)
        _judge(one_node, own._replace(rare=baseline.one_node_rare), surveyor)
    moved = moved_data(main.survey.scenario, baseline.places) if baseline.places is not None else ()
    closed = entry_point_problems(main, baseline.addresses)
    add_comparison(main, [*moved, *closed, *_lost_protections(main, baseline)])
    report.is_compared, report.resolved = True, list(_resolved(main, baseline))
    if baseline.protections is None:
        advice = "write it again with --update-baseline"
        report.survey.warn(f"the baseline is from an earlier version, so it cannot show a lost protection; {advice}")
    elif added := [name for name in map(main.short_name, main.services) if name not in baseline.protections]:
        report.survey.warn(f"the baseline lacks {join_and(added, 4)}; record new services with --update-baseline")
    if baseline.places is not None:
        if changed := list(changed_stores(main.survey.scenario, baseline.places)):
            names = join_and(changed, 4)
            report.survey.warn(f"the image or configs of {names} changed; check the upgrade with `swarmsim plan`")
    for what in missing:
        reason = "because the baseline is from an earlier version; write it again with --update-baseline"
        report.survey.warn(f"{what} was not compared, {reason}")


def _excuse_loss_of_only_node(survey: Survey) -> None:
    """Keep only the lost quorum of those trials, as `runs.judge` did for a baseline without `--fail-on`."""
    for trial in (trial for trial in survey.trials if trial.is_judged and kind_of(trial.failure).loses_node):
        trial.problems = [problem for problem in trial.problems if problem.cause is Cause.QUORUM_LOST]
        trial.failing = [problem for problem in trial.failing if problem in trial.problems]
        if not trial.failing:
            trial.state, trial.reasons = "PASS", []


def _follow(one_node: Survey, several: Survey) -> None:
    """Judge one node by a baseline that lacks it: a symptom can fail only if it is new or worse on several nodes."""
    for key, symptom in one_node.symptoms.items():
        same = several.symptoms.get(key)
        symptom.baseline = same.baseline if same else ""
        symptom.is_unknown_to_baseline = not symptom.baseline
        symptom.fails = symptom.fails and same is not None and same.fails
    one_node.pass_unless_failing()


def _judge(report: Report, baseline: Baseline, surveyor: Surveyor) -> None:
    """Compare one shape's symptoms, and decide which of the new or worse ones fail."""
    _compare_symptoms(report, baseline)
    if baseline.protections is None:
        return
    survey = report.survey
    changed = [symptom for symptom in survey.symptoms.values() if symptom.baseline in ("new", "worse")]
    for symptom in changed:
        service = report.short_name(symptom.problem.service)
        if report.policy.fail_on is None and not symptom.fails and (not service or service in baseline.protections):
            symptom.fails = True
            _fail(symptom.trial, symptom.problem, report)
    outages = [s for s in changed if s.fails and is_timed(s.problem.cause) and not _is_error(report, s)]
    for key in _due_to_chance(report, baseline, surveyor, outages):
        survey.symptoms[key].fails, survey.symptoms[key].baseline = False, ""
        what = f"{key[0]} of {report.subject(survey.symptoms[key])}"
        survey.warn(f"{what} is taken for chance, because further seeds give the result of the baseline")
    survey.pass_unless_failing()


def _fail(trial: Trial, problem: ServiceProblem, report: Report) -> None:
    trial.state, trial.failing = "FAIL", [*trial.failing, problem]
    name = report.short_name(problem.service) or "cluster"
    trial.reasons = [*trial.reasons, f"{name} {problem.effect}: {problem.detail or problem.cause.summary}"]


def _is_error(report: Report, symptom: Symptom) -> bool:
    """Return whether it fails even without a baseline and `--fail-on`."""
    by_default = report.policy._replace(fail_on=None)
    return by_default.fails(symptom.problem, kind_of(symptom.trial.failure).affects_exit_code)


def _due_to_chance(report: Report, baseline: Baseline, surveyor: Surveyor, outages: list[Symptom]) -> list[SymptomKey]:
    """Repeat the kinds of failure that showed the outages, and return those that too few further seeds confirm."""
    results: dict[SymptomKey, list[bool]] = {symptom.key: [] for symptom in outages if symptom.problem.weight}

    def is_open(key: SymptomKey) -> bool:
        return sum(results[key]) < _NEEDED_SEEDS and results[key].count(False) <= _FURTHER_SEEDS - _NEEDED_SEEDS

    seeds = iter(_further_seeds(report))
    while keys := list(filter(is_open, results)):
        kinds = {kind_of(name).prefix for key in keys for name in report.survey.symptoms[key].failures}
        repeated = _repeat(report, surveyor, kinds, next(seeds))
        _compare_symptoms(repeated, baseline)
        again = repeated.survey
        has_failed = again.ready_after is None or any(trial.state == "ERROR" for trial in again.trials)
        for key in keys:
            results[key].append(has_failed or (key in again.symptoms and again.symptoms[key].baseline != "unchanged"))
    return [key for key, shown in results.items() if sum(shown) < _NEEDED_SEEDS]


def _compare_symptoms(report: Report, baseline: Baseline) -> None:
    survey, damages, outages = report.survey, baseline.damages, baseline.outages
    compared = replace(survey, rows=[row for row in survey.rows if row.failure.prefix in baseline.kinds])
    data = failures_and_findings(replace(report, survey=compared, other=None))
    if baseline.protections is None:  # it does not say which failures take away the leader
        data["failures"] = [row | {"loses_leader": False} for row in data["failures"]]
    current, current_outages = _damages(data), _outages(data)
    may_lack_findings = baseline.fail_on != set(report.policy.fail_on or ())
    may_lack_findings |= baseline.protections is not None and report.policy.fail_on is None
    for (cause, service), symptom in compared.symptoms.items():
        key = cause, report.short_name(service)
        previous = damages.get(key)
        is_error = _is_error(report, symptom)
        is_rare = key in baseline.rare and not current[key].is_worse_than(_merged(previous, baseline.rare[key]))
        is_in_failures = may_lack_findings and _is_known_outage(symptom, key[1], current_outages, outages)
        if cause is Cause.NO_MANAGER and not symptom.problem.weight and (Cause.QUORUM_LOST, "") in damages:
            symptom.baseline = "unchanged"  # a mere risk, which follows from the known loss of the quorum
        elif not is_error and (is_rare or is_in_failures):
            symptom.baseline = "unchanged"
        elif previous is None:
            symptom.baseline = "new"
        else:
            symptom.baseline = "worse" if current[key].is_worse_than(previous) else "unchanged"
        if baseline.fail_on is None and symptom.baseline != "unchanged" and _was_judged_otherwise(symptom):
            symptom.baseline, symptom.fails, symptom.is_unknown_to_baseline = "", False, True
        symptom.fails = symptom.fails and symptom.baseline != "unchanged"
    for symptom_key, symptom in survey.symptoms.items():
        known = compared.symptoms.get(symptom_key) if symptom.problem.cause in baseline.causes else None
        if known is not None and (known.fails or symptom.kind in baseline.kinds):
            survey.symptoms[symptom_key] = replace(known, failures=symptom.failures)
        else:
            symptom.fails, symptom.is_unknown_to_baseline = False, True
    for problem, trial in _longer_outages(report, baseline):
        if problem.key not in survey.symptoms and not problem.accepted:
            fails = report.policy.fails(problem, kind_decides=True)
            survey.symptoms[problem.key] = Symptom(problem, trial, {trial.failure: None}, fails, baseline="worse")
            if fails:
                _fail(trial, problem, report)
    survey.pass_unless_failing(baseline.kinds)


def _longer_outages(report: Report, baseline: Baseline) -> Iterator[tuple[ServiceProblem, Trial]]:
    """Yield the own outages that are much longer than in the same kind of failure case, unless a finding says so.

    The time degraded depends on the replicas, the health check and the pace of an update, so it needs those unchanged.
    """
    explained = {s.problem.service for s in report.survey.symptoms.values() if s.baseline in ("new", "worse")}
    for name in (name for name in report.services if name not in explained):
        old, new = (baseline.protections or {}).get(report.short_name(name)), Settings.of(report.facts(name))
        if old is None or new is None:
            continue
        is_alike = (old.replicas, old.healthcheck) == (new.replicas, new.healthcheck)
        for row in report.survey.rows:
            (impact, trial), kind = row.worst_own(name), kind_of(row.failure.name)
            cases = baseline.outages.get((kind.prefix, report.short_name(name)), ())
            known = [case.own or case for case in cases if case.loses_leader >= trial.loses_leader]
            times = [(impact.down, max((case.down for case in known), default=0))]
            if is_alike and kind.group not in (FailureGroup.UPDATE, FailureGroup.RELEASE):
                times.append((impact.longest, max((case.longest for case in known), default=0)))
            for now, before in times:
                if before and now / SECOND > before * (1 + CASE_TOLERANCE) + CASE_MARGIN:
                    detail = f"It used to take {format_length(round(before * SECOND))}."
                    problem = ServiceProblem(Cause.LONGER_OUTAGE, name, str(impact), impact.rank, detail=detail)
                    yield problem.with_acceptance(report.survey.scenario), trial


def _resolved(report: Report, baseline: Baseline) -> Iterator[str]:
    """Yield the findings of the baseline that no run has shown, unless some of its failure cases were not tried."""
    seen = {(problem.cause, report.short_name(problem.service)) for t in report.trials for problem in t.problems}
    for cause, service in () if baseline.not_tried_in(report) else baseline.damages:
        if (cause, service) not in seen:
            yield f"{cause} ({service})" if service else cause


def _merged(usual: Damage | None, rare: list[Damage]) -> Damage:
    """Return what a finding would be if the further seeds were among the first ones."""
    known = [*rare, usual] if usual else rare
    worst = max(known, key=lambda damage: (damage.down, damage.longest))
    severe, in_updates = any(damage.severe for damage in known), any(damage.in_updates for damage in known)
    return worst._replace(severe=severe, in_updates=in_updates, cases=(*known, *(usual.cases if usual else ())))


def _was_judged_otherwise(symptom: Symptom) -> bool:
    """Return whether an earlier version, which broke all images at once, can have had another cause or time for it."""
    is_new = symptom.baseline == "new"
    if is_new and symptom.problem.cause is Cause.NO_ROLLBACK:
        return False  # this shows in either kind of release
    failures = symptom.failures if is_new else [symptom.trial.failure]
    is_split = all(":" in name and kind_of(name).group is FailureGroup.RELEASE for name in failures)
    return is_split or symptom.is_out_of_reach


def _not_compared(report: Report, baseline: Baseline) -> Iterator[str]:
    yield from _unrecorded_data(report, baseline.places)
    kinds = dict.fromkeys(row.failure.prefix for row in report.survey.rows)
    yield from (f"the failure case {kind}" for kind in kinds if kind not in baseline.kinds)


def _unrecorded_data(report: Report, places: DataPlaces | None) -> Iterator[str]:
    """Yield the facts about the stack's data that an earlier version did not record."""
    if places is None:
        if any(report.facts(name).data_mounts for name in report.services):
            yield "the place of the data"
        return
    if any(place.program is None for place in places.services.values()):
        programs = (data_layout(report.survey.scenario, name).program for name in report.services)
        if any(program and (program.setting or program.node_name) for program in programs):
            yield "the data folder within each volume"
    if any(place.postgres_major is None for place in places.services.values()):
        if any(place.postgres_major for place in data_places(report.survey.scenario).services.values()):
            yield "PostgreSQL's major version"


def _lost_protections(report: Report, baseline: Baseline) -> Iterator[ServiceProblem]:
    cured = {service for cause, service in baseline.damages if has_trait(cause, Trait.CURED_BY_STOP_FIRST)}
    for name in report.services:
        short_name = report.short_name(name)
        losses = lost_protections((baseline.protections or {}).get(short_name), report.facts(name))
        if losses := [loss for loss in losses if loss.key != ORDER or short_name not in cured]:
            was_down = any(old.down for old in baseline.outages.get(("update", short_name), ()))
            yield protection_problem(report, name, losses, was_down)


def add_comparison(report: Report, problems: list[ServiceProblem], state: str = "new") -> None:
    """Add the findings that come from the file, so that their trial is not a run."""
    scenario = report.survey.scenario
    if not problems:
        return
    spec = replace(report.survey.start.spec, keys=scenario.data)  # with `keys`, it has no command that repeats it
    trial = Trial(spec, report.survey.start.seed, problems=problems)
    for problem in problems:
        if report.policy.fails(problem, kind_decides=True):
            _fail(trial, problem, report)
    symptoms = {key: symptom for key, symptom in collect_symptoms([trial]).items() if not symptom.problem.accepted}
    for symptom in symptoms.values():
        symptom.baseline = state
    report.survey.add_comparison(trial, symptoms)
    if report.other is not None:  # the same trial, so that it counts once
        on_any_nodes = {key: symptom for key, symptom in symptoms.items() if symptom.problem.subject != "nodes"}
        report.other.survey.add_comparison(trial, {key: replace(symptom) for key, symptom in on_any_nodes.items()})
