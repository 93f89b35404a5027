"""Entries that wait for a state of things: `when:` in the timeline (docs/scenarios.md#timeline).

A condition has the words of an expectation. It is looked at after each whole microsecond in which something happened,
from the moment on that `at` names, and the entry begins right then, or its `wait` later.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import simpy

from ..api.values import Micros
from ..checks import Binding, holds_now
from ..history import History
from ..scenario.schema import Entry, EventAwaited, Expectation
from ..sim.clock import trigger
from ..trace.recorder import Recorded, plain
from .timeline import LATE

if TYPE_CHECKING:
    from ..cluster import Cluster
    from ..scenario.loader import Scenario


class Triggers:
    """Hears the trace, and tells entries when what they wait for is so."""

    def __init__(self, scenario: Scenario, cluster: Cluster) -> None:
        self.env = cluster.env
        self.history = History(cluster.trace)
        self.binding = Binding(scenario, self.history)
        self.waiting: dict[str, tuple[Entry, simpy.Event]] = {}  # entry's label -> what wakes it
        self.nodes: dict[str, str] = {}
        self.since: Micros = 0
        self._counts: dict[str, int] = {}  # entry's label -> events to come before it begins
        self._asked = False
        cluster.trace.listeners.append(self.hear)

    def hear(self, recorded: Recorded) -> None:
        self.history.hear(recorded)
        if self.waiting:
            for label in self._counts:
                self._count(label, recorded)
            self._ask()

    def _count(self, label: str, recorded: Recorded) -> None:
        when, event = self.waiting[label][0].when, recorded.event
        assert isinstance(when, EventAwaited), f"{label} waits for no event"
        if type(event).__name__ != when.event or not self._counts[label]:
            return
        if all(str(plain(getattr(event, key))) == value for key, value in when.fields):
            self._counts[label] -= 1
            self.nodes[label] = getattr(event, "node", "")

    def wait(self, entry: Entry) -> simpy.Event:
        """Fires with None when the condition holds, or with why it never will."""
        event = simpy.Event(self.env)
        self.since = self.env.now
        self.waiting[entry.label] = (entry, event)
        if isinstance(entry.when, EventAwaited):
            self._counts[entry.label] = entry.when.count
        self._ask()
        return event

    def _ask(self) -> None:
        if not self._asked:
            self._asked = True
            event = simpy.Event(self.env)
            event.callbacks.append(self._look)
            trigger(self.env, event, LATE)

    def _look(self, event: Any) -> None:
        self._asked = False
        for label, (entry, waits) in list(self.waiting.items()):
            assert entry.when is not None, f"{label} waits for nothing"
            if self._is_so(label, entry.when):
                del self.waiting[label]
                self._counts.pop(label, None)
                waits.succeed(None)

    def _is_so(self, label: str, when: Expectation | EventAwaited) -> bool:
        if isinstance(when, EventAwaited):
            return not self._counts[label]
        return holds_now(self.binding.condition(when), self.history)

    def give_up(self, bound: str) -> None:
        """What has not come by now will not."""
        for entry, waits in self.waiting.values():
            assert entry.when is not None, f"{entry.label} waits for nothing"
            waits.succeed(f"`when: {entry.when.text}` did not come within the bound of convergence, {bound}")
        self.waiting.clear()
        self._counts.clear()
