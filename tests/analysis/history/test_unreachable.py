"""A service is unreachable while it is down, and while a client on another node has no route to its tasks."""

import json
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import swarmsim
from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.missing import main_obstacle
from swarmsim.analysis.report.summary import service_lines
from swarmsim.cli.app import main
from swarmsim.runner.description import may_lose_routes
from swarmsim.scenario.loader import Scenario
from tests.support import nightly

SHORT_PARTITION = {"partition": "w1", "for": "9s"}
MANAGER_RESTART = {"stop_engine": "m1", "for": "10s"}


def pinned(node: str, entry: dict[str, Any], **cluster: Any) -> Scenario:
    db = {"image": "db:1", "deploy": {"placement": {"constraints": [f"node.hostname == {node}"]}}}
    timeline = [{"at": "steady + 5s", **entry}]
    return Scenario(cluster={"managers": 1, "workers": 3, **cluster}, services={"db": db}, timeline=timeline)


def cause(history: History) -> str:
    return main_obstacle(history, "db", history.unreachable["db"].down_periods)


def times(scenario: Scenario, seeds: int = 10) -> list[float]:
    return [swarmsim.run(scenario, seed).history.unreachable["db"].down / 1e6 for seed in range(seeds)]


@pytest.mark.slow
def test_tasks_on_a_restarted_only_manager_are_unreachable_for_about_a_minute() -> None:
    scenario = pinned("m1", MANAGER_RESTART)
    history = swarmsim.run(scenario).history

    assert all(45 < time < 85 for time in times(scenario))
    assert history.downtime["db"].down < 25_000_000
    assert "had not yet exchanged their routes" in cause(history)
    assert any(line.text.startswith("db was unreachable for") for line in service_lines(history))


@pytest.mark.slow
def test_a_short_partition_is_over_at_once_or_only_at_a_later_sync() -> None:
    measured = times(pinned("w1", SHORT_PARTITION), 20)

    assert any(9 <= time < 11 for time in measured)
    assert any(48 < time < 54 for time in measured)


def test_kept_entries_return_with_their_node() -> None:
    assert max(times(pinned("w1", SHORT_PARTITION, failed_node_entries="keep"))) < 11


@pytest.mark.parametrize(
    ("node", "entry"),
    [
        ("w2", SHORT_PARTITION),
        ("w3", SHORT_PARTITION),
        ("w1", MANAGER_RESTART),
        ("w1", {"partition": "w3", "for": "9s"}),
        ("w1", {"crash": "w1", "for": "20s"}),
        ("w1", {"partition": "w1", "port": 2377, "for": "9s"}),
    ],
)
def test_nothing_is_added_if_the_client_keeps_its_route(node: str, entry: dict[str, Any]) -> None:
    history = swarmsim.run(pinned(node, entry)).history

    assert not history.is_longer_unreachable("db")
    assert not any("unreachable" in line.text for line in service_lines(history))


@pytest.mark.parametrize("peers", [None, ["w2", "w3"], ["m1", "w2"]])
def test_an_overlay_port_that_is_blocked_for_most_nodes_makes_a_service_unreachable(peers: list[str] | None) -> None:
    result = swarmsim.run(pinned("w1", {"partition": "w1", "peers": peers, "port": 4789, "for": "20s"}))
    history = result.history

    assert not result.unused
    assert (history.downtime["db"].down, history.unreachable["db"].down) == (0, 20_000_000)
    assert not any("no outage" in line.text for line in service_lines(history))


def on_workers(replicas: int, timeline: list[dict[str, Any]], duration: str) -> Scenario:
    deploy = {"replicas": replicas, "placement": {"constraints": ["node.role == worker"]}}
    services = {"db": {"image": "db:1", "ports": ["80:80"], "deploy": deploy}}
    return Scenario(cluster={"managers": 1, "workers": 3}, services=services, timeline=timeline, duration=duration)


@pytest.mark.parametrize("port", [4789, 7946])
@pytest.mark.parametrize(("nodes", "is_down"), [("workers", False), ("nodes", True)])
def test_a_service_is_unreachable_only_if_one_client_reaches_no_replica(port: int, nodes: str, is_down: bool) -> None:
    scenario = on_workers(3, [{"at": "10s", "partition": nodes, "peers": nodes, "port": port}], "2m")

    seen = swarmsim.run(scenario).history.unreachable["db"]

    assert bool(seen.total_down) == is_down
    assert seen.outages or port == 7946  # gossip can pass through the manager


