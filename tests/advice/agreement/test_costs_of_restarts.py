"""What a fix costs, for restarts that the tests describe directly."""

from functools import cache
from typing import Any

import pytest

from swarmsim.advice.findings.finding import Basis, Cost, Finding, Fix, Level
from swarmsim.advice.harm import Restart, is_harm, is_lasting, judged, restart_of
from swarmsim.api.specs import UpdateConfig, UpdateOrder
from tests.scenario.workload.stacks import NAME, service, site

ROWS = "rows:/var/lib/postgresql/data"
SERVICES = {
    "web": service("nginx:1"),
    "db": service("postgres:16", ROWS),
    "newer db": service("postgres:17", ROWS),
    "db without a volume": service("postgres:16"),
    "db on another volume": service("postgres:16", "more:/var/lib/postgresql/data"),
}
START_FIRST = UpdateConfig(order=UpdateOrder.START_FIRST)


@cache
def restart(name: str) -> Restart:
    return restart_of(site(SERVICES[name]), NAME)


def rules(changed: Restart) -> list[str]:
    return [cost.rule for cost in judged(Fix("Do it."), [changed]).costs or ()]


@pytest.mark.parametrize(
    ("fields", "is_down"),
    [
        ({}, True),
        ({"new": None}, False),
        ({"stopped": 0}, False),
        ({"kept": 1}, False),
        ({"pace": START_FIRST}, False),
        ({"stopped": 2, "pace": UpdateConfig(parallelism=1)}, False),
        ({"stopped": 2, "pace": UpdateConfig(parallelism=2)}, True),
        ({"stopped": 2, "pace": UpdateConfig(parallelism=0)}, True),
        ({"stopped": 2, "pace": UpdateConfig(parallelism=1), "may_fail": True}, True),
    ],
)
def test_a_restart_costs_downtime_if_it_can_stop_the_last_replica(fields: dict[str, Any], is_down: bool) -> None:
    assert rules(restart("web")._replace(**fields)) == (["downtime"] if is_down else [])


@pytest.mark.parametrize(
    ("old", "new", "fields", "expected"),
    [
        ("db", "db", {}, []),
        ("db", "db", {"pace": START_FIRST}, ["two-writers"]),
        ("db", "db", {"pace": START_FIRST, "stopped": 0}, []),
        ("db", "newer db", {}, ["no-start"]),
        ("db", "newer db", {"is_planned": True}, []),
        ("db", "db on another volume", {"pace": START_FIRST}, ["empty-volume"]),
        ("db", None, {"pace": START_FIRST}, []),
        ("db without a volume", None, {}, ["empty-volume"]),
        ("db without a volume", None, {"stopped": 0}, []),
        ("db without a volume", None, {"stopped": 0, "has_ended": True}, ["empty-volume"]),
    ],
)
def test_a_restart_costs_data_only_if_the_containers_that_it_stops_or_starts_do_harm(
    old: str, new: str | None, fields: dict[str, Any], expected: list[str]
) -> None:
    assert rules(restart(old)._replace(new=restart(new).new if new else None, kept=1, **fields)) == expected


def test_each_rule_costs_once_for_a_service_and_downtime_comes_last() -> None:
    down, data = Cost("downtime", ("main",), "measured", Basis.SIMULATED), Cost("no-start", ("a",), "", Basis.DOCKER)
    fix = judged(Fix("Do it.", costs=(down,)), [restart("web")], [data, data._replace(text="again")])
    assert fix.costs == (data, down)
    assert is_lasting(fix) and not is_lasting(fix._replace(costs=(down,)))


@pytest.mark.parametrize(
    ("level", "code", "expected"),
    [
        ("error", "downtime", True),
        ("warning", "downtime", False),
        ("warning", "two-writers", True),
        ("warning", "no-start", True),
        ("note", "two-writers", False),
    ],
)
def test_an_error_or_a_risk_to_data_or_a_start_rules_a_change_out(level: Level, code: str, expected: bool) -> None:
    assert is_harm(Finding(level, code, "")) is expected
