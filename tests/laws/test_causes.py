"""A cause can be checked: a failure names its culprit, a stated removal helps, and no late entry is named.

The test edits the scenario's keys itself, as a user would edit the file, without the code that finds the causes.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from functools import cache, cached_property
from itertools import count, islice
from typing import NamedTuple

import pytest

import swarmsim
from swarmsim.analysis.report.failures import find_failures
from tests.support import exceptions, nightly
from . import runbooks
from .failures import RECIPES, failing_scenario, verbs_of
from .runbooks import Data

CASES = runbooks.seeds(300)
EXPECTS_NO_UPDATE = 20826016
#: With this size, the cases in CI include `after`, `when`, `recover` and a runbook.
SAMPLE_SIZE = 7
#: The limit of 98% needs all the cases in every run, and the other tests share its runs.
NUMBERS = nightly.sample(SAMPLE_SIZE, CASES, keep_whole=True)
#: Further seeds are this far from the run's own, so that they are not among those with which the cause was tested.
FURTHER_SEEDS = range(1001, 1006)


class Run(NamedTuple):
    states: dict[str, str]  # by the name of the verdict; `untested` is a kind of UNKNOWN
    began: dict[str, int]  # by the name of the entry
    not_fired: set[str]
    refused: set[str]

    @property
    def left_out(self) -> set[str]:
        return self.not_fired | self.refused


class Statement(NamedTuple):
    """What swarmsim says about one failed verdict."""

    verdict: str
    passes_without: list[list[str]] | None
    in_sentences: list[str]  # the entries that the other sentences name
    reliable: list[list[str]]  # the removals that helped with all tested seeds, each with the entries that go too


class Case:
    """A failing scenario, and the experiments with it. Each experiment runs only once."""

    def __init__(self, data: Data) -> None:
        self.data, self.seed = data, data["seed"]
        self.entries: dict[str, Data] = {entry["name"]: entry for entry in data["timeline"]}
        self._runs: dict[str, Run] = {}
        self.expectation = swarmsim.Scenario(**data).expect[0].text

    @cached_property
    def statements(self) -> list[Statement]:
        return list(statements(runbooks.run(self.data), self.data["timeline"]))

    def __repr__(self) -> str:
        return f"{self.data}: {self.statements}"

    def run(self, **keys: object) -> Run:
        data = self.data | keys
        if repr(data) not in self._runs:
            result = runbooks.run(data)
            entries = result.history.entries
            began = dict(entries.began)
            for entry in data["timeline"]:
                if "do" in entry:  # a runbook's steps have other labels, but no other entry has their verbs
                    steps = [action.at for action in entries.actions if action.verb in verbs_of(entry)]
                    began |= {entry["name"]: min(steps)} if steps else {}
            refused = {action.label for action in entries.actions if action.error}
            states = {v.name: "untested" if v.is_untested else str(v.state) for v in result.verdicts}
            self._runs[repr(data)] = Run(states, began, set(entries.not_fired), refused)
        return self._runs[repr(data)]

    def with_repairs(self, names: Collection[str]) -> set[str]:
        """Add the `recover` entries that would have nothing left to end."""
        left = [entry for name, entry in self.entries.items() if name not in names and "for" not in entry]
        stopped = [entry.get(verb) for entry in left for verb in ("crash", "stop_engine", "freeze")]
        repairs = {name: entry["recover"] for name, entry in self.entries.items() if "recover" in entry}
        return {*names, *(name for name, node in repairs.items() if node not in stopped)}

    def is_premise(self, names: Collection[str]) -> bool:
        """Return whether the expectation names an entry that would go."""
        times = (self.data["expect"][0].get(key, "") for key in ("after", "from"))
        return not self.with_repairs(names).isdisjoint(times)

    def run_without(self, names: Collection[str], seed: int) -> Run:
        """Delete the entries. An entry whose time depended on one of them keeps the time that it had with this seed."""
        removed = self.with_repairs(names)

        def at_its_old_time(entry: Data) -> Data:
            began = self.run(seed=seed).began.get(entry["name"])
            if began is None:
                return entry
            return {key: value for key, value in entry.items() if key not in ("when", "wait")} | {"at": f"{began}us"}

        timeline = [entry for name, entry in self.entries.items() if name not in removed]
        timeline = [at_its_old_time(entry) if anchor_of(entry) in removed else entry for entry in timeline]
        expect = [] if self.is_premise(names) else self.data["expect"]
        not_fired = self.run(seed=seed, timeline=timeline, expect=expect).not_fired
        timeline = [at_its_old_time(entry) if entry["name"] in not_fired else entry for entry in timeline]
        return self.run(seed=seed, timeline=timeline, expect=expect)

    def state_without(self, verdict: str, names: Collection[str], seed: int) -> str:
        """A removal counts only if the other entries take place, as far as they do in the whole scenario."""
        run = self.run_without(names, seed)
        if run.left_out and not run.left_out <= self.run(seed=seed).left_out:
            return "UNKNOWN"
        return run.states.get(verdict, "PASS")

    def helps(self, verdict: str, names: Collection[str], seed: int) -> bool:
        """Return whether the removal is one that swarmsim should find."""
        return self.state_without(verdict, names, seed) in ("PASS", "untested")

    def failing_seeds(self, verdict: str) -> list[int]:
        """Return the run's own seed, and up to two of the next ten with which the verdict fails too."""
        seeds = range(self.seed, self.seed + 11)
        return list(islice((seed for seed in seeds if self.run(seed=seed).states.get(verdict) == "FAIL"), 3))

    def culprits(self, verdict: str) -> list[str]:
        """Return the entries without which the verdict passes with three seeds with which it otherwise fails."""
        seeds = self.failing_seeds(verdict)
        if len(seeds) < 3:
            return []
        names = [name for name in self.entries if verdict != self.expectation or not self.is_premise([name])]
        return [name for name in names if all(self.helps(verdict, [name], seed) for seed in seeds)]

    def holds(self, verdict: str, names: Collection[str]) -> bool:
        """Return whether the verdict passes without the entries with four of five further seeds."""
        passes = (n for n in FURTHER_SEEDS if self.state_without(verdict, names, self.seed + n) == "PASS")
        return len(list(islice(passes, 4))) == 4

    def is_late(self, name: str) -> bool:
        """Return whether the expectation has already failed in a run that stops just before the entry begins."""
        expectation, began = self.data["expect"][0], self.run().began[name]
        if "uptime" in expectation:  # a shorter run would measure another period
            return began > int(expectation["until"].removesuffix("s")) * runbooks.SECOND
        if not expectation.keys() & {"at", "from", "after", "lost", "restored_within", "reachable_within"}:
            return False  # only the end of the run counts
        return self.run(stop_at=f"{began - 1}us").states[self.expectation] == "FAIL"

    def breaks_twice(self) -> bool:
        """Return whether the late entries alone break an expectation about a period."""
        if not self.data["expect"][0].keys() & {"from", "lost"}:
            return False
        names = [name for name in self.entries if name != "client" and not self.is_premise([name])]
        early = [name for name in names if not self.is_late(name)]
        return 0 < len(early) < len(names) and self.state_without(self.expectation, early, self.seed) == "FAIL"


