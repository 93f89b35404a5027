"""`raft: textbook` stands for the settings of the lessons (docs/raft.md#settings)."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.scenario.loader import Scenario
from swarmsim.tools.play.playground import UNELECTED_RAFT
from swarmsim.trace.events import MembershipChanged

TIMERS = {"tick": "clock", "election": "150ms..300ms", "heartbeat": "50ms", "fsync": "0s"}
RAFT = {"rules": "paper", "check_quorum": False, "transport": "datagrams", "start": "empty", **TIMERS}
RAFT |= {"membership": "appended"}
WRITTEN_OUT = {"managers": 5, "only": "raft", "probes": "exact", "network": {"latency": "10ms..15ms"}, "raft": RAFT}


def textbook(raft: Any = "textbook", **keys: Any) -> Scenario:
    return Scenario(cluster={"managers": 5, "raft": raft, **keys})


@pytest.mark.parametrize("raft", ["textbook", {"rules": "textbook"}])
def test_textbook_equals_its_settings_written_out(raft: Any) -> None:
    assert textbook(raft).cluster == Scenario(cluster=WRITTEN_OUT).cluster


def test_play_raft_is_textbook_raft_before_the_first_election() -> None:
    cluster = WRITTEN_OUT | {"probes": "exact", "raft": RAFT | {"elected": False}}
    assert Scenario(**UNELECTED_RAFT).cluster == Scenario(cluster=cluster).cluster


def test_the_first_value_gets_index_1_in_term_1() -> None:
    cluster = swarmsim.Cluster(raft="textbook")
    cluster.propose("m1", value="x=1")
    cluster.run_for("1s")
    assert [(entry.index, entry.term) for entry in cluster.log("m2")] == [(1, 1)]


@pytest.mark.parametrize(("keys", "is_committed"), [({}, False), ({"membership": "applied"}, True)])
def test_adding_a_fourth_member_needs_three_of_four(keys: dict[str, str], is_committed: bool) -> None:
    scenario = textbook({"rules": "textbook", "spare": ["m4", "m5"], **keys}).but(
        timeline=[{"at": "1s", "crash": ["m3", "m4"]}, {"at": "2s", "change_members": "m1", "add": "m4"}], duration="3s"
    )
    assert any(swarmsim.run(scenario).trace.of(MembershipChanged)) is is_committed


def test_heal_all_restarts_a_crashed_server_as_the_readme_says() -> None:
    timeline = [{"at": "1s", "crash": "m5"}, {"at": "2s", "partition": "m2"}, {"at": "3s", "heal": "all"}]
    assert swarmsim.run(textbook().but(timeline=timeline, expect=[{"node": "m5", "role": "follower"}])).passed
    assert "`heal: all` ends every fault" in (Path(__file__).parents[2] / "README.md").read_text(encoding="utf-8")


def test_other_keys_override_only_their_own_default() -> None:
    short = textbook({"rules": "textbook", "heartbeat": "20ms"}, network={"loss": "1%"})
    changes = {"raft": {"heartbeat": "20ms"}, "network": {"loss": "1%"}}
    assert short.cluster == Scenario(cluster=WRITTEN_OUT).but(cluster=changes).cluster
    assert textbook().but(cluster=changes).cluster == short.cluster
    assert textbook(network="wan").cluster.network.latency == (20_000, 60_000)


def test_set_keeps_the_other_textbook_settings(tmp_path: Path) -> None:
    file = tmp_path / "short.yaml"
    file.write_text("cluster: {managers: 5, raft: textbook}\n")
    scenario = swarmsim.load(file, set=["cluster.raft.pre_vote=true"])
    assert scenario.cluster == textbook({"rules": "textbook", "pre_vote": True}).cluster


@pytest.mark.parametrize("keys", [{"raft": "paper"}, {"workers": 1}, {"raft": {"rules": "textbook", "tik": "1s"}}])
def test_a_wrong_textbook_cluster_is_refused(keys: dict[str, Any]) -> None:
    with pytest.raises(ScenarioError):
        textbook(**keys)
