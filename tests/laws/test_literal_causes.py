"""The tested cause can be taken literally: a user who edits the file as it says gets the result that it states.

The test reads the printed sentences, changes the lines of the file, and runs the same seed.
"""

import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

import swarmsim
from swarmsim.analysis.report.failures import find_failures
from swarmsim.errors import ScenarioError
from tests.support import exceptions, nightly
from . import runbooks
from .failures import TWISTS, twisted_scenario
from .runbooks import Data

CASES = runbooks.seeds(300)
NAMES = r"((?:`[^`]+`(?:, | and )?)+)"


class File:
    """A scenario file with one line for each entry and each expectation."""

    def __init__(self, data: Data, path: Path) -> None:
        self.path = path
        self.lines = [f"{key}: {json.dumps(value)}" for key, value in data.items() if not isinstance(value, list)]
        self.entries: dict[int, Data] = {}  # by line number
        self.lines.append("timeline:")
        for entry in data["timeline"]:
            self.lines.append(f"- {json.dumps(entry)}")
            self.entries[len(self.lines)] = entry
        self.lines += ["expect:", f"- {json.dumps(data['expect'][0])}"]

    def line_of(self, name: str) -> int:
        return next(number for number, entry in self.entries.items() if entry["name"] == name)

    def run(self, changes: dict[int, str], seed: int | None = None) -> swarmsim.Result:
        """Run the file with these lines replaced. Line 0 is added at the top."""
        lines = [changes.get(number, line) for number, line in enumerate(["", *self.lines])]
        self.path.write_text("\n".join(filter(None, lines)))
        return swarmsim.run(self.path, seed=seed, gossip=False)

    def edits(self, sentence: str) -> dict[int, str]:
        """Return the further changes that the sentence asks for."""
        changes = dict.fromkeys(map(self.line_of, names_in(f"with {NAMES} removed too", sentence)), "")
        if "the expectation `" in sentence:
            changes[len(self.lines)] = ""
        for name, seconds in re.findall(r"`(\w+)` kept at ([\d.]+) s", sentence):
            keys = {
                key: value for key, value in self.entries[self.line_of(name)].items() if key not in ("when", "wait")
            }
            changes[self.line_of(name)] = f"- {json.dumps(keys | {'at': f'{seconds}s'})}"
        return changes | dict.fromkeys([0], "".join(re.findall(r"`(duration: \w+)` to decide", sentence)))


def names_in(pattern: str, sentence: str) -> list[str]:
    return re.findall(r"`([^`]+)`", " ".join(re.findall(pattern, sentence)))


def not_passed(result: swarmsim.Result) -> set[str]:
    return {verdict.name for verdict in result.failures}


def untested(result: swarmsim.Result) -> set[str]:
    return {verdict.name for verdict in result.untested}


def passes_except_for(stated: set[str], result: swarmsim.Result) -> bool:
    if untested(result):  # a cause does not mention these
        exceptions.count("untested")
    return not_passed(result) - untested(result) == stated


def untrue_claims(file: File, verdict: str, sentence: str, lines: list[int]) -> Iterator[str]:
    if seed := re.search(r"passes with seed (\d+)", sentence):
        if not passes_except_for(set(names_in(f"because of {NAMES}", sentence)), file.run({}, int(seed[1]))):
            yield "another result with that seed"
    elif "does not make it pass" in sentence:
        for line in file.entries.keys() - set(lines):  # the quoted entries are those that the expectation is about
            result = _run_if_it_loads(file, {line: ""})
            if result is not None and verdict not in not_passed(result) - untested(result):
                yield f"it passes without line {line}"
    elif "it passes without" in sentence:
        stated = set(names_in(f"{NAMES} would (?:fail|not pass)", sentence))
        for chosen in [lines] if "together" in sentence else [[line] for line in lines]:
            result = _run_if_it_loads(file, file.edits(sentence) | dict.fromkeys(chosen, ""))
            if (result is None) != ("the file would not load" in sentence):
                yield f"without {chosen}, whether the file loads is misstated"
            elif result is not None and not passes_except_for(stated, result):
                yield f"without {chosen}, these do not pass: {not_passed(result)}"


def _run_if_it_loads(file: File, changes: dict[int, str]) -> swarmsim.Result | None:
    try:
        return file.run(changes)
    except ScenarioError:
        return None


@pytest.mark.parametrize("number", nightly.first(len(TWISTS), CASES))
def test_the_edited_file_has_the_result_that_the_report_states(number: int, tmp_path: Path) -> None:
    file = File(twisted_scenario(number), tmp_path / "case.yaml")
    result = file.run({})
    result.find_causes()
    failures = [failure for failure in find_failures(result) if failure.verdict.state == "FAIL"]

    untrue = [
        (failure.verdict.name, sentence, claim)
        for failure in failures
        for sentence, quoted, _ in failure.tested
        for claim in untrue_claims(file, failure.verdict.name, sentence, [excerpt.line for excerpt in quoted])
    ]

    assert all(failure.tested for failure in failures)
    assert not untrue, "\n".join([*map(str, untrue), *file.lines])
