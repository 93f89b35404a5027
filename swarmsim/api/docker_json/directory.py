"""Our specs refer to networks, secrets and configs by name; Docker's JSON refers to them by ID."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from ...errors import ApiError, EngineError
from ..objects import Config, Network, Secret
from .shapes import InvalidJson, Json


class Directory:
    """The objects that specs may refer to at one point in time. Make a new one for each request.

    `local` has the networks of the daemon that reads the request.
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
        """The name of the network with that ID, name or ID prefix (moby `populateNetworkID`)."""
        if target in self.networks:
            return self.networks[target].name
        if target in self._network_ids:
            return target
        matches = [network for id, network in self.networks.items() if target and id.startswith(target)]
        if len(matches) > 1:
            raise InvalidJson(f"network {target} is ambiguous ({len(matches)} matches found based on ID prefix)")
        if matches:
            return matches[0].name
        local = next((one for one in self._local if target and (one.name == target or one.id.startswith(target))), None)
        if local is not None and local.name in ("bridge", "host"):  # the swarm has networks that stand for these
            return local.name
        if local is not None:
            raise EngineError(
                f"The network {local.name} cannot be used with services. Only networks scoped to the swarm can be "
                "used, such as those created with the overlay driver.",
                "PermissionDenied",
            )
        raise EngineError(f"network {target} not found", "Unknown")

    def with_names(self, template: Json) -> Json:
        """A task template without IDs. The ID of a secret or config stays if it is wrong, for the manager to refuse."""
        return _changed(template, self.network_name, self._without_id)

    def with_ids(self, template: Json) -> Json:
        """Also takes a service spec, for its deprecated `Networks`."""
        return _changed(template, lambda name: self._network_ids.get(name, name), self._with_id)

    def _without_id(self, kind: str, reference: Json) -> Json:
        if not reference.get(f"{kind}ID"):
            raise ApiError("InvalidArgument", f"malformed {kind.lower()} reference")
        if reference[f"{kind}ID"] != self._file_ids[kind].get(reference[f"{kind}Name"]):
            return reference
        return {key: value for key, value in reference.items() if key != f"{kind}ID"}

    def _with_id(self, kind: str, reference: Json) -> Json:
        return {f"{kind}ID": self._file_ids[kind].get(reference[f"{kind}Name"], ""), **reference}


def _changed(template: Json, network: Any, reference: Any) -> Json:
    """A copy of the template in which each network target and each file reference has passed through a function."""
    made = dict(template)
    if "Networks" in made:
        made["Networks"] = [{**one, "Target": network(one.get("Target", ""))} for one in made["Networks"]]
    for kind in ("Secret", "Config"):
        container = made.get("ContainerSpec", {})
        if f"{kind}s" in container:
            made["ContainerSpec"] = {**container, f"{kind}s": [reference(kind, one) for one in container[f"{kind}s"]]}
    return made
