"""The panel of tasks by node: labels of node states, unplaced tasks, and merged rows for large clusters."""

from swarmsim.analysis.history import History
from swarmsim.analysis.history.tasks_by_node import NO_NODE, TaskActivity
from swarmsim.analysis.plots.tasks_by_node import KEYS, NodeRow, build_rows, choose_rows, merge_rows, tasks_by_node
from swarmsim.api.states import Availability, NodeState, TaskState
from .story import Story, us, worker_crash

S = TaskState


def test_node_row_is_labeled_with_its_state_changes() -> None:
    texts = [t.get_text() for t in tasks_by_node(worker_crash()).texts]

    in_row, in_legend = ["off", "DOWN", "READY"], ["off"]
    assert [word for word in texts if word in ("off", "DOWN", "on", "READY")] == in_row + in_legend


def test_brief_unknown_state_after_an_election_is_not_labeled() -> None:
    story = Story(3, 2)
    for name in story.workers:
        story.node(20, name, NodeState.UNKNOWN)
    story.node(20.2, "w1", NodeState.READY)
    story.node(50, "w2", NodeState.READY)

    texts = [t.get_text() for t in tasks_by_node(story.end(60)).texts]

    assert texts.count("UNKNOWN") == texts.count("READY") == 1


def test_drained_node_is_labeled() -> None:
    story = Story()
    story.node(20, "w2", NodeState.READY, Availability.DRAIN)

    assert "drain" in [t.get_text() for t in tasks_by_node(story.end(60)).texts]


def test_tasks_without_a_node_have_a_row_only_if_they_wait_long_enough_to_be_seen() -> None:
    quick, slow = Story(), Story()
    for story, placed in ((quick, 0.01), (slow, 30)):
        story.task(0, "web.1", now=S.PENDING)
        story.task(placed, "web.1", now=S.ASSIGNED, node="w1")

    assert NO_NODE not in [row.name for row in build_rows(History(quick.end(60)))]
    assert next(row.name for row in build_rows(History(slow.end(60)))) == NO_NODE


def test_unplaced_tasks_that_overflow_their_row_are_labeled_with_their_count() -> None:
    story = Story()
    for i in range(5):
        story.task(0, f"web.{i}", now=S.PENDING)
    for i in range(5):
        story.task(20, f"web.{i}", now=S.ASSIGNED, node=story.nodes[i])

    axes = tasks_by_node(story.end(60))

    texts = [t.get_text() for t in axes.texts]
    assert "5 tasks" in texts
    assert "Nodes: tasks by state (full height: 1 task)" in texts


def test_kill_of_a_task_creates_no_node_row() -> None:
    story = Story()
    story.fault(5, "kill", "web.1")

    assert "web.1" not in [row.name for row in build_rows(History(story.end(60)))]


def test_nodes_with_faults_are_kept_if_there_are_too_many_rows() -> None:
    rows = [NodeRow(f"w{i}") for i in range(100)]
    rows[77].has_fault = True

    shown, others = choose_rows(rows, limit=5)

    assert [row.name for row in shown] == ["w0", "w1", "w2", "w77"]
    assert len(others) == 96


def test_merged_rows_show_their_mean_rounded_up() -> None:
    rows = [NodeRow(f"w{i}") for i in range(4)]
    for i, row in enumerate(rows):
        row.tasks.add(us(i), TaskActivity.RUNNING, 2)
    rows[0].tasks.add(us(9), TaskActivity.STALE, 1)

    row = merge_rows(rows)

    running = [(a / 1e6, counts[:2]) for a, _, counts in row.tasks.counts.spans(0, us(60))]
    assert running == [(0.0, (1, 0)), (2.0, (2, 0)), (9.0, (2, 1))]


def test_activities_are_distinguishable_by_hatching_without_color() -> None:
    assert len({key.hatch for key in KEYS.values()}) == len(KEYS)
