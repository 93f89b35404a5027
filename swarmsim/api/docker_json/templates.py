"""Converts task specs ("task templates") to and from the Engine API's JSON (moby daemon/cluster/convert/service.go)."""

import json
from dataclasses import replace

from ..specs import (
    NO_CONTAINER,
    GenericResource,
    GenericRuntimeSpec,
    NetworkAttachmentConfig,
    Placement,
    Platform,
    ResourceRequirements,
    Resources,
    RestartCondition,
    RestartPolicy,
    TaskSpec,
)
from .containers import CONTAINER, DRIVER, container_from_json, container_to_json, driver_from_json, driver_to_json
from .formats import enum_from_json, enum_to_json, micros, nanos, omit_empty
from .shapes import STRINGS, UINT, Always, InvalidJson, Json, Pointer, read
from .unsimulated import apply_patch, make_patch

GENERIC = [{"NamedResourceSpec": {"Kind": str, "Value": str}, "DiscreteResourceSpec": {"Kind": str, "Value": int}}]
PLATFORM = {"Architecture": str, "OS": str}
TEMPLATE = {
    "ContainerSpec": CONTAINER,
    "PluginSpec": {
        "Name": str,
        "Remote": str,
        "Privileges": [{"Name": str, "Description": str, "Value": [str]}],
        "Disabled": bool,
        "Env": [str],
    },
    "NetworkAttachmentSpec": {"ContainerID": Always(str)},
    "Resources": {
        "Limits": {"NanoCPUs": int, "MemoryBytes": int, "Pids": int},
        "Reservations": {"NanoCPUs": int, "MemoryBytes": int, "GenericResources": GENERIC},
        "SwapBytes": Pointer(int),
        "MemorySwappiness": Pointer(int),
    },
    "RestartPolicy": {
        "Condition": Always(str, "any"),
        "Delay": Pointer(int),
        "MaxAttempts": Always(UINT),
        "Window": Pointer(int),
    },
    "Placement": {
        "Constraints": [str],
        "Preferences": [{"Spread": {"SpreadDescriptor": Always(str)}}],
        "MaxReplicas": UINT,
        "Platforms": [PLATFORM],
    },
    "Networks": [{"Target": str, "Aliases": [str], "DriverOpts": STRINGS}],
    "LogDriver": DRIVER,
    "ForceUpdate": Always(UINT),
    "Runtime": Always(str, "container"),
}

#: A cache of JSON by `id(spec)`, because clients poll and all tasks of a service share one spec. Specs are not
#: hashable. Each value references its spec, so that the id cannot be reused.
_json_cache: dict[int, tuple[TaskSpec, str]] = {}
_MAX_CACHE_SIZE = 4096


def template_from_json(data: Json) -> TaskSpec:
    """Build a spec from `data`, which must have been normalized with `TEMPLATE` and must refer to networks by name."""
    runtime = _runtime(data)
    resources, restart, placement = (data.get(key) for key in ("Resources", "RestartPolicy", "Placement"))
    networks = tuple(
        NetworkAttachmentConfig(item.get("Target", ""), tuple(item.get("Aliases", ())), item.get("DriverOpts", {}))
        for item in data.get("Networks", ())
    )
    spec = TaskSpec(
        NO_CONTAINER if runtime else container_from_json(data["ContainerSpec"]),
        None if resources is None else _requirements_from_json(resources),
        None if restart is None else _restart_from_json(restart),
        None if placement is None else _placement_from_json(placement),
        driver_from_json(data.get("LogDriver")),
        networks,
        data["ForceUpdate"],
        runtime,
    )
    return replace(spec, unsimulated=make_patch(template_to_json(spec), data))


def template_to_json(spec: TaskSpec) -> Json:
    """Return the JSON for a spec, with names instead of IDs. The caller may modify the result."""
    if id(spec) not in _json_cache:
        if len(_json_cache) >= _MAX_CACHE_SIZE:
            _json_cache.clear()
        _json_cache[id(spec)] = spec, json.dumps(_build_json(spec))
    _, text = _json_cache[id(spec)]
    data: Json = json.loads(text)
    return data


