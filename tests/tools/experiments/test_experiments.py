"""The published experiments, with few runs and wide tolerances. `swarmsim experiment NAME` runs them in full."""

import re
import tomllib
from pathlib import Path
from random import Random
from statistics import fmean
from typing import Any

import pytest

from swarmsim import sweep
from swarmsim.cli import app
from swarmsim.scenario.files.shipped import INSTALLED
from swarmsim.scenario.loader import Scenario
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
from swarmsim.tools.sweep.distributions import kolmogorov_smirnov, ks_p_value, quantile

ROOT = Path(__file__).parents[3]


def sampled(id: str, runs: int, *curves: str) -> dict[str, list[Any]]:
    return EXPERIMENTS[id].samples(runs, only=curves, jobs=1)


def scenarios(id: str) -> list[Scenario]:
    return [curve.scenario for curve in EXPERIMENTS[id].curves if isinstance(curve, Curve)]


# ---- V1 --------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("servers", "failed", "latency"), [(5, 2, 0.2), (9, 4, 0.1)])
@pytest.mark.slow
def test_v1_split_vote_rate_matches_the_formula(servers: int, failed: int, latency: float) -> None:
    cell = split_votes.fixed(servers, failed, latency)

    rate = split_votes.split_share(sampled("V1", 100, cell.name)[cell.name])

    assert rate == pytest.approx(split_votes.split_chance(servers, servers - failed, latency), abs=0.15)


@pytest.mark.parametrize(
    ("servers", "available", "latency", "value"),
    [
        (5, 4, 0.01, 0.0006),
        (5, 4, 0.1, 0.052),
        (5, 4, 0.2, 0.181),
        (5, 3, 0.2, 0.5),
        (9, 5, 0.2, 0.7),
        (7, 6, 0.2, 0.1),
    ],
)
def test_v1_the_formula_gives_the_thesis_examples(servers: int, available: int, latency: float, value: float) -> None:
    assert split_votes.split_chance(servers, available, latency) == pytest.approx(
        value, abs=0.03 if value > 0.2 else 0.002
    )


# ---- V2 --------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("p", [wan.PUBLISHED[0], wan.PUBLISHED[4]], ids=lambda p: p.name)
@pytest.mark.slow
def test_v2_mean_election_time_over_a_wan_is_as_published(p: wan.PublishedCurve) -> None:
    times = [e.took / 1000 for e in sampled("V2", 100, p.name)[p.name]]

    assert fmean(times) == pytest.approx(p.mean, rel=0.12)


def test_v2_published_tail_has_zero_distance() -> None:
    times = list(range(10_000))

    assert wan.tail_sigmas(times, 9989) == pytest.approx(0, abs=1e-6)


def test_v2_doubled_tail_is_measured_in_standard_deviations() -> None:
    """20 of 10,000 instead of 10: the difference of 10 is 2.2 times sqrt(10 + 10), the deviation of both samples."""
    assert wan.tail_sigmas(list(range(10_000)), 9979) == pytest.approx(10 / 20**0.5, rel=0.01)


# ---- V3 --------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("variant", "timeouts"), [("original", "150-155"), ("fixed", "150-155"), ("expo", "12-24"), ("combo", "150-300")]
)
def test_v3_curves_are_close_to_those_of_raft_refloated(variant: str, timeouts: str) -> None:
    curve = refloated.name(variant, timeouts)
    experiment = EXPERIMENTS["V3"]
    assert isinstance(experiment, refloated.RaftRefloated)

    times = experiment.times(sampled("V3", 100, curve), variant, timeouts)

    assert refloated.PUBLISHED[variant][timeouts].distance(times) < 0.15


def test_v3_outlier_probability_matches_the_observed_frequency() -> None:
    rng = Random(3)
    ours = sorted(rng.expovariate(0.01) for _ in range(20_000))
    trials = [quantile(sorted(rng.choices(ours, k=100)), 0.5) / quantile(ours, 0.5) for _ in range(1000)]

    chance = refloated.outlier_probability(ours, 0.5, 100)

    outliers = sum(not 1 / (1 + refloated.TOLERANCE) <= t <= 1 / (1 - refloated.TOLERANCE) for t in trials)
    assert outliers / 1000 == pytest.approx(chance, abs=0.06)
    assert refloated.outlier_probability(ours, 0.5, 10**6) < 1e-6


def test_v3_the_table_counts_the_quantiles_that_are_off() -> None:
    """The fake samples miss the published quantiles, and the criterion reports how many are close."""
    table = EXPERIMENTS["V3"].table(faked(EXPERIMENTS["V3"]))

    (within,) = [criterion for criterion in table.demands if "p10, p50 and p90 within 6%" in criterion.text]
    (others,) = [note for note in table.notes if "in their data, these do" in note]
    near, total = map(int, re.findall(r"(\d+) of (\d+)", within.text)[0])
    assert (total, within.held) == (108, False)
    assert len(table.notes) - table.notes.index(others) - 1 == total - near


