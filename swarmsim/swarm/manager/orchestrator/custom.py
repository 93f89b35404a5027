"""The base class for a user's orchestrator, which runs on the leader in addition to SwarmKit's.

It is not part of SwarmKit. See docs/components.md.
"""

from collections.abc import Callable, Generator, Mapping
from functools import cached_property
from typing import Any, cast

from swarmsim.api.objects import Service, Task
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.machine import Address, Handler, Outbox
from swarmsim.swarm.store import Transaction
from swarmsim.swarm.store.actions import Change
from swarmsim.trace.events import RestartScheduled
from ..controlapi import ControlApi
from .component_api import ComponentApi
from .component_outbox import ComponentOutbox
from .event_loop import EventLoop
from .restart import task_name
from .signals import Work
from .update import shut_down

MOVE_POLL_INTERVAL: Micros = 1_000_000  # how often `move` checks whether the replacement is running


class Orchestrator(EventLoop):
    """An orchestrator that receives each commit that changes tasks, services or nodes, while its manager leads.

    `self.store.services`, `.tasks` and `.nodes` map IDs to the current objects, and `self.store.by_name(Service, name)`
    returns one or None. The usual fields are `service.spec.mode.replicas`, `service.update_status`,
    `task.status.state`, `task.desired_state`, `node.status.state`, `node.spec.availability` and `node.spec.labels`.

    `out.now` is the time, and `out.start(generator)` starts concurrent work. Yield `out.sleep(microseconds)` to wait,
    and `out.update(function)` to run `function(tx)` as a transaction. In it, `tx.get` returns the current object, and
    `evolve` a changed copy. Never change an object in place. This transaction drains a node:

        def drain(tx):
            node = tx.get(Node, node_id)
            if node is not None and node.spec.availability is Availability.ACTIVE:
                tx.update(node.evolve(spec=node.spec.evolve(availability=Availability.DRAIN)))

    A new leader has a new instance, and marks all nodes UNKNOWN until they register again. To remember something across
    an election, such as which nodes you have paused, store it in a label. One transaction can write both.

    SwarmKit does not replace a task whose desired state you set to SHUTDOWN, so use `move` for that.
    """

    # `api` and `load` are not set in `__init__` and are not methods, so that a subclass may use these names itself.
    @cached_property
    def api(self) -> ComponentApi:
        """The commands `create`, `scale`, `update`, `rollback`, `remove`, `set_availability` and `set_labels`."""
        return self._component_api

    @cached_property
    def load(self) -> Callable[[Service | str], float]:
        """`self.load(service)` returns the requests per second that the scenario's `request` entries now send.

        Requests count whether or not they succeed. In a unit test, assign a function of your own.
        """
        return lambda service: self._load_by_name(service if isinstance(service, str) else service.name)

    @cached_property
    def _component_api(self) -> ComponentApi:
        return ComponentApi(type(self).__name__, self.node, self.store)

    @cached_property
    def _load_by_name(self) -> Callable[[str], float]:
        return lambda name: 0.0

    @property
    def _has_busy_loop(self) -> bool:
        return self._component_api.has_busy_loop

    def begin(self, out: Outbox) -> Work | None:
        """Run any initial work when the manager becomes the leader."""
        yield from ()
        return None

    def handle(self, changes: tuple[Change, ...], out: Outbox) -> Work | None:
        """React to a commit. Later commits wait until this finishes, but `self.store` is always up to date."""
        return None

    def move(self, task: Task, out: Outbox) -> Generator[Any, Any, Task | None]:
        """Stop a task, let the scheduler place its replacement, and wait until the replacement runs or ends.

        Return the replacement, or None if the task was already stopped or deleted, or has ended in the meantime.
        """
        created: list[Task] = []  # the replacement, if the transaction creates one

        def change(tx: Transaction) -> None:
            old: Task | None = tx.get(Task, task.id)
            service: Service | None = tx.get(Service, task.service_id)
            if old is None or service is None or old.desired_state is not TaskState.RUNNING:
                return
            if task.state <= TaskState.RUNNING < old.state:
                return  # its restart policy decides whether and when it is replaced
            successor = self.restarts.successor(tx, service, old, out)
            tx.create(successor)
            created.append(successor)
            self.restarts.delay_start(shut_down(tx, [old]), successor.id, 0, tx.now, tx.cause, out)

        yield out.update(change)
        if not created:
            return None
        name = task_name(task, self.store.nodes.get(task.node_id))
        out.emit(RestartScheduled(task.id, created[0].id, name, 0, move_reason(type(self))))
        while True:
            new: Task | None = self.store.tasks.get(created[0].id)
            if new is None or new.status.state >= TaskState.RUNNING or new.desired_state > TaskState.RUNNING:
                return new
            yield out.sleep(MOVE_POLL_INTERVAL)

    # -- incoming events: all of the component's code gets a `ComponentOutbox` --
    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        return super().on_start(saved, _watched(self, out))

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        super().on_message(src, message, _watched(self, out))
        self._component_api.check_calls_started()  # `handle` may have returned without any work
        return None

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        return super().on_timer(name, _watched(self, out))


def _watched(orchestrator: Orchestrator, out: Outbox) -> Outbox:
    return cast(Outbox, ComponentOutbox(out, orchestrator._component_api))


def connect(
    orchestrator: Orchestrator,
    name: str,
    control_api: ControlApi,
    load: Callable[[str], float],
    requires_spec_versions: bool,
) -> None:
    """Give an orchestrator its manager's control API, and the function that returns a service's load by name."""
    api = orchestrator._component_api
    api.component = name  # `ablation.without` may have made a subclass with another name
    api.control_api = control_api
    api.requires_spec_versions = requires_spec_versions
    orchestrator._load_by_name = load


def move_reason(cls: type) -> str:
    """Return the `reason` for the event that records a move by this class."""
    return f"moved by {cls.__name__}"
