"""Parses selectors, which name the nodes or tasks that a timeline entry affects (docs/scenarios.md#selectors).

`parse_nodes` and `parse_tasks` parse text such as `one of workers` or `web.3`, and reject selectors that can never
match. `runner.targets` finds the actual nodes and tasks when the entry fires.
"""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import field
from typing import Any, TypeGuard

from swarmsim.api.image_names import normalize_reference
from swarmsim.api.records import dataclass
from swarmsim.text import closest_match, format_names, suggest
from ..faults.loss import parse_percentage
from .properties import PER_NODE
from .vocabulary import GROUPS, VERBS

#: An example of each form of selector, and its meaning.
NODE_FORMS = {
    "w1": "The node with this name.",
    "w1..w5": "A range of nodes, in the cluster's order.",
    "[w1, leader]": "The nodes of several selectors.",
    "nodes": "The group of all nodes, whether they are on or off.",
    "managers": "The group of the nodes that start or join as managers.",
    "workers": "The group of the nodes that start or join as workers.",
    "zone=a": "The group of the nodes that start with this label.",
    "leader": "The manager that is up and is the leader of the highest term.",
    "followers": "The group of the `managers` that are up, except for the leader.",
    "one of workers": "A node of the group, chosen at random among those that are on.",
    "2 of zone=a": "That many nodes, chosen in the same way.",
    "30% of workers": "That share of the group, rounded down, but at least one node.",
    "minority of managers": "The most that can fail without losing the quorum: 1 of 3, or 2 of 5.",
    "majority of managers": "The smallest majority: 2 of 3, or 3 of 5.",
    "node running web.2": "The node on which the newest container of that slot runs.",
    "nodes running web": "All nodes on which a container of the service runs.",
    "crash.target": "The nodes that the entry `crash` hit.",
    "node of event": "The node on which the event in the entry's `when` happened.",
}
TASK_FORMS = {
    "web": "All running tasks of the service.",
    "one of web": "Tasks chosen at random, with the same counts as for nodes.",
    "web.2": "The newest container of that slot.",
    "agent.w1": "The task of a global service on that node.",
    "[web.1, web.2]": "The tasks of several selectors.",
}


@dataclass(frozen=True)
class NodeNames:
    """Nodes selected by name or by a range of names."""

    names: tuple[str, ...]


@dataclass(frozen=True)
class NodeGroup:
    """All nodes with a role or a label. For `followers`, `names` has all managers and is filtered during the run."""

    text: str
    names: tuple[str, ...]


@dataclass(frozen=True)
class RelativeCount:
    """A count that depends on the size of a group: `minority`, `majority` or a percentage."""

    text: str

    def of(self, n: int) -> int:
        """Return the count for a group of `n`. Percentages are rounded down, but to no less than 1."""
        if self.text == "minority":
            return (n - 1) // 2
        if self.text == "majority":
            return n // 2 + 1
        return max(int(n * parse_percentage(self.text)), 1)


@dataclass(frozen=True)
class CountOf:
    """A number of nodes, chosen at random among the group's hosts that are up."""

    count: int | RelativeCount
    group: NodeGroup


def resolve_count(count: int | RelativeCount, n: int) -> int:
    """Return the absolute count for a group of `n`."""
    return count if isinstance(count, int) else count.of(n)


@dataclass(frozen=True)
class CurrentLeader:
    """The manager that is up and is the leader in the highest term."""


@dataclass(frozen=True)
class NodesRunning:
    """The node of a task's newest container or, if `task` is None, all nodes that run the service."""

    service: str
    task: str | None
    text: str


@dataclass(frozen=True)
class TargetOf:
    """The nodes that another entry affected, written `ENTRY.target`."""

    entry: str  # its label
    written: str = field(default="", compare=False)  # ENTRY, which may also be a verb or `NAME-1`


@dataclass(frozen=True)
class SelectorList:
    parts: tuple[Any, ...]


