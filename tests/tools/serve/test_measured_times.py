"""The estimator recovers the times of a simulated swarm from what `serve` shows, or reports them as unknown."""

import json
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.api.health import first_verdict
from swarmsim.api.specs import HealthConfig
from swarmsim.scenario.compose.measured import read_measured
from swarmsim.scenario.docker_import.inspect_output import InspectedObjects
from swarmsim.scenario.docker_import.task_records import TaskSettings
from swarmsim.scenario.docker_import.times import measure_times
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.times import ContainerTimes, TimeSource
from swarmsim.tools.scripts.testing import ServedSwarm
from tests.support import nightly
from tests.tools.serve.clients import send

#: The seconds between two entries of a history, which is enough for the slowest update.
STEP = 600
ENTRIES: dict[str, dict[str, Any]] = {
    "update": {"update": "app"},
    "kill": {"kill": "app"},
    "node lost": {"crash": "w1"},
    "reboot": {"crash": "w1", "for": "8s"},
    "long reboot": {"crash": "w1", "for": "90s"},
    "power cut": {"crash": ["m1", "w1", "w2"], "for": "20s"},
    "manager restart": {"stop_engine": "m1", "for": "20s"},
    "partition": {"partition": "w1", "for": "120s"},
    "drain": {"drain": "w1"},
    "activate": {"activate": "w1"},
    "scale": {"scale": "app", "replicas": 4},
}


@dataclass
class App:
    listen: int = 24
    stop: int = 4
    grace: int = 30
    interval: int = 2  # 0 for no health check
    start_period: int = 90
    mode: int | str = 2  # the replicas, or `global`
    order: str = "stop-first"
    restart_delay: int = 5
    is_pinned: bool = False
    has_network: bool = True

    def keys(self) -> dict[str, Any]:
        deploy: dict[str, Any] = {"mode": "global"} if self.mode == "global" else {"replicas": self.mode}
        deploy |= {"update_config": {"order": self.order}, "restart_policy": {"delay": f"{self.restart_delay}s"}}
        deploy["placement"] = {"constraints": ["node.hostname == w1" if self.is_pinned else "node.role == worker"]}
        keys = {"image": "app:0", "deploy": deploy, "stop_grace_period": f"{self.grace}s"}
        keys["x-sim"] = {"start": "700ms", "listen": f"{self.listen}s", "stop": f"{self.stop}s"}
        if self.interval:
            periods = {"interval": f"{self.interval}s", "start_period": f"{self.start_period}s"}
            keys["healthcheck"] = {"test": ["CMD", "true"], "retries": 70, **periods}
        return keys | ({"networks": ["inside"]} if self.has_network else {})

    @property
    def start(self) -> float:
        """The true time until a task is running."""
        check = HealthConfig(interval=self.interval * 10**6, start_period=self.start_period * 10**6, retries=70)
        return 0.7 + (first_verdict(check, self.listen * 10**6).after / 1e6 if self.interval else 0)


def estimate(
    app: App, history: list[str], kept: int = 5, clock_error: int = 0, seed: int = 1, on_wall_clock: bool = False
) -> ContainerTimes:
    history = [name for name in history if name != "scale" or app.mode != "global"]
    timeline = [
        {"at": f"{STEP * number}s", "name": f"e{number}", **ENTRIES[name]}
        | ({"image": f"app:{number}"} if name == "update" else {})
        for number, name in enumerate(history, 1)
    ]
    cluster = {"managers": 1, "workers": 2, "swarm": {"task_history_limit": kept}}
    scenario = Scenario(
        cluster=cluster, seed=seed, services={"app": app.keys()}, networks={"inside": {}}, timeline=timeline
    )
    with ServedSwarm(scenario, paused=True) as swarm:
        if not on_wall_clock:
            swarm.run(["true"])  # from the first command on, timestamps follow the simulated time
        swarm.step(f"{max(1, STEP * (len(history) + 1) - 10 - int(swarm.now))}s")
        nodes, services, tasks = (send(swarm, f"GET /{kind}").data for kind in ("nodes", "services", "tasks"))
    wrong = next(node["ID"] for node in nodes if node["Description"]["Hostname"] == "w1")
    for status in (task["Status"] for task in tasks if task.get("NodeID") == wrong):
        status["Timestamp"] = (datetime.fromisoformat(status["Timestamp"]) + timedelta(seconds=clock_error)).isoformat()
    inspected = InspectedObjects()
    inspected.add(json.dumps([nodes, services, tasks]), "dump")
    measured = read_measured(measure_times(inspected).services["app"].keys)
    return ContainerTimes({"measured": measured}, TaskSettings.of(services[0]["Spec"]["TaskTemplate"]).container)


