"""What a deploy does to data, quorums and downtime, and whether it finishes. Each rule has a safe counterpart."""

from typing import Any

import pytest

from swarmsim.scenario.options.settings import merged
from .conftest import NFS, ONE_NODE, POSTGRES, PlanChange, PlanFiles, on, write

THREE_NODES = "--managers 1 --workers 2"
RESTART = {"environment": {"VERSION": "2"}}
ON_W1 = on("node.hostname == w1")
START_FIRST = {"deploy": {"update_config": {"order": "start-first"}}}
FOLDER = "/var/lib/postgresql/data"
PAUSED = "--managers 1 --workers 1 --node w1:availability=pause"
NO_VOLUME = {"image": "postgres:16"}
HOST_PORT = {"ports": [{"target": 80, "published": 80, "mode": "host"}]}


def at(source: str) -> dict[str, Any]:
    return {"volumes": [f"{source}:/var/lib/postgresql/data"]}


RABBITMQ = {"image": "rabbitmq:4", "volumes": ["rows:/var/lib/rabbitmq"]}

#: A service, a change to it, the nodes, and the rules of the errors.
CASES: dict[str, tuple[dict[str, Any], dict[str, Any], str, list[str]]] = {
    "no volume": (NO_VOLUME, RESTART, ONE_NODE, ["empty-volume"]),
    "no volume, no restart": (NO_VOLUME, {"deploy": {"labels": {"a": "b"}}}, ONE_NODE, []),
    "no volume, accepted": (NO_VOLUME, RESTART | {"x-sim": {"accept": "data"}}, ONE_NODE, []),
    "no volume, scaled to 0": (NO_VOLUME, {"deploy": {"replicas": 0}}, ONE_NODE, ["empty-volume"]),
    "first volume": (NO_VOLUME, at("rows"), ONE_NODE, ["empty-volume"]),
    "anonymous volume": ({"volumes": ["/data"]}, RESTART, ONE_NODE, ["empty-volume"]),
    "named volume": (POSTGRES, RESTART, ONE_NODE, []),
    "renamed volume": (POSTGRES, at("more"), ONE_NODE, ["empty-volume"]),
    "dropped volume": (POSTGRES, {"volumes": []}, ONE_NODE, ["empty-volume"]),
    "other target": (POSTGRES, {"volumes": ["rows:/srv"]}, ONE_NODE, ["empty-volume"]),
    "other host path": (NO_VOLUME | at("/srv/a"), at("/srv/b"), ONE_NODE, ["empty-volume"]),
    "same relative path": (NO_VOLUME | at("./rows"), at("./sub/../rows/"), ONE_NODE, []),
    "other data folder": (POSTGRES, {"environment": {"PGDATA": f"{FOLDER}/sub"}}, ONE_NODE, ["empty-volume"]),
    "same data folder": (POSTGRES, {"environment": {"PGDATA": f"{FOLDER}/"}}, ONE_NODE, []),
    "persistent cache": ({"image": "redis:7", "command": "--appendonly yes"}, RESTART, ONE_NODE, ["empty-volume"]),
    "RabbitMQ without a hostname": (RABBITMQ, RESTART, ONE_NODE, ["empty-volume"]),
    "RabbitMQ with a hostname": (RABBITMQ | {"hostname": "mq"}, RESTART, ONE_NODE, []),
    "read-only data": (POSTGRES, {"volumes": [f"rows:{FOLDER}:ro"]}, ONE_NODE, ["no-start"]),
    "minor version": (POSTGRES, {"image": "postgres:16.4"}, ONE_NODE, []),
    "major version": (POSTGRES, {"image": "postgres:17"}, ONE_NODE, ["no-start"]),
    "may move": (POSTGRES, RESTART, THREE_NODES, ["empty-volume"]),
    "pinned": (POSTGRES | ON_W1, RESTART, THREE_NODES, []),
    "gets pinned": (POSTGRES, RESTART | ON_W1, THREE_NODES, []),
    "pinned elsewhere": (POSTGRES | ON_W1, on("node.hostname == w2"), THREE_NODES, ["empty-volume"]),
    "away from a paused node": (POSTGRES | ON_W1, on("node.role == manager"), PAUSED, ["empty-volume"]),
    "shared storage": (NO_VOLUME | at("nfs"), RESTART, THREE_NODES, []),
    "declared as shared": (NO_VOLUME | at("/srv/a"), RESTART | {"x-sim": {"shared": "/srv/a"}}, THREE_NODES, []),
    "global": (POSTGRES | {"deploy": {"mode": "global"}}, RESTART, THREE_NODES, []),
    "start-first": (POSTGRES | START_FIRST, RESTART, ONE_NODE, ["two-writers"]),
    "start-first, shared": (NO_VOLUME | at("nfs") | START_FIRST, RESTART, THREE_NODES, ["two-writers"]),
    "start-first, no data": (START_FIRST, RESTART, ONE_NODE, []),
    "slow stop": (POSTGRES | {"stop_grace_period": "5m", "x-sim": {"stop": "2m"}}, RESTART, ONE_NODE, ["two-writers"]),
    "second database": (POSTGRES, {"deploy": {"replicas": 2}}, ONE_NODE, ["two-writers"]),
    "host port": (HOST_PORT | START_FIRST, RESTART, ONE_NODE, ["update-stuck"]),
    "host port, spare node": (HOST_PORT | START_FIRST, RESTART, THREE_NODES, []),
    "too many host ports": (HOST_PORT, {"deploy": {"replicas": 4}}, THREE_NODES, ["update-stuck"]),
    "no such node": ({}, on("node.role == worker"), ONE_NODE, ["update-stuck"]),
    "global, no such node": ({"deploy": {"mode": "global"}}, on("node.role == worker"), ONE_NODE, ["no-start"]),
    "pending before": (on("node.role == worker"), {}, ONE_NODE, []),
    "no longer pending": (on("node.role == worker"), on("node.role == manager"), ONE_NODE, []),
    "new version fails": ({}, RESTART | {"x-sim": {"fail": "start"}}, ONE_NODE, ["no-start"]),
}


