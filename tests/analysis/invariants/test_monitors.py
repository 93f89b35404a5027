"""The monitors detect misbehavior during a run when a rule is off, and raise no false alarms with all rules on."""

import pytest

import swarmsim
from swarmsim.tools.explore.search import run_with_invariants


@pytest.mark.parametrize(
    ("rule", "kind"),
    [
        ("restart-delay", "restart-too-soon"),
        ("stop-before-start", "restart-overlaps"),
        ("max-attempts", "too-many-restarts"),
        ("dirty-slots", "healthy-task-replaced"),
        ("fault-penalty", "placed-on-failing-node"),
        ("heartbeat-grace", "node-down-too-soon"),
        ("unknown-grace", "node-down-too-soon"),
        ("pre-vote", "no-pre-vote"),
        ("random-timeouts", "split-votes"),
    ],
)
def test_monitor_ends_the_run_only_if_its_rule_is_off(rule: str, kind: str) -> None:
    scenario = swarmsim.load(f"scenarios/ablation/{rule}.yaml")

    without = run_with_invariants(scenario, 1)

    assert without.violations[0].kind == kind
    assert without.trace[without.violations[0].cause].at == without.violations[0].at == without.ended_at
    assert without.why_ended == "enough was seen"
    assert not run_with_invariants(scenario.but(without=None), 1).early_violations


def test_restart_delay_may_start_before_a_frozen_leader_records_it() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 3},
        services={"web": {"image": "web:1", "deploy": {"replicas": 4}}},
        timeline=[
            {"at": "40s", "kill": "web.1"},
            {"at": "40s", "when": {"event": "TaskChanged", "count": 1}, "freeze": "leader", "for": "2s"},
        ],
    )

    assert not run_with_invariants(scenario, 1).early_violations


def test_thawed_leader_may_mark_nodes_down_by_its_old_heartbeats() -> None:
    """The new leader has marked these nodes UNKNOWN, which would give them twice the time."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 3, "workers": 2}, timeline=[{"at": "12s", "freeze": "leader", "for": "23s"}]
    )

    assert not any(run_with_invariants(scenario, seed).early_violations for seed in range(1, 9))


def test_failures_from_before_a_service_update_do_not_count_against_a_node() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1},
        services={"web": {"image": "web:1", "deploy": {"replicas": 10}}},
        timeline=[
            {"at": "40s", "join": "n1"},  # which has no task that could fail
            {"at": "50s", "update": "web", "image": "web:2"},
            {"at": "50050ms", "kill": "web"},
        ],
    )

    assert not run_with_invariants(scenario, 1).early_violations


ROLLS_BACK = {"replicas": 5, "update_config": {"failure_action": "rollback"}}


def test_worker_may_have_been_connected_through_a_manager_that_loses_power() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 2, "workers": 1},
        timeline=[
            {"at": "140ms", "activate": "m2"},
            {"at": "100ms", "when": {"event": "NodeChanged", "count": 1}, "crash": "m2", "for": "10s"},
        ],
    )

    assert not run_with_invariants(scenario, 10529).early_violations


def test_update_may_start_tasks_that_are_waiting_for_their_restart_delay() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1},
        services={"web": {"image": "web:1", "deploy": ROLLS_BACK, "ports": ["8080:80"]}},
        timeline=[
            {"at": "50s", "update": "web", "deploy": {"restart_policy": {"delay": "1s"}}, "x-sim": {"run": "3s"}},
        ],
    )

    assert not run_with_invariants(scenario, 11077).early_violations


def test_slow_leader_may_commit_its_decisions_late() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1},
        services={"web": {"image": "web:1", "deploy": {"replicas": 5}}},
        timeline=[{"at": "10s", "slow": "leader", "by": "22935ms", "for": "50s"}],
    )

    assert not run_with_invariants(scenario, 1).early_violations


def test_a_node_that_has_left_may_be_marked_down_whenever_a_manager_can() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 2, "workers": 1},
        timeline=[{"at": "10s", "leave": "w1"}, {"at": "12s", "crash": "m2", "for": "100s"}],
    )

    assert not any(run_with_invariants(scenario, seed).early_violations for seed in range(1, 5))


def test_custom_orchestrator_may_move_running_tasks() -> None:
    assert not run_with_invariants(swarmsim.load("scenarios/components/rebalancer.yaml"), 1).early_violations


@pytest.mark.parametrize(("without", "kinds"), [(["max-attempts"], ["too-many-restarts"]), (None, [])])
def test_restart_attempts_are_counted_while_a_clock_is_wrong(without: list[str] | None, kinds: list[str]) -> None:
    timeline = [{"at": "1s", "clock": "w1", "ahead": "30s", "for": "50s"}]
    scenario = swarmsim.load("scenarios/ablation/max-attempts.yaml").but(
        without=without, timeline=timeline, expect=None
    )

    assert [problem.kind for problem in run_with_invariants(scenario, 1).violations] == kinds