# ---- V4 --------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("timeouts", ["150-155", "150-300", "12-24"])
@pytest.mark.slow
def test_v4_medians_match_figure_16(timeouts: str) -> None:
    experiment = EXPERIMENTS["V4"]
    assert isinstance(experiment, figure_16.Figure16)

    times = experiment.times(sampled("V4", 100, timeouts), timeouts)

    assert quantile(times, 0.5) == pytest.approx(figure_16.PUBLISHED[timeouts].at(0.5), rel=0.2)
    assert figure_16.PUBLISHED[timeouts].distance(times) < 0.2


def test_v4_split_votes_persist_without_random_timeouts() -> None:
    """For 150-150 the paper reports "consistently more than ten seconds". This test has time for only three."""
    curve = next(c for c in EXPERIMENTS["V4"].curves if isinstance(c, Curve) and c.name == figure_16.TIED)

    times = sweep(curve.scenario.but(duration="3s"), range(1, 5), curve.measure, jobs=1)

    assert times == [None] * 4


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

    (result,) = sampled("V5", 1, curve)[curve]

    assert result.verdict == expected


def test_v5_partitions_match_the_comments_in_the_files() -> None:
    """The links listed after `what is left` in each file's comment are those that its partitions leave."""
    for file in partial.TOPOLOGIES.values():
        text = (FOLDER / f"{file}.yaml").read_text()
        scenario = next(s for s in scenarios("V5") if s.name == file)
        star = re.search(r"a star around (\d)", text)
        listed = re.findall(r"(\d)-(\d)", text.split("what is left:")[1].split("\n")[0])
        links = [(star[1], n[1]) for n in sorted(scenario.managers) if n[1] != star[1]] if star else listed
        assert partial.links_left(scenario) == [(f"s{a}", f"s{b}") for a, b in links]


# ---- V6 --------------------------------------------------------------------------------------------------


def test_v6_failover_times_are_consistent_with_a_real_cluster() -> None:
    experiment = EXPERIMENTS["V6"]
    assert isinstance(experiment, failover.Failover)

    times = experiment.times(sampled("V6", 60, "3 managers"), 3)

    assert quantile(times, 0.5) == pytest.approx(12.3, abs=1.5)
    assert ks_p_value(kolmogorov_smirnov(times, failover.RECORDED), len(times), len(failover.RECORDED)) > 0.05


# ---- gossip ----------------------------------------------------------------------------------------------


@pytest.mark.slow
def test_gossip_misses_a_new_node_more_often_among_nine_than_among_ten() -> None:
    """Docker's own code missed a node in 10.3% and in 2.0% of the formations."""
    misses = {n: sum(gossip_formation.is_any_node_missed(n, False, seed) for seed in range(25)) for n in (9, 10)}

    assert misses[10] < misses[9] < 8


def test_node_that_joins_through_all_nodes_is_never_missed() -> None:
    assert not gossip_formation.is_any_node_missed(14, True, seed=1)


@pytest.mark.parametrize("e", [gossip_latency.EXPECTED[i] for i in (1, 3, 6, 9, 10)], ids=lambda e: str(e.name))
def test_propagation_time_is_as_published(e: gossip_latency.ExpectedLatency) -> None:
    times = [gossip_latency.propagation_time(e.nodes, e.change, e.in_step, seed) for seed in range(10)]

    assert fmean(times) == pytest.approx(e.model, rel=0.25)


def test_crash_detection_time_is_as_published() -> None:
    expected = gossip_detection.EXPECTED[0]

    detections = [gossip_detection.detect(expected.nodes, expected.config, seed) for seed in range(60)]

    assert fmean([times.suspected for times in detections]) == pytest.approx(expected.suspected, abs=0.4)
    assert gossip_detection.median(detections) == pytest.approx(expected.first, abs=0.6)


@pytest.mark.slow
def test_update_can_miss_a_node_among_nine_but_not_among_ten() -> None:
    """Ten nodes retransmit it twice as often."""
    results = {n: [gossip_completeness.spread_update(n, seed) for seed in range(100)] for n in (9, 10)}

    assert 0 < results[9].count(None) < 16
    assert None not in results[10]


def test_lifeguard_declares_fewer_healthy_nodes_dead_than_plain_swim() -> None:
    swim, lifeguard = (
        gossip_accuracy.count_false_positives(16, 2, gossip_accuracy.VARIANTS[name], seed=1)
        for name in (gossip_accuracy.SWIM, gossip_accuracy.ALL)
    )

    assert lifeguard < swim / 10


