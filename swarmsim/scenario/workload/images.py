"""Applies the catalogue to a container: which program it runs, in which version, and where that keeps its data.

A tag such as `latest` means the newest version that the catalogue knows for it, or a later one. If a digest pins it, it
is assumed to be a version that suits the mounts. So is a tag in a registry that is not a public one, where even `17`
may be a build number. The same holds for an image that is only `like` one in the catalogue.
"""

import posixpath
import re
from collections.abc import Sequence
from typing import Any, NamedTuple

from swarmsim.api.image_names import split_tag
from swarmsim.api.specs import ContainerSpec, is_within
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.catalogue import Keeps, KnownImage, read_like, rows_for
from .storage import PER_TASK, Worth, data_mounts, image_name, mount_at, worth_by_name

#: Stands for the folders after `server` in MinIO's command.
SERVER_ARGUMENT = "server"
#: The `setting` of a folder that is such an argument.
COMMAND = "the command"
#: The `setting` of a folder that the service's key of this name has moved.
WORKING_DIR = "working_dir"
#: Stands for any other database. Its folder is known only if one of these settings gives it.
_OTHER_DATABASE = KnownImage(settings=("--data-dir", "--datadir", "--dbpath", "PGDATA", "ETCD_DATA_DIR", "path.data"))
#: The facts about an image that the catalogue lacks, to which `x-sim` can add.
_OWN_IMAGE = _OTHER_DATABASE._replace(role=Keeps.ALWAYS, upgrade="unknown")
#: The node name of a program that takes it from a host name which differs in every container.
RANDOM_NAME = "random"
_PERSISTS = re.compile(r"""appendonly[= ]["']?yes|--save[= ]["']?\d|AOF_ENABLED=yes""", re.IGNORECASE)
#: A command that starts the server itself skips the configuration file that makes the image persistent.
_DOES_NOT_PERSIST = re.compile(
    r"""(appendonly[= ]|AOF_ENABLED=)["']?(no|false)|(redis|valkey)-server\b""", re.IGNORECASE
)
_MAY_NOT_SAVE = re.compile(r"--save|\.conf\b|AOF_ENABLED")
_IS_REPLICA = re.compile(r"replicaof|slaveof|REPLICATION_MODE=(slave|replica)")
_REGISTRY = re.compile(r"^([^/]*[.:][^/]*/|localhost/)?(.*\blibrary/)?")
#: Matches the start of an image whose tags are its maker's: one in a public registry, or in a mirror of Docker Hub.
_PUBLIC = re.compile(
    r"([\w-]+\.)?docker\.io/|(ghcr|quay|mirror\.gcr)\.io/|public\.ecr\.aws/|docker\.elastic\.co/|.*\blibrary/"
)
#: Matches the start of a tag that is no build number, such as `16.4`, `16-3.4`, `16-alpine` or `2.19-pg16`.
_NO_BUILD_NUMBER = re.compile(r"v?\d\d?(\.\d|-\d\.|-alpine|-[a-z]+$)|.*pg\d\d")
#: The flags of `minio server` that take no value.
_MINIO_SWITCHES = ("--quiet", "--anonymous", "--json", "--compat", "--no-compat")
_ELLIPSIS = re.compile(r"\{(\d{1,2})\.\.\.(\d{1,2})\}")


class ProgramFolder(NamedTuple):
    """The folder in which the program of one container keeps its data."""

    path: str
    setting: str = ""  # the flag or variable that gives the path
    node_name: str = ""  # if the data is valid only under one name: that name, or RANDOM_NAME
    volume: str = ""
    keeps: Keeps = Keeps.DATABASE
    is_version_known: bool = True
    is_checked: bool = True  # False if its row in the catalogue has no source
    others: tuple[ProgramFolder, ...] = ()  # further folders that it needs as well
    subfolders: tuple[str, ...] | None = None  # see `KnownImage`
    is_fixed: bool = False  # see `KnownImage`

    @property
    def all(self) -> tuple[ProgramFolder, ...]:
        return (self, *self.others)

    def may_be_covered_by(self, path: str) -> bool:
        """Return whether `path` is a part of the folder that may have all its data."""
        is_inside = is_within(path, [self.path]) and self.keeps is not Keeps.ALWAYS  # an application needs all of it
        return is_inside and (self.subfolders is None or posixpath.relpath(path, self.path) in self.subfolders)


class Version(NamedTuple):
    """The version that the tag of an image shows."""

    program: str  # such as `PostgreSQL`, or "" if it is not known
    numbers: tuple[int, ...]  # as many as the tag has, up to three; empty for a tag like `latest`
    is_certain: bool  # the tag has numbers, and they are not a build number


def settings_of(container: ContainerSpec) -> str:
    return " ".join((*container.command, *container.args, *container.env))


def is_persistent(container: ContainerSpec) -> bool:
    """Return whether a cache such as Redis is meant to keep its data, and has no primary to get it from."""
    settings = settings_of(container)
    return bool(_PERSISTS.search(settings) or _persists_by_default(container)) and not _IS_REPLICA.search(settings)


