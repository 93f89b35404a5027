"""The load balancers of a full swarm track its containers."""

from collections import defaultdict

import pytest

import swarmsim
from swarmsim.trace.events import EndpointDropped, EndpointLearned

KILLED = swarmsim.Scenario(
    cluster={"managers": 1, "workers": 3},
    networks={"back": {}},
    services={"web": {"image": "web:1", "networks": ["back"], "deploy": {"mode": "global"}}},
    timeline=[{"at": "20s", "kill": "web.w1"}],
    duration="200s",
)


def test_every_load_balancer_forgets_a_container_that_died() -> None:
    """A node leaves a network with its last container there, and joins it again with the next; no old row survives."""
    for seed in range(1, 6):
        result = swarmsim.run(KILLED, seed=seed)

        nodes_by_task: dict[str, set[str]] = defaultdict(set)
        for event in (recorded.event for recorded in result.trace):
            if isinstance(event, EndpointLearned):
                nodes_by_task[event.task].add(event.node)
            elif isinstance(event, EndpointDropped):
                nodes_by_task[event.task].discard(event.node)
        assert {task for task, nodes in nodes_by_task.items() if nodes} == {c.task for c in result.cluster.containers()}


@pytest.mark.slow
def test_a_running_container_is_learned_again_after_a_leave_that_arrived_late() -> None:
    """The leave deletes the row of the container that replaced the killed one; the next comparison restores it."""

    def on(node: str) -> dict[str, object]:
        deploy = {"restart_policy": {"delay": "0s"}, "placement": {"constraints": [f"node.hostname == {node}"]}}
        return {"image": "app:1", "networks": ["back"], "deploy": deploy}

    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1},
        networks={"back": {}},
        services={"web": on("w1"), "db": on("m1")},
        timeline=[
            {"at": "20s", "reorder": "m1", "direction": "out", "share": "100%", "by": "2s", "for": "1s"},
            {"at": "20s", "kill": "db"},
        ],
        duration="200s",
    )
    for seed in range(1, 13):
        result = swarmsim.run(scenario, seed=seed)

        known: dict[tuple[str, str], bool] = {}
        for recorded in result.trace.of(EndpointLearned, EndpointDropped):
            known[recorded.event.node, recorded.event.task] = isinstance(recorded.event, EndpointLearned)
        running = {(node, c.task) for c in result.cluster.containers() for node in ("m1", "w1")}
        assert {pair for pair, knows in known.items() if knows} == running