def anchor_of(entry: Data) -> str:
    return re.split(r"[. ]", entry["at"])[0]


def statements(result: swarmsim.Result, timeline: list[Data]) -> Iterator[Statement]:
    causes = result.find_causes()
    for failure in find_failures(result):
        if failure.verdict.state == "FAIL":
            named = named_in(failure.to_json()["sentences"], timeline)
            cause = causes[failure.verdict.name]
            alternatives = None if cause.removals is None else cause.passes_without or []
            removals = (removal for removal in cause.removals or () if not removal.fails_with)
            reliable = [[*(entry.name for entry in removal.entries), *removal.repairs] for removal in removals]
            yield Statement(failure.verdict.name, alternatives, named, reliable)


def named_in(sentences: Sequence[str], timeline: list[Data]) -> list[str]:
    """Return the entries that the sentences quote, by name as in `e1`, or by verb as in `crash w1`."""
    quoted = {word for text in re.findall(r"`([^`]+)`", " ".join(sentences)) for word in re.findall(r"^\w+", text)}
    return [entry["name"] for entry in timeline if quoted & {entry["name"], *verbs_of(entry)}]


@cache
def case_of(number: int) -> Case:
    """A condition that breaks twice needs an exception, so only every fourth round of the recipes may have one."""
    cases = (Case(failing_scenario(other)) for other in count(number, 10_000 * len(RECIPES)))
    return next(case for case in cases if number // len(RECIPES) % 4 == 0 or not case.breaks_twice())


@pytest.mark.parametrize("number", [EXPECTS_NO_UPDATE, *NUMBERS])
def test_every_sole_culprit_is_named(number: int) -> None:
    case = case_of(number)

    for verdict, alternatives, *_ in case.statements:
        assert alternatives is not None, f"`{verdict}` was not tested: {case}"
        for culprit in case.culprits(verdict):
            assert [culprit] in alternatives, f"`{verdict}` passes without {culprit}: {case}"


@pytest.mark.parametrize("size", [SAMPLE_SIZE, nightly.drawn(len(CASES))])
def test_98_percent_of_the_stated_removals_hold_with_further_seeds(size: int) -> None:
    numbers = nightly.evenly_spaced(size, CASES) if size == SAMPLE_SIZE else nightly.moved(CASES)
    removals = [
        (number, statement.verdict, names)
        for number in numbers
        for statement in case_of(number).statements
        for names in statement.reliable
    ]

    wrong = [
        (number, verdict, names) for number, verdict, names in removals if not case_of(number).holds(verdict, names)
    ]

    assert len(removals) >= size / 2
    assert len(wrong) <= 0.02 * len(removals), wrong


@pytest.mark.parametrize("number", NUMBERS)
def test_no_entry_is_named_that_began_after_the_verdict_was_certain(number: int) -> None:
    case = case_of(number)

    [statement] = [each for each in case.statements if each.verdict == case.expectation]

    needed = {name for names in statement.passes_without or [] for name in names}  # the loop checks these
    assert not [name for name in statement.in_sentences if case.is_late(name) and name not in needed], case
    for names in statement.passes_without or []:
        early = [name for name in names if not case.is_late(name)]
        assert early, case
        if early != names:
            seeds = case.failing_seeds(case.expectation)
            assert not all(case.helps(case.expectation, early, seed) for seed in seeds), case
            exceptions.count("broke-twice")
