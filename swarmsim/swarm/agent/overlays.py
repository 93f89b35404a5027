"""Makes a task wait until its node has joined the task's overlay networks.

Follows `createNetworks` and `removeNetworks` in moby daemon/cluster/executor/container/adapter.go. The engine joins a
network when it prepares the first task on it, before the pull. It leaves the network when it stops the last container,
even if a successor is already prepared, which must then join again in order to start. A node stays on `ingress`.

Networks are joined one after the other, and all tasks that need one wait for the same join. The wait cannot be
cancelled: a task that is asked to stop meanwhile stays PREPARING or STARTING until it is over. `world/node/overlays`
decides how long a join takes.
"""

from collections.abc import Generator, Iterable
from typing import Any, NamedTuple

from swarmsim.api.objects import Task
from swarmsim.api.records import dataclass
from swarmsim.api.specs import PublishMode
from swarmsim.machine import Micros, Outbox
from swarmsim.trace.events import NetworkSyncAwaited, NetworkSyncEnded

#: Stands for the ID of the ingress network, which a node joins as soon as its gossip starts.
INGRESS = "ingress"
POLL_INTERVAL: Micros = 100_000


class Stall(NamedTuple):
    """A sync that gets no answer from `peer`, and fails at `until`. `cause` is the seq of the event to blame."""

    peer: str
    why: str
    until: Micros
    cause: int


@dataclass(slots=True)
class Membership:
    """A node's membership of an overlay network."""

    since: Micros
    stall: Stall | None = None  # set until the join is complete


class Overlays:
    """The overlay networks of the agent's engine. In this base class, every join is complete at once."""

    def join(self, network: str) -> Membership:
        """Start to join a network, unless the node is on it already."""
        return Membership(0)

    def leave(self, network: str) -> None:
        """Leave a network, if the node is on it."""


def networks_of(task: Task) -> list[str]:
    """Return the task's overlay networks. Ingress comes first, if the task publishes a port on it."""
    networks = [attachment.network_id for attachment in task.networks if attachment.addresses]
    if task.endpoint and networks:
        for port in task.endpoint.ports:
            if port.publish_mode is PublishMode.INGRESS:
                return [INGRESS, *networks[1:]]
    return networks


def await_networks(task: Task, overlays: Overlays, out: Outbox) -> Generator[Any, Any, bool]:
    """Join the task's networks, and return whether that took any time."""
    awaited: Stall | None = None
    cause, node = out.cause, out.address.node
    for network in networks_of(task):
        membership = overlays.join(network)
        while (stall := membership.stall) is not None:
            if stall is not awaited:
                awaited, out.cause = stall, stall.cause
                out.emit(NetworkSyncAwaited(node, task.id, task.name, stall.peer, stall.why, stall.until - out.now))
            yield out.sleep(POLL_INTERVAL)
    if awaited is not None:
        out.emit(NetworkSyncEnded(node, task.id, task.name))
        out.cause = cause
    return awaited is not None


def leave_unused(task: Task, running: Iterable[Task], overlays: Overlays) -> None:
    """Leave the networks of a stopped task that none of the `running` tasks is on."""
    unused = dict.fromkeys(networks_of(task))
    unused.pop(INGRESS, None)
    if not unused:
        return
    for other in running:
        for attachment in other.networks:
            unused.pop(attachment.network_id, None)
        if not unused:
            return
    for network in unused:
        overlays.leave(network)
