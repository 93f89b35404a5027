"""Subnets and addresses: what each overlay network, service, task and node holds.

Docker's libnetwork/cnmallocator/networkallocator.go with the default IPAM.
Pure book-keeping in memory; `allocator` decides when to ask and writes the answers to the store. Inside a subnet
addresses are handed out serially (the next free after the last), so a freed one is not reused at once; so are VXLAN
ids. A network with several subnets has a gateway and a VXLAN id in each, and asks one after the other for an address.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Collection, Iterable
from random import Random

from ...api.objects import Endpoint, Network, NetworkAttachment, Service, Subnet
from ...api.specs import ClusterSpec, EndpointSpec, IpamConfig, ResolutionMode
from ...api.states import NodeRole
from ...store import MemoryStore
from .ports import AllocationError, PortAllocator, is_ingress_needed, is_ports_allocated

VXLAN_ID_START = 4096  # overlay driver, ovmanager.go `vxlanIDStart`
VXLAN_ID_END = (1 << 24) - 1
VXLAN_IDS_WANTED = "com.docker.network.driver.overlay.vxlanid_list"  # a driver option: one for each subnet

GLOBAL_DRIVERS = ("overlay",)
NODE_LOCAL_DRIVERS = ("bridge", "host", "ipvlan", "macvlan", "null")

NO_IP = "could not find an available IP"
NO_VIP = "could not find an available IP while allocating VIP"

OWNER_KINDS = ("service", "task", "node")
Owner = tuple[str, str]  # (kind, id)
IPNetwork = ipaddress.IPv4Network | ipaddress.IPv6Network


def is_node_local(network: Network) -> bool:
    """Such a network gets no addresses from the swarm: predefined ones, and drivers of local scope."""
    return network.predefined or (network.spec.driver or "overlay") in NODE_LOCAL_DRIVERS


class AddressPool:
    """One subnet: who has which address. Network and broadcast address are never given (but for /31 and /32)."""

    def __init__(self, config: IpamConfig) -> None:
        try:
            self.subnet: IPNetwork = ipaddress.ip_network(config.subnet, strict=False)
            inner = ipaddress.ip_network(config.range, strict=False) if config.range else self.subnet
        except ValueError as error:
            raise AllocationError(f"invalid CIDR address: {error}") from None
        self._base = int(self.subnet.network_address)
        self._first = int(inner.network_address) - self._base
        self._last = int(inner.broadcast_address) - self._base
        self._owners: dict[int, Owner | None] = {}
        self._by_kind: dict[str, dict[int, Owner]] = {kind: {} for kind in OWNER_KINDS}
        if self.subnet.num_addresses > 2:
            self._owners[0] = self._owners[self.subnet.num_addresses - 1] = None
        self._next = self._first
        self._free = self._last - self._first + 1 - sum(self._in_range(o) for o in self._owners)
        self.gateway = self._reserve_gateway(config.gateway)

    def _in_range(self, offset: int) -> bool:
        return self._first <= offset <= self._last

    def _reserve_gateway(self, text: str) -> str:
        if text:
            self.take(text, None)
            return self._text(self._offset(text))
        try:
            return self.take_any(None)
        except AllocationError:
            raise AllocationError("no available IPv4 addresses on this network's address pools") from None

    def _offset(self, text: str) -> int:
        try:
            offset = int(ipaddress.ip_address(text.partition("/")[0])) - self._base
        except ValueError:
            raise AllocationError(f"invalid address {text}") from None
        if not 0 <= offset < self.subnet.num_addresses:
            raise AllocationError("requested address is out of range")
        return offset

    def _text(self, offset: int) -> str:
        n = self._base + offset
        if self.subnet.version == 4:
            return f"{n >> 24}.{n >> 16 & 255}.{n >> 8 & 255}.{n & 255}/{self.subnet.prefixlen}"
        return f"{ipaddress.IPv6Address(n)}/{self.subnet.prefixlen}"

    def owner(self, address: str) -> Owner | None:
        return self._owners.get(self._offset(address))

    def owners(self) -> list[Owner]:
        """All but the gateway, which nobody owns."""
        return [owner for owner in self._owners.values() if owner is not None]

    def owners_of(self, kind: str) -> Collection[Owner]:
        """The services, tasks or nodes that have an address here."""
        return self._by_kind[kind].values()

    def take(self, address: str, owner: Owner | None) -> None:
        offset = self._offset(address)
        if offset in self._owners:
            raise AllocationError("Address already in use")
        self._set(offset, owner)

    def has_room(self) -> bool:
        return self._free > 0

    def take_any(self, owner: Owner | None) -> str:
        """The next free address after the last one given, going round once (bitmap `SetAny`, serial)."""
        if not self.has_room():
            raise AllocationError(NO_IP)
        offset = self._next if self._in_range(self._next) else self._first
        while offset in self._owners:
            offset = offset + 1 if offset < self._last else self._first
        self._next = offset + 1
        self._set(offset, owner)
        return self._text(offset)

    def _set(self, offset: int, owner: Owner | None) -> None:
        assert offset not in self._owners, f"{self._text(offset)} was given twice"
        self._owners[offset] = owner
        if owner is not None:
            self._by_kind[owner[0]][offset] = owner
        self._free -= self._in_range(offset)

    def free(self, address: str) -> None:
        offset = self._offset(address)
        owner = self._owners.pop(offset)
        if owner is not None:
            del self._by_kind[owner[0]][offset]
        self._free += self._in_range(offset)


class AddressPools:
    """The subnets of one network."""

    def __init__(self, pools: list[AddressPool]) -> None:
        self.pools = pools

    def _around(self, address: str) -> AddressPool:
        """The subnet that the address lies in."""
        ip = ipaddress.ip_interface(address).ip
        found = next((pool for pool in self.pools if ip in pool.subnet), None)
        if found is None:
            raise AllocationError(NO_IP)
        return found

    def owner(self, address: str) -> Owner | None:
        return self._around(address).owner(address)

    def take(self, address: str, owner: Owner) -> None:
        self._around(address).take(address, owner)

    def take_any(self, owner: Owner, rng: Random) -> str:
        """Of the first that has room, in the order of Go's maps: any (`allocateNetworkIPs`)."""
        pools = self.pools if len(self.pools) == 1 else rng.sample(self.pools, len(self.pools))
        for pool in pools:
            if pool.has_room():
                return pool.take_any(owner)
        raise AllocationError(NO_IP)

    def free(self, address: str) -> None:
        self._around(address).free(address)


