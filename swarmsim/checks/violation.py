"""A violation as data: what kind of thing is wrong, where, and since when. Its text is rendered from the fields.

Code that groups, shrinks or explains violations reads the fields and never the text, so any message can be reworded.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ..api.objects import Task
from ..api.values import Micros
from ..trace.events import TaskChanged

#: A slot's number. For a global service, the ID of the node.
SlotKey = int | str


@dataclass(frozen=True)
class Violation:
    """One thing that is wrong. Fields that do not apply are empty."""

    kind: str  # a stable name, such as `task-not-running`
    template: str  # a format string over `service`, `node` and the keys of `facts`
    service: str = ""
    slot: SlotKey | None = None
    node: str = ""
    task: str = ""  # its ID
    at: Micros = 0  # when it happened; for a state that lasts, when that state last changed
    cause: int = 0  # the `seq` of the trace event at that time; 0 if it was found by inspecting the cluster
    variant: str = ""  # tells apart violations of one kind that have different causes, such as the task's state
    facts: Mapping[str, Any] = field(default_factory=dict, hash=False)
    component: str = ""  # the user's component that is held responsible
    decision: str = ""  # and its last relevant decision

    @property
    def message(self) -> str:
        """What is wrong, without who is responsible."""
        return self.template.format(service=self.service, node=self.node, **self.facts)

    @property
    def text(self) -> str:
        """What is wrong, followed by the responsible component if there is one."""
        return f"{self.message} ({self.responsible})" if self.component else self.message

    @property
    def responsible(self) -> str:
        """`with mine:BinPack; its last relevant decision: ...`."""
        return f"with {self.component}" + (f"; its last relevant decision: {self.decision}" if self.decision else "")

    @property
    def signature(self) -> str:
        """Equal for violations that count as the same failure when failures are grouped or minimized."""
        return f"{self.kind}/{self.variant}" if self.variant else self.kind

    def to_json(self) -> dict[str, Any]:
        """The fields as plain data. `time` is in seconds."""
        return {
            "kind": self.kind,
            "variant": self.variant,
            "service": self.service,
            "slot": self.slot,
            "node": self.node,
            "task": self.task,
            "time": self.at / 1e6,
            "cause": self.cause,
            "component": self.component,
            "decision": self.decision,
            "message": self.message,
        }

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Violation:
        """The reverse of `to_json`; the message is kept as it was rendered."""
        same = ("variant", "service", "slot", "node", "task", "cause", "component", "decision")
        fields = {name: data[name] for name in same}
        return cls(data["kind"], "{text}", at=round(data["time"] * 1e6), facts={"text": data["message"]}, **fields)


_FIELDS = ("service", "slot", "node", "task", "at", "cause", "variant")


def violation(kind: str, template: str, about: Task | TaskChanged | None = None, /, **values: Any) -> Violation:
    """Builds a violation from keywords: those that are not fields become its facts.

    `about` fills in the service, slot, node and ID of a task, and makes its name available as `{name}`.
    """
    if isinstance(about, Task):
        place = about.service_name, about.slot or about.node_id, about.node_id, about.id
    elif about is not None:
        place = about.service, about.slot or about.node, about.node, about.task
    if about is not None:
        values = {**dict(zip(_FIELDS, place, strict=False)), "name": about.name, **values}
    fields = {name: values.pop(name) for name in _FIELDS if name in values}
    return Violation(kind, template, facts=values, **fields)


__all__ = ["SlotKey", "Violation", "violation"]
