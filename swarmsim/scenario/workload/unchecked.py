"""Says what the checks of data could not judge, so that a report without findings is not taken for a safe stack."""

import re
from collections.abc import Iterable, Iterator, Sequence
from math import inf

from swarmsim.api.findings import WorkloadRole
from swarmsim.api.specs import ContainerSpec, ServiceSpec
from swarmsim.text import join_and
from ..loader import Scenario
from .data_layout import DataLayout, data_layout
from .images import is_well_known, known_image, name_and_tag, version_of
from .roles import ServiceRole, is_named_after_a_database, roles
from .storage import Worth, data_mounts, files_at, image_name
from .versions import dotted, is_earlier, series_of, version_risk

_MAX_NAMES = 4
#: Matches the name of a service or an image that is probably a database, such as `orders-db` or `surrealdb`.
_DATABASE_NAME = re.compile(r"(db|database)[-_.]?\d*$")
#: Each phrase, for one service and for several.
_IMAGE = "the data folder of {}, whose image is not known", "the data folders of {}, whose images are not known"
_SETTINGS = (
    "the data folder of {}, whose settings do not show it",
    "the data folders of {}, whose settings do not show them",
)
_TAG = "the version of {}, whose tag does not show it", "the versions of {}, whose tags do not show them"


class _AboutData(str):
    """A phrase about a program and its data. Reports list phrases about other things in the same line."""


def unchecked(scenario: Scenario, names: Iterable[str]) -> list[str]:
    """Return a phrase for each kind of fact that was not checked among these services, given by full name."""
    services: dict[tuple[str, str], list[str]] = {_IMAGE: [], _SETTINGS: [], _TAG: []}
    for name in names:
        for phrases in _unknowns(scenario, name):
            services[phrases].append(scenario.stack.short_name(name))
    return [
        _AboutData((singular if len(shown) == 1 else plural).format(join_and(shown, _MAX_NAMES)))
        for (singular, plural), shown in services.items()
        if shown
    ]


def unchecked_upgrades(before: Scenario, after: Scenario, names: Iterable[str]) -> list[str]:
    """Return phrases for the programs that keep their files, but may read them differently after the deploy.

    Any setting can have that effect, such as a `datadir` in a config or another user, so every changed one is listed.
    The files need not stay on the same storage, because the user may copy them.
    """
    services: dict[str, list[str]] = {}  # by phrase
    for name in (name for name in names if name in before.services):
        old, new = data_layout(before, name), data_layout(after, name)
        role = roles(before)[name]
        is_store = bool(role.store) or (old.program or new.program) is not None
        if not (_has_lasting_mount(old) and _has_lasting_mount(new) and (is_store or _has_data(old, role))):
            continue
        phrases = []
        if version_risk(old.container, new.container):
            phrases.append("whether the data of {} was converted for its new version")
        elif _is_other_release(old.container, new.container, is_database=role.store == "database"):
            phrases.append("whether the new version of {} can open the old data")
        old_settings, new_settings = _settings(old.container), _settings(new.container)
        changed = [key for key in new_settings if old_settings[key] != new_settings[key]]
        if changed and is_store:
            phrases.append(f"whether {{}} can still use the old data with the new {join_and(changed, len(changed))}")
        if is_store and _memory_limit(after.services[name]) < _memory_limit(before.services[name]):
            phrases.append("whether {} can run within the new memory limit")
        for phrase in phrases:
            services.setdefault(phrase, []).append(after.stack.short_name(name))
    return [_AboutData(phrase.format(join_and(shown, _MAX_NAMES))) for phrase, shown in services.items()]


def _memory_limit(spec: ServiceSpec) -> float:
    limits = spec.task.resources.limits if spec.task.resources else None
    return limits.memory_bytes if limits and limits.memory_bytes else inf


def _has_lasting_mount(layout: DataLayout) -> bool:
    return any(files_at(mount, mount.target) for mount in data_mounts(layout.container))


def _has_data(layout: DataLayout, role: ServiceRole) -> bool:
    """Any mount may hold an embedded database, whatever its name suggests."""
    return any(f.path and (role.embeds_database or f.worth is not Worth.REPLACEABLE) for f in layout.folders)


def _settings(container: ContainerSpec) -> dict[str, object]:
    """Return what a program reads when it starts, by the word that a report uses for it."""
    data = data_mounts(container)
    return {
        "command": (container.command, container.args),
        "environment": set(container.env),
        "user": container.user,
        "host name": container.hostname,
        "configs": {(config.name, config.target) for config in container.configs},
        "secrets": {(secret.name, secret.target) for secret in container.secrets},
        "mounts": {(mount.source, mount.target) for mount in container.mounts if mount.source and mount not in data},
    }


def _is_other_release(old: ContainerSpec, new: ContainerSpec, is_database: bool) -> bool:
    """Return False if the image stays, or only gets a later version of its release series.

    For a database, the rest of the tag counts too: on another base system, it may sort text differently.
    """
    (old_name, old_tag), (new_name, new_tag) = name_and_tag(old), name_and_tag(new)
    image = known_image(new)
    # All versions of one major version then have the same files. That is not true if the tag starts with another one,
    # such as that of an extension.
    major = dotted(series_of(image, version_of(new).numbers)) if image.upgrade == "same-major" else ""
    has_one_format = bool(major) and new_tag.startswith(major)
    if old_name != new_name or (is_earlier(_tag_numbers(new_tag), _tag_numbers(old_tag)) and not has_one_format):
        return True
    if image.upgrade == "unknown":
        return old_tag != new_tag
    if not is_database:
        return re.findall(r"\d+", old_tag)[:1] != re.findall(r"\d+", new_tag)[:1]
    version = re.compile(r"^(\d+)[.\d]*" if has_one_format else r"^(v?\d+\.\d+)[.\d]*")
    return version.sub(r"\1", old_tag) != version.sub(r"\1", new_tag)


def _tag_numbers(tag: str) -> tuple[int, ...]:
    match = re.match(r"v?(\d+(?:\.\d+)*)(?!\w)", tag)
    return tuple(map(int, match[1].split("."))) if match else ()


def not_checked(phrases: Sequence[str]) -> str:
    """Return the line in which a report lists these phrases, or "" if there are none."""
    is_about_data = any(isinstance(phrase, _AboutData) for phrase in phrases)
    advice = " Back up the data, and read the program's manual." if is_about_data else ""
    return f"Not checked: {'; '.join(phrases)}.{advice}" if phrases else ""


def _unknowns(scenario: Scenario, name: str) -> Iterator[tuple[str, str]]:
    """A known store without any mount for its data has a finding instead."""
    layout, role = data_layout(scenario, name), roles(scenario)[name]
    container, program = layout.container, layout.program
    is_named = any(map(_DATABASE_NAME.search, (name, image_name(container)))) or is_named_after_a_database(name)
    may_have_data = is_named and not role.store and role.role is not WorkloadRole.JOB and not role.may_run_twice
    if not (_has_data(layout, role) or may_have_data) or (role.declared and role.role is WorkloadRole.STATELESS):
        return
    if program is None and not is_well_known(container) and (role.store or role.embeds_database or is_named):
        yield _IMAGE
    elif program is None and role.store == "database":
        yield _SETTINGS
    depends_on_version = known_image(container).upgrade in ("same-major", "next-series")
    has_other_folders = program is not None and not program.is_version_known
    if role.store and not version_of(container).is_certain and (depends_on_version or has_other_folders):
        yield _TAG
