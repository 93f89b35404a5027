"""A run passes only if something happened, raises no false alarm, and says when and why it failed."""

import re
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.verdict import HARM
from swarmsim.analysis.report.page import report_lines

Data = dict[str, Any]
ON_W1 = {"constraints": ["node.hostname == w1"]}
WEB = {"image": "web:1", "deploy": {"replicas": 2, "placement": ON_W1}}
UPDATE = {"at": "10s", "update": "web", "image": "web:2"}
CRASHING = {"x-sim": {"run": "1s", "exit": 1}}


def run(timeline: list[Data], *expect: Data, **keys: Any) -> swarmsim.Result:
    data = {"cluster": {"managers": 3, "workers": 2}, "services": {"web": WEB}, **keys}
    return swarmsim.run(swarmsim.Scenario(timeline=timeline, expect=list(expect), **data))


def last_line(result: swarmsim.Result) -> str:
    return list(report_lines(result))[-1].text


@pytest.mark.parametrize(
    ("entry", "state"),
    [
        ({"update": "web", "image": "web:1"}, "UNKNOWN"),
        ({"update": "web", "image": "web:2"}, "PASS"),
        ({"update": "web", "force": True}, "PASS"),
        ({"scale": "web", "replicas": 2}, "UNKNOWN"),
        ({"scale": "web", "replicas": 3}, "PASS"),
        ({"drain": "w2"}, "UNKNOWN"),
        ({"drain": "w1"}, "FAIL"),
    ],
    ids=str,
)
def test_an_entry_that_changes_nothing_tests_nothing(entry: Data, state: str) -> None:
    assert run([{"at": "10s", **entry}], {"service": "web", "serving": "1..", "from": "steady"}).state == state


def test_an_expectation_on_another_node_does_not_test_a_service() -> None:
    of_web = {"service": "web", "running": "1..", "from": "steady"}
    of_node = {"node": "w2", "state": "down", "reached_within": "30s", "after": "crash"}

    result = run([{"at": "10s", "crash": "w2", "for": "1m"}], of_web, of_node)

    assert [verdict.state for verdict in result.verdicts[:2]] == ["UNKNOWN", "PASS"]


@pytest.mark.parametrize(("at", "state"), [("11s", "PASS"), ("60s", "UNKNOWN")])
def test_an_update_must_be_under_way_after_the_entry(at: str, state: str) -> None:
    expect = {"service": "web", "update": "completed", "within": "1m", "after": "crash"}

    assert run([UPDATE, {"at": at, "crash": "leader"}], expect).state == state


@pytest.mark.parametrize(("name", "state"), [("note", "UNKNOWN"), ("note-1", "PASS")])
def test_the_bare_name_of_a_repeated_entry_is_unknown(name: str, state: str) -> None:
    label = {"at": "20s", "name": "note", "label": "workers", "labels": {"a": "b"}, "parallel": 1, "every": "1m"}

    assert run([label, {"at": f"{name} + 2s", "crash": f"{name}.target", "for": "5s"}]).state == state


@pytest.mark.parametrize(
    ("crash", "ending"),
    [(["m2", "m3"], {"leader": "none"}), ("w1", {"service": "web", "pending": 2})],
    ids=["no leader", "pending"],
)
def test_an_expected_ending_needs_no_waiver(crash: Any, ending: Data) -> None:
    timeline = [{"at": "10s", "crash": crash}]

    assert run(timeline).state == "FAIL"
    assert run(timeline, ending | {"within": "1m", "after": "crash"}).state == "PASS"


def test_a_slow_first_start_is_no_downtime() -> None:
    web = {"image": "web:1", "deploy": {"replicas": 6, "resources": {"reservations": {"cpus": "1"}}}}
    cluster = {"managers": 1, "workers": 1, "defaults": {"cpus": 2}}

    result = run([{"at": "30s", "join": "w2"}], cluster=cluster, services={"web": web})

    assert (result.state, result.history.downtime["web"].down_periods) == ("PASS", ())


def test_the_last_line_names_the_constraint_that_leaves_no_node() -> None:
    db = {"image": "db:1", "deploy": {"placement": ON_W1, "resources": {"reservations": {"memory": "4G"}}}}
    cluster = {"managers": 3, "workers": 2, "defaults": {"memory": "2G"}, "nodes": {"w1..w2": {"memory": "8G"}}}

    line = last_line(run([{"at": "20s", "crash": "w1"}], cluster=cluster, services={"db": db}))

    assert "node.hostname == w1" in line
    assert line.count("(") == line.count(")")


@pytest.mark.parametrize("entry", [UPDATE | CRASHING, {"at": "10s", "crash": "w1"}], ids=["crash loop", "no node"])
def test_the_html_report_links_to_the_start_of_the_harm(entry: Data) -> None:
    page = str(run([entry], duration="10m").html())

    (link,) = re.findall(r'id="sentence".*?href="#t=([\d.]+)"', page)[:1]
    assert 10 <= float(link) <= 30


def test_a_run_that_fails_harm_has_not_recovered() -> None:
    result = run([{"at": "10s", "kill": "db"}], services={"db": {"image": "postgres:16"}})

    assert [verdict.name for verdict in result.verdicts if not verdict.passed] == [HARM]
    assert result.outcome != "recovered"


def test_an_update_that_pauses_does_not_fail_without_the_update_too() -> None:
    result = run([UPDATE | CRASHING], {"service": "web", "update": "completed", "within": "1m", "after": "10s"})

    result.find_causes()

    assert result.verdicts[0].state == "FAIL"
    assert "without any timeline entry" not in " ".join(line.text for line in report_lines(result))


@pytest.mark.parametrize(("expect", "failed"), [([], [HARM]), ([{"service": "web", "running": 3}], [])])
def test_replicas_that_an_expected_loss_of_the_leader_leaves_missing_must_be_expected_too(
    expect: list[Data], failed: list[str]
) -> None:
    web = {"image": "web:1", "deploy": {"replicas": 5}}

    result = run([{"at": "30s", "crash": ["m1", "m2"]}], {"leader": "none"}, *expect, services={"web": web})

    assert [verdict.name for verdict in result.verdicts if not verdict.passed] == failed


def test_an_expected_loss_of_the_leader_does_not_hide_earlier_harm() -> None:
    web = WEB | {"deploy": WEB["deploy"] | {"restart_policy": {"condition": "none"}}}
    timeline = [{"at": "10s", "kill": "web.1"}, {"at": "30s", "crash": ["m2", "m3"]}]

    result = run(timeline, {"leader": "none"}, services={"web": web})

    assert [verdict.name for verdict in result.verdicts if not verdict.passed] == [HARM]


@pytest.mark.parametrize(("after", "state"), [("0s", "PASS"), ("crash", "UNKNOWN")])
def test_the_first_start_tests_an_expectation_that_counts_from_0s(after: str, state: str) -> None:
    expect = {"service": "web", "running": "2..", "reached_within": "15s", "after": after}

    assert run([{"at": "15s", "crash": "w2"}], expect).state == state
