"""Keeps the values that are given on the command line, and may be secret, out of every output (docs/stacks.md).

A run uses the real value. In `Scenario.data` that value is a `Hidden` string, which printed commands, saved scenarios
and logs replace with a placeholder such as `HIDDEN_DB_PASSWORD`. A run with the placeholder has the same trace.
`variables.py` decides which variables are hidden. `swarmsim --help` imports this module, so keep it light.
"""

from collections.abc import Mapping, Sequence
from typing import Any

_PREFIX = "HIDDEN_"


class Hidden(str):
    """A value that must not be written. `placeholder` is written instead."""

    placeholder: str


def placeholder_for(name: str) -> str:
    """Return the placeholder of a variable. It has the name, so that two variables still have different values."""
    return _PREFIX + "".join(letter if letter.isalnum() else "_" for letter in name)


def hide(name: str, value: Any, label: str = "") -> Any:
    """Mark the value of a variable as hidden, unless it is empty. `label` is the `NAME=` of a list item."""
    if value in (None, "") or isinstance(value, bool | Mapping | list):
        return value
    hidden = Hidden(f"{label}{value}")
    hidden.placeholder = label + placeholder_for(name)
    return hidden


def hide_environment(keys: Sequence[str], value: Any) -> Any:
    """Return the value of a setting with these keys, in which each value of a service's `environment` is hidden."""
    if keys[0] != "services":
        return value
    if isinstance(value, Mapping):
        return {key: hide_environment([*keys, str(key)], item) for key, item in value.items()}
    if isinstance(value, list):
        return [hide_environment([*keys, str(index)], item) for index, item in enumerate(value)]
    if len(keys) < 3 or keys[2] != "environment":
        return value
    if len(keys) > 3 and not keys[3].isdecimal():
        return hide(".".join(keys[3:]), value)
    name, _, text = str(value).partition("=")
    return hide(name, text, f"{name}=") if text else value


def with_placeholders(data: Any) -> Any:
    """Return a copy of plain data with a placeholder in place of each hidden value."""
    if isinstance(data, Mapping):
        return {key: with_placeholders(item) for key, item in data.items()}
    if isinstance(data, list | tuple):
        return [with_placeholders(item) for item in data]
    return data.placeholder if isinstance(data, Hidden) else data


def has_hidden_values(data: Any) -> bool:
    """Return whether plain data has a hidden value, or the placeholder that was written for one."""
    if isinstance(data, Mapping | list | tuple):
        return any(map(has_hidden_values, data.values() if isinstance(data, Mapping) else data))
    return isinstance(data, Hidden) or (isinstance(data, str) and f"={_PREFIX}" in f"={data}")
