"""The requests and answers of the live page, without a browser."""

import json
import shlex
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.cli import app
from swarmsim.runner.live import Simulation
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.tools.play.session import EXAMPLE, RAFT, Session, with_heartbeats
from swarmsim.tools.play.viewer import Viewer

S, MS = 1_000_000, 1_000


class Tab:
    """Keeps the position and the revision, as a page does."""

    def __init__(self, session: Viewer) -> None:
        self.session = session
        self.state: dict[str, Any] = {}
        self.rows: list[list[Any]] = []
        self.send("open")

    def send(self, op: str, **more: Any) -> dict[str, Any]:
        request = {"op": op, "since": self.state.get("position"), "revision": self.state.get("revision", 0), **more}
        answer: dict[str, Any] = json.loads(self.session.handle_json(json.dumps(request)))
        self.rows = ([] if "setup" in answer else self.rows) + answer["recording"]["rows"]
        self.state |= answer
        return answer

    def do(self, op: str, **more: Any) -> dict[str, Any]:
        answer = self.send(op, **more)
        assert answer["ok"], answer["error"]
        return answer

    def advance(self, to: int) -> None:
        while self.state["now"] < to:
            self.do("advance", to=to)

    @property
    def actions(self) -> list[str]:
        return [action["text"] for action in self.state["actions"]]

    def saved_run(self, folder: Path) -> swarmsim.Result:
        """Run the saved file, and assert that it has the digest that the page showed."""
        saved = self.do("save")
        assert shlex.split(saved["command"])[:3] == ["swarmsim", "run", saved["name"]]
        (folder / saved["name"]).write_text(saved["file"], encoding="utf-8")
        result = swarmsim.run(folder / saved["name"])
        assert result.digest == saved["digest"]
        return result


@pytest.fixture
def swarm() -> Tab:
    return Tab(Session(swarmsim.Scenario(**EXAMPLE)))


@pytest.fixture
def raft() -> Tab:
    return Tab(Session(swarmsim.Scenario(**RAFT)))


def test_advance_stops_at_the_requested_time_and_sends_only_changes(swarm: Tab) -> None:
    swarm.advance(10 * S)

    quiet = swarm.do("advance", to=11 * S)

    assert quiet["now"] == 11 * S
    assert quiet["data"] is None
    assert "setup" not in quiet
    assert "actions" not in quiet


@pytest.mark.slow
def test_the_answer_to_an_action_does_not_grow_with_the_run(swarm: Tab) -> None:
    sizes = []
    for i in range(20):
        swarm.advance((i + 1) * 5 * S)
        sizes.append(len(swarm.do("act", action={"scale": "web", "replicas": 6 + i % 2})["data"]["events"]["at"]))

    assert max(sizes) < 20


def test_saved_file_repeats_all_user_actions(raft: Tab, tmp_path: Path) -> None:
    raft.advance(60 * MS)
    raft.do("act", action={"propose": "m1", "value": "x: 1"})
    raft.do("act", action={"drop_message": "m1", "peers": "m2"})
    raft.do("act", action={"crash": "m1"})
    raft.do("act", action={"partition": "m4", "peers": "m5", "direction": "out"})
    raft.advance(500 * MS)
    raft.do("end", entry="crash")
    raft.do("act", action={"campaign": "m3"})
    raft.advance(1 * S)

    result = raft.saved_run(tmp_path)

    verbs = [entry.verb for entry in result.scenario.timeline]
    assert verbs == ["propose", "drop_message", "crash", "partition", "campaign"]
    assert result.history.nodes.by_name["m1"].on.values == [True, False, True]


def test_a_dropped_message_never_arrives(raft: Tab) -> None:
    raft.do("act", action={"propose": "m1", "value": "x=1"})
    raft.do("step")
    raft.do("act", action={"drop_message": "m1", "peers": "m2"})
    raft.advance(20 * MS)

    logs = {row[2] for row in raft.rows if row[0] == "log" and row[4][-1][1] == "x=1"}
    assert logs == {"m1", "m3", "m4", "m5"}
    assert [row[2:4] for row in raft.rows if row[0] == "discarded"] == [["m1", "m2"]]
    assert "no such raft message" in raft.send("act", action={"drop_message": "m2", "peers": "m3"})["error"]


def test_acting_in_the_past_keeps_the_dropped_actions_as_a_branch(swarm: Tab) -> None:
    for i in range(3):
        swarm.advance((i + 1) * 10 * S)
        swarm.do("act", action={"scale": "web", "replicas": i})
    before = swarm.do("save")["digest"]

    swarm.do("act", at=5 * S, action={"crash": "w1"})
    assert (swarm.actions, swarm.state["now"]) == (["crash: w1"], 5 * S)
    swarm.do("restore", index=0)

    assert len(swarm.actions) == 3
    assert swarm.do("save")["digest"] == before
    assert [branch["last"] for branch in swarm.state["branches"]] == ["crash: w1"]


