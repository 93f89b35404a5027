"""Writes the timeline text about nodes, elections and managers that stop.

Each `format_` function takes a group of notes (the facts on one line), and returns that line and any lines below it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from swarmsim.analysis.checks.verdict import format_seconds
from swarmsim.analysis.history import History
from swarmsim.analysis.history.logs import CommittedEntry, LogOverwrite
from swarmsim.analysis.history.members import gone_members
from swarmsim.analysis.history.nodes import RaftRole
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.text import join_and, join_commas, natural_key
from swarmsim.trace.events import (
    BecameCandidate,
    BecameLeader,
    ConnectionDelayed,
    ConnectionRefused,
    EntriesApplied,
    GossipKeysOutdated,
    GossipKeysRenewed,
    HeartbeatExpired,
    LeaderUnknown,
    LogRepaired,
    ManagerStopped,
    MembershipChanged,
    NewClusterForced,
    NodeStopped,
    ProcessPanicked,
    RaftRestarted,
    SnapshotBroken,
    SnapshotInstalled,
    SteppedDown,
    StepSent,
    StoreWedged,
    TicksDiffer,
    VoteGranted,
    VoteRefused,
)
from ..phrases import format_exact, format_range, format_times
from .lines import NoteGroup, last_suffix
from .notes import Leaderless, NodeDisconnected, NodeDown, NodeReady, NodeRemoved, NodeRoleChanged, NodeUnknown

#: The jitter of the dispatcher's heartbeat period, and how many heartbeats a node may miss (dispatcher/period.go).
HEARTBEAT_JITTER: Micros = 500_000
GRACE_MULTIPLIER = 3
#: After a node returns, its old tasks are reported with it if they end within this time.
CLEANUP_WINDOW: Micros = 60_000_000


def _node_names(group: NoteGroup[Any]) -> str:
    return join_and(sorted((note.fact.node for note in group.notes), key=natural_key))


def format_down(group: NoteGroup[NodeDown], history: History) -> list[str]:
    expiries = [b.event for n in group.notes if (b := _find_cause(history, n.seq, HeartbeatExpired)) is not None]
    if not expiries:
        return [f"{_node_names(group)} marked DOWN: {group.first.event.message}{last_suffix(group)}"]
    silent = format_range([b.silent for b in expiries])
    period = history.heartbeat.at(group.at - expiries[0].silent)  # the period in the last heartbeat response
    is_first = _is_first_heartbeat(period, expiries)
    low, high = _grace_range(period, expiries)
    symptom = f"no contact with {history.nodes.leader.at(group.at) or 'the leader'}" if is_first else "no heartbeat"
    is_usual = all(low <= b.grace <= high for b in expiries)  # a component may choose another limit
    limit = f"{format_exact(low)} to {format_exact(high)}" if is_usual else format_range([b.grace for b in expiries])
    text = f"{_node_names(group)} marked DOWN: {symptom} for {silent} (limit {limit})"
    return [text + last_suffix(group)]


def _is_first_heartbeat(period: Micros, expiries: Sequence[HeartbeatExpired]) -> bool:
    """Return whether this is a first heartbeat, whose limit is doubled (dispatcher.go `markNodesUnknown`)."""
    return min(b.grace for b in expiries) > GRACE_MULTIPLIER * (period + HEARTBEAT_JITTER)


def _grace_range(period: Micros, expiries: Sequence[HeartbeatExpired]) -> tuple[Micros, Micros]:
    """Return the range of the random heartbeat limit. Without the rule `heartbeat-grace`, it is one period."""
    low, high = max(period - HEARTBEAT_JITTER, 0), period + HEARTBEAT_JITTER
    periods = GRACE_MULTIPLIER * (2 if _is_first_heartbeat(period, expiries) else 1)
    if max(b.grace for b in expiries) <= high < GRACE_MULTIPLIER * low:
        periods = 1
    return periods * low, periods * high


def _find_cause(history: History, seq: int, kind: type) -> Any:
    return next((r for r in history.trace.chain(seq) if type(r.event) is kind), None)


def format_unknown(group: NoteGroup[NodeUnknown], history: History) -> list[str]:
    leader = history.nodes.leader.at(group.last_at)
    until = f" until {'it registers' if len(group.notes) == 1 else 'they register'}"
    nodes = _all_or_names(group, history)
    return [f"{leader} marks {nodes} UNKNOWN{until}" if leader else f"{nodes} marked UNKNOWN"]


def _all_or_names(group: NoteGroup[Any], history: History) -> str:
    count = len(dict.fromkeys(note.fact.node for note in group.notes))
    return f"all {count} nodes" if count == len(history.nodes.by_name) > 2 else _node_names(group)


def format_ready(group: NoteGroup[NodeReady], history: History) -> list[str]:
    when = {"UNKNOWN": " again", "first": " for the first time"}.get(group.key, "")
    text = f"{_all_or_names(group, history)} READY{when}{last_suffix(group)}"
    old = _old_tasks(group, history)
    if not old:
        return [text]
    names = sorted((name for name, _, _ in old), key=natural_key)
    states = join_and([state for _, state, _ in old])
    tasks = f"old {join_commas(names)}" if len(names) <= 4 else f"{len(names)} old tasks"
    owner = "its" if len(group.notes) == 1 else "their"
    become = "become" if len(names) > 1 else "becomes"
    return [f"{text}; {owner} {tasks} {become} {states} at {old[-1][2] / 1e6:.1f} s"]


def _old_tasks(group: NoteGroup[NodeReady], history: History) -> list[tuple[str, str, Micros]]:
    """Return (name, final state, time) for each task that was replaced while its node was away, and then ends."""
    nodes = {note.fact.node for note in group.notes}
    old_tasks = []
    for task in history.tasks.by_id.values():
        status = task.at(group.at)
        if status is None or status.node not in nodes:
            continue
        if status.desired < TaskState.SHUTDOWN or status.now > TaskState.RUNNING:
            continue
        ended = next((r for r in task.events if r.at > group.at and r.event.now > TaskState.RUNNING), None)
        if ended is not None and ended.at <= group.at + CLEANUP_WINDOW:
            old_tasks.append((status.name, ended.event.now.name, ended.at))
    return sorted(old_tasks, key=lambda task: task[2])


def format_removed(group: NoteGroup[NodeRemoved], history: History) -> list[str]:
    current = {note.fact.node: history.nodes.by_name[note.fact.node].event for note in group.notes}
    if all((new := current[note.fact.node]) is not None and new.id != note.fact.event.id for note in group.notes):
        return [
            f"the old {join_and(list(current), 4)} removed from the swarm; the node that rejoined under that name stays"
        ]
    return [f"{_node_names(group)} removed from the swarm"]


def format_role(group: NoteGroup[NodeRoleChanged], history: History) -> list[str]:
    is_now, s = ("is now a", "") if len(group.notes) == 1 else ("are now", "s")
    return [f"{_node_names(group)} {is_now} {group.key.lower()}{s}"]


def format_disconnected(group: NoteGroup[NodeDisconnected], history: History) -> list[str]:
    return [f"{_node_names(group)} DISCONNECTED: {group.first.event.message}"]


# ---- leaders ---------------------------------------------------------------------------------------------


def format_elected(group: NoteGroup[BecameLeader], history: History) -> list[str]:
    event = group.notes[-1].fact
    if len(group.notes) > 1:
        terms = [note.fact.term for note in group.notes]
        return [
            (
                f"{_node_names(group)} elected {format_times(len(terms))}, "
                f"in terms {min(terms)} to {max(terms)}{last_suffix(group)}"
            )
        ]
    voters = [
        r.event.node
        for r in history.trace.of(VoteGranted)
        if r.event.term == event.term and r.event.candidate == event.node and r.at <= group.last_at
    ]
    if not voters:
        return [
            f"{event.node} becomes leader in term {event.term} without any votes{_leadership_suffix(group, history)}"
        ]
    return [
        (
            f"{event.node} elected in term {event.term} by {join_and(sorted(voters), 5)}"
            f"{_leadership_suffix(group, history)}"
        )
    ]


def _leadership_suffix(group: NoteGroup[BecameLeader], history: History) -> str:
    """Say how long the swarm had no leader, or which other managers still act as leader."""
    leader, at = history.nodes.leader, group.last_at
    since = next((t for t, name in reversed(list(zip(leader.times, leader.values, strict=True))) if t < at and name), 0)
    lost = next((t for t, name in zip(leader.times, leader.values, strict=True) if since < t < at and not name), None)
    if lost is not None:
        return f", {format_seconds(at - lost)} without a leader"
    leading = [m.name for m in history.nodes.managers() if m.on.at(at) and m.role.at(at) is RaftRole.LEADER]
    others = [name for name in leading if name != group.notes[-1].fact.node]
    return f"; {join_and(others)} still {'acts' if len(others) == 1 else 'act'} as leader" if others else ""


def format_candidate(group: NoteGroup[BecameCandidate], history: History) -> list[str]:
    terms = sorted({note.fact.term for note in group.notes})
    term_text = f"term {terms[0]}" if len(terms) == 1 else f"terms {terms[0]} to {terms[-1]}"
    s = "s" if len({note.fact.node for note in group.notes}) == 1 else ""
    text = f"{_node_names(group)} ask{s} for votes in {term_text} but get{s} no majority{last_suffix(group)}"
    return [text, *_vote_refusals(group, history)]


def _vote_refusals(group: NoteGroup[BecameCandidate], history: History) -> list[str]:
    """Describe which servers refused their vote and why, for the first election in the group."""
    elections = {(note.fact.node, note.fact.term) for note in group.notes[:1]}
    reasons: dict[str, list[str]] = {}
    for r in history.trace.of(VoteRefused):
        if (r.event.candidate, r.event.term) in elections:
            reasons.setdefault(r.event.why, []).append(r.event.node)
    texts = []
    for why, nodes in reasons.items():
        single = len(nodes) == 1
        nodes.sort(key=natural_key)
        verb, reason = ("refuses", why) if single else ("refuse", why.replace("itself", "themselves"))
        texts.append(f"{join_and(nodes, 5)} {verb}: {reason}")
    return ["; ".join(texts)] if texts else []


def format_stepped_down(group: NoteGroup[SteppedDown], history: History) -> list[str]:
    event = group.notes[-1].fact
    no_leader = "; no leader" if not history.nodes.leader.at(group.last_at) else ""
    if len(group.notes) > 1:
        reasons = join_and(sorted({note.fact.why for note in group.notes}))
        return [
            (
                f"{_node_names(group)} stepped down {format_times(len(group.notes))}: "
                f"{reasons}{last_suffix(group)}{no_leader}"
            )
        ]
    gone = gone_members(history.trace, group.notes[-1].seq) if no_leader else ""
    return [f"{event.node} steps down: {event.why}{no_leader}", *([gone] if gone else [])]


def format_leaderless(group: NoteGroup[Leaderless], history: History) -> list[str]:
    return ["no leader"]


def format_overwritten(group: NoteGroup[LogOverwrite], history: History) -> list[str]:
    """Report that a conflicting entry and all that follow it were replaced by the leader's (Raft section 5.3)."""
    event = group.first
    single = len(group.notes) == 1
    new_last = f"index {event.first + len(event.terms) - 1} of term {event.terms[-1]}"
    logs = "its log" if single else "their logs"
    text = f"{_node_names(group)} {'overwrites' if single else 'overwrite'} {logs} from index {event.first}"
    return [f"{text}: the last entry was index {event.before} and is now {new_last}"]


