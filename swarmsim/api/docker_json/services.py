"""Converts services and their specs to and from the Engine API's JSON (moby daemon/cluster/convert/service.go)."""

from collections.abc import Mapping
from dataclasses import fields, replace
from typing import Any

from .. import behaviour
from ..messages import ServiceStatus
from ..objects import Endpoint, Service, UpdateStatus
from ..specs import (
    DEFAULT_BEHAVIOUR,
    DEFAULT_MONITOR,
    DEFAULT_RESTART_DELAY,
    DEFAULT_STOP_GRACE,
    EndpointSpec,
    FailureAction,
    Global,
    GlobalJob,
    PortConfig,
    PublishMode,
    Replicated,
    ReplicatedJob,
    ResolutionMode,
    ServiceMode,
    ServiceSpec,
    TaskSpec,
    UpdateConfig,
    UpdateOrder,
)
from .directory import Directory
from .formats import Clock, enum_from_json, enum_to_json, format_time, meta, micros, nanos, omit_empty
from .shapes import STRINGS, UINT, UINT32, Always, InvalidJson, Json, Pointer, read
from .templates import TEMPLATE, template_from_json, template_to_json
from .unsimulated import apply_patch, make_patch

#: `x-sim` settings by image.
Images = Mapping[str, Mapping[str, Any]]

_UPDATE = {
    "Parallelism": Always(UINT),
    "Delay": int,
    "FailureAction": Always(str, "pause"),
    "Monitor": int,
    "MaxFailureRatio": Always(float),
    "Order": Always(str, "stop-first"),
}
PORT = {
    "Name": str,
    "Protocol": Always(str, "tcp"),
    "TargetPort": UINT32,
    "PublishedPort": UINT32,
    "PublishMode": Always(str, "ingress"),
}
SERVICE_SPEC = {
    "Name": str,
    "Labels": Always(STRINGS),
    "TaskTemplate": Always(TEMPLATE),
    "Mode": Always(
        {
            "Replicated": {"Replicas": Pointer(UINT)},
            "Global": {},
            "ReplicatedJob": {"MaxConcurrent": Pointer(UINT), "TotalCompletions": Pointer(UINT)},
            "GlobalJob": {},
        }
    ),
    "UpdateConfig": _UPDATE,
    "RollbackConfig": _UPDATE,
    "Networks": TEMPLATE["Networks"],  # deprecated, but docker-py's `create_service(networks=...)` sends it
    "EndpointSpec": {"Mode": Always(str, "vip"), "Ports": [PORT]},
}


def service_spec_from_json(
    data: Any, directory: Directory | None = None, current: ServiceSpec | None = None, images: Images | None = None
) -> ServiceSpec:
    """Parse the spec in a create or update request. The name may be empty; the manager validates the rest.

    `current` is the spec that an update replaces. Its registry credentials and container behaviour carry over.
    Without a `directory`, references to networks, secrets and configs are not checked.
    """
    data = read(data, SERVICE_SPEC, "ServiceSpec")
    template = data.pop("TaskTemplate")
    uses_deprecated_networks = "Networks" in data and "Networks" not in template
    if uses_deprecated_networks:
        template["Networks"] = data["Networks"]
    template = directory.with_names(template) if directory else template
    task = template_from_json(template)
    endpoint = data.get("EndpointSpec")
    spec = ServiceSpec(
        name=data.get("Name", ""),
        task=_keep_unchanged(task, current.task) if current else task,
        mode=_mode_from_json(data["Mode"]),
        labels=data["Labels"],
        update=_update_from_json(data.get("UpdateConfig")),
        rollback=_update_from_json(data.get("RollbackConfig")),
        endpoint=None if endpoint is None else _endpoint_from_json(endpoint),
    )
    # Our spec cannot hold fractions of a microsecond in the update settings, or the deprecated `Networks`. To preserve
    # them, store a patch that turns the JSON that we would generate into the JSON that was sent.
    generated = _updates_to_json(spec)
    sent = {key: data[key] for key in ("UpdateConfig", "RollbackConfig", "Networks") if key in data}
    if uses_deprecated_networks:  # the patch moves the networks out of the template again
        generated["TaskTemplate"] = {"Networks": template["Networks"]}
        sent |= {"TaskTemplate": {}, "Networks": template["Networks"]}
    spec = replace(spec, unsimulated=make_patch(generated, sent))
    return _with_simulator_fields(spec, current, images or {})


