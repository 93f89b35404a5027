"""Defines the outcome of a run: whether the swarm recovered and, if not, why (docs/checks.md#outcomes)."""

from collections import Counter
from collections.abc import Iterable, Mapping
from enum import StrEnum
from typing import Any, NamedTuple

from swarmsim.api.records import dataclass
from .violation import Violation

#: The name of a violation that the scenario expects with `violates`.
EXPECTED = "expected"
#: The kinds of violation that `checks: compare` adds.
WORSE, DIFFERS = "worse-than-swarmkit", "differs-from-swarmkit"


class Outcome(StrEnum):
    """The possible outcomes, from best to worst. A run has the worst outcome among its findings."""

    RECOVERED = "recovered"
    UNSATISFIABLE = "unsatisfiable"
    LIMITATION = "limitation"
    NOT_JUDGED = "not-judged"
    VIOLATION = "violation"

    @property
    def label(self) -> str:
        return _LABELS[self]

    @property
    def is_caveat(self) -> bool:
        return self in (Outcome.LIMITATION, Outcome.NOT_JUDGED)


_LABELS = {
    Outcome.RECOVERED: "recovered",
    Outcome.UNSATISFIABLE: "cannot be satisfied",
    Outcome.LIMITATION: "SwarmKit limitation",
    Outcome.NOT_JUDGED: "not judged",
    Outcome.VIOLATION: "violation",
}
_RANK = {outcome: rank for rank, outcome in enumerate(Outcome)}


class Finding(NamedTuple):
    """A problem in a run, classified by its outcome."""

    problem: Violation
    outcome: Outcome
    name: str  # the name of the limitation or reason; for a violation, its kind
    reason: str = ""  # one sentence that explains the name
    advice: str = ""  # for a limitation: what an operator should do

    @property
    def text(self) -> str:
        return f"{self.problem.text} [{self.name}: {self.reason}]" if self.reason else self.problem.text

    def to_json(self) -> dict[str, Any]:
        data = {"outcome": self.outcome.value, "name": self.name, "reason": self.reason, **self.problem.to_json()}
        return data | {"advice": self.advice} if self.advice else data

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Finding:
        return cls(
            Violation.from_json(data), Outcome(data["outcome"]), data["name"], data["reason"], data.get("advice", "")
        )

    @classmethod
    def violation(cls, problem: Violation) -> Finding:
        return cls(problem, Outcome.VIOLATION, problem.kind)


@dataclass(frozen=True)
class Judgement:
    """All findings of a run, worst first, and the invariants that were not checked in it."""

    findings: tuple[Finding, ...] = ()
    disabled: tuple[str, ...] = ()

    @classmethod
    def of(cls, findings: Iterable[Finding], disabled: Iterable[str] = ()) -> Judgement:
        return cls(tuple(sorted(findings, key=lambda finding: -_RANK[finding.outcome])), tuple(disabled))

    @property
    def outcome(self) -> Outcome:
        return self.findings[0].outcome if self.findings else Outcome.RECOVERED

    @property
    def name(self) -> str:
        """The name of the first finding; "" if the swarm recovered."""
        return self.findings[0].name if self.findings else ""

    @property
    def signature(self) -> str:
        """A key that is equal for runs that failed in the same way, or did not recover for the same reason."""
        return self.findings[0].problem.signature if self.outcome is Outcome.VIOLATION else self.name

    @property
    def violations(self) -> tuple[Violation, ...]:
        return tuple(finding.problem for finding in self.findings if finding.outcome is Outcome.VIOLATION)

    @property
    def is_expected(self) -> bool:
        """True if there are violations, and the scenario expects all of them with `violates`."""
        return {finding.name for finding in self.findings if finding.outcome is Outcome.VIOLATION} == {EXPECTED}

    @property
    def summary(self) -> str:
        """A short text such as `recovered` or `SwarmKit limitation (update-paused)`."""
        names = dict.fromkeys(finding.name for finding in self.findings if finding.outcome is self.outcome)
        return f"{self.outcome.label} ({', '.join(names)})" if names else self.outcome.label

    def to_json(self) -> dict[str, Any]:
        findings = [finding.to_json() for finding in self.findings]
        return {"outcome": self.outcome.value, "findings": findings, "disabled": list(self.disabled)}

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Judgement:
        return cls(tuple(map(Finding.from_json, data["findings"])), tuple(data["disabled"]))


class OutcomeTally:
    """The counts of outcomes over many runs, with the first seed that showed each limitation or reason."""

    def __init__(self) -> None:
        self.outcomes: Counter[Outcome] = Counter()
        self.expected = 0  # the number of runs whose violations were all expected
        self.names: Counter[tuple[Outcome, str]] = Counter()
        self.first_seed: dict[tuple[Outcome, str], int] = {}
        self.disabled: dict[str, None] = {}

    def add(self, judgement: Judgement, seed: int) -> None:
        self.outcomes[judgement.outcome] += 1
        self.expected += judgement.is_expected
        self.disabled |= dict.fromkeys(judgement.disabled)
        if judgement.findings:
            self.names[judgement.outcome, judgement.name] += 1
            self.first_seed.setdefault((judgement.outcome, judgement.name), seed)

    def line(self) -> str:
        """Return a line such as `recovered ×140 · cannot be satisfied ×6 · SwarmKit limitation ×4`, without zeros."""
        counts = self.outcomes - Counter({Outcome.VIOLATION: self.expected})
        parts = [f"{outcome.label} ×{counts[outcome]}" for outcome in Outcome if counts[outcome]]
        if self.expected:
            parts.append(f"expected violation ×{self.expected}")
        return " · ".join(parts)

    def to_json(self) -> dict[str, Any]:
        names = [{"outcome": outcome.value, "name": name, "runs": runs} for (outcome, name), runs in self.names.items()]
        outcomes = {outcome.value: self.outcomes[outcome] for outcome in Outcome}
        return {"outcomes": outcomes, "expected": self.expected, "reasons": names, "disabled": list(self.disabled)}