# ---- tables, and the command -----------------------------------------------------------------------------


def faked(experiment: Experiment) -> dict[str, list[Any]]:
    """Return fake samples that are just enough to print a table."""
    sample: dict[str, Any] = {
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
    return {curve.name: [sample[experiment.id]] * 3 for curve in experiment.curves}


@pytest.mark.parametrize("id", EXPERIMENTS)
def test_every_experiment_prints_a_table_and_fails_with_fake_samples(id: str) -> None:
    experiment = EXPERIMENTS[id]

    table = experiment.table(faked(experiment))

    assert experiment.id == id
    assert max(map(len, str(table).splitlines())) <= 100
    assert not table.held, "made-up samples fit nothing that was published"
    assert "FAIL  " in str(table)


def test_curves_have_distinct_names_and_seeds() -> None:
    for experiment in EXPERIMENTS.values():
        names = [curve.name for curve in experiment.curves]
        assert len(set(names)) == len(names)
    first, second = sampled("V2", 3, wan.PUBLISHED[0].name), sampled("V2", 3, wan.PUBLISHED[1].name)
    assert list(first.values()) != list(second.values())


def test_command_prints_the_table_and_passes_if_its_criteria_hold(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    held = ComparisonTable(
        "A title", ("curve", "ours"), (("one", "1"),), (Criterion("all is well", True),), ("fitted",)
    )
    monkeypatch.setattr(wan.Wan, "table", lambda self, samples: held)
    monkeypatch.setattr(wan.Wan, "samples", lambda self, runs, jobs, progress: {"one": [runs]})

    assert app.main(["experiment", "v2", "--runs", "5"]) == 0
    out = capsys.readouterr().out

    assert out.splitlines()[:6] == ["A title", "", "curve  ours", "-----  ----", "one       1", ""]
    assert "PASS  all is well\nnote: fitted\nsource: Ongaro" in out


def test_unknown_experiment_is_a_user_error(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["experiment", "V9"]) == 2
    assert "unknown experiment `V9`; choose from V1, V2, V3, V4, V5, V6, gossip-formation, " in capsys.readouterr().err


def test_gossip_runs_all_its_parts(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    """`swarmsim experiment gossip` fails if any gossip experiment fails."""
    for id, experiment in EXPERIMENTS.items():
        table = ComparisonTable(f"About {id}", ("curve",), (), (Criterion("all is well", id != "gossip-latency"),))
        monkeypatch.setattr(type(experiment), "table", lambda self, samples, table=table: table)
        monkeypatch.setattr(type(experiment), "samples", lambda self, runs, jobs, progress: {})

    assert app.main(["experiment", "gossip"]) == 1
    out = capsys.readouterr().out

    assert re.findall("About (.*)", out) == [id for id in EXPERIMENTS if id.startswith("gossip-")]
    assert app.main(["experiment", "gossip-formation"]) == 0


def test_list_command_shows_all_experiments(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["list", "experiments"]) == 0
    assert [line.split()[0] for line in capsys.readouterr().out.splitlines()] == list(EXPERIMENTS)


# ---- the files -------------------------------------------------------------------------------------------


@pytest.mark.parametrize("file", sorted(FOLDER.glob("*.yaml")), ids=lambda path: path.stem)
def test_every_experiment_file_meets_its_expectations(file: Path) -> None:
    import swarmsim

    result = swarmsim.run(file, seed=2)  # type: ignore[arg-type]

    assert result.passed, [str(v) for v in result.verdicts if not v.passed]


def test_every_file_is_used() -> None:
    used = {Path(scenario.file).stem for id in EXPERIMENTS for scenario in scenarios(id)}

    assert used == {path.stem for path in FOLDER.glob("*.yaml")}


def test_wheel_installs_scenarios_and_docs_at_the_expected_paths() -> None:
    """Users who installed with pip and have no clone can still run the scenarios and experiments."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())

    installed = project["tool"]["hatch"]["build"]["targets"]["wheel"]["force-include"]

    shipped = ("scenarios", "docs", "notebooks", "examples", "README.md", "CHANGELOG.md", "CONTRIBUTING.md")
    assert {ROOT / a: ROOT / b for a, b in installed.items()} == {ROOT / name: INSTALLED / name for name in shipped}


def test_progress_is_reported_for_each_curve() -> None:
    calls: list[tuple[str, int, int]] = []

    EXPERIMENTS["V6"].samples(2, only=["3 managers"], jobs=1, progress=lambda *call: calls.append(call))

    assert calls == [("3 managers", 2, 2)]
