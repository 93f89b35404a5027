"""Scenario files as tests of pytest: `pytest scenarios --swarmsim-seeds 1..5` (docs/ci.md#with-pytest).

Installed with the package. It touches no file of a project that does not ask for it: scenarios are collected from
folders when seeds are given, by the option or by `swarmsim_seeds` in the configuration. A file that is named is a test
without seeds, too, and may be a stack file.

It also has the fixture `docker_swarm`, a served swarm (docs/serve.md#test-a-script-with-pytest).
"""

from __future__ import annotations

import json
import os
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from .files import is_yaml

if TYPE_CHECKING:
    from .batch.record import RunRecord
    from .engine_api.testing import ServedSwarm

#: The YAML files that were not collected, each with its kind.
_LEFT_OUT = pytest.StashKey[dict[str, str]]()


def pytest_addoption(parser: pytest.Parser) -> None:
    said = "run scenario files as tests with these seeds, such as 1..5"
    parser.getgroup("swarmsim").addoption("--swarmsim-seeds", metavar="SEEDS", help=said)
    parser.addini("swarmsim_seeds", said)
    group = parser.getgroup("swarmsim")
    component = "run scenario files with this component or invariant, such as mine:BinPack"
    group.addoption("--swarmsim-component", metavar="MODULE:CLASS", action="append", default=[], help=component)
    strict = "also fail runs that end in a SwarmKit limitation or are not judged"
    group.addoption("--swarmsim-strict", action="store_true", help=strict)


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "swarmsim(**settings): the settings of the `docker_swarm` fixture")
    _parsed(_seeds(config))  # a slip ends the command before anything runs


def pytest_collect_file(file_path: Path, parent: pytest.Collector) -> ScenarioFile | None:
    config = parent.config
    named = parent.session.isinitpath(file_path)
    if not is_yaml(file_path.name) or not (named or _seeds(config)):
        return None
    from .scenario.kinds import kind_of

    kind = kind_of(str(file_path))
    if kind == "other" or (kind == "stack" and not named):
        config.stash.setdefault(_LEFT_OUT, {})[_shown(file_path, config)] = kind
        return None
    made: ScenarioFile = ScenarioFile.from_parent(parent, path=file_path)
    return made


def pytest_collection_finish(session: pytest.Session) -> None:
    """With xdist only the workers collect, so they send what they left out to the controller."""
    getattr(session.config, "workeroutput", {})["swarmsim_left_out"] = session.config.stash.get(_LEFT_OUT, {})


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node: Any) -> None:
    node.config.stash.setdefault(_LEFT_OUT, {}).update(getattr(node, "workeroutput", {}).get("swarmsim_left_out", {}))


def _left_out_lines(config: pytest.Config) -> Iterator[str]:
    for kind, what, why in (
        ("stack", "stack file", "name one on the command line to test it"),
        ("other", "other YAML file", "a scenario has a `cluster` key"),
    ):
        if files := [file for file, its in config.stash.get(_LEFT_OUT, {}).items() if its == kind]:
            from .scenario.words import count_of

            which = f": {', '.join(files)}" if config.getoption("verbose") > 1 else "; -vv lists the files"
            yield f"swarmsim did not collect {count_of(len(files), what)} ({why}){which}"


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """Counts the files that were left out, and the outcomes, because a run can pass without having recovered."""
    for line in _left_out_lines(terminalreporter.config):
        terminalreporter.write_line(line)
    reports = [r for state in ("passed", "failed") for r in terminalreporter.stats.get(state, ())]
    runs = [r for r in reports if is_yaml(r.nodeid.partition("::")[0])]
    properties = [pair for report in runs for pair in getattr(report, "user_properties", ())]
    if properties:
        from .checks.outcome import Outcome, Tally
        from .report.outcomes import tally_lines

        tally = Tally()
        tally.outcomes.update(Outcome(value) for name, value in properties if name == "outcome")
        tally.expected = sum(name == "expected" for name, _ in properties)
        tally.disabled = dict.fromkeys(value for name, value in properties if name == "disabled")
        for line in [*_warnings(runs), *tally_lines(tally)]:
            terminalreporter.write_line(f"swarmsim {line}")


def _warnings(runs: list[pytest.TestReport]) -> Iterator[str]:
    """For each file, what had no effect with any seed. It travels in the reports, which xdist sends as plain data."""
    from .errors import printable
    from .report.unused import Unused, in_all

    files: dict[str, list[list[Unused]]] = {}
    for run in runs:
        if "outcome" in dict(run.user_properties):
            unused = [Unused(*json.loads(str(value))) for name, value in run.user_properties if name == "unused"]
            files.setdefault(run.nodeid.partition("::")[0], []).append(unused)
    return (printable(f"{file}: {one.warning}") for file in sorted(files) for one in in_all(files[file]))


