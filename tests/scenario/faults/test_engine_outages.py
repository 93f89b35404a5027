"""What happens to a node's tasks when its engine loses power, is killed, or is stopped gracefully.

moby daemon/daemon.go `restore`, SwarmKit agent/agent.go `Leave` and agent/worker.go `Init`.
"""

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
    """Run three nodes, each with one task of every service."""
    cluster = {"managers": managers, "workers": 3 - managers, "engine_start": "0s"}
    return swarmsim.run(
        swarmsim.Scenario(
            cluster=cluster, services=services or {"web": service()}, timeline=list(timeline), duration=duration
        ),
        seed=1,
    )


def final_states(result: swarmsim.Result, node: str = "w1") -> dict[str, tuple[str, str, str, str]]:
    """Return the final state, desired state, message and error of each service's first task on the node."""
    by_service: dict[str, tuple[str, str, str, str]] = {}
    for recorded in result.trace.of(TaskChanged):
        e = recorded.event
        if e.node == node and e.generation == 1 and e.action != "REMOVE":
            by_service[e.service] = (e.now.name, e.desired.name, e.message, e.error.replace(e.task, "ID"))
    return by_service


def starts(result: swarmsim.Result, name: str, since: int = 10) -> int:
    """Count the containers of the service that started after `since` seconds."""
    return sum(r.event.service == name and r.at > since * 1_000_000 for r in result.trace.of(ContainerStarted))


# ---- a loss of power --------------------------------------------------------------------------------------------
@pytest.mark.parametrize("downtime", ["2s", "30s"])
def test_after_a_loss_of_power_the_tasks_have_failed_with_255(downtime: str) -> None:
    """This also holds if the node was DOWN, because the agent looks for its containers before it has a session."""
    result = run({"at": "10s", "crash": "w1", "for": downtime})

    assert final_states(result) == {"web": ("FAILED", "SHUTDOWN", "started", "task: non-zero exit (255)")}
    assert starts(result, "web") == 1


def test_a_ready_task_survives_a_power_loss_of_its_node() -> None:
    """The task is waiting for its restart delay. Its container is on disk, and is eventually started."""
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
def test_containers_left_by_a_dead_engine_are_stopped_and_follow_their_restart_policy(how: str) -> None:
    """The exit code of that stop is what the restart condition sees: 0 is COMPLETE, 143 is FAILED."""
    result = run(
        {"at": "10s", "crash": "w1", "how": how, "for": "3s"},
        any=service(),
        calm=service("on-failure", stop_exit=0),
        once=service("none"),
    )

    failed = ("FAILED", "SHUTDOWN", "started", "task: non-zero exit (143)")
    assert final_states(result) == {"any": failed, "calm": ("COMPLETE", "SHUTDOWN", "finished", ""), "once": failed}
    assert [starts(result, name) for name in ("any", "calm", "once")] == [1, 0, 0]
    assert {r.at for r in result.trace.of(ContainerExited)} == {13_500_000}


def test_containers_of_a_dead_engine_keep_running_alongside_their_replacements() -> None:
    result = run({"at": "10s", "crash": "w1", "how": "process"}, duration="40s")

    assert list(result.trace.of(ContainerExited)) == []
    assert starts(result, "web") == 1


def test_a_power_loss_after_an_engine_crash_kills_the_containers() -> None:
    result = run(
        {"at": "10s", "crash": "w1", "how": "process", "name": "killed"},
        {"at": "15s", "crash": "w1", "name": "cut"},
        duration="20s",
    )

    assert [(r.at, r.event.code, r.event.why) for r in result.trace.of(ContainerExited)] == [(15_000_000, 255, "crash")]


# ---- an engine that is stopped ----------------------------------------------------------------------------------
def test_tasks_fail_if_a_stopped_engine_returns_before_its_node_is_down() -> None:
    """The managers think that the tasks run; they fail, and are replaced after the restart delay."""
    result = run({"at": "10s", "stop_engine": "w1", "for": "3s"})

    assert [(r.at, r.event.why) for r in result.trace.of(ContainerExited)] == [(10_500_000, "stopped")]
    task = next(r.event for r in result.trace.of(ContainerExited)).name
    assert final_states(result) == {"web": ("FAILED", "SHUTDOWN", "started", f"No such container: {task}.ID")}
    (_, *_, again) = result.trace.of(ContainerStarted)
    assert 15_300_000 < again.at < 16_000_000


def test_tasks_end_as_shutdown_if_a_stopped_engine_returns_after_its_node_is_down() -> None:
    """The tasks were replaced elsewhere. The agent has no record of them, and is asked to shut them down."""
    result = run({"at": "10s", "stop_engine": "w1", "for": "40s"})

    assert final_states(result) == {"web": ("SHUTDOWN", "SHUTDOWN", "shutdown", "")}
    assert starts(result, "web") == 1


def test_a_leader_whose_engine_is_stopped_does_not_hand_over() -> None:
    """An election timeout passes, as after a crash."""
    result = run({"at": "10s", "stop_engine": "leader", "for": "30s"}, managers=3)

    elected = [r.at / 1e6 for r in result.trace.of(BecameLeader)]
    assert len(elected) == 1
    assert elected[0] > 15


def test_a_notebook_can_stop_and_start_an_engine() -> None:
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
    """`systemctl stop docker` waits for the containers to stop."""
    result = run({"at": "10s", "stop_engine": "w1", "for": "1s"}, web=service(stop="6s"))

    registered = next(r.at for r in result.trace.of(TaskChanged) if r.event.now.name == "FAILED")
    assert 16_000_000 < registered < 17_000_000


def test_an_engine_that_is_off_already_cannot_be_stopped() -> None:
    """The engine stays off until both faults have ended."""
    result = run({"at": "10s", "crash": "w1", "for": "5s"}, {"at": "12s", "stop_engine": "w1", "for": "20s"})

    assert [r.event.how for r in result.trace.of(HostCrashed)] == ["power"]
    assert next(r.at for r in result.trace.of(ContainerStarted) if r.at > 10_000_000) > 20_000_000


def test_recordings_show_how_an_engine_stopped() -> None:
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


@pytest.mark.parametrize(
    "behaviour", [{"missing": {"w1": "./data"}}, {"paths": {"m1": "./data", "w2": ["./data/site"]}}]
)
def test_a_task_whose_bind_source_is_missing_on_a_node_eventually_moves_elsewhere(behaviour: dict[str, Any]) -> None:
    """Tasks are REJECTED on that node until it has failed too often."""
    bound = service(**behaviour)
    bound["volumes"] = ["./data/site:/site"]
    bound["deploy"]["restart_policy"]["delay"] = "1s"
    result = run(web=bound)

    error = 'invalid mount config for type "bind": bind source path does not exist: '
    state, _, message, text = final_states(result)["web"]
    assert state == "REJECTED"
    assert message == "preparing"
    assert text.startswith(error)
    running = [r.event.node for r in result.trace.of(ContainerStarted)]
    assert len(running) == 3
    assert "w1" not in running
