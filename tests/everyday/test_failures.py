"""Containers that hang, memory that runs out, registries that deny pulls, releases that crash late."""

from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, seed
from hypothesis import strategies as st

import swarmsim
from swarmsim.api.health import Health, HealthProbes, first_verdict
from swarmsim.api.specs import HealthConfig
from swarmsim.trace.events import ContainerFailing, ContainerHealthChanged, OutOfMemory, PullDenied
from .world import SHIPPED, on, page, run, service, serving, times, verdict

CHECK = {"healthcheck": {"test": ["CMD", "probe"], "interval": "5s", "retries": 3}}


@pytest.mark.slow
@pytest.mark.parametrize("file", sorted(SHIPPED.glob("*.yaml")), ids=lambda file: file.stem)
def test_shipped_scenarios_pass(file: Path) -> None:
    assert swarmsim.run(str(file), gossip=False).passed


# ---- health ----
@seed(1)
@given(st.integers(1, 9), st.integers(0, 30), st.integers(1, 9), st.integers(1, 4), st.integers(0, 60))
def test_single_probes_agree_with_the_computed_verdict(
    interval: int, start_period: int, start_interval: int, retries: int, able: int
) -> None:
    check = HealthConfig(("CMD",), interval, None, start_period, start_interval, retries)
    after, health = first_verdict(check, able)

    assert HealthProbes.at_age(check, able, after).health is Health.STARTING
    assert HealthProbes.at_age(check, able, after + 1).health is health


def checked(**keys: Any) -> dict[str, Any]:
    return {"healthcheck": CHECK["healthcheck"] | keys}


@pytest.mark.parametrize(("keys", "timeout"), [({}, 30), ({"timeout": "1s"}, 1), ({"timeout": "10m"}, 600)])
def test_a_hung_container_is_replaced_when_its_third_probe_has_timed_out(keys: dict[str, str], timeout: int) -> None:
    result = run({"web": service(more=checked(**keys))}, {"at": "20s", "unhealthy": "web"})

    healthy = times(result, ContainerHealthChanged, health="healthy")[0]
    assert times(result, ContainerHealthChanged, health="unhealthy") == [pytest.approx(healthy + 25 + 3 * timeout)]
    assert (serving(result, "web", 19), serving(result, "web", 20), serving(result, "web")) == (1, 0, 1)
    assert result.passed


@pytest.mark.parametrize(("length", "is_replaced"), [("34s", False), ("36s", True)])
def test_a_waiting_probe_passes_if_the_hang_ends_before_its_timeout(length: str, is_replaced: bool) -> None:
    result = run({"web": service(more=checked(retries=1))}, {"at": "steady + 100ms", "unhealthy": "web", "for": length})

    assert bool(times(result, ContainerHealthChanged, health="unhealthy")) == is_replaced


def test_a_waiting_probe_is_answered_as_soon_as_the_hang_ends() -> None:
    result = run({"web": service(more=CHECK, pull="0s")}, {"at": "2s", "unhealthy": "web", "for": "15s"})

    assert times(result, ContainerHealthChanged, health="healthy") == [17]


def test_a_probe_that_begins_in_the_start_period_does_not_count_although_it_ends_later() -> None:
    web = service(more=checked(start_period="10s", interval="7s", timeout="20s", retries=1), pull="0s")
    result = run({"web": web}, {"at": "2s", "unhealthy": "web"})

    started = times(result, ContainerHealthChanged, health="starting")[0]
    assert times(result, ContainerHealthChanged, health="unhealthy") == [pytest.approx(started + 5 + 20 + 7 + 20)]


def test_probes_fail_at_once_if_only_a_needed_service_is_missing() -> None:
    services = {"db": service(), "web": service(more=CHECK, needs={"db": "unhealthy"})}
    result = run(services, {"at": "20s", "scale": "db", "replicas": 0}, duration="60s")

    lost = next(at for at in times(result, ContainerFailing) if at >= 20)
    assert 10 < times(result, ContainerHealthChanged, health="unhealthy")[0] - lost <= 15


