"""What the routes and the control socket of a server share."""

from __future__ import annotations

import hashlib
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from ..bugs import bug_said
from ..runner.live import Simulation
from .local_state import LocalState
from .pacer import Pacer
from .sockets import Listener


class StandIns:
    """Keeps the contents of secrets out of the simulation, which needs only their size and whether they are equal."""

    def __init__(self) -> None:
        self._numbers: dict[bytes, int] = {}
        self._count: Counter[int] = Counter()

    def of(self, data: bytes) -> dict[str, int]:
        key = hashlib.sha256(data).digest()
        if key not in self._numbers:
            self._numbers[key] = self._count[len(data)]
            self._count[len(data)] += 1
        return {"secret_size": len(data), "secret_number": self._numbers[key]} if data else {}


@dataclass(eq=False)
class ServerState:
    """The base of `Server`, which adds the routes and opens the sockets."""

    simulation: Simulation
    pacer: Pacer
    warn: Callable[[str], None]
    images: dict[str, dict[str, Any]]  # `x-sim` settings by image
    stand_ins: StandIns = field(default_factory=StandIns)
    service_lists: dict[object, bytes] = field(default_factory=dict)  # the latest answers to `GET /services`
    bugs: list[Exception] = field(default_factory=list)  # raised by routes
    listeners: dict[str, Listener] = field(default_factory=dict)
    hosts: dict[str, LocalState] = field(default_factory=dict)

    def report_bug(self, error: Exception, where: str) -> str:
        """A request raised an unexpected error. The server goes on; returns the message for the client."""
        text = f"a bug in swarmsim, in {where}: {bug_said(error)}"
        self.bugs.append(error)
        self.warn(text)
        return text
