"""Turns the nodes of a real swarm into the keys of `cluster`, for `swarmsim import` and `--nodes`."""

import json
import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence

from swarmsim.api.constraints import NodeProperties, matches, parse_constraint
from swarmsim.api.docker_json.formats import omit_empty
from swarmsim.api.docker_json.shapes import Json
from swarmsim.api.docker_json.templates import resources_from_json
from swarmsim.api.objects import BUILT_IN_PLUGINS, Node, NodeDescription, NodeStatus
from swarmsim.api.specs import NodeSpec, Platform
from swarmsim.api.states import Availability, NodeRole, NodeState
from swarmsim.errors import SwarmsimError
from swarmsim.text import format_names
from ..compose.export import format_byte_size
from ..language.vocabulary import check_host
from ..options.overrides import plain_text

Note = Callable[[str], None]

_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


def hostname(node: Json) -> str:
    return str(node["Description"].get("Hostname") or node.get("ID") or "")


def is_manager(node: Json) -> bool:
    return bool(node["Spec"].get("Role") == "manager")


def is_down(node: Json) -> bool:
    return bool(node["Status"].get("State") == "down")


def as_node(node: Json) -> Node:
    """Return the node as an object of the store, with its real ID, for the scheduler's filters."""
    description, spec, status = node["Description"], node["Spec"], node["Status"]
    platform, engine = description.get("Platform", {}), description.get("Engine", {})
    role = NodeRole.MANAGER if is_manager(node) else NodeRole.WORKER
    return Node(
        node.get("ID") or hostname(node),
        NodeSpec(
            _as_text(spec.get("Labels")), role, availability=Availability[spec.get("Availability", "active").upper()]
        ),
        role,
        NodeStatus(NodeState[status.get("State", "ready").upper()], status.get("Message", ""), status.get("Addr", "")),
        NodeDescription(
            hostname(node),
            Platform(platform.get("OS", ""), platform.get("Architecture", "")),
            resources_from_json(description.get("Resources", {})),
            _as_text(engine.get("Labels")),
            plugins=tuple((plugin["Type"], plugin["Name"]) for plugin in engine.get("Plugins", ())) or BUILT_IN_PLUGINS,
        ),
    )


def _as_text(labels: Json | None) -> dict[str, str]:
    return {key: plain_text(value) for key, value in (labels or {}).items()}


def leader_first(nodes: Sequence[Json]) -> list[Json]:
    """Sort the leader to the front, because a scenario's first manager is the leader at 0s."""
    return sorted(nodes, key=lambda node: not node.get("ManagerStatus", {}).get("Leader"))


def node_keys(node: Json) -> Json:
    """Return a node's properties as scenario keys. An unset or default property is false, so `omit_empty` drops it."""
    description, spec = node["Description"], node["Spec"]
    platform, resources, engine = (description.get(key, {}) for key in ("Platform", "Resources", "Engine"))
    generic = [resource for item in resources.get("GenericResources", ()) for resource in item.values()]
    plugins = [(plugin["Type"], plugin["Name"]) for plugin in engine.get("Plugins", ())]
    cpus = resources.get("NanoCPUs", 0) / 1e9
    return omit_empty(
        cpus=int(cpus) if cpus.is_integer() else cpus,
        memory="MemoryBytes" in resources and format_byte_size(resources["MemoryBytes"]),
        platform=len(platform) == 2 and f"{platform['OS']}/{platform['Architecture']}",
        availability=spec.get("Availability") != "active" and spec.get("Availability"),
        labels=spec.get("Labels"),
        engine_labels=engine.get("Labels"),
        generic_resources=[f"{resource.get('Kind', '')}={resource.get('Value', 0)}" for resource in generic],
        plugins=[
            f"{kind.lower()}:{name}"
            for kind, name in plugins
            if (kind, name) not in BUILT_IN_PLUGINS and kind in ("Volume", "Network", "Log")
        ],
    )


