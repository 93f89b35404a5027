"""A one-way link between two hosts: its latency, its packet loss, and the ordering of its TCP streams."""

from collections import deque
from collections.abc import Callable
from random import Random
from typing import Any, NamedTuple

from swarmsim.api.values import Micros

#: Docker's ports. No packets are sent to PORT_DATA: `history.traffic` models the traffic between containers.
PORT_CONTROL, PORT_GOSSIP, PORT_DATA = 2377, 7946, 4789

# A lost segment is sent again after the retransmission timeout, which doubles (RFC 6298; Linux's minimum).
RETRANSMIT_TIMEOUT: Micros = 200_000
MAX_RETRANSMITS = 6
#: TCP closes a connection after retransmitting for this long (tcp_retries2).
TCP_GIVE_UP_TIMEOUT: Micros = 924_600_000
#: The times at which an unacknowledged segment is retransmitted, counted from its first transmission. The timeout
#: stops doubling at 120 s.
RESEND_TIMES = (
    *(RETRANSMIT_TIMEOUT * 2**doublings for doublings in range(10)),
    *range(RETRANSMIT_TIMEOUT * 2**10, TCP_GIVE_UP_TIMEOUT, 120_000_000),
)
#: The times at which a SYN is sent: every second at first (tcp_syn_linear_timeouts), then with a doubling timeout.
SYN_TIMES = tuple(seconds * 1_000_000 for seconds in (0, 1, 2, 3, 4, 5, 7, 11, 19))

# A stream message that is blocked for this long is dropped, as by the stall watchdog of a Raft stream
# (transport/peer.go, 2 s). A call to a manager waits until its own deadline instead.
STALL_LIMIT: Micros = 2_000_000
# A message that a manager pushes to an agent's session has no deadline, so it waits until TCP gives up. So does the
# answer to an agent's report.
PUSH_LIMIT: Micros = TCP_GIVE_UP_TIMEOUT


class Normal(NamedTuple):
    """A normally distributed latency. Negative values are drawn again."""

    mean: Micros
    deviation: Micros

    def draw(self, rng: Random) -> Micros:
        while True:
            latency = round(rng.gauss(self.mean, self.deviation))
            if latency >= 0:
                return latency


Latency = tuple[Micros, Micros] | Normal  # a uniform range of whole microseconds, or a normal distribution


class LinkOverride(NamedTuple):
    """The latency and loss of the links between two sets of hosts. A setting of None keeps the default."""

    nodes: frozenset[str]
    #: None means all other hosts.
    peers: frozenset[str] | None
    direction: str = "both"  # in: to `nodes`; out: from them
    latency: Latency | None = None
    loss: float | None = None

    def applies_to(self, src: str, dst: str) -> bool:
        matches_in = self.direction != "out" and dst in self.nodes and self._is_peer(src)
        matches_out = self.direction != "in" and src in self.nodes and self._is_peer(dst)
        return matches_in or matches_out

    def _is_peer(self, name: str) -> bool:
        return name not in self.nodes if self.peers is None else name in self.peers


class NetworkLink:
    """The path from `src` to one port of `dst`. `latency` is the one-way time of a packet.

    Losses use a separate random stream, so that they do not change latencies. `make_loss_rng` creates it on first use.
    """

    __slots__ = (
        "_loss_rng",
        "_make_loss_rng",
        "blocked",
        "dst",
        "latency_min",
        "latency_span",
        "loss",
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
        make_loss_rng: Callable[[], Random],
        latency: Latency,
        loss: float,
        port: int = PORT_CONTROL,
    ) -> None:
        self.src = src
        self.dst = dst
        self.port = port
        self.rng = rng
        self._make_loss_rng = make_loss_rng
        self._loss_rng: Random | None = None
        self.normal = latency if type(latency) is Normal else None
        self.latency_min = latency[0]
        self.latency_span = latency[1] - latency[0] + 1
        self.loss = loss
        self.stream_free_at = 0  # the arrival time of the last stream message, which later ones must not overtake
        self.blocked = False  # a fault's rule dropped the last packet
        self.stalled: deque[tuple[Micros, Any]] = deque()  # stream messages waiting for the link to unblock
        self.pushed: deque[tuple[Micros, Any]] = deque()  # the same, for messages of agents' sessions

    def draw_latency(self) -> Micros:
        if self.normal is not None:
            return self.normal.draw(self.rng)
        return self.latency_min + int(self.rng.random() * self.latency_span)

    def ordered_delay(self, now: Micros, delay: Micros) -> Micros:
        """Return `delay`, increased if necessary so that the message does not overtake an earlier one."""
        at = now + delay
        if at < self.stream_free_at:
            return self.stream_free_at - now
        self.stream_free_at = at
        return delay

    # -- loss --
    def passes(self, loss: float) -> bool:
        """Decide at random whether one packet gets through."""
        if self._loss_rng is None:
            self._loss_rng = self._make_loss_rng()
        return self._loss_rng.random() >= loss

    def draw_retransmit_delay(self, loss: float) -> Micros:
        """Draw the extra time that a stream message spends on retransmissions at the given loss rate."""
        extra, timeout = 0, RETRANSMIT_TIMEOUT
        for _ in range(MAX_RETRANSMITS):
            if self.passes(loss):
                break
            extra += timeout
            timeout *= 2
        return extra

    # -- blocked links --
    def stall(self, now: Micros, message: Any, pushed: bool = False) -> None:
        """Queue a stream message until the link is unblocked, and drop those that have waited too long."""
        waiting, limit = (self.pushed, PUSH_LIMIT) if pushed else (self.stalled, STALL_LIMIT)
        waiting.append((now, message))
        while now - waiting[0][0] > limit:
            waiting.popleft()

    def release(self, now: Micros, blocked: Callable[[Any], bool] = lambda message: False) -> list[Any]:
        """Take the waiting messages that are no longer `blocked`, in the order in which they were sent."""
        released: list[tuple[Micros, Any]] = []
        for waiting, limit in ((self.stalled, STALL_LIMIT), (self.pushed, PUSH_LIMIT)):
            recent = [(sent_at, message) for sent_at, message in waiting if now - sent_at <= limit]
            waiting.clear()
            for sent_at, message in recent:
                (waiting if blocked(message) else released).append((sent_at, message))
        return [message for _, message in sorted(released, key=lambda entry: entry[0])]

    def close_connections(self) -> None:
        """Drop the waiting messages, because their connections have ended."""
        self.pushed.clear()
        self.stalled.clear()