def format_committed(group: NoteGroup[CommittedEntry], history: History) -> list[str]:
    event, last = group.first, group.notes[-1].fact.index
    indexes = f"index {event.index}" if event.index == last else f"index {event.index} to {last}"
    return [f"{event.node} commits {indexes} of term {event.term}{last_suffix(group)}"]


def format_members(group: NoteGroup[MembershipChanged], history: History) -> list[str]:
    event = group.first
    text = f"the members are {', '.join(sorted(event.members, key=natural_key))}"
    if event.outgoing:
        text += f", in joint consensus with the old members {', '.join(sorted(event.outgoing, key=natural_key))}"
    apply = "applies" if len({note.fact.node for note in group.notes}) == 1 else "apply"
    return [f"{_node_names(group)} {apply} index {event.index}: {text}{last_suffix(group)}"]


# ---- managers that stop, connections and disks ---------------------------------------------------------------


def format_wedged(group: NoteGroup[StoreWedged], history: History) -> list[str]:
    event = group.first
    action = "cannot transfer leadership because no other manager is active"
    if event.to:
        action = f"transfers leadership to {event.to}"
    return [f"{event.node}'s store was locked by one transaction for more than 30 s: {event.node} {action}"]


def format_leader_unknown(group: NoteGroup[LeaderUnknown], history: History) -> list[str]:
    """Report a manager that cannot catch up, and the only ways out of that state."""
    node = group.first.node
    if _has_applied_nothing(node, group.notes[0].seq, history):
        return [
            f"{node} cannot catch up: it restarted before its log listed any manager",
            f"this lasts until {node} leaves and rejoins",
        ]
    return [
        f"{node} cannot catch up: its log ends before the leader joined",
        f"this lasts until a manager that {node} knows becomes leader, or {node} leaves and rejoins",
    ]


