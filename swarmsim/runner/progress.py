"""Keeps track of which timeline entries have fired and ended, and wakes the entries whose times depend on them.

A time may be relative to an *anchor*: `steady` (the swarm's first convergence), or the start or end of another entry.
"""

from collections.abc import Callable, Generator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import simpy

from swarmsim.api.values import Micros
from swarmsim.scenario.faults.base import Injection
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.language.time_refs import STEADY, TimeRef
from swarmsim.trace.events import EntryNotFired
from swarmsim.world.sim.clock import trigger
from .open_entries import OpenEntries

if TYPE_CHECKING:
    from swarmsim.scenario.loader import Scenario
    from swarmsim.trace.recorder import Trace
    from swarmsim.world.cluster import Cluster

ProcessBody = Generator[simpy.Event, Any]

# Priorities within a microsecond, lowest first; SimPy's own are 0 and 1. Entries that wait for an anchor wake first.
ANCHOR_PRIORITY, END_PRIORITY, BEGIN_PRIORITY = -3_000_000, -2_000_000, -1_000_000
LATE_PRIORITY = 9  # after everything else in the microsecond


class CannotFire(Exception):
    """An error whose message says why an entry's time will never come."""


@dataclass(eq=False, repr=False, slots=True)
class EntryState:
    """The progress and outcome of a timeline entry in a run."""

    entry: TimelineEntry
    fired: simpy.Event
    ended: simpy.Event
    lifted: simpy.Event  # ends a fault without `for`; only a live simulation triggers it
    met_at: Micros | None = None  # when its `when` condition became true
    due_at: Micros | None = None  # when it will fire, or begin to wait for its condition
    fired_at: Micros | None = None
    ended_at: Micros | None = None
    reason: str = ""  # the reason why the entry did not fire, or ""
    answer: Any = None  # for a step: the daemon's response
    error: str = ""  # for a step: Docker's error if it was refused
    injection: Injection | None = None  # for a fault that has started
    started_seq: int = 0  # for a fault: the seq of its FaultStarted event
    is_rate_active: bool = False  # for an entry with a rate, which may never fire all the same
    last_miss: str = ""  # for an entry with a rate: why its failures keep being left out

    @property
    def is_active(self) -> bool:
        return self.fired_at is not None and self.ended_at is None

    @property
    def is_open_ended(self) -> bool:
        """True for an active fault without a duration, which lasts until something ends it."""
        return self.is_active and not self.entry.has_end

    @property
    def released(self) -> tuple[str, ...]:
        """The nodes for which a fault has ended. After a `recover`, it may still be active for others."""
        return self.injection.released if self.injection else ()

    @property
    def happened(self) -> simpy.Event:
        """The event of a command's answer, or of the start of an entry that lasts."""
        return self.fired if self.entry.is_fault or self.entry.verb == "request" else self.ended

    @property
    def is_finished(self) -> bool:
        """True if the entry has ended, did not fire, or is a fault that lasts until the end of the run."""
        if self.reason or self.ended_at is not None:
            return True
        return self.fired_at is not None and not self.entry.has_end


