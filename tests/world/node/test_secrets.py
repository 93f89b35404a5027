"""Secrets reach only the nodes that need them (SwarmKit manager/dispatcher/assignments.go, agent/secrets)."""

import io
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks import FAIL, PASS, verdicts_of
from swarmsim.analysis.report import page
from swarmsim.api.objects import Secret
from swarmsim.api.specs import SecretSpec
from swarmsim.api.states import NodeState, TaskState
from swarmsim.swarm.manager.dispatcher.assignments import AssignmentSet
from swarmsim.trace.events import SecretsHeld, SecretsUsed
from tests.analysis.checks.story import Story

SCENARIO = Path(__file__).parents[3] / "scenarios" / "identity" / "secret-follows-its-task.yaml"
CONTENT = "not-in-any-report"


def secrets_stay(result: swarmsim.Result) -> str:
    return next(v.state for v in result.verdicts if v.name == "secrets stay")


def test_secret_follows_its_task() -> None:
    """The task moves several times, and in the end only its current node has the secret."""
    result = swarmsim.run(str(SCENARIO))
    held: dict[str, tuple[str, ...]] = {}
    places = []
    for recorded in result.trace.of(SecretsHeld):
        held[recorded.event.node] = recorded.event.secrets
        places.append(sorted(node for node, secrets in held.items() if secrets))

    assert secrets_stay(result) == PASS
    assert len({node for nodes in places for node in nodes}) >= 3, "it moved three times"
    (container,) = result.cluster.containers("db")
    agents = {name: host.drivers["agent"].machine for name, host in result.cluster.hosts.items()}
    assert [name for name, agent in agents.items() if agent.secrets] == [container.node]  # type: ignore[attr-defined]


@pytest.mark.slow
def test_secret_data_appears_in_no_output(tmp_path: Path) -> None:
    """Checks the trace, the HTML page, the printed report and the repr of the stored objects."""
    result = swarmsim.run(str(SCENARIO))
    stored = list(result.cluster.store().secrets.values())
    assert [secret.spec.data for secret in stored] == [CONTENT.encode()], "it is there, for who mounts it"

    printed = io.StringIO()
    page.print_run(result, file=printed)
    outputs = [*map(repr, result.trace), str(result.html()), printed.getvalue(), *map(repr, stored)]

    assert [text for text in outputs if CONTENT in text] == []


def test_manager_that_sends_every_secret_to_every_node_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    message = AssignmentSet.message

    def generous(self: AssignmentSet, complete: bool) -> Any:
        return message(self, complete)._replace(secrets=tuple(self._store.secrets.values()))

    monkeypatch.setattr(AssignmentSet, "message", generous)

    assert secrets_stay(swarmsim.run(str(SCENARIO))) == FAIL


def test_run_without_secrets_has_no_verdict_about_secrets() -> None:
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1}))

    assert "secrets stay" not in [v.name for v in result.verdicts]


@pytest.mark.parametrize(("kept", "down", "state"), [(1, False, PASS), (40, False, FAIL), (40, True, PASS)])
def test_a_node_loses_a_secret_with_its_last_task(kept: int, down: bool, state: str) -> None:
    """The node must drop the secret soon, unless it is DOWN and the managers cannot reach it."""
    story = Story().service().add(SecretsUsed("t1", ("key",))).running("t1", "w1").add(SecretsHeld("w1", ("key",)))
    if down:
        story.at(9).node("w1", state=NodeState.DOWN)
    story.at(10).task("t1", TaskState.SHUTDOWN, node="w1")
    trace = story.at(10 + kept).add(SecretsHeld("w1", ())).end(100)

    assert next(v.state for v in verdicts_of(trace) if v.name == "secrets stay") == state


def test_repr_of_a_secret_hides_its_data() -> None:
    assert "hunter2" not in repr(Secret("id", SecretSpec("key", data=b"hunter2")))
