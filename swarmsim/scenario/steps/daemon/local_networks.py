"""The networks that belong to one daemon, such as `bridge` (moby daemon/network.go). Tasks never use them."""

import ipaddress
from dataclasses import replace

from swarmsim.api.docker_json import hex_id
from swarmsim.api.objects import Network, Node, Subnet
from swarmsim.api.specs import IpamConfig, NetworkSpec
from swarmsim.errors import EngineError
from .rules import Daemon, LeaderView

#: The networks of every daemon, with their drivers and subnets.
PREDEFINED = {"bridge": ("bridge", "172.17.0.0/16"), "host": ("host", ""), "none": ("null", "")}
GATEWAY_BRIDGE = "docker_gwbridge"
#: The subnets that a daemon gives to new bridge networks, after those of `bridge` and `docker_gwbridge`.
POOL = (*(f"172.{i}.0.0/16" for i in range(19, 32)), *(f"192.168.{i}.0/20" for i in range(0, 256, 16)))


def local_networks(daemon: Daemon) -> list[Network]:
    built_in = PREDEFINED | ({GATEWAY_BRIDGE: ("bridge", "172.18.0.0/16")} if daemon.node.in_swarm else {})
    networks = [
        _network(hex_id(f"network {daemon.name} {name}"), NetworkSpec(name, driver=driver), [IpamConfig(subnet)])
        for name, (driver, subnet) in built_in.items()
    ]
    return [*networks, *daemon.node.engine.networks.values()]


def swarm_networks(daemon: Daemon, view: LeaderView | None) -> list[Network]:
    """Return the swarm's networks: all of them on a manager, and otherwise those that the node is attached to."""
    if view is not None:
        return [network for network in view.all("network") if not network.predefined]
    identity, recorder = daemon.node.identity, daemon.cluster.store_recorder
    if identity is None or recorder.swarm is None or recorder.swarm.id != identity.organisation:
        return []
    node = recorder.last_recorded(Node, identity.node_id)
    attachments = node.attachments if node else ()
    networks = [recorder.last_recorded(Network, attachment.network_id) for attachment in attachments]
    return [network for network in networks if network is not None]


def is_local(network: Network) -> bool:
    return len(network.id) == 64  # the IDs of swarm networks have 25 characters


def find_network(networks: list[Network], reference: str) -> Network:
    """Find a network by ID, else by name, else by ID prefix."""
    for criterion, matches in (
        ("ID", [network for network in networks if network.id == reference]),
        ("name", [network for network in networks if network.name == reference]),
        ("ID prefix", [network for network in networks if reference and network.id.startswith(reference)]),
    ):
        if len(matches) > 1:
            text = f"network {reference} is ambiguous ({len(matches)} matches found based on {criterion})"
            raise EngineError(text, "InvalidArgument")
        if matches:
            return matches[0]
    raise EngineError(f"network {reference} not found", "NotFound")


def create_local(daemon: Daemon, spec: NetworkSpec) -> Network:
    driver = spec.driver or "bridge"
    if not spec.name.strip():
        raise EngineError("invalid name: name is empty", "InvalidArgument")
    if driver in ("host", "null"):
        raise EngineError(f'only one instance of "{driver}" network is allowed', "PermissionDenied")
    if ("Network", driver) not in daemon.node.description.plugins:
        raise EngineError(f'plugin "{driver}" not found', "NotFound")
    if spec.ingress:
        raise EngineError("Ingress network can only be global scope network", "PermissionDenied")
    taken = [
        ipaddress.ip_network(subnet)
        for network in local_networks(daemon)
        for subnet in (network.subnet, *(extra.subnet for extra in network.more_subnets))
        if subnet
    ]

    def is_free(subnet: str) -> bool:
        return not any(ipaddress.ip_network(subnet, strict=False).overlaps(other) for other in taken)

    if not all(is_free(pool.subnet) for pool in spec.ipam):
        raise EngineError(
            "invalid pool request: Pool overlaps with other one on this address space", "PermissionDenied"
        )
    pools = list(spec.ipam) or [IpamConfig(subnet) for subnet in POOL if is_free(subnet)][:1]
    if not pools:
        raise EngineError("all predefined address pools have been fully subnetted", "InvalidArgument")
    now = daemon.cluster.env.now
    id = hex_id(f"network {daemon.name} {spec.name} {now}")
    network = _network(id, replace(spec, driver=driver), pools).evolve(created_at=now)
    daemon.node.engine.networks[id] = network
    return network


def remove_local(daemon: Daemon, network: Network) -> None:
    if network.name == GATEWAY_BRIDGE and network.id not in daemon.node.engine.networks:
        text = f"error while removing network: network {network.name} id {network.id} has active endpoints"
        raise EngineError(text, "PermissionDenied")
    if daemon.node.engine.networks.pop(network.id, None) is None:
        raise EngineError(f"{network.name} is a pre-defined network and cannot be removed", "PermissionDenied")


def _network(id: str, spec: NetworkSpec, pools: list[IpamConfig]) -> Network:
    subnets = []
    for pool in pools:
        if pool.subnet:
            subnet = ipaddress.ip_network(pool.subnet, strict=False)
            first_host = subnet[min(1, subnet.num_addresses - 1)]  # the default gateway; a /32 has only one address
            subnets.append(Subnet(str(subnet), pool.gateway or str(first_host), 0))
    first_subnet, gateway, _ = subnets[0] if subnets else ("", "", 0)
    return Network(id, spec, first_subnet, gateway, more_subnets=tuple(subnets[1:]))
