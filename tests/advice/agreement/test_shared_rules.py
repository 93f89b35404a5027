"""`plan` and `survive` have the same rules and the same ranking, and say what they did not check."""

from typing import Any

import pytest

from tests.advice.plan.conftest import ONE_NODE, POSTGRES, PlanChange, PlanFiles, on, write
from tests.advice.survive.conftest import Survive
from .test_shapes import DATABASE, HOST_PORT, RESTART, START_FIRST, UPDATE

MANAGERS = "--managers 3 --workers 0"
GLOBAL = {"deploy": {"mode": "global"}}
CLIENT = {"environment": {"DB_HOST": "db"}}


def levels(planned: Any, rule: str) -> list[str]:
    return [finding["level"] for finding in planned.data["findings"] if finding["rule"] == rule]


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(
    ("keys", "client", "nodes", "level"),
    [
        (GLOBAL, CLIENT, MANAGERS, "error"),
        (GLOBAL, {}, MANAGERS, "warning"),
        (GLOBAL, CLIENT, ONE_NODE, ""),
        (on("node.labels.db == yes", mode="global"), CLIENT, MANAGERS, ""),
        (GLOBAL | {"x-sim": {"role": "member"}}, CLIENT, MANAGERS, ""),
    ],
)
def test_a_global_database_is_a_separate_one_on_each_node(
    plan: PlanChange, survive: Survive, keys: Any, client: Any, nodes: str, level: str
) -> None:
    planned = plan({"api": client}, {"api": client, "db": POSTGRES | keys}, nodes)
    surveyed = survive({"api": client, "db": DATABASE | keys}, f"{nodes} {UPDATE}")

    for out in (planned, surveyed):
        assert ("[split-data]" in out.text, out.code) == (bool(level), level == "error")
        assert not level or f"{level}[split-data]: db is a separate database on each node" in out.text


@pytest.mark.parametrize(("label", "code"), [("traefik.swarm.lbswarm", 1), ("traefik.docker.lbswarm", 0)])
def test_a_service_that_traefik_leaves_out_is_an_error(
    plan: PlanChange, survive: Survive, label: str, code: int
) -> None:
    labels = {"traefik.enable": "true", "traefik.http.routers.a.rule": "Host(`a.test`)", "traefik.docker.network": "x"}
    labels |= {"traefik.http.services.a.loadbalancer.server.port": "80"}
    edge = {"image": "traefik:v3.6", "command": ["--providers.swarm"], "ports": ["80:80"]}
    edge |= {"volumes": ["/var/run/docker.sock:/var/run/docker.sock"]}
    old, new = ({"edge": edge, "web": {"deploy": {"labels": each}}} for each in (labels, labels | {label: "true"}))

    for out in (plan(old, new), survive(new, f"{ONE_NODE} {UPDATE}")):
        assert (out.code, "error[no-route]: web gets no route from Traefik" in out.text) == (code, bool(code))


@pytest.mark.parametrize(
    ("keys", "level"), [({"x-sim": {"role": "singleton"}}, "error"), ({"command": "cron"}, "warning")]
)
def test_plan_finds_a_singleton_that_runs_twice(plan: PlanChange, keys: Any, level: str) -> None:
    twice = keys | {"deploy": START_FIRST}

    assert levels(plan({"app": twice}, {"app": twice | RESTART}), "two-instances") == [level]
    assert levels(plan({"app": keys}, {"app": keys | RESTART}), "two-instances") == []


@pytest.mark.parametrize(("keys", "moves"), [({}, True), (on("node.hostname == m1"), False), (GLOBAL, False)])
def test_plan_finds_a_host_port_that_can_move(plan: PlanChange, keys: Any, moves: bool) -> None:
    proxy = HOST_PORT | keys

    assert levels(plan({"proxy": proxy}, {"proxy": proxy | RESTART}, MANAGERS), "port-moves") == ["warning"] * moves


