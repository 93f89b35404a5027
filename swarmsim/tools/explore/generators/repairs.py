"""Generates the commands with which an operator makes an impossible service possible, so that its recovery is tested.

A repair cannot hide a bug, because it is planned only after the run has been judged in full, and only if each problem
has one of the explanations in `REPAIRABLE`. The run then continues, and is judged again. Each round touches only the
services that are stuck, and sends each of them the first command that it has not had yet:

1. If a task fits no node, the generated commands that closed nodes or volumes are undone first.
2. A generated update is rolled back, and surplus replicas are removed.
3. The settings that keep tasks from running are changed. A service of the user's gets the values from its definition,
   and a generated service loses them. The update is forced only if it is paused, or the restart policy has given up.
4. A generated service that is still stuck is removed.

A service that is impossible as the user defined it stays so, and only verbs in `budget.only` are used. With
`--compare`, nothing is repaired.
"""

from collections.abc import Collection, Iterator
from dataclasses import dataclass, field, replace
from functools import reduce
from itertools import islice
from random import Random

from swarmsim.analysis.checks.outcome import Outcome
from swarmsim.analysis.invariants.fit import nodes_that_fit
from swarmsim.analysis.invariants.time_limits import OLD_TASK_TIMEOUT
from swarmsim.api.grouping import group_pairs
from swarmsim.api.objects import Service
from swarmsim.api.specs import Replicated, TaskSpec
from swarmsim.api.states import Availability, TaskState
from swarmsim.api.values import Micros, format_duration, parse_duration
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.steps.update import merged
from swarmsim.swarm.manager.orchestrator.task import is_job
from swarmsim.swarm.manager.scheduler.volumes import cluster_mounts
from swarmsim.trace.events import StepSent
from swarmsim.world.sim import rng
from .rollouts import EXTRA
from .setup import YamlDict

NO_NODE, LEFT_EMPTY, EXITING = "no-suitable-node", "restart-policy", "keeps-exiting"
PAUSED, WAITING = "update-paused", "update-waits-forever"
NO_ADDRESS = ("no-address-left", "subnet-in-use")
#: The reasons and limitations that an operator is expected to deal with. Any other stays the outcome of its run.
REPAIRABLE = (NO_NODE, *NO_ADDRESS, LEFT_EMPTY, EXITING, "cannot-start", PAUSED, WAITING, "start-first-retries-forever")
PROBABILITY = 0.9  # that a run is repaired. The others still end with a service that is stuck
MAX_ROUNDS = 4
GAP = (200, 3_000)  # milliseconds between two commands
#: The time from a round's last command to the end of the run, if no service has delays of its own.
RECOVERY_TIME: Micros = 180_000_000
#: An update cannot unset `x-sim.run`, so this stands for a container that does not exit.
FOREVER = "8760h"
#: The update that lets a generated service run on any node.
NO_REQUIREMENTS: YamlDict = {
    "image": f"{EXTRA}:1",
    "deploy": {"placement": {"constraints": [], "max_replicas_per_node": 0}, "resources": {}},
    "ports": [],
    "volumes": [],
    "logging": {},
}