@pytest.mark.parametrize(("keys", "change", "nodes", "errors"), CASES.values(), ids=CASES)
def test_only_a_harmful_deploy_fails(plan: PlanChange, keys: Any, change: Any, nodes: str, errors: list[str]) -> None:
    planned = plan({"app": keys}, {"app": merged(keys, change)}, nodes)
    assert (planned.code, planned.rules()) == (int(bool(errors)), errors)
    assert planned.data["services"]["app"]["hangs"] == (errors == ["update-stuck"])


def test_the_node_of_a_service_that_gets_pinned_is_an_assumption(plan: PlanChange) -> None:
    planned = plan({"db": POSTGRES}, {"db": POSTGRES | ON_W1}, THREE_NODES)
    assert (planned.actions["db"], planned.assumes("The data of db is on a node")) == ("updated", True)


@pytest.mark.parametrize(("workers", "is_assumed"), [("2", True), ("w1,big", False)])
def test_a_made_up_host_name_is_an_assumption(plan: PlanChange, workers: str, is_assumed: bool) -> None:
    planned = plan({"web": {}}, {"web": on("node.hostname == big")}, f"--managers 1 --workers {workers}")
    assert planned.assumes("Some node meets node.hostname == big") == is_assumed


def test_a_label_that_only_the_assumed_nodes_have_is_an_assumption(plan: PlanChange) -> None:
    planned = plan({"web": {}}, {"web": on("node.labels.disk == ssd")})
    assert (planned.actions["web"], planned.assumes("Some node meets node.labels.disk == ssd")) == ("replaced", True)


def test_the_fix_for_a_renamed_volume_keeps_the_data(plan: PlanChange) -> None:
    old, new = {"db": POSTGRES}, {"db": POSTGRES | at("more")}
    assert plan(old, new, "--stack site").data["findings"][0]["fixes"][0]["diff"][-1] == "+     name: site_rows"
    assert plan(old, new).data["findings"][0]["fixes"][0]["diff"] == []  # the stack's name is only a guess
    fixed = plan(old, new, volumes={"rows": {}, "more": {"name": "site_rows"}})
    assert (fixed.code, fixed.actions["db"]) == (0, "unchanged")


