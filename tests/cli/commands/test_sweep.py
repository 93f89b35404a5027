"""`swarmsim sweep`: every value equals that of a single run, for any number of jobs, and no run is dropped."""

import csv
import json
import re
import shlex
import sys
from collections.abc import Iterator
from math import inf
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim import run_grid
from swarmsim.cli import app
from swarmsim.components.modules import unload_user_modules
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.options.settings import Setting
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.tools.sweep.axes import Axis
from swarmsim.tools.sweep.grid_results import SweepGrid, SweepRun, Variant
from swarmsim.trace.events import ContainerStarted
from tests.support import nightly

ROOT = Path(__file__).parents[3]
SCENARIO = """\
cluster: {managers: 3, workers: 1}
services:
  web: {image: web, ports: ["80:80"], deploy: {replicas: 4}}
  db: {image: db, deploy: {placement: {constraints: [node.hostname == m1]}}}
timeline: [{at: 5s, request: web, rate: 10/s, to: w1}, {at: 6s, crash: m1, for: 15s}]
"""
SWEEP = "sweep crash.yaml -o '' --set services.web.deploy.replicas=4,8"


@pytest.fixture(autouse=True)
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])
    Path("crash.yaml").write_text(SCENARIO)
    yield
    unload_user_modules()


def main(command: str) -> int:
    return app.main(shlex.split(command))


def rows(file: str) -> list[dict[str, str]]:
    return list(csv.DictReader(Path(file).read_text().splitlines()))


def test_each_value_matches_a_single_run_with_the_same_setting_and_seed() -> None:
    assert main(f"{SWEEP} --seeds 1..2 -j 2 --csv runs.csv") == 0

    assert len(rows("runs.csv")) == 4
    for row in rows("runs.csv"):
        Path("one.yaml").write_text(SCENARIO.replace("replicas: 4", f"replicas: {row['services.web.deploy.replicas']}"))
        result = swarmsim.run("one.yaml", int(row["seed"]))
        history, (client,) = result.history, result.history.clients
        assert row["state"] == result.state
        assert float(row["down"]) == history.downtime["db"].total_down / 1e6 > 15
        assert float(row["degraded"]) == history.downtime["web"].total_degraded / 1e6 > 0
        assert float(row["recovery"]) == history.longest_outage
        assert float(row["leaderless"]) == (history.nodes.elected[-1] - 6_000_000) / 1e6
        assert int(row["lost"]) == client.sent - max(client.counts.values()) > 0
        assert int(row["starts"]) == len(list(result.trace.of(ContainerStarted)))
        assert row["false-downs"] == "0"


@pytest.mark.slow
def test_a_resumed_sweep_with_fewer_jobs_gives_the_same_output(capsys: pytest.CaptureFixture[str]) -> None:
    main(f"{SWEEP} --seeds 1..3 -j 2 --log log --json whole.json")
    Path("log").write_text("\n".join(Path("log").read_text().splitlines()[:4])[:-9])  # two runs and a part of the third
    capsys.readouterr()

    assert main(f"{SWEEP} --seeds 1..3 -j 1 --log log --json resumed.json") == 0

    assert "2 taken from log · 4 runs in" in capsys.readouterr().out
    assert Path("resumed.json").read_text() == Path("whole.json").read_text()
    assert main(f"{SWEEP},9 --seeds 1..3 --log log") == 2


@pytest.mark.slow
def test_runs_that_never_recover_are_counted_and_shown(capsys: pytest.CaptureFixture[str]) -> None:
    assert main("sweep crash.yaml --set timeline.crash.for=15s,null --seeds 1..2 --json out.json --measure down") == 0

    recovered, unrecovered = json.loads(Path("out.json").read_text(), parse_constant=pytest.fail)["variants"]
    assert (recovered["measures"]["down"]["never"], recovered["pass"]["not_recovered"]) == (0, 0)
    assert (unrecovered["measures"]["down"]["never"], unrecovered["pass"]["not_recovered"]) == (2, 2)
    assert unrecovered["measures"]["down"]["median"]["value"] == "inf"
    assert re.search(r"null +forever ", capsys.readouterr().out)
    assert "2 not" in Path("out/crash-sweep.svg").read_text()


