"""Lists a command's write requests, and applies a fault to one of them (docs/scripts.md#explore).

A write is named by what it does, such as `update service shop_web`, and not by its position, because
`docker stack deploy` sends its requests in random order.

`lose_request` breaks the connection before the swarm gets the request, and `lose_answer` after it has taken effect.
With `fail_rollout`, the request's new tasks fail to start until the command updates that service again.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from typing import Any

from swarmsim.api.ids import docker_id
from swarmsim.api.objects import Service
from swarmsim.api.specs import Global, NodeSpec, Replicated, ServiceSpec
from swarmsim.api.values import Micros
from swarmsim.runner.live import Simulation
from swarmsim.scenario.language.schema import WriteFault
from swarmsim.scenario.steps.daemon.api_writes import get_field

_FAULT_TEXTS = {
    "lose_request": "the {}request to {} is lost",
    "lose_answer": "the {}request to {} takes effect, but its answer is lost",
    "fail_rollout": "the {}request to {} takes effect, but its new tasks fail to start",
    "kill": "the command is killed just after its {}request to {}",
    "conflict": "the {}request to {} meets a newer version",
}
_ORDINALS = {1: "", 2: "second ", 3: "third ", 4: "fourth ", 5: "fifth "}


@dataclass
class SentWrite:
    """A request to change the swarm."""

    action: str  # create, update, rollback, remove, or the last part of a path such as `/swarm/join`
    kind: str  # service, node, network, secret, config or swarm
    name: str  # empty if the request names no object
    at: Micros
    fault: str = ""  # the `effect` of the fault that hit this request
    number: int = 1  # for that request only: its position among those with the same description
    error: str = ""  # why it was not applied
    starts_tasks: bool = False
    changes_nothing: bool = False
    drops_label: bool = False  # it removed the label of a `conflict`
    #: The stored spec of a service or a node before and after the write.
    old: ServiceSpec | NodeSpec | None = field(default=None, repr=False)
    new: ServiceSpec | NodeSpec | None = field(default=None, repr=False)

    def __str__(self) -> str:
        return f"{self.action} {self.kind} {self.name}".rstrip()

    @property
    def conflicts_on(self) -> str:
        """The object whose version the fault changes before this request, or ""."""
        if self.fault != "conflict":
            return ""
        return "cluster default" if self.kind == "swarm" else f"{self.kind} {self.name}"

    @property
    def fault_text(self) -> str:
        return _FAULT_TEXTS[self.fault].format(_ORDINALS.get(self.number, f"#{self.number} "), self)


class WriteLog:
    """The writes of one run of a command, in the order of their arrival."""

    def __init__(self, simulation: Simulation, fault: WriteFault | None) -> None:
        self.simulation, self.fault = simulation, fault
        self.writes: list[SentWrite] = []
        self.hit: SentWrite | None = None  # the write that `fault` was applied to
        self.has_accepted = False  # also true for a write to a container or an image, which `writes` leaves out
        self.kill_command: Callable[[], None] = lambda: None
        self._matches = 0

    @property
    def applied(self) -> list[SentWrite]:
        return [write for write in self.writes if not write.error]

    @property
    def refused(self) -> list[SentWrite]:
        """The writes that failed, and did not succeed at a later attempt."""
        return [write for write in {str(write): write for write in self.writes}.values() if write.error]

    def add(self, route: str, id: str, body: Any, is_rollback: bool) -> SentWrite:
        """Record a request for a route such as `POST /services/{id}/update`, and decide whether the fault hits it."""
        _, collection, *_, last = route.split("/")
        action = "rollback" if is_rollback else "remove" if route.startswith("DELETE") else last
        name = self.name_of(collection, id) if id else get_field(body, "Name") if action == "create" else ""
        write = SentWrite(action, collection.removesuffix("s"), str(name or ""), self.simulation.now)
        self.writes.append(write)
        if self.fault is not None and fnmatchcase(str(write), self.fault.write):
            self._matches += 1
            if self._matches == self.fault.number:
                self.hit, write.fault = write, self.fault.effect
                write.number = sum(str(other) == str(write) for other in self.writes)
        return write

    def name_of(self, collection: str, id: str) -> str:
        """Return the name of the object that a client refers to by its name, its ID or a prefix of that."""
        store = self.simulation.cluster.store()
        if collection == "nodes":
            names = {docker_id(node.id): node.hostname for node in store.nodes.values()}
        else:
            names = {item.id: item.name for item in getattr(store, collection).values()}
        return id if id in names.values() else next((names[key] for key in names if key.startswith(id)), id)

    def service(self, write: SentWrite) -> Service | None:
        return self.simulation.cluster.store().by_name(Service, write.name) if write.kind == "service" else None

    def spec_of(self, kind: str, name: str) -> ServiceSpec | NodeSpec | None:
        """Return the stored spec of a service or node, or None for any other object."""
        if kind == "node":
            nodes = self.simulation.cluster.store().nodes.values()
            return next((node.spec for node in nodes if node.hostname == name), None)
        service = self.simulation.cluster.store().by_name(Service, name) if kind == "service" else None
        return service.spec if service else None

    def images_for(self, write: SentWrite, images: dict[str, dict[str, Any]]) -> dict[str, dict[str, Any]]:
        """Return the `x-sim` settings by image for a write. A failed rollout lasts until the service's next update."""
        hit = self.hit
        if hit is None or hit.fault != "fail_rollout" or (write.kind, write.name) != (hit.kind, hit.name):
            return images
        # Later patterns win. `?*` matches every image too, but does not replace the user's own `*`.
        return {**images, "?*": {"fail": "start"}} if write is hit else {"?*": {"fail": "none"}, **images}


def select_write(writes: list[SentWrite], index: int, name: str) -> dict[str, Any]:
    """Return the keys of a `WriteFault` that hits one of these writes in another run. `name` may contain `*`."""
    pattern = str(replace(writes[index], name=name))
    number = sum(fnmatchcase(str(earlier), pattern) for earlier in writes[: index + 1])
    return {"write": pattern, "number": number} if number > 1 else {"write": pattern}


def starts_tasks(before: Service | None, after: Service | None) -> bool:
    """Return whether a change of a service makes the orchestrator start tasks."""
    if after is None or after.spec.mode == Replicated(0):
        return False
    if before is None or not isinstance(after.spec.mode, Replicated | Global):  # a job runs again at every update
        return True
    old, new = before.spec, after.spec
    has_grown = getattr(new.mode, "replicas", 0) > getattr(old.mode, "replicas", 0)
    return has_grown or old.task.evolve(placement=new.task.placement) != new.task
