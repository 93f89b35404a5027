"""Validates specs with SwarmKit's rules and error messages (manager/controlapi/service.go, secret.go, common.go).

Each `check_` function raises an `ApiError` with the gRPC status code that SwarmKit returns.
"""

import re
from collections.abc import Iterable
from typing import Any, NamedTuple

from swarmsim.api.constraints import ConstraintError, parse_constraints
from swarmsim.api.ids import by_id
from swarmsim.api.objects import Config, Secret, Service
from swarmsim.api.specs import (
    ConfigSpec,
    ContainerSpec,
    EndpointSpec,
    FileReference,
    Global,
    GlobalJob,
    HealthConfig,
    PublishMode,
    Replicated,
    ReplicatedJob,
    ResolutionMode,
    Resources,
    SecretSpec,
    ServiceSpec,
    TaskSpec,
    UpdateConfig,
)
from swarmsim.errors import ApiError
from .templates import TemplateError, check_templates

# SwarmKit's `^[a-zA-Z0-9](?:[-_]*[A-Za-z0-9]+)*$`, rewritten so that it cannot take exponential time.
_DNS_NAME = re.compile(r"[a-zA-Z0-9]+(?:[-_]+[A-Za-z0-9]+)*")
# [domain[:port]/]path[:tag][@digest]: enough of distribution/reference's grammar to catch typos.
_PATH = r"[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*"
_DOMAIN = r"(?:[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?)(?:\.[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?)*(?::[0-9]+)?"
_TAG = r"\w[\w.-]{0,127}"
_DIGEST = r"[A-Za-z][A-Za-z0-9]*:[0-9a-fA-F]{32,}"
_IMAGE = re.compile(rf"(?:{_DOMAIN}/)?{_PATH}(?:/{_PATH})*(?::{_TAG})?(?:@{_DIGEST})?", re.ASCII)
_IMAGE_ID = re.compile(r"[a-f0-9]{64}")  # not a valid image reference
MIN_NANO_CPUS = 1_000_000
MAX_SECRET_SIZE = 500 * 1024  # bytes (api/validation/secrets.go)
MIN_MEMORY = 4 * 1024 * 1024
MODES = (Replicated, Global, ReplicatedJob, GlobalJob)
PREDEFINED = "com.docker.swarm.predefined"
_FILE_NAME = re.compile(r"[a-zA-Z0-9](?:[a-zA-Z0-9-_.]*[a-zA-Z0-9])?", re.ASCII)


class FileRules(NamedTuple):
    """The validation rules that differ between secrets and configs."""

    kind: type
    noun: str
    size_limit: int  # in bytes; the data must be smaller than this


SECRETS = FileRules(Secret, "secret", MAX_SECRET_SIZE)
CONFIGS = FileRules(Config, "config", 1000 * 1024)


def invalid(text: str) -> ApiError:
    return ApiError("InvalidArgument", text)


def is_job(spec: ServiceSpec) -> bool:
    return isinstance(spec.mode, ReplicatedJob | GlobalJob)


def check_name(name: str) -> None:
    if not name:
        raise invalid("meta: name must be provided")
    if not _DNS_NAME.fullmatch(name):
        raise invalid("name must be valid as a DNS name component")
    if len(name) > 63:
        raise invalid("name must be 63 characters or fewer")


def check_file_spec(rules: FileRules, spec: SecretSpec | ConfigSpec) -> None:
    if not spec.name:
        raise invalid("name must be provided")
    if len(spec.name) > 64 or not _FILE_NAME.fullmatch(spec.name):
        raise invalid(
            "invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, "
            "and the start and end character must be [a-zA-Z0-9]"
        )
    if isinstance(spec, SecretSpec) and spec.driver is not None:
        if not spec.driver.name:
            raise invalid("secret driver must have a name")
        return  # the data comes from the plugin
    if not 0 < len(spec.data) < rules.size_limit:
        raise invalid(f"{rules.noun} data must be larger than 0 and less than {rules.size_limit} bytes")


