"""Defines the plain data that checks work with: expectations as input, and verdicts as output.

`binding` builds the input from a scenario, and resolves all names and times. Times are microseconds since 0 s.
"""

import warnings
from collections.abc import Callable, Mapping, Sequence
from dataclasses import field
from enum import StrEnum
from typing import Any, NamedTuple

from swarmsim.api.grouping import group_pairs
from swarmsim.api.records import dataclass
from swarmsim.api.values import Micros
from swarmsim.text import format_seconds, format_timestamp
from swarmsim.trace.recorder import Recorded
from .violation import Violation

Counts = tuple[int, int | None]  # (minimum, maximum or None for no limit)


class State(StrEnum):
    """The result of a check or expectation.

    UNKNOWN means that an entry did not fire, an anchor never occurred, or the run ended too early to decide.
    """

    PASS = "PASS"
    FAIL = "FAIL"
    UNKNOWN = "UNKNOWN"


PASS, FAIL, UNKNOWN = State.PASS, State.FAIL, State.UNKNOWN

#: The name of the verdict for the violations that no other check reports.
INVARIANTS = "invariants"
#: The name of the verdict on lasting harm.
HARM = "harm"
#: The name of the verdict on a user's command.
COMMAND_VERDICT = "command"
#: The name of the verdict that a strict run adds.
STRICT = "strict"
#: The name of the only verdict of a run that is skipped.
PINS = "pins"
#: The name of the verdict that compares a run with a crash point with the undisturbed run.
SAME_END = "same end"

MAX_SENTENCES = 3

#: The verdict text of a check that always runs and found no violation.
NOTHING_SEEN = "always checked"


class Broken(NamedTuple):
    """The place of a violation in the trace, which reports mark on the timeline."""

    at: Micros
    seq: int
    property: str
    text: str

    def describe(self, check: str) -> str:
        """Return the text to print after the check's name. The property is left out if it equals that name."""
        prefix = "" if self.property == check else f"{self.property}: "
        return f"{prefix}{self.text} at {format_timestamp(self.at, ' s')} (event {self.seq})"


class Explanation(NamedTuple):
    """A verdict that did not pass, as a report states it for a person. See `explanations`.

    Each fact and cause is one sentence from the trace. The most important come first, because few are shown.
    """

    headline: str  # what was expected and what happened, without a full stop
    facts: tuple[str, ...] = ()  # on what broke, and when
    causes: tuple[str, ...] = ()  # on what took it away, and what kept it away
    summary: str = ""  # the measure and the limit, if the headline does not have both
    remarks: tuple[str, ...] = ()  # sentences that are not from the trace, such as advice
    points_to: str = ""  # for a check that adds nothing to another verdict's explanation: the name of that verdict
    held_until: Micros | None = None  # if the condition was met by its deadline: when it stopped holding
    surplus: Recorded | None = None  # for a count of the trace's events: the first one too many
    brief: str = ""  # the part of the headline that matters most, for a last line that has no room for all of it

    @property
    def sentences(self) -> tuple[str, ...]:
        shown = self.shortened()
        return (*shown.facts, *shown.causes, *self.remarks)

    @property
    def text(self) -> str:
        return " ".join([f"{self.headline}.", *self.sentences])

    def shortened(self) -> Explanation:
        """Return it with at most three sentences from the trace. The causes displace all facts but the first."""
        causes = self.causes[: MAX_SENTENCES - min(1, len(self.facts))]
        return self._replace(facts=self.facts[: MAX_SENTENCES - len(causes)], causes=causes)

    def with_fact(self, fact: str) -> Explanation:
        return self._replace(facts=(fact, *self.facts))


