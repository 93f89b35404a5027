"""`run`, `plan`, `survive` and baselines agree on whether data is lost, and so does a marker file."""

import operator
import posixpath
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

import swarmsim
from swarmsim.api.specs import ContainerSpec
from swarmsim.scenario.workload.images import program_folder
from swarmsim.trace.events import ContainerStarted
from tests.support import nightly
from .conftest import Change, pinned

pytestmark = pytest.mark.usefixtures("in_process")

PG, MQ = "/var/lib/postgresql/data", "/var/lib/rabbitmq"
Keys = dict[str, Any]

#: A service, and the words with which every command explains that a restart loses its data, or "" if it does not.
RESTARTS: dict[str, tuple[Keys, str]] = {
    "named volume": (pinned("postgres:16", f"one:{PG}"), ""),
    "volume per task": (pinned("postgres:16", f"by-id:{PG}"), "very task gets a new, empty volume"),
    "volume per task name": (pinned("postgres:16", f"by-name:{PG}"), "very task gets a new, empty volume"),
    "volume per slot": (pinned("postgres:16", f"by-slot:{PG}"), ""),
    "append-only cache": (pinned("redis:7", command="--appendonly yes"), "mounted at its data folder /data"),
    "plain cache": (pinned("redis:7"), ""),
    "anonymous volume of a cache": (pinned("redis:7", "/data"), ""),
    "only backups of another image": (pinned("acme/postgres:16", "one:/backups"), "no volume for its own data"),
    "no host name": (pinned("rabbitmq:3", f"one:{MQ}"), "new in every container"),
    "host name per task": (pinned("rabbitmq:3", f"one:{MQ}", hostname="{{.Task.ID}}"), "new in every container"),
    "node name": (pinned("rabbitmq:3", f"one:{MQ}", environment={"RABBITMQ_NODENAME": "a@localhost"}), ""),
    "anonymous cache": (pinned("thumbs:1", "/var/cache/thumbs"), ""),
    "anonymous uploads": (pinned("app:1", "/app/uploads"), "very task gets a new, empty volume"),
    "repositories": (pinned("gitea/gitea:1"), "mounted at its data folder /data"),
    "only backups": (pinned("postgres:16", "one:/backups"), f"mounted at its data folder {PG}"),
    "misspelt folder": (pinned("postgres:16", "one:/var/lib/postgres"), f"mounted at its data folder {PG}"),
    "folder below": (pinned("postgres:16", f"one:{PG}/pgdata"), f"mounted at its data folder {PG}"),
    "PGDATA below": (pinned("postgres:16", f"one:{PG}/pgdata", environment={"PGDATA": f"{PG}/pgdata"}), ""),
    "only one schema": (pinned("mysql:8", "one:/var/lib/mysql/shop"), "mounted at its data folder /var/lib/mysql"),
    "only the journal": (pinned("mongo:7", "one:/data/db/journal"), "mounted at its data folder /data/db"),
    "MongoDB's folder": (pinned("redis:7", "one:/data/db", command="--appendonly yes"), "at its data folder /data"),
    "append-only files": (pinned("redis:7", "one:/data/appendonlydir", command="--appendonly yes"), ""),
    "part of an application's folder": (pinned("vaultwarden/server:1", "one:/data/attachments"), "o volume is"),
    "folder above": (pinned("postgres:16", "one:/var/lib/postgresql"), "declares a volume of its own"),
    "folder of version 18": (pinned("postgres:18", "one:/var/lib/postgresql"), ""),
    "unknown version": (pinned("postgres", "one:/var/lib/postgresql"), ""),
    "socket in memory": (pinned("postgres:16", {"type": "tmpfs", "target": "/var/run/postgresql"}), "o volume is"),
    "data in memory": (pinned("postgres:16", {"type": "tmpfs", "target": PG}), ""),
    "PGDATA outside": (pinned("postgres:16", f"one:{PG}", environment={"PGDATA": "/pg"}), "data folder in PGDATA"),
    "--datadir inside": (pinned("mysql:8", "one:/sql", command="--datadir=/sql/rows"), ""),
    "a client": (pinned("postgres:16", "one:/backups", command="pg_dump"), ""),
}


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(("keys", "reason"), RESTARTS.values(), ids=RESTARTS)
def test_all_commands_agree_on_whether_a_restart_loses_data(keys: Keys, reason: str) -> None:
    change = Change(keys)

    for is_lost, text in (change.run(), change.plan(), change.survive()):
        assert is_lost == bool(reason)
        assert reason in text


def test_the_loss_of_data_that_may_not_matter_is_a_warning_in_the_same_words() -> None:
    change = Change(pinned("grafana/grafana:11"))
    (lost, run), (refused, plan), (failed, survive) = change.run(), change.plan(), change.survive()

    assert (lost, refused, failed) == (False, False, False)
    assert "data at risk" in run
    assert all("db may lose its data" in text and "x-sim: {" in text for text in (plan, survive))


