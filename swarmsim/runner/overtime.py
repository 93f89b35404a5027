"""Decides how much longer a run without `duration` must last for its expectations to be decided.

`RunWatcher` ends a run when the swarm has converged, or when the time allowed for that (the convergence bound) has
passed. That is too early for an outage that is still within its `restored_within` or `reachable_within`, for routes
that gossip is about to restore, for a `within` whose containers have not had time to exit, and for the `reachability`
of a manager whose connection has yet to be retried.

These cases need the run's `History`, so they are checked only when the run is about to end
(docs/scenarios.md#time).
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.analysis.checks import FAIL, PASS, BoundExpectation, ConvergenceBound, ScenarioBinding
from swarmsim.analysis.checks.expectations.evaluation import state_of
from swarmsim.analysis.checks.expectations.recoveries import REACHABLE_WITHIN, deadline_of, recoveries
from swarmsim.analysis.history import History
from swarmsim.analysis.history.crash_loops import TimedContainer
from swarmsim.analysis.history.manager_status import DELAYED_EVENTS, delayed_change
from swarmsim.analysis.history.missing import ends_awaiting_gossip
from swarmsim.analysis.history.step_function import FOREVER
from swarmsim.api.behaviour import all_dependencies
from swarmsim.api.values import Micros
from swarmsim.trace.events import RunEnded
from swarmsim.trace.recorder import Trace
from swarmsim.trace.routes import MAX_WAIT
from .pending_work import GRACE_TIME, PendingWork

if TYPE_CHECKING:
    from swarmsim.scenario.loader import Scenario

#: The limit on extensions, because a service may be in a new outage at every check. Its verdict is then UNKNOWN.
MAX_EXTENSIONS = 20
#: How often a run that waits for gossip checks whether the routes are back. These checks do not count as extensions.
ROUTE_CHECK_INTERVAL: Micros = 10_000_000
#: The time that a leader needs to notice a change of a connection, with its next heartbeats.
NOTICE_TIME: Micros = 3_000_000


class _Need(NamedTuple):
    #: The times that the run must reach for an expectation to be decided.
    deadlines: list[Micros]
    #: Whether it also waits for gossip to restore a route, for which no time is known.
    awaits_gossip: bool


class Overtime:
    """The extension of a run. `until` is the earliest time at which the run may end."""

    def __init__(self, trace: Trace, bound: ConvergenceBound, pending_work: PendingWork) -> None:
        self.until: Micros = 0
        self._trace = trace
        self._bound = bound
        self._pending_work = pending_work
        self._extensions = 0

    def extend(self, scenario: Scenario, now: Micros, converged: bool) -> bool:
        """Move `until` past `now` and return True if an expectation needs more time."""
        if self._extensions == MAX_EXTENSIONS or not self._may_need_more(scenario, converged):
            return False
        trace = self._trace.copy()
        trace.record(RunEnded(""), now, 0)
        history = History(trace)
        times, awaits_gossip = [self.until], False
        for e in ScenarioBinding(scenario, history).expectations():
            need = self._need_of(e, _services(e, scenario, history), history, now, converged)
            times += need.deadlines
            awaits_gossip |= need.awaits_gossip
        self.until = max(times)
        if self.until > now:
            self._extensions += 1
        elif awaits_gossip:
            self.until = now + ROUTE_CHECK_INTERVAL
        return self.until > now

    def _need_of(self, e: BoundExpectation, names: list[str], history: History, now: Micros, converged: bool) -> _Need:
        """Return what an expectation about the services `names` still waits for."""
        deadlines: list[Micros] = []
        awaits_gossip = False
        count_must_last = e.within is not None and e.must_last and isinstance(e.expected, tuple)
        if count_must_last:
            deadlines += self._lasting_deadlines(e, names, history, converged)
        if e.property == "serving" and e.at_end and self._awaits_gossip(e.names, history):
            awaits_gossip = state_of(e, history, now) is FAIL
        if e.property == "reachability":
            deadlines += (delayed_change(recorded) + NOTICE_TIME for recorded in history.trace.of(*DELAYED_EVENTS))
        for part in e.parts():
            if part.restored_within is None or part.missing:
                continue
            if part.property != REACHABLE_WITHIN:
                deadlines += self._recovery_deadlines(part, names, history, converged)
                if part.subject == "leader" or state_of(part, history, now) is FAIL:
                    continue  # the routes cannot change this verdict
            if self._awaits_gossip(part.names or names, history):
                awaits_gossip = True
            else:
                reachable = replace(part, property=REACHABLE_WITHIN)
                deadlines += self._recovery_deadlines(reachable, names, history, converged)
        return _Need(deadlines, awaits_gossip)

    def _awaits_gossip(self, names: Sequence[str], history: History) -> bool:
        """Return whether one of the services lacks a route that gossip may restore soon."""
        is_in_time = history.end <= self._bound.last_disturbance + MAX_WAIT
        return is_in_time and any(ends_awaiting_gossip(history, name) for name in names)

    def _may_need_more(self, scenario: Scenario, converged: bool) -> bool:
        """Return whether an expectation might need more time. This test spares most runs a second `History`."""
        is_settled = converged and not any(service.ends_alone for service in self._bound.services.values())
        if any(e.restored_within is not None or e.property == "reachability" for e in scenario.expect):
            return True
        if any(e.property == "serving" and not (e.after or e.from_ or e.until) for e in scenario.expect):
            return True
        return not is_settled and any(e.within is not None for e in scenario.expect)

    def _recovery_deadlines(
        self, e: BoundExpectation, names: list[str], history: History, converged: bool
    ) -> Iterator[Micros]:
        """Yield the times to wait for: ongoing outages, and the first exit of each version that has a `run` time."""
        overlapping = recoveries(e, history)
        state = state_of(e, history, history.end)
        for recovery in (recovery for recovery in overlapping if recovery.until == FOREVER):
            # A normal start counts as an outage if the run ends during it, so allow time for it to finish.
            yield self._bound.last_disturbance + self._bound.total + 1
            if state is not FAIL:
                yield deadline_of(recovery, e) + 1
        if e.subject == "leader" or e.until is not None:
            return
        for container in self._awaited_containers(names, history):
            if not container.has_precedent:
                yield container.exits_by + GRACE_TIME
        if overlapping and not converged and state is PASS:
            yield deadline_of(overlapping[-1], e) + self._bound.total  # its containers may be between two crashes

    def _lasting_deadlines(
        self, e: BoundExpectation, names: list[str], history: History, converged: bool
    ) -> Iterator[Micros]:
        """Yield the times to wait for a state that must last: until containers exit, or start to serve."""
        assert e.within is not None
        deadline = max(part.after or 0 for part in e.parts()) + e.within[1]
        for container in self._awaited_containers(names, history):
            if container.started <= deadline:
                yield container.exits_by + GRACE_TIME
        services = [history.services.by_name[name] for name in names]
        if not converged and any(service.serving.now < service.running.now for service in services):
            yield deadline + self._bound.total

    def _awaited_containers(self, names: list[str], history: History) -> list[TimedContainer]:
        """Return the containers that have yet to exit, except for far exits in a service whose release crashes."""
        loops, awaits_exit = history.crash_loops, self._pending_work.awaits_exit
        return [
            c
            for c in loops.timed_containers()
            if c.service in names
            if awaits_exit(c.service, c.exits_by - c.started) or not loops.final_version_crashes(c.service)
        ]


def _services(e: BoundExpectation, scenario: Scenario, history: History) -> list[str]:
    """Return the services that can affect the expectation: its own service, and the services that it needs."""
    if e.subject != "service" or not e.names:
        return list(history.services.by_name)
    needs = {name: dict(spec.task.container.behaviour.needs) for name, spec in scenario.services.items()}
    return [name for name in (*e.names, *all_dependencies(needs, e.names[0])) if name in history.services.by_name]
