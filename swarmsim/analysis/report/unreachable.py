"""Describes the services that were unreachable for longer than they were down (docs/measures.md#unreachable)."""

from collections.abc import Sequence

from swarmsim.api.values import Micros
from swarmsim.text import format_seconds, join_and
from swarmsim.trace.disturbs import Effect
from swarmsim.trace.routes import VIRTUAL_IP_ADVICE
from ..history import History
from ..history.downtime import MIN_UPTIME
from ..history.missing import main_obstacle
from ..history.step_function import Period


def unreachable_services(history: History) -> list[str]:
    """Return those services, starting with the one that was unreachable for the longest time."""
    return sorted(filter(history.is_longer_unreachable, history.downtime), key=lambda n: -history.unreachable[n].down)


def time_unreachable(history: History, name: str) -> str:
    """Return a text such as `unreachable for 49.0 s`."""
    seen = history.unreachable[name]
    if len(seen.down_periods) > 1:
        total = f"{format_seconds(seen.total_down)} in total{', and still at the end' if seen.ends_down else ''}"
        return f"unreachable for {format_seconds(seen.down)} ({total})"
    return f"unreachable for {format_seconds(seen.down)}{' until the end' if seen.ends_down else ''}"


def describe_unreachable(history: History) -> dict[str, str]:
    """Return a sentence with the time and the reason for each service whose clients saw more than its time down."""
    texts = {}
    for name in unreachable_services(history):
        seen, own = history.unreachable[name], history.downtime[name]
        text, until = f"{name} was {time_unreachable(history, name)}", seen.down_periods[-1].until
        if until > history.end and not seen.ends_down:
            text += f", until {format_seconds(until - history.end)} after the run's end"
        texts[name] = text + _cause(history, name, seen.down_periods, seen.total_down - own.total_down)
    for name, seen in history.unreachable.items():
        added = seen.total_degraded - history.downtime[name].total_degraded
        if name not in texts and added >= MIN_UPTIME:
            time = f"{format_seconds(seen.total_degraded)}{'' if seen.recovered else ' until the end'}"
            if seen.recovered and (overtime := seen.degraded_periods[-1].until - history.end) > 0:
                time += f", until {format_seconds(overtime)} after the run's end"
            cause = _cause(history, name, seen.degraded_periods, added)
            texts[name] = f"{name} was partly unreachable for {time}{cause}"
    return texts


def _cause(history: History, name: str, periods: Sequence[Period], added: Micros) -> str:
    """Name the missing route. It explains only the time that it `added` to the replicas' own outages."""
    obstacle = main_obstacle(history, name, periods)
    if obstacle and added < sum(period.length for period in periods):
        return f", {format_seconds(added)} of that because {obstacle}"
    return f": {obstacle}" if obstacle else ""


def describe_failed_virtual_ips(history: History) -> list[str]:
    faults = (fault for fault in history.entries.actions if fault.effect is Effect.FAILS_VIRTUAL_IPS)
    nodes = join_and(sorted({node for fault in faults for node in fault.nodes}), 4)
    advice = VIRTUAL_IP_ADVICE.format(service="each service")
    return [f"virtual IPs and the routing mesh failed on {nodes}; {advice}"] if nodes else []
