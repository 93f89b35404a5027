"""What the allocator owes: everybody gets what was asked for, and nobody what another one has."""

from __future__ import annotations

from collections.abc import Iterable

from ..api.objects import Endpoint, Network, NetworkAttachment, Node, Service, Task
from ..api.specs import EndpointSpec, PortConfig, PublishMode
from ..api.states import TaskState
from ..manager.allocator.network import VXLAN_IDS_WANTED
from ..trace.events import LeadershipGained, StepAnswered, StepSent
from ..trace.recorder import Recorded
from .monitor import Monitor
from .stored import Stored

# Situations.
NETWORK_REMOVED = "a network is removed"
PORT_FREED = "a service with a published port is removed"
PORTS_CHANGED = "an update changes the ports of a service"
VXLAN_ID_WANTED = "a network asks for a VXLAN id"


class Allocation(Monitor):
    situations = (NETWORK_REMOVED, PORT_FREED, PORTS_CHANGED, VXLAN_ID_WANTED)

    def __init__(self, stored: Stored) -> None:
        super().__init__()
        self._stored = stored
        self._holders: dict[str, str] = {}  # `port 8080/tcp` -> a name
        self._held: dict[str, list[str]] = {}  # by id
        stored.watchers[Task].append(self._task)
        stored.watchers[Service].append(self._service)
        stored.watchers[Node].append(self._node)
        stored.watchers[Network].append(self._network)
        self._last_vni = 0  # that this leader has chosen
        self._commands = 0  # under way
        self._looked_up: set[str] = set()  # networks that an engine may have found just before they were removed
        self.handlers = {LeadershipGained: self._led, StepSent: self._command, StepAnswered: self._command}

    def _command(self, recorded: Recorded) -> None:
        self._commands += 1 if isinstance(recorded.event, StepSent) else -1
        if not self._commands:  # the race is over once the commands that overlapped the removal have been answered
            self._looked_up.clear()

    def _led(self, recorded: Recorded) -> None:
        self._last_vni = 0

    def _task(self, old: Task, new: Task | None) -> None:
        if new is None or new.state > TaskState.RUNNING:
            self._release((new or old).id)
        elif new.state is TaskState.PENDING:
            self._hold(new.id, new.name, _addresses(new.networks))
            published = bool(_routed(new.endpoint_spec) and _routed(new.endpoint))  # so it is on `ingress`, too
            if len(new.networks) < len({one.target for one in new.spec.networks}) + published:
                self.report("task-lacks-network", "{name} was given to the scheduler without all its networks", new)

    def _node(self, old: Node, new: Node | None) -> None:
        if new is None:
            self._release(old.id)
        else:
            self._hold(new.id, new.hostname, _addresses(new.attachments))

    def _service(self, old: Service | None, new: Service | None) -> None:
        if new is None:
            assert old is not None
            self.reach(PORT_FREED, when=_routed(old.endpoint))
            self._release(old.id)
            return
        self.reach(PORTS_CHANGED, when=old is not None and old.spec.endpoint != new.spec.endpoint)
        known = {name for network in self._stored.networks.values() for name in (network.id, network.name)}
        missing = [one.target for one in new.spec.task.networks if one.target not in known | self._looked_up]
        for name in missing:
            template = "{service} was accepted, though there is no network {network}"
            self.report("unknown-network-accepted", template, service=new.name, network=name)
        held = []
        if new.endpoint is not None and new.spec.endpoint in (None, new.endpoint.spec):  # else it is being given up
            held += [_said(port) for port in _routed(new.endpoint)]
            asked = [_said(port) for port in _routed(new.spec.endpoint) if port.published_port]
            for port in (port for port in asked if port not in held):
                self.report(
                    "port-not-given", "{service} asked for {port} and did not get it", service=new.name, port=port
                )
            held += [f"address {address}" for _, address in new.endpoint.virtual_ips if address]
        self._hold(new.id, new.name, held)

    def _network(self, old: Network | None, new: Network | None) -> None:
        if old is not None:
            self.reach(NETWORK_REMOVED, when=new is None)
            self._release(old.id)
            if new is None and self._commands > 1:  # one of them removes it
                self._looked_up |= {old.id, old.name}
        if new is not None and new.vni:
            given = [(new.subnet, new.vni), *((more.subnet, more.vni) for more in new.more_subnets)]
            self._hold(new.id, new.name, [t for subnet, vni in given for t in (f"subnet {subnet}", f"VXLAN id {vni}")])
            wanted = new.spec.driver_opts.get(VXLAN_IDS_WANTED, "").partition(",")[0]
            self.reach(VXLAN_ID_WANTED, when=wanted)
            if wanted.lstrip("+0") not in ("", str(new.vni)):
                template = "{network} asked for VXLAN id {wanted}, and got {got}"
                self.report("wrong-vxlan-id", template, network=new.name, wanted=wanted, got=new.vni)
            if not wanted and old is not None and not old.vni:  # in turn: nodes may still use one that was freed
                if new.vni <= self._last_vni:
                    template = "{network} was given VXLAN id {got}, which should not have been reused yet"
                    self.report("vxlan-id-reused", template, network=new.name, got=new.vni)
                self._last_vni = new.vni

    def _hold(self, id: str, name: str, things: list[str]) -> None:
        self._release(id)
        self._held[id] = things
        for thing in dict.fromkeys(things):
            if thing in self._holders:
                template = "{owner} was given {what}, which {holder} has"
                self.report("allocated-twice", template, owner=name, what=thing, holder=self._holders[thing])
            self._holders[thing] = name

    def _release(self, id: str) -> None:
        for thing in self._held.pop(id, ()):
            self._holders.pop(thing, None)


def _routed(endpoint: Endpoint | EndpointSpec | None) -> list[PortConfig]:
    """Its ports of the routing mesh."""
    return [port for port in (endpoint.ports if endpoint else ()) if port.publish_mode is PublishMode.INGRESS]


def _said(port: PortConfig) -> str:
    return f"port {port.published_port}/{port.protocol}"


def _addresses(attachments: Iterable[NetworkAttachment]) -> list[str]:
    return [f"address {address}" for one in attachments for address in one.addresses]


__all__ = ["Allocation"]
