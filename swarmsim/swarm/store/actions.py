"""Defines the store changes that are proposed through Raft and seen by components (api/raft.proto `StoreAction`)."""

from enum import IntEnum
from typing import Any, NamedTuple

from swarmsim.api.states import Component


class ActionKind(IntEnum):
    CREATE = 1
    UPDATE = 2
    REMOVE = 3


CREATE, UPDATE, REMOVE = ActionKind


class Action(NamedTuple):
    """A proposed change to one object. For REMOVE, `new` is the removed object. `cause` is a trace event's `seq`."""

    kind: ActionKind
    new: Any
    cause: int


class Proposal(NamedTuple):
    """The payload of a Raft entry: the actions of one transaction, and the component that wrote them."""

    actions: tuple[Action, ...]
    component: Component
    writer: str = ""  # the name of the machine, which for a user's orchestrator is the name of its class

    @property
    def size(self) -> int:
        """The size in bytes, as counted by Raft."""
        return 64 * len(self.actions)


class Change(NamedTuple):
    """A committed change to one object. For CREATE, `old` is None. For REMOVE, `new` is the object's last state.

    On the manager that recorded the change in the trace, `cause` is the `seq` of that event. On other managers, it is
    the `cause` of the action.
    """

    kind: ActionKind
    old: Any
    new: Any
    cause: int
