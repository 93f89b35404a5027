"""Parses booleans and filters in the query of an Engine API request (moby api/server/httputils, api/types/filters)."""

import re
from collections.abc import Collection, Mapping

from swarmsim.api.json_input import parse_json
from swarmsim.errors import EngineError

Query = Mapping[str, str]

_TRUE, _FALSE = ("1", "t", "T", "TRUE", "true", "True"), ("0", "f", "F", "FALSE", "false", "False")


def invalid(text: str) -> EngineError:
    return EngineError(text, "InvalidArgument")


def flag(query: Query, key: str) -> bool:
    """Parse a flag as `BoolValue` does: every value is true except for a few spellings of false."""
    return query.get(key, "").strip().lower() not in ("", "0", "no", "false", "none")


def boolean(query: Query, key: str) -> bool:
    """Parse a boolean as `strconv.ParseBool` does: only a few spellings are valid."""
    value = query.get(key) or "0"
    if value not in _TRUE + _FALSE:
        raise invalid(f'invalid value for {key}: {value}: strconv.ParseBool: parsing "{value}": invalid syntax')
    return value in _TRUE


def version(query: Query, kind: str) -> int:
    """Parse the `version` parameter: the version of the object on which an update is based."""
    text = query.get("version", "")
    if re.fullmatch("[0-9]{1,20}", text) and int(text) < 2**64:
        return int(text)
    if kind in ("secret", "config"):
        raise invalid(f"invalid {kind} version")
    raise invalid(f"invalid {kind} version '{text}': strconv.ParseUint: parsing \"{text}\": invalid syntax")


class Filters:
    """The `filters` parameter, in the CLI's form (`{"name": {"web": true}}`) or the SDKs' (`{"name": ["web"]}`).

    `exact`, `prefix` and `pattern` return whether any of the texts passes the filter `key`. An absent filter passes.
    """

    def __init__(self, query: Query, known: Collection[str] | None) -> None:
        try:
            data = parse_json(query.get("filters") or "{}") or {}
        except ValueError, RecursionError:
            raise invalid("invalid filter") from None
        if not isinstance(data, dict):
            raise invalid("invalid filter")
        self._values: dict[str, tuple[str, ...]] = {}
        for key, values in data.items():
            if not isinstance(values, list | dict | None) or not all(isinstance(value, str) for value in values or ()):
                raise invalid("invalid filter")
            if known is not None and key not in known:
                raise invalid(f"invalid filter '{key}'")
            self._values[key] = tuple(values or ())

    def __getitem__(self, key: str) -> tuple[str, ...]:
        return self._values.get(key, ())

    def labels(self, key: str = "label") -> tuple[tuple[str, str], ...]:
        """Return the label filters in the control API's form, in which an empty value matches any value."""
        return tuple((name, value) for name, _, value in (text.partition("=") for text in self[key]))

    def has_labels(self, labels: Mapping[str, str], key: str = "label") -> bool:
        """Return whether the labels satisfy every filter under `key`, each of the form `NAME` or `NAME=VALUE`."""
        conditions = (text.partition("=") for text in self[key])
        return all(name in labels and (not equals or labels[name] == value) for name, equals, value in conditions)

    def allows_prune(self, labels: Mapping[str, str]) -> bool:
        """Return whether `label` and `label!` let a prune command remove an object with these labels."""
        is_excluded = self["label!"] and self.has_labels(labels, "label!")
        return self.has_labels(labels) and not is_excluded

    def boolean(self, key: str) -> bool | None:
        """Return the value of a boolean filter, or None if it is not given."""
        booleans = {value in ("1", "true") for value in self[key] if value in ("0", "1", "false", "true")}
        if self[key] and len(booleans) != 1:
            raise invalid(f"invalid filter '{key}=[{' '.join(self[key])}]'")
        return booleans.pop() if booleans else None

    def exact(self, key: str, *texts: str) -> bool:
        return not self[key] or any(text in self[key] for text in texts)

    def prefix(self, key: str, *texts: str) -> bool:
        return not self[key] or any(text.startswith(self[key]) for text in texts)

    def pattern(self, key: str, *texts: str) -> bool:
        """Match the filter's values as regular expressions. An invalid expression matches only itself."""
        return self.exact(key, *texts) or any(_search(value, text) for value in self[key] for text in texts)


def _search(pattern: str, text: str) -> bool:
    try:
        return re.search(pattern, text) is not None
    except re.error, RecursionError, OverflowError:
        return False
