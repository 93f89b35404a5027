"""What a saved test expects, and what a link carries, for the smallest runs that show each rule."""

import json
from pathlib import Path
from typing import Any

import pytest

from swarmsim.api.values import parse_duration
from swarmsim.errors import SwarmsimError
from swarmsim.runner.run import run
from swarmsim.scenario.compose.reader import parse_yaml
from swarmsim.scenario.loader import Scenario
from swarmsim.tools.play import saved_test
from swarmsim.tools.play.playground import UNELECTED_RAFT, Playground
from swarmsim.tools.play.saved_test import SavedTest, make_test, own_files

Keys = dict[str, Any]
ONE_NODE = {"managers": 1}
STACK = {"services": {"web": {"image": "web:1"}}}
M1 = {"name": "m1", "role": "manager"}


@pytest.fixture(autouse=True)
def one_seed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(saved_test, "SEEDS", range(1, 2))


def keys_of(text: str) -> Any:
    return parse_yaml(text, file="test.yaml", version="1.2")[0]


def save(scenario: Scenario, reads: list[str]) -> SavedTest:
    steps = make_test(run(scenario, 1, gossip=False), "why?", reads)
    while True:
        try:
            assert next(steps) > 0
        except StopIteration as finished:
            saved: SavedTest = finished.value
            return saved


def play(*actions: Keys, **keys: Any) -> tuple[Keys, str]:
    """Return the keys and the remark of the test for a service `web` with these keys."""
    timeline = [{"at": "20s", "live": True, **action} for action in actions]
    scenario = Scenario(
        cluster=ONE_NODE, services={"web": {"image": "web:1", **keys}}, timeline=timeline, stop_at="21s"
    )
    saved = save(scenario, [])
    assert saved.remark.startswith("It passes"), saved.remark
    return keys_of(saved.file), saved.remark


def test_a_recovery_gets_a_limit_with_a_margin_and_the_run_goes_on_until_it_has_settled() -> None:
    test, _ = play({"kill": "web.1"}, deploy={"restart_policy": {"delay": "11s"}}, **{"x-sim": {"start": "1s"}})
    limit = {"service": "web", "restored_within": "20s"}  # 1.5 times a little over 12 s, rounded up to 5 s
    assert test["expect"] == [limit, {"service": "web", "running": 1}, {"leader": "any"}]
    assert test["strict"] is True and "stop_at" not in test


def test_a_service_that_stays_down_is_expected_to_have_run_and_gets_a_remark() -> None:
    test, remark = play({"kill": "web.1"}, deploy={"restart_policy": {"condition": "none"}})
    assert [each["running"] for each in test["expect"] if "service" in each] == ["1..", "0.."]
    assert "web does not recover" in remark


def test_a_start_without_data_is_accepted_and_gets_a_remark() -> None:
    test, remark = play({"update": "web", "force": True}, image="postgres:16")
    assert {"service": "web", "starts_without_data": "0.."} in test["expect"]
    assert "starts_without_data: 0.." in remark


@pytest.mark.parametrize(
    ("deploy", "keys"),
    [({"mode": "replicated-job"}, "completed"), ({"restart_policy": {"condition": "none"}}, "after")],
)
def test_a_service_that_has_done_its_work_is_not_left_broken(deploy: Keys, keys: str) -> None:
    test, remark = play(deploy=deploy, **{"x-sim": {"run": "2s"}})
    assert [keys in each for each in test["expect"] if "service" in each] == [True]
    assert "the test accepts" not in remark


def test_a_refused_command_is_expected_to_be_refused_again() -> None:
    test, _ = play({"demote": "m1"})
    assert "last manager" in test["timeline"][0]["refused"]
    assert {"service": "web", "running": "1..", "reached_within": "20s", "after": "0s"} in test["expect"]


def test_an_early_action_is_delayed_and_an_update_is_expected_to_complete() -> None:
    test, _ = play({"at": "5s", "update": "web", "image": "web:2"}, **{"x-sim": {"start": "1s"}})
    assert 11 <= float(test["timeline"][0]["at"].removesuffix("s")) < 15  # 10 s after the first start
    assert {"service": "web", "update": "completed"} in test["expect"]


