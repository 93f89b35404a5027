"""A program's data folders follow its working directory, its settings and the newest version of its tag."""

import json
from pathlib import Path

import pytest

from swarmsim.advice.survive.data_places import data_places, moved_data
from swarmsim.scenario.workload.data_risks import data_risks
from swarmsim.scenario.workload.flaws import refused_start
from tests.scenario.workload.stacks import Keys, layout, service, site
from tests.support.command import Command

KEPT, WARNING, ERROR = [], [False], [True]
PG = "/var/lib/postgresql/data"
DIGEST = f"@sha256:{'1' * 64}"


def certainties(old: Keys, new: Keys | None = None) -> list[bool]:
    return [risk.is_certain for risk in data_risks(layout(old), layout(new or old))]


@pytest.mark.parametrize("image", ["redis:8", "valkey/valkey:9"])
@pytest.mark.parametrize(
    ("working_dir", "flags", "kept_at", "lost_at"),
    [
        ("/srv", "", "/srv", "/data"),
        ("/srv", "--dir /data", "/data", "/srv"),
        ("/srv", "--dir ./queue", "/srv/queue", "/data/queue"),
        ("/srv", "--dir ../data", "/data", "/srv"),
        ("", "--dir queue", "/data/queue", "/queue"),
    ],
)
def test_a_cache_writes_to_its_working_directory(
    image: str, working_dir: str, flags: str, kept_at: str, lost_at: str
) -> None:
    keys: Keys = {"command": f"--appendonly yes {flags}", "working_dir": working_dir}

    assert certainties(service(image, f"rows:{kept_at}", **keys)) == KEPT
    assert certainties(service(image, f"rows:{lost_at}", **keys)) == ERROR


def test_a_new_working_directory_hides_the_old_files() -> None:
    old = service("redis:8", "rows:/data", command="--appendonly yes")

    assert certainties(old, old | {"working_dir": "/data/queue"}) == ERROR
    assert certainties(old, old | {"working_dir": "/data"}) == KEPT
    assert certainties(old, old | {"working_dir": "/srv", "volumes": ["rows:/srv"]}) == KEPT


def test_a_configuration_file_may_override_the_working_directory() -> None:
    mounts = "rows:/data", "/etc/redis.conf:/etc/redis.conf:ro"
    keys = service("redis:8", *mounts, command="redis-server /etc/redis.conf --appendonly yes", working_dir="/srv")

    assert certainties(keys) == WARNING


@pytest.mark.parametrize(
    ("image", "target", "expected"),
    [
        ("getmeili/meilisearch:v1.50", "/meili_data", ERROR),
        ("getmeili/meilisearch:v1.50", "/srv", KEPT),
        ("bitnami/redis:7.4", "/bitnami/redis/data", KEPT),
        ("postgres:17", PG, KEPT),
    ],
)
def test_the_working_directory_moves_only_a_relative_folder(image: str, target: str, expected: list[bool]) -> None:
    assert certainties(service(image, f"rows:{target}", working_dir="/srv")) == expected


@pytest.mark.parametrize(
    ("image", "folder", "setting"),
    [
        ("postgres:17", PG, "POSTGRES_INITDB_WALDIR="),
        ("postgres:17", PG, "POSTGRES_INITDB_ARGS=--waldir="),
        ("postgis/postgis:18-3.6", "/var/lib/postgresql", "POSTGRES_INITDB_WALDIR="),
        ("bitnami/postgresql:16", "/bitnami/postgresql", "POSTGRESQL_INITDB_WAL_DIR="),
    ],
)
def test_a_separate_write_ahead_log_needs_a_mount_too(image: str, folder: str, setting: str) -> None:
    data, log, environment = f"rows:{folder}", "more:/wal", [f"{setting}/wal"]

    assert certainties(service(image, data, log, environment=environment)) == KEPT
    assert certainties(service(image, data, environment=[f"{setting}{folder}/wal"])) == KEPT
    assert certainties(service(image, data, environment=environment)) == ERROR
    assert certainties(service(image, log, environment=environment)) == ERROR


