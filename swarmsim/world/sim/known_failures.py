"""Lists the specs whose tasks are known to fail, because they have failed on a real swarm (`api.present`)."""

from __future__ import annotations

from swarmsim.api.objects import Task
from swarmsim.api.present import Failure, FailureKind
from swarmsim.api.specs import ServiceSpec

#: The errors with which tasks fail before their program runs. The real ones are not copied, as they may quote a secret.
_ERRORS = {
    FailureKind.IMAGE: "No such image: {image}",
    FailureKind.MOUNT: "invalid mount config: the node rejects a mount",
    FailureKind.REJECTED: "the node rejects the task",
}
START_ERROR = "starting container failed"


class KnownFailures:
    """The failures of all services. All engines of a cluster share one instance."""

    def __init__(self) -> None:
        self._by_service: dict[str, list[tuple[Failure, object]]] = {}  # with the deciding part of the spec
        #: The IDs of the tasks that were running before the simulation began. They start at once, and do not fail.
        self.already_running: set[str] = set()

    def add(self, spec: ServiceSpec, failure: Failure) -> None:
        self._by_service.setdefault(spec.name, []).append((failure, failure.deciding_part(spec.task, spec.endpoint)))

    def of(self, task: Task, node: str) -> Failure | None:
        """Return the way in which the task fails on this node, or None if it is not known to fail."""
        for failure, part in self._by_service.get(task.service_name, ()):
            is_on_node = not failure.nodes or node in failure.nodes
            if is_on_node and failure.deciding_part(task.spec, task.endpoint_spec) == part:
                return None if task.id in self.already_running else failure
        return None

    def rejection(self, task: Task, node: str) -> str:
        """Return the error with which the node rejects the task, or ""."""
        failure = self.of(task, node)
        return "" if failure is None else _ERRORS.get(failure.kind, "").format(image=task.spec.container.image)
