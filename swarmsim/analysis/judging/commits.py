"""Names the commits of a run by what they change, so that a saved crash point finds its write at any time."""

from collections import Counter
from typing import Any, NamedTuple

from swarmsim.api.grouping import group_pairs
from swarmsim.api.values import Micros
from swarmsim.trace.events import ClusterChanged, NodeChanged, ObjectChanged, ServiceChanged, TaskChanged
from ..invariants.result import FinishedRun
from ..invariants.scope import machine_of
from .end_state import EXISTS, PROGRAM, EndState, Write, numbered, object_of

CHANGES = (ServiceChanged, NodeChanged, TaskChanged, ObjectChanged, ClusterChanged)
#: The ranks of commits, in the order in which they are tried. OBJECT is for anything but a task.
OWN, OBJECT, TASK = range(3)


class Commit(NamedTuple):
    at: Micros
    writer: str
    rank: int
    name: str  # such as `own update of service web (labels.step=done) #2`
    target: str  # the name of the object
    seq: int  # of its first event
    changes_nothing: bool = False


def commits_of(run: FinishedRun) -> list[Commit]:
    """Return the user's own commits, and the others that change what her logic can watch."""
    state = run.end_state
    own = {PROGRAM, *filter(None, map(machine_of, run.scenario.components))}
    watched = (ServiceChanged, NodeChanged, ObjectChanged) if run.program else (ServiceChanged, NodeChanged)
    ranked = []
    for recorded in run.trace.of(*CHANGES):
        if state.writer_of(recorded) in own:
            ranked.append((OWN, recorded))
        elif isinstance(recorded.event, watched):
            ranked.append((OBJECT, recorded))
        elif isinstance(recorded.event, TaskChanged):
            ranked.append((TASK, recorded))
    writes = group_pairs((write.at, write) for write in state.main_writes())
    commits, counts = [], Counter[str]()
    for at, changes in group_pairs((recorded.at, (rank, recorded)) for rank, recorded in ranked).items():
        rank, first = min(changes, key=lambda change: change[0])
        writer, (kind, target) = state.writer_of(first), object_of(first.event)
        name = f"{'own' if rank == OWN else writer} {first.event.action.lower()} of {kind} "
        name += state.normalizer.normalize(target, kind)
        if details := _details(first.event, writes.get(at, []), state):
            name += f" ({', '.join(details)})"
        counts[name] += 1
        is_empty = at not in writes and (kind == "service" or (kind, rank) == ("node", OWN)) and rank != TASK
        commits.append(Commit(at, writer, rank, numbered(name, counts[name]), target, first.seq, is_empty))
    return commits


def _details(event: Any, writes: list[Write], state: EndState) -> list[str]:
    """Return the changed fields with their values, or the new state of a task or node."""
    if isinstance(event, TaskChanged):
        return [f"task {event.now.name.lower()}", f"desired {event.desired.name.lower()}"]
    if isinstance(event, NodeChanged) and not writes:
        return [event.state.name.lower()]
    # Saved crash points name an update of the swarm without its fields.
    fields = [write for write in writes if write.fact.path != EXISTS and write.fact.subject != "swarm"]
    telling = {state.as_assignment(write) for write in fields if write.fact.is_telling}
    return sorted(telling or {write.fact.kind for write in fields})