@pytest.mark.parametrize(("nodes", "warns"), [(ONE_NODE, True), (MANAGERS, False)])
def test_a_deploy_that_blocks_later_updates_warns(plan: PlanChange, nodes: str, warns: bool) -> None:
    planned = plan({"proxy": HOST_PORT}, {"proxy": HOST_PORT | {"deploy": START_FIRST}}, nodes)

    assert (planned.code, levels(planned, "update-stuck")) == (0, ["warning"] * warns)


def test_a_port_that_is_no_longer_published_is_listed(plan: PlanChange) -> None:
    moved = plan({"web": {"ports": ["80:80"]}}, {"web": {"ports": ["8080:80"]}})
    added = plan({"web": {"ports": ["80:80"]}}, {"web": {"ports": ["80:80", "8080:80"]}})

    assert (moved.rules("warning"), added.rules("warning")) == (["entry-point-lost"], [])


# ---- two writers --------------------------------------------------------------------------------------------


def test_a_volume_that_only_the_new_container_mounts_has_one_writer(plan: PlanChange) -> None:
    old = {"deploy": START_FIRST}

    planned = plan({"app": old}, {"app": old | {"volumes": ["more:/srv/uploads"]}})

    assert [finding["rule"] for finding in planned.data["findings"]] == ["empty-volume"]


@pytest.mark.parametrize(
    ("action", "outcome", "version"),
    [
        ("rollback", "the new tasks fail, and it is rolled back", "old"),
        ("pause", "the first new container fails", "new"),
    ],
)
def test_a_container_that_is_locked_out_of_its_data_fails(
    plan: PlanChange, action: str, outcome: str, version: str
) -> None:
    config = {"update_config": {"order": "start-first", "failure_action": action}}
    db = {"image": "mongo:7", "volumes": ["rows:/data/db"], "deploy": config}

    planned = plan({"db": db}, {"db": db | RESTART})

    assert (planned.rules(), planned.data["services"]["db"]["ends_on"]) == (["two-writers"], version)
    assert outcome in planned.text and "no downtime" not in planned.text


# ---- order, groups and unknowns -----------------------------------------------------------------------------


def test_the_worst_service_comes_first_and_findings_with_one_cause_share_a_block(
    plan: PlanChange, survive: Survive
) -> None:
    managers = on("node.role == manager")
    mounts = {"tools": "/srv/a:/opt/tools", "models": "/srv/b:/models", "db": "/srv/c:/var/lib/postgresql/data"}
    old = {name: {"volumes": [mount], **managers} for name, mount in mounts.items()}
    old["db"]["image"] = "postgres:16"

    planned = plan(old, {name: keys | RESTART for name, keys in old.items()}, "--workers 1")
    surveyed = survive(old, f"--workers 1 {UPDATE}")

    assert [finding["services"] for finding in planned.data["findings"]] == [["db"], ["tools"], ["models"]]
    assert planned.text.count("warning[empty-volume]") == 1
    assert "db, tools and models can restart on another node, without their data" in planned.text
    assert surveyed.data["findings"][0]["services"][0]["service"] == "db"


@pytest.mark.parametrize(("image", "is_listed"), [("example/ledgerdb:3", True), ("postgres:16", False)])
def test_one_line_lists_what_was_not_checked(plan: PlanChange, survive: Survive, image: str, is_listed: bool) -> None:
    db = {"image": image, "volumes": ["/srv/db:/var/lib/postgresql/data"]}
    restarted = db | {"stop_grace_period": "30s"}

    for out in (plan({"db": db}, {"db": restarted}), survive({"db": db}, f"{ONE_NODE} {UPDATE}")):
        assert ("Not checked: the data folder of db" in out.text, bool(out.data["not_checked"])) == (is_listed,) * 2


@pytest.mark.parametrize(
    ("mount", "level"), [("more:/letsencrypt", "note"), ("/mnt/cephfs/a:/data", "note"), ("more:/things", "warning")]
)
def test_files_that_can_be_rebuilt_or_seem_shared_are_a_note(plan: PlanChange, mount: str, level: str) -> None:
    app = {"volumes": [mount]}

    assert levels(plan({"app": app}, {"app": app | RESTART}, MANAGERS), "empty-volume") == [level]


