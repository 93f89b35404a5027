"""The base class of the invariants that watch a run while it goes on."""

from __future__ import annotations

from typing import Any

from ..api.objects import Task
from ..checks.verdict import Handlers
from ..checks.violation import Violation, violation
from ..trace.events import TaskChanged


class Monitor:
    """Receives the events named in `handlers` and collects violations. The `Observer` adds their time and cause."""

    def __init__(self) -> None:
        self.found: list[Violation] = []
        self.handlers: Handlers = {}

    def report(self, kind: str, template: str, about: Task | TaskChanged | None = None, /, **values: Any) -> None:
        """Takes the arguments of `violation`."""
        self.found.append(violation(kind, template, about, **values))
