"""Components are loaded by name, and their errors are reported with file and line."""

import os
import py_compile
import sys
from collections.abc import Sequence
from pathlib import Path

import pytest

import swarmsim
from swarmsim.cli.app import main
from swarmsim.components import BinPack, NodeInfo, Placement, Rebalancer, Task
from swarmsim.errors import ComponentError, ScenarioError
from swarmsim.scenario.files.writer import relocate_paths
from swarmsim.trace.events import ContainerStarted

SHOP = """
cluster: {managers: 1, workers: 3, nodes: {m1: {availability: drain}}}
services: {web: {image: "nginx:1.27", deploy: {replicas: 6}}}
expect: [{service: web, running: 6}]
"""
FIRST = """
from swarmsim.components import Placement

class First(Placement):
    def choose(self, task, nodes):
        return min(nodes, key=lambda node: node.node.hostname)
"""
LAST = FIRST.replace("min(", "max(")


@pytest.fixture
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Change into a temporary folder with a scenario, and undo imports from that folder afterwards."""
    (tmp_path / "shop.yaml").write_text(SHOP, encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])
    monkeypatch.delitem(sys.modules, "mine", raising=False)
    return tmp_path


def write(path: Path, text: str) -> None:
    path.parent.mkdir(exist_ok=True)
    path.write_text(text, encoding="utf-8")


def used_nodes(result: swarmsim.Result) -> set[str]:
    """Return the nodes on which containers started."""
    return {recorded.event.node for recorded in result.trace.of(ContainerStarted)}


# -- finding components --
def test_component_is_found_in_the_working_directory(project: Path, capsys: pytest.CaptureFixture[str]) -> None:
    write(project / "mine.py", FIRST)

    assert main(["run", "shop.yaml", "--with-component", "mine:First"]) == 0

    out = capsys.readouterr().out
    assert "\nwith mine:First\n" in out
    assert out.splitlines()[-2] == "again: swarmsim run shop.yaml --with-component mine:First --seed 1"


def test_each_scenario_uses_the_module_in_its_own_folder(project: Path) -> None:
    """This holds even if another folder has a module with the same name."""
    named = SHOP + "components: [mine:First]\n"
    for folder, text in (("a", FIRST), ("b", LAST)):
        write(project / folder / "mine.py", text)
        write(project / folder / "shop.yaml", named)

    assert used_nodes(swarmsim.run("a/shop.yaml")) == {"w1"}
    assert used_nodes(swarmsim.run("b/shop.yaml")) == {"w3"}
    assert used_nodes(swarmsim.run("a/shop.yaml")) == {"w1"}


def test_a_folder_in_a_name_may_be_relative_to_the_working_directory(project: Path) -> None:
    write(project / "suite/shop.yaml", SHOP)
    write(project / "mine.py", FIRST)
    write(project / "new/mine.py", LAST)

    result = swarmsim.run("suite/shop.yaml", components=["new/mine:First"])

    assert used_nodes(result) == used_nodes(swarmsim.run(result.scenario.but(seed=2))) == {"w3"}
    assert "--with-component new/mine:First" in result.again
    assert not result.scenario.warnings
    saved = relocate_paths(result.scenario.data, "suite/shop.yaml", "suite/saved.yaml")
    assert saved["components"] == ["../new/mine:First"]


def test_a_module_is_not_loaded_from_another_folder_than_the_named_one(project: Path) -> None:
    write(project / "mine.py", FIRST)
    (project / "new/mine").mkdir(parents=True)
    assert main(["validate", "shop.yaml", "--with-component", "mine:First"]) == 0

    assert main(["validate", "shop.yaml", "--with-component", "new/mine:First"]) == 2
    assert main(["validate", "shop.yaml", "--with-component", "missing/mine:First"]) == 2


@pytest.mark.parametrize("folder", ["", "new/"])
def test_a_module_in_both_places_is_loaded_from_beside_the_scenario_with_a_warning(project: Path, folder: str) -> None:
    name = f"{folder}mine:First"
    write(project / "suite/shop.yaml", SHOP)
    write(project / "suite/named.yaml", f"{SHOP}components: [{name}]")
    write(project / f"suite/{folder}mine.py", FIRST)
    write(project / f"{folder}mine.py", LAST)

    for result in (swarmsim.run("suite/shop.yaml", components=[name]), swarmsim.run("suite/named.yaml")):
        assert used_nodes(result) == {"w1"}
        assert [f"suite/{folder}mine.py" in warning.text for warning in result.unused] == [True]


def test_class_is_named_after_the_package_that_exports_it(project: Path) -> None:
    again = swarmsim.run("shop.yaml", components=[BinPack]).again

    assert again == "swarmsim run shop.yaml --with-component swarmsim.components:BinPack --seed 1"


def test_run_with_a_local_class_is_repeated_by_a_python_call(project: Path) -> None:
    class Any(Placement):
        def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
            return nodes[0]

    scenario = swarmsim.Scenario(cluster={"managers": 1})

    assert swarmsim.run("shop.yaml", components=[Any]).again == "swarmsim.run('shop.yaml', seed=1, components=[Any])"
    assert swarmsim.run(scenario, 2, components=[Any]).again == "swarmsim.run(scenario, seed=2, components=[Any])"


def test_the_printed_call_works_whether_or_not_the_scenario_has_the_class(project: Path) -> None:
    class Last(Placement):
        def choose(self, task: Task, nodes: Sequence[NodeInfo]) -> NodeInfo | None:
            return nodes[-1]

    plain = swarmsim.load("shop.yaml").but(cluster={"workers": 4})

    for scenario, components in ((plain.using([Last]), []), (plain, [Last])):
        result = swarmsim.run(scenario, components=components)
        again = eval(result.again, {"swarmsim": swarmsim, "scenario": scenario, "Last": Last})
        assert (again.digest, again.again) == (result.digest, result.again)
    with pytest.raises(ValueError, match="two components are called `Last`"):
        plain.using([Last]).using([type("Last", (Last,), {})])


@pytest.mark.slow
def test_worker_processes_load_the_component_too(project: Path, capsys: pytest.CaptureFixture[str]) -> None:
    """With `--twice`, one of the runs happens in a fresh process with a different hash seed."""
    write(project / "mine.py", FIRST)
    write(project / "shop.yaml", SHOP.replace("service: web, running: 6", "node: w1, running: 6"))
    command = ["test", "shop.yaml", "--seeds", "1..2", "--jobs", "2", "--twice"]

    assert main([*command, "--with-component", "mine:First"]) == 0
    write(project / "mine.py", LAST)
    assert main([*command[:-1], "--with-component", "mine:First"]) == 1

    assert "again: swarmsim run shop.yaml --with-component mine:First --seed 1" in capsys.readouterr().out


@pytest.mark.parametrize("edited", ["mine.py", "parts/rule.py"])
def test_bytecode_of_an_earlier_version_is_not_used(project: Path, edited: str) -> None:
    """Python would use it after an edit that keeps the file's size, made within the same second."""
    write(project / "mine.py", "from parts.rule import First")
    write(project / edited, FIRST)
    py_compile.compile(edited, invalidation_mode=py_compile.PycInvalidationMode.TIMESTAMP)
    before = os.stat(edited)
    write(project / edited, LAST)
    os.utime(edited, ns=(before.st_atime_ns, before.st_mtime_ns))

    assert used_nodes(swarmsim.run("shop.yaml", components=["mine:First"])) == {"w3"}


