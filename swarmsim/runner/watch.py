"""Detects when a swarm is `steady`, and when a run without `duration` can end (docs/scenarios.md#time).

A swarm has *converged* when it has a leader and every service matches its spec. It is *steady* the first time that it
has converged with all nodes READY, or when the state in the scenario's `now` section has been restored. For
that, a job only has to run. The *convergence bound* is the time allowed for converging after a disturbance.

`swarmsim.analysis.checks.convergence` judges convergence from the trace. This module asks for that judgement at the end
of a microsecond, and adds one fact that is not in the trace: whether all commands at 0s have completed.

A run without `duration` ends when all entries are over, all expectations are decided (`overtime.py`), and the swarm is
at rest (`rest.py` and `pending_work.py`). It must also have stayed converged for the *quiet time*, or else have missed
the bound. The quiet time is 1 s without faults. After a fault it is 0.5 s more than the time to detect a dead node (by
default 16.5 s, or 33 s if a manager was affected). An entry does not fire if its anchor or its `when` has not occurred
when the bound is over and the swarm is at rest. Every run ends after ten years, as Docker's settings can be longer.

A node's views, such as `role` and `gossip`, can still change in a swarm that has converged. A `when` on them, and an
expectation that lasts to the end of the run, therefore get five more minutes after the last disturbance. So does
a count of the events of Raft or gossip. A cluster like that of `raft: textbook` needs less (`_end_of_extra_time`).
"""

from collections.abc import Generator
from typing import TYPE_CHECKING, Any

import simpy

from swarmsim.analysis.checks import FailingContainers
from swarmsim.analysis.checks.convergence.bound import BASE_BOUND
from swarmsim.api.states import UPDATE_IN_PROGRESS, NodeState
from swarmsim.api.values import TEN_YEARS, Micros, format_duration
from swarmsim.scenario.language.expectation import Expectation
from swarmsim.scenario.language.properties import Need
from swarmsim.trace.events import ALL_DECIDED, NodeChanged, ServiceChanged, SteadyReached
from swarmsim.trace.recorder import Recorded
from swarmsim.trace.routes import MAX_WAIT
from swarmsim.world.sim.clock import call_later
from .description import has_only_raft_timers
from .overtime import Overtime
from .pending_work import PendingWork
from .progress import LATE_PRIORITY
from .rest import RestWatch
from .timeline import TimelineRunner

if TYPE_CHECKING:
    from swarmsim.analysis.checks import ConvergenceBound, ConvergenceWatch
    from swarmsim.scenario.loader import Scenario
    from swarmsim.world.cluster import Cluster

#: Five minutes are this many of Docker's longest election timeouts.
SILENT_TIMEOUTS = 16