@pytest.mark.slow
@seed(1)
@given(st.lists(st.integers(1, 40), min_size=5, max_size=5), st.integers(1, 3))
def test_a_hang_is_noticed_within_the_time_that_the_bounds_allow(seconds: list[int], retries: int) -> None:
    keys = ("interval", "timeout", "start_period", "start_interval", "at")
    check = {key: f"{value}s" for key, value in zip(keys, seconds, strict=True)}
    hang = {"at": check.pop("at"), "unhealthy": "web"}
    result = run({"web": service(more=checked(**check, retries=retries), pull="0s")}, hang, cluster={"managers": 1})

    [failing] = result.trace.of(ContainerFailing)
    [noticed] = times(result, ContainerHealthChanged, health="unhealthy")
    assert noticed <= (failing.at + failing.event.within) / 1e6
    assert result.passed


def test_short_hang_is_not_detected_by_the_health_check() -> None:
    result = run({"web": service(more=CHECK)}, {"at": "20s", "unhealthy": "web", "for": "9s"})

    assert not times(result, ContainerHealthChanged, health="unhealthy")
    assert (serving(result, "web", 28), serving(result, "web", 29)) == (0, 1)


def test_temporary_hang_is_not_blamed_for_a_task_that_a_partition_ended() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1, "nodes": {"m1": {"availability": "drain"}}},
        services={"web": {"image": "web:1", "deploy": {"restart_policy": {"condition": "none"}}}},
        timeline=[{"at": "10s", "partition": "w1", "for": "60s"}, {"at": "11s", "unhealthy": "web", "for": "40s"}],
    )

    assert [verdict.state for verdict in swarmsim.run(scenario).verdicts if verdict.name == "applications"] == ["PASS"]


def test_a_hang_without_a_health_check_is_never_repaired() -> None:
    result = run({"web": service()}, {"at": "20s", "unhealthy": "web"})

    assert verdict(result, "convergence").passed
    assert verdict(result).state == "FAIL"
    assert "no health check will notice" in page(result)


def test_a_run_that_ends_before_a_hang_can_be_noticed_is_unknown() -> None:
    assert (
        verdict(run({"web": service(more=CHECK)}, {"at": "20s", "unhealthy": "web"}, duration="25s")).state == "UNKNOWN"
    )


# ---- memory ----
def limited(size: str, **deploy: Any) -> dict[str, Any]:
    return {"resources": {"limits": {"memory": size}}, **deploy}


def killed(result: swarmsim.Result) -> list[tuple[str, str]]:
    return [(r.event.service, r.event.scope) for r in result.trace.of(OutOfMemory)]


@pytest.mark.parametrize(("deploy", "scope"), [(limited("1G"), "limit"), ({}, "node")])
def test_a_leak_ends_at_the_limit_or_else_when_the_node_is_full(deploy: dict[str, Any], scope: str) -> None:
    result = run({"web": service(deploy)}, {"at": "10s", "oom": "web"})

    assert killed(result) == [("web", scope)]
    assert result.passed


def test_a_container_that_needs_more_than_its_limit_never_stays_up() -> None:
    result = run({"web": service(limited("1G"), memory="2G")})

    assert len(killed(result)) > 1
    assert verdict(result).state == "FAIL"


@pytest.mark.parametrize(("usage", "expected"), [({}, set()), ({"memory": "300M"}, {("api", "limit")})])
def test_only_declared_usage_and_no_reservation_exceeds_a_limit(usage: dict[str, str], expected: set[Any]) -> None:
    resources = {"limits": {"memory": "256M"}, "reservations": {"memory": "512M"}}
    services = {"other": service(memory="10M"), "api": service({"resources": resources}, **usage)}

    result = run(services, {"at": "10s", "memory": "m1", "free": "1G"}, cluster={"managers": 1}, duration="30s")

    assert set(killed(result)) == expected


def test_a_full_node_kills_its_largest_container_until_memory_is_back() -> None:
    services = {"small": service(on("w1"), memory="1G"), "large": service(on("w1"), memory="3G")}
    result = run(services, {"at": "10s", "memory": "w1", "free": "2G", "for": "20s"})

    assert set(killed(result)) == {("large", "node")}
    assert (serving(result, "large", 29), serving(result, "large")) == (0, 1)
    assert result.passed


