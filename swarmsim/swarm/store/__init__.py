"""The replicated object store, of which every manager has a copy (SwarmKit manager/state/store).

- `memory_store`: the tables and their indexes. Read it first.
- `transaction`: collects uncommitted changes, and enforces unique names (ignoring case) and version checks.
- `actions`: the changes that are proposed through Raft.
- `recorder`: records commits in the trace.

Only transactions on the leader create actions. Every manager applies the same actions in the same order, so all stores
are equal at the same Raft index. Objects are immutable, and are shared between the managers' stores.

Differences from SwarmKit (2026-11-26): the size of a transaction counts only the data of secrets and configs, both for
the 1.5 MiB limit and for splitting a batch at 3/4 of it (`manager.proposer`). Extensions and resources do not exist.
"""

from .actions import Action, ActionKind, Change, Proposal
from .memory_store import MemoryStore
from .transaction import Transaction

__all__ = ["Action", "ActionKind", "Change", "MemoryStore", "Proposal", "Transaction"]
