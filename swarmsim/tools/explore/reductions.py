"""Lists the ways in which a scenario can be made smaller. Each *reduction* yields candidates for `shrink.minimize`."""

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from functools import partial
from typing import Any

from swarmsim.api.values import format_duration, parse_duration

YamlDict = dict[str, Any]
Reduction = Callable[[YamlDict], Iterator[YamlDict]]

#: A duration, optionally after an anchor: `steady + 1.234s`.
_TIME = re.compile(r"(.*\+ )?([\d.]+[\d.a-z]*)")
_OBJECT_SECTIONS = ("networks", "volumes", "secrets", "configs")
_CLUSTER_SETTINGS = ("nodes", "network", "swarm", "defaults")
_CHUNK_SIZES = [2**power for power in range(12, -1, -1)]


def _chunks(count: int, size: int) -> Iterator[slice]:
    """Yield `size` of `count` items at a time. Start at the end, because later items depend on earlier ones."""
    if size == 1 or 2 * size <= count:
        for end in range(count, 0, -size):
            yield slice(max(end - size, 0), end)


def _without_chunks(key: str, size: int, data: YamlDict) -> Iterator[YamlDict]:
    items = data.get(key) or []
    return ({**data, key: [*items[: chunk.start], *items[chunk.stop :]]} for chunk in _chunks(len(items), size))


def _with_fewer_steps(data: YamlDict) -> Iterator[YamlDict]:
    """Remove one step of a `for_each` at a time."""
    for i, entry in enumerate(data.get("timeline") or []):
        for shorter in _without_chunks("do", 1, entry):
            yield _with_entry(data, i, shorter)


def mentions(item: Mapping[str, Any], services: Collection[str]) -> bool:
    """Return whether an entry or expectation names one of the services, or one of their tasks."""
    return any(isinstance(value, str) and value.partition(".")[0] in services for value in item.values())


def without_services(data: YamlDict, names: Collection[str]) -> YamlDict:
    """Remove services together with the entries and expectations that name them."""
    lists = {key: [i for i in data[key] if not mentions(i, names)] for key in ("timeline", "expect") if data.get(key)}
    return {**data, **lists, "services": _without_keys(data["services"], names)}


def _with_fewer_services(size: int, data: YamlDict) -> Iterator[YamlDict]:
    names = list(data.get("services") or {})
    return (without_services(data, names[chunk]) for chunk in _chunks(len(names), size))


def _without_keys(items: Mapping[str, Any], keys: Collection[str]) -> dict[str, Any]:
    return {key: value for key, value in items.items() if key not in keys}


def _without_objects(data: YamlDict) -> Iterator[YamlDict]:
    objects = [(key, name) for key in _OBJECT_SECTIONS for name in data.get(key) or {}]
    if objects:
        yield _without_keys(data, _OBJECT_SECTIONS)
        yield without_unused_objects(data)
    for key, name in objects:
        yield {**data, key: _without_keys(data[key], [name])}


def without_unused_objects(data: YamlDict) -> YamlDict:
    """Remove the networks, volumes, secrets and configs whose names occur in no service and no entry."""
    if "stack" in data:
        return data
    names = set(re.findall(r"[\w.-]+", repr((data.get("services"), data.get("timeline")))))
    sections = {key: data[key] for key in _OBJECT_SECTIONS if data.get(key)}
    used = {key: {name: items[name] for name in items if name in names} for key, items in sections.items()}
    return {**_without_keys(data, sections), **{key: items for key, items in used.items() if items}}


def with_single_node(data: YamlDict) -> Iterator[YamlDict]:
    """Try the cheapest cluster. All later candidates then run several times as fast."""
    cluster = data["cluster"]
    single = {"managers": 1, "workers": 0} if "workers" in cluster else {"managers": 1}
    if "only" not in cluster and single != cluster:
        yield {**data, "cluster": single}


