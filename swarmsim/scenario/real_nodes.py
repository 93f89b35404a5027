"""The nodes of a real swarm, for `--nodes`: what `docker node inspect` says of them, or the words of `cluster:`.

    docker node inspect $(docker node ls -q) > nodes.json

Of an entry that Docker lists as down only the name counts where another node has it, too: a host that left and joined
again stands in the list twice. Any other node that is down gets no tasks: a worker is drained, a manager is left out.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ..api.docker_json.shapes import Json
from ..compose.reader import line_in, parse_yaml, read_text
from ..errors import Problem, ScenarioError
from .imported_nodes import hostname, is_down, is_manager, leader_first, node_keys
from .inspect_output import COMMAND, MAX_JSON_BYTES, inspected_nodes
from .problems import Problems
from .schema import ClusterWords

HOW = f"write `cluster:` as in a scenario, or: {COMMAND}"


def read_nodes(file: str) -> dict[str, Any]:
    """The words of `cluster:` that a file gives; raises `ScenarioError`."""
    text = read_text(file, MAX_JSON_BYTES)
    inspected = inspected_nodes(text, file)
    data, lines = (None, {}) if inspected else parse_yaml(read_text(file), file=file)
    prefix: tuple[Any, ...] = ()
    if inspected:
        words = _of_inspect(inspected)
    elif isinstance(data, Mapping) and isinstance(data.get("cluster"), Mapping):
        words, prefix = dict(data["cluster"]), ("cluster",)
    elif isinstance(data, Mapping) and "managers" in data:
        words = dict(data)
    else:
        raise ScenarioError([Problem(file, 0, f"contains no nodes; {HOW}")])
    problems = Problems(file, line_in(lines) if not inspected else lambda path: 0)
    problems.model(ClusterWords, words, prefix, "`cluster`")
    problems.stop()
    return words


def down_warnings(file: str) -> list[str]:
    """What is assumed about the nodes that the file lists as down."""
    nodes = inspected_nodes(read_text(file, MAX_JSON_BYTES), file) or []
    down = _still_down(nodes)
    managers = [hostname(node) for node in down if is_manager(node)]
    workers = [hostname(node) for node in down if not is_manager(node)]
    found = [f"listed as down, and simulated as drained: {', '.join(workers)}"] * bool(workers)
    if managers:
        members = sum(is_manager(node) for node in nodes if not is_down(node)) + len(managers)
        text = f"managers listed as down are left out: {', '.join(managers)}"
        found.append(f"{text}; the real swarm needs {members // 2 + 1} of its {members} managers until you remove them")
    return found


def _still_down(nodes: Sequence[Any]) -> list[Any]:
    """Without the old entries of hosts that have joined again."""
    names = {hostname(node) for node in nodes if not is_down(node)}
    return [node for node in nodes if is_down(node) and hostname(node) not in names]


def _of_inspect(nodes: Sequence[Any]) -> dict[str, Any]:
    """Each node under its hostname."""
    workers_down = [node for node in _still_down(nodes) if not is_manager(node)]
    kept = [node for node in nodes if not is_down(node) or node in workers_down]
    leads = leader_first(kept)
    return {
        "managers": [hostname(node) for node in leads if is_manager(node)],
        "workers": [hostname(node) for node in kept if not is_manager(node)],
        "nodes": {hostname(node): _words(node) for node in kept},
    }


def _words(node: Json) -> Json:
    return {**node_keys(node), **({"availability": "drain"} if is_down(node) else {})}


__all__ = ["down_warnings", "read_nodes"]
