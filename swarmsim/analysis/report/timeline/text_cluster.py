"""Writes the timeline text about nodes, elections and managers that stop.

Each `format_` function takes a group of notes (the facts on one line), and returns that line and any lines below it.
"""

from collections.abc import Iterable, Sequence
from typing import Any

from swarmsim.analysis.history import History
from swarmsim.analysis.history.logs import LOST, CommittedEntry, LogOverwrite
from swarmsim.analysis.history.members import gone_members
from swarmsim.analysis.history.nodes import RaftRole
from swarmsim.analysis.history.replication import PROMPT_IN_SWARM
from swarmsim.analysis.history.silences import NoVote, Silences
from swarmsim.api.grouping import group_pairs
from swarmsim.api.values import Micros
from swarmsim.text import format_exact, format_range, format_seconds, join_and, natural_key
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded
from ..phrases import for_count
from .lines import Detail, NoteGroup, format_plain, sentence, times_suffix
from .notes import NodeDown, NodeReady, NodeRemoved, NodeUnknown
from .text_raft import format_quorum, number_range, unheard_reasons, vote_reasons

#: `HEARTBEAT_JITTER` varies the dispatcher's heartbeat period. A node is marked DOWN after `GRACE_MULTIPLIER` periods
#: without a heartbeat (dispatcher/period.go).
HEARTBEAT_JITTER: Micros = 500_000
GRACE_MULTIPLIER = 3
#: Plain words for the reasons in `SteppedDown`. The trace keeps its own, because they are part of the digest.
_STEP_DOWN_REASONS = {
    "higher term": "a newer election has begun",
    "no quorum heard in an election timeout": "it no longer hears from a majority",
}


def _join_sorted(names: Iterable[str]) -> str:
    return join_and(sorted(names, key=natural_key))


def _node_names(group: NoteGroup[Any]) -> str:
    return _join_sorted(fact.node for fact in group.facts)


def _node_count(group: NoteGroup[Any]) -> int:
    return len({fact.node for fact in group.facts})


def format_down(group: NoteGroup[NodeDown], history: History) -> list[str]:
    recorded = [expiry for note in group.notes if (expiry := _find_expiry(history, note.seq)) is not None]
    expiries = [expiry.event for expiry in recorded]
    if not expiries:
        return format_plain(group, history)
    silent = format_range([expiry.silent for expiry in expiries])
    graces = [expiry.grace for expiry in expiries]
    period = history.heartbeat.at(recorded[0].at - expiries[0].silent)  # the period in the last heartbeat response
    low, high = _grace_range(period, graces)
    leader = history.nodes.leader.at(group.at) or "the leader"
    symptom = f"last heartbeat {silent} ago"
    why = f"{for_count(_node_count(group), 'its', 'their')} heartbeats have stopped"
    if _is_first_heartbeat(period, graces):
        symptom = f"no contact with {leader} for {silent}"
        why = f"{for_count(_node_count(group), 'it has', 'they have')} not registered with the new leader"
    if group.notes[0].at - recorded[0].at >= PROMPT_IN_SWARM:
        text = f"{sentence(group, history, message='')}: this write from {format_seconds(recorded[0].at)}"
        return [f"{text} is committed only now"]
    is_usual = all(low <= grace <= high for grace in graces)  # a component may choose another limit
    limit = (
        f"random timeout {format_exact(low)} to {format_exact(high)}" if is_usual else f"timeout {format_range(graces)}"
    )
    text = f"{sentence(group, history, message='')}, as {why}{times_suffix(group, history)}"
    return [text, *unheard_reasons(recorded, history), Detail(f"{symptom} ({limit})")]


def _is_first_heartbeat(period: Micros, graces: Sequence[Micros]) -> bool:
    """Return whether these are the doubled limits of a first heartbeat (dispatcher.go `markNodesUnknown`)."""
    return min(graces) > GRACE_MULTIPLIER * (period + HEARTBEAT_JITTER)


def _grace_range(period: Micros, graces: Sequence[Micros]) -> tuple[Micros, Micros]:
    """Return the range from which these heartbeat limits were drawn."""
    low, high = max(period - HEARTBEAT_JITTER, 0), period + HEARTBEAT_JITTER
    if max(graces) <= high < GRACE_MULTIPLIER * low:  # the rule `heartbeat-grace` is disabled, so the limit is a period
        return low, high
    periods = GRACE_MULTIPLIER * (2 if _is_first_heartbeat(period, graces) else 1)
    return periods * low, periods * high


