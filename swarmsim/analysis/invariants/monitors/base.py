"""Defines the base class of the monitors, which check invariants while a run is in progress."""

from __future__ import annotations

from collections import Counter
from typing import Any, ClassVar

from swarmsim.analysis.checks.verdict import Handlers
from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.api.objects import Task
from swarmsim.trace.events import TaskChanged


class Monitor:
    """A listener that checks the events in its `handlers`. The observer adds the time and cause to its violations."""

    #: The meaning of each kind of violation that it reports. The reference shows these below the module's docstring.
    kinds: ClassVar[dict[str, str]] = {}
    #: The situations that exercise this invariant, each as a short clause. `explore` lists those that no run reached.
    #: An instance leaves out the situations that it does not check.
    situations: tuple[str, ...] = ()

    def __init__(self) -> None:
        self.violations: list[Violation] = []
        self.handlers: Handlers = {}
        self.reached: Counter[str] = Counter()

    def reach(self, situation: str, when: object = True) -> None:
        """Count an occurrence of one of the `situations`, if `when` is true."""
        if when:
            assert situation in self.situations, f"{type(self).__name__}.situations lacks {situation!r}"
            self.reached[situation] += 1

    def report(self, kind: str, template: str, subject: Task | TaskChanged | None = None, /, **values: Any) -> None:
        """Record a violation. The arguments are those of `violation`."""
        self.violations.append(violation(kind, template, subject, **values))
