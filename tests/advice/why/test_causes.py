"""`swarmsim why` names the cause of each kind of sickness, and a next step that does no harm."""

from typing import Any

import pytest

from .conftest import Ask
from .dumps import (
    BAD,
    CRASHES,
    DATABASE,
    GOOD,
    LABELLED,
    NODES,
    PACED,
    W1_OFF,
    host_port,
    on,
    reserving,
    rewrite,
    save_dump,
)

NEVER_HEALTHY = {"healthcheck": {"test": "true", "interval": "3s"}}


def test_a_paused_update_is_rolled_back_and_never_forced(ask: Ask) -> None:
    save_dump(GOOD, BAD)

    ran = ask("why dump.json app --json")

    assert ran.code == 0
    assert ran.text.startswith("Now: shop_app 1/2, update paused.")
    assert "1 task of app:1" in ran.text
    assert "`docker service ls` shows app:bad" in ran.text
    assert "app:bad exits with code 3" in ran.problem["cause"]
    assert ran.commands == ["docker service rollback shop_app", "docker service logs --tail 50 shop_app"]
    assert "2/2 after" in ran.problem["next"][0]["simulated"]
    assert "do not use --force" in ran.problem["caution"]


def test_no_rollback_is_offered_if_the_previous_spec_fails_too(ask: Ask) -> None:
    save_dump(GOOD, BAD, timeline=[{"at": "50s", "update": "app", "force": True}])

    ran = ask("why dump.json app --json")

    assert ran.commands == ["docker service logs --tail 50 shop_app"]
    assert "A rollback does not help" in ran.text


def test_a_rolled_back_update_is_a_problem_although_all_replicas_run(ask: Ask) -> None:
    deploy = {"update_config": {"failure_action": "rollback"}}
    save_dump({"api": {"deploy": deploy}}, {"api": {"image": "api:2", "deploy": deploy, "x-sim": CRASHES}})

    ran = ask("why dump.json api --json")

    assert (ran.problem["code"], ran.problem["cause"]) == (
        "rolled-back",
        "Its update to api:2 failed, and was rolled back.",
    )


def test_without_a_quorum_docker_info_is_enough(ask: Ask) -> None:
    save_dump({"web": {}}, cluster={"managers": 2}, timeline=[{"at": "10s", "crash": "m2"}], after="1m")

    ran = ask("why dump.json web --json")

    assert (ran.code, ran.data["swarm"]["code"]) == (0, "no-quorum")
    assert "both are needed" in ran.text
    assert ran.text.index("Bring back 192.168.0.2") < ran.text.index("--force-new-cluster")
    assert "swarm leave" not in ran.text


@pytest.mark.parametrize(("memory", "has_remedy"), [("5g", True), ("9g", False)])
def test_stop_first_is_offered_only_if_the_new_task_fits_alone(ask: Ask, memory: str, has_remedy: bool) -> None:
    order = {"update_config": {"order": "start-first"}}
    old, new = reserving("5g", **order), {"image": "index:8", **reserving(memory, **order)}
    save_dump({"index": old}, {"index": new}, cluster={"managers": 1})

    ran = ask("why dump.json index --json")

    assert (ran.problem["code"] == "update-stuck") is has_remedy
    assert any("--update-order stop-first" in text for text in ran.commands) is has_remedy
    assert "docker service rollback shop_index" in ran.commands
    assert ("down for up to" in ran.text) is has_remedy


def test_on_failure_does_not_restart_a_clean_exit(ask: Ask) -> None:
    save_dump({"worker": {"deploy": {"restart_policy": {"condition": "on-failure"}}, "x-sim": {"run": "5s"}}})

    ran = ask("why dump.json worker --json")

    assert (ran.problem["code"], ran.problem["certainty"]) == ("finished", "certain")
    assert ran.commands[0] == "docker service update --restart-condition any shop_worker"


