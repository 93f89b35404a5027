"""Parses selectors, which name the nodes or tasks that a timeline entry affects (docs/scenarios.md#selectors).

`parse_nodes` and `parse_tasks` parse text such as `one of workers` or `web.3`, and reject selectors that can never
match. `runner.targets` finds the actual nodes and tasks when the entry fires.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ..compose.images import normalize_reference
from ..faults.loss import parse_share
from .words import GROUPS, VERBS, did_you_mean, listed


@dataclass(frozen=True)
class Names:
    """Nodes selected by name or by a range of names."""

    names: tuple[str, ...]


@dataclass(frozen=True)
class Group:
    """All nodes with a role or a label. For `followers`, `names` has all managers and is filtered during the run."""

    word: str
    names: tuple[str, ...]


@dataclass(frozen=True)
class Share:
    """A count that depends on the size of a group: `minority`, `majority` or a percentage."""

    word: str

    def of(self, n: int) -> int:
        """Return the count for a group of `n`. Percentages are rounded down, but to no less than 1."""
        if self.word == "minority":
            return (n - 1) // 2
        if self.word == "majority":
            return n // 2 + 1
        return max(int(n * parse_share(self.word)), 1)


@dataclass(frozen=True)
class CountOf:
    """A number of nodes, chosen at random among the group's hosts that are up."""

    count: int | Share
    group: Group


def how_many(count: int | Share, n: int) -> int:
    """Return the absolute count for a group of `n`."""
    return count if isinstance(count, int) else count.of(n)


@dataclass(frozen=True)
class Leader:
    """The manager that is up and is the leader in the highest term."""


@dataclass(frozen=True)
class NodesRunning:
    """The node of a task's newest container or, if `task` is None, all nodes that run the service."""

    service: str
    task: str | None
    word: str


@dataclass(frozen=True)
class TargetOf:
    """The nodes that another entry affected, written `ENTRY.target`."""

    entry: str


@dataclass(frozen=True)
class Many:
    parts: tuple[Any, ...]


@dataclass(frozen=True)
class Tasks:
    """Containers of a service: all that are running, `count` random ones, or the newest of the task `name`."""

    service: str
    count: int | Share | None = None
    name: str | None = None
    word: str = ""


#: Selects the node that is named in the event for which the entry waited.
NODE_OF_EVENT = "node of event"

NodeSelector = Names | Group | CountOf | Leader | NodesRunning | TargetOf | Many


@dataclass()
class Known:
    """The names that selectors can refer to: nodes, services, stacks, images and timeline entries."""

    managers: Sequence[str]
    workers: Sequence[str]
    labels: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    services: Sequence[str] = ()  # full names
    aliases: Mapping[str, str] = field(default_factory=dict)  # short name -> full name, or "" if it is ambiguous
    entries: Any = None  # an `AnchorResolver`
    stacks: Sequence[str] = ()
    images: Sequence[str] = ()  # the services' images that are named by tag
    bare: bool = False  # no host is in a swarm at 0s
    open: bool = False  # a user's command may create services, so any service name is accepted

    @property
    def names(self) -> list[str]:
        return [*self.managers, *self.workers]

    # -- services --
    def add_services(self, names: Sequence[str]) -> None:
        """Add services and their short names, such as `web` for `shop_web`."""
        services = dict.fromkeys(self.services)
        new = [name for name in dict.fromkeys(names) if name not in services]
        services |= dict.fromkeys(new)
        aliases = dict(self.aliases)
        for full in new:
            for i, letter in enumerate(full):
                if letter == "_" and (short := full[i + 1 :]) and short not in services:
                    aliases[short] = "" if short in aliases else full
        self.services, self.aliases = list(services), aliases

    def service(self, word: Any) -> str:
        """Return a service's full name. A short name is accepted if it is unambiguous."""
        if not isinstance(word, str):
            raise ValueError(f"`{word}` is not a service; {self._services()}")
        if word in self.services:
            return word
        full = self.aliases.get(word)
        if full:
            return full
        if full == "":
            matches = [s for s in self.services if s.endswith(f"_{word}")]
            raise ValueError(f"`{word}` could be {' or '.join(matches)}; write the full name")
        if self.open:
            return word
        close = did_you_mean(word, [*self.services, *self.aliases])
        if close:
            raise ValueError(f"unknown service `{word}`; did you mean `{close}`?")
        raise ValueError(f"unknown service `{word}`; {self._services()}")

    def _services(self) -> str:
        return f"the services are {listed(self.services)}" if self.services else "the file has no services"

    # -- images --
    def image(self, text: Any) -> str:
        """Return the normalized name of an image. Reject images that no service uses, since they have no effect."""
        name = normalize_reference(text) if isinstance(text, str) else text
        if name in self.images:
            return str(name)
        close = did_you_mean(str(name), self.images)
        hint = f"the images are {listed(self.images)}" if self.images else "no service has an image with a tag"
        raise ValueError(f"no service has the image `{text}`; " + (f"did you mean `{close}`?" if close else hint))

    # -- nodes --
    def node(self, text: str) -> str:
        if text in self.names:
            return text
        raise ValueError(self._unknown(text))

    def _unknown(self, text: str) -> str:
        close = did_you_mean(text, [*GROUPS, "leader"])
        if close and close not in self.names and text not in VERBS:
            return f"unknown node `{text}`; did you mean `{close}`?"
        return f"unknown node `{text}`; the cluster has {listed(self.names)}"

    def range(self, text: str) -> Names:
        first, _, last = text.partition("..")
        names = self.names
        start, stop = names.index(self.node(first)), names.index(self.node(last))
        if start > stop:
            raise ValueError(f"`{text}` is in descending order; write {last}..{first}")
        return Names(tuple(names[start : stop + 1]))

    def group(self, text: str) -> Group | None:
        if text in GROUPS:
            names = {"nodes": self.names, "workers": self.workers}.get(text, self.managers)
            if not names:
                raise ValueError(f"the cluster has no {text}")
            return Group(text, tuple(names))
        if "=" in text:
            key, _, value = (part.strip() for part in text.partition("="))
            names = [n for n in self.names if self.labels.get(n, {}).get(key) == value]
            if not names:
                labels = sorted({f"{k}={v}" for node in self.labels.values() for k, v in node.items()})
                hint = f"the labels are {listed(labels)}" if labels else "no node has a label"
                raise ValueError(f"no node has the label `{text}`; {hint}")
            return Group(text, tuple(names))
        return None


