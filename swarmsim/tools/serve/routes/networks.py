"""Routes that list and inspect networks (moby api/server/router/network, daemon/network.go)."""

from contextlib import suppress
from ipaddress import ip_interface, ip_network
from typing import Any

from swarmsim.api import docker_json as dj
from swarmsim.api.objects import Network, Node
from swarmsim.api.states import TaskState
from swarmsim.errors import ApiError
from swarmsim.scenario.steps.daemon import local_networks as local
from swarmsim.scenario.steps.daemon.api_filters import Filters, boolean, invalid
from swarmsim.scenario.steps.daemon.rules import STATS_TIMEOUT, LeaderView
from ..container_json import mac_address, name_of, networks_of, task_name
from ..protocol import DaemonRequest, Routes

_BRIDGE_OPTIONS = {
    "bridge": {
        **dict.fromkeys(("bridge.default_bridge", "bridge.enable_icc", "bridge.enable_ip_masquerade"), "true"),
        **{"bridge.host_binding_ipv4": "0.0.0.0", "bridge.name": "docker0", "driver.mtu": "1500"},
    },
    local.GATEWAY_BRIDGE: {
        "bridge.enable_icc": "false",
        "bridge.enable_ip_masquerade": "true",
        "bridge.name": local.GATEWAY_BRIDGE,
    },
}


async def _view_if_possible(call: DaemonRequest) -> LeaderView | None:
    """Return the swarm's state, or None if it is unavailable. Local networks are listed even then."""
    try:
        return await call.view(STATS_TIMEOUT)
    except ApiError:
        return None


async def list_networks(call: DaemonRequest) -> Any:
    filters = Filters(call.query, ("dangling", "driver", "id", "label", "name", "scope", "type"))
    for value in filters["type"]:
        if value not in ("builtin", "custom"):
            raise invalid(f"invalid filter: 'type'='{value}'")
    dangling = filters["dangling"]
    if len(dangling) > 1:
        raise invalid('got more than one value for filter key "dangling"')
    if dangling and dangling[0] not in ("", "0", "false", "1", "true"):
        raise invalid('invalid value for filter \'dangling\', must be "true" (or "1") or "false" (or "0")')
    view = await _view_if_possible(call)
    services = view.all("service") if view else ()
    used = {attachment.target for service in services for attachment in service.spec.task.networks}
    matches = []
    for candidate in (*local.swarm_networks(call.daemon, view), *local.local_networks(call.daemon)):
        data = _network_to_json(call, candidate)
        built_in = candidate.name in local.PREDEFINED
        in_use = built_in or candidate.spec.ingress or candidate.name in (*used, local.GATEWAY_BRIDGE)
        if (
            filters.exact("driver", data["Driver"])
            and filters.exact("scope", data["Scope"])
            and filters.exact("type", "builtin" if built_in else "custom")
            and filters.exact("dangling", *(("0", "false") if in_use else ("", "1", "true")))
            and filters.pattern("id", candidate.id)
            and filters.pattern("name", candidate.name)
            and filters.has_labels(candidate.spec.labels)
        ):
            matches.append(data)
    return matches


async def inspect_network(call: DaemonRequest) -> Any:
    if not call.id:
        return await list_networks(call)
    verbose, scope = boolean(call.query, "verbose"), call.query.get("scope", "")
    candidates = local.local_networks(call.daemon) if scope in ("", "local") else []
    view = None
    if scope in ("", "swarm") and not any(call.id in (candidate.id, candidate.name) for candidate in candidates):
        view = await _view_if_possible(call)
        # With `scope=swarm`, `bridge` and `host` mean the swarm's network objects, which services refer to.
        candidates += view.all("network") if view and scope else local.swarm_networks(call.daemon, view)
    match = local.find_network(candidates, call.id)
    data = _network_to_json(call, match) | _attachment_fields(call, match)
    if verbose and view is not None:
        data["Services"] = _services_on(view, match, no_vip="<nil>" if call.version < (1, 52) else "")
    if call.version >= (1, 52) and (view is not None or local.is_local(match)):
        data["Status"] = {"IPAM": _ipam_status(data["IPAM"]["Config"] or [], _allocated(view, match) if view else [])}
    return data


def _allocated(view: LeaderView, network: Network) -> list[str]:
    """Return the addresses that nodes, services and unfinished tasks have on a network."""
    attachments = [attachment for node in view.all("node") for attachment in node.attachments]
    attachments += [item for task in view.all("task") if task.state <= TaskState.RUNNING for item in task.networks]
    addresses = [(attachment.network_id, address) for attachment in attachments for address in attachment.addresses]
    addresses += [vip for service in view.all("service") if service.endpoint for vip in service.endpoint.virtual_ips]
    return [address for network_id, address in addresses if network_id == network.id]


