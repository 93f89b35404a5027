"""Finds the periods in which no leader can commit a write (docs/measures.md#periods-without-a-leader).

A leader that is cut off, or that has lost most of its followers, keeps its role until it steps down 10 to 20 s later.
`NodeHistories.leader` follows that role, whereas this module also checks whether a majority can answer the leader.
Slow disks, delays and partial packet loss only make commits take longer, so they are not counted.

A leader can commit while a majority of the Raft members, itself included, can store its entries. A member cannot while

- it is off, or frozen and not restarted since, its manager is not running, or its disk is `stalled` or `full`;
- a partition blocks port 2377 between it and the leader in either direction, or one of their connections backs off; or
- its term is higher than the leader's.

A new leader that loses its role or its majority before it has committed its first entry does not end a period.
In a Raft-only cluster, a leader need not add an entry, so this applies only once it has stored one.

With `swarm: none`, the time before the first leader does not count. The metric `leaderless` and the plain expectation
`leader: any` ask only whether a manager believes that it leads, but a PASS of the latter then has a caveat.
"""

from collections.abc import Iterable, Iterator
from itertools import pairwise, permutations
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.api.values import Micros
from swarmsim.trace.disturbs import Disturbs, Effect
from swarmsim.trace.events import (
    ConnectionDelayed,
    EntriesAppended,
    EntriesApplied,
    FaultStarted,
    HostCrashed,
    HostsReady,
)
from swarmsim.trace.partitions import CONTROL
from .entries import TimelineAction
from .nodes import RaftRole
from .step_function import FOREVER, Period, StepFunction, merge_periods, period_at

if TYPE_CHECKING:
    from . import History


def periods_without_leader(history: History) -> list[Period]:
    """Return the periods in order. A period that lasts to the end of the run has `until` set to `FOREVER`."""
    quorum = _Quorum(history)
    start = 0
    if isinstance(history.ready, HostsReady) and history.nodes.elected:
        start = history.nodes.elected[0]  # the time before the hosts form a swarm does not count
    periods: list[Period] = []
    since: Micros | None = None
    for at in sorted(quorum.change_times()):
        if not start <= at <= history.end:
            continue
        can_commit = quorum.can_commit(at)
        if since is None and not can_commit:
            since = at
            if periods and _is_fruitless(history, Period(periods[-1].until, at)):
                since = periods.pop().since
        elif since is not None and can_commit:
            periods.append(Period(since, at))
            since = None
    if since is not None:
        periods.append(Period(since, FOREVER))
    return periods


def _is_fruitless(history: History, led: Period) -> bool:
    """Return whether the period began with the election of a leader that committed none of the entries it added."""
    leader = history.nodes.leader.at(led.since)
    if not leader or history.nodes.leader.at(led.since - 1) == leader:
        return False
    key = leader, history.nodes.by_name[leader].term.at(led.since)
    appended, applied = history.derived(_first_entries)
    had_an_entry = not history.is_raft_only or appended.get(key, FOREVER) <= led.until
    return had_an_entry and led.until < applied.get(key, FOREVER)


def _first_entries(history: History) -> tuple[dict[tuple[str, int], Micros], dict[tuple[str, int], Micros]]:
    """Return, by server and term, when it first stored an entry of that term, and when it first applied one."""
    appended: dict[tuple[str, int], Micros] = {}
    applied: dict[tuple[str, int], Micros] = {}
    for recorded in history.trace.of(EntriesAppended, EntriesApplied):
        times = appended if isinstance(recorded.event, EntriesAppended) else applied
        times.setdefault((recorded.event.node, recorded.event.terms[-1]), recorded.at)
    return appended, applied


class WorkingManagers(NamedTuple):
    """The state of the Raft members in a part of a period without a leader."""

    period: Period
    members: int
    working: int  # those that could store an entry
    connected: int  # the most of those that one of them could reach, including itself


def working_managers(history: History, period: Period) -> Iterator[WorkingManagers]:
    """Divide the period wherever a manager or a link changes. It counts up to the end of the run."""
    stalls, is_blocked = stalls_by_node(history, with_disks=True), history.reachability.is_blocked
    until = min(period.until, history.end + 1)
    edges = {at for at in _Quorum(history).change_times() if period.since < at < until}
    for at, to in pairwise(sorted({period.since, *edges, until})):
        members = history.reachability.membership.at(at).members
        nodes = (history.nodes.by_name[name] for name in dict.fromkeys(members) if name in history.nodes.by_name)
        running = [node.name for node in nodes if node.role.at(at) is not RaftRole.NONE]
        working = [name for name in running if not _covers(stalls.get(name, []), at)]
        groups = [[b for b in working if a == b or not (is_blocked(a, b, at) or is_blocked(b, a, at))] for a in working]
        yield WorkingManagers(Period(at, to), len(members), len(working), max(map(len, groups), default=0))


