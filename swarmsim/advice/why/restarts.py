"""Finds the tasks that a command on a real service replaces, by Docker's rules, so that its harm can be judged."""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import Any

from swarmsim.advice.harm import Restart
from swarmsim.api.mounts import with_sorted_mounts
from swarmsim.api.present import CURRENT, PREVIOUS, Activity
from swarmsim.api.specs import UpdateConfig, UpdateOrder
from swarmsim.scenario.docker_import.present import PresentService, PresentSwarm
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.data_layout import DataLayout, data_layout
from swarmsim.scenario.workload.roles import roles

#: In the entry of a step, the node that the user has yet to choose.
ANY_NODE = ""


def evictions(swarm: PresentSwarm, entry: Mapping[str, Any]) -> dict[str, list[str]]:
    """Return the services that lose a running task to new labels, each with the nodes on which that happens."""
    if "label" not in entry:
        return {}
    evicted: dict[str, list[str]] = {}
    for node in swarm.nodes.values():
        name = swarm.names.get(node.id, "")
        if entry["label"] not in (name, ANY_NODE):
            continue
        labelled = node.evolve(spec=replace(node.spec, labels={**node.spec.labels, **entry["labels"]}))
        for service in swarm.services.values():
            runs_there = any(task.node == name and task.activity is Activity.RUNNING for task in service.now.tasks)
            if runs_there and service.matches(node) and not service.matches(labelled):
                evicted.setdefault(service.name, []).append(name)
    return evicted


def sorts_mounts(service: PresentService) -> bool:
    """Return whether any `docker service update` replaces all tasks, because the client puts the mounts in order."""
    return with_sorted_mounts(service.spec.task) != service.spec.task


def restarts_of(service: PresentService, entry: Mapping[str, Any], load: Callable[[], Scenario]) -> Iterator[Restart]:
    """Yield what a step does to its own service, once for each spec that has the data. `load` imports the swarm."""
    deploy = entry.get("deploy", {})
    if "rollback" in entry:
        assert service.previous is not None, f"{service.name} has no spec to roll back to"
        target, replaces_all, pace = PREVIOUS, False, service.previous.rollback or UpdateConfig()
    else:
        target, pace = CURRENT, service.spec.update or UpdateConfig()
        replaces_all = bool(entry.get("force")) or "restart_policy" in deploy or sorts_mounts(service)
        if "update_config" in deploy:
            pace = replace(pace, order=UpdateOrder.STOP_FIRST)  # the only setting that a step changes
    running = [task.spec for task in service.now.tasks if task.activity is Activity.RUNNING]
    is_looping = all(task.activity is Activity.FAILING for task in service.now.tasks)
    if (running or is_looping) and "update" not in entry and "rollback" not in entry:
        return  # Docker runs or restarts the service with or without this step
    stopped = Counter(spec for spec in running if replaces_all or spec != target)
    has_served = any(map(service.stored.lasting, service.slots.values())) and not service.is_job
    has_data = service.has_unlocated_data or any(task.data_on for task in service.now.tasks)
    if not running and (has_served or has_data):
        stopped[service.now.spec_with_data] = 0
    for spec, count in stopped.items():
        scenario = load()
        old, new = (_layout(scenario, service, name) for name in (spec, target))
        if holders := service.data_nodes():
            old = old.with_data_on(*holders)
        kept, may_fail = len(running) - stopped.total(), target in service.now.failures
        yield Restart(
            scenario,
            service.name,
            old,
            new,
            count and stopped.total(),
            kept,
            pace,
            may_fail,
            has_ended=has_served and not running,
        )


def _layout(scenario: Scenario, service: PresentService, spec_name: str) -> DataLayout:
    roles(scenario)  # they are cached for the stack, so they must come from its own specs
    state = (scenario.now or {}).get(service.name)
    spec = state.specs.get(spec_name) if state else None
    if spec is not None:
        scenario = scenario.copy_with(services={**scenario.services, service.name: spec})
    return data_layout(scenario, service.name)
