"""`swarmsim test` names the broken rules first, and shows one failure of each."""

import json
import sys
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from swarmsim.analysis.judging.catalog import invariant_groups
from swarmsim.components import Dispatcher
from swarmsim.components.loader import name_of
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.swarm.manager.controlapi.services import ServicesApi
from swarmsim.swarm.manager.orchestrator.restart import RestartSupervisor
from swarmsim.swarm.manager.orchestrator.update import Updater
from swarmsim.tools.suite.results import FileReport, SuiteRun
from swarmsim.tools.suite.rule_groups import broken_rules, shown_in_full
from swarmsim.tools.suite.rules import PART_OF_KIND, Rule, _blamed_part
from swarmsim.tools.suite.runs import run_one
from tests.support.command import Command
from tests.support.slips import Slip
from tests.tools.suite.extreme_components import StickyZones

ONE_TOO_PARALLEL = Slip(
    Updater,
    "_start_workers",
    "self.config.parallelism or self._dirty_count",
    "(self.config.parallelism or self._dirty_count) + 1",
)
NO_RESTART_DELAY = Slip(RestartSupervisor, "restart", "0 if drained else", "0 if node is not None else")
NO_PORT_CHECK = Slip(ServicesApi, "update", "spec.endpoint != service.spec.endpoint", "service.spec.endpoint is None")
UPDATE = """
cluster: {managers: 1}
services:
  web: {image: "web:1", deploy: {replicas: REPLICAS, update_config: {parallelism: 1}}}
timeline: [{at: steady + 5s, update: web, image: "web:2"}]
expect: [{service: web, running: LOWEST.., from: steady}]
"""
KILL = """
cluster: {managers: 1}
services:
  web: {image: "web:1", deploy: {restart_policy: {delay: 20s}}}
timeline: [{at: steady + 5s, kill: web.1}]
"""
TOO_HASTY = KILL + "expect: [{service: web, restored_within: 2s}]\n"
needs_fork = pytest.mark.skipif(sys.platform != "linux", reason="only forked workers inherit a planted bug")


def write(name: str, text: str) -> None:
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(text, encoding="utf-8")


def update_of(replicas: int) -> str:
    return UPDATE.replace("REPLICAS", str(replicas)).replace("LOWEST", str(replicas - 1))


def report() -> Any:
    return json.loads(Path("r.json").read_text(encoding="utf-8"))


def failed(file: str, rule: Rule | None, event_count: int = 0) -> FileReport:
    return FileReport(file, [SuiteRun(RunSpec(file), 1, "FAIL", rule=rule, event_count=event_count)])


@needs_fork
def test_a_rule_comes_before_its_symptoms_with_its_smallest_failure(
    command: Command, monkeypatch: pytest.MonkeyPatch
) -> None:
    ONE_TOO_PARALLEL.plant(monkeypatch)
    write("a.yaml", TOO_HASTY)
    write("big.yaml", update_of(6))
    write("small.yaml", update_of(2))

    ran = command("test a.yaml big.yaml small.yaml --json r.json --junit r.xml")

    agains = [line.partition("again: swarmsim ")[2] for line in ran.out.splitlines() if "again: " in line]
    rule = {"kind": "update-too-fast", "part": "updater", "files": ["big.yaml", "small.yaml"]}
    assert report()["broken_rules"] == [rule]
    assert ran.out.index("update-too-fast") < ran.out.index("a.yaml, seed 1")
    assert [again.split()[1] for again in agains] == ["small.yaml", "small.yaml", "a.yaml"]
    assert "update-too-fast" not in json.dumps(report()["runs"])
    assert Path("r.xml").read_text(encoding="utf-8").count("again: ") == 3
    command(f"{agains[0]} --json r.json --force")
    assert "update-too-fast" in [finding["kind"] for finding in report()["findings"]]


