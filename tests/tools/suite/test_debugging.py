"""`test` and `shrink` help to debug a component."""

from pathlib import Path

import pytest

import swarmsim
from tests.support.command import Command

COMPONENTS = """
from swarmsim.components import Placement

class Packs(Placement):
    def choose(self, task, nodes):
        return min(nodes, key=lambda node: node.memory_bytes)

class Raises(Placement):
    def choose(self, task, nodes):
        assert nodes[0].node.hostname != "w1", "oops"
        return nodes[0]

class Stops(Placement):
    def choose(self, task, nodes):
        breakpoint()
        return nodes[0]
"""
SPREAD = """
cluster: {managers: 1, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 3, resources: {reservations: {memory: 1G}}}}
expect: [{service: web, running: ..1, per: node}]
"""
KILL = """
cluster: {managers: 1, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 3}}
timeline: [{at: steady + 5s, kill: web.1}]
expect: [{service: web, restored_within: 30s}]
"""


@pytest.fixture(autouse=True)
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, text in {"debugged.py": COMPONENTS, "spread.yaml": SPREAD, "kill.yaml": KILL}.items():
        (tmp_path / name).write_text(text, encoding="utf-8")
    monkeypatch.delenv("SWARMSIM_TRACEBACK", raising=False)
    monkeypatch.delenv("PYTHONBREAKPOINT", raising=False)


def again_of(output: str) -> str:
    [line] = [line for line in output.splitlines() if "again: swarmsim " in line]
    return line.partition("again: swarmsim ")[2]


def test_a_shrunk_failure_still_passes_without_the_component(command: Command) -> None:
    assert command("shrink spread.yaml --with-component debugged:Packs -o small.yaml").code == 0

    assert command("run small.yaml").code == 1
    assert command("run small.yaml --set 'components=[]'").code == 0


def test_a_failure_that_needs_no_component_is_still_shrunk(command: Command) -> None:
    command("shrink spread.yaml --set cluster.workers=1 --with-component debugged:Packs -o small.yaml")

    assert len(swarmsim.load("small.yaml").hosts) == 1


def test_an_exception_has_its_seed_and_a_command_that_repeats_it(command: Command) -> None:
    ran = command("test kill.yaml --seeds 5 --with-component debugged:Raises")

    assert ran.code == 2
    assert "seed 5" in ran.out.splitlines()[0]
    assert "Traceback" not in ran.text
    assert "oops" in command(again_of(ran.out)).err


def test_an_exception_has_its_traceback_on_request(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SWARMSIM_TRACEBACK", "1")

    ran = command("test kill.yaml --seeds 4..6 --with-component debugged:Raises")

    assert ran.text.count('debugged.py", line 10, in choose') == 1


def test_a_component_that_does_not_load_has_no_seed_to_repeat(command: Command) -> None:
    ran = command("test kill.yaml --with-component debugged:Missing")

    assert ran.code == 2
    assert "again:" not in ran.text


def test_an_exception_can_be_shrunk(command: Command) -> None:
    ran = command("shrink kill.yaml --seed 5 --with-component debugged:Raises -o small.yaml")

    assert ran.code == 0
    assert not swarmsim.load("small.yaml").timeline
    assert "oops" in command(again_of(ran.out)).err
    assert command("run small.yaml --set 'components=[]'").code == 0


def test_a_breakpoint_names_the_run_command(command: Command) -> None:
    ran = command("test kill.yaml -j 1 --with-component debugged:Stops")

    assert ran.code == 2
    assert "debugged.py:15" in ran.out
    assert "BdbQuit" not in ran.text
    assert again_of(ran.out).startswith("run kill.yaml")
