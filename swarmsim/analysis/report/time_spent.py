"""Says where the time of an outage, a create or a scale-up went, in parts that add up."""

from collections.abc import Callable, Sequence
from math import ceil
from typing import NamedTuple

from swarmsim.api.grouping import group_pairs
from swarmsim.api.health import DEFAULT_INTERVAL, DEFAULT_START_INTERVAL
from swarmsim.api.specs import HealthConfig
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.text import format_length, format_run_time, wrap
from ..history import History, ServiceOutage, View
from ..history.missing import Phase, outage_phases
from ..history.reasons import Reason
from .columns import page_width, wrap_each

#: From this length on, `format_length` prints whole seconds.
WHOLE_SECONDS = 600_000_000
#: The phases that are printed as one part. They alternate while one new task after another fails.
_RETRIES = (Reason.REJECTED, Reason.FAILED_START)


#: Returns the settings of each phase of a service's outage. See `settings`.
Settings = Callable[[str, ServiceOutage, Sequence[Phase]], list[list[str]]]


class Part(NamedTuple):
    length: str
    phrase: str
    settings: list[str]


def part_lines(parts: Sequence[Part], indent: str = "  ") -> list[str]:
    """Return a line for each part, and a further line for each of its settings after the first."""
    length_width = max((len(part.length) for part in parts), default=0)
    phrase_width = max((len(part.phrase) for part in parts), default=0)
    lines = []
    for part in parts:
        start = f"{indent}{part.length:>{length_width}}  {part.phrase:<{phrase_width}}  "
        for setting in part.settings or [""]:
            lines += wrap(setting, page_width(), start, " " * (len(start) + 2)) or [start.rstrip()]
            start = " " * len(start)
    return lines


def time_lines(parts: Sequence[Part], subject: str) -> list[str]:
    return [*wrap_each([f"Where the time went ({subject}):"]), *part_lines(parts)]


def describe_parts(history: History, name: str, period: ServiceOutage, settings: Settings | None = None) -> list[Part]:
    phases = outage_phases(history, name, period)
    named = settings(name, period, phases) if settings else [[] for _ in phases]
    exact = []
    for same in group_pairs((None if p.reason in _RETRIES else i, i) for i, p in enumerate(phases)).values():
        phrase = _retries(history, name, period) if phases[same[0]].reason in _RETRIES else phases[same[0]].phrase
        own = list(dict.fromkeys(setting for i in same for setting in named[i]))
        exact.append(((phrase, own), sum(phases[i].length for i in same)))
    format_part = format_length if period.length < WHOLE_SECONDS else format_run_time
    return [Part(format_part(length), *part) for part, length in round_phases(exact, period.length) or exact]


def _retries(history: History, name: str, period: ServiceOutage) -> str:
    """Return the phrase for the retries. It says "rejected", or names a node, only if that holds for all of them."""
    tasks = (history.tasks.by_id[task] for task in history.services.by_name[name].tasks)
    recent = (task.last for task in tasks if task.created_at < period.until and task.events[-1].at >= period.since)
    failed = [task for task in recent if task.error and not history.replicas.tasks[task.task].has_answered]
    nodes = {task.node for task in failed if task.now is TaskState.REJECTED}
    if not nodes or any(task.now is TaskState.FAILED for task in failed):
        return Reason.FAILED_START.phrase
    return f"retrying tasks that {nodes.pop()} rejected" if len(nodes) == 1 else Reason.REJECTED.phrase


def round_phases[T](phases: list[tuple[T, Micros]], total: Micros) -> list[tuple[T, Micros]]:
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


def last_probe_interval(check: HealthConfig, probed_after: Micros) -> tuple[str, Micros]:
    """Return the key and the value that timed a starting container's probe (moby daemon/health.go `monitor`)."""
    # A probe follows after `start_interval` if the one before it was within the start period.
    step = check.start_interval or DEFAULT_START_INTERVAL
    if probed_after <= ceil((check.start_period or 0) / step) * step:
        return "start_interval", step
    return "interval", check.interval or DEFAULT_INTERVAL
