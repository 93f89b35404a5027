"""Decides which manager an agent connects to, how long it backs off after a failure, and when it gives up.

Follows SwarmKit's remotes/remotes.go (weights) and agent/agent.go (backoff).
"""

from collections.abc import Iterable
from random import Random
from typing import Protocol

from swarmsim.errors import ApiError
from swarmsim.machine import Micros

#: A manager's weight moves toward WEIGHT_OBSERVED when it is announced, and toward its negative when it fails.
WEIGHT_OBSERVED = 10
WEIGHT_MAX = 256
WEIGHT_BIAS = 0.001
#: The start of current gRPC's error message when a server's certificate is rejected.
HANDSHAKE_ERROR = "transport: authentication handshake failed: tls: failed to verify certificate: x509:"
RPC_TIMEOUT: Micros = 5_000_000
#: Until that timeout, Linux repeats an unanswered SYN at this interval (tcp_syn_linear_timeouts).
SYN_INTERVAL: Micros = 1_000_000
#: A report has no deadline (session.go `sendTaskStatus`). It ends with its session, or when Linux gives up resending.
REPORT_TIMEOUT: Micros = 924_000_000
BACKOFF_BASE: Micros = 100_000
BACKOFF_MAX: Micros = 8_000_000


class Remotes:
    """The known managers and their weights. A healthy manager is chosen far more often than one that has failed."""

    def __init__(self, hosts: Iterable[str]) -> None:
        self.weights: dict[str, int] = {}
        for host in hosts:
            self.observe(host, WEIGHT_OBSERVED)

    def observe(self, host: str, weight: int) -> None:
        """Move the host's weight halfway toward `weight`: `ceil(0.5 * observed + 0.5 * current)`."""
        average = (weight + self.weights.get(host, 0) + 1) // 2
        self.weights[host] = max(-WEIGHT_MAX, min(WEIGHT_MAX, average))

    def announce(self, hosts: Iterable[str]) -> None:
        """Apply the list of managers from a session message: raise their weights, and forget all other hosts."""
        managers = dict.fromkeys(hosts)
        for host in managers:
            self.observe(host, WEIGHT_OBSERVED)
        for host in [h for h in self.weights if h not in managers]:
            del self.weights[host]

    def pick(self, rng: Random, exclude: str = "") -> str | None:
        """Choose a manager other than `exclude` at random, by weight.

        Negative weights count as zero, and a small bias gives every manager a chance.
        """
        total = 0.0
        cumulative = []
        for host, weight in self.weights.items():
            if host != exclude:
                total += max(weight, 0) + WEIGHT_BIAS
                cumulative.append((total, host))
        if not cumulative:
            return None
        point = rng.random() * total
        _, last_host = cumulative[-1]  # in case rounding makes `point` equal to `total`
        return next((host for limit, host in cumulative if point < limit), last_host)


def next_backoff(backoff: Micros) -> Micros:
    """Return the next of 100, 300, 700, 1500, 3100, 6300 and 8000 ms. The actual wait is uniform in [0, backoff)."""
    return min(BACKOFF_BASE + 2 * backoff, BACKOFF_MAX)


class SessionTracker(Protocol):
    """An observer of an agent's sessions that can stop the agent (agent/config.go `SessionTracker`)."""

    def established(self) -> None: ...

    def failed(self, error: ApiError) -> None: ...

    def closed(self) -> ApiError | None:
        """Return the error with which the agent must stop, or None if it should reconnect."""


class FirstSessionTracker:
    """A tracker that stops the agent if a certificate is rejected before the node has had its first session.

    Follows SwarmKit's node/node.go `firstSessionErrorTracker`.
    """

    def __init__(self, had_session: bool = False) -> None:
        self._past_first_session = had_session
        self._error: ApiError | None = None

    def established(self) -> None:
        self._past_first_session = True

    def failed(self, error: ApiError) -> None:
        self._error = error

    def closed(self) -> ApiError | None:
        error = self._error
        if self._past_first_session or error is None or not error.text.startswith("connection error"):
            return None
        untrusted = error.code == "Internal" and "transport: x509:" in error.text
        return error if untrusted or HANDSHAKE_ERROR in error.text else None