def test_a_cache_that_restarts_empty_is_only_a_note(plan: PlanChange) -> None:
    planned = plan({"cache": {"image": "redis:7"}}, {"cache": {"image": "redis:8"}})
    assert (planned.code, planned.rules("note")) == (0, ["empty-volume"])


@pytest.mark.parametrize(
    ("new", "options", "errors"),
    [
        (POSTGRES, ONE_NODE, ["two-writers"]),
        (POSTGRES, f"{ONE_NODE} --prune", ["two-writers"]),
        (POSTGRES, f"{THREE_NODES} --prune", ["empty-volume", "two-writers"]),
        (POSTGRES | at("more"), f"{ONE_NODE} --prune", ["empty-volume"]),
        ({"image": "web:1"}, f"{ONE_NODE} --prune", []),
    ],
)
def test_a_renamed_service_is_followed_by_its_data(plan: PlanChange, new: Any, options: str, errors: Any) -> None:
    assert plan({"db": POSTGRES}, {"store": new}, options).rules() == errors


@pytest.mark.parametrize(("node", "errors"), [("w1", ["two-writers"]), ("w2", [])])
def test_a_second_database_must_not_meet_the_first_on_its_volume(plan: PlanChange, node: str, errors: Any) -> None:
    first = {"db": POSTGRES | ON_W1}
    assert plan(first, first | {"reports": POSTGRES | on(f"node.hostname == {node}")}, THREE_NODES).rules() == errors


@pytest.mark.parametrize(("keys", "errors"), [({}, ["empty-volume"]), (ON_W1, [])])
def test_new_storage_under_the_same_name_applies_only_on_other_nodes(
    plan_files: PlanFiles, keys: Any, errors: Any
) -> None:
    write("old.yml", {"db": POSTGRES | ON_W1})
    write("site.yml", {"db": POSTGRES | keys}, volumes={"rows": NFS})
    planned = plan_files(f"site.yml --from old.yml {THREE_NODES}")
    assert (planned.rules(), planned.rules("warning")) == (errors, ["ignored"])


@pytest.mark.parametrize(
    ("keys", "warnings"), [({}, ["no-start"]), (ON_W1, []), ({"x-sim": {"shared": ["/srv/web.conf"]}}, [])]
)
def test_a_restart_that_may_leave_a_host_path_behind_warns(
    plan: PlanChange, keys: dict[str, Any], warnings: list[str]
) -> None:
    web = {"volumes": ["/srv/web.conf:/etc/web.conf:ro"]} | keys
    assert plan({"web": web}, {"web": web | RESTART}, THREE_NODES).rules("warning") == warnings


def test_start_first_on_the_host_network_warns(plan: PlanChange) -> None:
    web = START_FIRST | {"networks": ["host"]}
    planned = plan({"web": web}, {"web": web | RESTART}, networks={"host": {"external": True}})
    assert planned.rules("warning") == ["no-start"]


def test_ports_that_change_together_with_the_placement_restart_nothing(plan: PlanChange) -> None:
    planned = plan({"web": {}}, {"web": HOST_PORT | on("node.role == manager")})
    assert (planned.actions["web"], planned.rules("warning")) == ("updated", ["ignored"])


def test_a_database_of_another_stack_is_a_second_writer(plan: PlanChange) -> None:
    db = {"db": NO_VOLUME | at("/srv/rows")}
    assert plan({"web": {}}, {"web": {}} | db, f"{ONE_NODE} --with-stack {write('live.yml', db)}").rules() == [
        "two-writers"
    ]


def test_a_task_on_a_paused_node_goes_down_and_is_not_replaced(plan: PlanChange) -> None:
    web = plan({"web": ON_W1}, {"web": ON_W1 | RESTART}, PAUSED).data["services"]["web"]
    assert (web["hangs"], web["down"]) == (True, None)