@needs_fork
def test_an_invariant_names_its_part_in_any_folder(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    NO_RESTART_DELAY.plant(monkeypatch)
    write("updater/own.yaml", f"# Rule: It holds.\n{KILL}checks: all\n")

    command("test updater --json r.json")

    assert [(rule["kind"], rule["part"]) for rule in report()["broken_rules"]] == [("restart-too-soon", "orchestrator")]


@needs_fork
def test_a_run_that_passes_is_not_repeated(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    NO_RESTART_DELAY.plant(monkeypatch)
    write("a.yaml", KILL)

    assert command("test a.yaml --json r.json").code == 0
    assert report()["broken_rules"] == []


def test_a_copied_file_of_the_suite_names_its_own_rule(command: Command) -> None:
    write("mine/scheduler/is-quick.yaml", f"# Rule: It is quick.\n{TOO_HASTY}checks: all\n")
    write("mine/scheduler/other.yaml", TOO_HASTY)

    ran = command("test mine --json r.json")

    [rule] = report()["broken_rules"]
    assert (rule["kind"], rule["part"], len(rule["files"])) == ("is-quick", "scheduler", 1)
    assert "It is quick" in ran.text


@needs_fork
def test_commands_that_should_be_refused_are_one_rule_of_the_api(
    command: Command, monkeypatch: pytest.MonkeyPatch
) -> None:
    NO_PORT_CHECK.plant(monkeypatch)
    files = [f"orchestration/allocator/{name}" for name in ("dynamic-ports", "published-port-has-one-owner")]

    command(f"test {' '.join(files)} --json r.json")

    assert report()["broken_rules"] == [{"kind": "step-accepted", "part": "api", "files": files}]


@pytest.mark.parametrize(
    ("at", "kind", "part"), [("1s", "step-accepted", "api"), ("1m", "restart-too-soon", "orchestrator")]
)
def test_an_accepted_command_is_blamed_only_for_an_invariant_that_breaks_after_it(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, at: str, kind: str, part: str
) -> None:
    NO_RESTART_DELAY.plant(monkeypatch)
    scenario = KILL.replace("timeline: [", f"timeline: [{{at: {at}, scale: web, replicas: 2, refused: too many}}, ")
    spec = RunSpec(str(tmp_path / "updater" / "own.yaml"))
    write(spec.file, f"# Rule: It holds.\n{scenario}checks: all\n")

    rule = run_one(spec, 1).rule

    assert rule is not None
    assert (rule.kind, rule.part) == (kind, part)


def test_what_a_component_broke_has_its_own_name_and_not_that_of_a_file(command: Command) -> None:
    files = ["orchestration/api/stale-version-is-refused", "orchestration/orchestrator/node-commands-last"]

    command(f"test {' '.join(files)} --with-component {name_of(StickyZones)} --json r.json")

    assert report()["broken_rules"] == [{"kind": "task-not-running", "part": "scheduler", "files": files}]


def test_an_invariant_of_the_user_does_not_break_the_rule_of_a_file(command: Command) -> None:
    source = (
        "from swarmsim.components import Invariant\nclass Never(Invariant):\n    check = lambda self, swarm: 'no'\n"
    )
    write("never.py", source)

    ran = command("test orchestration/updater/parallelism --with-component never:Never --json r.json")

    assert (ran.code, report()["broken_rules"]) == (1, [])


def test_a_run_beyond_the_limit_is_not_repeated(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    spec = RunSpec(str(tmp_path / "a.yaml"))
    write(spec.file, TOO_HASTY)
    assert run_one(spec, 1).can_repeat_with_invariants

    monkeypatch.setattr("swarmsim.tools.suite.runs.MAX_EVENTS", 10)

    assert not run_one(spec, 1).can_repeat_with_invariants


def test_a_run_with_a_program_is_not_repeated(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)  # the program gets a copy of the current folder
    spec = RunSpec(str(tmp_path / "a.yaml"), script=(sys.executable, "-c", "pass"))
    write(spec.file, TOO_HASTY)

    record = run_one(spec, 1, stop=tmp_path / "stop")

    assert (record.state, record.can_repeat_with_invariants) == ("FAIL", False)


def test_invariants_come_first_and_then_the_part_with_most_files() -> None:
    reports = [
        failed("a", Rule("a", "updater", "", is_invariant=False)),
        failed("b", Rule("b", "dispatcher", "", is_invariant=False)),
        failed("c", Rule("c", "scheduler", "", is_invariant=False)),
        failed("d", Rule("d", "scheduler", "", is_invariant=False)),
        failed("e", Rule("port-leaked", "allocator", "")),
    ]

    assert [group.files for group in broken_rules(reports)] == [["e"], ["c"], ["d"], ["b"], ["a"]]


def test_causes_are_tested_only_for_the_failures_that_are_shown() -> None:
    rule = Rule("port-leaked", "allocator", "")
    reports = [failed("big", rule, 9), failed("small", rule, 1), failed("other", None)]

    assert [run.file for run in shown_in_full(reports)] == ["small", "other"]


def test_every_invariant_belongs_to_a_part() -> None:
    assert {kind for group in invariant_groups().values() for kind in group.kinds} <= PART_OF_KIND.keys()


class Quick(Updater):
    pass


class QuickGrace(Dispatcher):
    pass


@pytest.mark.parametrize(
    ("blamed", "part"), [([Quick], "updater"), ([QuickGrace], "dispatcher"), ([Quick, QuickGrace], "updater")]
)
def test_the_part_is_that_of_the_component_whose_whole_name_is_blamed(blamed: list[type], part: str) -> None:
    problem: Any = SimpleNamespace(component=", ".join(map(name_of, blamed)))
    result: Any = SimpleNamespace(scenario=SimpleNamespace(components=(Quick, QuickGrace)))
    assert _blamed_part(problem, result) == part
