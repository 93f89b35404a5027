"""A plan uses measured times, says where each time comes from, and passes no limit on a guess in silence."""

import json
import shutil
from pathlib import Path
from typing import Any

import pytest

from swarmsim.cli import app
from .conftest import ONE_NODE, PlanChange, PlanFiles, write

#: A real deploy of slow containers. It is not part of the repository.
#: A dump of three nodes with Docker 29.7.2, and the file that was deployed next.
RECORDING = Path(__file__).parent / "testdata/times"
CHECK = {"test": ["CMD", "true"], "interval": "2s", "retries": 30}
MEASURED = {"start": "1s", "listen": "18.1s..20s", "starts": 2, "stop": "4s", "stops": 1}


def new_image(plan: PlanChange, keys: dict[str, Any], options: str = "", **new: Any) -> Any:
    return plan({"api": keys}, {"api": {**keys, "image": "api:2", **new}}, f"{ONE_NODE} {options}")


def test_a_plan_from_a_dump_has_the_times_of_the_real_deploy(plan_files: PlanFiles) -> None:
    shutil.copytree(RECORDING, "real")

    planned = plan_files("real/new.yml --from real/live.json --stack shop --max-downtime 10s --seeds 1..3")

    services = planned.data["services"]
    predicted = [services["api"]["down"], services["worker"]["degraded"], services["search"]["down"]]
    predicted += [services["web"]["down"], planned.data["duration"]]
    assert predicted == pytest.approx([33.8, 29.5, 0, 4.3, 88.3], abs=3)
    assert (planned.code, planned.rules(), planned.rules("warning")) == (1, ["downtime"], ["killed"])


def test_a_measured_time_is_used_and_its_source_is_named(plan: PlanChange) -> None:
    planned = new_image(plan, {"healthcheck": CHECK, "x-sim": {"measured": MEASURED}}, "--max-downtime 30s")

    assert planned.data["services"]["api"]["down"] == pytest.approx(2 + 4 + 1 + 20, abs=0.5)
    assert "healthy after 21.0 s (measured from 2 tasks) stops in 4.0 s (measured from 1 task)" in planned.text
    assert planned.code == 0
    assert "assumed times" not in planned.text


@pytest.mark.parametrize(
    ("given", "down", "sources"),
    [({"stop": "1s"}, 24, ["measured", "given"]), ({"listen": "4s", "start": "1s"}, 11, ["given", "measured"])],
)
def test_a_given_time_wins_over_a_file_of_times(plan_files: PlanFiles, given: Any, down: int, sources: Any) -> None:
    Path("times.yml").write_text(json.dumps({"x-sim-times": {"api": MEASURED, "gone": MEASURED}}))
    old = write("old.yml", {"api": {"healthcheck": CHECK}}, version="3.8")
    new = write("site.yml", {"api": {"image": "api:2", "healthcheck": CHECK, "x-sim": given}}, version="3.8")

    services = plan_files(f"{new} --from {old} -c times.yml {ONE_NODE}").data["services"]

    assert list(services) == ["api"]
    assert services["api"]["down"] == pytest.approx(down, abs=0.5)
    assert [services["api"]["times"][key]["source"] for key in ("start", "stop")] == sources


def test_a_file_of_times_for_another_stack_gets_a_warning(plan_files: PlanFiles) -> None:
    Path("times.yml").write_text(json.dumps({"x-sim-times": {"other": MEASURED}}))
    file = write("site.yml", {"api": {}})

    assert "times.yml has no times for any service" in plan_files(f"{file} --from {file} -c times.yml").text


@pytest.mark.parametrize("times", [{"stop": "4s"}, {"stop": "-1s", "stops": 1}, {"stops": 0}, {"run": "1s"}, [1]])
def test_a_wrong_file_of_times_is_refused_with_its_line(plan_files: PlanFiles, times: Any) -> None:
    Path("times.yml").write_text(f"x-sim-times:\n  api: {json.dumps(times)}\n")
    file = write("site.yml", {"api": {}})

    planned = plan_files(f"{file} --from {file} -c times.yml")

    assert planned.code == 2
    assert "times.yml:2" in planned.text


@pytest.mark.parametrize(
    ("keys", "is_assumed"),
    [
        ({}, True),
        ({"x-sim": {"listen": "1s"}}, True),
        ({"x-sim": {"measured": {"start": "1s", "starts": 1, "stop": "1s", "stops": 1}}}, True),
        ({"x-sim": {"listen": "1s", "stop": "1s"}}, False),
    ],
)
def test_the_verdict_names_a_limit_that_is_met_with_assumed_times(
    plan: PlanChange, keys: Any, is_assumed: bool
) -> None:
    planned = new_image(plan, keys, "--max-downtime 10s")

    assert ("api meets --max-downtime with assumed times" in planned.text.rpartition("PASS:")[2]) == is_assumed


@pytest.mark.parametrize("options", ["", "--max-downtime 1s"])
def test_the_verdict_is_silent_unless_a_limit_is_met(plan: PlanChange, options: str) -> None:
    assert "with assumed times" not in new_image(plan, {}, options).text


