"""A remedy states what else it starts, and is not blamed for what happens without it."""

import pytest

from .conftest import Answer, Ask
from .dumps import CRASHES, DATABASE, LABELLED, on, reserving, rewrite, save_dump, write_stack

ON_W1, LABEL = "node.hostname == w1", "node.labels.fast == true"
ROLLBACK = "docker service rollback shop_db"


def costs(answer: Answer, command: str) -> list[str]:
    [step] = (step for step in answer.problem["next"] if command in step["command"])
    return [cost["rule"] for cost in step["costs"]]


def test_a_node_on_which_a_database_has_only_crashed_does_not_have_its_data(ask: Ask) -> None:
    moved = DATABASE | on("node.hostname == w2") | {"image": "postgres:15.9", "x-sim": CRASHES}
    save_dump({"db": DATABASE | on(ON_W1)}, {"db": moved}, after="2m")

    ran = ask("why dump.json db --json")

    assert "data is on w2" not in ran.text
    assert ROLLBACK in ran.commands


@pytest.mark.parametrize("replicas", [1, 2])
def test_a_rollback_to_several_replicas_of_a_database_has_a_cost(ask: Ask, replicas: int) -> None:
    broken = DATABASE | on(ON_W1) | {"image": "postgres:15.9", "x-sim": CRASHES}
    save_dump({"db": DATABASE | on(ON_W1, replicas=replicas)}, {"db": broken})

    assert ("split-data" in costs(ask("why dump.json db --json"), ROLLBACK)) is (replicas == 2)


def test_scaling_a_database_down_to_its_running_replica_is_free(ask: Ask) -> None:
    placement = {"constraints": [ON_W1], "max_replicas_per_node": 1}
    save_dump({"db": DATABASE | {"deploy": {"replicas": 2, "placement": placement}}})

    assert costs(ask("why dump.json db --json"), "scale shop_db=1") == []


@pytest.mark.parametrize("replicas", [0, 1])
def test_starting_a_database_on_the_volume_of_a_running_one_has_a_cost(ask: Ask, replicas: int) -> None:
    save_dump({"db": DATABASE | on(LABEL), "old": DATABASE | on(ON_W1, replicas=replicas)})

    assert costs(ask("why dump.json db --json"), "--label-add") == ["two-writers"] * replicas


def test_a_label_that_lets_an_update_go_on_names_the_new_version(ask: Ask) -> None:
    save_dump({"app": on(ON_W1)}, {"app": on(ON_W1, LABEL) | {"image": "app:2"}})

    assert "New tasks run app:2 instead of app:1" in ask("why dump.json app").text


def test_the_failing_update_of_another_service_does_not_rule_a_remedy_out(ask: Ask) -> None:
    other = reserving("10M", replicas=4, update_config={"failure_action": "continue", "delay": "20s"})
    db, broken = reserving("10M"), {"image": "app:2", "x-sim": CRASHES}
    save_dump({"db": db, "other": other}, {"db": db | broken, "other": other | broken})

    assert ROLLBACK in ask("why dump.json db --json").commands


@pytest.mark.parametrize(
    ("folder", "old", "new", "is_at_risk"),
    [
        ("/var/lib/mysql", "mysql:8.0.36", "mysql:8.4.0", True),
        ("/var/www/html", "nextcloud:28", "nextcloud:29", True),
        ("/var/lib/mysql", "mysql:8.4.0", "mysql:8.4.1", False),
        ("/var/lib/postgresql/data", "postgres:16.3", "postgres:17.1", False),  # 17 refuses the files of 16
    ],
)
def test_going_back_has_a_cost_if_the_failed_version_may_have_converted_the_files(
    ask: Ask, folder: str, old: str, new: str, is_at_risk: bool
) -> None:
    db = {"image": old, "volumes": [f"data:{folder}"], **on(ON_W1)}
    save_dump({"db": db}, {"db": db | {"image": new, "x-sim": CRASHES}})

    answer = ask("why dump.json db --json")

    assert ("no-start" in costs(answer, ROLLBACK)) is is_at_risk
    assert ("assumes that it can open its data" in answer.text) is is_at_risk
    planned = ask(f"plan {write_stack('back.yml', {'db': db})} --from dump.json --stack shop")
    assert ("start on its old data" in planned.text) is is_at_risk


def test_a_version_that_never_started_has_converted_no_files(ask: Ask) -> None:
    db = {"image": "mysql:8.0.36", "volumes": ["data:/var/lib/mysql"], **on(ON_W1)}
    save_dump({"db": db}, {"db": db | {"image": "mysql:8.4.0", **on(ON_W1, LABEL)}})

    assert "no-start" not in costs(ask("why dump.json db --json"), ROLLBACK)


def test_a_paused_update_shows_the_failures_that_come_after_minutes(ask: Ask) -> None:
    deploy = {"update_config": {"monitor": "10m"}, "restart_policy": {"delay": "30s"}}
    leaking = {"image": "app:2", "deploy": deploy, "x-sim": {"run": "200s", "exit": 137}}
    save_dump({"app": {"deploy": deploy}}, {"app": leaking}, after="680s")  # in the third restart delay

    answer = ask("why dump.json app --json")

    assert answer.problem["code"] == "update-paused"
    assert "Its last 3 tasks have failed" in answer.text
    assert "only the status remains" not in answer.text