def check_service_spec(spec: ServiceSpec | None) -> None:
    """Validate a service spec, in the same order as service.go `validateServiceSpec`."""
    if spec is None:
        raise invalid("invalid argument")
    check_name(spec.name)
    check_task_spec(spec.task)
    check_mode(spec)
    check_update_config(spec.update)
    check_endpoint(spec.endpoint)


def check_task_spec(task: TaskSpec | None) -> None:
    if task is None:
        raise invalid("TaskSpec: missing runtime")
    if task.resources is not None:
        check_resources(task.resources.limits)
        check_resources(task.resources.reservations)
    if task.restart is not None:
        if (task.restart.delay or 0) < 0:
            raise invalid("TaskSpec: restart-delay cannot be negative")
        if (task.restart.window or 0) < 0:
            raise invalid("TaskSpec: restart-window cannot be negative")
    if task.placement is not None:
        try:
            parse_constraints(task.placement.constraints)
        except ConstraintError as error:  # SwarmKit returns a plain error, to which gRPC gives the code Unknown
            raise ApiError("Unknown", str(error)) from None
    check_reference_syntax(task.container.secrets, "secret")
    check_reference_syntax(task.container.configs, "config")
    check_runtime(task)


def check_runtime(task: TaskSpec) -> None:
    """Check that the task runs either a container or a named generic runtime (`validateTaskSpec`).

    The names of the built-in runtimes are reserved.
    """
    runtime = task.runtime
    if runtime is None:
        check_container(task.container)
        return
    if len(runtime.kind) < 3:
        raise invalid(f'Generic runtime: Invalid name "{runtime.kind}"')
    if runtime.kind.lower() in ("container", "attachment"):
        raise invalid(f'Generic runtime: "{runtime.kind}" is a reserved name')
    if runtime.payload is None:
        raise invalid("Generic runtime is missing payload")
    payload_type, payload_data = runtime.payload
    if not payload_type:
        raise invalid("Generic runtime is missing payload type")
    if not payload_data:
        raise invalid("Generic runtime has an empty payload")


def check_resources(resources: Resources) -> None:
    if resources.nano_cpus and resources.nano_cpus < MIN_NANO_CPUS:
        raise invalid(f"invalid cpu value {resources.nano_cpus / 1e9:g}: Must be at least {MIN_NANO_CPUS / 1e9:g}")
    if resources.memory_bytes and resources.memory_bytes < MIN_MEMORY:
        raise invalid(f"invalid memory value {resources.memory_bytes}: Must be at least 4MiB")


def check_container(container: ContainerSpec) -> None:
    try:
        check_templates(container)
    except TemplateError as error:
        raise invalid(str(error)) from None
    if not container.image:
        raise invalid("ContainerSpec: image reference must be provided")
    if not _IMAGE.fullmatch(container.image) or _IMAGE_ID.fullmatch(container.image):
        raise invalid(f'ContainerSpec: "{container.image}" is not a valid repository/tag')
    seen = set()
    for mount in container.mounts:
        if mount.target in seen:
            raise invalid(f"ContainerSpec: duplicate mount point: {mount.target}")
        seen.add(mount.target)
    if container.healthcheck is not None:
        check_health(container.healthcheck)


def check_health(health: HealthConfig) -> None:
    durations = (
        ("Interval", health.interval),
        ("Timeout", health.timeout),
        ("StartPeriod", health.start_period),
        ("StartInterval", health.start_interval),
    )
    for name, value in durations:
        if value and value < 1_000:  # microseconds
            raise invalid(f"ContainerSpec: {name} in HealthConfig cannot be less than 1ms")
    if health.retries < 0:
        raise invalid("ContainerSpec: Retries in HealthConfig cannot be negative")


def check_reference_syntax(references: tuple[FileReference, ...], noun: str) -> None:
    """Check that the references are well formed, and that no two have the same target file."""
    targets: dict[str, str] = {}
    for reference in references:
        if not reference.name:
            raise invalid(f"malformed {noun} reference")
        if not reference.target:
            raise invalid(f"malformed file {noun} reference, invalid target file name provided")
        other = targets.get(reference.target)
        if other is not None:
            raise invalid(
                f"{noun} references '{other}' and '{reference.name}' have a conflicting target: '{reference.target}'"
            )
        targets[reference.target] = reference.name


