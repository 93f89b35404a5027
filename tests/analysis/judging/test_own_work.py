"""An expectation that always fails without a component blames nobody, and shows that component's last write."""

from types import SimpleNamespace
from typing import Any

import pytest

from swarmsim.analysis.checks.outcome import DIFFERS, EXPECTED, WORSE, Finding
from swarmsim.analysis.checks.violation import Violation
from swarmsim.analysis.judging.attribution import attribute_findings
from swarmsim.analysis.judging.evidence import RUNS, Counts
from swarmsim.trace.events import ComponentCommand
from tests.analysis.checks.story import us
from tests.analysis.judging.story import Commits


def attributed(
    *fault: Any, kind: str = "expectation", unmodified: int = RUNS, failed_at: float = 35, has_point: bool = False
) -> Violation:
    """Judge a run in which Switch writes at 10 s, 30 s and 50 s. `fault` is the time and the node of a crash."""
    story = Commits()
    for second in range(60):
        if second in (10, 30, 50):
            story.at(second).add(ComponentCommand(story.index + 1, "Switch", "scale", "web", f"to {second}"))
            story.service(replicas=second)
        elif second in fault:
            story.at(second).fault("crash", fault[1])
    run = story.result()
    if not has_point:
        run.scenario = run.scenario.copy_with(timeline=[])
    evidence: Any = SimpleNamespace(counts=lambda finding: Counts(RUNS, unmodified))
    [finding] = attribute_findings([Finding.violation(Violation(kind, "", "web", at=us(failed_at)))], run, evidence)
    return finding.problem


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "failed_at", "written_at"),
    [
        ((), 30, 30),
        ((), 0, 50),
        ((20, "m1"), 20, 10),
        ((20, "m1"), 35, 10),
        ((20, "w1"), 35, 30),
        ((55, "m1"), 35, 30),
        ((5, "m1"), 35, 30),
    ],
)
def test_the_last_write_before_a_fault_of_the_leader_or_else_before_the_problem_is_shown(
    fault: tuple[Any, ...], failed_at: float, written_at: int
) -> None:
    problem = attributed(*fault, failed_at=failed_at)

    assert problem.component == ""
    assert f"at {written_at}.000 s" in problem.decision
    assert ("`crash`" in problem.decision) == (written_at == 10)


@pytest.mark.parametrize("keys", [{"kind": "stuck"}, {"unmodified": RUNS - 1}])
def test_any_other_problem_that_swarmkit_has_too_clears_the_component(keys: dict[str, Any]) -> None:
    problem = attributed(**keys)

    assert (problem.component, problem.decision) == ("", "")


def test_similar_runs_are_no_evidence_at_a_crash_point() -> None:
    assert attributed(unmodified=0).component.endswith("Switch")
    assert attributed(unmodified=0, has_point=True).evidence == ""


@pytest.mark.parametrize("name", ["stuck", EXPECTED, WORSE, DIFFERS])
def test_similar_runs_are_not_counted_for_an_expected_violation_or_a_comparison_with_swarmkit(name: str) -> None:
    run = Commits().service(replicas=2).result()
    run.scenario = run.scenario.copy_with(timeline=[])
    counts = Counts(RUNS, 0)
    evidence: Any = SimpleNamespace(counts=lambda finding: counts)

    [finding] = attribute_findings([Finding.violation(Violation("stuck", ""))._replace(name=name)], run, evidence)

    assert finding.problem.evidence == (counts.text if name == "stuck" else "")
