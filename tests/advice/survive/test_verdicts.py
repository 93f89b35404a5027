"""Stacks that do not survive must not pass, and every verdict comes with its true reason."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from swarmsim.scenario.stack_file import load_stack_file
from swarmsim.scenario.survival.failure_cases import MAX_SAMPLED_NODES, default_cases
from tests.advice.survive.conftest import Survive, on, write_stack

Run = Callable[..., str]
CHECK = {"test": ["CMD", "check"], "interval": "5s"}
DATA = {"volumes": ["store:/data"]}
START_FIRST = {"order": "start-first"}
WORKERS = {"ports": ["80:80"], "healthcheck": CHECK, **on("node.role == worker", replicas=3, update_config=START_FIRST)}


def test_time_limit_also_applies_to_degraded_services(survive: Survive) -> None:
    times = {"start": "500ms", "stop": "500ms", "listen": "70s"}
    slow = {"healthcheck": {**CHECK, "start_period": "2m"}, "deploy": {"replicas": 2}, "x-sim": times}

    out = survive({"slow": slow, "quick": {}}, "--failure update --within 20s")

    assert (out.code, list(out.findings)) == (1, [("slow-recovery", "slow")])
    assert out.impact("update", "slow")["degraded"] == pytest.approx(73, abs=1)
    assert out.data["failures"][0]["service"] == "slow"


def test_a_global_service_stays_down_after_its_last_node_is_marked_down(survive: Survive) -> None:
    out = survive({"lb": on("node.hostname == door", mode="global")}, "--failure gone:door --failure off:door")

    assert out.headlines == ["warning[one-node]: lb does not come back if its node is lost"]
    assert out.impact("gone:door", "lb")["effect"] == "down forever"
    assert out.impact("off:door", "lb")["down"] >= 30


def test_a_service_that_exits_and_is_restarted_must_come_back(survive: Survive) -> None:
    recycled = {**on("node.hostname == w2"), "x-sim": {"run": "30m"}}

    out = survive({"feed": recycled}, "--failure gone:w2 --failure missing-image --fail-on all")

    assert [row["state"] for row in out.data["failures"]] == ["FAIL", "FAIL"]
    assert {finding["effect"] for finding in out.findings.values()} == {"down forever"}


def nodes_file(**states: str) -> str:
    """Write the output of `docker node inspect` for nodes whose names begin with m or w."""
    nodes = [
        {
            "ID": name,
            "Spec": {"Role": "manager" if name[0] == "m" else "worker", "Labels": {"rack": "1"}},
            "Description": {"Hostname": name},
            "Status": {"State": state},
        }
        for name, state in states.items()
    ]
    Path("nodes.json").write_text(json.dumps(nodes))
    return "nodes.json"


def test_a_worker_that_is_listed_as_down_takes_no_tasks(survive: Survive) -> None:
    out = survive({"web": WORKERS}, f"--nodes {nodes_file(ma='ready', wa='ready', wb='down')} --failure gone:wa")

    assert out.impact("gone:wa", "web")["effect"] == "down forever"
    assert "listed as down, and simulated as drained: wb" in out.text


def test_a_manager_that_is_listed_as_down_does_not_help_the_quorum(survive: Survive) -> None:
    nodes = nodes_file(ma="ready", mb="ready", mc="down", wa="ready")

    out = survive({"web": WORKERS}, f"--nodes {nodes} --failure gone:mb")

    assert ("quorum-lost", "") in out.findings
    assert "managers listed as down are left out: mc" in out.text


@pytest.mark.parametrize(("options", "code"), [("", 1), ("--fail-on data", 1), ("--fail-on quorum,release", 0)])
def test_an_empty_volume_is_counted_in_the_last_line_and_can_fail_ci(options: str, code: int, survive: Survive) -> None:
    out = survive({"db": DATA}, f"--workers 3 --failure update {options}")

    assert out.code == code
    assert out.data["counts"]["data"] == 1
    assert "constraints: [node.labels.data.site_store == true]" in out.text
    assert "single point of failure" in out.text


@pytest.mark.parametrize("accept", ["data", ["empty-volume"]])
def test_an_accepted_finding_is_listed_and_fails_nothing(accept: Any, survive: Survive) -> None:
    out = survive({"cache": {**DATA, "x-sim": {"accept": accept}}}, "--failure update --fail-on data")

    assert (out.code, out.data["counts"]["data"]) == (0, 0)
    assert "accepted in x-sim: empty-volume (cache)" in out.text


@pytest.mark.usefixtures("without_fixes")
def test_accepting_a_finding_does_not_accept_it_for_another_service(survive: Survive) -> None:
    services = {"cache": {**DATA, "x-sim": {"accept": "data"}}, "db": {"volumes": ["/srv/db:/data"]}}

    out = survive(services, "--failure gone --fail-on data")

    assert (out.code, [service for cause, service in out.findings if cause == "empty-volume"]) == (1, ["db"])


def test_an_unknown_finding_cannot_be_accepted(run: Run) -> None:
    assert "did you mean `empty-volume`?" in run({"db": {"x-sim": {"accept": "empty-volumes"}}})


@pytest.mark.parametrize("others", [{}, {"admin": on("node.labels.db == yes")}])
def test_a_label_that_pins_data_is_assumed_on_one_node(others: dict[str, Any], survive: Survive) -> None:
    out = survive({**others, "db": {**DATA, **on("node.labels.db == yes")}}, "--failure gone:w1 --failure off:w1")

    assert out.data["assumed"] == ["--label w1:db=yes"]
    assert out.findings["pinned", "db"]["effect"] == "down forever"
    assert not out.data["counts"]["data"]


@pytest.mark.parametrize("managers", [1, 2])
def test_a_lost_quorum_is_a_finding_although_the_containers_serve(managers: int, survive: Survive) -> None:
    out = survive({"web": WORKERS}, f"--managers {managers} --failure gone:m{managers} --fail-on quorum")

    (fix,) = out.findings["quorum-lost", ""]["fixes"]
    assert out.code == 1
    assert (fix["changes"][0]["change"], fix["removes"]) == (f"run 3 managers instead of {managers}", True)


def test_a_majority_of_managers_in_one_zone_is_a_finding(survive: Survive) -> None:
    zones = "--label m1..m2:zone=a --label m3:zone=b --label w1:zone=a --label w2:zone=b --label w3:zone=c"

    out = survive({"web": {"deploy": {"replicas": 2}}}, f"{zones} --failure zone")

    assert out.findings["quorum-in-zone", ""]["fixes"][0]["removes"]
    assert (
        out.findings["not-spread", "web"]["fixes"][0]["changes"][0]["change"]
        == "preferences: [spread: node.labels.zone]"
    )


@pytest.mark.parametrize("volume", ["store:/data", "nfs:/data", "/srv/db:/data"])
def test_two_containers_of_one_slot_on_a_volume_are_a_finding(volume: str, survive: Survive) -> None:
    db = {"volumes": [volume], **on("node.hostname == w3", update_config=START_FIRST)}

    out = survive({"db": db}, "--failure update")

    assert out.findings["two-writers", "db"]["fixes"][0]["removes"]


def test_a_partitioned_node_keeps_writing_to_shared_storage(survive: Survive) -> None:
    out = survive({"db": {"volumes": ["nfs:/data"], **on("node.role == worker")}}, "--workers 2 --failure isolate")

    assert ("stale-writer", "db") in out.findings


@pytest.mark.parametrize("check", [{}, {"healthcheck": {**CHECK, "start_period": "1m"}}])
def test_leaving_out_the_health_check_does_not_improve_the_result(check: dict[str, Any], survive: Survive) -> None:
    out = survive({"db": {"x-sim": {"listen": "25s"}, **check}}, "--failure update --within 10s")

    assert out.code == 1
    assert out.impact("update", "db")["down"] == pytest.approx(28, abs=1)


def test_a_paused_update_is_reported_while_the_old_tasks_serve(survive: Survive) -> None:
    out = survive({"web": WORKERS}, "--failure missing-image")

    assert (out.code, list(out.findings)) == (0, [("no-rollback", "web")])
    assert "old tasks keep serving, update paused until somebody acts" in out.text


def test_bad_release_is_distinguished_from_a_lost_node(survive: Survive) -> None:
    options = "--failure broken-image --failure gone:m2 --fail-on outage,data,quorum"

    out = survive({"app": {"deploy": {"replicas": 2}}}, options)

    assert (out.code, out.data["counts"]) == (0, {"outage": 0, "data": 0, "quorum": 0, "release": 1})


def test_every_service_that_does_not_come_back_is_named(survive: Survive) -> None:
    once = on("node.hostname == w2", restart_policy={"condition": "none"})

    out = survive({"feed": once, "db": on("node.hostname == w2")}, "--failure gone:w2")

    assert set(out.findings) == {("restart-policy", "feed"), ("one-node", "db")}
    assert "never restarted: feed; declare a one-off task with x-sim: {run: 10s}" in out.text


def test_finished_one_off_task_is_not_a_finding(survive: Survive) -> None:
    once = {**on("node.hostname == w2", restart_policy={"condition": "none"}), "x-sim": {"run": "1s"}}

    assert survive({"setup": once}, "--failure gone:w2").data["findings"] == []


def test_a_health_check_that_kills_a_slow_start_is_explained(survive: Survive, run: Run) -> None:
    out = survive({"app": {"healthcheck": {**CHECK, "retries": 2}, "x-sim": {"listen": "40s"}}})

    assert (out.code, out.data["comes_up"]) == (1, False)
    assert "Then it starts." in out.text and "+ start_period: 60s" in out.text
    assert "raise healthcheck.start_period" in run("site.yml")


def test_requests_to_a_failed_node_are_counted_separately(survive: Survive) -> None:
    out = survive({"web": WORKERS}, "--request web@10/s --failure gone:m3")

    requests = out.data["failures"][0]["requests"]
    assert requests["lost"] == 0
    assert requests["to_failed_nodes"] > 40


def test_report_explains_requests_cut_off_by_the_grace_period(run: Run) -> None:
    app = {"image": "a:1", "ports": ["80:80"], "stop_grace_period": "4s", "x-sim": {"stop": "30s"}}
    timeline = [
        {"at": "5s", "request": "app", "rate": "1/s", "takes": "20s"},
        {"at": "30s", "update": "app", "image": "a:2"},
    ]
    Path("cut.yaml").write_text(
        json.dumps({"cluster": {"managers": 1}, "services": {"app": app}, "timeline": timeline})
    )

    assert "its containers were killed when stop_grace_period (4s) was over" in run("cut.yaml")


def test_an_old_task_that_waits_for_its_replacement_is_not_an_extra_container(run: Run) -> None:
    web = {"deploy": {"replicas": 2, "placement": {"max_replicas_per_node": 1}, "update_config": START_FIRST}}

    report = run({"web": web}, "--managers 1 --workers 1 --failure update --quiet")

    assert "max replicas per node limit exceed" in report
    assert "more container" not in report


def test_late_restart_is_not_reported_as_a_permanent_outage(survive: Survive) -> None:
    out = survive({"dump": {"deploy": {"restart_policy": {"delay": "25m"}}}}, "--failure off")

    assert out.code == 0
    assert out.findings["restart-delay", "dump"]["effect"].split()[1:3] == ["25", "min"]


def test_the_hint_names_the_variable_for_which_the_file_is_refused(run: Run) -> None:
    error = run({"web": {"image": "${HOST}/web:${RELEASE:?which one}"}}, "--strict")

    assert "--env RELEASE=" in error
    assert "--env HOST=" not in error


def test_a_subnet_that_has_no_address_for_a_node_is_explained_and_replaced(survive: Survive, run: Run) -> None:
    networks = {"default": {"attachable": True, "ipam": {"config": [{"subnet": "10.9.0.0/28"}]}}}

    out = survive({"web": {"deploy": {"replicas": 9}}}, networks=networks)

    assert out.findings["no-address", "web"]["fixes"][0]["after"] == "it starts"
    report = run("site.yml", "--quiet --set=duration=20s")  # later, a task gets no address either
    assert "none is left for the node's load balancer; give the network a larger subnet" in report


@pytest.mark.usefixtures("without_fixes")
def test_a_service_goes_down_with_one_that_it_needs(survive: Survive) -> None:
    app = {**on("node.role == manager", replicas=2), "x-sim": {"needs": {"db": "fail"}}}

    out = survive({"db": on("node.hostname == w1"), "app": app}, "--failure off:w1")

    assert set(out.findings) == {("one-node", "db"), ("dependency", "app")}


@pytest.mark.parametrize(("monitor", "findings"), [("5s", ["short-monitor"]), ("2m", [])])
def test_a_late_crash_is_rolled_back_only_within_monitor(monitor: str, findings: list[str], survive: Survive) -> None:
    update = {"failure_action": "rollback", "monitor": monitor, "delay": "15s"}

    out = survive({"app": {"deploy": {"replicas": 3, "update_config": update}}}, "--failure late-crash")

    assert [cause for cause, _ in out.findings] == findings


@pytest.mark.usefixtures("without_fixes")
def test_the_newer_failures_only_warn_by_default(survive: Survive) -> None:
    app = {"deploy": {"replicas": 3, "update_config": {"failure_action": "rollback"}}}

    out = survive({"app": app}, "--within 100s")

    assert out.code == 0
    assert {("short-monitor", "app"), ("no-healthcheck", "app")} <= set(out.findings)
    assert survive({"app": app}, "--fail-on release").code == 1


def test_large_cluster_tries_the_node_of_every_single_replica(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    scenario = load_stack_file(write_stack({f"s{i}": {} for i in range(MAX_SAMPLED_NODES + 5)}), 3, 60)
    placement = {name: [f"w{60 - i}"] for i, name in enumerate(scenario.services)}

    names = {failure.name for failure in default_cases(scenario, placement)}

    assert {f"{kind}:{node}" for (node,) in placement.values() for kind in ("off", "gone", "drain")} <= names


def test_the_restart_delay_of_an_unaffected_service_does_not_prolong_a_run(run: Run) -> None:
    cleanup = on("node.hostname == m1", restart_policy={"delay": "24h"})

    text = run({"db": on("node.hostname == w1"), "cleanup": cleanup}, "--failure gone:w1 --all")

    assert "+ restart delay 5s +" in text


def test_a_service_that_fails_its_requests_names_the_service_that_it_needs(survive: Survive) -> None:
    stack = {"db": on("node.hostname == w1"), "web": {"x-sim": {"needs": {"db": "fail"}}, **on("node.role == manager")}}

    out = survive(stack, "--managers 1 --workers 1 --failure gone:w1")

    assert "running but failing: it gets no answer from site_db" in out.text
