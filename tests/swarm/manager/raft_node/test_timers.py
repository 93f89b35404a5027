"""The steps that change a server's election timer: `set_timer` and `campaign`."""

from typing import Any

import pytest

import swarmsim
from swarmsim.trace.events import BecameCandidate, BecameLeader, StepAnswered

MS = 1_000
CLOCK = {"rules": "paper", "tick": "clock", "election": "150ms..300ms", "heartbeat": "50ms", "transport": "datagrams"}
CRASH = {"at": "40ms", "crash": "m1"}


def run(*timeline: dict[str, Any], raft: dict[str, Any] = CLOCK, duration: str = "1s", seed: int = 1) -> Any:
    cluster = {"managers": 5, "only": "raft", "network": {"latency": "10ms"}, "raft": {"fsync": "0s", **raft}}
    scenario = swarmsim.Scenario(cluster=cluster, timeline=list(timeline), duration=duration)
    return swarmsim.run(scenario, seed)


def candidacies(result: Any) -> list[tuple[int, str]]:
    return [(record.at, record.event.node) for record in result.trace.of(BecameCandidate) if record.at]


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_timers_that_run_out_together_split_the_vote(seed: int) -> None:
    result = run(CRASH, {"at": "100ms", "set_timer": ["m2", "m3", "m4", "m5"], "left": "30ms"}, seed=seed)

    assert sorted(candidacies(result)[:4]) == [(130 * MS, name) for name in ("m2", "m3", "m4", "m5")]
    assert 3 not in [record.event.term for record in result.trace.of(BecameLeader)]


def test_the_apart_option_staggers_the_timers() -> None:
    cut_off = [{"at": "40ms", "partition": name} for name in ("m2", "m4")]

    result = run(*cut_off, {"at": "100ms", "set_timer": ["m2", "m4"], "left": "400ms", "apart": "25ms"})

    assert candidacies(result)[:2] == [(500 * MS, "m2"), (525 * MS, "m4")]


def test_a_heartbeat_restarts_a_timer_that_was_set() -> None:
    assert candidacies(run({"at": "100ms", "set_timer": "m2", "left": "100ms"})) == []


def test_a_timer_that_counts_ticks_runs_out_at_a_tick() -> None:
    result = run(CRASH, {"at": "1s", "set_timer": "m3", "left": "1500ms"}, raft={"check_quorum": False}, duration="5s")

    at, name = candidacies(result)[0]
    assert name == "m3"
    assert 2_000 * MS <= at <= 3_000 * MS


def test_a_leader_has_no_timer_to_set() -> None:
    (answer,) = run({"at": "100ms", "set_timer": "m1", "left": "10ms"}).trace.of(StepAnswered)

    assert "a leader has no election timer" in answer.event.error


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_a_campaign_starts_a_whole_new_timeout(seed: int) -> None:
    """The time that the server had waited before does not count toward it."""
    result = run({"at": "20ms", "partition": "m2"}, {"at": "140ms", "campaign": "m2"}, seed=seed)

    (first, _), (second, _), *_ = candidacies(result)
    assert first == 140 * MS
    assert 150 * MS <= second - first <= 300 * MS
