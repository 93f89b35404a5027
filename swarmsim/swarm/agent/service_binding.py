"""Announces the endpoints of a node's running tasks to all load balancers, through gossip.

Follows moby daemon/libnetwork/agent.go `addServiceInfoToCluster`. An endpoint is added when its task starts running,
disabled when the task is asked to stop (so that new connections avoid it), and removed when the container has exited.
"""

from itertools import chain

from swarmsim.api.objects import NetworkAttachment, Node, Task
from swarmsim.api.specs import PortConfig, PublishMode
from swarmsim.machine import Address, Outbox
from ..gossip.messages import AddEndpoint, DisableEndpoint, EndpointRecord, JoinNetwork, LeaveNetwork, RemoveEndpoint
from .overlays import Overlays


class ServiceBinding:
    """The overlay networks and task endpoints of one node. Its first network is `ingress`."""

    def __init__(self, host: str, overlays: Overlays) -> None:
        self._overlays = overlays
        self.gossip = Address(host, "gossip")
        # The networks that gossip has joined.
        self._joined: dict[str, None] = {}
        # The networks on which the node has an address.
        self._assigned_networks: dict[str, None] = {}
        self._active: dict[str, tuple[NetworkAttachment, ...]] = {}  # the networks of each announced task, by its id
        self._survivors: dict[str, Task] = {}  # restored tasks to announce again once their networks are joined

    def update_networks(self, node: Node, out: Outbox, peers: tuple[str, ...] = ()) -> None:
        """Join the networks on which the node has an address, according to the dispatcher, and leave the others.

        In a pre-formed cluster, which is already running when the simulation starts, `peers` lists the network's nodes.
        """
        self._assigned_networks = {a.network_id: None for a in node.attachments}
        for network in self._assigned_networks:
            if network not in self._joined:
                self._joined[network] = None
                out.send(self.gossip, JoinNetwork(network, peers))
        for task in self._survivors.values():
            self.activate(task, out)
        self._survivors.clear()
        self._leave_unused(out)

    def _leave_unused(self, out: Outbox) -> None:
        """Leave unassigned networks, except those that a container still uses (libnetwork `ActiveEndpointsError`)."""
        for network in [n for n in self._joined if n not in self._assigned_networks]:
            attachments = chain.from_iterable(self._active.values())
            if not any(attachment.network_id == network for attachment in attachments):
                del self._joined[network]
                self._overlays.leave(network)
                out.send(self.gossip, LeaveNetwork(network))

    def restore(self, task: Task) -> None:
        """Remember a task that was running before this agent started, because gossip may still have its endpoints."""
        self._active[task.id] = task.networks
        if task.spec.container.behaviour.on_stop == "complete":  # a starting engine stops all other containers
            self._survivors[task.id] = task

    def activate(self, task: Task, out: Outbox) -> None:
        """Announce the endpoints of a task that is now running, so that they receive traffic."""
        self._active[task.id] = task.networks
        all_ports = task.endpoint.ports if task.endpoint else ()
        ports = tuple(port for port in all_ports if port.publish_mode is PublishMode.INGRESS)
        for attachment in task.networks:
            if attachment.addresses:
                out.send(self.gossip, AddEndpoint(_record(task, attachment, ports)))
            ports = ()  # only the ingress network's record has ports, and that network comes first

    def disable(self, task: Task, out: Outbox) -> None:
        self._survivors.pop(task.id, None)
        for attachment in self._active.get(task.id, ()):
            if attachment.addresses:
                out.send(self.gossip, DisableEndpoint(task.id, attachment.network_id))

    def remove(self, task: Task, out: Outbox) -> None:
        self._survivors.pop(task.id, None)
        for attachment in self._active.pop(task.id, ()):
            if attachment.addresses:
                out.send(self.gossip, RemoveEndpoint(task.id, attachment.network_id))
        self._leave_unused(out)


def _record(task: Task, attachment: NetworkAttachment, ports: tuple[PortConfig, ...]) -> EndpointRecord:
    vips = dict(task.endpoint.virtual_ips) if task.endpoint else {}
    return EndpointRecord(
        task.id,
        task.name,
        attachment.network_id,
        task.service_id,
        task.service_name,
        vips.get(attachment.network_id, "").split("/")[0],
        attachment.addresses[0].split("/")[0],
        ports,
    )
