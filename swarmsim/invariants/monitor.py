"""The base class of the invariants that watch a run while it goes on."""

from __future__ import annotations

from collections import Counter
from typing import Any

from ..api.objects import Task
from ..checks.verdict import Handlers
from ..checks.violation import Violation, violation
from ..trace.events import TaskChanged


class Monitor:
    """Receives the events named in `handlers` and collects violations. The `Observer` adds their time and cause."""

    #: What puts this invariant to the test, each as a short clause. `explore` lists those that no run has reached.
    #: An instance leaves out the ones that it does not judge.
    situations: tuple[str, ...] = ()

    def __init__(self) -> None:
        self.found: list[Violation] = []
        self.handlers: Handlers = {}
        self.reached: Counter[str] = Counter()

    def reach(self, situation: str, when: object = True) -> None:
        """Count one of the `situations`, if `when` is true."""
        if when:
            assert situation in self.situations, f"{type(self).__name__}.situations lacks {situation!r}"
            self.reached[situation] += 1

    def report(self, kind: str, template: str, about: Task | TaskChanged | None = None, /, **values: Any) -> None:
        """Takes the arguments of `violation`."""
        self.found.append(violation(kind, template, about, **values))
