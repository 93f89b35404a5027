"""Allocates the routing mesh's published ports, from one cluster-wide range of numbers for each protocol.

Follows SwarmKit's manager/allocator/portallocator.go. Only ingress-mode ports are allocated. Host-mode ports are copied
unchanged, and the scheduler prevents conflicts between them.
"""

from collections.abc import Iterable
from dataclasses import replace

from swarmsim.api.objects import Endpoint, Service
from swarmsim.api.specs import EndpointSpec, PortConfig, PublishMode

DYNAMIC_PORT_START = 30000  # portallocator.go `dynamicPortStart`
DYNAMIC_PORT_END = 32767
MAX_PORT = 65535  # `masterPortEnd`

PortKey = tuple[str, str, int, PublishMode]  # a port's fields, except for its published number
PublishedPort = tuple[str, int]  # (protocol, published port)


class AllocationError(Exception):
    """The requested resource is taken, or none is free. The message is SwarmKit's."""


class PortSpace:
    """The port numbers of one protocol. A dynamic port gets the next free number after the last one assigned."""

    def __init__(self) -> None:
        self.owners: dict[int, str] = {}
        self._next = DYNAMIC_PORT_START

    def take(self, port: int, owner: str) -> None:
        if not 1 <= port <= MAX_PORT:
            raise AllocationError("requested port is out of range")
        if port in self.owners:
            raise AllocationError("requested bit is already allocated")
        self.owners[port] = owner

    def take_any(self, owner: str) -> int:
        size = DYNAMIC_PORT_END - DYNAMIC_PORT_START + 1
        for step in range(size):
            port = DYNAMIC_PORT_START + (self._next - DYNAMIC_PORT_START + step) % size
            if port not in self.owners:
                self.owners[port] = owner
                self._next = port + 1
                return port
        raise AllocationError("no bit available")

    def free(self, port: int) -> None:
        del self.owners[port]


class PortAllocator:
    """The port spaces of all protocols, and the ports that each service holds."""

    def __init__(self) -> None:
        self._spaces = {protocol: PortSpace() for protocol in ("tcp", "udp", "sctp")}
        self._held: dict[str, list[PublishedPort]] = {}

    def allocate(self, service: Service) -> tuple[PortConfig, ...]:
        """Replace the service's ports, and return them with their numbers (`serviceAllocatePorts`)."""
        if service.spec.endpoint is None:
            self.free(service.id)
            return ()
        before = self.held(service.id)
        self.free(service.id)
        held: list[PublishedPort] = []
        self._held[service.id] = held
        try:
            return tuple(self._allocate_one(service.id, p, held) for p in reconcile_ports(service))
        except AllocationError:
            self.roll_back(service.id, before)
            raise

    def _allocate_one(self, owner: str, port: PortConfig, held: list[PublishedPort]) -> PortConfig:
        if port.publish_mode is not PublishMode.INGRESS:
            return port
        space = self._spaces[port.protocol]
        if port.published_port:
            space.take(port.published_port, owner)
            number = port.published_port
        else:
            number = space.take_any(owner)
        held.append((port.protocol, number))
        return PortConfig(port.name, port.protocol, port.target_port, number, port.publish_mode)

    def _reserve_ports(self, owner: str, ports: Iterable[PublishedPort]) -> None:
        for protocol, number in ports:
            self._spaces[protocol].take(number, owner)
            self._held.setdefault(owner, []).append((protocol, number))

    def held(self, service_id: str) -> tuple[PublishedPort, ...]:
        return tuple(self._held.get(service_id, ()))

    def owners(self) -> dict[PublishedPort, str]:
        return {(protocol, n): id for protocol, space in self._spaces.items() for n, id in space.owners.items()}

    def roll_back(self, service_id: str, before: Iterable[PublishedPort]) -> None:
        """Give the service its earlier ports again, and free any that it has acquired since."""
        self.free(service_id)
        self._reserve_ports(service_id, before)

    def restore(self, service: Service) -> None:
        """Reserve the service's ports as recorded in the store. If two services have a number, the first one wins."""
        if service.endpoint is None:
            return
        for port in service.endpoint.ports:
            if port.publish_mode is PublishMode.INGRESS and port.published_port:
                space = self._spaces[port.protocol]
                if port.published_port not in space.owners:
                    self._reserve_ports(service.id, [(port.protocol, port.published_port)])

    def holds(self, service: Service) -> bool:
        """Return whether all ingress ports of the service's endpoint are reserved for it."""
        assert service.endpoint is not None
        return all(
            self._spaces[p.protocol].owners.get(p.published_port) == service.id
            for p in service.endpoint.ports
            if p.publish_mode is PublishMode.INGRESS
        )

    def free(self, service_id: str) -> bool:
        """Free all of the service's ports, and return whether it had any."""
        held = self._held.pop(service_id, [])
        for protocol, number in held:
            self._spaces[protocol].free(number)
        return bool(held)


