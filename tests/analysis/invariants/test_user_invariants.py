"""A user-defined invariant adds a verdict in every command, and does not change the run."""

import subprocess
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.cli.app import main
from swarmsim.components import Invariant, Swarm
from swarmsim.errors import ComponentError
from swarmsim.tools.explore import matrix
from swarmsim.trace.events import HostCrashed

FILE = """\
cluster: {managers: 1, workers: 2}
services:
  web: {image: "web:1", deploy: {replicas: 3}}
  db: {image: "db:1"}
timeline:
  - {at: 5s, label: w2, labels: {zone: a}}
  - {at: 10s, crash: w1, for: 30s}
"""
RULES = """\
from swarmsim.components import Invariant

class OneWebPerNode(Invariant):
    def check(self, swarm):
        nodes = [container.node for container in swarm.containers("web")]
        assert len(nodes) == len(set(nodes))
"""


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "shop.yaml").write_text(FILE, encoding="utf-8")
    (tmp_path / "own_rules.py").write_text(RULES, encoding="utf-8")
    monkeypatch.chdir(tmp_path)


class Returns(Invariant):
    def check(self, swarm: Swarm) -> str | None:
        return "w1 has {no} container" if swarm.now > 9_000_000 and len(swarm.containers("web")) < 3 else None


class Yields(Invariant):
    def on_event(self, event: Any, swarm: Swarm) -> Iterator[str]:
        if isinstance(event, HostCrashed):
            yield f"{event.node} crashed"


class ReturnsFalse(Invariant):
    def at_end(self, swarm: Swarm) -> bool:
        return any(task.node_id == "w1" for task in swarm.tasks("web"))


class Holds(Invariant):
    def check(self, swarm: Swarm) -> bool:
        return len(swarm.tasks("web")) <= 3 and len(swarm.nodes) == 3


@pytest.mark.parametrize(
    ("invariant", "seen"),
    [
        (Returns, "w1 has {no} container at 10.000 s"),
        (Yields, "w1 crashed at 10.000 s"),
        (ReturnsFalse, "`at_end` returned False at the end of the run"),
        ("own_rules:OneWebPerNode", "assert len(nodes) == len(set(nodes)) at "),
    ],
)
def test_each_way_of_reporting_a_violation_fails_the_run(invariant: Any, seen: str) -> None:
    result = swarmsim.run("shop.yaml", components=[invariant])

    (failed,) = [verdict for verdict in result.verdicts if not verdict.passed]
    assert failed.seen.startswith(seen)
    assert (result.outcome, result.violations[0].kind) == ("violation", failed.name)


def test_an_invariant_that_holds_passes_and_does_not_change_the_run() -> None:
    result = swarmsim.run("shop.yaml", components=[Holds])

    assert ("Holds", "PASS") in [(verdict.name, verdict.state) for verdict in result.verdicts]
    assert result.digest == swarmsim.run("shop.yaml").digest


