"""Checks that a user's orchestrator does not undo an operator's command.

A value that a command has set must stay, until another command or SwarmKit's automatic rollback changes it. An
orchestrator may only go further in the same direction: drain a paused node, or add replicas after a scale up. It may
always drain or pause an active node, and change what no command has set. Creating a service sets nothing.

A command counts once it is committed. It sets only the values that it changes, because an orchestrator cannot know
that the operator has repeated its drain.

To override the operator, an orchestrator lists fields in its class attribute `owns`: a node's `availability` and
`labels`, a service's `replicas`, and `spec` for the rest of a service.

This is also checked without `checks: invariants`, but then it does not end the run.
"""

from collections.abc import Sequence
from typing import Any, ClassVar, NamedTuple

from swarmsim.api.spec_values import Path, values_of
from swarmsim.components.loader import owned_fields
from swarmsim.swarm.store.recorder import StoreRecorder
from swarmsim.trace.events import NodeChanged, ServiceChanged, StepSent
from swarmsim.trace.recorder import Recorded, Trace
from .base import Monitor

UNDONE = "command-undone"


class Setting(NamedTuple):
    """A value that a command has set. None stands for the default, or for a label that is absent."""

    before: Any
    value: Any
    command: Recorded  # a `StepSent`

    def allows(self, path: Path, new: Any) -> bool:
        if path == ("availability",):
            return bool(new >= self.value)  # the order is active, pause, drain
        if path[0] == "replicas" or path[-1] == "force_update":
            before, value, new = self.before or 0, self.value or 0, new or 0
            return bool(new >= value if value > before else new <= value)
        return bool(new == self.value)


class CommandMonitor(Monitor):
    kinds: ClassVar[dict[str, str]] = {
        UNDONE: "An orchestrator took back an operator's drain, pause, label, scale, update or rollback.",
    }

    def __init__(self, trace: Trace, recorder: StoreRecorder, components: Sequence[type]) -> None:
        super().__init__()
        self._trace = trace
        self._recorder = recorder
        self._owned = {kind.__name__: owned_fields(kind) for kind in components}
        self._values: dict[str, dict[Path, Any]] = {}  # by the ID of a service or node
        self._settings: dict[str, dict[Path, Setting]] = {}
        self.handlers = {ServiceChanged: self.on_write, NodeChanged: self.on_write}

    def on_write(self, recorded: Recorded) -> None:
        e: ServiceChanged | NodeChanged = recorded.event
        writer, spec = self._recorder.written_specs[e]
        old, new = self._values.get(e.id, {}), values_of(spec)
        self._values[e.id] = new
        settings = self._settings.setdefault(e.id, {})
        changed = [path for path in old | new if old.get(path) != new.get(path)]
        if e.action != "UPDATE":
            settings.clear()
        elif writer in self._recorder.orchestrators:
            undone = [path for path in changed if path in settings and not settings[path].allows(path, new.get(path))]
            if forbidden := [path for path in undone if path[0] not in self._owned[writer]]:
                self._report(recorded, writer, forbidden[0], settings[forbidden[0]].command)
            for path in undone:
                del settings[path]
        elif writer == "controlapi" and (command := self._command_of(recorded)):
            for path in changed:
                settings[path] = Setting(old.get(path), new.get(path), command)
        else:
            for path in changed:
                settings.pop(path, None)

    def _command_of(self, write: Recorded) -> Recorded | None:
        return next((r for r in self._trace.chain(write.cause) if type(r.event) is StepSent), None)

    def _report(self, write: Recorded, writer: str, path: Path, command: Recorded) -> None:
        step: StepSent = command.event
        template = (
            "{writer} undid the operator's command `{command}` of {sent:.3f} s by changing the {what} of {target}; "
            'if it is meant to override the operator, add `owns = ["{field}"]` to the class'
        )
        target = write.event.node if type(write.event) is NodeChanged else write.event.service
        subject = {"node" if type(write.event) is NodeChanged else "service": target, "target": target}
        text = f"{step.verb} {step.target}" + (f" ({step.detail})" if step.detail else "")
        what = f"label `{path[1]}`" if path[0] == "labels" else path[0]
        facts = {"writer": writer, "command": text, "sent": command.at / 1e6, "what": what, "field": path[0]}
        self.report(UNDONE, template, at=write.at, cause=write.seq, variant=path[0], **subject, **facts)
