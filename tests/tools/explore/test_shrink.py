"""Shrinking a failing scenario (`swarmsim.shrink`, `swarmsim shrink`)."""

from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.cli import app
from swarmsim.components import Placement
from swarmsim.errors import ScenarioError
from swarmsim.scenario.files.writer import as_file
from swarmsim.scenario.loader import load
from swarmsim.tools.explore.reductions import ALL_REDUCTIONS, FEWER_NODES, without_unused_objects
from swarmsim.tools.explore.shrink import describe_reduction, failure_signature, minimize, shrink

#: `web` is restored too late because of the restart delay. Most of the scenario is irrelevant to that.
SCENARIO: dict[str, Any] = {
    "cluster": {"managers": 3, "workers": 4, "network": {"latency": "200us..2ms"}},
    "services": {
        "db": {"image": "postgres:16"},
        "web": {"image": "nginx:1.27", "deploy": {"replicas": 4}},
    },
    "timeline": [
        {"at": "steady + 2s", "scale": "db", "replicas": 2},
        {"at": "steady + 5s", "crash": "one of workers", "for": "30s", "name": "boom"},
        {"at": "boom + 2s", "partition": "m3", "for": "1s"},
        {"at": "boom + 40s", "drain": "w2"},
    ],
    "expect": [{"service": "web", "running": 4, "within": "12s", "after": "boom"}, {"service": "db", "running": 2}],
}


def test_parts_that_the_failure_does_not_need_are_removed() -> None:
    shrunk = shrink(swarmsim.Scenario(**SCENARIO), 3)

    assert shrunk is not None
    assert shrunk.data["timeline"] == [SCENARIO["timeline"][1]]
    assert shrunk.data["expect"] == [SCENARIO["expect"][0]]
    assert list(shrunk.data["services"]) == ["web"]
    assert shrunk.data["cluster"] == {"managers": 1, "workers": 1}


def test_a_violation_is_not_reduced_to_a_service_that_cannot_be_satisfied() -> None:
    """Without the node's label the task would be PENDING, too, but through no fault of the placement."""

    class RefusesConstraints(Placement):
        def choose(self, task: Any, nodes: Any) -> Any:
            return None if task.spec.placement and task.spec.placement.constraints else nodes[0]

    web = {"image": "nginx", "deploy": {"placement": {"constraints": ["node.labels.disk == ssd"]}}}
    cluster = {"managers": 1, "nodes": {"m1": {"labels": {"disk": "ssd"}}}}
    scenario = swarmsim.Scenario(cluster=cluster, services={"web": web}, components=[RefusesConstraints])

    shrunk = shrink(scenario, 1)

    assert shrunk is not None
    assert shrunk.result.outcome == "violation"


def test_shrunk_scenario_fails_the_same_way_and_is_minimal() -> None:
    scenario = swarmsim.Scenario(**SCENARIO)
    signature = failure_signature(swarmsim.run(scenario, 3))

    shrunk = shrink(scenario, 3)

    assert shrunk is not None
    assert signature == ("FAIL", "web running 4 within 12s after boom", "expectation/met-at-end")
    assert failure_signature(shrunk.result) == signature
    for data in (smaller for reduction in ALL_REDUCTIONS for smaller in reduction(shrunk.data)):
        with suppress(ScenarioError):  # something refers to what was left out
            assert failure_signature(swarmsim.run(swarmsim.Scenario(**data), 3)) != signature


@pytest.mark.parametrize("needed", [{0}, {199}, {77}, {3, 150}])
def test_the_services_that_are_run_grow_linearly_with_their_number(needed: set[int]) -> None:
    names, sizes = {f"s{number}" for number in needed}, []
    data = {"cluster": {"managers": 1}, "services": {f"s{number}": {"image": "web:1"} for number in range(200)}}

    def fails(smaller: dict[str, Any]) -> bool:
        sizes.append(len(smaller["services"]))
        return names <= smaller["services"].keys()

    small, _ = minimize(data, fails)

    assert small["services"].keys() == names
    assert sum(sizes) < 10 * 200  # removing one at a time takes 100 times the number


