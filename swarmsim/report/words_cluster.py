"""The words for nodes and leaders: DOWN and why, READY again and what follows, elections."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from ..api.states import TaskState
from ..api.values import Micros
from ..checks.verdict import seconds
from ..history import History
from ..history.logs import Committed, Overwritten
from ..history.members import gone_members
from ..history.nodes import Role
from ..trace.events import (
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
from .lines import Group
from .notes import (
    Leaderless,
    NodeDisconnected,
    NodeDown,
    NodeReady,
    NodeRemoved,
    NodeRoleChanged,
    NodeUnknown,
)
from .phrases import between, both, comma, exact, spread, times
from .tables import natural

#: Heartbeats are drawn within this of the dispatcher's period, and three may be missed (dispatcher/period.go).
EPSILON: Micros = 500_000
MISSED = 3
#: How long after a node is back its old tasks are looked at.
CLEANING: Micros = 60_000_000


def _nodes(group: Group[Any]) -> str:
    return both(sorted((note.what.node for note in group.notes), key=natural))


def down(group: Group[NodeDown], history: History) -> list[str]:
    beats = [b.event for n in group.notes if (b := _cause(history, n.seq, HeartbeatExpired)) is not None]
    if not beats:
        return [f"{_nodes(group)} marked DOWN: {group.first.event.message}{spread(group)}"]
    silent = between([b.silent for b in beats])
    period = history.heartbeat.at(group.at - beats[0].silent)  # as the node heard it with its last heartbeat
    new = _is_new(period, beats)
    low, high = _limit(period, beats)
    since = f"no contact with {history.nodes.leader.at(group.at) or 'the leader'}" if new else "no heartbeat"
    is_usual = all(low <= b.grace <= high for b in beats)  # a component may choose another limit
    limit = f"{exact(low)} to {exact(high)}" if is_usual else between([b.grace for b in beats])
    text = f"{_nodes(group)} marked DOWN: {since} for {silent} (limit {limit})"
    return [text + spread(group)]


def _is_new(period: Micros, beats: Sequence[HeartbeatExpired]) -> bool:
    """Does the leader wait for a first heartbeat? Then it gives twice as long (dispatcher.go `markNodesUnknown`)."""
    return min(b.grace for b in beats) > MISSED * (period + EPSILON)


def _limit(period: Micros, beats: Sequence[HeartbeatExpired]) -> tuple[Micros, Micros]:
    """The range that the limit is drawn from; without the rule `heartbeat-grace` it is that of one heartbeat."""
    low, high = max(period - EPSILON, 0), period + EPSILON
    beats_missed = MISSED * (2 if _is_new(period, beats) else 1)
    if max(b.grace for b in beats) <= high < MISSED * low:
        beats_missed = 1
    return beats_missed * low, beats_missed * high


def _cause(history: History, seq: int, kind: type) -> Any:
    return next((r for r in history.trace.chain(seq) if type(r.event) is kind), None)


def unknown(group: Group[NodeUnknown], history: History) -> list[str]:
    leader = history.nodes.leader.at(group.last)
    until = f" until {'it registers' if len(group.notes) == 1 else 'they register'}"
    nodes = _all_or_names(group, history)
    return [f"{leader} marks {nodes} UNKNOWN{until}" if leader else f"{nodes} marked UNKNOWN"]


def _all_or_names(group: Group[Any], history: History) -> str:
    count = len(dict.fromkeys(note.what.node for note in group.notes))
    return f"all {count} nodes" if count == len(history.nodes.by_name) > 2 else _nodes(group)


def ready_again(group: Group[NodeReady], history: History) -> list[str]:
    when = {"UNKNOWN": " again", "first": " for the first time"}.get(group.key, "")
    text = f"{_all_or_names(group, history)} READY{when}{spread(group)}"
    old = _old_tasks(group, history)
    if not old:
        return [text]
    names = sorted((name for name, _, _ in old), key=natural)
    states = both([state for _, state, _ in old])
    what = f"old {comma(names)}" if len(names) <= 4 else f"{len(names)} old tasks"
    owner = "its" if len(group.notes) == 1 else "their"
    become = "become" if len(names) > 1 else "becomes"
    return [f"{text}; {owner} {what} {become} {states} at {old[-1][2] / 1e6:.1f} s"]


def _old_tasks(group: Group[NodeReady], history: History) -> list[tuple[str, str, Micros]]:
    """(name, state, when) of tasks that were replaced while their node was away, and are now reported to be over."""
    nodes = {note.what.node for note in group.notes}
    out = []
    for life in history.tasks.by_id.values():
        was = life.at(group.at)
        if was is None or was.node not in nodes or was.desired < TaskState.SHUTDOWN or was.now > TaskState.RUNNING:
            continue
        over = next((r for r in life.events if r.at > group.at and r.event.now > TaskState.RUNNING), None)
        if over is not None and over.at <= group.at + CLEANING:
            out.append((was.name, over.event.now.name, over.at))
    return sorted(out, key=lambda task: task[2])


def removed(group: Group[NodeRemoved], history: History) -> list[str]:
    now = {note.what.node: history.nodes.by_name[note.what.node].event for note in group.notes}
    if all((new := now[note.what.node]) is not None and new.id != note.what.event.id for note in group.notes):
        return [f"the old {both(list(now), 4)} removed from the swarm; the node that rejoined under that name stays"]
    return [f"{_nodes(group)} removed from the swarm"]


def role(group: Group[NodeRoleChanged], history: History) -> list[str]:
    is_now, s = ("is now a", "") if len(group.notes) == 1 else ("are now", "s")
    return [f"{_nodes(group)} {is_now} {group.key.lower()}{s}"]


def disconnected(group: Group[NodeDisconnected], history: History) -> list[str]:
    return [f"{_nodes(group)} DISCONNECTED: {group.first.event.message}"]


# ---- leaders ---------------------------------------------------------------------------------------------


def elected(group: Group[BecameLeader], history: History) -> list[str]:
    e = group.notes[-1].what
    if len(group.notes) > 1:
        terms = [note.what.term for note in group.notes]
        return [f"{_nodes(group)} elected {times(len(terms))}, in terms {min(terms)} to {max(terms)}{spread(group)}"]
    voters = [
        r.event.node
        for r in history.trace.of(VoteGranted)
        if r.event.term == e.term and r.event.candidate == e.node and r.at <= group.last
    ]
    if not voters:
        return [f"{e.node} becomes leader in term {e.term} without any votes{_gap(group, history)}"]
    return [f"{e.node} elected in term {e.term} by {both(sorted(voters), 5)}{_gap(group, history)}"]


def _gap(group: Group[BecameLeader], history: History) -> str:
    """How long nobody led; or who still believes that it does."""
    leader, at = history.nodes.leader, group.last
    since = next((t for t, name in reversed(list(zip(leader.times, leader.values, strict=True))) if t < at and name), 0)
    lost = next((t for t, name in zip(leader.times, leader.values, strict=True) if since < t < at and not name), None)
    if lost is not None:
        return f", {seconds(at - lost)} without a leader"
    leading = [m.name for m in history.nodes.managers() if m.on.at(at) and m.role.at(at) is Role.LEADER]
    others = [name for name in leading if name != group.notes[-1].what.node]
    return f"; {both(others)} still {'acts' if len(others) == 1 else 'act'} as leader" if others else ""


def candidate(group: Group[BecameCandidate], history: History) -> list[str]:
    terms = sorted({note.what.term for note in group.notes})
    said = f"term {terms[0]}" if len(terms) == 1 else f"terms {terms[0]} to {terms[-1]}"
    s = "s" if len({note.what.node for note in group.notes}) == 1 else ""
    text = f"{_nodes(group)} ask{s} for votes in {said} but get{s} no majority{spread(group)}"
    return [text, *_refusals(group, history)]


def _refusals(group: Group[BecameCandidate], history: History) -> list[str]:
    """Who said no, and why; of many elections the first."""
    asked = {(note.what.node, note.what.term) for note in group.notes[:1]}
    reasons: dict[str, list[str]] = {}
    for r in history.trace.of(VoteRefused):
        if (r.event.candidate, r.event.term) in asked:
            reasons.setdefault(r.event.why, []).append(r.event.node)
    said = []
    for why, nodes in reasons.items():
        one = len(nodes) == 1
        nodes.sort(key=natural)
        said.append(f"{both(nodes, 5)} refuse{'s' * one}: {why if one else why.replace('itself', 'themselves')}")
    return ["; ".join(said)] if said else []


def stepped_down(group: Group[SteppedDown], history: History) -> list[str]:
    e = group.notes[-1].what
    none = "; no leader" if not history.nodes.leader.at(group.last) else ""
    if len(group.notes) > 1:
        reasons = both(sorted({note.what.why for note in group.notes}))
        return [f"{_nodes(group)} stepped down {times(len(group.notes))}: {reasons}{spread(group)}{none}"]
    gone = gone_members(history.trace, group.notes[-1].seq) if none else ""
    return [f"{e.node} steps down: {e.why}{none}", *([gone] if gone else [])]


def leaderless(group: Group[Leaderless], history: History) -> list[str]:
    return ["no leader"]


def overwritten(group: Group[Overwritten], history: History) -> list[str]:
    """An entry in conflict with a leader's is replaced, with all that followed it (Raft section 5.3)."""
    e = group.first
    alone = len(group.notes) == 1
    now = f"index {e.first + len(e.terms) - 1} of term {e.terms[-1]}"
    whose = "its log" if alone else "their logs"
    text = f"{_nodes(group)} overwrite{'s' * alone} {whose} from index {e.first}"
    return [f"{text}: the last entry was index {e.before} and is now {now}"]


