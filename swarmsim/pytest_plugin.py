"""Runs scenario files as pytest tests: `pytest scenarios --swarmsim-seeds 1..5` (docs/ci.md#with-pytest).

The plugin is installed with the package, so it must not touch the files of projects that do not use it. It collects
scenarios from folders only with a `--swarmsim-*` option, or with `swarmsim_seeds` in the configuration. A file named
on the command line is always a test, and may be a stack file.

It also provides the fixture `docker_swarm`: a simulated swarm behind Docker's API
(docs/serve.md#test-a-script-with-pytest).

Scenarios are recognised by their top-level keys, so one with a misspelt key or a syntax error is a test that fails. The
summary counts the outcomes, and the YAML files that were not collected; `-vv` lists those.
"""

import json
import os
import re
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from .errors import ComponentError, SwarmsimError
from .files import is_yaml

if TYPE_CHECKING:
    from .analysis.checks.warnings import Unused
    from .runner.batch.record import RunRecord
    from .tools.scripts.testing import ServedSwarm
    from .tools.suite.results import SuiteRun

#: The YAML files that were not collected, each with its kind.
_UNCOLLECTED = pytest.StashKey[dict[str, str]]()
#: The keyword by which the report of a scenario is recognised, also if an xdist worker has sent it.
_KEYWORD = "swarmsim scenario"
#: How pytest begins its account of `assert result` and of `assert result.passed`.
_FALSE_RESULT = re.compile(r"^assert (False\n \+  where False = )?Result\(.*?digest (?P<digest>\w{12})", re.MULTILINE)


def pytest_addoption(parser: pytest.Parser) -> None:
    seeds_help = "run scenario files as tests with these seeds, such as 1..5"
    group = parser.getgroup("swarmsim")
    group.addoption("--swarmsim-seeds", metavar="SEEDS", help=seeds_help)
    parser.addini("swarmsim_seeds", seeds_help)
    component_help = "run scenario files and `docker_swarm` with this component or invariant, such as mine:BinPack"
    group.addoption("--swarmsim-component", metavar="MODULE:CLASS", action="append", default=[], help=component_help)
    strict_help = "also fail the runs that `swarmsim test --strict` fails"
    group.addoption("--swarmsim-strict", action="store_true", help=strict_help)
    points_help = "also interrupt the leader after each commit, like `swarmsim test --crash-points`"
    group.addoption("--swarmsim-crash-points", action="store_true", help=points_help)


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "swarmsim(**settings): the settings of the `docker_swarm` fixture")
    _parse_seeds(_seeds_option(config))  # report invalid seeds before any test runs


def pytest_collect_file(file_path: Path, parent: pytest.Collector) -> ScenarioFile | None:
    config = parent.config
    is_explicit = parent.session.isinitpath(file_path)
    if not is_yaml(file_path.name) or not (is_explicit or _collects_folders(config)):
        return None
    from .scenario.files.file_kinds import kind_of

    kind = kind_of(str(file_path))
    if kind == "other" or (kind == "stack" and not is_explicit):
        config.stash.setdefault(_UNCOLLECTED, {})[_display_path(file_path, config)] = kind
        return None
    collector: ScenarioFile = ScenarioFile.from_parent(parent, path=file_path)
    return collector


def pytest_collection_finish(session: pytest.Session) -> None:
    """Send the list of uncollected files to the controller, because with xdist only the workers collect."""
    getattr(session.config, "workeroutput", {})["swarmsim_left_out"] = session.config.stash.get(_UNCOLLECTED, {})


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node: Any) -> None:
    uncollected = getattr(node, "workeroutput", {}).get("swarmsim_left_out", {})
    node.config.stash.setdefault(_UNCOLLECTED, {}).update(uncollected)


def _uncollected_lines(config: pytest.Config) -> Iterator[str]:
    for kind, noun, hint in (
        ("stack", "stack file", "name one on the command line to test it"),
        ("other", "other YAML file", "a scenario has a `cluster` key"),
    ):
        if files := [file for file, file_kind in config.stash.get(_UNCOLLECTED, {}).items() if file_kind == kind]:
            from .text import count_of

            file_list = f": {', '.join(files)}" if config.getoption("verbose") > 1 else "; -vv lists the files"
            yield f"swarmsim did not collect {count_of(len(files), noun)} ({hint}){file_list}"


