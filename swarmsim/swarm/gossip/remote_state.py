"""The state that two nodes exchange in a push/pull: all members and the networks that they are on."""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from .layered import LayeredTable
from .messages import Alive, Dead, Incarnation, NetworkEvent, Statement, Suspect
from .state import DEAD, LEFT, SUSPECT, Attachment, GossipMember


class RemoteState(NamedTuple):
    """A snapshot of the sender's state. The receiver converts only the entries that may differ to statements."""

    node: str
    incarnation: Incarnation
    members: LayeredTable[GossipMember]  # without reaped members
    joined: Mapping[str, int]  # network that the sender is on -> Lamport time of joining
    left: Mapping[str, int]  # network that the sender has left -> Lamport time of leaving
    attachments: Mapping[str, LayeredTable[Attachment]]

    def member_statements(self, known: LayeredTable[GossipMember]) -> Iterator[Statement]:
        yield Alive(self.node, self.incarnation)
        for name in self.members.possible_differences(known):
            member = self.members.find(name)
            if member is None:
                continue
            if member.state is DEAD:
                yield Dead(name, member.incarnation, self.node)
            elif member.state is LEFT:
                yield Dead(name, member.incarnation, name)
            elif member.state is SUSPECT:
                yield Suspect(name, member.incarnation, self.node)
            else:
                yield Alive(name, member.incarnation)

    def network_events(self, known: Mapping[str, LayeredTable[Attachment]]) -> Iterator[NetworkEvent]:
        """Yield the network joins and leaves of the sender and of the live members."""
        for network, ltime in self.joined.items():
            yield NetworkEvent(self.node, self.incarnation.born, network, ltime, False)
        for network, ltime in self.left.items():
            yield NetworkEvent(self.node, self.incarnation.born, network, ltime, True)
        for network, attached in self.attachments.items():
            for name in attached.possible_differences(known.get(network) or LayeredTable()):
                member, attachment = self.members.find(name), attached.find(name)
                if attachment is not None and member is not None and member.live:
                    yield NetworkEvent(name, member.incarnation.born, network, attachment.ltime, attachment.leaving)


class PushPull(NamedTuple):
    """A node's full state. A receiver with the same `digest` can skip the merge."""

    digest: int
    remote_state: RemoteState
    reply: bool  # this is a reply, which must not be answered
    join: bool  # the exchange is for joining or reconnecting, and not the periodic one