@pytest.mark.parametrize(("after", "is_offered"), [("450s", True), ("680s", False)], ids=["two", "three"])
def test_three_slow_failures_in_a_slot_rule_out_resuming_the_update(ask: Ask, after: str, is_offered: bool) -> None:
    """The dump is taken in a restart delay of the first slot, while the second has been running for minutes."""
    deploy = {"replicas": 6, "update_config": {"monitor": "10m", "delay": "50s"}, "restart_policy": {"delay": "30s"}}
    leaking = {"image": "app:2", "deploy": deploy, "x-sim": {"run": "200s", "exit": 137}}
    save_dump({"app": {"deploy": deploy}}, {"app": leaking}, after=after)

    answer = ask("why dump.json app --json")

    assert answer.problem["code"] == "update-paused"
    assert ("docker service update shop_app" in answer.commands) is is_offered


@pytest.mark.parametrize(
    ("folder", "old", "new", "is_named"),
    [
        ("/var/www/html", "nextcloud:29", "nextcloud:30", True),
        ("/var/lib/postgresql/data", "postgres:16.3", "postgres:17.1", False),
    ],
)
def test_a_version_that_only_crashed_can_be_the_writer_unless_it_refuses_the_files(
    ask: Ask, folder: str, old: str, new: str, is_named: bool
) -> None:
    db = {"image": old, "volumes": [f"data:{folder}"], **on(ON_W1, restart_policy={"delay": "50s"})}
    crashing = db | {"x-sim": CRASHES}
    save_dump({"db": db}, {"db": crashing | {"image": new}}, {"db": crashing | {"command": "serve"}}, after="15s")

    assert (f"probably written by {new}" in ask("why dump.json db").text) is is_named


def test_a_database_that_has_followed_its_label_to_another_node_is_in_the_overview(ask: Ask) -> None:
    labels = [("w2", "true"), ("w1", "false")]
    timeline = [{"at": "10s", "label": node, "labels": {"db": value}} for node, value in labels]
    save_dump({"db": DATABASE}, cluster=LABELLED, timeline=timeline)

    assert ask("why dump.json --json").problem["code"] == "data-left-behind"


def test_a_constraint_on_the_id_of_a_host_that_has_joined_again_names_that_host(ask: Ask) -> None:
    objects = save_dump({"db": on("node.id == old")})
    [node] = (node for node in objects["nodes"] if node["Description"]["Hostname"] == "w1")
    objects["nodes"].append(node | {"ID": "old", "Status": node["Status"] | {"State": "down"}})
    rewrite(objects)

    assert "the id that w1 had before it joined" in ask("why dump.json db --json").problem["cause"]


def test_the_crash_loop_of_another_service_with_a_volume_does_not_rule_a_remedy_out(ask: Ask) -> None:
    other = {"volumes": ["data:/files"], **on("node.role == worker", replicas=2)}
    broken = other | {"image": "app:2", "x-sim": CRASHES}
    save_dump({"db": DATABASE | on(ON_W1), "other": other}, {"db": DATABASE | on(LABEL), "other": broken})

    assert "docker node update --label-add fast=true w1" in ask("why dump.json db --json").commands


def test_a_remedy_may_not_move_the_healthy_task_of_a_service_that_has_a_crash_loop(ask: Ask) -> None:
    other = {"volumes": ["data:/files"], **on("node.labels.fast != true", replicas=6, update_config={"delay": "1m"})}
    broken = other | {"image": "app:2", "x-sim": CRASHES}
    save_dump({"db": DATABASE | on(ON_W1), "other": other}, {"db": DATABASE | on(LABEL), "other": broken})

    answer = ask("why dump.json db --json")

    assert "docker node update --label-add fast=true w1" not in answer.commands
    assert "without its data; pin it to w1" in answer.text


def test_a_plan_does_not_advise_copying_over_an_earlier_copy_of_the_data(ask: Ask) -> None:
    timeline = [{"at": "10s", "label": "w2", "labels": {"db": "true"}}, {"at": "10s", "drain": "w1"}]
    timeline.append({"at": "30s", "activate": "w1"})
    save_dump({"db": DATABASE}, cluster=LABELLED, timeline=timeline)

    planned = ask(f"plan {write_stack('pin.yml', {'db': DATABASE | on(ON_W1)})} --from dump.json --stack shop --json")

    assert planned.rules("error") == ["empty-volume"]
    assert "check which one you need" in planned.text
    assert "copy the data" not in planned.text


def test_a_version_is_not_blamed_for_the_crashes_that_came_before_it(ask: Ask) -> None:
    db = {"image": "mysql:8.0.36", "volumes": ["data:/var/lib/mysql"], **on(ON_W1, restart_policy={"delay": "50s"})}
    crashing = db | {"x-sim": CRASHES}
    save_dump(
        {"db": db}, {"db": crashing | {"command": "serve"}}, {"db": crashing | {"image": "mysql:8.4.0"}}, after="15s"
    )

    assert "probably written by" not in ask("why dump.json db").text
