"""Builds traces by hand for the tests of the checks. Times are in seconds, and omitted fields get defaults."""

from typing import Any, ClassVar, Self

from swarmsim.api.states import Availability, Component, IssuanceState, NodeRole, NodeState, TaskState, UpdateState
from swarmsim.trace.events import (
    ContainerExited,
    ContainerStarted,
    EntryNotFired,
    NodeChanged,
    RunEnded,
    ServiceChanged,
    StepAnswered,
    SwarmReady,
    TaskChanged,
)
from swarmsim.trace.recorder import Trace
from tests.support.entries import fault_ended, fault_started, step_sent

SECOND = 1_000_000
S = TaskState


def us(seconds: float) -> int:
    return round(seconds * SECOND)


class Story:
    """A trace builder. `at(3.5)` sets the time of the events that follow."""

    #: The types of the events that cause those after them, until the next `at`.
    causing: ClassVar[tuple[type, ...]] = ()

    def __init__(self, managers: int = 3, workers: int = 2, **ready: Any) -> None:
        self.trace = Trace()
        self.now = 0
        self.index = 2
        self.cause = 0
        self.entries: dict[str, int] = {}  # the seq at which each causing entry began
        self._newest: dict[str, str] = {}  # the ID of each replica's newest task
        self.tasks: dict[str, TaskChanged] = {}
        self.nodes: dict[str, NodeChanged] = {}
        self.services: dict[str, ServiceChanged] = {}
        self.managers = tuple(f"m{i + 1}" for i in range(managers))
        self.workers = tuple(f"w{i + 1}" for i in range(workers))
        if managers:
            self.add(SwarmReady("m1", self.managers, self.workers, **ready))
            for name in (*self.managers, *self.workers):
                self.node(name, action="CREATE")

    def at(self, seconds: float, because: str = "") -> Self:
        assert us(seconds) >= self.now, "a story goes forward"
        self.now = us(seconds)
        self.cause = self.entries[because] if because else 0
        return self

    def add(self, *events: Any) -> Self:
        for event in events:
            seq = self.trace.record(event, self.now, self.cause)
            if isinstance(event, self.causing):
                self.cause = self.entries[event.entry] = seq
        return self

    def end(self, seconds: float) -> Trace:
        """End the run at this time and return the trace."""
        self.at(seconds).add(RunEnded("duration"))
        return self.trace

    # -- objects --
    def node(self, name: str, **changes: Any) -> Story:
        """Record a node change. Fields that are not in `changes` keep their values."""
        previous = self.nodes.get(name)
        self.index += 1
        if previous is None:
            role = NodeRole.MANAGER if name in self.managers else NodeRole.WORKER
            previous = NodeChanged(
                self.index, name, name, "CREATE", NodeState.READY, "", Availability.ACTIVE, role, role,
                IssuanceState.ISSUED, (), name, "linux", "x86_64", "192.168.0.1",
            )  # fmt: skip
            changed = previous._replace(**changes)
        else:
            changed = previous._replace(**{"index": self.index, "action": "UPDATE", **changes})
        self.nodes[name] = changed
        return self.add(changed)

    def service(self, name: str = "web", **changes: Any) -> Story:
        """Record a service change. A new service is replicated, has one replica and is up to date by default."""
        previous = self.services.get(name)
        self.index += 1
        if previous is None:
            previous = ServiceChanged(
                self.index, name, "CREATE", "replicated", 1, 0, 1, "t1", (), "any", 0, None, "", None, False
            )  # fmt: skip
            changed = previous._replace(**changes)
        else:
            changed = previous._replace(**{"index": self.index, "action": "UPDATE", **changes})
        self.services[name] = changed
        return self.add(changed)

    def task(self, id: str = "t1", now: TaskState = S.RUNNING, **changes: Any) -> Story:
        """Record a task in state `now`. By default, the task is in slot 1 of `web` and is assigned to w1."""
        previous = self.tasks.get(id)
        self.index += 1
        if previous is None:
            previous = TaskChanged(
                self.index, id, "web.1", "web", 1, 1, "CREATE", Component.ORCHESTRATOR, None, now, S.RUNNING,
                "w1" if now >= S.ASSIGNED else "", "", "", 1, "t1", None, None,
            )  # fmt: skip
            changed = previous._replace(**changes)
            self._newest[changed.name] = id
        else:
            defaults = {"index": self.index, "action": "UPDATE", "was": previous.now, "now": now}
            if now >= S.ASSIGNED and not previous.node:
                defaults["node"] = "w1"
            changed = previous._replace(**{**defaults, **changes})
        self.tasks[id] = changed
        return self.add(changed)

    def newest(self, name: str = "web.1") -> TaskChanged:
        return self.tasks[self._newest[name]]

    # -- containers --
    def runs(self, id: str = "t1", node: str = "w1", name: str = "web.1", service: str = "web") -> Story:
        return self.add(ContainerStarted(node, id, name, service))

    def exits(
        self, id: str = "t1", node: str = "w1", name: str = "web.1", service: str = "web", why: str = "exited"
    ) -> Story:
        return self.add(ContainerExited(node, id, name, service, 0, why))

    def running(self, id: str = "t1", node: str = "w1", **changes: Any) -> Story:
        """Record a new task on its way from NEW to RUNNING, and the start of its container."""
        service, slot = changes.get("service", "web"), changes.get("slot", 1)
        name = changes.setdefault("name", f"{service}.{slot or node}")
        self.task(id, S.NEW, **{"node": "" if slot else node, **changes})
        self.task(id, S.PENDING, component=Component.ALLOCATOR)
        self.task(id, S.ASSIGNED, component=Component.SCHEDULER, node=node)
        return self.task(id, S.RUNNING, component=Component.DISPATCHER).runs(id, node, name, service)

    # -- the timeline --
    def fault(self, kind: str = "crash", *nodes: str, entry: str = "", peers: tuple[str, ...] = ()) -> Story:
        return self.add(fault_started(entry or kind, kind, nodes or ("w1",), peers))

    def fault_ends(self, kind: str = "crash", *nodes: str, entry: str = "") -> Story:
        return self.add(fault_ended(entry or kind, kind, nodes or ("w1",)))

    def step(self, verb: str, target: str = "web", entry: str | None = None) -> Story:
        return self.add(step_sent(verb if entry is None else entry, verb, target))

    def answered(self, verb: str, target: str = "web", entry: str | None = None, error: str = "") -> Story:
        return self.add(StepAnswered(verb if entry is None else entry, verb, target, error))

    def not_fired(self, entry: str, reason: str) -> Story:
        return self.add(EntryNotFired(entry, reason))


__all__ = ["SECOND", "S", "Story", "UpdateState", "us"]