def members(changed: int) -> dict[str, Any]:
    peers = {"ETCD_INITIAL_CLUSTER": "kv1=http://kv1:2380,kv2=http://kv2:2380,kv3=http://kv3:2380"}
    return {
        f"kv{n}": {"image": "etcd:3", "environment": peers | {"NEW": int(n <= changed)}, "volumes": ["rows:/data"]}
        | on(f"node.hostname == w{n}")
        for n in (1, 2, 3)
    }


@pytest.mark.parametrize(("changed", "errors"), [(1, []), (2, ["cluster-down"])])
def test_a_cluster_loses_its_quorum_if_most_members_change(plan: PlanChange, changed: int, errors: Any) -> None:
    assert plan(members(0), members(changed), "--managers 1 --workers 3").rules() == errors


@pytest.mark.parametrize(("kept", "errors"), [(2, []), (1, ["cluster-down"])])
def test_a_cluster_loses_its_quorum_if_most_members_are_removed(plan: PlanChange, kept: int, errors: Any) -> None:
    new = dict(list(members(0).items())[:kept])
    assert plan(members(0), new, "--managers 1 --workers 3 --prune").rules() == errors


def test_members_may_name_each_other_by_a_range(plan: PlanChange) -> None:
    minio = {"image": "minio/minio:1", "command": "server http://store{1...3}/data"}
    old, new = ({f"store{n}": minio | keys for n in (1, 2, 3)} for keys in ({}, RESTART))
    assert "cluster-down" in plan(old, new).rules()


@pytest.mark.parametrize("new", [{"web": {"deploy": {"replicas": 0}}}, {"site": {"x-sim": {"listen": "5s"}}}])
def test_the_limit_covers_a_port_whose_service_goes_away(plan: PlanChange, new: dict[str, Any]) -> None:
    port = {"ports": ["80:80"]}
    old, new = {"web": port}, {name: keys | port for name, keys in new.items()}
    rule = "downtime" if "web" not in new else "entry-point-lost"
    assert (plan(old, new, "--prune --max-downtime 2s").rules(), plan(old, new, "--prune").code) == ([rule], 0)


@pytest.mark.parametrize(("parallelism", "errors"), [(1, []), (0, ["cluster-down"])])
def test_replicas_keep_their_quorum_one_at_a_time(plan: PlanChange, parallelism: int, errors: Any) -> None:
    deploy = {"mode": "global", "update_config": {"parallelism": parallelism}}
    kv = {"x-sim": {"role": "member"}, "volumes": ["rows:/data"], "deploy": deploy}
    assert plan({"kv": kv}, {"kv": kv | RESTART}, THREE_NODES).rules() == errors


@pytest.mark.parametrize(
    ("keys", "limit", "errors"), [({}, "5s", []), ({}, "2s", ["downtime"]), (START_FIRST, "0s", [])]
)
def test_downtime_fails_only_above_the_limit(plan: PlanChange, keys: Any, limit: str, errors: list[str]) -> None:
    assert plan({"web": keys}, {"web": keys | RESTART}, f"{ONE_NODE} --max-downtime {limit}").rules() == errors


def test_an_entry_point_is_down_with_the_services_behind_it(plan: PlanChange) -> None:
    web = {"ports": ["80:80"], "environment": {"DB_HOST": "db"}}
    slow = POSTGRES | {"x-sim": {"listen": "20s"}}
    planned = plan({"web": web, "db": slow}, {"web": web, "db": slow | RESTART})
    down = planned.data["services"]["db"]["down"]
    times = dict.fromkeys(("down", "longest_unreachable", "total_unreachable"), down)
    assert planned.data["entry_points"] == [{"name": "port 80", **times}]
    assert 20 < down <= planned.data["duration"] < 30


@pytest.mark.parametrize("fails", [True, False])
def test_a_plan_says_that_a_failed_update_can_end_in_other_ways(plan: PlanChange, fails: bool) -> None:
    web = {"deploy": {"update_config": {"failure_action": "rollback"}}}
    new = web | RESTART | ({"x-sim": {"run": "1s", "exit": 1}} if fails else {})

    assert plan({"web": web}, {"web": new}).assumes("The failed update of web ends as with these seeds") is fails


