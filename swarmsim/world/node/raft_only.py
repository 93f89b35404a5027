"""A node that runs only a Raft member, for experiments with Raft. It has no agent, gossip or leader components.

The member, its disk and its network are the same as in a swarm, but its store is empty.
"""

from collections.abc import Callable
from typing import Any

from swarmsim.api.messages import ManagerFailed
from swarmsim.machine import Address, Handler, Machine, Outbox
from swarmsim.swarm.manager.membership import Member
from swarmsim.swarm.manager.raft_node.storage import LogRefused
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.swarm.store import MemoryStore
from swarmsim.trace.events import ManagerStopped
from .identity import Identity
from .supervisor import ROLE_CHANGE_TIMEOUT
from .swarm_node import SwarmNode


class RaftOnlyNode(SwarmNode):
    #: The initial membership, used when the disk is empty.
    group: tuple[tuple[int, Member], ...] = ()

    def boot(self, cause: int) -> None:
        self._start_supervised(None, cause)

    def boot_with(self, identity: Identity, group: tuple[tuple[int, Member], ...], core: RawNode | None) -> None:
        """Start as a member of a pre-formed group or, if `core` is None, as a server outside the group."""
        self.group = group
        self._store_identity(identity)
        self._start_supervised(core, 0)

    def _start_supervised(self, core: RawNode | None, cause: int) -> None:
        self.host.spawn("node", RaftRestarter(lambda cause: self._start(None, cause)), {}, cause)
        self._start(core, cause)

    def _start(self, core: RawNode | None, cause: int) -> bool:
        """Start the Raft member, and return whether it runs."""
        assert self.identity is not None, "a Raft server that is a member of nothing"
        manager = self.manager
        try:
            log = manager.storage.open_log(self.identity.raft_id, manager.force_new_cluster)
        except LogRefused as error:
            why = f"manager stopped: can't initialize raft node: {error}"
            stopped = ManagerStopped(self.host.name, why, disk_problem=error.disk_problem)
            self.host.trace.record(stopped, self.host.env.now, cause)
            return False
        manager.store = MemoryStore()
        manager.raft = manager.create_raft(self.identity, self.group, self.spec, log, core)
        self.host.spawn("raft", manager.raft, {}, cause)
        return True


class RaftRestarter(Machine):
    """A machine that restarts a server that failed to write its log. It calls `start` until that returns True."""

    def __init__(self, start: Callable[[int], bool]) -> None:
        self.start = start

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        if type(message) is ManagerFailed:
            why = f"manager stopped: {message.why}"
            out.emit(ManagerStopped(out.address.node, why, disk_problem=message.disk_problem))
            out.halt("raft")
            out.set_timer("start", ROLE_CHANGE_TIMEOUT)
        return None

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        if not self.start(out.cause):
            out.set_timer("start", ROLE_CHANGE_TIMEOUT)
        return None
