"""Defines measures: objects that receive a run's events in order, compute a value, and may stop the run early.

Each run gets a new measure, which a picklable factory creates in the worker process: a class, or a `partial` of one.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Protocol

if TYPE_CHECKING:
    from swarmsim.api.values import Micros
    from swarmsim.trace.recorder import Recorded


class Measure[T](Protocol):
    """The interface of a measure. `on_event` returns True to end the run, and `value` is read after the run."""

    def on_event(self, recorded: Recorded) -> bool: ...

    def value(self) -> T: ...


class Span:
    """Measures the microseconds from the latest `start` event to the first `end` event after it, or None.

    `start` and `end` are event classes. If `fits` is given, only an `end` event for which it returns True counts.
    """

    def __init__(self, start: type, end: type, fits: Callable[[Any], bool] | None = None) -> None:
        self.start = start
        self.end = end
        self.fits = fits
        self.since: Micros | None = None
        self.elapsed: Micros | None = None

    def on_event(self, recorded: Recorded) -> bool:
        kind = type(recorded.event)
        if self.elapsed is None and kind is self.start:
            self.since = recorded.at
        elif self.elapsed is None and kind is self.end and self.since is not None:
            if self.fits is None or self.fits(recorded.event):
                self.elapsed = recorded.at - self.since
        return self.elapsed is not None

    def value(self) -> Micros | None:
        return self.elapsed
