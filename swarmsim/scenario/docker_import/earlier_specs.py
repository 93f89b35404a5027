"""Converts the present state of a real service, with its earlier specs, to an item of the `now` section.

The conversion drops values, digests and the counter of `--force`. Two real specs can thus become equal, although one
fails and the other works, or a rollback from one to the other restarts every task. A label keeps them apart.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

from swarmsim.api.docker_json import service_spec_from_json, service_spec_to_json
from swarmsim.api.docker_json.shapes import Json
from swarmsim.api.present import CURRENT, Failure, ServiceNow
from swarmsim.api.specs import ServiceSpec
from ..compose.export import escaped
from ..sections.now import now_keys
from .present import PresentService, container_content
from .services import NotImported, ServiceImport

#: A container label with the name of the spec. It stands for the differences that were left out.
MARKER_LABEL = "swarmsim.spec"


class ImportedState(NamedTuple):
    keys: Json  # the service's item of `now`
    versions: list[ServiceImport]  # its earlier specs, which may need networks and volumes of their own


def import_state(
    present: PresentService,
    current: ServiceImport,
    convert: Callable[[ServiceSpec], ServiceImport],
    note: Callable[[str], None],
) -> ImportedState:
    versions, specs = [], {}
    seen = [(_container_keys(current), container_content(present.spec))]
    for name, spec in present.now.specs.items():
        try:
            version, content = convert(spec), container_content(spec)
            if any(keys == _container_keys(version) and other != content for keys, other in seen):
                version = convert(marked(spec, name))
            seen.append((_container_keys(version), content))
        except NotImported as error:
            note(f"service {present.name}: its {name} spec has the keys of the current one, because {error}")
            version = convert(marked(present.spec, name))
        versions.append(version)
        changed = {key: value for key, value in version.keys.items() if value != current.keys.get(key)}
        specs[name] = escaped(changed | {key: None for key in current.keys if key not in (*version.keys, "x-sim")})
    return ImportedState(now_keys(with_shared_failures(present.now, present.spec), specs), versions)


def _container_keys(service: ServiceImport) -> Json:
    return {key: value for key, value in service.keys.items() if key not in ("deploy", "ports", "x-sim")}


def with_shared_failures(state: ServiceNow, current: ServiceSpec) -> ServiceNow:
    """Give the failure of each real spec to the others that differ only in parts which cannot cure it."""
    specs = {CURRENT: current, **state.specs}
    shared: dict[str, Failure] = {}
    for failed, failure in state.failures.items():
        shared |= {name: failure for name, spec in specs.items() if fails_alike(failure, specs[failed], spec)}
    return replace(state, failures=shared | dict(state.failures))


def fails_alike(failure: Failure, failed: ServiceSpec, other: ServiceSpec) -> bool:
    """Return whether another real spec has the same parts as one that has failed, as far as they can matter.

    A tag without a digest is taken to be the image that it was before.
    """
    image = other.task.container.image
    if image == failed.task.container.image.partition("@")[0]:
        failed = failed.with_container(image=image)
    first, second = (
        service_spec_from_json(service_spec_to_json(spec, insert_defaults=True)) for spec in (failed, other)
    )
    return failure.deciding_part(first.task, first.endpoint) == failure.deciding_part(second.task, second.endpoint)


def marked(spec: ServiceSpec, name: str) -> ServiceSpec:
    return spec.with_container(labels={**spec.task.container.labels, MARKER_LABEL: name})
