"""Says which files a container sees at a path, how long they last, and whether they matter.

Whether files matter is a guess from the names of their folder and their volume, unless the service is a database.
"""

import hashlib
import posixpath
import re
from collections.abc import Iterable
from enum import IntEnum
from typing import Any

from swarmsim.api.mounts import local_data
from swarmsim.api.specs import ContainerSpec, Mount, is_within
from swarmsim.world.sim.registry import repository

#: Files that containers only read, although they are often mounted without `:ro`. Other JSON files may be data.
#: Key stores and JAR files do not count as data.
CONFIG_FILES = (
    ".cfg", ".cnf", ".conf", ".crt", ".env", ".hcl", ".html", ".ini", ".js", ".key", ".pem", ".php", ".properties",
    ".py", ".sh", ".sql", ".template", ".toml", ".txt", ".xml", ".yaml", ".yml", "Caddyfile", "config.json",
    ".jar", ".jks", ".p12", ".pkcs12",
)  # fmt: skip
#: Container directories that hold logs, caches, packages, certificates, keys, secrets or configuration.
_NOT_DATA = re.compile(
    r"/([\w.]*[-_.]logs?|(app|access|error)?logs?|te?mp|[\w.-]*cache_*s?|node_modules|vendor|bundle|site-packages|"
    r"\.(npm|yarn|pnpm-store|m2|gradle|cargo|composer|next|nuxt|venv)|pkg/mod|var/lib/apt|certs?|keys|secrets|ssl|tls|conf\.d|"
    r"provisioning|docker-entrypoint[\w.-]*)(/|$)"
)
#: Words that make a folder data in spite of `_NOT_DATA`, as in /tmp/kafka-logs.
_DATA_ANYWAY = re.compile(r"^(?!/var/log/|.*/(\.cache|node_modules)/).*(data(?!sources)|kafka|kraft|upload)")
_DOCUMENT_ROOT = re.compile(r"/(var/www(/html)?|usr/share/nginx/html|usr/local/apache2/htdocs)/?")
#: Container directories for code and other files that are shipped with the stack.
_CODE_DIRECTORY = re.compile(r"/(dags|plugins|src|scripts?|templates|static|dist|dashboards|migrations)/?$")
#: Names of folders and volumes whose files a program can fetch or build again.
_REPLACEABLE = re.compile(
    r"letsencrypt|certbot|certificates?|cache|(?<![a-z])(acme|certs?|logs?|te?mp|static(files)?|thumb(nail)?s|"
    r"sessions?|configdb|build|assets|geoip)(?![a-z])"
)
#: Names of folders and volumes whose files exist nowhere else.
_IMPORTANT = re.compile(
    r"data|upload|attachment|backup|document|storage|sqlite|mysql|postgres|mongo|kafka|kraft|^/var/lib/|"
    r"(?<![a-z])(db|media|files|content|pages|photos|pictures|images|videos|mail(dir|box|boxes)?|repos(itories)?|"
    r"git|store|state|wal|queues?|dumps?|archives?|library|workspace|home/?$)(?![a-z])"
)
#: Proxies whose only data is certificates.
_PROXY_IMAGE = re.compile(r"traefik|caddy(-docker-proxy)?")
#: A template whose value differs from task to task. A task's name contains its ID.
PER_TASK = re.compile(r"\{\{[^}]*\.Task\.(ID|Name)\b")
#: The options of a volume's driver that select the storage. Others, such as a password, can change without moving it.
_STORAGE_OPTIONS = ("device", "mountpoint", "path", "remote", "share", "sshcmd")


class Worth(IntEnum):
    """How much it matters if the files of a folder are lost."""

    REPLACEABLE = 0
    UNKNOWN = 1
    IMPORTANT = 2


def image_name(container: ContainerSpec) -> str:
    return repository(container.image).rpartition("/")[2]


def holds_data(mount: Mount, image: str) -> bool:
    """Guess from its paths whether a mount holds data, rather than code, configuration or disposable files."""
    if image in ("nginx", "httpd") and mount.type == "bind" and _DOCUMENT_ROOT.fullmatch(mount.target):
        return False
    if mount.target.rstrip("/").endswith("/grafana/plugins"):
        return False
    if mount.type == "bind" and (mount.source.endswith(CONFIG_FILES) or _CODE_DIRECTORY.search(mount.target)):
        return False
    return not is_disposable(mount.target) or bool(_DATA_ANYWAY.search(mount.target))


