"""Without `--all`, a report fits on about one screen, and its timeline stays in the order of time."""

import re
from pathlib import Path
from statistics import median
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.page import MAX_LINES, full_lines, report_lines
from tests.support import nightly
from tests.support.shipped import example_scenarios

FILES = example_scenarios()
CRASHES = {"at": "10s", "crash": "one of workers", "for": "30s", "every": "60s"}


def run(*timeline: dict[str, Any], expect: Any = (), **web: Any) -> swarmsim.Result:
    services = {"web": {"image": "web:1", "deploy": {"replicas": 6}} | web}
    cluster = {"managers": 1, "workers": 3}
    scenario = swarmsim.Scenario(cluster=cluster, services=services, timeline=list(timeline), expect=list(expect))
    return swarmsim.run(scenario, gossip=False)


def texts(result: swarmsim.Result) -> list[str]:
    return [line.text for line in report_lines(result)]


def test_repetitions_are_folded_and_counted() -> None:
    result = run(CRASHES | {"times": 30})

    text = "\n".join(texts(result))

    assert text.count("\n") < MAX_LINES < len(full_lines(result))
    assert text.count("FAULT") + sum(map(int, re.findall(r"(\d+) × crash", text))) == 30
    assert "… --all shows" in text


def test_a_short_timeline_keeps_its_repetitions() -> None:
    assert "\n".join(texts(run(CRASHES | {"times": 2}))).count("FAULT") == 2


def test_the_repetition_in_which_the_run_failed_is_shown() -> None:
    kills = {"at": "20s", "kill": "web.1", "every": "20s", "times": 20}

    lines = texts(
        run(kills, {"at": "261s", "kill": "web.2"}, expect=[{"service": "web", "running": "5..", "from": "10s"}])
    )

    assert any(line.startswith("261.0 s") and "kill" in line for line in lines)
    assert not any(line.startswith("220.0 s") for line in lines)


def test_no_entry_is_folded_that_the_user_wrote_out() -> None:
    kills = [{"at": f"{20 * n}s", "kill": "web.1"} for n in range(1, 41)]

    text = "\n".join(texts(run(*kills)))

    assert text.count("FAULT") == len(kills)
    assert "more rows" in text


def test_a_fold_names_every_verb_that_it_hides() -> None:
    steps = [
        {"drain": "each"},
        {"wait": "10s", "stop_engine": "each", "for": "30s"},
        {"wait": "40s", "activate": "each"},
    ]

    text = " ".join(" ".join(texts(run({"at": "10s", "for_each": "nodes", "do": steps}))).split())

    assert re.search(r"\d × activate, \d × drain and \d × stop_engine", text)


def test_a_long_timeline_without_repetitions_is_cut_around_the_failure() -> None:
    verbs = ["crash", "freeze", "partition", "stop_engine"]
    faults = [{"at": f"{90 * n + 10}s", verb: f"w{n % 3 + 1}", "for": "40s"} for n, verb in enumerate(verbs)]
    steps = [{"at": "400s", "update": "web", "image": "web:2"}, {"at": "450s", "drain": "w1"}]
    last = [{"at": "500s", "scale": "web", "replicas": 9}, {"at": "520s", "crash": "m1", "for": "60s"}]

    result = run(*faults, *steps, *last, expect=[{"leader": "any", "restored_within": "5s"}])

    assert len(texts(result)) <= MAX_LINES
    assert any("more rows" in line for line in texts(result))
    assert any("m1 loses power" in line for line in texts(result))


def test_counts_during_an_update_are_in_the_order_of_time_and_the_recovery_has_a_row() -> None:
    update = {"at": "10s", "update": "web", "image": "web:2"}
    deploy = {"replicas": 6, "update_config": {"failure_action": "continue"}}

    text = "\n".join(texts(run(update, {"at": "16s", "crash": "w1", "for": "45s"}, deploy=deploy)))

    counts = [int(count) for count in re.findall(r"the new spec: (\d) of 6", text)]
    times = [float(time) for time in re.findall(r"^ *(\d+\.\d) s +\d/6", text, re.MULTILINE)]
    assert counts == sorted(counts)
    assert counts[-1] == 6
    assert times == sorted(times)
    assert re.search(r"6/6  agent.* start", text.partition("FAULT")[2])


@pytest.mark.slow
@pytest.mark.parametrize("files", nightly.first(1, [FILES[::20], FILES]), ids=["some", "all"])
def test_the_median_report_of_the_shipped_scenarios_has_at_most_38_lines(files: list[Path]) -> None:
    """Each expectation also gets a line, which is not counted. A long script may take more room."""
    results = map(swarmsim.run, files)
    entries, reports = zip(
        *((len(r.scenario.timeline), report_lines(r, "out/figure-1.svg")) for r in results), strict=True
    )

    assert median(sum(not line.text.startswith("PASS  ") for line in lines) for lines in reports) <= 38
    assert all(len(lines) <= MAX_LINES for count, lines in zip(entries, reports, strict=True) if count <= 10)


def test_leaders_that_depose_each_other_all_the_time_are_repetitions() -> None:
    assert len(texts(swarmsim.run("partial-ha-1"))) <= MAX_LINES
