"""Lists where well-known images keep their data (docs/reference/findings.md#well-known-images).

The folders and volumes are those in each image's own documentation or Dockerfile. A flag is that of its program.
"""

from __future__ import annotations

import posixpath
import re
from enum import StrEnum
from typing import NamedTuple

from swarmsim.api.image_names import split_tag
from swarmsim.api.specs import ContainerSpec
from .storage import PER_TASK, mount_at


class Keeps(StrEnum):
    """When an image keeps data in its folder."""

    DATABASE = "always, unless it runs as a client"
    ALWAYS = "always"
    IF_PERSISTENT = "if it is told to, as with `--appendonly yes`"
    EMBEDDED = "possibly, unless it uses another database"
    USUALLY = "possibly"


class KnownImage(NamedTuple):
    names: str  # repositories, separated by spaces
    folder: str  # `{major}` stands for the image's major version
    #: The folder that the image declares with VOLUME. It gets an anonymous volume, even inside another mount.
    volume: str = ""
    settings: str = ""  # the flags and variables that move the folder, separated by spaces; the first that is set wins
    keeps: Keeps = Keeps.DATABASE
    since: int = 0  # the first major version with this folder
    is_named_by_host: bool = False


_POSTGRES, _PGDATA = "postgres postgis/postgis pgvector/pgvector timescale/timescaledb", "-D data_directory PGDATA"
IMAGES = (
    KnownImage(_POSTGRES, "/var/lib/postgresql/data", "/var/lib/postgresql/data", _PGDATA),
    KnownImage(_POSTGRES, "/var/lib/postgresql/{major}/docker", "/var/lib/postgresql", _PGDATA, since=18),
    KnownImage("mysql mariadb percona", "/var/lib/mysql", "/var/lib/mysql", "--datadir"),
    KnownImage("mongo", "/data/db", "/data/db", "--dbpath"),
    KnownImage("redis valkey/valkey", "/data", "/data", "--dir", Keeps.IF_PERSISTENT),
    KnownImage(
        "rabbitmq",
        "/var/lib/rabbitmq/mnesia",
        "/var/lib/rabbitmq",
        "RABBITMQ_MNESIA_DIR RABBITMQ_MNESIA_BASE",
        is_named_by_host=True,
    ),
    KnownImage("cassandra", "/var/lib/cassandra", "/var/lib/cassandra"),
    KnownImage("couchdb", "/opt/couchdb/data", "/opt/couchdb/data"),
    KnownImage("influxdb", "/var/lib/influxdb", "/var/lib/influxdb"),
    KnownImage("influxdb", "/var/lib/influxdb2", "/var/lib/influxdb2", "--engine-path INFLUXD_ENGINE_PATH", since=2),
    KnownImage("influxdb", "/var/lib/influxdb3/data", "", "--data-dir", since=3),
    KnownImage("elasticsearch elasticsearch/elasticsearch", "/usr/share/elasticsearch/data", "", "path.data"),
    KnownImage("opensearchproject/opensearch", "/usr/share/opensearch/data", "", "path.data"),
    KnownImage("zookeeper", "/data", "/data", "ZOO_DATA_DIR"),
    KnownImage("neo4j", "/data", "/data"),
    KnownImage("solr", "/var/solr/data", "/var/solr", "SOLR_HOME"),
    KnownImage("clickhouse clickhouse/clickhouse-server", "/var/lib/clickhouse", "/var/lib/clickhouse"),
    KnownImage("arangodb", "/var/lib/arangodb3", "/var/lib/arangodb3"),
    KnownImage("mssql/server", "/var/opt/mssql/data", "", "MSSQL_DATA_DIR"),
    KnownImage("prom/prometheus", "/prometheus", "/prometheus", "--storage.tsdb.path -storage.local.path"),
    KnownImage("confluentinc/cp-kafka", "/var/lib/kafka/data", "/var/lib/kafka/data", "KAFKA_LOG_DIRS"),
    KnownImage("qdrant/qdrant", "/qdrant/storage", "", "QDRANT__STORAGE__STORAGE_PATH"),
    KnownImage("getmeili/meilisearch", "/meili_data/data.ms", "", "--db-path MEILI_DB_PATH"),
    KnownImage("bitnami/postgresql", "/bitnami/postgresql/data", "/bitnami/postgresql", "POSTGRESQL_DATA_DIR PGDATA"),
    KnownImage("bitnami/mysql", "/bitnami/mysql/data"),
    KnownImage("bitnami/mariadb", "/bitnami/mariadb"),
    KnownImage("bitnami/mongodb", "/bitnami/mongodb/data"),
    KnownImage("bitnami/redis", "/bitnami/redis/data", "", "REDIS_DATA_DIR", Keeps.IF_PERSISTENT),
    KnownImage("gitea/gitea", "/data", "/data", keeps=Keeps.ALWAYS),
    KnownImage("louislam/uptime-kuma", "/app/data", "", "--data-dir DATA_DIR", Keeps.ALWAYS),
    KnownImage("vaultwarden/server", "/data", "/data", "DATA_FOLDER", Keeps.ALWAYS),
    KnownImage("jenkins/jenkins", "/var/jenkins_home", "/var/jenkins_home", "JENKINS_HOME", Keeps.USUALLY),
    KnownImage("nextcloud", "/var/www/html/data", "/var/www/html", "NEXTCLOUD_DATA_DIR", Keeps.USUALLY),
    KnownImage("ghost", "/var/lib/ghost/content", "/var/lib/ghost/content", keeps=Keeps.USUALLY),
    KnownImage("wordpress", "/var/www/html/wp-content/uploads", "/var/www/html", keeps=Keeps.USUALLY),
    KnownImage("grafana/grafana grafana/grafana-oss", "/var/lib/grafana", "", "GF_PATHS_DATA", Keeps.EMBEDDED),
    KnownImage("portainer/portainer portainer/portainer-ce", "/data", "/data", "--data -d", Keeps.EMBEDDED),
)
#: Stands for any other database. Its folder is known only if one of these settings gives it.
_OTHER_DATABASE = KnownImage("", "", "", "--data-dir --datadir --dbpath PGDATA ETCD_DATA_DIR path.data")
#: The node name of a program that takes it from a host name which differs in every container.
RANDOM_NAME = "random"
_PERSISTS = re.compile(r"""appendonly[= ]["']?yes|--save[= ]["']?\d|AOF_ENABLED=yes""", re.IGNORECASE)
_IS_REPLICA = re.compile(r"replicaof|slaveof|REPLICATION_MODE=(slave|replica)")
_REGISTRY = re.compile(r"^([^/]*[.:][^/]*/|localhost/)?(.*\blibrary/)?")


