"""Gives each moment of a time down to the entry and the circumstance that kept the subject down at that moment.

A service's time down is divided into its phases (see `missing`), and wherever a fault begins or ends. The first of
these circumstances applies:

    not restarted       the restart policy allows no new task
    one-node swarm      the swarm has one node, which is off
    no node left        it has several, which are all off
    no suitable node    no node can take a replica
    dependency down     a service that it `needs` is down; the entry is the one that keeps that service down
    no leader           the replica waits for the managers
    rejected tasks      nodes reject its tasks; `failed starts`, `no address` and `no registry` are similar

The restart after one of these belongs to it too, except after an election. Other time keeps the cause with which the
service went down (see `first_causes`). `behind` says which entries are in force.

An entry point has the cause of the last service on its path that is down, or else `no quorum`, `no route`,
`closed` or `moved`.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise

from swarmsim.api.behaviour import all_dependencies
from swarmsim.api.grouping import group_pairs
from swarmsim.api.values import Micros
from swarmsim.trace.application import RequestPath
from swarmsim.trace.events import ContainerFailing
from . import History
from .behind import entries_behind
from .closed_entry_points import closed_periods, moved_periods, turned_off
from .downtime import MIN_UPTIME
from .first_causes import DEPENDENCY_DOWN, ON_ONE_NODE, SINGLE_REPLICA, DownCause, entry_name, first_cause
from .leaderless import faults_behind
from .missing import down_statuses, outage_statuses
from .node_faults import NodeFaults
from .outage_causes import entry_of_loss
from .paths import intersection, path_down, service_down
from .reasons import Reason, Status, View
from .step_function import Period, StepFunction, clip_periods, merge_periods, period_at, subtract_periods
from .uptime import LEADER, Subject, down_periods

Part = tuple[Period, DownCause]
Causes = StepFunction[DownCause]

NO_LEADER, NO_NODE = "no leader", "no suitable node"
_UNKNOWN = DownCause(None, "")
_NO_PLACE = (Reason.PENDING, Reason.NO_NODE, Reason.NODE_DOWN, Reason.NODE_PAUSED)
_CIRCUMSTANCES = {
    Reason.NEED_UNMET: DEPENDENCY_DOWN,
    Reason.NO_LEADER: NO_LEADER,
    Reason.NO_ADDRESS: "no address",
    Reason.NO_REGISTRY: "no registry",
}


def causes_in(history: History, subject: Subject, periods: Iterable[Period]) -> list[Part]:
    """Divide periods in which the subject was down by their causes."""
    if isinstance(subject, RequestPath):
        causes = history.derived(_path_causes, subject)
    elif subject == LEADER:
        causes = history.derived(_leader_causes)
    else:
        causes = history.derived(_service_causes, subject)
    return [(Period(since, until), cause) for period in periods for since, until, cause in causes.spans(*period)]


def main_cause(parts: Sequence[Part]) -> DownCause:
    """Return the cause of the longest part, among those whose text has the most time."""
    totals = time_by_cause(parts)
    return max(parts, key=lambda part: (totals[part[1].text], part[0].length))[1]


def time_by_cause(parts: Iterable[Part]) -> Counter[str]:
    by_text = group_pairs((cause.text, period.length) for period, cause in parts)
    return Counter({text: sum(lengths) for text, lengths in by_text.items()})


def time_by_entry(history: History, parts: Iterable[Part]) -> Counter[str]:
    """Entries that are in force together share the time equally."""
    times: Counter[str] = Counter()
    for period, cause in parts:
        first, *others = dict.fromkeys(entry_name(history, entry) for entry in cause.entries or [None])
        share, rest = divmod(period.length, 1 + len(others))
        times.update({first: share + rest, **dict.fromkeys(others, share)})
    return times


def shares(times: Counter[str]) -> dict[str, float]:
    """Return each key's fraction of the time, largest first."""
    total = times.total()
    return {key: time / total for key, time in times.most_common()}


def _service_causes(history: History, name: str) -> Causes:
    causes, downtime = StepFunction(_UNKNOWN), history.downtime[name]
    for outage in downtime.outages:
        for down in clip_periods(downtime.down_periods, Period(outage.since, outage.until)):
            for at, cause in _causes_of_period(history, name, down, first_cause(history, name, outage.since, down)):
                causes.put(at, cause)
    return causes


def _causes_of_period(
    history: History, name: str, down: Period, cause: DownCause
) -> Iterator[tuple[Micros, DownCause]]:
    """Yield each time at which the cause may change, with the new cause. The period begins with `cause`."""
    faults = history.derived(NodeFaults)
    phases = list(down_statuses(history, name, down))
    failure = "rejected tasks" if any(status.reason is Reason.REJECTED for _, status in phases) else "failed starts"
    # A task is pending for a moment when its node has just returned, which is no cause of its own.
    phases[1:] = [(phase, s) for phase, s in phases[1:] if phase.length >= MIN_UPTIME or s.reason not in _NO_PLACE]
    waits = entries_behind(history, name, (part for part in phases if part[1].reason is Reason.PENDING))
    if cause.circumstance == SINGLE_REPLICA and cause.entry in waits:
        cause = DownCause(cause.entry, NO_NODE)  # the other nodes would have had no room for a second replica
    for phase, status in phases:
        for at, until in pairwise([*faults.change_times(phase), phase.until]):
            entries = entries_behind(history, name, [(Period(at, until), status)])
            current = _cause_at(history, name, status, at, cause.due_to(entries), failure)
            yield at, current
            if current.circumstance != NO_LEADER:
                cause = current


