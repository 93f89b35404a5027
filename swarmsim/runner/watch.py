"""Watches a run as it goes: when it is `steady`, and when a run without `duration` may end (docs/scenarios.md#time).

Convergence is judged by `swarmsim.checks.convergence`, fed with each event of the trace; this file only asks it, after
the whole microsecond, and adds what the trace alone does not tell: whether all that shall be created at 0s has been.
"""

from __future__ import annotations

from collections.abc import Generator
from typing import TYPE_CHECKING, Any

import simpy

from ..api.states import NodeState, UpdateState
from ..api.values import Micros, format_duration
from ..checks import FailingContainers
from ..sim.clock import trigger
from ..trace.events import NodeChanged, ServiceChanged, SteadyReached
from ..trace.recorder import Recorded
from .awaited import Awaited
from .overtime import Overtime
from .timeline import LATE, Timeline

if TYPE_CHECKING:
    from ..checks import Bound, ConvergenceWatch
    from ..cluster import Cluster
    from ..scenario.loader import Scenario

UNDER_WAY = (UpdateState.UPDATING, UpdateState.ROLLBACK_STARTED)


class Watch:
    """Listens to the trace, tells the timeline when the swarm is steady, and ends a run that has no duration."""

    def __init__(
        self,
        scenario: Scenario,
        cluster: Cluster,
        timeline: Timeline,
        convergence: ConvergenceWatch,
        bound: Bound,
    ) -> None:
        self.scenario = scenario
        self.cluster = cluster
        self.env = cluster.env
        self.timeline = timeline
        self.convergence = convergence
        self.bound = bound
        self.states: dict[str, NodeState] = dict.fromkeys(cluster.names, NodeState.READY)
        self.not_ready = 0
        self.converged_since: Micros | None = None
        self.ended = simpy.Event(self.env)
        self._updating: dict[str, None] = {}
        self._failing = FailingContainers()
        self._heeds = {NodeChanged, ServiceChanged, *self._failing.handlers, *bound.handlers, *convergence.heeds}
        self._awaited = Awaited(cluster, bound)
        self._heeds |= {*self._awaited.handlers}
        self._overtime = Overtime(cluster.trace, bound)
        self._asked = False
        self._changed = simpy.Event(self.env)

    def start(self) -> None:
        for recorded in self.cluster.trace:  # what happened before anybody listened: the swarm was handed over
            self._feed(recorded)
        self.cluster.trace.listeners.append(self.hear)
        self.timeline.changed.append(self._ask)
        if self.scenario.duration is None:
            self.env.process(self._end())
        self._ask()

    # -- what happens --
    def hear(self, recorded: Recorded) -> None:
        event = recorded.event
        kind = type(event)
        if kind not in self._heeds:
            return  # most are of this sort where many nodes learn of many endpoints
        if kind is NodeChanged:
            self._node(event)
        elif kind is ServiceChanged:
            self._service(event)
        elif kind in self._failing.handlers:
            self._container(recorded)
        self._feed(recorded)
        if not self._asked and self.convergence.touched:
            self._ask()

    def _node(self, event: NodeChanged) -> None:
        was = self.states.get(event.id, NodeState.READY)
        self.states[event.id] = event.state
        self.not_ready += (event.state is not NodeState.READY) - (was is not NodeState.READY)
        self._ask()

    def _service(self, event: ServiceChanged) -> None:
        """A rolling update goes on after its last task runs: it is monitored, and may be rolled back."""
        if event.update in UNDER_WAY and event.action != "REMOVE":
            self._updating[event.service] = None
        elif self._updating.pop(event.service, True) is None:
            self._ask()

    def _container(self, recorded: Recorded) -> None:
        """The swarm is not steady while a container fails its requests, whatever the managers believe."""
        before = bool(self._failing.by_task)
        self._failing.handlers[type(recorded.event)](recorded)
        if before != bool(self._failing.by_task):
            self._ask()

    def _feed(self, recorded: Recorded) -> None:
        handler = self.bound.handlers.get(type(recorded.event))
        if handler is not None:
            handler(recorded)
        handler = self._awaited.handlers.get(type(recorded.event))
        if handler is not None:
            handler(recorded)
        self.convergence.feed(recorded)

    def _ask(self) -> None:
        """Look again after the whole microsecond."""
        if not self._asked:
            self._asked = True
            event = simpy.Event(self.env)
            event.callbacks.append(self._look)
            trigger(self.env, event, LATE)

    def _look(self, event: simpy.Event) -> None:
        self._asked = False
        converged = self.timeline.created and self.convergence.converged and not self._failing.by_task
        if converged and self.converged_since is None:
            self.converged_since = self.env.now
        elif not converged:
            self.converged_since = None
        if converged and not self.not_ready and self.timeline.steady_at is None and not self.timeline.steady.triggered:
            self.cluster.trace.record(SteadyReached(), self.env.now, 0)
            self.timeline.reach_steady()
            if self.scenario.duration is not None:  # when the run ends is settled: nothing is left to watch for
                self.cluster.trace.listeners.remove(self.hear)
        if not self._changed.triggered:
            self._changed.succeed()

    # -- the end of a run without duration --
    def _end(self) -> Generator[simpy.Event, Any, None]:
        while True:
            if self._changed.triggered:
                self._changed = simpy.Event(self.env)
            now = self.env.now
            due, stop = self._due(), self._stop()
            why = ""
            if due is not None and due <= now:
                why = "all entries are over and all is decided"
            elif stop is not None and stop <= now and not self._give_up():
                why = "convergence was not reached within its bound"
            if why and self._overtime.extend(self.scenario, now, self.converged_since is not None):
                continue
            if why:
                self.ended.succeed(why)
                return
            waits = [self._changed]
            nexts = [t for t in (due, stop) if t is not None and t > now]
            if nexts:
                waits.append(simpy.Timeout(self.env, min(nexts) - now))
            yield simpy.AnyOf(self.env, waits)

    def _due(self) -> Micros | None:
        """When all is decided if nothing more happens; None while that cannot be foreseen."""
        if self._under_way() or self._waiting() or self.converged_since is None:
            return None
        kept = max(self.converged_since, self.bound.last) + self.bound.quiet
        if self._updating:  # some never end: a job's that was rolled back, one that waits for a node that is gone
            kept = max(kept, self.bound.last + self.bound.total)
        return max(kept, self._decided())

    def _stop(self) -> Micros | None:
        """When to wait no longer for convergence; None while it holds, and while entries are under way."""
        if self._under_way() or (self.converged_since is not None and not self._waiting()):
            return None
        over = self.bound.last + self.bound.total + 1
        if self._awaited.listening > self.bound.last and self._restarts_for_a_need():
            over = max(over, self._awaited.listening + self.bound.total + 1)
        if self.timeline.triggers is not None and self.timeline.triggers.since >= over:
            over = self.timeline.triggers.since + self.bound.total + 1  # it began to wait when the bound was over
        return max(over, self._overtime.until if self._waiting() else self._decided())

    def _restarts_for_a_need(self) -> bool:
        """May a service be restarting because one that it needs did not listen yet?"""
        return any(spec.task.container.behaviour.needs for spec in self.scenario.services.values())

    def _give_up(self) -> bool:
        """Tell entries whose anchor is `steady` that it will not come; False where none waits."""
        if not self._waiting():
            return False
        bound = format_duration(self.bound.total)
        if self.timeline.triggers is not None:
            self.timeline.triggers.give_up(bound)
        if self.timeline.steady.triggered:
            return self.timeline.triggers is not None
        self.timeline.give_up_steady(f"`steady` did not come within the bound of convergence, {bound}")
        return True

    def _under_way(self) -> bool:
        """Is an entry under way, or sure to begin? (What waits for `steady`, or for what waits for it, is neither.)"""
        return not self.timeline.created or self.timeline.open.under_way > 0

    def _waiting(self) -> bool:
        return self.timeline.open.waiting > 0

    def _decided(self) -> Micros:
        """The time at which the last expectation is decided, as far as anchors have come, and nothing is awaited."""
        latest = max(self._awaited.until, self._overtime.until)
        for expectation in self.scenario.expect:
            for after in expectation.batches or [expectation.after]:
                start = self.timeline.when(after) if after else None
                if start is not None and expectation.within is not None:
                    latest = max(latest, start + expectation.within[1] + 1)
            until = self.timeline.when(expectation.until) if expectation.until else None
            since = self.timeline.when(expectation.from_) if expectation.from_ else None
            latest = max(latest, until or 0, (since or -1) + 1)
        return latest
