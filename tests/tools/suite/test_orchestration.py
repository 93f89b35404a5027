"""The regression suite for orchestration logic: its names, its files, and how it judges a component."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.scenario.files import shipped
from swarmsim.scenario.files.header import header_comments
from tests.support import nightly
from tests.support.command import Command

FILES = sorted(shipped.SUITE.rglob("*.yaml"))
DOCS = Path(__file__).parents[3] / "docs"
PYTHON_BLOCK = re.compile(r"^```python\n(.*?)^```$", re.DOTALL | re.MULTILINE)
BIN_PACK = "swarmsim.components:BinPack"
WEB = {"cluster": {"managers": 1}, "services": {"web": {"image": "web:1"}}}
COMPONENTS = """
from swarmsim.components import Dispatcher, Placement, RestartSupervisor, Updater

class SlowRestart(RestartSupervisor):
    def delay_of(self, task):
        return max(super().delay_of(task), 60_000_000)

class SlowUpdate(Updater):
    def delay_after(self, slot):
        return max(self.config.delay, 60_000_000)

class SlowDispatcher(Dispatcher):
    def grace(self, period):
        return max(super().grace(period), 60_000_000)

class HastyCanary(Canary):
    def delay_after(self, slot):
        return "20s" if slot is self.first else 0

class Picky(Placement):
    def choose(self, task, nodes):
        return nodes[0] if len(nodes) > 1 else None

class ScalerOfAllServices(Scaler):
    def loop(self, out):
        yield out.sleep("10s")
        for service in list(self.store.services.values()):
            if service.spec.mode != Replicated(2):
                yield from self.api.scale(service, 2, out)

class AtMostNonePerNode(AtMostSixPerNode):
    def check(self, swarm):
        return "a container runs" if swarm.containers() else None

class Waiving(RestartSupervisor):
    waives = ["restart-too-soon"]

    def refusal(self, *arguments):
        return super().refusal(*arguments)
"""


@pytest.fixture(autouse=True)
def components(tmp_path: Path) -> None:
    """Write the manual's classes and those above into one module."""
    pages = (DOCS / name for name in ("components.md", "first-scheduler.md"))
    blocks = [block for page in pages for block in PYTHON_BLOCK.findall(page.read_text(encoding="utf-8"))]
    classes = [block for block in blocks if "\nclass " in block]
    (tmp_path / "choices.py").write_text("\n".join([*classes, COMPONENTS]), encoding="utf-8")


def write(name: str, **keys: Any) -> None:
    Path(name).write_text(json.dumps(WEB | keys), encoding="utf-8")


@pytest.mark.parametrize("seeds", nightly.first(1, [range(1, 2), range(2, 31)]), ids=["one", "all"])
@pytest.mark.parametrize("file", FILES, ids=shipped.name_in_suite)
def test_every_file_passes_without_a_warning(file: Path, seeds: range) -> None:
    scenario = swarmsim.load(file)

    for seed in seeds:
        result = swarmsim.run(scenario, seed, gossip=False)
        assert result
        assert seed > 1 or result.unused == ()


def test_every_file_states_its_rule_and_is_judged_by_all_checks() -> None:
    assert {file.parent.name for file in FILES} == {"orchestrator", "updater", "scheduler", "allocator", "dispatcher"}
    for file in FILES:
        assert header_comments(file.read_text(encoding="utf-8")).keys() == {"rule", "source"}, file
        assert swarmsim.load(file).keeps_standard_checks, file


def test_a_file_of_the_suite_is_named_only_by_its_path(command: Command) -> None:
    assert not any(path.is_relative_to(shipped.SUITE) for path in shipped.scenarios().values())
    assert Path(shipped.resolve_file("max-attempts")).parent.name == "ablation"
    for name in ("orchestration/updater/parallelism", "orchestration/updater/parallelism.yaml"):
        assert Path(shipped.resolve_file(name)) == shipped.SUITE / "updater" / "parallelism.yaml"


def test_a_folder_of_the_suite_runs_from_anywhere(command: Command) -> None:
    ran = command("test orchestration/allocator --json r.json")

    files = [run["file"] for run in json.loads(Path("r.json").read_text(encoding="utf-8"))["runs"]]
    assert ran.code == 0
    assert files == [f"orchestration/allocator/{file.stem}" for file in FILES if file.parent.name == "allocator"]


def test_a_path_that_exists_wins_over_the_suite(command: Command) -> None:
    Path("orchestration").mkdir()
    write("orchestration/own.yaml")

    assert command("test orchestration").out.splitlines()[-1].startswith("PASS: 1 passed")


def test_the_list_of_scenarios_has_one_line_for_each_folder(command: Command) -> None:
    assert command("list scenarios").out.count("orchestration/") == 5


@pytest.mark.parametrize(("checks", "state"), [("all", "FAIL"), ("invariants", "PASS")])
def test_a_missing_refusal_fails_with_all_checks(checks: str, state: str) -> None:
    timeline = [{"at": "9s", "scale": "web", "replicas": 2, "refused": "not allowed"}]

    assert swarmsim.run(swarmsim.Scenario(**WEB, checks=checks, timeline=timeline)).state == state


