"""A fix is manual if it needs nodes that may not exist, rests on an overlap of seconds, or rolls back a database."""

from pathlib import Path
from typing import Any

import pytest

from swarmsim.advice.survive.fixes import Candidate, proposals
from swarmsim.advice.survive.fixes.room import describe_nodes_needed
from swarmsim.advice.survive.trial import ServiceProblem
from swarmsim.api.findings import Cause
from swarmsim.scenario.run_spec import RunSpec
from tests.advice.survive.conftest import STATELESS, Survive, on, write_stack

START_FIRST = {"update_config": {"order": "start-first"}}
HOST_PORT = {"ports": [{"target": 80, "published": 80, "mode": "host"}], **STATELESS}
GIVEN = {"managers": 1, "workers": 3}


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def first_fix(cause: Cause, service: dict[str, Any], **options: Any) -> Candidate:
    scenario = RunSpec(write_stack({"app": service})).adding(**options).load()
    return next(proposals(ServiceProblem(cause, "site_app", "", ()), scenario, scenario))


def reserving(memory: str) -> dict[str, Any]:
    return {**STATELESS, "deploy": {"resources": {"reservations": {"memory": memory}}}}


@pytest.mark.parametrize(
    ("cause", "service", "nodes"),
    [
        (Cause.ONE_REPLICA, HOST_PORT, 2),
        (Cause.ONE_REPLICA, HOST_PORT | {"deploy": START_FIRST}, 3),
        (Cause.ONE_REPLICA, STATELESS | {"deploy": {"placement": {"max_replicas_per_node": 1}}}, 2),
        (Cause.NOT_SPREAD, {"deploy": {"replicas": 2, **START_FIRST}}, 3),
        (Cause.ONE_REPLICA, reserving("2G"), 0),
        (Cause.STOP_FIRST, reserving("2G"), 0),
    ],
)
def test_a_fix_that_needs_room_is_manual_on_assumed_nodes(cause: Cause, service: dict[str, Any], nodes: int) -> None:
    assumed, given = first_fix(cause, service), first_fix(cause, service, **GIVEN)

    assert (assumed.is_written, given.is_written) == (False, True)
    assert assumed.nodes_needed == given.nodes_needed == nodes


@pytest.mark.parametrize("service", [STATELESS, reserving("64M")])
def test_a_fix_that_fits_one_node_is_written_on_assumed_nodes(service: dict[str, Any]) -> None:
    fix = first_fix(Cause.ONE_REPLICA, service)

    assert (fix.is_written, fix.nodes_needed) == (True, 0)


def test_nodes_with_an_assumed_label_are_assumed() -> None:
    service = HOST_PORT | on("node.labels.edge == yes")

    assert not first_fix(Cause.ONE_REPLICA, service, **GIVEN).is_written
    assert first_fix(Cause.ONE_REPLICA, service, **GIVEN, label="w1..w3:edge=yes").is_written


def test_the_nodes_are_counted_for_all_fixes_together() -> None:
    app = STATELESS | {"deploy": {"placement": {"max_replicas_per_node": 1}}}
    fixes = [first_fix(cause, app, **GIVEN) for cause in (Cause.ONE_REPLICA, Cause.STOP_FIRST)]

    assert "app needs 3 nodes" in list(describe_nodes_needed(RunSpec("site.yml").load(), fixes))[-1]


def test_the_override_says_how_many_nodes_it_needs(survive: Survive) -> None:
    service = HOST_PORT | on("node.role == worker", **START_FIRST)

    out = survive({"app": service}, "--managers 1 --workers 3 --failure gone --fix fix.yml")

    assert out.findings["one-replica", "app"]["fixes"][0]["nodes_needed"] == 3
    assert "app needs 3 nodes" in Path("fix.yml").read_text()


@pytest.mark.parametrize(
    ("keys", "deploy", "is_written"),
    [
        ({}, {}, False),
        ({}, {"replicas": 1}, False),
        ({"ports": ["80:80"]}, {"replicas": 1}, False),
        ({"ports": ["80:80"]}, {}, True),
        ({"image": "nginx"}, {"replicas": 1}, True),
        (STATELESS, {"replicas": 1}, True),
    ],
)
def test_start_first_alone_does_not_justify_a_second_replica(
    keys: dict[str, Any], deploy: dict[str, Any], is_written: bool
) -> None:
    fix = first_fix(Cause.ONE_REPLICA, {**keys, "deploy": START_FIRST | deploy})

    assert (fix.change, fix.is_written, bool(fix.confirm)) == ("replicas: 2", is_written, not is_written)


