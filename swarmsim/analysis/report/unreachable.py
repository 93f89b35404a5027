"""Describes the services that were unreachable for longer than they were down (docs/measures.md#unreachable)."""

from __future__ import annotations

from ..checks.verdict import format_seconds
from ..history import History
from ..history.downtime import MIN_UPTIME


def unreachable_services(history: History) -> list[str]:
    """Return those services, starting with the one that was unreachable for the longest time."""
    view = history.client_view
    return sorted(filter(view.is_worse, view.downtime), key=lambda name: -view.downtime[name].down)


def time_unreachable(history: History, name: str) -> str:
    """Return a text such as `unreachable for 49.0 s`."""
    seen = history.client_view.downtime[name]
    if len(seen.down_periods) > 1:
        total = f"{format_seconds(seen.total_down)} in total{', and still at the end' if seen.ends_down else ''}"
        return f"unreachable for {format_seconds(seen.down)} ({total})"
    return f"unreachable for {format_seconds(seen.down)}{' until the end' if seen.ends_down else ''}"


def describe_unreachable(history: History) -> dict[str, str]:
    """Return a sentence with the time and the reason for each service whose clients saw more than its time down."""
    view, texts = history.client_view, {}
    for name in unreachable_services(history):
        until, cause = view.downtime[name].down_periods[-1].until, view.cause(name)
        is_later = until > history.end and not view.downtime[name].ends_down
        later = f", until {format_seconds(until - history.end)} after the run's end" if is_later else ""
        texts[name] = f"{name} was {time_unreachable(history, name)}{later}{f': {cause.reason}' if cause else ''}"
    for name, seen in view.downtime.items():
        if name not in texts and seen.total_degraded - history.downtime[name].total_degraded >= MIN_UPTIME:
            cause = view.cause(name, partly=True)
            time = f"{format_seconds(seen.total_degraded)}{'' if seen.recovered else ' until the end'}"
            texts[name] = f"{name} was partly unreachable for {time}{f': {cause.reason}' if cause else ''}"
    return texts