def _without_cluster_settings(data: YamlDict) -> Iterator[YamlDict]:
    cluster = data["cluster"]
    if any(key in cluster for key in _CLUSTER_SETTINGS):
        yield {**data, "cluster": _without_keys(cluster, _CLUSTER_SETTINGS)}
    for key in _CLUSTER_SETTINGS:
        if key in cluster:
            yield {**data, "cluster": _without_keys(cluster, [key])}
    for name in cluster.get("nodes") or {}:
        yield {**data, "cluster": {**cluster, "nodes": _without_keys(cluster["nodes"], [name])}}


def _with_fewer_nodes(role: str, minimum: int, data: YamlDict) -> Iterator[YamlDict]:
    """Remove the last nodes of a role, together with their settings."""
    count = data["cluster"].get(role)
    if isinstance(count, int) and count > minimum:
        for lower in (minimum, (count + minimum) // 2, count - 1):
            cluster = {**data["cluster"], role: lower}
            if cluster.get("nodes"):
                removed = [f"{role[0]}{number + 1}" for number in range(lower, count)]
                cluster["nodes"] = _without_keys(cluster["nodes"], removed)
            yield {**data, "cluster": cluster}


def _with_fewer_settings(data: YamlDict) -> Iterator[YamlDict]:
    for name, service in (data.get("services") or {}).items():
        for smaller in _without_settings(service, ("image",)):
            yield {**data, "services": {**data["services"], name: smaller}}
    for i, entry in enumerate(data.get("timeline") or []):
        verb = next(key for key in entry if key != "at")
        for simpler in _without_settings(entry, ("at", verb, "for", "name")):
            yield _with_entry(data, i, simpler)


def _without_settings(data: Any, needed: tuple[str, ...]) -> Iterator[dict[str, Any]]:
    """Yield copies that each lack one key, including keys of nested mappings."""
    if not isinstance(data, Mapping):
        return
    for key, value in data.items():
        if key not in needed:
            yield _without_keys(data, [key])
            for smaller in _without_settings(value, ()):
                if smaller:
                    yield {**data, key: smaller}


def _with_entry(data: YamlDict, index: int, entry: YamlDict) -> YamlDict:
    return {**data, "timeline": [*data["timeline"][:index], entry, *data["timeline"][index + 1 :]]}


def with_rounded_times(data: YamlDict) -> Iterator[YamlDict]:
    """Round the times of all entries at once, and then those of each entry."""
    timeline = list(data.get("timeline") or [])
    for digits in (1, 2):
        if (rounded := [_rounded(entry, digits) for entry in timeline]) != timeline:
            yield {**data, "timeline": rounded}
    for i, entry in enumerate(timeline):
        if (simpler := _rounded(entry, 2)) != entry:
            yield _with_entry(data, i, simpler)


def _rounded(entry: YamlDict, digits: int) -> YamlDict:
    """Return the entry with `digits` significant digits in each time that has more than two."""
    rounded = dict(entry)
    for key in ("at", "for"):
        match = _TIME.fullmatch(str(entry.get(key, "")))
        if match is not None and ".." not in match[2]:
            time = parse_duration(match[2])
            if len(str(time).rstrip("0")) > 2:
                rounded[key] = (match[1] or "") + format_duration(round(time, digits - len(str(time))))
    return rounded


FEWER_ENTRIES: tuple[Reduction, ...] = (
    *(partial(_without_chunks, "timeline", size) for size in _CHUNK_SIZES),
    _with_fewer_steps,
)
FEWER_NODES: tuple[Reduction, ...] = partial(_with_fewer_nodes, "managers", 1), partial(_with_fewer_nodes, "workers", 0)
#: Those that make later runs much cheaper come first.
ALL_REDUCTIONS: tuple[Reduction, ...] = (
    *(partial(_with_fewer_services, size) for size in _CHUNK_SIZES),
    *FEWER_ENTRIES,
    *(partial(_without_chunks, "expect", size) for size in _CHUNK_SIZES),
    with_single_node,
    *FEWER_NODES,
    _without_cluster_settings,
    _with_fewer_settings,
    _without_objects,
    with_rounded_times,
)
