"""Groups the failures of `swarmsim test` by the rule that they broke.

The likeliest culprit comes first. An invariant watches one part's decisions, while a file of the suite can fail because
of any part, so invariants come before the rules of files. Then the part with the larger share of failed files comes
first, and then the part that the others depend on. The files that a user's component broke form one group, apart from
those that broke different invariants.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from swarmsim.api.grouping import group_pairs
from swarmsim.text import count_of
from .results import FileReport, SuiteRun
from .rules import KINDS_BY_PART, Rule


class Failure(NamedTuple):
    """The runs of one file that failed in the same way."""

    report: FileReport
    runs: list[SuiteRun]


class BrokenRule(NamedTuple):
    """A rule, and all failures that broke it."""

    rule: Rule  # as the smallest failure describes it
    smallest: Failure  # the one with the shortest trace
    files: list[str]

    def summary_lines(self) -> list[str]:
        rule, run = self.rule, self.smallest.runs[0]
        text = rule.text.removesuffix(".")
        option = " --set checks=all" if run.is_rule_from_repetition else ""
        heading = f"{rule.part}: {text} ({rule.kind}), in {count_of(len(self.files), 'file')}"
        return [heading, *(f"  {line}{option}" for line in run.again_lines())]

    def to_json(self) -> dict[str, Any]:
        return {"kind": self.rule.kind, "part": self.rule.part, "files": self.files}


def failures_of(reports: Sequence[FileReport]) -> Iterator[Failure]:
    for report in reports:
        if report.state == "FAIL":
            yield from (Failure(report, runs) for runs in report.failure_groups())


def broken_rules(reports: Sequence[FileReport]) -> list[BrokenRule]:
    """Group the failures by rule and part, with the likeliest culprit first."""
    named = [(rule, failure) for failure in failures_of(reports) if (rule := failure.runs[0].rule)]
    files_by_part = group_pairs((rule.part, failure.report.file) for rule, failure in named)
    files_in_folder = Counter(Path(report.file).parent.name for report in reports)
    first_invariant = {rule.component: rule for rule, _ in reversed(named) if rule.is_invariant}

    def key(rule: Rule) -> tuple[str, str]:
        if rule.component and not rule.is_invariant:
            rule = first_invariant.get(rule.component, rule._replace(kind=rule.component))
        return rule.kind, rule.part

    def preference(pair: tuple[Rule, Failure]) -> tuple[bool, bool, int]:
        rule, failure = pair  # a file of the suite may be named after an invariant
        return not rule.is_invariant, rule.is_symptom, failure.runs[0].event_count

    groups = []
    for pairs in group_pairs((key(rule), (rule, failure)) for rule, failure in named).values():
        rule, smallest = min(pairs, key=preference)
        groups.append(BrokenRule(rule, smallest, list(dict.fromkeys(failure.report.file for _, failure in pairs))))

    def rank(group: BrokenRule) -> tuple[bool, float, int, int, int]:
        rule = group.rule
        failed = len(set(files_by_part[rule.part]))
        share = failed if rule.is_invariant else failed / max(failed, files_in_folder[rule.part])
        return not rule.is_invariant, -share, -failed, list(KINDS_BY_PART).index(rule.part), -len(group.files)

    return sorted(groups, key=rank)


def shown_in_full(reports: Sequence[FileReport]) -> list[SuiteRun]:
    """Return the smallest failed run of each rule, and one run of each failure that broke no rule."""
    without_rule = [failure.runs[0] for failure in failures_of(reports) if failure.runs[0].rule is None]
    return [*(group.smallest.runs[0] for group in broken_rules(reports)), *without_rule]