def _scenario_runs(reporter: Any, *states: str) -> list[pytest.TestReport]:
    """Return the reports of the scenarios. Other tests may record properties with the same names."""
    reports = [report for state in states for report in reporter.stats.get(state, ())] if reporter else []
    return [report for report in reports if _KEYWORD in getattr(report, "keywords", ())]


def pytest_sessionfinish(session: pytest.Session) -> None:
    """Fail if a component never acted, or has made pytest skip every scenario, because the result is then unknown."""
    reporter: Any = session.config.pluginmanager.get_plugin("terminalreporter")
    is_pinned = any("pinned" in dict(run.user_properties) for run in _scenario_runs(reporter, "skipped"))
    has_passed = bool(_scenario_runs(reporter, "passed"))
    if is_pinned and session.exitstatus == pytest.ExitCode.OK and not has_passed:
        reporter.write_line("\nswarmsim UNKNOWN: every file pins a choice that the component changes")
        session.exitstatus = pytest.ExitCode.TESTS_FAILED
    if session.exitstatus == pytest.ExitCode.OK and any(item.kind == "component" for item in _idle(reporter)):
        session.exitstatus = pytest.ExitCode.TESTS_FAILED


def _idle(reporter: Any) -> tuple[Unused, ...]:
    """Return the components from the options, and their methods, that no run of any file called."""
    runs = _scenario_runs(reporter, "passed", "failed", "skipped")
    by_run = [json.loads(str(value)) for run in runs for name, value in run.user_properties if name == "idle"]
    if not by_run:
        return ()  # other projects do not pay for the import
    from .analysis.checks.warnings import Unused, unused_in_all

    return unused_in_all([Unused(*fields) for fields in idle] for idle in by_run)


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """Report the uncollected files, and count the outcomes, because a run can pass without having recovered."""
    for line in _uncollected_lines(terminalreporter.config):
        terminalreporter.write_line(line)
    runs = _scenario_runs(terminalreporter, "passed", "failed")
    properties = [(name, str(value)) for run in runs for name, value in run.user_properties]
    if properties:
        from .analysis.checks.outcome import Outcome, OutcomeTally
        from .analysis.report.outcomes import tally_lines
        from .text import printable
        from .tools.suite.components import describe_idle

        tally = OutcomeTally()
        tally.outcomes.update(Outcome(value) for name, value in properties if name == "outcome")
        tally.expected = sum(name == "expected" for name, _ in properties)
        tally.disabled = dict.fromkeys(value for name, value in properties if name == "disabled")
        points = [f"{r.nodeid}: {text}" for r in runs for name, text in r.user_properties if name == "crash points"]
        for line in [
            *_warnings(runs),
            *map(describe_idle, _idle(terminalreporter)),
            *sorted(points),
            *tally_lines(tally),
        ]:
            terminalreporter.write_line(printable(f"swarmsim {line}"))


def _warnings(runs: list[pytest.TestReport]) -> Iterator[str]:
    """Warn about input that had no effect with any seed. This reads the test reports, so it works with xdist too."""
    from swarmsim.analysis.checks.warnings import Unused, unused_in_all

    files: dict[str, list[list[Unused]]] = {}
    for run in runs:
        if "outcome" in dict(run.user_properties):
            unused = [Unused(*json.loads(str(value))) for name, value in run.user_properties if name == "unused"]
            files.setdefault(run.nodeid.partition("::")[0], []).append(unused)
    for file in sorted(files):
        yield from (f"{file}: {item.warning}" for item in unused_in_all(files[file]))


def _collects_folders(config: pytest.Config) -> bool:
    has_option = any(value for name, value in vars(config.option).items() if name.startswith("swarmsim_"))
    return has_option or bool(_seeds_option(config))


def _seeds_option(config: pytest.Config) -> str:
    return str(config.getoption("--swarmsim-seeds") or config.getini("swarmsim_seeds") or "")


def _parse_seeds(text: str) -> list[int] | list[None]:
    if not text:
        return [None]
    from .scenario.options.seeds import parse_seeds

    try:
        return parse_seeds(text, "--swarmsim-seeds")
    except SwarmsimError as error:
        raise pytest.UsageError(str(error)) from None


