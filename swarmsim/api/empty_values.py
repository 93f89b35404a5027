"""Zero, false and empty values in the Compose keys of an `update` step, which replace the values of the service.

That is what a flag such as `docker service update --update-delay 0s` does. Docker's merge of two stack files
(compose/merge.py) ignores most such values, so they are applied before that merge.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

#: Keys of a service that only group unrelated settings. An empty one names no setting, so it clears none.
_GROUPS = ("deploy", "x-sim")


def cleared(service: Mapping[str, Any], over: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of a service's keys in which each value is empty that `over` gives as zero, false or empty."""
    return _cleared(service, {key: value for key, value in over.items() if value or key not in _GROUPS})


def _cleared(base: Mapping[str, Any], over: Mapping[str, Any]) -> dict[str, Any]:
    found = dict(base)
    for key, value in over.items():
        if value is None or key not in base:
            continue
        if not value:
            found[key] = type(base[key])()
        elif isinstance(value, Mapping) and isinstance(base[key], Mapping):
            found[key] = _cleared(base[key], value)
    return found
