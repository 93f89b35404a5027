"""Which data a container can write to, and whether it is on one node or on shared storage."""

from __future__ import annotations

from .specs import ContainerSpec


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