@pytest.mark.slow
def test_the_command_of_a_row_repeats_its_worst_run(capsys: pytest.CaptureFixture[str]) -> None:
    options = "--crash w1@40s+1s --set cluster.managers=5"
    main(f"sweep crash.yaml {options} -o '' --seeds 1..4 --measure leaderless --csv c --all")

    worst = max(rows("c"), key=lambda row: float(row["leaderless"]))["seed"]
    assert f"swarmsim run crash.yaml {options} --seed {worst}\n" in capsys.readouterr().out


@pytest.mark.slow
def test_a_user_function_can_be_a_measure_and_changing_it_invalidates_the_log() -> None:
    Path("mine.py").write_text("def twice(result):\n    return 2 * result.seed\ndef nothing(result):\n    pass\n")
    command = "sweep crash.yaml -o '' --seeds 3..4 --csv c --measure"

    assert main(f"{command} mine:twice --log log") == 0
    assert [row["twice"] for row in rows("c")] == ["6", "8"]
    assert main(f"{command} mine:nothing") == 2
    Path("mine.py").write_text("def twice(result):\n    return 0\n")
    unload_user_modules()
    assert main(f"{command} mine:twice --log log") == 2


@pytest.mark.slow
def test_python_gets_a_dataframe_and_can_limit_the_measures_to_one_service() -> None:
    axes = {"without": [None, "restart-delay"], "timeline.crash.for": ["40s"]}

    frame = run_grid(
        swarmsim.load("crash.yaml"), axes, [1], measures=["down", "degraded"], service="web", jobs=2
    ).to_dataframe()

    assert list(frame["timeline.crash.for"]) == ["40s", "40s"]
    assert list(frame["down"]) == [0, 0]
    assert frame["degraded"][0] - frame["degraded"][1] == pytest.approx(5, abs=0.5)


def test_lost_requests_are_not_reported_if_no_request_was_sent(capsys: pytest.CaptureFixture[str]) -> None:
    main("sweep crash.yaml -o '' --seeds 1 --set timeline.request=null")

    out = capsys.readouterr().out
    assert "No requests were sent" in out
    assert "requests lost" not in out


