"""Rewrites a Raft log so that only one member remains, for `docker swarm init --force-new-cluster`.

Follows SwarmKit's manager/state/raft/storage.go `loadAndStart` and `createConfigChangeEnts`. Uncommitted entries are
dropped. Entries that remove every other member are then appended, and marked as committed without a vote. The swarm's
data is kept.
"""

from swarmsim.swarm.raft.membership import ConfChange, ConfChangeType
from swarmsim.swarm.raft.messages import Entry, EntryType
from .storage import RaftStorage, Recovered, Writes


def remove_other_members(storage: RaftStorage, id: int) -> Writes:
    """Make member `id` the only one in the state that `storage` recovered, and return the disk writes."""
    recovered = storage.recovered
    commit = recovered.hard_state.commit_index
    kept = [entry for entry in recovered.entries if entry.index <= commit]
    snapshot_index = recovered.snapshot.index if recovered.snapshot is not None else 0
    last = kept[-1].index if kept else snapshot_index
    term = recovered.hard_state.current_term
    changes = [ConfChange(ConfChangeType.REMOVE_NODE, other) for other in _other_members(recovered, kept, id)]
    removals = [Entry(term, last + i, EntryType.CONF_CHANGE, change, size=64) for i, change in enumerate(changes, 1)]
    state = recovered.hard_state._replace(commit_index=last + len(removals))
    storage.recovered = recovered._replace(entries=[*kept, *removals], hard_state=state)
    return storage.save(None, removals, state, 0)


def _other_members(recovered: Recovered, entries: list[Entry], id: int) -> list[int]:
    """Return the IDs of the other members, according to the snapshot and the entries after it."""
    members = dict.fromkeys(recovered.snapshot.conf_state.voters if recovered.snapshot is not None else ())
    for entry in entries:
        change = entry.data
        if isinstance(change, ConfChange):
            if change.type is ConfChangeType.REMOVE_NODE:
                members.pop(change.node_id, None)
            else:
                members[change.node_id] = None
    return [other for other in members if other != id]
