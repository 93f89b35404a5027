"""Tracks the subnets of overlay networks, and the addresses of services, tasks and nodes.

Follows Docker's libnetwork/cnmallocator/networkallocator.go with the default IPAM. All state is in memory; `allocator`
decides when to allocate, and writes the results to the store. Addresses and VXLAN IDs are assigned serially (the next
free one after the last), so a freed one is not reused immediately. A network with several subnets has a gateway and a
VXLAN ID in each, and tries the subnets in turn for an address.
"""

import ipaddress
import re
from collections.abc import Collection, Iterable
from functools import lru_cache
from random import Random

from swarmsim.api.objects import Endpoint, Network, NetworkAttachment, Service, Subnet
from swarmsim.api.specs import ClusterSpec, EndpointSpec, IpamConfig, ResolutionMode
from swarmsim.api.states import NodeRole
from swarmsim.swarm.store import MemoryStore
from .ports import AllocationError, PortAllocator, is_ingress_needed, is_ports_allocated

VXLAN_ID_START = 4096  # overlay driver, ovmanager.go `vxlanIDStart`
VXLAN_ID_END = (1 << 24) - 1
VXLAN_IDS_OPTION = "com.docker.network.driver.overlay.vxlanid_list"  # a driver option with one ID per subnet

GLOBAL_DRIVERS = ("overlay",)
NODE_LOCAL_DRIVERS = ("bridge", "host", "ipvlan", "macvlan", "null")

NO_IP = "could not find an available IP"
NO_VIP = "could not find an available IP while allocating VIP"

OWNER_KINDS = ("service", "task", "node")
Owner = tuple[str, str]  # (kind, id)
IPNetwork = ipaddress.IPv4Network | ipaddress.IPv6Network


def is_node_local(network: Network) -> bool:
    """Return whether the network is predefined or has a local driver, so that the swarm assigns it no addresses."""
    return network.predefined or (network.spec.driver or "overlay") in NODE_LOCAL_DRIVERS


