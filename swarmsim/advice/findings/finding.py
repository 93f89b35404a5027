"""Defines a `Finding`: one finding as the user sees it, with its sentence, its lines of the file and its fixes."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import IntEnum, StrEnum, auto
from typing import Any, Literal, NamedTuple, get_args

from swarmsim.blocks import Excerpt
from swarmsim.scenario.compose.reader import KeyPath
from swarmsim.scenario.workload.shapes import Shape
from swarmsim.text import Predicate, count_of, join_and

#: An error makes the command exit with 1, unless it is folded. A note needs `--all`, unless it is new or worse.
Level = Literal["error", "warning", "note"]
LEVELS: tuple[Level, ...] = get_args(Level)
#: The path of a key in a Compose file, and its value.
Setting = tuple[KeyPath, Any]


class Basis(StrEnum):
    """What a statement rests on. Its wording must not claim more than that covers."""

    SIMULATED = "simulated"  # it happened in the runs that were tried
    DOCKER = "docker"  # it follows from Docker's rules, so it holds in every case
    CATALOGUE = "catalogue"  # it rests on what is recorded about a program, in the catalogue or in `x-sim`
    NOT_KNOWN = "not-known"  # the input does not show whether it holds


class Rank(IntEnum):
    """What a finding costs. Among findings of the same level, the smallest value comes first."""

    REFUSED = auto()
    DATABASE = auto()
    IMPORTANT_DATA = auto()
    LASTING_OUTAGE = auto()
    OTHER_DATA = auto()
    QUORUM = auto()
    SHORT_OUTAGE = auto()
    REPLACEABLE_DATA = auto()
    BAD_RELEASE = auto()
    SURPRISE = auto()


class Cost(NamedTuple):
    """A harm that a fix does."""

    rule: str  # of the finding that `plan` would report, such as `empty-volume` or `downtime`
    services: tuple[str, ...]
    text: str  # a clause, such as `db loses its data`
    basis: Basis


class Fix(NamedTuple):
    """A proposed change, or a step that only looks. It can be printed once `harm.judged` has given it its costs."""

    text: str  # an imperative sentence
    diff: tuple[str, ...] = ()  # lines of YAML, each starting with `+`, `-` or a space
    label: str = "fix"  # or `manual fix`, or `advice`
    caveats: tuple[str, ...] = ()  # sentences on what to do first, and on what the fix assumes or costs
    settings: tuple[Setting, ...] = ()  # the changes in `diff`, if they have yet to be tested
    command: str = ""  # does it, on a real swarm
    entry: Mapping[str, Any] | None = None  # the same as a timeline entry without `at`, with which it is simulated
    simulated: str = ""  # a sentence on the result of that simulation
    is_conditional: bool = False  # it helps only if the cause is one that the simulation does not know
    costs: tuple[Cost, ...] | None = None  # worst first

    @property
    def only_looks(self) -> bool:
        """Whether it is a command that changes no service."""
        return bool(self.command) and self.entry is None

    @property
    def warning(self) -> str:
        """The sentence that comes before the fix, or ""."""
        assert self.costs is not None, f"the harm of this fix has not been judged: {self.text}"
        return f"Cost: {'; '.join(cost.text for cost in self.costs)}." if self.costs else ""

    @property
    def wording(self) -> str:
        return f"{self.warning} {self.text}".strip()

    def costs_as_json(self) -> list[dict[str, Any]]:
        return [cost._asdict() for cost in self.costs or ()]

    @classmethod
    def run(cls, command: str, text: str, entry: Mapping[str, Any] | None = None) -> Fix:
        return cls(text, command=command, entry=entry)


@dataclass(frozen=True)
class Finding:
    level: Level
    code: str  # the name of the rule, such as `empty-volume`
    message: str  # one sentence that says what happens, without a full stop
    services: tuple[str, ...] = ()  # by their names in the file
    excerpts: tuple[Excerpt, ...] = ()
    details: tuple[str, ...] = ()  # complete sentences that give the reason
    fixes: tuple[Fix, ...] = ()
    command: str = ""  # repeats the run that shows the finding
    title: str = ""  # describes the rule in a few words, for SARIF
    help: str = ""  # says more about the rule, for SARIF
    tags: tuple[str, ...] = ()  # the categories of the rule, for SARIF
    baseline: str = ""  # `new`, `worse` or `unchanged`, if the findings were compared with a baseline
    rank: Rank = Rank.SURPRISE
    shapes: tuple[Shape, ...] = ()  # which of the two main shapes have it; empty unless both were judged
    #: If several shapes were judged: the nodes of each on which it was looked for, with its level there or else None.
    tried_on: tuple[tuple[str, Level | None], ...] = ()
    is_folded: bool = False  # it holds only on a less likely shape, and does not fail the command
    is_doubt: bool = False  # an error that rests on one guess, so that it makes the verdict UNKNOWN instead of FAIL
    is_accepted: bool = False  # by the file, which has made it a note
    stays_down: bool = False  # a service is down until somebody acts, so it is named even without `--all`
    subject: str = ""  # tells apart the findings of one rule on the same services, such as by a volume's name
    basis: Basis = Basis.NOT_KNOWN
    predicate: Predicate | None = None  # the message without its one service, if it can be said of several at once

    @property
    def identity(self) -> tuple[str, tuple[str, ...], str]:
        return self.code, self.services, self.subject

    @property
    def fails(self) -> bool:
        return self.level == "error" and not self.is_folded

    @property
    def is_new_or_worse(self) -> bool:
        return self.baseline in ("new", "worse")

    @property
    def explanation(self) -> tuple[str, ...]:
        """The details, and a sentence that says on which of the nodes that were tried the finding holds."""
        if not self.tried_on:
            return self.details
        levels = ((nodes, level) for nodes, level in self.tried_on if level)
        places = [f"on {nodes}" + ("" if level == self.level else f" (as {level})") for nodes, level in levels]
        where = f"This was found {join_and(places)}"
        if spared := " or ".join(nodes for nodes, level in self.tried_on if level is None):
            where += f", but not on {spared}"
            if self.code == "two-writers" and self.shapes == (Shape.ONE_NODE,):
                where += ", which are assumed not to share the storage"
        return (*self.details, f"{where}.")


def worst_first(findings: Iterable[Finding]) -> list[Finding]:
    """Sort by level and then by rank. The folded findings come last."""
    return sorted(findings, key=lambda each: (each.is_folded, LEVELS.index(each.level), each.rank))


def counts(findings: Iterable[Finding]) -> str:
    """Count the findings of each level, such as `2 errors, 1 warning`. Return "" if there are none."""
    levels = [finding.level for finding in findings]
    return ", ".join(count_of(levels.count(level), level) for level in LEVELS if level in levels)
