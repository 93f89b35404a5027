"""Writes the timeline text about Raft's logs and members, and the reasons for missing votes and heartbeats."""

from collections.abc import Callable, Iterable, Sequence
from typing import Any

from swarmsim.analysis.history import History
from swarmsim.analysis.history.entries import format_step
from swarmsim.analysis.history.members import quorum_size
from swarmsim.analysis.history.replication import CatchUp, Write
from swarmsim.analysis.history.silences import MissingVote, NoVote, Silences, why_unheard
from swarmsim.api.grouping import group_pairs
from swarmsim.text import format_seconds, join_and, natural_key
from swarmsim.trace import events as ev
from swarmsim.trace.partitions import CONTROL
from swarmsim.trace.recorder import Recorded
from ..phrases import for_count
from .lines import NoteGroup
from .raft_notes import CommittedLate, GroupChanged, LeaderBackoff, NewRoles, WriteStalled

#: Each reason for one voter, and for several.
_NO_VOTE_TEXTS = {
    NoVote.OFF: ("{voters} is off", "{voters} are off"),
    NoVote.CUT_OFF: ("it is cut off from {voters}",) * 2,
    NoVote.OLDER_LOG: (
        "{voters} refuses, as {candidate}'s log is older",
        "{voters} refuse, as {candidate}'s log is older",
    ),
    NoVote.VOTED: ("{voters} refuses, as it voted for {choice}", "{voters} refuse, as they voted for {choice}"),
    NoVote.HAS_LEADER: (
        "{voters} refuses, as it already follows the leader of that term",
        "{voters} refuse, as they already follow the leader of that term",
    ),
    NoVote.REFUSED: ("{voters} refuses", "{voters} refuse"),
    NoVote.TOO_LATE: ("the vote of {voters} does not arrive in time", "the votes of {voters} do not arrive in time"),
    NoVote.BACKOFF: ("a connection backoff keeps it from {voters}",) * 2,
    NoVote.HEALTH_CHECK: (
        "{voters} drops the request, as {candidate} fails to answer a health check within 2 s",
        "{voters} drop the request, as {candidate} fails to answer a health check within 2 s",
    ),
    NoVote.LEASE: (
        "{voters} ignores the request, as a leader was recently active",
        "{voters} ignore the request, as a leader was recently active",
    ),
    NoVote.LATER_TERM: ("{voters} is already in a later term", "{voters} are already in a later term"),
    NoVote.UNKNOWN: ("{voters} does not answer", "{voters} do not answer"),
}


def _names(names: Iterable[str]) -> str:
    return join_and(sorted(names, key=natural_key), 5)


def number_range(numbers: Sequence[int], singular: str = "entry", plural: str = "entries") -> str:
    """Return `entry 4`, `entries 4 to 6`, or a list if the numbers have gaps."""
    if len(numbers) > 1 and numbers[-1] - numbers[0] == len(numbers) - 1:
        return f"{plural} {numbers[0]} to {numbers[-1]}"
    return f"{for_count(len(numbers), singular, plural)} {join_and([str(number) for number in numbers], 4)}"


def format_quorum(members: Sequence[str]) -> str:
    return f"the quorum is {quorum_size(len(members))} of {len(members)}"


def _entries(writes: Sequence[Write], history: History) -> str:
    """Name the entries, and the content of a single one if its cause gives that."""
    text, appended = number_range([write.index for write in writes]), writes[0].appended
    if len(writes) > 1 or len(appended.event.terms) > 1 or not appended.cause:
        return text
    cause = history.trace[appended.cause].event
    if type(cause) is ev.StepSent:
        content = cause.detail if cause.verb == "propose" else format_step(cause)
        return f"{text} ({content})" if content else text
    return f"{text} ({cause.node} is DOWN)" if type(cause) is ev.HeartbeatExpired else text


def format_stalled(group: NoteGroup[WriteStalled], history: History) -> list[str]:
    writes = [fact.write for fact in group.facts]
    first, it = writes[0], for_count(len(writes), "it", "them")
    others = set(first.stored_by) - {first.leader}
    store = f"{_names(others)} {for_count(len(others), 'stores', 'store')} {it}"
    if not others:
        outcome = f"no other {'server' if history.is_raft_only else 'manager'} stores {it}"
    elif history.derived(Silences).membership.at(first.appended.at).is_quorum(first.stored_by):
        outcome = f"does not commit {it}, although {store}"
    else:
        outcome = f"only {store} too, which is no majority"
    return [f"{first.leader} appends {_entries(writes, history)}, but {outcome}"]


def format_late_commit(group: NoteGroup[CommittedLate], history: History) -> list[str]:
    writes = [fact.write for fact in group.facts]
    first, commit = writes[0], group.notes[0]
    delay = format_seconds(commit.at - first.appended.at)
    text = f"{history.trace[commit.seq].event.node} commits {_entries(writes, history)} of term {first.term}"
    return [f"{text}, {delay} after {for_count(len(writes), 'it', 'the first')} was appended"]


