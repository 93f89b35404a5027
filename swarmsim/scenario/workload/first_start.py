"""Finds the changed variables that an image reads only when it starts with an empty data folder.

A variable may also be given as a file, with `_FILE` after its name. Docker never shows the content of a secret, so
another secret behind that file counts as another value. To remove a variable is harmless.
"""

import posixpath
import re
from collections.abc import Mapping
from typing import NamedTuple

from swarmsim.api.specs import ContainerSpec
from swarmsim.scenario.catalogue import catalogue
from .images import is_well_known, known_image, name_and_tag
from .roles import ServiceRole
from .storage import files_at, mount_at


class _Value(NamedTuple):
    variable: str  # as the file spells it
    text: str  # the value itself, or the name of the secret, config or file that has it
    is_file: bool = False


def ignored_variables(
    old: ContainerSpec, new: ContainerSpec, role: ServiceRole, secrets: Mapping[str, bytes]
) -> list[str]:
    """Return the names of the variables whose new values have no effect. `secrets` has the known new contents."""
    pattern = _pattern(new, role)
    before, after = _values(old, pattern), _values(new, pattern)
    defaults = {key: text for row in catalogue() for key, text in row.defaults.items()}
    changed = []
    for key, value in after.items():
        default = defaults.get(key, "")
        previous = before.get(key) or before.get(default) or _Value("", defaults.get(default, default))
        if value.is_file and not previous.is_file and value.text in secrets:
            value = _Value(value.variable, secrets[value.text].decode(errors="replace").rstrip("\n"))
        if (value.text, value.is_file) != (previous.text, previous.is_file):
            changed.append(value.variable)
    return changed


def _pattern(container: ContainerSpec, role: ServiceRole) -> str:
    """Return the pattern for the variables of the service's program. Its clients often have the same variables."""
    if role.store != "database" and not role.embeds_database:
        return ""
    guesses = (row for row in catalogue() if row.keywords and re.search(row.keywords, name_and_tag(container)[0]))
    if own := known_image(container).first_start or next((row.first_start for row in guesses), ()):
        return "|".join(own)
    is_own_build = role.store and not role.family and not is_well_known(container)
    return "|".join(sorted({each for row in catalogue() for each in row.first_start})) if is_own_build else ""


def _values(container: ContainerSpec, pattern: str) -> dict[str, _Value]:
    values = {}
    for variable, _, text in (entry.partition("=") for entry in container.env):
        key = re.sub("_+FILE$", "", variable)
        if not (pattern and text and re.fullmatch(pattern, key)):
            continue
        value = _Value(variable, text) if key == variable else _Value(variable, _source(container, text), True)
        for synonym, usual in (pair for row in catalogue() for pair in row.synonyms.items()):
            key = key.replace(synonym, usual)
        values[key] = value
    return values


def _source(container: ContainerSpec, path: str) -> str:
    """Return the name of the secret, config or mounted file that the container sees at a path."""
    for folder, files in (("/run/secrets", container.secrets), ("/", container.configs)):
        for file in files:
            if posixpath.join(folder, file.target) == path:
                return file.name
    return min(files_at(mount_at(container.mounts, path), path), default=path)
