"""Collects the content of the `survive` report, with the sentences and tables that all output formats share.

A *survey* holds the trials of one stack. Each *finding* is a cause, with a *symptom* for each affected service.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property

from swarmsim.advice.findings.entry_points import EntryPoints
from swarmsim.advice.findings.excerpts import as_mapping
from swarmsim.advice.findings.finding import Setting
from swarmsim.advice.findings.folding import verdict_of, why_unknown
from swarmsim.advice.impact.entry_points import path_impact
from swarmsim.advice.impact.request_counts import describe_assumed_needs
from swarmsim.advice.impact.services import Impact
from swarmsim.api.findings import Cause, WorkloadRole
from swarmsim.api.grouping import group_pairs
from swarmsim.api.specs import RestartCondition
from swarmsim.api.values import Micros
from swarmsim.runner.batch.record import exit_code
from swarmsim.scenario.compose import origin
from swarmsim.scenario.run_spec import describe_assumed_cluster
from swarmsim.scenario.survival.failure_cases import FailureGroup, kind_of
from swarmsim.scenario.workload.entry_points import RequestPaths
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import ServiceRole, roles
from swarmsim.scenario.workload.shapes import MAIN_SHAPES, Shape, ShapeGuess, describe_nodes
from swarmsim.scenario.workload.times import ContainerTimes, caveats, describe_margins, times_by_service
from swarmsim.scenario.workload.unchecked import not_checked, unchecked
from swarmsim.scenario.workload.variable_mask import VariableMask
from swarmsim.text import count_of, format_length, join_and, join_commas, shell_join
from swarmsim.trace.application import RequestPath
from . import sensitivity
from .assumptions import assumptions
from .findings import Survey, SurveyFinding, Symptom, group_by_cause
from .fixes.room import describe_nodes_needed
from .override import as_text
from .remedies import Remedy
from .repair import Repair
from .runs import is_unjudged_job
from .sensitivity import Alternatives
from .trial import NOTABLE, Policy, Trial, is_inevitable, most_unreachable

#: The columns of the table of entry points. The other failures affect all services together.
_ENTRY_COLUMNS = (FailureGroup.NODE, FailureGroup.MAINTENANCE, FailureGroup.UPDATE, FailureGroup.RELEASE, "storage")


@dataclass
class Report:
    survey: Survey
    seeds: Sequence[int]
    policy: Policy = field(default_factory=Policy)
    repair: Repair = field(default_factory=Repair)
    override: str = ""  # the path of the file that `--fix` names
    guess: ShapeGuess | None = None  # unless the user gave the nodes
    other: Report | None = field(default=None, repr=False, compare=False)  # the report on the other main shape
    #: The reports on all shapes, if several were tried: the likely one first, and one manager with workers last.
    linked: Sequence[Report] = field(default=(), repr=False, compare=False)
    untried: str = ""  # a phrase for the failures that were left out, because this is a less likely shape
    with_override: Report | None = None  # the report of the stack with the override, without fixes
    is_compared: bool = False  # with a baseline
    resolved: Sequence[str] = ()  # the findings of the baseline that are gone
    ranking: Sequence[str] = ()  # the lines on what to change first, with `--mtbf`

    # -- shapes --
    @property
    def nodes(self) -> list[str]:
        return self.survey.scenario.nodes

    @property
    def shape(self) -> Shape:
        return Shape.of(self.survey.scenario)

    @property
    def is_folded(self) -> bool:
        return self.guess is not None and bool(self.linked) and self.shape is not self.guess.likely

    @property
    def all_shapes(self) -> list[Report]:
        return [self, *(report for report in self.linked if report.shape is not self.shape)]

    @property
    def counts(self) -> bool:
        """Whether the errors on this shape decide the verdict."""
        return self.guess is None or self.guess.counts(self.shape)

    @property
    def deciding(self) -> list[Report]:
        return [report for report in self.all_shapes if report.counts]

    @property
    def where(self) -> str:
        return describe_nodes(self.survey.scenario, "with")

    @property
    def other_nodes(self) -> list[str]:
        return [report.where for report in self.linked[1:]]

    @property
    def fully_tried_nodes(self) -> list[str]:
        """The `other_nodes` of which the report may say that they have no further findings."""
        return [own.where for own in self.linked[1:] if not (own.untried or own.not_judged or own.survey.fails)]

    @property
    def largest(self) -> Report:
        """The report on the given nodes, or else on several. Only that one has the failures of nodes."""
        return max(self.all_shapes, key=lambda report: len(report.nodes))

    def has(self, symptom: Symptom) -> bool:
        return self.survey.symptoms.get(symptom.key) is symptom

    def shapes_of(self, symptom: Symptom) -> tuple[Shape, ...]:
        """Return the shapes that have the symptom, or () unless both were judged and came up."""
        if self.other is None:
            return ()
        if symptom.key in self.other.survey.symptoms:
            return MAIN_SHAPES
        return (self.shape,) if self.other.survey.ready_after is not None else ()

    @property
    def trials(self) -> list[Trial]:
        """The trials on all shapes."""
        reports = sorted(self.all_shapes, key=lambda report: report is not self.largest)
        return list({id(trial): trial for report in reports for trial in report.survey.trials}.values())

    @property
    def exit_code(self) -> int:
        return exit_code(self.trials)

    @property
    def why_unknown(self) -> list[str]:
        """The sentences that say that the verdict depends on the nodes, if it does."""
        if not self.exit_code or self.not_judged:
            return []
        by_result = group_pairs((own.survey.fails, own.survey.scenario) for own in self.deciding)
        return why_unknown(by_result.get(True, ()), by_result.get(False, ()))

    @property
    def state_and_remark(self) -> tuple[str, str]:
        doubts = [problem.is_doubt for trial in self.trials for problem in trial.failing]
        return verdict_of(self.exit_code, bool(self.why_unknown), doubts if self.policy.fail_on is None else ())

    @property
    def state(self) -> str:
        return self.state_and_remark[0]

    @property
    def test_cases(self) -> list[Trial]:
        """The trials for JUnit, in which an error that depends on the nodes or on a guess is UNKNOWN."""
        why, is_unknown = self.why_unknown, self.state == "UNKNOWN"
        return [
            replace(t, state="UNKNOWN", reasons=t.reasons + why) if is_unknown and t.state == "FAIL" else t
            for t in self.trials
        ]

    @cached_property
    def alternatives(self) -> Mapping[str, Alternatives]:
        return sensitivity.alternatives(self.survey)

    @property
    def services(self) -> list[str]:
        return list(self.survey.scenario.services)

    def short_name(self, service: str) -> str:
        return str(self.survey.scenario.stack.short_name(service))

    @cached_property
    def hide_variables(self) -> Callable[[str], str]:
        return VariableMask.of(self.survey.scenario).apply

    @cached_property
    def hide_every_variable(self) -> Callable[[str], str]:
        return VariableMask.of(self.survey.scenario, in_every_key=True).apply

    @property
    def assumed_nodes(self) -> list[str]:
        """The options that describe the assumed nodes."""
        return list(map(self.hide_variables, self.survey.scenario.assumed))

    def facts(self, service: str) -> ServiceFacts:
        return ServiceFacts(self.survey.scenario, service)

    @property
    def assumed_cluster(self) -> str:
        return describe_assumed_cluster(self.survey.scenario, self.guess.reason if self.guess else "")

    @property
    def title(self) -> str:
        scenario = self.survey.scenario
        nodes = describe_nodes(scenario)
        title = f"{scenario.stack.name or scenario.name}: {count_of(len(scenario.services), 'service')} on {nodes}"
        if self.survey.ready_after is None:
            return title
        up_to = "up to " if any(len(row.trials) < len(self.seeds) for row in self.survey.rows) else ""
        seeds = f"{up_to}{count_of(len(self.seeds), 'seed')}"
        tried = f"{count_of(len(self.survey.rows), 'failure case')} with {seeds} each"
        return f"{title}; {tried}"

    @property
    def opening(self) -> list[str]:
        """The paragraphs with which every format begins. Its tables are about the nodes that these name."""
        return [text for text in (self.survey.scenario.describe_now(), self.title, self.assumed_cluster) if text]

    @property
    def closing(self) -> list[str]:
        """The paragraphs with which every format ends."""
        if self.exit_code:
            return self.why_unknown
        return ["A PASS means that no finding counts as an error. Any outages above still happen."]

    @property
    def why_not_up(self) -> list[str]:
        """Lines that report that the stack does not come up. They include the reasons unless findings cover them."""
        if self.survey.ready_after is not None:
            return []
        reasons = self.survey.start.reasons
        return reasons[:1] if self.survey.findings else reasons

    @property
    def jobs(self) -> list[str]:
        return list(filter(self.is_job, self.services))

    @property
    def not_judged(self) -> list[Trial]:
        return [trial for trial in self.trials if not trial.is_judged]

    # -- findings --
    @property
    def accepted(self) -> list[SurveyFinding]:
        """The accepted findings on all shapes."""
        findings = (finding for report in self.all_shapes for finding in report.survey.accepted)
        symptoms = {symptom.key: symptom for finding in findings for symptom in finding.symptoms}
        return group_by_cause(symptoms.values(), self.survey.scenario)

    @property
    def not_checked(self) -> str:
        untried = [own.untried for own in self.linked if own.untried]
        return not_checked([*unchecked(self.survey.scenario, self.services), *untried])

    def names(self, finding: SurveyFinding, limit: int = 4) -> str:
        services = (symptom.problem.service for symptom in finding.symptoms)
        return join_and([self.short_name(service) for service in services if service], limit)

    def subject(self, symptom: Symptom) -> str:
        """Name the symptom's service, or all members of its clustered application if that lost its quorum."""
        cause, service = symptom.key
        services = self.role(service).group if cause is Cause.CLUSTER_DOWN else [service]
        return join_and([self.short_name(name) for name in services])

    def distinct(self, symptoms: Sequence[Symptom]) -> list[Symptom]:
        """Keep one symptom per clustered application instead of one per member."""
        by_subject: dict[str, Symptom] = {}
        for symptom in symptoms:
            by_subject.setdefault(self.subject(symptom), symptom)
        return list(by_subject.values())

    def remedies(self, symptom: Symptom) -> list[Remedy]:
        return self.repair.remedies.get(symptom.key, [])

    # -- services --
    def worst(self, service: str, group: FailureGroup) -> tuple[Impact, Trial] | None:
        """Return the service's worst own impact in a group of failures, and the trial that had it."""
        pairs = [row.worst_own(service) for row in self.survey.rows if kind_of(row.failure.name).group is group]
        if service in self.paths.routed:
            rows = (row for row in self.survey.rows if kind_of(row.failure.name).group is group)
            trials = filter(None, (most_unreachable(service, row.trials, NOTABLE) for row in rows))
            pairs += [(trial.unreachable[service], trial) for trial in trials if service not in trial.own]
        kept = [(impact, trial) for impact, trial in pairs if not (impact.recovers and is_inevitable(impact, trial))]
        # Of two outages that last, the inevitable one says less.
        return max(kept, key=lambda pair: (pair[0].rank[:2], not is_inevitable(*pair), pair[0].rank), default=None)

    def service_table(self, name_kinds: bool = True, limit: int | None = None) -> list[list[str]]:
        """Return a header row and each service's worst impact per group. `limit` keeps only the worst services."""
        groups = [group for group in FailureGroup if any(self.worst(name, group) for name in self.services)]

        def rank(name: str) -> tuple[bool, list[tuple[int, ...]]]:
            is_idle = self.is_job(name) or self.facts(name).replicas == 0
            cells = filter(None, (self.worst(name, group) for group in groups))
            return not is_idle, [impact.rank for impact, _ in cells]

        shown = sorted(self.services, key=rank, reverse=True)[:limit]
        table = [["service", *groups]]
        for name in (name for name in self.services if name in shown):
            table.append([self.label(name), *(self._cell(name, group, name_kinds) for group in groups)])
        return table if groups else []

    def label(self, service: str) -> str:
        """Return the service's name and size, such as `web ×3`."""
        replicas = self.facts(service).replicas
        size = "global" if replicas is None else f"×{replicas}"
        return f"{self.short_name(service)} {'job' if self.is_job(service) else size}"

    def role(self, service: str) -> ServiceRole:
        return roles(self.survey.scenario)[service]

    def role_lines(self, limit: int = 99, only: Collection[WorkloadRole] = tuple(WorkloadRole)) -> list[str]:
        """Return one line per role, such as `stateful: db and search (a database); files (writes to a volume)`."""
        by_role: dict[str, dict[tuple[str, tuple[str, ...]], list[str]]] = {}
        services = (name for name in self.services if self.role(name).role in only)
        for name in sorted(services, key=lambda name: list(WorkloadRole).index(self.role(name).role)):
            role = self.role(name)
            by_role.setdefault(role.title, {}).setdefault((role.reason, role.group), []).append(self.short_name(name))
        lines = []
        for title, by_reason in by_role.items():
            texts = (f"{join_commas(names, limit)} ({reason})" for (reason, _), names in by_reason.items())
            lines.append(f"{title}: {'; '.join(texts)}")
        return lines

    def is_job(self, service: str) -> bool:
        return is_unjudged_job(self.survey.scenario, service)

    def _cell(self, service: str, group: FailureGroup, name_kind: bool) -> str:
        if self.is_job(service):
            return "not judged"
        if self.facts(service).replicas == 0:
            return "no replicas"
        direct, trial = self.worst(service, group) or (Impact(), None)
        if direct.down and direct.recovers and self._port_moves(service, group):
            return f"{direct}, moves"
        if trial is None or not direct:
            rows = (row for row in self.survey.rows if kind_of(row.failure.name).group is group)
            fallback = "only inherited" if any(service in each.own for each in self._trials_of(group)) else "ok"
            return next((risk for row in rows for risk in row.data_risks(service)), fallback)
        seeds = (other for other in self.survey.trials if other.failure == trial.failure)
        text = direct.describe(other.own_impact(service) for other in seeds)
        if name_kind and group is FailureGroup.OTHER:
            return f"{text} ({kind_of(trial.failure).prefix})"
        return text

    @cached_property
    def times(self) -> dict[str, ContainerTimes]:
        """The container times of all services but jobs, by their names in the file."""
        times = times_by_service(self.survey.scenario)
        return {name: times[name] for name in (self.short_name(s) for s in self.services if not self.is_job(s))}

    @property
    def caveat(self) -> str:
        """Says which services meet `--within` with assumed times, and how narrowly, or is ""."""
        if self.policy.within is None or not self.survey.rows or self.exit_code:
            return ""
        running = [name for name in self.services if not self.is_job(name) and self.facts(name).replicas != 0]
        times = {name: self.times[self.short_name(name)] for name in running}
        spare = {name: self.policy.within - self._longest(name) for name in running if not times[name].is_known}
        return describe_margins("--within", {self.short_name(name): times[name].margin(spare[name]) for name in spare})

    def _longest(self, service: str) -> Micros:
        """Return the longest outage that meets `--within`. If starts get slower, those of an update can merge."""
        trials = (trial for trial in self.survey.trials if not kind_of(trial.failure).stops_all_nodes)
        impacts = ((kind_of(trial.failure).group, trial.impacts.get(service, Impact())) for trial in trials)
        met = [(group, each) for group, each in impacts if each.recovers and each.longest <= (self.policy.within or 0)]
        facts = self.facts(service)
        steps = (each.longest for group, each in met if group is FailureGroup.UPDATE and not facts.has_healthcheck)
        totals = (step + (facts.size - 1) * (step + facts.update.delay) for step in steps)
        return max((*totals, *(each.longest for _, each in met)), default=0)

    def time_lines(self) -> list[str]:
        """Return a line for each service with a given or measured time, followed by notes on the unknown times."""
        lines = [f"{name}: {', '.join(own.describe())}" for name, own in self.times.items() if not own.is_all_assumed]
        if assumed := [name for name, own in self.times.items() if own.is_all_assumed]:
            lines.append(f"the times of {join_and(assumed, 99)} are assumed; `swarmsim times` measures them")
        return [*lines, *caveats(self.times, 99)]

    # -- entry points --
    @cached_property
    def paths(self) -> RequestPaths:
        return RequestPaths(self.survey.scenario)

    @cached_property
    def entry_points(self) -> EntryPoints:
        return EntryPoints(self.survey.scenario.services.values(), self.short_name, self.hide_every_variable)

    def _trials_of(self, group: str) -> list[Trial]:
        """Return the trials of a group of failures, or of the single failure with that name."""
        trials = (trial for trial in self.survey.trials if trial.failure)
        return [trial for trial in trials if group in (trial.failure, kind_of(trial.failure).group)]

    def _worst_on(self, entry: RequestPath, group: str) -> tuple[Impact, str]:
        """Return the worst impact on an entry point in a group of failures, and the service that has caused it."""
        pairs = []
        for trial in self._trials_of(group):
            down = trial.seen_on(entry.steps)
            seen = trial.seen_on(entry.steps, entry.over_routes) if trial.unreachable else down
            pairs.append((seen if seen.outlasts(down, NOTABLE) else down, trial))
        impact, trial = max(pairs, key=lambda pair: pair[0].rank)
        own = {name: trial.own_impact(name) for name in entry.services} | trial.quorums
        own |= trial.unreachable if impact.no_route else {}
        by_step = {step: path_impact([step], own).rank for step in entry.steps}
        step = max(entry.steps, key=by_step.__getitem__)
        name = "|".join(map(self.short_name, step.services)) + "*" * (step in entry.guessed)
        return impact, name if any(by_step[step]) else ""

    def _port_moves(self, service: str, group: str) -> bool:
        symptom = self.survey.symptoms.get((Cause.PORT_MOVES, service))
        return symptom is not None and any(trial.failure in symptom.failures for trial in self._trials_of(group))

    def path_names(self, entry: RequestPath) -> list[str]:
        steps = ("|".join(map(self.short_name, step.services)) for step in entry.steps)
        return ["(proxy)", *steps] if entry.has_outside_proxy else list(steps)

    def entry_table(self) -> list[list[str]]:
        """Return a header row and the entry points that depend on more than one service, worst first."""
        groups = [group for group in _ENTRY_COLUMNS if self._trials_of(group)]
        rows = []
        for entry in (entry for entry in self.paths.entry_points if len(entry.steps) > 1):
            worst = {group: self._worst_on(entry, group) for group in groups}
            cells = [entry.name]
            for group, (impact, cause) in worst.items():
                moves = impact.recovers and self._port_moves(entry.steps[0].services[0], group)
                cells.append(
                    (str(impact) if impact else "ok") + f" ({cause})" * bool(impact and cause) + ", moves" * moves
                )
            cells.append(", ".join(self.path_names(entry)))
            rows.append(([impact.rank for impact, _ in worst.values()], cells))
        rows.sort(key=lambda row: row[0], reverse=True)
        return [["entry point", *groups, "through"], *(row for _, row in rows)] if rows and groups else []

    def notes(self, limit: int = 99, with_figures: bool = True, with_assumptions: bool = True) -> list[str]:
        """Return notes on what the table of services omits or assumes. Each lists at most `limit` names.

        `with_figures` adds the times after a power failure, and those of an update under other assumptions.
        """
        notes = []
        if self.repair.error:
            notes.append(f"the fixes could not be tested: {self.repair.error}")
        if self.survey.rows and with_assumptions:
            notes += assumptions(self.paths, limit)
        if self.survey.rows and limit > 9:
            notes += self.time_lines()
        if with_figures and self.alternatives:
            # A `limit` below 10 means a shortened report, which has room for only one service here.
            shown = list(self.alternatives.items())[: limit if limit > 9 else 1]
            cases = "; ".join(f"{self.short_name(name)} {times}" for name, times in shown)
            notes.append(
                "containers are assumed to stop and start quickly, unless x-sim sets `stop` and `listen`. "
                f"An update leaves {cases}"
            )
        if with_figures:
            notes += self._after_power_failure()
        lossiest_trials = [row.lossiest for row in self.survey.rows if not kind_of(row.failure.name).stops_all_nodes]
        lossiest = max(lossiest_trials, key=lambda trial: trial.lost / max(1, trial.sent), default=None)
        if lossiest is not None and lossiest.lost:
            # The note reads "most requests lost: ...".
            notes.append(f"most {format_requests(lossiest)} ({lossiest.failure})")
        if self.jobs and self.survey.rows:
            notes.append("jobs must complete when the stack is deployed; no failure is tried while they run")
        if one_off := self._never_restarted():
            notes.append(f"never restarted: {join_and(one_off, 3)}; declare a one-off task with x-sim: {{run: 10s}}")
        if self.accepted:
            accepted = (f"{finding.cause} ({self.names(finding)})" for finding in self.accepted)
            notes.append(f"accepted in x-sim: {', '.join(accepted)}")
        return notes

    def _after_power_failure(self) -> list[str]:
        """Return a note on the time until all services are back, unless some are not."""
        row = next((row for row in self.survey.rows if kind_of(row.failure.name).stops_all_nodes), None)
        if row is None:
            return []
        worst = [row.worst_for(name)[0] for name in self.services]
        if not any(worst) or not all(impact.recovers for impact in worst):
            return []
        longest = max(impact.longest for trial in row.trials for impact in trial.impacts.values())
        note = f"with {row.failure.description} (power), all services are back after {format_length(longest)}"
        unreachable = {}
        for name in self.services:
            if name in self.paths.routed and (trial := most_unreachable(name, row.trials, NOTABLE)):
                unreachable[name] = trial.unreachable[name]
        if unreachable:
            name, seen = max(unreachable.items(), key=lambda item: item[1].rank)
            note += f", but {self.short_name(name)} is {time_unreachable(seen)}: {seen.no_route}"
        return [note]

    def _never_restarted(self) -> list[str]:
        """Return the services that are reported as lost, but may be one-off tasks that finished long ago."""
        lost = (self.facts(name) for cause, name in self.survey.symptoms if cause is Cause.RESTART_POLICY)
        never = (facts for facts in lost if facts.restart.condition is RestartCondition.NONE)
        return [self.short_name(facts.name) for facts in never if facts.container.behaviour.run is None]

    # -- the override --
    def override_text(self, files: Sequence[str], path: str, name: str = "") -> str:
        """Return the override file, which starts with a deploy command for the user to run.

        Pass the stack's `name` only if the user gave it. With a wrong guess, that command would deploy a second stack.
        """
        stack = self.survey.scenario.stack
        files = [file for file in files if not origin.is_times_file_of(stack, file)]  # it may have another version
        comments = [f"Deploy with: {deploy_command(files, path, name or 'STACK')}"]
        if not name:
            comments.append("Replace STACK with the name in `docker stack ls`; another name gets new volumes.")
        if self.repair.written:
            comments += ["", self.repair.deploy, *self.nodes_needed]
        labels = {fix.label[1]: fix.owner for fix in self.repair.written if fix.label is not None}
        if labels:
            comments += ["", "First label the node that has each service's data, or the service will not be scheduled:"]
            for label, owner in labels.items():
                comments.append(f"  docker node update --label-add {label}=true NODE  # {owner}")
        if further := self.further_changes():
            comments += ["", "These changes prevent problems that the other changes would bring out:"]
            comments += [f"  {text}" for text in further]
        with_trade_off = [fix for fix in self.repair.written if fix.trade_off]
        trade_offs = group_pairs((fix.trade_off, self.short_name(fix.service)) for fix in with_trade_off)
        comments += ["", "Trade-offs:"] if trade_offs else []
        comments += [f"  {join_and(names, 10)}: {text}" for text, names in trade_offs.items()]
        settings = (setting for fix in self.repair.written for setting in fix.settings)
        return as_text([*settings, *self._acceptances()], origin.version(stack), comments)

    @property
    def nodes_needed(self) -> list[str]:
        return list(describe_nodes_needed(self.largest.survey.scenario, self.repair.written, self.other is not None))

    def further_changes(self, notes: Collection[tuple[Cause, str]] = ()) -> list[str]:
        """Describe the written fixes whose cause appeared only after other fixes were applied, or is in `notes`."""
        names: dict[tuple[str, str], list[str]] = {}
        for fix in self.repair.written:
            is_reported = any((fix.cause, fix.service) in report.survey.symptoms for report in self.all_shapes)
            if not is_reported or (fix.cause, fix.service) in notes:
                names.setdefault((fix.change, fix.cause.summary), []).append(self.short_name(fix.service))
        return [f"{change} for {join_and(services, 4)} (otherwise: {why})" for (change, why), services in names.items()]

    def _acceptances(self) -> Iterator[Setting]:
        """Yield the `x-sim.accept` settings, as deploy labels if the file's version does not allow `x-sim` keys.

        Each setting replaces the stack file's list, so it repeats the causes that were already accepted.
        """
        main_stack = self.survey.scenario.stack
        for service in dict.fromkeys(name for _, name in self.repair.accepted):
            stack = main_stack.part_defining(service)
            if stack.name != main_stack.name:
                continue
            new = (str(cause) for cause, name in self.repair.accepted if name == service)
            causes = [*self.facts(service).container.behaviour.accept, *new]
            path = ("services", stack.short_name(service))
            setting: Setting = (*path, "x-sim", "accept"), causes
            has_label = "x-sim.accept" in self.facts(service).spec.labels
            if origin.required_version(stack, as_mapping([setting])) or has_label:
                setting = (*path, "deploy", "labels", "x-sim.accept"), f"[{', '.join(causes)}]"
            yield setting

    def status_after(self, symptom: Symptom) -> str:
        """Classify a symptom that the stack has with the override applied."""
        if symptom.key in self.repair.accepted:
            return "trade-off"
        if symptom.key in self.survey.symptoms:
            return "remains"
        if symptom.key in self.repair.uncovered:
            return "now visible"
        if symptom in self.repair.unexpected:
            return "new"
        return "trade-off" if self.survey.ready_after is not None else "now visible"