def saves_files(container: ContainerSpec) -> bool:
    """Return whether a cache such as Redis is certain to write files. By default it does, even if nobody needs them."""
    settings = settings_of(container)
    return bool(_PERSISTS.search(settings)) or not _MAY_NOT_SAVE.search(settings)


def _persists_by_default(container: ContainerSpec) -> bool:
    """Only a volume for data shows that the user wants what such an image does by default."""
    if not any(image.role is Keeps.BY_DEFAULT for image in _rows_of(container)):
        return False
    worths = (worth_by_name(mount, image_name(container)) for mount in data_mounts(container) if mount.source)
    return Worth.IMPORTANT in worths and not _DOES_NOT_PERSIST.search(settings_of(container))


def name_and_tag(container: ContainerSpec) -> tuple[str, str]:
    """Return the image's repository as the catalogue spells it, and its tag."""
    name, _, tag = split_tag(container.image.partition("@")[0])
    name = _REGISTRY.sub("", name).replace("bitnamilegacy/", "bitnami/")
    if name == "percona":  # the start of its tag selects the program
        return "percona/percona-server-mongodb" if tag.startswith("psmdb") else name, re.sub(r"^ps(mdb)?-", "", tag)
    return name, tag


def _all_rows(container: ContainerSpec) -> Sequence[KnownImage]:
    """Return the rows for the image, with the facts in `x-sim`. An image that has rows of its own ignores `like`."""
    stated = container.behaviour
    try:
        like = stated.like and read_like(stated.like)
    except ValueError as error:  # it is not from a stack file, whose reader names the line
        raise SwarmsimError(f"`x-sim`: `like`: {error}") from None
    rows: Sequence[KnownImage] = rows_for(name_and_tag(container)[0]) or rows_for(like) or [_OWN_IMAGE]
    if stated.upgrade:
        rows = [row._replace(program=row.program or "Its program", upgrade=stated.upgrade) for row in rows]
    if stated.data:
        folder, also = stated.data[0], [{"folder": path} for path in stated.data[1:]]
        keys: dict[str, Any] = {"folder": folder, "working_dir": "", "also": also}
        rows = [row._replace(**keys, sources=["x-sim"], other_variants="") for row in rows]
    return rows


def known_image(container: ContainerSpec) -> KnownImage:
    """Return the image's first row, for the facts that all its versions share."""
    return _all_rows(container)[0]


def _rows_of(container: ContainerSpec) -> list[KnownImage]:
    """Return the rows that may describe the container's folders."""
    text = f"{name_and_tag(container)[1]} {settings_of(container)}"
    rows = (row for row in _all_rows(container) if row.repository or row.folder)
    return [row for row in rows if not (row.other_variants and row.other_variants in text)]


def is_well_known(container: ContainerSpec) -> bool:
    return bool(_rows_of(container))


def version_of(container: ContainerSpec) -> Version:
    image, tag = known_image(container), name_and_tag(container)[1]
    match = re.match(image.tag, tag)
    numbers = tuple(int(number) for number in match.groups() if number) if match else ()
    is_version = _has_makers_tags(container) or container.behaviour.upgrade or _NO_BUILD_NUMBER.match(tag)
    return Version(image.program, numbers, bool(numbers and is_version))


def _has_makers_tags(container: ContainerSpec) -> bool:
    is_public = not re.match(r"[^/]*[.:][^/]*/|localhost/", container.image) or _PUBLIC.match(container.image)
    return bool(is_public) and name_and_tag(container)[0] == known_image(container).repository


def newest_version(container: ContainerSpec) -> tuple[int, ...]:
    """Return the version that a pull of a tag such as `latest` brings at least, or () for any other tag."""
    image, tag = known_image(container), name_and_tag(container)[1] or "latest"
    # An archive that shares the rows of another repository gets no new versions.
    if "@" in container.image or image.repository not in container.image or not _has_makers_tags(container):
        return ()
    return next((tuple(numbers) for pattern, numbers in image.moving_tags.items() if re.fullmatch(pattern, tag)), ())


def program_folder(container: ContainerSpec, is_database: bool) -> ProgramFolder | None:
    rows = _rows_of(container)
    if not rows:
        return _folder_of(container, _OTHER_DATABASE, 0) if is_database else None
    version, major = version_of(container), 0
    is_version_known = version.is_certain or len({image.since for image in rows}) == 1
    # If the newest version refuses the mounts, any data on them is from an earlier pull of the tag.
    newest = () if refusing_row(container) else newest_version(container)
    if numbers := version.numbers if version.is_certain else newest:
        major = numbers[0]
        since = max(image.since for image in rows if image.since <= major)
        rows = [image for image in rows if image.since == since]
    folders = list(filter(None, (_folder_of(container, image, major or image.since) for image in rows)))
    if not folders:
        return None
    folder = next((folder for folder in folders if _is_mounted(container, folder)), folders[0])
    return folder._replace(is_version_known=is_version_known)