def test_node_memory_size_decides_whether_containers_are_killed() -> None:
    services = {"web": service({"replicas": 2}, memory="3G")}

    assert not killed(run(services, cluster={"managers": 1}))
    assert killed(run(services, cluster={"managers": 1, "defaults": {"memory": "4GiB"}}))


def test_limits_that_exceed_a_node_get_a_warning() -> None:
    services, cluster = {"jvm": service(limited("3G", replicas=4))}, {"managers": 1, "workers": 1}
    larger = {"at": "10s", "update": "jvm", "deploy": limited("5G")}

    assert "memory limits" not in page(run(services, cluster=cluster))
    assert "on m1 add up to 12GiB, and it has 8GiB" in page(
        run(services, {"at": "10s", "crash": "w1"}, cluster=cluster)
    )
    assert "add up to 10GiB" in page(run(services, larger, cluster=cluster))


# ---- registry ----
PRIVATE = {"managers": 1, "workers": 2, "private_images": "app"}
LOGGED_IN = {"at": "0s", "create": "web", "with_registry_auth": True}


def test_a_private_image_needs_credentials() -> None:
    denied = run({"web": service()}, cluster=PRIVATE)

    assert serving(denied, "web") == 0 and not denied.passed
    assert "no credentials" in page(denied)
    assert serving(run({"web": service()}, LOGGED_IN, cluster=PRIVATE), "web") == 1


def test_a_node_that_has_the_image_needs_no_registry() -> None:
    cluster = {**PRIVATE, "nodes": {"w1": {"images": "app:1"}}}
    result = run({"web": service({"mode": "global"})}, cluster=cluster, duration="20s")

    assert [container.node for container in result.cluster.containers("web")] == ["w1"]


def test_an_update_keeps_the_credentials_of_the_service() -> None:
    result = run({"web": service()}, LOGGED_IN, {"at": "10s", "update": "web", "image": "app:2"}, cluster=PRIVATE)

    assert result.passed and not times(result, PullDenied)


def test_expired_credentials_stop_a_task_from_moving_but_not_from_restarting_in_place() -> None:
    expired = {"at": "10s", "registry": "nodes", "is": "unauthorized"}

    def after(entry: dict[str, Any], deploy: dict[str, Any]) -> int:
        result = run({"web": service(deploy)}, LOGGED_IN, expired, {"at": "20s", **entry}, duration="40s")
        return serving(result, "web")

    assert after({"kill": "web"}, on("w1")) == 1
    assert after({"drain": "node running web.1"}, {}) == 0


# ---- releases ----
def release(config: dict[str, Any], duration: str, **sim: Any) -> swarmsim.Result:
    update = {"at": "10s", "update": "app", "image": "app:2", "x-sim": sim}
    return run({"app": service({"replicas": 2, "update_config": config})}, update, duration=duration)


def test_a_release_that_crashes_after_monitor_fails_the_run() -> None:
    result = release({"failure_action": "rollback"}, "3m", run="40s", exit=1)

    assert result.state == "FAIL"
    assert "only for `monitor` (5s)" in verdict(result).seen


def test_release_passes_if_it_is_rolled_back_but_not_if_it_keeps_exiting_cleanly() -> None:
    assert release({"failure_action": "rollback", "monitor": "1m"}, "4m", run="40s", exit=1).passed
    assert release({}, "3m", run="40s", exit=0).state == "FAIL"


def test_a_run_that_ends_before_the_release_exits_is_unknown() -> None:
    assert release({}, "2m", run="10m", exit=1).state == "UNKNOWN"


def test_the_verdict_does_not_call_containers_working_that_never_started() -> None:
    denied = run({"web": service()}, cluster=PRIVATE, duration="20s")
    recovered = run({"web": service(more=CHECK)}, {"at": "20s", "unhealthy": "web"})

    assert verdict(denied).seen.startswith("no container runs at the end")
    assert not denied.passed
    assert verdict(recovered).seen == "no running container fails its requests at the end"
