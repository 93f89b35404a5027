"""Writes the cases that are compared. A case is a folder of input files, with its command in `record.ARGUMENTS`."""

import json
import shutil
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path
from random import Random

import pytest

from swarmsim.cli import app
from swarmsim.scenario.files.writer import as_file
from tests.laws import runbooks, test_correct_clusters, test_lasting_harm
from tests.laws.runbooks import Data
from .record import ARGUMENTS

ROOT = Path(__file__).parents[2]
RUN_OPTIONS = ["--out", "", "--json", "result.json"]
SEEDS_PER_GENERATOR = 50
ADVICE_COMMANDS = ("plan", "survive", "why")


def runbook_with_expectations(seed: int) -> Data:
    rng = Random(seed)
    data = runbooks.scenario(rng)
    limited = {"after": rng.choice(runbooks.anchors(data)), "within": "45s"}
    conditions = [condition | limited for condition in rng.sample(runbooks.conditions(data), 2)]
    return data | {"expect": [{"restored_within": "30s"}, runbooks.uptime(rng) | {"uptime": "80%"}, *conditions]}


GENERATORS: dict[str, Callable[[int], Data]] = {
    "runbook": runbook_with_expectations,
    "harm": test_lasting_harm.case,
    "routes": test_lasting_harm.case_with_routes,
    "correct": test_correct_clusters.case,
}


def write_cases(cases: Path) -> None:
    for path in sorted((ROOT / "scenarios").rglob("*.yaml")):
        _write_case(cases / "-".join(path.relative_to(ROOT).with_suffix("").parts), ["run", str(path), *RUN_OPTIONS])
    for name, generate in GENERATORS.items():
        for seed in range(SEEDS_PER_GENERATOR):
            folder = cases / f"laws-{name}-{seed}"
            _write_case(folder, ["run", "case.yaml", *RUN_OPTIONS])
            (folder / "case.yaml").write_text(as_file(generate(seed), ()), encoding="utf-8")

    # The tests only supply inputs here. A golden file that is out of date must not prevent the comparison.
    selection = ["-k", " or ".join(ADVICE_COMMANDS), "--tb=no", "--no-summary", "-p", "no:cacheprovider"]
    status = pytest.main([str(ROOT / "tests/smoke"), *selection], plugins=[_SmokeCommands(cases)])
    assert status in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED), f"tests/smoke did not run: {status!r}"


def _write_case(folder: Path, arguments: list[str]) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    (folder / ARGUMENTS).write_text(json.dumps(arguments), encoding="utf-8")


class _SmokeCommands:
    """A pytest plugin that saves each of the tests' commands of advice, with the files that it finds in its folder."""

    def __init__(self, cases: Path) -> None:
        self._cases = cases
        self._counts = Counter[str]()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Iterator[None]:
        main = app.main

        def save_and_run(arguments: list[str]) -> int:
            if arguments[0] in ADVICE_COMMANDS:
                name = f"{arguments[0]}-{item.name}"
                self._counts[name] += 1
                folder = self._cases / f"{name}-{self._counts[name]}"
                shutil.copytree(Path.cwd(), folder, ignore=shutil.ignore_patterns("__pycache__"))
                _write_case(folder, arguments)
            return main(arguments)

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(app, "main", save_and_run)
            return (yield)