@lru_cache(maxsize=1024)  # parsing is slow, and all runs of a stack use the same addresses
def _parse_address(text: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address:
    return ipaddress.ip_address(text)


class AddressPool:
    """The addresses of one subnet. The network and broadcast addresses are reserved, except in a /31 or /32."""

    def __init__(self, config: IpamConfig) -> None:
        try:
            self.subnet: IPNetwork = ipaddress.ip_network(config.subnet, strict=False)
            ip_range = ipaddress.ip_network(config.range, strict=False) if config.range else self.subnet
        except ValueError as error:
            raise AllocationError(f"invalid CIDR address: {error}") from None
        self._base = int(self.subnet.network_address)  # the other fields hold offsets from this address
        self._range_start = int(ip_range.network_address) - self._base
        self._range_end = int(ip_range.broadcast_address) - self._base
        self._owners: dict[int, Owner | None] = {}  # None for a reserved address or the gateway
        self._by_kind: dict[str, dict[int, Owner]] = {kind: {} for kind in OWNER_KINDS}
        if self.subnet.num_addresses > 2:
            self._owners[0] = self._owners[self.subnet.num_addresses - 1] = None
        self._next = self._range_start
        reserved = [offset for offset in self._owners if self._in_range(offset)]
        self._free_count = self._range_end - self._range_start + 1 - len(reserved)
        self.gateway = self._reserve_gateway(config.gateway)

    def _in_range(self, offset: int) -> bool:
        return self._range_start <= offset <= self._range_end

    def _reserve_gateway(self, text: str) -> str:
        if text:
            self.take(text, None)
            return self._format_address(self._offset(text))
        try:
            return self.take_any(None)
        except AllocationError:
            raise AllocationError("no available IPv4 addresses on this network's address pools") from None

    def _offset(self, text: str) -> int:
        try:
            offset = int(_parse_address(text.partition("/")[0])) - self._base
        except ValueError:
            raise AllocationError(f"invalid address {text}") from None
        if not 0 <= offset < self.subnet.num_addresses:
            raise AllocationError("requested address is out of range")
        return offset

    def _format_address(self, offset: int) -> str:
        n = self._base + offset
        if self.subnet.version == 4:
            return f"{n >> 24}.{n >> 16 & 255}.{n >> 8 & 255}.{n & 255}/{self.subnet.prefixlen}"
        return f"{ipaddress.IPv6Address(n)}/{self.subnet.prefixlen}"

    def owner(self, address: str) -> Owner | None:
        return self._owners.get(self._offset(address))

    def owners(self) -> list[Owner]:
        """Return the owners of all addresses except the reserved ones and the gateway."""
        return [owner for owner in self._owners.values() if owner is not None]

    def owners_of(self, kind: str) -> Collection[Owner]:
        """Return the services, tasks or nodes that have an address in this subnet."""
        return self._by_kind[kind].values()

    def take(self, address: str, owner: Owner | None) -> None:
        offset = self._offset(address)
        if offset in self._owners:
            raise AllocationError("Address already in use")
        self._set(offset, owner)

    def has_room(self) -> bool:
        return self._free_count > 0

    def take_any(self, owner: Owner | None) -> str:
        """Take the next free address after the last one assigned, wrapping around (bitmap `SetAny`, serial)."""
        if not self.has_room():
            raise AllocationError(NO_IP)
        offset = self._next if self._in_range(self._next) else self._range_start
        while offset in self._owners:
            offset = offset + 1 if offset < self._range_end else self._range_start
        self._next = offset + 1
        self._set(offset, owner)
        return self._format_address(offset)

    def _set(self, offset: int, owner: Owner | None) -> None:
        assert offset not in self._owners, f"{self._format_address(offset)} was given twice"
        self._owners[offset] = owner
        if owner is not None:
            kind, _ = owner
            self._by_kind[kind][offset] = owner
        if self._in_range(offset):
            self._free_count -= 1

    def free(self, address: str) -> None:
        offset = self._offset(address)
        owner = self._owners.pop(offset)
        if owner is not None:
            kind, _ = owner
            del self._by_kind[kind][offset]
        if self._in_range(offset):
            self._free_count += 1


class AddressPools:
    """The subnets of one network."""

    def __init__(self, pools: list[AddressPool]) -> None:
        self.pools = pools

    def _pool_containing(self, address: str) -> AddressPool:
        ip = _parse_address(address.partition("/")[0])
        match = next((pool for pool in self.pools if ip in pool.subnet), None)
        if match is None:
            raise AllocationError(NO_IP)
        return match

    def owner(self, address: str) -> Owner | None:
        return self._pool_containing(address).owner(address)

    def take(self, address: str, owner: Owner) -> None:
        self._pool_containing(address).take(address, owner)

    def take_any(self, owner: Owner, rng: Random) -> str:
        """Take an address from a random subnet that has room, which models Go's map order (`allocateNetworkIPs`)."""
        pools = self.pools if len(self.pools) == 1 else rng.sample(self.pools, len(self.pools))
        for pool in pools:
            if pool.has_room():
                return pool.take_any(owner)
        raise AllocationError(NO_IP)

    def free(self, address: str) -> None:
        self._pool_containing(address).free(address)


class VxlanIds:
    """The VXLAN IDs in use in the whole swarm (ovmanager.go `vxlanIdm`)."""

    def __init__(self) -> None:
        self._owners: dict[int, str] = {}
        self._next = VXLAN_ID_START

    def take(self, requested: int, network_id: str) -> int:
        """Take the requested ID. A request for 0 gets the next free ID after the last one assigned automatically."""
        if requested > VXLAN_ID_END:
            raise AllocationError("bit does not belong to the sequence")
        if requested in self._owners:
            raise AllocationError("requested bit is already allocated")
        vni = requested or self._next_free()
        self._owners[vni] = network_id
        return vni

    def _next_free(self) -> int:
        size = VXLAN_ID_END - VXLAN_ID_START + 1
        for step in range(size):
            vni = VXLAN_ID_START + (self._next - VXLAN_ID_START + step) % size
            if vni not in self._owners:
                self._next = vni + 1
                return vni
        raise AllocationError("no bit available")

    def free(self, network_id: str) -> None:
        self._owners = {vni: id for vni, id in self._owners.items() if id != network_id}


def requested_vxlan_ids(network: Network) -> list[int]:
    """Return the IDs listed in the network's driver option, one for each subnet."""
    text = network.spec.driver_opts.get(VXLAN_IDS_OPTION)
    if text is None:
        return []
    for part in text.split(","):
        if not re.fullmatch(r"[+-]?[0-9]+", part):
            raise AllocationError(f'invalid vxlan id value "{part}" passed')
    return [int(part) & 0xFFFFFFFF for part in text.split(",")]  # truncated like Go's uint32


class NetworkAllocator:
    """All allocations, by network and by owner. `networks[id]` is None for a node-local network."""

    rng: Random  # the allocator's random stream, which is set when it starts

    def __init__(self, store: MemoryStore) -> None:
        self.store = store
        self.ports = PortAllocator()
        self.networks: dict[str, AddressPools | None] = {}
        self.ingress: str = ""  # the ID of the ingress network
        self._vnis = VxlanIds()
        self._held: dict[Owner, dict[str, str]] = {}  # owner -> network -> address

    # -- networks --
    def is_allocated(self, network_id: str) -> bool:
        return network_id in self.networks

    def is_global(self, network_id: str) -> bool:
        """Return whether the network is allocated and has addresses to assign."""
        return self.networks.get(network_id) is not None

    def allocate(self, network: Network) -> Network:
        """Assign subnets and VXLAN IDs to the network, keeping any that it already has (`Allocate`)."""
        if network.id in self.networks:
            raise AllocationError(f"network {network.id} already allocated")
        driver = network.spec.driver or "overlay"
        if is_node_local(network):
            self.networks[network.id] = None
            return network
        if driver not in GLOBAL_DRIVERS and not self._is_installed(driver):
            raise AllocationError(f"network driver {driver} not found")
        pools = self._create_pools(network)
        first, *more = self._assign_vxlan_ids(network, pools)
        self.networks[network.id] = AddressPools(pools)
        return network.evolve(subnet=first.subnet, gateway=first.gateway, vni=first.vni, more_subnets=tuple(more))

    def _is_installed(self, driver: str) -> bool:
        """Return whether any manager's engine has the driver as a plugin (`resolveDriver`)."""
        managers = (node for node in self.store.nodes.values() if node.role is NodeRole.MANAGER)
        return any(("Network", driver) in node.description.plugins for node in managers if node.description)

    def _create_pools(self, network: Network) -> list[AddressPool]:
        """Create a pool for each stored or specified subnet, or else for a default subnet (`allocatePools`)."""
        specs = network.spec.ipam or (IpamConfig(),)
        stored = _subnets_of(network)
        cluster_spec = self.store.cluster.spec if self.store.cluster is not None else ClusterSpec()
        existing = [pool for allocated in self.networks.values() if allocated is not None for pool in allocated.pools]
        pools: list[AddressPool] = []
        for i, spec in enumerate(specs):
            subnet, gateway = (stored[i].subnet, stored[i].gateway) if i < len(stored) else (spec.subnet, spec.gateway)
            taken = existing + pools
            if subnet:
                _check_overlap(subnet, taken)
            pools.append(AddressPool(IpamConfig(subnet or free_subnet(cluster_spec, taken), spec.range, gateway)))
        return pools

    def _assign_vxlan_ids(self, network: Network, pools: list[AddressPool]) -> list[Subnet]:
        """Assign a VXLAN ID to every subnet, or to none if one fails (ovmanager.go `NetworkAllocate`)."""
        requested = [subnet.vni for subnet in _subnets_of(network)] or requested_vxlan_ids(network)
        subnets = []
        for i, pool in enumerate(pools):
            try:
                vni = self._vnis.take(requested[i] if i < len(requested) else 0, network.id)
            except AllocationError as error:
                self._vnis.free(network.id)
                raise AllocationError(f"could not obtain vxlan id for pool {pool.subnet}: {error}") from None
            subnets.append(Subnet(str(pool.subnet), pool.gateway.partition("/")[0], vni))
        return subnets

    def deallocate(self, network_id: str) -> None:
        self.networks.pop(network_id, None)
        self._vnis.free(network_id)
        for held in self._held.values():
            held.pop(network_id, None)

    # -- addresses --
    def request(self, owner: Owner, network_id: str, address: str = "") -> str:
        """Give `owner` this address on the network. Without `address`, it keeps its current one or gets a free one."""
        pools = self.networks.get(network_id)
        if pools is None:
            raise AllocationError("could not find local network state")
        held = self._held.setdefault(owner, {})
        if network_id in held and address in ("", held[network_id]):
            return held[network_id]
        if address:
            pools.take(address, owner)
        else:
            address = pools.take_any(owner, self.rng)
        if network_id in held:
            pools.free(held[network_id])
        held[network_id] = address
        return address

    def held(self, owner: Owner) -> dict[str, str]:
        """Return the owner's address on each network."""
        return self._held.get(owner, {})

    def release(self, owner: Owner, networks: Iterable[str] | None = None) -> bool:
        """Free the owner's addresses on these networks, or on all. Return whether any address was freed."""
        held = self._held.get(owner)
        if held is None:
            return False
        freed = False
        network_ids = list(held) if networks is None else list(networks)
        for network_id in network_ids:
            address = held.pop(network_id, None)
            pools = self.networks.get(network_id)
            if address is not None and pools is not None:
                pools.free(address)
                freed = True
        if not held:
            del self._held[owner]
        return freed

    def attach(self, owner: Owner, attachments: Iterable[NetworkAttachment]) -> tuple[NetworkAttachment, ...]:
        """Assign an address on every network that has addresses, or on none if one fails (`AllocateTask`)."""
        before = dict(self.held(owner))
        attached = []
        try:
            for attachment in attachments:
                if self.is_global(attachment.network_id):
                    address = attachment.addresses[0] if attachment.addresses else ""
                    attachment = attachment.evolve(addresses=(self.request(owner, attachment.network_id, address),))
                attached.append(attachment)
        except AllocationError:
            self.release(owner, [n for n in self.held(owner) if n not in before])
            raise
        return tuple(attached)

    # -- services --
    def spec_networks(self, service: Service) -> list[str]:
        """Return the IDs of the service's networks, except node-local ones. Unknown targets are returned unchanged."""
        ids = []
        for config in service.spec.task.networks:
            network = self.find(config.target)
            if network is None or not is_node_local(network):
                ids.append(config.target if network is None else network.id)
        return list(dict.fromkeys(ids))

    def find(self, target: str) -> Network | None:
        """Find a network by ID or, failing that, by name."""
        network: Network | None = self.store.networks.get(target) or self.store.by_name(Network, target)
        return network

    def is_service_allocated(self, service: Service) -> bool:
        """Return whether the service has all the ports and addresses that its spec needs (`IsServiceAllocated`)."""
        spec, endpoint = service.spec.endpoint, service.endpoint
        networks = self.spec_networks(service)
        vips = [network for network, _ in endpoint.virtual_ips] if endpoint is not None else []
        holds_addresses = ("service", service.id) in self._held
        dnsrr = spec is not None and spec.mode is ResolutionMode.DNSRR
        if networks and not dnsrr:  # unless it uses DNS round robin, a service has a virtual IP on each network
            if not holds_addresses or not set(networks) <= set(vips):
                return False
        for network in vips:
            if network == self.ingress and is_ingress_needed(service):
                if not holds_addresses:
                    return False
            elif network not in networks:
                return False
        if dnsrr and holds_addresses:
            return False
        requests_ports = spec is not None and spec.ports
        has_ports = endpoint is not None and endpoint.ports
        if requests_ports or has_ports:
            return is_ports_allocated(service) and self.ports.holds(service)
        return True

    def allocate_service(self, service: Service) -> Endpoint:
        """Assign ports and virtual IPs to the service. On failure it keeps its old ones (`AllocateService`)."""
        owner = ("service", service.id)
        spec = service.spec.endpoint
        if is_ingress_needed(service) and not self.ingress:
            raise AllocationError("ingress network is missing")
        if spec is None and service.endpoint is not None:
            self.free_service(service.id)  # the spec no longer has an endpoint, so start afresh
        before = dict(self.held(owner))
        ports_before = self.ports.held(service.id)
        ports = self.ports.allocate(service)  # first, so that a port conflict does not use up an address
        vip_networks = [] if spec is not None and spec.mode is ResolutionMode.DNSRR else self._vip_networks(service)
        try:
            vips = tuple((network, self._vip(owner, network, service)) for network in vip_networks)
        except AllocationError:
            self.ports.roll_back(service.id, ports_before)
            self.release(owner, [n for n in self.held(owner) if n not in before])
            raise
        self.release(owner, [n for n in self.held(owner) if n not in vip_networks])
        return Endpoint(spec or EndpointSpec(), ports, vips)

    def _vip_networks(self, service: Service) -> list[str]:
        """Return the networks that need a virtual IP: those that already have one, then ingress, then new ones."""
        needed = [self.ingress] if is_ingress_needed(service) else []
        needed += self.spec_networks(service)
        existing = [n for n, _ in service.endpoint.virtual_ips] if service.endpoint is not None else []
        return list(dict.fromkeys([n for n in existing if n in needed] + needed))

    def _vip(self, owner: Owner, network_id: str, service: Service) -> str:
        """Return the service's virtual IP on the network: the stored one if it is still usable, or else a new one."""
        if not self.is_allocated(network_id):
            raise AllocationError("could not find local network state")
        stored = dict(service.endpoint.virtual_ips) if service.endpoint is not None else {}
        pools = self.networks[network_id]
        address = stored.get(network_id, "") if service.spec.endpoint is not None else ""
        try:
            if address and pools is not None and pools.owner(address) in (None, owner):
                return self.request(owner, network_id, address)
        except AllocationError:
            pass  # the stored address is no longer in the subnet
        try:
            return self.request(owner, network_id)
        except AllocationError as error:
            raise AllocationError(NO_VIP if str(error) == NO_IP else str(error)) from None

    def restore_service(self, service: Service) -> None:
        """Reserve the service's addresses and ports as recorded in the store."""
        if service.endpoint is not None:
            for network_id, address in service.endpoint.virtual_ips:
                self.restore_address(("service", service.id), network_id, address)
        self.ports.restore(service)

    def restore_address(self, owner: Owner, network_id: str, address: str) -> None:
        """Reserve an address that is recorded in the store, unless another owner already has it."""
        if not address or not self.is_global(network_id):
            return
        try:
            self.request(owner, network_id, address)
        except AllocationError:
            if not self.held(owner):
                self._held.pop(owner, None)

    def free_service(self, service_id: str) -> bool:
        freed_ports = self.ports.free(service_id)
        return self.release(("service", service_id)) or freed_ports


def _subnets_of(network: Network) -> list[Subnet]:
    """Return the network's subnets as recorded in the store."""
    if not network.subnet:
        return []
    return [Subnet(network.subnet, network.gateway, network.vni), *network.more_subnets]


def _check_overlap(subnet: str, taken: list[AddressPool]) -> None:
    try:
        parsed = ipaddress.ip_network(subnet, strict=False)
    except ValueError as error:
        raise AllocationError(f"invalid CIDR address: {error}") from None
    if any(parsed.overlaps(pool.subnet) for pool in taken):
        raise AllocationError("Pool overlaps with other one on this address space")


def free_subnet(spec: ClusterSpec, taken: Iterable[AddressPool] = ()) -> str:
    """Return the first free subnet in the swarm's default address pools. Ingress gets the very first one."""
    size = 1 << (32 - spec.subnet_size)
    subnets = [pool.subnet for pool in taken if pool.subnet.version == 4]
    used = sorted((int(subnet.network_address), int(subnet.broadcast_address)) for subnet in subnets)
    for pool in map(ipaddress.IPv4Network, spec.default_addr_pool):
        start = int(pool.network_address)
        for low, high in used:
            if low >= start + size:
                break
            if high >= start:
                start = high // size * size + size  # the first aligned address after the used subnet
        if start <= int(pool.broadcast_address):
            return f"{ipaddress.IPv4Address(start)}/{spec.subnet_size}"
    raise AllocationError("no available subnet in the default address pools")
