"""Defines the facts that a line of the printed timeline can report, with one class for each kind of line.

A `Note` is one fact with its time. An event that needs no further context, such as `LogRepaired`, serves as its own
fact; all other kinds are defined here. `collect` and `task_notes` create the notes, `lines` groups them into lines, and
`wording` writes the text.
"""

from collections.abc import Sequence
from typing import NamedTuple

from swarmsim.api.values import Micros
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded, Trace

#: The root of notes that can go on one line whatever caused them. No event has this sequence number.
ANY_ROOT = 0


class Note[T](NamedTuple):
    """One fact to report. Notes can go on one line if they have the same class of fact, root and key."""

    at: Micros
    seq: int
    fact: T
    #: The sequence number of the root cause: the event at the start of the chain of causes.
    root: int = ANY_ROOT
    key: str = ""

    def is_about_its_event(self, trace: Trace) -> bool:
        """Return False if `seq` only places the note in the trace, or points to an earlier reason."""
        return type(self.fact) is not MissedDeadline and trace[self.seq].at == self.at


# ---- timeline entries ------------------------------------------------------------------------------------
class StepNote(NamedTuple):
    """An operator's command."""

    event: ev.StepSent
    at: Micros
    #: None if the run ended before the answer arrived.
    answer: Recorded | None
    draws: tuple[ev.DrawMade, ...]


class AnswerNote(NamedTuple):
    """A refusal of a command or a slow answer, which is reported when it arrives."""

    event: ev.StepAnswered
    sent: Recorded


class FaultNote(NamedTuple):
    event: ev.FaultStarted
    draws: tuple[ev.DrawMade, ...]


class NotFired(NamedTuple):
    event: ev.EntryNotFired
    draws: tuple[ev.DrawMade, ...]


class MissedDeadline(NamedTuple):
    expectation: str
    line: int
    was_met: bool  # the condition was met in time, and the note is at the time when it stopped holding


class CountedEvent(NamedTuple):
    """An event that an expectation counts, and that has no other note."""


# ---- nodes and leaders -----------------------------------------------------------------------------------
class NodeNote(NamedTuple):
    """The base class for changes to a node object in the store."""

    event: ev.NodeChanged

    @property
    def node(self) -> str:
        return self.event.node


class NodeDown(NodeNote):
    """The managers marked the node DOWN."""


class OldEntryDown(NodeNote):
    """The managers marked the node DOWN as which a host was listed before it joined again."""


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


# ---- services --------------------------------------------------------------------------------------------


class TaskStarted(NamedTuple):
    #: The node on which another container of the replica still runs, or "", and whether its task is `old` or `new`.
    other_node: str
    other_age: str
    boot_time: Micros
    #: During an update: the spec that is rolled out, and all containers that start with it.
    spec: ev.ServiceChanged | None = None
    starts: Sequence[Recorded] = ()


class TaskStopped(NamedTuple):
    """An agent stopped a container."""

    is_killed: bool  # it had not exited by the end of its grace period


class StagePassed(NamedTuple):
    """A stage did its part for a task of the timeline's first `create` or `scale`."""


class CommandCommitted(NamedTuple):
    """Raft committed the write of that command."""

    event: ev.ServiceChanged


class AddressSpread(NamedTuple):
    """Gossip has brought a new task's address to the nodes that the note's key describes."""


class AvailabilityChanged(NamedTuple):
    """A replica became available or ceased to be, at a time for which there is no other note."""

    name: str
    service: str
    reason: str  # "" if it is available


class ListedCount(NamedTuple):
    """An agent's report changed the count in `docker service ls`, which is or was above the desired one."""


class UpdateChanged(NamedTuple):
    """A rolling update completed, paused or was rolled back."""

    event: ev.ServiceChanged


class TaskCompleted(NamedTuple):
    """A task of a job completed."""

    event: ev.TaskChanged

    @property
    def name(self) -> str:
        return self.event.name
