"""Computes when a container's health check makes it healthy or unhealthy (moby daemon/health.go).

The engine probes a container at a fixed interval, and more often during its start period. The first successful probe
makes the container healthy. `retries` consecutive failures make it unhealthy, not counting failures during the start
period. Here, a probe takes no time unless the container hangs. It then waits for an answer until its `timeout`, and the
next interval starts after that.
"""

from enum import Enum
from typing import NamedTuple

from .specs import ContainerSpec, HealthConfig
from .values import Micros

DEFAULT_INTERVAL: Micros = 30_000_000
DEFAULT_START_INTERVAL: Micros = 5_000_000
DEFAULT_TIMEOUT: Micros = 30_000_000
DEFAULT_RETRIES = 3
_DEFAULT_CHECK = HealthConfig()


class Health(Enum):
    STARTING = "starting"
    HEALTHY = "healthy"
    UNHEALTHY = "unhealthy"


class HealthVerdict(NamedTuple):
    """The first health status of a container after STARTING, and how long after its start it gets that status."""

    after: Micros
    health: Health


def health_check(container: ContainerSpec) -> HealthConfig | None:
    """Return the container's effective health check, or None if it has none.

    A `healthcheck:` without a test only adjusts the image's own check (daemon/commit.go `merge`). Most images have no
    check; `x-sim: {health: ...}` declares that this one does.
    """
    check = container.healthcheck or _DEFAULT_CHECK
    if check.test:
        return None if check.test[0] == "NONE" else check
    return None if container.behaviour.health is None else check


def first_verdict(health: HealthConfig, ready_after: Micros) -> HealthVerdict:
    """Return the first verdict for a container whose probes succeed from `ready_after` after its start."""
    interval = health.interval or DEFAULT_INTERVAL
    start_interval = health.start_interval or DEFAULT_START_INTERVAL
    start_period = health.start_period or 0
    retries = health.retries or DEFAULT_RETRIES
    # A probe is *early* if it follows its predecessor after the start interval. This holds for each probe that is
    # scheduled during the start period.
    early_probes = _ceil_div(start_period, start_interval)
    probes_needed = max(_ceil_div(ready_after, start_interval), 1)
    if probes_needed <= early_probes:
        return HealthVerdict(probes_needed * start_interval, Health.HEALTHY)
    last_early_at = early_probes * start_interval
    failures = 1 if early_probes else 0  # the last early probe runs after the start period, so its failure counts
    if failures >= retries:
        return HealthVerdict(last_early_at, Health.UNHEALTHY)
    probes_needed = max(_ceil_div(ready_after - last_early_at, interval), 1)
    retries_left = retries - failures
    if probes_needed <= retries_left:
        return HealthVerdict(last_early_at + probes_needed * interval, Health.HEALTHY)
    return HealthVerdict(last_early_at + retries_left * interval, Health.UNHEALTHY)


def last_passing_probe(check: HealthConfig, until: Micros = 10**15) -> Micros:
    """Return the last probe up to the age `until` that can make a container healthy, or else the first probe."""
    low, high = 0, until  # a container that is ready at `low` is healthy by `until`, unless `low` is 0
    while low < high:
        middle = (low + high + 1) // 2
        verdict = first_verdict(check, middle)
        if verdict.health is Health.HEALTHY and verdict.after <= until:
            low = middle
        else:
            high = middle - 1
    return first_verdict(check, low).after


class HealthProbes:
    """A probe-by-probe simulation of a health check, for a container whose probes may start failing at any time.

    All times are ages, in microseconds since the container started.
    """

    def __init__(self, check: HealthConfig) -> None:
        self.health = Health.STARTING
        self.timeout = check.timeout or DEFAULT_TIMEOUT
        self._interval = check.interval or DEFAULT_INTERVAL
        self._start_interval = check.start_interval or DEFAULT_START_INTERVAL
        self._start_period = check.start_period or 0
        self._retries = check.retries or DEFAULT_RETRIES
        self._last_probe: Micros = 0  # when it ended
        self._failures = 0

    @classmethod
    def at_age(cls, check: HealthConfig, ready_after: Micros, age: Micros) -> HealthProbes:
        """Return the state at `age` of a container whose probes have succeeded since `ready_after`."""
        probes = cls(check)
        while probes.health is Health.STARTING and (due := probes.next_after(probes._last_probe)) < age:
            probes.record(due, due, passed=due >= ready_after)
        return probes

    def max_detection_time(self, hangs: bool) -> Micros:
        """Return the longest time for which probes can fail before the container becomes unhealthy."""
        probe = self.timeout if hangs else 0
        starting = self._start_period + self._start_interval + probe if self.health is Health.STARTING else 0
        return starting + self._retries * (self._interval + probe)

    def next_after(self, age: Micros) -> Micros:
        """Return the time of the next probe that has not been recorded, which is at `age` or later."""
        if self.health is Health.STARTING and self._last_probe < self._start_period:
            return self._last_probe + self._start_interval
        return self._last_probe + max(_ceil_div(age - self._last_probe, self._interval), 1) * self._interval

    def record(self, began: Micros, ended: Micros, passed: bool) -> Health:
        """Record a probe. Its start decides whether a failure counts, and its end when the next probe is due."""
        self._last_probe = ended
        if passed:
            self.health, self._failures = Health.HEALTHY, 0
        elif self.health is not Health.STARTING or began >= self._start_period:
            self._failures += 1
            if self._failures >= self._retries:
                self.health = Health.UNHEALTHY
        return self.health


def _ceil_div(amount: Micros, step: Micros) -> int:
    return (amount + step - 1) // step
