"""Every fix is measured, is safe for the data, and does in Docker what it does in the simulator."""

import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
from ruamel.yaml import YAML

from tests.advice.survive.conftest import STATELESS, Survive, findings_of, on, skip_fixes, write_stack
from tests.support import nightly

ROOT = Path(__file__).parents[3]
STACKS = [
    Path(__file__).with_name("two.yml"),
    *(ROOT / "scenarios" / name for name in ("shop.yml", "voting-app.yml")),
    Path(__file__).with_name("ten.yml"),
    *(
        ROOT / "tests/scenario/compose/stacks" / f"{name}.yml"
        for name in ("blog", "monitoring", "polls", "relay", "legacy")
    ),
]


@pytest.mark.parametrize(
    ("service", "failure", "cause", "change"),
    [
        (STATELESS, "gone", "one-replica", "replicas: 2"),
        (STATELESS, "update", "stop-first", "update_config.order: start-first"),
        ({**STATELESS, "deploy": {"replicas": 2}}, "missing-image", "no-rollback", "failure_action: rollback"),
        (
            {**STATELESS, "deploy": {"update_config": {"failure_action": "rollback"}}},
            "late-crash",
            "short-monitor",
            "monitor: 90s",
        ),
        (
            {**STATELESS, "deploy": {"restart_policy": {"max_attempts": 1}}},
            "registry",
            "restart-policy",
            "max_attempts: 0",
        ),
        ({"deploy": {"replicas": 2}, "x-sim": {"stop": "25s"}}, "update", "killed", "stop_grace_period: 30s"),
        ({"volumes": ["store:/data"]}, "gone", "empty-volume", "constraints: [node.labels.data.site_store == true]"),
    ],
)
def test_a_fix_is_written_and_removes_its_finding(
    service: dict[str, Any], failure: str, cause: str, change: str, survive: Survive
) -> None:
    out = survive({"app": service}, f"--managers 1 --workers 2 --node m1:availability=drain --failure {failure}")

    fix = out.findings[cause, "app"]["fixes"][0]
    assert (fix["changes"][0]["change"], fix["written"], fix["removes"]) == (change, True, True)


def test_a_manual_fix_that_does_not_help_keeps_no_later_fix_out_of_the_override(survive: Survive) -> None:
    app = {"deploy": {"replicas": 2, "update_config": {"failure_action": "rollback"}}}

    out = survive({"app": app}, "--managers 1 --workers 0 --failure broken-image --seeds 1..5 --fix fix.yml")

    assert out.findings["slow-rollback", "app"]["fixes"][0]["written"]
    assert "delay: 10s" in Path("fix.yml").read_text()


def test_a_fix_names_the_file_and_line_that_sets_the_key(survive: Survive) -> None:
    Path("base.yml").write_text("services:\n  app:\n    image: nginx\n    deploy:\n      replicas: 3\n")
    Path("prod.yml").write_text("services:\n  app:\n    deploy:\n\n      mode: replicated\n      replicas: 1\n")

    out = survive("base.yml", "-c prod.yml --workers 0 --failure reboots")

    assert "--> prod.yml:6" in out.text and "- replicas: 1 + replicas: 2" in out.text


def test_a_fix_that_the_file_version_does_not_allow_is_tested_and_not_written(survive: Survive) -> None:
    out = survive({"app": {"image": "nginx"}}, "--failure update --fix fix.yml", version="3.3")

    fix = out.findings["stop-first", "app"]["fixes"][0]
    assert 'needs version: "3.4"' in fix["changes"][0]["change"]
    assert (fix["written"], fix["after"]) == (False, "unaffected")
    assert "order" not in Path("fix.yml").read_text()


def test_a_fix_that_does_harm_is_withdrawn(survive: Survive) -> None:
    """Two containers do not fit on the node, so with start-first the update would never end."""
    app = STATELESS | on("node.hostname == w1", resources={"reservations": {"memory": "3G"}})

    out = survive({"app": app}, "--node w1:memory=4GiB --failure update --fix fix.yml")

    assert "start-first" not in Path("fix.yml").read_text()
    assert [finding["status"] for finding in findings_of(out.data["fixed"]).values()] == ["remains"]


@pytest.mark.parametrize("volume", ["store:/data", "/srv/app:/data", "nfs:/data"])
def test_a_service_that_writes_data_gets_no_second_container(volume: str, survive: Survive) -> None:
    out = survive({"db": {"volumes": [volume]}}, "--fix fix.yml --all")

    for text in (out.text, Path("fix.yml").read_text()):
        assert "replicas:" not in text
        assert "start-first" not in text