_SPACES = re.compile(r"\s+")
_OF = re.compile(r"(\S+) of (.+)")


def nodes(value: Any, known: Known) -> NodeSelector:
    """Parse a node selector."""
    if isinstance(value, list | tuple):
        if not value:
            raise ValueError("the list of nodes is empty; name at least one node, or remove the key")
        return Many(tuple(nodes(part, known) for part in value))
    if not isinstance(value, str):
        raise ValueError(f"`{value}` is not a node; {_examples(known)}")
    text = _SPACES.sub(" ", value.strip())
    if text == "leader":
        return Leader()
    if text == NODE_OF_EVENT:
        return TargetOf(NODE_OF_EVENT)
    if text in known.names:
        return Names((text,))
    counted = _OF.fullmatch(text)
    if counted:
        return _count(counted[1], counted[2], known)
    group = known.group(text)
    if group is not None:
        return group
    if text.startswith(("node running ", "nodes running ")):
        return _running(text, known)
    if text.endswith(".target"):
        return _target(text.removesuffix(".target"), known)
    if ".." in text:
        return known.range(text)
    if "," in text:
        raise ValueError(f"`{text}`: multiple nodes must be a list; write [{text}]")
    if text in ("all", "all nodes"):
        raise ValueError(f"unknown node `{text}`; to select all nodes, write nodes")
    raise ValueError(known._unknown(text))


def _examples(known: Known) -> str:
    return f"write {known.names[-1]}, leader or one of workers" if known.names else "the cluster has no nodes"


def _running(text: str, known: Known) -> NodesRunning:
    name = text.split(" ", 2)[2]
    if text.startswith("nodes "):
        return NodesRunning(known.service(name), None, text)
    task = _task(name, known)
    if task is None:
        raise ValueError(f"`{text}` needs a task; write node running {name}.1, or nodes running {name}")
    return NodesRunning(task.service, task.name, text)


def _number(text: str) -> int | Share:
    if text == "one":
        return 1
    if text.isdigit() and int(text) > 0:
        return int(text)
    if text in ("minority", "majority") or (text.endswith("%") and parse_share(text) > 0):
        return Share(text)
    raise ValueError(f"`{text} of`: `{text}` is not a valid count; write one, 2, 3 …, 30%, minority or majority")


