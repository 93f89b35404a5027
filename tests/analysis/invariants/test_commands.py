"""An orchestrator may not undo an operator's command, unless it owns the field."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.why import explain
from swarmsim.components import Availability, Node, NodeState, Orchestrator, Replicated, Service
from swarmsim.errors import ComponentError
from swarmsim.tools.explore.search import explore_seed
from swarmsim.trace.events import ComponentCommand, StepAnswered

SECOND = 1_000_000
ACTIVE, PAUSE, DRAIN = Availability.ACTIVE, Availability.PAUSE, Availability.DRAIN
WEB = {"image": "web:1", "environment": {"A": "1"}, "deploy": {"replicas": 3}}

Action = Callable[[Any, Any], Any]


def availability(value: Availability) -> Action:
    return lambda self, out: self.api.set_availability(self.store.nodes["w1"], value, out)


def labels(**values: str) -> Action:
    return lambda self, out: self.api.set_labels(self.store.nodes["w1"], values, out)


def _web(component: Orchestrator) -> Any:
    return next(iter(component.store.services.values()))


def scale(replicas: int) -> Action:
    return lambda self, out: self.api.scale(_web(self), replicas, out)


def container(**fields: Any) -> Action:
    return lambda self, out: self.api.update(_web(self), _web(self).spec.with_container(**fields), out)


def rollback(self: Any, out: Any) -> Any:
    return self.api.rollback(_web(self), out)


def scale_from_stale_spec(self: Any, out: Any) -> Any:
    return self.api.update(_web(self), _web(self).previous_spec.evolve(mode=Replicated(5)), out)


def component(actions: dict[int, Action], **attributes: Any) -> type:
    """Return an orchestrator that performs each action at its time in seconds, whichever manager leads."""

    def begin(self: Any, out: Any) -> Any:
        for at, action in actions.items():
            if at * SECOND > out.now:
                yield out.sleep(at * SECOND - out.now)
                yield from action(self, out)

    return type("Acts", (Orchestrator,), {"begin": begin, "handle": lambda self, changes, out: None, **attributes})


def run(kind: type, *steps: dict[str, Any], **more: Any) -> swarmsim.Result:
    """Run the steps at 20 s, 25 s and so on."""
    timeline = [{"at": f"{20 + 5 * n}s", **step} for n, step in enumerate(steps)]
    keys = {"checks": "invariants", "cluster": {"managers": 1, "workers": 2}, "services": {"web": WEB}, **more}
    result = swarmsim.run(swarmsim.Scenario(timeline=timeline, **{"duration": "2m", **keys}), components=[kind])
    result.counts_similar_runs = False
    return result


def undone(result: swarmsim.Result) -> list[str]:
    return [problem.variant for problem in result.violations if problem.kind == "command-undone"]


DRAIN_W1, PAUSE_W1, ACTIVATE_W1 = {"drain": "w1"}, {"pause": "w1"}, {"activate": "w1"}
LABEL, UNLABEL = {"label": "w1", "labels": {"zone": "a"}}, {"label": "w1", "labels": {"zone": None}}
SCALE_UP, SCALE_DOWN = {"scale": "web", "replicas": 6}, {"scale": "web", "replicas": 2}
UPDATE = {"update": "web", "image": "web:2"}

#: The operator's steps, the component's actions, and the field in which they undo a step.
UNDOING: dict[str, tuple[list[dict[str, Any]], dict[int, Action], str]] = {
    "drain": ([DRAIN_W1], {40: availability(ACTIVE)}, "availability"),
    "pause": ([PAUSE_W1], {40: availability(ACTIVE)}, "availability"),
    "drain in two writes": ([DRAIN_W1], {40: availability(PAUSE), 41: availability(ACTIVE)}, "availability"),
    "pause in two writes": ([PAUSE_W1], {40: availability(DRAIN), 41: availability(ACTIVE)}, "availability"),
    "changed drain": ([PAUSE_W1], {10: availability(DRAIN), 40: availability(ACTIVE)}, "availability"),
    "drain before a label": ([DRAIN_W1, LABEL], {40: availability(ACTIVE)}, "availability"),
    "label removed": ([LABEL], {40: labels()}, "labels"),
    "label overwritten": ([LABEL], {40: labels(zone="b")}, "labels"),
    "label restored": ([UNLABEL], {10: labels(zone="a"), 40: labels(zone="a")}, "labels"),
    "scale up": ([SCALE_UP], {40: scale(3)}, "replicas"),
    "part of a scale up": ([SCALE_UP], {40: scale(5)}, "replicas"),
    "scale down": ([SCALE_DOWN], {40: scale(3)}, "replicas"),
    "update": ([UPDATE], {40: container(image="web:1")}, "spec"),
    "update by a rollback": ([UPDATE], {40: rollback}, "spec"),
    "update before a scale": ([UPDATE, SCALE_UP], {40: container(image="web:1")}, "spec"),
    "update by a stale spec": ([UPDATE], {40: scale_from_stale_spec}, "spec"),
    "variable": ([{"update": "web", "environment": {"A": "2"}}], {40: container(env=("A=1",))}, "spec"),
    "rollback": ([UPDATE, {"rollback": "web"}], {40: container(image="web:2")}, "spec"),
}
HARMLESS: dict[str, tuple[list[dict[str, Any]], dict[int, Action]]] = {
    "own drain": ([LABEL], {10: availability(DRAIN), 40: availability(ACTIVE)}),
    "own, then the same drain": ([DRAIN_W1], {10: availability(DRAIN), 40: availability(ACTIVE)}),
    "own, then the same label": ([LABEL], {10: labels(zone="a"), 40: labels()}),
    "own, then the same scale": ([SCALE_UP], {10: scale(6), 40: scale(3)}),
    "own label": ([LABEL], {10: labels(own="1"), 40: labels(zone="a")}),
    "own scale": ([UPDATE], {10: scale(6), 40: scale(3)}),
    "own update": ([SCALE_UP], {10: container(image="web:2"), 60: container(image="web:1")}),
    "drain after activate": ([DRAIN_W1, ACTIVATE_W1], {40: availability(DRAIN), 50: availability(ACTIVE)}),
    "own drain of a paused node": ([PAUSE_W1], {40: availability(DRAIN), 50: availability(PAUSE)}),
    "another node": ([{"drain": "w2"}], {10: availability(PAUSE), 40: availability(ACTIVE)}),
    "another label": ([LABEL], {40: labels(zone="a", disk="ssd")}),
    "another variable": ([{"update": "web", "environment": {"A": "2"}}], {60: container(env=("A=2", "B=1"))}),
    "further up and back": ([SCALE_UP], {40: scale(8), 50: scale(6)}),
    "refused command": ([{**UNLABEL, "refused": "doesn't exist"}], {40: labels(zone="a")}),
}


@pytest.mark.parametrize("name", UNDOING)
def test_undoing_a_command_is_a_violation(name: str) -> None:
    steps, actions, field = UNDOING[name]

    assert undone(run(component(actions), *steps)) == [field]


@pytest.mark.parametrize("name", ["drain", "label removed", "scale up", "update"])
def test_only_the_owner_of_that_field_may_override_the_operator(name: str) -> None:
    steps, actions, field = UNDOING[name]
    others = [other for other in ("replicas", "spec", "availability", "labels") if other != field]

    assert run(component(actions, owns=[field]), *steps).passed
    assert undone(run(component(actions, owns=others), *steps)) == [field]


@pytest.mark.parametrize("name", HARMLESS)
def test_a_change_that_leaves_the_commands_in_force_passes(name: str) -> None:
    steps, actions = HARMLESS[name]

    result = run(component(actions), *steps)

    assert result.passed
    assert len(list(result.trace.of(ComponentCommand))) == len(actions)


@pytest.mark.parametrize("checks", ["invariants", "standard"])
def test_the_report_names_the_component_the_command_and_the_declaration(checks: str) -> None:
    result = run(component({40: scale(3)}), SCALE_UP, checks=checks)

    (problem,) = result.violations
    assert result.state == "FAIL"
    assert problem.message.startswith("Acts undid the operator's command `scale web (to 6)` of 20.000 s")
    assert 'add `owns = ["replicas"]`' in problem.message
    assert problem.component.endswith(":Acts")
    assert "it scaled web to 3" in problem.decision


@pytest.mark.parametrize("checks", ["invariants", "standard"])
def test_the_violation_can_be_waived(checks: str) -> None:
    assert run(component({40: scale(3)}, waives=["command-undone"]), SCALE_UP, checks=checks).passed


def test_a_command_is_remembered_for_long_and_by_the_next_leader() -> None:
    crash = {"crash": "leader", "for": "20s"}

    result = run(
        component({1500: availability(ACTIVE)}), DRAIN_W1, crash, cluster={"managers": 3, "workers": 1}, duration="26m"
    )

    assert undone(result) == ["availability"]


def test_an_automatic_rollback_ends_the_command() -> None:
    web = {**WEB, "deploy": {"update_config": {"failure_action": "rollback"}}}
    broken = {**UPDATE, "x-sim": {"run": "1s", "exit": 1}}

    result = run(component({80: container(image="web:3")}), broken, services={"web": web})

    assert result.passed
    assert result.cluster.store().by_name(Service, "web").previous_spec.task.container.image == "web:1"


def test_a_drain_through_the_engine_api_counts() -> None:
    actions = {40: availability(ACTIVE)}
    version = run(component({}), duration="19s").cluster.store().nodes["w1"].version
    request = {"api": f"POST /nodes/w1/update?version={version}", "body": {"Role": "worker", "Availability": "drain"}}

    result = run(component(actions), request)

    assert not any(r.event.error for r in result.trace.of(StepAnswered))
    assert undone(result) == ["availability"]


def test_a_deploy_counts(tmp_path: Path) -> None:
    for name, image in (("old.yml", "web:1"), ("new.yml", "web:2")):
        (tmp_path / name).write_text(f"services: {{web: {{image: '{image}'}}}}")
    file = tmp_path / "deploy.yaml"
    file.write_text("cluster: {managers: 1}\nstack: old.yml\nduration: 1m\ntimeline: [{at: 20s, deploy: new.yml}]")

    assert undone(swarmsim.run(file, components=[component({40: rollback})])) == ["spec"]


class ActivatesReadyNodes(Orchestrator):
    def handle(self, changes: Any, out: Any) -> Any:
        def activate(tx: Any, id: str) -> None:
            node = tx.get(Node, id)
            if node is not None and node.status.state is NodeState.READY and node.spec.availability is not ACTIVE:
                tx.update(node.evolve(spec=node.spec.evolve(availability=ACTIVE)))

        for change in changes:
            if type(change.new) is Node:
                yield out.update(lambda tx, id=change.new.id: activate(tx, id))


def test_a_transaction_that_undoes_a_drain_at_once_is_a_violation() -> None:
    assert undone(run(ActivatesReadyNodes, DRAIN_W1)) == ["availability"]


@pytest.mark.slow
def test_a_search_finds_an_undone_drain() -> None:
    keys = {"cluster": {"managers": 3, "workers": 3}, "budget": {"only": ["drain", "crash", "scale"]}}
    base = swarmsim.Scenario(services={"web": WEB}, components=[ActivatesReadyNodes], **keys)

    causes = (explore_seed(base.data, base.file, seed).cause for seed in range(1, 21))

    assert "command-undone/availability" in causes


@pytest.mark.parametrize(
    ("owns", "advice"),
    [("replicas", "must be a list"), (["replica"], "did you mean `replicas`"), (["image"], "the fields are replicas")],
)
def test_a_wrong_declaration_is_refused(owns: Any, advice: str) -> None:
    with pytest.raises(ComponentError, match=advice):
        run(component({}, owns=owns))


def test_a_method_called_owns_declares_nothing() -> None:
    assert undone(run(component({40: scale(3)}, owns=lambda self, node: True), SCALE_UP)) == ["replicas"]


def test_why_names_both_the_components_command_and_the_undone_one() -> None:
    result = run(component({40: availability(ACTIVE)}), DRAIN_W1)

    text = explain(result.history, result.verdicts, "", "invariants")

    assert "Acts runs activate w1" in text
    assert "`drain w1` of 20.000 s" in text
