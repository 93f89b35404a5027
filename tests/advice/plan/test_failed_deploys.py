"""Tests which `x-sim` settings the running containers get, and what a plan says about a deploy that fails."""

import json
from pathlib import Path
from typing import Any

import pytest

from swarmsim.advice.plan.old_containers import old_settings
from .conftest import ONE_NODE, PlanChange, PlanFiles, Planned, on, write

CHECK = {"test": ["CMD", "true"], "interval": "2s", "retries": 3}
ROLLBACK = {"parallelism": 1, "monitor": "12s", "failure_action": "rollback"}
NEVER_HEALTHY = {"listen": "1h"}
EXITS_WITH_0 = "docker stack deploy --detach=false still exits with 0, so a pipeline does not notice"
SHOWS_THE_ROLLBACK = "docker service inspect --format '{{.UpdateStatus.State}}' site_back"


def service(image: str, x_sim: Any = None, replicas: int = 2, **update: Any) -> dict[str, Any]:
    limits = {"limits": {"memory": "100M"}}
    deploy = {"replicas": replicas, "update_config": ROLLBACK | update, "resources": limits}
    return {"image": image, "healthcheck": CHECK, "deploy": deploy, **({"x-sim": x_sim} if x_sim else {})}


def release(plan: PlanChange, broken: Any, options: str = ONE_NODE, **update: Any) -> Planned:
    """Plan new images for `front` and `back`, of which the second has the settings `broken`."""
    old = {"front": service("front:1", {"pull": "0s"}), "back": service("back:1", {"pull": "0s"}, **update)}
    new = {"front": service("front:2", {"pull": "0s"}), "back": service("back:2", {"pull": "0s", **broken}, **update)}
    return plan(old, new, options)


def endings(planned: Planned) -> dict[str, str]:
    return {name: keys["ends_on"] for name, keys in planned.data["services"].items()}


def test_an_unhealthy_image_is_rolled_back_as_on_real_docker(plan: PlanChange) -> None:
    """Docker 29.7.2 was degraded for 17.3 and 18.6 s, and its client exited with 0."""
    planned = release(plan, NEVER_HEALTHY, "--managers 1 --workers 2 --seeds 1..3 --markdown plan.md")

    degraded = [each["degraded"] for each in planned.data["services"]["back"]["by_seed"]]
    assert degraded == pytest.approx([18] * 3, abs=3.5)
    assert (planned.code, planned.data["docker_exit_code"]) == (1, 0)
    assert endings(planned) == {"front": "new", "back": "old"}
    for report in (planned.text, Path("plan.md").read_text(encoding="utf-8"), json.dumps(planned.data)):
        assert all(text in report for text in (EXITS_WITH_0, SHOWS_THE_ROLLBACK, "The stack then runs two releases"))
    assert "back replaced: the new tasks fail, and it is rolled back; degraded for" in planned.text


@pytest.mark.parametrize(
    "broken",
    [
        {"health": "1h"},
        {"listen": "9s"},
        {"run": "4s", "exit": 1},
        {"fail": "start"},
        {"fail": "pull"},
        {"memory": "1G"},
        {"needs": {"back": "unhealthy"}},
    ],
    ids=str,
)
def test_the_old_containers_do_not_share_the_fault_of_the_new_ones(plan: PlanChange, broken: Any) -> None:
    planned = release(plan, broken)

    back = planned.data["services"]["back"]
    assert (back["ends_on"], planned.data["docker_exit_code"]) == ("old", 0)
    assert 0 < back["degraded"] < 30


def test_with_start_first_the_old_containers_serve_throughout(plan: PlanChange) -> None:
    planned = release(plan, NEVER_HEALTHY, order="start-first")

    back = planned.data["services"]["back"]
    assert (back["ends_on"], back["down"], back["degraded"]) == ("old", 0, 0)
    assert EXITS_WITH_0 in planned.text
    assert "down already" not in planned.text


def test_a_paused_update_fails_the_client(plan: PlanChange) -> None:
    planned = release(plan, NEVER_HEALTHY, failure_action="pause")

    assert (endings(planned)["back"], planned.data["docker_exit_code"]) == ("mixed", 1)
    assert "docker stack deploy --detach=false exits with 1" in planned.text
    assert "does not notice" not in planned.text