CHANGES: dict[str, tuple[Any, ...]] = {
    "global service moves": (
        pinned("postgres:16", f"one:{PG}", mode="global"),
        pinned("postgres:16", f"one:{PG}", mode="global", node="w2"),
        "it moves from w1 to w2",
    ),
    "hidden": (pinned("wiki:1", "one:/data"), pinned("wiki:1", "one:/data", "two:/data/pages"), "hides the data"),
    "hidden logs": (pinned("wiki:1", "one:/data"), pinned("wiki:1", "one:/data", "two:/data/thumbnails"), ""),
    "other folder": (
        pinned("postgres:16", f"one:{PG}"),
        pinned("postgres:16", f"one:{PG}", environment={"PGDATA": f"{PG}/v2"}),
        "the change of PGDATA",
    ),
    "wider": (pinned("wiki:1", "/srv/wiki/pages:/data/pages"), pinned("wiki:1", "/srv/wiki:/data"), ""),
    "narrower": (pinned("wiki:1", "/srv/wiki:/data"), pinned("wiki:1", "/srv/wiki/pages:/data/pages"), "mounts only"),
    "one of two mounts of a volume": (
        pinned("wiki:1", "one:/data", "one:/data/db"),
        pinned("wiki:1", "one:/data/db"),
        "no longer mounted",
    ),
    "a part of the data folder": (
        pinned("postgres:16", f"one:{PG}", f"one:{PG}/pg_wal"),
        pinned("postgres:16", f"one:{PG}"),
        "no longer mounted at",
    ),
    "other host name": (
        pinned("rabbitmq:3", f"one:{MQ}", hostname="a"),
        pinned("rabbitmq:3", f"one:{MQ}", hostname="b"),
        "which changes",
    ),
    "host name removed": (
        pinned("rabbitmq:3", f"one:{MQ}", hostname="a"),
        pinned("rabbitmq:3", f"one:{MQ}"),
        "which changes",
    ),
    "no snapshots": (*(pinned("redis:7", f"{name}:/data", command='--save ""') for name in ("one", "two")), ""),
    "renamed cache": (pinned("app:1", "one:/root/.cache"), pinned("app:1", "two:/root/.cache"), ""),
    "renamed unknown folder": (pinned("app:1", "one:/opt/x"), pinned("app:1", "two:/opt/x"), "instead of volume s_one"),
}


@pytest.mark.parametrize(("old", "new", "reason"), CHANGES.values(), ids=CHANGES)
def test_all_commands_agree_on_whether_a_change_loses_data(old: Keys, new: Keys, reason: str) -> None:
    change = Change(old, new)

    for is_lost, text in (change.run(), change.plan(), change.baseline()):
        assert is_lost == bool(reason)
        assert reason in text


def test_no_output_has_the_value_of_a_setting_that_moves_the_data() -> None:
    old, new = (pinned("postgres:16", f"one:{PG}", environment={"PGDATA": f"{PG}/marker{n}"}) for n in (1, 2))
    change = Change(old, new)

    results = change.plan(), change.baseline()

    assert all(is_lost and "marker" not in text for is_lost, text in results)
    assert "marker" not in Path("known.json").read_text()


@pytest.mark.parametrize(
    ("image", "folder"),
    [
        ("docker.io/library/mongo:7@sha256:" + "0" * 64, "/data/db"),
        ("public.ecr.aws/docker/library/mysql:8", "/var/lib/mysql"),
        ("docker.elastic.co/elasticsearch/elasticsearch:8.1", "/usr/share/elasticsearch/data"),
        ("timescale/timescaledb:2.19.0-pg18", "/var/lib/postgresql/18/docker"),
        ("acme/postgres:16", None),
    ],
)
def test_an_image_is_recognized_in_any_registry_but_not_under_another_owner(image: str, folder: str | None) -> None:
    found = program_folder(ContainerSpec(image), is_database=True)

    assert (found and found.path) == folder


# ---- a second judge, which writes marker files in the simulated containers -----------------------------------

#: By image: the data folder, and the VOLUME of the image.
PROGRAMS = {"postgres:16": (PG, PG), "redis:7": ("/data", "/data"), "rabbitmq:3": (f"{MQ}/mnesia", MQ), "app:1": None}


class Container:
    def __init__(self, started: ContainerStarted, spec: ContainerSpec) -> None:
        self.task, self.node, self.spec = started.task, started.node, spec
        self.program = PROGRAMS[spec.image]
        self.mounts = {self.program[1]: ""} if self.program else {}
        self.mounts |= {mount.target: mount.source for mount in spec.mounts}

    def mount_of(self, path: str) -> str:
        while path != "/" and path not in self.mounts:
            path = posixpath.dirname(path)
        return path

    def file(self, path: str) -> tuple[str, str]:
        """Return the disk and the name of the file at a path."""
        target = self.mount_of(path)
        source = self.mounts.get(target, "")
        name = (source or f"{self.task}{target}").replace("{{ .Task.ID }}", self.task) + path.removeprefix(target)
        return "server" if source == "s_nfs" else self.node, name

    @property
    def data_folder(self) -> str:
        assert self.program
        folder = dict(text.split("=") for text in self.spec.env).get("PGDATA", self.program[0])
        return f"{folder}/rabbit@{self.spec.hostname or self.task}" if "rabbit" in folder else folder


