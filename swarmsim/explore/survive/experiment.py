"""Changes that a Compose override cannot express, applied to a scenario in order to measure their effect."""

from __future__ import annotations

import copy
from collections.abc import Iterable
from dataclasses import dataclass, replace
from itertools import count
from typing import Any

from ...api.specs import ServiceSpec
from ...scenario.loader import Scenario
from ...scenario.schema import HostWords
from .override import Setting, as_mapping


@dataclass(frozen=True)
class Experiment:
    settings: tuple[Setting, ...] = ()  # Compose keys, of any file version
    unconstrained: tuple[str, ...] = ()  # services that lose their constraints
    shared: tuple[str, ...] = ()  # services whose local data moves to shared storage
    more_nodes: tuple[tuple[str, str], ...] = ()  # the node that a new one is like, and its role
    labels: tuple[tuple[str, str, str], ...] = ()  # node, key, value
    heartbeat: str = ""

    @classmethod
    def of_all(cls, experiments: Iterable[Experiment]) -> Experiment:
        """All of them at once; equal ones count once."""
        whole, seen = cls(), []
        for one in experiments:
            if one not in seen:
                seen.append(one)
                whole = cls(
                    whole.settings + one.settings,
                    whole.unconstrained + one.unconstrained,
                    whole.shared + one.shared,
                    whole.more_nodes + one.more_nodes,
                    whole.labels + one.labels,
                    whole.heartbeat or one.heartbeat,
                )
        return whole

    def apply(self, scenario: Scenario) -> Scenario:
        changed = scenario.but(cluster=self._cluster(scenario), **as_mapping(self.settings))
        if not self.unconstrained and not self.shared:
            return changed
        changed.stack = copy.copy(changed.stack)
        changed.stack.services = tuple(map(self._service, changed.stack.services))
        return changed.then([])

    def _service(self, spec: ServiceSpec) -> ServiceSpec:
        task = spec.task
        if spec.name in self.unconstrained and task.placement is not None:
            task = replace(task, placement=replace(task.placement, constraints=()))
        if spec.name in self.shared:
            behaviour = replace(task.container.behaviour, shared=tuple(m.source for m in task.container.mounts))
            task = replace(task, container=replace(task.container, behaviour=behaviour))
        return replace(spec, task=task)

    def _cluster(self, scenario: Scenario) -> dict[str, Any]:
        names = {"manager": scenario.managers, "worker": scenario.workers}
        hosts = {host.name: host for host in scenario.hosts}
        nodes: dict[str, Any] = {}
        for like, role in self.more_nodes:
            name = next(name for i in count(1) if (name := f"{role[0]}{i}") not in hosts and name not in nodes)
            names[role].append(name)
            nodes[name] = _keys_of(hosts[like])
        for name, key, value in self.labels:
            nodes.setdefault(name, {}).setdefault("labels", {})[key] = value
        swarm = {"swarm": {"dispatcher_heartbeat": self.heartbeat}} if self.heartbeat else {}
        return {"managers": names["manager"], "workers": names["worker"], "nodes": nodes, **swarm}


def _keys_of(host: HostWords) -> dict[str, Any]:
    """A node as `cluster: {nodes: ...}` describes it."""
    keys = {
        "cpus": host.cpus,
        "memory": f"{host.memory}B",
        "labels": dict(host.labels),
        "engine_labels": dict(host.engine_labels),
        "platform": str(host.platform),
        "generic_resources": [f"{one.kind}={one.count or len(one.names)}" for one in host.generic_resources],
        "plugins": [f"{kind.lower()}:{name}" for kind, name in host.plugins],
    }
    return {key: value for key, value in keys.items() if value}
