"""The folders, versions and variables of well-known images decide a plan, and what is not known is listed."""

import json
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.advice.survive.data_places import DataPlaces, ProgramPlace, data_places, moved_data
from swarmsim.api.specs import ContainerSpec
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.images import program_folder
from swarmsim.scenario.workload.unchecked import unchecked
from tests.advice.plan.conftest import ONE_NODE, PlanChange, write

Keys = dict[str, Any]
PG = "/var/lib/postgresql/data"


def store(image: str, *targets: str, **keys: Any) -> Keys:
    volumes = [f"{name}:{target}" for name, target in zip(("rows", "more"), targets, strict=False)]
    return {"image": image, "volumes": volumes, **keys}


def findings(plan: PlanChange, old: Keys, new: Keys | None = None, **top: Any) -> list[str]:
    """Return the errors and warnings of a deploy that replaces the container."""
    planned = plan({"db": old}, {"db": {**(new or old), "labels": {"release": "2"}}}, ONE_NODE, **top)
    return [f"{level}[{rule}]" for level in ("error", "warning") for rule in planned.rules(level)]


def scenario(**services: Keys) -> Scenario:
    return swarmsim.load(write("site.yml", services), stack="site", managers=1, workers=0)


# ---- folders ------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("image", "right", "wrong"),
    [
        ("timescale/timescaledb-ha:pg17-all", "/home/postgres/pgdata", PG),
        ("bitnami/rabbitmq:4.0", "/bitnami", "/var/lib/rabbitmq/mnesia"),
        ("bitnamilegacy/kafka:3.9", "/bitnami/kafka", "/kafka"),
        ("bitnami/zookeeper:3.8", "/bitnami/zookeeper", "/data"),
        ("bitnami/redis:7.4", "/bitnami/redis/data", "/var/lib/redis"),
        ("bitnami/valkey:8.0", "/bitnami/valkey", "/data"),
        ("apache/kafka:3.9.0", "/tmp/kafka-logs", "/var/lib/kafka/data"),
        ("apache/kafka-native:3.9.0", "/tmp/kraft-combined-logs", "/var/lib/kafka/data"),
        ("percona:psmdb-7.0", "/data/db", "/var/lib/mysql"),
        ("percona:ps-8.0", "/var/lib/mysql", "/data/db"),
        ("percona/percona-server-mongodb:7.0", "/data/db", "/var/lib/mongo"),
        ("percona/percona-distribution-postgresql:17.2", "/data/db", PG),
        ("hub.example.org/postgres:3071", PG, "/pgdata"),
        ("hub.example.org/postgres:21", PG, "/pgdata"),
        ("hub.example.org/postgres:2026.3.1", PG, "/pgdata"),
        ("hub.example.org/postgres:18.1", "/var/lib/postgresql", "/pgdata"),
        ("hub.example.org/library/postgres:18", "/var/lib/postgresql", "/pgdata"),
    ],
)
def test_only_a_volume_at_the_images_folder_keeps_the_data(
    plan: PlanChange, image: str, right: str, wrong: str
) -> None:
    assert findings(plan, store(image, right)) == []
    assert findings(plan, store(image, wrong)) == ["error[empty-volume]"]


@pytest.mark.parametrize(
    ("image", "first", "second"),
    [
        ("zookeeper:3.8", "/data", "/datalog"),
        ("confluentinc/cp-zookeeper:7.6.0", "/var/lib/zookeeper/data", "/var/lib/zookeeper/log"),
    ],
)
def test_each_data_folder_needs_a_volume(plan: PlanChange, image: str, first: str, second: str) -> None:
    assert findings(plan, store(image, first, second)) == []
    assert findings(plan, store(image, first)) == findings(plan, store(image, second)) == ["error[empty-volume]"]


def test_a_setting_moves_the_second_folder(plan: PlanChange) -> None:
    inside, moved = (store("zookeeper:3.8", "/data", environment={"ZOO_DATA_LOG_DIR": f"/data/{n}"}) for n in "ab")

    assert findings(plan, inside) == []
    assert findings(plan, inside, moved) == ["error[empty-volume]"]


@pytest.mark.parametrize(
    ("command", "folders"),
    [
        ("server /srv/a", ["/srv/a"]),
        ("minio server --console-address :9001 --certs-dir /certs --quiet /srv/a", ["/srv/a"]),
        ("server /srv/a --address=:9000 /srv/b", ["/srv/a", "/srv/b"]),
        ("server http://s3-{1...4}:9000/disk{01...02}", ["/disk01", "/disk02"]),
        ("server http://a/export http://b/export", ["/export"]),
        ("-c mkdir -p /srv/a/bucket && minio server /srv/a; echo /done", ["/srv/a"]),
        ("server http://a/one http://b/two", []),
        ("server data", []),
        ("gateway nas /srv/a", []),
    ],
)
def test_minio_keeps_its_data_in_the_arguments_of_server(command: str, folders: list[str]) -> None:
    found = program_folder(ContainerSpec("quay.io/minio/minio", args=tuple(command.split())), is_database=True)

    assert [folder.path for folder in (found.all if found else ())] == folders


