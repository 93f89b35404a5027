"""Finds the cause of each service's outage or data loss in one run, from its spec, the failure and the trace.

An `Impact` is the measured effect on a service, and a *role* is the inferred kind of service. A *release* failure
deploys a broken image, to all services or to one. A *member* is one instance of a clustered application,
such as etcd.

An outage that ends is no finding if it is shorter than `--within`, which does not apply to `power`. Without that
option, being degraded for a while is no finding, nor is being down in `majority` or `power`, unless a long restart
delay is the cause. A service that only waits for such a delay is late, not lost.

A service that keeps serving with fewer replicas only warns. So does a `stop_grace_period` above Swarm's one-minute
wait, on a singleton or a service with data. With `x-sim: {stop: …}` that overlap is measured instead, and fails for a
database.

In `fail-tasks`, only a service that gives up or breaks `--within` is a finding, and so are the services that need it.

The rules of lasting harm decide first; see `harms.py`. `run --failure NAME` fails whenever
`survive --failure NAME` does without further options.
"""

from collections.abc import Iterator, Mapping
from functools import cached_property

from swarmsim.advice.findings.kinds import Trait, has_trait
from swarmsim.advice.impact.quorums import quorum_impact
from swarmsim.advice.impact.services import Impact, desired_tasks, rejection_error
from swarmsim.analysis.history.endings import exits_as_meant
from swarmsim.analysis.history.members import Membership
from swarmsim.analysis.history.missing import final_statuses, main_phase
from swarmsim.analysis.history.reasons import Reason
from swarmsim.analysis.history.step_function import FOREVER
from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.behaviour import NEVER
from swarmsim.api.findings import Category, Cause, WorkloadRole
from swarmsim.api.grouping import group_pairs
from swarmsim.api.mounts import remote_mounts
from swarmsim.api.specs import FailureAction, PublishMode, RestartCondition, UpdateOrder
from swarmsim.api.states import TaskState, UpdateState
from swarmsim.machine import SECOND, Micros
from swarmsim.runner.result import Result
from swarmsim.scenario.deployment.stacks import deadlocked_services
from swarmsim.scenario.survival.failure_cases import LATE_CRASH_SECONDS, FailureGroup, kind_of
from swarmsim.scenario.workload.facts import LONG_DELAY, ServiceFacts
from swarmsim.scenario.workload.flaws import (
    PORT_REASON,
    doubt_about_instances,
    second_instance,
)
from swarmsim.scenario.workload.roles import FailoverGroup, MemberGroup, roles
from swarmsim.scenario.workload.times import ContainerTimes, TimeSource
from swarmsim.swarm.manager.orchestrator.restart import OLD_TASK_TIMEOUT
from swarmsim.text import Predicate, format_length, join_and
from swarmsim.trace.events import ContainerExited, ContainerFailing
from swarmsim.world.sim.shutdown import EXIT_KILLED
from .already_broken import already_broken
from .doubts import with_doubts
from .harms import WAITS_A_MINUTE, with_harms
from .lost_data import data_problems
from .trial import Policy, ServiceProblem

#: The reasons that last until the managers notice that a node has failed.
_UNNOTICED = (Reason.NODE_OFF, Reason.CUT_OFF, Reason.FROZEN)
_MEANT_TO_END = "It may be meant to end. If not, give it a role, such as x-sim: {role: singleton}."


def diagnose(result: Result, failure: str, impacts: dict[str, Impact], policy: Policy) -> list[ServiceProblem]:
    """Return all problems of a run with the named failure, or of the plain deployment if `failure` is ""."""
    within = policy.within
    diagnosis = _Diagnosis(result, failure, impacts, within)
    problems = with_harms(list(diagnosis.services()), result, failure, is_asked_for=policy.all_kinds_decide)
    problems += [*diagnosis.clusters(), *diagnosis.zone_risks(), *data_problems(result, failure)]
    problems += [*diagnosis.killed(), *diagnosis.flaws(), *diagnosis.moved_ports(), *diagnosis.quorum()]
    problems += [*diagnosis.slow_stops(), *diagnosis.rollbacks(), *diagnosis.manager_risks()]
    if diagnosis.kind.fails_new_tasks:
        problems = list(_due_to_the_broken_node(problems, impacts, policy))
    if not failure:
        problems = list(already_broken(result, impacts)) or problems
    has_limit = within is not None and not diagnosis.kind.stops_all_nodes
    problems = with_doubts(problems, result.scenario, failure, has_limit)
    return [problem.with_acceptance(result.scenario) for problem in problems]


