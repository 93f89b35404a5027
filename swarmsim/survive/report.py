"""Everything that `survive` reports, and the sentences and tables that its output formats share."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from ..api.specs import RestartCondition
from ..batch.record import exit_code
from ..checks.verdict import seconds
from ..compose import origin
from ..compose.findings import Cause, Role
from ..report.phrases import both, comma
from ..scenario.failure_cases import Group, kind_of
from ..scenario.words import count_of
from .assumptions import assumptions
from .entry_points import EntryPoint, Paths, Step, path_impact
from .facts import Facts
from .findings import Hit, Survey, SurveyFinding
from .fixes import KEEPS_NEW_DATA
from .impact import Impact
from .override import Setting, as_mapping, as_text
from .repair import Remedy, Repair
from .roles import ServiceRole, roles
from .sensitivity import Alternatives
from .trial import Policy, Trial

#: The other groups hit all services at once, so a dependency adds nothing.
_ON_PATHS = (Group.NODE, Group.MAINTENANCE, Group.UPDATE)


@dataclass
class Report:
    survey: Survey
    seeds: Sequence[int]
    policy: Policy = field(default_factory=Policy)
    repair: Repair = field(default_factory=Repair)
    override: str = ""  # the path of the file that `--fix` names
    alternatives: Mapping[str, Alternatives] = field(default_factory=dict)

    @property
    def exit_code(self) -> int:
        return exit_code(self.survey.trials)

    @property
    def services(self) -> list[str]:
        return list(self.survey.scenario.services)

    def short_name(self, service: str) -> str:
        return str(self.survey.scenario.stack.short(service))

    @property
    def title(self) -> str:
        scenario = self.survey.scenario
        nodes = f"{count_of(len(scenario.managers), 'manager')} and {count_of(len(scenario.workers), 'worker')}"
        title = f"{scenario.stack.name or scenario.name}: {count_of(len(scenario.services), 'service')} on {nodes}"
        if self.survey.ready_after is None:
            return title
        up_to = "up to " * any(len(row.trials) < len(self.seeds) for row in self.survey.rows)
        seeds = f"{up_to}{count_of(len(self.seeds), 'seed')}"
        tried = f"{count_of(len(self.survey.rows), 'failure case')} with {seeds} each"
        return f"{title}; {tried}"

    @property
    def verdict(self) -> str:
        """`FAIL: 2 outage, 1 data, 0 quorum, 1 release`."""
        state = "PASS" if not self.exit_code else "FAIL"
        failing = sum(finding.fails for finding in self.survey.findings)
        warnings = len(self.survey.findings) - failing
        notes = [f"{failing} failing"] * bool(failing) + [count_of(warnings, "warning")] * bool(warnings)
        known = sum(all(hit.baseline == "unchanged" for hit in one.hits) for one in self.survey.findings)
        notes += [f"{known} in the baseline"] * bool(known)
        notes += [f"{len(self.survey.accepted)} accepted"] * bool(self.survey.accepted)
        notes += [f"{count_of(len(self.not_judged), 'run')} not judged"] * bool(self.not_judged)
        notes += [f"{count_of(len(self.jobs), 'job')} not judged"] * bool(self.jobs and self.survey.rows)
        if self.survey.ready_after is None and not self.survey.findings:
            notes.insert(0, "the stack does not come up")
        return f"{state}: {counts(self.survey)} ({', '.join(notes) or 'no findings'})"

    @property
    def why_not_up(self) -> list[str]:
        """That the stack does not come up, with the reasons unless findings give them."""
        if self.survey.ready_after is not None:
            return []
        return self.survey.start.lines[: 1 if self.survey.findings else None]

    @property
    def jobs(self) -> list[str]:
        return list(filter(self.is_job, self.services))

    @property
    def not_judged(self) -> list[Trial]:
        return [trial for trial in self.survey.trials if not trial.is_judged]

    # -- findings --
    def names(self, finding: SurveyFinding, most: int = 4) -> str:
        return both([self.short_name(hit.problem.service) for hit in finding.hits if hit.problem.service], most)

    def case(self, hit: Hit, count_cases: bool = True) -> str:
        """The worst failure, and how many others have the same cause: `gone:w1 and 3 more`."""
        more = f" and {len(hit.failures) - 1} more" if count_cases and len(hit.failures) > 1 else ""
        more += f", {hit.baseline}" * (hit.baseline in ("new", "worse"))
        return f"{hit.trial.failure}{more}" if hit.trial.failure else "at the first deployment"

    def subject(self, hit: Hit) -> str:
        """The service, or all members of its cluster if the finding is about that."""
        cause, service = hit.key
        return both([*map(self.short_name, self.role(service).group if cause is Cause.CLUSTER_DOWN else [service])])

    def distinct(self, hits: Sequence[Hit]) -> list[Hit]:
        """With one hit for a cluster, instead of one for each member."""
        found: dict[str, Hit] = {}
        for hit in hits:
            found.setdefault(self.subject(hit), hit)
        return list(found.values())

    def what(self, hit: Hit, count_cases: bool = True) -> str:
        """`db down forever (gone:w1)`."""
        return f"{self.subject(hit)} {hit.problem.effect} ({self.case(hit, count_cases)})".strip()

    def common_fix(self, finding: SurveyFinding) -> str:
        """`fix failure_action: rollback`, for a generic finding."""
        firsts = [remedy for hit in finding.hits if hit.fails == finding.fails for remedy in self.remedies(hit)[:1]]
        best = max(firsts, key=lambda remedy: remedy.is_written, default=None)
        if best is None:
            return ""
        manual = sum(not remedy.is_written for remedy in firsts) if best.is_written else 0
        return f"{verb(best)} {best.fixes[0].change}" + f", {manual} manual" * bool(manual)

    def remedies(self, hit: Hit) -> list[Remedy]:
        return self.repair.remedies.get(hit.key, [])

    # -- services --
    def worst(self, service: str, group: Group) -> tuple[Impact, Trial] | None:
        """The worst impact in a group of failures."""
        found = [row.worst_for(service) for row in self.survey.rows if kind_of(row.failure.name).group is group]
        kept = [(impact, trial) for impact, trial in found if not _is_inevitable(impact, trial)]
        return max(kept, key=lambda pair: pair[0].rank, default=None)

    def service_table(self, name_kinds: bool = True, most: int | None = None) -> list[list[str]]:
        """The head, and for each service, or the `most` that are hit worst, its worst impact in each group."""
        groups = [group for group in Group if any(self.worst(name, group) for name in self.services)]
        table = [["service", *groups]]
        ranks = {name: [one[0].rank for group in groups if (one := self.worst(name, group))] for name in self.services}
        idle = {name for name in self.services if self.is_job(name) or Facts(self.survey.scenario, name).replicas == 0}
        shown = sorted(self.services, key=lambda name: (name not in idle, ranks[name]), reverse=True)[:most]
        for name in (name for name in self.services if name in shown):
            service = self.label(name)
            table.append([service, *(self._cell(name, group, name_kinds) for group in groups)])
        return table if groups else []

    def label(self, service: str) -> str:
        """`web ×3`."""
        replicas = Facts(self.survey.scenario, service).replicas
        size = "job" if self.is_job(service) else "global" if replicas is None else f"×{replicas}"
        return f"{self.short_name(service)} {size}"

    def role(self, service: str) -> ServiceRole:
        return roles(self.survey.scenario)[service]

    def role_lines(self, most: int = 99) -> list[str]:
        """`stateful: db and search (a database); files (writes to a volume)`."""
        found: dict[str, dict[tuple[str, tuple[str, ...]], list[str]]] = {}
        for name in sorted(self.services, key=lambda name: list(Role).index(self.role(name).role)):
            role = self.role(name)
            found.setdefault(role.title, {}).setdefault((role.reason, role.group), []).append(self.short_name(name))
        return [
            f"{title}: " + "; ".join(f"{comma(names, most)} ({reason})" for (reason, _), names in reasons.items())
            for title, reasons in found.items()
        ]

    def is_job(self, service: str) -> bool:
        """Is it one whose failures are not judged? Those of a service with `x-sim: {run: ...}` are."""
        facts = Facts(self.survey.scenario, service)
        return facts.is_job or (self.role(service).role is Role.JOB and facts.container.behaviour.run is None)

    def _cell(self, service: str, group: Group, name_kind: bool) -> str:
        worst = self.worst(service, group)
        if self.is_job(service):
            return "not judged"
        if Facts(self.survey.scenario, service).replicas == 0:
            return "no replicas"
        own = Impact() if worst is None else worst[0]
        assumed = self.worst_on(self.paths.behind(service), group) if group in _ON_PATHS else Impact()
        misleads = not own.ends_down if assumed.ends_down else own.recovered and not (own.down or own.stuck)
        if assumed and misleads and any(one.evidence for one in self.paths.dependencies[service]):
            return f"{assumed}*"
        if own.down and own.recovered and self._moves(service, group):
            return f"{own}, moves"
        if worst is None or not worst[0]:
            rows = (row for row in self.survey.rows if kind_of(row.failure.name).group is group)
            return next((risk for row in rows for risk in row.data_risks(service)), "ok")
        return f"{worst[0]} ({kind_of(worst[1].failure).word})" if name_kind and group is Group.OTHER else str(worst[0])

    # -- entry points --
    @cached_property
    def paths(self) -> Paths:
        return Paths(self.survey.scenario)

    def _trials_of(self, group: str) -> list[Trial]:
        """`group` may also be the name of one failure."""
        return [one for one in self.survey.trials if one.failure and group in (one.failure, kind_of(one.failure).group)]

    def worst_on(self, path: Sequence[Step], group: str) -> Impact:
        found = (path_impact(path, trial.impacts | trial.quorums) for trial in self._trials_of(group) if path)
        return max(found, key=lambda impact: impact.rank, default=Impact())

    def _moves(self, service: str, group: str) -> bool:
        hit = self.survey.hits.get((Cause.PORT_MOVES, service))
        return hit is not None and any(trial.failure in hit.failures for trial in self._trials_of(group))

    def through(self, entry: EntryPoint) -> list[str]:
        steps = ("|".join(map(self.short_name, step.services)) for step in entry.path)
        return [*["(proxy)"] * entry.has_outside_proxy, *steps]

    def entry_table(self) -> list[list[str]]:
        """The head, and the entry points that depend on more than one service, worst first."""
        groups = [group for group in (*_ON_PATHS, "storage") if self._trials_of(group)]
        rows = []
        for entry in (entry for entry in self.paths.entry_points if len(entry.path) > 1):
            worst = {group: self.worst_on(entry.path, group) for group in groups}
            cells = [
                (str(one) if one else "ok")
                + ", moves" * (one.recovered and self._moves(entry.path[0].services[0], group))
                for group, one in worst.items()
            ]
            rows.append(([one.rank for one in worst.values()], [entry.name, *cells, ", ".join(self.through(entry))]))
        rows.sort(key=lambda row: row[0], reverse=True)
        return [["entry point", *groups, "through"], *(row for _, row in rows)] if rows and groups else []

    def notes(self, most: int = 99) -> list[str]:
        """What the table of services leaves out, and what it assumes; each note lists at most `most` names."""
        notes = [f"the fixes could not be tested: {self.repair.error}"] * bool(self.repair.error)
        notes += assumptions(self.paths, most) if self.survey.rows else []
        if self.alternatives:
            shown = list(self.alternatives.items())[: most if most > 9 else 1]
            cases = "; ".join(f"{self.short_name(name)} {times}" for name, times in shown)
            notes.append(f"assumed: a quick stop and start (x-sim: stop, listen); an update leaves {cases}")
        rolled_back = [self.short_name(fix.service) for fix in self.repair.written if KEEPS_NEW_DATA in fix.trade_off]
        notes += [f"{both(rolled_back, most)}: {KEEPS_NEW_DATA}"] * bool(rolled_back)
        for row in self.survey.rows:
            back = [row.worst_for(name)[0] for name in self.services]
            if row.failure.name == "power" and any(back) and all(impact.recovered for impact in back):
                longest = max(impact.longest for trial in row.trials for impact in trial.impacts.values())
                notes.append(f"with {row.failure.said} (power), all services are back after {seconds(longest)}")
        basic = [row.lossy for row in self.survey.rows if row.failure.name != "power"]
        lossy = max(basic, key=lambda trial: trial.lost / max(1, trial.sent), default=None)
        if lossy is not None and lossy.lost:
            notes.append(f"most {requests(lossy)} ({lossy.failure})")
        if self.jobs and self.survey.rows:
            notes.append("jobs must complete when the stack is deployed; no failure is tried while they run")
        if one_off := self._never_restarted():
            notes.append(f"never restarted: {both(one_off, 3)}; declare a one-off task with x-sim: {{run: 10s}}")
        if self.survey.accepted:
            accepted = (f"{finding.cause} ({self.names(finding)})" for finding in self.survey.accepted)
            notes.append(f"accepted in x-sim: {', '.join(accepted)}")
        return notes

    def _never_restarted(self) -> list[str]:
        """The services that are reported as lost, but may be one-off tasks which have finished long ago."""
        lost = (Facts(self.survey.scenario, name) for cause, name in self.survey.hits if cause is Cause.RESTART_POLICY)
        return [
            self.short_name(one.name)
            for one in lost
            if one.restart.condition is RestartCondition.NONE and one.container.behaviour.run is None
        ]

    # -- the override --
    def override_text(self, files: Sequence[str], path: str, name: str = "") -> str:
        """`name`: that of the stack, if the user has given it. A guessed one would create a second stack."""
        stack = self.survey.scenario.stack
        comments = [f"Deploy with: {deploy_command(files, path, name or 'STACK')}"]
        comments += ["Replace STACK with the name in `docker stack ls`; another name gets new volumes."] * (not name)
        labels = {fix.label[1]: fix.owner for fix in self.repair.written if fix.label is not None}
        if labels:
            comments += ["", "First label the node that has each service's data, or the service will not be scheduled:"]
            comments += [
                f"  docker node update --label-add {label}=true NODE  # {name}" for label, name in labels.items()
            ]
        if further := self.further_changes():
            comments += ["", "Changes for findings that appear only with the other changes:"]
            comments += [f"  {text}" for text in further]
        trade_offs: dict[str, list[str]] = {}
        for fix in self.repair.written:
            if fix.trade_off:
                trade_offs.setdefault(fix.trade_off, []).append(self.short_name(fix.service))
        comments += ["", "Trade-offs:"] * bool(trade_offs)
        comments += [f"  {both(names, 10)}: {text}" for text, names in trade_offs.items()]
        settings = (setting for fix in self.repair.written for setting in fix.settings)
        return as_text([*settings, *self._acceptances()], origin.version(stack), comments)

    def further_changes(self) -> list[str]:
        """The written changes that no finding of the unchanged stack explains, each with the finding that does."""
        names: dict[tuple[str, str], list[str]] = {}
        for fix in self.repair.written:
            if (fix.cause, fix.service) not in self.survey.hits:
                names.setdefault((fix.change, fix.cause.summary), []).append(self.short_name(fix.service))
        return [f"{change} for {both(some, 4)} (otherwise: {why})" for (change, why), some in names.items()]

    def _acceptances(self) -> Iterator[Setting]:
        """The list replaces that of the stack file. Old file versions allow no `x-sim`, and get it as a label."""
        whole = self.survey.scenario.stack
        for service in dict.fromkeys(name for _, name in self.repair.accepted if whole.of(name).name == whole.name):
            stack = whole.of(service)
            new = (str(cause) for cause, name in self.repair.accepted if name == service)
            causes, path = [*origin.accepted(stack, service), *new], ("services", stack.short(service))
            setting: Setting = (*path, "x-sim", "accept"), causes
            labels = Facts(self.survey.scenario, service).spec.labels
            if origin.required_version(stack, as_mapping([setting])) or "x-sim.accept" in labels:
                setting = (*path, "deploy", "labels", "x-sim.accept"), f"[{', '.join(causes)}]"
            yield setting

    def status_after(self, hit: Hit) -> str:
        """Of a finding that the stack has with the override."""
        if hit.key in self.repair.accepted:
            return "trade-off"
        if hit.key in self.survey.hits:
            return "remains"
        if hit.key in self.repair.uncovered:
            return "now visible"
        if hit in self.repair.unexpected:
            return "new"
        return "trade-off" if self.survey.ready_after is not None else "now visible"


def _is_inevitable(impact: Impact, trial: Trial) -> bool:
    """Outcomes that would hide all others in the table of services, and that a note or a finding reports.

    Every service is down without power or its storage. Every container without a health check can hang forever, and
    none is replaced after a clean exit under `on-failure`.
    """
    if trial.failure in ("power", "storage"):
        return impact.recovered
    return trial.failure in ("unhealthy", "clean-exit") and not impact.recovered


def deploy_command(files: Sequence[str], override: str, stack: str) -> str:
    return shlex.join(
        ["docker", "stack", "deploy", *(word for file in (*files, override) for word in ("-c", file)), stack]
    )


def counts(survey: Survey) -> str:
    return ", ".join(f"{count} {category}" for category, count in survey.counts.items())


def requests(trial: Trial) -> str:
    """Requests to a failed node are counted apart: their number depends on the length of the run, not on the stack."""
    apart = f"; {trial.misdirected} more went to a failed node" if trial.misdirected else ""
    return f"requests lost: {trial.lost} of {trial.sent - trial.misdirected}{apart}"


def change(remedy: Remedy) -> str:
    """`shop.yml:12 replicas: 2`."""
    where = remedy.fixes[0].where
    return f"{f'{where} ' if where else ''}{', '.join(fix.change for fix in remedy.fixes)}"


def effect(remedy: Remedy) -> str:
    """The measured effect, what that assumes, and what must be confirmed first."""
    confirm = confirmation(remedy) and f"first confirm that {confirmation(remedy)}"
    return "; ".join(filter(None, (_measured(remedy), remedy.assumes, confirm)))


def _measured(remedy: Remedy) -> str:
    """`down 19.0 s becomes degraded 19.0 s`."""
    if not remedy.after:
        return "not tested"
    if remedy.after == remedy.before:
        return f"still {remedy.after}"
    return f"{remedy.before} becomes {remedy.after}" if remedy.compares else f"afterwards {remedy.after}"


def confirmation(remedy: Remedy) -> str:
    return "; ".join(dict.fromkeys(fix.confirm for fix in remedy.fixes if fix.confirm))


def trade_off(remedy: Remedy) -> str:
    return "; ".join(dict.fromkeys(fix.trade_off for fix in remedy.fixes if fix.trade_off))


def verb(remedy: Remedy) -> str:
    """`fix` goes into the override, `manual fix` was tested but is left to the user, `advice` was not tested."""
    return "advice" if not remedy.after else "fix" if remedy.is_written else "manual fix"