def committed(group: Group[Committed], history: History) -> list[str]:
    e, last = group.first, group.notes[-1].what.index
    what = f"index {e.index}" if e.index == last else f"index {e.index} to {last}"
    return [f"{e.node} commits {what} of term {e.term}{spread(group)}"]


def members(group: Group[MembershipChanged], history: History) -> list[str]:
    e = group.first
    now = f"the members are {', '.join(sorted(e.members, key=natural))}"
    if e.outgoing:
        now += f", in joint consensus with the old members {', '.join(sorted(e.outgoing, key=natural))}"
    apply = "applies" if len({note.what.node for note in group.notes}) == 1 else "apply"
    return [f"{_nodes(group)} {apply} index {e.index}: {now}{spread(group)}"]


# ---- managers that end, and what their disks hold ------------------------------------------------------------


def wedged(group: Group[StoreWedged], history: History) -> list[str]:
    e = group.first
    to = f"transfers leadership to {e.to}" if e.to else "cannot transfer leadership because no other manager is active"
    return [f"{e.node}'s store was locked by one transaction for more than 30 s: {e.node} {to}"]


def leader_unknown(group: Group[LeaderUnknown], history: History) -> list[str]:
    """What it waits for, too: nothing else helps."""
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
    """Did its manager last start without a committed entry, and get none before the event `seq`?"""
    events = history.trace.of(RaftRestarted, EntriesApplied, SnapshotInstalled)
    last = max((r for r in events if r.event.node == node and r.seq < seq), key=lambda r: r.seq, default=None)
    return last is not None and type(last.event) is RaftRestarted and not last.event.commit


