"""The viewer's recording of messages and timers is accurate, and does not change the run."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.web.recording import RecordedServer, Recording
from swarmsim.runner.live import Simulation
from swarmsim.tools.play.session import EXAMPLE, RAFT
from swarmsim.trace.events import BecameCandidate, BecameLeader, PeerSuspected

CRASH = [{"at": "1s", "crash": "m1"}]


def recorded(data: dict[str, Any], limit: int = 10**6) -> tuple[swarmsim.Result, Recording]:
    simulation = Simulation(swarmsim.Scenario(**data), live=False)
    recording = Recording(simulation.cluster, limit)
    return simulation.run_to_end(), recording


def rows(recording: Recording, kind: str, node: str, before: int = 2**60) -> list[list[Any]]:
    return [row for row in recording.rows if row[0] == kind and row[2] == node and row[1] < before]


@pytest.mark.parametrize("data", [RAFT | {"duration": "2s"}, EXAMPLE | {"duration": "40s"}], ids=["clock", "ticks"])
def test_a_server_campaigns_exactly_when_its_recorded_timer_runs_out(data: dict[str, Any]) -> None:
    result, recording = recorded(data | {"timeline": CRASH})
    candidacies = list(result.trace.of(BecameCandidate))

    assert candidacies
    for candidacy in candidacies:
        assert rows(recording, "timer", candidacy.event.node, candidacy.at)[-1][3] == candidacy.at
    assert result.digest == swarmsim.run(result.scenario).digest


def test_a_leader_has_counted_a_majority_of_recorded_votes() -> None:
    result, recording = recorded(RAFT | {"timeline": CRASH, "duration": "2s"})
    (elected,) = result.trace.of(BecameLeader)
    leader = elected.event.node

    votes = [row for row in recording.rows if row[0] == "message" and row[5] == "RequestVoteResponse"]
    arrived = [row[2] for row in votes if row[3] == leader and row[8]["vote_granted"] and row[1] + row[6] <= elected.at]
    before = RecordedServer(*rows(recording, "server", leader, elected.at)[-1][3])

    assert len(arrived) == 2  # plus the leader's own vote
    assert before.votes == {leader: True, arrived[0]: True} or before.votes == {leader: True, arrived[1]: True}
    assert RecordedServer(*rows(recording, "server", leader)[-1][3]).progress["m1"][0] == 0


def test_an_overwritten_entry_is_recorded_with_its_new_value() -> None:
    timeline = [
        {"at": "100ms", "partition": "m1", "for": "900ms"},
        {"at": "110ms", "propose": "m1", "value": "lost", "entries": 2},
        {"at": "900ms", "propose": "leader", "value": "kept"},
    ]
    _, recording = recorded(RAFT | {"timeline": timeline, "duration": "2s"})
    log, values = {}, set()

    for _, _, _, first, entries in rows(recording, "log", "m1"):
        log.update(enumerate((text for _, text, *_ in entries), first))
        values |= set(log.values())

    assert "lost" in values
    assert log == {2: "", 3: "", 4: "kept"}


def test_the_entry_that_leaves_a_joint_configuration_is_not_shown_as_empty() -> None:
    timeline = [{"at": "100ms", "change_members": "m1", "drop": ["m4", "m5"]}]
    _, recording = recorded(RAFT | {"timeline": timeline, "duration": "500ms"})
    log = {}

    for _, _, _, first, entries in rows(recording, "log", "m1"):
        log.update(enumerate((text for _, text, *_ in entries), first))

    assert log == {2: "", 3: "members", 4: "members"}


def test_suspicion_learned_through_gossip_is_recorded() -> None:
    result, recording = recorded(EXAMPLE | {"timeline": [{"at": "5s", "crash": "w1"}], "duration": "30s"})
    first = next(result.trace.of(PeerSuspected))

    began = {row[2]: row[1] for row in recording.rows if row[0] == "suspects" and row[3] == ["w1"]}

    assert set(began) == {"m1", "m2", "m3", "w2", "w3"}
    assert began[first.event.node] == first.at == min(began.values())
    assert all(rows(recording, "suspects", node)[-1][3] == [] for node in began)  # declared dead by then


def test_a_recording_stops_at_its_limit_and_says_when() -> None:
    _, recording = recorded(RAFT | {"duration": "2s"}, limit=100)

    assert len(recording.rows) < 110
    assert recording.until == recording.rows[-1][1] < 2_000_000
