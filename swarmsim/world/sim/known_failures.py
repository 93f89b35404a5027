"""Lists the specs whose tasks are known to fail, because they have failed on a real swarm (`api.present`)."""

from swarmsim.api.objects import Task
from swarmsim.api.present import Failure, FailureKind
from swarmsim.api.specs import ServiceSpec

START_ERROR = "starting container failed"
#: The errors with which tasks fail. The real ones are not copied, as they may quote a secret.
_ERRORS = {
    FailureKind.IMAGE: "No such image: {image}",
    FailureKind.MOUNT: "invalid mount config: {node} rejects {mount}",
    FailureKind.REJECTED: "the node rejects the task",
    FailureKind.START: START_ERROR,
    FailureKind.EXIT: "task: non-zero exit ({exit})",
    FailureKind.UNHEALTHY: "dockerexec: unhealthy container",
}


def error_of(failure: Failure, task: Task, node: str) -> str:
    """Return the error of a task that fails in this way, or "" for a clean exit. `node` is "" if it is not known."""
    if failure.kind is FailureKind.EXIT and not failure.exit:
        return ""
    container = task.spec.container
    mounts = " or ".join(mount.source or mount.target for mount in container.mounts)
    mount = f"the mount {mounts}" if mounts else "a mount"
    node = node or " or ".join(failure.nodes) or "the node"
    return _ERRORS[failure.kind].format(image=container.image, node=node, mount=mount, exit=failure.exit)


class KnownFailures:
    """The failures of all services. All engines of a cluster share one instance."""

    def __init__(self) -> None:
        self._by_service: dict[str, list[tuple[Failure, object]]] = {}  # with the deciding part of the spec
        #: The IDs of the tasks that were running before the simulation began. They start at once, and do not fail.
        self.already_running: set[str] = set()

    def add(self, spec: ServiceSpec, failure: Failure) -> None:
        self._by_service.setdefault(spec.name, []).append((failure, failure.deciding_part(spec.task, spec.endpoint)))

    def of(self, task: Task, node: str) -> Failure | None:
        """Return the way in which the task fails on this node ("" for any), or None if it is not known to fail."""
        for failure, part in self._by_service.get(task.service_name, ()):
            is_on_node = not node or not failure.nodes or node in failure.nodes
            if is_on_node and failure.deciding_part(task.spec, task.endpoint_spec) == part:
                return None if task.id in self.already_running else failure
        return None

    def rejection(self, task: Task, node: str) -> str:
        """Return the error with which the node rejects the task, or ""."""
        failure = self.of(task, node)
        return error_of(failure, task, node) if failure and failure.kind.is_rejection else ""
