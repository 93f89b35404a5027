"""The smallest stack for each finding of `survive`, with its report."""

from collections.abc import Callable
from typing import Any, NamedTuple

import pytest

from swarmsim.api.findings import LOSSES, Cause
from tests.advice.survive.conftest import STATELESS, Survive, on
from tests.advice.why.dumps import save_dump
from tests.support.command import Command


class Case(NamedTuple):
    services: dict[str, Any]
    options: str
    top: dict[str, Any] | None = None


def app(options: str, *parts: dict[str, Any]) -> Case:
    return Case({"app": {key: value for part in parts for key, value in part.items()}}, options)


ONE = "--managers 1 --workers 0"
TWO = "--managers 1 --workers 1"
THREE = "--managers 1 --workers 2"
PUBLIC = {"ports": ["80:80"], **STATELESS}
HOST_PORT = {"ports": [{"target": 80, "published": 80, "mode": "host"}], **STATELESS}
CHECK = {"test": ["CMD", "check"], "interval": "5s", "retries": 2}
POSTGRES = {"image": "postgres:16", "volumes": ["store:/var/lib/postgresql/data"]}
ON_NFS = {"volumes": ["nfs:/data"]}
WORKER = "node.role == worker"
START_FIRST = {"order": "start-first"}
ROLLBACK = {"failure_action": "rollback"}
ETCD = {
    "image": "etcd:3",
    "environment": {"ETCD_INITIAL_CLUSTER": "kv1=http://kv1:2380,kv2=http://kv2:2380,kv3=http://kv3:2380"},
}
SOCKET = "/var/run/docker.sock:/var/run/docker.sock"
TRAEFIK = {"image": "traefik:v3.6", "command": "--providers.swarm", "ports": ["80:80"], "volumes": [SOCKET]}
BOTH_LABELS = {
    "traefik.http.routers.app.rule": "Host(`app.example`)",
    "traefik.http.services.app.loadbalancer.server.port": "80",
    "traefik.docker.network": "site_default",
    "traefik.swarm.network": "site_default",
}
SMALL_NETWORK = {"networks": {"default": {"ipam": {"config": [{"subnet": "10.9.0.0/29"}]}}}}
CASES = {
    Cause.NO_ADDRESS: Case({"app": on(replicas=6)}, ONE, SMALL_NETWORK),
    Cause.START_PERIOD: app(f"{ONE} --failure deploy", {"healthcheck": CHECK, "x-sim": {"listen": "20s"}}),
    Cause.PEERS: Case(
        {
            "a": {"healthcheck": CHECK, "x-sim": {"needs": {"b": "unhealthy"}}},
            "b": {"healthcheck": CHECK, "x-sim": {"needs": {"a": "unhealthy"}}},
        },
        ONE,
    ),
    Cause.NO_START: app(ONE, on(WORKER)),
    Cause.NO_ROUTE: Case({"proxy": TRAEFIK, "app": on(labels=BOTH_LABELS)}, f"{ONE} --failure update"),
    Cause.NO_RECOVERY: app(
        f"{TWO} --failure gone:w1",
        {"x-sim": {"starts_on": ["w1"], "missing": {"m1": "/srv"}}, "volumes": ["/srv:/etc/app:ro"]},
    ),
    Cause.NO_MANAGER: app(f"{TWO} --failure gone:m1", PUBLIC, {"x-sim": {"starts_on": ["m1"]}}),
    Cause.CLUSTER_DOWN: Case({f"kv{n}": ETCD for n in (1, 2, 3)}, f"{ONE} --failure update"),
    Cause.PINNED: app(f"{TWO} --failure gone:w1", POSTGRES, on(WORKER)),
    Cause.ONE_NODE: app(f"{TWO} --failure gone:w1", PUBLIC, on(WORKER)),
    Cause.NO_ROOM: app(f"{TWO} --failure gone:w1", HOST_PORT, on(replicas=2)),
    Cause.RESTART_POLICY: app(f"{THREE} --failure oom", on(restart_policy={"condition": "none"})),
    Cause.RESTART_DELAY: app(f"{ONE} --failure oom", on(restart_policy={"delay": "2m"})),
    Cause.CRASH_LOOP: app(ONE, {"x-sim": {"run": "1s", "exit": 1}}),
    Cause.DEPENDENCY: Case(
        {"db": on(WORKER), "app": {**on("node.role == manager"), "x-sim": {"needs": {"db": "fail"}}}},
        f"{TWO} --failure off:w1",
    ),
    Cause.ONE_REPLICA: app(f"{THREE} --failure oom", PUBLIC),
    Cause.ONE_WRITER: app(f"{ONE} --failure update", POSTGRES),
    Cause.NOT_SPREAD: app(
        "--managers 1 --workers 3 --label w1..w2:zone=a --label w3:zone=b --failure zone:zone=a",
        PUBLIC,
        on(WORKER, replicas=2),
    ),
    Cause.STOP_FIRST: app(f"{ONE} --failure update", PUBLIC),
    Cause.ASSUMED_TIMES: Case({"app": {"stop_grace_period": "1m"}}, f"{ONE} --failure update --within 20s"),
    Cause.SLOW_RECOVERY: app(
        f"{ONE} --failure update --within 5s",
        on(replicas=2),
        {"x-sim": {"listen": "10s"}, "healthcheck": {**CHECK, "start_period": "1m"}},
    ),
    Cause.KILLED: app(f"{ONE} --failure update", {"x-sim": {"stop": "30s"}}),
    Cause.PORT_MOVES: app(f"{THREE} --failure update", HOST_PORT),
    Cause.SHARED_STORAGE: app(f"{ONE} --failure storage", ON_NFS),
    Cause.CLEAN_EXIT: app(f"{ONE} --failure clean-exit", on(restart_policy={"condition": "on-failure"})),
    Cause.JOB_REPEATS: app(f"{ONE} --failure update", {"x-sim": {"role": "job"}}),
    Cause.NO_HEALTHCHECK: app(f"{ONE} --failure unhealthy", PUBLIC),
    Cause.EMPTY_VOLUME: app(f"{THREE} --failure update", POSTGRES),
    Cause.SPLIT_DATA: Case(
        {"db": {**POSTGRES, **on(mode="global")}, "app": {"environment": {"DB_HOST": "db"}}}, f"{TWO} --failure update"
    ),
    Cause.TWO_WRITERS: app(f"{ONE} --failure update", POSTGRES, on(update_config=START_FIRST)),
    Cause.TWO_INSTANCES: app(
        f"{ONE} --failure update", on(update_config=START_FIRST), {"x-sim": {"role": "singleton"}}
    ),
    Cause.STALE_WRITER: app(f"{THREE} --failure isolate", ON_NFS, on(WORKER)),
    Cause.QUORUM_LOST: app("--managers 2 --workers 0 --failure gone:m2", on(replicas=2)),
    Cause.QUORUM_IN_ZONE: app(
        "--managers 3 --workers 0 --label m1..m2:zone=a --label m3:zone=b --failure zone:zone=a", on(replicas=3)
    ),
    Cause.NO_ROLLBACK: app(f"{ONE} --failure missing-image", PUBLIC),
    Cause.SHORT_MONITOR: app(f"{ONE} --failure late-crash", on(update_config=ROLLBACK)),
    Cause.UPDATE_STUCK: app(f"{ONE} --failure update", HOST_PORT, on(update_config=START_FIRST)),
    Cause.ROLLED_BACK: app(
        f"{ONE} --failure update",
        on(update_config=ROLLBACK, restart_policy={"condition": "none"}),
        {"x-sim": {"run": "1s"}},
    ),
    Cause.ROLLBACK_FAILS: app(
        f"{ONE} --failure broken-image --seeds 1..3",
        on(update_config=ROLLBACK, restart_policy={"condition": "on-failure"}),
        {"x-sim": {"run": "3s"}},
    ),
    Cause.SLOW_ROLLBACK: app(f"{ONE} --failure broken-image", PUBLIC, on(update_config=ROLLBACK)),
}
#: These need an earlier command, and have the tests at the end of this file.
TWO_STEPS = (Cause.ALREADY_BROKEN, Cause.DATA_MOVED, *LOSSES, Cause.LONGER_OUTAGE)