def _has_applied_nothing(node: str, seq: int, history: History) -> bool:
    """Return whether the manager last started without a committed entry, and applied none before the event `seq`."""
    events = history.trace.of(RaftRestarted, EntriesApplied, SnapshotInstalled)
    last = max((r for r in events if r.event.node == node and r.seq < seq), key=lambda r: r.seq, default=None)
    return last is not None and type(last.event) is RaftRestarted and not last.event.commit


def format_panic(group: NoteGroup[ProcessPanicked], history: History) -> list[str]:
    """Report a panic. The reason gets its own line, because it is long and users search for its exact text."""
    event = group.first
    restarts = len(group.notes) - 1
    lines = [f"{event.node}'s engine panics", f"panic: {event.why}"]
    if restarts:
        lines.append(f"restarted {format_times(restarts)} until {format_seconds(group.last_at)}, with the same error")
    if not group.notes[-1].fact.again:
        lines.append("systemd's restart limit is reached: the engine stays off")
    return lines


def format_manager_stopped(group: NoteGroup[ManagerStopped], history: History) -> list[str]:
    """Report the manager's first error, and how often it was restarted with the same error."""
    event = group.first
    restarts = len(group.notes) - 1
    text = f"{event.node}'s manager stops: {event.why.removeprefix('manager stopped: ')}"
    repeated = f"restarted {format_times(restarts)} until {format_seconds(group.last_at)}, with the same error"
    return [text, repeated] if restarts else [text]


