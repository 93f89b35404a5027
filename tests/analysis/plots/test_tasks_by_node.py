"""Tasks by node: the store's word and the world's told apart, and many nodes put together."""

from __future__ import annotations

from swarmsim.analysis.history import History
from swarmsim.analysis.history.tasks_by_node import NO_NODE, TaskActivity
from swarmsim.analysis.plots.tasks_by_node import KEYS, NodeRow, build_rows, choose_rows, merge_rows, tasks_by_node
from swarmsim.api.states import Availability, NodeState, TaskState
from .story import Story, us, worker_crash

S = TaskState


def test_what_befell_a_node_stands_in_its_row() -> None:
    said = [t.get_text() for t in tasks_by_node(worker_crash()).texts]

    in_row, in_legend = ["off", "DOWN", "READY"], ["off"]
    assert [word for word in said if word in ("off", "DOWN", "on", "READY")] == in_row + in_legend


def test_the_moment_after_an_election_in_which_all_are_unknown_is_not_told() -> None:
    story = Story(3, 2)
    for name in story.workers:
        story.node(20, name, NodeState.UNKNOWN)
    story.node(20.2, "w1", NodeState.READY)
    story.node(50, "w2", NodeState.READY)

    said = [t.get_text() for t in tasks_by_node(story.end(60)).texts]

    assert said.count("UNKNOWN") == said.count("READY") == 1


def test_a_drained_node_says_so() -> None:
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


def test_tasks_without_a_node_may_be_more_than_a_full_row_and_then_say_how_many() -> None:
    story = Story()
    for i in range(5):
        story.task(0, f"web.{i}", now=S.PENDING)
    for i in range(5):
        story.task(20, f"web.{i}", now=S.ASSIGNED, node=story.nodes[i])

    axes = tasks_by_node(story.end(60))

    said = [t.get_text() for t in axes.texts]
    assert "5 tasks" in said
    assert "Nodes: tasks by state (full height: 1 task)" in said


def test_a_kill_names_tasks_and_makes_no_row() -> None:
    story = Story()
    story.fault(5, "kill", "web.1")

    assert "web.1" not in [row.name for row in build_rows(History(story.end(60)))]


def test_of_too_many_nodes_those_that_were_hit_are_kept() -> None:
    rows = [NodeRow(f"w{i}") for i in range(100)]
    rows[77].has_fault = True

    shown, others = choose_rows(rows, limit=5)

    assert [row.name for row in shown] == ["w0", "w1", "w2", "w77"]
    assert len(others) == 96


def test_nodes_put_together_show_their_mean_rounded_up() -> None:
    rows = [NodeRow(f"w{i}") for i in range(4)]
    for i, row in enumerate(rows):
        row.tasks.add(us(i), TaskActivity.RUNNING, 2)
    rows[0].tasks.add(us(9), TaskActivity.STALE, 1)

    row = merge_rows(rows)

    running = [(a / 1e6, counts[:2]) for a, _, counts in row.tasks.counts.spans(0, us(60))]
    assert running == [(0.0, (1, 0)), (2.0, (2, 0)), (9.0, (2, 1))]


def test_a_hatch_tells_the_kinds_apart_without_colour() -> None:
    assert len({key.hatch for key in KEYS.values()}) == len(KEYS)