class ScenarioFile(pytest.File):
    """A collector of one test per seed, or of a single test with the file's own seed if no seeds are given."""

    def collect(self) -> Iterator[ScenarioItem]:
        for seed in _parse_seeds(_seeds_option(self.config)):
            yield ScenarioItem.from_parent(self, name="run" if seed is None else f"seed {seed}", seed=seed)


class ScenarioItem(pytest.Item):
    """One run of a scenario with one seed."""

    def __init__(self, *, seed: int | None, **kwargs: Any) -> None:
        super().__init__(**kwargs)
        self.seed = seed
        self.untested: set[str] | None = None  # what its run left untested, if that passed otherwise
        self.keywords[_KEYWORD] = True

    def _run(self) -> SuiteRun:
        from .runner.causes import MAX_EVENTS
        from .scenario.run_spec import RunSpec
        from .tools.suite.components import take_idle
        from .tools.suite.runs import run_one

        components = self.config.getoption("--swarmsim-component")
        spec = RunSpec(_display_path(self.path, self.config)).adding(with_component=components)
        record = run_one(spec, self.seed, self.config.getoption("--swarmsim-strict"), events_for_causes=MAX_EVENTS)
        if components and any(isinstance(item, ScenarioItem) and item.path != self.path for item in self.session.items):
            take_idle(record, components)
            if record.idle is not None:
                self.user_properties.append(("idle", json.dumps(record.idle)))
        self.untested = set(record.untested) if record.state == "PASS" else set()
        return record

    def _untested_in_file(self) -> set[str] | None:
        """Return what no seed tested, if this is the file's last seed and all others are skipped. Otherwise None.

        With xdist, other processes run some of the seeds, so those are repeated here until one is not skipped.
        """
        seeds = [item for item in self.session.items if isinstance(item, ScenarioItem) and item.parent is self.parent]
        if self is not seeds[-1] or any(item.untested == set() for item in seeds):
            return None
        names = set(self.untested or ())
        for item in seeds:
            if item.untested is None:
                item._run()
            if not item.untested:
                return None
            names &= item.untested
        return names

    def runtest(self) -> None:
        record = self._run()
        if record.pinned:
            self.user_properties.append(("pinned", record.reasons[0]))
            pytest.skip(record.reasons[0])
        if self.untested:
            if (names := self._untested_in_file()) is None:
                pytest.skip(next(iter(record.untested.values())).summary)
            record.keep_untested(names)
        if record.state == "PASS" and self.config.getoption("--swarmsim-crash-points"):
            from .cli.commands.crash_points import add_crash_points

            add_crash_points(record, jobs=1 if hasattr(self.config, "workerinput") else None)  # xdist uses all CPUs
        if (points := record.crash_points) is not None and points.passed:
            self.user_properties.append(("crash points", str(points)))
        if record.judgement is not None:
            self.user_properties.append(("outcome", record.judgement.outcome.value))
            if record.judgement.is_expected:
                self.user_properties.append(("expected", "true"))
            self.user_properties += [("disabled", text) for text in record.judgement.disabled]
            self.user_properties += [("unused", json.dumps(item)) for item in record.unused or ()]
        if record.state != "PASS":
            raise NotPassed(record)

    def repr_failure(self, excinfo: pytest.ExceptionInfo[BaseException], style: Any = None) -> Any:
        """Show the run's failures and the command that repeats it, instead of swarmsim's own traceback."""
        if not isinstance(excinfo.value, NotPassed):
            return super().repr_failure(excinfo, style)
        record = excinfo.value.record
        lines = record.failure_lines()
        if not record.blocks:  # pytest's summary shows the first line
            lines = [f"{record.state}: {record.summary}", *(line for line in lines if line != record.summary)]
        return "\n".join([*lines, *record.again_lines()])

    def reportinfo(self) -> tuple[Path, int, str]:
        return self.path, 0, f"{_display_path(self.path, self.config)}, {self.name}"


class NotPassed(Exception):
    """The failure of a test whose run is not PASS."""

    def __init__(self, record: RunRecord) -> None:
        super().__init__(record.state)
        self.record = record


