"""What becomes of a node's tasks when its engine ends: without power, killed, or stopped in good order.

moby daemon/daemon.go `restore`, SwarmKit agent/agent.go `Leave` and agent/worker.go `Init`.
"""

from __future__ import annotations

import json
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report import recording
from swarmsim.trace.events import BecameLeader, ContainerExited, ContainerStarted, HostCrashed, TaskChanged

QUICK = {"pull": "0s", "start": "300ms", "stop": "500ms"}


def service(condition: str = "any", **behaviour: Any) -> dict[str, Any]:
    restart = {"condition": condition, "delay": "2s"}
    return {"image": "i", "deploy": {"replicas": 3, "restart_policy": restart}, "x-sim": {**QUICK, **behaviour}}


def run(*timeline: dict[str, Any], managers: int = 1, duration: str = "60s", **services: Any) -> swarmsim.Result:
    """Three nodes, each with one task of every service."""
    cluster = {"managers": managers, "workers": 3 - managers, "engine_start": "0s"}
    return swarmsim.run(
        swarmsim.Scenario(
            cluster=cluster, services=services or {"web": service()}, timeline=list(timeline), duration=duration
        ),
        seed=1,
    )


def ends(result: swarmsim.Result, node: str = "w1") -> dict[str, tuple[str, str, str, str]]:
    """Of each service's first task on the node: its last state, what was desired, its message and error."""
    found: dict[str, tuple[str, str, str, str]] = {}
    for recorded in result.trace.of(TaskChanged):
        e = recorded.event
        if e.node == node and e.generation == 1 and e.action != "REMOVE":
            found[e.service] = (e.now.name, e.desired.name, e.message, e.error.replace(e.task, "ID"))
    return found


def starts(result: swarmsim.Result, name: str, since: int = 10) -> int:
    """How many containers of the service started after that many seconds."""
    return sum(r.event.service == name and r.at > since * 1_000_000 for r in result.trace.of(ContainerStarted))


# ---- a loss of power --------------------------------------------------------------------------------------------
@pytest.mark.parametrize("away", ["2s", "30s"])
def test_after_a_loss_of_power_the_tasks_have_failed_with_255(away: str) -> None:
    """Also where the node had been DOWN: the agent looks for its containers before it has a session."""
    result = run({"at": "10s", "crash": "w1", "for": away})

    assert ends(result) == {"web": ("FAILED", "SHUTDOWN", "started", "task: non-zero exit (255)")}
    assert starts(result, "web") == 1


def test_a_task_that_waits_on_a_node_outlives_its_loss_of_power() -> None:
    """It is READY, for its restart delay is not over: its container is on the disk, and is started in the end."""
    slow = service()
    slow["deploy"]["restart_policy"]["delay"] = "10s"
    result = run(
        {"at": "10s", "kill": "web.1"},
        {"at": "kill + 2s", "crash": "workers", "for": "1s", "name": "cut"},
        web={**slow, "deploy": {**slow["deploy"], "replicas": 1, "placement": {"constraints": ["node.role==worker"]}}},
    )

    assert [r.event.name for r in result.trace.of(ContainerStarted)] == ["web.1", "web.1"]
    assert [r.event.why for r in result.trace.of(ContainerExited)] == ["killed"]


# ---- an engine that dies ----------------------------------------------------------------------------------------
@pytest.mark.parametrize("how", ["process", "engine"])
def test_what_an_engine_that_died_left_running_is_stopped_and_restarted_by_its_policy(how: str) -> None:
    """The exit code of that stop is what the restart condition sees: 0 is COMPLETE, 143 is FAILED."""
    result = run(
        {"at": "10s", "crash": "w1", "how": how, "for": "3s"},
        any=service(),
        calm=service("on-failure", stop_exit=0),
        once=service("none"),
    )

    failed = ("FAILED", "SHUTDOWN", "started", "task: non-zero exit (143)")
    assert ends(result) == {"any": failed, "calm": ("COMPLETE", "SHUTDOWN", "finished", ""), "once": failed}
    assert [starts(result, name) for name in ("any", "calm", "once")] == [1, 0, 0]
    assert {r.at for r in result.trace.of(ContainerExited)} == {13_500_000}


def test_containers_of_a_dead_engine_run_on_beside_those_that_replace_them() -> None:
    result = run({"at": "10s", "crash": "w1", "how": "process"}, duration="40s")

    assert list(result.trace.of(ContainerExited)) == []
    assert starts(result, "web") == 1


def test_power_that_goes_after_the_engine_takes_the_containers_along() -> None:
    result = run(
        {"at": "10s", "crash": "w1", "how": "process", "name": "killed"},
        {"at": "15s", "crash": "w1", "name": "cut"},
        duration="20s",
    )

    assert [(r.at, r.event.code, r.event.why) for r in result.trace.of(ContainerExited)] == [(15_000_000, 255, "crash")]


