"""Gives a user's orchestrator a transaction in which a changed spec goes through the control API.

A component may write a service or node with `tx.update`. If that changes the spec, the control API validates it and
sets the spec's version, so the write has the same effect as the command. A write that the API would not make is a
mistake in the component, and ends the run with an error that names the call to use.

With `checks: invariants`, that includes a service's spec without a new version. Other runs supply the version, so that
components that were written before `Orchestrator.api` keep working.
"""

import sys
from dataclasses import fields
from typing import Any

from swarmsim.api.messages import UpdateNode, UpdateService
from swarmsim.api.objects import Node, Service
from swarmsim.api.specs import NodeSpec, ServiceSpec
from swarmsim.api.states import UpdateState
from swarmsim.errors import ApiError, ComponentMisuse
from swarmsim.machine import Outbox
from swarmsim.swarm.store import Transaction
from .component_api import ComponentApi, check_types

_SPEC_FIELDS = ("spec", "spec_version", "previous_spec", "previous_spec_version")


class ComponentTransaction:
    """A `Transaction` whose `update` passes each change of a service's or node's spec through the control API."""

    def __init__(self, tx: Transaction, api: ComponentApi, out: Outbox) -> None:
        self.unchecked = tx
        self._api = api
        self._out = out

    def __getattr__(self, name: str) -> Any:
        return getattr(self.unchecked, name)

    def update(self, obj: Any, cause: int | None = None) -> Any:
        old = self.unchecked.get(type(obj), obj.id)
        if old is None or old.version != obj.version:
            return self.unchecked.update(obj, cause)  # raises the store's error, which the component may catch
        is_new_spec = type(obj) is Service and any(getattr(obj, name) != getattr(old, name) for name in _SPEC_FIELDS)
        try:
            if is_new_spec:
                obj = self._versioned(old, obj)
            elif type(obj) is Node and obj.spec != old.spec:
                check_types(obj.spec, NodeSpec)
                self._preview(UpdateNode(obj.id, obj.version, obj.spec))
        except (ApiError, TypeError, ValueError) as error:
            if is_new_spec:
                # If the current spec is refused too, as when its network is gone, the component has made no mistake.
                self._preview(UpdateService(old.id, old.version, old.spec))
            reason = error.text if isinstance(error, ApiError) else str(error)
            name = old.name if type(old) is Service else old.hostname
            text = f"`{self._api.component}`: the control API would not write this to {name} ({reason})"
            hint = f"instead of `tx.update`, write `yield from self.api.{_call_for(old, obj)}`"
            raise ComponentMisuse.in_frame(sys._getframe(1), f"{text}; {hint}") from None
        return self.unchecked.update(obj, cause)

    def _versioned(self, old: Service, new: Service) -> Service:
        """Return the service as the control API would write it. Each field of `new` must be unchanged, or agree."""
        check_types(new.spec, ServiceSpec)
        expected: Service = self._preview(UpdateService(new.id, new.version, new.spec, _is_rollback(old, new)))
        if _is_rollback(old, new):
            new = new.evolve(update_status=expected.update_status)  # its message and time do not matter
        for name in (field.name for field in fields(Service)):
            if getattr(new, name) not in (getattr(old, name), getattr(expected, name)):
                raise ValueError(f"only the managers set `{name}`")
        if self._api.requires_spec_versions and new.spec_version != expected.spec_version:
            raise ValueError("the new spec has no version")
        return expected

    def _preview(self, request: UpdateService | UpdateNode) -> Any:
        """Return the object that the control API would write in this transaction, or raise its error."""
        change = self._api.change_for(request, self._out)
        return change(_ReadOnly(self.unchecked))


class _ReadOnly:
    """A view of a transaction whose `update` returns the object without writing it."""

    def __init__(self, tx: Transaction) -> None:
        self._tx = tx

    def __getattr__(self, name: str) -> Any:
        return getattr(self._tx, name)

    def update(self, obj: Any) -> Any:
        return obj


def _is_rollback(old: Service, new: Service) -> bool:
    """Return whether the write restores the previous spec with its version, or marks it as a rollback."""
    status = new.update_status
    if status is not None and status != old.update_status and status.state is UpdateState.ROLLBACK_STARTED:
        return new.spec == old.previous_spec
    return new.spec == old.previous_spec and new.spec_version == old.previous_spec_version != old.spec_version


def _call_for(old: Any, new: Any) -> str:
    """Return the call of `ComponentApi` that comes closest to the write."""
    if type(old) is Node:
        if getattr(new.spec, "labels", None) != old.spec.labels:
            return "set_labels(node, labels, out)"
        return "set_availability(node, availability, out)"
    if _is_rollback(old, new):
        return "rollback(service, out)"
    has_same_mode = isinstance(new.spec, ServiceSpec) and type(new.spec.mode) is type(old.spec.mode)
    if has_same_mode and new.spec != old.spec and new.spec.evolve(mode=old.spec.mode) == old.spec:
        return "scale(service, replicas, out)"
    return "update(service, spec, out)"