class VxlanIds:
    """Which VXLAN ids are taken, by networks of the whole swarm (ovmanager.go `vxlanIdm`)."""

    def __init__(self) -> None:
        self._owners: dict[int, str] = {}
        self._next = VXLAN_ID_START

    def take(self, wanted: int, network_id: str) -> int:
        """The one that is wanted; for 0 the next free after the last that was given so."""
        if wanted > VXLAN_ID_END:
            raise AllocationError("bit does not belong to the sequence")
        if wanted in self._owners:
            raise AllocationError("requested bit is already allocated")
        vni = wanted or self._free()
        self._owners[vni] = network_id
        return vni

    def _free(self) -> int:
        size = VXLAN_ID_END - VXLAN_ID_START + 1
        for step in range(size):
            vni = VXLAN_ID_START + (self._next - VXLAN_ID_START + step) % size
            if vni not in self._owners:
                self._next = vni + 1
                return vni
        raise AllocationError("no bit available")

    def free(self, network_id: str) -> None:
        self._owners = {vni: id for vni, id in self._owners.items() if id != network_id}


def vxlan_ids_wanted(network: Network) -> list[int]:
    """Those that the network's driver option names, one for each subnet."""
    text = network.spec.driver_opts.get(VXLAN_IDS_WANTED)
    if text is None:
        return []
    for part in text.split(","):
        if not re.fullmatch(r"[+-]?[0-9]+", part):
            raise AllocationError(f'invalid vxlan id value "{part}" passed')
    return [int(part) & 0xFFFFFFFF for part in text.split(",")]  # as Go's uint32 takes it


