"""`plan` starts from the state in which the swarm is, and passes no limit for a service that is or goes down."""

from typing import Any

import pytest

from .conftest import Answer, Ask
from .dumps import (
    BAD,
    CRASHES,
    DATABASE,
    GOOD,
    LABELLED,
    PACED,
    W1_OFF,
    Services,
    on,
    reserving,
    rewrite,
    save_dump,
    write_stack,
)

LIMIT = "--max-downtime 30s"


def plan(ask: Ask, services: Services, options: str = "") -> Answer:
    write_stack("new.yml", services, with_x_sim=False)
    return ask(f"plan new.yml --from dump.json --stack shop --jobs 1 {options} --json")


@pytest.mark.parametrize("failure", [CRASHES, {"fail": "pull"}])
def test_a_deploy_that_resumes_a_paused_update_takes_the_last_replica_down(ask: Ask, failure: Any) -> None:
    bad = {**BAD, "app": {**BAD["app"], "x-sim": failure}}
    save_dump(GOOD, bad)

    ran = plan(ask, {**bad, "proxy": {"deploy": {"labels": {"team": "a"}}}}, LIMIT)

    assert ran.text.startswith("Now: app 1/2, update paused.")
    assert (ran.code, ran.data["services"]["app"]["down"]) == (1, None)
    assert "from 1/2 to 0/2, for good" in ran.text
    assert ran.data["undo"] == ["docker service rollback shop_proxy"], "a rollback of app would return to the bad spec"


def test_going_back_to_the_spec_that_runs_keeps_its_replica(ask: Ask) -> None:
    save_dump(GOOD, BAD)

    ran = plan(ask, GOOD, LIMIT)

    assert (ran.code, ran.rules("warning"), ran.data["services"]["app"]["down"]) == (0, [], 0)
    assert "1 container restarts" in ran.text


def test_a_new_image_is_assumed_to_cure_and_the_alternative_is_named(ask: Ask) -> None:
    save_dump(GOOD, BAD)

    ran = plan(ask, {**GOOD, "app": {"image": "app:3", "deploy": PACED}}, f"{LIMIT} --seeds 1..4")

    assert (ran.code, ran.rules("warning")) == (0, ["no-start"])
    assert "If the new spec fails too, it goes down for good." in ran.text


@pytest.mark.parametrize(("options", "code"), [(LIMIT, 1), ("", 0)])
def test_no_limit_is_passed_on_the_hope_that_the_failing_image_works(ask: Ask, options: str, code: int) -> None:
    save_dump(GOOD, BAD)
    deploy = {**PACED, "update_config": {"failure_action": "continue"}}

    assert (
        plan(ask, {**BAD, "app": {"image": "app:bad", "environment": ["LOG=1"], "deploy": deploy}}, options).code
        == code
    )


@pytest.mark.parametrize("stage", ["pull", "start"])
def test_a_variable_does_not_cure_a_failure_before_the_program_runs(ask: Ask, stage: str) -> None:
    save_dump({"app": {"x-sim": {"fail": stage}}})

    ran = plan(ask, {"app": {"environment": ["LOG=1"]}})

    assert ran.code == 1
    assert "has already failed here" in ran.text


def test_a_spec_that_was_rolled_back_is_expected_to_fail_again(ask: Ask) -> None:
    deploy = {"update_config": {"order": "start-first", "failure_action": "rollback"}}
    bad = {"api": {"image": "api:2", "deploy": deploy, "x-sim": CRASHES}}
    save_dump({"api": {"deploy": deploy}}, bad)

    assert "api gets a spec with api:2 that has already failed here" in plan(ask, bad).text
    assert plan(ask, {"api": {"image": "api:3", "deploy": deploy}}, LIMIT).data["findings"] == []


DOWN = {
    "given up": {"deploy": {"restart_policy": {"max_attempts": 2}}, "x-sim": CRASHES},
    "unhealthy": {"healthcheck": {"test": "true", "interval": "3s"}, "x-sim": {"health": "1h", "stop_exit": 0}},
    "pending": reserving("64g"),
    "exited with 0": {"deploy": {"restart_policy": {"condition": "on-failure"}}, "x-sim": {"run": "5s"}},
}


@pytest.mark.parametrize("state", DOWN)
def test_a_service_that_is_down_gets_a_warning_and_passes_no_limit(ask: Ask, state: str) -> None:
    services = {"mailer": DOWN[state], "web": {}}
    save_dump(services, after="70s")

    without_limit, with_limit = plan(ask, services), plan(ask, services, LIMIT)

    rule = "no-start" if state in ("given up", "unhealthy") else "already-broken"
    assert (without_limit.code, without_limit.rules("warning")) == (0, [rule])
    assert "mailer is at 0/1 now, and it stays down after this deploy" in without_limit.text
    assert (with_limit.code, with_limit.rules("error")) == (1, ["downtime"])