@pytest.mark.parametrize("edited", ["mine.py", "parts/rule.py"])
def test_an_edited_module_is_read_again_in_the_same_process(project: Path, edited: str) -> None:
    write(project / "mine.py", "from parts.rule import First")
    write(project / edited, FIRST)
    assert used_nodes(swarmsim.run("shop.yaml", components=["mine:First"])) == {"w1"}

    write(project / edited, LAST)

    assert used_nodes(swarmsim.run("shop.yaml", components=["mine:First"])) == {"w3"}


def test_an_unchanged_module_is_imported_once(project: Path) -> None:
    write(project / "mine.py", FIRST)

    first, second = (swarmsim.run("shop.yaml", components=["mine:First"]) for _ in range(2))

    assert first.scenario.components == second.scenario.components


def test_running_with_a_component_does_not_modify_the_scenario(project: Path) -> None:
    shop = swarmsim.load("shop.yaml")
    plain = swarmsim.run(shop)

    packed = swarmsim.run(shop, components=["swarmsim.components:BinPack"])

    assert len(used_nodes(packed)) == 1
    assert swarmsim.run(shop).digest == plain.digest != packed.digest
    assert packed.scenario.data["components"] == ["swarmsim.components:BinPack"]


# -- errors in components --
IMPORT = "from swarmsim.components import Orchestrator, Placement, RawNode, RestartSupervisor\n"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("class Mine(:", "mine.py:1: SyntaxError: invalid syntax"),
        ("x = 1\nx / 0", "mine.py:2: ZeroDivisionError: division by zero"),
        ("import not_there", "mine.py:1: ModuleNotFoundError: No module named 'not_there'"),
        ("raise SystemExit('done')", "mine.py:1: SystemExit: done"),
        ("class Mime: pass", "--with-component: `mine` has no class `Mine`; did you mean `Mime`?"),
        ("class Mine: pass", "mine.py:1: `Mine` is not a component; derive it from Placement, RestartSupervisor,"),
        (
            IMPORT + "class Mine(Placement): pass",
            "mine.py:2: `Mine` has no method `choose`; write def choose(self, task",
        ),
        (
            IMPORT + "class Mine(Orchestrator): pass",
            "mine.py:2: `Mine` has no method `begin` or `handle`; write def handle(self, ch",
        ),
        (
            IMPORT + "class Mine(Placement):\n  def choose(self, task): pass",
            "mine.py:3: `choose` has the wrong signature; write def choose(self, task, nodes):",
        ),
        (
            IMPORT + "class Mine(Orchestrator):\n  async def handle(self, changes, out): pass",
            "mine.py:3: `handle` may not be `async`; write def handle(self, changes, out):",
        ),
        (
            IMPORT + "class Mine(RestartSupervisor):\n  def delay_off(self, task): return 0",
            "mine.py:2: `Mine` overrides nothing in RestartSupervisor; did you mean `delay_of`?",
        ),
        (
            IMPORT + "class Mine(Placement):\n  def choose(self, task, nodes): return 'w1'",
            "mine.py:3: `choose` gave 'w1'; return one of `nodes`, or None",
        ),
        (
            IMPORT + "class Mine(Placement):\n  def choose(self, task, nodes):\n    return nodes[9]",
            "mine.py:4: `Mine`: IndexError: list index out of range",
        ),
        (
            IMPORT + "class Mine(Orchestrator):\n  def handle(self, changes, out):\n    yield out.update(None)",
            (
                "mine.py:3: mine:Mine caused a state that swarmsim treats as impossible, or swarmsim has a bug: "
                "TypeError: 'NoneType' object"
            ),
        ),
        (
            IMPORT + "class Mine(RawNode):\n  def may_vote_for(self, m): return m.colour",
            "mine.py:3: `Mine`: AttributeError: 'RequestVote' object has no attribute 'colour'",
        ),
    ],
)
def test_user_error_is_reported(project: Path, capsys: pytest.CaptureFixture[str], text: str, message: str) -> None:
    write(project / "mine.py", text)
    write(project / "shop.yaml", SHOP.replace("managers: 1", "managers: 3") + "timeline: [{at: 10s, crash: leader}]")

    assert main(["run", "shop.yaml", "--out", "", "--with-component", "mine:Mine"]) == 2

    error = capsys.readouterr().err
    assert error.startswith(message)
    assert error.count("\n") == 1


