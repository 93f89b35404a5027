"""A removed service can be created again, and inherits nothing from the earlier one."""

from typing import Any

import pytest

import swarmsim

CREATE, REMOVE = {"create": "web"}, {"remove": "web"}


def scenario(*timeline: Any, mode: str = "replicated", **keys: Any) -> swarmsim.Scenario:
    services = {"web": {"image": "web:1", "deploy": {"mode": mode}, "x-sim": {"run": "5s"} if "job" in mode else {}}}
    return swarmsim.Scenario(cluster={"managers": 1}, services=services, timeline=list(timeline), **keys)


@pytest.mark.parametrize("checks", ["standard", "invariants"])
@pytest.mark.parametrize("mode", ["replicated", "global", "replicated-job", "global-job"])
def test_a_removed_service_can_be_created_again(mode: str, checks: str) -> None:
    timeline = {"at": "1s", **CREATE}, {"at": "4s", **REMOVE}, {"at": "remove.end", **CREATE}
    expect = [{"service": "web", "completed" if mode.endswith("job") else "running": 1}]

    assert swarmsim.run(scenario(*timeline, mode=mode, checks=checks, expect=expect)).passed


@pytest.mark.parametrize(
    ("timeline", "exists"),
    [
        ([{"at": "5s", **REMOVE}, {"at": "9s", **CREATE}], True),
        ([{"at": "9s", **CREATE}, {"at": "5s", **REMOVE}], True),
        ([{"at": "steady", **REMOVE}, {"at": "remove.end", **CREATE}], True),
        ([{"at": "5s", **REMOVE}, {"when": {"leader": "none"}, **CREATE}], True),
        ([{"at": "9s", **REMOVE}, {"at": "5s", **CREATE}], False),
        ([{"at": "create + 5s", **REMOVE}, {"at": "5s", **CREATE}], False),
        ([{"at": "create.end", **REMOVE}, {"at": "5s", **CREATE}], False),
        ([{"at": "5s", **CREATE}, {"when": {"service": "web", "running": 1}, **REMOVE}], False),
        ([{"at": "5s", **REMOVE, "refused": "not found"}, {"at": "9s", **CREATE}], False),
    ],
)
def test_a_service_exists_from_the_start_if_it_is_removed_first(timeline: list[Any], exists: bool) -> None:
    assert scenario(*timeline).deferred_services == ([] if exists else ["web"])


def test_a_new_job_does_not_inherit_completions() -> None:
    timeline = {"at": "60s", **REMOVE}, {"at": "61s", "drain": "m1"}, {"at": "62s", **CREATE}

    result = swarmsim.run(scenario(*timeline, mode="replicated-job", expect=[{"service": "web", "completed": 1}]))

    assert {v.name for v in result.verdicts if not v.passed} == {"convergence", "web completed 1"}
