"""Tasks take all addresses of a network and leave none for their node, with the endings seen on real engines."""

from collections import Counter

import pytest

import swarmsim
from swarmsim.api.states import TaskState
from swarmsim.trace.events import ContainerStarted, TaskChanged

WEB = {"image": "web:1", "networks": ["net"], "deploy": {"replicas": 8}}


def ending(seed: int) -> tuple[int, int]:
    """Return how many tasks were rejected in the first round, and how many run after it."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 0},
        networks={"net": {"ipam": {"config": [{"subnet": "10.9.0.0/29"}]}}},
        services={"web": WEB},
        duration="55s",
    )
    result = swarmsim.run(scenario, seed)
    assert result.outcome == "unsatisfiable"
    changes = [r.event for r in result.trace.of(TaskChanged)]
    rejected = {e.task for e in changes if e.now is TaskState.REJECTED and e.generation == 1}
    return len(rejected), len(list(result.trace.of(ContainerStarted)))


@pytest.mark.slow
def test_the_seed_decides_whether_a_rejected_task_leaves_its_address_to_the_node() -> None:
    counts = Counter(map(ending, range(1, 101)))

    assert counts[1, 3], "one task is rejected, and the other three start"
    assert counts[4, 3], "all are rejected, but in two batches, and three other tasks start"
    assert 50 < counts[4, 0] < 90, "all are rejected together, as in most rounds on a real engine"
    assert {running for _, running in counts} == {0, 3}