def service_spec_to_json(spec: ServiceSpec, directory: Directory | None = None, insert_defaults: bool = False) -> Json:
    """Return the JSON for a spec. Without a `directory`, networks, secrets and configs appear by name only."""
    template = template_to_json(spec.task)
    data = {
        **omit_empty(Name=spec.name),
        "Labels": dict(sorted(spec.labels.items())),
        "TaskTemplate": directory.with_ids(template) if directory else template,
        "Mode": _mode_to_json(spec.mode),
        **_updates_to_json(spec),
        **omit_empty(EndpointSpec=spec.endpoint and _endpoint_to_json(spec.endpoint)),
    }
    data = apply_patch(data, spec.unsimulated)
    if insert_defaults:
        _insert_defaults(data)
    return directory.with_ids(data) if directory else data


def service_to_json(
    service: Service,
    clock: Clock,
    directory: Directory,
    insert_defaults: bool = False,
    status: ServiceStatus | None = None,
) -> Json:
    data = {**meta(service, clock), "Spec": service_spec_to_json(service.spec, directory, insert_defaults)}
    if service.previous_spec is not None:
        data["PreviousSpec"] = service_spec_to_json(service.previous_spec, directory)
    data["Endpoint"] = _allocated_endpoint_to_json(service.endpoint, service.spec)
    if service.update_status is not None:
        data["UpdateStatus"] = _update_status_to_json(service.update_status, clock)
    if status is not None:
        counts = {"RunningTasks": status.running, "DesiredTasks": status.desired, "CompletedTasks": status.completed}
        data["ServiceStatus"] = counts
    if service.job_iteration is not None:
        last = format_time(clock(service.job_last_execution))
        data["JobStatus"] = {"JobIteration": omit_empty(Index=service.job_iteration), "LastExecution": last}
    return data


def _keep_unchanged(task: TaskSpec, current: TaskSpec) -> TaskSpec:
    """Return `task`, but keep each field of `current` that the client merely sent back unchanged.

    Some values, such as `isolation: default`, are equivalent but unequal after a round trip through JSON. That must not
    make the tasks outdated when a client only scales the service.
    """
    if task == current:
        return task
    try:
        echoed = template_from_json(template_to_json(current))
    except InvalidJson:
        return task
    unchanged = [field.name for field in fields(task) if getattr(task, field.name) == getattr(echoed, field.name)]
    return replace(task, **{name: getattr(current, name) for name in unchanged})


def _with_simulator_fields(spec: ServiceSpec, current: ServiceSpec | None, images: Images) -> ServiceSpec:
    """Set the container's `behaviour` and registry credentials, which the JSON lacks, starting from `current`.

    The `x-sim` settings that came from the old image and labels are reset to their defaults. Then those of the new
    image and labels are applied. All other settings are kept.
    """
    base, credentials = DEFAULT_BEHAVIOUR, None
    try:
        if current is not None:
            base, credentials = current.task.container.behaviour, current.task.container.credentials_sent_at
            base = replace(base, **{key: getattr(DEFAULT_BEHAVIOUR, key) for key in _x_sim_settings(current, images)})
        settings = _x_sim_settings(spec, images)
        new_behaviour = replace(base, **settings)
    except ValueError as error:
        raise InvalidJson(str(error)) from None
    if new_behaviour.run is None and "run" not in settings and isinstance(spec.mode, ReplicatedJob | GlobalJob):
        new_behaviour = replace(new_behaviour, run=(behaviour.DEFAULT_JOB_RUN_TIME, behaviour.DEFAULT_JOB_RUN_TIME))
    return spec.with_container(behaviour=new_behaviour, credentials_sent_at=credentials)


def _x_sim_settings(spec: ServiceSpec, images: Images) -> dict[str, Any]:
    container = spec.task.container
    settings = behaviour.merged_settings(container.image, images, spec.labels, container.labels)
    return {key: value for key, value in settings.items() if key not in behaviour.SERVE_READERS}


def _insert_defaults(data: Json) -> None:
    """Fill in SwarmKit's defaults (api/defaults `InterpolateService`)."""
    template = data["TaskTemplate"]
    if "ContainerSpec" in template:
        template["ContainerSpec"].setdefault("StopGracePeriod", nanos(DEFAULT_STOP_GRACE))
        template["ContainerSpec"].setdefault("DNSConfig", {})
    template.setdefault("Resources", {})
    template.setdefault("Placement", {})
    restart = template.setdefault("RestartPolicy", {"Condition": "any", "MaxAttempts": 0})
    restart.setdefault("Delay", nanos(DEFAULT_RESTART_DELAY))
    for key in ("UpdateConfig", "RollbackConfig"):
        data.setdefault(key, _update_to_json(UpdateConfig())).setdefault("Monitor", nanos(DEFAULT_MONITOR))


