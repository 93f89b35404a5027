"""The history of services: how many tasks are desired, running and serving over time."""

import pytest

from swarmsim.analysis.history import History
from swarmsim.api.states import TaskState
from swarmsim.trace.events import (
    ContainerExited,
    ContainerHealthChanged,
    ContainerStarted,
    EndpointDropped,
    EndpointLearned,
)
from tests.analysis.plots.story import Story, us


def test_desired_count_of_a_global_service_is_the_number_of_its_desired_tasks() -> None:
    story = Story(1, 2)
    story.service(0, "agent", 0, mode="global")
    for name in story.nodes:
        story.task(1, f"agent.{name}", now=TaskState.ASSIGNED, node=name)
    story.task(20, "agent.w1", desired=TaskState.SHUTDOWN)

    desired = History(story.end(60)).services.get("agent").desired

    assert [desired.at(us(t)) for t in (0, 1, 20)] == [0, 3, 2]


def test_removed_service_has_no_desired_tasks() -> None:
    story = Story()
    story.service(0, "web", 4)
    story.service(20, "web", 4, action="REMOVE")

    assert History(story.end(60)).services.get("web").desired.now == 0


def web(*events: object) -> list[tuple[float, int]]:
    """Return (seconds, serving tasks) at each change for a service with one task, given (seconds, event) pairs."""
    story = Story()
    story.service(0, "web", 1)
    for at, event in events:  # type: ignore[misc]
        story.add(at, event)
    serving = History(story.end(60)).services.get("web").serving
    return [(at / 1e6, count) for at, count in zip(serving.times, serving.values, strict=True)]


def health(state: str) -> ContainerHealthChanged:
    return ContainerHealthChanged("w1", "t1", "web.1", "web", state)


STARTS = ContainerStarted("w1", "t1", "web.1", "web")
ENDS = ContainerExited("w1", "t1", "web.1", "web", 143, "stopped")


def test_a_task_without_a_health_check_serves_while_its_container_runs() -> None:
    assert web((1, STARTS), (20, ENDS)) == [(0, 0), (1, 1), (20, 0)]


def test_a_task_with_a_health_check_serves_once_it_is_healthy() -> None:
    serving = web((1, health("starting")), (1, STARTS), (31, health("healthy")), (40, ENDS))

    assert serving == [(0, 0), (31, 1), (40, 0)]


def test_a_task_that_never_gets_healthy_never_serves() -> None:
    assert web((1, health("starting")), (1, STARTS), (31, health("unhealthy")), (33, ENDS)) == [(0, 0)]


@pytest.mark.parametrize(("node", "serving"), [("m1", [0]), ("w1", [0, 1])])
def test_task_shut_down_before_it_is_healthy_serves_only_if_its_own_node_announces_it(
    node: str, serving: list[int]
) -> None:
    story = Story()
    story.service(0, "web", 1)
    story.task(1, "web.1", now=TaskState.STARTING, node="w1")
    task = story.tasks["web.1"].task
    for event in (health("starting"), STARTS):
        story.add(1, event._replace(task=task))
    story.task(30, "web.1", desired=TaskState.SHUTDOWN)
    story.add(31, health("healthy")._replace(task=task))
    story.add(31, EndpointLearned(node, task, "web.1", "ingress"))

    assert History(story.end(60)).services.get("web").serving.values == serving


def test_task_stops_serving_when_its_own_node_removes_it_from_the_load_balancers() -> None:
    """Another node may drop the endpoint just because it cannot reach w1."""
    elsewhere, here = (EndpointDropped(node, "t1", "web.1", "ingress") for node in ("m1", "w1"))

    assert web((1, STARTS), (10, elsewhere), (20, here), (22, ENDS)) == [(0, 0), (1, 1), (20, 0)]


def test_containers_of_a_removed_service_do_not_count_for_a_new_service_of_the_same_name() -> None:
    """After `docker stack rm` and an immediate deploy, the old container may take a long time to stop."""
    story = Story()
    story.service(0, "web", 1)
    story.start(1, "web.1/1", "w1")
    story.service(20, "web", 1, action="REMOVE")
    story.service(21, "web", 1, action="CREATE")
    story.start(22, "web.1/2", "w1")
    story.exits(30, "web.1/1")

    web = History(story.end(60)).services.get("web")

    assert [web.running.at(us(t)) for t in (20, 21, 22, 30)] == [1, 0, 1, 1]
