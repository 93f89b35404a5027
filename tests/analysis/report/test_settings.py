"""A report names the settings that decide an outage or a failure. `tests/laws/test_parts.py` tries them."""

from __future__ import annotations

import re
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.missing import outage_phases
from swarmsim.analysis.report.failures import failures_to_print
from swarmsim.analysis.report.settings import settings_of_parts

Keys = dict[str, Any]
HEARTBEAT, DELAY = "cluster.swarm.dispatcher_heartbeat: 5s", "deploy.restart_policy.delay: 5s"
START, ORDER = "x-sim.start (assumed)", "deploy.update_config.order: stop-first"
ON_W1 = "deploy.placement.constraints: [node.hostname == w1]"
PINNED = {"deploy": {"placement": {"constraints": ["node.hostname == w1"]}}}
CRASH, KILL = {"at": "30s", "crash": "w1"}, {"at": "30s", "kill": "web"}
UPDATE = {"at": "30s", "update": "web", "image": "web:2"}
CHECK = {"test": ["CMD", "check"], "interval": "10s"}


def run(web: Keys, *timeline: Keys, **keys: Any) -> swarmsim.Result:
    services = {"web": {"image": "web:1", **web}}
    cluster = {"managers": 1, "workers": 2}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, services=services, timeline=list(timeline), **keys))


def explanation(result: swarmsim.Result) -> str:
    return failures_to_print(result)[0].explanation.text


@pytest.mark.parametrize(
    ("web", "entry", "settings"),
    [
        ({"x-sim": {"starts_on": "w1"}}, CRASH, [HEARTBEAT, DELAY, START]),
        (PINNED, CRASH, [ON_W1]),
        (PINNED, CRASH | {"for": "1m"}, ["for: 60s (crash)", ON_W1, START]),
        ({"x-sim": {"start": "1s..3s", "listen": "9s"}}, KILL, [DELAY, "x-sim.start: 1s..3s", "x-sim.listen: 9s"]),
        ({"healthcheck": CHECK}, KILL, [DELAY, START, "healthcheck.interval: 10s"]),
        ({"deploy": {"restart_policy": {"condition": "none"}}}, KILL, ["deploy.restart_policy.condition: none"]),
        ({}, {"at": "30s", "unhealthy": "web"}, ["healthcheck (none)"]),
        ({"ports": ["80:80"]}, UPDATE, [ORDER, "x-sim.stop (assumed)", START]),
        ({"ports": ["80:80"], "x-sim": {"stop": "never"}}, UPDATE, [ORDER, "stop_grace_period: 10s", START]),
        ({}, UPDATE | {"x-sim": {"fail": "start"}}, [ORDER]),
    ],
)
def test_each_part_has_the_settings_that_would_shorten_the_outage(web: Keys, entry: Keys, settings: list[str]) -> None:
    result = run(web, entry)
    [outage] = result.history.downtime["web"].outages

    named = settings_of_parts(result, "web", outage, outage_phases(result.history, "web", outage))

    assert [setting for own in named for setting in own] == settings


@pytest.mark.parametrize(("order", "is_named"), [("stop-first", True), ("start-first", False)])
def test_the_order_is_named_only_if_it_took_the_replica(order: str, is_named: bool) -> None:
    web = {"deploy": {"update_config": {"order": order}}, "x-sim": {"listen": "20s"}}

    result = run(web, UPDATE, expect=[{"service": "web", "serving": 1, "from": "29s"}])

    assert (ORDER in explanation(result)) is is_named


@pytest.mark.parametrize("hangs", [True, False])
def test_monitor_is_named_if_the_release_failed_after_it(hangs: bool) -> None:
    web = {"healthcheck": CHECK, "deploy": {"update_config": {"failure_action": "rollback", "monitor": "5s"}}}
    timeline = [UPDATE, {"at": "47s", "unhealthy": "web.1"}] if hangs else [UPDATE]

    result = run(web, *timeline, expect=[{"service": "web", "update": "rollback_completed"}])

    assert ("deploy.update_config.monitor: 5s" in explanation(result)) is hangs


@pytest.mark.parametrize(
    "count", [{"node": "w1", "running": "1.."}, {"service": "web", "running": "1..", "nodes": "w1"}]
)
def test_force_is_named_if_nothing_moved_back_to_a_node_that_could_take_it(count: Keys) -> None:
    web, drain, activate = {"deploy": {"replicas": 6}}, {"at": "10s", "drain": "w1"}, {"at": "30s", "activate": "w1"}

    assert "`update: web, force: true`" in explanation(run(web, drain, activate, expect=[count]))
    assert "force" not in explanation(run(web, drain, expect=[count]))
    assert run(web, drain, activate, {"at": "40s", "update": "web", "force": True}, expect=[count]).passed


def test_a_run_that_is_too_short_names_a_duration_that_decides_it() -> None:
    raft = {"rules": "paper", "tick": "clock", "election": "150ms..300ms", "heartbeat": "50ms", "elected": False}
    cluster = {"managers": 3, "only": "raft", "raft": raft}

    [verdict] = (v for v in swarmsim.run(swarmsim.Scenario(cluster=cluster, duration="1s")).verdicts if not v.passed)

    [duration] = re.findall(r"`duration: (\w+)`", " ".join(verdict.details))
    assert swarmsim.run(swarmsim.Scenario(cluster=cluster, duration=duration)).passed
