"""The base class for invariants that users write (docs/components.md#an-invariant-of-your-own)."""

from collections.abc import Callable, Iterable, Sequence
from typing import Any

from swarmsim.api.objects import Node, Service, Task
from swarmsim.api.records import dataclass
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.swarm.store import MemoryStore
from swarmsim.world.sim.container import Container

#: The result of an `Invariant` method: None or True if the invariant holds; otherwise False or messages.
InvariantAnswer = bool | str | Iterable[str] | None


@dataclass(frozen=True)
class Swarm:
    """The swarm at one point in time. Do not modify the objects that it returns, because they are not copies.

    A stack's service can be named with or without the stack's prefix. Naming a service that the run never has makes the
    verdict UNKNOWN, except in the Raft-only clusters that `explore` generates.
    """

    now: Micros
    leader: str | None
    store: MemoryStore  # the leader's store or, without a leader, that of the most up-to-date manager
    _running: Callable[[str | None], list[Container]]
    _full_name: Callable[[str], str]  # adds the stack's prefix to a service name that lacks it
    _reach: Callable[[str], None] = lambda situation: None

    @property
    def now_seconds(self) -> float:
        """The time in seconds. `now` has it in microseconds."""
        return self.now / 1e6

    @property
    def services(self) -> list[Service]:
        """The services in the store."""
        return list(self.store.services.values())

    @property
    def nodes(self) -> list[Node]:
        """The nodes in the store."""
        return list(self.store.nodes.values())

    def tasks(self, service: str | None = None) -> list[Task]:
        """Return the tasks that are desired to run, of one service or of all services."""
        desired = (task for task in self.store.tasks.values() if task.desired_state <= TaskState.COMPLETE)
        name = self._full_name(service) if service else service
        return [task for task in desired if name is None or task.service_name == name]

    def containers(self, service: str | None = None) -> list[Container]:
        """Return the containers that are actually running, of one service or of all services."""
        return self._running(service and self._full_name(service))

    def reach(self, situation: str) -> None:
        """Record that one of the invariant's `situations` has occurred."""
        self._reach(situation)


class Invariant:
    """A rule that every run must satisfy. Override at least one method; each run gets a new instance.

    A method reports a violation by returning or yielding a message, by returning False, or with a failing `assert`
    or `pytest.fail`. Only the first violation is reported.
    """

    #: Situations that exercise the rule. Record each with `swarm.reach`; `explore` lists those never reached.
    situations: Sequence[str] = ()

    def check(self, swarm: Swarm) -> InvariantAnswer:
        """Called after every commit, and whenever a container starts or exits."""
        return None

    def on_event(self, event: Any, swarm: Swarm) -> InvariantAnswer:
        """Called for every event of the trace; `swarmsim list events` describes them."""
        return None

    def at_end(self, swarm: Swarm) -> InvariantAnswer:
        """Called once, when the run is over."""
        return None
