"""Suspicion timers: the time that a suspected member has to refute, shortened by independent accusers.

Follows memberlist suspicion.go and util.go (`suspicionTimeout`), and Lifeguard's "dogpile" (arXiv 1707.00788, section
IV-B). If others could confirm a suspicion, it starts with the longest timeout, and each new accuser moves it toward the
shortest. An isolated node gets no confirmations, so it is slow to declare all others dead.
"""

from math import floor, log, log10
from random import Random

from swarmsim.machine import MILLISECOND, Micros
from .config import GossipConfig


def min_timeout(mult: int, n: int, interval: Micros) -> Micros:
    """Return mult * max(1, log10 n) * interval.

    As in memberlist's code (its comment differs), the logarithm is truncated to three decimals.
    """
    scale = floor(1000 * max(1.0, log10(max(1, n))) + 1e-9)  # 1e-9 absorbs floating-point error
    return mult * scale * interval // 1000


def expected_confirmations(k: int, n: int) -> int:
    """Return k, or 0 if there are too few members to give that many confirmations (state.go `suspectNode`)."""
    return k if n - 2 >= k else 0


def estimate_detection(config: GossipConfig, n: int, probers: int, rng: Random) -> Micros:
    """Draw the time from a member's failure until it is declared dead, without simulating the probes.

    Of `n` members, `probers` still hear each other. Each probes the failed member at a random turn of its round, and
    then accuses it. A node that is alone also misses its helpers' nacks, which makes each probe longer than the last.
    """
    missed_nacks = min(config.indirect_checks, n - 2) if probers == 1 else 0
    accusations = []
    for _ in range(probers):
        turns = range(rng.randrange(n - 1) + 1)
        intervals = sum(min(1 + turn * missed_nacks, config.awareness_max_multiplier) for turn in turns)
        accusations.append(rng.randrange(config.probe_interval) + intervals * config.probe_interval)
    first, *others = sorted(accusations)
    suspicion = Suspicion.begin(config, n, "", first)
    declared_at = first + suspicion.timeout
    for index, at in enumerate(others):
        if at < declared_at and suspicion.confirm(str(index)):
            declared_at = max(at, first + suspicion.timeout)
    return declared_at


class Suspicion:
    """A running suspicion of one incarnation of a member. `k` confirmations bring it to the shortest timeout."""

    __slots__ = ("accusers", "confirmations", "k", "longest", "shortest", "started")

    def __init__(self, accuser: str, k: int, shortest: Micros, longest: Micros, now: Micros) -> None:
        self.k = k
        self.shortest = shortest
        self.longest = longest
        self.started = now
        self.confirmations = 0
        self.accusers: dict[str, None] = {accuser: None}

    @classmethod
    def begin(cls, config: GossipConfig, n: int, accuser: str, now: Micros) -> Suspicion:
        """Start a suspicion in a cluster of `n` members."""
        shortest = min_timeout(config.suspicion_mult, n, config.probe_interval)
        longest = config.suspicion_max_timeout_mult * shortest
        k = config.suspicion_mult - 2 if config.confirmations is None else config.confirmations
        k = expected_confirmations(k, n)
        return cls(accuser, k, shortest, longest, now)

    @property
    def timeout(self) -> Micros:
        """The total timeout with the current confirmations, rounded down to milliseconds but at least `shortest`."""
        if self.k < 1:
            return self.shortest
        fraction = log(self.confirmations + 1) / log(self.k + 1)
        raw = self.longest - fraction * (self.longest - self.shortest)
        return max(self.shortest, floor(raw / MILLISECOND + 1e-9) * MILLISECOND)

    def remaining(self, now: Micros) -> Micros:
        """Return the time until the timeout, which is negative if it has passed."""
        return self.started + self.timeout - now

    def confirm(self, accuser: str) -> bool:
        """Count an accusation. Return False if there are enough already, or if this accuser was counted before."""
        if self.confirmations >= self.k or accuser in self.accusers:
            return False
        self.accusers[accuser] = None
        self.confirmations += 1
        return True