class ProgramFolder(NamedTuple):
    """The folder in which the program of one container keeps its data."""

    path: str
    setting: str = ""  # the flag or variable that gives the path
    node_name: str = ""  # if the data is valid only under one name: that name, or RANDOM_NAME
    volume: str = ""
    keeps: Keeps = Keeps.DATABASE
    is_version_known: bool = True


def settings_of(container: ContainerSpec) -> str:
    return " ".join((*container.command, *container.args, *container.env))


def is_persistent(container: ContainerSpec) -> bool:
    """Return whether a cache such as Redis is told to keep its data, and has no primary to get it from."""
    settings = settings_of(container)
    return bool(_PERSISTS.search(settings)) and not _IS_REPLICA.search(settings)


def _name_and_tag(container: ContainerSpec) -> tuple[str, str]:
    """Return the image's repository as `IMAGES` spells it, and its tag."""
    name, _, tag = split_tag(container.image.partition("@")[0])
    return _REGISTRY.sub("", name).replace("bitnamilegacy/", "bitnami/"), tag


def postgres_major(container: ContainerSpec) -> str:
    """Return PostgreSQL's major version, such as `16` or `9.6`. Return "" for another image or a tag without it."""
    name, tag = _name_and_tag(container)
    match = None
    if name in ("postgres", "postgis/postgis", "bitnami/postgresql"):
        match = re.match(r"(9\.\d|[1-9]\d)(?!\d)", tag)
    elif name in _POSTGRES.split():  # the tag starts with the version of the extension
        match = re.search(r"pg(\d\d)", tag)
    return match[1] if match else ""


def program_folder(container: ContainerSpec, is_database: bool) -> ProgramFolder | None:
    name, tag = _name_and_tag(container)
    versions = [image for image in IMAGES if name in image.names.split()]
    if "rootless" in tag or "--configsvr" in settings_of(container):  # these variants have other folders
        versions = []
    if not versions:
        return _folder_of(container, _OTHER_DATABASE, 0) if is_database else None
    if match := re.search(r"pg(\d\d)", tag) or re.match(r"v?(\d{1,4})(?![\da-z])", tag):
        major = int(match[1])
        return _folder_of(container, [image for image in versions if image.since <= major][-1], major)
    # A tag such as `latest` is assumed to be a version that suits the mounts.
    folders = list(filter(None, (_folder_of(container, image, image.since) for image in versions)))
    if not folders:
        return None
    folder = next((folder for folder in folders if _is_mounted(container, folder)), folders[0])
    return folder._replace(is_version_known=len(versions) == 1)


def _is_mounted(container: ContainerSpec, folder: ProgramFolder) -> bool:
    mount = mount_at(container.mounts, folder.path)
    return mount is not None and len(mount.target) >= len(folder.volume)


def _folder_of(container: ContainerSpec, image: KnownImage, major: int) -> ProgramFolder | None:
    """Return None if the folder is not known, as when a setting gives a relative path."""
    path, setting = image.folder.format(major=major), ""
    for name in image.settings.split():
        if values := re.findall(rf"""(?<!\S){re.escape(name)}[= ]["']?([^\s"';,]+)""", settings_of(container)):
            path, setting = values[-1], name
            break
    if not path.startswith("/") or "$" in path:
        return None
    node_name = _node_name(container) if image.is_named_by_host else ""
    return ProgramFolder(posixpath.normpath(path), setting, node_name, image.volume, image.keeps)


def _node_name(container: ContainerSpec) -> str:
    """Return the name of a RabbitMQ node. Its default is `rabbit@` and the short host name."""
    given = next((text.partition("=")[2] for text in container.env if text.startswith("RABBITMQ_NODENAME=")), "")
    name = given if "@" in given else f"{given or 'rabbit'}@{container.hostname}"
    if name.endswith("@") or PER_TASK.search(name):
        return RANDOM_NAME
    name = re.sub(r"\{\{\s*\.([.\w]+)\s*\}\}", lambda match: f"{{{match[1].replace('.', '')}}}", name)
    return name if "RABBITMQ_USE_LONGNAME=true" in container.env else name.partition(".")[0]
