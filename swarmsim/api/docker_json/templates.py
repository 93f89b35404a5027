"""Task specs, which Docker calls task templates (moby daemon/cluster/convert/service.go)."""

from __future__ import annotations

import json
from dataclasses import replace

from ..specs import (
    NO_CONTAINER,
    GenericResource,
    GenericRuntimeSpec,
    NetworkAttachmentConfig,
    NetworkAttachmentSpec,
    Placement,
    Platform,
    ResourceRequirements,
    Resources,
    RestartCondition,
    RestartPolicy,
    TaskSpec,
)
from .containers import CONTAINER, DRIVER, container_from_json, container_to_json, driver_from_json, driver_to_json
from .formats import given, member, micros, nanos, word
from .shapes import STRINGS, UINT, Always, InvalidJson, Json, Pointer, read
from .unsimulated import difference, restored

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

#: Clients poll, and all tasks of a service share one spec. Specs cannot be hashed, so the key is the identity; holding
#: the spec keeps that from being reused.
_written: dict[int, tuple[TaskSpec, str]] = {}
_MAX_WRITTEN = 4096


def template_from_json(data: Json) -> TaskSpec:
    """`data` has been read with the shape `TEMPLATE`, and refers to networks by name."""
    runtime = _runtime(data)
    resources, restart, placement = (data.get(key) for key in ("Resources", "RestartPolicy", "Placement"))
    spec = TaskSpec(
        NO_CONTAINER if runtime else container_from_json(data["ContainerSpec"]),
        None if resources is None else _requirements_from_json(resources),
        None if restart is None else _restart_from_json(restart),
        None if placement is None else _placement_from_json(placement),
        driver_from_json(data.get("LogDriver")),
        tuple(
            NetworkAttachmentConfig(one.get("Target", ""), tuple(one.get("Aliases", ())), one.get("DriverOpts", {}))
            for one in data.get("Networks", ())
        ),
        data["ForceUpdate"],
        runtime,
    )
    return replace(spec, unsimulated=difference(template_to_json(spec), data))


def template_to_json(spec: TaskSpec) -> Json:
    """With names in place of IDs. The caller may change the result."""
    known = _written.get(id(spec))
    if known is None:
        if len(_written) >= _MAX_WRITTEN:
            _written.clear()
        known = _written[id(spec)] = spec, json.dumps(_write(spec))
    data: Json = json.loads(known[1])
    return data


def _write(spec: TaskSpec) -> Json:
    resources, restart, placement = spec.resources, spec.restart, spec.placement
    data: Json = {
        "Resources": resources
        and given(Limits=resources_to_json(resources.limits), Reservations=resources_to_json(resources.reservations)),
        "RestartPolicy": restart and _restart_to_json(restart),
        "Placement": placement and _placement_to_json(placement),
        "Networks": [{"Target": n.target, "Aliases": n.aliases, "DriverOpts": n.driver_opts} for n in spec.networks],
        "LogDriver": driver_to_json(spec.log_driver),
        "ForceUpdate": spec.force_update,
    }
    if spec.runtime is None:
        data["ContainerSpec"] = container_to_json(spec.container)
    elif isinstance(spec.runtime, NetworkAttachmentSpec):
        data |= {"Runtime": "attachment", "NetworkAttachmentSpec": {"ContainerID": spec.runtime.container_id}}
    else:
        data["Runtime"] = spec.runtime.kind
    return restored(read(data, TEMPLATE), spec.unsimulated)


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
            one = item["DiscreteResourceSpec"]
            generic.append(GenericResource(one.get("Kind", ""), one.get("Value", 0)))
        elif "NamedResourceSpec" in item:
            kind, name = (item["NamedResourceSpec"].get(key, "") for key in ("Kind", "Value"))
            before = generic.pop().names if generic and generic[-1].kind == kind and generic[-1].names else ()
            generic.append(GenericResource(kind, names=(*before, name)))
    return Resources(data.get("NanoCPUs", 0), data.get("MemoryBytes", 0), tuple(generic), data.get("Pids", 0))


def resources_to_json(resources: Resources) -> Json:
    return given(
        NanoCPUs=resources.nano_cpus,
        MemoryBytes=resources.memory_bytes,
        Pids=resources.pids,
        GenericResources=generic_to_json(resources.generic),
    )


def generic_to_json(resources: tuple[GenericResource, ...]) -> list[Json]:
    found: list[Json] = []
    for one in resources:
        found += [{"NamedResourceSpec": {"Kind": one.kind, "Value": name}} for name in one.names]
        if not one.names:
            found.append({"DiscreteResourceSpec": given(Kind=one.kind, Value=one.count)})
    return found


def _requirements_from_json(data: Json) -> ResourceRequirements:
    return ResourceRequirements(*(resources_from_json(data.get(key, {})) for key in ("Limits", "Reservations")))


def _restart_from_json(data: Json) -> RestartPolicy:
    condition = member(RestartCondition, data["Condition"], "invalid RestartCondition: {quoted}")
    return RestartPolicy(condition, micros(data.get("Delay")), data["MaxAttempts"], micros(data.get("Window")))


def _restart_to_json(policy: RestartPolicy) -> Json:
    return {
        "Condition": word(policy.condition),
        "Delay": nanos(policy.delay),
        "MaxAttempts": policy.max_attempts,
        "Window": nanos(policy.window),
    }


def _placement_from_json(data: Json) -> Placement:
    return Placement(
        tuple(data.get("Constraints", ())),
        tuple(one["Spread"]["SpreadDescriptor"] for one in data.get("Preferences", ()) if "Spread" in one),
        data.get("MaxReplicas", 0),
        tuple(Platform(one.get("OS", ""), one.get("Architecture", "")) for one in data.get("Platforms", ())),
    )


def _placement_to_json(placement: Placement) -> Json:
    return {
        "Constraints": placement.constraints,
        "Preferences": [{"Spread": {"SpreadDescriptor": one}} for one in placement.preferences],
        "MaxReplicas": placement.max_replicas,
        "Platforms": [{"Architecture": one.architecture, "OS": one.os} for one in placement.platforms],
    }