def time_unreachable(impact: Impact) -> str:
    return str(impact) if impact.ends_down else f"unreachable for {format_length(impact.down)}"


def deploy_command(files: Sequence[str], override: str, stack: str) -> str:
    options = (word for file in (*files, override) for word in ("-c", file))
    return shell_join(["docker", "stack", "deploy", *options, stack])


def format_requests(trial: Trial) -> str:
    """Describe the lost requests. Those to a failed node are listed separately, as they depend on the run's length."""
    misdirected = f"; {trial.misdirected} more went to a failed node" if trial.misdirected else ""
    assumed = describe_assumed_needs(trial.assumed_needs)
    return f"requests lost: {trial.lost} of {trial.sent - trial.misdirected}{assumed}{misdirected}"


def confirmation(remedy: Remedy) -> str:
    return "; ".join(dict.fromkeys(fix.confirm for fix in remedy.fixes if fix.confirm))


def trade_off(remedy: Remedy) -> str:
    return "; ".join(dict.fromkeys(fix.trade_off for fix in remedy.fixes if fix.trade_off))


def remedy_kind(remedy: Remedy) -> str:
    """Return `fix` if the remedy is in the override, `manual fix` if it was only tested, and otherwise `advice`."""
    if not remedy.after:
        return "advice"
    return "fix" if remedy.is_written else "manual fix"
