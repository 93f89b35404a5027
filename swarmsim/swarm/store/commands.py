"""Describes a write of a user's orchestrator as the operator's command that has the same effect.

The description comes from the committed change, not from the call. It is therefore the same for `self.api` and for
`tx.update`, and is recorded even if the component's manager loses leadership before it learns of the commit.
"""

from swarmsim.api.objects import Node, Service
from swarmsim.api.specs import Replicated
from swarmsim.api.states import UPDATE_PAUSED, Availability, NodeRole, UpdateState
from swarmsim.trace.events import ComponentCommand
from .actions import CREATE, REMOVE, UPDATE, Change

_AVAILABILITY_VERBS = {Availability.ACTIVE: "activate", Availability.PAUSE: "pause", Availability.DRAIN: "drain"}


def command_of(index: int, component: str, change: Change) -> ComponentCommand | None:
    """Return the event for a change to a service or a node's spec, or None if the change asks for nothing new."""
    old, new = change.old, change.new
    if type(new) is Node and change.kind is UPDATE and new.spec != old.spec:
        verb, detail = _describe_node_change(old, new)
        return ComponentCommand(index, component, verb, new.hostname, detail, (new.hostname,), stops=verb == "drain")
    if type(new) is not Service:
        return None
    command = ComponentCommand(index, component, "update", new.name, "", stops=True, updates=True)
    if change.kind is CREATE:
        return command._replace(verb="create", stops=False, updates=False)
    if change.kind is REMOVE:
        return command._replace(verb="remove", updates=False)
    return _describe_service_change(command, old, new)


def changes_something(change: Change) -> bool:
    """Return whether a write that is no command changes more than the object's versions."""
    old, new = change.old, change.new
    if change.kind is not UPDATE:
        return True
    if type(new) is Service and new.spec_version != old.spec_version:
        return False  # the control API has stored the same spec again
    return bool(new.evolve(version=old.version, updated_at=old.updated_at) != old)


def _describe_service_change(update: ComponentCommand, old: Service, new: Service) -> ComponentCommand | None:
    # Any new version of the spec resumes a paused update and runs a job again, even if the spec is the same.
    resumes = old.update_status is not None and old.update_status.state in UPDATE_PAUSED and new.update_status is None
    if new.spec == old.spec:
        return update if resumes or new.job_iteration != old.job_iteration else None
    if new.update_status is not None and new.update_status.state is UpdateState.ROLLBACK_STARTED:
        return update._replace(verb="rollback")
    before, after = old.spec.mode, new.spec.mode
    if isinstance(before, Replicated) and isinstance(after, Replicated) and new.spec.evolve(mode=before) == old.spec:
        added = after.replicas - before.replicas
        return update._replace(verb="scale", detail=f"to {after.replicas}", updates=resumes, added_replicas=added)
    image = new.spec.task.container.image
    details = [f"image {image.partition('@')[0]}"] if image != old.spec.task.container.image else []
    if new.spec.task.force_update != old.spec.task.force_update:
        details.append("force")
    return update._replace(detail=", ".join(details))


def _describe_node_change(old: Node, new: Node) -> tuple[str, str]:
    labels = [f"{key}={value}" for key, value in new.spec.labels.items() if old.spec.labels.get(key) != value]
    labels += [f"without {key}" for key in old.spec.labels if key not in new.spec.labels]
    verb = "label"
    if new.spec.availability is not old.spec.availability:
        verb = _AVAILABILITY_VERBS[new.spec.availability]
    elif new.spec.desired_role is not old.spec.desired_role:
        verb = "promote" if new.spec.desired_role is NodeRole.MANAGER else "demote"
    return verb, ", ".join(labels)