def _seeds(config: pytest.Config) -> str:
    return str(config.getoption("--swarmsim-seeds") or config.getini("swarmsim_seeds") or "")


def _parsed(text: str) -> list[int] | list[None]:
    if not text:
        return [None]
    from .commands.seeds import parse_seeds
    from .errors import SwarmsimError

    try:
        return parse_seeds(text)
    except SwarmsimError as error:
        raise pytest.UsageError(f"--swarmsim-seeds: {str(error).removeprefix('--seeds: ')}") from None


class ScenarioFile(pytest.File):
    """A test for each seed; without seeds, one under the seed that the file has."""

    def collect(self) -> Iterator[Run]:
        for seed in _parsed(_seeds(self.config)):
            yield Run.from_parent(self, name="run" if seed is None else f"seed {seed}", seed=seed)


class Run(pytest.Item):
    """A scenario under one seed."""

    def __init__(self, *, seed: int | None, **given: Any) -> None:
        super().__init__(**given)
        self.seed = seed

    def runtest(self) -> None:
        from .scenario.run_spec import RunSpec
        from .suite.runs import run_one

        spec = RunSpec(_shown(self.path, self.config)).adding(
            with_component=self.config.getoption("--swarmsim-component")
        )
        record = run_one(spec, self.seed, self.config.getoption("--swarmsim-strict"))
        if record.judgement is not None:
            self.user_properties.append(("outcome", record.judgement.outcome.value))
            if record.judgement.is_expected:
                self.user_properties.append(("expected", "true"))
            self.user_properties += [("disabled", text) for text in record.judgement.disabled]
            self.user_properties += [("unused", json.dumps(one)) for one in record.unused or ()]
        if record.state != "PASS":
            raise NotPassed(record)

    def repr_failure(self, excinfo: pytest.ExceptionInfo[BaseException], style: Any = None) -> Any:
        """What was seen, and the command that shows it again, instead of our own traceback."""
        if not isinstance(excinfo.value, NotPassed):
            return super().repr_failure(excinfo, style)
        record = excinfo.value.record
        first, *more = record.lines  # the first one stands in pytest's summary, too
        return "\n".join([f"{record.state} {first}", *more, *record.again()])

    def reportinfo(self) -> tuple[Path, int, str]:
        return self.path, 0, f"{_shown(self.path, self.config)}, {self.name}"


class NotPassed(Exception):
    """A run that is not PASS."""

    def __init__(self, record: RunRecord) -> None:
        super().__init__(record.state)
        self.record = record


def _shown(path: Path, config: pytest.Config) -> str:
    """As the user would write it, so that the command to repeat can be copied."""
    here = config.invocation_params.dir
    return str(path.relative_to(here)) if path.is_relative_to(here) else str(path)


# ---- the fixture -----------------------------------------------------------------------------------------

_SERVED = pytest.StashKey[tuple["ServedSwarm", pytest.TempPathFactory]]()


@pytest.fixture
def docker_swarm(
    request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[ServedSwarm]:
    """A simulated swarm that DOCKER_HOST points to. `@pytest.mark.swarmsim(workers=5, speed=10)` configures it."""
    from .engine_api.testing import ServedSwarm

    markers = reversed(list(request.node.iter_markers("swarmsim")))  # the closest one comes last, and wins
    settings: dict[str, Any] = {}
    for marker in markers:
        settings |= dict(zip(["scenario"][: len(marker.args)], marker.args, strict=True)) | dict(marker.kwargs)
    with ServedSwarm(**settings) as swarm:
        environ = swarm.environ()
        for name in os.environ.keys() - environ.keys():
            monkeypatch.delenv(name)
        for name, value in environ.items() - os.environ.items():
            monkeypatch.setenv(name, value)
        request.node.stash[_SERVED] = (swarm, tmp_path_factory)
        yield swarm
        del request.node.stash[_SERVED]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """A test that fails with a served swarm shows what happened in it, and how to replay that."""
    report = yield
    if report.failed and report.when == "call" and _SERVED in item.stash:
        swarm, folders = item.stash[_SERVED]
        try:
            text = swarm.report(folders.mktemp("swarmsim") / "failed.yaml")
        except Exception as error:  # the test's own failure matters more; the fixture's teardown raises this one
            text = f"there is no report: {error}"
        report.sections.append(("swarmsim report", text))
    return report
