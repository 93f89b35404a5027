"""Holds an observed message: what it says, which never changes, and what became of it."""

from dataclasses import dataclass, field
from enum import Enum, auto
from typing import NamedTuple

from swarmsim.api.values import Micros

#: What a message can teach its receiver, besides the statements of gossip. `ANY` is a whole member list or table.
TERM, COMMIT, LAST_ENTRY, ANY = "term", "commit", "last entry", "any"


class Kind(Enum):
    REQUEST = auto()
    VOTE_REQUEST = auto()
    PING = auto()  # the direct ping that begins a probe
    HEARTBEAT = auto()
    REPLY = auto()  # to a heartbeat
    CONSENT = auto()  # a vote, an ack, or the answer that entries are stored
    REFUSAL = auto()


class Content(NamedTuple):
    """What a message says. A node's messages of one moment are drawn as one if this is equal."""

    kind: Kind
    label: str
    #: What it may teach its receivers, each with the words that the label gains if it does.
    news: dict[str, str]
    commit: int = 0  # the highest index that it can let its receiver commit
    is_planned: bool = False  # a rumour that goes from its origin straight to each node
    probe: Message | None = None  # the ping that began the probe to which it belongs


@dataclass(eq=False)
class Message:
    """A message to one or several nodes."""

    time: Micros
    source: str
    content: Content
    matters: bool = False  # it is shown even if it brings no news
    taught: dict[str, None] = field(default_factory=dict)  # the words that its label has gained
    learners: set[str] = field(default_factory=set)
    targets: list[str] = field(default_factory=list)
    delay: Micros = 0  # the longest
    repeated_losses: int = 0  # the number of targets that the same message has already failed to reach

    def is_open(self, settled: Micros) -> bool:
        """Return whether it may still be answered or bring news, if messages that arrived before `settled` cannot."""
        return self.time + self.delay >= settled

    @property
    def is_shown(self) -> bool:
        if self.repeated_losses == len(self.targets):
            return False
        probe = self.content.probe
        return self.matters or bool(self.taught) or (probe is not None and probe.matters)


class Outcome(NamedTuple):
    """The moment at which a message reaches one of its targets, or is lost."""

    time: Micros
    message: Message
    target: str
    is_delivered: bool
