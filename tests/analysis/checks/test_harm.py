"""Harm that a file does not ask about is a warning, which changes no exit code."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.heading import make_heading
from swarmsim.analysis.checks.warnings import HARM, Unused, unused_in_all
from swarmsim.analysis.report.page import report_lines
from tests.support.command import Command

Keys = dict[str, Any]
API = {"image": "api:1", "ports": ["80:80"], "deploy": {"replicas": 2, "restart_policy": {"max_attempts": 1}}}
KILLS = [{"at": "10s", "kill": "api.1"}, {"at": "30s", "kill": "api.1"}]
DB = {"image": "postgres:16", "volumes": ["data:/var/lib/postgresql/data"], "x-sim": {"starts_on": "w1"}}
CRASH = {"at": "10s", "crash": "w1"}
ON_MANAGERS = {"constraints": ["node.role == manager"]}
NEVER_RESTARTED = {"restart_policy": {"condition": "none"}}


def keys_of(services: Keys, *timeline: Keys, **keys: Any) -> Keys:
    cluster = {"managers": 1, "workers": 2}
    return {"cluster": cluster, "services": services, "volumes": {"data": {}}, "timeline": list(timeline), **keys}


def run(services: Keys, *timeline: Keys, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**keys_of(services, *timeline, **keys)))


def harm_of(result: swarmsim.Result) -> list[tuple[str, str]]:
    return [(warning.kind, warning.subject) for warning in result.unused if warning.kind in HARM]


def test_a_missing_replica_is_stated_in_the_warning_and_the_last_line_only() -> None:
    result = run({"api": API}, *KILLS, strict=True)

    lines = [line.text for line in report_lines(result)]
    after_timeline = lines[next(n for n, line in enumerate(lines) if line.startswith("Where the time went")) :]

    assert after_timeline[-6:-4] == [
        "warning: api ends with 1 of 2 replicas, as `max_attempts: 1` is used up. To make that fail, expect:",
        "  - {service: api, running: 2}",
    ]
    assert lines[-1] == "PASS: the built-in checks passed · api ends with 1 of 2 replicas · with 1 warning · exit 0"
    assert sum("used up" in line for line in after_timeline) == 1


@pytest.mark.parametrize(
    ("expect", "is_warned"),
    [
        ({"service": "api", "running": 1}, False),
        ({"service": "api", "running": "1..", "from": "steady"}, False),
        ({"service": "api", "running": 2}, False),  # it fails instead
        ({"service": "api", "restored_within": "10s"}, False),
        ({"convergence": "waived"}, False),
        ({"convergence": "waived", "services": ["api"]}, False),
        ({"convergence": "waived", "services": ["web"]}, True),
        ({"service": "web", "running": 1}, True),
        ({"service": "api", "running": 2, "at": "25s"}, True),
        ({"service": "api", "running": "1..", "from": "steady", "until": "25s"}, True),
        ({"service": "api", "running": "..2"}, True),
    ],
)
def test_only_a_limit_on_the_last_number_of_replicas_replaces_the_warning(expect: Keys, is_warned: bool) -> None:
    result = run({"api": API, "web": {"image": "web:1"}}, *KILLS, expect=[expect])

    assert harm_of(result) == ([("replicas", "api")] if is_warned else [])


def test_the_expectation_for_a_replica_that_is_cut_off_counts_serving_tasks() -> None:
    services, partition = (
        {"agent": {"image": "agent:1", "deploy": {"mode": "global"}}},
        {"at": "10s", "partition": "w1"},
    )

    [harm] = run(services, partition, expect=[{"service": "agent", "running": 3}]).harms

    assert harm.expectation == "{service: agent, serving: 3}"
    assert run(services, partition, expect=[{"service": "agent", "serving": 3}]).state == "FAIL"


@pytest.mark.parametrize(
    ("name", "x_sim", "is_warned"),
    [("init", {"run": "1s"}, False), ("init", {}, False), ("init", {"run": "1s", "exit": 1}, True), ("web", {}, True)],
)
def test_a_one_off_task_that_has_finished_is_not_missing(name: str, x_sim: Keys, is_warned: bool) -> None:
    service = {"image": "tool:1", "deploy": NEVER_RESTARTED, "x-sim": {"starts_on": "w1", **x_sim}}

    result = run({name: service}, CRASH)

    text = " ".join(line.text for line in report_lines(result))
    assert harm_of(result) == ([("replicas", name)] if is_warned else [])
    assert "never came back" not in text
    assert "cannot be reached" not in text


def test_a_server_that_has_exited_with_code_0_for_good_is_missing() -> None:
    service = {"image": "worker:1", "deploy": {"restart_policy": {"condition": "on-failure"}}}

    assert harm_of(run({"worker": service}, {"at": "10s", "exit": "worker"})) == [("replicas", "worker")]


@pytest.mark.parametrize(
    ("limit", "state", "is_warned"),
    [
        ({"starts_without_data": 0}, "FAIL", False),
        ({"starts_without_data": 1}, "PASS", False),
        ({"starts_without_data": 0, "until": "10s"}, "PASS", True),
        ({"restored_within": "60s"}, "PASS", True),
    ],
)
def test_a_start_without_data_can_be_expected(limit: Keys, state: str, is_warned: bool) -> None:
    result = run({"db": DB}, CRASH, expect=[{"service": "db", **limit}])

    assert (result.state, result.starts_without_data["db"]) == (state, 1)
    assert harm_of(result) == ([("data", "db")] if is_warned else [])


def test_a_database_that_restarts_on_its_node_keeps_its_data() -> None:
    pinned = DB | {"deploy": {"placement": {"constraints": ["node.hostname == w1"]}}}

    result = run({"db": pinned}, CRASH | {"for": "30s"}, expect=[{"service": "db", "starts_without_data": 0}])

    assert result.passed
    assert not result.starts_without_data


@pytest.mark.parametrize("expect", [[], [{"service": "api", "lost": "..100"}]])
def test_lost_requests_are_a_warning_unless_they_have_a_limit(expect: list[Keys]) -> None:
    client = {"at": "8s", "request": "api", "rate": "5/s", "for": "20s"}

    result = run({"api": API}, client, {"at": "10s", "kill": "api"}, expect=expect)

    assert result.passed
    assert harm_of(result) == ([] if expect else [("requests", "api")])


def test_harm_reaches_every_output_of_a_strict_run_that_passes(command: Command) -> None:
    Path("db.yaml").write_text(json.dumps(keys_of({"db": DB}, CRASH)), encoding="utf-8")
    harm = "db started without its data"

    quiet = command("run db.yaml --strict -q --out= --json run.json --junit run.xml")
    tested = command("test db.yaml --strict -q")

    assert (quiet.code, tested.code) == (0, 0)
    assert harm in quiet.text.splitlines()[-1]
    assert all(harm in text for text in (tested.text, Path("run.xml").read_text(), Path("run.json").read_text()))
    assert harm in make_heading(swarmsim.run("db.yaml")).reasons[0]


def test_the_harm_of_any_seed_is_kept_once_for_each_service() -> None:
    first, again, other = Unused("data", "db", "once"), Unused("data", "db", "twice"), Unused("data", "cache", "once")

    assert unused_in_all([(), (first,), None, (again, other), ()]) == (first, other)


def job(mode: str = "replicated-job", exit: int = 1, **deploy: Any) -> Keys:
    deploy = {"mode": mode, "restart_policy": {"condition": "on-failure", "max_attempts": 1}, **deploy}
    return {"migrate": {"image": "migrate:1", "deploy": deploy, "x-sim": {"run": "3s", "exit": exit}}}


@pytest.mark.parametrize(
    "services", [job(), job(**NEVER_RESTARTED), job("global-job", placement=ON_MANAGERS, **NEVER_RESTARTED)]
)
def test_a_job_that_cannot_reach_its_completions_is_harm(services: Keys) -> None:
    result = run(services)

    assert harm_of(result) == [("completions", "migrate")]
    assert result.harms[0].expectation == "{service: migrate, completed: 1}"
    stricter = run(services, expect=[{"service": "migrate", "completed": 1}])
    assert (stricter.state, harm_of(stricter)) == ("FAIL", [])


@pytest.mark.parametrize(("first", "second", "is_warned"), [(0, 1, True), (1, 0, False), (0, 0, False)])
def test_only_the_last_iteration_of_a_job_can_be_harm(first: int, second: int, is_warned: bool) -> None:
    update = {"at": "40s", "update": "migrate", "image": "migrate:2", "x-sim": {"exit": second}}

    assert bool(harm_of(run(job(exit=first), update))) == is_warned


@pytest.mark.parametrize(("limit", "is_warned"), [(0, False), ("0..", False), ("..1", True)])
def test_a_file_can_accept_a_failed_job(limit: int | str, is_warned: bool) -> None:
    assert bool(harm_of(run(job(), expect=[{"service": "migrate", "completed": limit}]))) == is_warned


@pytest.mark.parametrize("keys", [{}, {"duration": "95s"}, {"duration": "100s"}, {"duration": "105s"}])
@pytest.mark.parametrize("ports", [[], ["80:80"]])
def test_a_release_that_keeps_exiting_with_0_fails_whenever_the_run_ends(ports: list[str], keys: Keys) -> None:
    update = {"at": "10s", "update": "web", "image": "web:2", "x-sim": {"run": "20s", "exit": 0}}

    result = run({"web": {"image": "web:1", "ports": ports}}, update, **keys)

    assert [violation.kind for violation in result.violations] == ["release-crashes"]


def test_a_release_may_exit_with_0_if_no_version_kept_running() -> None:
    update = {"at": "10s", "update": "web", "image": "web:2", "x-sim": {"run": "20s"}}

    assert run({"web": {"image": "web:1", "x-sim": {"run": "30s"}}}, update, duration="100s").passed


@pytest.mark.parametrize(
    ("keys", "is_accepted"),
    [({}, True), ({"per": "node"}, False), ({"nodes": "w1"}, False), ({"at": "40s"}, False)],
)
def test_a_strict_run_and_the_warning_agree_on_what_a_file_accepts(keys: Keys, is_accepted: bool) -> None:
    services = {"web": {"image": "web:1", "deploy": NEVER_RESTARTED}}
    expect = [{"service": "web", "running": "0..", **keys}]

    lenient, strict = (run(services, {"at": "10s", "kill": "web"}, expect=expect, strict=s) for s in (False, True))

    assert (not harm_of(lenient), strict.passed) == (is_accepted, is_accepted)
