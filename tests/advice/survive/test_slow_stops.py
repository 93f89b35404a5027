"""Swarm waits only one minute for an old task, so one that stops more slowly runs beside its replacement."""

from typing import Any

import pytest

from tests.advice.survive.conftest import Survive

OPTIONS = "--managers 1 --workers 0 --failure update"
DATABASE = {"image": "postgres:16", "volumes": ["store:/var/lib/postgresql/data"]}


@pytest.mark.parametrize(
    ("keys", "grace"), [({}, "3m"), ({}, "60s"), ({"image": "mysql", "volumes": ["nfs:/db"]}, "3m")]
)
def test_a_database_that_outlasts_the_wait_fails(keys: dict[str, Any], grace: str, survive: Survive) -> None:
    out = survive({"db": DATABASE | keys | {"stop_grace_period": grace, "x-sim": {"stop": "90s"}}}, OPTIONS)

    finding = out.findings["two-writers", "db"]
    assert (out.code, finding["fails"]) == (1, True)
    assert "waits only one minute" in finding["why"]
    [advice] = finding["fixes"]  # to deploy a shorter grace period would have two writers once more
    assert advice["written"] is False
    assert advice["after"] is None
    assert "scale it to 0" in advice["confirm"]


@pytest.mark.parametrize(("role", "code"), [({"role": "singleton"}, 1), ({}, 0)])
def test_a_singleton_that_outlasts_the_wait_runs_twice(role: dict[str, str], code: int, survive: Survive) -> None:
    out = survive({"cron": {"stop_grace_period": "3m", "x-sim": {"stop": "90s", **role}}}, OPTIONS)

    assert (out.code, out.findings["two-instances", "cron"]["effect"]) == (code, "runs twice in an update")


def test_a_long_grace_period_warns_if_two_containers_would_do_harm(survive: Survive) -> None:
    long = {"stop_grace_period": "2m"}
    stack = {
        "db": DATABASE | long,
        "cron": long,
        "web": {"image": "nginx", **long},
        "quick": {"volumes": ["/srv/a:/data"], "x-sim": {"stop": "5s"}, **long},
        "short": {"volumes": ["/srv/b:/data"], "stop_grace_period": "50s"},
    }

    out = survive(stack, OPTIONS)

    assert out.code == 0
    assert {key for key in out.findings if key[0][:3] == "two"} == {("two-writers", "db"), ("two-instances", "cron")}
    writers = {name: times.get("two_writers") for name, times in out.data["update_alternatives"].items()}
    assert (writers["db"], writers["short"]) == (pytest.approx(62, abs=2), None)
