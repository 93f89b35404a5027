"""One bug is one failure: a signature names the broken rule, and the report says what the component wrote."""

import ast
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.judging.evidence import Counts
from swarmsim.components import Availability, Invariant, Node, NodeState, Orchestrator, Task, TaskState
from swarmsim.errors import Problem, ScenarioError
from swarmsim.tools.explore.search import explore_seed, record_of_error
from swarmsim.tools.explore.shrink import shrink
from tests.analysis.checks.test_task_transitions import CASES, judge
from tests.analysis.invariants.test_evidence import KILL, SECOND, Canary, Idle, NoDelay, pauses, scenario

#: Matches the names of the services, tasks and nodes in these tests.
OBJECT_NAME = re.compile(r"\b(web|db|probe|[mwt]\d+)\b|#")
#: The variants that are not literals, by file. Each has been checked to be a rule, a state or a kind of object.
COMPUTED_VARIANTS = {
    "expectations/evaluation.py": {"answer.variant"},
    "convergence/problems.py": {"task.now.name", "variant"},
    "safety/raft_safety.py": {"rule"},
    "convergence/releases.py": {"variant"},
    "convergence/roles.py": {"role.name"},
    "safety/task_transitions.py": {"rule"},
    "checks/timeline.py": {"verb"},
    "checks/verdict.py": {"rule or check"},
    "explore/search.py": {"variant"},
    "invariants/leader_caches.py": {"kind"},
    "invariants/leaks.py": {"kind"},
    "invariants/update_failures.py": {"why"},
    "judging/same_end.py": {"fact.kind"},
    "monitors/capacity.py": {"variant"},
    "monitors/commands.py": {"path[0]"},
    "monitors/containers.py": {"task.state.name"},
    "runner/comparison.py": {"measure", "variant"},
    "scripts/safety_rules.py": {"loss.key", "variant"},  # one of `PROTECTIVE_KEYS`
    "scripts/command_verdict.py": {"kind"},
    "scripts/damage.py": {"kind"},
    "survive/runs.py": {"str(problem.cause)"},
}
TWO_SERVICES = {"web": {"image": "web:1", "deploy": {"replicas": 3}}, "db": {"image": "db:1"}}


def _variants_in(source: str) -> Iterator[ast.expr]:
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Call):
            yield from (keyword.value for keyword in node.keywords if keyword.arg in ("variant", "rule"))
            if ast.unparse(node.func) == "event_violation":
                yield from node.args[4:5]
        elif isinstance(node, ast.Dict):
            pairs = zip(node.keys, node.values, strict=True)
            yield from (value for key, value in pairs if getattr(key, "value", None) == "variant")


def test_every_variant_is_a_literal_or_is_known_to_contain_no_name() -> None:
    computed: dict[str, set[str]] = {}
    for path in Path(swarmsim.__file__).parent.rglob("*.py"):
        source = path.read_text(encoding="utf-8")
        if path.name != "violation.py" and re.search(r"(violation|self\.report)\(|Answer\(", source):
            for value in _variants_in(source) if re.search(r"\bvariant\b|event_violation", source) else ():
                if not isinstance(value, ast.Constant):
                    computed.setdefault(f"{path.parent.name}/{path.name}", set()).add(ast.unparse(value))

    assert computed == COMPUTED_VARIANTS


@pytest.mark.parametrize("message", CASES)
def test_a_wrong_transition_has_the_task_in_its_text_but_not_in_its_signature(message: str) -> None:
    problem = judge(CASES[message][0]).violations[0]

    assert "#1: " in problem.message
    assert not OBJECT_NAME.search(problem.signature)


def test_scenarios_that_are_rejected_for_the_same_reason_are_one_failure() -> None:
    def cause(text: str) -> str:
        try:
            raise ScenarioError([Problem("a.yaml", 1, text)])
        except ScenarioError as error:
            return record_of_error("a.yaml", 1, error).cause

    assert cause("unknown node `w3`; the cluster has m1") == cause("unknown node `w4`; the cluster has m1, w1")
    assert cause("unknown node `w3`") != cause("unknown service `w3`")


class FailsReplacements(Orchestrator):
    def handle(self, changes: Any, out: Any) -> Any:
        def fail(tx: Any, id: str) -> None:
            task = tx.get(Task, id)
            if task is not None and task.state is TaskState.READY:
                tx.update(task.evolve(status=task.status.evolve(state=TaskState.FAILED)))

        for change in changes:
            if type(change.new) is Task and change.new.state is change.new.desired_state is TaskState.READY:
                yield out.update(lambda tx, id=change.new.id: fail(tx, id))


def test_similar_runs_count_the_same_rule_on_any_task() -> None:
    failing = scenario([FailsReplacements], {"at": "20s", "kill": "one of web"}, services=TWO_SERVICES)

    (problem,) = swarmsim.run(failing).violations

    assert problem.evidence == Counts(10, 0).text
    assert re.search(r"it set the state of a task of web\.\d to FAILED", problem.decision)