class NetworkAllocator:
    """What is allocated, by network and by owner. `networks[id]` is None for a node-local network."""

    rng: Random  # the machine's, from its start on

    def __init__(self, store: MemoryStore) -> None:
        self.store = store
        self.ports = PortAllocator()
        self.networks: dict[str, AddressPools | None] = {}
        self.ingress: str = ""  # id of the ingress network
        self._vnis = VxlanIds()
        self._held: dict[Owner, dict[str, str]] = {}  # owner -> network -> address

    # -- networks --
    def is_allocated(self, network_id: str) -> bool:
        return network_id in self.networks

    def is_global(self, network_id: str) -> bool:
        """Is it allocated and does it give addresses?"""
        return self.networks.get(network_id) is not None

    def allocate(self, network: Network) -> Network:
        """Give the network subnets and VXLAN ids, or keep those it has (`Allocate`)."""
        if network.id in self.networks:
            raise AllocationError(f"network {network.id} already allocated")
        driver = network.spec.driver or "overlay"
        if is_node_local(network):
            self.networks[network.id] = None
            return network
        if driver not in GLOBAL_DRIVERS and not self._is_installed(driver):
            raise AllocationError(f"network driver {driver} not found")
        pools = self._pools(network)
        first, *more = self._subnets(network, pools)
        self.networks[network.id] = AddressPools(pools)
        return network.evolve(subnet=first.subnet, gateway=first.gateway, vni=first.vni, more_subnets=tuple(more))

    def _is_installed(self, driver: str) -> bool:
        """A plugin of the managers' engines (`resolveDriver`)."""
        managers = (node for node in self.store.nodes.values() if node.role is NodeRole.MANAGER)
        return any(("Network", driver) in node.description.plugins for node in managers if node.description)

    def _pools(self, network: Network) -> list[AddressPool]:
        """One for each subnet that it has or its spec names, else a piece of the default pool (`allocatePools`)."""
        specs = network.spec.ipam or (IpamConfig(),)
        has = _subnets_of(network)
        swarm = self.store.cluster.spec if self.store.cluster is not None else ClusterSpec()
        pools: list[AddressPool] = []
        for i, spec in enumerate(specs):
            subnet, gateway = (has[i].subnet, has[i].gateway) if i < len(has) else (spec.subnet, spec.gateway)
            taken = [pool for given in self.networks.values() if given is not None for pool in given.pools] + pools
            if subnet:
                _check_overlap(subnet, taken)
            pools.append(AddressPool(IpamConfig(subnet or free_subnet(swarm, taken), spec.range, gateway)))
        return pools

    def _subnets(self, network: Network, pools: list[AddressPool]) -> list[Subnet]:
        """With a VXLAN id for each: all or none (ovmanager.go `NetworkAllocate`)."""
        wanted = [subnet.vni for subnet in _subnets_of(network)] or vxlan_ids_wanted(network)
        subnets = []
        for i, pool in enumerate(pools):
            try:
                vni = self._vnis.take(wanted[i] if i < len(wanted) else 0, network.id)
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
        """An address on the network for `owner`; the one asked for, or any. What it has already stays."""
        pool = self.networks.get(network_id)
        if pool is None:
            raise AllocationError("could not find local network state")
        held = self._held.setdefault(owner, {})
        if network_id in held and address in ("", held[network_id]):
            return held[network_id]
        if address:
            pool.take(address, owner)
        else:
            address = pool.take_any(owner, self.rng)
        if network_id in held:
            pool.free(held[network_id])
        held[network_id] = address
        return address

    def held(self, owner: Owner) -> dict[str, str]:
        """Network -> address."""
        return self._held.get(owner, {})

    def release(self, owner: Owner, networks: Iterable[str] | None = None) -> bool:
        """Free what `owner` holds (on these networks); returns whether there was anything."""
        held = self._held.get(owner)
        if held is None:
            return False
        freed = False
        for network_id in list(held) if networks is None else list(networks):
            address = held.pop(network_id, None)
            pool = self.networks.get(network_id)
            if address is not None and pool is not None:
                pool.free(address)
                freed = True
        if not held:
            del self._held[owner]
        return freed

    def attach(self, owner: Owner, attachments: Iterable[NetworkAttachment]) -> tuple[NetworkAttachment, ...]:
        """One address on each network that gives addresses: all or none (`AllocateTask`)."""
        before = dict(self.held(owner))
        out = []
        try:
            for attachment in attachments:
                if self.is_global(attachment.network_id):
                    wanted = attachment.addresses[0] if attachment.addresses else ""
                    attachment = attachment.evolve(addresses=(self.request(owner, attachment.network_id, wanted),))
                out.append(attachment)
        except AllocationError:
            self.release(owner, [n for n in self.held(owner) if n not in before])
            raise
        return tuple(out)

    # -- services --
    def spec_networks(self, service: Service) -> list[str]:
        """The ids of the networks of the service's spec; targets that nobody knows as they are, local ones not."""
        out = []
        for config in service.spec.task.networks:
            network = self.find(config.target)
            if network is None or not is_node_local(network):
                out.append(config.target if network is None else network.id)
        return list(dict.fromkeys(out))

    def find(self, target: str) -> Network | None:
        """By id, else by name."""
        found: Network | None = self.store.networks.get(target) or self.store.by_name(Network, target)
        return found

    def is_service_allocated(self, service: Service) -> bool:
        """Has the stored service what its spec asks for, as far as we know? (`IsServiceAllocated`)"""
        spec, endpoint = service.spec.endpoint, service.endpoint
        networks = self.spec_networks(service)
        vips = [network for network, _ in endpoint.virtual_ips] if endpoint is not None else []
        ours = ("service", service.id) in self._held
        dnsrr = spec is not None and spec.mode is ResolutionMode.DNSRR
        if networks and not dnsrr and not (ours and set(networks) <= set(vips)):
            return False
        for network in vips:
            if network == self.ingress and is_ingress_needed(service):
                if not ours:
                    return False
            elif network not in networks:
                return False
        if dnsrr and ours:
            return False
        if (spec is not None and spec.ports) or (endpoint is not None and endpoint.ports):
            return is_ports_allocated(service) and self.ports.holds(service)
        return True

    def allocate_service(self, service: Service) -> Endpoint:
        """Ports and virtual IPs for the service; on failure it keeps what it had (`AllocateService`)."""
        owner = ("service", service.id)
        spec = service.spec.endpoint
        if is_ingress_needed(service) and not self.ingress:
            raise AllocationError("ingress network is missing")
        if spec is None and service.endpoint is not None:
            self.free_service(service.id)  # and it gets other addresses
        before, ports_before = dict(self.held(owner)), self.ports.held(service.id)
        ports = self.ports.allocate(service)  # first, so that a conflict costs no address
        wanted = [] if spec is not None and spec.mode is ResolutionMode.DNSRR else self._vip_networks(service)
        try:
            vips = tuple((network, self._vip(owner, network, service)) for network in wanted)
        except AllocationError:
            self.ports.put_back(service.id, ports_before)
            self.release(owner, [n for n in self.held(owner) if n not in before])
            raise
        self.release(owner, [n for n in self.held(owner) if n not in wanted])
        return Endpoint(spec or EndpointSpec(), ports, vips)

    def _vip_networks(self, service: Service) -> list[str]:
        """Those that have a virtual IP already, then ingress, then the new ones."""
        wanted = [self.ingress] if is_ingress_needed(service) else []
        wanted += self.spec_networks(service)
        had = [n for n, _ in service.endpoint.virtual_ips] if service.endpoint is not None else []
        return list(dict.fromkeys([n for n in had if n in wanted] + wanted))

    def _vip(self, owner: Owner, network_id: str, service: Service) -> str:
        if not self.is_allocated(network_id):
            raise AllocationError("could not find local network state")
        stored = dict(service.endpoint.virtual_ips) if service.endpoint is not None else {}
        pool = self.networks[network_id]
        address = stored.get(network_id, "") if service.spec.endpoint is not None else ""
        try:
            if address and pool is not None and pool.owner(address) in (None, owner):
                return self.request(owner, network_id, address)
        except AllocationError:
            pass  # not an address of this subnet any more
        try:
            return self.request(owner, network_id)
        except AllocationError as error:
            raise AllocationError(NO_VIP if str(error) == NO_IP else str(error)) from None

    def restore_service(self, service: Service) -> None:
        """Book the addresses and ports that the store says the service has."""
        for network_id, address in service.endpoint.virtual_ips if service.endpoint is not None else ():
            self.restore_address(("service", service.id), network_id, address)
        self.ports.restore(service)

    def restore_address(self, owner: Owner, network_id: str, address: str) -> None:
        """Book an address found in the store; one that somebody else has is left to them."""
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
    """Those that the store says it has."""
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
    """The first free piece of the swarm's default address pools; the ingress network gets the very first."""
    size = 1 << (32 - spec.subnet_size)
    used = sorted(
        (int(p.subnet.network_address), int(p.subnet.broadcast_address)) for p in taken if p.subnet.version == 4
    )
    for pool in map(ipaddress.IPv4Network, spec.default_addr_pool):
        start = int(pool.network_address)
        for low, high in used:
            if low >= start + size:
                break
            if high >= start:
                start = high // size * size + size
        if start <= int(pool.broadcast_address):
            return f"{ipaddress.IPv4Address(start)}/{spec.subnet_size}"
    raise AllocationError("no available subnet in the default address pools")