def test_an_update_that_continues_passes_the_client_while_the_service_is_down(plan: PlanChange) -> None:
    planned = release(plan, NEVER_HEALTHY, failure_action="continue")

    assert (planned.data["services"]["back"]["down"], planned.data["docker_exit_code"]) == (None, 0)
    assert EXITS_WITH_0 in planned.text
    assert "docker service ps --no-trunc site_back" in planned.text
    assert "two releases" not in planned.text


def test_a_pause_in_one_service_fails_the_client_despite_the_rollback_of_another(plan: PlanChange) -> None:
    old = {"front": service("front:1", failure_action="pause"), "back": service("back:1")}
    new = {"front": service("front:2", NEVER_HEALTHY, failure_action="pause"), "back": service("back:2", NEVER_HEALTHY)}

    planned = plan(old, new)

    assert planned.data["docker_exit_code"] == 1
    assert "does not notice" not in planned.text


@pytest.mark.parametrize(
    "other",
    [
        pytest.param(service("other:1", NEVER_HEALTHY), marks=pytest.mark.slow),
        {"deploy": {"replicas": 2, "placement": {"max_replicas_per_node": 1}}},
        {"deploy": {"restart_policy": {"condition": "none"}}, "x-sim": {"run": "1s"}},
    ],
    ids=["never healthy", "no node", "one-off"],
)
def test_no_exit_code_is_promised_if_the_client_waits_for_a_new_service_forever(plan: PlanChange, other: Any) -> None:
    planned = plan({"back": service("back:1")}, {"back": service("back:2", NEVER_HEALTHY), "other": other})

    assert planned.data["docker_exit_code"] is None
    assert "waits forever for other" in planned.data["docker_client"]


def test_a_slow_start_that_passes_the_health_check_is_no_failure(plan: PlanChange) -> None:
    planned = release(plan, {"listen": "5s"})

    assert (planned.code, planned.data["docker_exit_code"], endings(planned)["back"]) == (0, 0, "new")
    assert "does not notice" not in planned.text


def test_a_refusal_fails_the_client(plan: PlanChange) -> None:
    assert plan({"web": {}}, {"web": {"deploy": {"mode": "global"}}}).data["docker_exit_code"] == 1


def test_a_longer_start_period_does_not_make_the_old_containers_unhealthy(plan: PlanChange) -> None:
    new = service("back:2", {"listen": "40s"}, 1) | {"healthcheck": CHECK | {"start_period": "60s"}}

    planned = plan({"back": service("back:1", replicas=1)}, {"back": new}, f"{ONE_NODE} --max-downtime 30s")

    assert planned.rules() == ["downtime"]


def test_a_longer_start_period_is_tried_on_the_new_containers_only(plan: PlanChange) -> None:
    new = service("back:2", replicas=1) | {"healthcheck": CHECK | {"start_period": "60s"}}

    planned = plan({"back": service("back:1", replicas=1)}, {"back": new}, f"{ONE_NODE} --max-downtime 30s")

    assert (planned.data["state"], planned.rules()) == ("UNKNOWN", ["assumed-times"])


@pytest.mark.parametrize(("old", "new", "stop"), [("8s", "1s", 8), ("1s", "8s", 1), ("8s", None, 8), (None, "8s", 8)])
def test_the_stop_of_the_old_containers_counts(plan: PlanChange, old: Any, new: Any, stop: int) -> None:
    def web(image: str, time: Any) -> Any:
        return {"web": {"image": image, "x-sim": {"start": "1s", "pull": "0s", **({"stop": time} if time else {})}}}

    result = plan(web("web:1", old), web("web:2", new)).data["services"]["web"]

    assert result["times"]["stop"]["longest"] == stop
    assert result["down"] == pytest.approx(2 + stop + 1, abs=0.5)