class TimelineProgress:
    """The state of each entry, and of the anchor `steady`."""

    def __init__(self, scenario: Scenario, cluster: Cluster) -> None:
        self.scenario = scenario
        self.env = cluster.env
        self.trace = cluster.trace
        self.states = {entry.label: self._new_state(entry) for entry in scenario.timeline}
        self.open_entries = OpenEntries(scenario.timeline, self._anchored_to)
        self.steady = simpy.Event(self.env)
        self.steady_at: Micros | None = None
        self.on_change: list[Callable[[], None]] = []  # called whenever an entry starts, ends or is abandoned

    def _new_state(self, entry: TimelineEntry) -> EntryState:
        return EntryState(entry, simpy.Event(self.env), simpy.Event(self.env), simpy.Event(self.env))

    # -- state changes --
    def _mark_fired(self, state: EntryState) -> None:
        state.fired_at = self.env.now
        self.open_entries.mark_fired(state.entry.label)
        if state.is_finished:
            self.open_entries.mark_finished(state.entry.label)
        trigger(self.env, state.fired, ANCHOR_PRIORITY)
        self._notify()

    def _mark_ended(self, state: EntryState) -> None:
        state.ended_at = self.env.now
        self.open_entries.mark_finished(state.entry.label)
        trigger(self.env, state.ended, ANCHOR_PRIORITY)
        self._notify()

    def _mark_not_fired(self, state: EntryState, reason: str) -> None:
        if state.reason:
            return  # its round was stopped
        state.reason = reason
        self.open_entries.mark_finished(state.entry.label)
        self.trace.record(EntryNotFired(state.entry.label, reason), self.env.now, 0)
        if not state.fired.triggered:
            trigger(self.env, state.fired, ANCHOR_PRIORITY)
            trigger(self.env, state.ended, ANCHOR_PRIORITY)
        self._notify()

    def _notify(self) -> None:
        for callback in self.on_change:
            callback()

    def record_duration(self, fault: EntryState, until: Micros) -> None:
        """Put the actual duration of a fault into its `FaultStarted` event."""
        started = self.trace[fault.started_seq]
        self.trace.amend(started.seq, started.event._replace(duration=until - started.at))

    def close(self, at: Micros, copy: Trace | None = None) -> None:
        """Record the entries that have not fired by the end of the run, in the trace or in a `copy` of it."""
        trace = self.trace if copy is None else copy
        for state in self.states.values():
            if state.fired_at is None and not state.reason and not state.is_rate_active:
                trace.record(EntryNotFired(state.entry.label, _why_still_waiting(state.entry)), at, 0)

    # -- anchors --
    def _anchored_to(self, time_ref: TimeRef) -> list[str]:
        """Return the labels of the entries that the time is relative to."""
        assert time_ref.anchor is not None
        return self.scenario.anchors.awaited(time_ref.anchor)

    def time_of(self, time_ref: TimeRef) -> Micros | None:
        """Return the time that a reference stands for, or None if its anchor has not happened yet."""
        if time_ref.anchor is None:
            return time_ref.low
        if time_ref.anchor == STEADY:
            return None if self.steady_at is None else self.steady_at + time_ref.low
        states = [self.states[label] for label in self._anchored_to(time_ref)]
        times = [state.ended_at if time_ref.at_end else state.fired_at for state in states]
        known = [at for at in times if at is not None]
        if len(known) < len(times):
            return None  # an anchor is still to come
        return max(known) + time_ref.low

    def _wait_for_anchor(self, time_ref: TimeRef) -> Generator[simpy.Event, Any, Micros]:
        """Wait for the anchor and return its time. Raise `CannotFire` if it will never happen."""
        if time_ref.anchor is None:
            return 0
        if time_ref.anchor == STEADY:
            if self.steady_at is None:
                reason = yield self.steady
                if reason:
                    raise CannotFire(reason)
            assert self.steady_at is not None, "steady came without a time"
            return self.steady_at
        for label in self._anchored_to(time_ref):
            state = self.states[label]
            event = state.ended if time_ref.at_end else state.fired
            if not event.processed:
                yield event
            if state.reason:
                raise CannotFire(f"`{label}` did not fire")
            if time_ref.at_end and state.ended_at is None:
                raise CannotFire(f"`{label}` never ended")
        at = self.time_of(TimeRef(time_ref.anchor))
        assert at is not None, f"{time_ref} came without a time"
        return at

    def reach_steady(self) -> None:
        self.steady_at = self.env.now
        self.open_entries.mark_steady()
        trigger(self.env, self.steady, ANCHOR_PRIORITY)
        self._notify()

    def give_up_steady(self, reason: str) -> None:
        """Wake the entries that wait for `steady` with the reason why it will not happen."""
        if not self.steady.triggered:
            trigger(self.env, self.steady, ANCHOR_PRIORITY, value=reason)

    def give_up_ends(self) -> bool:
        """Wake the entries that wait for the end of a fault that nothing has ended. Return False if there are none."""
        awaited = [state for state in self.states.values() if state.is_open_ended and state.ended.callbacks]
        for state in awaited:
            trigger(self.env, state.ended, ANCHOR_PRIORITY)
            state.ended = simpy.Event(self.env)  # a prolonged run may still end the fault
        return bool(awaited)


def _why_still_waiting(entry: TimelineEntry) -> str:
    if entry.when is not None:
        return f"`when: {entry.when.text}` never came"
    if entry.at.anchor:
        return f"`{entry.at.anchor}` never came"
    return "the run ended before it"