def test_the_overview_takes_only_a_clean_exit_under_the_condition_none_for_a_one_off_task(ask: Ask) -> None:
    never, on_failure = ({"restart_policy": {"condition": condition}} for condition in ("none", "on-failure"))
    save_dump(
        {
            "migrate": {"deploy": never, "x-sim": {"run": "5s"}},
            "broken": {"deploy": never, "x-sim": CRASHES},
            "worker": {"deploy": on_failure, "x-sim": {"run": "5s"}},
        }
    )

    ran = ask("why dump.json --json")

    assert [service["name"] for service in ran.data["services"]] == ["shop_broken", "shop_worker"]
    assert "set to run only once: shop_migrate." in ran.text
    assert ask("why dump.json migrate --json").problem["code"] == "finished"


def test_a_slot_that_has_used_up_its_attempts_is_given_up(ask: Ask) -> None:
    save_dump({"mailer": {"deploy": {"restart_policy": {"max_attempts": 2}}, "x-sim": CRASHES}})

    ran = ask("why dump.json mailer --json")

    assert "used up its max_attempts of 2" in ran.problem["cause"]
    assert ran.commands[0].startswith("docker service logs")


@pytest.mark.parametrize(
    ("near_miss", "remark"),
    [
        ({"labels": {"node.labels.disk": "ssd"}}, "the prefix belongs only in the constraint"),
        ({"labels": {"Disk": "ssd"}}, "the label is called `Disk`"),
        ({"engine_labels": {"disk": "ssd"}}, "is a label of the engine"),
    ],
)
def test_a_label_that_nearly_matches_names_the_node(ask: Ask, near_miss: Any, remark: str) -> None:
    cluster = {**NODES, "nodes": {"w1": {"labels": {"disk": "hdd"}}, "w2": near_miss}}
    save_dump({"db": on("node.labels.disk == ssd")}, cluster=cluster)

    ran = ask("why dump.json db --json")

    assert remark in ran.problem["cause"]
    assert "the label's value is `hdd`" in ran.text
    assert ran.commands == ["docker node update --label-add disk=ssd w2"]


def test_a_label_that_would_evict_another_service_is_no_remedy(ask: Ask) -> None:
    cluster = {"managers": 1, "nodes": {"m1": {"labels": {"disk": "hdd"}}}}
    save_dump({"db": on("node.labels.disk == ssd"), "archive": on("node.labels.disk == hdd")}, cluster=cluster)

    ran = ask("why dump.json db --json")

    assert ran.commands == []
    assert "shop_archive loses replicas" in ran.text


def test_a_label_that_would_evict_one_of_several_replicas_says_so(ask: Ask) -> None:
    cluster = {"managers": 1, "workers": 1, "defaults": {"labels": {"disk": "hdd"}}}
    archive = on("node.labels.disk == hdd")
    archive["deploy"]["replicas"] = 2
    save_dump({"db": on("node.labels.disk == ssd"), "archive": archive}, cluster=cluster)

    assert "it stops a task of shop_archive" in ask("why dump.json db").text


def test_every_filter_that_a_node_fails_is_named_with_its_holder(ask: Ask) -> None:
    proxy = {**host_port(8080), "deploy": {"mode": "global"}}
    admin = {**host_port(8080), **reserving("64g", "node.role == worker")}
    save_dump({"proxy": proxy}, {"proxy": proxy, "admin": admin})

    ran = ask("why dump.json admin")

    lacks = "it reserves 64 GiB of memory, but the node has only 8 GiB in all"
    assert f"On w1 and w2: {lacks}; port 8080/tcp is held by shop_proxy." in ran.text
    assert f"On m1: {lacks}; `node.role == worker` is not met; port 8080/tcp is held by shop_proxy." in ran.text


def test_a_database_waits_for_the_node_with_its_data(ask: Ask) -> None:
    save_dump({"db": DATABASE}, cluster=LABELLED, timeline=W1_OFF)

    ran = ask("why dump.json db --json")

    assert "`docker service ls` counts 1, with the last report from w1" in ran.text
    assert "Bring w1 back" in ran.text
    assert "--label-add" not in ran.text
    assert "would start without its data" in ran.problem["caution"]