def test_the_traceback_is_shown_on_request(
    project: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    write(project / "mine.py", IMPORT + "class Mine(Placement):\n  def choose(self, task, nodes): return nodes[9]")
    monkeypatch.setenv("SWARMSIM_TRACEBACK", "1")

    assert main(["run", "shop.yaml", "--out", "", "--with-component", "mine:Mine"]) == 2

    assert "in choose\n" in capsys.readouterr().err


def test_invalid_name_is_reported_with_its_line(project: Path, capsys: pytest.CaptureFixture[str]) -> None:
    write(project / "mine.py", FIRST)
    write(project / "shop.yaml", "components: [mine:Frist, mime:First, 3, mine]" + SHOP)

    assert main(["validate", "shop.yaml"]) == 2

    assert capsys.readouterr().err.splitlines() == [
        "shop.yaml:1: `components`: `3` is not a valid component name; write module:Class, such as mypackage:BinPack",
        "shop.yaml:1: `components`: `mine` has no class `Frist`; did you mean `First`?",
        (
            "shop.yaml:1: `components`: `mine` is not a valid component name; "
            "write module:Class, such as mypackage:BinPack"
        ),
        (
            "shop.yaml:1: `components`: there is no module `mime` in . or among installed packages; write "
            "module:Class, and make sure that module.py exists"
        ),
    ]


def test_two_components_that_override_the_same_method_are_rejected() -> None:
    class Other(Placement):
        def choose(self, task: object, nodes: object) -> None:
            return None

    cluster = {"managers": 1}
    with pytest.raises(ScenarioError, match="both `BinPack` and `Other` define `choose`; use only one"):
        swarmsim.Scenario(cluster=cluster, components=[BinPack, Other])
    assert len(swarmsim.Scenario(cluster=cluster, components=[BinPack, Rebalancer]).components) == 2


def test_component_error_has_the_original_exception_as_its_cause() -> None:
    class Careless(Placement):
        def choose(self, task: object, nodes: object) -> None:
            raise KeyError("zone")

    scenario = swarmsim.Scenario(cluster={"managers": 1}, services={"web": {"image": "nginx"}})

    with pytest.raises(ComponentError, match=r"test_loader.py:\d+: `Careless`: KeyError: 'zone'") as raised:
        swarmsim.run(scenario, components=[Careless])

    assert isinstance(raised.value.__cause__, KeyError)
