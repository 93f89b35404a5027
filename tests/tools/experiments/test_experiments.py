"""The published experiments in small: few runs, wide tolerances. In full: `swarmsim experiment NAME`."""

from __future__ import annotations

import re
import tomllib
from pathlib import Path
from random import Random
from typing import Any

import pytest

from swarmsim import sweep
from swarmsim.cli import app
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.shipped import INSTALLED
from swarmsim.tools.experiments import (
    EXPERIMENTS,
    Curve,
    Experiment,
    failover,
    figure_16,
    gossip_accuracy,
    gossip_completeness,
    gossip_detection,
    gossip_formation,
    gossip_latency,
    refloated,
    split_votes,
    wan,
)
from swarmsim.tools.experiments import partial_connectivity as partial
from swarmsim.tools.experiments.base import FOLDER, ComparisonTable, Criterion
from swarmsim.tools.experiments.cold_start import ElectionResult
from swarmsim.tools.sweep.distributions import kolmogorov_smirnov, ks_p_value, mean, quantile

ROOT = Path(__file__).parents[3]


def sampled(id: str, runs: int, *curves: str) -> dict[str, list[Any]]:
    return EXPERIMENTS[id].samples(runs, only=curves, workers=1)


def scenarios(id: str) -> list[Scenario]:
    return [curve.scenario for curve in EXPERIMENTS[id].curves if isinstance(curve, Curve)]


# ---- V1 --------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("servers", "failed", "latency"), [(5, 2, 0.2), (9, 4, 0.1)])
def test_v1_votes_split_as_often_as_the_formula_says(servers: int, failed: int, latency: float) -> None:
    cell = split_votes.fixed(servers, failed, latency)

    found = split_votes.split_share(sampled("V1", 100, cell.name)[cell.name])

    assert found == pytest.approx(split_votes.split_chance(servers, servers - failed, latency), abs=0.15)


@pytest.mark.parametrize(
    ("servers", "available", "latency", "said"),
    [
        (5, 4, 0.01, 0.0006),
        (5, 4, 0.1, 0.052),
        (5, 4, 0.2, 0.181),
        (5, 3, 0.2, 0.5),
        (9, 5, 0.2, 0.7),
        (7, 6, 0.2, 0.1),
    ],
)
def test_v1_the_formula_gives_the_thesis_examples(servers: int, available: int, latency: float, said: float) -> None:
    assert split_votes.split_chance(servers, available, latency) == pytest.approx(
        said, abs=0.03 if said > 0.2 else 0.002
    )


# ---- V2 --------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("p", [wan.PUBLISHED[0], wan.PUBLISHED[4]], ids=lambda p: p.name)
def test_v2_elections_over_a_wan_take_as_long_on_average(p: wan.PublishedCurve) -> None:
    times = [e.took / 1000 for e in sampled("V2", 100, p.name)[p.name]]

    assert mean(times) == pytest.approx(p.mean, rel=0.12)


def test_v2_a_tail_as_published_is_at_no_distance() -> None:
    times = list(range(10_000))

    assert wan.tail_sigmas(times, 9989) == pytest.approx(0, abs=1e-6)


def test_v2_twice_as_many_beyond_the_published_tail() -> None:
    """Twenty of 10,000 where ten were expected, of both samples: ten is 2.2 times the root of ten and ten."""
    assert wan.tail_sigmas(list(range(10_000)), 9979) == pytest.approx(10 / 20**0.5, rel=0.01)


# ---- V3 --------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("variant", "timeouts"), [("original", "150-155"), ("fixed", "150-155"), ("expo", "12-24"), ("combo", "150-300")]
)
@pytest.mark.mostly_slow(keep_every=4)
def test_v3_refloated_curves_are_near(variant: str, timeouts: str) -> None:
    curve = refloated.name(variant, timeouts)
    experiment = EXPERIMENTS["V3"]
    assert isinstance(experiment, refloated.RaftRefloated)

    times = experiment.times(sampled("V3", 100, curve), variant, timeouts)

    assert refloated.PUBLISHED[variant][timeouts].distance(times) < 0.15


def test_v3_the_chance_to_be_far_off_is_how_often_it_happens() -> None:
    dice = Random(3)
    ours = sorted(dice.expovariate(0.01) for _ in range(20_000))
    trials = [quantile(sorted(dice.choices(ours, k=100)), 0.5) / quantile(ours, 0.5) for _ in range(1000)]

    chance = refloated.outlier_probability(ours, 0.5, 100)

    far = sum(not 1 / (1 + refloated.TOLERANCE) <= t <= 1 / (1 - refloated.TOLERANCE) for t in trials)
    assert far / 1000 == pytest.approx(chance, abs=0.06)
    assert refloated.outlier_probability(ours, 0.5, 10**6) < 1e-6


