"""A swarm has not recovered while a node that is on and reachable stays Down."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.errors import EngineError
from swarmsim.world.node.supervisor import Supervisor

FOLDER = Path(__file__).parents[3] / "scenarios" / "limitations"
both_checks = pytest.mark.parametrize("checks", ["standard", "invariants"])


def run(checks: str, timeline: list[dict[str, Any]], duration: str = "200s") -> swarmsim.Result:
    cluster = {"managers": 1, "workers": 2}
    return swarmsim.run(swarmsim.Scenario(checks=checks, cluster=cluster, timeline=timeline, duration=duration))


@both_checks
@pytest.mark.parametrize("name", ["node-start-not-retried", "manager-locked", "certificate-expired"])
def test_a_node_that_has_given_up_is_a_named_limitation(name: str, checks: str) -> None:
    result = swarmsim.run(swarmsim.load(FOLDER / f"{name}.yaml").but(checks=checks))

    assert result.judgement.summary == f"SwarmKit limitation ({name})"


@pytest.mark.parametrize(("checks", "outcome"), [("standard", "not-judged"), ("invariants", "violation")])
def test_a_node_that_gives_up_for_no_known_reason_is_not_excused(
    checks: str, outcome: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    resume = Supervisor._resume

    def fails_after_a_restart(self: Supervisor, identity: Any, out: Any) -> None:
        return self._fail(EngineError("no"), out) if out.now else resume(self, identity, out)

    monkeypatch.setattr(Supervisor, "_resume", fails_after_a_restart)

    result = run(checks, [{"at": "10s", "crash": "w1", "for": "30s"}])

    assert result.outcome == outcome
    assert [(f.problem.kind, f.problem.node) for f in result.judgement.findings] == [("node-not-ready", "w1")]


def test_a_join_that_was_given_up_is_named_without_a_service() -> None:
    scenario = swarmsim.load(FOLDER / "join-left-unfinished.yaml")
    data = {key: value for key, value in scenario.data.items() if key != "services"}

    assert swarmsim.run(swarmsim.Scenario(**data)).judgement.summary == "SwarmKit limitation (join-left-unfinished)"


@pytest.mark.parametrize("entry", [{"crash": "w1"}, {"partition": "w1"}, {"leave": "w1"}], ids=lambda e: next(iter(e)))
def test_a_node_that_the_scenario_keeps_away_is_not_a_problem(entry: dict[str, str]) -> None:
    assert run("standard", [{"at": "10s", **entry}]).outcome == "recovered"
