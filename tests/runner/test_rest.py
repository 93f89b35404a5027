"""A run without `duration` goes on until the swarm is at rest, and `steady` does not wait for a job to complete."""

from typing import Any

import pytest

import swarmsim

Data = dict[str, Any]
SECOND = 1_000_000
CLUSTER = {"managers": 1, "workers": 3, "nodes": {"m1": {"availability": "drain"}}}
UPDATE = {"at": "steady + 5s", "update": "web", "image": "web:2"}
COMPLETED = {"service": "web", "update": "completed"}


def run(deploy: Data, *timeline: Data, x_sim: Data | None = None, **keys: Any) -> swarmsim.Result:
    services = {"web": {"image": "web:1", "deploy": deploy, "x-sim": x_sim or {}}}
    keys = {"cluster": CLUSTER, "services": services, "timeline": list(timeline), "strict": True} | keys
    return swarmsim.run(swarmsim.Scenario(**keys), gossip=False)


@pytest.mark.parametrize("delay", ["90s", "2h"])
@pytest.mark.parametrize("mode", [{"replicas": 2}, {"mode": "global"}], ids=str)
def test_a_run_waits_for_an_update_that_is_still_monitored(mode: Data, delay: str) -> None:
    assert run(mode | {"update_config": {"delay": delay}}, UPDATE, expect=[COMPLETED]).passed


@pytest.mark.slow
def test_a_crash_loop_does_not_end_the_wait_for_another_service() -> None:
    web = {"image": "web:1", "deploy": {"replicas": 2, "update_config": {"delay": "10m"}}}
    services = {"web": web, "loop": {"image": "loop:1", "x-sim": {"run": "2s", "exit": 1}}}

    assert run({}, UPDATE, services=services, expect=[COMPLETED]).verdicts[0].passed


def test_a_trigger_waits_for_an_update_that_is_still_monitored() -> None:
    result = run({"replicas": 2, "update_config": {"delay": "90s"}}, UPDATE, {"when": COMPLETED, "kill": "web.1"})

    assert result.passed
    assert result.history.entries.began["kill"] > 270 * SECOND


def test_a_slow_update_that_is_rolled_back_late_converges_in_time() -> None:
    deploy = {"replicas": 2, "update_config": {"delay": "2m", "failure_action": "rollback"}}

    result = run(deploy | {"rollback_config": {"delay": "2m"}}, UPDATE | {"x-sim": {"run": "110s", "exit": 1}})

    assert (result.state, result.outcome) == ("PASS", "recovered")


@pytest.mark.parametrize("seed", [1, 8])
def test_a_run_waits_for_a_worker_that_can_still_reconnect(seed: int) -> None:
    timeline = [{"at": "10s", "crash": "m2..m3"}, {"at": "200s", "init_swarm": "m1", "force_new_cluster": True}]
    expect = [{"service": "web", "running": 5}, {"node": "workers", "state": "ready"}]

    assert run({"replicas": 5}, *timeline, cluster={"managers": 3, "workers": 2}, expect=expect, seed=seed).passed


@pytest.mark.parametrize(("length", "state"), [({}, "FAIL"), ({"for": "20m"}, "PASS")], ids=["for good", "for a while"])
def test_a_run_waits_for_a_start_on_a_frozen_node_only_if_the_freeze_ends(length: Data, state: str) -> None:
    on_w1 = {"placement": {"constraints": ["node.hostname == w1"]}}
    freeze = {"at": "6s", "freeze": "w1", **length}

    result = run(on_w1, freeze, x_sim={"start": "10s"}, expect=[{"service": "web", "tasks": 1, "state": "running"}])

    assert result.verdicts[0].state == state
    assert result.ended_at < 3600 * SECOND


def test_a_run_does_not_wait_for_a_worker_that_is_cut_off() -> None:
    assert run({"replicas": 3}, {"at": "10s", "partition": "w1"}).ended_at < 90 * SECOND


@pytest.mark.parametrize(("running", "state"), [(0, "PASS"), (1, "FAIL")])
@pytest.mark.parametrize("policy", [{"condition": "none"}, {"max_attempts": 3}], ids=str)
def test_a_run_waits_for_the_last_exit_that_the_policy_allows(policy: Data, running: int, state: str) -> None:
    result = run({"restart_policy": policy}, x_sim={"run": "5m"}, expect=[{"service": "web", "running": running}])

    assert result.verdicts[0].state == state


@pytest.mark.parametrize("policy", [{}, {"max_attempts": 2, "window": "1s"}], ids=str)
@pytest.mark.parametrize("x_sim", [{"run": "5s", "exit": 1}, {"run": "5s"}, {"fail": "start"}], ids=str)
def test_a_swarm_that_never_rests_still_ends(x_sim: Data, policy: Data) -> None:
    assert run({"restart_policy": policy}, x_sim=x_sim).ended_at < 90 * SECOND