def _key(port: PortConfig) -> PortKey:
    return port.name, port.protocol, port.target_port, port.publish_mode


class _AllocatedPorts:
    """The ports of an endpoint, to be matched one by one with those of a spec (`allocatedPorts`)."""

    def __init__(self, ports: Iterable[PortConfig], mode: PublishMode) -> None:
        self._ports: dict[PortKey, list[PortConfig]] = {}  # duplicates are matched separately
        for port in ports:
            if port.publish_mode is mode:
                self._ports.setdefault(_key(port), []).append(port)

    def match(self, requested: PortConfig) -> PortConfig | None:
        """Remove and return the port with the requested number. The number 0 matches any numbered port (`delState`)."""
        ports = self._ports.get(_key(requested), [])
        number = requested.published_port
        for i, port in enumerate(ports):
            if port.published_port and number in (0, port.published_port):
                return ports.pop(i)
        return None


def _is_dynamic(port: PortConfig) -> bool:
    return port.publish_mode is PublishMode.INGRESS and not port.published_port


def reconcile_ports(service: Service) -> list[PortConfig]:
    """Return the ports to allocate: fixed ones first, then dynamic ones with their current numbers.

    Follows `reconcilePortConfigs`. If ports were added or removed, all dynamic ports get new numbers.
    """
    assert service.spec.endpoint is not None
    requested, endpoint = service.spec.endpoint.ports, service.endpoint
    if endpoint is None or len(requested) != len(endpoint.ports):
        return list(requested)
    allocated = _AllocatedPorts(endpoint.ports, PublishMode.INGRESS)
    ports = []
    for port in requested:
        if not _is_dynamic(port):
            allocated.match(port)  # so that no dynamic port gets this number
            ports.append(port)
    ports += [allocated.match(port) or port for port in requested if _is_dynamic(port)]
    return ports


def without_clashing_ports(service: Service) -> Service:
    """Return the service without its old ports, if a dynamic port would keep a number that a fixed one asks for.

    SwarmKit retries with the copy of the service from which the failed attempt removed them (`serviceAllocatePorts`).
    """
    if service.spec.endpoint is None or service.endpoint is None:
        return service
    numbers = [(port.protocol, port.published_port) for port in reconcile_ports(service) if port.published_port]
    has_clash = len(set(numbers)) < len(numbers)
    return service.evolve(endpoint=replace(service.endpoint, ports=())) if has_clash else service


def is_ports_allocated(service: Service) -> bool:
    """Return whether the service's endpoint has the ports that its spec requests (`isPortsAllocated`)."""
    spec, endpoint = service.spec.endpoint, service.endpoint
    if spec is None or endpoint is None:
        return spec is None and endpoint is None
    if len(spec.ports) != len(endpoint.ports):
        return False
    ingress = _AllocatedPorts(endpoint.ports, PublishMode.INGRESS)
    host_targets = {p.target_port for p in endpoint.ports if p.publish_mode is PublishMode.HOST}
    return all(
        port.target_port in host_targets if port.publish_mode is PublishMode.HOST else ingress.match(port) is not None
        for port in sorted(spec.ports, key=_is_dynamic)  # fixed ports first, because a dynamic one matches any number
    )


def host_publish_ports_need_update(service: Service) -> bool:
    """Return whether the endpoint lacks a numbered host-mode port of the spec (`hostPublishPortsNeedUpdate`)."""
    if service.spec.endpoint is None:
        return False
    host = _AllocatedPorts(service.endpoint.ports if service.endpoint is not None else (), PublishMode.HOST)
    return any(
        port.publish_mode is PublishMode.HOST and port.published_port and host.match(port) is None
        for port in service.spec.endpoint.ports
    )


def update_ports_in_host_publish_mode(service: Service) -> Endpoint:
    """Return the endpoint with its host-mode ports taken from the spec (`updatePortsInHostPublishMode`)."""
    spec = service.spec.endpoint or EndpointSpec()
    endpoint = service.endpoint or Endpoint(spec)
    kept = tuple(p for p in endpoint.ports if p.publish_mode is not PublishMode.HOST)
    added = tuple(p for p in spec.ports if p.publish_mode is PublishMode.HOST)
    return endpoint.evolve(spec=spec, ports=kept + added)


def is_ingress_needed(service: Service | None) -> bool:
    """Return whether the service publishes a port on the routing mesh (network.go `IsIngressNetworkNeeded`)."""
    if service is None or service.spec.endpoint is None:
        return False
    return any(p.publish_mode is PublishMode.INGRESS for p in service.spec.endpoint.ports)
