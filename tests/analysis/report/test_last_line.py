"""The last line of a report has the answer and the impact, and each verdict appears once above it."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.cause import Cause, Removal, WrittenEntry
from swarmsim.analysis.checks.conclusion import Conclusion, conclude
from swarmsim.analysis.checks.heading import make_heading
from swarmsim.analysis.checks.impact import Kind
from swarmsim.analysis.report.failures import find_failures
from swarmsim.analysis.report.page import report_lines
from swarmsim.analysis.report.tested_causes import summarize_cause
from tests.support.command import Command

Keys = dict[str, Any]
ON_W1 = {"placement": {"constraints": ["node.hostname == w1"]}}
WEB = {"image": "web:1", "ports": ["80:80"], "deploy": {"replicas": 3}}
PINNED = {"image": "web:1", "ports": ["81:80"], "deploy": ON_W1}
DB = {"image": "postgres:16", "volumes": ["data:/var/lib/postgresql/data"], "x-sim": {"starts_on": "w1"}}
FRAGILE = {"image": "web:1", "deploy": {"replicas": 3, "restart_policy": {"condition": "none"}}}
ANY_DATA = {"service": "db", "starts_without_data": "0..", "from": "1s"}
CRASH = {"at": "10s", "crash": "w1", "for": "40s"}
CLIENT = {"at": "8s", "request": "web", "rate": "5/s", "for": "20s"}


def keys_of(services: Keys, *timeline: Keys, **keys: Any) -> Keys:
    cluster = {"managers": 1, "workers": 2}
    return {"cluster": cluster, "services": services, "volumes": {"data": {}}, "timeline": list(timeline), **keys}


def run(services: Keys, *timeline: Keys, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**keys_of(services, *timeline, **keys)))


def lines_of(result: swarmsim.Result) -> list[str]:
    return [line.text for line in report_lines(result)]


@pytest.mark.parametrize(
    ("services", "expect", "kinds"),
    [
        ({"web": WEB}, [], [Kind.FEWER]),
        ({"web": PINNED}, [], [Kind.DOWN]),
        ({"web": WEB, "db": DB}, [], [Kind.DOWN, Kind.FEWER]),
        ({"web": WEB, "db": DB}, [ANY_DATA], [Kind.DATA, Kind.DOWN]),
        ({"web": FRAGILE, "db": DB}, [], [Kind.MISSING, Kind.DOWN]),
        ({"web": WEB}, [{"service": "web", "restored_within": "1m"}], []),
        ({"web": PINNED}, [{"service": "web", "restored_within": "1m"}], [Kind.DOWN]),
        ({"db": DB}, [{"service": "db", "starts_without_data": 0}], [Kind.DOWN]),
        ({"db": DB}, [{"service": "db", "starts_without_data": 0, "from": "1s"}], [Kind.DATA, Kind.DOWN]),
    ],
)
def test_the_impact_is_the_worst_two_kinds_that_the_answer_does_not_state(
    services: Keys, expect: list[Keys], kinds: list[Kind]
) -> None:
    assert [impact.kind for impact in conclude(run(services, CRASH, expect=expect)).impact] == kinds


def test_lost_requests_come_before_fewer_replicas() -> None:
    assert [impact.kind for impact in conclude(run({"web": WEB}, CLIENT, CRASH)).impact] == [Kind.REQUESTS, Kind.FEWER]


def test_a_service_whose_containers_run_but_do_not_serve_is_down() -> None:
    healthcheck = {"test": ["CMD", "check"], "interval": "5s"}
    update_config = {"parallelism": 0, "failure_action": "rollback"}
    web = WEB | {"healthcheck": healthcheck, "deploy": {"replicas": 3, "update_config": update_config}}

    result = run({"web": web}, {"at": "20s", "update": "web", "image": "web:2", "x-sim": {"health": "never"}})

    assert [impact.kind for impact in conclude(result).impact] == [Kind.DOWN]


def test_the_answer_is_the_first_failure_and_counts_the_others() -> None:
    expect = [{"leader": "any"}, {"service": "web", "restored_within": "5s"}, {"node": "w1", "state": "down"}]
    result = run({"web": PINNED}, CRASH, expect=expect)

    lines = lines_of(result)

    assert lines[-1].startswith(f"FAIL: {result.verdicts[1].explanation.headline}, and 1 more · web was down for ")
    assert [line[:4] for line in lines[:-1] if line.startswith(("PASS", "FAIL"))] == ["PASS", "FAIL", "FAIL"]
    assert make_heading(result).reasons[0] in lines[-1]


@pytest.mark.parametrize("answer", ["word " * 80, "x" * 400, "a clause, " * 40, "two\nlines " * 40])
def test_a_long_answer_is_cut_to_one_line_of_under_200_characters(answer: str) -> None:
    line = Conclusion(answer, more=2).line("FAIL: ", "with 2 warnings", code=1)

    assert 100 < len(line) < 200
    assert line.splitlines() == [line]
    assert line.endswith("…, and 2 more · with 2 warnings · exit 1")


def test_a_check_that_only_points_to_a_failure_has_no_block_but_stays_in_the_json() -> None:
    result = run({"web": PINNED}, {"at": "10s", "drain": "w1"}, expect=[{"service": "web", "running": 1}])

    assert [len(find_failures(result, is_brief)) for is_brief in (True, False)] == [1, 2]
    assert sum("`convergence`" in line for line in lines_of(result)) == 1
    assert conclude(result).more == 0


def test_replicas_that_wait_for_one_update_share_the_answer() -> None:
    deploy = {"replicas": 3, "placement": {"max_replicas_per_node": 1}, "update_config": {"order": "start-first"}}

    result = run({"web": WEB | {"deploy": deploy}}, {"at": "10s", "update": "web", "image": "web:2"})

    assert find_failures(result, is_brief=True)[0].explanation.facts == ()
    assert "the update of web waits" in lines_of(result)[-1]
    assert "no suitable node" in lines_of(result)[-1]


def test_the_answer_names_a_refused_command_with_its_target() -> None:
    result = run({"web": WEB}, {"at": "10s", "crash": "m1", "for": "30s"}, {"at": "20s", "activate": "w1"})

    assert "`activate w1` was refused" in conclude(result).answer


def test_a_raft_only_cluster_gets_the_waiver_instead_of_advice_about_docker() -> None:
    keys = {"cluster": {"managers": 3, "only": "raft"}, "timeline": [{"at": "5s", "crash": ["m2", "m3"]}]}

    text = " ".join(lines_of(swarmsim.run(swarmsim.Scenario(**keys))))

    assert "{convergence: waived}" in text
    assert "docker" not in text.lower()
    assert "limitation" not in text


FIRST, SECOND = WrittenEntry(0, "crash", 5), WrittenEntry(1, "kill", 6)
SEEDS = (1, 2, 3)
OTHER_SEED = "It passes with seed 2, so the failure depends on timing."


@pytest.mark.parametrize(
    ("cause", "sentences"),
    [
        (Cause((Removal((FIRST,)),), SEEDS), ["It passes without line 5 (crash w1)."]),
        (Cause((), SEEDS), ["It fails without any timeline entry too."]),
        (Cause((), SEEDS, premises=(FIRST,)), []),
        (Cause((Removal((FIRST,)), Removal((SECOND,))), SEEDS), []),
        (Cause((Removal((FIRST,), expectations=("web running 3",)),), SEEDS), []),
        (Cause((Removal((FIRST,), new_failures=("timeline",)),), SEEDS), []),
        (
            Cause((Removal((FIRST,)),), (1,), passing_seed=2),
            ["It passes with seed 2, so the failure depends on timing."],
        ),
        (Cause(), []),
    ],
)
def test_the_tested_cause_is_printed_only_where_it_tells_something(cause: Cause, sentences: list[str]) -> None:
    assert summarize_cause(run({"web": WEB}, CRASH, {"at": "60s", "kill": "web.1"}), cause) == sentences


def test_the_command_test_has_the_same_answer_and_impact(command: Command) -> None:
    for name, limit in (("passes", "1m"), ("fails", "5s")):
        keys = keys_of({"web": PINNED}, CRASH, expect=[{"service": "web", "restored_within": limit}])
        Path(f"{name}.yaml").write_text(json.dumps(keys), encoding="utf-8")

    lines = command("test passes.yaml fails.yaml").text.splitlines()

    assert str(conclude(swarmsim.run("passes.yaml")).impact[0]) in lines[0]
    assert conclude(swarmsim.run("fails.yaml")).text() in lines[-1]


def test_the_first_start_is_no_time_down() -> None:
    result = run({"web": WEB | {"deploy": {"replicas": 4, "placement": {"max_replicas_per_node": 1}}}})

    assert [impact.kind for impact in conclude(result).impact] == [Kind.MISSING]


def test_a_first_start_that_had_to_wait_is_time_down() -> None:
    assert [impact.kind for impact in conclude(swarmsim.run("pending-task-not-retried")).impact] == [
        Kind.MISSING,
        Kind.DOWN,
    ]