class RunWatcher:
    """A trace listener that notifies the timeline of `steady`, and ends a run that has no duration."""

    def __init__(
        self,
        scenario: Scenario,
        cluster: Cluster,
        timeline: TimelineRunner,
        convergence: ConvergenceWatch,
        bound: ConvergenceBound,
    ) -> None:
        self.scenario = scenario
        self.cluster = cluster
        self.env = cluster.env
        self.timeline = timeline
        self.convergence = convergence
        self.bound = bound
        self.node_states: dict[str, NodeState] = dict.fromkeys(cluster.names, NodeState.READY)
        self.not_ready_count = 0
        self.converged_since: Micros | None = None
        self.ended = simpy.Event(self.env)
        self._updating: set[str] = set()  # the services with an update in progress
        self._failing = FailingContainers()
        self._pending_work = PendingWork(cluster, bound)
        self._event_types = {NodeChanged, ServiceChanged, *convergence.event_types}
        self._event_types.update(self._failing.handlers, bound.handlers, self._pending_work.handlers)
        self._overtime = Overtime(cluster.trace, bound, self._pending_work)
        awaited_states = (entry.when for entry in scenario.timeline if isinstance(entry.when, Expectation))
        self._awaits_node_view = any(Need.EXTRA_TIME in when.needs for when in awaited_states)
        self._rest = RestWatch(cluster, bound)
        self._check_scheduled = False
        self._changed = simpy.Event(self.env)  # wakes `_end_when_decided` after each check

    def start(self) -> None:
        for recorded in self.cluster.trace:  # events from building the swarm, before any listener was added
            self._feed(recorded)
        self.cluster.trace.listeners.append(self.on_event)
        self.timeline.on_change.append(self._schedule_check)
        if self.scenario.duration is None:
            self.env.process(self._end_when_decided())
            call_later(self.env, lambda _: self._end("it has lasted for ten years"), LATE_PRIORITY, TEN_YEARS)
        self._schedule_check()

    # -- events --
    def on_event(self, recorded: Recorded) -> None:
        event = recorded.event
        kind = type(event)
        if kind not in self._event_types:
            return  # true for most events in a large cluster, where many nodes learn of many endpoints
        if kind is NodeChanged:
            self._on_node_changed(event)
        elif kind is ServiceChanged:
            self._on_service_changed(event)
        elif kind in self._failing.handlers:
            self._on_container_event(recorded)
        self._feed(recorded)
        if not self._check_scheduled and self.convergence.may_have_changed:
            self._schedule_check()

    def _on_node_changed(self, event: NodeChanged) -> None:
        previous = self.node_states.get(event.id, NodeState.READY)
        self.node_states[event.id] = event.state
        if previous is not NodeState.READY:
            self.not_ready_count -= 1
        if event.state is not NodeState.READY:
            self.not_ready_count += 1
        self._schedule_check()

    def _on_service_changed(self, event: ServiceChanged) -> None:
        """Track rolling updates. An update stays in progress after its last task starts, as it may still roll back."""
        if event.update in UPDATE_IN_PROGRESS and event.action != "REMOVE":
            self._updating.add(event.service)
        elif event.service in self._updating:
            self._updating.remove(event.service)
            self._schedule_check()

    def _on_container_event(self, recorded: Recorded) -> None:
        """Track containers that fail their requests. They prevent `steady`, even if the managers see no problem."""
        was_failing = bool(self._failing.by_task)
        self._failing.handlers[type(recorded.event)](recorded)
        if was_failing != bool(self._failing.by_task):
            self._schedule_check()

    def _feed(self, recorded: Recorded) -> None:
        handler = self.bound.handlers.get(type(recorded.event))
        if handler is not None:
            handler(recorded)
        handler = self._pending_work.handlers.get(type(recorded.event))
        if handler is not None:
            handler(recorded)
        self.convergence.on_event(recorded)

    def _schedule_check(self) -> None:
        """Schedule a check for the end of the current microsecond."""
        if not self._check_scheduled:
            self._check_scheduled = True
            call_later(self.env, self._check, LATE_PRIORITY)

    def _check(self, event: simpy.Event) -> None:
        self._check_scheduled = False
        converged = self.timeline.created and self.convergence.converged and not self._failing.by_task
        if converged and self.converged_since is None:
            self.converged_since = self.env.now
        elif not converged:
            self.converged_since = None
        awaits_steady = self.timeline.steady_at is None and not self.timeline.steady.triggered
        if awaits_steady and self._is_steady(converged):
            self.cluster.trace.record(SteadyReached(), self.env.now, 0)
            self.timeline.reach_steady()
            if self.scenario.duration is not None:  # the end of the run is fixed, so stop watching
                self.cluster.trace.listeners.remove(self.on_event)
        if not self._changed.triggered:
            self._changed.succeed()

    def _is_steady(self, converged: bool) -> bool:
        if self.timeline.is_restored:
            return True
        if not self.timeline.created or self.not_ready_count or self._failing.by_task:
            return False
        return converged or self.convergence.awaits_only_running_jobs

    # -- the end of a run without duration --
    def _end_when_decided(self) -> Generator[simpy.Event, Any]:
        """End the run when all is decided or convergence is overdue, unless an expectation or work needs more time.

        An `extend` that returns True has postponed both of these times, so the next pass of the loop sleeps.
        """
        while True:
            if self._changed.triggered:
                self._changed = simpy.Event(self.env)
            now = self.env.now
            success_time, convergence_deadline = self._success_time(), self._convergence_deadline()
            reason = ""
            if success_time is not None and success_time <= now:
                reason = ALL_DECIDED
            elif convergence_deadline is not None and convergence_deadline <= now:
                if self._has_waiting_entries() and self._rest.extend(now):
                    continue
                has_woken_entries = self._give_up_waiting()  # they end in this instant, and wake this loop
                reason = "" if has_woken_entries else "convergence was not reached within its bound"
            if reason and self._overtime.extend(self.scenario, now, self.converged_since is not None):
                continue
            if reason and self._rest.extend(now):
                continue
            if reason:
                self._end(reason)
                return
            wakeups = [self._changed]
            future_times = [t for t in (success_time, convergence_deadline) if t is not None and t > now]
            if future_times:
                wakeups.append(simpy.Timeout(self.env, min(future_times) - now))
            yield simpy.AnyOf(self.env, wakeups)

    def _end(self, reason: str) -> None:
        if not self.ended.triggered:
            self.ended.succeed(reason)

    def _success_time(self) -> Micros | None:
        """Return when all verdicts will be decided if nothing else happens, or None if that is not yet known."""
        if self._has_entries_under_way() or self._has_waiting_entries() or self.converged_since is None:
            return None
        quiet_until = max(self.converged_since, self.bound.last_disturbance) + self.bound.quiet_time
        if self._updating:  # some updates never end, such as a job's rollback or an update on a lost node
            quiet_until = max(quiet_until, self.bound.last_disturbance + self.bound.total)
        return max(quiet_until, self._earliest_end())

    def _convergence_deadline(self) -> Micros | None:
        """Return the earliest time to give up on convergence, or None while entries run or nothing is awaited."""
        if self._has_entries_under_way():
            return None
        if self.converged_since is not None and not self._has_waiting_entries():
            return None
        if self.env.now < self.bound.last_disturbance + BASE_BOUND:
            return self.bound.last_disturbance + BASE_BOUND  # no bound is shorter, and `total` visits every service
        bound = max([self.bound.total, *(e.bound or 0 for e in self.scenario.expect)])
        deadline = self.bound.last_disturbance + bound + 1
        if self._awaits_node_view and self._has_waiting_entries():
            deadline += MAX_WAIT
        if self._pending_work.listening_at > self.bound.last_disturbance and self._has_dependencies():
            deadline = max(deadline, self._pending_work.listening_at + self.bound.total + 1)
        if self.timeline.triggers is not None and self.timeline.triggers.since >= deadline:
            deadline = self.timeline.triggers.since + self.bound.total + 1  # an entry started to wait after the bound
        if self._has_waiting_entries():  # a condition may come true when the last program begins to listen
            return max(deadline, self._rest.until, self._overtime.until, self._pending_work.listening_at + 1)
        return max(deadline, self._earliest_end())

    def _has_dependencies(self) -> bool:
        """Return True if a service might be restarting because a service that it needs was not yet listening."""
        return any(spec.task.container.behaviour.needs for spec in self.scenario.services.values())

    def _give_up_waiting(self) -> bool:
        """Abandon the entries that wait for `steady` or for a condition. Return False if there are none."""
        if not self._has_waiting_entries():
            return False
        bound = format_duration(self.bound.total)
        awaited_ends = self.timeline.give_up_ends()
        if self.timeline.triggers is not None:
            self.timeline.triggers.give_up(bound)
        if self.timeline.steady.triggered:
            return awaited_ends or self.timeline.triggers is not None
        self.timeline.give_up_steady(f"`steady` did not come within the bound of convergence, {bound}")
        return True

    def _has_entries_under_way(self) -> bool:
        """Return True if an entry is running or certain to start. An entry that depends on `steady` is neither."""
        return not self.timeline.created or self.timeline.open_entries.under_way > 0

    def _has_waiting_entries(self) -> bool:
        return self.timeline.open_entries.waiting > 0

    def _earliest_end(self) -> Micros:
        """Return the earliest end that leaves time for the pending work and the expectations' known deadlines."""
        latest = max(self._pending_work.until, self._rest.until, self._overtime.until, self.scenario.earliest_end)
        for expectation in self.scenario.expect:
            for after in expectation.batches or [expectation.after]:
                start = self.timeline.time_of(after) if after else None
                if start is not None and expectation.within is not None:
                    latest = max(latest, start + expectation.within[1] + 1)
                elif start is not None:
                    latest = max(latest, start + (expectation.restored_within or 0) + 1)
            if Need.EXTRA_TIME in expectation.needs and not (expectation.after or expectation.until):
                latest = max(latest, self._end_of_extra_time())
            if expectation.until:
                latest = max(latest, self.timeline.time_of(expectation.until) or 0)
            if expectation.from_ and (since := self.timeline.time_of(expectation.from_)):
                latest = max(latest, since + 1)
        return latest

    def _end_of_extra_time(self) -> Micros:
        """Return the end of the five minutes, or of a silence after which Raft's timers can cause nothing more.

        A leader may need a further round trip for each entry of a follower's log, before the trace shows its repair.
        """
        latest, trace = self.bound.last_disturbance + MAX_WAIT, self.cluster.trace
        if not has_only_raft_timers(self.scenario):
            return latest
        entries = max((node.raft.raw.log.last_index for node in self.cluster.nodes.values() if node.raft), default=0)
        silence = (SILENT_TIMEOUTS + entries) * self.bound.limits.longest_election_timeout
        return min(latest, max(trace[len(trace)].at, self.bound.timers_until) + silence)
