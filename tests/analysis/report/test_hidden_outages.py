"""A report says when `docker service ls` hides an outage, and names what shows the outage instead."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.hidden_outages import describe_hidden_outage_at, describe_hidden_outages
from swarmsim.analysis.report.page import full_lines, remarks
from swarmsim.analysis.report.why import explain
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario

DB = {"image": "db:1", "deploy": {"placement": {"constraints": ["node.hostname == w2"]}}}
WEB = {"image": "web:1", "deploy": {"replicas": 4}}
BLOCKED = {"partition": "w2", "port": 4789, "for": "40s"}


def run(services: dict[str, Any], *entries: dict[str, Any], managers: int = 1, **more: Any) -> Result:
    timeline = [{"at": "40s", **entry} for entry in entries]
    cluster = {"managers": managers, "workers": 3}
    return swarmsim.run(Scenario(duration="100s", cluster=cluster, services=services, timeline=timeline, **more))


def notes(services: dict[str, Any], *entries: dict[str, Any], **more: Any) -> list[str]:
    return describe_hidden_outages(run(services, *entries, **more).history)


@pytest.mark.parametrize(
    ("entry", "advice"),
    [
        (BLOCKED, "no Docker command shows the blocked traffic, but a request from another node"),
        ({"partition": "w2", "port": 7946}, "`nslookup tasks.db` in a container lacks the task"),
        ({"partition": "w2"}, "`docker node ls` shows w2 as Down"),
        ({"crash": "w2"}, "`docker node ls` shows w2 as Down"),
        ({"partition": "w2", "for": "6s"}, "w2 is not marked Down, but a request from another node"),
        ({"unhealthy": "db.1"}, "without a health check, no Docker command shows that the container on w2 hangs"),
    ],
)
def test_the_note_names_what_shows_the_cause(entry: dict[str, Any], advice: str) -> None:
    (note,) = notes({"db": DB}, entry)

    assert note.startswith("`docker service ls` looks healthy for")
    assert "(db 1/1)" in note
    assert advice in note


def test_no_docker_command_shows_blocked_esp() -> None:
    networks = {"secret": {"driver_opts": {"encrypted": ""}}}
    (note,) = notes({"db": {**DB, "networks": ["secret"]}}, {**BLOCKED, "port": "esp"}, networks=networks)

    assert "no Docker command shows the blocked traffic" in note


def test_a_health_check_shows_a_hang_before_the_task_is_replaced() -> None:
    (note,) = notes({"db": {**DB, "healthcheck": {"test": "true"}}}, {"unhealthy": "db.1"})

    assert "`docker inspect` of the container on w2" in note


def test_a_service_that_fails_without_another_is_named_but_the_visible_one_is_not() -> None:
    (note,) = notes({"db": DB, "web": {"image": "web:1", "x-sim": {"needs": {"db": "fail"}}}}, {"drain": "w2"})

    assert note.endswith("(web 1/1); a request to web shows that it fails without db")


def test_an_exit_that_the_managers_cannot_store_shows_only_on_its_node() -> None:
    (note,) = notes({"db": DB}, {"disk": "m1", "is": "stalled"}, {"at": "42s", "exit": "db.1"})

    assert "`docker ps -a` on w2" in note


def test_the_command_does_not_look_healthy_without_a_leader() -> None:
    (note,) = notes({"db": DB}, {"at": "10s", "crash": ["m1", "m2"]}, {"crash": "w2"}, managers=3)

    assert note.startswith("`docker service ls` fails for 60.0 s of the outage; there is no leader")


def test_a_count_that_is_too_high_hides_an_outage_too() -> None:
    (note,) = notes({"web": WEB}, {"at": "10s", "crash": "w1"}, {**BLOCKED, "for": "50s"})[:1]

    assert "(web 5/4)" in note
    assert "blocked traffic" in note


def test_a_global_service_without_nodes_shows_that_nothing_is_desired() -> None:
    (note,) = notes({"db": {**DB, "deploy": {**DB["deploy"], "mode": "global"}}}, {"drain": "w2"})

    assert "(db 0/0)" in note


def test_services_with_the_same_cause_share_a_note() -> None:
    (note,) = notes({"db": DB, "web": WEB}, BLOCKED)

    assert "for 40.0 s of the outage (db 1/1 and web 4/4)" in note


@pytest.mark.parametrize(
    "entry",
    [
        {"exit": "db.1"},
        {"drain": "w2"},
        {"update": "web", "image": "web:2"},
        {"crash": "w2", "for": "2s"},
        {"partition": "w2", "port": 2377},
        {"crash": "m1"},
    ],
)
def test_there_is_no_note_if_the_count_soon_shows_the_outage_or_there_is_none(entry: dict[str, Any]) -> None:
    workers = {**WEB, "deploy": {"replicas": 3, "placement": {"constraints": ["node.role == worker"]}}}

    assert notes({"db": DB, "web": workers}, entry) == []


def test_the_text_the_html_report_and_why_have_the_note() -> None:
    result = run({"db": DB}, BLOCKED)
    (note,) = describe_hidden_outages(result.history)

    assert note in " ".join(line.text.strip() for line in full_lines(result))
    assert note in remarks(result)
    assert "looks healthy at this time (db 1/1)" in explain(result.history, [], "", "db", 50_000_000)
    assert "looks healthy" not in explain(result.history, [], "", "db", 90_000_000)


def test_why_names_the_list_of_nodes_only_once_it_shows_the_failure() -> None:
    history = run({"db": DB}, {"crash": "w2"}).history

    assert "w2 is not marked Down" in describe_hidden_outage_at(history, "db", 42_000_000)
    assert "`docker node ls` shows w2 as Down" in describe_hidden_outage_at(history, "db", history.end)


def test_the_command_does_not_look_healthy_while_the_only_manager_is_frozen() -> None:
    (note,) = notes({"db": DB}, {"at": "10s", "freeze": "m1"}, {"crash": "w2"})

    assert note.startswith("`docker service ls` fails for 60.0 s of the outage")


@pytest.mark.parametrize("fault", ["crash", "freeze"])
def test_the_timeline_shows_no_count_while_no_leader_answers(fault: str) -> None:
    assert "docker service ls: db 1 of 1" in swarmsim.story(run({"db": DB}, {"crash": "w2"}))
    assert "docker service ls:" not in swarmsim.story(run({"db": DB}, {"at": "10s", fault: "m1"}, {"crash": "w2"}))


def test_stale_tasks_are_shown_only_until_the_leader_is_lost() -> None:
    story = swarmsim.story(run({"web": WEB}, {"crash": "w2"}, {"at": "80s", "crash": "m1"}))

    before, after = story.split("the leader m1 loses power")
    assert "docker service ls: web 5 of 4" in before
    assert "docker service ls" not in after