def test_a_drained_node_is_activated_again(ask: Ask) -> None:
    save_dump({"db": DATABASE}, cluster=LABELLED, timeline=[{"at": "10s", "drain": "w1"}])

    assert ask("why dump.json db --json").commands == ["docker node update --availability active w1"]


def test_a_global_service_without_a_node_is_a_problem(ask: Ask) -> None:
    save_dump({"agent": on("node.labels.gpu == yes", mode="global")})

    assert ask("why dump.json agent --json").problem["code"] == "no-node"


def test_a_task_in_new_is_traced_to_the_full_network(ask: Ask) -> None:
    small = {"networks": {"default": {"ipam": {"config": [{"subnet": "10.7.0.0/29"}]}}}}
    cache = {"deploy": {"replicas": 2}}
    save_dump({"cache": cache}, {"cache": cache, "web": {}}, cluster={"managers": 1}, top=small)

    ran = ask("why dump.json web --json")

    assert ran.problem["cause"] == "The network shop_default (10.7.0.0/29) has no free address."
    assert "shop_cache (3)" in ran.text


@pytest.mark.parametrize(("code", "certainty"), [(137, "certain"), (0, "likely")])
def test_a_task_that_was_stopped_as_unhealthy_has_failed(ask: Ask, code: int, certainty: str) -> None:
    save_dump({"app": {**NEVER_HEALTHY, "x-sim": {"health": "1h", "stop_exit": code}}}, after="70s")

    ran = ask("why dump.json app --json")

    assert (ran.problem["code"], ran.problem["certainty"]) == ("unhealthy", certainty)
    assert ".State.Health" in ran.commands[0]


def test_old_failures_are_history(ask: Ask) -> None:
    save_dump({"wiki": {}}, timeline=[{"at": f"{at}s", "kill": "wiki.1"} for at in (10, 20, 30)], after="1h")

    ran = ask("why dump.json wiki --json")

    assert ran.data["services"][0]["problems"] == []
    assert "the managers see nothing wrong" in ran.text
    assert "3 earlier failures. That is history." in ran.text
    assert "healthy" not in ran.text


@pytest.mark.parametrize(("has_clock", "code"), [(True, "exit"), (False, "may-be-failing")])
def test_a_crash_loop_is_seen_while_its_container_runs(ask: Ask, has_clock: bool, code: str) -> None:
    times = {"run": "20s", "exit": 1, "start": "1s", "pull": "0s"}
    objects = save_dump({"api": {"x-sim": times}}, cluster={"managers": 1}, after="115s")
    rewrite({kind: items for kind, items in objects.items() if has_clock or kind != "info"})

    ran = ask("why dump.json api --json")

    assert (ran.data["services"][0]["listed"], ran.problem["code"]) == (1, code)


def test_the_last_report_of_a_lost_node_is_not_a_replica(ask: Ask) -> None:
    save_dump({"web": {"deploy": {"replicas": 3}}}, timeline=W1_OFF)

    ran = ask("why dump.json web --json")

    service = ran.data["services"][0]
    assert (service["running"], service["listed"], service["problems"]) == (3, 4, [])
    assert "Look at that node" in ran.text


@pytest.mark.parametrize(
    ("keys", "code", "step"),
    [
        ({"x-sim": {"fail": "pull"}}, "image", "docker pull site:1"),
        ({"volumes": ["/srv/pics:/p"], "x-sim": {"missing": {"m1": "/srv/pics"}}}, "mount", "ls -ld /srv/pics"),
        ({"x-sim": {"fail": "start"}}, "start", "docker service ps --no-trunc shop_site"),
        ({"x-sim": CRASHES}, "exit", "docker service logs --tail 50 shop_site"),
    ],
)
def test_each_kind_of_failure_has_its_own_next_step(ask: Ask, keys: Any, code: str, step: str) -> None:
    save_dump({"site": keys}, cluster={"managers": 1})

    ran = ask("why dump.json site --json")

    assert (ran.problem["code"], ran.commands[0]) == (code, step)