def format_catch_up(group: NoteGroup[CatchUp], history: History) -> list[str]:
    events = group.events(history)
    node, is_new = events[0].node, group.first.is_new
    text = f"{group.first.leader} sends {'the new member ' if is_new else ''}{node}"
    snapshot = max((e.index for e in events if type(e) is ev.SnapshotInstalled), default=0)
    appends = (e for e in events if type(e) is ev.EntriesAppended)
    count = len({index for e in appends for index in range(e.first, e.first + len(e.terms)) if index > snapshot})
    entries = for_count(count, "entry", f"{count} entries")
    if not snapshot:
        return [f"{text} the {entries} that it {'lacks' if is_new else 'missed'}"]
    lines = [f"{text} a snapshot up to entry {snapshot}" + (f", and the next {entries}" if count else "")]
    if not is_new:
        lines.append(f"{group.first.leader} has discarded entries that {node} lacks")
    if replaced := [write.index for fact in group.facts for write in fact.replaced]:
        lines.append(f"that replaces {node}'s uncommitted {number_range(replaced)}")
    return lines


def format_group_changed(group: NoteGroup[GroupChanged], history: History) -> list[str]:
    event, removed, added = group.first
    changes = [f"{_names(names)} {verb}" for names, verb in ((added, "joins"), (removed, "leaves")) if names]
    return [f"{join_and(changes)} the Raft group: {format_quorum(event.members)} now"]


def format_leader_backoff(group: NoteGroup[LeaderBackoff], history: History) -> list[str]:
    """Report the longest wait of the leader's own messages, or else of the answers that it needs."""
    facts = [fact for fact in group.facts if fact.event.node == fact.leader] or group.facts
    wait = format_seconds(max(fact.event.wait for fact in facts))
    senders, receivers = {fact.event.node for fact in facts}, {fact.event.peer for fact in facts}
    text = f"{_names(receivers)} {for_count(len(receivers), 'hears', 'hear')} nothing from {_names(senders)}"
    return [f"{text} for {for_count(len(facts), 'another', 'up to')} {wait}: connection backoff"]


def format_new_roles(group: NoteGroup[NewRoles], history: History) -> list[str]:
    texts = [
        f"{_names(names)} {for_count(len(names), f'is now a {role}', f'are now {role}s')} in term {term}"
        for (role, term), names in group.first.nodes.items()
    ]
    return ["; ".join(texts)]


def format_vain_pre_vote(group: NoteGroup[ev.BecamePreCandidate], history: History) -> list[str]:
    nodes = {fact.node for fact in group.facts}
    text = for_count(
        len(nodes), "asks for pre-votes but gets no majority, so its", "ask for pre-votes in vain, so their"
    )
    rounds = f"in {len(group.facts)} rounds, " if len(group.facts) > len(nodes) else ""
    return [f"{rounds}{_names(nodes)} {text} term stays {group.first.term}"]


def vote_reasons(candidacies: Sequence[Recorded], history: History) -> list[str]:
    """Return why one candidate lacked votes. Each kind of reason comes once, with its term unless it holds for all."""
    elections = [_reasons_of(candidacy, history) for candidacy in candidacies]
    texts: dict[NoVote, str] = {}
    for candidacy, reasons in zip(candidacies, elections, strict=True):
        for why, text in reasons.items():
            if why not in texts:
                is_common = all(other.get(why) == text for other in elections)
                texts[why] = text if is_common else f"in term {candidacy.event.term}, {text}"
    return list(texts.values())


def _reasons_of(candidacy: Recorded, history: History) -> dict[NoVote, str]:
    missing = history.derived(Silences).missing_votes(candidacy)
    by_reason: dict[MissingVote, list[str]] = group_pairs((reason, name) for name, reason in missing.items())
    texts = []
    for (why, choice), voters in sorted(by_reason.items(), key=lambda item: item[0].why.value):
        choice = for_count(len(voters), choice, choice.replace("itself", "themselves"))
        template = for_count(len(voters), *_NO_VOTE_TEXTS[why])
        texts.append((why, template.format(voters=_names(voters), choice=choice, candidate=candidacy.event.node)))
    return {why: "; ".join(same) for why, same in group_pairs(texts).items()}


def unheard_reasons(expiries: Sequence[Recorded], history: History) -> list[str]:
    """Return why the leader heard nothing from those of the nodes that were healthy."""
    reasons = []
    for expiry in expiries:
        cause = why_unheard(history, expiry)
        if cause is not None and type(cause.event) is ev.ConnectionDelayed:
            reasons.append(("cut off from the leader by a connection backoff", expiry.event.node))
        elif cause is not None:
            reasons.append((_search_text(cause, expiry, history), expiry.event.node))
    by_text = group_pairs(dict.fromkeys(reasons))
    return [f"{_names(nodes)} {for_count(len(nodes), 'is', 'are')} up, but {text}" for text, nodes in by_text.items()]


def _search_text(failure: Recorded, expiry: Recorded, history: History) -> str:
    """Describe an agent's search for a manager. A manager's agent asks only its own (`swarm.agent.agent`)."""
    name, at = expiry.event.node, expiry.at
    members, network = history.derived(Silences).membership.at(failure.at).members, history.partitions.at(at)
    text = "still looking for a new session, with pauses of up to 8 s"
    silent = [m for m in members if not history.nodes.off.has_power(m, at) or network.is_blocked(name, m, CONTROL)]
    return f"{text}; each try of {' or '.join(silent)} costs 5 s more" if silent and name not in members else text


FORMATTERS: dict[type, Callable[[NoteGroup[Any], History], list[str]]] = {
    ev.BecamePreCandidate: format_vain_pre_vote,
    WriteStalled: format_stalled,
    CommittedLate: format_late_commit,
    CatchUp: format_catch_up,
    GroupChanged: format_group_changed,
    NewRoles: format_new_roles,
    LeaderBackoff: format_leader_backoff,
}