def _cause_at(history: History, name: str, status: Status, at: Micros, before: DownCause, failure: str) -> DownCause:
    """Give `before` its circumstance from the module's docstring. `failure` is the one for tasks that fail to start."""
    reason = status.reason
    if reason is Reason.NOT_RESTARTED:
        return before.because("not restarted")
    if not history.hosts_on.at(at):
        return before.because("one-node swarm" if len(history.nodes.by_name) == 1 else "no node left")
    if reason in _NO_PLACE or not history.derived(NodeFaults).has_node(name, at):
        # These two would promise that another replica or another placement helps.
        is_ruled_out = before.circumstance in (SINGLE_REPLICA, ON_ONE_NODE)
        is_waiting = reason in (*_NO_PLACE, Reason.NO_LEADER)
        return before.because(NO_NODE if is_waiting or is_ruled_out else before.circumstance)
    for needed in history.derived(_needs_without_cycles).get(name, ()):
        if period_at(history.downtime[needed].down_periods, at):
            return history.derived(_service_causes, needed).at(at).because(DEPENDENCY_DOWN)
    if reason is Reason.FAILED_START and before.circumstance == DEPENDENCY_DOWN:
        return before.because(DEPENDENCY_DOWN)
    if reason in (Reason.REJECTED, Reason.FAILED_START):
        return before.because(failure)
    return before.because(_CIRCUMSTANCES[reason]) if reason in _CIRCUMSTANCES else before


def unmet_needs(history: History) -> dict[str, list[str]]:
    """Return the services for lack of which each one's containers failed."""
    failures = (recorded.event for recorded in history.trace.of(ContainerFailing))
    return group_pairs(dict.fromkeys((e.service, e.needs) for e in failures if e.needs in history.downtime))


def _needs_without_cycles(history: History) -> dict[str, list[str]]:
    needs = history.derived(unmet_needs)
    return {
        name: [other for other in others if name not in (other, *all_dependencies(needs, other))]
        for name, others in needs.items()
    }


def _leader_causes(history: History) -> Causes:
    causes, faults = StepFunction(_UNKNOWN), history.derived(NodeFaults)
    for period in history.without_leader:
        for at in faults.change_times(period):
            causes.put(at, DownCause(None, NO_LEADER).due_to(faults_behind(history, [Period(at, at + 1)])))
    return causes


def _path_causes(history: History, path: RequestPath) -> Causes:
    parts: list[Part] = []
    unexplained = list(down_periods(history, path))
    down = {name: service_down(history, name, name in path.over_routes) for name in path.services}
    for step in reversed(path.steps):
        step_down = path_down([step], lambda name: merge_periods(down[name] + turned_off(history, name)))
        for name in step.services:
            own = intersection(unexplained, step_down, down[name])
            if own:
                parts.extend(_service_parts(history, name, own))
            unexplained = list(subtract_periods(unexplained, own))
    for closed in (all_closed := closed_periods(history, path)):
        cause = _cause_of_closing(history, path, closed.since)
        parts += [(period, cause) for period in clip_periods(unexplained, closed)]
    unexplained = list(subtract_periods(unexplained, all_closed))
    for name in (name for name in path.steps[0].services if name in history.application.host_ports):
        losses = {loss.at: loss for loss in history.replicas.of(name).losses[View.AVAILABLE]}
        for away in moved_periods(history, path, name):
            cause = DownCause(entry_of_loss(history, losses[away.since]) if away.since in losses else None, "moved")
            parts += [(period, cause) for period in clip_periods(unexplained, away)]
    causes = StepFunction(_UNKNOWN)
    for period, cause in sorted(parts, key=lambda part: part[0]):
        causes.put(period.since, cause)
    return causes


def _cause_of_closing(history: History, path: RequestPath, at: Micros) -> DownCause:
    for service in filter(None, map(history.services.by_name.get, path.services)):
        seqs = [write.seq for write in service.events if write.at == at]
        if service.at(at).at == at:  # a global service can lose its last node without a write
            seqs.append(service.at(at).seq)
        if seqs:
            return DownCause(history.entry_behind(seqs[0]), "closed")
    return DownCause(None, "closed")


def _service_parts(history: History, name: str, periods: list[Period]) -> Iterator[Part]:
    """Divide periods in which the service gave no answer, although it may have had replicas."""
    down = history.downtime[name].down_periods
    yield from causes_in(history, name, intersection(periods, down))
    for period in subtract_periods(periods, down):
        has_route = period_at(history.unreachable[name].down_periods, period.since) is None
        if has_route:
            losses = history.replicas.of(name).losses[View.AVAILABLE]
            count = bisect_right(losses, period.since, key=lambda loss: loss.at)
            yield period, DownCause(entry_of_loss(history, losses[count - 1]) if count else None, "no quorum")
        else:
            for part, status in outage_statuses(history, name, period, View.REACHABLE):
                yield part, DownCause(history.entry_behind(status.event.seq), "no route")