@dataclass
class Repairs:
    """Plans the rounds of repairs for the scenario of one seed. `idle_time` is extra time to recover from each."""

    base: Scenario | None
    seed: int
    idle_time: Micros = 0
    sent: list[YamlDict] = field(default_factory=list)  # the commands so far, without their times
    _rounds: int = 0

    def __post_init__(self) -> None:
        self._rng: Random = rng.stream(self.seed, "repairs")
        self._is_wanted = self._rng.random() < PROBABILITY

    def next_round(self, result: Result) -> YamlDict | None:
        """Return the scenario of a finished run with further entries and a later end, or None to leave it as it is."""
        # A comparison is about the harm that the faults did, and would have to be repeated after each round.
        if not self._is_wanted or self._rounds == MAX_ROUNDS or result.scenario.compares:
            return None
        findings = result.judgement.findings
        if result.outcome is Outcome.VIOLATION or any(finding.name not in REPAIRABLE for finding in findings):
            return None
        stuck = group_pairs((finding.problem.service, finding.name) for finding in findings)
        if stuck:
            for service in result.cluster.store().services.values():
                if _keeps_failing(service.spec.task) and not is_job(service) and not self._is_users(service.name):
                    stuck.setdefault(service.name, [EXITING])  # it is between two exits, and would be stuck next time
        commands = self._commands(result, stuck)
        if not commands:
            return None
        self._rounds += 1
        self.sent += commands
        now, timeline = result.ended_at // 1000, list(result.scenario.data["timeline"])
        for command in commands:
            now += self._rng.randint(*GAP)
            timeline.append({"at": f"{now}ms", **command})
        end = now * 1000 + RECOVERY_TIME + self.idle_time + _slowest_update(result, stuck)
        return {**result.scenario.data, "timeline": timeline, "duration": f"{end // 1_000_000}s"}

    def _commands(self, result: Result, stuck: dict[str, list[str]]) -> list[YamlDict]:
        store = result.cluster.store()
        commands: list[YamlDict] = []
        for name, reasons in stuck.items():
            service = store.by_name(Service, name)
            if service is None:
                continue
            chosen = []
            if NO_NODE in reasons:
                chosen = list(filter(self._is_new_and_allowed, _reopening(service, result, self._is_users(name))))
            if not chosen:
                choices = _service_commands(service, reasons, result, self._is_users(name))
                chosen = list(islice(filter(self._is_new_and_allowed, choices), 1))
            commands += [command for command in chosen if command not in commands]
        return commands

    def _is_users(self, service: str) -> bool:
        return self.base is not None and service in self.base.services

    def _is_new_and_allowed(self, command: YamlDict) -> bool:
        only = () if self.base is None else self.base.budget.only
        verb = next(iter(command))
        return command not in self.sent and (not only or verb in only)


def _slowest_update(result: Result, stuck: dict[str, list[str]]) -> Micros:
    """Return the longest time that the delays of a service's update, or the runs of a job, can add up to."""
    store = result.cluster.store()
    times = [0]
    for service in store.services.values():
        spec = service.spec
        per_task = max((config.delay for config in (spec.update, spec.rollback) if config is not None), default=0)
        if is_job(service) and spec.task.container.behaviour.run is not None:
            per_task += spec.task.container.behaviour.run[1]
        if NO_NODE in stuck.get(service.name, ()):
            per_task += OLD_TASK_TIMEOUT  # no agent confirms the stop of a task that has no node
        slots = {task.slot or task.node_id for task in store.tasks_of_service(service.id)}
        times.append(per_task * len(slots))
    return max(times)


# ---- nodes and volumes -----------------------------------------------------------------------------------


def _targets_of(result: Result, *verbs: str) -> set[str]:
    """Return the nodes that the timeline has sent one of these commands to. A component must undo its own changes."""
    return {node for r in result.trace.of(StepSent) if r.event.verb in verbs for node in r.event.nodes}


def _reopening(service: Service, result: Result, is_users: bool) -> Iterator[YamlDict]:
    """Yield the commands that give the service's waiting tasks their nodes and volumes back."""
    store = result.cluster.store()
    tasks = store.tasks_of_service(service.id)
    waiting = [task for task in tasks if task.state is TaskState.PENDING and task.desired_state <= TaskState.COMPLETE]
    closed, relabelled = _targets_of(result, "drain", "pause"), _targets_of(result, "label")
    label_keys = [key for entry in result.scenario.data["timeline"] if "label" in entry for key in entry["labels"]]
    for host in result.scenario.hosts:
        node = store.nodes.get(host.name)
        if node is None:
            continue
        spec, commands = node.spec, list[YamlDict]()
        if host.name in closed and host.availability == "active" and spec.availability is not Availability.ACTIVE:
            spec = replace(spec, availability=Availability.ACTIVE)
            commands.append({"activate": host.name})
        labels = {key: host.labels.get(key) for key in label_keys if host.labels.get(key) != spec.labels.get(key)}
        if host.name in relabelled and labels:
            spec = replace(spec, labels=host.labels)
            commands.append({"label": host.name, "labels": labels})
        if commands and any(nodes_that_fit(task, store, among=[node.evolve(spec=spec)]) for task in waiting):
            yield from commands
    for volume in store.volumes.values():
        if volume.spec.availability is not Availability.ACTIVE and any(map(cluster_mounts, waiting)):
            yield {"update_volume": volume.name, "availability": "active"}
    if is_users:  # a generated service can do without its constraints instead
        yield from _rejoining(result)