def test_a_partitioned_node_counts_as_a_false_down_but_a_crashed_node_does_not() -> None:
    timelines = [[{"at": "5s", verb: "w1", "for": "30s"}] for verb in ("crash", "partition")]

    grid = run_grid("crash.yaml", {"timeline": timelines}, [1], measures=["false-downs"], jobs=1)

    assert [run["false-downs"] for run in grid.runs()] == [0, 1]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--set cluster.managers=3,5,0", "--set cluster.managers=0: "),
        ("--set cluster.workers=1..100 --set cluster.managers=1..99", "990,000 runs, about "),
        ("--set cluster.workers=1..999999999999", "at most 1,000 variants"),
        ("--set cluster.swarm.dispatcher_heartbeat=1s..5s", "add a step"),
        ("--set seed=1,2", "write --seeds"),
        ("--set cluster.managers=3 --set cluster.managers=5", "given twice"),
        ("--measure dwon", "did you mean `down`"),
        ("--service wbe", "there is no service `wbe`"),
        ("--csv crash.yaml", "is not overwritten"),
    ],
)
def test_a_mistake_is_reported_before_the_first_run(
    options: str, message: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.delattr("swarmsim.tools.sweep.grid.SweepPlan.run")

    assert main(f"sweep crash.yaml {options}") == 2
    assert message in capsys.readouterr().err


@pytest.mark.parametrize(
    ("text", "values"),
    [
        ("3, 5,3", ["3", "5"]),
        ("1..3,10", ["1", "2", "3", "10"]),
        ("0.1..0.3:0.1", ["0.1", "0.2", "0.3"]),
        ("0%..25%:10%", ["0%", "10%", "20%"]),
        ("0..10%:5%", ["0%", "5%", "10%"]),
        ("0..1s:1s", ["0s", "1s"]),
        ("500ms..1s:250ms", ["500ms", "750ms", "1s"]),
        ("1ms..5ms,w1..w3", ["1ms..5ms", "w1..w3"]),
        ("[a,b],{c: [1,2]},'d,e'", ["[a,b]", "{c: [1,2]}", "'d,e'"]),
    ],
)
def test_an_axis_is_a_list_of_values_and_ranges(text: str, values: list[str]) -> None:
    assert [setting.text for setting in Axis.parse(f"key={text}").settings()] == values


@pytest.mark.parametrize("text", ["5..1", "1..5:0", "1s..5s:1", "1,,2"])
def test_an_empty_or_mixed_range_is_refused(text: str) -> None:
    with pytest.raises(SwarmsimError, match="--set key="):
        Axis.parse(f"key={text}")


def fake_grid(*settings: tuple[Setting, ...]) -> SweepGrid:
    variants = [Variant(variant_settings, str) for variant_settings in settings]
    for n, variant in enumerate(variants):
        for seed in range(8):
            variant.add(
                SweepRun(
                    RunSpec("a.yaml"), seed, variant=n, recovered=seed < 7, values=[n + seed], open_ended=[seed == 7]
                )
            )
    return SweepGrid("made up", [*range(8)], variants, ["down"])


def test_csv_cells_are_never_formulas() -> None:
    grid = fake_grid(*[(Setting("name", text),) for text in ("=cmd()", "@a", "-1+x", "a;+b", "-1")])

    cells = [row[0] for row in csv.reader(grid.csv_lines())][1::8]

    assert cells == ["'=cmd()", "'@a", "'-1+x", "a;'+b", "-1"]


@pytest.mark.parametrize(
    ("first", "second", "form"),
    [("1s,2s,1m", "x", "dashed"), ("1,2,3", "x,y", "dashed"), ("a,b,c", "x", "dots"), ("1,2,3", "x,y,z", "each cell")],
)
@pytest.mark.slow
def test_the_form_of_the_figure_fits_the_axes(first: str, second: str, form: str) -> None:
    grid = fake_grid(*[(Setting("a", a), Setting("b", b)) for a in first.split(",") for b in second.split(",")])

    figure = grid.plot()

    assert form in figure.get_supxlabel()
    assert grid.rows["down"][0].worst == inf
    assert sum("recovered" in text.get_text() for text in figure.axes[0].texts) == len(grid.variants)


@pytest.mark.slow
def test_the_figure_shows_the_pass_rate_if_nothing_else_differs() -> None:
    grid = run_grid("commit-new-only", {"without": ["none", "commit-new-only"]}, [1], jobs=1)

    (axes,) = grid.plot().axes

    assert axes.get_title("left").startswith("pass rate")
    assert [line.get_xdata()[0] for line in axes.lines if line.get_marker() == "D"] == [0, 100]


@pytest.mark.nightly
def test_the_figure_of_the_study_matches_the_output_of_its_command(request: pytest.FixtureRequest) -> None:
    page, figure = (ROOT / "docs/sweeps.md").read_text(encoding="utf-8"), "placement-sweep.svg"
    (command,) = re.findall(r"^swarmsim (sweep placement.*)", page, re.MULTILINE)

    assert main(f"{command} -j 1") == 0

    published = ROOT / "docs/images" / figure
    if request.config.getoption("--rewrite"):
        published.write_bytes(Path("out", figure).read_bytes())
    assert published.read_bytes() == Path("out", figure).read_bytes(), "write it with pytest --rewrite"


def run_study(name: str) -> list[dict[str, Any]]:
    """Run the command in a study's opening comment, and return the measures of each variant."""
    text = (ROOT / f"scenarios/studies/{name}.yaml").read_text(encoding="utf-8")
    (command,) = re.findall(r"^# swarmsim (sweep .*)", text, re.MULTILINE)
    fewer_seeds = nightly.size("--seeds 1..15", "")
    assert main(f"{command} {fewer_seeds} -j 1 --json study.json") == 0
    return [variant["measures"] for variant in json.loads(Path("study.json").read_bytes())["variants"]]


@pytest.mark.nightly
def test_the_heartbeat_study_has_the_results_that_its_comment_states() -> None:
    variants = run_study("heartbeat")
    (_, good_2s, good_5s, _), (lossy_1s, lossy_2s, _, _) = variants[::3], variants[2::3]

    assert good_5s["recovery"]["median"]["value"] - good_2s["recovery"]["median"]["value"] == pytest.approx(7, abs=1)
    assert good_2s["false-downs"]["worst"] == 0 < lossy_1s["false-downs"]["worst"]
    assert float(lossy_1s["recovery"]["p95"]["value"]) > float(lossy_2s["recovery"]["p95"]["value"])


@pytest.mark.slow
def test_the_update_study_has_the_results_that_its_comment_states() -> None:
    variants = run_study("rolling-update")
    lost, recovery = ([variant[name]["median"]["value"] for variant in variants] for name in ("lost", "recovery"))

    assert recovery[2] < recovery[0] / 2
    assert (lost[2] / lost[0], lost[5] / lost[0]) == pytest.approx((1.2, 3), rel=0.1)