@pytest.mark.parametrize("cause", [Cause.NO_ROLLBACK, Cause.SHORT_MONITOR])
@pytest.mark.parametrize(
    ("service", "is_written"),
    [
        ({"image": "postgres"}, False),
        ({"image": "postgres", **STATELESS}, False),
        ({"image": "redis", "volumes": ["store:/data"]}, False),
        ({"image": "gitea/gitea"}, False),
        ({"image": "acme/mysql-custom"}, False),
        ({"volumes": ["nfs:/data"]}, False),
        ({"command": "cron", "volumes": ["store:/data"]}, False),
        ({"x-sim": {"role": "member"}}, False),
        ({}, True),
        ({"command": "cron"}, True),
        ({"volumes": ["nfs:/uploads"], "deploy": {"replicas": 2}}, True),
    ],
)
def test_no_rollback_is_written_for_a_service_with_data(
    cause: Cause, service: dict[str, Any], is_written: bool
) -> None:
    fix = first_fix(cause, service | {"ports": ["80:80"]})

    assert (fix.is_written, "the old version can read" in fix.confirm) == (is_written, not is_written)


@pytest.mark.parametrize(
    ("keys", "stop", "is_written"),
    [({"image": "postgres"}, "2m", False), ({"image": "postgres"}, "30s", True), ({"image": "nginx"}, "2m", True)],
)
def test_no_grace_period_is_written_that_causes_two_writers(keys: dict[str, Any], stop: str, is_written: bool) -> None:
    assert first_fix(Cause.KILLED, {**keys, "x-sim": {"stop": stop}}).is_written == is_written


PORT, ROUTE = {"ports": ["80:80"]}, {"labels": {"traefik.http.routers.app.rule": "Host(`example.com`)"}}
CHECK = {"healthcheck": {"test": ["CMD", "probe"]}}


def restarting(condition: str, replicas: int = 1, delay: str = "5s", **deploy: Any) -> dict[str, Any]:
    return {"deploy": {"replicas": replicas, "restart_policy": {"condition": condition, "delay": delay}, **deploy}}


@pytest.mark.parametrize(
    ("service", "is_written"),
    [
        (PORT | restarting("on-failure") | {"image": "certbot/certbot", "command": "certonly"}, False),
        (PORT | restarting("none"), False),
        (PORT | {"restart": "on-failure"}, False),
        (restarting("on-failure", **ROUTE), False),
        (PORT | restarting("on-failure", 2), True),
        (PORT | restarting("on-failure") | CHECK, True),
        (restarting("on-failure", 2) | CHECK, False),
        (restarting("on-failure") | STATELESS, True),
        (restarting("on-failure") | {"image": "nginx"}, True),
        (restarting("any", 8), True),
        (restarting("any") | CHECK, True),
        ({"restart": "always"} | CHECK, True),
        (restarting("any"), False),
        ({"deploy": {"replicas": 8}} | CHECK, False),
        (restarting("any", 8, delay="1h"), False),
        (restarting("any", 8, labels={"swarm.cronjob.enable": "true"}), False),
    ],
)
def test_the_restart_policy_counts_for_whether_a_service_keeps_running(
    service: dict[str, Any], is_written: bool
) -> None:
    assert first_fix(Cause.NO_ROLLBACK, service).is_written == is_written


def test_a_one_off_task_with_a_port_is_not_made_to_restart() -> None:
    assert not first_fix(Cause.CLEAN_EXIT, PORT | restarting("on-failure")).is_written
    assert not first_fix(Cause.RESTART_POLICY, PORT | restarting("on-failure")).is_written


@pytest.mark.parametrize(
    ("policy", "is_reported"), [({}, True), ({"condition": "none"}, False), ({"delay": "24h"}, False)]
)
@pytest.mark.usefixtures("without_fixes")
def test_a_job_that_is_restarted_forever_is_reported(
    survive: Survive, policy: dict[str, str], is_reported: bool
) -> None:
    job = {"deploy": {"labels": {"swarm.cronjob.enable": "true"}, "restart_policy": policy}}

    out = survive({"report": job}, "--managers 1 --workers 0 --failure update")

    assert (out.code, ("job-repeats", "report") in out.findings) == (0, is_reported)
