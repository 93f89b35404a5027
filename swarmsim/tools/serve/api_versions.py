"""Adjusts a request from a client with an older API version, as dockerd does (moby api/server/router/swarm).

Unlike Docker, the server accepts versions 1.24 to 1.39, with one warning, and `Networks` outside `TaskTemplate` from
1.44 on. From 1.52 on, it still sends `status`, `id` and `from` in events, the addresses directly under a container's
`NetworkSettings`, and empty fields of images.
"""

from typing import Any

from swarmsim.errors import ApiError
from swarmsim.scenario.steps.daemon import api_writes as writes
from swarmsim.scenario.steps.daemon.api_filters import invalid
from swarmsim.scenario.steps.daemon.local_images import image_name
from swarmsim.scenario.steps.resolve import NO_DIGEST
from swarmsim.world.sim.registry import REGISTRY_TIMEOUT
from .protocol import DaemonRequest

_CONTAINER = "TaskTemplate.ContainerSpec"
#: For each kind of request: the minor version of the API that added a field, and the field's path.
_ADDED_FIELDS: dict[type[writes.Write], tuple[tuple[int, str], ...]] = {
    writes.ServiceWrite: (
        (40, "TaskTemplate.Placement.MaxReplicas"),
        *((40, f"{_CONTAINER}.{key}") for key in ("Sysctls", "Privileges.CredentialSpec.Config", "Configs.Runtime")),
        *((41, f"{_CONTAINER}.{key}") for key in ("CapabilityAdd", "CapabilityDrop", "Ulimits")),
        *((41, key) for key in ("TaskTemplate.Resources.Limits.Pids", "Mode.ReplicatedJob", "Mode.GlobalJob")),
        *((44, f"{_CONTAINER}.Privileges.{key}") for key in ("Seccomp", "AppArmor", "NoNewPrivileges")),
        (44, f"{_CONTAINER}.Healthcheck.StartInterval"),
        *((46, f"{_CONTAINER}.{key}") for key in ("Mounts.TmpfsOptions.Options", "OomScoreAdj")),
        *((52, f"TaskTemplate.Resources.{key}") for key in ("SwapBytes", "MemorySwappiness")),
    ),
    writes.InitSwarmWrite: ((39, "DefaultAddrPool"), (39, "SubnetSize"), (40, "DataPathPort")),
    writes.CreateNetworkWrite: ((48, "EnableIPv4"),),
}


def _find_field(data: Any, path: str) -> list[tuple[dict[str, Any], str]]:
    """Return each object that has the field at the dotted `path`, with its key. Ignore case, and search list items."""
    name, _, rest = path.partition(".")
    items = data if isinstance(data, list) else [data]
    owners = [item for item in items if isinstance(item, dict)]
    matches = [(owner, key) for owner in owners for key in owner if key.lower() == name.lower()]
    return [match for owner, key in matches for match in _find_field(owner[key], rest)] if rest else matches


async def adjust_for_version(call: DaemonRequest, kind: type[writes.Write], body: Any) -> list[str]:
    """Change `body` in place to suit the client's API version, and return the warnings for the client."""
    added_fields = [field for base, fields in _ADDED_FIELDS.items() if issubclass(kind, base) for field in fields]
    for minor, path in added_fields:
        if call.version < (1, minor):
            for owner, key in _find_field(body, path):
                del owner[key]
    is_too_old = call.version < (1, 37)
    if issubclass(kind, writes.CreateSecretWrite) and is_too_old and writes.get_field(body, "Templating") is not None:
        version = ".".join(map(str, call.version))
        raise invalid(f"{kind.kind} templating is not supported on the specified API version: {version}")
    warnings = []
    if issubclass(kind, writes.ServiceWrite) and call.version < (1, 30):
        for owner, key in _find_field(body, f"{_CONTAINER}.Image"):
            if isinstance(owner[key], str):
                if pinned := await _pin_digest(call, owner[key]):
                    owner[key] = pinned
                else:
                    warnings.append(NO_DIGEST.format(image=owner[key]))
    return warnings


async def _pin_digest(call: DaemonRequest, text: str) -> str:
    """Return the image name with its digest, or "" if the lookup fails. Newer clients do this lookup themselves."""
    registry, host = call.daemon.cluster.image_registry, call.daemon.name
    try:
        image = image_name(text)
    except ApiError:
        return ""
    if "@" in image:
        return image
    if not registry.is_reachable_from(host):
        await call.pacer.sleep(REGISTRY_TIMEOUT)
        return ""
    denied = registry.denial(host, image, call.local.now if call.has_credentials else None)
    return f"{image}@{registry.digest(image)}" if registry.has(image) and not denied else ""