@dataclass(frozen=True)
class TaskSelector:
    """Containers of a service: all that are running, `count` random ones, or the newest of the task `name`."""

    service: str
    count: int | RelativeCount | None = None
    name: str | None = None
    text: str = ""

    @property
    def is_whole_service(self) -> bool:
        return self.count is None and self.name is None


#: Selects the node that is named in the event for which the entry waited.
NODE_OF_EVENT = "node of event"
#: In the steps of a runbook, stands for the nodes whose turn it is.
EACH = "each"

NodeSelector = NodeNames | NodeGroup | CountOf | CurrentLeader | NodesRunning | TargetOf | SelectorList


@dataclass
class KnownNames:
    """The names that selectors can refer to: nodes, services, stacks, images and timeline entries."""

    managers: Sequence[str]
    workers: Sequence[str]
    labels: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    services: Sequence[str] = ()  # full names
    aliases: Mapping[str, str] = field(default_factory=dict)  # short name -> full name, or "" if it is ambiguous
    entries: Any = None  # an `AnchorResolver`
    stacks: Sequence[str] = ()
    later_labels: Sequence[str] = ()  # the keys of the labels that nodes can get during the run
    images: Sequence[str] = ()  # the services' images that are named by tag
    all_images: Sequence[str] = ()  # also those that are named by digest
    networks: Sequence[str] = ()
    objects: Sequence[str] = ()  # secrets, configs, the sources of mounts, and the targets of steps
    texts: Mapping[str, Sequence[str]] = field(default_factory=dict)  # by field of an event: what the file can give it
    has_live_entries: bool = False  # or will get them, in a lesson
    roles_unknown: bool = False  # only the run can show whether a host is in a swarm, and in which role
    has_own_logic: bool = False  # the scenario has a user's command or orchestrator
    allows_any_service: bool = False  # a user's command or orchestrator may create services with any name
    lacks_entries: bool = False  # an entry was invalid, so a name that is not in `entries` may be right

    @property
    def names(self) -> list[str]:
        return [*self.managers, *self.workers]

    # -- services --
    def add_services(self, names: Sequence[str]) -> None:
        """Add services and their short names, such as web for shop_web."""
        services = dict.fromkeys(self.services)
        new = [name for name in dict.fromkeys(names) if name not in services]
        services |= dict.fromkeys(new)
        aliases = dict(self.aliases)
        for full in new:
            for i, letter in enumerate(full):
                short_name = full[i + 1 :]
                if letter == "_" and short_name and short_name not in services:
                    aliases[short_name] = "" if short_name in aliases else full
        self.services, self.aliases = list(services), aliases

    def service(self, text: Any, may_be_created: bool = False) -> str:
        """Return a service's full name. A short name is accepted if it is unambiguous."""
        if not isinstance(text, str):
            raise ValueError(f"`{text}` is not a service; {self._services_hint()}")
        if text in self.services:
            return text
        full = self.aliases.get(text)
        if full:
            return full
        if full == "":
            matches = [s for s in self.services if s.endswith(f"_{text}")]
            raise ValueError(f"`{text}` could be {' or '.join(matches)}; write the full name")
        if self.allows_any_service or (may_be_created and self.has_own_logic):
            return text
        if text == "leader" or text in self.names or self.group(text) is not None:
            hint = f"it selects nodes, as in crash: {text}; {self._services_hint()}"
        elif text in self.stacks:
            hint = f"it is a stack, as in remove_stack: {text}; {self._services_hint()}"
        else:
            hint = suggest(text, [*self.services, *self.aliases], self._services_hint())
        raise ValueError(f"unknown service `{text}`; {hint}")

    def _services_hint(self) -> str:
        return f"the services are {format_names(self.services)}" if self.services else "the file has no services"

    # -- images --
    def image(self, text: Any) -> str:
        """Return the normalized name of an image. Reject images that no service uses, since they have no effect."""
        name = normalize_reference(text) if isinstance(text, str) else text
        if name in self.images:
            return str(name)
        hint = f"the images are {format_names(self.images)}" if self.images else "no service has an image with a tag"
        raise ValueError(f"no service has the image `{text}`; {suggest(str(name), self.images, hint)}")

    # -- nodes --
    def node(self, text: str) -> str:
        if text in self.names:
            return text
        if text == EACH:
            raise ValueError("`each` works only in the `do` of a `for_each`; write a node, a group or NAME.target")
        if text in GROUPS:
            raise ValueError(f"the group `{text}` cannot be used here; write a node's name")
        self.reject_tasks(text)
        close = closest_match(text, [*GROUPS, "leader"])
        if close and close not in self.names and text not in VERBS:
            raise ValueError(f"unknown node `{text}`; did you mean `{close}`?")
        raise ValueError(f"unknown node `{text}`; the cluster has {format_names(self.names)}")

    def reject_tasks(self, text: str) -> None:
        """Raise `ValueError` with the right selector if a text that selects no node mentions a task or a service."""
        for name, slot in re.findall(r"([\w-]+)(\.\d+)?", text):
            if name in self.services or name in self.aliases:
                selector = f"node running {name}{slot}" if slot else f"nodes running {name}, or node running {name}.1"
                raise ValueError(f"`{text}` is not a node; to select where `{name}{slot}` runs, write {selector}")

    def label_key(self, text: str, nodes: Sequence[str] = ()) -> str:
        """Validate the value of `per`. If `nodes` are given, one of them must have the label."""
        keys = dict.fromkeys([*(key for labels in self.labels.values() for key in labels), *self.later_labels])
        if text != PER_NODE and text not in keys:
            close = closest_match(text.removeprefix("node.labels."), [*keys, PER_NODE])
            hint = f"did you mean `{close}`?" if close else f"write {format_names([PER_NODE, *keys])}"
            raise ValueError(f"no node has the label `{text}`; {hint}")
        is_on_nodes = not nodes or any(text in self.labels.get(node, {}) for node in nodes)
        if text != PER_NODE and text not in self.later_labels and not is_on_nodes:
            raise ValueError(f"none of the nodes in `nodes` has the label `{text}`")
        return text

    def range(self, text: str) -> NodeNames:
        first, _, last = text.partition("..")
        names = self.names
        start = names.index(self.node(first))
        stop = names.index(self.node(last))
        if start > stop:
            raise ValueError(f"`{text}` is in descending order; write {last}..{first}")
        return NodeNames(tuple(names[start : stop + 1]))

    def name_or_range(self, text: str) -> tuple[str, ...]:
        return self.range(text).names if ".." in text else (self.node(text),)

    def group(self, text: str) -> NodeGroup | None:
        if text in GROUPS:
            names = {"nodes": self.names, "workers": self.workers}.get(text, self.managers)
            if not names:
                raise ValueError(f"the cluster has no {text}")
            return NodeGroup(text, tuple(names))
        if "=" in text:
            key, value = re.split(r"\s*==?\s*", text.removeprefix("node.labels."), maxsplit=1)  # also as a constraint
            if key == "node.role" and f"{value}s" in GROUPS:
                return self.group(f"{value}s")
            properties = {n: {"node.hostname": n, **self.labels.get(n, {})} for n in self.names}
            names = [n for n in self.names if properties[n].get(key) == value]
            if not names:
                labels = sorted({f"{k}={v}" for node in self.labels.values() for k, v in node.items()})
                hint = f"the labels are {format_names(labels)}" if labels else "no node has a label"
                raise ValueError(f"no node has the label `{text}`; {hint}")
            return NodeGroup(text, tuple(names))
        return None


