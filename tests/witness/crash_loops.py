"""Finds crash loops in samples, following the docstring of `analysis.history.crash_loops`.

Out-of-memory kills are not handled, because no generated scenario has them.
"""

from functools import lru_cache

from .outages import Span, outages
from .samples import Container, Observed


@lru_cache(maxsize=16)
def crash_loops(service: str, seen: Observed, routed: bool = False) -> list[Span]:
    """Return the service's crash loops. A loop that is not over when the run ends has the end `seen.end + 1`."""
    parts = [(exit.time, exit.time) for exit in seen.exits if exit.service == service and not exit.finished]
    for time, end, sample in zip(seen.times, [*seen.times[1:], seen.end + 1], seen.samples, strict=True):
        for container in sample.containers:
            if container.service == service and container.serving and has_crashed(container, time, seen):
                parts.append((time, end))
    for (dependent, needed), times in seen.missed_at.items():
        for start, end in crash_loops(needed, seen) if dependent == service else ():
            parts += [(time, end) for time in times if start <= time < end][:1]
    joined = _joined([*parts, *outages(service, seen, routed)])
    return [(start, end) for start, end in joined if start < end and any(start <= time <= end for time, _ in parts)]


def has_crashed(container: Container, time: int, seen: Observed) -> bool:
    """Return whether a container of the same version has exited by itself, without having finished, by this time."""
    return any(exit.version == container.version and not exit.finished and exit.time <= time for exit in seen.exits)


def exit_code_is_unknown(service: str, seen: Observed) -> bool:
    """Return whether the run ends before any container of a running version has finished its `run` time."""
    running = {c.version for c in seen.at(seen.end).containers if c.service == service and c.has_run_time}
    return bool(running - {exit.version for exit in seen.exits})


def _joined(spans: list[Span]) -> list[Span]:
    """Join the spans that overlap or touch."""
    joined: list[Span] = []
    for start, end in sorted(spans):
        if joined and start <= joined[-1][1]:
            joined[-1] = joined[-1][0], max(joined[-1][1], end)
        else:
            joined.append((start, end))
    return joined