def _rejoining(result: Result) -> Iterator[YamlDict]:
    """Yield the commands that bring back the workers that have left or were removed."""
    gone = _targets_of(result, "leave", "remove_node")
    for name in result.scenario.workers:
        identity = result.cluster.nodes[name].identity
        if name in gone and (identity is None or identity.node_id not in result.cluster.store().nodes):
            yield {"leave": name}  # a removed node still believes that it is in the swarm
            yield {"join": name}


# ---- services --------------------------------------------------------------------------------------------


def _service_commands(service: Service, reasons: Collection[str], result: Result, is_users: bool) -> Iterator[YamlDict]:
    """Yield the commands that may help a stuck service, the mildest first."""
    if service.name not in result.scenario.services:  # it was created through the API, so it has no Compose keys
        yield {"api": f"DELETE /services/{service.name}"}
        return
    name = result.scenario.stack.short_name(service.name)
    spec, previous, defined = service.spec, service.previous_spec, result.scenario.services[service.name]
    lacks_room = any(reason in (NO_NODE, *NO_ADDRESS) for reason in reasons)
    is_updated_once = previous is not None and previous.task == defined.task != spec.task
    if is_updated_once and not is_job(service) and (is_users or not (lacks_room or _keeps_failing(defined.task))):
        yield {"rollback": name}
    if lacks_room and isinstance(spec.mode, Replicated) and isinstance(defined.mode, Replicated):
        replicas = defined.mode.replicas if is_users else _running_tasks(service, result)
        if 0 < replicas < spec.mode.replicas and (is_users or WAITING not in reasons):
            yield {"scale": name, "replicas": replicas}
    if is_users:
        settings = _defined_settings(spec.task, defined.task)
    else:
        settings = _harmless_settings(service, reasons)
    can_run = not (is_users and _keeps_failing(defined.task))
    if PAUSED in reasons or (LEFT_EMPTY in reasons and can_run):
        settings["force"] = True
    if settings:
        yield {"update": name, **settings}
    if not is_users:
        yield {"remove": name}


def _running_tasks(service: Service, result: Result) -> int:
    tasks = result.cluster.store().tasks_of_service(service.id)
    return sum(task.state is task.desired_state is TaskState.RUNNING for task in tasks)


def _keeps_failing(task: TaskSpec) -> bool:
    return task.container.behaviour.fail != "none" or _exits(task)


def _exits(task: TaskSpec) -> bool:
    run = task.container.behaviour.run
    return run is not None and run[0] < parse_duration(FOREVER)


def _defined_settings(current: TaskSpec, defined: TaskSpec) -> YamlDict:
    """Return the Compose keys that undo the harm of generated updates to a service of the user's."""
    changes: list[YamlDict] = []
    now, before = current.container.behaviour, defined.container.behaviour
    if (now.fail, now.run, now.exit) != (before.fail, before.run, before.exit):
        run = FOREVER if before.run is None else "..".join(map(format_duration, before.run))
        exits = {"run": run, "exit": before.exit} if (now.run, now.exit) != (before.run, before.exit) else {}
        changes.append({"image": defined.container.image, "x-sim": {"fail": before.fail, **exits}})
    if _constraints(current) != _constraints(defined) and not _constraints(defined):
        changes.append({"deploy": {"placement": {"constraints": []}}})
    return reduce(merged, changes, {})


def _constraints(task: TaskSpec) -> tuple[str, ...]:
    return () if task.placement is None else tuple(task.placement.constraints)


def _harmless_settings(service: Service, reasons: Collection[str]) -> YamlDict:
    """Return the Compose keys that take away what keeps the tasks of a generated service from running."""
    container = service.spec.task.container
    changes: list[YamlDict] = []
    if container.behaviour.fail != "none":
        changes.append({"x-sim": {"fail": "none"}})
    if _exits(service.spec.task) and not is_job(service):
        changes.append({"x-sim": {"run": FOREVER}})
    if container.behaviour.exit:
        changes.append({"x-sim": {"exit": 0}})
    if any(mount.type != "cluster" for mount in container.mounts):  # nodes may reject them
        changes.append({"volumes": []})
    if NO_NODE in reasons:
        changes.append(NO_REQUIREMENTS)
    if any(reason in NO_ADDRESS for reason in reasons):
        changes.append({"networks": []})
    return reduce(merged, changes, {})
