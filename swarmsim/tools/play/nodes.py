"""Describes a scenario's nodes as the rows of the page's form, and builds the cluster that an edited form asks for."""

from collections.abc import Sequence
from typing import Any, Literal

from pydantic import BaseModel, TypeAdapter, ValidationError

from swarmsim.api.values import format_size
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.language.cluster_schema import HostConfig
from swarmsim.scenario.language.selectors import KnownNames
from swarmsim.scenario.loader import Scenario
from .pasted import MAX_NODES


class Row(BaseModel):
    """One node, with its properties as the user typed them. An empty one has the cluster's default."""

    name: str
    role: Literal["manager", "worker"]
    labels: str = ""  # such as `disk=ssd, zone=a`
    cpus: str = ""
    memory: str = ""
    plugins: str = ""  # such as `log:loki, volume:nfs`
    platform: str = ""
    engine_labels: str = ""
    generic_resources: str = ""  # such as `gpu=2`


#: The properties that are lists with commas: of labels, and of other items.
_LABELS, _LISTS = ("labels", "engine_labels"), ("plugins", "generic_resources")
_PROPERTIES = [key for key in Row.model_fields if key not in ("name", "role")]


def row_of(host: HostConfig) -> Row:
    items = {key: [f"{label}={value}" for label, value in getattr(host, key).items()] for key in _LABELS}
    items["plugins"] = [f"{kind.lower()}:{name}" for kind, name in host.plugins]
    items["generic_resources"] = [f"{r.kind}={value}" for r in host.generic_resources for value in r.names or [r.count]]
    texts = {"cpus": f"{host.cpus:g}", "memory": format_size(host.memory), "platform": str(host.platform)}
    return Row(name=host.name, role=host.role, **texts, **{key: ", ".join(items[key]) for key in items})


def _items(text: str) -> list[str]:
    return [item.strip() for item in text.split(",") if item.strip()]


def read_rows(value: Any) -> list[Row]:
    try:
        rows = TypeAdapter(list[Row]).validate_python(value)
    except ValidationError:
        raise SwarmsimError("`nodes` must be a list of nodes, each with its `name` and `role`") from None
    if not any(row.role == "manager" for row in rows):
        raise SwarmsimError("A swarm needs at least one manager.")
    if len(rows) > MAX_NODES:
        raise SwarmsimError(f"The playground shows at most {MAX_NODES} nodes.")
    return rows


def names_by_role(rows: Sequence[Row]) -> tuple[list[str], list[str]]:
    managers, workers = ([row.name.strip() for row in rows if row.role == role] for role in ("manager", "worker"))
    return managers, workers


def node_settings(rows: Sequence[Row], default: HostConfig | None = None) -> dict[str, dict[str, Any]]:
    """Return the keys of `cluster.nodes` for the properties that differ from those of the `default` node."""
    usual = row_of(default or HostConfig("", "worker"))
    settings = {}
    for row in rows:
        texts = {key: getattr(row, key).strip() for key in _PROPERTIES}
        keys = {
            key: _setting(row, key, text)
            for key, text in texts.items()
            if text != getattr(usual, key) and (text or (key in _LISTS and key in row.model_fields_set))
        }
        if keys:
            settings[row.name.strip()] = keys
    return settings


def _setting(row: Row, key: str, text: str) -> Any:
    if key in _LABELS:
        pairs = [label.partition("=" if "=" in label else ":") for label in _items(text)]
        return {name.strip(): value.strip() for name, _, value in pairs}
    if key in _LISTS:
        return _items(text)
    return _number(row) if key == "cpus" else text


def _number(row: Row) -> float:
    try:
        return float(row.cpus)
    except ValueError:
        raise SwarmsimError(f"The CPUs of {row.name} must be a number, such as 2 or 0.5.") from None


def with_nodes(scenario: Scenario, rows: Sequence[Row]) -> Scenario:
    """Return the scenario with these nodes. One that stays keeps the properties that the rows do not have."""
    given = {"labels", "cpus", "memory"}.union(*(row.model_fields_set for row in rows))
    managers, workers = names_by_role(rows)
    known = KnownNames(scenario.managers, scenario.workers)
    nodes: dict[str, dict[str, Any]] = {}
    for selector, keys in (scenario.data["cluster"].get("nodes") or {}).items():
        others = {key: value for key, value in keys.items() if key not in given}
        if not others:
            continue
        for name in set(known.name_or_range(selector)) & {*managers, *workers}:
            nodes[name] = nodes.get(name, {}) | others
    for name, keys in node_settings(rows, HostConfig("", "worker").merged_with(scenario.cluster.defaults)).items():
        nodes[name] = nodes.get(name, {}) | keys
    # `but` merges mappings, so the old settings are removed first.
    cleared = scenario.but(cluster={"managers": managers, "workers": workers or 0, "nodes": None})
    changed = cleared.but(cluster={"nodes": dict(sorted(nodes.items()))}) if nodes else cleared
    return with_shared_defaults(changed.copy_with(name=scenario.name, assumed=()))


def with_shared_defaults(scenario: Scenario) -> Scenario:
    """Make what all nodes share, except labels, the cluster's default, so that a node that joins is like them."""
    rows = [row_of(host) for host in scenario.hosts]
    settings = node_settings(rows[:1], HostConfig("", "worker").merged_with(scenario.cluster.defaults))
    shared = {
        key: value
        for key, value in settings.get(rows[0].name, {}).items()
        if key not in _LABELS and len({getattr(row, key) for row in rows}) == 1
    }
    return scenario.but(cluster={"defaults": shared}).copy_with(name=scenario.name) if shared else scenario
