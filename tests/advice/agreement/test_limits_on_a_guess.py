"""A limit that the file's own periods can break is UNKNOWN, and any other PASS on assumed times states its margin."""

import re
from typing import Any

import pytest

from tests.advice.plan.conftest import PlanChange
from tests.advice.survive.conftest import Survive

pytestmark = pytest.mark.usefixtures("without_fixes")

ONE_NODE = "--managers 1 --workers 0"
SLOW_START = {"healthcheck": {"test": "probe", "start_period": "60s"}}


@pytest.mark.parametrize(
    ("service", "limit", "state"),
    [
        (SLOW_START, 30, "UNKNOWN"),
        (SLOW_START, 90, "PASS"),
        (SLOW_START | {"x-sim": {"listen": "3s"}}, 30, "PASS"),
        (SLOW_START | {"x-sim": {"listen": "50s"}}, 30, "FAIL"),
        (SLOW_START | {"x-sim": {"accept": "assumed-times"}}, 30, "PASS"),
        ({"stop_grace_period": "45s"}, 30, "UNKNOWN"),
        ({"stop_grace_period": "45s", "x-sim": {"stop": "2s"}}, 30, "PASS"),
        ({}, 8, "PASS"),
    ],
)
def test_a_limit_is_not_met_on_a_guess(
    service: dict[str, Any], limit: int, state: str, plan: PlanChange, survive: Survive
) -> None:
    planned = plan({"app": service}, {"app": service | {"image": "app:2"}}, f"{ONE_NODE} --max-downtime {limit}s")
    surveyed = survive({"app": service}, f"{ONE_NODE} --failure update --within {limit}s")

    assert (planned.data["state"], surveyed.data["state"]) == (state, state)
    assert planned.code == surveyed.code == (state != "PASS")


@pytest.mark.parametrize("key", ["listen", "stop"])
@pytest.mark.parametrize(
    "service",
    [{}, {"deploy": {"replicas": 4}}, {"healthcheck": {"test": "probe", "start_period": "10s", "interval": "40s"}}],
    ids=["plain", "replicas", "sparse-probes"],
)
def test_a_container_may_be_as_much_slower_as_a_pass_says(
    service: dict[str, Any], key: str, plan: PlanChange, survive: Survive
) -> None:
    def planned(keys: dict[str, Any]) -> Any:
        return plan({"app": keys}, {"app": keys | {"image": "app:2"}}, f"{ONE_NODE} --max-downtime 30s")

    def surveyed(keys: dict[str, Any]) -> Any:
        return survive({"app": keys}, f"{ONE_NODE} --failure update --within 30s")

    for check in (planned, surveyed):
        [margin] = re.findall(r"may take ([\d.]+) s longer", check(service).text)
        assert float(margin) > 5
        assert check(service | {"x-sim": {key: f"{float(margin) - 0.1:.1f}s"}}).code == 0
