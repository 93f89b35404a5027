"""What happens to each service, what Docker refuses, and what it ignores."""

from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

import swarmsim
from swarmsim.scenario.options.settings import merged
from swarmsim.trace.events import ContainerStarted
from tests.support import nightly
from .conftest import ONE_NODE, PlanChange, PlanFiles, on, write

#: A change, the key that the plan names, and the action.
CHANGES: list[tuple[dict[str, Any], str, str]] = [
    ({"image": "web:2"}, "image", "replaced"),
    ({"environment": {"A": "1"}}, "environment.A", "replaced"),
    ({"command": "serve"}, "command", "replaced"),
    ({"labels": {"team": "a"}}, "labels.team", "replaced"),
    ({"ports": [{"target": 80, "mode": "host"}]}, "ports", "replaced"),
    ({"dns": ["10.0.0.2"]}, "dns", "replaced"),
    ({"dns_search": []}, "dns", "replaced"),
    ({"logging": {"driver": "json-file"}}, "logging.driver", "replaced"),
    ({"stop_grace_period": "10s"}, "stop_grace_period", "replaced"),
    ({"restart": "on-failure"}, "deploy.restart_policy.condition", "replaced"),
    ({"deploy": {"endpoint_mode": "dnsrr"}}, "deploy.endpoint_mode", "replaced"),
    ({"deploy": {"resources": {"limits": {"memory": "64M"}}}}, "deploy.resources.limits.memory", "replaced"),
    ({"deploy": {"replicas": 2}}, "deploy.replicas", "updated"),
    ({"deploy": {"labels": {"team": "a"}}}, "deploy.labels.team", "updated"),
    ({"deploy": {"update_config": {"delay": "3s"}}}, "deploy.update_config.delay", "updated"),
    ({"deploy": {"rollback_config": {"order": "start-first"}}}, "deploy.rollback_config.order", "updated"),
    (on("node.role == manager"), "deploy.placement.constraints", "updated"),
    ({"depends_on": ["other"]}, "", "unchanged"),
    ({"environment": {}}, "", "unchanged"),
    ({"x-sim": {"listen": "1s"}}, "", "unchanged"),
]


@pytest.mark.parametrize(("keys", "key", "action"), CHANGES, ids=[str(keys) for keys, _, _ in CHANGES])
def test_a_key_decides_whether_the_containers_restart(plan: PlanChange, keys: Any, key: str, action: str) -> None:
    planned = plan({"web": {}, "other": {}}, {"web": keys, "other": {}})
    assert (planned.code, planned.actions) == (0, {"web": action, "other": "unchanged"})
    assert planned.keys("web") == ([key] if key else [])
    assert (planned.data["services"]["web"]["down"] > 0) == (action == "replaced")


@settings(
    max_examples=nightly.size(20, 40), suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow]
)
@given(st.lists(st.sampled_from(CHANGES), max_size=4), st.lists(st.sampled_from(CHANGES), max_size=2), st.booleans())
def test_a_service_is_replaced_exactly_when_a_deploy_step_replaces_its_task(
    plan: PlanChange, common: list[Any], changed: list[Any], is_undone: bool
) -> None:
    versions = [{"deploy": {"replicas": 1}}]
    for changes in (common, changed):
        versions.append(versions[-1])
        for keys, _, _ in changes:
            versions[-1] = merged(versions[-1], keys)
    old, new = versions[:0:-1] if is_undone else versions[1:]
    planned = plan({"web": old, "other": {}}, {"web": new, "other": {}})
    assert "not known" not in planned.text
    scenario = swarmsim.load("old.yml", stack="site", managers=1, workers=0, deploy="site.yml@30s")
    starts = [r for r in swarmsim.run(scenario).trace.of(ContainerStarted) if r.event.name == "site_web.1"]
    assert (planned.actions["web"] == "replaced") == (len(starts) > 1)


def test_a_changed_key_has_its_line(plan_files: PlanFiles) -> None:
    Path("old.yml").write_text("services:\n  web:\n    image: web:1\n")
    Path("site.yml").write_text("services:\n  web:\n    environment:\n      - A=1\n    image: web:2\n")
    changes = plan_files("site.yml --from old.yml").data["services"]["web"]["changes"]
    assert [(c["key"], c["file"], c["line"], c["old"], c["new"]) for c in changes] == [
        ("image", "site.yml", 5, "web:1", "web:2"),
        ("environment.A", "site.yml", 4, None, "…"),
    ]


@pytest.mark.parametrize(("options", "action"), [("", "orphaned"), ("--prune", "removed")])
def test_a_service_that_leaves_the_file_is_removed_only_with_prune(plan: PlanChange, options: str, action: str) -> None:
    planned = plan({"web": {}}, {"api": {}}, options)
    assert (planned.code, planned.actions) == (0, {"api": "created", "web": action})
    assert planned.rules("warning") == ([] if options else ["orphaned"])


def test_a_new_constraint_replaces_a_task_that_may_be_on_another_node(plan: PlanChange) -> None:
    planned = plan({"web": {}}, {"web": on("node.role == manager")}, "--managers 1 --workers 1")
    assert planned.actions["web"] == "replaced"
    assert planned.data["services"]["web"]["down"] > 0


def test_a_service_without_replicas_has_nothing_to_replace(plan: PlanChange) -> None:
    off = {"deploy": {"replicas": 0}}
    assert plan({"web": off}, {"web": {**off, "image": "web:2"}}).actions["web"] == "updated"