@pytest.mark.parametrize("command", [["run", "-q"], ["test", "-j", "1"], ["explore", "-j", "1", "--first"]])
def test_every_command_checks_a_user_invariant(command: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    assert main([*command, "shop.yaml", "--with-component", "own_rules:OneWebPerNode"]) == 1
    assert "OneWebPerNode" in capsys.readouterr().out


def test_shrink_keeps_the_part_that_violates_a_user_invariant() -> None:
    assert main(["shrink", "shop.yaml", "--with-component", "own_rules:OneWebPerNode"]) == 0

    small = swarmsim.run("shop.small.yaml")
    assert [violation.kind for violation in small.violations] == ["OneWebPerNode"]
    assert list(small.scenario.services) == ["web"]


@pytest.mark.slow
def test_pytest_plugin_checks_a_user_invariant_and_counts_the_outcomes() -> None:
    command = [sys.executable, "-m", "pytest", "shop.yaml", "--swarmsim-component", "own_rules:OneWebPerNode"]

    done = subprocess.run(command, capture_output=True, text=True, check=False)

    assert done.returncode == 1
    assert "FAIL  OneWebPerNode" in done.stdout
    assert "outcomes: violation ×1\n" in done.stdout


def test_an_invariant_that_would_never_run_is_refused() -> None:
    class Empty(Invariant):
        def __init__(self) -> None:
            self.seen = 0

    class Misspelt(Holds):
        def at_ends(self, swarm: Swarm) -> bool:
            return False

    with pytest.raises(ComponentError, match="overrides nothing in Invariant"):
        swarmsim.run("shop.yaml", components=[Empty])
    with pytest.raises(ComponentError, match="did you mean `at_end`"):
        swarmsim.run("shop.yaml", components=[Misspelt])


def test_an_error_in_an_invariant_is_not_a_pass() -> None:
    class Counts(Invariant):
        def at_end(self, swarm: Swarm) -> Any:
            return 0

    class Raises(Invariant):
        def check(self, swarm: Swarm) -> Any:
            return swarm.nodes[9]

    with pytest.raises(ComponentError, match="`at_end` returned 0"):
        swarmsim.run("shop.yaml", components=[Counts])
    with pytest.raises(ComponentError, match="`Raises`: IndexError"):
        swarmsim.run("shop.yaml", components=[Raises])


def test_a_service_of_a_stack_is_found_by_the_name_in_its_file() -> None:
    Path("stack.yml").write_text("services:\n  web: {image: 'web:1', deploy: {replicas: 9}}\n", encoding="utf-8")

    assert swarmsim.run("stack.yml", components=["own_rules:OneWebPerNode"]).state == "FAIL"


def test_an_invariant_about_a_service_that_does_not_exist_is_not_a_pass() -> None:
    class Misspelt(Invariant):
        def check(self, swarm: Swarm) -> bool:
            return len(swarm.containers("wbe")) < 2

    assert swarmsim.run("shop.yaml", components=[Misspelt]).state == "UNKNOWN"


def test_an_invariant_that_exits_is_reported_with_its_message() -> None:
    class Exits(Invariant):
        def check(self, swarm: Swarm) -> None:
            sys.exit("too few")

    with pytest.raises(ComponentError, match="SystemExit: too few"):
        swarmsim.run("shop.yaml", components=[Exits])


def test_the_crash_matrix_shows_a_violated_invariant_as_such() -> None:
    assert matrix.recovery_of(swarmsim.run("shop.yaml", components=[Yields])) is matrix.CrashOutcome.VIOLATED


ONE_NODE = swarmsim.Scenario(cluster={"managers": 1})


@pytest.mark.parametrize(("name", "hook"), [("at_the_end", "at_end"), ("on_end", "at_end"), ("event", "on_event")])
def test_a_method_that_resembles_a_hook_and_is_never_called_is_refused(name: str, hook: str) -> None:
    kind = type("Rule", (Invariant,), {"check": lambda self, swarm: None, name: lambda self, swarm: "wrong"})

    with pytest.raises(ComponentError, match=f"`{name}` of `Rule` is never called; did you mean .*`{hook}`"):
        swarmsim.run(ONE_NODE, components=[kind])


@pytest.mark.parametrize("decorate", [staticmethod, classmethod, cache])
def test_a_decorator_does_not_hide_a_misspelt_hook(decorate: Any) -> None:
    kind = type("Rule", (Invariant,), {"check": lambda self, swarm: None, "at_ends": decorate(lambda *_: "wrong")})

    with pytest.raises(ComponentError, match="`at_ends` of `Rule` is never called"):
        swarmsim.run(ONE_NODE, components=[kind])


def test_a_method_that_a_hook_calls_may_have_any_name() -> None:
    class Rule(Invariant):
        def at_end(self, swarm: Swarm) -> list[str]:
            return [self.checks(node) for node in swarm.nodes]

        def checks(self, node: Any) -> str:
            return "wrong"

    assert swarmsim.run(ONE_NODE, components=[Rule]).state == "FAIL"


def test_pytest_fail_reports_a_violation() -> None:
    class Rule(Invariant):
        def at_end(self, swarm: Swarm) -> None:
            pytest.fail("no worker")

    assert [violation.text for violation in swarmsim.run(ONE_NODE, components=[Rule]).violations] == ["Rule: no worker"]
