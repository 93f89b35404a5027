"""The Raft core, modelled on etcd's RawNode.

It takes ticks, messages and proposals, and returns a `Ready` with the work to do. It has no clock, network or disk.

    from random import Random
    from swarmsim.swarm.raft import RawNode, config

    raft = RawNode(config.swarmkit(id=1, rng=Random(7)))         # to restart, also pass hard_state, snapshot, entries
    raft.bootstrap([(1, None)])                                  # only on the first server of a cluster

    inputs       tick()  step(message)  campaign()  propose(data, size)  propose_conf_change(change, size)
                 transfer_leader(to)  forget_leader()  read_index(request)
                 report_unreachable(peer)  report_snapshot(peer, ok)
    Ready cycle  has_ready()  ready() -> Ready  advance()  apply_conf_change(entry.data) -> ConfState
    log          create_snapshot(index, conf_state, data, size) -> Snapshot  compact(index)
    inspection   status()  hard_state()  soft_state()  and the attributes of Figure 2: current_term, voted_for,
                 commit_index, last_applied, role, leader_id, log, progress

A call can raise ProposalDropped, LocalMessage or PeerNotFound, which are all RaftErrors.

Read `raft` first: it shows the driver's loop, and has the public calls, the term check and the table of handlers.
`messages` defines the messages, and `state` the state of Figure 2. `election`, `replication`, `snapshot` and
`membership` each implement one section of the paper. `heartbeat` has heartbeats and reads, `progress` flow control,
`quorum` majorities, `log` the log and `config` the options. `dialects` imitates other Raft implementations,
and `paper` has the paper's initial state and membership rule.

RawNode is built from a chain of subclasses, one per file, so every rule is a small method that a subclass can
override. `ablation.node_class(rules)` returns a class without the given rules. Figures and sections refer to the Raft
paper, and "thesis" to Ongaro's dissertation:

    Figure 2    admit_earlier_term, step_down_on_higher_term        messages from another term
                may_vote_for, log_is_up_to_date                     RequestVote 2, first and second half
                log_matches, entries_to_append, commit_after_append AppendEntries 2, 3-4 and 5
                draw_election_timeout, become_candidate             Followers, Candidates
                may_commit, quorum_committed, election_result       majorities
    section 6   change_is_pending, first_pending_conf_index, has_unapplied_conf_change, Changer.changes_one_voter
    section 7   is_news                                             ignoring an old snapshot
    section 8   open_term, committed_in_own_term, begin_read        the empty entry; reads
    thesis      quorum_is_active, in_lease, pre_campaign            CheckQuorum, its lease, PreVote
    the driver  persists_before_sending                             checked before a Ready's messages are sent

Differences from etcd (2026-11-24; etcd/raft cdfbeed and the v3.6.0 that SwarmKit vendors):

* There are no asynchronous storage writes, because SwarmKit does not use them.
* The log keeps its durable entries in memory. The driver writes the content of each Ready, and never reads it back.
* Reads are numbered as in v3.7, because v3.6 can confirm a retried read too early.
* A TransferLeader message can be forwarded a second time, which panics in etcd.
* A restart accepts a HardState that is older than the snapshot, and drops a log that contradicts the snapshot, because
  a crash may happen between the two writes. Before it writes more, a driver must delete what a snapshot replaced.
* A removed leader does not answer reads on behalf of the only remaining voter, as etcd's `IsSingleton` would allow.
* Even a sole voter answers reads only after committing an entry of its own term, because it may have been elected
  before it learned what the previous leader had committed.
* Restoring a snapshot on a server that is not a follower fails an assertion, because it cannot happen.
"""

from .config import Config, RandomStream, ReadOnly
from .membership import (
    ConfChange,
    ConfChangeError,
    ConfChangeSingle,
    ConfChangeTransition,
    ConfChangeType,
    ConfChangeV2,
)
from .messages import (
    NONE,
    Compacted,
    ConfState,
    Entry,
    EntryType,
    HardState,
    LocalMessage,
    Message,
    PeerNotFound,
    ProposalDropped,
    RaftError,
    ReadState,
    Snapshot,
    SnapshotOutOfDate,
)
from .progress import Progress, ProgressState
from .raft import RawNode, Ready, Status
from .state import Role, SoftState

__all__ = [
    "NONE",
    "Compacted",
    "ConfChange",
    "ConfChangeError",
    "ConfChangeSingle",
    "ConfChangeTransition",
    "ConfChangeType",
    "ConfChangeV2",
    "ConfState",
    "Config",
    "Entry",
    "EntryType",
    "HardState",
    "LocalMessage",
    "Message",
    "PeerNotFound",
    "Progress",
    "ProgressState",
    "ProposalDropped",
    "RaftError",
    "RandomStream",
    "RawNode",
    "ReadOnly",
    "ReadState",
    "Ready",
    "Role",
    "Snapshot",
    "SnapshotOutOfDate",
    "SoftState",
    "Status",
]