@dataclass(frozen=True)
class Verdict:
    """The result of one check or expectation."""

    name: str
    state: State
    seen: str  # a description of what was observed, and when; for a failed expectation, its `explanation`
    line: int = 0  # the line in the scenario file
    details: tuple[str, ...] = ()  # further lines of text, such as the parts of the convergence bound
    always: bool = False  # whether it is from a check that runs in every scenario
    broken: tuple[Broken, ...] = ()  # the places of the violations in the trace, where they are known
    at: Micros | None = field(default=None, repr=False)  # when an expectation failed, or lasting harm began
    deadline: Micros | None = field(default=None, repr=False)  # the limit that was missed, or that a recovery met
    #: The violations as data. `seen` and `details` describe them as text.
    violations: tuple[Violation, ...] = field(default=(), repr=False)
    #: Under-replicated slots that *convergence* allows. They still count for the outcome of the run.
    tolerated: tuple[Violation, ...] = field(default=(), repr=False)
    #: True if its condition was never disturbed, and the scenario does not declare `nothing_happens`.
    undisturbed: bool = field(default=False, repr=False)
    #: For a PASS: what it leaves out, such as unreachable replicas or a leader that cannot commit. `seen` includes it.
    caveat: str = field(default="", repr=False)
    violates: str = field(default="", repr=False)  # for a `violates` expectation: the check or property that must fail
    caveat_kind: str = field(default="", repr=False)  # see `caveats`
    #: Set for a failed expectation, and for a check that has a better headline than `seen`.
    explanation: Explanation | None = field(default=None, repr=False)
    #: For UNKNOWN: the expectation fails if no entry begins from this time on.
    hidden_from: Micros | None = field(default=None, repr=False)
    note: str = field(default="", repr=False)  # a part of `seen` for which `test` shows even a PASS of a controller
    sentence: str = field(default="", repr=False)  # for an expectation that passed: the measure and the limit
    exceeded_at: Micros | None = field(default=None, repr=False)  # for a count of events: when it became too high
    is_untested: bool = field(default=False, repr=False)  # for UNKNOWN: it would pass, but nothing has tested it
    is_cut_short: bool = field(default=False, repr=False)  # for UNKNOWN: a violation ended the run while it was open
    counted: tuple[int, ...] = field(default=(), repr=False)  # for a count of the trace's events: the `seq` of each
    #: The item of `expect` that it judges. None for a check, and in a verdict that was read from a trace.
    expectation: BoundExpectation | None = field(default=None, repr=False, compare=False)

    @property
    def text(self) -> str:
        return self.name

    @property
    def certain_at(self) -> Micros | None:
        """The time from which the FAIL was certain, or None if only the end of the run decided it."""
        if self.broken and self.name != "applications":  # a container may recover
            return self.broken[0].at
        if self.always or self.name == HARM:
            return None
        return self.at if self.exceeded_at is None else self.exceeded_at

    @property
    def is_quiet(self) -> bool:
        """True for a standard check that passed and has nothing to report."""
        return self.always and self.passed and self.seen == NOTHING_SEEN

    @property
    def passed(self) -> bool:
        return self.state is PASS

    def __bool__(self) -> bool:
        """Always True, because programs test for None this way. Warn if that could be mistaken for a PASS."""
        if not self.passed:
            advice = "write `verdict.passed`, or `verdict is not None`"
            warnings.warn(f"a verdict is always true, although `{self.name}` is {self.state}; {advice}", stacklevel=2)
        return True

    @property
    def deadline_label(self) -> str:
        """The text at the deadline in a figure or a page, or "". The name comes last, because it may be cut off."""
        if self.deadline is None:
            return ""
        result = {PASS: "met with a caveat" if self.caveat else "met", FAIL: "missed", UNKNOWN: "undecided"}[self.state]
        return f"deadline {format_seconds(self.deadline)}, {result}: {self.name}"

    def __str__(self) -> str:
        return f"{self.state:<8} {self.name}: {self.seen}"


