"""Builds the Raft group of a pre-formed cluster, by running Raft before simulated time starts."""

from collections.abc import Mapping, Sequence
from typing import Any, Protocol

from swarmsim.api.specs import ClusterSpec, given_values
from swarmsim.swarm.raft.ablation import Difference
from swarmsim.swarm.raft.messages import ConfState, Entry, HardState, Snapshot
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.swarm.store.actions import Action
from swarmsim.swarm.store.memory_store import MemoryStore
from ..membership import Member, MembershipSnapshot
from .state import recover
from .storage import Keys, RaftStorage, Recovered


class PreloadableDisk(Protocol):
    def preload(self, machine: str, content: Mapping[Any, Any]) -> None: ...


class FormationHost(Protocol):
    """The parts of a host that `form_group` uses: its disk, and the random stream of its Raft member."""

    @property
    def disk(self) -> PreloadableDisk: ...

    def stream(self, machine: str) -> Any: ...


class _DiskImage:
    """The contents of a member's disk, collected while the group forms."""

    def __init__(self, raft_id: int, keys: Keys, snapshot: Snapshot, state: HardState) -> None:
        self.storage = RaftStorage(keys)
        self.content: dict[Any, Any] = {}
        self.storage.raft_id = raft_id
        self.content.update(self.storage.begin_at(snapshot, state))

    def save(self, entries: Sequence[Entry], state: HardState | None) -> None:
        self.content.update(self.storage.save(None, entries, state, 0))


#: The Raft term in which a pre-formed cluster starts.
FIRST_TERM = 1


def initial_snapshot(voters: Sequence[str], store: MemoryStore, spec: ClusterSpec) -> Snapshot:
    """Return the state before the first election. With `start: empty`, it has index 0 and stands for no entry."""
    # A configuration that is used before it is applied cannot bring its own addresses, so all are known from the start.
    known = [*voters, *spec.raft.spare] if spec.raft.latest_configuration else voters
    members = tuple((id, Member(name, name)) for id, name in enumerate(known, 1))
    index, term = (0, 0) if spec.raft.starts_empty else (1, FIRST_TERM)
    conf = ConfState(tuple(range(1, len(voters) + 1)))
    return Snapshot(index, term, conf, (store.save(), MembershipSnapshot(members, ())))


def form_group(
    hosts: Mapping[str, FormationHost],
    store: MemoryStore,
    actions: list[Action],
    spec: ClusterSpec,
    keys: Mapping[str, Keys],
    differences: tuple[Difference, ...] = (),
) -> dict[str, RawNode]:
    """Create a Raft core for each host, and elect the first host as the leader unless the spec says otherwise.

    This applies `actions` to `store`, and uses the result as every member's initial snapshot. It also fills each host's
    disk, encrypted with that host's keys.
    """
    ids = {name: i + 1 for i, name in enumerate(hosts)}
    if not spec.raft.starts_empty:
        store.apply(actions, 1)
    snapshot = initial_snapshot(list(hosts), store, spec)
    term = max((terms[-1] for terms in spec.raft.logs.values() if terms), default=snapshot.term)
    state = HardState(term, voted_for=0, commit_index=snapshot.index)
    disks = {name: _DiskImage(ids[name], keys[name], snapshot, state) for name in hosts}
    group = {}
    for name, host in hosts.items():
        entries = _given_entries(spec.raft.logs.get(name, ()))
        disks[name].save(entries, None)
        group[name] = recover(Recovered(0, snapshot, entries, state), ids[name], host.stream("raft"), spec, differences)
    leader = group[next(iter(hosts))]
    if spec.raft.elected:
        leader.campaign()
        _deliver_all(group, disks)
        leader.heartbeat_elapsed = leader.election_elapsed = spec.heartbeat_tick - 1
        leader.tick()  # a heartbeat, so that the followers learn the commit index
        _deliver_all(group, disks)
        _make_followers_lag(group, disks, leader, spec.raft.behind)
    for name, host in hosts.items():
        host.disk.preload("raft", disks[name].content)
    store.index = leader.commit_index
    return group


def _given_entries(terms: Sequence[int]) -> list[Entry]:
    return [Entry(terms[i], i + 1, data=value, size=64) for i, value in enumerate(given_values(terms))]


def _make_followers_lag(
    group: Mapping[str, RawNode], disks: Mapping[str, _DiskImage], leader: RawNode, behind: Mapping[str, int]
) -> None:
    """Append empty entries to the log, and withhold the last `behind[name]` of them from each member."""
    for remaining in reversed(range(max(behind.values(), default=0))):
        leader.propose(None)
        _deliver_all(group, disks, [name for name in group if behind.get(name, 0) > remaining])


def _deliver_all(group: Mapping[str, RawNode], disks: Mapping[str, _DiskImage], cut_off: Sequence[str] = ()) -> None:
    """Deliver messages until there are none left. Messages to the members in `cut_off` are dropped."""
    by_id = {i + 1: name for i, name in enumerate(group)}
    messages: list[Any] = []
    while True:
        for name, raw in group.items():
            while raw.has_ready():
                ready = raw.ready()
                disks[name].save(ready.entries, ready.hard_state)
                messages += ready.messages
                raw.advance()
        if not messages:
            return
        waiting, messages = messages, []
        for rpc in waiting:
            if by_id[rpc.dst] not in cut_off:
                group[by_id[rpc.dst]].step(rpc)