def _mode_from_json(data: Json) -> ServiceMode:
    if len(data) > 1:
        raise InvalidJson("must specify only one service mode")
    if "Global" in data:
        return Global()
    if "GlobalJob" in data:
        return GlobalJob()
    if "ReplicatedJob" in data:
        concurrent = _signed(data["ReplicatedJob"].get("MaxConcurrent", 1))
        return ReplicatedJob(concurrent, _signed(data["ReplicatedJob"].get("TotalCompletions", concurrent)))
    return Replicated(_signed(data.get("Replicated", {}).get("Replicas", 1)))


def _signed(count: int) -> int:
    """Cast a uint64 count to int64, as the manager does before it rejects negative counts."""
    return count - 2**64 if count >= 2**63 else count


def _mode_to_json(mode: ServiceMode) -> Json:
    if isinstance(mode, Replicated):
        return {"Replicated": {"Replicas": mode.replicas}}
    if isinstance(mode, ReplicatedJob):
        return {"ReplicatedJob": {"MaxConcurrent": mode.max_concurrent, "TotalCompletions": mode.total_completions}}
    return {type(mode).__name__: {}}


def _update_from_json(data: Json | None) -> UpdateConfig | None:
    if data is None:
        return None
    return UpdateConfig(
        data["Parallelism"],
        micros(data.get("Delay", 0)),
        enum_from_json(FailureAction, data["FailureAction"], "unrecognized update failure action {}"),
        micros(data.get("Monitor")),
        float(data["MaxFailureRatio"]),
        enum_from_json(UpdateOrder, data["Order"], "unrecognized update order {}"),
    )


def _updates_to_json(spec: ServiceSpec) -> Json:
    return omit_empty(
        UpdateConfig=spec.update and _update_to_json(spec.update),
        RollbackConfig=spec.rollback and _update_to_json(spec.rollback),
    )


def _update_to_json(config: UpdateConfig) -> Json:
    ratio = config.max_failure_ratio
    return {
        "Parallelism": config.parallelism,
        **omit_empty(Delay=nanos(config.delay)),
        "FailureAction": enum_to_json(config.failure_action),
        **omit_empty(Monitor=nanos(config.monitor)),
        "MaxFailureRatio": int(ratio) if ratio == int(ratio) else ratio,
        "Order": enum_to_json(config.order),
    }


def _update_status_to_json(status: UpdateStatus, clock: Clock) -> Json:
    return omit_empty(
        State=status.state and status.state.name.lower(),
        StartedAt=format_time(clock(status.started_at)),
        CompletedAt=status.completed_at is not None and format_time(clock(status.completed_at)),
        Message=status.message,
    )


def _endpoint_from_json(data: Json) -> EndpointSpec:
    mode = enum_from_json(ResolutionMode, data["Mode"], "invalid resolution mode: {quoted}")
    return EndpointSpec(mode, tuple(map(port_from_json, data.get("Ports", ()))))


def _endpoint_to_json(spec: EndpointSpec) -> Json:
    return omit_empty(Mode=enum_to_json(spec.mode), Ports=[port_to_json(port) for port in spec.ports])


def port_from_json(data: Json) -> PortConfig:
    """Parse a port. As in the engine, an unknown protocol means tcp, and an unknown mode means ingress."""
    protocol = data["Protocol"].lower()
    return PortConfig(
        data.get("Name", ""),
        protocol if protocol in ("udp", "sctp") else "tcp",
        data.get("TargetPort", 0),
        data.get("PublishedPort", 0),
        PublishMode.HOST if data["PublishMode"].lower() == "host" else PublishMode.INGRESS,
    )


def port_to_json(port: PortConfig) -> Json:
    return omit_empty(
        Name=port.name,
        Protocol=port.protocol,
        TargetPort=port.target_port,
        PublishedPort=port.published_port,
        PublishMode=enum_to_json(port.publish_mode),
    )


def _allocated_endpoint_to_json(endpoint: Endpoint | None, spec: ServiceSpec) -> Json:
    if endpoint is None:
        return {"Spec": {}}
    return {
        "Spec": {} if spec.endpoint is None else _endpoint_to_json(endpoint.spec),
        **omit_empty(
            Ports=[port_to_json(port) for port in endpoint.ports],
            VirtualIPs=[omit_empty(NetworkID=network, Addr=address) for network, address in endpoint.virtual_ips],
        ),
    }
