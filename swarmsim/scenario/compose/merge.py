"""Merges stack files like `docker stack deploy -c base.yml -c more.yml` (docker/cli cli/compose/loader/merge.go).

Later files win. Mappings are merged, and strings and commands are replaced. Ports are replaced by published port,
volumes by target, and secrets and configs by source. Other lists are concatenated, even a health check's `test`. An
empty value does not override (`read_only: false` does not undo `true`), except for the numbers in `_POINTER_KEYS`.
Top-level networks, volumes, secrets and configs are replaced whole.

A quirk is kept: a service that is in two files keeps only one port per published number, even if the later file has no
ports. For example, `443/tcp` and `443/udp` become one port.
"""

import posixpath
from collections.abc import Callable, Mapping
from typing import Any

from swarmsim.api.constraints import ConstraintError, parse_constraint
from .decode import Body, ComposeConfig


def merge(base: ComposeConfig, override: ComposeConfig) -> ComposeConfig:
    """Return the merged configuration, without changing the arguments."""
    services = dict(base.services)
    for name, body in override.services.items():
        services[name] = merge_service(services[name], body) if name in services else body
    return ComposeConfig(
        services,
        base.networks | override.networks,
        base.volumes | override.volumes,
        base.secrets | override.secrets,
        base.configs | override.configs,
    )


def merge_service(base: Body, override: Body) -> Body:
    """Merge two definitions of a service."""
    result = {}
    for key in [*base, *(key for key in override if key not in base)]:
        special_merge = _SPECIAL_MERGES.get(key)
        if special_merge is not None and key in base:
            result[key] = special_merge(base[key], override.get(key))
        else:
            result[key] = _merged(key, base.get(key), override.get(key))
    return result


def without_contradicted_constraints(base: Body, update: Mapping[str, Any]) -> Body:
    """Drop the constraints of `base` that no node could meet together with those of an `update` step.

    An operator would pass them to `--constraint-rm`. The merge of two files keeps them, as in Docker.
    """
    old, new = _constraints(base), _constraints(update)
    kept = [text for text in old if not any(_contradict(text, other) for other in new)]
    if kept == old:
        return base
    return {**base, "deploy": {**base["deploy"], "placement": {**base["deploy"]["placement"], "constraints": kept}}}


def without_replaced_files(base: Body, update: Mapping[str, Any]) -> Body:
    """Drop the secrets and configs of `base` whose targets an `update` step uses, as `--secret-rm` would."""
    result = dict(base)
    for key, folder in (("secrets", "/run/secrets"), ("configs", "/")):
        if base.get(key) and update.get(key):
            taken = {_file_path(folder, item) for item in update[key]}
            result[key] = [item for item in base[key] if _file_path(folder, item) not in taken]
    return result


def _file_path(folder: str, item: str | Body) -> str:
    return posixpath.join(folder, item if isinstance(item, str) else item.get("target") or item.get("source", ""))


def _constraints(service: Mapping[str, Any]) -> list[str]:
    placement = (service.get("deploy") or {}).get("placement") or {}
    return list(placement.get("constraints") or ())


def _contradict(first: str, second: str) -> bool:
    try:
        return parse_constraint(first).contradicts(parse_constraint(second))
    except ConstraintError:  # the manager refuses it later
        return False


def _merged(key: str, base: Any, override: Any) -> Any:
    """Merge two values like mergo with `WithOverride` and `WithAppendSlice`: Go's zero values do not override."""
    if isinstance(base, Mapping) and isinstance(override, Mapping):
        if key in _PLAIN_MAPS:
            return {**base, **override}
        return {**base, **{k: _merged(k, base.get(k), value) for k, value in override.items()}}
    if isinstance(base, list) and isinstance(override, list):
        return base + override
    is_zero_value = not override and key not in _POINTER_KEYS
    if override is None or (is_zero_value and base is not None):
        return base
    return override


#: Plain maps, in which a key overrides even if its value is empty.
_PLAIN_MAPS = ("labels", "sysctls", "options", "driver_opts", "ulimits", "x-sim")
#: Numbers that Docker stores as pointers, so that an explicit zero overrides.
_POINTER_KEYS = ("replicas", "parallelism", "max_attempts", "retries")


def _merge_by(key: str) -> Callable[[list[Body], list[Body] | None], list[Body]]:
    """Return a merge function for lists that keeps the last item for each value of `key`, sorted by that value."""

    def merged(base: list[Body], override: list[Body] | None) -> list[Body]:
        by_key = {item.get(key, ""): item for item in [*base, *(override or [])]}
        return [by_key[value] for value in sorted(by_key)]

    return merged


def _replaced(base: Any, override: Any) -> Any:
    return override or base


def _merge_variables(base: dict[str, Any], override: dict[str, Any] | None) -> dict[str, Any]:
    """Merge environment variables. A variable without a value keeps its earlier value."""
    return {**base, **{name: value or base.get(name, value) for name, value in (override or {}).items()}}


def _merge_logging(base: Body, override: Body | None) -> Body:
    """Merge `logging`. A new driver replaces all options. Quirk: if the base has no options, later ones are lost."""
    if override is None:
        return base
    old_driver, new_driver = base.get("driver"), override.get("driver")
    if old_driver and new_driver and old_driver != new_driver:
        return override
    options = base.get("options")
    merged = None if options is None else {**options, **(override.get("options") or {})}
    return {"driver": new_driver or old_driver, "options": merged}


def _merge_networks(base: dict[str, Body | None], override: dict[str, Body | None] | None) -> dict[str, Body | None]:
    """Merge network attachments. Quirk: if both files have an attachment, only the later aliases are taken."""
    result = dict(base)
    for name, body in (override or {}).items():
        existing = result.get(name)
        if existing is None:
            result[name] = body
        elif body is not None:
            result[name] = {**existing, "aliases": body.get("aliases")}
    return result


_SPECIAL_MERGES: dict[str, Callable[[Any, Any], Any]] = {
    "ports": _merge_by("published"),
    "volumes": _merge_by("target"),
    "secrets": _merge_by("source"),
    "configs": _merge_by("source"),
    "command": _replaced,
    "entrypoint": _replaced,
    "environment": _merge_variables,
    "logging": _merge_logging,
    "networks": _merge_networks,
}