def test_v3_the_table_counts_the_quantiles_that_are_off() -> None:
    """Not one of made-up samples is near: the demand says how many are."""
    table = EXPERIMENTS["V3"].table(faked(EXPERIMENTS["V3"]))

    (within,) = [demand for demand in table.demands if "p10, p50 and p90 within 6%" in demand.text]
    (others,) = [note for note in table.notes if "in their data, these do" in note]
    near, of = map(int, re.findall(r"(\d+) of (\d+)", within.text)[0])
    assert (of, within.held) == (108, False)
    assert len(table.notes) - table.notes.index(others) - 1 == of - near


# ---- V4 --------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("timeouts", ["150-155", "150-300", "12-24"])
@pytest.mark.slow
def test_v4_figure_16_has_its_medians(timeouts: str) -> None:
    experiment = EXPERIMENTS["V4"]
    assert isinstance(experiment, figure_16.Figure16)

    times = experiment.times(sampled("V4", 100, timeouts), timeouts)

    assert quantile(times, 0.5) == pytest.approx(figure_16.PUBLISHED[timeouts].at(0.5), rel=0.2)
    assert figure_16.PUBLISHED[timeouts].distance(times) < 0.2


def test_v4_without_randomness_ties_last() -> None:
    """150-150: "consistently more than ten seconds"; here, more than the three seconds that the test has time for."""
    curve = next(c for c in EXPERIMENTS["V4"].curves if isinstance(c, Curve) and c.name == figure_16.TIED)

    found = sweep(curve.scenario.but(duration="3s"), range(1, 5), curve.measure, workers=1)

    assert found == [None] * 4


# ---- V5 --------------------------------------------------------------------------------------------------

CELLS = [
    ("HA-1", "vanilla"),
    ("HA-1", "both"),
    ("HA-2", "PreVote"),
    ("HA-2", "SwarmKit"),
    ("Cloudflare", "CheckQuorum"),
    ("chained", "with lease"),
    ("constrained", "vanilla"),
]


@pytest.mark.parametrize(("topology", "variant"), CELLS)
def test_v5_partly_connected_groups_end_as_published(topology: str, variant: str) -> None:
    curve = f"{topology}, {variant}"
    expected = partial.EXPECTED[topology][list(partial.VARIANTS).index(variant)]

    (fate,) = sampled("V5", 1, curve)[curve]

    assert fate.verdict == expected


def test_v5_the_files_cut_what_they_say() -> None:
    """`what is left`, in each file's comment, is what its partitions leave."""
    for file in partial.TOPOLOGIES.values():
        text = (FOLDER / f"{file}.yaml").read_text()
        scenario = next(s for s in scenarios("V5") if s.name == file)
        star = re.search(r"a star around (\d)", text)
        said = re.findall(r"(\d)-(\d)", text.split("what is left:")[1].split("\n")[0])
        links = [(star[1], n[1]) for n in sorted(scenario.managers) if n[1] != star[1]] if star else said
        assert partial.links_left(scenario) == [(f"s{a}", f"s{b}") for a, b in links]


# ---- V6 --------------------------------------------------------------------------------------------------


def test_v6_a_real_clusters_failovers_are_not_rejected() -> None:
    experiment = EXPERIMENTS["V6"]
    assert isinstance(experiment, failover.Failover)

    times = experiment.times(sampled("V6", 60, "3 managers"), 3)

    assert quantile(times, 0.5) == pytest.approx(12.3, abs=1.5)
    assert ks_p_value(kolmogorov_smirnov(times, failover.RECORDED), len(times), len(failover.RECORDED)) > 0.05


# ---- gossip ----------------------------------------------------------------------------------------------


def test_gossip_misses_newcomers_of_nine_more_often_than_of_ten() -> None:
    """Docker's own code missed one in 10.3% and in 2.0% of the formations."""
    missed = {n: sum(gossip_formation.is_any_node_missed(n, False, seed) for seed in range(25)) for n in (9, 10)}

    assert missed[10] < missed[9] < 8


def test_who_joins_all_nodes_is_known_to_all_at_once() -> None:
    assert not gossip_formation.is_any_node_missed(14, True, seed=1)


@pytest.mark.parametrize("e", [gossip_latency.EXPECTED[i] for i in (1, 3, 6, 9, 10)], ids=lambda e: str(e.name))
def test_a_change_reaches_the_last_node_as_soon_as_published(e: gossip_latency.ExpectedLatency) -> None:
    times = [gossip_latency.propagation_time(e.nodes, e.change, e.in_step, seed) for seed in range(10)]

    assert mean(times) == pytest.approx(e.model, rel=0.25)


def test_a_crash_is_detected_as_soon_as_published() -> None:
    expected = gossip_detection.EXPECTED[0]

    found = [gossip_detection.detect(expected.nodes, expected.config, seed) for seed in range(60)]

    assert mean([one.suspected for one in found]) == pytest.approx(expected.suspected, abs=0.4)
    assert gossip_detection.median(found) == pytest.approx(expected.first, abs=0.6)


def test_news_misses_somebody_among_nine_nodes_and_nobody_among_ten() -> None:
    """Ten nodes send it twice as often."""
    found = {n: [gossip_completeness.spread_update(n, seed) for seed in range(100)] for n in (9, 10)}

    assert 0 < found[9].count(None) < 16
    assert None not in found[10]


