"""Matches the host paths of running services with the relative paths in a stack file.

Docker's client makes a relative path absolute, starting from the folder of the stack file. Our specs keep it relative.
"""

import filecmp
import os
import posixpath
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from swarmsim.api.specs import Mount, TaskSpec
from swarmsim.scenario.compose import Stack, origin
from swarmsim.text import join_and
from .running import RunningStack


def folder_of(stack: Stack) -> str:
    """Return the folder that the stack's relative paths start from."""
    return os.path.dirname(os.path.abspath(origin.locate(stack, ()).file))


def is_relative(mount: Mount) -> bool:
    return mount.type == "bind" and not mount.source.startswith(("/", "\\")) and mount.source[1:2] != ":"


def bind_paths(stack: Stack) -> dict[str, Path]:
    """Return the real path on this machine of each bind mount's source."""
    mounts = (mount for spec in stack.services for mount in spec.task.container.mounts if mount.type == "bind")
    return {mount.source: Path(os.path.realpath(os.path.join(folder_of(stack), mount.source))) for mount in mounts}


def edited_since(old: Stack, new: Stack) -> frozenset[str] | None:
    """Compare the mounted files beside two versions of a stack. In the same folder, they are the same files."""
    if os.path.samefile(folder_of(old), folder_of(new)):
        return None
    before, after = bind_paths(old), bind_paths(new)
    own = {Path(origin.locate(stack, ()).file).name for stack in (old, new)}
    return frozenset(source for source in after if source in before and _differ(before[source], after[source], own))


def _differ(old: Path, new: Path, ignored: set[str]) -> bool:
    """A path that is missing or cannot be read, as a folder of data often is, shows no difference."""
    with suppress(OSError):
        if old.is_file() and new.is_file():
            return not filecmp.cmp(old, new)
        if old != new and old.is_dir() and new.is_dir():
            names, others = (
                {each.name for each in path.iterdir() if not each.is_symlink()} - ignored for path in (old, new)
            )
            return names != others or any(_differ(old / name, new / name, ignored) for name in names)
    return False


def with_paths_as_in(stack: Stack, running: RunningStack, may_be_elsewhere: bool) -> RunningStack:
    """Return `running` with the stack's own spelling for each host path that the deploy leaves as it is.

    With `may_be_elsewhere`, the deploy is assumed to be run in the same folder as the last one, and not in this one.
    """
    folder = folder_of(stack)
    other_folders: list[str] = []

    def respelled(mount: Mount, new_mounts: list[Mount]) -> Mount:
        if mount.type != "bind":
            return mount
        for new in new_mounts:
            if len({os.path.realpath(os.path.join(folder, source)) for source in (mount.source, new.source)}) == 1:
                return replace(mount, source=new.source)
            suffix = posixpath.normpath(f"/{new.source}").rstrip("/")  # without a leading `..`
            if may_be_elsewhere and new.target == mount.target and mount.source.endswith(suffix):
                other_folders.append(f"{new.source} is {mount.source}")
                return replace(mount, source=new.source)
        return mount

    def respelled_task(task: TaskSpec, new_mounts: list[Mount]) -> TaskSpec:
        mounts = tuple(respelled(mount, new_mounts) for mount in task.container.mounts)
        return replace(task, container=replace(task.container, mounts=mounts))

    services = dict(running.services)
    for new in (spec for spec in stack.services if spec.name in services):
        service, mounts = services[new.name], list(filter(is_relative, new.task.container.mounts))
        spec = replace(service.spec, task=respelled_task(service.spec.task, mounts))
        tasks = tuple(respelled_task(task, mounts) for task in service.task_specs)
        services[new.name] = replace(service, spec=spec, task_specs=tasks)
    if other_folders:
        running = running.assuming(f"You deploy from the same folder as last time, so that {join_and(other_folders)}.")
    return replace(running, services=services)