def check_mode(spec: ServiceSpec) -> None:
    mode = spec.mode
    if type(mode) not in MODES:
        raise invalid("Unrecognized service mode")
    if isinstance(mode, Replicated) and mode.replicas < 0:
        raise invalid("Number of replicas must be non-negative")
    if isinstance(mode, ReplicatedJob):
        if mode.max_concurrent < 0:
            raise invalid("Maximum concurrent jobs must not be negative")
        if mode.total_completions < 0:
            raise invalid("Total completed jobs must not be negative")
    if is_job(spec) and spec.update is not None:
        raise invalid("Jobs may not have an update config")


def check_update_config(config: UpdateConfig | None) -> None:
    if config is None:
        return
    if config.delay < 0:
        raise invalid("TaskSpec: update-delay cannot be negative")
    if (config.monitor or 0) < 0:
        raise invalid("TaskSpec: update-monitor cannot be negative")
    if not 0 <= config.max_failure_ratio <= 1:
        raise invalid("TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1")


def check_endpoint(endpoint: EndpointSpec | None) -> None:
    if endpoint is None:
        return
    seen: dict[tuple[int, str], None] = {}
    for port in endpoint.ports:
        if endpoint.mode is ResolutionMode.DNSRR and port.publish_mode is PublishMode.INGRESS:
            raise invalid("EndpointSpec: port published with ingress mode can't be used with dnsrr mode")
        key = port.published_port, port.protocol
        if key in seen:
            raise invalid("EndpointSpec: duplicate published ports provided")
        if port.published_port:
            seen[key] = None


def needs_ingress(spec: ServiceSpec) -> bool:
    return any(p.publish_mode is PublishMode.INGRESS for p in spec.ports)


def check_port_conflicts(spec: ServiceSpec, service_id: str, services: Iterable[Service]) -> None:
    """Reject ports that another service publishes (service.go `checkPortConflicts`).

    Two host-mode ports do not conflict here, because the scheduler keeps their tasks on different nodes.
    """
    requested = {(p.published_port, p.protocol): p.publish_mode for p in spec.ports if p.published_port}
    if not requested:
        return
    for service in by_id(services):
        if service.id == service_id:
            continue
        ports_in_use = [*service.spec.ports]
        ports_in_use += service.endpoint.ports if service.endpoint else ()
        for port in ports_in_use:
            mode = requested.get((port.published_port, port.protocol))
            if mode is None or (mode is PublishMode.HOST and port.publish_mode is PublishMode.HOST):
                continue
            usage = "an ingress port" if port.publish_mode is PublishMode.INGRESS else "a host-published port"
            raise invalid(
                f"port '{port.published_port}' is already in use by service '{service.name}' ({service.id}) as {usage}"
            )


def check_references(spec: ServiceSpec, tx: Any) -> None:
    """Check that each referenced secret and config exists with that name and, if one is given, that ID.

    This runs inside the transaction (service.go `checkSecretExistence`, `checkConfigExistence`).
    """
    container = spec.task.container
    for kind, noun, references in ((Secret, "secret", container.secrets), (Config, "config", container.configs)):
        missing = [r.name for r in references if not _exists(tx, kind, r)]
        if missing:
            nouns = noun if len(missing) == 1 else f"{noun}s"
            raise invalid(f"{nouns} not found: {', '.join(missing)}")


def _exists(tx: Any, kind: type, reference: FileReference) -> bool:
    """Return whether the object exists. The store's index ignores case, but Docker's client and this check do not."""
    obj = tx.get(kind, reference.id) if reference.id else tx.by_name(kind, reference.name)
    return obj is not None and obj.name == reference.name


def check_update(old: ServiceSpec, new: ServiceSpec) -> None:
    if type(old.mode) is not type(new.mode):
        raise ApiError("Unimplemented", "service mode change is not allowed")
    if old.name != new.name:
        raise ApiError("Unimplemented", "renaming services is not supported")
