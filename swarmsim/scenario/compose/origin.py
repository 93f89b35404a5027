"""Looks up a stack's keys and their locations in its files, for tools that cite a line or write an override file."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

from swarmsim.api.behaviour import settings_from_labels
from . import schema
from .loader import Stack
from .measured import MEASURED, is_times_file
from .reader import STANDARD_INPUT, KeyPath


class Location(NamedTuple):
    file: str
    line: int
    name: str  # the file's base name, or its path if another file of the stack has the same name

    def __str__(self) -> str:
        return f"{self.name}:{self.line}" if self.line else self.name


def locate(stack: Stack, path: KeyPath) -> Location:
    """Return a key's location in the last file that sets it, or else the location of its closest parent.

    A service itself is located in the first file that has it, because the later ones only override some keys.
    """
    sources = stack._loaded.sources
    sources_with_key = [source for source in sources if source.depth(path) == len(path)]
    is_key = sources_with_key and not (len(path) == 2 and path[0] == "services")
    source = sources_with_key[-1] if is_key else max(sources, key=lambda source: source.depth(path))
    depth = source.depth(path)
    # A key that comes from a YAML anchor has the anchor's line, which is where it has to be changed.
    line = source.line(path[:depth]) if depth else 0
    name = "stdin" if source.file == STANDARD_INPUT else Path(source.file).name
    is_unique = all(other.file == source.file or Path(other.file).name != name for other in sources)
    return Location(source.file, line, name if is_unique else source.file)


def file_contents(stack: Stack) -> list[Any]:
    """Return the data of each file in the order of `-c`, before variables are substituted."""
    return [source.data for source in stack._loaded.sources]


def version(stack: Stack) -> str | None:
    """Return the `version` that an override file must have, or None if it must have none."""
    declared: str | None = stack._loaded.sources[0].data.get("version")
    return declared


def required_version(stack: Stack, data: Mapping[str, Any]) -> str:
    """If the stack's file version is too old for the keys in `data`, return the lowest that allows them, or else ""."""
    current = stack._loaded.sources[0].minor or 0
    for minor in range(current, schema.NEWEST_MINOR + 1):
        problems: list[str] = []
        schema.check(data, minor, lambda path, text, problems=problems: problems.append(text))  # type: ignore[misc]
        if not problems:
            return "" if minor == current else f"3.{minor}"
    raise AssertionError(f"no file version allows {data}")


def network_keys(stack: Stack, full_name: str) -> tuple[str, dict[str, Any]] | None:
    """Return a network's name under `networks:` and its raw keys, or None if the stack does not create it."""
    declared = stack._loaded.config.networks
    for key in [*declared, "default"]:
        body = declared.get(key, {})
        if not body.get("external") and (body.get("name") or stack._naming.scope(key)) == full_name:
            written = [(source.data.get("networks") or {}) for source in stack._loaded.sources]
            return key, next((dict(section[key] or {}) for section in reversed(written) if key in section), {})
    return None


def object_key(stack: Stack, section: str, full_name: str) -> str:
    """Return the key under `networks`, `volumes`, `secrets` or `configs` that declares the object with this name."""
    declared = getattr(stack._loaded.config, section)
    return next((key for key, body in declared.items() if stack._naming.full_name(key, body) == full_name), "default")


def service_keys(stack: Stack, service: str) -> Mapping[str, Any]:
    """Return the keys that the files set for a service, without defaults."""
    return stack._loaded.config.services.get(stack.short_name(service), {})


def x_sim_settings(stack: Stack, service: str) -> dict[str, Any]:
    """Return a service's `x-sim` settings. Settings given as labels take precedence."""
    body = service_keys(stack, service)
    labels = {**((body.get("deploy") or {}).get("labels") or {}), **(body.get("labels") or {})}
    return {**(body.get("x-sim") or {}), **settings_from_labels(labels)}


def is_times_file_of(stack: Stack, file: str) -> bool:
    """Return whether the file is one of the stack's, and has only measured times."""
    times_files = (source.file for source in stack._loaded.sources if is_times_file(source.data))
    return Path(file).resolve() in (Path(name).resolve() for name in times_files)


def has_measured_times(stack: Stack) -> bool:
    bodies = (body for part in stack.parts for body in part._loaded.config.services.values())
    return any(MEASURED in (body.get("x-sim") or {}) for body in bodies)


def own_warnings(stack: Stack) -> list[str]:
    return list(dict.fromkeys(stack._loaded.own_warnings))


def used_variables(stack: Stack) -> set[str]:
    return {name for part in stack.parts for name in part._loaded.used_variables}


def volume_names(stack: Stack) -> set[str]:
    """Return the names that the files give to volumes with `name`. Any other name starts with that of the stack."""
    return {body["name"] for body in stack._loaded.config.volumes.values() if body.get("name")}


def external_volumes(stack: Stack) -> set[str]:
    """Return the names of the volumes that the stack does not create. Their driver is unknown."""
    return {body.get("name") or key for key, body in stack._loaded.config.volumes.items() if body.get("external")}