def test_an_argument_that_names_another_folder_loses_the_data(plan: PlanChange) -> None:
    outside, whole, part = (store("minio/minio", "/s3", command=f"server {path}") for path in ("/x", "/s3", "/s3/a"))

    assert findings(plan, whole) == []
    assert findings(plan, outside) == findings(plan, whole, part) == ["error[empty-volume]"]


@pytest.mark.parametrize(
    "keys",
    [
        store("bitnami/redis:7.4"),
        store("bitnami/redis:7.4", "/data", environment={"REDIS_AOF_ENABLED": "no"}),
        store("bitnami/redis:7.4", "/data", environment={"REDIS_REPLICATION_MODE": "slave"}),
        store("bitnami/redis:7.4", "/opt/bitnami/redis/mounted-etc"),
    ],
)
def test_a_cache_that_is_not_meant_to_persist_has_no_error(plan: PlanChange, keys: Keys) -> None:
    assert "error[empty-volume]" not in findings(plan, keys)


# ---- versions -----------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("name", "folder", "old", "new", "level"),
    [
        ("postgres", PG, "16", "latest", "error"),
        ("postgres", PG, "17", "bullseye", "warning"),
        ("postgres", "/var/lib/postgresql", "18", "latest", "error"),
        ("postgres", "/var/lib/postgresql", "19", "latest", "warning"),
        ("postgres", PG, "15-alpine", "alpine", "error"),
        ("postgres", PG, "bookworm", "16", "warning"),
        ("postgres", PG, "16.1", "16.4-alpine", ""),
        ("postgres", PG, f"latest@sha256:{'1' * 64}", f"16@sha256:{'1' * 64}", ""),
        ("hub.example.org/postgres", PG, "15.8", "16.4", "error"),
        ("hub.example.org/postgres", PG, "15", "16", "warning"),
        ("hub.example.org/postgres", PG, "57", "58", ""),
        ("timescale/timescaledb-ha", "/home/postgres/pgdata", "pg14.9-ts2.11", "pg15", "error"),
        ("timescale/timescaledb-ha", "/home/postgres/pgdata", "pg15-ts2.11", "pg15-ts2.13", ""),
        ("mysql", "/var/lib/mysql", "8.4", "8.0.39", "error"),
        ("mysql", "/var/lib/mysql", "8.0", "8.4", ""),
        ("mysql", "/var/lib/mysql", "8.4", "8", ""),
        ("mongo", "/data/db", "4.4", "6", "error"),
        ("mongo", "/data/db", "7", "6.0", "error"),
        ("mongo", "/data/db", "4", "5.0", ""),
        ("percona", "/data/db", "psmdb-6.0", "psmdb-7.0", ""),
    ],
)
def test_a_version_that_may_not_open_the_old_files_is_reported(
    plan: PlanChange, name: str, folder: str, old: str, new: str, level: str
) -> None:
    found = findings(plan, store(f"{name}:{old}", folder), store(f"{name}:{new}", folder))

    assert found == ([f"{level}[no-start]"] if level else [])


def test_another_major_version_starts_on_another_volume(plan: PlanChange) -> None:
    new = {"image": "postgres:17", "volumes": [f"more:{PG}"]}

    assert findings(plan, store("postgres:16", PG), new) == ["error[empty-volume]"]


# ---- baselines ----------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "keys",
    [
        store("minio/minio", "/s3", command="server /s3/disk"),
        store("bitnami/kafka:3.9", "/kafka", environment={"KAFKA_CFG_LOG_DIRS": "/kafka/a,/kafka/b"}),
        store("confluentinc/cp-zookeeper:7.6.0", "/var/lib/zookeeper/data", "/var/lib/zookeeper/log"),
    ],
)
def test_a_baseline_that_did_not_know_the_image_passes_the_same_stack(keys: Keys) -> None:
    site = scenario(db=keys)
    record = json.loads(json.dumps(data_places(site).as_json()))
    assert list(moved_data(site, DataPlaces.from_json(record))) == []

    record["services"]["db"]["program"] |= dict.fromkeys(set(ProgramPlace._fields) - {"version"}, "")

    assert list(moved_data(site, DataPlaces.from_json(record))) == []


def test_a_baseline_that_took_a_build_number_for_a_version_passes_the_same_stack() -> None:
    site = scenario(db=store("hub.example.org/postgres:57", "/var/lib/postgresql"))
    record = data_places(site).as_json()
    record["services"]["db"]["program"] |= {"below": "0" * 12, "path": "1" * 12}
    record["services"]["db"]["postgres_major"] = "57"
    del record["services"]["db"]["written_by"]

    assert list(moved_data(site, DataPlaces.from_json(record))) == []