def test_a_failing_program_points_to_the_service_that_it_uses(ask: Ask) -> None:
    api = {"environment": ["DB_HOST=db"], "x-sim": {"needs": "db"}}
    save_dump({"api": api, "db": DATABASE}, cluster=LABELLED, timeline=W1_OFF, after="70s")

    assert "It seems to use shop_db, which is down too" in ask("why dump.json api").text


def test_the_overview_lists_the_worst_first(ask: Ask) -> None:
    save_dump({**GOOD, "db": DATABASE}, {**BAD, "db": DATABASE}, cluster=LABELLED, timeline=W1_OFF)

    ran = ask("why dump.json --json")

    assert [service["name"] for service in ran.data["services"]] == ["shop_db", "shop_app"]
    assert [node["name"] for node in ran.data["nodes"]] == ["w1"]
    assert ran.text.endswith("swarmsim why dump.json shop_db")


@pytest.mark.parametrize(("after", "is_resumed"), [("40s", False), ("5m", True)])
def test_a_paused_update_is_resumed_only_if_its_new_task_has_run_for_minutes(
    ask: Ask, after: str, is_resumed: bool
) -> None:
    new = {**GOOD, "app": {"image": "app:2", "deploy": {**PACED, "update_config": {"delay": "1m", "monitor": "1m"}}}}
    save_dump(GOOD, new, timeline=[{"at": "45s", "kill": "app.1"}], after=after)

    ran = ask("why dump.json app --json")

    assert ran.problem["code"] == "update-paused"
    assert ("docker service update shop_app" in ran.commands) is is_resumed
    assert "not tested" not in ran.text


def test_no_rollback_is_offered_that_would_replace_the_last_good_task_by_an_unproven_spec(ask: Ask) -> None:
    objects = save_dump(GOOD, BAD)
    [app] = [service for service in objects["services"] if service["Spec"]["Name"] == "shop_app"]
    app["PreviousSpec"]["TaskTemplate"]["ContainerSpec"]["Image"] = "app:unproven"
    rewrite(objects)

    ran = ask("why dump.json app --json")

    assert "docker service rollback shop_app" not in ran.commands
    assert "the previous spec is not known to work" in ran.problem["caution"]


def test_failures_that_repeat_every_few_minutes_are_not_history(ask: Ask) -> None:
    save_dump({"cache": {"x-sim": {"run": "4m", "exit": 137}}}, after="18m")

    assert ask("why dump.json cache --json").problem["code"] == "may-be-failing"


def test_a_replica_that_has_left_its_data_on_a_lost_node_is_a_problem(ask: Ask) -> None:
    database = {**DATABASE, **on(), "x-sim": {"starts_on": ["w1"]}}
    save_dump({"db": database}, timeline=W1_OFF, after="70s")

    assert ask("why dump.json db --json").problem["code"] == "data-left-behind"


def test_a_host_that_has_joined_again_still_has_its_data(ask: Ask) -> None:
    objects = save_dump({"db": DATABASE}, cluster=LABELLED, timeline=W1_OFF)
    old, other = (node for node in objects["nodes"] if node["Spec"]["Role"] == "worker")
    old, other = (old, other) if old["Description"]["Hostname"] == "w1" else (other, old)
    rewrite({**objects, "nodes": [*objects["nodes"], {**other, "ID": "n" * 25, "Description": old["Description"]}]})

    assert ask("why dump.json db --json").commands == [f"docker node update --label-add db=true {'n' * 25}"]


def test_no_rollback_is_offered_if_the_node_of_the_data_is_no_longer_known(ask: Ask) -> None:
    database = {**DATABASE, **on()}
    save_dump({"db": database}, {"db": {**database, "image": "postgres:16", "x-sim": CRASHES}}, after="3m")

    ran = ask("why dump.json db --json")

    assert "docker service rollback shop_db" not in ran.commands
    assert "with a constraint for that node" in ran.text