def refusing_row(container: ContainerSpec) -> KnownImage | None:
    """Return the row by which the image's entry script refuses to create a database, because of a mount.

    Its `folder` is that of the container's version.
    """
    targets = {posixpath.normpath(mount.target) for mount in container.mounts}
    row = next((row for row in _rows_of(container) if row.refused_mount in targets), None)
    if row is None:
        return None
    version = version_of(container)
    numbers = version.numbers if version.is_certain else newest_version(container)
    if numbers < (row.since,):
        return None
    # The script runs only before the image's own server, and reads the variables, but not the flags.
    command = " ".join((*container.command, *container.args))
    runs_script = re.match(rf"$|-|({row.keywords})(?!\S)", command) and not container.command
    folder = row.folder.replace("{major}", str(numbers[0]))
    is_moved = any(
        f"{name}={folder}" != text for name in row.settings for text in container.env if text.startswith(f"{name}=")
    )
    return row._replace(folder=folder) if (runs_script or "docker-entrypoint.sh" in command) and not is_moved else None


def _is_mounted(container: ContainerSpec, folder: ProgramFolder) -> bool:
    mount = mount_at(container.mounts, folder.path)
    if mount is None:
        return False
    return len(mount.target) >= len(folder.volume) or not is_within(folder.path, [folder.volume])


def _folder_of(container: ContainerSpec, image: KnownImage, major: int) -> ProgramFolder | None:
    """Return None if the folder is not known, as when a setting gives a path that is relative to an unknown one."""
    paths, setting = [image.folder.replace("{major}", str(major))], ""
    if image.working_dir and container.dir:
        paths, setting = [posixpath.relpath(paths[0], image.working_dir)], WORKING_DIR
    for name in image.settings:
        if given := _given_paths(container, name):
            paths, setting = given, COMMAND if name == SERVER_ARGUMENT else name
            break
    if image.working_dir:
        paths = [posixpath.join(container.dir or image.working_dir, path) for path in paths]
    if not all(path.startswith("/") and not re.search(r"\$|\.\.\.", path) for path in paths):
        return None
    node_name = _node_name(container) if image.is_named_by_host else ""
    keeps = Keeps.ALWAYS if container.behaviour.data else image.role
    first, *others = (ProgramFolder(posixpath.normpath(p), setting, node_name, image.volume, keeps) for p in paths)
    others += filter(None, (_folder_of(container, KnownImage(**keys), major) for keys in image.also))
    subfolders = None if image.subfolders is None else tuple(image.subfolders)
    is_checked = bool(image.sources or not image.repository)
    return first._replace(others=tuple(others), is_checked=is_checked, subfolders=subfolders, is_fixed=image.is_fixed)


def _given_paths(container: ContainerSpec, setting: str) -> list[str]:
    """Return the folders that a flag or variable gives, which may be a list with commas."""
    if setting == SERVER_ARGUMENT:
        command = re.search(r"(?<!\S)server\s([^;&|>]*)", " ".join((*container.command, *container.args)))
        return _minio_drives(command[1]) if command else []
    if setting == "MINIO_VOLUMES":
        return _minio_drives(
            " ".join(text.partition("=")[2] for text in container.env if text.startswith(f"{setting}="))
        )
    values = re.findall(rf"""(?<![^\s=]){re.escape(setting)}[= ]["']?([^\s"';]+)""", settings_of(container))
    return list(filter(None, values[-1].split(","))) if values else []


def _minio_drives(arguments: str) -> list[str]:
    """Return the folders in arguments such as `--address :9000 http://minio{1...4}/disk{1...2}`.

    If the hosts have different folders, it is not known which are this container's, and the result is `[""]`.
    """
    tokens = [word.strip("\"'") for word in arguments.split() if word != "\\"]
    by_host: dict[str, list[str]] = {}
    for previous, word in zip(["", *tokens], tokens, strict=False):
        is_value = previous.startswith("-") and "=" not in previous and previous not in _MINIO_SWITCHES
        if not is_value and not word.startswith("-"):
            host = re.match(r"(https?://[^/]*)?", word)
            assert host is not None
            by_host.setdefault(host[0], []).extend(_expand(word[host.end() :]))
    first, *others = list(by_host.values()) or [[]]
    return first if all(other == first for other in others) else [""]


def _expand(path: str) -> list[str]:
    """Expand one range such as `{1...4}` or `{01...12}`."""
    match = _ELLIPSIS.search(path)
    if match is None:
        return [path]
    numbers = (str(number).zfill(len(match[1])) for number in range(int(match[1]), int(match[2]) + 1))
    return [path.replace(match[0], number, 1) for number in numbers] or [path]


def _node_name(container: ContainerSpec) -> str:
    """Return the name of a RabbitMQ node. Its default is `rabbit@` and the short host name."""
    given = next((text.partition("=")[2] for text in container.env if text.startswith("RABBITMQ_NODENAME=")), "")
    name = given if "@" in given else f"{given or 'rabbit'}@{container.hostname}"
    if name.endswith("@") or PER_TASK.search(name):
        return RANDOM_NAME
    name = re.sub(r"\{\{\s*\.([.\w]+)\s*\}\}", lambda match: f"{{{match[1].replace('.', '')}}}", name)
    return name if "RABBITMQ_USE_LONGNAME=true" in container.env else name.partition(".")[0]
