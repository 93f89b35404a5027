"""A task's diagram shows that each stage reacts to the store, and that none calls the next."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history import History
from swarmsim.analysis.plots.sequence_rows import MAX_ROWS, Arrow, Diagram, Note
from swarmsim.analysis.plots.task_rows import STORE, task_diagram
from swarmsim.trace.events import LeadershipGained, NodeChanged, TaskChanged

ON_W1 = {"placement": {"constraints": ["node.hostname==w1"]}}
ON_SSD = {"placement": {"constraints": ["node.labels.disk==ssd"]}}
COMMAND = ["client", "API", STORE]
TO_SCHEDULER = ["orchestrator", STORE, "allocator", STORE, "scheduler"]
TO_AGENT = [*TO_SCHEDULER, STORE, "dispatcher", "agent"]
REPORT = ["dispatcher", STORE]


def history_of(*timeline: dict[str, Any], images: dict[str, str] | None = None, **deploy: Any) -> History:
    cluster = {"managers": 1, "workers": 2, "images": images or {}}
    services = {"web": {"image": "web:1", "deploy": deploy}}
    scenario = swarmsim.Scenario(cluster=cluster, services=services, timeline=list(timeline), duration="50s")
    return swarmsim.run(scenario, seed=1).history


def arrows(diagram: Diagram) -> list[Arrow]:
    return [row for row in diagram.rows if isinstance(row, Arrow)]


def problems(diagram: Diagram) -> list[str]:
    """Return the lines that have a note about a problem."""
    return [row.line for row in diagram.rows if isinstance(row, Note) and row.tone == "bad"]


def path(diagram: Diagram) -> list[str]:
    """Return the lines that the arrows visit. A line that starts an arrow without having received one is included."""
    lines: list[str] = []
    for arrow in arrows(diagram):
        lines += arrow.targets if lines[-1:] == [arrow.source] else (arrow.source, *arrow.targets)
    return lines


@pytest.mark.parametrize(("task", "deploy"), [("web.1", {}), ("web.w1", {"mode": "global"})])
def test_a_command_reaches_each_stage_through_the_store(task: str, deploy: dict[str, str]) -> None:
    history = history_of({"at": "5s", "create": "web"}, **deploy)

    diagram = task_diagram(history, task)

    assert path(diagram) == [*COMMAND, *TO_AGENT, *REPORT]
    assert diagram.rows[0].time == 5_000_000
    writes = [w for w in history.trace.of(TaskChanged) if w.event.name == task]
    drawn = [arrow for arrow in arrows(diagram) if arrow.targets == (STORE,)][1:]
    for arrow, write in zip(drawn, [*writes[:3], writes[-1]], strict=True):
        assert arrow.time == write.at
        assert write.event.now.name in arrow.label


def test_a_replacement_begins_with_the_lost_node_and_has_no_client() -> None:
    history = history_of({"at": "10s", "crash": "w1"}, replicas=3)
    lost = next(task.last.name for task in history.tasks.by_id.values() if task.last.node == "w1")

    diagram = task_diagram(history, lost)

    release = ["orchestrator", STORE, "dispatcher", "agent"]
    assert path(diagram) == ["dispatcher", STORE, *TO_AGENT, *release, *REPORT]
    assert diagram.rows[0].time == [w.at for w in history.trace.of(NodeChanged) if w.event.node == "w1"][-1]
    assert path(task_diagram(history, lost, end=10_000_000)) == [*COMMAND, *TO_AGENT, *REPORT]


def test_of_two_nodes_that_are_drained_together_a_task_shows_its_own() -> None:
    history = history_of({"at": "10s", "drain": ["w1", "w2"]}, replicas=3)
    moved = {task.last.node: task.last.name for task in history.tasks.by_id.values() if task.last.node != "m1"}

    assert set(moved) == {"w1", "w2"}
    for node, name in moved.items():
        assert node in next(arrow.label for arrow in arrows(task_diagram(history, name)) if arrow.dashed)


def test_the_global_task_of_a_new_node_does_not_begin_with_the_old_command() -> None:
    diagram = task_diagram(history_of({"at": "10s", "join": "w3"}, mode="global"), "web.w3")

    assert path(diagram) == [STORE, *TO_AGENT, *REPORT]
    assert diagram.rows[0].time >= 10_000_000


def test_a_pending_task_stops_at_the_scheduler() -> None:
    diagram = task_diagram(history_of(**ON_SSD), "web.1")

    assert path(diagram) == [*COMMAND, *TO_SCHEDULER]
    assert problems(diagram) == ["scheduler"]


def test_the_scheduler_sees_the_label_that_ends_the_wait() -> None:
    diagram = task_diagram(history_of({"at": "10s", "label": "w1", "labels": {"disk": "ssd"}}, **ON_SSD), "web.1")

    assert path(diagram) == [*COMMAND, *TO_SCHEDULER, *COMMAND, "scheduler", STORE, "dispatcher", "agent", *REPORT]


def test_a_rejected_task_ends_with_the_report_of_its_agent() -> None:
    diagram = task_diagram(history_of(images={"web:1": "missing"}), "web.1", end=1_000_000)

    assert path(diagram) == [*COMMAND, *TO_AGENT, *REPORT]
    assert problems(diagram) == ["agent"]
    assert "REJECTED" in diagram.rows[-1].label


@pytest.mark.parametrize(("crash", "lost"), [("10s", [("agent",)]), ("11.5s", []), ("20s", [])])
def test_only_an_assignment_that_the_agent_did_not_get_has_a_cross(crash: str, lost: list[tuple[str]]) -> None:
    history = history_of({"at": crash, "crash": "w1"}, {"at": "11s", "create": "web"}, **ON_W1)

    diagram = task_diagram(history, "web.1", end=12_000_000)

    assert [arrow.lost for arrow in arrows(diagram) if arrow.lost] == lost


@pytest.mark.parametrize(("task", "start"), [("web.1", 10_000_000), ("web.2", 0)])
def test_a_period_without_a_creation_has_no_rows(task: str, start: int) -> None:
    diagram = task_diagram(history_of(), task, start)

    assert not diagram.rows
    assert task in diagram.caption


@pytest.mark.parametrize("name", ["worker-crash", "drain", "container-killed", "scale"])
def test_only_the_client_and_the_agent_bypass_the_store(name: str) -> None:
    history = swarmsim.run(name).history

    for task in history.tasks.by_id.values():
        diagram = task_diagram(history, task.last.name, task.created_at, task.created_at)

        direct = {frozenset((a.source, *a.targets)) for a in arrows(diagram) if STORE not in (a.source, *a.targets)}
        assert direct <= {frozenset(("client", "API")), frozenset(("dispatcher", "agent"))}
        assert 0 < len(diagram.rows) <= MAX_ROWS
        assert diagram.rows == sorted(diagram.rows, key=lambda row: row.time)


def test_the_orchestrator_of_a_new_leader_reads_what_the_old_one_never_saw() -> None:
    crash = {"when": {"event": "ServiceChanged", "replicas": 2}, "crash": "leader"}
    timeline = [{"at": "10s", "scale": "web", "replicas": 2}, crash]
    scenario = swarmsim.Scenario(cluster={"managers": 3}, services={"web": {"image": "web:1"}}, timeline=timeline)
    history = swarmsim.run(scenario, seed=1).history
    *_, gain = history.trace.of(LeadershipGained)

    _, _, down, elected, read, write, *_ = task_diagram(history, "web.2").rows

    assert (down.time // 1_000_000, down.tone, "m1" in down.label) == (10, "off", True)
    assert (elected.time, gain.event.node in elected.label) == (gain.at, True)
    assert isinstance(read, Arrow)
    assert (read.time, read.targets, write.label) == (gain.at, ("orchestrator",), "writes task NEW")
    assert not any(row.tone in ("off", "good") for row in task_diagram(history, "web.1").rows)
