"""Says what a run must simulate or record so that its trace has every event of a kind."""

from swarmsim.trace import events
from .properties import Need

_ELECTION_EVENTS = (events.BecameCandidate, events.BecameFollower, events.VoteGranted, events.VoteRefused)

#: By the event's name. Every run records the events that are not listed.
EVENT_NEEDS: dict[str, Need] = {
    **{kind.__name__: Need.GOSSIP for kind in events.GOSSIP_EVENTS},
    **{kind.__name__: Need.ELECTIONS for kind in _ELECTION_EVENTS},
    "PeersListed": Need.GOSSIP | Need.GOSSIP_MEMBERS,
    "SuspicionListed": Need.GOSSIP | Need.GOSSIP_MEMBERS,
    "ManagersListed": Need.MANAGER_LIST,
}


def why_not_countable(event_name: str, only_raft: bool) -> str:
    """Return why `expect` cannot count the event in this kind of cluster, or "" if it can."""
    return ""
