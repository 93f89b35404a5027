"""A warning or a piece of advice is given only where it fits what the service is."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from tests.survive.conftest import Survive, on

SMALL = "--managers 1 --workers 2 --node m1:availability=drain"


def pinned(image: str, node: str = "w1", source: str = "store", **keys: Any) -> dict[str, Any]:
    return {"image": image, "volumes": [f"{source}:/data"], **on(f"node.hostname == {node}"), **keys}


@pytest.mark.parametrize(("options", "code"), [("", 0), ("--within 1s", 1)])
def test_the_short_outage_of_a_scheduler_is_a_finding_only_if_it_fails(
    options: str, code: int, survive: Survive
) -> None:
    found = survive({"beat": {}}, f"{SMALL} --failure update --failure drain {options}")

    assert (found.code, {cause for cause, _ in found.hits}) == (code, {"one-replica", "stop-first"} if code else set())
    assert found.impact("update", "beat")["down"] > 1


@pytest.mark.slow
def test_a_short_monitor_warns_only_with_a_rollback_and_is_fixed_with_it(survive: Survive) -> None:
    stack = {"plain": {}, "careful": {"deploy": {"update_config": {"failure_action": "rollback"}}}}

    found = survive(stack, "--managers 1 --workers 0 --fix fix.yml")

    assert [name for cause, name in found.hits if cause == "short-monitor"] == ["careful"]
    assert Path("fix.yml").read_text().count("monitor: 90s") == 2


def test_a_database_that_locks_its_files_has_no_stale_writer_on_its_node(survive: Survive) -> None:
    stack = {"a": pinned("mongo"), "b": pinned("postgres", source="/srv/b")}

    found = survive(stack, f"{SMALL} --failure isolate:w1")

    assert [name for cause, name in found.hits if cause == "stale-writer"] == ["b"]


def test_an_application_with_its_own_database_warns_without_a_volume(survive: Survive) -> None:
    charts = {"image": "grafana/grafana", "volumes": ["store:/var/lib/grafana/plugins"]}

    found = survive({"charts": charts}, f"{SMALL} --failure update")

    assert (found.code, found.hits["empty-volume", "charts"]["effect"]) == (0, "has no volume for its data")


def test_the_advice_for_a_pinned_service_depends_on_where_else_its_data_is(survive: Survive) -> None:
    stack = {
        "primary": pinned("acme/postgres-primary"),
        "standby": pinned("acme/postgres-standby", "w2", environment={"PRIMARY_HOST": "primary"}),
        "billing": pinned("postgres", source="/srv/billing"),
        "wiki": pinned("wiki", source="/mnt/ceph/wiki"),
    }

    found = survive(stack, f"{SMALL} --failure gone:w1")

    advice = {name: str(hit["fixes"]) for (cause, name), hit in found.hits.items() if cause == "pinned"}
    assert found.code == 1
    assert "fail over" in advice["primary"]
    assert "use shared storage, remove the constraint" in advice["billing"]
    assert "shared: [/mnt/ceph/wiki]" in advice["wiki"]
    assert "standby needs" not in found.text


def test_the_finding_of_a_cluster_is_reported_once(survive: Survive) -> None:
    stack = {f"n{i}": {"x-sim": {"role": "member"}, "image": "ledger"} for i in (1, 2, 3)}

    found = survive(stack, f"{SMALL} --failure update --sarif out.sarif --fix fix.yml")

    assert [one["ruleId"] for one in json.loads(Path("out.sarif").read_text())["runs"][0]["results"]] == [
        "cluster-down"
    ]
    assert "also n" not in found.text
