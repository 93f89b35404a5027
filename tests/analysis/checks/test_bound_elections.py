"""The bound of convergence allows for an election wherever the scenario can cause one, and nowhere else."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks import ConvergenceBound, dispatch_events

Data = dict[str, Any]
SECOND = 1_000_000
SWARM = {"managers": 3, "workers": 1}


def raft_only(**raft: Any) -> Data:
    return {"only": "raft", "managers": 3, "raft": raft}


def run(cluster: Data, *timeline: Data, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=list(timeline), **keys), gossip=False)


def election_time(result: swarmsim.Result) -> float:
    bound = ConvergenceBound(result.limits)
    dispatch_events(result.trace, [bound])
    return dict(bound.parts()).get("leader", 0) / SECOND


@pytest.mark.parametrize("seed", range(1, 5))
def test_a_start_without_a_leader_passes(seed: int) -> None:
    cluster = raft_only(elected=False) | {"managers": 5}

    assert run(cluster, expect=[{"leader": "any", "within": "30s", "after": "0s"}], seed=seed).passed


@pytest.mark.parametrize(
    ("cluster", "step"),
    [
        (raft_only(), {"campaign": "m3"}),
        (raft_only(), {"set_timer": "followers", "left": "1ms"}),
        (raft_only(), {"change_members": "leader", "drop": "leader"}),
        (SWARM, {"demote": "leader"}),
        (SWARM, {"demote": "m3"}),
    ],
    ids=str,
)
def test_a_step_that_can_unseat_the_leader_gets_time_for_an_election(cluster: Data, step: Data) -> None:
    result = run(cluster, {"at": "40s", **step})

    assert result.passed
    assert election_time(result) == pytest.approx(120, abs=0.1)


@pytest.mark.parametrize(
    ("cluster", "step"), [(raft_only(), {"read": "m1"}), (SWARM, {"drain": "m1"}), (SWARM, {"leave": "w1"})], ids=str
)
def test_other_steps_get_no_time_for_an_election(cluster: Data, step: Data) -> None:
    assert election_time(run(cluster, {"at": "40s", **step})) == 0


def test_a_fault_of_a_promoted_worker_gets_time_for_an_election() -> None:
    crash = {"at": "40s", "crash": "w1", "for": "5s"}

    assert election_time(run(SWARM, {"at": "5s", "promote": "w1"}, crash)) == 120
    assert election_time(run(SWARM, crash)) == 0


def test_the_bound_allows_for_the_timers_that_a_step_has_set() -> None:
    result = run(raft_only(elected=False), {"at": "1s", "set_timer": "managers", "left": "5m", "apart": "10s"})

    assert result.passed
    assert election_time(result) == pytest.approx(120 + 320, abs=0.1)


@pytest.mark.parametrize(("election", "seconds"), [("10s..20s", 120), ("2s..5m", 1800)])
def test_a_wide_range_of_timeouts_gets_more_time(election: str, seconds: int) -> None:
    result = run(raft_only(elected=False, election=election))

    assert result.passed
    assert election_time(result) == seconds


def test_a_cluster_that_never_elects_a_leader_fails() -> None:
    result = run(raft_only(elected=False), {"at": "1s", "crash": ["m1", "m2"]})

    assert [verdict.name for verdict in result.verdicts if verdict.state == "FAIL"] == ["convergence"]


def test_the_scenarios_own_bound_gets_no_time_for_an_election() -> None:
    assert run(raft_only(elected=False), expect=[{"convergence": "5s"}]).state == "FAIL"