def _display_path(path: Path, config: pytest.Config) -> str:
    """Return the path as the user would type it, so that the command that repeats a run can be copied."""
    here = config.invocation_params.dir
    return str(path.relative_to(here)) if path.is_relative_to(here) else str(path)


# ---- the fixture -----------------------------------------------------------------------------------------

_SERVED = pytest.StashKey[tuple["ServedSwarm", pytest.TempPathFactory]]()


@pytest.fixture
def docker_swarm(
    request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[ServedSwarm]:
    """Provide a simulated swarm at DOCKER_HOST. Configure it with `@pytest.mark.swarmsim(workers=5, speed=10)`."""
    from .tools.scripts.testing import ServedSwarm

    markers = reversed(list(request.node.iter_markers("swarmsim")))  # the closest one comes last, and wins
    settings: dict[str, Any] = {}
    for marker in markers:
        if marker.args:  # the only positional argument is the scenario
            settings |= dict(zip(["scenario"], marker.args, strict=True))
        settings |= marker.kwargs
    settings["components"] = [*settings.get("components", ()), *request.config.getoption("--swarmsim-component")]
    with ServedSwarm(**settings) as swarm:
        environ = swarm.environ()
        for name in os.environ.keys() - environ.keys():
            monkeypatch.delenv(name)
        for name, value in environ.items() - os.environ.items():
            monkeypatch.setenv(name, value)
        request.node.stash[_SERVED] = (swarm, tmp_path_factory)
        yield swarm
        del request.node.stash[_SERVED]


@pytest.hookimpl(trylast=True)  # after the test function, and only if that has not failed
def pytest_runtest_call(item: pytest.Item) -> None:
    if _SERVED in item.stash and (failures := item.stash[_SERVED][0].failures_at_end()):
        pytest.fail("\n".join(line for verdict in failures for line in (str(verdict), *verdict.details)), pytrace=False)


@pytest.hookimpl(hookwrapper=True)  # the newer `wrapper` would stop every pytest run with pluggy 1.0
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any]:
    """Add to the report of a failed `docker_swarm` test what happened in the swarm, and how to replay it."""
    if call.excinfo is not None:
        _hide_own_frames(call.excinfo)
        _explain_failed_result(call.excinfo)
    report = (yield).get_result()
    if report.failed and report.when == "call" and _SERVED in item.stash:
        swarm, folders = item.stash[_SERVED]
        try:
            text = swarm.report(folders.mktemp("swarmsim") / "failed.yaml")
        except Exception as error:  # do not hide the test's own failure; teardown raises any server error
            text = f"there is no report: {error}"
        report.sections.append(("swarmsim report", text))


def _hide_own_frames(excinfo: pytest.ExceptionInfo[BaseException]) -> None:
    """End the traceback of a mistake, such as one in a scenario, with the user's last frame."""
    if not isinstance(excinfo.value, SwarmsimError):
        return
    excinfo.value.__suppress_context__ = not isinstance(excinfo.value, ComponentError)
    entry = last_of_user = excinfo.tb
    while entry.tb_next is not None:
        entry = entry.tb_next
        if Path(__file__).parent not in Path(entry.tb_frame.f_code.co_filename).parents:
            last_of_user = entry
    last_of_user.tb_next = None


def _explain_failed_result(excinfo: pytest.ExceptionInfo[BaseException]) -> None:
    """Replace pytest's account of `assert result` or `assert result.passed` by the blocks that `run` prints."""
    match = isinstance(excinfo.value, AssertionError) and _FALSE_RESULT.search(str(excinfo.value))
    if not match:
        return
    from .analysis.report.failures import failure_lines, failures_to_print
    from .runner.result import Result

    frame = excinfo.traceback[-1].frame  # its locals include the values of the assertion's parts
    for result in (*frame.f_locals.values(), *frame.f_globals.values()):
        if isinstance(result, Result) and not result.passed and result.digest.startswith(match["digest"]):
            result.find_causes()
            again = [f"again: {result.again}"] if result.again.startswith("swarmsim ") else []
            lines = [*failure_lines(failures_to_print(result)), *again]
            excinfo.value.args = (match.string[: match.start()] + "\n".join(lines),)
            return
