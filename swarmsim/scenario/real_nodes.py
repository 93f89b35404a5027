"""The nodes of a real swarm, for `--nodes`: what `docker node inspect` says of them, or the words of `cluster:`.

    docker node inspect $(docker node ls -q) > nodes.json

Of an entry that Docker lists as down only the name counts where another node has it, too: a host that left and joined
again stands in the list twice. Any other node that is down gets no tasks: a worker is drained, a manager is left out.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ..api.objects import BUILT_IN
from ..compose.reader import line_in, parse_yaml, read_text
from ..errors import Problem, ScenarioError
from .inspect_output import COMMAND, inspected_nodes
from .problems import Problems
from .schema import ClusterWords

HOW = f"write `cluster:` as in a scenario, or: {COMMAND}"


def read_nodes(file: str) -> dict[str, Any]:
    """The words of `cluster:` that a file gives; raises `ScenarioError`."""
    text = read_text(file)
    inspected = inspected_nodes(text, file)
    data, lines = (None, {}) if inspected else parse_yaml(text, file=file)
    prefix: tuple[Any, ...] = ()
    if inspected:
        words = _of_inspect(inspected)
    elif isinstance(data, Mapping) and isinstance(data.get("cluster"), Mapping):
        words, prefix = dict(data["cluster"]), ("cluster",)
    elif isinstance(data, Mapping) and "managers" in data:
        words = dict(data)
    else:
        raise ScenarioError([Problem(file, 0, f"says nothing of nodes; {HOW}")])
    problems = Problems(file, line_in(lines) if not inspected else lambda path: 0)
    problems.model(ClusterWords, words, prefix, "`cluster`")
    problems.stop()
    return words


def down_warnings(file: str) -> list[str]:
    """What is assumed about the nodes that the file lists as down."""
    nodes = inspected_nodes(read_text(file), file) or []
    down = _still_down(nodes)
    managers = [_name(node) for node in down if _is_manager(node)]
    workers = [_name(node) for node in down if not _is_manager(node)]
    found = [f"listed as down, and simulated as drained: {', '.join(workers)}"] * bool(workers)
    if managers:
        members = sum(_is_manager(node) for node in nodes if not _is_down(node)) + len(managers)
        text = f"managers listed as down are left out: {', '.join(managers)}"
        found.append(f"{text}; the real swarm needs {members // 2 + 1} of its {members} managers until you remove them")
    return found


def _is_down(node: Mapping[str, Any]) -> bool:
    return bool((node.get("Status") or {}).get("State") == "down")


def _is_manager(node: Mapping[str, Any]) -> bool:
    return bool(node["Spec"].get("Role") == "manager")


def _still_down(nodes: Sequence[Any]) -> list[Any]:
    """Without the old entries of hosts that have joined again."""
    names = {_name(node) for node in nodes if not _is_down(node)}
    return [node for node in nodes if _is_down(node) and _name(node) not in names]


def _of_inspect(nodes: Sequence[Any]) -> dict[str, Any]:
    """Each node under its hostname."""
    workers_down = [node for node in _still_down(nodes) if not _is_manager(node)]
    kept = [node for node in nodes if not _is_down(node) or node in workers_down]
    leads = sorted(kept, key=lambda node: not (node.get("ManagerStatus") or {}).get("Leader"))  # the first leads at 0s
    return {
        "managers": [_name(node) for node in leads if node["Spec"].get("Role") == "manager"],
        "workers": [_name(node) for node in kept if node["Spec"].get("Role") != "manager"],
        "nodes": {_name(node): _words(node) for node in kept},
    }


def _name(node: Mapping[str, Any]) -> str:
    return str(node["Description"].get("Hostname") or node.get("ID") or "")


def _words(node: Mapping[str, Any]) -> dict[str, Any]:
    about, spec = node["Description"], node["Spec"]
    words: dict[str, Any] = {
        "labels": dict(spec.get("Labels") or {}),
        "availability": "drain" if _is_down(node) else str(spec.get("Availability") or "active"),
    }
    platform, resources, engine = (about.get(key) or {} for key in ("Platform", "Resources", "Engine"))
    if platform.get("OS") and platform.get("Architecture"):
        words["platform"] = f"{platform['OS']}/{platform['Architecture']}"
    if resources.get("NanoCPUs"):
        words["cpus"] = resources["NanoCPUs"] / 1e9
    if resources.get("MemoryBytes"):
        words["memory"] = f"{resources['MemoryBytes']}B"
    generic = [one for item in resources.get("GenericResources") or () for one in item.values()]
    if generic:
        words["generic_resources"] = [f"{one['Kind']}={one['Value']}" for one in generic]
    if engine.get("Labels"):
        words["engine_labels"] = dict(engine["Labels"])
    plugins = [(one.get("Type"), one.get("Name")) for one in engine.get("Plugins") or ()]
    more = [one for one in plugins if one not in BUILT_IN and one[0] in ("Volume", "Network", "Log")]
    if more:
        words["plugins"] = [f"{kind.lower()}:{name}" for kind, name in more]
    return words


__all__ = ["down_warnings", "read_nodes"]