def leader_answers(history: History) -> StepFunction[bool]:
    """Return when a leader answers commands that only read. That needs no majority, but a leader that is not frozen."""
    leader, freezes = history.nodes.leader, stalls_by_node(history, with_disks=False)
    edges = (at for periods in freezes.values() for period in periods for at in period if at <= history.end)
    answers = StepFunction(False)
    for at in sorted({0, *leader.times, *edges}):
        name = leader.at(at)
        answers.put(at, bool(name) and not _covers(freezes.get(name, []), at))
    return answers


def faults_behind(history: History, periods: Iterable[Period]) -> list[TimelineAction]:
    """Return the entries that kept a leader from committing in these periods, or that had taken the last one."""
    entries: dict[tuple[int, tuple[str, ...]], TimelineAction] = {}
    for since, until in periods:
        leaderless = period_at(history.without_leader, since)
        assert leaderless is not None, f"there is a leader at {since}"
        period = Period(leaderless.since, min(until, history.end + 1))
        members = set(history.reachability.membership.at(period.since).members)
        candidates = {id(a): a for _, _, open_ in history.derived(_open_actions).spans(*period) for a in open_}
        faults = [action for action in candidates.values() if _stops_a_manager(action, members, period, history)]
        cuts: list[TimelineAction] = []
        partitions = history.reachability.partitions
        states = [partitions.at(period.since), *(s for at, s in partitions.changes if period.since < at < period.until)]
        for fault in (fault for state in states for fault in state.faults if fault.covers(CONTROL)):
            if any(fault.affects(*pair) for pair in permutations(members, 2)):
                cuts += filter(None, [history.entry_behind(fault.seq)])
        if not cuts:
            faults = _without_bystanders(faults, members, period.since, history)
        for action in [*faults, *cuts]:
            entries.update(((e.seq, e.nodes), e) for e in _first_causes(action, members, period, history))
    return [entries[key] for key in sorted(entries)]


def _without_bystanders(
    faults: list[TimelineAction], members: set[str], since: Micros, history: History
) -> list[TimelineAction]:
    """Leave out the faults that had stopped only followers before `since`, if all faults together leave a quorum."""
    working = members.difference(*(action.nodes for action in faults))
    if not history.reachability.membership.at(since).is_quorum(sorted(working)):
        return faults
    leader = history.nodes.leader.at(since - 1)
    return [action for action in faults if action.at >= since or leader in action.nodes]


def _open_actions(history: History) -> StepFunction[list[TimelineAction]]:
    """Index the entries that can stop a manager at each time. The effect of a command or of damage has no known end."""
    changes: list[tuple[Micros, bool, TimelineAction]] = []
    for action in history.entries.actions:
        event = action.event
        if isinstance(event, HostCrashed) or event.disturbs is Disturbs.ENGINE:
            changes.append((action.at, False, action))
            if action.ended_at is not None and isinstance(event, FaultStarted) and not event.at_once:
                changes.append((action.ended_at, True, action))
    steps: StepFunction[list[TimelineAction]] = StepFunction([])
    for at, has_ended, action in sorted(changes, key=lambda change: change[:2]):
        steps.put(at, [other for other in steps.now if other is not action] if has_ended else [*steps.now, action])
    return steps


def _first_causes(action: TimelineAction, members: set[str], period: Period, history: History) -> list[TimelineAction]:
    """Return the entry, or the earlier ones that had already taken its managers, such as a `leave` before a `crash`."""
    if not isinstance(action.event, FaultStarted):
        return [action]
    causes: list[TimelineAction] = []
    before = Period(action.at - 1, action.at)
    for name in sorted(members.intersection(action.event.nodes, history.nodes.by_name)):
        node, earlier = history.nodes.by_name[name], []
        roles = (role for _, _, role in node.role.spans(before.since, period.until))
        if node.on.at(before.since) and all(role is RaftRole.NONE for role in roles):
            earlier = [other for other in history.entries.actions if _stops_a_manager(other, {name}, before, history)]
        causes += earlier or [action]
    return causes or [action]


