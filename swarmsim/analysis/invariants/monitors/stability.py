"""Checks that allocations stay the same under any leader: addresses, subnets, ports, and the spec of each version."""

from typing import ClassVar

from swarmsim.api.objects import Network, Service, Task
from swarmsim.api.specs import ServiceSpec
from swarmsim.api.states import TaskState
from .base import ObservedRun, RunMonitor

VERSION_RESTORED = "a rollback restores an earlier version of a spec"
REALLOCATED = "the endpoint of a service that has addresses or ports is written again"


class StabilityMonitor(RunMonitor):
    kinds: ClassVar[dict[str, str]] = {
        "allocation-changed": "An address, subnet, port or VXLAN id changes without a reason.",
        "spec-version-reused": "Two specs of a service have the same version.",
    }

    situations = (VERSION_RESTORED, REALLOCATED)

    def __init__(self, run: ObservedRun) -> None:
        super().__init__(run)
        self._specs: dict[tuple[str, int], ServiceSpec] = {}  # by service and version
        run.view.watchers[Network].append(self._on_network)
        run.view.watchers[Service].append(self._on_service)
        run.view.watchers[Task].append(self._on_task)

    def _on_network(self, old: Network | None, new: Network | None) -> None:
        if old is not None and new is not None and old.subnet and (old.subnet, old.vni) != (new.subnet, new.vni):
            self._report_change(new.name, "subnet or VXLAN id")

    def _on_task(self, old: Task | None, new: Task | None) -> None:
        if old is None or new is None:
            return
        if old.node_id not in ("", new.node_id):
            self._report_change(new.name, "node")
        if old.networks != new.networks and TaskState.PENDING <= old.state <= new.state <= TaskState.RUNNING:
            self._report_change(new.name, "address")

    def _on_service(self, old: Service | None, new: Service | None) -> None:
        if new is None:
            return
        self.reach(VERSION_RESTORED, old is not None and new.spec_version < old.spec_version)
        if self._specs.setdefault((new.id, new.spec_version), new.spec) != new.spec:
            template = "{service} has another spec under the same version, so outdated tasks look current"
            self.report("spec-version-reused", template, service=new.name)
        if old is None or old.endpoint is None or new.endpoint is None or old.endpoint == new.endpoint:
            return
        self.reach(REALLOCATED, old.endpoint.virtual_ips or old.endpoint.ports)
        old_ips, new_ips = dict(old.endpoint.virtual_ips), dict(new.endpoint.virtual_ips)
        # Without an endpoint spec, SwarmKit gives a service new addresses whenever its endpoint changes in any way.
        must_keep = new.spec.endpoint is not None or (old_ips.keys() == new_ips.keys() and not old.endpoint.ports)
        has_new_ip = any(new_ips.get(network, address) != address for network, address in old_ips.items() if address)
        if must_keep and has_new_ip:
            self._report_change(new.name, "virtual IP")
        same_spec = {*old.endpoint.spec.ports} == {*new.endpoint.spec.ports}
        old_ports, new_ports = old.endpoint.ports, new.endpoint.ports
        if same_spec and len(old_ports) == len(new_ports) and {*old_ports} != {*new_ports}:
            self._report_change(new.name, "published port")

    def _report_change(self, name: str, resource: str) -> None:
        template = "{owner} was given another {what} without a reason"
        self.report("allocation-changed", template, owner=name, what=resource)