@pytest.mark.parametrize("blocked_port", [None, 4789, 7946])
def test_a_starting_node_is_no_client_unless_it_is_blocked(blocked_port: int | None) -> None:
    timeline: list[dict[str, Any]] = [{"at": "10s", "crash": "w1", "for": "20s"}]
    if blocked_port:
        timeline.append({"at": "20s", "partition": "w1", "port": blocked_port})

    result = swarmsim.run(pinned("m1", SHORT_PARTITION, workers=1).but(timeline=timeline, duration="1m"))

    assert bool(result.history.unreachable["db"].total_down) == bool(blocked_port)


def test_a_node_that_never_gets_its_routes_is_not_excused_as_starting() -> None:
    """The workers look for each other's gossip at the manager's old address."""
    timeline = [
        {"at": "15s", "change_address": "m1"},
        {"at": "45s", "leave": "workers"},
        {"at": "50s", "join": "workers"},
        {"at": "70s", "crash": "w2", "for": "2s"},
    ]

    result = swarmsim.run(pinned("w1", SHORT_PARTITION, workers=2).but(timeline=timeline, duration="2m"))

    assert result.history.unreachable["db"].ends_down


def test_a_route_that_never_returns_is_open_ended() -> None:
    history = swarmsim.run(pinned("w1", {"partition": "w1", "port": 7946}).but(duration="1m")).history

    assert history.downtime["db"].recovered and history.unreachable["db"].ends_down
    assert cause(history).startswith("the gossip between w3 and w1 was blocked")


@pytest.mark.parametrize(("node", "entry"), [("m1", MANAGER_RESTART), ("w1", SHORT_PARTITION)])
@pytest.mark.slow
def test_a_run_that_ends_early_gives_the_time_of_a_long_run(node: str, entry: dict[str, Any]) -> None:
    scenario = pinned(node, entry)
    result = swarmsim.run(scenario)

    assert times(scenario) == times(scenario.but(duration="6m"))
    assert result.digest == swarmsim.run(scenario, gossip=False).digest
    assert result.cluster.env.now == result.ended_at


@pytest.mark.parametrize("entry", [{"crash": "w1"}, {"crash": "w3"}, {"drain": "w1"}, {"update": "db", "force": True}])
def test_gossip_is_skipped_only_where_it_adds_nothing(entry: dict[str, Any]) -> None:
    scenario = pinned("w1", entry)
    history = swarmsim.run(scenario).history

    assert not may_lose_routes(scenario)
    assert history.unreachable == history.downtime


@pytest.mark.slow
def test_run_test_and_sweep_report_the_same_time(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("s.yaml").write_text(json.dumps(pinned("m1", MANAGER_RESTART).data))

    main(["run", "s.yaml", "--quiet", "--json", "run.json"])
    main(["test", "s.yaml", "--json", "test.json"])
    main(["sweep", "s.yaml", "--seeds", "1", "--csv", "sweep.csv"])

    db = json.loads(Path("run.json").read_text())["downtime"]["db"]
    assert db["longest_unreachable"] == db["total_unreachable"] > db["total_down"] + 20
    assert all(str(db["total_unreachable"]) in Path(name).read_text() for name in ("test.json", "sweep.csv"))


FAULTS = st.tuples(
    st.sampled_from(["crash", "stop_engine", "partition"]),
    st.lists(st.sampled_from(["m1", "w1", "w2", "w3"]), min_size=1, max_size=3, unique=True),
    st.integers(5, 40),
    st.integers(1, 40),
)


@pytest.mark.slow
@settings(max_examples=nightly.size(25, 60), deadline=None, derandomize=True)
@given(st.lists(FAULTS, min_size=1, max_size=3), st.integers(1, 99))
def test_routes_only_add_to_the_time_down_and_return_after_all_faults(faults: list[Any], seed: int) -> None:
    timeline = [{"at": f"{at}s", verb: nodes, "for": f"{length}s"} for verb, nodes, at, length in faults]

    history = swarmsim.run(pinned("w1", SHORT_PARTITION).but(timeline=timeline), seed).history

    seen, own = history.unreachable["db"], history.downtime["db"]
    assert seen.total_down >= own.total_down
    assert min(history.replicas.of("db").counts[View.SERVING].values) >= 0
    assert seen.recovered == own.recovered
    assert cause(history) or not history.is_longer_unreachable("db")
