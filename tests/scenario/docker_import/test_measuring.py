"""Times are measured from the tasks of a real swarm, and only from timestamps that hold."""

import copy
import cProfile
import json
from datetime import datetime, timedelta
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.api.health import Health, first_verdict, last_passing_probe
from swarmsim.api.specs import HealthConfig
from swarmsim.scenario.compose.measured import read_measured
from swarmsim.scenario.docker_import.inspect_output import InspectedObjects
from swarmsim.scenario.docker_import.samples import NotUsed, SwarmHistory
from swarmsim.scenario.docker_import.task_records import TaskRecords
from swarmsim.scenario.docker_import.times import SwarmTimes, measure_times
from tests.real.task_histories import READY, STEPS, STOP, dump, tasks_of
from tests.support import nightly

Objects = list[dict[str, Any]]


def inspected(objects: Objects) -> InspectedObjects:
    result = InspectedObjects()
    result.add(json.dumps(objects), "dump")
    return result


def measure(objects: Objects) -> SwarmTimes:
    return measure_times(inspected(objects))


def keys(objects: Objects) -> dict[str, Any]:
    return {name.removeprefix("shop_"): times.keys for name, times in measure(objects).services.items()}


def later(timestamp: str, seconds: float) -> str:
    return (datetime.fromisoformat(timestamp) + timedelta(seconds=seconds)).isoformat()


def longest_start(measured: dict[str, Any]) -> float:
    times = read_measured(measured)
    return float(max(times["start"]) + max(times.get("listen", (0,)))) / 1e6


@pytest.mark.parametrize("step", STEPS[:-1])
def test_no_wait_of_a_real_history_counts_as_a_start_or_a_stop(step: str) -> None:
    measured = keys(dump(step))

    assert sum("start" in times for times in measured.values()) >= 4
    for name, times in measured.items():
        if "start" in times:
            assert READY[name] <= longest_start(times) <= READY[name] + 10, name
        if "stop" in times and name != "stubborn":
            assert all(STOP <= time / 1e6 <= STOP + 3 for time in read_measured(times)["stop"]), name


def test_an_update_shows_every_start_and_stop_and_who_is_killed() -> None:
    measured = keys(dump("update"))

    replicas = {"web": 3, "pinned": 1, "agent": 4, "first": 2, "stubborn": 2, "plain": 2}
    assert {name: (times["starts"], times["stops"]) for name, times in measured.items()} == {
        name: (count, count) for name, count in replicas.items()
    }
    assert [name for name, times in measured.items() if times["stop"] == "never"] == ["stubborn"]
    assert [name for name, times in measured.items() if "listen" not in times] == ["plain"]


def test_one_container_that_stops_by_itself_means_that_they_are_not_always_killed() -> None:
    objects = dump("update")
    stopped = next(task for task in tasks_of(objects, "stubborn") if task["Status"]["State"] == "shutdown")
    stopped["Status"]["ContainerStatus"]["ExitCode"] = 0

    assert keys(objects)["stubborn"]["stop"] != "never"


def test_a_first_start_without_a_health_check_is_not_used() -> None:
    plain = measure(dump("first-deploy")).services["shop_plain"]

    assert (plain.keys, plain.not_used) == ({"start_with_pull": "6.5s"}, {NotUsed.PULL: 2})


def test_a_timestamp_that_a_reconnect_has_overwritten_is_not_used() -> None:
    pinned = measure(dump("leader-change")).services["shop_pinned"]

    assert "start" not in pinned.keys
    assert pinned.not_used == {NotUsed.RECONNECTED: 1}


def test_the_end_of_an_update_shows_a_start_that_a_reconnect_has_overwritten() -> None:
    objects = dump("update")
    before = keys(objects)["pinned"]
    for task in (task for task in tasks_of(objects) if task["Status"]["State"] == "running"):
        task["UpdatedAt"] = task["Status"]["Timestamp"] = later(task["UpdatedAt"], 25)
        task["Status"]["ContainerStatus"]["ExitCode"] = -1

    after = keys(objects)

    assert longest_start(after["pinned"]) == pytest.approx(longest_start(before), abs=0.3)
    assert "start" not in after["agent"]  # with a parallelism of 2, any task may have been the last


def test_a_pruned_history_gives_an_upper_bound_unless_the_order_is_start_first() -> None:
    measured = keys(dump("history-limit-1"))

    assert [name for name, times in measured.items() if not times.get("with_stop")] == ["first"]
    assert not any("stop" in times for times in measured.values())
    assert READY["web"] + STOP - 1 <= longest_start(measured["web"]) <= READY["web"] + STOP + 3


@pytest.mark.slow
@pytest.mark.parametrize("error", [-60, 60, -5, 3600])
@pytest.mark.parametrize("step", ["first-deploy", "update"])
def test_a_wrong_clock_is_corrected_and_reported(step: str, error: int) -> None:
    objects = dump(step)
    right = keys(objects)
    node = next(item["ID"] for item in objects if item.get("Description", {}).get("Hostname") == "w1")
    for task in (task for task in tasks_of(objects) if task["NodeID"] == node):
        task["Status"]["Timestamp"] = later(task["Status"]["Timestamp"], error)

    assert keys(objects) == right
    assert measure(objects).clock_errors == {"w1": pytest.approx(-error * 1e6, abs=2e5)}
    assert ("ahead" if error > 0 else "behind") in next(measure(objects).notes({}))


