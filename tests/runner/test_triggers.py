"""`when:` makes an entry wait for a condition (docs/scenarios.md#timeline)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.trace.events import (
    ContainerStarted,
    DrawMade,
    EntryNotFired,
    FaultStarted,
    StepSent,
    TaskChanged,
    VoteGranted,
)

WEB = {"web": {"image": "nginx:1.27", "deploy": {"replicas": 3}, "x-sim": {"pull": "1s", "start": "200ms..900ms"}}}


def run(*timeline: dict[str, Any], **settings: Any) -> swarmsim.Result:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2}, services=WEB, timeline=list(timeline), duration="60s", **settings
    )
    return swarmsim.run(scenario, seed=1)


def test_an_entry_begins_as_the_microsecond_ends_in_which_its_condition_comes_true() -> None:
    result = run({"when": {"service": "web", "running": 3}, "scale": "web", "replicas": 4})

    third = [r.at for r in result.trace.of(ContainerStarted)][2]
    sent = next(r.at for r in result.trace.of(StepSent) if r.event.verb == "scale")
    assert sent == third + 1


def test_condition_on_the_store_fires_later_than_one_on_containers() -> None:
    """`tasks … state: running` waits for the agent's report, while `running` waits for the container."""
    result = run({"when": {"service": "web", "tasks": 3, "state": "running"}, "scale": "web", "replicas": 4})

    third = [r.at for r in result.trace.of(ContainerStarted)][2]
    reported = [r.at for r in result.trace.of(TaskChanged) if r.event.now.name == "RUNNING"][2]
    sent = next(r.at for r in result.trace.of(StepSent) if r.event.verb == "scale")
    assert third < reported == sent - 1


def test_random_wait_starts_when_the_condition_holds() -> None:
    result = run({"when": {"service": "web", "running": 3}, "wait": "1s..2s", "crash": "w1", "for": "5s"})

    third = [r.at for r in result.trace.of(ContainerStarted)][2]
    began = next(r.at for r in result.trace.of(FaultStarted))
    assert 1_000_000 <= began - third <= 2_000_000
    assert [r.event.what for r in result.trace.of(DrawMade)] == ["wait"]


def test_condition_is_not_checked_before_the_time_of_its_entry() -> None:
    result = run({"at": "20s", "when": {"service": "web", "running": 3}, "crash": "w1", "for": "5s"})

    assert next(r.at for r in result.trace.of(FaultStarted)) == 20_000_001


def test_entry_can_wait_for_the_effect_of_another_entry() -> None:
    result = run(
        {"at": "steady + 1s", "crash": "w1"},
        {"at": "crash", "when": {"node": "crash.target", "state": "down"}, "scale": "web", "replicas": 5},
        expect=[{"node": "w1", "state": "down", "from": "scale"}],
    )

    assert result.passed, result.verdicts


def test_condition_that_never_holds_makes_the_run_unknown() -> None:
    """Rule 2: no requested entry is skipped silently."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2},
        services=WEB,
        timeline=[{"when": {"service": "web", "running": 99}, "crash": "w1"}],
    )

    result = swarmsim.run(scenario, seed=1)

    assert result.state == "UNKNOWN"
    reason = next(r.event.reason for r in result.trace.of(EntryNotFired))
    assert reason.startswith("`when: web running 99` did not come within the bound of convergence")


def test_wait_that_starts_in_an_idle_cluster_times_out() -> None:
    """Nothing else happens in an idle Raft-only cluster, so only the deadline can end the run."""
    late = {"at": "20s", "when": {"event": "BecameCandidate"}, "crash": "leader", "for": "1s"}

    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 3, "only": "raft"}, timeline=[late]), seed=1)

    assert 20_000_000 < result.ended_at < 60_000_000
    assert [r.event.entry for r in result.trace.of(EntryNotFired)] == ["crash"]


def test_entry_can_wait_for_the_nth_event_and_target_its_node() -> None:
    outage = {"at": "10s", "crash": "leader", "for": "40s"}
    vote = {"when": {"event": "VoteGranted", "count": 2}, "crash": "node of event", "for": "5ms", "name": "hit"}
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 3}, timeline=[outage, vote]), seed=1)

    votes = [r for r in result.trace.of(VoteGranted) if r.at > 10_000_000]
    (crash,) = (r for r in result.trace.of(FaultStarted) if r.event.entry == "hit")
    assert (crash.at, crash.event.nodes) == (votes[1].at + 1, (votes[1].event.node,))


def test_fields_filter_the_awaited_event() -> None:
    result = run({"when": {"event": "TaskChanged", "name": "web.2", "now": "RUNNING"}, "drain": "w1"})

    runs = next(r for r in result.trace.of(TaskChanged) if (r.event.name, r.event.now.name) == ("web.2", "RUNNING"))
    (drain,) = (r for r in result.trace.of(StepSent) if r.event.verb == "drain")
    assert drain.at == runs.at + 1


def test_targeting_an_event_without_a_node_is_reported() -> None:
    result = run({"when": {"event": "ServiceChanged"}, "crash": "node of event"})

    assert "the event names no node" in next(v.seen for v in result.verdicts if v.name == "timeline")


def slow_to_listen(listen: str, *timeline: dict[str, Any], **keys: Any) -> swarmsim.Result:
    web = {"image": "web:1", "deploy": {"replicas": 2}, "x-sim": {"listen": listen}}
    cluster = {"managers": 1, "workers": 2, "nodes": {"m1": {"availability": "drain"}}}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, services={"web": web}, timeline=timeline, **keys))


@pytest.mark.parametrize(("listen", "microseconds"), [("5s", 5_000_000), ("2m", 120_000_000)])
def test_a_condition_notices_that_a_program_begins_to_listen(listen: str, microseconds: int) -> None:
    result = slow_to_listen(listen, {"when": {"service": "web", "serving": 2}, "kill": "web.1"})

    second = [r.at for r in result.trace.of(ContainerStarted)][1]
    assert result.history.entries.began["kill"] == second + microseconds + 1
    assert result.passed


def test_a_condition_notices_that_a_replacement_begins_to_listen() -> None:
    first = {"at": "steady + 10s", "crash": "w1", "for": "2m", "name": "first"}
    second = {
        "at": "first + 1s",
        "when": {"service": "web", "serving": 2},
        "crash": "w2",
        "for": "2m",
        "name": "second",
    }

    result = slow_to_listen("5s", first, second, expect=[{"service": "web", "restored_within": "45s"}])

    replacement = [r.at for r in result.trace.of(ContainerStarted)][2]
    assert result.history.entries.began["second"] == replacement + 5_000_001
    assert result.verdicts[0].state == "FAIL"


def test_an_expectation_sees_the_state_that_an_entry_waited_for() -> None:
    reached = {"service": "web", "running": 3, "reached_within": "4s", "after": "0s"}

    result = run({"when": {"service": "web", "running": 3}, "kill": "web"}, expect=[reached])

    assert result.verdicts[0].state == "PASS"
