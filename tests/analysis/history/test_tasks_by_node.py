"""The activity of each node's tasks, derived from both the store and the real containers."""

import pytest

from swarmsim.analysis.history import History
from swarmsim.analysis.history.tasks_by_node import NO_NODE, TaskActivity, classify_task
from swarmsim.api.states import TaskState
from swarmsim.trace.recorder import Trace
from tests.analysis.plots.story import Story, us, worker_crash

S = TaskState


def task(now: TaskState, desired: TaskState = TaskState.RUNNING, action: str = "UPDATE"):  # type: ignore[no-untyped-def]
    story = Story()
    story.task(0, "web.1", now=now, desired=desired, node="w1", action=action)
    return story.tasks["web.1"]


def kinds(trace: Trace, node: str, end: float = 60) -> list[tuple[float, str]]:
    """Return (seconds, activities of the node's tasks) at each change."""
    spans = History(trace).tasks_by_node[node].counts.spans(0, us(end))
    return [
        (a / 1e6, " ".join(f"{n} {TaskActivity(k).name.lower()}" for k, n in enumerate(counts) if n))
        for a, _, counts in spans
    ]


@pytest.mark.parametrize(
    ("now", "desired", "container", "expected"),
    [
        (S.PENDING, S.RUNNING, None, (NO_NODE, TaskActivity.WAITING)),
        (S.ASSIGNED, S.RUNNING, None, ("w1", TaskActivity.STARTING)),
        (S.READY, S.READY, None, ("w1", TaskActivity.STARTING)),
        (S.STARTING, S.RUNNING, "w1", ("w1", TaskActivity.RUNNING)),
        (S.RUNNING, S.RUNNING, "w1", ("w1", TaskActivity.RUNNING)),
        (S.RUNNING, S.COMPLETE, "w1", ("w1", TaskActivity.RUNNING)),
        (S.RUNNING, S.RUNNING, None, ("w1", TaskActivity.STALE)),
        (S.RUNNING, S.SHUTDOWN, None, ("w1", TaskActivity.STALE)),
        (S.RUNNING, S.SHUTDOWN, "w1", ("w1", TaskActivity.RUNNING)),
        (S.ORPHANED, S.SHUTDOWN, "w1", ("w1", TaskActivity.RUNNING)),
        (S.FAILED, S.SHUTDOWN, None, None),
        (S.SHUTDOWN, S.SHUTDOWN, None, None),
        (S.PENDING, S.REMOVE, None, None),
    ],
)
def test_task_is_classified_by_its_stored_state_and_its_container(
    now: TaskState, desired: TaskState, container: str | None, expected: tuple[str, TaskActivity] | None
) -> None:
    assert classify_task(task(now, desired), container) == expected


def test_container_counts_as_starting_until_its_health_check_succeeds() -> None:
    assert classify_task(task(S.STARTING), "w1", awaiting_health=True) == ("w1", TaskActivity.STARTING)


def test_container_of_a_deleted_task_counts_as_stopping_once_it_is_signalled() -> None:
    assert classify_task(task(S.RUNNING, action="REMOVE"), "w1", is_stopping=True) == ("w1", TaskActivity.STOPPING)
    assert classify_task(task(S.RUNNING, action="REMOVE"), None) is None


def test_a_dead_nodes_tasks_are_stale_until_it_comes_back() -> None:
    assert kinds(worker_crash(), "w1")[-3:] == [
        (2.1, "2 running"),
        (8.0, "2 stale"),
        (38.4, ""),
    ]


def test_replacement_counts_as_starting_during_the_restart_delay() -> None:
    assert (19.1, "2 running 1 starting") in kinds(worker_crash(), "w2")
    assert kinds(worker_crash(), "w2")[-1] == (24.3, "3 running")


def test_a_failure_and_a_completion_are_marked_once() -> None:
    story = Story()
    both = (("web.1", S.FAILED), ("web.2", S.COMPLETE))
    for name, _ in both:
        story.task(1, name, now=S.ASSIGNED, node="w1")
    for name, state in both:
        story.task(5, name, now=state)
    for name, _ in both:
        story.task(6, name, desired=S.SHUTDOWN)

    node = History(story.end(60)).tasks_by_node["w1"]

    assert (node.failed, node.completed) == ([us(5)], [us(5)])
