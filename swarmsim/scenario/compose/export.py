"""Converts specs to Compose keys for `swarmsim import`. This is the inverse of `convert.py`.

Values that equal Docker's defaults are omitted. `omit_empty` drops false and empty values, so passing it `key=a and b`
sets the key to `b` only if `a` is true. The values of environment variables and most options of log drivers and volume
drivers are also omitted, because they often contain credentials.
"""

import re
from collections.abc import Iterable, Mapping
from typing import Any

from swarmsim.api.docker_json.formats import enum_to_json, omit_empty
from swarmsim.api.docker_json.networks import VXLAN_IDS
from swarmsim.api.specs import (
    DEFAULT_MONITOR,
    DEFAULT_RESTART_DELAY,
    ContainerSpec,
    Driver,
    FileReference,
    Global,
    HealthConfig,
    Mount,
    NetworkSpec,
    Placement,
    PortConfig,
    PublishMode,
    Replicated,
    ReplicatedJob,
    ResourceRequirements,
    Resources,
    RestartCondition,
    RestartPolicy,
    ServiceMode,
    ServiceSpec,
    UpdateConfig,
)
from swarmsim.api.values import Micros, format_duration

Keys = dict[str, Any]

_DEFAULT_GRACE_PERIOD = 10_000_000
#: The options of log drivers that are safe to copy.
_LOG_OPTIONS = ("max-size", "max-file", "compress", "mode", "max-buffer-size", "tag")


def service_keys(spec: ServiceSpec) -> Keys:
    """Return the Compose keys of a service. Dollar signs are not yet escaped."""
    task, container = spec.task, spec.task.container
    networks = {
        network.target: omit_empty(aliases=_unique(network.aliases), driver_opts=dict(network.driver_opts))
        for network in task.networks
    }
    resources = task.resources or ResourceRequirements()
    deploy = omit_empty(
        placement=_placement(task.placement or Placement()),
        resources=omit_empty(limits=_amounts(resources.limits), reservations=_amounts(resources.reservations)),
        restart_policy=_restart(task.restart or RestartPolicy()),
        update_config=_update(spec.update or UpdateConfig()),
        rollback_config=_update(spec.rollback or UpdateConfig()),
        endpoint_mode=spec.endpoint and spec.endpoint.mode and enum_to_json(spec.endpoint.mode),
        labels=dict(spec.labels),
    )
    return {
        "image": container.image,
        **omit_empty(
            deploy={**_mode(spec.mode), **deploy},
            ports=[_port(port) for port in spec.endpoint.ports] if spec.endpoint else None,
            networks=networks if any(networks.values()) else list(networks),
            logging=task.log_driver and _logging(task.log_driver),
        ),
        **_container(container),
    }


def volume_keys(mount: Mount) -> Keys:
    """Return the item of the top-level `volumes` section for a named volume."""
    kind = dict(mount.options.get("driver_opts", {})).get("type")
    return omit_empty(driver=mount.volume_driver, driver_opts=omit_empty(type=kind), labels=mount.options.get("labels"))


def network_keys(spec: NetworkSpec) -> Keys:
    return omit_empty(
        driver=spec.driver != "overlay" and spec.driver,
        driver_opts={key: value for key, value in spec.driver_opts.items() if key != VXLAN_IDS},
        internal=spec.internal,
        attachable=spec.attachable,
        ipam=omit_empty(config=[{"subnet": pool.subnet} for pool in spec.ipam]),
        labels=dict(spec.labels),
    )