@pytest.mark.parametrize(
    ("tag", "is_certain"), [("17", [True]), ("latest", [True]), ("bullseye", [False]), ("16.4", [])]
)
def test_a_baseline_doubts_a_tag_without_the_major_version(tag: str, is_certain: list[bool]) -> None:
    baseline = data_places(scenario(db=store("postgres:16", PG)))

    problems = moved_data(scenario(db=store(f"postgres:{tag}", PG)), baseline)

    assert [not problem.doubt for problem in problems] == is_certain


@pytest.mark.parametrize(
    ("name", "folder", "old", "new", "is_certain"),
    [
        ("mongo", "/data/db", "4.4", "7.0", [True]),
        ("mongo", "/data/db", "6.0", "7.0", []),
        ("mongo", "/data/db", "7.0", "6.0", [True]),
        ("mysql", "/var/lib/mysql", "5.6", "8.0", [True]),
        ("mysql", "/var/lib/mysql", "5.7", "8.0", []),
        ("mysql", "/var/lib/mysql", "8.0.33", "8.0.28", [True]),
    ],
)
def test_a_baseline_follows_the_upgrade_policy(
    name: str, folder: str, old: str, new: str, is_certain: list[bool]
) -> None:
    record = json.loads(json.dumps(data_places(scenario(db=store(f"{name}:{old}", folder))).as_json()))

    problems = moved_data(scenario(db=store(f"{name}:{new}", folder)), DataPlaces.from_json(record))

    assert [(p.cause, not p.doubt) for p in problems] == [("no-start", each) for each in is_certain]


@pytest.mark.parametrize(("tag", "causes"), [("17", ["no-start"]), ("16.4", [])])
def test_a_baseline_with_only_the_major_version_of_postgres_is_still_read(tag: str, causes: list[str]) -> None:
    record = data_places(scenario(db=store("postgres:16", PG))).as_json()
    del record["services"]["db"]["written_by"]

    problems = moved_data(scenario(db=store(f"postgres:{tag}", PG)), DataPlaces.from_json(record))

    assert [problem.cause for problem in problems] == causes


# ---- promises -----------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("image", "folder", "promises"), [("grafana/loki:3.4.2", "/lokii", False), ("postgres:16", PG, True)]
)
def test_only_a_volume_at_a_known_folder_is_said_to_keep_the_data(
    plan: PlanChange, image: str, folder: str, promises: bool
) -> None:
    planned = plan({"main": store(image)}, {"main": store(image, folder)})

    assert ("keeps the data" in planned.text) == promises
    assert bool(planned.data["not_checked"]) != promises


@pytest.mark.parametrize(("sim", "level"), [({}, "warning"), ({"data": "/indx"}, "error")])
def test_another_path_is_an_error_only_if_the_folder_is_known(plan: PlanChange, sim: Keys, level: str) -> None:
    old, new = store("example/index:1", "/indx"), store("example/index:1", "/index") | {"x-sim": sim}

    assert findings(plan, old, new) == [f"{level}[empty-volume]"]


# ---- variables of the first start ---------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("image", "folder", "variable", "is_ignored"),
    [
        ("postgres:16", PG, "POSTGRES_PASSWORD", True),
        ("postgres:16", PG, "POSTGRES_DB", True),
        ("postgres:16", PG, "TZ", False),
        ("postgres:16", PG, "MYSQL_PASSWORD", False),
        ("acme/rows:3", PG, "POSTGRES_PASSWORD", True),
        ("bitnami/postgresql:16", "/bitnami/postgresql", "POSTGRESQL_USERNAME", True),
        ("mariadb:11", "/var/lib/mysql", "MARIADB_ROOT_PASSWORD", True),
        ("mariadb:11", "/var/lib/mysql", "MARIADB_AUTO_UPGRADE", False),
        ("percona:psmdb-7.0", "/data/db", "MONGO_INITDB_ROOT_PASSWORD", True),
        ("rabbitmq:4", "/var/lib/rabbitmq", "RABBITMQ_DEFAULT_PASS", True),
        ("bitnami/redis:7.4", "/bitnami/redis", "REDIS_PASSWORD", False),
    ],
)
def test_a_changed_variable_of_the_first_start_is_named_without_its_value(
    plan: PlanChange, image: str, folder: str, variable: str, is_ignored: bool
) -> None:
    old, new = (store(image, folder, hostname="db", environment={variable: value}) for value in ("walnut", "almond"))

    planned = plan({"db": old}, {"db": new}, ONE_NODE)

    assert planned.rules("warning") == ["first-start"] * is_ignored
    assert (f"ignores the change of {variable}" in planned.text) == is_ignored
    assert not any(value in planned.text + json.dumps(planned.data) for value in ("walnut", "almond"))