_SPACES = re.compile(r"\s+")
_OF = re.compile(r"(\S+(?: %)?) of (.+)")


def parse_nodes(value: Any, known: KnownNames) -> NodeSelector:
    """Parse a node selector."""
    if isinstance(value, list | tuple):
        if not value:
            raise ValueError("the list of nodes is empty; name at least one node, or remove the key")
        return SelectorList(tuple(parse_nodes(part, known) for part in value))
    if not isinstance(value, str):
        raise ValueError(f"`{value}` is not a node; {_node_examples(known)}")
    text = _SPACES.sub(" ", value.strip())
    if text == "leader":
        return CurrentLeader()
    if text == NODE_OF_EVENT:
        return TargetOf(NODE_OF_EVENT)
    if text in known.names:
        return NodeNames((text,))
    counted = _OF.fullmatch(text)
    if counted:
        return _parse_count_of(counted[1], counted[2], known)
    group = known.group(text)
    if group is not None:
        return group
    if text.startswith(("node running ", "nodes running ")):
        return _parse_running(text, known)
    if text.endswith(".target"):
        return _parse_target(text.removesuffix(".target"), known)
    if ".." in text:
        return known.range(text)
    if "," in text:
        raise ValueError(f"`{text}`: multiple nodes must be a list; write [{text}]")
    if text in ("all", "all nodes"):
        raise ValueError(f"unknown node `{text}`; to select all nodes, write nodes")
    return NodeNames((known.node(text),))  # raises, with a suggestion


