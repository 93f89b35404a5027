"""Describes where one version of a service keeps its data: in which folders, on which mounts, and on which nodes.

`data_risks.py` compares two such layouts.
"""

import posixpath
import re
from dataclasses import replace
from typing import NamedTuple

from swarmsim.api.constraints import Constraint
from swarmsim.api.findings import WorkloadRole
from swarmsim.api.records import dataclass
from swarmsim.api.specs import ContainerSpec, Mount
from swarmsim.scenario.catalogue import Keeps
from ..deployment.placement_check import constraints_of, tasks_per_node
from ..loader import Scenario
from .facts import ServiceFacts
from .images import RANDOM_NAME, WORKING_DIR, ProgramFolder, is_persistent, program_folder, settings_of
from .roles import ServiceRole, roles
from .storage import CONFIG_FILES, Worth, backing_of, data_mounts, digest, files_at, image_name, mount_at, worth_by_name

#: The keys of the constraints that select particular nodes.
_SPECIFIC_KEY = re.compile(r"node\.(hostname|id)|(node|engine)\.labels\..+", re.IGNORECASE)
_SERVICE_NAME = re.compile(r"\{\{\s*\.Service\.Name\s*\}\}")
_BACKUP = re.compile(r"backup|dump|restore|archive|import|export")
#: Matches `--save ""`, if each argument is written in angle brackets.
#: A cache has no snapshots, or may drop any key, so that its clients must be able to rebuild all of them.
_KEEPS_NOTHING = re.compile(r"""--save(> <>|[= ](""|''))|--maxmemory-policy(> <|[= ])allkeys-""")
CONFIG_FOLDER = re.compile(r"^/etc/|/conf(ig|\.d)?(/|$)")


class Folder(NamedTuple):
    """A path at which a container keeps data."""

    path: str  # "" if the service keeps data, but it is not known where
    worth: Worth
    is_programs: bool = False  # it is one of the layout's `program` folders, which a setting can move
    position: int = 0  # among those folders


class Nodes(NamedTuple):
    """The nodes on which a service's tasks can run, and those that have its local data."""

    allowed: tuple[str, ...]
    holders: tuple[str, ...]  # the nodes that may have the data
    is_known: bool  # every holder has data
    is_global: bool = False
    pins: tuple[Constraint, ...] = ()  # the constraints that select nodes by name or label, or else by role
    guess: str = ""  # if `allowed` rests on made-up nodes: the option that describes the real ones


@dataclass(frozen=True)
class DataLayout:
    container: ContainerSpec  # its mounts include the anonymous volumes that a well-known image declares
    folders: tuple[Folder, ...]
    program: ProgramFolder | None  # the data folder of a well-known program
    is_program_certain: bool  # that folder was checked, and no configuration file can have moved it to another mount
    nodes: Nodes
    version: str  # a digest of the image and the configs, which a baseline records
    backings: dict[str, str]  # by the name of each volume that the stack defines; see `storage.backing_of`
    rule: str = "empty-volume"  # the finding that the user can accept if this container does not need the old files

    def may_succeed(self, old: DataLayout) -> bool:
        """Return whether a new service looks like an old one under another name: it keeps the same kind of data."""
        if self.program is not None and old.program is not None:
            return self.program.path == old.program.path or image_name(self.container) == image_name(old.container)
        paths = {folder.path for folder in self.folders} & {folder.path for folder in old.folders}
        return bool(paths) and image_name(self.container) == image_name(old.container)

    def program_folder(self, folder: Folder) -> ProgramFolder | None:
        """Return the program's folder that has the same purpose as a folder of this or another layout."""
        own = self.program.all if self.program and folder.is_programs else ()
        return own[folder.position] if folder.position < len(own) else None

    @property
    def own_files(self) -> dict[str, Mount]:
        """The folders that the program itself writes, as `files_at` names them, each with its mount. Not backups."""
        own = (f for f in self.folders if f.path and (f.is_programs or not (self.program or _BACKUP.search(f.path))))
        mounts = ((folder.path, mount_at(self.container.mounts, folder.path)) for folder in own)
        return {files: m for path, m in mounts if m and not m.read_only for files in sorted(files_at(m, path))}

    def with_data_on(self, *holders: str, is_known: bool = True) -> DataLayout:
        return replace(self, nodes=self.nodes._replace(holders=holders, is_known=is_known))

    def running_on(self, *nodes: str) -> DataLayout:
        return replace(self, nodes=self.nodes._replace(allowed=nodes))