def test_a_later_write_to_every_task_changes_no_time() -> None:
    objects = dump("update")
    right = keys(objects)
    written_at = later(max(task["UpdatedAt"] for task in tasks_of(objects)), 45)
    for task in tasks_of(objects):
        task["UpdatedAt"] = written_at

    for name, times in keys(objects).items():
        assert longest_start(times) == pytest.approx(longest_start(right[name]), abs=0.3)


def test_a_task_that_waited_for_its_node_is_not_used() -> None:
    objects = dump("first-deploy")
    [task] = tasks_of(objects, "pinned")
    task["UpdatedAt"] = task["Status"]["Timestamp"] = later(task["UpdatedAt"], 40)
    next(item for item in objects if item.get("ID") == task["NodeID"])["UpdatedAt"] = later(task["CreatedAt"], 40)

    assert measure(objects).services["shop_pinned"].not_used == {NotUsed.UNEXPLAINED: 1}


BAD = [None, "", "soon", 5, [], "0001-01-01T00:00:00Z", "2099-01-01T00:00:00Z", "2001-01-01T00:00:00Z", "2026-12-28"]


@pytest.mark.slow
@pytest.mark.parametrize("field", ["CreatedAt", "UpdatedAt", "Timestamp"])
@pytest.mark.parametrize("value", BAD, ids=str)
def test_a_bad_timestamp_is_not_used_and_is_reported(field: str, value: Any) -> None:
    objects = dump("update")
    for task in tasks_of(objects, "pinned"):
        (task["Status"] if field == "Timestamp" else task)[field] = value

    times = measure(objects)

    assert times.services["shop_pinned"].keys == {}
    assert "of pinned" in "".join(times.notes({"shop_pinned": "pinned"}))
    assert times.services["shop_web"].keys == keys(dump("update"))["web"]


@pytest.mark.slow
@settings(max_examples=nightly.size(50, 150))
@given(step=st.sampled_from(STEPS), data=st.data())
def test_no_timestamps_give_an_error_or_a_negative_time(step: str, data: st.DataObject) -> None:
    objects = dump(step)
    owners = [part for item in objects for part in (item, item.get("Status"), item.get("UpdateStatus")) if part]
    places = [(owner, key) for owner in owners for key in owner if key.endswith(("At", "Timestamp"))]
    for index in data.draw(st.lists(st.integers(0, len(places) - 1), max_size=30, unique=True)):
        owner, key = places[index]
        owner[key] = data.draw(st.sampled_from(BAD) | st.integers(-90, 90).map(lambda s, t=owner[key]: later(t, s)))

    for measured in keys(objects).values():
        assert all(min(times) >= 0 for times in read_measured(measured).values() if isinstance(times, tuple))


@given(
    check=st.builds(
        HealthConfig, interval=st.integers(1, 9), start_period=st.integers(0, 30), retries=st.integers(1, 5)
    ),
    until=st.integers(0, 99),
)
def test_the_last_passing_probe_is_that_of_a_search_through_all_ages(check: HealthConfig, until: int) -> None:
    check = HealthConfig((), check.interval, None, check.start_period, 4, check.retries)
    verdicts = [first_verdict(check, age) for age in range(100)]
    passing = [verdict.after for verdict in verdicts if verdict.health is Health.HEALTHY and verdict.after <= until]

    assert last_passing_probe(check, until) == max(passing, default=verdicts[0].after)


def with_copies(objects: Objects, count: int) -> Objects:
    """Give each replicated service `count` times as many slots."""
    tasks = [task for task in tasks_of(objects) if task.get("Slot")]
    copies = [
        copy.copy(task) | {"ID": f"{task['ID']}{number}", "Slot": task["Slot"] + 10 * number}
        for number in range(1, count)
        for task in tasks
    ]
    return objects + copies


@pytest.mark.slow
def test_function_calls_grow_linearly_with_the_tasks() -> None:
    def calls(count: int) -> int:
        objects = inspected(with_copies(dump("update"), count))
        with cProfile.Profile() as profile:
            measure_times(objects)
        return sum(entry.callcount for entry in profile.getstats())

    assert calls(40) <= 4 * calls(10)


def test_a_start_during_which_the_clock_has_jumped_is_not_used() -> None:
    objects = dump("update")
    task = next(task for task in tasks_of(objects, "pinned") if task["Status"]["State"] == "running")
    task["Status"]["Timestamp"] = later(task["Status"]["Timestamp"], -3)

    assert "start" not in keys(objects)["pinned"]


def test_a_start_after_a_stop_that_outlasted_its_grace_period_is_not_used() -> None:
    objects = dump("update")
    for task in tasks_of(objects, "pinned"):
        task["UpdatedAt"] = task["Status"]["Timestamp"] = later(task["UpdatedAt"], 25)

    assert "start" not in keys(objects)["pinned"]


def test_the_stop_of_a_version_that_was_rolled_back_is_not_used() -> None:
    objects = dump("update")
    service = next(item for item in objects if item.get("Spec", {}).get("Name") == "shop_pinned")
    service["UpdateStatus"]["State"] = "rollback_completed"

    assert "stop" not in keys(objects)["pinned"]


@pytest.mark.parametrize(("state", "is_change"), [("shutdown", False), ("running", True)])
def test_a_node_that_only_gave_back_the_address_of_a_stopped_task_has_not_changed(state: str, is_change: bool) -> None:
    objects = inspected(dump("update")).objects
    task = next(task for task in objects["task"] if task["Status"]["State"] == state and not task["Slot"])
    node = next(node for node in objects["node"] if node["ID"] == task["NodeID"])
    node["UpdatedAt"] = task["UpdatedAt"]

    history = SwarmHistory(TaskRecords([task], [node]), [node])

    assert (history.nodes[node["ID"]].changed_at is not None) is is_change
