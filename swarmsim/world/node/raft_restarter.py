"""Restarts a Raft-only server that failed to write its log, as a swarm node restarts its manager."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from swarmsim.api.messages import ManagerFailed
from swarmsim.machine import Address, Handler, Machine, Outbox
from swarmsim.trace.events import ManagerStopped
from .supervisor import ROLE_CHANGE_TIMEOUT


class RaftRestarter(Machine):
    """A machine that keeps calling `start` after a failure, until `start` returns True because the server runs."""

    def __init__(self, start: Callable[[int], bool]) -> None:
        self.start = start

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        if type(message) is ManagerFailed:
            out.emit(ManagerStopped(out.address.node, f"manager stopped: {message.why}"))
            out.halt("raft")
            out.set_timer("start", ROLE_CHANGE_TIMEOUT)
        return None

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        if not self.start(out.cause):
            out.set_timer("start", ROLE_CHANGE_TIMEOUT)
        return None
