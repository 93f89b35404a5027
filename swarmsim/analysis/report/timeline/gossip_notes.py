"""Selects and words the rows that show gossip at work, for a run that asks about gossip, and for `--all`.

Under packet loss, suspicions, refutations and indirect probes repeat for as long as the fault lasts. So from the start
or end of one fault to the next, only the first of each kind gets a row, and a line below it counts the others. Each
target of a fault has its own rows, and new ones for each death. The other nodes share theirs.

The periodic full synchronization never gets a row. A node that is declared dead gets one in every timeline.
"""

from bisect import bisect_right
from collections import Counter
from collections.abc import Iterator
from typing import Any, NamedTuple

from swarmsim.analysis.history import History
from swarmsim.analysis.history.beliefs import Tally, read_beliefs
from swarmsim.text import count_of, format_seconds, join_and, natural_key
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded
from ..sentences import describe
from .lines import NoteGroup, format_plain
from .notes import Note

#: More targets than this share their rows. A node's deaths after the first `MAX_DEATHS` share theirs too.
MAX_TARGETS, MAX_DEATHS = 3, 2
SUSPECTED, SAVED, DEAD, REFUTED, REFUTED_DEATH, ALIVE, KNOWN, FAULT = range(8)


class Step(NamedTuple):
    """One step of gossip about `peer`. Steps of one `kind` can share a row."""

    recorded: Recorded
    peer: str
    kind: int
    text: str


class GossipNote(NamedTuple):
    """The step that a row reports, followed by the similar ones that it only counts."""

    steps: list[Step]


def gossip_notes(history: History) -> list[Note[Any]]:
    trace, beliefs = history.trace, history.derived(read_beliefs)
    steps = [step for peer, tallies in beliefs.items() for step in _changes(peer, tallies)]
    steps += [Step(r, r.event.peer, SAVED, describe(r.event)) for r in trace.of(ev.ProbeRescued)]
    for recorded in trace.of(ev.AccusationRefuted):
        tallies = beliefs.get(recorded.event.node, [])
        position = bisect_right(tallies, recorded.seq, key=lambda tally: tally.recorded.seq)
        kind = REFUTED_DEATH if position and tallies[position - 1].dead else REFUTED
        steps.append(Step(recorded, recorded.event.node, kind, describe(recorded.event)))
    steps += _joins(history) if history.asks_about("gossip") else ()
    steps += [Step(r, "", FAULT, "") for r in trace.of(ev.FaultStarted, ev.FaultEnded)]
    rows = _group(sorted(steps, key=lambda step: step.recorded.seq))
    return [Note(row[0].recorded.at, row[0].recorded.seq, GossipNote(row), key=str(i)) for i, row in enumerate(rows)]


def _joins(history: History) -> Iterator[Step]:
    """Yield the moment at which all others know a node that was not in the swarm at the start."""
    views, known = history.node_views, history.nodes.founders()
    started = {r.event.node: r.at for r in reversed(list(history.trace.of(ev.GossipStarted)))}
    for recorded in history.trace.of(ev.PeersListed):
        for peer in (peer for peer in recorded.event.peers if peer not in known and peer in started):
            beliefs = views.beliefs(peer, recorded.at)
            if set(beliefs.values()) == {"alive"}:
                known.add(peer)
                delay = format_seconds(recorded.at - started[peer])
                yield Step(
                    recorded, peer, KNOWN, f"every other running node knows {peer}, {delay} after its gossip began"
                )


def _group(steps: list[Step]) -> list[list[Step]]:
    rows: dict[object, list[Step]] = {}
    episode = 0
    faulted: set[str] = set()
    targets: set[str] = set()  # also has the nodes whose fault has just ended
    revivals: Counter[str] = Counter()
    for step in steps:
        if step.kind == FAULT:
            fault, episode = step.recorded.event, step.recorded.seq
            targets = faulted.union(fault.nodes)
            faulted = targets if type(fault) is ev.FaultStarted else faulted.difference(fault.nodes)
            revivals.clear()
            continue
        subject: object = step.peer in targets
        if step.kind == SAVED:
            subject = step.recorded.event.fallback
        elif step.peer in targets and len(targets) <= MAX_TARGETS:
            subject = step.peer, (0 if step.kind in (SUSPECTED, REFUTED) else min(revivals[step.peer], MAX_DEATHS))
        rows.setdefault((episode, step.kind, subject), []).append(step)
        revivals[step.peer] += step.kind == ALIVE
    return list(rows.values())


def _changes(peer: str, tallies: list[Tally]) -> Iterator[Step]:
    """Yield the suspicions that nobody else holds yet, and the moments at which all nodes have heard some news."""
    first_dead: Recorded | None = None  # set while some node believes that the peer is dead
    is_known, state = False, "has left"
    for recorded, alive, suspected, dead in tallies:
        kind = type(recorded.event)
        if kind is ev.PeerSuspected and not recorded.event.is_hearsay and (suspected, dead) == (1, 0):
            yield Step(recorded, peer, SUSPECTED, f"{describe(recorded.event)}, as its probes get no ack")
        if dead and first_dead is None:
            first_dead, is_known, state = recorded, False, "has left"
        if first_dead is None:
            continue
        if kind is ev.PeerDeclaredDead:
            state = "is dead"
        if dead > 1 and not alive and not suspected and not is_known:
            is_known = True
            delay = format_seconds(recorded.at - first_dead.at)
            yield Step(recorded, peer, DEAD, f"{_all(dead)} that {peer} {state}, {delay} after the first")
        elif not dead and kind in (ev.PeerRecovered, ev.PeersListed):
            first_dead = None
            if is_known and alive > 1 and not suspected:
                yield Step(recorded, peer, ALIVE, f"{_all(alive)} that {peer} is alive again")
            else:
                yield Step(recorded, peer, ALIVE, f"no running node believes any longer that {peer} {state}")
        elif not dead:  # those that believed it have stopped
            first_dead = None


def _all(count: int) -> str:
    return f"{'both' if count == 2 else f'all {count}'} other running nodes believe"


def format_declared_dead(group: NoteGroup[ev.PeerDeclaredDead], history: History) -> list[str]:
    """Name the observer only if it declared all of the deaths."""
    if len({fact.node for fact in group.facts}) == 1:
        return format_plain(group, history)
    return [f"declares {join_and(sorted((fact.peer for fact in group.facts), key=natural_key))} dead"]


def format_gossip(group: NoteGroup[GossipNote], history: History) -> list[str]:
    first, *later = group.first.steps
    if not later:
        return [first.text]
    nodes, peers = [step.recorded.event.node for step in later], [step.peer for step in later]
    is_by_others = first.kind in (SUSPECTED, SAVED) and set(nodes) != {first.recorded.event.node}
    whom = f" by {join_and(nodes)}" if is_by_others else ""
    whom += "" if set(peers) == {first.peer} else f" for {join_and(peers)}"
    last = format_seconds(later[-1].recorded.at)
    return [first.text, f"likewise {count_of(len(later), 'more time')}{whom} (the last at {last})"]
