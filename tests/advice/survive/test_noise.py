"""Warnings and advice are given only if they fit the kind of service."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

from tests.advice.survive.conftest import Survive, on

SMALL = "--managers 1 --workers 2 --node m1:availability=drain"


def pinned(image: str, node: str = "w1", source: str = "store", **keys: Any) -> dict[str, Any]:
    return {"image": image, "volumes": [f"{source}:/data"], **on(f"node.hostname == {node}"), **keys}


@pytest.mark.parametrize(("options", "code"), [("", 0), ("--within 1s", 1)])
def test_the_short_outage_of_a_scheduler_is_a_finding_only_if_it_fails(
    options: str, code: int, survive: Survive
) -> None:
    out = survive({"beat": {}}, f"{SMALL} --failure update --failure drain {options}")

    assert (out.code, {cause for cause, _ in out.findings}) == (code, {"one-replica", "stop-first"} if code else set())
    assert out.impact("update", "beat")["down"] > 1


def test_a_short_monitor_warns_only_with_a_rollback_and_is_fixed_with_it(survive: Survive) -> None:
    server = {"image": "nginx"}
    stack = {"plain": server, "careful": server | {"deploy": {"update_config": {"failure_action": "rollback"}}}}

    out = survive(stack, "--managers 1 --workers 0 --fix fix.yml")

    assert [name for cause, name in out.findings if cause == "short-monitor"] == ["careful"]
    assert Path("fix.yml").read_text().count("  monitor: 90s\n") == 2
    assert "also written: monitor: 90s for careful and plain (otherwise: no rollback after monitor ends)" in out.text


def test_database_that_locks_its_files_has_no_stale_writer_on_its_node(survive: Survive) -> None:
    stack = {"a": pinned("mongo"), "b": pinned("postgres", source="/srv/b")}

    out = survive(stack, f"{SMALL} --failure isolate:w1")

    assert [name for cause, name in out.findings if cause == "stale-writer"] == ["b"]


def test_an_application_with_its_own_database_warns_without_a_volume(survive: Survive) -> None:
    charts = {"image": "grafana/grafana", "volumes": ["store:/var/lib/grafana/plugins"]}

    out = survive({"charts": charts}, f"{SMALL} --failure update")

    assert (out.code, out.findings["empty-volume", "charts"]["effect"]) == (0, "has no volume for its data")


def test_the_advice_for_a_pinned_service_depends_on_where_else_its_data_is(survive: Survive) -> None:
    stack = {
        "primary": pinned("acme/postgres-primary"),
        "standby": pinned("acme/postgres-standby", "w2", environment={"PRIMARY_HOST": "primary"}),
        "billing": pinned("postgres", source="/srv/billing"),
        "wiki": pinned("wiki", source="/mnt/ceph/wiki"),
    }

    out = survive(stack, f"{SMALL} --failure gone:w1")

    advice = {name: str(finding["fixes"]) for (cause, name), finding in out.findings.items() if cause == "pinned"}
    assert "fail over" in advice["primary"]
    assert "use shared storage, remove the constraint" in advice["billing"]
    assert 'shared: ["/mnt/ceph/wiki"]' in advice["wiki"]
    assert "standby needs" not in out.text


def test_the_finding_of_a_cluster_is_reported_once(survive: Survive) -> None:
    stack = {f"n{i}": {"x-sim": {"role": "member"}, "image": "ledger"} for i in (1, 2, 3)}

    out = survive(stack, f"{SMALL} --failure update --sarif out.sarif --fix fix.yml")

    assert [entry["ruleId"] for entry in json.loads(Path("out.sarif").read_text())["runs"][0]["results"]] == [
        "cluster-down"
    ]
    assert "also n" not in out.text


def test_a_stale_writer_gets_no_fix_that_leaves_it_in_place(survive: Survive) -> None:
    out = survive({"index": {"volumes": ["nfs:/data"]}}, f"{SMALL} --failure isolate")

    [fix] = out.findings["stale-writer", "index"]["fixes"]
    assert "lock its data" in fix["changes"][0]["change"]


def test_one_line_finding_counts_its_manual_fixes(survive: Survive) -> None:
    stack = {"a": {"restart": "on-failure", "image": "nginx"}, "b": {"restart": "on-failure"}}

    assert re.findall(r"((?:manual )?fix) for", survive(stack, f"{SMALL} --failure clean-exit").text) == [
        "fix",
        "manual fix",
    ]


def test_a_fix_is_not_blamed_for_another_kind_of_failure(survive: Survive) -> None:
    volumes = {"part": {"driver": "san", "name": "part{{.Task.Slot}}"}}
    ledger = {"x-sim": {"role": "member"}, "volumes": ["part:/data"], **on("node.role == worker", replicas=3)}
    options = "--managers 3 --workers 3 --failure reboots --failure storage --fix fix.yml"

    out = survive({"ledger": ledger}, options, volumes=volumes)

    fix = out.findings["cluster-down", "ledger"]["fixes"][0]
    assert (fix["after"], fix["removes"]) == ("the quorum holds, except in storage", False)


def test_a_change_that_only_another_change_needs_is_explained(survive: Survive) -> None:
    # `monitor` matters only once the override has added a rollback.
    out = survive(
        {"app": {"image": "nginx"}},
        "--managers 1 --workers 0 --failure broken-image --failure late-crash --fix fix.yml",
    )

    reason = "monitor: 90s for app (otherwise: no rollback after monitor ends)"
    assert reason in out.text
    assert reason in Path("fix.yml").read_text()


@pytest.mark.parametrize(("limit", "count"), [("3G", 1), ("1G", 0)])
def test_limits_that_exceed_a_node_after_a_failure_are_one_warning(limit: str, count: int, survive: Survive) -> None:
    app = {"deploy": {"replicas": 2, "resources": {"limits": {"memory": limit}}}}

    out = survive({"app": app}, "--managers 1 --workers 1 --node m1..w1:memory=4GiB --failure gone:w1 --failure off:w1")

    warnings = [text for text in out.data["warnings"] if "add up to 6GiB, and it has 4GiB" in text]
    assert (out.code, len(warnings), len(out.data["warnings"])) == (0, count, count)


def test_two_databases_with_one_volume_get_no_fix_that_brings_them_together(survive: Survive) -> None:
    database = {"image": "postgres:16", "volumes": ["store:/var/lib/postgresql/data"]}

    out = survive({"orders": database, "users": database}, f"{SMALL} --failure gone:w1")

    [fixes] = (str(finding["fixes"]) for (cause, _), finding in out.findings.items() if cause == "empty-volume")
    assert "a volume of its own" in fixes
    assert "constraints" not in fixes and "shared storage" not in fixes