def _build_json(spec: TaskSpec) -> Json:
    resources, restart, placement = spec.resources, spec.restart, spec.placement
    data: Json = {
        "Resources": resources and _requirements_to_json(resources),
        "RestartPolicy": restart and _restart_to_json(restart),
        "Placement": placement and _placement_to_json(placement),
        "Networks": [{"Target": n.target, "Aliases": n.aliases, "DriverOpts": n.driver_opts} for n in spec.networks],
        "LogDriver": driver_to_json(spec.log_driver),
        "ForceUpdate": spec.force_update,
    }
    if spec.runtime is None:
        data["ContainerSpec"] = container_to_json(spec.container)
    else:
        data["Runtime"] = spec.runtime.kind
    return apply_patch(read(data, TEMPLATE), spec.unsimulated)


def _runtime(data: Json) -> GenericRuntimeSpec | None:
    runtime = data["Runtime"]
    if runtime not in ("container", "plugin"):
        raise InvalidJson("unsupported runtime")
    if f"{runtime.capitalize()}Spec" not in data:
        raise InvalidJson("mismatched Runtime and *Spec fields")
    if runtime == "container":
        return None
    return GenericRuntimeSpec(runtime, ("types.docker.com/RuntimePlugin", json.dumps(data["PluginSpec"]).encode()))


def resources_from_json(data: Json) -> Resources:
    generic: list[GenericResource] = []
    for item in data.get("GenericResources", ()):
        if "DiscreteResourceSpec" in item:
            discrete = item["DiscreteResourceSpec"]
            generic.append(GenericResource(discrete.get("Kind", ""), discrete.get("Value", 0)))
        elif "NamedResourceSpec" in item:
            kind, name = (item["NamedResourceSpec"].get(key, "") for key in ("Kind", "Value"))
            if generic and generic[-1].kind == kind and generic[-1].names:  # merge consecutive names of one kind
                generic[-1] = GenericResource(kind, names=(*generic[-1].names, name))
            else:
                generic.append(GenericResource(kind, names=(name,)))
    return Resources(data.get("NanoCPUs", 0), data.get("MemoryBytes", 0), tuple(generic), data.get("Pids", 0))


def resources_to_json(resources: Resources) -> Json:
    return omit_empty(
        NanoCPUs=resources.nano_cpus,
        MemoryBytes=resources.memory_bytes,
        Pids=resources.pids,
        GenericResources=generic_to_json(resources.generic),
    )


def generic_to_json(resources: tuple[GenericResource, ...]) -> list[Json]:
    items: list[Json] = []
    for resource in resources:
        items += [{"NamedResourceSpec": {"Kind": resource.kind, "Value": name}} for name in resource.names]
        if not resource.names:
            items.append({"DiscreteResourceSpec": omit_empty(Kind=resource.kind, Value=resource.count)})
    return items


def _requirements_from_json(data: Json) -> ResourceRequirements:
    """Parse the limits and reservations. Hosts have no swap, so the settings for it stay in `unsimulated`."""
    if "SwapBytes" in data and not data.get("Limits", {}).get("MemoryBytes"):
        raise InvalidJson("memory swap provided, but no memory-limit was set")
    return ResourceRequirements(*(resources_from_json(data.get(key, {})) for key in ("Limits", "Reservations")))


def _requirements_to_json(spec: ResourceRequirements) -> Json:
    return omit_empty(Limits=resources_to_json(spec.limits), Reservations=resources_to_json(spec.reservations))


def _restart_from_json(data: Json) -> RestartPolicy:
    condition = enum_from_json(RestartCondition, data["Condition"], "invalid RestartCondition: {quoted}")
    return RestartPolicy(condition, micros(data.get("Delay")), data["MaxAttempts"], micros(data.get("Window")))


def _restart_to_json(policy: RestartPolicy) -> Json:
    return {
        "Condition": enum_to_json(policy.condition),
        "Delay": nanos(policy.delay),
        "MaxAttempts": policy.max_attempts,
        "Window": nanos(policy.window),
    }


def _placement_from_json(data: Json) -> Placement:
    spreads = tuple(item["Spread"]["SpreadDescriptor"] for item in data.get("Preferences", ()) if "Spread" in item)
    platforms = tuple(Platform(item.get("OS", ""), item.get("Architecture", "")) for item in data.get("Platforms", ()))
    return Placement(tuple(data.get("Constraints", ())), spreads, data.get("MaxReplicas", 0), platforms)


def _placement_to_json(placement: Placement) -> Json:
    return {
        "Constraints": placement.constraints,
        "Preferences": [{"Spread": {"SpreadDescriptor": descriptor}} for descriptor in placement.preferences],
        "MaxReplicas": placement.max_replicas,
        "Platforms": [{"Architecture": platform.architecture, "OS": platform.os} for platform in placement.platforms],
    }
