"""The smallest deploy for each rule of `plan`, with its whole report."""

from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from swarmsim.advice.findings.kinds import OF_PLAN
from tests.advice.plan.conftest import ONE_NODE, POSTGRES, Services, on, write
from tests.advice.why.dumps import CRASHES, save_dump
from tests.support.command import Command


class Deploy(NamedTuple):
    level: str
    old: Services
    new: Services
    options: str = ONE_NODE
    #: If this is given, `plan` starts from a dump of a swarm with the old services, after these timeline entries.
    timeline: list[dict[str, Any]] | None = None


def changed(level: str, keys: dict[str, Any], change: dict[str, Any], options: str = ONE_NODE) -> Deploy:
    return Deploy(level, {"app": keys}, {"app": keys | change}, options)


def etcd(tag: str) -> Services:
    peers = {"ETCD_INITIAL_CLUSTER": "kv1=http://kv1:2380,kv2=http://kv2:2380,kv3=http://kv3:2380"}
    member = {"image": f"etcd:{tag}", "environment": peers}
    return {f"kv{n}": member | {"volumes": [f"/srv/kv{n}:/data"]} for n in (1, 2, 3)}


RESTART = {"environment": {"RELEASE": "2"}}
START_FIRST = {"deploy": {"update_config": {"order": "start-first"}}}
HOST_PORT = {"ports": [{"target": 80, "published": 80, "mode": "host"}]}
PORT = {"ports": ["80:80"]}
ONE_OFF = {"restart_policy": {"condition": "none"}, "update_config": {"failure_action": "rollback"}}
SOCKET = "/var/run/docker.sock:/var/run/docker.sock"
TRAEFIK = {"image": "traefik:v3.6", "command": "--providers.swarm", "volumes": [SOCKET], **PORT}
ROUTE = {
    "traefik.http.routers.app.rule": "Host(`app.example`)",
    "traefik.http.services.app.loadbalancer.server.port": "80",
}
CLIENT = {"web": {"environment": {"DB_HOST": "db"}}}
SLOW_STOP = {"stop_grace_period": "3s", "x-sim": {"stop": "1m"}}
DEPLOYS = {
    "refused": changed("error", {}, {"deploy": {"mode": "global"}}),
    "empty-volume": changed("error", POSTGRES, {"volumes": ["more:/var/lib/postgresql/data"]}),
    "unused-volume": changed(
        "error", {"image": "postgres:16"}, {"volumes": ["rows:/rows"], "x-sim": {"accept": "empty-volume"}}
    ),
    "two-writers": changed("error", POSTGRES | START_FIRST, RESTART),
    "split-data": Deploy("error", CLIENT, CLIENT | {"db": POSTGRES | on(mode="global")}, "--managers 1 --workers 1"),
    "two-instances": changed("error", START_FIRST | {"x-sim": {"role": "singleton"}}, RESTART),
    "cluster-down": Deploy("error", etcd("3.5.1"), etcd("3.5.2")),
    "update-stuck": changed("error", HOST_PORT | START_FIRST, RESTART),
    "no-start": changed("error", POSTGRES, {"image": "postgres:17"}),
    "one-off-update": changed("error", {"deploy": ONE_OFF, "x-sim": {"run": "1s"}}, RESTART),
    "client-waits": changed("warning", {"deploy": ONE_OFF, "x-sim": {"run": "1s"}}, {}),
    "already-broken": Deploy(
        "warning", {"app": on("node.labels.gpu == yes")}, {"app": on("node.labels.gpu == yes")}, "", []
    ),
    "first-start": changed(
        "warning", POSTGRES | {"environment": {"POSTGRES_USER": "old"}}, {"environment": {"POSTGRES_USER": "new"}}
    ),
    "no-route": Deploy(
        "error", {"proxy": TRAEFIK, "app": {"deploy": {"labels": ROUTE}}}, {"proxy": TRAEFIK, "app": {"labels": ROUTE}}
    ),
    "port-moves": changed("warning", HOST_PORT, RESTART, "--managers 1 --workers 1"),
    "downtime": changed("error", PORT, RESTART, f"{ONE_NODE} --max-downtime 100ms"),
    "protection-lost": Deploy("warning", {"app": on(replicas=2)}, {"app": on(replicas=1)}),
    "entry-point-lost": Deploy("warning", {"app": {"ports": ["80:80"]}}, {"app": {}}),
    "assumed-times": Deploy(
        "error", {"app": {"stop_grace_period": "1m"}}, {"app": {"image": "app:2"}}, "--max-downtime 20s"
    ),
    "mixed-versions": Deploy(
        "warning", {"api": {}, "web": {}}, {"api": {"image": "api:2", "x-sim": CRASHES}, "web": {"image": "web:2"}}
    ),
    "lost-requests": changed("warning", PORT, RESTART, f"{ONE_NODE} --request app@10/s"),
    "killed": Deploy(
        "warning",
        {"app": SLOW_STOP},
        {"app": {"stop_grace_period": "3s", **RESTART}},
        "",
        [{"at": "10s", "update": "app", "force": True}],
    ),
    "manual-change": Deploy(
        "warning", {"app": {}}, {"app": on(replicas=1)}, "", [{"at": "10s", "scale": "app", "replicas": 3}]
    ),
    "orphaned": Deploy("warning", {"app": {}, "old": {}}, {"app": {}}),
    "ignored": changed("warning", {}, {"container_name": "app"}),
}


@pytest.mark.parametrize("rule", OF_PLAN)
def test_the_rule_is_reported(rule: str, command: Command, golden: Callable[[str, str], None]) -> None:
    deploy = DEPLOYS[rule]
    if deploy.timeline is None:
        start = write("old.yml", deploy.old)
    else:
        save_dump(deploy.old, timeline=deploy.timeline, cluster={"managers": 1})
        start = "dump.json"
    write("shop.yml", deploy.new)

    ran = command(f"plan shop.yml --from {start} --stack shop {deploy.options} --seeds 1 -j 1 --all --markdown plan.md")

    assert f"{deploy.level}[{rule}]" in ran.out
    assert rule in Path("plan.md").read_text(encoding="utf-8")
    assert ran.code == int("error[" in ran.out)
    golden(f"plan/{rule}.txt", ran.out)
