"""Leaves the secrets out of a scenario that is saved without being asked for: after a failure, or within a log.

Unlike a portable scenario, it still reads the user's stack files, and keeps the commands and labels that the user wrote
into the scenario, because components and expectations can read those. Only a hidden variable's value is replaced there
too. If the run needs the same word, as in the name of an image, it stays. The file does not say so, because that would
give the value away.
"""

import json
import re
from collections.abc import Mapping
from typing import Any

from .catalogue import catalogue
from .files.hidden_values import placeholder_for
from .files.writer import ScenarioData
from .portable import (
    MIN_SECRET_LENGTH,
    latest_contents,
    values_left,
    with_contents,
    with_replaced,
    with_stack_items,
    without_secrets,
)

#: Matches the keys, and the paths of a stack's `set`, under which the values are replaced.
_SECRET_KEY = re.compile(r"env|body|(.*\.)?environment(\..*)?")
#: Matches the variables that decide a run, apart from the catalogue's settings for data folders.
_SIMULATED_VARIABLE = re.compile(
    r"VIRTUAL_HOST|RABBITMQ_(NODENAME|USE_LONGNAME)|TRAEFIK_ENTRYPOINTS_\w+ADDRESS"
    r"|TRAEFIK_PROVIDERS_(DOCKER|SWARM)(_[A-Z]*(SECONDS|MODE|DEFAULT|NETWORK))?"
)


def without_variables(data: ScenarioData, file: str) -> ScenarioData:
    """Return the data of the scenario `file` with placeholders in `environment`, `env` and the bodies of requests."""
    original = with_contents(data, file)  # the stack files tell which variables of `env` are shown
    reduced = without_secrets(original)
    saved = _merged(data, reduced, is_secret=False)
    paths = list(latest_contents(with_stack_items(data)))
    needed = values_left(_as_text([reduced, paths]), original)
    new = {
        value: placeholder_for(value.variable)
        for value in values_left(_as_text(saved), original)
        if value not in needed and len(value.text) >= MIN_SECRET_LENGTH and not _is_simulated(value.variable)
    }
    return with_replaced(saved, new, numbers=True) if new else saved  # type: ignore[no-any-return]


def _as_text(data: Any) -> str:
    return json.dumps(data, ensure_ascii=False, default=str)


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
    return bool(_SIMULATED_VARIABLE.fullmatch(variable)) or any(variable in row.all_settings for row in catalogue())
