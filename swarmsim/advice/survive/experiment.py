"""Applies changes that a Compose override file cannot express, so that `survive` can measure their effect."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, fields, replace
from itertools import count
from typing import Any

from swarmsim.advice.findings.excerpts import as_mapping
from swarmsim.advice.findings.finding import Setting
from swarmsim.advice.plan.fix_check import with_edits
from swarmsim.api.specs import DurationRange, ServiceSpec
from swarmsim.scenario.deployment.deploys import stack_items
from swarmsim.scenario.language.cluster_schema import HostConfig
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.facts import ServiceFacts


@dataclass(frozen=True)
class FixExperiment:
    """A set of changes to a scenario's services and cluster."""

    settings: tuple[Setting, ...] = ()  # Compose settings, even if the file's version does not allow them
    other_settings: tuple[tuple[str, Setting], ...] = ()  # settings for other stacks, each with the stack's name
    unconstrained: tuple[str, ...] = ()  # services that lose their constraints
    shared: tuple[str, ...] = ()  # services whose local data moves to shared storage
    more_nodes: tuple[tuple[str, str], ...] = ()  # for each new node: the node to copy, and the role
    unlabelled_nodes: tuple[tuple[str, str], ...] = ()  # the same, but the node's labels are not copied
    labels: tuple[tuple[str, str, str], ...] = ()  # node, key, value
    times: tuple[tuple[str, str, DurationRange], ...] = ()  # service, key of `x-sim`, value
    heartbeat: str = ""  # a new dispatcher heartbeat period

    @classmethod
    def combine(cls, experiments: Iterable[FixExperiment]) -> FixExperiment:
        """Merge experiments into one, ignoring duplicates."""
        distinct: list[FixExperiment] = []
        for experiment in experiments:
            if experiment not in distinct:
                distinct.append(experiment)
        lists: dict[str, Any] = {
            field.name: tuple(item for experiment in distinct for item in getattr(experiment, field.name))
            for field in fields(cls)
            if field.name != "heartbeat"
        }
        heartbeat = next((experiment.heartbeat for experiment in distinct if experiment.heartbeat), "")
        return cls(**lists, heartbeat=heartbeat)

    @property
    def changes_nodes(self) -> bool:
        return bool(self.more_nodes or self.unlabelled_nodes or self.heartbeat or (self.labels and not self.settings))

    def apply(self, scenario: Scenario) -> Scenario:
        stacks = {"stacks": list(self._other_stacks(scenario))} if self.other_settings else {}
        changed = scenario
        if self.settings:
            changed = with_edits(scenario, [_after_existing(scenario, setting) for setting in self.settings])
        if stacks or self.labels or self.changes_nodes:
            changed = changed.but(cluster=self._cluster(scenario), **stacks)
        if not (self.unconstrained or self.shared or self.times):
            return changed
        return changed.copy_with(stack=changed.stack.with_specs(self._service, in_updates=True)).then([])

    def _other_stacks(self, scenario: Scenario) -> Iterator[dict[str, Any]]:
        items = stack_items(scenario.data, scenario.stack)
        for other in scenario.stack.others:
            settings = (setting for name, setting in self.other_settings if name == other.name)
            yield as_mapping(settings, over=items[other.name])

    def _service(self, spec: ServiceSpec) -> ServiceSpec:
        times: dict[str, Any] = {key: value for name, key, value in self.times if name == spec.name}
        task = spec.with_container(behaviour=replace(spec.task.container.behaviour, **times)).task
        if spec.name in self.unconstrained and task.placement is not None:
            task = replace(task, placement=replace(task.placement, constraints=()))
            # The fix tells the user to provide the bind paths on every node.
            everywhere = replace(task.container.behaviour, paths=(), missing=())
            task = replace(task, container=replace(task.container, behaviour=everywhere))
        if spec.name in self.shared:
            mounts = tuple(
                replace(m, source=m.source or "named") if m.type == "volume" else m for m in task.container.mounts
            )
            behaviour = replace(task.container.behaviour, shared=tuple(m.source for m in mounts if m.source))
            task = replace(task, container=replace(task.container, mounts=mounts, behaviour=behaviour))
        return replace(spec, task=task)

    def _cluster(self, scenario: Scenario) -> dict[str, Any]:
        names = {"manager": scenario.managers, "worker": scenario.workers}
        hosts = {host.name: host for host in scenario.hosts}
        nodes: dict[str, Any] = {}
        for template, role in (*self.more_nodes, *self.unlabelled_nodes):
            candidates = (f"{role[0]}{i}" for i in count(1))  # m1, m2, ... or w1, w2, ...
            name = next(name for name in candidates if name not in hosts and name not in nodes)
            names[role].append(name)
            nodes[name] = _keys_of(hosts[template])
            if (template, role) in self.unlabelled_nodes:
                nodes[name].pop("labels", None)
        for name, key, value in self.labels:
            nodes.setdefault(name, {}).setdefault("labels", {})[key] = value
        swarm = {"swarm": {"dispatcher_heartbeat": self.heartbeat}} if self.heartbeat else {}
        return {"managers": names["manager"], "workers": names["worker"], "nodes": nodes, **swarm}


def _after_existing(scenario: Scenario, setting: Setting) -> Setting:
    """Put a service's new constraints or preferences after its own, as an override file and the printed diff do."""
    path, value = setting
    if path[0] != "services" or not isinstance(value, list):
        return setting
    name = next(name for name in scenario.services if scenario.stack.short_name(name) == path[1])
    placement = ServiceFacts(scenario, name).placement
    own = {"constraints": placement.constraints, "preferences": [{"spread": text} for text in placement.preferences]}
    return path, [*own.get(str(path[-1]), ()), *value]


def _keys_of(host: HostConfig) -> dict[str, Any]:
    """Return a node's settings in the format of `cluster: {nodes: ...}`."""
    keys = {
        "cpus": host.cpus,
        "memory": f"{host.memory}B",
        "labels": dict(host.labels),
        "engine_labels": dict(host.engine_labels),
        "platform": str(host.platform),
        "generic_resources": [f"{item.kind}={item.count or len(item.names)}" for item in host.generic_resources],
        "plugins": [f"{kind.lower()}:{name}" for kind, name in host.plugins],
    }
    return {key: value for key, value in keys.items() if value}
