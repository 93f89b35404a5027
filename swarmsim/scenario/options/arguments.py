"""Checks the arguments of the public Python functions, so that an error names the argument."""

import os
from collections.abc import Iterable, Mapping
from reprlib import repr as short_repr
from typing import Any

from swarmsim.api.values import is_integer, plain_value
from swarmsim.errors import SwarmsimError


def wrong_argument(argument: str, value: object, expected: str) -> SwarmsimError:
    return SwarmsimError(f"{argument}: expected {expected}, not {short_repr(value)}")


def read_path(value: object, argument: str, expected: str = "the name of a file") -> str:
    if not isinstance(value, str | os.PathLike) or value == "":
        raise wrong_argument(argument, value, expected)
    return os.fsdecode(value)


def read_count(value: object, argument: str, least: int = 0) -> int:
    count = plain_value(value)
    if not is_integer(count) or count < least:
        raise wrong_argument(argument, value, f"an integer of at least {least}")
    return count


def read_list(value: Any) -> list[Any]:
    """Return the items of a collection, or a list of the single value. A string or a mapping is a single value."""
    is_collection = isinstance(value, Iterable) and not isinstance(value, str | bytes | Mapping)
    return list(value) if is_collection else [value]


def check_switches(**switches: object) -> None:
    """Refuse a value such as "false", which Python counts as true."""
    for argument, value in switches.items():
        if plain_value(value) not in (True, False, None):
            raise wrong_argument(argument, value, "True or False")


def check_callbacks(**callbacks: object) -> None:
    for argument, value in callbacks.items():
        if value is not None and not callable(value):
            raise wrong_argument(argument, value, "a function")
