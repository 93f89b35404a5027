"""A row stands before its effects, and describes the state at its own time."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.timeline.lines import NoteGroup
from swarmsim.analysis.report.timeline.notes import NodeDown, OldEntryDown, TaskStarted, TaskStopped
from swarmsim.analysis.report.timeline.wording import format_group, timeline_rows
from swarmsim.analysis.report.why import explain
from swarmsim.trace import events as ev
from tests.support.rows import rows

pytestmark = pytest.mark.slow


def run(*timeline: dict[str, Any], duration: str = "", **web: Any) -> swarmsim.Result:
    services = {"web": {"image": "web:1", "deploy": {"replicas": 6}} | web}
    keys = {"duration": duration} if duration else {}
    scenario = swarmsim.Scenario(cluster={"managers": 1, "workers": 2}, services=services, timeline=timeline, **keys)
    return swarmsim.run(scenario, gossip=False)


def table(result: swarmsim.Result, *kinds: type) -> list[NoteGroup[Any]]:
    return [row for row in timeline_rows(result.history, result.verdicts, (), False) if row.kind in kinds]


def text_of(result: swarmsim.Result) -> str:
    return "\n".join(rows(result, everything=False))


@pytest.mark.parametrize(("parallelism", "is_one_at_a_time"), [(1, True), (2, False)])
def test_the_repetitions_of_an_update_are_one_row_that_says_when_it_ends(
    parallelism: int, is_one_at_a_time: bool
) -> None:
    deploy = {"replicas": 8, "update_config": {"parallelism": parallelism}}
    result = run({"at": "10s", "update": "web", "image": "web:2"}, deploy=deploy)
    last_start = max(recorded.at for recorded in result.trace.of(ev.ContainerStarted))

    row = table(result, TaskStopped, TaskStarted)[-1]
    text = format_group(row, result.history)[0]

    assert {row.kind, *(other.kind for other in row.between)} == {TaskStopped, TaskStarted}
    assert f"(the last at {last_start / 1e6:.1f} s" in text
    assert ("one at a time" in text) is is_one_at_a_time


def test_the_row_of_steady_ignores_a_later_spec() -> None:
    result = run({"at": "10s", "update": "web", "image": "web:2", "x-sim": {"run": "20s"}}, duration="12s")

    assert format_group(table(result, ev.SteadyReached)[0], result.history) == format_group(
        table(plain := run(), ev.SteadyReached)[0], plain.history
    )


def test_the_containers_that_leave_kills_get_a_row() -> None:
    result = run({"at": "10s", "leave": "w1"})
    killed = [recorded.event for recorded in result.trace.of(ev.ContainerExited)]

    assert [fact for row in table(result, ev.ContainerExited) for fact in row.facts] == killed != []


def test_a_replica_that_begins_to_listen_gets_a_row() -> None:
    result = run({"at": "10s", "kill": "web.1"}, **{"x-sim": {"listen": "8s"}})

    assert "service: web.1 is available" in rows(result, everything=False)


def test_an_update_does_not_count_the_replica_of_a_lost_node() -> None:
    update = {"at": "10s", "update": "web", "image": "web:2"}
    deploy = {
        "mode": "global",
        "update_config": {"delay": "20s"},
        "placement": {"constraints": ["node.role == worker"]},
    }
    first = next(recorded for recorded in run(update, deploy=deploy).trace.of(ev.ContainerStarted) if recorded.at > 1e7)

    text = text_of(run(update, {"at": f"{first.at + 1_000_000}us", "crash": first.event.node}, deploy=deploy))

    assert "1 of 1" in text
    assert "2 of 1" not in text


def test_slot_0_of_a_job_has_one_name() -> None:
    job = {"deploy": {"mode": "replicated-job", "replicas": 3}, "x-sim": {"run": "20s"}}
    node = next(r.event.node for r in run(**job).trace.of(ev.TaskChanged) if r.event.node and not r.event.slot)
    result = run({"at": "8s", "crash": node, "for": "5s"}, **job)

    named = [row.partition(":")[0] for row in rows(result, everything=False) if "web.0" in row]

    assert {"FAULT", "orchestrator", "scheduler", "dispatcher"} <= set(named)
    assert not any(f"web.{name}" in text_of(result) for name in result.scenario.nodes)
    assert "COMPLETE" in explain(result.history, result.verdicts, "", "web.0")


@pytest.mark.parametrize("is_updated", [False, True])
def test_no_tasks_were_moved_back_only_if_none_has_started_there(is_updated: bool) -> None:
    update = [{"at": "60s", "update": "web", "force": True}] * is_updated
    result = run({"at": "10s", "crash": "w1", "for": "30s"}, *update, {"at": "2m", "scale": "web", "replicas": 0})

    assert ("moved back to w1" in rows(result)[-1]) is not is_updated


@pytest.mark.parametrize(
    ("entry", "waits"), [({"partition": "w1"}, False), ({"kill": "web.1"}, False), ({"drain": "w1"}, True)]
)
def test_a_replacement_waits_only_for_an_old_task_that_can_still_stop(entry: dict[str, str], waits: bool) -> None:
    result = run({"at": "10s", **entry}, deploy={"replicas": 3, "restart_policy": {"delay": "0s"}})

    [text, *_] = format_group(table(result, ev.RestartScheduled)[0], result.history)

    assert text.endswith("at once") is not waits


@pytest.mark.parametrize("subject", ["w1", "w1~2"])
def test_the_old_entry_of_a_node_that_joined_again_is_not_the_node(subject: str) -> None:
    result = run({"at": "20s", "leave": "w1"}, {"at": "22s", "join": "w1"}, duration="60s")

    assert [row.kind for row in table(result, NodeDown, OldEntryDown)] == [OldEntryDown]
    assert "READY" in explain(result.history, result.verdicts, "", subject).splitlines()[0]
