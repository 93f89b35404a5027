"""Evaluates the `when:` conditions for which timeline entries wait (docs/scenarios.md#timeline).

A condition is an event, or a state that is written like an expectation and read from the same `History`. Starting at
the entry's `at` time, it is checked at the end of every microsecond in which that history changes: when an event is
recorded, a program begins to accept connections, or a commit becomes a second old.

Without `at`, a state that already holds at 0s is awaited from `steady` instead, if the scenario has services. A state
of an update that holds at once, while a command to update the service has not been answered, belongs to the previous
update and is awaited again from the answer.

The entry fires after its `wait` delay, or else at the start of the next microsecond, which follows immediately.
Expectations therefore see the state that the entry waited for, and an `at` with that time gives the same run.
"""

from typing import TYPE_CHECKING, Any

import simpy

from swarmsim.analysis.checks import ScenarioBinding, holds_now
from swarmsim.analysis.checks.expectations.levels import LevelProperty
from swarmsim.analysis.checks.expectations.properties import judge_of
from swarmsim.analysis.history import History
from swarmsim.analysis.history.node_views import MAX_LAG
from swarmsim.analysis.history.step_function import FOREVER
from swarmsim.api.values import Micros
from swarmsim.scenario.language.properties import Need
from swarmsim.scenario.language.resolved import EventCondition, Expectation, TimelineEntry
from swarmsim.trace.events import EntriesApplied
from swarmsim.trace.recorder import Recorded
from swarmsim.world.sim.clock import call_later
from .progress import LATE_PRIORITY

if TYPE_CHECKING:
    from swarmsim.scenario.loader import Scenario
    from swarmsim.world.cluster import Cluster


class Triggers:
    """A trace listener that wakes entries when their conditions hold."""

    def __init__(self, scenario: Scenario, cluster: Cluster) -> None:
        self.env = cluster.env
        self.history = History(cluster.trace)
        self.binding = ScenarioBinding(scenario, self.history)
        self.waiting: dict[str, tuple[TimelineEntry, simpy.Event]] = {}  # label -> the entry and its wake-up event
        self.nodes: dict[str, str] = {}  # entry label -> the node named in the event that the entry waited for
        self.since: Micros = 0  # when an entry most recently started to wait
        self._counts: dict[str, int] = {}  # entry label -> the number of matching events still needed
        self._check_scheduled = False
        self._timer_at: Micros = FOREVER  # the time of the next check that no event calls for
        cluster.trace.listeners.append(self.on_event)
        if any(e.when and Need.LAG_CHECK in e.when.needs for e in scenario.timeline):
            cluster.trace.listeners.append(self._watch_commits)

    def on_event(self, recorded: Recorded) -> None:
        self.history.on_event(recorded)
        if self.waiting:
            for label in self._counts:
                self._count_event(label, recorded)
            self._schedule_check()

    def _watch_commits(self, recorded: Recorded) -> None:
        if type(recorded.event) is EntriesApplied:
            self.env.timeout(MAX_LAG).callbacks.append(lambda _: self._schedule_check())

    def _count_event(self, label: str, recorded: Recorded) -> None:
        entry, _ = self.waiting[label]
        when, event = entry.when, recorded.event
        assert isinstance(when, EventCondition), f"{label} waits for no event"
        if self._counts[label] and type(event) is when.kind and self.binding.events(when, []).matches(event):
            self._counts[label] -= 1
            self.nodes[label] = getattr(event, "node", "")

    def wait(self, entry: TimelineEntry) -> simpy.Event:
        """Return an event whose value is None when the condition holds, or the reason why it never will."""
        event = simpy.Event(self.env)
        self.since = self.env.now
        self.waiting[entry.label] = (entry, event)
        if isinstance(entry.when, EventCondition):
            self._counts[entry.label] = entry.when.count
        self._schedule_check()
        return event

    def _schedule_check(self) -> None:
        if not self._check_scheduled:
            self._check_scheduled = True
            call_later(self.env, self._check, LATE_PRIORITY + 1)  # also after the entries that begin at `steady`

    def _check(self, event: Any) -> None:
        self._check_scheduled = False
        self.history.advance(self.env.now)
        for label, (entry, wakeup) in list(self.waiting.items()):
            assert entry.when is not None, f"{label} waits for nothing"
            if self._holds(label, entry.when):
                del self.waiting[label]
                self._counts.pop(label, None)
                wakeup.succeed(None)
        listens_at = self.history.services.next_boot_end
        if self.waiting and listens_at < self._timer_at:
            self._timer_at = listens_at
            self.env.timeout(listens_at - self.env.now).callbacks.append(self._on_timer)

    def _on_timer(self, event: Any) -> None:
        self._timer_at = FOREVER
        self._schedule_check()

    def _holds(self, label: str, when: Expectation | EventCondition) -> bool:
        if isinstance(when, EventCondition):
            return not self._counts[label]
        return holds_now(self.binding.condition(when), self.history)

    def held_throughout(self, when: Expectation, since: Micros, until: Micros) -> bool:
        """Return whether a condition was true in the whole period, including both ends."""
        condition = self.binding.condition(when)
        level = judge_of(condition)
        assert isinstance(level, LevelProperty), f"`{when.text}` has no value at one time"
        quantities = level.quantities(condition, self.history)
        return all(q.is_met(value) for q in quantities for _, _, value in q.steps.spans(since, until + 1))

    def give_up(self, bound: str) -> None:
        """Wake all waiting entries with the reason that they timed out. `bound` is the formatted time limit."""
        for entry, wakeup in self.waiting.values():
            assert entry.when is not None, f"{entry.label} waits for nothing"
            wakeup.succeed(f"`when: {entry.when.text}` did not come within the bound of convergence, {bound}")
        self.waiting.clear()
        self._counts.clear()
