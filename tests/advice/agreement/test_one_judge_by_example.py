"""Harm is FAIL, a doubt is UNKNOWN, and anything else passes, whichever command is asked."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from tests.support.command import Command

pytestmark = pytest.mark.usefixtures("in_process", "without_fixes")

Keys = dict[str, Any]
PG = "/var/lib/postgresql/data"
ONE_NODE, THREE_NODES = "--managers 1 --workers 0", "--managers 1 --workers 2"
VOLUMES = {
    "one": {},
    "two": {},
    "nfs": {"driver_opts": {"type": "nfs", "o": "addr=10.0.0.9", "device": ":/rows"}},
    "bound": {"driver_opts": {"type": "none", "o": "bind", "device": "/srv/san/db"}},
}
ON_WORKERS = {"placement": {"constraints": ["node.role == worker"]}}
NEVER_RESTARTED = {"restart_policy": {"condition": "none"}, **ON_WORKERS}
DURABLE_REDIS = {"image": "redis:7", "command": "--appendonly yes", "volumes": ["one:/data"]}
START_FIRST = {"update_config": {"order": "start-first"}}


def postgres(volume: str = "one", tag: int = 16, node: str = "", mode: str = "rw", **keys: Any) -> Keys:
    deploy = {"placement": {"constraints": [f"node.hostname == {node}"]}} if node else {}
    return {"image": f"postgres:{tag}", "volumes": [f"{volume}:{PG}:{mode}"], "deploy": deploy, **keys}


def write(name: str, services: Keys) -> None:
    Path(name).write_text(json.dumps({"services": services, "volumes": VOLUMES}))


def ask(command: Command, line: str) -> Keys:
    """Return a command's JSON report, with what it printed as `text`."""
    options = "--out=" if line.startswith("run") else "--seeds 1 --jobs 1"
    ran = command(f"{line} {options} --json report.json" + ("" if "--stack" in line else " --stack s"))
    report = json.loads(Path("report.json").read_text())
    assert ran.code == (report["state"] != "PASS")
    return dict(report, text=ran.text)


STACKS: dict[str, tuple[Keys, str, str, str]] = {
    "two databases on one volume": ({"db": postgres(), "copy": postgres()}, ONE_NODE, "update", "FAIL"),
    "two databases on two volumes": ({"db": postgres(), "copy": postgres("two")}, ONE_NODE, "update", "PASS"),
    "a backup of a database's files": (
        {"db": postgres(), "backup": {"image": "acme/backup:1", "volumes": ["one:/from:ro"]}},
        ONE_NODE, "update", "PASS",
    ),
    "a stale writer on NFS": ({"db": postgres("nfs", deploy=ON_WORKERS)}, THREE_NODES, "isolate:w1", "FAIL"),
    "a mount within the data folder": (
        {"vault": {"image": "vaultwarden/server:1", "volumes": ["one:/data/attachments"]}}, ONE_NODE, "update", "FAIL"
    ),
    "two Redis servers that keep their data": (
        {"kv": DURABLE_REDIS | {"deploy": {"replicas": 2}}}, THREE_NODES, "update", "FAIL"
    ),
    "two caches": ({"kv": {"image": "redis:7", "deploy": {"replicas": 2}}}, THREE_NODES, "update", "PASS"),
    "replicas that share uploads": (
        {"app": {"image": "acme/app:1", "volumes": ["nfs:/app/uploads"], "deploy": {"replicas": 2, **START_FIRST}}},
        THREE_NODES, "update", "PASS",
    ),
    "two services that share uploads": (
        {name: {"image": f"{name}:1", "volumes": ["nfs:/uploads"], "deploy": START_FIRST} for name in ("web", "cut")},
        THREE_NODES, "update", "PASS",
    ),
    "a second writer whose role is a guess": (
        {"app": {"image": "acme/app:1", "volumes": ["one:/data"], "deploy": START_FIRST}}, ONE_NODE, "update", "UNKNOWN"
    ),
    "a data folder that a configuration file may move": (
        {"db": {"image": "mysql:8", "volumes": ["one:/sql", "./my.cnf:/etc/mysql/my.cnf:ro"]}},
        ONE_NODE, "update", "UNKNOWN",
    ),
    "parts of a folder that may have all its data": (
        {"db": {"image": "neo4j:5", "volumes": ["one:/data/databases", "two:/data/transactions"]}},
        ONE_NODE, "update", "UNKNOWN",
    ),
    "a queue worker that is never restarted": (
        {"jobs": {"image": "acme/app:1", "command": "celery worker", "deploy": NEVER_RESTARTED}},
        "--managers 3 --workers 1", "off:w1", "FAIL",
    ),
    "a one-off task": (
        {"setup": {"image": "acme/app:1", "deploy": NEVER_RESTARTED}}, "--managers 3 --workers 1", "off:w1", "PASS"
    ),
    "a cache that may drop any key": (
        {"kv": DURABLE_REDIS | {"command": "--maxmemory-policy allkeys-lru", "deploy": ON_WORKERS}},
        THREE_NODES, "gone:w1", "PASS",
    ),
    "a bound device": ({"db": postgres("bound", deploy=ON_WORKERS)}, THREE_NODES, "gone:w1", "FAIL"),
    "a bound device that is shared": (
        {"db": postgres("bound", deploy=ON_WORKERS) | {"x-sim": {"shared": "/srv/san"}}}, THREE_NODES, "gone:w1", "PASS"
    ),
}  # fmt: skip


