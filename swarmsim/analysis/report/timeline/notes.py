"""Defines the facts that a line of the printed timeline can report, with one class for each kind of line.

A `Note` is one fact with its time. An event that needs no further context, such as `LogRepaired`, serves as its own
fact; all other kinds are defined here. `collect` and `levels` create the notes, `lines` groups them into lines, and
`wording` writes the text.
"""

from __future__ import annotations

from typing import Generic, NamedTuple, TypeVar

from swarmsim.analysis.history.services import ReplicaLevel
from swarmsim.api.values import Micros
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded

T_co = TypeVar("T_co", covariant=True)

#: The root of notes that can go on one line whatever caused them. No event has this sequence number.
ANY_ROOT = 0


class Note(NamedTuple, Generic[T_co]):
    """One fact to report. Notes can go on one line if they have the same class of fact, root and key."""

    at: Micros
    seq: int
    fact: T_co
    #: The sequence number of the root cause: the event at the start of the chain of causes.
    root: int = ANY_ROOT
    key: str = ""


# ---- timeline entries ------------------------------------------------------------------------------------
class StepNote(NamedTuple):
    """An operator's command."""

    event: ev.StepSent
    at: Micros
    #: None if the run ended before the answer arrived.
    answer: Recorded | None
    draws: tuple[ev.DrawMade, ...]


class LateAnswer(NamedTuple):
    """A slow answer to a command, which is reported when it arrives."""

    event: ev.StepAnswered
    sent: Recorded


class FaultNote(NamedTuple):
    event: ev.FaultStarted
    draws: tuple[ev.DrawMade, ...]


class NotFired(NamedTuple):
    event: ev.EntryNotFired
    draws: tuple[ev.DrawMade, ...]


# ---- nodes and leaders -----------------------------------------------------------------------------------
class NodeNote(NamedTuple):
    """The base class for changes to a node object in the store."""

    event: ev.NodeChanged

    @property
    def node(self) -> str:
        return self.event.node


class NodeDown(NodeNote):
    """The managers marked the node DOWN."""


class NodeUnknown(NodeNote):
    """A new leader has had no contact with the node yet."""


class NodeReady(NodeNote):
    """The node became READY, again or for the first time."""


class NodeDisconnected(NodeNote):
    """The node announced that it is disconnecting."""


class NodeRemoved(NodeNote):
    """The node was removed from the swarm."""


class NodeRoleChanged(NodeNote):
    """The node was promoted or demoted."""


class Leaderless(NamedTuple):
    """The leader's host went down, and there is no other leader."""

    node: str


# ---- services --------------------------------------------------------------------------------------------
class TooFewTasks(NamedTuple):
    """Fewer tasks are serving than the service had already reached and still needs."""

    service: str
    level: ReplicaLevel


class TooManyTasks(NamedTuple):
    """More tasks are serving than desired."""

    service: str
    level: ReplicaLevel


class ServiceRecovered(NamedTuple):
    """The desired number of tasks is serving again."""

    service: str
    #: When the number began to differ.
    since: Micros
    #: The node on which a task is no longer desired, if that is why the numbers match.
    vacated_node: str = ""


class UpdateChanged(NamedTuple):
    """A rolling update completed, paused or was rolled back."""

    event: ev.ServiceChanged


class UpdateProgress(NamedTuple):
    """A task started running the new spec. `done` is the number of slots that run it so far."""

    event: ev.TaskChanged
    done: int
    spec: ev.ServiceChanged


class TaskCompleted(NamedTuple):
    """A task of a job completed."""

    event: ev.TaskChanged

    @property
    def name(self) -> str:
        return self.event.name