def test_the_override_keeps_a_name_that_yaml_would_read_as_a_boolean(survive: Survive) -> None:
    out = survive({"on": STATELESS}, "--failure update --fix fix.yml")

    assert out.data["fixed"]["findings"] == []
    assert "'on':" in Path("fix.yml").read_text()


@pytest.mark.parametrize("stack", nightly.first(1, STACKS), ids=lambda path: path.stem)
def test_the_override_does_what_it_claims_and_docker_accepts_it(
    stack: Path, survive: Survive, monkeypatch: pytest.MonkeyPatch
) -> None:
    original = stack.read_bytes()

    out = survive(stack, "--stand-in --fix fix.yml")
    skip_fixes(monkeypatch)
    again = survive(stack, "--stand-in -c fix.yml")

    after = findings_of(out.data["fixed"])
    claimed = {
        key for key, finding in out.findings.items() if any(f["written"] and f["removes"] for f in finding["fixes"])
    }
    assert claimed
    assert not claimed & set(again.findings)
    assert set(again.findings) <= set(after) <= {*again.findings, *findings_of({"findings": again.data["accepted"]})}
    assert again.code <= out.code
    assert "new" not in {finding["status"] for finding in after.values()}
    assert stack.read_bytes() == original
    if shutil.which("docker") is None:
        pytest.skip("the docker client is not installed")
    merged = subprocess.run(
        ["docker", "stack", "config", "-c", str(stack), "-c", "fix.yml"], capture_output=True, text=True, check=False
    )
    assert merged.returncode == 0, merged.stderr
    yaml = YAML(typ="safe")
    for name, keys in yaml.load(Path("fix.yml"))["services"].items():
        deploy = yaml.load(merged.stdout)["services"][name]["deploy"]
        assert keys.get("deploy", {}).get("replicas") in (None, deploy.get("replicas"))
        assert keys.get("deploy", {}).get("update_config", {}).keys() <= deploy.get("update_config", {}).keys()


def test_a_disabled_health_check_gets_advice_because_an_override_cannot_enable_it(survive: Survive) -> None:
    out = survive({"app": {"healthcheck": {"disable": True}}}, "--failure unhealthy")

    assert "--> site.yml:5" in out.text and "advice: Enable the healthcheck" in out.text


def test_a_stack_that_does_not_come_up_is_fixed_and_then_surveyed(survive: Survive) -> None:
    app = {"x-sim": {"needs": "db", "role": "stateless"}, "deploy": {"restart_policy": {"max_attempts": 2}}}

    out = survive({"db": {"x-sim": {"listen": "30s"}}, "app": app}, "--failure update --fix fix.yml")

    assert out.findings["restart-policy", "app"]["fixes"][0]["after"] == "it starts"
    assert "ran 1 failure case with it" in out.text


def test_one_reason_for_not_starting_does_not_hide_the_next(survive: Survive) -> None:
    app = {"deploy": {"replicas": 9}, "healthcheck": {"test": "check", "interval": "2s"}, "x-sim": {"listen": "20s"}}

    out = survive({"app": app}, "--workers 3", networks={"default": {"ipam": {"config": [{"subnet": "10.9.0.0/28"}]}}})

    assert all(text in out.text for text in ("/22}]", "+ start_period: 30s", "Then it starts."))


def test_fix_is_kept_even_if_it_reveals_another_finding(survive: Survive) -> None:
    """Once the proxy's updates complete, a late crash can affect it."""
    deploy = {"mode": "global", "update_config": {"order": "start-first"}}
    proxy = {"ports": [{"target": 80, "published": 80, "mode": "host"}], "deploy": deploy}

    out = survive({"proxy": proxy}, "--workers 0 --fix fix.yml")

    (fix,) = out.findings["update-stuck", "proxy"]["fixes"]
    assert (fix["changes"][0]["change"], fix["removes"]) == ("update_config.order: stop-first", True)


def test_a_dependency_gets_the_fix_of_the_service_that_is_needed(survive: Survive) -> None:
    web = {"x-sim": {"needs": "auth"}, "deploy": {"replicas": 2}}

    out = survive({"auth": STATELESS, "web": web}, "--managers 1 --workers 1 --failure update")

    fix = out.findings["dependency", "web"]["fixes"][0]
    assert (fix["changes"][0]["change"], fix["removes"]) == ("update_config.order: start-first for auth", True)


def test_a_dependency_on_a_pinned_service_gets_its_manual_fix(survive: Survive) -> None:
    out = survive({"db": on("node.hostname == w1"), "web": {"x-sim": {"needs": "db"}}}, "--failure gone:w1")

    fix = out.findings["dependency", "web"]["fixes"][-1]
    assert fix["changes"][0]["change"].endswith("node.hostname == w1 for db")
    assert fix["before"] == "down forever"
    assert fix["after"].endswith(" s")