def test_a_fix_states_the_downtime_that_it_costs(plan: PlanChange) -> None:
    proxy = {"ports": [{"target": 80, "published": 80, "mode": "host"}]}
    proxy |= {"deploy": {"update_config": {"order": "start-first"}}}
    old, new = {"proxy": proxy}, {"proxy": proxy | {"image": "proxy:2"}}

    [fix] = plan(old, new).data["findings"][0]["fixes"]
    [advice] = plan(old, new, "--managers 1 --workers 0 --max-downtime 1s").data["findings"][0]["fixes"]

    assert fix["diff"] and "Cost: proxy is down for" in fix["text"]
    assert not advice["diff"] and "Cost: proxy is down for" in advice["text"]


def test_a_fix_that_fails_its_test_is_replaced_by_the_reason(plan: PlanChange) -> None:
    files = {"volumes": ["rows:/data"], "x-sim": {"role": "stateful"}}

    withheld = plan({"files": files}, {"files": files | {"deploy": {"replicas": 2}}})
    offered = plan(
        {"files": files}, {"files": files | RESTART | {"deploy": {"update_config": {"order": "start-first"}}}}
    )

    assert withheld.rules() == offered.rules() == ["two-writers"]
    assert not withheld.data["findings"][0]["fixes"]
    assert "A change of `max_replicas_per_node` was tested, but then files never gets all its tasks." in withheld.text
    assert offered.data["findings"][0]["fixes"]
    assert "No fix is offered" not in offered.text


@pytest.mark.parametrize(
    ("old", "new", "warns"),
    [
        ({}, {"entrypoint": "sleep", "command": "infinity"}, True),
        ({"command": "serve"}, {"command": "/bin/sh -c 'tail -f /dev/null'"}, True),
        ({}, {"command": "sh -c 'sleep 5 && serve'"}, False),
        ({"command": "sleep 1d"}, {"command": "sleep infinity"}, False),
    ],
)
def test_a_new_command_that_only_waits_gets_a_warning(
    plan: PlanChange, old: dict[str, str], new: dict[str, str], warns: bool
) -> None:
    planned = plan({"web": old}, {"web": new})

    assert planned.code == 0
    assert ("no-start" in planned.rules("warning")) is warns


def test_a_job_is_not_listed_as_an_entry_point_that_is_down(plan: PlanChange) -> None:
    job = {"ports": ["80:80"], "x-sim": {"role": "job"}}

    planned = plan({"setup": job}, {"setup": job | {"image": "setup:2"}}, "--max-downtime 1s")

    assert planned.code == 0
    assert "are down" not in planned.text


@pytest.mark.parametrize(("parallelism", "errors"), [(1, []), (2, ["downtime"])])
def test_an_accepted_loss_of_quorum_still_counts_against_the_limit(
    plan: PlanChange, parallelism: int, errors: list[str]
) -> None:
    deploy = {"replicas": 3, "update_config": {"parallelism": parallelism, "delay": "10s"}}
    kv = {"ports": ["80:80"], "deploy": deploy, "x-sim": {"role": "member", "accept": "cluster-down"}}

    planned = plan({"kv": kv}, {"kv": kv | {"image": "kv:2"}}, "--managers 1 --workers 0 --max-downtime 1s")

    assert planned.rules() == errors


@pytest.mark.parametrize(
    ("before", "after", "keys", "is_lost"),
    [(5, 3, RESTART, True), (5, 3, {}, False), (5, 4, RESTART, False), (1, 3, {}, False), (3, 5, RESTART, False)],
)
def test_a_resized_cluster_needs_a_majority_of_its_old_members(
    plan: PlanChange, before: int, after: int, keys: dict[str, Any], is_lost: bool
) -> None:
    old, new = ({"x-sim": {"role": "member"}, "deploy": {"replicas": size}} for size in (before, after))
    assert ("cluster-down" in plan({"kv": old}, {"kv": new | keys}, THREE_NODES).rules()) == is_lost