def panicked(group: Group[ProcessPanicked], history: History) -> list[str]:
    """The reason stands on a line of its own: it is long, and the words that people search for."""
    e = group.first
    again = len(group.notes) - 1
    lines = [f"{e.node}'s engine panics", f"panic: {e.why}"]
    if again:
        lines.append(f"restarted {times(again)} until {seconds(group.last)}, with the same error")
    if not group.notes[-1].what.again:
        lines.append("systemd's restart limit is reached: the engine stays off")
    return lines


def manager_stopped(group: Group[ManagerStopped], history: History) -> list[str]:
    """What it says at the first time, and how often it was started again to say it again."""
    e = group.first
    again = len(group.notes) - 1
    text = f"{e.node}'s manager stops: {e.why.removeprefix('manager stopped: ')}"
    return [text] + ([f"restarted {times(again)} until {seconds(group.last)}, with the same error"] if again else [])


def node_stopped(group: Group[NodeStopped], history: History) -> list[str]:
    nodes = list(dict.fromkeys(n.what.node for n in group.notes))
    return [f"{both(nodes, 4)} {'is' if len(nodes) == 1 else 'are'} not active in the swarm: {group.first.why}"]


def forced(group: Group[NewClusterForced], history: History) -> list[str]:
    e = group.first
    without = f"; {both(sorted(e.former, key=natural))} must rejoin" if e.former else ""
    command = history.trace[group.root].event if group.root else None
    if type(command) is StepSent and command.verb == "init_swarm" and not command.detail:
        return [f"{e.node} starts another swarm; the checks no longer follow the earlier one"]
    return [f"{e.node} forces a new cluster from its own copy of the state{without}"]


def delayed(group: Group[ConnectionDelayed], history: History) -> list[str]:
    """Why the managers do not recover as soon as the fault is over."""
    names = {name for note in group.notes for name in (note.what.node, note.what.peer)}
    longest = seconds(max(note.what.wait for note in group.notes))
    if len(group.notes) == 1:
        return [f"{group.first.node} cannot send to {group.first.peer} for another {longest}: connection backoff"]
    return [f"connections between {both(sorted(names, key=natural))} back off for up to {longest}"]


def refused(group: Group[ConnectionRefused], history: History) -> list[str]:
    """Whose certificate does not pass, and with whom; the reason is what the logs say."""
    holder = group.first.holder
    others = {name for note in group.notes for name in (note.what.node, note.what.peer)} - {holder}
    return [
        f"{holder}'s certificate is refused: no connection with {both(sorted(others, key=natural))}",
        group.first.why,
    ]


def keys_outdated(group: Group[GossipKeysOutdated], history: History) -> list[str]:
    """And what users see of it: published ports lead to fewer tasks."""
    age = exact(round(group.first.silent, -6))
    return [
        f"{_nodes(group)} cut off from gossip: no new keys for {age}",
        "load balancers no longer know the tasks on the other side",
    ]


def keys_renewed(group: Group[GossipKeysRenewed], history: History) -> list[str]:
    return [f"{_nodes(group)} back in gossip, with new keys"]


def log_repaired(group: Group[LogRepaired], history: History) -> list[str]:
    return [f"{n.what.node} truncates a torn record from its log: {n.what.lost}" for n in group.notes]


def snapshot_broken(group: Group[SnapshotBroken], history: History) -> list[str]:
    return [f"{n.what.node} cannot read its snapshot at index {n.what.index} and skips it" for n in group.notes]


def ticks_differ(group: Group[TicksDiffer], history: History) -> list[str]:
    nodes = both(sorted({n.what.node for n in group.notes}, key=natural))
    return [f"{nodes} {'uses' if ' ' not in nodes else 'use'} tick settings that differ from the cluster's"]