@pytest.mark.parametrize(
    ("db", "failure", "cause"), [(on("node.hostname == w1"), "gone:w1", "one-node"), ({}, "update", "stop-first")]
)
def test_a_fix_for_another_stack_is_tested_but_not_written(
    db: dict[str, Any], failure: str, cause: str, survive: Survive
) -> None:
    Path(write_stack({"db": db})).rename("data.yml")

    out = survive({"web": {"deploy": {"replicas": 2}}}, f"--with-stack data.yml --managers 1 --failure {failure}")

    fix = out.findings[cause, "data_db"]["fixes"][0]
    assert (fix["written"], fix["removes"], fix["changes"][0]["file"]) == (False, True, "data.yml")


def test_the_loss_of_the_only_manager_does_not_hide_the_effect_of_a_fix(survive: Survive) -> None:
    options = "--managers 1 --workers 2 --node w2:availability=drain --failure gone:w1"

    fix = survive({"web": on("node.role == worker", replicas=4)}, options).findings["one-node", "web"]["fixes"][0]

    assert fix["changes"][0]["change"] == "make w2 available, or add a worker like w1"
    assert fix["after"].endswith(" s")


def test_a_service_that_needs_a_manager_keeps_its_constraint_and_gets_three_managers(survive: Survive) -> None:
    out = survive({"proxy": on("node.role == manager")}, "--managers 1 --failure drain:m1")

    assert "run 3 managers instead of 1" in out.findings["one-node", "proxy"]["fixes"][0]["changes"][0]["change"]


def test_a_failure_ratio_that_prevents_the_rollback_gets_a_tested_fix(survive: Survive) -> None:
    app = {"deploy": {"replicas": 2, "update_config": {"failure_action": "rollback", "max_failure_ratio": 1}}}

    fix = survive({"app": app}, "--failure broken-image").findings["no-rollback", "app"]["fixes"][0]

    assert (fix["changes"][0]["change"], fix["removes"]) == ("remove max_failure_ratio", True)


def test_a_late_crash_during_a_slow_update_is_blamed_on_monitor(survive: Survive) -> None:
    app = {"deploy": {"replicas": 3, "update_config": {"failure_action": "rollback", "delay": "10m"}}}

    out = survive({"app": app, "other": {"deploy": {"replicas": 4}}}, "--managers 1 --workers 0 --failure late-crash")

    assert [cause for cause, service in out.findings if service == "app"] == ["short-monitor"]
    assert out.findings["short-monitor", "app"]["fixes"][0]["removes"]


@pytest.mark.parametrize(
    ("deploy", "change", "after"),
    [
        ({"placement": {"constraints": ["node.id == 2ivku8v2gvtg4"]}}, "no active node satisfies the", None),
        ({"replicas": 3, "placement": {"max_replicas_per_node": 1}}, "add a worker like w1", "it starts"),
    ],
)
def test_service_that_fits_on_no_node_gets_advice(
    deploy: dict[str, Any], change: str, after: str | None, survive: Survive
) -> None:
    fix = survive({"app": {"deploy": deploy}}, "--managers 1 --workers 1").findings["no-start", "app"]["fixes"][0]

    assert fix["changes"][0]["change"].startswith(change)
    assert fix["after"] == after


def test_a_long_wait_for_the_first_probe_is_fixed_whatever_the_failure(survive: Survive) -> None:
    app = {"healthcheck": {"test": "check", "interval": "90s"}, "deploy": {"replicas": 3}}

    fix = survive({"app": app}, "--within 60s --failure reboots").findings["slow-recovery", "app"]["fixes"][0]

    assert (fix["changes"][0]["change"], fix["removes"]) == ("start_period: 30s", True)


@pytest.mark.parametrize(("timeout", "code"), [({}, 1), ({"timeout": "5s"}, 0)])
def test_the_timeout_of_a_probe_counts_towards_the_limit(timeout: dict[str, str], code: int, survive: Survive) -> None:
    app = {"healthcheck": {"test": "check", "interval": "5s", **timeout}}

    assert survive({"app": app}, "--within 60s --failure unhealthy").code == code


def test_a_hang_that_is_noticed_late_gets_a_shorter_timeout_as_a_manual_fix(survive: Survive) -> None:
    app = {"healthcheck": {"test": "check", "interval": "5s"}, "deploy": {"replicas": 2}}

    fix = survive({"app": app}, "--within 60s --failure unhealthy").findings["slow-recovery", "app"]["fixes"][0]

    assert (fix["changes"][0]["change"], fix["removes"], fix["written"]) == ("timeout: 5s", True, False)


