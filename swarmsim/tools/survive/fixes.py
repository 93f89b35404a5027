"""Proposes fixes for each cause of an outage, in the order in which they should be tried.

There are three kinds of fix. A *written* fix goes into the Compose override file, because it can be expressed there and
is safe for the service's role. A *manual* fix is tested with a `FixExperiment`, but left to the user. *Advice* is
neither written nor tested.
"""

from __future__ import annotations

import ipaddress
import math
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import Any

from swarmsim.api.specs import FailureAction, NetworkSpec, RestartCondition, UpdateOrder
from swarmsim.api.values import Micros
from swarmsim.scenario.compose import origin
from swarmsim.scenario.compose.findings import Category, Cause, WorkloadRole
from swarmsim.scenario.compose.reader import KeyPath
from swarmsim.scenario.failure_cases import LATE_CRASH_SECONDS
from swarmsim.scenario.loader import Scenario
from swarmsim.text import join_and
from .assumptions import assumed_host_paths, custom_host_paths
from .experiment import FixExperiment
from .facts import ServiceFacts
from .impact import LONG_DELAY
from .override import Setting, as_mapping
from .roles import roles
from .trial import ServiceProblem

SECOND: Micros = 1_000_000
#: Causes that can appear once a service no longer stays down for another reason.
_HIDDEN_CAUSES = (
    Cause.ONE_REPLICA, Cause.ONE_WRITER, Cause.NOT_SPREAD, Cause.PINNED, Cause.ONE_NODE, Cause.NO_ROOM,
    Cause.EMPTY_VOLUME, Cause.STALE_WRITER, Cause.SLOW_RECOVERY, Cause.SLOW_ROLLBACK, Cause.DEPENDENCY,
)  # fmt: skip
#: Causes that can result from stopping the old container first.
_STOP_FIRST_CAUSES = (Cause.STOP_FIRST, Cause.ONE_WRITER, Cause.PINNED, Cause.SLOW_ROLLBACK, Cause.SLOW_RECOVERY)
_REPLICA_NAME_PARTS = re.compile(r"master|primary|leader|slave|replica|standby|secondary|follower|[-_.\d]")
ROLLBACK_DATA_WARNING = "a rollback does not undo changes to the data, and the old version may not start on them"


@dataclass(frozen=True)
class Fix:
    """One proposed change."""

    change: str
    where: origin.Location | None = None
    settings: tuple[Setting, ...] = ()
    experiment: FixExperiment | None = None
    #: Explains `introduces` to the user.
    trade_off: str = ""
    #: The findings that the service may have afterwards.
    introduces: tuple[Cause, ...] = ()
    label: tuple[str, str] | None = None  # a node and the label that it needs, if the user supplied the cluster
    owner: str = ""  # the services whose node must get that label
    confirm: str = ""  # what the user must check before applying a manual fix
    cause: Cause = Cause.NO_RECOVERY
    service: str = ""

    def together_with(self, other: Fix) -> Fix:
        return replace(self, change=f"{self.change}, {other.change}", settings=self.settings + other.settings)

    @property
    def is_written(self) -> bool:
        return bool(self.settings) and self.experiment is None

    @property
    def pins(self) -> bool:
        return any(path[-1] == "constraints" for path, _ in self.settings)


def proposals(problem: ServiceProblem, original: Scenario, current: Scenario) -> Iterator[Fix]:
    """Yield the fixes for a problem of `current`, which is the `original` stack plus the fixes applied so far."""
    if problem.cause in _CLUSTER_FIXES:
        fixes = _CLUSTER_FIXES[problem.cause](problem, current)
    else:
        fixes = _SERVICE_FIXES[problem.cause](_ServiceFixer(problem, original, current))
    for fix in fixes:
        stack = original.stack.part_defining(problem.service)
        min_version = origin.required_version(stack, as_mapping(fix.settings)) if fix.is_written or fix.confirm else ""
        if min_version:
            fix = _manual(replace(fix, change=f'{fix.change}, which needs version: "{min_version}"'))
        if stack.name != original.stack.name:
            fix = _in_another_stack(fix, stack.name)
        yield replace(fix, cause=problem.cause, service=problem.service)


def _manual(fix: Fix, confirm: str = "") -> Fix:
    """Turn a fix into a manual one, which is tested but not written to the override."""
    labels = () if fix.label is None else ((*fix.label, "true"),)
    return replace(fix, experiment=FixExperiment(settings=fix.settings, labels=labels), confirm=confirm or fix.confirm)


def _in_another_stack(fix: Fix, stack: str) -> Fix:
    """Adapt a fix for a secondary stack. The override covers only the first, and only service keys can be tested."""
    experiment = _manual(fix).experiment if fix.is_written else fix.experiment
    if experiment is None or any(path[0] != "services" for path, _ in experiment.settings):
        return replace(fix, settings=(), experiment=None)
    other_settings = tuple((stack, setting) for setting in experiment.settings)
    return replace(fix, experiment=replace(experiment, settings=(), other_settings=other_settings))