def test_a_database_may_wait_for_the_node_with_its_older_copy(ask: Ask) -> None:
    database = {**DATABASE, **on(), "x-sim": {"starts_on": ["w1"]}}
    pin = {"at": "70s", "update": "db", **on("node.hostname == w1")}
    save_dump({"db": database}, timeline=[*W1_OFF, pin], after="90s")

    ran = ask("why dump.json db --json")

    [step] = [step for step in ran.problem["next"] if "Bring w1 back" in step["text"]]
    assert [cost["rule"] for cost in step["costs"]] == ["empty-volume"]  # the newer copy stays behind
    assert "docker service rollback shop_db" not in ran.commands


def test_a_rollback_is_offered_for_a_port_that_another_service_holds(ask: Ask) -> None:
    edge, mode = {**host_port(81), **on("node.hostname == m1")}, {"deploy": {"mode": "global"}}
    save_dump({"edge": edge, "admin": {**host_port(82), **mode}}, {"edge": edge, "admin": {**host_port(81), **mode}})

    assert "docker service rollback shop_admin" in ask("why dump.json admin --json").commands


def test_the_old_task_on_a_lost_node_is_no_second_obstacle(ask: Ask) -> None:
    save_dump({"db": {**DATABASE, **host_port(5432)}}, cluster=LABELLED, timeline=W1_OFF)

    ran = ask("why dump.json db --json")

    assert ran.problem["cause"] == "No node can take the task. On w1: the node is down."
    assert ran.problem["next"][0]["text"].startswith("Bring w1 back")


def test_a_task_that_meets_the_new_constraints_has_no_old_spec(ask: Ask) -> None:
    save_dump({"web": on("node.role == worker")}, {"web": {}})

    assert ask("why dump.json --json").data["services"] == []


@pytest.mark.parametrize(
    ("limit", "policy", "others", "is_named"),
    [
        (0, {"condition": "none"}, {"web": {}}, True),
        (0, {"condition": "on-failure"}, {}, True),
        (0, {"condition": "on-failure", "max_attempts": 1}, {"web": {}}, False),
        (0, {"condition": "any"}, {"web": {}}, False),
        (5, {"condition": "none"}, {"web": {}}, False),
    ],
)
def test_a_history_limit_of_0_explains_a_missing_task(
    ask: Ask, limit: int, policy: Any, others: Any, is_named: bool
) -> None:
    cluster = {"managers": 1, "swarm": {"task_history_limit": limit}}
    objects = save_dump({"app": {"deploy": {"restart_policy": policy}}, **others}, cluster=cluster)
    rewrite(objects | {"tasks": [task for task in objects["tasks"] if "web" in task["Spec"]["ContainerSpec"]["Image"]]})

    text = ask("why dump.json app").text

    assert ("the task history limit is 0" in text) is is_named
    assert ("take it again" in text) is not is_named


NO_PATH = 'invalid mount config for type "bind": bind source path does not exist: '


@pytest.mark.parametrize(
    ("behaviour", "status", "step"),
    [
        ({"fail": "pull"}, {"Err": NO_PATH + r"D:\Al's"}, r"Test-Path -LiteralPath 'D:\Al''s'"),
        ({"fail": "pull"}, {"Err": NO_PATH + r"d:\al's"}, r"Test-Path -LiteralPath 'D:\Al''s'"),
        ({"fail": "start"}, {"Err": "Bind for 0.0.0.0:80 failed: port is already allocated"}, "netstat"),
        ({"pull": "5h"}, {}, "Get-EventLog"),
        ({"pull": "5h"}, {"State": "new"}, "Get-EventLog"),
    ],
)
def test_a_windows_node_gets_a_windows_command(ask: Ask, behaviour: Any, status: Any, step: str) -> None:
    site = {"volumes": [{"type": "bind", "source": r"D:\Al's", "target": "/p"}], "x-sim": behaviour}
    objects = save_dump({"site": site}, cluster={"managers": 1}, after="40s" if status else "20m")
    objects["nodes"][0]["Description"]["Platform"]["OS"] = "windows"
    for task in objects["tasks"]:
        task["Status"].update(status)
    rewrite(objects)

    assert any(step in (command or "") for command in ask("why dump.json site --json").commands)