class ImportedNodes:
    """The nodes of an imported swarm. `names` maps each real node ID to its simulated name."""

    def __init__(self, nodes: Sequence[Json], note: Note) -> None:
        up = {hostname(node) for node in nodes if not is_down(node)}
        # The old entry of a manager that joined again still counts for the quorum, so it stays.
        stale = [node for node in nodes if is_down(node) and hostname(node) in up and not is_manager(node)]
        if stale:
            note(f"the old entries of workers that joined again are left out: {format_names([*map(hostname, stale)])}")
        kept = sorted(
            (node for node in nodes if node not in stale),
            key=lambda node: (_is_unavailable(node), _natural_sort_key(hostname(node))),
        )
        self._nodes = {node.get("ID") or hostname(node): node for node in leader_first(kept)}
        self.names = dict(self._names(note))
        self.down = [self.names[id] for id, node in self._nodes.items() if _is_unavailable(node)]
        managers = [node for node in kept if is_manager(node)]
        if not managers:
            raise SwarmsimError("none of the nodes is a manager; save all nodes, not only some")
        if 2 * sum(map(_is_unavailable, managers)) >= len(managers):
            note("too many managers are down for a quorum, so no service can be created")
        if self.down:
            note(f"nodes that are down or unreachable crash at 0s: {format_names(self.down)}")

    def _names(self, note: Note) -> Iterator[tuple[str, str]]:
        """Yield each node's ID with a valid, unique name. A renamed node never takes another node's real name."""
        taken: set[str] = set()
        real_names = {hostname(node) for node in self._nodes.values()}
        for id, node in self._nodes.items():
            name = base = _valid_hostname(hostname(node))
            number = 1
            while name in taken or (name != hostname(node) and name in real_names):
                number += 1
                name = f"{base}-{number}"
            if name != hostname(node):
                note(f"node {hostname(node)} ({id}) is called {name}, because its name is taken or not allowed")
            taken.add(name)
            yield id, name

    def name_if_up(self, id: str) -> str | None:
        return self.names[id] if id in self._nodes and not _is_unavailable(self._nodes[id]) else None

    def keep_labels(self, is_needed: Callable[[str, str], object]) -> bool:
        """Drop the labels that `is_needed` rejects, and return True if there were any.

        `is_needed` gets the label's key as in a constraint (`node.labels.zone`), and its value.
        """
        dropped = False
        for node in self._nodes.values():
            for kind, owner in (("node", node["Spec"]), ("engine", node["Description"].get("Engine", {}))):
                labels = owner.get("Labels") or {}
                owner["Labels"] = {key: text for key, text in labels.items() if is_needed(f"{kind}.labels.{key}", text)}
                dropped |= owner["Labels"] != labels
        return dropped

    def cluster(self) -> Json:
        """Return the keys of `cluster:`. The most common hardware goes into `defaults`."""
        by_name = {self.names[id]: node_keys(node) for id, node in self._nodes.items()}
        defaults = {}
        for key in ("cpus", "memory", "platform", "plugins"):
            if all(key in keys for keys in by_name.values()):
                counts = Counter(json.dumps(keys[key]) for keys in by_name.values())  # as JSON, to be hashable
                defaults[key] = json.loads(max(counts, key=counts.__getitem__))
        overrides = {name: {k: v for k, v in keys.items() if v != defaults.get(k)} for name, keys in by_name.items()}
        return omit_empty(
            managers=[self.names[id] for id, node in self._nodes.items() if is_manager(node)],
            workers=[self.names[id] for id, node in self._nodes.items() if not is_manager(node)],
            defaults=defaults,
            nodes={name: keys for name, keys in overrides.items() if keys},
        )

    def constraints(self, texts: Sequence[str], note: Note) -> tuple[str, ...]:
        """Rewrite constraints on IDs, addresses and renamed hosts, so that they select the same nodes by name."""
        rewritten: list[str] = []
        for text in texts:
            constraint = parse_constraint(text)
            key = constraint.key.lower()
            equivalent = [text]
            if key in ("node.id", "node.ip", "node.hostname"):
                selected_ids = (id for id, node in self._nodes.items() if matches([constraint], _properties(id, node)))
                hosts = [self.names[id] for id in selected_ids]
                simulated_hosts = [name for name in self.names.values() if constraint.matches(name)]
                # Rewrite the constraint unless it already selects the same nodes by their simulated names.
                if key == "node.ip" or hosts != simulated_hosts:
                    others = [f"node.hostname != {name}" for name in self.names.values() if name not in hosts]
                    equivalent = [f"node.hostname == {hosts[0]}"] if len(hosts) == 1 else others
                    note(f"the constraint `{text}` is replaced by constraints on host names")
            rewritten += equivalent
        return tuple(rewritten)

    def has_unsupported_node(self, platforms: Sequence[Platform]) -> bool:
        """Return True if some node cannot run an image that was built for these platforms."""
        if not platforms:
            return False
        supported = {(p.os, _ARCHITECTURES.get(p.architecture, p.architecture)) for p in platforms}
        for node in self._nodes.values():
            platform = node["Description"].get("Platform", {})
            os, architecture = platform.get("OS", "linux"), platform.get("Architecture", "x86_64")
            if not {(os, _ARCHITECTURES.get(architecture, architecture)), (os, "")} & supported:  # "" matches any
                return True
        return False


def _is_unavailable(node: Json) -> bool:
    return is_down(node) or node.get("ManagerStatus", {}).get("Reachability") == "unreachable"


def _natural_sort_key(name: str) -> str:
    """Return a sort key that puts w2 before w10."""
    return re.sub(r"\d+", lambda number: number[0].zfill(12), name)


def _valid_hostname(name: str) -> str:
    try:
        return check_host(name)
    except ValueError:
        return f"node-{re.sub(r'[^A-Za-z0-9]+', '-', name).strip('-')[:200] or 'unnamed'}"


def _properties(id: str, node: Json) -> NodeProperties:
    """Return the node's ID, hostname and address for matching constraints. The other properties are placeholders."""
    return NodeProperties(
        id=id,
        hostname=hostname(node),
        addr=node["Status"].get("Addr", ""),
        role=NodeRole.WORKER,
        os="",
        arch="",
        labels={},
        engine_labels={},
    )