def _stops_a_manager(action: TimelineAction, members: set[str], period: Period, history: History) -> bool:
    event = action.event
    if isinstance(event, HostCrashed):
        return event.node in members and action.is_active_in(period)
    managers = members.intersection(event.nodes, history.nodes.by_name)
    if not managers or event.disturbs is not Disturbs.ENGINE or action.error:
        return False
    if isinstance(event, FaultStarted) and not event.at_once:
        return event.stops_manager and action.is_active_in(period)
    # A command such as `leave`, or a damaged disk, counts if the manager is missing although its host is on.
    last = period.until - 1
    nodes = [history.nodes.by_name[name] for name in managers]
    return action.at <= last and any(node.on.at(last) and node.role.at(last) is RaftRole.NONE for node in nodes)


class _Quorum:
    """A test, for any time in a run, of whether a majority of the managers can acknowledge the leader's entries."""

    def __init__(self, history: History) -> None:
        self._nodes = history.nodes
        self._reachability = history.reachability
        self._stalls = stalls_by_node(history, with_disks=True)
        self._backoffs = _backoffs(history)

    def change_times(self) -> set[Micros]:
        times = {*self._nodes.leader.times, *self._reachability.blocks.times, *self._reachability.membership.times}
        for node in self._nodes.by_name.values():
            times.update(node.on.times, node.role.times, node.term.times)
        for periods in (*self._stalls.values(), *self._backoffs.values()):
            times.update(at for period in periods for at in period)
        return times

    def can_commit(self, at: Micros) -> bool:
        leader = self._nodes.leader.at(at)
        if not leader or _covers(self._stalls.get(leader, []), at):
            return False
        membership = self._reachability.membership.at(at)
        members = (*membership.members, *membership.outgoing)
        return membership.is_quorum([name for name in members if name == leader or self._can_answer(name, leader, at)])

    def _can_answer(self, name: str, leader: str, at: Micros) -> bool:
        """Return whether the member `name` can acknowledge the leader's entries at that time."""
        node = self._nodes.by_name.get(name)
        if node is None or _covers(self._stalls.get(name, []), at):
            return False
        # A new manager has no role until the leader's first message reaches it.
        is_joining = node.on.at(at) and not any(member for _, _, member in node.member.spans(0, at + 1))
        if node.role.at(at) is RaftRole.NONE and not is_joining:
            return False
        if node.term.at(at) > self._nodes.by_name[leader].term.at(at):
            return False
        return not any(
            self._reachability.is_blocked(src, dst, at) or _covers(self._backoffs.get((src, dst), []), at)
            for src, dst in ((leader, name), (name, leader))
        )


def _covers(periods: list[Period], at: Micros) -> bool:
    return period_at(periods, at) is not None


def stalls_by_node(history: History, *, with_disks: bool) -> dict[str, list[Period]]:
    """Return, by node, the periods in which its engine is frozen or, optionally, its disk accepts no writes."""
    stalls: dict[str, list[Period]] = {}
    for action in history.entries.actions:
        fault = action.event
        if not isinstance(fault, FaultStarted):
            continue
        if fault.effect is Effect.FREEZES_ENGINE or (with_disks and fault.disk_state):
            for name in fault.nodes:
                until = FOREVER if action.ended_at is None else action.ended_at
                # A freeze ends when the frozen process dies. A spare server has no history until it is added.
                if fault.effect is Effect.FREEZES_ENGINE and name in history.nodes.by_name:
                    spans = history.nodes.by_name[name].on.spans(action.at, until)
                    until = next((since for since, _, is_on in spans if not is_on), until)
                stalls.setdefault(name, []).append(Period(action.at, until))
    return {name: merge_periods(periods) for name, periods in stalls.items()}


def _backoffs(history: History) -> dict[tuple[str, str], list[Period]]:
    """Return, by (manager, peer), the periods in which their connection backs off. A restart ends the backoff."""
    backoffs: dict[tuple[str, str], list[Period]] = {}
    for recorded in history.trace.of(ConnectionDelayed):
        delay: ConnectionDelayed = recorded.event
        retry = recorded.at + delay.wait
        roles = history.nodes.by_name[delay.node].role.spans(recorded.at + 1, retry)
        until = next((since for since, _, role in roles if role is RaftRole.NONE and since > recorded.at + 1), retry)
        backoffs.setdefault((delay.node, delay.peer), []).append(Period(recorded.at, until))
    return {pair: merge_periods(periods) for pair, periods in backoffs.items()}
