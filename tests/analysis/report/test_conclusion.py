"""The report answers each expectation with its measure and limit, and says once where the time went."""

import re
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.page import report_lines
from swarmsim.cli.app import main

Data = dict[str, Any]
CRASH = {"at": "10s", "crash": "w1"}


def report(timeline: list[Data], *expect: Data, **web: Any) -> list[str]:
    services = {"web": {"image": "nginx:1.27", "deploy": {"replicas": 6}} | web}
    cluster = {"managers": 3, "workers": 3}
    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, services=services, timeline=timeline, expect=list(expect)))
    return [line.text for line in report_lines(result)]


def words(lines: list[str]) -> str:
    return " ".join(" ".join(lines).split())


@pytest.mark.parametrize(
    ("limit", "answer", "code"),
    [
        (30, "PASS: web was back at 6 replicas after {} s (limit 30 s)", 0),
        (10, "FAIL: expected web to have 6 running containers within 10 s, but it had 5", 1),
    ],
)
def test_the_last_line_has_the_measure_and_the_limit_and_the_parts_add_up(limit: int, answer: str, code: int) -> None:
    lines = report([CRASH], {"service": "web", "running": 6, "within": f"{limit}s", "after": "crash"})

    ending = "\n".join(lines).partition("Where the time went")[2]
    total, *parts = re.findall(r"([\d.]+) s", ending.split("\n\n")[0])
    assert lines[-1] == f"{answer.format(total)} · web was at 5/6 for {total} s · exit {code}"
    assert sum(map(float, parts)) == pytest.approx(float(total))
    assert ending.count("restart delay") == 1
    assert "docker service ls" not in ending
    assert "No fault" not in ending
    assert lines[-3].startswith("digest ")


@pytest.mark.parametrize(
    ("expectation", "sentence"),
    [
        ({"service": "web", "reachable_within": "1m"}, r"web was reachable again after \S+ s \(limit 60 s\)"),
        ({"service": "web", "serving": "4..", "from": "5s"}, r"web had 5 to 6 serving .* \(expected at least 4\)"),
        ({"service": "web", "started": "6..9"}, r"web had 7 container starts \(expected 6 to 9\)"),
        ({"service": "web", "update": "none"}, "web had no update at the end"),
        ({"service": "web", "uptime": "99%"}, r"web had an uptime of 100\S* \(limit 99%\)"),
        ({"node": "w1", "state": "down", "within": "20s", "after": "crash"}, r"w1 was DOWN after \S+ s \(limit 20 s"),
        ({"node": "w2", "role": "worker"}, "w2 was a worker at the end"),
        ({"leader": "any"}, "m1 was the leader at the end"),
    ],
)
def test_each_of_several_expectations_gets_a_line(expectation: Data, sentence: str) -> None:
    lines = report([CRASH], expectation, {"leader_changes": 0})

    first, _ = (line for line in lines if line.startswith("PASS  "))
    assert re.match(f"PASS  {sentence}", first)
    assert lines[-1].startswith("PASS: both expectations were met")


def test_a_failure_is_among_the_eight_expectations_that_are_listed() -> None:
    lines = report([CRASH], *({"service": "web", "restored_within": f"{limit}s"} for limit in [*range(30, 39), 5]))

    assert [line[:4] for line in lines if line.startswith(("PASS  ", "FAIL  "))] == ["PASS"] * 7 + ["FAIL"]
    assert lines[-1].startswith("FAIL: web was not restored within 5 s")


def test_a_pass_names_the_service_that_never_came_back_even_if_that_is_waived() -> None:
    deploy = {"restart_policy": {"condition": "none"}}

    lines = report([{"at": "10s", "kill": "web.1"}], {"convergence": "waived"}, deploy=deploy)

    assert lines[-1].startswith("PASS: ")
    assert "web ends with 0 of 1 replica" in lines[-1]


@pytest.mark.parametrize(
    ("step", "text"),
    [
        ({"scale": "web", "replicas": 10}, r"web reached 10/10 in \S+ s, with no outage"),
        ({"scale": "web", "replicas": 2}, "web shrank to 2 replicas"),
        ({"remove": "web"}, "web had no outage before being removed"),
    ],
)
def test_a_change_without_an_outage_is_reported(step: Data, text: str) -> None:
    assert re.search(text, words(report([{"at": "10s", **step}])))


@pytest.mark.parametrize("limit", ["1s", "1h"])
def test_a_rare_probe_is_named_once_if_a_ready_container_waits_for_it(limit: str) -> None:
    web = {"healthcheck": {"test": ["CMD", "check"], "interval": "20m"}, "x-sim": {"listen": "15s"}}

    lines = report([{"at": "steady + 5s", "kill": "web.1"}], {"service": "web", "restored_within": limit}, **web)

    assert words(lines).count("interval: 20m") == 1


def test_a_run_without_a_fault_offers_one_that_hits(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    stack = tmp_path / "site.yml"
    stack.write_text("services: {web: {image: 'web:1'}}")
    main(["run", str(stack), "--out", ""])
    [fault] = re.findall(r"No fault was injected.*`--crash (\S+)`; `swarmsim survive`", capsys.readouterr().out)

    assert main(["run", str(stack), "--out", "", "--crash", fault]) == 0
    assert "site_web was down for" in capsys.readouterr().out.splitlines()[-1]


def test_every_written_file_is_named(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    kinds = ("html", "json", "junit", "trace", "record")

    main(["run", "service-create", "-q", *(f"--{kind}={tmp_path / kind}" for kind in kinds)])

    out = capsys.readouterr().out
    assert all(str(tmp_path / kind) in out for kind in kinds)
