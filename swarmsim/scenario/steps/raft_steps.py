"""The steps that are sent directly to a Raft server, such as `propose` and `campaign`.

They are for Raft-only clusters (`only: raft`), and behave like a program that runs on the server's own host.
"""

from typing import TYPE_CHECKING, Annotated, Any, ClassVar

from pydantic import Field, StrictInt, model_validator

from swarmsim.api import messages
from swarmsim.api.values import format_duration
from swarmsim.trace.disturbs import Disturbs
from swarmsim.trace.events import StepSent
from .base import CLIENT_TIMEOUT, ApiCalls, Duration, RaftStep, RawSelector, StepContext, Text

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class Propose(RaftStep):
    """Ask the leader to append entries; it answers once they are in its log, committed or not.

    A server that is not the leader refuses.
    """

    verb: ClassVar[str] = "propose"
    title: ClassVar[str] = "Propose a value"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    example: ClassVar[str] = "propose: leader, value: x=1"
    selector_fields: ClassVar[dict[str, str]] = {"propose": "nodes"}

    propose: RawSelector = Field(description="The servers to ask.")
    entries: Annotated[StrictInt, Field(ge=1, le=1000)] = Field(1, description="The number of entries.")
    value: Annotated[Text, Field(max_length=100)] | None = Field(
        None, description="The text that the viewer shows for them."
    )

    def detail(self, context: StepContext) -> str:
        return ", ".join(filter(None, (self.value, "" if self.entries == 1 else f"{self.entries} entries")))

    @property
    def text(self) -> str:
        """The value that the entries have in the log."""
        return "entry" if self.value is None else self.value

    def request(self, cluster: Cluster, context: StepContext) -> Any:
        return messages.ProposeEntries(self.entries, self.text)

    def format_answer(self, answer: Any) -> str:
        return f"has it at index {answer}" if self.entries == 1 else f"has them up to index {answer}"


class ChangeMembers(RaftStep):
    """Change the Raft membership: one member with a single entry, or several with joint consensus.

    Give `add`, `drop` or both. Joint consensus ends automatically. The leader answers as it does for `propose`, and
    refuses a change while another has not been applied.
    """

    verb: ClassVar[str] = "change_members"
    title: ClassVar[str] = "Change the members"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    example: ClassVar[str] = "change_members: leader, drop: m3"
    selector_fields: ClassVar[dict[str, str]] = {"change_members": "nodes", "add": "nodes", "drop": "nodes"}

    change_members: RawSelector = Field(description="The servers to ask.")
    add: RawSelector = Field(None, description="The servers that become members.")
    drop: RawSelector = Field(None, description="The members to remove.")

    @model_validator(mode="after")
    def _changes_something(self) -> ChangeMembers:
        if self.add is None and self.drop is None:
            raise ValueError("nothing would change; write add: m4, or drop: [m1, m2]")
        return self

    def detail(self, context: StepContext) -> str:
        return ", ".join(f"{key} {' '.join(names)}" for key, names in context.other_targets.items())

    def request(self, cluster: Cluster, context: StepContext) -> Any:
        from swarmsim.swarm.manager.membership import Member

        add = tuple((_raft_id(cluster, name), Member(name, name)) for name in context.other_targets.get("add", ()))
        drop = tuple(_raft_id(cluster, name) for name in context.other_targets.get("drop", ()))
        return messages.ChangeMembers(add, drop)

    def format_answer(self, answer: Any) -> str:
        return f"has the change at index {answer}"


def _raft_id(cluster: Cluster, name: str) -> int:
    identity = cluster.nodes[name].identity
    assert identity is not None, f"{name} is no Raft server"
    return identity.raft_id


class Read(RaftStep):
    """Ask a server for a linearizable read; it answers once it knows the read index.

    This is Raft's ReadIndex. The read index is the position in the log at which the server can safely read.
    """

    verb: ClassVar[str] = "read"
    title: ClassVar[str] = "Read from a server"
    disturbs: ClassVar[Disturbs] = Disturbs.NOTHING
    example: ClassVar[str] = "read: m2"
    selector_fields: ClassVar[dict[str, str]] = {"read": "nodes"}

    read: RawSelector = Field(description="The servers to ask.")

    def request(self, cluster: Cluster, context: StepContext) -> Any:
        return messages.AskToRead()

    def format_answer(self, answer: Any) -> str:
        return f"reads as of index {answer}"


class Campaign(RaftStep):
    """Make a server start an election now, without waiting for its timeout."""

    verb: ClassVar[str] = "campaign"
    title: ClassVar[str] = "Start an election"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    example: ClassVar[str] = "campaign: m2"
    selector_fields: ClassVar[dict[str, str]] = {"campaign": "nodes"}

    campaign: RawSelector = Field(description="The servers.")

    def request(self, cluster: Cluster, context: StepContext) -> Any:
        return messages.StartElection()


class SetTimer(RaftStep):
    """Make election timers expire after `left`. With `apart`, each further server gets that much longer.

    Times are rounded up to whole ticks, and a message from a leader restarts the timer as usual. A leader has no
    election timer, and refuses.
    """

    verb: ClassVar[str] = "set_timer"
    title: ClassVar[str] = "Set election timers"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    example: ClassVar[str] = "set_timer: followers, left: 80ms, apart: 40ms"
    selector_fields: ClassVar[dict[str, str]] = {"set_timer": "nodes"}
    generated: ClassVar[bool] = False

    set_timer: RawSelector = Field(description="The servers, which are taken in the order of `managers`.")
    left: Duration = Field(description="The time until the first server's timer expires.")
    apart: Duration = Field(0, description="The time between one server's timer and the next.")

    def detail(self, context: StepContext) -> str:
        return f"{format_duration(self.left)} left" + (f", {format_duration(self.apart)} apart" if self.apart else "")

    def start_event(self, cluster: Cluster, context: StepContext) -> StepSent:
        return super().start_event(cluster, context)._replace(timer=self.left + (len(context.targets) - 1) * self.apart)

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        for position, name in enumerate(context.targets):
            request = messages.SetElectionTimer(self.left + position * self.apart)
            yield from cluster.send(name, request, CLIENT_TIMEOUT, context.cause, machine="raft")