@pytest.mark.parametrize(("services", "nodes", "failure", "state"), STACKS.values(), ids=STACKS)
def test_run_and_survive_give_one_answer(
    command: Command, services: Keys, nodes: str, failure: str, state: str
) -> None:
    for keys in services.values():
        keys.setdefault("x-sim", {}).update({"starts_on": ["w1"]} if keys.get("deploy") == ON_WORKERS else {})
    write("stack.yml", services)

    reports = [ask(command, f"{name} stack.yml {nodes} --failure {failure}") for name in ("run", "survive")]

    assert [report["state"] for report in reports] == [state, state]


DEPLOYS: dict[str, tuple[Keys, str]] = {
    "a new major version": ({"db": postgres(tag=17, node="w1")}, "FAIL"),
    "a read-only volume": ({"db": postgres(node="w1", mode="ro")}, "FAIL"),
    "a new name beside the old container": ({"store": postgres(node="w1")}, "FAIL"),
    "a new name and a read-only volume": ({"store": postgres(node="w1", mode="ro")}, "FAIL"),
    "a new name and a new volume": ({"store": postgres("two", node="w1")}, "FAIL"),
    "a new name and a new node": ({"store": postgres(node="w2")}, "FAIL"),
    "a further database": ({"db": postgres(node="w1"), "store": postgres("two", node="w1")}, "PASS"),
    "a new variable": ({"db": postgres(node="w1", environment={"TZ": "UTC"})}, "PASS"),
}


@pytest.mark.parametrize(("services", "state"), DEPLOYS.values(), ids=DEPLOYS)
def test_run_and_plan_give_one_answer(command: Command, services: Keys, state: str) -> None:
    write("old.yml", {"db": postgres(node="w1")})
    write("new.yml", services)

    lines = ("run old.yml --deploy new.yml@20s", "plan new.yml --from old.yml")

    assert [ask(command, f"{line} {THREE_NODES}")["state"] for line in lines] == [state, state]


@pytest.mark.parametrize("line", ["run old.yml --deploy new.yml@20s", "plan new.yml --from old.yml"])
def test_each_line_that_a_doubt_prints_settles_it(command: Command, line: str) -> None:
    def answer(x_sim: Keys) -> Keys:
        app = {"image": "acme/app:1", "volumes": ["one:/data"], "deploy": START_FIRST, "x-sim": x_sim}
        write("old.yml", {"app": app})
        write("new.yml", {"app": app | {"image": "acme/app:2"}})
        return ask(command, f"{line} {ONE_NODE}")

    doubt = answer({})
    offered = dict.fromkeys(re.findall(r"role: (\w+)", doubt["text"]))

    assert doubt["state"] == "UNKNOWN"
    assert {answer({"role": role})["state"] for role in offered} == {"PASS", "FAIL"}


