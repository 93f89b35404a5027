"""Simulates a scenario. `swarmsim.run` runs a `Simulation` to its end; `swarmsim.Cluster` and `play` drive it live.

    simulation = Simulation(scenario, seed=1)
    simulation.advance(10_000_000)                       # times are whole microseconds
    crash = simulation.act({"crash": "leader"})          # any timeline entry, without `at`
    simulation.advance(30_000_000)
    simulation.wait(simulation.end([crash]))
    result = simulation.result()                         # at any time, and the simulation can continue
    swarmsim.run(result.scenario).digest == result.digest

The last line holds because an action is taken exactly where an entry of a file would start: after the entries of that
microsecond and before all its other events. That point is called a *turn*. `advance` always stops at a turn. If other
events of the current microsecond have already run, the next turn is one microsecond later.
"""

import os
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import simpy
from simpy.core import EmptySchedule, StopSimulation
from simpy.events import URGENT

from swarmsim.api.values import TEN_YEARS, Micros, format_duration
from swarmsim.components.call_counts import call_counts
from swarmsim.components.loader import attribute_errors_to
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.files.hidden_values import has_hidden_values
from swarmsim.scenario.language.expectation import Expectation
from swarmsim.scenario.language.properties import Need
from swarmsim.scenario.language.selectors import KnownNames
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.seeds import read_seed
from swarmsim.scenario.run_spec import read_scenario
from swarmsim.text import format_names
from swarmsim.trace.events import FailuresEnded, RunEnded
from swarmsim.trace.recorder import Recorded, Trace
from swarmsim.world.cluster import Cluster, ClusterDescription
from swarmsim.world.sim.clock import call_later, trigger
from .calls import StoredCalls
from .description import describe, needs_gossip, quorums_for_needs
from .endless_loops import EndlessLoopDetector
from .gc_tuning import infrequent_gc
from .invariant_setup import is_observed, limits_of, observer_of
from .manager_list import ManagerListRecorder
from .progress import ANCHOR_PRIORITY, END_PRIORITY, EntryState
from .rates import RateRunner, end_of_recovery
from .result import ENDED_BY_CALLBACK, Result
from .route_forecast import forecast_routes
from .timeline import TimelineRunner
from .triggers import Triggers
from .unused import find_unused
from .watch import RunWatcher

if TYPE_CHECKING:
    from swarmsim.analysis.invariants.observer import InvariantObserver

# Priorities within a microsecond, lowest first. The stop at the end of a run precedes everything. A turn comes after
# the timeline's entries, and before SimPy's own priorities 0 and 1.
STOP_PRIORITY, TURN_PRIORITY, AFTER_TURN_PRIORITY = ANCHOR_PRIORITY - 1, -2, -1


