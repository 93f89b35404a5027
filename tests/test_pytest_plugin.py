"""swarmsim's pytest plugin collects scenario files as tests if a project enables it."""

import subprocess
import sys
from pathlib import Path

import pytest

from swarmsim.scenario.files.discovery import collect_files
from swarmsim.scenario.files.file_kinds import kind_of

GOOD = 'cluster: {managers: 1}\nservices: {web: {image: "nginx:1.27"}}\nexpect: [{service: web, running: 1}]\n'
BAD = GOOD.replace("running: 1", "running: 2")


@pytest.fixture
def project(tmp_path: Path) -> Path:
    (tmp_path / "good.yaml").write_text(GOOD, encoding="utf-8")
    (tmp_path / "bad.yaml").write_text(BAD, encoding="utf-8")
    (tmp_path / "settings.yaml").write_text("colour: blue\n", encoding="utf-8")
    return tmp_path


def run(folder: Path, *arguments: str) -> str:
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "-p", "no:xdist", "-v", *arguments]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False).stdout


@pytest.mark.slow
def test_each_seed_is_a_test_and_a_failure_prints_the_command_to_repeat_it(project: Path) -> None:
    out = run(project, "--swarmsim-seeds", "1..2")

    assert "good.yaml::seed 2 PASSED" in out
    assert "2 failed, 2 passed" in out
    assert "bad.yaml::seed 2 - FAIL  expected web to have 2 running containers" in out
    assert "--> bad.yaml:3" in out
    assert "again: swarmsim run bad.yaml --seed 2" in out
    assert "Traceback" not in out
    assert "settings.yaml" not in out


@pytest.mark.parametrize("option", ["strict", "crash-points", "component=swarmsim.components:BinPack"])
def test_every_option_collects_the_scenarios(project: Path, option: str) -> None:
    assert "2 tests collected" in run(project, f"--swarmsim-{option}", "--collect-only")


def test_scenarios_are_not_collected_by_default(project: Path) -> None:
    assert "no tests ran" in run(project)


@pytest.mark.slow
def test_stack_file_on_the_command_line_is_collected(project: Path) -> None:
    (project / "shop.yml").write_text("services: {web: {image: nginx}}\n", encoding="utf-8")

    assert "1 passed" in run(project, "shop.yml")
    assert "shop.yml" not in run(project, "--swarmsim-seeds", "1")


@pytest.mark.slow
def test_scenario_on_the_command_line_runs_with_its_own_seed(project: Path) -> None:
    assert "1 passed" in run(project, "good.yaml")


SCENARIOS = {
    "misspelt.yaml": BAD.replace("cluster", "culster").encode(),
    "quoted.yaml": BAD.replace("cluster", "'cluster'").encode(),
    "flow.yml": b'{"cluster": {"managers": 1}, "expect": [{"service": "none", "running": 1}]}',
    "indented.yaml": "".join(f"  {line}\n" for line in BAD.splitlines()).encode(),
    "no-cluster.yaml": BAD.partition("\n")[2].encode(),
    "syntax.yaml": BAD.replace("}}", "}").encode(),
    "utf16.yaml": BAD.encode("utf-16"),
    "latin1.yaml": f"# caf\xe9\n{BAD}".encode("latin-1"),
    "UPPER.YAML": BAD.encode(),
    ".hidden.yaml": BAD.encode(),
}
UNRELATED = {
    "workflow.yml": "name: ci\non: push\nenv: {A: b}\njobs: {}\n",
    "openapi.yaml": "openapi: 3.0.0\ninfo: {}\npaths: {}\ncomponents: {}\n",
    "mkdocs.yml": "site_name: a\nformat: !!python/name:a.b\n",
    "training.yaml": "seed: 1\nname: a\n",
    "kubeconfig.yaml": "apiVersion: v1\nkind: Config\nclusters: []\n",
    "pipeline.yml": "stages: [a]\nservices: [docker]\nimage: a\nbuild: {}\ntest: {}\n",
    "playbook.yml": "- hosts: all\n",
    "empty.yaml": "",
}


@pytest.mark.parametrize("name", SCENARIOS)
def test_a_scenario_is_recognised_however_it_is_written(tmp_path: Path, name: str) -> None:
    (tmp_path / name).write_bytes(SCENARIOS[name])

    assert kind_of(str(tmp_path / name)) == "scenario"
    assert collect_files([str(tmp_path)]) == ([str(tmp_path / name)], [])


@pytest.mark.parametrize("name", UNRELATED)
def test_yaml_of_another_program_is_not_a_scenario(tmp_path: Path, name: str) -> None:
    (tmp_path / name).write_text(UNRELATED[name], encoding="utf-8")

    assert kind_of(str(tmp_path / name)) == "other"


