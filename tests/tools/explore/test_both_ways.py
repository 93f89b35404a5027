"""Generated scenarios pass, and end in the same state, whether heartbeats are skipped or sent.

`python -m tests.tools.explore.both_ways 1..5000 2` checks thousands of them.
"""

import pytest

import swarmsim
from swarmsim.analysis.invariants.end_conditions import absent_nodes, end_problems
from swarmsim.analysis.invariants.snapshot import RunSnapshot
from swarmsim.api.states import TaskState
from swarmsim.scenario.loader import Scenario
from swarmsim.tools.explore.generators.generate import generate_scenario
from tests.support import nightly
from tests.tools.explore.both_ways import end_of, judge


@pytest.mark.parametrize("number", nightly.first(4, range(3, 13)))
def test_generated_scenario_ends_the_same_with_lazy_and_exact_probes(number: int) -> None:
    assert judge(number) == []


def test_a_number_always_gives_the_same_scenario() -> None:
    assert generate_scenario(7) == generate_scenario(7) != generate_scenario(8)


def test_node_whose_agent_stops_silently_is_reported_as_absent() -> None:
    result = swarmsim.run(Scenario(cluster={"managers": 1, "workers": 1, "probes": "exact"}), seed=1)
    assert list(absent_nodes(result.cluster)) == []
    before = end_of(result)

    result.cluster.hosts["w1"].halt("agent", 0)
    result.cluster.run(result.ended_at + 30_000_000)

    assert [problem.text for problem in absent_nodes(result.cluster)] == ["w1 is up but is DOWN: heartbeat failure"]
    assert end_of(result) != before


def test_crash_looping_service_has_the_same_end_state_at_any_duration() -> None:
    """A task that has just been assigned to a node does not count as stuck."""
    web = {"image": "web:1", "x-sim": {"run": "3s", "exit": 1}}
    data = {"cluster": {"managers": 1}, "services": {"web": web}, "expect": [{"convergence": "waived"}]}
    states, ends = set(), set()
    for halves in range(60, 84):
        result = swarmsim.run(Scenario.from_data({**data, "duration": f"{halves * 500}ms"}, "failing"), seed=1)
        assert end_problems(RunSnapshot(result)) == []
        assert list(absent_nodes(result.cluster)) == []
        states |= {task.state for task in result.cluster.store().tasks.values()}
        ends.add(end_of(result))

    assert {TaskState.RUNNING, TaskState.READY} <= states
    assert len(ends) == 1