def is_disposable(path: str) -> bool:
    return bool(_NOT_DATA.search(path))


def data_mounts(container: ContainerSpec) -> list[Mount]:
    """Return the writable mounts that seem to hold data: local, shared or anonymous."""
    image = image_name(container)
    writable = (m for m in container.mounts if not m.read_only and not m.is_in_memory)
    return [m for m in writable if (m.local_data or m.type in ("volume", "cluster")) and holds_data(m, image)]


def data_on_node(container: ContainerSpec) -> set[str]:
    """Return `local_data` without the host paths that seem to hold configuration, code or disposable files."""
    others = {m.source for m in container.mounts if m.type == "bind"} - {m.source for m in data_mounts(container)}
    return set(local_data(container)) - others


def worth_by_name(mount: Mount, image: str) -> Worth:
    """Judge a mount by the last part of its target and by its volume's name, and then by the rest of the target."""
    if _PROXY_IMAGE.fullmatch(image):
        return Worth.REPLACEABLE
    source = posixpath.basename(mount.short_source.rstrip("/")).lower()
    target = mount.target.rstrip("/").lower()
    if _REPLACEABLE.search(posixpath.basename(target)):
        return Worth.REPLACEABLE
    if _IMPORTANT.search(target):
        return Worth.IMPORTANT
    if _REPLACEABLE.search(source) or _REPLACEABLE.search(target):
        return Worth.REPLACEABLE
    return Worth.IMPORTANT if _IMPORTANT.search(source) else Worth.UNKNOWN


# ---- the files at a path ------------------------------------------------------------------------------------


def mount_at(mounts: Iterable[Mount], path: str) -> Mount | None:
    """Return the mount that a container sees at a path, or None if the path is in the container's own file system."""
    covering = (mount for mount in mounts if is_within(path, [mount.target]))
    return max(covering, key=lambda mount: len(mount.target.rstrip("/")), default=None)


def files_at(mount: Mount | None, path: str) -> set[str]:
    """Return the names of the folder that the mount shows at `path`: by its source, and by the export behind it.

    Two containers see the same files if these sets overlap. The set is empty if the files end with the container.
    """
    if mount is None or mount.is_in_memory:
        return set()
    options = driver_options(mount)
    servers = [option for option in str(options.get("o", "")).split(",") if option.startswith("addr=")]
    roots = [mount.source, "".join([*servers, str(options["device"])]) if options.get("device") else ""]
    below = posixpath.relpath(posixpath.join("/", path), posixpath.join("/", mount.target))
    subpath = mount.options.get("subpath", "")
    lasting = (root for root in roots if root and not PER_TASK.search(root))
    return {posixpath.normpath(posixpath.join(root, subpath, below)) for root in lasting}


def share_files(old: Iterable[Mount], new: Iterable[Mount]) -> bool:
    """Return whether any of the new mounts shows the same folder as one of the old ones."""
    files = {file for mount in old for file in files_at(mount, mount.target)}
    return any(files & files_at(mount, mount.target) for mount in new)


def driver_options(mount: Mount) -> dict[str, Any]:
    return dict(mount.options.get("driver_opts") or {})


def backing_of(mount: Mount) -> str:
    """Return a digest of the driver, the server and the device of a volume, without its credentials."""
    options = {key: str(value) for key, value in driver_options(mount).items()}
    devices = (options.get(key, "").rpartition("@")[2].rstrip("/") for key in _STORAGE_OPTIONS)
    return digest(mount.volume_driver or "local", *devices, *re.findall(r"\baddr=([^,]*)", options.get("o", "")))


def digest(*texts: str) -> str:
    return hashlib.sha256("\0".join(texts).encode(errors="replace")).hexdigest()[:12]


def label_of(mount: Mount) -> str:
    """Name the storage of a mount, such as `volume data` or `/srv/db`."""
    if mount.is_in_memory or not mount.source:
        return "a tmpfs" if mount.is_in_memory else "an anonymous volume"
    source = posixpath.join(mount.source, mount.options["subpath"]) if mount.options.get("subpath") else mount.source
    return source if mount.type == "bind" else f"volume {source}"