def test_the_write_ahead_log_stays_where_the_first_start_put_it() -> None:
    old = service("postgres:17", f"rows:{PG}", "more:/wal", environment=["POSTGRES_INITDB_WALDIR=/wal"])
    renamed = old | {"environment": ["POSTGRES_INITDB_WALDIR=/log"]}

    assert certainties(old, renamed) == KEPT
    assert certainties(old, renamed | {"volumes": [f"rows:{PG}", "more:/log"]}) == ERROR


@pytest.mark.parametrize(
    ("image", "target", "expected"),
    [
        ("bitnami/mongodb:7.0", "/bitnami/mongodb", KEPT),
        ("bitnami/mongodb:7.0", "/bitnami/mongodb/data/db", KEPT),
        ("bitnami/mongodb:7.0", "/bitnami/mongodb/data/db/journal", ERROR),
        ("bitnami/mariadb:11.4", "/bitnami/mariadb/data", KEPT),
        ("bitnami/mariadb:11.4", "/bitnami/mariadb/data/shop", ERROR),
        ("postgres", "/var/lib/postgresql", KEPT),
        ("postgres", "/var/lib/postgresql/18/docker", ERROR),
        ("influxdb", "/var/lib/influxdb2", KEPT),
        ("influxdb", "/var/lib/influxdb", ERROR),
        (f"influxdb{DIGEST}", "/var/lib/influxdb", KEPT),
    ],
)
def test_a_mount_must_contain_the_folder_of_the_version(image: str, target: str, expected: list[bool]) -> None:
    assert certainties(service(image, f"rows:{target}")) == expected


@pytest.mark.parametrize(
    ("image", "keys", "is_refused"),
    [
        ("postgres", {}, True),
        ("postgres:alpine", {}, True),
        ("docker.io/library/postgres:latest", {}, True),
        ("postgis/postgis", {}, True),
        (f"postgres:latest{DIGEST}", {}, False),
        ("hub.example.org/postgres", {}, False),
        ("example/own", {"x-sim": {"like": "postgres"}}, False),
        ("postgres", {"environment": [f"PGDATA={PG}"]}, False),
        ("postgres", {"volumes": ["rows:/var/lib/postgresql"]}, False),
    ],
)
def test_the_newest_postgres_refuses_the_mount_of_earlier_ones(image: str, keys: Keys, is_refused: bool) -> None:
    container = layout(service(image, f"rows:{PG}") | keys).container

    assert bool(refused_start(container)) == is_refused
    assert bool(refused_start(container, container)) == is_refused


def test_the_data_of_an_earlier_pull_is_kept_by_naming_its_version() -> None:
    assert certainties(service("postgres", f"rows:{PG}"), service("postgres:17", f"rows:{PG}")) == KEPT


@pytest.mark.slow
@pytest.mark.parametrize(("image", "code"), [("postgres", 1), (f"postgres{DIGEST}", 0)])
def test_only_a_digest_in_the_file_pins_a_tag_in_a_run(image: str, code: int, command: Command) -> None:
    stack = {"services": {"db": service(image, f"rows:{PG}")}, "volumes": {"rows": {}}}
    Path("site.yml").write_text(json.dumps(stack))
    Path("first.yaml").write_text("stack: site.yml\ncluster: {managers: 1, workers: 0, digests: true}\nduration: 10s\n")

    assert command("run first.yaml").code == code


@pytest.mark.parametrize(("target", "is_moved"), [("/bitnami/mongodb", False), ("/bitnami/mongodb/data/db", True)])
def test_a_baseline_that_knew_only_the_folder_above_still_applies(target: str, is_moved: bool) -> None:
    old = site(service("bitnami/mongodb:7.0.9", "rows:/bitnami/mongodb", sim={"data": "/bitnami/mongodb/data"}))
    new = site(service("bitnami/mongodb:7.0.12", f"rows:{target}"))

    assert bool(list(moved_data(new, data_places(old)))) == is_moved