def test_a_test_reads_only_the_last_version_of_a_file_and_prunes_with_it(tmp_path: Path) -> None:
    scaled = {"services": {"web": {"image": "web:1", "deploy": {"replicas": 2}}}}
    (tmp_path / "a.yml").write_text(json.dumps(scaled))
    deploy = {"at": "20s", "live": True, "deploy": "a.yml", "content": scaled}
    data = {"cluster": ONE_NODE, "stack": {"file": "a.yml", "content": STACK}, "timeline": [deploy]}
    scenario = Scenario.from_data(data, str(tmp_path / "played.yaml"))
    assert own_files(scenario) == ["a.yml"]
    test = keys_of(save(scenario, ["a.yml"]).file)
    assert test["stack"]["content"] == STACK
    assert test["timeline"] == [{"at": "20s", "live": True, "deploy": "a.yml", "prune": True}]


@pytest.fixture
def playground() -> Playground:
    return Playground(Scenario(cluster=ONE_NODE))


def test_a_stepwise_test_counts_its_runs_down_and_then_cannot_be_continued(playground: Playground) -> None:
    answers = [playground.op_save_test({"stepwise": True}), *(playground.op_continue_test({}) for _ in range(2))]
    assert [answer.get("runs_left") for answer in answers] == [2, 1, None]
    assert keys_of(answers[-1]["file"])["expect"] == [{"leader": "any"}]
    with pytest.raises(SwarmsimError):
        playground.op_continue_test({})


def test_a_link_keeps_only_the_optional_variables_and_names_the_replaced_ones(playground: Playground) -> None:
    text = json.dumps({"services": {"web": {"image": "web:$TAG", "environment": {"KEY": "$KEY"}}}})
    playground.op_playground({"text": text, "file": "a.yml", "variables": {"TAG": "v7", "KEY": "x"}, "nodes": [M1]})
    reduced, kept = playground.op_share({}), playground.op_share({"keep": True})
    assert (sorted(reduced["replaced"]), kept["replaced"], kept["optional"]) == (["KEY", "TAG"], ["KEY"], ["TAG"])
    assert ["v7" in link["file"] for link in (reduced, kept)] == [False, True]
    (note,) = playground.op_playground({"text": kept["file"]})["notes"]
    assert "KEY" in note


def test_a_scenario_is_no_stack_and_cannot_be_deployed(playground: Playground) -> None:
    request = {"text": "cluster: {managers: 1}", "at": 0}
    assert playground.op_inspect(request) == {"variables": [], "is_stack": False, "is_new_version": False}
    assert playground.op_inspect({"text": json.dumps(STACK)})["is_stack"] is True
    with pytest.raises(SwarmsimError, match="stack file"):
        playground.op_deploy(request)


@pytest.mark.slow
def test_a_raft_test_names_servers_by_role_and_keeps_the_order_of_its_actions() -> None:
    session = Playground(Scenario(**UNELECTED_RAFT))

    def act(action: Keys, then: int) -> None:
        session.act(session.simulation.now, action)
        session.simulation.advance(then)

    session.simulation.advance(1_000_000)
    old = session.simulation.cluster.leader()
    act({"partition": old, "for": "2s"}, 1_000_000)
    new = session.simulation.cluster.leader()
    act({"propose": old, "value": "lost"}, 1000)
    act({"crash": next(name for name in session.scenario.nodes if name not in (old, new))}, 1000)
    act({"propose": new, "value": "kept"}, 2_000_000)
    act({"set_timer": "followers", "left": "200ms"}, 1000)

    saved = session.op_save_test({})

    test = keys_of(saved["file"])
    partition, lost, crash, kept, timers = test["timeline"]
    targets = [partition["partition"], lost["propose"], crash["crash"], kept["propose"]]
    assert targets == ["leader", f"{partition['name']}.target", "one of followers", "leader"]
    assert timers["set_timer"] == "followers"
    assert parse_duration(partition["at"]) + parse_duration(partition["for"]) > parse_duration(kept["at"])
    assert {"node": f"{kept['name']}.target", "committed": ["kept"]} in test["expect"]
    assert saved["remark"].startswith("It passes")
