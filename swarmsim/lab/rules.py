"""Defines the rules of both labs, and the groups in which the rubric charges for them."""

from collections.abc import Collection
from enum import IntEnum
from typing import NamedTuple


class Severity(IntEnum):
    """How much a broken rule matters. The value is its default cost in points.

    A solution can break up to three groups of progress rules and still get all its work done. Together they cost less
    than one safety rule. An error ends a run and can hide an unsafe step, so it costs almost as much.
    """

    WARNING = 0
    #: A rule that exists for the sake of progress, although a run may get along without it.
    PROGRESS = 8
    #: Work is left undone although the faults have ended.
    STALL = 18
    ERROR = 20
    SAFETY = 25


class RuleGroup(NamedTuple):
    """A row of the rubric. One mistake often breaks several related rules, so a group is charged once."""

    name: str
    severity: Severity
    #: The group is not charged if the solution also breaks a rule of this severity, as the same mistake often does.
    included_in: Severity | None = None


class Rule(str):
    """The text of a rule, as reports print it."""

    group: RuleGroup
    #: Whether a run cannot go on after this rule is broken.
    ends_run: bool
    #: If a safety rule of one of these groups was broken earlier in the run, breaking this one is its consequence.
    causes: Collection[RuleGroup]

    def __new__(cls, group: RuleGroup, text: str, ends_run: bool = False, causes: Collection[RuleGroup] = ()) -> Rule:
        rule = super().__new__(cls, text)
        rule.group, rule.ends_run, rule.causes = group, ends_run, causes
        return rule

    @property
    def severity(self) -> Severity:
        return self.group.severity

    @property
    def priority(self) -> Severity:
        """How early to report the rule. A stall is worse than the slip that causes it, but explains no more."""
        return Severity.PROGRESS if self.severity is Severity.STALL else self.severity

    def follows_from(self, earlier: Rule) -> bool:
        """Return whether breaking this rule may be a mere consequence of having broken `earlier` in the same run."""
        if earlier.severity is Severity.WARNING:
            return earlier == self
        if self.severity is Severity.SAFETY:
            return earlier.group == self.group or earlier.group in self.causes
        return earlier.severity >= self.severity


WARNINGS = RuleGroup("warnings", Severity.WARNING)
ERRORS = RuleGroup("errors", Severity.ERROR, included_in=Severity.SAFETY)

EXCEPTION = Rule(ERRORS, "Your code raised an exception", ends_run=True)
ENDLESS = Rule(ERRORS, "Your code does not return", ends_run=True)
STOPPED = Rule(ERRORS, "You quit the debugger", ends_run=True)
INTERFACE = Rule(ERRORS, "Your code does not follow the handout's interface", ends_run=True)
