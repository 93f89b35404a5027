"""Describes a scenario's nodes as the rows of the page's form, and builds the cluster that an edited form asks for."""

from __future__ import annotations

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
    """One node, with its properties as the user typed them."""

    name: str
    role: Literal["manager", "worker"]
    labels: str = ""  # such as `disk=ssd, zone=a`
    cpus: str = ""
    memory: str = ""


def row_of(host: HostConfig) -> Row:
    labels = ", ".join(f"{key}={value}" for key, value in host.labels.items())
    return Row(name=host.name, role=host.role, labels=labels, cpus=f"{host.cpus:g}", memory=format_size(host.memory))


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
        labels = [label for label in row.labels.split(",") if label.strip()]
        pairs = [label.partition("=" if "=" in label else ":") for label in labels]
        keys: dict[str, Any] = {"labels": {key.strip(): value.strip() for key, _, value in pairs}} if pairs else {}
        if row.cpus.strip() not in ("", usual.cpus):
            keys["cpus"] = _number(row)
        if row.memory.strip() not in ("", usual.memory):
            keys["memory"] = row.memory.strip()
        if keys:
            settings[row.name.strip()] = keys
    return settings


def _number(row: Row) -> float:
    try:
        return float(row.cpus)
    except ValueError:
        raise SwarmsimError(f"The CPUs of {row.name} must be a number, such as 2 or 0.5.") from None


def with_nodes(scenario: Scenario, rows: Sequence[Row]) -> Scenario:
    """Return the scenario with these nodes. One that stays keeps the properties that the form does not show."""
    managers, workers = names_by_role(rows)
    known = KnownNames(scenario.managers, scenario.workers)
    nodes: dict[str, dict[str, Any]] = {}
    for selector, keys in (scenario.data["cluster"].get("nodes") or {}).items():
        others = {key: value for key, value in keys.items() if key not in Row.model_fields}
        for name in set(known.name_or_range(selector)) & {*managers, *workers} if others else ():
            nodes[name] = nodes.get(name, {}) | others
    for name, keys in node_settings(rows, HostConfig("", "worker").merged_with(scenario.cluster.defaults)).items():
        nodes[name] = nodes.get(name, {}) | keys
    # `but` merges mappings, so the old settings are removed first.
    cleared = scenario.but(cluster={"managers": managers, "workers": workers or 0, "nodes": None})
    changed = cleared.but(cluster={"nodes": dict(sorted(nodes.items()))}) if nodes else cleared
    return changed.copy_with(name=scenario.name, assumed=())
