"""Free play: enabling rules, resuming a run, and the data that the animation gets about a swarm."""

import json
from typing import Any

import pytest

from swarmsim.errors import ScenarioError
from swarmsim.scenario.loader import Scenario
from swarmsim.tools.play.forms import read_form
from swarmsim.tools.play.session import RAFT, Session
from swarmsim.trace.events import BecameCandidate, BecameLeader, HeartbeatExpired, NodeChanged, SteppedDown
from .played import played_out

S = 1_000_000


def rows(session: Session, kind: str) -> list[list[Any]]:
    return [row[1:] for row in session.recording.rows if row[0] == kind]


@pytest.mark.parametrize("ticked", [[], ["pre-vote"], ["check-quorum"], ["lease"], ["pre-vote", "check-quorum"]])
def test_rule_is_enabled_exactly_if_it_is_ticked(ticked: list[str]) -> None:
    session = Session(Scenario(**RAFT))
    setup = session.handle({"op": "open"})["setup"]
    always = [name for name, _ in setup["rules"] if name not in setup["unset"]]

    setup = session.handle({"op": "configure", "rules": always + ticked})["setup"]
    session.act(0, {"partition": ["m1", "m2"]})
    session.simulation.advance_to(S)

    trace = session.simulation.trace
    assert {*setup["unset"], *setup["without"]} == {"pre-vote", "check-quorum", "lease"} - {*ticked}
    assert any(recorded.event.node == "m1" for recorded in trace.of(SteppedDown)) == ("check-quorum" in ticked)
    if "check-quorum" in ticked:
        assert any(recorded.event.node == "m2" for recorded in trace.of(BecameCandidate)) == ("pre-vote" not in ticked)


def test_a_resumed_run_has_the_digest_of_the_original() -> None:
    first, second = Session(Scenario(**RAFT)), Session(Scenario(**RAFT))
    first.act(50_000, {"crash": "m1"})
    first.end(0, 400_000)
    first.act(450_000, {"partition": "m2"})
    answer = json.loads(first.handle_json('{"op": "advance", "to": 600000}'))

    assert second.handle({"op": "resume", **answer["journal"], "now": answer["now"]})["ok"]

    assert second.handle({"op": "save"})["digest"] == first.handle({"op": "save"})["digest"]


def test_a_cluster_that_is_not_elected_holds_its_first_election_in_the_run() -> None:
    session = Session(Scenario(**RAFT).but(cluster={"raft": {"elected": False}}, duration="2s"))
    assert {(server[0], server[1], server[5]) for _, _, server in rows(session, "server")} == {("follower", 1, 1)}

    result = played_out(session)

    assert 150_000 < min(recorded.at for recorded in result.trace.of(BecameLeader)) < S
    assert result.passed
    with pytest.raises(ScenarioError, match="requires a Raft-only cluster"):
        Scenario(cluster={"managers": 3, "raft": {"elected": False}})


@pytest.mark.parametrize("text", ["disk=ssd, rack=1.10", "{disk: ssd, rack: '1.10'}"])
def test_labels_can_be_spelled_as_docker_spells_them(text: str) -> None:
    session = Session(Scenario(cluster={"managers": 1}))

    session.act(0, read_form("label", {"label": "m1", "labels": text}))
    session.simulation.advance_to(S)

    assert [*session.simulation.trace.of(NodeChanged)][-1].event.labels == (("disk", "ssd"), ("rack", "1.10"))


def test_the_countdown_of_a_silent_node_ends_when_it_is_marked_down() -> None:
    session = Session(Scenario(cluster={"managers": 1, "workers": 1, "probes": "exact"}))
    session.act(7 * S, {"crash": "w1"})
    session.simulation.advance_to(30 * S)

    (expired,) = session.simulation.trace.of(HeartbeatExpired)
    deadlines = [deadline for _, node, deadline, _ in rows(session, "expiry") if node == "w1"]
    assert deadlines[-2:] == [expired.at, None]


def test_task_gossip_is_addressed_to_the_nodes_on_its_network() -> None:
    web = {"image": "web", "networks": ["back"], "deploy": {"replicas": 2}}
    session = Session(Scenario(cluster={"managers": 1, "workers": 3}, services={"web": web}, networks={"back": {}}))
    session.simulation.advance_to(10 * S)

    assert len(rows(session, "audience")[-1][2]) == 2
    assert len({addresses[0] for _, _, addresses in rows(session, "addresses")}) == 2
