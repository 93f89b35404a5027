"""The package's own plugin: scenario files are tests of pytest, where a project asks for it."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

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
def test_each_seed_of_a_scenario_is_a_test_and_a_failure_names_its_command(project: Path) -> None:
    out = run(project, "--swarmsim-seeds", "1..2")

    assert "good.yaml::seed 2 PASSED" in out
    assert "2 failed, 2 passed" in out
    assert "bad.yaml::seed 2 - FAIL line 3: web running 2: 1 at the end" in out
    assert "again: swarmsim run bad.yaml --seed 2" in out
    assert "Traceback" not in out
    assert "settings.yaml" not in out


def test_a_project_that_does_not_ask_has_no_tests_of_scenarios(project: Path) -> None:
    assert "no tests ran" in run(project)


@pytest.mark.slow
def test_a_stack_file_that_is_named_is_a_test(project: Path) -> None:
    (project / "shop.yml").write_text("services: {web: {image: nginx}}\n", encoding="utf-8")

    assert "1 passed" in run(project, "shop.yml")
    assert "shop.yml" not in run(project, "--swarmsim-seeds", "1")


def test_a_scenario_that_is_named_runs_under_its_own_seed(project: Path) -> None:
    assert "1 passed" in run(project, "good.yaml")