def data_layout(scenario: Scenario, name: str, container: ContainerSpec | None = None) -> DataLayout:
    """Return the layout of a service, or of one of its containers that has another spec."""
    facts, role = ServiceFacts(scenario, name), roles(scenario)[name]
    container = container or facts.container
    program = _program(replace(container, hostname=_SERVICE_NAME.sub(name, container.hostname)), role)
    if program is not None and facts.uses_host_network and program.node_name == RANDOM_NAME:
        program = program._replace(node_name="the node's host name")
    return layout_of(facts, container, program)


def layout_of(facts: ServiceFacts, container: ContainerSpec, program: ProgramFolder | None) -> DataLayout:
    role = roles(facts.scenario)[facts.name]
    mounts = tuple(expanded(mount, facts.name) for mount in container.mounts)
    container = replace(container, mounts=mounts)
    own = program.all if program else ()
    is_certain = all(folder.is_checked and not _may_be_configured(container, folder, own) for folder in own)
    is_certain = is_certain or bool(container.behaviour.data)
    folders = _folders(container, role, program)
    targets = {mount.target for mount in mounts}
    declared = dict.fromkeys(folder.volume for folder in own if folder.volume and folder.volume not in targets)
    mounts += tuple(Mount("volume", target, options={"declared_by": "image"}) for target in declared)
    version = digest(container.image, *(config.name for config in container.configs))
    # An external volume has no labels, and the spec does not say what is behind it.
    backings = {m.source: backing_of(m) for m in mounts if m.type == "volume" and "labels" in m.options}
    container = replace(container, mounts=mounts)
    return DataLayout(container, folders, program, is_certain, _nodes(facts), version=version, backings=backings)


def expanded(mount: Mount, service: str) -> Mount:
    """Return the mount with the service's name in its templates, and with one spelling of the other templates."""
    source = _SERVICE_NAME.sub(service, mount.source)
    source = re.sub(r"\{\{\s*([.\w]+)\s*\}\}", r"{{\1}}", source)
    return replace(mount, source=source, target=posixpath.normpath(mount.target))


def _is_declared(role: ServiceRole, declared: WorkloadRole) -> bool:
    return role.declared and role.role is declared


def _program(container: ContainerSpec, role: ServiceRole) -> ProgramFolder | None:
    """Return the data folder of a well-known program, unless the service uses the image for something else."""
    program = program_folder(container, is_database=role.store == "database")
    if program is None or _is_declared(role, WorkloadRole.STATELESS):
        return None
    if program.keeps is Keeps.DATABASE and not role.store:
        return None  # a client, such as one that makes backups
    if program.keeps.is_cache and not (role.store and is_persistent(container)):
        return program if _is_declared(role, WorkloadRole.STATEFUL) else None
    if program.keeps is Keeps.EMBEDDED and not role.embeds_database:
        return None
    return program


def _folders(container: ContainerSpec, role: ServiceRole, program: ProgramFolder | None) -> tuple[Folder, ...]:
    if role.role is WorkloadRole.JOB:
        return ()
    mounts = data_mounts(container)
    if _is_declared(role, WorkloadRole.STATELESS):
        return tuple(Folder(mount.target, Worth.REPLACEABLE) for mount in mounts if mount.source)
    if program is not None:
        return _folders_of_known_program(container, role, program)
    if role.store == "cache" and not _must_keep_data(container, role):
        mounts = _mounts_for_snapshots(container)
    folders = _unlocated_folders(container, role, mounts)
    for mount in mounts:
        # Any of a database's mounts may be its data folder.
        worth = Worth.IMPORTANT if role.store == "database" else _worth_of_mount(container, role, mount)
        folders.append(Folder(mount.target, worth))
    return tuple(folders)


def _folders_of_known_program(
    container: ContainerSpec, role: ServiceRole, program: ProgramFolder
) -> tuple[Folder, ...]:
    """Return the program's own folders, followed by the mounts that contain none of them."""
    folders, other_mounts = [], data_mounts(container)
    for position, own in enumerate(program.all):
        covering = mount_at(container.mounts, own.path)
        other_mounts = [mount for mount in other_mounts if mount is not covering]
        worth = _worth_without_mount(own, role, other_mounts) if covering is None else Worth.IMPORTANT
        folders.append(Folder(own.path, worth, is_programs=True, position=position))
    folders += [Folder(mount.target, _worth_of_mount(container, role, mount)) for mount in other_mounts]
    return tuple(folders)