def _due_to_the_broken_node(
    problems: list[ServiceProblem], impacts: Mapping[str, Impact], policy: Policy
) -> Iterator[ServiceProblem]:
    """Keep the services that give up, and the serious outages. The loss of a node shows all other problems too."""
    for problem in problems:
        if problem.cause is Cause.RESTART_POLICY or (problem.severe and problem.cause.category is Category.OUTAGE):
            # The length of an outage without end is that of the run. Without it, a simpler failure ranks as worse.
            has_ended = impacts.get(problem.service, Impact()).recovers
            yield problem if has_ended else problem._replace(weight=problem.weight[:2])
        elif problem.is_harm and policy.all_kinds_decide:
            yield problem


class _Diagnosis:
    def __init__(self, result: Result, failure: str, impacts: Mapping[str, Impact], within: Micros | None) -> None:
        self.scenario = result.scenario
        self.history = result.history
        self.failure = failure
        self.kind = kind_of(failure)
        self.is_update = self.kind.group is FailureGroup.UPDATE
        self.is_release = self.kind.group is FailureGroup.RELEASE
        self.roles = roles(self.scenario)
        self.impacts = {name: impact for name, impact in impacts.items() if name in self.scenario.services}
        self.within = within
        self.zone_label, _, self.zone = failure.removeprefix("zone:").partition("=")

    # -- outages and releases --
    def services(self) -> Iterator[ServiceProblem]:
        for name, impact in self.impacts.items():
            facts, role = ServiceFacts(self.scenario, name), self.roles[name]
            if self.failure and role.role is WorkloadRole.JOB and facts.container.behaviour.run is None:
                continue  # simulated as running, but it would have finished long before a real failure
            causes = self._causes(facts, impact)
            if self.failure and role.group:
                causes = [cause for cause in causes if cause and not has_trait(cause, Trait.NORMAL_FOR_A_MEMBER)]
            if Cause.NO_HEALTHCHECK in causes and ContainerTimes.of(self.scenario, name).may_have_image_check:
                continue
            effect, severe = self._effect(impact), self._is_severe(impact, role.group)
            is_meant = impact.is_permanent and not impact.stuck and exits_as_meant(self.history, name)
            doubt = _MEANT_TO_END if is_meant and not self._is_too_long(impact) else ""
            for cause in filter(None, causes):
                subject = self._subject(cause, name)
                yield ServiceProblem(cause, name, effect, impact.rank, severe, impact.reason, subject, doubt=doubt)

    def _effect(self, impact: Impact) -> str:
        if impact.is_permanent:
            return str(impact)
        if self._is_too_long(impact):
            assert self.within is not None, f"{impact} is too long without a limit"
            if impact.down <= self.within:
                # The time spent degraded exceeds `--within`, but `str(impact)` would show only the time spent down.
                return impact.in_full if impact.down else f"degraded {format_length(impact.degraded)}"
        return "update paused" if impact.paused else str(impact)

    def _is_severe(self, impact: Impact, group: MemberGroup) -> bool:
        if not self.failure:
            return impact.is_permanent or self._is_too_long(impact)
        if impact.stuck or (impact.crashing and impact.recovers):
            return True
        # A service that is left with fewer replicas keeps serving, and so does a cluster that keeps its quorum.
        judged = quorum_impact(self.history, group, self.impacts) if group else impact
        return judged.ends_down or self._is_too_long(judged)

    def _causes(self, facts: ServiceFacts, impact: Impact) -> list[Cause | None]:
        """Return the causes of an impact that is worth reporting. None stands for a cause that no fix can avoid."""
        if impact.is_permanent or impact.paused:
            return [self._permanent_cause(facts, impact)]
        too_long = self._is_too_long(impact)
        matters = too_long
        if self.within is None:
            waits_to_restart = self._waits_for_delay(facts, impact) and not self.is_release
            matters = impact.down > 0 or waits_to_restart
        if not matters:
            return []
        if self._gets_bad_image(facts.name) or not self._unavailable_dependency(facts.name):
            return [self._temporary_cause(facts, impact, too_long)]
        causes: list[Cause | None] = []
        if too_long or not self.kind.is_unavoidable:
            causes.append(Cause.DEPENDENCY)
        if self._lost_its_only_task(facts):
            causes.append(self._temporary_cause(facts, impact, too_long))
        return causes

    def _gets_bad_image(self, name: str) -> bool:
        return self.is_release and self.failure.partition(":")[2] in ("", self.scenario.stack.short_name(name))

    def _is_too_long(self, impact: Impact) -> bool:
        if self.within is None or self.kind.stops_all_nodes:
            return False
        return impact.longest > self.within or not impact.recovers

    def clusters(self) -> Iterator[ServiceProblem]:
        """Yield a problem for each member of a cluster that lost its quorum.

        Releases are skipped. `services` reports them for each member, because each member needs the fix.
        """
        if not self.failure or self.is_release:
            return
        is_avoidable = self.within is None and not self.kind.is_unavoidable
        for group in dict.fromkeys(role.group for role in self.roles.values() if role.group):
            if self.kind.hits_every_service and len(group) > 1:
                continue  # no arrangement of the members helps
            impact = quorum_impact(self.history, group, self.impacts)
            severe = impact.ends_down or self._is_too_long(impact)
            if impact and (severe or is_avoidable):
                yield from self._cluster_problems(group, impact, severe)

    def _cluster_problems(self, group: MemberGroup, impact: Impact, severe: bool) -> Iterator[ServiceProblem]:
        assert impact.down > 0, f"{group} has kept its quorum"
        share, state = "most", "without quorum"
        if isinstance(group, FailoverGroup):
            share, state = "all", "down"
        subject, action = "", "it takes down"
        if self.is_update:
            subject, action = "update", "a deploy stops"
        names = join_and([self.scenario.stack.short_name(name) for name in group])
        detail = f"{action} {share} members of {names} at once"
        time = "forever" if impact.ends_down else f"for {format_length(impact.down)}"
        effect, weight = f"{state} {time}", (impact.ends_down, self.is_update, impact.down)
        for name in group:
            yield ServiceProblem(Cause.CLUSTER_DOWN, name, effect, weight, severe, detail=detail, subject=subject)

    @staticmethod
    def _waits_for_delay(facts: ServiceFacts, impact: Impact) -> bool:
        """Return whether the service has a long restart delay, and its outage lasted at least that long."""
        return LONG_DELAY <= (facts.restart.delay or 0) <= impact.longest

    @cached_property
    def _failure_reasons(self) -> dict[str, list[str]]:
        """The dependencies that made each service's containers fail, with "" for a container that hung."""
        first_action_at = self.history.entries.actions[0].at if self.history.entries.actions else 0
        failing = (r.event for r in self.history.trace.of(ContainerFailing) if r.at >= first_action_at)
        return group_pairs((e.service, e.needs) for e in failing)

    @cached_property
    def _failed_nodes(self) -> set[str]:
        return {node for nodes in self.history.entries.affected_nodes.values() for node in nodes}

    def _unavailable_dependency(self, name: str) -> str:
        """Return a service that this one needs and that was down or out of its reach, or "" if there is none."""
        down = [needed for needed in self._failure_reasons.get(name, ()) if self.impacts.get(needed, Impact()).down]
        if down:
            return max(down, key=lambda needed: self.impacts[needed].is_permanent)
        # The last replica that served lost its route, on a node that had not failed itself.
        starts = {since for since, _ in self.impacts[name].down_periods}
        last = (r.event for r in self.history.trace.of(ContainerFailing) if r.at in starts)
        return next((e.needs for e in last if e.service == name and e.needs and e.node not in self._failed_nodes), "")

    def _lost_its_only_task(self, facts: ServiceFacts) -> bool:
        """Return whether the failure would have taken the service down even if its dependencies had stayed up."""
        tasks = self.history.services.by_name[facts.name].tasks
        nodes = {times[0].node for task, times in self.history.services.served.items() if task in tasks}
        if self.is_update:
            return facts.replicas == 1 and facts.update.order is UpdateOrder.STOP_FIRST
        return facts.replicas == 1 and not self._failed_nodes.isdisjoint(nodes)

    def _permanent_cause(self, facts: ServiceFacts, impact: Impact) -> Cause:
        """Return the reason why the service or its update never returns to normal."""
        reasons = {status.reason for status in final_statuses(self.history, facts.name)}
        if not self.history.nodes.leader.now:
            return Cause.NO_MANAGER
        if Reason.NO_ADDRESS in reasons:
            return Cause.NO_ADDRESS
        if impact.stuck:
            return Cause.UPDATE_STUCK
        if self._gets_bad_image(facts.name):
            return self._release_cause(facts)
        if self.is_release and self.impacts.get(self._unavailable_dependency(facts.name), Impact()).is_permanent:
            return Cause.DEPENDENCY
        return self._missing_replica_cause(facts, impact, reasons)

    def _missing_replica_cause(self, facts: ServiceFacts, impact: Impact, reasons: set[Reason]) -> Cause:
        """Return the reason why replicas stay missing, although the swarm works and no update is to blame."""
        history, service = self.history, self.history.services.by_name[facts.name]
        specs = list(self.scenario.services.values())
        if not self.failure and any(facts.name in peers for peers in deadlocked_services(specs)):
            return Cause.PEERS
        if self.kind.exits_cleanly and facts.restart.condition is RestartCondition.ON_FAILURE:
            return Cause.CLEAN_EXIT
        was_killed_starting = any(task.was_killed_starting for task in history.replicas.of(facts.name).tasks)
        if was_killed_starting and facts.is_unhealthy_at_first:
            return Cause.START_PERIOD
        if not self.failure and rejection_error(history, service):  # more attempts would not help
            return Cause.NO_START
        if Reason.NOT_RESTARTED in reasons:
            return Cause.RESTART_POLICY
        if impact.crashing:
            return Cause.CRASH_LOOP
        has_hung = "" in self._failure_reasons.get(facts.name, ())
        if has_hung and not facts.has_healthcheck:
            return Cause.NO_HEALTHCHECK
        if self.failure and not reasons.isdisjoint((Reason.PENDING, Reason.NO_NODE)):
            return self._confinement(facts) or Cause.NO_ROOM
        if self._unavailable_dependency(facts.name):
            return Cause.DEPENDENCY
        return Cause.NO_RECOVERY if self.failure else Cause.NO_START

    def _release_cause(self, facts: ServiceFacts) -> Cause:
        """Return the reason why Docker does not undo a broken release."""
        update = self.history.services.by_name[facts.name].update.now
        unnoticed = update in (UpdateState.COMPLETED, UpdateState.UPDATING)
        if unnoticed and self.kind.crashes_late and not facts.watches_for(LATE_CRASH_SECONDS * SECOND):
            return Cause.SHORT_MONITOR
        if facts.update.failure_action is not FailureAction.ROLLBACK:
            return Cause.NO_ROLLBACK
        if unnoticed:
            return Cause.NO_ROLLBACK if facts.update.max_failure_ratio else Cause.SHORT_MONITOR
        return Cause.ROLLBACK_FAILS

    def _temporary_cause(self, facts: ServiceFacts, impact: Impact, too_long: bool) -> Cause | None:
        """Return the reason why the service was briefly down, or degraded for too long. Return None if unavoidable."""
        assert not impact.is_permanent, f"{facts.name} does not return to normal: {impact}"
        if self._gets_bad_image(facts.name):
            return Cause.SLOW_ROLLBACK
        if self.kind.removes_storage:
            return Cause.SHARED_STORAGE if remote_mounts(facts.container) else None
        if self.kind.exits_cleanly and not too_long:
            return None  # no different from any other exit
        if self._waits_for_delay(facts, impact):
            return Cause.RESTART_DELAY
        if self.kind.is_unavoidable and not too_long:
            return None
        if not impact.down:
            return Cause.SLOW_RECOVERY
        has_data = self.roles[facts.name].role is WorkloadRole.STATEFUL
        if self.is_update and not has_data:
            starts_first = facts.update.order is UpdateOrder.START_FIRST
            return Cause.NO_HEALTHCHECK if starts_first and not facts.has_healthcheck else Cause.STOP_FIRST
        if not self.is_update and (confined := self._confinement(facts)):
            return confined
        if has_data and (facts.replicas == 1 or self.is_update):
            return Cause.ONE_WRITER
        return Cause.ONE_REPLICA if facts.replicas == 1 else Cause.NOT_SPREAD

    @staticmethod
    def _confinement(facts: ServiceFacts) -> Cause | None:
        """Return the cause that limits the service to one node, if there is one."""
        if facts.is_confined:
            return Cause.PINNED if facts.depends_on_its_node else Cause.ONE_NODE
        return Cause.NO_ROOM if len(facts.eligible) == 1 else None

    def _subject(self, cause: Cause, name: str) -> str:
        """Return the detail that selects among the fixes for this cause (see `ServiceProblem.subject`)."""
        if cause is Cause.DEPENDENCY:
            return self._unavailable_dependency(name)
        if cause is Cause.NO_START:
            service = self.history.services.by_name[name]
            if any(status.reason is Reason.PENDING for status in final_statuses(self.history, name)):
                return "pending"
            return "rejected" if rejection_error(self.history, service) else ""
        if cause in (Cause.ONE_WRITER, Cause.SLOW_RECOVERY) and self.is_update:
            return "update"
        if cause is Cause.ROLLBACK_FAILS and self.impacts[name].paused:
            return "paused"
        if cause is Cause.NOT_SPREAD and self.kind.stops_a_zone:
            return self.zone_label
        if cause is Cause.SLOW_RECOVERY:
            longest = max(self.history.downtime[name].outages, key=lambda outage: outage.length)
            phase = main_phase(self.history, name, longest)
            if phase is None:
                return ""
            return "detection" if phase.reason in _UNNOTICED else phase.name
        return ""

    def zone_risks(self) -> Iterator[ServiceProblem]:
        """Yield the services that survived a zone failure by luck: all their replicas could have been in that zone."""
        if not self.kind.stops_a_zone or self.within is not None:
            return
        for name in self.scenario.services:
            facts = ServiceFacts(self.scenario, name)
            if (facts.replicas or 0) < 2 or self.impacts.get(name, Impact()).down:
                continue
            inside = sum(host.labels.get(self.zone_label) == self.zone for host in facts.eligible)
            if inside >= (facts.replicas or 0) and f"node.labels.{self.zone_label}" not in facts.placement.preferences:
                effect = f"can be placed entirely in {self.zone_label}={self.zone}"
                yield ServiceProblem(Cause.NOT_SPREAD, name, effect, (), subject=self.zone_label)

    def manager_risks(self) -> Iterator[ServiceProblem]:
        """Yield the services that outlived the quorum by luck: their only task could have been on the lost manager.

        Where a task runs depends on the seed and on all other services, unless the swarm was imported.
        """
        if not self.kind.loses_node or self.history.nodes.leader.now or self.scenario.restores_state:
            return
        node = self.failure.partition(":")[2]
        for name, role in self.roles.items():
            facts = ServiceFacts(self.scenario, name)
            is_spared = not self.impacts.get(name, Impact()).is_permanent
            is_alone = facts.replicas == 1 and role.role is not WorkloadRole.JOB and not role.group
            if is_spared and is_alone and any(host.name == node for host in facts.eligible):
                singular, plural = "does not come back if it runs", "do not come back if they run"
                lost = Predicate(singular, plural, f"on {node} and that node is lost")
                effect = f"down forever if it runs on {node}"
                yield ServiceProblem(Cause.NO_MANAGER, name, effect, (), True, predicate=lost)

    def moved_ports(self) -> Iterator[ServiceProblem]:
        """Yield the services whose host port moved to another node, so that clients of the old address lose them."""
        actions = self.history.entries.actions
        if not actions or self.is_release:
            return
        failed_at = actions[0].at
        for name, spec in self.scenario.services.items():
            facts, service = ServiceFacts(self.scenario, name), self.history.services.by_name.get(name)
            if service is None or spec.endpoint is None or not facts.replicas or not facts.has_host_port:
                continue
            served = [period for task in service.tasks for period in self.history.services.served.get(task, ())]
            before = {period.node for period in served if period.since <= failed_at <= (period.until or FOREVER)}
            after = {e.node for e in desired_tasks(self.history, service) if e.now is TaskState.RUNNING}
            if before - after and after - before:
                port = next(p for p in spec.endpoint.ports if p.publish_mode is PublishMode.HOST and p.published_port)
                effect = f"port {port.published_port} moves from {min(before - after)} to {min(after - before)}"
                yield ServiceProblem(Cause.PORT_MOVES, name, effect, (self.is_update,), detail=PORT_REASON)

    def killed(self) -> Iterator[ServiceProblem]:
        """Yield the services whose containers were killed because they stop more slowly than their grace period."""
        exits = (recorded.event for recorded in self.history.trace.of(ContainerExited))
        for name in dict.fromkeys(e.service for e in exits if e.why == "stopped" and e.code == EXIT_KILLED):
            if name in self.scenario.services:
                container = self.scenario.services[name].task.container
                grace, stop_time = container.stop_grace, max(container.behaviour.stop)
                if container.behaviour.stop == NEVER:
                    effect = f"always killed after {format_length(grace)}, which slows every update and drain"
                    yield ServiceProblem(Cause.KILLED, name, effect, (grace,))
                elif stop_time > grace:
                    effect = f"killed after {format_length(grace)} of {format_length(stop_time)}"
                    yield ServiceProblem(Cause.KILLED, name, effect, (stop_time - grace,))

    def rollbacks(self) -> Iterator[ServiceProblem]:
        """Yield the services that Swarm rolled back although their new image works. Only a one-off task is an error."""
        if not self.kind.replaces_containers:
            return
        for name, spec in self.scenario.services.items():
            service = self.history.services.by_name.get(name)
            if service is not None and service.update.now is UpdateState.ROLLBACK_COMPLETED:
                effect = Predicate("is", "are", "rolled back when you deploy a new image that works")
                is_one_off = spec.task.container.behaviour.run is not None
                advice = "set `failure_action: continue`" if is_one_off else "find the task that fails in the run"
                yield ServiceProblem.stating(Cause.ROLLED_BACK, name, effect, severe=is_one_off, advice=advice)

    # -- data --
    def slow_stops(self) -> Iterator[ServiceProblem]:
        """Report an old container that can outlast Swarm's wait. The rules of harm report those that did."""
        if not self.kind.replaces_containers:
            return
        for name, role in self.roles.items():
            facts = ServiceFacts(self.scenario, name)
            if facts.replicas == 0 or facts.update.order is UpdateOrder.START_FIRST:
                continue
            grace = facts.container.stop_grace
            is_measured = ContainerTimes.of(self.scenario, name).stop_source is not TimeSource.ASSUMED
            may_outlast = grace > OLD_TASK_TIMEOUT and not is_measured
            has_outlasted = any(service_of(wait.name) == name for wait in self.history.expired_waits)
            detail = f"its stop_grace_period is {grace // SECOND} s, but {WAITS_A_MINUTE}"
            if role.role is WorkloadRole.SINGLETON and (may_outlast or has_outlasted):
                verbs = ("runs", "run") if has_outlasted else ("can run", "can run")
                twice = Predicate(*verbs, "twice in an update")
                doubt = doubt_about_instances(role) if has_outlasted else ""
                severe = has_outlasted and not doubt
                problem = ServiceProblem(Cause.TWO_INSTANCES, name, twice.form(), (), severe, detail, "slow-stop")
                yield problem._replace(doubt=doubt, predicate=twice)
            elif may_outlast and facts.data_mounts and role.role in (WorkloadRole.STATEFUL, WorkloadRole.MEMBER):
                effect = f"can have two writers for about {(grace - OLD_TASK_TIMEOUT) // SECOND} s"
                yield ServiceProblem(Cause.TWO_WRITERS, name, effect, (), detail=detail, subject="slow-stop")

    def flaws(self) -> Iterator[ServiceProblem]:
        """Yield the problems that the file itself shows. They are reported with the update, as `plan` does."""
        if not self.kind.replaces_containers:
            return
        for name in self.scenario.services:
            facts = ServiceFacts(self.scenario, name)
            if flaw := second_instance(facts):
                severe = not flaw.doubt
                yield ServiceProblem(Cause.TWO_INSTANCES, name, flaw.effect, (), severe, flaw.reason, doubt=flaw.doubt)
            is_restarted = facts.restart.condition is RestartCondition.ANY and (facts.restart.delay or 0) < LONG_DELAY
            if self.roles[name].role is WorkloadRole.JOB and is_restarted and not facts.is_job:
                effect = Predicate("is a job, but is", "are jobs, but are", "restarted forever")
                advice = "set `condition: none` in `restart_policy`, or `on-failure` to retry a run that fails"
                yield ServiceProblem.stating(Cause.JOB_REPEATS, name, effect, advice=advice)

    # -- managers --
    def quorum(self) -> Iterator[ServiceProblem]:
        managers = [host for host in self.scenario.hosts if host.role == "manager"]
        membership = Membership(tuple(host.name for host in managers))
        running = [host.name for host in managers if self.history.nodes.by_name[host.name].on.now]
        if not membership.is_quorum(running):
            detail = f"{len(running)} of {len(managers)} managers remain; running containers keep serving"
            yield ServiceProblem(Cause.QUORUM_LOST, "", "nothing is replaced or deployed any more", (), detail=detail)
        elif self.kind.stops_a_zone and len(managers) > 2:
            outside = [host.name for host in managers if host.labels.get(self.zone_label) != self.zone]
            if not membership.is_quorum(outside):
                inside = len(managers) - len(outside)
                effect = f"{inside} of {len(managers)} managers are in {self.zone_label}={self.zone}"
                yield ServiceProblem(Cause.QUORUM_IN_ZONE, "", effect, (inside,), subject=self.zone_label)
