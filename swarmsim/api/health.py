"""Container health checks: when a container's health is known, and what it is (moby daemon/health.go).

The engine probes a container one interval after another, more often while it may still be starting. The first probe
that succeeds makes it healthy; so many failures in a row make it unhealthy, those of its start period not counted. A
probe takes no time here.
"""

from __future__ import annotations

from enum import Enum
from typing import NamedTuple

from .specs import ContainerSpec, HealthConfig
from .values import Micros

DEFAULT_INTERVAL: Micros = 30_000_000
DEFAULT_START_INTERVAL: Micros = 5_000_000
DEFAULT_RETRIES = 3


class Health(Enum):
    STARTING = "starting"
    HEALTHY = "healthy"
    UNHEALTHY = "unhealthy"


class Verdict(NamedTuple):
    """What becomes of a container that is STARTING, and how long after its start."""

    after: Micros
    health: Health


def health_check(container: ContainerSpec) -> HealthConfig | None:
    """None where nothing is checked.

    A `healthcheck:` that names no test only tunes the image's own check (daemon/commit.go `merge`). Most images have
    none; `x-sim: {health: ...}` says that this one has.
    """
    given = container.healthcheck or HealthConfig()
    if given.test:
        return None if given.test[0] == "NONE" else given
    return None if container.behaviour.health is None else given


def first_verdict(health: HealthConfig, able: Micros) -> Verdict:
    """Of a container whose probes succeed from `able` after its start on."""
    interval = health.interval or DEFAULT_INTERVAL
    start_interval = health.start_interval or DEFAULT_START_INTERVAL
    start_period = health.start_period or 0
    retries = health.retries or DEFAULT_RETRIES
    # A probe is due so much after the one before; which interval counts is asked when that one is over.
    early = _up(start_period, start_interval)
    needed = max(_up(able, start_interval), 1)
    if needed <= early:
        return Verdict(needed * start_interval, Health.HEALTHY)
    last_early = early * start_interval
    failures = 1 if early else 0  # the last of the early ones falls outside of the start period
    if failures >= retries:
        return Verdict(last_early, Health.UNHEALTHY)
    needed = max(_up(able - last_early, interval), 1)
    allowed = retries - failures
    if needed <= allowed:
        return Verdict(last_early + needed * interval, Health.HEALTHY)
    return Verdict(last_early + allowed * interval, Health.UNHEALTHY)


class Probes:
    """The same rules, one probe at a time, for a container whose probes may fail at any moment.

    All times are ages: microseconds since the container started.
    """

    def __init__(self, check: HealthConfig) -> None:
        self.health = Health.STARTING
        self._interval = check.interval or DEFAULT_INTERVAL
        self._start_interval = check.start_interval or DEFAULT_START_INTERVAL
        self._start_period = check.start_period or 0
        self._retries = check.retries or DEFAULT_RETRIES
        self._last: Micros = 0
        self._failures = 0

    @classmethod
    def until(cls, check: HealthConfig, able: Micros, age: Micros) -> Probes:
        """The state at `age` of a container whose probes have succeeded from `able` on."""
        probes = cls(check)
        while probes.health is Health.STARTING and (due := probes.next_after(probes._last)) < age:
            probes.record(due, due >= able)
        return probes

    @property
    def longest_to_notice(self) -> Micros:
        """How long probes can fail before the container is unhealthy."""
        starting = self._start_period + self._start_interval if self.health is Health.STARTING else 0
        return starting + self._retries * self._interval

    def next_after(self, age: Micros) -> Micros:
        """When the first probe that has not been recorded is due, at `age` or later."""
        if self.health is Health.STARTING and self._last < self._start_period:
            return self._last + self._start_interval
        return self._last + max(_up(age - self._last, self._interval), 1) * self._interval

    def record(self, age: Micros, passed: bool) -> Health:
        self._last = age
        if passed:
            self.health, self._failures = Health.HEALTHY, 0
        elif self.health is not Health.STARTING or age >= self._start_period:
            self._failures += 1
            if self._failures >= self._retries:
                self.health = Health.UNHEALTHY
        return self.health


def _up(amount: Micros, step: Micros) -> int:
    """How many steps reach `amount`."""
    return -(-amount // step)