@pytest.mark.parametrize(("period", "state"), [({}, "UNKNOWN"), ({"until": "1m"}, "PASS")], ids=str)
def test_a_count_of_starts_is_untested_if_the_run_ends_before_the_first_crash(period: Data, state: str) -> None:
    result = run({}, x_sim={"run": "20s", "exit": 1}, expect=[{"service": "web", "started": "..8", **period}])

    assert result.verdicts[0].state == state


def test_a_run_lasts_for_the_bound_that_the_scenario_sets() -> None:
    result = run({"placement": {"constraints": ["node.role == manager"]}}, expect=[{"convergence": "10m"}])

    assert result.verdicts[0].state == "FAIL"


@pytest.mark.parametrize(("crash_at", "outcome"), [("10s", "limitation"), ("1m", "recovered")])
def test_an_update_that_waits_for_ever_in_its_last_batch_has_not_recovered(crash_at: str, outcome: str) -> None:
    result = run({"replicas": 3}, UPDATE, {"at": f"update + {crash_at}", "crash": "w1"})

    assert (result.outcome, result.passed) == (outcome, outcome == "recovered")


@pytest.mark.parametrize(("limit", "state"), [("1m", "FAIL"), ("21m", "PASS")])
@pytest.mark.parametrize("mode", ["replicated-job", "global-job"])
def test_a_swarm_is_steady_while_its_job_runs(mode: str, limit: str, state: str) -> None:
    expect = [{"service": "web", "completed": "1..", "within": limit, "after": "steady"}]

    assert run({"mode": mode}, x_sim={"run": "20m"}, expect=expect).state == state


def test_a_fault_soon_after_steady_hits_a_job() -> None:
    job, crash = {"mode": "replicated-job", "replicas": 3}, {"at": "steady + 5s", "crash": "w1"}

    result = run(job, crash, x_sim={"run": "1m", "start": "1s..20s"})

    assert result.judgement.name == "job-waits-for-node"
    assert result.history.services.by_name["web"].running.at(result.history.entries.steady_at) == 3


@pytest.mark.parametrize("x_sim", [{}, {"pull": "30s"}, {"start": "20s"}, {"stop": "8s"}], ids=str)
@pytest.mark.parametrize("replicas", [1, 4])
def test_a_run_waits_for_the_scaling_of_a_service_with_a_run_time(replicas: int, x_sim: Data) -> None:
    scale, expect = {"at": "60s", "scale": "web", "replicas": replicas}, [{"service": "web", "running": replicas}]

    result = run({"replicas": 2}, scale, x_sim=x_sim | {"run": "1h"}, expect=expect, strict=False)

    assert result.passed
    assert result.ended_at < 120 * SECOND


@pytest.mark.parametrize(("run_time", "at"), [("1h", "60s"), ("2m", "200s")])
@pytest.mark.parametrize(("period", "state"), [({"from": "drain"}, "FAIL"), ({"at": "end"}, "PASS")])
def test_a_run_waits_for_the_drain_of_a_service_with_a_run_time(
    period: Data, state: str, run_time: str, at: str
) -> None:
    x_sim, expect = (
        {"run": run_time, "start": "20s", "accept": "crash-loop"},
        [{"service": "web", "running": 4, **period}],
    )

    assert run({"replicas": 4}, {"at": at, "drain": "w1"}, x_sim=x_sim, expect=expect, strict=False).state == state


def test_a_run_does_not_wait_for_the_exit_of_a_container_that_cannot_be_told_to_stop() -> None:
    assert run({"replicas": 3}, {"at": "30s", "partition": "w1"}, x_sim={"run": "1h"}).ended_at < 200 * SECOND


def test_a_run_does_not_wait_for_a_restart_that_follows_an_exit() -> None:
    deploy, pause = {"restart_policy": {"delay": "5m"}}, {"at": "30s", "pause": "m1"}

    assert run(deploy, pause, x_sim={"run": "10s"}).ended_at < 60 * SECOND


@pytest.mark.parametrize(
    ("raft", "step"),
    [
        ({}, {"change_members": "leader", "drop": "leader"}),
        ({"heartbeat": "5s"}, {"campaign": "m3"}),
        (
            {"rules": "paper", "tick": "clock", "election": "8s..16s", "heartbeat": "5s"},
            {"set_timer": "m3", "left": "2s"},
        ),
    ],
    ids=str,
)
def test_a_run_waits_for_the_election_that_a_step_causes(raft: Data, step: Data) -> None:
    cluster = {"only": "raft", "managers": 3, "raft": raft}
    keys = {"cluster": cluster, "timeline": [{"at": "41s", **step}], "expect": [{"leader_changes": "1.."}]}

    assert swarmsim.run(swarmsim.Scenario(**keys)).passed


@pytest.mark.parametrize("seed", range(1, 5))
def test_a_run_waits_for_a_demoted_leader_to_return_as_a_worker(seed: int) -> None:
    result = run({}, {"at": "10s", "demote": "leader"}, cluster={"managers": 3, "workers": 1}, seed=seed)

    assert result.outcome == "recovered"
