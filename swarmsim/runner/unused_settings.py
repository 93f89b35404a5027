"""Finds the `--set` options that had no effect on a run (docs/checks.md#warnings).

A setting has no effect if the scenario is the same without it. That covers a value that the file already has, a
default, an unused variable, and a Compose key that a swarm ignores. Other settings matter only in a situation that the
run may never reach, such as an update.
"""

from collections.abc import Iterator, Mapping
from dataclasses import fields, is_dataclass, replace
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from pydantic import BaseModel

from swarmsim.analysis.checks.warnings import SETTING, Unused
from swarmsim.api.states import UpdateState
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.language.schema import COMPOSE_KEYS
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.trace.events import RestartRefused, RestartScheduled, ServiceChanged
from .unused import acts_of

if TYPE_CHECKING:
    from swarmsim.scenario.loader import Scenario
    from swarmsim.world.cluster import Cluster

#: Keys of a service that apply only in one situation, and the message to show if that situation did not arise.
CONDITIONAL_KEYS = {
    "deploy.update_config": "the service had no rolling update",
    "deploy.rollback_config": "the service was not rolled back",
    "deploy.restart_policy": "no task of the service had to be replaced",
    "stop_grace_period": "no container of the service was stopped",
    "healthcheck": "no container of the service ran with a health check",
}


def unused_settings(scenario: Scenario, cluster: Cluster) -> Iterator[Unused]:
    settings = scenario.origin.overrides.settings()
    for n, setting in enumerate(settings):
        if n in _without_effect(scenario):
            yield Unused(SETTING, setting.path, "the scenario is the same without it")
            continue
        for name in scenario.services:
            path_in_service = setting.path.removeprefix(f"services.{scenario.stack.short_name(name)}.")
            key = next((key for key in CONDITIONAL_KEYS if f"{path_in_service}.".startswith(f"{key}.")), None)
            if key is not None and not _was_applied(key, scenario, name, cluster):
                yield Unused(SETTING, setting.path, CONDITIONAL_KEYS[key])


def _was_applied(key: str, scenario: Scenario, service: str, cluster: Cluster) -> bool:
    """Return True if the run reached the situation in which this key of `CONDITIONAL_KEYS` applies to the service."""
    acts = {act for act, _ in acts_of(cluster).get(service, ())}
    events = (recorded.event for recorded in cluster.trace)
    if key == "stop_grace_period":
        return "stop" in acts
    if key == "healthcheck":
        check = scenario.services[service].task.container.healthcheck
        # Removing a check also counts as an effect.
        return "health" in acts or check is None or check.test[:1] == ("NONE",)
    if key == "deploy.restart_policy":
        restarts = (event for event in events if isinstance(event, RestartScheduled | RestartRefused))
        return any(event.name.startswith(f"{service}.") for event in restarts)
    states = {event.update for event in events if isinstance(event, ServiceChanged) and event.service == service}
    return (UpdateState.UPDATING if key == "deploy.update_config" else UpdateState.ROLLBACK_STARTED) in states


@lru_cache(maxsize=1)  # a sweep runs one scenario with many seeds
def _without_effect(scenario: Scenario) -> frozenset[int]:
    """Return the indexes of the settings without which the scenario is the same."""
    file, overrides, is_changed = scenario.origin
    if is_changed:
        return frozenset()  # loading the file again would not give this scenario
    indexes, content = set(), _content(scenario)
    for n, setting in enumerate(overrides.settings()):
        if setting.keys[0] == "env" and setting.keys[-1] in repr(scenario.data.get("timeline")):
            continue  # an entry may use the variable when it begins
        others = replace(overrides, set=overrides.set[:n] + overrides.set[n + 1 :])
        try:
            if _content(RunSpec(file, others).load()) == content:
                indexes.add(n)
        except SwarmsimError:
            pass  # the scenario is invalid without this setting
    return frozenset(indexes)


def _content(scenario: Scenario) -> Any:
    """Return the parts of a scenario that affect a run, with defaults filled in for the cluster and the services."""
    stacks = [scenario.stack, *scenario.deploys.values()]
    objects = [(stack.services, stack.networks, stack.secrets, stack.configs) for stack in stacks]
    resolved_keys = ("cluster", "env", "stack", "depends_on", "seed", *COMPOSE_KEYS)
    rest = {key: value for key, value in scenario.data.items() if key not in resolved_keys and value not in (None, [])}
    stack = scenario.data.get("stack")
    options = {k: v for k, v in stack.items() if k not in ("file", "set")} if isinstance(stack, Mapping) else {}
    return _plain([scenario.cluster, scenario.hosts, scenario.seed, objects, rest, options])


def _plain(value: Any) -> Any:
    """Convert a value to plain data with every field, because `==` on specs ignores some, such as `x-sim`."""
    if is_dataclass(value):
        return type(value), [_plain(getattr(value, field.name)) for field in fields(value)]
    if isinstance(value, BaseModel):
        return _plain(vars(value))
    if isinstance(value, Mapping):
        return {key: _plain(item) for key, item in value.items()}
    return [_plain(item) for item in value] if isinstance(value, list | tuple) else value
