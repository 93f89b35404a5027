"""The operator's commands for a user's orchestrator (`Orchestrator.api`). It is not part of SwarmKit.

Each call runs the control API's own handler inside the component's machine, so the write is recorded as the
component's.
"""

import inspect
import sys
from collections.abc import Callable, Generator, Mapping
from typing import Any

from swarmsim.api.messages import CreateService, GetNetwork, RemoveService, UpdateNode, UpdateService
from swarmsim.api.objects import Node, Service
from swarmsim.api.specs import NodeSpec, Replicated, ReplicatedJob, ServiceSpec, scaled
from swarmsim.api.states import Availability, NodeRole
from swarmsim.errors import ApiError, ComponentMisuse, LeadershipLost
from swarmsim.machine import Outbox
from swarmsim.swarm.store import MemoryStore
from swarmsim.trace.events import RequestRefused
from ..controlapi import ControlApi

type Command[T] = Generator[Any, Any, T]
Request = CreateService | UpdateService | RemoveService | UpdateNode


class ComponentApi:
    """The commands that an orchestrator can run, as in `yield from self.api.scale(service, 5, out)`.

    A call has the same validation and effects as the operator's command. It waits for the commit, and returns the
    object as it is then stored. Pass the service or node that you based the decision on: if it has changed since, the
    call raises `ApiError` with "update out of sequence", and you can read it again and retry.

    An `ApiError` that you do not catch is reported as an error of the component, unless it says that the manager has
    lost leadership. Then the component just stops. The command may still take effect, as the next leader will see.
    """

    def __init__(self, component: str, node: str, store: MemoryStore) -> None:
        def managers() -> tuple[str, ...]:
            return tuple(id for id, member in store.nodes.items() if member.role is NodeRole.MANAGER)

        self.component = component
        #: A simulation replaces this with the manager's own, which knows the Raft members.
        self.control_api = ControlApi(node, store, managers, can_remove=lambda id: True)
        #: With `checks: invariants`, `tx.update` refuses a service's spec that has no new version.
        self.requires_spec_versions = False
        self.sleeps_since_yield = 0  # counted by `ComponentOutbox`, like the next two
        self.wakeups = (0, 0)  # a second of the run, and the number of sleeps in it
        self.has_busy_loop = False
        # The calls that have not finished, each with the error to report if it never starts.
        self._calls: dict[Command[Any], ComponentMisuse] = {}

    def create(self, spec: ServiceSpec, out: Outbox) -> Command[Service]:
        """Create a service, like `docker service create`. The call does not wait for its tasks.

        For a copy of a service without its published ports, pass `service.spec.evolve(name="canary", endpoint=None)`.
        """
        check_types(spec, ServiceSpec)
        return self._track("create", self._send(CreateService(spec), out))

    def remove(self, service: Service, out: Outbox) -> Command[None]:
        """Remove a service, like `docker service rm`, even if it has changed since you read it."""
        _require("service", service, Service)
        return self._track("remove", self._send(RemoveService(service.id), out))

    def scale(self, service: Service, replicas: int, out: Outbox) -> Command[Service]:
        """Set the number of replicas, like `docker service scale`. A global service cannot be scaled."""
        _require("service", service, Service)
        _require("replicas", replicas, int)

        def run() -> Command[Service]:
            spec = service.spec.evolve(mode=scaled(service.spec.mode, replicas))
            written: Service = yield from self._send(UpdateService(service.id, service.version, spec), out)
            return written

        return self._track("scale", run())

    def update(self, service: Service, spec: ServiceSpec, out: Outbox) -> Command[Service]:
        """Replace the spec, like `docker service update`. The call does not wait for the rolling update.

        For a new image, pass `service.spec.with_container(image="nginx:1.28")`.
        """
        _require("service", service, Service)
        check_types(spec, ServiceSpec)
        return self._track("update", self._send(UpdateService(service.id, service.version, spec), out))

    def rollback(self, service: Service, out: Outbox) -> Command[Service]:
        """Return to the previous spec, like `docker service rollback`. Scaling also replaces the previous spec."""
        _require("service", service, Service)
        return self._track("rollback", self._send(UpdateService(service.id, service.version, None, True), out))

    def set_availability(self, node: Node, availability: Availability, out: Outbox) -> Command[Node]:
        """Drain, pause or activate a node, like `docker node update --availability`."""
        _require("node", node, Node)
        return self._track("set_availability", self._update_node(node, out, availability=availability))

    def set_labels(self, node: Node, labels: Mapping[str, str], out: Outbox) -> Command[Node]:
        """Replace all of a node's labels. To add one, pass `{**node.spec.labels, "zone": "a"}`."""
        _require("node", node, Node)
        _require("labels", labels, Mapping)
        return self._track("set_labels", self._update_node(node, out, labels=dict(labels)))

    def _update_node(self, node: Node, out: Outbox, **changes: Any) -> Command[Node]:
        spec = node.spec.evolve(**changes)
        check_types(spec, NodeSpec)
        return self._send(UpdateNode(node.id, node.version, spec), out)

    def change_for(self, request: Request, out: Outbox) -> Callable[[Any], Any]:
        """Validate the request and return its transaction. Like the engine, refuse an unknown network first."""
        if isinstance(request, CreateService | UpdateService) and request.spec is not None:
            for attachment in request.spec.task.networks:
                self.control_api.read(GetNetwork(attachment.target))
        return self.control_api.change_for(request, out)

    def _send(self, request: Request, out: Outbox) -> Command[Any]:
        try:
            change = self.change_for(request, out)
            # A `ComponentTransaction` would pass the change through the control API a second time.
            written = yield out.update(lambda tx: change(getattr(tx, "unchecked", tx)))
        except LeadershipLost:
            raise
        except ApiError as error:
            out.emit(RequestRefused(self.control_api.node, type(request).__name__, error.text))
            raise
        if isinstance(request, RemoveService):
            return None
        # Only the stored object has the version of the commit, which a further call needs.
        return self.control_api.store.get(type(written), written.id) or written

    def _track[T](self, name: str, call: Command[T]) -> Command[T]:
        text = f"`{self.component}`: this call does nothing; write `yield from self.api.{name}(...)`"
        self._calls[call] = ComponentMisuse.in_frame(sys._getframe(2), text)
        return call

    def check_calls_started(self) -> None:
        """Raise `ComponentMisuse` for a call without `yield from`. Calls may wait their turn while another runs."""
        self._calls = {call: error for call, error in self._calls.items() if _state(call) != inspect.GEN_CLOSED}
        if self._calls and all(_state(call) == inspect.GEN_CREATED for call in self._calls):
            raise next(iter(self._calls.values()))


_state = inspect.getgeneratorstate


def check_types(spec: Any, kind: type) -> None:
    """Raise `TypeError` for the usual values that could not be sent to SwarmKit, such as 2.5 replicas."""
    _require("spec", spec, kind)
    for key, value in spec.labels.items():
        _require("a label's name", key, str)
        _require(f"the label {key}", value, str)
    if isinstance(spec, NodeSpec):
        _require("availability", spec.availability, Availability)
    elif isinstance(spec.mode, Replicated):
        _require("replicas", spec.mode.replicas, int)
    elif isinstance(spec.mode, ReplicatedJob):
        _require("total_completions", spec.mode.total_completions, int)


def _require(name: str, value: Any, kind: type) -> None:
    if not isinstance(value, kind):
        raise TypeError(f"{name} must be of type {kind.__name__}, not {type(value).__name__}")