def _node_examples(known: KnownNames) -> str:
    return f"write {known.names[-1]}, leader or one of workers" if known.names else "the cluster has no nodes"


def _parse_running(text: str, known: KnownNames) -> NodesRunning:
    name = text.split(" ", 2)[2]
    if text.startswith("nodes "):
        return NodesRunning(known.service(name), None, text)
    task = _parse_task_name(name, known)
    if task is None:
        raise ValueError(f"`{text}` needs a task; write node running {name}.1, or nodes running {name}")
    return NodesRunning(task.service, task.name, text)


def _parse_count(text: str) -> int | RelativeCount:
    if text == "one":
        return 1
    if text.isdigit() and int(text) > 0:
        return int(text)
    if text in ("minority", "majority") or (text.endswith("%") and parse_percentage(text) > 0):
        return RelativeCount(text)
    raise ValueError(f"`{text} of`: `{text}` is not a valid count; write one, 2, 3 …, 30%, minority or majority")


def _parse_count_of(count: str, group: str, known: KnownNames) -> CountOf:
    selected = known.group(group)
    if selected is None:
        known.reject_tasks(f"{count} of {group}")
    n = _parse_count(count)
    if selected is None:
        close = closest_match(group, GROUPS)
        groups = "groups are nodes, managers, workers, followers, LABEL=VALUE"
        hint = f"did you mean `{count} of {close}`?" if close else groups
        raise ValueError(f"`{group}` is not a group; {hint}")
    size = len(selected.names) - 1 if selected.text == "followers" else len(selected.names)
    if not 0 < resolve_count(n, size) <= size:
        actual = f"is only 1 ({group})" if size == 1 else f"are only {size} {group}"
        raise ValueError(f"`{count} of {group}` can never match; there {actual}")
    return CountOf(n, selected)


def _parse_target(entry: str, known: KnownNames) -> TargetOf:
    assert known.entries is not None, "no timeline to look in"
    if known.lacks_entries:
        return TargetOf(entry)
    if known.entries.steps_of(entry) or entry.endswith(".end"):
        raise ValueError(f"`{entry}.target`: `{entry}` is not a step or a fault; name one, or write the nodes")
    referenced = known.entries.find(entry)
    if referenced.action.selector_fields.get(referenced.verb) not in ("nodes", "host", "tasks"):
        raise ValueError(f"`{entry}.target`: `{entry}` does not target nodes; refer to a fault or a drain")
    return TargetOf(referenced.label, entry)