# ---- an engine that is stopped ----------------------------------------------------------------------------------
def test_an_engine_that_is_back_in_time_has_lost_its_containers() -> None:
    """The managers think that the tasks run; they fail, and are replaced after the restart delay."""
    result = run({"at": "10s", "stop_engine": "w1", "for": "3s"})

    assert [(r.at, r.event.why) for r in result.trace.of(ContainerExited)] == [(10_500_000, "stopped")]
    task = next(r.event for r in result.trace.of(ContainerExited)).name
    assert ends(result) == {"web": ("FAILED", "SHUTDOWN", "started", f"No such container: {task}.ID")}
    (_, *_, again) = result.trace.of(ContainerStarted)
    assert 15_300_000 < again.at < 16_000_000


def test_tasks_of_an_engine_that_was_away_for_longer_end_as_shut_down() -> None:
    """The node was DOWN, and its tasks replaced elsewhere: the agent, which knows nothing of them, is told to stop."""
    result = run({"at": "10s", "stop_engine": "w1", "for": "40s"})

    assert ends(result) == {"web": ("SHUTDOWN", "SHUTDOWN", "shutdown", "")}
    assert starts(result, "web") == 1


def test_a_leader_whose_engine_is_stopped_does_not_hand_over() -> None:
    """An election timeout passes, as after a crash."""
    result = run({"at": "10s", "stop_engine": "leader", "for": "30s"}, managers=3)

    elected = [r.at / 1e6 for r in result.trace.of(BecameLeader)]
    assert len(elected) == 1
    assert elected[0] > 15


def test_an_engine_is_stopped_and_started_by_hand_in_a_notebook() -> None:
    swarm = swarmsim.Cluster(managers=1, workers=1)
    swarm.create("web", image="i", replicas=2, x_sim=QUICK)
    swarm.run_until(lambda: swarm.running("web") == 2)
    swarm.stop_engine("w1")
    swarm.run_for("1s")
    assert swarm.running("web") == 1

    swarm.start("w1")
    swarm.run_until(lambda: swarm.running("web") == 2, within="20s")

    assert "No such container: web." in swarm.service_ps("web")


def test_an_engine_starts_when_its_containers_have_stopped() -> None:
    """`systemctl stop docker` takes as long as they do."""
    result = run({"at": "10s", "stop_engine": "w1", "for": "1s"}, web=service(stop="6s"))

    registered = next(r.at for r in result.trace.of(TaskChanged) if r.event.now.name == "FAILED")
    assert 16_000_000 < registered < 17_000_000


def test_an_engine_that_is_off_already_cannot_be_stopped() -> None:
    """It stays off until both faults are over."""
    result = run({"at": "10s", "crash": "w1", "for": "5s"}, {"at": "12s", "stop_engine": "w1", "for": "20s"})

    assert [r.event.how for r in result.trace.of(HostCrashed)] == ["power"]
    assert next(r.at for r in result.trace.of(ContainerStarted) if r.at > 10_000_000) > 20_000_000


def test_recordings_say_how_an_engine_ended() -> None:
    result = run(
        {"at": "10s", "crash": "w1", "for": "1s", "name": "a"},
        {"at": "20s", "crash": "w1", "how": "process", "for": "1s", "name": "b"},
        {"at": "30s", "stop_engine": "w1", "for": "1s", "name": "c"},
    )

    rows = [json.loads(line) for line in recording.lines(result.trace, "x")]
    marks = [(r["what"], r.get("how")) for r in rows if r["ev"] == "mark" and r.get("node") == "w1"]
    back = ("start-node", None)
    assert marks == [
        ("stop-node", "power"),
        back,
        ("stop-node", "process"),
        back,
        ("stop-node", "graceful"),
        back,
    ]


@pytest.mark.parametrize("said", [{"missing": {"w1": "./data"}}, {"paths": {"m1": "./data", "w2": ["./data/site"]}}])
def test_a_task_whose_bind_source_a_node_lacks_goes_elsewhere_in_the_end(said: dict[str, Any]) -> None:
    """REJECTED there until the node has failed it too often."""
    bound = service(**said)
    bound["volumes"] = ["./data/site:/site"]
    bound["deploy"]["restart_policy"]["delay"] = "1s"
    result = run(web=bound)

    error = 'invalid mount config for type "bind": bind source path does not exist: '
    state, _, message, text = ends(result)["web"]
    assert (state, message, text.startswith(error)) == ("REJECTED", "preparing", True)
    running = [r.event.node for r in result.trace.of(ContainerStarted)]
    assert len(running) == 3
    assert "w1" not in running
