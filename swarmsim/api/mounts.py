"""Finds the data that a container can write, and decides whether it is local to a node or on shared storage."""

from collections.abc import Callable
from dataclasses import replace

from .records import dataclass
from .specs import ContainerSpec, Mount, TaskSpec


def local_data(container: ContainerSpec) -> tuple[str, ...]:
    """Return the writable volumes and host paths of which each node has its own copy, such as `volume data`."""
    is_shared = container.behaviour.is_shared
    return tuple(mount.local_data for mount in container.mounts if mount.local_data and not is_shared(mount))


def shared_data(container: ContainerSpec) -> tuple[str, ...]:
    """Return the writable volumes and host paths that all nodes share: NFS, volume plugins, `x-sim: {shared}`."""
    labels = []
    for mount in container.mounts:
        if mount.read_only or not mount.source or mount.is_in_memory:
            continue
        if mount.local_data and container.behaviour.is_shared(mount):
            labels.append(mount.local_data)
        elif mount.type in ("volume", "cluster") and not mount.local_data:
            labels.append(f"volume {mount.source}")
    return tuple(labels)


def remote_mounts(container: ContainerSpec) -> list[Mount]:
    """Return the container's mounts of shared storage, including read-only ones."""

    def is_remote(mount: Mount) -> bool:
        writable = replace(mount, read_only=False)  # `shared_data` skips read-only mounts
        return bool(shared_data(replace(container, mounts=(writable,))))

    return [mount for mount in container.mounts if is_remote(mount)]


@dataclass(eq=False)
class StorageOutage:
    """An outage of a host path, an export or a named volume. An empty `path` means all shared storage."""

    path: str
    on_unmountable: Callable[[str], None]  # called with the service of each task that it keeps from mounting
    effect_count: int = 0  # the number of times that `blocks` found an unavailable mount

    def blocks(self, container: ContainerSpec) -> Mount | None:
        """Return the container's first unavailable mount, or None."""
        blocked = next(iter(self.unavailable(container)), None)
        if blocked is not None:
            self.effect_count += 1
        return blocked

    def unavailable(self, container: ContainerSpec) -> list[Mount]:
        return [m for m in container.mounts if m.is_among([self.path])] if self.path else remote_mounts(container)


def with_sorted_mounts(task: TaskSpec) -> TaskSpec:
    """Sort the mounts as every `docker service update` does (docker/cli `updateMounts`). A new order is a new spec."""
    mounts = tuple(sorted(task.container.mounts, key=lambda mount: (mount.source, mount.target)))
    return task if mounts == task.container.mounts else replace(task, container=replace(task.container, mounts=mounts))
