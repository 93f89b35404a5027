"""Decides when a run of `survive` can stop early because its outcome will no longer change."""

from swarmsim.api.states import UPDATE_IN_PROGRESS, UPDATE_PAUSED
from swarmsim.api.values import Micros
from swarmsim.scenario.loader import Scenario, is_starting_state
from swarmsim.trace.events import GOSSIP_EVENTS, FaultEnded, FaultStarted, ServiceChanged, StepAnswered
from swarmsim.trace.recorder import Recorded

#: An event is *late* if it comes more than `LATE_AFTER` after the last fault or step. A run stops after
#: `MAX_LATE_EVENTS` of them. A long restart delay has few events, so it is simulated to its end unless a crash loop
#: runs meanwhile.
LATE_AFTER: Micros = 600_000_000
MAX_LATE_EVENTS = 2_000
#: Extra time for the agent to notice an exit, and for the load balancers to withdraw a task before it is stopped.
MARGIN: Micros = 4_000_000


class EarlyStop:
    """The stop condition of a run. `is_over` must be called with every event.

    Besides limiting late events, it stops a run once all updates are finished or paused and every service has had time
    to restart. A paused update leaves a crash loop, which is expensive to simulate and never ends.
    """

    def __init__(self, scenario: Scenario) -> None:
        self._scenario = scenario
        entries = [entry for entry in scenario.data.get("timeline") or () if not is_starting_state(entry)]
        # The number of updates to wait for, or None if the timeline has other entries too.
        self._update_count = len(entries) if all("update" in entry for entry in entries) else None
        self._services: dict[str, ServiceChanged] = {}
        self._last_disturbance: Micros = 0
        self._late_events = 0
        self._settled_at: Micros | None = None

    def is_over(self, recorded: Recorded) -> bool:
        kind = type(recorded.event)
        if kind in GOSSIP_EVENTS:  # a run must end at the same time with and without gossip
            return False
        if kind in (FaultStarted, FaultEnded, StepAnswered):
            self._last_disturbance, self._late_events = recorded.at, 0
        elif kind is ServiceChanged:
            self._services[recorded.event.service] = recorded.event
            self._settled_at = self._when_settled(recorded)
        elif recorded.at - self._last_disturbance > LATE_AFTER:
            self._late_events += 1
        has_settled = self._settled_at is not None and recorded.at > self._settled_at
        return has_settled or self._late_events > MAX_LATE_EVENTS

    def _when_settled(self, recorded: Recorded) -> Micros | None:
        """Return the time at which the run may stop, if all updates have ended and at least one is paused."""
        if recorded.event.update is None or recorded.event.update in UPDATE_IN_PROGRESS:
            return None
        services = self._services.values()
        # A service without replicas counts as updated, although it has no update state.
        states = [e.update for e in services if e.update is not None or (e.mode == "replicated" and not e.replicas)]
        all_ended = len(states) == self._update_count and not any(state in UPDATE_IN_PROGRESS for state in states)
        if all_ended and any(state in UPDATE_PAUSED for state in states):
            return recorded.at + max(map(self._restart_time, services)) + MARGIN
        return None

    def _restart_time(self, e: ServiceChanged) -> Micros:
        """Return the time from the start of a container that may still crash until its replacement serves."""
        behaviour = self._scenario.services[e.service].task.container.behaviour
        crash = e.run_time if e.run_time < LATE_AFTER else 0
        delay = 0 if e.update in UPDATE_PAUSED else e.restart_delay
        return crash + min(e.stop_grace, max(behaviour.stop)) + delay + e.start_time + max(behaviour.listen)
