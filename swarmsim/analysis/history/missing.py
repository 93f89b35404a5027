"""Reads the record in `replicas` to say which replicas are missing at a time, and how an outage's time was spent.

Each period is charged to the obstacle whose end let the recovery go on, which often shows only later:

- A replica on a node that is off, cut off or frozen waits for the managers to notice that only if they then move it.
  It waits for the node if that returns first, or if no other node takes the replica.
- While no leader can commit, a replica that needs the managers for its next step is waiting for a leader. One that has
  no other node to go to is not, unless it needs a restart and its node is a worker that returns before the leader.
- If the end of a partition brings the old container back, the start of its replacement made no difference.
- An image is pulled during the restart delay and the wait for the old task. Whichever ends last gets the time.
  Nothing is pulled while the new task's node is off or frozen.
- A task that is held back on a node already marked DOWN counts as waiting for that node.
- A container that hangs counts as stopping once it is unhealthy.
"""

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import accumulate, islice, pairwise
from typing import NamedTuple

from swarmsim.api.grouping import group_pairs
from swarmsim.api.states import NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerExited, ContainerHealthChanged, NodeFailedTask, NodeLeft, TaskChanged
from swarmsim.trace.routes import Obstacle
from . import History
from .downtime import MIN_UPTIME, ServiceOutage
from .node_faults import NodeFaults
from .reasons import ON_A_LOST_NODE, Reason, Status, View
from .services import should_run
from .step_function import FOREVER, Period, StepFunction, merge_periods, period_at, running_total, subtract_periods

#: The maximum number of reasons in a one-line description.
MAX_REASONS = 3
#: An outage with more parts than this has only one for each reason.
MAX_PHASES = 10
#: A shorter wait, which a report would round to 0.0 s, neither begins a part nor interrupts one.
MIN_STRETCH: Micros = 50_000
#: The number of a replica's statuses within which its return is looked for. This limits the work in a crash loop.
MAX_LOOKAHEAD = 20
_NEED_A_LEADER = (
    Reason.EXITED, Reason.NO_TASK, Reason.SCHEDULING, Reason.NO_ADDRESS, Reason.PENDING, Reason.RESTART_DELAY,
    Reason.FAILED_START, Reason.OLD_TASK, Reason.FAILED, Reason.REJECTED, Reason.NODE_DOWN,
)  # fmt: skip
#: The states in which a replica's new task may be held back, while its node already pulls the image.
HELD_BACK = (Reason.RESTART_DELAY, Reason.FAILED_START, Reason.OLD_TASK, Reason.EXITED, *ON_A_LOST_NODE)
_NOTICING = {
    Reason.NODE_OFF: "noticing that {node} was off",
    Reason.CUT_OFF: "noticing that a node was cut off",
    Reason.FROZEN: "noticing that a node was frozen",
    Reason.EXITED: "noticing that {node} had left",
}

Statuses = StepFunction[Status | None]
#: A period in which a replica was missing, and that replica's status over time.
Gap = tuple[Period, Statuses]


class MissingReplicas(NamedTuple):
    """Replicas that are missing for the same reason."""

    status: Status  # of the first one
    names: list[str]  # in order; empty for replicas that have no task
    number: int


class Shortfall(NamedTuple):
    available: int
    desired: int
    groups: list[MissingReplicas]


class Phase(NamedTuple):
    name: str  # a code, such as `detection`
    reason: Reason
    length: Micros
    phrase: str  # for a reader, such as `noticing that w1 was off`
    until: Micros  # the end of its last stretch
    status: Status  # in that stretch


def shortfall(history: History, name: str, at: Micros, view: View = View.AVAILABLE) -> Shortfall | None:
    """Return the missing replicas of a service, or None if it has all of them or `name` is not a service."""
    if name not in history.services.by_name:
        return None
    record = history.replicas.of(name)
    available, desired = record.counts[view].at(at), history.services.by_name[name].desired.at(at)
    if available >= desired:
        return None
    missing: dict[str, Status] = {}
    for slot, replica in record.replicas.items():
        status = replica.status.at(at)
        if status and status.reason not in view.value:
            missing[slot] = status
    slots = sorted(missing, key=lambda slot: (len(slot), slot))  # `web.2` comes before `web.10`
    statuses = {slot: _in_context(history, missing[slot], at) for slot in slots[: desired - available]}
    by_cause = group_pairs(((s.reason, s.detail, history.roots[s.event.seq]), slot) for slot, s in statuses.items())
    result = [MissingReplicas(statuses[names[0]], names, len(names)) for names in by_cause.values()]
    unexplained = desired - available - len(missing)
    if unexplained > 0 and (without_task := record.without_task.at(at)):
        result.append(MissingReplicas(_in_context(history, without_task, at), [], unexplained))
    return Shortfall(available, desired, result)


