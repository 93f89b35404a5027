"""Represents a violation as data: its kind, the objects involved and its time. Its text is rendered from the fields.

Code that groups, shrinks or explains violations reads the fields and never the text, so any message can be reworded.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from swarmsim.api.objects import Task
from swarmsim.api.values import Micros
from swarmsim.trace.events import TaskChanged

#: A slot's number. For a global service, the ID of the node.
SlotKey = int | str

#: The keys of `Violation.to_json`, for the reference.
JSON_KEYS = {
    "kind": "A stable name, such as `restart-too-soon`.",
    "variant": "A rule or a state, never a name. Failures are grouped and minimized by kind and variant.",
    "service": "The service, if one is involved.",
    "slot": "The replica's number, or a node's ID for a global service.",
    "node": "The node, if one is involved.",
    "task": "The task's ID, if one is involved.",
    "time": "When it happened or last changed, in seconds. In Python it is `at`, in microseconds.",
    "cause": "The `seq` of the trace event at that time, or 0.",
    "component": "Your component, if it is held responsible.",
    "decision": "That component's last relevant decision. Without `component`, a decision whose effect is not known.",
    "message": "The text, which may change between versions.",
    "evidence": "Why a component is blamed or not, such as the counts of similar runs, as text. It may be absent.",
}


@dataclass(frozen=True)
class Violation:
    """One violation of a check, expectation or invariant. Fields that do not apply are empty."""

    kind: str  # a stable name, such as `task-not-running`
    template: str  # a format string over `service`, `node` and the keys of `facts`
    service: str = ""
    slot: SlotKey | None = None
    node: str = ""
    task: str = ""  # its ID
    at: Micros = 0  # when it happened; for a state that lasts, when that state last changed
    cause: int = 0  # the `seq` of the trace event at that time; 0 if it was found by inspecting the cluster
    variant: str = ""  # distinguishes causes within one kind, such as the task's state; never an object's name
    facts: Mapping[str, Any] = field(default_factory=dict, hash=False)
    component: str = ""  # the user's component that is held responsible
    decision: str = ""  # that component's last relevant decision
    evidence: str = ""  # why a component is blamed or not, such as the counts of similar runs with and without it

    @property
    def message(self) -> str:
        """The description, without the responsible component."""
        return self.template.format(service=self.service, node=self.node, **self.facts)

    @property
    def text(self) -> str:
        """The description, followed by the responsible component if there is one."""
        return f"{self.message} ({self.responsible})" if self.responsible else self.message

    @property
    def responsible(self) -> str:
        """The responsible component as text: `with mine:BinPack; its last relevant decision: ...`."""
        if (
            self.decision and self.evidence and not self.component
        ):  # the evidence is neither for nor against the component
            return f"{self.evidence}; {self.decision}"
        if not self.component:
            return self.evidence and f"no component is blamed: {self.evidence}"
        decision = self.decision and f"its last relevant decision: {self.decision}"
        return "; ".join(filter(None, (f"with {self.component}", decision, self.evidence)))

    @property
    def signature(self) -> str:
        """A key that is equal for violations that count as the same failure when grouping or minimizing."""
        return f"{self.kind}/{self.variant}" if self.variant else self.kind

    def to_json(self) -> dict[str, Any]:
        """Return the fields as plain data. `time` is in seconds."""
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
            **({"evidence": self.evidence} if self.evidence else {}),
        }

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Violation:
        """Rebuild a violation from the result of `to_json`. The message stays as it was rendered."""
        copied = ("variant", "service", "slot", "node", "task", "cause", "component", "decision")
        fields = {name: data[name] for name in copied} | {"evidence": data.get("evidence", "")}
        return cls(data["kind"], "{text}", at=round(data["time"] * 1e6), facts={"text": data["message"]}, **fields)


_FIELDS = ("service", "slot", "node", "task", "at", "cause", "variant")


def violation(kind: str, template: str, subject: Task | TaskChanged | None = None, /, **values: Any) -> Violation:
    """Build a violation from keyword arguments. Those that are not fields of `Violation` become its `facts`.

    `subject` fills in the service, slot, node and ID of a task, and makes its name available as `{name}`.
    """
    if isinstance(subject, Task):
        location = {"service": subject.service_name, "node": subject.node_id, "task": subject.id}
    elif subject is not None:
        location = {"service": subject.service, "node": subject.node, "task": subject.task}
    if subject is not None:
        values = {**location, "slot": subject.slot or location["node"], "name": subject.name, **values}
    fields = {name: values.pop(name) for name in _FIELDS if name in values}
    return Violation(kind, template, facts=values, **fields)