def test_going_back_before_a_restart_drops_the_restart(swarm: Tab, tmp_path: Path) -> None:
    swarm.do("act", action={"crash": "w1"})
    swarm.advance(20 * S)
    swarm.do("end", entry="crash")
    assert swarm.actions == ["crash: w1, for: 20s", "end: crash"]

    swarm.do("act", at=10 * S, action={"crash": "w2"})
    swarm.advance(30 * S)

    assert not swarm.saved_run(tmp_path).history.nodes.by_name["w1"].on.now


@pytest.mark.parametrize("at", [7 * S, 9 * S])
def test_a_fault_of_the_scenario_can_be_ended_now_or_in_the_past(at: int, tmp_path: Path) -> None:
    example = {**EXAMPLE, "cluster": {**EXAMPLE["cluster"], "engine_start": "1s"}}
    tab = Tab(Session(swarmsim.Scenario(**example, timeline=[{"at": "5s", "crash": "w1"}])))
    tab.advance(9 * S)

    tab.do("end", at=at, entry="crash")
    tab.advance(12 * S)
    tab.do("act", at=11 * S, action={"drain": "w2"})

    assert tab.saved_run(tmp_path).history.nodes.by_name["w1"].on.times == [0, 5 * S, at + S]


@pytest.mark.parametrize("is_own", [True, False])
@pytest.mark.parametrize("fault", [{"crash": "m2"}, {"partition": "m2"}])
def test_the_end_of_a_fault_is_listed_and_can_be_undone(fault: dict[str, str], is_own: bool) -> None:
    tab = Tab(Session(swarmsim.Scenario(**RAFT, timeline=[] if is_own else [{"at": "10ms", **fault}])))
    if is_own:
        tab.do("act", action=fault)
    tab.advance(100 * MS)
    tab.do("end", entry=next(iter(fault)))
    tab.advance(200 * MS)
    *others, end = tab.state["actions"]
    assert (len(others), end["ends"], end["at"] // MS) == (is_own, True, 100)

    tab.do("undo", index=len(others))

    assert tab.session.simulation.timeline.states[end["entry"]].is_active
    assert [action.get("ends") for action in tab.state["actions"]] == [None] * len(others)
    assert [branch["count"] for branch in tab.state["branches"]] == [len(others) + 1]
    assert not tab.send("undo", index=len(others))["ok"]
    tab.do("restore", index=0)
    assert tab.state["actions"][-1] == end


@pytest.mark.parametrize("request_", [{"op": "undo", "index": 0}, {"op": "save"}, {"op": "reset"}])
def test_stale_tab_is_notified_and_changes_nothing(swarm: Tab, request_: dict[str, Any]) -> None:
    swarm.do("act", action={"crash": "w1"})
    swarm.do("act", action={"crash": "w2"})
    other = Tab(swarm.session)
    swarm.do("undo", index=0)

    answer = other.send(**request_)

    assert answer["ok"] is False
    assert answer["stale"] is True
    assert "file" not in answer
    assert other.actions == swarm.actions == ["crash: w2"]


def test_a_saved_stack_scenario_runs_in_another_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("project", "downloads"):
        (tmp_path / name).mkdir()
    (tmp_path / "project" / "shop.yml").write_text("services: {web: {image: nginx}}", encoding="utf-8")
    monkeypatch.chdir(tmp_path / "project")
    tab = Tab(Session(with_heartbeats(RunSpec("shop.yml").load())))
    tab.advance(5 * S)
    tab.do("act", action={"scale": "shop_web", "replicas": 2})

    assert tab.saved_run(tmp_path / "downloads").history.services.by_name["shop_web"].desired.now == 2


def test_forms_take_lists_and_create_and_update_services(swarm: Tab, tmp_path: Path) -> None:
    swarm.advance(5 * S)
    swarm.do("act", verb="crash", texts={"crash": "w2, w3", "for": "2s", "how": ""})
    swarm.do("act", verb="create", texts={"create": "db", "image": "postgres:1.10", "replicas": "2", "ports": "22:22"})
    swarm.do("act", verb="update", texts={"update": "web", "image": "nginx:1.28", "order": "start-first"})
    swarm.advance(6 * S)

    history = swarm.saved_run(tmp_path).history

    assert [name for name, node in history.nodes.by_name.items() if not node.on.now] == ["w2", "w3"]
    assert history.services.by_name["db"].desired.now == 2
    assert history.services.by_name["db"].events[-1].event.ports == ("*:22->22/tcp",)
    assert history.services.by_name["web"].events[-1].event.image == "nginx:1.28"


@pytest.mark.parametrize(
    ("request_", "message"),
    [
        ({"op": "act", "verb": "scale", "texts": {"scale": "web"}}, "`replicas` is missing"),
        (
            {"op": "act", "verb": "scale", "texts": {"scale": "web", "replicas": "2024-01-01"}},
            "not a valid number of replicas",
        ),
        ({"op": "act", "verb": "crash", "texts": {"crash": "[w1"}}, "is no YAML"),
        ({"op": "act", "verb": "crash", "texts": {"crash": 1}}, "`crash` must be of type str"),
        ({"op": "act", "action": {"crash": "w9"}}, "unknown node `w9`"),
        ({"op": "act", "action": []}, "`action` must be of type dict"),
        ({"op": "advance", "to": "soon"}, "`to` must be of type int"),
        ({"op": "end", "entry": "crash"}, "is not active"),
        ({"op": "restore", "index": 0}, "no such branch"),
        ({"op": "configure", "without": ["gravity"]}, "gravity"),
        ({"op": "fly"}, "unknown operation"),
    ],
)
def test_a_mistake_is_explained_and_changes_nothing(swarm: Tab, request_: dict[str, Any], message: str) -> None:
    revision = swarm.state["revision"]

    answer = swarm.send(**request_)

    assert message in answer["error"]
    assert ".yaml" not in answer["error"]
    assert answer["ok"] is False
    assert answer["revision"] == revision
    assert "setup" not in answer


def test_a_disabled_rule_applies_to_the_whole_run_and_its_violation_is_reported(raft: Tab, tmp_path: Path) -> None:
    raft.do("act", action={"crash": "m1"})
    raft.advance(20 * MS)
    raft.do("act", action={"campaign": ["m2", "m3"]})
    raft.advance(100 * MS)
    assert not raft.do("details")["details"]["verdicts"]

    raft.do("configure", without=["one-vote"])

    assert [verdict["name"] for verdict in raft.do("details")["details"]["verdicts"]] == ["raft safety"]
    assert raft.saved_run(tmp_path).state == "FAIL"


def test_a_raft_cluster_offers_only_its_own_actions_at_a_watchable_speed(raft: Tab) -> None:
    setup = raft.state["setup"]
    verbs = {form["verb"] for form in setup["verbs"]}

    assert {"propose", "campaign", "crash"} <= verbs
    assert verbs.isdisjoint({"kill", "registry", "ca", "scale"})
    assert 3 <= 0.150 / setup["pace"]["speed"] <= 10  # seconds that the shortest election timeout takes


def test_a_scenario_with_a_timeline_is_played_as_it_is_run() -> None:
    plain, scripted = swarmsim.Scenario(**EXAMPLE), swarmsim.load("worker-crash")

    assert with_heartbeats(plain).cluster.probes == "exact"
    assert with_heartbeats(scripted) is scripted


def test_a_viewer_follows_a_clock_that_it_does_not_drive() -> None:
    simulation = Simulation(swarmsim.Scenario(**EXAMPLE))
    tab, watching = Tab(Viewer(simulation)), Simulation(swarmsim.Scenario(**EXAMPLE))
    simulation.advance(5 * S)

    assert tab.do("open")["now"] == 5 * S
    assert not tab.send("advance", to=9 * S)["ok"]
    assert tab.do("act", action={"crash": "w1"})["now"] == 5 * S
    assert not simulation.cluster.hosts["w1"].up
    assert "only watch" in Tab(Viewer(watching, read_only=True)).send("act", action={"crash": "w1"})["error"]


def test_a_session_needs_no_server_packages() -> None:
    code = "import sys, swarmsim.tools.play.session; print({'starlette', 'uvicorn', 'networkx'} & set(sys.modules))"

    assert subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout == "set()\n"


def test_raft_and_a_file_exclude_each_other(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["play", "worker-crash", "--raft", "--no-browser"]) == 2
    assert "leave out either --raft or the file" in capsys.readouterr().err


def test_a_script_acts_at_a_later_time_that_it_names() -> None:
    session = Session(swarmsim.Scenario(**EXAMPLE, timeline=[{"at": "2s", "partition": "w2"}]))

    session.handle({"op": "act", "at": 100 * S, "action": {"crash": "w1"}})
    session.handle({"op": "end", "at": 130 * S, "entry": "crash"})
    answer = session.handle({"op": "end", "at": 140 * S, "entry": "partition"})

    assert [action["at"] // MS for action in answer["actions"]] == [100_000, 130_000, 140_000]


def test_a_script_cannot_act_more_than_ten_minutes_ahead() -> None:
    answer = Session(swarmsim.Scenario(**EXAMPLE)).handle({"op": "act", "at": 601 * S, "action": {"crash": "w1"}})

    assert (answer["ok"], answer["now"], answer["actions"]) == (False, 0, [])


def test_a_page_cannot_act_beyond_the_simulated_time() -> None:
    tab = Tab(Session(swarmsim.Scenario(**EXAMPLE)))
    tab.advance(5 * S)

    assert tab.do("act", at=100 * S, action={"crash": "w1"})["actions"][0]["at"] // MS == 5_000