def format_node_stopped(group: NoteGroup[NodeStopped], history: History) -> list[str]:
    nodes = list(dict.fromkeys(n.fact.node for n in group.notes))
    return [f"{join_and(nodes, 4)} {'is' if len(nodes) == 1 else 'are'} not active in the swarm: {group.first.why}"]


def format_forced_cluster(group: NoteGroup[NewClusterForced], history: History) -> list[str]:
    event = group.first
    without = f"; {join_and(sorted(event.former, key=natural_key))} must rejoin" if event.former else ""
    command = history.trace[group.root].event if group.root else None
    if type(command) is StepSent and command.verb == "init_swarm" and not command.detail:
        return [f"{event.node} starts another swarm; the checks no longer follow the earlier one"]
    return [f"{event.node} forces a new cluster from its own copy of the state{without}"]


def format_backoff(group: NoteGroup[ConnectionDelayed], history: History) -> list[str]:
    """Report a connection backoff, which explains why the managers do not recover as soon as a fault ends."""
    names = {name for note in group.notes for name in (note.fact.node, note.fact.peer)}
    longest = format_seconds(max(note.fact.wait for note in group.notes))
    if len(group.notes) == 1:
        return [f"{group.first.node} cannot send to {group.first.peer} for another {longest}: connection backoff"]
    return [f"connections between {join_and(sorted(names, key=natural_key))} back off for up to {longest}"]


def format_refused(group: NoteGroup[ConnectionRefused], history: History) -> list[str]:
    """Report a refused certificate and the peers involved, with the reason as it appears in Docker's logs."""
    holder = group.first.holder
    others = {name for note in group.notes for name in (note.fact.node, note.fact.peer)} - {holder}
    return [
        f"{holder}'s certificate is refused: no connection with {join_and(sorted(others, key=natural_key))}",
        group.first.why,
    ]


def format_keys_outdated(group: NoteGroup[GossipKeysOutdated], history: History) -> list[str]:
    """Report outdated gossip keys and their visible effect: published ports lead to fewer tasks."""
    age = format_exact(round(group.first.silent, -6))
    return [
        f"{_node_names(group)} cut off from gossip: no new keys for {age}",
        "load balancers no longer know the tasks on the other side",
    ]


def format_keys_renewed(group: NoteGroup[GossipKeysRenewed], history: History) -> list[str]:
    return [f"{_node_names(group)} back in gossip, with new keys"]


def format_log_repaired(group: NoteGroup[LogRepaired], history: History) -> list[str]:
    return [f"{n.fact.node} truncates a torn record from its log: {n.fact.lost}" for n in group.notes]


def format_snapshot_broken(group: NoteGroup[SnapshotBroken], history: History) -> list[str]:
    return [f"{n.fact.node} cannot read its snapshot at index {n.fact.index} and skips it" for n in group.notes]


def format_ticks_differ(group: NoteGroup[TicksDiffer], history: History) -> list[str]:
    nodes = join_and(sorted({n.fact.node for n in group.notes}, key=natural_key))
    return [f"{nodes} {'uses' if ' ' not in nodes else 'use'} tick settings that differ from the cluster's"]
