"""A guess about a stack gives no error, names nothing that cannot be needed, and does not vanish."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.uptime_summary import describe_uptime
from swarmsim.analysis.report.requests import request_lines
from swarmsim.scenario.workload.entry_points import RequestPaths
from tests.support.command import Command

ON_W1 = {"placement": {"constraints": ["node.hostname == w1"]}}
DB = {"image": "postgres:16", "volumes": ["data:/var/lib/postgresql/data"], "deploy": ON_W1}
PUBLISHED = {"ports": [{"target": 5432, "published": 5432, "mode": "host"}]}
STANDBY = {"image": "postgres:16", "environment": {"PRIMARY_HOST": "db"}}
PROXY = {"image": "caddy:2", "ports": ["443:443"], "deploy": {"mode": "global"}}


def scenario(services: dict[str, Any], **keys: Any) -> swarmsim.Scenario:
    connected = {name: service | {"networks": ["back"]} for name, service in services.items()}
    objects = {"services": connected, "volumes": {"data": {}}, "networks": {"back": {"driver": "overlay"}}}
    return swarmsim.Scenario(cluster={"managers": 1, "workers": 1}, **objects, **keys)


@pytest.mark.parametrize("ports", [{}, PUBLISHED])
@pytest.mark.parametrize("others", [{}, {"web": {"image": "web:1", "environment": {"DB_HOST": "db"}}}])
def test_the_site_names_the_database_whether_or_not_it_is_published(
    ports: dict[str, Any], others: dict[str, Any]
) -> None:
    services = {"proxy": PROXY, "db": DB | ports, "copy": STANDBY | {"deploy": ON_W1}, **others}
    timeline = [{"at": "1h", "crash": "w1", "for": "1h"}]

    history = swarmsim.run(scenario(services, timeline=timeline, duration="7h"), gossip=False).history

    texts = {path.service: describe_uptime(history, path) for path in history.application.entry_points}
    assert " db" in texts["proxy"]
    assert "copy" not in " ".join(texts.values())


def test_no_guess_names_a_service_without_replicas() -> None:
    off = {"deploy": {"replicas": 0}}
    web = {"image": "web:1", "environment": {"BUILD_HOST": "builder", "DB_HOST": "db"}}

    paths = RequestPaths(scenario({"web": web, "db": DB, "builder": {"image": "b:1"} | off, "old": DB | off}))

    assert [dependency.services for dependency in paths.dependencies["web"]] == [("db",)]
    assert paths.unnamed_stores == []


@pytest.mark.parametrize(("keys", "code"), [({"command": "bash /grants.sh"}, 0), ({}, 1)])
def test_a_script_in_the_image_of_a_database_has_no_data_to_lose(
    command: Command, keys: dict[str, Any], code: int
) -> None:
    Path("a.yml").write_text(json.dumps({"services": {"task": {"image": "postgres:16"} | keys}}), encoding="utf-8")

    assert command("survive a.yml --managers 1 --workers 0 --failure update --seeds 1").code == code


def test_a_proposed_health_check_has_a_condition_on_its_start_period(command: Command) -> None:
    Path("a.yml").write_text('services: {api: {image: "api:1", ports: ["80:80"]}}', encoding="utf-8")

    command("survive a.yml --managers 1 --workers 0 --failure unhealthy --seeds 1 --json r.json")

    assert re.search('"confirm": "[^"]*start_period', Path("r.json").read_text(encoding="utf-8"))


@pytest.mark.parametrize(("keepalive", "is_said"), [({}, True), ({"keepalive": "10m"}, False)])
def test_a_lost_idle_connection_says_that_a_programs_own_keepalive_is_not_simulated(
    keepalive: dict[str, str], is_said: bool
) -> None:
    timeline = [{"at": "9s", "request": "db", "from": "web", "rate": "3/h", "reuse": True, **keepalive}]
    services = {"web": {"image": "web:1"}, "db": {"image": "postgres:16"}}

    history = swarmsim.run(scenario(services, timeline=timeline, duration="1h"), gossip=False).history

    assert any("own keepalive" in line.text for line in request_lines(history)) == is_said


def test_routes_that_gossip_deleted_are_said_to_last_longer_on_docker() -> None:
    services = {"web": {"image": "web:1"}, "api": {"image": "api:1", "deploy": ON_W1}}
    timeline = [{"at": "30s", "partition": "w1", "port": 7946, "for": "20s"}]

    history = swarmsim.run(scenario(services, timeline=timeline, duration="3m")).history

    details = {status.detail for task in history.replicas.of("api").tasks for status in task.status.values if status}
    assert any("not simulated" in detail for detail in details)