def test_a_job_runs_again_at_every_deploy(plan: PlanChange) -> None:
    job = {"migrate": {"deploy": {"mode": "replicated-job"}}}
    planned = plan(job, job)
    assert (planned.code, planned.actions["migrate"]) == (0, "replaced")


def test_override_files_apply_only_to_the_new_version(plan_files: PlanFiles) -> None:
    write("site.yml", {"web": {}})
    write("more.yml", {"web": {"image": "web:2"}})
    assert plan_files("-c site.yml -c more.yml --from site.yml").actions == {"web": "replaced"}
    assert plan_files("site.yml -c more.yml --from site.yml --from more.yml").actions == {"web": "unchanged"}


# ---- refusals -----------------------------------------------------------------------------------------------


def test_every_refused_service_is_listed_and_the_others_may_have_changed(plan: PlanChange) -> None:
    is_global = {"deploy": {"mode": "global"}}
    planned = plan({"a": {}, "b": {}, "web": {}}, {"a": is_global, "b": is_global, "web": {"image": "web:2"}})
    assert (planned.code, planned.actions) == (1, {"a": "unchanged", "b": "unchanged", "web": "replaced"})
    assert [error.endswith("service mode change is not allowed") for error in planned.data["refused"]] == [True, True]
    assert "web may already have changed" in planned.text


@pytest.mark.parametrize("section", ["secrets", "configs"])
def test_new_content_is_refused_after_the_prune_and_before_any_service(plan_files: PlanFiles, section: str) -> None:
    for file in ("one", "two"):
        Path(file).write_text(f"content {file}")
    write("old.yml", {"web": {section: ["c"]}, "gone": {}}, **{section: {"c": {"file": "one"}}})
    write("site.yml", {"web": {section: ["c"], "image": "web:2"}}, **{section: {"c": {"file": "two"}}})
    planned = plan_files("site.yml --from old.yml --prune")
    assert (planned.code, planned.actions) == (1, {"web": "unchanged", "gone": "removed"})
    assert planned.data["refused"][0].endswith("only updates to Labels are allowed")
    assert planned.data["findings"][0]["fixes"][0]["diff"][-1] == "+     name: site_c_v2"

    write("site.yml", {"web": {section: ["c"]}}, **{section: {"c": {"file": "two", "name": "site_c_v2"}}})
    planned = plan_files("site.yml --from old.yml --prune")
    assert (planned.code, planned.actions["web"]) == (0, "replaced")


def test_a_file_that_both_versions_read_is_named_as_an_assumption(plan: PlanChange) -> None:
    Path("key.txt").write_text("x")
    web = {"web": {"secrets": ["key"]}}
    assert plan(web, web, secrets={"key": {"file": "key.txt"}}).assumes("since the last deploy: key.txt")


@pytest.mark.parametrize("order", [("a", "b"), ("b", "a")])
def test_a_port_that_moves_between_services_is_refused_in_the_worst_order(plan: PlanChange, order: Any) -> None:
    port = {"ports": ["80:80"]}
    planned = plan({"a": port, "b": {}}, {name: port if name == "b" else {} for name in order}, "--seeds 1..2")
    assert planned.rules() == ["refused"]
    assert "port '80' is already in use by service 'site_a' as an ingress port" in planned.data["refused"][0]


@pytest.mark.parametrize(("options", "code"), [("", 1), ("--prune", 0)])
def test_a_renamed_service_gets_its_port_only_with_prune(plan: PlanChange, options: str, code: int) -> None:
    assert plan({"old": {"ports": ["80:80"]}}, {"new": {"ports": ["80:80"]}}, options).code == code


# ---- changes that Docker ignores ----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("keys", "top", "action"),
    [
        ({}, {"networks": {"back": {"attachable": True}}}, "unchanged"),
        ({}, {"networks": {"back": {"ipam": {"config": [{"subnet": "10.9.0.0/22"}]}}}}, "unchanged"),
        ({}, {"volumes": {"rows": {"labels": {"backup": "daily"}}}}, "replaced"),
        ({"privileged": True}, {}, "unchanged"),
    ],
)
def test_a_change_that_docker_ignores_is_a_warning(plan_files: PlanFiles, keys: Any, top: Any, action: str) -> None:
    web, networks = {"networks": ["back"], "volumes": ["rows:/data"], "container_name": "web"}, {"back": {}}
    write("old.yml", {"web": web}, networks=networks)
    write("site.yml", {"web": web | keys}, **{"networks": networks, **top})
    planned = plan_files(f"site.yml --from old.yml {ONE_NODE}")
    assert (planned.code, planned.actions["web"], planned.rules("warning")) == (0, action, ["ignored"])
    assert plan_files(f"old.yml --from old.yml {ONE_NODE}").data["findings"] == []


def test_a_stack_beside_it_provides_its_network_and_holds_its_port(plan: PlanChange) -> None:
    write("proxy.yml", {"proxy": {"ports": ["80:80"], "networks": ["edge"]}}, networks={"edge": {"name": "edge"}})
    web = {"networks": ["edge"], "x-sim": {"needs": "proxy_proxy"}}
    for port, errors in (("81:80", []), ("80:80", ["refused"])):
        new = {"web": web | {"ports": [port]}}
        planned = plan({"web": web}, new, "--with-stack proxy.yml", networks={"edge": {"external": True}})
        assert (planned.rules(), list(planned.actions)) == (errors, ["web"])