def _count(count: str, group: str, known: Known) -> CountOf:
    n = _number(count)
    selected = known.group(group)
    if selected is None:
        close = did_you_mean(group, GROUPS)
        groups = "groups are nodes, managers, workers, followers, LABEL=VALUE"
        hint = f"did you mean `{count} of {close}`?" if close else groups
        raise ValueError(f"`{group}` is not a group; {hint}")
    size = len(selected.names) - 1 if selected.word == "followers" else len(selected.names)
    if not 0 < how_many(n, size) <= size:
        raise ValueError(f"`{count} of {group}` can never match; there {_are(size, group)}")
    return CountOf(n, selected)


def _are(n: int, group: str) -> str:
    return f"is only 1 ({group})" if n == 1 else f"are only {n} {group}"


def _target(entry: str, known: Known) -> TargetOf:
    assert known.entries is not None, "no timeline to look in"
    referenced = known.entries.find(entry)
    if referenced.what.aims[referenced.verb] not in ("nodes", "host", "tasks"):
        raise ValueError(f"`{entry}.target`: `{entry}` does not target nodes; refer to a fault or a drain")
    return TargetOf(referenced.label)


def tasks(value: Any, known: Known) -> Tasks | Many:
    """Parse a task selector."""
    if isinstance(value, list | tuple):
        if not value:
            raise ValueError("the list of tasks is empty; name at least one task, or remove the key")
        return Many(tuple(tasks(part, known) for part in value))
    if not isinstance(value, str):
        raise ValueError(f"`{value}` is not a task; write web, web.3 or one of web")
    text = _SPACES.sub(" ", value.strip())
    counted = _OF.fullmatch(text)
    if counted:
        return Tasks(known.service(counted[2]), count=_number(counted[1]), word=text)
    task = _task(text, known)
    if task is not None:
        return task
    if text in known.names and text not in known.services:
        raise ValueError(f"`{text}` is a node, not a task; for example, write {_any(known)}.1, or crash: {text}")
    return Tasks(known.service(text), word=text)


def _any(known: Known) -> str:
    return known.services[0] if known.services else "web"


def _task(text: str, known: Known) -> Tasks | None:
    """Parse a task's name, such as `web.3` or `agent.w1`. Return None if the text is only a service's name."""
    if text in known.services or text in known.aliases or "." not in text:
        return None
    # Both node names and service names may contain dots, so prefer the longest matching service.
    for i in sorted((i for i, c in enumerate(text) if c == "."), reverse=True):
        prefix, rest = text[:i], text[i + 1 :]
        if prefix in known.services or known.aliases.get(prefix):
            if (rest.isdigit() and int(rest) > 0) or rest in known.names:
                service = known.service(prefix)
                return Tasks(service, name=f"{service}.{rest}", word=text)
            if rest == "0":
                raise ValueError(f"`{text}`: slot numbers start at 1; write {prefix}.1")
            raise ValueError(f"`{rest}` is neither a slot nor a node; write {prefix}.1")
    service, _, rest = text.rpartition(".")
    known.service(service)
    raise ValueError(f"`{text}` could be several tasks; write the service's full name before .{rest}")


def manager(value: Any, known: Known, refused: bool = False) -> str:
    """Validate the manager named in `via:`. A worker is allowed if a refusal is expected or roles are unknown."""
    if isinstance(value, str) and value in (known.names if refused or known.bare else known.managers):
        return value
    if isinstance(value, str) and value in known.workers:
        raise ValueError(
            f"`{value}` is a worker, but only managers accept commands; the managers are {listed(known.managers)}"
        )
    raise ValueError(f"unknown manager `{value}`; the managers are {listed(known.managers)}")


def candidates(selector: NodeSelector) -> tuple[str, ...]:
    """Return the nodes that the selector could select, or () if that cannot be known before the run."""
    if isinstance(selector, CountOf):
        selector = selector.group
    if isinstance(selector, Names | Group):
        return selector.names
    parts = [candidates(part) for part in selector.parts] if isinstance(selector, Many) else []
    return tuple(name for names in parts for name in names) if all(parts) else ()


def expected_nodes(value: Any, known: Known) -> NodeSelector:
    """Parse the nodes of an expectation. Reject selectors whose meaning changes during a run."""
    selector = nodes(value, known)
    for part in flat(selector):
        if isinstance(part, CountOf | NodesRunning | Leader) or (isinstance(part, Group) and part.word == "followers"):
            raise ValueError(
                f"`{value}` can change during a run; `expect` accepts only names, ranges, groups and .target"
            )
    return selector


def flat(selector: Any) -> list[Any]:
    """Flatten a selector with nested lists into a list of simple selectors."""
    if isinstance(selector, Many):
        return [leaf for part in selector.parts for leaf in flat(part)]
    return [selector]