@pytest.mark.parametrize("stack", ["tools", "shared-tools", "nfs-ui"])
def test_a_bound_device_gets_the_same_advice_under_every_stack_name(command: Command, stack: str) -> None:
    write("stack.yml", {"db": postgres("bound")})

    report = ask(command, f"run stack.yml --stack {stack} --managers 3 --workers 0 --crash m1@10s+60s")

    advice = [report["text"].index(text) for text in (f"Pin {stack}_db to m1", "{shared: ", "accept: empty-volume")]
    assert (report["state"], report["outcome"], advice) == ("FAIL", "violation", sorted(advice))


@pytest.mark.parametrize("line", ["run stack.yml --set duration=2m", "survive stack.yml"])
def test_a_server_that_exits_with_0_is_no_periodic_task(command: Command, line: str) -> None:
    write("stack.yml", {"web": {"image": "nginx:1.27", "ports": ["80:80"], "x-sim": {"run": "1s", "exit": 0}}})

    assert ask(command, f"{line} {ONE_NODE}")["state"] == "FAIL"


@pytest.mark.parametrize(("replicas", "state"), [(1, "PASS"), (2, "FAIL")])
def test_a_setting_without_an_effect_is_no_protection(command: Command, replicas: int, state: str) -> None:
    settings = {"placement": {"preferences": [{"spread": "node.labels.zone"}]}, "update_config": {"delay": "10s"}}
    line = f"survive stack.yml {ONE_NODE} --failure update --baseline known.json"
    write("stack.yml", {"web": {"image": "acme/web:1", "deploy": {"replicas": replicas, **settings}}})
    ask(command, f"{line} --update-baseline")
    write("stack.yml", {"web": {"image": "acme/web:1", "deploy": {"replicas": replicas}}})

    assert ask(command, line)["state"] == state


@pytest.mark.parametrize(("image", "state"), [("postgres:16", "FAIL"), ("nginx:1.27", "PASS")])
def test_a_service_that_python_creates_can_lose_its_data(image: str, state: str) -> None:
    swarm = swarmsim.Cluster(managers=1, workers=2)
    swarm.create("db", image=image)
    swarm.run_for("20s")
    swarm.kill("db.1")
    swarm.run_for("2m")

    assert swarm.result().state == state


def test_another_image_is_not_taken_for_a_made_up_release_because_of_its_tag() -> None:
    timeline = [{"at": "10s", "update": "app", "image": "mysql:next"}, {"at": "40s", "kill": "app"}]
    scenario = swarmsim.Scenario(cluster={"managers": 1}, services={"app": {"image": "app:1"}}, timeline=timeline)

    assert swarmsim.run(scenario).state == "FAIL"