def ends_awaiting_gossip(history: History, name: str) -> bool:
    """Return whether the service ends without a route that gossip may restore."""
    missing = shortfall(history, name, history.end, View.REACHABLE)
    return missing is not None and any(g.status.obstacle and g.status.obstacle.awaits_gossip for g in missing.groups)


def describe_missing(history: History, name: str, at: Micros, view: View = View.AVAILABLE) -> str:
    """Return a one-line summary of why replicas are missing, such as `2 pending: no suitable node`, or ""."""
    missing = shortfall(history, name, at, view)
    if missing is None:
        return ""
    counts: Counter[str] = Counter()
    for status, _, number in missing.groups:
        counts[status.text] += number
    parts = [f"{count} {reason}" for reason, count in counts.most_common(MAX_REASONS)]
    if len(counts) > MAX_REASONS:
        parts.append("and others")
    if _lacks_leader(history, at) and all(group.status.reason is not Reason.NO_LEADER for group in missing.groups):
        parts.append("there is no leader that can replace tasks")
    return "; ".join(parts)


def final_statuses(history: History, name: str) -> list[Status]:
    """Return the statuses at the end of the run of the missing replicas, and then of all tasks that should run.

    The latter include a new task that is stuck while its predecessor still serves.
    """
    missing = shortfall(history, name, history.end)
    statuses: list[Status] = []
    if missing:
        statuses += [group.status for group in missing.groups]
    for task in history.replicas.of(name).tasks:
        if should_run(task.stored) and (status := task.status.at(history.end)):
            statuses.append(status)
    return statuses


def outage_phases(history: History, name: str, outage: ServiceOutage) -> list[Phase]:
    """Return the parts of the outage in the order in which they began. They add up to the outage.

    A reason that recurs, as in a crash loop or an update, is one part. But if a node or the leader is lost during the
    recovery, the parts that follow are listed anew.
    """
    rounds: list[list[Phase]] = [[]]
    for phase in _stretches(history, name, outage):
        if phase.reason in (*ON_A_LOST_NODE, Reason.NO_LEADER) and phase.length >= MIN_UPTIME:
            rounds.append([])
        rounds[-1].append(phase)
    phases = [phase for stretches in rounds for phase in _totals(stretches)]
    return phases if sum(phase.length >= MIN_UPTIME for phase in phases) <= MAX_PHASES else _totals(phases)


def main_phase(history: History, name: str, outage: ServiceOutage) -> Phase | None:
    return max(_totals(_stretches(history, name, outage)), key=lambda phase: phase.length, default=None)


