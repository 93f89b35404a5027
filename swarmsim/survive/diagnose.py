"""From what a run did to each service to the cause: decided from the spec, the kind of failure and the trace."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cached_property

from ..api.specs import FailureAction, UpdateOrder
from ..api.states import TaskState, UpdateState
from ..api.values import Micros
from ..checks.verdict import seconds
from ..compose.findings import Cause
from ..compose.origin import accepted
from ..history.traffic import service_of
from ..history.writers import two_writers
from ..report.outages import killed_while_starting, lacks_address, main_part
from ..report.phrases import both
from ..report.summary import writers_said
from ..runner.run import Result
from ..scenario.failure_cases import LATE_CRASH, Group, kind_of
from ..sim.engine import KILLED, STOP_GRACE
from ..trace.events import ContainerExited, ContainerFailing, RestartRefused
from .facts import Facts
from .impact import LONG_DELAY, Impact, rejection, wanted_tasks
from .trial import ServiceProblem

#: Failures of several nodes that have nothing in common. Replicas cannot be expected to avoid all of them.
_UNAVOIDABLE = ("majority", "power")


def diagnose(
    result: Result, failure: str, impacts: Mapping[str, Impact], within: Micros | None
) -> list[ServiceProblem]:
    """All problems of a run with the failure of this name; "" is the deployment by itself."""
    doctor = _Diagnosis(result, failure, impacts, within)
    found = [*doctor.services(), *doctor.zone_risks(), *doctor.data(), *doctor.killed(), *doctor.quorum()]
    stack = result.scenario.stack
    return [
        one._replace(
            accepted=not {one.cause, one.cause.category}.isdisjoint(accepted(stack.of(one.service), one.service))
        )
        for one in found
    ]


class _Diagnosis:
    def __init__(self, result: Result, failure: str, impacts: Mapping[str, Impact], within: Micros | None) -> None:
        self.scenario = result.scenario
        self.history = result.history
        self.failure = failure
        self.kind = kind_of(failure)
        self.impacts = {name: impact for name, impact in impacts.items() if name in self.scenario.services}
        self.within = within
        self.zone_label, _, self.zone = failure.removeprefix("zone:").partition("=")

    # -- outages and releases --
    def services(self) -> Iterator[ServiceProblem]:
        for name, impact in self.impacts.items():
            facts = Facts(self.scenario, name)
            too_long = self.within is not None and impact.longest > self.within and self.kind.word != "power"
            lasting = not impact.recovered or impact.crashing or bool(impact.stuck)
            is_late = self._waits_for_delay(facts, impact) and self.kind.group is not Group.RELEASE
            matters = too_long or (self.within is None and (impact.down > 0 or is_late))
            causes: list[Cause | None] = []
            if lasting or impact.paused:
                causes = [self._lasting(facts, impact)]
            elif matters and self._missed_service(name) and self.kind.group is not Group.RELEASE:
                causes = [Cause.DEPENDENCY] * (too_long or self.kind.word not in _UNAVOIDABLE)
                causes += [self._temporary(facts, impact, too_long)] * self._lost_its_only_task(facts)
            elif matters:
                causes = [self._temporary(facts, impact, too_long)]
            effect = "update paused" if impact.paused and not lasting else str(impact)
            if too_long and not lasting and self.within is not None and impact.down <= self.within:
                effect = impact.in_full if impact.down else f"degraded {seconds(impact.degraded)}"
            for cause in filter(None, causes):
                subject = self._subject(cause, name)
                yield ServiceProblem(cause, name, effect, impact.rank, lasting or too_long, impact.reason, subject)

    @staticmethod
    def _waits_for_delay(facts: Facts, impact: Impact) -> bool:
        return LONG_DELAY <= (facts.restart.delay or 0) <= impact.longest

    @cached_property
    def _failing(self) -> dict[str, list[str]]:
        """For each service, what its containers were failing for: another service, or "" if they hung."""
        found: dict[str, list[str]] = {}
        began = self.history.entries.acts[0].at if self.history.entries.acts else 0
        for recorded in self.history.trace.of(ContainerFailing):
            if recorded.at >= began:
                found.setdefault(recorded.event.service, []).append(recorded.event.needs)
        return found

    def _missed_service(self, name: str) -> str:
        """The service that this one needs and that was down; "" if there is none."""
        missed = (needed for needed in self._failing.get(name, ()) if self.impacts.get(needed, Impact()).down)
        return next(missed, "")

    def _lost_its_only_task(self, facts: Facts) -> bool:
        """Would the failure have taken the service down even if all that it needs had kept serving?"""
        hit = {node for nodes in self.history.entries.hit.values() for node in nodes}
        tasks = self.history.services.by_name[facts.name].tasks
        nodes = {times[0].node for task, times in self.history.services.served.items() if task in tasks}
        if self.kind.group is Group.UPDATE:
            return facts.replicas == 1 and facts.update.order is UpdateOrder.STOP_FIRST
        return facts.replicas == 1 and not hit.isdisjoint(nodes)

    def _lasting(self, facts: Facts, impact: Impact) -> Cause:
        """Why the service, or its update, does not get back to normal by itself."""
        history, service = self.history, self.history.services.by_name[facts.name]
        tasks = wanted_tasks(history, service)
        if not history.nodes.leader.now:
            return Cause.NO_MANAGER
        if lacks_address(history, tasks) or any(
            e.now is TaskState.NEW and e.task in history.tasks.unallocated for e in tasks
        ):
            return Cause.NO_ADDRESS
        if impact.stuck:
            return Cause.UPDATE_STUCK
        if self.kind.group is Group.RELEASE:
            unnoticed = service.update.now in (UpdateState.COMPLETED, UpdateState.UPDATING)
            if unnoticed and self.kind.word == "late-crash" and not facts.watches_for(LATE_CRASH * 1_000_000):
                return Cause.SHORT_MONITOR
            if facts.update.failure_action is not FailureAction.ROLLBACK:
                return Cause.NO_ROLLBACK
            if unnoticed:
                return Cause.SHORT_MONITOR if not facts.update.max_failure_ratio else Cause.NO_ROLLBACK
            return Cause.ROLLBACK_FAILS
        if killed_while_starting(history, facts.name) and facts.is_unhealthy_at_first:
            return Cause.START_PERIOD
        if not self.failure and rejection(history, service):  # more attempts would not help
            return Cause.NO_START
        refused = any(service_of(r.event.name) == facts.name for r in history.trace.of(RestartRefused))
        if len(tasks) < service.wanted.now and (refused or facts.replicas is not None):
            return Cause.RESTART_POLICY
        if impact.crashing:
            return Cause.CRASH_LOOP
        if "" in self._failing.get(facts.name, ()) and not facts.has_healthcheck:
            return Cause.NO_HEALTHCHECK
        if self.failure and (not tasks or any(e.now is TaskState.PENDING for e in tasks)):
            return self._confinement(facts) or Cause.NO_ROOM
        if self._missed_service(facts.name):
            return Cause.DEPENDENCY
        return Cause.NO_RECOVERY if self.failure else Cause.NO_START

    def _temporary(self, facts: Facts, impact: Impact, too_long: bool) -> Cause | None:
        """Why the service was down for a while, or degraded for too long; None if nothing could have avoided it."""
        if self.kind.group is Group.RELEASE:
            return Cause.SLOW_ROLLBACK
        if self._waits_for_delay(facts, impact):
            return Cause.RESTART_DELAY
        if self.kind.word in _UNAVOIDABLE and not too_long:
            return None
        if not impact.down:
            return Cause.SLOW_RECOVERY
        if self.kind.group is Group.UPDATE and not facts.is_single_writer:
            starts_first = facts.update.order is UpdateOrder.START_FIRST
            return Cause.NO_HEALTHCHECK if starts_first and not facts.has_healthcheck else Cause.STOP_FIRST
        if self.kind.group is not Group.UPDATE and (confined := self._confinement(facts)):
            return confined
        if facts.is_single_writer and (facts.replicas == 1 or self.kind.group is Group.UPDATE):
            return Cause.ONE_WRITER
        return Cause.ONE_REPLICA if facts.replicas == 1 else Cause.NOT_SPREAD

    @staticmethod
    def _confinement(facts: Facts) -> Cause | None:
        if facts.is_confined:
            return Cause.PINNED if facts.depends_on_its_node else Cause.ONE_NODE
        return Cause.NO_ROOM if len(facts.eligible) == 1 else None

    def _subject(self, cause: Cause, name: str) -> str:
        if cause is Cause.DEPENDENCY:
            return self._missed_service(name)
        if cause is Cause.NO_START:
            service = self.history.services.by_name[name]
            is_pending = any(e.now is TaskState.PENDING for e in wanted_tasks(self.history, service))
            return "pending" if is_pending else "rejected" if rejection(self.history, service) else ""
        if cause is Cause.ONE_WRITER:
            return "update" if self.kind.group is Group.UPDATE else ""
        if cause is Cause.ROLLBACK_FAILS:
            return "paused" if self.impacts[name].paused else ""
        if cause is Cause.NOT_SPREAD:
            return self.zone_label if self.kind.word == "zone" else ""
        if cause is Cause.SLOW_RECOVERY:
            longest = max(self.history.downtime[name].outages, key=lambda outage: outage.length)
            return "update" if self.kind.group is Group.UPDATE else main_part(self.history, longest)
        return ""

    def zone_risks(self) -> Iterator[ServiceProblem]:
        """Services that were not all in the failed zone in this run, although nothing keeps them from it."""
        for name in self.scenario.services if self.kind.word == "zone" and self.within is None else ():
            facts = Facts(self.scenario, name)
            if (facts.replicas or 0) < 2 or self.impacts.get(name, Impact()).down:
                continue
            inside = sum(host.labels.get(self.zone_label) == self.zone for host in facts.eligible)
            if inside >= (facts.replicas or 0) and f"node.labels.{self.zone_label}" not in facts.placement.preferences:
                effect = f"can be placed entirely in {self.zone_label}={self.zone}"
                yield ServiceProblem(Cause.NOT_SPREAD, name, effect, (), subject=self.zone_label)

    def killed(self) -> Iterator[ServiceProblem]:
        """Containers that need longer to stop than their grace period allows."""
        exits = (recorded.event for recorded in self.history.trace.of(ContainerExited))
        for name in dict.fromkeys(e.service for e in exits if e.why == "stopped" and e.code == KILLED):
            container = self.scenario.services[name].task.container if name in self.scenario.services else None
            grace = (
                STOP_GRACE if container is None or container.stop_grace_period is None else container.stop_grace_period
            )
            if container is not None and container.behaviour.stop[1] > grace:
                effect = f"killed after {seconds(grace)} of {seconds(container.behaviour.stop[1])}"
                yield ServiceProblem(Cause.KILLED, name, effect, (container.behaviour.stop[1] - grace,))

    # -- data --
    def data(self) -> Iterator[ServiceProblem]:
        for left in self.history.data.left:
            if service_of(left.name) in self.scenario.services:
                effect = "leaves its data behind"
                detail = f"{left.name} moves from {left.old} to {left.node}, without {both(left.sources)}"
                by_update = self.kind.group is Group.UPDATE  # the worst case, because it needs no failure at all
                yield ServiceProblem(Cause.EMPTY_VOLUME, service_of(left.name), effect, (by_update,), detail=detail)
        for name in self.scenario.services:
            facts = Facts(self.scenario, name)
            yield from self._anonymous_volumes(facts)
            yield from self._apart_from_its_data(facts)
        for overlap in two_writers(self.history, self.scenario.services):
            if overlap.service not in self.scenario.services:
                continue
            by_update = self.kind.group in (Group.UPDATE, Group.RELEASE)
            starts_first = by_update and Facts(self.scenario, overlap.service).starts_first
            replicas = len(set(overlap.names)) > 1
            cause = Cause.TWO_WRITERS if replicas or starts_first else Cause.STALE_WRITER
            effect = f"has two writers for {seconds(overlap.length)}"
            weight = self.kind.group is Group.UPDATE, overlap.length
            subject = "replicas" if replicas else "nodes" if len(set(overlap.nodes)) > 1 else ""
            yield ServiceProblem(cause, overlap.service, effect, weight, False, writers_said(overlap), subject)

    def _anonymous_volumes(self, facts: Facts) -> Iterator[ServiceProblem]:
        service, acts = self.history.services.by_name.get(facts.name), self.history.entries.acts
        if facts.anonymous_volumes and service and acts and any(at > acts[0].at for at in service.started):
            detail = f"every new task gets a new anonymous volume at {both(facts.anonymous_volumes)}"
            yield ServiceProblem(
                Cause.EMPTY_VOLUME, facts.name, "loses its data", (), detail=detail, subject="anonymous"
            )

    def _apart_from_its_data(self, facts: Facts) -> Iterator[ServiceProblem]:
        """At the end, a task is on another node than the local data that another service writes for it."""
        service = self.history.services.by_name.get(facts.name)
        if service is None or not facts.neighbours or facts.is_confined:
            return
        own = {e.node for e in wanted_tasks(self.history, service) if e.node}
        places = self.history.data.places.items()
        for other in facts.neighbours:
            for source in (source for source in other.local_data if source in facts.local_storage):
                has = {node for (task, what), node in places if what == source and service_of(task) == other.name}
                if has and own - has:
                    effect = f"does not see the data of {self.scenario.stack.short(other.name)}"
                    detail = f"it runs on {min(own - has)}, and {source} is on {both(sorted(has))}"
                    yield ServiceProblem(Cause.EMPTY_VOLUME, facts.name, effect, (), detail=detail)

    # -- managers --
    def quorum(self) -> Iterator[ServiceProblem]:
        managers = [host for host in self.scenario.hosts if host.role == "manager"]
        needed = len(managers) // 2 + 1
        on = sum(self.history.nodes.by_name[host.name].on.now for host in managers)
        if on < needed:
            detail = f"{on} of {len(managers)} managers remain; running containers keep serving"
            yield ServiceProblem(Cause.QUORUM_LOST, "", "nothing is replaced or deployed any more", (), detail=detail)
        elif self.kind.word == "zone" and len(managers) > 2:
            inside = sum(host.labels.get(self.zone_label) == self.zone for host in managers)
            if len(managers) - inside < needed:
                effect = f"{inside} of {len(managers)} managers are in {self.zone_label}={self.zone}"
                yield ServiceProblem(Cause.QUORUM_IN_ZONE, "", effect, (inside,), subject=self.zone_label)
