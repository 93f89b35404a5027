"""`reachability` is a manager's status in `docker node ls`, as an expectation and as a condition."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history import History
from swarmsim.analysis.history.manager_status import reachability_of
from swarmsim.analysis.report.tables import manager_status, node_ls
from swarmsim.trace.events import StepAnswered
from swarmsim.trace.reader import read_trace

Data = dict[str, Any]
VALUES = ("reachable", "unreachable")
FAULTS = ("crash", "stop_engine", "partition", "freeze")


def run(timeline: list[Data], **keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(cluster={"managers": 3, "workers": 1}, timeline=timeline, **keys))


@pytest.mark.parametrize(
    ("entry", "node", "value", "words"),
    [
        ({"crash": "m3"}, "m1", "reachable", "expected m1 to be unreachable at the end, but it was reachable"),
        ({"crash": "m3"}, "m3", "unreachable", "no manager was running on m3"),
        ({"partition": "m3"}, "m3", "unreachable", "the link from the leader m1 to m3 was blocked"),
        ({"freeze": "m3"}, "m3", "unreachable", "m3 was frozen"),
        ({"promote": "w1"}, "w1", "reachable", "but it was reachable"),
        ({"crash": "w1"}, "w1", None, "not listed as a manager"),
        ({"demote": "m3"}, "m3", None, "not listed as a manager"),
        ({"crash": "m1"}, "m1", None, "no leader answered"),
        ({"crash": "m1"}, "m2", None, "no leader answered"),
        ({"freeze": "m1"}, "m1", None, "no leader answered"),
    ],
)
def test_only_the_listed_status_passes(entry: Data, node: str, value: str | None, words: str) -> None:
    result = run([{"at": "1s", **entry}], duration="9s", expect=[{"node": node, "reachability": v} for v in VALUES])

    for expected, verdict in zip(VALUES, result.verdicts, strict=False):
        assert verdict.state == ("PASS" if expected == value else "FAIL")
        assert verdict.passed or words in verdict.seen


@pytest.mark.parametrize("verb", FAULTS)
@pytest.mark.parametrize("duration", ["15s", "3m"])
def test_the_status_is_the_leaders_own_view(verb: str, duration: str) -> None:
    expect = [{"node": "m3", "reachability": "reachable"}]

    result = run([{"at": "10s", verb: "m3", "for": "7s"}], duration=duration, expect=expect)

    is_active = result.cluster.nodes["m1"].raft.is_active(3)
    assert result.verdicts[0].passed == is_active == (manager_status(result.history, "m3") == "Reachable")


@pytest.mark.parametrize("verb", FAULTS)
def test_a_condition_fires_when_the_status_in_the_stored_trace_of_a_long_run_changes(verb: str) -> None:
    timeline = [
        {"at": "7d", verb: "m3", "for": "100s"},
        {"when": {"node": "m3", "reachability": "unreachable"}, "pause": "w1"},
        {"at": "pause", "when": {"node": "m3", "reachability": "reachable"}, "activate": "w1"},
    ]

    history = History(read_trace(run(timeline, duration="8d").trace.lines(), "stored"))

    status = reachability_of(history, history.nodes.by_name["m3"])
    changes = [status.times[status.values.index(value, 1)] for value in ("unreachable", "reachable")]
    assert [history.entries.began[label] - 1 for label in ("pause", "activate")] == changes


@pytest.mark.parametrize(("limit", "state"), [("1s", "FAIL"), ("1m", "PASS")])
def test_a_manager_is_reachable_only_once_the_leader_has_connected_again(limit: str, state: str) -> None:
    timeline = [{"at": "10s", "crash": "m3", "for": "100s"}, {"at": "5m", "demote": "m3"}]

    result = run(timeline, expect=[{"node": "m3", "reachability": "reachable", "within": limit, "after": "crash.end"}])

    assert result.verdicts[0].state == state


@pytest.mark.parametrize(
    ("fault", "value"),
    [
        ({"delay": "m3", "by": "5s"}, "unreachable"),
        ({"delay": "m3", "by": "1100ms"}, "unreachable"),
        ({"delay": "m3", "by": "3s", "direction": "out"}, "unreachable"),
        ({"delay": "m3", "by": "900ms"}, "reachable"),
        ({"loss": "m3", "share": "95%"}, "unreachable"),
        ({"loss": "m3", "share": "1%"}, "reachable"),
        ({"slow": "m3", "by": "2500ms"}, "unreachable"),
        ({"slow": "m3", "by": "1500ms"}, "reachable"),
    ],
)
def test_a_manager_is_unreachable_while_its_round_trip_exceeds_two_seconds(fault: Data, value: str) -> None:
    timeline = [{"at": "5s", **fault, "for": "30s"}]
    during = {"node": "m3", "reachability": value, "from": "12s", "until": "20s"}

    assert run(timeline, expect=[during, {"node": "m3", "reachability": "reachable"}]).passed
    assert manager_status(run(timeline, duration="20s").history, "m3") == value.capitalize()


@pytest.mark.parametrize("verb", FAULTS)
@pytest.mark.parametrize("duration", ["11s", "12500ms", "14s"])
def test_the_expectation_is_not_ahead_of_the_api_and_keeps_the_digest(verb: str, duration: str) -> None:
    timeline = [{"at": "10s", verb: "m3"}]

    result = run(timeline, duration=duration, expect=[{"node": "m3", "reachability": "reachable"}])

    assert result.verdicts[0].passed == dict(result.cluster.nodes["m1"].raft.group.statuses())["m3"]
    assert result.digest == run(timeline, duration=duration).digest


@pytest.mark.parametrize("fault", [*({verb: "m3"} for verb in FAULTS), {"loss": "m3", "share": "60%"}])
def test_node_ls_gives_the_answer_of_the_api_without_an_expectation(fault: Data) -> None:
    timeline = [{"at": "1s", **fault, "for": "10s"}]
    swarm = swarmsim.Cluster(scenario=swarmsim.Scenario(cluster={"managers": 3, "workers": 1}, timeline=timeline))
    answers = set()

    for _ in range(20):
        swarm.run_for("700ms")
        is_reachable = dict(swarm.nodes["m1"].raft.group.statuses())["m3"]
        answers.add(is_reachable)
        repeated = swarmsim.run(swarm.export())
        stored = read_trace(repeated.trace.lines(), "stored")

        assert ("Unreachable" not in swarm.node_ls()) == is_reachable
        assert node_ls(stored) == swarm.node_ls()
        assert repeated.trace.events == swarm.result().trace.events
    assert answers == {True, False}


@pytest.mark.parametrize("disk", [{"is": "stalled"}, {"is": "slow", "by": "8s"}])
@pytest.mark.parametrize("node", ["m1", "m2"], ids=["replaced leader", "follower"])
def test_a_manager_whose_disk_hangs_stays_reachable(node: str, disk: Data) -> None:
    timeline = [{"at": "5s", "disk": node, **disk, "for": "90s"}, {"at": "6s", "drain": "w1"}]

    result = run(timeline, expect=[{"node": node, "reachability": "reachable", "from": "50s", "until": "90s"}])

    assert result.verdicts[0].passed


@pytest.mark.parametrize(
    ("fault", "is_refused"),
    [({"disk": "m2", "is": "stalled"}, False), ({"freeze": "m2"}, True), ({"slow": "m2", "by": "3s"}, True)],
)
def test_the_guard_of_a_demotion_counts_the_managers_that_accept_calls(fault: Data, is_refused: bool) -> None:
    timeline = [{"at": "10s", **fault}, {"at": "10s", "crash": "m3"}, {"at": "12s", "drain": "m5"}]
    timeline.append({"at": "30s", "demote": "m4"})

    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 5, "workers": 0}, timeline=timeline, duration="32s"))

    *_, answer = result.trace.of(StepAnswered)
    assert bool(answer.event.error) == is_refused


def test_a_new_leader_lists_a_dead_manager_as_reachable_until_its_first_call_fails() -> None:
    """Docker 29.7.2 did so for 2.1 s."""
    history = run([{"at": "10s", "crash": "m1"}], expect=[{"node": "m1", "reachability": "unreachable"}]).history

    status = reachability_of(history, history.nodes.by_name["m1"])
    assert status.times[-1] - history.nodes.leader.times[-1] == pytest.approx(2_100_000, abs=200_000)


def test_a_run_without_duration_waits_for_the_leader_to_connect_again() -> None:
    assert run([{"at": "10s", "crash": "m3", "for": "5m"}], expect=[{"node": "m3", "reachability": "reachable"}]).passed
