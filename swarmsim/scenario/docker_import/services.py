"""Converts the spec of a real service to Compose keys, and notes the settings that those keys cannot express."""

import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import Any

from swarmsim.api import docker_json
from swarmsim.api.behaviour import DEFAULT_JOB_RUN_TIME, settings_from_labels
from swarmsim.api.docker_json.shapes import Json
from swarmsim.api.specs import GlobalJob, Placement, Platform, ReplicatedJob, ServiceSpec
from swarmsim.api.values import format_duration
from swarmsim.errors import ApiError, ScenarioError
from swarmsim.swarm.manager import validation
from ..compose import load_inline
from ..compose.export import escaped, service_keys, volume_keys
from .nodes import ImportedNodes
from .redaction import REDACTED, Redactor, needed_labels, needed_options

#: Fields that are not compared with the real spec, because they differ on purpose or are not configuration.
_NOT_COMPARED = ("Env", "Secrets", "Configs", "Platforms", "ForceUpdate", "MaxConcurrent")


class NotImported(Exception):
    """An error whose message says why a service cannot be part of a scenario."""


@dataclass
class ServiceImport:
    """A real service, converted for a scenario file."""

    spec: ServiceSpec
    keys: Json
    #: The service's items for the top-level `volumes`, `secrets` and `configs`.
    sections: dict[str, Json]
    platforms: dict[str, list[str]]  # image -> its platforms, if some node cannot run the image
    notes: list[str]
    full_spec: ServiceSpec  # `spec` with its commands, labels and options

    @property
    def dropped_text(self) -> bool:
        return self.spec != self.full_spec


def import_service(
    data: Json, nodes: ImportedNodes, network_name: Callable[[str], str], keep_text: bool
) -> ServiceImport:
    """Convert a service spec in Docker's JSON format, or raise `NotImported`."""
    try:
        spec = docker_json.service_spec_from_json(data)
        # `docker service inspect` gives jobs an update config, which validation would reject.
        validation.check_service_spec(replace(spec, update=None))
    except ApiError as error:
        raise NotImported(error.text.partition(": template:")[0]) from None  # the rest may quote a variable's value
    if spec.task.runtime is not None:
        raise NotImported("it runs a plugin, not a container")
    notes: list[str] = []
    full_spec = for_simulation(spec, nodes, network_name, notes)
    spec = full_spec if keep_text else _without_text(full_spec)
    container = spec.task.container
    keys = service_keys(spec)
    is_job = isinstance(spec.mode, ReplicatedJob | GlobalJob)
    if is_job and "run" not in settings_from_labels({**spec.labels, **container.labels}):
        run_time = format_duration(DEFAULT_JOB_RUN_TIME)
        keys["x-sim"] = {"run": run_time}
        notes.append(f"unless it is in `now`, the job runs again; each task is assumed to take {run_time}")
    named_volumes = [mount for mount in container.mounts if mount.type == "volume" and mount.source]
    sections = {
        "volumes": {mount.source: volume_keys(mount) for mount in named_volumes},
        "secrets": {secret.name: {"external": True} for secret in container.secrets},
        "configs": {config.name: {"external": True} for config in container.configs},
    }
    # Load the keys again, to find the settings that they lost.
    omitted = list(dict.fromkeys(_differences(_comparable(spec), _comparable(_read_back(spec, keys, sections)))))
    if omitted:
        notes.append(f"left out: {', '.join(omitted)}")
    if _redact(keys, sections["volumes"], Redactor(container.env)):
        notes.append(f"text that looks like a credential is replaced by {REDACTED}")
    platforms = (spec.task.placement or Placement()).platforms
    image_platforms = {}
    if nodes.has_unsupported_node(platforms):
        image_platforms[container.image] = list(dict.fromkeys(map(_platform, platforms)))
    return ServiceImport(spec, keys, sections, image_platforms, notes, full_spec)


