"""Dumps of Docker 29.7.2, and variants of them. Every image was busybox under another name; the password is made up."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.support.command import Command
from .conftest import Answer, Ask
from .dumps import DATABASE, on, rewrite, save_dump


def recorded(name: str, old: str = "", new: str = "") -> Any:
    text = (Path(__file__).parent / "testdata" / "real" / f"{name}.json").read_text(encoding="utf-8")
    assert old in text
    return json.loads(text.replace(old, new))


def why(ask: Ask, objects: Any, subject: str = "") -> Answer:
    rewrite(objects)
    return ask(f"why dump.json {subject} --json")


def codes(answer: Answer) -> list[str]:
    return [problem["code"] for service in answer.data["services"] for problem in service["problems"]]


@pytest.mark.parametrize("mount", ["bind", "volume"])
def test_the_node_with_the_data_comes_back_first_whatever_the_symptom(ask: Ask, mount: str) -> None:
    objects = recorded("folder-on-dead-node")
    if mount == "volume":
        objects = recorded("folder-on-dead-node", '"bind","Source":"/var/lib/docs/mongo"', '"volume","Source":"docs"')
        for task in objects["tasks"][:-1]:
            task["Status"]["Err"] = "No such image: mongo:7.0"

    ran = why(ask, objects, "docs")

    assert "Its data is on w2 (which is down)" in ran.text
    assert ran.problem["next"][0]["text"].startswith("Bring w2 back")
    assert "create the folder" not in ran.text


def test_a_drained_node_that_the_history_has_forgotten_is_the_likely_place_of_the_data(ask: Ask) -> None:
    objects = recorded("folder-on-dead-node", '"State":"down"', '"State":"ready"')
    objects["nodes"][2]["Spec"]["Availability"] = "drain"
    objects["tasks"].pop()

    ran = why(ask, objects, "docs")

    assert "likely place of its data is w2" in ran.text
    assert ran.commands[0] == "docker node update --availability active w2"
    assert [cost["rule"] for cost in ran.problem["next"][-1]["costs"]] == ["empty-volume"]


@pytest.mark.parametrize("state", ["running", "starting", "pending"])
def test_a_paused_rollback_is_never_rolled_back(ask: Ask, state: str) -> None:
    objects = recorded("paused-rollback")
    objects["tasks"][0]["Status"]["State"] = state

    ran = why(ask, objects, "back")

    assert "docker service rollback back" not in ran.commands
    assert "withdrawn spec (app:2)" in ran.problem["caution"]
    assert ("without downtime" in ran.text) is (state == "running")
    if state != "pending":
        assert "docker service update back" in ran.commands
        assert "Every replica will run app:1" in ran.text


def test_a_restart_of_docker_is_no_exit_of_the_program(ask: Ask) -> None:
    assert not codes(why(ask, recorded("engine-restart"), "api"))
    assert "restarted on w3" in why(ask, recorded("engine-restart"), "once").text
    assert codes(why(ask, recorded("engine-restart", "No such container", "task: non-zero exit"), "api")) == ["exit"]


def test_a_program_that_ends_at_once_is_not_sent_into_a_restart_loop(ask: Ask) -> None:
    ran = why(ask, recorded("exits-at-once"), "daemonizes")

    assert "background" in ran.text
    assert ran.commands == ["docker service logs --tail 50 daemonizes"]


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("", ""),
        ('"State":"complete"', '"State":"failed"'),
        ("T12:30:23", "T14:30:23"),
        ('"EndpointSpec":{', '"EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":80}],'),
    ],
)
def test_a_periodic_task_is_healthy_unless_it_fails_is_overdue_or_has_a_port(ask: Ask, old: str, new: str) -> None:
    ran = why(ask, recorded("hourly", old, new))

    assert bool(codes(ran)) == ("backup" in ran.data["now"]) == bool(old)


@pytest.mark.parametrize(("tag", "is_cause"), [("17.1", True), ("15.1", True), ("16.4", False)])
def test_a_crash_on_the_files_of_another_major_version_names_that_version(ask: Ask, tag: str, is_cause: bool) -> None:
    ran = why(ask, recorded("major-upgrade", "postgres:17.1", f"postgres:{tag}"))

    assert ("written by postgres:16.3" in ran.problem["cause"]) is is_cause


@pytest.mark.parametrize(("tag", "is_cause"), [("30", True), ("29", False)])
def test_the_version_also_matters_for_a_program_that_is_no_store(ask: Ask, tag: str, is_cause: bool) -> None:
    text = json.dumps(recorded("major-upgrade", "/var/lib/postgresql/data", "/var/www/html"))
    text = text.replace("postgres:16.3", "nextcloud:28").replace("postgres:17.1", f"nextcloud:{tag}")

    assert ("written by nextcloud:28" in why(ask, json.loads(text)).problem["cause"]) is is_cause


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("", "", ["split-data"]),
        ('"Source":"split"', '"Source":"split","VolumeOptions":{"DriverConfig":{"Name":"nfs"}}', ["two-writers"]),
        ('"Source":"split"', '"Source":"split-{{.Task.Slot}}"', []),
    ],
)
def test_two_replicas_of_a_database_split_or_share_its_data(ask: Ask, old: str, new: str, expected: list[str]) -> None:
    for subject in ("", "split"):
        ran = why(ask, recorded("two-databases", old, new), subject)

        assert codes(ran) == expected
        assert ("nothing wrong" in ran.data["now"]) == (not expected)


@pytest.mark.parametrize(("node", "expected"), [("w1", ["two-writers"] * 2), ("w2", [])])
def test_two_databases_share_a_local_volume_only_on_one_node(ask: Ask, node: str, expected: list[str]) -> None:
    services = {"old": DATABASE | on("node.hostname == w1"), "new": DATABASE | on(f"node.hostname == {node}")}
    backup = {"volumes": ["data:/backup"], "deploy": {"mode": "global"}}

    assert codes(why(ask, save_dump({**services, "backup": backup}))) == expected


def test_a_command_line_in_one_argument_is_named_without_its_text(ask: Ask) -> None:
    ran = why(ask, recorded("one-string"), "sec1")

    assert "one argument" in ran.problem["cause"]
    assert "any password" in ran.text
    assert "Tulip" not in ran.text
    assert "one argument" not in why(ask, recorded("one-string", " --requirepass Tulip7Harbor"), "sec1").text


@pytest.mark.parametrize("autolock", ["true", "false"])
def test_a_lost_manager_may_be_locked_only_with_autolock(ask: Ask, autolock: str) -> None:
    ran = why(ask, recorded("locked", '"AutoLockManagers": true', f'"AutoLockManagers": {autolock}'), "w3")

    assert ("docker swarm unlock" in ran.text) is (autolock == "true")


@pytest.mark.parametrize("has_newest_task", [True, False])
def test_a_rejected_task_beside_an_old_one_is_the_cause_and_no_second_writer(ask: Ask, has_newest_task: bool) -> None:
    objects = recorded("new-mount-rejected")
    if not has_newest_task:
        objects["tasks"].pop()

    assert codes(why(ask, objects)) == ["mount"]


@pytest.mark.parametrize("has_same_mount", [True, False])
def test_an_old_and_a_new_task_are_two_writers_only_with_the_same_mount(ask: Ask, has_same_mount: bool) -> None:
    objects = recorded("new-mount-rejected")
    old, *_, new = objects["tasks"]
    new["DesiredState"], new["Status"] = "running", old["Status"]
    if has_same_mount:
        old["Spec"]["ContainerSpec"] = new["Spec"]["ContainerSpec"] | {"Env": ["A=1"]}

    ran = why(ask, objects, "redis_a")

    assert ("two-writers" in codes(ran)) is has_same_mount
    assert ("stays down if its new container fails" in ran.text) is has_same_mount


@pytest.mark.parametrize("constraints", [[], ["node.hostname == w3"]])
def test_restarting_a_database_that_is_not_pinned_can_cost_its_data(ask: Ask, constraints: list[str]) -> None:
    placement = f'"Placement":{json.dumps({"Constraints": constraints})}'

    problem = why(ask, recorded("unpinned-given-up", '"Placement":{}', placement), "mongo_a").problem

    assert problem["next"][-1]["command"] == "docker service update --force mongo_a"
    assert bool(problem["next"][-1]["costs"]) == ("pin it" in problem["caution"]) == (not constraints)


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("", "", ["data-left-behind"]),
        ('"State":"completed"', '"State":"rollback_completed"', ["rolled-back", "data-left-behind"]),
        ('"volume","Source":"my_a"', '"bind","Source":"/mnt/nfs/mysql"', []),
    ],
)
def test_a_database_that_has_moved_by_accident_is_a_problem(ask: Ask, old: str, new: str, expected: list[str]) -> None:
    assert codes(why(ask, recorded("moved-by-update", old, new))) == expected


def test_a_database_that_an_update_has_pinned_to_another_node_is_no_problem(ask: Ask) -> None:
    objects = recorded("moved-by-update")
    [running] = (task for task in objects["tasks"] if task["DesiredState"] == "running")
    for template in (objects["services"][0]["Spec"]["TaskTemplate"], running["Spec"]):
        template["Placement"] = {"Constraints": ["node.hostname == w2"]}

    assert codes(why(ask, objects)) == []


@pytest.mark.parametrize("waiting_slot", [1, 2])
def test_a_remedy_that_depends_on_the_order_of_the_slots_is_not_promised(ask: Ask, waiting_slot: int) -> None:
    objects = recorded("one-replica-per-node")
    objects["tasks"][-1]["Slot"] = waiting_slot

    ran = why(ask, objects, "front_d")

    assert "--force front_d` may or may not work" in ran.text
    assert ran.commands == ["docker service rollback front_d"]


def test_a_history_that_begins_after_the_update_may_hide_data_even_in_a_young_service(ask: Ask) -> None:
    objects = recorded("new-mount-rejected", '"Constraints"', '"Unused"')
    del objects["tasks"][0]
    objects["services"][0]["CreatedAt"] = objects["tasks"][0]["CreatedAt"]
    for task in objects["tasks"]:
        task["Status"]["Err"] = "No such image: redis:7.2"

    ran = why(ask, objects, "redis_a")

    assert "Find its data first" in ran.problem["caution"]
    assert "docker service rollback redis_a" not in ran.commands


@pytest.mark.parametrize(("folder", "expected"), [("a", ["two-writers"] * 2), ("b", [])])
def test_two_databases_can_have_their_own_folders_in_one_volume(ask: Ask, folder: str, expected: list[str]) -> None:
    def database(folder: str) -> dict[str, Any]:
        return DATABASE | on("node.hostname == w1") | {"environment": {"PGDATA": f"/var/lib/postgresql/data/{folder}"}}

    assert codes(why(ask, save_dump({"old": database("a"), "new": database(folder)}))) == expected


@pytest.mark.parametrize("volume", ["my_a", "earlier"])
def test_the_volume_of_the_previous_spec_is_named_if_it_was_another(ask: Ask, volume: str) -> None:
    objects = recorded("moved-by-update")
    objects["services"][0]["PreviousSpec"]["TaskTemplate"]["ContainerSpec"]["Mounts"][0]["Source"] = volume

    assert (f"had its data folder in volume {volume}" in why(ask, objects, "mysql_a").text) is (volume == "earlier")


def test_a_run_that_ends_in_a_paused_rollback_warns_of_a_second_rollback(command: Command) -> None:
    rewrite(recorded("paused-rollback"))
    assert command("import dump.json -o swarm.yaml").code == 0

    advice = "list limitations update-paused"

    assert f"(swarmsim {advice})" in command("run swarm.yaml --out ''").text
    assert "Do not roll back during a rollback" in command(advice).text
    assert "Do not roll back during a rollback" in command("run swarm.yaml --out '' --all").text