@pytest.mark.parametrize(
    ("name", "is_listed"), [("db", True), ("desk-postgresql", True), ("postgres-ui", False), ("web", False)]
)
def test_a_database_that_is_not_known_is_listed_even_without_a_volume(
    plan: PlanChange, name: str, is_listed: bool
) -> None:
    planned = plan({name: {"image": "example/ticks:7"}}, {name: {"image": "example/ticks:8"}})

    assert ("Not checked: the data folder of" in planned.text) == is_listed


@pytest.mark.parametrize(("image", "is_listed"), [("mysql:8.0", True), ("percona:5.7", True), ("mysql:5.7.44", False)])
def test_an_upgrade_of_a_database_that_is_not_judged_is_listed(plan: PlanChange, image: str, is_listed: bool) -> None:
    db = {"image": "mysql:5.7", "volumes": ["rows:/var/lib/mysql"]}

    assert (
        "whether the new version of db can open" in plan({"db": db}, {"db": db | {"image": image}}).text
    ) == is_listed


@pytest.mark.parametrize(
    ("keys", "code"),
    [
        ({"image": "elasticsearch:8.13.0", "environment": ["node.roles=[]"]}, 0),
        ({"image": "elasticsearch:8.13.0", "environment": ["node.roles=[data]"]}, 1),
        ({"image": "prom/prometheus:v3.1.0", "command": "--config.file=/p.yml --agent"}, 0),
        ({"image": "prom/prometheus:v3.1.0", "command": "--config.file=/p.yml"}, 1),
    ],
)
def test_a_store_that_only_forwards_needs_no_volume(plan: PlanChange, keys: Any, code: int) -> None:
    assert plan({"front": keys}, {"front": keys | {"labels": {"release": "2"}}}).code == code


def routed(traefik: str, labels: dict[str, str], **deploy: Any) -> dict[str, Any]:
    labels = {"traefik.enable": "true", "traefik.http.routers.a.rule": "Host(`a.test`)", **labels}
    edge = {"image": f"traefik:{traefik}", "ports": ["80:80"], **on("node.role == manager")}
    return {"edge": edge, "web": {"deploy": {"labels": labels, "replicas": 2, **deploy}}}


@pytest.mark.parametrize(
    ("old", "new", "is_advised"),
    [
        (routed("v2.11", {}), routed("v2.11", {}), True),
        (routed("v2.11", {}, endpoint_mode="dnsrr"), routed("v2.11", {}), False),
        (routed("v2.11", {}, endpoint_mode="dnsrr"), routed("v2.11", {"traefik.docker.lbswarm": "true"}), False),
        (routed("v3.4", {"traefik.docker.network": "x"}), routed("v3.4", {"traefik.swarm.network": "x"}), False),
    ],
)
def test_a_label_goes_first_only_if_it_suits_what_is_running(
    plan: PlanChange, old: Any, new: Any, is_advised: bool
) -> None:
    planned = plan(old, new | {"web": new["web"] | RESTART})

    assert ("deploy of its own" in planned.text or "deploy of their own" in planned.text) == is_advised
    assert ("no label can go first" in planned.text) != is_advised


def test_scaling_that_gets_stuck_mixes_no_versions(plan: PlanChange) -> None:
    planned = plan({"web": HOST_PORT}, {"web": HOST_PORT | {"deploy": {"replicas": 2}}}, ONE_NODE)

    assert (levels(planned, "update-stuck"), levels(planned, "mixed-versions")) == (["error"], [])


def test_the_fix_of_a_stuck_update_says_how_to_replace_a_task_that_already_waits(plan: PlanChange) -> None:
    stuck = HOST_PORT | {"deploy": START_FIRST}

    planned = plan({"web": stuck}, {"web": stuck | RESTART}, ONE_NODE)

    assert "If it is already stuck, run `docker service update --force" in planned.text


