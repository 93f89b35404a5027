"""What a deploy does although Docker reports nothing: updates that stop, routes that end, changes without effect."""

from pathlib import Path
from typing import Any

import pytest

from .conftest import ONE_NODE, PlanChange, PlanFiles, Planned, write
from .test_starting_points import commit, dump, spec


def found(planned: Planned) -> list[tuple[str, str, str]]:
    return [(each["level"], each["rule"], each["basis"]) for each in planned.data["findings"]]


# ---- one-off tasks ------------------------------------------------------------------------------------------

ROLLBACK = {"failure_action": "rollback"}


@pytest.mark.parametrize(
    ("behaviour", "update", "expected"),
    [
        ({"run": "2s"}, {}, [("warning", "one-off-update", "simulated")]),
        ({"run": "2s"}, ROLLBACK, [("error", "one-off-update", "simulated")]),
        ({}, {}, [("warning", "one-off-update", "not-known")]),
        ({}, ROLLBACK, [("warning", "one-off-update", "not-known")]),
        ({"run": "20s"}, {"monitor": "30s"}, [("warning", "one-off-update", "simulated")]),
        ({"run": "20s"}, ROLLBACK, []),
        ({"run": "2s"}, {"failure_action": "continue"}, []),
        ({}, {"max_failure_ratio": 1}, []),
    ],
)
def test_an_update_stops_if_a_one_off_task_ends_within_monitor(
    plan: PlanChange, behaviour: dict[str, str], update: dict[str, Any], expected: list[Any]
) -> None:
    task = {"x-sim": behaviour, "deploy": {"restart_policy": {"condition": "none"}, "update_config": update}}
    planned = plan({"migrate": task}, {"migrate": task | {"image": "migrate:2"}})
    assert found(planned) == expected
    assert all("continue" in each["fixes"][0]["diff"][-1] for each in planned.data["findings"])
    assert planned.assumes("The new containers work") == all(basis != "simulated" for *_, basis in expected)
    assert not planned.assumes("failed update")


@pytest.mark.parametrize("deploy", [{"restart_policy": {"condition": "none"}}, {"mode": "replicated-job"}])
def test_a_task_that_is_meant_to_end_can_still_fail(plan: PlanChange, deploy: dict[str, Any]) -> None:
    old, new = {"migrate": {"deploy": deploy}}, {"migrate": {"image": "migrate:2", "deploy": deploy}}
    assert plan(old, new).rules() == []
    assert plan(old, new, f"{ONE_NODE} --fail-update migrate").rules() == ["no-start"]


def test_a_job_that_succeeds_at_a_later_attempt_has_not_failed(plan: PlanChange) -> None:
    job = {"x-sim": {"run": "8s", "needs": {"db": "exit"}}, "deploy": {"restart_policy": {"condition": "on-failure"}}}
    assert plan({}, {"db": {"x-sim": {"listen": "10s"}}, "migrate": job}).rules() == []


# ---- routes -------------------------------------------------------------------------------------------------

LOST = "entry-point-lost"
RULE = "traefik.http.routers.web.rule"
PORT = {"traefik.http.services.web.loadbalancer.server.port": "80"}
LABELS = {"traefik.enable": "true", RULE: "Host(`shop.example.com`)", **PORT}
SECOND_ROUTE = {"traefik.http.routers.api.rule": "Host(`api.example.com`)"}
SWARM = ["--providers.swarm.exposedbydefault=false"]
ERROR, WARNING, DOUBT = ("error", "catalogue"), ("warning", "catalogue"), ("warning", "not-known")


def routed(labels: dict[str, str], /, **keys: Any) -> dict[str, Any]:
    return {"deploy": {"labels": labels, "update_config": {"order": "start-first"}}, **keys}