@pytest.mark.parametrize(("checks", "state"), [("all", "FAIL"), ("standard", "PASS")])
def test_a_broken_invariant_fails_with_all_checks(checks: str, state: str) -> None:
    web = {"image": "web:1", "deploy": {"restart_policy": {"max_attempts": 1}}, "x-sim": {"run": "1s", "exit": 1}}
    keys = WEB | {"services": {"web": web}, "without": ["max-attempts"], "duration": "40s"}

    assert swarmsim.run(swarmsim.Scenario(**keys, checks=checks)).state == state


@pytest.mark.parametrize(
    ("pin", "component", "is_skipped"),
    [
        ("choose", BIN_PACK, True),
        ("placed-on-crowded-node", BIN_PACK, True),
        ("delay_of", BIN_PACK, False),
        ("restart-too-soon", "choices:Waiving", True),
        ("delay_of", "choices:Waiving", False),
        ("handle", "swarmsim.components:Rebalancer", True),
    ],
)
def test_a_file_is_skipped_if_the_component_changes_what_it_pins(
    command: Command, pin: str, component: str, is_skipped: bool
) -> None:
    write("a.yaml", pins=[pin])
    state = "UNKNOWN" if is_skipped else "PASS"

    for line in ("run a.yaml --quiet", "test a.yaml"):
        ran = command(f"{line} --with-component {component}")
        assert (ran.code, ran.out.splitlines()[-1].partition(":")[0]) == (int(is_skipped), state)
    assert swarmsim.run("a.yaml", components=[component]).state == state
    assert swarmsim.run("a.yaml").state == "PASS"


@pytest.mark.parametrize(("files", "code"), [(["a.yaml"], 1), (["a.yaml", "b.yaml"], 0)])
def test_a_skipped_file_fails_nothing_unless_all_are_skipped(command: Command, files: list[str], code: int) -> None:
    write("a.yaml", pins=["choose"], expect=[{"service": "web", "running": 9}])
    write("b.yaml")
    arguments = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "--swarmsim-component", BIN_PACK, *files]

    by_pytest = subprocess.run(arguments, capture_output=True, text=True, check=False)
    ran = command(f"test {' '.join(files)} --with-component {BIN_PACK}")

    assert (ran.code, by_pytest.returncode) == (code, code)
    assert "1 skipped" in ran.out
    assert "1 skipped" in by_pytest.stdout


def test_a_misspelt_hook_is_an_error() -> None:
    with pytest.raises(swarmsim.ScenarioError, match="delay_of"):
        swarmsim.Scenario(**WEB, pins=["delay_off"])


@pytest.mark.parametrize("acts", [False, True])
def test_a_component_is_untested_only_if_it_acted_in_no_file(command: Command, acts: bool) -> None:
    write("a.yaml")
    write("b.yaml", timeline=[{"at": "9s", "kill": "web.1"}] * acts)
    arguments = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "a.yaml", "b.yaml"]

    by_pytest = subprocess.run(
        [*arguments, "--swarmsim-component", "choices:SlowRestart"], capture_output=True, text=True, check=False
    )
    ran = command("test a.yaml b.yaml --with-component choices:SlowRestart")

    assert (
        ran.out.count("warning:") == by_pytest.stdout.count("warning:") == (0 if acts else 2)
    )  # the class, its method


CORRECT = [
    BIN_PACK,
    "swarmsim.components:Rebalancer",
    "swarmsim.components:Autoscaler",
    "choices:SlowRestart",
    "choices:SlowUpdate",
    "choices:SlowDispatcher",
    "choices:Canary",
    "choices:BinPack",
    "choices:Scaler",
    "choices:AtMostSixPerNode",
]


@pytest.mark.parametrize("component", nightly.first(1, CORRECT))
def test_a_correct_component_passes_the_suite(command: Command, component: str) -> None:
    ran = command(f"test orchestration --quiet --with-component {component}")

    assert ran.code == 0, ran.out


@pytest.mark.parametrize(
    ("component", "part"),
    [
        ("choices:HastyCanary", "updater"),
        ("choices:Picky", "allocator"),
        ("choices:Hasty", "orchestrator"),
        ("choices:ScalerOfAllServices", "updater"),
        ("choices:AtMostNonePerNode", "scheduler"),
    ],
)
def test_a_broken_component_fails_the_suite(command: Command, component: str, part: str) -> None:
    files = (file for file in FILES if file.parent.name == part)

    assert any(swarmsim.run(file, components=[component], gossip=False).state == "FAIL" for file in files)


def test_the_broken_rule_comes_before_the_files_that_broke_it(command: Command) -> None:
    ran = command("test orchestration/updater --quiet --with-component choices:HastyCanary --json r.json")

    [first, *_] = json.loads(Path("r.json").read_text(encoding="utf-8"))["broken_rules"]
    assert (first["part"], first["kind"]) == ("updater", "update-too-fast")
    assert all(ran.out.index(first["kind"]) < ran.out.index(file) for file in first["files"])
