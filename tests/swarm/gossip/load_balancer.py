"""A node's load balancer: picks the backend for a virtual IP or a published port (IPVS and the routing mesh).

Follows `addServiceBinding` and `rmServiceBinding` in libnetwork's service_linux.go. It uses round robin among
destinations of weight 1. A disabled destination stays with weight 0, so that its connections can finish, and a dead one
is still picked until gossip removes it. A simulation has no event per request: `history.requests` counts requests from
the trace by the same rules, and its test sends each request through this table.
"""

from swarmsim.api.specs import PortConfig
from swarmsim.swarm.gossip.messages import EndpointRecord


class Destinations:
    """The destinations of one virtual service, in the order in which they were added."""

    __slots__ = ("cursor", "endpoints", "weights")

    def __init__(self) -> None:
        self.endpoints: dict[str, EndpointRecord] = {}  # by task id
        self.weights: dict[str, int] = {}
        self.cursor = 0

    def pick(self) -> EndpointRecord | None:
        """Return the next destination of weight 1, as IPVS's round robin does."""
        ready = [endpoint for task, endpoint in self.endpoints.items() if self.weights[task]]
        if not ready:
            return None
        self.cursor = (self.cursor + 1) % len(ready)
        return ready[self.cursor - 1]


#: (network, virtual IP), or the service's name where it has none (dnsrr); for ingress (protocol, port).
Key = tuple[str, str] | tuple[str, int]


class LoadBalancer:
    """One node's load balancer. Each change returns whether the endpoint started or stopped getting new traffic."""

    def __init__(self) -> None:
        self._services: dict[Key, Destinations] = {}
        self._known: dict[tuple[str, str], EndpointRecord] = {}  # (network, task id) -> as it was learned

    # -- updates from gossip --
    def learn(self, endpoint: EndpointRecord) -> bool:
        """Give a new or disabled endpoint weight 1."""
        id = endpoint.network_id, endpoint.task_id
        known = self._known.get(id)
        if known is not None and known != endpoint:
            self.drop(known)
        self._known[id] = endpoint
        return self._weigh(endpoint, 1)

    def disable(self, endpoint: EndpointRecord) -> bool:
        """Give the endpoint weight 0, so that it keeps its connections but gets no new ones."""
        known = self._known.get((endpoint.network_id, endpoint.task_id))
        return known is not None and self._weigh(known, 0)

    def drop(self, endpoint: EndpointRecord) -> bool:
        """Remove the endpoint, and also its service if no destination is left."""
        known = self._known.pop((endpoint.network_id, endpoint.task_id), None)
        if known is None:
            return False
        had = False
        for key in _keys(known):
            service = self._services[key]
            del service.endpoints[known.task_id]
            had = service.weights.pop(known.task_id) == 1
            if not service.endpoints:
                del self._services[key]
        return had

    def clear(self) -> None:
        """Forget all endpoints, as a daemon restart does."""
        self._services.clear()
        self._known.clear()

    def _weigh(self, endpoint: EndpointRecord, weight: int) -> bool:
        changed = False
        for key in _keys(endpoint):
            service = self._services.setdefault(key, Destinations())
            changed = service.weights.get(endpoint.task_id, 0) != weight
            service.endpoints[endpoint.task_id] = endpoint
            service.weights[endpoint.task_id] = weight
        return changed

    # -- routing --
    def pick(self, network_id: str, vip: str) -> EndpointRecord | None:
        """Return the backend for the next connection to a virtual IP, or None if the connection is refused."""
        service = self._services.get((network_id, vip))
        return service.pick() if service else None

    def pick_port(self, port: int, protocol: str = "tcp") -> EndpointRecord | None:
        """Return the backend for the next connection to a published port of this node (routing mesh)."""
        service = self._services.get((protocol, port))
        return service.pick() if service else None

    def destinations(self, network_id: str, vip: str) -> dict[str, int]:
        """Return the weights by task ID."""
        service = self._services.get((network_id, vip))
        return dict(service.weights) if service else {}

    def port_destinations(self, port: int, protocol: str = "tcp") -> dict[str, int]:
        service = self._services.get((protocol, port))
        return dict(service.weights) if service else {}


def _keys(endpoint: EndpointRecord) -> list[Key]:
    keys: list[Key] = [(endpoint.network_id, endpoint.vip or endpoint.service_name)]
    keys += [_port(port) for port in endpoint.ingress_ports]
    return keys


def _port(port: PortConfig) -> Key:
    return port.protocol, port.published_port
