"""Checks at the end of a run that the load balancers list all running containers, and none that have exited."""

from collections.abc import Iterator

from swarmsim.api.objects import Task
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.swarm.gossip import Gossip
from swarmsim.swarm.gossip.state import GossipState
from swarmsim.trace.events import (
    ContainerExited,
    ContainerStarted,
    EndpointDropped,
    EndpointLearned,
    HostCrashed,
    RoleTaken,
)
from ..checks.violation import Violation, violation
from .result import FinishedRun

#: Three rounds of NetworkDB's bulk sync, which repairs updates that gossip has lost.
SYNC_TIME: Micros = 90_000_000

# Kinds of violation. In both, `facts["host"]` is the host on which the container runs or ran.
STALE, MISSING = "stale-endpoint", "missing-endpoint"


def check_endpoints(result: FinishedRun) -> Iterator[Violation]:
    """Yield a violation for each stale or missing endpoint on each node."""
    tables: dict[str, dict[tuple[str, str], str]] = {}  # node -> (task, network) -> the task's name
    ids: dict[str, str] = {}  # host -> its node ID, if that is no longer the host's name
    for recorded in result.trace.of(EndpointLearned, EndpointDropped, HostCrashed, RoleTaken):
        e = recorded.event
        if type(e) is EndpointLearned:
            tables.setdefault(e.node, {})[e.task, e.network] = e.name
        elif type(e) is EndpointDropped:
            tables.get(e.node, {}).pop((e.task, e.network), None)
        elif type(e) is HostCrashed:
            tables.pop(e.node, None)
        elif ids.get(e.node, e.node) != e.id:  # `RoleTaken` with a new ID: the host has joined again
            ids[e.node] = e.id
            tables[e.node] = {}
    last = {r.event.task: r for r in result.trace.of(ContainerStarted, ContainerExited)}  # a task may start twice
    long_ago = [r.event for r in last.values() if r.at < result.ended_at - SYNC_TIME]
    ended = {e.task for e in long_ago if type(e) is ContainerExited}
    spreading = _spreading_rows(result)
    for node, endpoints in tables.items():
        for (task, network), name in endpoints.items():
            if task in ended and (task, network) not in spreading and _is_in_swarm(node, result):
                template = "{node} still sends traffic to {name}, whose container ended long ago"
                facts = {"service": last[task].event.service, "task": task, "name": name, "at": last[task].at}
                yield violation(STALE, template, node=node, host=last[task].event.node, **facts)
    settled = {e.task: e.node for e in long_ago if type(e) is ContainerStarted}
    yield from _check_missing(result, tables, settled, spreading)


def _gossip_states(result: FinishedRun) -> dict[str, GossipState]:
    drivers = [host.drivers["gossip"] for host in result.cluster.hosts.values() if "gossip" in host.drivers]
    return {driver.machine.state.node: driver.machine.state for driver in drivers if type(driver.machine) is Gossip}


def _spreading_rows(result: FinishedRun) -> set[tuple[str, str]]:
    """Return the task and network of each row that fits no packet, and has reached a node within `SYNC_TIME`."""
    arrivals = (item for state in _gossip_states(result).values() for item in state.db.large_rows.items())
    return {row for row, at in arrivals if at > result.ended_at - SYNC_TIME}


def _is_in_swarm(name: str, result: FinishedRun) -> bool:
    node = result.cluster.nodes[name]
    return node.identity is not None and node.error is None


def _awaits_sync(result: FinishedRun, node: str, host: str, network: str) -> bool:
    """Return whether syncs are still bringing the rows of `host` to the node. That can take long in Docker too.

    Either the host has recently returned to the node's gossip, or gossip has lost its join of the network. Only syncs
    pass such a join on, and nodes reject the host's rows without it. `SYNC_TIME` then counts from the last progress.
    """
    states = _gossip_states(result)
    if node == host or node not in states or not states[node].is_live(host):
        return False
    state = states[node]
    knows_join = state.is_peer(network, host)
    if result.ended_at < state.repairs_until and (host in state.db.missing_addresses or not knows_join):
        return True
    learners = [state] if knows_join else states.values()
    return any(other.db.synced_at.get((network, host), 0) > result.ended_at - SYNC_TIME for other in learners)


def _check_missing(
    result: FinishedRun,
    tables: dict[str, dict[tuple[str, str], str]],
    settled: dict[str, str],
    spreading: set[tuple[str, str]],
) -> Iterator[Violation]:
    """Check that nodes with long-running tasks on the same network have the endpoints of each other's tasks.

    `settled` maps those tasks to their hosts.
    """
    store = result.cluster.store()
    by_network: dict[str, list[Task]] = {}
    for task in filter(None, map(store.tasks.get, settled)):
        if task.state is task.desired_state is TaskState.RUNNING and task.updated_at < result.ended_at - SYNC_TIME:
            for attachment in task.networks:
                tasks = by_network.setdefault(attachment.network_id, [])
                if attachment.addresses and (task.id, attachment.network_id) not in spreading:
                    tasks.append(task)
    for network, tasks in by_network.items():
        for node in dict.fromkeys(settled[task.id] for task in tasks):
            missing = [task for task in tasks if (task.id, network) not in tables.get(node, {})]
            missing = [task for task in missing if not _awaits_sync(result, node, settled[task.id], network)]
            template = "{node} sends no traffic to {name}, which has long been running"
            yield from (violation(MISSING, template, task, node=node, host=settled[task.id]) for task in missing)