def test_lifeguard_declares_fewer_healthy_nodes_dead_than_plain_swim() -> None:
    swim, lifeguard = (
        gossip_accuracy.count_false_positives(16, 2, gossip_accuracy.VARIANTS[name], seed=1)
        for name in (gossip_accuracy.SWIM, gossip_accuracy.ALL)
    )

    assert lifeguard < swim / 10


# ---- tables, and the command -----------------------------------------------------------------------------


def faked(experiment: Experiment) -> dict[str, list[Any]]:
    """Samples that no simulation gave: enough to print a table of."""
    like: dict[str, Any] = {
        "V1": ElectionResult(200_000, 1),
        "V2": ElectionResult(400_000, 1),
        "V3": ElectionResult(200_000, 1),
        "V4": 170_000,
        "V5": partial.LivenessResult("stable", 0),
        "V6": 30_000_000,
        "gossip-formation": True,
        "gossip-latency": 9.0,
        "gossip-detection": gossip_detection.DetectionTimes(9.0, 9.0, 9.0),
        "gossip-completeness": None,
        "gossip-accuracy": 100,
    }
    return {curve.name: [like[experiment.id]] * 3 for curve in experiment.curves}


@pytest.mark.parametrize("id", EXPERIMENTS)
def test_every_experiment_prints_a_table_and_knows_when_it_failed(id: str) -> None:
    experiment = EXPERIMENTS[id]

    table = experiment.table(faked(experiment))

    assert experiment.id == id
    assert max(map(len, str(table).splitlines())) <= 100
    assert not table.held, "made-up samples fit nothing that was published"
    assert "FAIL  " in str(table)


def test_curves_have_names_and_seeds_of_their_own() -> None:
    for experiment in EXPERIMENTS.values():
        names = [curve.name for curve in experiment.curves]
        assert len(set(names)) == len(names)
    first, second = sampled("V2", 3, wan.PUBLISHED[0].name), sampled("V2", 3, wan.PUBLISHED[1].name)
    assert list(first.values()) != list(second.values())


def test_the_command_prints_the_table_and_exits_by_it(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    held = ComparisonTable(
        "A title", ("curve", "ours"), (("one", "1"),), (Criterion("all is well", True),), ("fitted",)
    )
    monkeypatch.setattr(wan.Wan, "table", lambda self, samples: held)
    monkeypatch.setattr(wan.Wan, "samples", lambda self, runs, workers, told: {"one": [runs]})

    assert app.main(["experiment", "v2", "--runs", "5"]) == 0
    out = capsys.readouterr().out

    assert out.splitlines()[:6] == ["A title", "", "curve  ours", "-----  ----", "one       1", ""]
    assert "PASS  all is well\nnote: fitted\nsource: Ongaro" in out


def test_an_unknown_experiment_is_the_users_mistake(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["experiment", "V9"]) == 2
    assert "unknown experiment `V9`; choose from V1, V2, V3, V4, V5, V6, gossip-formation, " in capsys.readouterr().err


def test_one_command_does_all_with_gossip(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    """It fails if one of them does."""
    for id, experiment in EXPERIMENTS.items():
        table = ComparisonTable(f"About {id}", ("curve",), (), (Criterion("all is well", id != "gossip-latency"),))
        monkeypatch.setattr(type(experiment), "table", lambda self, samples, table=table: table)
        monkeypatch.setattr(type(experiment), "samples", lambda self, runs, workers, told: {})

    assert app.main(["experiment", "gossip"]) == 1
    out = capsys.readouterr().out

    assert re.findall("About (.*)", out) == [id for id in EXPERIMENTS if id.startswith("gossip-")]
    assert app.main(["experiment", "gossip-formation"]) == 0


def test_the_command_line_lists_them(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["list", "experiments"]) == 0
    assert [line.split()[0] for line in capsys.readouterr().out.splitlines()] == list(EXPERIMENTS)


# ---- the files -------------------------------------------------------------------------------------------


@pytest.mark.parametrize("file", sorted(FOLDER.glob("*.yaml")), ids=lambda path: path.stem)
def test_every_file_holds_what_it_expects(file: Path) -> None:
    import swarmsim

    result = swarmsim.run(file, seed=2)  # type: ignore[arg-type]

    assert result.passed, [str(v) for v in result.verdicts if not v.passed]


def test_every_file_is_used() -> None:
    used = {Path(scenario.file).stem for id in EXPERIMENTS for scenario in scenarios(id)}

    assert used == {path.stem for path in FOLDER.glob("*.yaml")}


def test_scenarios_and_pages_are_installed_where_they_are_looked_for() -> None:
    """Who has the program from `pip install` and no clone can run them, and do the experiments, too."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())

    installed = project["tool"]["hatch"]["build"]["targets"]["wheel"]["force-include"]

    shipped = ("scenarios", "docs", "notebooks", "examples", "README.md", "CHANGELOG.md", "CONTRIBUTING.md")
    assert {ROOT / a: ROOT / b for a, b in installed.items()} == {ROOT / one: INSTALLED / one for one in shipped}
