"""The slide of a service's tasks is compared with the trace, by reading the drawn objects."""

from functools import cache
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim import SwarmsimError, plots
from swarmsim.analysis.plots.replicas import BELIEVED_KEY
from swarmsim.api.states import TaskState
from swarmsim.runner.result import Result
from swarmsim.trace import events as ev
from tests.support import nightly
from .drawn import cut_off, overlaps, texts
from .test_story import SHIPPED

ON_WORKERS = {"constraints": ["node.role==worker"]}


def run(*timeline: dict[str, Any], images: Any = None, **deploy: Any) -> Result:
    web = {"image": "web:1", "deploy": {"placement": ON_WORKERS, **deploy}}
    cluster = {"managers": 3, "workers": 3, "images": images or {}}
    return swarmsim.run(
        swarmsim.Scenario(cluster=cluster, services={"web": web}, timeline=list(timeline), duration="90s")
    )


@cache
def worker_lost() -> Result:
    return run({"at": "10s", "crash": "w1"}, replicas=3)


def words(figure: plots.Picture) -> str:
    return "\n".join(text for text, _ in texts(figure))


def lane_names(figure: plots.Picture) -> list[str]:
    return [label.get_text() for label in figure.axes[-1].get_yticklabels()]


def drawn_bars(figure: plots.Picture) -> list[tuple[int, int]]:
    paths = (
        path for each in figure.axes[-1].collections if each.get_label() == "container" for path in each.get_paths()
    )
    return sorted((round(min(path.vertices[:, 0]) * 1e6), round(max(path.vertices[:, 0]) * 1e6)) for path in paths)


def container_lives(result: Result, service: str, end: int) -> list[tuple[int, int]]:
    exits = {(r.event.task, r.event.node): r.at for r in result.trace.of(ev.ContainerExited)}
    starts = (r for r in result.trace.of(ev.ContainerStarted) if r.event.service == service)
    lives = ((r.at, min(exits.get((r.event.task, r.event.node), end), end)) for r in starts)
    return sorted((since, until) for since, until in lives if since < until)


def stored_as_running(result: Result, service: str, at: float) -> int:
    tasks = {r.event.task: r.event for r in result.trace.of(ev.TaskChanged) if r.at <= at}.values()
    return sum(e.service == service and e.now is TaskState.RUNNING and e.action != "REMOVE" for e in tasks)


def drawn_count(figure: plots.Picture, label: str, at: float) -> int:
    (line,) = (line for line in figure.axes[-2].lines if line.get_label() == label)
    return [count for x, count in zip(*line.get_data(), strict=True) if x * 1e6 <= at][-1]


@pytest.mark.slow
@pytest.mark.parametrize("path", nightly.sample(16, SHIPPED), ids=lambda path: path.stem)
def test_the_slide_of_a_shipped_scenario_agrees_with_its_trace(path: Path) -> None:
    result = swarmsim.run(path)
    for service in list(result.history.services.by_name)[:2]:
        figure = plots.tasks(result, service)

        end, boxes = round(figure.axes[-1].get_xlim()[1] * 1e6), texts(figure)
        bars, lives = drawn_bars(figure), container_lives(result, service, end)
        is_folded = any(text.endswith(("without a change", "not drawn")) for text, _ in boxes)
        assert set(bars) <= set(lives) if is_folded else bars == lives
        assert not overlaps(boxes)
        assert not cut_off(boxes, figure)
        changes = [r.at for r in result.trace.of(ev.TaskChanged, ev.ContainerStarted, ev.ContainerExited)]
        for at in (end * i / 7 for i in range(1, 7)):
            if all(abs(at - change) > end / 300 for change in changes):  # denser changes are thinned
                assert drawn_count(figure, "really running", at) == sum(a <= at < b for a, b in lives)
                assert drawn_count(figure, "believed to run", at) == stored_as_running(result, service, at)


def test_a_dead_task_is_marked_until_its_node_is_down() -> None:
    result = worker_lost()
    given_up = next(r.at for r in result.trace.of(ev.TaskChanged) if r.event.desired is TaskState.SHUTDOWN)
    died = next(r.at for r in result.trace.of(ev.ContainerExited))

    figure = plots.tasks(result, "web")

    assert lane_names(figure) == ["web.1", "web.2", "web.3"]
    assert f"dead, but counted on for {(given_up - died) / 1e6:.1f} s" in words(figure)
    assert "marked DOWN: w1" in words(figure)
    assert "two copies" not in words(figure)


def test_two_copies_of_a_slot_are_marked() -> None:
    shown = words(plots.tasks(run({"at": "10s", "partition": "w1", "for": "40s"}, replicas=3), "web"))

    assert shown.count("two copies") == 1
    assert "dead" not in shown


def test_a_pending_task_shows_the_schedulers_reason() -> None:
    result = run(replicas=4, placement={**ON_WORKERS, "max_replicas_per_node": 1})

    assert "pending: no suitable node" in words(plots.tasks(result, "web"))


def test_a_rollback_is_marked() -> None:
    update = {"at": "10s", "update": "web", "image": "web:2"}
    result = run(update, images={"web:2": "missing"}, replicas=2, update_config={"failure_action": "rollback"})

    assert {"rollback started", "rolled back"} <= set(words(plots.tasks(result, "web")).splitlines())


def test_a_global_service_has_a_lane_for_each_node() -> None:
    assert lane_names(plots.tasks(run(mode="global"), "web")) == ["w1", "w2", "w3"]


def test_lanes_without_a_change_are_folded() -> None:
    figure = plots.tasks(run({"at": "20s", "kill": "web.37"}, replicas=50), "web")

    assert lane_names(figure) == ["web.37"]
    assert "task 2: web:1" in words(figure)
    assert figure.get_figwidth() / figure.get_figheight() == pytest.approx(16 / 9)


def test_an_unknown_service_is_refused() -> None:
    with pytest.raises(SwarmsimError, match="did you mean `web`"):
        plots.tasks(worker_lost(), "wbe")


@pytest.mark.parametrize(("result", "counts"), [(worker_lost, 2), (run, 0)], ids=["differs", "agrees"])
def test_the_usual_figure_draws_the_managers_count_only_where_it_differs(result: Any, counts: int) -> None:
    lines = [each for each in plots.replicas(result()).collections if each.get_label() == BELIEVED_KEY.label]

    assert len({segment[0][1] for each in lines for segment in each.get_segments()}) == counts  # 3, and then 4
