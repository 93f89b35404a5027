"""Decides what a deploy does to each service, by comparing its running spec with the one that the client sends.

Follows `IsTaskDirty` in SwarmKit's manager/orchestrator/task.go: a task is replaced if its spec or its service's ports
change, except that a new placement rule leaves it alone while its node meets the constraints.

Docker does not record who changed a service. A change counts as manual if the service's last update made it and the
file has the earlier value, or if the image differs from the one that the last deploy named.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from swarmsim.api.image_names import normalize_reference
from swarmsim.api.specs import (
    IMAGE_LABEL,
    EndpointSpec,
    Global,
    GlobalJob,
    Placement,
    Replicated,
    ReplicatedJob,
    ServiceSpec,
    TaskSpec,
)
from swarmsim.text import join_and
from .running import RunningService
from .spec_diff import Difference, Key, differences


class Action(StrEnum):
    UNCHANGED = "unchanged"
    UPDATED = "updated"  # its spec changes, but no container restarts
    REPLACED = "replaced"
    CREATED = "created"
    REMOVED = "removed"
    ORPHANED = "orphaned"  # it is no longer in the file, but keeps running


@dataclass(frozen=True)
class ServiceChange:
    """What the deploy does to one service."""

    name: str  # the full name
    action: Action
    differences: tuple[Difference, ...] = ()
    manual_keys: tuple[Key, ...] = ()  # the differences that undo a change that was probably made by hand
    reason: str = ""  # why its tasks are replaced, if the differences do not show that
    #: The spec of the tasks that are replaced. It is None if they stay, or only have to move to another node.
    outdated: TaskSpec | None = None


def sent_spec(service: RunningService, spec: ServiceSpec, resolve_image: str) -> ServiceSpec:
    """Return the spec that the client sends to update a service (see `steps/deploy.py`), if no tag has moved."""
    running, image = service.spec, spec.task.container.image
    is_kept = resolve_image != "always" and spec.labels.get(IMAGE_LABEL) == running.labels.get(IMAGE_LABEL)
    if is_kept:
        image = running.task.container.image
    elif resolve_image != "never":  # the old tasks of an unfinished update also show the digest of a tag
        resolved = (task.container.image for task in (running.task, *service.task_specs))
        image = next((each for each in resolved if each.partition("@")[0] == image), image)
    container = replace(spec.task.container, image=image)
    task = replace(spec.task, container=container, force_update=running.task.force_update)
    if resolve_image != "never" and not is_kept:  # the registry also tells the client the image's platforms
        platforms = (running.task.placement or Placement()).platforms
        task = replace(task, placement=replace(task.placement or Placement(), platforms=platforms))
    return replace(spec, task=task)


def has_manual_image(spec: ServiceSpec) -> bool:
    """Return whether the service runs another image than the one that its last deploy named."""
    try:
        deployed = normalize_reference(spec.labels.get(IMAGE_LABEL, ""))
    except ValueError:
        return False
    image = spec.task.container.image
    return deployed not in (image, image.partition("@")[0])


def compare(running: RunningService, sent: ServiceSpec, excluded_nodes: Sequence[str]) -> ServiceChange:
    """Compare a running service with its new spec, whose constraints rule out its tasks on `excluded_nodes`."""
    changed = differences(running.spec, sent)
    manual_keys = tuple(_manual_keys(running, sent, changed))
    outdated, hidden = _outdated_task(running, sent)
    reason = ""
    if isinstance(sent.mode, ReplicatedJob | GlobalJob):
        reason = "a job runs again at every deploy"
    elif outdated is not None and not any(difference.restarts for difference in changed):
        changed += hidden
        old_task = replace(outdated, placement=running.spec.task.placement)
        is_unfinished = bool(differences(running.spec, replace(running.spec, task=old_task)))
        reason = "its last update did not finish" if is_unfinished else "Docker counts a default value as a change"
    elif outdated is None and running.unknown_variables:
        outdated, names = running.spec.task, join_and([f"${{{name}}}" for name in running.unknown_variables])
        reason = f"its image depends on {names}, which may have changed"
    moves = bool(excluded_nodes) and not isinstance(sent.mode, Global)  # a global service only stops there
    has_tasks = Replicated(0) not in (running.spec.mode, sent.mode)
    # SwarmKit does not look at the ports of a task whose only other difference is its placement.
    has_new_ports = changes_endpoint(running, sent) and any(
        (task.placement or Placement()) == sent.task.placement for task in running.task_specs or [running.spec.task]
    )
    if has_tasks and (reason or moves or has_new_ports or outdated is not None):
        action = Action.REPLACED
    elif changed or sent.labels.get(IMAGE_LABEL) != running.spec.labels.get(IMAGE_LABEL):
        action, reason, outdated = Action.UPDATED, "", None
    else:
        action, reason, outdated = Action.UNCHANGED, "", None
    return ServiceChange(sent.name, action, tuple(changed), manual_keys, reason, outdated)


def changes_endpoint(running: RunningService, sent: ServiceSpec) -> bool:
    return (running.spec.endpoint or EndpointSpec()) != sent.endpoint


def _outdated_task(running: RunningService, sent: ServiceSpec) -> tuple[TaskSpec | None, list[Difference]]:
    """Return the spec of a task that the new spec makes outdated, with the differences. Placement does not count.

    `docker service inspect` fills in default values, but the tasks show the spec as it is stored and compared.
    """
    for task in running.task_specs or [running.spec.task]:
        changed = differences(replace(sent, task=task), sent, insert_defaults=not running.task_specs)
        if restarting := [difference for difference in changed if difference.restarts]:
            return task, restarting
    return None, []


def _manual_keys(running: RunningService, sent: ServiceSpec, changed: Sequence[Difference]) -> Iterator[Key]:
    """Yield the keys that the deploy sets back to what they were before the service's last update.

    Docker does not record who made an update. One that changed the image's label was a deploy.
    """
    spec, previous = running.spec, running.previous
    reverted: list[Key] = [("image",)] if has_manual_image(spec) else []
    if previous is not None and previous.labels.get(IMAGE_LABEL) == spec.labels.get(IMAGE_LABEL):
        last_update = {difference.key for difference in differences(previous, spec)}
        reverted += last_update - {difference.key for difference in differences(previous, sent)}
    yield from (difference.key for difference in changed if difference.key in reverted)
