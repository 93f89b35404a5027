"""`swarmsim test --mutate` names the expectations that cannot fail, and only those."""

import json
import shlex
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.cli.app import main
from swarmsim.scenario.files.writer import as_file
from swarmsim.tools.suite.mutants import MUTANTS

RESTORED = {"service": "web", "running": 2, "within": "30s", "after": "crash"}


def keys(crashed: str, *expect: dict[str, Any]) -> dict[str, Any]:
    """Return a scenario in which w3 runs no task."""
    return {
        "cluster": {"managers": 1, "workers": 3, "nodes": {n: {"availability": "drain"} for n in ("m1", "w3")}},
        "services": {"web": {"image": "web:1", "deploy": {"replicas": 2}}},
        "timeline": [{"at": "steady + 5s", "crash": crashed}],
        "expect": list(expect),
    }


def write(path: Path, scenario: dict[str, Any]) -> str:
    path.write_text(as_file(scenario, ()))
    return str(path)


def test_a_recovery_fails_without_restarts(tmp_path: Path) -> None:
    file, report = write(tmp_path / "a.yaml", keys("w1", RESTORED)), tmp_path / "r.json"

    assert main(["test", file, "--mutate", "-j", "1", "--json", str(report)]) == 0
    assert json.loads(report.read_text())["runs"][0]["fails_with"] == {
        "web running 2 within 30s after crash": "no restarts"
    }


def test_an_expectation_that_cannot_fail_fails_the_file_only_with_mutate(
    tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    file = write(tmp_path / "a.yaml", keys("w1", {"service": "web", "running": "0.."}))
    assert main(["test", file, "-j", "1"]) == 0
    assert "warning" not in capfd.readouterr().out

    assert main(["test", file, "--mutate", "-j", "1"]) == 1

    out = capfd.readouterr().out
    assert out.count("was not tested: no broken swarm made it fail") == 1
    again = next(line for line in out.splitlines() if "again:" in line)
    assert main(shlex.split(again)[2:]) == 1


def test_an_expectation_marked_nothing_happens_is_left_out(tmp_path: Path) -> None:
    file = write(tmp_path / "a.yaml", keys("w3", {**RESTORED, "nothing_happens": True}))

    assert main(["test", file, "--mutate", "-j", "1"]) == 0


def test_an_expectation_that_can_fail_with_one_seed_is_not_reported(tmp_path: Path) -> None:
    scenario = keys("one of workers", RESTORED)
    assert {swarmsim.run(swarmsim.Scenario(**scenario), seed).state for seed in range(1, 7)} == {"PASS", "UNKNOWN"}

    assert main(["test", write(tmp_path / "a.yaml", scenario), "--mutate", "--seeds", "1..6", "-j", "1"]) == 0


def test_a_seed_that_missed_does_not_excuse_an_expectation_that_cannot_fail(tmp_path: Path) -> None:
    scenario = keys("one of workers", {"service": "web", "running": "0..9", "within": "30s", "after": "crash"})

    assert main(["test", write(tmp_path / "a.yaml", scenario), "--mutate", "--seeds", "1..4", "-j", "1"]) == 1


def test_a_mutant_does_not_change_the_original_scenario() -> None:
    scenario = swarmsim.Scenario(**keys("w1", RESTORED))
    before = swarmsim.run(scenario).digest

    for mutant in MUTANTS.values():
        mutant(scenario)

    assert swarmsim.run(scenario).digest == before


@pytest.mark.parametrize(("event", "code"), [("PeerDeclaredDead", 0), ("OutOfMemory", 1)])
def test_an_order_of_events_is_tested_if_the_later_event_can_happen(event: str, code: int, tmp_path: Path) -> None:
    scenario = keys("w1", {"event": event, "count": 0, "until": "suspected"})
    scenario["timeline"].append({"name": "suspected", "when": {"event": "PeerSuspected", "peer": "w1"}})

    assert main(["test", write(tmp_path / "a.yaml", scenario), "--mutate", "-j", "1"]) == code
