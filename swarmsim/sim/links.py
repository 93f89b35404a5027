"""One way from host to host: its latency, its loss, and the order that a stream keeps."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from random import Random
from typing import Any, NamedTuple

from ..api.values import Micros

#: Ports as Docker uses them. Data between containers are no packets here: `history.traffic` knows about them.
PORT_CONTROL, PORT_GOSSIP, PORT_DATA = 2377, 7946, 4789

# A lost segment is sent again after the retransmission timeout, which doubles (RFC 6298; Linux's minimum).
RETRANSMIT: Micros = 200_000
RETRANSMITS = 6
#: TCP gives a connection up when it has retransmitted for this long (tcp_retries2).
GIVE_UP: Micros = 924_600_000
#: When a segment that is never acknowledged is sent again, counted from the first time.
RESEND_TIMES = tuple(RETRANSMIT * 2**doublings for doublings in range(10))
#: When a SYN is sent: at first every second (tcp_syn_linear_timeouts), then with a doubling timeout.
SYN_TIMES = tuple(seconds * 1_000_000 for seconds in (0, 1, 2, 3, 4, 5, 7, 11, 19))

# A stream's message that could not pass for this long is given up: the stall watchdog of a Raft stream
# (transport/peer.go, 2 s). A call to a manager waits until its own deadline.
STALL_LIMIT: Micros = 2_000_000
# But nobody awaits what a manager pushes down a session to an agent, so that waits until TCP gives up.
PUSH_LIMIT: Micros = GIVE_UP


class Normal(NamedTuple):
    """A latency around `mean`, normally distributed; what would be negative is drawn again."""

    mean: Micros
    deviation: Micros

    def draw(self, rng: Random) -> Micros:
        while True:
            drawn = round(rng.gauss(self.mean, self.deviation))
            if drawn >= 0:
                return drawn


Latency = tuple[Micros, Micros] | Normal  # a range, drawn from uniformly over whole microseconds; or bell-shaped


class Way(NamedTuple):
    """What differs on the ways from one set of hosts to another; None: as everywhere. `peers` None: all others."""

    nodes: frozenset[str]
    peers: frozenset[str] | None
    direction: str = "both"  # in: to `nodes`; out: from them
    latency: Latency | None = None
    loss: float | None = None

    def concerns(self, src: str, dst: str) -> bool:
        inward = self.direction != "out" and dst in self.nodes and self._other(src)
        return inward or (self.direction != "in" and src in self.nodes and self._other(dst))

    def _other(self, name: str) -> bool:
        return name not in self.nodes if self.peers is None else name in self.peers


class Link:
    """From `src` to a port of `dst`. `latency` is what one packet's way takes.

    What is lost is drawn from a stream of its own, so that a loss moves no latency. `dice` makes it, when something can
    be lost for the first time.
    """

    __slots__ = (
        "_dice",
        "_make_dice",
        "blocked",
        "dst",
        "high",
        "loss",
        "low",
        "normal",
        "port",
        "pushed",
        "rng",
        "src",
        "stalled",
        "stream_free_at",
    )

    def __init__(
        self,
        src: str,
        dst: str,
        rng: Random,
        dice: Callable[[], Random],
        latency: Latency,
        loss: float,
        port: int = PORT_CONTROL,
    ) -> None:
        self.src = src
        self.dst = dst
        self.port = port
        self.rng = rng
        self._make_dice = dice
        self._dice: Random | None = None
        self.normal = latency if type(latency) is Normal else None
        self.low = latency[0]
        self.high = latency[1] - latency[0] + 1
        self.loss = loss
        self.stream_free_at = 0  # no later message of a stream arrives before this
        self.blocked = False  # the last packet was swallowed by a rule
        self.stalled: deque[tuple[Micros, Any]] = deque()  # stream messages that wait for the way to open
        self.pushed: deque[tuple[Micros, Any]] = deque()  # likewise, of sessions

    def draw(self) -> Micros:
        if self.normal is not None:
            return self.normal.draw(self.rng)
        return self.low + int(self.rng.random() * self.high)

    def in_order(self, now: Micros, delay: Micros) -> Micros:
        """The delay of a stream's next message: it never overtakes one before it."""
        at = now + delay
        if at < self.stream_free_at:
            return self.stream_free_at - now
        self.stream_free_at = at
        return delay

    # -- loss --
    def passes(self, loss: float) -> bool:
        """Does a datagram come through?"""
        if self._dice is None:
            self._dice = self._make_dice()
        return self._dice.random() >= loss

    def resends(self, loss: float) -> Micros:
        """Extra time that a stream's message needs because `loss` of its packets vanish."""
        extra, timeout = 0, RETRANSMIT
        for _ in range(RETRANSMITS):
            if self.passes(loss):
                break
            extra += timeout
            timeout *= 2
        return extra

    # -- a way that is closed --
    def stall(self, now: Micros, message: Any, pushed: bool = False) -> None:
        """A stream's message waits for the way to open; what has waited for too long is given up."""
        waiting, limit = (self.pushed, PUSH_LIMIT) if pushed else (self.stalled, STALL_LIMIT)
        waiting.append((now, message))
        while now - waiting[0][0] > limit:
            waiting.popleft()

    def release(self, now: Micros, blocked: Callable[[Any], bool] = lambda message: False) -> list[Any]:
        """Take the waiting messages that are no longer `blocked`, in the order in which they were sent."""
        released: list[tuple[Micros, Any]] = []
        for waiting, limit in ((self.stalled, STALL_LIMIT), (self.pushed, PUSH_LIMIT)):
            recent = [one for one in waiting if now - one[0] <= limit]
            waiting.clear()
            for one in recent:
                (waiting if blocked(one[1]) else released).append(one)
        return [message for _, message in sorted(released, key=lambda one: one[0])]

    def hang_up(self) -> None:
        """The connections are gone, with all that would have been sent again."""
        self.pushed.clear()
        self.stalled.clear()
