"""Defines an expectation of a loaded scenario. The checks read it, so this module must not import faults or steps."""

import builtins
from typing import Any

from swarmsim.api.records import dataclass
from swarmsim.api.values import Micros
from .properties import LOG_KEYS, PROPERTIES, RAFT_ROLES, RECOVERY_KEYS, Need, PropertyKind
from .time_refs import TimeRef


@dataclass(frozen=True)
class Expectation:
    """An item of `expect`, or the `when` condition of an entry (docs/scenarios.md#expectations)."""

    index: int
    line: int
    text: str  # for reports, such as `web running 12 within 25s after crash`
    subject: str  # service, node, leader, leader_changes, event, convergence, violates
    #: A service's full name; a node selector; for `leader` a selector, "any" or "none"; the `services` of a waiver;
    #: for `event` an `EventCondition`.
    target: Any = None
    property: str = ""  # a key of `PROPERTIES[subject]`; "" if the subject needs none
    value: Any = None  # the parsed value of the property's key, or of the subject's key if there is no property
    state: str = ""  # for `tasks`: the task state to count
    error: str = ""
    within: tuple[Micros, Micros] | None = None
    after: TimeRef | None = None
    from_: TimeRef | None = None
    until: TimeRef | None = None
    nothing_happens: bool = False  # the author confirms that the condition is never disturbed
    must_last: bool = True  # False for `reached_within`, whose time is in `within`
    batches: tuple[TimeRef, ...] = ()  # if `after` names a repeated entry: `after` for each batch or repetition
    nodes: Any = None  # a selector; only the containers on these nodes are counted. For `event`: its selectors
    per: str = ""  # a label, or `node`; the condition must hold for each of its values
    #: True for `at`, which is stored as a deadline of 0s `after` that time. `at: end` is stored as no time at all.
    is_moment: bool = False
    seen_by: Any = None  # a selector; only the beliefs of these nodes count for `gossip`

    @builtins.property
    def is_about_raft_role(self) -> bool:
        return self.property == "role" and self.value in RAFT_ROLES

    @builtins.property
    def is_about_raft(self) -> bool:
        """True if it is about a node as a Raft server, and so needs no swarm."""
        return self.is_about_raft_role or self.property in ("caught_up", "term", *LOG_KEYS)

    @builtins.property
    def kind(self) -> PropertyKind | None:
        """The kind of its property; None for `convergence` and `violates`, which modify a check."""
        return PROPERTIES[self.subject][self.property].kind if self.subject in PROPERTIES else None

    @builtins.property
    def needs(self) -> Need:
        """What the run must simulate or record, so that it can be judged."""
        if self.subject == "event" and self.target is not None:
            return Need(self.target.needs)
        needs = PROPERTIES[self.subject][self.property].needs if self.subject in PROPERTIES else Need.NOTHING
        return needs | Need.ELECTIONS if self.is_about_raft_role else needs

    @builtins.property
    def counts(self) -> tuple[int, int | None] | None:
        return self.value if isinstance(self.value, tuple) and self.subject != "leader" else None

    @builtins.property
    def restored_within(self) -> Micros | None:
        """The limit of `restored_within` or `reachable_within`. It covers all services if `target` is None."""
        return self.value if self.property in RECOVERY_KEYS else None

    @builtins.property
    def waived(self) -> bool:
        return self.subject == "convergence" and self.value == "waived"

    @builtins.property
    def bound(self) -> Micros | None:
        """For `convergence`: the time that replaces the default bound."""
        return self.value if self.subject == "convergence" and not self.waived else None


def format_spec_field(value: str | dict[str, str | None] | None) -> str:
    """Format an image, an availability or labels. None stands for a missing service, node or label."""
    if isinstance(value, dict):
        return ", ".join(f"{key} absent" if text is None else f"{key}={text}" for key, text in value.items())
    return "not in the swarm" if value is None else value
