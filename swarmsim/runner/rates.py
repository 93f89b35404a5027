"""Draws the failures of an entry with `mtbf`, and fires each as an ordinary repetition of it (docs/uptime.md).

Each node, and each slot of a service, has its own SimPy process and random stream. Every failure takes two numbers from
that stream, so the failures of one node depend neither on the other nodes nor on what the swarm does.

A failure that finds no target is left out. A repair that is under way at the scenario's `duration` takes its full time,
and the run goes on until the swarm has had time to recover. So the checks judge a repaired swarm.
"""

from dataclasses import replace
from math import log
from random import Random
from typing import Any

from swarmsim.analysis.checks import ConvergenceBound, dispatch_events
from swarmsim.api.values import Micros
from swarmsim.scenario.language.repetition import nth_label
from swarmsim.scenario.language.resolved import TimelineEntry
from swarmsim.scenario.language.selectors import TaskSelector
from swarmsim.scenario.language.time_refs import TimeRef
from swarmsim.trace.events import ContainerBoots, ContainerStarted
from swarmsim.trace.recorder import Recorded
from swarmsim.world.sim import rng
from .invariant_setup import limits_of
from .progress import BEGIN_PRIORITY, EntryState, ProcessBody
from .targets import NoMatch
from .timeline import TimelineRunner

#: Exponential times are rounded to this, so that the last bits of a platform's logarithm do not matter.
RESOLUTION: Micros = 1_000
#: If more failures than this found no target, and none found one, the selector is probably wrong.
MAX_CHANCE_MISSES = 5
#: The invariants need this much time after the last fault, whatever the bound of convergence is.
MIN_RECOVERY_TIME: Micros = 90_000_000


class RateRunner:
    """The failures of one entry, from now on."""

    def __init__(self, timeline: TimelineRunner, entry: TimelineEntry) -> None:
        assert entry.rate is not None
        self._timeline = timeline
        self._entry = entry
        self._rate = entry.rate
        self._since = timeline.env.now
        # Only entries with a rate are counted, so that adding a single fault changes no failure.
        similar = [other.label for other in timeline.scenario.timeline if other.rate and other.verb == entry.verb]
        self._stream = entry.name or f"{entry.verb} {similar.index(entry.label) + 1}"
        self._count = self._misses = 0
        self._sources: set[str] = set()
        self._services: set[str] = set()  # those whose slots each fail by themselves

    def start(self) -> None:
        for name, selector in self._rate.sources(self._entry.targets[self._entry.verb]).items():
            if isinstance(selector, TaskSelector) and selector.is_whole_service and not self._rate.together:
                self._services.add(selector.service)
            else:
                self._add_source(name, selector)
        if self._services:
            for recorded in self._timeline.trace.of(ContainerStarted):
                self._on_event(recorded)
            self._timeline.trace.listeners.append(self._on_event)

    def _on_event(self, recorded: Recorded) -> None:
        e = recorded.event
        if type(e) is ContainerStarted and e.service in self._services:
            self._add_source(e.name, TaskSelector(e.service, name=e.name, text=e.name))

    def _add_source(self, name: str, selector: Any) -> None:
        if name not in self._sources:
            self._sources.add(name)
            random = rng.stream(self._timeline.seed, "rate", self._stream, name)
            self._timeline.env.process(self._fail_repeatedly(selector, random))

    def _fail_repeatedly(self, selector: Any, random: Random) -> ProcessBody:
        timeline, end = self._timeline, self._timeline.failures_end
        repaired_at = self._since
        while True:
            at = repaired_at + _exponential(self._rate.mtbf, random.random())
            if at >= end:
                return
            repaired_at = at + self._repair_time(random.random())
            if at <= timeline.env.now:
                continue  # the slot did not exist yet
            yield timeline.event_at(at, BEGIN_PRIORITY + self._entry.order)
            try:
                failure = timeline.prepare_now(self._repetition(selector, at, repaired_at - at))
            except NoMatch as reason:
                self._misses += 1
                if self._misses > MAX_CHANCE_MISSES:
                    timeline.states[self._entry.label].last_miss = str(reason)
                continue
            self._count += 1
            timeline.repairs_due = max(timeline.repairs_due, repaired_at)
            yield from failure

    def _repair_time(self, uniform: float) -> Micros:
        if self._rate.mttr is not None:
            return _exponential(self._rate.mttr, uniform)
        low, high = self._entry.duration_range or (0, 0)
        return low + round(uniform * (high - low))

    def _repetition(self, selector: Any, at: Micros, length: Micros) -> TimelineEntry:
        first = self._entry
        entry = replace(first, at=TimeRef(None, at, at), when=None, targets=first.targets | {first.verb: selector})
        if first.has_end:
            entry = replace(entry, action=first.action.model_copy(update={"for_": (length, length)}))
        if self._count:
            label = nth_label(first.label, self._count)
            entry = replace(entry, label=label, name=label, repeats=first.label)
        return entry


def end_of_recovery(timeline: TimelineRunner) -> Micros:
    """Return when the checks and expectations can judge the recovery from the last drawn failure or round."""
    scenario = timeline.scenario
    ends = [timeline.repairs_due] if timeline.repairs_due else []
    ends += [_busy_until(state) for state in timeline.states.values() if state.entry.is_periodic and not state.reason]
    if not ends:
        return 0
    bound = ConvergenceBound(limits_of(scenario))
    dispatch_events(timeline.trace, [bound])
    listening = max((boot.event.takes for boot in timeline.trace.of(ContainerBoots)), default=0)
    waits = [MIN_RECOVERY_TIME, bound.total + bound.possible_second_delay + listening]
    for e in scenario.expect:
        if e.is_moment:
            continue  # it is not judged beyond `duration`
        limit = e.within[1] if e.within else e.restored_within or 0
        waits.append(limit + e.after.low if e.after else e.bound or 0)
    return max(ends) + max(waits) + bound.quiet_time


def _busy_until(state: EntryState) -> Micros:
    """Return the latest time that is known so far at which an entry acts."""
    if state.fired_at is None:
        return state.due_at or 0
    length = state.injection.duration if state.injection else getattr(state.entry.action, "retry", 0)
    return state.ended_at or state.fired_at + (length or 0)


def _exponential(mean: Micros, uniform: float) -> Micros:
    return max(1, round(-log(1 - uniform) * mean / RESOLUTION)) * RESOLUTION
