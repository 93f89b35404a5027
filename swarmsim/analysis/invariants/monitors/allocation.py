"""Checks that each object gets the addresses, ports and VXLAN ids that it asks for, and none is allocated twice."""

from collections.abc import Iterable
from typing import ClassVar

from swarmsim.api.objects import Endpoint, Network, NetworkAttachment, Node, Service, Task
from swarmsim.api.specs import EndpointSpec, PortConfig, PublishMode
from swarmsim.api.states import TaskState
from swarmsim.swarm.manager.allocator.network import VXLAN_IDS_OPTION
from swarmsim.trace.events import LeadershipGained, StepAnswered, StepSent
from swarmsim.trace.recorder import Recorded
from ..ingress import displaced
from .base import ObservedRun, RunMonitor

NETWORK_REMOVED = "a network is removed"
PORT_FREED = "a service with a published port is removed"
PORTS_CHANGED = "an update changes the ports of a service"
VXLAN_ID_REQUESTED = "a network asks for a VXLAN id"


class AllocationMonitor(RunMonitor):
    kinds: ClassVar[dict[str, str]] = {
        "allocated-twice": "Two objects have the same address, subnet, port or VXLAN id.",
        "port-not-given": "A service does not get the port that it asks for.",
        "wrong-vxlan-id": "A network does not get the VXLAN id that it asks for.",
        "vxlan-id-reused": "A released VXLAN id is reused too early.",
        "task-lacks-network": "A task reaches the scheduler without all its networks.",
        "unknown-network-accepted": "A service is accepted although its network does not exist.",
    }

    situations = (NETWORK_REMOVED, PORT_FREED, PORTS_CHANGED, VXLAN_ID_REQUESTED)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._holders: dict[str, str] = {}  # a resource such as `port 8080/tcp` -> its owner's name
        self._held: dict[str, list[str]] = {}  # object id -> its resources
        run.view.watchers[Task].append(self._on_task)
        run.view.watchers[Service].append(self._on_service)
        run.view.watchers[Node].append(self._on_node)
        run.view.watchers[Network].append(self._on_network)
        self._last_vni = 0  # the last VXLAN id that this leader has chosen
        self._commands = 0  # the number of commands in progress
        self._looked_up: set[str] = set()  # networks that an engine may have found just before they were removed
        self._forgotten: set[str] = set()  # networks that the allocator no longer knows
        self._inherited_ingress: set[str] = set()  # the ingress network, if this leader found it unallocated
        self.handlers = dict.fromkeys((StepSent, StepAnswered), self._on_command)
        self.handlers[LeadershipGained] = self._on_new_leader

    def _on_command(self, recorded: Recorded) -> None:
        self._commands += 1 if isinstance(recorded.event, StepSent) else -1
        if not self._commands:  # the race is over once the commands that overlapped the removal have been answered
            self._looked_up.clear()

    def _on_new_leader(self, recorded: Recorded) -> None:
        self._last_vni = 0
        self._inherited_ingress = {n.id for n in self._view.networks.values() if n.spec.ingress and not n.subnet}

    def _on_task(self, old: Task, new: Task | None) -> None:
        if new is None or new.state > TaskState.RUNNING:
            self._release((new or old).id)
        elif new.state is TaskState.PENDING:
            self._hold(new.id, new.name, self._addresses(new.networks))
            needed = len({network.target for network in new.spec.networks})
            if _ingress_ports(new.endpoint_spec) and _ingress_ports(new.endpoint):
                needed += 1  # a task with a published port is also on the ingress network
            if len(new.networks) < needed:
                self.report("task-lacks-network", "{name} was given to the scheduler without all its networks", new)

    def _on_node(self, old: Node, new: Node | None) -> None:
        if new is None:
            self._release(old.id)
        else:
            self._hold(new.id, new.hostname, self._addresses(new.attachments))

    def _on_service(self, old: Service | None, new: Service | None) -> None:
        if new is None:
            assert old is not None
            self.reach(PORT_FREED, when=_ingress_ports(old.endpoint))
            self._release(old.id)
            return
        self.reach(PORTS_CHANGED, when=old is not None and old.spec.endpoint != new.spec.endpoint)
        networks = {name for network in self._view.networks.values() for name in (network.id, network.name)}
        missing = [n.target for n in new.spec.task.networks if n.target not in networks | self._looked_up]
        for name in missing:
            template = "{service} was accepted, though there is no network {network}"
            self.report("unknown-network-accepted", template, service=new.name, network=name)
        held = []
        # An endpoint that was allocated for another spec is about to be released, so it holds nothing.
        if new.endpoint is not None and new.spec.endpoint in (None, new.endpoint.spec):
            held += [_format_port(port) for port in _ingress_ports(new.endpoint)]
            requested = [_format_port(port) for port in _ingress_ports(new.spec.endpoint) if port.published_port]
            for port in (port for port in requested if port not in held):
                template = "{service} asked for {port} and did not get it"
                self.report("port-not-given", template, service=new.name, port=port)
            held += [f"address {ip}" for id, ip in new.endpoint.virtual_ips if ip and id not in self._forgotten]
        self._hold(new.id, new.name, held)

    def _on_network(self, old: Network | None, new: Network | None) -> None:
        if old is not None:
            self.reach(NETWORK_REMOVED, when=new is None)
            self._release(old.id)
            if new is None and self._commands > 1:  # another command overlaps the one that removes it
                self._looked_up |= {old.id, old.name}
            if new is None:  # the allocator detaches the nodes later, one at a time
                self._forget(old)
        if new is not None and new.id in self._inherited_ingress:
            for network in displaced([new, *self._view.networks.values()]):
                self._forget(network)  # as the allocator does. `check_ingress` reports it at the end
        if new is not None and new.vni:
            pairs = [(new.subnet, new.vni), *((extra.subnet, extra.vni) for extra in new.more_subnets)]
            self._hold(new.id, new.name, [t for subnet, vni in pairs for t in (f"subnet {subnet}", f"VXLAN id {vni}")])
            requested = new.spec.driver_opts.get(VXLAN_IDS_OPTION, "").partition(",")[0]
            self.reach(VXLAN_ID_REQUESTED, when=requested)
            if requested.lstrip("+0") not in ("", str(new.vni)):  # the option may be written as `+4097` or `04097`
                template = "{network} asked for VXLAN id {wanted}, and got {got}"
                self.report("wrong-vxlan-id", template, network=new.name, wanted=requested, got=new.vni)
            # Ids must ascend, because nodes may still use a freed one.
            if not requested and old is not None and not old.vni:
                if new.vni <= self._last_vni:
                    template = "{network} was given VXLAN id {got}, which should not have been reused yet"
                    self.report("vxlan-id-reused", template, network=new.name, got=new.vni)
                self._last_vni = new.vni

    def _forget(self, network: Network) -> None:
        """Release a network and the addresses on it, although objects in the store may still list them."""
        self._forgotten.add(network.id)
        self._release(network.id)
        attached = [(node.id, node.attachments) for node in self._view.nodes.values()]
        attached += [(task.id, task.networks) for task in self._view.tasks.values()]
        addresses = [(id, item.network_id, ip) for id, items in attached for item in items for ip in item.addresses]
        addresses += [
            (s.id, *vip) for s in self._view.services.values() if s.endpoint for vip in s.endpoint.virtual_ips
        ]
        for owner, network_id, ip in addresses:
            if network_id == network.id and f"address {ip}" in self._held.get(owner, ()):
                self._held[owner].remove(f"address {ip}")
                self._holders.pop(f"address {ip}", None)

    def _hold(self, id: str, name: str, resources: list[str]) -> None:
        """Replace the resources that an object holds, and report those that another object already has."""
        self._release(id)
        self._held[id] = resources
        for resource in dict.fromkeys(resources):
            if resource in self._holders:
                template = "{owner} was given {what}, which {holder} has"
                self.report("allocated-twice", template, owner=name, what=resource, holder=self._holders[resource])
            self._holders[resource] = name

    def _release(self, id: str) -> None:
        for resource in self._held.pop(id, ()):
            self._holders.pop(resource, None)

    def _addresses(self, attachments: Iterable[NetworkAttachment]) -> list[str]:
        exclusive = (attachment for attachment in attachments if attachment.network_id not in self._forgotten)
        return [f"address {address}" for attachment in exclusive for address in attachment.addresses]


def _ingress_ports(endpoint: Endpoint | EndpointSpec | None) -> list[PortConfig]:
    """Return the ports that are published through the routing mesh."""
    if not endpoint:
        return []
    return [port for port in endpoint.ports if port.publish_mode is PublishMode.INGRESS]


def _format_port(port: PortConfig) -> str:
    return f"port {port.published_port}/{port.protocol}"
