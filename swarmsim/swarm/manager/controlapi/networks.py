"""Serves the control API's requests for networks. Follows SwarmKit's manager/controlapi/network.go."""

import ipaddress
from collections.abc import Container
from typing import Any

from swarmsim.api import messages as m
from swarmsim.api.ids import by_id, new_id
from swarmsim.api.objects import Network, Service, Task
from swarmsim.api.specs import IpamConfig, NetworkSpec
from swarmsim.api.states import TaskState
from swarmsim.errors import ApiError
from swarmsim.machine import Outbox
from swarmsim.swarm.store.memory_store import MemoryStore
from ..validation import PREDEFINED, check_name, needs_ingress
from .lookup import PendingResponse, RequestHandlers, find, invalid_argument, refetch

#: The built-in drivers (libnetwork/cnmallocator drivers_network_linux.go). An empty name selects overlay.
DRIVERS = ("", "bridge", "host", "ipvlan", "macvlan", "overlay")

#: The built-in IPAM drivers (libnetwork/ipams). An empty name selects the default driver.
IPAM_DRIVERS = ("", "default", "null")


class NetworksApi:
    def __init__(self, store: MemoryStore, node: str = "") -> None:
        self.store = store
        self.node = node  # the host of this manager
        self.serve: RequestHandlers = {m.CreateNetwork: self.create, m.RemoveNetwork: self.remove}

    def create(self, request: m.CreateNetwork, out: Outbox) -> PendingResponse:
        spec = request.spec
        check_network_spec(spec, self._plugins())
        id = new_id(out.rng)

        def change(tx: Any) -> Any:
            existing = next((n for n in tx.all(Network) if n.spec.ingress), None)
            if spec.ingress and existing is not None:
                raise ApiError("AlreadyExists", f"ingress network ({existing.id}) is already present")
            return tx.create(Network(id, spec))

        return (yield out.update(change))

    def _plugins(self) -> tuple[tuple[str, str], ...]:
        description = next((n.description for n in self.store.nodes.values() if n.hostname == self.node), None)
        return description.plugins if description is not None else ()

    def remove(self, request: m.RemoveNetwork, out: Outbox) -> PendingResponse:
        network = find(self.store, Network, request.network_id)
        if network.predefined:
            text = f"network {network.id} ({network.name}) is a swarm predefined network and cannot be removed"
            raise _cannot_remove(text)

        def change(tx: Any) -> None:
            # Raises if it was deleted in the meantime.
            refetch(tx, Network, network.id, request.network_id)
            if network.spec.ingress:
                _check_ingress_unused(tx)
            else:
                _check_unused(network, tx)
            tx.delete(Network, network.id)

        return (yield out.update(change))


def _cannot_remove(text: str) -> ApiError:
    return ApiError("FailedPrecondition", text)


def _check_ingress_unused(tx: Any) -> None:
    for service in tx.all(Service):
        if needs_ingress(service.spec):
            raise _cannot_remove(f"ingress network cannot be removed because service {service.id} depends on it")


def _check_unused(network: Network, tx: Any) -> None:
    """Raise if a service or a live task uses the network, even a task whose service was removed."""
    for service in by_id(tx.all(Service)):
        if any(a.target in (network.id, network.name) for a in service.spec.task.networks):
            raise _cannot_remove(f"network {network.id} is in use by service {service.id}")
    for task in by_id(tx.all(Task)):
        live = task.desired_state <= TaskState.RUNNING and task.status.state <= TaskState.RUNNING
        if live and _refers_to(network, task):
            raise _cannot_remove(f"network {network.id} is in use by task {task.id}")


def _refers_to(network: Network, task: Task) -> bool:
    attached = any(a.network_id == network.id for a in task.networks)
    return attached or any(a.target in (network.id, network.name) for a in task.spec.networks)


def check_network_spec(spec: NetworkSpec | None, plugins: Container[tuple[str, str]] = ()) -> None:
    """Validate a network spec (network.go `validateNetworkSpec`).

    The driver must be built in or among `plugins`, the plugins of this manager's engine (`ValidateNetworkDriver`).
    """
    if spec is None:
        raise invalid_argument()
    if spec.ingress and spec.attachable:
        raise invalid_argument("ingress network cannot be attachable")
    check_name(spec.name)
    if PREDEFINED in spec.labels:
        text = f"label {PREDEFINED} is for internally created predefined networks and cannot be applied by users"
        raise ApiError("PermissionDenied", text)
    is_plugin = spec.driver != "null" and ("Network", spec.driver) in plugins
    if spec.driver not in DRIVERS and not is_plugin:
        raise invalid_argument(f"error during lookup of plugin {spec.driver}")
    if spec.ipam_driver.lower() not in IPAM_DRIVERS:
        raise invalid_argument(f"error during lookup of plugin {spec.ipam_driver}")
    for config in spec.ipam:
        check_ipam(config)


def check_ipam(config: IpamConfig | None) -> None:
    """Check that the subnet is valid and contains the optional range and gateway (`validateIPAMConfiguration`)."""
    if config is None:
        raise invalid_argument("ipam configuration: cannot be empty")
    subnet = _parse_cidr(config.subnet)
    if subnet is None:
        raise invalid_argument(f"ipam configuration: invalid subnet {config.subnet}")
    if config.range:
        ip_range = _parse_cidr(config.range)
        if ip_range is None:
            raise invalid_argument(f"ipam configuration: invalid range {config.range}")
        if ip_range.ip not in subnet.network:
            raise invalid_argument(f"ipam configuration: subnet {config.subnet} does not contain range {config.range}")
    if config.gateway:
        try:
            gateway = ipaddress.ip_address(config.gateway)
        except ValueError:
            raise invalid_argument(f"ipam configuration: invalid gateway {config.gateway}") from None
        if gateway not in subnet.network:
            text = f"ipam configuration: subnet {config.subnet} does not contain gateway {config.gateway}"
            raise invalid_argument(text)


def _parse_cidr(text: str) -> ipaddress.IPv4Interface | ipaddress.IPv6Interface | None:
    """Parse `address/bits` like Go's net.ParseCIDR. Return None if the text is invalid."""
    if not text.partition("/")[2].isdecimal():
        return None
    try:
        return ipaddress.ip_interface(text)
    except ValueError:
        return None
