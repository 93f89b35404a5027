"""`--mtbf` and `--mttr` crash each node at a rate, on the shape that `survive` reports on."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.scenario.run_spec import RunSpec, describe_assumed_cluster
from tests.support.command import Command

SPEC = RunSpec("s.yml").adding(mtbf="30d", mttr="1h")
ONE_DAY = "s.yml --mtbf 30d --mttr 1h --set duration=1d --seeds 1 -j1"


@pytest.fixture(autouse=True)
def stack(command: Command) -> None:
    Path("s.yml").write_text("services: {web: {image: web, deploy: {placement: {max_replicas_per_node: 1}}}}")


@pytest.mark.parametrize("name", ["test", "sweep"])
def test_the_first_line_names_the_likely_shape(command: Command, name: str) -> None:
    assert command(f"{name} {ONE_DAY}").out.startswith("assumed: one node, as the stack fits on one;")


def test_a_sweep_says_which_variant_has_which_shape(command: Command) -> None:
    lines = command(f"sweep {ONE_DAY} --set services.web.deploy.replicas=1,2").out.splitlines()

    assert "3 workers, as the replicas of web do not fit on one" in lines[2]
    assert lines[3].endswith("replicas=2")


@pytest.mark.parametrize(
    "options",
    [{"managers": 1}, {"label": "m1:a=b"}, {"set": "cluster.workers=1"}, {"crash": "w1@1d"}, {"failure": "gone:w1"}],
)
def test_an_option_about_nodes_keeps_the_default_cluster(options: dict[str, Any]) -> None:
    assert SPEC.adding(**options).load().nodes == swarmsim.load("s.yml", **options).nodes


def test_the_limit_on_failures_counts_only_the_nodes_of_the_likely_shape() -> None:
    assert SPEC.adding(mtbf="1h", mttr="1s").load().nodes == ["m1"]


def test_nodes_that_are_changed_in_python_are_not_guessed_again() -> None:
    changed = SPEC.load().but(cluster={"managers": 3})

    assert RunSpec.of(changed).load().nodes == ["m1", "m2", "m3"]
    assert describe_assumed_cluster(changed) == ""


def test_a_scenario_keeps_its_duration_and_its_own_crash() -> None:
    scenario = swarmsim.load("worker-crash", mtbf="30d", mttr="1h")

    assert scenario.duration == swarmsim.load("worker-crash").duration
    assert scenario.has_rates
    assert scenario.anchors.find("crash").rate is None


@pytest.mark.parametrize(
    ("arguments", "start"),
    [
        ("s.yml --mtbf 30d", "--mtbf needs --mttr"),
        ("s.yml --mttr 1h", "--mttr needs --mtbf"),
        ("s.yml --mtbf 30d --mttr 0", "--mttr: a mean time must be more than zero"),
        ("s.yml --mtbf 1M --mttr 1h", "--mtbf: `1M`"),
        ("s.yml --mtbf 1m --mttr 1s", "--mtbf: 1m: the rates give"),
        ("worker-crash --mtbf 1ms --mttr 1ms", "--mtbf: 1ms: the rates give"),
    ],
)
def test_a_mistake_gets_one_line_that_names_the_option(command: Command, arguments: str, start: str) -> None:
    code, _, err = command(f"run {arguments}")

    assert (code, err.count("\n")) == (2, 1)
    assert err.startswith(start)