@pytest.mark.parametrize(
    ("options", "old", "new", "expected"),
    [
        (SWARM, routed(LABELS), routed({}, labels=LABELS), [ERROR]),
        (["--providers.docker.swarmMode"], routed(LABELS), routed({}, labels=LABELS), [ERROR]),
        ([], routed(LABELS), routed({}, labels=LABELS), [DOUBT]),
        ([*SWARM, "--providers.docker"], routed(LABELS), routed({}, labels=LABELS), []),
        (SWARM, routed({}, labels=LABELS), routed(LABELS), []),
        (SWARM, routed(LABELS), routed({RULE: LABELS[RULE], **PORT}), [ERROR]),
        (["--providers.swarm"], routed(LABELS), routed({RULE: LABELS[RULE], **PORT}), []),
        (SWARM, routed(LABELS), routed({}), [WARNING]),
        (SWARM, routed(LABELS), routed(LABELS | {"traefik.enable": "false"}), [WARNING]),
        (SWARM, routed(LABELS | SECOND_ROUTE), routed(LABELS), [WARNING]),
        (SWARM, routed(LABELS), routed(LABELS | {RULE: "Host(`shop.example.org`)"}), [WARNING]),
        (SWARM, routed(LABELS), routed(LABELS | {RULE: f"Host(`example.com`) || {LABELS[RULE]}"}), []),
        (SWARM, routed(LABELS), routed(LABELS | {RULE: "Host(`example.com`, `shop.example.com`)"}), []),
        (SWARM, routed(LABELS), routed(LABELS | {RULE: f"{LABELS[RULE]} && !PathPrefix(`/api`)"}), []),
        (SWARM, routed(LABELS), routed(LABELS, networks=["back"]), [ERROR]),
    ],
)
def test_a_route_that_the_proxy_loses_is_said_to_end(
    plan: PlanChange, options: list[str], old: dict[str, Any], new: dict[str, Any], expected: list[Any]
) -> None:
    proxy = {
        "image": "traefik:v2.11" if "swarmMode" in str(options) else "traefik:v3.8",
        "command": options,
        "ports": ["80:80"],
        "volumes": ["/run/docker.sock:/run/docker.sock"],
    }
    planned = plan({"proxy": proxy, "web": old}, {"proxy": proxy, "web": new}, networks={"back": {}})
    assert [(level, basis) for level, rule, basis in found(planned) if rule in ("no-route", LOST)] == expected
    assert not expected or "lbswarm" not in planned.text


def test_a_route_that_another_service_takes_over_does_not_end(plan: PlanChange) -> None:
    old = {"web": routed(LABELS), "api": {}}
    assert found(plan(old, {"web": routed({}), "api": routed(LABELS)})) == []
    assert plan(old, {"api": {}}, f"{ONE_NODE} --prune").rules("warning") == [LOST]
    assert plan(old, {"api": {}}).rules("warning") == ["orphaned"]


def test_a_route_on_a_real_swarm_can_end(plan_files: PlanFiles) -> None:
    start = dump(spec(Labels=LABELS))
    assert LOST not in plan_files(f"{write('site.yml', {'web': routed(LABELS)})} {start}").rules("warning")
    assert plan_files(f"{write('site.yml', {'web': {'labels': LABELS}})} {start}").rules("warning") == [LOST]


def test_a_route_that_ends_shows_no_value_of_a_variable(plan: PlanChange) -> None:
    planned = plan(
        {"web": routed({RULE: "${RULE}"})}, {"web": routed({})}, f"{ONE_NODE} --env RULE=Host(`hidden.example`)"
    )
    assert planned.rules("warning") == [LOST]
    assert "hidden.example" not in planned.text + str(planned.data["findings"])


# ---- changes that Docker does not apply ---------------------------------------------------------------------

IGNORED = [("warning", "ignored", "docker")]


def mounting(folder: str, source: str, content: str, image: str = "web:1") -> str:
    Path(folder, "conf").mkdir(parents=True, exist_ok=True)
    Path(folder, "conf/web.conf").write_text(content)
    return write(f"{folder}/site.yml", {"web": {"image": image, "volumes": [f"{source}:/etc/web:ro"]}})


@pytest.mark.parametrize("source", ["./conf/web.conf", "./conf", "."])
@pytest.mark.parametrize("start", ["--from old/site.yml", "--from-git HEAD"])
def test_an_edited_file_behind_a_bind_mount_restarts_nothing(plan_files: PlanFiles, source: str, start: str) -> None:
    mounting("old", source, "one")
    options = f"{mounting('new', source, 'one')} {start} {ONE_NODE}"
    commit("new")
    assert found(plan_files(options)) == []
    mounting("new", source, "three")
    assert found(plan_files(options)) == IGNORED
    mounting("new", source, "three", image="web:2")
    assert found(plan_files(options)) == []


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ({"ports": ["80:80"]}, {"ports": ["127.0.0.1:80:80"]}, IGNORED),
        ({"ports": ["80:80"]}, {"ports": ["0.0.0.0:80:80"]}, []),
        ({"ports": ["127.0.0.1:80:80"]}, {"ports": ["127.0.0.1:80:80"]}, []),
        ({"networks": {"back": None}}, {"networks": {"back": {"ipv4_address": "10.0.1.9"}}}, IGNORED),
        ({"deploy": {"replicas": 3}}, {"deploy": {"replicas": 3, "placement": {"max_replicas_per_node": 1}}}, IGNORED),
        ({"deploy": {"replicas": 3}}, {"deploy": {"replicas": 3, "placement": {"max_replicas_per_node": 3}}}, []),
        (
            {"deploy": {"replicas": 2}},
            {"deploy": {"replicas": 2, "placement": {"preferences": [{"spread": "node.id"}]}}},
            IGNORED,
        ),
    ],
)
def test_a_setting_that_does_not_reach_the_running_tasks_is_reported(
    plan: PlanChange, old: dict[str, Any], new: dict[str, Any], expected: list[Any]
) -> None:
    assert found(plan({"web": old}, {"web": new}, "--managers 1 --workers 2", networks={"back": {}})) == expected