def _find_expiry(history: History, seq: int) -> Recorded | None:
    return next((r for r in history.trace.chain(seq) if type(r.event) is ev.HeartbeatExpired), None)


def format_unknown(group: NoteGroup[NodeUnknown], history: History) -> list[str]:
    text = sentence(group, history, node=_all_or_names(group, history), message="")
    return [f"{text} until {for_count(len(group.notes), 'it registers', 'they register')} with the new leader"]


def _all_or_names(group: NoteGroup[Any], history: History) -> str:
    count = _node_count(group)
    return f"all {count} nodes" if count > 2 and count == len(history.nodes.by_name) else _node_names(group)


def format_ready(group: NoteGroup[NodeReady], history: History) -> list[str]:
    when = {"UNKNOWN": " again", "first": " for the first time"}.get(group.key, "")
    text = sentence(group, history, node=_all_or_names(group, history), message="")
    return [text + when + times_suffix(group, history)]


def format_joined(group: NoteGroup[ev.NodeChanged], history: History) -> list[str]:
    hosts = _join_sorted(fact.node.partition("~")[0] for fact in group.facts)  # `w1~2` is the second node of w1
    return [f"accepts the {group.key.lower()} join token of {hosts}"]


def format_removed(group: NoteGroup[NodeRemoved], history: History) -> list[str]:
    """Report removed nodes. Say so if each has already been replaced by a node with the same name."""
    for fact in group.facts:
        writes = (r.event for r in history.trace.of(ev.NodeChanged) if r.event.node == fact.node)
        earlier = {write.id: write for write in writes if write.index <= fact.event.index}  # the oldest node first
        newest = next(reversed(earlier.values()), fact.event)
        if newest.id == fact.event.id or newest.action == "REMOVE":
            return [sentence(group, history)]
    names = join_and([fact.node for fact in group.facts], 4)
    return [f"removes the old node {names}; the node that rejoined under that name stays"]


# ---- leaders ---------------------------------------------------------------------------------------------


def format_elected(group: NoteGroup[ev.BecameLeader], history: History) -> list[str]:
    event = group.first
    if len(group.notes) > 1:
        return format_plain(group, history, term="")
    votes = (r.event for r in history.trace.of(ev.VoteGranted) if r.at <= group.at)
    voters = {vote.node for vote in votes if vote.term == event.term and vote.candidate == event.node}
    adopted = [r.event for r in history.trace.of(ev.ConfigurationAdopted) if r.seq < group.seq]
    if own := next((e for e in reversed(adopted) if e.node == event.node), None):
        voters &= {*own.members, *own.outgoing}  # a removed server does not count its own vote
    # The trace does not say when a vote arrives. So only the leader's own, the deciding one and needed ones are known.
    is_quorum, cause = history.derived(Silences).membership.at(group.at).is_quorum, history.trace[group.seq].cause
    last = history.trace[cause].event.node if cause and type(history.trace[cause].event) is ev.VoteGranted else ""
    known = sorted(name for name in voters if name in (event.node, last) or not is_quorum(voters - {name}))
    support = f"with the {for_count(len(known), 'vote', 'votes')} of {join_and(known, 5)}"
    if len(known) < len(voters) and not is_quorum(known):
        support = f"when the vote of {last} completes a majority" if last else "with a majority of the votes"
    return [
        f"{sentence(group, history)} {support if voters else 'without any votes'}",
        *_leadership_lines(group, history),
    ]


def _leadership_lines(group: NoteGroup[ev.BecameLeader], history: History) -> list[str]:
    """Say how long the swarm had no leader, or which other managers still act as leader."""
    at = group.at
    changes = list(zip(history.nodes.leader.times, history.nodes.leader.values, strict=True))
    previous_election = next((time for time, leader in reversed(changes) if time < at and leader), 0)
    lost_at = next((time for time, leader in changes if previous_election < time < at and not leader), None)
    if lost_at is not None:
        return [Detail(f"after {format_seconds(at - lost_at)} without a leader")]
    leading = [m.name for m in history.nodes.managers() if m.on.at(at) and m.role.at(at) is RaftRole.LEADER]
    others = [name for name in leading if name != group.notes[-1].fact.node]
    return [f"{join_and(others)} still {for_count(len(others), 'acts', 'act')} as leader"] if others else []