class _ServiceFixer:
    """Proposes fixes for one service. Each public method yields the applicable fixes for one `Cause`."""

    def __init__(self, problem: ServiceProblem, original: Scenario, current: Scenario) -> None:
        self.problem = problem
        self.name = problem.service
        self.stack = original.stack.part_defining(self.name)
        self.path = ("services", self.stack.short_name(self.name))
        self.original, self.current = ServiceFacts(original, self.name), ServiceFacts(current, self.name)
        self.behaviour = self.current.container.behaviour
        self.role = roles(original)[self.name]

    def _locate(self, key: str) -> origin.Location:
        return origin.locate(self.stack, (*self.path, *key.split(".")))

    def _set(self, key: str, value: Any, trade_off: str = "", introduces: tuple[Cause, ...] = ()) -> Fix:
        *_, parent, leaf = ("", *key.split("."))
        is_ambiguous = leaf in ("order", "delay", "interval") or parent == "rollback_config"
        change = f"{parent}.{leaf}: {value}" if is_ambiguous else f"{leaf}: {value}"
        return Fix(change, self._locate(key), (((*self.path, *key.split(".")), value),), None, trade_off, introduces)

    def _advice(self, text: str, key: str = "image") -> Fix:
        return Fix(text, self._locate(key))

    @property
    def _may_be_one_off(self) -> bool:
        """True if the task may run only once: it exits on its own or is rarely restarted. It must not run twice."""
        rarely_restarted = (
            self.original.restart.condition is RestartCondition.NONE or (self.current.restart.delay or 0) >= LONG_DELAY
        )
        return rarely_restarted or self.behaviour.run is not None or self.role.role is WorkloadRole.JOB

    @property
    def _is_server(self) -> bool:
        return self.role.may_run_twice or bool(self.role.store or self.role.group or self.current.has_ports)

    @property
    def _use_configs(self) -> str:
        return f"move {join_and(self.current.local_data, 2)} to configs (or add :ro if every node has a copy)"

    # -- steps that several causes share --
    def _second_container(self, fix: Fix) -> Iterator[Fix]:
        """Yield a fix that adds a container: written if the service is stateless, manual if unsure, otherwise not."""
        role = self.role
        if self._may_be_one_off:
            return
        if role.may_run_twice:
            # The second container goes to another node, which rejects it if a path is missing.
            paths = assumed_host_paths(self.current) if self.original.replicas == 1 else []
            yield _manual(fix, f"every node has {join_and(paths, 2)}") if paths else fix
        elif role.role in (WorkloadRole.STATELESS, WorkloadRole.UNKNOWN):
            yield _manual(replace(fix, trade_off=""), "two can run at once; x-sim: {role: stateless} says so")
        elif role.role is WorkloadRole.SINGLETON and not role.declared:
            yield _manual(replace(fix, trade_off=""), "it takes a lock, or two instances do all its work twice")

    def _replicas(self, count: int) -> Iterator[Fix]:
        current = self.current
        fits = len(current.eligible) > 1 and (current.capacity is None or current.capacity >= count)
        if current.replicas is None or current.replicas >= count or not fits or current.depends_on_its_node:
            return
        trade_off = "the application must work with several instances"
        introduces: tuple[Cause, ...] = (Cause.NOT_SPREAD, Cause.SLOW_RECOVERY)
        if current.capacity is not None and len(current.eligible) <= count:
            trade_off, introduces = f"{trade_off}; no node is spare", (*introduces, Cause.NO_ROOM)
        yield from self._second_container(self._set("deploy.replicas", count, trade_off, introduces))

    def _start_first(self) -> Iterator[Fix]:
        current = self.current
        has_room = current.capacity is None or (current.replicas is not None and current.capacity > current.replicas)
        unchanged = current.update.order is self.original.update.order is UpdateOrder.STOP_FIRST
        if unchanged and has_room and not current.uses_host_network:
            trade_off = "the old and the new version run side by side"
            introduces = () if current.has_healthcheck else (Cause.NO_HEALTHCHECK,)
            fix = self._set("deploy.update_config.order", "start-first", trade_off, introduces)
            yield from self._second_container(fix)

    def _stop_first(self) -> Iterator[Fix]:
        for key, config in (("update_config", self.current.update), ("rollback_config", self.current.rollback)):
            if config.order is UpdateOrder.START_FIRST:
                yield self._set(
                    f"deploy.{key}.order", "stop-first", "a replica is missing during updates", _STOP_FIRST_CAUSES
                )

    def _one_at_a_time(self) -> Iterator[Fix]:
        count = self.current.replicas or len(self.current.eligible)
        if count > 1 and not 0 < self.current.update.parallelism < count:
            yield self._set("deploy.update_config.parallelism", 1, "updates take longer")

    def _one_per_node(self, spare: int) -> Iterator[Fix]:
        current = self.current
        if (
            current.replicas
            and current.placement.max_replicas != 1
            and len(current.eligible) >= current.replicas + spare
        ):
            trade_off = "a replica stays pending when no node is free"
            yield self._set("deploy.placement.max_replicas_per_node", 1, trade_off, () if spare else (Cause.NO_ROOM,))

    def _probe_sooner(self) -> Iterator[Fix]:
        """Propose a `start_period`, during which probes run every 5 s instead of once per `interval`."""
        check = self.current.container.healthcheck
        if check is not None and self.current.has_healthcheck and not check.start_period:
            if (check.interval or 30 * SECOND) >= 10 * SECOND:
                period = f"{max(30, self._start_period)}s"
                yield self._set("healthcheck.start_period", period, "this needs Docker Engine 25 or later")

    def _restart_sooner(self) -> Iterator[Fix]:
        """Propose a shorter restart delay, unless that would use up `max_attempts` sooner."""
        policy = self.current.restart
        if (
            (5 * SECOND if policy.delay is None else policy.delay) > SECOND
            and not policy.max_attempts
            and not self._may_be_one_off
        ):
            yield self._restart_policy("delay", "1s", "a crashing container is restarted more often")

    @property
    def _start_period(self) -> int:
        """The startup time multiplied by 1.5, in seconds, rounded up to a multiple of ten."""
        return math.ceil(1.5 * self.current.startup / (10 * SECOND)) * 10

    def _pin(self, trade_off: str, introduces: tuple[Cause, ...] = ()) -> Iterator[Fix]:
        """Pin the service to one node, together with the services that use the same local data."""
        group = self.current.data_group
        nodes = [host for host in self.current.eligible if all(host in member.eligible for member in group)]
        if self.current.is_confined or not nodes or any(member.replicas != 1 for member in group):
            return
        label, confirm = None, ""
        volumes = [source for member in group for source in member.data_sources if source in member.local_volumes]
        sources = self.current.data_sources or self.current.local_data or sorted(self.current.local_storage)
        if sources and not set(self.current.local_volumes) & set(volumes):
            where = join_and(sources, 2)
            confirm = f"{where} is on a local disk; if all nodes mount it, write {self._shared_setting} instead"
        pinned = next((member for member in self.original.data_group if member.is_confined), None)
        if pinned is not None:
            constraints = [
                constraint
                for constraint in pinned.placement.constraints
                if constraint not in self.current.placement.constraints
            ]
            if extra_data := [source for source in self.current.data_sources if source not in pinned.local_storage]:
                confirm = confirm or f"that node has {join_and(extra_data)}"
        else:
            name = next(iter(volumes), group[0].name).removeprefix("volume ")
            node = min(nodes, key=lambda host: (host.role == "manager", len(host.labels))).name
            label = node, "data." + re.sub(r"[^\w.-]+", "-", name, flags=re.ASCII)
            constraints = [f"node.labels.{label[1]} == true"]
            if volumes and not any(set(volumes) <= member.local_storage for member in group):
                confirm = confirm or f"one node has {join_and(volumes, 4)}"
        fix = self._set("deploy.placement.constraints", constraints, trade_off, introduces)
        fix = replace(fix, change=f"constraints: [{', '.join(constraints)}]", label=label, owner=self._owner(volumes))
        # On one node, start-first would put two writers on the volume.
        for order in self._stop_first() if self.current.is_single_writer else ():
            fix = fix.together_with(order)
        yield _manual(fix, confirm) if confirm else fix

    def _owner(self, volumes: list[str]) -> str:
        """Name the services whose node has these volumes.

        Jobs only prepare a volume, so they are named last. Services on different nodes each have their own copy.
        """
        role = roles(self.original.scenario)
        writers = [member.name for member in self.current.data_group if set(member.data_sources) & set(volumes)]
        writers = [name for name in writers if role[name].role is not WorkloadRole.JOB] or writers
        stores = [name for name in writers if role[name].store]
        names = [self.stack.short_name(name) for name in stores or writers]
        return join_and(names, 10) + "; if they run on different nodes, merge their copies first" * (len(names) > 1)

    @property
    def _shared_setting(self) -> str:
        sources = (
            source.removeprefix("volume ") for source in self.current.data_sources or sorted(self.current.local_storage)
        )
        return f"x-sim: {{shared: [{', '.join(sources)}]}}"

    def healthcheck(self) -> Iterator[Fix]:
        configured = self.current.container.healthcheck
        if configured is not None and configured.test[:1] == ("NONE",):  # an override file cannot undo this
            yield self._advice("enable the healthcheck", "healthcheck")
        elif not self.current.has_healthcheck:
            start_period = f"{self.behaviour.listen[1] // SECOND + 10}s"
            check = {"test": ["CMD", "probe"], "interval": "5s", "start_period": start_period}
            experiment = FixExperiment(settings=(((*self.path, "healthcheck"), check),))
            yield Fix("add a healthcheck", self._locate("healthcheck"), (), experiment)

    # -- outages --
    def one_replica(self) -> Iterator[Fix]:
        yield from self._replicas(2)
        if self.role.role is WorkloadRole.SINGLETON:
            yield self._advice("a singleton has no standby; x-sim: {accept: one-replica} accepts that", "deploy")
        if self.current.depends_on_its_node:
            yield self._advice("move its data to shared storage, then run a second replica", "volumes")
        yield self._advice("run a second replica if the application allows it", "deploy.replicas")

    def one_writer(self) -> Iterator[Fix]:
        """Propose ways to shorten the outage, which cannot be avoided. Skip them while the data can still be lost."""
        accepts_loss = not {Cause.EMPTY_VOLUME, Category.DATA}.isdisjoint(
            origin.accepted_findings(self.stack, self.name)
        )
        if not self.current.local_data or accepts_loss:
            yield from self._probe_sooner()
            if self.problem.subject != "update" and self.current.local_data:
                yield from self._restart_sooner()  # on shared storage, this would let a second writer start sooner
        yield self._advice("let the application replicate to a standby service with its own volume", "volumes")

    def cluster_down(self) -> Iterator[Fix]:
        """Propose ways to keep the quorum. Swarm updates all services in parallel, and waits only as configured."""
        if self.problem.subject != "update":
            yield from self._one_per_node(spare=0)
            yield self._advice("give each member a node and a zone of its own", "deploy.placement")
        elif len(self.role.group) > 1:
            yield self._advice("change one member per deploy, and wait until it has rejoined")
        else:
            yield from self._one_at_a_time()
            yield from self.healthcheck()
            yield self._advice("set update_config.delay to the time that a member needs to rejoin", "deploy")

    def not_spread(self) -> Iterator[Fix]:
        current, label = self.current, self.problem.subject
        if label and current.replicas and f"node.labels.{label}" not in current.placement.preferences:
            fix = self._set("deploy.placement.preferences", [{"spread": f"node.labels.{label}"}])
            yield replace(fix, change=f"preferences: [spread: node.labels.{label}]")
        if not label:
            yield from self._one_per_node(spare=1)
            yield from self._replicas(len(current.scenario.managers) // 2 + 2) if len(current.eligible) > 2 else ()
        if not label and current.replicas and len(current.eligible) <= current.replicas:
            yield from self.no_room()
        yield self._advice(f"allow nodes with another {label}" if label else "add replicas", "deploy.placement")

    def stop_first(self) -> Iterator[Fix]:
        yield from self._start_first()
        yield from self._one_at_a_time()
        yield from self._replicas(2)
        yield from self.healthcheck() if self.behaviour.listen[1] else ()
        if self.role.role in (WorkloadRole.SINGLETON, WorkloadRole.JOB):
            yield self._advice("it must stop first; x-sim: {accept: stop-first} accepts that", "deploy")
        yield self._advice("make room for a second container, then use order: start-first", "deploy.update_config")

    def slow_recovery(self) -> Iterator[Fix]:
        """Shorten the longest phase of the outage, named by `subject`, and the final wait for the first probe."""
        if self.problem.subject == "update":
            yield from self._start_first()
        yield from self._probe_sooner()
        if self.problem.subject in ("health check", "startup"):
            interval = self.current.container.healthcheck.interval if self.current.container.healthcheck else None
            if self.current.has_healthcheck and (interval or 30 * SECOND) > 5 * SECOND and not self.behaviour.listen[1]:
                yield self._set("healthcheck.interval", "5s", "the health check also gives up sooner")
        elif self.problem.subject == "detection":
            experiment = FixExperiment(heartbeat="2s")
            trade_off = "a short network hiccup moves tasks"
            yield Fix("docker swarm update --dispatcher-heartbeat 2s", None, (), experiment, trade_off)
        elif self.problem.subject != "update":
            yield from self._restart_sooner()
        yield self._advice("shorten the start of the application, or raise --within")

    def _restart_policy(self, key: str, value: Any, trade_off: str, introduces: tuple[Cause, ...] = ()) -> Fix:
        """Set a key of `restart_policy`. This replaces the service's `restart:`, so keep the condition as well."""
        fix = self._set(f"deploy.restart_policy.{key}", value, trade_off, introduces)
        if key == "condition" or self.current.restart.condition is RestartCondition.ANY:
            return fix
        condition = "none" if self.current.restart.condition is RestartCondition.NONE else "on-failure"
        return replace(fix, settings=(*self._set("deploy.restart_policy.condition", condition).settings, *fix.settings))

    def restart_policy(self) -> Iterator[Fix]:
        policy = self.current.restart
        fixes = []
        if policy.condition is RestartCondition.NONE:
            fixes.append(self._restart_policy("condition", "on-failure", "it is retried when it fails", _HIDDEN_CAUSES))
        if policy.max_attempts:
            fixes.append(self._restart_policy("max_attempts", 0, "it is retried without limit", _HIDDEN_CAUSES))
        if policy.condition is RestartCondition.ON_FAILURE and not self._may_be_one_off:
            fixes.append(
                self._restart_policy("condition", "any", "it is also restarted after exit code 0", _HIDDEN_CAUSES)
            )
        yield from (fix if self._is_server else _manual(fix, "it is not a one-off task") for fix in fixes)
        yield self._advice(
            "use condition: any, or declare a one-off task with x-sim: {run: 10s}", "deploy.restart_policy"
        )

    def clean_exit(self) -> Iterator[Fix]:
        """Propose `condition: any`. Several replicas do not prove that it is safe, because batch workers exit too."""
        fix = self._restart_policy("condition", "any", "it is also restarted after exit code 0", _HIDDEN_CAUSES)
        listens = self.role.store or self.current.has_healthcheck or self.current.has_ports
        yield fix if listens and not self._may_be_one_off else _manual(fix, "it is not meant to finish")

    def port_moves(self) -> Iterator[Fix]:
        text = "clients of the old address stay unserved: let DNS or a floating address follow it, or use mode: ingress"
        yield self._advice(text, "ports")

    def shared_storage(self) -> Iterator[Fix]:
        yield self._advice("replicas do not help; make the storage redundant, or accept shared-storage", "volumes")

    def peers(self) -> Iterator[Fix]:
        text = "let the health check pass without peers; a name resolves only once its task is healthy"
        yield self._advice(text, "healthcheck")

    def restart_delay(self) -> Iterator[Fix]:
        """Propose a shorter delay, but never write it, because a long delay often schedules a periodic task."""
        if self.behaviour.run is not None:
            text = "if this delay is the task's schedule, add x-sim: {accept: restart-delay}; otherwise shorten it"
            yield self._advice(text, "deploy.restart_policy.delay")
            return
        fix = self._restart_policy("delay", "5s", "if the delay schedules a periodic task, declare x-sim: {run: 10s}")
        yield _manual(fix)

    def start_period(self) -> Iterator[Fix]:
        yield self._set("healthcheck.start_period", f"{self._start_period}s")

    def killed(self) -> Iterator[Fix]:
        grace = f"{-(-self.behaviour.stop[1] // SECOND) + 5}s"
        yield self._set("stop_grace_period", grace, "updates and drains take longer", (Cause.SLOW_RECOVERY,))

    def pinned(self) -> Iterator[Fix]:
        if self._has_standby:
            text = "if the others hold copies of its data, let clients fail over to them, then accept pinned"
            yield self._advice(f"{text}; otherwise use shared storage", "deploy.placement.constraints")
            return
        change = "use shared storage, remove the constraint"
        if self.current.seems_to_share_its_data:
            change = f"allow a second node that mounts its data, and write {self._shared_setting}"
        experiment = FixExperiment(unconstrained=(self.name,), shared=(self.name,))
        trade_off = "the storage must be redundant, and keep a partitioned node from writing"
        yield Fix(change, self._locate("deploy.placement.constraints"), (), experiment, trade_off)

    @property
    def _has_standby(self) -> bool:
        """True if the same data store is also pinned to another node, under a name that suggests replication."""
        scenario = self.original.scenario
        family = [name for name, role in roles(scenario).items() if role.family and role.family == self.role.family]
        stems = {name: _REPLICA_NAME_PARTS.sub("", self.stack.short_name(name)) for name in family}
        others = (ServiceFacts(scenario, name) for name in family if stems[name] == stems[self.name])
        return any(
            other.is_confined and other.data_sources and other.eligible != self.original.eligible for other in others
        )

    def one_node(self) -> Iterator[Fix]:
        current = self.current
        unavailable = [host.name for host in current.matching if host not in current.eligible]
        if unavailable:
            yield from (
                replace(fix, change=f"make {unavailable[0]} available, or {fix.change}") for fix in self.no_room()
            )
        if all(text.strip().lower().startswith("node.role") for text in current.placement.constraints):
            yield from self.no_room()
        change = f"allow a second node instead of only {join_and(current.placement.constraints)}"
        fix = Fix(change, self._locate("deploy.placement.constraints"), (), FixExperiment(unconstrained=(self.name,)))
        paths = custom_host_paths(current)
        yield replace(fix, confirm=f"the other node has {join_and(paths, 2)}") if paths else fix

    def no_room(self) -> Iterator[Fix]:
        current = self.current
        template = min(current.eligible, key=lambda host: host.role == "manager", default=None)
        if template is None:
            return
        where = self._locate("deploy.placement")
        if template.role == "manager" and current.placement.constraints:
            fix = next(_more_managers(self.problem, current.scenario, template.name))
            yield replace(fix, where=where)
        else:
            yield Fix(
                f"add a worker like {template.name}", where, (), FixExperiment(more_nodes=((template.name, "worker"),))
            )

    def no_address(self) -> Iterator[Fix]:
        scenario = self.current.scenario
        targets = {network.target for network in self.current.spec.task.networks}
        attached = [network for network in scenario.stack.networks if network.name in targets]
        network = max(
            attached,
            key=lambda candidate: _addresses_needed(scenario, candidate) / _addresses_in(candidate),
            default=None,
        )
        keys = origin.network_keys(self.stack, network.name) if network is not None else None
        if network is None or keys is None or 2 * _addresses_needed(scenario, network) <= _addresses_in(network):
            yield self._advice("create the network again with a larger subnet", "networks")
            return
        subnet = _free_subnet(scenario, network)
        path: KeyPath = ("networks", keys[0])
        body = {**keys[1], "ipam": {**(keys[1].get("ipam") or {}), "config": [{"subnet": subnet}]}}
        trade_off = "the network must be removed and created again, and the subnet must be free at your site"
        where = origin.locate(self.stack, (*path, "ipam"))
        where = where if where.line else self._locate("networks")
        yield Fix(f"networks.{keys[0]}.ipam.config: [subnet: {subnet}]", where, ((path, body),), None, trade_off)

    def no_start(self) -> Iterator[Fix]:
        if not self.current.eligible:
            text = "no active node satisfies the constraints: correct them, or describe your nodes with --nodes FILE"
            yield self._advice(text, "deploy.placement.constraints")
        elif self.problem.subject == "pending" and self.current.replicas is not None:
            yield from self.no_room()
        elif self.problem.subject == "pending" and self.current.has_host_port:
            yield self._advice("publish a host port that no other service uses on these nodes", "ports")
        elif self.problem.subject == "rejected":
            yield from self._missing_path()
            yield self._advice("correct the mount or the image; a private image needs --with-registry-auth")
        yield from self.fallback_advice()

    def _missing_path(self) -> Iterator[Fix]:
        for path in custom_host_paths(self.current):
            if hosts := [host.name for host in self.current.eligible if self.behaviour.lacks_path(host.name, path)]:
                text = f"copy {path} to {join_and(hosts, 3)}, move it to configs, or keep the service off those nodes"
                yield self._advice(text, "volumes")

    def fallback_advice(self) -> Iterator[Fix]:
        yield from self._missing_path()
        yield self._advice("no change of the stack file is known to help; look at the run")

    def dependency(self) -> Iterator[Fix]:
        yield self._advice(
            f"keep {self.stack.short_name(self.problem.subject)} serving, or let the application do without it",
            "x-sim.needs",
        )

    # -- data --
    def empty_volume(self) -> Iterator[Fix]:
        experiment = FixExperiment(shared=tuple(member.name for member in self.current.data_group))
        if self.problem.subject == "anonymous":
            change = "name the volume and put it on shared storage"
            if any(path[1:3] == ":/" for path in self.current.anonymous_volumes):
                change += " (Docker reads a name of one letter as a Windows drive)"
            yield Fix(change, self._locate("volumes"), (), experiment)
            return
        if self.problem.subject == "no-volume":
            text = "back it up, then mount a volume at its data folder; if it may start empty, accept empty-volume"
            yield self._advice(text)
            return
        if self.current.has_only_config_files:
            yield Fix(self._use_configs, self._locate("volumes"), (), experiment)
            return
        if not self.current.depends_on_its_node:
            yield self._advice("create it on every node; if it may be lost, x-sim: {accept: empty-volume}", "volumes")
            return
        if self.current.seems_to_share_its_data:
            change = f"{self._shared_setting} if all nodes mount it; if it is on a local disk, pin the service"
            yield Fix(change, self._locate("volumes"), (), experiment)
            return
        if self.role.group:
            yield self._advice("pin each member to the node that has its data", "deploy.placement")
            return
        trade_off = "its node becomes a single point of failure"
        if self.current.local_data:
            trade_off += "; a partition can leave a stale writer"
        yield from self._pin(trade_off, (*_STOP_FIRST_CAUSES, Cause.NO_ROOM, Cause.STALE_WRITER))
        several = bool(self.current.local_data) and self.current.replicas != 1
        trade_off = "replicas that cannot share a folder need one each, or a pinned service each" if several else ""
        yield Fix("use shared storage", self._locate("volumes"), (), experiment, trade_off)

    def two_writers(self) -> Iterator[Fix]:
        yield from self._stop_first()
        if self.problem.subject == "replicas":
            yield from self._one_per_node(spare=0)
        yield self._advice("give each replica a volume or a node of its own", "volumes")

    def two_instances(self) -> Iterator[Fix]:
        """Propose stop-first. The file asks for start-first, so write this only if the user declared the role."""
        fixes = self._stop_first()
        yield from fixes if self.role.declared else (_manual(fix, "it must not run twice") for fix in fixes)

    def stale_writer(self) -> Iterator[Fix]:
        """Propose pinning as a manual fix only, because it gives up the failover that shared storage provides."""
        if self.problem.subject == "nodes":
            yield from map(_manual, self._pin("its node becomes a single point of failure"))
        yield self._advice("let the application lock its data, then add x-sim: {accept: stale-writer}", "volumes")

    # -- releases --
    def no_rollback(self) -> Iterator[Fix]:
        if self.current.update.failure_action is not FailureAction.ROLLBACK:
            trade_off = ROLLBACK_DATA_WARNING if self.role.role in (WorkloadRole.STATEFUL, WorkloadRole.MEMBER) else ""
            introduces = Cause.SLOW_ROLLBACK, Cause.SHORT_MONITOR, Cause.ROLLBACK_FAILS
            fix = self._set("deploy.update_config.failure_action", "rollback", trade_off, introduces)
            if self.current.rollback.order is UpdateOrder.START_FIRST and not self.role.may_run_twice:
                order = self._set("deploy.rollback_config.order", "stop-first")
                fix = fix.together_with(order)
            # By then the update is already stopping the next slot, and the rollback does not wait for that container.
            overlaps = self.current.replicas not in (0, 1) and not self.role.may_run_twice
            yield _manual(fix, "a replica may start while its old container is still stopping") if overlaps else fix
        if self.current.update.max_failure_ratio:  # an override cannot set it to 0, because Docker's merge ignores that
            fix = _manual(self._set("deploy.update_config.max_failure_ratio", 1e-6))
            yield replace(fix, change="remove max_failure_ratio")
        yield from self.fallback_advice()

    def short_monitor(self) -> Iterator[Fix]:
        monitor = max(LATE_CRASH_SECONDS, self.behaviour.listen[1] // SECOND) + 30
        if (self.current.update.monitor or 0) < monitor * SECOND:
            trade_off = "an update is reported as complete only after `monitor` has passed"
            yield self._set(
                "deploy.update_config.monitor",
                f"{monitor}s",
                trade_off,
                (Cause.SLOW_ROLLBACK, Cause.NO_ROLLBACK, Cause.ROLLBACK_FAILS),
            )
        yield from self.no_rollback()

    def slow_rollback(self) -> Iterator[Fix]:
        yield from self._start_first()
        yield from self._one_at_a_time()
        if (self.current.replicas or len(self.current.eligible)) > 1 and self.current.update.delay < 10 * SECOND:
            yield self._set("deploy.update_config.delay", "10s", "updates take longer")
        yield from self._replicas(2)
        if self.current.update.order is UpdateOrder.START_FIRST and self.role.may_run_twice:
            if self.current.rollback.order is UpdateOrder.STOP_FIRST:
                yield self._set("deploy.rollback_config.order", "start-first")
        yield from self.healthcheck() if self.current.update.order is UpdateOrder.START_FIRST else ()
        yield self._advice("no setting avoids this outage; test images before you deploy them")

    def update_stuck(self) -> Iterator[Fix]:
        yield from self._stop_first()
        if self.current.replicas is not None:  # a global task must wait on its own node
            yield from self.no_room()
        yield from self.fallback_advice()

    def rollback_fails(self) -> Iterator[Fix]:
        if self.current.restart.max_attempts or self.current.restart.condition is RestartCondition.NONE:
            yield from self.restart_policy()
        if self.problem.subject == "paused" and self.current.rollback.failure_action is FailureAction.PAUSE:
            trade_off = "a rollback goes on although its tasks fail"
            yield self._set("deploy.rollback_config.failure_action", "continue", trade_off, (Cause.SLOW_ROLLBACK,))
        yield from self.fallback_advice()


def _addresses_needed(scenario: Scenario, network: NetworkSpec) -> int:
    """Count a virtual IP for each service, an address for each task, and one for each node that runs a task."""
    attached = [
        name for name, spec in scenario.services.items() if network.name in (n.target for n in spec.task.networks)
    ]
    counts = (ServiceFacts(scenario, name).replicas for name in attached)
    tasks = sum(len(scenario.hosts) if count is None else count for count in counts)
    return len(attached) + tasks + min(tasks, len(scenario.hosts))


def _addresses_in(network: NetworkSpec) -> int:
    sizes = [ipaddress.ip_network(pool.subnet, strict=False).num_addresses for pool in network.ipam if pool.subnet]
    return max(1, (sum(sizes) or 256) - 3)


def _free_subnet(scenario: Scenario, network: NetworkSpec) -> str:
    """Pick a subnet four times as large as needed, which leaves room for updates and for tasks on dead nodes."""
    prefix = max(12, min(22, 32 - (4 * _addresses_needed(scenario, network)).bit_length()))
    networks = list(scenario.stack.networks)
    used = [ipaddress.ip_network(pool.subnet, strict=False) for spec in networks for pool in spec.ipam if pool.subnet]
    candidates = list(ipaddress.IPv4Network("10.128.0.0/9").subnets(new_prefix=min(prefix, 16)))
    choices = candidates[networks.index(network) % len(candidates) :]  # start at a different subnet for each network
    taken = [other for other in used if isinstance(other, ipaddress.IPv4Network)]
    free = next((subnet for subnet in choices if not any(map(subnet.overlaps, taken))), choices[0])
    return f"{free.network_address}/{prefix}"


def _more_managers(problem: ServiceProblem, scenario: Scenario, template: str = "") -> Iterator[Fix]:
    """Propose the next odd number of managers. An even number tolerates no more failures than one fewer."""
    template = template or scenario.managers[-1]
    count = max(3, (len(scenario.managers) + 1) | 1)
    experiment = FixExperiment(more_nodes=((template, "manager"),) * (count - len(scenario.managers)))
    yield Fix(f"run {count} managers instead of {len(scenario.managers)}", None, (), experiment)


def _spread_managers(problem: ServiceProblem, scenario: Scenario) -> Iterator[Fix]:
    label = problem.subject
    values = list(dict.fromkeys(host.labels[label] for host in scenario.hosts if label in host.labels))
    if len(values) < 3:
        values.append("new")
    labels = tuple((name, label, values[i % len(values)]) for i, name in enumerate(scenario.managers))
    yield Fix(f"spread the managers over at least three values of {label}", None, (), FixExperiment(labels=labels))


_CLUSTER_FIXES: dict[Cause, Callable[[ServiceProblem, Scenario], Iterator[Fix]]] = {
    Cause.QUORUM_LOST: _more_managers,
    Cause.NO_MANAGER: _more_managers,
    Cause.QUORUM_IN_ZONE: _spread_managers,
}
_SERVICE_FIXES: dict[Cause, Callable[[_ServiceFixer], Iterator[Fix]]] = {
    Cause.NO_ADDRESS: _ServiceFixer.no_address,
    Cause.START_PERIOD: _ServiceFixer.start_period,
    Cause.PEERS: _ServiceFixer.peers,
    Cause.CLEAN_EXIT: _ServiceFixer.clean_exit,
    Cause.PORT_MOVES: _ServiceFixer.port_moves,
    Cause.SHARED_STORAGE: _ServiceFixer.shared_storage,
    Cause.NO_START: _ServiceFixer.no_start,
    Cause.NO_RECOVERY: _ServiceFixer.fallback_advice,
    Cause.CLUSTER_DOWN: _ServiceFixer.cluster_down,
    Cause.PINNED: _ServiceFixer.pinned,
    Cause.ONE_NODE: _ServiceFixer.one_node,
    Cause.NO_ROOM: _ServiceFixer.no_room,
    Cause.RESTART_POLICY: _ServiceFixer.restart_policy,
    Cause.RESTART_DELAY: _ServiceFixer.restart_delay,
    Cause.CRASH_LOOP: _ServiceFixer.fallback_advice,
    Cause.NO_HEALTHCHECK: _ServiceFixer.healthcheck,
    Cause.DEPENDENCY: _ServiceFixer.dependency,
    Cause.ONE_REPLICA: _ServiceFixer.one_replica,
    Cause.ONE_WRITER: _ServiceFixer.one_writer,
    Cause.NOT_SPREAD: _ServiceFixer.not_spread,
    Cause.STOP_FIRST: _ServiceFixer.stop_first,
    Cause.SLOW_RECOVERY: _ServiceFixer.slow_recovery,
    Cause.KILLED: _ServiceFixer.killed,
    Cause.EMPTY_VOLUME: _ServiceFixer.empty_volume,
    Cause.TWO_WRITERS: _ServiceFixer.two_writers,
    Cause.TWO_INSTANCES: _ServiceFixer.two_instances,
    Cause.STALE_WRITER: _ServiceFixer.stale_writer,
    Cause.NO_ROLLBACK: _ServiceFixer.no_rollback,
    Cause.SHORT_MONITOR: _ServiceFixer.short_monitor,
    Cause.UPDATE_STUCK: _ServiceFixer.update_stuck,
    Cause.ROLLBACK_FAILS: _ServiceFixer.rollback_fails,
    Cause.SLOW_ROLLBACK: _ServiceFixer.slow_rollback,
}
