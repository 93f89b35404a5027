"""Both sides are recorded in the same terms, and the comparison shows where they differ."""

import json
from pathlib import Path

import pytest

from swarmsim.runner.run import run
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import load
from .comparison import side_by_side
from .observer import Observer, is_leader
from .recording import Recording, simulated


def recording(series: dict[str, list[tuple[float, str]]], engine: str = "Docker 1.2") -> Recording:
    return Recording(engine, "example", 1, 60, series=series)


@pytest.mark.parametrize(
    ("answering", "replicas", "down"),
    [
        ([(0, "0"), (5, "2"), (9, "1")], [(0, "2")], 0),
        ([(0, "0"), (5, "2"), (10, "0"), (14, "1"), (50, "0")], [(0, "2")], 14),
        ([(0, "1"), (10, "0")], [(0, "global"), (13, "absent")], 3),
        ([(0, "1"), (10, "0"), (25, "1")], [(0, "1"), (9, "0"), (20, "1")], 5),
        ([(0, "0")], [(0, "1")], None),
    ],
)
def test_service_is_down_while_replicas_are_desired_and_none_answers(
    answering: list[tuple[float, str]], replicas: list[tuple[float, str]], down: float | None
) -> None:
    assert recording({"web: answering": answering, "web: replicas": replicas}).time_down("web") == down


def test_equal_values_are_side_by_side_and_only_a_different_end_is_marked() -> None:
    real = recording({"leader": [(0, "m1"), (9, "none"), (20, "m2")], "node w1": [(0, "ready"), (30, "down")]})
    model = recording({"leader": [(0, "m1"), (12, "m2")], "node w1": [(0, "ready")]}, "swarmsim")

    lines = [" ".join(line.split()) for line in side_by_side(real, model).splitlines()]

    assert "Docker 1.2 swarmsim, seed 1" in lines
    assert lines[lines.index("Changes") + 1 :][:5] == [
        "leader 0.0 s m1 0.0 s m1",
        "9.0 s none",
        "20.0 s m2 12.0 s m2",
        "* node w1 0.0 s ready 0.0 s ready",
        "30.0 s down",
    ]


def test_a_saved_recording_names_its_engine_and_has_only_changes_within_the_run() -> None:
    real = recording({})
    for at, leader in [(0, "m1"), (1, "m1"), (2.3456, "none"), (61, "m2")]:
        real.put("leader", at, leader)

    saved = json.loads(real.to_json())

    assert saved["engine"] == "Docker 1.2"
    assert saved["series"] == {"leader": [[0, "m1"], [2.35, "none"]]}


def test_the_simulated_side_agrees_with_the_simulators_own_report() -> None:
    web = {"image": "web:1", "deploy": {"placement": {"constraints": ["node.role == worker"]}}}
    timeline = [{"at": "5s", "partition": "w1", "for": "30s"}, {"at": "6s", "leave": "m1", "refused": "manager"}]
    result = run(
        Scenario(cluster={"managers": 1, "workers": 1}, services={"web": web}, timeline=timeline, duration="1m")
    )

    model = simulated(result)

    assert [state for _, state in model.series["node w1"]] == ["ready worker", "down worker", "ready worker"]
    assert model.entries["partition"] == [(5, "begins on w1"), (35, "ends")]
    assert model.entries["leave"][-1][1].startswith("fails: ")
    assert model.tasks["web: running on"] == "w1 ×1"
    assert model.time_down("web") == pytest.approx(result.history.unreachable["web"].total_down / 1e6, abs=0.05)


def test_partitioned_leader_does_not_hide_its_successor() -> None:
    observer = Observer(recording({}), ["m1", "m2"], [])

    for name in ("m1", "m2", "m1"):
        observer.claim(name, True)

    assert observer.leader() == "m2"


@pytest.mark.parametrize("end", ["a1 became follower at term 3", "Stopping manager", "Starting up"])
def test_an_engine_leads_from_its_election_until_it_steps_down_or_restarts(end: str) -> None:
    elected = "a1 became leader at term 2\n"

    assert is_leader(f"{end}\n{elected}")
    assert not is_leader(f"{elected}{end}\n")
    assert not is_leader("")


def test_rejoined_host_is_shown_as_its_newest_node() -> None:
    observer = Observer(recording({}), ["w1", "w2"], [])
    node = {"Description": {"Hostname": "w1"}, "Spec": {"Availability": "drain"}}

    observer.read_nodes(
        [
            {**node, "CreatedAt": "2", "Status": {"State": "ready"}, "ManagerStatus": {}},
            {**node, "CreatedAt": "1", "Status": {"State": "down"}},
        ]
    )

    assert [changes[-1][1] for changes in observer.recording.series.values()] == ["ready manager, drain", "absent"]


def test_a_demoted_manager_that_rejoined_the_raft_group_is_a_manager_on_both_sides() -> None:
    scenario = load(Path(__file__).parents[2] / "scenarios/limitations/demoted-manager-rejoins.yaml")
    observer = Observer(recording({}), ["m2"], [])
    node = {"Description": {"Hostname": "m2"}, "CreatedAt": "1", "Status": {"State": "ready"}}

    observer.read_nodes([{**node, "Spec": {"Role": "worker", "Availability": "active"}, "ManagerStatus": {}}])
    changes = simulated(run(scenario.but(duration="300s"))).series["node m2"]

    assert "down worker" in [state for _, state in changes]
    assert changes[-1][1] == observer.recording.series["node m2"][-1][1] == "ready manager"


@pytest.mark.parametrize("role", ["manager", "worker"])
def test_a_host_that_joins_again_is_a_manager_only_if_its_new_node_is_a_member(role: str) -> None:
    timeline = [{"at": "5s", "leave": "m3", "force": True}, {"at": "10s", "join": "m3", "as": role}]
    scenario = Scenario(cluster={"managers": 3, "workers": 0}, timeline=timeline, duration="30s")

    assert simulated(run(scenario)).series["node m3"][-1][1] == f"ready {role}"
