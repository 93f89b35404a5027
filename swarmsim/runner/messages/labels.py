"""Names the messages and events of a sequence diagram, in the words of the Raft paper and of SWIM."""

from typing import Any

from swarmsim.analysis.plots.sequence_rows import Note
from swarmsim.analysis.web.recording import describe_entry
from swarmsim.api.values import Micros
from swarmsim.swarm.gossip import messages as gossip
from swarmsim.swarm.raft import messages as raft
from swarmsim.swarm.raft.membership import ConfChangeV2
from swarmsim.text import join_and
from swarmsim.trace import events as ev
from .message import ANY, Kind

MAX_VALUE_LENGTH = 24
MAX_ENTRIES = 2  # an AppendEntries with more has only their indexes
_REFUSALS = {"voted": "no: already voted", "older log": "no, term {}: your log is older"}
_PROBES: dict[type, tuple[Kind, str]] = {
    gossip.Ping: (Kind.PING, "ping"),
    gossip.Ack: (Kind.CONSENT, "ack"),
    gossip.Nack: (Kind.REFUSAL, "nack"),
    gossip.StreamPing: (Kind.REQUEST, "ping by TCP"),
    gossip.StreamAck: (Kind.CONSENT, "ack by TCP"),
}


def indexes(first: int, last: int) -> str:
    return str(first) if first == last else f"{first}–{last}"


def shorten(text: str) -> str:
    return text if len(text) <= MAX_VALUE_LENGTH else text[: MAX_VALUE_LENGTH - 1] + "…"


def name_raft(rpc: Any, target: str, refusal: str) -> tuple[Kind, str]:
    """Return a Raft message's kind and label. `refusal` is the rule by which its sender last refused a vote."""
    match rpc:
        case raft.RequestVote() | raft.PreVote():
            return Kind.VOTE_REQUEST, f"{type(rpc).__name__}, term {rpc.term}"
        case raft.RequestVoteResponse() if rpc.vote_granted:
            return Kind.CONSENT, f"votes for {target}, term {rpc.term}"
        case raft.PreVoteResponse() if rpc.vote_granted:
            return Kind.CONSENT, f"would vote for {target}"
        case raft.RequestVoteResponse() | raft.PreVoteResponse():
            return Kind.REFUSAL, _REFUSALS.get(refusal, "no, term {}").format(rpc.term)
        case raft.AppendEntries() if rpc.entries:
            first, last = rpc.entries[0], rpc.entries[-1]
            values = f", {shorten(', '.join(map(_content, rpc.entries)))}" if len(rpc.entries) <= MAX_ENTRIES else ""
            return Kind.REQUEST, f"AppendEntries {indexes(first.index, last.index)} ({_terms(rpc.entries)}{values})"
        case raft.AppendEntries() | raft.Heartbeat():
            return (
                (Kind.REQUEST, "heartbeat for a read") if getattr(rpc, "context", 0) else (Kind.HEARTBEAT, "heartbeat")
            )
        case raft.AppendEntriesResponse() if rpc.success:
            return Kind.CONSENT, f"stored {rpc.index}"
        case raft.AppendEntriesResponse():
            return Kind.REFUSAL, f"refused: no match at {rpc.index}"
        case raft.HeartbeatResponse():
            return (Kind.CONSENT, "still your follower") if rpc.context else (Kind.REPLY, "reply")
        case raft.InstallSnapshot():
            return Kind.REQUEST, f"InstallSnapshot, up to {rpc.snapshot.index}"
    return Kind.CONSENT if type(rpc) in raft.RESPONSES else Kind.REQUEST, type(rpc).__name__


def _terms(entries: tuple[raft.Entry, ...]) -> str:
    first, *later = dict.fromkeys(entry.term for entry in entries)
    if not later:
        return f"term {first}"
    return f"terms {first}, {later[0]}" if len(later) == 1 else f"terms {first}–{later[-1]}"


def previous_entry(rpc: raft.AppendEntries) -> str:
    """Name the entry that the follower must have."""
    return f"after {rpc.prev_log_index} (term {rpc.prev_log_term})" if rpc.prev_log_index else "from the start"


