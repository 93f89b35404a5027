"""Defines the timeline entries and expectations of a loaded scenario, in which all names are resolved.

`entries.py` and `expectations.py` build these objects. The runner executes the entries, and `analysis.checks` judges
the expectations.
"""

from __future__ import annotations

from typing import Any

from swarmsim.api.records import dataclass
from swarmsim.api.values import Micros
from swarmsim.trace.events import TaskChanged
from swarmsim.trace.recorder import to_json_value
from swarmsim.world.sim.registry import pull_errors
from ..faults.base import Fault
from ..steps.base import Step
from .properties import PROPERTIES, PropertyKind
from .schema import Counts
from .time_refs import TimeRef


@dataclass(frozen=True)
class Expectation:
    """An item of `expect`, or the `when` condition of an entry (docs/scenarios.md#expectations)."""

    index: int
    line: int
    text: str  # for reports, such as `web running 12 within 25s after crash`
    subject: str  # service, node, leader, leader_changes, convergence, violates
    target: Any = None  # a service's full name; a node selector; for `leader` a selector, "any" or "none"
    aspect: str = ""  # the property to check, a key of `PROPERTIES[subject]`; "" if the subject needs none
    counts: Counts | None = None
    state: str = ""
    error: str = ""
    within: tuple[Micros, Micros] | None = None
    after: TimeRef | None = None
    from_: TimeRef | None = None
    until: TimeRef | None = None
    bound: Micros | None = None  # for `convergence`: replaces the default bound
    waived: bool = False
    check: str = ""  # for `violates`: the check that must fail
    nothing_happens: bool = False  # the author confirms that the condition is never disturbed
    must_last: bool = True  # False for `reached_within`, whose time is in `within`
    restored_within: Micros | None = None  # or `reachable_within`; it covers all services if `target` is None
    batches: tuple[TimeRef, ...] = ()  # if `after` names a repeated entry: `after` for each batch or repetition
    nodes: Any = None  # a selector; only the containers on these nodes are counted
    per: str = ""  # a label, or `node`; the condition must hold for each of its values

    @property
    def kind(self) -> PropertyKind | None:
        """The kind of its property; None for `convergence` and `violates`, which modify a check."""
        return PROPERTIES.get(self.subject, {}).get(self.aspect)


@dataclass(frozen=True)
class EventCondition:
    """A condition such as `when: {event: TaskPlaced, count: 3}`, which waits for the third match after `at`."""

    event: str
    fields: tuple[tuple[str, str], ...]  # field names and their required values, formatted as in the trace
    count: int

    @property
    def text(self) -> str:
        fields = "".join(f" {key} {value}" for key, value in self.fields)
        return f"event {self.event}{fields}" + (f", {self.count} times" if self.count > 1 else "")

    def matches(self, event: object) -> bool:
        return type(event).__name__ == self.event and all(_has_value(event, key, value) for key, value in self.fields)


def _has_value(event: object, key: str, value: str) -> bool:
    # Earlier releases reported every failed pull with this error, and their scenarios may wait for it.
    if key == "error" and isinstance(event, TaskChanged) and value == f"No such image: {event.image}":
        return event.error in pull_errors(event.image)
    return str(to_json_value(getattr(event, key))) == value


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
    action: Fault | Step
    targets: dict[str, Any]  # field name -> parsed selector, or a service's full name
    via: str | None = None  # the manager to which a step sends its command
    when: Expectation | EventCondition | None = None  # a condition to wait for, starting at `at`
    wait: tuple[Micros, Micros] = (0, 0)  # the range of the delay after `when` becomes true
    live: bool = False  # recorded in a live simulation
    stack: Any = None  # the compose.Stack that a live `deploy` or `create` introduces
    repeats: str = ""  # for a later batch or repetition of an entry, the label of the first one
    has_own_at: bool = True  # False if `at` is the default of an entry with `when`

    @property
    def stream(self) -> str:
        """The name of the entry's random stream. Each entry has its own, so editing others does not affect it."""
        return self.name or f"{self.verb} {self.ordinal}"

    @property
    def is_fault(self) -> bool:
        return isinstance(self.action, Fault)

    @property
    def is_crash_point(self) -> bool:
        return getattr(self.action, "crash_point", False)

    @property
    def duration_range(self) -> tuple[Micros, Micros] | None:
        return self.action.duration_range if isinstance(self.action, Fault) else None

    @property
    def has_end(self) -> bool:
        return not isinstance(self.action, Fault) or self.action.duration_range is not None