def _ipam_status(pools: list[dict[str, Any]], allocated: list[str]) -> dict[str, Any]:
    """Count the used and the free addresses of each subnet (`allocationStatus` in libnetwork's default IPAM driver)."""
    subnets = {}
    for pool in pools:
        with suppress(ValueError):  # a pool without valid addresses was never allocated
            subnet = ip_network(pool.get("Subnet", ""), strict=False)
            dynamic = ip_network(pool.get("IPRange") or subnet, strict=False)
            texts = (*allocated, pool.get("Gateway"), *pool.get("AuxiliaryAddresses", {}).values())
            used = {address for text in texts if text and (address := ip_interface(text).ip) in subnet}
            if subnet.num_addresses > 2:  # the network's own address and the broadcast address are reserved
                used |= {subnet[0], subnet[-1]} if subnet.version == 4 else {subnet[0]}
            free = dynamic.num_addresses - sum(address in dynamic for address in used)
            subnets[str(subnet)] = {"IPsInUse": len(used), "DynamicIPsAvailable": min(free, 2**64 - 1)}
    return {"Subnets": subnets} if subnets else {}


def _network_to_json(call: DaemonRequest, network: Network) -> dict[str, Any]:
    data = dj.network_to_json(network, call.clock)
    if local.is_local(network):
        defaults = {f"com.docker.network.{key}": value for key, value in _BRIDGE_OPTIONS.get(network.name, {}).items()}
        options, labels = data["Options"] or defaults, data["Labels"] or {}
        data |= {"Scope": "local", "Containers": {}, "Options": options, "Labels": labels}
    return data


def _attachment_fields(call: DaemonRequest, network: Network) -> dict[str, Any]:
    """Return an overlay network's endpoints on this host and its peers, or {} if this host is not attached."""
    cluster, address_by_host = call.daemon.cluster, {}
    for name, member in cluster.nodes.items():
        if not (member.identity and member.host.up):
            continue
        node = cluster.store_recorder.last_recorded(Node, member.identity.node_id)
        if node is None:
            continue
        for attachment in node.attachments:
            if attachment.network_id == network.id and attachment.addresses:
                address_by_host[name] = attachment.addresses[0]
    if call.daemon.name not in address_by_host:
        return {}

    def endpoint(owner: str, name: str, address: str) -> dict[str, str]:
        fields = {"Name": name, "EndpointID": dj.hex_id(owner + network.id), "MacAddress": mac_address(address)}
        return fields | {"IPv4Address": address, "IPv6Address": ""}

    endpoints = {
        dj.container_id(container.task): endpoint(container.task, name_of(container), address)
        for container in call.local.engine.running()
        for attached, address in networks_of(cluster, container)
        if attached.id == network.id
    }
    balancer = f"{network.name}-sbox" if network.spec.ingress else f"lb-{network.name}"
    endpoints[balancer] = endpoint(call.daemon.name, f"{network.name}-endpoint", address_by_host[call.daemon.name])
    peers = [{"Name": dj.hex_id(f"peer {name}")[:12], "IP": cluster.nodes[name].addr} for name in address_by_host]
    return {"Containers": endpoints, "Peers": peers, "Labels": dict(network.spec.labels)}


def _services_on(view: LeaderView, network: Network, no_vip: str) -> dict[str, Any]:
    services, hosts = {}, {node.id: node.status.addr for node in view.all("node")}
    for service in view.all("service"):
        vip = dict(service.endpoint.virtual_ips if service.endpoint else ()).get(network.id, "")
        endpoints = [
            {
                "Name": task_name(task),
                "EndpointID": dj.hex_id(task.id + network.id),
                "EndpointIP": cidr.partition("/")[0],
                "Info": {"Host IP": hosts.get(task.node_id, "")},
            }
            for task in view.all("task", services=(service.id,))
            for attachment in task.networks
            if attachment.network_id == network.id and task.state is TaskState.RUNNING
            for cidr in attachment.addresses
        ]
        if vip or endpoints:
            address = vip.partition("/")[0] or no_vip
            services[service.name] = {"VIP": address, "Ports": [], "LocalLBIndex": 0, "Tasks": endpoints}
    return services


ROUTES: Routes = {"GET /networks": list_networks, "GET /networks/{id:path}": inspect_network}