class Simulation:
    """A simulated cluster together with a scenario's timeline.

    A live simulation has no end: it ignores the scenario's `duration`, and entries wait indefinitely for their start
    times. With `live=False`, only `run_to_end` may be called. `on_event` is called with each trace event. `overrides`
    replaces fields of the `ClusterDescription`, and is not part of an exported scenario.
    """

    def __init__(
        self,
        scenario: Scenario | str | os.PathLike[str],
        seed: int | None = None,
        *,
        live: bool = True,
        verbose: bool = False,
        on_event: Callable[[Recorded], None] | None = None,
        gossip: bool = True,
        overrides: Mapping[str, Any] | None = None,
    ) -> None:
        from swarmsim.analysis.checks import ConvergenceBound, ConvergenceWatch

        start_time = time.perf_counter()
        self.scenario = scenario = read_scenario(scenario).with_drawn(())
        self.seed = scenario.seed if seed is None else read_seed(seed)
        self.live = live
        self._calls = call_counts(scenario.components)
        self.stopped = ""  # the reason why a live simulation cannot continue, or ""
        self.trace = Trace(verbose=verbose)
        if on_event is not None:
            self.trace.listeners.append(on_event)
        description = describe(scenario)
        gossip = gossip or description.records_members or Need.GOSSIP in scenario.needs
        description = replace(description, gossip=gossip, **(overrides or {}))
        with infrequent_gc():
            self.cluster = self._create_cluster(description)
            self.cluster.dependencies.quorums = quorums_for_needs(self.scenario)
            self.cluster.lookups.calls = StoredCalls(self.scenario, self.cluster)
        self.cluster.store_recorder.has_hidden_values = has_hidden_values(scenario.data)
        self.manager_list = ManagerListRecorder(self.cluster)
        if Need.MANAGER_LIST in scenario.needs:
            self.manager_list.start()
        for e in (*scenario.expect, *(entry.when for entry in scenario.timeline)):
            if isinstance(e, Expectation) and (e.subject, e.property) == ("service", "labels"):
                self.cluster.store_recorder.expected_labels.setdefault(e.target, []).extend(e.value.items())
        self.env = self.cluster.env
        if live:
            scenario = scenario.copy_with(duration=TEN_YEARS, stops_early=True)
        self.timeline = TimelineRunner(scenario, self.cluster, self.seed)
        bound = ConvergenceBound(limits_of(scenario)._replace(may_never_rest=False))  # the run must end
        self._watch = RunWatcher(scenario, self.cluster, self.timeline, ConvergenceWatch(), bound)
        if any(entry.when is not None for entry in scenario.timeline):
            self.timeline.triggers = Triggers(scenario, self.cluster)
        self.timeline.start_rate = lambda entry: RateRunner(self.timeline, entry).start()
        self.timeline.start()
        self._turn_at: Micros | None = None  # the microsecond whose turn is not over yet
        self._turn_ending = False  # `_end_turn` is scheduled
        self._condition_met: simpy.Event | None = None  # happens when `until` or an invariant ends the run
        self._events_before_end = 0  # the length of the trace without the events that record the end of the run
        # Entries at 0s fire as their processes start, so the first turn must come after those.
        first_turn = self._turn(0, URGENT) if live else None
        self._watch.start()
        EndlessLoopDetector(self.env, self.trace)
        self._elapsed = time.perf_counter() - start_time
        if first_turn is not None:
            from .actions import LiveActions

            self._actions = LiveActions(self.scenario, self.timeline)
            self.wait(first_turn)

    def _create_cluster(self, description: ClusterDescription) -> Cluster:
        return Cluster(description, self.seed, self.trace)

    # -- running a scenario to its end --
    def run_to_end(self, until: Callable[[Recorded], bool] | None = None) -> Result:
        """Run until the scenario's duration ends, all verdicts are decided, or `until` returns True for an event."""
        assert not self.live, "a live simulation has no end"
        start_time = time.perf_counter()
        conditions = [] if until is None else [until]
        observer = observer_of(self.scenario, self.cluster)
        if observer is not None:
            conditions.append(observer.on_event)
        self._condition_met = self._listen_for(conditions) if conditions else None
        return self._finish(observer, start_time)

    def prolong(self, ended: Result, longer: Scenario) -> Result:
        """Continue a run that has `ended`, with a scenario that differs only by later entries and a later `duration`.

        This saves simulating the first part again. The run equals one of `longer`, except that earlier entries keep
        their labels, and that those which have given up waiting stay so. `ended` is no longer valid afterwards.
        """
        assert longer.duration is not None, "the longer scenario has no duration"
        start_time, earlier = time.perf_counter(), self.scenario.timeline
        added = longer.timeline[len(earlier) :]
        self.scenario = self._watch.scenario = longer.copy_with(timeline=[*earlier, *added])
        self.trace.truncate(self._events_before_end)
        self.timeline.append(self.scenario, added)
        return self._finish(ended.observer, start_time)

    def _finish(self, observer: InvariantObserver | None, start_time: float) -> Result:
        ended_at, reason = self._run_until_end(self.scenario.duration)
        if self.scenario.has_rates and ended_at == self.timeline.failures_end:
            self.trace.record(FailuresEnded(max(0, self.timeline.repairs_due - ended_at)), ended_at, 0)
        if (self.scenario.has_rates or self.scenario.has_rounds) and not self.scenario.stops_early:
            while reason == "duration" and (end := end_of_recovery(self.timeline)) > ended_at:
                ended_at, reason = self._run_until_end(end)
        scenario = self.scenario.with_drawn(self.timeline.drawn)
        self.cluster.standstill.catch_up()
        self._events_before_end = len(self.trace)
        self.manager_list.complete(self.trace, ended_at)
        self.timeline.close(ended_at)
        is_watched = observer is not None or self.cluster.network.observer is not None
        if scenario.duration is None and self.cluster.spec.gossip and not is_watched:
            forecast_routes(self.cluster)
        self.trace.record(RunEnded(reason), ended_at, 0)
        if observer is not None:
            observer.finish(ended_at)
        self._elapsed += time.perf_counter() - start_time
        result = Result(scenario, self.seed, self.trace, ended_at, reason, self.cluster, self._elapsed, observer, _run)
        result.unused_in_run = find_unused(scenario, self.timeline, self._calls, observer)
        return result

    def run_until_steady(self) -> bool:
        """Run until the swarm is steady. Return False if that does not happen within the convergence bound."""
        bound = self._watch.bound
        try:
            while self.timeline.steady_at is None and not self._watch.ended.triggered:
                self.env.step()
        except StopSimulation:  # an endless loop
            return False
        return self.timeline.steady_at is not None and self.now <= bound.last_disturbance + bound.total

    def continue_as(self, scenario: Scenario) -> None:
        """After `run_until_steady`, switch to a scenario that differs only by entries that start after `steady`."""
        self.scenario = self._watch.scenario = scenario
        self.timeline.adopt(scenario)

    def _listen_for(self, conditions: Sequence[Callable[[Recorded], bool]]) -> simpy.Event:
        """Return an event that happens when one of the conditions holds for an event of the trace."""
        condition_met = simpy.Event(self.env)

        def on_event(recorded: Recorded) -> None:
            for holds in conditions:
                if not condition_met.triggered and holds(recorded):
                    condition_met.succeed()

        for recorded in list(self.trace):  # events from before the listener was added
            on_event(recorded)
        self.trace.listeners.append(on_event)
        return condition_met

    def _run_until_end(self, duration: Micros | None) -> tuple[Micros, str]:
        """Run until the scenario ends or a condition is met. Return the end time and the reason."""
        env = self.env
        finished, condition_met = self._watch.ended, self._condition_met
        if duration is not None:
            finished = simpy.Event(env)
            # Stop at the start of the next microsecond, so that all of the last microsecond is simulated.
            trigger(env, finished, STOP_PRIORITY, duration + 1 - env.now, "duration")
        if condition_met is not None and duration is not None:
            finished.callbacks.append(StopSimulation.callback)
        stop = finished if condition_met is None else simpy.AnyOf(env, [condition_met, finished])
        reason = env.run(until=stop)
        if stop.callbacks:
            stop.callbacks.clear()  # they would stop a prolonged run at once
        if reason == "duration":
            return env.now - 1, reason
        if isinstance(reason, str):
            return env.now, reason
        if condition_met is not None and condition_met.triggered:
            return env.now, ENDED_BY_CALLBACK
        return env.now, str(finished.value)

    # -- time --
    @property
    def now(self) -> Micros:
        """The simulated time in microseconds."""
        return self.env.now

    def advance(self, by: Micros) -> None:
        """Advance by this many microseconds. Stop early if the swarm enters an endless loop; see `stopped`."""
        self.advance_to(self.now + by)

    def advance_to(self, at: Micros) -> None:
        """Advance to this time, in microseconds."""
        if at < self.now:
            raise SwarmsimError(f"time cannot go back from {format_duration(self.now)} to {format_duration(at)}")
        if at > TEN_YEARS:
            raise SwarmsimError(f"{format_duration(at)} is too late; a simulation lasts at most ten years")
        if at > self.now:
            self.wait(self._turn(at))

    def advance_past_next_event(self, latest: Micros) -> None:
        """Advance to the microsecond after the next SimPy event, but not beyond `latest`."""
        if self._turn_ending and not self.stopped:  # or the end of this turn would always be the next event
            with self._stepping():
                self.env.step()
        self.advance_to(int(min(self.env.peek() + 1, latest)))

    def wait(self, event: simpy.Event) -> None:
        """Advance until a SimPy event has happened, such as `EntryState.ended` or the end of a process."""
        with self._stepping():
            while not (event.processed or self.stopped):
                self.env.step()  # `after_each_microsecond` can replace this method during the loop

    @contextmanager
    def _stepping(self) -> Iterator[None]:
        if self.env.active_process is not None:
            raise SwarmsimError("a process cannot advance the simulation or take its result; use `yield` to wait")
        start_time = time.perf_counter()
        try:
            with infrequent_gc(), attribute_errors_to(self.scenario.components):
                try:
                    yield
                except StopSimulation as stop:
                    self.stopped = str(stop.args[0])
                except EmptySchedule:
                    raise SwarmsimError("the awaited event will never happen: nothing is left to simulate") from None
        finally:
            self.cluster.standstill.catch_up()
            self._elapsed += time.perf_counter() - start_time

    # -- turns --
    def next_turn(self) -> simpy.Event:
        """Return an event for the earliest point at which to act. A SimPy process yields it before calling `act`."""
        return self._turn(self.now if self._turn_at == self.now else self.now + 1)

    def _turn(self, at: Micros, priority: int = TURN_PRIORITY) -> simpy.Event:
        return call_later(self.env, self._begin_turn, priority, at - self.now)

    def _begin_turn(self, _: simpy.Event) -> None:
        self._turn_at = self.now
        if not self._turn_ending:
            self._turn_ending = True
            call_later(self.env, self._end_turn, AFTER_TURN_PRIORITY)

    def _end_turn(self, _: simpy.Event) -> None:
        self._turn_ending = False
        if self.env.peek() == self.now:  # the turn ends only if other events follow in this microsecond
            self._turn_at = None

    # -- actions --
    def act(self, action: Mapping[str, Any]) -> EntryState:
        """Start a fault or send a command, such as `{"crash": "w1", "for": "30s"}`, and record it for the export.

        This does not wait for a command's response. Its error is in `EntryState.error` once `EntryState.ended` has
        happened. If the action is invalid or has no target, raise `SwarmsimError` and record nothing.
        """
        if self.env.active_process is None:
            self.wait(self.next_turn())
        elif self._turn_at != self.now:
            raise SwarmsimError("a process must `yield simulation.next_turn()` before it acts")
        self.check_running()
        with attribute_errors_to(self.scenario.components):
            return self._actions.begin(action)

    def active(self, host: str | None = None) -> list[EntryState]:
        """Return the active faults that have no duration: all of them, or those that affect `host`."""
        faults = [each for each in self.timeline.states.values() if each.is_open_ended and host not in each.released]
        return [fault for fault in faults if host is None or host in self.timeline.targets.get(fault.entry.label, ())]

    def heal(self, host: str | None = None) -> simpy.Event:
        """End the `active` faults, each on all of its hosts. Return the event to wait for."""
        if host is not None and host not in self.cluster.names:
            raise SwarmsimError(f"there is no host `{host}`; the hosts are {format_names(self.cluster.names)}")
        return self.end(self.active(host))

    def end(self, faults: Sequence[EntryState]) -> simpy.Event:
        """End some of the `active` faults, and return the event to wait for. In the export, they get a `for`.

        Each fault's `FaultStarted` event is updated with its actual duration.
        """
        self.check_running()
        # A `for` in the export would disable an earlier `recover` of some nodes, so the others are recovered too.
        if rest := [name for each in faults if each.injection and each.released for name in each.injection.held]:
            self.act({"recover": rest})
            faults = [fault for fault in faults if fault.is_active and not fault.released]
        # In a file, faults end first in their microsecond. If it is too late for that, they end in the next one.
        is_still_first = self._turn_at == self.now and self.trace.events[-1].at < self.now
        at = self.now if is_still_first or not faults else self.now + 1
        self._actions.set_end(faults, at)
        for fault in faults:
            trigger(self.env, fault.lifted, END_PRIORITY + fault.entry.index, at - self.now)
        return self._turn(at) if faults else self.next_turn()

    def check_running(self) -> None:
        """Raise `SwarmsimError` if the simulation cannot continue."""
        if self.stopped:
            raise SwarmsimError(f"the simulation stopped at {format_duration(self.now)} because of {self.stopped}")

    @property
    def known(self) -> KnownNames:
        """The nodes and services that actions may name now."""
        return self._actions.known()

    def service_name(self, name: str) -> str:
        """Return a service's full name, such as `shop_web` for `web`. Raise `ValueError` if there is none."""
        return self._actions.reader.known.service(name)

    # -- results --
    def export(self, file: str = "Scenario") -> Scenario:
        """Return the scenario with all actions so far, ending now. Running it gives the same digest as `result()`.

        Its paths are relative to `file`. The default is for a scenario that exists only in Python.
        """
        if not self.now:
            self.advance(1)  # a run lasts at least one microsecond
        with self._stepping():
            while self.env.peek() == self.now and not self.stopped:
                self.env.step()
        return self._actions.scenario(self.seed, file)

    def result(self, file: str = "Scenario") -> Result:
        """Return the result of the run as if it ended now. Its trace is a copy, but its cluster is the live object."""
        scenario = self.export(file).with_drawn(self.timeline.drawn)
        if is_observed(scenario):  # invariants must observe a run from its start, and end it at the first violation
            return _run(scenario, self.seed)
        trace, reason = self.manager_list.complete(self.trace.copy(), self.now), self.stopped or "duration"
        self.timeline.close(self.now, trace)
        trace.record(RunEnded(reason), self.now, 0)
        result = Result(scenario, self.seed, trace, self.now, reason, self.cluster, self._elapsed, runner=_run)
        result.unused_in_run = find_unused(scenario, self.timeline, self._calls)
        return result


def _run(
    scenario: Scenario,
    seed: int,
    gossip: bool = True,
    observe: Callable[[Cluster], None] | None = None,
    until: Callable[[Recorded], bool] | None = None,
) -> Result:
    """Run a scenario to its end. `observe` is called with the cluster before any time has passed."""
    with infrequent_gc(), attribute_errors_to(scenario.components):
        simulation = Simulation(scenario, seed, live=False, gossip=gossip or needs_gossip(scenario))
        if observe is not None:
            observe(simulation.cluster)
        return simulation.run_to_end(until)
