"""The state that a server's routes and its control socket share."""

import hashlib
from collections import Counter
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any

from swarmsim.bugs import describe_bug
from swarmsim.runner.live import Simulation
from .local_state import LocalState
from .pacer import Pacer
from .read_log import ReadLog
from .sockets import SocketListener
from .write_log import WriteLog


class SecretPlaceholders:
    """Placeholders that keep secrets' contents out of the simulation, which needs only their size and equality."""

    def __init__(self) -> None:
        self._numbers: dict[bytes, int] = {}
        self._count_by_size: Counter[int] = Counter()
        self.contents: dict[bytes, bytes] = {}  # by placeholder; never shown, and only kept to compare runs

    def placeholder_for(self, data: bytes, keep: bool = False) -> dict[str, int]:
        """Return the size of `data`, and a number that tells it apart from other contents of that size."""
        key = hashlib.sha256(data).digest()
        if key not in self._numbers:
            self._numbers[key] = self._count_by_size[len(data)]
            self._count_by_size[len(data)] += 1
        if keep:
            self.contents[self._numbers[key].to_bytes(len(data))] = data
        return {"secret_size": len(data), "secret_number": self._numbers[key]} if data else {}


@dataclass(eq=False)
class ServerState:
    """The base of `Server`, which adds the routes and opens the sockets."""

    simulation: Simulation
    pacer: Pacer
    warn: Callable[[str], None]
    images: dict[str, dict[str, Any]]  # `x-sim` settings by image
    secret_placeholders: SecretPlaceholders = field(default_factory=SecretPlaceholders)
    service_list_cache: dict[object, bytes] = field(default_factory=dict)  # recent responses to `GET /services`
    bugs: list[Exception] = field(default_factory=list)  # unexpected exceptions that routes raised
    listeners: dict[str, SocketListener] = field(default_factory=dict)
    hosts: dict[str, LocalState] = field(default_factory=dict)
    write_log: WriteLog | None = None  # set while a user's command runs
    read_log: ReadLog | None = None  # set while it runs for a crash point
    control_requests = 0  # the open requests on the control socket
    #: Set by a command's clock: replaces `Pacer.step`, and lets the command's programs run too.
    step_with_programs: Callable[..., Awaitable[None]] | None = None
    #: Removes the random location of a command's working copy from the body of a write request.
    with_real_paths: Callable[[bytes], bytes] = bytes

    def report_bug(self, error: Exception, route: str) -> str:
        """Record a request's unexpected exception, and return the message for the client. The server keeps running."""
        text = f"a bug in swarmsim, in {route}: {describe_bug(error)}"
        self.bugs.append(error)
        self.warn(text)
        return text
