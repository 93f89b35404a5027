"""Mounts that a node refuses. The control API looks for duplicate targets only, so such a service is created, and each
of its tasks is rejected.

moby daemon/cluster/executor/container/validate.go, `validateMounts`. The paths of both operating systems are taken for
absolute on every node. A client makes the bind sources of a stack file absolute (docker/cli compose/loader,
`resolveVolumePaths`), while here they stay relative. So only those that came through the Engine API are refused.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

from ..api.specs import Mount

_ABSOLUTE = re.compile(r"/|[A-Za-z]:[\\/]")
#: The option of a mount whose source no client has made absolute.
AS_SENT = "source as sent"


def is_relative(mount: Mount) -> bool:
    return mount.type == "bind" and not _ABSOLUTE.match(mount.source)


def refused(mounts: Iterable[Mount]) -> str:
    """What the engine says of the first mount that is wrong; "" if none is."""
    return next(filter(None, map(_refused, mounts)), "")


def _refused(mount: Mount) -> str:
    if mount.type != "npipe" and not _ABSOLUTE.match(mount.target):
        return f"invalid mount target, must be an absolute path: {mount.target}"
    if AS_SENT in mount.options:
        return f"invalid bind mount source, must be an absolute path: {mount.source}"
    if mount.type == "volume" and _ABSOLUTE.match(mount.source):
        return f"invalid volume mount source, must not be an absolute path: {mount.source}"
    if mount.type == "tmpfs" and mount.source:
        return "invalid tmpfs source, source must be empty"
    if mount.type == "npipe" and not mount.source:
        return "invalid npipe source, source must not be empty"
    return ""