def test_the_proposed_health_check_replaces_a_hung_container_within_a_minute(survive: Survive) -> None:
    fix = survive({"app": {}}, "--failure unhealthy").findings["no-healthcheck", "app"]["fixes"][0]

    assert float(fix["after"].split()[-2]) < 60


def test_paused_rollback_is_fixed_with_failure_action_continue(survive: Survive) -> None:
    """The old version exits within `monitor`, which the rollback counts as a failure."""
    deploy = {"update_config": {"failure_action": "rollback"}, "restart_policy": {"condition": "on-failure"}}
    task = {"x-sim": {"run": "3s"}, "deploy": deploy}

    fix = survive({"task": task}, "--failure broken-image --seeds 1..3").findings["rollback-fails", "task"]["fixes"][0]

    assert fix["changes"][0]["change"] == "rollback_config.failure_action: continue"
    assert (fix["before"], fix["written"], fix["removes"]) == ("update paused", True, True)


def test_a_rollback_that_completes_before_its_task_is_back_is_not_blamed(survive: Survive) -> None:
    task = {"x-sim": {"run": "20s"}, "deploy": {"update_config": {"failure_action": "rollback"}}}

    out = survive({"task": task}, "--failure broken-image --seeds 1..6")

    assert out.code == 0
    assert ("rollback-fails", "task") not in out.findings


@pytest.mark.parametrize(("policy", "is_shortened"), [({}, True), ({"max_attempts": 3}, False)])
def test_a_single_writer_is_restarted_sooner_unless_its_attempts_are_limited(
    policy: dict[str, int], is_shortened: bool, survive: Survive
) -> None:
    cache = {"volumes": ["store:/data"], "x-sim": {"accept": "empty-volume"}, "deploy": {"restart_policy": policy}}

    out = survive({"cache": cache}, "--managers 1 --workers 1 --failure oom")

    fix = out.findings["one-writer", "cache"]["fixes"][0]
    assert (fix["changes"][0]["change"] == "restart_policy.delay: 1s", fix["written"]) == (is_shortened, False)


def test_global_services_with_the_same_host_port_get_advice_to_change_it(survive: Survive) -> None:
    proxy = {"ports": [{"target": 80, "published": 80, "mode": "host"}], "deploy": {"mode": "global"}}

    out = survive({"first": proxy, "second": proxy}, "--managers 1 --workers 0")

    (finding,) = out.findings.values()
    assert (
        finding["fixes"][0]["changes"][0]["change"] == "publish a host port that no other service uses on these nodes"
    )


@pytest.mark.parametrize("policy", [{}, {"max_attempts": 2}, {"condition": "none"}])
def test_a_rejected_task_is_not_blamed_on_the_restart_policy(policy: dict[str, Any], survive: Survive) -> None:
    out = survive({"app": {"deploy": {"restart_policy": policy}}}, "--managers 1 --workers 0 --private-image app")

    assert list(out.findings) == [("no-start", "app")]
    assert "pull access denied for app" in out.text
    assert "a private image needs --with-registry-auth" in out.text


def test_start_first_and_the_health_check_that_it_needs_are_one_fix(survive: Survive) -> None:
    out = survive(
        {"app": {"x-sim": {"listen": "20s", "role": "stateless"}}}, "--managers 1 --workers 1 --failure update"
    )

    [fix] = out.findings["stop-first", "app"]["fixes"]
    assert [change["change"] for change in fix["changes"]] == ["update_config.order: start-first", "add a healthcheck"]
    assert fix["after"] == "unaffected"


@pytest.mark.parametrize(
    ("behaviour", "change"), [({}, "restart_policy.delay: 5s"), ({"run": "1h"}, "if this delay is the task's schedule")]
)
def test_a_long_restart_delay_is_reported_although_other_replicas_serve(
    behaviour: dict[str, str], change: str, survive: Survive
) -> None:
    app = {"x-sim": behaviour, "deploy": {"replicas": 2, "restart_policy": {"delay": "2m"}}}

    out = survive({"app": app}, "--managers 1 --workers 1 --failure gone:w1")

    finding = out.findings["restart-delay", "app"]
    assert (out.code, finding["effect"].split()[0]) == (0, "degraded")
    assert finding["fixes"][0]["changes"][0]["change"].startswith(change)


def test_service_on_the_host_network_does_not_get_start_first(survive: Survive) -> None:
    networks = {"outside": {"external": True, "name": "host"}}

    out = survive({"dns": {**STATELESS, "networks": ["outside"]}}, "--failure update --fix fix.yml", networks=networks)

    assert ("stop-first", "dns") in out.findings
    assert "start-first" not in Path("fix.yml").read_text()
