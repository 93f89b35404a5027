"""Finds the data that a service no longer sees after its mounts have changed."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, NamedTuple

from swarmsim.api.specs import ContainerSpec, Mount, is_within
from .facts import data_mounts


class MountChange(NamedTuple):
    """A mount of data that the new container does not find at the same path."""

    old: Mount
    new: Mount | None  # the mount that takes its place, or None if there is none
    is_moved: bool = False  # `new` has the same data, but at another path


def mount_changes(before: ContainerSpec, after: ContainerSpec) -> Iterator[MountChange]:
    if before.mounts == after.mounts:
        return
    # A program that is started in another way may have been told the new path of its data.
    is_same_program = _program(before) == _program(after)
    for old in data_mounts(before):
        covering = (mount for mount in after.mounts if is_within(old.target, [mount.target]))
        new = max(covering, key=lambda mount: len(mount.target), default=None)
        if not old.source or (new is not None and _shows(new, old)):
            continue
        inner = (mount for mount in after.mounts if is_within(mount.target, [old.target]))
        if any(_shows(old, mount) for mount in inner if mount is not new):
            continue  # the mount was narrowed to a folder within it
        moved = next((mount for mount in after.mounts if _shows(mount, replace(old, target=mount.target))), None)
        if moved is None:
            yield MountChange(old, new)
        elif is_same_program:
            yield MountChange(old, moved, is_moved=True)


def _program(container: ContainerSpec) -> tuple[object, ...]:
    return container.image, container.command, container.args, container.env, container.configs


def _shows(outer: Mount, inner: Mount) -> bool:
    """Return whether `outer` has the files of `inner` at the path where `inner` mounts them."""
    below = posixpath.relpath(posixpath.join("/", inner.target), posixpath.join("/", outer.target))
    return not paths_of(outer, below).isdisjoint(paths_of(inner))


def paths_of(mount: Mount, below: str = ".") -> set[str]:
    """Return the names of a folder in a mount: by its source, and by the path or export behind a volume."""
    options = driver_options(mount)
    servers = [option for option in str(options.get("o", "")).split(",") if option.startswith("addr=")]
    roots = [mount.source, "".join([*servers, str(options["device"])]) if options.get("device") else ""]
    subpath = mount.options.get("subpath", "")
    return {posixpath.normpath(posixpath.join(root, subpath, below)) for root in roots if root}


def driver_options(mount: Mount) -> dict[str, Any]:
    return dict(mount.options.get("driver_opts") or {})


def label_of(mount: Mount) -> str:
    """Name the storage of a mount, such as `volume data` or `/srv/db`."""
    if mount.is_in_memory or not mount.source:
        return "a tmpfs" if mount.is_in_memory else "an anonymous volume"
    source = posixpath.join(mount.source, mount.options["subpath"]) if mount.options.get("subpath") else mount.source
    return source if mount.type == "bind" else f"volume {source}"
