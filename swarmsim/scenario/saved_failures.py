"""Leaves the secrets out of a scenario that is saved without being asked for: after a failure, or within a log.

Unlike a portable scenario, it still reads the user's stack files, and keeps the commands and labels that the user wrote
into the scenario, because components and expectations can read those.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from .catalogue import catalogue
from .files.writer import ScenarioData
from .portable import with_contents, without_secrets

#: Matches the keys, and the paths of a stack's `set`, under which the values are replaced.
_SECRET_KEY = re.compile(r"env|body|(.*\.)?environment(\..*)?")
#: Matches the variables that decide a run, apart from the catalogue's settings for data folders.
_SIMULATED_VARIABLE = re.compile(
    r"VIRTUAL_HOST|RABBITMQ_(NODENAME|USE_LONGNAME)|ZOO_DATA_LOG_DIR|TRAEFIK_ENTRYPOINTS_\w+ADDRESS"
    r"|TRAEFIK_PROVIDERS_(DOCKER|SWARM)(_[A-Z]*(SECONDS|MODE|DEFAULT|NETWORK))?"
)


def without_variables(data: ScenarioData, file: str) -> ScenarioData:
    """Return the data of the scenario `file` with placeholders in `environment`, `env` and the bodies of requests."""
    # The stack files tell which variables of `env` are shown.
    return _merged(data, without_secrets(with_contents(data, file)), is_secret=False)  # type: ignore[no-any-return]


def _merged(real: Any, reduced: Any, is_secret: bool, name: str = "") -> Any:
    """Return `real`, with the parts under a secret key taken from `reduced`."""
    if isinstance(real, Mapping) and isinstance(reduced, Mapping):
        keys = reduced if is_secret else [key for key in real if key in reduced or not str(key).startswith("x-")]
        return {key: _merged(real.get(key), reduced.get(key), is_secret or _is_secret(key), str(key)) for key in keys}
    if isinstance(real, list) and isinstance(reduced, list) and len(real) == len(reduced):
        return [_merged(a, b, is_secret, str(a).partition("=")[0]) for a, b in zip(real, reduced, strict=True)]
    return reduced if is_secret and not _is_simulated(name.rpartition("environment.")[2]) else real


def _is_secret(key: Any) -> bool:
    return bool(_SECRET_KEY.fullmatch(str(key)))


def _is_simulated(variable: str) -> bool:
    return bool(_SIMULATED_VARIABLE.fullmatch(variable)) or any(variable in row.settings for row in catalogue())
