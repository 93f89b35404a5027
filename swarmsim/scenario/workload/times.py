"""Says how long a service's containers take to start and to stop, and whether each time is given, measured or assumed.

Every command describes times through `ContainerTimes` (docs/times.md).
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Any, NamedTuple

from swarmsim.api.behaviour import NEVER
from swarmsim.api.health import Health, first_verdict, health_check, last_passing_probe
from swarmsim.api.specs import DEFAULT_BEHAVIOUR, DEFAULT_STOP_GRACE, ContainerBehaviour, ContainerSpec, DurationRange
from swarmsim.api.values import Micros
from swarmsim.text import Predicate, count_of, format_length, format_range, join_and
from ..compose.measured import COUNT_KEYS, DISCARDED_KEYS, MEASURED, START_KEYS, TOO_LONG, measured_in_use
from ..compose.origin import x_sim_settings
from ..loader import Scenario

#: Without a health check, an engine reports a task as running well within this time.
_MAX_PLAIN_START: Micros = 5_000_000


class TimeSource(StrEnum):
    GIVEN = "given"
    MEASURED = "measured"
    ASSUMED = "assumed"


class Discarded(NamedTuple):
    """A measured start that is not simulated."""

    time: Micros
    key: str  # one of `DISCARDED_KEYS`

    def describe(self, service: str) -> str:
        return f"a start of {service} that took {format_range([self.time])}, which {DISCARDED_KEYS[self.key]}"


@dataclass(frozen=True)
class ContainerTimes:
    x_sim: Mapping[str, Any]  # the service's parsed `x-sim` settings
    container: ContainerSpec  # for its health check and its grace period

    @classmethod
    def of(cls, scenario: Scenario, service: str) -> ContainerTimes:
        x_sim = x_sim_settings(scenario.stack.part_defining(service), service)
        return cls(x_sim, scenario.services[service].task.container)

    # -- where the times come from --
    @property
    def start_source(self) -> TimeSource:
        """The source of the time until the task is running, which with a health check means healthy."""
        if self.x_sim.keys() & START_KEYS:
            return TimeSource.GIVEN
        needed = "listen" if self.has_health_check else "start"
        return TimeSource.MEASURED if needed in measured_in_use(self.x_sim) else TimeSource.ASSUMED

    @property
    def stop_source(self) -> TimeSource:
        if "stop" in self.x_sim:
            return TimeSource.GIVEN
        return TimeSource.MEASURED if "stop" in measured_in_use(self.x_sim) else TimeSource.ASSUMED

    @property
    def is_ready_time_known(self) -> bool:
        """Whether it is known when a container begins to answer. Docker learns that only from a health check."""
        return self.start_source is TimeSource.GIVEN or "listen" in measured_in_use(self.x_sim)

    @property
    def is_known(self) -> bool:
        return self.is_ready_time_known and self.stop_source is not TimeSource.ASSUMED

    @property
    def is_start_a_bound(self) -> bool:
        """Whether the measured start also has the stop of the previous container, so the real start may be shorter."""
        return self.start_source is TimeSource.MEASURED and bool(self.x_sim[MEASURED].get("with_stop"))

    @property
    def discarded_start(self) -> Discarded | None:
        """The discarded start that matters most, unless a given time replaces it or the simulated start is as long."""
        if self.start_source is TimeSource.GIVEN:
            return None
        measured = self.x_sim.get(MEASURED, {})
        starts = (Discarded(max(measured[key]), key) for key in DISCARDED_KEYS if key in measured)
        longer = (start for start in starts if start.time > max(self.start))
        return max(longer, key=lambda start: (start.key == TOO_LONG, start.time), default=None)

    @property
    def may_have_image_check(self) -> bool:
        """Whether a measured start is so long that Swarm may have waited for a health check in the image."""
        is_in_spec = self.container.healthcheck is not None and bool(self.container.healthcheck.test)
        if is_in_spec or self.has_health_check or self.is_ready_time_known:
            return False
        exact: tuple[Micros, ...] = () if self.is_start_a_bound else measured_in_use(self.x_sim).get("start", ())
        discarded = self.discarded_start.time - max(DEFAULT_BEHAVIOUR.pull) if self.discarded_start else 0
        return max((*exact, discarded)) > _MAX_PLAIN_START

    @property
    def needs_health_check(self) -> bool:
        return not (self.has_health_check or self.is_ready_time_known or self.may_have_image_check)

    @property
    def ignores_measured_start(self) -> bool:
        """Whether `start` alone is given, and also replaces the measured time until the program answers."""
        return self.x_sim.keys() & START_KEYS == {"start"} and "listen" in self.x_sim.get(MEASURED, ())

    @property
    def settings(self) -> tuple[str, ...]:
        """The names of the times that are given or measured."""
        return (*measured_in_use(self.x_sim), *(key for key in (*START_KEYS, "stop") if key in self.x_sim))

    @property
    def is_all_assumed(self) -> bool:
        return self.start_source is self.stop_source is TimeSource.ASSUMED

    def measured_tasks(self, key: str) -> int:
        """Return the number of tasks from which `start` or `stop` was measured, or 0 if it was not."""
        source = self.start_source if key == "start" else self.stop_source
        return int(self.x_sim[MEASURED][COUNT_KEYS[key]]) if source is TimeSource.MEASURED else 0

    # -- the times --
    @property
    def has_health_check(self) -> bool:
        return health_check(self.container) is not None

    @property
    def _behaviour(self) -> ContainerBehaviour:
        given = {key: self.x_sim[key] for key in (*START_KEYS, "stop") if key in self.x_sim}
        return replace(DEFAULT_BEHAVIOUR, **measured_in_use(self.x_sim, health_check(self.container)), **given)

    @property
    def start(self) -> DurationRange:
        """The time until the first health verdict or, without a health check, until the container listens."""
        behaviour, check = self._behaviour, health_check(self.container)
        low, high = behaviour.listen if check is None else behaviour.health or behaviour.listen
        if check is not None:
            low, high = first_verdict(check, low).after, first_verdict(check, high).after
        return behaviour.start[0] + low, behaviour.start[1] + high

    @property
    def stop(self) -> DurationRange:
        """The time from SIGTERM until the container exits or is killed."""
        low, high = self._behaviour.stop
        return min(low, self.container.stop_grace), min(high, self.container.stop_grace)

    @property
    def never_stops(self) -> bool:
        """Whether every container is killed at the end of its grace period, however long that is."""
        return self._behaviour.stop == NEVER

    @property
    def may_be_killed(self) -> bool:
        """Whether a given or measured stop can take longer than the grace period."""
        return self.stop_source is not TimeSource.ASSUMED and max(self._behaviour.stop) > self.container.stop_grace

    @property
    def has_own_grace_period(self) -> bool:
        """Whether the grace period was set. `docker service inspect` fills in the default, so that does not count."""
        return self.container.stop_grace != DEFAULT_STOP_GRACE

    @property
    def may_miss_its_check(self) -> DurationRange | None:
        """The measured time until a container is ready, if the health check gives up within that range."""
        measured: DurationRange | None = measured_in_use(self.x_sim).get("listen")
        return measured if measured not in (None, self._behaviour.listen) else None

    # -- limits on a guess --
    @property
    def is_stop_unknown(self) -> bool:
        return self.stop_source is TimeSource.ASSUMED and not self.is_start_a_bound

    @property
    def allowed(self) -> dict[str, DurationRange]:
        """The `x-sim` values that use up the periods which the file itself sets for times that are not known."""
        check, keys = health_check(self.container), {}
        if not self.is_ready_time_known and check is not None and check.start_period:
            keys["listen"] = check.start_period, check.start_period
        return keys | ({"stop": NEVER} if self.is_stop_unknown and self.has_own_grace_period else {})

    def margin(self, spare: Micros) -> Micros:
        """Return how much slower it may be, with this much time to spare. A late start also waits for a probe."""
        check, ready = health_check(self.container), max(self._behaviour.health or self._behaviour.listen)
        if check is not None:
            spare = min(spare, last_passing_probe(check, first_verdict(check, ready).after + spare) - ready)
        return max(spare, 0)

    # -- reports --
    def describe(self) -> list[str]:
        """Return phrases for the start and the stop, such as `stops in 5.5 s (measured from 2 tasks)`."""
        state = "listens" if self.is_ready_time_known else "runs"
        if check := health_check(self.container):
            is_healthy = first_verdict(check, min(self._behaviour.health or self._behaviour.listen)).health
            state = "healthy" if is_healthy is Health.HEALTHY else "unhealthy"
        stop = "killed after" if min(self._behaviour.stop) > self.container.stop_grace else "stops in"
        source = self._describe_source(self.stop_source, "stop")
        if stop == "killed after" and self.stop_source is TimeSource.GIVEN:
            source = "its grace period"
        state += " within" if self.is_start_a_bound else " after"
        return [
            f"{state} {format_range(self.start)} ({self._describe_source(self.start_source, 'start')})",
            f"{stop} {format_range(self.stop)} ({source})",
        ]

    def _describe_source(self, source: TimeSource, key: str) -> str:
        if source is TimeSource.MEASURED:
            return f"measured from {count_of(self.measured_tasks(key), 'task')}"
        return "given in x-sim" if source is TimeSource.GIVEN else "assumed"

    def as_json(self) -> dict[str, Any]:
        def entry(key: str, times: DurationRange, source: TimeSource) -> dict[str, Any]:
            shortest, longest = (round(time / 1e6, 3) for time in times)
            return {"source": str(source), "tasks": self.measured_tasks(key), "shortest": shortest, "longest": longest}

        facts = {"until_ready": self.is_ready_time_known, "with_stop": self.is_start_a_bound}
        return {
            "start": entry("start", self.start, self.start_source) | facts,
            "stop": entry("stop", self.stop, self.stop_source) | {"always_killed": self.never_stops},
        }


def times_by_service(scenario: Scenario) -> dict[str, ContainerTimes]:
    """Return the times of all services, by the names that they have in the file."""
    return {scenario.stack.short_name(name): ContainerTimes.of(scenario, name) for name in scenario.services}


def describe_periods(keys: Iterable[str]) -> str:
    """Name the keys of the file from which `ContainerTimes.allowed` has these times."""
    return join_and([{"listen": "start_period", "stop": "stop_grace_period"}[key] for key in keys])


def describe_margins(option: str, margins: Mapping[str, Micros]) -> str:
    """Say which services meet a limit with assumed times, and how much slower the tightest may be, or return ""."""
    if not margins:
        return ""
    tightest = min(margins, key=margins.__getitem__)
    meet = Predicate("meets", "meet", f"{option} with assumed times").about(list(margins), 3)
    who = "it" if len(margins) == 1 else tightest
    return f"{meet} ({who} may take {format_length(margins[tightest])} longer to start or to stop)"


def caveats(services: Mapping[str, ContainerTimes], limit: int = 6) -> Iterator[str]:
    """Yield notes on what the services' starts leave out or include."""
    if names := [name for name, times in services.items() if times.needs_health_check]:
        yield (
            f"no time is counted for {join_and(names, limit)} to begin to answer, which Docker learns only from a "
            "health check; add one, or write x-sim: {listen: 20s}"
        )
    if names := [name for name, times in services.items() if times.may_have_image_check]:
        yield (
            f"the long start of {join_and(names, limit)} suggests a health check in the image; if it has none, give "
            "the time until the program answers with x-sim: {listen: 20s}"
        )
    if names := [name for name, times in services.items() if times.ignores_measured_start]:
        yield f"`start` in x-sim replaces the whole measured time until {join_and(names, limit)} can answer"
    if names := [name for name, times in services.items() if times.is_start_a_bound]:
        yield (
            f"the start of {join_and(names, limit)} includes the stop of the previous task, which is no longer listed; "
            "to measure them separately, keep a task history limit of at least 2"
        )