@pytest.mark.slow
def test_one_bug_has_one_signature_in_a_search() -> None:
    base = scenario([FailsReplacements], services=TWO_SERVICES)

    records = [explore_seed(base.data, base.file, seed) for seed in range(1, 7)]

    causes = [record.cause for record in records if record.state == "FAIL"]
    assert len(causes) > 1
    assert set(causes) == {"task-transitions/each transition has one owner"}


@pytest.mark.slow
def test_shrinking_may_move_the_failure_to_another_task() -> None:
    cluster = {"managers": 3, "workers": 2}
    failing = scenario([FailsReplacements], {"at": "20s", "kill": "one of web"}, services=TWO_SERVICES, cluster=cluster)

    shrunk = shrink(failing, 2)

    assert shrunk is not None
    assert len(shrunk.result.cluster.hosts) == 1
    assert [spec.mode.replicas for spec in shrunk.result.scenario.services.values()] == [1]


def _task(tx: Any) -> Task:
    return next(task for task in tx.all(Task) if task.slot == 1)


def _set_node_spec(tx: Any, **fields: Any) -> None:
    node = tx.get(Node, "w1")
    tx.update(node.evolve(spec=node.spec.evolve(**fields)))


def _mark_down(tx: Any) -> None:
    node = tx.get(Node, "w1")
    tx.update(node.evolve(status=node.status.evolve(state=NodeState.DOWN)))


WRITES: dict[str, Callable[[Any], Any]] = {
    "stopped a task of web.1 (desired state SHUTDOWN)": lambda tx: tx.update(
        _task(tx).evolve(desired_state=TaskState.SHUTDOWN)
    ),
    "set the desired state of a task of web.1 to READY": lambda tx: tx.update(
        _task(tx).evolve(desired_state=TaskState.READY)
    ),
    "wrote a task of web.1 without changing its state": lambda tx: tx.update(_task(tx)),
    "deleted a task of web.1": lambda tx: tx.delete(Task, _task(tx).id),
    "paused w1": lambda tx: _set_node_spec(tx, availability=Availability.PAUSE),
    "changed the labels of w1 (zone=b)": lambda tx: _set_node_spec(tx, labels={"zone": "b"}),
    "set the state of w1 to DOWN": _mark_down,
}


class NoLateWrites(Invariant):
    def on_event(self, event: Any, swarm: Any) -> bool:
        return not type(event).__name__.endswith("Changed") or swarm.now < 20 * SECOND


@pytest.mark.parametrize("decision", WRITES)
def test_the_decision_says_what_the_component_wrote(decision: str) -> None:
    class Writes(Idle):
        def begin(self, out: Any) -> Any:
            yield out.sleep(20 * SECOND)
            yield out.update(WRITES[decision])

    result = swarmsim.run(scenario([Idle, Writes, NoLateWrites], duration="21s"))
    result.counts_similar_runs = False

    problem = next(problem for problem in result.violations if problem.kind == "NoLateWrites")
    assert problem.component.endswith(".Writes")
    assert f"s it {decision} (event" in problem.decision


def _with_swarmkit_bug(component: type, *timeline: dict[str, Any]) -> swarmsim.Scenario:
    """Return a scenario in which a disabled rule makes a scale replace tasks that are up to date."""
    scale = {"at": "10s", "scale": "web", "replicas": 3}
    return scenario([component], scale, *timeline, without=["dirty-slots"], duration="2m")


def test_an_orchestrator_that_wrote_nothing_is_never_blamed() -> None:
    result = swarmsim.run(_with_swarmkit_bug(Idle))

    assert result.state == "FAIL"
    assert {problem.component for problem in result.violations} == {""}
    assert "no component is blamed" in result.violations[0].text


@pytest.mark.parametrize("component", [NoDelay, Canary])
def test_a_component_that_was_never_called_is_not_blamed(component: type) -> None:
    result = swarmsim.run(scenario([component], expect=[{"service": "web", "running": 5}]))
    result.counts_similar_runs = False

    assert [problem.component for problem in result.violations] == [""]


def test_an_orchestrator_that_wrote_nothing_does_not_share_the_blame() -> None:
    result = swarmsim.run(scenario([Idle, pauses("w1")], duration="7m"))
    result.counts_similar_runs = False

    assert [problem.component.rpartition(".")[2] for problem in result.violations] == ["Pauses"]
    assert "Idle" not in result.violations[0].component


def _stopped_earlier_without_components(monkeypatch: pytest.MonkeyPatch) -> None:
    """Give only the runs without components a bug that ends them at 10 s."""
    run_variant, other = swarmsim.Result.run_variant, _with_swarmkit_bug(Idle).copy_with(components=())
    monkeypatch.setattr(
        swarmsim.Result, "run_variant", lambda self, s, seed: run_variant(self, s if s.components else other, seed)
    )


@pytest.mark.parametrize(("component", "is_blamed"), [(NoDelay, False), (FailsReplacements, True)])
def test_if_runs_without_a_component_fail_earlier_only_its_own_write_counts_against_it(
    component: type, is_blamed: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    _stopped_earlier_without_components(monkeypatch)

    (problem,) = swarmsim.run(scenario([component], KILL)).violations

    assert problem.evidence == Counts(10, 0, failed_earlier=10).text
    assert bool(problem.component) is is_blamed