@pytest.mark.parametrize(
    ("image", "folder", "change", "phrase"),
    [
        ("redis:6.2", "/data", {"command": "redis-server --appendonly yes"}, "with the new command"),
        ("prom/prometheus:v3.1.0", "/prometheus", {"command": "--config.file=/p.yml"}, "with the new command"),
        ("nextcloud:28", "/var/www/html", {"image": "nextcloud:29"}, "can open the old data"),
        ("postgres:16", "/var/lib/postgresql/data", {"image": "postgres:16-alpine"}, "can open the old data"),
        ("postgres:16.3", "/var/lib/postgresql/data", {"image": "postgres:16.6"}, ""),
        ("example/shop:1", "/uploads", {"image": "example/shop:2", "command": "serve"}, "can open the old data"),
        ("example/shop:1", "/uploads", {"command": "serve"}, ""),
    ],
)
def test_a_change_in_how_a_store_reads_its_files_is_listed_as_not_checked(
    plan: PlanChange, image: str, folder: str, change: Any, phrase: str
) -> None:
    store = {"image": image, "volumes": [f"/srv/data:{folder}"]}

    listed = plan({"store": store}, {"store": store | change}, ONE_NODE).data["not_checked"]

    assert [each.endswith(phrase) for each in listed] == [True] * bool(phrase)


@pytest.mark.parametrize(("nodes", "level"), [("", "warning"), ("--managers 3 --workers 1", "error"), (MANAGERS, "")])
def test_a_move_to_a_spare_node_is_an_error_only_if_that_node_is_real(plan: PlanChange, nodes: str, level: str) -> None:
    deploy = {"replicas": 3, "placement": {"max_replicas_per_node": 1}}
    index = {"volumes": ["/srv/index:/data"], "deploy": deploy, "x-sim": {"role": "stateful"}}

    planned = plan({"index": index}, {"index": index | RESTART}, nodes)

    assert levels(planned, "empty-volume") == [level] * bool(level)


def test_a_database_that_gets_another_label_and_device_may_start_empty(plan_files: PlanFiles) -> None:
    db = {"image": "postgres:16", "volumes": ["data:/var/lib/postgresql/data"]}
    device = {"driver_opts": {"type": "none", "o": "bind", "device": "/mnt/disk/db"}}
    old = write("old.yml", {"db": db | on("node.labels.database == true")}, volumes={"data": {}})
    new = write("site.yml", {"db": db | on("node.labels.photos == true")}, volumes={"data": device})

    assert "warning[empty-volume]: db may start without its data" in plan_files(f"{new} --from {old}").text


@pytest.mark.parametrize(("folder", "level"), [("data", "note"), ("themes", "warning")])
def test_a_program_may_keep_only_the_data_part_of_its_folder(plan: PlanChange, folder: str, level: str) -> None:
    blog = {"image": "ghost:5", "volumes": [f"/srv/blog:/var/lib/ghost/content/{folder}"]}

    assert levels(plan({"blog": blog}, {"blog": blog | RESTART}, ONE_NODE), "empty-volume") == [level]


@pytest.mark.parametrize(("keys", "count"), [({"volumes": ["/srv/app:/data"]}, 1), ({}, 0)])
def test_start_first_on_data_is_reported_in_the_deploy_that_adds_it(plan: PlanChange, keys: Any, count: int) -> None:
    planned = plan({"app": keys}, {"app": keys | {"deploy": START_FIRST}}, ONE_NODE)

    assert levels(planned, "two-writers") == ["warning"] * count


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(("path", "is_shown"), [("/mnt/gluster/git", False), ("/srv/git", True)])
def test_survive_only_notes_a_move_of_files_that_seem_shared(survive: Survive, path: str, is_shown: bool) -> None:
    surveyed = survive({"git": {"volumes": [f"{path}:/data"]}}, f"{MANAGERS} --seeds 1")

    assert "empty-volume" in surveyed.text
    assert ("[empty-volume]" in surveyed.text) == is_shown


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(("keys", "is_warning"), [({}, True), ({"deploy": {"replicas": 1}}, False)])
def test_a_second_replica_is_not_urged_if_the_file_asks_for_one(survive: Survive, keys: Any, is_warning: bool) -> None:
    surveyed = survive({"web": {"ports": ["80:80"], **keys}}, f"{MANAGERS} --seeds 1")

    assert ("warning[one-replica]" in surveyed.text) == is_warning
