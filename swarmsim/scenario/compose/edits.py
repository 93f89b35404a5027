"""Edits YAML data at a path such as `services.web.deploy.replicas`, for `--set` (docs/sweeps.md#set).

An edit acts like a change to the file itself. Merging a second file, as Docker does, would not: a merge appends to
lists, and ignores `false` and empty values.

A new key that contains dots is written in double quotes. `--set` refuses an `x-` key other than `x-sim`, because
nothing would read it. `components` and `without` also take a single name, or `none`. An edit of a stack's service also
applies when that stack is deployed again.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from swarmsim.text import closest_match, suggest
from .reader import KeyPath
from .source import Source

#: One key of a path: quoted, an index in brackets, or plain.
_KEY = re.compile(r'"([^"]+)"|\[(\d+)\]|([^."\[\]]+)')
#: A whole path: a first key, and then `.key`, `."quoted key"` or `[index]` any number of times.
_PATH = re.compile(rf"(?:{_KEY.pattern})(?:\.(?:\"[^\"]+\"|[^.\"\[\]]+)|\[\d+\])*")
#: Mappings of strings, which Compose also accepts as a list of `NAME=VALUE`. Their keys may contain dots.
TEXT_MAPS = ("env", "environment", "labels", "engine_labels", "sysctls")


def keys_of(path: str) -> list[str]:
    """Split a path into keys. Both `timeline[0].for` and `timeline.0.for` give `timeline`, `0`, `for`."""
    if not _PATH.fullmatch(path):
        raise ValueError(f"`{path}` is not a valid path; write keys separated by dots, such as cluster.managers")
    return [quoted or index or plain for quoted, index, plain in _KEY.findall(path)]


def edited(data: Any, keys: Sequence[str], value: Any, parents: tuple[str, ...] = ()) -> Any:
    """Return a copy of `data` with `value` at the path. None removes the key, and a bad path raises `ValueError`.

    Only the containers along the path are copied, so other users of a YAML anchor keep their values.
    """
    if not keys:
        return value
    data = _as_container(data, keys, parents)
    if isinstance(data, list):
        index = _find_index(data, keys[0], parents)
        item = edited(data[index], keys[1:], value, (*parents, keys[0]))
        replacement = [] if item is None else [item]
        return [*data[:index], *replacement, *data[index + 1 :]]
    key, rest = _split_first_key(data, keys, parents)
    if key not in data:
        close = closest_match(key, map(str, data), cutoff=0.6 if rest else 0.8)
        if rest and parents == ("services",):
            hint = f"did you mean `{close}`?" if close else f"the services are {', '.join(map(str, data)) or 'none'}"
            raise ValueError(f"there is no service `{key}`; {hint}")
        if value is None:  # validation never sees a removed key, so check for a typo here
            if close and not rest:
                raise ValueError(f"there is no key `{key}`; did you mean `{close}`?")
            return data
    item = edited(data.get(key), rest, value, (*parents, str(key)))
    # Drop the key if its new value is None.
    return {k: v for k, v in {**data, key: item}.items() if k != key or item is not None}


def _as_container(data: Any, keys: Sequence[str], parents: tuple[str, ...]) -> list[Any] | dict[Any, Any]:
    """Return a copy of the list or mapping. A list of `NAME=VALUE` becomes a mapping, unless the key is an index."""
    if isinstance(data, list | tuple):
        if parents[-1] in TEXT_MAPS and not keys[0].isdigit():
            pairs = (str(item).partition("=") for item in data)
            return {name: text if equals else None for name, equals, text in pairs}
        return list(data)
    if data is not None and not isinstance(data, Mapping):
        raise ValueError(f"`{'.'.join(parents)}` is a single value and has no keys; set it as a whole")
    return dict(data or {})


def _split_first_key(
    data: Mapping[Any, Any], keys: Sequence[str], parents: tuple[str, ...]
) -> tuple[Any, Sequence[str]]:
    """Split the path into its first key and the rest. A key that already exists may contain dots."""
    known = {str(key): key for key in data}
    for length in range(len(keys), 0, -1):
        if (name := ".".join(keys[:length])) in known:
            return known[name], keys[length:]
    is_service_name = parents[-2:-1] == ("services",)  # a service may be called `env` or `labels`
    if parents and parents[-1] in TEXT_MAPS and not is_service_name:
        return ".".join(keys), []
    return keys[0], keys[1:]


def _find_index(items: Sequence[Any], key: str, parents: tuple[str, ...]) -> int:
    """Find a list item by its index, by its `name`, or by a key that only this item has, such as a verb."""
    if key.isdecimal() and int(key) < len(items):
        return int(key)
    mappings = {index: item for index, item in enumerate(items) if isinstance(item, Mapping)}
    matches = [index for index, item in mappings.items() if item.get("name") == key]
    matches = matches or [index for index, item in mappings.items() if key in item]
    if len(matches) == 1:
        return matches[0]
    where = ".".join(parents)
    if matches:
        hint = f"write its position, such as {where}.{matches[0]}"
        raise ValueError(f"{len(matches)} items of `{where}` have `{key}`; {hint}")
    names = [str(name) for item in mappings.values() for name in (*item, item.get("name", ""))]
    hint = suggest(key, names, f"write a position from 0 to {len(items) - 1}")
    raise ValueError(f"`{where}` has no item `{key}`; {hint if items else 'it is empty'}")


def paths_in(data: Any, parents: KeyPath = ()) -> Iterator[KeyPath]:
    """Yield the path of every key in nested mappings."""
    if not isinstance(data, Mapping):
        return
    for key, value in data.items():
        yield (*parents, key)
        yield from paths_in(value, (*parents, key))


def edit_sources(sources: Sequence[Source], edits: Mapping[str, Any], is_redeploy: bool) -> None:
    """Apply each edit to the file that has the longest part of its path, and remove the key from the others.

    With `is_redeploy`, the files are a later version of the stack. Edits of services that it lacks are skipped.
    """
    for path, value in edits.items():
        try:
            keys = keys_of(str(path))
            depths = [_depth(source.data, keys) for source in sources]
            edits_missing_service = keys[0] == "services" and len(keys) > 2 and max(depths) < 2
            if is_redeploy and edits_missing_service:
                continue
            chosen = max(range(len(sources)), key=lambda i: (depths[i], i))  # the last file wins a tie
            for i, source in enumerate(sources):
                if i == chosen:
                    if keys[0] == "services" and keys[2:3] == ["x-sim"] and depths[i] < 3:
                        source.added_extensions.add(tuple(keys[:3]))
                    source.data = edited(source.data, keys, value)
                # Remove the key from the other files, unless it is an index, which would name a different item there.
                elif depths[i] == len(keys) and not keys[-1].isdecimal():
                    source.data = edited(source.data, keys, None)
        except ValueError as error:
            sources[0].line = lambda path: 0  # the mistake is in the option, not on a line of the file
            sources[0].report((), f"{path}: {error}")


def _depth(data: Any, keys: Sequence[str], parents: tuple[str, ...] = ()) -> int:
    """Return how many leading keys of the path exist in the data."""
    try:
        data = _as_container(data, keys, parents) if keys else {}
        if isinstance(data, list):
            key, rest = _find_index(data, keys[0], parents), keys[1:]
        else:
            key, rest = _split_first_key(data, keys, parents)
        return len(keys) - len(rest) + _depth(data[key], rest, (*parents, str(key)))
    except ValueError, LookupError:
        return 0
