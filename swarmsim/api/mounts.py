"""Which data a container can write to, and whether it is on one node or on shared storage."""

from __future__ import annotations

from dataclasses import dataclass, replace

from .specs import ContainerSpec, Mount, is_within


def local_data(container: ContainerSpec) -> tuple[str, ...]:
    """The writable volumes and host paths that each node has its own copy of: `volume data`, `/srv/db`."""
    shares = container.behaviour.shares
    return tuple(mount.local_data for mount in container.mounts if mount.local_data and not shares(mount.source))


def shared_data(container: ContainerSpec) -> tuple[str, ...]:
    """The writable volumes and host paths that are the same on every node: NFS, volume plugins, `x-sim: {shared}`."""
    found = []
    for mount in container.mounts:
        if mount.read_only or not mount.source or mount.is_in_memory:
            continue
        if mount.local_data and container.behaviour.shares(mount.source):
            found.append(mount.local_data)
        elif mount.type in ("volume", "cluster") and not mount.local_data:
            found.append(f"volume {mount.source}")
    return tuple(found)


def remote_mounts(container: ContainerSpec) -> list[Mount]:
    """Its mounts of shared storage, including those that it only reads."""
    return [m for m in container.mounts if shared_data(replace(container, mounts=(replace(m, read_only=False),)))]


@dataclass(eq=False)
class StorageOutage:
    """`path` is a host path, an export or the name of a volume; "" is all shared storage."""

    path: str
    hits: int = 0

    def blocks(self, container: ContainerSpec) -> Mount | None:
        """The first of its mounts that is away. Counts as a hit."""
        mounts = filter(self._includes, container.mounts) if self.path else remote_mounts(container)
        found = next(iter(mounts), None)
        self.hits += found is not None
        return found

    def _includes(self, mount: Mount) -> bool:
        device = str(dict(mount.options.get("driver_opts") or {}).get("device", "")).rpartition(":")[2]
        stack = dict(mount.options.get("labels") or {}).get("com.docker.stack.namespace")
        return mount.source == f"{stack}_{self.path}" or any(is_within(p, [self.path]) for p in (mount.source, device))
