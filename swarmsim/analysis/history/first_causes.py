"""Says why the loss of a replica left a service without any. The first of these circumstances applies:

dependency down             the last replica failed for lack of a service that it `needs`
never started               no replica was lost
exited                      the last container exited by itself
single replica              only one replica was desired, and the entry would not have hit a second one
overlapping failures        the other replicas were already missing for another reason
all replicas on one node    the entry hit a node that had all replicas
all replicas at once        the entry hit several nodes, or the containers themselves
"""

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from typing import NamedTuple

from swarmsim.api.values import Micros
from swarmsim.trace.events import ContainerExited, ContainerFailing, ContainerStarted, FaultStarted
from . import History
from .downtime import first_loss
from .entries import TimelineAction
from .outage_causes import entry_of_loss
from .reasons import View
from .replicas import Loss
from .step_function import Period, StepFunction

SINGLE_REPLICA, ON_ONE_NODE, DEPENDENCY_DOWN = "single replica", "all replicas on one node", "dependency down"


class DownCause(NamedTuple):
    entry: TimelineAction | None  # the last of the entries to begin
    circumstance: str
    on_one_node_since: Micros | None = None
    earlier: tuple[TimelineAction, ...] = ()  # the other entries that are in force

    @property
    def entries(self) -> tuple[TimelineAction, ...]:
        return (*self.earlier, self.entry) if self.entry else ()

    @property
    def text(self) -> str:
        """A text without names or times, which can be counted across runs, such as `crash: no leader`."""
        verbs = " and ".join(sorted({entry.verb for entry in self.entries}))
        return f"{verbs}: {self.circumstance}" if verbs else self.circumstance

    @property
    def nodes(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(node for entry in self.entries for node in verb_and_nodes(entry)[1]))

    def due_to(self, entries: Sequence[TimelineAction]) -> DownCause:
        """Return the cause with these entries, or with its own if there are none."""
        return self._replace(entry=entries[-1], earlier=tuple(entries[:-1])) if entries else self

    def because(self, circumstance: str) -> DownCause:
        return self._replace(circumstance=circumstance, on_one_node_since=None)


def first_cause(history: History, name: str, outage_since: Micros, down: Period) -> DownCause:
    """Return the cause with which a time down began. It is part of the outage that began at `outage_since`."""
    losses = _last_losses(history, name, outage_since, down.since)
    loss = max(losses, default=None) or first_loss(history, name, View.AVAILABLE, down)
    entry = entry_of_loss(history, loss) if loss else None
    event = loss.event.event if loss else None
    desired = history.services.by_name[name].desired.at(down.since)
    lost_together = [each for each in losses if entry_of_loss(history, each) is entry]
    if isinstance(event, ContainerFailing) and event.needs:
        return DownCause(entry, DEPENDENCY_DOWN)
    if not losses:
        return DownCause(entry, "never started")
    if entry is None and isinstance(event, ContainerExited):
        return DownCause(entry, "exited")
    if desired == 1 and entry_name(history, entry) not in history.application.on_all_replicas:
        return DownCause(entry, SINGLE_REPLICA)
    if len(lost_together) < desired:
        return DownCause(entry, "overlapping failures")
    since = _on_one_node_since(history, lost_together, verb_and_nodes(entry)[1])
    return DownCause(entry, "all replicas at once" if since is None else ON_ONE_NODE, since)


def entry_name(history: History, entry: TimelineAction | None) -> str:
    """Return the name that all repetitions of the entry share. An older trace has only its verb."""
    if entry is None or not entry.label:
        return "no entry"
    return history.application.entry_names.get(entry.label) or verb_and_nodes(entry)[0]


def verb_and_nodes(entry: TimelineAction | None) -> tuple[str, tuple[str, ...]]:
    """Return no nodes for a fault that selects containers, because their placement makes no difference to it."""
    if entry is None:
        return "", ()
    if isinstance(entry.event, FaultStarted) and entry.event.tasks:
        return entry.verb, ()
    return entry.verb, entry.nodes


def _last_losses(history: History, name: str, since: Micros, until: Micros) -> list[Loss]:
    """Return each replica's last loss between these times, both included."""
    losses = history.replicas.of(name).losses[View.AVAILABLE]
    first = bisect_left(losses, since, key=lambda loss: loss.at)
    last = bisect_right(losses, until, key=lambda loss: loss.at)
    return list({loss.replica: loss for loss in losses[first:last]}.values())


def _on_one_node_since(history: History, losses: list[Loss], nodes: tuple[str, ...]) -> Micros | None:
    """Return when the last of the lost replicas came to their node, or None unless they shared one of `nodes`."""
    places = history.derived(_places)
    shared = {places[loss.replica].at(loss.at) if loss.replica in places else "" for loss in losses}
    if len(shared) > 1 or not shared.issubset(nodes):
        return None
    moves = ((places[loss.replica].times, loss.at) for loss in losses)
    return max(times[bisect_right(times, at) - 1] for times, at in moves)


def _places(history: History) -> dict[str, StepFunction[str]]:
    """Return the node of each replica's latest container over time."""
    places: dict[str, StepFunction[str]] = {}
    for start in history.trace.of(ContainerStarted):
        places.setdefault(start.event.name, StepFunction("")).put(start.at, start.event.node)
    return places
