"""The query of an Engine API request: booleans and filters (moby api/server/httputils, api/types/filters)."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Mapping

from ..errors import EngineError

Query = Mapping[str, str]

_TRUE, _FALSE = ("1", "t", "T", "TRUE", "true", "True"), ("0", "f", "F", "FALSE", "false", "False")


def invalid(text: str) -> EngineError:
    return EngineError(text, "InvalidArgument")


def flag(query: Query, key: str) -> bool:
    """`BoolValue`: anything is true, except for a few words."""
    return query.get(key, "").strip().lower() not in ("", "0", "no", "false", "none")


def boolean(query: Query, key: str) -> bool:
    """`strconv.ParseBool`: anything is an error, except for a few words."""
    value = query.get(key) or "0"
    if value not in _TRUE + _FALSE:
        raise invalid(f'invalid value for {key}: {value}: strconv.ParseBool: parsing "{value}": invalid syntax')
    return value in _TRUE


def version(query: Query, kind: str) -> int:
    """The version of the object that an update was made from."""
    text = query.get("version", "")
    if re.fullmatch("[0-9]{1,20}", text) and int(text) < 2**64:
        return int(text)
    why = "" if kind in ("secret", "config") else f" '{text}': strconv.ParseUint: parsing \"{text}\": invalid syntax"
    raise invalid(f"invalid {kind} version{why}")


class Filters:
    """`filters=`, as the CLI sends it (`{"name": {"web": true}}`) or as libraries do (`{"name": ["web"]}`)."""

    def __init__(self, query: Query, known: Collection[str] | None) -> None:
        try:
            data = json.loads(query.get("filters") or "{}") or {}
        except (ValueError, RecursionError):
            raise invalid("invalid filter") from None
        if not isinstance(data, dict):
            raise invalid("invalid filter")
        self._values: dict[str, tuple[str, ...]] = {}
        for key, values in data.items():
            if not isinstance(values, list | dict | None) or not all(isinstance(one, str) for one in values or ()):
                raise invalid("invalid filter")
            if known is not None and key not in known:
                raise invalid(f"invalid filter '{key}'")
            self._values[key] = tuple(values or ())

    def __getitem__(self, key: str) -> tuple[str, ...]:
        return self._values.get(key, ())

    def labels(self, key: str = "label") -> tuple[tuple[str, str], ...]:
        """As the control API takes them: an empty value matches any."""
        return tuple((name, value) for name, _, value in (text.partition("=") for text in self[key]))

    def has_labels(self, labels: Mapping[str, str], key: str = "label") -> bool:
        wanted = (text.partition("=") for text in self[key])
        return all(name in labels and (not equals or labels[name] == value) for name, equals, value in wanted)

    def prunes(self, labels: Mapping[str, str]) -> bool:
        """Do `label` and `label!` let a prune command remove an object with these labels?"""
        return self.has_labels(labels) and not (self["label!"] and self.has_labels(labels, "label!"))

    def boolean(self, key: str) -> bool | None:
        """None if the filter is not given."""
        found = {value in ("1", "true") for value in self[key] if value in ("0", "1", "false", "true")}
        if self[key] and len(found) != 1:
            raise invalid(f"invalid filter '{key}=[{' '.join(self[key])}]'")
        return found.pop() if found else None

    def exact(self, key: str, *texts: str) -> bool:
        return not self[key] or any(text in self[key] for text in texts)

    def prefix(self, key: str, *texts: str) -> bool:
        return not self[key] or any(text.startswith(self[key]) for text in texts)

    def pattern(self, key: str, *texts: str) -> bool:
        """Each value is a regular expression. One that is not valid matches only itself."""
        return self.exact(key, *texts) or any(_search(value, text) for value in self[key] for text in texts)


def _search(pattern: str, text: str) -> bool:
    try:
        return re.search(pattern, text) is not None
    except (re.error, RecursionError, OverflowError):
        return False
