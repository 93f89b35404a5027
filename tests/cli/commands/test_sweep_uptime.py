"""`swarmsim sweep` with faults at a rate, its metric `uptime`, and Ctrl-C in long work."""

import json
import re
import shlex
from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim import run_grid
from swarmsim.cli import app
from swarmsim.runner.batch.parallel_map import ParallelMap

SCENARIO = """\
cluster: {managers: 1, workers: 1, nodes: {m1: {availability: drain}}}
services: {web: {image: web}}
duration: 1h
timeline: [{crash: workers, mtbf: 10m, mttr: 1m}]
"""
SWEEP = "sweep rates.yaml -o '' -j 1"
Capture = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("rates.yaml").write_text(SCENARIO)


def main(command: str) -> int:
    return app.main(shlex.split(command))


def interrupt_after(runs: int, monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupted(self: Any, results: Any = ParallelMap.__iter__) -> Iterator[Any]:
        yield from islice(results(self), runs)
        raise KeyboardInterrupt

    monkeypatch.setattr(ParallelMap, "__iter__", interrupted)


def test_the_report_leads_with_the_mean_of_the_single_runs(capsys: Capture) -> None:
    assert main(f"{SWEEP} --seeds 1..2 --json out.json") == 0

    report, out = json.loads(Path("out.json").read_text(), parse_constant=pytest.fail), capsys.readouterr().out
    (variant,), percents = report["variants"], [run["uptime"] for run in report["runs"]]
    web = variant["uptime"]["web"]
    downtimes = [swarmsim.run("rates.yaml", seed, gossip=False).history.downtime["web"] for seed in (1, 2)]
    assert web["outages"] == sum(len(downtime.down_periods) for downtime in downtimes)
    assert web["down_per_year"]["value"] * web["years"] == pytest.approx(sum(d.total_down for d in downtimes) / 1e6)
    assert web["percent"]["value"] == pytest.approx(sum(percents) / 2, abs=0.01)
    assert variant["measures"]["uptime"]["worst"] == min(percents) < max(percents)
    assert variant["managers_uptime"]["percent"]["value"] is None
    assert out.startswith("Downtime a year of web: ")
    assert "Only the failures that you gave are counted." in out


def test_a_rate_that_never_fired_still_widens_the_interval() -> None:
    often = {"crash": "w1", "mtbf": "2m", "for": "30s"}
    rare = {"partition": "w1", "mtbf": "3650d", "for": "10m..30m"}

    grid = run_grid("rates.yaml", {"timeline": [[often], [often, rare]]}, [1], jobs=1)

    assert [variant.repair for variant in grid.variants] == [30, 1200]
    assert [row.too_few_runs for row in grid.uptimes["web"]] == [False, True]


def test_the_managers_are_down_for_an_election_or_without_a_quorum() -> None:
    timeline = [{"crash": "m1", "mtbf": "2m", "for": "40s"}]

    grid = run_grid("rates.yaml", {"timeline": [timeline], "duration": "10m", "cluster.managers": [1, 3]}, [1], jobs=1)

    assert [row.causes for row in grid.uptimes[""]] == [{"no quorum": 1}, {"election": 1}]


def test_a_run_that_ends_early_is_reported_with_its_command(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    def run(scenario: Any, seed: int, gossip: bool, **_: Any) -> swarmsim.Result:
        return swarmsim.run(scenario, seed, gossip=gossip, until=lambda event: seed == 2 and event.at > 600e6)

    monkeypatch.setattr("swarmsim.tools.sweep.seed_loop.run", run)

    main(f"{SWEEP} --seeds 1..3 --json out.json")

    assert "may be much lower\n    swarmsim run rates.yaml --seed 2\n" in capsys.readouterr().out
    assert json.loads(Path("out.json").read_text())["runs"][1]["uptime"] is None


def test_a_short_outage_in_a_year_is_not_rounded_away(capsys: Capture) -> None:
    Path("year.yaml").write_text(SCENARIO.replace("1h", "365d").replace("mtbf: 10m, mttr: 1m", "at: 1m, for: 1s"))

    main("sweep year.yaml --seeds 1 --measure uptime --csv c -o f.svg")

    out = capsys.readouterr().out
    assert re.search(r"worst\n +99\.9999\d+ +99\.9999\d+\n", out)
    assert "uptime (%) is 99.9999" in out
    assert ",99.9999" in Path("c").read_text()
    assert "99.9999" in Path("f.svg").read_text()


def test_a_user_function_called_uptime_is_an_ordinary_measure() -> None:
    def uptime(result: swarmsim.Result) -> float:
        return result.seed

    assert run_grid("rates.yaml", {"duration": "1m"}, [1, 2], measures=[uptime], jobs=1).rows["uptime"][0].worst == 2


@pytest.mark.parametrize("option", ["", "--all"])
def test_commands_and_unknown_intervals_need_all(option: str, capsys: Capture) -> None:
    main(f"{SWEEP} --seeds 1 --measure down {option}")

    out = capsys.readouterr().out
    assert [text in out for text in ("?", "percentile", "swarmsim run rates.yaml --seed 1")] == [bool(option)] * 3


def test_ctrl_c_keeps_the_seeds_that_all_variants_finished(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    sweep = f"{SWEEP} --set cluster.workers=1,2"
    main(f"{sweep} --seeds 1..2 --json whole.json")
    with monkeypatch.context() as patch:
        interrupt_after(5, patch)
        assert main(f"{sweep} --seeds 1..9 --json part.json --log log") == 130
    main(f"{sweep} --seeds 1..2 --json logged.json --log log")

    out = capsys.readouterr().out
    assert "only the first 2 of 9 seeds" in out
    assert "4 taken from log" in out
    assert Path("part.json").read_text() == Path("whole.json").read_text() == Path("logged.json").read_text()


def test_ctrl_c_before_the_first_seed_writes_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    interrupt_after(0, monkeypatch)

    assert main(f"{SWEEP} --json part.json") == 130
    assert not Path("part.json").exists()


def test_ctrl_c_shows_the_failures_that_test_has_found(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    Path("rates.yaml").write_text(SCENARIO + "expect: [{service: web, uptime: 99.99%}]\n")
    interrupt_after(2, monkeypatch)

    assert main("test rates.yaml --seeds 1..9 -j 1 --junit j.xml") == 130

    out = capsys.readouterr().out
    assert "FAIL so far: seeds 1 and 2" in out
    assert "again: swarmsim run rates.yaml" in out
    assert not Path("j.xml").exists()
