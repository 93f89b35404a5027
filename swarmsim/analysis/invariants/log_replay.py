"""Checks that the leader's log holds the changes that produced its store, and refuses indexes beyond its end."""

from collections.abc import Iterator

from swarmsim.errors import ApiError
from swarmsim.swarm.store.actions import REMOVE
from swarmsim.world.cluster import Cluster
from ..checks.violation import Violation, violation


def check_log_replay(cluster: Cluster) -> Iterator[Violation]:
    """Query the leader's log directly at the end of the run, because no Docker command reads it."""
    leader = cluster.leader() or ""
    store = cluster.store()
    raft = cluster.nodes[leader].raft
    if raft is None or cluster.spec.only or store.index < raft.raw.log.first_index:
        return
    past = raft.changes_between(raft.raw.log.first_index - 1, store.index)
    latest = {(type(action.new), action.new.id): action for _, actions in past for action in actions}
    for (kind, id), action in latest.items():
        stored = store.get(kind, id)
        logged_spec = None if action.kind is REMOVE else action.new.spec
        if logged_spec != (stored.spec if stored else None):
            template = "the log and the store of {node} differ about a {object}"
            yield violation("log-differs-from-store", template, node=leader, object=kind.__name__.lower())
    end = raft.raw.log.last_index
    # Each of these ranges has one end beyond the log, so each request must fail.
    for after, last in ((store.index, end + 1), (end + 1, store.index)):
        try:
            raft.changes_between(after, last)
        except ApiError:
            continue
        yield violation("changes-beyond-log", "{node} returns changes beyond the end of its log", node=leader)
