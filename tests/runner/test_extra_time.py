"""A count of Raft's events prolongs a run by five minutes, unless the cluster's timers can cause nothing more."""

from typing import Any

import pytest

import swarmsim
from swarmsim.runner import watch

SECOND = 1_000_000
CRASH = {"at": "1s", "crash": "m1"}
PROPOSAL = {"at": "1s", "propose": "leader", "value": "a"}


def story(timeline: list[Any], event: str = "BecameLeader", count: Any = "1..", **cluster: Any) -> swarmsim.Scenario:
    cluster = {"managers": 3, "raft": "textbook", **cluster}
    return swarmsim.Scenario(cluster=cluster, timeline=timeline, expect=[{"event": event, "count": count}])


def test_a_count_does_not_prolong_a_textbook_story_with_a_fault() -> None:
    counting = story([CRASH])

    assert swarmsim.run(counting).ended_at == swarmsim.run(counting.but(expect=[])).ended_at < 60 * SECOND


def test_the_extra_time_grows_with_the_election_timeout() -> None:
    slow = {"rules": "textbook", "election": "1500ms..3s", "heartbeat": "500ms"}

    assert 5 * SECOND < swarmsim.run(story([PROPOSAL])).ended_at < 7 * SECOND
    assert 50 * SECOND < swarmsim.run(story([PROPOSAL], raft=slow)).ended_at < 70 * SECOND


@pytest.mark.parametrize("cluster", [{}, {"only": "raft"}])
def test_dockers_defaults_get_five_minutes(cluster: Any) -> None:
    assert swarmsim.run(story([CRASH], raft={}, **cluster)).ended_at == 301 * SECOND


@pytest.mark.slow
def test_an_election_after_a_long_timer_is_counted() -> None:
    timeline = [{"at": "1s", "partition": "m3"}, {"at": "1050ms", "set_timer": "m3", "left": "2m"}]

    result = swarmsim.run(story(timeline, "BecameCandidate", 0))

    assert result.verdicts[0].state == "FAIL"
    assert result.verdicts[0].certain_at == 121_050_000


@pytest.mark.slow
@pytest.mark.parametrize(
    ("timeline", "cluster"),
    [
        ([PROPOSAL], {"network": {"loss": "10%"}}),
        ([{"at": "1s", "loss": "m3", "share": "10%"}], {}),
        ([PROPOSAL], {"network": {"latency": "10ms..140ms"}}),
    ],
    ids=["lossy network", "lossy node", "slow network"],
)
def test_an_election_that_comes_late_by_chance_is_counted(timeline: list[Any], cluster: Any) -> None:
    assert swarmsim.run(story(timeline, "BecameCandidate", "0..", **cluster)).ended_at >= 300 * SECOND


@pytest.mark.slow
def test_a_shorter_run_has_all_events_of_five_minutes(monkeypatch: pytest.MonkeyPatch) -> None:
    """Repairing the follower's log takes one round trip for each entry, and far longer than 16 election timeouts."""
    logs = {"m1": list(range(2, 202, 2)), "m2": list(range(2, 202, 2)), "m3": list(range(1, 201, 2))}
    raft = {"rules": "textbook", "election": "100ms..110ms", "batch": False, "logs": logs}
    scenario = story([], "EntriesAppended", raft=raft)
    short = swarmsim.run(scenario)
    monkeypatch.setattr(watch, "has_only_raft_timers", lambda _: False)
    long = swarmsim.run(scenario)

    assert short.ended_at < long.ended_at
    assert list(short.trace)[:-1] == list(long.trace)[:-1]