def loses_a_marker(new_file: str) -> bool:
    result = swarmsim.run(swarmsim.load("old.yml", stack="s", managers=1, workers=2, deploy=f"{new_file}@20s"))
    starts = [recorded.event for recorded in result.trace.of(ContainerStarted)]
    old, new = (Container(started, result.container_specs[started.task]) for started in (starts[0], starts[-1]))
    assert old.task != new.task
    folders = [(mount.target, mount.target) for mount in old.spec.mounts]
    if old.program:
        folders = [pair for pair in folders if pair[0] != old.mount_of(old.data_folder)]
        # A second mount of the database's volume can go, because its files stay in the mount around it.
        own = new.mount_of(new.data_folder)
        merged = {t for t, source in old.mounts.items() if new.mount_of(t) == own and source == new.mounts[own]}
        folders = [pair for pair in folders if pair[0] not in merged]
        folders.append((old.data_folder, new.data_folder))
    paths = [(f"{written}/{name}", f"{read}/{name}") for written, read in folders for name in ("marker", "db/marker")]
    return any(old.file(written) != new.file(read) for written, read in paths)


@st.composite
def versions(draw: st.DrawFn) -> tuple[Keys, Keys]:
    image, mode = draw(st.sampled_from(list(PROGRAMS))), draw(st.sampled_from(["replicated", "global"]))
    folder = (PROGRAMS[image] or ("", "/data"))[1]
    sources = st.sampled_from(["one:", "two:", "/srv/a:", "/srv/a/db:", "nfs:", "by-id:", "", None])
    choices: dict[str, st.SearchStrategy[Any]] = {
        folder: sources,
        f"{folder}/db": st.none() | sources,
        "/backups": st.sampled_from([None, None, "/srv/backups:"]),
        "node": st.sampled_from(["w1", "w2"]),
        "setting": st.sampled_from(["a", "b", ""]),
    }
    old = draw(st.fixed_dictionaries(choices))
    new = dict(old)
    for key in draw(st.lists(st.sampled_from(list(choices)), min_size=1, max_size=2)):
        new[key] = draw(choices[key].filter(partial(operator.ne, old[key])))

    def service(values: Keys) -> Keys:
        mounts = [f"{source}{path}" for path, source in values.items() if path[0] == "/" and source is not None]
        keys: Keys = {"command": "--appendonly yes"} if image == "redis:7" else {}
        if values["setting"] and image == "rabbitmq:3":
            keys["hostname"] = values["setting"]
        if values["setting"] and image == "postgres:16":
            keys["environment"] = {"PGDATA": f"{PG}/{values['setting']}"}
        return pinned(image, *mounts, node=values["node"], mode=mode, **keys)

    return service(old), service(new)


@pytest.mark.usefixtures("without_fixes")
@settings(
    max_examples=nightly.size(10, 60), suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow]
)
@given(versions())
def test_every_command_agrees_with_a_marker_file(pair: tuple[Keys, Keys]) -> None:
    restart_loses = Change(pair[0]).survive()[0]
    assert restart_loses == loses_a_marker("new.yml")
    change = Change(*pair)
    is_lost = loses_a_marker("new.yml")

    assert (change.run()[0], change.plan()[0]) == (is_lost, is_lost)
    assert (change.baseline()[0] or restart_loses) == is_lost


@pytest.mark.parametrize(
    ("old", "new", "fails"),
    [
        ("postgres:15", "postgres:16-alpine", True),
        ("postgres:17.2", "postgres:16.4", True),
        ("postgres:9.5", "postgres:9.6", True),
        ("docker.io/library/postgres:15", "postgis/postgis:16-3.4", True),
        ("timescale/timescaledb:2.14.2-pg15", "timescale/timescaledb:2.14.2-pg16", True),
        ("postgres:16.1", "postgres:16.4-alpine", False),
        ("pgvector/pgvector:0.7.0-pg16", "pgvector/pgvector:0.8.0-pg16", False),
        ("postgres:16", "postgres:latest", True),
    ],
)
def test_a_plan_and_a_baseline_fail_if_postgres_gets_another_major_version(old: str, new: str, fails: bool) -> None:
    change = Change(*(pinned(image, "one:/var/lib/postgresql/data") for image in (old, new)))

    texts = change.plan()[1], change.baseline()[1]

    assert [("error[no-start]" in text, "exit 1" in text) for text in texts] == [(fails, fails)] * 2
