"""A measured start that is not simulated keeps its length, so a slower service never gets a better verdict."""

import json
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from swarmsim.advice.plan import findings as plan_findings
from swarmsim.advice.plan.planner import Plan
from swarmsim.advice.plan.times import discarded_times
from swarmsim.cli import app
from swarmsim.scenario.compose.measured import updated
from .conftest import ONE_NODE, PlanFiles, Planned, write

CHECK = {"test": ["CMD", "true"], "interval": "10s", "retries": 6}
LIMIT = "--max-downtime 30s"


def at(seconds: float) -> str:
    return (datetime(2026, 5, 1, tzinfo=UTC) + timedelta(seconds=seconds)).isoformat()


def write_dump(start: float, *, is_first: bool, has_check: bool = False) -> None:
    """Write a swarm of one node, on which the task of `wiki` was running `start` seconds after it could begin."""
    container: dict[str, Any] = {"Image": "wiki:1"}
    if has_check:
        container["Healthcheck"] = {"Test": CHECK["test"], "Interval": 10 * 10**9, "Retries": CHECK["retries"]}

    def task(name: str, created: float, state: str, reached: float, **keys: Any) -> dict[str, Any]:
        status = {"State": state, "Timestamp": at(reached), "ContainerStatus": {"ContainerID": name}}
        times = {"CreatedAt": at(created), "UpdatedAt": at(reached)}
        place = {"ServiceID": "service", "NodeID": "node", "Slot": 1, "Spec": {"ContainerSpec": container | keys}}
        return {"ID": name, "DesiredState": state, "Status": status, **times, **place}

    node = {"ID": "node", "CreatedAt": at(-900), "UpdatedAt": at(-900), "Description": {"Hostname": "only"}}
    node |= {"Spec": {"Role": "manager", "Availability": "active"}, "Status": {"State": "ready"}}
    spec = {"Name": "site_wiki", "Labels": {"com.docker.stack.namespace": "site"}}
    spec |= {"TaskTemplate": {"ContainerSpec": container}, "Mode": {"Replicated": {"Replicas": 1}}}
    service = {"ID": "service", "CreatedAt": at(0), "UpdatedAt": at(0), "Spec": spec}
    tasks = [task("new", 0, "running", start)]
    if not is_first:
        tasks = [task("old", 0, "shutdown", 502, Env=["RELEASE=0"]), task("new", 500, "running", 502 + start)]
    Path("dump.json").write_text(json.dumps([node, service, *tasks]))


def plan_from_dump(plan_files: PlanFiles, **keys: Any) -> Planned:
    return plan_files(f"{write('site.yml', {'wiki': {'image': 'wiki:2', **keys}})} --from dump.json {LIMIT}")


@pytest.mark.parametrize("has_check", [False, True])
@pytest.mark.parametrize("is_first", [False, True])
def test_a_longer_start_never_gives_a_better_verdict(plan_files: PlanFiles, is_first: bool, has_check: bool) -> None:
    verdicts = []
    for start in (12, 24, 45, 119, 125, 190, 590, 610, 4000, 300_000):
        write_dump(start, is_first=is_first, has_check=has_check)
        planned = plan_from_dump(plan_files, **({"healthcheck": CHECK} if has_check else {}))
        verdicts.append(2 if "downtime" in planned.rules() else int("downtime" in planned.rules("warning")))

    assert verdicts == sorted(verdicts)
    assert (verdicts[0], min(verdicts[2:])) == (0, 1 if is_first and not has_check else 2)


def test_a_start_that_may_include_a_pull_is_a_warning_with_its_length(plan_files: PlanFiles) -> None:
    write_dump(75, is_first=True)

    planned = plan_from_dump(plan_files)

    assert (planned.code, planned.rules("warning")) == (0, ["downtime"])
    assert "took 75.0 s, which may include a pull" in planned.text


@pytest.mark.parametrize("keys", [{"x-sim": {"start": "2s"}}, {"deploy": {"update_config": {"order": "start-first"}}}])
def test_a_discarded_start_that_is_replaced_or_causes_no_downtime_is_no_finding(
    plan_files: PlanFiles, keys: Any
) -> None:
    write_dump(75, is_first=True)

    assert plan_from_dump(plan_files, **keys).rules("warning") == []


@pytest.mark.parametrize(
    ("start", "phrases"), [(3, []), (20, ["a start of wiki that took 20.0 s, which may include a pull"])]
)
def test_a_discarded_start_is_listed_if_it_is_longer_than_the_assumed_one(
    plan_files: PlanFiles, monkeypatch: pytest.MonkeyPatch, start: int, phrases: list[str]
) -> None:
    plans: list[Plan] = []
    monkeypatch.setattr(plan_findings, "time_findings", lambda plan: plans.append(plan) or ())
    write_dump(start, is_first=True)

    plan_from_dump(plan_files)

    assert discarded_times(plans[0]) == phrases


@pytest.mark.parametrize("is_first", [False, True])
@pytest.mark.parametrize(("start", "advises"), [(1.5, True), (20, False)])
def test_a_health_check_is_not_advised_if_the_image_seems_to_have_one(
    plan_files: PlanFiles, is_first: bool, start: float, advises: bool
) -> None:
    write_dump(start, is_first=is_first)

    assert ("add one" in plan_files(f"{write('site.yml', {'wiki': {}})} --from dump.json --all").text) == advises


def test_a_file_of_times_keeps_a_discarded_start(plan_files: PlanFiles) -> None:
    write_dump(75, is_first=True)
    assert app.main(["times", "dump.json", "-o", "times.yml"]) == 0
    old, new = write("old.yml", {"wiki": {}}), write("site.yml", {"wiki": {"image": "wiki:2"}})

    assert plan_files(f"{new} --from {old} -c times.yml {ONE_NODE} {LIMIT}").rules("warning") == ["downtime"]


def test_a_later_start_replaces_a_discarded_one() -> None:
    earlier, start, stop = {"start_with_pull": "75s"}, {"start": "1s", "starts": 1}, {"stop": "1s", "stops": 1}

    assert updated(earlier, start) == start
    assert updated(earlier, {"start_with_pull": "9s"}) == {"start_with_pull": "9s"}
    assert updated(earlier, stop) == earlier | stop