def escaped(value: Any) -> Any:
    """Return the value with every dollar sign doubled, so that it is not read as a variable."""
    if isinstance(value, Mapping):
        return {key: escaped(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [escaped(item) for item in value]
    return value.replace("$", "$$") if isinstance(value, str) else value


def format_byte_size(count: int) -> str:
    """Format a number of bytes exactly, in the largest unit that divides it."""
    power = next(power for power in (4, 3, 2, 1, 0) if count % 1024**power == 0)
    return f"{count // 1024**power}{('B', 'KiB', 'MiB', 'GiB', 'TiB')[power]}"


def _unique(texts: Iterable[str]) -> list[str]:
    """Remove duplicates, which the engine accepts in some lists but Compose does not."""
    return list(dict.fromkeys(texts))


def _duration(time: Micros | None, default: Micros | None = None) -> str | None:
    """Format a duration for Go, which has no unit for days. Return None if it is the default."""
    if time is None or time == default:
        return None
    text = format_duration(time)
    return f"{time // 1_000_000}s" if "d" in text else text


def _container(spec: ContainerSpec) -> Keys:
    options = {key: _unique(value) if isinstance(value, tuple) else value for key, value in spec.options.items()}
    options.pop("credential_spec", None)
    hosts = [line.split() for line in options.pop("extra_hosts", ())]  # as in /etc/hosts: an address, then names
    return {
        **omit_empty(
            entrypoint=list(spec.command),
            command=list(spec.args),
            hostname=spec.hostname,
            environment=_unique(filter(None, (variable.partition("=")[0] for variable in spec.env))),
            working_dir=spec.dir,
            user=spec.user,
            volumes=[_mount(mount) for mount in spec.mounts],
            secrets=[_reference(secret) for secret in spec.secrets],
            configs=[_reference(config) for config in spec.configs],
            healthcheck=spec.healthcheck and _health(spec.healthcheck),
            stop_grace_period=_duration(spec.stop_grace_period, _DEFAULT_GRACE_PERIOD),
            stop_signal=spec.stop_signal,
            init=spec.init,
            isolation=spec.isolation,
            extra_hosts=_unique(f"{name}:{line[0]}" for line in hosts for name in line[1:]),
            labels=dict(spec.labels),
        ),
        **options,
    }


def _logging(driver: Driver) -> Keys:
    options = {key: text for key, text in driver.options.items() if key in _LOG_OPTIONS}
    return omit_empty(driver=driver.name, options=options)


def _health(check: HealthConfig) -> Keys:
    if check.test == ("NONE",):
        return {"disable": True}
    times = {key: _duration(getattr(check, key)) for key in ("interval", "timeout", "start_period", "start_interval")}
    return omit_empty(test=list(check.test), **times, retries=check.retries)


def _mount(mount: Mount) -> Keys | str:
    """Return the short form `SOURCE:TARGET[:ro]` if it can express the mount, and otherwise the long form."""
    options = mount.options
    extra = omit_empty(
        consistency=mount.consistency,
        bind=omit_empty(propagation=options.get("propagation")),
        volume=omit_empty(nocopy=options.get("nocopy"), subpath=options.get("subpath")),
        tmpfs=omit_empty(size=options.get("size")),
    )
    source_pattern = {"bind": r"/[^:]*", "volume": r"\w[\w.-]+"}.get(mount.type)
    has_plain_source = source_pattern and re.fullmatch(source_pattern, mount.source)
    if has_plain_source and re.fullmatch(r"/[^:]*", mount.target) and not extra:
        return f"{mount.source}:{mount.target}{':ro' if mount.read_only else ''}"
    keys = omit_empty(source=mount.source, target=mount.target, read_only=mount.read_only)
    return {"type": mount.type, **keys, **extra}


def _reference(file: FileReference) -> Keys | str:
    default = FileReference(file.name, file.name)
    fields = ("target", "uid", "gid", "mode")
    keys = {key: getattr(file, key) for key in fields if getattr(file, key) != getattr(default, key)}
    return {"source": file.name, **keys} if keys else file.name


def _port(port: PortConfig) -> Keys | str:
    protocol = "" if port.protocol == "tcp" else port.protocol
    if port.publish_mode is PublishMode.INGRESS and port.published_port and port.target_port:
        return f"{port.published_port}:{port.target_port}" + (f"/{protocol}" if protocol else "")
    mode = port.publish_mode and enum_to_json(port.publish_mode)
    return {"target": port.target_port, **omit_empty(published=port.published_port, protocol=protocol, mode=mode)}


def _mode(mode: ServiceMode) -> Keys:
    if isinstance(mode, Replicated):
        return {"replicas": mode.replicas}
    if isinstance(mode, ReplicatedJob):
        return {"mode": "replicated-job", "replicas": mode.total_completions}
    return {"mode": "global" if isinstance(mode, Global) else "global-job"}


def _placement(placement: Placement) -> Keys:
    return omit_empty(
        constraints=list(placement.constraints),
        preferences=[{"spread": descriptor} for descriptor in placement.preferences],
        max_replicas_per_node=placement.max_replicas,
    )


def _amounts(amounts: Resources) -> Keys:
    generic = [{"kind": resource.kind, "value": resource.count or len(resource.names)} for resource in amounts.generic]
    return omit_empty(
        cpus=amounts.nano_cpus and f"{amounts.nano_cpus / 1e9:.9f}".rstrip("0").rstrip("."),
        memory=amounts.memory_bytes and format_byte_size(amounts.memory_bytes),
        pids=amounts.pids,
        generic_resources=[{"discrete_resource_spec": resource} for resource in generic],
    )


def _restart(policy: RestartPolicy) -> Keys:
    return omit_empty(
        condition=policy.condition is not RestartCondition.ANY and enum_to_json(policy.condition),
        delay=_duration(policy.delay, DEFAULT_RESTART_DELAY),
        max_attempts=policy.max_attempts,
        window=_duration(policy.window, 0),
    )


def _update(config: UpdateConfig) -> Keys:
    return {
        **({} if config.parallelism == 1 else {"parallelism": config.parallelism}),
        **omit_empty(
            delay=_duration(config.delay, 0),
            failure_action=config.failure_action and enum_to_json(config.failure_action),
            monitor=_duration(config.monitor, DEFAULT_MONITOR),
            max_failure_ratio=config.max_failure_ratio,
            order=config.order and enum_to_json(config.order),
        ),
    }