def _stretches(history: History, name: str, outage: ServiceOutage) -> list[Phase]:
    """Return a phase for each uninterrupted wait. An interruption of a few milliseconds counts as part of the wait."""
    phases: list[Phase] = []
    for period, status in _with_stops(history, outage_statuses(history, name, Period(outage.since, outage.until))):
        phrase = status.with_names(status.reason.phrase)
        phase = Phase(status.phase, status.reason, period.length, phrase, period.until, status)
        if status.is_unnoticed:
            label = "detection" if status.reason is Reason.NODE_OFF else phase.name
            phase = phase._replace(name=label, phrase=_NOTICING[status.reason].format(node=status.node))
        if phases and status.reason is Reason.PENDING and phases[-1].reason in ON_A_LOST_NODE:
            lost = phases[-1].status  # the replacement does not fit, but it was only made when the node was noticed
            had_leader = not _lacks_leader(history, period.since - phases[-1].length // 2)  # in the middle of the wait
            if had_leader and history.nodes.by_name[lost.node].state.at(period.since) is NodeState.DOWN:
                phases[-1] = phases[-1]._replace(phrase=_NOTICING[lost.reason].format(node=lost.node))
        if phases and (phase.phrase == phases[-1].phrase or phase.length < MIN_STRETCH):
            last = phases.pop()
            latest = status if phase.phrase == last.phrase else last.status
            phase = last._replace(length=last.length + phase.length, until=period.until, status=latest)
        phases.append(phase)
    return phases


def _with_stops(history: History, parts: Iterator[tuple[Period, Status]]) -> Iterator[tuple[Period, Status]]:
    """Divide each hang at the time when the container became unhealthy, after which its agent stops it."""
    for (since, until), status in parts:
        if status.reason is Reason.HANGING:
            health = history.replicas.tasks[status.event.event.task].latest.get(ContainerHealthChanged)
            if health and health.event.health == "unhealthy" and health.at < until:
                if since < health.at:
                    yield Period(since, health.at), status
                since, status = max(since, health.at), Status(Reason.STOPPING, health)
        yield Period(since, until), status


def _totals(phases: list[Phase]) -> list[Phase]:
    """Add up the phases that have the same name."""
    totals = []
    for name, same in group_pairs((phase.name, phase) for phase in phases).items():
        total = same[0]._replace(
            length=sum(phase.length for phase in same), until=same[-1].until, status=same[-1].status
        )
        if any(phase.phrase != total.phrase for phase in same):
            total = total._replace(phrase="noticing the failures" if name == "detection" else total.reason.phrase)
        totals.append(total)
    return totals


def main_obstacle(history: History, name: str, periods: Sequence[Period]) -> str:
    """Return the reason for the missing route that lasted longest in these periods, or "" if none was missing."""
    times: Counter[str] = Counter()
    kinds: set[Obstacle] = set()
    for replica in history.replicas.of(name).replicas.values():
        if any(status and status.obstacle for status in replica.status.values):
            for since, until, status in (span for period in periods for span in replica.status.spans(*period)):
                if status is not None and status.obstacle is not None:
                    times[status.detail] += until - since
                    if until - since >= MIN_UPTIME:
                        kinds.add(status.obstacle)
    longest = max(times, key=times.__getitem__, default="")
    return f"{longest} (the longest of {len(kinds)} reasons)" if len(kinds) > 1 else longest


def outage_statuses(
    history: History, name: str, outage: Period, view: View = View.AVAILABLE
) -> Iterator[tuple[Period, Status]]:
    """Divide the outage into periods, each with the status of a replica that is missing throughout it.

    Of the replicas that are missing, the one that comes back last is followed until it is back.
    """
    record = history.replicas.of(name)
    all_gaps, latest_ends = history.derived(_gaps, name, view)
    first = bisect_right(latest_ends, outage.since)
    last = bisect_left(all_gaps, outage.until, key=lambda gap: gap[0].since)
    gaps = [
        (Period(max(since, outage.since), min(until, outage.until)), statuses)
        for (since, until), statuses in reversed(all_gaps[first:last])
        if until > outage.since
    ]
    at = outage.since
    while at < outage.until:
        until, followed = at, record.without_task
        while gaps and gaps[-1][0].since <= at:
            period, statuses = gaps.pop()
            if period.until > until:
                until, followed = period.until, statuses
        if until == at:  # no replica with a task is missing
            until = gaps[-1][0].since if gaps else outage.until
        for since, to, _ in followed.spans(at, until):
            yield from _split(history, name, Period(since, to), followed, view)
        at = until


def down_statuses(history: History, name: str, down: Period) -> Iterator[tuple[Period, Status]]:
    """Divide a time without any replica in the same way, but follow the replica that ends it, if one does."""
    for replica in history.replicas.of(name).replicas.values():
        final = replica.status.at(down.until)
        if final is not None and final.reason in View.AVAILABLE.value:
            for since, until, status in replica.status.spans(*down):
                if status is None:  # this replica was not desired yet
                    yield from outage_statuses(history, name, Period(since, until))
                else:
                    yield from _split(history, name, Period(since, until), replica.status, View.AVAILABLE)
            return
    yield from outage_statuses(history, name, down)


def _gaps(history: History, name: str, view: View) -> tuple[list[Gap], list[Micros]]:
    """Return the periods in which each replica was missing, by their start, and the latest end up to each of them."""
    gaps: list[Gap] = []
    for replica in history.replicas.of(name).replicas.values():
        spans = replica.status.spans(0, FOREVER)
        missing = (Period(since, until) for since, until, status in spans if status and status.reason not in view.value)
        gaps += [(period, replica.status) for period in merge_periods(missing)]
    gaps.sort(key=lambda gap: gap[0].since)
    return gaps, list(accumulate((period.until for period, _ in gaps), max))


def _split(
    history: History, name: str, period: Period, statuses: Statuses, view: View
) -> Iterator[tuple[Period, Status]]:
    """Split a period with one status where its obstacle may change, or where all replicas are back for a moment."""
    count, service = history.replicas.of(name).counts[view], history.services.by_name[name]
    status = statuses.at(period.since)
    assert status is not None, f"{name} misses a replica at {period.since} without a reason"
    edges = {at for with_leader in subtract_periods([period], history.without_leader) for at in with_leader}
    if period.since < (failed_at := _start_failed_at(history, status)) < period.until:
        edges.add(failed_at)
    if node := history.nodes.by_name.get(status.node or getattr(status.event.event, "node", "")):
        edges.update(at for at, _, _ in node.state.spans(*period))
    for steps in (count, service.desired, history.hosts_on, history.derived(_tasks_created, name)):
        edges.update(at for at, _, _ in steps.spans(*period))
    for since, until in pairwise(sorted({*edges, period.until})):
        if count.at(since) >= service.desired.at(since):
            actual = Status(Reason.SERVING, status.event)
        else:
            actual = _obstacle(history, name, statuses, status, since)
        yield Period(since, until), actual


def _tasks_created(history: History, name: str) -> StepFunction[int]:
    stored = (task for task in history.replicas.of(name).tasks if task.stored)
    return running_total({history.tasks.by_id[task.id].created_at: 1 for task in stored})


def _obstacle(history: History, name: str, statuses: Statuses, status: Status, at: Micros) -> Status:
    """Apply the rules in the module's docstring to a replica that has this status at that time."""
    if status.reason is Reason.PENDING:
        is_stuck = _lacks_leader(history, at) and not history.derived(NodeFaults).has_node(name, at)
        return status if is_stuck else _in_context(history, status, at)
    later = [(since, each) for since, _, each in islice(statuses.spans(at, FOREVER), 1, MAX_LOOKAHEAD) if each]
    if status.reason is Reason.RESTART_DELAY and later and later[0][1].reason is Reason.PENDING:
        if later[0][0] - status.event.at < MIN_UPTIME:  # the scheduler needs a moment to find that no node fits
            return _obstacle(history, name, statuses, later[0][1], at)
    if status.reason not in ON_A_LOST_NODE and (partition := _partition_that_ends_it(history, later, at)):
        return partition
    if status.reason in HELD_BACK and (pull := _longer_pull(history, name, later, at)):
        return pull if pull.event.at <= at else Status(Reason.PULLING, status.event)
    if status.reason in ON_A_LOST_NODE:
        return _obstacle_on_lost_node(history, name, statuses, status, at)
    if status.reason is Reason.EXITED and (node := _node_that_left(history, status)):
        status = status._replace(node=node, is_unnoticed=True)
    return _in_context(history, status, at)


def _node_that_left(history: History, status: Status) -> str:
    """Return the node of a container that exited as the node left the swarm. No agent is left to report that."""
    event, departures = status.event.event, history.trace.of(NodeLeft)
    nodes = (left.event.node for left in departures if abs(left.at - status.event.at) < MIN_UPTIME)
    return event.node if isinstance(event, ContainerExited) and event.node in nodes else ""


def _partition_that_ends_it(history: History, later: list[tuple[Micros, Status]], at: Micros) -> Status | None:
    """Return the status for a partition that has begun, and whose end makes the replica available again."""
    for since, status in later:
        if status.reason in View.AVAILABLE.value:
            partition = history.partitions.at(since - 1).cut_off.get(status.node)
            event = history.trace[partition.seq] if partition else None
            return Status(Reason.CUT_OFF, event, node=status.node) if event and event.at <= at else None
    return None


def _longer_pull(history: History, name: str, later: list[tuple[Micros, Status]], at: Micros) -> Status | None:
    """Return the status of a pull that is not over when the task that is held back at that time is released."""
    since, status = next((step for step in later if step[1].reason not in HELD_BACK), (at, None))
    if status is None or status.reason not in (Reason.PULLING, Reason.NO_REGISTRY):
        return None
    tasks = ((t.id, t.status.at(at)) for t in history.replicas.of(name).tasks if t.status.at(since) == status)
    working = (id for id, now in tasks if now and now.reason not in (Reason.NODE_OFF, Reason.FROZEN))
    versions = (history.tasks.by_id[id].at(since - 1) for id in working)
    return status if any(version and version.now is TaskState.PREPARING for version in versions) else None


def _obstacle_on_lost_node(history: History, name: str, statuses: Statuses, status: Status, at: Micros) -> Status:
    node, leaderless = history.nodes.by_name[status.node], period_at(history.without_leader, at)
    _, ends_at, _ = next(statuses.spans(at, FOREVER))
    may_move = history.services.by_name[name].mode != "global" and _is_moved(history, statuses, node.name, at)
    is_unnoticed = bool(may_move) and node.state.at(at) is not NodeState.DOWN
    if may_move is None:
        may_move = history.derived(NodeFaults).has_node(name, at, other_than=node.name)
        is_unnoticed = may_move and ends_at == FOREVER and node.name != history.nodes.leader.at(at)
    elif leaderless and not may_move and history.derived(NodeFaults).has_node(name, at, other_than=node.name):
        # The replacement may be pending only until that other node has registered with the new leader.
        hosts = (s.node for _, _, s in statuses.spans(at, FOREVER) if s and s.reason in View.AVAILABLE.value)
        may_move = next(hosts, "") not in ("", node.name)
    needs_restart = status.reason is Reason.NODE_OFF and not node.has_manager_status.at(at)
    if leaderless and (may_move or (needs_restart and ends_at < leaderless.until)):
        return Status(Reason.NO_LEADER, status.event)
    return status._replace(is_unnoticed=is_unnoticed)


def _is_moved(history: History, statuses: Statuses, node: str, at: Micros) -> bool | None:
    """Return whether another node takes the replica, or None if its node returns or the run ends before it is DOWN."""
    states = history.nodes.by_name[node].state.spans(at, FOREVER)
    down_at = next((since for since, _, state in states if state in (NodeState.DOWN, None)), FOREVER)
    before = statuses.at(max(at, down_at - 1))
    if down_at == FOREVER or before is None or before.node != node or before.reason not in ON_A_LOST_NODE:
        return None
    for _, _, later in statuses.spans(down_at, FOREVER):
        if later is None or (later.node and later.node != node):
            break
        if later.reason in (Reason.PENDING, *View.AVAILABLE.value):
            return False
    return True


def _in_context(history: History, status: Status, at: Micros) -> Status:
    if _lacks_leader(history, at) and _needs_a_leader(history, status, at):
        return Status(Reason.NO_LEADER, status.event)
    event = status.event.event
    if status.reason is Reason.STARTING and event.was is event.now is TaskState.READY:
        node = history.nodes.by_name.get(event.node)
        if node and node.state.at(at) is NodeState.UNKNOWN:  # it hears that the task may start once it has registered
            return status._replace(reason=Reason.SCHEDULING)
    if status.reason is Reason.NEED_UNMET:
        needed = status.event.event.needs
        is_available = history.replicas.of(needed).counts[View.AVAILABLE].at(at)
        # A periodic service counts as available between its runs, but does not answer then.
        if needed != status.event.event.service and is_available and history.services.by_name[needed].serving.at(at):
            return status._replace(detail=f"it has no route to {needed}, which is available")
    return status


def _needs_a_leader(history: History, status: Status, at: Micros) -> bool:
    """Return whether the next step is the managers', which includes learning that a stop or a start is over."""
    has_stopped = status.reason is Reason.STOPPING and isinstance(status.event.event, ContainerExited)
    return status.reason in _NEED_A_LEADER or has_stopped or _start_failed_at(history, status) <= at


def _start_failed_at(history: History, status: Status) -> Micros:
    """Return when the node failed a task that the store still has as starting, or `FOREVER`."""
    event = status.event.event
    if status.reason not in (Reason.PULLING, Reason.STARTING) or not isinstance(event, TaskChanged):
        return FOREVER
    return history.derived(_failed_starts).get(event.task, FOREVER)


def _failed_starts(history: History) -> dict[str, Micros]:
    return {failure.event.task: failure.at for failure in history.trace.of(NodeFailedTask)}


def _lacks_leader(history: History, at: Micros) -> bool:
    return period_at(history.without_leader, at) is not None