@pytest.mark.parametrize(
    ("keys", "warns"),
    [
        ({"healthcheck": CHECK | {"start_period": "60s"}}, True),
        ({"healthcheck": CHECK | {"start_period": "10s"}}, False),
        ({"healthcheck": CHECK | {"start_period": "60s"}, "x-sim": {"listen": "2s"}}, False),
        ({"x-sim": {"listen": "12s"}}, True),
        ({"healthcheck": CHECK | {"start_period": "60s"}, "deploy": {"replicas": 2}}, False),
        ({"stop_grace_period": "40s"}, True),
        ({"stop_grace_period": "40s", "x-sim": {"stop": "2s"}}, False),
    ],
)
def test_a_period_in_the_file_that_would_break_the_limit_is_reported(plan: PlanChange, keys: Any, warns: bool) -> None:
    planned = new_image(plan, keys, "--max-downtime 20s")

    assert [*planned.rules(), *planned.rules("warning")] == ["assumed-times"] * warns


def test_the_longest_measured_time_decides_a_limit_and_the_seeds_give_a_range(plan: PlanChange) -> None:
    keys = {"healthcheck": CHECK, "x-sim": {"measured": MEASURED | {"listen": "4s..50s"}}}

    planned = new_image(plan, keys, "--max-downtime 56s --seeds 1..4")

    times = [seed["down"] for seed in planned.data["services"]["api"]["by_seed"]]
    assert planned.rules() == ["downtime"]
    assert f"down for {min(times):.1f}–{max(times):.1f} s" in planned.text


def test_times_that_differ_by_less_than_a_tenth_are_printed_as_one(plan: PlanChange) -> None:
    planned = new_image(plan, {"x-sim": {"start": "20s..21s", "stop": "1s"}}, "--seeds 1..4")

    assert f"down for {planned.data['services']['api']['down']:.1f} s" in planned.text


@pytest.mark.parametrize(("stop", "rules"), [("never", ["killed"]), ("14s", [])])
def test_a_container_that_is_always_killed_is_a_finding(plan: PlanChange, stop: str, rules: list[str]) -> None:
    keys = {"stop_grace_period": "15s", "x-sim": {"measured": {"stop": stop, "stops": 2}}}

    planned = new_image(plan, keys, stop_grace_period="50s")

    assert planned.rules("warning") == rules
    assert planned.data["services"]["api"]["down"] < 20  # the old container has the old grace period


@pytest.mark.parametrize(
    ("listen", "errors", "warnings"),
    [("0s..6s", [], []), ("0s..30s", [], ["no-start"]), ("20s..30s", ["no-start"], ["mixed-versions"])],
)
def test_a_stricter_health_check_fails_only_if_no_measured_start_meets_it(
    plan: PlanChange, listen: str, errors: list[str], warnings: list[str]
) -> None:
    keys = {"healthcheck": CHECK, "x-sim": {"measured": MEASURED | {"listen": listen}}}

    planned = new_image(plan, keys, "--seeds 1..3", healthcheck=CHECK | {"retries": 3})

    assert (planned.rules(), planned.rules("warning")) == (errors, warnings)


@pytest.mark.parametrize(("keys", "is_suggested"), [({}, True), ({"healthcheck": CHECK}, False)])
def test_a_health_check_is_suggested_where_the_time_to_listen_is_unknown(
    plan: PlanChange, keys: Any, is_suggested: bool
) -> None:
    assert new_image(plan, keys).assumes("only from a health check; add one") == is_suggested


def test_a_given_range_is_tried_at_its_longest(plan: PlanChange) -> None:
    assert new_image(plan, {"x-sim": {"start": "1s..30s", "stop": "1s..8s"}}, "--max-downtime 39s").code == 1


def test_a_given_start_that_replaces_a_measured_one_is_mentioned(plan: PlanChange) -> None:
    planned = new_image(plan, {"healthcheck": CHECK, "x-sim": {"measured": MEASURED, "start": "1s"}})

    assert "replaces the whole measured time until api can answer" in planned.text


def test_times_under_a_wrong_name_get_a_warning(plan_files: PlanFiles) -> None:
    Path("times.yml").write_text(json.dumps({"x-sim-times": {"apii": MEASURED, "web": MEASURED}}))
    file = write("site.yml", {"api": {}, "web": {}})

    assert "has times for apii, which this stack lacks" in plan_files(f"{file} --from {file} -c times.yml").text


def test_a_later_measurement_without_a_start_keeps_the_earlier_start(plan_files: PlanFiles) -> None:
    Path("times.yml").write_text(json.dumps({"x-sim-times": {"api": {"stop": "1s", "stops": 3}}}))
    file = write("site.yml", {"api": {"healthcheck": CHECK, "x-sim": {"measured": MEASURED}}})

    times = plan_files(f"{file} --from {file} -c times.yml").data["services"]["api"]["times"]

    assert (times["start"]["tasks"], times["stop"]["tasks"]) == (2, 3)


@pytest.mark.parametrize("name", ["run", "survive", "test", "validate"])
def test_a_scenario_refuses_a_file_of_times(name: str, tmp_path: Path, capfd: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "swarm.yaml").write_text("cluster: {managers: 1}\nservices: {web: {image: web}}\n")
    (tmp_path / "times.yml").write_text("x-sim-times: {web: {stop: 5s, stops: 1}}\n")

    code = app.main([name, str(tmp_path / "swarm.yaml"), "-c", str(tmp_path / "times.yml")])

    assert code == 2
    assert "an imported swarm takes no times file" in capfd.readouterr().err