def _worth_without_mount(folder: ProgramFolder, role: ServiceRole, mounts: list[Mount]) -> Worth:
    """Return the worth of a program's folder that no mount contains."""
    may_have_no_data = folder.keeps in (Keeps.EMBEDDED, Keeps.USUALLY)
    if _is_declared(role, WorkloadRole.STATEFUL) or not may_have_no_data:
        return Worth.IMPORTANT
    if any(mount.source and mount.target == f"{folder.path}/data" for mount in mounts):
        return Worth.REPLACEABLE  # the user has chosen which parts of the folder to keep
    return Worth.UNKNOWN


def _worth_of_mount(container: ContainerSpec, role: ServiceRole, mount: Mount) -> Worth:
    if _is_declared(role, WorkloadRole.STATEFUL):
        return Worth.IMPORTANT
    worth = worth_by_name(mount, image_name(container))
    if role.store and worth is Worth.UNKNOWN:
        return Worth.IMPORTANT
    return worth


def _must_keep_data(container: ContainerSpec, role: ServiceRole) -> bool:
    if _is_declared(role, WorkloadRole.STATEFUL) or role.store == "database":
        return True
    return bool(role.store) and is_persistent(container)


def _mounts_for_snapshots(container: ContainerSpec) -> list[Mount]:
    """Return the named mounts of a cache, or none if its snapshots are turned off or do not matter."""
    if _KEEPS_NOTHING.search(" ".join(f"<{word}>" for word in (*container.command, *container.args))):
        return []
    return [mount for mount in data_mounts(container) if mount.source]


def _unlocated_folders(container: ContainerSpec, role: ServiceRole, mounts: list[Mount]) -> list[Folder]:
    """Return a folder without a path if the service keeps data that none of its mounts can contain."""
    if not _has_only_backups(mounts, role) or _has_tmpfs_for_data(container):
        return []
    if _must_keep_data(container, role):
        return [Folder("", Worth.IMPORTANT)]
    if role.embeds_database:
        return [Folder("", Worth.UNKNOWN)]
    return []


def _has_only_backups(mounts: list[Mount], role: ServiceRole) -> bool:
    """Return whether none of the mounts can be the folder in which the service keeps its own data."""
    return all(role.store and _BACKUP.search(mount.target) for mount in mounts)


def _has_tmpfs_for_data(container: ContainerSpec) -> bool:
    """Return whether the service has a tmpfs that may be its data folder, which marks the data as disposable."""
    targets = (mount.target for mount in container.mounts if mount.is_in_memory)
    return any(not re.match(r"/(dev|run|var/run|tmp|var/log|var/cache)(/|$)", target) for target in targets)


def _may_be_configured(container: ContainerSpec, program: ProgramFolder, own: tuple[ProgramFolder, ...]) -> bool:
    """Return whether a setting that is not in the catalogue may make another mount the program's data folder."""
    covering = mount_at(container.mounts, program.path)
    explained = [covering, *(mount_at(container.mounts, folder.path) for folder in own if folder.setting)]
    others = [m.target for m in data_mounts(container) if m not in explained and not _BACKUP.search(m.target)]
    if covering is None and any(map(program.may_be_covered_by, others)):
        return True
    if program.setting not in ("", WORKING_DIR) or not others:  # a configuration file overrides only these two
        return False
    config_mounts = (m for m in container.mounts if m.target.endswith(CONFIG_FILES) or CONFIG_FOLDER.search(m.target))
    has_config = bool(container.configs) or any("initdb" not in mount.target for mount in config_mounts)
    return has_config or any(path in settings_of(container) for path in others)


def _nodes(facts: ServiceFacts) -> Nodes:
    allowed = tuple(host.name for host in facts.eligible)
    holders = allowed or tuple(host.name for host in facts.matching)
    is_known = len(holders) <= max(1, facts.replicas or len(holders))
    constraints = constraints_of(facts.spec) or ()
    specific = [c._replace(key=c.key.lower()) for c in constraints if c.equal and _SPECIFIC_KEY.fullmatch(c.key)]
    by_role = ("manager" if c.matches("manager") else "worker" for c in constraints if c.key.lower() == "node.role")
    pins = specific or [Constraint("node.role", True, role) for role in by_role]
    # Whatever the real nodes are, a service whose constraints exclude none of them can move.
    is_free = not specific and len(facts.matching) == len(facts.scenario.hosts)
    guess = "" if is_free else facts.option_for_nodes
    if facts.scenario.is_size_assumed and tasks_per_node(facts.spec) == 1 and (facts.replicas or 0) > 1:
        guess = guess or "--managers, --workers"  # with a replica on each real node, none could move
    return Nodes(allowed, holders, is_known, facts.replicas is None, tuple(pins), guess)
