"""Defines `ServiceFixer`, which has the changes to a service that several causes propose.

A method yields nothing if its change would be useless or unsafe for the service. A fix is *written* to the Compose
override file, unless it is *manual* (tested, but left to the user) or *advice* (not even tested).
"""

import math
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from swarmsim.api.findings import Cause, WorkloadRole
from swarmsim.api.specs import RestartCondition, UpdateOrder
from swarmsim.machine import SECOND
from swarmsim.scenario.compose import origin
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.facts import LONG_DELAY, ServiceFacts
from swarmsim.scenario.workload.proxies import routes_of
from swarmsim.scenario.workload.roles import roles
from swarmsim.text import join_and
from ..experiment import FixExperiment
from ..trial import ServiceProblem
from .fix import Candidate, as_manual
from .managers import more_managers, with_labels_of

#: Causes that can result from stopping the old container first.
STOP_FIRST_CAUSES = (Cause.STOP_FIRST, Cause.ONE_WRITER, Cause.PINNED, Cause.SLOW_ROLLBACK, Cause.SLOW_RECOVERY)


class ServiceFixer:
    """The building blocks of the fixes for one service. `current` is the `original` plus the fixes applied so far."""

    def __init__(self, problem: ServiceProblem, original: Scenario, current: Scenario) -> None:
        self.problem = problem
        self.name = problem.service
        self.stack = original.stack.part_defining(self.name)
        self.path = ("services", self.stack.short_name(self.name))
        self.original, self.current = ServiceFacts(original, self.name), ServiceFacts(current, self.name)
        self.behaviour = self.current.container.behaviour
        self.role = roles(original)[self.name]

    def locate(self, key: str) -> origin.Location:
        return origin.locate(self.stack, (*self.path, *key.split(".")))

    def set_key(self, key: str, value: Any, trade_off: str = "", introduces: tuple[Cause, ...] = ()) -> Candidate:
        """Return a fix that sets a dotted key of the service, such as `deploy.replicas`."""
        *_, parent, leaf = ("", *key.split("."))
        is_ambiguous = leaf in ("order", "delay", "interval") or parent == "rollback_config"
        change = f"{parent}.{leaf}: {value}" if is_ambiguous else f"{leaf}: {value}"
        return Candidate(
            change, self.locate(key), (((*self.path, *key.split(".")), value),), None, trade_off, introduces
        )

    def advice(self, text: str, key: str = "image") -> Candidate:
        """Return advice that points to the line of `key` in the stack file."""
        return Candidate(text, self.locate(key))

    @property
    def may_be_one_off(self) -> bool:
        """True if the task may run only once: it exits on its own or is rarely restarted. It must not run twice."""
        never_restarted = self.original.restart.condition is RestartCondition.NONE
        rarely_restarted = never_restarted or (self.current.restart.delay or 0) >= LONG_DELAY
        ends = self.behaviour.run is not None or self.role.seems_to_end
        return rarely_restarted or ends or self.role.role is WorkloadRole.JOB

    @property
    def keeps_running(self) -> bool:
        """True if the service is known to be a server. Otherwise, a fix that would harm a one-off task is manual."""
        return self.role.keeps_running or (any(routes_of(self.original.spec)) and self.original.port_is_proof)

    def if_it_keeps_running(self, fix: Candidate) -> Candidate:
        conditions = filter(None, ("it is not a one-off task", fix.confirm))
        return fix if self.keeps_running else as_manual(fix, ", and that ".join(conditions))

    def _second_container(self, fix: Candidate) -> Iterator[Candidate]:
        """Yield a fix that adds a container. It is written if that is known to be safe, and manual if it may be."""
        role = self.role
        if self.may_be_one_off:
            return
        if role.may_run_twice:
            # The second container goes to another node, which rejects it if a path is missing.
            paths = self.current.assumed_host_paths if self.original.replicas == 1 else []
            yield self.if_it_keeps_running(as_manual(fix, f"every node has {join_and(paths, 2)}") if paths else fix)
        elif role.role in (WorkloadRole.STATELESS, WorkloadRole.UNKNOWN):
            yield as_manual(replace(fix, trade_off=""), "two can run at once. If so, write x-sim: {role: stateless}")
        elif role.role is WorkloadRole.SINGLETON and not role.declared:
            yield as_manual(replace(fix, trade_off=""), "two instances would not do its work twice")

    def add_replicas(self, count: int) -> Iterator[Candidate]:
        current = self.current
        fits = len(current.eligible) > 1 and (current.capacity is None or current.capacity >= count)
        if current.replicas is None or current.replicas >= count or not fits or current.depends_on_its_node:
            return
        trade_off = "the application must work with several instances"
        introduces: tuple[Cause, ...] = (Cause.NOT_SPREAD, Cause.SLOW_RECOVERY)
        if current.capacity is not None and len(current.eligible) <= count:
            trade_off, introduces = f"{trade_off}; no node is spare", (*introduces, Cause.NO_ROOM)
        for fix in self._second_container(self.set_key("deploy.replicas", count, trade_off, introduces)):
            if self.role.only_overlaps:
                confirm = "two can run all the time, not only in an update. If so, write x-sim: {role: stateless}"
                fix = as_manual(replace(fix, trade_off=""), "; ".join(filter(None, (fix.confirm, confirm))))
            yield fix

    def use_start_first(self) -> Iterator[Candidate]:
        current = self.current
        # Do not undo an earlier fix that chose stop-first.
        always_stopped_first = current.update.order is self.original.update.order is UpdateOrder.STOP_FIRST
        # With a port in host mode, the update hangs on one node, and moves the port on several.
        if always_stopped_first and current.has_spare_room and not (current.uses_host_network or current.has_host_port):
            trade_off = "the old and the new version run side by side"
            introduces = () if current.has_healthcheck else (Cause.NO_HEALTHCHECK,)
            fix = self.set_key("deploy.update_config.order", "start-first", trade_off, introduces)
            yield from self._second_container(fix)

    def use_stop_first(self) -> Iterator[Candidate]:
        trade_off = "a replica is missing during updates"
        for key, config in (("update_config", self.current.update), ("rollback_config", self.current.rollback)):
            if config.order is UpdateOrder.START_FIRST:
                yield self.set_key(f"deploy.{key}.order", "stop-first", trade_off, STOP_FIRST_CAUSES)

    def update_one_at_a_time(self) -> Iterator[Candidate]:
        count = self.current.replicas or len(self.current.eligible)
        is_staggered = 0 < self.current.update.parallelism < count  # 0 means all tasks together
        if count > 1 and not is_staggered:
            yield self.set_key("deploy.update_config.parallelism", 1, "updates take longer")

    def one_per_node(self, spare: int) -> Iterator[Candidate]:
        """Propose one replica per node, if that leaves at least `spare` nodes free."""
        replicas = self.current.replicas
        if replicas and self.current.placement.max_replicas != 1 and len(self.current.eligible) >= replicas + spare:
            trade_off = "a replica stays pending when no node is free"
            introduces = () if spare else (Cause.NO_ROOM,)
            yield self.set_key("deploy.placement.max_replicas_per_node", 1, trade_off, introduces)

    def fewer_per_node(self) -> Iterator[Candidate]:
        """Propose the lowest limit that keeps the replicas apart and leaves room for one more, if that is not 1."""
        replicas, nodes = self.current.replicas or 0, len(self.current.eligible)
        limit = math.ceil((replicas + 1) / max(nodes, 1))
        if 1 < limit < (self.current.placement.max_replicas or math.inf) and limit < replicas:
            trade_off = "a replica stays pending when the other nodes are full"
            introduces = (Cause.NO_ROOM,) if limit * (nodes - 1) < replicas else ()
            yield self.set_key("deploy.placement.max_replicas_per_node", limit, trade_off, introduces)

    def probe_sooner(self) -> Iterator[Candidate]:
        """Propose a `start_period`, during which probes run every 5 s instead of once per `interval`."""
        check = self.current.container.healthcheck
        if check is not None and self.current.has_healthcheck and not check.start_period:
            if (check.interval or 30 * SECOND) >= 10 * SECOND:
                period = f"{max(30, self.safe_start_period)}s"
                yield self.set_key("healthcheck.start_period", period, "this needs Docker Engine 25 or later")

    def restart_sooner(self) -> Iterator[Candidate]:
        """Propose a shorter restart delay, unless that would use up `max_attempts` sooner."""
        policy = self.current.restart
        delay = 5 * SECOND if policy.delay is None else policy.delay
        if delay > SECOND and not policy.max_attempts and not self.may_be_one_off:
            fix = self.set_restart_policy("delay", "1s", "a crashing container is restarted more often")
            yield self.if_it_keeps_running(fix)

    @property
    def safe_start_period(self) -> int:
        """The startup time multiplied by 1.5, in seconds, rounded up to a multiple of ten."""
        return math.ceil(1.5 * self.current.startup / (10 * SECOND)) * 10

    def add_healthcheck(self) -> Iterator[Candidate]:
        configured = self.current.container.healthcheck
        if configured is not None and configured.test[:1] == ("NONE",):  # an override file cannot undo this
            yield self.advice("enable the healthcheck", "healthcheck")
        elif not self.current.has_healthcheck:
            start_period = f"{max(self.behaviour.listen) // SECOND + 10}s"
            check = {"test": ["CMD", "probe"], "interval": "5s", "timeout": "5s", "start_period": start_period}
            experiment = FixExperiment(settings=(((*self.path, "healthcheck"), check),))
            confirm = "start_period covers the program's start, or no replica ever becomes healthy"
            yield Candidate("add a healthcheck", self.locate("healthcheck"), (), experiment, confirm=confirm)

    def set_restart_policy(self, key: str, value: Any, trade_off: str, introduces: tuple[Cause, ...] = ()) -> Candidate:
        """Set a key of `restart_policy`. This replaces the service's `restart:`, so keep the condition as well."""
        fix = self.set_key(f"deploy.restart_policy.{key}", value, trade_off, introduces)
        if key == "condition" or self.current.restart.condition is RestartCondition.ANY:
            return fix
        condition = "none" if self.current.restart.condition is RestartCondition.NONE else "on-failure"
        kept = self.set_key("deploy.restart_policy.condition", condition)
        return replace(fix, settings=kept.settings + fix.settings)

    def add_node(self) -> Iterator[Candidate]:
        """Propose another node like one that the service may run on, preferably a worker."""
        current = self.current
        template = min(current.eligible, key=lambda host: host.role == "manager", default=None)
        if template is None:
            return
        where = self.locate("deploy.placement")
        if template.role == "manager" and current.placement.constraints:
            yield replace(more_managers(current.scenario, template.name), where=where)
        else:
            experiment = FixExperiment(more_nodes=((template.name, "worker"),))
            yield Candidate(f"add a worker like {template.name}{with_labels_of(template)}", where, (), experiment)

    def provide_paths(self) -> Iterator[Candidate]:
        for path in self.current.custom_host_paths:
            if hosts := [host.name for host in self.current.eligible if self.behaviour.lacks_path(host.name, path)]:
                text = f"copy {path} to {join_and(hosts, 3)}, move it to configs, or keep the service off those nodes"
                yield self.advice(text, "volumes")

    def own_advice(self) -> Iterator[Candidate]:
        yield self.advice(self.problem.advice, "deploy")

    def undo_change(self) -> Iterator[Candidate]:
        key = self.problem.keys.partition(" ")[0] or "image"
        yield self.advice("undo the change, or accept it with --update-baseline", key)

    def fallback_advice(self) -> Iterator[Candidate]:
        yield from self.provide_paths()
        yield self.advice("no change of the stack file is known to help; look at the run")
