"""Says where the time of an outage, a create or a scale-up went, in parts that add up."""

from __future__ import annotations

from collections.abc import Mapping
from math import ceil

from swarmsim.api.health import DEFAULT_START_INTERVAL
from swarmsim.api.specs import ContainerSpec, HealthConfig
from swarmsim.api.values import Micros, format_duration
from swarmsim.text import format_length, format_run_time
from swarmsim.trace.events import ContainerBoots
from ..history import History, ServiceOutage, View
from ..history.missing import outage_phases, outage_statuses
from ..history.reasons import Reason
from ..history.step_function import Period
from .columns import wrap_each

#: A shorter wait for a health check's next probe is not explained.
MIN_PROBE_WAIT = 10_000_000
#: From this length on, `format_length` prints whole seconds.
WHOLE_SECONDS = 600_000_000


def time_lines(history: History, name: str, period: ServiceOutage, subject: str) -> list[str]:
    """Return a heading with the `subject`, and below it a line for each of the period's phases."""
    lengths = describe_parts(history, name, period)
    width = max((len(length) for length, _ in lengths), default=0)
    parts = [f"  {length:>{width}}  {phrase}" for length, phrase in lengths]
    return [*wrap_each([f"Where the time went ({subject}):"]), *parts]


def describe_parts(history: History, name: str, period: ServiceOutage) -> list[tuple[str, str]]:
    """Return the length and the phrase of each phase."""
    phases = [(phase.phrase, phase.length) for phase in outage_phases(history, name, period)]
    parts = round_phases(phases, period.length) or phases
    format_part = format_length if period.length < WHOLE_SECONDS else format_run_time
    return [(format_part(length), phrase) for phrase, length in parts]


def round_phases(phases: list[tuple[str, Micros]], total: Micros) -> list[tuple[str, Micros]]:
    """Round the phases so that they add up to the total as `format_length` prints it. Leave out those that become 0."""
    if total < WHOLE_SECONDS:
        unit, total_units = 100_000, round(round(total / 1e6, 1) * 10)
    else:
        unit, total_units = 1_000_000, total // 1_000_000
    units = [length // unit for _, length in phases]
    by_remainder = sorted(range(len(phases)), key=lambda index: -(phases[index][1] % unit))
    for index in by_remainder[: max(0, total_units - sum(units))]:
        units[index] += 1
    return [(name, count * unit) for (name, _), count in zip(phases, units, strict=True) if count]


def slowest_growth(history: History, name: str) -> ServiceOutage | None:
    """Return the longest wait for the replicas that the timeline added, among the waits that came to an end."""
    service, available = history.services.by_name[name], history.replicas.of(name).counts[View.AVAILABLE]
    waits = []
    for since, until, desired in service.desired.spans(0, history.end + 1):
        writes = (write for write in service.events if write.at <= since)
        if service.is_job or desired <= available.at(since) or (write := max(writes, default=None)) is None:
            continue
        entry = history.entry_behind(write.seq)
        reached = next((at for at, _, count in available.spans(since, until) if count >= desired), None)
        if entry is not None and entry.label and reached is not None:
            waits.append(ServiceOutage(since, reached, True, available.at(since), desired))
    return max(waits, key=lambda wait: wait.length, default=None)


def explain_probe_wait(history: History, name: str, specs: Mapping[str, ContainerSpec]) -> list[str]:
    """Say so if a container that was ready prolonged an outage, because its health check is probed rarely."""
    outages = history.downtime[name].outages if name in history.downtime else ()
    for outage in sorted(outages, key=lambda outage: outage.length)[-1:]:
        for period, status in outage_statuses(history, name, Period(outage.since, outage.until)):
            event = status.event.event
            if status.reason is not Reason.NOT_HEALTHY or event.health != "starting" or event.task not in specs:
                continue
            spec, latest = specs[event.task], history.replicas.tasks[event.task].latest
            key, interval = _last_probe_interval(spec.healthcheck, period.until - status.event.at)
            ready = latest[ContainerBoots].event.takes if ContainerBoots in latest else 0
            if spec.behaviour.health:
                ready = max(ready, spec.behaviour.health[1])
            if interval and MIN_PROBE_WAIT <= period.until - status.event.at - ready <= interval:
                when = f"after {format_run_time(ready)}" if ready else "at once"
                cause = f"waited for the next health probe, because of `{key}: {format_duration(interval)}`"
                return [f"The container of {event.name} was ready {when}, and {cause}."]
    return []


def _last_probe_interval(check: HealthConfig | None, probed_after: Micros) -> tuple[str, Micros | None]:
    """Return the key and the value that timed a starting container's probe (moby daemon/health.go `monitor`)."""
    if check is None:
        return "interval", None
    # A probe follows after `start_interval` if the one before it was within the start period.
    step = check.start_interval or DEFAULT_START_INTERVAL
    if probed_after <= ceil((check.start_period or 0) / step) * step:
        return "start_interval", check.start_interval
    return "interval", check.interval