@pytest.mark.parametrize("policy", [{"condition": "none"}, {"delay": "1h"}])
def test_a_service_that_is_meant_to_end_is_not_down(ask: Ask, policy: Any) -> None:
    services = {"tidy": {"deploy": {"restart_policy": policy}, "x-sim": {"run": "5s"}}, "web": {}}
    save_dump(services)

    ran = plan(ask, services, LIMIT)

    assert (ran.code, [each["rule"] for each in ran.data["findings"]]) == (0, ["client-waits"])
    assert "forever for tidy" in ran.data["docker_client"]


def test_a_sick_service_of_another_stack_does_not_fail_the_plan(ask: Ask) -> None:
    save_dump({"app": {"x-sim": CRASHES}})
    write_stack("new.yml", {"blog": {}})

    ran = ask(f"plan new.yml --from dump.json --stack blog {LIMIT} --jobs 1")

    assert ran.code == 0
    assert ran.text.startswith("Now: shop_app 0/1, failing.")


def test_moving_a_database_off_its_lost_node_loses_the_data(ask: Ask) -> None:
    save_dump({"db": DATABASE}, cluster=LABELLED, timeline=W1_OFF)

    assert "empty-volume" in plan(ask, {"db": {**DATABASE, **on()}}).rules("error")


def test_stop_first_alone_may_leave_the_waiting_task_pending(ask: Ask) -> None:
    def index(image: str, order: str) -> Services:
        return {"index": {"image": image, **reserving("5g", update_config={"order": order})}}

    save_dump(index("index:7", "start-first"), index("index:8", "start-first"), cluster={"managers": 1})

    assert plan(ask, index("index:8", "stop-first")).rules("error") == ["update-stuck"]


def test_an_undone_change_may_come_from_the_last_deploy(ask: Ask) -> None:
    save_dump({"web": {}}, {"web": {"deploy": {"labels": {"team": "a"}}}})

    assert "or from the last deploy" in plan(ask, {"web": {}}).text


def test_the_data_is_where_the_service_last_worked_and_not_where_it_crashed(ask: Ask) -> None:
    old = {**DATABASE, **on("node.hostname == w1")}
    crashing = {**DATABASE, **on("node.hostname == w2"), "command": "--bad", "x-sim": CRASHES}
    save_dump({"db": old}, {"db": crashing}, after="23s")

    assert "empty-volume" not in plan(ask, {"db": old}).rules("error")
    assert "empty-volume" in plan(ask, {"db": {**DATABASE, **on("node.hostname == m1")}}).rules("error")


def test_data_on_a_removed_node_is_not_forgotten(ask: Ask) -> None:
    objects = save_dump({"db": DATABASE}, cluster=LABELLED, timeline=W1_OFF)
    rewrite({**objects, "nodes": [node for node in objects["nodes"] if node["Description"]["Hostname"] != "w1"]})

    assert "empty-volume" in plan(ask, {"db": {**DATABASE, **on("node.hostname == w2")}}).rules("warning")


@pytest.mark.parametrize("kept", [("shutdown", "running"), ()], ids=["without the successor", "without tasks"])
def test_no_limit_is_passed_because_the_dump_lacks_the_failing_task(ask: Ask, kept: tuple[str, ...]) -> None:
    objects = save_dump(GOOD, BAD)
    rewrite({**objects, "tasks": [task for task in objects["tasks"] if task["DesiredState"] in kept]})

    assert plan(ask, {**BAD, "proxy": {"deploy": {"labels": {"team": "a"}}}}, LIMIT).code == 1


def test_a_global_service_keeps_its_old_task_on_a_paused_node(ask: Ask) -> None:
    save_dump({"agent": on(mode="global")}, timeline=[{"at": "10s", "pause": "w1"}])

    assert "the old task of agent stays on w1" in plan(ask, {"agent": {"image": "agent:2", **on(mode="global")}}).text


def test_no_node_is_chosen_for_a_pin_if_two_have_a_copy_of_the_data(ask: Ask) -> None:
    database = {**DATABASE, **on(), "x-sim": {"starts_on": ["w1"]}}
    save_dump({"db": database}, timeline=[{"at": "10s", "crash": "w1", "for": "40s"}], after="90s")

    ran = plan(ask, {"db": {**database, "environment": ["LOG=1"]}})

    assert "shows which NODE that is" in ran.text
