"""Produces the viewer's data for a live run in increments, so that the browser receives only what is new.

An increment has the shape of `data.run_data`, without the parts that need a pass over the whole run. Its cost depends
on what has happened since the last increment, and hardly at all on the length of the run.
"""

from swarmsim.api.values import Micros
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Trace
from swarmsim.trace.routes import ROUTE_EVENTS
from ..checks import dispatch_events
from ..checks.safety.raft_safety import RaftSafety
from ..history import Downtime, History, StepFunction
from ..history.downtime import read_downtime
from ..history.elections import read_timeouts
from ..history.manager_status import STREAM_TIMEOUT
from ..history.reachability import Reachability
from ..history.stages import ActionReader
from ..report.chain import timeout_text
from .data import (
    Json,
    StringTable,
    action_data,
    component_acts,
    encode_steps,
    events_data,
    links_data,
    node_data,
    service_data,
    task_data,
)

#: The end time of an ongoing outage. It is later than any run, and exact as a JavaScript number.
OPEN_END: Micros = 2**52
_LINK_EVENTS = {
    ev.FaultStarted,
    ev.FaultEnded,
    ev.OldAddressUsed,
    ev.MembershipChanged,
    ev.NewClusterForced,
    ev.SwarmReady,
}
_LOG_EVENTS = {ev.EntriesAppended, ev.EntriesApplied, ev.RaftRestarted, ev.SnapshotInstalled}


class LiveUpdates:
    def __init__(self, trace: Trace) -> None:
        self._trace = trace
        self._history = History(trace)
        self._actions = ActionReader(trace)
        self._actions.read(trace)
        self._events_read = len(trace)
        self._safety = RaftSafety()
        self._events_checked = 0
        # The counts of level changes and of entry starts and ends when the outages below were computed.
        self._measured_version = (-1, -1)
        self._downtime: dict[str, Downtime] = {}
        self._unreachable: dict[str, StepFunction[int]] = {}

    def _services(self, since: Micros) -> list[Json]:
        """Return the services' data. Outages are recomputed only if a count, a route or an entry has changed."""
        history = self._history
        services = history.services.by_name
        starts_and_ends = sum(1 if action.ended_at is None else 2 for action in history.entries.actions)
        version = sum(1 + len(service.levels) for service in services.values()), starts_and_ends
        if version != self._measured_version:
            self._measured_version = version
            self._downtime = read_downtime(history, OPEN_END)
            self._unreachable = {name: history.without_route(name) for name in services}
        return [
            service_data(service, self._downtime[name].outages, self._unreachable[name], since)
            for name, service in services.items()
        ]

    def _may_change_marks(self, seq: int, kinds: set[type]) -> bool:
        """Return whether the events after `seq`, of these kinds, may violate Raft's safety or lose entries."""
        dispatch_events(self._trace.events[self._events_checked :], [self._safety])
        self._events_checked = len(self._trace)
        violations = self._safety.violations
        if violations and (violations[-1].cause > seq or (self._history.is_raft_only and kinds & _LOG_EVENTS)):
            return True
        return ev.DiskWiped in kinds

    def changes_after(self, seq: int) -> Json | None:
        """Return the changes caused by the events after `seq`, or None if there are no such events."""
        trace, history = self._trace, self._history
        unread = trace.events[self._events_read :]
        self._events_read = len(trace)
        self._actions.read(unread)
        if any(type(recorded.event) in (*ROUTE_EVENTS, ev.EndpointLearned) for recorded in unread):
            self._measured_version = (-1, -1)
        for recorded in unread:
            history.on_event(recorded)
        events = trace.events[seq:]
        if not events:
            return None
        since = trace[seq].at if seq else 0
        strings = StringTable()
        kinds = {type(recorded.event) for recorded in events}
        touched = dict.fromkeys(getattr(recorded.event, "task", "") for recorded in events)
        changed = {action.seq for action in history.entries.actions if max(action.at, action.ended_at or 0) >= since}
        actions = [action for action in history.entries.actions if action.seq in changed]  # all parts of a split fault
        timeouts = {} if kinds.isdisjoint((ev.BecameCandidate, ev.BecamePreCandidate)) else read_timeouts(trace)
        return {
            "raft": history.is_raft_only,
            "needs_details": self._may_change_marks(seq, kinds),
            "stall": STREAM_TIMEOUT,
            "leader": encode_steps(history.nodes.leader, None, since),
            "nodes": [node_data(node, since) for node in history.nodes.by_name.values()],
            "services": self._services(since),
            "tasks": [task_data(history.tasks.by_id[id], strings) for id in touched if id in history.tasks.by_id],
            "acts": [*(action_data(action, history) for action in actions), *component_acts(trace, since)],
            "events": events_data(events, self._actions.actions, strings),
            "timeouts": {key: strings[timeout_text(timeout)] for key, timeout in timeouts.items() if key > seq},
            **({} if kinds.isdisjoint(_LINK_EVENTS) else links_data(Reachability(trace, history.nodes), since)),
            "strings": list(strings),
        }