def format_candidate(group: NoteGroup[ev.BecameCandidate], history: History) -> list[str]:
    term_text = number_range(sorted({fact.term for fact in group.facts}), "term", "terms")
    unwritten = {stop.cause for stop in history.trace.of(ev.ManagerStopped) if stop.event.disk_problem == "full"}
    if all(note.seq in unwritten for note in group.notes):
        return [f"{_node_names(group)} cannot start an election in {term_text}, because the disk is full"]
    text = f"{sentence(group, history, term='', asked_by='')} in {term_text} but gets no majority"
    reasons = vote_reasons([history.trace[note.seq] for note in group.notes], history)
    if len(group.notes) > 1:
        return [text, *reasons]
    return [f"{text}: {'; '.join(reasons)}" if reasons else text, *_vote_refusals(group, history)]


def _vote_refusals(group: NoteGroup[ev.BecameCandidate], history: History) -> list[str]:
    """Describe where the logs end that are newer than the candidate's."""
    refusals = (r.event for r in history.trace.of(ev.VoteRefused) if r.event.candidate == group.first.node)
    missing = history.derived(Silences).missing_votes(history.trace[group.seq])
    newer = [name for name, (why, _) in missing.items() if why in (NoVote.OLDER_LOG, NoVote.REFUSED)]
    ends = group_pairs((e.why, e.node) for e in refusals if e.term == group.first.term and e.node in newer)
    texts = []
    for why, nodes in ends.items():
        reason = for_count(len(nodes), f"refuses: {why}", f"refuse: {why.replace('its log ends', 'their logs end')}")
        texts.append(f"{_join_sorted(nodes)} {reason}")
    return [text if history.is_raft_only else Detail(text) for text in texts]


def format_stepped_down(group: NoteGroup[ev.SteppedDown], history: History) -> list[str]:
    gone = "" if history.nodes.leader.at(group.at) else gone_members(history.trace, group.seq)
    is_one_term = len({fact.peer_term for fact in group.facts}) == 1
    why = join_and([_step_down_reason(fact, is_one_term, history) for fact in group.facts])
    return [*format_plain(group, history, term="", why=why, peer=""), *([gone] if gone else [])]


def _step_down_reason(event: ev.SteppedDown, with_term: bool, history: History) -> str:
    successor = history.derived(_handovers).get((event.node, event.peer_term))
    if successor:
        return f"it hands the leadership over to {successor}"
    if event.peer:
        return f"{event.peer} has the higher term {event.peer_term}" if with_term else f"{event.peer} has a higher term"
    return _STEP_DOWN_REASONS.get(event.why, event.why)


def _handovers(history: History) -> dict[tuple[str, int], str]:
    """Return each successor, by the leader that chose it and the term of its election."""
    candidacies = (recorded.event for recorded in history.trace.of(ev.BecameCandidate))
    return {(e.asked_by, e.term): e.node for e in candidacies if e.asked_by}


def format_overwritten(group: NoteGroup[LogOverwrite], history: History) -> list[str]:
    """Report that a conflicting entry and all that follow it were replaced by the leader's (Raft section 5.3)."""
    event = group.first
    overwrite = for_count(len(group.notes), "overwrites its log", "overwrite their logs")
    text = f"{_node_names(group)} {overwrite} from index {event.first}"
    by_term = group_pairs((term, index) for index, term in event.lost.items())
    lost = [_format_entries(indexes, term, history) for term, indexes in by_term.items()]
    if not lost:
        return [text]
    were = for_count(len(event.lost), "was", "were")
    losses = {(anomaly.server, anomaly.at) for anomaly in history.logs.anomalies if anomaly.kind == LOST}
    is_loss = (event.node, event.recorded.at) in losses
    outcome = "although that loses a committed entry" if is_loss else f"which {were} never committed"
    if history.is_raft_only:
        return [f"{text}, losing {join_and(lost)}{'' if is_loss else f', {outcome}'}"]
    replace = for_count(_node_count(group), "replaces its", "replace their")
    return [f"{_node_names(group)} {replace} {join_and(lost)}, {outcome}"]


def _format_entries(indexes: Sequence[int], term: int, history: History) -> str:
    """Describe consecutive entries of one term, with the proposals that the trace gives as their causes."""
    text = number_range(indexes)
    text += f" of term {term}" if term else ""
    proposed = {r.seq: r.event.detail for r in history.trace.of(ev.StepSent) if r.event.verb == "propose"}
    writes = (r for r in history.trace.of(ev.EntriesAppended) if proposed.get(r.cause))
    values = [proposed[r.cause] for r in writes if r.event.terms[0] == term and r.event.first in indexes]
    if not values:
        return text
    if len(values) < len(indexes):  # a write of several proposals has only the first as its cause
        return f"{text} (including the proposal of {join_and(values)})"
    return f"{text} ({join_and(values)})"


