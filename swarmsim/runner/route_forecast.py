"""Finds out when clients reach the tasks again that are still unreachable at the end of a run without `duration`.

The end of a run must not depend on gossip, because runs that skip gossip have the same digest. So gossip alone goes on
after the end, and only its result is recorded.
"""

from __future__ import annotations

from typing import Any

from swarmsim.analysis.history.routes import ROUTE_EVENTS, Routes
from swarmsim.api.values import Micros
from swarmsim.trace.events import RouteExpected
from swarmsim.trace.recorder import Trace
from swarmsim.world.cluster import Cluster
from swarmsim.world.sim.network import Packet

#: A route that is not back after this time counts as lost. It allows for a rejoin and eight rounds of syncs.
MAX_WAIT: Micros = 300_000_000


def forecast_routes(cluster: Cluster) -> None:
    """Record a `RouteExpected` for each node with containers to which gossip will restore the route."""
    trace, network, now = cluster.trace, cluster.network, cluster.env.now
    if not any(trace.of(*ROUTE_EVENTS)):
        return
    routes = Routes(trace)
    nodes = dict.fromkeys(container.node for container in cluster.containers())
    waiting = list(filter(routes.awaits_gossip, nodes))
    if not waiting:
        return
    drivers = [host.drivers["gossip"] for host in cluster.hosts.values() if "gossip" in host.drivers]
    timers = {id(driver.timeout_callbacks) for driver in drivers}

    def is_gossip(event: Any) -> bool:
        return event.dst.machine == "gossip" if type(event) is Packet else id(event.callbacks) in timers

    later = network.trace = Trace()
    later.listeners.append(routes.on_event)
    for driver in drivers:
        driver.out.trace = later
    cluster.env.look_ahead(is_gossip, now + MAX_WAIT, lambda: not any(map(routes.awaits_gossip, waiting)))
    network.trace = trace
    for node in waiting:
        if node not in routes.missing:
            trace.record(RouteExpected(node, routes.periods[node][-1].until - now), now, 0)