def for_simulation(
    spec: ServiceSpec, nodes: ImportedNodes, network_name: Callable[[str], str], notes: list[str]
) -> ServiceSpec:
    """Replace IDs with names, and drop the image's digest, because the simulated registry has its own."""
    task, container = spec.task, spec.task.container
    without_digest = container.image.partition("@")[0]
    has_tag = ":" in without_digest.rpartition("/")[2]
    mounts = tuple(mount for mount in container.mounts if mount.type not in ("cluster", "image"))
    notes += [f"the {mount.type} mount {mount.target} is left out" for mount in container.mounts if mount not in mounts]
    container = replace(container, image=without_digest if has_tag else container.image, mounts=mounts)
    placement = task.placement
    if placement:
        placement = replace(placement, constraints=nodes.constraints(placement.constraints, notes.append))
    networks = tuple(replace(network, target=network_name(network.target)) for network in task.networks)
    task = replace(task, container=container, placement=placement, networks=networks)
    return replace(spec, task=task, unsimulated="")


def _without_text(spec: ServiceSpec) -> ServiceSpec:
    """Drop the commands, labels and options that do not affect orchestration. A health check keeps its timing."""
    container, check = spec.task.container, spec.task.container.healthcheck
    if check is not None and check.test and check.test[0] != "NONE":
        check = replace(check, test=("CMD", "true"))
    mounts = tuple(
        replace(mount, options={**mount.options, "labels": needed_labels(mount.options["labels"])})
        if "labels" in mount.options
        else mount
        for mount in container.mounts
    )
    labels = needed_labels(container.labels)
    container = replace(container, command=(), args=(), healthcheck=check, labels=labels, mounts=mounts)
    networks = tuple(replace(item, driver_opts=needed_options(item.driver_opts)) for item in spec.task.networks)
    task = replace(spec.task, container=container, networks=networks)
    return replace(spec, task=task, labels=needed_labels(spec.labels))


def _platform(platform: Platform) -> str:
    """Format a platform. Docker's client omits the architecture of images for 32-bit ARM."""
    return f"{platform.os or 'linux'}/{platform.architecture or 'arm'}"


def _read_back(spec: ServiceSpec, keys: Json, sections: dict[str, Json]) -> ServiceSpec:
    """Load the exported Compose keys as a service spec, or raise `NotImported` if they are invalid."""
    networks = {network.target: {"external": True} for network in spec.task.networks}
    data = escaped({"services": {spec.name: keys}, "networks": networks, **sections})
    try:
        return load_inline(data, file="scenario", base=".", env={}).services[0]
    except ScenarioError as error:
        raise NotImported(error.problems[0].text.partition("; write")[0]) from None


def _comparable(spec: ServiceSpec) -> Json:
    data = docker_json.service_spec_to_json(spec, insert_defaults=True)
    data.setdefault("EndpointSpec", {"Mode": "vip"})
    data["TaskTemplate"]["ContainerSpec"]["Image"] = ""  # the reader normalises its spelling
    return data


def _leaves(data: Any, path: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yield the field path and JSON text of each non-empty value. List indexes are not part of the path."""
    if isinstance(data, dict):
        for key, value in data.items():
            if key not in _NOT_COMPARED:
                yield from _leaves(value, (*path, key))
    elif isinstance(data, list):
        for item in data:
            yield from _leaves(item, path)
    elif data:
        yield path, json.dumps(data)


def _differences(real: Json, simulated: Json) -> Iterator[str]:
    """Yield the names of the fields that `simulated` lacks. The individual keys under `Options` are not named."""
    kept = set(_leaves(simulated))
    for path, value in _leaves(real):
        if (path, value) not in kept:
            names = [name for name in path if name not in ("TaskTemplate", "ContainerSpec")]
            yield ".".join(names[: names.index("Options") + 1] if "Options" in names else names)


def _redact(keys: Json, volumes: Json, redactor: Redactor) -> bool:
    """Replace likely credentials in commands, health checks and labels. Return True if there were any."""
    for owner, key in ((keys, "entrypoint"), (keys, "command"), (keys.get("healthcheck", {}), "test")):
        if key in owner:
            owner[key] = redactor.command(owner[key])
    for owner in (keys, keys.get("deploy", {}), *volumes.values()):
        if "labels" in owner:
            owner["labels"] = redactor.labels(owner["labels"])
    return redactor.has_redacted