def format_committed(group: NoteGroup[CommittedEntry], history: History) -> list[str]:
    """Report the entries of a commit's last term. Those of earlier terms are only committed with them."""
    applied = group.facts[-1].recorded.event
    term = applied.terms[-1]
    own = [fact.index for fact in group.facts if fact.term == term] or [applied.first + len(applied.terms) - 1]
    text = f"{applied.node} commits index {own[0]}{f' to {own[-1]}' if len(own) > 1 else ''} of term {term}"
    earlier = [fact.index for fact in group.facts if fact.term != term]
    return [f"{text}, and with that the older {number_range(earlier)}" if earlier else text]


def format_members(group: NoteGroup[ev.MembershipChanged], history: History) -> list[str]:
    event = group.first
    text = sentence(group, history, members=", ".join(sorted(event.members, key=natural_key)))
    if event.outgoing:
        text += f", in joint consensus with the old members {', '.join(sorted(event.outgoing, key=natural_key))}"
        return [text]
    return [text, format_quorum(event.members)]


# ---- managers that stop, connections and disks ---------------------------------------------------------------


def format_wedged(group: NoteGroup[ev.StoreWedged], history: History) -> list[str]:
    stuck = [] if group.first.to else ["it cannot transfer leadership because no other manager is active"]
    return [*format_plain(group, history), *stuck]


def format_leader_unknown(group: NoteGroup[ev.LeaderUnknown], history: History) -> list[str]:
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
    events = history.trace.of(ev.RaftRestarted, ev.EntriesApplied, ev.SnapshotInstalled)
    last = max((r for r in events if r.event.node == node and r.seq < seq), key=lambda r: r.seq, default=None)
    return last is not None and type(last.event) is ev.RaftRestarted and not last.event.commit


def format_panic(group: NoteGroup[ev.ProcessPanicked], history: History) -> list[str]:
    """Report a panic. The reason gets its own line, because it is long and users search for its exact text."""
    event = group.first
    lines = [*format_plain(group, history, why=""), f"panic: {event.why}"]
    if not group.notes[-1].fact.again:
        lines.append("systemd's restart limit is reached: the engine stays off")
    return lines


def format_manager_stopped(group: NoteGroup[ev.ManagerStopped], history: History) -> list[str]:
    return format_plain(group, history, why=group.first.why.removeprefix("manager stopped: "))


def format_forced_cluster(group: NoteGroup[ev.NewClusterForced], history: History) -> list[str]:
    event = group.first
    without = f"; {_join_sorted(event.former)} must rejoin" if event.former else ""
    command = history.trace[group.root].event if group.root else None
    if type(command) is ev.StepSent and command.verb == "init_swarm" and command.variant != "force":
        return [f"{event.node} starts another swarm; the checks no longer follow the earlier one"]
    return [f"{event.node} forces a new cluster from its own copy of the state{without}"]


def format_backoff(group: NoteGroup[ev.ConnectionDelayed], history: History) -> list[str]:
    """Report a connection backoff, which explains why the managers do not recover as soon as a fault ends."""
    names = {name for fact in group.facts for name in (fact.node, fact.peer)}
    longest = format_seconds(max(fact.wait for fact in group.facts))
    if len(group.notes) == 1:
        return [f"{group.first.node} cannot send to {group.first.peer} for another {longest}: connection backoff"]
    return [f"connections between {_join_sorted(names)} back off for up to {longest}"]


def format_refused(group: NoteGroup[ev.ConnectionRefused], history: History) -> list[str]:
    """Report a refused certificate and the peers involved, with the reason as it appears in Docker's logs."""
    holder = group.first.holder
    others = {name for fact in group.facts for name in (fact.node, fact.peer)} - {holder}
    return [f"{holder}'s certificate is refused: no connection with {_join_sorted(others)}", group.first.why]


def format_keys_outdated(group: NoteGroup[ev.GossipKeysOutdated], history: History) -> list[str]:
    """Report outdated gossip keys and their visible effect: published ports lead to fewer tasks."""
    age = format_exact(round(group.first.silent, -6))
    effect = "load balancers no longer know the tasks on the other side"
    outlook = "after a reconnect, this lasts until the next key rotation or an engine restart"
    return [f"{_node_names(group)} cut off from gossip: no new keys for {age}", effect, outlook]
