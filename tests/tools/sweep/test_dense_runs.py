"""The interval allows for the outages that dense runs show, and does not take planned downtime for chance."""

import shlex
from pathlib import Path

import pytest
import yaml

import swarmsim
from swarmsim.tools.sweep.grid_results import SweepGrid
from swarmsim.tools.sweep.mean_uptime import mean_uptime
from swarmsim.tools.sweep.uptime_report import uptime_report

ONE_NODE = "cluster: {managers: 1}\nduration: 30d\n"
APP = ONE_NODE + "services: {app: {image: app}}\n"
PINNED = """
cluster: {managers: 1, workers: 2}
duration: 30d
services: {app: {image: app, deploy: {placement: {constraints: [node.hostname == w1]}}}}
"""
NEEDS = """
services:
  db: {image: db, deploy: {restart_policy: {max_attempts: 3}}}
  app: {image: app, x-sim: {needs: {db: fail}}}
"""
#: Each has an outage that is too rare for a few seeds, with the true uptime in percent.
RARE = {
    "hang": (APP + "timeline: [{unhealthy: app, mtbf: 365d}, {kill: app, mtbf: 3d}]", 99.3),
    "damaged log": (APP + "timeline: [{corrupt: m1, mtbf: 365d}, {stop_engine: m1, mtbf: 7d, for: 2m}]", 98),
    "dependency gives up": (ONE_NODE + NEEDS + "timeline: [{kill: db, mtbf: 25d}]", 99.3),
    "kill without a manager": (PINNED + "timeline: [{at: 10d, crash: m1, for: 8h}, {kill: app, mtbf: 10d}]", 99.98),
}


def sweep(text: str, seeds: int = 2) -> SweepGrid:
    return swarmsim.run_grid(swarmsim.Scenario(**yaml.safe_load(text)), {}, range(1, seeds + 1), jobs=1)


def report(grid: SweepGrid) -> str:
    return " ".join(" ".join(uptime_report(grid, everything=False)).split())


@pytest.mark.parametrize("case", RARE)
def test_a_rare_outage_widens_the_interval_but_does_not_enter_the_mean(case: str) -> None:
    text, true = RARE[case]

    (row,) = sweep(text).uptimes["app"]

    assert row.percent.low < true < row.percent.value
    assert row.too_few_runs


def test_a_hang_that_a_health_check_ends_leaves_the_interval_narrow() -> None:
    text = RARE["hang"][0].replace("image: app", "image: app, healthcheck: {test: 'true'}")

    assert sweep(text).uptimes["app"][0].percent.low > 99.9


def test_a_dense_run_does_not_simulate_days_of_restarts() -> None:
    grid = sweep(ONE_NODE + NEEDS.replace("{db: fail}", "db") + "timeline: [{kill: db, mtbf: 99d}]", 1)

    rare = grid.variants[0].rare["db"]
    assert rare.is_endless
    assert rare.length < 3600


def test_an_unseen_election_outlasts_a_short_repair() -> None:
    text = APP.replace("managers: 1", "managers: 3") + "timeline: [{crash: leader, mtbf: 9000d, for: 1s}]"

    (row,) = sweep(text).uptimes[""]

    assert row.outages == 0
    assert row.down_per_year.high / row.outages_per_year.high > 9


def test_the_printed_command_repeats_the_rare_outage(tmp_path: Path) -> None:
    file = tmp_path / "s.yaml"
    file.write_text(PINNED + "timeline: [{crash: w1, mtbf: 90d, mttr: 1h}]\nexpect: [{uptime: 9%, until: 20d}]")
    rare = swarmsim.run_grid(file, {}, [1], jobs=1).summary()["variants"][0]["uptime"]["app"]["rare_outage"]

    words = shlex.split(rare["again"])
    result = swarmsim.run(swarmsim.load(words[2], set=words[4:-2:2]), int(words[-1]))

    assert max(period.length for period in result.history.downtime["app"].down_periods) / 1e6 == rare["length"]


@pytest.mark.parametrize(
    ("stop", "is_planned"), [("w1, for: 8h", True), ("w1, for: 1h..15h", False), ("one of workers, for: 8h", False)]
)
def test_only_downtime_that_is_the_same_in_every_run_is_planned(stop: str, is_planned: bool) -> None:
    grid = sweep(PINNED + f"timeline: [{{at: 10d, stop_engine: {stop}}}, {{kill: app, mtbf: 10d}}]", 3)

    (row,) = grid.uptimes["app"]
    assert (row.percent.high - row.percent.low < 0.01) == is_planned
    assert ("is planned" in report(grid)) == is_planned
    assert ("seeds are needed" in report(grid)) == row.too_few_runs == (not is_planned)


@pytest.mark.parametrize(("mtbf", "warns"), [("120d", True), ("5d", False)])
def test_a_run_must_be_much_longer_than_the_mtbf_of_its_nodes(mtbf: str, warns: bool) -> None:
    grid = sweep(PINNED + f"timeline: [{{crash: w1, mtbf: {mtbf}, for: 5m}}]", 1)

    assert ("is too short for an mtbf" in report(grid)) == warns


def test_a_dense_run_beyond_the_limit_of_failures_rules_nothing_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("swarmsim.scenario.sections.rates.MAX_FAILURES", 5)

    assert sweep(APP + "timeline: [{kill: app, mtbf: 10d}]").uptimes["app"][0].percent.low < 50


TWO_REPLICAS = PINNED.replace(
    "placement: {constraints: [node.hostname == w1]}", "replicas: 2, placement: {constraints: [node.role == worker]}"
)
VARIED = {name: text for name, (text, _) in RARE.items()} | {
    "pinned": PINNED + "timeline: [{crash: w1, mtbf: 15d, mttr: 1h}]",
    "overlaps": TWO_REPLICAS + "timeline: [{crash: workers, mtbf: 15d, mttr: 4h}]",
    "planned": PINNED + "timeline: [{at: 10d, stop_engine: w1, for: 8h}, {kill: app, mtbf: 10d}]",
    "random maintenance": PINNED + "timeline: [{at: 9d, crash: one of workers, for: 2h}, {kill: app, mtbf: 10d}]",
    "autolock": PINNED.replace("workers: 2", "workers: 1, swarm: {autolock: true}")
    + "timeline: [{crash: m1, mtbf: 300d, for: 5m}, {kill: app, mtbf: 10d}]",
    "clean exit": APP.replace("image: app", "image: app, deploy: {restart_policy: {condition: on-failure}}")
    + "timeline: [{exit: app, mtbf: 400d}, {kill: app, mtbf: 5d}]",
    "slow start": APP.replace("image: app", "image: app, deploy: {replicas: 2}, x-sim: {listen: 30m}")
    + "timeline: [{kill: app, mtbf: 4d}]",
    "rare power cut": TWO_REPLICAS
    + "timeline: [{crash: workers, mtbf: 20d, for: 5m}, {crash: nodes, together: true, mtbf: 1y, for: 2h..6h}]",
}


@pytest.mark.nightly
@pytest.mark.parametrize("case", VARIED)
def test_the_interval_of_four_seeds_holds_the_mean_of_many(case: str) -> None:
    grid = sweep(VARIED[case], 200)
    (variant,), true = grid.variants, grid.uptimes["app"][0].down_per_year.value
    runs, unseen = grid.downtimes(variant, "app"), max(variant.repair, variant.rare["app"].unseen)

    batches = [mean_uptime(runs[n : n + 4], unseen).down_per_year for n in range(0, 200, 4)]

    assert sum(low <= true <= high for _, low, high in batches) >= 45
