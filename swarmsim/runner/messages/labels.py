"""Names the messages and events of a sequence diagram, in the words of the Raft paper and of SWIM."""

from __future__ import annotations

from typing import Any

from swarmsim.analysis.plots.sequence_rows import Note
from swarmsim.analysis.web.recording import describe_entry
from swarmsim.api.values import Micros
from swarmsim.swarm.gossip import messages as gossip
from swarmsim.swarm.raft import messages as raft
from swarmsim.text import join_and
from swarmsim.trace import events as ev

#: What a message can teach its receiver, besides the statements of gossip. `ANY` is a whole member list or table.
TERM, COMMIT, ANY = "term", "commit", "any"
HEARTBEAT = "heartbeat"
MAX_VALUE_LENGTH = 24
MAX_ENTRIES = 2  # an AppendEntries with more has only their indexes
_REFUSALS = {"voted": "already voted", "older log": "your log is older", "old term": "old term"}


def indexes(first: int, last: int) -> str:
    return str(first) if first == last else f"{first}–{last}"


def shorten(text: str) -> str:
    return text if len(text) <= MAX_VALUE_LENGTH else text[: MAX_VALUE_LENGTH - 1] + "…"


def raft_label(rpc: Any, refusal: str = "") -> str:
    """Name a Raft message. `refusal` is the rule by which its sender last refused a vote."""
    match rpc:
        case raft.RequestVote() | raft.PreVote():
            return f"{type(rpc).__name__}, term {rpc.term}"
        case raft.RequestVoteResponse() | raft.PreVoteResponse():
            vote = "vote" if type(rpc) is raft.RequestVoteResponse else "pre-vote"
            reason = f": {_REFUSALS[refusal]}" if refusal in _REFUSALS else ""
            return f"{vote} granted" if rpc.vote_granted else f"{vote} refused{reason}"
        case raft.AppendEntries() if rpc.entries:
            suffix = f": {shorten(', '.join(map(_content, rpc.entries)))}" if len(rpc.entries) <= MAX_ENTRIES else ""
            return f"AppendEntries {indexes(rpc.entries[0].index, rpc.entries[-1].index)}{suffix}"
        case raft.AppendEntries() | raft.Heartbeat():
            return f"{HEARTBEAT} for a read" if getattr(rpc, "context", 0) else HEARTBEAT
        case raft.AppendEntriesResponse():
            return f"stored {rpc.index}" if rpc.success else f"refused: no match at {rpc.index}"
        case raft.HeartbeatResponse():
            return "still your follower" if rpc.context else "reply"
        case raft.InstallSnapshot():
            return f"InstallSnapshot, up to {rpc.snapshot.index}"
    return type(rpc).__name__


def _content(entry: raft.Entry) -> str:
    return f"“{entry.data}”" if isinstance(entry.data, str) else describe_entry(entry) or "no-op"


def gossip_label(body: Any) -> str:
    match body:
        case gossip.IndirectPing():
            return f"ping-req: try {body.target}"
        case gossip.Ping() | gossip.Ack() | gossip.Nack():
            return type(body).__name__.lower()
        case gossip.StreamPing() | gossip.StreamAck():
            return f"{type(body).__name__.removeprefix('Stream').lower()} by TCP"
        case gossip.Packet():
            return "gossip"
        case gossip.BulkSync() | gossip.BulkSyncRequest():
            return "sync of routes"
    return "sync of members"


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
    if fault.kind != "partition":
        return f"{fault.kind.replace('_', ' ')} {fault.detail}".strip()
    peers = join_and([peer for peer in fault.peers if peer not in fault.nodes]) or "the others"
    return {"in": "cannot hear", "out": "cannot send to"}.get(fault.direction, "cut off from") + f" {peers}"


def fault_notes(at: Micros, event: Any) -> list[Note]:
    """Return the notes for an event that begins or ends a fault."""
    match event:
        case ev.HostCrashed():
            return [Note(at, event.node, "loses power" if event.how == "power" else "stops", "off")]
        case ev.HostStarted():
            return [Note(at, event.node, "restarts", "on")]
        case ev.FaultStarted() if not event.off and not event.tasks:
            return [Note(at, node, fault_label(event), "bad") for node in event.nodes]
        case ev.FaultEnded() if not event.off:
            return [Note(at, node, f"{event.kind.replace('_', ' ')} ends") for node in event.nodes]
    return []


def raft_note(at: Micros, event: Any) -> Note | None:
    """Return the note for a Raft event whose words do not depend on earlier events."""
    match event:
        case ev.BecameCandidate():
            return Note(at, event.node, f"candidate, term {event.term}", "doubt")
        case ev.BecamePreCandidate():
            return Note(at, event.node, "pre-candidate", "doubt")
        case ev.BecameLeader():
            return Note(at, event.node, f"leader, term {event.term}", "good")
        case ev.SteppedDown():
            return Note(
                at, event.node, f"steps down: {f'saw term {event.peer_term}' if event.peer else event.why}", "bad"
            )
        case ev.VoteRefused() if event.rule == "has leader":
            return Note(at, event.node, f"ignores {event.candidate}: has a leader")
        case ev.SnapshotInstalled():
            return Note(at, event.node, f"installs snapshot up to {event.index}", "good")
        case ev.ReadAnswered():
            return Note(at, event.node, f"answers as of index {event.index}", "good")
    return None
