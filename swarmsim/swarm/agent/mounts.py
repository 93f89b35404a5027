"""Validates a task's mounts on its node (moby daemon/cluster/executor/container/validate.go `validateMounts`).

The control API checks only for duplicate targets, so a service with other invalid mounts is created, and each of its
tasks is then rejected. Here, both Linux and Windows paths count as absolute on every node.

Docker's client makes a stack file's bind sources absolute (docker/cli compose/loader `resolveVolumePaths`), but
swarmsim leaves them relative. A relative source is therefore rejected only if it came through the Engine API.
"""

import re
from collections.abc import Iterable

from swarmsim.api.specs import Mount
from swarmsim.text import without_secrets

_ABSOLUTE = re.compile(r"/|[A-Za-z]:[\\/]")  # starts with `/`, or with a drive such as `C:\`
#: A mount option that marks a relative bind source that came through the Engine API. Such a mount is rejected.
UNRESOLVED_SOURCE = "source as sent"


def is_relative(mount: Mount) -> bool:
    return mount.type == "bind" and not _ABSOLUTE.match(mount.source)


def first_error(mounts: Iterable[Mount]) -> str:
    """Return the engine's error for the first invalid mount, or "" if all are valid."""
    return next(filter(None, map(_mount_error, mounts)), "")


def _mount_error(mount: Mount) -> str:
    if mount.type != "npipe" and not _ABSOLUTE.match(mount.target):
        return f"invalid mount target, must be an absolute path: {without_secrets(mount.target, mount.target)}"
    if UNRESOLVED_SOURCE in mount.options:
        return f"invalid bind mount source, must be an absolute path: {mount.source}"
    if mount.type == "volume" and _ABSOLUTE.match(mount.source):
        return f"invalid volume mount source, must not be an absolute path: {mount.source}"
    if mount.type == "tmpfs" and mount.source:
        return "invalid tmpfs source, source must be empty"
    if mount.type == "npipe" and not mount.source:
        return "invalid npipe source, source must not be empty"
    return ""