def parse_tasks(value: Any, known: KnownNames) -> TaskSelector | SelectorList:
    """Parse a task selector."""
    if isinstance(value, list | tuple):
        if not value:
            raise ValueError("the list of tasks is empty; name at least one task, or remove the key")
        return SelectorList(tuple(parse_tasks(part, known) for part in value))
    if not isinstance(value, str):
        raise ValueError(f"`{value}` is not a task; write web, web.3 or one of web")
    text = _SPACES.sub(" ", value.strip())
    counted = _OF.fullmatch(text)
    if counted:
        return TaskSelector(known.service(counted[2]), count=_parse_count(counted[1]), text=text)
    task = _parse_task_name(text, known)
    if task is not None:
        return task
    if text in known.names and text not in known.services:
        service = known.services[0] if known.services else "web"
        raise ValueError(f"`{text}` is a node, not a task; for example, write {service}.1, or crash: {text}")
    return TaskSelector(known.service(text), text=text)


def _parse_task_name(text: str, known: KnownNames) -> TaskSelector | None:
    """Parse a task's name, such as `web.3` or `agent.w1`. Return None if the text is only a service's name."""
    if text in known.services or text in known.aliases or "." not in text:
        return None
    # Both node names and service names may contain dots, so prefer the longest matching service.
    for i in sorted((i for i, c in enumerate(text) if c == "."), reverse=True):
        prefix, rest = text[:i], text[i + 1 :]
        if prefix in known.services or known.aliases.get(prefix):
            if (rest.isdigit() and int(rest) > 0) or rest in known.names:
                service = known.service(prefix)
                return TaskSelector(service, name=f"{service}.{rest}", text=text)
            if rest == "0":
                raise ValueError(f"`{text}`: slot numbers start at 1; write {prefix}.1")
            raise ValueError(f"`{rest}` is neither a slot nor a node; write {prefix}.1")
    service, _, rest = text.rpartition(".")
    known.service(service)  # raises if the service is unknown or ambiguous
    raise ValueError(f"`{text}` could be several tasks; write the service's full name before .{rest}")


def parse_manager(value: Any, known: KnownNames, allows_workers: bool = False) -> str:
    """Validate the manager named in `via:`. A worker is also allowed if roles are unknown."""
    allowed = known.names if allows_workers or known.roles_unknown else known.managers
    if isinstance(value, str) and value in allowed:
        return value
    if value == EACH:
        known.node(value)  # raises, unless a node has that name
    hint = f"the managers are {format_names(known.managers)}"
    if value in known.workers:
        raise ValueError(f"`{value}` is a worker, but only managers accept commands; {hint}")
    raise ValueError(f"unknown manager `{value}`; {hint}")


def candidates(selector: NodeSelector) -> tuple[str, ...]:
    """Return the nodes that the selector could select, or () if that cannot be known before the run."""
    if isinstance(selector, CountOf):
        selector = selector.group
    if isinstance(selector, NodeNames | NodeGroup):
        return selector.names
    parts = [candidates(part) for part in selector.parts] if isinstance(selector, SelectorList) else []
    return tuple(name for names in parts for name in names) if all(parts) else ()


def parse_expected_nodes(value: Any, known: KnownNames) -> NodeSelector:
    """Parse the nodes of an expectation. Reject selectors whose meaning changes during a run."""
    selector = parse_nodes(value, known)
    if not all(is_static(part) or isinstance(part, TargetOf) for part in flatten(selector)):
        raise ValueError(f"`{value}` can change during a run; `expect` accepts only names, ranges, groups and .target")
    return selector


def is_static(selector: Any) -> TypeGuard[NodeNames | NodeGroup]:
    """Return True for a name, a range or a group whose nodes are known before the run."""
    return isinstance(selector, NodeNames) or (isinstance(selector, NodeGroup) and selector.text != "followers")


def why_groups_overlap(groups: Sequence[Sequence[str]]) -> str:
    """Name a node that is in two groups of a partition, or return ""."""
    counts = Counter(name for group in groups for name in dict.fromkeys(group))
    return next((f"`{name}` is in two groups" for name, count in counts.items() if count > 1), "")


def flatten(selector: Any) -> list[Any]:
    """Flatten a selector with nested lists into a list of simple selectors."""
    if isinstance(selector, SelectorList):
        return [leaf for part in selector.parts for leaf in flatten(part)]
    return [selector]
