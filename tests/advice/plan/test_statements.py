"""A plan gives whole figures, and marks what it only assumes."""

from typing import Any

import pytest

from tests.advice.plan.conftest import ONE_NODE, PlanChange, on

NODES = "--managers 1 --workers 2"
NEXT = {"image": "web:2"}


def test_a_rolling_update_has_its_total_time_degraded(plan: PlanChange) -> None:
    web = {"deploy": {"replicas": 6, "update_config": {"delay": "2s"}}, "x-sim": {"start": "5s"}}

    planned = plan({"web": web}, {"web": web | NEXT})

    times = planned.data["services"]["web"]
    assert times["degraded"] < 10 and times["total_degraded"] > 30
    assert f"degraded for {times['total_degraded']:.1f} s in total, {times['degraded']:.1f} s at a time" in planned.text


@pytest.mark.parametrize(
    ("old", "new", "text"),
    [
        (1, 3, "1 container restarts, and 2 are added;"),
        (3, 2, "2 containers restart, and 1 is removed;"),
        (2, 2, "2 containers restart;"),
    ],
)
def test_only_existing_containers_restart(plan: PlanChange, old: int, new: int, text: str) -> None:
    assert text in plan({"web": on(replicas=old)}, {"web": on(replicas=new) | NEXT}).text


@pytest.mark.parametrize(
    ("change", "is_assumed"),
    [
        (on(replicas=3) | NEXT, True),
        (on(replicas=3), True),
        (on("node.hostname == w1"), True),
        (NEXT, False),
        (on(replicas=3) | {"x-sim": {"shared": "/etc/certs"}}, False),
    ],
)
def test_a_host_path_on_a_new_node_is_an_assumption(plan: PlanChange, change: Any, is_assumed: bool) -> None:
    web = {"volumes": ["/etc/certs:/certs:ro"]} | on("node.role == manager")

    assert ("new tasks have /etc/certs" in plan({"web": web}, {"web": web | change}, NODES).text) is is_assumed


@pytest.mark.parametrize(("keys", "is_guess"), [({"depends_on": ["api"]}, True), ({"x-sim": {"needs": "api"}}, False)])
def test_a_guessed_dependency_is_marked_where_it_is_used(plan: PlanChange, keys: Any, is_guess: bool) -> None:
    web = {"ports": ["80:80"], **keys}

    planned = plan({"web": web, "api": {}}, {"web": web, "api": {"image": "api:2"}}, ONE_NODE)

    assert "port 80 down" in planned.text
    assert ("(assuming that it needs api)" in planned.text) is is_guess


@pytest.mark.parametrize(("spread", "is_read"), [("node.id", False), ("zone", False), ("Engine.labels.os", True)])
def test_docker_spreads_only_over_labels(plan: PlanChange, spread: str, is_read: bool) -> None:
    new = {"deploy": {"replicas": 3, "placement": {"preferences": [{"spread": spread}]}}}

    text = plan({"web": {"deploy": {"replicas": 3}}}, {"web": new}, NODES).text

    assert ("only when it places a new task" in text, "never applies it" in text) == (is_read, not is_read)


@pytest.mark.parametrize(
    ("image", "old", "new", "fails"),
    [
        ("mongo", "7", "8", True),
        ("mongo", "7.0", "8.3", True),
        ("mongo", "7", "8.0", False),
        ("mongo", "8.0", "8", False),
        ("mongo", "8.0", "8.3", False),
        ("mongo", "8.2", "8.3", False),
        ("nextcloud", "29", "31-apache", True),
        ("nextcloud", "29", "30", False),
    ],
)
def test_only_an_optional_series_can_be_skipped(plan: PlanChange, image: str, old: str, new: str, fails: bool) -> None:
    folder = {"mongo": "/data/db", "nextcloud": "/var/www/html"}[image]
    before, after = ({"app": {"image": f"{image}:{tag}", "volumes": [f"rows:{folder}"]}} for tag in (old, new))

    assert plan(before, after).rules() == ["no-start"] * fails
