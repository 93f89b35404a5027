"""Translates references to networks, secrets and configs, which are names in our specs and IDs in Docker's JSON."""

from collections.abc import Iterable
from typing import Any

from swarmsim.errors import ApiError, EngineError
from ..objects import Config, Network, Secret
from .shapes import InvalidJson, Json


class Directory:
    """The objects that specs can refer to at one point in time. Create a new directory for each request.

    `local` lists the local networks of the daemon that handles the request.
    """

    def __init__(
        self,
        networks: Iterable[Network] = (),
        secrets: Iterable[Secret] = (),
        configs: Iterable[Config] = (),
        local: Iterable[Network] = (),
    ) -> None:
        self._local = tuple(local)
        self.networks = {network.id: network for network in networks}
        self._network_ids = {network.name: id for id, network in self.networks.items()}
        self._file_ids = {
            "Secret": {secret.name: secret.id for secret in secrets},
            "Config": {config.name: config.id for config in configs},
        }

    def network_name(self, target: str) -> str:
        """Return the name of the network with this ID, name or ID prefix (moby `populateNetworkID`)."""
        if target in self.networks:
            return self.networks[target].name
        if target in self._network_ids:
            return target
        matches = [network for id, network in self.networks.items() if target and id.startswith(target)]
        if len(matches) > 1:
            raise InvalidJson(f"network {target} is ambiguous ({len(matches)} matches found based on ID prefix)")
        if matches:
            return matches[0].name
        for local in self._local:
            if target and (local.name == target or local.id.startswith(target)):
                if local.name in ("bridge", "host"):  # the swarm has predefined networks for these
                    return local.name
                raise EngineError(
                    f"The network {local.name} cannot be used with services. Only networks scoped to the swarm can be "
                    "used, such as those created with the overlay driver.",
                    "PermissionDenied",
                )
        raise EngineError(f"network {target} not found", "Unknown")

    def with_names(self, template: Json) -> Json:
        """Replace a task template's IDs with names. A wrong secret or config ID is kept, for the manager to reject."""
        return _map_references(template, self.network_name, self._without_id)

    def with_ids(self, template: Json) -> Json:
        """Add IDs to a task template, or to the deprecated `Networks` of a service spec."""
        return _map_references(template, lambda name: self._network_ids.get(name, name), self._with_id)

    def _without_id(self, kind: str, reference: Json) -> Json:
        """Remove a secret's or config's ID from a reference, unless it does not belong to the name."""
        if not reference.get(f"{kind}ID"):
            raise ApiError("InvalidArgument", f"malformed {kind.lower()} reference")
        if reference[f"{kind}ID"] != self._file_ids[kind].get(reference[f"{kind}Name"]):
            return reference
        return {key: value for key, value in reference.items() if key != f"{kind}ID"}

    def _with_id(self, kind: str, reference: Json) -> Json:
        return {f"{kind}ID": self._file_ids[kind].get(reference[f"{kind}Name"], ""), **reference}


def _map_references(template: Json, convert_network: Any, convert_reference: Any) -> Json:
    """Return a copy of the template with each network target and each secret or config reference converted."""
    result = dict(template)
    if "Networks" in result:
        networks = result["Networks"]
        result["Networks"] = [{**item, "Target": convert_network(item.get("Target", ""))} for item in networks]
    for kind in ("Secret", "Config"):
        container = result.get("ContainerSpec", {})
        if f"{kind}s" in container:
            references = [convert_reference(kind, item) for item in container[f"{kind}s"]]
            result["ContainerSpec"] = {**container, f"{kind}s": references}
    return result