@dataclass(frozen=True)
class BoundExpectation:
    """A scenario's expectation with its times and names resolved (docs/scenarios.md#expectations).

    With `within`, the period starts at `after`. Otherwise it runs from `from_` to `until` (None: the end of the run).
    If the scenario gives none of these, `at_end` is set. A time that never occurred is None, and `missing` says why.
    """

    subject: str  # service, node, leader, leader_changes, event, convergence, violates
    names: tuple[str, ...] = ()  # the service or the nodes; for `leader` also ("any",) or ("none",)
    property: str = ""  # a key of `scenario.language.properties.PROPERTIES[subject]`
    expected: Any = None  # `Expectation.value`, such as counts, a duration, a state, or the name of a check
    text: str = ""
    line: int = 0
    within: tuple[Micros, Micros] | None = None
    after: Micros | None = None
    from_: Micros = 0
    until: Micros | None = None
    at_end: bool = False
    error: str = ""  # for `pending`: text that the task's error must contain
    bound: Micros | None = None  # for `convergence`: the scenario's own bound
    waived: bool = False  # for `convergence`: the check is turned off
    waived_for: tuple[str, ...] | None = None  # the only services that the waiver covers, if it lists them
    missing: str = ""  # the reason why a time or a name could not be resolved
    not_measured: str = ""  # the reason why a PASS would prove nothing in this scenario
    state: str = ""  # for `tasks`: the task state to count
    nothing_happens: bool = False  # the author declares that the condition is never disturbed
    must_last: bool = True  # False for `reached_within`, whose time is in `within`
    #: The limit of `restored_within` or `reachable_within`. `names` is empty if it covers all services. With `after`,
    #: `from_` is the beginning of the entry that `after` names.
    restored_within: Micros | None = None
    batches: tuple[Batch, ...] = ()  # set if the anchor of `after` has several batches or repetitions
    nodes: tuple[str, ...] | None = None  # if set, only the service's containers on these nodes are counted
    per: str = ""  # a label, or `node`; the condition must hold for each of its values
    entry: str = ""  # the label of the entry that `after` names, if any
    is_moment: bool = False  # for `at`: only the state at `after` counts, and `within` is zero
    seen_by: tuple[str, ...] | None = None  # if set, only the beliefs of these nodes count for `gossip`
    events: Any = None  # for `event`: the `EventCondition`, with names in place of selectors
    includes_start: bool = False  # for `event`: the period begins with the run, and not at an anchor

    def parts(self) -> list[BoundExpectation]:
        """Return the expectation of each batch or repetition. Without batches, return this expectation alone."""
        return [batch.expectation for batch in self.batches] or [self]


class Batch(NamedTuple):
    """An expectation whose `after` is one batch or repetition of a timeline entry."""

    label: str
    expectation: BoundExpectation


@dataclass(frozen=True)
class EntryToCheck:
    """A timeline entry, with the fields that the checks need."""

    label: str
    line: int = 0
    refused: str = ""  # the error text with which the step must be refused
    is_request: bool = False  # whether it is an Engine API request
    round: tuple[int, int] | None = None  # for a step of a runbook; see `TimelineEntry.round`
    turn: tuple[str, ...] = ()  # and the nodes that it is for


def event_violation(check: str, at: Micros, seq: int, text: str, rule: str = "", subject: str = "") -> Violation:
    """Return a violation of `check` by one trace event. `rule` names the part of the check, if it has several.

    A `subject`, such as a task's name, is printed instead of the rule. It is not part of the signature.
    """
    place = Broken(at, seq, subject or rule or check, text)
    facts = {"check": check, "text": place.describe(check), "place": place}
    return Violation(check.replace(" ", "-"), "{check}: {text}", at=at, cause=seq, variant=rule or check, facts=facts)


def verdict_from_violations(name: str, violations: Sequence[Violation]) -> Verdict:
    """Return the verdict of a check that reports with `event_violation`. The first violation is the headline."""
    if not violations:
        return Verdict(name, PASS, NOTHING_SEEN, always=True)
    first, *others = (problem.facts["text"] for problem in violations)
    places = tuple(problem.facts["place"] for problem in violations)
    return Verdict(name, FAIL, first, details=tuple(others), always=True, broken=places, violations=tuple(violations))


Handlers = dict[type, Callable[[Recorded], None]]


def format_counts(counts: Counts) -> str:
    low, high = counts
    if high is None:
        return f"at least {low}"
    if low == high:
        return str(low)
    if low == 0:
        return f"at most {high}"
    return f"{low} to {high}"


def in_counts(value: int, counts: Counts) -> bool:
    low, high = counts
    return low <= value and (high is None or value <= high)


def merge_handlers(listeners: list[Any]) -> Mapping[type, list[Callable[[Recorded], None]]]:
    """Merge the handlers of all listeners into one table, by event class."""
    return group_pairs((kind, handler) for listener in listeners for kind, handler in listener.handlers.items())
