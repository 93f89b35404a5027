"""What a search says of elections: leaders without a majority, votes against a leader that is heard, no winner."""

from __future__ import annotations

from typing import Any

import pytest

import swarmsim
from swarmsim.tools.explore.search import run_with_invariants

#: By the clock, so that all is over soon.
QUICK = {"tick": "clock", "election": "1s..2s", "heartbeat": "200ms"}


def seen(*timeline: dict[str, Any], without: tuple[str, ...] = ()) -> tuple[str, ...]:
    cluster = {"managers": 5, "only": "raft", "network": {"latency": "100ms"}, "raft": QUICK}
    scenario = swarmsim.Scenario(cluster=cluster, timeline=list(timeline), without=list(without))
    return run_with_invariants(scenario, 1).early_violations


@pytest.mark.parametrize("cut", [{}, {"peers": ["m2", "m3", "m4"], "direction": "in"}])
def test_a_leader_that_hears_no_majority_must_step_down(cut: dict[str, Any]) -> None:
    """Thesis 6.2. If the others hear it, nobody is elected in its place."""
    cut = {"at": "10s", "partition": "m1", "for": "8s", **cut}

    assert seen(cut, without=("check-quorum",)) == ("m1 stayed leader for 8 s without a majority",)
    assert seen(cut) == ()


def test_a_leader_that_hears_a_majority_leads_on() -> None:
    cut = {"at": "10s", "partition": "m1", "peers": ["m2", "m3"], "for": "8s"}

    assert seen(cut, without=("check-quorum",)) == ()


def test_who_hears_its_leader_must_not_vote_for_another() -> None:
    """Thesis 4.2.3, while a fault elsewhere goes on."""
    cut = {"at": "10s", "partition": "m2", "peers": "m1", "for": "8s"}

    (said,) = seen(cut, without=("lease",))
    assert said.endswith("voted for m2, though it heard its leader m1")
    assert seen(cut) == ()


def test_servers_that_were_removed_may_ask_for_votes_for_ever() -> None:
    away = [{"at": "10s", "partition": name, "for": "10s"} for name in ("m4", "m5")]
    dropped = [{"at": f"{at}s", "change_members": "m1", "drop": name} for at, name in ((11, "m4"), (12, "m5"))]
    later = {"at": "200s", "propose": "leader"}

    assert seen(*away, *dropped, later) == ()
