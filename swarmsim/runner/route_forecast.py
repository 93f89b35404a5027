"""Finds out when clients reach the tasks again that are still unreachable at the end of a run.

The end of a run must not depend on gossip unless an expectation does, because runs that skip gossip have the same
digest. So gossip alone goes on after the end, and only its result is recorded.
"""

from collections.abc import Callable
from typing import Any

from swarmsim.analysis.history.routes import ClientRoutes
from swarmsim.api.grouping import group_pairs
from swarmsim.api.values import Micros
from swarmsim.trace.events import RouteExpected, ServiceChanged
from swarmsim.trace.recorder import Recorded
from swarmsim.trace.routes import MAX_GOSSIPED_PORTS, MAX_WAIT, ROUTE_EVENTS
from swarmsim.world.cluster import Cluster
from swarmsim.world.sim.network import Packet


def forecast_routes(cluster: Cluster) -> None:
    """Record a `RouteExpected` for each node with containers to which gossip will restore the route."""
    trace, now = cluster.trace, cluster.env.now
    clients = ClientRoutes()
    has_many_ports = any(len(write.event.ports) > MAX_GOSSIPED_PORTS for write in trace.of(ServiceChanged))
    if not (has_many_ports or any(trace.of(*ROUTE_EVENTS))):
        return  # gossip was skipped, or never changed a route
    for recorded in trace.of(*clients.routes.handlers):
        clients.on_event(recorded)
    tasks = group_pairs((container.node, container.task) for container in cluster.containers())  # by node

    def awaits_gossip(node: str) -> bool:
        missing = filter(None, (clients.missing_route(task, node) for task in tasks[node]))
        return any(item.route.obstacle.awaits_gossip for item in missing)

    waiting = dict.fromkeys(filter(awaits_gossip, tasks))
    if not waiting:
        return
    expected: dict[str, Micros] = {}  # for each node, the time from now until its routes are back

    def on_event(recorded: Recorded) -> None:
        if type(recorded.event) in clients.routes.handlers:
            clients.on_event(recorded)
            for node in [node for node in waiting if not awaits_gossip(node)]:
                del waiting[node]
                expected[node] = recorded.at - now

    _run_only_gossip(cluster, on_event, is_done=lambda: not waiting)
    for node in tasks:
        if node in expected:
            trace.record(RouteExpected(node, expected[node]), now, 0)


def _run_only_gossip(cluster: Cluster, on_event: Callable[[Recorded], None], is_done: Callable[[], bool]) -> None:
    """Let gossip go on for at most `MAX_WAIT`. Its events go to `on_event`, and stay out of the run's trace."""
    trace, network = cluster.trace, cluster.network
    drivers = [host.drivers["gossip"] for host in cluster.hosts.values() if "gossip" in host.drivers]
    timers = {id(driver.timeout_callbacks) for driver in drivers} | {id(cluster.overlays.timeout_callbacks)}

    def is_gossip(event: Any) -> bool:
        return event.dst.machine == "gossip" if type(event) is Packet else id(event.callbacks) in timers

    later = network.trace = trace.copy()
    later.listeners.append(on_event)
    for driver in drivers:
        driver.out.trace = later
    cluster.env.look_ahead(is_gossip, cluster.env.now + MAX_WAIT, is_done)
    network.trace = trace
