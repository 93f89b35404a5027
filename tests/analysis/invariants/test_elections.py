"""The election monitors detect leaders without a majority, and votes cast despite a live leader."""

from typing import Any

import pytest

import swarmsim
from swarmsim.tools.explore.search import run_with_invariants

#: Short clock-based timeouts keep the runs short.
QUICK = {"tick": "clock", "election": "1s..2s", "heartbeat": "200ms"}


def early_violations_of(*timeline: dict[str, Any], without: tuple[str, ...] = ()) -> tuple[str, ...]:
    cluster = {"managers": 5, "only": "raft", "network": {"latency": "100ms"}, "raft": QUICK}
    scenario = swarmsim.Scenario(cluster=cluster, timeline=list(timeline), without=list(without))
    return run_with_invariants(scenario, 1).early_violations


@pytest.mark.parametrize("cut", [{}, {"peers": ["m2", "m3", "m4"], "direction": "in"}])
def test_leader_that_cannot_reach_a_majority_must_step_down(cut: dict[str, Any]) -> None:
    """Raft dissertation, section 6.2. While the others receive its heartbeats, they elect no new leader."""
    cut = {"at": "10s", "partition": "m1", "for": "8s", **cut}

    assert early_violations_of(cut, without=("check-quorum",)) == ("m1 stayed leader for 8 s without a majority",)
    assert early_violations_of(cut) == ()


def test_leader_that_reaches_a_majority_may_keep_leading() -> None:
    cut = {"at": "10s", "partition": "m1", "peers": ["m2", "m3"], "for": "8s"}

    assert early_violations_of(cut, without=("check-quorum",)) == ()


def test_follower_with_a_live_leader_must_not_vote_for_another_server() -> None:
    """Raft dissertation, section 4.2.3. This holds even while another link has a fault."""
    cut = {"at": "10s", "partition": "m2", "peers": "m1", "for": "8s"}

    (message,) = early_violations_of(cut, without=("lease",))
    assert message.endswith("voted for m2, though it heard its leader m1")
    assert early_violations_of(cut) == ()


def test_removed_servers_may_keep_asking_for_votes() -> None:
    away = [{"at": "10s", "partition": name, "for": "10s"} for name in ("m4", "m5")]
    dropped = [{"at": f"{at}s", "change_members": "m1", "drop": name} for at, name in ((11, "m4"), (12, "m5"))]
    later = {"at": "200s", "propose": "leader"}

    assert early_violations_of(*away, *dropped, later) == ()