def test_an_object_is_unused_if_no_service_or_entry_names_it() -> None:
    data = {
        "services": {"web": {"networks": ["net-a"], "volumes": ["data:/data"]}},
        "timeline": [{"at": "1s", "remove_network": "net-b"}],
        "networks": {"net": {}, "net-a": {}, "net-b": {}},
        "volumes": {"data": {}},
        "secrets": {"key": {}},
    }

    smaller = without_unused_objects(data)

    assert (list(smaller["networks"]), list(smaller["volumes"])) == (["net-a", "net-b"], ["data"])
    assert "secrets" not in smaller


def test_a_node_is_removed_together_with_its_settings() -> None:
    nodes = {"m1": {"cpus": 1}, "m3": {"cpus": 3}}
    fewer_managers, _ = FEWER_NODES

    smaller = next(fewer_managers({"cluster": {"managers": 3, "nodes": nodes}}))

    assert smaller["cluster"] == {"managers": 1, "nodes": {"m1": {"cpus": 1}}}


def test_passing_scenario_is_not_shrunk() -> None:
    assert shrink(swarmsim.Scenario(cluster={"managers": 1}), 1) is None


def test_progress_is_reported() -> None:
    reports: list[tuple[int, int]] = []

    shrunk = shrink(swarmsim.Scenario(**SCENARIO), 3, lambda runs, entries: reports.append((runs, entries)))

    assert shrunk is not None
    assert [runs for runs, _ in reports] == list(range(2, shrunk.runs + 1))
    assert reports[-1][1] == 1


def test_written_file_loads_as_the_same_data(tmp_path: Path) -> None:
    """Strings that YAML would read as something else are quoted."""
    odd = {
        "services": {
            "web": {"image": "nginx:1.27", "command": ["yes", "a: b", "5", "{x}", "# no"], "labels": {"on": "off"}}
        }
    }
    data = {**SCENARIO, **odd, "timeline": [], "expect": [], "seed": 7}
    file = tmp_path / "small.yaml"

    file.write_text(as_file(data, ["Question: is it?"]))
    read = load(file)

    assert read.data == {key: value for key, value in data.items() if value != []}
    assert read.question == "is it?"


def test_summary_counts_the_remaining_parts() -> None:
    smaller = {**SCENARIO, "timeline": SCENARIO["timeline"][:1], "services": {}, "cluster": {"managers": ["a"]}}

    assert (
        describe_reduction(SCENARIO, smaller)
        == "1 of 4 entries, 2 of 2 expectations, 0 of 2 services, 1 of 7 nodes are left"
    )


# ---- the command -----------------------------------------------------------------------------------------


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    Path("big.yaml").write_text(as_file(SCENARIO, ["Question: is web back soon?"]))
    return Path("big.yaml")


@pytest.mark.slow
def test_command_writes_a_scenario_that_fails_without_options(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["shrink", "big.yaml", "--seed", "3"]) == 0
    out = capsys.readouterr().out.splitlines()

    assert out[0].startswith("FAIL     web running 4 within 12s after boom: expected web to have 4 running")
    assert out[0].endswith("but it had 2")
    assert out[1].startswith("big.small.yaml written after ")
    assert out[2] == "again: swarmsim run big.small.yaml --seed 3"
    assert app.main(["test", "big.small.yaml"]) == 1, "its seed stands in it"
    assert load("big.small.yaml").question == "is web back soon?"


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["fine.yaml"], "fine.yaml: does not fail with seed 1; use --seed to give a seed that fails"),
        (["big.yaml", "-o", "fine.yaml"], "fine.yaml: already exists and is not overwritten"),
        (["big.yaml", "-o", "fine.yaml/x.yaml"], "fine.yaml/x.yaml: cannot be written"),
        (["nowhere.yaml"], "nowhere.yaml: no such file"),
    ],
)
def test_bad_argument_is_reported(
    file: Path, capsys: pytest.CaptureFixture[str], arguments: list[str], message: str
) -> None:
    Path("fine.yaml").write_text("cluster: {managers: 1}\n")

    assert app.main(["shrink", *arguments]) == 2
    assert message in capsys.readouterr().err
