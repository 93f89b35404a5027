"""Defines the timeline entries of a loaded scenario, in which all names are resolved.

`sections/entries.py` builds these objects, and the runner executes them.
"""

from typing import Any

from swarmsim.api.records import dataclass
from swarmsim.api.values import Micros
from ..faults.base import Fault
from ..moment import Moment
from ..steps.base import Step
from .event_fields import KINDS, Holds, field_matches, holds, names_task
from .event_needs import EVENT_NEEDS
from .expectation import Expectation
from .properties import Need
from .rates import Rate
from .selectors import SelectorList
from .time_refs import RunbookStep, TimeRef, entry_path

__all__ = ["EventCondition", "Expectation", "TimelineEntry"]


@dataclass(frozen=True)
class EventCondition:
    """Selects events, for a count or for `when`. `when: {event: TaskPlaced, count: 3}` waits for the third match."""

    event: str
    fields: tuple[tuple[str, str], ...]  # field names and their values, as written
    count: int
    #: The fields with their parsed values. `ScenarioBinding.events` must resolve them before `matches` is called.
    accepted: tuple[tuple[str, tuple[Any, ...]], ...] = ()
    whole_lists: tuple[str, ...] = ()  # the fields that are lists, and for which a list is written

    @property
    def text(self) -> str:
        fields = "".join(f" {key} {value}" for key, value in self.fields)
        return f"event {self.event}{fields}" + (f", {self.count} times" if self.count > 1 else "")

    @property
    def needs(self) -> Need:
        """What the run must simulate or record, so that no matching event is left out."""
        return EVENT_NEEDS.get(self.event, Need.NOTHING)

    @property
    def kind(self) -> Any:
        return KINDS[self.event]

    @property
    def is_about_tasks(self) -> bool:
        return names_task(self.kind)

    @property
    def nodes(self) -> SelectorList | None:
        parts = tuple(value for _, values in self.accepted for value in values if not isinstance(value, str))
        return SelectorList(parts) if parts else None

    def names_service(self, key: str) -> bool:
        """Return whether the values of this field are services, or tasks of services."""
        return holds(self.kind, key) in (Holds.SERVICE, Holds.TASK)

    def names_network(self, key: str) -> bool:
        return holds(self.kind, key) is Holds.NETWORK

    def is_time(self, key: str) -> bool:
        return holds(self.kind, key) is Holds.TIME

    def matches(self, event: object) -> bool:
        return type(event) is self.kind and all(
            field_matches(event, key, values, key in self.whole_lists) for key, values in self.accepted
        )


@dataclass(frozen=True)
class TimelineEntry:
    """An entry of the timeline: a fault or a step, its start time, and its parsed selectors."""

    index: int
    line: int
    verb: str
    ordinal: int  # its position, from 1, among the entries with the same verb
    label: str  # `name` if there is one; otherwise the verb, plus the ordinal if the verb occurs more than once
    name: str | None
    at: TimeRef
    action: Fault | Step | Moment
    targets: dict[str, Any]  # field name -> parsed selector, or a service's full name
    via: str | None = None  # the manager to which a step sends its command
    when: Expectation | EventCondition | None = None  # a condition to wait for, starting at `at`
    wait: tuple[Micros, Micros] = (0, 0)  # the range of the delay after `when` becomes true
    live: bool = False  # recorded in a live simulation
    stack: Any = None  # the compose.Stack that a live `deploy` or `create` introduces
    repeats: str = ""  # for a later batch or repetition of an entry, the label of the first one
    has_own_at: bool = True  # False if `at` is the default of an entry with `when`
    step: RunbookStep | None = None  # set if it comes from the `do` of a `for_each`
    rate: Rate | None = None  # set for an entry with `mtbf`, and for the repetitions that a run has drawn from it
    #: Former ranges of `at` and `wait`. They are still drawn from, so that the entry's other choices stay the same.
    unused_ranges: tuple[tuple[Micros, Micros], ...] = ()

    @property
    def path(self) -> tuple[Any, ...]:
        return entry_path(self.index, self.step)

    @property
    def order(self) -> float:
        """Decides which of two simultaneous entries comes first."""
        return self.index + self.step.order if self.step else self.index

    @property
    def stream(self) -> str:
        """The name of the entry's random stream. Each entry has its own, so editing others does not affect it."""
        return self.name or f"{self.verb} {self.ordinal}"

    @property
    def round(self) -> tuple[int, int] | None:
        """Identifies the round of a runbook to which the entry belongs."""
        return (self.index, self.step.round or 0) if self.step else None

    @property
    def is_periodic(self) -> bool:
        """Whether it is a step of a runbook with `repeat`, which the run waits for even after its `duration`."""
        return self.step is not None and self.step.round is not None

    @property
    def is_drawn(self) -> bool:
        return self.rate is not None and bool(self.repeats)

    @property
    def is_fault(self) -> bool:
        return isinstance(self.action, Fault)

    @property
    def names_moment(self) -> bool:
        return isinstance(self.action, Moment)

    @property
    def is_crash_point(self) -> bool:
        return getattr(self.action, "crash_point", False)

    @property
    def duration_range(self) -> tuple[Micros, Micros] | None:
        return self.action.duration_range if isinstance(self.action, Fault) else None

    @property
    def has_end(self) -> bool:
        return self.action.has_end
