"""Decides which `x-sim` settings describe the containers that run before a deploy, and that a rollback brings back.

The running containers keep the settings of the starting point: those in the older file, or in the labels on a swarm.
The new files fill in what is missing, and a given time wins over a measured one. However, settings that make containers
fail describe a broken new version and not the running one, so then only `stop` is filled in.

If the deploy keeps a service's containers, working new settings correct the old ones. The settings about host paths
describe the nodes, and `role` and `accept` the user's present view, so these always come from the new files.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from swarmsim.api.behaviour import DEFAULT_JOB_RUN_TIME, SETTINGS
from swarmsim.api.health import Health, first_verdict, health_check
from swarmsim.api.specs import ContainerBehaviour, GlobalJob, ReplicatedJob, ServiceSpec
from swarmsim.scenario.compose.measured import MEASURED, START_KEYS, measured_in_use, updated

_ALWAYS_NEW = ("paths", "missing", "shared", "role", "accept")

#: A service's parsed `x-sim` settings.
Settings = Mapping[str, Any]


def would_fail(spec: ServiceSpec, settings: Settings) -> bool:
    """Return whether containers of this spec do not keep running with the given settings."""
    behaviour = ContainerBehaviour(**{key: value for key, value in settings.items() if key in SETTINGS})
    check = health_check(replace(spec.task.container, behaviour=behaviour))
    ready_after = max(behaviour.health or behaviour.listen)
    is_too_slow = check is not None and first_verdict(check, ready_after).health is Health.UNHEALTHY
    limit = spec.task.resources.limits.memory_bytes if spec.task.resources else 0
    is_job = isinstance(spec.mode, ReplicatedJob | GlobalJob)
    exits = bool(behaviour.exit) if is_job else behaviour.run is not None
    return behaviour.fail != "none" or exits or is_too_slow or 0 < limit < behaviour.memory


def old_settings(own: Settings, new: Settings, *, new_fails: bool, is_replaced: bool) -> dict[str, Any]:
    """Return the settings of the running containers, from those of the starting point and those of the new files."""
    kept = {key: value for key, value in own.items() if key not in _ALWAYS_NEW}
    if new_fails:
        settings = {key: new[key] for key in ("stop", *_ALWAYS_NEW) if key in new} | kept
    elif is_replaced:
        own_start = START_KEYS if kept.keys() & START_KEYS else ()
        settings = {key: value for key, value in new.items() if key not in own_start} | kept
    else:
        settings = dict(new)
    return settings | {MEASURED: updated(own.get(MEASURED, {}), new.get(MEASURED, {}))}


def behaviour_of(spec: ServiceSpec, settings: Settings) -> ContainerBehaviour:
    """Return the behaviour that the settings give to containers of this spec. A job gets the default run time."""
    given = {key: value for key, value in settings.items() if key in SETTINGS}
    behaviour = ContainerBehaviour(**given)
    if isinstance(spec.mode, ReplicatedJob | GlobalJob) and "run" not in given:
        behaviour = replace(behaviour, run=(DEFAULT_JOB_RUN_TIME, DEFAULT_JOB_RUN_TIME))
    check = health_check(replace(spec.task.container, behaviour=behaviour))
    return replace(behaviour, **measured_in_use(settings, check))


def with_stop_of(old: Settings, new: Settings) -> dict[str, Any]:
    """Return the settings of the times that a deploy takes: the stop of the old containers and the start of the new."""
    measured_stop = {key: value for key, value in old.get(MEASURED, {}).items() if key in ("stop", "stops")}
    given_stop = {"stop": old["stop"]} if "stop" in old else {}
    return {**new, **given_stop, MEASURED: {**new.get(MEASURED, {}), **measured_stop}}