def test_a_rollback_takes_the_measured_start_and_not_that_of_the_broken_version(plan_files: PlanFiles) -> None:
    old = write("old.yml", {"back": service("back:1", replicas=1)}, version="3.8")
    new = write("site.yml", {"back": service("back:2", NEVER_HEALTHY, 1)}, version="3.8")
    downs = []
    for start in ("1s", "21s"):
        Path("times.yml").write_text(json.dumps({"x-sim-times": {"back": {"start": start, "starts": 1}}}))
        downs.append(plan_files(f"{new} --from {old} -c times.yml {ONE_NODE}").data["services"]["back"]["down"])

    assert downs[1] - downs[0] == pytest.approx(20, abs=0.5)


@pytest.mark.parametrize(("labels", "start"), [({}, 0), ({"x-sim.start": "30s"}, 30)])
def test_a_dump_describes_its_containers_in_labels(plan_files: PlanFiles, labels: Any, start: int) -> None:
    stack = {"com.docker.stack.namespace": "site"}
    container = {"Image": "back:1", "Labels": stack, "Healthcheck": {"Test": ["CMD", "true"], "Interval": 2 * 10**9}}
    spec = {"Name": "site_back", "Labels": stack | labels, "TaskTemplate": {"ContainerSpec": container}}
    running = {"ID": "a" * 25, "Spec": spec | {"Mode": {"Replicated": {"Replicas": 1}}}}
    node = {"ID": "b" * 25, "Spec": {"Role": "manager", "Availability": "active"}, "Status": {"State": "ready"}}
    Path("dump.json").write_text(json.dumps([running, node | {"Description": {"Hostname": "m1"}}]))
    new = write("site.yml", {"back": service("back:2", NEVER_HEALTHY, 1)})

    planned = plan_files(f"{new} --from dump.json --stack site")

    assert planned.code == 1, planned.text
    back = planned.data["services"]["back"]
    assert back["ends_on"] == "old"
    assert back["down"] == pytest.approx(20 + start, abs=6)


@pytest.mark.parametrize(
    ("fails", "is_replaced", "expected"),
    [
        (False, True, {"listen": "old", "pull": "new", "stop": "new", "shared": "new"}),
        (True, True, {"listen": "old", "stop": "new", "shared": "new"}),
        (False, False, {"start": "new", "pull": "new", "stop": "new", "shared": "new"}),
    ],
)
def test_the_new_files_fill_in_what_the_starting_point_lacks(fails: bool, is_replaced: bool, expected: Any) -> None:
    own, new = dict.fromkeys(("listen", "shared"), "old"), dict.fromkeys(("start", "pull", "stop", "shared"), "new")

    assert old_settings(own, new, new_fails=fails, is_replaced=is_replaced) == expected | {"measured": {}}


@pytest.mark.parametrize(
    ("old_constraint", "level"), [("node.role == manager", "error"), ("node.role == worker", "warning")]
)
def test_a_global_service_without_a_node_is_an_error_only_if_it_had_one(
    old_constraint: str, level: str, plan: PlanChange
) -> None:
    old, new = on(old_constraint, mode="global"), on("node.role != manager", mode="global")

    findings = plan({"agent": old}, {"agent": new}).data["findings"]

    assert [each["level"] for each in findings if each["rule"] == "no-start"] == [level]


def test_a_task_that_lacks_only_made_up_nodes_is_a_warning_that_names_the_option(plan: PlanChange) -> None:
    web = {"ports": [{"target": 80, "published": 80, "mode": "host"}]}
    web |= on("node.role == manager", replicas=3, update_config={"order": "start-first"})

    planned = plan({"web": web}, {"web": web | {"image": "web:2"}}, "--workers 0")

    [stuck] = (each for each in planned.data["findings"] if each["rule"] == "update-stuck")
    assert stuck["level"] == "warning"
    assert "--managers" in json.dumps(stuck["details"])


def test_a_task_without_an_address_is_an_error_even_on_made_up_nodes(plan: PlanChange) -> None:
    web, networks = {"networks": ["small"]}, {"small": {"ipam": {"config": [{"subnet": "10.9.0.0/29"}]}}}

    planned = plan({"web": web}, {"web": web | on(replicas=5)}, "--managers 1", networks=networks)

    assert "update-stuck" in planned.rules("error")