def _content(entry: raft.Entry) -> str:
    if entry.type is raft.EntryType.CONF_CHANGE_V2:
        change = entry.data or ConfChangeV2()
        if change.enters_joint() or change.leaves_joint():
            return "old and new members" if change.changes else "new members"
    return f"“{entry.data}”" if isinstance(entry.data, str) else describe_entry(entry) or "no-op"


def name_gossip(body: Any) -> tuple[Kind, str]:
    match body:
        case gossip.IndirectPing():
            return Kind.REQUEST, f"ping-req: try {body.target}"
        case gossip.Packet():
            return Kind.REQUEST, "gossip"
        case gossip.BulkSync() | gossip.BulkSyncRequest():
            return Kind.REQUEST, "sync of routes"
    return _PROBES.get(type(body), (Kind.REQUEST, "sync of members"))


def gossip_news(body: Any) -> tuple[str, ...]:
    """Return the statements of a message, such as `w1 is suspect`."""
    if not hasattr(body, "parts"):
        return () if isinstance(body, gossip.StreamPing | gossip.StreamAck) else (ANY,)
    news = []
    for part in body.parts:
        if isinstance(part, gossip.TableEvent):
            news.append(route_news(part.value.name, not (part.deleting or part.value.disabled)))
        elif isinstance(part, gossip.Alive | gossip.Suspect | gossip.Dead):
            has_left = isinstance(part, gossip.Dead) and part.accuser == part.node
            news.append(member_news(part.node, "left" if has_left else type(part).__name__.lower()))
    return tuple(news)


def member_news(node: str, state: str) -> str:
    return f"{node} has left" if state == "left" else f"{node} is {state}"


def route_news(container: str, is_reachable: bool) -> str:
    task = ".".join(container.split(".")[:2])  # without the task's ID
    return f"{task} is {'reachable' if is_reachable else 'gone'}"


def fault_label(fault: ev.FaultStarted) -> str:
    others = [peer for peer in fault.peers if peer not in fault.nodes]
    if fault.kind != "partition":
        link = {"in": "from", "out": "to"}.get(fault.direction, "with") + f" {join_and(others, 3)}" if others else ""
        return " ".join(filter(None, (fault.kind.replace("_", " "), fault.detail, link)))
    peers = join_and(others) or "the others"
    return {"in": "cannot hear", "out": "cannot send to"}.get(fault.direction, "cut off from") + f" {peers}"


def fault_notes(at: Micros, event: Any) -> list[Note]:
    """Return the notes for an event that begins or ends a fault."""
    match event:
        case ev.HostCrashed():
            return [Note(at, event.node, "loses power" if event.how == "power" else "stops", "off")]
        case ev.HostStarted():
            return [Note(at, event.node, "restarts")]
        case ev.FaultStarted() if not event.off and not event.tasks:
            return [Note(at, node, fault_label(event), "bad") for node in event.nodes]
        case ev.FaultEnded() if not event.off:
            return [Note(at, node, f"{event.kind.replace('_', ' ')} ends") for node in event.nodes]
    return []


def raft_note(at: Micros, event: Any) -> Note | None:
    """Return the note for a Raft event whose words do not depend on earlier events."""
    match event:
        case ev.BecameCandidate():
            return Note(at, event.node, f"candidate, term {event.term}: own vote", "doubt")
        case ev.BecamePreCandidate():
            return Note(at, event.node, "pre-candidate", "doubt")
        case ev.SteppedDown():
            return Note(
                at, event.node, f"steps down: {f'saw term {event.peer_term}' if event.peer else event.why}", "bad"
            )
        case ev.VoteRefused() if event.rule == "has leader":
            return Note(at, event.node, f"ignores {event.candidate}: has a leader")
        case ev.SnapshotInstalled():
            return Note(at, event.node, f"installs snapshot up to {event.index}", "good")
        case ev.StepSent() if event.via:
            subject = event.detail if event.target == event.via else f"{event.target} {event.detail}".strip()
            who = "client" if event.verb in ("propose", "read") else "operator"
            return Note(at, event.via, f"{who}: {event.verb} {shorten(subject)}".strip())
        case ev.ReadAnswered():
            return Note(at, event.node, f"answers as of index {event.index}")
    return None