def test_a_linked_folder_is_searched_once(tmp_path: Path) -> None:
    for folder in ("tests", "shared"):
        (tmp_path / folder).mkdir()
    (tmp_path / "shared/a.yaml").write_text(GOOD, encoding="utf-8")
    (tmp_path / "tests/more").symlink_to(tmp_path / "shared")
    (tmp_path / "shared/back").symlink_to(tmp_path / "tests")

    assert collect_files([str(tmp_path / "tests")]) == ([str(tmp_path / "tests/more/a.yaml")], [])


@pytest.mark.slow
def test_pytest_runs_every_scenario_and_counts_the_skipped_files(tmp_path: Path) -> None:
    for name, data in SCENARIOS.items():
        (tmp_path / name).write_bytes(data)
    for name, text in {**UNRELATED, "shop.yml": "services: {web: {image: nginx}}\n"}.items():
        (tmp_path / name).write_text(text, encoding="utf-8")

    out = run(tmp_path, "--swarmsim-seeds", "1", "-v")

    assert f" {len(SCENARIOS)} failed in " in out
    assert f"did not collect {len(UNRELATED)} other YAML files" in out
    assert "did not collect 1 stack file (name one on the command line to test it): shop.yml" in out


@pytest.mark.slow
def test_crash_points_are_part_of_each_test(project: Path) -> None:
    busy = GOOD.replace("expect: [{service: web, running: 1}]", "timeline: [{at: 10s, label: m1, labels: {a: b}}]")
    (project / "busy.yaml").write_text(busy, encoding="utf-8")

    out = run(project, "--swarmsim-crash-points", "good.yaml", "busy.yaml")

    assert "busy.yaml::run: PASS: 1 crash point tried" in out
    assert "good.yaml::run - UNKNOWN: there is no crash point" in out


@pytest.mark.slow
@pytest.mark.parametrize("value", ["swarmsim.run('bad.yaml')", "swarmsim.run('bad.yaml').passed"])
def test_a_false_result_shows_the_block_of_the_command_once(project: Path, value: str) -> None:
    (project / "test_own.py").write_text(f"import swarmsim\ndef test_it():\n    assert {value}\n", encoding="utf-8")

    out = run(project, "test_own.py", "-r", "N")

    assert out.count("expected web to have 2 running containers") == 1
    assert "--> bad.yaml:3" in out
    assert "again: swarmsim run bad.yaml --seed 1" in out


@pytest.mark.slow
def test_a_mistake_in_a_scenario_shows_only_the_frames_of_the_test(project: Path) -> None:
    test = "import swarmsim\ndef test_it():\n    swarmsim.Scenario(cluster={'manager': 3})\n"
    (project / "test_own.py").write_text(test, encoding="utf-8")

    out = run(project, "test_own.py")

    assert "test_own.py:3: ScenarioError" in out
    assert "loader.py" not in out


FIXTURE_TESTS = """
import sys
import docker, pytest

pytestmark = pytest.mark.swarmsim("good.yaml")
WEB = "import docker, time; web = docker.from_env().services.get('web'); "

def scale(count):
    docker.from_env().services.get("web").scale(count)

def test_kept(docker_swarm):
    docker_swarm.step("30s")

def test_broken(docker_swarm):
    docker_swarm.step("30s")
    scale(2)

def test_only_waited(docker_swarm):
    test_broken(docker_swarm)
    docker_swarm.settle()

def test_judged(docker_swarm):
    test_broken(docker_swarm)
    assert not docker_swarm.settle().passed

def test_judged_too_early(docker_swarm):
    assert docker_swarm.settle().passed
    scale(2)

@pytest.mark.parametrize(
    "rest",
    ["web.scale(1); time.sleep(999)", "web.scale(1); web.attrs['spec']", "time.sleep(999)"],
    ids=["works", "dies", "idles"],
)
def test_controller(docker_swarm, rest):
    docker_swarm.start_controller([sys.executable, "-c", WEB + rest])
    scale(1)  # this is no write of the controller
    docker_swarm.step("20s")
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="needs the simulated clock")
def test_the_fixture_judges_expectations_and_the_controller_when_the_test_ends(project: Path) -> None:
    (project / "test_it.py").write_text(FIXTURE_TESTS, encoding="utf-8")

    out = run(project, "test_it.py")

    for name in ("kept", "judged", "controller[works]"):
        assert f"test_{name} PASSED" in out
    assert "5 failed, 3 passed in" in out
    assert "| KeyError: 'spec'" in out