@pytest.mark.usefixtures("stopped_clock")
@pytest.mark.parametrize("cause", [cause for cause in Cause if cause not in TWO_STEPS], ids=str)
def test_the_finding_is_reported(cause: Cause, survive: Survive, golden: Callable[[str, str], None]) -> None:
    case = CASES[cause]

    out = survive(case.services, f"{case.options} --all", **case.top or {})

    assert cause in [name for name, _ in out.findings]
    golden(f"survive/{cause}.txt", "\n".join(out.lines) + "\n")


def test_a_broken_service_of_an_import_is_reported(command: Command, survive: Survive) -> None:
    save_dump({"app": on("node.labels.gpu == yes")}, cluster={"managers": 1})
    command("import dump.json -o swarm.yaml")

    out = survive("swarm.yaml")

    assert out.code == 1
    assert list(out.findings) == [(Cause.ALREADY_BROKEN, "shop_app")]


def test_data_that_has_moved_since_the_baseline_is_reported(survive: Survive) -> None:
    options = f"{ONE} --failure deploy --baseline known.json"
    survive({"db": POSTGRES}, f"{options} --update-baseline")

    out = survive({"db": {**POSTGRES, "volumes": ["/srv/db:/var/lib/postgresql/data"]}}, options)

    assert out.code == 1
    assert list(out.findings) == [(Cause.DATA_MOVED, "db")]


def test_a_protection_that_was_lost_since_the_baseline_is_reported(survive: Survive) -> None:
    options = f"{ONE} --failure deploy --baseline known.json"
    survive({"app": on(replicas=2)}, f"{options} --update-baseline")

    out = survive({"app": on(replicas=1)}, options)

    assert out.code == 1
    assert list(out.findings) == [(Cause.PROTECTION_LOST, "app")]
