"""Reads the file given to `--nodes`, which has either a `cluster:` section or the output of this command:

    docker node inspect $(docker node ls -q) > nodes.json

A host that left the swarm and joined again is listed twice, and its old entry, which is down, is ignored. Any other
node that is down gets no tasks: a worker is drained, and a manager is omitted.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from swarmsim.api.docker_json.shapes import Json
from swarmsim.errors import Problem, ScenarioError
from ..compose.reader import line_in, parse_yaml, read_text
from ..language.cluster_schema import ClusterConfig
from ..language.problems import ProblemCollector
from .inspect_output import NODES_COMMAND, inspected_nodes, read_files
from .nodes import hostname, is_down, is_manager, leader_first, node_keys

_FORMAT_HINT = f"write `cluster:` as in a scenario, or: {NODES_COMMAND}"


def read_nodes(file: str) -> dict[str, Any]:
    """Return the keys of `cluster:` that the file describes, or raise `ScenarioError`."""
    inspected = _inspected_nodes(file)
    data, lines = (None, {}) if inspected else parse_yaml(read_text(file), file=file)
    prefix: tuple[Any, ...] = ()
    if inspected:
        cluster = _cluster_keys(inspected)
    elif isinstance(data, Mapping) and isinstance(data.get("cluster"), Mapping):
        cluster, prefix = dict(data["cluster"]), ("cluster",)
    elif isinstance(data, Mapping) and "managers" in data:
        cluster = dict(data)
    else:
        raise ScenarioError([Problem(file, 0, f"contains no nodes; {_FORMAT_HINT}")])
    problems = ProblemCollector(file, line_in(lines) if not inspected else lambda path: 0)
    problems.validate(ClusterConfig, cluster, prefix, "`cluster`")
    problems.raise_if_any(data)
    return cluster


def down_warnings(file: str) -> list[str]:
    """Return warnings that explain how the nodes that are listed as down are simulated."""
    nodes = _inspected_nodes(file)
    down = _still_down(nodes)
    managers = [hostname(node) for node in down if is_manager(node)]
    workers = [hostname(node) for node in down if not is_manager(node)]
    warnings = [f"listed as down, and simulated as drained: {', '.join(workers)}"] if workers else []
    if managers:
        members = sum(is_manager(node) for node in nodes if not is_down(node)) + len(managers)
        text = f"managers listed as down are left out: {', '.join(managers)}"
        quorum = members // 2 + 1
        warnings.append(f"{text}; the real swarm needs {quorum} of its {members} managers until you remove them")
    return warnings


def _inspected_nodes(path: str) -> list[Any]:
    """Return the nodes in a dump, which is a file or a folder."""
    return [node for file, text in read_files([path]) for node in inspected_nodes(text, file) or ()]


def _still_down(nodes: Sequence[Any]) -> list[Any]:
    """Return the nodes that are down, except for the old entries of hosts that have joined again."""
    names = {hostname(node) for node in nodes if not is_down(node)}
    return [node for node in nodes if is_down(node) and hostname(node) not in names]


def _cluster_keys(nodes: Sequence[Any]) -> dict[str, Any]:
    """Convert inspected nodes to the keys of `cluster:`, naming each node by its hostname."""
    workers_down = [node for node in _still_down(nodes) if not is_manager(node)]
    kept = [node for node in nodes if not is_down(node) or node in workers_down]
    ordered = leader_first(kept)
    return {
        "managers": [hostname(node) for node in ordered if is_manager(node)],
        "workers": [hostname(node) for node in kept if not is_manager(node)],
        "nodes": {hostname(node): _keys_draining_if_down(node) for node in kept},
    }


def _keys_draining_if_down(node: Json) -> Json:
    return {**node_keys(node), **({"availability": "drain"} if is_down(node) else {})}