@pytest.mark.parametrize(
    ("old", "new", "folder", "state"),
    [
        ("mariadb:11.4", "mysql:8.4", "/var/lib/mysql", "FAIL"),
        ("mysql:8.0", "mariadb:10.11", "/var/lib/mysql", "FAIL"),
        ("mysql:5.7", "mariadb:10.3", "/var/lib/mysql", "PASS"),
        ("elasticsearch:8.15.0", "elasticsearch:7.17.0", "/usr/share/elasticsearch/data", "FAIL"),
        ("elasticsearch:7.17.0", "elasticsearch:8.15.0", "/usr/share/elasticsearch/data", "PASS"),
        ("elasticsearch:7.17.0", "elasticsearch:9.1.0", "/usr/share/elasticsearch/data", "FAIL"),
        ("rabbitmq:3.12", "rabbitmq:4.0", "/var/lib/rabbitmq", "FAIL"),
        ("rabbitmq:3.13", "rabbitmq:4.0", "/var/lib/rabbitmq", "PASS"),
        ("redis:7.4", "redis:7.2", "/data", "FAIL"),
        ("redis:7.4", "valkey/valkey:8", "/data", "FAIL"),
        ("redis:7.2", "valkey/valkey:8", "/data", "PASS"),
        ("gitea/gitea:1.22", "gitea/gitea:1.21", "/data", "FAIL"),
        ("gitea/gitea:1.21", "gitea/gitea:1.22", "/data", "PASS"),
    ],
)
def test_files_that_the_makers_rule_out_are_harm(command: Command, old: str, new: str, folder: str, state: str) -> None:
    write("old.yml", {"db": {"image": old, "hostname": "db", "volumes": [f"one:{folder}"]}})
    write("new.yml", {"db": {"image": new, "hostname": "db", "volumes": [f"one:{folder}"]}})

    lines = ("run old.yml --deploy new.yml@20s", "plan new.yml --from old.yml")

    assert [ask(command, f"{line} {ONE_NODE}")["state"] for line in lines] == [state, state]


def test_a_cache_can_go_back_to_an_earlier_format_on_a_new_volume(command: Command) -> None:
    write("old.yml", {"kv": {"image": "redis:7.4", "volumes": ["one:/data"]}})
    write("new.yml", {"kv": {"image": "redis:7.2", "volumes": ["two:/data"], "x-sim": {"accept": "empty-volume"}}})

    lines = ("run old.yml --deploy new.yml@20s", "plan new.yml --from old.yml")

    assert [ask(command, f"{line} {ONE_NODE}")["state"] for line in lines] == ["PASS", "PASS"]


def test_a_client_of_a_cache_does_not_mind_the_format_of_its_files(command: Command) -> None:
    client = {"command": "redis-cli -h kv monitor", "volumes": ["one:/data"]}
    write("old.yml", {"watch": client | {"image": "redis:7.4"}})
    write("new.yml", {"watch": client | {"image": "redis:7.2"}})

    lines = ("run old.yml --deploy new.yml@20s", "plan new.yml --from old.yml")

    assert [ask(command, f"{line} {ONE_NODE}")["state"] for line in lines] == ["PASS", "PASS"]


def test_a_rabbitmq_with_a_new_host_name_does_not_meet_its_old_files(command: Command) -> None:
    queue = {"volumes": ["one:/var/lib/rabbitmq"], "x-sim": {"accept": "empty-volume"}}
    write("old.yml", {"queue": queue | {"image": "rabbitmq:3.12"}})
    write("new.yml", {"queue": queue | {"image": "rabbitmq:4.0"}})

    lines = ("run old.yml --deploy new.yml@20s", "plan new.yml --from old.yml")

    assert [ask(command, f"{line} {ONE_NODE}")["state"] for line in lines] == ["PASS", "PASS"]


@pytest.mark.parametrize(("x_sim", "state"), [({}, "UNKNOWN"), ({"accept": "no-start"}, "PASS")])
def test_an_upgrade_while_scaled_to_0_is_a_doubt(x_sim: Keys, state: str) -> None:
    steps = [{"scale": "db", "replicas": 0}, {"update": "db", "image": "postgres:17"}, {"scale": "db", "replicas": 1}]
    timeline = [{"at": f"{20 * (n + 1)}s", **step} for n, step in enumerate(steps)]
    data = {"cluster": {"managers": 1}, "services": {"db": postgres() | {"x-sim": x_sim}}, "volumes": VOLUMES}

    assert swarmsim.run(swarmsim.Scenario(**data, timeline=timeline)).state == state


def test_the_last_line_states_a_doubt_once(command: Command) -> None:
    write("stack.yml", {"db": {"image": "neo4j:5", "volumes": ["one:/data/databases"]}})

    last_line = command(f"run stack.yml {ONE_NODE} --failure update --out=").out.splitlines()[-1]

    assert (last_line.startswith("UNKNOWN"), last_line.count("without its data")) == (True, 1)
