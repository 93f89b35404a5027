"""Applies the zero, false and empty values in an `update` step's Compose keys, which clear a service's settings.

Flags such as `docker service update --update-delay 0s` have the same effect. Docker's merge of two stack files
(scenario/compose/merge.py) ignores most such values, so they must be applied before that merge.
"""

from collections.abc import Mapping
from typing import Any

#: Service keys that only group unrelated settings. An empty group names no setting, so it clears nothing.
_GROUPING_KEYS = ("deploy", "x-sim")


def apply_empty_values(service: Mapping[str, Any], overrides: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of a service's keys, with every value cleared that is zero, false or empty in `overrides`."""
    settings = {key: value for key, value in overrides.items() if value or key not in _GROUPING_KEYS}
    return _clear_nested(service, settings)


def _clear_nested(base: Mapping[str, Any], overrides: Mapping[str, Any]) -> dict[str, Any]:
    result = dict(base)
    for key, value in overrides.items():
        if value is None or key not in base:
            continue
        if not value:
            result[key] = type(base[key])()  # the empty value of that type, such as 0, "" or []
        elif isinstance(value, Mapping) and isinstance(base[key], Mapping):
            result[key] = _clear_nested(base[key], value)
    return result