def with_secret(name: str) -> Keys:
    return {"environment": {"MYSQL_PASSWORD_FILE": "/run/secrets/pw"}, "secrets": [{"source": name, "target": "pw"}]}


@pytest.mark.parametrize(
    ("old", "new", "is_ignored"),
    [
        (with_secret("first"), with_secret("second"), True),
        (with_secret("first"), with_secret("first"), False),
        ({"environment": {"MYSQL_PASSWORD": "walnut"}}, with_secret("first"), False),
        ({"environment": {"MYSQL_PASSWORD": "almond"}}, with_secret("first"), True),
        ({"environment": {"MYSQL_PASSWORD": "walnut"}}, {"environment": {"MARIADB_PASSWORD": "walnut"}}, False),
        ({"environment": {"MYSQL_PASSWORD": "walnut"}}, {}, False),
        ({}, {"environment": {"MYSQL_DATABASE": "orders"}}, True),
    ],
)
def test_the_value_counts_and_not_how_it_is_given(plan: PlanChange, old: Keys, new: Keys, is_ignored: bool) -> None:
    Path("pw.txt").write_text("walnut\n")
    secrets = {name: {"file": "pw.txt"} for name in ("first", "second")}

    found = findings(plan, *(store("mariadb:11", "/var/lib/mysql", **keys) for keys in (old, new)), secrets=secrets)

    assert found == ["warning[first-start]"] * is_ignored


@pytest.mark.parametrize(("name", "keys"), [("db", store("postgres:16")), ("api", store("api:1", "/uploads"))])
def test_an_empty_database_and_a_client_read_the_new_value(plan: PlanChange, name: str, keys: Keys) -> None:
    old, new = ({name: {**keys, "environment": {"POSTGRES_PASSWORD": value}}} for value in ("walnut", "almond"))

    assert "first-start" not in plan(old, new, ONE_NODE).rules("warning")


# ---- a first volume -----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("mount", "warns"),
    [
        ("rows:/srv/wiki/attachments", True),
        ("rows:/opt/wiki/pads", True),
        ("/mnt/wiki:/srv/wiki/media", True),
        ("rows:/srv/wiki/attachments:ro", False),
        ("rows:/srv/wiki/cache", False),
        ("rows:/var/log/wiki", False),
        ("rows:/letsencrypt", False),
        ("rows:/etc/wiki", False),
        ("rows:/srv/wiki/config", False),
        ("rows:/run/php", False),
        ("/mnt/theme:/srv/wiki/theme", False),
    ],
)
def test_a_first_volume_for_data_leaves_the_containers_files_behind(plan: PlanChange, mount: str, warns: bool) -> None:
    planned = plan({"wiki": {}}, {"wiki": {"volumes": [mount]}}, ONE_NODE)

    assert (planned.code, planned.rules("warning")) == (0, ["empty-volume"] * warns)
    assert ("docker cp" in planned.text) == warns


def test_a_new_service_and_a_volume_in_use_leave_nothing_behind(plan: PlanChange) -> None:
    wiki = {"volumes": ["rows:/srv/media"]}

    planned = plan({"wiki": wiki, "web": {}}, {"wiki": wiki, "web": wiki, "pad": {"volumes": ["more:/data"]}}, ONE_NODE)

    assert "empty-volume" not in planned.rules("warning")


# ---- what was not checked -----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("keys", "phrases"),
    [
        (store("cockroachdb/cockroach:v24.1.0", "/rows"), ["the data folder of main, whose image is not known"]),
        (store("acme/surrealdb:2", "/rows"), ["the data folder of main, whose image is not known"]),
        (store("minio/minio", "/s3", command="server s3"), ["the data folder of main, whose settings do not show it"]),
        (store("postgres", PG), ["the version of main, whose tag does not show it"]),
        (store("hub.example.org/postgres:17", PG), ["the version of main, whose tag does not show it"]),
        (store("postgres:17", PG), []),
        (store("redis", "/data"), []),
        (store("postgres", command="pg_dump -h db"), []),
        (store("wiki", "/uploads"), []),
        (store("memcached"), []),
    ],
)
def test_only_an_unknown_fact_about_a_store_is_listed_as_not_checked(keys: Keys, phrases: list[str]) -> None:
    site = scenario(main=keys, other=store("postgres", PG))

    assert unchecked(site, ["site_main"]) == phrases


def test_services_with_the_same_unknown_fact_share_a_phrase() -> None:
    site = scenario(a=store("mysql", "/var/lib/mysql"), b=store("mongo", "/data/db"))

    assert unchecked(site, site.services) == ["the versions of a and b, whose tags do not show them"]