def check_is_right_or_unknown(times: ContainerTimes, app: App) -> None:
    if times.is_start_a_bound:
        assert min(times.start) / 1e6 >= app.start - 1
    elif times.start_source is TimeSource.MEASURED:
        assert [time / 1e6 for time in times.start] == pytest.approx([app.start] * 2, rel=0.1, abs=1)
    if times.stop_source is TimeSource.MEASURED:
        assert [time / 1e6 for time in times.stop] == pytest.approx([min(app.stop, app.grace)] * 2, rel=0.1, abs=1)
        assert times.never_stops == (app.stop > app.grace)


@pytest.mark.parametrize("clock_error", [0, 60, -60])
@pytest.mark.parametrize(
    ("app", "history"),
    [
        (App(), ["update"]),
        (App(order="start-first"), ["update"]),
        (App(mode="global"), ["update"]),
        (App(mode=1, stop=40, grace=15), ["update", "update"]),
        (App(stop=70, grace=90), ["update"]),
        (App(interval=0), ["update"]),
        (App(restart_delay=30), ["update", "kill"]),
        (App(), ["update", "node lost"]),
        (App(mode=1, is_pinned=True), ["update", "long reboot"]),
    ],
)
def test_an_ordinary_history_shows_both_times(app: App, history: list[str], clock_error: int) -> None:
    times = estimate(app, history, clock_error=clock_error)

    assert (times.start_source, times.stop_source) == (TimeSource.MEASURED, TimeSource.MEASURED)
    check_is_right_or_unknown(times, app)


@pytest.mark.parametrize("history", [["drain"], ["drain", "activate"]])
def test_a_drain_shows_both_times(history: list[str]) -> None:
    times = estimate(App(), history)

    assert (times.measured_tasks("start"), times.measured_tasks("stop")) == (2, 1)
    check_is_right_or_unknown(times, App())


def test_a_global_task_after_a_partition_is_not_taken_for_a_drain() -> None:
    app = App(mode="global", stop=12)

    check_is_right_or_unknown(estimate(app, ["partition", "activate"]), app)


def test_a_task_on_a_lost_node_does_not_hide_that_its_clock_is_ahead() -> None:
    check_is_right_or_unknown(estimate(App(), ["node lost"], clock_error=60), App())


def test_a_first_deploy_shows_only_the_start() -> None:
    times = estimate(App(), [])

    assert (times.start_source, times.stop_source) == (TimeSource.MEASURED, TimeSource.ASSUMED)
    check_is_right_or_unknown(times, App())


def test_a_pruned_history_shows_only_the_sum_of_stop_and_start() -> None:
    times = estimate(App(stop=12), ["update"], kept=1)

    assert (times.is_start_a_bound, times.stop_source) == (True, TimeSource.ASSUMED)
    assert (max(times.start) + min(times.stop)) / 1e6 == pytest.approx(App().start + 12, abs=1)


@pytest.mark.parametrize("app", [App(), App(interval=0)])
def test_timestamps_of_a_clock_that_jumped_show_nothing(app: App) -> None:
    assert estimate(app, ["update"], on_wall_clock=True).is_all_assumed


APPS = st.builds(
    App,
    listen=st.integers(0, 60),
    stop=st.integers(0, 60),
    grace=st.sampled_from([5, 10, 30, 90]),
    interval=st.sampled_from([0, 1, 2, 10, 30]),
    start_period=st.sampled_from([0, 20, 90]),
    mode=st.sampled_from([1, 2, 3, "global"]),
    order=st.sampled_from(["stop-first", "start-first"]),
    restart_delay=st.sampled_from([0, 5, 30]),
    is_pinned=st.booleans(),
    has_network=st.booleans(),
)


@pytest.mark.slow
@settings(max_examples=nightly.size(15, 100))
@given(
    app=APPS,
    history=st.lists(st.sampled_from([*ENTRIES, "update", "update"]), max_size=3),
    kept=st.sampled_from([1, 5, 5]),
    clock_error=st.sampled_from([0, 0, 60, -60]),
    seed=st.integers(1, 9),
)
def test_estimates_are_within_a_tenth_or_a_second_or_are_unknown(
    app: App, history: list[str], kept: int, clock_error: int, seed: int
) -> None:
    check_is_right_or_unknown(estimate(app, history, kept, clock_error, seed), app)
